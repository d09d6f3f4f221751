"""Tests of multicast serialised by a token. One (sender, number) pair per destination suffices, if the token carries
the pairs. Small bounds are checked with the reference explorer.

The vector `last` names the latest message to each process, and SR holds the last number delivered from each sender.
`vector` (KS-26) says whose vector is attached: the sender's own (a); one passed with the token and changed only by
sends (b); or that one, also changed by deliveries (c). `own_copy` says when a sender delivers its own copy: at the send
(x), after the attached message (y), or like any other copy (z).
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Signal, Step
from precede.models.serialised_multicast import NONE, SerialisedMulticast, SerialisedMulticastState
from tests.common.fixtures.starvation import starving_states
from tests.common.oracles.reference_explorer import explored

EMPTY = frozenset[Packet]()
LAST = ((3, 1), (3, 2), (1, 1), (1, 1))
HOLDER = SerialisedMulticastState(1, True, (1, 0, 1, 0), LAST, EMPTY)
"""Process 1 of 4 has the token."""


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def test_a_multicast_carries_the_vector_and_replaces_the_entries_of_its_destinations() -> None:
    message = Message(1, 2, frozenset({2, 3}))
    assert SerialisedMulticast().send(HOLDER._replace(holds=False), message) is None
    step = single_step(SerialisedMulticast().send(HOLDER, message))
    assert step.packets == (Packet(1, 2, message, LAST), Packet(1, 3, message, LAST))
    assert step.state == HOLDER._replace(last=((3, 1), (1, 2), (1, 2), (1, 1)))


def test_control_is_a_pair_for_each_process() -> None:
    packet = Packet(2, 1, Message(2, 1, frozenset({1})), LAST)
    assert (SerialisedMulticast().control_units(packet), SerialisedMulticast().control_bytes(packet)) == (4, 24)


def test_a_copy_waits_for_the_entry_of_its_destination_alone() -> None:
    packet = Packet(2, 1, Message(2, 1, frozenset({1, 4})), LAST)
    model = SerialisedMulticast()
    assert model.receive(HOLDER._replace(SR=(1, 0, 0, 0)), packet) is None
    step = single_step(model.receive(HOLDER, packet))
    assert (step.state.SR, step.delivered) == ((1, 1, 1, 0), (packet.message,))


@pytest.mark.parametrize(
    ("letter", "at_holder", "elsewhere"), [("a", True, True), ("b", False, False), ("c", True, False)]
)
def test_ks_26_decides_whether_a_delivery_updates_the_vector(letter: str, at_holder: bool, elsewhere: bool) -> None:
    packet = Packet(2, 1, Message(2, 1, frozenset({1, 4})), (NONE,) * 4)
    new = ((2, 1), (3, 2), (1, 1), (2, 1))
    for holds, replaces in ((True, at_holder), (False, elsewhere)):
        step = single_step(SerialisedMulticast(vector=letter).receive(HOLDER._replace(holds=holds), packet))
        assert step.state.last == (new if replaces else LAST)


@pytest.mark.parametrize(("letter", "token", "kept"), [("a", (NONE,) * 4, LAST), ("b", LAST, (NONE,) * 4)])
def test_the_token_carries_the_vector_under_ks_26b_but_not_ks_26a(letter: str, token: object, kept: object) -> None:
    model = SerialisedMulticast(vector=letter)
    steps = list(model.internal(HOLDER))
    assert [step.packets for step in steps] == [(Signal(1, d, token),) for d in (2, 3, 4)]
    without = steps[0].state
    assert without == HOLDER._replace(holds=False, last=kept)
    assert list(model.internal(without)) == []
    other = ((4, 4),) * 4
    taken = single_step(model.signal(without, Signal(2, 1, other))).state
    assert taken == HOLDER._replace(last=kept if letter == "a" else other)


@pytest.mark.slow("a-4599-11703-violated0")
@pytest.mark.parametrize(
    ("letter", "states", "transitions", "violated"),
    [
        ("a", 4599, 11_703, {}),
        pytest.param("b", 5463, 13_989, {"NoNeedlessDelay": 4}, marks=pytest.mark.slow),
        pytest.param("c", 7515, 19_155, {"NoNeedlessDelay": 4}, marks=pytest.mark.slow),
    ],
)
def test_every_reading_orders_two_multicasts(
    letter: str, states: int, transitions: int, violated: dict[str, int]
) -> None:
    found = explored(SerialisedMulticast(vector=letter), sends=2)
    assert (len(found.states), found.transitions, found.violated) == (states, transitions, violated)
    assert starving_states(found) == set()


LINE = {"dests": "groups", "groups": (frozenset({1, 2}), frozenset({2, 3}))}
"""Unicasts only between P1 and P2, and between P2 and P3."""


@pytest.mark.sample(1)
@pytest.mark.slow("a-bounds0-9900-violated0")
@pytest.mark.parametrize(
    ("letter", "bounds", "states", "violated"),
    [
        ("a", {"dests": "unicast", "sends_per_process": 2}, 9900, {"CausalOrder": 7}),
        pytest.param(
            "b", {"dests": "unicast", "sends_per_process": 2}, 16_848, {"NoNeedlessDelay": 4}, marks=pytest.mark.slow
        ),
        pytest.param("c", LINE, 8235, {"CausalOrder": 9, "NoNeedlessDelay": 4}, marks=pytest.mark.slow),
    ],
)
def test_only_ks_26b_orders_three_unicasts(
    letter: str, bounds: dict[str, Any], states: int, violated: dict[str, int]
) -> None:
    found = explored(SerialisedMulticast(vector=letter), sends=3, **bounds)
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.sample(1)
@pytest.mark.slow("z-at-send-7340-violated2")
@pytest.mark.parametrize(
    ("letter", "self_addressed", "states", "violated"),
    [
        pytest.param("x", "at-send", 5596, {"CausalOrder": 8}, marks=pytest.mark.slow),
        pytest.param("y", "at-send", 5540, {"NoNeedlessDelay": 4}, marks=pytest.mark.slow),
        ("z", "at-send", 7340, {"NoNeedlessDelay": 4}),
    ],
)
def test_self_addressed_messages_are_ordered_unless_delivered_at_the_send(
    letter: str, self_addressed: str, states: int, violated: dict[str, int]
) -> None:
    model = SerialisedMulticast(own_copy=letter)
    found = explored(model, processes=2, sends=3, self_addressed=self_addressed)
    assert (len(found.states), found.violated) == (states, violated)
    assert starving_states(found) == set()


@pytest.mark.sample(1)
@pytest.mark.slow("y-3124")
@pytest.mark.parametrize(("letter", "states"), [("y", 3124), pytest.param("z", 2164, marks=pytest.mark.slow)])
def test_own_copies_through_the_network_are_ordered_and_delivered(letter: str, states: int) -> None:
    model = SerialisedMulticast(own_copy=letter)
    found = explored(model, processes=2, sends=3, dests="broadcast", self_addressed="network")
    assert (len(found.states), found.violated) == (states, {"NoNeedlessDelay": 4})
    assert starving_states(found) == set()


def test_an_own_copy_waits_at_its_sender_for_the_attached_message() -> None:
    """P1's message to itself names 3.1, which P1 has not yet delivered."""
    own = Packet(1, 1, Message(1, 2, frozenset({1, 2})), LAST)
    behind = HOLDER._replace(SR=(1, 0, 0, 0))
    assert SerialisedMulticast(own_copy="z").receive(behind, own) is None
    assert single_step(SerialisedMulticast(own_copy="x").receive(behind, own)).delivered == (own.message,)
    waiting = single_step(SerialisedMulticast().receive(behind, own))
    assert (waiting.delivered, waiting.state.own) == ((), {own})
    attached = Message(3, 1, frozenset({1}))
    after = single_step(SerialisedMulticast().receive(waiting.state, Packet(3, 1, attached, (NONE,) * 4)))
    assert (after.delivered, after.state.own) == ((attached, own.message), EMPTY)
