"""Kernels that count what a local state knows, alone or together with a packet. Packet 0 or less means none."""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s, Word
from precede.checker.support.native.kernels import kernel
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.storage.tables import Packets, Pasts, Sends, SpaceTables


@kernel
def popcount(word: Word) -> int:
    """Count the set bits of a word."""
    count = 0
    while word != np.uint64(0):
        word &= word - np.uint64(1)
        count += 1
    return count


@kernel
def count_deliveries(pasts: Pasts, past: int) -> int:
    """Count the messages delivered at the owner of a past."""
    count = 0
    for word in range(pasts.own.shape[1]):
        count += popcount(pasts.own[past, word])
    return count


@kernel
def count_known_sends(numbers: Int32s, newest: Int32s) -> int:
    """Return the number of known sends, given the newest known send of each process."""
    total = 0
    for event in newest:
        total += numbers[event]
    return total


@kernel
def newest_known_send(pasts: Pasts, sends: Sends, packets: Packets, past: int, packet: int, process: int) -> int:
    """Return the newest send of a process that a past or a packet knows."""
    mine = pasts.newest[past, process]
    if packet <= 0:
        return mine
    event = packets.event[packet]
    theirs = event if sends.sender[event] == process else pasts.newest[sends.past[event], process]
    return theirs if sends.number[theirs] > sends.number[mine] else mine


@kernel
def count_past_events(space: SpaceTables, past: int, packet: int) -> int:
    """Count the sends, and with full pasts the deliveries, in a past and that of a packet.

    With full pasts that is the length of the shortest run to them, unless the model has internal events or a sender
    takes its own copy within the send.
    """
    pasts, sends = space.pasts, space.sends
    owner = pasts.owner[past]
    total = 0
    for process in range(pasts.newest.shape[1]):
        newest = newest_known_send(pasts, sends, space.packets, past, packet, process)
        total += sends.number[newest]
        if sends.level[0] == FULL:
            # Of another process, the past knows the deliveries before its newest known send.
            if process == owner:
                total += count_deliveries(pasts, past)
            elif newest > 0:
                total += count_deliveries(pasts, sends.past[newest])
    return total
