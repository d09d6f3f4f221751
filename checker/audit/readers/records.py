"""Convert parsed records of any log format into the `EVENTS` table. Lines that are not events get rows too.

A *record* is the dict of one line's fields. A *layout* maps each *meaning* (process, kind, message ...) to field names.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import islice
from typing import Any, NamedTuple
from unicodedata import normalize

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from .. import tables
from ..tables import BROKEN, EVENTS, IGNORED, MAX_NAME_LENGTH, MAX_TEXT_LENGTH, OTHER, SEND, UNCLEAR, UNUSABLE_BITS
from .encodings import MAX_LINE_LENGTH, TOO_LONG
from .fields import (
    FAILURE_WORDS,
    STANDARD_LAYOUT,
    FieldLayout,
    Record,
    is_partition,
    normalise_name,
    parse_process_list,
    to_string,
)
from .times import SECONDS_PER_UNIT, parse_times, units_per_second
from .vocabulary import MAX_WORD_LENGTH, Vocabulary, says_failure

BATCH_SIZE = 50_000
MAX_DEPTH = 3
SPACE_TRANSLATION = {0xA0: " ", 0x202F: " ", 0x200B: "", 0xFEFF: ""}
STRING_LIST = pa.list_(pa.string())


class Skipped(NamedTuple):
    """A line that is not an event. With a `reason`, it looks like one, so the audit is incomplete."""

    reason: str | None = None


Entry = tuple[int, Record | Skipped]
"""A line number and the result of parsing that line."""


def skip_line(line: str, words: Vocabulary) -> Skipped:
    """Return the `Skipped` entry for an unparsable line, with a reason if the line mentions sending or receiving."""
    if line == TOO_LONG:
        return Skipped(f"a line of more than {MAX_LINE_LENGTH // 2**20} MiB")
    if not line.startswith("#") and words.find_verb(line):
        return Skipped(f"looks like an event, but has another form: {tables.shorten(line.strip())}")
    return Skipped()


def flatten_record(record: Record, depth: int = MAX_DEPTH) -> Record:
    """Return the record with the fields of its nested objects added as "outer.inner"."""
    if not depth or dict not in map(type, record.values()):
        return record
    nested = ((name[:200], value) for name, value in record.items() if isinstance(value, dict))
    inner = [(name, flatten_record(value, depth - 1)) for name, value in nested]
    return record | {f"{name}.{part}": value for name, parts in inner for part, value in parts.items()}


def build_events_table(entries: Iterable[Entry], layout: FieldLayout, file: int, default: str) -> pa.Table:
    """Convert entries to an `EVENTS` table. `default` is the execution name for events that have none."""
    parts, rest = [EVENTS.empty_table()], iter(entries)
    while batch := list(islice(rest, BATCH_SIZE)):
        records = [record for _, record in batch if isinstance(record, dict)]
        columns = {
            name: _to_arrow_array([record.get(name) for record in records], meaning)
            for meaning, names in sorted(layout.fields.items(), key=lambda item: item[0] != "key")
            for name in names
        }
        lines = [line for line, record in batch if isinstance(record, dict)]
        parts.append(normalise_table(pa.table(columns), lines, file, default, layout))
        if others := [(line, one.reason) for line, one in batch if isinstance(one, Skipped)]:
            parts.append(_build_skipped_rows(others, file, default))
    return pa.concat_tables(parts)


def _build_skipped_rows(lines: list[tuple[int, str | None]], file: int, default: str) -> pa.Table:
    columns = {
        "execution": [default] * len(lines),
        "kind": [BROKEN if reason else IGNORED for _, reason in lines],
        "text": [reason for _, reason in lines],
        "file": [file] * len(lines),
        "line": [line for line, _ in lines],
    }
    arrays = {name: pa.array(values, EVENTS.field(name).type) for name, values in columns.items()}
    return tables.events_from_columns(arrays, len(lines))


def _to_arrow_array(values: list[Any], meaning: str) -> pa.Array:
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
    return normalize("NFC", text) if len(text) <= MAX_TEXT_LENGTH else text


def normalise_table(
    table: pa.Table, lines: Any, file: int, default: str, layout: FieldLayout = STANDARD_LAYOUT
) -> pa.Table:
    """Convert a table of the fields of `layout` (any may be missing) to `EVENTS`; `lines` numbers its rows."""
    rows = table.num_rows
    if not rows:
        return EVENTS.empty_table()

    def column(meaning: str, convert: Any = _to_trimmed_strings) -> pa.ChunkedArray:
        found = [convert(table[name]) for name in layout.fields.get(meaning, ()) if name in table.column_names]
        return pc.coalesce(*found) if found else convert(pa.chunked_array([pa.nulls(rows, pa.string())]))

    word, message, clock, sender = column("kind"), column("message"), column("clock"), column("sender")
    kind = _to_kinds(word, layout.words)
    has_id, has_clock, is_message = _valid_mask(message), _valid_mask(clock), (kind > OTHER) & (kind != UNCLEAR)
    dests, bad_dests = _drop_unusable_lists(column("destinations", _to_destination_lists))
    process = column("process")
    if layout.has_both_ends and not layout.sampled_fields("process"):
        process = pc.if_else(is_message & (kind != SEND), pc.binary_join(dests, ","), sender)
    if layout.process:
        process = pc.fill_null(process, layout.process)
    execution, time = pc.fill_null(column("execution"), default), column("time", _to_times)
    bad_time = _valid_mask(column("time")) & ~_valid_mask(time) if time.null_count else False
    longest = pc.max_element_wise(*map(pc.utf8_length, (process, message, execution))).to_numpy()
    text = pc.utf8_slice_codeunits(column("text"), 0, MAX_TEXT_LENGTH)
    is_failure = (kind == UNCLEAR) | (kind == OTHER)  # a line of its own that says that a handler failed
    if is_failure.any():
        failures = [one for one in pc.unique(word.filter(is_failure)).drop_null().to_pylist() if says_failure(one)]
        failures = [one for one in failures if one.lower() not in layout.words.custom]
        is_failure &= has_id & np.asarray(pc.is_in(word, pa.array(failures, pa.string())))
        kind[is_failure] = OTHER
    kind[~has_id & (has_clock | (kind == UNCLEAR))] = OTHER
    kind[~_valid_mask(process) & ~has_clock & ((kind == OTHER) | ~_valid_mask(word))] = IGNORED
    for is_wrong, why in (
        (~_valid_mask(process), "no process (host) is named"),
        (is_message & ~has_id & ~has_clock, "no message id"),
        (longest > MAX_NAME_LENGTH, f"a name of more than {MAX_NAME_LENGTH} characters"),
    ):
        if (is_broken := is_wrong & (kind >= OTHER)).any():
            kind[is_broken] = BROKEN
            text, execution = pc.if_else(is_broken, why, text), pc.if_else(is_broken, default, execution)
    channel, partition = column("channel"), column("partition")
    other_word = pc.if_else((kind == OTHER) | (kind == UNCLEAR), word, None)
    columns = {
        "execution": execution,
        "process": process,
        "kind": pa.array(kind),
        "message": pc.if_else((kind > OTHER) | is_failure, message, None),
        "destinations": dests,
        "time": time,
        "clock": clock,
        "text": text,
        "file": pa.repeat(pa.scalar(file, pa.int32()), rows),
        "line": pa.array(lines, pa.int64()),
        "sender": sender,
        "channel": pc.coalesce(pc.binary_join_element_wise(channel, partition, "/"), channel, partition),
        "name": column("name"),
        "word": pc.utf8_slice_codeunits(other_word, 0, MAX_WORD_LENGTH),
        "unusable": pa.array(bad_time * UNUSABLE_BITS["time"] + bad_dests * UNUSABLE_BITS["destinations"], pa.int8()),
    }
    for meaning in ("key", "group", "service", "namespace", "trace", "end"):
        if layout.fields.get(meaning):
            columns[meaning] = column(meaning, _to_times if meaning == "end" else _to_trimmed_strings)
    instances = [_to_trimmed_strings(table[n]) for n in layout.fields.get("instance", ()) if n in table.column_names]
    for one in instances:
        known = columns.get("instance", pa.nulls(rows, pa.string()))
        columns["instance"] = pc.coalesce(pc.binary_join_element_wise(known, one, "/"), known, one)
    if layout.fields.get("duration"):
        duration = _to_time_unit(column("duration", _to_times), layout.fields["duration"][0], time)
        columns["end"] = pc.coalesce(columns.get("end", pa.nulls(rows, pa.float64())), pc.add(time, duration))
    if "key" in columns and not layout.sampled_fields("key") and text.null_count < rows:  # such as "send m1 cart=7"
        pattern = rf"(?:^|[\s,;(])\Q{layout.fields['key'][0].replace(chr(92), '')}\E(?:=|: ?)(?P<key>[^\s,;)]+)"
        columns["key"] = pc.coalesce(columns["key"], pc.struct_field(pc.extract_regex(text, pattern), "key"))
    if is_failure.any():
        columns["failed"] = pa.array(is_failure, mask=~is_failure)
    if "key" in columns and is_partition(layout.fields["key"][0]):
        columns["key"] = pc.coalesce(pc.binary_join_element_wise(channel, columns["key"], "/"), columns["key"])
    for name in layout.fields.get("status", ()):
        if name in table.column_names:
            failed = _to_failures(name, _to_trimmed_strings(table[name]))
            columns["failed"] = pc.coalesce(columns["failed"], failed) if "failed" in columns else failed
    filled = {name: one for name, one in columns.items() if one.null_count < rows}  # empty ones share their memory
    return tables.events_from_columns(filled, rows)


def _to_time_unit(durations: pa.ChunkedArray, name: str, times: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert durations to the unit of `times`, if the name of their field ends in a unit, as `duration_ms` does."""
    suffix = re.search(r"[mun]?s$", name.lower().rstrip(")]"))
    per_second = units_per_second(pc.max(times).as_py() or 0)
    return pc.multiply(durations, SECONDS_PER_UNIT[suffix[0]] * per_second) if suffix else durations


