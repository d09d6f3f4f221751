"""Check the order of handlers with --key: per consumer and key, across the replicas of the consumer.

Example: "create" and then "cancel" are sent for the key 17, to a consumer with two replicas. If replica 2 handles
"cancel" from 10.0 s to 10.1 s, and replica 1 handles "create" from 10.5 s, then "cancel" is early. If the skew could
explain the gap, the pair is undecided.
"""

import numpy as np

from ..arrays import find_firsts, starts_run
from ..execution import Array
from .consumers import NumberedNames
from .handler_order import Handlers, OrderCheck, Pairs, join_pairs
from .ordered_pairs import combine, has_several_values, renumber


def check_keys(handlers: Handlers, chosen: Array) -> OrderCheck:
    """Check that each consumer handles the messages of each key in causal order, and one at a time."""
    execution, has_key = handlers.execution, handlers.key_of_message[handlers.execution.message[chosen]] >= 0
    events, failures = handlers.split_failures(chosen[has_key])
    group = _number_groups(handlers, handlers.consumer[events], execution.message[events])
    check = _compare(handlers, events, group)
    # To overtake a message that fails for good is a violation. But only spans show a failure with certainty:
    # elsewhere, a status may be that of the business object, such as a failed payment.
    nothing = failures[:0]
    certain_failures, possible_failures = (failures, nothing) if handlers.has_spans else (nothing, failures)
    missing, missing_group = _find_missing(handlers, events, certain_failures)
    check.early = join_pairs(check.early, handlers.find_overtakers(events, group, missing, missing_group))
    if len(check.early.event):
        check.early_fifo = _find_early_by_sender(handlers, check.early, events, group, missing, missing_group)
    possibly_failed = execution.message[possible_failures]
    failed_group = _number_groups(handlers, handlers.consumer[possible_failures], possibly_failed)
    check.skipped = join_pairs(
        handlers.find_overtakers(events, group, *_find_unhandled(handlers, chosen)),
        handlers.find_overtakers(events, group, possibly_failed, failed_group),
    )
    check.not_compared["keyless"] = len(handlers.select_own(chosen[~has_key]))
    check.not_compared["failed"] = len(handlers.select_own(failures))
    if may_hide_replicas(handlers, events):
        check.not_compared["processes"] = _count_pairs_across_processes(handlers, events, check.pairs)
    return check


def _count_pairs_across_processes(handlers: Handlers, events: Array, compared: int) -> int:
    """Return how many more than the `compared` pairs there would be if all processes were replicas of one consumer."""
    receivers = (handlers.execution.process[events], handlers.consumer[events])
    has_several_receivers = any((one != one[:1]).any() for one in receivers)
    if not (handlers.has_batches or has_several_receivers):
        return 0
    key = handlers.key_of_message[handlers.execution.message[events]]
    return handlers.build_groups(events, key).count_pairs() - compared


def _number_groups(handlers: Handlers, consumer: Array, message: Array) -> Array:
    """Return one ordering group number for each combination of a consumer and the key of a message."""
    return np.asarray(consumer.astype(np.int64) * len(handlers.key_names) + handlers.key_of_message[message])


def _compare(handlers: Handlers, events: Array, group: Array) -> OrderCheck:
    """Compare the handlers in each group: by position within a process, and by the clocks between processes."""
    group, process = renumber(group), handlers.execution.process[events]
    is_shared = has_several_values(group, process)  # the handlers whose group has several replicas
    local_group = combine(group, process) if is_shared.any() else group  # the part of a group at one replica
    latest, pairs = handlers.build_groups(events, local_group).find_latest(handlers.position[events])
    overtaking = handlers.select_overtaking(handlers.build_pairs(events, latest))
    is_race = handlers.are_overlapping(overtaking.event, overtaking.other)
    check = OrderCheck(pairs, early=overtaking.select(~is_race))
    if handlers.has_ends:
        running = _find_running(handlers, events, local_group)
        check.races = running.select(handlers.are_overlapping(running.other, running.event))
    handlers.record_omissions(check, events, local_group)
    if is_shared.any():
        _compare_replicas(handlers, check, events[is_shared], group[is_shared])
        check.pairs -= handlers.build_groups(events[is_shared], local_group[is_shared]).count_pairs()  # counted twice
    return check


