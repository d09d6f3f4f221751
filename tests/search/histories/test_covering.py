"""Tests the soundness argument of the histories engine on small bounds, against explicit-state search.

That engine computes the reachable process states and packets without building global states. Its fixed point (the
closure) must pair a process state with a packet exactly if a reachable global state has both. `weight` selects full
causal pasts or light ones, a coarser abstraction. KS-6c is a faulty variant of the model `ks`.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.steps.abstraction_levels import FULL, LIGHT
from precede.checker.search.explicit.storage.tables import Array
from precede.checker.search.histories.closure import Closure
from tests.common.support.state_searches import iter_states

pytestmark = pytest.mark.every_change


def compute_closure(
    calls: ModelCalls, bounds: Bounds, weight: int = FULL
) -> tuple[Closure, Decoder, list[tuple[int, int]]]:
    """Return the closure, its decoder, and its (local state, packet) pairs in order of discovery."""
    space = StateSpace(calls, bounds, None, judge_facts=False)
    decoder = Decoder(space)
    visited_pairs: list[tuple[int, int]] = []
    enter = space.build_receipts

    def record_pairs(pairs: Array, *arguments) -> Array:
        visited_pairs.extend(map(tuple, pairs.tolist()))
        return enter(pairs, *arguments)

    space.build_receipts = record_pairs  # type: ignore[method-assign]
    with LimitMonitor(Limits(), None) as watch:
        closure = Closure(space, PropertyMonitor(decoder, ()), watch, weight)
        closure.run()
    assert closure.complete
    return closure, decoder, visited_pairs


@pytest.mark.slow("processes=3, sends=2-")
@pytest.mark.parametrize("reading", ["", "KS-6c"])
@pytest.mark.parametrize("bounds", [Bounds(3, 2), Bounds(2, 4), Bounds(3, 3, dests="unicast")])
def test_the_closure_has_exactly_the_pairs_of_reachable_global_states(bounds: Bounds, reading: str) -> None:
    calls = ModelCalls(load_model("ks", [reading] if reading else []), bounds)
    closure, decoder, visited_pairs = compute_closure(calls, bounds)
    space = closure.space
    locals_ = {
        (decoder.decode_local(o), int(space.pasts.owner[space.locals.past[o]])): o for o in range(space.locals.size[0])
    }
    decoded = {q: decoder.decode_transit(q) for q in range(1, int(space.packets.size[0]))}
    packets = {(packet, sent.past): q for q, (packet, sent) in decoded.items()}
    reachable_pairs = set()
    for states, transit in iter_states(calls, bounds):
        for packet, past in transit:
            to = packet.to - 1
            reachable_pairs.add((locals_[states[to], to], packets[packet, past]))
    assert reachable_pairs == set(visited_pairs)


@pytest.mark.parametrize("weight", [FULL, LIGHT])
@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
def test_each_pair_is_visited_once(model: str, weight: int) -> None:
    """With light pasts a packet may be discovered late, after other processes know its message."""
    bounds = Bounds(3, 3)
    _, _, visited_pairs = compute_closure(ModelCalls(load_model(model, []), bounds), bounds, weight)
    assert len(visited_pairs) == len(set(visited_pairs))
