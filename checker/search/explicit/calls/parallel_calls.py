"""Shares batches of model calls among worker processes, with the same outcome as making them here, in order.

A *call request* is the arguments of one call, as a row of integers. A batch is cut into *request blocks*. A worker
stores the results of a block in tables of its own, and names values by their value keys (`value_tables`). This process
merges the blocks in their order, so every value gets the number that it would get without workers.

A worker only ever contributes plain results. If a call there raises, prints, crashes or changes a variable of the
model, the workers are stopped and this process repeats the block, with whatever consequences that has.

Workers are forked where that is safe, and inherit the model. Otherwise they are spawned, and get a pickled copy of it.
`ParallelCaller.finish` is the main loop.
"""

__lazy_modules__ = ["precede.checker.core.scenario"]

import math
import pickle
import time
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import GRACE_SECONDS, Aborted, active_monitor
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.model_calls import FULLY_CHECKED_CALLS, ModelCalls
from precede.checker.core.model_calls.hidden_state import Snapshot, find_variables
from precede.checker.core.scenario import Scenario
from precede.checker.core.value_keys import UnknownTag
from precede.checker.support.errors import ImpureModel
from precede.checker.support.portable import can_fork, cpu_count, current_memory
from precede.checker.support.progress import format_bytes
from ..storage.tables import Array
from .call_results import ResultBlock, ResultStore

if TYPE_CHECKING:
    from precede.checker.support.pool_worker import Handler
    from precede.checker.support.process_pool import ProcessPool, Task

METHODS = ("`receive` or `signal`", "`send`", "`internal` or `optional`")
"""The methods that the first three kinds of call below run."""
HUGE_STATE_BYTES = 2**20
RECEIVE, SEND, INTERNAL_CALL, FACTS = range(4)
"""The kinds of call. FACTS asks which messages a state or copy says must still reach whom. A request begins with a
model state; for RECEIVE and FACTS a copy follows (-1: none)."""

FORK_SECONDS, SPAWN_SECONDS = 0.02, 1.0
"""Workers start when the calls so far have taken this long: for each forked worker, or for all spawned ones."""
CALLS_BEFORE_WORKERS = FULLY_CHECKED_CALLS
"""The first calls are repeated to test the model, and then its code is analysed. Workers start only after that, so that
forked ones inherit the result."""
MIN_SHARED_SECONDS = 0.001
"""A batch that takes less time is not shared."""
BLOCK_SECONDS = 0.02
"""The time that a block should take: long enough to repay its messages, and short enough to balance the workers."""
MAX_BLOCK_SIZE = 2048
FIRST_BLOCK_SIZE = 64
"""The size of a block while the time of its kind of call is unknown."""
MAX_FORK_BYTES = 500 << 20
"""A larger process spawns its workers if it can: forked ones would keep a copy of every page that it changes."""
MAX_FORKS, MAX_SPAWNS = 32, 4
"""How often the workers may start. They start again when a state has a new class or constant."""
FIRST_COMPARED_BLOCKS, COMPARED_BLOCKS = 3, 64
"""Of the blocks of spawned workers, this process repeats the first few and then one in this many."""
CACHED_VALUES = 1 << 15
"""The number of decoded values that all workers together keep."""

Interrupted = Callable[[], bool]
Meanwhile = Callable[[], None]


def do_nothing() -> None:
    """Do nothing: the default for `meanwhile`."""


class CallMaker(Protocol):
    """What this module needs of a `StateSpace`."""

    calls: ModelCalls
    bounds: Bounds
    scenario: Scenario | None
    model: ResultStore
    tracks_delivery_order: bool

    def make_calls(self, kind: int, requests: Array, interrupted: Interrupted) -> list[int] | None:
        """Make calls in this process, and store their results in `model`."""


class BlockRequest(NamedTuple):
    """A block for a worker. Its requests refer to model states and copies by their indices in these lists of keys."""

    kind: int
    requests: Array
    states: list[Any]
    copies: list[Any]


class BlockReply(NamedTuple):
    """A worker's results for a block, with their label counts and the processor time that they took."""

    results: ResultBlock
    marks: dict[bytes, int]
    seconds: float


