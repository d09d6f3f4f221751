"""Merges alternative steps that differ only in the event on which they depend (README.md, "Semantic order").

A *semantic* model lets each step choose the earlier event that it depends on, which multiplies the local states.
"""

from __future__ import annotations

from collections.abc import Sequence

from precede.checker.core.identity import freeze
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty
from precede.models import Step
from ..explicit.causal_pasts import MULTI_DEPENDENCY
from ..explicit.state_space import StateSpace

MIN_SENDS_TO_MERGE = 4
"""Smaller bounds are fast without merging, and their counts then match those of the explicit-state engine."""

MERGED_NOTE = "steps that differ only in the event that they depend on are counted as one; no verdict changes by that"


def may_merge(calls: ModelCalls, properties: tuple[str | UserProperty, ...]) -> bool:
    """Return whether merging pays off and preserves the verdicts. NoNeedlessDelay needs each dependency alone."""
    keeps_verdicts = all(item in ("CausalOrder", "Integrity", "Delivery") for item in properties)
    return calls.model.semantic and calls.bounds.sends >= MIN_SENDS_TO_MERGE and keeps_verdicts


class MergingSpace(StateSpace):
    """A state space in which one step depends on all events that lead to the same state and packets."""

    def run_model_receive(self, model: int, copy: int) -> Sequence[Step]:
        """Return the model's receive steps, merged."""
        return _merge_steps(super().run_model_receive(model, copy))

    def run_model_send(self, model: int, owner: int, number: int, choice: int) -> Sequence[Step]:
        """Return the model's send steps, merged."""
        return _merge_steps(super().run_model_send(model, owner, number, choice))


def _merge_steps(steps: Sequence[Step]) -> Sequence[Step]:
    if len(steps) < 2:
        return steps
    masks: dict[object, tuple[Step, int]] = {}
    for step in steps:
        if step.depends_on is None or step.depends_on >= MULTI_DEPENDENCY.bit_length() - 1:
            return steps
        key = freeze(step.state), freeze(step.packets), freeze(step.delivered), step.name
        outcome, mask = masks.get(key, (step, MULTI_DEPENDENCY))
        masks[key] = outcome, mask | 1 << step.depends_on
    return [outcome._replace(depends_on=mask) for outcome, mask in masks.values()]
