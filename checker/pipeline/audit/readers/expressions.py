"""The regular expressions of ShiViz logs: JavaScript's syntax turned into Python's, and those of the public logs."""

from __future__ import annotations

import re

from ....errors import UsageError

LONGEST = 10_000
NEEDED = ("host", "clock")
TRACE = r"^=== (?<trace>.*) ===$"
_BROADCAST = (
    r"\[\w+\] \[(?<date>([^ ]+ [^ ]+))\] [^ ]+ \[akka://Broadcast/user/(?<host>\w+)\] (?<clock>.*\}) (?<event>.*)"
)
KNOWN: dict[str, tuple[str, str | None]] = {
    "chord": (r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)", None),
    "broadcast": (_BROADCAST, None),
    "simpledb": (r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})", None),
    "facebook": (
        r"(?<ip>(\d{1,3}\.){3}\d{1,3}) (?<date>(\d{1,2}/){2}\d{4} (\d{2}:){2}\d{2} (AM|PM)) "
        r"(?<action>(INFO|GET|POST)) (?<event>.*)\n(?<host>\w*) (?<clock>.*)",
        TRACE,
    ),
    "ewd998": (
        r"^State [0-9]+: <(?<event>\w*) .*>\n\/\\ Host = (?<host>.*)\n\/\\ Clock = \"(?<clock>.*)\"\n"
        r"\/\\ active = (?<active>.*)\n\/\\ color = (?<color>.*)\n\/\\ counter = (?<counter>.*)",
        TRACE,
    ),
}
"""Maps a --parser name to (expression, delimiter between executions or None), as published by ShiViz."""
GROUPS = {
    "host": "process",
    "to": "destinations",
    "from": "sender",
    "event": "text",
    "id": "message",
    "topic": "channel",
}
"""Maps each named group to the event field that it captures."""
GROUPS |= {name: name for name in (*GROUPS.values(), "kind", "clock", "time", "partition", "execution")}
"""The field that each named group stands for."""


def translated(expression: str) -> str:
    """Translate a JavaScript regular expression with named groups into Python's syntax. Raises UsageError if Python
    rejects it."""
    return compiled(expression).pattern


def compiled(expression: str) -> re.Pattern[str]:
    """Translate and compile a JavaScript expression. `^` and `$` match at each line; digits and words are ASCII."""
    if len(expression) > LONGEST:
        raise UsageError(f"the expression is longer than {LONGEST:,} characters")
    text = re.sub(r"\(\?<(?=[A-Za-z_])", "(?P<", expression)
    text = re.sub(r"\\k<(\w+)>", r"(?P=\1)", text).replace("[^]", r"[\s\S]")
    try:
        return re.compile(text, re.MULTILINE | re.ASCII)
    except (re.error, RecursionError, OverflowError, MemoryError) as error:
        raise UsageError(f"not a regular expression that can be used: {error}") from None


def checked_parser(expression: str, delimiter: str | None) -> tuple[str, str | None]:
    """Return an expression (or a named built-in one) and its delimiter in Python's syntax. Raises UsageError."""
    if expression in KNOWN:
        known = KNOWN[expression]
        expression, delimiter = known[0], delimiter or known[1]
    meant = {GROUPS.get(group) for group in compiled(expression).groupindex}
    missing = [name for name in NEEDED if GROUPS[name] not in meant]
    if missing and not {"process", "kind", "message"} <= meant:
        raise UsageError(
            f"--parser needs the named groups (?<host>...) and (?<clock>...), or (?<host>...), (?<kind>...) and "
            f"(?<message>...); it lacks {' and '.join(missing)}. Known by name: {', '.join(KNOWN)}"
        )
    return translated(expression), translated(delimiter) if delimiter else None
