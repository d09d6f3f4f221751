"""Shares large batches of model calls with a forked worker process.

The worker is forked for the first large batch. Before each batch it receives the model states and packets that are new
to it. The main process then takes blocks of calls from the front, and the worker from the back, until they meet. The
results are merged so that every value gets the same number as it would in a single process.

A *request* is the arguments of one call, as a row of integers.
"""

from __future__ import annotations

import gc
import mmap
import os
import pickle
import signal
import weakref
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, BinaryIO, NamedTuple

from precede.checker.support.portable import can_fork, worker_count
from precede.models import Step
from .call_results import InternedValues, ResultBlock, ResultStore, WorkerReply
from .tables import Array


class BlockQueue:
    """A lock-free queue in shared memory: one process takes blocks from the front, the other from the back.

    Create it before the fork. When both processes reach a block at the same moment, both or neither may take it; the
    caller must check that afterwards.
    """

    def __init__(self) -> None:
        self._limits = memoryview(mmap.mmap(-1, mmap.PAGESIZE)).cast("q")

    def begin(self, blocks: int) -> None:
        """Start a batch of `blocks` blocks, all free."""
        self._limits[0] = 0
        self._limits[1] = blocks

    @property
    def has_free_blocks(self) -> bool:
        """Whether some block is not taken yet."""
        return self._limits[0] < self._limits[1]

    def take_first(self, block: int) -> bool:
        """Take the next block from the front; False if the other process has reached it."""
        self._limits[0] = block + 1
        return block < self._limits[1]

    def take_last(self, block: int) -> bool:
        """Take the next block from the back; False if the other process has reached it."""
        self._limits[1] = block
        return block >= self._limits[0]


MIN_FORK_BATCH = 700
"""The smallest batch of calls for which forking pays off."""
BLOCK_SIZE = 64
"""The number of calls in a block."""

forking_disabled = False
"""Set this to prevent forking when other workers already use all processors."""

ModelCall = Callable[..., Sequence[Step]]
Interrupted = Callable[[], bool]
Meanwhile = Callable[[], None]


class CallBatch(NamedTuple):
    """One batch for the worker: the kind of call, the arguments, and the interned values that are new to it."""

    kind: int
    requests: Array
    new: InternedValues


def do_nothing() -> None:
    """Do nothing: the default for `meanwhile`."""


class ParallelCaller:
    """Calls the model, sharing large batches with a worker process."""

    def __init__(self, model: ResultStore, functions: Sequence[ModelCall]) -> None:
        """`functions` has one function for each kind of call; each takes the integers of one request."""
        self._model = model
        self._functions = functions
        self._worker: WorkerProcess | None = None
        self._in_batch = False

    def is_busy(self) -> bool:
        """Return whether the worker process is making calls now."""
        return self._in_batch and self._worker is not None and self._worker.block_queue.has_free_blocks

    def call_all(
        self, kind: int, requests: Array, interrupted: Interrupted, meanwhile: Meanwhile = do_nothing
    ) -> list[int] | None:
        """Call the model for each request; return the index of each result, or None if interrupted.

        This process runs `meanwhile` before it takes its share. Model calls within `meanwhile` are not shared.
        """
        model, call = self._model, self._functions[kind]
        worker = self._get_worker(len(requests), interrupted)
        if worker is None:
            meanwhile()
            return call_sequentially(model, call, requests, interrupted)
        model.flush()
        base = model.sizes
        own_results: list[int] | None = None
        reply: WorkerReply | None = None
        self._in_batch = True
        try:
            worker.begin(CallBatch(kind, requests, model.interned_since(worker.synced)))
            worker.synced = base
            meanwhile()
            own_results = self._call_own_share(worker.block_queue, call, requests, interrupted)
            if own_results is not None:
                reply = worker.end()
        finally:
            self._in_batch = False
            if reply is None:
                self._stop_worker()
        if own_results is None:
            return None
        worker_blocks = reply.blocks if reply else []
        first = count_blocks(requests) - len(worker_blocks)
        unclaimed = call_sequentially(model, call, requests[len(own_results) : first * BLOCK_SIZE], interrupted)
        if unclaimed is None or reply is None:
            return None if unclaimed is None else own_results + unclaimed
        overlap = max(0, count_blocks(own_results) - first)  # blocks that both have taken
        return own_results + unclaimed + model.merge_reply(reply._replace(blocks=worker_blocks[overlap:]), base)

    def _call_own_share(
        self, queue: BlockQueue, call: ModelCall, requests: Array, interrupted: Interrupted
    ) -> list[int] | None:
        """Make the calls of the blocks that this process takes; return their result indices, or None."""
        values: list[int] = []
        for block in range(count_blocks(requests)):
            if not queue.take_first(block):
                break
            answers = call_sequentially(self._model, call, slice_block(block, requests), interrupted)
            if answers is None:
                return None
            values += answers
        return values

    def _get_worker(self, count: int, interrupted: Interrupted) -> WorkerProcess | None:
        """Return the worker process, forking it if a batch of `count` calls is worth it; else None.

        Forking needs a second processor, a built-in model (a user's model may have side effects) and a single thread (a
        fork does not copy threads).
        """
        if self._worker is not None:
            return self._worker if count > BLOCK_SIZE and not self._in_batch else None
        is_allowed = self._model.calls.loaded.built_in and not forking_disabled
        if count >= MIN_FORK_BATCH and is_allowed and can_fork() and worker_count() > 1:
            self._worker = WorkerProcess(self._model, self._functions, interrupted)
        return self._worker

    def _stop_worker(self) -> None:
        if self._worker is not None:
            self._worker.stop()
            self._worker = None