class Refusal(NamedTuple):
    """A worker's reply if it leaves a block to the main process. `is_final`: new workers would do no better."""

    is_final: bool
    # The message of an ImpureModel error: the model's answers depend on more than the arguments.
    impurity: str | None = None


class SharedBlock(NamedTuple):
    """A block in the pool, with our numbers for the states and copies that its request lists."""

    task: Task
    size: int
    states: Array
    copies: Array


@dataclass
class CallBatch:
    """Calls of one kind. `blocks` are those that `pool` is working on.

    The results of the first `done` calls are stored; `values` and the label counts `marks` wait for `finish`.
    """

    kind: int
    requests: Array
    pool: ProcessPool | None = None
    blocks: deque[SharedBlock] = field(default_factory=deque)
    done: int = 0
    values: list[int] = field(default_factory=list)
    marks: list[dict[bytes, int]] = field(default_factory=list)


class ParallelCaller:
    """Makes the model calls of a state space, and starts workers when they pay off.

    They end with the search's `LimitMonitor`. A search that runs threads sets `before_fork` to end them.
    """

    def __init__(self, space: CallMaker) -> None:
        self._space = space
        self.before_fork: Callable[[], None] = do_nothing
        self.stays_in_process = space.calls.program is not None
        """Whether all further calls are made in this process. A program has processes of its own."""
        self._pool: ProcessPool | None = None
        self._count = 1
        """The number of workers."""
        self._is_spawned = False  # whether the current workers are spawned, not forked
        self._may_spawn = self._is_inspected = False  # both depend on an inspection of the model's code
        self._forks = self._spawns = 0
        """How often workers were started in each way."""
        self._seconds_here, self._calls_here = 0.0, 0  # of the calls made in this process
        self._largest_state = 0, SEND  # its bytes, and the kind of call that has returned it
        self._seconds_per_call: dict[int, float] = {}  # by the kind of call
        self._spawned_blocks: Counter[bool] = Counter()
        """The numbers of merged blocks of spawned workers, by `_has_alternatives`."""
        self._shared_settings: tuple[Any, ...] = ()
        """This and the model's `_variables` are as they were when the workers started."""
        self._variables: Snapshot | None = None

    def begin(self, kind: int, requests: Array) -> CallBatch:
        """Return a batch for `finish`. Workers, if there are any, begin its calls; they have no effect until then."""
        batch = CallBatch(kind, requests)
        self._share(batch, 0, is_urgent=False)
        return batch

    def call_all(self, kind: int, requests: Array, interrupted: Interrupted) -> list[int] | None:
        """Make the calls now, before those of other batches; see `finish`."""
        return self.finish(CallBatch(kind, requests), interrupted)

    def finish(self, batch: CallBatch, interrupted: Interrupted) -> list[int] | None:
        """Store the results of a batch, and return what `StateSpace.make_calls` does; None if interrupted."""
        while batch.marks:
            self._space.calls.add_marks(batch.marks.pop(0))
        states = self._space.model.states.keys
        while (done := batch.done) < len(batch.requests):
            if batch.pool and batch.pool.is_stopped:
                batch.blocks.clear()
            known = len(states)
            if batch.blocks or self._share(batch, done, is_urgent=True):
                block = batch.blocks.popleft()
                size = block.size
                part = self._take_block(batch, block, batch.requests[done : done + size], interrupted)
            else:
                size = self._block_size(batch.kind)
                part = self._call_here(batch.kind, batch.requests[done : done + size], interrupted)
            if part is None:
                return None
            size_of_state = max(map(len, states[known:]), default=0)
            self._largest_state = max(self._largest_state, (size_of_state, batch.kind))
            batch.values += part
            batch.done += size
        return batch.values

    def describe_growth(self) -> str:
        """Return a clause to append to a lack of memory, if a single state has become huge; else ""."""
        size, kind = self._largest_state
        if size < HUGE_STATE_BYTES:
            return ""
        return f", and one state keeps growing: {METHODS[kind]} returned one of {format_bytes(size)}"

    def collect(self, batch: CallBatch) -> None:
        """Do the part of `finish` that neither waits nor calls the model: merge the first blocks, if they are ready.

        The batch must be the next one to be finished. The arrays of the result store stay as they are.
        """
        while batch.pool and not batch.pool.is_stopped and batch.blocks and batch.blocks[0].task.done.is_set():
            reply = _read_reply(batch.blocks[0].task)
            if isinstance(reply, Refusal) or self._must_compare(reply.results):
                return
            block = batch.blocks.popleft()
            batch.marks.append(reply.marks)
            batch.values += self._merge(batch.kind, block, reply)
            batch.done += block.size

    def _block_size(self, kind: int) -> int:
        seconds = self._seconds_per_call.get(kind)
        return max(1, min(int(BLOCK_SECONDS / seconds), MAX_BLOCK_SIZE)) if seconds else FIRST_BLOCK_SIZE

    def _record_time(self, kind: int, seconds: float, calls: int) -> None:
        """Update the moving average of the time per call. A measurement of few calls has less weight."""
        mean = max(seconds / calls, 1e-7)
        weight = min(0.5, calls / FIRST_BLOCK_SIZE / 4)
        self._seconds_per_call[kind] = weight * mean + (1 - weight) * self._seconds_per_call.get(kind, mean)

    def _call_here(self, kind: int, requests: Array, interrupted: Interrupted) -> list[int] | None:
        started = time.perf_counter()
        values = self._space.make_calls(kind, requests, interrupted)
        seconds = time.perf_counter() - started
        self._seconds_here += seconds
        self._calls_here += len(requests)
        self._record_time(kind, seconds, len(requests))
        return values

    def _share(self, batch: CallBatch, begin: int, is_urgent: bool) -> bool:
        """Give the requests from `begin` on to the workers if that pays off; return whether it does."""
        kind, requests = batch.kind, batch.requests[begin:]
        seconds = len(requests) * self._seconds_per_call.get(kind, 0.0)
        if self.stays_in_process or seconds <= MIN_SHARED_SECONDS or not (pool := self._get_pool(seconds)):
            return False
        from precede.checker.support.process_pool import Task

        # An urgent batch is waited for: give each worker two parts, unless they would be too short to pay off.
        worthwhile_parts = 1 + int(seconds / 2 / max(MIN_SHARED_SECONDS, 1e-9))
        parts = min(2 * self._count, worthwhile_parts) if is_urgent else 1
        size, store = min(self._block_size(kind), math.ceil(len(requests) / parts)), self._space.model
        for first in range(0, len(requests), size):
            # A worker does not know our numbers. So the block lists the keys of its values, and refers to that list.
            rows = requests[first : first + size].copy()
            states, rows[:, 0] = _renumber(rows[:, 0], first=0)
            copies = np.zeros(0, np.int32)
            if kind in (RECEIVE, FACTS):
                copies, rows[:, 1] = _renumber(rows[:, 1], first=-1)
                copies, rows[:, 1] = copies[1:], rows[:, 1] - 1  # -1, for "no copy", keeps its number
            request = BlockRequest(kind, rows, store.states.keys_of(states), store.copies.keys_of(copies))
            batch.blocks.append(SharedBlock(Task(pickle.dumps(request)), len(rows), states, copies))
        batch.pool = pool
        pool.submit([block.task for block in batch.blocks], is_urgent)
        return True

    def _take_block(
        self, batch: CallBatch, block: SharedBlock, requests: Array, interrupted: Interrupted
    ) -> list[int] | None:
        """Wait for a block and merge it. If its worker has not made the calls, make them here."""
        assert batch.pool is not None
        if not _wait_for(batch.pool, block.task, interrupted):
            return None
        reply = _read_reply(block.task)
        if not isinstance(reply, Refusal) and self._must_compare(reply.results):
            own_results, _ = _compute_block(self._space, pickle.loads(block.task.request))
            if own_results != reply.results:
                reply = Refusal(is_final=True)
        if isinstance(reply, Refusal):
            self._stop_workers(reply.is_final)
            values = self._call_here(batch.kind, requests, interrupted)
            if reply.impurity and values is not None:  # it may depend on the calls that this worker made before
                raise ImpureModel(reply.impurity)
            return values
        self._space.calls.add_marks(reply.marks)
        return self._merge(batch.kind, block, reply)

    def _merge(self, kind: int, block: SharedBlock, reply: BlockReply) -> list[int]:
        self._record_time(kind, reply.seconds, block.size)
        if self._is_spawned:
            self._spawned_blocks[_has_alternatives(reply.results)] += 1
        if kind == FACTS:
            return list(reply.results.values)
        return self._space.model.merge_block(reply.results, block.states, block.copies)

    def _must_compare(self, results: ResultBlock) -> bool:
        """Return whether this process repeats the next block, as it does with a sample of those of spawned workers.

        Those workers have a copy of the model, and hash strings differently. That may change the order of alternatives,
        by which a counterexample names them, so blocks with alternatives have a sample of their own.
        """
        number = self._spawned_blocks[_has_alternatives(results)] + 1
        return self._is_spawned and (number <= FIRST_COMPARED_BLOCKS or not number % COMPARED_BLOCKS)

    def _get_pool(self, seconds: float) -> ProcessPool | None:
        """Return workers that are ready for a batch of `seconds`; start them if the calls so far justify it."""
        pool = self._pool
        if pool and not pool.is_stopped:
            assert self._variables is not None
            if not self._variables.is_current():  # the model has hidden state, which the workers do not share
                self._stop_workers(is_final=True)
            elif pool.has_failed:
                self._stop_workers(is_final=not self._is_spawned)
                self._may_spawn = False
            elif self._shared_settings != _read_shared_settings(self._space):
                self._stop_workers(is_final=False)
            else:
                return pool if pool.is_ready else None
        self._start_workers(self._seconds_here + seconds)
        return self._pool if self._pool and self._pool.is_ready and not self._pool.has_failed else None

    def _start_workers(self, seconds: float) -> None:
        """Start workers if calls of `seconds` in all justify it, and the model allows it. Forking is preferred."""
        # `watch` enforces the limits of the running search, and stops the pool when that ends.
        self._pool, watch, space = None, active_monitor(), self._space
        count = min(watch.limits.worker_count, cpu_count()) if watch else 1  # more would only take turns
        if self.stays_in_process or watch is None or count < 2 or seconds < count * FORK_SECONDS:
            return
        if self._calls_here < CALLS_BEFORE_WORKERS:
            return
        from precede.checker.core.model_calls.portability import depends_on_interpreter
        from precede.checker.support.process_pool import ProcessPool

        # Workers get copies of values, so a model that compares objects by identity must stay in this process.
        if not self._is_inspected:
            self._is_inspected, self._may_spawn = True, not depends_on_interpreter(space.calls.model)
            self.stays_in_process = space.calls.identity is not None
            if self.stays_in_process:
                return
        watch.replace_pool(None)
        self.before_fork()
        may_fork = can_fork() and self._forks < MAX_FORKS
        # `findings` says that the model fills a dict from a set. Its order changes where strings hash differently.
        may_spawn = self._may_spawn and self._spawns < MAX_SPAWNS and not space.calls.findings
        spawns = may_spawn and (not may_fork or current_memory() > MAX_FORK_BYTES)
        can_start = seconds >= SPAWN_SECONDS if spawns else may_fork
        if not can_start:
            return
        self._variables, self._shared_settings = Snapshot(space.calls.model), _read_shared_settings(space)
        setup = self._pickle_space() if spawns else b""
        if setup is None:
            return
        self._pool, self._is_spawned, self._count = ProcessPool(), spawns, count
        watch.replace_pool(self._pool)
        if spawns:
            self._spawns += 1
            self._pool.spawn(count, partial(_prepare_spawned, count), setup)
        else:
            self._forks += 1
            self._pool.fork(count, partial(_prepare_worker, space, count))

    def _pickle_space(self) -> bytes | None:
        """Return what a spawned worker needs to build the state space; None if the model cannot be copied."""
        from precede.checker.core.loading.transfer import dump_with_code
        from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch

        space, calls = self._space, self._space.calls
        arguments = space.bounds, space.scenario, space.model.check_facts
        flags = calls.is_mutable, space.model.forwards, space.tracks_delivery_order
        setup = calls.loaded, calls.bounds, type(space), arguments, flags
        try:
            remove_patch()  # the worker inserts its own probes
            reachable = [value for _, value in find_variables(calls.model).values()]
            return dump_with_code((setup, space.model.codec.export_table()), calls.model, reachable)
        except Exception:
            self._may_spawn = False
            return None

    def _stop_workers(self, is_final: bool) -> None:
        self.stays_in_process |= is_final
        if self._pool:
            self._pool.stop()


