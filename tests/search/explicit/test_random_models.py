"""All engines agree with the reference explorer on random models, bounds, faults and scenarios.

A long run, from a chosen seed on; with 0 seconds it takes that one seed:

    PRECEDE_FUZZ_SECONDS=900 PRECEDE_FUZZ_SEED=1000 pytest -n 0 -m sweep tests/search/explicit/test_random_models.py
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections import Counter
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from precede.checker.core.bounds import CHANNELS, SELF_ADDRESSING_MODES
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit import reduced_search
from tests.common.fixtures.random_problems import (
    FAULT_COMBINATIONS,
    draw_faulty_problem,
    draw_problem,
    draw_resending_problem,
)
from tests.common.oracles.engine_comparison import (
    Comparison,
    compare_engines,
    compare_failing,
    compare_faulty,
    compare_reduction,
    compare_strict,
    draw_strict_problem,
)

REGRESSIONS = (29, 65, 120, 169, 213, 219)
"""Seeds that exposed bugs: a packet to a crashed process, rendezvous, a duplicate in a scenario, a self-send."""
SEEDS = (*range(1, 9), 16, *REGRESSIONS)


def test_the_reference_imports_no_engine() -> None:
    code = "import tests.common.fixtures.random_problems, tests.common.oracles.reference_verdicts"
    code += "; import sys; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], cwd=Path(__file__).parents[3], text=True)
    parts = {part for name in loaded.split() if name.startswith("precede.checker.") for part in name.split(".")[2:]}
    assert "bounds" in parts and not parts & {"model_calls", "semantics", "search", "identity", "scenario"}


@pytest.mark.parametrize("seed", SEEDS)
def test_all_engines_agree_with_the_reference(seed: int) -> None:
    tally: Counter[str] = Counter()
    assert compare_engines(seed, tally) == [], draw_problem(seed)
    assert tally["models"] == 1


def test_these_seeds_cover_all_channels_faults_and_kinds_of_model() -> None:
    models, bounds, scripts, _ = zip(*map(draw_problem, SEEDS), strict=True)
    assert {b.channel for b in bounds} == set(CHANNELS) and {b.self_addressed for b in bounds} == set(
        SELF_ADDRESSING_MODES
    )
    assert all(any(b.faults[kind] for b in bounds) for kind in range(4))
    assert len(set(map(type, models))) == 5 and any(script and script.arrivals for script in scripts)


@pytest.mark.parametrize(
    ("compare", "seed"),
    [(compare_faulty, 6), (compare_strict, 5), (compare_failing, 2)],
    ids=["four faults", "strict", "failing"],
)
def test_all_engines_agree_with_the_reference_on_faults_and_exceptions(compare: Any, seed: int) -> None:
    tally: Counter[str] = Counter()
    assert compare(seed, tally) == [] and tally["models"] == 1


def test_faulty_problems_take_every_combination_of_three_or_more_faults() -> None:
    bounds = [draw_faulty_problem(seed).bounds for seed in range(len(FAULT_COMBINATIONS))]
    combinations = {tuple(map(bool, (*b.faults, b.partial_sends))) for b in bounds}
    assert Counter(map(sum, combinations)) == {3: 6, 4: 4, 5: 1}


def test_a_mistake_that_all_engines_share_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    """The layer through which all engines call a model is patched to drop alternatives. The reference must disagree."""
    receive = ModelCalls.receive
    monkeypatch.setattr(ModelCalls, "receive", lambda *arguments: receive(*arguments)[:1])
    branching = (seed for seed in SEEDS if draw_problem(seed).model.has("branch receive"))
    assert any("AssertionError" in line for seed in branching for line in compare_engines(seed, Counter()))


def without_faults(**faults: int) -> Any:
    """Return the kernel of the reduced search, changed so that it has no such deferred faults."""
    expand = reduced_search.expand_reduced
    return lambda space, *others: expand(space._replace(system=space.system._replace(**faults)), *others)


UNSOUND_REDUCTIONS = {
    "no test of stability": (74, "mark_unstable_receipts", lambda search: False),
    "no cycle condition": (79, "has_fair_component", lambda *arguments: False),
    "no deferred losses": (48, "expand_reduced", without_faults(losses=0)),
    "no deferred duplicates": (59, "expand_reduced", without_faults(duplicates=0)),
}
"""For each mistake, a seed that exposes it, and the attribute of `reduced_search` to replace."""


@pytest.mark.parametrize("mistake", UNSOUND_REDUCTIONS)
def test_the_reduction_agrees_with_the_reference_and_an_unsound_one_does_not(
    mistake: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    seed, name, replacement = UNSOUND_REDUCTIONS[mistake]
    comparison = Comparison(seed, tmp_path, Counter(), draw_resending_problem)
    comparison.check_reduced()
    monkeypatch.setattr(reduced_search, name, replacement)
    with pytest.raises(AssertionError, match=r"'holds'.*violated"):
        comparison.check_reduced()


@pytest.mark.sweep
@pytest.mark.parametrize(
    ("compare", "draw"),
    [
        (compare_engines, draw_problem),
        (compare_reduction, draw_resending_problem),
        (compare_faulty, draw_faulty_problem),
        (compare_strict, draw_strict_problem),
        (compare_failing, draw_problem),
    ],
    ids=["all", "reduced", "faulty", "strict", "failing"],
)
def test_all_engines_agree_on_many_random_models(compare: Any, draw: Any, capsys: pytest.CaptureFixture[str]) -> None:
    first = int(os.environ.get("PRECEDE_FUZZ_SEED", "0"))
    deadline = time.monotonic() + float(os.environ.get("PRECEDE_FUZZ_SECONDS", "30"))
    tally: Counter[str] = Counter()
    failed = []
    with capsys.disabled():
        for seed in count(first):
            if disagreements := compare(seed, tally):
                failed.append(seed)
                print(f"\nseed {seed}: {draw(seed)}", *disagreements, sep="\n  ", flush=True)
            if time.monotonic() >= deadline:
                break
        print(f"\ncompared {tally['models']:,} models, seeds {first} to {seed}; failing seeds: {failed}")
        print(*(f"{number:12,}  {what}" for what, number in sorted(tally.items())), sep="\n")
    assert tally["models"] and not failed, failed
