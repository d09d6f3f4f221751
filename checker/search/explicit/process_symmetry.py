"""Breadth-first search with symmetry reduction: it stores one state of each orbit.

An orbit is a set of states that differ only by a permutation of processes. If model states are functions of causal
pasts, the pasts identify a global state, and their hashes under all permutations identify its orbit
(`symmetry_hashes`).

This is sound only if the model treats all processes alike. Three tests look for an exception. The first levels are
explored in full and must be closed under permutation. Permuted calls must give permuted results throughout. At the end,
random walks sample the unreduced states.

Each stored state was really reached from a stored parent, so a counterexample needs no permutation.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import permutations
from math import factorial
from typing import Any

import numpy as np

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.support.errors import UsageError
from .breadth_first import BreadthFirstSearch
from .enabled_actions import MissingSteps
from .fingerprints import count_pairs
from .hash_compaction import HashCompactionSearch
from .random_walks import RandomWalks
from .state_space import StateSpace
from .symmetry_hashes import (
    PACKET_AND_PAST,
    SEMANTIC,
    STATE_AND_PAST,
    ObjectHashes,
    Permutations,
    find_asymmetry,
    fingerprint_orbits,
    hash_object_orbits,
    hash_objects,
    new_call_outcomes,
)
from .tables import Array

UNREDUCED_STATES = 5_000
"""Levels are explored in full until they contain more than this many states."""

SAMPLE_WALKS = 300
"""The number of random walks through the unreduced states after the search."""

NOT_APPLICABLE = "--symmetry does not apply"
NUMBERS_MATTER = "process numbers matter to the model"
REASONS = {
    SEMANTIC: "the order of messages is semantic",
    STATE_AND_PAST: "a process can have two different states with one causal past, so pasts do not identify states",
    PACKET_AND_PAST: "two packets of one message to one process differ, so pasts do not identify states",
}


class UnreducedSearch(BreadthFirstSearch):
    """Explores all states of the first levels, to test the model's symmetry."""

    check_symmetry: Callable[[MissingSteps], bool]

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().compute_missing(missing) and self.check_symmetry(missing)


class UnreducedWalks(RandomWalks):
    """Takes random walks through the unreduced states, to test the model's symmetry."""

    walks = SAMPLE_WALKS
    check_symmetry: Callable[[MissingSteps], bool]

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().compute_missing(missing) and self.check_symmetry(missing)


