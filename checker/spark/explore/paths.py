"""Rebuilds the run to a stored state. States store no parents, so each earlier level is searched for a predecessor."""

from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np

from precede.checker.support.errors import EnvironmentProblem
from .folder import Fingerprint, Transition
from .level_tasks import LevelTasks
from .worker import Batches, WorkerContext, expand_batches


class StoredState(NamedTuple):
    """A state in the folder."""

    fingerprint: Fingerprint
    level: int


def find_paths_to(goals: set[StoredState], tasks: LevelTasks) -> dict[StoredState, list[int]]:
    """Return the actions from the initial state to each goal. Each level is read once, for all goals together."""
    current = {goal: goal.fingerprint for goal in goals}  # how far back each path has come
    actions: dict[StoredState, list[int]] = {goal: [] for goal in goals}
    for level in range(max((goal.level for goal in goals), default=0), 0, -1):
        begun = [goal for goal in goals if goal.level >= level]
        found = tasks.run(level - 1, partial(find_predecessors, {current[goal] for goal in begun}))
        if found is None:
            raise EnvironmentProblem("interrupted while the counterexample was put together; run the command again")
        for goal in begun:
            incoming = [transition for target, transition in found if target == current[goal]]
            if not incoming:
                raise EnvironmentProblem("a state has no predecessor: the folder was changed or damaged")
            current[goal], action = min(incoming, key=Transition.sort_key)
            actions[goal].insert(0, action)
    return actions


def find_predecessors(
    targets: set[Fingerprint], context: WorkerContext, batches: Batches
) -> Iterator[tuple[Fingerprint, Transition]]:
    """The task that yields each transition from these states to a target, with that target."""
    for block in expand_batches(context.open(), context.capacity, batches):
        successors, fingerprints = block.buffers.successors, block.successor_fingerprints.view(np.int64)
        for target in targets:
            for index in np.flatnonzero((fingerprints == target).all(axis=1)):
                yield target, block.get_transition(int(successors.parent[index]), int(successors.action[index]))
