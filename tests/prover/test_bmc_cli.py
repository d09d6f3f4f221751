"""Tests of `precede check --engine z3` (bounded model checking): exit codes, one-line errors, and replayable traces.

Exit codes: 2 is a usage error, 3 an incomplete check, 11 a violation of Delivery, 12 a violation of a safety property.
"""

import json

import pytest

from precede.checker.cli import run


def test_holds_is_stated_only_for_runs_within_the_bound(capsys):
    assert run(["check", "--engine", "z3", "rst", "--steps", "4"]) == 0
    assert "nothing is said of longer runs" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (["rst", "--reading", "RST-1b", "--steps", "4"], 12),
        (["ks", "--reading", "KS-2a", "--steps", "5", "--property", "Minimality"], 12),
        (["ks", "--reading", "KS-32b", "--steps", "2", "--property", "Delivery"], 11),
        (["gk", "--channel", "unordered", "--steps", "4"], 12),
        pytest.param(["jang", "--reading", "J-7b", "--steps", "4"], 12, marks=pytest.mark.slow),
        pytest.param(
            ["sa", "--reading", "SA-6b", "--set", "K=1", "--dests", "unicast", "--steps", "7"],
            12,
            marks=pytest.mark.slow,
        ),
    ],
)
def test_a_counterexample_is_a_trace_that_replays(arguments, code, tmp_path, capsys):
    trace = tmp_path / "x.json"
    assert run(["check", "--engine", "z3", *arguments, "--trace", str(trace)]) == code
    assert json.loads(trace.read_text())["source"] == "precede check --engine z3"
    assert "shortest counterexample" in capsys.readouterr().out
    assert run(["trace", "replay", str(trace)]) == 0
    assert "is still violated" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["bss"], "is not written as formulas"),
        (["ks@oldest"], "is not written as formulas"),
        (["ks", "--reading", "KS-16b"], "reading KS-16b is not encoded"),
        (["gk", "--set", "internal_events=1"], "parameter internal_events is not encoded"),
        (["rst", "--property", "Minimality"], "does not say what its control information asserts"),
        (["rst", "--property", "Integrity"], "only CausalOrder"),
        (["rst", "--channel", "rendezvous"], "rendezvous"),
    ],
)
def test_an_unsupported_problem_is_a_one_line_error(arguments, said, capsys):
    assert run(["check", "--engine", "z3", *arguments]) == 2
    error = capsys.readouterr().err
    assert said in error and error.count("\n") == 1


def test_a_search_that_is_cut_short_is_incomplete(capsys):
    assert run(["check", "--engine", "z3", "jang", "--steps", "30", "--time-limit", "0.5"]) == 3
    assert "incomplete: the time limit" in capsys.readouterr().out


def test_a_vacuously_true_property_is_incomplete(capsys):
    """In one step a message is sent, and none is delivered."""
    asked = [
        "check",
        "--engine",
        "z3",
        "ks",
        "--steps",
        "1",
        "--property",
        "CausalOrder",
        "--property",
        "NoNeedlessDelay",
    ]
    assert run([*asked, "--json", "-"]) == 3
    properties = json.loads(capsys.readouterr().out)["properties"]
    assert {name: found["verdict"] for name, found in properties.items()} == {
        "CausalOrder": "incomplete",
        "NoNeedlessDelay": "holds",
    }
    note = properties["CausalOrder"]["note"]
    assert note.startswith("nothing was checked: there are no deliveries in runs of at most 1 step; give more --steps")


@pytest.mark.parametrize(("bound", "verdict", "evaluated"), [
    ("--steps 2", "incomplete", 0), ("--steps 4 --sends 1", "incomplete", 0), ("--steps 3", "holds", 1),
])  # fmt: skip
def test_causal_order_needs_two_sends_and_a_delivery(capsys, bound, verdict, evaluated):
    run(["check", "--engine", "z3", "rst", *bound.split(), "--property", "CausalOrder", "--json", "-"])
    found = json.loads(capsys.readouterr().out)["properties"]["CausalOrder"]
    assert (found["verdict"], found["evaluated"]) == (verdict, evaluated)
