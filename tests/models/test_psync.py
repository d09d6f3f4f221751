"""Tests of Psync, where a message names the leaves of its sender's context graph: subsets as destinations (PS-1), and
the variant that requests lost messages. Small bounds are checked with the reference explorer.

The context graph, or view, holds the known messages, each with its direct predecessors; a leaf has no successor. Step
d1 is the delivery condition. A named predecessor that is not addressed to the receiver is awaited under PS-1b and
ignored under PS-1c; PS-1a allows only broadcasts.
"""

from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.models import Message, Packet, Signal, Step
from precede.models.psync import Psync, PsyncState
from precede.models.psync_requests import PsyncRequests, PsyncRequestsState
from tests.common.oracles.reference_explorer import ReferenceExplorer, StateGraph, explored

NONE = frozenset[Message]()
M1, M2, M3 = (Message(p, 1, frozenset({1, 2, 3}) - {p}) for p in (1, 2, 3))
NEXT = Message(1, 2, M1.dests)
VIEW = frozenset({(M1, NONE), (M2, frozenset({M1})), (M3, frozenset({M1}))})
"""A view in which 2.1 and 3.1 both follow 1.1 and are concurrent."""


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def test_a_copy_names_the_leaves_of_the_view_and_becomes_the_only_leaf() -> None:
    step = single_step(Psync().send(PsyncState(1, 3, VIEW), NEXT))
    assert [(packet.to, packet.control) for packet in step.packets] == [(2, {M2, M3}), (3, {M2, M3})]
    following = single_step(Psync().send(step.state, Message(1, 3, M1.dests)))
    assert following.packets[0].control == {NEXT}


def test_d1_waits_for_all_that_is_named() -> None:
    copy = Packet(1, 2, NEXT, frozenset({M2, M3}))
    for known in (VIEW - {(M3, frozenset({M1}))}, frozenset[Any]()):
        assert Psync().receive(PsyncState(2, 3, known), copy) is None
    step = single_step(Psync().receive(PsyncState(2, 3, VIEW), copy))
    assert step == Step(PsyncState(2, 3, VIEW | {(NEXT, frozenset({M2, M3}))}), (), (NEXT,))


def test_a_predecessor_addressed_elsewhere_is_awaited_or_ignored() -> None:
    """P1 sends to P3 and then to P2. The second message names the first, which P2 will never get."""
    to_3, to_2 = Message(1, 1, frozenset({3})), Message(1, 2, frozenset({2}))
    assert Psync().send(Psync().start(1, 3), to_3) is None
    for letter, delivers in (("b", False), ("c", True)):
        model = Psync(subsets=letter)
        state = single_step(model.send(model.start(1, 3), to_3)).state
        packet = single_step(model.send(state, to_2)).packets[0]
        assert packet.control == {to_3}
        assert (model.receive(model.start(2, 3), packet) is not None) == delivers


def test_the_own_copy_is_delivered_at_once_and_changes_nothing() -> None:
    step = single_step(Psync().receive(PsyncState(1, 3, VIEW), Packet(1, 1, M1, frozenset({NEXT}))))
    assert step == Step(PsyncState(1, 3, VIEW), (), (M1,))


def test_facts_and_control_sizes_follow_from_the_leaves() -> None:
    copy = Packet(1, 3, NEXT, frozenset({M2, M3}))
    assert Psync().state_facts(PsyncState(1, 3, VIEW)) == {((2, 1), 3), ((3, 1), 2)}
    assert Psync().packet_facts(copy) == {((2, 1), 3)}
    assert (Psync().control_units(copy), Psync().control_bytes(copy)) == (2, 12)
    assert Psync(subsets="c").control_bytes(copy) == 12 + 2 * 4


@pytest.mark.parametrize("channel", ["unordered", "fifo"])
def test_broadcasts_violate_no_property(channel: str) -> None:
    """The counts equal those of an ideal causal-order algorithm."""
    found = explored(Psync(), channel=channel)
    assert (len(found.states), found.transitions, found.violated) == (1_085, 2_424, {})


@pytest.mark.slow("c-unordered-1163-shortest2")
@pytest.mark.parametrize(
    ("letter", "channel", "states", "shortest"),
    [
        ("b", "unordered", 743, {"NoNeedlessDelay": 2, "Delivery": 3}),
        ("b", "fifo", 743, {"NoNeedlessDelay": 2, "Delivery": 3}),
        ("c", "unordered", 1_163, {"CausalOrder": 4}),
        pytest.param("c", "fifo", 1_151, {"CausalOrder": 5}, marks=pytest.mark.slow),
    ],
)
def test_unicasts_either_block_or_violate_causal_order(
    letter: str, channel: str, states: int, shortest: dict[str, int]
) -> None:
    """A predecessor addressed elsewhere never arrives (PS-1b). Ignoring it also hides its own predecessors (PS-1c)."""
    found = explored(Psync(subsets=letter), dests="unicast", channel=channel)
    assert len(found.states) == states
    assert {n: s for n, s in found.violated.items() if n in ("CausalOrder", "Delivery", "NoNeedlessDelay")} == shortest


