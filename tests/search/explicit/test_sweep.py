"""Differential test of the engine against the reference explorer and TLC, on random configurations of built-in models.

A configuration has small bounds and, for each ambiguous step of the model's paper, one interpretation (a reading,
written as the step's id and a variant letter). Slow: `pytest -m sweep tests/search/explicit/test_sweep.py`.
"""

import random
from contextlib import suppress
from dataclasses import replace

import pytest

from precede.checker.core.bounds import CHANNELS, DESTS, SELF_ADDRESSING_MODES, Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.tla_specs import require_expressible
from precede.checker.search.explicit.explore import explore
from precede.checker.support.errors import UsageError
from precede.checker.tlc.cross_check.comparison import compare_results
from precede.checker.tlc.cross_check.runner import run_tlc
from precede.models.catalog import CATALOG
from tests.common.oracles.reference_explorer import ReferenceExplorer, to_direct_state
from tests.common.support.java import needs_java
from tests.common.support.sampling import choose_seeds
from tests.common.support.state_searches import iter_states

pytestmark = pytest.mark.slow


DIRECT = tuple(name for name, model in CATALOG.items() if model().direct)
"""Models whose global states are process states and packets, and nothing else."""
MAX_STATES = 2000
"""Both oracles are far slower than the engine, so a configuration with more global states gets fewer sends."""


def random_configuration(seed: int, models: tuple[str, ...], for_tlc: bool = False) -> ModelCalls:
    """Return the first valid random combination of model, readings and small bounds; `for_tlc`, one that TLA+ has."""
    choose = random.Random(seed)
    while True:
        with suppress(UsageError):  # some readings forbid self-addressed messages
            calls = draw_configuration(choose, models)
            if for_tlc:
                require_expressible(calls.loaded.name, calls.loaded.readings, calls.bounds)
            return fit_sends(calls)


def fit_sends(calls: ModelCalls) -> ModelCalls:
    """Return the configuration with as many of its sends as fit into `MAX_STATES`."""
    while not explore(calls, calls.bounds, (), limits=Limits(states=MAX_STATES)).complete:
        calls = ModelCalls(calls.loaded, replace(calls.bounds, sends=calls.bounds.sends - 1))
    return ModelCalls(calls.loaded, calls.bounds)


def draw_configuration(choose: random.Random, models: tuple[str, ...]) -> ModelCalls:
    model = choose.choice(models)
    bounds = Bounds(
        processes=choose.choice([2, 3]),
        sends=choose.choice([2, 3]),
        sends_per_process=choose.choice([None, 1, 2]),
        dests=choose.choice(DESTS[:3]),
        channel=choose.choice(CHANNELS[:4]),
        self_addressed=choose.choice(SELF_ADDRESSING_MODES),
    )
    letters = [id + choose.choice(list(row.variants)) for id, (_, row) in CATALOG[model].readings().items()]
    return ModelCalls(load_model(model, letters), bounds)


@pytest.mark.parametrize("seed", choose_seeds(120))
def test_engine_and_reference_explorer_agree(seed: int) -> None:
    calls = random_configuration(seed, DIRECT)
    result = explore(calls, calls.bounds, ("CausalOrder", "Delivery", "NoNeedlessDelay", "Minimality"))
    found = ReferenceExplorer(calls.loaded.model, calls.bounds).explore()
    assert set(iter_states(calls, calls.bounds)) == set(map(to_direct_state, found.states))
    for item in result.properties:
        if item.verdict != "not applicable":
            assert item.trace_length == found.violated.get(item.name), item.name
    if result.complete:
        assert (result.distinct_states, result.transitions) == (len(found.states), found.transitions)


@needs_java
@pytest.mark.parametrize("seed", choose_seeds(6))
def test_engine_and_tlc_agree(seed: int) -> None:
    calls = random_configuration(seed, ("rst", "ks", "jang"), for_tlc=True)
    claims = calls.model.claims
    engine_result = explore(calls, calls.bounds, claims)
    tlc_result = run_tlc(calls.loaded.name, calls.loaded.readings, calls.bounds, claims)
    rows = compare_results(engine_result, tlc_result)
    assert tlc_result.verdict != "incomplete", tlc_result.stopped
    assert any(row.equal for row in rows)
    assert [row for row in rows if row.equal is False] == []
