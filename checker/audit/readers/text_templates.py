"""Split a line of text into its position, its template and its other values, and learn which templates surely count.

Lines that differ may be one stream or several, and a template may report records or not. An audit gives only a verdict
that all these readings give (see `sequences.rules`). Readings are excluded by the user's words, by `TEXT_VERBS`, and by
what the first lines of the log show. No other word is taken for harmless.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ..tables import DELIVER, OTHER, RECEIVE, SEND
from .failure_fields import holds_levels, is_error_field, is_level_field
from .fields import TEMPLATE, TIMESTAMP, to_string
from .line_formats import LOGGER_PREFIX
from .message_fields import MIN_COUNTER_VALUES, counts_records, is_consumers_own
from .text_fields import BLANK, INNER, Scan, list_sought, list_words
from .vocabulary import CONFIRMATIONS, PLAIN_WORDS, TEXT_VERBS, Vocabulary

_PAYLOAD_TEXT = re.compile(r"""(?i)\b(?:payload|body|value) ?[=:]? ?(?:\{[^{}]{0,500}\}|"[^"]{0,500}"|'[^']{0,500}')""")
_EMPTY_FIELD = re.compile(r"(?<!\w)\w++[:=] ?(?=,)|[(\[](?i:redelivered)[)\]]|\(\0\)|\[\0\]?")
"""Matches a field without a value, and the brackets that a field has left behind."""
_REDELIVERY = re.compile(r"(?i:\w{0,9}(?:redeliver|attempt|delivery_?count)\w*+|retry\w*+|(?:re)?tries|delivered)")
_QUANTITY = re.compile(
    r"(?<![\w.-])(?:\d++(?:\.\d++)? ?(?:[mnuµ]?s|sec\w*+|milli\w*+|bytes)\b|\d++\.\d++(?![\w.]))"
    r"|(?<![^\s\0\1])(?!:|(?:[^\s\0\1:]*+:){4}|[^\s\0\1]*?::)[^\s\0\1]*?\d\d:\d\d:\d\d[^\s\0\1]*+"
)
"""Matches a duration, a size, a fraction or a time of day. None of these is a name, unlike a MAC or IPv6 address."""
_DATA_NAME = re.compile(r"(?:key|value|payload|body|data|headers)(?:\..*)?|.*(?:size|length|epoch|pending)", re.I)
_TAKER_NAME = re.compile(r"^\(|thread|worker|host|pod|pid|logger|caller", re.I)
"""Matches those of the consumer's own fields that say who took a message."""
_SMALL_NUMBER = re.compile(r"(?:.*\D)?(\d{1,3})\W*+")  # as at the end of `orders-0`, `orders[0]` or `P0`
_PUNCTUATION = "[](){}.,:;!?'\""
SEQUEL = "(sequel)"


class Statement(NamedTuple):
    """What a line says, as far as the line alone shows."""

    message: tuple[str, ...]  # the sought fields, the position first; empty if it is no record
    wording: str  # the words and symbols around its values
    values: dict[str, str]  # by name, or by their place among those without a name
    verb: str | None
    kind: int | None  # that of the verb; None for a confirmation, or without a verb


def read_statement(scan: Scan, words: Vocabulary) -> Statement:
    """Return the statement of a line."""
    text = _EMPTY_FIELD.sub(BLANK, _PAYLOAD_TEXT.sub(BLANK, scan.rest))
    tokens = re.findall(r"[^\s\0\1,;|]++", _QUANTITY.sub(" ", text) if re.search(r"\d", text) else text)
    numbered = [token for token in tokens if re.search(r"\d", token)]
    wording = " ".join(token for token in tokens if not (re.search(r"\d", token) or _is_level(token)))
    sought = list_sought(words)
    known = {*map(scan.find, sought), TIMESTAMP, INNER}
    fields = ((name, to_string(one)) for name, one in scan.fields.items() if not (name in known or type(one) is dict))
    holder = scan.find_holder(sought[0])  # a payload that holds the position is about the record, like the line itself
    values = {name: value for name, value in fields if _may_name_stream(name.removeprefix(holder), value)}
    values |= {str(place): token for place, token in enumerate(numbered)}
    values |= {SEQUEL: scan.sequel.strip()} if scan.sequel else {}
    message = tuple(scan.get(name) or "" for name in sought)
    return Statement(message, wording, values, *_find_verb(scan, text, words))


def _is_level(token: str) -> bool:
    word = token.strip(_PUNCTUATION)
    is_usual = token[0] == "[" and LOGGER_PREFIX.fullmatch(f"{word.upper()} ")  # `[alert]` may name a stream
    return bool(word.isupper() or is_usual) and holds_levels("level", [word])


def is_redelivery_mark(name: str) -> bool:
    """Return whether a field counts the attempts of a message, or marks a repeated one."""
    return bool(_REDELIVERY.fullmatch(name))


