"""Tests of Birman-Joseph with acknowledgements: discarding stable messages, retransmission, and forwarding the messages
of a crashed process. Small bounds are checked with the reference explorer.

Each packet piggybacks the earlier messages in the sender's buffer, BUF. A message is stable, and leaves BUF, when all
its destinations are known to have it. `repeats` limits the retransmissions of each message.
"""

from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.models import Message, Packet, Signal, Step
from precede.models.birman_joseph_stable import BirmanJosephStable, BirmanJosephStableState
from tests.common.oracles.reference_explorer import ReferenceExplorer, StateGraph

MODEL = BirmanJosephStable()
TO_3, TO_2, ANSWER = Message(1, 1, frozenset({3})), Message(1, 2, frozenset({2})), Message(2, 1, frozenset({3}))
"""P1 sends to P3, then to P2; P2 delivers that message and sends to P3."""


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def explore_model(model: BirmanJosephStable, **bounds: Any) -> tuple[ReferenceExplorer, StateGraph]:
    naive = ReferenceExplorer(model, Bounds(**bounds))
    return naive, naive.explore(50_000)


def in_buffer(state: BirmanJosephStableState) -> dict[Message, frozenset[int]]:
    return {held.message: held.at for held in state.BUF}


def test_acknowledged_messages_leave_the_senders_buffer() -> None:
    first = single_step(MODEL.send(MODEL.start(1, 3), TO_3))
    received = single_step(MODEL.receive(MODEL.start(3, 3), first.packets[0]))
    assert received.delivered == (TO_3,)
    [ack] = received.packets
    assert (ack.sender, ack.to, [m.message for m in ack.control]) == (3, 1, [TO_3])
    assert isinstance(ack, Signal)
    assert in_buffer(received.state) == {}
    assert in_buffer(first.state) == {TO_3: {1}}
    assert in_buffer(single_step(MODEL.signal(first.state, ack)).state) == {}
    assert single_step(MODEL.receive(received.state, first.packets[0])).delivered == ()


def relay_state_and_packet() -> tuple[Any, Packet]:
    """Return the state of P2 after it has received both messages of P1 in one packet, and that packet."""
    state = single_step(MODEL.send(MODEL.start(1, 3), TO_3)).state
    packet = single_step(MODEL.send(state, TO_2)).packets[0]
    assert isinstance(packet, Packet)
    return single_step(MODEL.receive(MODEL.start(2, 3), packet)).state, packet


def test_a_process_buffers_piggybacked_messages_and_may_retransmit_them() -> None:
    state, packet = relay_state_and_packet()
    assert in_buffer(state) == {TO_3: {1, 2}}
    [again] = MODEL.internal(state)
    assert again.name == "send 1.1 to 3 again"
    assert again.packets == (Packet(2, 3, TO_3, packet.control[:1]),)
    assert list(MODEL.internal(again.state)) == []
    assert [s.name for s in BirmanJosephStable(repeats=2).internal(again.state)] == [again.name]
    assert list(BirmanJosephStable(repeats=0).internal(state)) == []


def test_the_retransmission_record_is_dropped_with_its_message() -> None:
    state, _ = relay_state_and_packet()
    [again] = MODEL.internal(state)
    assert again.state.again == ((1, 1, 3),)
    received = single_step(MODEL.receive(MODEL.start(3, 3), again.packets[0]))
    [ack] = received.packets
    after = single_step(MODEL.signal(again.state, ack)).state
    assert (after.BUF, after.again) == (frozenset(), ())


def test_a_retransmission_piggybacks_only_earlier_messages() -> None:
    """P2 holds 1.1 and sends twice to P3. A retransmission carries the earlier messages, but not the later ones."""
    state, _ = relay_state_and_packet()
    state = single_step(MODEL.send(state, ANSWER)).state
    state = single_step(MODEL.send(state, Message(2, 2, frozenset({3})))).state
    contained = {s.name: [m.message[:2] for m in s.packets[0].control] for s in MODEL.internal(state)}
    assert contained == {
        "send 1.1 to 3 again": [(1, 1)],
        "send 2.1 to 3 again": [(1, 1), (2, 1)],
        "send 2.2 to 3 again": [(1, 1), (2, 1), (2, 2)],
    }


