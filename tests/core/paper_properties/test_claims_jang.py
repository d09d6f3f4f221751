"""Tests of the claims of Jang et al. about states, packets and steps.

Claims are evaluated on all states that the reference explorer reaches, under each reading (interpretation of an
ambiguous step), and on hand-made values that must refute them.

CI is a process's log of tuples (sender, number, destinations that may still lack the message); a component is the part
about one sender. DC lists the messages that a packet must wait for. DLV holds the number of the last message delivered
from each sender. S1 to S5 are the steps of a send, and R1 to R9 those of a receipt.

The claims have the prefix C-J-. I1: DLV never overstates deliveries. I2: a message listed in CI is delivered before
later ones. I3: the latest tuple of each sender is kept. I4: step R6, which intersects the destinations of two tuples of
one message, matters only for multicasts. I5: only one tuple of a sender names a given destination. B1: a component has
at most n - 1 tuples. C-J-R2: each step removes its type of redundant fact. C-J-R3: none is left. The suffix -msg states
a claim for packets.

The ids are listed in checker/papers/registry/. P1 is process 1, and message 1.2 is its second message. A copy is the
packet of a message for one destination. A fact ((sender, number), d) says that d must still get that message. The
reference explorer is a naive search of all reachable states. Cases marked `sweep` are slow and run only with `-m
sweep`.

Where the mark `sweep` has arguments, they are the pytest ids of the slow cases.
"""

from __future__ import annotations

from functools import cache

import pytest

from claim_evaluation import claims_in, evaluate_claims, false_claims, holds
from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.paper_properties import jang
from precede.models import Message, Packet
from precede.models.jang import Jang, JangControl, JangState
from reference_explorer import StateGraph, explored

IDS = claims_in(jang)
FALSE_CLAIMS = {"C-J-B1": 3, "C-J-I4": 4}
"""The claims that are false under the default reading, each with the length of a shortest counterexample."""


@cache
def explore_cached(model: Jang, **bounds: object) -> StateGraph:
    return explored(model, **({"processes": 3, "sends": 2} | bounds))


@pytest.mark.sweep
def test_all_but_two_claims_hold_with_three_multicasts() -> None:
    results = evaluate_claims(Jang(), explore_cached(Jang(), sends=3), *IDS)
    assert {id: result.false_after for id, result in results.items() if result.false_after is not None} == FALSE_CLAIMS
    assert all(result.checked > 40 for id, result in results.items() if id not in FALSE_CLAIMS)


@pytest.mark.sweep
def test_all_but_two_claims_hold_with_three_unicasts() -> None:
    assert false_claims(Jang(), explore_cached(Jang(), sends=3, dests="unicast"), *IDS) == FALSE_CLAIMS


@pytest.mark.sweep("model10-false10", "model5-false5")
@pytest.mark.parametrize(
    ("model", "false"),
    [
        (Jang(last="b"), set()),
        (Jang(last="c"), set()),
        (Jang(strike_older="b"), set()),
        (Jang(empty_tuples="c"), set()),
        (Jang(empty_tuples="b"), {"C-J-I3", "C-J-I3-msg", "C-J-R2", "C-J-R2-3", "C-J-R2-5", "C-J-R3"}),
        (
            Jang(struck="b"),
            {"C-J-I5", "C-J-R2", "C-J-R2-4", "C-J-R2-5", "C-J-R3", "C-J-R3-msg"},
        ),
        (
            Jang(own_tuple="c"),
            {"C-J-I5", "C-J-I5-msg", "C-J-R2", "C-J-R2-2", "C-J-R2-3", "C-J-R3", "C-J-R3-msg"},
        ),
        (Jang(constraints="b"), {"C-J-R3-msg"}),
        (Jang(constraints="c"), {"C-J-R3-msg"}),
        pytest.param(
            Jang(comparison="b"), {"C-J-I5", "C-J-R2", "C-J-R2-3", "C-J-R2-5", "C-J-R3"}, marks=pytest.mark.sweep
        ),
        (Jang(comparison="d"), {"C-J-I5", "C-J-R2", "C-J-R2-3", "C-J-R2-5", "C-J-R3"}),
        (Jang(inserted="b"), {"C-J-I3", "C-J-I3-msg", "C-J-R2", "C-J-R2-3", "C-J-R3"}),
        (Jang(inserted="c"), {"C-J-R2", "C-J-R2-2", "C-J-R2-3", "C-J-R3", "C-J-R3-msg"}),
    ],
)
def test_readings_break_the_claims_about_what_they_change(model: Jang, false: set[str]) -> None:
    """With two multicasts, each reading refutes exactly the listed claims. B1 and I4 are left out, because they are
    already false under the default reading."""
    others = [id for id in IDS if id not in FALSE_CLAIMS]
    assert set(false_claims(model, explore_cached(model), *others)) == false


@pytest.mark.parametrize(("model", "steps"), [(Jang(struck="b"), 2), (Jang(own_messages="b"), 2)])
def test_constraints_are_lost_with_messages_to_oneself(model: Jang, steps: int) -> None:
    """With self-addressed messages, I1 and I2 fail if step S2 removes the sender instead of the destination (J-1b), or
    skips the destination's own tuples (J-6b). They hold under the default reading."""
    runs = explore_cached(model, processes=2, self_addressed="network")
    assert false_claims(model, runs, "C-J-I1", "C-J-I2") == {"C-J-I1": 3, "C-J-I2": steps}
    assert false_claims(Jang(), explore_cached(Jang(), processes=2, self_addressed="network"), "C-J-I1", "C-J-I2") == {}


@pytest.mark.parametrize(
    ("own", "in_state", "in_copy"), [pytest.param("network", 2, 3, marks=pytest.mark.sweep), ("at-send", 2, 3)]
)
def test_a_component_has_more_tuples_where_messages_go_to_oneself(own: str, in_state: int, in_copy: int) -> None:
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
    assert false_claims(Jang(), runs, "C-J-I1") == {}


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
        ("C-J-I1", {"process": 2, "state": JangState(2, 0, frozenset(), (2, 0, 0)), "past": AFTER_M1}),
        ("C-J-I1", {"process": 2, "state": JangState(2, 0, frozenset(), (frozenset({1}), 0, 0)), "past": AFTER_M1}),
        ("C-J-I3", {"state": JangState(1, 2, frozenset({(1, 1, frozenset({2}))}), (0, 0, 0)), "past": AFTER_BOTH}),
        (
            "C-J-I5",
            {"state": JangState(1, 2, frozenset({(1, 1, frozenset({3})), (1, 2, frozenset({2, 3}))}), (0, 0, 0))},
        ),
        (
            "C-J-R3-msg",
            {
                "model": Jang(),
                "packet": Packet(1, 2, M1, JangControl(frozenset({(2, 1, frozenset({3}))}), frozenset())),
                "past": EMPTY_PAST,
            },
        ),
        (
            "C-J-R2-2",
            {
                "model": Jang(),
                "process": 2,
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
    assert holds("C-J-I2", model=Jang(), process=3, before=before, event=copy, past=past) == first
