"""Decides whether the histories engine applies to a problem, which closure it needs, and how abstract pasts may be."""

from __future__ import annotations

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty
from precede.checker.core.scenario import Scenario
from precede.models import Model
from ..explicit.abstraction_levels import FULL, LIGHT
from .symmetry import MAX_PROCESSES


def explain_unsupported(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> str | None:
    """Return why the histories engine does not apply; None if it does.

    The engine needs local steps: one process acts on its own state and at most one packet.
    """
    model = calls.model
    if type(model).joint is not Model.joint:
        return "the model has joint steps, which are taken by all processes together"
    if calls.channel_rule == "rendezvous":
        return "a rendezvous is a step of several processes together"
    if scenario is not None and scenario.arrivals:
        return "with a scripted order of arrival, a receipt depends on what is in transit on other channels"
    return None


def needs_transmissions(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> bool:
    """Return whether the problem needs `TransmissionClosure` rather than the closure by causal pasts."""
    skips = bounds.losses and calls.channel_rule != "unordered"
    return bool(
        not calls.model.direct or bounds.duplicates or (bounds.crashes and bounds.restarts) or skips or scenario
    )


def explain_no_symmetry(calls: ModelCalls, bounds: Bounds) -> str | None:
    """Return why symmetry reduction cannot be used, as far as is known before the search; else None."""
    if bounds.processes > MAX_PROCESSES:
        return f"at most {MAX_PROCESSES} processes, since all their renamings are tried"
    if bounds.dests == "groups":
        return "groups tell processes apart"
    if calls.model.semantic or not calls.model.direct:
        return "it is not implemented for models with semantic order, buffers or packets of the protocol"
    if any(bounds.faults):
        return "histories do not implement it for faults"
    return None


def select_abstraction_levels(calls: ModelCalls, properties: tuple[str | UserProperty, ...]) -> tuple[int, ...]:
    """Return the abstraction levels of pasts to try for these properties, the cheapest first.

    Light pasts keep the known messages, their destinations and the owner's deliveries. That suffices for CausalOrder,
    NoNeedlessDelay and Integrity. Minimality, properties that read `past`, semantic order and protocol packets need
    full pasts.
    """
    if calls.model.semantic or not calls.model.direct or "Minimality" in properties:
        return (FULL,)
    if any(isinstance(item, UserProperty) and "past" in item.needs for item in properties):
        return (FULL,)
    return (LIGHT, FULL)
