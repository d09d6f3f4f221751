"""Tests of Mostefaoui and Raynal's protocol, which orders messages in overlapping groups by phases, under the readings
MR-1 and MR-2. A "null" is a control message that announces a phase.

Single steps and deadlocking runs are checked by hand, and small bounds with the reference explorer.

A phase is a logical time of a group. K holds the phases that a process knows of, C those that it has reached in its own
groups, `seen` those that each member has announced, and T those on a packet.

`phase` (MR-1) gives a send in group k a phase: above all known ones (a); C[k] + 1 (b); or max(C[k], K[k]) + 1 (c).
Variants d and e are like c, but the send waits until all members of k, or of all the sender's groups, have caught up.
`updated` (MR-2) says whether C and K change on arrival or on delivery.
"""

from typing import Any, NamedTuple

import pytest

from precede.models import Message, Packet, Sets, Signal, Step
from precede.models.mostefaoui_raynal import MostefaouiRaynal, MRState, Phases
from tests.common.oracles.reference_explorer import explored

A, B, C, ALL = frozenset({1, 2}), frozenset({1, 3}), frozenset({2, 3}), frozenset({1, 2, 3})
PAIRS: Sets = (A, B, C)
TWO: Sets = (A, ALL)


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def phases(a: int, b: int, c: int, every: int) -> Phases:
    """Return the phases of the groups {1,2}, {1,3}, {2,3} and {1,2,3}."""
    return (A, a), (B, b), (C, c), (ALL, every)


def make_state(seen: dict[tuple[frozenset[int], int], int], *buffer: Packet, C_all: int = 2) -> MRState:
    """Return a state of P2, which is in every group except {1,3} and knows that this group has reached phase 4."""
    nothing = {(A, 1): 0, (C, 3): 0, (ALL, 1): 0, (ALL, 3): 0}
    K, own = phases(1, 4, 2, 2), ((A, 1), (C, 0), (ALL, C_all))
    return MRState(2, K, own, tuple((nothing | seen).items()), frozenset(buffer))


def phase_of(step: Step, group: frozenset[int]) -> int:
    packet = step.packets[0]
    assert isinstance(packet, Packet)
    return dict(packet.control)[group]


def test_a_send_gets_a_phase_above_all_that_its_sender_knows_of() -> None:
    to_3 = Message(2, 1, frozenset({3}))
    found = {
        letter: phase_of(single_step(MostefaouiRaynal(phase=letter).send(make_state({}), to_3)), C) for letter in "abc"
    }
    assert found == {"a": 5, "b": 1, "c": 3}


def test_a_copy_carries_a_phase_for_each_group_also_those_of_others() -> None:
    message = Message(2, 1, frozenset({1, 3}))
    step = single_step(MostefaouiRaynal().send(make_state({}), message))
    T = phases(1, 4, 2, 5)
    assert step.packets == (Packet(2, 1, message, T), Packet(2, 3, message, T))
    assert step.state == make_state({})._replace(K=T, C=((A, 1), (C, 0), (ALL, 5)))
    packet = Packet(2, 1, message, T)
    assert (MostefaouiRaynal().control_units(packet), MostefaouiRaynal().control_bytes(packet)) == (4, 16)


def test_destinations_and_sender_are_a_group() -> None:
    model = MostefaouiRaynal(groups=TWO)
    start = model.start(1, 3)
    assert start == MRState(
        1, ((A, 0), (ALL, 0)), ((A, 0), (ALL, 0)), (((A, 2), 0), ((ALL, 2), 0), ((ALL, 3), 0)), frozenset()
    )
    assert model.send(start, Message(1, 1, frozenset({3}))) is None
    assert phase_of(single_step(model.send(start, Message(1, 1, frozenset({2})))), A) == 1
    assert [g for g, _ in MostefaouiRaynal().start(2, 3).K] == [A, B, C, ALL]


