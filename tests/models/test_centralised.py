"""Tests of ordering through a central coordinator (Kshemkalyani and Singhal, Section 7.1) and its readings (KS-29).

Single steps are checked by hand, and small bounds with the reference explorer.

P1 is the coordinator: a sender sends it a request, and it forwards the message. The first letter (KS-29) says what goes
through it: everything (a), only multicasts (b), or everything but own copies (c). `numbered` says which channels have
sequence numbers: none (a), those to the coordinator (b), those from it (c), or both (d).
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Step
from precede.models.centralised import Centralised
from tests.common.oracles.reference_explorer import explored

BOTH, OWN_TOO, THREE_ONLY = frozenset({1, 3}), frozenset({2, 3}), frozenset({3})


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def packet(sender: int, to: int, message: Message, number: int = 0) -> Packet:
    return Packet(sender, to, message, number)


def test_a_message_goes_to_the_coordinator_which_delivers_it_and_tells_the_others() -> None:
    model, message = Centralised(), Message(2, 1, BOTH)
    asked = single_step(model.send(model.start(2, 3), message))
    assert (asked.packets, asked.delivered) == ((packet(2, 1, message),), ())
    served = single_step(model.receive(model.start(1, 3), packet(2, 1, message)))
    assert (served.packets, served.delivered) == ((packet(1, 3, message),), (message,))
    at_3 = single_step(model.receive(model.start(3, 3), packet(1, 3, message)))
    assert (at_3.packets, at_3.delivered) == ((), (message,))


def test_the_coordinator_sends_its_own_messages_directly() -> None:
    model, message = Centralised(), Message(1, 1, frozenset({1, 2, 3}))
    step = single_step(model.send(model.start(1, 3), message))
    assert (step.packets, step.delivered) == ((packet(1, 2, message), packet(1, 3, message)), (message,))


def test_a_message_that_is_not_for_the_coordinator_is_not_delivered_there() -> None:
    step = single_step(Centralised().receive(Centralised().start(1, 3), packet(2, 1, Message(2, 1, THREE_ONLY))))
    assert (step.packets, step.delivered) == ((packet(1, 3, Message(2, 1, THREE_ONLY)),), ())


def test_under_ks_29b_a_unicast_bypasses_the_coordinator() -> None:
    model, message = Centralised("b"), Message(2, 1, THREE_ONLY)
    assert single_step(model.send(model.start(2, 3), message)).packets == (packet(2, 3, message),)
    assert single_step(model.receive(model.start(3, 3), packet(2, 3, message))).delivered == (message,)
    to_1 = Message(2, 1, frozenset({1}))
    assert single_step(model.receive(model.start(1, 3), packet(2, 1, to_1))) == Step(model.start(1, 3), (), (to_1,))
    assert single_step(model.send(model.start(2, 3), Message(2, 1, BOTH))).packets[0].to == 1


def test_direct_messages_do_not_change_the_sequence_numbers() -> None:
    model = Centralised("b", "d")
    for to, direct in (3, Message(2, 2, THREE_ONLY)), (1, Message(2, 2, frozenset({1}))):
        counted: Any = model.start(to, 3)._replace(taken=1, served=(0, 1, 0))
        assert single_step(model.receive(counted, packet(2, to, direct))) == Step(counted, (), (direct,))


def test_the_own_copy_comes_back_or_is_delivered_at_once() -> None:
    message = Message(2, 1, OWN_TOO)
    found = {}
    for letter in "ac":
        model = Centralised(letter)
        asked = single_step(model.send(model.start(2, 3), message))
        served = single_step(model.receive(model.start(1, 3), packet(2, 1, message)))
        found[letter] = asked.delivered, [p.to for p in served.packets]
    assert found == {"a": ((), [2, 3]), "c": ((message,), [3])}


@pytest.mark.parametrize(("letter", "waits"), [("a", False), ("b", True), ("c", False), ("d", True)])
def test_sequence_numbers_order_the_requests_of_each_process(letter: str, waits: bool) -> None:
    model = Centralised(numbered=letter)
    first = single_step(model.send(model.start(2, 3), Message(2, 1, BOTH)))
    second = single_step(model.send(first.state, Message(2, 2, BOTH)))
    start = model.start(1, 3)
    (early,), (late,) = first.packets, second.packets
    assert isinstance(early, Packet) and isinstance(late, Packet)
    assert [model.control_bytes(p) for p in (early, late)] == [4 * waits] * 2
    assert (model.receive(start, late) is None) == waits
    assert single_step(model.receive(single_step(model.receive(start, early)).state, late)).delivered == (late.message,)
    assert single_step(model.receive(start, packet(3, 1, Message(3, 1, BOTH), int(waits)))).delivered


@pytest.mark.parametrize(("letter", "waits"), [("a", False), ("b", False), ("c", True), ("d", True)])
def test_sequence_numbers_order_the_coordinators_copies(letter: str, waits: bool) -> None:
    """The coordinator sends once to P2 and twice to P2 and P3. If copies are numbered, P3 refuses its second one
    first."""
    model = Centralised(numbered=letter)
    state: Any = model.start(1, 3)
    copies = []
    for number, dests in enumerate((frozenset({2}), OWN_TOO, OWN_TOO), 1):
        step = single_step(model.send(state, Message(1, number, dests)))
        state, copies = step.state, copies + [p for p in step.packets if p.to == 3]
    early, late = copies
    assert isinstance(early, Packet) and isinstance(late, Packet)
    assert [p.control for p in (early, late)] == [waits * 1, waits * 2]
    start = model.start(3, 3)
    assert (model.receive(start, late) is None) == waits
    assert single_step(model.receive(single_step(model.receive(start, early)).state, late)).delivered == (late.message,)


Verdict = dict[str, int]


def check_claims(model: Centralised, **bounds: Any) -> tuple[int, Verdict]:
    """Return the number of states, and the counterexample length of each claimed property that is violated."""
    found = explored(model, processes=3, **bounds)
    return len(found.states), {name: length for name, length in found.violated.items() if name in model.claims}


@pytest.mark.sample(1)
@pytest.mark.slow("c", "a")
@pytest.mark.parametrize("letter", "ac")
def test_the_coordinator_orders_all(letter: str) -> None:
    assert check_claims(Centralised(letter), sends=3) == (8189, {})


@pytest.mark.slow
def test_the_claims_hold_with_self_addressed_messages() -> None:
    assert check_claims(Centralised(), sends=2, self_addressed="network") == (3507, {})
    assert check_claims(Centralised("c"), sends=2, self_addressed="network") == (2197, {})


@pytest.mark.parametrize(("letter", "verdict"), [("a", 3), ("b", 3), ("c", 3), ("d", None)])
def test_channels_to_and_from_the_coordinator_have_to_be_fifo(letter: str, verdict: int | None) -> None:
    found = check_claims(Centralised(numbered=letter), sends=2, channel="unordered")
    assert found[1] == ({} if verdict is None else {"CausalOrder": verdict})


@pytest.mark.slow
def test_sequence_numbers_in_both_directions_replace_fifo_channels() -> None:
    assert check_claims(Centralised(numbered="d"), sends=3, channel="unordered") == (8189, {})


def test_unordered_requests_alone_violate_causal_order() -> None:
    """P2 sends twice to P3. The coordinator forwards the later request first, and P3 delivers it first."""
    to_3 = {"dests": "groups", "groups": (frozenset({2, 3}),), "channel": "unordered"}
    assert check_claims(Centralised(numbered="c"), sends=2, **to_3)[1] == {"CausalOrder": 4}
    assert check_claims(Centralised(numbered="d"), sends=2, **to_3)[1] == {}


@pytest.mark.slow("d")
@pytest.mark.parametrize("letter", "ad")
def test_bypassing_the_coordinator_violates_causal_order(letter: str) -> None:
    """P2 multicasts through the coordinator, then overtakes that message with a direct one to P3. With unicasts only,
    the counterexample needs a chain through a third process."""
    assert check_claims(Centralised("b", letter), sends=2)[1] == {"CausalOrder": 3}
    assert check_claims(Centralised("b", letter), sends=3, dests="unicast")[1] == {"CausalOrder": 5}
