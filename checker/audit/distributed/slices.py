"""Gather the steps (see `messages`) of each slice, and compare each with the one before it at its process.

Within a slice, its task does that. It also passes on its first and last step of each process, and a task for that
process applies the same tests to these.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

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


def _is_interrupted(steps: Columns, before: Array, own: Array) -> Any:
    """A message to its own sender can be instantaneous only if nothing comes between its send and its delivery."""
    is_to_sender = (steps["role"][own] == DELIVER) & (steps["sender"][own] == steps["process"][own])
    return is_to_sender & (steps["message"][before] != steps["message"][own])


TESTS = {
    "backward time": _Test(
        lambda steps: np.isfinite(steps["time"]), lambda steps, before, own: steps["time"][own] < steps["time"][before]
    ),
    "equal time": _Test(
        lambda steps: steps["rank"] >= 0, lambda steps, before, own: steps["time"][own] == steps["time"][before]
    ),
    "interrupted": _Test(lambda steps: steps["is_paired"], _is_interrupted),
}


@dataclass(frozen=True)
class Slices:
    """The cached streams of `prepare_flow`, and "steps" with one block of sends and deliveries for each slice."""

    blocks: Dataset
    count: int
    size: int
    reports: dict[int, dict[str, Any]]
    failures: dict[str, tuple[int, dict[str, Any] | None]]
    """For each of the `TESTS`, how many steps fail it, and the `TESTED_COLUMNS` of the first."""


def gather_slices(steps: Dataset, count: int, size: int) -> Slices:
    """Return the slices of the stream "steps"."""
    groups = count_partitions(count, SLICES_PER_GROUP)
    blocks = steps.select("steps").reduce(partial(_gather, groups), count).cache()
    reports = dict(blocks.collect_reports())
    borders = [report for _, report in blocks.select(*TESTS).reduce(_test_borders, groups).collect_reports()]
    failures = {}
    for name in TESTS:
        found = [report[name] for report in (*reports.values(), *borders) if report.get(name)]
        failures[name] = sum(one["count"] for one in found), min(found, key=lambda one: one["rank"], default=None)
    return Slices(blocks, count, size, reports, failures)


def _gather(groups: int, number: int, streams: Streams) -> Iterator[Block]:
    table = restore_columns(sort_by_rank(streams.pop("steps")), OPTIONAL_COLUMNS)
    steps = {name: table[name].to_numpy() for name in TESTED_COLUMNS}
    by_process = np.argsort(steps["process"].astype(np.uint16), kind="stable")
    report: dict[str, Any] = {}
    for name, test in TESTS.items():
        rows = by_process[test.select(steps)[by_process]]
        is_border = np.diff(steps["process"][rows], prepend=-1, append=-1) != 0
        report[name] = _run_test(test, steps, rows[~is_border[1:]], rows[~is_border[:-1]])
        borders = np.append(rows[is_border[:-1]], rows[is_border[1:]])
        yield from scatter(name, table.select(TESTED_COLUMNS).take(borders), steps["process"][borders] % groups)
    table = table.filter(np.isin(steps["role"], (SEND, DELIVER)))
    if table.num_rows:
        is_send = table["role"].to_numpy() == SEND
        key_hash = pc.if_else(pc.fill_null(table["call"], False), NOT_CHECKED, table["key_hash"])
        numbers = np.where(is_send, table["tied_position"].to_numpy() + 1, table["position"].to_numpy())
        table = set_columns(table, is_send=is_send, number=numbers, key_hash=key_hash)
        yield from prepare_flow(number, SliceFlow(*(table[name].to_numpy() for name in SliceFlow._fields)))
        yield Block("steps", number, drop_empty_columns(table.drop_columns(["file", "line", "time", "tied_position"])))
        report["has_crown"] = has_crown(table)
        if not table["tick"].null_count:
            tick = table["tick"].to_numpy()
            report["ticks"] = {"first": int(tick[0]), "last": int(tick[-1]), "rise": bool((np.diff(tick) >= 0).all())}
            report["first_rank"] = table["rank"][0].as_py()
    yield build_report(number, report)


def _test_borders(partition: int, streams: Streams) -> Iterator[Block]:
    for name, table in streams.items():
        steps = {column: table[column].to_numpy() for column in TESTED_COLUMNS}
        rows = np.lexsort((steps["rank"], steps["process"]))  # first and last steps alternate
        before, own = rows[1:-1:2], rows[2::2]
        is_same = steps["process"][before] == steps["process"][own]
        yield build_report(partition, {name: _run_test(TESTS[name], steps, before[is_same], own[is_same])})


def _run_test(test: _Test, steps: Columns, before: Array, own: Array) -> dict[str, Any] | None:
    """Return the first step that fails, with the `count` of all; None if none does."""
    failed = own[test.fails(steps, before, own)]
    if not len(failed):
        return None
    first = failed[steps["rank"][failed].argmin()]
    return {name: column[first].item() for name, column in steps.items()} | {"count": len(failed)}