def _may_name_stream(name: str, value: str) -> bool:
    if is_redelivery_mark(name):
        return name.lower() == "delivered" and value.isalpha()  # NATS counts the attempts under that name
    is_own = is_consumers_own(name) and not _TAKER_NAME.search(name)
    is_known = is_own or is_level_field(name) or is_error_field(name) or _DATA_NAME.fullmatch(name)
    return not (is_known or _QUANTITY.fullmatch(value))


def list_selectors(text: str) -> list[str]:
    """Return the words of a text by which --deliver and --other can select it."""
    tokens = (token.strip(_PUNCTUATION) or token for token in re.findall(r"[^\s\0\1,;|]++", text.lower()))
    return [*list_words(text), *tokens]


def _find_verb(scan: Scan, text: str, words: Vocabulary) -> tuple[str | None, int | None]:
    """Return the user's word in a line, or else its first known verb, with its kind."""
    if words.custom:
        values = (value.lower() for value in scan.fields.values() if isinstance(value, str))
        own = [*list_selectors(text), *(value for value in values if words.custom.get(value) == DELIVER)]
        custom = [word for word in own if word in words.custom]
        custom.sort(key=lambda word: words.custom[word] != OTHER)  # a word of --other wins, and so excludes the line
        if custom:
            return custom[0], words.custom[custom[0]]
    prose = list_words(text)
    for word, following in zip(prose, [*prose[1:], ""], strict=False):
        if word.endswith("ing") and word in TEXT_VERBS and TEXT_VERBS.get(following) == DELIVER:
            return following, DELIVER  # "processing finished"
        if word in TEXT_VERBS:
            return word, TEXT_VERBS[word]
        if word in CONFIRMATIONS:  # an acknowledgement that counts the attempts is written for each delivery
            is_record = word.startswith("ack") and any(map(_REDELIVERY.fullmatch, scan.fields))
            return None if is_record else word, None
    return None, None


@dataclass(frozen=True)
class Templates:
    """What the first lines of a log show about its templates."""

    data: frozenset[tuple[str, str]] = frozenset()
    """The wordings and places whose values never recur with another position, and so name no stream."""
    certain: frozenset[str] | None = frozenset()
    """The templates that surely report records; None if the user has said that all do."""
    candidates: frozenset[str] = frozenset()
    """The templates of which at least one reports records."""
    main: frozenset[str] = frozenset()
    """The wordings that most likely report the records. That guess only decides which fields a record should have."""
    harmless: frozenset[str] = frozenset()
    """The wordings that do not seem to announce a retry."""
    has_deliveries: bool = False  # whether some lines say that a record is finished, so that receipts do not count
    has_starts: bool = False  # whether the usual records have known verbs, for their arrival and for their start

    @classmethod
    def learn(cls, lines: Sequence[Statement], words: Vocabulary) -> Templates:
        """Return the templates of a log that begins with these lines."""
        records = [one for one in lines if one.message and one.kind != SEND and (one.kind or not one.verb)]
        has_attempts = bool(records)  # no line announces the retry of a confirmation
        records = records or _list_lone_confirmations(lines)
        records = [one for one in records if all(one.message[: len(set(words.sought))])] or records  # with the key
        data = _find_data([one for one in lines if one.message], words)
        names = [cls(data).spell(one)[0] for one in records]

        # For each template: one of its lines, the number of its lines, and that of its distinct messages.
        example = dict(zip(names, records, strict=True))
        sizes = Counter(names)
        occurrences = {(name, one.message) for name, one in zip(names, records, strict=True)}
        messages = Counter(name for name, _ in occurrences)
        most = max(messages.values(), default=0)
        recurring = {name for name in example if sizes[name] > 1}
        usual = {name for name in recurring if 2 * messages[name] > most}

        verbs = {one.wording: one.verb for one in lines if one.verb}
        wordings = {one.wording for one in records}
        plain = _find_plain(verbs, wordings)
        finished = (name for name, one in example.items() if one.kind == DELIVER)
        has_deliveries = any(example[name].wording in plain or 2 * messages[name] >= most for name in finished)
        # Beside a frequent template with unknown words, a receipt may be only the step before the delivery.
        kind = DELIVER if has_deliveries or not all(example[name].verb for name in usual) else RECEIVE
        certain = {name for name, one in example.items() if one.kind == kind and one.wording in plain}

        # In a log of some length, a single line is not all that counts, nor is a rare template beside a known verb.
        if most < MIN_COUNTER_VALUES:
            candidates = set(example)
        elif any(example[name].verb for name in usual):
            candidates = usual
        else:
            candidates = recurring
        counting = {example[name].wording for name in certain or usual or candidates}
        unrelated = _find_unrelated(lines, counting if has_attempts else set())

        # A verb such as "processing" tells a start, and one such as "received" an arrival.
        are_all_receipts = all(example[name].kind == RECEIVE for name in usual)
        is_start = {str(example[name].verb).endswith("ing") for name in usual}
        has_both_steps = are_all_receipts and is_start == {True, False}

        counts_all = words.selects_lines or TEMPLATE in words.sought
        return cls(
            data,
            certain=None if counts_all else frozenset(certain),
            candidates=frozenset(candidates | certain),
            main=frozenset(wordings if counts_all else counting),
            harmless=frozenset(plain | counting | unrelated),
            has_deliveries=has_deliveries,
            has_starts=has_both_steps and not has_deliveries,
        )

    def spell(self, line: Statement) -> tuple[str, str, str]:
        """Return the template of a line, its values that may name a stream, and its data.

        The template is the wording, and after a bar each value that is a word and may recur.
        """
        values = {name: " ".join(value.split()) for name, value in line.values.items()}
        data = [values.pop(name) for name in line.values if (line.wording, name) in self.data]
        fields = (f"{name}={value}" for name, value in values.items() if name != SEQUEL and not re.search(r"\d", value))
        return " | ".join([line.wording or "-", *fields]).replace("\t", " "), " ".join(values.values()), " ".join(data)

    def find_step(self, line: Statement) -> tuple[str, bool]:
        """Return the step that known verbs tell, and whether it is left out. A message may have one line for each."""
        if line.verb and (line.kind in (None, SEND) or (line.kind == RECEIVE and self.has_deliveries)):
            return line.verb, True
        return "start" if self.has_starts and (line.verb or "").endswith("ing") else "", False


