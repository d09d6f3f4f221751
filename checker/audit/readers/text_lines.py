"""Read an application's own log for --sequence: join and split its lines into records.

`text_fields` finds the fields of a line, and `text_templates` its template. What no single line shows, a `TextReader`
learns from the first lines of the log.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from precede.checker.support.decoding import KEPT_BYTE, has_kept_bytes
from ..tables import DELIVER, KIND_NAMES, OTHER, RECEIVE, SEND, shorten
from .container_lines import CUT_SHORT
from .encodings import DAMAGE, UNDECODED, Line
from .failure_fields import ALARM, LEVEL, Outcome, has_outcome_name, is_error_field, is_level_field, read_outcome
from .fields import LINE, STATEMENT, STATEMENT_KIND, TEMPLATE, FieldLayout, Record, normalise_name, to_string
from .journal_entries import restore_message
from .records import Entry, Skipped, pass_over, skip_line
from .sequence_fields import has_record_mark, is_offset, to_group_name
from .text_fields import BLANK, MESSAGE_FIELDS, Scan, build_label, list_sought, list_words, scan_line
from .text_templates import Statement, Templates, read_statement
from .vocabulary import CONFIRMATIONS, MAX_SCANNED_LENGTH, TEXT_VERBS, Vocabulary

MAX_RECORD_LINES = 200
_PARSED_VALUE = r"[\w:./-]*\w"
_FIELD_LINE = re.compile(r"\s+(?:[\"']?[\w.@-]+[\"']?(?:: | ?=)|[}\]])")  # an indented field, or a closing bracket
_BETWEEN_ITEMS = re.compile(r"(?<=[})\]]),? ?(?=[\w.]*+[{(\[])")
_CUT_VALUE = re.compile(rf"{BLANK}[.:/-]?{KEPT_BYTE.pattern}")
"""Matches a field whose value has ended early, at a byte that does not decode."""
_RELEASE = r"v?\d++\.\d\d?\.\d"  # as in "Kafka version: 3.6.1"
_NO_OFFSETS = (" -1", " -1001")  # what Kafka's clients for Java and C log while they have no offset


@dataclass(frozen=True)
class TextReader:
    """Parses the lines of one log. The fields after `words` are what `learn` has found in its first lines."""

    words: Vocabulary
    templates: Templates
    spread: tuple[str, ...] = ()
    """If the fields of a record are on successive lines: their names, beginning with that of the first line."""
    joins_lines: bool = False  # whether some record is on several lines, so that the log cannot be cut at any
    names: frozenset[str] = frozenset()  # those of the fields of the main templates, normalised
    hides_partitions: bool = False  # whether other lines name several partitions or topics that the records lack

    @classmethod
    def learn(cls, lines: Sequence[Line], words: Vocabulary) -> TextReader:
        """Return the reader for a log that begins with these lines."""
        scans = list(_scan_lines(lines, words))
        spread = _find_spread(scans, words)
        statements = [statement for _, statement, _ in _parse(scans, spread, words)]
        templates, pairs = Templates.learn(statements, words), zip(scans, statements, strict=True)
        records = [scan for scan, one in pairs if one.message and one.wording in templates.main]
        return cls(
            words,
            templates,
            spread,
            joins_lines=bool(spread) or len({scan.line[0] for scan in scans}) < len(lines),
            names=frozenset(normalise_name(name) for one in records for name in one.fields),
            hides_partitions=_hides_streams(scans, records, words),
        )

    def read_entries(self, lines: Iterable[Line]) -> Iterator[Entry]:
        """Parse each line, and each record that is printed over several lines, into an entry."""
        for scan, statement, skipped in _parse(_scan_lines(lines, self.words), self.spread, self.words):
            is_known = statement.wording in self.templates.harmless
            may_report_failure = not (is_known or _is_routine(scan, statement, self.words))
            if skipped is None:
                yield scan.line[0], ({LEVEL: "warning"} if may_report_failure else {}) | self._build(scan, statement)
            elif skipped.reason and has_kept_bytes(scan.line[1]):
                yield scan.line[0], Skipped(UNDECODED)
            elif may_report_failure and not skipped.reason:
                yield scan.line[0], skipped._replace(may_report_failure=True)
            else:
                yield scan.line[0], skipped

    def _build(self, scan: Scan, statement: Statement) -> Record:
        (number, text), fields, templates = scan.line, dict(scan.fields), self.templates
        for wanted in list_sought(self.words):  # one call of the logger may write `Offset`, and another `offset`
            if (name := scan.find(wanted)) and normalise_name(name) == normalise_name(wanted):
                fields[wanted] = fields.pop(name)
        step, is_left_out = templates.find_step(statement)
        if self.names and (statement.kind is None or not is_left_out) and statement.wording not in templates.main:
            # A group or a topic that only this line names would keep it from being compared with the others.
            fields = {name: value for name, value in fields.items() if self._is_usual_field(name)}
            is_left_out |= any(not scan.find(one) and normalise_name(one) in self.names for one in self.words.sought)
        template, names, data = templates.spell(statement)
        stream = f"line {number}" if self.hides_partitions else names  # any line may then be of another one
        fields[STATEMENT] = "\t".join((template, stream, step, data))
        # The audit tests whether its verdict depends on the lines that are left out as sends or receipts.
        kind = (SEND if statement.kind == SEND else RECEIVE) if is_left_out else DELIVER
        return fields | {STATEMENT_KIND: KIND_NAMES[kind], TEMPLATE: f"{template} {names}", LINE: text}

    def _is_usual_field(self, name: str) -> bool:
        is_outcome = name == LEVEL or is_error_field(name) or has_outcome_name(name)
        return is_outcome or name in self.words.sought or normalise_name(name) in self.names

    def count_unfinished(self, lines: list[Line]) -> int:
        """Return how many of the last lines belong to a record whose end may not have been written yet."""
        recent = lines[-MAX_RECORD_LINES:]
        if self.spread:
            *_, (group, carriers) = [([], {}), *_group_spread(_scan_lines(recent, self.words), self.spread)]
            is_open = group and group[0].find(self.spread[0]) and not carriers
            return sum(number >= group[0].line[0] for number, _ in recent) if is_open else 0
        *_, block = [[], *_group(recent, _is_below)]
        return len(block) if block and _is_one_record(block, self.words) and not _is_closed(block) else 0


def _is_routine(scan: Scan, statement: Statement, words: Vocabulary) -> bool:
    """Return whether a line with unknown words still reports no failure, by the user's word or by its own level.

    A low level does not excuse a word such as "retrying", or unknown words about a certain record. Nor does it
    suffice to turn a possible retry into a violation, so it counts only if repeats are allowed.
    """
    if ALARM.search(scan.line[1], 0, MAX_SCANNED_LENGTH):
        return False
    levels = [read_outcome(name, to_string(value)) for name, value in scan.fields.items() if is_level_field(name)]
    has_low_level = max(levels) == Outcome.SUCCESS if levels else scan.has_level
    is_about_record = scan.find(words.sought[0]) and statement.verb not in CONFIRMATIONS
    return statement.kind == OTHER or (words.allows_repeats and has_low_level and not is_about_record)


def spell_prose(record: Record) -> str:
    """Return the words in the wording of a record."""
    return " ".join(list_words(re.split(r"[|\t]", record[STATEMENT])[0]))


def has_message(layout: FieldLayout) -> bool:
    """Return whether records have a logger's text: in a field such as `msg`, beside a level or Serilog's time."""
    has_logger = "@t" in layout.examples or any(map(is_level_field, layout.examples))
    return has_logger and any(isinstance(layout.examples.get(name), str) for name in MESSAGE_FIELDS)


def _hides_streams(scans: Sequence[Scan], records: Sequence[Scan], words: Vocabulary) -> bool:
    """Return `TextReader.hides_partitions`. Clients list topics at the start, so there must be one for each record."""
    has_key = len(words.sought) > 1
    least_lines: dict[str, int] = {}  # the fields that may tell streams apart, and how many lines must have each
    if not has_key:
        least_lines["partition"] = 2
    if not has_key or is_offset(words.sought[0]):  # the versions of a key may count across topics
        least_lines["topic"] = len(records) - 1  # the sample may end between a record and the line with its topic
    for name, least in least_lines.items():
        values = (scan.get(name) for scan in scans)
        named = [value for value in values if value]
        if len(named) >= least and len(set(named)) > 1 and not any(one.find(name) for one in records):
            return True
    return False


def _scan_lines(lines: Iterable[Line], words: Vocabulary) -> Iterator[Scan]:
    """Yield a scan for each line, each object that is printed over several, and each record of a batch in a line."""
    restored = ((number, restore_message(text, words.encoding)) for number, text in lines)
    for block in _group(restored, _is_below):
        joined = " ".join(text.strip() for _, text in block)
        is_whole = _is_closed(block) or joined.count("{") == joined.count("}") or not block[0][1].rstrip().endswith("{")
        if len(block) > 1 and is_whole and _is_one_record(block, words):
            scans = _scan_batch((block[0][0], joined), words)
            if scans[0].find(words.sought[0]) and not scans[0].conflicts.intersection(words.sought):
                # Only the prose before the fields counts. Words among them are data.
                yield from (replace(scan, rest=scan.rest.partition(BLANK)[0]) for scan in scans)
                continue
        yield from (scan for line in block for scan in _scan_batch(line, words))


def _group[Item](items: Iterable[Item], continues: Callable[[list[Item], Item], bool]) -> Iterator[list[Item]]:
    """Yield the items in groups of at most `MAX_RECORD_LINES`."""
    group: list[Item] = []
    for item in items:
        if group and not (len(group) < MAX_RECORD_LINES and continues(group, item)):
            yield group
            group = []
        group.append(item)
    yield from filter(None, [group])


def _is_below(block: list[Line], line: Line) -> bool:
    """Return whether a line is indented below the first of a block, or closes its object."""
    depth, indent = (len(text) - len(text.lstrip()) for _, text in (block[0], line))
    return not _is_closed(block) and (indent > depth or line[1][depth:].startswith("}"))


def _is_closed(block: list[Line]) -> bool:
    (_, head), (_, last) = block[0], block[-1]
    return last[len(head) - len(head.lstrip()) :].startswith("}")


def _is_one_record(block: list[Line], words: Vocabulary) -> bool:
    """Return whether the first line opens an object, or has no position and only fields below it."""
    head, *others = (text for _, text in block)
    is_heading = all(map(_FIELD_LINE.match, others)) and not scan_line(block[0], words).find(words.sought[0])
    return head.rstrip().endswith("{") or is_heading


def _scan_batch(line: Line, words: Vocabulary) -> list[Scan]:
    """Return the scan of a line, or one for each item if it lists several with a position: `[{...}, {...}]`."""
    whole = scan_line(line, words)
    position = words.sought[0]
    if whole.find(position) not in whole.conflicts:
        return [whole]
    label = re.compile(build_label(position), re.IGNORECASE)
    texts = [""]
    for part in _BETWEEN_ITEMS.split(line[1]):
        if label.search(part) and label.search(texts[-1]):
            texts.append(part)
        else:  # a part without the position belongs to the item before it
            texts[-1] += f" {part}"
    items = [scan_line((line[0], text.strip()), words) for text in texts]
    first = items[0]
    # Fields that only some items have stand before or after the list.
    shared = set(first.fields).intersection(*(item.fields for item in items)) | set(list_sought(words))
    outer = {name: value for name, value in first.fields.items() if name in ("partition", "topic") or name[0] == "("}
    fields = (_select_fields(item, shared) for item in items)
    heading = first.rest.partition(BLANK)[0]
    batch = [replace(item, rest=heading, fields=outer | own) for item, own in zip(items, fields, strict=True)]
    return batch if all(item.find(position) for item in items) else [whole]


def _select_fields(scan: Scan, names: set[str]) -> Record:
    return {name: value for name, value in scan.fields.items() if name in names}


def _find_spread(lines: Sequence[Scan], words: Vocabulary) -> tuple[str, ...]:
    """Return `TextReader.spread`. The lines with a position must each have like lines of their own with the others.

    Only the first line may have words of its own. Else it is another statement, such as "Forwarded to topic a".
    """
    having = _find_lines_having(lines, list_sought(words))
    position = words.sought[0]
    with_position = having[position]
    # A long sample may end in the middle of a record.
    least = max(2, len(with_position) - (len(lines) >= MAX_RECORD_LINES))
    names = [position]
    for field, carrying in having.items():
        is_beside_position = any(line.find(field) for line in with_position)
        if not is_beside_position and len(carrying) >= least:
            names.append(field)
    if not with_position or len(names) == 1:
        return ()
    # Try each field as that of a record's first line, in the order in which they first appear.
    for first in sorted(names, key=lambda name: having[name][0].line):
        spread = tuple(dict.fromkeys([first, *names]))
        records = [carriers for _, carriers in _group_spread(lines, spread) if carriers]
        starts = {tuple(list_words(record[first].rest.partition(BLANK)[0])) for record in records}
        if len(records) >= least and len(starts) == 1 and all(_is_one_statement(one, first) for one in records):
            return spread
    return ()


def _is_one_statement(record: dict[str, Scan], first: str) -> bool:
    """Return whether the lines of a record have only words that the line with the field `first` has too."""
    heading = set(list_words(record[first].rest))
    return all(heading.issuperset(list_words(scan.rest)) for scan in record.values())


def _group_spread(scans: Iterable[Scan], spread: Sequence[str]) -> Iterator[tuple[list[Scan], dict[str, Scan]]]:
    """Yield the lines from each with the first of these fields to the next, and the one line that has each, if any."""
    for group in _group(scans, lambda _, scan: bool(spread) and not scan.find(spread[0])):
        having = _find_lines_having(group, spread)
        is_record = all(len(own) == 1 for own in having.values())
        yield group, {name: own[0] for name, own in having.items() if is_record}


def _find_lines_having(scans: Sequence[Scan], names: Iterable[str]) -> dict[str, list[Scan]]:
    """Return the lines that have each of these fields."""
    having = {}
    for name in names:
        having[name] = [scan for scan in scans if scan.find(name)]
    return having


def _parse(
    scans: Iterable[Scan], spread: Sequence[str], words: Vocabulary
) -> Iterator[tuple[Scan, Statement, Skipped | None]]:
    """Yield what each line says, with the other fields of its record. If it is no record, it is `Skipped`."""
    for group, carriers in _group_spread(scans, spread):
        for name, scan in carriers.items():
            carriers[words.sought[0]].add(name, scan.get(name))
        for scan in group:
            statement = read_statement(scan, words)
            skipped = _skip(scan, statement, words)
            if skipped and spread and carriers and not skipped.position:  # it is a part of that record
                skipped = skipped._replace(text="")
            yield scan, statement if skipped is None else statement._replace(message=()), skipped


def _skip(scan: Scan, statement: Statement, words: Vocabulary) -> Skipped | None:
    """Return the entry for a line that is no record, with a reason if it may have been one."""
    _, text = scan.line
    name = words.sought[0]
    position = statement.message[0]
    if text in DAMAGE or text == CUT_SHORT:
        return skip_line(text, words)
    is_unwanted = statement.kind == OTHER or (words.selects_lines and statement.verb not in words.custom)
    is_unwanted |= is_offset(name) and position.startswith("-")  # no record has a negative offset
    has_position = re.match(rf"(?!{_RELEASE})\D*+\d", position)
    is_unread = not (is_unwanted or has_position)
    if scan.is_cut_json or (is_unread and has_record_mark(scan.rest, words.record_marks)):
        return Skipped(f"a damaged record: {shorten(text.strip())}")
    if is_unwanted or is_unread:
        may_count = is_unread and (not statement.verb or statement.kind in (RECEIVE, DELIVER))
        if may_count and (reason := _explain_unread(KEPT_BYTE.sub("0", text), name)):
            return Skipped(reason)
        skipped = pass_over(text, words)
        if statement.kind == OTHER:
            return skipped._replace(text="")
        return skipped._replace(position=position if has_position and not position.startswith("-") else None)
    # An error may follow the record of its attempt, or stand for it. With a verb in the past, it is that record.
    levels = [read_outcome(n, to_string(value)) for n, value in scan.fields.items() if is_level_field(n)]
    if Outcome.FAILURE in levels and list_words(scan.rest) and not (statement.verb or "").endswith("ed"):
        return Skipped(None, may_report_failure=True, text=text, position=position)
    if has_kept_bytes(text) and (_CUT_VALUE.search(scan.rest) or not all(map(scan.find, words.sought))):
        return Skipped(UNDECODED)
    conflicting = (one for one in words.sought if scan.find(one) in scan.conflicts)
    if twice := next(conflicting, None):
        return Skipped(f"`{shorten(twice)}` occurs twice, as `{shorten(scan.get(twice) or '')}` and otherwise")
    if text[0].isspace() and not list_words(scan.rest) and len(scan.fields) == 1:
        return Skipped(f"`{shorten(name)}` stands alone, apart from the other fields of its record")
    return None


def _explain_unread(text: str, name: str) -> str | None:
    """Return why a line without a position may be a record: a number follows the name of the field."""
    label = rf"(?<![\w.-]){build_label(name)}(?![\w.-])"
    unread = re.search(rf"{label}(?: ?[:=] ?\S++)?[^\w,;]*+(?!{_RELEASE})\S{{0,200}}\d", text, re.IGNORECASE)
    if not unread or (is_offset(name) and unread[0].endswith(_NO_OFFSETS)):
        return None
    return f"the value in `{shorten(unread[0])}` was not understood"


def build_parser(line: str, record: Record, words: Vocabulary) -> str | None:
    """Return an expression for --parser that matches lines like that of `record`; None if its fields allow none."""
    scan, parts = Scan("", record), {}
    for wanted in list_sought(words):
        if not (name := scan.find(wanted)):
            continue
        if not re.fullmatch(_PARSED_VALUE, to_string(record[name])):
            return None
        label, value = build_label(name.rstrip(".").rpartition(".")[2]), re.escape(to_string(record[name]))
        match = re.search(rf"\b({label}\W{{1,5}}?b?['\"]?){value}(?!\w)", line, re.IGNORECASE)
        if not match or len(re.findall(rf"\b{re.escape(match[1])}", line, re.IGNORECASE)) > 1:
            return None  # of two fields with one name, only the user can choose
        literal = re.escape(match[1]).replace("\\ ", " ").replace("'", ".")
        parts[match.start()] = rf"\b{literal}(?<{to_group_name(wanted)}>{_PARSED_VALUE})"
    # The verb, or else the first word, tells such lines from others.
    for word in sorted(spell_prose(record).split(), key=lambda word: word not in TEXT_VERBS)[:1]:
        if match := re.search(rf"\b{word}\b", line, re.IGNORECASE):
            parts.setdefault(match.start(), match[0])
    return ".*?".join(parts[start] for start in sorted(parts))
