"""Tests of guided random search: it finds planted and known bugs with up to five processes, and the
same seed gives the same runs.

A walk is one random run. A replay reports "there" if the violation is reproduced.
"""

import json
import os
import signal
import subprocess
import sys
from itertools import islice
from pathlib import Path
from random import Random
from typing import Any

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.result import Event
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.violations import is_violated_in_state
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.search.directed.call_cache import CachedCalls
from precede.checker.search.directed.driver import SeekResult, find_violations, format_report
from precede.checker.search.directed.minimization import shrink_trace
from precede.checker.search.directed.walks import Walk, draw_biases
from precede.checker.search.explicit.explore import explore
from tests.common.support.platforms import needs_posix

COMMON = Path(__file__).parents[2] / "common" / "fixtures"
PLANTED = COMMON / "planted_bugs.py"
MODELS = COMMON / "toy_models.py"


def make_bounds(model: str, processes: int, sends: int, readings: tuple[str, ...] = (), **bounds: Any) -> Bounds:
    kind = load_model(model, readings).model
    return Bounds(processes, sends, **({"dests": kind.load, "channel": kind.channel} | bounds))


def run_search(
    model: str, bounds: Bounds, property: str, *, readings: tuple[str, ...] = (), settings: tuple[str, ...] = (),
    seed: int = 0, runs: int = 4000,
) -> SeekResult:  # fmt: skip
    loaded = load_model(model, readings, settings)
    return find_violations(loaded, bounds, select_properties([property], loaded.model, model), runs=runs, seed=seed)


@pytest.mark.every_change
@pytest.mark.parametrize(
    ("name", "property", "said"),
    [
        ("Deaf", "CausalOrder", "nothing was checked in 5 runs"),
        ("Deaf", "NoNeedlessDelay", "nothing violated in 5 runs"),
        ("Anywhere", "Integrity", "nothing violated in 5 runs"),
    ],
)
def test_runs_without_a_delivery_are_no_evidence_for_an_order_of_deliveries(
    name: str, property: str, said: str, tmp_path: Path
) -> None:
    """`Deaf` never receives, so its runs say nothing about causal order, and the report must say so."""
    file = tmp_path / "deaf.py"
    file.write_text(
        "from precede.models import Model, Packet, Step\n\n"
        "class Deaf(Model):\n"
        "    def start(self, me, processes): return me\n"
        "    def send(self, state, m): return Step(state, tuple(Packet(m.sender, d, m, ()) for d in sorted(m.dests)))\n"
        "    def receive(self, state, packet): return None\n\n"
        "class Anywhere(Deaf):\n"
        "    def receive(self, state, packet): return Step(state, delivered=(packet.message,))\n"
    )
    found = run_search(f"{file}:{name}", Bounds(3, 1), property, runs=5)
    assert (found.verdict, found.exit_code) == (("violated", 12) if found.violations else ("incomplete", 3))
    if not found.violations:
        assert said in "\n".join(format_report(found))
    assert (found.as_json()["deliveries"] == 0) == (name == "Deaf")


@pytest.mark.parametrize(
    ("name", "processes", "sends", "after"),
    [
        ("Capped", 3, 6, {(2, 5), (3, 5)}),
        pytest.param("Hasty", 4, 6, {(2, 5), (3, 5)}, marks=pytest.mark.slow),
        pytest.param("Tired", 5, 6, {(5, 4)}, marks=pytest.mark.slow),
    ],
)
def test_a_planted_bug_is_found_and_shrunk(name: str, processes: int, sends: int, after: set[tuple[int, int]]) -> None:
    """The bug does not show with three processes and three sends. `after` has the allowed shrunk (processes, sends)."""
    model = f"{PLANTED}:{name}"
    small = make_bounds(model, 3, 3)
    calls = ModelCalls(load_model(model), small)
    assert explore(calls, small, ("CausalOrder",)).verdict == "holds"
    # With seed 0, Tired fails on a chain that passes one process twice, of which no send can be left out.
    result = run_search(model, make_bounds(model, processes, sends), "CausalOrder", seed=1 if name == "Tired" else 0)
    found = result.violations["CausalOrder"]
    assert (found.trace.bounds.processes, found.trace.bounds.sends) in after
    assert replay(found.trace, model).violation == "there"


