"""Tests of how the verdicts of single properties combine into the overall verdict and exit code."""

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.result import PropertyResult, Result
from precede.checker.render.report import format_verdict
from precede.checker.search.explicit.explore import explore
from precede.checker.support.errors import HOLDS, INCOMPLETE, STUCK, VIOLATED
from tests.common.fixtures.schedules import calls_of


def make_result(complete: bool, **verdicts: str) -> Result:
    properties = tuple(PropertyResult(name, verdict) for name, verdict in verdicts.items())
    return Result("states", "bfs", "m", {}, Bounds(2, 1), complete, None, properties, 1, 0, 0, 1, 0, 0.0, 1)


@pytest.mark.parametrize(
    ("complete", "verdicts", "verdict", "code"),
    [
        (True, {"CausalOrder": "holds", "Delivery": "holds"}, "holds", HOLDS),
        (True, {"CausalOrder": "holds", "Minimality": "not applicable"}, "holds", HOLDS),
        (False, {"CausalOrder": "incomplete", "Minimality": "not applicable"}, "incomplete", INCOMPLETE),
        (False, {"CausalOrder": "violated", "Delivery": "incomplete"}, "violated", VIOLATED),
        (True, {"CausalOrder": "violated", "Delivery": "violated"}, "violated", VIOLATED),
        (True, {"Delivery": "violated", "Minimality": "not applicable"}, "violated", STUCK),
        (False, {"Minimality": "not applicable"}, "not applicable", INCOMPLETE),
        (True, {"Minimality": "not applicable"}, "not applicable", INCOMPLETE),
    ],
)
def test_violated_outranks_incomplete_and_not_applicable_is_ignored(complete, verdicts, verdict, code):
    result = make_result(complete, **verdicts)
    assert (result.verdict, result.exit_code) == (verdict, code)


def test_a_model_without_facts_has_no_verdict_on_minimality_alone():
    """Minimality is about the facts (dependency records) that a model declares. The model "rst" declares none."""
    bounds = Bounds(2, 1)
    result = explore(calls_of("rst", bounds), bounds, ("Minimality",))
    assert result.verdict == "not applicable" and format_verdict(result).startswith("not applicable: no property")
    assert explore(calls_of("rst", bounds), bounds, ("Minimality", "Delivery")).verdict == "holds"


@pytest.mark.parametrize("command", ["check --lose 1", "tlc"])
def test_the_command_line_refuses_a_check_with_no_applicable_property(command, capsys):
    assert run([*command.split(), "rst", "--property", "Minimality"]) == 2
    assert "nothing to check" in capsys.readouterr().err
