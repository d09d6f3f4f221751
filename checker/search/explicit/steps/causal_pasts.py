"""Kernels that keep each process's causal past, from which the checker knows whether a delivery comes too early.

If P sends a to R and then b to Q, and Q delivers b, then Q's past has a among the messages `known` to be sent to R. So
does the past of Q's next message c, and R may deliver c only once a is among its `own` deliveries (`is_deliverable`).
Pasts never change: `past_after_*` returns the number of the extended past, and equal pasts get equal numbers.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Word, Words
from precede.checker.support.native.kernels import inlined, kernel
from ..storage.allocation import commit_entry
from ..storage.hashing import fold, mix
from ..storage.settings import StepRules
from ..storage.tables import Pasts, Sends, SpaceTables, Timelines
from .abstraction_levels import STORING, find_representative

NEGATIVE_INDICES = False

DEPENDENCY_BITS = 30
MULTI_DEPENDENCY = 1 << DEPENDENCY_BITS
"""A dependency is the position of one event in its process's timeline, from 1. With this flag it names several events:
bit k stands for position k (see `histories.applicability`)."""


@inlined
def bit_of(sends: Sends, per_process: int, event: int) -> int:
    """Return the position of the bit that stands for a send event's message in masks."""
    return sends.sender[event] * per_process + sends.number[event] - 1


@kernel
def is_addressed(rules: StepRules, sends: Sends, event: int, process: int) -> bool:
    """Return whether the message of `event` is addressed to this process."""
    return (rules.dest_bits[sends.dests[event]] >> np.uint64(process)) & np.uint64(1) != np.uint64(0)


@inlined
def bit_in_word(bit: int, word: int) -> Word:
    """Return one word of the mask that has only this bit. A signal's bit, -1, is in no word."""
    return np.uint64(1) << np.uint64(bit & 63) if bit >> 6 == word else np.uint64(0)


@kernel
def set_bit(words: Words, bit: int) -> None:
    """Add one message's bit to a mask."""
    words[bit >> 6] |= np.uint64(1) << np.uint64(bit & 63)


@kernel
def has_bit(words: Words, bit: int) -> bool:
    """Return whether a mask holds a message's bit."""
    return (words[bit >> 6] >> np.uint64(bit & 63)) & np.uint64(1) != np.uint64(0)


@kernel
def is_subset(small: Words, large: Words) -> bool:
    """Return whether every message of one mask is in the other."""
    for word in range(len(small)):
        if small[word] & ~large[word] != np.uint64(0):
            return False
    return True


@inlined
def is_same_past(pasts: Pasts, one: int, other: int) -> bool:
    """Return whether two entries hold the same past."""
    same = pasts.owner[one] == pasts.owner[other] and pasts.timeline[one] == pasts.timeline[other]
    for process in range(pasts.newest.shape[1]):
        same = same and pasts.newest[one, process] == pasts.newest[other, process]
    for word in range(pasts.own.shape[1]):
        same = same and pasts.own[one, word] == pasts.own[other, word]
    return same


@inlined
def intern_past(pasts: Pasts) -> int:
    """Intern the past that was written at index `size`, and return its number. `step_prefetching` mirrors its hash."""
    new = pasts.size[0]
    hash = fold(fold(np.uint64(1), pasts.owner[new]), pasts.timeline[new])
    for process in range(pasts.newest.shape[1]):
        hash = fold(hash, pasts.newest[new, process])
    for word in range(pasts.own.shape[1]):
        hash = mix(hash, pasts.own[new, word])
    mask = np.uint64(len(pasts.table) - 1)
    place = hash & mask
    while pasts.table[place] != 0:
        old = pasts.table[place] - 1
        if pasts.hash[old] == hash and is_same_past(pasts, old, new):
            return old
        place = (place + np.uint64(1)) & mask
    return commit_entry(pasts, place, hash)


@inlined
def copy_past(pasts: Pasts, past: int) -> int:
    """Write a copy of `past` at index `size`, to be changed and interned."""
    new = pasts.size[0]
    pasts.owner[new] = pasts.owner[past]
    pasts.timeline[new] = pasts.timeline[past]
    for word in range(pasts.own.shape[1]):
        pasts.own[new, word] = pasts.own[past, word]
    for process in range(pasts.newest.shape[1]):
        pasts.newest[new, process] = pasts.newest[past, process]
        for word in range(pasts.own.shape[1]):
            pasts.known[new, process, word] = pasts.known[past, process, word]
            pasts.cover[new, process, word] = pasts.cover[past, process, word]
    return new


