"""Count on Spark how much of each log was understood, with the same result as `ReadStats` gives in one process.

The report lists the lines that were skipped, or have unknown verbs or unusable fields, and too many of them make the
audit incomplete. `ReadStats.add` computes that from parsed lines (`tables.EVENTS`), but the driver must not fetch them
all. So Spark only counts *groups*: the events of a log that agree in all columns at which `ReadStats` looks. The
statistics of a single event, multiplied by the size of its group, are those of the group. A `LineTally` is a number of
lines with the first few line numbers.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

import pyarrow as pa

from ..readers.read_stats import MAX_LISTED_LINES, MAX_WORDS, LineTally, ReadStats
from ..readers.sources import Log
from ..tables import EVENTS
from .frames import collect_rows, create_frame, join_on

if TYPE_CHECKING:
    from pyspark.sql import DataFrame

GROUP = pa.schema([*map(EVENTS.field, ("file", "kind", "word", "unusable")), ("has_key", pa.bool_())])
"""The columns that form a group. `word` is a verb that means no send or delivery, and `unusable` has a bit for each
field whose value could not be used."""
MAX_GROUPS = 10 * MAX_WORDS
"""The most groups with a word for one log and kind. A field of free text would otherwise give one for each line."""
Group = dict[str, Any]
"""The columns of `GROUP`, the `count` of its events, and the `first` of their lines."""


def survey_events(logs: Sequence[Log], events: DataFrame) -> list[ReadStats]:
    """Return the statistics of each log, given all `EVENTS`."""
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    keyed = events.withColumn("has_key", F.col("key").isNotNull())
    groups = keyed.groupBy(*GROUP.names).agg(F.count("*").alias("count"), F.min("line").alias("first"))
    # Beyond `MAX_GROUPS`, all words become "other".
    rank = F.row_number().over(Window.partitionBy("file", "kind").orderBy("first", "word", "unusable", "has_key"))
    kept_word = F.when(rank <= MAX_GROUPS, F.col("word")).when(F.col("word").isNotNull(), "other")
    merged = groups.withColumn("word", kept_word).groupBy(*GROUP.names)
    rows = collect_rows(merged.agg(F.sum("count").alias("count"), F.min("first").alias("first")))
    all_stats = survey_groups(logs, rows, keyed)
    _add_processes(all_stats, events)
    return all_stats


def survey_groups(logs: Sequence[Log], groups: list[Group], events: DataFrame) -> list[ReadStats]:
    """Return the statistics of each log, without its processes. `events` has the columns of `GROUP` and `line`.

    It is read only if lines are to be listed.
    """
    groups = sorted(groups, key=lambda group: (group["file"], group["first"]))
    examples = [_survey_one(logs[group["file"]], group) for group in groups]
    listed = [index for index, one in enumerate(examples) if any(tally.count for tally in _list_tallies(one))]
    lines = _find_first_lines(events, {index: groups[index] for index in listed}) if listed else {}
    all_stats = [ReadStats(log) for log in logs]
    for index, (group, one) in enumerate(zip(groups, examples, strict=True)):
        _add_group(all_stats[group["file"]], one, LineTally(group["count"], lines.get(index, [])))
    return all_stats


def _survey_one(log: Log, group: Group) -> ReadStats:
    """Return the statistics of the first event of a group."""
    stats = ReadStats(log)
    event = group | {"line": group["first"], "key": "key" if group["has_key"] else None}
    stats.add(pa.Table.from_pylist([event], EVENTS))
    return stats


def _list_tallies(stats: ReadStats) -> Iterator[LineTally]:
    yield from (stats.without_kind, stats.skipped)
    for named in (stats.unknown, stats.other, stats.unusable):
        yield from named.values()


def _add_group(total: ReadStats, one: ReadStats, lines: LineTally) -> None:
    """Add a group with these `lines`, given the statistics of `one` of its events."""
    # The attributes of `ReadStats` are counts, tallies, or tallies by word.
    for name, value in vars(one).items():
        own = getattr(total, name)
        if isinstance(value, int):
            setattr(total, name, own + value * lines.count)
        elif isinstance(value, LineTally) and value.count:
            _add_lines(own, lines)
        elif isinstance(value, dict):
            for word in (word for word in value if word in own or len(own) < MAX_WORDS):
                _add_lines(own.setdefault(word, LineTally()), lines)


def _add_lines(tally: LineTally, more: LineTally) -> None:
    tally.count += more.count
    tally.first = sorted([*tally.first, *more.first])[:MAX_LISTED_LINES]


def _find_first_lines(events: DataFrame, groups: dict[int, Group]) -> dict[int, list[int]]:
    """Return the first lines of some numbered groups."""
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    rows = [group | {"number": number} for number, group in groups.items()]
    wanted = create_frame(events.sparkSession, pa.Table.from_pylist(rows, GROUP.append(pa.field("number", pa.int64()))))
    found = join_on(events.select(*GROUP.names, "line"), F.broadcast(wanted), GROUP.names)
    ranked = found.withColumn("rank", F.row_number().over(Window.partitionBy("number").orderBy("line")))
    lines: dict[int, list[int]] = {}
    for row in collect_rows(ranked.where(F.col("rank") <= MAX_LISTED_LINES).select("number", "line")):
        lines.setdefault(row["number"], []).append(row["line"])
    return lines


def _add_processes(all_stats: list[ReadStats], events: DataFrame) -> None:
    """Give each log up to two of its processes, and a log with fewer its executions."""
    from pyspark.sql import functions as F

    ends = events.groupBy("file").agg(F.min("process").alias("first"), F.max("process").alias("last"))
    for row in collect_rows(ends):
        all_stats[row["file"]].processes = {row["first"], row["last"]} - {None}
    if single := [stats.log.number for stats in all_stats if len(stats.processes) == 1]:
        for row in collect_rows(events.where(F.col("file").isin(single)).select("file", "execution").distinct()):
            all_stats[row["file"]].executions.add(row["execution"])
