"""Tests that the claims of Kshemkalyani and Singhal (KS) hold for their algorithm, and fail for faulty variants of
it. The failures show that the predicates in paper_properties/ks.py can detect an error.

A process keeps a LOG of entries. The entry ((1, 2), {3}) holds one fact: "P3 must still get message 1.2". An entry
without destinations is empty. A fact is required until its delivery, or a later send to the same destination, is
known. A packet carries entries too, in the set O_M.

A keyword argument of the model selects a reading. A result such as {"C-KS-L1": 5} says that a shortest run refuting
that claim has five steps.
"""

from functools import cache

import pytest

from precede.checker.core.causal_past import Past
from precede.checker.papers.properties import ks
from precede.checker.papers.properties.registry import CLAIMS
from precede.models import Message, Packet
from precede.models.ks import KS, Entries, KSState
from precede.models.ks_hardware import KSHardware
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claims_in, evaluate_claims, false_claims, holds


def claims_of(model: str) -> tuple[str, ...]:
    return tuple(id for id in claims_in(ks) if model in CLAIMS[id].models)


@cache
def explore_cached(model: KS, **bounds: object) -> StateGraph:
    return explored(model, **bounds)


ONE_ENTRY_PER_DESTINATION = "C-KS-L1"  # no two entries of one sender name the same destination
NEWEST_CLOCK_NEVER_DECREASES = "C-KS-L2"  # LOG always has an entry of each sender, at least as new as before
NEWEST_MESSAGE_HAS_ENTRY = "C-KS-L3"  # a sender's newest entry is that of its newest known message
ENTRIES_ONLY_SHRINK = "C-KS-L4"  # in one LOG, and a deleted entry never returns
ENTRIES_SHRINK_ON_THE_WAY = "C-KS-L5"  # also from LOG to a packet, and from a packet to LOG
DROPPED_FACTS_WERE_STORED = "C-KS-L6"  # an event drops only facts that LOG had
ONLY_NEWEST_IS_EMPTY = "C-KS-L7"  # of the entries of one sender
ABSENT_ENTRIES_NOT_NEEDED = "C-KS-IMPL"  # a message that is older than a logged one and has no entry is not required
NO_FACT_MISSING = "C-KS-T3"
CAUSAL_ORDER = "C-KS-T4"
NO_FACT_REDUNDANT = "C-KS-T6"
EXACTLY_REQUIRED_FACTS = "C-KS-T7"
FACTS_REACH_DESTINATION = "C-KS-C1"  # a packet to d carries every required fact about d
NO_SEND_BEFORE_DELIVERY = "C-KS-FP"  # no later send to d lies in the causal past of a message's delivery at d
AT_MOST_N_ENTRIES = "C-KS-S1"  # for each sender
EMPTY_ENTRY_LIMITS_DESTINATIONS = "C-KS-S2"  # the entries of a sender with an empty one name fewer than n processes
LEAST_SIZE = "C-KS-S3"  # one pair (sender, destination) for each required fact


def on_packets(claim: str) -> str:
    """Return the id of the claim that says of O_M what `claim` says of LOG."""
    return f"{claim}-msg"


FALSE_CLAIMS = {"C-KS-IMPL-literal": 2}
"""The one claim that KS itself refutes: Section 4.2 read literally, "a LOG with an entry of a sender has all its older
entries". When 1.2 goes to the destinations of 1.1, the entry of 1.1 is deleted."""


@pytest.mark.slow
def test_all_claims_but_the_literal_one_hold_with_three_multicasts() -> None:
    results = evaluate_claims(KS(), explore_cached(KS()), *claims_of("ks"))
    assert {id: result.false_after for id, result in results.items() if result.false_after is not None} == FALSE_CLAIMS
    assert all(result.checked > 40 for result in results.values() if result.false_after is None)


@pytest.mark.slow("at-send")
@pytest.mark.parametrize("self_addressed", [pytest.param("network", marks=pytest.mark.slow), "at-send"])
def test_with_self_addressed_messages_fixed_points_need_not_be_concurrent(self_addressed: str) -> None:
    """A fact stops travelling at its "fixed points": the delivery at d, and a later send to d. The paper says that
    these are concurrent. They are not if a process sends itself a second message before it delivers the first."""
    graph = explore_cached(KS(), processes=2, self_addressed=self_addressed)
    others = {NO_SEND_BEFORE_DELIVERY: 3} if self_addressed == "network" else {}
    assert false_claims(KS(), graph, *claims_of("ks")) == FALSE_CLAIMS | others


