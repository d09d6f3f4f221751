"""Tests that breadth-first search gives identical results when a worker process evaluates model calls in advance."""

from __future__ import annotations

import pytest

from precede import check
from precede.checker.engine import breadth_first, early_calls, search, second_process, two_threads
from two_processors import allow_second_process

QUESTIONS = {
    "rst": {"sends": 3},
    "bss": {"sends": 3, "dests": "multicast"},
    "ks": {"sends": 2, "crash": 1, "restart": 1, "property": ["CausalOrder", "Integrity"]},
    "mattern-fuenfrocken": {"sends": 3},
}


def answer(model: str) -> tuple[dict[str, object], str]:
    result = check(model, engine="states", **QUESTIONS[model])
    return result.json | {"seconds": 0, "peak_memory_bytes": 0}, str(result.trace and result.trace.steps)


@pytest.mark.parametrize("model", QUESTIONS)
def test_early_calls_change_no_count_and_no_counterexample(model: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "BLOCK", 100)
    monkeypatch.setattr(two_threads, "FEW", 10)
    with monkeypatch.context() as patch:
        patch.setattr(breadth_first, "suits_early_calls", lambda *_: False)
        alone = answer(model)

    batches = []
    begin = second_process.Helper.begin

    def noting(self: second_process.Helper, turn: second_process.Turn) -> None:
        batches.append(turn)
        begin(self, turn)

    allow_second_process(monkeypatch)
    monkeypatch.setattr(second_process.Helper, "begin", noting)
    monkeypatch.setattr(second_process, "MANY", 30)
    monkeypatch.setattr(second_process, "BLOCK", 4)
    monkeypatch.setattr(early_calls, "BATCH", 40)
    assert answer(model) == alone
    assert len(batches) > 1
