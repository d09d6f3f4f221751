"""Kernels that save work by skipping local states that differ only in the names of processes.

"2 knows that 3 wrote to 2" and "1 knows that 2 wrote to 1" are frontiers of one orbit. If the model treats all
processes alike, one of them is enough. Only frontiers that know as many sends as the bound allows are reduced: they
cannot send, so no other state depends on them. A *last send* is one whose sender knows of all other sends. It is
skipped if it leads only to frontiers that are dropped.

The frontier that represents an orbit belongs to process 1, and has the other processes sorted by their number of known
sends, with hashes to break ties: first of the destinations alone, and then of the whole pasts. So the chosen frontiers
resemble each other, and share many model calls.

Each kind of hash starts from a small constant of its own, so that different things do not get equal hashes. Terms are
added up where their order must not matter, since a permutation changes that order.
"""

# mypy: disable-error-code="no-any-return"

from enum import StrEnum
from itertools import permutations
from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Word, Words
from precede.checker.support.native.kernels import kernel
from ..explicit import symmetry as state_symmetry
from ..explicit.steps.abstraction_levels import LIGHT, NOT_STORING, find_representative, previous_send
from ..explicit.steps.causal_pasts import has_bit, is_addressed
from ..explicit.storage.hashing import mix
from ..explicit.storage.tables import Sends, SpaceTables
from .past_sizes import count_known_sends
from .tables import SATURATED, Frontiers, LocalEntries

MAX_PROCESSES = state_symmetry.MAX_PROCESSES
"""As in the state engine. Every send event is hashed under all n! permutations: 6 KB with six processes."""


class SymmetryBasis(StrEnum):
    """Why the model is taken for symmetric. All smaller bounds are tested in every case."""

    VERIFIED = "verified"  # all other steps are tested too
    ASSUMED = "assumed"  # a sample of them is
    ESTABLISHED = "established"  # by the source; a smaller sample is tested


class Symmetry(NamedTuple):
    """The tables for symmetry reduction. The kernels call the index of a permutation `which`."""

    names: Int64s  # [which, p]: the new name of process p. The identity is first; empty without symmetry
    codes: Words  # [which, e]: the hash of send event e after that permutation
    light_codes: Words  # the same for what light pasts keep of the event
    alike: Words  # [e]: a hash that all permutations of e share
    most_sends: int  # the bound on sends
    one_in: int  # one orbit in this many stays unreduced for the test; 0 without symmetry


def new_symmetry(processes: int, max_sends: int, one_in: int) -> Symmetry:
    """Return the tables for all permutations; one orbit in `one_in` stays unreduced. 0 switches symmetry off."""
    names = np.array(list(permutations(range(processes))) if one_in else [], np.int64).reshape(-1, processes)
    codes, light_codes = (np.zeros((len(names), 256), np.uint64) for _ in range(2))
    return Symmetry(names, codes, light_codes, np.zeros(256, np.uint64), max_sends, one_in)


def reserve_symmetry(symmetry: Symmetry, events: int) -> Symmetry:
    """Return the tables with capacity for the hashes of `events` events."""
    if events <= len(symmetry.alike):
        return symmetry
    extra = events + events // 2 - len(symmetry.alike)
    codes, light_codes = (np.pad(old, ((0, 0), (0, extra))) for old in (symmetry.codes, symmetry.light_codes))
    return symmetry._replace(codes=codes, light_codes=light_codes, alike=np.pad(symmetry.alike, (0, extra)))


@kernel
def permute_set(bits: Word, renaming: Int64s) -> Word:
    """Return a destination set, as bits, with its members permuted."""
    result = np.uint64(0)
    for process in range(len(renaming)):
        if (bits >> np.uint64(process)) & np.uint64(1) != np.uint64(0):
            result |= np.uint64(1) << np.uint64(renaming[process])
    return result


@kernel
def hash_messages(words: Words, processes: int, per_process: int, renaming: Int64s, salt: Word) -> Word:
    """Hash a set of messages under a permutation, independently of their order."""
    total = np.uint64(0)
    for process in range(processes):
        for number in range(per_process):
            if has_bit(words, process * per_process + number):
                total += mix(mix(salt, renaming[process]), number)
    return total


@kernel
def hash_light_event(space: SpaceTables, symmetry: Symmetry, which: int, event: int) -> Word:
    """Hash the sender and the destinations of an event, and of the sender's earlier ones, under a permutation."""
    sends, renaming = space.sends, symmetry.names[which]
    dests = permute_set(space.rules.dest_bits[sends.dests[event]], renaming)
    digest = mix(mix(np.uint64(21), renaming[sends.sender[event]]), dests)
    return mix(digest, symmetry.light_codes[which, previous_send(space.pasts, sends, event)])


