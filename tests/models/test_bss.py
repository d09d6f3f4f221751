"""Tests of single steps of BSS (Birman, Schiper and Stephenson's vector clocks) in one group, under each reading.

V is a process's vector of message counts, and T the vector on a packet. The guard (delivery condition) for sender i is
T[i] = V[i] + 1 and T[k] <= V[k] for all other k (BSS-5a). Its variants test only the sender's component (b), only the
others (c), or T[i] >= V[i] + 1 and the others (d).
"""

import pytest

from precede.models import Message, Packet, Step
from precede.models.bss import BSS, BSSState, Vector


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


STATE = BSSState(1, (3, 1, 2))
"""P1 has sent three messages, and has delivered one from P2 and two from P3."""


def copy_of(sender: int, T: Vector) -> Packet:
    return Packet(sender, 1, Message(sender, T[sender - 1], frozenset({1, 2, 3}) - {sender}), T)


def test_a_copy_carries_v_with_the_message_counted() -> None:
    step = single_step(BSS().send(STATE, Message(1, 4, frozenset({2, 3}))))
    assert [(packet.to, packet.control) for packet in step.packets] == [(2, (4, 1, 2)), (3, (4, 1, 2))]
    assert step.state == BSSState(1, (4, 1, 2))


@pytest.mark.parametrize(
    ("T", "letters"),
    [
        ((3, 2, 2), "abcd"),
        ((0, 2, 0), "abcd"),
        ((0, 3, 0), "cd"),
        ((0, 2, 3), "b"),
        ((0, 1, 0), "c"),
        ((0, 3, 3), ""),
    ],
    ids=["next", "next, and older", "one too many", "another is unknown", "a second time", "both"],
)
def test_each_guard_accepts_the_expected_vectors(T: Vector, letters: str) -> None:
    """`letters` lists the variants of the guard that deliver a message of P2 with the vector T."""
    assert "".join(letter for letter in "abcd" if BSS(guard=letter).receive(STATE, copy_of(2, T))) == letters


def test_a_delivery_counts_for_its_sender_and_under_bss_2b_for_the_receiver() -> None:
    step = single_step(BSS().receive(STATE, copy_of(2, (1, 2, 1))))
    assert (step.state, len(step.delivered)) == (BSSState(1, (3, 2, 2)), 1)
    assert single_step(BSS(ticks="b").receive(STATE, copy_of(2, (1, 2, 1)))).state == BSSState(1, (4, 2, 2))


def test_an_own_copy_changes_nothing_unless_it_is_treated_like_other_copies() -> None:
    """P1 has sent three messages and receives its own second one. Under BSS-1b that sets its count back; under BSS-1c
    the copy fails the guard."""
    own = copy_of(1, (2, 0, 0))
    assert single_step(BSS().receive(STATE, own)).state == STATE
    assert single_step(BSS(own_copy="b").receive(STATE, own)).state == BSSState(1, (2, 1, 2))
    assert BSS(own_copy="c").receive(STATE, own) is None
    assert single_step(BSS(ticks="b").receive(STATE, own)).state == STATE


def test_control_is_a_vector_of_4_byte_counters() -> None:
    assert (BSS().control_units(copy_of(2, (0, 1, 0))), BSS().control_bytes(copy_of(2, (0, 1, 0)))) == (3, 12)
