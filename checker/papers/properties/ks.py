"""The claims of Kshemkalyani and Singhal (KS, Distributed Computing 11(2), 1998), as predicates.

A process stores entries ((sender, clock), destinations) in LOG; a copy carries entries in O_M. The entry ((1, 2), {3})
holds one fact: "process 3 must still get message 2 of process 1". The fact is required until that delivery is
known, or a later send to process 3, which covers it. The paper calls these two events the fixed points of the fact.

TS(i) is the newest clock among the entries of sender i, and nd_i the number of destinations that they name. In the
code, `m` is a message's (sender, clock), `D` its destinations, and `len(state.SR)` the number of processes.
`past.required()` computes the required facts from the true causal past.
"""

from collections.abc import Iterable
from typing import Any

from precede.checker.core.causal_past import MessageId, Past
from precede.models import Message, Packet
from .ks_quantities import (
    carried_facts,
    count_channels,
    destination_counts,
    facts_of_entries,
    find_sent,
    has_repeated_destination,
    is_bounded,
    known_before_event,
    missing_required_entries,
    nd_below_n_if_empty,
    newest_clocks,
    newest_known_clocks,
    newest_nonzero_clocks,
    outgoing_entries,
    required_facts,
    required_on_packet,
    stored_facts,
)
from .registry import claim, claims_about, ks_claim

KS_STATE_MODELS = ("ks", "ks-hardware", "ks-complement")
"""The models that have the same process state as KS."""
state_claim = claims_about(*KS_STATE_MODELS)


@state_claim("C-KS-L1", "a destination is in at most one entry of each sender in LOG")
def destinations_are_in_one_entry(state: Any) -> bool:
    """Lemma 1: the entries of one sender in LOG have disjoint destination sets."""
    return not has_repeated_destination(state.LOG)


@ks_claim("C-KS-L1-msg", "a destination is in at most one entry of each sender in O_M")
def destinations_are_in_one_entry_of_a_copy(packet: Packet) -> bool:
    """Lemma 1, for O_M."""
    return not has_repeated_destination(packet.control)


@state_claim("C-KS-L2", "TS(i, LOG) is always defined and never decreases")
def ts_never_decreases(before: Any, after: Any) -> bool:
    """Lemma 2: every step keeps, for each sender, an entry at least as new as before."""
    old_ts, new_ts = newest_clocks(before.LOG), newest_clocks(after.LOG)
    return all(i in old_ts and i in new_ts and new_ts[i] >= old_ts[i] for i in range(1, len(before.SR) + 1))


@state_claim("C-KS-L3", "TS(i, LOG) is the number of the newest message of i in the causal past")
def ts_is_the_newest_known(state: Any, past: Past) -> bool:
    """Lemma 3: TS never decreases along a causal path, because causal pasts only grow along it."""
    return newest_known_clocks(past) == newest_nonzero_clocks(state.LOG)


@ks_claim("C-KS-L3-msg", "TS(i, O_M) is the number of the newest message of i in the past of the send")
def ts_of_a_copy_is_the_newest_known(packet: Packet, past: Past) -> bool:
    """Lemma 3, for O_M before step RCV(3)."""
    return newest_known_clocks(past) == newest_nonzero_clocks(packet.control)


@state_claim("C-KS-L4", "once inserted an entry only shrinks; once deleted it does not come back")
def entries_only_shrink(process: int, before: Any, event: Any, after: Any, past: Past) -> bool:
    """Lemma 4: an entry is inserted when its message enters the past, and never later."""
    old_log, known = dict(before.LOG), known_before_event(process, event, past)
    # An old entry may only lose destinations, and a new one must be about a message that was unknown.
    return all(old_log[m] >= D if m in old_log else m not in known for m, D in after.LOG)


@ks_claim("C-KS-L5", "no event adds a destination to an entry, in LOG or on a copy")
def entries_only_shrink_along_edges(model: Any, process: int, before: Any, event: Any, after: Any, past: Past) -> bool:
    """Lemma 5, one event at a time: what leaves an event is a subset of what reached it. A missing entry is empty."""
    old_log, sent = dict(before.LOG), find_sent(event, past)
    if isinstance(event, Message):
        # A send: the new LOG and each copy hold no more than the old LOG and the new message's own entry.
        old_log[event.sender, event.number] = event.dests
        outgoing = outgoing_entries(model, before, event)
        return all(old_log.get(m, frozenset()) >= D for entries in outgoing for m, D in entries)
    if not isinstance(event, Packet) or sent is None:
        return True
    # A delivery has two sources, the old LOG and the copy. For each message that a source knows of, the new LOG holds
    # no more than that source.
    new_log = {m: D for m, D in dict(after.LOG).items() if D}

    def is_within(source: dict[MessageId, frozenset[int]], known: Iterable[MessageId]) -> bool:
        return all(m in source and new_log[m] <= source[m] for m in new_log.keys() & known)

    copy_entries = {**dict(event.control), sent.id: event.message.dests}
    known_to_copy = {s.id for s in sent.past.sent} | {sent.id}
    return is_within(old_log, known_before_event(process, event, past)) and is_within(copy_entries, known_to_copy)


