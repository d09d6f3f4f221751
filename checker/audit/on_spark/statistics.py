"""Count on Spark how much of each log was understood, with the same result as `ReadStats` gives in one process.

The driver must not fetch all events. So the task that parses a block also reports its statistics, with the sizes of its
executions, and the driver adds them up.

Where --sequence reads a log without Python, Spark counts *event groups*: the events of a log that agree in all columns
at which `ReadStats` looks. The statistics of a single event, multiplied by the size of its group, are those of the
group.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pyarrow as pa
from pyspark.sql import DataFrame, Window
from pyspark.sql import functions as F

from ..distributed.datasets import Block, build_report, restore_columns
from ..distributed.partitioning import scatter
from ..execution import dictionary_encode
from ..readers.read_stats import MAX_LISTED_LINES, MAX_WORDS, STATS_COLUMNS, LineTally, ReadStats
from ..readers.sources import Log
from ..tables import EVENTS, IGNORED
from .frames import collect_rows, create_frame, join_on

GROUP = pa.schema([*map(EVENTS.field, ("file", "kind", "word", "unusable", "has_zone")), ("has_key", pa.bool_())])
"""The columns that form a group. `word` is a verb that means no send or delivery, and `unusable` has a bit for each
field whose value could not be used."""
Group = dict[str, Any]
"""The columns of `GROUP`, the `count` of its events, and the `first` of their lines."""
Report = dict[str, Any]
"""On some rows of one log: its `file`, their first `line`, their `statistics`, and the sizes of their `executions`."""


@dataclass
class ExecutionSize:
    """How many rows an execution has, and where the first one is."""

    name: str
    file: int
    line: int
    events: int = 0
    logged_names: set[str] = field(default_factory=set)
    """Its values in the column `execution`. There are several if each of its processes has a file of its own."""


def report_block(logs: Sequence[Log], block: Block) -> Iterator[Block]:
    """Yield a `Report` for each log in a block of `EVENTS`."""
    table = restore_columns(block.table, EVENTS).select(STATS_COLUMNS)
    for _, file, rows in scatter("rows", table, table["file"].to_numpy()):
        stats = ReadStats(logs[file])
        stats.add(rows)
        if len(stats.processes) > 1:
            stats.executions.clear()  # they matter only for the log of a single process
        place = {"file": file, "line": int(rows["line"].to_numpy().min())}
        yield build_report(
            block.partition, place | {"statistics": _list_counts(stats), "executions": _count_events(rows)}
        )


def _list_counts(stats: ReadStats) -> dict[str, Any]:
    return {name: _to_json(value) for name, value in vars(stats).items() if name != "log"}


def _to_json(value: Any) -> Any:
    if isinstance(value, dict):
        return {word: _to_json(one) for word, one in value.items()}
    if isinstance(value, set):
        return sorted(value - {None})
    return vars(value) if isinstance(value, LineTally) else value


def _count_events(rows: pa.Table) -> list[tuple[str, int, int]]:
    """Return the name, the number of rows and the first line of each execution, without the skipped lines."""
    names, indices = dictionary_encode(rows["execution"])
    is_counted = (rows["kind"].to_numpy() != IGNORED) & (indices >= 0)
    counts, first = np.bincount(indices[is_counted], minlength=len(names)), np.full(len(names), np.iinfo(np.int64).max)
    np.minimum.at(first, indices[is_counted], rows["line"].to_numpy()[is_counted])
    sizes = zip(names.to_pylist(), counts.tolist(), first.tolist(), strict=True)
    return [(name, count, line) for name, count, line in sizes if count]


def sum_statistics(logs: Sequence[Log], reports: Sequence[Report]) -> list[ReadStats]:
    """Return the statistics of each log."""
    all_stats = [ReadStats(log) for log in logs]
    for report in sorted(reports, key=lambda report: report["line"]):  # words are listed as they first appear
        total = all_stats[report["file"]]
        # The attributes of `ReadStats` are counts, sets, tallies of lines, quotes, or tallies by word.
        for name, value in report["statistics"].items():
            so_far = getattr(total, name)
            if isinstance(so_far, int):
                setattr(total, name, so_far + value)
            elif isinstance(so_far, set):
                so_far.update(value)
            elif isinstance(so_far, LineTally):
                _add_lines(so_far, LineTally(**value))
            elif name == "quotes":
                total.quotes = value | so_far
            else:
                for word in (word for word in value if word in so_far or len(so_far) < MAX_WORDS):
                    _add_lines(so_far.setdefault(word, LineTally()), LineTally(**value[word]))
    return all_stats


def sum_executions(reports: Sequence[Report], joined: Mapping[str, str]) -> list[ExecutionSize]:
    """Return all executions, sorted by name. `joined` gives a shared name to those that are parts of one."""
    sizes: dict[str, ExecutionSize] = {}
    for report in reports:
        for logged_name, events, line in report["executions"]:
            name = joined.get(logged_name, logged_name)
            size = sizes.setdefault(name, ExecutionSize(name, report["file"], line))
            size.file, size.line = min((size.file, size.line), (report["file"], line))
            size.events += events
            size.logged_names.add(logged_name)
    return [sizes[name] for name in sorted(sizes)]


def survey_groups(logs: Sequence[Log], groups: list[Group], events: DataFrame) -> list[ReadStats]:
    """Return the statistics of each log, without its processes. `events` has the columns of `GROUP` and `line`.

    It is read only if lines are to be listed.
    """
    groups = sorted(groups, key=lambda group: (group["file"], group["first"]))
    examples = [_survey_one(logs[group["file"]], group) for group in groups]
    listed = [index for index, one in enumerate(examples) if _has_lines_to_list(one)]
    lines = _find_first_lines(events, {index: groups[index] for index in listed}) if listed else {}
    reports = []
    for index, (group, one) in enumerate(zip(groups, examples, strict=True)):
        # Make the statistics of the example those of its group.
        for tally in (tally for tally in _list_tallies(one) if tally.count):
            tally.count, tally.first = group["count"], lines.get(index, [])
        counts = _list_counts(one)
        counts |= {name: value * group["count"] for name, value in counts.items() if isinstance(value, int)}
        reports.append({"file": group["file"], "line": group["first"], "statistics": counts})
    return sum_statistics(logs, reports)


def _has_lines_to_list(stats: ReadStats) -> bool:
    return any(tally.count for tally in _list_tallies(stats))


def _survey_one(log: Log, group: Group) -> ReadStats:
    """Return the statistics of the first event of a group."""
    stats = ReadStats(log)
    event = group | {"line": group["first"], "key": "key" if group["has_key"] else None}
    stats.add(pa.Table.from_pylist([event], EVENTS))
    return stats


def _list_tallies(stats: ReadStats) -> Iterator[LineTally]:
    yield from (stats.without_kind, stats.skipped)
    for named in (stats.unknown, stats.other, stats.unusable, stats.suspects):
        yield from named.values()


def _add_lines(tally: LineTally, more: LineTally) -> None:
    tally.count += more.count
    tally.first = sorted([*tally.first, *more.first])[:MAX_LISTED_LINES]


def _find_first_lines(events: DataFrame, groups: dict[int, Group]) -> dict[int, list[int]]:
    rows = [group | {"number": number} for number, group in groups.items()]
    wanted = create_frame(events.sparkSession, pa.Table.from_pylist(rows, GROUP.append(pa.field("number", pa.int64()))))
    members = join_on(events.select(*GROUP.names, "line"), F.broadcast(wanted), GROUP.names)
    ranked = members.withColumn("rank", F.row_number().over(Window.partitionBy("number").orderBy("line")))
    lines: dict[int, list[int]] = {}
    for row in collect_rows(ranked.where(F.col("rank") <= MAX_LISTED_LINES).select("number", "line")):
        lines.setdefault(row["number"], []).append(row["line"])
    return lines
