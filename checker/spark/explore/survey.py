"""Surveys: what the driver must know of a level, and cannot see because the workers expand its states.

For example, a survey with the pair (7, 3) asks the driver what local state 7 does when it receives packet 3. Surveys
are merged so that the result does not depend on how the states were dealt out to the tasks.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

import numpy as np

from precede.checker.search.explicit.checks.local_checks import PROPERTY_BITS
from precede.checker.search.explicit.storage.tables import Array, LocalStates, Packets
from .folder import Transition
from .journal import JournalBatch, concatenate_batches
from .replication import Replica
from .worker import Batches, ExpandedBlock, WorkerContext, expand_batches


@dataclass
class Survey:
    """The findings of one or several tasks."""

    states: int = 0  # how many were read
    transitions: int = 0
    needed_length: int = 0  # of state vectors, if a successor did not fit; else 0
    batches: list[JournalBatch] = field(default_factory=list)  # the missing steps, and the newly reached objects
    violations: dict[int, Transition] = field(default_factory=dict)  # by the bit number of the property; the least one

    def add_block(self, block: ExpandedBlock) -> None:
        """Add the counts, missing steps and violations of a block."""
        missing, found = block.buffers.missing, block.buffers.found
        self.states += len(block.fingerprints)
        self.transitions += int(block.buffers.successors.size[0])
        self.needed_length = max(self.needed_length, int(missing.length[0]))
        steps = JournalBatch.empty(block.objects.processes)._replace(
            pairs=missing.pairs[: missing.pair_count[0]].copy(),
            senders=missing.locals[: missing.local_count[0]].copy(),
            others=missing.others[: missing.other_count[0]].copy(),
            joints=missing.joints[: missing.joint_count[0]].copy(),
        )
        if steps.has_steps:
            self.batches.append(steps)
        for bit in range(PROPERTY_BITS):
            if int(found.mask[0]) & (1 << bit):
                self._add_violation(bit, block.get_transition(int(found.row[bit]), int(found.action[bit])))

    def finish(self, objects: Replica) -> Survey:
        """Add the objects that the task has reached and the driver does not know as reached. Return the survey."""
        known = objects.known_reached
        steps = self.merge_batches(objects.processes)  # without duplicates, so that less is sent
        new_locals, new_packets = _find_new(objects.locals, known.locals), _find_new(objects.packets, known.packets)
        self.batches = [steps._replace(reached_locals=new_locals, reached_packets=new_packets)]
        return self

    def merge_batches(self, processes: int) -> JournalBatch:
        """Return the entries of all batches, sorted and without duplicates."""
        return JournalBatch._make(map(sorted_unique, concatenate_batches(self.batches, processes)))

    @classmethod
    def merge(cls, surveys: Iterable[Survey]) -> Survey:
        """Return the findings of several tasks together."""
        total = cls()
        for survey in surveys:
            total.states += survey.states
            total.transitions += survey.transitions
            total.needed_length = max(total.needed_length, survey.needed_length)
            total.batches += survey.batches
            for bit, transition in survey.violations.items():
                total._add_violation(bit, transition)
        return total

    def _add_violation(self, bit: int, transition: Transition) -> None:
        self.violations[bit] = min(self.violations.get(bit, transition), transition, key=Transition.sort_key)


def survey_states(context: WorkerContext, batches: Batches) -> Iterator[Survey]:
    """The task that expands states only to survey them."""
    survey, objects = Survey(), context.open()
    for block in expand_batches(objects, context.capacity, batches):
        survey.add_block(block)
    yield survey.finish(objects)


def _find_new(table: LocalStates | Packets, known: Array) -> Array:
    """Return the entries of a table that are marked as reached there, but not in `known`."""
    size = int(table.size[0])
    return np.flatnonzero(table.reached[:size] > known[:size]).astype(np.int32)


def sorted_unique(entries: Array) -> Array:
    """Return the distinct numbers, or rows, of an array of natural numbers, sorted. `np.unique` is slower."""
    if entries.ndim == 1:
        numbers = np.sort(entries)
        distinct: Array = numbers[np.diff(numbers, prepend=-1) != 0]
        return distinct
    if entries.shape[1] == 2:  # sort each pair as one 64-bit number
        keys = sorted_unique(entries[:, 0].astype(np.int64) << 32 | entries[:, 1])
        return np.column_stack([keys >> 32, keys & 0xFFFFFFFF]).astype(np.int32)
    return np.unique(entries, axis=0)
