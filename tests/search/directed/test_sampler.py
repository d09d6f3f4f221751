"""Tests of the sampler: what its runs reach, that quick runs agree with the reference semantics, and its reports."""

from collections import Counter
from itertools import islice
from math import inf
from pathlib import Path
from random import Random

import pytest

from precede import check
from precede.checker import cli
from precede.checker.api.check_options import CheckOptions
from precede.checker.benchmarks.suite import CASES, USER_FILES
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import FaultEvent, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.search.directed.call_cache import CachedCalls
from precede.checker.search.directed.quick_run import QuickRun, UnknownMessage, allows_quick_runs
from precede.checker.search.directed.search import GuidedSearch
from precede.checker.search.directed.walks import Moment, Walk, draw_biases, draw_moments, list_own_steps
from precede.checker.support.errors import ModelError
from tests.common.fixtures.random_problems import draw_problem, explore_problem
from tests.common.oracles.reference_explorer import TooManyStates
from tests.common.support.samples import take_runs

DELIVERIES = ("CausalOrder", "Delivery", "Integrity")
FAULTY = Path(__file__).parents[2] / "cases" / "speed" / "deep_faults.py"


def walk(run, seed):
    rng = Random(seed)
    taken = Walk(run, Monitor(DELIVERIES), draw_biases(run.bounds, rng, list_own_steps(run.calls), seed), rng)
    taken.execute()
    return taken


def first_violations(model, steps, **options):
    """Return the properties that the first violating run violates, if it is within so many steps."""
    problem = CheckOptions(model=model, **options).build_problem()
    search = GuidedSearch(problem.calls.loaded, problem.bounds, DELIVERIES)
    with LimitMonitor(Limits(), None) as watch:
        for _ in search.take_runs(steps, watch, ends_early=False):
            if search.statistics.found or search.statistics.steps > steps:
                break
    return set(search.statistics.found)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "violated"),
    [
        ("five-passes", "Delivery"), ("ring", "Delivery"), ("hops", "CausalOrder"), ("last-five", "CausalOrder"),
        ("rebase", "Delivery"), ("seen-cache", "Integrity"), ("three-parents", "CausalOrder"),
        ("text-order", "CausalOrder"), ("budget", "Delivery"), ("channel-wrap", "CausalOrder"),
    ],
)  # fmt: skip
def test_each_deep_bug_of_the_benchmarks_is_met_in_the_first_pause(case, violated, tmp_path):
    (tmp_path / "deep_bugs.py").write_text(USER_FILES["deep_bugs.py"].read_text())
    model, *words = CASES[f"deep-{case}"].arguments.split()
    bounds = {flag.removeprefix("--"): int(value) for flag, value in zip(words[::2], words[1::2], strict=True)}
    assert violated in first_violations(f"{tmp_path}/{model}", 8_000, **bounds)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "violated"),
    [
        ("ShortMemory", {"sends": 6, "duplicates": 1}, "Integrity"),
        ("ShortLog", {"sends": 6, "losses": 1}, "Delivery"),
        ("StaleCheckpoint", {"sends": 6, "crashes": 1, "restarts": 1}, "CausalOrder"),
    ],
)
def test_a_deep_bug_that_needs_a_fault_is_met_in_the_first_pause(model, options, violated):
    assert violated in first_violations(f"{FAULTY}:{model}", 8_000, **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "violated", "runs"),
    [
        ("SeqWrap", {"sends": 8, "duplicates": 1}, "Integrity", 200),
        ("Repeat", {"sends": 6, "losses": 1}, "Integrity", 200),
        ("StableGc", {"sends": 5, "crashes": 1, "partial_sends": True}, "Delivery", 400),
        ("Snapshot", {"sends": 6, "crashes": 1, "restarts": 1}, "CausalOrder", 400),
        ("DelayedAck", {"sends": 6}, "CausalOrder", 1_000),
        ("Spill", {"sends": 6}, "CausalOrder", 200),
        ("IdLease", {"sends": 6, "crashes": 1, "restarts": 1}, "Delivery", 200),
    ],
)
def test_a_bug_that_needs_a_step_at_one_moment_is_met_once_in_so_many_runs(model, options, violated, runs, tmp_path):
    """Three hits are asked for, so that one lucky seed does not pass."""
    (tmp_path / "fault_bugs.py").write_text(USER_FILES["fault_bugs.py"].read_text())
    problem = CheckOptions(model=f"{tmp_path}/fault_bugs.py:{model}", **options).build_problem()
    calls = CachedCalls(problem.calls.loaded, problem.bounds)
    hits = (seed for seed in range(3 * runs) if violated in walk(QuickRun(calls, problem.bounds), seed).violations)
    assert len(list(islice(hits, 3))) == 3


