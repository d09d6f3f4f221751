r"""Read text logs with a regular expression that has named groups (--parser), as the ShiViz visualiser does.

For example, `(?<host>\w+) (?<kind>\w+) (?<message>\w+)` turns the line "a send m1" into the log record {"process": "a",
"kind": "send", "message": "m1"}. A log may hold several executions, between lines that match a *delimiter*. Expressions
are translated from JavaScript's syntax to Python's. Those of ShiViz's public example logs are built in.
"""

import re
from collections.abc import Iterator, Mapping

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..tables import shorten
from .encodings import is_status_line
from .failure_fields import ALARM, LEVEL, is_error_field, is_level_field
from .fields import FIELD_NAMES, LINE, STANDARD_LAYOUT, FieldLayout, Record, guess_key_field, is_partition
from .records import Entry, Skipped, pass_over, skip_line
from .regex_process import WHOLE_LINE, run_regex
from .sequence_fields import UNNAMED_CONSUMER, counts_within_partition, split_compound, to_group_name
from .text_fields import find_time
from .vocabulary import MAX_SCANNED_LENGTH, Vocabulary

MAX_REGEX_LENGTH = 10_000
REQUIRED_GROUPS = ("host", "clock")
TRACE_DELIMITER = r"^=== (?<trace>.*) ===$"
_BROADCAST = (
    r"\[\w+\] \[(?<date>([^ ]+ [^ ]+))\] [^ ]+ \[akka://Broadcast/user/(?<host>\w+)\] (?<clock>.*\}) (?<event>.*)"
)
KNOWN_PARSERS: dict[str, tuple[str, str | None]] = {
    "chord": (r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)", None),
    "broadcast": (_BROADCAST, None),
    "simpledb": (r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})", None),
    "facebook": (
        r"(?<ip>(\d{1,3}\.){3}\d{1,3}) (?<date>(\d{1,2}/){2}\d{4} (\d{2}:){2}\d{2} (AM|PM)) "
        r"(?<action>(INFO|GET|POST)) (?<event>.*)\n(?<host>\w*) (?<clock>.*)",
        TRACE_DELIMITER,
    ),
    "ewd998": (
        r"^State [0-9]+: <(?<event>\w*) .*>\n\/\\ Host = (?<host>.*)\n\/\\ Clock = \"(?<clock>.*)\"\n"
        r"\/\\ active = (?<active>.*)\n\/\\ color = (?<color>.*)\n\/\\ counter = (?<counter>.*)",
        TRACE_DELIMITER,
    ),
}
"""Maps a --parser name to (expression, delimiter between executions or None), as published by ShiViz."""
GROUP_FIELDS = {
    "host": "process",
    "to": "destinations",
    "from": "sender",
    "event": "text",
    "id": "message",
    "topic": "channel",
}
GROUP_FIELDS |= {name: name for name in FIELD_NAMES}
"""Maps each named group to the event field that it captures."""


def translate_regex(expression: str) -> str:
    """Translate a JavaScript regular expression with named groups into Python's syntax. Raises UsageError."""
    return compile_regex(expression).pattern


def compile_regex(expression: str) -> re.Pattern[str]:
    """Translate and compile a JavaScript expression. `^` and `$` match at each line; digits and words are ASCII."""
    if len(expression) > MAX_REGEX_LENGTH:
        raise UsageError(f"the expression is longer than {MAX_REGEX_LENGTH:,} characters")
    text = re.sub(r"\(\?<(?=[A-Za-z_])", "(?P<", expression)
    text = re.sub(r"\\k<(\w+)>", r"(?P=\1)", text).replace("[^]", r"[\s\S]")
    try:
        return re.compile(text, re.MULTILINE | re.ASCII)
    except (re.error, RecursionError, OverflowError, MemoryError) as error:
        raise UsageError(f"not a regular expression that can be used: {error}") from None


def resolve_parser(expression: str, delimiter: str | None, sequence: str | None = None) -> tuple[str, str | None]:
    """Return an expression (or a named built-in one) and its delimiter in Python's syntax. Raises UsageError.

    With --sequence, the only group that is needed is the one that `sequence` names.
    """
    if expression in KNOWN_PARSERS:
        expression, usual_delimiter = KNOWN_PARSERS[expression]
        delimiter = delimiter or usual_delimiter
    captured_fields = {GROUP_FIELDS.get(group) for group in compile_regex(expression).groupindex}
    missing = [name for name in REQUIRED_GROUPS if GROUP_FIELDS[name] not in captured_fields]
    if sequence and (group := to_group_name(sequence)) not in compile_regex(expression).groupindex:
        raise UsageError(f"--sequence {sequence}: the expression of --parser has no group (?<{group}>...)")
    if missing and not sequence and not {"kind", "message"} <= captured_fields:
        raise UsageError(
            f"--parser needs the named groups (?<host>...) and (?<clock>...), or (?<kind>...) and (?<message>...), "
            f"with (?<host>...) unless each file is one process; it lacks {' and '.join(missing)}. "
            f"Known by name: {', '.join(KNOWN_PARSERS)}"
        )
    return translate_regex(expression), translate_regex(delimiter) if delimiter else None


Parser = tuple[str, str | None]
"""The regular expression for an event, and the one for the line between two executions (or None)."""


