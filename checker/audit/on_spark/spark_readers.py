"""Read logs with Spark's own readers, without Python on the executors, and number each line or row.

An audit reports each finding with its file and line, and relies on the order of the lines. Spark's readers give
neither, so this module adds the columns `FILE` and `LINE`. They also skip or decompress files by their names, and know
only UTF-8. `choose_readable` picks the logs for which that makes no difference; the others are read through `splits`.
"""

import gzip
import re
from collections.abc import Sequence
from itertools import groupby
from pathlib import Path, PurePath
from typing import Any
from urllib.parse import unquote, urlsplit

import pyarrow as pa
from pyspark.sql import Column, DataFrame, SparkSession
from pyspark.sql import functions as F

from precede.checker.spark.remote_files import to_pure_path
from precede.checker.spark.same_files import guard_scan
from precede.checker.spark.session import GLOB_CHARACTERS
from precede.checker.support.errors import EnvironmentProblem
from ..readers import encodings, parquet_logs
from ..readers.folders import is_hidden
from ..readers.sources import Log
from .frames import Caches, collect_rows, create_frame, format_schema, quote
from .splits import can_cut_at_lines

FILE, LINE = "precede_file", "precede_line"
"""The columns for the index of the log, and for the line or row from 1. No log is likely to use these names."""
NO_FILE_SYSTEM = re.compile(r"No FileSystem for scheme|ClassNotFoundException|NoClassDefFoundError")
ROWS_PER_PARTITION = 2**33
"""`monotonically_increasing_id` gives each partition a range of this size."""


def choose_readable(spark: SparkSession, logs: Sequence[Log]) -> list[Log]:
    """Return the logs from which Spark's readers get the same lines or rows as precede's. Raises OSError."""
    readable = [log for log in logs if _is_readable(log)]
    examples = {getattr(log.path, "scheme", ""): log for log in readable}
    schemes = {scheme for scheme, log in examples.items() if not scheme or _has_file_system(spark, log)}
    return [log for log in readable if getattr(log.path, "scheme", "") in schemes]


def _is_readable(log: Log) -> bool:
    path = _absolute_path(log)
    if is_hidden(path.name) or path.name.startswith("_") or ".." in path.parts:
        return False
    if set(str(path)) & GLOB_CHARACTERS or not str(path).isprintable():
        return False
    if parquet_logs.is_parquet(log.path):
        return True
    if not can_cut_at_lines(log):
        return False
    if not path.name.lower().endswith(encodings.COMPRESSION_SUFFIXES):  # Spark goes by the name alone
        return encodings.is_splittable(log.path, log.encoding)
    with log.path.open("rb") as file:
        is_gzip = path.suffix == ".gz" and file.peek(2).startswith(encodings.GZIP_MAGIC)
        return is_gzip and encodings.has_separate_lines(gzip.GzipFile(fileobj=file).peek(64), log.encoding)


def _absolute_path(log: Log) -> PurePath:
    return to_pure_path(log.path.absolute())


def _has_file_system(spark: SparkSession, log: Log) -> bool:
    """Return whether Spark has the Java libraries for the place of a log. Any other failure is Spark's to raise."""
    try:
        return bool(spark.read.text(_to_uri(log)).columns)
    except Exception as error:
        if NO_FILE_SYSTEM.search(str(error)):
            return False
        raise


def _to_uri(log: Log) -> str:
    """Return a log's URI with its scheme, since a cluster may have another default file system."""
    return f"file://{log.path.absolute()}" if isinstance(log.path, Path) else str(log.path)


def read_lines(spark: SparkSession, logs: Sequence[Log]) -> DataFrame:
    """Return the lines of text logs as `value`, with `FILE` and `LINE`. A first job counts the lines of each block.

    Both jobs must cut the files alike, which `job.SPARK_SETTINGS` ensures whatever the number of executors.
    """
    lines = spark.read.text(list(map(_to_uri, logs))).select(
        "value",
        F.col("_metadata.file_path").alias("path"),
        F.col("_metadata.file_block_start").alias("block"),
        F.monotonically_increasing_id().alias("id"),
    )
    lines = guard_scan(lines, [log.path for log in logs])
    # The ids are consecutive within a block. So a line's number is its id plus an offset for its block.
    blocks = collect_rows(lines.groupBy("path", "block").agg(F.min("id").alias("id"), F.count("*").alias("lines")))
    numbers = _number_files(logs, {block["path"] for block in blocks})
    offsets = []
    for path, parts in groupby(sorted(blocks, key=lambda one: (one["path"], one["block"])), lambda one: one["path"]):
        line = 1
        for part in parts:
            offsets.append({"path": path, "block": part["block"], FILE: numbers[path], "offset": line - part["id"]})
            line += part["lines"]
    numbered = lines.join(F.broadcast(create_frame(spark, pa.Table.from_pylist(offsets))), ["path", "block"], "left")
    line_number = _require(F.col("id") + F.col("offset"), "a log changed while it was read")
    return numbered.select("value", F.col(FILE).cast("int"), line_number.alias(LINE))


