"""Depth-first search that stores every visited state.

It reaches complete runs early, which helps when a bound is too large. Its counterexamples need not be shortest. The
loop is compiled (`expand_depth_first`). It returns here when a step is missing, and after each block of states, so that
the limits are checked.
"""

import numpy as np

from ..states.state_vectors import NO_ACTION
from ..states.visited import DepthFirstStack, expand_depth_first, reserve_index, reserve_rows, widen_rows
from .search import CycleFinder, Search, ViolationSite

BLOCK_SIZE = 256
"""The number of states expanded between two checks of the limits."""


class DepthFirstSearch(Search):
    """A search that stores all state vectors (`rows`), and rebuilds a counterexample from their parents."""

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        self.rows = self.new_initial_store()
        self.depths = np.zeros(0, np.int32)  # for each state: the length of the run by which it was found
        numbers, size = np.zeros(1, np.int64), np.ones(1, np.int64)  # the initial state has the number 0
        stack = DepthFirstStack(
            numbers, size, self.depths, max_depth=np.zeros(1, np.int64), transitions=np.zeros(1, np.int64)
        )
        checked = 0  # the states below this number have had their global properties checked
        while stack.size[0] > 0:
            budget = self._expansion_budget()
            max_new = budget * self.max_successors
            worker = self.reset_buffers()  # the kernel's output: the violations `found`, and the reactions `missing`
            self.rows = reserve_index(reserve_rows(self.rows, max_new), max_new)
            self.depths.resize(len(self.rows.row), refcheck=False)
            if len(stack.numbers) < stack.size[0] + max_new:
                stack.numbers.resize(2 * int(stack.size[0] + max_new), refcheck=False)
            expand_depth_first(self.space.kernel_tables, worker, self.rows, stack, budget)
            self.transitions = int(stack.transitions[0])
            self.states = int(self.rows.size[0])
            self.depth = int(stack.max_depth[0])
            self.collect_violations(worker.found, lambda row: int(self.depths[row]))
            if worker.missing.row_count[0] and not self.compute_missing(worker.missing):
                return
            self._check_from(checked)
            checked = self.states
            if self.is_decided or self.watch.must_stop(self.states, self.transitions, int(stack.size[0]), self.depth):
                return
        self.complete = True

    def _check_from(self, first: int) -> None:
        """Check the global properties on the states from number `first` on."""
        rows = self.rows.row[first : self.states]
        self.check_global(rows, lambda place: ViolationSite(int(self.depths[first + place]), first + place, NO_ACTION))

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit."""
        super().widen(length)
        self.rows = widen_rows(self.rows, len(self.initial))

    def _expansion_budget(self) -> int:
        """Return how many states to expand next: fewer near the limit on states, to limit the overshoot."""
        if self.watch.limits.states is None:
            return BLOCK_SIZE
        return max(1, min(BLOCK_SIZE, (self.watch.limits.states - self.states) // self.max_successors))

    def find_path(self, hit: ViolationSite) -> list[int]:
        """Follow the parents of the state."""
        return self._actions_to(hit.state)

    def _actions_to(self, number: int) -> list[int]:
        actions = []
        while self.rows.parent[number] >= 0:
            actions.append(int(self.rows.action[number]))
            number = int(self.rows.parent[number])
        return actions[::-1]

    def search_lasso(self, find: CycleFinder) -> tuple[list[int], list[int]] | None:
        """Return the actions of the prefix and of the cycle that `find` finds; None if there is no cycle."""
        if self.space.graded:  # all runs to a state have the same length, so there is no cycle
            return None
        # `find` takes two stores of states, and calls state i of the first one 2 * i. Here the second is empty.
        found = find(self, [self.rows, self.new_store(0)], False)
        return found and (self._actions_to(found.start >> 1), found.actions)