@kernel
def hash_event(space: SpaceTables, symmetry: Symmetry, which: int, event: int) -> Word:
    """Hash an event under a permutation, from its light hash and those of the events that its past knows."""
    pasts, sends, codes, renaming = space.pasts, space.sends, symmetry.codes, symmetry.names[which]
    past, digest = sends.past[event], symmetry.light_codes[which, event]
    if sends.level[0] == LIGHT:
        return digest
    processes = len(renaming)
    digest = mix(digest, hash_messages(pasts.own[past], processes, space.rules.per_process, renaming, np.uint64(22)))
    for process in range(processes):
        newest = pasts.newest[past, process]
        if newest > 0:
            digest += mix(mix(np.uint64(23), renaming[process]), codes[which, newest])
    return mix(np.uint64(26), digest)


@kernel
def hash_renamings(space: SpaceTables, symmetry: Symmetry, event: int) -> None:
    """Store the hashes of an event under all permutations."""
    alike = np.uint64(0)
    for which in range(len(symmetry.names)):
        symmetry.light_codes[which, event] = hash_light_event(space, symmetry, which, event)
        symmetry.codes[which, event] = hash_event(space, symmetry, which, event)
        alike += mix(np.uint64(30), symmetry.codes[which, event])
    symmetry.alike[event] = alike


@kernel
def hash_events(space: SpaceTables, symmetry: Symmetry, begin: int, end: int) -> None:
    """Store the hashes of the representatives among the events `begin` to `end - 1`."""
    for event in range(begin, end):
        if space.sends.known_as[event] == event:
            hash_renamings(space, symmetry, event)


@kernel
def hash_frontier(codes: Words, which: int, renaming: Int64s, owner: int, newest: Int32s) -> Word:
    """Hash a frontier under a permutation."""
    code = mix(np.uint64(27), renaming[owner])
    for process in range(len(newest)):
        if newest[process] > 0:
            code += mix(mix(np.uint64(28), renaming[process]), codes[which, newest[process]])
    return code


@kernel
def keeps_numbers(sends: Sends, renaming: Int64s, newest: Int32s) -> bool:
    """Return whether a permutation only exchanges processes of which a frontier knows equally many sends."""
    for process in range(1, len(newest)):
        if sends.number[newest[process]] != sends.number[newest[renaming[process]]]:
            return False
    return True


@kernel
def compare_renamed(codes: Words, which: int, names: Int64s, newest: Int32s) -> int:
    """Return -1, 0 or 1 as a permutation lowers, keeps or raises the hash of a frontier of the first process."""
    own, renamed = hash_frontier(codes, 0, names[0], 0, newest), hash_frontier(codes, which, names[which], 0, newest)
    if renamed == own:
        return 0
    return -1 if renamed < own else 1


