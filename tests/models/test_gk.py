"""Tests of single steps of Gambhire and Kshemkalyani's algorithm (their Figure 3), and of scripted runs in which an
alternative reading violates a property.

GK orders only messages that semantically depend on each other; a send names the latest local event on which it depends
(0 for none). ECV is the vector time of an event, and MCV that of a prefix of the run that contains all its
dependencies. PREV[j][l] counts the messages from j to l within that prefix, and CONC[j][l] the later ones. A packet
carries them as SP and SC. DELIV counts the deliveries from each sender.

Of the steps of a send, E1 tests whether MCV must advance (CONC then moves to PREV), and E7 counts the message. Of those
of a receipt, R1 waits until DELIV reaches SP, and R7 and R8 merge the matrices.
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Step
from precede.models.gk import GK, GKControl, GKState
from precede.models.gk_vectors import added, less, maximum, zeros
from tests.common.support.scripted_run import internal, receive, run_script, send

ZERO = zeros(3, 0)


def step_at(steps: object, number: int = 0) -> Step:
    """Return one of a model's alternative steps. For a send, `number` is the event on which it depends."""
    found = [steps] if isinstance(steps, Step) else list(steps or ())  # type: ignore[call-overload]
    step: Step = found[number]
    return step


def make_state(i: int, n: int = 3, **values: Any) -> GKState:
    return GK().start(i, n)._replace(**values)


def test_a_send_may_depend_on_every_earlier_event_or_on_none() -> None:
    steps = GK().send(make_state(1, ECV=(2, 0, 0)), Message(1, 1, frozenset({2})))
    assert [step.depends_on for step in steps] == [0, 1, 2]  # type: ignore[union-attr]
    only = GK(chained=1).send(make_state(1, ECV=(2, 0, 0)), Message(1, 1, frozenset({2})))
    assert [step.depends_on for step in only] == [2]  # type: ignore[union-attr]


def test_e1_moves_conc_to_prev_when_the_send_depends_on_an_event_after_mcv() -> None:
    PREV, CONC = ((0, 1, 0), (0, 0, 0), (0, 0, 0)), ((0, 1, 2), (0, 0, 0), (1, 0, 0))
    state = make_state(1, MCV=(2, 0, 0), ECV=(3, 0, 0), PREV=PREV, CONC=CONC)
    message = Message(1, 4, frozenset({2, 3}))
    same, moved = step_at(GK().send(state, message), 2), step_at(GK().send(state, message), 3)
    assert [packet.control for packet in same.packets] == [GKControl(PREV, CONC)] * 2
    assert [packet.control for packet in moved.packets] == [GKControl(added(PREV, CONC), ZERO)] * 2
    assert (same.state.MCV, same.state.CONC[0], same.state.PREV) == ((2, 0, 0), (0, 2, 3), PREV)
    assert (moved.state.MCV, moved.state.CONC[0], moved.state.PREV) == ((4, 0, 0), (0, 1, 1), ((0, 2, 2), *CONC[1:]))
    assert same.state.ECV == moved.state.ECV == (4, 0, 0)


@pytest.mark.parametrize(
    ("letter", "MCV", "PREV", "CONC"), [("a", 2, 1, 1), ("b", 1, 1, 1), ("c", 2, 2, 0), ("d", 2, 2, 0)]
)
def test_gk_1_decides_mcv_and_which_matrix_counts_a_dependent_send(letter: str, MCV: int, PREV: int, CONC: int) -> None:
    """P1 sends twice to P2, and the second send depends on the first, so E1 is true for it."""
    model = GK(own_message=letter, vectors="c")
    first = step_at(model.send(model.start(1, 2), Message(1, 1, frozenset({2}))))
    second = step_at(model.send(first.state, Message(1, 2, frozenset({2}))), 1)
    assert (second.state.MCV[0], second.state.PREV[0][1], second.state.CONC[0][1]) == (MCV, PREV, CONC)
    assert second.packets[0].control[:2] == (((0, 1), (0, 0)), ((0, 0), (0, 0)))


def test_a_receipt_merges_prev_and_the_totals_by_maximum() -> None:
    """Of P1's messages to P3, the receiver knows three (one in PREV) and the packet four (two in SP). The merge gives
    two in PREV and three in CONC, including the received multicast itself."""
    PREV, CONC = ((0, 0, 1), (0, 0, 0), (0, 0, 0)), ((0, 0, 2), (0, 0, 5), (0, 0, 0))
    SP, SC = ((0, 1, 2), (0, 0, 0), (0, 0, 0)), ((0, 0, 2), (0, 0, 1), (0, 0, 0))
    state = make_state(2, PREV=PREV, CONC=CONC, DELIV=(1, 0, 0))
    step = step_at(GK().receive(state, Packet(1, 2, Message(1, 2, frozenset({2, 3})), GKControl(SP, SC))))
    assert step.state.PREV == ((0, 1, 2), (0, 0, 0), (0, 0, 0))
    assert step.state.CONC == ((0, 1, 3), (0, 0, 5), (0, 0, 0))
    assert (step.state.DELIV, step.state.ECV, step.depends_on) == ((2, 0, 0), (0, 1, 0), 0)


