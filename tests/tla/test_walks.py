"""A plain `precede tlc MODEL` replays random walks after a small bound, and --write-spec compares before it writes."""

from pathlib import Path

import pytest

import precede
from precede.checker.api import tlc_check
from precede.checker.core.problem_options import build_problem
from precede.checker.tlc.cross_check.specification import generate_modules
from tests.common.support.java import needs_java
from tests.tla.test_spec_mutants import mutate_specification

CASES = Path(__file__).parents[1] / "cases" / "tla" / "misleading"
SLIPS = {
    "jang": ("Jang", "\\E a \\in A : a.t > b.t}", "\\E a \\in A : a.t > b.t /\\ FALSE}"),
    "ks": ("KSLog", "o.s = l.s /\\ l.t < o.t", "o.s = l.s /\\ l.t < 1 /\\ l.t < o.t"),
    "gk": ("GK", "IF x > y THEN x ELSE y", "IF y = 0 THEN x ELSE y"),
}
"""Mistakes in a module that no run with two sends shows."""
LIMITED = """
from dataclasses import dataclass
from precede.models import Model, Packet, Step, parameter

@dataclass(frozen=True)
class Limited(Model):
    K: int = parameter(5, "the largest count")
    def start(self, me, processes):
        return {"count": 0}
    def send(self, state, message):
        state["count"] = min(state["count"] + 1, self.K)  # s1
        return Step(state, [Packet(message.sender, d, message, 0) for d in message.dests])
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
"""


@needs_java
@pytest.mark.external
def test_a_second_delivery_is_a_violation_although_both_reach_the_same_states():
    result = precede.tlc(CASES / "doubled.py", sends=1)
    assert result.exit_code == 12 and str(result).startswith("violated: Integrity")
    asked = precede.tlc(CASES / "doubled.py", sends=1, property="Integrity")
    assert asked.exit_code == 12 and asked.agree


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    "model", ["jang", *(pytest.param(one, marks=pytest.mark.release_only) for one in ("ks", "gk"))]
)
def test_a_walk_that_the_model_cannot_take_is_a_disagreement(model, monkeypatch):
    monkeypatch.setattr(tlc_check, "DEFAULT_SENDS", 2)
    mutate_specification(monkeypatch, *SLIPS[model])
    result = precede.tlc(model, processes=3)
    assert (result.exit_code, result.verdict) == (1, "disagree") and str(result).startswith("disagree at step"), result
    assert not result.as_json()["agree"]


@needs_java
@pytest.mark.external
def test_a_counterexample_that_the_model_cannot_follow_ends_the_comparison(monkeypatch):
    mutate_specification(monkeypatch, *SLIPS["ks"])
    result = precede.tlc("ks", processes=3)
    assert result.exit_code == 1 and str(result).startswith("disagree at step 5") and result.state_sets is None
    assert not result.as_json()["agree"]


@needs_java
@pytest.mark.external
def test_the_walks_of_a_faithful_module_are_all_replayed(monkeypatch):
    monkeypatch.setattr(tlc_check, "DEFAULT_SENDS", 2)
    result = precede.tlc("rst", processes=3)
    walks = result.as_json()["walks"]
    assert result.holds and (walks["sends"], walks["walks"]) == (8, 25) and walks["steps"] >= 25 * 16


@needs_java
@pytest.mark.external
def test_a_module_that_differs_from_its_model_is_not_written(tmp_path):
    result = precede.tlc(CASES / "twins.py", write_spec=tmp_path / "out")
    assert result.exit_code == 1 and "nothing was written" in str(result) and not (tmp_path / "out").exists()


@needs_java
@pytest.mark.external
def test_a_written_module_has_parameters_as_constants_and_labels_as_comments(tmp_path):
    (file := tmp_path / "limited.py").write_text(LIMITED)
    assert precede.tlc(file, set={"K": 1}, processes=2, write_spec=tmp_path).exit_code == 0
    module = (tmp_path / "LimitedModel.tla").read_text()
    assert "CONSTANTS K" in module and '\\* s1: state["count"] = min(' in module
    assert "K = 1" in (tmp_path / "LimitedModel.cfg").read_text()


def test_a_parameter_from_which_the_model_derives_a_value_is_no_constant(tmp_path):
    derived = '    def __post_init__(self):\n        object.__setattr__(self, "twice", 2 * self.K)\n    def start'
    (file := tmp_path / "limited.py").write_text(LIMITED.replace("    def start", derived))
    assert "CONSTANTS" not in generate_modules(build_problem(str(file)), has_constants=True)["LimitedModel"]
