"""Run an audit on Spark: open the session, run the steps, and explain a failure in one line."""

import gc
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import NamedTuple

import pyarrow as pa
from py4j.protocol import Py4JError  # type: ignore[import-untyped]
from pyspark.errors import PySparkException

from precede.checker.runtime.step_records import locate_steps
from precede.checker.spark.cluster_diagnostics import summarise_spark_error
from precede.checker.spark.connect import is_connect
from precede.checker.spark.same_files import FileDigest, digest_file
from precede.checker.spark.session import dataframe_session
from precede.checker.spark.shipping import has_remote_workers
from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..distributed.datasets import Block, Dataset, Streams, merge_blocks
from ..distributed.partitioning import count_partitions
from ..distributed.spans.interpretation import interpret_parsed
from ..distributed.spans.parsing import SpanParser
from ..execution_audit import AuditOptions
from ..file_relations import Query, compare_outlines, outline_events
from ..readers.detection import SPANS
from ..readers.read_stats import LogSurvey
from ..readers.sources import Log, ReadOptions, no_logs_error
from ..replay.step_files import find_relay_steps
from ..sequences.rules import SequenceCounts, SequenceRules
from ..tables import EVENTS, IGNORED
from ..trials import Events, RowBatches
from .cluster import Cluster
from .datasets import to_frame
from .executions import audit_executions
from .frames import Caches
from .reading import Context, EventParser, parse_blocks
from .sequence_columns import read_plain_rows
from .sequence_records import select_parsed_records
from .sequence_windows import check_records
from .statistics import Report, report_block, sum_executions, sum_statistics

SPARK_SETTINGS = {
    "spark.sql.execution.arrow.maxRecordsPerBatch": "10000",
    "spark.sql.execution.arrow.maxBytesPerBatch": str(16 * 2**20),
    # With these two, the blocks of a file do not depend on how many executors there are at the moment.
    "spark.sql.files.maxPartitionBytes": str(32 * 2**20),
    "spark.sql.files.minPartitionNum": "1",
    "spark.sql.caseSensitive": "true",
    "spark.sql.optimizer.canChangeCachedPlanOutputPartitioning": "true",
    # Java holds on to so many blocks while it writes or reads a cache. The default of 100 may fill its heap.
    "spark.serializer.objectStreamReset": "4",
    # Each broadcast join holds a page until the audit ends, and --sequence can make dozens. Spark's own pages grow with
    # the heap, up to 64 MiB, and may fill it. Just under 2 MiB, a page wastes no region of Java's garbage collector.
    "spark.buffer.pageSize": "2000k",
}
LOCAL_SETTINGS = {"spark.sql.shuffle.partitions": "16"}
"""Settings for a local master. A cluster keeps its own."""
BLOCK_SETTINGS = {
    # A task that runs again gives the same rows. To verify that, Spark would spend half of its time on hashing blocks.
    "spark.sql.shuffle.orderIndependentChecksum.enabled": "false",
    "spark.sql.shuffle.orderIndependentChecksum.enableFullRetryOnMismatch": "false",
    # The plans have fixed partitions and few rows, so replanning and compiling them gains nothing.
    "spark.sql.adaptive.enabled": "false",
    "spark.sql.codegen.wholeStage": "false",
}
"""Settings for the check of causal order, in which Spark only moves blocks (see `datasets`)."""


@contextmanager
def _open_context(
    cluster: Cluster, options: ReadOptions, progress: Callable[[str], None], *, moves_blocks: bool = False
) -> Iterator[Context]:
    """Provide a session with its caches. Raises EnvironmentProblem or UsageError in place of Spark's errors."""
    # Py4J's proxies form cycles. Until Python collects those of earlier audits, Java keeps their plans and broadcasts.
    gc.collect()
    with Caches() as caches:
        progress(f"starting Spark, because {cluster.reason}" if cluster.reason else "starting Spark")
        spark = cluster.session
        if cluster.frame is None or not is_connect(spark):
            settings = SPARK_SETTINGS | (LOCAL_SETTINGS if cluster.address.startswith("local") else {})
            settings |= BLOCK_SETTINGS if moves_blocks else {}
            own = caches.enter_context(dataframe_session("audit", cluster.master, cluster.memory, settings, spark))
            spark = own if cluster.frame is None else spark
        assert spark is not None
        try:
            yield Context(spark, caches, options, progress, cluster.frame)
        except (PySparkException, Py4JError) as error:
            raise _find_error_class(error)(summarise_spark_error(error)) from None


def _find_error_class(error: Exception) -> type[UsageError | EnvironmentProblem]:
    """Return the class for a failed job. An executor's exception reaches the driver only as a traceback."""
    with suppress(Exception):  # some errors fetch their message from Java, which may be gone
        if f"{UsageError.__module__}.{UsageError.__name__}: " in str(error):
            return UsageError
    return EnvironmentProblem


