"""Tests that TLC and the engine reach the same set of states, by comparing TLC's dump state by state.

test_manifest.py does so for every specification at a smaller bound. "Ours" is the engine's side.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.tla_specs import SPEC_MODULES
from tests.common.support.tla_runs import MODELS, counts, needs_java, properties_of, state_sets

pytestmark = needs_java


@pytest.mark.sample(1)
@pytest.mark.external
@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize(
    ("bounds", "expected"),
    [
        (Bounds(processes=3, sends=3), ("holds", 8757, 17634, 9)),
        (Bounds(processes=4, sends=2), ("holds", 8193, 17328, 8)),
    ],
    ids=["3 processes, 3 multicasts", "4 processes, 2 multicasts"],
)
def test_the_state_sets_are_equal_and_have_the_known_size(model, bounds, expected):
    tlc, sets = state_sets(model, bounds, properties=properties_of(model, ""))
    assert counts(tlc) == expected
    assert (sets.common, sets.only_ours, sets.only_tlc) == (expected[1], 0, 0)


@pytest.mark.sample(1)
@pytest.mark.external
@pytest.mark.parametrize("model", [model for model in SPEC_MODULES if model not in MODELS])
def test_the_state_sets_of_a_specification_are_equal_for_three_sends(model):
    form = load_model(model).model
    bounds = Bounds(processes=3, sends=3, dests=form.load, channel=form.channel)
    tlc, sets = state_sets(model, bounds)
    assert sets.equal and sets.common == tlc.distinct_states


@pytest.mark.sample(3)
@pytest.mark.external
@pytest.mark.parametrize(
    ("model", "readings"),
    [
        ("ks", "KS-10b"),
        ("ks", "KS-10d"),
        ("jang", "J-1b"),
        ("jang", "J-2c"),
        ("jang", "J-4b J-7c"),
        ("jang", "J-7d"),
    ],
)
def test_readings_that_change_the_stored_information_change_it_alike(model, readings):
    bounds = Bounds(processes=3, sends=2, dests="broadcast", self_addressed="network")
    _, sets = state_sets(model, bounds, readings)
    assert sets.equal and sets.common > 100


def test_two_readings_have_different_states_and_the_examples_say_how():
    _, sets = state_sets("ks", Bounds(processes=2, sends=2), "KS-10a", ours="KS-10c")
    assert not sets.equal and sets.only_ours == sets.only_tlc > 0
    ours, theirs = sets.examples_ours[0], sets.examples_tlc[0]
    assert set(ours) == {"clock", "SR", "LOG", "past", "network"}
    assert ours["past"] == theirs["past"] and max(map(len, ours["LOG"])) > max(map(len, theirs["LOG"]))
