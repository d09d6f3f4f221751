"""Times `precede audit`, which finds messages that were delivered out of order, on Spark (`precede bench --audit`).

`audit_workloads` generates a log with known, planted violations, so each run can also be checked for finding exactly
those. The audit is compared with a plain Spark job that parses the same files and runs one window. The cases are:

- "spans": OpenTelemetry spans of a shop, in which the messages about one order must be handled in causal order.
- "clocks": the same messages as NDJSON, with the vector clocks of eight processes.
- "sequence": a consumer's log, in which the offsets of each key must rise.
- "frequent-key": the same with a single key, which the window cannot spread over workers.

One Spark session serves all sizes, after a small run that warms it up.
"""

import json
import os
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from threading import Event, Thread
from typing import TYPE_CHECKING

import psutil

from precede.checker.audit.handlers.handler_order import OrderRules
from precede.checker.audit.on_spark.cluster import Cluster
from precede.checker.audit.on_spark.job import LOCAL_SETTINGS, SPARK_SETTINGS
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.audit.runner import AuditRequest, run_audit
from precede.checker.audit.sequences.rules import REGRESSION, SequenceRules
from precede.checker.audit.sequences.runner import audit_sequences
from precede.checker.spark.session import spark_session
from precede.checker.support.files import temporary_folder
from .audit_workloads import KEY_ATTRIBUTE, ROWS_PER_KEY, Saver, save_text, write_clocks, write_offsets, write_spans

if TYPE_CHECKING:
    from pyspark.sql import Column, DataFrame, SparkSession

STANDALONE_MASTER = "local-cluster[2,1,2048]"
"""A standalone master and two workers in the driver's Java process. Their executors are processes of their own."""
WARM_UP_SIZE = 500_000
SAMPLE_SECONDS = 0.2
EVENT_LOG_SETTINGS = {
    "spark.eventLog.enabled": "true",
    "spark.eventLog.compress": "false",
    "spark.eventLog.rolling.enabled": "false",
    "spark.sql.maxPlanStringLength": "1000",  # each change of a plan is logged
}
_ATTRIBUTES = "attributes array<struct<key string, value struct<stringValue string, intValue string>>>"
_SPAN_FIELDS = (
    "traceId string, spanId string, parentSpanId string, name string, kind int, startTimeUnixNano string, "
    "endTimeUnixNano string, status struct<code int>, links array<struct<traceId string, spanId string>>"
)
EXPORT_SCHEMA = (
    f"resourceSpans array<struct<resource struct<{_ATTRIBUTES}>, "
    f"scopeSpans array<struct<spans array<struct<{_SPAN_FIELDS}, {_ATTRIBUTES}>>>>>>"
)
CLOCKS_SCHEMA = (
    "time long, process string, kind string, message string, topic string, key string, clock map<string, long>"
)
CLOCKS_FIELDS = {"key": "key", "clock": "clock"}
"""In a log with message ids, the audit checks the clocks only if their field is named."""
Search = Callable[["SparkSession", Path], list[str]]
"""Returns the key of each violation in a log."""


@dataclass
class AuditTiming:
    """One run of `tool` on one log. `size` counts the bytes of uncompressed text, or else the rows.

    `start` is in seconds since 1970, the other times are durations in seconds, and memory is in resident bytes.
    """

    tool: str
    size: int
    start: float = field(default_factory=time.time)
    seconds: float = 0.0
    cpu_seconds: float = 0.0
    """Of this process and its descendants, which include the executors only with a local master."""
    driver_memory: int = 0
    """The peak of Python and Java together."""
    worker_memory: int = 0
    """The peak of the largest Python worker among the descendants."""
    longest_task: float = 0.0
    is_exact: bool = False
    """Whether it found each planted violation once, and nothing else."""
    shuffled: int = 0
    """The bytes that tasks wrote for shuffles, after compression."""


