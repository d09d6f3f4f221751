"""Tables and kernels for batches, forwarding, atomic delivery, optional steps, recovery and partial sends.

These features make a local state remember more than its held messages. If P piggybacks m1 on the packet of m2, Q may
later deliver or forward m1, so the checker must know that Q has it. And a crash can cut a multicast short only if the
packets of the last step are known.

Most models need none of this, so it adds no column to the main tables. A local state's list of held messages ends in 0
or in the negated number of a second list, its *tail*. The tail has, in this order:

- with --partial-sends, the negated numbers of the packets that the process transmitted in its last step;
- the stored messages: send events that reached the process inside a packet's control information, or that are not
  addressed to it, or that it held when it crashed. The process may deliver or forward them.

For example, the list 7, 4 that ends in -9 holds the messages of the send events 7 and 4. If list 9 is -12, 5, then the
last step transmitted packet 12, and the message of event 5 is stored.

Stored and carried messages are tracked only once the model has used one (`ModelCalls.forwards`). A crashed local state
of a model that recovers has the number of the surviving model state in `earlier`; such a model never restarts its
message numbers, so that field is free.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int64s
from precede.checker.support.native.kernels import kernel
from ..checks.local_checks import DEADLOCK
from ..storage.interning import intern_events, intern_held
from ..storage.tables import HeldLists, Messages, SpaceTables
from .message_lookup import matches_destinations, matches_id

ATOMIC = 1
RAISES = 2
OPTIONAL = DEADLOCK
"""The bits of `ProtocolTables.kinds`. RAISES marks the entry that stands for an exception of the model. OPTIONAL is
also set in the `flags` of a step, where DEADLOCK cannot occur."""


@kernel
def tail_of(held: HeldLists, items: int) -> int:
    """Return the tail of a list of held messages; 0 if it has none."""
    item = items
    while item > 0:
        item = held.rest[item]
    return -item


@kernel
def stored_of(held: HeldLists, items: int) -> int:
    """Return the list of stored messages in the tail of a list of held messages."""
    item = tail_of(held, items)
    while item > 0 and held.event[item] < 0:
        item = held.rest[item]
    return item


@kernel
def store_events(space: SpaceTables, past: int, first: int, second: int, added: int, events: Int64s) -> int:
    """Return the union of two lists and the event `added` (0: none), without the events that lie in `past`.

    `events` is scratch space.
    """
    held, pasts, sends = space.held, space.pasts, space.sends
    # Visit `added`, then the list `first`, then the list `second`. An event is in `past` unless it is newer than the
    # newest send that `past` knows of its sender.
    count, event, item, next_list = 0, added, first, second
    while True:
        if event > 0 and sends.number[event] > sends.number[pasts.newest[past, sends.sender[event]]]:
            events[count] = event
            count += 1
        if item <= 0:
            item, next_list = next_list, 0
        if item <= 0:
            return intern_events(held, events, count)
        event, item = held.event[item], held.rest[item]


@kernel
def find_stored(space: SpaceTables, messages: Messages, message: int, first: int, second: int, owner: int) -> int:
    """Return the oldest send event in two lists that `message` can refer to; 0 if there is none."""
    held, sends = space.held, space.sends
    best, item, next_list = 0, first, second
    while item > 0 or next_list > 0:
        if item <= 0:
            item, next_list = next_list, 0
        event, item = held.event[item], held.rest[item]
        fits = matches_destinations(space, event, messages, message, owner)
        is_older = best == 0 or sends.number[event] < sends.number[best]
        if fits and is_older and matches_id(sends, event, messages, message):
            best = event
    return best


@kernel
def replace_tail(held: HeldLists, items: int, tail: int, events: Int64s) -> int:
    """Return the list of held messages `items` with another tail. `events` is scratch space."""
    count, item = 0, items
    while item > 0:
        events[count] = held.event[item]
        count, item = count + 1, held.rest[item]
    result = -tail
    for index in range(count - 1, -1, -1):
        result = intern_held(held, events[index], result)
    return result


@kernel
def prepend_packets(space: SpaceTables, begin: int, end: int, rest: int) -> int:
    """Return the list `rest` behind the negated `local_packets` `begin` to `end - 1`, stably sorted by receiver."""
    held, packets, numbers = space.held, space.packets, space.local_packets.items
    result = rest  # a list grows at its front, so both loops run backwards
    for to in range(space.system.processes - 1, -1, -1):
        for place in range(end - 1, begin - 1, -1):
            if packets.to[numbers[place]] == to:
                result = intern_held(held, -numbers[place], result)
    return result
