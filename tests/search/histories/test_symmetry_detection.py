"""Tests that the histories engine detects a model that treats processes differently, and refuses symmetry reduction.

That engine computes the reachable pairs of a process state and a packet without building global states. It checks
symmetry on all pairs or, beyond `MAX_FULL_CHECK_PAIRS`, on a sample.
"""

from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.histories import explore_histories, symmetry_reduction
from precede.checker.support.errors import UsageError
from precede.models import Message, Model, Packet, Step
from precede.models.rst import RST, RSTState


class ForgetsAtLast(RST):
    """RST, but P3's packets omit its earlier sends to other destinations. The bug needs three sends to show."""

    def send(self, state: RSTState, message: Message) -> Any:
        step = super().send(state, message)
        assert isinstance(step, Step)
        if state.j != 3:
            return step
        own = tuple(count if d in message.dests else 0 for d, count in enumerate(state.SENT[2], 1))
        return step._replace(packets=tuple(p._replace(control=(*p.control[:2], own)) for p in step.packets))


class RefusesTheThird(Model):
    """Packets carry all messages that their sender knows. P3 refuses a packet after which it would know three."""

    def start(self, me: int, processes: int) -> Any:
        return (me, frozenset())

    def send(self, state: Any, message: Message) -> Step:
        me, known = state
        packets = tuple(Packet(me, d, message, known) for d in sorted(message.dests))
        return Step((me, known | {message[:2]}), packets)

    def receive(self, state: Any, packet: Packet) -> Step | None:
        me, known = state
        known |= packet.control | {packet.message[:2]}
        return None if me == 3 and len(known) == 3 else Step((me, known), delivered=(packet.message,))


def calls_of(model: Model, bounds: Bounds) -> ModelCalls:
    return ModelCalls(LoadedModel("own", model, {}, True), bounds)


@pytest.mark.parametrize(
    ("model", "sends", "property"),
    [
        (ForgetsAtLast(), 3, "CausalOrder"),
        pytest.param(RefusesTheThird(), 3, "NoNeedlessDelay", marks=pytest.mark.slow),
        (RefusesTheThird(), 3, "Delivery"),
        pytest.param(RefusesTheThird(), 5, "NoNeedlessDelay", marks=pytest.mark.slow),
    ],
    ids=str,
)
@pytest.mark.every_change
def test_an_asymmetry_that_needs_three_known_sends_is_detected(model: Model, sends: int, property: str) -> None:
    bounds = Bounds(3, sends, dests="unicast")
    (unreduced,) = explore_histories(calls_of(model, bounds), bounds, (property,)).properties
    assert unreduced.verdict == ("incomplete" if property == "Delivery" else "violated")
    with pytest.raises(UsageError, match="behaves differently when its processes are renamed"):
        explore_histories(calls_of(model, bounds), bounds, (property,), by_symmetry=True)


@pytest.mark.slow
@pytest.mark.parametrize(("model", "bounds"), [("rst", Bounds(3, 4)), ("ks", Bounds(4, 3, dests="unicast"))], ids=str)
def test_sampled_and_complete_symmetry_checks_give_the_same_counts(
    model: str, bounds: Bounds, monkeypatch: pytest.MonkeyPatch
) -> None:
    properties = ("CausalOrder", "NoNeedlessDelay")
    calls = ModelCalls(load_model(model), bounds)
    monkeypatch.setattr(symmetry_reduction, "MAX_FULL_CHECK_PAIRS", 10**6)
    fully_checked = explore_histories(calls, bounds, properties, by_symmetry=True)
    monkeypatch.setattr(symmetry_reduction, "MAX_FULL_CHECK_PAIRS", 1)
    sampled = explore_histories(calls, bounds, properties, by_symmetry=True, assume_symmetry=True)
    unreduced = explore_histories(calls, bounds, properties)
    assert (fully_checked.local_states, fully_checked.pairs) == (sampled.local_states, sampled.pairs)
    expected_note = f"by symmetry: the reduced search stands for {unreduced.local_states:,} process states"
    assert fully_checked.notes[0] == sampled.notes[0] == expected_note
    assert not any("tested, not proved" in note for note in fully_checked.notes)
    assert any("tested, not proved" in note for note in sampled.notes)


@pytest.mark.every_change
def test_a_sample_detects_a_frequent_asymmetry(monkeypatch: pytest.MonkeyPatch) -> None:
    bounds = Bounds(3, 5, dests="unicast")
    monkeypatch.setattr(symmetry_reduction, "MAX_FULL_CHECK_PAIRS", 1)
    with pytest.raises(UsageError, match="--symmetry does not apply"):
        explore_histories(calls_of(RefusesTheThird(), bounds), bounds, ("NoNeedlessDelay",), by_symmetry=True)


@pytest.mark.parametrize("most_events", [0, 5, 40])
def test_lack_of_memory_for_the_hashes_ends_in_incomplete(most_events: int, monkeypatch: pytest.MonkeyPatch) -> None:
    reserve_symmetry = symmetry_reduction.reserve_symmetry

    def reserve_little(tables: Any, events: int) -> Any:
        if events > most_events:
            raise MemoryError
        return reserve_symmetry(tables, events)

    monkeypatch.setattr(symmetry_reduction, "reserve_symmetry", reserve_little)
    bounds = Bounds(3, 3)
    result = explore_histories(calls_of(RST(), bounds), bounds, ("CausalOrder",), is_symmetric=True)
    assert (result.verdict, result.stopped) == ("incomplete", "memory is exhausted")
