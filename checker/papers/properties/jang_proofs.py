"""The individual steps of the proofs of Jang et al., as properties.

Theorem 1 (causal order) says that a message m_x is delivered before a causally later message m_y. Its proof is an
induction on the length of the causal chain from m_x to m_y, in which each message is delivered to the sender of the
next before that one is sent. Theorem 2 (liveness) says that a message m_x to process i does not wait for ever. DC, the
delivery constraints of a copy, names the messages that it waits for. DLV_i[k] is the number of the last message from k
that i has delivered.

Checking each step alone shows which one fails if a variant of the algorithm is wrong. `model.tested` gives the ids
(sender, number) in the DC of a copy.
"""

from typing import Any

from precede.checker.core.causal_past import Past
from precede.models import Packet
from precede.models.jang import has_reached
from .chains import respects_chains
from .registry import jang_claim


@jang_claim("C-J-T1-0", "a message is delivered after those that its sender has sent before it")
def respects_sender_order(process: int, past: Past) -> bool:
    """Check case (i) of Theorem 1, in which m_x and m_y have the same sender."""
    return respects_chains(process, past, 1)


@jang_claim("C-J-T1-1", "deliveries respect chains of two messages: m_1 and m_y, where m_x is m_1 or before it")
def respects_chains_of_two(process: int, past: Past) -> bool:
    """Check the base of the induction in case (ii) of Theorem 1: one message, m_1, links the two senders."""
    return respects_chains(process, past, 2)


@jang_claim("C-J-T1-2", "deliveries respect chains of three messages")
def respects_chains_of_three(process: int, past: Past) -> bool:
    """Theorem 1, case (ii), induction step: a message m_z is inserted at any position of the chain."""
    return respects_chains(process, past, 3)


@jang_claim("C-J-T1-3", "deliveries respect chains of four messages")
def respects_chains_of_four(process: int, past: Past) -> bool:
    """Theorem 1, case (ii), the induction step applied twice."""
    return respects_chains(process, past, 4)


@jang_claim("C-J-T1-4", "deliveries respect chains of five messages")
def respects_chains_of_five(process: int, past: Past) -> bool:
    """Theorem 1, case (ii), the induction step applied three times."""
    return respects_chains(process, past, 5)


@jang_claim("C-J-T2-DC", "the DC of a copy to i names only causally earlier messages to i")
def constraints_are_predecessors(model: Any, packet: Packet, past: Past) -> bool:
    """Check a step of Theorem 2: m_x waits only for causally earlier messages to i. So these are in the proof's set of
    undelivered messages, whether that means undelivered at i (reading J-18a) or anywhere (J-18b)."""
    awaited: frozenset[Any] = model.tested(packet)
    return awaited <= past.to(packet.to)


@jang_claim("C-J-T2-DLV", "where DLV_i[k] < t, message t of k is not delivered at i")
def awaited_message_is_undelivered(process: int, state: Any, past: Past) -> bool:
    """Theorem 2: every message that m_x waits for is undelivered."""
    numbers = {s.id: s.shown.number for s in past.sent}
    delivered = past.delivered_at(process)
    return all(has_reached(state.DLV[k - 1], numbers[k, t]) for k, t in delivered if (k, t) in numbers)
