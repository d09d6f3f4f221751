"""Tests of the rule that "holds" needs evidence, and of the precedence of verdicts and exit codes."""

import json
from itertools import permutations

import pytest

from precede.checker.support.verdicts import Verdict, combine_verdicts, require_evidence, worst_exit_code


@pytest.mark.parametrize("verdict", Verdict)
def test_only_a_positive_verdict_without_an_instance_is_changed(verdict):
    assert require_evidence(verdict, 1, reason="no packet", remedy="send one") == (verdict, "")
    expected = (verdict, "")
    if verdict in ("holds", "proved"):
        expected = ("incomplete", "nothing was checked: no packet; send one")
    assert require_evidence(verdict, 0, reason="no packet", remedy="send one") == expected


@pytest.mark.parametrize(
    ("verdicts", "is_complete", "expected"),
    [
        (["holds", "not applicable"], True, "holds"),
        (["holds"], False, "incomplete"),
        (["holds", "incomplete"], True, "incomplete"),
        (["incomplete", "violated"], False, "violated"),
        (["not applicable"], True, "not applicable"),
        ([], True, "not applicable"),
    ],
)
def test_verdicts_on_properties_combine(verdicts, is_complete, expected):
    assert combine_verdicts(verdicts, is_complete) == expected


def test_an_error_beats_safety_which_beats_liveness_which_beats_incomplete():
    worst_first = [75, 1, 12, 11, 13, 3, 0]
    for one, other in permutations(worst_first, 2):
        assert worst_exit_code([one, other]) == min(one, other, key=worst_first.index)


def test_a_verdict_is_written_as_its_string():
    verdicts = {"CausalOrder": Verdict.HOLDS}
    assert (str(verdicts), json.dumps(verdicts)) == ("{'CausalOrder': 'holds'}", '{"CausalOrder": "holds"}')
