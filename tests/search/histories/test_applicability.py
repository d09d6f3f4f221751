"""Tests of when the histories engine applies, how it explains a refusal, and how it reports undecided results.

The histories engine computes the reachable process states and packets without building global states, and pairs them by
their causal pasts. The "states" engine enumerates global states. RST-1b and RST-5b select faulty variants of the model
`rst`: the first violates causal order, and under the second a message waits for ever.
"""

import json
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.search.dispatch import model_check
from precede.checker.search.histories import explain_unsupported, explore_histories
from precede.checker.support.errors import INCOMPLETE, STUCK, USAGE
from precede.models import Model
from precede.models.catalog import CATALOG

pytestmark = pytest.mark.every_change


def calls_of(model: str, bounds: Bounds, *readings: str) -> ModelCalls:
    return ModelCalls(load_model(model, readings), bounds)


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["ks-dynamic"], "joint steps, which are taken by all processes together"),
        (["rst", "--channel", "rendezvous"], "a step of several processes together"),
        (["rst", "--lose", "1", "--symmetry"], "--symmetry does not apply"),
        (["rst", "--search", "dfs"], "has no --search"),
    ],
)
def test_an_unsupported_problem_is_refused_with_the_reason(arguments: list[str], reason: str, capsys) -> None:
    assert run(["check", *arguments, "--sends", "2", "--engine", "histories"]) == USAGE
    assert reason in capsys.readouterr().err


def test_every_model_that_does_not_apply_has_a_reason() -> None:
    for name, model in CATALOG.items():
        bounds = Bounds(3, 2, dests="unicast", channel=model.channel)
        reason = explain_unsupported(ModelCalls(load_model(name, ()), bounds), bounds)
        has_joint = type(load_model(name, ()).model).joint is not Model.joint
        assert (reason is None) == (not has_joint and model.channel != "rendezvous"), name


def test_auto_passes_undecided_properties_to_the_state_engine() -> None:
    bounds = Bounds(3, 3)
    result = model_check(
        Problem(calls_of("rst", bounds, "RST-5b"), bounds, ("CausalOrder", "Delivery", "NoNeedlessDelay"))
    )
    assert {p.name: (p.verdict, p.trace_length) for p in result.properties} == {
        "CausalOrder": ("holds", None),
        "Delivery": ("violated", 4),
        "NoNeedlessDelay": ("violated", 4),
    }
    assert result.exit_code == 12
    only = model_check(Problem(calls_of("rst", bounds, "RST-5b"), bounds, ("Delivery",)))
    assert (only.engine, only.exit_code) == ("histories", STUCK)


def test_histories_alone_leave_delivery_open_where_it_does_not_follow() -> None:
    bounds = Bounds(3, 3)
    result = explore_histories(calls_of("rst", bounds, "RST-5b"), bounds, ("Delivery",))
    assert [(p.verdict, p.note) for p in result.properties] == [
        (
            "incomplete",
            "a message waits needlessly or is relayed, so this must be checked on global states (`--engine states`)",
        )
    ]
    assert result.exit_code == INCOMPLETE


@pytest.mark.slow
def test_a_limit_makes_the_result_incomplete() -> None:
    bounds = Bounds(3, 6)
    result = explore_histories(calls_of("ks", bounds), bounds, ("CausalOrder",), limits=Limits(states=2000))
    assert (result.complete, result.verdict) == (False, "incomplete")
    assert result.stopped == "the limit of 2,000 states was reached"
    assert result.local_states >= 2000
    timed = explore_histories(calls_of("ks", bounds), bounds, ("CausalOrder",), limits=Limits(seconds=1))
    assert timed.verdict == "incomplete"


def test_the_command_says_which_engine_ran_and_writes_the_trace(tmp_path: Path, capsys) -> None:
    json_file, trace = tmp_path / "result.json", tmp_path / "trace.json"
    arguments = ["check", "rst", "--reading", "RST-1b", "-v", "--json", str(json_file), "--trace", str(trace)]
    assert run(arguments) == 12
    result = json.loads(json_file.read_text())
    assert (result["engine"], result["pasts"], result["search"]) == ("histories", "light", "closure")
    assert "pairs of a process state and a packet that can meet" in capsys.readouterr().out
    assert run(["trace", "replay", str(trace)]) == 0
