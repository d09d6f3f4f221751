"""Tests of BSS with Singhal and Kshemkalyani's differential vector clocks, where packets carry only changed entries.

The readings SK-1 (which events count) and SK-2 (when a vector is rebuilt) are checked by hand and with the reference
explorer.

BSS is the vector-clock broadcast of Birman, Schiper and Stephenson. V is the vector clock, and c counts events: sends
and deliveries (SK-1a), or only sends (b). LS holds the value of c at the last send to each process, and LU at the last
update of each entry. T holds each sender's full vector, rebuilt on arrival (SK-2a) or on delivery (b).
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Step
from precede.models.differential_clocks import DifferentialClocks, DifferentialClocksState
from tests.common.oracles.reference_explorer import explored

ZERO = (0, 0, 0)
NOTHING = frozenset[tuple[Message, tuple[int, ...]]]()
STATE = DifferentialClocksState(1, (3, 1, 2), 6, (0, 4, 4), (4, 2, 6), (ZERO, (0, 1, 0), (1, 1, 2)), NOTHING)
"""P1 after six events: it has sent three messages, the last at event 4, and has delivered three."""


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def copy_of(sender: int, number: int, *entries: tuple[int, int]) -> Packet:
    return Packet(sender, 1, Message(sender, number, frozenset({1, 2, 3}) - {sender}), frozenset(entries))


def test_a_copy_carries_what_has_changed_since_the_last_copy_to_its_destination() -> None:
    state = STATE._replace(LS=(0, 4, 1))
    step = single_step(DifferentialClocks().send(state, Message(1, 4, frozenset({2, 3}))))
    assert {packet.to: packet.control for packet in step.packets} == {
        2: {(1, 4), (3, 2)},
        3: {(1, 4), (2, 1), (3, 2)},
    }
    assert step.state == state._replace(V=(4, 1, 2), c=7, LS=(0, 7, 7), LU=(7, 2, 6))


def test_sk_2a_rebuilds_the_vector_at_the_arrival_and_delivers_later() -> None:
    packet = copy_of(3, 3, (3, 3))
    step = single_step(DifferentialClocks().receive(STATE, packet))
    assert step == Step(
        STATE._replace(T=(ZERO, (0, 1, 0), (1, 1, 3)), waiting=frozenset({(packet.message, (1, 1, 3))}))
    )
    [delivery] = DifferentialClocks().internal(step.state)
    assert (delivery.name, delivery.delivered) == ("deliver 3.3", (packet.message,))
    assert delivery.state == step.state._replace(V=(3, 1, 3), c=7, LU=(4, 2, 7), waiting=NOTHING)


def test_sk_2b_rebuilds_the_vector_at_the_delivery() -> None:
    model = DifferentialClocks(rebuilt="b")
    step = single_step(model.receive(STATE, copy_of(3, 3, (3, 3))))
    assert (step.state.V, step.state.T[2], len(step.delivered)) == ((3, 1, 3), (1, 1, 3), 1)
    assert model.receive(STATE, copy_of(3, 4, (3, 4))) is None
    assert model.receive(STATE, copy_of(3, 3, (3, 3), (2, 2))) is None


def test_sk_1b_misses_entries_changed_by_deliveries() -> None:
    model = DifferentialClocks(counter="b", rebuilt="b")
    after = single_step(model.receive(model.start(1, 3), copy_of(3, 1, (3, 1)))).state
    assert (after.c, after.LU) == (0, ZERO)
    [packet, _] = single_step(model.send(after, Message(1, 1, frozenset({2, 3})))).packets
    assert packet.control == {(1, 1)}


def test_the_own_copy_is_delivered_and_changes_nothing() -> None:
    assert single_step(DifferentialClocks().receive(STATE, copy_of(1, 3, (1, 3)))).state == STATE


def test_control_is_6_bytes_a_pair() -> None:
    copy = copy_of(3, 3, (3, 3), (2, 2))
    assert (DifferentialClocks().control_units(copy), DifferentialClocks().control_bytes(copy)) == (2, 12)


@pytest.mark.slow("ba-bound5-counts5-shortest5")
@pytest.mark.parametrize(
    ("letters", "bound", "counts", "shortest"),
    [
        pytest.param("aa", {"sends": 3}, (8_606, 25_962), {}, marks=pytest.mark.slow),
        ("aa", {"sends": 2, "channel": "unordered"}, (724, 1_632), {}),
        ("aa", {"sends": 3, "processes": 2, "channel": "unordered"}, (248, 392), {}),
        pytest.param("ab", {"sends": 3}, (1_401, 2_898), {}, marks=pytest.mark.slow),
        pytest.param("ab", {"sends": 3, "channel": "unordered"}, (1_401, 2_898), {}, marks=pytest.mark.slow),
        ("ba", {"sends": 2}, (541, 1_308), {"CausalOrder": 6}),
        ("bb", {"sends": 2}, (136, 255), {"CausalOrder": 4}),
        ("bb", {"sends": 2, "channel": "unordered"}, (136, 255), {"CausalOrder": 4}),
    ],
)
def test_broadcasts_keep_causal_order_unless_only_sends_are_counted(
    letters: str, bound: dict[str, Any], counts: tuple[int, int], shortest: dict[str, int]
) -> None:
    """`letters` gives the variants of SK-1 and SK-2. Rebuilding on delivery needs no FIFO channels, because the
    sender's previous message has been delivered by then."""
    found = explored(DifferentialClocks(*letters), **bound)
    assert ((len(found.states), found.transitions), found.violated) == (counts, shortest)


def test_without_fifo_vectors_rebuilt_on_arrival_can_deadlock() -> None:
    """P1 broadcasts 1.1, delivers P2's answer 2.1, and broadcasts 1.2. At P3, 1.2 arrives first, so the vector rebuilt
    for 1.1 wrongly includes 2.1. Then 1.1 and 2.1 wait for each other."""
    model = DifferentialClocks()
    states = {p: model.start(p, 3) for p in (1, 2, 3)}

    def broadcast(p: int, number: int) -> dict[int, Any]:
        step = single_step(model.send(states[p], Message(p, number, frozenset({1, 2, 3} - {p}))))
        states[p] = step.state
        return {packet.to: packet for packet in step.packets}

    def arrive(packet: Packet) -> None:
        states[packet.to] = single_step(model.receive(states[packet.to], packet)).state

    def deliver(p: int) -> None:
        [step] = model.internal(states[p])
        states[p] = step.state

    first = broadcast(1, 1)
    arrive(first[2])
    deliver(2)
    answer = broadcast(2, 1)
    arrive(answer[1])
    deliver(1)
    second = broadcast(1, 2)
    for packet in (second[3], first[3], answer[3]):
        arrive(packet)
    assert list(model.internal(states[3])) == []
    assert {(m.sender, m.number): T for m, T in states[3].waiting} == {
        (1, 1): (1, 1, 0),
        (1, 2): (2, 1, 0),
        (2, 1): (1, 1, 0),
    }


@pytest.mark.slow
def test_without_fifo_causal_order_still_holds() -> None:
    """Causal order holds: the sender's own component is on every copy, so its messages are delivered in turn."""
    found = explored(DifferentialClocks(), channel="unordered")
    assert (len(found.states), found.violated) == (19_205, {"NoNeedlessDelay": 7, "Delivery": 12})
