"""Tests of the wrapper that buffers packets on arrival and delivers them later.

The reference explorer checks whether the choice among buffered packets matters (X-3), and whether a process may block
while a packet waits (X-6).

`choice` (X-3) says which packet is delivered next: any (a), the oldest (b), or the oldest of any one sender (c). `wait`
(X-6) says what a process does while its oldest packet is blocked: everything (a), only send (b), or nothing (c). The
wrapped models (RST, KS, Jang, BSS) are causal-order algorithms; `Null` orders nothing.
"""

import pytest

from precede.models import Message, Model, Packet, Step
from precede.models.bss import BSS
from precede.models.buffered import Buffered, BufferedState, BufferedWithFacts, buffered
from precede.models.jang import Jang
from precede.models.ks import KS
from precede.models.null import Null
from precede.models.rst import RST
from tests.common.oracles.reference_explorer import explored

ZERO = ((0, 0, 0),) * 3
NEEDS_FIRST_OF_1 = ((0, 0, 1), (0, 0, 0), (0, 0, 0))
"""The matrix of a message that must wait at process 3 for the first message of process 1."""


def packet_to_3(sender: int, number: int, matrix: tuple[tuple[int, ...], ...] = ZERO) -> Packet:
    return Packet(sender, 3, Message(sender, number, frozenset({3})), matrix)


LATE, EARLY, OTHER = packet_to_3(1, 2, NEEDS_FIRST_OF_1), packet_to_3(1, 1), packet_to_3(2, 1)


def state_after_arrivals(model: Buffered, *packets: Packet) -> BufferedState:
    state = model.start(3, 3)
    for packet in packets:
        step = model.receive(state, packet)
        assert isinstance(step, Step) and step.delivered == ()
        state = step.state  # type: ignore[assignment]
    return state


def deliverable(model: Buffered, state: BufferedState) -> list[tuple[int, int]]:
    steps = list(model.internal(state))
    assert [step.name for step in steps] == ["deliver {}.{}".format(*step.delivered[0]) for step in steps]
    return [step.delivered[0][:2] for step in steps]


def test_every_packet_is_taken_on_arrival_and_delivered_when_its_condition_holds() -> None:
    model = buffered(RST())
    state = state_after_arrivals(model, LATE)
    assert state == BufferedState(RST().start(3, 3), (LATE,))
    assert deliverable(model, state) == []
    (step,) = model.internal(state_after_arrivals(model, LATE, EARLY))
    assert step.delivered == (EARLY.message,) and step.packets == ()
    assert step.state.buffer == (LATE,)  # type: ignore[attr-defined]
    assert deliverable(model, step.state) == [(1, 2)]  # type: ignore[arg-type]


@pytest.mark.parametrize(("choice", "now"), [("a", [(1, 1), (1, 3), (2, 1)]), ("b", [(2, 1)]), ("c", [(1, 3), (2, 1)])])
def test_the_choice_policy_selects_the_deliverable_packets(choice: str, now: list[tuple[int, int]]) -> None:
    """The packets arrive in the order 1.2, 2.1, 1.3, 1.1. Only 1.2 has to wait."""
    model = buffered(RST(), choice)
    assert deliverable(model, state_after_arrivals(model, LATE, OTHER, packet_to_3(1, 3), EARLY)) == now


@pytest.mark.parametrize(("choice", "same"), [("a", True), ("b", False), ("c", True)])
def test_the_buffer_has_an_order_only_where_it_counts(choice: str, same: bool) -> None:
    model = buffered(RST(), choice)
    assert (state_after_arrivals(model, EARLY, OTHER) == state_after_arrivals(model, OTHER, EARLY)) == same
    assert (state_after_arrivals(model, EARLY, LATE) == state_after_arrivals(model, LATE, EARLY)) == (choice == "a")


@pytest.mark.parametrize(("wait", "now", "sends"), [("a", [(1, 1)], True), ("b", [], True), ("c", [], False)])
def test_the_wait_policy_decides_whether_a_blocked_process_delivers_or_sends(
    wait: str, now: list[tuple[int, int]], sends: bool
) -> None:
    model = buffered(RST(), wait=wait)
    message = Message(3, 1, frozenset({1}))
    state = state_after_arrivals(model, LATE, EARLY)
    assert deliverable(model, state) == now
    assert bool(model.send(state, message)) == sends
    assert model.send(state_after_arrivals(model, EARLY, LATE), message)


def test_the_packets_and_facts_are_those_of_the_inner_model() -> None:
    model, message = buffered(Jang()), Message(1, 1, frozenset({2, 3}))
    (sent,) = model.send(model.start(1, 3), message)  # type: ignore[union-attr, misc]
    inner = Jang().send(Jang().start(1, 3), message)
    assert isinstance(inner, Step) and isinstance(model, BufferedWithFacts)
    assert sent == Step(BufferedState(inner.state, ()), inner.packets)
    assert model.state_facts(sent.state) == {((1, 1), 2), ((1, 1), 3)}
    assert model.packet_facts(sent.packets[0]) == frozenset()
    assert model.control_bytes(sent.packets[0]) == Jang().control_bytes(inner.packets[0])
    assert not isinstance(buffered(RST()), BufferedWithFacts)
    assert [buffered(RST(own_copy=letter)).self_addressed for letter in "ab"] == [False, True]