@pytest.mark.slow(
    "0-ks-differences-readings3-settings3-processes=5, sends=6, channel=fifo-CausalOrder",
    "0-chains-two-readings4-settings4-processes=5, sends=6-CausalOrder",
    "0-sa-readings6-settings6-processes=4, sends=5, dests=unicast, channel=fifo-CausalOrder",
    "1-ks-lookahead-readings2-settings2-processes=5, sends=6-CausalOrder",
    "1-ks-differences-readings3-settings3-processes=5, sends=6, channel=fifo-CausalOrder",
    "1-chains-two-readings4-settings4-processes=5, sends=6-CausalOrder",
    "1-sa-readings6-settings6-processes=4, sends=5, dests=unicast, channel=fifo-CausalOrder",
    "0-ks-lookahead-readings2-settings2-processes=5, sends=6-CausalOrder",
    "1-ks-readings0-settings0-processes=5, sends=6-Minimality",
)
@pytest.mark.parametrize(
    ("model", "readings", "settings", "bounds", "property"),
    [
        ("ks", ("KS-2a",), (), Bounds(5, 6), "Minimality"),
        ("ks", ("KS-6c",), (), Bounds(5, 6), "CausalOrder"),
        ("ks-lookahead", ("KS-3a",), (), Bounds(5, 6), "CausalOrder"),
        ("ks-differences", ("KS-8a",), (), Bounds(5, 6, channel="fifo"), "CausalOrder"),
        ("chains-two", (), (), Bounds(5, 6), "CausalOrder"),
        ("rst", ("RST-2b",), (), Bounds(5, 6), "CausalOrder"),
        ("sa", ("SA-6b",), ("K=1",), Bounds(4, 5, dests="unicast", channel="fifo"), "CausalOrder"),
        ("gk", (), (), Bounds(4, 6), "CausalOrder"),
    ],
)
@pytest.mark.parametrize("seed", [0, 1])
def test_violated_readings_are_found_among_five_processes(
    model: str, readings: tuple[str, ...], settings: tuple[str, ...], bounds: Bounds, property: str, seed: int
) -> None:
    result = run_search(model, bounds, property, readings=readings, settings=settings, seed=seed)
    assert result.verdict == "violated"
    trace = result.violations[property].trace
    assert replay(trace).violation == "there"
    assert trace.bounds.processes <= 4


@pytest.mark.slow
def test_finding_no_violation_gives_the_verdict_incomplete() -> None:
    result = find_violations(load_model("ks"), Bounds(4, 5), ("CausalOrder", "Minimality", "Delivery"), runs=200)
    assert (result.verdict, result.exit_code, result.violations) == ("incomplete", 3, {})
    assert result.statistics.stopped == "all 200 runs are done"


def test_a_loss_leaves_a_message_undelivered() -> None:
    result = find_violations(load_model("ks"), Bounds(4, 4, losses=1), ("Delivery",), runs=500)
    assert result.exit_code == 11
    trace = result.violations["Delivery"].trace
    assert [step.kind for step in trace.steps] == ["send", "lose"]


@pytest.mark.parametrize(
    "model",
    [
        "rst",
        "gk",
        "mattern-fuenfrocken",
        "separators",
        "ks@any",
        pytest.param("serialised-multicast", marks=pytest.mark.slow),
    ],
)
def test_cached_and_uncached_model_calls_give_the_same_walks(model: str) -> None:
    """Caching the model's return values changes neither the schedule of a walk nor its violations."""
    loaded, properties = load_model(model), ("CausalOrder", "Integrity", "Delivery", "NoNeedlessDelay")
    bounds = make_bounds(model, 4, 5)
    cached_calls = CachedCalls(loaded, bounds)
    for seed in range(8):
        walks = [
            run_walk(calls, bounds, properties, seed) for calls in (cached_calls, ModelCalls(load_model(model), bounds))
        ]
        assert walks[0].schedule == walks[1].schedule and walks[0].violations == walks[1].violations


