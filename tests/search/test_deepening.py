"""Tests of what the series of small searches gives: the largest completed bound of a stopped check, and --sends auto.

Time limits run on a clock that advances whenever it is read, so that no test depends on the speed of the machine.
"""

import json
import signal
import subprocess
import sys
from collections import Counter
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede import check
from precede.checker import programs
from precede.checker.cli import run
from precede.checker.core import limits
from precede.checker.core.limits import LimitMonitor
from precede.checker.search import deepening, dispatch, estimate, speed_meter
from precede.checker.support import clock
from precede.checker.support.errors import UsageError
from precede.models.rst import RST
from tests.common.fixtures import toy_replicas

NODE = [sys.executable, Path(programs.__file__).parent / "examples" / "node.py"]
ALL_HOLD = {"CausalOrder": "holds", "Delivery": "holds", "NoNeedlessDelay": "holds", "Integrity": "holds"}
sweep = pytest.mark.slow


@pytest.fixture
def ticking(monkeypatch):
    """Advance the clock of time limits by 0.02 s at each reading, which is about once for each call of the model."""
    ticks = count()
    monkeypatch.setattr(clock, "time", SimpleNamespace(monotonic=lambda: next(ticks) * 0.02))
    monkeypatch.setattr(clock, "_paused_seconds", [0.0])
    return clock.search_time


@pytest.fixture
def searches(monkeypatch):
    """Count the searches by engine and sends."""
    counter = Counter()
    originals = {"states": dispatch.explore, "histories": dispatch.explore_histories}
    for engine, original in originals.items():

        def search(calls, bounds, *more, engine=engine, original=original, **options):
            counter["reduced" if options.get("keep") == "reduced" else engine, bounds.sends] += 1
            return original(calls, bounds, *more, **options)

        monkeypatch.setattr(dispatch, original.__name__, search)
    return counter


def press_ctrl_c(monkeypatch, when):
    """Raise SIGINT once, at the first report of progress for which `when(monitor, states)` is true."""
    must_stop, pending = LimitMonitor.must_stop, [signal.SIGINT]

    def press(monitor, states, *more):
        if pending and when(monitor, states):
            signal.raise_signal(pending.pop())
        return must_stop(monitor, states, *more)

    monkeypatch.setattr(LimitMonitor, "must_stop", press)


def run_json(capsys, *words):
    code = run(["check", *words, "--workers", "1", "--json", "-"])
    result = json.loads(capsys.readouterr().out)
    assert code == result["exit_code"]
    return result


@pytest.mark.parametrize(
    "options",
    [{}, {"search": "dfs"}, *(pytest.param({name: True}, marks=sweep) for name in ("fingerprints", "symmetry"))],
    ids=str,
)
def test_a_state_limit_adds_the_largest_bound_that_fits(options):
    result = check("rst", sends=6, engine="states", max_states=600, **options)  # 2 sends have 484 states
    assert (result.verdict, result.exit_code, result.bounds["sends"]) == ("incomplete", 3, 6)
    assert result.completed == {"sends": 2, "verdict": "holds", "properties": ALL_HOLD, "warnings": []}
    assert result.result.completed.distinct_states == 484
    assert "largest completed bound: 3 processes with at most 2 multicasts" in result
    assert "there CausalOrder, Delivery, NoNeedlessDelay and Integrity hold" in result
    assert "largest completed bound" in result._repr_html_()


@pytest.mark.parametrize("engine", ["auto", pytest.param("states", marks=sweep)])
def test_small_searches_are_done_within_the_time_limit(engine, ticking):
    result = check("rst", sends=9, engine=engine, time_limit=50, workers=1)
    assert ticking() < 52
    assert (result.exit_code, result.stopped) == (3, "the time limit of 50 s was reached")
    assert result.completed["sends"] >= 2 and result.completed["properties"] == ALL_HOLD