@pytest.mark.parametrize(
    ("letter", "seen", "enabled"),
    [
        ("c", {}, True),
        ("d", {(ALL, 1): 2}, False),
        ("d", {(ALL, 1): 2, (ALL, 3): 2}, True),
        ("e", {(ALL, 1): 2, (ALL, 3): 2}, False),
        ("e", {(ALL, 1): 2, (ALL, 3): 2, (A, 1): 1}, True),
    ],
)
def test_sends_may_wait_until_all_have_reached_the_phase(letter: str, seen: Any, enabled: bool) -> None:
    steps = MostefaouiRaynal(phase=letter).send(make_state(seen), Message(2, 1, frozenset({1, 3})))
    assert (steps is not None) == enabled


def test_a_process_announces_a_new_phase_to_its_group_once() -> None:
    model = MostefaouiRaynal()
    first = single_step(model.signal(make_state({}), Signal(1, 2, (ALL, 3))))
    assert first.packets == (Signal(2, 1, (ALL, 3)), Signal(2, 3, (ALL, 3)))
    assert first.state == make_state({(ALL, 1): 3}, C_all=3)
    again = single_step(model.signal(first.state, Signal(3, 2, (ALL, 3))))
    assert again == Step(make_state({(ALL, 1): 3, (ALL, 3): 3}, C_all=3))


def test_an_announced_phase_never_decreases() -> None:
    step = single_step(MostefaouiRaynal().signal(make_state({(ALL, 1): 2}), Signal(1, 2, (ALL, 1))))
    assert step == Step(make_state({(ALL, 1): 2}))


def test_of_two_unblocked_messages_the_smaller_phase_is_delivered_first() -> None:
    """Both messages wait for P3 to announce phase 1 in {1,2,3}."""
    in_A = Packet(1, 2, Message(1, 2, frozenset({2})), phases(3, 0, 0, 1))
    in_C = Packet(3, 2, Message(3, 1, frozenset({2})), phases(0, 0, 2, 1))
    waiting = make_state({(ALL, 1): 2, (A, 1): 3, (C, 3): 2}, in_A, in_C)
    step = single_step(MostefaouiRaynal().signal(waiting, Signal(3, 2, (ALL, 1))))
    assert step.delivered == (in_C.message, in_A.message)


def test_a_message_waits_until_all_have_reached_the_phase_before() -> None:
    model, message = MostefaouiRaynal(), Message(1, 1, frozenset({2, 3}))
    packet = Packet(1, 2, message, phases(0, 0, 0, 3))
    waiting = single_step(model.receive(make_state({(ALL, 3): 1}), packet))
    assert (waiting.delivered, waiting.state.buffer) == ((), {packet})
    assert single_step(model.signal(waiting.state, Signal(3, 2, (ALL, 2)))).delivered == (message,)
    assert single_step(model.receive(make_state({(ALL, 3): 2}), packet)).delivered == (message,)


def test_a_message_waits_for_the_phases_of_the_receivers_other_groups() -> None:
    """The message waits for phase 2 in {2,3}, but not for {1,3}, to which the receiver does not belong."""
    model, message = MostefaouiRaynal(), Message(1, 1, frozenset({2, 3}))
    packet = Packet(1, 2, message, phases(0, 9, 2, 3))
    heard = {(ALL, 1): 2, (ALL, 3): 2}
    assert single_step(model.receive(make_state(heard | {(C, 3): 1}), packet)).delivered == ()
    step = single_step(model.receive(make_state(heard | {(C, 3): 2}), packet))
    assert step.delivered == (message,)
    assert phases(1, 9, 2, 3) == step.state.K


def test_a_message_waits_for_buffered_messages_of_earlier_phases() -> None:
    """Message 1.1 (phase 2) waits for P3 to announce phase 1 in {2,3}. Message 3.1 (phase 3) waits only for 1.1."""
    model = MostefaouiRaynal()
    early = Packet(1, 2, Message(1, 1, frozenset({2, 3})), phases(0, 0, 1, 2))
    late = Packet(3, 2, Message(3, 1, frozenset({1, 2})), phases(0, 0, 0, 3))
    waiting = make_state({(ALL, 1): 2, (ALL, 3): 2}, early)
    step = single_step(model.receive(waiting, late))
    assert (step.delivered, step.state.buffer) == ((), {early, late})
    step = single_step(model.signal(step.state, Signal(3, 2, (C, 1))))
    assert (step.delivered, step.state.buffer) == ((early.message, late.message), frozenset())


