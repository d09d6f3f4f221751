"""Kernels for symmetry reduction: they hash objects and states under every permutation of the processes.

No state is ever permuted. Instead each object gets one hash for each permutation, its *images*. The hash of a past, a
send event or a packet covers its permuted content: sender, sequence number, destinations, known sends and deliveries.
So an object and its permutation have the same images in another order, and their sum identifies the orbit.

Objects with equal hashes count as equal; `fingerprints` bounds the probability of a collision. `find_asymmetry` tests
whether permuted model calls give permuted results, as the reduction assumes.

Each kind of hash starts from a small constant of its own. Terms are added where their order must not matter.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Integer, Word, Words
from precede.checker.support.native.kernels import kernel
from ..states.fingerprints import probe_fingerprint
from ..steps.causal_pasts import has_bit
from ..storage.hashing import MAX_LOAD, find_slot, pair_key
from ..storage.step_tables import MissingSteps
from ..storage.tables import LocalStates, LocalSteps, Pasts, Sends, SpaceTables

SEMANTIC = 1  # pasts also record on which events the sends depend (a `timeline`)
STATE_AND_PAST = 2  # two model states have the same past
PACKET_AND_PAST = 3  # a packet has no send, or a send has two packets to one destination
"""Codes of `ObjectHashes.error`: why the causal pasts do not identify a global state."""


class Permutations(NamedTuple):
    """All r = n! permutations, the identity first, applied to each process and each destination set (as bits)."""

    process: Int64s  # (r, n)
    dests: Words  # (number of destination sets, r)


class ObjectHashes(NamedTuple):
    """The hashes of all objects under every permutation.

    `model` and `copies` serve to detect a past with two model states, or a send with two packets to one destination.
    Either sets `error`.
    """

    past: Words  # (pasts, r)
    event: Words  # (events, r)
    packet: Words  # (packets, r)
    model: Int32s  # (pasts): the model state seen with it; -1 for none
    copies: Int32s  # (events, n): the packet of the event to each destination; 0 for none
    size: Int64s  # (4): how many objects of each kind are hashed, at the indices PASTS, EVENTS, PACKETS and LOCALS
    error: Int64s  # (1): one of the codes above, or 0


PASTS, EVENTS, PACKETS, LOCALS = range(4)


@kernel
def scramble(value: Integer) -> Word:
    """Apply a pseudo-random bijection to a 64-bit number (the finaliser of splitmix64)."""
    z = np.uint64(value) + np.uint64(0x9E3779B97F4A7C15)
    z = (z ^ (z >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    z = (z ^ (z >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    return z ^ (z >> np.uint64(31))


@kernel
def hash_pair(digest: Word, value: Integer) -> Word:
    """Return the hash of an ordered pair."""
    return scramble(scramble(digest) + np.uint64(value))


@kernel
def hash_event(event: int, renamings: Permutations, sends: Sends, hashed: ObjectHashes) -> None:
    """Hash a send event under every permutation. Its past must be hashed already."""
    for renaming in range(len(renamings.process)):
        sender = renamings.process[renaming, sends.sender[event]]
        digest = hash_pair(hash_pair(np.uint64(1), sender), sends.number[event])
        digest = hash_pair(digest, renamings.dests[sends.dests[event], renaming])
        hashed.event[event, renaming] = hash_pair(digest, hashed.past[sends.past[event], renaming])


@kernel
def hash_past(past: int, per_process: int, renamings: Permutations, pasts: Pasts, hashed: ObjectHashes) -> None:
    """Hash a past under every permutation. Its send events must be hashed already."""
    n = pasts.newest.shape[1]
    for renaming in range(len(renamings.process)):
        known = np.uint64(0)
        delivered = np.uint64(0)
        for process in range(n):
            if pasts.newest[past, process] > 0:
                known += hashed.event[pasts.newest[past, process], renaming]
            sender = hash_pair(np.uint64(2), renamings.process[renaming, process])
            for number in range(per_process):
                if has_bit(pasts.own[past], process * per_process + number):
                    delivered += hash_pair(sender, number + 1)
        owner = hash_pair(np.uint64(3), renamings.process[renaming, pasts.owner[past]])
        hashed.past[past, renaming] = hash_pair(hash_pair(owner, known), delivered)


@kernel
def hash_objects(space: SpaceTables, renamings: Permutations, hashed: ObjectHashes) -> None:
    """Hash all new pasts, events and packets. Set `error` if two states or packets share one past."""
    pasts, sends, locals, packets = space.pasts, space.sends, space.locals, space.packets
    pasts_done, events_done = hashed.size[PASTS], max(1, hashed.size[EVENTS])
    for past in range(pasts_done, pasts.size[0]):
        if pasts.timeline[past] != 0:
            hashed.error[0] = SEMANTIC
        for process in range(pasts.newest.shape[1]):
            # A past and the sends that it knows were interned in turns, so each hash finds those that it needs.
            while events_done <= pasts.newest[past, process]:
                hash_event(events_done, renamings, sends, hashed)
                events_done += 1
        hash_past(past, space.rules.per_process, renamings, pasts, hashed)
        hashed.model[past] = -1
    while events_done < sends.size[0]:
        hash_event(events_done, renamings, sends, hashed)
        events_done += 1
    for packet in range(max(1, hashed.size[PACKETS]), packets.size[0]):
        event, to = packets.event[packet], packets.to[packet]
        if event == 0 or hashed.copies[event, to] != 0:
            hashed.error[0] = PACKET_AND_PAST
        hashed.copies[event, to] = packet
        for renaming in range(len(renamings.process)):
            target = hash_pair(np.uint64(4), renamings.process[renaming, to])
            hashed.packet[packet, renaming] = hash_pair(target, hashed.event[event, renaming])
    for local in range(hashed.size[LOCALS], locals.size[0]):
        past = locals.past[local]
        if hashed.model[past] >= 0 and hashed.model[past] != locals.model[local]:
            hashed.error[0] = STATE_AND_PAST
        hashed.model[past] = locals.model[local]
    hashed.size[PASTS], hashed.size[EVENTS] = pasts.size[0], sends.size[0]
    hashed.size[PACKETS], hashed.size[LOCALS] = packets.size[0], locals.size[0]


@kernel
def hash_orbit(images: Words) -> tuple[Word, int]:
    """Return the hash of an object's orbit (the set of its permutations), and how many permutations leave it unchanged.

    `images` has the object's hash under each permutation. They are summed, since their minimum would not be uniform.
    """
    total = np.uint64(0)
    same = 0
    for renaming in range(len(images)):
        total += scramble(images[renaming])
        if images[renaming] == images[0]:
            same += 1
    total = scramble(total)
    return (total if total != np.uint64(0) else np.uint64(1)), same  # 0 marks a free slot in the sets of hashes


@kernel
def fingerprint_orbits(
    rows: Int32s,
    count: int,
    processes: int,
    locals: LocalStates,
    hashed: ObjectHashes,
    images: Words,
    hashes: Words,
    orbits: Int64s,
) -> None:
    """Write the fingerprint of each state's orbit into `hashes`, and its size into `orbits`. `images` is scratch space
    with one entry for each permutation."""
    renamings = len(images)
    for index in range(count):
        images[:] = 0
        for place in range(rows.shape[1]):
            item = rows[index, place]
            if place < processes:
                past = locals.past[item]
                for renaming in range(renamings):
                    images[renaming] += hashed.past[past, renaming]
            elif item == 0:
                break
            else:
                for renaming in range(renamings):
                    images[renaming] += hashed.packet[item, renaming]
        hashes[index], same = hash_orbit(images)
        orbits[index] = renamings // same  # the orbit-stabiliser theorem


@kernel
def fingerprint_states(rows: Int32s, count: int, head: int, hashes: Words, orbits: Int64s) -> None:
    """Write the fingerprints of state vectors into `hashes`, without symmetry: every orbit has size 1.

    The packets of a vector begin at index `head`, and end at the first 0.
    """
    for index in range(count):
        digest = np.uint64(5)
        for place in range(rows.shape[1]):
            item = rows[index, place]
            if place >= head and item == 0:
                break
            digest = hash_pair(digest, item)
        hashes[index] = digest if digest != np.uint64(0) else np.uint64(1)
        orbits[index] = 1


@kernel
def hash_object_orbits(images: Words, hashes: Words, orbits: Int64s) -> None:
    """Write the hash and the size of each object's orbit, given its hashes under all permutations."""
    for index in range(len(images)):
        hashes[index], same = hash_orbit(images[index])
        orbits[index] = images.shape[1] // same


