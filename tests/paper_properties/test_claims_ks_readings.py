"""Tests of ambiguous statements of Kshemkalyani and Singhal: sufficient condition 1 (KS-11), step SND(3) (KS-12), log
entries (KS-17b), and invariants between substeps (KS-21).

Claims are evaluated on all states that the reference explorer reaches. The constants map each false claim to the length
of a shortest counterexample.

LOG is a process's set of entries ((sender, clock), destinations that may still lack the message). SND(n) and RCV(n) are
the steps of a send and a receipt. A later message to d covers an earlier one, whose fact is then no longer needed.
Claim ids omit the prefix C-KS-; L stands for lemma, T for theorem, SUF for the sufficient condition, and -msg for the
form about packets.
"""

from functools import cache

import pytest

from precede.checker.core.causal_past import Past, Sent
from precede.checker.papers.properties import ks_conditions, ks_entries, ks_steps
from precede.checker.papers.properties.ks_conditions import demanded_facts, demanded_facts_as_printed, forbidden_facts
from precede.models import Message
from precede.models.ks import KS, FrozenEntries, Id, KSState
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claims_in, evaluate_claims, false_claims, holds

IDS = claims_in(ks_conditions, ks_entries, ks_steps)
FALSE_AS_PRINTED = {"SUF-printed": 2, "SUF-msg-printed": 3, "SUF-order-printed": 2, "SUF-complement-printed": 1}
"""The sufficient condition as printed (KS-11a) neither requires nor forbids the fact about a message in transit, and
does both after its delivery."""
FALSE_IF_NEWER_LOSES = {"SND3-newer": 2, "SND3-newer-T3": 2}
"""These fail if SND(3) removes a destination from the newer of two entries (KS-12a): P1 sends to P2 twice."""
FALSE_FOR_HEADERS = {"T7-headers": 2, "T7-headers-msg": 2}
"""Optimality fails if empty entries count as information (KS-17b): delivering 1.1 at P2 leaves an empty entry."""
FALSE_BETWEEN_SUBSTEPS = {"L7-between": 1, "L7-RCV3": 2, "L7-RCV4": 3}
"""Lemma 7 (only a sender's newest entry can be empty) fails between the substeps of a send or receipt (KS-21)."""


@cache
def explore_cached(model: KS, **bounds: object) -> StateGraph:
    return explored(model, **bounds)


def refuted_claims(model: KS, **bounds: object) -> dict[str, int]:
    results = false_claims(model, explore_cached(model, **bounds), *IDS)
    return {id.removeprefix("C-KS-"): steps for id, steps in results.items()}


@pytest.mark.slow
def test_exactly_the_known_false_claims_fail_with_three_multicasts() -> None:
    results = evaluate_claims(KS(), explore_cached(KS()), *IDS)
    wrong = {id.removeprefix("C-KS-"): r.false_after for id, r in results.items() if r.false_after is not None}
    assert wrong == FALSE_AS_PRINTED | FALSE_IF_NEWER_LOSES | FALSE_FOR_HEADERS | FALSE_BETWEEN_SUBSTEPS
    assert all(result.checked > 200 for result in results.values() if result.false_after is None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("readings", "others"),
    [
        # A deleted entry can return to LOG (KS-2a): it is superfluous, and names a destination a second time.
        ({"guard": "a"}, {"T7-entries": 5, "L1-between": 5, "L4-between": 5}),
        (
            # All empty entries are deleted (KS-10b): a sender's newest entry goes missing, and older ones return.
            {"null_entries": "b"},
            {"T7-entries": 2, "T7-entries-msg": 2, "T7-headers": 4, "T7-headers-msg": 5, "L2-between": 1}
            | {"L4-between": 4, "L7-RCV3": 4, "L7-RCV4": 4},
        ),
        # No empty entry is deleted (KS-10c): LOG and packets have superfluous entries.
        ({"null_entries": "c"}, {"T7-entries": 1, "T7-entries-msg": 2}),
        # There are no initial entries (KS-10d): an older empty entry first appears one step later.
        ({"null_entries": "d"}, {"L7-between": 2, "L7-RCV3": 3}),
        # All copies share one set of entries (KS-6c): packets lack required facts and entries.
        ({"copies": "c"}, {"SUF-msg": 2, "T7-entries-msg": 3}),
    ],
    ids=str,
)
def test_other_readings_refute_further_claims(readings: dict[str, str], others: dict[str, int]) -> None:
    """`others` holds the claims that the reading refutes in addition, or after another number of steps."""
    assert (
        refuted_claims(KS(**readings))
        == FALSE_AS_PRINTED | FALSE_IF_NEWER_LOSES | FALSE_FOR_HEADERS | FALSE_BETWEEN_SUBSTEPS | others
    )


class NewerLoses(KS):
    """KS under KS-12a: if two entries of the sender name a destination d, it is removed from the newer one."""

    def sent(self, state, message):  # type: ignore[no-untyped-def]
        after, packets = super().sent(state, message)
        j, Dests = message.sender, message.dests
        named: dict[Id, frozenset[int]] = {st: D & Dests for st, D in state.LOG if st[0] == j and D & Dests}
        LOG = {**dict(after.LOG), **{st: dict(after.LOG).get(st, frozenset()) | D for st, D in named.items()}}
        LOG[message[:2]] = Dests - frozenset().union(*named.values())
        return after._replace(LOG=frozenset(LOG.items())), packets


@pytest.mark.slow
def test_an_algorithm_in_which_the_newer_loses_d_does_not_keep_the_order() -> None:
    assert explored(NewerLoses()).violated["CausalOrder"] == 5


def test_required_and_forbidden_facts_match_a_hand_made_example() -> None:
    """P1 sends 1.1 to P2 and P3, then 1.2 to P3. So 1.1 is covered at P3, while its fact for P2 is still required."""
    first, second = Message(1, 1, frozenset({2, 3})), Message(1, 2, frozenset({3}))
    past = Past().after_send(first).after_send(second)
    assert forbidden_facts(past) == {((1, 1), 3)}
    assert demanded_facts(past) == {((1, 1), 2), ((1, 2), 3)} == past.required()
    assert demanded_facts_as_printed(past) == frozenset()
    at_2 = Past().after_delivery(Sent(first, Past()), 2)
    assert demanded_facts_as_printed(at_2) == {((1, 1), 2)} == forbidden_facts(at_2)


EMPTY = frozenset[int]()


def make_state(*LOG: tuple[Id, frozenset[int]]) -> KSState:
    entries: FrozenEntries = frozenset(LOG)
    return KSState(1, 1, (0, 0, 0), entries)


@pytest.mark.parametrize(
    ("LOG", "expected"),
    [
        ((((1, 1), frozenset({2})), ((2, 0), EMPTY), ((3, 0), EMPTY)), True),
        ((((1, 1), frozenset({2})), ((1, 0), EMPTY)), False),
        ((((2, 0), EMPTY), ((3, 0), EMPTY)), False),
        ((((1, 1), frozenset({2})), ((2, 1), EMPTY)), False),
    ],
)
def test_optimality_of_entries_rejects_missing_and_superfluous_entries(
    LOG: tuple[tuple[Id, frozenset[int]], ...], expected: bool
) -> None:
    """After P1 sends 1.1 to P2, LOG must have that message's entry, and otherwise only the others' initial entries."""
    past = Past().after_send(Message(1, 1, frozenset({2})))
    assert holds("C-KS-T7-entries", state=make_state(*LOG), past=past) is expected
