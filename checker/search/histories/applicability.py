"""Decides whether the histories engine applies to a problem, which closure it needs, and which reductions are sound.

Causal pasts tell which packet can meet which state only in a direct model. Other models, and most faults, need a
`TransmissionClosure`.

Three reductions make a closure smaller: symmetry among processes; light instead of full pasts; and merging. Merging is
for semantic models: alternatives that differ only in the event that they depend on become one step
(README.md, "Semantic order").
"""

__lazy_modules__ = ["precede.checker.core.scenario"]

from collections.abc import Sequence

from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, MINIMALITY
from precede.checker.core.scenario import Scenario
from precede.models import Model, Packet, Signal, State, Step
from ..explicit.checks.property_monitors import Properties
from ..explicit.state_space import StateSpace
from ..explicit.steps.abstraction_levels import FULL, LIGHT
from ..explicit.steps.causal_pasts import MULTI_DEPENDENCY
from ..explicit.storage.value_tables import ValueTable
from .symmetry import MAX_PROCESSES

MIN_CHOICES = 10**6
"""A search is long from this many ways to choose each message's sender, destinations and deliveries. Below, `ks` takes
a few tenths of a second, and the analysis of its source would use up most of the gain."""
MIN_SENDS_TO_MERGE = 4
"""Smaller bounds are fast without merging, and their counts then match those of the explicit-state engine."""
MERGED_NOTE = "steps that differ only in the event that they depend on are counted as one; no verdict changes by that"


