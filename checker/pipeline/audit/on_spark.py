"""Run an audit on Spark: the workers read NDJSON and Parquet logs, group the events by execution and audit each group.

An execution of more than `LARGEST` events would not fit in a worker, so the driver extracts each such execution from
the normalised events and audits it locally. The driver also reads logs of other formats and encodings, and passes their
events to Spark.
"""

from __future__ import annotations

import tempfile
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import parquet

from ...errors import EnvironmentProblem
from ...version import TOOL
from ..places import SHARED, Place, entries, remove, source_of
from ..session import spark_session
from ..workers import check_version, in_one_line, warning_without_workers
from .accounts import COLUMNS, Survey
from .auditing import LONG, Wanted, audit
from .readers.detection import NDJSON
from .sources import Log, Reading, nothing_read, read_usable
from .splits import Split, count_lines, number_lines, pack, read_split, split_log
from .store import READING
from .tables import EVENTS, PARTS, PASSED

if TYPE_CHECKING:
    from pyspark.sql import DataFrame, SparkSession

LARGEST = 2_000_000
BATCH_EVENTS = 8_000_000
BATCH = 5000
SETTINGS = {
    "spark.sql.execution.arrow.maxRecordsPerBatch": "100000",
    "spark.sql.shuffle.partitions": "16",
    "spark.sql.adaptive.enabled": "true",
    "spark.sql.files.maxPartitionBytes": str(32 * 2**20),
}


def audited_by_spark(
    survey: Survey,
    wanted: Wanted,
    done: set[str],
    master: str | None,
    memory: int,
    scratch: Place | None,
    progress: Callable[[str], None],
    host: SparkSession | None = None,
) -> Iterator[list[dict[str, Any]]]:
    """Audit the executions not in `done`, and yield batches of `PARTS` rows. Spark stores the parsed events in a folder
    under `scratch` (None: a temporary folder), which all workers of a cluster must share. Raises EnvironmentProblem or
    UsageError."""
    from py4j.protocol import Py4JError  # type: ignore[import-untyped]
    from pyspark.errors import PySparkException

    progress("starting Spark")
    with tempfile.TemporaryDirectory(prefix="precede-") as temporary:
        folder = (scratch or Path(temporary)).absolute() / f"{READING}{uuid.uuid4().hex}"
        try:
            with (
                spark_session("audit", master, memory, SETTINGS, host) as spark,
                warning_without_workers(spark.sparkContext),
            ):
                try:
                    yield from _audited(spark, survey, wanted, done, folder, progress)
                except (PySparkException, Py4JError) as error:
                    raise EnvironmentProblem(in_one_line(error)) from None
        finally:
            with suppress(OSError):
                remove(folder)


def _stored(events: DataFrame, folder: Place) -> list[Place]:
    """Have the workers write the events, and return the files. Raises EnvironmentProblem if any event is missing."""
    from pyspark.sql import Observation
    from pyspark.sql import functions as F

    told = Observation()
    events.observe(told, F.count("*").alias("events")).write.parquet(_uri(folder))
    files = entries(folder, "[!._]*.parquet")
    written, arrived = told.get["events"], sum(parquet.read_metadata(source_of(file)).num_rows for file in files)
    if written != arrived:
        raise EnvironmentProblem(
            f"{folder.parent}: of the {written:,} events that Spark's workers wrote, {arrived:,} are there: {SHARED} "
            "(--out names it)"
        )
    return files


def _read(files: list[Place], columns: list[str]) -> Iterator[pa.RecordBatch]:
    for file in files:
        with parquet.ParquetFile(source_of(file)) as opened:
            yield from opened.iter_batches(columns=columns)


