"""Tests of the exit code for each verdict and violation, and of every combination of verdicts."""

from itertools import product

import pytest

from precede.checker.core.property_records import violation_exit_code
from precede.checker.support.verdicts import (
    Verdict,
    combine_verdicts,
    require_evidence,
    verdict_exit_code,
    worst_exit_code,
)


@pytest.mark.parametrize("name", ["Agreement", "CausalOrder", "Delivery", "SendProgress", "own.py:small", None])
def test_only_delivery_has_exit_codes_for_a_stuck_run_and_for_a_lasso(name):
    name = name and name.encode().decode()  # as read from a trace: equal to the constant, but another object
    codes = violation_exit_code(name), violation_exit_code(name, is_lasso=True)
    assert codes == ((11, 13) if name == "Delivery" else (12, 12))


@pytest.mark.parametrize("verdict", Verdict)
def test_the_codes_of_failures_count_only_for_a_violation_or_a_difference(verdict):
    codes = {"violated": 12, "refuted": 12, "disagree": 1, "error": 75, "outside the subset": 150}
    usual = 0 if verdict in ("holds", "proved", "agree") else codes.get(verdict, 3)
    assert verdict_exit_code(verdict.value) == usual
    assert verdict_exit_code(verdict.value, [13, 11]) == (11 if verdict in ("violated", "disagree") else usual)


def test_the_first_error_beats_other_errors_and_all_findings():
    assert [worst_exit_code(codes) for codes in ([], [1, 75, 2], [1, 2, 75])] == [0, 75, 2]


def test_a_job_holds_only_if_it_is_complete_and_all_applicable_properties_hold():
    best_last = ["violated", "incomplete", "holds", "not applicable"]
    for verdicts in product(best_last, repeat=3):
        worst = min(verdicts, key=best_last.index)
        assert combine_verdicts(verdicts) is Verdict(worst)
        assert combine_verdicts(verdicts, False) is Verdict("incomplete" if worst == "holds" else worst)
    assert combine_verdicts(["holds", "error"]) is Verdict.INCOMPLETE


def test_a_verdict_with_evidence_is_returned_as_a_member():
    assert require_evidence("holds", 2, reason="", remedy="").verdict is Verdict.HOLDS