@pytest.mark.slow
def test_small_searches_are_done_before_the_memory_limit_is_reached(monkeypatch):
    """The memory of this search grows by a byte with each of its states, and is never freed."""
    memory, must_stop = [0], LimitMonitor.must_stop

    def grow(monitor, states, *more):
        memory[0] = memory[0] if monitor.limits.is_nested else states
        return must_stop(monitor, states, *more)

    monkeypatch.setattr(LimitMonitor, "must_stop", grow)
    monkeypatch.setattr(deepening, "FIRST_PAUSE", 600)
    for module in (limits, deepening):
        monkeypatch.setattr(module, "current_memory", lambda: memory[0])
    # Workers would start if the calls are slow, and their real memory would count.
    result = check("rst", sends=3, engine="states", memory_limit=5000, workers=1)
    assert (result.verdict, result.completed["sends"]) == ("incomplete", 2)


@sweep
def test_the_memory_of_a_stopped_search_is_free_for_the_small_ones():
    words = ["check", "rst", "--sends", "8", "--engine", "states", "--memory-limit", "300M", "--json", "-"]
    done = subprocess.run([sys.executable, "-m", "precede", *words], capture_output=True, check=False)
    result = json.loads(done.stdout)
    assert (done.returncode, "memory limit" in result["stopped"]) == (3, True)
    assert result["completed"]["sends"] >= 4


def test_ctrl_c_adds_the_completed_bound(capsys, monkeypatch):
    monkeypatch.setattr(deepening, "SECONDS_AFTER_STOP", 600)
    press_ctrl_c(monkeypatch, lambda monitor, states: states > 30)
    result = run_json(capsys, "rst", "--sends", "3")
    assert (result["exit_code"], result["stopped"], result["completed"]["sends"]) == (3, "interrupted", 2)


def test_ctrl_c_ends_a_small_search_at_once(capsys, monkeypatch, searches):
    monkeypatch.setattr(deepening, "FIRST_PAUSE", 0)
    monkeypatch.setattr(deepening, "SECONDS_AFTER_STOP", 0)
    monkeypatch.setattr(deepening._Schedule, "_elapsed", lambda self: 600)
    press_ctrl_c(monkeypatch, lambda monitor, states: monitor.limits.is_nested and states > 100)
    result = run_json(capsys, "rst", "--sends", "9", "--engine", "states")
    assert (result["stopped"], result["completed"]["sends"]) == ("interrupted", 1)
    assert ("states", 3) not in searches


def test_one_send_shows_nothing_about_order():
    result = check("rst", engine="states", max_states=30)
    assert result.completed["properties"]["CausalOrder"] == result.completed["verdict"] == "incomplete"
    assert "CausalOrder has nothing to check" in result


def test_a_violation_in_a_small_search_is_reported(tmp_path):
    result = check("rst", reading="RST-1b", sends=9, max_states=600, trace=tmp_path / "run.json")
    assert (result.exit_code, result.bounds["sends"], result.shortest) == (12, 9, False)
    assert [p.verdict for p in result.properties.values()] == ["violated", "incomplete", "incomplete", "incomplete"]
    assert "found by a search with 2 sends" in result
    assert run(["trace", "replay", str(tmp_path / "run.json")]) in (0, 12)


def test_a_check_that_ends_soon_makes_no_small_searches(searches):
    result = check("rst", sends=2, time_limit=600, max_states=10_000)
    assert (result.holds, result.completed, result.auto_stopped) == (True, None, None)
    assert searches == {("states", 2): 1}


def test_engine_choice_estimate_and_completed_bound_share_their_searches(searches, capsys, monkeypatch):
    for module, values in (
        (dispatch, {"SMALL_PROBLEM_STATES": 1500, "SHORT_SEARCH_STATES": 1000}),
        (estimate, {"FIRST_DELAY": 1e-9, "MIN_INTERVALS": 1, "MAX_PAUSE": 600}),
        (speed_meter, {"WARM_UP_SECONDS": 0, "SAMPLE_SECONDS": 0}),
        (deepening, {"FIRST_PAUSE": 0, "SECONDS_AFTER_STOP": 600}),
    ):
        for name, value in values.items():
            monkeypatch.setattr(module, name, value)
    press_ctrl_c(monkeypatch, lambda monitor, states: states > 2000)
    result = run_json(capsys, "centralised", "--sends", "3")
    assert result["completed"]["sends"] == 2
    small = {key: n for key, n in searches.items() if key[1] < 3}
    assert small == {("states", 1): 1, ("states", 2): 1}