def _audited(
    spark: SparkSession,
    survey: Survey,
    wanted: Wanted,
    done: set[str],
    folder: Place,
    progress: Callable[[str], None],
) -> Iterator[list[dict[str, Any]]]:
    progress("Spark reads the logs")
    stored = _stored(_all_events(spark, survey.logs, survey.reading), folder)
    wanted = wanted._replace(doubted=survey.count(_read(stored, COLUMNS)))
    reader = spark.read.option("__globPaths__", "false")  # --out may have brackets and colons in its name
    events = reader.parquet(_uri(folder)).where(f"kind != {PASSED}")
    if survey.joined:
        events = events.replace(list(survey.joined), list(survey.joined.values()), ["execution"])
    counts = [(row["execution"], row["count"]) for row in events.groupBy("execution").count().collect()]
    left = sorted((name, count) for name, count in counts if name not in done)
    finished = len(counts) - len(left)
    wanted = wanted._replace(long=sum(count for _, count in counts) > LONG)
    for names in _batches(left):
        progress(f"{finished:,} of {len(counts):,} executions")
        yield _small(spark, events, names, wanted)
        finished += len(names)
    for name, count in left:
        if count > LARGEST:
            progress(f"{finished:,} of {len(counts):,} executions, now one of {count:,} events")
            parts = [name, *(old for old, new in survey.joined.items() if new == name)]
            batches = _read(stored, EVENTS.names)
            table = pa.Table.from_batches(b.filter(pc.is_in(b["execution"], pa.array(parts))) for b in batches)
            yield [audit(name, _sorted(table), wanted)]
            finished += 1


def _batches(left: Sequence[tuple[str, int]]) -> Iterator[list[str]]:
    """Group the executions that fit in a worker into batches, each of which is audited and stored as a unit."""
    names: list[str] = []
    events = 0
    for name, count in left:
        if count > LARGEST:
            continue
        if names and (events + count > BATCH_EVENTS or len(names) >= BATCH):
            yield names
            names, events = [], 0
        names.append(name)
        events += count
    if names:
        yield names


def _small(spark: SparkSession, events: DataFrame, names: list[str], wanted: Wanted) -> list[dict[str, Any]]:
    from pyspark.sql.pandas.types import from_arrow_schema

    chosen = spark.createDataFrame(pa.table({"execution": pa.array(names, pa.string())}))
    found = events.join(chosen.hint("broadcast"), "execution", "left_semi")

    def audit_group(group: pa.Table) -> pa.Table:
        check_version(TOOL)  # Spark sends the driver's value with this function
        table = _sorted(group)
        return pa.Table.from_pylist([audit(table["execution"][0].as_py(), table, wanted)], schema=PARTS)

    result = found.groupBy("execution").applyInArrow(audit_group, from_arrow_schema(PARTS))
    rows: list[dict[str, Any]] = result.toArrow().to_pylist()
    return rows


def _sorted(table: pa.Table) -> pa.Table:
    """Sort `EVENTS` rows by file and line."""
    table = table.select(EVENTS.names).cast(EVENTS)
    place = np.lexsort((table["line"].to_numpy(), table["file"].to_numpy()))
    return table.take(place)


def _all_events(spark: SparkSession, logs: Sequence[Log], reading: Reading) -> DataFrame:
    """Return the `EVENTS` rows of all logs as a DataFrame."""
    splits = [split for log in logs if log.path not in reading.piped for split in split_log(log)]
    parts = [_read_splits(spark, splits)] if splits else []
    distributed = {split.log.number for split in splits}
    if here := [table for log in logs if log.number not in distributed for table in read_usable(log, reading)]:
        parts.append(spark.createDataFrame(pa.concat_tables(here)).select(*EVENTS.names))
    if not parts:
        raise nothing_read(reading)
    return parts[0].unionByName(parts[1]) if len(parts) > 1 else parts[0]


def _read_splits(spark: SparkSession, splits: list[Split]) -> DataFrame:
    """Have the workers read the splits as `EVENTS` rows. If a text log has several splits, a first job counts lines."""
    from pyspark.sql.pandas.types import from_arrow_schema

    tasks = list(pack([split.size for split in splits]))
    if any(split.extent.start and split.log.format == NDJSON for split in splits):
        counts = spark.sparkContext.parallelize(splits, len(tasks)).map(count_lines).collect()
        splits = list(number_lines(splits, counts))

    def read(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        check_version(TOOL)
        for index in (index for batch in batches for task in batch["id"].to_pylist() for index in tasks[task]):
            for table in read_split(splits[index]):
                yield from table.combine_chunks().to_batches()

    return spark.range(len(tasks), numPartitions=len(tasks)).mapInArrow(read, from_arrow_schema(EVENTS))


def _uri(place: Place) -> str:
    """Return the path as a URI with its scheme, since a cluster may have a different default file system."""
    return f"file://{place.absolute()}" if isinstance(place, Path) else str(place)
