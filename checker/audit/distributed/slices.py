"""Gather the steps of each slice, and compare each step with the one before it at its process.

A *message step* is a send, receipt or delivery in the short form of `messages`. The `TESTS` apply to such neighbours.
Within a slice, its task runs them. It also passes on its first and last step of each process, the *borders*, and a task
for that process applies the same tests to these.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import ends_run, starts_run
from ..execution import Array
from ..tables import DELIVER, EVENTS, SEND
from .datasets import Block, Dataset, Streams, build_report, drop_empty_columns, restore_columns, set_columns
from .partitioning import count_partitions, scatter, sort_by_rank
from .synchrony import has_crown
from .vector_clocks import NOT_CHECKED, SliceFlow, prepare_flow

OPTIONAL_COLUMNS = pa.schema(map(EVENTS.field, ("time", "tick", "call")))
TESTED_COLUMNS = ("rank", "process", "time", "message", "role", "sender", "is_paired", "file", "line")
SLICES_PER_GROUP = 100
"""One task tests as many borders as so many slices have."""
Columns = dict[str, Array]


class _Test(NamedTuple):
    """`select` returns a mask of the steps that take part, and `fails` compares some with the ones before them."""

    select: Callable[[Columns], Any]
    fails: Callable[[Columns, Array, Array], Any]


def _goes_back_in_time(steps: Columns, before: Array, after: Array) -> Any:
    return steps["time"][after] < steps["time"][before]


def _has_equal_time(steps: Columns, before: Array, after: Array) -> Any:
    return steps["time"][after] == steps["time"][before]


def _is_interrupted(steps: Columns, before: Array, after: Array) -> Any:
    """A message to its own sender can be instantaneous only if nothing comes between its send and its delivery."""
    is_to_sender = (steps["role"][after] == DELIVER) & (steps["sender"][after] == steps["process"][after])
    return is_to_sender & (steps["message"][before] != steps["message"][after])


TESTS = {
    "backward time": _Test(lambda steps: np.isfinite(steps["time"]), _goes_back_in_time),
    "equal time": _Test(lambda steps: steps["rank"] >= 0, _has_equal_time),
    "interrupted": _Test(lambda steps: steps["is_paired"], _is_interrupted),
}


class Failure(NamedTuple):
    """The first step that fails a test, and how many `steps` do."""

    rank: int
    process: int
    file: int
    line: int
    steps: int


class Period(NamedTuple):
    """The ticks of a slice of spans."""

    first_tick: int
    last_tick: int
    is_in_order: bool  # whether the ticks never fall
    first_rank: int


@dataclass(frozen=True)
class Slices:
    """The cached streams of `prepare_flow`, and "steps" with one block of sends and deliveries for each slice."""

    blocks: Dataset
    count: int
    size: int
    with_crown: list[int]  # the slices that have a crown within themselves
    periods: dict[int, Period]  # of the slices of spans
    failures: dict[str, Failure]  # for each of the `TESTS` that some step fails


def gather_slices(steps: Dataset, count: int, size: int) -> Slices:
    """Return the slices of the stream "steps"."""
    groups = count_partitions(count, SLICES_PER_GROUP)
    blocks = steps.select("steps").reduce(partial(_gather, groups), count).cache()
    reports = dict(blocks.collect_reports())
    borders = [report for _, report in blocks.select(*TESTS).reduce(_test_borders, groups).collect_reports()]
    failures = {}
    for name in TESTS:
        failed = [Failure(*report[name]) for report in (*reports.values(), *borders) if report.get(name)]
        if failed:
            failures[name] = min(failed)._replace(steps=sum(failure.steps for failure in failed))
    with_crown = [number for number, report in reports.items() if report.get("has_crown")]
    periods = {number: Period(*report["period"]) for number, report in reports.items() if "period" in report}
    return Slices(blocks, count, size, with_crown, periods, failures)


def _gather(groups: int, number: int, streams: Streams) -> Iterator[Block]:
    """Test the steps of one slice, and yield the streams of `Slices`."""
    table = restore_columns(sort_by_rank(streams.pop("steps")), OPTIONAL_COLUMNS)
    steps = {name: table[name].to_numpy() for name in TESTED_COLUMNS}
    by_process = np.argsort(steps["process"].astype(np.uint16), kind="stable")
    report: dict[str, Any] = {}
    for name, test in TESTS.items():
        rows = by_process[test.select(steps)[by_process]]
        is_first, is_last = starts_run(steps["process"][rows]), ends_run(steps["process"][rows])
        report[name] = _run_test(test, steps, before=rows[~is_last], after=rows[~is_first])
        borders = np.append(rows[is_first], rows[is_last])
        yield from scatter(name, table.select(TESTED_COLUMNS).take(borders), steps["process"][borders] % groups)
    table = table.filter(np.isin(steps["role"], (SEND, DELIVER)))
    if table.num_rows:
        table = _add_flow_columns(table)
        yield from prepare_flow(number, SliceFlow.from_table(table))
        yield Block("steps", number, drop_empty_columns(table.drop_columns(["file", "line", "time", "tied_position"])))
        report["has_crown"] = has_crown(table)
        if not table["tick"].null_count:
            tick, first_rank = table["tick"].to_numpy(), table["rank"][0].as_py()
            report["period"] = Period(int(tick[0]), int(tick[-1]), bool((np.diff(tick) >= 0).all()), first_rank)
    yield build_report(number, report)


def _add_flow_columns(steps: pa.Table) -> pa.Table:
    """Add what `SliceFlow` needs. The sends of a batch share one number, and calls are not checked."""
    is_send = steps["role"].to_numpy() == SEND
    number = np.where(is_send, steps["tied_position"].to_numpy() + 1, steps["position"].to_numpy())
    key_hash = pc.if_else(pc.fill_null(steps["call"], False), NOT_CHECKED, steps["key_hash"])
    return set_columns(steps, is_send=is_send, number=number, key_hash=key_hash)


def _test_borders(partition: int, streams: Streams) -> Iterator[Block]:
    """Compare the first step that a process has in each slice with its last one in the slice before."""
    for name, table in streams.items():
        steps = {column: table[column].to_numpy() for column in TESTED_COLUMNS}
        rows = np.lexsort((steps["rank"], steps["process"]))  # first and last steps alternate
        before, after = rows[1:-1:2], rows[2::2]
        is_same = steps["process"][before] == steps["process"][after]
        yield build_report(partition, {name: _run_test(TESTS[name], steps, before[is_same], after[is_same])})


def _run_test(test: _Test, steps: Columns, before: Array, after: Array) -> Failure | None:
    """Compare the steps at the indices `after` with their predecessors, at the indices `before`."""
    failed = after[test.fails(steps, before, after)]
    if not len(failed):
        return None
    first = failed[steps["rank"][failed].argmin()]
    rank, process, file, line = (steps[name][first].item() for name in ("rank", "process", "file", "line"))
    return Failure(rank, process, file, line, steps=len(failed))