def test_without_requests_a_loss_blocks_and_a_duplicate_is_delivered_twice() -> None:
    assert explored(Psync(), sends=2, losses=1).violated == {"Delivery": 3}
    assert explored(Psync(), sends=2, duplicates=1).violated == {"Integrity": 4}


WITH_REQUESTS = PsyncRequests()


def test_a_missing_predecessor_is_requested_and_delivered_first() -> None:
    """P3 receives 2.1 before its predecessor 1.1, and asks P2 for that message."""
    state: PsyncRequestsState = WITH_REQUESTS.start(3, 3)
    step = single_step(WITH_REQUESTS.receive(state, Packet(2, 3, M2, frozenset({M1}))))
    assert (step.delivered, step.packets) == ((), (Signal(3, 2, M1),))
    assert step.state.held == {(M2, frozenset({M1}))}
    asked = WITH_REQUESTS.start(2, 3)._replace(G=frozenset({(M1, NONE), (M2, frozenset({M1}))}))
    answer = single_step(WITH_REQUESTS.signal(asked, Signal(3, 2, M1)))
    assert answer == Step(asked, (Packet(2, 3, M1, NONE),))
    after = single_step(WITH_REQUESTS.receive(step.state, answer.packets[0]))
    assert after.delivered == (M1, M2)
    assert after.state == state._replace(G=asked.G)
    assert single_step(WITH_REQUESTS.receive(after.state, Packet(1, 3, M1, NONE))) == Step(after.state)


def test_a_buffered_message_is_not_requested() -> None:
    state = WITH_REQUESTS.start(3, 3)._replace(held=frozenset({(M2, frozenset({M1}))}))
    step = single_step(WITH_REQUESTS.receive(state, Packet(1, 3, NEXT, frozenset({M2}))))
    assert (step.packets, step.delivered) == ((), ())
    assert single_step(WITH_REQUESTS.receive(state, Packet(2, 3, M2, frozenset({M1})))) == Step(state)


def test_a_request_is_repeated_as_often_as_the_parameter_says() -> None:
    state = WITH_REQUESTS.start(3, 3)._replace(held=frozenset({(M2, frozenset({M1}))}))
    assert list(WITH_REQUESTS.internal(state)) == []
    [repeat] = PsyncRequests(repeats=1).internal(state)
    assert (repeat.name, repeat.packets) == ("ask 2 again for 1.1", (Signal(3, 2, M1),))
    assert list(PsyncRequests(repeats=1).internal(repeat.state)) == []
    answered = single_step(PsyncRequests(repeats=1).receive(repeat.state, Packet(2, 3, M1, NONE)))
    assert answered.state.again == ()


def explore_and_count_stuck(model: PsyncRequests, **bounds: Any) -> tuple[StateGraph, int]:
    """Return the state graph, and the number of terminal states in which an arrived message is still undelivered."""
    naive = ReferenceExplorer(model, Bounds(**({"dests": model.load} | bounds)))
    found = naive.explore(50_000)
    holding = [g for g in found.states if any(local.state != "down" and local.held for local in g.locals)]
    return found, sum(not naive.moves(g) for g in holding)


@pytest.mark.parametrize(
    ("repeats", "bounds", "states", "held", "shortest"),
    [
        (0, {"sends": 2}, 304, 0, {}),
        pytest.param(0, {"sends": 3, "channel": "fifo"}, 2_636, 0, {}, marks=pytest.mark.slow),
        pytest.param(0, {"sends": 2, "duplicates": 1}, 1_888, 0, {}, marks=pytest.mark.slow),
        (0, {"sends": 2, "losses": 1}, 793, 0, {"Delivery": 3}),
        (0, {"sends": 3, "processes": 2, "losses": 1}, 325, 0, {"Delivery": 2}),
        pytest.param(0, {"sends": 2, "losses": 2}, 1_126, 12, {"Delivery": 3}, marks=pytest.mark.slow),
        pytest.param(1, {"sends": 2, "losses": 2}, 2_947, 0, {"Delivery": 3}, marks=pytest.mark.slow),
        pytest.param(0, {"sends": 2, "losses": 1, "crashes": 1}, 3_118, 18, {"Delivery": 3}, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_requests_recover_the_predecessors_of_an_arrived_message(
    repeats: int, bounds: dict[str, Any], states: int, held: int, shortest: dict[str, int]
) -> None:
    """An arrived message waits for ever only if losses outnumber requests, or if the process that is asked crashes.
    Delivery still fails after any loss, because nobody requests a message that no other message names."""
    found, stuck = explore_and_count_stuck(PsyncRequests(repeats=repeats), **bounds)
    assert (len(found.states), stuck, found.violated) == (states, held, shortest)
