"""Decide which keys need no comparison, because Spark has found their deliveries in order (`on_spark.key_windows`).

Spark compares times, and not causality. It marks *streaks* of deliveries, in which each handler starts after the one
before has ended, and its message was sent later. That implies causal order wherever the times agree with causality.
An event is *on time* if no event in its causal past has a later time. Suppose that a comes before b in a streak, and
yet the send of b causally precedes that of a. Then the send of a is not on time. So in a streak whose sends and
deliveries are all on time, no delivery overtakes a causal predecessor.

A *lane* is a set of deliveries that must be in order (see `ordered_pairs`). Any part of a streak is a streak too. So
this holds however the audit forms its lanes, and whichever attempts it counts.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Bools, Floats
from precede.checker.support.native.kernels import kernel
from .execution import Array, Execution
from .message_pairs import Pairing
from .ordered_pairs import CausalFlow

STREAK = "streak"
"""The column that Spark adds to the `EVENTS` of a large execution."""
NO_STREAK = -1


def read_streaks(
    execution: Execution, table: pa.Table, paired: Pairing, flow: CausalFlow, is_as_logged: Array
) -> Array | None:
    """Return the streak of each delivery that is on time, like its send; else `NO_STREAK`. None if Spark marked none.

    `is_as_logged` is false for the events whose time or position the audit has changed, which Spark cannot know.
    """
    if STREAK not in table.column_names:
        return None
    is_on_time, _ = find_latest_times(execution, paired, flow)
    is_reliable = np.zeros(execution.events, bool)
    is_reliable[flow.event] = is_on_time
    is_reliable &= is_as_logged
    deliveries = flow.event[flow.is_send == 0]
    sends = paired.send[execution.message[deliveries]]
    # Spark joins by the ids as logged. The audit may add a topic or a sender to them, and so match another send.
    has_same_id = pc.fill_null(pc.equal(table["message"].take(deliveries), table["message"].take(sends)), False)
    deliveries = deliveries[is_reliable[deliveries] & is_reliable[sends] & np.asarray(has_same_id)]
    streaks = np.full(execution.events, NO_STREAK)
    streaks[deliveries] = pc.fill_null(table[STREAK], NO_STREAK).to_numpy()[deliveries]
    return streaks


def find_latest_times(execution: Execution, paired: Pairing, flow: CausalFlow) -> tuple[Array, Array]:
    """Return whether each event of the flow is on time, and the latest time in the causal past of each message."""
    is_on_time = np.zeros(len(flow.event), np.bool_)
    latest_at_process, latest_at_send = np.full(len(execution.processes), -np.inf), np.zeros(len(paired.send))
    _mark_on_time(flow, execution.time[flow.event], latest_at_process, latest_at_send, is_on_time)
    return is_on_time, latest_at_send


@kernel
def _mark_on_time(
    flow: CausalFlow, time: Floats, latest_at_process: Floats, latest_at_send: Floats, is_on_time: Bools
) -> None:
    """Carry the latest time in each causal past along the flow. An event without a time (NaN) is never on time."""
    for e in range(len(flow.process)):
        p, m = flow.process[e], flow.message[e]
        if not flow.is_send[e] and latest_at_send[m] > latest_at_process[p]:
            latest_at_process[p] = latest_at_send[m]
        if time[e] >= latest_at_process[p]:
            latest_at_process[p] = time[e]
            is_on_time[e] = True
        if flow.is_send[e]:
            latest_at_send[m] = latest_at_process[p]