def _compare_replicas(handlers: Handlers, check: OrderCheck, events: Array, group: Array) -> None:
    """Add the findings on the ordering groups that have several processes, and all their ordered pairs.

    Each handler is compared with the handlers of its causal predecessors at other replicas, by clocks that may
    differ by `skew`:

    - early: a predecessor starts after this handler has ended, by more than the skew;
    - in order: this handler starts after all predecessors have ended, by at least the skew;
    - a race: two handlers overlap by more than the skew;
    - undecided: all else.

    `starts_last` and `ends_last` have one row for each handler with such a predecessor, in the same order.
    """
    start, end, skew, process = handlers.start, handlers.end, handlers.skew, handlers.execution.process
    groups = handlers.build_groups(events, group)
    # A handler is early if its predecessor at another replica that starts last does so after its own end.
    latest, pairs = groups.find_latest(np.nan_to_num(start[events], nan=-np.inf), process[events])
    starts_last = handlers.build_pairs(events, latest)
    gap = start[starts_last.other] - end[starts_last.event]
    is_early = (gap > skew) | ((gap == skew) & (end[starts_last.event] > start[starts_last.event]))
    check.early = join_pairs(check.early, starts_last.select(is_early))
    check.pairs, check.uses_clocks = check.pairs + pairs, bool(len(starts_last.event))
    # It is in order if it starts after the end of the predecessor that ends last. All else is a race or unclear.
    latest, _ = groups.find_latest(np.nan_to_num(end[events], nan=np.inf), process[events])
    ends_last = handlers.build_pairs(events, latest)
    is_after = start[ends_last.event] - end[ends_last.other] >= skew
    is_after &= start[starts_last.event] > start[starts_last.other]
    unclear = ends_last.select(~is_after)
    if handlers.has_ends:
        # Handlers of one key must not overlap, even if their messages are not causally ordered.
        running = join_pairs(_find_running(handlers, events, group))
        running = running.select(process[running.event] != process[running.other])
        for candidates in (running, unclear):
            one, other = candidates.event, candidates.other
            overlap = np.minimum(end[other] - start[one], end[one] - start[other])
            check.races = join_pairs(check.races, candidates.select(overlap > skew))
        unclear = join_pairs(unclear, running.select(end[running.other] > start[running.event]))
    check.undecided = unclear.without(check.early.event, check.races.event, check.races.other)


def _find_running(handlers: Handlers, events: Array, group: Array) -> Pairs:
    """Pair each handler with the one that ends last among those of its ordering group that start before it."""
    order = np.lexsort((handlers.position[events], handlers.start[events], group))
    events, group = events[order], group[order]
    # Ranks by (ordering group, end) grow from group to group, so one running maximum serves all groups.
    by_end = np.lexsort((np.nan_to_num(handlers.end[events]), group))
    rank = np.empty(len(events), np.int64)
    rank[by_end] = np.arange(len(events))
    latest = np.roll(by_end[np.maximum.accumulate(rank)], 1)
    return handlers.build_pairs(events, np.where(starts_run(group), -1, latest))


def _find_early_by_sender(
    handlers: Handlers, early: Pairs, events: Array, group: Array, missing: Array, missing_group: Array
) -> Pairs:
    """Return the `early` deliveries that also violate FIFO: check their ordering groups again, split by sender."""
    senders, sender = len(handlers.execution.processes), handlers.sender
    is_affected = np.isin(group, group[np.isin(events, early.event)])
    events = events[is_affected]
    group = group[is_affected] * senders + sender[handlers.execution.message[events]]
    overtakers = handlers.find_overtakers(events, group, missing, missing_group * senders + sender[missing])
    by_sender = join_pairs(_compare(handlers, events, group).early, overtakers)
    return by_sender.select(np.isin(by_sender.event, early.event))


