"""Tests that `precede tlc --states` shows a shortest run to a state that only the specification or the model has.

The model is `rst`, whose variable DELIV counts the deliveries from each sender. 1.1 is the first message of process 1.
"""

import json

import pytest

from precede.checker.cli import run
from tests.common.support.tla_runs import needs_java
from tests.tla.test_spec_mutants import mutate_specification

pytestmark = needs_java
GUARD = "ST[k][j] <= DELIV[j][k]"


def compare_with_tlc(capsys, *arguments):
    """The exit code, and the JSON of `precede tlc rst --states`."""
    code = run(["tlc", "rst", "--sends", "2", "--states", "--json", "-", *arguments])
    return code, json.loads(capsys.readouterr().out)


@pytest.mark.external
def test_a_specification_that_delivers_too_early_has_extra_states(monkeypatch, capsys):
    """TLC ends at its violation; the sets are compared all the same."""
    mutate_specification(monkeypatch, "RST", GUARD, "TRUE")
    code, document = compare_with_tlc(capsys)
    assert (code, document["precede"]["verdict"], document["tlc"]["verdict"]) == (1, "holds", "violated")
    sets = document["state_sets"]
    assert sets["common"] == 484 and sets["only_precede"] == 0 and sets["only_tlc"] > 0 and sets["run_precede"] is None
    *before, last = sets["run_tlc"]
    assert len(before) == 2 and all(step.startswith("send 1.") for step in before)
    assert last.startswith("Receive, which the Python model does not do: DELIV becomes <<")


@pytest.mark.external
def test_a_specification_that_waits_for_ever_lacks_states_of_the_model(monkeypatch, capsys):
    mutate_specification(monkeypatch, "RST", GUARD, "FALSE")
    code, document = compare_with_tlc(capsys)
    assert (code, document["tlc"]["violated_property"]) == (1, "Delivery")
    sets = document["state_sets"]
    assert sets["only_tlc"] == 0 and sets["run_tlc"] is None
    send, receipt = sets["run_precede"]
    assert send.startswith("send 1.1 to ") and receipt.startswith("receive 1.1 at ") and "DELIV becomes <<" in receipt


@pytest.mark.external
def test_two_violations_do_not_keep_the_states_from_being_compared(capsys):
    """The variant RST-1c violates causal order in both the model and the specification, which have the same states."""
    code, document = compare_with_tlc(capsys, "--reading", "RST-1c")
    assert (code, document["state_sets"]["common"], document["states_left_out"]) == (12, 502, None)


def test_a_skipped_comparison_is_reported_with_its_reason(capsys):
    code, document = compare_with_tlc(capsys, "--time-limit", "0.01")
    assert (code, document["state_sets"]) == (3, None)
    assert "the time limit of 0.01 s was reached" in document["states_left_out"]