@pytest.mark.parametrize(
    ("model", "reading", "property"),
    [
        ("ks", "KS-6c", "Minimality"), ("prs", "PRS-2a", "Minimality"), ("ks", "KS-32b", "NoNeedlessDelay"),
        ("rst", "RST-5b", "NoNeedlessDelay"), ("ks@oldest", "KS-2b", "NoNeedlessDelay"),
    ],
)  # fmt: skip
def test_a_violation_is_seen_at_the_step_that_makes_it(model: str, reading: str, property: str) -> None:
    loaded, bounds = load_model(model, [reading]), make_bounds(model, 4, 5)
    seen = 0
    for seed in range(15):
        walk = run_walk(CachedCalls(loaded, bounds), bounds, (property,), seed)
        assert walk.violations.get(property) == first_violation_step(loaded, bounds, tuple(walk.schedule), property)
        seen += property in walk.violations
    assert seen, "the walks are too few to show anything"


def run_walk(calls: ModelCalls, bounds: Bounds, properties: tuple[str, ...], seed: int) -> Walk:
    choose = Random(seed)
    walk = Walk(Run(calls, bounds), Monitor(properties), draw_biases(bounds, choose), choose)
    walk.execute()
    return walk


def first_violation_step(loaded: Any, bounds: Bounds, schedule: tuple[Event, ...], property: str) -> int | None:
    """Return the number of steps to the first state that fails a full check of the property, or None."""
    replayed_run = Run(ModelCalls(loaded, bounds), bounds)
    for number, event in enumerate(schedule, 1):
        replayed_run.apply(event)
        if is_violated_in_state(replayed_run, property):
            return number
    return None


COMMAND = "import sys; from precede.checker.cli import run; sys.exit(run(sys.argv[1:]))"


@pytest.mark.slow
def test_a_seed_gives_the_same_runs_everywhere(tmp_path: Path) -> None:
    """The results are equal under two hash seeds, although these change the iteration order of sets of strings."""
    answers = []
    for hashing in ("1", "2"):
        done = subprocess.run(
            [sys.executable, "-c", COMMAND, "check", "ks", "--search=directed", "--reading=KS-2a",
             "--processes", "4", "--sends", "5",
             "--runs", "150", "--seed", "7", "--json", "-"],
            env=os.environ | {"PYTHONHASHSEED": hashing}, capture_output=True, text=True, check=False,
        )  # fmt: skip
        answer = json.loads(done.stdout)
        del answer["seconds"], answer["properties"]["Minimality"]["seconds"]
        answers.append(answer)
    assert answers[0] == answers[1]
    assert answers[0]["properties"]["Minimality"]["run"] is not None
    assert answers[0]["runs"] == 150


def test_the_trace_can_be_replayed_and_made_smaller_by_exploration(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = str(tmp_path / "x.json")
    asked = [
        "check",
        "--search",
        "directed",
        "rst",
        "--reading",
        "RST-1b",
        "--processes",
        "5",
        "--sends",
        "6",
        "--property",
        "CausalOrder",
    ]
    assert run([*asked, "--trace", file]) == 12
    out = capsys.readouterr().out
    assert "made smaller" in out and "3 processes, 2 sends, 4 steps" in out and f"trace written to {file}" in out
    trace = read_trace(file)
    assert replay(trace).same and trace.source == "precede check --search directed"
    small = shrink_trace(load_model("rst", ["RST-1b"]), trace, "CausalOrder", explore_seconds=60)
    assert small.verdict == "proved smallest"


@needs_posix
def test_ctrl_c_and_the_time_limit_end_a_search_cleanly(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["check", "--search", "directed", "ks", "--time-limit", "0.3"]) == 3
    assert "the time limit of 0.3 s was reached" in capsys.readouterr().out
    calls = iter(range(10**9))
    take = Walk.execute

    def interrupted(walk: Walk, *arguments: Any, **named: Any) -> None:
        if next(calls) == 20:
            os.kill(os.getpid(), signal.SIGINT)
        take(walk, *arguments, **named)

    monkeypatch.setattr(Walk, "execute", interrupted)
    assert run(["check", "--search", "directed", "ks"]) == 3
    assert "the search ended: interrupted" in capsys.readouterr().out


def test_different_seeds_give_different_runs() -> None:
    bounds = Bounds(4, 5)
    walks = [run_walk(CachedCalls(load_model("ks"), bounds), bounds, (), seed) for seed in range(30)]
    assert len({tuple(walk.schedule) for walk in islice(walks, 30)}) == 30
