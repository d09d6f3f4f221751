"""Tests which claims of Gambhire and Kshemkalyani (GK) hold for their algorithm (Figure 3), and that a repair makes
Lemmas 3 and 4 true.

GK orders only messages that depend on each other. A message waits for those sent in MC, a prefix of the run that
contains everything on which its send depends. MCV is the vector time of MC, and ECV that of the event itself. The
matrix PREV counts the messages sent within MC, and CONC the later ones; a packet carries PREV as SP. For example, if
P1 sends 1.1 and then 1.2, which depends on it, MC grows to include both sends. Figure 3 still counts 1.2 in CONC,
which is why the lemmas fail.

A keyword argument of the model selects a reading. A result such as {"L3": 2} says that a shortest run refuting claim
C-GK-L3 has two steps. The suffix -msg states a claim for packets.
"""

from functools import cache
from typing import Any

import pytest

from precede.checker.core.causal_past import Past, Sent
from precede.checker.papers.properties import gk, gk_events
from precede.checker.papers.properties.gk_events import (
    Clocks,
    Event,
    FalseCausality,
    event_clocks,
    known_events,
    known_pasts,
    measure_false_causality,
    past_after_send,
    semantic_past,
)
from precede.models import Message
from precede.models.gk import GK
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claims_in, evaluate_claims, false_claims, holds
from tests.common.support.scripted_run import receive, run_script, send

IDS = claims_in(gk)
FALSE_IN_FIGURE_3 = {
    "L1": 2,  # MC contains all dependencies of an event, even of a delivery
    "PR1": 3,  # the MCV that a process computes is the one that the paper defines
    "L3": 2,  # PREV counts exactly the messages sent within MC
    "L3-msg": 3,
    "L4": 2,  # CONC counts exactly the known messages sent after MC
    "L4-msg": 3,
    "L4-msg-own": 1,  # the same, counting the packet's own message
}
"""The claims that are false for Figure 3, each with the length of a shortest counterexample."""
REPAIRED = GK(own_message="d", vectors="c", internal_step="b")
"""GK that counts a dependent send in PREV, sends both vectors, and updates the matrices at internal events."""
ALWAYS_FALSE = {"L1": 2, "L4-msg-own": 1}
"""False under every reading: MC need not contain the send of a delivery, and a packet does not count itself."""
UNICAST: dict[str, Any] = {"sends": 3, "dests": "unicast"}


@cache
def explore_cached(model: GK, *bounds: tuple[str, Any]) -> StateGraph:
    return explored(model, **dict(bounds))


def refuted_claims(model: GK, **bounds: Any) -> dict[str, int]:
    results = false_claims(model, explore_cached(model, *bounds.items()), *IDS)
    return {id.removeprefix("C-GK-"): depth for id, depth in results.items()}


@pytest.mark.slow
@pytest.mark.parametrize("dests", ["unicast", "broadcast"])
def test_the_published_algorithm_refutes_exactly_the_known_false_claims(dests: str) -> None:
    results = evaluate_claims(GK(), explore_cached(GK(), ("sends", 3), ("dests", dests)), *IDS)
    assert {id[5:]: result.false_after for id, result in results.items() if result.false_after} == FALSE_IN_FIGURE_3
    assert all(result.checked > 160 for result in results.values() if result.false_after is None)


@pytest.mark.slow
@pytest.mark.parametrize("dests", ["unicast", "broadcast"])
def test_all_lemmas_hold_when_prev_gets_the_message_and_copies_carry_both_vectors(dests: str) -> None:
    """The repair has a price: with the vectors, a packet has more than the 2n^2 counters that SZ claims."""
    assert refuted_claims(REPAIRED, sends=3, dests=dests) == ALWAYS_FALSE | {"SZ": 1}


