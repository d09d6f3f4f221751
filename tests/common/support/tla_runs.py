"""Cached runs of TLC and of the explicit-state engine on the same problem, for tests that compare the two.

Readings (interpretations of a paper's ambiguous steps, such as KS-2a), settings and properties are passed as
space-separated strings. No properties means those that the model claims.
"""

import tempfile
from functools import cache
from pathlib import Path

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.search.explicit.explore import explore
from precede.checker.tlc.cross_check.comparison import StateSetComparison, compare_states
from precede.checker.tlc.cross_check.result import TlcResult
from precede.checker.tlc.cross_check.runner import run_tlc
from tests.common.support.java import needs_java as needs_java

MODELS = ("rst", "ks", "jang")


def calls_of(model: str, readings: str, bounds: Bounds, settings: str = "") -> ModelCalls:
    """Load a built-in model, and return the `ModelCalls` through which engines call it."""
    return ModelCalls(load_model(model, readings.split(), settings.split()), bounds)


def properties_of(model: str, properties: str) -> tuple[str, ...]:
    return tuple(properties.split()) or load_model(model).model.claims


@cache
def tlc(model: str, bounds: Bounds, readings: str = "", properties: str = "") -> TlcResult:
    """Check the model's TLA+ specification with TLC."""
    loaded = load_model(model, readings.split())
    return run_tlc(model, loaded.readings, bounds, properties_of(model, properties))


@cache
def engine(model: str, bounds: Bounds, readings: str = "", properties: str = "") -> Result:
    """Check the Python model with the explicit-state engine."""
    return explore(calls_of(model, readings, bounds), bounds, properties_of(model, properties))


def counts(result: TlcResult | Result) -> tuple[str, int | None, int | None, int | None]:
    """Return the verdict, the numbers of distinct states and of transitions, and the search depth."""
    return result.verdict, result.distinct_states, result.transitions, result.depth


def state_sets(
    model: str, bounds: Bounds, readings: str = "", properties: tuple[str, ...] = (), ours: str | None = None
) -> tuple[TlcResult, StateSetComparison]:
    """Compare TLC's states under `readings` with the engine's under `ours` (by default the same readings)."""
    calls = calls_of(model, readings, bounds)
    other = calls_of(model, readings if ours is None else ours, bounds)
    with tempfile.TemporaryDirectory() as folder:
        dump = Path(folder) / "states.dump"
        result = run_tlc(model, calls.loaded.readings, bounds, properties, dump=dump)
        assert result.verdict == "holds", "TLC writes all its states only where it finds no violation"
        return result, compare_states(model, iter_full_states(other, bounds), dump, bounds.channel)
