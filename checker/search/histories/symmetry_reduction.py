"""The state of symmetry reduction in one closure: which orbits stay unreduced, and the test of the model on them.

The reduction assumes that the model treats all processes alike. To test that, all orbits of frontiers, or a sample of
them, are searched in full, and each step adds a hash of its call and outcome to three *checksums*: as it is, with two
processes swapped, and with all rotated. A symmetric model adds the same terms to each, so the sums are equal. Swap and
rotation generate all permutations.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Word, Words
from precede.checker.support.native.kernels import kernel
from ..explicit.state_space import StateSpace
from ..explicit.storage.allocation import reserve
from ..explicit.storage.hashing import mix
from ..explicit.storage.tables import Array, LocalStates, LocalSteps, Pasts, SpaceTables
from .past_sizes import newest_known_send
from .symmetry import (
    Symmetry,
    SymmetryBasis,
    count_represented,
    has_last_send,
    hash_events,
    hash_frontier,
    hash_messages,
    hash_orbit,
    is_in_sample,
    mark_needless_sends,
    new_symmetry,
    permute_set,
    reserve_symmetry,
    weigh_locals,
    weigh_packets,
)
from .tables import CHECK_ONLY, DROPPED, END, Frontiers, Index, LocalEntries, first_member, next_member

EVERY_ORBIT = 1
"""The value of `one_in` that checks symmetry on every orbit."""

MAX_FULL_CHECK_PAIRS = 4000
"""Every orbit is checked as long as the closure has at most this many pairs."""

SAMPLING_FACTOR = 8
"""After that, one orbit in `SAMPLING_FACTOR` * n! is checked, which adds about an eighth to the work."""

ESTABLISHED_SAMPLING_FACTOR = 64
"""The same where the source establishes symmetry. The sample then only guards against a mistake of that analysis."""


SAMPLED_SYMMETRY_NOTE = (
    "symmetry is tested, not proved: among states that know all sends, one orbit in {:,} was compared under renaming"
)
ESTABLISHED_SYMMETRY_NOTE = (
    "symmetry is established from the source; it was also tested with fewer sends, and on one orbit in {:,} beyond"
)


class SymmetryReduction:
    """Symmetry reduction in `space`. Without a `basis` it is off, and the methods change nothing."""

    def __init__(self, space: StateSpace, basis: SymmetryBasis | None) -> None:
        self._space = space
        self.basis = basis
        self.tables = new_symmetry(space.processes, space.bounds.sends, EVERY_ORBIT if basis else 0)
        factor = ESTABLISHED_SAMPLING_FACTOR if basis is SymmetryBasis.ESTABLISHED else SAMPLING_FACTOR
        self._checksums = new_checksums(self.tables, space.processes, factor)
        self._tested_pairs = 0
        self.hashed_events = 1
        """The send events below this number have their hashes. Event 0 means "none"."""
        self.unreduced_pairs = 0
        """The number of pairs of a local state and a packet that a search without the reduction would have tried."""

    @property
    def may_switch_to_sampling(self) -> bool:
        """Whether every orbit is tested only until `must_switch_to_sampling`."""
        return self.basis is SymmetryBasis.ASSUMED and self.tables.one_in == EVERY_ORBIT

    @property
    def must_switch_to_sampling(self) -> bool:
        """Whether the search has become too large to test every orbit."""
        return self.may_switch_to_sampling and self._tested_pairs > MAX_FULL_CHECK_PAIRS

    def switch_to_sampling(self, index: Index) -> None:
        """From now on, test a sample of the orbits only."""
        self.tables = self.tables._replace(one_in=self._checksums.one_in)
        drop_unsampled(index.locals, self.tables, self._space.pasts, self._space.locals)

    def hash_new_events(self) -> None:
        """Hash all send events so far under all permutations, and keep room for one more."""
        if self.basis:
            end = int(self._space.sends.size[0])
            self.tables = reserve_symmetry(self.tables, end + 1)
            hash_events(self._space.kernel_tables, self.tables, self.hashed_events, end)
            self.hashed_events = end

    def mark_needless_sends(self, senders: Array, skipped: Array) -> None:
        """Mark the sends to skip, by sender and choice. Only symmetry that the source establishes allows any."""
        if self.basis is SymmetryBasis.ESTABLISHED:
            space, scratch = self._space, self._checksums.newest
            reserve(space.sends, 1)
            mark_needless_sends(self.tables, space.kernel_tables, senders, space.choices, skipped, scratch)

    def add_sends(self, senders: Array) -> None:
        """Add the sends of these local states to the test."""
        if self.basis:
            space, skips = self._space, self.basis is SymmetryBasis.ESTABLISHED
            checksum_sends(self._checksums, self.tables, space.kernel_tables, senders, space.choices, skips)

    def add_receipts(self, pairs: Array, results: Array) -> int:
        """Add the receipts of these pairs to the test. Return how many of them were computed only for it."""
        if not self.basis:
            return 0
        test_only, represented = checksum_receipts(
            self._checksums, self.tables, self._space.kernel_tables, pairs, results
        )
        self._tested_pairs += len(pairs)
        self.unreduced_pairs += represented
        return int(test_only)

    def passes_test(self, index: Index) -> bool:
        """Return whether the checksums of a complete closure are the same under each tested permutation."""
        if not self.basis:
            return True
        of_steps = self._checksums.every if self.tables.one_in == EVERY_ORBIT else self._checksums.sampled
        of_states = np.zeros(len(self.tables.names), np.uint64)
        checksum_frontiers(self.tables, index.frontiers, index.locals, self._space.locals, of_states)
        return len(set(of_steps.tolist())) == len(set(of_states.tolist())) == 1

    def weigh_locals(self, index: Index, indexed: int) -> Array:
        """Return for how many local states each one stands; 1 for those after the first `indexed`."""
        weights = np.ones(int(self._space.locals.size[0]), np.int32)
        weigh_locals(self.tables, self._space.kernel_tables, index.locals, weights[:indexed])
        return weights

    def weigh_packets(self) -> Array:
        """Return for how many packets each one stands, if needless sends were skipped; 1 for those not yet hashed."""
        weights = np.ones(int(self._space.packets.size[0]), np.int32)
        weigh_packets(self.tables, self._space.kernel_tables, self.hashed_events, weights, self._checksums.newest)
        return weights

    @property
    def notes(self) -> tuple[str, ...]:
        """What the result must say if only a sample was tested."""
        note = SAMPLED_SYMMETRY_NOTE if self.basis is SymmetryBasis.ASSUMED else ESTABLISHED_SYMMETRY_NOTE
        return (note.format(self.tables.one_in),) if self.tables.one_in > EVERY_ORBIT else ()


class Checksums(NamedTuple):
    """The sums of the symmetry test, one for each of the three permutations."""

    which: Int64s  # the indices of the identity, the swap and the rotation
    every: Words  # sums over all orbits
    sampled: Words  # sums over one orbit in `one_in`
    codes: Words  # scratch space: the hashes of the current local state
    newest: Int32s  # scratch space: the frontier after the current receipt
    one_in: int  # the value that `Symmetry.one_in` gets once the test switches to a sample


def new_checksums(symmetry: Symmetry, processes: int, sampling_factor: int) -> Checksums:
    """Return checksums that are all zero."""
    identity = list(range(processes))
    swap, rotation = [*reversed(identity[:2]), *identity[2:]], [*identity[1:], 0]
    chosen = [identity, swap, rotation] if len(symmetry.names) else []
    which = np.array([symmetry.names.tolist().index(names) for names in chosen], np.int64)
    every, sampled, codes = (np.zeros(len(which), np.uint64) for _ in range(3))
    return Checksums(which, every, sampled, codes, np.zeros(processes, np.int32), sampling_factor * len(symmetry.names))


@kernel
def hash_local(checksums: Checksums, symmetry: Symmetry, pasts: Pasts, per_process: int, past: int) -> None:
    """Write into `checksums.codes` the hashes of a local state's frontier and deliveries."""
    processes = len(checksums.newest)
    for place in range(len(checksums.which)):
        which = checksums.which[place]
        renaming = symmetry.names[which]
        own = hash_messages(pasts.own[past], processes, per_process, renaming, np.uint64(41))
        frontier = hash_frontier(symmetry.codes, which, renaming, pasts.owner[past], pasts.newest[past])
        checksums.codes[place] = mix(frontier, own)


