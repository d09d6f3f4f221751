"""Tests the histories engine against the explicit-state engine on FIFO channels and with faults.

The histories engine computes the reachable process states and packets without building global states, and pairs them by
their causal pasts. It may over-approximate, and then says so in a note.
"""

from dataclasses import replace

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import build_problem
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.steps.abstraction_levels import FULL
from precede.checker.search.histories import applicability, explore_histories
from precede.checker.search.histories.closure import INEXACT_NOTE
from precede.checker.search.histories.delivery import CAUSAL_WAIT_NOTE, NO_DEADLOCK_NOTE
from precede.checker.search.histories.transmission_closure import DUPLICATES_NOTE, ENDLESS_REASON
from precede.models import Model
from precede.models.catalog import CATALOG

CHECKED_PROPERTIES = ("CausalOrder", "NoNeedlessDelay", "Integrity", "Delivery")
CHANNELS = ("unordered", "fifo", "fifo-delivery")
FAULTS = {
    "none": {},
    "loss": {"losses": 1},
    "duplicate": {"duplicates": 1},
    "crash": {"crashes": 1},
    "restart": {"crashes": 1, "restarts": 1},
    "loss and duplicate": {"losses": 1, "duplicates": 1},
}


def assert_engines_agree(loaded, bounds):
    """Assert that the engines agree wherever histories decide, and return the result of histories."""
    calls = ModelCalls(loaded, bounds)
    histories = explore_histories(calls, bounds, CHECKED_PROPERTIES, weight=FULL)
    if histories.stopped == ENDLESS_REASON:
        assert "holds" not in {item.verdict for item in histories.properties}
        return histories
    reached, states = explore(calls, bounds, ()), explore(calls, bounds, CHECKED_PROPERTIES)
    is_exact = not {INEXACT_NOTE, DUPLICATES_NOTE} & set(histories.notes)
    assert histories.local_states >= reached.local_states and histories.packets >= reached.packets
    if is_exact:
        assert (histories.local_states, histories.packets) == (reached.local_states, reached.packets)
    for result in histories, explore_histories(calls, bounds, CHECKED_PROPERTIES):
        for by_histories, by_states in zip(result.properties, states.properties, strict=True):
            if by_histories.verdict != "incomplete" or (is_exact and by_histories.name != "Delivery"):
                assert by_histories.verdict == by_states.verdict or by_states.empty
                assert by_histories.trace_length == by_states.trace_length or not result.shortest
            if is_exact and "may end with a message undelivered" in by_histories.note:
                assert by_states.verdict == "violated"
    return histories


@pytest.mark.slow
@pytest.mark.parametrize("faults", FAULTS)
@pytest.mark.parametrize("channel", CHANNELS)
def test_without_an_algorithm_only_the_network_orders_messages(channel, faults):
    result = assert_engines_agree(load_model("null"), Bounds(2, 2, channel=channel, **FAULTS[faults]))
    verdicts = {item.name: item.verdict for item in result.properties}
    assert (verdicts["CausalOrder"] == "holds") == (channel != "unordered" and "loss" not in faults)
    assert (verdicts["Integrity"] == "holds") == ("duplicate" not in faults)


@pytest.mark.slow
@pytest.mark.sample(8)
@pytest.mark.parametrize("name", [name for name, model in CATALOG.items() if model.joint is Model.joint])
def test_the_engines_agree_for_every_channel_and_fault(name):
    usual = build_problem(name, 3, 2)
    for channel in CHANNELS:
        for faults in FAULTS.values():
            bounds = replace(usual.bounds, channel=channel, processes=2 if faults else 3, **faults)
            result = assert_engines_agree(usual.calls.loaded, bounds)
            if name == "psync-requests" and bounds.restarts:  # it asks for its own message, and delivers it
                assert {item.name: item.verdict for item in result.properties}["Integrity"] == "violated"


@pytest.mark.parametrize(
    ("name", "settings", "reason"),
    [("gk", (), CAUSAL_WAIT_NOTE), ("centralised", (), NO_DEADLOCK_NOTE), ("sa", ("K=1",), NO_DEADLOCK_NOTE)],
)
def test_delivery_is_decided_although_messages_wait_needlessly_or_are_relayed(name, settings, reason):
    problem = build_problem(name, 3, 4 if name == "sa" else 3, dests="unicast", settings=settings)
    (delivery,) = explore_histories(problem.calls, problem.bounds, ("Delivery",)).properties
    assert (delivery.verdict, delivery.note) == ("holds", reason)


GK_READINGS = [name + letter for name, (_, reading) in CATALOG["gk"].readings().items() for letter in reading.variants]


@pytest.mark.sample(6)
@pytest.mark.parametrize(
    ("reading", "channel", "sends"),
    [
        ("GK-1a", "unordered", 3),
        *(
            pytest.param(reading, "fifo", 3 if reading == "GK-9b" else 4, marks=pytest.mark.slow)
            for reading in GK_READINGS
        ),
    ],
)
def test_merged_dependencies_keep_verdicts_and_lengths(reading, channel, sends, monkeypatch):
    """In the model `gk` events choose their dependencies. Merging these choices saves states and changes no result."""
    problem = build_problem("gk", 3, sends, dests="unicast", channel=channel, readings=[reading])
    monkeypatch.setattr(applicability, "MIN_SENDS_TO_MERGE", sends + 1)
    unmerged = explore_histories(problem.calls, problem.bounds, problem.properties)
    monkeypatch.setattr(applicability, "MIN_SENDS_TO_MERGE", 1)
    merged = explore_histories(problem.calls, problem.bounds, problem.properties)
    assert merged.local_states < unmerged.local_states
    for one, other in zip(merged.properties, unmerged.properties, strict=True):
        assert (one.verdict, one.trace_length) == (other.verdict, other.trace_length)
