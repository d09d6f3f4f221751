"""All engines agree with the reference explorer on random models, bounds, faults and scenarios.

A longer run, which shrinks the first failure to a small problem:

    PRECEDE_TEST_EFFORT=30 PRECEDE_TEST_SEED=1000 pytest -n 0 -m fuzz tests/search/explicit/test_random_models.py
"""

import subprocess
import sys
from collections import Counter
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from precede.checker.core.bounds import CHANNELS, DESTS, SELF_ADDRESSING_MODES, Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.reduction import reduced_search
from precede.checker.support.errors import ConfigurationError
from tests.common.fixtures.problem_strategies import (
    FAULT_COMBINATIONS,
    MODEL_WEIGHTS,
    crashing_problems,
    faulty_problems,
    problems,
    resending_problems,
)
from tests.common.fixtures.random_models import TRAITS, Direct, Resending, Semantic
from tests.common.fixtures.random_problems import Problem, draw_problem
from tests.common.oracles.engine_comparison import (
    Comparison,
    compare_engines,
    compare_failing,
    compare_reduction,
    compare_strict,
)
from tests.common.oracles.reference_explorer import TooManyStates
from tests.common.support.fuzzing import check_examples
from tests.common.support.sampling import EFFORT, SEED, choose_seeds

REGRESSIONS = (29, 65, 120, 169, 213, 219)
"""Seeds that exposed bugs: a packet to a crashed process, rendezvous, a duplicate in a scenario, a self-send."""
SEEDS = (*range(1, 9), 16, *REGRESSIONS)
EVERY_FAULT = {"duplicates": 1, "losses": 1, "crashes": 1, "restarts": 1}
EXAMPLES_PER_BATCH = 10
"""After ten examples Hypothesis mostly mutates earlier ones, often in a trait that the model never asks for. Short
batches give more different problems."""


def check_batches(strategy: Any, check: Any, batches: int) -> None:
    """Call `check` with this many batches of examples. More effort gives more batches, not longer ones."""
    for batch in choose_seeds(batches):
        check_examples(strategy, check, EXAMPLES_PER_BATCH / EFFORT, batch)


def resending_problem(seed: int, sends: int, dests: str, **faults: int) -> Problem:
    """Return a problem of two processes that retransmit."""
    return Problem(Resending(seed), Bounds(2, sends, dests=dests, **faults), None, False)


def test_the_reference_imports_no_engine() -> None:
    code = "import tests.common.fixtures.random_problems, tests.common.oracles.reference_verdicts"
    code += "; import sys; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], cwd=Path(__file__).parents[3], text=True)
    parts = {part for name in loaded.split() if name.startswith("precede.checker.") for part in name.split(".")[2:]}
    assert "bounds" in parts and not parts & {"model_calls", "semantics", "search", "identity", "scenario"}


@pytest.mark.fuzz("16", "213", "3", "1", "29", "8")
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.every_change("2", "5", "65", "169")
def test_all_engines_agree_with_the_reference(seed: int) -> None:
    tally: Counter[str] = Counter()
    assert compare_engines(draw_problem(seed), tally) == [], draw_problem(seed)
    assert tally["models"] == 1


def test_these_seeds_cover_all_channels_faults_and_kinds_of_model() -> None:
    models, bounds, scripts, _ = zip(*map(draw_problem, SEEDS), strict=True)
    assert {b.channel for b in bounds} == set(CHANNELS) and {b.self_addressed for b in bounds} == set(
        SELF_ADDRESSING_MODES
    )
    assert all(any(b.faults[kind] for b in bounds) for kind in range(4))
    assert len(set(map(type, models))) == 5 and any(script and script.arrivals for script in scripts)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("compare", "problem"),
    [
        (compare_engines, resending_problem(6, 2, "unicast", **EVERY_FAULT)),
        (compare_strict, draw_problem(5)),
        (compare_strict, Problem(Direct(0, ()), Bounds(2, 2, 1, "unicast"), None, False)),
        (compare_failing, draw_problem(2)),
    ],
    ids=["four faults", "strict", "strict with one send of each process", "failing"],
)
def test_all_engines_agree_with_the_reference_on_faults_and_exceptions(compare: Any, problem: Problem) -> None:
    tally: Counter[str] = Counter()
    assert compare(problem, tally) == [] and tally["models"] == 1


@pytest.mark.slow
@pytest.mark.parametrize(("self_addressed", "outcome"), [("at-send", "bfs: refused"), ("network", "bfs")])
def test_the_total_order_of_a_semantic_model_whose_own_copy_waits_needs_the_network(
    self_addressed: str, outcome: str
) -> None:
    bounds = Bounds(2, 2, 1, "multicast", self_addressed=self_addressed)
    tally: Counter[str] = Counter()
    assert compare_engines(Problem(Semantic(2581, ("refuse receive",)), bounds, None, True), tally) == []
    assert tally[outcome] == 1


@pytest.mark.fuzz
def test_faulty_problems_take_every_combination_of_three_or_more_faults() -> None:
    assert Counter(map(len, set(FAULT_COMBINATIONS))) == {3: 6, 4: 4, 5: 1}
    drawn: list[Problem] = []
    check_batches(faulty_problems(), drawn.append, 15)
    assert len({tuple(map(bool, (*p.bounds.faults, p.bounds.partial_sends))) for p in drawn}) == 11


