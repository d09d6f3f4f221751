"""Convert one column of a log, of any Arrow type, to the strings, times, lists or kinds that `EVENTS` holds."""

import json
import re
from contextlib import suppress
from typing import Any
from unicodedata import normalize

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.decoding import KEPT_BYTE
from .. import tables
from ..arrays import drop_empty_texts, is_valid
from ..execution import Array, dictionary_encode
from ..tables import UNCLEAR
from .fields import parse_process_list, to_string
from .times import SECONDS_PER_UNIT, parse_times, units_per_second
from .vocabulary import Vocabulary

SPACE_TRANSLATION = {0xA0: " ", 0x202F: " ", 0x200B: "", 0xFEFF: ""}
JSON_OBJECT_MARK = '":'
"""A string that has this may be a JSON object, whose keys must be sorted before it is compared."""
STRING_LIST = pa.list_(pa.string())


def to_arrow_array(values: list[Any], meaning: str) -> pa.Array:
    """Return the values of a field with this meaning as strings, or for destinations as lists of strings."""
    if meaning == "destinations":
        return pa.array([_parse_destinations(value) for value in values], STRING_LIST)
    if meaning == "process":
        values = [None if isinstance(value, dict | list) else value for value in values]
    texts = [value if value is None or type(value) is str else to_string(value) for value in values]
    try:
        return pa.array(texts, pa.string())
    except UnicodeEncodeError:
        return pa.array([text and _normalise_unicode(text) for text in texts], pa.string())


def _parse_destinations(value: Any) -> list[str | None] | None:
    """Return the destination names in a value, None if it is empty, or [None] if it is unusable."""
    if value is None or (isinstance(value, str) and value.strip().lower() in ("", "-", "n/a", "null", "none")):
        return None
    names = parse_process_list(value)
    return [None] if names is None else [_normalise_unicode(name) for name in names]


def _normalise_unicode(text: str) -> str:
    """Return an encodable string with a single representation for each accent and space."""
    if text.isascii():
        return text
    text = text.encode(errors="backslashreplace").decode().translate(SPACE_TRANSLATION)
    return normalize("NFC", text) if len(text) <= tables.MAX_TEXT_LENGTH else text


