"""Keep spans in the columns of a table, in which they are small, and quick to sort and to send to another task.

A table has the columns of `SPANS`, and one of strings for each attribute that a rule may read, named with
`ATTRIBUTE_PREFIX`. Real spans are mostly attributes that no rule reads, and those are dropped.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache, reduce
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import Column, drop_empty_texts, is_true, take_or_null
from ..distributed.datasets import set_columns
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..tables import MAX_NAME_LENGTH
from . import span_conventions
from .fields import guess_key_field, to_string
from .span_conventions import (
    ATTRIBUTES,
    BATCH_SIZE,
    BROKERS,
    DISPOSITIONS,
    OFFSETS,
    OPERATION_ATTRIBUTES,
    PEERS,
    ROUTING_KEYS,
    SYSTEMS,
    Attributes,
    list_spellings,
)
from .span_formats import KINDS, LINE_BITS, Link, Span

ENTRIES = pa.list_(pa.struct([("key", pa.string()), ("value", pa.string())]))
LINKS = pa.list_(pa.struct([("trace", pa.string()), ("id", pa.string()), ("attributes", ENTRIES)]))
SPANS = pa.schema(
    [
        *((name, pa.string()) for name in ("trace", "id", "parent", "name", "scope")),
        *((name, pa.int64()) for name in ("start", "end", "dropped_links", "line")),
        *((name, pa.bool_()) for name in ("failed", "is_zipkin")),
        ("file", pa.int32()),
        ("kind", pa.int8()),  # an index into `KINDS`
        ("links", LINKS),
        ("keys", ENTRIES),  # other attributes that may be the key; only the whole log tells which one is
    ]
)
"""The fields of `Span`."""
ATTRIBUTE_PREFIX = "attribute "
OPERATION_NAMES = ("", "create", "send", "receive", "process", "settle")
NO_OPERATION, CREATES, SENDS, RECEIVES, PROCESSES, SETTLES = range(len(OPERATION_NAMES))
_FLAGS = {"error.type", *PEERS, *OPERATION_ATTRIBUTES}
"""The attributes in which 0 and false count as no value."""
_USUAL = {BATCH_SIZE, *SYSTEMS, *BROKERS, *DISPOSITIONS, *_FLAGS, *OFFSETS, *ROUTING_KEYS}.union(*ATTRIBUTES.values())
_CONVERTED = "otel."
"""Stands for the dropped attributes which show that a span in Zipkin's format comes from OpenTelemetry."""


def list_column_attributes(overrides: Mapping[str, str]) -> set[str]:
    """Return the attributes that get a column, given those that --field names."""
    return _USUAL | {name for name in list_spellings(*overrides.values()) if name == _make_storable(name)}


@lru_cache(4096)
def may_be_key(name: Any) -> bool:
    """Return whether an attribute is named like the key of a message."""
    return type(name) is str and bool(guess_key_field([name]))


def format_value(name: str, value: Any) -> str:
    """Return the value of an attribute as a table stores it."""
    return "" if value is None or (not value and name in _FLAGS) else span_conventions.clean_text(to_string(value))


def _make_storable(text: str) -> str:
    return text if text.isascii() else text.encode(errors="replace").decode()


def tabulate_spans(spans: Sequence[Span], overrides: Mapping[str, str]) -> pa.Table:
    """Return the table of some spans. `overrides` has the attributes that --field names."""
    used = list_column_attributes(overrides)

    def list_entries(attributes: Attributes) -> list[tuple[str, str]]:
        names = (name for name in attributes if name in used or may_be_key(name))
        return [(_make_storable(name), format_value(name, attributes[name])) for name in names]

    attributes: dict[str, list[str | None]] = {}
    rows = []
    for row, span in enumerate(spans):
        keys, marks = [], [(_CONVERTED, "")] if span.is_zipkin and not span_conventions.is_native_zipkin(span) else []
        for name, value in list_entries(span.attributes):
            if name not in used:
                keys.append((name, value))
                continue
            if name not in attributes:
                attributes[name] = [None] * len(spans)
            attributes[name][row] = value
        texts = map(_make_storable, (span.trace, span.id, span.parent, span.name, span.scope))
        numbers = (n if abs(n) < 2**63 else 2**63 - 1 for n in (span.start, span.end, span.dropped_links, span.line))
        links = [(_make_storable(trace), _make_storable(id), list_entries(own)) for trace, id, own in span.links]
        kind = KINDS.index(span.kind)
        rows.append((*texts, *numbers, span.failed, span.is_zipkin, span.file, kind, links, keys + marks))
    table = pa.Table.from_struct_array(pa.array(rows, pa.struct(SPANS)))
    columns = {ATTRIBUTE_PREFIX + name: pa.array(values, pa.string()) for name, values in attributes.items()}
    return set_columns(table, **columns)