MAX_STORED_CALLS = 1 << 20
"""The size of the table of calls. Once it is full, new calls are compared but no longer stored."""


class CallOutcomes(NamedTuple):
    """A table from the hash of a call's orbit to the hash of its result."""

    calls: Words  # open addressing; 0 marks a free slot
    answers: Words  # in the slot of its call
    size: Int64s
    call: Words  # scratch space: the hashes of the current call under each permutation
    images: Words  # scratch space: the same for one of its results


def new_call_outcomes(permutations: int = 1) -> CallOutcomes:
    """Return an empty table of call outcomes, for this many permutations."""
    calls, answers = np.zeros(MAX_STORED_CALLS, np.uint64), np.zeros(MAX_STORED_CALLS, np.uint64)
    call, images = np.zeros((2, permutations), np.uint64)
    return CallOutcomes(calls, answers, np.zeros(1, np.int64), call, images)


@kernel
def hash_result(
    first: int, call: Words, locals: LocalStates, steps: LocalSteps, hashed: ObjectHashes, images: Words
) -> Word:
    """Hash the result of a call of the model, so that permuted calls with permuted results get the same hash.

    `call` has the call's hash under each permutation, `first` is its first alternative step, and `images` is scratch
    space. Of each step, the next local state, the violated properties and the number of packets count.
    """
    if first < 0:  # no step: the code says whether a packet waits needlessly
        return scramble(np.uint64(1 - first))
    total = np.uint64(0)
    step = first
    while step >= 0:
        past = locals.past[steps.next[step]]
        for renaming in range(len(call)):
            images[renaming] = hash_pair(call[renaming], hashed.past[past, renaming])
        digest, _ = hash_orbit(images)
        total += hash_pair(hash_pair(digest, steps.flags[step]), steps.length[step])
        step = steps.alternative[step]
    return total