def measure_audits(
    case: str, sizes: Sequence[int], master: str, progress: Callable[[str], None], save: Saver = save_text
) -> list[AuditTiming]:
    """Run a case at each size. `save` stores spans and clocks. The workers must see the temporary folder.

    Raises UsageError or EnvironmentProblem.
    """
    searches: dict[str, Search] = {"window query": _query_offsets, "precede": _audit_offsets}
    if case == "spans":
        searches = {"window query": _query_spans, "precede": partial(_audit_orders, {"key": KEY_ATTRIBUTE})}
    elif case == "clocks":
        searches = {"window query": _query_clocks, "precede": partial(_audit_orders, CLOCKS_FIELDS)}
    timings = []
    with temporary_folder() as folder:
        (events := Path(folder, "events")).mkdir()
        settings = SPARK_SETTINGS | LOCAL_SETTINGS | EVENT_LOG_SETTINGS | {"spark.eventLog.dir": events.as_uri()}
        progress("starting Spark")
        with spark_session("bench", master, settings=settings) as spark:
            for number, size in enumerate([min(WARM_UP_SIZE, *sizes), *sizes]):
                progress(f"writing a log of size {size:,}")
                planted = _write_log(case, log := Path(folder, f"log-{number}"), size, save)
                _flush(log)
                for tool, search in searches.items():
                    progress(f"{tool} on size {size:,}")
                    with _measure(timing := AuditTiming(tool, size)):
                        timing.is_exact = sorted(search(spark, log)) == sorted(planted)
                    timings.append(timing)
                if log.is_dir():
                    shutil.rmtree(log)
                log.unlink(missing_ok=True)
        _add_task_metrics(timings, events)
    return timings[len(searches) :]  # without the warm-up


def _flush(log: Path) -> None:
    """Wait until a log is on disk, so that the first tool does not compete with its writing."""
    for path in log.iterdir() if log.is_dir() else [log]:
        with path.open("r+b") as file:
            os.fsync(file.fileno())


