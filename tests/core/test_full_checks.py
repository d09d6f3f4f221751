"""Tests that PRECEDE_FULL_CHECKS=1 repeats every call and replaces no code, and that both modes give the same answers.

In the default mode the analysis starts after a few calls here, so that it decides nearly all calls of a small search.
"""

import re
from collections import Counter
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core import model_calls
from precede.checker.core.bounds import Bounds
from precede.checker.core.job_scope import job_scope
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls, snapshots
from precede.checker.core.model_calls.code_analysis.single_calls import SingleCaller
from precede.checker.core.model_calls.full_checks import FULL_CHECKS_VARIABLE
from precede.checker.core.problem import Problem, SearchOptions
from precede.checker.search.dispatch import model_check
from precede.checker.spark import configuration
from precede.checker.support.errors import ModelError, PrecedeError
from precede.checker.support.process_pool import ProcessPool, Task
from precede.models import Message
from tests.common.fixtures import random_models
from tests.common.fixtures.random_problems import draw_problem
from tests.common.support.platforms import needs_posix
from tests.common.support.sampling import choose_seeds
from .test_single_calls import (
    HELPERS,
    IMPURE,
    LATE,
    SKIPS_AN_EXCEPTION,
    USES_ORDER,
    USES_ORDER_WITH,
    after_early_calls,
    count_repetitions,
)

CASES = Path(__file__).parents[1] / "cases" / "check"
ANALYSABLE_DRAW = """

def mix(value):
    if isinstance(value, str):
        return sum(value.encode())
    if isinstance(value, frozenset):
        return sum(mix(item) for item in value)
    if not isinstance(value, (tuple, list)):
        return int(getattr(value, "number", value) or 0)
    total = 1
    for item in value:
        total = (total * 1_000_003 + mix(item)) ** 2 % 2_147_483_647
    return total


def draw(self, *key):
    return mix((self.seed, key)) % 60


Direct.draw = draw
"""
"""Replaces the random models' use of `hashlib`, for which the analysis would refuse them."""


