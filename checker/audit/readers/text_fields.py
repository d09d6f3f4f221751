"""Find the fields in a line of an application's own log, in whatever style its logger prints them.

Example: `10:00:01 INFO Processed partition 0 at offset 7, key=o1` gives the time, `partition`, `offset` and `key`.

The scanner blanks one thing after another: the logger's prefix, JSON objects, the *sought* fields, and any other
`name=value`. The sought fields are the user's, the partition and the topic. Since their names are known, almost any
punctuation may stand between the name and the value. What remains is prose, which `text_templates` takes.
"""

import json
import re
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache

from . import journal_entries
from .encodings import ANSI_COLOUR, Line
from .failure_fields import LEVEL
from .fields import (
    PARTITION_NAMES,
    PAYLOAD,
    TIMESTAMP,
    TOPIC_NAMES,
    Record,
    normalise_inner_name,
    normalise_name,
    to_string,
)
from .line_formats import STANDARD_STREAMS, split_logger_prefix
from .message_fields import is_in_payload
from .records import flatten_record
from .sequence_fields import is_offset
from .vocabulary import MAX_SCANNED_LENGTH, TEXT_VERBS, TRANSPORT_NOUNS, WORD_PARTS, Vocabulary

MAX_OBJECTS = 10
"""The most attempts to parse a JSON object in one line."""
MAX_PREFIX_LENGTH = 120
BLANK, OPEN_BLANK = "\0", "\1"
"""What stands for a field in the prose. The second marks a value without quotes, which may go on after it."""
INNER = "(inner)"
"""The pseudo-field for a value that has the position's name inside a printed object, and was passed over."""
MESSAGE_FIELDS = (
    "msg", "message", "MESSAGE", "@m", "RenderedMessage", "@mt", "MessageTemplate", "log", "textPayload", "event",
)  # fmt: skip
_TIME = re.compile(
    r"(?:\b[IWEF](?P<month>\d\d)(?P<day>\d\d) |(?<![\w:.-]))(?P<time>"  # glog's level, month and day
    r"(?:(?:\d{1,4}[-/.]\d\d?[-/.]\d{1,4}|\d\d?[- ][A-Z][a-z]{2}[- ]\d{4}|[A-Z][a-z]{2} ++\d\d?(?:, \d{4})?)(?:T|,? ))?"
    r"\d\d?:\d\d:\d\d(?:[.,]\d{1,9})?(?: [AP]M)?(?:Z| ?[+-]\d\d:?\d\d)?)"
)
_LEVEL = re.compile(
    r"(?P<error>\b(?:ERRO?R?|FATA?L?|FTL|CRIT(?:ICAL)?|SEVERE)\b|^[EF]\d{4} |\[(?:error|Error)\]|^(?:error|fail):"
    r"|^(?:Caused by: )?[\w.$]{0,100}(?:Error|Exception):)"  # the head of a stack trace
    r"|(?P<warning>\b(?:WARN(?:ING)?|WRN)\b|^W\d{4} |\[(?i:warn(?:ing)?)\]|^warn:)|\b(?:INFO?|DEBUG|DBG|TRACE)\b"
)
_WORD = re.compile(
    r"(?<![^\s:;|(\[\0\1])(?<!::)(?:[A-Z]{2,}+|[A-Z][a-z]++|[a-z][A-Za-z_]++)(?=[.,:;!)\]]*+(?:[\s\0\1]|$))"
)
"""Matches a word of prose, also `on_message`. Names of classes and threads have digits, dots or several capitals."""
_PUNCTUATION = str.maketrans("\0\1\uff0c\uff1a\uff1b`\u2018\u2019\u201c\u201d", "  ,:;" + "'" * 5)
"""Makes full-width signs and quotation marks plain, and removes what would pass for a blank."""
_NULLS = (None, "", "null", "None", "nil", "<nil>", "undefined")

