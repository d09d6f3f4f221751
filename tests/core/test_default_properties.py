"""Tests that CausalOrder is checked unless the user's own class or options leave it out."""

import json
from pathlib import Path

import pytest

import precede
from precede.checker.core.problem_options import build_problem
from precede.checker.core.properties import default_properties
from precede.checker.spark.explore.exploration import describe_problem
from precede.checker.spark.explore.old_levels import with_stored_properties
from precede.checker.support.formats import EXPLORATION
from precede.models.catalog import CATALOG
from precede.models.null import Null
from precede.models.wrapped import wrapped

CASES = Path(__file__).parents[1] / "cases" / "check"


class Unordered(Null):
    claims = ("Delivery",)


class Heir(Unordered):
    pass


@pytest.mark.parametrize(
    "model", ["null", "partisan", "null@oldest", pytest.param(f"{CASES}/from_null.py:Numbered", id="file")]
)
def test_a_model_without_causal_order_is_violated_although_its_source_does_not_claim_it(model):
    result = precede.check(model, sends=3 if model == "partisan" else 2)
    assert (result.exit_code, result.json["properties"]["CausalOrder"]["verdict"]) == (12, "violated")


def test_every_built_in_model_is_checked_for_causal_order_and_for_its_claims():
    for model in CATALOG.values():
        assert set(default_properties(model())) == {"CausalOrder", *model.claims}


@pytest.mark.parametrize("model", [Unordered(), Heir(), wrapped(Heir(), "oldest")])
def test_claims_that_the_user_wrote_can_leave_out_causal_order(model):
    assert default_properties(model) == ("Delivery",)


def test_an_exploration_that_was_begun_without_causal_order_resumes_without_it(tmp_path):
    problem = build_problem("null", sends=2)
    values = describe_problem(problem.calls, problem.bounds, Null.claims, None, False)
    (tmp_path / "exploration.json").write_text(json.dumps(EXPLORATION.document(**values)))
    resumed, notes = with_stored_properties(problem, tmp_path)
    assert resumed.properties == Null.claims and notes[0].startswith("CausalOrder: not checked")
