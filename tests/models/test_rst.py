"""Tests of RST (Raynal, Schiper and Toueg's matrix algorithm) under each reading: single steps by hand, and small
bounds with the reference explorer. The tests of message identities in place of counts (X-5) also cover PRS.

SENT[i][j] counts the known messages from i to j, and DELIV the deliveries from each sender. A packet carries SENT and
waits until DELIV reaches the receiver's column. PRS is the algorithm of Prakash, Raynal and Singhal. The keyword
arguments of `RST` select readings; models/rst.py describes them.
"""

import pytest

from precede.models import Message, Packet, Step
from precede.models.prs import PRS
from precede.models.rst import RST, RSTState
from tests.common.oracles.reference_explorer import explored

ZERO = ((0, 0, 0), (0, 0, 0), (0, 0, 0))


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def test_a_copy_carries_sent_as_it_was_before_its_own_message() -> None:
    model = RST()
    first = single_step(model.send(model.start(1, 3), Message(1, 1, frozenset({2, 3}))))
    second = single_step(model.send(first.state, Message(1, 2, frozenset({3}))))
    assert [(packet.to, packet.control) for packet in first.packets] == [(2, ZERO), (3, ZERO)]
    assert second.packets[0].control == ((0, 1, 1), (0, 0, 0), (0, 0, 0))
    assert second.state.SENT == ((0, 1, 2), (0, 0, 0), (0, 0, 0))


def test_the_triangle_waits_for_the_direct_message() -> None:
    """P1 sends to P3, then to P2, and P2 sends to P3. At P3, P2's message waits for P1's."""
    model = RST()
    to_3 = single_step(model.send(model.start(1, 3), Message(1, 1, frozenset({3}))))
    to_2 = single_step(model.send(to_3.state, Message(1, 2, frozenset({2}))))
    at_2 = single_step(model.receive(model.start(2, 3), to_2.packets[0]))
    late = single_step(model.send(at_2.state, Message(2, 1, frozenset({3})))).packets[0]
    assert model.receive(model.start(3, 3), late) is None
    at_3 = single_step(model.receive(model.start(3, 3), to_3.packets[0]))
    assert single_step(model.receive(at_3.state, late)).delivered == (late.message,)


def test_the_receiver_records_the_copies_to_all_destinations() -> None:
    message = Message(1, 1, frozenset({2, 3}))
    packet = Packet(1, 2, message, ZERO)
    recorded = {
        letter: single_step(RST(recorded=letter).receive(RST().start(2, 3), packet)).state.SENT[0]
        for letter in ("a", "b", "c")
    }
    assert recorded == {"a": (0, 1, 1), "b": (0, 1, 0), "c": (0, 0, 0)}


def test_incrementing_the_local_matrix_can_count_a_copy_twice() -> None:
    """P2 already counts one message from P1 to P3, and receives P1's first multicast to both. Only RST-2a, which
    increments the packet's matrix before taking the maximum, leaves that count at one."""
    state = RSTState(2, ((0, 0, 1), (0, 0, 0), (0, 0, 0)), (0, 0, 0))
    packet = Packet(1, 2, Message(1, 1, frozenset({2, 3})), ZERO)
    rows = {letter: single_step(RST(order=letter).receive(state, packet)).state.SENT[0] for letter in ("a", "b", "c")}
    assert rows == {"a": (0, 1, 1), "b": (0, 1, 2), "c": (0, 1, 2)}


def test_only_rst_3c_counts_an_own_copy_twice() -> None:
    """The send has already counted P1's copy to itself, so the receipt must not count it again."""
    message = Message(1, 1, frozenset({1, 2}))
    rows = {}
    for letter in ("b", "c", "d"):
        model = RST(own_copy=letter)
        sent = single_step(model.send(model.start(1, 2), message))
        rows[letter] = single_step(model.receive(sent.state, sent.packets[0])).state.SENT[0]
    assert rows == {"b": (1, 1), "c": (2, 2), "d": (1, 1)}
    assert [RST(own_copy=letter).self_addressed for letter in "abcd"] == [False, True, True, True]