# Values.
_NUMBERS = r"\(\d++(?>, ?-?\d++)++\)|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:[.,]\d++)?|\d{1,3}(?>,\d{3})++(?![\w=:])"
"""Matches a value with separators inside: an id of Pulsar, a date with its time of day, or grouped digits."""
_BRACKETS = r"[\[({](?>[^\[\](){}]|[\[({][^\[\](){}]*+[\])}]){1,200}[\])}]"
_VALUE = (
    r"""(?:Some\(|Optional\[)?(?:b?(?P<quote>\\?["'])(?P<quoted>(?>\\?.)*?)(?P=quote)"""
    rf"|(?P<whole>{_NUMBERS}|\[[^\s,\[\]]++(?>,? [^\s,\[\]=]++)++\])"  # a list, such as bytes in Go
    r"""|[\[(]*+(?P<bare>[^\s\0\1,;|(){}\[\]"'=]++)(?![=({])\]*+)"""
)
_OBJECT = rf"(?:Some\(|Optional\[|(?!Some\(|Optional\[))(?P<object>(?-i:[A-Z])[\w.]*+(?:{_BRACKETS})+)"
"""Matches a printed object, such as `OrderKey[id=7]`."""
_POSITION = (
    r"""(?:Some\(|Optional\[|b(?=["']))?[\[({<"'\\+#]*?"""
    rf"(?P<whole>{_NUMBERS}|(?=[\w.:/-]{{0,200}}\d)-?\w[\w.:/+-]*+)[\])}}]*+"
)
"""Matches a value with a digit."""
SECOND_NUMBER = re.compile(
    r"(?: *+(?:[-=~]*+>++|[~\u2026\u2190-\u21ff\u2794-\u27ff]|\.\.|to |-(?= \d++ *+(?:[,;]|$))) *+)"
    r"v?\d++(?![\w-]|[.:]\d)"
)
"""Matches the rest of a change or a range, as in `5 -> 3`. It makes the value ambiguous."""
_SEQUEL = re.compile(rf"{OPEN_BLANK}((?:{_BRACKETS})+|(?: [A-Z]\w*+)* [\w-]++(?!\.\w| ?[=:]))")
"""Matches what may still belong to a value without quotes, as in `key=Order 7` or `key=a[0]`."""

# Names.
_NAME_START = r"(?:(?<![^\W\u2e80-\uffff])(?<!\w-)|(?<=\\x\w\w)|(?<=\\[nrt]))"
"""Matches where a name may begin: not inside a word, but after Chinese or an escape such as `\\x09`."""
_ASSIGNMENT = r"[-=:]{1,9}+>++|>>>++|\u2192|::++(?= )|[:=]"
"""Matches an arrow, colons or an equals sign, but neither a comparison nor the path of a module."""
_SIGN = rf"""(?:\\?["']| \([\w ]{{1,20}}\))?\s*+#?(?P<sign>{_ASSIGNMENT}|(?<= )(?:-|is) )\s*+"""
_WORD_BEFORE = re.compile(r"(?<!\S)\(?([A-Za-z]++) $")
_OPEN_OBJECT = re.compile(r"\b[A-Z]\w*+(?: ?\{|[(\[])[^{}()\[\]]*+$")  # as before the `id` of `Chat{id=5}`
_PLAIN_WORDS = {"at", "with", *TRANSPORT_NOUNS, *TEXT_VERBS}
"""Any other word before the position's name may make it that of another field, as in "end offset"."""
_NAME_AND_SIGN = r"[A-Za-z_][\w.]*+(?::[ \d]| = )"
_PAIR = re.compile(
    rf"""(?<![\w.@-])["']?(?P<name>[A-Za-z_@][\w.@-]*+)["']?(?P<sign>=| = |: ?(?!{_NAME_AND_SIGN}))(?:{_VALUE})"""
)
_NO_PAIR = re.compile(r"[\w.]++::[A-Za-z]|time[=: ]++[\d.]++ [mnuµ]?s\b")  # the path of a module, or a duration
_PROSE = re.compile(r"(?!(?i:true|false)$)[^\W\d_]++:*+")
_END_OF_VALUE = re.compile(r"\0|\s*+(?:[,;|)}]|/ |$)")
_OBJECT_START = re.compile(r"""(?:(?<![\w.])(?P<name>payload|value|body|data|headers) ?[=:] ?(?:b?')?)?(?=\{\s*+")""")

