"""Tests that the compiled engine finds the same states, counts and counterexample lengths as the reference explorer.

`BROKEN` lists faulty models.
"""

import pytest

from precede.checker.core.bounds import CHANNELS, Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.explore import explore
from tests.common.oracles.reference_explorer import ReferenceExplorer, StateGraph, to_direct_state
from tests.common.support.state_searches import iter_states

ASYNCHRONOUS_CHANNELS = tuple(channel for channel in CHANNELS if channel != "rendezvous")
ALL_PROPERTIES = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Minimality")


def assert_agreement(calls: ModelCalls, result: Result, found: StateGraph) -> None:
    """Assert that the engine's `result` matches the state graph `found` of the reference explorer."""
    bounds = calls.bounds
    states = set(map(to_direct_state, found.states))
    assert set(iter_states(calls, bounds)) == states
    assert len(states) == len(found.states)
    if result.complete:
        assert (result.distinct_states, result.transitions) == (len(found.states), found.transitions)
        assert result.depth == found.depth
        locals_ = {(p, local) for state in states for p, local in enumerate(state[0])}
        assert result.local_states == len(locals_)
        assert result.packets == len({packet for state in states for packet in state[1]})
    pasts = {past for state in states for _, past in state[0]}
    for item in result.properties:
        expected = found.violated.get(item.name)
        assert item.trace_length == expected, item
        if item.verdict != "not applicable":
            judged = any(past.delivered if item.name == "CausalOrder" else past.sent for past in pasts)
            assert item.verdict == ("violated" if expected is not None else "holds" if judged else "incomplete")
        if item.witness is not None:
            run = Run(calls, bounds)
            for event in item.witness.schedule:
                run.apply(event)


BROKEN = [("rst", "RST-2b"), ("ks", "KS-10b"), ("jang", "J-2c"), ("jang", "J-3a")]
"""Pairs of a model and a reading under which it violates a property."""


@pytest.mark.slow
@pytest.mark.sample(2)
@pytest.mark.parametrize("channel", ASYNCHRONOUS_CHANNELS)
@pytest.mark.parametrize(("model", "reading"), BROKEN)
def test_the_engine_agrees_with_the_reference_explorer_on_broken_readings(
    model: str, reading: str, channel: str
) -> None:
    bounds = Bounds(processes=3, sends=3, channel=channel)
    calls = ModelCalls(load_model(model, [reading]), bounds)
    assert_agreement(
        calls, explore(calls, bounds, ALL_PROPERTIES), ReferenceExplorer(calls.loaded.model, calls.bounds).explore()
    )


@pytest.mark.slow("RST-3d-network", "RST-3b-network", "RST-3b-at-send", "RST-3c-network", "RST-3d-at-send")
@pytest.mark.parametrize("self_addressed", ["network", "at-send"])
@pytest.mark.parametrize("reading", ["RST-3b", "RST-3c", "RST-3d"])
def test_the_engine_agrees_with_the_reference_explorer_on_self_addressed_messages(
    reading: str, self_addressed: str
) -> None:
    bounds = Bounds(processes=2, sends=3, self_addressed=self_addressed)
    calls = ModelCalls(load_model("rst", [reading]), bounds)
    assert_agreement(
        calls, explore(calls, bounds, ALL_PROPERTIES), ReferenceExplorer(calls.loaded.model, calls.bounds).explore()
    )
