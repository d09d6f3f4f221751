"""Breadth-first search, level by level, on two threads.

If every step adds an event to a causal past, all runs to a state have the same length: the state graph is *graded*.
Duplicates then occur only within a level, so only two levels stay in memory. For older states the search stores just
the parent and the action, to rebuild counterexamples. With signals, buffers or faults it stores all states.

One bit of a state's hash assigns it to one of two halves of its level. Each thread first expands half of a block of
states, then inserts successors into its own half of the next level. So thread timing cannot change the result.

`CallPrefetcher` lets a worker process call the model for later states of the level meanwhile. Local steps are still
added block by block, so the states, their order and the counterexamples stay the same.

A *local step* is one process's reaction to a send or a packet. An *action* is the number of a transition.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import closing

import numpy as np

from precede.checker.core.result import Schedule
from .call_batches import list_new_receives_in_level
from .enabled_actions import RENDEZVOUS
from .search import CycleFinder, Search, ThreadPair, ViolationSite, pad_states
from .successors import expand_states
from .tables import Array, StateStore, reserve_map
from .visited import half_of, insert_half

PREFETCH_BATCH_SIZE = 2500
"""The most model calls in one batch. No state can be expanded during a level's first batch, so it must be small."""


def should_prefetch_calls(search: Search, rows: int) -> bool:
    """Return whether to prefetch the model calls for a level with `rows` states.

    Only built-in models get a worker process. A rendezvous receives packets that are in no state vector, and could so
    read a result that is still being computed.
    """
    space = search.space
    return rows > search.block and space.calls.loaded.built_in and space.system.channel != RENDEZVOUS


class CallPrefetcher:
    """Scans the states `numbers` of a level once, and calls the model for the receipts that they will need."""

    def __init__(self, search: Search, level: list[StateStore], numbers: Array) -> None:
        self._search = search
        self._level = level
        self._numbers = numbers
        self._ready = 0

    def fetch_next_batch(self, expand: Callable[[int], bool]) -> bool:
        """Make the next batch of calls, and meanwhile call `expand` with the number of states whose calls are done.

        Returns False if `expand` does, or if the search was interrupted.
        """
        space = self._search.space
        even, odd = (half.row for half in self._level)
        new_calls = np.zeros((PREFETCH_BATCH_SIZE + even.shape[1], 2), np.int32)
        space.receive_cache = reserve_map(space.receive_cache, len(new_calls))
        found, read = list_new_receives_in_level(
            even, odd, self._numbers[self._ready :], space.system.head, space.locals, space.packets,
            space.receive_cache, new_calls,
        )  # fmt: skip
        del even, odd  # `expand` may replace them by longer state vectors
        goes_on: list[bool] = []
        stop = self._search.watch.is_interrupted
        is_done = space.call_receives_by_copy(new_calls[:found], stop, lambda: goes_on.append(expand(self._ready)))
        self._ready += read
        return is_done and all(goes_on)


