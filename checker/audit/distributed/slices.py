"""Gather the steps (see `messages`) of each slice, and compare each with the one before it at its process.

Within a slice, its task does that. It also returns its first and last step of each process, and the driver applies the
same tests to these.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array
from ..tables import DELIVER, EVENTS, SEND
from .datasets import Block, Dataset, Streams, build_report, drop_empty_columns, restore_columns, set_columns
from .partitioning import sort_by_rank
from .synchrony import has_crown
from .vector_clocks import NOT_CHECKED, SliceFlow, prepare_flow

OPTIONAL_COLUMNS = pa.schema(map(EVENTS.field, ("time", "tick", "call")))
TESTED_COLUMNS = ("rank", "process", "time", "message", "role", "sender", "is_paired", "file", "line")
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

    def find_failures(self, test: str) -> tuple[int, dict[str, Any] | None]:
        """Return how many steps fail one of the `TESTS`, and the `TESTED_COLUMNS` of the first."""
        results = [report[test] for report in self.reports.values()]
        lasts: dict[int, dict[str, Any]] = {}
        pairs = []
        for result in results:
            pairs += [(lasts[row["process"]], row) for row in result["firsts"] if row["process"] in lasts]
            lasts |= {row["process"]: row for row in result["lasts"]}
        steps = {name: np.array([row[name] for pair in pairs for row in pair]) for name in TESTED_COLUMNS}
        before = 2 * np.arange(len(pairs))
        failed = [pairs[index][1] for index in np.flatnonzero(TESTS[test].fails(steps, before, before + 1))]
        count = len(failed) + sum(result["count"] for result in results)
        failed += [row for result in results for row in result["failed"]]
        return count, min(failed, key=lambda row: row["rank"], default=None)


def gather_slices(steps: Dataset, count: int, size: int) -> Slices:
    """Return the slices of the stream "steps"."""
    blocks = steps.select("steps").reduce(_gather, count).cache()
    return Slices(blocks, count, size, dict(blocks.collect_reports()))


def _gather(number: int, streams: Streams) -> Iterator[Block]:
    table = restore_columns(sort_by_rank(streams.pop("steps")), OPTIONAL_COLUMNS)
    steps = {name: table[name].to_numpy() for name in TESTED_COLUMNS}
    by_process = np.argsort(steps["process"].astype(np.uint16), kind="stable")
    report: dict[str, Any] = {name: _run_test(test, steps, by_process) for name, test in TESTS.items()}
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


def _run_test(test: _Test, steps: Columns, by_process: Array) -> dict[str, Any]:
    def describe(some: Array) -> list[dict[str, Any]]:
        return [{name: column[step].item() for name, column in steps.items()} for step in some]

    rows = by_process[test.select(steps)[by_process]]
    is_border = np.diff(steps["process"][rows], prepend=-1, append=-1) != 0
    before, own = rows[~is_border[1:]], rows[~is_border[:-1]]
    failed = np.sort(own[test.fails(steps, before, own)])
    firsts, lasts = describe(rows[is_border[:-1]]), describe(rows[is_border[1:]])
    return {"count": len(failed), "failed": describe(failed[:1]), "firsts": firsts, "lasts": lasts}
