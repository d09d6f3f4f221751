"""The fast path of --sequence on Spark: select the records to compare with DataFrame operations alone.

Rules in Python decide which lines count, and which of them belong together. To apply them to every row, as
`sequence_records` does, takes several times as long. But only the key, the position, the time and the content differ
from row to row. The other, shared fields, such as the consumer, the partition and the verb, take few values. So one
aggregate lists their *combinations*, the driver applies the rules to one row of each, and a broadcast join gives every
row the answer for its combination.

Example: a billion rows of two consumers and eight partitions have 16 combinations, and Python sees 16 rows.

This works only if there are only plain rows (see `field_columns`).
"""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from functools import reduce
from operator import and_
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F

from precede.checker.spark.session import collect_as_arrow
from ..distributed.datasets import set_columns
from ..readers.conversions import JSON_OBJECT_MARK
from ..readers.failure_fields import build_success_pattern, has_known_outcomes
from ..readers.fields import FieldLayout, FolderFields, is_partition
from ..readers.message_fields import IDENTITY_MEANINGS
from ..readers.read_stats import LogSurvey, ReadStats
from ..readers.records import normalise_table
from ..readers.sources import Log
from ..readers.times import ZONE
from ..sequences.query import RecordSummary
from ..sequences.records import list_delivering_processes, select_records
from ..sequences.rules import SequenceRules
from ..tables import DISPOSITION_END
from .field_columns import JSON_SURPRISE, Fields, read_fields
from .frames import create_frame, format_type
from .reading import Context
from .sequence_windows import Records
from .spark_readers import FILE, LINE
from .statistics import GROUP, survey_groups

MAX_COMBINATIONS = 200_000
INTEGERS = ("tinyint", "smallint", "int", "bigint")
UNCHANGED_KEY = (
    r"^(?!\s)[\x20-\x7e\u00a1-\u02ff\u0400-\u0482\u3041-\u3096\u30a1-\u30fa\u4e00-\u9fff\uac00-\ud7a3]*(?<!\s)\z"
)
"""Matches keys that the readers leave as they are: no outer spaces, and only characters with one Unicode spelling."""
ISO_TIME = r"^(19[7-9]|2[01]\d)\d-\d\d-\d\d[T ]([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,6})?(Z|[+-]\d\d:\d\d)?$"
OWN = ("key", "sequence", "time")
"""The meanings whose values differ from row to row."""
LABELS = ("consumer", "replica", "clock", "stream")
"""The columns that say whose record it is, and in which partition (`stream`). Spark gets an integer for each name."""


class _Value(NamedTuple):
    """A field as the check needs it, and the condition under which precede's readers get the same."""

    column: Column
    is_plain: Column


class PlainRows(NamedTuple):
    """The rows of the logs, their combinations with the `count` of each, and an `EVENTS` row for each combination."""

    frame: DataFrame  # the result of `_select_columns`
    combinations: pa.Table
    events: pa.Table

    def select_records(self, rules: SequenceRules) -> Records:
        """Return the rows that are records under these rules, with their ordering groups."""
        return _select_records(self.frame, self.combinations, self.events, rules)


