"""Check on Spark that the positions in a consumer's log rise (--sequence), with no Python on the executors.

The check itself is in `sequences.query`. This module gives it the table operations of `sequences.rows`, on DataFrames.
A longer log makes more tasks and not larger ones, even if all its records have one key or one position:

- `running_maxima` cuts large groups into slices.
- An aggregate first reduces the rows of each task, so a frequent value arrives only once from each.
- The right side of each join has one row for each value. It is broadcast if it is small. Otherwise Spark's adaptive
  execution splits the partitions of the left side that a frequent value makes large.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial, reduce
from typing import Any, NamedTuple

from pyspark.sql import Column, DataFrame, SparkSession, Window
from pyspark.sql import functions as F

from ..sequences.query import RecordSummary, run_query
from ..sequences.rules import SequenceCounts, SequenceRules, UnusableValue
from ..tables import DISPOSITION_END
from .frames import Caches, collect_rows, join_on
from .running_maxima import add_running_maxima

RECORDS_PER_SORT = 500_000
"""The rows of an average task. Spark's own choice is millions, which sort a quarter slower. Still smaller sorts gain
nothing, and need more partitions, beyond 200 of which Spark takes a slower way to write a shuffle."""
MAX_BROADCAST_ROWS = 100_000
BYTES_PER_RECORD = 32
"""About how large a record is in a compressed shuffle."""
WHOLE_NUMBER = "decimal(38, 0)"


class Records(NamedTuple):
    """The records with a usable position, and what is known about them.

    `frame` has the columns of `RECORDS`, a `position` that sorts in the order of positions, and its whole `number`.
    """

    frame: DataFrame
    compared: int  # how many are compared: with --key, those that have one
    left_out: Counter[str]  # how many lines are no records, by cause
    summary: RecordSummary
    labels: Sequence[str | None] = ()
    """If consumers, replicas and streams are integers in `frame`, which are quicker to sort: the name of each."""
    place: Sequence[str] = ("file", "line")
    """The columns that identify a record, in the order of the logs. One line may hold a whole batch."""
    first_unusable: UnusableValue | None = None


def check_records(records: Records, rules: SequenceRules, caches: Caches) -> SequenceCounts:
    """Check all records. Raises UsageError if gaps cannot be sought."""
    counts = SequenceCounts(records.compared, left_out=records.left_out, first_unusable=records.first_unusable)
    rules = rules.adapt_to_export(partial(_measure_fall, records.frame))
    # Without an order of the rows, equal times are taken in the most favourable order, and reported.
    by_time = ["time"] if rules.has_row_order else ["time", "position"]
    if rules.merges:
        so_far = Window.partitionBy("file", *rules.group_columns).orderBy(*records.place)
        maxima = {"time": F.max("time").over(so_far), "reached": F.max("position").over(so_far)}
        records, by_time = records._replace(frame=caches.keep(records.frame.withColumns(maxima))), list(maxima)
    order = [*by_time, *records.place] if rules.order == "time" else [*records.place]
    size = records.compared + records.left_out["keyless"]
    usable = SparkRows(records.frame, size, order, records.place, records.labels, caches)
    compared = usable.where(usable["key"].isNotNull()) if rules.key else usable
    with _limit_task_sizes(records.frame.sparkSession, size) if size > RECORDS_PER_SORT else nullcontext():
        run_query(counts, usable, compared, records.summary, rules)
    return counts


def _measure_fall(frame: DataFrame, group: Sequence[str]) -> int:
    """See `SequenceRules.adapt_to_export`."""
    fall = F.signum(F.min_by("time", "line") - F.max_by("time", "line")).alias("fall")
    [total] = collect_rows(frame.groupBy("file", *group).agg(fall).agg(F.sum("fall").alias("fall")))
    return int(total["fall"] or 0)


@contextmanager
def _limit_task_sizes(spark: SparkSession, rows: int) -> Iterator[None]:
    """Have the joins and aggregates of so many rows run in enough tasks. The session may be the user's own."""
    task_bytes = RECORDS_PER_SORT * BYTES_PER_RECORD
    settings = {
        "spark.sql.shuffle.partitions": rows // RECORDS_PER_SORT + 1,
        "spark.sql.adaptive.enabled": "true",
        "spark.sql.adaptive.advisoryPartitionSizeInBytes": task_bytes,
        "spark.sql.adaptive.forceOptimizeSkewedJoin": "true",
        "spark.sql.adaptive.skewJoin.enabled": "true",
        "spark.sql.adaptive.skewJoin.skewedPartitionThresholdInBytes": 2 * task_bytes,
    }
    before = {name: spark.conf.get(name, None) for name in settings if spark.conf.isModifiable(name)}
    try:
        for name in before:
            spark.conf.set(name, str(settings[name]))
        yield
    finally:
        with suppress(Exception):  # the Java process or the server may be gone
            for name, value in before.items():
                if value is None:
                    spark.conf.unset(name)
                else:
                    spark.conf.set(name, value)


