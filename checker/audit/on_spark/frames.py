"""The DataFrame operations that the steps of an audit on Spark share.

They cache results, convert Arrow's types to Spark's, run Python functions on Arrow tables in the executors, and fetch
small results. All of them work over Spark Connect too, which offers no SparkContext and so no RDDs.
"""

import gc
import json
import math
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import lru_cache
from typing import Any

import pyarrow as pa
from pyspark import StorageLevel
from pyspark.sql import Column, DataFrame, SparkSession
from pyspark.sql import functions as F

from precede.checker.spark.connect import is_connect
from precede.checker.spark.session import collect_as_arrow
from precede.checker.spark.shipping import ship
from precede.checker.support.garbage_collection import collect_garbage_rarely
from precede.checker.support.portable import reuse_freed_memory

SPARK_TYPES = {
    pa.string(): "string", pa.large_string(): "string", pa.binary(): "binary", pa.bool_(): "boolean",
    pa.int8(): "tinyint", pa.int16(): "smallint", pa.int32(): "int", pa.int64(): "bigint", pa.float32(): "float",
    pa.float64(): "double",
}  # fmt: skip
BATCH_ROWS = 50_000
DEFAULT_TASKS = 200
PARTS_PER_TASK = 8
"""Starting a task in Python often takes as long as the work on a partition or a split. A task holds one at a time."""
RESULTS = pa.schema([("index", pa.int64()), ("json", pa.string())])
TableFunction = Callable[[Iterator[pa.RecordBatch]], Iterable[pa.Table]]


class Caches(ExitStack):
    """The DataFrames that an audit keeps on the executors' disks, until it ends.

    Spark computes the part of a lost executor again, so every step must give the same rows each time.
    """

    def keep(self, frame: DataFrame) -> DataFrame:
        """Return a DataFrame that is computed only once."""

        def drop() -> None:
            with suppress(Exception):  # the Java process or the server may be gone
                frame.unpersist()

        self.callback(drop)
        return frame.persist(StorageLevel.DISK_ONLY)


def quote(name: str) -> str:
    """Return a column's name as Spark's SQL spells it, so that a dot in it does not mean a nested field."""
    return "`{}`".format(name.replace("`", "``"))


def format_type(kind: pa.DataType) -> str:
    """Return an Arrow type in Spark's SQL. Raises KeyError if Spark has none like it."""
    if pa.types.is_list(kind):
        return f"array<{format_type(kind.value_type)}>"
    if pa.types.is_map(kind):
        return f"map<{format_type(kind.key_type)}, {format_type(kind.item_type)}>"
    if pa.types.is_dictionary(kind):
        return format_type(kind.value_type)
    if pa.types.is_timestamp(kind) and kind.unit != "ns":
        return "timestamp" if kind.tz else "timestamp_ntz"
    if pa.types.is_struct(kind):
        return f"struct<{format_schema(kind)}>"
    return SPARK_TYPES[kind]


def format_schema(fields: Iterable[pa.Field]) -> str:
    """Return an Arrow schema in Spark's SQL."""
    return ", ".join(f"{quote(field.name)} {format_type(field.type)}" for field in fields)


def create_frame(spark: SparkSession, table: pa.Table) -> DataFrame:
    """Send a table of the driver to Spark."""
    if not table.num_rows:
        return spark.createDataFrame([], format_schema(table.schema))
    return spark.createDataFrame(table.combine_chunks())  # Spark drops everything after an empty chunk