def read_plain_rows(context: Context, survey: LogSurvey) -> PlainRows | None:
    """Fill in `survey` and return the rows; None if the logs need precede's own readers."""
    logs, layout = survey.logs, survey.logs[0].form.layout
    if len({(log.format, str(log.form.layout.fields), str(log.form.header)) for log in logs}) > 1:
        return None
    if {"leading", "subkey"} & layout.fields.keys() or any(log.form.layout.sought_in_lists for log in logs):
        return None  # the position has several fields, or is inside a list
    shared = _list_shared_fields(layout)
    fields = read_fields(context, logs, layout.names)
    rows = fields and _select_columns(fields, layout, shared)
    if fields is None or rows is None:
        return None
    context.progress("Spark reads the logs")
    # List the combinations, each with its number of rows, its first line, and whether all its rows are plain.
    by = [name for name in rows.columns if name not in (*OWN, "content", "details", "doubts", "line", "is_plain")]
    totals = rows.groupBy(*by).agg(F.count("*").alias("count"), F.min("line").alias("first"), F.every("is_plain"))
    combinations = collect_as_arrow(totals.toDF(*by, "count", "first", "is_plain").limit(MAX_COMBINATIONS + 1))
    if not _are_plain(combinations, fields):
        return None
    layout = replace(layout, folders=FolderFields())  # the fields of the folders are columns by now
    events = _normalise(combinations, [name for name in shared if name in fields.columns], layout)
    if pc.any(pc.match_substring_regex(events["message"], "[/:]")).as_py():  # positions of several parts, as MySQL's
        return None
    defaults = pa.array([log.default for log in logs]).take(events["file"])
    events = set_columns(events, execution=pc.if_else(pc.equal(events["execution"], ""), defaults, events["execution"]))
    survey.adopt(_survey(logs, rows, combinations.select(by), events, combinations))
    return PlainRows(rows, combinations.select([*by, "count"]), events)


def _list_shared_fields(layout: FieldLayout) -> list[str]:
    """Return the fields that make up a combination. A key is one of them if it is a partition, or has two meanings."""
    meanings = [meaning for meaning in layout.fields if meaning not in (*OWN, *IDENTITY_MEANINGS, "disposition")]
    shared = [name for meaning in meanings for name in layout.fields[meaning]]
    keys = layout.fields.get("key", [])
    return list(dict.fromkeys([*shared, *(keys if any(is_partition(key) or key in shared for key in keys) else ())]))


def _select_columns(fields: Fields, layout: FieldLayout, shared: list[str]) -> DataFrame | None:
    """Return the columns that the check needs; None if a field has a type that only precede's readers convert.

    They are `file` and `line`; `shared_0`, `shared_1` ... for the shared fields; each of the `OWN` meanings, with
    `has_key` and so on; the hashes `content` and `details`; `doubts` (see `_join_dispositions`); and `is_plain`.
    """
    present = [fields.columns[name] for name in shared if name in fields.columns]
    columns = [column.alias(f"shared_{number}") for number, column in enumerate(present)]
    if any(kind not in (*INTEGERS, "string", "boolean", "void") for _, kind in fields.frame.select(*columns).dtypes):
        return None
    tests = [fields.is_plain]  # the conditions for a plain row
    for meaning in OWN:
        if (value := _convert_meaning(fields, meaning, layout, shared)) is None:
            return None
        columns += [value.column.alias(meaning), value.column.isNotNull().alias(f"has_{meaning}")]
        tests.append(value.is_plain)
    columns.append(_mark_zones(fields, layout).alias("is_zoned"))
    # Hash the fields that tell messages apart. JSON in them is not plain, since its keys would have to be sorted.
    columns += [*_hash_identities(fields, layout), _join_dispositions(fields, layout).alias("doubts")]
    compared = (name for meaning in IDENTITY_MEANINGS for name in layout.fields.get(meaning, ()))
    texts = (fields.columns[name].cast("string") for name in compared if name in fields.columns)
    tests += [~F.coalesce(text.contains(JSON_OBJECT_MARK), F.lit(False)) for text in texts]
    is_plain = F.coalesce(reduce(and_, tests), F.lit(False)).alias("is_plain")
    return fields.frame.select(F.col(FILE).alias("file"), F.col(LINE).alias("line"), *columns, is_plain)


