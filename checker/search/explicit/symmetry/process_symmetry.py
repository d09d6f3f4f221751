"""Breadth-first search with symmetry reduction: it stores one state of each orbit.

"1 has sent to 2" and "2 has sent to 1" are in one orbit. The model's own states are opaque, and cannot be renamed. But
if each is determined by its process's causal past, the pasts identify a global state, and their hashes under all
permutations identify its orbit (`symmetry_hashes`). That needs a direct model, and not a semantic one.

This is sound only if the model treats all processes alike. Three tests look for an exception. The first levels are
explored in full and must be closed under permutation. Permuted calls must give permuted results throughout. At the end,
random runs must remain possible when they are permuted, and violate nothing new.

Each stored state was really reached from a stored parent, so a counterexample needs no permutation.
"""

from itertools import cycle, permutations
from math import factorial
from typing import Any

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, explain_global_property
from precede.checker.core.result import Event, ReceiveEvent, SendEvent
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import ImpossibleStep, Run
from precede.checker.support.errors import SymmetryRefused
from precede.models import Model
from ..searches.breadth_first import BreadthFirstSearch
from ..searches.hash_compaction import HashCompactionSearch
from ..state_space import StateSpace
from ..states.fingerprints import count_pairs
from ..storage.step_tables import MissingSteps
from ..storage.tables import Array
from . import MAX_PROCESSES, symmetry_hashes
from .symmetry_hashes import (
    EVENTS,
    PACKET_AND_PAST,
    PACKETS,
    PASTS,
    SEMANTIC,
    STATE_AND_PAST,
    ObjectHashes,
    Permutations,
    find_asymmetry,
)

UNREDUCED_STATES = 5_000
"""Levels are explored in full until they contain more than this many states."""
SAMPLE_WALKS = 300
"""The number of random runs after the search."""

NOT_APPLICABLE = "does not apply"
NUMBERS_MATTER = "process numbers matter to the model"
REASONS = {
    SEMANTIC: "the order of messages is semantic",
    STATE_AND_PAST: "a process can have two different states with one causal past, so pasts do not identify states",
    PACKET_AND_PAST: "two packets of one message to one process differ, so pasts do not identify states",
}


class AsymmetricRun(SymmetryRefused):
    """A random run has shown an asymmetry that the search itself did not notice."""


def require_symmetric_problem(
    calls: ModelCalls, bounds: Bounds, properties: tuple[str | UserProperty, ...], scenario: Scenario | None = None
) -> None:
    """Raise UsageError if the problem distinguishes processes, or if causal pasts do not identify states.

    The search itself tests whether the model treats processes alike. A model whose TLA+ specification declares that it
    uses process numbers is refused here.
    """
    model, model_class = calls.model, type(calls.model)
    if refusal := explain_global_property(properties):
        raise SymmetryRefused(refusal)
    if scenario is not None:
        raise SymmetryRefused("and --scenario exclude each other: a scenario tells processes apart")
    if bounds.processes > MAX_PROCESSES:
        raise SymmetryRefused(
            f"does not apply: {bounds.processes} processes have too many renamings; at most {MAX_PROCESSES}"
        )
    if bounds.dests == "groups":
        raise SymmetryRefused("does not apply: groups tell processes apart")
    if any(bounds.faults):
        raise SymmetryRefused("does not apply with faults: causal pasts then do not identify states")
    has_own_steps = model_class.internal is not Model.internal or model_class.joint is not Model.joint
    if model.semantic or not model.direct or has_own_steps:
        raise SymmetryRefused(
            f"does not apply to {calls.loaded.name}: it can be asked for only for direct models with causal "
            "order, whose states are identified by their causal pasts"
        )
    for item in properties:
        if isinstance(item, UserProperty):
            raise SymmetryRefused(
                f"does not apply: {item.name} is a property in Python, which may tell processes apart"
            )
    for name in model.parameters():
        value = getattr(model, name)
        if not isinstance(value, int) and value:
            raise SymmetryRefused(f"does not apply: {name} tells processes apart")
    from precede.checker.core.tla_specs import SPEC_MODULES, require_symmetry

    loaded = calls.loaded
    if loaded.name in SPEC_MODULES:
        require_symmetry(loaded.name, loaded.readings, bounds, loaded.settings)


