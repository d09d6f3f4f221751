"""The meanings of the built-in properties in plain Python, and the cases in which nothing can violate them.

A meaning returns a `Finding` or None. The names of its parameters are those that `record` lists.
"""

from collections.abc import Iterable, Iterator, Sequence, Set
from itertools import combinations
from typing import NamedTuple

from precede.models import Fact, Message
from ..bounds import Bounds
from ..causal_past import MessageId, Past, format_message_id, id_of
from .record import Finding, Obstacle

Deliveries = Sequence[Sequence[Message]]
"""For each process, process 1 first, the messages that it has delivered, in order."""
Latest = Sequence[tuple[Message, int]] | None
"""The deliveries of the last step, as (message, process); None if that step is unknown."""
MAX_LISTED_COPIES = 8
QUIESCENT = "without a new send, nothing more can happen"
SINGLE_MESSAGE = Obstacle("one message cannot be out of order", "give --sends 2 or more")


class Inversion(NamedTuple):
    """A violation of TotalOrder: process `one` delivers `first` before `second`, and process `other` the reverse."""

    one: int
    other: int
    first: Message
    second: Message


class Disagreement(NamedTuple):
    """Process `has` has delivered `message`, but its destination `lacks` has not."""

    has: int
    lacks: int
    message: Message


class RefusedSend(NamedTuple):
    """A send that the bounds allow, and that the model refuses after `process` has `sent` so many messages."""

    process: int
    dests: frozenset[int]
    sent: int

    def __str__(self) -> str:
        text = f"process {self.process} cannot send to {','.join(map(str, sorted(self.dests)))}"
        if self.sent == 0:
            return text
        messages = "message" if self.sent == 1 else f"{self.sent} messages"
        return f"{text} after its first {messages}"


class FactHolder(NamedTuple):
    """A state or a packet, with the facts that it holds and those that causal order requires of it."""

    description: str
    process: int
    asserted: frozenset[Fact]
    required: frozenset[Fact]


def _list_deliveries(deliveries: Deliveries, latest: Latest) -> Iterator[tuple[int, MessageId, list[MessageId]]]:
    """Yield the `latest` deliveries, or else all: (process, message, all that it delivered before)."""
    for p, messages in enumerate(deliveries, 1):
        order = [id_of(message) for message in messages]
        # The deliveries of the last step are the end of each process's list.
        count = len(order) if latest is None else sum(at == p for _, at in latest)
        yield from ((p, order[index], order[:index]) for index in range(len(order) - count, len(order)))


def find_early_delivery(deliveries: Deliveries, pasts: Sequence[Past], latest: Latest) -> Finding | None:
    """CausalOrder: find a delivery that overtakes a message which must precede it."""
    for p, message, earlier in _list_deliveries(deliveries, latest):
        past = pasts[p - 1]
        sent = next(s for s in past.sent if s.id == message)
        missing = (sent.must_precede() & sent.past.to(p)) - set(earlier)
        # A repeated or stray delivery violates only Integrity.
        if missing and message not in earlier and p in sent.message.dests:
            # Prefer a predecessor that is still missing to one that the same step delivers too late.
            late = min(missing - past.delivered_at(p) or missing)
            link = "in the causal past of" if sent.depends_on is None else "as a dependency of"
            return _describe_overtaking(p, past, message, late, f"sent to it {link} {format_message_id(message)}")
    return None


def find_overtaking(deliveries: Deliveries, pasts: Sequence[Past]) -> Finding | None:
    """FifoOrder: find a message that was delivered before an earlier one of its sender.

    The messages of one atomic delivery are listed in causal order, so they do not overtake each other.
    """
    for p, (delivered, past) in enumerate(zip(deliveries, pasts, strict=True), 1):
        undelivered = set(past.to(p))
        for message in map(id_of, delivered):
            if message not in undelivered:  # a repeated or stray delivery, which violates Integrity
                continue
            undelivered.remove(message)
            sender, _ = message
            earlier = [other for other in undelivered if other[0] == sender and other < message]
            if earlier:
                return _describe_overtaking(p, past, message, min(earlier), "which the same sender sent to it first")
    return None


def _describe_overtaking(process: int, past: Past, early: MessageId, late: MessageId, relation: str) -> Finding:
    """Word an early delivery. `relation` says why the overtaken message `late` had to come first."""
    text = f"process {process} delivers {format_message_id(early)}"
    if late in past.delivered_at(process):
        text += f" before {format_message_id(late)}, {relation}"
    else:
        text += f" although {format_message_id(late)}, {relation}, is not delivered there"
    return Finding(text, process, early, late)


def find_surplus_delivery(deliveries: Deliveries, pasts: Sequence[Past], latest: Latest) -> Finding | None:
    """Integrity: find the delivery of a message outside its destinations, or for a second time."""
    for p, past in enumerate(pasts, 1):
        if strays := past.delivered_at(p) - past.to(p):
            text = f"process {p} delivers {format_message_id(min(strays))}, which it sent before its restart"
            return Finding(f"{text}, and only to others", p, min(strays))
    for p, message, earlier in _list_deliveries(deliveries, latest):
        if message in earlier:
            again = "a second time" if earlier.count(message) == 1 else "again"
            return Finding(f"process {p} delivers {format_message_id(message)} {again}", p, message)
    return None


def common_messages(deliveries: Deliveries) -> Iterator[tuple[int, int, list[Message], list[Message]]]:
    """Yield each pair of processes with the messages that both deliver, in the delivery order of each.

    If a message is delivered twice, the first delivery counts.
    """
    for (p, at_p), (q, at_q) in combinations(enumerate(map(dict.fromkeys, deliveries), 1), 2):
        order_at_p = [message for message in at_p if message in at_q]
        order_at_q = [message for message in at_q if message in at_p]
        yield p, q, order_at_p, order_at_q