class BreadthFirstSearch(Search):
    """A search that finds shortest counterexamples. State number 2 i + h of a level is entry i of its half h.

    `level` holds the halves being expanded and `next_level` those being filled. If the state graph is not graded they
    are the same: all states stay, and the current level starts at the indices `begin`.
    """

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        for _ in self.levels():
            pass

    def levels(self) -> Generator[list[Array], None, None]:
        """Yield the state vectors of each level, in two halves, until the search ends or is stopped."""
        self.parents: list[list[tuple[Array, Array]]] = []
        self.begin = [0, 0]
        self.workers = (self.new_buffers(1), self.new_buffers(1))
        self.level = [self.new_store(0), self.new_store(0)]
        self.level[self.initial_half()] = self.new_initial_store()
        with closing(ThreadPair(self.space.caller.is_busy)) as self.threads:
            while True:
                self._archive_parents()
                yield [half.row[begin : half.size[0]] for half, begin in zip(self.level, self.begin, strict=True)]
                if self.is_decided:
                    return
                numbers = self._frontier()
                ends = [int(half.size[0]) for half in self.level]
                finished = False
                try:
                    finished = self._expand_level(numbers)
                finally:
                    if not finished and count_states(self.next_level) > (0 if self.space.graded else sum(ends)):
                        self.depth += 1  # the next level was begun
                if not finished:
                    return
                if self.space.graded:
                    self.level = self.next_level
                else:
                    self.begin = ends
                if count_states(self.level) == sum(self.begin):
                    self.complete = True
                    return
                self.depth += 1

    def initial_half(self) -> int:
        """Return the half to which the initial state belongs."""
        return int(half_of(self.initial, self.space.system.head))

    def _frontier(self) -> Array:
        """Return the numbers of the states of the current level."""
        indices = (np.arange(self.begin[h], self.level[h].size[0], dtype=np.int32) for h in (0, 1))
        return np.concatenate([2 * own + half for half, own in enumerate(indices)])

    def _archive_parents(self) -> None:
        """In a graded search, move the level's parents and actions to `parents`, and free its hash table."""
        if not self.space.graded:
            return
        nothing = np.zeros(0, np.int32)
        parents = []
        for number, half in enumerate(self.level):
            size = int(half.size[0])
            parents.append((half.parent[:size].copy(), half.action[:size].copy()))
            half.row.resize((size, half.row.shape[1]), refcheck=False)
            self.level[number] = half._replace(parent=nothing, action=nothing, table=np.zeros(0, np.uint64))
        self.parents.append(parents)

    def _expand_level(self, numbers: Array) -> bool:
        """Fill the next level; return False if the search was stopped."""
        if self.space.graded:
            self.next_level = [self._allocate_half(len(numbers)) for _ in self.level]
        else:
            self.next_level = self.level
        self._position, self._states_before = 0, self.states if self.space.graded else 0
        if not should_prefetch_calls(self, len(numbers)):
            return self._expand_until(numbers, len(numbers))
        prefetcher = CallPrefetcher(self, self.level, numbers)
        while self._position < len(numbers):
            self.threads.close()
            if not prefetcher.fetch_next_batch(lambda ready: self._expand_until(numbers, ready)):
                return False
        return True

    def _allocate_half(self, rows: int) -> StateStore:
        """Allocate one half of the next level. `rows` counts the current level; growth seldom accelerates."""
        previous_size = sum(len(parents) for parents, _ in self.parents[-2]) if self.depth else 1
        estimate = int(rows * min(rows / previous_size, 3)) // 2
        return self.new_store(estimate * 3 // 4, spare=estimate // 4 + min(rows, self.block) * 4)

    def _expand_until(self, numbers: Array, limit: int) -> bool:
        """Expand the next blocks of the level that lie within `numbers[:limit]`; return False if stopped."""
        while self._position < (end := min(self._position + self.block_size(self.states), len(numbers))) <= limit:
            waiting = block = numbers[self._position : end]
            while len(waiting):
                self._expand_block(waiting)
                waiting = np.concatenate([w.missing.rows[: w.missing.row_count[0]] for w in self.workers])
                self.states = self._states_before + count_states(self.next_level)
                if len(waiting) and not all([self.compute_missing(worker.missing) for worker in self.workers]):
                    return False
            if self.monitor.global_monitor.items:
                self._check_block(block)
            self._position = end
            frontier = len(numbers) - end + self.states - self._states_before
            if self.watch.must_stop(self.states, self.transitions, frontier, self.depth) or self.is_decided:
                return False
        return True

    def _check_block(self, numbers: Array) -> None:
        """Check the global properties on these states of the level."""
        halves = [numbers[numbers & 1 == half] for half in (0, 1)]
        rows = np.concatenate([half.row[own >> 1] for half, own in zip(self.level, halves, strict=True)])
        self.check_global(rows, lambda place: ViolationSite(self.depth, int(np.concatenate(halves)[place]), -1))

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit."""
        super().widen(length)
        length = len(self.initial)
        for halves in (self.level, self.next_level):
            for number, half in enumerate(halves):
                halves[number] = half._replace(row=pad_states(half.row, length))

    def _expand_block(self, numbers: Array) -> None:
        """Expand the states with these numbers into the next level, skipping those with missing local steps."""
        middle = len(numbers) // 2
        parts = (numbers[:middle], numbers[middle:])
        for worker, part in zip(self.workers, parts, strict=True):
            self.reset_buffers(worker, len(part))
        even, odd = self.level[0].row, self.level[1].row

        def expand(index: int) -> None:
            part = parts[index]
            expand_states(even, odd, part, 0, len(part), *self.kernel_arguments(self.workers[index]))

        self.threads.run_both(expand, len(numbers))
        for worker in self.workers:
            self.collect_violations(worker.found, lambda _: self.depth)
        successors = [worker.successors for worker in self.workers]
        total = sum(int(own.size[0]) for own in successors)
        self.transitions += total
        for number, half in enumerate(self.next_level):
            self.next_level[number] = self.reserve_store(half, total)

        def insert(half: int) -> None:
            for own in successors:
                insert_half(self.next_level[half], half, own)

        self.threads.run_both(insert, len(numbers))

    def trace_to(self, hit: ViolationSite) -> tuple[Schedule, Array, Array]:
        """Return the run to a violation, and the state vectors before and after its last event."""
        return self.replay_actions(self.actions_to(hit.row, hit.depth) + ([hit.action] if hit.action >= 0 else []))

    def actions_to(self, number: int, depth: int) -> list[int]:
        """Return the actions that lead to state `number` of the level at this depth."""
        actions: list[int] = []
        if depth == 0:
            return actions
        if self.space.graded:
            for halves in reversed(self.parents[1 : depth + 1]):
                parents, first_actions = halves[number & 1]
                actions.append(int(first_actions[number >> 1]))
                number = int(parents[number >> 1])
        else:
            while (parent := int(self.level[number & 1].parent[number >> 1])) >= 0:
                actions.append(int(self.level[number & 1].action[number >> 1]))
                number = parent
        return actions[::-1]

    def search_lasso(self, find: CycleFinder) -> tuple[list[int], list[int]] | None:
        """Return the actions of the prefix and of the cycle that `find` finds; None if there is no cycle."""
        found = None if self.space.graded else find(self, self.level, True)
        return found and (self.actions_to(found.start, -1), found.actions)


def count_states(level: list[StateStore]) -> int:
    """Return the number of states in both halves of a level."""
    return int(level[0].size[0] + level[1].size[0])