@ks_claim("C-KS-L6", "a fact that an event is the first to drop was in LOG just before the event")
def first_dropped_facts_were_stored(model: Any, process: int, before: Any, event: Any, after: Any, past: Past) -> bool:
    """Lemma 6: a delivery stores every fact that is new on its copy; a send drops only facts that LOG has."""
    sent = find_sent(event, past)
    if sent is None:
        return True
    if isinstance(event, Message):
        passed_on = frozenset.intersection(*map(facts_of_entries, outgoing_entries(model, before, event)))
        return required_facts(sent.past) - passed_on <= facts_of_entries(before.LOG)
    # A fact of the copy may be dropped only if its message was known here, or if it is about this process.
    copy_facts = facts_of_entries({**dict(event.control), sent.id: event.message.dests}.items())
    known = known_before_event(process, event, past)
    return all(m in known or d == process for m, d in copy_facts - facts_of_entries(after.LOG))


@state_claim("C-KS-L7", "an empty entry is the newest of its sender in LOG")
def empty_entries_are_the_newest(state: Any) -> bool:
    """Lemma 7: an entry without destinations is kept only if its sender has no newer one."""
    newest = newest_clocks(state.LOG)
    return all(D or t == newest[s] for (s, t), D in state.LOG)


@ks_claim("C-KS-L7-msg", "an empty entry is the newest of its sender in O_M")
def empty_entries_of_a_copy_are_the_newest(packet: Packet) -> bool:
    """Lemma 7, for O_M."""
    newest = newest_clocks(packet.control)
    return all(D or t == newest[s] for (s, t), D in packet.control)


@state_claim("C-KS-IMPL", "if LOG lacks a message but has a newer one of its sender, no fact about it is required")
def missing_entries_are_empty_ones(state: Any, past: Past) -> bool:
    """Section 4.2, allowing implied entries (KS-19b): a message without one is delivered or guaranteed everywhere."""
    return not missing_required_entries(state.LOG, required_facts(past))


@ks_claim("C-KS-IMPL-msg", "if O_M lacks a message but has a newer one of its sender, no fact about it is required")
def missing_entries_of_a_copy_are_empty_ones(packet: Packet, past: Past) -> bool:
    """Section 4.2, allowing implied entries (KS-19b), for O_M."""
    return not missing_required_entries(packet.control, required_on_packet(packet, past))


@state_claim("C-KS-IMPL-literal", "if LOG has an entry of i it has all entries of older messages of i")
def older_entries_are_present(state: Any) -> bool:
    """Section 4.2, taken literally (reading KS-19a)."""
    stored = {m for m, _ in state.LOG}
    return all((s, older) in stored for s, t in stored for older in range(1, t))


@state_claim("C-KS-T3", "LOG lacks a fact only if its message is known to be delivered, or a later send covers it")
def nothing_is_missing(model: Any, state: Any, past: Past) -> bool:
    """Theorem 3, for the log that a process keeps."""
    return past.required() <= stored_facts(model, state)


@ks_claim(
    "C-KS-T3-msg",
    "a copy lacks a fact only if its message is known to be delivered, or this or an earlier send covers it",
)
def nothing_is_missing_on_a_copy(model: Any, packet: Packet, past: Past) -> bool:
    """Theorem 3, for the facts that a copy carries."""
    return required_on_packet(packet, past) <= carried_facts(model, packet)


@claim("C-KS-C1", "ks", "ks-hardware", statement="a send to d carries to d every fact of which it is a fixed point")
def facts_reach_their_fixed_points(model: Any, packet: Packet, past: Past) -> bool:
    """Corollary 1: a copy to d carries every required fact about d."""
    return {(m, d) for m, d in past.required() if d == packet.to} <= carried_facts(model, packet)


@state_claim("C-KS-T6", "no fact in LOG is known to be delivered or covered by a later send")
def nothing_is_redundant(model: Any, state: Any, past: Past) -> bool:
    """Theorem 6, for the log that a process keeps."""
    return past.required() >= stored_facts(model, state)


@claim(
    "C-KS-T6-msg",
    "ks",
    "ks-complement",
    statement="a copy carries no fact that is delivered, covered, or about another destination of its message",
)
def nothing_is_redundant_on_a_copy(model: Any, packet: Packet, past: Past) -> bool:
    """Theorem 6, for the facts that a copy carries."""
    return required_on_packet(packet, past) >= carried_facts(model, packet)


@state_claim("C-KS-T7", "LOG holds the facts that the propagation constraints require, and no others")
def stored_facts_are_optimal(model: Any, state: Any, past: Past) -> bool:
    """Theorem 7, for LOG."""
    return past.required() == stored_facts(model, state)


