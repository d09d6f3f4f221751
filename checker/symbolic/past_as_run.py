"""Pasts of states and copies as runs of their own: what `precede.proofs.minimal_facts` is asked about, and in words."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from itertools import permutations
from typing import Any

from precede.models import Fact, Packet
from precede.proofs.minimal_cut import Cut, Move, SentMessage

from ..event_text import format_message_id
from ..history import Past

Permutation = tuple[int, ...]
"""The new numbers of the processes 1 to n."""


def cut_of_state(processes: int, at: int, past: Past) -> Cut:
    """Convert the past of a state of process `at` to a run of its own."""
    sends = (
        (s.id, SentMessage(s.message.dests, frozenset(b.id for b in s.past.sent), s.past.delivered)) for s in past.sent
    )
    return Cut(processes, at, frozenset(sends), past.delivered)


def cut_of_copy(processes: int, packet: Packet, past: Past) -> Cut:
    """Convert the past of a copy, including its send, to a run; `past` is the past before the send."""
    sender = packet.message.sender
    number = 1 + max((s.message.number for s in past.sent if s.message.sender == sender), default=0)
    message = packet.message._replace(number=number)
    return replace(cut_of_state(processes, sender, past.after_send(message)), copy=((sender, number), packet.to))


def is_causally_ordered(cut: Cut) -> bool:
    """Return whether the deliveries of a past can be made in causal order."""
    return all(
        (before, d) in cut.delivered
        for message, d in cut.delivered
        for before in cut.sent[message].known
        if d in cut.sent[before].dests
    )


def canonicalise(cut: Cut) -> tuple[Any, Permutation]:
    """Return a key that is equal for pasts that differ only by a permutation, and the permutation that gives it."""
    return min((_permute_cut(cut, permutation), permutation) for permutation in permutations(cut.process_ids))


def _permute_cut(cut: Cut, permutation: Permutation) -> Any:
    def copies(some: Iterable[Fact]) -> tuple[Fact, ...]:
        return tuple(sorted(permute_fact(copy, permutation) for copy in some))

    sent = tuple(
        sorted(
            (copies((m, d) for d in s.dests), copies((b, m[0]) for b in s.known), copies(s.delivered))
            for m, s in cut.sends
        )
    )
    return sent, copies(cut.delivered), permutation[cut.at - 1], copies([cut.copy] if cut.copy else [])


def permute_fact(fact: Fact, permutation: Permutation) -> Fact:
    """Apply a permutation of the processes to a fact or a copy."""
    (sender, number), d = fact
    return (permutation[sender - 1], number), permutation[d - 1]


def describe_holder(cut: Cut) -> str:
    """Describe the state or copy, with its past."""
    sent = []
    for message, sending in sorted(cut.sent.items()):
        at = [str(d) for d in sorted(sending.dests) if (message, d) in cut.delivered]
        got = f" (delivered at {', '.join(at)})" if at else ""
        sent.append(f"{format_message_id(message)} to {','.join(map(str, sorted(sending.dests)))}{got}")
    past = "; ".join(sent) or "nothing"
    if cut.copy is None:
        return f"process {cut.at}, in whose past are {past},"
    return f"the copy of {format_message_id(cut.copy[0])} to {cut.copy[1]}, with {past},"


def describe_continuation(cut: Cut, moves: Iterable[Move]) -> str:
    """Describe a continuation in words."""
    count = Counter(message[0] for message in cut.sent)
    words = []
    for move in moves:
        if move.taken is None:
            count[move.process] += 1
            message = format_message_id((move.process, count[move.process]))
            words.append(f"{move.process} sends {message} to {','.join(map(str, sorted(move.dests)))}")
        else:
            words.append(f"{move.process} delivers {format_message_id(move.taken)}")
    return ", ".join(words) + ", against causal order"
