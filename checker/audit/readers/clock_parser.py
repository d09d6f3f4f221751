"""Parse vector clocks as JSON, Python, Java and Go print them. None of the regular expressions backtracks."""

import json
import re
from contextlib import suppress
from typing import Any

from ..tables import shorten

MAX_COUNT = 2**53
MAX_ENTRIES = 4096
MAX_CLOCK_LENGTH = 1_000_000
CLOCK_CANDIDATE = re.compile(r"\{[^{}]++\}|map\[[^\[\]]++\]|[\[(<] *+\d++(?>[,; ]++\d++)++ *+[\])>]")
"""Matches a part of a line that may be a clock."""
_ENTRY = re.compile(
    r"""\s*+(?:"([^"]*+)"|'([^']*+)'|([^\s,;="']{1,200}))\s*+(?::|=>?|->)\s*+(\d{1,17}+)(?:[\s,;]++|$)"""
)

Clock = dict[str, int] | list[int]


def parse_clock(text: str) -> Clock | str:
    """Parse `{"a": 1}`, `{'a': 1}`, `{a=1}`, `map[a:1]` or `[1, 0]`. Return the clock, or an error message."""
    if len(text) > MAX_CLOCK_LENGTH:
        return f"the clock has more than {MAX_CLOCK_LENGTH:,} characters"
    clock = _parse_value(text.strip().replace('\\"', '"') if '{\\"' in text else text.strip())
    if not isinstance(clock, dict | list):
        return f"the clock is neither a map nor an array of whole numbers: {shorten(text)}"
    if len(clock) > MAX_ENTRIES:
        return f"the clock has more than {MAX_ENTRIES} entries"
    entries = clock if isinstance(clock, dict) else dict(enumerate(clock))
    for name, count in entries.items():
        if type(count) is not int or not 0 <= count <= MAX_COUNT:
            return f"the clock's entry for {shorten(str(name))} is not a whole number from 0 to 2^53"
    return clock


def _parse_value(text: str) -> Any:
    with suppress(ValueError, RecursionError):
        return json.loads(text)
    inner = text.removeprefix("map").strip("{}[]()<> ")
    if re.fullmatch(r"\d{1,17}+(?>[,; ]++\d{1,17}+)++", inner):
        return [int(count) for count in re.findall(r"\d+", inner)]
    clock, offset = {}, 0
    while entry := _ENTRY.match(inner, offset):
        double_quoted, single_quoted, bare, count = entry.groups()
        clock[double_quoted or single_quoted or bare or ""] = int(count)
        offset = entry.end()
    return clock if clock and offset == len(inner) else None
