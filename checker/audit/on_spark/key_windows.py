"""Match sends with deliveries, and check each key, with DataFrame operations and no Python on the executors.

A join gives each delivery the time and the key of its send. A window over the deliveries of one consumer and key then
cuts them into *streaks*: within a streak, each handler starts after the one before has ended, and its message was sent
later. A key with a single streak is in order, provided that the times agree with causality. The task that follows
causality checks that proviso, and compares only the remaining keys (see `audit.streaks`).

Spark sorts a key on disk if need be, so a very frequent one costs time but no memory.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..consumers import REPLICA_SUFFIX
from ..streaks import STREAK
from ..tables import DELIVER, RECEIVE, SEND

if TYPE_CHECKING:
    from pyspark.sql import Column, DataFrame


def mark_streaks(events: DataFrame) -> DataFrame:
    """Add the column `STREAK` to some `EVENTS`, each of which has a `serial` number of its own.

    A streak has the serial number of its first delivery. Other events get null.
    """
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    is_delivery = F.col("kind").isin(DELIVER, RECEIVE) & F.col("message").isNotNull()
    matched = events.where(is_delivery).join(_list_sends(events), ["execution", "message"], "left")
    key = F.coalesce("key_of_send", "key")
    # Each handler gets the longest time that any reading of its span allows.
    start, end = F.least("time", "earliest_time"), F.greatest("time", "earliest_time", "end", "latest_end")
    keyless = F.when(key.isNull(), F.col("serial"))  # else one task would sort all deliveries without a key
    lane = Window.partitionBy("execution", key, keyless, *_guess_consumer()).orderBy(start, "serial")
    continues = (start > F.lag(end).over(lane)) & (F.col("sent") > F.lag("sent").over(lane))
    firsts = matched.withColumn("first", F.when(continues, None).otherwise(F.col("serial")))
    streak = F.last("first", ignorenulls=True).over(lane.rowsBetween(Window.unboundedPreceding, 0))
    deliveries = firsts.select(*events.columns, streak.alias(STREAK))
    return deliveries.unionByName(events.where(~is_delivery), allowMissingColumns=True)


def _list_sends(events: DataFrame) -> DataFrame:
    """Return the time at which each message was `sent`, and its `key_of_send`. Ids with several sends are left out."""
    from pyspark.sql import functions as F

    sends = events.where((F.col("kind") == SEND) & F.col("message").isNotNull()).groupBy("execution", "message")
    messages = sends.agg(F.count("*").alias("sends"), F.min("time").alias("sent"), F.min("key").alias("key_of_send"))
    return messages.where("sends = 1").drop("sends")


def _guess_consumer() -> list[Column]:
    """Return columns that are usually equal for the deliveries that count at one consumer (see `consumers`).

    A wrong guess only makes the streaks shorter, which leaves more keys to the single task.
    """
    from pyspark.sql import functions as F

    service = F.coalesce("service", F.regexp_replace("process", REPLICA_SUFFIX.pattern, ""))
    return [F.col("namespace"), service, F.col("group"), F.col("kind")]
