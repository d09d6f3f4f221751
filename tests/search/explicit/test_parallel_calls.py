"""Tests of the worker process that evaluates a share of the model calls: results must equal those without it.

The main process takes blocks of calls from the front of a batch, and the worker takes them from the back.

`Bounds(n, s)` allows n processes and s sends. The mark `sweep` excludes slow cases from the default run; its arguments,
if any, are the ids of these cases.
"""

from __future__ import annotations

import gc
import os

import numpy as np
import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit import parallel_calls
from precede.checker.search.explicit.call_results import ResultStore
from precede.checker.search.explicit.parallel_calls import BlockQueue
from precede.checker.search.histories import explore_histories
from precede.checker.support.errors import ModelError
from precede.models import Packet, Step
from precede.models.rst import RST
from two_processors import allow_second_process

PROPERTIES = ("CausalOrder", "NoNeedlessDelay", "Integrity")


def run_check(
    model: str, min_batch: int, monkeypatch: pytest.MonkeyPatch
) -> tuple[dict[str, object], list[object], list[int]]:
    """Return the result, the model states in order of discovery, and the size of each batch for the worker.

    `min_batch` is the smallest batch of calls for which the worker is used.
    """
    bounds = Bounds(3, 3)
    calls = ModelCalls(load_model(model), bounds)
    batches: list[int] = []
    begin = parallel_calls.WorkerProcess.begin

    def record_batch_size(self, batch):
        batches.append(len(batch.requests))
        begin(self, batch)

    states = []
    number_of_state = ResultStore.intern_state

    def record_state(self, state):
        states.append(state)
        return number_of_state(self, state)

    with monkeypatch.context() as patch:
        patch.setattr(parallel_calls, "MIN_FORK_BATCH", min_batch)
        patch.setattr(parallel_calls, "BLOCK_SIZE", 3)
        patch.setattr(parallel_calls.WorkerProcess, "begin", record_batch_size)
        patch.setattr(ResultStore, "intern_state", record_state)
        allow_second_process(patch)
        result = explore_histories(calls, bounds, PROPERTIES).as_json()
    for name in ("seconds", "peak_memory_bytes", "notes"):
        result.pop(name)
    return result, list(dict.fromkeys(states)), batches


def all_but_two(queue: BlockQueue, block: int) -> bool:
    """Take all blocks but the last two, whatever the other process has taken."""
    return block < queue.all_blocks - 2  # type: ignore[attr-defined]


WORK_SPLITS = {
    "as it comes": (BlockQueue.take_first, BlockQueue.take_last),
    "all is done here": (lambda *_: True, lambda *_: False),
    "all is done there": (lambda *_: False, lambda *_: True),
    "all is done twice": (lambda *_: True, lambda *_: True),
    "nobody begins": (lambda *_: False, lambda *_: False),
    "some is done twice": (all_but_two, lambda _, block: block >= 1),
    "some is left": (lambda _, block: block < 1, lambda queue, block: not all_but_two(queue, block)),
}
"""Forced divisions of the blocks: whether the main process ("here") and the worker ("there") take a block."""