@pytest.mark.parametrize(
    ("readings", "others"),
    [
        # Packets carry MCV too, so they no longer have just 2n^2 counters (SZ).
        pytest.param({"vectors": "b"}, {"SZ": 1}, marks=pytest.mark.slow),
        # The sender counts a dependent send in PREV, but the receiver does not: the lemmas only fail later.
        pytest.param({"own_message": "c"}, {"L3": 3, "L3-msg": 4, "L4": 3, "L4-msg": 4}, marks=pytest.mark.slow),
        # The matrices hold sets of message ids instead of counters.
        pytest.param({"tested": "c"}, {"SZ": 1}, marks=pytest.mark.slow),
        # Each delivery depends on the previous event of its process.
        pytest.param({"deliveries": "c"}, {}, marks=pytest.mark.slow),
        # MC grows at every send, so packets wait for messages outside the MC of the definition (FC). Such a
        # message is another sender's, who sends twice: with the delivery and the waiting copy's send, four steps.
        pytest.param({"precedence": "b"}, {"PR1": 1, "L3-msg": 2, "L4-msg": 2, "FC": 4}, marks=pytest.mark.slow),
        # A receipt merges PREV before CONC. Their sum then no longer counts the known messages (L2), as the matrix of
        # Raynal, Schiper and Toueg does (RST).
        pytest.param({"order": "b"}, {"L2": 4, "L2-msg": 5, "RST": 4}, marks=pytest.mark.slow),
        (
            # A send counts its message before it attaches the matrices.
            {"order": "c"},
            {"L2": 2, "L2-msg": 1, "L4-msg": 1, "L4-msg-own": 2, "RST": 2, "RST-msg": 2, "FC": 5},
        ),
        # A receipt counts the message in the receiver's CONC instead of the packet's.
        pytest.param({"order": "d"}, {"L2": 6, "RST": 6}, marks=pytest.mark.slow),
        # A packet waits for the receiver's PREV instead of its own SP.
        pytest.param({"matrix": "a"}, {}, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_other_readings_refute_the_expected_claims(readings: dict[str, str], others: dict[str, int]) -> None:
    """`others` lists the differences from the results for the published algorithm."""
    assert refuted_claims(GK(**readings), **UNICAST) == FALSE_IN_FIGURE_3 | others


@pytest.mark.slow
@pytest.mark.parametrize(
    ("readings", "others"),
    [
        # MC ends at the dependent send, as printed.
        ({"own_message": "a"}, {"L3": 2, "L3-msg": 3, "L4": 2, "L4-msg": 3}),
        # MC ends just before the dependent send.
        ({"own_message": "b"}, {"PR1": 2}),
    ],
)
def test_sending_both_vectors_does_not_repair_lemmas_3_and_4(readings: dict[str, str], others: dict[str, int]) -> None:
    """The lemmas stay false as long as a dependent send is counted in CONC instead of PREV."""
    expected = ALWAYS_FALSE | {"SZ": 1, "L3": 2, "L3-msg": 3, "L4": 2, "L4-msg": 3} | others
    assert refuted_claims(GK(vectors="c", **readings), **UNICAST) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("letter", "others"),
    [
        # An internal event does nothing.
        ("a", {"PR1": 2, "L3": 2, "L4": 2}),
        # It advances MCV and moves CONC to PREV, as a send does.
        ("b", {}),
        # Its dependency is remembered until the next send.
        ("c", {"PR1": 2, "L3": 2, "L4": 2}),
        # It advances MCV, but leaves the matrices unchanged.
        ("d", {"L3": 2, "L3-msg": 3, "L4": 2, "L4-msg": 3}),
    ],
)
def test_lemmas_3_and_4_need_a_step_at_internal_events(letter: str, others: dict[str, int]) -> None:
    model = GK(own_message="d", vectors="c", internal_step=letter, internal_events=1, chained=1)
    assert refuted_claims(model, sends=2, dests="unicast") == ALWAYS_FALSE | {"SZ": 1} | others


def test_without_ecv_on_packets_a_message_waits_for_one_outside_mc() -> None:
    """Unless packets carry both vectors (GK-5c), P1 does not learn that its first send is already in MC. Its last send
    depends only on that one, yet waits at P3 for the unrelated message 2.2."""
    script = (
        send(1, 2), receive(2, 1, 1), send(2, 1, depends_on=1), receive(1, 2, 1), send(2, 3), send(2, 1),
        receive(1, 2, 3),
    )  # fmt: skip
    for letter, awaited_from_2 in (("a", 1), ("b", 1), ("c", 0)):
        model = GK(vectors=letter)
        before = run_script(model, *script).state.locals[0]
        after = run_script(model, *script, send(1, 3, depends_on=1)).state.locals[0]
        event = Message(1, 2, frozenset({3}))
        (control,) = gk.attached_controls(model, before.state, event, after.past)
        assert control.SP[1][2] == awaited_from_2
        values = {"model": model, "process": 1, "before": before.state, "event": event, "past": after.past}
        assert holds("C-GK-FC", **values) == (letter == "c")


def test_an_older_message_of_the_same_fifo_channel_is_no_extra_wait() -> None:
    """P1's last message waits for 1.2, which is outside MC. That does not refute C-GK-FC, because 1.2 precedes it on
    the same FIFO channel anyway."""
    script = (send(1, 2), send(1, 3), receive(2, 1, 1), send(2, 1, depends_on=1), receive(1, 2, 1))
    model = GK()
    before = run_script(model, *script).state.locals[0]
    after = run_script(model, *script, send(1, 3, depends_on=1)).state.locals[0]
    event = Message(1, 3, frozenset({3}))
    (control,) = gk.attached_controls(model, before.state, event, after.past)
    assert control.SP[0] == (0, 1, 1)
    assert holds("C-GK-FC", model=model, process=1, before=before.state, event=event, past=after.past)


@pytest.mark.parametrize(
    ("ECV", "MCV", "broken"),
    [
        # Too small: MC lacks the send on which the event depends (P1; L1 and L1-sends say so of any dependency).
        ({1: 2}, {}, "P1 L1 L1-sends D45"),
        # Too large: MCV exceeds ECV (L1), and is not the time of a prefix of the run (DS).
        ({1: 2}, {1: 3}, "L1 L1-sends D45 DS"),
        # Large enough, but not the value that Definition 4 gives (D45).
        ({1: 2}, {1: 1}, "D45"),
        ({1: 2}, {1: 2}, ""),
    ],
    ids=str,
)
def test_claims_about_the_definition_fail_for_another_MCV(
    monkeypatch: pytest.MonkeyPatch, ECV: dict[int, int], MCV: dict[int, int], broken: str
) -> None:
    """P1 sends twice, and the second send depends on the first. The test substitutes other values for the correct MCV,
    {1: 2}; `broken` lists the claims that must then fail."""
    past = Past().after_send(Message(1, 1, frozenset({2})), 0).after_send(Message(1, 2, frozenset({3})), 1)

    def other(process: int, past: Past, definition: int = 5) -> Clocks:
        return event_clocks(process, past)[-1] if definition == 4 else Clocks(ECV, MCV)

    monkeypatch.setattr(gk, "last_clocks", other)
    ids = ("P1", "L1", "L1-sends", "D45", "DS")
    assert {id for id in ids if not holds(f"C-GK-{id}", process=1, past=past)} == set(broken.split())


def test_definition_4_asks_about_events_of_all_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Definitions 4 and 5 agree on real runs. They differ on a faked one, in which P2's send depends on an event of P1
    but not on P2's own delivery."""
    past = triangle(1, 0)
    assert event_clocks(2, past, 4) == event_clocks(2, past, 5)
    monkeypatch.setattr(gk_events, "semantic_past", lambda process, past, number: {(1, 2)} if process == 2 else set())
    event_clocks.cache_clear()
    assert [event_clocks(2, past, definition)[-1].MCV for definition in (4, 5)] == [{1: 2, 2: 2}, {}]
    event_clocks.cache_clear()


def test_MCV_must_not_decrease() -> None:
    model = GK()
    past = Past().after_send(Message(1, 1, frozenset({2})), 0)
    before = model.start(1, 2)
    after = before._replace(ECV=(1, 0))
    values = {"process": 1, "past": past}
    assert holds("C-GK-PR2", before=before, after=after, **values)
    assert not holds("C-GK-PR2", before=before._replace(MCV=(0, 1)), after=after, **values)
    assert not holds("C-GK-PR2", before=before._replace(PREV=((0, 1), (0, 0))), after=after, **values)


def triangle(p1_dependency: int, p2_dependency: int) -> Past:
    """Return the causal past of P2 after this run: P1 sends to P3, then to P2; P2 delivers and sends to P3. The
    arguments number the local events on which P1's second send and P2's send depend (0 means none)."""
    at_1 = Past().after_send(Message(1, 1, frozenset({3})), 0)
    to_2 = Sent(Message(1, 2, frozenset({2})), at_1, p1_dependency)
    return Past().after_delivery(to_2, 2, 0).after_send(Message(2, 1, frozenset({3})), p2_dependency)


@pytest.mark.parametrize(
    ("p1_dependency", "p2_dependency", "depends_on", "MCV", "pairs"),
    [
        (0, 0, set(), {}, FalseCausality(0, 5)),
        (0, 1, {(1, 2), (2, 1)}, {1: 2, 2: 2}, FalseCausality(3, 3)),
        (1, 0, set(), {1: 2}, FalseCausality(0, 3)),
        (1, 1, {(1, 1), (1, 2), (2, 1)}, {1: 2, 2: 2}, FalseCausality(0, 0)),
    ],
)
def test_dependencies_clocks_and_false_causality_match_values_computed_by_hand(
    p1_dependency: int, p2_dependency: int, depends_on: set[Event], MCV: dict[int, int], pairs: FalseCausality
) -> None:
    """`pairs` counts the pairs of events that are causally ordered but not dependent: in MC, and in the whole past."""
    past = triangle(p1_dependency, p2_dependency)
    assert semantic_past(2, past, 2) == depends_on
    assert event_clocks(2, past)[-1] == Clocks({1: 2, 2: 2}, MCV)
    assert measure_false_causality(2, past) == pairs


@pytest.mark.slow
def test_vectors_and_pairs_match_the_transitive_closures() -> None:
    states = explore_cached(GK(deliveries="b"), ("sends", 2)).states
    for process, past in {(p, local.past) for state in states for p, local in enumerate(state.locals, 1)}:
        events = known_events(process, past)
        happened, depends = closures(process, past)
        for event, known in events.items():
            assert known.depends_on == {a for a, b in depends if b == event}
            before = [q for q, _ in {a for a, b in happened if b == event} | {event}]
            assert {q: before.count(q) for q in before} == known.clocks.ECV
        MCV = event_clocks(process, past)[-1].MCV
        inside = {(a, b) for a, b in happened - depends if all(p <= MCV.get(q, 0) for q, p in (a, b))}
        assert measure_false_causality(process, past) == FalseCausality(len(inside), len(happened - depends))


def closures(process: int, past: Past) -> tuple[set[tuple[Event, Event]], set[tuple[Event, Event]]]:
    """Return happens-before and semantic dependency on the events of a past, as naive transitive closures."""
    happened, depends = set(), set()
    for q, of_q in known_pasts(process, past).items():
        for number, event in enumerate(of_q.events, 1):
            happened |= {((q, number - 1), (q, number))} if number > 1 else set()
            depends |= {((q, event.depends_on), (q, number))} if event.depends_on else set()
            if event.kind == "delivery" and event.sent:
                message = (event.sent.message.sender, len(past_after_send(event.sent).events))
                happened, depends = happened | {(message, (q, number))}, depends | {(message, (q, number))}
    return transitive_closure(happened), transitive_closure(depends)


def transitive_closure(relation: set[tuple[Event, Event]]) -> set[tuple[Event, Event]]:
    while more := {(a, d) for a, b in relation for c, d in relation if b == c} - relation:
        relation = relation | more
    return relation
