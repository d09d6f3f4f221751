"""Breadth-first search that keeps only fingerprints of states in memory (hash compaction), to fit larger bounds.

The vectors of the current and the next level are in temporary files (`RowFile`), and so are each state's parent and
action, for counterexamples. In the files, each vector is preceded by the number of states that it represents. That is
1, except in the subclass `SymmetrySearch`, which stores one state of each orbit.

Memory holds the fingerprints of all states; or of one level only if the state graph is graded. Without the vectors, the
search cannot look for cycles. It knows that there are none if no step leads to the same or an earlier level.
"""

from contextlib import closing
from functools import partial
from typing import Any

import numpy as np

from ..states import fingerprints
from ..states.fingerprints import count_pairs, insert_new_states, merge_sets, new_fingerprint_set, reserve_set
from ..states.state_vectors import NO_ACTION, ThreadBuffers
from ..storage.row_files import RowFile
from ..storage.tables import Array
from ..symmetry.symmetry_hashes import fingerprint_states
from .blocks import BlockSearch, join_numbers, list_waiting, split_number, split_numbers
from .search import ViolationSite, pad_states


class HashCompactionSearch(BlockSearch):
    """A search that finds shortest counterexamples.

    `seen` holds the fingerprints of the level being filled, and `earlier` those of previous levels. `returns` says
    whether a step led back to a previous level. `pairs` counts the pairs of states whose fingerprints could collide.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.stored = 1
        """The number of states stored; `states` counts those that they represent."""
        self.pairs = 0
        self.earlier = [new_fingerprint_set(0), new_fingerprint_set(0)]
        self.seen = [new_fingerprint_set(0), new_fingerprint_set(0)]
        self.origins = (RowFile(), RowFile())
        """For each half: the parent and the action of every state, level after level."""
        self.level_starts: list[list[int]] = []
        """For each depth and half: the row of `origins` at which that level begins."""
        self.level: list[RowFile] = []  # the halves being expanded
        self.next_level: list[RowFile] = []  # those being filled
        # The block being expanded. For each half: where it begins in the level, its states, and their orbit sizes.
        self.offsets: Array = np.zeros(2, np.int64)
        self.rows: list[Array] = []
        self.sizes: list[Array] = []
        self._orbits: dict[int, Array] = {}  # for each part of the block: the orbit sizes of its successors

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        self._begin_level(1)
        self._insert_initial_state()
        with closing(self.threads):
            while not self.is_decided:
                self.level = self.next_level
                self._begin_level(sum(rows.size for rows in self.level))
                finished = False
                try:
                    finished = self._expand_level()
                finally:
                    if not finished and any(rows.size for rows in self.next_level):
                        self.depth += 1  # the next level was begun
                if not finished:
                    return
                if not any(rows.size for rows in self.next_level):
                    self.complete = True
                    return
                self.depth += 1

    def _begin_level(self, expected: int) -> None:
        """Start a new level, with capacity for about `expected` states."""
        self.next_level = [RowFile(), RowFile()]
        self.level_starts.append([rows.size for rows in self.origins])
        if self.space.graded:
            self.pairs += count_pairs(sum(int(seen.size[0]) for seen in self.seen))
        else:
            self.earlier = [merge_sets(old, seen) for old, seen in zip(self.earlier, self.seen, strict=True)]
        self.seen = []  # free the old sets first
        self.seen = [new_fingerprint_set(expected // 2), new_fingerprint_set(expected // 2)]

    def _insert_initial_state(self) -> None:
        hashes, orbits = np.zeros(1, np.uint64), np.zeros(1, np.int64)
        self.fingerprint(self.initial[None], 1, hashes, orbits)
        half = int(hashes[0] >> np.uint64(63))
        # `names` is the set's hash table. It is empty, so the first slot that a lookup would try is free.
        self.seen[half].names[hashes[0] & np.uint64(len(self.seen[half].names) - 1)] = hashes[0]
        self.seen[half].size[0] = 1
        self.next_level[half].append(np.concatenate([[1], self.initial])[None].astype(np.int32))
        self.origins[half].append(np.full((1, 2), -1, np.int32))

    def fingerprint(self, rows: Array, count: int, hashes: Array, orbits: Array) -> None:
        """Write each state's fingerprint into `hashes`, and the number of states that it represents into `orbits`."""
        fingerprint_states(rows, count, self.space.system.head, hashes, orbits)

    def count_object_pairs(self) -> int:
        """Return how many pairs of objects other than states could have colliding fingerprints."""
        return 0

    @property
    def omission(self) -> float:
        """An upper bound on the probability that a fingerprint collision hid a state."""
        pairs = self.pairs if self.space.graded else count_pairs(self.stored)
        return fingerprints.omission_probability(pairs + self.count_object_pairs())

    def _expand_level(self) -> bool:
        """Fill the next level; return False if the search was stopped."""
        stored_before = self.stored
        begins = [0, 0]
        remaining = level_size = sum(rows.size for rows in self.level)
        while remaining:
            # A block has the next states of both halves. Column 0 of the files has the sizes of the orbits.
            per_half = max(1, self.block_size(self.stored, level_size) // 2)
            width = len(self.initial) + 1
            ends = [min(place + per_half, rows.size) for place, rows in zip(begins, self.level, strict=True)]
            blocks = [rows.read(place, end, width) for rows, place, end in zip(self.level, begins, ends, strict=True)]
            self.offsets = np.array(begins)
            self.rows = [np.ascontiguousarray(block[:, 1:]) for block in blocks]
            self.sizes = [block[:, 0].astype(np.int64) for block in blocks]
            waiting = join_numbers([np.arange(len(block), dtype=np.int32) for block in blocks])
            remaining -= len(waiting)
            if not self._expand_block(waiting):
                return False
            for half in (0, 1):
                self._check_half(half, begins[half])
            begins = ends
            frontier = remaining + self.stored - stored_before
            if self.watch.must_stop(self.stored, self.transitions, frontier, self.depth) or self.is_decided:
                return False
        return True

    def _check_half(self, half: int, first: int) -> None:
        """Check the global properties on one half of the block, which begins at index `first` of that half."""
        self.check_global(
            self.rows[half], lambda place: ViolationSite(self.depth, 2 * (first + place) + half, NO_ACTION)
        )

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit."""
        super().widen(length)
        self.rows = [pad_states(rows, len(self.initial)) for rows in self.rows]

    def expand_part(self, even: Array, odd: Array, numbers: Array, part: int) -> None:
        """Expand states into the buffers of one part, and replace the hashes of the successors by fingerprints."""
        super().expand_part(even, odd, numbers, part)
        successors = self.buffers.parts[part].successors
        self._orbits[part] = np.zeros(int(successors.size[0]), np.int64)
        self.fingerprint(successors.row, int(successors.size[0]), successors.hash, self._orbits[part])

    def _expand_block(self, numbers: Array) -> bool:
        """Expand these states of the block into the next level; return False if interrupted."""
        while len(numbers):
            self._orbits = {}
            parts = self.expand_parts(self.rows[0], self.rows[1], numbers)
            for part in parts:
                # Violations are reported with their numbers in the block: convert those to numbers in the level.
                part.found.row[:] += 2 * self.offsets[part.found.row & 1]
                self.collect_violations(part.found, lambda _: self.depth)
            self.transitions += sum(map(self._count_transitions, parts))
            added: list[tuple[int, int]] = []
            tasks = [partial(self._insert_half, half, parts, added) for half in (0, 1)]
            lists = [part.missing for part in parts if part.missing.row_count[0]]
            try:
                if not self.store_and_compute([tasks], partial(self.compute_all, lists), lists):
                    return False
            finally:
                self.stored += sum(stored for stored, _ in added)
                self.states += sum(states for _, states in added)
            numbers = list_waiting(parts)
        return True

    def _insert_half(self, half: int, parts: list[ThreadBuffers], added: list[tuple[int, int]]) -> None:
        """Insert the successors of one half. Append to `added` how many were new, and the states they represent."""
        capacity = sum(map(len, self._orbits.values()))
        fresh = fingerprints.new_state_buffer(capacity, len(self.initial))
        seen = self.seen[half] = reserve_set(self.seen[half], capacity)
        for index, part in enumerate(parts):
            insert_new_states(self.earlier[half], seen, half, part.successors, self._orbits[index], self.offsets, fresh)
        size = int(fresh.size[0])
        self.next_level[half].append(fresh.row[:size])
        self.origins[half].append(fresh.origin[:size])
        if fresh.returns[0]:
            self.returns = True
        added.append((size, int(fresh.row[:size, 0].sum(dtype=np.int64))))

    def _count_transitions(self, part: ThreadBuffers) -> int:
        """Return how many transitions of the unreduced state space a part's successors represent."""
        parents = part.successors.parent[: part.successors.size[0]]
        return sum(int(sizes[indices].sum()) for sizes, indices in zip(self.sizes, split_numbers(parents), strict=True))

    def find_path(self, hit: ViolationSite) -> list[int]:
        """Follow the parents of the state through the files `origins`."""
        actions, number = [], hit.state
        for begins in reversed(self.level_starts[1 : hit.depth + 1]):
            half, index = split_number(number)
            place = begins[half] + index
            number, action = self.origins[half].read(place, place + 1, 2)[0].tolist()
            actions.append(action)
        return actions[::-1]