def to_trimmed_strings(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert any column to strings without surrounding spaces. Empty strings become null."""
    if pa.types.is_nested(column.type):
        values = [dict(value) if value and pa.types.is_map(column.type) else value for value in column.to_pylist()]
        known = [_drop_null_fields(value) for value in values]
        column = pa.chunked_array([to_arrow_array(known, "text")])
    if isinstance(column.type, pa.BaseExtensionType):  # such as a UUID
        column = pa.chunked_array([to_arrow_array(column.to_pylist(), "text")])
    if column.null_count == len(column) or pa.types.is_integer(column.type):
        return column.cast(pa.string())
    texts = _to_strings(column)
    if all(map(_is_trimmed_ascii, texts.chunks)):
        return texts
    texts = pc.utf8_trim_whitespace(texts)
    if not pc.all(pc.string_is_ascii(texts)).as_py():
        normalised = [text and _normalise_unicode(text) for text in texts.to_pylist()]
        texts = pa.chunked_array([pa.array(normalised, pa.string())])
    return drop_empty_texts(texts)


def to_comparable_strings(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Like `to_trimmed_strings`, also for types that Arrow cannot cast, and with fractions spelled as in JSON."""
    if not pa.types.is_floating(column.type):
        with suppress(pa.ArrowInvalid, pa.ArrowNotImplementedError):
            return to_trimmed_strings(column)
    return to_trimmed_strings(pa.chunked_array([to_arrow_array(column.to_pylist(), "content")]))


def _to_strings(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Cast a column to strings, with whole numbers and bytes spelled as `to_string` does."""
    kind = column.type
    if pa.types.is_dictionary(kind):
        return _to_strings(column.cast(kind.value_type))
    if pa.types.is_decimal(kind):
        return pc.replace_substring_regex(column.cast(pa.string()), r"^(0)E-\d+$|\.0+$", r"\1")
    if pa.types.is_float64(kind):
        is_whole = pc.and_(pc.equal(column, pc.floor(column)), pc.less(pc.abs(column), 2.0**53))
        whole = pc.if_else(is_whole, column, None).cast(pa.int64())
        return pc.coalesce(whole.cast(pa.string()), column.cast(pa.string()))
    if pa.types.is_binary(kind) or pa.types.is_large_binary(kind) or pa.types.is_fixed_size_binary(kind):
        column = column.cast(pa.binary())
        if not pc.all(pc.match_substring_regex(column, "^[!-~][ -~]*$")).as_py():
            distinct = pc.unique(column)
            return pc.take(to_arrow_array(distinct.to_pylist(), "text"), pc.index_in(column, distinct))
    return column.cast(pa.string())


def _drop_null_fields(value: Any) -> Any:
    """Drop the null fields of an object. Arrow gives each struct of a column all the fields that any of them has."""
    if not isinstance(value, dict):
        return value
    return {name: part for name, part in value.items() if part is not None}


def _is_trimmed_ascii(texts: pa.StringArray) -> bool:
    """Return whether all strings are ASCII, are not empty, and have no outer space.

    Arrow stores them one after another, with their offsets. Reading these is much quicker than trimming each string.
    """
    if texts.null_count == len(texts):
        return True
    _, offset_buffer, data = texts.buffers()
    offsets = np.frombuffer(offset_buffer, np.int32, len(texts) + 1, 4 * texts.offset)
    starts, ends = offsets[:-1], offsets[1:]
    if texts.null_count:
        has_text = is_valid(texts)
        starts, ends = starts[has_text], ends[has_text]
    if (starts == ends).any():
        return False
    codes = np.frombuffer(data, np.uint8)
    outer = min(codes.take(starts).min(), codes.take(ends - 1).min())
    return bool(outer > ord(" ") and codes[offsets[0] : offsets[-1]].max() < 128)


def find_kept_bytes(column: pa.ChunkedArray) -> Array:
    """Return a mask of the strings, or lists of strings, with bytes that did not decode."""
    mask = np.zeros(len(column), bool)
    if column.type == STRING_LIST:
        mask[pc.list_parent_indices(column).to_numpy()[find_kept_bytes(pc.list_flatten(column))]] = True
    elif column.type == pa.string() and column.null_count < len(column):
        mask |= np.asarray(pc.fill_null(pc.invert(pc.string_is_ascii(column)), False))
        if mask.any():  # the search takes much longer than the test for ASCII
            mask &= np.asarray(pc.fill_null(pc.match_substring_regex(column, KEPT_BYTE.pattern), False))
    return mask


def sort_json_keys(text: str) -> str:
    """Return JSON in one spelling, since the keys of an object have no order. Other text stays as it is."""
    if JSON_OBJECT_MARK in text:
        with suppress(ValueError, RecursionError):
            spelled = json.dumps(json.loads(text), sort_keys=True, ensure_ascii=False)
            return spelled.encode(errors="backslashreplace").decode()
    return text


def to_times(column: pa.ChunkedArray, date_order: str | None) -> pa.ChunkedArray:
    """Convert numbers, timestamps or strings to times; null where a value is none."""
    tests = (pa.types.is_integer, pa.types.is_floating, pa.types.is_timestamp)
    return parse_times(column if any(test(column.type) for test in tests) else to_trimmed_strings(column), date_order)


def to_time_unit(durations: pa.ChunkedArray, name: str, times: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert durations to the unit of `times`, if the name of their field ends in a unit, as `duration_ms` does."""
    suffix = re.search(r"[mun]?s$", name.lower().rstrip(")]"))
    per_second = units_per_second(pc.max(times).as_py() or 0)
    return pc.multiply(durations, SECONDS_PER_UNIT[suffix[0]] * per_second) if suffix else durations


def to_destination_lists(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert any column to lists of process names."""
    is_list = pa.types.is_list(column.type) or pa.types.is_large_list(column.type)
    if is_list and not pa.types.is_nested(column.type.value_type):
        return column.cast(STRING_LIST)
    if pa.types.is_nested(column.type):
        return pa.chunked_array([to_arrow_array(column.to_pylist(), "destinations")])
    texts = to_trimmed_strings(column)
    distinct = pc.unique(texts)
    return pc.take(to_arrow_array(distinct.to_pylist(), "destinations"), pc.index_in(texts, distinct))


def drop_unusable_lists(lists: pa.ChunkedArray) -> tuple[pa.ChunkedArray, Any]:
    """Replace each list that contains a null by null. Return the column, and a mask of the replaced rows."""
    is_bad, names = np.zeros(len(lists), bool), pc.list_flatten(lists)
    if not names.null_count:
        return lists, is_bad
    is_bad[pc.list_parent_indices(lists).to_numpy()[~is_valid(names)]] = True
    return lists.take(pa.array(np.arange(len(lists)), mask=is_bad)), is_bad


def to_kinds(column: pa.ChunkedArray, words: Vocabulary) -> Array:
    """Return the kind that each verb means, as a NumPy array; UNCLEAR for an unknown or missing verb."""
    distinct, indices = dictionary_encode(column)
    kinds = [*map(words.kind, distinct.to_pylist()), None]  # a missing verb has the index -1
    return np.array([UNCLEAR if k is None else k for k in kinds], np.int8)[indices]
