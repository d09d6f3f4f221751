"""Compiled comparison of local steps with those of renamed calls: does a model treat all processes alike?"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from .arrays import MAX_LOAD, Array, find_slot, pair_key
from .compiled import kernel
from .fingerprints import probe_fingerprint
from .renaming_hashes import hash_orbit, hash_pair, scramble

MAX_STORED_CALLS = 1 << 20
"""The size of the table of calls. Once it is full, new calls are compared but no longer stored."""


class CallOutcomes(NamedTuple):
    """A table from the hash of a call's orbit to the hash of its result."""

    calls: Array
    answers: Array
    size: Array


def new_call_outcomes() -> CallOutcomes:
    """Return an empty table of call outcomes."""
    return CallOutcomes(
        np.zeros(MAX_STORED_CALLS, np.uint64), np.zeros(MAX_STORED_CALLS, np.uint64), np.zeros(1, np.int64)
    )


@kernel
def hash_result(first, call, locals, steps, hashed, images):
    """Hash a call's result: the local states that its alternatives lead to, each with the call, and their flags.
    `images` is scratch space with one entry for each permutation."""
    if first < 0:
        return scramble(np.uint64(1 - first))
    total = np.uint64(0)
    step = np.int64(first)
    while step >= 0:
        past = locals.past[steps.next[step]]
        for renaming in range(len(call)):
            images[renaming] = hash_pair(call[renaming], hashed.past[past, renaming])
        digest, _ = hash_orbit(images)
        total += hash_pair(hash_pair(digest, steps.flags[step]), steps.length[step])
        step = np.int64(steps.alternative[step])
    return total


@kernel
def agrees_with_orbit(agreed, call, answer):
    """Return whether permutations of this call had the same result. Store an orbit's first result if it fits."""
    digest, _ = hash_orbit(call)
    place = probe_fingerprint(agreed.calls, digest)
    if agreed.calls[place] != np.uint64(0):
        return agreed.answers[place] == answer
    if agreed.size[0] < len(agreed.calls) * MAX_LOAD:
        agreed.calls[place] = digest
        agreed.answers[place] = answer
        agreed.size[0] += 1
    return True


@kernel
def find_asymmetry(
    pairs, pair_count, wanted, local_count, pasts, locals, packets, steps, known_steps, send_steps, choices, hashed,
    renamings, agreed, call, images,
):  # fmt: skip
    """Return 1 + the index of the first receipt or send whose permutation had another result; 0 if all agree.

    `call` and `images` are scratch arrays with one entry for each permutation.
    """
    for index in range(pair_count):
        local, packet = pairs[index, 0], pairs[index, 1]
        for renaming in range(len(call)):
            call[renaming] = hash_pair(hashed.past[locals.past[local], renaming], hashed.packet[packet, renaming])
        first = known_steps.values[find_slot(known_steps.keys, pair_key(local, packet))]
        if not agrees_with_orbit(agreed, call, hash_result(first, call, locals, steps, hashed, images)):
            return index + 1
    for index in range(local_count):
        local = wanted[index]
        past = locals.past[local]
        for choice in range(choices.shape[1]):
            dests = choices[pasts.owner[past], choice]
            if dests < 0:
                continue
            for renaming in range(len(call)):
                call[renaming] = hash_pair(scramble(renamings.dests[dests, renaming]), hashed.past[past, renaming])
            first = send_steps.items[locals.sends[local] + choice]
            if not agrees_with_orbit(agreed, call, hash_result(first, call, locals, steps, hashed, images)):
                return index + 1
    return 0
