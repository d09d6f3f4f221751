"""Run an audit on Spark: open the session, run the steps, and explain a failure in one line.

`audit_on_spark` checks causal order. It parses the logs into a DataFrame of events (`tables.EVENTS`), replaces long
strings by numbers, and audits each *execution* (recorded run) to a row of `tables.PARTS`. `open_sequence_check` does
the same for --sequence, which checks that a consumer's offsets rise. Both fill in the `survey`, the counts of how much
of each log was understood. Logs of *spans*, the timed operations in OpenTelemetry's traces, take steps of their own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import reduce
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.spark.cluster_diagnostics import summarise_spark_error
from precede.checker.spark.connect import is_connect
from precede.checker.spark.session import dataframe_session
from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..execution_audit import AuditOptions
from ..readers.detection import SPANS
from ..readers.read_stats import LogSurvey
from ..readers.sources import ReadOptions
from ..sequences.rules import SequenceCounts, SequenceRules
from ..tables import IGNORED
from .cluster import Cluster
from .executions import audit_executions
from .frames import Caches
from .numbering import Numbering, choose_numbering
from .reading import Context, EventParser, parse_logs, require_logs
from .sequence_columns import read_plain_rows
from .sequence_records import select_parsed_records
from .sequence_windows import check_records
from .span_groups import InterpretedSpans, interpret_spans
from .statistics import survey_events

if TYPE_CHECKING:
    from pyspark.sql import DataFrame

SPARK_SETTINGS = {
    "spark.sql.execution.arrow.maxRecordsPerBatch": "10000",
    "spark.sql.execution.arrow.maxBytesPerBatch": str(16 * 2**20),
    # With these two, the blocks of a file do not depend on how many executors there are at the moment.
    "spark.sql.files.maxPartitionBytes": str(32 * 2**20),
    "spark.sql.files.minPartitionNum": "1",
    "spark.sql.caseSensitive": "true",
    "spark.sql.optimizer.canChangeCachedPlanOutputPartitioning": "true",
}
LOCAL_SETTINGS = {"spark.sql.shuffle.partitions": "16"}
"""Settings for a local master. A cluster keeps its own."""


@contextmanager
def _open_context(cluster: Cluster, options: ReadOptions, progress: Callable[[str], None]) -> Iterator[Context]:
    """Provide a session with its caches. Raises EnvironmentProblem or UsageError in place of Spark's errors."""
    from py4j.protocol import Py4JError  # type: ignore[import-untyped]
    from pyspark.errors import PySparkException

    with Caches() as caches:
        progress(f"starting Spark, because {cluster.reason}" if cluster.reason else "starting Spark")
        spark = cluster.session
        if cluster.frame is None or not is_connect(spark):
            settings = SPARK_SETTINGS | (LOCAL_SETTINGS if cluster.address.startswith("local") else {})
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


def audit_on_spark(
    survey: LogSurvey, options: AuditOptions, done: set[str], cluster: Cluster, progress: Callable[[str], None]
) -> Iterator[list[dict[str, Any]]]:
    """Fill in `survey`, audit the executions not in `done`, and yield batches of `PARTS` rows.

    Raises EnvironmentProblem or UsageError.
    """
    with _open_context(cluster, survey.options, progress) as context:
        parsed = _parse(context, survey)
        numbering = choose_numbering(parsed.list_frames(), options)
        events = parsed.build_events(context.caches, numbering)
        options = options._replace(partly_read=survey.adopt(survey_events(survey.logs, events)))
        events = events.where(f"kind != {IGNORED}")
        # Files that each hold one process of the same run form one execution.
        if survey.joined:
            events = events.replace(list(survey.joined), list(survey.joined.values()), ["execution"])
        yield from audit_executions(context, events, numbering, options, done)


@contextmanager
def open_sequence_check(
    survey: LogSurvey, cluster: Cluster, progress: Callable[[str], None]
) -> Iterator[Callable[[SequenceRules], SequenceCounts]]:
    """Fill in `survey`, and provide a function that checks all records. Raises EnvironmentProblem or UsageError."""
    with _open_context(cluster, survey.options, progress) as context:
        # Spark's own functions can read most logs, which is much faster. Other logs are parsed in Python.
        if (plain := read_plain_rows(context, survey)) is None:
            events = _parse(context, survey).build_events(context.caches, Numbering())
            survey.adopt(survey_events(survey.logs, events))

        def check(rules: SequenceRules) -> SequenceCounts:
            records = plain.select_records(rules) if plain else select_parsed_records(context, events, rules)
            progress("Spark checks the positions")
            return check_records(records, rules, context.caches)

        yield check


class _ParsedLogs(NamedTuple):
    """The logs of spans, and the `EVENTS` of all others. Each is None if there are no such logs."""

    spans: InterpretedSpans | None
    others: DataFrame | None

    def list_frames(self) -> list[DataFrame]:
        """Return the cached rows."""
        return [frame for frame in (self.spans.rows if self.spans else None, self.others) if frame is not None]

    def build_events(self, caches: Caches, numbering: Numbering) -> DataFrame:
        """Return the numbered `EVENTS` of all logs."""
        parts = [self.spans.assemble(caches, numbering)] if self.spans else []
        if self.others is not None:
            parts.append(numbering.apply(self.others))
        return reduce(lambda first, second: first.unionByName(second), parts)


def _parse(context: Context, survey: LogSurvey) -> _ParsedLogs:
    """Parse all logs, and give the survey's logs of spans their fields."""
    logs, spans, events = list(survey.logs), None, None
    if any(log.format == SPANS for log in logs):
        spans, survey.logs = interpret_spans(context, logs)
    if others := [log for log in logs if log.format != SPANS]:
        events = parse_logs(context, others, EventParser(context.options))
    require_logs(logs, context.options)
    return _ParsedLogs(spans, events)
