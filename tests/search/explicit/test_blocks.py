"""The result of a search depends neither on the number of its threads nor on how its levels are cut into blocks."""

from collections import Counter

import numpy as np
import pytest

from precede import check
from precede.checker.search.explicit.searches import blocks, breadth_first, search
from precede.checker.search.explicit.states import visited
from precede.checker.search.explicit.states.state_vectors import Successors
from precede.checker.support.portable import use_workers
from tests.common.fixtures.random_problems import draw_problem
from tests.common.oracles.engine_comparison import compare_engines
from tests.common.support.forced_workers import force_workers

PROBLEMS = {
    "graded": ("rst", {"sends": 3}),
    "violated": ("bss", {"sends": 3, "dests": "multicast"}),
    "faults": ("ks", {"sends": 2, "crash": 1, "restart": 1, "property": ["CausalOrder", "Integrity"]}),
    "signals": ("mattern-fuenfrocken", {"sends": 3}),
    "widened": ("hybrid-buffering", {"sends": 2, "lose": 1}),
    "rendezvous": ("rst", {"sends": 3, "channel": "rendezvous"}),
    "fingerprints": ("rst", {"sends": 3, "fingerprints": True}),
    "limit": ("rst", {"sends": 4, "max_states": 9000}),
}
"""A built-in model, and the options of `precede.check`."""


def shrink_blocks(monkeypatch: pytest.MonkeyPatch, block: int, part: int) -> None:
    """Make levels large from `2 * block` states on, and expand even the smallest block on several threads."""
    monkeypatch.setattr(search, "BLOCK_SIZE", block)
    for name, value in {"BLOCKS_PER_LEVEL": 2, "PART_SIZE": part, "MIN_PARALLEL_STATES": 1}.items():
        monkeypatch.setattr(blocks, name, value)


def run_check(problem: str, workers: int) -> tuple[dict[str, object], list[object]]:
    """Return the result as JSON, with time and memory set to zero, and the steps of its counterexample."""
    model, options = PROBLEMS[problem]
    result = check(model, engine="states", workers=workers, **options)
    return result.json | {"seconds": 0, "peak_memory_bytes": 0}, list(result.trace.steps if result.trace else ())


@pytest.mark.slow("graded", "faults", "signals", "widened", "rendezvous", "fingerprints", "limit")
@pytest.mark.parametrize("problem", PROBLEMS)
def test_one_two_and_eight_workers_give_the_same_result(problem: str, monkeypatch: pytest.MonkeyPatch) -> None:
    usual, usual_steps = run_check(problem, 1)
    shrink_blocks(monkeypatch, 20, 64)
    alone, steps = run_check(problem, 1)
    assert (alone["verdict"], len(steps)) == (usual["verdict"], len(usual_steps))
    counts = "distinct_states", "transitions", "depth", "local_states"
    assert not usual["complete"] or [alone[name] for name in counts] == [usual[name] for name in counts]
    log = force_workers(monkeypatch, block_size=64, processors=8)
    assert run_check(problem, 2) == run_check(problem, 8) == (alone, steps)
    assert log.merged > 1


@pytest.mark.slow(*map(str, range(3, 25)), "1")
@pytest.mark.sample(3)
@pytest.mark.parametrize("seed", range(1, 25))
def test_large_levels_in_eight_shards_agree_with_the_reference(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    shrink_blocks(monkeypatch, 4, 2)
    monkeypatch.setattr(blocks, "MIN_PARALLEL_STATES", 10**6)  # waking threads for so few states is slow
    with use_workers(8):
        assert compare_engines(draw_problem(seed), Counter()) == [], draw_problem(seed)


class Buffers:
    """Stands in for `BlockBuffers`: four parts of 50 successors, each a single number with one of a few hashes."""

    def __init__(self, values: np.ndarray) -> None:
        self.starts, self.sizes = np.arange(0, 200, 50), np.full(4, 50)
        self.claims = np.zeros((2, 200), np.int32)
        hashes = (values % 8 * 2**28 + 2**28 - 1).astype(np.uint64) << np.uint64(32)  # each is last in its eighth
        order = np.arange(200, dtype=np.int32)
        self.successors = Successors(values[:, None].astype(np.int32), hashes, order, order, np.zeros(1, np.int64))


@pytest.mark.parametrize("shards", [1, 2, 8])
def test_colliding_states_are_stored_in_the_order_of_their_first_occurrence(shards: int) -> None:
    """All probes begin at the end of a shard, so most of them leave it, and some wrap around the index."""
    halves = [visited.StoreRecycler().new_store(0, 0, 1) for _ in range(2)]
    values = np.random.default_rng(1).integers(1, 300, (3, 200))
    for block in values:
        for phase in breadth_first.Insertion(halves, Buffers(block), 4, shards).list_phases():
            for task in reversed(phase):
                task()
    first = list(dict.fromkeys(values.ravel().tolist()))
    assert halves[0].row[: halves[0].size[0], 0].tolist() == first and halves[1].size[0] == 0
    last = Buffers(values[-1]).successors
    found = [visited.find_state(halves[0], row, hash) for row, hash in zip(last.row, last.hash, strict=True)]
    assert found == [first.index(value) for value in values[-1]]