def _to_failures(name: str, values: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return whether each status says that a handler failed: `status=error`, `ok=false`, or any `error`."""
    values, name = pc.utf8_lower(values), normalise_name(name)
    if name in ("error", "failed", "err", "exception"):
        is_failed = pc.invert(pc.is_in(values, pa.array(["false", "0", "none", "null", "nil", "no", "-"])))
    else:
        is_failed = pc.is_in(values, pa.array([*FAILURE_WORDS, "false", *["0", "no"] * (name in ("ok", "success"))]))
        is_failed = pc.or_(is_failed, pc.match_substring_regex(values, r"^5\d\d$"))  # as in HTTP
    return pc.if_else(pc.is_valid(values), is_failed, None)


def _valid_mask(column: pa.ChunkedArray) -> Any:
    return pc.is_valid(column).to_numpy(zero_copy_only=False)


def _to_trimmed_strings(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert any column to strings without surrounding spaces. Empty strings become null."""
    if pa.types.is_nested(column.type):
        values = [dict(v) if v and pa.types.is_map(column.type) else v for v in column.to_pylist()]
        known = [{k: n for k, n in v.items() if n is not None} if isinstance(v, dict) else v for v in values]
        column = pa.chunked_array([_to_arrow_array(known, "text")])
    if column.null_count == len(column) or pa.types.is_integer(column.type):
        return column.cast(pa.string())
    texts = pc.utf8_trim_whitespace(column.cast(pa.string()))
    if not pc.all(pc.string_is_ascii(texts)).as_py():
        normalised = [text and _normalise_unicode(text) for text in texts.to_pylist()]
        texts = pa.chunked_array([pa.array(normalised, pa.string())])
    is_empty = pc.equal(texts, "")
    return pc.if_else(is_empty, None, texts) if pc.any(is_empty).as_py() else texts


def _to_times(column: pa.ChunkedArray) -> pa.ChunkedArray:
    tests = (pa.types.is_integer, pa.types.is_floating, pa.types.is_timestamp)
    return parse_times(column if any(test(column.type) for test in tests) else _to_trimmed_strings(column))


def _to_destination_lists(column: pa.ChunkedArray) -> pa.ChunkedArray:
    is_list = pa.types.is_list(column.type) or pa.types.is_large_list(column.type)
    if is_list and not pa.types.is_nested(column.type.value_type):
        return column.cast(STRING_LIST)
    if pa.types.is_nested(column.type):
        return pa.chunked_array([_to_arrow_array(column.to_pylist(), "destinations")])
    texts = _to_trimmed_strings(column)
    distinct = pc.unique(texts)
    return pc.take(_to_arrow_array(distinct.to_pylist(), "destinations"), pc.index_in(texts, distinct))


def _drop_unusable_lists(lists: pa.ChunkedArray) -> tuple[pa.ChunkedArray, Any]:
    """Replace each list that contains a null by null. Return the column, and a mask of the replaced rows."""
    is_bad, names = np.zeros(len(lists), bool), pc.list_flatten(lists)
    if not names.null_count:
        return lists, is_bad
    is_bad[pc.list_parent_indices(lists).to_numpy()[~_valid_mask(names)]] = True
    return lists.take(pa.array(np.arange(len(lists)), mask=is_bad)), is_bad


def _to_kinds(column: pa.ChunkedArray, words: Vocabulary) -> Any:
    distinct = pc.unique(column)
    kinds = [None if word is None else words.kind(word) for word in distinct.to_pylist()]
    return np.array([UNCLEAR if k is None else k for k in kinds], np.int8)[pc.index_in(column, distinct).to_numpy()]