class UnreducedSearch(BreadthFirstSearch):
    """A search without reduction that tests the model's symmetry for the search `reduced`, and stops with it.

    It reports no progress, and its states do not count against the limit on states.
    """

    def __init__(self, reduced: SymmetrySearch) -> None:
        super().__init__(reduced.space, reduced.decoder, reduced.monitor, LimitMonitor(Limits(), None), [])
        self.watch.is_interrupted = reduced.watch.is_interrupted  # type: ignore[method-assign]
        self.reduced = reduced

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().compute_missing(missing) and self.reduced.check_symmetry(missing)


class SymmetrySearch(HashCompactionSearch):
    """Explores one state of each orbit. `states` and `transitions` count the unreduced state space."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.object_hashes = new_object_hashes(self.space)  # of each past, send and packet, under each permutation
        self.permutations = build_permutations(self.space)
        # The results of calls so far, with which those of renamed calls must agree.
        self.outcomes = symmetry_hashes.new_call_outcomes(len(self.permutations.process))
        self._hash_new_objects()

    def run(self) -> None:
        """Search and test the model for symmetry. The search is complete only when the tests have passed."""
        # All initial local states must violate the same properties.
        if len(set(self.space.locals.flags[self.initial[: self.space.processes]].tolist())) > 1:
            raise SymmetryRefused(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, whose initial states assert different facts")
        self._check_first_levels()
        if self.watch.reason is None:
            super().run()
        if self.complete:
            self.complete = False  # also if the runs are aborted
            self._check_random_runs()
            self.complete = self.watch.reason is None

    def fingerprint(self, rows: Array, count: int, hashes: Array, orbits: Array) -> None:
        """Write the fingerprints of the states' orbits into `hashes`, and the orbits' sizes into `orbits`."""
        space, hashed, images = self.space, self.object_hashes, np.zeros(len(self.permutations.process), np.uint64)
        symmetry_hashes.fingerprint_orbits(rows, count, space.processes, space.locals, hashed, images, hashes, orbits)

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps and check their symmetry; return False if interrupted."""
        return super().compute_missing(missing) and self.check_symmetry(missing)

    def check_symmetry(self, missing: MissingSteps) -> bool:
        """Compare the new local steps with those of permuted calls. Raises UsageError if they differ."""
        self._hash_new_objects()
        space = self.space
        if find_asymmetry(
            space.kernel_tables, missing, space.choices, self.object_hashes, self.permutations, self.outcomes
        ):
            raise SymmetryRefused(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, which answers a renamed call differently")
        return True

    @property
    def orbits(self) -> int:
        """The number of stored states, one for each orbit."""
        return self.stored

    def count_object_pairs(self) -> int:
        """Return how many pairs of hashes of pasts, events and packets could collide, over all permutations."""
        sizes = self.object_hashes.size[[PASTS, EVENTS, PACKETS]].tolist()
        return sum(count_pairs(size * len(self.permutations.process)) for size in sizes)

    def multiplicities(self, table: str) -> Array:
        """Return how many objects of the unreduced search each entry of the table "locals" or "packets" stands for.

        That is the size of its orbit for the first member that was reached, and 0 for the others.
        """
        self._hash_new_objects()
        objects, hashed = getattr(self.space, table), self.object_hashes
        size = int(objects.size[0])
        images = hashed.packet[:size] if table == "packets" else hashed.past[objects.past[:size]]
        hashes, orbits = np.zeros(size, np.uint64), np.zeros(size, np.int64)
        symmetry_hashes.hash_object_orbits(images, hashes, orbits)
        reached = np.flatnonzero(objects.reached[:size])
        first = reached[np.unique(hashes[reached], return_index=True)[1]]
        found = np.zeros(size, np.int64)
        found[first] = orbits[first]
        return found

    def _hash_new_objects(self) -> None:
        """Extend `object_hashes` to all objects so far. Raises SymmetryRefused if pasts do not identify states."""
        space, hashed = self.space, self.object_hashes
        # Each array needs a row for each past, send or packet. A `size` is an array of one element.
        for array, needed in (
            (hashed.past, space.pasts.size), (hashed.model, space.pasts.size), (hashed.event, space.sends.size),
            (hashed.copies, space.sends.size), (hashed.packet, space.packets.size),
        ):  # fmt: skip
            if len(array) < needed[0]:
                array.resize((max(int(needed[0]), len(array) + len(array) // 2), *array.shape[1:]), refcheck=False)
        symmetry_hashes.hash_objects(space.kernel_tables, self.permutations, hashed)
        if hashed.error[0]:
            raise SymmetryRefused(f"{NOT_APPLICABLE}: {REASONS[int(hashed.error[0])]}")

    def _check_random_runs(self) -> None:
        """Raise UsageError if a random run shows what the representatives have hidden."""
        from ...directed.search import GuidedSearch

        bounds, properties = self.space.bounds, tuple(self.monitor.by_name.values())
        sampler = GuidedSearch(self.space.calls.loaded, bounds, properties)
        renamings = cycle([0, *(images + 1).tolist()] for images in self.permutations.process[1:])
        for walk, renaming in zip(sampler.take_runs(SAMPLE_WALKS, self.watch, False), renamings, strict=False):
            is_new = walk.violations.keys() - self.watch.violated
            if is_new or not _is_possible(Run(sampler.calls, bounds), walk.schedule, renaming):
                raise AsymmetricRun(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, since a renamed run takes another course")

    def _check_first_levels(self) -> None:
        """Raise UsageError unless each of the first levels is closed under permutation."""
        search = UnreducedSearch(self)
        for level in search.levels():
            rows = np.concatenate(level)
            self._hash_new_objects()
            hashes, orbits = np.zeros(len(rows), np.uint64), np.zeros(len(rows), np.int64)
            self.fingerprint(rows, len(rows), hashes, orbits)
            first = np.unique(hashes, return_index=True)[1]
            # The level is closed if the orbits that it touches have no more members than the level has states.
            if orbits[first].sum() != len(rows):
                since = f"since a state at depth {search.depth} is reachable and one of its renamings is not"
                raise SymmetryRefused(f"{NOT_APPLICABLE}: {NUMBERS_MATTER}, {since}")
            if search.states > UNREDUCED_STATES:
                return


def _is_possible(run: Run, schedule: list[Event], renaming: list[int]) -> bool:
    """Return whether the run can follow the schedule with each process p renamed to `renaming[p]`."""
    try:
        for event in schedule:
            if isinstance(event, SendEvent):
                run.take(SendEvent(renaming[event.process], frozenset(renaming[d] for d in event.dests)))
            elif isinstance(event, ReceiveEvent) and event.message:
                run.take(ReceiveEvent(renaming[event.process], (renaming[event.message[0]], event.message[1])))
    except ImpossibleStep:
        return False
    return True


def build_permutations(space: StateSpace) -> Permutations:
    """Return all permutations of the processes, the identity first."""
    process = np.array(list(permutations(range(space.processes))), np.int64)
    # `process[r, p]` is the image of p under renaming r, and `dests[s][r]` that of destination set s, as a bit mask.
    dests = []
    for members in space.sets:  # which count from 1, while renamings and bits count from 0
        dests.append([sum(1 << int(renaming[d - 1]) for d in members) for renaming in process])
    return Permutations(process, np.array(dests, np.uint64))


def new_object_hashes(space: StateSpace) -> ObjectHashes:
    """Return empty tables for the hashes under all permutations."""
    past, event, packet = (np.zeros((256, factorial(space.processes)), np.uint64) for _ in range(3))
    model, copies = np.zeros(256, np.int32), np.zeros((256, space.processes), np.int32)
    return ObjectHashes(past, event, packet, model, copies, np.zeros(4, np.int64), np.zeros(1, np.int64))