# Notations in which names and values do not alternate.
_SLASHED = re.compile(r"(?<!\S)([A-Za-z]++(?>/[A-Za-z]++)++)[:=]? ([\w.-]++(?>/[\w.-]++)++)")
"""Matches names and then their values, as in `topic/partition/offset orders/0/7`."""
_TAGGED_NUMBER = (
    r"""(?:[\[(]| ['"])([A-Za-z](?:[\w.:/-]*[-_:/])?\d++)[\])'"]"""
    r"(?=\.?$| ?[,;|] ?+\D| (?:for|from|in|on|with) \D)"
)
"""Matches `'msg-7'` or `[bin.3:7]` after a name. The value must end its phrase, unlike in "version[a-1] is 7"."""
_COORDINATES = (
    r"""["']?(?<![\w.-])([A-Za-z][\w.-]*?)(?:[-:/]| ?\[+)(\d{1,5})\]*(?: ?(@) ?|[:/])(\d+)(?!\w|[.:/]\d)["']?"""
)
"""Matches a topic, a partition and an offset as Kafka's clients print them: `t-0@5`, `'t [[0]] @5'` or `t/0/5`."""
_TWO_NUMBERS = re.compile(r"\d\]*+ ?[@:/] ?\d")  # a quick test for the end of that
_BARE_COORDINATES = re.compile(
    r"(?:^\s*+|(?<!\S)(?=\S+:))(?!(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/)"
    r"([A-Za-z][\w.-]*+)[/:](\d{1,3})[:/](\d++):?(?![^\s,])"
)
"""Matches `t/0:5`, and at the start of a line `t/0/5`, which elsewhere may be a path. Neither may be a date."""
_DESTINATION = re.compile(
    r"\b(?:in)?to (?:\w++ )?((?>(?:topic|partition)[ =:]++[^\s,;:\0]++,? ?)++)(?!(?:at |with )?\0)", re.IGNORECASE
)
"""Matches where a record may be sent, as in "routed to topic a", unless the position is a part of that address."""
_UNNAMED_PARTITION = r"(?:\b(?:from|on|in) ([\w.-]+[-/:]\d++)|(?<=[\w.-]) ?\[++(\d++)\]++),? (?:at |@ ?)?"
"""Matches how Kafka's clients print a partition before an offset: `from orders-0 at`, or `orders [0] at`."""


@dataclass
class Scan:
    """The fields of a line. `rest` is its text with a blank in place of each, and `conflicts` have several values."""

    rest: str
    fields: Record = field(default_factory=dict)
    conflicts: set[str] = field(default_factory=set)
    line: Line = (0, "")
    sequel: str = ""  # the text that may be a part of the key, or name the topic or the partition
    has_level: bool = False  # whether a log level stands before it; only that of a warning or an error is a field

    @property
    def is_cut_json(self) -> bool:
        """Whether the text begins with a JSON object that could not be parsed."""
        return self.rest.startswith('{"')

    def add(self, name: str, value: object) -> None:
        """Add a field, unless it is empty. Its first value stays."""
        if value not in _NULLS and to_string(self.fields.setdefault(name, value)) != to_string(value):
            self.conflicts.add(name)

    def find(self, wanted: str) -> str | None:
        """Return the field that the user's name stands for, the outermost first."""
        if wanted in self.fields:
            return wanted
        names = [name for name in self.fields if _is_called(name, wanted)]
        return min(names, key=lambda name: name.count("."), default=None)

    def get(self, wanted: str) -> str | None:
        """Return the value of the field that `find` finds."""
        return (name := self.find(wanted)) and to_string(self.fields[name])

    def find_holder(self, position: str) -> str:
        """Return the prefix of the outermost object that holds the position, such as "headers."; else ""."""
        name = self.find(position) or ""
        return name[: name.find(".") + 1]


@lru_cache(4096)
def _is_called(name: str, wanted: str) -> bool:
    return name.endswith(f".{wanted}") or normalise_name(wanted) in map(normalise_name, (name, name.split(".")[-1]))


def list_sought(words: Vocabulary) -> list[str]:
    """Return the names of the sought fields. The position comes first."""
    return list(dict.fromkeys((*words.sought, "partition", "topic")))


