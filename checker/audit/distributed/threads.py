"""Compute the vector clocks of spans with no order between concurrent requests (see `handlers.concurrency`).

That module defines requests, threads, the hub and settled events. The start of a request, each of its events, and its
end are thread steps, sorted by `tick` (the time) and then by `turn` (a tie-breaker). The "possible" order keeps all the
order that requests may have, and the "certain" one only what they must have. The hub tells the threads of settled
events.

The slices of spans are periods of time, and each step goes to the slice in which it is due. A slice gives threads to
the requests that lie within it. The few that *cross* from one slice into another get theirs from the driver.
"""

from collections.abc import Iterator, Mapping
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import ends_run, find_firsts, starts_run, take_or
from ..execution import Array
from ..handlers import concurrency
from ..handlers.concurrency import ENDS, HAPPENS, STARTS, Order, RequestEvents, assign_threads, list_steps, run_steps
from .datasets import Block, CannotPartition, Streams, build_report, set_columns
from .partitioning import encode_sort_keys, find_indices, find_ranges, find_shared, hash_numbers, scatter
from .slices import Slices
from .vector_clocks import NOT_CHECKED, Clocks, SliceFlow, compute_clocks, prepare_flow

ORDERS: tuple[Order, ...] = ("possible", "certain")


class _Periods(NamedTuple):
    """The slices that have events, and the encoded tick and turn at which each but the first begins."""

    slices: Array
    bounds: Array

    def place_steps(self, events: pa.Table, order: Order) -> pa.Table:
        """Return the steps of some events, each with the columns of its event and the slice where it is due."""
        steps = list_steps(RequestEvents(*(events[name].to_numpy() for name in RequestEvents._fields)), order)
        place = self.slices[find_ranges(self.bounds, encode_sort_keys([steps.tick, steps.turn]))]
        rows = events.select(["process", "request", "message", "is_send", "number", "home", "key_hash"])
        return set_columns(rows.take(steps.event), kind=steps.kind, tick=steps.tick, turn=steps.turn, place=place)


class _Crossing(NamedTuple):
    """The requests that cross, with the turn at which each starts, and its thread."""

    request: Array
    start_turn: Array
    thread: Array
    first_sends: dict[tuple[int, int], int]
    """By request and tick, the number of its first send at the last tick of a slice."""


_EMPTY = np.zeros(0, np.int64)
_NONE_CROSSING = _Crossing(_EMPTY, _EMPTY, _EMPTY, {})


def has_concurrency(slices: Slices) -> bool:
    """Return whether some process may serve two requests at once. If not, all orders of its events are the same."""
    latest: dict[int, dict[str, int]] = {}
    for _, report in slices.blocks.select("steps").map(_survey_concurrency).collect_reports():
        if report is None:
            return True
        for first, last in report:
            if first["process"] in latest and not _follows(latest[first["process"]], first):
                return True
            latest[first["process"]] = last
    return False


def _follows(before: Mapping[str, Any], event: Mapping[str, Any]) -> Any:
    """Return whether events, or arrays of them, certainly follow all that the previous events of their processes do."""
    goes_on = (event["request"] == before["request"]) & (event["settled"] >= before["settled"])
    starts_afterwards = (event["request_start"] > before["settled"]) & (event["tick"] > before["settled"])
    return (event["tick"] > before["tick"]) & (goes_on | starts_afterwards)


def _survey_concurrency(block: Block) -> Iterator[Block]:
    """Report the first and last event of each process, or None if the slice itself shows concurrency."""
    events = block.table.select(["process", "request", "request_start", "tick", "settled"]).sort_by("process")
    before, own = ({name: part[name].to_numpy() for name in part.column_names} for part in (events[:-1], events[1:]))
    is_first, is_last = starts_run(events["process"].to_numpy()), ends_run(events["process"].to_numpy())
    if (is_first[1:] | _follows(before, own)).all() and pc.all(block.table["shows_start"]).as_py():
        firsts, lasts = events.filter(is_first).to_pylist(), events.filter(is_last).to_pylist()
        yield build_report(block.partition, list(zip(firsts, lasts, strict=True)))
    else:
        yield build_report(block.partition, None)


def compute_thread_clocks(slices: Slices) -> dict[str, Clocks]:
    """Return the clocks in each of the `ORDERS`. Raises CannotPartition or PartitionsTooLarge."""
    periods, steps, count = _find_periods(slices), slices.blocks.select("steps"), slices.count
    shared = find_shared(steps.map(partial(_list_requests, periods, count)), "requests", count)  # in several slices
    crossing = _schedule_crossing(shared) if shared else _NONE_CROSSING
    clocks: dict[str, Clocks] = {}
    for order in ORDERS:
        placed = steps.map(partial(_place, periods, order))
        prepared = placed.reduce(partial(_run_slice, crossing, order), count).cache()
        clocks[order] = compute_clocks(prepared, count, slices.size)
        prepared.release()
    return clocks


