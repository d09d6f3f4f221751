"""Claims of Jang, Park, Cho and Yoon (IEEE FTDCS 1997), as predicates that the checker evaluates in every state.

A process stores a set CI of tuples (k, t, D): message t of sender k must still reach each d in D. Each such pair of a
message and d is a fact. A copy carries tuples as CI_m, and in DC_m the messages that it waits for. DLV[k] is the last
message delivered from k. Example: process 1 sends its first message to process 3, and stores (1, 1, {3}). This fact is
required. It becomes redundant once process 1 learns of the delivery, or sends to process 3 again, which *replaces* it.

The paper's steps: a send moves facts into DC_m (S2) and drops empty tuples (S3). A receipt waits (R1), adds the
message's tuple (R4), drops outdated tuples (R5), intersects both sides (R6), removes repeated destinations (R8), and
drops empty tuples (R9).

`model.tested(packet)` gives the messages that R1 waits for. `s.shown` is a sent message as the model numbers it, and
`len(state.DLV)` the number of processes.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from precede.checker.core.causal_past import Past
from precede.models import Fact, Message, Packet
from .registry import iter_steps, jang_claim

Tuples = Iterable[tuple[int, int, frozenset[int]]]
"""CI: the tuples (k, t, D)."""
JUST_DELIVERED, ALREADY_DELIVERED, JUST_REPLACED, ALREADY_REPLACED = 2, 3, 4, 5
"""The types of redundant facts (Section 3). "Just" is by the process that has the fact, and "already" by another."""


@jang_claim("C-J-I1", "if DLV_i[j] = t, process i has delivered every message from j up to timestamp t")
def all_up_to_the_last_are_delivered(process: int, state: Any, past: Past) -> bool:
    """Section 4.1, the meaning of DLV."""
    # Under reading J-5c, DLV holds the set of all delivered numbers instead of the last one.
    last = [max(value, default=0) if isinstance(value, frozenset) else value for value in state.DLV]
    return all(
        (s.id, process) in past.delivered
        for s in past.sent
        if process in s.message.dests and s.shown.number <= last[s.message.sender - 1]
    )


@jang_claim("C-J-I2", "if CI_i[k] has (t, D) with d in D, then d delivers the next message of i after message t of k")
def later_messages_are_constrained(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Section 4.1, the meaning of CI: a send constrains its copies by R1, and a delivery obeys those constraints."""
    if isinstance(event, Packet):
        # A delivery: of the messages that R1 tests, all known ones to this process are delivered.
        tested: frozenset[Any] = model.tested(event)
        return tested & past.to(process) <= past.delivered_at(process)
    # A send: each copy makes R1 test every message whose tuple lists the copy's destination.
    return all(
        (k, t) in model.tested(packet)
        for step in iter_steps(model.send(before, event))
        for packet in step.packets
        for k, t, D in before.CI
        if packet.to in D
    )


@jang_claim("C-J-I3", "CI keeps the latest known tuple of each sender, even when its D is empty")
def latest_tuples_are_kept(state: Any, past: Past) -> bool:
    """Section 4.3: steps S3 and R9 delete an empty tuple only if its sender has a later one."""
    return has_latest_tuples(state.CI, past)


@jang_claim("C-J-I3-msg", "CI_m has each sender's latest tuple that was known before this send, even an empty one")
def latest_tuples_are_carried(packet: Packet, past: Past) -> bool:
    """Section 4.3, step S3: a packet carries the latest known tuple of each sender."""
    return has_latest_tuples(packet.control.CI, past)


@jang_claim("C-J-I4", "if every message is a unicast, R6 changes no fact of CI")
def r6_is_for_multicast(model: Any, before: Any, event: Any, past: Past) -> bool:
    """Section 4.3: "Step R6 applies only for multicast communication"."""
    if not isinstance(event, Packet) or any(len(s.message.dests) > 1 for s in past.sent):
        return True
    # The reading comparison="b" omits R6.
    return facts_after(model, before, event) == facts_after(replace(model, comparison="b"), before, event)


@jang_claim("C-J-I5", "no destination is in two tuples of one sender in CI")
def destinations_are_in_one_tuple(state: Any) -> bool:
    """Section 4.3, step R8: a state holds at most one fact for each sender and destination."""
    return has_no_duplicates(state.CI)


@jang_claim("C-J-I5-msg", "no destination is in two tuples of one sender in CI_m")
def destinations_are_in_one_tuple_of_a_copy(packet: Packet) -> bool:
    """Section 4.3, steps S2 and R8: a packet carries at most one fact for each sender and destination."""
    return has_no_duplicates(packet.control.CI)