def test_mr_2_decides_which_phases_a_waiting_message_updates() -> None:
    packet = Packet(1, 2, Message(1, 1, frozenset({2, 3})), phases(3, 9, 0, 5))
    found = {}
    for letter in "abcd":
        step = single_step(MostefaouiRaynal(updated=letter).receive(make_state({}), packet))
        assert step.delivered == ()
        found[letter] = dict(step.state.K)[B], dict(step.state.C)[ALL], len(step.packets)
    assert found == {"a": (4, 5, 2), "b": (9, 5, 2), "c": (4, 5, 2), "d": (4, 2, 0)}


def test_only_mr_2c_raises_the_phases_of_other_groups_at_a_delivery() -> None:
    """The state is unreachable: P2 has heard of phase 3 in {1,2} without having reached it."""
    packet = Packet(1, 2, Message(1, 1, frozenset({2, 3})), phases(3, 9, 0, 3))
    heard = {(ALL, 1): 2, (ALL, 3): 2, (A, 1): 3}
    found = {}
    for letter in "abcd":
        step = single_step(MostefaouiRaynal(updated=letter).receive(make_state(heard), packet))
        assert step.delivered == (packet.message,)
        found[letter] = dict(step.state.C)[A], dict(step.state.C)[ALL], len(step.packets)
    assert found == {"a": (1, 3, 2), "b": (1, 3, 2), "c": (3, 3, 2), "d": (1, 3, 2)}


def test_the_own_copy_is_delivered_at_once() -> None:
    found = explored(MostefaouiRaynal(), processes=2, sends=3, self_addressed="at-send")
    assert not found.violated.keys() & set(MostefaouiRaynal.claims)


Verdict = dict[str, int]


@pytest.mark.sample(4)
@pytest.mark.slow("model8-3-3196-6522-violated8")
@pytest.mark.parametrize(
    ("model", "sends", "states", "transitions", "violated"),
    [
        pytest.param(MostefaouiRaynal(), 2, 6613, 18810, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(phase="e"), 2, 3589, 9135, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(updated="d"), 2, 3052, 7878, {"Delivery": 6}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(groups=PAIRS), 3, 3196, 6522, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(groups=PAIRS, phase="b"), 3, 3166, 6474, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(groups=PAIRS, phase="c"), 3, 3166, 6474, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(groups=PAIRS, phase="d"), 3, 2572, 5010, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(groups=PAIRS, phase="e"), 3, 1750, 3018, {}, marks=pytest.mark.slow),
        (MostefaouiRaynal(groups=PAIRS, updated="b"), 3, 3196, 6522, {}),
        pytest.param(MostefaouiRaynal(groups=PAIRS, updated="c"), 3, 3196, 6522, {}, marks=pytest.mark.slow),
        pytest.param(MostefaouiRaynal(groups=PAIRS, updated="d"), 3, 3160, 6438, {}, marks=pytest.mark.slow),
    ],
)
def test_the_claims_hold_unless_all_updates_wait_for_the_delivery(
    model: Any, sends: int, states: int, transitions: int, violated: Verdict
) -> None:
    found = explored(model, processes=3, sends=sends)
    claimed = {name: length for name, length in found.violated.items() if name in model.claims}
    assert (len(found.states), found.transitions, claimed) == (states, transitions, violated)


@pytest.mark.slow
def test_a_message_to_two_processes_causes_at_most_four_nulls() -> None:
    """The longest run of two broadcasts has two sends, four arrivals of messages and eight arrivals of nulls."""
    assert explored(MostefaouiRaynal(groups=(ALL,)), processes=3, sends=2).depth == 2 + 4 + 8
    assert explored(MostefaouiRaynal(groups=PAIRS), processes=3, sends=2).depth == 2 + 2 + 2


@pytest.mark.slow
def test_a_message_may_wait_for_nulls_alone() -> None:
    """The second message of a sender waits until the third process has heard of the first."""
    assert explored(MostefaouiRaynal(groups=(ALL,)), processes=3, sends=2).violated == {"NoNeedlessDelay": 4}


