"""Tests of the Birman-Joseph model, which piggybacks earlier messages on each packet: single steps, the readings of
which messages to piggyback (BJ-1), and small explorations with faults by the reference explorer.

BUF is the buffer of known messages, each with the processes known to have it. Besides its own message, a packet to d
carries from BUF: all that d may lack (BJ-1a), those addressed to d (b), those not yet sent to d (c), or those addressed
and not yet sent to d (d).
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Step
from precede.models.birman_joseph import BirmanJoseph, BirmanJosephState, Held, Ids, Labelled
from tests.common.oracles.reference_explorer import explored

NONE: Ids = frozenset()
TO_3, TO_2, ANSWER = Message(1, 1, frozenset({3})), Message(1, 2, frozenset({2})), Message(2, 1, frozenset({3}))
"""The triangle: P1 sends to P3, then to P2; P2 delivers that message and sends to P3."""
A, B = Labelled(TO_3, NONE), Labelled(TO_2, frozenset({(1, 1)}))
C = Labelled(ANSWER, frozenset({(1, 1), (1, 2)}))


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def run_triangle(model: BirmanJoseph) -> tuple[dict[int, Any], list[Packet]]:
    """Send the three messages of the triangle. Return the states of P1 and P2, and the three packets."""
    first = single_step(model.send(model.start(1, 3), TO_3))
    second = single_step(model.send(first.state, TO_2))
    received = single_step(model.receive(model.start(2, 3), second.packets[0]))
    third = single_step(model.send(received.state, ANSWER))
    return {1: second.state, 2: third.state}, [*first.packets, *second.packets, *third.packets]


def test_a_packet_piggybacks_all_causal_predecessors_of_its_message() -> None:
    states, packets = run_triangle(BirmanJoseph())
    assert [(packet.to, packet.control) for packet in packets] == [(3, (A,)), (2, (A, B)), (3, (A, B, C))]
    BUF = {Held(*A, frozenset({1, 2})), Held(*B, frozenset({1, 2})), Held(*C, frozenset({2}))}
    assert states[2] == BirmanJosephState(2, frozenset(BUF), frozenset({(1, 2)}))


@pytest.mark.parametrize(
    ("letter", "contained"),
    [
        ("a", [[A], [A, B], [A, B, C]]),
        ("b", [[A], [B], [C]]),
        ("c", [[A], [A, B], [A, B, C]]),
        ("d", [[A], [B], [C]]),
    ],
)
def test_bj_1_selects_the_piggybacked_messages(letter: str, contained: list[list[Labelled]]) -> None:
    _, packets = run_triangle(BirmanJoseph(carried=letter))
    assert [[m.message for m in packet.control] for packet in packets] == [[m.message for m in c] for c in contained]


@pytest.mark.parametrize(("letter", "contained"), [("a", [TO_3, TO_3]), ("b", [TO_3, TO_3]), ("c", []), ("d", [])])
def test_bj_1_selects_whether_messages_already_sent_are_piggybacked_again(
    letter: str, contained: list[Message]
) -> None:
    model = BirmanJoseph(carried=letter)
    state = single_step(model.send(model.start(1, 3), TO_3)).state
    state = single_step(model.send(state, TO_2)).state
    again = Message(1, 3, frozenset({2, 3}))
    to_2, to_3 = single_step(model.send(state, again)).packets
    assert [m.message for m in to_3.control if m.message in (TO_3, again)] == [*contained[:1], again]
    assert (TO_2 in [m.message for m in to_2.control]) == bool(contained)


def test_everything_addressed_here_is_delivered_in_order_and_once() -> None:
    model = BirmanJoseph()
    _, (to_3, _, answer) = run_triangle(model)
    step = single_step(model.receive(model.start(3, 3), answer))
    assert step.delivered == (TO_3, ANSWER)
    assert {held.labelled for held in step.state.BUF} == {A, B, C}
    for packet in (to_3, answer):
        again = single_step(model.receive(step.state, packet))
        assert again.delivered == ()
        assert again.state.delivered == step.state.delivered


def test_messages_travel_in_causal_order_not_in_that_of_their_senders() -> None:
    """P1 delivers a message of P2 and then sends twice. Its last packet lists P2's message before its own."""
    model = BirmanJoseph()
    of_2 = Message(2, 1, frozenset({1, 3}))
    state = single_step(
        model.receive(model.start(1, 3), single_step(model.send(model.start(2, 3), of_2)).packets[0])
    ).state
    state = single_step(model.send(state, TO_3)).state
    last = Message(1, 2, frozenset({3}))
    [packet] = single_step(model.send(state, last)).packets
    assert [m.message for m in packet.control] == [of_2, TO_3, last]