class WorkerProcess:
    """A handle on the worker process, which is killed when the handle is released."""

    def __init__(self, model: ResultStore, functions: Sequence[ModelCall], interrupted: Interrupted) -> None:
        model.flush()
        self.synced = model.sizes
        """The snapshot up to which the worker knows our interned values."""
        self.block_queue = BlockQueue()
        batch_pipe, writer = os.pipe()
        reader, reply_pipe = os.pipe()
        process = os.fork()
        if not process:
            os.close(writer)
            os.close(reader)
            _serve(model, functions, interrupted, [batch_pipe, reply_pipe], self.block_queue)
        os.close(batch_pipe)
        os.close(reply_pipe)
        self._to_worker = os.fdopen(writer, "wb")
        self._from_worker = os.fdopen(reader, "rb")
        self.stop = weakref.finalize(self, _kill_worker, os.getpid(), process, self._to_worker, self._from_worker)

    def begin(self, batch: CallBatch) -> None:
        """Send a batch to the worker. If the worker has died, `end` notices."""
        self.block_queue.begin(count_blocks(batch.requests))
        with suppress(BrokenPipeError):
            pickle.dump(batch, self._to_worker)
            self._to_worker.flush()

    def end(self) -> WorkerReply | None:
        """Wait for the results. None means that a call failed; the caller repeats it to get the full error."""
        try:
            reply: WorkerReply | None = pickle.load(self._from_worker)  # a fork of this process wrote it
        except EOFError:
            return None
        return reply


def _kill_worker(owner: int, process: int, *pipes: BinaryIO) -> None:
    if os.getpid() != owner:  # a later fork of the owner inherits this object
        return
    os.kill(process, signal.SIGKILL)
    os.waitpid(process, 0)
    for pipe in pipes:
        with suppress(BrokenPipeError):  # closing flushes unsent data
            pipe.close()


def _serve(
    model: ResultStore, functions: Sequence[ModelCall], interrupted: Interrupted, pipes: list[int], queue: BlockQueue
) -> None:
    """Read batches from the first pipe and reply on the second, until it closes or a call fails. Never returns."""
    try:
        gc.disable()  # a collection would copy all memory
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # the main process stops the worker
        model.check_facts = False
        known = model.sizes
        with os.fdopen(pipes[0], "rb") as reader, os.fdopen(pipes[1], "wb") as writer:
            while True:
                batch: CallBatch = pickle.load(reader)
                model.replace_since(known, batch.new)
                known = model.sizes
                model.calls.forget_marks()
                blocks: list[ResultBlock] = []
                for block in reversed(range(count_blocks(batch.requests))):
                    if not queue.take_last(block):
                        break
                    requests = slice_block(block, batch.requests)
                    values = call_sequentially(model, functions[batch.kind], requests, interrupted)
                    if values is None:
                        return
                    blocks.append(model.take_block(values))
                pickle.dump(model.build_reply(known, blocks[::-1]), writer)
                writer.flush()
    except BaseException:  # the main process sees the closed pipe and repeats the call itself
        pass
    finally:
        os._exit(0)


def count_blocks(requests: Sequence[Any] | Array) -> int:
    """Return the number of blocks needed for these requests or results."""
    return -(-len(requests) // BLOCK_SIZE)


def slice_block(block: int, requests: Array) -> Array:
    """Return the requests of one block."""
    return requests[block * BLOCK_SIZE : (block + 1) * BLOCK_SIZE]


def call_sequentially(model: ResultStore, call: ModelCall, requests: Array, stop: Interrupted) -> list[int] | None:
    """Make the calls in this process; return the index of each result, or None if interrupted."""
    values = []
    for request in requests.tolist():
        if stop():
            return None
        values.append(model.store(call(*request)))
    return values