@contextmanager
def open_events(
    survey: LogSurvey, options: AuditOptions, cluster: Cluster, progress: Callable[[str], None]
) -> Iterator[tuple[Events, AuditOptions]]:
    """Fill in `survey`, and provide the parsed logs, with the options that the executors need.

    Raises EnvironmentProblem or UsageError.
    """
    with _open_context(cluster, survey.options, progress, moves_blocks=True) as context:
        if options.algorithm:
            is_remote = has_remote_workers(context.spark)
            step_files = _digest_step_files(options) if is_remote else []
            options = options._replace(algorithm=options.algorithm.pack(is_remote=is_remote), step_files=step_files)
        events, reports = _parse(context, survey)
        options = options._replace(partly_read=survey.adopt(sum_statistics(survey.logs, reports)))
        yield _SparkEvents(events, reports, progress), options


class _SparkEvents(NamedTuple):
    """Implements `file_readings.Events`, which describes the methods."""

    blocks: Dataset
    reports: list[Report]
    progress: Callable[[str], None]

    def relate(self, query: Query) -> Streams:
        self.progress("Spark compares the files")
        partitions = count_partitions(sum(report["statistics"]["messages"] for report in self.reports))
        outlines = self.blocks.map(partial(outline_events, query, partitions))
        return merge_blocks(outlines.reduce(compare_outlines, partitions).collect())

    def rewrite(self, change: Callable[[pa.Table], pa.Table]) -> Events:
        return self._replace(blocks=self.blocks.map(lambda block: [block._replace(table=change(block.table))]))

    def inspect(self, question: Callable[[pa.Table], pa.Table]) -> list[pa.Table]:
        answers = self.blocks.map(lambda block: [block._replace(table=question(block.table))])
        return [block.table for block in answers.collect()]

    def audit(self, joined: Mapping[str, str], options: AuditOptions, done: set[str]) -> RowBatches:
        return audit_executions(self.blocks, sum_executions(self.reports, joined), options, done, self.progress)


def _digest_step_files(options: AuditOptions) -> list[FileDigest]:
    """Return the digests of the recorded steps that --model replays."""
    logs = options.logs_with_steps.values()
    files = [*map(locate_steps, logs), *(steps.path for steps in find_relay_steps(logs))]
    return list(map(digest_file, files))


@contextmanager
def open_sequence_check(
    survey: LogSurvey, cluster: Cluster, progress: Callable[[str], None]
) -> Iterator[Callable[[SequenceRules], SequenceCounts]]:
    """Fill in `survey`, and provide a function that checks all records. Raises EnvironmentProblem or UsageError."""
    with _open_context(cluster, survey.options, progress) as context:
        # Spark's own functions can read most logs, which is much faster. Other logs are parsed in Python.
        if (plain := read_plain_rows(context, survey)) is None:
            blocks, reports = _parse(context, survey)
            survey.adopt(sum_statistics(survey.logs, reports))
            events = context.caches.keep(to_frame(blocks, EVENTS))

        def check(rules: SequenceRules) -> SequenceCounts:
            records = plain.select_records(rules) if plain else select_parsed_records(context, events, rules)
            progress("Spark checks the positions")
            return check_records(records, rules, context.caches)

        yield check


def _parse(context: Context, survey: LogSurvey) -> tuple[Dataset, list[Report]]:
    """Return the `EVENTS` of all logs but skipped lines, and reports on them. Give the logs of spans their fields."""
    logs = list(survey.logs)
    with_spans = [log for log in logs if log.format == SPANS]
    others = [log for log in logs if log.format != SPANS]
    parts, reports = [], []
    if with_spans:
        parsed = parse_blocks(context, with_spans, SpanParser(context.options.fields))
        spans, survey.logs = interpret_parsed(parsed, logs, context.options, context.progress)
        parts.append(spans)
        reports += spans.select("rows").map(partial(report_block, survey.logs)).collect_reports()
    if others:
        events = parse_blocks(context, others, EventParser(context.options), partial(_report_and_drop_skipped, logs))
        parts.append(events)
        reports += events.collect_reports()
    if all(log.path in context.options.left_out for log in logs):
        raise no_logs_error(context.options)
    return parts[0].union(*parts[1:]).select("rows"), [report for _, report in reports]


def _report_and_drop_skipped(logs: Sequence[Log], block: Block) -> Iterator[Block]:
    yield from report_block(logs, block)
    is_kept = block.table["kind"].to_numpy() != IGNORED
    if is_kept.any():
        yield block if is_kept.all() else block._replace(table=block.table.filter(is_kept))
