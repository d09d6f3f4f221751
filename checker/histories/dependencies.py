"""Merges alternative steps that differ only in the event on which they depend (README.md, "Semantic order").

A *semantic* model lets each step choose the earlier event that it depends on, which multiplies the local states.
"""

from __future__ import annotations

from collections.abc import Sequence

from precede.models import Step

from ..calls import ModelCalls
from ..engine.pasts import SEVERAL
from ..engine.space import StateSpace
from ..identity import freeze
from ..properties import UserProperty

FROM_SENDS = 4
"""Smaller bounds are fast without merging, and their counts then match those of the explicit-state engine."""

MERGED = "steps that differ only in the event that they depend on are counted as one; no verdict changes by that"


def may_merge(calls: ModelCalls, properties: tuple[str | UserProperty, ...]) -> bool:
    """Return whether merging pays off and preserves the verdicts. NoNeedlessDelay needs each dependency alone."""
    keeps_verdicts = all(item in ("CausalOrder", "Integrity", "Delivery") for item in properties)
    return calls.model.semantic and calls.bounds.sends >= FROM_SENDS and keeps_verdicts


class MergingSpace(StateSpace):
    """A state space in which one step depends on all events that lead to the same state and packets."""

    def answer_to_copy(self, model: int, copy: int) -> Sequence[Step]:
        """Return the model's receive steps, merged."""
        return _merged(super().answer_to_copy(model, copy))

    def answer_to_message(self, model: int, owner: int, number: int, choice: int) -> Sequence[Step]:
        """Return the model's send steps, merged."""
        return _merged(super().answer_to_message(model, owner, number, choice))


def _merged(steps: Sequence[Step]) -> Sequence[Step]:
    if len(steps) < 2:
        return steps
    masks: dict[object, tuple[Step, int]] = {}
    for step in steps:
        if step.depends_on is None or step.depends_on >= SEVERAL.bit_length() - 1:
            return steps
        key = freeze(step.state), freeze(step.packets), freeze(step.delivered), step.name
        outcome, mask = masks.get(key, (step, SEVERAL))
        masks[key] = outcome, mask | 1 << step.depends_on
    return [outcome._replace(depends_on=mask) for outcome, mask in masks.values()]
