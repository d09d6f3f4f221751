"""Spell vector clocks that Arrow has read as lists, maps or structs, without a Python object for each row."""

import json

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import join_texts

BATCH_ROWS = 16_384


def spell_clocks(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return nested integers as the strings that `json.dumps` gives. Any other column is returned as it is."""
    texts = [_spell(chunk[at : at + BATCH_ROWS]) for chunk in column.chunks for at in range(0, len(chunk), BATCH_ROWS)]
    return column if any(part is None for part in texts) else pa.chunked_array(texts, pa.string())


def _spell(clocks: pa.Array) -> pa.Array | None:
    kind = clocks.type
    if pa.types.is_struct(kind) and kind.num_fields and all(pa.types.is_integer(field.type) for field in kind):
        named = zip(kind, clocks.flatten(), strict=True)
        entries = [
            join_texts(f", {_quote(field.name)}: ", values.cast(pa.string())).fill_null("") for field, values in named
        ]
        return pc.if_else(clocks.is_valid(), join_texts("{", pc.ascii_ltrim(join_texts(*entries), ", "), "}"), None)
    if pa.types.is_map(kind) and pa.types.is_string(kind.key_type) and pa.types.is_integer(kind.item_type):
        lists = clocks.cast(pa.list_(pa.struct([kind.key_field, kind.item_field])))
        keys, values = lists.flatten().flatten()
        names = keys.dictionary_encode()
        labels = pa.array([f"{_quote(name)}: " for name in names.dictionary.to_pylist()], pa.string())
        return _enclose(lists, join_texts(labels.take(names.indices), values.cast(pa.string())), "{}")
    is_list = pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind)
    if is_list and pa.types.is_integer(kind.value_type):
        return _enclose(clocks, clocks.flatten().cast(pa.string()), "[]")
    return None


def _enclose(lists: pa.Array, entries: pa.Array, brackets: str) -> pa.Array | None:
    """Join the `entries` of each list. Return None if one is null."""
    if entries.null_count:
        return None
    offsets = np.append([0], np.cumsum(pc.list_value_length(lists).fill_null(0).to_numpy()))
    joined = pc.binary_join(pa.ListArray.from_arrays(offsets, entries, mask=lists.is_null()), ", ")
    return join_texts(brackets[0], joined, brackets[1])


def _quote(name: str) -> str:
    return json.dumps(name, ensure_ascii=False)