def _convert_meaning(fields: Fields, meaning: str, layout: FieldLayout, shared: list[str]) -> _Value | None:
    """Return the column for one of the `OWN` meanings; None if only precede's readers can convert it.

    Several fields may have one meaning. They must be of one type, and the first that has a value counts.
    """
    names = [name for name in layout.fields.get(meaning, ()) if name in fields.columns]
    sources = [fields.columns[name] for name in names if name not in shared]
    kinds = {kind for _, kind in fields.frame.select(*sources).dtypes}
    if len(kinds) > 1 or (meaning != "key" and len(sources) < len(names)):
        return None
    convert = {"key": _convert_key, "sequence": _convert_position, "time": _convert_time}[meaning]
    converted, tests = [], [F.lit(True)]
    for source in sources:
        if (value := convert(source, *kinds)) is None:
            return None
        converted.append(value.column)
        tests.append(F.when(source.isNull(), True).otherwise(value.is_plain))
    column = F.coalesce(*converted) if converted else F.lit(None).cast("string")
    if fields.is_text and meaning == "key":
        tests.append(~F.coalesce(column.rlike(JSON_SURPRISE), F.lit(False)))
    is_needed = meaning == "sequence" or (meaning == "key" and layout.shape and layout.shape.key)
    if fields.is_text and names and (is_needed or any("." in name for name in names)):
        tests.append(column.isNotNull() | (not sources))  # else the line may be an envelope, or have another field
    return _Value(column, reduce(and_, tests))


def _mark_zones(fields: Fields, layout: FieldLayout) -> Column:
    """Return what `times.mark_zones` does."""
    marks = []
    for time in (fields.columns[name] for name in layout.fields.get("time", ()) if name in fields.columns):
        [(_, kind)] = fields.frame.select(time).dtypes
        is_zoned = ~time.contains(":") | time.rlike(ZONE) if kind == "string" else F.lit(kind != "timestamp_ntz")
        marks.append(F.when(time.isNotNull(), is_zoned))
    return F.coalesce(*marks, F.lit(None).cast("boolean"))


def _hash_identities(fields: Fields, layout: FieldLayout) -> list[Column]:
    """Return two hashes that tell messages apart: of the payload (`content`), and of the fields that may or may not
    belong to the message (`details`). If a row has a message id, both are the hash of that."""

    def list_values(meaning: str) -> list[Column]:
        columns = (fields.columns[name] for name in layout.fields.get(meaning, ()) if name in fields.columns)
        return [F.coalesce(F.regexp_replace(one.cast("string"), r"^\s+|(\.0)?\s*$", ""), F.lit("")) for one in columns]

    ids, content, details = map(list_values, IDENTITY_MEANINGS)
    id = F.concat(F.lit(""), *ids)
    return [
        F.when(id != "", F.xxhash64(id)).otherwise(F.xxhash64(F.lit(0), *values)).alias(name)
        for name, values in (("content", content), ("details", details))
    ]


def _join_dispositions(fields: Fields, layout: FieldLayout) -> Column:
    """Return NAME=VALUE for each field that may say what became of a row's message, and has no known success."""
    entries = []
    for name in layout.sampled_fields("disposition"):
        if name in fields.columns and not has_known_outcomes(name):
            value = F.trim(F.coalesce(fields.columns[name].cast("string"), F.lit("")))
            entry = F.concat(F.lit(f"{name}="), value, F.lit(DISPOSITION_END))
            entries.append(F.when(~value.rlike(build_success_pattern(name)), entry))
    return F.concat_ws("", *entries)


def _convert_key(key: Column, kind: str) -> _Value | None:
    """Return the keys, with null for an empty one; None if their Spark type, `kind`, is not supported."""
    if kind != "string":
        return _Value(key, F.lit(True)) if kind in INTEGERS else None
    # The first test is much quicker than the expression, and settles most keys.
    has_no_outer_space = (F.ascii(key) > ord(" ")) & (F.ascii(F.right(key, F.lit(1))) > ord(" "))
    is_ascii = (F.octet_length(key) == F.length(key)) & has_no_outer_space
    return _Value(F.nullif(key, F.lit("")), F.is_valid_utf8(key) & (is_ascii | key.rlike(UNCHANGED_KEY)))


def _convert_position(position: Column, kind: str) -> _Value | None:
    """Return the positions as integers. A string is plain only if it is exactly the digits of its number."""
    if kind != "string":
        return _Value(position.cast("bigint"), F.lit(True)) if kind in INTEGERS else None
    number = position.try_cast("bigint")
    return _Value(number, number.cast("string") == position)


