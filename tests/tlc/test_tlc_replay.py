"""Tests of converting a TLC trace into a schedule of the Python model, for every model with a TLA+ specification.

The traces are the states of random runs, mapped to TLA+ values; the schedule must reproduce them.
"""

import random

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.core.tla_specs import SPEC_MODULES, read_module
from precede.checker.support.errors import SpecificationError
from precede.checker.tlc.cross_check.mapping import map_state
from precede.checker.tlc.cross_check.replay import get_full_state, trace_to_schedule
from precede.checker.tlc.cross_check.state_mappings import TlaState

MODELS_WITH_SPEC = [model for model, module in SPEC_MODULES.items() if read_module(module)]
STEPS = 7


def bounds_of(model: str, **changes) -> Bounds:
    kind = load_model(model).model
    return Bounds(processes=3, sends=2, dests=kind.load, channel=kind.channel, **changes)


def random_walk(model: str, bounds: Bounds, seed: int) -> tuple[ModelCalls, list[TlaState]]:
    """The states of a random run."""
    calls, rng = ModelCalls(load_model(model), bounds), random.Random(seed)
    run = Run(calls, bounds)
    tla_states = [map_state(model, get_full_state(run), bounds.channel)]
    while len(tla_states) <= STEPS and (enabled := run.enabled()):
        run.apply(rng.choice(enabled))
        tla_states.append(map_state(model, get_full_state(run), bounds.channel))
    return calls, tla_states


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS_WITH_SPEC)
def test_a_trace_of_states_becomes_a_run_with_these_states(model):
    bounds = bounds_of(model)
    for seed in range(3):
        calls, tla_states = random_walk(model, bounds, seed)
        schedule = trace_to_schedule(calls, bounds, tla_states)
        assert len(schedule) == len(tla_states) - 1 > 0
        run = Run(calls, bounds)
        for event, tla_state in zip(schedule, tla_states[1:], strict=True):
            run.apply(event)
            assert map_state(model, get_full_state(run), bounds.channel) == tla_state


def test_a_lasso_includes_the_step_that_closes_the_loop():
    model, bounds = "serialised-broadcast", bounds_of("serialised-broadcast", sends_per_process=1)
    calls = ModelCalls(load_model(model), bounds)
    run, tla_states = Run(calls, bounds), []
    while (tla_state := map_state(model, get_full_state(run), bounds.channel)) not in tla_states:
        tla_states.append(tla_state)
        run.apply(
            next(e for e in run.enabled()[::-1] if getattr(e, "message", None) is None and not hasattr(e, "dests"))
        )
    loop = tla_states.index(tla_state)
    schedule = trace_to_schedule(calls, bounds, tla_states, loop)
    assert len(schedule) == len(tla_states) > 1 and trace_to_schedule(calls, bounds, tla_states) == schedule[:-1]
    again = Run(calls, bounds)
    for event in schedule:
        again.apply(event)
    assert map_state(model, get_full_state(again), bounds.channel) == tla_states[loop]


def test_a_step_that_the_model_does_not_take_is_named():
    bounds = bounds_of("rst")
    calls, tla_states = random_walk("rst", bounds, 1)
    with pytest.raises(SpecificationError, match="step 2 of TLC's counterexample is no step of the Python model rst"):
        trace_to_schedule(calls, bounds, [*tla_states[:2], tla_states[0]])
    with pytest.raises(SpecificationError, match="TLC's initial state is not that of the Python model rst"):
        trace_to_schedule(calls, bounds, tla_states[1:])