class SymmetrySearch(HashCompactionSearch):
    """Explores one state of each orbit. `states` and `transitions` count the unreduced state space."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.object_hashes = new_object_hashes(self.space)
        self.permutations = build_permutations(self.space)
        self.outcomes = new_call_outcomes()
        self._hash_new_objects()

    def run(self) -> None:
        """Search and test the model for symmetry. The search is complete only when the tests have passed."""
        if len(set(self.space.locals.flags[self.initial[: self.space.processes]].tolist())) > 1:
            raise UsageError(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, whose initial states assert different facts")
        self._check_first_levels()
        super().run()
        if self.complete:
            self.complete = False
            self._sample_unreduced()
            self.complete = True

    def name(self, rows: Array, count: int, hashes: Array, orbits: Array) -> None:
        """Write the fingerprints of the states' orbits into `hashes`, and the orbits' sizes into `orbits`."""
        images = np.zeros(self.object_hashes.past.shape[1], np.uint64)
        fingerprint_orbits(
            rows, count, self.space.processes, self.space.locals, self.object_hashes, images, hashes, orbits
        )

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().compute_missing(missing) and self.check_symmetry(missing)

    def check_symmetry(self, missing: MissingSteps) -> bool:
        """Compare the new local steps with those of permuted calls. Raises UsageError if they differ."""
        self._hash_new_objects()
        space = self.space
        call, images = np.zeros((2, len(self.permutations.process)), np.uint64)
        if find_asymmetry(
            missing.pairs, int(missing.pair_count[0]), missing.locals, int(missing.local_count[0]), space.pasts,
            space.locals, space.packets, space.steps, space.known_steps, space.send_steps, space.choices,
            self.object_hashes, self.permutations, self.outcomes, call, images,
        ):  # fmt: skip
            raise UsageError(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, which answers a renamed call differently")
        return True

    @property
    def orbits(self) -> int:
        """The number of stored states, one for each orbit."""
        return self.stored

    def count_object_pairs(self) -> int:
        """Return how many pairs of hashes of pasts, events and packets could collide, over all permutations."""
        return sum(count_pairs(int(size) * len(self.permutations.process)) for size in self.object_hashes.size[:3])

    def multiplicities(self, table: str) -> Array:
        """Return for each local state or packet the size of its orbit if it is the first reached member, else 0."""
        self._hash_new_objects()
        objects = getattr(self.space, table)
        size = int(objects.size[0])
        names = self.object_hashes.packet[:size] if table == "packets" else self.object_hashes.past[objects.past[:size]]
        hashes, orbits = np.zeros(size, np.uint64), np.zeros(size, np.int64)
        hash_object_orbits(names, hashes, orbits)
        reached = np.flatnonzero(objects.reached[:size])
        first = reached[np.unique(hashes[reached], return_index=True)[1]]
        found = np.zeros(size, np.int64)
        found[first] = orbits[first]
        return found

    def _hash_new_objects(self) -> None:
        space, names = self.space, self.object_hashes
        for array, needed in (
            (names.past, space.pasts.size), (names.model, space.pasts.size), (names.event, space.sends.size),
            (names.copies, space.sends.size), (names.packet, space.packets.size),
        ):  # fmt: skip
            if len(array) < needed[0]:
                array.resize((max(int(needed[0]), len(array) + len(array) // 2), *array.shape[1:]), refcheck=False)
        hash_objects(space.per_process, self.permutations, space.pasts, space.sends, space.locals, space.packets, names)
        if names.error[0]:
            raise UsageError(f"{NOT_APPLICABLE}: {REASONS[int(names.error[0])]}")

    def _sample_unreduced(self) -> None:
        """Take random walks without reduction. Raises UsageError if a permuted call gives a different result."""
        walks = UnreducedWalks(self.space, self.decoder, self.monitor, self._new_limit_monitor(), [])
        walks.check_symmetry = self.check_symmetry
        walks.run()

    def _new_limit_monitor(self) -> LimitMonitor:
        return LimitMonitor(Limits(seconds=self.watch.limits.seconds), None)

    def _check_first_levels(self) -> None:
        """Raise UsageError unless each of the first levels is closed under permutation."""
        search = UnreducedSearch(self.space, self.decoder, self.monitor, self._new_limit_monitor(), [])
        search.check_symmetry = self.check_symmetry
        for level in search.levels():
            rows = np.concatenate(level)
            self._hash_new_objects()
            hashes, orbits = np.zeros(len(rows), np.uint64), np.zeros(len(rows), np.int64)
            self.name(rows, len(rows), hashes, orbits)
            first = np.unique(hashes, return_index=True)[1]
            if orbits[first].sum() != len(rows):
                since = f"since a state at depth {search.depth} is reachable and one of its renamings is not"
                raise UsageError(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, {since}")
            if search.states > UNREDUCED_STATES:
                return


def build_permutations(space: StateSpace) -> Permutations:
    """Return all permutations of the processes, the identity first."""
    process = np.array(list(permutations(range(space.processes))), np.int64)
    dests = [[sum(1 << int(renaming[d - 1]) for d in dests) for renaming in process] for dests in space.sets]
    return Permutations(process, np.array(dests, np.uint64))


def new_object_hashes(space: StateSpace) -> ObjectHashes:
    """Return empty tables for the hashes under all permutations."""
    past, event, packet = (np.zeros((256, factorial(space.processes)), np.uint64) for _ in range(3))
    model, copies = np.zeros(256, np.int32), np.zeros((256, space.processes), np.int32)
    return ObjectHashes(past, event, packet, model, copies, np.zeros(4, np.int64), np.zeros(1, np.int64))