def _renumber(numbers: Array, first: int) -> tuple[Array, Array]:
    """Return the distinct `numbers` in ascending order, beginning with `first`, and the index of each number there."""
    distinct, places = np.unique(np.append(numbers, [first]), return_inverse=True)
    return distinct, places[:-1]


def _has_alternatives(results: ResultBlock) -> bool:
    """Return whether some call of a block has given a choice of steps."""
    return results.max_alternatives > 1


def _read_reply(task: Task) -> Refusal | BlockReply:
    """Return a worker's reply. One that has died or has printed counts as refusing, the latter for good."""
    from precede.checker.support.pool_worker import PRINTED

    if task.reply in (b"", PRINTED):
        return Refusal(is_final=task.reply == PRINTED)
    return pickle.loads(task.reply)  # type: ignore[no-any-return]


def _wait_for(pool: ProcessPool, task: Task, interrupted: Interrupted) -> bool:
    """Wait for a task; return False if interrupted. Raises Aborted if the task then does not end, as a call would."""
    while not interrupted():
        if pool.wait(task, 0.05):
            return not interrupted()
    try:
        if not pool.wait(task, GRACE_SECONDS):
            raise Aborted
    finally:
        pool.stop()
    return False


def _read_shared_settings(space: CallMaker) -> tuple[Any, ...]:
    """Return what all processes must agree on: the codec's classes, and what is known about the model's code."""
    return len(space.model.codec.table), space.calls.is_mutable, space.calls.findings


