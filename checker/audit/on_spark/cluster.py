"""Decide whether an audit runs in this process or on Spark, and on which session.

One process is many times quicker than Spark on the same machine. So Spark is used only if the user names a master,
passes a session or a DataFrame, or uses spark-submit, or if the logs do not fit in memory. The rows of a Spark
DataFrame have no order of their own, unlike the lines of a file, so the checks for that are here too.

The memory is estimated from the sizes and first lines of the logs. The factors for NDJSON and for spans in JSON are
peaks that were measured on generated logs, rounded up. The others are cautious guesses.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple, TypeVar

import pyarrow as pa

from precede.checker.spark.configuration import DEFAULT_MEMORY
from precede.checker.spark.masters import check_options, describe_cluster, is_submitted
from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.portable import free_memory
from precede.checker.support.progress import format_bytes
from ..readers import parquet_logs
from ..readers.detection import CLOCKS, JSON, SHIVIZ, SPANS, TRACE
from ..readers.encodings import unpack
from ..readers.row_order import has_own_order
from ..readers.sources import Log, ReadOptions, require_rows

if TYPE_CHECKING:
    from pyspark.sql import DataFrame, SparkSession

MIN_SPARK_MEMORY = 2**30
"""Spark itself needs about so many bytes, so it does not help an audit that needs fewer."""
Result = TypeVar("Result")
SAMPLE_BYTES = 2**22
BYTES_PER_ROW = 450
"""For the columns and arrays that every event has, however short its line."""
BYTES_PER_SPAN = 5000
TEXT_COPIES = 2
OBJECT_FACTORS = {SPANS: 4, JSON: 12, TRACE: 12, SHIVIZ: 12, CLOCKS: 12}
"""The bytes of memory for each byte of text, in the formats whose lines do not tell the number of events.

Spans need about 1.5 in OTLP, and 3.6 in Zipkin's shorter format."""
LIST_FACTOR = 8
"""The same for lines with lists of records, whose number is not known."""


class Cluster(NamedTuple):
    """The user's options for Spark."""

    master: str | None = None  # such as local[4] or spark://HOST:PORT
    memory: int = DEFAULT_MEMORY  # of each executor, in bytes
    spark: SparkSession | None = None  # the caller's session
    frame: DataFrame | None = None  # the DataFrame to audit; the only log is then a sample of its rows
    reason: str | None = None  # why Spark starts, if the user has not asked for it

    def run(self, logs: Sequence[Log], reading: ReadOptions, audit: Callable[[Cluster | None], Result]) -> Result:
        """Call `audit` with None for this process, or with a cluster. If that was not asked for, a note says why.

        Raises UsageError if the options do not suit Spark.
        """
        if self.master or self.session or is_submitted():
            check_options(self.master, self.memory)
            return audit(self)
        needed, free = estimate_memory(logs), free_memory()
        reason = f"one process would need about {format_bytes(needed)} of memory, and {format_bytes(free)} are free"
        if needed <= max(free, MIN_SPARK_MEMORY):
            try:
                return audit(None)
            except (pa.ArrowCapacityError, pa.ArrowInvalid) as error:
                if isinstance(error, pa.ArrowInvalid) and "overflow" not in str(error):
                    raise
                reason = "the values of one field take more than 2 GiB, which is the limit of one process"
            pa.default_memory_pool().release_unused()
        check_options(self.master, self.memory)
        try:
            result = audit(self._replace(reason=reason))
        except EnvironmentProblem as problem:
            raise EnvironmentProblem(f"{problem} (Spark is needed because {reason})") from None
        reading.notes.insert(0, f"Spark was started because {reason}")
        return result

    def require_order(self, logs: Sequence[Log], order: str | None) -> None:
        """Raise UsageError if the audit would rest on the order of the rows of a Spark DataFrame, which has none."""
        if self.frame is None:
            return
        [log] = logs
        require_rows(logs, "the DataFrame")
        if has_own_order(log):
            return
        if order in (None, "merge"):
            raise UsageError(
                'the rows of a Spark DataFrame have no order; give order="time" if a column says when each event '
                'was logged, or sort the DataFrame and give order="lines"'
            )
        if order == "time" and not log.form.layout.sampled_fields("time"):
            raise UsageError('order="time": the DataFrame has no column of times; name it with field={"time": NAME}')

    def has_row_order(self, logs: Sequence[Log], order: str | None) -> bool:
        """Return whether events with equal times have an order: that of their lines, or one that the user confirms."""
        return self.frame is None or order != "time" or logs[0].format == SPANS

    @property
    def session(self) -> SparkSession | None:
        """The caller's session. A DataFrame can be used only in its own."""
        return self.spark if self.frame is None else self.frame.sparkSession

    @property
    def address(self) -> str:
        """The master, or the Spark Connect server."""
        return describe_cluster(self.master, self.session)


def estimate_memory(logs: Sequence[Log]) -> int:
    """Return the peak in bytes. A file that cannot be read counts as empty, since its reader will report it."""
    sizes: dict[object, dict[int, int]] = defaultdict(dict)
    for index, log in enumerate(logs):
        with suppress(OSError):
            sizes[log.table or index][index] = log.path.stat().st_size
    total = 0
    for parts in sizes.values():
        largest = max(parts, key=parts.__getitem__)  # it stands for all parts of its table
        with suppress(OSError, EnvironmentProblem):
            total += _estimate_log(logs[largest]) * sum(parts.values()) // max(parts[largest], 1)
    return total


def _estimate_log(log: Log) -> int:
    factor = LIST_FACTOR if log.form.layout.sought_in_lists else TEXT_COPIES
    if parquet_logs.is_parquet(log.path):
        size, rows = sum(parquet_logs.row_group_sizes(log.path)), parquet_logs.count_rows(log.path)
        return factor * size + rows * (BYTES_PER_SPAN if log.format == SPANS else BYTES_PER_ROW)
    size, lines = _extrapolate_text(log.path)
    return OBJECT_FACTORS[log.format] * size if log.format in OBJECT_FACTORS else factor * size + lines * BYTES_PER_ROW


def _extrapolate_text(path: LogPath) -> tuple[int, int]:
    """Return about how many bytes and lines a text has when it is unpacked."""
    with path.open("rb") as file, unpack(file, path) as source:
        head = source.read(SAMPLE_BYTES)
        scale = path.stat().st_size / max(file.tell(), 1)
    return int(scale * len(head)), int(scale * (head.count(b"\n") or head.count(b"\r")))
