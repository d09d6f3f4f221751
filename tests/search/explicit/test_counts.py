"""Tests of the exact state counts and counterexample lengths of the algorithms RST, KS and Jang. TLC finds the same
numbers.

A model's claims are the properties that it is meant to satisfy.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.search.explicit.explore import explore

MODELS = ("rst", "ks", "jang")


def check_claims(model: str, bounds: Bounds, *readings: str) -> Result:
    calls = ModelCalls(load_model(model, readings), bounds)
    return explore(calls, bounds, calls.model.claims)


@pytest.mark.sample(3)
@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize(
    ("bounds", "states", "transitions", "local_states", "packets"),
    [
        (Bounds(processes=3, sends=3), 8_757, 17_634, 2_340, 876),
        pytest.param(Bounds(processes=3, sends=4), 156_000, 352_785, 28_131, 9_360, marks=pytest.mark.slow),
        pytest.param(
            Bounds(processes=3, sends=4, channel="fifo"), 156_000, 352_785, 28_131, 9_360, marks=pytest.mark.slow
        ),
        pytest.param(Bounds(processes=4, sends=3), 581_301, 1_567_512, 63_296, 24_624, marks=pytest.mark.slow),
        (Bounds(processes=4, sends=3, dests="unicast"), 7_069, 13_632, 1_988, 660),
        (Bounds(processes=3, sends=4, dests="broadcast"), 9_305, 23_469, 1_185, 444),
    ],
)
def test_every_claim_holds_and_the_counts_are_known(
    model: str, bounds: Bounds, states: int, transitions: int, local_states: int, packets: int
) -> None:
    result = check_claims(model, bounds)
    assert (result.verdict, result.complete) == ("holds", True)
    assert (result.distinct_states, result.transitions) == (states, transitions)
    assert (result.local_states, result.packets) == (local_states, packets)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "bounds", "states", "transitions"),
    [
        ("rst", Bounds(processes=3, sends=5, channel="fifo"), 2_789_328, 6_818_658),
        ("ks", Bounds(processes=3, sends=5), 2_789_328, 6_818_658),
        ("jang", Bounds(processes=4, sends=5, dests="unicast"), 1_607_695, 3_932_376),
    ],
)
def test_every_claim_holds_at_the_largest_bounds(model: str, bounds: Bounds, states: int, transitions: int) -> None:
    result = check_claims(model, bounds)
    assert (result.verdict, result.distinct_states, result.transitions) == ("holds", states, transitions)


@pytest.mark.parametrize(
    ("model", "reading", "sends", "violated"),
    [
        ("rst", "RST-1b", 3, {"CausalOrder": 4}),
        ("rst", "RST-1c", 3, {"CausalOrder": 4}),
        pytest.param(
            "rst", "RST-2b", 4, {"CausalOrder": 6, "Delivery": 8, "NoNeedlessDelay": 8}, marks=pytest.mark.slow
        ),
        ("ks", "KS-2a", 3, {"Minimality": 5}),
        ("ks", "KS-10b", 3, {"Minimality": 4}),
        pytest.param("ks", "KS-16b", 4, {"Minimality": 6}, marks=pytest.mark.slow),
        ("jang", "J-1b", 3, {"Minimality": 2}),
        ("jang", "J-2c", 3, {"Minimality": 2}),
        ("jang", "J-7b", 3, {"Minimality": 4}),
    ],
)
def test_a_broken_reading_is_found_with_a_shortest_run(
    model: str, reading: str, sends: int, violated: dict[str, int]
) -> None:
    """`violated` maps each violated property to the number of steps of its shortest counterexample."""
    result = check_claims(model, Bounds(processes=3, sends=sends), reading)
    assert {p.name: p.trace_length for p in result.properties if p.witness} == violated


@pytest.mark.slow
def test_in_place_deletion_in_jang_r5_violates_minimality_from_five_sends_on() -> None:
    """Under reading J-3a, step R5 of Jang's algorithm deletes entries in place, which leaves redundant information."""
    assert check_claims("jang", Bounds(processes=3, sends=4), "J-3a").verdict == "holds"
    calls = ModelCalls(load_model("jang", ["J-3a"]), Bounds(processes=3, sends=5))
    result = explore(calls, calls.bounds, ("Minimality",))
    (minimality,) = result.properties
    assert minimality.trace_length == 7
    assert "redundant in states" in minimality.note