def explain_unsupported(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> str | None:
    """Return why the histories engine does not apply; None if it does.

    The engine needs local steps: one process acts on its own state and at most one packet.
    """
    if reason := explain_hand_over(calls, bounds):
        return reason
    if type(calls.model).joint is not Model.joint:
        return "the model has joint steps, which are taken by all processes together"
    if calls.channel_rule == "rendezvous":
        return "a rendezvous is a step of several processes together"
    if scenario is not None and scenario.arrivals:
        return "with a scripted order of arrival, a receipt depends on what is in transit on other channels"
    return None


def explain_hand_over(calls: ModelCalls, bounds: Bounds) -> str | None:
    """Return why even `--engine histories` leaves the problem to the state engine; None if it does not."""
    reasons = {
        "the model has optional steps": "optional" in calls.hooks,
        "the model recovers from crashes": calls.recovers,
        "the model is told of crashes": calls.detects_crashes,
        "a crash may cut a multicast short": bounds.cuts_sends,
        "the model uses batches, or stores messages for others": calls.forwards,
    }
    return next((reason for reason, applies in reasons.items() if applies), None)


def needs_transmissions(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> bool:
    """Return whether the problem needs `TransmissionClosure` rather than the closure by causal pasts."""
    loses_from_queues = bounds.losses and calls.channel_rule != "unordered"
    restarts = bounds.crashes and bounds.restarts
    return bool(not calls.model.direct or bounds.duplicates or restarts or loses_from_queues or scenario)


def is_faster_than_states(calls: ModelCalls, bounds: Bounds, properties: Properties, scenario: Scenario | None) -> bool:
    """Return whether a large problem belongs to a family in which histories take at most half the time or memory.

    The families are measured (README.md, "When this engine is used"). With signals, relays, restarts or semantic
    order, a `TransmissionClosure` has so many histories for each local state that global states are as cheap.
    """
    if not calls.model.direct:
        return is_long_search(bounds) and may_only_buffer(calls, bounds, properties, scenario)
    if not needs_transmissions(calls, bounds):
        return True
    # If the closure cannot decide Delivery, all global states must be searched anyway.
    leaves_delivery_open = DELIVERY.name in properties and (bounds.losses or calls.channel_rule == "fifo-delivery")
    return not (scenario or calls.model.semantic or (bounds.crashes and bounds.restarts) or leaves_delivery_open)


def is_long_search(bounds: Bounds) -> bool:
    """Return whether a bound is large enough for symmetry reduction and a `BufferClosure` to pay."""
    return count_choices(bounds) >= MIN_CHOICES


def count_choices(bounds: Bounds) -> int:
    """Count the ways to choose each message's sender, its destinations, and those of them that have delivered it."""
    ways: int = bounds.processes * sum(2 ** len(dests) for dests in bounds.destination_sets(1))
    return int(ways**bounds.sends)


def may_only_buffer(calls: ModelCalls, bounds: Bounds, properties: Properties, scenario: Scenario | None) -> bool:
    """Return whether a model that is not direct may be tried with a `BufferClosure`."""
    model = calls.model
    if model.direct or model.semantic or calls.program or type(model).internal is not Model.internal:
        return False
    return not any(bounds.faults) and scenario is None and not _reads_pasts(properties)


def _reads_pasts(properties: Properties) -> bool:
    """Return whether a property reads more than the known messages, their destinations and the owner's deliveries."""
    reads_past = any(isinstance(item, UserProperty) and "past" in item.needs for item in properties)
    return reads_past or MINIMALITY.name in properties


def explain_no_symmetry(calls: ModelCalls, bounds: Bounds, properties: Properties) -> str | None:
    """Return why symmetry reduction cannot be used, as far as is known before the search; else None."""
    if bounds.processes > MAX_PROCESSES:
        return f"at most {MAX_PROCESSES} processes, since all their renamings are tried"
    if bounds.dests == "groups":
        return "groups tell processes apart"
    if calls.model.semantic or not (calls.model.direct or may_only_buffer(calls, bounds, properties, None)):
        return "it is not implemented for models with semantic order or packets of the protocol"
    if any(bounds.faults):
        return "histories do not implement it for faults"
    return None


def select_abstraction_levels(
    calls: ModelCalls, bounds: Bounds, properties: Properties, scenario: Scenario | None
) -> tuple[int, ...]:
    """Return the abstraction levels of pasts to try, the cheapest first."""
    if calls.model.semantic or needs_transmissions(calls, bounds, scenario) or _reads_pasts(properties):
        return (FULL,)
    return (LIGHT, FULL)


def may_merge(calls: ModelCalls, properties: Properties) -> bool:
    """Return whether merging pays off and preserves the verdicts. NoNeedlessDelay needs each dependency alone."""
    keeps_verdicts = all(item in (CAUSAL_ORDER.name, INTEGRITY.name, DELIVERY.name) for item in properties)
    return calls.model.semantic and calls.bounds.sends >= MIN_SENDS_TO_MERGE and keeps_verdicts


class MergingSpace(StateSpace):
    """A state space in which one step depends on all events that lead to the same state and packets."""

    def _receive(self, state: State, packet: Packet | Signal) -> Sequence[Step]:
        return _merge_steps(self.model.states, super()._receive(state, packet))

    def run_model_send(self, model: int, owner: int, number: int, choice: int, earlier: int) -> Sequence[Step]:
        """Return the model's send steps, merged."""
        return _merge_steps(self.model.states, super().run_model_send(model, owner, number, choice, earlier))


def _merge_steps(states: ValueTable[State], steps: Sequence[Step]) -> Sequence[Step]:
    """Merge steps that differ only in `depends_on` into one step, whose `depends_on` is a bit mask of those events.

    The bit MULTI_DEPENDENCY marks it as a mask. If an event's number does not fit below that bit, nothing is merged.
    """
    if len(steps) < 2:
        return steps
    masks: dict[object, tuple[Step, int]] = {}
    for step in steps:
        if step.depends_on is None or step.depends_on >= MULTI_DEPENDENCY.bit_length() - 1:
            return steps
        key = states.key_of(step.state), freeze(step.packets), freeze(step.delivered), step.name
        outcome, mask = masks.get(key, (step, MULTI_DEPENDENCY))
        masks[key] = outcome, mask | 1 << step.depends_on
    return [outcome._replace(depends_on=mask) for outcome, mask in masks.values()]
