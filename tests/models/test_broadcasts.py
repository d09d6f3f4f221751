"""The broadcasts that survive crashes, their classic mistakes, and the model of Partisan's causal labels."""

import shlex
import sys
from pathlib import Path

import pytest

from precede import check
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.search import reduction
from tests.common.oracles.reference_explorer import ReferenceExplorer

CASES = Path(__file__).parents[1] / "cases" / "faults"
CRASH = {"sends": 2, "crash": 1, "partial_sends": True}
BENCHMARK = CRASH | {"self": "network", "property": ["CausalOrder", "Agreement", "Delivery", "Integrity"]}


def list_violations(name: str | None = None, **options: object) -> dict[str, int]:
    """Return the length of the shortest counterexample to each violated property."""
    return {p.name: p.trace_length for p in check(name, **options).result.properties if p.verdict == "violated"}


@pytest.mark.parametrize(
    ("name", "states"), [("flooding", 5626), ("no-waiting", 10_447), ("eager-relay", 79_573), ("majority-echo", 11_590)]
)
def test_a_broadcast_survives_a_crash_within_a_send(name, states):
    result = check(name, **CRASH).result
    assert (result.verdict, result.distinct_states) == ("holds", states)


@pytest.mark.parametrize(
    ("name", "reading", "options", "violations"),
    [
        ("flooding", "FL-1b", {}, {"CausalOrder": 4}),
        ("flooding", "FL-1c", {}, {"CausalOrder": 4}),
        ("flooding", "FL-1a", {"channel": "unordered"}, {"CausalOrder": 3}),
        ("no-waiting", "NW-1b", {"property": ["CausalOrder", "FifoOrder"]}, {"CausalOrder": 4}),
        ("eager-relay", "ER-1b", CRASH | {"sends": 1}, {"Delivery": 4, "Agreement": 4}),
        ("majority-echo", "ME-1b", CRASH | {"sends": 1, "self": "at-send"}, {"Agreement": 2}),
        ("majority-echo", "ME-1c", {"sends": 1, "crash": 1, "partial_sends": False}, {"Delivery": 3}),
        (
            "majority-echo",
            "ME-1a",
            {"sends": 1, "crash": 2, "partial_sends": False, "self": "network"},
            {"Delivery": 4},
        ),
    ],
)
def test_each_mistake_has_its_shortest_counterexample(name, reading, options, violations):
    assert list_violations(name, reading=reading, **{"sends": 2} | options) == violations


def test_partisan_has_the_counterexamples_that_its_erlang_module_repeats():
    order = {"property": ["CausalOrder", "FifoOrder"], "engine": "states"}
    assert list_violations("partisan", **order) == {"CausalOrder": 5, "FifoOrder": 7}
    assert list_violations("partisan", channel="fifo", **order) == {"CausalOrder": 5}
    assert check("partisan", reading="PA-1d", sends=3, **order).holds


def test_partisan_has_the_runs_of_an_independent_model_of_the_same_module():
    options = {"sends": 3, "channel": "fifo", "engine": "states", "property": ["CausalOrder", "Delivery"]}
    ours, other = (
        check(name, **options).result for name in ("partisan", f"{CASES}/own_channel_only.py:OwnChannelOnly")
    )
    assert (ours.distinct_states, ours.transitions) == (other.distinct_states, other.transitions)
    assert ours.properties[0].witness == other.properties[0].witness and ours.properties[0].trace_length == 5


def test_flooding_has_the_states_of_the_reference_explorer():
    bounds = Bounds(3, 2, dests="broadcast", channel="fifo-delivery")
    found, result = ReferenceExplorer(load_model("flooding").model, bounds).explore(), check("flooding", sends=2).result
    assert (result.distinct_states, result.transitions, found.violated) == (len(found.states), found.transitions, {})


def quorum(*words: str) -> str:
    return shlex.join([sys.executable, str(CASES / "quorum.py"), *words])


@pytest.mark.slow
def test_the_built_in_majority_echo_is_decided_with_packets_to_oneself():
    result = check("majority-echo", **BENCHMARK).result
    assert (result.verdict, result.reduced, result.distinct_states) == ("holds", True, 10_633)


@pytest.mark.slow
@pytest.mark.parametrize("words", ["", "loop acks"])
def test_a_program_that_echoes_is_decided(words):
    result = check(program=quorum(*words.split()), **BENCHMARK).result
    assert result.verdict == "holds" and result.reduced


@pytest.mark.slow
@pytest.mark.parametrize("words", ["hasty", "hasty loop acks"])
def test_a_program_without_a_quorum_violates_agreement(words):
    assert list_violations(program=quorum(*words.split()), **BENCHMARK) == {"Agreement": 2}


@pytest.mark.slow
def test_a_bug_on_one_in_billions_of_input_sequences_is_found(tmp_path, monkeypatch):
    """Process 1 delivers again if it hears from the others in one particular order, which a sample would miss."""
    monkeypatch.setattr(reduction, "SHORTENING_STATES", 1000)
    late = """\
    heard = 0 if event["type"] == "init" else heard + 1 if 0 <= heard < 12 and event.get("from") == ORDER[heard] else (
        heard if event["type"] == "send" else -1
    )
    if me == 1 and heard == 12:
        delivered += sorted(done)
    print("""
    source = "ORDER = [3, 2, 1] * 4\n" + (CASES / "quorum.py").read_text().replace("    print(", late)
    (tmp_path / "late.py").write_text(source)
    command = shlex.join([sys.executable, str(tmp_path / "late.py"), "loop", "acks"])
    assert list(list_violations(program=command, **BENCHMARK)) == ["Integrity"]


@pytest.mark.slow
def test_an_opaque_program_with_billions_of_input_sequences_does_not_hold_on_a_sample(tmp_path):
    (tmp_path / "opaque.py").write_text((CASES / "quorum.py").read_text() + "    globals()\n")
    command = shlex.join([sys.executable, str(tmp_path / "opaque.py"), "loop", "acks"])
    result = check(program=command, **BENCHMARK).result
    assert {p.verdict for p in result.properties} == {"incomplete"}
    assert "4,291,716,126 sequences" in result.stopped and "--merge-states" in result.stopped