def test_discarded_messages_still_count_for_the_order() -> None:
    """P1 sends twice to P2 and once to P3, and discards the first two. Its later messages are still sorted last."""
    state, acks = MODEL.start(1, 3), []
    at_2 = MODEL.start(2, 3)
    for number, d in ((1, 2), (2, 2), (3, 3)):
        step = single_step(MODEL.send(state, Message(1, number, frozenset({d}))))
        state = step.state
        if d == 2:
            received = single_step(MODEL.receive(at_2, step.packets[0]))
            at_2, acks = received.state, [*acks, *received.packets]
    for ack in acks:
        assert isinstance(ack, Signal)
        state = single_step(MODEL.signal(state, ack)).state
    assert [held.id for held in state.BUF] == [(1, 3)]
    before_last = single_step(MODEL.send(state, Message(1, 4, frozenset({3}))))
    last = single_step(MODEL.send(before_last.state, Message(1, 5, frozenset({3}))))
    assert [m.message.number for m in last.packets[0].control] == [3, 4, 5]
    third, fourth, _ = last.packets[0].control
    assert third.before < fourth.before


def test_a_survivor_passes_on_what_a_crashed_process_sent() -> None:
    """P1's packet to P3 never arrives. P2 got that message piggybacked on another, and retransmits it to P3."""
    state, _ = relay_state_and_packet()
    [again] = MODEL.internal(state)
    assert single_step(MODEL.receive(MODEL.start(3, 3), again.packets[0])).delivered == (TO_3,)


def test_a_piggybacked_message_costs_one_unit_and_8_bytes() -> None:
    _, packet = relay_state_and_packet()
    assert (MODEL.control_units(packet), MODEL.control_bytes(packet)) == (1, 8)


@pytest.mark.parametrize(
    ("repeats", "bound", "states", "shortest"),
    [
        pytest.param(0, {"sends": 2}, 2_383, {}, marks=pytest.mark.slow),
        pytest.param(0, {"sends": 2, "dests": "unicast", "losses": 1}, 733, {"Delivery": 2}, marks=pytest.mark.slow),
        pytest.param(1, {"sends": 2, "dests": "unicast"}, 3_745, {}, marks=pytest.mark.slow),
        (1, {"sends": 2, "processes": 2, "losses": 1}, 838, {}),
        (1, {"sends": 2, "processes": 2, "duplicates": 1}, 1_578, {}),
        (1, {"sends": 1, "processes": 2, "losses": 2}, 33, {"Delivery": 4}),
        (2, {"sends": 1, "processes": 2, "losses": 2}, 67, {}),
    ],
    ids=str,
)
def test_each_retransmission_repairs_one_loss(
    repeats: int, bound: dict[str, Any], states: int, shortest: dict[str, int]
) -> None:
    _, found = explore_model(BirmanJosephStable(repeats=repeats), **bound)
    assert (len(found.states), found.violated) == (states, shortest)


def count_disagreements(naive: ReferenceExplorer, found: StateGraph) -> tuple[int, int]:
    """Return the number of quiescent states, and of those in which a survivor lacks a message that another knows."""
    stuck = [g for g in found.states if not naive.moves(g)]
    lacking = 0
    for state in stuck:
        up = {p for p, local in enumerate(state.locals, 1) if local.state != "down"}
        known = {s for p in up for s in state.locals[p - 1].past.sent}
        lacking += any(
            s.id not in state.locals[d - 1].past.delivered_at(d) for s in known for d in s.message.dests & up
        )
    return len(stuck), lacking


@pytest.mark.slow
def test_all_survivors_get_a_message_that_one_survivor_knows() -> None:
    """Explore one broadcast with a loss and a crash. The survivors always agree only if they may retransmit."""
    bounds = {"sends": 1, "dests": "broadcast", "losses": 1, "crashes": 1}
    naive, found = explore_model(BirmanJosephStable(repeats=0), **bounds)
    assert (count_disagreements(naive, found), found.violated) == ((100, 30), {"Delivery": 3})
    naive, found = explore_model(BirmanJosephStable(), **bounds)
    assert (count_disagreements(naive, found), found.violated) == ((328, 0), {})
    assert len(found.states) == 18_160


def test_where_no_survivor_knows_of_a_message_it_is_gone() -> None:
    """The only packet is lost and its sender crashes, so the message is never delivered."""
    _, found = explore_model(MODEL, processes=2, sends=1, losses=1, crashes=1)
    assert found.violated == {"Delivery": 3}