@kernel
def count_represented(symmetry: Symmetry, sends: Sends, owner: int, newest: Int32s) -> int:
    """Return the size of a frontier's orbit if the frontier is its representative, and else 0.

    If two hashes collide, an orbit may get a second representative, but never none.
    """
    names = symmetry.names
    if len(names) == 0:
        return 1
    if owner != 0:
        return 0
    for process in range(2, len(newest)):
        if sends.number[newest[process]] > sends.number[newest[process - 1]]:
            return 0
    fixing_permutations = 1
    for which in range(1, len(names) // len(newest)):  # those that leave the first process in its place
        if keeps_numbers(sends, names[which], newest):
            order = compare_renamed(symmetry.light_codes, which, names, newest)
            if order == 0:
                order = compare_renamed(symmetry.codes, which, names, newest)
            if order < 0:
                return 0
            if order == 0:
                fixing_permutations += 1
    return len(names) // fixing_permutations  # the orbit-stabiliser theorem


@kernel
def hash_orbit(symmetry: Symmetry, owner: int, newest: Int32s) -> Word:
    """Return a hash of a frontier that is the same for all members of its orbit."""
    code = mix(np.uint64(31), symmetry.alike[newest[owner]])
    for process in range(len(newest)):
        code += mix(np.uint64(32), symmetry.alike[newest[process]])
    return mix(np.uint64(33), code)


@kernel
def is_in_sample(symmetry: Symmetry, owner: int, newest: Int32s) -> bool:
    """Return whether this frontier's orbit stays unreduced for the symmetry test."""
    return symmetry.one_in > 0 and hash_orbit(symmetry, owner, newest) % np.uint64(symmetry.one_in) == np.uint64(0)


@kernel
def is_dropped(symmetry: Symmetry, sends: Sends, owner: int, newest: Int32s) -> bool:
    """Return whether a frontier that knows all sends is no representative, and is not needed for the symmetry test."""
    return count_represented(symmetry, sends, owner, newest) == 0 and not is_in_sample(symmetry, owner, newest)


@kernel
def is_pruned(
    symmetry: Symmetry, frontiers: Frontiers, frontier: int, other: int, event: int, sends: Sends, scratch: Int32s
) -> bool:
    """Return whether symmetry reduction drops the result when `frontier` receives `event`, sent from `other`.

    `scratch` has one entry for each process.
    """
    if len(symmetry.names) == 0:
        return False
    # Write the frontier after the receipt into `scratch`: for each process, the newer of the two known sends.
    known_sends = 0
    for process in range(len(scratch)):
        mine, theirs = frontiers.newest[frontier, process], frontiers.newest[other, process]
        if process == sends.sender[event]:
            theirs = sends.known_as[event]
        scratch[process] = theirs if sends.number[theirs] > sends.number[mine] else mine
        known_sends += sends.number[scratch[process]]
    return known_sends == symmetry.most_sends and is_dropped(symmetry, sends, frontiers.owner[frontier], scratch)


@kernel
def has_last_send(symmetry: Symmetry, space: SpaceTables, past: int) -> bool:
    """Return whether the next send from this past is a last send."""
    return count_known_sends(space.sends.number, space.pasts.newest[past]) == symmetry.most_sends - 1


@kernel
def write_frontier_after(space: SpaceTables, event: int, newest: Int32s) -> None:
    """Write into `newest` the sends that the sender of `event` knows just after it."""
    for process in range(len(newest)):
        newest[process] = space.pasts.newest[space.sends.past[event], process]
    newest[space.sends.sender[event]] = space.sends.known_as[event]


@kernel
def is_needless_send(symmetry: Symmetry, space: SpaceTables, event: int, scratch: Int32s) -> bool:
    """Return whether a last send leads only to dropped frontiers: those of its sender and of its destinations."""
    sends = space.sends
    write_frontier_after(space, event, scratch)  # a receiver knows the same afterwards, since there is no other send
    for owner in range(len(scratch)):
        learns = owner == sends.sender[event] or is_addressed(space.rules, sends, event, owner)
        if learns and not is_dropped(symmetry, sends, owner, scratch):
            return False
    return True


@kernel
def mark_needless_sends(
    symmetry: Symmetry, space: SpaceTables, senders: Int32s, choices: Int32s, skipped: Bytes, scratch: Int32s
) -> None:
    """Set `skipped[index, choice]` for the needless last sends of the local states `senders`.

    The entry after the last send event stands for each of them in turn, and must exist.
    """
    pasts, sends = space.pasts, space.sends
    event = sends.size[0]
    for index in range(len(senders)):
        past = space.locals.past[senders[index]]
        if not has_last_send(symmetry, space, past):
            continue
        sender = pasts.owner[past]
        sends.past[event] = past
        sends.sender[event] = sender
        sends.number[event] = sends.number[pasts.newest[past, sender]] + 1
        for choice in range(choices.shape[1]):
            if choices[sender, choice] >= 0:
                sends.dests[event] = choices[sender, choice]
                sends.known_as[event] = find_representative(pasts, sends, event, NOT_STORING)
                hash_events(space, symmetry, event, event + 1)
                skipped[index, choice] = 1 if is_needless_send(symmetry, space, event, scratch) else 0


@kernel
def weigh_packets(symmetry: Symmetry, space: SpaceTables, hashed: int, weights: Int32s, scratch: Int32s) -> None:
    """For each packet of a last send among the first `hashed` events, write for how many packets it stands."""
    for packet in range(1, len(weights)):
        event = space.packets.event[packet]
        if event < hashed and has_last_send(symmetry, space, space.sends.past[event]):
            write_frontier_after(space, event, scratch)
            weights[packet] = count_represented(symmetry, space.sends, space.packets.to[packet], scratch)


@kernel
def weigh_locals(symmetry: Symmetry, space: SpaceTables, entries: LocalEntries, weights: Int32s) -> None:
    """Write into `weights` for how many local states each of the first ones stands, all permutations included."""
    pasts = space.pasts
    for local in range(len(weights)):
        if entries.frontier[local] == SATURATED:
            past = space.locals.past[local]
            weights[local] = count_represented(symmetry, space.sends, pasts.owner[past], pasts.newest[past])
        else:
            weights[local] = 1 if entries.frontier[local] > 0 else 0


@kernel
def hash_event_orbits(symmetry: Symmetry, pairs: Int64s, hashes: Words, sizes: Int64s) -> None:
    """Write the hash and the size of the orbit of each event at a process, given as `event * processes + process`."""
    names, codes = symmetry.names, symmetry.codes
    for index in range(len(pairs)):
        event, process = pairs[index] // names.shape[1], pairs[index] % names.shape[1]
        fixing_permutations = 0
        for which in range(len(names)):
            hashes[index] += mix(mix(np.uint64(34), codes[which, event]), names[which, process])
            if codes[which, event] == codes[0, event] and names[which, process] == process:
                fixing_permutations += 1
        sizes[index] = len(names) // fixing_permutations
