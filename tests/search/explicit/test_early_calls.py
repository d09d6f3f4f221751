"""Tests that breadth-first search gives identical results when a worker process evaluates model calls in advance."""

from __future__ import annotations

import pytest

from forced_workers import force_workers
from precede import check
from precede.checker.search.explicit import blocks, breadth_first, search

PROBLEMS = {
    "rst": {"sends": 3},
    "bss": {"sends": 3, "dests": "multicast"},
    "ks": {"sends": 2, "crash": 1, "restart": 1, "property": ["CausalOrder", "Integrity"]},
    "mattern-fuenfrocken": {"sends": 3},
}
"""The options of `precede.check` for each built-in model."""


def run_check(model: str) -> tuple[dict[str, object], str]:
    """Return the result as JSON, with time and memory set to zero, and the steps of its counterexample as text."""
    result = check(model, engine="states", **PROBLEMS[model])
    return result.json | {"seconds": 0, "peak_memory_bytes": 0}, str(result.trace and result.trace.steps)


@pytest.mark.sweep("rst", "bss")
@pytest.mark.parametrize("model", PROBLEMS)
def test_early_calls_change_no_count_and_no_counterexample(model: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The thresholds are lowered so that even these small searches send several batches to the worker."""
    monkeypatch.setattr(search, "BLOCK_SIZE", 100)
    monkeypatch.setattr(blocks, "MIN_PARALLEL_STATES", 10)
    with monkeypatch.context() as patch:
        patch.setattr(breadth_first, "should_prefetch_calls", lambda *_: False)
        without_worker = run_check(model)

    log = force_workers(monkeypatch)
    monkeypatch.setattr(breadth_first, "PREFETCH_BATCH_SIZE", 40)
    assert run_check(model) == without_worker
    assert log.merged > 1