def parser_layout(parser: Parser, key: str | None, words: Vocabulary) -> FieldLayout:
    """Return the layout of the records of a parser. `key` names a group. Raises UsageError if there is none such."""
    expression, _ = parser
    groups = list(re.compile(expression).groupindex)
    parts: list[str]
    if not key:
        parts = []
    elif to_group_name(key) in groups:  # one group, even if the key has a comma
        parts = [key]
    else:
        parts = split_compound(key)
    named = list(map(to_group_name, parts))
    lacking = (one for one in named if one not in groups)
    if group := next(lacking, None):
        raise UsageError(f"--key {key}: the expression of --parser has no group (?<{group}>...)")
    captured = {GROUP_FIELDS.get(group) for group in groups}
    # Keep the standard fields that some group captures. Every record also has an execution and a text.
    fields = {m: names for m, names in STANDARD_LAYOUT.fields.items() if m in captured or m in ("execution", "text")}
    keys = [GROUP_FIELDS.get(name, name) for name in named or guess_key_field(groups)]
    fields["key"] = keys[:1]
    if keys[1:]:
        fields["subkey"] = keys[1:]
    return FieldLayout(fields, words)


def add_sequence_group(layout: FieldLayout, name: str, has_key: bool, parser: Parser | None = None) -> FieldLayout:
    """Return the layout of a parser for --sequence, which checks that the numbers in the group `name` rise.

    Vector clocks are then ignored, and a group such as `error` or `level` tells which attempts have failed.
    """
    name = to_group_name(name)
    field = GROUP_FIELDS.get(name, name)
    expression = parser[0] if parser else ""
    groups = [group for group in re.compile(expression).groupindex if group != name]
    failures = [group for group in groups if is_error_field(group) or is_level_field(group)]
    fields = {
        **layout.fields,
        "sequence": [field],
        "message": ["message"] if "id" in groups else [],  # a group `message` may well be the logger's text
        "clock": [],
        "status": [*layout.fields.get("status", ()), *failures],
    }
    if not counts_within_partition(name, has_key):
        fields["partition"] = []
    if not has_key:  # partitions are compared apart anyway
        fields["key"] = [key for key in fields["key"] if not is_partition(key)]
    examples = {one: "" for names in fields.values() for one in names if one not in ("execution", "text")}
    fields["possible_status"] = [LEVEL]  # `groups_to_record` looks at the whole line
    fields = {"kind": [], "time": ["time"]} | fields  # it finds the time there too
    return FieldLayout(fields, layout.words, examples, process=UNNAMED_CONSUMER, has_other_output=True)


def has_embedded_parser(head: str) -> bool:
    """Return whether a log starts with its own expression and delimiter, as ShiViz's file upload expects."""
    return "\n" in head and all(f"(?<{group}>" in head.partition("\n")[0] for group in REQUIRED_GROUPS)


def read_embedded_parser(head: str, path: LogPath) -> Parser:
    """Return the expression and delimiter from the first two lines. Raises EnvironmentProblem if they are unusable."""
    expression, delimiter = head.split("\n", 2)[:2]
    try:
        return resolve_parser(expression, delimiter.strip() or None)
    except UsageError as error:
        raise EnvironmentProblem(f"{path}: the expression in its first line: {error}") from None


def read_entries(
    path: LogPath, parser: Parser, seconds: float, skip: int, words: Vocabulary, default: str
) -> Iterator[Entry]:
    """Yield an entry for each match after the first `skip` lines of a log, and for each unmatched line.

    `seconds` limits the time of matching, `words` has the log's verbs, and `default` names its execution.
    """
    expression, delimiter = parser
    has_ids = "(?P<kind>" in expression  # with clocks instead, a line that mentions a send may be any event's text
    matches = run_regex(path, words.encoding, expression, delimiter, seconds, skip, words.ignores_payloads)
    for run, line, content in matches:
        execution = {"execution": f"{default}: {run}" if run else default}
        if not isinstance(content, str):
            text = content.pop(WHOLE_LINE, "")
            yield line, execution | groups_to_record(content, text)
        elif is_status_line(content.strip()):
            continue
        elif words.sought and content.startswith("% ") and "at offset" in content:  # kcat has lost or garbled a record
            yield line, Skipped(f"a damaged record: {shorten(content.strip())}")
        else:
            yield line, skip_line(content, words) if has_ids else pass_over(content, words)


def groups_to_record(groups: Mapping[str, str | None], line: str = "") -> Record:
    """Convert the named groups of a match to a record. Groups that are not standard fields also join its text.

    If the `line` of the match may report a failure, the record counts as a warning. The time at the start of
    the line counts unless a group has one.
    """
    record: Record = {GROUP_FIELDS.get(name, name): v for name, v in groups.items() if v is not None}
    others = [f"{name}={value}" for name, value in groups.items() if name not in GROUP_FIELDS and value]
    record["text"] = " ".join([record.get("text", "").strip(), *others])
    if "destinations" in record:
        record["destinations"] = re.sub(r"\s", ",", record["destinations"])
    if ALARM.search(line, 0, MAX_SCANNED_LENGTH):
        record[LEVEL] = "warning"
    if "time" not in record and (time := find_time(line)[0]):
        record["time"] = time
    return record | {LINE: line} if line else record
