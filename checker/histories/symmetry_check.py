"""Kernels that test whether the model treats all processes alike.

There is one checksum for each of three renamings: the identity, a swap of two processes, and a rotation of all. These
generate all renamings. Each local step in an orbit that is kept whole adds a hash of the renamed call and its outcome
to each checksum. If renamed calls have the same outcomes, the checksums are equal.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from ..engine.arrays import Array, mix
from ..engine.compiled import kernel
from .symmetry import (
    Symmetry,
    code_alike,
    code_of_frontier,
    code_of_messages,
    is_compared,
    renamed_set,
    stands_for_orbit,
)
from .tables import COMPARED
from .violations import newest_together

EVERY = 1
"""The value of `one_in` that checks symmetry on every orbit."""

ALL_COMPARED = 4000
"""Every orbit is checked as long as the closure has at most this many pairs."""

SAMPLED = 8
"""After that, one orbit in `SAMPLING_FACTOR` * n! is checked, which adds about an eighth to the work."""


class Compared(NamedTuple):
    """The checksums for the permutations `which`: `every` over all orbits, `sampled` over one orbit in `one_in`.

    `codes` and `newest` are scratch space.
    """

    which: Array
    every: Array
    sampled: Array
    codes: Array
    newest: Array
    one_in: int


def new_compared(symmetry: Symmetry, processes: int) -> Compared:
    """Return checksums that are all zero."""
    own = list(range(processes))
    chosen = [own, [*own[1::-1], *own[2:]], [*own[1:], 0]] if len(symmetry.names) else []
    which = np.array([symmetry.names.tolist().index(names) for names in chosen], np.int64)
    every, sampled, codes = (np.zeros(len(which), np.uint64) for _ in range(3))
    return Compared(which, every, sampled, codes, np.zeros(processes, np.int32), SAMPLED * len(symmetry.names))


@kernel
def code_local(compared, symmetry, pasts, per_process, past):
    """Write into `checksums.codes` the hashes of a local state's frontier and deliveries."""
    processes = len(compared.newest)
    for place in range(len(compared.which)):
        which = compared.which[place]
        renaming = symmetry.names[which]
        own = code_of_messages(pasts.own[past], processes, per_process, renaming, np.uint64(41))
        frontier = code_of_frontier(symmetry.codes, which, renaming, pasts.owner[past], pasts.newest[past])
        compared.codes[place] = mix(frontier, own)


@kernel
def outcome_of(step, steps):
    """Hash a call's outcome: whether the packet waits, or which properties the alternatives violate."""
    if step < 0:
        return mix(np.uint64(42), np.uint64(-step))
    total = np.uint64(0)
    while step >= 0:
        total += mix(np.uint64(43), steps.flags[step])
        step = steps.alternative[step]
    return total


@kernel
def add(compared, place, code, is_sampled):
    """Add a hash to the checksums of one permutation."""
    compared.every[place] += code
    if is_sampled:
        compared.sampled[place] += code


@kernel
def compare_receipts(compared, symmetry, pairs, results, places, pasts, sends, packets, locals, steps, per_process):
    """Add receipts to the checksums; `results` has the first step of each pair.

    Returns how many of the pairs were computed only for this check.
    """
    only_compared = 0
    newest = compared.newest
    last = -1
    for index in range(len(pairs)):
        local, packet = pairs[index, 0], pairs[index, 1]
        past, event = locals.past[local], sends.known_as[packets.event[packet]]
        owner = pasts.owner[past]
        total = 0
        for process in range(len(newest)):
            newest[process] = sends.known_as[newest_together(pasts, sends, packets, past, packet, process)]
            total += sends.number[newest[process]]
        is_sampled = True
        if total == symmetry.most_sends:
            only_compared += not stands_for_orbit(symmetry, sends, owner, newest)
            is_sampled = code_alike(symmetry, owner, newest) % np.uint64(compared.one_in) == np.uint64(0)
            if not is_sampled and symmetry.one_in != EVERY:
                continue
        if local != last:
            code_local(compared, symmetry, pasts, per_process, past)
            last = local
        outcome = outcome_of(results[index], steps)
        for place in range(len(compared.which)):
            code = mix(compared.codes[place], symmetry.codes[compared.which[place], event])
            add(compared, place, mix(code, outcome), is_sampled)
    return only_compared


@kernel
def compare_sends(compared, symmetry, wanted, choices, send_steps, dest_bits, pasts, locals, steps, per_process):
    """Add the sends of local states to the checksums. Symmetry never drops a state that can send."""
    for local in wanted:
        past = locals.past[local]
        code_local(compared, symmetry, pasts, per_process, past)
        for choice in range(choices.shape[1]):
            dests = choices[pasts.owner[past], choice]
            if dests < 0:
                continue
            outcome = outcome_of(send_steps.items[locals.sends[local] + choice], steps)
            for place in range(len(compared.which)):
                named = renamed_set(dest_bits[dests], symmetry.names[compared.which[place]])
                add(compared, place, mix(mix(compared.codes[place], named), outcome), True)


@kernel
def drop_compared(places, symmetry, pasts, locals):
    """Drop the local states that exist only for the symmetry test and are outside the new sample."""
    for local in range(places.size[0]):
        past = locals.past[local]
        if places.frontier[local] == COMPARED and not is_compared(symmetry, pasts.owner[past], pasts.newest[past]):
            places.frontier[local] = 0
