"""The last step of an audit on Spark: check each *execution* (recorded run) in one task, with the code of a local
audit.

The input is a DataFrame of all events (schema `tables.EVENTS`). The output is one row for each execution
(`tables.PARTS`), with its verdict and its findings. The driver gets only these rows, in batches that it can store.

Causality passes through all keys and processes of an execution, so one task must see all its events. For a large
execution, Spark relieves that task in two ways. It checks the keys by their timestamps first (`key_windows`), and it
replaces ids and texts by 64-bit *numbers* (`numbering`). The task uses a placeholder, a *stand-in*, for each number. If
its result shows some, their strings are looked up, and the task runs again with those.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import pyarrow as pa

from ..execution_audit import LONG_LOG_EVENTS, AuditOptions, audit
from ..handlers.ordered_runs import ORDERED_RUN
from ..tables import EVENTS, PARTS
from .frames import Caches, collect_rows, create_frame, map_events, split_by
from .key_windows import mark_ordered_runs
from .numbering import Numbering, StandIns, is_large
from .reading import Context

if TYPE_CHECKING:
    from pyspark.sql import DataFrame

MAX_BATCH_EVENTS = 8_000_000
MAX_BATCH_EXECUTIONS = 5000
TASK_EVENTS = 250_000
TASK_EXECUTIONS = 50
"""A task gets about this many events, or this many executions if that is less work."""
RESULTS = PARTS.append(pa.field("shown", pa.list_(pa.int64())))
"""What a task returns: a row of `PARTS`, and in `shown` the numbers whose stand-ins appear in it."""


def audit_executions(
    context: Context, events: DataFrame, numbering: Numbering, options: AuditOptions, done: set[str]
) -> Iterator[list[dict[str, Any]]]:
    """Audit the executions not in `done`, given all numbered `EVENTS`, and yield batches of `PARTS` rows."""
    counts = {row["execution"]: row["count"] for row in collect_rows(events.groupBy("execution").count())}
    pending = sorted((name, count) for name, count in counts.items() if name not in done)
    finished = len(counts) - len(pending)
    events = _add_serial_numbers(events)
    options = options._replace(is_long=sum(counts.values()) > LONG_LOG_EVENTS)
    for names in _batch_executions(pending):
        size = sum(counts[name] for name in names)
        context.progress(f"{finished:,} of {len(counts):,} executions, now {len(names):,} with {size:,} events")
        tasks = min(len(names), 2 + max(size // TASK_EVENTS, len(names) // TASK_EXECUTIONS))
        with Caches() as caches:
            batch = _select_executions(events, names)
            if options.rules.key and is_large(max(counts[name] for name in names)):
                batch = mark_ordered_runs(batch, caches)
            rows = _audit_with_names(context, batch, tasks, numbering, options)
        yield [{name: row[name] for name in PARTS.names} for row in sorted(rows, key=lambda row: row["execution"])]
        finished += len(names)


def _batch_executions(pending: Sequence[tuple[str, int]]) -> Iterator[list[str]]:
    """Group the executions into batches, each of which is audited and stored as a unit."""
    names: list[str] = []
    events = 0
    for name, count in pending:
        if names and (events + count > MAX_BATCH_EVENTS or len(names) >= MAX_BATCH_EXECUTIONS):
            yield names
            names, events = [], 0
        names.append(name)
        events += count
    if names:
        yield names


def _add_serial_numbers(events: DataFrame) -> DataFrame:
    """Add a column that keeps the events of one line in order through the shuffles."""
    from pyspark.sql import functions as F

    return events.withColumn("serial", F.monotonically_increasing_id())


def _select_executions(events: DataFrame, names: list[str]) -> DataFrame:
    chosen = create_frame(events.sparkSession, pa.table({"execution": pa.array(names, pa.string())}))
    return events.join(chosen.hint("broadcast"), "execution", "left_semi")


def _audit_with_names(
    context: Context, events: DataFrame, tasks: int, numbering: Numbering, options: AuditOptions
) -> list[dict[str, Any]]:
    """Return the `RESULTS` of some executions. Those whose result shows a number are audited again with its string."""
    rows = _audit_batch(events, tasks, options, known={})
    shown = {row["execution"]: numbers for row in rows if (numbers := row["shown"])}
    if not shown:
        return rows
    context.progress("Spark looks up the names that the report shows")
    strings = numbering.look_up(set().union(*shown.values()))
    known = {name: {number: strings[number] for number in numbers} for name, numbers in shown.items()}
    repeated = _audit_batch(_select_executions(events, list(shown)), tasks, options, known)
    return [row for row in rows if row["execution"] not in shown] + repeated


def _audit_batch(
    events: DataFrame, tasks: int, options: AuditOptions, known: Mapping[str, Mapping[int, str]]
) -> list[dict[str, Any]]:
    """Return the `RESULTS` of the executions in `events`. `known` has the strings of some numbers in each."""
    from pyspark.sql import functions as F

    def audit_each(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
        for table in split_by(batches, "execution"):
            name = table["execution"][0].as_py()
            stand_ins = StandIns(known.get(name, {}))
            table = stand_ins.insert(table)  # this frees the numbers
            row = audit(name, table, options)
            yield pa.Table.from_pylist([row | {"shown": stand_ins.find_shown(row)}], RESULTS)

    # The analysis needs the events of OpenTelemetry's spans sorted by the column `sequence`, and all others by line.
    # Spark can sort on disk, and without a second copy.
    order = ("execution", F.asc_nulls_last("sequence"), "file", "line", "serial")
    columns = [*EVENTS.names, ORDERED_RUN] if ORDERED_RUN in events.columns else EVENTS.names
    ordered = events.repartition(tasks, "execution").sortWithinPartitions(*order).select(*columns)
    return collect_rows(map_events(ordered, audit_each, RESULTS))
