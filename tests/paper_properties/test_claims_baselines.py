"""Tests that the claims about the baseline algorithms hold in all states of small runs, and that faulty variants and
hand-made states refute them.

The first test says what each claim means. A keyword argument of the model selects a reading. A result such as
{"C-BJ-1": 3} says that a shortest run refuting that claim has three steps.
"""

from functools import cache
from typing import Any

import pytest

from precede.checker.core.causal_past import Past, Sent
from precede.checker.papers.properties import baselines
from precede.checker.papers.properties.registry import CLAIMS
from precede.models import Message, Model, Packet
from precede.models.birman_joseph import BirmanJoseph
from precede.models.bss_changed import BSSChanged
from precede.models.bss_groups import BSSGroups
from precede.models.differential_clocks import DifferentialClocks
from precede.models.psync import Psync, PsyncState
from precede.models.psync_requests import PsyncRequests
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import evaluate_claims, false_claims, holds

TRIANGLE = (frozenset({1, 2}), frozenset({2, 3}), frozenset({1, 3}))
BASELINE_CLAIMS = tuple(id for id, claim in CLAIMS.items() if claim.judge.__module__ == baselines.__name__)


def claims_of(name: str) -> tuple[str, ...]:
    return tuple(id for id in BASELINE_CLAIMS if name in CLAIMS[id].models)


@cache
def explore_cached(model: Model, **bounds: Any) -> StateGraph:
    return explored(model, **bounds)


def test_the_expected_baseline_claims_are_registered() -> None:
    assert set(BASELINE_CLAIMS) == {
        # Vector clocks that send only differences equal full ones: in a state, on a packet, and once rebuilt.
        *("C-B-4", "C-B-4-msg", "C-B-4-rebuilt"),
        # Psync's view (its graph of known messages) has at most one leaf for each process; so has a packet.
        *("C-B-5", "C-B-5-msg"),
        # The vector clock of each group counts the known messages (1); a packet omits only unchanged clocks (2).
        *("C-BSS-1", "C-BSS-2", "C-BSS-2-rebuilt"),
        # A Birman-Joseph process buffers every message of its causal past.
        "C-BJ-1",
        # Psync's leaves are the latest messages (1); a message that all have followed is delivered everywhere (2).
        *("C-PS-1", "C-PS-2"),
    }


HOLDING_CASES: list[Any] = [
    pytest.param("differential-clocks", DifferentialClocks(), {"sends": 3}, marks=pytest.mark.slow),
    ("differential-clocks", DifferentialClocks(rebuilt="b"), {"sends": 3, "channel": "unordered"}),
    ("bss-groups", BSSGroups(), {"sends": 3, "dests": "unicast"}),
    ("bss-groups", BSSGroups(), {"sends": 2}),
    pytest.param(
        "bss-changed", BSSChanged(), {"sends": 3, "dests": "groups", "groups": TRIANGLE}, marks=pytest.mark.slow
    ),
    pytest.param("bss-changed", BSSChanged(), {"sends": 2}, marks=pytest.mark.slow),
    ("bss-changed", BSSChanged(since="b"), {"sends": 2, "channel": "unordered"}),
    pytest.param(
        "birman-joseph", BirmanJoseph(), {"sends": 3, "dests": "unicast", "losses": 1}, marks=pytest.mark.slow
    ),
    pytest.param("birman-joseph", BirmanJoseph(), {"sends": 2, "duplicates": 1}, marks=pytest.mark.slow),
    ("birman-joseph", BirmanJoseph(carried="c"), {"sends": 3, "dests": "unicast", "channel": "fifo"}),
    ("psync", Psync(), {"sends": 3}),
    pytest.param("psync-requests", PsyncRequests(), {"sends": 3, "channel": "fifo"}, marks=pytest.mark.slow),
    pytest.param("psync-requests", PsyncRequests(), {"sends": 2, "losses": 1}, marks=pytest.mark.slow),
]
"""Rows of (model name, model, bounds) for which all claims about the model hold."""


@pytest.mark.slow("birman-joseph-BirmanJoseph(carried='c')-{'sends': 3, 'dests': 'unicast', 'channel': 'fifo'}")
@pytest.mark.parametrize(("name", "model", "bounds"), HOLDING_CASES, ids=lambda value: str(value))
def test_the_claims_hold(name: str, model: Model, bounds: dict[str, Any]) -> None:
    results = evaluate_claims(model, explore_cached(model, **bounds), *claims_of(name))
    assert {id: result.false_after for id, result in results.items() if result.false_after is not None} == {}
    assert results
    assert all(result.checked >= 24 for result in results.values())


