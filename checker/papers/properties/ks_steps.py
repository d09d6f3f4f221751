"""Checks whether the lemmas of Kshemkalyani and Singhal also hold in the middle of a send (SND) or a receipt (RCV).

A process stores entries in LOG, and a packet carries them in O_M. An entry has the destinations that a message must
still reach, and `before.j` is the process's own number.

The model runs each procedure as one step, so this module recomputes the values in between. For example, Lemma 7 says
that only the newest entry of a sender can be empty. On a second send to process 2, SND(3) empties the first entry and
SND(4) adds a newer one, so the lemma is false until SND(5) deletes the first.

The paper does not say where its lemmas hold: our reading KS-21b takes them to hold for LOG between the steps, and
KS-21c for O_M. A receipt has several *outcomes* if it deletes entries while iterating over them; all are checked.
"""

from collections.abc import Container, Iterator
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple

from precede.checker.core.causal_past import MessageId, Past
from precede.models import Message, Packet
from precede.models.deletion import in_place, marked
from .ks_quantities import has_repeated_destination, known_before_event, newest_clocks
from .registry import ks_claim

Log = dict[MessageId, frozenset[int]]  # LOG or O_M: the destinations, by (sender, clock)


class ReceiveSnapshot(NamedTuple):
    """LOG and O_M at some point inside RCV."""

    LOG: Log
    O_M: Log


def intermediate_logs(model: Any, before: Any, event: Any) -> Iterator[list[Log]]:
    """Yield, per outcome, LOG before the event and after each step that changes it: SND(3) to (5), or RCV(4), (5)."""
    LOG: Log = dict(before.LOG)
    if isinstance(event, Message):
        pruned = {id: D - event.dests for id, D in LOG.items()}
        added = {**pruned, (event.sender, event.number): event.dests}
        yield [LOG, pruned, added, model.purged(added)]
    elif isinstance(event, Packet):
        for _, merged in after_RCV4(model, before, event):
            yield [LOG, merged.LOG, model.purged(merged.LOG)]


def after_RCV3(before: Any, packet: Packet) -> Log:
    """Return O_M after RCV(3), which adds the message's own entry and removes the receiver from all entries."""
    sender, clock, Dests = packet.message
    return {id: D - {before.j} for id, D in {**dict(packet.control), (sender, clock): Dests}.items()}


def after_RCV4(model: Any, before: Any, packet: Packet) -> Iterator[tuple[ReceiveSnapshot, ReceiveSnapshot]]:
    """Yield, for each outcome, LOG and O_M after each loop of RCV(4): the first deletes obsolete entries, and the
    second merges O_M into LOG."""
    LOG, O_M = dict(before.LOG), after_RCV3(before, packet)
    # The first loop deletes after it ends (KS-16a), with one outcome, or while it runs, with several.
    delete = marked if model.deletion == "a" else in_place
    for deleted in delete(model.redundant(LOG, O_M)):
        pruned = ReceiveSnapshot(_without(LOG, deleted), _without(O_M, deleted))
        # The model's merge ends with the purge of RCV(5). The reading null_entries="c" makes that delete nothing.
        merged = replace(model, null_entries="c").merged(before.j, LOG, O_M, deleted)
        yield pruned, ReceiveSnapshot(merged, _without(pruned.O_M, pruned.LOG))


def _without(entries: Log, messages: Container[MessageId]) -> Log:
    return {id: D for id, D in entries.items() if id not in messages}


def only_newest_is_empty(entries: Log) -> bool:
    """Return whether every empty entry is the newest of its sender (Lemma 7)."""
    newest = newest_clocks(entries.items())
    return all(D or t == newest[s] for (s, t), D in entries.items())


def intermediate_O_M(model: Any, before: Any, event: Any) -> Iterator[tuple[Log, Log]]:
    """Yield, for each outcome, O_M after RCV(3) and its remainder after RCV(4)."""
    if isinstance(event, Packet):
        for _, merged in after_RCV4(model, before, event):
            yield after_RCV3(before, event), merged.O_M


@ks_claim("C-KS-L1-between", "Lemma 1 holds for LOG after every numbered step")
def destinations_are_in_one_entry_between(model: Any, before: Any, event: Any) -> bool:
    """Lemma 1 (KS-21b): the entries of one sender in LOG have disjoint destination sets."""
    outcomes = intermediate_logs(model, before, event)
    return not any(has_repeated_destination(LOG.items()) for logs in outcomes for LOG in logs)


@ks_claim("C-KS-L2-between", "Lemma 2 holds for LOG from one numbered step to the next")
def ts_never_decreases_between(model: Any, before: Any, event: Any) -> bool:
    """Lemma 2 (KS-21b): the newest clock of each sender in LOG, the paper's TS, never decreases."""
    return all(
        newest_clocks(later.items()).get(s, -1) >= t
        for logs in intermediate_logs(model, before, event)
        for earlier, later in pairwise(logs)
        for s, t in newest_clocks(earlier.items()).items()
    )


@ks_claim("C-KS-L4-between", "Lemma 4 holds for LOG from one numbered step to the next")
def entries_only_shrink_between(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Lemma 4 (KS-21b): an entry of LOG never gains a destination, and never returns once deleted."""
    known = known_before_event(process, event, past)
    for logs in intermediate_logs(model, before, event):
        for earlier, later in pairwise(logs):
            for id, D in later.items():
                if id in earlier:
                    if not earlier[id] >= D:  # the entry has gained a destination
                        return False
                elif id in known:  # the message was known and had no entry, so a deleted entry has returned
                    return False
    return True


@ks_claim("C-KS-L7-between", "Lemma 7 holds for LOG after every numbered step")
def empty_entries_are_the_newest_between(model: Any, before: Any, event: Any) -> bool:
    """Lemma 7 (KS-21b): an entry of LOG without destinations is the newest of its sender."""
    return all(only_newest_is_empty(LOG) for logs in intermediate_logs(model, before, event) for LOG in logs)


@ks_claim("C-KS-L1-RCV3", "Lemma 1 holds for O_M after RCV(3)")
def destinations_are_in_one_entry_after_RCV3(model: Any, before: Any, event: Any) -> bool:
    """Lemma 1 (KS-21c): the entries of one sender in O_M have disjoint destination sets."""
    return not any(has_repeated_destination(O_M.items()) for O_M, _ in intermediate_O_M(model, before, event))


@ks_claim("C-KS-L1-RCV4", "Lemma 1 holds for the rest of O_M after RCV(4)")
def destinations_are_in_one_entry_after_RCV4(model: Any, before: Any, event: Any) -> bool:
    """Lemma 1 (KS-21c), for the entries of O_M that step RCV(4) has not matched with LOG."""
    return not any(has_repeated_destination(O_M.items()) for _, O_M in intermediate_O_M(model, before, event))


@ks_claim("C-KS-L7-RCV3", "Lemma 7 holds for O_M after RCV(3)")
def empty_entries_are_the_newest_after_RCV3(model: Any, before: Any, event: Any) -> bool:
    """Lemma 7 (KS-21c): an entry of O_M without destinations is the newest of its sender."""
    return all(only_newest_is_empty(O_M) for O_M, _ in intermediate_O_M(model, before, event))


@ks_claim("C-KS-L7-RCV4", "Lemma 7 holds for the rest of O_M after RCV(4)")
def empty_entries_are_the_newest_after_RCV4(model: Any, before: Any, event: Any) -> bool:
    """Lemma 7 (KS-21c), for the entries of O_M that step RCV(4) has not matched with LOG."""
    return all(only_newest_is_empty(O_M) for _, O_M in intermediate_O_M(model, before, event))
