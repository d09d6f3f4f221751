"""Tests of causal separators, where each zone of processes orders its own messages and gateways forward between zones,
under the readings RV-1. Single steps are checked by hand, and small bounds with the reference explorer.

A gateway is a process in several zones. `connected` (RV-1) selects an acyclic layout with single gateways (a), a cycle
of zones (b), direct messages between zones (c), two gateways between the same zones (d), or forwarding on arrival
instead of on delivery (e). `inner` selects the algorithm within a zone: Kshemkalyani and Singhal's KS (a), or the
matrix algorithm RST (b). A packet's `ahead` holds the destinations that it must still reach.
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Sets, Step
from precede.models.ks import KS
from precede.models.rst import RST
from precede.models.separators import Separators, ZonedControl, routes
from tests.common.oracles.reference_explorer import explored

ZERO = ((0, 0), (0, 0))


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def sets(*groups: set[int]) -> Sets:
    return tuple(map(frozenset, groups))


CHAIN = sets({1, 2}, {2, 3}, {3, 4})
LEFT, MIDDLE, RIGHT = CHAIN


@pytest.mark.parametrize(
    ("letter", "processes", "zones"),
    [
        ("a", 2, [{1, 2}]),
        ("a", 3, [{1, 2}, {2, 3}]),
        ("a", 4, [{1, 2}, {2, 3, 4}]),
        ("a", 5, [{1, 2, 3}, {3, 4, 5}]),
        ("b", 3, [{1, 2}, {2, 3}, {3, 1}]),
        ("b", 4, [{1, 2}, {2, 3}, {3, 4}, {4, 1}]),
        ("d", 4, [{1, 2, 3}, {2, 3, 4}]),
    ],
)
def test_each_reading_has_its_default_zones_unless_zones_are_given(
    letter: str, processes: int, zones: list[set[int]]
) -> None:
    assert list(Separators(connected=letter).orderings(processes)) == zones
    assert list(Separators(sets({3, 1}), letter).orderings(processes)) == [{1, 3}]


def test_a_message_goes_by_the_gateway_nearest_to_its_destination() -> None:
    assert routes(CHAIN, 1) == {2: (LEFT, 2), 3: (LEFT, 2), 4: (LEFT, 2)}
    assert routes(CHAIN, 2) == {1: (LEFT, 1), 3: (MIDDLE, 3), 4: (MIDDLE, 3)}
    two_gateways = sets({1, 2, 3}, {2, 3, 4})
    assert routes(two_gateways, 1) == {p: (two_gateways[0], hop) for p, hop in {2: 2, 3: 3, 4: 2}.items()}
    assert routes(two_gateways, 2)[3] == (two_gateways[0], 3)


def test_members_are_numbered_in_their_zone_and_know_no_one_else() -> None:
    """Process 3 is member 1 of {3,4} and member 2 of {2,3}."""
    state: Any = Separators(CHAIN).start(3, 4)
    assert [(zone, member.process, member.sent) for zone, member in state.zones] == [
        (MIDDLE, KS().start(2, 2), 0),
        (RIGHT, KS().start(1, 2), 0),
    ]


def test_a_send_is_one_message_in_each_zone_that_it_goes_through() -> None:
    """P2 broadcasts. It sends one message in zone {1,2}, and one in zone {2,3}, to P3, on behalf of P3 and P4."""
    model, message = Separators(CHAIN, inner="b"), Message(2, 1, frozenset({1, 3, 4}))
    step = single_step(model.send(model.start(2, 4), message))
    to_1, to_3 = Message(2, 1, frozenset({1})), Message(1, 1, frozenset({2}))
    assert step.packets == (
        Packet(2, 1, message, ZonedControl(LEFT, to_1, frozenset({1}), ZERO)),
        Packet(2, 3, message, ZonedControl(MIDDLE, to_3, frozenset({3, 4}), ZERO)),
    )
    again = Message(2, 2, frozenset({4}))
    (packet,) = single_step(model.send(step.state, again)).packets
    assert packet == Packet(
        2, 3, again, ZonedControl(MIDDLE, Message(1, 2, frozenset({2})), frozenset({4}), ((0, 1), (0, 0)))
    )


def test_a_gateway_delivers_what_is_for_itself_and_sends_on_the_rest() -> None:
    model = Separators(CHAIN, inner="b")
    for dests, delivers in (frozenset({3, 4}), True), (frozenset({4}), False):
        message = Message(2, 1, dests)
        (packet,) = single_step(model.send(model.start(2, 4), message)).packets
        assert isinstance(packet, Packet) and packet.to == 3
        step = single_step(model.receive(model.start(3, 4), packet))
        assert step.delivered == (message,) * delivers
        on = ZonedControl(RIGHT, Message(1, 1, frozenset({2})), frozenset({4}), ZERO)
        assert step.packets == (Packet(3, 4, message, on),)
        last = single_step(model.receive(model.start(4, 4), Packet(3, 4, message, on)))
        assert (last.delivered, last.packets) == ((message,), ())


def test_each_member_gets_its_own_share_of_the_destinations() -> None:
    """P2 sends one message in zone {1,2,3}. The copy for the gateway P3 is also responsible for P4."""
    model, message = Separators(sets({1, 2, 3}, {3, 4})), Message(2, 1, frozenset({1, 3, 4}))
    packets = single_step(model.send(model.start(2, 4), message)).packets
    copies = [(p.to, p.control.message, set(p.control.ahead)) for p in packets if isinstance(p, Packet)]
    in_zone = Message(2, 1, frozenset({1, 3}))
    assert copies == [(1, in_zone, {1}), (3, in_zone, {3, 4})]


def test_a_copy_that_is_only_for_others_is_not_delivered() -> None:
    """In a cycle of zones, a destination can forward one copy and receive its own by another route."""
    model, message = Separators(CHAIN), Message(2, 1, frozenset({3, 4}))
    (packet,) = single_step(model.send(model.start(2, 4), message)).packets
    assert isinstance(packet, Packet)
    passing = packet._replace(control=packet.control._replace(ahead=frozenset({4})))
    step = single_step(model.receive(model.start(3, 4), passing))
    assert (step.delivered, len(step.packets)) == ((), 1)


def two_messages_via_gateway(letter: str) -> tuple[Separators, Packet, Packet]:
    """Return the model and the packets of two messages from P1 to P3, on their way to the gateway P2."""
    model = Separators(connected=letter)
    first = single_step(model.send(model.start(1, 3), Message(1, 1, frozenset({3}))))
    second = single_step(model.send(first.state, Message(1, 2, frozenset({3}))))
    one_, two = first.packets[0], second.packets[0]
    assert isinstance(one_, Packet) and isinstance(two, Packet)
    return model, one_, two


def test_a_gateway_forwards_in_the_order_of_its_zone() -> None:
    model, first, second = two_messages_via_gateway("a")
    state = model.start(2, 3)
    assert model.receive(state, second) is None
    after = single_step(model.receive(state, first))
    assert [packet.message.number for packet in after.packets if isinstance(packet, Packet)] == [1]
    assert model.receive(after.state, second) is not None


def test_under_rv_1e_a_gateway_forwards_on_arrival() -> None:
    """The gateway forwards a message at once, but still delivers its own messages in the order of the zone."""
    model, first, second = two_messages_via_gateway("e")
    late = single_step(model.receive(model.start(2, 3), second))
    assert [p.message for p in late.packets if isinstance(p, Packet)] == [second.message]
    assert late.state.buffer == {second}
    after = single_step(model.receive(late.state, first))
    assert [p.message for p in after.packets if isinstance(p, Packet)] == [first.message]
    assert (after.delivered, after.state.buffer) == ((), frozenset())

    for_2 = Message(1, 2, frozenset({2}))
    (packet,) = single_step(model.send(single_step(model.send(model.start(1, 3), first.message)).state, for_2)).packets
    waiting = single_step(model.receive(model.start(2, 3), packet))
    assert (waiting.delivered, waiting.packets) == ((), ())
    assert single_step(model.receive(waiting.state, first)).delivered == (for_2,)


def test_a_message_that_bypasses_the_gateways_carries_nothing() -> None:
    """Under RV-1c, P1 reaches P2 through their zone and P3 directly."""
    model, message = Separators(connected="c"), Message(1, 1, frozenset({2, 3}))
    to_2, to_3 = single_step(model.send(model.start(1, 3), message)).packets
    assert to_3 == Packet(1, 3, message, None) and to_2.to == 2
    assert single_step(model.receive(model.start(3, 3), to_3)).delivered == (message,)
    assert (model.control_units(to_3), model.control_bytes(to_3)) == (0, 0)


def test_a_process_in_no_zone_is_not_reached() -> None:
    model = Separators(sets({1, 2}, {3, 4}))
    assert model.send(model.start(1, 4), Message(1, 1, frozenset({2, 3}))) is None
    assert model.send(model.start(1, 4), Message(1, 1, frozenset({2}))) is not None


def test_the_control_information_is_that_of_the_zone() -> None:
    """In a zone of two, RST sends a 2 x 2 matrix and KS its two initial entries: less than for all four processes."""
    for inner, units, size in ("b", 4, 16), ("a", 0, 12):
        model = Separators(CHAIN, inner=inner)
        (packet,) = single_step(model.send(model.start(1, 4), Message(1, 1, frozenset({4})))).packets
        assert isinstance(packet, Packet)
        assert (model.control_units(packet), model.control_bytes(packet)) == (units, size)
        whole = RST() if inner == "b" else KS()
        (packet,) = single_step(whole.send(whole.start(1, 4), Message(1, 1, frozenset({4})))).packets
        assert isinstance(packet, Packet)
        assert whole.control_bytes(packet) > size


TRIANGLE = sets({1, 3}, {1, 4}, {3, 4})
"""Destination groups in which only P1, P3 and P4 exchange messages."""
Verdict = dict[str, int]


def check_claims(model: Separators, **bounds: Any) -> tuple[int, int, Verdict]:
    """Return the numbers of states and transitions, and the counterexample length of each violated claim."""
    found = explored(model, **bounds)
    claimed = {name: length for name, length in found.violated.items() if name in model.claims}
    return len(found.states), found.transitions, claimed


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.parametrize(("inner", "states", "transitions"), [("a", 9752, 17164), ("b", 9205, 16708)])
def test_the_claims_hold_with_three_processes_in_two_zones(inner: str, states: int, transitions: int) -> None:
    assert check_claims(Separators(inner=inner), processes=3, sends=3) == (states, transitions, {})


def test_the_order_of_a_zone_includes_that_of_its_channels() -> None:
    found = {check_claims(Separators(), processes=3, sends=2, channel=channel)[:2] for channel in ("unordered", "fifo")}
    assert found == {(508, 747)}


STAR = sets({1, 2}, {1, 3}, {1, 4})


@pytest.mark.slow("zones2-1912")
@pytest.mark.parametrize(
    ("zones", "states"),
    [pytest.param((), 2647, marks=pytest.mark.slow), pytest.param(CHAIN, 4015, marks=pytest.mark.slow), (STAR, 1912)],
)
def test_the_claims_hold_with_four_processes_in_acyclic_zones(zones: Sets, states: int) -> None:
    found = check_claims(Separators(zones), processes=4, sends=3, dests="groups", groups=TRIANGLE)
    assert (found[0], found[2]) == (states, {})


@pytest.mark.parametrize(
    ("letter", "channel", "length"),
    [("b", "unordered", 4), ("b", "fifo", 4), ("c", "unordered", 3), ("c", "fifo", 4), ("e", "unordered", 4)],
)
def test_cycles_bypasses_and_early_forwarding_violate_causal_order(letter: str, channel: str, length: int) -> None:
    found = check_claims(Separators(connected=letter), processes=3, sends=2, channel=channel)
    assert found[2] == {"CausalOrder": length}


@pytest.mark.parametrize(
    ("letter", "channel", "length"),
    [
        pytest.param("a", "fifo", 0, marks=pytest.mark.slow),
        pytest.param("b", "fifo", 5, marks=pytest.mark.slow),
        ("c", "fifo", 5),
        pytest.param("d", "unordered", 5, marks=pytest.mark.slow),
        pytest.param("d", "fifo", 5, marks=pytest.mark.slow),
        pytest.param("e", "fifo", 6, marks=pytest.mark.slow),
    ],
)
def test_only_acyclic_zones_with_single_gateways_order_three_unicasts(letter: str, channel: str, length: int) -> None:
    """Under b and d, a chain of two messages takes another route than the message that it overtakes. Under e, P3 sends
    to P1, then to P4, and P4 sends to P1; the gateway P2 gets P4's message first and forwards it at once."""
    found = check_claims(
        Separators(connected=letter), processes=4, sends=3, dests="groups", groups=TRIANGLE, channel=channel
    )
    assert found[2] == ({"CausalOrder": length} if length else {})


def test_in_a_zone_of_two_a_gateway_may_forward_on_arrival_if_channels_are_fifo() -> None:
    assert check_claims(Separators(connected="e"), processes=3, sends=2, channel="fifo") == (508, 747, {})


def test_two_gateways_do_no_harm_where_one_zone_is_part_of_the_other() -> None:
    assert check_claims(Separators(connected="d"), processes=3, sends=2) == check_claims(
        Separators(sets({1, 2, 3})), processes=3, sends=2
    )
