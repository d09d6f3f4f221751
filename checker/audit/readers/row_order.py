"""Decide what orders the rows of a table, whose part files have no order among themselves.

If the folders keep each process or ordering group in one file, the lines do. Otherwise only a column of times can, as
in a Spark DataFrame, and rows with equal times have no order. But the column may be the event's own time, and sorting
by it would then hide a fault. So without --order, the result must agree with that of `--order merge`, in which each
file keeps the order of its lines, and the times only interleave the files.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from precede.checker.support.errors import UsageError
from ..handlers.consumers import strip_replica
from .date_order import settle_date_order
from .detection import SPANS, TRACE, ReadOptions, escape_name
from .fields import to_string
from .rotation import is_shells_order, order_logs
from .sequence_fields import is_offset, is_record_timestamp
from .sources import Log, count_logs
from .times import is_time_of_day


class RowOrder(NamedTuple):
    """The value of --order that applies, and whether lines order the events with equal times."""

    order: str | None
    has_row_order: bool
    merges: bool = False  # with "time": whether each file keeps the order of its lines


def has_own_order(log: Log) -> bool:
    """Return whether the order of a log's lines is irrelevant: spans have their times, and other events clocks."""
    layout = log.form.layout
    has_only_clocks = layout.sampled_fields("clock") and not layout.sampled_fields("message")
    return bool(log.format in (SPANS, TRACE) or log.form.clock_layout or has_only_clocks)


def arrange_logs(logs: Sequence[Log], reading: ReadOptions, order: str | None) -> list[Log]:
    """Return the detected logs as an audit with --order `order` reads them. Raises UsageError.

    Parts that the user has named are logs of their own if only the order of their names can order their rows.
    """
    if not is_shells_order(logs):
        logs = [replace(log, is_placed=not log.inside) for log in logs]
    logs = settle_date_order(logs, reading, order)
    dissolved = {logs[0].table} if reading.separate and count_logs(logs) == 1 else set()
    for parts in _list_unordered_tables(logs, reading):
        if not any(part.inside for part in parts) and (order == "lines" or not _can_sort(parts, reading, order)):
            dissolved.add(parts[0].table)
    names = Counter(log.path.name for log in logs)
    for log in (log for log in logs if log.table and log.table in dissolved):
        name = log.path.name if names[log.path.name] == 1 else str(log.place)
        logs[log.number] = replace(log, table=None, default=escape_name(reading.together or name))
    for table, count in Counter(log.table for log in logs).items():
        if table and count > 1:
            reading.notes.append(f"{table}: {count:,} part files were read as one table")
    return order_logs(logs, reading, order)


def choose_row_order(logs: Sequence[Log], reading: ReadOptions, order: str | None) -> RowOrder:
    """Return the order for an audit with --order `order`. Raises UsageError if a table has none."""
    unordered = _list_unordered_tables(logs, reading)
    for parts in unordered:
        if not _can_sort(parts, reading, order):
            cause = "have no order, and their times have no date" if any(map(_lacks_dates, parts)) else "have no order"
            together = "" if "sequence" in reading.fields else " --together NAME"
            raise UsageError(
                f"{parts[0].table}: the {len(parts):,} part files of this table {cause}; give --order time "
                "--field time=NAME for a column that orders the rows, or name the files from the oldest to the newest, "
                f"with --order lines{together}"
            )
    if order == "merge" or (unordered and order == "lines"):
        return RowOrder("time", has_row_order=True, merges=True)
    return RowOrder("time", has_row_order=False) if unordered else RowOrder(order, has_row_order=True)


def _list_unordered_tables(logs: Sequence[Log], reading: ReadOptions) -> list[list[Log]]:
    """Return the parts of each table whose lines alone do not order it."""
    tables = defaultdict(list)
    for log in logs:
        # A log that lacks a needed field gets no verdict anyway, and better advice.
        if log.table and not has_own_order(log) and not (log.form.layout.examples and log.form.layout.missing):
            tables[log.table].append(log)
    return [parts for parts in tables.values() if _splits_a_group(parts, reading)]


def _can_sort(parts: Sequence[Log], reading: ReadOptions, order: str | None) -> bool:
    """Return whether times order the parts. Doubtful ones do so only on request."""
    if not all(part.form.layout.sampled_fields("time") for part in parts):
        return False
    return order in ("time", "merge") or not any(_lacks_dates(log) or has_foreign_times(log, reading) for log in parts)


def _splits_a_group(parts: Sequence[Log], reading: ReadOptions) -> bool:
    """Return whether two parts may have rows of the same process or ordering group."""
    groups = {_name_group(part, reading) for part in parts}
    return len(groups) < len(parts)


def _lacks_dates(log: Log) -> bool:
    """Sorting by the time of day would mix the rows of several days."""
    layout = log.form.layout
    return any(is_time_of_day(to_string(layout.examples[name])) for name in layout.sampled_fields("time")[:1])


def has_foreign_times(log: Log, reading: ReadOptions) -> bool:
    """Return whether a consumer's log has only times such as Kafka's, which do not tell when it took a record."""
    layout = log.form.layout
    names = layout.sampled_fields("time") if layout.has_sequence and "time" not in reading.fields else []
    return bool(names) and all(is_record_timestamp(name, layout.examples) for name in names)


def _name_group(log: Log, reading: ReadOptions) -> tuple[object, ...]:
    """Return the values of a part's folders that set its rows apart: no order is checked across them."""
    layout = log.form.layout
    [fields] = layout.folders.values
    meanings = ["execution"]
    if layout.has_sequence:
        has_key = bool(reading.fields.get("key"))
        meanings += ["group", "partition", *(["key", "subkey"] if has_key else [])]
        meanings += ["channel"] if is_offset(reading.fields["sequence"]) or not has_key else []
    values = [fields.get(name) for meaning in meanings for name in layout.fields.get(meaning, ())]
    if not layout.sampled_fields("group"):  # a consumer group may span services
        values += [strip_replica(fields.get(name) or "") for name in layout.fields.get("process", ())]
    return tuple(values)
