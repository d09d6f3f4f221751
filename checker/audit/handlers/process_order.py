"""Check the order of handlers without --key: each process must be in causal order as a whole."""

import numpy as np
import pyarrow.compute as pc

from ..arrays import is_true
from ..execution import Array
from ..tables import UNHANDLED
from .handler_order import Handlers, OrderCheck, Pairs, join_pairs
from .ordered_pairs import combine, has_several_values, renumber


def check_processes(handlers: Handlers, chosen: Array) -> OrderCheck:
    """Check that each process starts its handlers in causal order. `races`: those that end in the other order."""
    execution, sender = handlers.execution, handlers.sender
    events, failures = handlers.split_failures(chosen)
    check, group = count_pairs(handlers, events), execution.process[events].astype(np.int64)
    # A process may belong to several consumers, and handle a message once for each. Then each is checked apart.
    has_groups = find_processes_in_groups(handlers, events)[group]
    group = np.where(has_groups, len(execution.processes) + combine(group, handlers.consumer[events]), group)
    lost, lost_at = handlers.find_undelivered()

    def find_early(group: Array, lost_group: Array) -> Pairs:
        """Return the deliveries ahead of a predecessor in their ordering group, which comes later or is `lost`."""
        handled_last = _pair_with_latest(handlers, events, renumber(group), handlers.position[events])
        ahead_of_lost = handlers.find_overtakers(events, group, lost, lost_group)
        return join_pairs(handlers.select_overtaking(handled_last), ahead_of_lost)

    check.early = find_early(group, lost_at)
    if len(check.early.event):  # FIFO is the same check, with an ordering group for each sender
        senders = len(execution.processes)
        by_sender = group * senders + sender[execution.message[events]]
        check.early_fifo = find_early(by_sender, lost_at.astype(np.int64) * senders + sender[lost])
    # A predecessor that always failed, or was only fetched, leaves the answer open.
    check.not_compared["failed"] = len(handlers.select_own(failures))
    process = execution.process[events]
    check.skipped = join_pairs(
        handlers.find_overtakers(events, process, execution.message[failures], execution.process[failures]),
        handlers.find_overtakers(events, process, *find_only_received(handlers)),
    )
    if handlers.has_ends:
        ends_last = _pair_with_latest(handlers, events, group, np.nan_to_num(handlers.end[events]))
        # Handlers that start in order may still overlap, and end in the wrong order.
        overlaps = ends_last.select(handlers.are_overlapping(ends_last.other, ends_last.event))
        check.not_compared["overlaps"] = len(overlaps.event)
        check.races = overlaps.select(handlers.end[overlaps.other] > handlers.end[overlaps.event])
    return check


def count_pairs(handlers: Handlers, events: Array) -> OrderCheck:
    """Return the numbers of ordered pairs that a check of each process compares and does not compare."""
    process, consumer = handlers.execution.process[events], handlers.consumer[events]
    check = OrderCheck(handlers.build_groups(events, process).count_pairs())
    if has_several_values(consumer, process).any():  # pairs across the replicas of a consumer are not compared
        together = handlers.build_groups(events, consumer).count_pairs()
        apart = handlers.build_groups(events, combine(consumer, process)).count_pairs()
        check.not_compared["replicas"] = together - apart
    handlers.record_omissions(check, events, process)
    return check


def _pair_with_latest(handlers: Handlers, events: Array, group: Array, value: Array) -> Pairs:
    """Pair each of `events` with that of its predecessors in its `group` which has the greatest `value`."""
    latest, _ = handlers.build_groups(events, group).find_latest(value)
    return handlers.build_pairs(events, latest)


def find_processes_in_groups(handlers: Handlers, events: Array) -> Array:
    """Return for each process whether two of `events` deliver one message there."""
    execution, process = handlers.execution, handlers.execution.process[events]
    copy = combine(process, execution.message[events])
    repeating = process[np.bincount(copy)[copy] > 1]
    return execution.scope.mark_processes("is in several groups", repeating, len(execution.processes))


def find_only_received(handlers: Handlers) -> tuple[Array, Array]:
    """Return the messages that a receive span fetched and their consumer never handles, and those processes."""
    execution, send = handlers.execution, handlers.paired.send
    events = np.flatnonzero(is_true(pc.equal(handlers.table["word"], UNHANDLED)) & (execution.message >= 0))
    events = events[handlers.order.rank[send[execution.message[events]]] >= 0]
    return execution.message[events].astype(np.int64), execution.process[events].astype(np.int64)
