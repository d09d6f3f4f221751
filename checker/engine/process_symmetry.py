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
from typing import Any

import numpy as np

from ..errors import UsageError
from .arrays import Array
from .breadth_first import BreadthFirst
from .enabled_actions import Missing
from .fingerprints import pairs_of
from .hash_compaction import Compacted
from .limits import Limits, Watch
from .random_walks import RandomWalks
from .renaming_hashes import (
    PACKET_AND_PAST,
    SEMANTIC,
    STATE_AND_PAST,
    Names,
    Renamings,
    name_objects,
    name_orbit_of_each,
    name_rows_by_orbit,
)
from .space import StateSpace
from .symmetry_check import first_disagreement, new_agreed

TRIED = 5_000
"""Levels are explored in full until they contain more than this many states."""

WALKS = 300
"""The number of random walks through the unreduced states after the search."""

ALIKE = "--symmetry does not apply"
NUMBERS_MATTER = "process numbers matter to the model"
REASONS = {
    SEMANTIC: "the order of messages is semantic",
    STATE_AND_PAST: "a process can have two different states with one causal past, so pasts do not identify states",
    PACKET_AND_PAST: "two packets of one message to one process differ, so pasts do not identify states",
}


class InFull(BreadthFirst):
    """Explores all states of the first levels, to test the model's symmetry."""

    compare: Callable[[Missing], bool]

    def fill_in(self, missing: Missing) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().fill_in(missing) and self.compare(missing)


class Sample(RandomWalks):
    """Takes random walks through the unreduced states, to test the model's symmetry."""

    walks = WALKS
    compare: Callable[[Missing], bool]

    def fill_in(self, missing: Missing) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().fill_in(missing) and self.compare(missing)


class Orbits(Compacted):
    """Explores one state of each orbit. `states` and `transitions` count the unreduced state space."""

    def __init__(self, *question: Any) -> None:
        super().__init__(*question)
        self.names = new_names(self.space)
        self.renamings = renamings_of(self.space)
        self.agreed = new_agreed()
        self._name_objects()

    def run(self) -> None:
        """Search and test the model for symmetry. The search is complete only when the tests have passed."""
        if len(set(self.space.locals.flags[self.initial[: self.space.processes]].tolist())) > 1:
            raise UsageError(f"{ALIKE}: {NUMBERS_MATTER}, whose initial states assert different facts")
        self._try_first_levels()
        super().run()
        if self.complete:
            self.complete = False
            self._walk()
            self.complete = True

    def name(self, rows: Array, count: int, hashes: Array, orbits: Array) -> None:
        """Write the fingerprints of the states' orbits into `hashes`, and the orbits' sizes into `orbits`."""
        images = np.zeros(self.names.past.shape[1], np.uint64)
        name_rows_by_orbit(rows, count, self.space.processes, self.space.locals, self.names, images, hashes, orbits)

    def fill_in(self, missing: Missing) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().fill_in(missing) and self.compare(missing)

    def compare(self, missing: Missing) -> bool:
        """Compare the new local steps with those of permuted calls. Raises UsageError if they differ."""
        self._name_objects()
        space = self.space
        call, images = np.zeros((2, len(self.renamings.process)), np.uint64)
        if first_disagreement(
            missing.pairs, int(missing.pair_count[0]), missing.locals, int(missing.local_count[0]), space.pasts,
            space.locals, space.packets, space.steps, space.known_steps, space.send_steps, space.choices, self.names,
            self.renamings, self.agreed, call, images,
        ):  # fmt: skip
            raise UsageError(f"{ALIKE}: {NUMBERS_MATTER}, which answers a renamed call differently")
        return True

    @property
    def orbits(self) -> int:
        """The number of stored states, one for each orbit."""
        return self.kept

    def objects_pairs(self) -> int:
        """Return how many pairs of hashes of pasts, events and packets could collide, over all permutations."""
        return sum(pairs_of(int(size) * len(self.renamings.process)) for size in self.names.size[:3])

    def weights(self, bundle: str) -> Array:
        """Return for each local state or packet the size of its orbit if it is the first reached member, else 0."""
        self._name_objects()
        objects = getattr(self.space, bundle)
        size = int(objects.size[0])
        names = self.names.packet[:size] if bundle == "packets" else self.names.past[objects.past[:size]]
        hashes, orbits = np.zeros(size, np.uint64), np.zeros(size, np.int64)
        name_orbit_of_each(names, hashes, orbits)
        reached = np.flatnonzero(objects.reached[:size])
        first = reached[np.unique(hashes[reached], return_index=True)[1]]
        found = np.zeros(size, np.int64)
        found[first] = orbits[first]
        return found

    def _name_objects(self) -> None:
        space, names = self.space, self.names
        for array, needed in (
            (names.past, space.pasts.size), (names.model, space.pasts.size), (names.event, space.sends.size),
            (names.copies, space.sends.size), (names.packet, space.packets.size),
        ):  # fmt: skip
            if len(array) < needed[0]:
                array.resize((max(int(needed[0]), len(array) + len(array) // 2), *array.shape[1:]), refcheck=False)
        name_objects(space.per_process, self.renamings, space.pasts, space.sends, space.locals, space.packets, names)
        if names.error[0]:
            raise UsageError(f"{ALIKE}: {REASONS[int(names.error[0])]}")

    def _walk(self) -> None:
        """Take random walks without reduction. Raises UsageError if a permuted call gives a different result."""
        walks = Sample(self.space, self.decoder, self.judge, self._own_watch(), [])
        walks.compare = self.compare
        walks.run()

    def _own_watch(self) -> Watch:
        return Watch(Limits(seconds=self.watch.limits.seconds), None)

    def _try_first_levels(self) -> None:
        """Raise UsageError unless each of the first levels is closed under permutation."""
        search = InFull(self.space, self.decoder, self.judge, self._own_watch(), [])
        search.compare = self.compare
        for level in search.levels():
            rows = np.concatenate(level)
            self._name_objects()
            hashes, orbits = np.zeros(len(rows), np.uint64), np.zeros(len(rows), np.int64)
            self.name(rows, len(rows), hashes, orbits)
            first = np.unique(hashes, return_index=True)[1]
            if orbits[first].sum() != len(rows):
                raise UsageError(
                    f"{ALIKE}: {NUMBERS_MATTER}, since a state at depth {search.depth} is reachable and one of its "
                    "renamings is not"
                )
            if search.states > TRIED:
                return


def renamings_of(space: StateSpace) -> Renamings:
    """Return all permutations of the processes, the identity first."""
    process = np.array(list(permutations(range(space.processes))), np.int64)
    dests = [[sum(1 << int(renaming[d - 1]) for d in dests) for renaming in process] for dests in space.sets]
    return Renamings(process, np.array(dests, np.uint64))


def new_names(space: StateSpace) -> Names:
    """Return empty tables for the hashes under all permutations."""
    renamings, room = len(list(permutations(range(space.processes)))), 256
    return Names(
        np.zeros((room, renamings), np.uint64), np.zeros((room, renamings), np.uint64),
        np.zeros((room, renamings), np.uint64), np.zeros(room, np.int32), np.zeros((room, space.processes), np.int32),
        np.zeros(4, np.int64), np.zeros(1, np.int64),
    )  # fmt: skip
