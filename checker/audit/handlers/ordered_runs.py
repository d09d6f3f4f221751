"""Skip the keys whose deliveries Spark has already found in order (`on_spark.key_windows`).

With --key, the messages that share a key, such as an order id, must be handled in causal order. On Spark, one task must
see all events of a run to follow causality, so it is the bottleneck. All executors therefore check the keys first, by
timestamps alone. That saves the single task about a third of its time.

Spark marks *ordered runs*: sequences of deliveries in which each handler starts after the one before has ended, and its
message was sent later. That implies causal order wherever the times agree with causality, which this module checks. An
event's timestamp is *consistent* if no event in its causal past has a later one. Suppose that a comes before b in a
run, and yet the send of b causally precedes that of a. Then the timestamp of a's send is not consistent. So in a run
whose sends and deliveries all have consistent timestamps, no delivery overtakes a causal predecessor. Any part of an
ordered run is one too, so this holds whichever of its deliveries the audit compares.

`flow` lists the sends and deliveries in an order that respects causality, and `paired.send[m]` is the send event of
message m.
"""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Bools, Floats
from precede.checker.support.native.kernels import kernel
from ..execution import Array, Execution
from ..matching.message_pairs import Pairing
from .ordered_pairs import CausalFlow

ORDERED_RUN = "ordered_run"
"""The column that Spark adds to the `EVENTS` of a large execution."""
NO_ORDERED_RUN = -1


def read_ordered_runs(
    execution: Execution, table: pa.Table, paired: Pairing, flow: CausalFlow, is_as_logged: Array
) -> Array | None:
    """Return the run of each delivery, or `NO_ORDERED_RUN` if its timestamp or that of its send is not consistent.

    Return None if Spark marked no runs. `is_as_logged` is false for the events whose time or position the audit has
    changed, which Spark cannot know.
    """
    if ORDERED_RUN not in table.column_names:
        return None
    is_consistent, _ = find_latest_times(execution, paired, flow)
    is_reliable = np.zeros(execution.events, bool)
    is_reliable[flow.event] = is_consistent
    is_reliable &= is_as_logged
    deliveries = flow.event[flow.is_send == 0]
    sends = paired.send[execution.message[deliveries]]
    # Spark joins by the ids as logged. The audit may add a topic or a sender to them, and so match another send.
    has_same_id = pc.fill_null(pc.equal(table["message"].take(deliveries), table["message"].take(sends)), False)
    deliveries = deliveries[is_reliable[deliveries] & is_reliable[sends] & np.asarray(has_same_id)]
    ordered_runs = np.full(execution.events, NO_ORDERED_RUN)
    ordered_runs[deliveries] = pc.fill_null(table[ORDERED_RUN], NO_ORDERED_RUN).to_numpy()[deliveries]
    return ordered_runs


def find_latest_times(execution: Execution, paired: Pairing, flow: CausalFlow) -> tuple[Array, Array]:
    """Return whether each timestamp of the flow is consistent, and the latest one in each message's causal past."""
    is_consistent = np.zeros(len(flow.event), np.bool_)
    latest_at_process, latest_at_send = np.full(len(execution.processes), -np.inf), np.zeros(len(paired.send))
    _mark_consistent(flow, execution.time[flow.event], latest_at_process, latest_at_send, is_consistent)
    return is_consistent, latest_at_send


@kernel
def _mark_consistent(
    flow: CausalFlow, time: Floats, latest_at_process: Floats, latest_at_send: Floats, is_consistent: Bools
) -> None:
    """Carry the latest time in each causal past along the flow. A missing time (NaN) is never consistent."""
    for e in range(len(flow.process)):
        p, m = flow.process[e], flow.message[e]
        if not flow.is_send[e] and latest_at_send[m] > latest_at_process[p]:
            latest_at_process[p] = latest_at_send[m]
        if time[e] >= latest_at_process[p]:
            latest_at_process[p] = time[e]
            is_consistent[e] = True
        if flow.is_send[e]:
            latest_at_send[m] = latest_at_process[p]