@pytest.mark.slow
def test_prompt_runs_leave_enough_lazy_ones_for_a_wrong_order_in_a_model_with_signals():
    options = {"reading": "SA-6b", "set": "K=5", "processes": 4, "sends": 6, "property": "CausalOrder"}
    assert check("sa", search="directed", runs=300, **options).exit_code == 12


def test_a_late_moment_is_as_likely_as_an_early_one():
    bounds, rng = Bounds(3, 8, crashes=1), Random(0)
    biases = draw_biases(bounds, rng)._replace(sends=8, is_prompt=True, fault=1.0)
    moments = (moment for _ in range(4_500) for moment in draw_moments(bounds, biases, (), rng))
    crashes = Counter(moment.sends for moment in moments if moment.action == "crash")
    assert crashes == pytest.approx(dict.fromkeys(range(9), 500), rel=0.15)


def test_some_runs_with_faults_use_only_two_or_three_of_many_processes():
    sizes = Counter(len(draw_biases(Bounds(8, 6, losses=1), Random(n), (), n).members) for n in range(1_000))
    assert min(sizes[2], sizes[3]) > 120 and sizes[8] > 500


@pytest.mark.parametrize(
    ("moments", "steps"),
    [
        ((), "send receive internal receive " * 2),
        ((Moment(1, 0, "hold"), Moment(2, 0, "release")), "send send receive receive " + "internal receive " * 2),
        ((Moment(0, 0, "internal"), Moment(2, inf, "internal")), "send receive send receive internal"),
        ((Moment(2, 2, "lose"),), "send receive internal receive send receive internal lose"),
        ((Moment(1, inf, "crash"), Moment(1, 0, "restart")), "send receive internal receive crash restart send"),
    ],
    ids=["none", "hold", "internal", "lose", "restart"],
)
def test_a_prompt_run_takes_each_step_at_once_unless_a_moment_says_otherwise(moments, steps, tmp_path):
    """`Spill` sends each message to a broker, which forwards it in an internal step."""
    (tmp_path / "fault_bugs.py").write_text(USER_FILES["fault_bugs.py"].read_text())
    bounds, rng = Bounds(2, 2, dests="unicast", losses=1, crashes=1, restarts=1), Random(0)
    biases = draw_biases(bounds, rng)._replace(
        sends=2, is_uniform=False, is_prompt=True, warm_up=0, quiet=0, all_catch_up=True, moments=moments
    )
    calls = CachedCalls(load_model(f"{tmp_path}/fault_bugs.py:Spill"), bounds)
    taken = Walk(Run(calls, bounds), Monitor(()), biases._replace(internal_step=0.0), rng)
    taken.execute()
    names = {SendEvent: "send", ReceiveEvent: "receive", InternalEvent: "internal"}
    kinds = [names.get(type(event)) or event.kind for event in taken.schedule]
    assert kinds[: len(steps.split())] == steps.split()


@pytest.mark.slow
def test_every_run_of_a_small_problem_is_drawn():
    bounds = Bounds(2, 2, losses=1)
    calls = CachedCalls(load_model("null"), bounds)

    def list_runs(run, schedule):
        events = run.enabled()
        if all(isinstance(event, FaultEvent) for event in events):
            yield schedule
        for event in events:
            branch = run.branch()
            branch.take(event)
            yield from list_runs(branch, (*schedule, event))

    missing = set(list_runs(Run(calls, bounds), ()))
    assert len(missing) == 36
    for seed in range(5_000):
        missing.discard(tuple(walk(QuickRun(calls, bounds), seed).schedule))
        if not missing:
            break
    assert not missing


@pytest.mark.fuzz
def test_a_quick_run_has_the_steps_and_violations_of_the_reference_semantics():
    tally = Counter()
    for seed in range(60):
        drawn = draw_problem(seed)._replace(script=None)
        try:
            bounds = explore_problem(drawn, 300)[0].bounds
        except TooManyStates:
            continue
        calls = CachedCalls(load_model(drawn.model), bounds)
        for number in range(6 if allows_quick_runs(calls, DELIVERIES) else 0):
            quick, full = walk(QuickRun(calls, bounds), number), walk(Run(calls, bounds), number)
            assert (quick.schedule, quick.violations) == (full.schedule, full.violations), (seed, number)
            tally.update([*full.violations, "run"])
    assert all(tally[name] >= 3 for name in DELIVERIES) and tally["run"] >= 100, tally


def test_a_quick_run_refuses_the_delivery_of_a_message_that_has_not_arrived():
    model = Path(__file__).parents[2] / "cases" / "speed" / "announced.py"
    with pytest.raises(ModelError, match="which has not arrived there"):
        check(str(model), processes=2, sends=6, search="directed", runs=300)


