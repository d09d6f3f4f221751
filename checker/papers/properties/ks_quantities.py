"""Computes the quantities that the claims of Kshemkalyani and Singhal refer to, from sets of log entries.

An entry ((s, t), D) states a fact for each d in D: process d must still get message t of sender s.
Example: the entries ((1, 1), {2}) and ((1, 2), {3}) hold two facts. The newest clock of sender 1, the paper's TS, is 2,
and its entries name two destinations, the paper's nd_1.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Any

from precede.checker.core.causal_past import MessageId, Past, Sent, required_on_copy
from precede.models import Fact, Message, Packet
from .registry import iter_steps

Entries = Iterable[tuple[MessageId, frozenset[int]]]
"""The entries ((s, t), Dests) of a process's LOG, or of the set O_M that a copy carries."""


def stored_facts(model: Any, state: Any) -> frozenset[Fact]:
    """Return the facts that a state's LOG holds explicitly, according to the model."""
    facts: frozenset[Fact] = model.state_facts(state)
    return facts


def carried_facts(model: Any, packet: Packet) -> frozenset[Fact]:
    """Return the facts that a packet's O_M holds explicitly, according to the model."""
    facts: frozenset[Fact] = model.packet_facts(packet)
    return facts


def newest_clocks(entries: Entries) -> dict[int, int]:
    """Return the paper's TS: for each sender, the newest clock that has an entry."""
    newest: dict[int, int] = {}
    for (s, t), _ in entries:
        if s not in newest or newest[s] < t:
            newest[s] = t
    return newest


def newest_nonzero_clocks(entries: Entries) -> dict[int, int]:
    """Like `newest_clocks`, without the initial entries."""
    return {s: t for s, t in newest_clocks(entries).items() if t}


def newest_known_clocks(past: Past) -> dict[int, int]:
    """Return, for each sender, the number of its newest message in the causal past."""
    return newest_clocks((s.id, s.message.dests) for s in past.sent)


def facts_of_entries(entries: Entries) -> frozenset[Fact]:
    """Return the facts (message, destination) that the entries state explicitly."""
    return frozenset((message, d) for message, D in entries for d in D)


def has_repeated_destination(entries: Entries) -> bool:
    """Return whether a destination is in two entries of one sender."""
    facts = facts_of_entries(entries)
    return count_channels(facts) < len(facts)


def count_channels(facts: Iterable[Fact]) -> int:
    """Count the distinct pairs (sender, destination) in the facts."""
    return len({(sender, d) for (sender, _), d in facts})


def destination_counts(entries: Entries) -> dict[int, int]:
    """Return the paper's nd_i (Section 6.2): for each sender, the size of the union of the Dests of its entries."""
    union: dict[int, frozenset[int]] = {}
    for (s, _), D in entries:
        union[s] = union.get(s, frozenset()) | D
    return {s: len(D) for s, D in union.items()}


def is_bounded(entries: Entries, n: int) -> bool:
    """Return whether nd_i and the number of entries of i are at most `n`, for every sender i."""
    senders = [s for (s, _), _ in entries]
    return all(size <= n and senders.count(s) <= n for s, size in destination_counts(entries).items())


def nd_below_n_if_empty(entries: Entries, n: int) -> bool:
    """Return whether nd_i < `n` for every sender i that has an empty entry."""
    sizes = destination_counts(entries)
    return all(D or sizes[s] < n for (s, _), D in entries)


def missing_required_entries(entries: Entries, required: frozenset[Fact]) -> set[MessageId]:
    """Return the messages that have required facts but no entry, although a newer message of their sender has one."""
    newest, stored = newest_clocks(entries), {message for message, _ in entries}
    return {(s, t) for (s, t), _ in required if (s, t) not in stored and t < newest.get(s, 0)}


@lru_cache(maxsize=1)  # several lemmas ask about the same state, packet or step in turn
def required_facts(past: Past) -> frozenset[Fact]:
    """Return the facts that the propagation constraints require with this past."""
    return past.required()


def required_on_packet(packet: Packet, past: Past) -> frozenset[Fact]:
    """Return the facts required on a copy, except about its own message. `past` is the past before the send."""
    return _required_on_copy(Sent(packet.message, past), packet.to)


_required_on_copy = lru_cache(maxsize=1)(required_on_copy)


def find_sent(event: Any, past: Past) -> Sent | None:
    """Find in `past` the message that `event` sends or receives; None if it is not there."""
    message = event.message if isinstance(event, Packet) else event
    return _find_message(message, past) if isinstance(message, Message) else None


@lru_cache(maxsize=1)
def _find_message(message: Message, past: Past) -> Sent | None:
    return next((s for s in past.sent if s.message.sender == message.sender and s.shown == message), None)


def known_before_event(process: int, event: Any, past: Past) -> frozenset[MessageId]:
    """Return the messages in the process's causal past before the event, given `past`, its past after the event."""
    return _list_known(process, find_sent(event, past), isinstance(event, Packet), past)


@lru_cache(maxsize=1)
def _list_known(process: int, current: Sent | None, is_receipt: bool, past: Past) -> frozenset[MessageId]:
    # The earlier past consists of the messages that the process had sent or delivered, and their pasts. The event's own
    # message counts only if the process sent it to itself and now receives it.
    known: set[Sent] = set()
    for s in past.sent:
        is_sent_here = s.message.sender == process
        is_delivered_here = (s.id, process) in past.delivered
        was_known = (is_sent_here and is_receipt) if s == current else (is_sent_here or is_delivered_here)
        if was_known:
            known |= s.past.sent | {s}
    return frozenset(s.id for s in known)


def outgoing_entries(model: Any, before: Any, message: Message) -> Iterator[Entries]:
    """Yield the sets of entries that leave a send: the new LOG, and the O_M of each copy."""
    for step in iter_steps(model.send(before, message)):
        after: Any = step.state
        yield after.LOG
        yield from (packet.control for packet in step.packets)