def _list_lone_confirmations(lines: Sequence[Statement]) -> list[Statement]:
    """Return the lines such as "Committed offset 7" of a log without other records, in which they are all that can
    count. A few such lines may also stand beside records that were not recognised, and so are not returned."""
    confirmations = [line for line in lines if line.message and line.kind != SEND]
    return confirmations if len({line.message for line in confirmations}) >= MIN_COUNTER_VALUES else []


def _find_plain(verbs: dict[str, str], records: set[str]) -> set[str]:
    """Return the wordings whose verb no unknown word qualifies, given the verb of each, and those of the records.

    "Already processed" may mean anything. But a word that stands beside two verbs names their subject, as `order` does
    in "Received order" and "Processed order", unless a record has one of these verbs without it.
    """
    prose = {one: {*list_words(one), *re.findall(r"[^\0-\x7f]", one)} - PLAIN_WORDS for one in verbs}
    pairs = {(word, verbs[one]) for one in verbs for word in prose[one]}
    shared: dict[str, set[str]] = {}  # for each verb, the words that all its records have
    for one in records & verbs.keys():
        shared[verbs[one]] = shared.get(verbs[one], prose[one]) & prose[one]
    verb_counts = Counter(word for word, _ in pairs)  # beside how many different verbs each word stands
    subjects = {word for word, count in verb_counts.items() if count > 1}
    subjects -= {word for word, verb in pairs if verb in shared and word not in shared[verb]}
    return {one for one in verbs if prose[one] <= subjects | {verbs[one]}}


def _find_data(records: Iterable[Statement], words: Vocabulary) -> frozenset[tuple[str, str]]:
    """Return `Templates.data`. A small number may be a partition that has only one line, unless it counts the lines."""
    columns = defaultdict(list)  # for each wording and place, the position and the value in each of its lines
    unpartitioned = set()  # the wordings of the lines that name no partition
    sought = list_sought(words)
    for one in records:
        if words.partition and not one.message[sought.index(words.partition)]:
            unpartitioned.add(one.wording)
        for name, value in one.values.items():
            columns[one.wording, name].append((one.message[0], value))

    def is_data(wording: str, pairs: list[tuple[str, str]]) -> bool:
        distinct = {value for _, value in pairs}
        recurs_at_other_position = len(distinct) < len(set(pairs))
        if recurs_at_other_position or len(distinct) < MIN_COUNTER_VALUES:
            return False
        numbers: list[tuple[str, str]] = []
        for position, value in pairs:
            if match := _SMALL_NUMBER.fullmatch(value):
                numbers.append((position, match[1]))
        if len(numbers) < len(pairs) or wording not in unpartitioned:
            return True
        # The numbers also count the lines if they rise with the positions: the k-th least of each belong together.
        # Sorting by length first puts "9" before "10".
        ranked = (sorted(set(column), key=lambda text: (len(text), text)) for column in zip(*numbers, strict=True))
        return counts_records(numbers) or set(numbers) == set(zip(*ranked, strict=False))

    return frozenset(place for place, pairs in columns.items() if place[1] != SEQUEL and is_data(place[0], pairs))


def _find_unrelated(lines: Sequence[Statement], counting: set[str]) -> set[str]:
    """Return the wordings that never stand between a record and its repeat, or also follow most last attempts."""
    last = {(one.wording, one.message): index for index, one in enumerate(lines) if one.wording in counting}
    between: set[str] = set()
    followed: dict[str, set[tuple[str, ...]]] = defaultdict(set)
    end, finished = 0, None  # the index of the latest repeat ahead; the previous record, unless it comes again
    for index, one in enumerate(lines):
        if one.message and (again := last.get((one.wording, one.message))) is not None:
            end, finished = max(end, again), one.message if again == index else None
            continue
        followed[one.wording] |= {finished} if finished else set()
        between |= {one.wording} if index < end else set()
    messages = len({message for _, message in last})
    return {one for one in followed if one not in between or 2 * len(followed[one]) > messages}
