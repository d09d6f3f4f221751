"""The last step of an audit on Spark: check each execution, whole or in partitions.

Small executions go whole to tasks, which run the code of a local audit. A large one is divided among tasks by
`distributed.audit`. If that is impossible, one task gets it, up to `MAX_UNDIVIDED_EVENTS`. The driver gets only one row
of `tables.PARTS` for each, in batches that it can store.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..distributed import partitioning
from ..distributed.audit import audit_in_partitions
from ..distributed.datasets import Block, CannotPartition, Dataset, Streams, restore_columns
from ..execution import dictionary_encode
from ..execution_audit import LONG_LOG_EVENTS, AuditOptions, audit, build_row
from ..matching.clock_checks import LogProblem
from ..order.analysis import Analysis
from ..output.documents import DocumentBuilder
from ..tables import EVENTS, PARTS
from .statistics import ExecutionSize

MAX_BATCH_EVENTS = 8_000_000
MAX_BATCH_EXECUTIONS = 5000
TASK_EXECUTIONS = 50
"""The most executions in one partition. Each takes some time, however small it is."""
MAX_UNDIVIDED_EVENTS = 10_000_000
"""The most events that one task gets if an execution cannot be divided. It then needs several gigabytes."""
Row = dict[str, Any]
"""A row of `PARTS`."""
Executions = Sequence[ExecutionSize]


def audit_executions(
    events: Dataset, executions: Executions, options: AuditOptions, done: set[str], progress: Callable[[str], None]
) -> Iterator[list[Row]]:
    """Audit the executions not in `done`, given the cached stream "rows" with their `EVENTS`, and yield batches."""
    options = options._replace(is_long=sum(one.events for one in executions) > LONG_LOG_EVENTS)
    pending = [one for one in executions if one.name not in done]
    small = (one for one in pending if not _is_large(one, options))
    batches = list(_group(small, MAX_BATCH_EVENTS, MAX_BATCH_EXECUTIONS))
    batches += [[one] for one in pending if _is_large(one, options)]
    finished = len(executions) - len(pending)
    has_one_batch = len(batches) == 1 and not finished
    for batch, batch_events in zip(batches, [events] if has_one_batch else _separate(events, batches), strict=True):
        size = sum(one.events for one in batch)
        progress(f"{finished:,} of {len(executions):,} executions, now {len(batch):,} with {size:,} events")
        if _is_large(batch[0], options):
            yield [_audit_large(batch_events, batch[0], options, progress)]
        else:
            yield _audit_whole(batch_events, batch, options)
        finished += len(batch)


def _is_large(execution: ExecutionSize, options: AuditOptions) -> bool:
    """Return whether an execution is worth dividing, which takes many jobs."""
    return execution.events > options.whole_partitions * partitioning.PARTITION_EVENTS


def _group(executions: Iterable[ExecutionSize], max_events: int, max_executions: int) -> Iterator[Executions]:
    """Group consecutive executions. One with more than `max_events` stays alone."""
    group: list[ExecutionSize] = []
    events = 0
    for execution in executions:
        if group and (events + execution.events > max_events or len(group) >= max_executions):
            yield group
            group, events = [], 0
        group.append(execution)
        events += execution.events
    if group:
        yield group


def _number_groups(groups: Iterable[Executions]) -> dict[str, int]:
    """Return the index of the group for each value of the column `execution`."""
    return {name: index for index, group in enumerate(groups) for one in group for name in one.logged_names}


def _scatter_executions(numbers: Mapping[str, int], block: Block) -> Iterator[Block]:
    """Address each row to the number of its execution. Drop the executions that have none."""
    if not (table := block.table).num_rows:
        return
    names, indices = dictionary_encode(table["execution"])
    partition = np.array([numbers.get(name, -1) for name in names.to_pylist()], np.int64)[indices]
    is_kept = partition >= 0
    yield from partitioning.scatter("rows", table if is_kept.all() else table.filter(is_kept), partition[is_kept])


def _separate(events: Dataset, batches: Sequence[Executions]) -> Iterator[Dataset]:
    """Yield the events of each batch. Each gets a stream, so that no task decodes the blocks of other batches."""
    if not batches:
        return
    numbers = _number_groups(batches)

    def separate(block: Block) -> Iterator[Block]:
        for _, number, table in _scatter_executions(numbers, block):
            yield Block(f"batch {number}", block.partition, table)

    separated = events.map(separate).cache()
    for number in range(len(batches)):
        yield separated.select(f"batch {number}").map(lambda block: [block._replace(stream="rows")])


def _audit_large(
    events: Dataset, execution: ExecutionSize, options: AuditOptions, progress: Callable[[str], None]
) -> Row:
    """Audit one execution in partitions, or else in one task if it fits."""
    try:
        return audit_in_partitions(execution.name, events, execution.events, options, progress)
    except CannotPartition as obstacle:
        reason = str(obstacle)
    if execution.events > MAX_UNDIVIDED_EVENTS:
        return _report_too_large(execution, reason, options)
    progress(f"one task audits all {execution.events:,} events, because {reason}")
    [row] = _audit_whole(events, [execution], options)
    document = json.loads(row["document"])
    document["notes"].append(f"one task audited the whole execution, because {reason}")
    return row | {"document": json.dumps(document)}


def _report_too_large(execution: ExecutionSize, reason: str, options: AuditOptions) -> Row:
    """Return the row of an execution that was not checked."""
    size = f"one task can check at most {MAX_UNDIVIDED_EVENTS:,} events"
    text = f"the execution cannot be divided among tasks, because {reason}; {size}"
    analysis = Analysis(execution.name)
    analysis.report([LogProblem(execution.file, execution.line, "too-large", text)])
    document = DocumentBuilder(analysis, options.files).document(needs_costs=False)
    return build_row(document | {"events": execution.events, "model": None})


def _audit_whole(events: Dataset, executions: Executions, options: AuditOptions) -> list[Row]:
    """Audit each execution in one task."""
    groups = list(_group(executions, partitioning.PARTITION_EVENTS, TASK_EXECUTIONS))

    def audit_group(partition: int, streams: Streams) -> Iterator[Block]:
        for digest in options.step_files:
            digest.require_same()
        group = groups[partition]
        numbers = _number_groups([one] for one in group)
        for _, index, table in _scatter_executions(numbers, Block("rows", partition, _sort(streams.pop("rows")))):
            row = audit(group[index].name, restore_columns(table, EVENTS).select(EVENTS.names), options)
            yield Block("results", partition, pa.Table.from_pylist([row], PARTS))

    results = events.map(partial(_scatter_executions, _number_groups(groups))).reduce(audit_group, len(groups))
    rows = (row for block in results.collect() for row in block.table.to_pylist())
    return sorted(rows, key=lambda row: row["execution"])


def _sort(events: pa.Table) -> pa.Table:
    """Sort as the analysis needs it: the events of spans by `sequence`, and then all others by their lines."""
    keys = [(name, "ascending") for name in ("sequence", "file", "line", "serial") if name in events.column_names]
    order = pc.sort_indices(events, keys).to_numpy()
    return events if (order[:-1] < order[1:]).all() else events.take(order)
