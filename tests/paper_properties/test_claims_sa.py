"""Tests of the claims of Sanchez and Alvarez (SA) about states, packets and steps.

The claims hold on all states that the reference explorer reaches. Other readings (interpretations of ambiguous steps)
and mutated values must refute them.

In SA, M[a][b] = x is the constraint that b must first deliver x messages of a, and DELIV counts the deliveries from
each sender. When M has more than K non-zero entries, the process sends a column away in an extra (control) message. K=0
selects the default, n + 1. RST is the matrix algorithm of Raynal, Schiper and Toueg.

The claims have the prefix C-SA-. C-SA-P1: a larger matrix implies the constraints of a smaller one. L2 and L3: events
and deliveries only strengthen constraints. C-SA-P5: DELIV counts every delivery. ACC: a message waits only for messages
sent before it. COL: a process's own column is zero. PIG: by the pigeonhole principle, some column of a full matrix has
two entries. SZ: sizes are O(K).
"""

import inspect
from dataclasses import replace
from functools import cache
from itertools import product
from typing import Any

import pytest

from precede.checker.core.causal_past import Past
from precede.checker.papers.properties import sa
from precede.checker.papers.properties.registry import CLAIMS
from precede.models import Message, Packet, Signal
from precede.models.rst import RST, RSTState
from precede.models.sa import SA, SAState
from precede.models.sa_matrix import column, entries, nonzero
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import claims_in, evaluate_claims, false_claims, holds

IDS = tuple(id for id in claims_in(sa) if "sa" in CLAIMS[id].models)
UNICASTS = {"sends": 4, "dests": "unicast"}


@cache
def explore_cached(model: Any, **bounds: Any) -> StateGraph:
    return explored(model, **({"processes": 3, "sends": 3} | bounds))


def refuted_by_extra_messages(model: SA, found: StateGraph) -> set[str]:
    """The claims about steps that some receipt of an extra message makes false."""
    steps = {
        (state.locals[p - 1].state, action[1].packet, after.locals[p - 1].state)
        for state, edges in found.edges.items()
        for action, after in edges
        if action[0] == "receive" and isinstance(action[1].packet, Signal)  # type: ignore[index]
        for p in [action[1].packet.to]  # type: ignore[index]
    }
    assert steps
    about_steps = {id: set(inspect.signature(CLAIMS[id].judge).parameters) for id in IDS}
    return {
        id
        for id, names in about_steps.items()
        if "event" in names
        for before, event, after in steps
        if not holds(
            id, **{name: value for name, value in step_arguments(model, before, event, after) if name in names}
        )
    }


def step_arguments(model: SA, before: Any, event: Any, after: Any) -> list[tuple[str, Any]]:
    return [("model", model), ("process", after.i), ("before", before), ("event", event), ("after", after)]


@pytest.mark.slow
@pytest.mark.parametrize("K", [0, 2])
def test_the_claims_hold_with_three_multicasts(K: int) -> None:
    """The default threshold, n + 1, causes no extra messages among three processes; K = 2 does."""
    results = evaluate_claims(SA(K=K), explore_cached(SA(K=K)), *IDS)
    assert {id for id, result in results.items() if result.false_after is not None} == set()
    assert all(result.checked > 200 for result in results.values())
    assert K == 0 or refuted_by_extra_messages(SA(K=K), explore_cached(SA(K=K))) == set()


@pytest.mark.slow
def test_the_claims_hold_with_four_unicasts() -> None:
    assert false_claims(SA(K=2), explore_cached(SA(K=2), **UNICASTS), *IDS) == {}