@kernel
def hash_outcome(step: int, steps: LocalSteps) -> Word:
    """Hash a call's outcome: whether the packet waits, or which properties the alternatives violate."""
    if step < 0:
        return mix(np.uint64(42), np.uint64(-step))
    total = np.uint64(0)
    while step >= 0:
        total += mix(np.uint64(43), steps.flags[step])
        step = steps.alternative[step]
    return total


@kernel
def add_checksum(checksums: Checksums, place: int, code: Word, is_sampled: bool) -> None:
    """Add a hash to the checksums of one permutation."""
    checksums.every[place] += code
    if is_sampled:
        checksums.sampled[place] += code


@kernel
def checksum_receipts(
    checksums: Checksums, symmetry: Symmetry, space: SpaceTables, pairs: Int32s, results: Int64s
) -> tuple[int, int]:
    """Add receipts to the checksums; `results` has the first step of each pair.

    Returns how many of the pairs were computed only for this check, and for how many pairs the others stand.
    """
    pasts, sends, packets = space.pasts, space.sends, space.packets
    check_only = represented = 0
    newest = checksums.newest
    hashed_local = -1  # the pairs of one local state are mostly adjacent, so its hashes are computed once
    for index in range(len(pairs)):
        local, packet = pairs[index, 0], pairs[index, 1]
        past, event = space.locals.past[local], sends.known_as[packets.event[packet]]
        owner = pasts.owner[past]
        known_sends = 0
        for process in range(len(newest)):
            newest[process] = sends.known_as[newest_known_send(pasts, sends, packets, past, packet, process)]
            known_sends += sends.number[newest[process]]
        # Receipts that lead to a state that can still send are never reduced, so they always count.
        is_sampled = True
        if known_sends < symmetry.most_sends:
            represented += 1
        else:
            weight = count_represented(symmetry, sends, owner, newest)
            represented += weight
            if weight == 0:
                check_only += 1
            is_sampled = hash_orbit(symmetry, owner, newest) % np.uint64(checksums.one_in) == np.uint64(0)
            if not is_sampled and symmetry.one_in != EVERY_ORBIT:
                continue
        if local != hashed_local:
            hash_local(checksums, symmetry, pasts, space.rules.per_process, past)
            hashed_local = local
        outcome = hash_outcome(results[index], space.steps)
        for place in range(len(checksums.which)):
            code = mix(checksums.codes[place], symmetry.codes[checksums.which[place], event])
            add_checksum(checksums, place, mix(code, outcome), is_sampled)
    return check_only, represented