@claim("C-KS-T7-msg", "ks", "ks-complement", statement="O_M holds the facts that the constraints require, no others")
def carried_facts_are_optimal(model: Any, packet: Packet, past: Past) -> bool:
    """Theorem 7, for O_M."""
    return required_on_packet(packet, past) == carried_facts(model, packet)


@state_claim("C-KS-S1", "0 <= nd_i <= n, and LOG has at most n entries of each sender")
def entries_are_bounded(state: Any) -> bool:
    """Check the size bounds of Section 6.2 on the LOG of a state."""
    return is_bounded(state.LOG, len(state.SR))


@ks_claim("C-KS-S1-msg", "0 <= nd_i <= n, and O_M has at most n entries of each sender")
def entries_of_a_copy_are_bounded(before: Any, event: Any) -> bool:
    """Section 6.2, for every copy that is delivered."""
    return not isinstance(event, Packet) or is_bounded(event.control, len(before.SR))


@state_claim("C-KS-S2", "nd_i < n where LOG has an empty entry of i")
def empty_entry_implies_nd_below_n(state: Any) -> bool:
    """Section 6.2: a sender with an empty entry has fewer than n destinations in LOG."""
    return nd_below_n_if_empty(state.LOG, len(state.SR))


@ks_claim("C-KS-S2-msg", "nd_i < n where O_M has an empty entry of i")
def empty_entry_of_a_copy_implies_nd_below_n(before: Any, event: Any) -> bool:
    """Section 6.2, for every copy that is delivered."""
    return not isinstance(event, Packet) or nd_below_n_if_empty(event.control, len(before.SR))


@state_claim("C-KS-S3", "the sum of nd_i of LOG is at most n^2 and the least possible")
def storage_is_the_least_possible(state: Any, past: Past) -> bool:
    """Section 6.2: LOG needs one pair (sender, destination) for each required fact."""
    return sum(destination_counts(state.LOG).values()) == count_channels(required_facts(past)) <= len(state.SR) ** 2


@ks_claim("C-KS-S3-msg", "the overhead of a copy, the sum of nd_i, is the least possible")
def overhead_is_the_least_possible(model: Any, packet: Packet, past: Past) -> bool:
    """Section 6.2: a copy carries one pair (sender, destination) for each required fact."""
    return bool(model.control_units(packet) == count_channels(required_on_packet(packet, past)))


@claim("C-KS-S4", "ks-complement", statement="complement encoding: 0 <= nd_i <= n/2 (KS-4 says what nd_i counts)")
def encoding_halves_the_bound(model: Any, packet: Packet) -> bool:
    """Section 6.2: a set of destinations or its complement has at most n/2 members."""
    return all(2 * size <= packet.control.processes for size in model.nd(packet).values())


@claim(
    "C-KS-V1",
    "ks-hardware",
    statement="with hardware multicast, the extra facts on a copy are only about the destinations of its message",
)
def overhead_is_on_the_multicast_only(model: Any, packet: Packet, past: Past) -> bool:
    """Section 4.5. C-KS-T7 checks that the extra facts do not spread into the logs."""
    others = packet.message.dests - {packet.to}
    return required_on_packet(packet, past) == {(m, d) for m, d in carried_facts(model, packet) if d not in others}


@claim("C-KS-V2", "ks-lookahead", statement="lookahead: LOG loses redundant facts, and still holds all required ones")
def lookahead_loses_nothing(model: Any, state: Any, past: Past) -> bool:
    """Section 4.5: the lookahead variant still stores every required fact."""
    return past.required() <= stored_facts(model, state)


@claim(
    "C-KS-V4",
    "ks-differences",
    statement="if entries are not repeated on a channel, LOG still holds exactly the required facts",
)
def differential_encoding_is_exact(model: Any, state: Any, past: Past) -> bool:
    """Section 3.5: the variant that transmits only differences stores exactly the required facts."""
    return past.required() == stored_facts(model, state)


@state_claim("C-KS-T4", "a process delivers a message only after all causally earlier messages addressed to it")
def deliveries_are_ordered(process: int, past: Past) -> bool:
    """Theorem 4: the deliveries at `process` are in causal order."""
    delivered = past.delivered_at(process)
    return all(s.past.to(process) <= delivered for s in past.sent if s.id in delivered)


@state_claim("C-KS-FP", "fixed points of one fact are concurrent: no later send to d precedes its delivery")
def fixed_points_are_concurrent(process: int, event: Any, past: Past) -> bool:
    """Section 3.2. Only the delivery needs a check: by definition, no fixed point precedes a covering send."""
    sent = find_sent(event, past)
    if not isinstance(event, Packet) or sent is None:
        return True
    return not any(process in s.message.dests and sent in s.past.sent for s in past.sent)