def test_control_is_a_matrix_of_4_byte_counters() -> None:
    packet = Packet(1, 2, Message(1, 1, frozenset({2})), ZERO)
    assert (RST().control_units(packet), RST().control_bytes(packet)) == (9, 36)


def test_rst_4b_counts_nothing_on_the_diagonal() -> None:
    model = RST(diagonal="b", own_copy="b")
    sent = single_step(model.send(model.start(1, 2), Message(1, 1, frozenset({1, 2}))))
    assert sent.state.SENT == ((0, 1), (0, 0))
    assert single_step(model.receive(sent.state, sent.packets[0])).state.SENT == ((0, 1), (0, 0))
    assert model.control_units(sent.packets[0]) == 2


def test_rst_5b_puts_the_earlier_copies_on_the_later_ones() -> None:
    model = RST(copies="b")
    sent = single_step(model.send(model.start(1, 4), Message(1, 1, frozenset({2, 3, 4}))))
    assert [packet.control[0] for packet in sent.packets] == [(0, 0, 0, 0), (0, 1, 0, 0), (0, 1, 1, 0)]
    assert sent.state.SENT[0] == (0, 1, 1, 1)


def test_rst_6b_keeps_one_cell_of_the_matrix() -> None:
    model = RST(maxima="b")
    packet = Packet(1, 2, Message(1, 2, frozenset({2, 3})), ((0, 1, 4), (0, 0, 0), (5, 0, 0)))
    state = single_step(model.receive(RSTState(2, ZERO, (1, 0, 0)), packet)).state
    assert state.SENT == ((0, 2, 0), (0, 0, 0), (0, 0, 0))


def test_testing_the_local_matrix_lets_a_message_overtake() -> None:
    """Gambhire and Kshemkalyani restate RST with the receiver's matrix in the delivery condition (GK-19a)."""
    second = Packet(1, 2, Message(1, 2, frozenset({2})), ((0, 1, 0), (0, 0, 0), (0, 0, 0)))
    assert RST().receive(RST().start(2, 3), second) is None
    overtaken = single_step(RST(tested="a").receive(RST().start(2, 3), second)).state
    assert overtaken == RSTState(2, ((0, 2, 0), (0, 0, 0), (0, 0, 0)), (1, 0, 0))
    assert RST(tested="a").receive(overtaken, Packet(1, 2, Message(1, 1, frozenset({2})), ZERO)) is None


def test_x_5b_counts_nothing_twice() -> None:
    """P2 delivers P1's first message twice. A counter then admits the third message; a set of identities (X-5b) still
    waits for the second."""
    first, third = (Packet(1, 2, Message(1, n, frozenset({2})), ((0, n - 1), (0, 0))) for n in (1, 3))
    passes = {}
    for letter in "ab":
        model = RST(compared=letter)
        once = single_step(model.receive(model.start(2, 2), first)).state
        twice = single_step(model.receive(once, first)).state
        passes[letter] = model.receive(twice, third) is not None
    assert passes == {"a": True, "b": False}
    assert twice == RSTState(2, ((0, 1), (0, 0)), (frozenset({1}), frozenset()))


@pytest.mark.parametrize(("delivered", "passes"), [({1, 2}, True), ({2}, False), ({1}, False), ({2, 3}, False)])
def test_with_identities_a_message_waits_for_every_earlier_one(delivered: set[int], passes: bool) -> None:
    third = Packet(1, 2, Message(1, 3, frozenset({2})), ((0, 2), (0, 0)))
    state = RSTState(2, ((0, 0), (0, 0)), (frozenset(delivered), frozenset()))
    assert (RST(compared="b").receive(state, third) is not None) == passes


