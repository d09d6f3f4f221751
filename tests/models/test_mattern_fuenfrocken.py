"""Tests of Mattern and Fuenfrocken's protocol, which orders unicasts with buffers and acknowledgements alone;
multicasts also need a release signal. Small bounds are checked with the reference explorer.

A sender queues messages in OUT and transmits the next only when the previous one is acknowledged. A receiver queues
them in IN. The three letters of `readings` say: whether the application takes the head of IN (a) or any message (b);
whether a multicast is refused (a), sent as successive unicasts (b), sent at once (c), or held at the receivers until
the sender releases it (d); and whether a message is acknowledged on arrival (a) or on delivery (b).
"""

from functools import cache
from typing import Any

import pytest

from precede.models import Message, Packet, Signal, Step, Steps
from precede.models.mattern_fuenfrocken import ACKNOWLEDGE, RELEASE, MatternFuenfrocken, MFState
from tests.common.oracles.reference_explorer import ReferenceState, StateGraph, Transit, explored

TO_2, TO_3 = Message(1, 1, frozenset({2})), Message(1, 2, frozenset({3}))
BOTH = Message(1, 1, frozenset({2, 3}))


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def acknowledgement(sender: int, to: int, number: int) -> Signal:
    return Signal(sender, to, (ACKNOWLEDGE, number))


def test_the_application_never_waits_and_the_transport_waits_for_the_acknowledgement() -> None:
    model = MatternFuenfrocken()
    first = single_step(model.send(model.start(1, 3), TO_2))
    assert first.packets == (Packet(1, 2, TO_2, None),)
    second = single_step(model.send(first.state, TO_3))
    assert second.packets == ()
    assert [message for message, _ in second.state.OUT] == [TO_2, TO_3]
    third = single_step(model.signal(second.state, acknowledgement(2, 1, 1)))
    assert third.packets == (Packet(1, 3, TO_3, None),)
    assert third.state == MFState(1, ((TO_3, TO_3.dests),), TO_3.dests)
    assert single_step(model.signal(third.state, acknowledgement(3, 1, 2))) == Step(MFState(1))


@pytest.mark.parametrize("letter", ["a", "b"])
def test_a_message_is_acknowledged_on_arrival_or_on_delivery(letter: str) -> None:
    model = MatternFuenfrocken(acknowledged=letter)
    arrival = single_step(model.receive(MFState(2), Packet(1, 2, TO_2, None)))
    (delivery,) = model.internal(arrival.state)
    assert (arrival.state.IN, arrival.delivered, delivery.delivered) == ((TO_2,), (), (TO_2,))
    sent = (acknowledgement(2, 1, 1),)
    assert (arrival.packets, delivery.packets) == ((sent, ()) if letter == "a" else ((), sent))
    assert delivery.name == "take message 1 of 1 from IN"


@pytest.mark.parametrize(("letter", "taken"), [("a", [TO_2]), ("b", [TO_2, BOTH])])
def test_the_application_takes_the_head_of_the_queue_or_any_message(letter: str, taken: list[Message]) -> None:
    steps = list(MatternFuenfrocken(taken=letter).internal(MFState(2, IN=(TO_2, BOTH))))
    assert [step.delivered for step in steps] == [(message,) for message in taken]
    assert list(MatternFuenfrocken(taken=letter).internal(MFState(2))) == []


def test_a_multicast_is_refused_sent_in_turn_or_sent_at_once() -> None:
    assert MatternFuenfrocken().send(MFState(1), BOTH) is None
    in_turn = single_step(MatternFuenfrocken(multicast="b").send(MFState(1), BOTH))
    assert [packet.to for packet in in_turn.packets] == [2]
    assert [set(part) for _, part in in_turn.state.OUT] == [{2}, {3}]
    at_once = single_step(MatternFuenfrocken(multicast="c").send(MFState(1), BOTH))
    assert [packet.to for packet in at_once.packets] == [2, 3]
    half = single_step(MatternFuenfrocken(multicast="c").signal(at_once.state, acknowledgement(2, 1, 1))).state
    assert (half.waiting, len(half.OUT)) == ({3}, 1)


def test_a_held_message_is_released_when_all_copies_have_arrived() -> None:
    model = MatternFuenfrocken(multicast="d")
    sent = single_step(model.send(MFState(1), BOTH)).state
    held = single_step(model.receive(MFState(2), Packet(1, 2, BOTH, None))).state
    assert list(model.internal(held)) == []
    first = single_step(model.signal(sent, acknowledgement(3, 1, 1)))
    assert first.packets == ()
    second = single_step(model.signal(first.state, acknowledgement(2, 1, 1)))
    assert second.packets == (Signal(1, 2, (RELEASE, 1)), Signal(1, 3, (RELEASE, 1)))
    (delivery,) = model.internal(single_step(model.signal(held, Signal(1, 2, (RELEASE, 1)))).state)
    assert delivery.delivered == (BOTH,)


def test_a_packet_carries_nothing() -> None:
    packet = Packet(1, 2, TO_2, None)
    assert (MatternFuenfrocken().control_units(packet), MatternFuenfrocken().control_bytes(packet)) == (0, 0)


