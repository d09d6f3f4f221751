"""Tests of how soon a check reports a bug that only a large bound shows. They count runs and steps, not seconds."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from precede.checker.api.check_options import CheckOptions
from precede.checker.api.model_check import run_check
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.result import SendEvent
from precede.checker.search import early_sampling
from precede.checker.search.directed import walks
from precede.checker.search.directed.driver import find_violations
from precede.checker.search.dispatch import build_series, check_problem
from precede.checker.search.histories import confirmation
from precede.checker.support.errors import ModelError
from tests.common.fixtures.random_problems import draw_problem, explore_problem
from tests.common.oracles.reference_explorer import TooManyStates
from tests.common.oracles.reference_verdicts import Verdicts

CASES = Path(__file__).parents[2] / "cases" / "speed"
THREE_BITS, ROOM_FOR_FOUR = (f"{CASES}/deep.py:{name}" for name in ("ThreeBits", "RoomForFour"))


def text_of(report) -> str:
    return "\n".join(map(str, report.lines()))


@pytest.mark.slow
def test_a_directed_search_ends_soon_after_a_violation_and_names_what_is_left_open():
    report = run_check(CheckOptions(model=THREE_BITS, sends=8, search="directed"))
    document = report.as_json()
    assert (document["exit_code"], document["properties"]["CausalOrder"]["run"]) == (12, 37)
    assert document["runs"] < 120 and document["properties"]["Delivery"]["verdict"] == "incomplete"
    assert f"left open after {document['runs']} runs: Delivery" in text_of(report)


@pytest.mark.slow
def test_other_jobs_take_all_their_runs_for_a_property_that_is_left():
    problem = CheckOptions(model=THREE_BITS, sends=8).build_problem()
    result = find_violations(problem.calls.loaded, problem.bounds, problem.properties, runs=130)
    assert (list(result.violations), result.statistics.runs) == (["CausalOrder"], 130)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "search", "violated", "sends", "steps"),
    [
        (THREE_BITS, {"sends": 8, "search": "random"}, "random", "CausalOrder", 8, 15),
        (ROOM_FOR_FOUR, {"sends": 6, "search": "random"}, "random", "Delivery", 6, 18),
        (THREE_BITS, {"sends": 8}, "directed", "CausalOrder", 8, 15),
        (ROOM_FOR_FOUR, {"sends": 6}, "directed", "Delivery", 6, 18),
        (ROOM_FOR_FOUR, {"sends": "auto"}, "directed", "Delivery", 6, 18),
        (f"{CASES}/sequencer.py", {}, "directed", "Delivery", 4, 18),
    ],
    ids=["bits-random", "room-random", "bits", "room", "room-auto", "sequencer"],
)
def test_a_deep_bug_is_sampled_and_shrunk_but_not_called_shortest(model, options, search, violated, sends, steps):
    report = run_check(CheckOptions(model=model, **options))
    result = report.result
    assert (result.search, result.shortest, result.complete, result.bounds.sends) == (search, False, False, sends)
    assert {p.name: p.trace_length for p in result.properties if p.verdict != "incomplete"} == {violated: steps}
    assert result.transitions < 6_000 and len(report.trace.steps) == steps
    assert "is left open" in text_of(report) and "shortest" not in text_of(report)


@pytest.mark.slow
def test_a_deep_bug_is_not_searched_again_for_the_hint_about_own_messages(monkeypatch):
    monkeypatch.setattr("precede.checker.search.self_hint.check_briefly", lambda *_: pytest.fail("searched again"))
    assert run_check(CheckOptions(model=ROOM_FOR_FOUR, sends=6)).exit_code == 11


@pytest.fixture
def at_once(monkeypatch):
    """Let every check count as long, and sample a little."""
    for name, value in (("HEAD_START", 0), ("LONG_WORK", 0), ("SAMPLED_STEPS", 100)):
        monkeypatch.setattr(early_sampling, name, value)


def answer(**options):
    document = run_check(CheckOptions(**options)).as_json()
    return {name: value for name, value in document.items() if name not in ("seconds", "peak_memory_bytes")}


@pytest.mark.parametrize("given", [{"search": "bfs"}, {"engine": "states"}, {"engine": "histories"}], ids=str)
def test_a_given_engine_or_search_samples_nothing(at_once, given):
    document = answer(model="null", sends=3, **given)
    assert (document["complete"], document["shortest"], document["exit_code"]) == (True, True, 12)


def test_a_short_check_samples_nothing():
    assert answer(model="null") == answer(model="null", search="bfs")


@pytest.mark.slow
def test_sampled_answers_repeat_and_keep_the_processes_of_the_bound(at_once):
    first, second = (answer(model="null", processes=4, sends=3, workers=workers) for workers in (1, 2))
    assert first == second and (first["search"], first["bounds"]["processes"]) == ("directed", 4)


def test_sampling_changes_no_count_of_a_check_that_holds(at_once):
    assert answer(model="ks", sends=3) == answer(model="ks", sends=3, search="bfs")


@pytest.mark.slow
def test_a_failure_of_the_model_in_a_sampled_run_is_reported_with_that_run(tmp_path):
    source = (CASES / "deep.py").read_text().replace("[min(n, 6) for", "[n + 0 // (7 - n) for")
    (tmp_path / "fails.py").write_text(source)
    with pytest.raises(ModelError, match="ZeroDivisionError") as raised:
        run_check(CheckOptions(model=f"{tmp_path}/fails.py:ThreeBits", sends=9))
    assert sum(isinstance(event, SendEvent) for event in raised.value.trace.schedule) >= 7


@pytest.mark.fuzz
def test_a_check_that_samples_first_has_the_verdict_of_one_that_does_not(at_once, monkeypatch):
    monkeypatch.setattr(walks, "MAX_STEPS", 25)
    monkeypatch.setattr("precede.checker.search.directed.search.STEPS_AFTER_VIOLATION", 50)
    tally = Counter()
    for seed in range(36):
        drawn = draw_problem(seed)._replace(script=None)
        try:
            explorer, graph = explore_problem(drawn, 1_000)
        except TooManyStates:
            continue
        loaded, bounds = load_model(drawn.model), explorer.bounds
        names = (("CausalOrder", "Delivery"), ("Integrity",), ("Agreement", "SendProgress"))[seed % 3]
        problem = Problem(ModelCalls(loaded, bounds), bounds, names)
        plain = check_problem(replace(problem, calls=ModelCalls(loaded, bounds))).result
        search = partial(check_problem, problem)
        outcome = early_sampling.check_sampling_first(problem, build_series(problem), search, None, is_auto=False)
        assert outcome.result.verdict == plain.verdict, seed
        for found in outcome.result.properties:
            if found.witness:
                assert Verdicts(explorer, graph).expect(found.name).verdict == "violated", seed
                assert outcome.trace is not None
        if outcome.result.search == "bfs":
            assert (outcome.result.properties, outcome.result.transitions) == (plain.properties, plain.transitions)
        tally[outcome.result.search, plain.verdict] += 1
    assert tally["directed", "violated"] >= 4 and tally["bfs", "holds"] >= 4, tally


@pytest.mark.slow
def test_sampling_first_keeps_a_violation_that_the_search_has_found_already():
    report = run_check(CheckOptions(model=f"{CASES}/deep.py:RareOrder", sends=6))
    verdicts = {name: one["verdict"] for name, one in report.as_json()["properties"].items()}
    assert verdicts == {"CausalOrder": "violated", "Delivery": "violated", "Integrity": "incomplete"}
    assert (report.exit_code, len(report.trace.steps)) == (12, 4)


@pytest.mark.slow
def test_a_search_goes_on_if_it_alone_has_a_violation(monkeypatch):
    monkeypatch.setattr(early_sampling, "_add_small_violations", lambda sampled, series: sampled)
    report = run_check(CheckOptions(model=f"{CASES}/deep.py:RareOrder", sends=6, time_limit=15))
    assert (report.exit_code, report.as_json()["search"]) == (12, "bfs")


@pytest.mark.slow
def test_a_violation_that_was_costly_to_confirm_is_not_confirmed_again(monkeypatch):
    scripts, convert = [], confirmation._script_to_scenario
    monkeypatch.setattr(confirmation, "_script_to_scenario", lambda *given: scripts.append(given) or convert(*given))
    report = run_check(CheckOptions(model=f"{CASES}/slots.py", processes=5, sends=5, engine="histories"))
    assert (len(scripts), len(report.trace.steps)) == (1, 12)
