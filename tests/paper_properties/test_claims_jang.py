"""Tests that the claims of Jang et al. hold for their algorithm, except two, and fail for faulty variants of it and
for hand-made states. The failures show that the predicates can detect an error.

A process keeps a log, CI. Its tuple (1, 2, {3}) holds one fact: "P3 must still get message 1.2". A fact is redundant
once its delivery, or a later send to the same destination, is known. A packet carries CI, and in DC the messages
that it must wait for. DLV holds the last number delivered from each sender. S1 to S5 are the steps of a send, and R1
to R9 those of a receipt.

A keyword argument of the model selects a reading.
"""

from functools import cache

import pytest

from precede.checker.core.causal_past import Past, Sent
from precede.checker.papers.properties import jang
from precede.models import Message, Packet
from precede.models.jang import Jang, JangControl, JangState
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claims_in, evaluate_claims, false_claims, holds

IDS = claims_in(jang)

# The ids of the claims, named by what they say. A fact is replaced by a later send to its destination.
LATEST_TUPLE_KEPT = "C-J-I3"
LATEST_TUPLE_SENT = "C-J-I3-msg"
ONE_TUPLE_PER_DESTINATION = "C-J-I5"
ONE_TUPLE_PER_DESTINATION_SENT = "C-J-I5-msg"
FOUR_STEPS_REMOVE_ALL_REDUNDANCY = "C-J-R2"
NO_FACT_DELIVERED_HERE = "C-J-R2-2"
NO_FACT_DELIVERED_ELSEWHERE = "C-J-R2-3"
NO_FACT_REPLACED_HERE = "C-J-R2-4"
NO_FACT_REPLACED_ELSEWHERE = "C-J-R2-5"
NOTHING_REDUNDANT_STORED = "C-J-R3"
NOTHING_REDUNDANT_SENT = "C-J-R3-msg"
DLV_NEVER_OVERSTATES = "C-J-I1"
LOGGED_MESSAGES_COME_FIRST = "C-J-I2"

FALSE_CLAIMS = {
    "C-J-B1": 3,  # CI has at most n - 1 tuples of one sender
    "C-J-I4": 4,  # step R6, which intersects two tuples of one message, matters only for multicasts
}
"""The claims that are false under the default reading, each with the length of a shortest counterexample."""


@cache
def explore_cached(model: Jang, **bounds: object) -> StateGraph:
    return explored(model, **({"processes": 3, "sends": 2} | bounds))


@pytest.mark.slow
def test_all_but_two_claims_hold_with_three_multicasts() -> None:
    results = evaluate_claims(Jang(), explore_cached(Jang(), sends=3), *IDS)
    assert {id: result.false_after for id, result in results.items() if result.false_after is not None} == FALSE_CLAIMS
    assert all(result.checked > 40 for id, result in results.items() if id not in FALSE_CLAIMS)


@pytest.mark.slow
def test_all_but_two_claims_hold_with_three_unicasts() -> None:
    assert false_claims(Jang(), explore_cached(Jang(), sends=3, dests="unicast"), *IDS) == FALSE_CLAIMS