@pytest.fixture
def single_calls(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Start the analysis early, and count the calls of each method that are then made only once."""
    monkeypatch.setattr(model_calls, "FULLY_CHECKED_CALLS", 3)
    evaluate, counts = SingleCaller.evaluate, Counter[str]()

    def count_call(caller: SingleCaller, method: str, arguments: tuple[Any, ...]) -> Any:
        counts[method] += 1
        return evaluate(caller, method, arguments)

    monkeypatch.setattr(SingleCaller, "evaluate", count_call)
    return counts


def compare_modes(job: Any, single_calls: Counter[str]) -> Any:
    """Run a job in both modes. Assert that its answers or its errors are the same, and return that outcome.

    The advice after an error's colon may differ: a flag that is toggled twice no longer shows which variable changed.
    """
    outcomes = []
    for setting in "01":
        before = single_calls.total()
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(FULL_CHECKS_VARIABLE, setting)
            try:
                outcomes.append(job())
            except PrecedeError as error:
                outcomes.append({"exit_code": error.exit_code, "message": str(error).partition(": ")[0]})
    assert single_calls.total() == before
    assert outcomes[0] == outcomes[1]
    return outcomes[0]


def summarise(result: Any) -> Any:
    document = result.as_json()
    return {name: document[name] for name in ("verdict", "distinct_states", "transitions", "properties")}


@pytest.mark.parametrize("seeds", [range(9, 13), pytest.param(choose_seeds(40), marks=pytest.mark.fuzz)], ids=str)
def test_both_modes_agree_on_random_models(seeds: range, single_calls: Counter[str], tmp_path: Path) -> None:
    (file := tmp_path / "analysable.py").write_text(Path(random_models.__file__).read_text() + ANALYSABLE_DRAW)

    def search(seed: int) -> Any:
        problem = draw_problem(seed)
        bounds = replace(problem.bounds, sends=2)  # so that most searches finish
        model_class = type(load_model(f"{file}:{type(problem.model).__name__}").model)
        calls = ModelCalls(load_model(model_class(seed)), bounds)
        properties = ("CausalOrder", "Integrity", "Delivery")
        options = {"search": SearchOptions("states"), "limits": Limits(states=300, workers=1)}
        return summarise(model_check(Problem(calls, bounds, properties, **options)))

    analysed, verdicts = 0, set()
    for seed in seeds:
        before = single_calls.total()
        outcome = compare_modes(partial(search, seed), single_calls)
        assert "verdict" in outcome, (seed, outcome)
        verdicts.add(outcome["verdict"])
        analysed += single_calls.total() > before
    assert analysed >= len(seeds) * 3 // 4 and len(verdicts) > 1  # else little was compared


def list_case_models() -> list[Any]:
    """Return the models of the files with typical mistakes. Those of one file are tested by default."""
    cases = []
    for name in ("equal_values", "hidden_state", "hidden_places", "late_store", "mutable", "steps"):
        models = {"Model"}
        for model, base in re.findall(r"^class (\w+)\((\w+)\)", (CASES / f"{name}.py").read_text(), re.MULTILINE):
            if base in models:
                models.add(model)
                marks = () if name == "equal_values" else pytest.mark.slow
                cases.append(pytest.param(f"{name}.py:{model}", marks=marks))
    return cases


@pytest.mark.every_change
@pytest.mark.parametrize("model", list_case_models())
def test_both_modes_agree_on_models_with_mistakes(model: str, single_calls: Counter[str]) -> None:
    compare_modes(lambda: summarise(check(f"{CASES}/{model}", sends=2, engine="states", workers=1)), single_calls)


LATE_MISTAKES = {
    **{body: (HELPERS, body, LATE) for body in USES_ORDER + SKIPS_AN_EXCEPTION},
    **{name: (*code, LATE) for name, code in USES_ORDER_WITH.items()},
    **{name: (*code, (frozenset(), True)) for name, code in IMPURE.items()},
}
"""For each mistake: the code before the model, the body of its step, and the state in which it first shows."""


@pytest.mark.slow
@pytest.mark.parametrize("name", LATE_MISTAKES)
def test_both_modes_report_a_late_mistake_alike(name: str, single_calls: Counter[str], tmp_path: Path) -> None:
    before, body, state = LATE_MISTAKES[name]
    outcome = compare_modes(lambda: after_early_calls(body, tmp_path, before).internal(1, state), single_calls)
    assert outcome["exit_code"] == ModelError.exit_code


@pytest.mark.parametrize(("setting", "is_own_code", "repetitions"), [("0", False, 0), ("1", True, 6)])
@job_scope()
def test_the_switch_repeats_calls_and_leaves_the_code_alone(
    setting: str, is_own_code: bool, repetitions: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(FULL_CHECKS_VARIABLE, setting)
    calls = after_early_calls("sorted(S)", tmp_path)
    function = type(calls.model).internal.__globals__["compute"]
    assert count_repetitions(calls, LATE) == repetitions
    assert ("sorted" in function.__code__.co_names) == is_own_code


def test_the_switch_finds_a_mistake_that_the_analysis_cannot_see(tmp_path: Path, monkeypatch) -> None:
    """`in` stops before the item that raises, in one order of the set only."""
    body = "0 in (1 // (3 - x) for x in S) if late else 0"
    assert after_early_calls(body, tmp_path).internal(1, LATE)[0].state is True
    monkeypatch.setenv(FULL_CHECKS_VARIABLE, "1")
    with pytest.raises(ModelError, match="iteration order of a set"):
        after_early_calls(body, tmp_path).internal(1, LATE)


def test_the_switch_applies_to_built_in_models(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(FULL_CHECKS_VARIABLE, "1")
    calls = ModelCalls(load_model("rst"), Bounds())
    send, made = type(calls.model).send, []
    monkeypatch.setattr(type(calls.model), "send", lambda *arguments: made.append(1) or send(*arguments))
    for _ in range(400):
        calls.send(calls.start(1), Message(1, 1, frozenset({2})))
    assert len(made) == 800


def test_a_simulation_inspects_every_result(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(snapshots, "INSPECTED_CALLS", 0)
    for setting in "01":
        monkeypatch.setenv(FULL_CHECKS_VARIABLE, setting)
        pure = snapshots.PureModel(after_early_calls("[] if late else 0", tmp_path).model)
        for is_late in (False, True):
            pure.call("internal", (0, is_late))
        assert pure.is_mutable == (setting == "1")


def report_mode(setup: bytes = b"") -> Any:
    """Prepare a worker that replies whether it checks every call of a built-in model."""
    return lambda request: str(ModelCalls(load_model("rst"), Bounds()).repeats_all_calls).encode()


@pytest.mark.parametrize(
    "start", [pytest.param("fork", marks=needs_posix), pytest.param("spawn", marks=pytest.mark.slow)]
)
def test_the_switch_reaches_workers(start: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(FULL_CHECKS_VARIABLE, "1")
    monkeypatch.syspath_prepend(Path(__file__).parents[2])
    pool, task = ProcessPool(), Task(b"mode?")
    try:
        if start == "fork":
            pool.fork(1, report_mode)
        else:
            pool.spawn(1, report_mode, b"")
        pool.submit([task])
        assert pool.wait(task, 120) and task.reply == b"True"
    finally:
        pool.stop()


def test_the_switch_reaches_the_workers_of_a_cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for setting, expected in (("0", None), ("1", "1")):
        monkeypatch.setenv(FULL_CHECKS_VARIABLE, setting)
        settings = configuration.choose_settings("study", "yarn", 2**30, tmp_path, {})
        assert settings.get("spark.executorEnv.PRECEDE_FULL_CHECKS") == expected


def test_an_unknown_value_is_a_usage_error(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv(FULL_CHECKS_VARIABLE, "yes")
    assert run(["check", "rst"]) == 2
    assert "PRECEDE_FULL_CHECKS is 'yes'; set it to 1" in capsys.readouterr().err
