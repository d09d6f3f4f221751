"""Convert parsed records of any log format into the `EVENTS` table. Lines that are not events get rows too.

Example: with the field layout process = node, kind = op, message = id, the record
`{"node": "a", "op": "send", "id": 7}` becomes a row with the process "a", the kind SEND and the message "7". With
--sequence, the position takes the place of the message id. `normalise_table` does the work on whole Arrow columns, for
speed.

Kinds are compared as numbers. Below OTHER (a local event) are the lines that are no events: IGNORED, or BROKEN if they
look like one. Above it are SEND, DELIVER, RECEIVE, and UNCLEAR for an event with a message id but no known verb.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from functools import reduce
from itertools import filterfalse
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.decoding import has_kept_bytes
from .. import tables
from ..arrays import is_valid, take_batches
from ..execution import Array
from ..tables import BROKEN, DELIVER, DISPOSITION_END, EVENTS, IGNORED, OTHER, RECEIVE, SEND, UNCLEAR, UNUSABLE_BITS
from .conversions import (
    JSON_OBJECT_MARK,
    drop_unusable_lists,
    find_kept_bytes,
    sort_json_keys,
    to_arrow_array,
    to_comparable_strings,
    to_destination_lists,
    to_kinds,
    to_time_unit,
    to_times,
    to_trimmed_strings,
)
from .encodings import DAMAGE, UNDECODED
from .failure_fields import (
    ALARM,
    Outcome,
    build_success_pattern,
    has_known_outcomes,
    is_error_field,
    read_outcome,
    says_success,
)
from .fields import STANDARD_LAYOUT, FieldLayout, Record, is_partition, to_string
from .message_fields import IDENTITY_MEANINGS
from .nested_clocks import spell_clocks
from .sequence_fields import add_key_twin, has_record_mark, is_consumer_group, is_counter, is_log_position, is_offset
from .times import mark_zones
from .vocabulary import MAX_SCANNED_LENGTH, MAX_WORD_LENGTH, Vocabulary, says_failure

BATCH_SIZE = 50_000
MAX_DEPTH = 3
MAX_DIGITS = 19
"""A whole number with fewer fits into 64 bits."""
NO_OUTCOME = -1
"""In place of an `Outcome`, for a row that says nothing about success or failure."""
FREE_TEXT_MEANINGS = ("text", "name", "trace", "content", "details", "disposition", "possible_status", "key", "subkey")
"""Fields with these meanings are only shown, or compared as they are. Only --key makes the audit use the last two."""
STACK_TRACE = re.compile(
    r"""\s++(?:at \D.*(?:\)|:\d+|:line \d+)$|File "|\.\.\. \d|[~^]++$)|    (?:[\w. =]++\(|return |raise |await )"""
    r"|Traceback \(|(?:Caused by: |Exception in thread \S++ )?[\w.$]{0,200}(?:Error|Exception)(?::|$)"
)
"""Matches a frame or the head of a stack trace in Java, Python, JavaScript or .NET."""

Converter = Callable[[pa.ChunkedArray], pa.ChunkedArray]


class Skipped(NamedTuple):
    """A line that is not an event. With a `reason`, it looks like one, so the audit is incomplete."""

    reason: str | None = None
    may_report_failure: bool = False  # only with --sequence
    text: str = ""  # the line, if it may still be a record (see `record_shape`)
    position: str | None = None  # the one that a reader of text has found in it


Entry = tuple[int, Record | Skipped]
"""A line number and the result of parsing that line."""


def skip_line(line: str, words: Vocabulary) -> Skipped:
    """Return the `Skipped` entry for an unparsable line, with a reason if the line looks like an event."""
    has_verb = words.find_verb(line) and not STACK_TRACE.match(line)
    if line.startswith("#") or not (has_verb or has_record_mark(line, words.record_marks)):
        return pass_over(line, words)
    if has_kept_bytes(line):
        return Skipped(UNDECODED)
    return Skipped(f"looks like an event, but has another form: {tables.shorten(line.strip())}")


