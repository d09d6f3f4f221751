"""Tables and kernels for batches, forwarding, atomic delivery, optional steps, recovery and partial sends.

Most models need none of this, so it adds no column to the main tables. A local state's list of held messages ends in 0
or in the negated number of a second list, its *tail*. The tail has, in this order:

- with --partial-sends, the negated numbers of the packets that the process transmitted in its last step;
- the *stored* messages: send events that reached the process inside a packet's control information, or that are not
  addressed to it, or that it held when it crashed. The process may deliver or forward them.

Messages are stored, and the messages that packets *carry* in their control information are tracked, only once the model
has used one (`ModelCalls.forwards`). A crashed local state of a model that recovers has the number of the surviving
model state in `earlier`; such a model never restarts its message numbers, so that field is free.
"""

# mypy: disable-error-code="no-untyped-def, assignment"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.core.incarnations import NAME_ONLY
from precede.checker.support.native.kernels import kernel
from .interning import intern_held
from .local_checks import DEADLOCK
from .message_lookup import matches_id
from .tables import Array

ATOMIC = 1
RAISES = 2
OPTIONAL = DEADLOCK
"""The bits of `ProtocolTables.kinds`. RAISES marks the entry that stands for an exception of the model. OPTIONAL is
also set in the `flags` of a step, where DEADLOCK cannot occur."""


class ProtocolTables(NamedTuple):
    """The settings and side tables with which local steps are built. Arrays of unused features are empty."""

    forwards: bool  # whether stored and carried messages are tracked
    partial_sends: bool
    recovers: bool
    kinds: Array  # for each alternative in `CallResults`: ATOMIC, RAISES and OPTIONAL; 0 beyond its end
    first_named: Array  # for each copy, and one more: where its messages begin in `named`
    named: Array  # the messages in the control information of the copies
    carried: Array  # for each packet: the list of the send events that it carries
    notices: Array  # (n): the copies by which each process is told that this one has crashed
    events: Array  # scratch space
    delivers_stored: Array  # (1): set once a step delivers a stored or carried message


@kernel
def tail_of(held, items):
    """Return the tail of a list of held messages; 0 if it has none."""
    item = np.int64(items)
    while item > 0:
        item = held.rest[item]
    return -item


@kernel
def stored_of(held, items):
    """Return the list of stored messages in the tail of a list of held messages."""
    item = tail_of(held, items)
    while item > 0 and held.event[item] < 0:
        item = held.rest[item]
    return item


@kernel
def intern_events(held, events, count):
    """Return the list of the distinct numbers among the first `count` of `events`, in descending order."""
    result = last = 0
    while True:
        following = 0
        for index in range(count):
            if events[index] > last and (following == 0 or events[index] < following):
                following = events[index]
        if following == 0:
            return result
        result, last = intern_held(held, following, result), following


@kernel
def store_events(held, pasts, sends, past, first, second, added, events):
    """Return the union of two lists and the event `added` (0: none), without the events that lie in `past`."""
    count, event, item, later = 0, np.int64(added), np.int64(first), np.int64(second)
    while True:
        if event > 0 and sends.number[event] > sends.number[pasts.newest[past, sends.sender[event]]]:
            events[count] = event
            count += 1
        if item <= 0:
            item, later = later, 0
        if item <= 0:
            return intern_events(held, events, count)
        event, item = np.int64(held.event[item]), np.int64(held.rest[item])


@kernel
def find_stored(sends, held, first, second, messages, message, dest_bits, owner):
    """Return the oldest send event in two lists that `message` can refer to; 0 if there is none."""
    best, item, later = 0, np.int64(first), np.int64(second)
    while item > 0 or later > 0:
        if item <= 0:
            item, later = later, 0
        event, item = np.int64(held.event[item]), np.int64(held.rest[item])
        if messages.tag[message] == NAME_ONLY:
            fits = (dest_bits[sends.dests[event]] >> np.uint64(owner)) & np.uint64(1) != np.uint64(0)
        else:
            fits = messages.dests[message] == sends.dests[event]
        is_older = best == 0 or sends.number[event] < sends.number[best]
        if fits and is_older and matches_id(sends, event, messages, message):
            best = event
    return best


@kernel
def replace_tail(held, items, tail, events):
    """Return the list of held messages `items` with another tail."""
    count, item = 0, np.int64(items)
    while item > 0:
        events[count] = held.event[item]
        count, item = count + 1, np.int64(held.rest[item])
    result = -np.int64(tail)
    for index in range(count - 1, -1, -1):
        result = intern_held(held, events[index], result)
    return result


@kernel
def prepend_packets(held, packets, numbers, begin, end, processes, rest):
    """Return the list `rest` behind the negated packets `numbers[begin:end]`, stably sorted by receiver."""
    result = np.int64(rest)
    for to in range(processes - 1, -1, -1):
        for place in range(end - 1, begin - 1, -1):
            if packets.to[numbers[place]] == to:
                result = intern_held(held, -np.int64(numbers[place]), result)
    return result
