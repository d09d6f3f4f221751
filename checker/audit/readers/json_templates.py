"""Read JSON lines that differ only in their strings and numbers, several times quicker than a parser does.

A program writes its log with a few statements, so most lines follow a few *templates*. Example: the line
`{"id": 7, "op": "send"}` has the template `{"id": ` number `, "op": "` string `"}`. Python's parser reads one line of
each template, and shows which value belongs to which field. For the other lines, a compiled function (*kernel*) only
compares the fixed parts, and checks the values between them. So a line that matches is valid JSON with the same fields.

`read_columns` gives what Arrow's parser would, or else nothing: anything unusual is left to that parser.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel

NEGATIVE_INDICES = False
MAX_TEMPLATES = 16
"""Each line tries one template after the other, so with more of them a parser is quicker."""
MAX_PARTS = 200
MAX_NUMBER_LENGTH = 40
STRING, NUMBER, COUNTS, END = range(4)
"""What follows a fixed part of a template. `COUNTS` is an object of numbers under any keys: a vector clock."""
ANY_OBJECT = pa.struct([])
"""The type of a field that holds such an object. Its column has the objects as the lines spell them."""
NO_MATCH = NO_COLUMN = -1
LINE_FEED, SPACE, QUOTE, BACKSLASH, MINUS, POINT, ZERO, NINE = b'\n "\\-.09'
OPEN_BRACE, CLOSE_BRACE, COLON, COMMA = b"{}:,"
SHORT_ESCAPES = tuple(b'"\\/bfnrt')
_TOKEN = re.compile(rb'"(?P<string>(?:[^"\\]|\\.)*+)"(?P<colon>\s*+:)?|(?P<number>-?\d[\d.eE+-]*+)')
_VALUE_OF_TYPE = {pa.string(): STRING, pa.int64(): NUMBER, pa.float64(): NUMBER}

Field = tuple[list[str], pa.DataType]
"""The keys that lead to a value, and its type."""


class _Part(NamedTuple):
    """A fixed part of a template, the kind of value that follows it, and the column that gets this value."""

    text: bytes
    value: int
    column: int = NO_COLUMN


class _Templates(NamedTuple):
    """The parts of all templates, one after another."""

    first_part: Int64s  # of each template
    text: Bytes
    start: Int64s  # part i is text[start[i]:start[i + 1]]
    value: Int64s
    column: Int64s


def read_columns(data: bytes, fields: Sequence[Field]) -> list[pa.Array] | None:
    """Return a column for each field, with a row for each line of `data`, which must be UTF-8.

    Return None unless all lines follow a few templates, and each field is missing, null, or a string without escapes
    or a number that fits its type.
    """
    if not data.endswith(b"\n") or len(data) >= 2**31:
        return None
    codes = np.frombuffer(data, np.uint8)
    bounds = np.empty((len(fields), 2 * np.count_nonzero(codes == LINE_FEED)), np.int32)
    templates: list[list[_Part]] = []
    at = row = 0
    try:
        while at < len(data):
            template = _derive_template(data[at : data.index(b"\n", at) + 1], fields)
            if template in templates or len(templates) == MAX_TEMPLATES:
                return None
            templates.append(template)
            at, row = _match_lines(codes, at, row, _pack(templates), bounds)
        found = {part.column for template in templates for part in template}
        kinds = [pa.string() if kind == ANY_OBJECT else kind for _, kind in fields]
        return [
            _cut_out(codes, bounds[column]).cast(kind) if column in found else pa.nulls(row, kind)
            for column, kind in enumerate(kinds)
        ]
    except (ValueError, RecursionError):
        return None


def _derive_template(line: bytes, fields: Sequence[Field]) -> list[_Part]:
    """Return the template of a line. Raises ValueError unless it is a JSON object that suits the fields."""
    json.loads(line)
    parts, numbered, part_start, token_end = [], b"", 0, 0
    for index, token in enumerate(token for token in _TOKEN.finditer(line) if not token["colon"]):
        if index == MAX_PARTS:
            raise ValueError("too many values")
        start, end = token.span("number" if token["number"] else "string")
        parts.append(_Part(line[part_start:start], NUMBER if token["number"] else STRING))
        numbered += line[token_end : token.start()] + b"%d" % index
        part_start, token_end = end, token.end()
    # With its index in place of each value, the parsed line says which part belongs to which field.
    numbered += line[token_end:]
    if not numbered.startswith(b"{") or re.search(rb"\\|NaN|Infinity", numbered):
        raise ValueError("parsers may disagree on this line")
    record = json.loads(numbered, object_pairs_hook=_build_object)
    parts.append(_Part(line[part_start:], END))
    inside: set[int] = set()
    for column, (path, kind) in enumerate(fields):
        found = _follow(record, path)
        if kind == ANY_OBJECT and isinstance(found, dict):
            inside.update(_join_counts(parts, list(found.values()), column))
        elif found is not None:
            if type(found) is not int or parts[found].value != _VALUE_OF_TYPE.get(kind):
                raise ValueError("a value of another type")
            parts[found] = parts[found]._replace(column=column)
    return [part for index, part in enumerate(parts) if index not in inside]


def _join_counts(parts: list[_Part], indices: list[Any], column: int) -> list[int]:
    """Make an object, whose values follow these parts, the value of the first. Return the parts that lie inside it."""
    if not (indices and all(type(index) is int for index in indices)):
        raise ValueError("no object of counts")
    first, after = indices[0], indices[-1] + 1
    opening = re.search(rb'\{"[^"]*": ?\Z', parts[first].text)
    if not (opening and parts[after].text.startswith(b"}")):
        raise ValueError("unusual spaces")
    parts[first] = _Part(parts[first].text[: opening.start()], COUNTS, column)
    parts[after] = parts[after]._replace(text=parts[after].text[1:])
    return indices[1:]


def _build_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    if len(found := dict(pairs)) < len(pairs):
        raise ValueError("a repeated key")
    return found


def _follow(value: Any, path: Sequence[str]) -> Any:
    for key in path:
        if not isinstance(value, dict | None):
            raise ValueError("a value in place of an object")
        value = value.get(key) if value else None
    return value


def _pack(templates: Sequence[Sequence[_Part]]) -> _Templates:
    texts, values, columns = zip(*(part for template in templates for part in template), strict=True)
    return _Templates(
        first_part=np.cumsum([0, *map(len, templates[:-1])], dtype=np.int64),
        text=np.frombuffer(b"".join(texts), np.uint8),
        start=np.cumsum([0, *map(len, texts)], dtype=np.int64),
        value=np.array(values, np.int64),
        column=np.array(columns, np.int64),
    )


def _cut_out(data: Bytes, bounds: Int32s) -> pa.Array:
    """Return the strings between each start and end in `bounds`; null where both are 0."""
    starts, ends = bounds[::2], bounds[1::2]
    offsets, text = pa.allocate_buffer(4 * (len(starts) + 1)), pa.allocate_buffer(int((ends - starts).sum()))
    _copy_values(data, bounds, np.frombuffer(offsets, np.int32), np.frombuffer(text, np.uint8))
    is_valid = None if starts.all() else pa.py_buffer(np.packbits(starts > 0, bitorder="little"))
    return pa.StringArray.from_buffers(len(starts), offsets, text, is_valid)


@kernel
def _copy_values(data: Bytes, bounds: Int32s, offsets: Int32s, text: Bytes) -> None:
    """Store the values as Arrow does: that of row i is text[offsets[i]:offsets[i + 1]]."""
    size = 0
    offsets[0] = 0
    for row in range(len(offsets) - 1):
        for index in range(bounds[2 * row], bounds[2 * row + 1]):
            text[size] = data[index]
            size += 1
        offsets[row + 1] = size


@kernel
def _match_lines(data: Bytes, at: int, row: int, templates: _Templates, bounds: Int32s) -> tuple[int, int]:
    """Match the lines from the byte `at` and the `row` on. Return these two for the first line that has no template.

    `bounds[column]` gets the start and the end of each row's value. No index leaves `data`: that ends in a line feed,
    which only the last byte of a template matches.
    """
    while at < len(data):
        end = NO_MATCH
        for part in templates.first_part:
            end = _match_line(data, at, row, templates, part, bounds)
            if end != NO_MATCH:
                break
        if end == NO_MATCH:
            break
        at = end
        row += 1
    return at, row


@inlined
def _match_line(data: Bytes, at: int, row: int, templates: _Templates, part: int, bounds: Int32s) -> int:
    """Match the template that starts with `part`. Return the start of the next line, or `NO_MATCH`."""
    for column in range(len(bounds)):
        bounds[column, 2 * row] = 0
        bounds[column, 2 * row + 1] = 0
    text = templates.text
    while at != NO_MATCH:
        for index in range(templates.start[part], templates.start[part + 1]):
            if data[at] != text[index]:
                return NO_MATCH
            at += 1
        if templates.value[part] == END:
            break
        start, column = at, templates.column[part]
        if templates.value[part] == STRING:
            at = _skip_string(data, at, column == NO_COLUMN)
        elif templates.value[part] == NUMBER:
            at = _skip_number(data, at)
        else:
            at = _skip_counts(data, at)
        if column != NO_COLUMN:
            bounds[column, 2 * row] = start
            bounds[column, 2 * row + 1] = at
        part += 1
    return at


@inlined
def _skip_string(data: Bytes, at: int, allows_escapes: bool) -> int:
    """Return the index of the closing quote, or `NO_MATCH`."""
    while data[at] != QUOTE:
        if data[at] < SPACE:
            return NO_MATCH
        if data[at] == BACKSLASH:
            at += 1
            if not (allows_escapes and _is_short_escape(data[at])):
                return NO_MATCH
        at += 1
    return at


@inlined
def _skip_counts(data: Bytes, at: int) -> int:
    """Return the index after an object of numbers, with at most one space after each sign, or `NO_MATCH`."""
    before = OPEN_BRACE
    while data[at] == before:
        at += 2 if data[at + 1] == SPACE else 1
        if data[at] != QUOTE:
            return NO_MATCH
        at = _skip_string(data, at + 1, False)
        if at == NO_MATCH or data[at + 1] != COLON:
            return NO_MATCH
        at = _skip_number(data, at + (3 if data[at + 2] == SPACE else 2))
        if at == NO_MATCH:
            return NO_MATCH
        if data[at] == CLOSE_BRACE:
            return at + 1
        before = COMMA
    return NO_MATCH


@inlined
def _is_short_escape(byte: int) -> bool:
    is_found = False
    for escape in SHORT_ESCAPES:
        is_found = is_found or byte == escape
    return is_found


@inlined
def _skip_number(data: Bytes, at: int) -> int:
    """Return the index after a number without an exponent, or `NO_MATCH`."""
    first = at + 1 if data[at] == MINUS else at
    end = first + 1 if data[first] == ZERO else _skip_digits(data, first)
    if end != NO_MATCH and data[end] == POINT:
        end = _skip_digits(data, end + 1)
    return end if end - at <= MAX_NUMBER_LENGTH else NO_MATCH


@inlined
def _skip_digits(data: Bytes, at: int) -> int:
    end = at
    while ZERO <= data[end] <= NINE:
        end += 1
    return end if end > at else NO_MATCH
