"""Breadth-first search, level by level, on all threads. Start reading at `BreadthFirstSearch.levels`.

If every step adds an event to a causal past, the state graph is graded. Duplicates then occur only within a level, so
only two levels stay in memory. For older states the search stores just the parent and the action, to rebuild
counterexamples. With control messages, buffers or faults it stores all states.

The threads expand a block of states (`blocks`), and insert the successors into the next level (`visited`). Meanwhile
the main thread calls the model for the missing steps. In a small level, a state that waits for those is expanded again
at once. In a large one, the worker processes call the model for it while the threads expand the next block, and it
joins the block after that.
"""

from collections import deque
from collections.abc import Callable, Generator
from contextlib import closing
from functools import partial
from math import ceil
from typing import Any, NamedTuple

import numpy as np

from precede.checker.support.thread_pool import Phase
from ..calls.parallel_calls import CallBatch
from ..states.state_vectors import NO_ACTION, ThreadBuffers
from ..states.visited import (
    StoreRecycler,
    SuccessorParts,
    claim_slots,
    half_of,
    reserve_index,
    reserve_rows,
    store_claimed,
    widen_rows,
)
from ..storage.step_tables import MissingSteps
from ..storage.tables import Array, StateStore
from .blocks import (
    BlockBuffers,
    BlockSearch,
    concatenate_missing,
    join_numbers,
    list_waiting,
    split_number,
    split_numbers,
)
from .search import CycleFinder, ViolationSite

MAX_EXPECTED_GROWTH = 3
"""A level is expected to grow like the one before, but by this factor at most: only the first levels grow faster."""


