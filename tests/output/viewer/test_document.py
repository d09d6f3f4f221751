"""Tests of the data that the trace viewer gets for a run: its steps, the executed statements, the value of each
property after each step, and the explanation of the violation.

Labels such as s1 and d4 name the steps of a paper's pseudo-code. Message 1.2 is the second message of process 1. In a
document, "notExecuted" says why the model was not run, and "ring" is the [step, process] at which the diagram marks the
violation. `RST_1B` is a stored counterexample to causal order.
"""

import json
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.result import ReceiveEvent
from precede.checker.core.trace import read_trace, record_trace
from precede.checker.output.viewer import build_document as with_branches
from precede.checker.output.viewer.statements import find_pseudo_code
from tests.common.fixtures.schedules import (
    TRIANGLE,
    calls_of,
    hostile_trace,
    start_scenario,
    triangle_trace,
    write_user_model,
)

REFUTATIONS = Path(__file__).parents[3] / "proofs" / "refutations"
RST_1B = read_trace(REFUTATIONS / "C-B-1-RST-1b.json")
document_of = partial(with_branches, ahead=0)


@pytest.fixture(scope="module")
def rst_1b():
    return document_of(RST_1B)


def property_value(document, step, property):
    state = document["steps"][step - 1] if step else document["atStart"]
    return state["truths"][[p["name"] for p in document["properties"]].index(property)]


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted(REFUTATIONS.glob("*.json")), ids=lambda file: file.stem)
def test_every_committed_trace_holds_initially_and_is_violated_at_its_end(file):
    trace = read_trace(file)
    document = document_of(trace)
    assert document["notExecuted"] is None and document["violation"]["explanation"]
    assert property_value(document, len(trace.steps), trace.violation.property) is False
    assert property_value(document, 0, trace.violation.property) is True


def test_the_statements_that_ran_are_those_of_the_paper(rst_1b):
    values = rst_1b["values"]
    statements_by_step = [
        {values[i][0]: values[i][2] for i in values[values[step["move"]][4]]} for step in rst_1b["steps"]
    ]
    assert [list(labels) for labels in statements_by_step] == [["s1", "s2"], ["d1", "d2", "d3", "d4", "d5"]] * 2
    assert statements_by_step[3]["d2"] == ["delivered = (packet.message,)"]
    assert statements_by_step[3]["d4"] == ["ST = incremented(ST, i, Dests)"]  # the other way to read d4 did not run


@pytest.mark.parametrize("model", ["ks", "jang", "gk", "sa", "rst", "bss", "ses", "prs", "psync", "ks-hardware"])
def test_every_labelled_statement_has_its_pseudo_code(model):
    labels = {statement.label.split()[0] for statement in load_model(model).labels.statements}
    assert labels and labels <= set(find_pseudo_code(model)[1])


def test_causal_order_becomes_false_at_the_violating_delivery(rst_1b):
    assert [property_value(rst_1b, step, "CausalOrder") for step in range(5)] == [True, True, True, True, False]
    assert rst_1b["violation"]["ring"] == [4, 2]


def test_the_script_of_a_scenario_is_followed():
    scenario, bounds, run = start_scenario("triangle", "ks")
    trace = record_trace(run.calls, bounds, TRIANGLE, scenario=scenario)
    assert document_of(trace)["notExecuted"] is None


def test_a_model_of_the_users_own_is_run_only_when_the_user_names_it(tmp_path):
    trace = triangle_trace(tmp_path)
    assert "not of a built-in model" in document_of(trace)["notExecuted"]
    assert document_of(trace, model=write_user_model(tmp_path))["notExecuted"] is None


def test_a_trace_that_no_longer_replays_is_shown_as_recorded():
    bounds = Bounds(3, 3)
    trace = record_trace(calls_of("null", bounds), bounds, (*TRIANGLE, ReceiveEvent(3, (2, 1))))
    document = document_of(replace(trace, model="rst"))
    assert "another initial state" in document["notExecuted"] and len(document["steps"]) == 5


def test_a_hostile_trace_is_no_more_than_text(tmp_path):
    evil = "</script><script>alert(1)</script>\"'&"
    document = document_of(hostile_trace(tmp_path, evil, {"set": [evil]}))
    assert document["title"] == evil and document["notExecuted"]


def test_a_violation_without_details_is_located():
    tlc_explanation = "TLC found that invariant CausalOrder does not hold here"
    bare = replace(RST_1B.violation, explanation=tlc_explanation, process=None, message=None, before=None)
    violation = document_of(replace(RST_1B, violation=bare))["violation"]
    assert violation["explanation"] == f"{tlc_explanation}: {RST_1B.violation.explanation}"
    assert (violation["process"], violation["message"], violation["before"]) == (2, "1.1", "3.1")
    assert violation["ring"] == [4, 2]


def test_the_explanation_says_why_a_fact_is_redundant():
    story = document_of(read_trace(REFUTATIONS / "KS-2a.json"))["violation"]["reasons"]
    assert story[-1] == (
        "That 1.1 must still reach 2 is redundant in the state of process 1: "
        "1.2, sent to 2 in step 2 with 1.1 in its past, stands for it."
    )


@pytest.mark.slow
def test_a_trace_from_an_audit_is_checked_without_a_model(tmp_path, capsys):
    lines = [
        {"process": "a", "kind": "send", "message": "m1", "destinations": ["c"]},
        {"process": "a", "kind": "send", "message": "m2", "destinations": ["b"]},
        {"process": "b", "kind": "deliver", "message": "m2"},
        {"process": "b", "kind": "send", "message": "m3", "destinations": ["c"]},
        {"process": "c", "kind": "deliver", "message": "m3"},
        {"process": "c", "kind": "deliver", "message": "m1"},
    ]
    (tmp_path / "log.ndjson").write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert run(["audit", str(tmp_path / "log.ndjson"), "--out", str(tmp_path / "out")]) == 12
    trace = read_trace(sorted((tmp_path / "out" / "diagrams").glob("*.json"))[0])
    document = document_of(trace)
    assert document["notExecuted"] and document["names"]["processes"] == ("a", "b", "c")
    assert [property_value(document, step, "CausalOrder") for step in range(7)] == [True] * 5 + [False] * 2
    assert document["violation"]["ring"] == [5, 3]
