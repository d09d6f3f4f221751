"""Tests of how soon a check reports a bug that only a large bound shows. They count runs and steps, not seconds."""

import signal
from collections import Counter
from dataclasses import replace
from functools import partial
from io import StringIO
from pathlib import Path

import pytest

from precede.checker.api.check_options import CheckOptions
from precede.checker.api.model_check import run_check
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.violations import is_violated_in_state
from precede.checker.search import early_sampling, reach
from precede.checker.search.directed import walks
from precede.checker.search.directed.driver import find_violations
from precede.checker.search.directed.search import GuidedSearch
from precede.checker.search.dispatch import build_series, check_problem
from precede.checker.search.histories import confirmation
from precede.checker.search.series import SmallSearch
from precede.checker.search.work import STATES_PER_CALL
from precede.checker.support.errors import ModelError
from precede.checker.support.progress import Progress, ProgressLine
from tests.common.fixtures.random_problems import draw_problem, explore_problem
from tests.common.oracles.reference_explorer import TooManyStates
from tests.common.oracles.reference_verdicts import Verdicts
from tests.common.support.clocks import LONG_TIME, use_up_time_in_loop

CASES = Path(__file__).parents[2] / "cases" / "speed"
THREE_BITS, ROOM_FOR_FOUR = (f"{CASES}/deep.py:{name}" for name in ("ThreeBits", "RoomForFour"))


def text_of(report) -> str:
    return "\n".join(map(str, report.lines()))


@pytest.mark.slow
def test_a_directed_search_ends_soon_after_a_violation_and_names_what_is_left_open():
    report = run_check(CheckOptions(model=THREE_BITS, sends=8, search="directed"))
    document = report.as_json()
    assert (document["exit_code"], document["properties"]["CausalOrder"]["verdict"]) == (12, "violated")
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
    assert "are left open" in text_of(report) and "shortest" not in text_of(report)


@pytest.mark.slow
def test_a_deep_bug_is_not_searched_again_for_the_hint_about_own_messages(monkeypatch):
    monkeypatch.setattr("precede.checker.search.self_hint.check_briefly", lambda *_: pytest.fail("searched again"))
    assert run_check(CheckOptions(model=ROOM_FOR_FOUR, sends=6)).exit_code == 11