def has_common_pair(deliveries: Deliveries) -> bool:
    """Return whether two processes have delivered the same two messages."""
    return any(len(common) > 1 for _, _, common, _ in common_messages(deliveries))


def find_inversion(deliveries: Deliveries, simultaneous: Set[tuple[int, int]] = frozenset()) -> Inversion | None:
    """Find two messages that two processes deliver in opposite orders. Those of one atomic delivery have no order."""

    def is_atomic(p: int, first: Message, second: Message) -> bool:
        begin, end = map(deliveries[p - 1].index, (first, second))
        return all((p, index) in simultaneous for index in range(begin + 1, end + 1))

    for p, q, at_p, at_q in common_messages(deliveries):
        # Without atomic deliveries, the first position at which the two orders differ is an inversion. With them it
        # may be excused, so all pairs are tried.
        pairs = combinations(at_p, 2) if simultaneous else zip(at_p, at_q, strict=True)
        for first, second in pairs:
            is_inverted = first != second and at_q.index(second) < at_q.index(first)
            if is_inverted and not is_atomic(p, first, second) and not is_atomic(q, second, first):
                return Inversion(p, q, first, second)
    return None


def find_opposite_orders(
    deliveries: Deliveries, simultaneous: Set[tuple[int, int]], acting: int | None
) -> Finding | None:
    """TotalOrder: word an `Inversion`. It blames the process `acting`, whose delivery has completed it."""
    if not (inversion := find_inversion(deliveries, simultaneous)):
        return None
    p, q, first, second = inversion.one, inversion.other, id_of(inversion.first), id_of(inversion.second)
    if acting == p:  # the sentence ends with the process that is blamed
        p, q, first, second = q, p, second, first
    a, b = format_message_id(first), format_message_id(second)
    return Finding(f"process {p} delivers {a} before {b}, but process {q} delivers {b} before {a}", q, first)


def find_disagreement(delivered: Deliveries, down: Sequence[int]) -> Disagreement | None:
    """Find a message that one process has delivered, but a destination that is not `down` has not."""
    for p, messages in enumerate(delivered, 1):
        for message in messages:
            for d in sorted(message.dests):
                if d not in down and message not in delivered[d - 1]:
                    return Disagreement(p, d, message)
    return None


def find_partial_delivery(delivered: Deliveries, down: Sequence[int]) -> Finding | None:
    """Agreement: word a `Disagreement`."""
    if not (disagreement := find_disagreement(delivered, down)):
        return None
    has, lacks, message = disagreement.has, disagreement.lacks, id_of(disagreement.message)
    text = f"process {has} has delivered {format_message_id(message)}, but process {lacks} has not"
    return Finding(f"{QUIESCENT}; {text}", lacks, message)


def describe_copies(heading: str, copies: Sequence[tuple[MessageId, int]]) -> Finding:
    """List copies, each a (message, destination), after a heading, and blame the first."""
    listed = [f"{format_message_id(message)} to {to}" for message, to in copies]
    if len(listed) > MAX_LISTED_COPIES + 1:
        listed[MAX_LISTED_COPIES:] = [f"and {len(listed) - MAX_LISTED_COPIES:,} more"]
    message, to = copies[0]
    return Finding(f"{heading}: {', '.join(listed)}", to, message)


def find_undelivered_copy(undelivered: Sequence[tuple[MessageId, int]]) -> Finding | None:
    """Delivery: find a message that is not delivered at a destination that is up."""
    return describe_copies(f"{QUIESCENT}, and these are not delivered", undelivered) if undelivered else None


def find_blocked_sender(refused_sends: Sequence[RefusedSend]) -> Finding | None:
    """SendProgress: find a send that the algorithm refuses."""
    return next((Finding(f"the system is quiescent, and {send}", send.process) for send in refused_sends), None)


def find_needless_delay(needless_delays: Iterable[tuple[int, MessageId]]) -> Finding | None:
    """NoNeedlessDelay: find a message that is held or waits, although all that must precede it is delivered there."""
    for p, message in needless_delays:
        name = format_message_id(message)
        text = f"holds {name} back although every message to it that must precede {name} is delivered there"
        return Finding(f"process {p} {text}", p, message)
    return None


def find_wrong_fact(wrong_facts: Iterable[FactHolder]) -> Finding | None:
    """Minimality: find the smallest missing or redundant fact in the first state or packet that has one."""
    for holder, p, asserted, required in wrong_facts:
        is_missing = bool(required - asserted)
        message, d = min(required - asserted if is_missing else asserted - required)
        verb = "does not hold the required" if is_missing else "holds the redundant"
        return Finding(f"{holder} {verb} fact that {format_message_id(message)} must still reach {d}", p, message)
    return None


def explain_no_causal_pair(bounds: Bounds) -> Obstacle | None:
    """Explain why no message can overtake one in its causal past; None if one may."""
    if bounds.sends == 1:
        return SINGLE_MESSAGE
    is_unicast = bounds.dests == "unicast" or (bounds.processes == 2 and bounds.self_addressed == "forbidden")
    if is_unicast and bounds.per_process == 1 and not bounds.restarts:
        # Only its receiver learns of such a message, and only by delivering it.
        return Obstacle("nothing can overtake the only unicast of a process", "raise --sends-per-process")
    return None


def explain_no_fifo_pair(bounds: Bounds) -> Obstacle | None:
    """Explain why no message can overtake an earlier one of its sender; None if one may."""
    if bounds.sends == 1:
        return SINGLE_MESSAGE
    return Obstacle("no process sends two messages", "raise --sends-per-process") if bounds.per_process == 1 else None
