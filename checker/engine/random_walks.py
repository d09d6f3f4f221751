"""Random walks from the initial state, with each transition equally likely. Finding no violation proves nothing."""

from __future__ import annotations

import numpy as np

from ..result import Schedule
from ..stop_reason import Stopped
from .arrays import Array
from .search import Hit, Search, bits_in, widened
from .successors import walk_at_random

BUDGET = 256
"""Steps between two checks of the limits."""

LONGEST = 1000
"""If runs can go on for ever, a walk is cut off after this many steps."""


class RandomWalks(Search):
    """Takes `walks` walks, chosen by `seed`. It stores no states, so it cannot count them."""

    walks = 10_000
    seed = 0

    def run(self) -> None:
        """Walk until all walks are taken, a limit is reached or every property is decided."""
        longest = self.space.bounds.sends + self.space.most_packets + 1
        if not self.space.graded:
            longest = LONGEST
        self.path = np.zeros(longest, np.int64)
        self.length = np.zeros(1, np.int64)
        self.random = np.array([mixed(self.seed)], np.uint64)
        self.row = self.initial.copy()
        self.workers = (self.new_worker(1),)
        self.paths: dict[int, list[int]] = {}
        taken = 0
        while taken < self.walks and not self.decided:
            if self._walk_on():
                taken += 1
                self.depth = max(self.depth, int(self.length[0]))
                self.length[0] = 0
                self.row[:] = self.initial
            if self.watch.must_stop(0, self.transitions, 0, self.depth):
                return
        self.watch.reason = Stopped(f"all {taken:,} random walks are taken: evidence, not proof")

    def _walk_on(self) -> bool:
        """Continue the walk; return whether it has ended."""
        self.judge_across(self.row[None], lambda _: Hit(int(self.length[0]), 0, -1))
        for bit in (self.hits.keys() & self.judge.across.items.keys()) - self.paths.keys():
            self.paths[bit] = self.path[: self.length[0]].tolist()
        budget = 1 if self.judge.across.items else BUDGET
        worker = self.workers[0]
        self.prepare(worker, 1)
        taken, found = int(self.length[0]), worker.found
        over = walk_at_random(self.row, self.path, self.length, self.random, *self.tables(worker), budget)
        self.transitions += int(self.length[0]) - taken
        for bit in bits_in(int(found.mask[0])):
            if bit not in self.hits:
                self.hits[bit] = Hit(int(self.length[0]), 0, int(found.action[bit.bit_length() - 1]))
                self.depth = max(self.depth, self.hits[bit].steps)
                self.paths[bit] = self.path[: self.length[0]].tolist()
        if worker.missing.row_count[0]:
            self.fill_in(worker.missing)
        return bool(over)

    def widen(self, length: int) -> None:
        """Lengthen the state vector to hold more packets in transit."""
        super().widen(length)
        self.row = widened(self.row, len(self.initial))

    def schedule_to(self, hit: Hit) -> tuple[Schedule, Array, Array]:
        """Return the run to a violation, and the state vectors before and after its last event."""
        bit = next(bit for bit, own in self.hits.items() if own is hit)
        actions = self.paths.get(bit, []) + ([hit.action] if hit.action >= 0 else [])
        return self.run_of(actions)


def mixed(seed: int) -> int:
    """Return a state for the random generator that is never 0 and differs for every seed."""
    return (seed * 0x9E3779B97F4A7C15 + 0x2545F4914F6CDD1D) % 2**64 or 1
