"""Explain a violation of causal or FIFO order by its simplest example: the pair of messages with the shortest chain.

A *chain* is a sequence of messages, each sent after its sender delivered the previous one. Example: p sends a to r and
b to q, q delivers b and sends c to r, and r delivers c first. Then c is *early*, a is *late* (overtaken), and the chain
(b) shows that a precedes c. A *copy* is a message on its way to one destination; an event's *rank* is its index in
`EventOrder.events`. The kernels' array arguments are the fields of `Execution` and `Pairing` with the same names.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import kernel
from .execution import Array, Execution
from .message_pairs import EventOrder, Pairing
from .tables import DELIVER, SEND

UNREACHED = 2**30
MAX_STEPS = 500_000_000
"""The most events to visit in the search for the smallest pair of one execution."""


class ViolatingPair(NamedTuple):
    """Copy `early` was delivered before message `late`, which should have preceded it. `chain` links their sends.
    `exact` is true if no pair has a shorter chain, and false if the search did not examine all pairs."""

    early: int
    late: int
    chain: tuple[int, ...]
    exact: bool
    deliveries: tuple[int, int] | None = None
    """The delivery events of the early and the late message (-1: none), if they are not just those at one process."""


def find_chain(execution: Execution, order: EventOrder, role: Array, first: int, last: int) -> tuple[int, ...] | None:
    """Return the messages of a shortest causal chain from event `first` to event `last`, or None."""
    begin, end = int(order.rank[first]), int(order.rank[last])
    if begin < 0 or end < begin:
        return None
    n, messages = len(execution.processes), len(execution.messages)
    found = np.zeros(n, np.int64)
    length = _shortest_chain(
        order.events, execution.process, execution.message, role, begin, end, np.full(n, UNREACHED), np.full(n, -1),
        np.full(messages, UNREACHED, np.int32), np.full(messages, -1, np.int32), found,
    )  # fmt: skip
    return None if length < 0 else tuple(found[:length].tolist())


@kernel
def _shortest_chain(  # type: ignore[no-untyped-def]
    order, process, message, role, begin, end, hops, via, sent_hops, sent_via, found
):
    """Write a shortest chain (it visits no process twice) into `found`; return its length, or -1 if none exists.

    `hops[p]` is the length of the shortest chain to process p so far, and `via[p]` its last message. `sent_hops[m]` and
    `sent_via[m]` are the sender's values at the send of m.
    """
    hops[process[order[begin]]] = 0
    for i in range(begin, end + 1):
        e = order[i]
        p, m = process[e], message[e]
        if role[e] == SEND:
            sent_hops[m] = hops[p]
            sent_via[m] = via[p]
        elif role[e] == DELIVER and i > begin and sent_hops[m] + 1 < hops[p]:
            hops[p] = sent_hops[m] + 1
            via[p] = m
    p = process[order[end]]
    if hops[p] >= UNREACHED:
        return -1
    m = via[p]
    for i in range(hops[p] - 1, -1, -1):
        found[i] = m
        m = sent_via[m]
    return hops[p]


def find_smallest_causal_pair(execution: Execution, paired: Pairing, order: EventOrder, early: Array) -> ViolatingPair:
    """Return the violating pair with the shortest chain from the overtaken message's send. `early` lists the copies
    that were delivered too early, in delivery order; the first one wins a tie."""
    oldest = _oldest_overtaken_send(execution, paired, order, early)
    copy, late, is_exact = _search_causal_pair(
        order.events, order.rank, execution.process, execution.message, paired.role, paired.position, paired.send,
        paired.copy_start, paired.copy_end, paired.to, paired.message_of, paired.delivered, early, oldest,
        MAX_STEPS, np.zeros(len(execution.processes), np.int64), np.full(len(paired.send), UNREACHED, np.int32),
        np.full(len(paired.send), -1, np.int32),
    )  # fmt: skip
    return link_pair(execution, paired, order, int(copy), int(late), bool(is_exact))


def link_pair(
    execution: Execution, paired: Pairing, order: EventOrder, early: int, late: int, exact: bool
) -> ViolatingPair:
    """Return the pair of copy `early` and message `late`, with a shortest chain between their sends."""
    first, last = int(paired.send[late]), int(paired.send[paired.message_of[early]])
    return ViolatingPair(early, late, find_chain(execution, order, paired.role, first, last) or (), exact)


def _oldest_overtaken_send(execution: Execution, paired: Pairing, order: EventOrder, early: Array) -> Array:
    """For each early copy, return the rank of the oldest send whose message reaches its process later or never."""
    sent = order.rank[paired.send[paired.message_of]]
    position = np.where(paired.delivered >= 0, paired.position[paired.delivered], UNREACHED)
    wanted = np.isin(paired.to, np.unique(paired.to[early])) & (sent >= 0)
    copies = np.nonzero(wanted)[0]
    copies = copies[np.lexsort((position[copies], paired.to[copies]))]
    oldest = np.full(len(paired.to), np.iinfo(np.int64).max)
    if len(copies):
        _fill_suffix_minima(copies, paired.to, sent, oldest)
    return oldest[early]  # type: ignore[no-any-return]


@kernel
def _fill_suffix_minima(copies, to, sent, oldest):  # type: ignore[no-untyped-def]
    """Set `oldest[c]` to the least send rank among c and the copies after it in `copies` with the same destination."""
    least = sent[copies[-1]]
    for i in range(len(copies) - 1, -1, -1):
        c = copies[i]
        if i + 1 < len(copies) and to[copies[i + 1]] != to[c]:
            least = sent[c]
        least = min(least, sent[c])
        oldest[c] = least


@kernel
def _search_causal_pair(  # type: ignore[no-untyped-def]
    order,
    rank,
    process,
    message,
    role,
    position,
    send,
    copy_start,
    copy_end,
    to,
    message_of,
    delivered,
    early,
    oldest,
    max_steps,
    hops,
    message_hops,
    seen_in,
):
    """Search backwards from each early copy's send; return (copy, overtaken message, whether the pair is minimal).

    `hops[p]` and `message_hops[m]` are the lengths of the shortest chains from process p and message m to that send.
    `message_hops[m]` is valid only during the search for the copy `early[seen_in[m]]`.
    """
    best, best_copy, best_late = UNREACHED, early[0], -1
    steps = 0
    for k in range(len(early)):
        c = early[k]
        d, here = to[c], position[delivered[c]]
        for p in range(len(hops)):
            hops[p] = UNREACHED
        begin = rank[send[message_of[c]]]
        hops[process[send[message_of[c]]]] = 0
        for i in range(begin - 1, oldest[k] - 1, -1):
            e = order[i]
            p, m = process[e], message[e]
            if role[e] == DELIVER:
                if hops[p] + 1 < best:
                    if seen_in[m] != k:
                        seen_in[m] = k
                        message_hops[m] = hops[p] + 1
                    elif hops[p] + 1 < message_hops[m]:
                        message_hops[m] = hops[p] + 1
            elif role[e] == SEND:
                if seen_in[m] == k and message_hops[m] < hops[p]:
                    hops[p] = message_hops[m]
                if hops[p] < best and _is_overtaken(copy_start, copy_end, to, delivered, position, m, d, here):
                    best, best_copy, best_late = hops[p], c, m
        if best == 0:
            return best_copy, best_late, True
        steps += max(0, begin - oldest[k])
        if steps > max_steps and best_late >= 0:
            return best_copy, best_late, k + 1 == len(early)
    return best_copy, best_late, True


@kernel
def _is_overtaken(copy_start, copy_end, to, delivered, position, m, d, here):  # type: ignore[no-untyped-def]
    """Return whether message `m` is addressed to process `d` and still undelivered there at position `here`."""
    for c in range(copy_start[m], copy_end[m]):
        if to[c] == d:
            return delivered[c] < 0 or position[delivered[c]] > here
    return False


def find_smallest_fifo_pair(execution: Execution, paired: Pairing, early: Array) -> ViolatingPair:
    """Return the first FIFO violation among the copies `early` whose two sends are closest at their sender."""
    p = paired
    copy, late = _search_fifo_pair(
        execution.process, execution.message, p.role, p.position, p.send, p.copy_start, p.copy_end, p.to, p.message_of,
        p.delivered, early,
    )  # fmt: skip
    return ViolatingPair(int(copy), int(late), (), True)


@kernel
def _search_fifo_pair(  # type: ignore[no-untyped-def]
    process, message, role, position, send, copy_start, copy_end, to, message_of, delivered, early
):
    """Scan each early copy's sender backwards; return (copy, overtaken message) for the two closest sends."""
    best, best_copy, best_late = UNREACHED, early[0], -1
    for i in range(len(early)):
        c = early[i]
        last = send[message_of[c]]
        p, d, here = process[last], to[c], position[delivered[c]]
        e = last - 1
        while e >= 0:
            if process[e] == p:
                if position[last] - position[e] >= best:
                    break
                if role[e] == SEND and _is_overtaken(
                    copy_start, copy_end, to, delivered, position, message[e], d, here
                ):
                    best, best_copy, best_late = position[last] - position[e], c, message[e]
                    break
            e -= 1
    return best_copy, best_late
