"""The necessary and the sufficient conditions of Kshemkalyani and Singhal (Section 3.3) for propagating a fact.

A fact (M, d) says that process d must still get message M. Example: process 1 has sent M to process 3. It must pass
that fact on (it is *demanded*) until (1) it knows that process 3 has delivered M, or (2) it knows of a later send to
process 3, which covers it. From then on the fact is *forbidden*.

The paper prints sufficient condition 1 without its negation, as if a fact were demanded once M is delivered. Claims
that end in "-printed" take that literally (our reading KS-11a); the others negate it (KS-11b).

The predicates compute these sets from the true causal `past`, and compare them with the facts that the algorithm stores
in LOG or sends on a copy, the packet to one destination.
"""

from collections.abc import Callable
from typing import Any

from precede.checker.core.causal_past import Past
from precede.models import Fact, Packet
from .ks_quantities import carried_facts, stored_facts
from .registry import ks_claim

Facts = frozenset[Fact]


def known_facts(past: Past) -> Facts:
    """Return the fact (M, d) for every message M in `past` and each of its destinations d."""
    return frozenset((s.id, d) for s in past.sent for d in s.message.dests)


def delivered_facts(past: Past) -> Facts:
    """Return the facts whose messages are delivered at or before the last event (condition 1)."""
    return known_facts(past) & past.delivered


def covered_facts(past: Past) -> Facts:
    """Return the facts for which a later send to the same destination lies in the past (condition 2)."""
    return frozenset(
        (s.id, d)
        for s in past.sent
        for d in s.message.dests
        if any(d in later.message.dests and s in later.past.sent for later in past.sent)
    )


def forbidden_facts(past: Past) -> Facts:
    """Return the facts that the necessary conditions forbid propagating from here."""
    return delivered_facts(past) | covered_facts(past)


def demanded_facts(past: Past) -> Facts:
    """Return the facts that the sufficient conditions demand propagating from here, with condition 1 negated."""
    return known_facts(past) - delivered_facts(past) - covered_facts(past)


def demanded_facts_as_printed(past: Past) -> Facts:
    """Return the facts that the sufficient conditions demand propagating from here, with condition 1 as printed."""
    return delivered_facts(past) - covered_facts(past)


def restrict_to_copy(facts: Facts, packet: Packet) -> Facts:
    """Restrict `facts` to one copy of a send: a fact about one of the destinations goes only to that destination."""
    others = packet.message.dests - {packet.to}
    return frozenset((m, d) for m, d in facts if d not in others)


def enforces_causal_order(packet: Packet, past: Past, demanded: Callable[[Past], Facts]) -> bool:
    """Return whether the Delivery Condition, on the facts that `demanded` puts on a copy, delivers all earlier messages
    to its destination first. By induction (Theorem 1) an awaited message follows all its own predecessors."""
    awaited = {(m, d) for m, d in demanded(past) if d == packet.to}
    # The messages that the copy waits for or knows to be delivered. Their predecessors are then delivered too.
    preceding = {s for s in past.sent if (s.id, packet.to) in awaited | past.delivered}
    ordered = {s.id for s in preceding}.union(*(s.past.to(packet.to) for s in preceding))
    return past.to(packet.to) <= ordered


@ks_claim("C-KS-SUF", "LOG has every fact that is neither known to be delivered nor covered")
def needed_facts_are_stored(model: Any, past: Past, state: Any) -> bool:
    """Section 3.3, for the log that a process keeps."""
    return demanded_facts(past) <= stored_facts(model, state)


@ks_claim(
    "C-KS-SUF-msg",
    "a copy has every fact that is neither delivered nor covered, except those about its message's other destinations",
)
def needed_facts_are_carried(model: Any, packet: Packet, past: Past) -> bool:
    """Section 3.3, for the facts that a copy carries."""
    return restrict_to_copy(demanded_facts(past), packet) <= carried_facts(model, packet)


@ks_claim(
    "C-KS-SUF-order", "the facts that the sufficient conditions demand make a copy wait for all its causal predecessors"
)
def needed_facts_enforce_order(packet: Packet, past: Past) -> bool:
    """Theorem 1, for one copy."""
    return enforces_causal_order(packet, past, demanded_facts)


@ks_claim("C-KS-SUF-complement", "a fact meets the sufficient conditions, or a necessary one, not both")
def conditions_are_complements(past: Past) -> bool:
    """Check that every known fact is either demanded or forbidden (Section 3.3: "up to and only up to")."""
    return demanded_facts(past) == known_facts(past) - forbidden_facts(past)


@ks_claim("C-KS-SUF-printed", "LOG has every fact that is known to be delivered and is not covered")
def delivered_facts_are_stored(model: Any, past: Past, state: Any) -> bool:
    """Check the sufficient conditions of Section 3.3, as printed, on the log of a process."""
    return demanded_facts_as_printed(past) <= stored_facts(model, state)


@ks_claim(
    "C-KS-SUF-msg-printed",
    "a copy has every fact that is delivered and not covered, except those about its message's other destinations",
)
def delivered_facts_are_carried(model: Any, packet: Packet, past: Past) -> bool:
    """Check the sufficient conditions of Section 3.3, as printed, on a copy."""
    return restrict_to_copy(demanded_facts_as_printed(past), packet) <= carried_facts(model, packet)


@ks_claim(
    "C-KS-SUF-order-printed",
    "the facts that the sufficient conditions demand make a copy wait for all its causal predecessors",
)
def delivered_facts_enforce_order(packet: Packet, past: Past) -> bool:
    """Theorem 1, for condition 1 as printed."""
    return enforces_causal_order(packet, past, demanded_facts_as_printed)


@ks_claim(
    "C-KS-SUF-complement-printed", "a fact meets the sufficient conditions as printed, or a necessary one, not both"
)
def printed_conditions_are_complements(past: Past) -> bool:
    """Like `conditions_are_complements`, with condition 1 as printed."""
    return demanded_facts_as_printed(past) == known_facts(past) - forbidden_facts(past)
