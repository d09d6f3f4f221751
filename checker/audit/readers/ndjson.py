"""Read newline-delimited JSON, with one object per line, into the audit's table of events (`tables.EVENTS`).

This is the commonest format, so it has a fast path: Arrow parses whole blocks of lines, and only the fields that the
audit needs. A block that Arrow rejects is parsed line by line in Python, so only the broken lines are lost.

The `layout` lists the fields for each *meaning*, such as process or time, and has an example value of each from the
first lines. `file` is the log's index, and `default` the name of the run for events that name none.
"""

from __future__ import annotations

import io
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import json as arrow_json

from .encodings import split_block
from .fields import FieldLayout
from .line_formats import parse_json_line, read_entries
from .message_fields import IDENTITY_MEANINGS
from .nested_lists import open_lists
from .records import build_events_table, normalise_table

MAX_BRACKETS = 900
"""The most opening brackets in a line passed to Arrow, whose parser is recursive."""


def parse_block(block: str, first_line: int, layout: FieldLayout, file: int, default: str) -> pa.Table:
    """Parse a block of whole lines, each ending in a line feed, into an `EVENTS` table."""
    fast = _parse_with_arrow(block.encode(), first_line, layout) if block.lstrip()[:1] == "{" else None
    if fast is None:
        entries = read_entries(parse_json_line, split_block(first_line, block), layout.words)
        return build_events_table(open_lists(entries, layout), layout, file, default)
    return normalise_table(*fast, file, default, layout)


def _parse_with_arrow(data: bytes, first_line: int, layout: FieldLayout) -> tuple[pa.Table, Any] | None:
    """Return a table of the fields and the line number of each row, or None if Arrow rejects the block."""
    paths = _find_paths(layout)
    if layout.is_wrapped or layout.sought_in_lists or paths is None:
        return None
    # Find the line feeds (byte 10). A line that is nested very deeply would crash Arrow.
    ends = np.flatnonzero(np.frombuffer(data, np.uint8) == 10)
    lengths = np.diff(ends, prepend=-1) - 1
    for end, length in zip(ends[lengths > MAX_BRACKETS], lengths[lengths > MAX_BRACKETS], strict=True):
        if data.count(b"[", end - length, end) + data.count(b"{", end - length, end) > MAX_BRACKETS:
            return None
    numbers = first_line + np.flatnonzero(lengths > 1)  # Arrow skips empty lines
    schema = pa.schema(_nest_fields([(path, _arrow_type(name, layout)) for name, path in paths.items()]))
    try:
        table = arrow_json.read_json(
            io.BytesIO(data),
            read_options=arrow_json.ReadOptions(block_size=max(2**22, int(lengths.max(initial=0)) + 2)),
            parse_options=arrow_json.ParseOptions(explicit_schema=schema, unexpected_field_behavior="ignore"),
        )
        table.validate(full=True)
    except pa.ArrowException:
        return None
    if table.num_rows != len(numbers):
        return None
    columns = {
        name: pc.struct_field(table[outer], inner) if inner else table[outer] for name, (outer, *inner) in paths.items()
    }
    return pa.table(columns), numbers


def _find_paths(layout: FieldLayout) -> dict[str, list[str]] | None:
    """Return the JSON keys that lead to each field; None if only the parser of single lines is sure to find all.

    The field "a.b" may be nested, be a key with a dot, or lie in JSON inside the string `a`. Arrow must be told which,
    and later lines may differ from the first. That risk is taken only for fields that merely describe a record for
    --sequence, such as its payload. A dot in any other (`essential`) field gives None.
    """
    describing = (*IDENTITY_MEANINGS, "status", "possible_status") if layout.has_sequence else ()
    essential = {name for meaning, names in layout.fields.items() if meaning not in describing for name in names}
    names, paths = layout.names, {}
    for name in names:
        parts = name.split(".")
        outer = [".".join(parts[:length]) for length in range(1, len(parts))]
        is_nested = all(isinstance(layout.examples.get(one), dict) and one not in names for one in outer)
        is_spelled = not any(one in layout.examples for one in outer)
        if not name.isprintable() or (outer and name in essential) or not (is_nested or is_spelled):
            return None
        paths[name] = parts if is_nested else [name]
    return paths


def _nest_fields(fields: list[tuple[list[str], pa.DataType]]) -> list[tuple[str, pa.DataType]]:
    """Return the names and types of an object with fields of these types at these paths."""
    inner: dict[str, list[tuple[list[str], pa.DataType]]] = {}
    for (first, *rest), kind in fields:
        if rest:
            inner.setdefault(first, []).append((rest, kind))
    objects = [(name, pa.struct(_nest_fields(parts))) for name, parts in inner.items()]
    return [*((path[0], kind) for path, kind in fields if len(path) == 1), *objects]


def _arrow_type(name: str, layout: FieldLayout) -> pa.DataType:
    """Return the type that a field has in the first lines; ids may be strings or numbers."""
    example = layout.examples.get(name, {"destinations": [], "time": 0}.get(name))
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
