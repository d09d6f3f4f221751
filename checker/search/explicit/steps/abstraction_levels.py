"""Kernels that abstract causal pasts, so that fewer of them are distinct.

Each send in a past has a past of its own. Many pasts differ only deep inside: in what P had delivered when it sent its
first message, say. The histories engine can often ignore that, and then has far fewer states. The abstraction level
(`Sends.level`) says what a past keeps of each send event:

- FULL: the event with its whole past.
- LIGHT: only the sender, and the destinations of this message and of the sender's earlier messages.

Among events that agree in the kept details, the first one *represents* all (`Sends.known_as`).
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Word
from precede.checker.support.native.kernels import kernel
from ..storage.hashing import mix
from ..storage.tables import Pasts, Sends

FULL = 0
LIGHT = 1

STORING, NOT_STORING = True, False
"""For the parameter `may_store` of `find_representative`; kernels take no keywords."""


@kernel
def previous_send(pasts: Pasts, sends: Sends, event: int) -> int:
    """Return the representative of the sender's previous send event; 0 if there is none."""
    return pasts.newest[sends.past[event], sends.sender[event]]


@kernel
def are_equivalent(pasts: Pasts, sends: Sends, one: int, other: int) -> bool:
    """Return whether light pasts cannot tell two send events apart."""
    if sends.dests[one] != sends.dests[other] or sends.sender[one] != sends.sender[other]:
        return False
    return previous_send(pasts, sends, one) == previous_send(pasts, sends, other)


@kernel
def find_kind_slot(pasts: Pasts, sends: Sends, event: int) -> Word:
    """Return the slot of `sends.kinds` that has the representative of a new event with light pasts, or else is free.

    `sends.kinds` is an open-addressing hash table of the representatives, each stored as its number plus 1.
    """
    hash = mix(mix(mix(np.uint64(8), sends.sender[event]), sends.dests[event]), previous_send(pasts, sends, event))
    sends.kind_hash[event] = hash
    mask = np.uint64(len(sends.kinds) - 1)
    slot = hash & mask
    while sends.kinds[slot] != 0:
        old = sends.kinds[slot] - 1
        if sends.kind_hash[old] == hash and are_equivalent(pasts, sends, old, event):
            break
        slot = (slot + np.uint64(1)) & mask
    return slot


@kernel
def find_representative(pasts: Pasts, sends: Sends, event: int, may_store: bool) -> int:
    """Return the first event that is equivalent to a new one at this abstraction level; it may be itself."""
    if sends.level[0] == FULL:
        return event
    slot = find_kind_slot(pasts, sends, event)
    if sends.kinds[slot] != 0:
        return sends.kinds[slot] - 1
    if may_store:
        sends.kinds[slot] = event + 1
    return event
