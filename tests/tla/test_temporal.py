"""Tests of TLC's further modes against the Python models: refinement, liveness, symmetry, coverage, random walks.

RST-1c and RST-3c are readings (interpretations of ambiguous steps of the paper) under which the model `rst` is faulty:
the first violates causal order, and the second deadlocks on self-addressed messages. An orbit is a set of states that
differ only by a renaming of processes.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.result import Counterexample
from precede.checker.core.trace import record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.search.explicit.explore import explore
from precede.checker.tlc.common.process import Simulation
from precede.checker.tlc.cross_check import runner
from precede.checker.tlc.cross_check.comparison import compare_orbits, compare_results
from precede.checker.tlc.cross_check.replay import trace_to_schedule
from precede.checker.tlc.cross_check.result import TlcResult
from precede.checker.tlc.cross_check.runner import list_temporal_formulas, run_tlc
from tests.common.support.tla_runs import calls_of, needs_java

pytestmark = needs_java

TWO_SENDS = Bounds(processes=3, sends=2)
SELF_ADDRESSED = Bounds(processes=2, sends=2, self_addressed="network")


def tlc(model: str, bounds: Bounds, readings: str, properties: tuple[str, ...], **options) -> TlcResult:
    return run_tlc(model, load_model(model, readings.split()).readings, bounds, properties, **options)


def replay_counterexample(model: str, bounds: Bounds, readings: str, tlc_result: TlcResult) -> str:
    """Replay TLC's counterexample on the Python model. Return "there" if the violation is reproduced, else "gone"."""
    calls = calls_of(model, readings, bounds)
    schedule = trace_to_schedule(calls, bounds, tlc_result.trace, tlc_result.loop)
    assert len(schedule) == tlc_result.trace_length
    witness = Counterexample(schedule, "", loop=tlc_result.loop)
    return replay(
        record_trace(calls, bounds, schedule, property=tlc_result.violated_property, witness=witness)
    ).violation


@pytest.mark.slow
def test_a_correct_algorithm_implements_causal_multicast_and_delivers_everything():
    bounds = Bounds(processes=3, sends=2, dests="unicast")
    tlc_result = tlc("rst", bounds, "", ("CausalOrder",), temporal=list_temporal_formulas("rst"), coverage=True)
    assert (tlc_result.verdict, tlc_result.temporal) == (
        "holds",
        ("ImplementsCausalMulticast", "EveryMessageIsDelivered"),
    )
    ours = explore(calls_of("rst", "", bounds), bounds, ("CausalOrder", "Delivery"))
    assert all(row.equal for row in compare_results(ours, tlc_result))
    assert tlc_result.coverage is not None
    assert [(count.action, count.never) for count in tlc_result.coverage] == [
        ("Init", False), ("Send", False), ("SendAndDeliverOwn", True), ("Receive", False),
    ]  # fmt: skip
    assert sum(count.states or 0 for count in tlc_result.coverage) == tlc_result.distinct_states


@pytest.mark.external
def test_an_algorithm_that_loses_causal_order_does_not_implement_causal_multicast():
    tlc_result = tlc("rst", TWO_SENDS, "RST-1c", (), temporal=list_temporal_formulas("rst"))
    assert (tlc_result.violated, tlc_result.violated_property) == ("ImplementsCausalMulticast", "CausalOrder")
    assert (tlc_result.exit_code, tlc_result.trace_length, tlc_result.loop) == (12, 4, None)
    ours = explore(calls_of("rst", "RST-1c", TWO_SENDS), TWO_SENDS, ("CausalOrder", "Delivery"))
    rows = {row.what: row.equal for row in compare_results(ours, tlc_result)}
    assert rows["verdict"] and rows["violated first"] and rows["trace length"]
    assert replay_counterexample("rst", TWO_SENDS, "RST-1c", tlc_result) == "there"


@pytest.mark.external
def test_a_deadlock_gives_a_finite_liveness_counterexample():
    tlc_result = tlc("rst", SELF_ADDRESSED, "RST-3c", ("CausalOrder",), temporal=list_temporal_formulas("rst"))
    assert (tlc_result.violated, tlc_result.exit_code, tlc_result.loop) == ("EveryMessageIsDelivered", 11, None)
    ours = explore(calls_of("rst", "RST-3c", SELF_ADDRESSED), SELF_ADDRESSED, ("CausalOrder", "Delivery"))
    rows = {row.what: row.equal for row in compare_results(ours, tlc_result)}
    assert rows["verdict"] and rows["trace length"] is None
    assert replay_counterexample("rst", SELF_ADDRESSED, "RST-3c", tlc_result) == "there"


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
    tlc_result = tlc("serialised-broadcast", bounds, "", (), temporal=("EveryMessageIsDelivered",))
    assert (tlc_result.violated_property, tlc_result.exit_code) == ("Delivery", 13)
    assert tlc_result.loop is not None and tlc_result.trace_length > tlc_result.loop + 1
    assert replay_counterexample("serialised-broadcast", bounds, "", tlc_result) == "gone"


@pytest.mark.external
def test_the_symmetry_orbits_of_tlc_cover_all_states_of_the_engine(tmp_path):
    dump = tmp_path / "states.dump"
    tlc_result = tlc("jang", TWO_SENDS, "", ("CausalOrder", "Delivery"), symmetry=True, dump=dump)
    calls = calls_of("jang", "", TWO_SENDS)
    sets = compare_orbits("jang", iter_full_states(calls, TWO_SENDS), dump)
    assert sets.equal and (sets.common, sets.orbits) == (484, 88) and tlc_result.distinct_states == 88
    rows = {
        row.what: row.equal
        for row in compare_results(explore(calls, TWO_SENDS, ("CausalOrder", "Delivery")), tlc_result)
    }
    assert rows == {"verdict": True, "distinct states": None, "transitions": None, "depth": True}


@pytest.mark.external
def test_with_symmetry_a_counterexample_replays_and_is_shortest():
    tlc_result = tlc("rst", TWO_SENDS, "RST-1c", ("CausalOrder",), symmetry=True)
    assert (tlc_result.violated, tlc_result.trace_length) == ("CausalOrder", 4)
    assert replay_counterexample("rst", TWO_SENDS, "RST-1c", tlc_result) == "there"


@pytest.mark.parametrize(
    ("readings", "verdict", "code"),
    [pytest.param("", "incomplete", 3, marks=pytest.mark.external), ("RST-1c", "violated", 12)],
)
def test_random_walks_find_a_violation_or_prove_nothing(readings, verdict, code):
    bounds = Bounds(processes=3, sends=4)
    tlc_result = tlc("rst", bounds, readings, ("CausalOrder",), simulate=Simulation(500, 30, 3), coverage=True)
    assert (tlc_result.verdict, tlc_result.exit_code) == (verdict, code)
    assert tlc_result.coverage is not None and any(count.taken for count in tlc_result.coverage)
    if tlc_result.trace:
        assert replay_counterexample("rst", bounds, readings, tlc_result) == "there"