@kernel
def checksum_sends(
    checksums: Checksums, symmetry: Symmetry, space: SpaceTables, wanted: Int32s, choices: Int32s, skips: bool
) -> None:
    """Add the sends of local states to the checksums. If the search `skips` last sends, only their receipts count."""
    pasts, locals = space.pasts, space.locals
    for local in wanted:
        past = locals.past[local]
        if skips and has_last_send(symmetry, space, past):
            continue
        hash_local(checksums, symmetry, pasts, space.rules.per_process, past)
        for choice in range(choices.shape[1]):
            dests = choices[pasts.owner[past], choice]
            if dests < 0:
                continue
            outcome = hash_outcome(space.send_steps.items[locals.sends[local] + choice], space.steps)
            for place in range(len(checksums.which)):
                named = permute_set(space.rules.dest_bits[dests], symmetry.names[checksums.which[place]])
                add_checksum(checksums, place, mix(mix(checksums.codes[place], named), outcome), True)


@kernel
def drop_unsampled(entries: LocalEntries, symmetry: Symmetry, pasts: Pasts, locals: LocalStates) -> None:
    """Drop the local states that exist only for the symmetry test and are outside the new sample."""
    for local in range(entries.size[0]):
        past = locals.past[local]
        if entries.frontier[local] == CHECK_ONLY and not is_in_sample(symmetry, pasts.owner[past], pasts.newest[past]):
            entries.frontier[local] = DROPPED


@kernel
def checksum_frontiers(
    symmetry: Symmetry, frontiers: Frontiers, entries: LocalEntries, locals: LocalStates, counts: Words
) -> None:
    """Write one checksum for each permutation into `counts`.

    They are equal if the unreduced frontiers, with their numbers of local states and their verdicts, are closed under
    permutation.
    """
    names, codes = symmetry.names, symmetry.codes
    for frontier in range(1, frontiers.size[0]):
        members = 0
        verdicts = 0
        local = first_member(frontiers, frontier)
        while local != END:
            members += 1
            verdicts |= locals.flags[local]
            local = next_member(entries.rest, local)
        for which in range(len(names)):
            code = hash_frontier(codes, which, names[which], frontiers.owner[frontier], frontiers.newest[frontier])
            counts[which] += mix(mix(mix(np.uint64(29), code), members), verdicts)
