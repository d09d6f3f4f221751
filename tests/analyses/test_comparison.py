"""Tests of `precede compare`, which runs two algorithms on the same schedules and finds the shortest run in which their
facts, packet sizes or deliveries differ.

A fact is a record that a message may still be undelivered at a destination. Message 1.2 is the second message of
process 1. The two models are the sides "a" and "b"; `more[side]` describes the cases in which that side has more than
the other. `precede list` describes the models (ks, jang, rst, ...).
"""

import json
import re

import pytest

from precede.checker.analyses.comparison import DELIVERIES, STATE_FACTS, build_product_calls, compare_models
from precede.checker.analyses.product_model import Diverged, ProductModel
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.semantics import Run
from precede.checker.support import formats
from precede.checker.support.errors import UsageError

MODEL_WITHOUT_SIZES = """
from dataclasses import dataclass
from precede.models import Model, Packet, Step


@dataclass(frozen=True)
class Plain(Model):
    def start(self, me, processes):
        return me

    def send(self, state, message):
        return Step(state, tuple(Packet(state, d, message, ()) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return Step(state, delivered=(packet.message,))
"""


def compare_named(a, b, sends=3, readings=((), ()), **more):
    bounds = Bounds(3, sends, **more)
    return compare_models(load_model(a, readings[0]), load_model(b, readings[1]), bounds)


def schedule_lengths(more):
    """Return, for each side, the length of a shortest run in which it has more than the other side, or None."""
    return {side: d.schedule and len(d.schedule) for side, d in more.items()}


def case_counts(more):
    return {side: d.cases for side, d in more.items()}


@pytest.mark.slow
def test_ks_and_jang_carry_the_same_facts_on_every_copy():
    """Jang's control information expresses the same facts as that of KS, although it is counted and encoded differently
    (registry entry J-14)."""
    found = compare_named("ks", "jang")
    assert found.complete and found.copies == 876 and found.distinct_states == 8757
    facts, stored = found.measures["facts"], found.measures[STATE_FACTS]
    assert (facts.count, facts.equal, case_counts(facts.more)) == (876, 876, {"a": 0, "b": 0})
    assert (stored.count, stored.equal) == (2340, 2340)
    assert case_counts(found.exclusive_deliveries) == {"a": 0, "b": 0}
    size = found.measures["bytes"]
    assert (case_counts(size.more), schedule_lengths(size.more)) == ({"a": 876, "b": 0}, {"a": 1, "b": None})
    units = found.measures["units"]
    assert units.equal == 294 and case_counts(units.more) == {"a": 48, "b": 534}
    assert schedule_lengths(units.more) == {"a": 2, "b": 2}


def test_the_printed_guard_of_ks_stores_a_fact_too_many_after_five_steps():
    """Reading KS-2a takes the guard as the paper prints it, and KS-2b is the default. With three multicasts, the extra
    fact appears in a state but not yet in a packet."""
    found = compare_named("ks", "ks", readings=(("KS-2a",), ("KS-2b",)))
    assert schedule_lengths(found.measures[STATE_FACTS].more) == {"a": 5, "b": None}
    assert found.measures[STATE_FACTS].more["a"].explanation.startswith("process ")
    assert "ks (A), not in ks (B)" in found.measures[STATE_FACTS].more["a"].explanation
    assert found.measures["facts"].equal == found.copies
    assert found.first_difference()[:2] == (STATE_FACTS, "a")


def test_ks_and_the_oracle_say_the_same_and_the_oracle_carries_more():
    found = compare_named("ks", "oracle")
    assert found.measures["facts"].equal == found.copies == 876
    assert schedule_lengths(found.measures["bytes"].more) == {"a": 1, "b": 3}
    assert found.measures["bytes"].means[1] > found.measures["bytes"].means[0]


def test_in_unicast_prs_carries_a_fact_that_ks_has_dropped_after_seven_steps():
    found = compare_named("prs", "ks", sends=4, dests="unicast")
    facts = found.measures["facts"]
    assert (facts.equal, case_counts(facts.more), schedule_lengths(facts.more)) == (
        900,
        {"a": 12, "b": 0},
        {"a": 7, "b": None},
    )
    assert facts.more["a"].explanation == "the copy of 1.2 to 2 in prs, not in ks: 1.1 is outstanding at 3"


def test_null_delivers_a_packet_that_rst_delays():
    found = compare_named("rst", "null")
    assert (
        schedule_lengths(found.exclusive_deliveries) == {"a": None, "b": 3}
        and found.exclusive_deliveries["a"].cases == 0
    )
    assert found.exclusive_deliveries["b"].cases == 804
    assert found.exclusive_deliveries["b"].explanation == "null delivers the copy of 1.2 to 3, rst makes it wait"
    assert found.measures["facts"] is None and found.measures[STATE_FACTS] is None
    assert found.first_difference()[:2] == (DELIVERIES, "b")
    run = Run(found.calls, found.calls.bounds)
    taken = [run.apply(event) for event in found.exclusive_deliveries["b"].schedule]
    assert taken[-1].wrong == {"CausalOrder"}


def test_swapping_the_models_swaps_the_differences():
    one, other = compare_named("rst", "null", sends=2), compare_named("null", "rst", sends=2)
    assert case_counts(one.exclusive_deliveries) == {
        side: d.cases for side, d in zip("ba", other.exclusive_deliveries.values(), strict=True)
    }
    assert one.measures["bytes"].means == other.measures["bytes"].means[::-1]


