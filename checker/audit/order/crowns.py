"""Decide whether an execution could have run with synchronous messages, and if not, find a smallest crown as evidence.

If p sends a to q, q sends b to p, and only then both deliver, a and b cross: they cannot both be instantaneous. A
*crown* generalises this: a cycle of messages in which each send causally precedes a delivery of the next. An execution
is realisable with synchronous communication exactly if it has no crown (Charron-Bost, Mattern and Tel: Synchronous,
asynchronous, and causally ordered communication, Distributed Computing 9, 1996). Here a multicast and all its
deliveries form one instant, and undelivered messages are ignored.

1. `remove_synchronous_messages` decides whether there is a crown. Only then do the searches below run.
2. `_find_crown_of_two` looks for the smallest possible size.
3. `_find_longer_crown` looks for a shortest cycle among a limited number of messages.
4. `_find_any_crown` always finds one, which may not be the smallest.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Bytes, Int8s, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array, Execution
from ..matching.message_pairs import EventOrder, Pairing, ProcessCursors, group_by_process, start_replay
from ..tables import DELIVER, SEND
from .causal_chains import find_chain

MIN_WINDOW, MAX_WINDOW = 64, 200_000
"""The range of the number of events by which the search for a crown of two advances."""

MAX_WINDOW_CELLS = 16_000_000
"""The most events in a window times processes. That search keeps a vector clock for each message of a window."""

MAX_SEARCHED = 1500
"""The most messages to search for a crown of three or more. The time grows with the cube of this number."""


class _SynchronousReplay(NamedTuple):
    """The state of a replay in which a message is removed as soon as all its events are next at their processes."""

    cursors: ProcessCursors  # p's next event is `events[next[p]]`, until `next[p]` reaches `end[p]`
    message: Int32s  # [e]
    is_relevant: Bools  # [e]: e is the send or a delivery of a message that is delivered somewhere
    events_missing: Int32s  # [m]: how many of its events are not yet next at their processes
    removable: Int32s  # a stack of the messages with no missing event
    removable_count: Int64s  # one element: the height of that stack


def remove_synchronous_messages(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[Array, Array]:
    """Replay the execution synchronously: remove a message once its send and deliveries are all next at their
    processes. Return the event at which each process is stuck (all -1: no crown), and a mask of removed messages."""
    messages = len(paired.send)
    replay = _SynchronousReplay(
        cursors=start_replay(execution),
        message=execution.message,
        is_relevant=np.zeros(execution.events, np.bool_),
        events_missing=np.zeros(messages, np.int32),
        removable=np.zeros(messages, np.int32),
        removable_count=np.zeros(1, np.int64),
    )
    removed = np.zeros(messages, np.uint8)
    _remove_ready_messages(execution.process, paired, order, replay, removed)
    return replay.cursors.list_next_events(), removed


@kernel
def _remove_ready_messages(
    process: Int32s, paired: Pairing, order: EventOrder, replay: _SynchronousReplay, removed: Bytes
) -> None:
    """Run the replay until no message is removable."""
    _mark_relevant_events(paired, order, replay)
    for p in range(len(replay.cursors.next)):
        _advance_to_message(replay, p)
    while replay.removable_count[0] > 0:
        replay.removable_count[0] -= 1
        m = replay.removable[replay.removable_count[0]]
        removed[m] = 1
        _skip_message(replay, process[paired.send[m]], m)
        for c in range(paired.copy_start[m], paired.copy_end[m]):
            delivery = paired.delivered[c]
            if delivery >= 0 and replay.is_relevant[delivery]:
                _skip_message(replay, process[delivery], m)


@kernel
def _mark_relevant_events(paired: Pairing, order: EventOrder, replay: _SynchronousReplay) -> None:
    """Fill `is_relevant` and `events_missing`. Events that a causal cycle blocks have no rank, and are left out."""
    for m in range(len(paired.send)):
        for c in range(paired.copy_start[m], paired.copy_end[m]):
            delivery = paired.delivered[c]
            if delivery >= 0 and order.rank[delivery] >= 0:
                replay.is_relevant[delivery] = True
                replay.events_missing[m] += 1
        if replay.events_missing[m] > 0:
            replay.is_relevant[paired.send[m]] = True
            replay.events_missing[m] += 1


@kernel
def _skip_message(replay: _SynchronousReplay, p: int, m: int) -> None:
    """Move process p past the events of the removed message m, if it is still at them."""
    cursors = replay.cursors
    if cursors.next[p] == cursors.end[p] or replay.message[cursors.events[cursors.next[p]]] != m:
        return
    while cursors.next[p] < cursors.end[p]:
        e = cursors.events[cursors.next[p]]
        if replay.is_relevant[e] and replay.message[e] != m:
            break
        cursors.next[p] += 1
    _advance_to_message(replay, p)


@kernel
def _advance_to_message(replay: _SynchronousReplay, p: int) -> None:
    """Move process p to its next message, and make that removable if no other process is missing for it."""
    cursors = replay.cursors
    while cursors.next[p] < cursors.end[p] and not replay.is_relevant[cursors.events[cursors.next[p]]]:
        cursors.next[p] += 1
    if cursors.next[p] == cursors.end[p]:
        return
    m = replay.message[cursors.events[cursors.next[p]]]
    for e in cursors.events[cursors.next[p] : cursors.end[p]]:  # a message to its own sender has two events here
        if replay.is_relevant[e]:
            if replay.message[e] != m:
                break
            replay.events_missing[m] -= 1
    if replay.events_missing[m] == 0:
        replay.removable[replay.removable_count[0]] = m
        replay.removable_count[0] += 1


class Crown(NamedTuple):
    """A crown. `messages` is the cycle. `chains[i]` is a causal chain from the send of message i to event `reached[i]`,
    a delivery of the next message; it is empty if both are at one process. `exact`: no crown has fewer messages."""

    messages: tuple[int, ...]
    chains: tuple[tuple[int, ...], ...]
    reached: tuple[int, ...]
    exact: bool


def find_smallest_crown(execution: Execution, paired: Pairing, order: EventOrder) -> Crown | None:
    """Return a smallest crown, or None exactly if the execution is realisable with synchronous communication."""
    stuck_at, removed = remove_synchronous_messages(execution, paired, order)
    if (stuck_at < 0).all():
        return None
    messages, is_exact = _find_crown_of_two(execution, paired, order), True
    if not messages:
        messages, is_exact = _find_longer_crown(execution, paired, order, removed)
    if not messages:
        messages, is_exact = _find_any_crown(execution, paired, order, stuck_at, removed), False
    following = (*messages[1:], messages[0])
    links = [_chain_to_delivery(execution, paired, order, *pair) for pair in zip(messages, following, strict=True)]
    return Crown(messages, tuple(chain for chain, _ in links), tuple(event for _, event in links), is_exact)


def _chain_to_delivery(
    execution: Execution, paired: Pairing, order: EventOrder, one: int, other: int
) -> tuple[tuple[int, ...], int]:
    """Return a shortest chain from the send of message `one` to a delivery of `other`, and that delivery."""
    best_chain: tuple[int, ...] = ()
    best_delivery = -1
    for c in paired.copies(other):
        delivery = int(paired.delivered[c])
        chain = find_chain(execution, order, paired.role, int(paired.send[one]), delivery) if delivery >= 0 else None
        if chain is not None and (best_delivery < 0 or len(chain) < len(best_chain)):
            best_chain, best_delivery = chain, delivery
    return best_chain, best_delivery


def _find_crown_of_two(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[int, ...]:
    """Return two messages that form a crown, or (). Searches overlapping windows of events, to bound the memory."""
    n = len(execution.processes)
    window = int(max(MIN_WINDOW, min(MAX_WINDOW, MAX_WINDOW_CELLS // n)))
    length = len(order.events)
    for begin in range(0, max(1, length), window):
        end = min(length, begin + 2 * window)
        precedence = _compute_precedence(execution, paired, order.events[begin:end])
        start, sent = group_by_process(precedence.sender, n)
        best_informed = np.zeros(precedence.known.shape, np.int32)
        _find_best_informed(precedence, start, sent, best_informed)
        one, other = _search_crown_of_two(precedence, start, sent, best_informed)
        if one >= 0:
            return one, other
        if end == length:
            break
    return ()


class SendPrecedence(NamedTuple):
    """Which sends precede which deliveries. j may follow i in a crown if `known[j, sender[i]] >= number[i]`."""

    ids: Array  # [i]: the number in the execution of the i-th message considered
    sender: Array  # [i]
    number: Array  # [i]: its number among the sends of its sender, from 1
    known: Array  # [i, q]: how many sends of process q causally precede some delivery of i


def _compute_precedence(execution: Execution, paired: Pairing, events: Array) -> SendPrecedence:
    n, messages = len(execution.processes), execution.message[events[paired.role[events] == SEND]].astype(np.int64)
    index_of = np.full(len(execution.messages), -1, np.int32)
    index_of[messages] = np.arange(len(messages))
    sender, number = np.zeros(len(messages), np.int32), np.zeros(len(messages), np.int32)
    precedence = SendPrecedence(messages, sender, number, np.zeros((len(messages), n), np.int32))
    carried, clocks = np.zeros_like(precedence.known), np.zeros((n, n), np.int32)
    _propagate_clocks(events, execution.process, execution.message, paired.role, index_of, precedence, carried, clocks)
    return precedence


@kernel
def _propagate_clocks(
    events: Int64s,
    process: Int32s,
    message: Int32s,
    role: Int8s,
    index_of: Int32s,
    precedence: SendPrecedence,
    carried: Int32s,
    clock: Int32s,
) -> None:
    """Fill `precedence` by running vector clocks that count sends.

    `index_of[m]` is the index i of message m in `precedence`, or -1. `carried[i]` is the clock that it carries.
    """
    for e in events:
        i = index_of[message[e]] if message[e] >= 0 else -1
        if i < 0:
            continue
        p = process[e]
        if role[e] == SEND:
            clock[p, p] += 1
            precedence.sender[i], precedence.number[i] = p, clock[p, p]
            for q in range(len(clock)):
                carried[i, q] = clock[p, q]
        elif role[e] == DELIVER:
            for q in range(len(clock)):
                clock[p, q] = max(clock[p, q], carried[i, q])
                precedence.known[i, q] = max(precedence.known[i, q], clock[p, q])


@kernel
def _find_best_informed(precedence: SendPrecedence, start: Int64s, sent: Int64s, best_informed: Int32s) -> None:
    """Set `best_informed[i, q]` to the message that knows most sends of q, among i and its sender's earlier messages.

    `sent[start[p]:start[p + 1]]` are the messages of sender p, in order.
    """
    processes = precedence.known.shape[1]
    for p in range(processes):
        for k in range(start[p], start[p + 1]):
            i = sent[k]
            for q in range(processes):
                earlier = best_informed[sent[k - 1], q] if k > start[p] else i
                best_informed[i, q] = earlier if precedence.known[earlier, q] >= precedence.known[i, q] else i


@kernel
def _search_crown_of_two(
    precedence: SendPrecedence, start: Int64s, sent: Int64s, best_informed: Int32s
) -> tuple[int, int]:
    """Return two messages whose sends each precede a delivery of the other, or (-1, -1).

    The sends of p that precede a delivery of j are a prefix of p's sends. So only the one among them that knows most
    about j's sender has to be tested.
    """
    ids, sender, number, known = precedence
    for j in range(len(ids)):
        is_delivered = known[j, sender[j]] > 0
        if not is_delivered:
            continue
        for p in range(known.shape[1]):
            prefix_length = number[j] - 1 if p == sender[j] else known[j, p]
            if prefix_length > 0:
                i = best_informed[sent[start[p] + prefix_length - 1], sender[j]]
                if known[i, sender[j]] >= number[j]:
                    return ids[i], ids[j]
    return -1, -1


def _find_longer_crown(
    execution: Execution, paired: Pairing, order: EventOrder, removed: Array
) -> tuple[tuple[int, ...], bool]:
    """Return a shortest cycle among the first remaining messages, and whether the search covered them all."""
    # Only messages that the synchronous replay could not remove can be in a crown. Take the earliest sent.
    remaining = np.nonzero((removed == 0) & (paired.send >= 0))[0]
    remaining = remaining[order.rank[paired.send[remaining]] >= 0]
    remaining = remaining[np.argsort(order.rank[paired.send[remaining]], kind="stable")]
    searched = remaining[:MAX_SEARCHED]
    is_searched = np.zeros(len(execution.messages), np.uint8)
    is_searched[searched] = 1
    is_searched_event = (execution.message >= 0) & (is_searched[execution.message] == 1)
    events = order.events[is_searched_event[order.events]]
    is_whole = len(searched) == len(remaining)
    if not len(events):
        return (), False
    precedence = _compute_precedence(execution, paired, events)
    parent, depth, queue = (np.zeros(len(precedence.ids), np.int32) for _ in range(3))
    cycle = np.zeros(len(precedence.ids), np.int64)
    length = _shortest_cycle(precedence, parent, depth, queue, cycle)
    return tuple(cycle[:length].tolist()), is_whole


@kernel
def _shortest_cycle(precedence: SendPrecedence, parent: Int32s, depth: Int32s, queue: Int32s, shortest: Int64s) -> int:
    """Write a shortest cycle into `shortest`, by breadth-first search from each message; return its length or 0."""
    ids, sender, number, known = precedence
    count, length = len(ids), 0
    for root in range(count):
        for i in range(count):
            parent[i] = depth[i] = -1
        queue[0], depth[root] = root, 0
        head, tail, is_closed = 0, 1, False
        while head < tail and not is_closed:
            i = queue[head]
            head += 1
            if length > 0 and depth[i] + 1 >= length:
                break
            for j in range(count):
                may_follow = j != i and known[j, sender[i]] >= number[i]
                if not may_follow:
                    continue
                if j == root:
                    length = depth[i] + 1
                    while i >= 0:
                        shortest[depth[i]] = ids[i]
                        i = parent[i]
                    is_closed = True
                    break
                if depth[j] < 0:
                    depth[j], parent[j] = depth[i] + 1, i
                    queue[tail] = j
                    tail += 1
    return length


def _find_any_crown(
    execution: Execution, paired: Pairing, order: EventOrder, stuck_at: Array, removed: Array
) -> tuple[int, ...]:
    """Return some crown: go from each remaining message to one that blocks it at a process, until one repeats."""
    current = int(execution.message[int(stuck_at[stuck_at >= 0][0])])
    path: list[int] = []
    while current not in path:
        path.append(current)
        events = [int(paired.send[current]), *_list_deliveries(paired, order, current)]
        stuck_events = [int(stuck_at[execution.process[e]]) for e in events]
        waiting_for = [int(execution.message[stuck]) for stuck in stuck_events if stuck >= 0]
        blockers = [message for message in waiting_for if message != current]
        if not blockers:
            return _self_message_crown(execution, paired, order, current)
        current = blockers[0]
    return tuple(reversed(path[path.index(current) :]))


def _list_deliveries(paired: Pairing, order: EventOrder, message: int) -> list[int]:
    """Return the events that deliver a message, except those that a causal cycle blocks."""
    deliveries = (int(paired.delivered[c]) for c in paired.copies(message))
    return [e for e in deliveries if e >= 0 and order.rank[e] >= 0]


def _self_message_crown(execution: Execution, paired: Pairing, order: EventOrder, message: int) -> tuple[int, int]:
    """Return a message to its own sender, and another message with an event between its send and its delivery."""
    process = execution.process[paired.send[message]]
    for e in range(int(paired.send[message]) + 1, execution.events):
        other = int(execution.message[e])
        is_here = execution.process[e] == process and paired.role[e] in (SEND, DELIVER) and order.rank[e] >= 0
        if is_here and other != message and _list_deliveries(paired, order, other):
            return message, other
    raise AssertionError("no message stands in the way")
