"""The base class of all explicit-state searches: buffers, first violations, and computing missing local steps.

A `row` is a state vector (see `state_vectors`). Kernels expand states from cached local steps. If a step is not cached,
the search calls the Python model and expands the state again.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np

from ..errors import ModelError
from ..properties import LIVENESS
from ..result import Schedule
from .arrays import DOWN, FULL, Array, Rows, new_table, reserve
from .decoding import Decoder
from .enabled_actions import RENDEZVOUS, Missing
from .limits import Watch
from .property_bits import UserJudge
from .rows import Found, Scratch, Successors
from .space import StateSpace
from .successors import ALTERNATIVES, TOO_MANY_ALTERNATIVES, expand_rows
from .visited import refill_rows

BLOCK = 8192
"""The number of states expanded before the search checks its limits and computes missing local steps."""

BITS = 31

MOST_IN_TRANSIT = 500
"""The most packets that one state may have in transit."""


class Worker(NamedTuple):
    """The arrays that one thread writes while it expands states."""

    missing: Missing
    found: Found
    scratch: Scratch
    successors: Successors


class Lasso(NamedTuple):
    """The number of a state, and the actions of a fair cycle through it."""

    start: int
    actions: list[int]


CycleFinder = Callable[["Search", list[Rows], bool], Lasso | None]
"""A function like `fair_cycles.find_lasso`."""


class Hit:
    """The first violation of a property bit: `action` from state `row` at `depth`, or (action -1) that state."""

    def __init__(self, depth: int, row: int, action: int) -> None:
        self.depth = depth
        self.row = row
        self.action = action

    @property
    def steps(self) -> int:
        """The length of the run to the violation."""
        return self.depth + (self.action >= 0)


class Search:
    """One search of a state space. `wanted` has a bit mask for each property; the search stops if all are violated."""

    def __init__(self, space: StateSpace, decoder: Decoder, judge: UserJudge, watch: Watch, wanted: list[int]) -> None:
        self.space = space
        self.decoder = decoder
        self.judge = judge
        self.watch = watch
        self.wanted = wanted
        self.initial = space.initial_row()
        self.hits: dict[int, Hit] = {}
        self.states = 1
        self.transitions = 0
        self.depth = 0
        self.complete = False
        self.workers: tuple[Worker, ...] = ()
        self.block = max(1, min(BLOCK, 200_000 // self.most_successors))

    def judge_initial_state(self) -> None:
        """Record the violations in the initial state. Call this before `run`."""
        if self.judge.active:
            self.judge.judge_objects()
        flags = int(np.bitwise_or.reduce(self.space.locals.flags[self.initial[: self.space.processes]]))
        for bit in bits_in(flags):
            self.hits[bit] = Hit(0, 0, -1)

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        raise NotImplementedError

    def schedule_to(self, hit: Hit) -> tuple[Schedule, Array, Array]:
        """Return the run to a violation, and the state vectors before and after its last event."""
        raise NotImplementedError

    @property
    def orbits(self) -> int | None:
        """The number of states stored under symmetry reduction; None without it."""
        return None

    @property
    def omission(self) -> float | None:
        """An upper bound on the probability that a fingerprint collision hid a state; None without fingerprints."""
        return None

    def weights(self, bundle: str) -> Array:
        """Return how often each entry of the table `locals` or `packets` counts: 1 if it was reached, else 0."""
        objects = getattr(self.space, bundle)
        reached: Array = objects.reached[: objects.size[0]]
        return reached

    def lasso(self, find: CycleFinder) -> tuple[list[int], list[int]] | None:
        """Return the actions of the prefix and of the cycle that `find` finds; None if there is no cycle."""
        return None

    @property
    def decided(self) -> bool:
        """Whether there are requested properties and each has been violated."""
        return bool(self.wanted) and all(any(bit & bits for bit in self.hits) for bits in self.wanted)

    @property
    def most_successors(self) -> int:
        """An upper bound on the number of successors of a state."""
        space = self.space
        actions = 3 * space.most_packets + space.processes * (int(space.choices.shape[1]) + 3) + 1
        if space.graded:
            actions = space.most_packets + space.processes * (int(space.choices.shape[1]) + 1)
        ways = space.model.most_alternatives
        if space.system.channel == RENDEZVOUS:
            combinations: int = min(ALTERNATIVES, ways ** (1 + space.model.most_transmitted))
            return actions * ways + int(space.choices.size) * (combinations - ways) + 1
        return actions * ways + 1

    def block_size(self, kept: int) -> int:
        """Return how many states to expand at once: fewer near the limit on states, to limit the overshoot."""
        if self.space.system.channel == RENDEZVOUS:  # alternatives multiply, and are known only as the search goes on
            self.block = max(1, min(self.block, 1_000_000 // self.most_successors))
        if self.watch.limits.states is None:
            return self.block
        return max(1, min(self.block, (self.watch.limits.states - kept) // self.most_successors))

    def tables(self, worker: Worker) -> tuple[Any, ...]:
        """Return the arguments that all kernels of `successors` share."""
        return expansion_arguments(self.space, self.space, worker)

    def new_worker(self, rows: int) -> Worker:
        """Allocate the buffers to expand `rows` states at a time."""
        space = self.space
        capacity = rows * self.most_successors
        width = len(self.initial)
        return Worker(
            space.new_missing(rows, self.most_successors),
            Found(np.zeros(1, np.int64), np.zeros(BITS, np.int64), np.zeros(BITS, np.int64)),
            Scratch(np.zeros(space.most_packets, np.int64), np.zeros(space.most_packets, np.bool_)),
            Successors(
                np.zeros((capacity, width), np.int32), np.zeros(capacity, np.uint64), np.zeros(capacity, np.int32),
                np.zeros(capacity, np.int32), np.zeros(1, np.int64),
            ),
        )  # fmt: skip

    def prepare(self, worker: Worker, rows: int) -> None:
        """Empty a thread's buffers, and reserve capacity for the successors and missing steps of `rows` states."""
        missing, space = worker.missing, self.space
        for count in (
            missing.pair_count, missing.local_count, missing.other_count, missing.joint_count, missing.row_count,
            missing.length,
        ):  # fmt: skip
            count[0] = 0
        worker.successors.size[0] = 0
        worker.found.mask[0] = sum(self.hits)
        reserve(worker.successors, rows * self.most_successors)
        for array, each in (
            (missing.pairs, space.most_missing_pairs(self.most_successors)), (missing.locals, space.processes),
            (missing.others, space.processes), (missing.joints, 1), (missing.rows, 1),
        ):  # fmt: skip
            if len(array) < rows * each:
                array.resize((rows * each, *array.shape[1:]), refcheck=False)

    def fill_in(self, missing: Missing) -> bool:
        """Compute the missing local steps; return False if interrupted."""
        if missing.length[0]:
            self.widen(int(missing.length[0]))
        if not self.space.complete(missing, self.watch.interrupted):
            return False
        if self.judge.active:
            self.judge.judge_new(missing)
        return True

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit. Raises ModelError beyond `MAX_IN_TRANSIT`."""
        if length == TOO_MANY_ALTERNATIVES:
            raise ModelError(f"{self.space.calls.loaded.name}: more than {ALTERNATIVES} alternatives in one rendezvous")
        if length - self.space.system.head > MOST_IN_TRANSIT:
            raise ModelError(
                f"{self.space.calls.loaded.name}: more than {MOST_IN_TRANSIT} packets in transit: does a step transmit "
                "without end? Bound what it repeats"
            )
        length += 8
        self.space.most_packets = length - self.space.system.head
        self.initial = widened(self.initial, length)
        for worker in self.workers:
            worker.successors.size[0] = 0
        self.workers = tuple(self.new_worker(1) for _ in self.workers)

    def new_rows(self, likely: int, spare: int = 0) -> Rows:
        """Return an empty store for `expected` states, plus `spare` entries that take no memory until written."""
        width, capacity = len(self.initial), likely + spare
        return Rows(
            np.zeros((capacity, width), np.int32), np.zeros(capacity, np.int32), np.zeros(capacity, np.int32),
            new_table(likely, np.uint64), np.zeros(1, np.int64),
        )  # fmt: skip

    def first_rows(self) -> Rows:
        """Return a store that holds the initial state."""
        rows = self.new_rows(64)
        rows.row[0] = self.initial
        rows.parent[0] = rows.action[0] = -1
        rows.size[0] = 1
        refill_rows(rows.table, rows, self.space.system.head)
        return rows

    def enlarge(self, rows: Rows, extra: int) -> Rows:
        """Return the store with capacity for `extra` more states."""
        reserve(rows, extra)
        needed = int(rows.size[0]) + extra
        if needed > len(rows.table) * FULL:
            table: Array = new_table(needed, np.uint64)
            refill_rows(table, rows, self.space.system.head)
            rows = rows._replace(table=table)
        return rows

    def run_of(self, actions: list[int]) -> tuple[Schedule, Array, Array]:
        """Return the events of a sequence of actions, and the state vectors before and after the last one."""
        self.decoder.successor = self.successor
        _, before = self.decoder.schedule(self.initial, actions[:-1])
        schedule, after = self.decoder.schedule(self.initial, actions)
        return schedule, before, after

    def successor(self, row: Array, action: int) -> Array:
        """Return the state vector to which an action leads."""
        return next(new for other, new in self.successors(row) if other == action)

    def successors(self, row: Array) -> list[tuple[int, Array]]:
        """Return the enabled actions of a state, each with the state vector to which it leads."""
        found = self._expanded(row[None]).successors
        size = int(found.size[0])
        return list(zip(found.action[:size].tolist(), found.row[:size].copy(), strict=True))

    def _expanded(self, rows: Array) -> Worker:
        """Expand these states outside the search's own order; return the buffers with their successors."""
        while True:
            rows = widened(rows, len(self.initial))
            worker = self.workers[0]
            self.prepare(worker, len(rows))
            worker.found.mask[0] = 0
            expand_rows(rows, rows, 2 * np.arange(len(rows), dtype=np.int32), 0, len(rows), *self.tables(worker))
            if not worker.missing.row_count[0]:
                return worker
            if worker.missing.length[0]:
                self.widen(int(worker.missing.length[0]))
            self.space.complete(worker.missing, lambda: False)
            if self.judge.active and self.judge.across.items:
                self.judge.judge_new(worker.missing)

    def judge_across(self, rows: Array, hit_at: Callable[[int], Hit]) -> None:
        """Check the global properties on reachable states; `site_at` builds the violation for an index in `rows`."""
        across = self.judge.across
        for bit, item in across.items.items():
            if bit in self.hits or not len(rows):
                continue
            if item == "SendProgress":
                wrong = np.flatnonzero(self.refused_sends(rows).any(axis=1))
            else:
                wrong = across.wrong_rows(bit, rows)
            if item in LIVENESS and len(wrong):
                across.pending.add(bit)
                wrong = wrong[self._quiescent(rows[wrong])]
            if len(wrong):
                self.hits[bit] = hit_at(int(wrong[0]))

    def refused_sends(self, rows: Array) -> Array:
        """Return the sends that the bound allows but that have no transition: Booleans (states, processes * width)."""
        space, system = self.space, self.space.system
        locals_, processes = rows[:, : system.processes], np.arange(system.processes)
        sent = space.locals.sent[locals_]
        may_send = (sent < system.most_sends_each) & (space.locals.model[locals_] != DOWN)
        may_send &= sent.sum(axis=1, keepdims=True) < system.most_sends
        choices = space.choices >= 0
        if len(space.script.on):
            line = processes, np.minimum(sent, system.most_sends_each - 1)
            may_send &= ~(space.script.after[line] & ~space.pasts.own[space.locals.past[locals_]]).any(axis=2)
            choices = space.script.choice[line][:, :, None] == np.arange(system.width)
        refused: Array = (may_send[:, :, None] & choices).reshape(len(rows), -1)
        asking = np.flatnonzero(refused.any(axis=1))
        found = self._expanded(rows[asking]).successors
        place = found.action[: found.size[0]] // ALTERNATIVES
        sends = np.flatnonzero(place < refused.shape[1])
        refused[asking[found.parent[sends] >> 1], place[sends]] = False
        return refused

    def progress_steps(self, rows: Array) -> tuple[Array, Array, Array]:
        """Return all transitions except faults and unscripted sends: source indices, actions and successors."""
        found, system = self._expanded(rows).successors, self.space.system
        size, n = int(found.size[0]), system.processes
        place = found.action[:size] // ALTERNATIVES - n * system.width  # the layout is described in `successors`
        moves = np.where(place < 0, len(self.space.script.on) > 0, (place <= n) | ((place > 3 * n) & (place % 3 == 1)))
        return found.parent[:size][moves] >> 1, found.action[:size][moves], found.row[:size][moves]

    def held_by_scenario(self, row: Array) -> list[int]:
        """Return the packets of a state whose receipt only an `arrive` line of the scenario prevents."""
        if not self.space.script.arrived.any():
            return []
        worker, system = self._expanded(row[None]), self.space.system
        places = worker.successors.action[: worker.successors.size[0]] // ALTERNATIVES
        first = system.processes * (system.width + 3) + 1
        packets = enumerate(row[system.head :].tolist())
        return [packet for i, packet in packets if packet and worker.scratch.allowed[i] and first + 3 * i not in places]

    def _quiescent(self, rows: Array) -> list[int]:
        """Return the indices of the states in which no progress step is enabled."""
        still = np.setdiff1d(np.arange(len(rows)), self.progress_steps(rows)[0])
        return [index for index in still.tolist() if not self.held_by_scenario(rows[index])]

    def collect(self, found: Found, depth_of: Callable[[int], int]) -> None:
        """Copy the violations that a kernel has recorded, for the properties that have none yet."""
        for bit in bits_in(int(found.mask[0])):
            if bit not in self.hits:
                position = bit.bit_length() - 1
                row = int(found.row[position])
                self.hits[bit] = Hit(depth_of(row), row, int(found.action[position]))


def expansion_arguments(space: Any, marked: Any, worker: Worker) -> tuple[Any, ...]:
    """Return the arguments of the kernels of `successors`: `locals` and `packets` of `marked`, others of `space`."""
    return (
        space.pasts, space.sends, space.held, marked.locals, marked.packets, space.steps, space.known_steps,
        space.send_steps, space.local_packets, space.joints, space.joint_steps, space.system, space.script,
        worker.missing, worker.found, worker.scratch, worker.successors,
    )  # fmt: skip


def widened(rows: Array, length: int) -> Array:
    """Return the state vectors padded with zeros to `length`."""
    missing = length - rows.shape[-1]
    return np.pad(rows, [(0, 0)] * (rows.ndim - 1) + [(0, missing)]) if missing > 0 else rows


def bits_in(flags: int) -> list[int]:
    """Split a mask into its single bits."""
    return [1 << position for position in range(BITS) if flags >> position & 1]