@pytest.mark.parametrize(
    ("readings", "false"),
    [
        # A receipt lets an entry that LOG has deleted back in, as the paper's text prints it (KS-2a).
        pytest.param(
            {"guard": "a"},
            {
                ONE_ENTRY_PER_DESTINATION: 5,
                ENTRIES_ONLY_SHRINK: 5,
                ENTRIES_SHRINK_ON_THE_WAY: 5,
                NO_FACT_REDUNDANT: 5,
                EXACTLY_REQUIRED_FACTS: 5,
            },
            marks=pytest.mark.slow,
        ),
        pytest.param(
            # All empty entries are deleted, even the newest of a sender (KS-10b).
            {"null_entries": "b"},
            {
                NEWEST_CLOCK_NEVER_DECREASES: 1,
                NEWEST_MESSAGE_HAS_ENTRY: 2,
                on_packets(NEWEST_MESSAGE_HAS_ENTRY): 2,
                ENTRIES_ONLY_SHRINK: 5,
                ENTRIES_SHRINK_ON_THE_WAY: 4,
                NO_FACT_REDUNDANT: 4,
                on_packets(NO_FACT_REDUNDANT): 5,
                EXACTLY_REQUIRED_FACTS: 4,
                on_packets(EXACTLY_REQUIRED_FACTS): 5,
                LEAST_SIZE: 4,
                on_packets(LEAST_SIZE): 5,
            },
            marks=pytest.mark.slow,
        ),
        # No empty entry is deleted (KS-10c).
        pytest.param(
            {"null_entries": "c"},
            {ONLY_NEWEST_IS_EMPTY: 1, on_packets(ONLY_NEWEST_IS_EMPTY): 2, AT_MOST_N_ENTRIES: 3},
            marks=pytest.mark.slow,
        ),
        # LOG starts without the initial empty entry of each sender (KS-10d).
        pytest.param({"null_entries": "d"}, {NEWEST_CLOCK_NEVER_DECREASES: 1}, marks=pytest.mark.slow),
        pytest.param(
            # The copies of a multicast share one O_M, so later ones lack what earlier ones removed (KS-6c).
            {"copies": "c"},
            {
                on_packets(ABSENT_ENTRIES_NOT_NEEDED): 3,
                on_packets(NO_FACT_MISSING): 2,
                FACTS_REACH_DESTINATION: 2,
                on_packets(EXACTLY_REQUIRED_FACTS): 2,
                on_packets(LEAST_SIZE): 2,
                CAUSAL_ORDER: 3,
                NO_SEND_BEFORE_DELIVERY: 4,
            },
            marks=pytest.mark.slow,
        ),
        # A packet carries the entry of its own message (KS-32b).
        (
            {"own_entry": "b"},
            {
                on_packets(ONE_ENTRY_PER_DESTINATION): 2,
                on_packets(NEWEST_MESSAGE_HAS_ENTRY): 1,
                on_packets(ONLY_NEWEST_IS_EMPTY): 1,
                on_packets(LEAST_SIZE): 1,
            },
        ),
    ],
    ids=str,
)
def test_other_readings_refute_the_expected_claims(readings: dict[str, str], false: dict[str, int]) -> None:
    """Each reading refutes the claims in `false`. Three further claims are evaluated, and must survive it."""
    model = KS(**readings)
    surviving = (DROPPED_FACTS_WERE_STORED, ABSENT_ENTRIES_NOT_NEEDED, NO_FACT_MISSING)
    assert false_claims(model, explore_cached(model), *false, *surviving) == false


@pytest.mark.slow
def test_the_literal_statement_needs_all_empty_entries() -> None:
    """Section 4.2 as printed holds only where no empty entry is deleted (KS-10c)."""
    assert false_claims(KS(null_entries="c"), explore_cached(KS(null_entries="c")), *FALSE_CLAIMS) == {}


@pytest.mark.slow
def test_removing_the_receiver_from_log_drops_facts_that_a_copy_brings() -> None:
    """Under KS-34b a receiver removes itself from all of LOG, and so forgets its undelivered messages to itself."""
    model = KS(removal="b")
    false = false_claims(model, explore_cached(model, processes=2, self_addressed="network"), *claims_of("ks"))
    lost = {
        NO_FACT_MISSING: 3,
        DROPPED_FACTS_WERE_STORED: 4,
        ABSENT_ENTRIES_NOT_NEEDED: 4,
        FACTS_REACH_DESTINATION: 4,
        CAUSAL_ORDER: 5,
    }
    assert {id: false.get(id) for id in lost} == lost


def make_state(LOG: Entries) -> KSState:
    return KSState(1, 0, (0,) * 3, frozenset(LOG.items()))


def test_the_size_bounds_fail_on_hand_made_logs() -> None:
    """No reachable state refutes the bound for senders with an empty entry, so the logs are built by hand (n = 3)."""
    empty = frozenset[int]()
    names_three = {(1, 1): frozenset({1, 2, 3}), (1, 2): empty, (2, 0): empty, (3, 0): empty}
    names_two = {(1, 1): frozenset({1, 2}), (1, 2): empty, (2, 0): frozenset({1, 2, 3}), (3, 0): empty}
    four_entries = {(1, t): empty for t in range(1, 5)}
    for id, LOG, expected in (
        (EMPTY_ENTRY_LIMITS_DESTINATIONS, names_three, False),
        (EMPTY_ENTRY_LIMITS_DESTINATIONS, names_two, True),
        (AT_MOST_N_ENTRIES, names_three, True),
        (AT_MOST_N_ENTRIES, four_entries, False),
    ):
        copy = Packet(2, 1, Message(2, 1, frozenset({1})), frozenset(LOG.items()))
        assert holds(id, state=make_state(LOG)) is expected
        assert holds(on_packets(id), before=make_state({}), event=copy) is expected
        assert holds(on_packets(id), before=make_state({}), event=copy.message)


def test_initial_entries_are_no_messages() -> None:
    """Before any send, LOG may hold the initial entry (clock 0), but no entry of a message."""
    assert holds(NEWEST_MESSAGE_HAS_ENTRY, state=make_state({(1, 0): frozenset()}), past=Past())
    assert not holds(NEWEST_MESSAGE_HAS_ENTRY, state=make_state({(1, 1): frozenset()}), past=Past())


@pytest.mark.slow
def test_the_logs_of_hardware_multicast_are_those_of_ks() -> None:
    """With one packet for all destinations, the same claims hold as for KS. C-KS-V1 adds that the surplus facts on
    the packet are only about those destinations; it fails if all empty entries are deleted."""
    model = KSHardware()
    assert false_claims(model, explore_cached(model), *claims_of("ks-hardware")) == FALSE_CLAIMS
    model = KSHardware(null_entries="b")
    assert false_claims(model, explore_cached(model), "C-KS-V1") == {"C-KS-V1": 5}