@cache
def explore_three_unicasts(readings: str = "aaa") -> StateGraph:
    return explored(MatternFuenfrocken(*readings), sends=3)


@pytest.mark.sample(2)
@pytest.mark.slow("aab-5082-10542-violated2")
@pytest.mark.parametrize(
    ("readings", "states", "transitions", "violated"),
    [
        pytest.param("aaa", 9359, 24_174, {"NoNeedlessDelay": 4}, marks=pytest.mark.slow),
        pytest.param("baa", 10_139, 27_312, {"CausalOrder": 6}, marks=pytest.mark.slow),
        ("aab", 5082, 10_542, {"NoNeedlessDelay": 4}),
        pytest.param("bab", 5082, 10_680, {}, marks=pytest.mark.slow),
    ],
)
def test_unicasts_are_ordered_unless_an_early_acknowledged_queue_is_read_out_of_order(
    readings: str, states: int, transitions: int, violated: dict[str, int]
) -> None:
    found = explore_three_unicasts(readings)
    assert (len(found.states), found.transitions, found.violated) == (states, transitions, violated)


@pytest.mark.sample(2)
@pytest.mark.parametrize(
    ("readings", "states", "violated"),
    [
        pytest.param("aba", 3334, {"CausalOrder": 6, "NoNeedlessDelay": 4}, marks=pytest.mark.slow),
        pytest.param("aca", 7900, {"CausalOrder": 6, "NoNeedlessDelay": 4}, marks=pytest.mark.slow),
        pytest.param("ada", 4600, {"NoNeedlessDelay": 2}, marks=pytest.mark.slow),
        pytest.param("bda", 4828, {"CausalOrder": 8, "NoNeedlessDelay": 2}, marks=pytest.mark.slow),
        ("adb", 316, {"Delivery": 2, "NoNeedlessDelay": 2}),
    ],
)
def test_multicasts_are_ordered_only_if_held_until_released(
    readings: str, states: int, violated: dict[str, int]
) -> None:
    found = explored(MatternFuenfrocken(*readings), sends=2, dests="multicast")
    assert (len(found.states), found.violated) == (states, violated)


def in_transit(state: ReferenceState) -> list[Transit]:
    return [transit for transit, _ in state.network]  # type: ignore[misc]


@pytest.mark.slow
def test_no_sender_has_more_than_one_message_without_acknowledgement() -> None:
    """For each sender, at most one packet or acknowledgement is in transit (claim C-B-2)."""
    most = 0
    for state in explore_three_unicasts().states:
        for p in (1, 2, 3):
            own = [t for t in in_transit(state) if p == (t.packet.sender if t.sent else t.packet.to)]
            most = max(most, len(own))
    assert most == 1


def has_arrived(state: ReferenceState, message: Message) -> bool:
    (d,) = message.dests
    there: Any = state.locals[d - 1]
    return (message.sender, message.number) in there.past.delivered_at(d) or message in there.state.IN


@pytest.mark.slow
def test_transmission_waits_for_arrival_but_not_delivery_of_earlier_messages() -> None:
    """Let M causally precede M'. M has always arrived when M' is transmitted, but perhaps not when the application
    sends M', and M may still be undelivered. Kshemkalyani and Singhal (Section 7.1) say instead that M is delivered
    before M' is sent (KS-28)."""
    late_delivery = late_arrival = False
    for state in explore_three_unicasts().states:
        for sent in (t.sent for t in in_transit(state) if t.sent):
            for earlier in sent.past.sent:
                assert has_arrived(state, earlier.message)
                late_delivery |= any(
                    (earlier.id, d) not in state.locals[d - 1].past.delivered for d in earlier.message.dests
                )
        for sent in (s for local in state.locals for s in local.past.sent):
            late_arrival |= any(not has_arrived(state, earlier.message) for earlier in sent.past.sent)
    assert late_delivery and late_arrival


@pytest.mark.slow("unordered-8")
@pytest.mark.parametrize(("channel", "shortest"), [("unordered", 8), pytest.param("fifo", 12, marks=pytest.mark.slow)])
def test_a_released_message_must_keep_the_place_of_its_arrival(channel: str, shortest: int) -> None:
    """A mutant that queues a message when it is released, instead of when it arrives, violates causal order."""

    class PlacedAtRelease(MatternFuenfrocken):
        def signal(self, state: MFState, signal: Signal) -> Steps:
            step = single_step(super().signal(state, signal))
            kind, number = signal.control
            if kind != RELEASE:
                return step
            IN, held = state.IN, step.state.held
            ready = tuple(m for m in IN if (m.sender, m.number) not in state.held)
            released = tuple(m for m in IN if (m.sender, m.number) == (signal.sender, number))
            waiting = tuple(m for m in IN if (m.sender, m.number) in held)
            return step._replace(state=step.state._replace(IN=ready + released + waiting))

    found = explored(PlacedAtRelease(multicast="d"), sends=2, dests="multicast", channel=channel)
    assert found.violated["CausalOrder"] == shortest