def read_rows(spark: SparkSession, logs: Sequence[Log], columns: pa.Schema) -> DataFrame | None:
    """Return some columns of Parquet logs, with `FILE` and `LINE`; None if Spark would not keep one of their types."""
    try:
        rows = spark.read.schema(format_schema(columns)).parquet(*map(_to_uri, logs))
    except KeyError:
        return None
    selected = [*(F.col(quote(name)) for name in columns.names), (F.col("_metadata.row_index") + 1).alias(LINE)]
    paths = [log.path for log in logs]
    if len(logs) == 1:
        return guard_scan(rows.select(*selected, F.lit(logs[0].number).alias(FILE)), paths)
    numbers = _number_files(logs, set(rows.inputFiles()))
    table = pa.table({"precede_path": list(map(_drop_authority, numbers)), FILE: list(numbers.values())})
    located = guard_scan(rows.select(*selected, F.col("_metadata.file_path").alias("precede_path")), paths)
    numbered = located.join(F.broadcast(create_frame(spark, table)), "precede_path", "left").drop("precede_path")
    return numbered.withColumn(FILE, _require(F.col(FILE).cast("int"), "Spark names a log in an unknown way"))


def _drop_authority(uri: str) -> str:
    """Spell a file's URI as the column `_metadata.file_path` does."""
    return re.sub(r"^file:///", "file:/", uri)


def _require(column: Column, message: str) -> Column:
    """Return a column that fails the job where it would be null."""
    return F.coalesce(column, F.raise_error(f"{EnvironmentProblem.__module__}.EnvironmentProblem: {message}"))


def _number_files(logs: Sequence[Log], uris: set[str]) -> dict[str, int]:
    """Return the index of the log for each URI as Spark spells it. Raises EnvironmentProblem unless they match."""
    known = {(getattr(log.path, "server", ""), str(_absolute_path(log))): log.number for log in logs}
    numbers = {}
    for uri in uris:
        server, path = urlsplit(uri).netloc, unquote(urlsplit(uri).path)
        numbers[uri] = known.get((server, path), known.get(("", path), -1))  # Spark names the default server of HDFS
    matched = set(numbers.values())
    for log in logs:
        if log.number not in matched:
            raise EnvironmentProblem(f"{log.path}: Spark did not find this log, or found nothing in it")
    return numbers


def number_rows(frame: DataFrame, columns: Sequence[str], caches: Caches) -> DataFrame:
    """Return some columns of the user's DataFrame, with `FILE` and `LINE` in the order of its partitions and rows.

    The rows are kept on the executors, because Spark may order them differently in each job.
    """
    rows = caches.keep(frame.select(*map(quote, columns), F.monotonically_increasing_id().alias(LINE)))
    partition = F.shiftright(F.col(LINE), ROWS_PER_PARTITION.bit_length() - 1).alias("precede_partition")
    offsets: list[dict[str, Any]] = []
    line = 1
    for one in collect_rows(rows.groupBy(partition).count().orderBy("precede_partition")):
        number = one["precede_partition"]
        offsets.append({"precede_partition": number, "precede_offset": line - number * ROWS_PER_PARTITION})
        line += one["count"]
    schema = pa.schema([("precede_partition", pa.int64()), ("precede_offset", pa.int64())])
    table = F.broadcast(create_frame(frame.sparkSession, pa.Table.from_pylist(offsets, schema)))
    numbered = rows.select("*", partition).join(table, "precede_partition", "left")
    line_number = _require(F.col(LINE) + F.col("precede_offset"), "the DataFrame changed while it was read")
    return numbered.select(*map(quote, columns), line_number.alias(LINE), F.lit(0).alias(FILE))