def _find_missing(handlers: Handlers, events: Array, failures: Array) -> tuple[Array, Array]:
    """Return the messages that a consumer of `events` certainly lacks (failed or undelivered), and their groups."""
    execution, consumer_of = handlers.execution, find_last_consumers(handlers, events)
    lost, to = handlers.find_undelivered()
    matters = (handlers.key_of_message[lost] >= 0) & (consumer_of[to] >= 0)
    messages = np.concatenate([execution.message[failures], lost[matters]])
    consumers = np.concatenate([handlers.consumer[failures], consumer_of[to[matters]]])
    return messages, _number_groups(handlers, consumers, messages)


def find_last_consumers(handlers: Handlers, events: Array) -> Array:
    """Return the consumer of the last of `events` at each process, or -1."""
    execution, count = handlers.execution, len(handlers.consumers)
    last = np.full(len(execution.processes), -1)
    rank = execution.scope.rank_events(execution.events)[events]
    # The consumer rides on the rank, so that a maximum over all partitions finds that of the last event.
    last[execution.process[events]] = rank * count + handlers.consumer[events]
    last = execution.scope.maximum("the last consumer", last)
    return np.where(last < 0, -1, last % count)


def _find_unhandled(handlers: Handlers, chosen: Array) -> tuple[Array, Array]:
    """Return the messages that a consumer never tries although it takes their topic and key, and their groups."""
    candidates = find_open_messages(handlers, chosen)
    if not len(candidates):
        return candidates, candidates
    messages, groups = [np.zeros(0, np.int64)], [np.zeros(0, np.int64)]
    for consumer, topics in find_subscriptions(handlers, chosen).items():
        tried = handlers.execution.message[chosen[handlers.consumer[chosen] == consumer]]
        lacking = candidates[np.isin(handlers.topic[candidates], topics) & ~np.isin(candidates, tried)]
        lacking = lacking[np.isin(handlers.key_of_message[lacking], handlers.key_of_message[tried])]
        messages.append(lacking)
        groups.append(_number_groups(handlers, np.full(len(lacking), consumer), lacking))
    return np.concatenate(messages), np.concatenate(groups)


def find_open_messages(handlers: Handlers, chosen: Array) -> Array:
    """Return the messages that some consumer may lack: they are sent with a key, and without named destinations."""
    execution, send = handlers.execution, handlers.paired.send
    is_sent = (send >= 0) & (handlers.order.rank[send] >= 0)  # and not blocked by a causal cycle
    is_open = is_sent & (handlers.key_of_message >= 0) & (execution.known[send] == 0)
    is_handled = np.bincount(execution.message[chosen], minlength=len(send)) > 0
    if handlers.names_consumers:
        is_open &= ~is_handled
    else:  # without named consumers, a message that one process has handled may still be missing at another
        is_open &= ~is_handled | (handlers.topic >= 0)
    return np.flatnonzero(is_open)


def find_subscriptions(handlers: Handlers, chosen: Array) -> dict[int, list[int]]:
    """Return the topics that each consumer takes (-1: messages without one)."""
    consumer = handlers.consumer[chosen]
    topic = NumberedNames(handlers.topics, handlers.topic[handlers.execution.message[chosen]])
    firsts = find_firsts(combine(consumer, topic.number))
    numbers = {name: number for number, name in enumerate([None, *handlers.topics.to_pylist()], -1)}
    subscriptions: dict[int, list[int]] = {}
    for subscriber, name in handlers.execution.scope.unite("subscriptions", topic.label(consumer, firsts)):
        if name in numbers:
            subscriptions.setdefault(subscriber, []).append(numbers[name])
    return subscriptions


def may_hide_replicas(handlers: Handlers, events: Array) -> bool:
    """Return whether each message has one handler, and the log names neither consumers nor destinations."""
    execution = handlers.execution
    if handlers.names_consumers or execution.known.any():
        return False
    most = np.bincount(execution.message[events]).max(initial=0)
    return bool(execution.scope.maximum("the most handlers of a message", most) == 1)
