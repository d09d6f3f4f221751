"""Tests of alternative readings of Gambhire and Kshemkalyani's definitions and lemmas (GK-6 to GK-18), and of the
needless waits that their algorithm still has (GK-20).

Claims are evaluated on all states that the reference explorer reaches. The constants map each false claim to the length
of a shortest counterexample.

GK, their algorithm (Figure 3), orders only messages that semantically depend on each other; RST, the matrix algorithm,
orders all causally related ones. EC is the causal past of an event and MC a prefix of it that contains all its
dependencies; ECV and MCV are their vector times. The matrix PREV counts the messages sent within MC, and CONC the later
ones. Step E1 tests whether MCV must advance. Claim ids omit the prefix C-GK-; L stands for lemma, D for definition, PR
for property and FC for false causality (order without dependency).
"""

from collections import Counter
from functools import cache
from typing import Any

import pytest

from precede.checker.core.causal_past import Past
from precede.checker.core.semantics.local_steps import is_deliverable
from precede.checker.papers.properties import gk_readings, gk_waits
from precede.checker.papers.properties.gk_events import measure_false_causality
from precede.checker.papers.properties.gk_readings import smallest_MCV
from precede.checker.papers.properties.gk_waits import awaited_messages, false_waits, held_back_by_RST
from precede.models import Message
from precede.models.gk import GK
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claim_arguments, claims_in, evaluate_claims, false_claims, levels
from tests.common.support.scripted_run import receive, run_script, send

IDS = claims_in(gk_readings, gk_waits)


@cache
def explore_cached(model: GK, *bounds: tuple[str, Any]) -> StateGraph:
    return explored(model, **dict(bounds))


def refuted_claims(model: GK, **bounds: Any) -> dict[str, int]:
    results = false_claims(model, explore_cached(model, *bounds.items()), *IDS)
    return {id.removeprefix("C-GK-"): steps for id, steps in results.items()}


FALSE_BEFORE_EVENT = {"L2-before": 2, "L3-before": 2, "L4-before": 2}
"""Lemmas 2 to 4 fail if "at e" means just before event e (GK-14c), when the matrices are not yet updated."""
FALSE_AS_WORDED = {"D1-words": 2}
"""Definition 1 fails if the semantic relation points in the direction that its wording suggests (GK-10b)."""
FALSE_FOR_SMALLEST_MCV = {"D5-smallest": 2, "PR2-smallest": 3, "DS-smallest": 4}
"""The smallest admissible MCV (GK-18c) satisfies Proposition 1, but can shrink and need not describe a prefix."""
FALSE_CAUSALITY_LEFT = {"FC-pairs-0": 3, "FC-wait-0": 3}
"""GK still orders some independent events, and still makes some messages wait needlessly (GK-20)."""


@pytest.mark.slow
@pytest.mark.parametrize(("dests", "saved"), [("unicast", 5), ("broadcast", 4)])
def test_the_published_algorithm_refutes_exactly_the_known_false_claims(dests: str, saved: int) -> None:
    """`saved` is the length of a shortest run in which GK delivers a copy that RST would delay."""
    results = evaluate_claims(GK(), explore_cached(GK(), ("sends", 3), ("dests", dests)), *IDS)
    false = {id[5:]: result.false_after for id, result in results.items() if result.false_after}
    assert false == FALSE_BEFORE_EVENT | FALSE_AS_WORDED | FALSE_FOR_SMALLEST_MCV | FALSE_CAUSALITY_LEFT | {
        "FC-rst": saved
    }
    assert all(result.checked > 160 for result in results.values() if result.false_after is None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("readings", "others"),
    [
        # MC ends just before a dependent send.
        ({"own_message": "b"}, {}),
        # A dependent send is counted in PREV, so a copy can wait needlessly for two messages (FC-wait-1).
        ({"own_message": "c"}, {"FC-wait-1": 3}),
        # The same, and the receiver counts it in PREV too.
        ({"own_message": "d", "vectors": "c"}, {"FC-wait-1": 3}),
        # Packets carry MCV (b), or MCV and ECV (c).
        ({"vectors": "b"}, {}),
        ({"vectors": "c"}, {}),
        # Each delivery depends on the previous event of its process.
        ({"deliveries": "c"}, {}),
        # A packet counts its own message, so it waits for more than in RST (FC-rst-msg).
        ({"order": "c"}, {"FC-rst-msg": 3, "FC-local": 5}),
    ],
    ids=str,
)
def test_other_readings_refute_the_expected_claims(readings: dict[str, str], others: dict[str, int]) -> None:
    """With three unicasts, each reading refutes the same claims as the default, and also those in `others`."""
    expected = (
        FALSE_BEFORE_EVENT | FALSE_AS_WORDED | FALSE_FOR_SMALLEST_MCV | FALSE_CAUSALITY_LEFT | {"FC-rst": 5} | others
    )
    assert refuted_claims(GK(**readings), sends=3, dests="unicast") == expected


