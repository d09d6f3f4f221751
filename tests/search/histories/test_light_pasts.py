"""Tests how much the histories engine over-approximates with light pasts, its coarse abstraction of causal pasts.

That engine computes a fixed point (the closure) of process states and packets, without global states. `weight` selects
light or full pasts. The oracle is the set of local states under full pasts, projected to the light abstraction.
"""

from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.steps.abstraction_levels import FULL, LIGHT
from precede.checker.search.histories.closure import Closure


def projected_local_states(bounds: Bounds, weight: int) -> tuple[int, set[Any]]:
    """Return the number of local states in the closure of RST, and their projections to light pasts: the model state,
    the known messages with their destinations, and those delivered here."""
    space = StateSpace(ModelCalls(load_model("rst", []), bounds), bounds, None, judge_facts=False)
    with LimitMonitor(Limits(), None) as watch:
        closure = Closure(space, PropertyMonitor(Decoder(space), ()), watch, weight)
        closure.run()
    assert closure.complete
    chains: list[tuple[int, ...]] = [()]
    for event in range(1, int(space.sends.size[0])):
        before = int(space.pasts.newest[space.sends.past[event], space.sends.sender[event]])
        chains.append((*chains[before], int(space.sends.dests[event])))
    found = set()
    count = int(space.locals.size[0])
    pasts = space.locals.past[:count]
    columns = space.locals.model[:count].tolist(), space.pasts.owner[pasts].tolist()
    known = space.pasts.newest[pasts].tolist(), space.pasts.own[pasts].tolist()
    for model, owner, newest, own in zip(*columns, *known, strict=True):
        found.add((space.model.states[model], owner, tuple(chains[event] for event in newest), tuple(own)))
    return count, found


@pytest.mark.parametrize(
    ("bounds", "light", "full", "excess"),
    [
        (Bounds(3, 4), 3_603, 28_131, 0),
        pytest.param(Bounds(4, 4, dests="unicast"), 5_324, 19_760, 0, marks=pytest.mark.slow),
        pytest.param(Bounds(4, 5, dests="unicast"), 26_660, 210_152, 24, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_light_pasts_cover_full_pasts_and_add_few_states(bounds: Bounds, light: int, full: int, excess: int) -> None:
    """Light pasts yield every reachable state, and `excess` spurious ones: at most 24 of 26,660 in these cases.

    `light` and `full` are the numbers of local states in the closure with each kind of past.
    """
    (light_count, light_states), (full_count, full_states) = (
        projected_local_states(bounds, LIGHT),
        projected_local_states(bounds, FULL),
    )
    assert (light_count, full_count) == (light, full)
    assert full_states <= light_states
    assert len(light_states - full_states) == excess