@pytest.mark.slow
@pytest.mark.parametrize("channel", ["unordered", "fifo"])
@pytest.mark.parametrize(
    ("model", "states", "violated"),
    [
        (RST(diagonal="b"), 484, {}),
        (RST(copies="b"), 475, {"Delivery": 4, "NoNeedlessDelay": 4}),
        (RST(copies="b", recorded="b"), 493, {"CausalOrder": 4}),
        (RST(maxima="b"), 502, {"CausalOrder": 4}),
        (RST(compared="b"), 484, {}),
    ],
)
def test_each_reading_has_the_expected_violations_with_two_multicasts(
    model: RST, states: int, violated: dict[str, int], channel: str
) -> None:
    found = explored(model, processes=3, sends=2, channel=channel)
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.slow("model0-1145-violated0")
@pytest.mark.parametrize(
    ("model", "states", "violated"),
    [
        (RST(recorded="c"), 1145, {}),
        (RST(copies="b"), 1145, {}),
        pytest.param(RST(maxima="b"), 1151, {"CausalOrder": 5}, marks=pytest.mark.slow),
        (RST(maxima="b", recorded="c"), 1151, {"CausalOrder": 5}),
        (RST(tested="a"), 1307, {"CausalOrder": 3, "Delivery": 3, "NoNeedlessDelay": 3}),
        (RST(tested="a", recorded="c"), 1337, {"CausalOrder": 3, "Delivery": 4, "NoNeedlessDelay": 4}),
    ],
)
def test_restatements_of_rst_have_the_expected_violations_with_unicasts(
    model: RST, states: int, violated: dict[str, int]
) -> None:
    """Other papers restate RST. Recording no copies at the receiver (RST-1c, Sanchez and Alvarez) is harmless with
    unicasts. Merging only one cell (RST-6b) or testing the local matrix (GK-19a) is not."""
    found = explored(model, processes=3, sends=3, dests="unicast")
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.parametrize(
    ("model", "violated"),
    [
        (RST(), {"Integrity": 4, "CausalOrder": 7}),
        (RST(compared="b"), {"Integrity": 4}),
        (PRS(), {"Integrity": 4, "Delivery": 7, "NoNeedlessDelay": 7}),
        (PRS(compared="b"), {"Integrity": 4}),
    ],
)
def test_identities_survive_a_duplicate_and_counts_do_not(model: RST | PRS, violated: dict[str, int]) -> None:
    """RST mistakes a duplicate for the next message. PRS sets its counter back and then waits for ever."""
    found = explored(model, processes=2, sends=3, duplicates=1)
    judged = ("Integrity", "CausalOrder", "Delivery", "NoNeedlessDelay")
    assert {name: steps for name, steps in found.violated.items() if name in judged} == violated


@pytest.mark.parametrize(
    ("model", "states", "violated"),
    [
        (RST(own_copy="b", diagonal="b"), 281, {"CausalOrder": 3}),
        (RST(own_copy="b", compared="b"), 259, {}),
        (RST(own_copy="b", maxima="b"), 265, {"CausalOrder": 4}),
    ],
)
def test_messages_to_oneself_need_the_diagonal(model: RST, states: int, violated: dict[str, int]) -> None:
    found = explored(model, processes=2, sends=2, self_addressed="network")
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.slow
def test_a_copy_delivered_at_the_send_needs_no_diagonal() -> None:
    for diagonal in "ab":
        found = explored(RST(own_copy="b", diagonal=diagonal), processes=2, sends=3, self_addressed="at-send")
        assert (len(found.states), found.violated) == (838, {})


@pytest.mark.parametrize("letter", ["a", "b"])
def test_prs_waits_for_the_last_message_or_for_the_message_itself(letter: str) -> None:
    model = PRS(compared=letter)
    state = model.start(1, 3)
    for number in (2, 1):
        copy = Packet(2, 1, Message(2, number, frozenset({1})), (frozenset(),) * 3)
        state = single_step(model.receive(state, copy)).state
    waits_for_2 = Packet(3, 1, Message(3, 1, frozenset({1})), (frozenset({(2, 2)}), frozenset(), frozenset()))
    assert (model.receive(state, waits_for_2) is None) == (letter == "a")
    assert state.DELIV[1][0] == (1 if letter == "a" else {1, 2})
    only_3 = single_step(
        model.receive(model.start(1, 3), Packet(2, 1, Message(2, 3, frozenset({1})), ((frozenset(),) * 3)))
    ).state
    assert (model.receive(only_3, waits_for_2) is None) == (letter == "b")


def test_prs_with_identities_has_the_states_of_prs_with_counts() -> None:
    counts, identities = (explored(PRS(compared=letter), processes=3, sends=2) for letter in "ab")
    assert len(counts.states) == len(identities.states) == 484
    assert counts.violated == identities.violated
