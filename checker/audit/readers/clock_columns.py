"""Parse a column of vector clocks into arrays, which need memory only for the entries that the clocks have.

`clock_parser.parse_clock` defines what a clock is. A kernel reads `{"a": 1}`, `map[a:1]` and `[1, 0]` faster.
"""

from collections import defaultdict
from itertools import count as count_up
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.support.native.arrays import Bools, Bytes, Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from .clock_parser import MAX_CLOCK_LENGTH, MAX_ENTRIES, parse_clock

NEGATIVE_INDICES = False  # tells the compiler of kernels that no index is negative
MAP, MALFORMED = -1, -2
"""The forms of a clock, besides the length of an array."""
BATCH_ROWS = 16_384
MAX_DIGITS, MAX_BARE_LENGTH = 15, 200
SPACE, COMMA, COLON, EQUALS, QUOTE, APOSTROPHE, BACKSLASH, ZERO, NINE = b" ,:=\"'\\09"
OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET = b"{}[]"
GO_PREFIX = tuple(b"map[")
IS_BARE = np.array([bytes([code]).isalnum() or code in b"_.-@/" for code in range(256)])
"""The bytes that the kernel accepts in a name without quotes."""


class Entries(NamedTuple):
    """Sparse clocks. Clock i has the entries from `start[i]` to before `end[i]`, in the order of its text."""

    start: Int64s
    end: Int64s
    name: Int32s  # for each entry, the number of its name
    value: Int64s


class ParsedClocks(NamedTuple):
    """The clocks of a column. The entries of a map refer to `names`; those of an array have the numbers -1, -2, ..."""

    entries: Entries
    names: list[str]
    form: Int32s  # for each row: MAP, MALFORMED (also for null), or the length of its array


class _Strings(NamedTuple):
    """Strings as Arrow stores them."""

    offsets: Int64s
    data: Bytes


def parse_clocks(column: pa.ChunkedArray) -> ParsedClocks:
    """Parse a column of strings, with the results of `parse_clock`."""
    numbers: dict[str, int] = defaultdict(count_up().__next__)
    parts, used = [], 0
    for first in range(0, max(1, len(column)), BATCH_ROWS):
        texts = column.slice(first, BATCH_ROWS).cast(pa.large_string()).fill_null("").combine_chunks()
        entries, form = _parse_usual_clocks(texts, numbers)
        start, end, name, value = _parse_other_clocks(texts, numbers, entries, form)
        parts.append((start + used, end + used, name, value, form))
        used += len(name)
    start, end, name, value, form = map(np.concatenate, zip(*parts, strict=True))
    return ParsedClocks(Entries(start, end, name, value), list(numbers), form)


def _parse_usual_clocks(texts: pa.Array, numbers: dict[str, int]) -> tuple[Entries, Int32s]:
    """Return the entries and forms, with MALFORMED for what the kernel cannot read. New names go into `numbers`."""
    rows = len(texts)
    offsets = np.frombuffer(texts.buffers()[1], np.int64)[texts.offset : texts.offset + rows + 1]
    data = np.frombuffer(texts.buffers()[2] or b"", np.uint8)[offsets[0] : offsets[-1]].copy()
    capacity = len(data) // 2 + 1  # an entry has a digit and a separator
    start, end, form = np.empty(rows, np.int64), np.empty(rows, np.int64), np.empty(rows, np.int32)
    entries = Entries(start, end, np.empty(capacity, np.int32), np.empty(capacity, np.int64))
    names = _Strings(np.empty(capacity + 1, np.int64), np.empty(len(data), np.uint8))
    used = _scan_clocks(_Strings(offsets - offsets[0], data), IS_BARE, entries, names, form)
    if (form == MAP).any():
        encoded = pa.LargeStringArray.from_buffers(used, *map(pa.py_buffer, names)).dictionary_encode()
        known = np.array([numbers[name] for name in encoded.dictionary.to_pylist()], np.int32)
        _number_names(entries, form, np.array(encoded.indices), known, np.full(len(known), -1))
    return Entries(start, end, entries.name[:used], entries.value[:used]), form


def _parse_other_clocks(texts: pa.Array, numbers: dict[str, int], entries: Entries, form: Int32s) -> Entries:
    """Parse the MALFORMED rows one by one. Correct their forms, and append their entries."""
    rows = np.flatnonzero(form == MALFORMED)
    if not len(rows):
        return entries
    names: list[int] = []
    values: list[int] = []
    for row, clock in zip(rows.tolist(), map(parse_clock, texts.take(rows).to_pylist()), strict=True):
        entries.start[row] = len(entries.name) + len(names)
        if isinstance(clock, dict):
            form[row] = MAP
            names += map(numbers.__getitem__, clock)
            values += clock.values()
        elif isinstance(clock, list):
            form[row] = len(clock)
            names += range(-1, -1 - len(clock), -1)
            values += clock
        entries.end[row] = len(entries.name) + len(names)
    name, value = np.array(names, np.int32), np.array(values, np.int64)
    return entries._replace(name=np.append(entries.name, name), value=np.append(entries.value, value))


