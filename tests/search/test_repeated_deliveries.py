"""A model that delivers a message twice violates Integrity by default, and the verdict says if that is not checked."""

from pathlib import Path

import pytest

from precede import check
from precede.checker.search.histories import explore as histories
from tests.common.fixtures.example_nodes import node

CASES = Path(__file__).parents[1] / "cases" / "check"
TWICE = f"{CASES}/keeps_delivered.py:Twice"
SEARCHES = [
    {}, {"engine": "states"}, {"engine": "histories"}, {"fingerprints": True}, {"search": "dfs"},
    {"search": "random", "walks": 20}, {"search": "directed", "runs": 20},
]  # fmt: skip


def verdicts(result):
    return {name: found["verdict"] for name, found in result.json["properties"].items()}


def test_a_buffer_that_is_never_emptied_violates_integrity_by_default():
    result = check(TWICE, sends=3)
    assert result.exit_code == 12 and "process 2 delivers 1.1 a second time" in result
    assert verdicts(result) == {"CausalOrder": "holds", "Delivery": "holds", "Integrity": "violated"}
    assert len(result.trace.steps) == 4 and result.json["warnings"] == []


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES, ids=str)
def test_every_search_checks_integrity_by_default(search):
    result = check(TWICE, sends=2, **search)
    assert (result.exit_code, verdicts(result)["Integrity"]) == (12, "violated") and "warning" not in result


@pytest.mark.parametrize("search", SEARCHES[:5], ids=str)
def test_every_verdict_says_if_the_properties_leave_out_integrity(search):
    result = check(TWICE, sends=2, property="CausalOrder", **search)
    assert list(verdicts(result)) == ["CausalOrder"] and result.exit_code == 0
    assert result.restrictions == ["Delivery and Integrity were not checked"]


@pytest.mark.slow
def test_a_program_that_repeats_a_delivery_violates_integrity(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program = node(('.append(body["text"])', '.extend([body["text"]] * 2)'))
    assert verdicts(check(program=program, sends=1))["Integrity"] == "violated"


@pytest.mark.parametrize("search", [{"engine": "states"}, {"search": "random"}], ids=str)
def test_integrity_does_not_prolong_a_search_that_has_violated_the_other_properties(search):
    model = f"{CASES}/tuple_order.py:Waiting"
    default, named = (
        check(model, sends=3, **search),
        check(model, sends=3, property=["CausalOrder", "Delivery"], **search),
    )
    assert verdicts(default) == {"CausalOrder": "violated", "Delivery": "violated", "Integrity": "incomplete"}
    assert default.json["transitions"] == named.json["transitions"]


@pytest.mark.every_change
def test_an_unconfirmed_repetition_leaves_the_verdict_of_histories_as_it_is(monkeypatch):
    monkeypatch.setattr(histories, "confirm_violation", lambda *_: (None, 1))
    result = check(TWICE, sends=2, engine="histories")
    assert result.exit_code == 0 and "Integrity" not in verdicts(result) and "Integrity was not decided" in result
    assert check(TWICE, sends=2, engine="histories", property="Integrity").exit_code == 3