REFUTED_CASES: list[Any] = [
    (
        "differential-clocks",
        # The counter that dates changes ignores deliveries, so packets omit components that have changed.
        DifferentialClocks(counter="b"),
        {"sends": 2},
        {"C-B-4": 6, "C-B-4-msg": 4, "C-B-4-rebuilt": 6},
    ),
    (
        "differential-clocks",
        # Without FIFO channels, differences are applied in the wrong order.
        DifferentialClocks(),
        {"sends": 3, "processes": 2, "channel": "unordered"},
        {"C-B-4-rebuilt": 8},
    ),
    # The clocks of groups that a process is not in are dropped (b), or kept but not merged (c).
    ("bss-groups", BSSGroups(others="b"), {"sends": 3, "dests": "unicast"}, {"C-BSS-1": 5}),
    ("bss-groups", BSSGroups(others="c"), {"sends": 3, "dests": "unicast"}, {"C-BSS-1": 3}),
    pytest.param(
        "bss-changed",
        # Without FIFO channels, omitted clocks are filled in from the wrong packet.
        BSSChanged(),
        {"sends": 2, "channel": "unordered"},
        {"C-BSS-1": 4, "C-BSS-2-rebuilt": 4},
        marks=pytest.mark.slow,
    ),
    # A packet carries only messages addressed to its receiver (b), or only those not yet sent to it (c).
    ("birman-joseph", BirmanJoseph(carried="b"), {"sends": 2}, {"C-BJ-1": 3}),
    ("birman-joseph", BirmanJoseph(carried="c"), {"sends": 2}, {"C-BJ-1": 3}),
    # A receiver ignores predecessors that are not addressed to it.
    pytest.param("psync", Psync(subsets="c"), {"sends": 3, "dests": "unicast"}, {"C-PS-1": 5}, marks=pytest.mark.slow),
]
"""Rows of (model name, model, bounds, false claims with the lengths of their shortest counterexamples)."""


@pytest.mark.slow("birman-joseph-BirmanJoseph(carried='c')-{'sends': 2}-{'C-BJ-1': 3}")
@pytest.mark.parametrize(("name", "model", "bounds", "false"), REFUTED_CASES, ids=lambda value: str(value))
def test_other_readings_and_channels_refute_the_expected_claims(
    name: str, model: Model, bounds: dict[str, Any], false: dict[str, int]
) -> None:
    assert false_claims(model, explore_cached(model, **bounds), *claims_of(name)) == false


M1, M2, M3 = (Message(p, 1, frozenset({1, 2, 3}) - {p}) for p in (1, 2, 3))
NONE = frozenset[Message]()


def test_a_view_with_more_leaves_than_participants_breaks_c_b_5() -> None:
    unrelated = frozenset((Message(1, number, frozenset({2, 3})), NONE) for number in (1, 2, 3))
    more = unrelated | {(M2, NONE)}
    assert holds("C-B-5", state=PsyncState(3, 3, unrelated))
    assert not holds("C-B-5", state=PsyncState(3, 3, more))
    names = frozenset(m for m, _ in unrelated)
    assert not holds("C-B-5-msg", packet=Packet(3, 1, M3, names))
    assert holds("C-B-5-msg", packet=Packet(3, 1, M3, frozenset({M1, M2})))


def test_c_ps_2_asks_for_every_delivery_of_a_message_that_all_follow() -> None:
    """In the view, 2.1 follows 1.1 and 3.1 follows 2.1. So 1.1 must have been delivered at both P2 and P3."""
    view = frozenset({(M1, NONE), (M2, frozenset({M1})), (M3, frozenset({M2}))})
    at_2, both = {((1, 1), 2)}, {((1, 1), 2), ((1, 1), 3)}
    sent = frozenset({Sent(M1, Past())})
    assert not holds("C-PS-2", state=PsyncState(1, 3, view), past=Past(sent, frozenset(at_2)))
    assert holds("C-PS-2", state=PsyncState(1, 3, view), past=Past(sent, frozenset(both)))
    assert holds("C-PS-2", state=PsyncState(1, 3, view - {(M3, frozenset({M2}))}), past=Past(sent, frozenset(at_2)))


def test_c_ps_2_is_not_vacuous() -> None:
    """Some reachable view has a message that all other processes have followed."""
    views = {local.state for g in explore_cached(Psync(), sends=3).states for local in g.locals}
    graphs = [(state.G, m) for state in views for m, _ in state.G]  # type: ignore[attr-defined]
    followed = [{follower.sender for follower in baselines.descendants(G, m)} | {m.sender} for G, m in graphs]
    assert {1, 2, 3} in followed


def test_a_vector_left_out_of_a_copy_breaks_c_bss_2() -> None:
    """P1 sends in group {1,2}, then in {1,2,3}. A copy may omit the first group's vector only under BSS-4a (changes
    since the last copy to the same destination), and only on the way to P2, which already has it."""
    first = Message(1, 1, frozenset({2}))
    past = Past().after_send(first)
    second = Message(1, 2, frozenset({2, 3}))
    in_all = (frozenset({1, 2, 3}), (1, 0, 0))
    both = ((frozenset({1, 2}), (1, 0, 0)), in_all)
    for letter, to, enough in (("a", 2, True), ("a", 3, False), ("b", 2, False), ("b", 3, False)):
        for control, answer in (((in_all,), enough), (both, True)):
            packet = Packet(1, to, second, control)
            assert holds("C-BSS-2", model=BSSChanged(since=letter), packet=packet, past=past) == answer
