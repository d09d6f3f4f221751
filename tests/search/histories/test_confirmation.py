"""Tests of how the histories engine handles over-approximation.

The histories engine computes the reachable process states and packets without building global states, and pairs them by
their causal pasts. Its fixed point (the closure) can contain states that no run reaches, above all with light pasts, a
coarser abstraction than full ones. So it must confirm each violation, model error and labelled step with a real run,
and may call a counterexample shortest only if that is known. A labelled step is a line of a model with a comment such
as `# W1`, whose executions are counted.
"""

import json
from pathlib import Path
from typing import Any

import pytest

from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem, SearchOptions
from precede.checker.search import dispatch
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.steps.abstraction_levels import FULL, LIGHT
from precede.checker.search.histories import confirmation, explore_histories
from precede.checker.support.errors import ModelError, UsageError

TWO_WAYS = '''
"""Process 1 sends in two ways that leave it in the same state. 2 takes only the first; 3, once 2 has told it of that,
goes wrong if it gets the other, which no run brings."""

from precede.models import Message, Model, Packet, Step


class Sure(Model):
    """As below, but the author is sure that 3 never gets the other copy, and asserts it."""

    def start(self, me, processes):
        return TwoWays().start(me, processes)

    def send(self, state, message):
        return TwoWays().send(state, message)

    def receive(self, state, packet):
        step = TwoWays().receive(state, packet)
        assert step is None or step.state[1] != "wrong", "the other copy"
        return step


class TwoWays(Model):
    def start(self, me, processes):
        return (me, "", ())

    def send(self, state, message):
        me, told, got = state
        for way in ("AB" if me == 1 else "A"):
            packets = (Packet(me, d, message, (way, (1, 1) in got)) for d in sorted(message.dests))
            yield Step(state, tuple(packets))

    def receive(self, state, packet):
        me, told, got = state
        way, knows = packet.control
        first = packet.message.sender == 1
        if me == 2 and first and way != "A":
            return None
        if me == 3 and knows and (1, 1) in got:
            return None
        told = told or ("told" if knows else "")
        if me == 3 and first and told == "told":
            if way != "B":
                return None
            told = "wrong"  # W1
        return Step((me, told, (*got, packet.message[:2])), delivered=(packet.message,))

    def state_facts(self, state):
        return frozenset()

    def packet_facts(self, packet):
        return frozenset()


def never_wrong(state):
    return state[1] != "wrong"
'''
"""The source of models with a state "wrong" that the closure contains but no run reaches.

P1's message has two variants, A and B. P2 accepts only A. P3 goes wrong if it receives B after hearing that P2 has
received the message, which cannot happen in one run.
"""

SURE_OF_KS = """
from precede.models.ks import KS


class Sure(KS):
    claims = ("CausalOrder",)

    def receive(self, state, packet):
        step = super().receive(state, packet)
        assert step is None or packet.message.number > state.SR[packet.sender - 1], "out of order"
        return step
"""
"""The source of a version of the model `ks` that asserts that each sender's messages are delivered in order."""

RULES = """
def fine(state):
    return True


def never_sent(before, after):
    return before == after


def few(state):
    return sum(state.SENT[state.j - 1]) < 3 and sum(state.DELIV) < 2
"""
"""The source of three user properties for the model `rst`: `fine` always holds, `never_sent` forbids any change of
state, and `few` limits the sum of a process's own row of SENT to 2 and its deliveries to 1."""


@pytest.fixture
def two_ways(tmp_path: Path) -> Path:
    path = tmp_path / "two_ways.py"
    path.write_text(TWO_WAYS, encoding="utf-8")
    return path


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    path = tmp_path / "rules.py"
    path.write_text(RULES, encoding="utf-8")
    return path


def run_for_json(capsys: pytest.CaptureFixture[str], *arguments: str) -> dict[str, Any]:
    run(["check", *arguments, "--json", "-"])
    document: dict[str, Any] = json.loads(capsys.readouterr().out)
    return document


