"""Rebuild a shortest run to a state, by finding a predecessor in each earlier level."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow as pa

from precede.checker.support.errors import EnvironmentProblem
from .worker import make_predecessor_task

Fingerprint = tuple[int, int]


def find_paths_to(
    wanted: set[tuple[Fingerprint, int]], collect: Callable[[int, Any], pa.Table | None]
) -> dict[tuple[Fingerprint, int], list[int]]:
    """Return the actions from the initial state to each wanted (fingerprint, level). `collect` runs a `worker` task on
    a level and returns its output.

    Reads the levels one by one, backwards. Among several predecessors it takes the smallest fingerprint, so the run
    does not depend on the number of workers.
    """
    current = {goal: goal[0] for goal in wanted}
    actions: dict[tuple[Fingerprint, int], list[int]] = {goal: [] for goal in wanted}
    for number in range(max((level for _, level in wanted), default=0), 0, -1):
        goals = [goal for goal in sorted(wanted) if goal[1] >= number]
        targets = np.array([current[goal] for goal in goals], np.int64).view(np.uint64)
        found = collect(number - 1, lambda level, targets=targets: make_predecessor_task(level, targets))
        if found is None:
            raise EnvironmentProblem("interrupted while the counterexample was put together; run the command again")
        rows = [found.column(name).to_numpy() for name in ("target", "high", "low", "action")]
        lanes = (rows[1].view(np.uint64), rows[2].view(np.uint64))
        order = np.lexsort((rows[3], lanes[1], lanes[0], rows[0]))
        _, firsts = np.unique(rows[0][order], return_index=True)
        if len(firsts) != len(goals):
            raise EnvironmentProblem("a state has no predecessor: the folder was changed or damaged")
        for goal, index in zip(goals, order[firsts].tolist(), strict=True):
            current[goal] = int(rows[1][index]), int(rows[2][index])
            actions[goal].insert(0, int(rows[3][index]))
    return actions