def scan_line(line: Line, words: Vocabulary) -> Scan:
    """Find all fields of a line. Its prose, or its position, may be in a field such as `msg`, with further fields."""
    text = line[1].translate(_PUNCTUATION)
    for alias in words.aliases:
        text = re.sub(rf"(?i)\b{build_label(alias)}\b", lambda _: words.sought[0], text)
    scan = _scan_text(text, words)
    for _ in range(2):  # a collector may have wrapped the logger's record
        name = next((name for name in MESSAGE_FIELDS if isinstance(scan.fields.get(name), str)), None)
        if name is None or name in words.sought or scan.is_cut_json:
            break
        message = ANSI_COLOUR.sub("", scan.fields[name])
        inner = _scan_text(message.strip(), words)
        if name == journal_entries.MESSAGE:  # the numbers of the journal around it would resemble positions
            line = line[0], message
        if list_words(scan.rest):  # such as the prefix of syslog
            if scan.find(words.sought[0]) or not inner.find(words.sought[0]):
                break
            inner.rest = f"{scan.rest} {inner.rest}"
        outer = {one: value for one, value in scan.fields.items() if one != name and value not in STANDARD_STREAMS}
        scan = replace(inner, fields=inner.fields | outer, conflicts=scan.conflicts | inner.conflicts)
    if not scan.find(words.sought[0]):  # as in {"body": "msg no. 6"}
        for text in [value for name, value in scan.fields.items() if isinstance(value, str) and is_in_payload(name)]:
            for name in words.sought:
                _take_sought(Scan(text, scan.fields, scan.conflicts), name, words)
    _name_streams(scan, words)
    scan.line = line
    return scan


def _name_streams(scan: Scan, words: Vocabulary) -> None:
    """Rename the partition and the topic if they have another usual name, or are in a payload with the position."""
    for wanted, others in (("partition", PARTITION_NAMES), ("topic", TOPIC_NAMES)):
        names = [name for name in scan.fields if normalise_inner_name(name) in (wanted, *others)]
        if not names or ((found := scan.find(wanted)) and not PAYLOAD.search(found)):
            continue
        holder, taken = scan.find_holder(words.sought[0]), set(map(scan.find, words.sought))
        for name in sorted(names, key=lambda name: name != found):
            if not (name in taken or isinstance(scan.fields[name], dict) or PAYLOAD.search(name.removeprefix(holder))):
                scan.fields[wanted] = scan.fields.pop(name)
                break


def _scan_text(text: str, words: Vocabulary) -> Scan:
    prefix, rest = split_logger_prefix(text)
    if not prefix[TIMESTAMP]:
        prefix[TIMESTAMP], rest = find_time(rest)
    scan = Scan(rest, {name: value for name, value in prefix.items() if value})
    level = _LEVEL.search(re.split(r'[={"]', text[:MAX_PREFIX_LENGTH], maxsplit=1)[0])
    scan.has_level = bool(level)
    if level and level.lastgroup:
        scan.fields[LEVEL] = level.lastgroup
    _take_objects(scan, words.encoding)
    if scan.is_cut_json:
        return scan
    if words.is_lenient:  # in "version for orders: 7", the phrase may name what the position counts within
        phrase = rf"(?i){_NAME_START}({build_label(words.sought[0])}) ((?:for|of)(?: [^\s:=,]++){{1,3}}) ?[:=] ?(?=\d)"
        scan.sequel = "".join(match[2] for match in re.finditer(phrase, scan.rest))
        scan.rest = re.sub(phrase, r"\2, \1=", scan.rest)
    scan.rest = _respell(scan.rest, words)
    for name in list_sought(words):
        if name not in words.sought and scan.find(words.sought[0]):
            scan.sequel += "".join(_DESTINATION.findall(scan.rest))
            scan.rest = _DESTINATION.sub(f"to {BLANK}", scan.rest)
        _take_sought(scan, name, words)
    scan.sequel += "".join(_SEQUEL.findall(scan.rest))
    scan.rest = _PAIR.sub(lambda pair: _take_pair(scan, pair), scan.rest.replace(OPEN_BLANK, BLANK))
    scan.rest = scan.rest.partition(f"{BLANK}  = ")[0]  # Go's examples print "offset 7: key = payload", with no key too
    return scan