@pytest.mark.parametrize("refuses_all", [False, True])
def test_only_the_reference_semantics_can_say_that_a_model_fails(refuses_all, monkeypatch):
    """The model delivers messages that it knows only from the causal past of a packet, as the contract allows."""
    loaded = load_model(str(Path(__file__).parents[2] / "cases" / "speed" / "piggyback.py"))
    bounds = Bounds(3, 3, dests="broadcast")

    def refuse(*_, **__):
        raise UnknownMessage("refused")

    if refuses_all:
        monkeypatch.setattr(QuickRun, "_find_send", refuse)
    else:
        monkeypatch.setattr("precede.checker.search.directed.search.SharingRun", refuse)
    statistics = take_runs(GuidedSearch(loaded, bounds, ("CausalOrder", "Delivery")), 50)
    assert (statistics.runs, statistics.found) == (50, {})


@pytest.mark.slow
def test_a_time_limit_that_breaks_off_a_call_leaves_a_directed_search_incomplete(capsys):
    model = str(Path(__file__).parents[2] / "cases" / "failures" / "to_keep.py")
    assert cli.run(["check", model, "--search", "directed", "--answer-limit", "600", "--time-limit", "1"]) == 3
    report = " ".join(capsys.readouterr().out.split())
    assert "the last call of the model was broken off" in report and "no message was ever sent" not in report


def test_an_exception_of_the_model_in_a_quick_run_counts_although_it_does_not_recur(monkeypatch):
    failures, receive = [ModelError("only once")], CachedCalls.receive

    def fail_once(*arguments):
        if failures:
            raise failures.pop()
        return receive(*arguments)

    monkeypatch.setattr(CachedCalls, "receive", fail_once)
    with pytest.raises(ModelError, match="only once"):
        take_runs(GuidedSearch(load_model("rst"), Bounds(2, 2), DELIVERIES), 5)


def test_a_call_that_was_first_made_apart_counts_when_a_run_makes_it():
    bounds = Bounds(2, 1)
    cached, plain = (kind(load_model("ks"), bounds) for kind in (CachedCalls, ModelCalls))
    with cached.marks_apart():
        walk(Run(cached, bounds), 0)
    for calls in (cached, plain):
        walk(Run(calls, bounds), 0)
    assert cached.left_marks == plain.left_marks != set()


@pytest.mark.slow
@pytest.mark.parametrize("model", ["ks", "rst", "jang", "sa"])
def test_all_searches_agree_on_which_labelled_steps_can_run(model):
    searches = [{"engine": "states"}, {"engine": "histories"}, {"search": "dfs"}, {"search": "random", "walks": 900}]
    unexecuted = [check(model, sends=3, **options).json["unexecuted_steps"] for options in searches]
    assert unexecuted == unexecuted[:1] * len(searches)


@pytest.mark.slow
def test_enough_random_runs_give_the_counts_of_an_exhaustive_search():
    full, sampled = (
        check("ks", processes=2, sends=2, **options).json
        for options in ({"engine": "states"}, {"search": "random", "walks": 300})
    )
    fields = ("local_states", "packets", "judged")
    assert [sampled[name] for name in fields] == [full[name] for name in fields]
    assert sampled["properties"]["Minimality"]["counts"].keys() == full["properties"]["Minimality"]["counts"].keys()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "takes_all"),
    [
        ({"search": "directed"}, False),
        ({"search": "directed", "runs": 300}, True),
        ({"search": "directed", "property": ["CausalOrder", "Delivery"]}, True),
        ({"search": "random"}, False),
        ({"search": "random", "walks": 300}, True),
        ({"search": "random", "property": ["CausalOrder", "Delivery"]}, True),
    ],
    ids=str,
)
def test_a_deep_violation_ends_the_runs_unless_the_user_chose_them_or_the_properties(options, takes_all, monkeypatch):
    monkeypatch.setattr("precede.checker.search.directed.search.STEPS_AFTER_VIOLATION", 0)
    taken, run_once = [], GuidedSearch._run_once

    def run_at_most_300(search, watch):
        taken.append(run_once(search, watch))
        watch.reason = "enough" if len(taken) == 300 else None
        return taken[-1]

    monkeypatch.setattr(GuidedSearch, "_run_once", run_at_most_300)
    assert check(f"{FAULTY.with_name('deep.py')}:RoomForFour", sends=6, **options).exit_code == 11
    assert (len(taken) == 300) == takes_all


@pytest.mark.slow
def test_an_expected_loss_ends_no_directed_search():
    document = check("rst", sends=3, lose=1, duplicate=1, search="directed", runs=300).json
    assert (document["runs"], "kept" in document, document["stopped"]) == (300, False, "all 300 runs are done")
    document = check(str(FAULTY.with_name("trigger.py")), lose=1, search="directed").json
    assert document["exit_code"] == 12 and document["properties"]["Delivery"]["run"] < 10
