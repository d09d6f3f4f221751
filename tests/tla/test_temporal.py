"""Tests of TLC's further modes against the Python models: refinement, liveness, symmetry, coverage, random walks."""

from __future__ import annotations

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.result import Counterexample
from precede.checker.core.trace import record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.search.explicit import explore, iter_full_states
from precede.checker.tlc import (
    Simulation,
    TlcResult,
    compare_orbits,
    compare_results,
    list_temporal_formulas,
    run_tlc,
    runner,
    trace_to_schedule,
)
from tla_runs import calls_of, needs_java

pytestmark = needs_java

TWO_SENDS = Bounds(processes=3, sends=2)
SELF_ADDRESSED = Bounds(processes=2, sends=2, self_addressed="network")


def tlc(model: str, bounds: Bounds, readings: str, properties: tuple[str, ...], **options) -> TlcResult:
    return run_tlc(model, load_model(model, readings.split()).readings, bounds, properties, **options)


def replay_counterexample(model: str, bounds: Bounds, readings: str, theirs: TlcResult) -> str:
    """Replay TLC's counterexample on the Python model; return "there" or "gone" for the violation."""
    calls = calls_of(model, readings, bounds)
    schedule = trace_to_schedule(calls, bounds, theirs.trace, theirs.loop)
    assert len(schedule) == theirs.trace_length
    witness = Counterexample(schedule, "", loop=theirs.loop)
    return replay(record_trace(calls, bounds, schedule, property=theirs.violated_property, witness=witness)).violation


def test_a_correct_algorithm_implements_causal_multicast_and_delivers_everything():
    bounds = Bounds(processes=3, sends=2, dests="unicast")
    theirs = tlc("rst", bounds, "", ("CausalOrder",), temporal=list_temporal_formulas("rst"), coverage=True)
    assert (theirs.verdict, theirs.temporal) == ("holds", ("ImplementsCausalMulticast", "EveryMessageIsDelivered"))
    ours = explore(calls_of("rst", "", bounds), bounds, ("CausalOrder", "Delivery"))
    assert all(row.equal for row in compare_results(ours, theirs))
    assert theirs.coverage is not None
    assert [(count.action, count.never) for count in theirs.coverage] == [
        ("Init", False), ("Send", False), ("SendAndDeliverOwn", True), ("Receive", False),
    ]  # fmt: skip
    assert sum(count.states or 0 for count in theirs.coverage) == theirs.distinct_states


@pytest.mark.sweep
def test_an_algorithm_that_loses_causal_order_does_not_implement_causal_multicast():
    theirs = tlc("rst", TWO_SENDS, "RST-1c", (), temporal=list_temporal_formulas("rst"))
    assert (theirs.violated, theirs.violated_property) == ("ImplementsCausalMulticast", "CausalOrder")
    assert (theirs.exit_code, theirs.trace_length, theirs.loop) == (12, 4, None)
    ours = explore(calls_of("rst", "RST-1c", TWO_SENDS), TWO_SENDS, ("CausalOrder", "Delivery"))
    rows = {row.what: row.equal for row in compare_results(ours, theirs)}
    assert rows["verdict"] and rows["violated first"] and rows["trace length"]
    assert replay_counterexample("rst", TWO_SENDS, "RST-1c", theirs) == "there"


@pytest.mark.sweep
def test_a_deadlock_gives_a_finite_liveness_counterexample():
    theirs = tlc("rst", SELF_ADDRESSED, "RST-3c", ("CausalOrder",), temporal=list_temporal_formulas("rst"))
    assert (theirs.violated, theirs.exit_code, theirs.loop) == ("EveryMessageIsDelivered", 11, None)
    ours = explore(calls_of("rst", "RST-3c", SELF_ADDRESSED), SELF_ADDRESSED, ("CausalOrder", "Delivery"))
    rows = {row.what: row.equal for row in compare_results(ours, theirs)}
    assert rows["verdict"] and rows["trace length"] is None
    assert replay_counterexample("rst", SELF_ADDRESSED, "RST-3c", theirs) == "there"


def test_without_fairness_of_each_step_a_token_goes_round_for_ever(monkeypatch):
    """The Python model assumes fairness of each step, so it replays the run but finds it unfair."""
    write = runner.write_specification

    def weakened(folder, model, cfg):
        write(folder, model, cfg)
        source = folder / "SerialisedBroadcast.tla"
        text = source.read_text()
        assert "[][Next]_vars /\\ Fairness" in text
        source.write_text(text.replace("[][Next]_vars /\\ Fairness", "[][Next]_vars /\\ WF_vars(Next)"))

    monkeypatch.setattr(runner, "write_specification", weakened)
    bounds = Bounds(processes=2, sends=1, dests="broadcast")
    theirs = tlc("serialised-broadcast", bounds, "", (), temporal=("EveryMessageIsDelivered",))
    assert (theirs.violated_property, theirs.exit_code) == ("Delivery", 13)
    assert theirs.loop is not None and theirs.trace_length > theirs.loop + 1
    assert replay_counterexample("serialised-broadcast", bounds, "", theirs) == "gone"


@pytest.mark.sweep
def test_the_symmetry_orbits_of_tlc_cover_all_states_of_the_engine(tmp_path):
    dump = tmp_path / "states.dump"
    theirs = tlc("jang", TWO_SENDS, "", ("CausalOrder", "Delivery"), symmetry=True, dump=dump)
    calls = calls_of("jang", "", TWO_SENDS)
    sets = compare_orbits("jang", iter_full_states(calls, TWO_SENDS), dump)
    assert sets.equal and (sets.common, sets.orbits) == (484, 88) and theirs.distinct_states == 88
    rows = {
        row.what: row.equal for row in compare_results(explore(calls, TWO_SENDS, ("CausalOrder", "Delivery")), theirs)
    }
    assert rows == {"verdict": True, "distinct states": None, "transitions": None, "depth": True}


@pytest.mark.sweep
def test_with_symmetry_a_counterexample_replays_and_is_shortest():
    theirs = tlc("rst", TWO_SENDS, "RST-1c", ("CausalOrder",), symmetry=True)
    assert (theirs.violated, theirs.trace_length) == ("CausalOrder", 4)
    assert replay_counterexample("rst", TWO_SENDS, "RST-1c", theirs) == "there"


@pytest.mark.parametrize(
    ("readings", "verdict", "code"),
    [pytest.param("", "incomplete", 3, marks=pytest.mark.sweep), ("RST-1c", "violated", 12)],
)
def test_random_walks_find_a_violation_or_prove_nothing(readings, verdict, code):
    bounds = Bounds(processes=3, sends=4)
    theirs = tlc("rst", bounds, readings, ("CausalOrder",), simulate=Simulation(500, 30, 3), coverage=True)
    assert (theirs.verdict, theirs.exit_code) == (verdict, code)
    assert theirs.coverage is not None and any(count.taken for count in theirs.coverage)
    if theirs.trace:
        assert replay_counterexample("rst", bounds, readings, theirs) == "there"
