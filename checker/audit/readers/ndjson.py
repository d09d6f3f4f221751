"""Read newline-delimited JSON, with one object per line, into a table of events.

This is the commonest format, so it has a fast path: Arrow parses whole blocks of lines, and only the fields that the
audit needs. A block that Arrow rejects is parsed line by line in Python, so only the broken lines are lost.
"""

import re
from collections.abc import Collection
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import json as arrow_json

from .encodings import split_block
from .fields import FieldLayout
from .line_formats import parse_json_line, read_entries
from .nested_lists import open_lists
from .records import MAX_DEPTH, build_events_table, build_suspect_rows, find_unread_rows, normalise_table

ANY_OBJECT = pa.struct([])
"""The type of a field that holds an object with unknown keys: a vector clock."""
SCHEMA_BYTES = 2**15
MAX_BRACKETS = 900
"""The most opening brackets in a line passed to Arrow, whose parser is recursive."""
PLAIN_CLOCK = r'^: ?\{("[^"\\,: ][^"\\, ]*": ?(0|[1-9][0-9]{0,17})(, ?)?)*$'
"""Matches an object of counts, from the colon before it and without its last brace, if its names need no care."""
RECORD_IN_STRING = r'"\s*:\s*"([^"\\]|\\.)*([{=]|\\u00(?i:7b|3d))'
"""Matches a field whose string may hold a record of its own."""

Field = tuple[list[str], pa.DataType]
"""The keys that lead to a value, and its type."""


def parse_block(block: str, first_line: int, layout: FieldLayout, file: int, default: str) -> pa.Table:
    """Parse a block of whole lines, each ending in a line feed, into an `EVENTS` table."""
    fast = _parse_with_arrow(block.encode(), first_line, layout) if block.lstrip()[:1] == "{" else None
    if fast is None:
        entries = read_entries(parse_json_line, split_block(first_line, block), layout.words)
        return build_events_table(open_lists(entries, layout), layout, file, default)
    events = normalise_table(*fast, file, default, layout)
    numbers = fast[1][find_unread_rows(events, layout)].tolist()
    lines = block.split("\n") if numbers else []
    unread = read_entries(parse_json_line, ((at, lines[at - first_line]) for at in numbers), layout.words)
    return pa.concat_tables([events, *build_suspect_rows(list(unread), [events], layout, file, default)])


def _parse_with_arrow(data: bytes, first_line: int, layout: FieldLayout) -> tuple[pa.Table, Any] | None:
    """Return a table of the fields and the line number of each row, or None if Arrow rejects the block."""
    paths = _find_paths(layout)
    if layout.is_wrapped or layout.sought_in_lists or paths is None:
        return None
    if _has_other_spelling(data, paths.values()):
        return None
    parsed = _read_fields(data, [(path, _arrow_type(name, layout)) for name, path in paths.items()])
    if parsed is None:
        return None
    values, lines = parsed
    columns = dict(zip(paths, values, strict=True))
    if _may_have_envelopes(data, columns, layout):
        return None
    for name, column in columns.items():
        if column.type == ANY_OBJECT:  # Arrow only notes that a clock is there, since its keys are not known
            if (clocks := _cut_out_clocks(data, paths[name][-1], column)) is None:
                return None
            columns[name] = clocks
    return pa.table(columns), first_line + lines


def _may_have_envelopes(data: bytes, columns: dict[str, pa.ChunkedArray], layout: FieldLayout) -> bool:
    """Return whether a line lacks its clock, position or verb, and may have a record in a string instead."""
    lacks_clock = any(column.type == ANY_OBJECT and column.null_count for column in columns.values())
    if lacks_clock and _has_match(data, RECORD_IN_STRING):
        return True
    main = layout.sampled_fields("sequence" if layout.has_sequence else "kind")
    if any("." in name for name in columns) and all(columns[name].null_count for name in main):
        return True
    return any(columns[name].null_count and _has_match(data, _name_in_string(name)) for name in main)


def _name_in_string(name: str) -> str:
    """Return a pattern for the name of a field inside a string: in escaped JSON, or before an equals sign."""
    return rf'{re.escape(name)}(\\"|=|\\u003[dD])'


def _cut_out_clocks(data: bytes, key: str, objects: pa.ChunkedArray) -> pa.Array | None:
    """Return the `objects` under a key in valid JSON, as `json.dumps` spells them; None unless all are plain clocks."""
    if not re.fullmatch(r"[\w.-]+", key, re.ASCII):
        return None
    escapes = "|".join(f"{ord(letter):04x}" for letter in key)
    if b"\\" in data and re.search(rf"\\u(?i:{escapes})".encode(), data):
        return None
    # Each object follows its key. So if the key occurs just as often, it occurs nowhere else.
    rests, is_present = data.split(f'"{key}"'.encode())[1:], np.asarray(objects.is_valid())
    texts = pa.array([rest.partition(b"}")[0] for rest in rests], pa.string())
    if len(texts) != is_present.sum() or pc.match_substring_regex(texts, PLAIN_CLOCK).false_count:
        return None
    texts = pc.binary_join_element_wise(pc.ascii_ltrim(texts, ": "), "}", "")
    for old, new in ((" ", ""), ('":', '": '), (",", ", ")):
        texts = pc.replace_substring(texts, old, new)
    return texts.take(pa.array(np.cumsum(is_present) - 1, mask=~is_present))


def _read_fields(data: bytes, fields: list[Field]) -> tuple[list[pa.ChunkedArray], Any] | None:
    """Return a column for each field, and the index of each row's line; None if Arrow rejects the block."""
    schema = pa.schema(_nest_fields(fields))
    objects = _read_objects(data, arrow_json.ParseOptions(explicit_schema=schema, unexpected_field_behavior="ignore"))
    if objects is None:
        return None
    table, lines = objects
    return [pc.struct_field(table[outer], inner) if inner else table[outer] for (outer, *inner), _ in fields], lines