@pytest.fixture
def at_once(monkeypatch):
    """Let every check count as long, and sample a little."""
    for name, value in (("HEAD_START", 0), ("LONG_WORK", 0), ("ADVANCE_WORK", 200), ("MAX_ADVANCE_WORK", 0)):
        monkeypatch.setattr(reach, name, value)
    monkeypatch.setattr(early_sampling, "MIN_PAUSE_WORK", 100)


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
def test_sampled_answers_repeat_and_keep_the_processes_of_the_bound():
    first, second = (answer(model=ROOM_FOR_FOUR, processes=4, sends=6, workers=workers) for workers in (1, 2))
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
    monkeypatch.setattr("precede.checker.search.directed.search.STEPS_AFTER_MISSING_DELIVERY", 100)
    tally = Counter()
    for seed in range(36):
        monkeypatch.setattr("precede.checker.search.directed.search.SMALL_SENDS", seed % 4 // 3 * 2)  # 0 or 2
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
        outcome = early_sampling.Sampler(problem, build_series(problem), is_auto=False, is_named=seed % 2).run(search)
        assert outcome.result.verdict == plain.verdict, seed
        for found in outcome.result.properties:
            if found.witness:
                assert Verdicts(explorer, graph).expect(found.name).verdict == "violated", seed
                assert outcome.trace is not None
        if seed % 2:  # each named property has its verdict
            assert [p.verdict for p in outcome.result.properties] == [p.verdict for p in plain.properties], seed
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
def test_a_violation_that_was_costly_to_confirm_is_not_confirmed_again(monkeypatch):
    scripts, convert = [], confirmation._script_to_scenario
    monkeypatch.setattr(confirmation, "_script_to_scenario", lambda *given: scripts.append(given) or convert(*given))
    report = run_check(CheckOptions(model=f"{CASES}/slots.py", processes=5, sends=5, engine="histories"))
    assert (len(scripts), len(report.trace.steps)) == (1, 12)


class PausedSearch:
    """Stands for an exhaustive search that never ends: it reports its work, and is then stopped by its time limit."""

    def __init__(self, model, sends=4, is_named=False, **options):
        self.problem = CheckOptions(model=str(model), sends=sends, **options).build_problem()
        self.series, self.log = build_series(self.problem), StringIO()
        line = ProgressLine(self.log)
        self.sampler = early_sampling.Sampler(self.problem, self.series, sends == "auto", is_named, line)

    def run(self, *works, violated=()):
        def search(pause):
            for work in works:
                pause(Progress(work * STATES_PER_CALL, 0, 0, 0, 0.0, 0, "states", violated))
            return check_problem(replace(self.problem, limits=Limits(states=1)))

        return self.sampler.run(search).result


def list_violated(result):
    return [p.name for p in result.properties if p.witness]


@pytest.fixture
def small_model(tmp_path, monkeypatch, at_once):
    """Delivery is violated with three sends, and CausalOrder by one rare packet with two."""
    monkeypatch.setattr("precede.checker.search.directed.search.STEPS_AFTER_VIOLATION", 0)
    source = (CASES / "deep.py").read_text().replace("room = 4", "room = 1")
    (tmp_path / "small.py").write_text(source)
    return f"{tmp_path}/small.py:RoomForFour"


def test_the_runs_get_a_twentieth_of_the_work_for_as_long_as_the_search_goes_on(at_once):
    search, steps = PausedSearch("rst", sends=2, properties=("CausalOrder",)), []
    for work in (1, 8_000, 24_000):
        search.run(work)
        stats = search.sampler._search.statistics
        steps.append((stats.steps + stats.runs) * early_sampling.QUICK_STEP_WORK)
    assert steps == pytest.approx([200, 400, 1_200], abs=15)


def test_a_search_with_restarts_is_known_to_be_long_after_its_head_start(tmp_path):
    (tmp_path / "fault_bugs.py").write_text(USER_FILES["fault_bugs.py"].read_text())
    problem = CheckOptions(model=f"{tmp_path}/fault_bugs.py:IdLease", sends=6, crashes=1, restarts=1).build_problem()
    share = reach.WorkShare(problem, build_series(problem), is_auto=False)
    for work, is_long in ((reach.HEAD_START - 100, False), (reach.HEAD_START, True)):
        share.count(Progress(work * STATES_PER_CALL, 0, 0, 0, 0.0, 0, "states"))
        assert share.is_long == is_long


def test_a_lost_packet_is_announced_at_once_and_named_properties_go_on(at_once):
    search = PausedSearch("rst", is_named=True, losses=1, properties=("CausalOrder", "Delivery"))
    result = search.run(1, 4_000)
    assert (result.search, list_violated(result), result.exit_code) == ("bfs", ["Delivery"], 11)
    first, last = search.log.getvalue().splitlines()
    assert first == "precede: found so far: Delivery is violated"
    assert last == "precede: the check goes on for CausalOrder; Ctrl-C ends it with this result"


def test_ctrl_c_ends_a_check_with_the_counterexample_that_it_has_shown(at_once):
    class Impatient(ProgressLine):
        def log_finding(self, summary, report):
            self.log(report())
            return True

        def log(self, text):
            shown.append(text)
            if "Ctrl-C" in text:
                signal.raise_signal(signal.SIGINT)

    shown = []
    options = CheckOptions(model="rst", sends=6, losses=1, workers=1, properties=("CausalOrder", "Delivery"))
    report = run_check(options, Impatient())
    assert (report.exit_code, report.result.stopped) == (11, "interrupted")
    assert shown[0] == report.format_known_violation()


@pytest.mark.parametrize("is_named", [False, True])
def test_a_deep_violation_of_the_exhaustive_search_ends_a_check_like_a_sampled_one(small_model, is_named, monkeypatch):
    monkeypatch.setattr(GuidedSearch, "take_runs", lambda *_, **__: ())
    properties, log = ("CausalOrder", "Delivery") if is_named else (), StringIO()
    options = CheckOptions(model=small_model, sends=3, properties=properties, workers=1)
    result = run_check(options, ProgressLine(log)).result
    assert [(p.name, p.trace_length) for p in result.properties if p.witness] == [("Delivery", 9)]
    assert (result.complete, "found so far: Delivery" in log.getvalue()) == (is_named, is_named)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"sends": 5}, None),
        ({"sends": 12}, "ten minutes (--sends 6 is within reach)"),
        ({"sends": 7, "time_limit": 1}, "the time limit (--sends 4 is within reach)"),
        ({"sends": 7, "memory_limit": 2**29}, "the memory (--sends 5 is within reach)"),
    ],
    ids=["feasible", "minutes", "time", "memory"],
)
def test_the_runs_get_nine_tenths_of_the_work_if_the_search_is_hopeless(at_once, options, reason, monkeypatch):
    monkeypatch.setattr(reach, "free_memory", lambda: 2**50)
    monkeypatch.setattr(reach, "current_memory", lambda: 2**27)  # earlier tests have left theirs in this process
    monkeypatch.setattr("precede.checker.core.limits.current_memory", lambda: 2**27)
    search = PausedSearch("rst", channel="fifo", properties=("CausalOrder",), **options)
    search.run(1, 101)
    stats = search.sampler._search.statistics
    work = (stats.steps + stats.runs) * early_sampling.QUICK_STEP_WORK
    assert work == pytest.approx(900 if reason else 200, abs=80)
    assert f"not expected to end within {reason}" in search.log.getvalue() if reason else not search.log.getvalue()


