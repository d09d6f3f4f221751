"""Decide whether an audit runs in this process or on Spark, and on which session.

Spark is used if the user names a master or passes a session or a DataFrame, or if the logs are very large. The rows of
a Spark DataFrame have no order of their own, unlike the lines of a file, so the checks for that are here too. `order`
is the user's choice of what orders the events: "lines", "time" or None.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from precede.checker.spark.configuration import DEFAULT_MEMORY
from precede.checker.spark.session import check_options, describe_cluster
from precede.checker.support.errors import UsageError
from ..readers.detection import SPANS
from ..readers.sources import Log

if TYPE_CHECKING:
    from pyspark.sql import DataFrame, SparkSession

SPARK_THRESHOLD = 2**30
"""The total log size in bytes above which the audit uses Spark even without --master."""


class Cluster(NamedTuple):
    """The user's options for Spark."""

    master: str | None = None  # such as local[4] or spark://HOST:PORT
    memory: int = DEFAULT_MEMORY  # of each executor, in bytes
    spark: SparkSession | None = None  # the caller's session
    frame: DataFrame | None = None  # the DataFrame to audit; the only log is then a sample of its rows

    def is_needed(self, logs: Sequence[Log]) -> bool:
        """Return whether to audit these logs on Spark. Raises UsageError if so and the options do not suit it."""
        is_asked_for = self.master or self.session
        if not is_asked_for and sum(log.path.stat().st_size for log in logs) <= SPARK_THRESHOLD:
            return False
        check_options(self.master, self.memory)
        return True

    def require_order(self, logs: Sequence[Log], order: str | None) -> None:
        """Raise UsageError if the audit would rest on the order of the rows of a Spark DataFrame, which has none."""
        if self.frame is None:
            return
        [log] = logs
        layout = log.form.layout
        if log.format == SPANS or (layout.sampled_fields("clock") and not layout.sampled_fields("message")):
            return  # OpenTelemetry's spans are ordered by their times, and events with vector clocks by these
        if order is None:
            raise UsageError(
                'the rows of a Spark DataFrame have no order; give order="time" if a column says when each event '
                'happened, or sort the DataFrame and give order="lines"'
            )
        if order == "time" and not layout.sampled_fields("time"):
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