@kernel
def _scan_clocks(texts: _Strings, is_bare: Bools, entries: Entries, names: _Strings, form: Int32s) -> int:
    """Fill `entries` and `form`, and `names` with a string for each entry. Return the number of entries."""
    data, used = texts.data, 0
    names.offsets[0] = 0
    for row in range(len(form)):
        first, last = texts.offsets[row], texts.offsets[row + 1] - 1
        count, is_map = 0, True
        if len(GO_PREFIX) <= last - first < MAX_CLOCK_LENGTH:
            if data[first] == OPEN_BRACE and data[last] == CLOSE_BRACE:
                count = _scan_entries(data[first + 1 : last], is_map, is_bare, entries, names, used)
            elif data[last] == CLOSE_BRACKET and _has_go_prefix(data, first):
                count = _scan_entries(data[first + len(GO_PREFIX) : last], is_map, is_bare, entries, names, used)
            elif data[first] == OPEN_BRACKET and data[last] == CLOSE_BRACKET:
                is_map = False
                count = _scan_entries(data[first + 1 : last], is_map, is_bare, entries, names, used)
        entries.start[row] = used
        form[row] = MALFORMED
        if (1 if is_map else 2) <= count <= MAX_ENTRIES:
            form[row] = MAP if is_map else count
            used += count
        entries.end[row] = used
    return used


@inlined
def _has_go_prefix(data: Bytes, at: int) -> bool:
    for code in GO_PREFIX:
        if data[at] != code:
            return False
        at += 1
    return True


@kernel
def _scan_entries(text: Bytes, is_map: bool, is_bare: Bools, entries: Entries, names: _Strings, used: int) -> int:
    """Append the entries between the brackets of a clock. Return their number, or 0 if the text is unusual."""
    at, entry = _skip_spaces(text, 0), used
    while True:
        names.offsets[entry + 1] = names.offsets[entry]
        if is_map:
            at = _skip_spaces(text, _scan_name(text, at, is_bare, names, entry))
            if at == len(text) or (text[at] != COLON and text[at] != EQUALS):
                return 0
            at = _skip_spaces(text, at + 1)
        first, value = at, 0
        while at < len(text) and at - first < MAX_DIGITS and ZERO <= text[at] <= NINE:
            value = 10 * value + text[at] - ZERO
            at += 1
        if at == first:
            return 0
        entries.name[entry] = used - entry - 1  # -1, -2, ... as for an array; `_number_names` corrects a map
        entries.value[entry] = value
        entry += 1
        following = _skip_spaces(text, at)
        if following == len(text):
            return entry - used
        if text[following] == COMMA:
            following = _skip_spaces(text, following + 1)
        if following == at:
            return 0
        at = following


@inlined
def _scan_name(text: Bytes, at: int, is_bare: Bools, names: _Strings, entry: int) -> int:
    """Copy the name that starts at `at`. Return the index after it, or the end of the text if it is unusual."""
    copied, size, first = names.data, names.offsets[entry], at
    if at < len(text) and (text[at] == QUOTE or text[at] == APOSTROPHE):
        at += 1
        while at < len(text) and text[at] != text[first] and text[at] != BACKSLASH:
            copied[size] = text[at]
            size += 1
            at += 1
        if at == len(text) or text[at] == BACKSLASH:
            return len(text)
        at += 1
    else:
        while at < len(text) and is_bare[text[at]]:
            copied[size] = text[at]
            size += 1
            at += 1
        if at == first or at - first > MAX_BARE_LENGTH:
            return len(text)
    names.offsets[entry + 1] = size
    return at


@inlined
def _skip_spaces(text: Bytes, at: int) -> int:
    while at < len(text) and text[at] == SPACE:
        at += 1
    return at


@kernel
def _number_names(entries: Entries, form: Int32s, index: Int32s, numbers: Int32s, last_row: Int64s) -> None:
    """Give each entry of a map the name `numbers[index[entry]]`. A map with a repeated name becomes MALFORMED."""
    for row in range(len(form)):
        if form[row] == MAP:
            for entry in range(entries.start[row], entries.end[row]):
                if last_row[index[entry]] == row:
                    form[row] = MALFORMED
                last_row[index[entry]] = row
                entries.name[entry] = numbers[index[entry]]