def _compute_block(space: CallMaker, request: BlockRequest) -> tuple[ResultBlock, dict[bytes, int]]:
    """Make the calls of a block, and return their results and label counts. Nothing is stored in `space`."""
    store = space.model
    space.model = scratch = store.for_block(request.states, request.copies)
    try:
        with space.calls.marks_apart():
            values = space.make_calls(request.kind, request.requests, lambda: False)
            assert values is not None
            return scratch.export_block(values, len(request.states), len(request.copies)), space.calls.marks
    finally:
        space.model = store


def _prepare_worker(space: CallMaker, workers: int) -> Handler:
    """Return the function with which one of so many workers answers a pickled `BlockRequest`."""
    space.model.codec.close(CACHED_VALUES // workers)
    variables, setting = Snapshot(space.calls.model), _read_shared_settings(space)

    def answer(data: bytes) -> bytes:
        started = time.thread_time()
        try:
            with limit_model_calls():  # a worker has no timer of the main process
                results, marks = _compute_block(space, pickle.loads(data))
        except UnknownTag:  # a value has a new class or constant, which only the main process may number
            return pickle.dumps(Refusal(is_final=False))
        except BaseException as error:
            return pickle.dumps(Refusal(is_final=True, impurity=str(error) if isinstance(error, ImpureModel) else None))
        if (has_changed := not variables.is_current()) or setting != _read_shared_settings(space):
            return pickle.dumps(Refusal(is_final=has_changed))
        return pickle.dumps(BlockReply(results, marks, time.thread_time() - started))

    return answer


def _prepare_spawned(workers: int, data: bytes) -> Handler:
    """Build the state space that `ParallelCaller._pickle_space` describes, and return the worker's function."""
    from precede.checker.core.loading.transfer import load_with_code

    (loaded, bounds, space_class, arguments, flags), table = load_with_code(data)
    calls = ModelCalls(loaded, bounds)
    calls.is_mutable, calls.forwards, tracks_order = flags
    space = space_class(calls, *arguments)
    if tracks_order:
        space.track_delivery_order()
    space.model.codec.import_table(table)
    return _prepare_worker(space, workers)