def _convert_time(time: Column, kind: str) -> _Value | None:
    """Return times as floats, which order the rows as those of precede's readers do. `kind` is Spark's type."""
    if kind == "timestamp":
        return _Value(F.unix_micros(time) / 1e6, F.lit(True))
    if kind == "timestamp_ntz":
        return _Value(F.timestamp_diff("MICROSECOND", F.lit("1970-01-01").cast(kind), time) / 1e6, F.lit(True))
    if kind in (*INTEGERS, "float", "double"):
        return _Value(time.cast("double"), F.abs(time.cast("double")) < 1e200)
    if kind != "string":
        return None
    number = F.when(time.rlike(r"^\d{1,19}(\.\d{1,9})?$"), time.try_cast("double"))
    with_zone = F.when(time.rlike(r"(Z|[+-]\d\d:\d\d)$"), time).otherwise(F.concat(time, F.lit("Z")))
    seconds = F.coalesce(number, F.when(time.rlike(ISO_TIME), F.unix_micros(with_zone.try_cast("timestamp")) / 1e6))
    return _Value(seconds, seconds.isNotNull())


def _list_shared(combinations: pa.Table) -> list[pa.ChunkedArray]:
    return [combinations[name] for name in combinations.column_names if name.startswith("shared_")]


def _are_plain(combinations: pa.Table, fields: Fields) -> bool:
    """Return whether there are few combinations, and all their rows and values are plain."""
    if not 0 < combinations.num_rows <= MAX_COMBINATIONS or not pc.all(combinations["is_plain"]).as_py():
        return False
    try:
        combinations.validate(full=True)
    except pa.ArrowInvalid:  # Spark passes on strings that are not UTF-8
        return False
    values = (value for column in _list_shared(combinations) for value in pc.unique(column).drop_null().to_pylist())
    return not (fields.is_text and any(re.search(JSON_SURPRISE, value) for value in values))


def _normalise(combinations: pa.Table, shared: list[str], layout: FieldLayout) -> pa.Table:
    """Return one `EVENTS` row for each combination, with the combination's index as its `line`.

    The rules need only know whether there is a key, a position and a time, so the number 1 stands for each of these.
    """
    columns = dict(zip(shared, _list_shared(combinations), strict=True))
    for meaning in OWN:
        for name in layout.fields.get(meaning, [])[:1]:
            columns.setdefault(name, pc.if_else(combinations[f"has_{meaning}"], 1, None))
    events = normalise_table(pa.table(columns), range(combinations.num_rows), 0, "", layout)
    has_zone = pc.if_else(pc.is_valid(events["has_zone"]), combinations["is_zoned"], None)
    return set_columns(events, file=combinations["file"], has_zone=has_zone)


def _varies(column: pa.Array | pa.ChunkedArray) -> bool:
    return not pa.types.is_null(column.type) and len(pc.unique(column)) > 1


def _attach(rows: DataFrame, combinations: pa.Table, chosen: Any, answers: dict[str, Any]) -> DataFrame:
    """Return the rows of the combinations with the `chosen` indices, each with the `answers` for its combination.

    The join has only the columns that vary. The other answers are literals, which Spark does not carry along.
    """
    by = {f"by_{name}": name for name in combinations.column_names if _varies(combinations[name])}
    constants = {}
    for name, column in answers.items():
        if not _varies(column):
            value = column[0].as_py() if len(column) else None
            constants[name] = F.lit(value).cast(format_type(column.type))
    if not by:
        return rows.where(F.lit(len(chosen) > 0)).withColumns(constants)
    columns = {alias: combinations[name].take(chosen) for alias, name in by.items()}
    table = pa.table(columns | {name: column for name, column in answers.items() if name not in constants})
    tests = [  # the plain test is much quicker
        F.col(name).eqNullSafe(F.col(alias)) if table[alias].null_count else F.col(name) == F.col(alias)
        for alias, name in by.items()
    ]
    joined = rows.join(F.broadcast(create_frame(rows.sparkSession, table)), reduce(and_, tests))
    return joined.drop(*by).withColumns(constants)