@pytest.mark.slow("model10-false10", "model5-false5")
@pytest.mark.parametrize(
    ("model", "false"),
    [
        # DLV keeps the largest number delivered (b), or all numbers (c).
        (Jang(last="b"), set()),
        (Jang(last="c"), set()),
        # Step R8, which removes a destination from the older of two tuples, is left out.
        (Jang(strike_older="b"), set()),
        # No empty tuple is deleted (c), or all are, even the latest of a sender (b).
        (Jang(empty_tuples="c"), set()),
        (
            Jang(empty_tuples="b"),
            {
                LATEST_TUPLE_KEPT,
                LATEST_TUPLE_SENT,
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_DELIVERED_ELSEWHERE,
                NO_FACT_REPLACED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
            },
        ),
        (
            # A send removes the sender from the tuples, instead of the destination.
            Jang(struck="b"),
            {
                ONE_TUPLE_PER_DESTINATION,
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_REPLACED_HERE,
                NO_FACT_REPLACED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
                NOTHING_REDUNDANT_SENT,
            },
        ),
        (
            # A packet carries the tuple of its own message, and the receiver keeps it beside the one that it inserts.
            Jang(own_tuple="c"),
            {
                ONE_TUPLE_PER_DESTINATION,
                ONE_TUPLE_PER_DESTINATION_SENT,
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_DELIVERED_HERE,
                NO_FACT_DELIVERED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
                NOTHING_REDUNDANT_SENT,
            },
        ),
        # A packet carries the DC of all destinations, and waits for all of it (b) or for its own part (c).
        (Jang(constraints="b"), {NOTHING_REDUNDANT_SENT}),
        (Jang(constraints="c"), {NOTHING_REDUNDANT_SENT}),
        pytest.param(
            # A receipt does not intersect two tuples of one message (b), nor delete obsolete tuples either (d).
            Jang(comparison="b"),
            {
                ONE_TUPLE_PER_DESTINATION,
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_DELIVERED_ELSEWHERE,
                NO_FACT_REPLACED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
            },
            marks=pytest.mark.slow,
        ),
        (
            Jang(comparison="d"),
            {
                ONE_TUPLE_PER_DESTINATION,
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_DELIVERED_ELSEWHERE,
                NO_FACT_REPLACED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
            },
        ),
        # The tuple of a delivered message is not inserted if it is empty (b), or still names the receiver (c).
        (
            Jang(inserted="b"),
            {
                LATEST_TUPLE_KEPT,
                LATEST_TUPLE_SENT,
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_DELIVERED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
            },
        ),
        (
            Jang(inserted="c"),
            {
                FOUR_STEPS_REMOVE_ALL_REDUNDANCY,
                NO_FACT_DELIVERED_HERE,
                NO_FACT_DELIVERED_ELSEWHERE,
                NOTHING_REDUNDANT_STORED,
                NOTHING_REDUNDANT_SENT,
            },
        ),
    ],
)
def test_readings_break_the_claims_about_what_they_change(model: Jang, false: set[str]) -> None:
    """With two multicasts, each reading refutes exactly the listed claims, apart from those in `FALSE_CLAIMS`."""
    others = [id for id in IDS if id not in FALSE_CLAIMS]
    assert set(false_claims(model, explore_cached(model), *others)) == false


@pytest.mark.parametrize(("model", "steps"), [(Jang(struck="b"), 2), (Jang(own_messages="b"), 2)])
def test_constraints_are_lost_with_messages_to_oneself(model: Jang, steps: int) -> None:
    """Messages to oneself are misordered if a send removes the sender from the tuples instead of the destination, or
    skips the tuples of the destination's own messages. Under the default reading they are not."""
    runs = explore_cached(model, processes=2, self_addressed="network")
    assert false_claims(model, runs, DLV_NEVER_OVERSTATES, LOGGED_MESSAGES_COME_FIRST) == {
        DLV_NEVER_OVERSTATES: 3,
        LOGGED_MESSAGES_COME_FIRST: steps,
    }
    assert (
        false_claims(
            Jang(),
            explore_cached(Jang(), processes=2, self_addressed="network"),
            DLV_NEVER_OVERSTATES,
            LOGGED_MESSAGES_COME_FIRST,
        )
        == {}
    )


@pytest.mark.parametrize(
    ("own", "in_state", "in_copy"), [pytest.param("network", 2, 3, marks=pytest.mark.slow), ("at-send", 2, 3)]
)
def test_a_component_has_more_tuples_where_messages_go_to_oneself(own: str, in_state: int, in_copy: int) -> None:
    """The bound of n - 1 tuples for one sender fails after `in_state` steps in CI, and after `in_copy` steps on a
    packet. If messages to oneself cross the network, it fails even without counting empty tuples."""
    runs = explore_cached(Jang(), processes=2, sends=3, self_addressed=own)
    sizes = false_claims(Jang(), runs, "C-J-B1", "C-J-B1-nonempty", "C-J-B1-msg")
    assert sizes["C-J-B1"] == in_state and sizes["C-J-B1-msg"] == in_copy
    assert ("C-J-B1-nonempty" in sizes) == (own == "network")


def test_b1_fails_because_s5_comes_after_s3() -> None:
    """P1 sends to P3, then twice to P2. In the last send, S2 empties the tuple of 1.2 and S3 keeps it because it is the
    latest. S5 then adds the tuple of 1.3, which makes three tuples for n = 3."""
    model, state = Jang(), Jang().start(1, 3)
    for number, d in enumerate((3, 2, 2), 1):
        state = model.send(state, Message(1, number, frozenset({d}))).state  # type: ignore[union-attr, assignment]
    assert {(t, D) for _, t, D in state.CI} == {(1, frozenset({3})), (2, frozenset()), (3, frozenset({2}))}
    assert not holds("C-J-B1", state=state)
    assert holds("C-J-B1-nonempty", state=state)


def test_dlv_never_overstates_deliveries_after_a_duplicate() -> None:
    """A duplicate sets DLV back to an older number. That can block a message for ever, but does not refute C-J-I1."""
    runs = explore_cached(Jang(), processes=2, sends=3, duplicates=1)
    assert "Delivery" in runs.violated
    assert false_claims(Jang(), runs, DLV_NEVER_OVERSTATES) == {}