def test_r1_tests_sp_and_not_sc() -> None:
    waits = ((0, 0, 0), (0, 0, 0), (0, 2, 0))
    state, message = make_state(2, DELIV=(0, 0, 1)), Message(1, 1, frozenset({2}))
    assert GK().receive(state, Packet(1, 2, message, GKControl(waits, ZERO))) is None
    assert GK().receive(state._replace(DELIV=(0, 0, 2)), Packet(1, 2, message, GKControl(waits, ZERO)))
    assert GK().receive(state, Packet(1, 2, message, GKControl(ZERO, waits)))


@pytest.mark.parametrize(
    ("letter", "MCV", "ECV"), [("a", (0, 2, 0), (0, 2, 0)), ("b", (0, 2, 0), (0, 2, 0)), ("c", (1, 2, 0), (1, 2, 0))]
)
def test_mcv_is_complete_only_if_messages_carry_ecv(letter: str, MCV: object, ECV: object) -> None:
    """The paper's Property 1 says that MCV and the local dependency suffice, but Definition 5 sets MCV to ECV. Packets
    carry no vector (GK-5a), MCV (b), or both (c)."""
    model = GK(vectors=letter)
    first = step_at(model.send(model.start(1, 3), Message(1, 1, frozenset({2}))))
    delivered = step_at(model.receive(model.start(2, 3), first.packets[0]))
    answer = step_at(model.send(delivered.state, Message(2, 1, frozenset({3}))), 1)
    assert (answer.state.MCV, answer.state.ECV) == (MCV, ECV)
    assert len(answer.packets[0].control.MCV) + len(answer.packets[0].control.ECV) == {"a": 0, "b": 3, "c": 6}[letter]


@pytest.mark.parametrize(("letter", "dependencies"), [("a", [0]), ("b", [0, 1, 2]), ("c", [2])])
def test_gk_9_selects_the_local_events_on_which_a_delivery_may_depend(letter: str, dependencies: list[int]) -> None:
    packet = Packet(1, 2, Message(1, 1, frozenset({2})), GKControl(ZERO, ZERO))
    steps: Any = GK(deliveries=letter).receive(make_state(2, ECV=(0, 2, 0)), packet)
    assert [step.depends_on for step in steps] == dependencies


@pytest.mark.parametrize(
    ("letter", "MCV", "PREV", "E1"),
    [("a", 0, 0, True), ("b", 2, 1, False), ("c", 0, 0, True), ("d", 2, 0, False)],
)
def test_gk_7_decides_whether_an_internal_event_advances_mcv_and_prev(
    letter: str, MCV: int, PREV: int, E1: bool
) -> None:
    """P1 sends, has an internal event that depends on that send, and sends again."""
    model = GK(internal_step=letter, internal_events=1)
    sent = step_at(model.send(model.start(1, 2), Message(1, 1, frozenset({2})))).state
    steps: Any = model.internal(sent)
    assert [step.depends_on for step in steps] == [0, 1]
    assert steps[1].name == "internal event 2, which depends on 1"
    after = steps[1].state
    assert (after.MCV[0], after.PREV[0][1], after.ECV[0]) == (MCV, PREV, 2)
    assert model.should_semantically_precede(after, 2) == E1
    assert model.should_semantically_precede(after, 0) == (letter == "c")
    assert not model.internal(after)
    sent_again = step_at(model.send(after, Message(1, 2, frozenset({2})))).state
    assert (sent_again.pending, model.should_semantically_precede(sent_again, 0)) == (0, False)


def test_dependent_messages_wait_and_others_do_not() -> None:
    """As in Figure 2, P1 sends to P3, then to P2, and P2 sends to P3. At P3, 2.1 waits for 1.1 only if P1's second send
    or P2's send has a dependency."""
    start = (send(1, 3), send(1, 2, depends_on=1), receive(2, 1, 2))
    assert run_script(GK(), send(1, 3), send(1, 2), receive(2, 1, 2), send(2, 3)).receivable == {
        (3, (1, 1)),
        (3, (2, 1)),
    }
    assert run_script(GK(), *start, send(2, 3, depends_on=1)).receivable == {(3, (1, 1))}
    assert run_script(GK(), *start, send(2, 3, depends_on=0)).receivable == {(3, (1, 1))}
    assert run_script(GK(), send(1, 3), send(1, 2), receive(2, 1, 2), send(2, 3, depends_on=1)).receivable == {
        (3, (1, 1))
    }


def test_a_receiver_that_counts_on_its_own_matrix_forgets_a_message() -> None:
    """Under GK-8d a receiver counts a message in its own CONC. P3 gets only 1.2, so it counts one message from P1 to P2
    instead of two. Its message 3.1 then overtakes 1.2 at P2."""
    script = (send(1, 2), send(1, 2, 3), receive(2, 1, 1), receive(3, 1, 2), send(3, 2, depends_on=1))
    assert run_script(GK(order="d"), *script, receive(2, 3, 1)).wrong == {"CausalOrder"}
    assert (2, (3, 1)) not in run_script(GK(), *script).receivable