def _survey(
    logs: Sequence[Log], rows: DataFrame, combinations: pa.Table, events: pa.Table, totals: pa.Table
) -> list[ReadStats]:
    """Return how much of each log was understood, from the number of its rows of each kind of event.

    `totals` has the `count` and the `first` line of each combination.
    """
    answers = {name: events[name] for name in ("kind", "word", "unusable", "has_zone")}
    answers["is_keyed"] = pc.is_valid(events["key"])
    columns = [events["file"], *answers.values(), totals["count"], totals["first"]]
    grouped = pa.table(columns, [*GROUP.names, "count", "first"]).group_by(GROUP.names)
    groups = grouped.aggregate([("count", "sum"), ("first", "min")])
    groups = groups.rename_columns({"count_sum": "count", "first_min": "first"})
    marked = _attach(rows, combinations, np.arange(combinations.num_rows), answers)
    marked = marked.drop("has_key").withColumnRenamed("is_keyed", "has_key")
    return survey_groups(logs, groups.to_pylist(), marked)


def _select_records(rows: DataFrame, combinations: pa.Table, events: pa.Table, rules: SequenceRules) -> Records:
    """Decide which combinations are records and in which ordering groups, and return their rows."""
    # Apply the rules to the combinations, and count the rows of those that are left out, by cause. The `line` of a
    # record is the index of its combination.
    delivering = list_delivering_processes(events)
    left_out = Counter[str]()
    records, _ = select_records(events, rules, delivering)
    sizes = combinations["count"].to_pylist()
    for index in set(range(events.num_rows)) - set(records["line"].to_pylist()):
        _, causes = select_records(events.slice(index, 1), rules, delivering)
        left_out.update(dict.fromkeys(causes, sizes[index]))
    compared = [row for row in records.to_pylist() if row["key"] is not None or not rules.key]
    count = sum(sizes[row["line"]] for row in compared)
    left_out.update(unusable=0, keyless=sum(sizes[index] for index in records["line"].to_pylist()) - count)
    # Give each row the answers for its combination.
    distinct_labels = {one for label in LABELS for one in records[label].to_pylist()}
    codes = {name: code for code, name in enumerate(distinct_labels)}
    answers = {label: pa.array([codes[name] for name in records[label].to_pylist()], pa.int32()) for label in LABELS}
    answers |= {"shared_key": records["key"], "disposition": records["disposition"]}
    frame = _attach(rows, combinations.drop_columns("count"), records["line"], answers)
    # The key comes from each row, unless it is one of the shared fields, as a partition is.
    has_own_key = pc.any(combinations["has_key"]).as_py()
    key = F.col("key" if has_own_key else "shared_key") if rules.key else F.lit(None).cast("string")
    position = F.col("sequence")
    per_row = {"key": key, "value": position.cast("string"), "position": position, "number": position}
    per_row["identity"] = F.xxhash64("content", "details") if rules.compares_details else F.col("content")
    per_row["disposition"] = F.concat_ws("", "disposition", "doubts")
    frame = frame.withColumns(per_row).select(*LABELS, *per_row, "time", "file", "line")
    return Records(frame, count, left_out, _summarise(compared), labels=list(codes))


def _summarise(compared: list[dict[str, Any]]) -> RecordSummary:
    def count_distinct(*names: str) -> int:
        return len({tuple(row[name] for name in names) for row in compared})

    return RecordSummary(
        has_files=count_distinct("file") > 1,
        has_replicas=count_distinct("consumer", "replica") > count_distinct("consumer"),
        has_streams=count_distinct("stream") > 1,
        has_consumers=count_distinct("consumer") > 1,
        shares_replicas=count_distinct("consumer", "replica") > count_distinct("replica"),
        has_numbers=True,
        has_clocks=count_distinct("clock") > 1,
    )