class Insertion:
    """Inserts the successors in `buffers` into the two `halves` of a level, each with `shards` tasks at a time.

    A shard is a range of a half's hash index that only one task writes, so no locks are needed. Each task first
    *claims* slots for the new states of its shard. One extra shard then takes the successors that were deferred,
    because their probing ran past the end of a shard. Last, the claimed states are copied into the half; see `visited`.
    """

    def __init__(self, halves: list[StateStore], buffers: BlockBuffers, parts: int, shards: int) -> None:
        self._halves, self._buffers, self._shards = halves, buffers, shards
        # For each part: where its successors begin in `buffers`, and how many they are.
        self._starts, self._sizes = buffers.starts[:parts], buffers.sizes[:parts]
        self.successors = int(self._sizes.sum())
        self._counts = np.zeros((2, shards + 1, parts), np.int64)
        """For each half, shard and part of the block: the number of new states."""
        self._deferred = np.zeros((2, shards + 1), np.int64)
        """For each half and shard: the number of successors left to the extra shard."""

    def list_phases(self) -> list[Phase]:
        """Return the phases, which run one after another; the tasks of one phase may run at the same time.

        The states count as stored when the last has run.
        """
        shards = [(half, shard) for shard in range(self._shards) for half in (0, 1)]
        # A single shard is the whole index, and so defers nothing.
        extra_shards = [(0, self._shards), (1, self._shards)] if self._shards > 1 else []
        return [
            [self._reserve_rows],
            [partial(self._reserve_index, half) for half in (0, 1)],
            [partial(self._claim, *shard) for shard in shards],
            [partial(self._claim, *shard) for shard in extra_shards],
            [partial(self._store, *shard) for shard in shards],
            [self._update_sizes],
        ]

    def _reserve_rows(self) -> None:
        for half in (0, 1):  # one after the other, since a half that moves takes its memory twice
            self._halves[half] = reserve_rows(self._halves[half], self.successors)

    def _reserve_index(self, half: int) -> None:
        self._halves[half] = reserve_index(self._halves[half], self.successors)

    def _claim(self, half: int, shard: int) -> None:
        if shard < self._shards or self._deferred[half].any():
            self._deferred[half, shard] = claim_slots(
                self._halves[half], self._select_parts(half), half, shard, self._shards, self._counts[half]
            )

    def _store(self, half: int, task: int) -> None:
        """Store the new states of one range of parts. They are numbered after those of all earlier parts."""
        begin, end = (len(self._sizes) * cut // self._shards for cut in (task, task + 1))
        rows = self._halves[half]
        first = int(rows.size[0] + self._counts[half, :, :begin].sum())
        store_claimed(rows, self._select_parts(half, begin, end), first)

    def _select_parts(self, half: int, begin: int = 0, end: int | None = None) -> SuccessorParts:
        """Return the parts from `begin` to `end - 1`, with scratch space for one task."""
        buffers = self._buffers
        scratch = np.empty(self._sizes.max(), np.int32)
        starts, sizes = self._starts[begin:end], self._sizes[begin:end]
        return SuccessorParts(buffers.successors, starts, sizes, buffers.claims[half], scratch)

    def _update_sizes(self) -> None:
        for rows, counts in zip(self._halves, self._counts, strict=True):
            rows.size[0] += counts.sum()


class Parents(NamedTuple):
    """What a graded search keeps of one half of a level: each state's parent, and the action that led from it."""

    parent: Array
    action: Array


class BreadthFirstSearch(BlockSearch):
    """A search that finds shortest counterexamples.

    `level` holds the halves being expanded and `next_level` those being filled. If the state graph is not graded they
    are the same: all states stay, and the current level starts at the indices `begin`.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.level = [self.new_store(0), self.new_store(0)]
        self.level[int(half_of(self.initial, self.space.system.head))] = self.new_initial_store()
        self.next_level = self.level
        self.begin = [0, 0]
        # Only a graded search changes these three.
        self._parents: list[list[Parents]] = []  # by depth and half
        self._recyclers = StoreRecycler(), StoreRecycler()  # for each half: reuses the arrays of finished levels
        self._states_before = 0  # the states of the levels before `next_level`

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        for _ in self.levels():
            pass

    def levels(self) -> Generator[list[Array]]:
        """Yield the state vectors of each level, in two halves, until the search ends or is stopped.

        Later levels overwrite the arrays.
        """
        with closing(self.threads):
            while True:
                if self.space.graded:
                    self._archive_parents()
                yield self.level_rows()
                if self.is_decided or not self._advance_level():
                    return
                if count_states(self.level) == sum(self.begin):  # the new level is empty
                    self.complete = True
                    return
                self.depth += 1

    def level_rows(self) -> list[Array]:
        """Return the state vectors of the current level, in two halves."""
        return [half.row[begin : half.size[0]] for half, begin in zip(self.level, self.begin, strict=True)]

    def _frontier(self) -> Array:
        """Return the numbers of the states of the current level."""
        return join_numbers([np.arange(self.begin[h], self.level[h].size[0], dtype=np.int32) for h in (0, 1)])

    def _archive_parents(self) -> None:
        """Move the level's parents and actions to `_parents`, and release its hash table."""
        # No later state can equal one of this level, so nothing is looked up in it again. Only its vectors are still
        # read.
        nothing = np.zeros(0, np.int32)
        parents = []
        for half, store in enumerate(self.level):
            size = int(store.size[0])
            # Copies, since the next level overwrites the arrays that are released.
            parents.append(Parents(store.parent[:size].copy(), store.action[:size].copy()))
            self._recyclers[half].release(parent=store.parent, action=store.action, table=store.table)
            self.level[half] = store._replace(parent=nothing, action=nothing, table=np.zeros(0, np.uint64))
        self._parents.append(parents)

    def _advance_level(self) -> bool:
        """Fill the next level and make it the current one; return False if the search was stopped."""
        numbers = self._frontier()
        if not self.space.graded:  # the next level is appended to the same halves
            ends = [int(half.size[0]) for half in self.level]
            if not self._fill_next_level(numbers):
                return False
            self.begin = ends
            return True
        self.next_level = [self._allocate_half(len(numbers), recycler) for recycler in self._recyclers]
        self._states_before = self.states
        if not self._fill_next_level(numbers):
            return False
        for recycler, half in zip(self._recyclers, self.level, strict=True):
            recycler.release(row=half.row)
        self.level = self.next_level
        return True

    def _fill_next_level(self, numbers: Array) -> bool:
        """Call `_expand_level`. If it is stopped after it has stored new states, add their level to `depth`."""
        count_before = count_states(self.next_level)
        finished = False
        try:
            finished = self._expand_level(numbers)
        finally:
            if not finished and count_states(self.next_level) > count_before:
                self.depth += 1
        return finished

    def _expand_level(self, numbers: Array) -> bool:
        """Expand the states with these numbers, block by block; return False if the search was stopped."""
        if self.is_large(len(numbers)):
            numbers.sort(kind="stable")  # states that were found together need the same table entries
            return self._expand_large_level(numbers)
        while len(block := numbers[: self.block_size(self.states)]):  # blocks shrink near the limit on states
            if not self._expand_block(block):
                return False
            if self.monitor.global_monitor.items:
                self._check_block(block)
            numbers = numbers[len(block) :]
            if self._must_stop(len(numbers)):
                return False
        return True

    def _expand_large_level(self, numbers: Array) -> bool:
        """Like `_expand_level`, but compute the missing steps of each block while the next is stored."""
        level_size = len(numbers)
        waiting = numbers[:0]  # the states whose missing steps have been computed, and that must be expanded again
        # For each block whose model calls are under way: its missing steps, and its batches of receipts and of sends.
        requests: deque[tuple[MissingSteps, tuple[CallBatch, CallBatch]]] = deque()

        def complete_oldest() -> bool:
            """Build the steps of the oldest request, so that its states can be expanded; False if interrupted."""
            nonlocal waiting
            missing, batches = requests.popleft()
            waiting = np.concatenate([waiting, missing.rows])
            return self.space.finish_calls(batches, self.watch.is_interrupted) and self.compute_missing(missing)

        def request(parts: list[ThreadBuffers]) -> bool:
            """Let the workers begin this block's calls, and complete the older request; False if interrupted."""
            missing = concatenate_missing([part.missing for part in parts])
            has_older = bool(requests)
            if len(missing.rows):
                requests.append((missing, self.space.begin_calls(missing)))
            return not has_older or complete_oldest()

        # Each state of the level is done, or is in exactly one of these three. A block is empty if only a request is
        # left.
        while len(numbers) or len(waiting) or requests:
            size = self.block_size(self.states, level_size)
            fresh = max(0, size - len(waiting))
            block = np.concatenate([waiting[:size], numbers[:fresh]])
            waiting, numbers = waiting[size:], numbers[fresh:]
            parts = self.expand_parts(self.level[0].row, self.level[1].row, block)
            if not self._store_block(parts, partial(request, parts), [missing for missing, _ in requests]):
                return False
            if self._must_stop(len(numbers) + len(waiting)):
                if requests:  # calls left unfinished would look in the cache as if the model had refused them
                    complete_oldest()
                return False
        return True

    def _must_stop(self, left: int) -> bool:
        """Report progress, with `left` states of the level not yet expanded; return whether the search is over."""
        frontier = left + self.states - self._states_before
        return self.watch.must_stop(self.states, self.transitions, frontier, self.depth) or self.is_decided

    def _allocate_half(self, rows: int, recycler: StoreRecycler) -> StateStore:
        """Allocate one half of the next level, whose size is estimated from the `rows` states of the current one."""
        previous_size = sum(len(half.parent) for half in self._parents[-2]) if self.depth else 1
        estimate = int(rows * min(rows / previous_size, MAX_EXPECTED_GROWTH)) // 2
        # The index is made for less than the estimate: all of it takes memory, while unused rows take none. The rows
        # also have room for the successors of one block, which are reserved before their duplicates are known.
        spare = estimate // 4 + min(rows, self.block_size(0, rows)) * 4
        return recycler.new_store(estimate * 3 // 4, spare, len(self.initial))

    def _check_block(self, numbers: Array) -> None:
        """Check the global properties on these states of the level."""
        indices = split_numbers(numbers)
        rows = np.concatenate([self.level[half].row[indices[half]] for half in (0, 1)])
        self.check_global(rows, lambda place: ViolationSite(self.depth, int(join_numbers(indices)[place]), NO_ACTION))

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit."""
        super().widen(length)
        for halves in (self.level,) if self.next_level is self.level else (self.level, self.next_level):
            for half in (0, 1):
                halves[half] = widen_rows(halves[half], len(self.initial))

    def _expand_block(self, numbers: Array) -> bool:
        """Expand the states with these numbers into the next level; return False if interrupted."""
        while len(numbers):  # each pass leaves the states that lacked a step, which `compute_all` has then supplied
            parts = self.expand_parts(self.level[0].row, self.level[1].row, numbers)
            lists = [part.missing for part in parts if part.missing.row_count[0]]
            if not self._store_block(parts, partial(self.compute_all, lists), lists):
                return False
            numbers = list_waiting(parts)
        return True

    def _store_block(self, parts: list[ThreadBuffers], compute: Callable[[], bool], lists: list[MissingSteps]) -> bool:
        """Add the successors and violations in `parts` to the search.

        Meanwhile run `compute`, which calls the model for the missing steps in `lists`, and return its result.
        """
        for part in parts:
            self.collect_violations(part.found, lambda _: self.depth)
        shards = ceil(min(self.threads.count, len(parts)) / 2)  # for each half, so that every thread gets one
        insertion = Insertion(self.next_level, self.buffers, len(parts), shards)
        self.transitions += insertion.successors
        try:
            return self.store_and_compute(insertion.list_phases(), compute, lists)
        finally:
            # Also if the model fails or is stopped: the successors that were stored meanwhile count.
            self.states = self._states_before + count_states(self.next_level)

    def find_path(self, hit: ViolationSite) -> list[int]:
        """Follow the parents of the state: in a graded search, those that were archived with each level."""
        if hit.depth > 0 and not self.space.graded:  # the `row` of the initial state need not be its number
            return self._actions_to(hit.state)
        actions, number = [], hit.state
        # A parent is a number in the level before. Level 0 is left out: it has the initial state, which has no parent.
        for halves in reversed(self._parents[1 : hit.depth + 1]):
            half, index = split_number(number)
            actions.append(int(halves[half].action[index]))
            number = int(halves[half].parent[index])
        return actions[::-1]

    def _actions_to(self, number: int) -> list[int]:
        """Return the actions that lead to state `number`, in a search that keeps all states."""
        actions = []
        half, index = split_number(number)
        while (parent := int(self.level[half].parent[index])) >= 0:
            actions.append(int(self.level[half].action[index]))
            half, index = split_number(parent)
        return actions[::-1]

    def search_lasso(self, find: CycleFinder) -> tuple[list[int], list[int]] | None:
        """Return the actions of the prefix and of the cycle that `find` finds; None if there is no cycle."""
        found = None if self.space.graded else find(self, self.level, True)  # True: the states are in two halves
        return found and (self._actions_to(found.start), found.actions)


def count_states(level: list[StateStore]) -> int:
    """Return the number of states in both halves of a level."""
    return int(level[0].size[0] + level[1].size[0])
