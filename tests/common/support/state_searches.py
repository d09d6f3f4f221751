"""Helpers to compare searches that store full state vectors, fingerprints, or one state per symmetry orbit.

These storage modes (`keep`) are called "rows", "fingerprints" and "orbits". Readings select interpretations of the
ambiguous steps of a model's paper.
"""

from collections.abc import Iterator

from hypothesis import strategies as st

from precede.checker.core.bounds import CHANNELS, DESTS, Bounds
from precede.checker.core.causal_past import Past
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.search.explicit.explore import explore
from precede.models import Packet, State

ALL_PROPERTIES = ("CausalOrder", "Delivery", "Integrity", "NoNeedlessDelay", "Minimality")

GlobalState = tuple[tuple[tuple[State, Past], ...], frozenset[tuple[Packet, Past]]]
"""Per process (model state, past), and the packets in transit with the past before their own sends."""

small_bounds = st.builds(
    Bounds,
    processes=st.integers(2, 3),
    sends=st.integers(1, 3),
    sends_per_process=st.sampled_from([None, 1, 2]),
    dests=st.sampled_from([load for load in DESTS if load != "groups"]),
    channel=st.sampled_from([channel for channel in CHANNELS if channel != "rendezvous"]),
)


def explore_model(model: str, bounds: Bounds, keep: str, *readings: str) -> Result:
    """Explore a built-in model with the explicit-state engine, in the storage mode `keep`."""
    return explore(ModelCalls(load_model(model, readings), bounds), bounds, ALL_PROPERTIES, keep=keep)


def iter_states(calls: ModelCalls, bounds: Bounds) -> Iterator[GlobalState]:
    """Yield every reachable global state of a direct model (one without buffers, relays or signals) once."""
    for state in iter_full_states(calls, bounds):
        transit = frozenset((packet, sent.past) for packet, sent in state.transit)
        yield tuple((local.state, local.past) for local in state.locals), transit


def comparable_fields(result: Result) -> list[object]:
    """Return the parts of a result that must not depend on the storage mode."""
    counts = (result.distinct_states, result.transitions, result.depth, result.local_states, result.packets)
    verdicts = [(p.name, p.verdict, p.trace_length, p.counts) for p in result.properties]
    return [result.verdict, result.complete, verdicts, counts if result.complete else None]


def assert_counterexamples_replay(result: Result) -> None:
    """Assert that every counterexample is a run of the model."""
    for item in result.properties:
        if item.witness is not None:
            readings = [id + letter for id, letter in result.readings.items()]
            run = Run(ModelCalls(load_model(result.model, readings), result.bounds), result.bounds)
            for event in item.witness.schedule:
                run.apply(event)
