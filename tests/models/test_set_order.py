"""No built-in model depends on the iteration order of a set, not even for the order of its alternatives and packets.

Schedules name both by position. `ModelCalls` puts those of a user's model in a fixed order, but trusts a built-in one.
"""

import random

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.set_order import REVERSED
from precede.checker.core.semantics import Run
from precede.models.catalog import CATALOG


class ComparingCalls(ModelCalls):
    """Repeats each call with the sets of its arguments in reverse order."""

    def _call(self, method, validate, *arguments):
        result = super()._call(method, validate, *arguments)
        assert super()._call(method, validate, *map(REVERSED.apply, arguments)) == result, (method, arguments)
        return result


@pytest.mark.parametrize("model", sorted(CATALOG))
def test_reversing_the_sets_changes_no_call_of_a_random_run(model):
    loaded = load_model(model)
    bounds = Bounds(3, 5, dests=loaded.model.load)
    for seed in range(3):
        run, draw = Run(ComparingCalls(loaded, bounds), bounds), random.Random(seed)
        for _ in range(25):
            if events := run.enabled():
                run.apply(draw.choice(events))