@pytest.mark.slow
def test_auto_answers_for_the_last_bound_that_the_time_allows(ticking, searches):
    result = check("rst", sends="auto", workers=1)
    assert ticking() < 62
    assert (result.exit_code, result.complete, result.stopped) == (0, True, None)
    sends = result.bounds["sends"]
    assert result.auto_stopped == f"with {sends + 1} sends, the time limit of 60 s was reached"
    assert f"holds for all runs of 3 processes with at most {sends} multicasts" in result
    assert searches == {("histories", each): 1 for each in range(1, sends + 2)}


@pytest.mark.slow
def test_auto_gives_the_result_of_that_bound(capsys):
    volatile = {"seconds": 0, "peak_memory_bytes": 0, "auto_stopped": 0}
    found = run_json(capsys, "ks", "--sends", "auto", "--max-states", "600")
    assert found | volatile == run_json(capsys, "ks", "--sends", "2", "--max-states", "600") | volatile


@pytest.mark.slow
def test_auto_stops_at_the_first_violation():
    result = check("rst", reading="RST-1b", sends="auto", time_limit=600)
    assert (result.exit_code, result.bounds["sends"], result.trace.bounds.sends) == (12, 2, 2)


@dataclass(frozen=True)
class SendsOnce(RST):
    waives = ("SendProgress",)

    def send(self, state, message):
        return super().send(state, message) if message.number == 1 else None


@dataclass(frozen=True)
class NeverSends(RST):
    waives = ("SendProgress",)

    def send(self, state, message):
        return None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "verdict", "sends", "reason"),
    [
        ("rst", {"sends_per_process": 1}, "holds", 2, "no larger bound is possible"),
        (SendsOnce, {}, "holds", 3, "a larger bound has no further runs"),
        (NeverSends, {}, "incomplete", 1, "a larger bound has no further runs"),
        ("rst", {"max_states": 10}, "incomplete", 1, "with 2 sends, the limit of 10 states was reached"),
        ("rst", {"max_states": 2}, "incomplete", 1, "the limit of 2 states was reached"),
    ],
)
def test_auto_says_why_it_ends_and_never_holds_vacuously(model, options, verdict, sends, reason):
    result = check(model, processes=2, sends="auto", time_limit=600, **options)
    assert (result.verdict, result.bounds["sends"], result.auto_stopped) == (verdict, sends, reason)


@pytest.mark.slow
def test_auto_is_incomplete_after_ctrl_c(capsys, monkeypatch):
    press_ctrl_c(monkeypatch, lambda monitor, states: states > 200)
    result = run_json(capsys, "rst", "--sends", "auto", "--time-limit", "600")
    assert (result["exit_code"], result["stopped"]) == (3, "interrupted")
    assert (result["bounds"]["sends"], result["completed"]["sends"]) == (3, 2)


@pytest.mark.parametrize(
    "options",
    [{"search": "random"}, {"search": "directed"}, {"engine": "z3"}, {"sizes": True}, {"scenario": "any"}],
    ids=str,
)
def test_auto_is_refused_where_no_bound_is_completed(options):
    with pytest.raises(UsageError, match="--sends"):
        check("rst", sends="auto", **options)


@sweep
@pytest.mark.parametrize(
    ("subject", "max_states"),
    [({"program": NODE}, 1000), ({"replica": toy_replicas.Log, "reload": 0}, 30)],
    ids=["program", "replica"],
)
def test_programs_and_replicas_get_both(subject, max_states):
    stopped, deepest = (check(**subject, sends=sends, max_states=max_states) for sends in (6, "auto"))
    assert (stopped.exit_code, deepest.exit_code) == (3, 0)
    assert stopped.completed["sends"] == deepest.bounds["sends"] >= 2
    assert stopped.completed["verdict"] == "holds"
