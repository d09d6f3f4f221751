"""Claims about whole log entries of Kshemkalyani and Singhal (KS), as predicates that the checker evaluates.

A process stores entries in LOG, and a packet carries them in O_M. The entry ((1, 2), {3}) has the header (1, 2)
and one fact: process 3 must still get message 2 of process 1. `past.required()` gives the facts that causal order
needs. At first each sender has an *initial* entry with the number 0, which belongs to no message.

The claims settle two ambiguous passages, whose interpretations have ids such as KS-17b:

- Theorem 7 says that nothing redundant is kept. Does that hold of whole entries, even empty ones?
- When a process sends to d a second time, two of its entries would name d. Does step SND(3) remove d from the older or
  from the newer one? The paper says both.
"""

from collections.abc import Iterator
from typing import Any

from precede.checker.core.causal_past import MessageId, Past
from precede.models import Fact, Message, Packet
from .ks_quantities import Entries, facts_of_entries, newest_known_clocks, required_on_packet
from .registry import ks_claim


def headers(entries: Entries) -> set[MessageId]:
    """Return the ids of the messages that have an entry; the initial entries belong to no message."""
    return {(sender, number) for (sender, number), _ in entries if number}


def has_only_needed_entries(entries: Entries, required: frozenset[Fact], past: Past) -> bool:
    """Return whether there are entries exactly for the messages with a required fact and for each sender's newest known
    message. A sender without a known message has its initial entry."""
    newest = newest_known_clocks(past)
    needed = {message for message, _ in required} | set(newest.items())
    senders_with_initial_entry = {sender for (sender, number), _ in entries if not number}
    return headers(entries) == needed and senders_with_initial_entry.isdisjoint(newest)


@ks_claim("C-KS-T7-entries", "LOG has the entries with a required fact, the newest of each sender, no others")
def entries_are_needed(state: Any, past: Past) -> bool:
    """Theorem 7, for the entries of LOG (KS-17b)."""
    return has_only_needed_entries(state.LOG, past.required(), past)


@ks_claim("C-KS-T7-entries-msg", "so has O_M")
def entries_of_a_copy_are_needed(packet: Packet, past: Past) -> bool:
    """Theorem 7, for the entries of O_M (KS-17b)."""
    return has_only_needed_entries(packet.control, required_on_packet(packet, past), past)


@ks_claim("C-KS-T7-headers", "LOG has an entry of a message only where one of its facts is required")
def headers_are_needed(state: Any, past: Past) -> bool:
    """Theorem 7, with no exception for a sender's newest entry, which may be empty. Initial entries are ignored."""
    return headers(state.LOG) == {m for m, _ in past.required()}


@ks_claim("C-KS-T7-headers-msg", "so has O_M")
def headers_of_a_copy_are_needed(packet: Packet, past: Past) -> bool:
    """Like `headers_are_needed`, for O_M."""
    return headers(packet.control) == {m for m, _ in required_on_packet(packet, past)}


def duplicate_destinations(before: Any, event: Message) -> Iterator[tuple[MessageId, int]]:
    """Yield (message, d) where the entry of an earlier message of the sender names a destination d of the new one."""
    for (sender, number), dests in before.LOG:
        if sender == event.sender:
            yield from (((sender, number), d) for d in dests & event.dests)


@ks_claim("C-KS-SND3-older", "if a send leaves two entries of the sender that name d, d is removed from the older")
def removed_from_older_entry(before: Any, event: Any, after: Any) -> bool:
    """SND(3) and SND(4), as Section 4.3 states them (KS-12b)."""
    if not isinstance(event, Message):
        return True
    facts, newer = facts_of_entries(after.LOG), (event.sender, event.number)
    return all((newer, d) in facts and (older, d) not in facts for older, d in duplicate_destinations(before, event))


@ks_claim("C-KS-SND3-newer", "if a send leaves two entries of the sender that name d, d is removed from the newer")
def removed_from_newer_entry(before: Any, event: Any, after: Any) -> bool:
    """SND(3) as the proof of Lemma 1 cites it (KS-12a)."""
    if not isinstance(event, Message):
        return True
    facts, newer = facts_of_entries(after.LOG), (event.sender, event.number)
    return all((newer, d) not in facts for _, d in duplicate_destinations(before, event))


@ks_claim("C-KS-SND3-newer-T3", "LOG would keep all required facts if d were removed from the newer entry")
def removal_from_newer_entry_is_safe(before: Any, event: Any, after: Any, past: Past) -> bool:
    """Check whether Theorem 3 would survive one step under reading KS-12a."""
    if not isinstance(event, Message):
        return True
    duplicates, newer = set(duplicate_destinations(before, event)), (event.sender, event.number)
    facts = (facts_of_entries(after.LOG) | duplicates) - {(newer, d) for _, d in duplicates}
    return past.required() <= facts