def _take_objects(scan: Scan, encoding: str) -> None:
    """Move the fields of each JSON object from the text to `scan`. Those of a payload are named "payload.inner"."""
    start = 0
    for _ in range(MAX_OBJECTS):
        if not (match := _OBJECT_START.search(scan.rest, start)):
            return
        start = match.end() + 1
        with suppress(ValueError, RecursionError):
            record, end = json.JSONDecoder().raw_decode(scan.rest, match.end())
            if journal_entries.RECEIVED_AT in record:
                record = journal_entries.convert_entry(record, encoding)
            elif match["name"]:
                record = {match["name"]: record}
            for name, value in flatten_record(record).items():
                scan.add(name, value)
            scan.rest, start = f"{scan.rest[: match.start()]}{BLANK}{scan.rest[end:]}", match.start()


def _respell(text: str, words: Vocabulary) -> str:
    """Write other notations of the position, the partition and the topic as `name=value`."""
    position = words.sought[0]
    label = rf"{_NAME_START}(?i:{build_label(position)})"

    def pair_up(match: re.Match[str]) -> str:
        names, values = match[1].split("/"), match[2].split("/")
        is_pairs = len(names) == len(values) and any(_is_called(name, position) for name in names)
        return " ".join(map("{}={}".format, names, values)) if is_pairs else match[0]

    def name_coordinates(match: re.Match[str]) -> str:
        name, topic, partition, at_sign, number = match.groups()
        if at_sign and is_offset(position) and (name or normalise_name(position) == "offset"):
            return f" topic={topic} partition={partition} {position}={number} "
        if at_sign and name:  # only offsets are compared within their partition whatever the key
            return f" topic={topic}/{partition} {position}={number} "
        # The middle number may be a partition, or count files as in `binlog:3:100`.
        is_open = name and is_offset(position) and "partition" not in text.lower()
        return f" topic={topic} place={partition} {position}={number} " if is_open else match[0]

    if words.is_lenient and not is_offset(position):  # "offset orders-0" names a partition
        text = re.sub(rf"({label}){_TAGGED_NUMBER}", r"\1=\2", text)
    if words.is_lenient and position.lower() == "offset":
        text = _BARE_COORDINATES.sub(r"topic=\1 partition=\2 offset=\3", text)
    text = _SLASHED.sub(pair_up, text) if "/" in text else text
    if _TWO_NUMBERS.search(text):
        text = re.sub(rf"({label}(?> ?[:=] ?| ))?{_COORDINATES}", name_coordinates, text)
    if is_offset(position) and not _compile_field("partition", False).search(text):
        text = re.sub(rf"{_UNNAMED_PARTITION}(?={label})", r"\g<0> partition=\1\2 ", text)
        text = re.sub(r"brokerName=([\w.-]++),? queueId=(\d++)", r"\g<0> partition=\1/\2", text)  # RocketMQ
    return text


@lru_cache(64)
def build_label(name: str) -> str:
    """Return an expression for a name, however its words are joined. An abbreviation may have its full stop."""
    parts = re.findall(r"[A-Z]?[a-z]+|[A-Z]+|\d+", name) or [name]
    is_abbreviated = name.endswith(".") or parts[-1].lower() in ("no", "nr", "num", "seq")
    return "[ _.-]?".join(map(re.escape, parts)) + (r"\.?" if is_abbreviated else "")


@lru_cache(64)
def _compile_field(name: str, is_position: bool) -> re.Pattern[str]:
    """Return the pattern for a sought field. Without a sign such as "=", its value must look like one."""
    label = build_label(name) + ("(?:_?id)?" if name == "partition" else "")
    label = rf"""(?:\\?["'](?={label}\\?["']))?{_NAME_START}{label}(?: (?:id|no|nr|num|number)\b\.?)?"""
    if is_position:
        space = r"""(?:[-_]|\s*+#?\s*+)(?:(?<![^\W_])|(?=\W|\d++(?![\w.-])))(?=[\[({<'"+]*+\d)"""
        return re.compile(rf"{label}(?:{_SIGN}|{space}){_POSITION}", re.IGNORECASE)
    has_digit = r"""(?=[\[(]*+[A-Za-z_.-]*+\d|b?["'])"""
    # Any word may follow "key" or "for order", but not "order" alone.
    start = {"partition": has_digit, "key": r"(?!\w++ ?=)", "topic": ""}.get(name, rf"(?(preposition)|{has_digit})")
    preposition = r"(?P<preposition>(?<=\b(?:with|from) )|(?<=\bfor )|(?<=\b(?:on|in|of) ))?"
    space = rf"\s++(?!\()#?{start}|(?=[(\[](?!s\)))"  # also `key(a)`, but not "partition(s)"
    return re.compile(rf"{preposition}{label}(?:{_SIGN}|{space})(?:{_OBJECT}|{_VALUE}|(?(sign)|(?!)))", re.IGNORECASE)