@kernel
def add_message(pasts: Pasts, new: int, before: int, bit: int, dests: Word) -> None:
    """Add a message to `known`, and the messages that precede it at its destinations (`dests`) to `cover`.

    `new` is the past being written, and `before` the sender's past before the send.
    """
    for destination in range(pasts.newest.shape[1]):
        if (dests >> np.uint64(destination)) & np.uint64(1) != np.uint64(0):
            for word in range(pasts.own.shape[1]):
                pasts.cover[new, destination, word] |= pasts.known[before, destination, word]
            set_bit(pasts.known[new, destination], bit)


@kernel
def dependency_word(timelines: Timelines, timeline: int, number: int, word: int) -> Word:
    """Return one word of the mask of messages that event `number` depends on, its own included; 0 for none."""
    if number <= 0:
        return np.uint64(0)
    if number >= MULTI_DEPENDENCY:
        messages = np.uint64(0)
        while timeline > 0:
            if timelines.length[timeline] < DEPENDENCY_BITS and (number >> timelines.length[timeline]) & 1:
                messages |= timelines.behind[timeline, word]
            timeline = timelines.earlier[timeline]
        return messages
    while timelines.length[timeline] > number:
        timeline = timelines.earlier[timeline]
    return timelines.behind[timeline, word]


@kernel
def has_happened(depends: int, length: int) -> bool:
    """Return whether a dependency refers only to the first `length` events of a process."""
    if depends < MULTI_DEPENDENCY:
        return depends <= length
    events = depends - MULTI_DEPENDENCY
    return events >> (min(length, DEPENDENCY_BITS) + 1) == 0


@kernel
def extend_timeline(space: SpaceTables, timeline: int, event: int, delivery: int, depends: int) -> int:
    """Return the timeline with one more event: a send, a delivery, or (`event` 0) an internal event.

    `delivery` is 1 for a delivery, and else 0.
    """
    timelines, sends = space.timelines, space.sends
    hash = mix(mix(mix(mix(np.uint64(5), timeline), event), delivery), depends)
    mask = np.uint64(len(timelines.table) - 1)
    place = hash & mask
    while timelines.table[place] != 0:
        old = timelines.table[place] - 1
        if (
            timelines.earlier[old] == timeline
            and timelines.event[old] == event
            and timelines.delivery[old] == delivery
            and timelines.depends[old] == depends
        ):
            return old
        place = (place + np.uint64(1)) & mask
    new = timelines.size[0]
    timelines.earlier[new] = timeline
    timelines.event[new] = event
    timelines.delivery[new] = delivery
    timelines.depends[new] = depends
    timelines.length[new] = timelines.length[timeline] + 1
    for word in range(timelines.behind.shape[1]):
        own = dependency_word(timelines, timeline, depends, word)
        timelines.behind[new, word] = own | (sends.before[event, word] if event > 0 else np.uint64(0))
    if event > 0:
        set_bit(timelines.behind[new], bit_of(sends, space.rules.per_process, event))
    return commit_entry(timelines, place, hash)


@kernel
def past_after_internal(space: SpaceTables, past: int, depends: int) -> int:
    """Return the past of a process just after an internal event on which others may depend."""
    pasts = space.pasts
    new = copy_past(pasts, past)
    pasts.timeline[new] = extend_timeline(space, pasts.timeline[past], 0, 0, depends)
    return intern_past(pasts)


@kernel
def past_after_send(space: SpaceTables, past: int, event: int) -> int:
    """Return the past of the sender just after it has sent `event`."""
    pasts, sends = space.pasts, space.sends
    new = copy_past(pasts, past)
    depends = sends.depends[event]
    if depends >= 0:
        pasts.timeline[new] = extend_timeline(space, pasts.timeline[past], event, 0, depends)
    sender = sends.sender[event]
    bit = bit_of(sends, space.rules.per_process, event)
    bits = space.rules.dest_bits[sends.dests[event]]
    pasts.newest[new, sender] = sends.known_as[event]
    add_message(pasts, new, past, bit, bits)
    return intern_past(pasts)


@inlined
def newest_after_delivery(pasts: Pasts, sends: Sends, past: int, event: int, process: int) -> int:
    """Return the newest send of `process` that the owner of `past` knows once it has delivered `event`."""
    mine = pasts.newest[past, process]
    theirs = sends.known_as[event] if process == sends.sender[event] else pasts.newest[sends.past[event], process]
    return theirs if sends.number[theirs] > sends.number[mine] else mine