def test_gk_2b_orders_the_messages_of_one_sender_but_not_of_different_senders() -> None:
    """GK-2b delivers each sender's messages in order, even on unordered channels."""
    model = GK(tested="b")
    assert run_script(model, send(1, 2), send(1, 2), channel="unordered").receivable == {(2, (1, 1))}
    others = run_script(model, send(1, 3), send(1, 2), receive(2, 1, 2), send(2, 3), channel="unordered")
    assert others.receivable == {(3, (1, 1)), (3, (2, 1))}


def test_sets_of_identities_are_united() -> None:
    """GK-2c stores sets of message numbers instead of counts. Both the maximum and the sum of sets are their union."""
    left, right = ((frozenset({1, 3}),),), ((frozenset({2, 3}),),)
    assert maximum(left, right) == added(left, right) == ((frozenset({1, 2, 3}),),)
    assert less(left, right) == ((frozenset({1}),),)
    assert (maximum(((2,),), ((3,),)), added(((2,),), ((3,),)), less(((3,),), ((1,),))) == (((3,),), ((5,),), ((2,),))


def test_a_dependent_send_counted_in_conc_needs_fifo_channels() -> None:
    """Message 1.2 depends on 1.1, so MCV advances to 2, yet 1.2 is counted in CONC. Message 1.3 depends on 1.2 but does
    not advance MCV, so it does not wait for 1.2. Only FIFO channels, or GK-1b or GK-1c, keep the order."""
    script = (send(1, 2), send(1, 3, depends_on=1), send(1, 3, depends_on=2))
    assert run_script(GK(), *script, receive(3, 1, 3), channel="unordered").wrong == {"CausalOrder"}
    assert run_script(GK(), *script).receivable == {(2, (1, 1)), (3, (1, 2))}
    for letter in "bc":
        assert (3, (1, 3)) not in run_script(GK(own_message=letter), *script, channel="unordered").receivable


def test_counts_need_fifo_channels_but_sets_of_identities_do_not() -> None:
    """P3 receives P1's second message first. Its counter then wrongly satisfies 2.1, which depends on P1's first."""
    script = (send(1, 2, 3), send(1, 2, 3), receive(3, 1, 2), receive(2, 1, 1), send(2, 1, 3, depends_on=1))
    counts, sets = GK(own_message="b"), GK(own_message="b", tested="c")
    assert run_script(counts, *script, receive(3, 2, 1), channel="unordered").wrong == {"CausalOrder"}
    assert (3, (2, 1)) not in run_script(sets, *script, channel="unordered").receivable


@pytest.mark.parametrize("letter", ["a", "b", "c", "d"])
def test_internal_events_must_not_move_mcv_without_the_matrices(letter: str) -> None:
    """Message 3.1 depends on 1.1 through internal events at P1 and P3, and both go to P2. If an internal event advances
    MCV but leaves the matrices unchanged (GK-7d), 3.1 can overtake 1.1."""
    model = GK(internal_step=letter, internal_events=1)
    at_3 = (send(1, 2), internal(1, 1), send(1, 3, depends_on=2), receive(3, 1, 2), internal(3, 1))
    script = (*at_3, send(3, 2, depends_on=2))
    assert run_script(model, *script).receivable == ({(2, (1, 1)), (2, (3, 1))} if letter == "d" else {(2, (1, 1))})
    if letter == "d":
        assert run_script(model, *script, receive(2, 3, 1)).wrong == {"CausalOrder"}


def test_a_copy_delivered_at_its_send_is_no_event() -> None:
    model = GK(own_copy="c")
    sent = step_at(model.send(model.start(1, 2), Message(1, 1, frozenset({1, 2}))))
    step = step_at(model.receive(sent.state, sent.packets[0]))
    assert step.state == sent.state._replace(DELIV=(1, 0))


@pytest.mark.parametrize(("readings", "units"), [({}, 18), ({"vectors": "b"}, 21), ({"vectors": "c"}, 24)])
def test_control_is_two_matrices_of_4_byte_counters(readings: dict[str, str], units: int) -> None:
    model = GK(**readings)
    (packet,) = step_at(model.send(model.start(1, 3), Message(1, 1, frozenset({2})))).packets
    assert (model.control_units(packet), model.control_bytes(packet)) == (units, 4 * units)


def test_identities_cost_4_bytes_each() -> None:
    model = GK(tested="c")
    first = step_at(model.send(model.start(1, 3), Message(1, 1, frozenset({2, 3}))))
    second = step_at(model.send(first.state, Message(1, 2, frozenset({2}))), 1)
    assert second.packets[0].control.SP[0] == (frozenset(), frozenset({1}), frozenset({1}))
    assert (model.control_units(second.packets[0]), model.control_bytes(second.packets[0])) == (2, 8)