def _take_sought(scan: Scan, name: str, words: Vocabulary) -> None:
    """Move a sought field from the text to `scan`. Of several values, those count that have the fewest doubts."""
    text, is_position = scan.rest, name == words.sought[0]

    def list_doubts(match: re.Match[str]) -> tuple[bool, ...]:
        before = text[max(0, match.start() - MAX_SCANNED_LENGTH) : match.start()]
        word = _WORD_BEFORE.search(before, len(before) - MAX_PREFIX_LENGTH) if is_position else None
        leads = match not in inner and match.start() < last_inner  # as in "update id 7 from Chat{id=5}"
        is_qualified = bool(word and word[1].lower() not in _PLAIN_WORDS) and not leads
        return is_qualified, before.count('"') % 2 == 1, not (match["sign"] or leads), match in passed

    if not (label := re.search(build_label(name), text, re.IGNORECASE)):  # much quicker than the whole pattern
        return
    found = list(_compile_field(name, is_position).finditer(text, label.start() - 2))  # a quote may come first
    rivals = found if is_position and found[1:] else ()
    inner = {one for one in rivals if _OPEN_OBJECT.search(text, one.start() - MAX_PREFIX_LENGTH, one.start())}
    last_inner, passed = max((one.start() for one in inner), default=0), inner if words.is_lenient else set()
    matches = {match: list_doubts(match) for match in found}
    fewest = min(matches.values(), default=())
    known = scan.find(name)
    if not matches or (known and any(fewest)):  # a field of a JSON object is certain
        return
    parts, end = [], 0
    for match, doubts in matches.items():
        second = SECOND_NUMBER.match(text, match.end()) if is_position else None
        if doubts == fewest:
            value = match["whole"] + second[0] if second else _read_value(match)
            scan.add(known if known and "." not in known else name, value)
        elif match in passed:
            scan.fields[INNER] = f"{scan.fields.get(INNER, '')} {_read_value(match)}"
        if doubts == fewest or is_position:
            is_open = name in words.sought[1:] and match["bare"] and not match["bare"].endswith((".", ":"))
            parts += [text[end : match.start()], OPEN_BLANK if is_open else BLANK]
            end = (second or match).end()
    scan.rest = "".join(parts) + text[end:]


def _read_value(match: re.Match[str]) -> str:
    groups = match.groupdict()
    value = groups.get("quoted") or groups.get("object") or (groups["whole"] or groups.get("bare") or "").rstrip(".:!")
    return re.sub(r"^(\d++)(?:L|[/+-]+)$", r"\1", value.replace('\\"', '"'))


def _take_pair(scan: Scan, pair: re.Match[str]) -> str:
    """Move a `name=value` to `scan`. A colon is common in prose, so it needs a further sign of a value."""
    is_word = _PROSE.fullmatch(pair["bare"] or "") and not _END_OF_VALUE.match(pair.string, pair.end())
    is_prose = is_word and "=" not in pair["sign"] and pair["name"] != "stream"  # NATS prints "stream: ORDERS seq: 7"
    if is_prose or _NO_PAIR.match(pair.string, pair.start()):
        return pair[0]
    scan.add(pair["name"], _read_value(pair))
    return BLANK


def list_words(text: str) -> list[str]:
    """Return the words of a text in lower case, without its log level."""
    words = (word for word in _WORD.findall(text) if not _LEVEL.fullmatch(word))
    return [part.lower() for word in words for part in WORD_PARTS.findall(word)]


def find_time(line: str) -> tuple[str | None, str]:
    """Return the time that a logger has put before the first field of a line, and the line without it."""
    match = _TIME.search(line, 0, MAX_PREFIX_LENGTH)
    if not match or re.search(r'[={"]|: .* time: $', line[: match.start()]):
        return None, line
    date = f"2000-{match['month']}-{match['day']} " if match["month"] else ""
    return date + match["time"], f"{line[: match.start()]} {line[match.end() :]}"