def test_a_search_is_not_hopeless_if_a_quota_keeps_the_model_below_the_bound(at_once, tmp_path):
    (tmp_path / "quota.py").write_text(
        "from precede.models.rst import RST\n"
        "class Quota(RST):\n"
        "    def send(self, state, message):\n"
        "        return super().send(state, message) if message.number <= 2 else None\n"
    )
    search = PausedSearch(f"{tmp_path}/quota.py:Quota", channel="fifo", properties=("CausalOrder",), sends=12)
    search.run(1, 101)
    assert (search.sampler._search.statistics.most_sends, search.log.getvalue()) == (6, "")


@pytest.mark.parametrize(
    ("is_named", "violated", "search"), [(False, (), "directed"), (True, (), "bfs"), (False, ("CausalOrder",), "bfs")]
)
def test_a_deep_violation_ends_a_check_only_if_no_verdict_is_lost(small_model, is_named, violated, search):
    result = PausedSearch(small_model, sends=3, is_named=is_named).run(6_000, violated=violated)
    assert (result.search, list_violated(result)) == (search, ["Delivery"])


def test_a_sampled_answer_keeps_the_violations_of_the_small_searches(small_model):
    search = PausedSearch(small_model, sends=3)
    wrong = check_problem(CheckOptions(model="null", sends=2, dests="broadcast").build_problem())
    search.series.searches.append(SmallSearch(2, "auto", None, wrong, {}))
    result = search.run(6_000)
    assert (result.search, list_violated(result), result.exit_code) == ("directed", ["CausalOrder", "Delivery"], 12)


def test_a_sampled_answer_counts_its_counterexample_and_no_global_states(small_model):
    document = PausedSearch(small_model, sends=3).run(6_000).as_json()
    steps = document["properties"]["Delivery"]["trace_length"]
    assert (steps, document["distinct_states"], document["pairs"], document["packets"]) == (9, None, None, 6)
    assert document["judged"] == {"sends": 3, "deliveries": 5, "steps": 9} and document["local_states"] == 12
    assert document["sending"]["allowed"] == document["sending"]["reached"] == 3 and not document["warnings"]


def test_the_bound_of_sends_auto_has_room_for_a_refused_send(tmp_path, at_once, monkeypatch):
    monkeypatch.setattr(reach, "is_next_bound_long", lambda series: True)
    (tmp_path / "window.py").write_text(
        "from precede.models.catalog import CATALOG\n"
        "class Window(CATALOG['null']):\n"
        "    def send(self, state, message): return super().send(state, message) if message.number <= 3 else None\n"
    )
    search = PausedSearch(f"{tmp_path}/window.py:Window", "auto", processes=2, properties=("SendProgress",))
    result = search.run(6_000)
    run = Run(ModelCalls(search.problem.calls.loaded, result.bounds), result.bounds)
    for event in result.properties[0].witness.schedule:
        run.take(event)
    assert result.bounds.sends == 4 and is_violated_in_state(run, "SendProgress")


@pytest.mark.slow
@pytest.mark.parametrize("properties", [(), ("CausalOrder", "Delivery")], ids=["default", "named"])
def test_a_long_check_with_a_loss_goes_on_to_the_wrong_order(properties):
    report = run_check(CheckOptions(model=f"{CASES}/trigger.py", losses=1, properties=properties))
    document = report.as_json()
    assert (list_violated(report.result), report.exit_code) == (["CausalOrder", "Delivery"], 12)
    counts = ("judged", "sending", "distinct_states", "transitions", "depth", "local_states", "packets", "pairs")
    assert [name for name in counts if document[name] is None] == ["distinct_states", "pairs"]  # a sampled run ends it