@pytest.mark.slow
def test_where_e1_is_true_at_every_send_no_wait_of_rst_is_saved() -> None:
    """If MCV advances at every send (GK-12b), GK delays every message that RST delays, so FC-rst is not refuted."""
    expected = (
        FALSE_BEFORE_EVENT
        | FALSE_AS_WORDED
        | FALSE_FOR_SMALLEST_MCV
        | FALSE_CAUSALITY_LEFT
        | {"FC-wait-0": 2, "FC-wait-1": 3, "FC-local": 4}
    )
    assert refuted_claims(GK(precedence="b"), sends=3, dests="unicast") == expected


def distinct_sends(of: StateGraph) -> list[tuple[Any, ...]]:
    """(process, state before, message, past after) of the distinct sends."""
    names = ("process", "before", "event", "past")
    steps = (values for level in levels(of) for _, values in claim_arguments(set(names), level, of))
    return list({tuple(v[name] for name in names): None for v in steps if isinstance(v["event"], Message)})


@pytest.mark.slow
def test_mc_has_fewer_falsely_ordered_pairs_than_the_causal_past() -> None:
    """Count the causally ordered but independent pairs of events in MC and in EC, over all sends of three unicasts."""
    pairs = [
        measure_false_causality(process, past)
        for process, _, _, past in distinct_sends(explore_cached(GK(), ("sends", 3), ("dests", "unicast")))
    ]
    assert (len(pairs), sum(p.MC for p in pairs), sum(p.EC for p in pairs)) == (690, 924, 2052)


@pytest.mark.slow
def test_a_copy_of_three_unicasts_needlessly_waits_for_at_most_one_message() -> None:
    """GK-20b: count the distinct copies of 3 unicasts by the number of messages that they needlessly wait for."""
    model = GK()
    copies: Counter[int] = Counter()
    for _, before, message, past in distinct_sends(explore_cached(model, ("sends", 3), ("dests", "unicast"))):
        copies.update(len(messages) for messages in false_waits(model, before, message, past).values())
    assert copies == {0: 594, 1: 96}


@pytest.mark.slow
def test_waits_of_gk_compared_with_rst_and_semantic_order() -> None:
    """Classify every packet in transit by whether semantic order, GK and RST make it wait (GK-20c). In the `fifo` class
    GK relies on the FIFO channel to enforce a wait that semantic order requires."""
    model, tally = GK(), Counter[tuple[bool, bool, bool]]()
    for state in explore_cached(model, ("sends", 3), ("dests", "unicast")).states:
        for _, queue in state.network:
            for transit in queue:  # type: ignore[attr-defined]
                process, sent = transit.packet.to, transit.sent
                local = state.locals[process - 1]
                here = local.past.delivered_at(process)
                needed = not is_deliverable(sent, local.past, process)
                waits = model.receive(local.state, transit.packet) is None
                tally[needed, waits, bool(sent.past.to(process) - here)] += 1
    nothing, saved, in_vain, fifo, all_three = [
        (False, False, False), (False, False, True), (False, True, True), (True, False, True), (True, True, True)
    ]  # fmt: skip
    assert tally == {nothing: 3666, saved: 234, in_vain: 84, fifo: 30, all_three: 216}


def test_gk_delivers_an_independent_message_that_rst_delays() -> None:
    """P1 sends to P3, then to P2, and P2 sends to P3, all without dependencies. Only RST makes 2.1 wait for 1.1."""
    script = (send(1, 3), send(1, 2), receive(2, 1, 2), send(2, 3))
    after = run_script(GK(), *script)
    assert (3, (2, 1)) in after.receivable
    (sent,) = (s for s in after.state.locals[1].past.sent if s.id == (2, 1))
    assert held_back_by_RST(3, sent, Past()) == {(1, 1)}


def test_awaited_messages_are_those_that_a_matrix_requires() -> None:
    past = Past().after_send(Message(1, 1, frozenset({2})), 0).after_send(Message(1, 2, frozenset({3})), 0)
    past = past.after_send(Message(1, 3, frozenset({2})), 0)
    assert awaited_messages(((0, 1, 0), (0, 0, 0), (0, 0, 0)), 2, past) == {(1, 1)}
    assert awaited_messages(((0, 2, 9), (0, 0, 0), (0, 0, 0)), 2, past) == {(1, 1), (1, 3)}


def test_the_smallest_MCV_has_what_the_send_depends_on_and_no_more() -> None:
    """P1 sends three times. The third send depends on the first in one case, and on nothing in the other."""
    past = Past().after_send(Message(1, 1, frozenset({2})), 0).after_send(Message(1, 2, frozenset({3})), 0)
    assert smallest_MCV(1, past.after_send(Message(1, 3, frozenset({2})), 1)) == {1: 1}
    assert smallest_MCV(1, past.after_send(Message(1, 3, frozenset({2})), 0)) == {}