@pytest.mark.parametrize(
    ("letter", "length"),
    [
        pytest.param("a", 3, marks=pytest.mark.slow),
        pytest.param("b", 3, marks=pytest.mark.slow),
        pytest.param("c", 3, marks=pytest.mark.slow),
        pytest.param("d", 5, marks=pytest.mark.slow),
        ("e", 5),
    ],
)
def test_channels_have_to_be_fifo(letter: str, length: int) -> None:
    """A null or message that overtakes an earlier message makes the receiver think that the earlier phase is
    complete."""
    model = MostefaouiRaynal(groups=PAIRS, phase=letter)
    assert explored(model, processes=3, sends=3, channel="unordered").violated["CausalOrder"] == length


class RunEnd(NamedTuple):
    """The end of a run: its number of steps, and the (process, message) pairs that are still waiting."""

    steps: int
    waiting: set[tuple[int, tuple[int, int]]]


def run_to_end(model: MostefaouiRaynal, processes: int, *events: tuple[int, set[int]] | tuple[int, int]) -> RunEnd:
    """Run `events`, then let all packets arrive. An event (p, set) is a send; (p, q) is the arrival of the oldest
    packet from p to q, if any. Before a send that would block, all packets arrive too."""
    states = {p: model.start(p, processes) for p in range(1, processes + 1)}
    channels: dict[tuple[int, int], list[Packet | Signal]] = {}
    numbers = dict.fromkeys(states, 0)
    steps = 0

    def after(p: int, step: Step) -> None:
        nonlocal steps
        steps += 1
        states[p] = step.state
        for packet in step.packets:
            channels.setdefault((packet.sender, packet.to), []).append(packet)

    def arrive(channel: tuple[int, int]) -> None:
        packet = channels[channel].pop(0)
        taking = model.receive if isinstance(packet, Packet) else model.signal
        after(channel[1], single_step(taking(states[channel[1]], packet)))

    def arrive_all() -> None:
        while waiting := [channel for channel, packets in channels.items() if packets]:
            arrive(waiting[0])

    for p, to in events:
        if isinstance(to, int):
            if channels[p, to]:
                arrive((p, to))
            continue
        numbers[p] += 1
        message = Message(p, numbers[p], frozenset(to))
        if model.send(states[p], message) is None:
            arrive_all()
        after(p, single_step(model.send(states[p], message)))
    arrive_all()
    return RunEnd(steps, {(p, packet.message[:2]) for p, s in states.items() for packet in s.buffer})


@pytest.mark.parametrize("letter", ["b", "c", "d"])
def test_phases_that_follow_the_own_group_alone_end_in_a_deadlock(letter: str) -> None:
    """P1 sends to P2 and to P3. P3 receives that and broadcasts; P2, before receiving, broadcasts and sends to P1. At
    P1, 3.1 waits for phase 1 of {1,2} and 2.2 for phase 1 of {1,2,3}, so they block each other."""
    run = (1, {2}), (1, {3}), (2, {1, 3}), (2, {1}), (1, 3), (3, {1, 2})
    assert run_to_end(MostefaouiRaynal(phase=letter), 3, *run) == RunEnd(15, {(1, (3, 1)), (1, (2, 2))})
    for repaired in "a", "e":
        assert run_to_end(MostefaouiRaynal(phase=repaired), 3, *run).waiting == set()


@pytest.mark.parametrize("letter", ["b", "c", "d"])
def test_four_messages_deadlock_in_two_groups_that_share_three(letter: str) -> None:
    """Before anything arrives, P2 sends in the large group and then in the small one, and P3 in the opposite order."""
    run = (2, {1, 3, 4}), (2, {1, 3}), (3, {1, 2}), (3, {1, 2, 4})
    groups = frozenset({1, 2, 3}), frozenset({1, 2, 3, 4})
    found = run_to_end(MostefaouiRaynal(groups=groups, phase=letter), 4, *run)
    assert found.waiting == {(1, (2, 2)), (1, (3, 2))}
    for repaired in "a", "e":
        assert run_to_end(MostefaouiRaynal(groups=groups, phase=repaired), 4, *run).waiting == set()