def _find_periods(slices: Slices) -> _Periods:
    periods = slices.periods.values()
    if not all(one.is_in_order for one in periods) or any(a.last_tick > b.first_tick for a, b in pairwise(periods)):
        raise CannotPartition("its spans come from files that repeat each other's ids")
    ticks = np.array([one.first_tick for one in periods])
    turns = concurrency.WITH_EVENTS + concurrency.KINDS_OF_STEPS * np.array([one.first_rank for one in periods])
    return _Periods(np.array(list(slices.periods)), encode_sort_keys([ticks, turns])[1:])


def _list_requests(periods: _Periods, partitions: int, block: Block) -> Iterator[Block]:
    """Yield the start and end of each request as this slice sees it, and its first send at the slice's last tick."""
    steps = periods.place_steps(block.table, "certain")  # requests end no earlier than in the possible order
    kind, request = steps["kind"].to_numpy(), steps["request"].to_numpy()
    is_last = steps["tick"].to_numpy() == block.table["tick"][-1].as_py()
    sends = np.flatnonzero((kind == HAPPENS) & steps["is_send"].to_numpy() & is_last)
    is_listed = (kind == STARTS) | (kind == ENDS)
    is_listed[sends[find_firsts(request[sends])]] = True
    listed = set_columns(steps.select(["process", "kind", "tick", "turn", "number", "place"]), id=request)
    return scatter("requests", listed.filter(is_listed), hash_numbers(request[is_listed]) % partitions)


def _schedule_crossing(shared: pa.Table) -> _Crossing:
    """Give threads to the requests that cross, from the rows of `_list_requests`."""
    shared = shared.sort_by([("tick", "ascending"), ("turn", "ascending")])
    kind, request, turn, process = (shared[name].to_numpy() for name in ("kind", "id", "turn", "process"))
    # A request starts as its first event says, and ends with the last of its ends.
    starts, ends = np.flatnonzero(kind == STARTS), np.flatnonzero(kind == ENDS)[::-1]
    starts = starts[np.argsort(turn[starts])]
    steps = np.sort(np.concatenate([some[find_firsts(request[some])] for some in (starts, ends)]))
    thread = assign_threads(kind[steps], process[steps], request[steps], lowest=concurrency.MAX_THREADS)
    is_start, sends = kind[steps] == STARTS, shared.filter(kind == HAPPENS).to_pylist()
    first_sends = {(row["id"], row["tick"]): row["number"] for row in reversed(sends)}
    return _Crossing(request[steps[is_start]], turn[steps[is_start]], thread[is_start], first_sends)


def _place(periods: _Periods, order: Order, block: Block) -> Iterator[Block]:
    steps = periods.place_steps(block.table, order)
    return scatter("steps", steps.drop_columns("place"), steps["place"].to_numpy())


def _sort_steps(table: pa.Table, crossing: _Crossing) -> dict[str, Array]:
    """Return the steps of a slice in order, with the column "crossing": an index into `crossing`, or -1."""
    steps = {name: table[name].to_numpy() for name in table.column_names}
    steps["crossing"] = find_indices(steps["request"], crossing.request)
    # A request that crosses seems to start in each of its slices. Only the first start is real.
    is_other_turn = steps["turn"] != take_or(crossing.start_turn, steps["crossing"], 0)
    is_false_start = (steps["kind"] == STARTS) & (steps["crossing"] >= 0) & is_other_turn
    order = np.lexsort((steps["turn"], steps["tick"]))
    order = order[~is_false_start[order]]
    return {name: column[order] for name, column in steps.items()}


def _run_slice(crossing: _Crossing, order: Order, number: int, streams: Streams) -> Iterator[Block]:
    """Give threads to the requests within a slice, and prepare the flow of those threads for the vector clocks."""
    steps = _sort_steps(streams.pop("steps"), crossing)
    thread, is_within = take_or(crossing.thread, steps["crossing"], 0), steps["crossing"] < 0
    kind, process, request = (steps[name][is_within] for name in ("kind", "process", "request"))
    thread[is_within] = assign_threads(kind, process, request)
    if order == "certain":  # the sends of a request at one tick have no order, also across the border of a slice
        sends, numbers = np.flatnonzero((steps["kind"] == HAPPENS) & steps["is_send"]), steps["number"]
        for send in sends[~is_within[sends] & (steps["tick"][sends] == steps["tick"][0])]:
            numbers[send] = crossing.first_sends.get((steps["request"][send], steps["tick"][send]), numbers[send])
        numbers[sends] = concurrency.tie_simultaneous_sends(thread[sends], steps["tick"][sends], numbers[sends])
    rows = run_steps(steps["kind"], thread, steps["is_send"], order)

    def select(name: str, from_hub: Array | int) -> Array:
        """Return a column of the flow. `from_hub` is its value for the added messages that order the threads."""
        return np.where(rows.is_from_hub, from_hub, steps[name][rows.step])

    flow = SliceFlow(
        process=rows.process,
        message=select("message", -1 - rows.step),  # negative, so that no message of the log has this id
        is_send=rows.is_send,
        number=np.where(rows.is_send, select("number", 0), np.iinfo(np.int32).max),  # there is no cycle to look for
        home=select("home", number),
        key_hash=select("key_hash", NOT_CHECKED),
        time=np.zeros(len(rows.step)),
    )
    return prepare_flow(number, flow)