@pytest.mark.parametrize(
    ("readings", "false"),
    [
        # The limit of K entries cannot be met, neither on packets (SZ) nor in M (SZ-state).
        pytest.param({"K": 1}, {"C-SA-SZ": 2, "C-SA-SZ-state": 1}, marks=pytest.mark.slow),
        # A packet gets M after its destination's column is reset, so constraints are lost (L2, L3-sent).
        pytest.param({"K": 2, "attached": "b"}, {"C-SA-L2": 3, "C-SA-L3-sent": 3}, marks=pytest.mark.slow),
        # A packet gets M after its own message is counted, so it waits for itself (ACC).
        ({"K": 2, "attached": "c"}, {"C-SA-ACC": 1}),
        # The limit is checked only after deliveries (b), only after sends (c), or just before sends (d).
        pytest.param({"K": 2, "checked": "b"}, {"C-SA-SZ-state": 4}, marks=pytest.mark.slow),
        pytest.param({"K": 2, "checked": "c"}, {"C-SA-SZ": 4, "C-SA-SZ-state": 3}, marks=pytest.mark.slow),
        pytest.param({"K": 2, "checked": "d"}, {"C-SA-SZ-state": 3}, marks=pytest.mark.slow),
        # M does not count extra messages, so the constraints that they take away are lost (L2, L3).
        pytest.param({"K": 2, "extras_counted": "b"}, {"C-SA-L2": 4, "C-SA-L3": 4}, marks=pytest.mark.slow),
        pytest.param({"K": 2, "extras_counted": "d"}, {"C-SA-L2": 4, "C-SA-L3": 4}, marks=pytest.mark.slow),
        # An extra message carries all of M, so more than n counts (SZ-extra).
        pytest.param({"K": 3, "carried": "b"}, {"C-SA-SZ-extra": 5}, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_other_readings_refute_the_expected_claims(readings: dict[str, Any], false: dict[str, int]) -> None:
    """`false` maps each refuted claim to the length of a shortest counterexample. K = 1 is too small to be met."""
    assert false_claims(SA(**readings), explore_cached(SA(**readings)), *IDS) == false


@pytest.mark.slow("{'extras_counted': 'c'}-{'C-SA-P5'}")
@pytest.mark.parametrize(
    ("readings", "false"),
    [
        ({"extras_counted": "c"}, {"C-SA-P5"}),
        pytest.param({"carried": "b"}, {"C-SA-L3-extra"}, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_other_readings_refute_claims_at_the_receipt_of_extra_messages(
    readings: dict[str, Any], false: set[str]
) -> None:
    """C-SA-P5 fails if DELIV does not count extra messages. Lemma 3 fails if an extra message carries the whole matrix,
    because the receiver does not merge it into M (SA-15)."""
    model = SA(K=2, **readings)
    assert refuted_by_extra_messages(model, explore_cached(model)) == false


@pytest.mark.slow
def test_self_addressed_messages_in_the_network_refute_three_claims() -> None:
    """After a message to itself, a process has an entry in its own column (COL). A delivery zeroes that column and
    so loses a constraint (L2), and DELIV can fall behind the position of a delivered message (P5-user)."""
    model = SA(K=9, own_column="b")
    false = false_claims(model, explore_cached(model, processes=2, self_addressed="network"), *IDS)
    assert false == {"C-SA-COL": 1, "C-SA-L2": 3, "C-SA-P5-user": 5}


def test_proposition_1_for_all_small_matrices() -> None:
    """Check Proposition 1 and its converse for all pairs of 2 x 2 matrices with entries up to 2."""
    matrices = [((a, b), (c, d)) for a, b, c, d in product(range(3), repeat=4)]
    for M1, M2 in product(matrices, repeat=2):
        larger = all(x >= y for one, other in zip(M1, M2, strict=True) for x, y in zip(one, other, strict=True))
        implied = all(
            all(x <= y for x, y in zip(column(M2, p), DELIV, strict=True))
            for p in (1, 2)
            for DELIV in product(range(3), repeat=2)
            if all(x <= y for x, y in zip(column(M1, p), DELIV, strict=True))
        )
        assert larger == implied
        assert holds("C-SA-P1", before=SAState(1, M1, (0, 0)), after=SAState(1, M2, (0, 0)))


def test_proposition_1_and_the_pigeonhole_fail_when_columns_are_misread(monkeypatch: pytest.MonkeyPatch) -> None:
    """The two claims hold for every matrix, so only faulty helper functions can show that their predicates can fail."""
    before, after = SAState(1, ((0, 1), (0, 0)), (0, 0)), SAState(1, ((0, 1), (0, 1)), (0, 0))
    full = SAState(1, ((0, 1, 1), (0, 0, 1), (0, 1, 0)), (0, 0, 0))
    monkeypatch.setattr(sa, "satisfied", lambda constraints, DELIV: sum(constraints) > sum(DELIV))
    monkeypatch.setattr(sa, "column", lambda M, j: M[j - 1][:1])
    assert not holds("C-SA-PIG", state=full)
    monkeypatch.setattr(sa, "satisfied", lambda constraints, DELIV: len(constraints) > 1)
    assert not holds("C-SA-P1", before=before, after=after)


@pytest.mark.slow
def test_n_entries_are_enough_for_a_column_with_two() -> None:
    """A process's own column is zero, so n entries share n - 1 columns, and one column has two."""
    matrices = {local.state.M for state in explore_cached(SA(K=9)).states for local in state.locals}
    assert {nonzero(column(M, j)) for M in matrices if entries(M) == 3 for j in (1, 2, 3)} == {0, 1, 2}
    assert all(max(nonzero(column(M, j)) for j in (1, 2, 3)) == 2 for M in matrices if entries(M) >= 3)


@pytest.mark.slow
def test_in_rst_the_own_column_is_deliv() -> None:
    assert false_claims(RST(), explore_cached(RST()), "C-SA-COL-rst") == {}
    zero = ((0, 0), (0, 0))
    assert not holds("C-SA-COL-rst", process=1, state=RSTState(1, zero, (0, 1)))


def test_mutated_values_refute_the_claims() -> None:
    model, zero = SA(K=9), ((0, 0, 0),) * 3
    past = Past().after_send(Message(1, 1, frozenset({2})))
    one = ((0, 1, 0), (0, 0, 0), (0, 0, 0))
    two = ((0, 2, 0), (0, 0, 0), (0, 0, 0))
    packet = Packet(1, 3, Message(1, 2, frozenset({3})), one)
    # P1 has sent one message to P2, so a packet may count one, but not two. The claim is skipped once an extra message
    # may have been sent, as with K = 1.
    assert holds("C-SA-ACC", model=model, packet=packet, past=past)
    assert not holds("C-SA-ACC", model=model, packet=packet._replace(control=two), past=past)
    assert holds("C-SA-ACC", model=replace(model, K=1, exceeded="b"), packet=packet._replace(control=two), past=past)
    # A correct delivery keeps all constraints (L2, L3) and is counted in DELIV (P5).
    state = SAState(1, zero, (0, 0, 0))
    step = model.receive(SAState(3, zero, (0, 0, 0)), packet)
    assert isinstance(step, list)
    after = step[0].state
    for id in ("C-SA-L2", "C-SA-L3", "C-SA-P5"):
        names = set(inspect.signature(CLAIMS[id].judge).parameters)
        given = dict(step_arguments(model, SAState(3, zero, (0, 0, 0)), packet, after))
        assert holds(id, **{name: given[name] for name in names})
    # The delivery is not counted; P2 has an entry in its own column.
    lost = {"model": model, "process": 3, "event": packet, "after": after._replace(DELIV=(0, 0, 0))}
    assert not holds("C-SA-P5", **lost)
    assert not holds("C-SA-COL", process=2, state=state._replace(M=one))


@pytest.mark.slow
def test_claims_skip_steps_that_combine_a_send_and_a_delivery() -> None:
    """An own copy is delivered in the step that sends it. The claims about single events must ignore such steps."""
    model = SA(K=9, own_column="c")
    assert false_claims(model, explore_cached(model, processes=2, self_addressed="at-send"), *IDS) == {}
