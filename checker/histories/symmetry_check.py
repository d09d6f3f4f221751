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
    hash_frontier,
    hash_messages,
    hash_orbit,
    is_in_sample,
    is_representative,
    permute_set,
)
from .tables import CHECK_ONLY
from .violations import newest_known_send

EVERY_ORBIT = 1
"""The value of `one_in` that checks symmetry on every orbit."""

MAX_FULL_CHECK_PAIRS = 4000
"""Every orbit is checked as long as the closure has at most this many pairs."""

SAMPLING_FACTOR = 8
"""After that, one orbit in `SAMPLING_FACTOR` * n! is checked, which adds about an eighth to the work."""


class Checksums(NamedTuple):
    """The checksums for the permutations `which`: `every` over all orbits, `sampled` over one orbit in `one_in`.

    `codes` and `newest` are scratch space.
    """

    which: Array
    every: Array
    sampled: Array
    codes: Array
    newest: Array
    one_in: int


def new_checksums(symmetry: Symmetry, processes: int) -> Checksums:
    """Return checksums that are all zero."""
    own = list(range(processes))
    chosen = [own, [*own[1::-1], *own[2:]], [*own[1:], 0]] if len(symmetry.names) else []
    which = np.array([symmetry.names.tolist().index(names) for names in chosen], np.int64)
    every, sampled, codes = (np.zeros(len(which), np.uint64) for _ in range(3))
    return Checksums(which, every, sampled, codes, np.zeros(processes, np.int32), SAMPLING_FACTOR * len(symmetry.names))


@kernel
def hash_local(checksums, symmetry, pasts, per_process, past):
    """Write into `checksums.codes` the hashes of a local state's frontier and deliveries."""
    processes = len(checksums.newest)
    for place in range(len(checksums.which)):
        which = checksums.which[place]
        renaming = symmetry.names[which]
        own = hash_messages(pasts.own[past], processes, per_process, renaming, np.uint64(41))
        frontier = hash_frontier(symmetry.codes, which, renaming, pasts.owner[past], pasts.newest[past])
        checksums.codes[place] = mix(frontier, own)


@kernel
def hash_outcome(step, steps):
    """Hash a call's outcome: whether the packet waits, or which properties the alternatives violate."""
    if step < 0:
        return mix(np.uint64(42), np.uint64(-step))
    total = np.uint64(0)
    while step >= 0:
        total += mix(np.uint64(43), steps.flags[step])
        step = steps.alternative[step]
    return total


@kernel
def add_checksum(checksums, place, code, is_sampled):
    """Add a hash to the checksums of one permutation."""
    checksums.every[place] += code
    if is_sampled:
        checksums.sampled[place] += code


@kernel
def checksum_receipts(checksums, symmetry, pairs, results, entries, pasts, sends, packets, locals, steps, per_process):
    """Add receipts to the checksums; `results` has the first step of each pair.

    Returns how many of the pairs were computed only for this check.
    """
    check_only = 0
    newest = checksums.newest
    last = -1
    for index in range(len(pairs)):
        local, packet = pairs[index, 0], pairs[index, 1]
        past, event = locals.past[local], sends.known_as[packets.event[packet]]
        owner = pasts.owner[past]
        total = 0
        for process in range(len(newest)):
            newest[process] = sends.known_as[newest_known_send(pasts, sends, packets, past, packet, process)]
            total += sends.number[newest[process]]
        is_sampled = True
        if total == symmetry.most_sends:
            check_only += not is_representative(symmetry, sends, owner, newest)
            is_sampled = hash_orbit(symmetry, owner, newest) % np.uint64(checksums.one_in) == np.uint64(0)
            if not is_sampled and symmetry.one_in != EVERY_ORBIT:
                continue
        if local != last:
            hash_local(checksums, symmetry, pasts, per_process, past)
            last = local
        outcome = hash_outcome(results[index], steps)
        for place in range(len(checksums.which)):
            code = mix(checksums.codes[place], symmetry.codes[checksums.which[place], event])
            add_checksum(checksums, place, mix(code, outcome), is_sampled)
    return check_only


@kernel
def checksum_sends(checksums, symmetry, wanted, choices, send_steps, dest_bits, pasts, locals, steps, per_process):
    """Add the sends of local states to the checksums. Symmetry never drops a state that can send."""
    for local in wanted:
        past = locals.past[local]
        hash_local(checksums, symmetry, pasts, per_process, past)
        for choice in range(choices.shape[1]):
            dests = choices[pasts.owner[past], choice]
            if dests < 0:
                continue
            outcome = hash_outcome(send_steps.items[locals.sends[local] + choice], steps)
            for place in range(len(checksums.which)):
                named = permute_set(dest_bits[dests], symmetry.names[checksums.which[place]])
                add_checksum(checksums, place, mix(mix(checksums.codes[place], named), outcome), True)


@kernel
def drop_unsampled(entries, symmetry, pasts, locals):
    """Drop the local states that exist only for the symmetry test and are outside the new sample."""
    for local in range(entries.size[0]):
        past = locals.past[local]
        if entries.frontier[local] == CHECK_ONLY and not is_in_sample(symmetry, pasts.owner[past], pasts.newest[past]):
            entries.frontier[local] = 0