def list_spans(table: pa.Table) -> list[Span]:
    """Return the spans of a table as objects."""
    attributes = _list_maps(table["keys"])
    for column in table.column_names:
        if column.startswith(ATTRIBUTE_PREFIX):
            name = column.removeprefix(ATTRIBUTE_PREFIX)
            for own, value in zip(attributes, _to_list(table[column]), strict=True):
                if value is not None:
                    own[name] = value
    links: list[list[Link]] = [[] for _ in attributes]
    rows, parts = flatten_lists(table["links"])
    all_links = map(Link, _to_list(parts["trace"]), _to_list(parts["id"]), _list_maps(parts["attributes"]))
    for row, link in zip(rows.tolist(), all_links, strict=True):
        links[row].append(link)
    kinds = [KINDS[kind] for kind in _to_list(table["kind"])]
    known: dict[str, list[Any]] = {"attributes": attributes, "links": links, "kind": kinds}
    names = (name for name in Span.__match_args__ if name != "serial")  # its fields, in the order of its arguments
    return list(map(Span, *(known[name] if name in known else _to_list(table[name]) for name in names)))


def _to_list(column: Column) -> list[Any]:
    """Return the values of a column. Equal strings become one object."""
    if column.type != pa.string():
        return list(np.asarray(column).tolist())
    values, codes = dictionary_encode(column)
    return list(np.array([*values.to_pylist(), None], object)[codes].tolist())


def _list_maps(entries: Column) -> list[dict[str, str]]:
    maps: list[dict[str, str]] = [{} for _ in range(len(entries))]
    rows, parts = flatten_lists(entries)
    for row, name, value in zip(rows.tolist(), _to_list(parts["key"]), _to_list(parts["value"]), strict=True):
        maps[row][name] = value
    return maps


def flatten_lists(lists: Column) -> tuple[Array, dict[str, pa.Array]]:
    """Return the row of each item in a column of lists of structs, and the fields of the items."""
    lists = lists.combine_chunks() if isinstance(lists, pa.ChunkedArray) else lists
    items = lists.flatten()
    rows = np.repeat(np.arange(len(lists)), np.asarray(lists.value_lengths().fill_null(0)))
    return rows, dict(zip((field.name for field in items.type), items.flatten(), strict=True))


def build_lists(rows: Array, items: pa.Array, count: int) -> pa.Array:
    """Return `count` lists, given the rising row of each item."""
    return pa.ListArray.from_arrays(np.searchsorted(rows, np.arange(count + 1)).astype(np.int32), items)


def spread_values(rows: Array, values: Column, count: int) -> Column:
    """Return a column with the last of the values for each of `count` rows; null where there is none."""
    last = np.full(count, -1)
    np.maximum.at(last, rows, np.arange(len(rows)))
    return take_or_null(values, last)


def clean_texts(texts: Column) -> Column:
    """Cut each string to `MAX_NAME_LENGTH` characters."""
    is_long = (pc.max(pc.binary_length(texts)).as_py() or 0) > MAX_NAME_LENGTH
    return pc.utf8_slice_codeunits(texts, 0, MAX_NAME_LENGTH) if is_long else texts


def find_values(table: pa.Table, names: Iterable[str]) -> Column:
    """Return each row's first value of these attributes, or null. One without a column is sought in `keys`."""
    columns = []
    for name in map(_make_storable, names):
        if ATTRIBUTE_PREFIX + name in table.column_names:
            columns.append(table[ATTRIBUTE_PREFIX + name])
            continue
        rows, entries = flatten_lists(table["keys"])
        if (is_named := is_true(pc.equal(entries["key"], name))).any():
            columns.append(spread_values(rows[is_named], entries["value"].filter(is_named), table.num_rows))
    return pc.coalesce(*map(drop_empty_texts, columns)) if columns else pa.nulls(table.num_rows, pa.string())


def number_rows(*columns: Column) -> Array:
    """Return a number from 0 for each row, equal for equal rows. The columns may also be NumPy's."""
    arrays = (pa.array(column) if isinstance(column, np.ndarray) else column for column in columns)
    return reduce(combine, (dictionary_encode(array)[1] for array in arrays), np.zeros(len(columns[0]), np.int64))


def find_first_rows(numbers: Array) -> Array:
    """Return the first row with each result of `number_rows`."""
    first = np.full(numbers.max(initial=-1) + 1, len(numbers))
    np.minimum.at(first, numbers, np.arange(len(numbers)))
    return first


def list_examples(table: pa.Table, fields: Iterable[str], attributes: Iterable[str]) -> tuple[list[Span], Array]:
    """Return a span for each combination of values in some fields and attributes, and the example of each row.

    A rule that reads only those values needs to run only on the examples.
    """
    names = {"is_zipkin", *fields, *(ATTRIBUTE_PREFIX + name for name in attributes)}
    numbers = number_rows(*(table[name] for name in table.column_names if name in names))
    return list_spans(table.take(find_first_rows(numbers))), numbers


def find_operations(table: pa.Table) -> Array:
    """Return the index in `OPERATION_NAMES` of each span's operation."""
    examples, numbers = list_examples(table, ("kind", "name"), (*OPERATION_ATTRIBUTES, *SYSTEMS))
    operations = [OPERATION_NAMES.index(span_conventions.find_operation(span)) for span in examples]
    return np.asarray(np.array(operations, np.int8)[numbers])


def number_spans(table: pa.Table) -> Array:
    """Return each `Span.number`."""
    return np.asarray(np.asarray(table["file"], np.int64) << LINE_BITS | np.asarray(table["line"]))


def has_repeated_ids(table: pa.Table) -> bool:
    """Return whether two files have a span with the same trace, id and kind."""
    identity, file = number_rows(table["trace"], table["id"], table["kind"]), table["file"].to_numpy()
    return bool((file != file[find_first_rows(identity)][identity]).any())
