"""Explain a violation of causal or FIFO order by its simplest example: the pair of messages with the shortest chain.

A *chain* is a sequence of messages, each sent after its sender delivered the previous one. Example: p sends a to r and
b to q, q delivers b and sends c to r, and r delivers c first. Then c is *early*, a is the *late message* (overtaken),
and the chain (b) shows that a precedes c.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int8s, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array, Execution
from ..matching.message_pairs import EventOrder, Pairing
from ..tables import DELIVER, SEND

UNREACHED = 2**30
"""The length of a chain that does not exist."""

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


class _ChainsFromEvent(NamedTuple):
    """The shortest chains found so far from one event to each process p, and to the send of each message m."""

    length: Int64s  # [p]
    last_message: Int64s  # [p]: -1 for the empty chain
    length_at_send: Int32s  # [m]
    last_message_at_send: Int32s  # [m]


def find_chain(execution: Execution, order: EventOrder, role: Array, first: int, last: int) -> tuple[int, ...] | None:
    """Return the messages of a shortest causal chain from event `first` to event `last`, or None."""
    begin, end = int(order.rank[first]), int(order.rank[last])
    if begin < 0 or end < begin:
        return None
    processes, messages = len(execution.processes), len(execution.messages)
    chains = _ChainsFromEvent(
        length=np.full(processes, UNREACHED),
        last_message=np.full(processes, -1),
        length_at_send=np.full(messages, UNREACHED, np.int32),
        last_message_at_send=np.full(messages, -1, np.int32),
    )
    chains.length[execution.process[first]] = 0
    _extend_chains(execution.process, execution.message, role, order.events[begin : end + 1], chains)
    target = execution.process[last]
    if chains.length[target] >= UNREACHED:
        return None
    backwards, m = [], int(chains.last_message[target])
    while m >= 0:
        backwards.append(m)
        m = int(chains.last_message_at_send[m])
    return tuple(reversed(backwards))


@kernel
def _extend_chains(process: Int32s, message: Int32s, role: Int8s, events: Int64s, chains: _ChainsFromEvent) -> None:
    """Carry the shortest chains through `events`, which are in causal order."""
    for e in events:
        p, m = process[e], message[e]
        if role[e] == SEND:
            chains.length_at_send[m] = chains.length[p]
            chains.last_message_at_send[m] = chains.last_message[p]
        elif role[e] == DELIVER and chains.length_at_send[m] + 1 < chains.length[p]:
            chains.length[p] = chains.length_at_send[m] + 1
            chains.last_message[p] = m


class _ChainsToSend(NamedTuple):
    """The lengths of the shortest chains found so far from each process p and each message m to one send."""

    from_process: Int64s  # [p]
    from_message: Int32s  # [m]
    search_number: Int32s  # [m]: the search for which `from_message[m]` is valid; this saves clearing that array


def find_smallest_causal_pair(execution: Execution, paired: Pairing, order: EventOrder, early: Array) -> ViolatingPair:
    """Return the violating pair with the shortest chain from the overtaken message's send. `early` lists the copies
    that were delivered too early, in delivery order; the first one wins a tie."""
    oldest = _oldest_overtaken_send(execution, paired, order, early)
    chains = _ChainsToSend(
        from_process=np.zeros(len(execution.processes), np.int64),
        from_message=np.full(len(paired.send), UNREACHED, np.int32),
        search_number=np.full(len(paired.send), -1, np.int32),
    )
    copy, late, is_exact = _search_causal_pair(
        execution.process, execution.message, paired, order, early, oldest, MAX_STEPS, chains
    )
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
    return oldest[early]


@kernel
def _fill_suffix_minima(copies: Int64s, to: Int32s, sent: Int64s, oldest: Int64s) -> None:
    """Set `oldest[c]` to the least send rank among c and the copies after it in `copies` with the same destination."""
    least = sent[copies[-1]]
    for i in range(len(copies) - 1, -1, -1):
        c = copies[i]
        if i + 1 < len(copies) and to[copies[i + 1]] != to[c]:
            least = sent[c]
        least = min(least, sent[c])
        oldest[c] = least


@kernel
def _search_causal_pair(
    process: Int32s,
    message: Int32s,
    paired: Pairing,
    order: EventOrder,
    early: Int64s,
    oldest: Int64s,
    max_steps: int,
    chains: _ChainsToSend,
) -> tuple[int, int, bool]:
    """Search backwards from each early copy's send; return (copy, overtaken message, whether the pair is minimal).

    The search for `early[k]` goes back to the rank `oldest[k]`. Going backwards, a delivery gives its message a chain
    that is one longer than that of its process, and a send passes its message's chain on to the sender. Each send of an
    overtaken message is a candidate. After `max_steps` events, the best pair so far is returned.
    """
    best_length, best_copy, best_late = UNREACHED, early[0], -1
    steps = 0
    for k in range(len(early)):
        c = early[k]
        send = paired.send[paired.message_of[c]]
        chains.from_process[:] = UNREACHED
        chains.from_process[process[send]] = 0
        for rank in range(order.rank[send] - 1, oldest[k] - 1, -1):
            e = order.events[rank]
            p, m = process[e], message[e]
            if paired.role[e] == DELIVER:
                length = chains.from_process[p] + 1
                if length < best_length and (chains.search_number[m] != k or length < chains.from_message[m]):
                    chains.search_number[m] = k
                    chains.from_message[m] = length
            elif paired.role[e] == SEND:
                if chains.search_number[m] == k:
                    chains.from_process[p] = min(chains.from_process[p], chains.from_message[m])
                if chains.from_process[p] < best_length and _is_overtaken(paired, m, c):
                    best_length, best_copy, best_late = chains.from_process[p], c, m
        if best_length == 0:
            return best_copy, best_late, True
        steps += max(0, order.rank[send] - oldest[k])
        if steps > max_steps and best_late >= 0:
            return best_copy, best_late, k + 1 == len(early)
    return best_copy, best_late, True


@kernel
def _is_overtaken(paired: Pairing, m: int, early: int) -> bool:
    """Return whether message m goes to the destination of the copy `early`, and is delivered there later or never."""
    for c in range(paired.copy_start[m], paired.copy_end[m]):
        if paired.to[c] == paired.to[early]:
            delivery = paired.delivered[c]
            return delivery < 0 or paired.position[delivery] > paired.position[paired.delivered[early]]
    return False


def find_smallest_fifo_pair(execution: Execution, paired: Pairing, early: Array) -> ViolatingPair:
    """Return the first FIFO violation among the copies `early` whose two sends are closest at their sender."""
    copy, late = _search_fifo_pair(execution.process, execution.message, paired, early)
    return ViolatingPair(int(copy), int(late), (), True)


@kernel
def _search_fifo_pair(process: Int32s, message: Int32s, paired: Pairing, early: Int64s) -> tuple[int, int]:
    """Scan each early copy's sender backwards; return (copy, overtaken message) for the two closest sends."""
    best_distance, best_copy, best_late = UNREACHED, early[0], -1
    for c in early:
        send = paired.send[paired.message_of[c]]
        for e in range(send - 1, -1, -1):
            if process[e] != process[send]:
                continue
            distance = paired.position[send] - paired.position[e]
            if distance >= best_distance:
                break
            if paired.role[e] == SEND and _is_overtaken(paired, message[e], c):
                best_distance, best_copy, best_late = distance, c, message[e]
                break
    return best_copy, best_late