@pytest.mark.sweep(
    "rst-some is left",
    "ks-as it comes",
    "ks-all is done here",
    "ks-all is done there",
    "ks-all is done twice",
    "ks-nobody begins",
    "ks-some is done twice",
    "ks-some is left",
    "jang-as it comes",
    "jang-all is done here",
    "jang-all is done there",
    "jang-all is done twice",
    "jang-nobody begins",
    "jang-some is done twice",
    "jang-some is left",
    "rst-nobody begins",
    "rst-some is done twice",
)
@pytest.mark.parametrize("way", WORK_SPLITS)
@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
def test_counts_labels_and_the_numbers_of_states_are_the_same(
    model: str, way: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    serial_result, serial_states, serial_batches = run_check(model, 1 << 60, monkeypatch)
    begin = BlockQueue.begin

    def noting(self, blocks):
        self.all_blocks = blocks
        begin(self, blocks)

    take_first, take_last = WORK_SPLITS[way]
    monkeypatch.setattr(BlockQueue, "begin", noting)
    monkeypatch.setattr(BlockQueue, "take_first", take_first)
    monkeypatch.setattr(BlockQueue, "take_last", take_last)
    parallel_result, parallel_states, batches = run_check(model, 8, monkeypatch)
    assert not serial_batches and len(batches) > 3 and sum(batches) > 100
    assert parallel_result == serial_result
    assert parallel_states == serial_states


def test_the_two_ends_of_the_block_queue_meet_in_the_middle() -> None:
    queue = BlockQueue()
    for blocks in (5, 2):
        queue.begin(blocks)
        assert queue.take_first(0) and queue.take_last(blocks - 1)
        assert [queue.take_first(1), queue.take_last(1)] == [blocks > 2, False]


def test_the_overlapped_task_runs_once_before_the_main_process_calls(monkeypatch: pytest.MonkeyPatch) -> None:
    allow_second_process(monkeypatch)
    calls = ModelCalls(load_model("rst"), Bounds(3, 3))
    model = ResultStore(calls, Bounds(3, 3), [], 1, judge_facts=False)
    done: list[str] = []

    def ask(number: int) -> tuple[Step, ...]:
        done.append("asked")
        return (Step(number, ()),)

    for min_batch in (1, 1 << 60):
        monkeypatch.setattr(parallel_calls, "MIN_FORK_BATCH", min_batch)
        monkeypatch.setattr(parallel_calls.WorkerProcess, "begin", lambda self, batch: self.block_queue.begin(1))
        monkeypatch.setattr(parallel_calls.WorkerProcess, "end", lambda self: None)
        asked = parallel_calls.ParallelCaller(model, (ask,)).call_all(
            0, np.array([[7]]), lambda: False, lambda: done.append("meanwhile")
        )
        assert asked == [int(model.answers.size[0])]
        assert done == ["meanwhile", "asked"]
        done.clear()
        model.flush()


def test_one_worker_serves_all_batches_and_ends_with_the_search(monkeypatch: pytest.MonkeyPatch) -> None:
    started: list[int] = []
    fork = os.fork

    def noting() -> int:
        process = fork()
        if process:
            started.append(process)
        return process

    monkeypatch.setattr(os, "fork", noting)
    _, _, batches = run_check("rst", 8, monkeypatch)
    gc.collect()
    assert len(started) == 1 < len(batches)
    with pytest.raises(ChildProcessError):
        os.waitpid(started[0], os.WNOHANG)


@pytest.mark.parametrize("batch", [0, pytest.param(2, marks=pytest.mark.sweep)])
def test_a_killed_worker_does_not_change_the_result(batch: int, monkeypatch: pytest.MonkeyPatch) -> None:
    begin, end = parallel_calls.WorkerProcess.begin, parallel_calls.WorkerProcess.end
    batches = 0

    def killing(self, sent):
        nonlocal batches
        if batches == batch:
            process = self.stop.peek()[2][1]
            os.kill(process, 9)
            os.waitid(os.P_PID, process, os.WEXITED | os.WNOWAIT)
        batches += 1
        begin(self, sent)

    serial_result, serial_states, _ = run_check("ks", 1 << 60, monkeypatch)
    monkeypatch.setattr(parallel_calls.WorkerProcess, "begin", killing)
    parts = []
    monkeypatch.setattr(parallel_calls.WorkerProcess, "end", lambda self: parts.append(end(self)) or parts[-1])
    parallel_result, parallel_states, _ = run_check("ks", 8, monkeypatch)
    assert parallel_result == serial_result and parallel_states == serial_states
    assert len(parts) > batch + 1
    assert [part is None for part in parts] == [number == batch for number in range(len(parts))]


class RaisesLate(RST):
    """Fails at the third delivery of a process."""

    def receive(self, state, packet: Packet):
        if sum(state.DELIV) == 2:
            raise ArithmeticError("three is too many")
        return super().receive(state, packet)


def test_a_model_error_in_the_worker_is_reported_by_the_main_process(monkeypatch: pytest.MonkeyPatch) -> None:
    bounds = Bounds(3, 3)
    calls = ModelCalls(LoadedModel("late", RaisesLate(), {}, True), bounds)
    monkeypatch.setattr(parallel_calls, "MIN_FORK_BATCH", 8)
    monkeypatch.setattr(parallel_calls, "BLOCK_SIZE", 3)
    allow_second_process(monkeypatch)
    with pytest.raises(ModelError, match="three is too many"):
        explore_histories(calls, bounds, ("CausalOrder",))


def test_a_user_model_gets_no_worker(monkeypatch: pytest.MonkeyPatch) -> None:
    bounds = Bounds(3, 3)
    calls = ModelCalls(LoadedModel("own", RST(), {}, False), bounds)
    monkeypatch.setattr(parallel_calls, "MIN_FORK_BATCH", 1)
    monkeypatch.setattr(parallel_calls, "WorkerProcess", None)
    assert explore_histories(calls, bounds, ("CausalOrder",)).verdict == "holds"