@pytest.mark.slow
@pytest.mark.parametrize(("held", "sends"), [(1, 4), (1, "auto"), (5, 7)], ids=["trial", "auto", "sampled"])
def test_the_time_limit_names_the_call_that_it_has_broken_off(held, sends, tmp_path, monkeypatch):
    monkeypatch.setattr("precede.checker.core.limits.GRACE_SECONDS", 0.1)
    monkeypatch.setattr("precede.checker.search.deepening.SECONDS_AFTER_STOP", 0)
    for name in ("HEAD_START", "LONG_WORK"):
        monkeypatch.setattr(reach, name, 0 if held == 5 else 10**9)
    lines = (CASES / "deep.py").read_text().splitlines()
    loop = lines.index("        out = []")
    lines.insert(loop, f"        while len(s['held']) > {held}: pass")
    (tmp_path / "spinning.py").write_text("\n".join(lines))
    model = f"{tmp_path}/spinning.py:Right"
    options = CheckOptions(model=model, sends=sends, time_limit=LONG_TIME, answer_limit=LONG_TIME, workers=1)
    with use_up_time_in_loop("spinning.py", loop + 1):
        result = run_check(options).result
    place = f"the last call of the model was broken off ({tmp_path}/spinning.py, line {loop + 1})"
    assert (result.auto_stopped or result.stopped).endswith(f"the time limit of {LONG_TIME} s was reached; {place}")


@pytest.mark.slow
@pytest.mark.parametrize("sends", [4, "auto"])
def test_a_real_search_is_paused_again_and_again(at_once, sends, monkeypatch):
    budgets, sample = [], early_sampling.Sampler._sample

    def sample_thrice(sampler, budget):
        budgets.extend([budget] * (budget not in budgets))
        if len(budgets) == 3:
            raise EOFError
        sample(sampler, budget)

    monkeypatch.setattr(early_sampling, "MIN_PAUSE_WORK", 10)
    monkeypatch.setattr(reach, "ADVANCE_WORK", 10)
    monkeypatch.setattr(early_sampling.Sampler, "_sample", sample_thrice)
    with pytest.raises(EOFError):
        run_check(CheckOptions(model=f"{CASES}/deep.py:Right", sends=sends, workers=1))
    assert budgets[0] < budgets[1] < budgets[2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "violated", "exit_code"),
    [
        ("SeqWrap", {"sends": 8, "duplicates": 1}, "Integrity", 12),
        ("Repeat", {"sends": 6, "losses": 1}, "Integrity", 12),
        ("StableGc", {"sends": 5, "crashes": 1, "partial_sends": True}, "Agreement", 12),
        ("Snapshot", {"sends": 6, "crashes": 1, "restarts": 1}, "CausalOrder", 12),
        ("DelayedAck", {"sends": 6}, "CausalOrder", 12),
        ("Spill", {"sends": 6}, "CausalOrder", 12),
        ("IdLease", {"sends": 6, "crashes": 1, "restarts": 1}, "Delivery", 11),
    ],
)
def test_directed_runs_end_a_check_whose_bug_needs_a_step_at_one_moment(model, options, violated, exit_code, tmp_path):
    (tmp_path / "fault_bugs.py").write_text(USER_FILES["fault_bugs.py"].read_text())
    report = run_check(CheckOptions(model=f"{tmp_path}/fault_bugs.py:{model}", **options))
    assert violated in list_violated(report.result)
    assert (report.result.search, report.exit_code) == ("directed", exit_code) and report.result.transitions < 25_000


@pytest.mark.parametrize(("options", "waits"), [({}, False), ({"crashes": 1}, True)], ids=["plain", "faults"])
def test_a_missing_delivery_ends_runs_with_faults_only_later(small_model, options, waits, monkeypatch):
    monkeypatch.setattr("precede.checker.search.directed.search.STEPS_AFTER_MISSING_DELIVERY", 2_000)
    search = PausedSearch(small_model, sends=3, **options)
    result = search.run(6_000)
    assert (result.search, list_violated(result)) == ("directed", ["Delivery"])
    assert (result.transitions > 2_000, "found so far: Delivery" in search.log.getvalue()) == (waits, waits)