def pass_over(line: str, words: Vocabulary) -> Skipped:
    """Return the entry for a line that is no event. With --sequence, it may still tell of a failed attempt."""
    if line in DAMAGE:
        return Skipped(DAMAGE[line])
    may_report_failure = words.ignores_payloads and bool(ALARM.search(line, 0, MAX_SCANNED_LENGTH))
    return Skipped(None, may_report_failure, line)


def flatten_record(record: Record, depth: int = MAX_DEPTH) -> Record:
    """Return the record with the fields of its nested objects added as "outer.inner"."""
    if not depth or dict not in map(type, record.values()):
        return record
    nested = ((name[:200], value) for name, value in record.items() if isinstance(value, dict))
    inner = [(name, flatten_record(value, depth - 1)) for name, value in nested]
    return record | {f"{name}.{part}": value for name, parts in inner for part, value in parts.items()}


def build_events_table(
    entries: Iterable[Entry], layout: FieldLayout, file: int, default: str, earlier: Sequence[pa.Table] = ()
) -> pa.Table:
    """Convert entries to an `EVENTS` table. `default` is the execution name for events that have none.

    Skipped lines follow the events of their batch, so the rows are not in the order of the lines. If a log comes in
    small pieces, give the events just before these as `earlier`.
    """
    parts = [EVENTS.empty_table()]
    for batch in take_batches(entries, BATCH_SIZE):
        records = [record for _, record in batch if isinstance(record, dict)]
        lines = [line for line, record in batch if isinstance(record, dict)]
        rows = normalise_table(_tabulate(records, layout), lines, file, default, layout)
        skipped = [(line, one) for line, one in batch if isinstance(one, Skipped) and not _is_mere_trace(one)]
        unread: list[Entry] = [(lines[row], records[row]) for row in find_unread_rows(rows, layout)]
        parts += [rows, _build_skipped_rows(skipped, file, default)] if skipped else [rows]
        parts += build_suspect_rows([*unread, *skipped], [*earlier, rows], layout, file, default)
    return pa.concat_tables(parts)


def _is_mere_trace(line: Skipped) -> bool:
    """Return whether a line is a part of a stack trace that tells nothing, and so does not count as unread."""
    return bool(STACK_TRACE.match(line.text)) and (line.text[0].isspace() or not line.may_report_failure)


def find_unread_rows(events: pa.Table, layout: FieldLayout) -> list[int]:
    """Return the indices of the `EVENTS` that lack their position, id or key, and that no known verb explains."""
    if not layout.shape:
        return []
    kind = events["kind"].to_numpy()
    is_unread = ((kind == OTHER) | (kind == IGNORED)) & ~is_valid(events["message"])
    if is_unread.any():
        is_unread &= ~is_valid(events["word"]) | (to_kinds(events["word"], layout.words) == UNCLEAR)
    if layout.shape.key:
        is_unread |= ((kind == DELIVER) | (kind == RECEIVE)) & ~is_valid(events["key"])
    return list(np.flatnonzero(is_unread).tolist())


