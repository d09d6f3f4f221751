"""Tests of single steps of PRS (Prakash, Raynal and Singhal), whose packets carry causal barriers (CB), under each
reading.

CB[d] is the set of (sender, number) pairs that the next message to d must wait for. DELIV is the matrix of known
deliveries. Step s3 updates CB at a send. In a receipt, d1 waits, d3 learns of deliveries at the sender, d4 updates CB
for the other destinations, and d6 prunes delivered pairs. A later message to d covers an earlier one, whose pair is
then redundant.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.models import Message, Packet, Step
from precede.models.prs import PRS, Barriers, PRSState

ZERO = ((0, 0, 0, 0),) * 4
NONE = frozenset[tuple[int, int]]()


def cb(*sets: set[tuple[int, int]]) -> Barriers:
    return tuple(map(frozenset, sets))


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


STATE = PRSState(1, 4, ZERO, cb({(2, 1)}, {(3, 1)}, {(1, 4), (2, 1)}, {(1, 3)}))
"""P1 of four processes. It has sent four messages, the last one to P3."""


def carried_barriers(letter: str) -> list[Barriers]:
    return [
        packet.control
        for packet in single_step(PRS(carried=letter).send(STATE, Message(1, 5, frozenset({2, 3})))).packets
    ]


def test_a_copy_carries_cb_before_the_message() -> None:
    assert carried_barriers("a") == [STATE.CB, STATE.CB]


def test_prs_4b_omits_the_barriers_of_the_other_destinations() -> None:
    to_2, to_3 = carried_barriers("b")
    assert to_2 == cb({(2, 1)}, {(3, 1)}, set(), {(1, 3)})
    assert to_3 == cb({(2, 1)}, set(), {(1, 4), (2, 1)}, {(1, 3)})
    assert (carried_barriers("c"), carried_barriers("d")) == (carried_barriers("a"), carried_barriers("b"))


@pytest.mark.parametrize(
    ("letter", "to_2", "to_3"), [("a", {(1, 5)}, {(1, 5)}), ("b", {(1, 5), (3, 1)}, {(1, 5), (2, 1)})]
)
def test_s3_replaces_or_unites(letter: str, to_2: set[tuple[int, int]], to_3: set[tuple[int, int]]) -> None:
    state = single_step(PRS(barrier=letter).send(STATE, Message(1, 5, frozenset({2, 3})))).state
    assert state == PRSState(1, 5, ZERO, cb({(2, 1)}, to_2, to_3, {(1, 3)}))


def test_d1_waits_for_the_pairs_of_the_receiver_alone() -> None:
    copy = Packet(4, 1, Message(4, 1, frozenset({1})), cb({(2, 2)}, {(3, 9)}, set(), set()))
    assert PRS().receive(STATE, copy) is None
    known = STATE._replace(DELIV=(ZERO[0], (2, 0, 0, 0), ZERO[0], ZERO[0]))
    assert single_step(PRS().receive(known, copy)).delivered == (copy.message,)


COPY = Packet(2, 1, Message(2, 3, frozenset({1, 3})), cb(set(), {(3, 1), (1, 2)}, {(1, 4)}, {(1, 2), (3, 7)}))
"""A message from P2 to P1 and P3. P2 has delivered 3.1 and 1.2."""


def state_after_receive(**readings: str) -> PRSState:
    state: PRSState = single_step(PRS(**readings).receive(STATE, COPY)).state
    return state


def test_the_receiver_learns_unites_and_prunes() -> None:
    state = state_after_receive()
    assert state.DELIV == ((0, 2, 0, 0), (3, 0, 0, 0), (0, 1, 0, 0), (0, 0, 0, 0))
    assert cb({(2, 3)}, set(), {(1, 4), (2, 3)}, {(1, 3), (3, 7)}) == state.CB


def test_without_learning_nothing_is_pruned_but_what_is_delivered_here() -> None:
    state = state_after_receive(steps="b")
    assert (ZERO[0], (3, 0, 0, 0), ZERO[0], ZERO[0]) == state.DELIV
    assert state.CB[1] == {(3, 1), (1, 2)}
    assert state_after_receive(own_pairs="c") == state
    assert state_after_receive(steps="d") == state


def test_without_pruning_what_is_learned_stays_in_cb() -> None:
    assert state_after_receive(steps="c") == state_after_receive()._replace(CB=state_after_receive(steps="d").CB)


def test_d4_unites_under_prs_2b() -> None:
    copy = COPY._replace(control=cb(set(), set(), {(4, 1)}, set()))
    rows = {letter: single_step(PRS(barrier=letter).receive(STATE, copy)).state.CB[2] for letter in ("a", "b")}
    assert rows == {"a": {(1, 4), (2, 3)}, "b": {(1, 4), (2, 3), (4, 1)}}


def test_under_prs_2c_the_receiver_subtracts_for_the_destinations_and_the_sender() -> None:
    """1.4 leaves the barrier for the destination P3, and 3.1 that for the sender P2, even without pruning."""
    assert cb({(2, 3)}, set(), {(2, 3)}, {(1, 3), (3, 7)}) == state_after_receive(barrier="c", steps="d").CB
    earlier = COPY._replace(control=cb(set(), set(), {(1, 3)}, set()))
    assert single_step(PRS(barrier="c").receive(STATE, earlier)).state.CB[2] == {(1, 4), (2, 3)}


def test_an_own_copy_can_overtake_only_under_prs_1d() -> None:
    """P1 sends twice to itself and gets the second copy first. PRS-1d treats the pairs in its own barrier as
    delivered."""
    passes = {}
    for letter in "bcd":
        model = PRS(own_pairs=letter)
        first = single_step(model.send(model.start(1, 2), Message(1, 1, frozenset({1}))))
        second = single_step(model.send(first.state, Message(1, 2, frozenset({1}))))
        passes[letter] = model.receive(second.state, second.packets[0]) is not None
    assert passes == {"b": False, "c": False, "d": True}
    assert [PRS(own_pairs=letter).self_addressed for letter in "abcd"] == [False, True, True, True]


def test_facts_and_control_sizes_follow_from_the_barriers() -> None:
    outstanding = {((3, 1), 2), ((1, 4), 3), ((2, 1), 3), ((1, 3), 4)}
    copy = Packet(1, 4, Message(1, 5, frozenset({4})), STATE.CB)
    assert PRS().state_facts(STATE) == PRS().packet_facts(copy) == outstanding
    for letter in "cd":
        assert PRS(carried=letter).state_facts(STATE) == outstanding | {((2, 1), 1)}
    assert (PRS().control_units(copy), PRS().control_bytes(copy)) == (5, 30)


def test_a_pair_that_a_later_message_covers_stays_in_cb_in_broadcast_too() -> None:
    """Message 1.1 covers 2.1 at P3, and its packet shows that to P2. But P2 keeps the redundant pair in CB[3]."""
    bounds = Bounds(processes=3, sends=2, dests="broadcast")
    run = Run(ModelCalls(load_model("prs"), bounds), bounds)
    for event in (SendEvent(2, frozenset({1, 3})), ReceiveEvent(1, (2, 1)), SendEvent(1, frozenset({2, 3}))):
        run.apply(event)
    run.apply(ReceiveEvent(2, (1, 1)))
    facts = run.calls.facts_of_state(run.states[2])
    assert facts is not None and facts - run.pasts[2].required() == {((2, 1), 3)}
