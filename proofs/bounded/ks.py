"""Boolean encoding of the Kshemkalyani-Singhal (KS) algorithm of `models/ks.py` for bounded model checking.

A process keeps a LOG of entries (message, destinations that it must still reach), and a copy carries such entries as
O_M. SND and RCV are the paper's procedures. Its initial, empty entries affect no other entry, and are omitted.

With q for a message, a state has these keys, and a copy the first two:

- ("in", q): message q has an entry.
- ("D", q, d): that entry lists d.
- ("SR", q): the process's counter of deliveries from the sender of q has reached q.

Example: after step 1 sends a message to process 3, its sender's state has ("in", 1) and ("D", 1, 3). A later copy to 3
carries them, and waits until the state of 3 has ("SR", 1).
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import ClassVar

from .algorithm import Algorithm, Event, Messages, StepResult, has_later
from .booleans import Bit, Bits, and_not, both, conj, disj, either, implies, ite, neg
from .rst import select_variable


@dataclass(frozen=True)
class Entries:
    """A LOG or an O_M: the messages that have an entry, and the Dests of each entry."""

    has: dict[int, Bit]  # [q]: the message of step q has an entry
    D: dict[tuple[int, int], Bit]  # [q, d]: process d is in its Dests

    def dests(self, origin: int, d: int) -> Bit:
        """Return whether the message has an entry with d in its Dests."""
        return self.D.get((origin, d), False)

    def as_bits(self) -> dict[Hashable, Bit]:
        """Return the entries as named Booleans."""
        return {**{("in", q): bit for q, bit in self.has.items()}, **{("D", *qd): bit for qd, bit in self.D.items()}}


class KS(Algorithm):
    """The KS algorithm: a copy lists the destinations not known or guaranteed to get each earlier message."""

    name = "ks"
    encoded: ClassVar[Mapping[str, str]] = {
        "KS-2": "ab", "KS-10": "abcd", "KS-16": "a", "KS-6": "abcd", "KS-14": "ab", "KS-32": "ab", "KS-34": "ab",
    }  # fmt: skip
    has_facts = True

    @property
    def is_symmetric(self) -> bool:
        """True except under reading KS-6c, which processes the destinations in order."""
        return self.readings["KS-6"] != "c"

    def send(self, messages: Messages, event: Event, before: Bits) -> StepResult:
        """Encode the send, steps SND(2) to SND(5)."""
        LOG = load_entries(messages, before)
        copies: dict[int, Bits] = {}
        O_M = LOG
        for d in messages.processes:
            reduced = self.entries_for_copy(messages, O_M if self.readings["KS-6"] == "c" else LOG, event, d)
            if self.readings["KS-6"] == "c":  # one O_M, reduced further for each destination
                O_M = Entries(
                    {q: ite(event.dests[d], reduced.has[q], bit) for q, bit in O_M.has.items()},
                    {qd: ite(event.dests[d], reduced.D[qd], bit) for qd, bit in O_M.D.items()},
                )
            # Under KS-32b the copy already has the entry of its own message.
            sent = reduced if self.readings["KS-32"] == "a" else insert_entry(reduced, event, event.dests)
            copies[d] = sent.as_bits()
        # SND(3) removes the new destinations from all entries, SND(4) adds the new entry, and SND(5) purges.
        LOG = Entries(LOG.has, {(q, d): and_not(bit, event.dests[d]) for (q, d), bit in LOG.D.items()})
        LOG = self.purged(messages, insert_entry(LOG, event, event.dests))
        return StepResult({**select_variable(before, "SR"), **LOG.as_bits()}, copies)

    def entries_for_copy(self, messages: Messages, O_M: Entries, event: Event, d: int) -> Entries:
        """Return O_M as SND(2) reduces it for the copy to d. Readings KS-6a, b and d agree on it."""
        D = {}
        for q in O_M.has:
            # The copy to d keeps the facts about d, and drops those about the message's other destinations.
            lists_d = O_M.dests(q, d)
            for e in messages.processes:
                D[q, e] = lists_d if e == d else and_not(O_M.dests(q, e), event.dests[e])
        return self.purged(messages, Entries(O_M.has, D))

    def is_ready(self, messages: Messages, state: Bits, at: int, copy: Bits, sender: Mapping[int, Bit]) -> Bit:
        """Return the delivery condition RCV(1)."""
        waits = []
        for name, bit in copy.items():
            match name:
                case ("D", origin, destination) if destination == at:
                    waits.append(implies(bit, state.get(("SR", origin), False)))
        return conj(waits)

    def receive(self, messages: Messages, event: Event, before: Bits, copy: Bits) -> StepResult:
        """Encode the delivery, steps RCV(2) to RCV(5)."""
        LOG, O_M = load_entries(messages, before), load_entries(messages, copy)
        O_M = insert_entry(O_M, event, event.dests)
        if self.readings["KS-34"] == "a":  # the receiver is removed from O_M before the merge
            O_M = remove_dests(O_M, event.at)
        deleted = self.find_outdated(messages, LOG, O_M)
        LOG = self.merge(messages, LOG, O_M, deleted)
        if self.readings["KS-34"] == "b":  # or from LOG after it
            LOG = remove_dests(LOG, event.at)
        LOG = self.purged(messages, LOG)
        return StepResult({**self.record_delivery(messages, event, before), **LOG.as_bits()})

    def record_delivery(self, messages: Messages, event: Event, before: Bits) -> dict[Hashable, Bit]:
        """Return SR, updated for the sender of the delivered message (RCV(2))."""
        SR: dict[Hashable, Bit] = {}
        for q in messages.origins:
            # Delivering r sets its sender's counter, which then reaches exactly that sender's messages q up to r.
            # KS-14a assigns the counter; KS-14b takes the maximum with the old value.
            old = before.get(("SR", q), False)
            reached = disj(both(event.message[r], messages.same_sender(q, r)) for r in event.message if q <= r)
            is_from_sender = disj(both(event.message[r], messages.same_sender(q, r)) for r in event.message)
            SR["SR", q] = ite(is_from_sender, reached, old) if self.readings["KS-14"] == "a" else either(reached, old)
        return SR

    def find_outdated(self, messages: Messages, LOG: Entries, O_M: Entries) -> dict[int, Bit]:
        """Return the entries that a later entry on the other side makes obsolete (RCV(4), loop 1)."""
        outdated = {}
        for q in messages.origins:
            later_in_LOG, later_in_O_M = has_later(messages, LOG.has, q), has_later(messages, O_M.has, q)
            # A side that has a later entry of the sender, but none for q, has purged q. As printed (KS-2a), the test
            # for the entries of O_M is never true.
            is_printed = self.readings["KS-2"] == "a"
            outdated_in_O_M = False if is_printed else and_not(both(O_M.has[q], later_in_LOG), LOG.has[q])
            outdated[q] = either(outdated_in_O_M, and_not(both(LOG.has[q], later_in_O_M), O_M.has[q]))
        return outdated

    def merge(self, messages: Messages, LOG: Entries, O_M: Entries, deleted: Mapping[int, Bit]) -> Entries:
        """Unite the remaining entries, intersecting Dests where both sides have one (RCV(4))."""
        has, D = {}, {}
        for q in messages.origins:
            in_LOG, in_O_M = and_not(LOG.has[q], deleted[q]), and_not(O_M.has[q], deleted[q])
            has[q] = either(in_LOG, in_O_M)
            for d in messages.processes:
                ours, theirs = both(in_LOG, LOG.dests(q, d)), both(in_O_M, O_M.dests(q, d))
                D[q, d] = ite(in_LOG, ite(in_O_M, both(ours, theirs), ours), theirs)
        return Entries(has, D)

    def purged(self, messages: Messages, L: Entries) -> Entries:
        """Return L after PURGE_NULL_ENTRIES, which drops empty entries."""
        letter = self.readings["KS-10"]  # b: drop all empty entries; c: none; otherwise all but each sender's newest
        if letter == "c":
            return L
        has = {}
        for q, bit in L.has.items():
            is_older = has_later(messages, L.has, q)
            kept_if_empty = False if letter == "b" else neg(is_older)
            has[q] = both(bit, either(kept_if_empty, disj(L.dests(q, d) for d in messages.processes)))
        return Entries(has, L.D)

    def state_fact(self, messages: Messages, state: Bits, slot: int, d: int) -> Bit:
        """Return whether LOG lists d for the message of step `slot`."""
        return state.get(("D", slot, d), False)

    def copy_fact(self, messages: Messages, copy: Bits, to: int, slot: int, d: int) -> Bit:
        """Return whether O_M lists d for the message of step `slot`."""
        return copy.get(("D", slot, d), False)


def load_entries(messages: Messages, bits: Bits) -> Entries:
    """Return the entries stored in `bits`."""
    origins = list(messages.origins)
    has = {q: bits.get(("in", q), False) for q in origins}
    return Entries(has, {(q, d): bits.get(("D", q, d), False) for q in origins for d in messages.processes})


def insert_entry(L: Entries, event: Event, dests: Mapping[int, Bit]) -> Entries:
    """Return L with a new entry for the event's message, replacing any existing one."""
    has = {q: either(L.has.get(q, False), event.message.get(q, False)) for q in {**L.has, **event.message}}
    D = {(q, d): ite(event.message.get(q, False), dests[d], L.dests(q, d)) for q in has for d in dests}
    return Entries(has, D)


def remove_dests(L: Entries, gone: Mapping[int, Bit]) -> Entries:
    """Return L with the destinations in `gone` removed from every entry."""
    return Entries(L.has, {(q, d): and_not(bit, gone[d]) for (q, d), bit in L.D.items()})
