"""Tests that `precede check NAME` is small enough for every built-in model to finish within a minute on two cores.

The sizes stand for the time: the largest default check, of `serialised-multicast`, needs about a quarter of the minute.
"""

import json

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.cli.commands.check import parse_check
from precede.checker.core.check_defaults import STEP_OPTIONS
from precede.models.catalog import CATALOG

MAX_SIZES = {"distinct_states": 4_000_000, "transitions": 12_000_000, "local_states": 300_000}
NOT_CAUSAL = ("null", "partisan", "abcast", "chains-two", "ks-lookahead")


@pytest.mark.slow
@pytest.mark.parametrize("name", CATALOG)
def test_the_default_check_is_small_and_has_the_listed_bound(name, capsys):
    result = check(name)
    if name in NOT_CAUSAL:
        assert (result.exit_code, result.properties["CausalOrder"].verdict) == (12, "violated")
    else:
        assert result.holds and not result.sending["stopped"], result
    assert set(result.json["unexecuted_steps"] or ()) == set(STEP_OPTIONS.get(name, ()))
    assert {what: result.json[what] for what, most in MAX_SIZES.items() if (result.json[what] or 0) > most} == {}
    assert run(["list", name, "--json", "-"]) == 0
    assert json.loads(capsys.readouterr().out)["models"][0]["default_sends"] == result.bounds["sends"]


@pytest.mark.parametrize(
    ("arguments", "sends"),
    [
        ("rst", 4),
        ("birman-joseph-stable", 2),
        ("mostefaoui-raynal --engine states", 3),
        ("mostefaoui-raynal --sends 5", 5),
        ("birman-joseph-stable --processes 2", 4),
        ("birman-joseph-stable --search random", 4),
    ],
)
def test_a_smaller_default_applies_unless_an_option_sets_the_bound(arguments, sends):
    assert parse_check(arguments.split()).build_problem().bounds.sends == sends


def test_chains_two_gets_the_four_processes_that_its_violation_needs():
    bounds = [parse_check(["chains-two", *more]).build_problem().bounds for more in ([], ["--sends", "3"])]
    assert [(each.processes, each.sends) for each in bounds] == [(4, 3), (3, 3)]


def test_the_output_names_a_smaller_default():
    assert "this model's default is 2 sends" in check("birman-joseph-stable", max_states=10)