DELAYED_BY_CHOICE = {"NoNeedlessDelay": 4}
"""The violation when a deliverable packet has to wait behind an older arrival."""
STUCK, STUCK_IN_FIFO = {"NoNeedlessDelay": 4, "Delivery": 4}, {"NoNeedlessDelay": 4, "Delivery": 6}


@pytest.mark.slow("a-b-unordered-1687-violated3")
@pytest.mark.parametrize(
    ("choice", "wait", "channel", "states", "violated"),
    [
        pytest.param("a", "a", "unordered", 1528, {}, marks=pytest.mark.slow),
        pytest.param("b", "a", "unordered", 1687, DELAYED_BY_CHOICE, marks=pytest.mark.slow),
        pytest.param("c", "a", "unordered", 1615, {}, marks=pytest.mark.slow),
        ("a", "b", "unordered", 1687, STUCK),
        pytest.param("a", "c", "unordered", 1687, STUCK, marks=pytest.mark.slow),
        pytest.param("a", "a", "fifo", 1447, {}, marks=pytest.mark.slow),
        ("b", "a", "fifo", 1519, DELAYED_BY_CHOICE),
        pytest.param("c", "a", "fifo", 1447, {}, marks=pytest.mark.slow),
        pytest.param("a", "b", "fifo", 1519, STUCK_IN_FIFO, marks=pytest.mark.slow),
        pytest.param("a", "c", "fifo", 1519, STUCK_IN_FIFO, marks=pytest.mark.slow),
    ],
)
def test_any_choice_is_safe_but_blocking_deadlocks(
    choice: str, wait: str, channel: str, states: int, violated: dict[str, int]
) -> None:
    """Every choice policy keeps causal order and delivers everything. Blocking deadlocks even on FIFO channels."""
    found = explored(buffered(Jang(), choice, wait), processes=3, sends=2, channel=channel)
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.slow("b-violated1-ks", "a-violated0-ks", "c-violated2-rst", "c-violated2-ks", "b-violated1-rst")
@pytest.mark.parametrize("inner", [RST(), KS()], ids=["rst", "ks"])
@pytest.mark.parametrize(("wait", "violated"), [("a", {}), ("b", STUCK), ("c", STUCK)])
def test_blocking_deadlocks_rst_and_ks_too(inner: Model, wait: str, violated: dict[str, int]) -> None:
    assert explored(buffered(inner, wait=wait), processes=3, sends=2).violated == violated


@pytest.mark.parametrize("wait", ["a", "b", "c"])
def test_two_processes_with_fifo_channels_never_block(wait: str) -> None:
    found = explored(buffered(RST(), wait=wait), processes=2, sends=4, channel="fifo")
    assert (len(found.states), found.violated) == (573, {})


@pytest.mark.slow("b-7")
@pytest.mark.parametrize(
    ("wait", "steps"),
    [pytest.param("a", None, marks=pytest.mark.slow), ("b", 7), pytest.param("c", 7, marks=pytest.mark.slow)],
)
def test_in_unicast_the_triangle_blocks(wait: str, steps: int | None) -> None:
    """P1 sends to P3, then to P2, and P2 sends to P3. P2's message arrives first and blocks the one that it waits
    for."""
    found = explored(buffered(RST(), wait=wait), processes=3, sends=3, dests="unicast", channel="fifo")
    assert found.violated.get("Delivery") == steps


@pytest.mark.parametrize(
    ("choice", "violated"),
    [("a", {"CausalOrder": 4}), ("b", {"CausalOrder": 4}), ("c", {"CausalOrder": 4})],
)
def test_no_buffer_policy_orders_unordered_channels_for_the_null_model(choice: str, violated: dict[str, int]) -> None:
    found = explored(buffered(Null(), choice), processes=2, sends=2)
    assert {"CausalOrder": found.violated["CausalOrder"]} == violated


@pytest.mark.parametrize(("choice", "violated"), [("a", 5), ("b", None), ("c", None)])
def test_fifo_arrivals_are_enough_for_two_processes_when_the_oldest_goes_first(
    choice: str, violated: int | None
) -> None:
    """If any buffered packet may be delivered (X-3a), FIFO arrival does not even order the messages of one channel."""
    found = explored(buffered(Null(), choice), processes=2, sends=2, channel="fifo")
    assert found.violated.get("CausalOrder") == violated


def test_buffering_does_not_change_the_states_of_bss() -> None:
    plain = explored(BSS(), processes=3, sends=2)
    found = explored(buffered(BSS()), processes=3, sends=2, dests="broadcast")
    assert found.violated == plain.violated == {}
    assert len({tuple(o.state.process for o in s.locals) for s in found.states}) == len(
        {tuple(o.state for o in s.locals) for s in plain.states}
    )