@jang_claim("C-J-R2", "S2, R4, R5 and R6 alone remove everything redundant: no other step has to")
def four_steps_are_enough(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Section 4.3: the facts that remain without S3, R8 and R9 are all required (type 1)."""
    # These readings omit R8, and let S3 and R9 delete nothing.
    alone = replace(model, strike_older="b", empty_tuples="c")
    own = (event.sender, event.number) if isinstance(event, Message) else None
    return not any(redundancy_type((m, d), process, past) for m, d in facts_after(alone, before, event) if m != own)


@jang_claim("C-J-R2-2", 'CI has no "just delivered" fact: none about a message that this process has delivered')
def no_just_delivered(model: Any, process: int, state: Any, past: Past) -> bool:
    """Facts of type 2, which R4 removes."""
    return has_no_fact_of_type(JUST_DELIVERED, model.state_facts(state), process, past)


@jang_claim("C-J-R2-3", 'CI has no "already delivered" fact: none about a known delivery at another process')
def no_already_delivered(model: Any, process: int, state: Any, past: Past) -> bool:
    """Facts of type 3, which R5 and R6 remove."""
    return has_no_fact_of_type(ALREADY_DELIVERED, model.state_facts(state), process, past)


@jang_claim("C-J-R2-4", 'CI has no "just replaced" fact: none that a later message of this process covers')
def no_just_replaced(model: Any, process: int, state: Any, past: Past) -> bool:
    """Facts of type 4, which S2 removes."""
    return has_no_fact_of_type(JUST_REPLACED, model.state_facts(state), process, past)


@jang_claim("C-J-R2-5", 'CI has no "already replaced" fact: none that a later message of another process covers')
def no_already_replaced(model: Any, process: int, state: Any, past: Past) -> bool:
    """Facts of type 5, which R5 and R6 remove."""
    return has_no_fact_of_type(ALREADY_REPLACED, model.state_facts(state), process, past)


@jang_claim("C-J-R3", "CI asserts nothing redundant")
def nothing_redundant_is_stored(model: Any, process: int, state: Any, past: Past) -> bool:
    """Abstract and Section 4.3: no stored fact is known to be delivered, or replaced by a later message."""
    return not any(redundancy_type(fact, process, past) for fact in model.state_facts(state))


@jang_claim("C-J-R3-msg", "CI_m and DC_m together assert nothing redundant")
def nothing_redundant_is_sent(model: Any, packet: Packet, past: Past) -> bool:
    """Section 4.3: a fact that the message replaces at a destination is sent only to that destination."""
    others = packet.message.dests - {packet.to}
    facts = model.packet_facts(packet)
    return not any(d in others or redundancy_type((m, d), packet.sender, past) for m, d in facts)


@jang_claim("C-J-B1", "a component of CI has at most n - 1 tuples, empty ones included")
def components_are_small(state: Any) -> bool:
    """Section 6.1, counting empty tuples too (reading J-11a). A component is the set of tuples of one sender."""
    return largest_component_size(state.CI) <= len(state.DLV) - 1


@jang_claim("C-J-B1-nonempty", "a component of CI has at most n - 1 tuples whose D is not empty")
def nonempty_components_are_small(state: Any) -> bool:
    """Section 6.1, not counting empty tuples (reading J-11b)."""
    return largest_component_size((k, t, D) for k, t, D in state.CI if D) <= len(state.DLV) - 1


@jang_claim("C-J-B1-msg", "a component of CI_m has at most n - 1 tuples")
def components_of_copies_are_small(model: Any, before: Any, event: Any) -> bool:
    """Section 6.1 (J-11a). It is checked at sends, since a copy alone does not reveal the number of processes."""
    if not isinstance(event, Message):
        return True
    packets = (packet for step in iter_steps(model.send(before, event)) for packet in step.packets)
    return all(largest_component_size(packet.control.CI) <= len(before.DLV) - 1 for packet in packets)


def redundancy_type(fact: Fact, process: int, past: Past) -> int | None:
    """Return why `fact` is redundant at `process`; None if it is required, which is the paper's type 1."""
    message, d = fact
    if fact in past.delivered:
        return JUST_DELIVERED if d == process else ALREADY_DELIVERED
    later_senders = {s.message.sender for s in past.sent if d in s.message.dests and message in s.past.to(d)}
    if not later_senders:
        return None
    return JUST_REPLACED if process in later_senders else ALREADY_REPLACED


def has_no_fact_of_type(type: int, facts: Iterable[Fact], process: int, past: Past) -> bool:
    """Return whether none of the facts has this `redundancy_type`."""
    return all(redundancy_type(fact, process, past) != type for fact in facts)


def has_latest_tuples(CI: Tuples, past: Past) -> bool:
    """Return whether `CI` has a tuple for the latest message of each sender in `past`."""
    latest: dict[int, int] = {}
    for s in past.sent:
        latest[s.message.sender] = max(s.shown.number, latest.get(s.message.sender, 0))
    return latest.items() <= {(k, t) for k, t, _ in CI}


def has_no_duplicates(CI: Tuples) -> bool:
    """Return whether each destination is in at most one tuple of each sender."""
    pairs = [(k, d) for k, _, D in CI for d in D]
    return len(pairs) == len(set(pairs))


def largest_component_size(CI: Tuples) -> int:
    """Return the largest number of tuples that one sender has in `CI`."""
    return max(Counter(k for k, _, _ in CI).values(), default=0)


def facts_after(model: Any, before: Any, event: Message | Packet) -> frozenset[Fact]:
    """Return the facts in CI after `model` sends or receives in the state `before`, over all its alternatives."""
    steps = model.receive(before, event) if isinstance(event, Packet) else model.send(before, event)
    return frozenset(fact for step in iter_steps(steps) for fact in model.state_facts(step.state))