@pytest.mark.every_change
def test_nondeterministic_sends_give_an_over_approximation_and_a_note(
    two_ways: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    asked = [f"{two_ways}:TwoWays", "--sends", "2", "--property", f"{two_ways}:never_wrong", "--property", "Minimality"]
    histories = run_for_json(capsys, *asked, "--engine", "histories")
    states = run_for_json(capsys, *asked, "--engine", "states")
    assert histories["local_states"] > states["local_states"]
    assert any("several copies" in note and "counts may be too large" in note for note in histories["notes"])
    assert histories["properties"][f"{two_ways}:never_wrong"]["verdict"] == "incomplete"
    assert states["properties"][f"{two_ways}:never_wrong"]["verdict"] == "holds"


def test_an_undecided_property_is_named_after_a_finished_search(
    two_ways: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    name = f"{two_ways}:never_wrong"
    run(["check", f"{two_ways}:TwoWays", "--sends", "2", "--property", name, "--engine", "histories"])
    assert f"incomplete: {name} left open" in capsys.readouterr().out


def test_a_labelled_step_that_no_run_takes_counts_as_never_taken(two_ways: Path) -> None:
    bounds = Bounds(3, 2)
    calls = ModelCalls(load_model(f"{two_ways}:TwoWays"), bounds)
    for weight in (LIGHT, FULL):
        result = explore_histories(calls, bounds, ("Integrity",), weight=weight)
        assert result.labels is not None and [(label.label, label.fired) for label in result.labels] == [("W1", 0)]
        assert any("no real run was found that confirms them: W1" in note for note in result.notes)
    states = explore(ModelCalls(load_model(f"{two_ways}:TwoWays"), bounds), bounds, ("Integrity",))
    assert states.labels is not None and states.labels[0].fired == 0


@pytest.mark.parametrize("drawn", [0, 40])
def test_labelled_steps_are_confirmed_with_and_without_random_runs(drawn: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """`drawn` is the most random runs that the confirmation may take."""
    monkeypatch.setattr(confirmation, "MAX_RANDOM_RUNS", drawn)
    bounds = Bounds(3, 3)
    result = explore_histories(ModelCalls(load_model("rst"), bounds), bounds, ("CausalOrder",))
    assert result.pasts == "light" and result.labels is not None
    states = explore(ModelCalls(load_model("rst"), bounds), bounds, ("CausalOrder",)).labels
    assert states is not None
    for label, real in zip(result.labels, states, strict=True):
        assert label.fired >= real.fired > 0 and bool(label.changed) == bool(real.changed)
    assert not any("no run was found" in note for note in result.notes)


@pytest.mark.slow
def test_the_calls_of_confirmations_and_of_an_earlier_closure_are_not_counted() -> None:
    bounds = Bounds(3, 4)
    calls = ModelCalls(load_model("ks"), bounds)
    result = model_check(Problem(calls, bounds, ("CausalOrder",), search=SearchOptions("histories")))
    states = explore(ModelCalls(load_model("ks"), bounds), bounds, ("CausalOrder",))
    assert result.pasts == "full" and result.labels == states.labels


def test_each_of_several_properties_of_the_user_is_confirmed(rules: Path, capsys: pytest.CaptureFixture[str]) -> None:
    own = [word for name in ("fine", "never_sent") for word in ("--property", f"{rules}:{name}")]
    found = run_for_json(capsys, "rst", "--sends", "2", "--engine", "histories", *own)["properties"]
    assert [item["verdict"] for item in found.values()] == ["holds", "violated"]
    assert found[f"{rules}:never_sent"]["trace_length"] == 1


def test_counterexamples_with_more_sends_and_fewer_steps_are_found(
    rules: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    asked = ["rst", "--sends", "3", "--dests", "unicast", "--engine", "histories", "--property", f"{rules}:few"]
    assert run_for_json(capsys, *asked)["properties"][f"{rules}:few"]["trace_length"] == 3
    run(["check", *asked])
    assert "shortest counterexample" in capsys.readouterr().out
    monkeypatch.setattr(dispatch, "MAX_SHORTENING_STATES", 0)
    run(["check", *asked])
    said = capsys.readouterr().out
    assert "4 steps" in said and "shortest" not in said


def test_full_pasts_end_a_confirmation_that_would_be_in_vain(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (file := tmp_path / "ordinary.py").write_text(USER_FILES["ordinary.py"].read_text())
    bounds, scripts, explore_script = Bounds(3, 4, dests="broadcast"), [], confirmation._find_counterexample
    monkeypatch.setattr(
        confirmation, "_find_counterexample", lambda *args: scripts.append(args) or explore_script(*args)
    )
    result = explore_histories(ModelCalls(load_model(f"{file}:Nearest"), bounds), bounds, ("CausalOrder",))
    assert (result.verdict, result.pasts, result.local_states, len(scripts)) == ("holds", "full", 1569, 2)


def test_a_real_violation_is_still_confirmed_after_a_doubt(monkeypatch: pytest.MonkeyPatch) -> None:
    def check_null():
        result = explore_histories(ModelCalls(load_model("null"), bounds), bounds, ("CausalOrder",))
        return result.verdict, result.pasts, result.properties

    bounds = Bounds(3, 2)
    without_doubt = check_null()
    monkeypatch.setattr(confirmation, "SCRIPTS_BEFORE_DOUBT", 0)
    assert check_null() == without_doubt and without_doubt[:2] == ("violated", "light")


@pytest.mark.every_change
def test_light_pasts_are_refused_for_minimality() -> None:
    bounds = Bounds(3, 2)
    with pytest.raises(UsageError, match="light pasts do not decide these properties"):
        explore_histories(ModelCalls(load_model("ks", ["KS-6c"]), bounds), bounds, ("Minimality",), weight=LIGHT)


def test_an_error_in_an_unreachable_call_is_not_blamed_on_the_model(
    two_ways: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    asked = ["check", f"{two_ways}:Sure", "--sends", "2", "--property", "Integrity"]
    assert run([*asked, "--engine", "histories"]) == 0
    assert "may not occur in any real run, so global states were searched instead" in capsys.readouterr().out
    assert run([*asked, "--engine", "states"]) == 0
    capsys.readouterr()
    assert run([*asked, "-v"]) == 0
    assert "failed on a step that may not occur in any real run" in capsys.readouterr().out


@pytest.mark.slow
def test_an_error_only_under_light_pasts_leads_to_full_pasts(tmp_path: Path) -> None:
    path = tmp_path / "sure.py"
    path.write_text(SURE_OF_KS, encoding="utf-8")
    bounds = Bounds(3, 4)
    result = model_check(
        Problem(
            ModelCalls(load_model(f"{path}:Sure"), bounds), bounds, ("CausalOrder",), search=SearchOptions("histories")
        )
    )
    assert (result.verdict, result.pasts) == ("holds", "full")
    with pytest.raises(ModelError, match="out of order"):
        explore_histories(ModelCalls(load_model(f"{path}:Sure"), bounds), bounds, ("CausalOrder",), weight=LIGHT)


def test_a_violation_found_before_a_limit_is_confirmed() -> None:
    bounds = Bounds(3, 6)
    calls = ModelCalls(load_model("rst", ["RST-1b"]), bounds)
    result = explore_histories(calls, bounds, ("CausalOrder", "Integrity"), limits=Limits(states=2000))
    assert not result.complete and result.stopped is not None
    assert [(p.verdict, p.trace_length) for p in result.properties] == [("violated", 4), ("incomplete", None)]