def _write_log(case: str, path: Path, size: int, save: Saver) -> set[str]:
    """Write the log of a case, and return the keys with a planted violation."""
    if case == "spans":
        return write_spans(path, size, save)
    if case == "clocks":
        return write_clocks(path, size, save)
    return write_offsets(path, size, keys=1 if case == "frequent-key" else max(size // ROWS_PER_KEY, 1))


def _audit_orders(fields: dict[str, str], spark: SparkSession, log: Path) -> list[str]:
    """Return the keys that the audit reports; none at all if it has other findings too, or was incomplete."""
    reading, rules = ReadOptions(fields=fields, together="shop"), OrderRules(fields["key"])
    outcome = run_audit(AuditRequest([log], reading, rules=rules, spark=spark), lambda text: None)
    [document] = outcome.documents
    keys = [key for found in (document["keys"] or {}).values() for key in found]
    return keys if len(keys) == document["early_deliveries"] and not outcome.doubts else []


def _query_spans(spark: SparkSession, log: Path) -> list[str]:
    """Parse the fields of the spans that an audit needs, and run `_find_late_orders`."""
    from pyspark.sql import functions as F

    def look_up(attributes: str, name: str) -> Column:
        index = F.array_position(f"{attributes}.key", name).cast("int") - 1  # unlike `filter`, Spark compiles this
        return F.get(attributes, index)["value"]["stringValue"]

    exports = spark.read.schema(EXPORT_SCHEMA).json(log.as_uri()).select(F.inline("resourceSpans"))
    spans = exports.select(
        look_up("resource.attributes", "service.name").alias("process"),
        look_up("resource.attributes", "service.instance.id").alias("instance"),
        F.explode("scopeSpans.spans").alias("spans"),
    ).select("process", "instance", F.inline("spans"))
    columns = {
        "time": F.col("startTimeUnixNano").cast("long"),
        "end": F.col("endTimeUnixNano").cast("long"),
        "operation": look_up("attributes", "messaging.operation.type"),
        "topic": look_up("attributes", "messaging.destination.name"),
        "message": look_up("attributes", "messaging.message.id"),
        "key": look_up("attributes", KEY_ATTRIBUTE),
    }
    return _find_late_orders(spans.withColumns(columns).drop("attributes", "startTimeUnixNano", "endTimeUnixNano"))


def _query_clocks(spark: SparkSession, log: Path) -> list[str]:
    """Parse the events with their clocks, and run `_find_late_orders`."""
    return _find_late_orders(spark.read.schema(CLOCKS_SCHEMA).json(log.as_uri()))


def _find_late_orders(events: DataFrame) -> list[str]:
    """The window query: find the orders that come after their invoice. It knows the shop, and follows no causality.

    It fetches whole rows, since Spark would otherwise not parse the other fields.
    """
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    before = F.lag("topic").over(Window.partitionBy("process", "key").orderBy("time"))
    late = events.withColumn("before", before).where("topic = 'orders' AND before = 'invoices'")
    return [row["key"] for row in late.collect()]


def _audit_offsets(spark: SparkSession, log: Path) -> list[str]:
    """Return the keys whose offset falls; none at all if the audit has other findings too."""
    reading, rules = ReadOptions(fields={"key": "key", "sequence": "offset"}), SequenceRules("offset", "key")
    counts = audit_sequences([log], reading, rules, lambda text: None, Cluster(spark=spark)).counts
    keys = counts.keys.get(REGRESSION, [])
    return keys if len(keys) == counts.findings.total() else []


def _query_offsets(spark: SparkSession, log: Path) -> list[str]:
    """The window query: what an engineer would write to find the records whose offset is not above the one before."""
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    records = spark.read.parquet(log.as_uri()).withColumn("row", F.col("_metadata.row_index"))
    before = F.lag("offset").over(Window.partitionBy("partition", "key").orderBy("row"))
    return [row["key"] for row in records.withColumn("before", before).where("offset <= before").collect()]


@contextmanager
def _measure(timing: AuditTiming) -> Iterator[None]:
    """Fill in the times and the memory of the block, by sampling this process and its descendants."""
    cpu_seconds: dict[int, float] = {}
    sample, is_over = partial(_sample, timing, cpu_seconds), Event()

    def watch() -> None:
        while not is_over.wait(SAMPLE_SECONDS):
            sample()

    sample()
    before, watcher = sum(cpu_seconds.values()), Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        timing.seconds = time.time() - timing.start
        is_over.set()
        watcher.join()
    sample()
    timing.cpu_seconds = sum(cpu_seconds.values()) - before


def _sample(timing: AuditTiming, cpu_seconds: dict[int, float]) -> None:
    """Update the peaks of memory in `timing`, and the processor time of each process id in `cpu_seconds`."""
    own, driver_memory = psutil.Process(), 0
    for process in (own, *own.children(recursive=True)):
        with suppress(psutil.Error), process.oneshot():
            times, memory = process.cpu_times(), process.memory_info().rss
            cpu_seconds[process.pid] = times.user + times.system
            if own.pid in (process.pid, process.ppid()):  # this process, or its child: Spark's Java driver
                driver_memory += memory
            elif "pyspark.daemon" in process.cmdline():
                timing.worker_memory = max(timing.worker_memory, memory)
    timing.driver_memory = max(timing.driver_memory, driver_memory)


def _add_task_metrics(timings: Sequence[AuditTiming], folder: Path) -> None:
    """Read the duration and the shuffled bytes of each task from Spark's event log."""
    for file in (file for file in folder.iterdir() if not file.name.startswith(".")):
        with file.open(encoding="utf-8") as lines:
            for event in (json.loads(line) for line in lines if "ListenerTaskEnd" in line[:50]):
                start, end = (event["Task Info"][name] / 1000 for name in ("Launch Time", "Finish Time"))
                for timing in (timing for timing in timings if 0 <= start - timing.start <= timing.seconds):
                    timing.longest_task = max(timing.longest_task, end - start)
                    if metrics := event.get("Task Metrics"):  # a lost task has none
                        timing.shuffled += metrics["Shuffle Write Metrics"]["Shuffle Bytes Written"]


def table_rows(timings: Sequence[AuditTiming]) -> list[list[str]]:
    """Return the results with a header. The ratio is to the window query."""
    measures = ["seconds", "ratio", "CPU seconds", "longest task", "driver", "Python worker", "shuffled"]
    rows = [["tool", "size", *measures, "planted"]]
    for timing in timings:
        peers = (other for other in timings if other.size == timing.size and other.tool != "precede")
        rows.append(
            [
                timing.tool,
                f"{timing.size:,}",
                f"{timing.seconds:.1f}",
                f"{timing.seconds / next(peers, timings[0]).seconds:.2f}",
                f"{timing.cpu_seconds:.0f}",
                f"{timing.longest_task / timing.seconds:.0%}",
                f"{timing.driver_memory / 2**30:.2f} GiB",
                f"{timing.worker_memory / 2**30:.2f} GiB",
                f"{timing.shuffled / 10**6:,.0f} MB",
                "found exactly" if timing.is_exact else "NOT FOUND EXACTLY",
            ]
        )
    return rows
