"""Unless the user sets a bound, `prove`, `minimal` and `tlc` find what a plain `check` finds."""

from pathlib import Path

import pytest

from precede import minimal, prove, tlc
from precede.checker.api.model_check import CheckOptions
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.searches import Searches
from precede.checker.search.default_check import find_default_bounds
from precede.models.catalog import CATALOG
from precede.models.ks import KS
from tests.common.support.json_validation import find_schema_errors

CASES = Path(__file__).parents[1] / "cases" / "prove"
SES, REFUSED = f"{CASES}/ses_list.py:SesList", f"{CASES}/refused_wrong.py"


@pytest.mark.slow
def test_the_bounds_are_those_of_check_for_every_built_in_model():
    for name in CATALOG:
        assert find_default_bounds(build_problem(name, sends=1)) == CheckOptions(model=name).build_problem().bounds


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "processes", "sends"), [(SES, 3, 4), (f"{REFUSED}:EarlyBreak", 4, 3)], ids=["ses", "break"]
)
def test_a_refusal_does_not_hide_a_short_counterexample(model, processes, sends):
    theorem = prove(model)
    assert (theorem.verdict, theorem.exit_code, theorem.outside) == ("violated", 12, None)
    assert (theorem.result.trace.bounds.processes, theorem.result.trace.bounds.sends) == (processes, sends)


@pytest.mark.slow
def test_a_refused_model_gets_the_long_runs():
    theorem = prove(f"{REFUSED}:Late", sends=2)
    assert (theorem.exit_code, theorem.result.trace.count_sends()) == (11, 130)


@pytest.mark.slow
@pytest.mark.parametrize(("model", "searched"), [("Roots", [(3, 4), (4, 3)]), ("OnlyThree", [(3, 4)])])
def test_a_right_model_keeps_its_refusal(model, searched):
    theorem = prove(f"{REFUSED}:{model}")
    assert theorem.exit_code == 150 and any("isqrt" in each["what"] for each in theorem.obstacles)
    assert [(r.bounds.processes, r.bounds.sends) for r in theorem.result.larger_checks if r.complete] == searched


def never_shrinks(before, after):
    return sum(before) <= sum(after)


@pytest.mark.slow
def test_a_property_that_no_proof_covers_is_still_sampled():
    theorem = prove(f"{REFUSED}:Vectors", property=never_shrinks, sends=1)
    assert theorem.exit_code == 150 and theorem.long_runs["evaluated"]["never_shrinks"] > 1000
    assert "never_shrinks is a " in theorem.outside["what"]


@pytest.mark.slow
def test_ctrl_c_in_the_search_keeps_the_refusal(monkeypatch):
    def interrupt(self):
        raise KeyboardInterrupt

    monkeypatch.setattr(Searches, "find_counterexample", interrupt)
    theorem = prove(f"{REFUSED}:Roots", sends=1)
    assert (theorem.exit_code, theorem.stopped) == (150, "interrupted")


@pytest.mark.slow
def test_minimal_reports_the_violation():
    result = minimal(SES)
    assert (result.exit_code, result.parts) == (12, [])
    assert (result.fault.property, result.fault.bounds.sends, len(result.fault.steps)) == ("CausalOrder", 4, 6)


class Hasty(KS):
    """Has the right facts, but never delivers the fourth message of a sender."""

    def receive(self, state, packet):
        return None if packet.message.number == 4 else super().receive(state, packet)


@pytest.mark.slow
def test_minimal_reports_it_also_for_a_model_that_declares_its_facts():
    result = minimal(Hasty, dests="unicast")
    assert result.exit_code == 12 and result.fault.bounds.sends == 4


@pytest.mark.external
def test_tlc_takes_the_bound_that_shows_the_violation():
    result = tlc(SES)
    assert (result.exit_code, result.agree, result.tlc.verdict, result.precede.bounds.sends) == (
        12,
        True,
        "violated",
        4,
    )


@pytest.mark.slow
def test_tlc_reports_the_violation_of_a_model_that_has_no_translation():
    result = tlc(f"{REFUSED}:Fourth")
    assert (result.verdict, result.exit_code, result.tlc, result.trace.bounds.sends) == ("violated", 12, None, 4)
    assert "hash is called" in str(result) and find_schema_errors(result.as_json()) == []