@dataclass(frozen=True, eq=False)
class SparkRows:
    """Implements `sequences.rows.Rows`, which describes the methods. `place` and `labels` are as in `Records`."""

    frame: DataFrame
    max_size: int  # there are at most so many rows
    order: Sequence[str]  # the columns that sort them
    place: Sequence[str]
    labels: Sequence[str | None]
    caches: Caches

    def __getitem__(self, name: str) -> Column:
        if name == "number":  # the difference of two may not fit in 64 bits
            return F.col(name).cast(WHOLE_NUMBER)
        return F.struct(*self.order, "value", "disposition") if name == "record" else F.col(name)

    @cached_property
    def size(self) -> int:
        """The number of rows; or only a bound, if that is too small to be worth a job."""
        if self.max_size <= MAX_BROADCAST_ROWS:
            return self.max_size
        return int(collect_rows(self.frame.groupBy().count())[0]["count"])

    def _broadcast_if_small(self, derived: DataFrame) -> DataFrame:
        """Prepare for a join a DataFrame that has about as many rows as this table, or fewer."""
        return derived.hint("broadcast") if self.size <= MAX_BROADCAST_ROWS else derived

    def assign(self, **columns: Column) -> SparkRows:
        return replace(self, frame=self.frame.withColumns(columns))

    def choose(self, condition: Column, if_true: Any, if_false: Any) -> Column:
        return F.when(condition, if_true).otherwise(if_false)

    def where(self, condition: Column) -> SparkRows:
        return replace(self, frame=self.frame.where(condition))

    def cache(self) -> SparkRows:
        """Return the same rows, kept on the executors' disks."""
        return replace(self, frame=self.caches.keep(self.frame))

    def scan(self, group: Sequence[str], maxima: Mapping[str, str], by: Sequence[str] = ()) -> SparkRows:
        """Add running maxima, and `is_first`. The shuffle carries only the columns that these need."""
        order = list(dict.fromkeys([*by, *self.order]))
        rows = self.frame.select(*dict.fromkeys([*group, *order, *maxima.values()]))
        rows = add_running_maxima(rows, group, order, maxima, self.max_size, RECORDS_PER_SORT)
        return replace(self, frame=rows.withColumn("is_first", self[next(iter(maxima))].isNull()))

    def restore(self, records: SparkRows) -> SparkRows:
        """Add the other columns of `records`."""
        own = self.frame.drop(*(name for name in records.frame.columns if name not in self.place))
        joined = join_on(records.frame, self._broadcast_if_small(own), self.place)
        return replace(self, frame=joined, max_size=self.size)

    def narrow(self, other: SparkRows, group: Sequence[str], positions: Sequence[str] = ()) -> SparkRows:
        """Return the rows whose hash occurs in `other`. A join by one number is quicker than one by all columns."""
        wanted, columns = other.frame.select(*group), [*group]
        if positions:
            wanted = other.frame.select(*group, F.explode(F.array(*positions)).alias("position"))
            columns.append("position")
        hashes = other._broadcast_if_small(wanted.distinct().select(F.xxhash64(*columns).alias("wanted")))
        matching = self.frame.join(hashes, F.xxhash64(*columns) == F.col("wanted"), "left_semi")
        narrowed = replace(self, frame=matching).cache()
        return replace(narrowed, max_size=narrowed.size)

    def look_up(self, name: str, records: SparkRows, group: Sequence[str], position: str) -> SparkRows:
        """Add as `name` the first of `records` in each row's group that has the value of its column `position`."""
        groups = records.frame.groupBy(*group, F.col("position").alias(position))
        firsts = records._broadcast_if_small(groups.agg(F.min(self["record"]).alias(name)))
        return replace(self, frame=join_on(self.frame, firsts, [*group, position], "left"))

    def has_other_disposition(self, earlier: str) -> Column:
        """Return whether the record in the column `earlier` has a status, other than success, that the row lacks."""
        texts = (F.coalesce(one, F.lit("")) for one in (self[earlier]["disposition"], self["disposition"]))
        return F.size(F.array_except(*(F.split(text, DISPOSITION_END) for text in texts))) > 0

    def merge(self, others: Sequence[SparkRows], by: str) -> SparkRows:
        """Unite the tables. Of several rows for one record, keep that with the least value of `by`."""
        parts = [self, *others]
        shared = self.frame.columns
        for other in others:
            shared = [name for name in shared if name in other.frame.columns]
        united = reduce(lambda first, second: first.union(second), (part.frame.select(*shared) for part in parts))
        ranked = united.withColumn("rank", F.row_number().over(Window.partitionBy(*self.place).orderBy(by)))
        return replace(self, frame=ranked.where("rank = 1").drop("rank"), max_size=sum(one.max_size for one in parts))

    def sum(self, *columns: Column) -> list[int]:
        """Return the sum of each column, from one job."""
        terms = self.frame.select(*(column.alias(f"term_{index}") for index, column in enumerate(columns)))
        totals = (F.count_if(name) if kind == "boolean" else F.sum(name) for name, kind in terms.dtypes)
        [row] = collect_rows(terms.agg(*totals))
        return [int(total or 0) for total in row.values()]

    def list_ranges(self, group: Sequence[str], within: Sequence[str], limit: int) -> list[dict[str, Any]]:
        bounds = F.min("number").alias("lowest"), F.max("number").alias("highest")
        ranges = self.frame.groupBy(*group).agg(*bounds, F.count_distinct("number").alias("size"))
        divided = ranges.groupBy(*within).count().where("count > 1").drop("count")
        return collect_rows(join_on(ranges, divided, within).limit(limit))

    def list_keys(self, limit: int) -> list[str]:
        keys = self.frame.select(self["key"].cast("string")).dropna().distinct()
        return [row["key"] for row in self._collect_first(keys, ["key"], limit)]

    def list_pairs(self, other: str, limit: int) -> list[tuple[dict[str, Any], dict[str, Any]]]:
        names = [name for name in ("consumer", "source", "stream", "stage", "value") if name in self.frame.columns]
        shown = self.frame.select(*names, self["key"].cast("string"), *self.place, other)
        rows = self._collect_first(shown, self.place, limit)
        labelled = ("consumer", "stream") if self.labels else ()
        return [(row | {name: self.labels[row[name]] for name in labelled}, row[other]) for row in rows]

    def _collect_first(self, rows: DataFrame, order: Sequence[str], limit: int) -> list[dict[str, Any]]:
        """Return the first of some distinct rows. Spark alone would send `limit` rows from each task to one task."""
        size, rows_per_task = self.max_size, max(RECORDS_PER_SORT, 4 * limit)
        while size > rows_per_task:
            tasks = size // rows_per_task + 1
            share = Window.partitionBy(F.pmod(F.xxhash64(*order), F.lit(tasks))).orderBy(*order)
            rows = rows.withColumn("rank", F.row_number().over(share)).where(F.col("rank") <= limit).drop("rank")
            size = tasks * limit
        return collect_rows(rows.orderBy(*order).limit(limit))