def read_all_fields(block: str, layout: FieldLayout) -> pa.Table | None:
    """Return all fields of a block, also as "outer.inner"; None if only the parser of single lines finds them all."""
    if layout.is_wrapped or layout.sought_in_lists or not block.startswith("{"):
        return None
    # The first lines give the columns. Left to itself, Arrow would fill one for every key that any line has.
    data = block.encode()
    head = _read_objects(data[: data.rfind(b"\n", 0, SCHEMA_BYTES) + 1], arrow_json.ParseOptions())
    first_rows, _ = head or (None, None)
    if first_rows is None or first_rows.nbytes > 4 * SCHEMA_BYTES:
        return None
    options = arrow_json.ParseOptions(explicit_schema=first_rows.schema, unexpected_field_behavior="error")
    if (objects := _read_objects(data, options)) is None:
        return None
    table, _ = objects
    texts = (column for column in table.columns if pa.types.is_string(column.type))
    if any(pc.any(pc.match_substring(text, sign)).as_py() for text in texts for sign in "{="):  # a record in a string
        return None
    columns: dict[str, pa.ChunkedArray] = {}
    for _ in range(MAX_DEPTH + 1):
        if len(set(table.column_names)) < table.num_columns:
            return None
        columns.update(zip(table.column_names, table.columns, strict=True))
        table = table.flatten()
    return pa.table(columns)


def _read_objects(data: bytes, options: arrow_json.ParseOptions) -> tuple[pa.Table, Any] | None:
    """Return a row for each line, and the indices of these lines; None unless each holds one object that fits."""
    # A line that is nested very deeply would crash Arrow.
    ends = np.flatnonzero(np.frombuffer(data, np.uint8) == ord("\n"))
    lengths = np.diff(ends, prepend=-1) - 1
    for end, length in zip(ends[lengths > MAX_BRACKETS], lengths[lengths > MAX_BRACKETS], strict=True):
        if data.count(b"[", end - length, end) + data.count(b"{", end - length, end) > MAX_BRACKETS:
            return None
    lines = np.flatnonzero(lengths > 1)  # Arrow skips empty lines
    try:
        # On blocks of this size, threads cost a fifth more processor time.
        reading = arrow_json.ReadOptions(use_threads=False, block_size=max(2**20, int(lengths.max(initial=0)) + 2))
        table = arrow_json.read_json(pa.BufferReader(data), reading, options)
        table.validate(full=True)
    except pa.ArrowException:
        return None
    return (table, lines) if table.num_rows == len(lines) else None


def _has_other_spelling(data: bytes, paths: Collection[list[str]]) -> bool:
    """Return whether some line may have the key "a.b" where the first lines nest these names, or the reverse."""
    signs = {rf'{re.escape(part)}\.[^"]*' for path in paths for part in path[:-1]}
    signs |= {re.escape(name[: dot.start()]) for name, *_ in paths for dot in re.finditer(r"\.", name)}
    pattern = rf'"(?:{"|".join(signs)})"\s*:'
    return bool(signs) and _has_match(data, pattern)


def _has_match(data: bytes, pattern: str) -> bool:
    return bool(pc.match_substring_regex(pa.scalar(data, pa.string()), pattern).as_py())


def _find_paths(layout: FieldLayout) -> dict[str, list[str]] | None:
    """Return the JSON keys that lead to each field; None if only the parser of single lines is sure to find all.

    The field "a.b" may be nested, be a key with a dot, or lie in JSON inside the string `a`. Arrow must be told which,
    and cannot do the last. A field that the first lines lack is taken as nested.
    """
    names, paths = layout.names, {}
    for name in names:
        parts = name.split(".")
        outer = [".".join(parts[:length]) for length in range(1, len(parts))]
        is_nested = all(isinstance(layout.examples.get(one, {}), dict) and one not in names for one in outer)
        is_spelled = name in layout.examples and not any(one in layout.examples for one in outer)
        if not name.isprintable() or not (is_nested or is_spelled):
            return None
        paths[name] = [name] if is_spelled else parts
    return paths


def _nest_fields(fields: list[Field]) -> list[tuple[str, pa.DataType]]:
    """Return the names and types of an object with fields of these types at these paths."""
    inner: dict[str, list[Field]] = {}
    for (first, *rest), kind in fields:
        if rest:
            inner.setdefault(first, []).append((rest, kind))
    objects = [(name, pa.struct(_nest_fields(parts))) for name, parts in inner.items()]
    return [*((path[0], kind) for path, kind in fields if len(path) == 1), *objects]


def _arrow_type(name: str, layout: FieldLayout) -> pa.DataType:
    """Return the type that a field has in the first lines; ids may be strings or numbers."""
    example = layout.examples.get(name, {"destinations": [], "time": 0}.get(name))
    if example is None and name in layout.fields.get("key", ()):  # `before.id` is like `after.id`
        example = layout.examples.get(layout.fields["key"][0])
    if isinstance(example, dict) and name in layout.fields.get("clock", ()):
        return ANY_OBJECT
    if isinstance(example, list):
        return pa.list_(pa.int64() if example and type(example[0]) is int else pa.string())
    if isinstance(example, bool):
        return pa.bool_()
    if isinstance(example, float) and name in (*layout.fields.get("content", ()), *layout.fields.get("details", ())):
        return pa.float64()
    if isinstance(example, int | float):
        is_time = any(name in layout.fields.get(meaning, ()) for meaning in ("time", "end", "duration"))
        return pa.float64() if is_time else pa.int64()
    return pa.string()
