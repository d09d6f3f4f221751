"""Tests the histories engine against the explicit-state engine: verdicts, trace lengths, local states and packets.

The histories engine computes the reachable process states and packets without building global states, and pairs them by
their causal pasts. Full pasts keep all detail; light pasts are a coarser abstraction, and `weight` selects between
them.
"""

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.steps.abstraction_levels import FULL, LIGHT
from precede.checker.search.histories import explore_histories
from precede.models import Model
from precede.models.catalog import CATALOG
from tests.common.fixtures.random_models import Direct
from tests.common.support.sampling import SEED, scale_budget
from tests.common.support.slow_cases import sweep_except

LOCAL_PROPERTIES = ("CausalOrder", "NoNeedlessDelay", "Integrity", "Minimality")
WITHOUT_PAST = ("CausalOrder", "NoNeedlessDelay", "Integrity")
READINGS = [(name, id + letter) for name in ("rst", "ks", "jang", "ses", "prs", "kimkim")
            for id, (_, reading) in CATALOG[name].readings().items() for letter in reading.variants]  # fmt: skip
QUICK = ("RST-1b", "KS-32b", "J-8c", "SES-3c", "PRS-2b", "KK-1b")
"""The readings that run by default. Each changes its model's behaviour."""


def calls_of(model: str, bounds: Bounds, *readings: str) -> ModelCalls:
    return ModelCalls(load_model(model, readings), bounds)


def verdicts(result: Result) -> dict[str, tuple[str, int | None]]:
    return {p.name: (p.verdict, p.trace_length) for p in result.properties}


def assert_counterexamples_replay(result: Result, calls: ModelCalls) -> None:
    for item in result.properties:
        if item.witness is not None:
            run = Run(calls, calls.bounds)
            for event in item.witness.schedule:
                run.apply(event)


@pytest.mark.every_change
@pytest.mark.slow(
    "processes=3, sends=4, dests=unicast-ks",
    "processes=4, sends=3, dests=unicast-jang",
    "processes=4, sends=3, dests=unicast-ks",
)
@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
@pytest.mark.parametrize(
    "bounds",
    [
        Bounds(3, 3),
        Bounds(2, 5),
        Bounds(3, 4, dests="unicast"),
        Bounds(4, 3, dests="unicast"),
        Bounds(3, 4, dests="broadcast"),
        Bounds(3, 4, sends_per_process=2, dests="unicast"),
    ],
)
def test_full_pasts_give_exactly_the_reachable_local_states_and_packets(model: str, bounds: Bounds) -> None:
    states = explore(calls_of(model, bounds), bounds, ())
    histories = explore_histories(calls_of(model, bounds), bounds, (), weight=FULL)
    assert histories.complete
    assert (histories.local_states, histories.packets) == (states.local_states, states.packets)


@pytest.mark.slow("jang-J-8c", "prs-PRS-2b", "rst-RST-1b", "kimkim-KK-1b")
@pytest.mark.sample(15)
@pytest.mark.parametrize(("model", "reading"), sweep_except(READINGS, lambda case: case[1] in QUICK))
def test_a_reading_gets_the_verdicts_and_lengths_of_the_state_engine(model: str, reading: str) -> None:
    bounds = Bounds(3, 3, dests=CATALOG[model].load)
    calls = calls_of(model, bounds, reading)
    properties = LOCAL_PROPERTIES if calls.has_facts() else WITHOUT_PAST
    states = explore(calls, bounds, properties)
    for selection in (properties, WITHOUT_PAST):
        histories = explore_histories(calls_of(model, bounds, reading), bounds, selection)
        assert verdicts(histories) == {name: verdicts(states)[name] for name in selection}
        assert_counterexamples_replay(histories, calls)
        counts = {p.name: p.counts for p in states.properties if states.complete}
        assert all(p.counts == counts[p.name] for p in histories.properties if p.name in counts)


@pytest.mark.fuzz
@seed(SEED)
@settings(max_examples=scale_budget(30), deadline=None, database=None)
@given(
    st.builds(Direct, st.integers(0, 10**6)),
    st.builds(
        Bounds,
        processes=st.integers(2, 3),
        sends=st.integers(1, 3),
        sends_per_process=st.sampled_from([None, 1, 2]),
        dests=st.sampled_from(["unicast", "multicast", "broadcast"]),
    ),
    st.sampled_from([FULL, LIGHT]),
)
def test_the_verdicts_of_histories_are_sound_for_random_models(model: Direct, bounds: Bounds, weight: int) -> None:
    calls = ModelCalls(LoadedModel("tables", model, {}, True), bounds)
    properties = LOCAL_PROPERTIES if weight == FULL else WITHOUT_PAST
    states = {p.name: p for p in explore(calls, bounds, properties).properties}
    histories = explore_histories(calls, bounds, properties, weight=weight)
    for item in histories.properties:
        if item.verdict == "holds":
            assert states[item.name].verdict == "holds"
        if item.verdict == "violated":
            assert states[item.name].verdict == "violated"
            assert item.trace_length is not None
            assert item.trace_length >= (states[item.name].trace_length or 0)
    assert_counterexamples_replay(histories, calls)


class EitherWay(Model):
    """A delivery leads to either of two states, so the state is not a function of the causal past."""

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        from precede.models import Packet, Step

        return Step(state, tuple(Packet(message.sender, d, message, state) for d in sorted(message.dests)))

    def receive(self, state, packet):
        from precede.models import Step

        for after in (0, 1):
            yield Step(after, delivered=(packet.message,))


def test_states_not_determined_by_their_past_are_covered_and_noted() -> None:
    bounds = Bounds(3, 3)
    calls = ModelCalls(LoadedModel("either", EitherWay(), {}, True), bounds)
    states, histories = explore(calls, bounds, ()), explore_histories(calls, bounds, (), weight=FULL)
    assert histories.local_states is not None and states.local_states is not None
    assert histories.local_states >= states.local_states
    assert any("a past may have several states" in note for note in histories.notes)


@pytest.mark.slow
def test_light_pasts_give_spurious_violations_for_ks() -> None:
    """KS discards obsolete entries, so a packet from another past with the same messages can mislead it."""
    bounds = Bounds(3, 4)
    result = explore_histories(calls_of("ks", bounds), bounds, ("CausalOrder",), weight=LIGHT)
    assert [p.verdict for p in result.properties] == ["incomplete"]
    assert "apparent violations, but no run was found" in result.properties[0].note
    decided = explore_histories(calls_of("ks", bounds), bounds, ("CausalOrder",))
    assert (decided.properties[0].verdict, decided.pasts) == ("holds", "full")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "bounds", "weight", "counts"),
    [
        ("ks", Bounds(3, 4), FULL, (28_131, 9_360, 38_820)),
        pytest.param("ks", Bounds(4, 3), FULL, (63_296, 24_624, 83_616), marks=pytest.mark.slow),
        pytest.param("rst", Bounds(3, 5), LIGHT, (15_672, 14_412, 123_492), marks=pytest.mark.slow),
        pytest.param("rst", Bounds(4, 3), LIGHT, (19_040, 15_984, 62_784), marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_counts_of_local_states_packets_and_pairs(
    model: str, bounds: Bounds, weight: int, counts: tuple[int, ...]
) -> None:
    result = explore_histories(calls_of(model, bounds), bounds, ("CausalOrder", "NoNeedlessDelay"), weight=weight)
    assert (result.local_states, result.packets, result.pairs) == counts
    assert {p.verdict for p in result.properties} == {"holds"}
