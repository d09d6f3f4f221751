"""Find the keys whose deliveries are in order by their timestamps, with DataFrame operations on all executors.

With --key, the messages that share a key, such as an order id, must be handled in causal order. Only a single task that
sees all events of an *execution* (recorded run) can follow causality. This step takes most keys off that task.

A join gives each delivery the time and the key of its send. A window then goes through the deliveries of one key at one
*consumer*, a service with all its replicas. A delivery passes if its *handler* (the work on it) starts after all
earlier ones have ended, and its message was sent later than theirs. Those that pass form an *ordered run*. A key that
lies within one run is in order, provided that the times agree with causality. The single task checks that proviso, and
compares only the remaining keys (see `audit.handlers.ordered_runs`).

The input has the columns of `tables.EVENTS`. Spark sorts a key on disk if need be, so a very frequent one costs time
but no memory.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..handlers.consumers import REPLICA_SUFFIX
from ..handlers.ordered_runs import ORDERED_RUN
from ..tables import DELIVER, RECEIVE, SEND
from .frames import Caches, collect_rows

if TYPE_CHECKING:
    from pyspark.sql import Column, DataFrame

MESSAGE = ["execution", "message"]
"""The columns that identify a message."""


def mark_ordered_runs(events: DataFrame, caches: Caches) -> DataFrame:
    """Add the column `ORDERED_RUN` to some `EVENTS`: a hash of key and consumer, or null outside any run.

    If a delivery fails the check, no delivery of its message is in an ordered run.
    """
    from pyspark.sql import functions as F

    exceptions = caches.keep(_check_keys(events))
    collect_rows(exceptions.groupBy().count())  # if Spark knows that they are few, it does not shuffle the events
    key = F.coalesce("key_of_send", "key")
    is_in_ordered_run = _is_delivery() & key.isNotNull() & ~F.col("has_failed").eqNullSafe(True)
    ordered_run = F.when(is_in_ordered_run, F.xxhash64(key, *_guess_consumer()))
    return events.join(exceptions, MESSAGE, "left").select(*events.columns, ordered_run.alias(ORDERED_RUN))


def _check_keys(events: DataFrame) -> DataFrame:
    """Return the few messages that need a join with their deliveries, with the columns `has_failed` and `key_of_send`.

    They are those with a delivery that fails the check, or whose own key is not that of its send.
    """
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    matched = events.where(_is_delivery()).join(_list_sends(events), MESSAGE, "left")
    key = F.coalesce("key_of_send", "key")
    # Where the log leaves open when a handler ran, take the earliest start and the latest end.
    start, end = F.least("time", "earliest_time"), F.greatest("time", "earliest_time", "end", "latest_end")
    group = Window.partitionBy("execution", key, *_guess_consumer()).orderBy(start, "message")
    earlier = group.rowsBetween(Window.unboundedPreceding, -1)

    def exceeds(own: Column, others: Column) -> Column:
        """Return whether `own` is known, and greater than `others` in all earlier rows of the window."""
        return own.isNotNull() & F.coalesce(own > F.max(others).over(earlier), F.lit(True))

    passes = exceeds(start, end) & exceeds(F.col("sent"), F.col("sent"))
    checked = matched.where(key.isNotNull()).withColumn("has_failed", ~passes)
    exceptions = checked.where(F.col("has_failed") | ~key.eqNullSafe(F.col("key"))).groupBy(*MESSAGE)
    return exceptions.agg(F.bool_or("has_failed").alias("has_failed"), F.min("key_of_send").alias("key_of_send"))


def _is_delivery() -> Column:
    from pyspark.sql import functions as F

    return F.col("kind").isin(DELIVER, RECEIVE) & F.col("message").isNotNull()


def _list_sends(events: DataFrame) -> DataFrame:
    """Return the time at which each message was `sent`, and its `key_of_send`. Ids with several sends are left out."""
    from pyspark.sql import functions as F

    sends = events.where((F.col("kind") == SEND) & F.col("message").isNotNull()).groupBy(*MESSAGE)
    messages = sends.agg(F.count("*").alias("sends"), F.min("time").alias("sent"), F.min("key").alias("key_of_send"))
    return messages.where("sends = 1").drop("sends")


def _guess_consumer() -> list[Column]:
    """Return columns that are usually equal for the deliveries that count at one consumer (see `consumers`).

    A wrong guess only makes more deliveries fail, which leaves more keys to the single task. Spark's hash passes over
    nulls, so each name that may be missing comes with a column that says whether it is.
    """
    from pyspark.sql import functions as F

    service = F.coalesce("service", F.regexp_replace("process", REPLICA_SUFFIX.pattern, ""))
    names = [F.col("namespace"), service, F.col("group")]
    return [F.col("kind"), *names, *(name.isNull() for name in names)]