@kernel
def past_after_receipt(space: SpaceTables, past: int, event: int) -> int:
    """Return the past of a process that has learnt of `event` and of the sends before it, without depending on them."""
    pasts = space.pasts
    new = copy_past(pasts, past)
    for process in range(pasts.newest.shape[1]):
        pasts.newest[new, process] = newest_after_delivery(pasts, space.sends, past, event, process)
    return intern_past(pasts)


@inlined
def past_after_delivery(space: SpaceTables, past: int, event: int, depends: int) -> int:
    """Return the past of a process just after it has delivered the message of `event`. `depends` is -1 unless the order
    is semantic."""
    pasts, sends = space.pasts, space.sends
    new = copy_past(pasts, past)
    if depends >= 0:
        pasts.timeline[new] = extend_timeline(space, pasts.timeline[past], event, 1, depends)
    before = sends.past[event]
    bit = bit_of(sends, space.rules.per_process, event)
    bits = space.rules.dest_bits[sends.dests[event]]
    for process in range(pasts.newest.shape[1]):
        pasts.newest[new, process] = newest_after_delivery(pasts, sends, past, event, process)
        for word in range(pasts.own.shape[1]):
            pasts.known[new, process, word] |= pasts.known[before, process, word]
            pasts.cover[new, process, word] |= pasts.cover[before, process, word]
    set_bit(pasts.own[new], bit)
    add_message(pasts, new, before, bit, bits)
    return intern_past(pasts)


@kernel
def past_of_deliveries(pasts: Pasts, sends: Sends, past: int, destination: int) -> int:
    """Return a past whose `own` mask holds the deliveries at `destination` that `past` knows of.

    For the owner that is `past` itself. For another process it is the past before its newest known send, or else its
    initial past, which has the number `destination`.
    """
    if destination == pasts.owner[past]:
        return past
    newest = pasts.newest[past, destination]
    return sends.past[newest] if newest > 0 else destination


@inlined
def hash_send(past: int, dests: int, depends: int, earlier: int) -> Word:
    """Return the hash of a send event."""
    return mix(fold(fold(fold(np.uint64(2), past), dests), depends), earlier)


@kernel
def intern_send(space: SpaceTables, past: int, dests: int, depends: int, earlier: int) -> int:
    """Return the number of the event in which the owner of `past` sends its next message to the set `dests`."""
    pasts, sends = space.pasts, space.sends
    hash = hash_send(past, dests, depends, earlier)
    mask = np.uint64(len(sends.table) - 1)
    place = hash & mask
    while sends.table[place] != 0:
        old = sends.table[place] - 1
        if (
            sends.past[old] == past
            and sends.dests[old] == dests
            and sends.depends[old] == depends
            and sends.earlier[old] == earlier
        ):
            return old
        place = (place + np.uint64(1)) & mask
    new = sends.size[0]
    owner = pasts.owner[past]
    sends.past[new] = past
    sends.dests[new] = dests
    sends.depends[new] = depends
    sends.earlier[new] = earlier
    sends.sender[new] = owner
    sends.number[new] = sends.number[pasts.newest[past, owner]] + 1
    for word in range(sends.before.shape[1]):
        if depends < 0:
            sends.before[new, word] = ~np.uint64(0)
        else:
            sends.before[new, word] = dependency_word(space.timelines, pasts.timeline[past], depends, word)
    commit_entry(sends, place, hash)
    sends.known_as[new] = find_representative(pasts, sends, new, STORING)  # what pasts record of it
    return new


@inlined
def is_deliverable(pasts: Pasts, sends: Sends, past: int, event: int) -> bool:
    """Return whether the owner of `past` has delivered all its messages that must precede that of `event`."""
    before = sends.past[event]
    owner = pasts.owner[past]
    for word in range(pasts.own.shape[1]):
        needed = pasts.known[before, owner, word] & sends.before[event, word]
        if needed & ~pasts.own[past, word] != np.uint64(0):
            return False
    return True


@kernel
def is_next_of_sender(pasts: Pasts, sends: Sends, per_process: int, past: int, event: int) -> bool:
    """Return whether the owner of `past` has delivered all that the sender of `event` sent to it before that."""
    sent_here = pasts.known[sends.past[event], pasts.owner[past]]
    for bit in range(sends.sender[event] * per_process, bit_of(sends, per_process, event)):
        if has_bit(sent_here, bit) and not has_bit(pasts.own[past], bit):
            return False
    return True


@inlined
def is_delivered(pasts: Pasts, sends: Sends, per_process: int, past: int, event: int) -> bool:
    """Return whether the message of `event` is delivered at the owner of `past`."""
    return has_bit(pasts.own[past], bit_of(sends, per_process, event))
