"""A model that delivers a message twice violates Integrity by default, and gets a warning if that is not checked."""

import re
from pathlib import Path

import pytest

from precede import check, explore
from precede.checker.core.loading import load_model
from precede.checker.search.histories import explore as histories
from tests.common.fixtures.example_nodes import node

CASES = Path(__file__).parents[1] / "cases" / "check"
TWICE = f"{CASES}/keeps_delivered.py:Twice"
WARNING = r"in some run, process \d delivers \d\.\d a second time; --property Integrity shows such a run"
SEARCHES = [
    {}, {"engine": "states"}, {"engine": "histories"}, {"fingerprints": True}, {"search": "dfs"},
    {"search": "random", "walks": 20}, {"search": "directed", "runs": 20},
]  # fmt: skip


def verdicts(result):
    return {name: found["verdict"] for name, found in result.json["properties"].items()}


def has_warning(result):
    return len(re.findall(f"^warning: {WARNING}$", str(result), re.MULTILINE)) == 1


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


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES, ids=str)
def test_every_search_warns_if_the_properties_leave_out_integrity(search):
    result = check(TWICE, sends=2, property="CausalOrder", **search)
    assert result.exit_code == (3 if search.get("search") in ("random", "directed") else 0)
    assert list(verdicts(result)) == ["CausalOrder"] and has_warning(result)
    assert re.fullmatch(WARNING, *result.json["warnings"])
    assert "warning" not in check("bss", sends=2, property="CausalOrder", **search)


def test_claims_that_leave_out_integrity_give_a_warning():
    class Claims(type(load_model(TWICE).model)):
        claims = ("CausalOrder", "Delivery")

    result = check(Claims, sends=2)
    assert result.exit_code == 0 and list(verdicts(result)) == ["CausalOrder", "Delivery"] and has_warning(result)
    assert re.fullmatch(WARNING, *result.json["warnings"])


def test_a_duplicate_that_is_delivered_gives_a_warning_and_no_other_exit_code():
    result = check("rst", sends=2, duplicate=1, property="CausalOrder")
    assert result.exit_code == 0 and has_warning(result)


@pytest.mark.slow
def test_a_program_that_repeats_a_delivery_gets_the_warning(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program = node(('.append(body["text"])', '.extend([body["text"]] * 2)'))
    assert verdicts(check(program=program, sends=1))["Integrity"] == "violated"
    result = check(program=program, sends=2, property="CausalOrder")
    assert result.exit_code == 0 and result.json["warnings"][0].startswith("in some run, a message is delivered twice;")


@pytest.mark.slow
def test_an_exploration_checks_integrity_or_warns(tmp_path):
    assert verdicts(explore(TWICE, sends=2, out=tmp_path / "default"))["Integrity"] == "violated"
    for _ in ("begun", "resumed"):
        result = explore(TWICE, sends=2, property="CausalOrder", out=tmp_path / "named")
        assert result.exit_code == 0 and has_warning(result)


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