@kernel
def agrees_with_orbit(outcomes: CallOutcomes, call: Words, answer: Word) -> bool:
    """Return whether permutations of this call had the same result. Store an orbit's first result if it fits."""
    digest, _ = hash_orbit(call)
    place = probe_fingerprint(outcomes.calls, digest)
    if outcomes.calls[place] != np.uint64(0):
        return outcomes.answers[place] == answer
    if outcomes.size[0] < len(outcomes.calls) * MAX_LOAD:
        outcomes.calls[place] = digest
        outcomes.answers[place] = answer
        outcomes.size[0] += 1
    return True


@kernel
def find_asymmetry(
    space: SpaceTables,
    computed: MissingSteps,
    choices: Int32s,
    hashed: ObjectHashes,
    renamings: Permutations,
    outcomes: CallOutcomes,
) -> bool:
    """Return whether one of the receipts or sends in `computed` had another result than a permutation of it.

    `choices[p]` lists the destination sets of process p, padded with -1. `outcomes` has the results seen so far.
    """
    locals, call, images = space.locals, outcomes.call, outcomes.images
    for index in range(computed.pair_count[0]):
        local, packet = computed.pairs[index, 0], computed.pairs[index, 1]
        for renaming in range(len(call)):
            call[renaming] = hash_pair(hashed.past[locals.past[local], renaming], hashed.packet[packet, renaming])
        first = space.known_steps.values[find_slot(space.known_steps.keys, pair_key(local, packet))]
        if not agrees_with_orbit(outcomes, call, hash_result(first, call, locals, space.steps, hashed, images)):
            return True
    for local in computed.locals[: computed.local_count[0]]:
        past = locals.past[local]
        for choice in range(choices.shape[1]):
            dests = choices[space.pasts.owner[past], choice]
            if dests < 0:
                continue
            for renaming in range(len(call)):
                call[renaming] = hash_pair(scramble(renamings.dests[dests, renaming]), hashed.past[past, renaming])
            first = space.send_steps.items[locals.sends[local] + choice]
            if not agrees_with_orbit(outcomes, call, hash_result(first, call, locals, space.steps, hashed, images)):
                return True
    return False