@pytest.mark.slow
def test_the_joint_runs_are_those_that_both_allow():
    """A plain search of runs must find the same states, packets and diverged processes."""
    bounds = Bounds(3, 2)
    calls = build_product_calls(load_model("rst"), load_model("null"), bounds)
    assert isinstance(calls.model, ProductModel)
    copies, diverged, seen = set(), set(), set()
    pending_schedules = [()]
    while pending_schedules:
        schedule = pending_schedules.pop()
        run = Run(calls, bounds)
        for event in schedule:
            run.apply(event)
        if run.global_state() in seen:
            continue
        seen.add(run.global_state())
        copies |= {transit[:2] for transit in run.in_transit.values()}
        diverged |= {local[:2] for local in run.locals.values() if isinstance(local.state, Diverged)}
        pending_schedules += [(*schedule, event) for event in run.enabled()]
    found = compare_named("rst", "null", sends=2)
    assert (found.copies, found.distinct_states) == (len(copies), len(seen))
    assert found.exclusive_deliveries["b"].cases == len(diverged) > 0


@pytest.mark.slow
def test_with_fifo_channels_deliveries_are_found_but_not_counted():
    found = compare_named("rst", "null", channel="fifo")
    assert found.exclusive_deliveries["b"].cases is None and schedule_lengths(found.exclusive_deliveries)["b"] > 3
    assert found.measures["bytes"].equal == 0


@pytest.mark.parametrize(("a", "b"), [("sa", "ks"), ("ks", "centralised"), ("rst", "gk")])
def test_what_cannot_be_run_side_by_side_is_refused(a, b):
    with pytest.raises(UsageError, match="step by step"):
        compare_named(a, b)


@pytest.mark.parametrize("more", [{"losses": 1}, {"channel": "rendezvous"}, {"self_addressed": "at-send"}])
def test_faults_and_joint_steps_are_refused(more):
    with pytest.raises(UsageError, match="no faults"):
        compare_named("ks", "jang", **more)


def test_a_model_without_facts_and_sizes_is_compared_by_its_deliveries(tmp_path):
    file = tmp_path / "plain.py"
    file.write_text(MODEL_WITHOUT_SIZES)
    found = compare_named(f"{file}:Plain", "null", sends=2)
    assert found.measures["facts"] is None and found.estimated == {"units", "bytes"} and found.complete
    assert found.measures["bytes"].means == (0, 0) and found.first_difference() is None


def test_a_stopped_comparison_is_incomplete():
    found = compare_models(load_model("ks"), load_model("jang"), Bounds(3, 4), limits=Limits(states=100))
    assert not found.complete and "100 states" in found.stopped


def test_the_command_prints_writes_and_traces_a_difference(capsys, tmp_path):
    trace = tmp_path / "x.json"
    arguments = ("compare", "rst", "null", "--sends", "2", "--trace", str(trace))
    assert run([*arguments, "--json", "-"]) == 0
    document = json.loads(capsys.readouterr().out)
    expected = {path for path in formats.COMPARE.fields if "." not in path}
    assert set(document) == expected | {"format", "version"}
    for path in ("deliveries", "bytes", "bytes.more_a", "deliveries.more_b", "a", "bounds"):
        value = document
        for name in path.split("."):
            value = value[name]
        below = {field.removeprefix(f"{path}.") for field in formats.COMPARE.fields if field.startswith(f"{path}.")}
        absent = {"partial_sends"}  # while sends are atomic
        assert set(value) == {name for name in below if "." not in name} - absent, path
    assert document["facts"] is None
    steps = document["deliveries"]["more_b"]["steps"]
    assert len(steps) == 3 and steps[-1] == "receive 1.2 at 3"
    assert [step["label"] for step in json.loads(trace.read_text())["steps"]] == steps
    assert run(["trace", "show", str(trace)]) == 0
    assert "found by precede compare" in capsys.readouterr().out
    assert run(["trace", "replay", str(trace)]) == 2
    assert capsys.readouterr().err == "precede: this needs a run of one model, but the trace is a comparison of two\n"
    assert run([*arguments[:5]]) == 0
    out = capsys.readouterr().out
    assert re.search(r"^  facts +not applicable$", out, re.MULTILINE) and "deliveries, B more, 3 steps" in out
    assert run(["compare", "ks", "jang", "--max-states", "50"]) == 3


def test_the_command_picks_a_common_workload_and_refuses_unsupported_models(capsys):
    assert run(["compare", "ks", "bss", "--sends", "1", "--json", "-"]) == 0
    assert json.loads(capsys.readouterr().out)["bounds"]["dests"] == "broadcast"
    assert run(["compare", "sa", "ks"]) == 2
    assert "step by step" in capsys.readouterr().err


def test_the_output_warns_if_neither_model_ever_delivers(tmp_path, capsys):
    (tmp_path / "deaf.py").write_text(
        "from precede.models.rst import RST\nclass Deaf(RST):\n    def receive(self, state, packet): return None\n"
    )
    deaf = f"{tmp_path / 'deaf.py'}:Deaf"
    assert run(["compare", deaf, deaf, "--sends", "1"]) == 3
    assert "neither of the two ever delivers a message" in " ".join(capsys.readouterr().out.split())