EMPTY_PAST = Past()
M1, M2 = Message(1, 1, frozenset({2, 3})), Message(1, 2, frozenset({3}))
AFTER_M1 = EMPTY_PAST.after_send(M1)
AFTER_BOTH = AFTER_M1.after_send(M2)
AT_2 = EMPTY_PAST.after_delivery(Sent(M1, EMPTY_PAST), 2)


@pytest.mark.parametrize(
    ("fact", "process", "past", "type"),
    [
        (((1, 1), 2), 1, AFTER_M1, None),
        (((1, 1), 2), 2, AT_2, 2),
        (((1, 1), 2), 3, AT_2.after_delivery(Sent(Message(2, 1, frozenset({3})), AT_2), 3), 3),
        (((1, 1), 3), 1, AFTER_BOTH, 4),
        (((1, 1), 3), 3, AFTER_BOTH, 5),
        (((1, 1), 2), 1, AFTER_BOTH, None),
    ],
)
def test_redundant_facts_are_classified_as_in_section_3(
    fact: jang.Fact, process: int, past: Past, type: int | None
) -> None:
    """The types are: 2, delivered here; 3, delivered elsewhere; 4, replaced by a later send of this process; 5,
    replaced by a send of another. None means that the fact is still required."""
    assert jang.redundancy_type(fact, process, past) == type


@pytest.mark.parametrize(
    ("id", "values"),
    [
        # P2 has delivered nothing, but its DLV says otherwise: as a number, and as a set.
        (DLV_NEVER_OVERSTATES, {"process": 2, "state": JangState(2, 0, frozenset(), (2, 0, 0)), "past": AFTER_M1}),
        (
            DLV_NEVER_OVERSTATES,
            {"process": 2, "state": JangState(2, 0, frozenset(), (frozenset({1}), 0, 0)), "past": AFTER_M1},
        ),
        # P1 has sent 1.2, but has no tuple for it.
        (
            LATEST_TUPLE_KEPT,
            {"state": JangState(1, 2, frozenset({(1, 1, frozenset({2}))}), (0, 0, 0)), "past": AFTER_BOTH},
        ),
        (
            ONE_TUPLE_PER_DESTINATION,
            # Two tuples of P1 name P3.
            {"state": JangState(1, 2, frozenset({(1, 1, frozenset({3})), (1, 2, frozenset({2, 3}))}), (0, 0, 0))},
        ),
        (
            NOTHING_REDUNDANT_SENT,
            {
                "model": Jang(),
                # The multicast to P2 and P3 replaces the fact about P3, yet the copy to P2 carries it.
                "packet": Packet(1, 2, M1, JangControl(frozenset({(2, 1, frozenset({3}))}), frozenset())),
                "past": EMPTY_PAST,
            },
        ),
        (
            NO_FACT_DELIVERED_HERE,
            {
                "model": Jang(),
                "process": 2,
                # P2 has delivered 1.1, but still lists itself for it.
                "state": JangState(2, 0, frozenset({(1, 1, frozenset({2}))}), (1, 0, 0)),
                "past": AT_2,
            },
        ),
    ],
)
def test_a_changed_state_or_copy_breaks_a_claim(id: str, values: dict[str, object]) -> None:
    assert not holds(id, **values)


def test_an_effect_of_r6_refutes_i4_only_in_runs_of_unicasts() -> None:
    """P2 answers 1.1. P1's tuple of 1.1 still names P2, but the tuple on the answer is empty, so R6 removes P2."""
    to_2 = Message(1, 1, frozenset({2}))
    before = JangState(1, 1, frozenset({(1, 1, frozenset({2}))}), (0, 0))
    copy = Packet(2, 1, Message(2, 1, frozenset({1})), JangControl(frozenset({(1, 1, frozenset())}), frozenset()))
    for dests, true in ((frozenset({2}), False), (frozenset({2, 3}), True)):
        past = EMPTY_PAST.after_send(to_2._replace(dests=dests))
        assert holds("C-J-I4", model=Jang(), before=before, event=copy, past=past) == true


@pytest.mark.parametrize("first", [True, False])
def test_a_delivery_before_its_listed_predecessor_refutes_i2(first: bool) -> None:
    before = JangState(3, 0, frozenset(), (1, 0, 0))
    copy = Packet(1, 3, M2, JangControl(frozenset(), frozenset({(1, 1)})))
    past = (EMPTY_PAST.after_delivery(Sent(M1, EMPTY_PAST), 3) if first else EMPTY_PAST).after_delivery(
        Sent(M2, AFTER_M1), 3
    )
    assert holds(LOGGED_MESSAGES_COME_FIRST, model=Jang(), process=3, before=before, event=copy, past=past) == first
