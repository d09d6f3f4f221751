"""Tests of KS with sequence numbers on each channel (readings KS-31, KS-1c). They only put arrivals in FIFO order.

KS is Kshemkalyani and Singhal's algorithm. Under KS-31b a packet arrives in sequence and may then wait in a buffer.
Under KS-31c it stays in the network until it is both in sequence and deliverable.
"""

from collections.abc import Iterable
from typing import Any

import pytest

from precede.models import Message, Step
from precede.models.ks_sequence import KSSequence
from tests.common.oracles.reference_explorer import explored


def as_step_list(steps: Step | Iterable[Step] | None) -> list[Step]:
    return [] if steps is None else [steps] if isinstance(steps, Step) else list(steps)


def send_three_messages(model: KSSequence) -> list[Any]:
    """Let P1 send to {2,3}, {3} and {2,3}, and return the five packets."""
    state, copies = model.start(1, 3), []
    for number, dests in enumerate([{2, 3}, {3}, {2, 3}], 1):
        (step,) = as_step_list(model.send(state, Message(1, number, frozenset(dests))))
        state = step.state
        copies += step.packets
    return copies


def test_each_channel_is_numbered() -> None:
    numbers = [(copy.message.number, copy.to, copy.control.seq) for copy in send_three_messages(KSSequence())]
    assert numbers == [(1, 2, 1), (1, 3, 1), (2, 3, 2), (3, 2, 2), (3, 3, 3)]
    assert KSSequence().control_bytes(send_three_messages(KSSequence())[0]) == 3 * 6 + 4


@pytest.mark.parametrize("letter", "bc")
def test_a_copy_is_taken_in_sequence(letter: str) -> None:
    model = KSSequence(in_sequence=letter)
    first, second = [copy for copy in send_three_messages(model) if copy.to == 2]
    state = model.start(2, 3)
    assert as_step_list(model.receive(state, second)) == []
    (step,) = as_step_list(model.receive(state, first))
    assert (step.delivered, step.state.last) == ((first.message,), (1, 0, 0))  # type: ignore[attr-defined]
    (step,) = as_step_list(model.receive(step.state, second))
    assert (step.delivered, step.state.last) == ((second.message,), (2, 0, 0))  # type: ignore[attr-defined]


@pytest.mark.parametrize("letter", "bc")
def test_a_copy_in_sequence_that_waits_for_another_sender_arrives_only_with_b(letter: str) -> None:
    model = KSSequence(in_sequence=letter)
    (copy,) = [copy for copy in send_three_messages(model) if copy.to == 2 and copy.control.seq == 1]
    copy = copy._replace(control=copy.control._replace(O_M=frozenset({((3, 1), frozenset({2}))})))
    steps = as_step_list(model.receive(model.start(2, 3), copy))
    assert [(step.delivered, step.state.last) for step in steps] == ([((), (1, 0, 0))] if letter == "b" else [])  # type: ignore[attr-defined]


@pytest.mark.slow
@pytest.mark.parametrize(("letter", "counts"), [("b", (10521, 21750)), ("c", (8757, 17634))])
def test_sequence_numbers_only_order_arrivals(letter: str, counts: tuple[int, int]) -> None:
    """With three multicasts on unordered channels, KS-31b has the counts of KS with a buffer on FIFO channels, and
    KS-31c those of plain KS."""
    found = explored(KSSequence(in_sequence=letter))
    assert (len(found.states), found.transitions, found.violated) == (*counts, {})