def map_tables(frame: DataFrame, function: TableFunction, schema: pa.Schema) -> DataFrame:
    """Have the executors turn the batches of each partition into tables with `schema`."""

    def run(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        with collect_garbage_rarely(), _share_one_heap():
            for table in function(batches):
                for start in range(0, table.num_rows, BATCH_ROWS):
                    part = table.slice(start, BATCH_ROWS).select(schema.names)
                    yield from part.cast(schema).combine_chunks().to_batches()
        _freeze_modules(len(sys.modules))

    return frame.mapInArrow(ship(frame.sparkSession, run), format_schema(schema))  # type: ignore[arg-type]


@contextmanager
def _share_one_heap() -> Iterator[None]:
    """Let Arrow and NumPy reuse what the other has freed. Fresh pages from the system cost a third of a task's time."""
    pool = pa.default_memory_pool()
    reuse_freed_memory()
    pa.set_memory_pool(pa.system_memory_pool())
    try:
        yield
    finally:
        pa.set_memory_pool(pool)


@lru_cache(1)
def _freeze_modules(count: int) -> None:
    """Hide all present objects from the garbage collector, whenever the `count` of imported modules has changed.

    PySpark collects garbage after each task. Traversing the libraries would take longer than many a task does.
    """
    gc.collect()
    gc.freeze()


def map_events(events: DataFrame, function: TableFunction, schema: pa.Schema) -> DataFrame:
    """Like `map_tables`, for rows with the columns of `tables.EVENTS`.

    Unknown destinations arrive as an empty list in place of null, which means the same. Spark takes quadratic time in
    the rows of a batch to convert a column of lists that are all null.
    """
    return map_tables(events.withColumn("destinations", F.coalesce("destinations", F.array())), function, schema)


def count_tasks(spark: SparkSession, parts: int) -> int:
    """Return among how many tasks to divide some parts of a job, so that each core gets equally many tasks."""
    cores = _count_cores(spark)
    return max(1, min(parts, cores * math.ceil(parts / (cores * PARTS_PER_TASK))))


def _count_cores(spark: SparkSession) -> int:
    """Return how many tasks should run at once. A cluster may grow on demand, so there its setting decides."""
    if not is_connect(spark) and str(spark.sparkContext.master).startswith("local"):
        return spark.sparkContext.defaultParallelism
    configured = str(spark.conf.get("spark.sql.shuffle.partitions"))
    return int(configured) if configured.isdecimal() else DEFAULT_TASKS


def run_tasks(
    spark: SparkSession,
    count: int,
    task: Callable[[int], Iterable[pa.Table]],
    schema: pa.Schema,
    *,
    are_short: bool = False,
) -> DataFrame:
    """Return the rows that `count` tasks produce, each from its number. Several short ones share a Spark task."""

    def run(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
        for batch in batches:
            for number in batch["id"].to_pylist():
                yield from task(number)

    tasks = count_tasks(spark, count) if are_short else max(count, 1)
    return map_tables(spark.range(0, count, 1, tasks), run, schema)


def compute_each(spark: SparkSession, function: Callable[[Any], Any], items: Sequence[Any], tasks: int) -> list[Any]:
    """Have so many tasks apply a function to each item, and return the results, which travel as JSON."""

    def run(task: int) -> Iterator[pa.Table]:
        indices = list(range(task, len(items), tasks))
        yield pa.table([indices, [json.dumps(function(items[index])) for index in indices]], schema=RESULTS)

    rows = collect_rows(run_tasks(spark, tasks, run, RESULTS)) if items else []
    return [json.loads(row["json"]) for row in sorted(rows, key=lambda row: row["index"])]


def is_empty(frame: DataFrame) -> bool:
    """Return whether a DataFrame has no row. Ctrl-C cancels the job."""
    return not collect_as_arrow(frame.selectExpr("1").limit(1)).num_rows


def collect_rows(frame: DataFrame) -> list[dict[str, Any]]:
    """Return the rows of a small DataFrame."""
    rows: list[dict[str, Any]] = collect_as_arrow(frame).to_pylist()
    return rows


def join_on(left: DataFrame, right: DataFrame, columns: Iterable[str], how: str = "inner") -> DataFrame:
    """Join by columns in which null equals null. They appear once in the result."""
    renamed = {name: f"other_{name}" for name in columns}
    condition: Column = F.lit(True)
    for name, other in renamed.items():
        condition &= F.col(name).eqNullSafe(F.col(other))
    return left.join(right.withColumnsRenamed(renamed), condition, how).drop(*renamed.values())
