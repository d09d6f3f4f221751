"""Tests of ordering through clusters and their representatives (Kshemkalyani and Singhal, Section 7.1), with its
readings (KS-30). Single steps are checked by hand, and small bounds with the reference explorer.

The smallest member of a cluster represents it. A zone is a set of processes that run one ordering algorithm among
themselves: KS (Kshemkalyani and Singhal's), or Null, which adds no control information. Within a cluster, messages go
through the representative (KS-30a), directly with KS (b), or directly with Null (c). KS-30d is like a, but
representatives forward on arrival instead of on delivery.
"""

from typing import Any

import pytest

from precede.models import Message, Packet, Sets, Step
from precede.models.hierarchical import Hierarchical
from tests.common.oracles.reference_explorer import explored


def single_step(steps: object) -> Step:
    assert isinstance(steps, Step)
    return steps


def sets(*groups: set[int]) -> Sets:
    return tuple(map(frozenset, groups))


def zone_algorithms(model: Hierarchical, processes: int) -> dict[tuple[int, ...], str]:
    """Return the name of the ordering algorithm of each zone."""
    return {tuple(sorted(zone)): type(inner).__name__ for zone, inner in model.orderings(processes).items()}


THREE_LEVELS = sets({1, 2}, {3, 4}, {1, 2, 3, 4}, {5, 6})


def test_by_default_clusters_are_pairs() -> None:
    assert zone_algorithms(Hierarchical(), 5) == {(1, 3, 5): "KS", (1, 2): "Null", (3, 4): "Null"}


def test_the_reading_selects_the_zones_within_a_cluster() -> None:
    clusters = sets({1, 2, 3}, {4, 5, 6})
    pairs = {(1, 2): "Null", (1, 3): "Null", (4, 5): "Null", (4, 6): "Null"}
    assert zone_algorithms(Hierarchical(clusters), 6) == {(1, 4): "KS"} | pairs
    assert zone_algorithms(Hierarchical(clusters, "d"), 6) == {(1, 4): "KS"} | pairs
    assert zone_algorithms(Hierarchical(clusters, "b"), 6) == {(1, 4): "KS", (1, 2, 3): "KS", (4, 5, 6): "KS"}
    assert zone_algorithms(Hierarchical(clusters, "c"), 6) == {(1, 4): "KS", (1, 2, 3): "Null", (4, 5, 6): "Null"}


def test_a_cluster_of_clusters_is_a_level() -> None:
    """P1 represents {1,2} and {1,2,3,4}. P3 represents {3,4} and reports to P1."""
    levels = {(1, 5): "KS", (1, 3): "Null", (1, 2): "Null", (3, 4): "Null", (5, 6): "Null"}
    assert zone_algorithms(Hierarchical(THREE_LEVELS), 6) == levels
    assert zone_algorithms(Hierarchical(THREE_LEVELS, "b"), 6) == dict.fromkeys(levels, "KS")


def test_a_cluster_of_all_is_the_centralised_organisation() -> None:
    assert zone_algorithms(Hierarchical(sets({1, 2, 3, 4})), 4) == {(1, 2): "Null", (1, 3): "Null", (1, 4): "Null"}


def test_a_message_goes_up_across_and_down() -> None:
    """P2's message for P4 and P6 goes up to P1, across to P3 and P5 under KS, and down into their clusters."""
    model, message = Hierarchical(), Message(2, 1, frozenset({4, 6}))
    (up,) = single_step(model.send(model.start(2, 6), message)).packets
    assert isinstance(up, Packet)
    assert (up.to, up.control.ahead, up.control.control) == (1, {4, 6}, None)
    at_1 = single_step(model.receive(model.start(1, 6), up))
    assert at_1.delivered == ()
    to_3, to_5 = at_1.packets
    assert isinstance(to_3, Packet) and isinstance(to_5, Packet)
    assert [(p.to, p.control.message) for p in (to_3, to_5)] == [
        (3, Message(1, 1, frozenset({2, 3}))),
        (5, Message(1, 1, frozenset({2, 3}))),
    ]
    at_3 = single_step(model.receive(model.start(3, 6), to_3))
    (down,) = at_3.packets
    assert isinstance(down, Packet)
    assert (at_3.delivered, down.to, down.control.control) == ((), 4, None)
    assert single_step(model.receive(model.start(4, 6), down)).delivered == (message,)