def _find_missing_positions(around: Sequence[pa.Table]) -> frozenset[str]:
    """Return the positions that some `EVENTS` skip in the partitions that otherwise count by one."""
    events = pa.concat_tables(table.select(["kind", "channel", "message"]) for table in around)
    is_number = pc.and_(pc.utf8_is_decimal(events["message"]), pc.string_is_ascii(events["message"]))
    is_number = pc.and_(is_number, pc.less(pc.binary_length(events["message"]), MAX_DIGITS))
    events = events.filter(pc.and_(is_number, pc.not_equal(events["kind"], SEND)))
    numbers = pa.table({"channel": events["channel"], "number": events["message"].cast(pa.int64())})
    missing: set[int] = set()
    for partition in numbers.group_by("channel", use_threads=False).aggregate([("number", "list")])["number_list"]:
        own = np.unique(partition.values)
        if 0 < int(own[-1] - own[0]) + 1 - len(own) <= max(2, len(own) // 10):
            missing.update(np.setdiff1d(np.arange(own[0], own[-1]), own).tolist())
    return frozenset(map(str, missing))


def build_suspect_rows(
    unread: Sequence[Entry], around: Sequence[pa.Table], layout: FieldLayout, file: int, default: str
) -> list[pa.Table]:
    """Return a further ignored row of `EVENTS` for each entry that could be a record, with its `word` and `text`.

    `around` has the `EVENTS` among which the entries stand. If bytes may hide the record, the row is a broken one.
    """
    if not (unread and layout.shape):
        return []
    rows, missing = [], _find_missing_positions(around) if layout.has_sequence else frozenset()
    for line, entry in unread:
        if suspect := layout.shape.examine(entry, missing):
            word, text = suspect
            is_undecoded = has_kept_bytes(entry.text if isinstance(entry, Skipped) else to_string(entry))
            row = {"kind": BROKEN, "text": UNDECODED} if is_undecoded else {"kind": IGNORED, "word": word, "text": text}
            rows.append(row | {"execution": default, "file": file, "line": line})
    return [pa.Table.from_pylist(rows, EVENTS)] if rows else []


def _tabulate(records: list[Record], layout: FieldLayout) -> pa.Table:
    """Return a column for each field of the layout."""
    # The key may have a second meaning, such as the destination. That comes later, and so decides the conversion.
    meanings = sorted(layout.fields, key=lambda meaning: meaning != "key")
    columns: dict[str, pa.Array] = {}
    for meaning in meanings:
        for name in layout.fields[meaning]:
            columns[name] = to_arrow_array([record.get(name) for record in records], meaning)
    return pa.table(columns)


def _build_skipped_rows(lines: list[tuple[int, Skipped]], file: int, default: str) -> pa.Table:
    """Return rows of `EVENTS` for lines that are no events. A line is broken if it has a reason, and else ignored."""
    skipped = [one for _, one in lines]
    kinds = [BROKEN if one.reason else IGNORED for one in skipped]
    unusable = [UNUSABLE_BITS["status"] if one.may_report_failure else None for one in skipped]
    columns = {
        "execution": [default] * len(lines),
        "kind": kinds,
        "text": [one.reason for one in skipped],
        "unusable": unusable,
        "file": [file] * len(lines),
        "line": [line for line, _ in lines],
    }
    arrays = {name: pa.array(values, EVENTS.field(name).type) for name, values in columns.items()}
    return tables.events_from_columns(arrays, len(lines))


class _Columns(NamedTuple):
    """A table of a log's fields, whose columns are read by their meanings."""

    table: pa.Table
    layout: FieldLayout

    def has(self, meaning: str) -> bool:
        """Return whether the layout has a field with this meaning; the table may still lack it."""
        return bool(self.layout.fields.get(meaning))

    def names(self, meaning: str) -> list[str]:
        return [name for name in self.layout.fields.get(meaning, ()) if name in self.table.column_names]

    def read(self, meaning: str, convert: Converter | None = None) -> pa.ChunkedArray:
        """Return each row's first value with this meaning, or null; as trimmed strings unless `convert` is given."""
        return self.read_named(self.names(meaning), convert)

    def read_times(self, meaning: str) -> pa.ChunkedArray:
        """Like `read`, as numbers."""
        return self.read(meaning, lambda column: to_times(column, self.layout.date_order))

    def read_named(self, names: Sequence[str], convert: Converter | None = None) -> pa.ChunkedArray:
        """Like `read`, for the fields with these names."""
        convert = convert or to_trimmed_strings
        columns = [convert(self.table[name]) for name in names if name in self.table.column_names]
        columns = [column for column in columns if column.null_count < len(column)]
        if not columns:
            return convert(pa.chunked_array([pa.nulls(self.table.num_rows, pa.string())]))
        return columns[0] if len(columns) == 1 else pc.coalesce(*columns)


def normalise_table(
    table: pa.Table, lines: Any, file: int, default: str, layout: FieldLayout = STANDARD_LAYOUT
) -> pa.Table:
    """Convert a table of the fields of `layout` (any may be missing) to `EVENTS`; `lines` numbers its rows."""
    rows = table.num_rows
    if not rows:
        return EVENTS.empty_table()
    # Read the main fields, and take each event's kind from its verb (`word`).
    fields = _Columns(_add_folder_fields(table, lines, layout), layout)
    word = fields.read("kind")
    clock = fields.read("clock", lambda column: to_trimmed_strings(spell_clocks(column)))
    message = _read_positions(fields) if layout.has_sequence else fields.read("message")
    kind = to_kinds(word, layout.words)
    has_id, has_clock = is_valid(message), is_valid(clock)
    if layout.has_sequence:  # a record without a verb is one that the consumer took
        kind[has_id & ~is_valid(word)] = DELIVER
    is_message = (kind > OTHER) & (kind != UNCLEAR)
    sender = fields.read("sender")
    time = fields.read_times("time")
    destinations, has_bad_destinations = drop_unusable_lists(fields.read("destinations", to_destination_lists))
    process = _read_processes(fields, is_message & (kind != SEND), sender, destinations)
    execution = pc.fill_null(fields.read("execution"), default)
    text = pc.utf8_slice_codeunits(fields.read("text"), 0, tables.MAX_TEXT_LENGTH)

    is_failure = _find_failure_lines(word, kind, layout.words) & has_id
    _correct_kinds(kind, is_failure, has_id, has_clock, has_process=is_valid(process), has_verb=is_valid(word))
    topic, partition = fields.read("channel"), fields.read("partition")
    key = _read_keys(fields, text, topic)
    defects = {UNDECODED: _find_undecoded(fields, key) & ((kind > OTHER) | is_failure | has_clock)}
    defects |= _find_defects(process, message, execution, needs_id=is_message & ~has_clock)
    for reason, is_wrong in defects.items():
        if (is_broken := is_wrong & (kind >= OTHER)).any():
            kind[is_broken] = BROKEN
            text = pc.if_else(is_broken, reason, text)
            execution = pc.if_else(is_broken, default, execution)

    # A bad value in an optional field does not break the event, but is reported.
    unusable = np.where(has_bad_destinations, UNUSABLE_BITS["destinations"], 0)
    if time.null_count:
        unusable[is_valid(fields.read("time")) & ~is_valid(time)] |= UNUSABLE_BITS["time"]
    outcome = _read_outcomes(fields, is_failure)
    if layout.has_sequence:
        unusable |= _mark_missing_streams(fields, kind, topic, partition)
        unusable[_find_unclear_attempts(outcome, has_id, key)] |= UNUSABLE_BITS["status"]

    # Assemble the table. A verb is kept only if it meant neither send, receipt nor delivery.
    other_word = _keep_where((kind == OTHER) | (kind == UNCLEAR), word)
    columns = {
        "execution": execution,
        "process": process,
        "kind": pa.array(kind),
        "message": _keep_where((kind > OTHER) | is_failure, message),
        "destinations": destinations,
        "time": time,
        "clock": clock,
        "text": text,
        "file": pa.repeat(pa.scalar(file, pa.int32()), rows),
        "line": pa.array(lines, pa.int64()),
        "sender": sender,
        "channel": join_with_slash(topic, partition),
        "name": fields.read("name"),
        "word": pc.utf8_slice_codeunits(other_word, 0, MAX_WORD_LENGTH),
        "unusable": pa.array(unusable, pa.int8()),
        "has_zone": _mark_zones(fields, time, is_message) if time.null_count < rows else None,
        "key": key,
        "instance": _read_instances(fields),
        "end": _read_ends(fields, time),
        "failed": pa.array(outcome == Outcome.FAILURE, mask=outcome == NO_OUTCOME),
    }
    if layout.has_sequence:
        columns["disposition"] = _read_dispositions(fields)
        columns.update(_read_identities(fields))
    for optional in ("group", "service", "namespace", "trace"):
        if fields.has(optional):
            columns[optional] = fields.read(optional)
    # Empty columns are left out, so that they share their memory.
    filled = {name: one for name, one in columns.items() if one is not None and one.null_count < rows}
    return tables.events_from_columns(filled, rows)


def _mark_zones(fields: _Columns, time: pa.ChunkedArray, is_message: Array) -> pa.ChunkedArray:
    return _keep_where(is_message & is_valid(time), fields.read("time", mark_zones))


def _add_folder_fields(table: pa.Table, lines: Any, layout: FieldLayout) -> pa.Table:
    """Add the used fields of folders `name=value`. As in Spark, they replace a column of the same name."""
    folders = layout.folders
    for name in {name for fields in folders.values for name in fields}.intersection(layout.names):
        values = pa.array([fields.get(name) for fields in folders.values], pa.string())
        table = table.drop_columns(name) if name in table.column_names else table
        table = table.append_column(name, values.take(folders.find_parts(lines)))
    return table


def _correct_kinds(
    kind: Array, is_failure: Array, has_id: Array, has_clock: Array, *, has_process: Array, has_verb: Array
) -> None:
    """Change the kinds that the verbs gave, where the other fields speak against them."""
    # A line such as "failed m1" is no delivery. It keeps its id, which marks the delivery before it as failed.
    kind[is_failure] = OTHER
    # An event without a message id is OTHER if its verb is unknown, or if its vector clock must show what it does.
    kind[~has_id & (has_clock | (kind == UNCLEAR))] = OTHER
    # Without a process and a clock, a record is unrelated output unless its verb suggests an event.
    kind[~has_process & ~has_clock & ((kind == OTHER) | ~has_verb)] = IGNORED


def _find_undecoded(fields: _Columns, key: pa.ChunkedArray | None) -> Array:
    """Return a mask of the rows in which a field that the audit uses has bytes that do not decode."""
    meanings = (meaning for meaning in fields.layout.fields if meaning not in FREE_TEXT_MEANINGS)
    columns = [fields.table[name] for meaning in meanings for name in fields.names(meaning) if not is_error_field(name)]
    if key is not None and fields.layout.words.has_key:
        columns.append(key)
    return reduce(np.logical_or, map(find_kept_bytes, columns), np.zeros(fields.table.num_rows, bool))


def _find_defects(
    process: pa.ChunkedArray, message: pa.ChunkedArray, execution: pa.ChunkedArray, needs_id: Array
) -> dict[str, Array]:
    """Return each reason why an event may be broken, with a mask of the rows to which it applies."""
    longest_name = pc.max_element_wise(*map(_measure_names, (process, message, execution))).to_numpy()
    return {
        "no process (host) is named": ~is_valid(process),
        "no message id": needs_id & ~is_valid(message),
        f"a name of more than {tables.MAX_NAME_LENGTH} characters": longest_name > tables.MAX_NAME_LENGTH,
    }


def _find_unclear_attempts(outcome: Array, has_position: Array, key: pa.ChunkedArray | None) -> Array:
    """Return a mask of the rows that leave open whether a message was handled."""
    is_about_message = has_position if key is None else has_position | is_valid(key)
    is_warning_about_message = (outcome == Outcome.UNCLEAR) & is_about_message
    is_failure_of_unknown_message = (outcome == Outcome.FAILURE) & ~has_position
    return np.asarray(is_warning_about_message | is_failure_of_unknown_message)


def _measure_names(names: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return the lengths of names: in characters if one may be too long, and else in bytes, which need no counting."""
    lengths = pc.binary_length(names)
    return pc.utf8_length(names) if (pc.max(lengths).as_py() or 0) > tables.MAX_NAME_LENGTH else lengths


def _read_positions(fields: _Columns) -> pa.ChunkedArray:
    """Return each row's position as "epoch/position:subposition", as far as it has these parts.

    For MySQL, these are the log file, the position in it, and the row of the statement. A position that the user
    composed of several fields is "(first, second)", with a question mark for a missing part.
    """
    position, subposition = _read_numbers(fields, fields.layout.fields["sequence"]), fields.read("subposition")
    if fields.has("leading"):  # the fields before the last, as `term` in --sequence term,index
        parts = [_read_numbers(fields, [name]) for name in fields.layout.fields["leading"]]
        joined = pc.binary_join_element_wise(*(pc.fill_null(part, "?") for part in parts), position, ", ")
        return pc.binary_join_element_wise("(", joined, ")", "")
    if fields.has("epoch"):
        position = pc.coalesce(pc.binary_join_element_wise(fields.read("epoch"), position, "/"), position)
    elif fields.has("subposition"):  # Kinesis' clients write 0 or nothing for the same record, also in different logs
        subposition = pc.if_else(pc.match_substring_regex(subposition, r"^0+(\.0)?$"), None, subposition)
    if subposition.null_count == len(subposition):
        return position
    return pc.coalesce(pc.binary_join_element_wise(position, subposition, ":"), position)


def _read_numbers(fields: _Columns, names: Sequence[str]) -> pa.ChunkedArray:
    """Return each row's first value in these fields, without the marks that a spreadsheet puts between thousands.

    Unless the user has named the mark, "1.202" stays as it is, since it may be a fraction or a release. So does
    "1,202", except in a field such as `offset`, which has no fractions.
    """
    values = fields.read_named(names)
    if pc.all(pc.ascii_is_decimal(values), min_count=0).as_py():
        return values
    is_whole = all(is_counter(name) or is_log_position(name) for name in names)
    certain_marks = " '’" + (fields.layout.words.thousands or ("," if is_whole else ""))
    for mark in (mark for mark in " '’,." if pc.any(pc.match_substring(values, mark)).as_py()):
        is_grouped = pc.match_substring_regex(values, _build_grouped_pattern(mark, mark in certain_marks))
        values = pc.if_else(is_grouped, pc.replace_substring_regex(values, rf"[.,]00?$|[{mark}]", ""), values)
    return values


def _build_grouped_pattern(mark: str, is_certain: bool) -> str:
    """Match a whole number with marks between its thousands. If the mark may be a decimal point, two are needed."""
    inner_digits = "2,3" if mark == "," else "3"  # in India, the inner groups have two
    inner_groups = rf"([{mark}]\d{{{inner_digits}}})" + ("*" if is_certain else "+")
    return rf"^-?[1-9]\d{{0,2}}{inner_groups}[{mark}]\d{{3}}([.,]00?)?$"


def _mark_missing_streams(fields: _Columns, kind: Array, topic: pa.ChunkedArray, partition: pa.ChunkedArray) -> Array:
    """Return the `UNUSABLE_BITS` of the records that lack the partition, topic or group that their position is in."""
    bits, is_taken = np.zeros(len(kind), np.int64), (kind == RECEIVE) | (kind == DELIVER)
    if fields.has("partition"):
        bits[is_taken & ~is_valid(partition)] |= UNUSABLE_BITS["partition"]
    if fields.has("channel") and is_offset(fields.layout.fields["sequence"][0]):
        bits[is_taken & ~is_valid(topic)] |= UNUSABLE_BITS["channel"]
    if any(map(is_consumer_group, fields.layout.sampled_fields("group"))):
        bits[is_taken & ~is_valid(fields.read("group"))] |= UNUSABLE_BITS["group"]
    return bits


def _read_processes(
    fields: _Columns, is_incoming: Array, sender: pa.ChunkedArray, destinations: pa.ChunkedArray
) -> pa.ChunkedArray:
    """Return the process of each row. In a log with only `from` and `to`, the kind of event says which it is."""
    layout = fields.layout
    if layout.has_both_ends and not layout.sampled_fields("process"):
        process = pc.if_else(is_incoming, pc.binary_join(destinations, ","), sender)
    else:
        process = fields.read("process")
    return pc.fill_null(process, layout.process) if layout.process else process


def _find_failure_lines(word: pa.ChunkedArray, kind: Array, words: Vocabulary) -> Array:
    """Return a mask of the rows whose verb, such as `failed` or `nack`, says that a handler failed."""
    is_other = (kind == UNCLEAR) | (kind == OTHER)
    if not is_other.any():
        return np.asarray(is_other)
    verbs = pc.unique(word.filter(is_other)).drop_null().to_pylist()
    failures = [verb for verb in verbs if says_failure(verb) and verb.lower() not in words.custom]
    return np.asarray(is_other & np.asarray(pc.is_in(word, pa.array(failures, pa.string()))))


def join_with_slash(first: pa.ChunkedArray, second: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return "first/second" for each row, or whichever of the two it has."""
    if len(first) in (first.null_count, second.null_count):
        return second if first.null_count == len(first) else first
    return pc.coalesce(pc.binary_join_element_wise(first, second, "/"), first, second)


def _read_keys(fields: _Columns, text: pa.ChunkedArray, topic: pa.ChunkedArray) -> pa.ChunkedArray | None:
    """Return the key of each row; None if the layout has none. A partition number is prefixed with its topic."""
    if not fields.has("key"):
        return None
    name = fields.layout.fields["key"][0]
    keys = fields.read("key")
    if fields.layout.has_sequence and isinstance(fields.layout.examples.get(name), dict):  # a key of several columns
        keys = pa.chunked_array([[key and sort_json_keys(key) for key in keys.to_pylist()]], pa.string())
    if not fields.layout.sampled_fields("key") and text.null_count < len(text):  # it may be in "send m1 cart=7"
        literal = name.replace("\\", "")  # a backslash could end the quotation \Q...\E
        pattern = rf"(?:^|[\s,;(])\Q{literal}\E(?:=|: ?)(?P<key>[^\s,;)]+)"
        keys = pc.coalesce(keys, pc.struct_field(pc.extract_regex(text, pattern), "key"))
    subkeys = fields.layout.fields.get("subkey", ())
    # Debezium's `before.id` is read together with `after.id`, and so is no further part of the key.
    twins = {twin for one in subkeys for twin in add_key_twin(one)[1:]}
    parts = [fields.read_named(add_key_twin(one)) for one in subkeys if one not in twins]
    if parts:
        # Commas and backslashes are escaped, so that different parts never join into the same key.
        escaped = (pc.replace_substring_regex(part, r"[\\,]", r"\\\0") for part in (keys, *parts))
        keys = pc.binary_join_element_wise(*escaped, ",")  # null if a part is missing
    has_partition = any(map(is_partition, (name, *subkeys)))
    return pc.coalesce(pc.binary_join_element_wise(topic, keys, "/"), keys) if has_partition else keys


def _read_instances(fields: _Columns) -> pa.ChunkedArray | None:
    """Join all fields that name a replica, such as its host and its process id."""
    parts = [to_trimmed_strings(fields.table[name]) for name in fields.names("instance")]
    return reduce(join_with_slash, parts) if parts else None


def _read_ends(fields: _Columns, time: pa.ChunkedArray) -> pa.ChunkedArray | None:
    """Return when each handler ended, from its end or else its duration."""
    ends = [fields.read_times("end")] if fields.has("end") else []
    if fields.has("duration"):
        duration = to_time_unit(fields.read_times("duration"), fields.layout.fields["duration"][0], time)
        ends.append(pc.add(time, duration))
    return pc.coalesce(*ends) if ends else None


def _read_outcomes(fields: _Columns, is_failure_line: Array) -> Array:
    """Return the `Outcome` of each row, by its verb and its status fields; `NO_OUTCOME` where they say nothing.

    The worst outcome of any field wins, but a field that is only possibly a status gives at most UNCLEAR. For
    --sequence, the outcome is also UNCLEAR if one field states a success and another a failure.
    """
    is_success = np.zeros(len(is_failure_line), bool)
    outcome = np.where(is_failure_line, np.int8(Outcome.FAILURE), np.int8(NO_OUTCOME))
    for meaning, worst in (("status", Outcome.FAILURE), ("possible_status", Outcome.UNCLEAR)):
        for name in (name for name in fields.names(meaning) if fields.table[name].null_count < len(outcome)):
            values = to_comparable_strings(fields.table[name])
            distinct = pc.unique(values)
            words, indices = distinct.to_pylist(), pc.index_in(values, distinct).to_numpy()
            of_word = [min(read_outcome(name, word), worst) if word else NO_OUTCOME for word in words]
            outcome = np.maximum(outcome, np.array(of_word, np.int8)[indices])
            if fields.layout.has_sequence:
                is_success |= np.array([bool(word) and says_success(name, word) for word in words])[indices]
    outcome[is_success & (outcome == Outcome.FAILURE) & ~is_failure_line] = Outcome.UNCLEAR
    return outcome


def _read_dispositions(fields: _Columns) -> pa.ChunkedArray | None:
    """Return NAME=VALUE for each field that may say what became of a row's message, and has no known success."""
    parts = []
    for meaning in ("status", "possible_status", "disposition"):
        for name in filterfalse(has_known_outcomes, fields.layout.sampled_fields(meaning)):
            is_filled = name in fields.names(meaning) and fields.table[name].null_count < fields.table.num_rows
            missing = pa.chunked_array([pa.nulls(fields.table.num_rows, pa.string())])
            values = pc.fill_null(to_comparable_strings(fields.table[name]) if is_filled else missing, "")
            entries = pc.binary_join_element_wise(f"{name}=", values, DISPOSITION_END, "")
            parts.append(pc.if_else(pc.match_substring_regex(values, build_success_pattern(name)), "", entries))
    if not parts:
        return None
    joined = pc.binary_join_element_wise(*parts, "")
    return pc.if_else(pc.equal(joined, ""), None, joined)


def _read_identities(fields: _Columns) -> dict[str, pa.ChunkedArray | None]:
    """Return `content`, the message's id or else its fields, and `details`, the fields that may be the consumer's."""
    id, content, details = (_join_named_values(fields, meaning) for meaning in IDENTITY_MEANINGS)
    if id is None:
        return {"content": content, "details": details}
    has_id = pc.not_equal(id, "")
    return {"content": pc.if_else(has_id, id, content or ""), "details": pc.if_else(has_id, "", details or "")}


def _join_named_values(fields: _Columns, meaning: str) -> pa.ChunkedArray | None:
    """Join each row's values with their names, so that logs with different fields can be compared."""
    parts = []
    for name in fields.names(meaning):
        values = to_comparable_strings(fields.table[name])
        if pc.any(pc.ends_with(values, ".0")).as_py():  # a spreadsheet or a JSON library may add it
            values = pc.replace_substring_regex(values, r"\.0$", "")
        if pc.any(pc.match_substring(values, JSON_OBJECT_MARK)).as_py():
            values = pa.chunked_array([[text and sort_json_keys(text) for text in values.to_pylist()]], pa.string())
        label = "" if meaning == "message" else name  # two services may have different names for the id
        # \x1e and \x1f are ASCII's separators for records and units.
        parts.append(pc.fill_null(pc.binary_join_element_wise(f"\x1e{label}", values, "\x1f"), ""))
    return pc.binary_join_element_wise(*parts, "") if parts else None


def _keep_where(mask: Array, column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return the column with null in the other rows."""
    return column if np.all(mask | ~is_valid(column)) else pc.if_else(mask, column, None)
