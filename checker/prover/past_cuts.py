"""Converts the causal past of a state or a packet into a small run of its own, a `Cut`, for `precede minimal`.

minimality.py asks Z3, for each past, which metadata is needed to keep causal order however the run goes on. Many pasts
differ only in the numbers of the processes: "1 has sent to 2" and "3 has sent to 1". `canonicalise` gives such pasts
the same key, so that Z3 is asked once. The last functions describe a past, and a way to continue it, in words.

The model checker's `Past` is nested: each of its sends has a `Past` again. A `Cut` is flat. In it, a copy or a delivery
has the form of a fact, ((k, t), d): message t of process k, and the process d.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from itertools import permutations
from typing import NamedTuple

from precede.checker.core.causal_past import Past, format_message_id
from precede.models import Fact, Packet
from precede.proofs.minimality.minimal_cut import Cut, Move, SentMessage

Permutation = tuple[int, ...]
"""The new numbers of the processes 1 to n."""


def cut_of_state(processes: int, at: int, past: Past) -> Cut:
    """Convert the past of a state of process `at` to a run of its own."""
    sends = []
    for send in past.sent:
        known = frozenset(earlier.id for earlier in send.past.sent)
        sends.append((send.id, SentMessage(send.message.dests, known, send.past.delivered)))
    return Cut(processes, at, frozenset(sends), past.delivered)


def cut_of_copy(processes: int, packet: Packet, past: Past) -> Cut:
    """Convert the past of a copy, including its send, to a run; `past` is the past before the send."""
    sender = packet.message.sender
    number = 1 + max((s.message.number for s in past.sent if s.message.sender == sender), default=0)
    message = packet.message._replace(number=number)
    return replace(cut_of_state(processes, sender, past.after_send(message)), copy=((sender, number), packet.to))


def is_causally_ordered(cut: Cut) -> bool:
    """Return whether the deliveries of a past can be made in causal order."""
    # If d has delivered a message, it must have delivered each one to d in the past of that message.
    earlier = ((before, d) for message, d in cut.delivered for before in cut.sent[message].known)
    return all((before, d) in cut.delivered for before, d in earlier if d in cut.sent[before].dests)


class PastKey(NamedTuple):
    """A `Cut` as sorted tuples, so that two of them can be compared."""

    sent: tuple[tuple[tuple[Fact, ...], ...], ...]
    """For each message, three tuples: its copies, the messages in its past, and the deliveries in its past."""
    delivered: tuple[Fact, ...]
    at: int  # the process that has the state, or has sent the copy
    copy: tuple[Fact, ...]  # one item for a copy, and none for a state


def canonicalise(cut: Cut) -> tuple[PastKey, Permutation]:
    """Return a key that is equal for pasts that differ only by a permutation, and the permutation that gives it."""
    return min((_permute_cut(cut, permutation), permutation) for permutation in permutations(cut.process_ids))


def _permute_cut(cut: Cut, permutation: Permutation) -> PastKey:
    """Return the past with its processes renumbered."""

    def permute(some: Iterable[Fact]) -> tuple[Fact, ...]:
        return tuple(sorted(permute_fact(copy, permutation) for copy in some))

    sent = []
    for message, sending in cut.sends:
        sender, _ = message
        copies = permute((message, d) for d in sending.dests)
        # Each earlier message is paired with the sender only to have the form of a fact, which `permute` takes.
        known = permute((earlier, sender) for earlier in sending.known)
        sent.append((copies, known, permute(sending.delivered)))
    own_copy = permute([cut.copy] if cut.copy else [])
    return PastKey(tuple(sorted(sent)), permute(cut.delivered), permutation[cut.at - 1], own_copy)


def permute_fact(fact: Fact, permutation: Permutation) -> Fact:
    """Apply a permutation of the processes to a fact or a copy."""
    (sender, number), d = fact
    return (permutation[sender - 1], number), permutation[d - 1]


def describe_holder(cut: Cut) -> str:
    """Describe the state or copy, with its past."""
    sent = []
    for message, sending in sorted(cut.sent.items()):
        receivers = [str(d) for d in sorted(sending.dests) if (message, d) in cut.delivered]
        deliveries = f" (delivered at {', '.join(receivers)})" if receivers else ""
        sent.append(f"{format_message_id(message)} to {','.join(map(str, sorted(sending.dests)))}{deliveries}")
    past = "; ".join(sent) or "nothing"
    if cut.copy is None:
        return f"process {cut.at}, in whose past are {past},"
    message, destination = cut.copy
    return f"the copy of {format_message_id(message)} to {destination}, with {past},"


def describe_continuation(cut: Cut, moves: Iterable[Move]) -> str:
    """Describe in words the steps that extend a past to a violation of causal order."""
    sends_by = Counter(sender for sender, _ in cut.sent)
    steps = []
    for move in moves:
        if move.taken is None:
            sends_by[move.process] += 1
            message = format_message_id((move.process, sends_by[move.process]))
            steps.append(f"{move.process} sends {message} to {','.join(map(str, sorted(move.dests)))}")
        else:
            steps.append(f"{move.process} delivers {format_message_id(move.taken)}")
    return ", ".join(steps) + ", against causal order"
