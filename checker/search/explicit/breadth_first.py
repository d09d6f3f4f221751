"""Breadth-first search, level by level, on all threads.

If every step adds an event to a causal past, all runs to a state have the same length: the state graph is *graded*.
Duplicates then occur only within a level, so only two levels stay in memory. For older states the search stores just
the parent and the action, to rebuild counterexamples. With signals, buffers or faults it stores all states.

One bit of a state's hash assigns it to one of two halves of its level. The threads expand a block of states (`blocks`),
and insert its successors into the halves (`visited`) while the main thread computes the local steps that were missing.

`CallPrefetcher` lets the workers call the model for later states of the level meanwhile. Local steps are still
added block by block, so the states, their order and the counterexamples stay the same.

A *local step* is one process's reaction to a send or a packet. An *action* is the number of a transition.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import closing
from functools import partial

import numpy as np

from precede.checker.core.result import Schedule
from precede.checker.support.thread_pool import Phase
from .blocks import BLOCKS_PER_LEVEL, BlockBuffers, BlockSearch, list_waiting
from .call_batches import list_new_receives_in_level
from .enabled_actions import RENDEZVOUS
from .search import CycleFinder, Search, ViolationSite
from .tables import Array, StateStore, reserve_map
from .visited import claim_slots, half_of, reserve_index, reserve_rows, store_claimed, widen_rows

PREFETCH_BATCH_SIZE = 2500
"""The most model calls in one batch. No state can be expanded during a level's first batch, so it must be small."""


def should_prefetch_calls(search: Search, rows: int) -> bool:
    """Return whether to prefetch the model calls for a level with `rows` states.

    A program gets no workers. A rendezvous receives packets that are in no state vector, and could so
    read a result that is still being computed.
    """
    space = search.space
    return rows > search.block and not space.calls.program and space.system.channel != RENDEZVOUS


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


class Insertion:
    """Inserts the successors in `buffers` into the two `halves` of a level, each with `shards` tasks at a time."""

    def __init__(self, halves: list[StateStore], buffers: BlockBuffers, parts: int, shards: int) -> None:
        self._halves, self._buffers, self._shards = halves, buffers, shards
        self._starts, self._sizes = buffers.starts[:parts], buffers.sizes[:parts]
        self.successors = int(self._sizes.sum())
        self._counts = np.zeros((2, shards + 1, parts), np.int64)
        self._deferred = np.zeros((2, shards + 1), np.int64)

    def list_phases(self) -> list[Phase]:
        """Return the tasks. The states count as stored when the last has run."""
        shards = [(half, shard) for shard in range(self._shards) for half in (0, 1)]
        return [
            [self._reserve_rows],
            [partial(self._reserve_index, half) for half in (0, 1)],
            [partial(self._claim, *shard) for shard in shards],
            [partial(self._claim, half, self._shards) for half in (0, 1) if self._shards > 1],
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
                self._halves[half], half, shard, self._shards, self._buffers.successors, self._starts, self._sizes,
                self._buffers.claims[half], self._counts[half], self._new_scratch(),
            )  # fmt: skip

    def _store(self, half: int, task: int) -> None:
        begin, end = (len(self._sizes) * cut // self._shards for cut in (task, task + 1))
        rows, buffers = self._halves[half], self._buffers
        first = int(rows.size[0] + self._counts[half, :, :begin].sum())
        parts = self._starts[begin:end], self._sizes[begin:end]
        store_claimed(rows, first, buffers.successors, *parts, buffers.claims[half], self._new_scratch())

    def _new_scratch(self) -> Array:
        return np.empty(self._sizes.max(), np.int32)

    def _update_sizes(self) -> None:
        for rows, counts in zip(self._halves, self._counts, strict=True):
            rows.size[0] += counts.sum()


class BreadthFirstSearch(BlockSearch):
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
        self.level = [self.new_store(0), self.new_store(0)]
        self.level[self.initial_half()] = self.new_initial_store()
        with closing(self.threads):
            while True:
                self._archive_parents()
                yield [half.row[begin : half.size[0]] for half, begin in zip(self.level, self.begin, strict=True)]
                if self.is_decided:
                    return
                numbers = self._frontier()
                if len(numbers) > BLOCKS_PER_LEVEL * self.block:
                    numbers.sort(kind="stable")  # states that were found together need the same table entries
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
            if not prefetcher.fetch_next_batch(lambda ready: self._expand_until(numbers, ready)):
                return False
        return True

    def _allocate_half(self, rows: int) -> StateStore:
        """Allocate one half of the next level. `rows` counts the current level; growth seldom accelerates."""
        previous_size = sum(len(parents) for parents, _ in self.parents[-2]) if self.depth else 1
        estimate = int(rows * min(rows / previous_size, 3)) // 2
        return self.new_store(estimate * 3 // 4, spare=estimate + min(rows, self.block_size(0, rows)) * 8)

    def _expand_until(self, numbers: Array, limit: int) -> bool:
        """Expand the next blocks of the level that lie within `numbers[:limit]`; return False if stopped."""
        while self._position < (end := self._block_end(len(numbers))) <= limit:
            block = numbers[self._position : end]
            if not self._expand_block(block):
                return False
            if self.monitor.global_monitor.items:
                self._check_block(block)
            self._position = end
            frontier = len(numbers) - end + self.states - self._states_before
            if self.watch.must_stop(self.states, self.transitions, frontier, self.depth) or self.is_decided:
                return False
        return True

    def _block_end(self, level: int) -> int:
        return min(self._position + self.block_size(self.states, level), level)

    def _check_block(self, numbers: Array) -> None:
        """Check the global properties on these states of the level."""
        halves = [numbers[numbers & 1 == half] for half in (0, 1)]
        rows = np.concatenate([half.row[own >> 1] for half, own in zip(self.level, halves, strict=True)])
        self.check_global(rows, lambda place: ViolationSite(self.depth, int(np.concatenate(halves)[place]), -1))

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit."""
        super().widen(length)
        length = len(self.initial)
        for halves in (self.level, self.next_level) if self.space.graded else (self.level,):
            for number in (0, 1):
                halves[number] = widen_rows(halves[number], length)

    def _expand_block(self, numbers: Array) -> bool:
        """Expand the states with these numbers into the next level; return False if interrupted."""
        while len(numbers):
            parts = self.expand_parts(self.level[0].row, self.level[1].row, numbers)
            for part in parts:
                self.collect_violations(part.found, lambda _: self.depth)
            shards = -(-min(self.threads.count, len(parts)) // 2)
            insertion = Insertion(self.next_level, self.buffers, len(parts), shards)
            self.transitions += insertion.successors
            try:
                if not self.store_and_complete(parts, insertion.list_phases(), len(numbers)):
                    return False
            finally:
                self.states = self._states_before + count_states(self.next_level)
            numbers = list_waiting(parts)
        return True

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