@pytest.mark.fuzz
def test_the_strategy_covers_all_channels_faults_and_kinds_of_model() -> None:
    drawn: list[Problem] = []
    check_batches(problems(), drawn.append, 20)
    models, bounds, scripts, _ = zip(*drawn, strict=True)
    assert set(map(type, models)) == set(MODEL_WEIGHTS)
    assert {trait for model in models for trait in model.traits} == set(TRAITS)
    assert {b.channel for b in bounds} == set(CHANNELS) and {b.dests for b in bounds} == set(DESTS)
    assert all(any(getattr(b, fault) for b in bounds) for fault in (*EVERY_FAULT, "partial_sends"))
    assert any(script and script.arrivals for script in scripts)


@pytest.mark.slow
def test_a_mistake_that_all_engines_share_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    """The layer through which all engines call a model is patched to drop alternatives. The reference must disagree."""
    receive = ModelCalls.receive
    monkeypatch.setattr(ModelCalls, "receive", lambda *arguments: receive(*arguments)[:1])
    branching = (problem for problem in map(draw_problem, SEEDS) if problem.model.has("branch receive"))
    assert any("AssertionError" in line for problem in branching for line in compare_engines(problem, Counter()))


@pytest.mark.fuzz
def test_a_planted_mistake_shrinks_to_a_minimal_problem(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """The engines are patched to drop a delivery that the model does not record, as only one without a clock does."""
    receive = ModelCalls.receive

    def receive_wrongly(*arguments: Any) -> Any:
        return tuple(step for step in receive(*arguments) if step.state.done or not step.delivered)

    monkeypatch.setattr(ModelCalls, "receive", receive_wrongly)
    failing: list[Problem] = []

    def check(problem: Problem) -> None:
        with suppress(TooManyStates, ConfigurationError):
            comparison = Comparison(problem, tmp_path, Counter())
            failing.append(problem)
            comparison.check_search("bfs")
            failing.pop()

    with pytest.raises(AssertionError):
        check_batches(problems(), check, 20)
    first, shrunk = failing[0], failing[-1]
    assert len(first.model.traits) > 5
    assert shrunk == Problem(Direct(0, ("no clock",)), Bounds(2, 1, dests="unicast"), None, False)


def without_faults(**faults: int) -> Any:
    """Return the kernel of the reduced search, changed so that it has no such deferred faults."""
    expand = reduced_search.expand_reduced
    return lambda space, *others: expand(space._replace(system=space.system._replace(**faults)), *others)


UNSOUND_REDUCTIONS = {
    "no test of stability": (resending_problem(74, 2, "multicast"), "mark_unstable_receipts", lambda search: False),
    "no cycle condition": (
        resending_problem(79, 2, "broadcast", losses=1),
        "has_fair_component",
        lambda *arguments: False,
    ),
    "no deferred losses": (resending_problem(48, 3, "broadcast", losses=2), "expand_reduced", without_faults(losses=0)),
    "no deferred duplicates": (
        resending_problem(59, 2, "broadcast", **EVERY_FAULT),
        "expand_reduced",
        without_faults(duplicates=0),
    ),
}
"""For each mistake, a problem that exposes it, and the attribute of `reduced_search` to replace."""


@pytest.mark.slow
@pytest.mark.parametrize("mistake", UNSOUND_REDUCTIONS)
@pytest.mark.every_change
def test_the_reduction_agrees_with_the_reference_and_an_unsound_one_does_not(
    mistake: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    problem, name, replacement = UNSOUND_REDUCTIONS[mistake]
    comparison = Comparison(problem, tmp_path, Counter())
    comparison.check_reduced()
    monkeypatch.setattr(reduced_search, name, replacement)
    with pytest.raises(AssertionError, match=r"'holds'.*violated"):
        comparison.check_reduced()


@pytest.mark.fuzz
@pytest.mark.parametrize(
    ("compare", "strategy", "batches"),
    [
        (compare_engines, problems(), 2),
        (compare_reduction, resending_problems(), 3),
        (compare_reduction, crashing_problems(), 3),
        (compare_engines, faulty_problems(), 2),
        (compare_strict, problems() | faulty_problems(), 1),
        (compare_failing, problems(), 1),
    ],
    ids=["all", "reduced", "crashing", "faulty", "strict", "failing"],
)
def test_all_engines_agree_on_many_random_models(
    compare: Any, strategy: Any, batches: int, capsys: pytest.CaptureFixture[str]
) -> None:
    tally: Counter[str] = Counter()

    def check(problem: Problem) -> None:
        assert compare(problem, tally) == []

    check_batches(strategy, check, batches)
    with capsys.disabled():
        print(f"\ncompared {tally['models']:,} models, seed {SEED}")
        print(*(f"{number:12,}  {what}" for what, number in sorted(tally.items())), sep="\n")
    assert tally["models"] > tally["skipped: too large"] + tally["skipped: impossible scenario"]