def test_messages_that_the_destination_has_are_not_piggybacked() -> None:
    """P3 got all three messages from P2, so it knows that P2 has them all and that P1 has its own two."""
    model = BirmanJoseph()
    _, (_, _, answer) = run_triangle(model)
    state = single_step(model.receive(model.start(3, 3), answer)).state
    reply = Message(3, 1, frozenset({1, 2}))
    to_1, to_2 = single_step(model.send(state, reply)).packets
    assert [m.message for m in to_1.control] == [ANSWER, reply]
    assert [m.message for m in to_2.control] == [reply]


def test_facts_and_control_sizes_match_the_buffered_messages() -> None:
    model = BirmanJoseph()
    states, (_, to_2, answer) = run_triangle(model)
    assert model.state_facts(states[2]) == {((1, 1), 3), ((2, 1), 3)}
    assert model.state_facts(states[1]) == {((1, 1), 3), ((1, 2), 2)}
    assert model.packet_facts(answer) == {((1, 1), 3), ((1, 2), 2)}
    assert [(model.control_units(p), model.control_bytes(p)) for p in (to_2, answer)] == [(1, 8), (2, 16)]


CHECKED_PROPERTIES = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Integrity")


@pytest.mark.slow("c-unordered-counts4-shortest4")
@pytest.mark.parametrize(
    ("letter", "channel", "counts", "shortest"),
    [
        pytest.param("a", "unordered", (1_313, 2_382), {}, marks=pytest.mark.slow),
        ("a", "fifo", (1_151, 1_986), {}),
        ("b", "unordered", (1_313, 2_382), {"CausalOrder": 5}),
        pytest.param("b", "fifo", (1_151, 1_986), {"CausalOrder": 5}, marks=pytest.mark.slow),
        ("c", "unordered", (1_337, 2_394), {"CausalOrder": 3}),
        pytest.param("c", "fifo", (1_151, 1_986), {}, marks=pytest.mark.slow),
        pytest.param("d", "unordered", (1_337, 2_394), {"CausalOrder": 3}, marks=pytest.mark.slow),
        ("d", "fifo", (1_151, 1_986), {"CausalOrder": 5}),
    ],
)
def test_only_messages_already_sent_on_a_fifo_channel_may_be_omitted(
    letter: str, channel: str, counts: tuple[int, int], shortest: dict[str, int]
) -> None:
    """BJ-1a always keeps causal order, BJ-1c only on FIFO channels, and the other variants never."""
    found = explored(BirmanJoseph(carried=letter), dests="unicast", channel=channel)
    assert (len(found.states), found.transitions) == counts
    assert {name: steps for name, steps in found.violated.items() if name in CHECKED_PROPERTIES} == shortest


@pytest.mark.parametrize(
    ("letter", "faults", "shortest"),
    [
        pytest.param("a", {"duplicates": 1}, {}, marks=pytest.mark.slow),
        pytest.param("a", {"crashes": 1}, {}, marks=pytest.mark.slow),
        ("a", {"losses": 1}, {"Delivery": 2}),
        pytest.param("a", {"losses": 1, "crashes": 1}, {"Delivery": 2}, marks=pytest.mark.slow),
        pytest.param("c", {"duplicates": 1}, {}, marks=pytest.mark.slow),
        pytest.param("c", {"crashes": 1}, {}, marks=pytest.mark.slow),
        pytest.param("c", {"losses": 1}, {"Delivery": 2, "CausalOrder": 4}, marks=pytest.mark.slow),
    ],
)
def test_a_loss_breaks_causal_order_only_if_sent_messages_are_omitted(
    letter: str, faults: dict[str, int], shortest: dict[str, int]
) -> None:
    """A lost message may never be delivered. Under BJ-1a its successors carry it, so they cannot overtake it."""
    found = explored(BirmanJoseph(carried=letter), sends=2, channel="fifo", **faults)
    assert {name: steps for name, steps in found.violated.items() if name in CHECKED_PROPERTIES} == shortest