def test_only_the_representatives_pay_for_control_information() -> None:
    model, message = Hierarchical(), Message(2, 1, frozenset({4}))
    (up,) = single_step(model.send(model.start(2, 6), message)).packets
    assert isinstance(up, Packet)
    (across,) = single_step(model.receive(model.start(1, 6), up)).packets
    assert isinstance(across, Packet)
    assert (model.control_units(up), model.control_bytes(up)) == (0, 0)
    assert (model.control_units(across), model.control_bytes(across)) == (0, 18)


Verdict = dict[str, int]


def check_claims(model: Hierarchical, **bounds: Any) -> tuple[int, Verdict]:
    """Return the number of states, and the counterexample length of each claimed property that is violated."""
    found = explored(model, **bounds)
    return len(found.states), {name: length for name, length in found.violated.items() if name in model.claims}


@pytest.mark.slow
def test_the_claims_hold_with_three_processes() -> None:
    assert check_claims(Hierarchical(), processes=3, sends=3) == (9258, {})


@pytest.mark.slow
@pytest.mark.parametrize("letter", "acd")
def test_between_a_process_and_its_representative_channels_have_to_be_fifo(letter: str) -> None:
    found = check_claims(Hierarchical(local=letter), processes=3, sends=2, channel="unordered")
    assert found[1] == {"CausalOrder": 3}


@pytest.mark.slow
def test_with_ks_in_the_clusters_channels_need_not_be_fifo() -> None:
    assert check_claims(Hierarchical(local="b"), processes=3, sends=3, channel="unordered") == (9752, {})


TRIANGLE = sets({1, 2}, {1, 4}, {2, 4})
"""Destination groups in which only P1, P2 and P4 exchange messages."""
LEVELS = sets({2, 3, 4}, {3, 4})
"""Nested clusters: P2 represents {2,3,4}, P3 represents {3,4}, and P1 is alone."""


@pytest.mark.sample(1)
@pytest.mark.slow("a-3051")
@pytest.mark.parametrize(
    ("letter", "states"),
    [("a", 3051), pytest.param("b", 4015, marks=pytest.mark.slow), pytest.param("c", 3051, marks=pytest.mark.slow)],
)
def test_the_claims_hold_with_three_levels(letter: str, states: int) -> None:
    found = check_claims(Hierarchical(LEVELS, letter), processes=4, sends=3, dests="groups", groups=TRIANGLE)
    assert found == (states, {})


@pytest.mark.slow("c-verdict2")
@pytest.mark.parametrize(
    ("letter", "verdict"),
    [
        pytest.param("a", {}, marks=pytest.mark.slow),
        pytest.param("b", {}, marks=pytest.mark.slow),
        ("c", {}),
        pytest.param("d", {"CausalOrder": 6}, marks=pytest.mark.slow),
    ],
)
def test_a_representative_must_forward_on_delivery_not_on_arrival(letter: str, verdict: Verdict) -> None:
    """P3 represents P4. P1 sends to P4, then to P2, and P2 sends to P4. P2's message reaches P3 first, and under KS-30d
    P3 forwards it too early."""
    clusters = sets({3, 4})
    found = check_claims(Hierarchical(clusters, letter), processes=4, sends=3, dests="groups", groups=TRIANGLE)
    assert found[1] == verdict


def test_two_representatives_may_forward_on_arrival() -> None:
    assert check_claims(Hierarchical(local="d"), processes=3, sends=2)[1] == {}


@pytest.mark.parametrize(("letter", "verdict"), [("a", {}), ("b", {}), ("c", {"CausalOrder": 4}), ("d", {})])
def test_messages_within_a_cluster_of_three_need_ordering(letter: str, verdict: Verdict) -> None:
    """P1 sends to P2 and P3; P2 delivers that and sends to P3. Under KS-30c the second message can overtake."""
    assert check_claims(Hierarchical(sets({1, 2, 3}), letter), processes=3, sends=2)[1] == verdict
