"""Tests of Jang et al.'s algorithm in detail: the facts that each step removes (J-15), the steps of their proofs (J-17,
J-18), and packet sizes (J-20). The states come from the reference explorer.

CI is the log of tuples (sender, number, destinations that may still lack the message), DC the (sender, number) pairs
that a packet waits for, and DLV the last number delivered from each sender. S2 is a step of a send; R4 to R8 are steps
of a receipt. A redundant fact has a type: 2, delivered here; 3, delivered elsewhere; 4, replaced by a later send of
this process; 5, replaced by a send of another. Claim ids omit the prefix C-J-.
"""

from collections import Counter
from functools import cache
from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.papers.properties import jang_proofs, jang_removals, jang_sizes
from precede.checker.papers.properties.jang_removals import Removal, find_removals
from precede.checker.papers.properties.jang_sizes import ByteSizes, DependentCounts, core_bytes, count_dependents
from precede.checker.search.explicit.explore import explore
from precede.models import Message, Packet
from precede.models.chains_two import ChainsTwo
from precede.models.jang import Jang, JangControl, JangState
from tests.common.oracles.reference_explorer import StateGraph, explored
from tests.common.support.claim_evaluation import (
    claim_arguments,
    claims_in,
    evaluate_claims,
    false_claims,
    holds,
    levels,
)

REMOVALS, PROOFS, SIZES = (claims_in(module) for module in (jang_removals, jang_proofs, jang_sizes))


@cache
def explore_cached(model: Jang, **bounds: Any) -> StateGraph:
    return explored(model, **({"processes": 3, "sends": 3} | bounds))


def refuted_claims(model: Jang, ids: tuple[str, ...], **bounds: Any) -> dict[str, int]:
    results = false_claims(model, explore_cached(model, **bounds), *ids)
    return {id.removeprefix("C-J-"): steps for id, steps in results.items()}


@pytest.mark.slow("{'dests': 'unicast'}-{'F3-free': 3}")
@pytest.mark.parametrize(
    ("bounds", "wrong"),
    [pytest.param({}, {"F3-free": 2, "R2-R6": 5}, marks=pytest.mark.slow), ({"dests": "unicast"}, {"F3-free": 3})],
    ids=str,
)
def test_only_the_expected_claims_are_false(bounds: dict[str, str], wrong: dict[str, int]) -> None:
    """F3-free says that a tuple takes at least 6 bytes on average even if sender ids cost nothing; but an empty one
    takes 4. R2-R6 says that step R6 removes only facts of types 3 and 5; with multicasts it also removes type 4."""
    ids = (*REMOVALS, *PROOFS, *SIZES)
    results = evaluate_claims(Jang(), explore_cached(Jang(), **bounds), *ids)
    assert {id[4:]: r.false_after for id, r in results.items() if r.false_after is not None} == wrong
    assert all(result.checked >= 120 for result in results.values() if result.false_after is None)


def count_removals(model: Jang, **bounds: Any) -> Counter[tuple[str, int | None]]:
    """Count the facts removed in all distinct local transitions, by step of the algorithm and type of redundancy."""
    needs = {"process", "before", "event", "past"}
    steps = {
        tuple(values[name] for name in ("process", "before", "event", "past"))
        for level in levels(explore_cached(model, **bounds))
        for _, values in claim_arguments(needs, level, explore_cached(model, **bounds))
    }
    return Counter((removal.step, removal.type) for step in steps for removal in find_removals(model, *step))


@pytest.mark.parametrize(
    ("bounds", "expected"),
    [
        pytest.param(
            {},
            {"S2": {4: 516}, "R4": {2: 1908}, "R5": {3: 12, 5: 36}, "R6": {3: 744, 4: 24, 5: 228}},
            marks=pytest.mark.slow,
        ),
        ({"dests": "unicast"}, {"S2": {4: 54}, "R4": {2: 330}, "R6": {3: 84}}),
    ],
    ids=str,
)
def test_each_step_removes_the_expected_types_of_redundant_facts(
    bounds: dict[str, Any], expected: dict[str, dict[int, int]]
) -> None:
    """`expected` maps each step and type of redundancy to the number of facts removed in all runs of three sends."""
    assert count_removals(Jang(), **bounds) == {
        (step, type): count for step, types in expected.items() for type, count in types.items()
    }


@pytest.mark.slow("J-1b")
@pytest.mark.parametrize(
    ("model", "wrong"),
    [
        # A receipt does not intersect two tuples of one message (no R6).
        (Jang(comparison="b"), {"R2-R8": 4}),
        # A receipt does not delete obsolete tuples (no R5).
        pytest.param(Jang(comparison="c"), {}, marks=pytest.mark.slow),
        # A send removes the sender from the tuples, instead of the destination.
        (Jang(struck="b"), {"R2-R6": 4, "R2-R8": 3}),
        # The tuple of a delivered message still names the receiver.
        pytest.param(Jang(inserted="c"), {"R2-R6": 4}, marks=pytest.mark.slow),
        # A packet carries the tuple of its own message, and the receiver keeps it.
        pytest.param(Jang(own_tuple="c"), {"R2-R6": 4}, marks=pytest.mark.slow),
        # All empty tuples are deleted.
        pytest.param(Jang(empty_tuples="b"), {}, marks=pytest.mark.slow),
    ],
    ids=["J-9b", "J-9c", "J-1b", "J-10c", "J-2c", "J-7b"],
)
def test_where_a_step_is_missing_another_one_removes_its_type(model: Jang, wrong: dict[str, int]) -> None:
    """If a reading weakens a step, a later step removes the leftover facts. That refutes the claim that R8 removes
    nothing (R2-R8), or that R6 removes only types 3 and 5 (R2-R6)."""
    assert refuted_claims(model, (*REMOVALS, *PROOFS), sends=2) == wrong


COPY = Packet(
    1,
    2,
    Message(1, 3, frozenset({2, 3})),
    JangControl(
        frozenset({(1, 1, frozenset({3})), (1, 2, frozenset()), (3, 1, frozenset({1, 3}))}), frozenset({(3, 1)})
    ),
)


def test_counts_and_bytes_of_one_packet() -> None:
    """The packet has three tuples with three destinations in all, and one DC pair: 3 * 4 + 3 * 2 + 6 = 24 bytes if
    sender ids are free, and more if they are counted for each tuple or each sender."""
    assert count_dependents(COPY) == DependentCounts(tuples=3, pairs=4, nonempty=2)
    assert core_bytes(COPY) == ByteSizes(free=24, per_tuple=30, per_sender=28)


@pytest.mark.slow
def test_total_and_largest_packet_sizes_are_as_recorded() -> None:
    """Pin the sums and maxima of each size measure over the distinct copies in all runs of three multicasts."""
    copies = [values["packet"] for values in copies_of(explore_cached(Jang()))]
    counted = [count_dependents(packet) for packet in copies]
    assert (len(copies), [sum(column) for column in zip(*counted, strict=True)]) == (876, [1416, 1932, 258])
    sizes = [core_bytes(packet) for packet in copies]
    assert [sum(column) for column in zip(*sizes, strict=True)] == [9276, 12108, 12060]
    assert [max(column) for column in zip(*sizes, strict=True)] == [22, 26, 26]


def copies_of(found: StateGraph) -> list[dict[str, Any]]:
    """The distinct copies with the past before their sends."""
    return list(
        {
            tuple(v.items()): v for level in levels(found) for _, v in claim_arguments({"packet", "past"}, level, found)
        }.values()
    )


def test_a_removal_reports_its_type_of_redundancy() -> None:
    """P1 sends to P2 twice. Step S2 of the second send removes the fact about 1.1, which that send replaces (type
    4)."""
    first, second = (Message(1, number, frozenset({2})) for number in (1, 2))
    step: Any = Jang().send(Jang().start(1, 3), first)
    past = Past().after_send(first).after_send(second)
    assert list(find_removals(Jang(), 1, step.state, second, past)) == [Removal("S2", ((1, 1), 2), 4)]
    assert [removal.type for removal in find_removals(Jang(), 1, step.state, second, Past())] == [None]


def test_the_proof_steps_fail_on_hand_made_counterexamples() -> None:
    """P1 sends 1.1 to P3 and 1.2 to P2, P2 sends 2.1 to P3, and P3 delivers 2.1 first. That violates the induction
    steps of the safety proof (T1) from step 1 on. The steps of the liveness proof (T2) fail on a wrong DLV or DC."""
    first, second = Message(1, 1, frozenset({3})), Message(1, 2, frozenset({2}))
    at_1 = Past().after_send(first)
    at_2 = Past().after_delivery(Sent(second, at_1), 2)
    at_3 = Past().after_delivery(Sent(Message(2, 1, frozenset({3})), at_2), 3)
    assert [holds(f"C-J-T1-{n}", process=3, past=at_3) for n in range(3)] == [True, False, False]
    state = JangState(3, 0, frozenset(), (0, 1, 0))
    assert holds("C-J-T2-DLV", process=3, state=state, past=at_3)
    assert not holds("C-J-T2-DLV", process=3, state=state._replace(DLV=(0, 0, 0)), past=at_3)
    copy = Packet(1, 2, second, JangControl(frozenset(), frozenset({(1, 1)})))
    assert not holds("C-J-T2-DC", model=Jang(), packet=copy, past=at_1)
    assert holds("C-J-T2-DC", model=Jang(), packet=copy._replace(to=3), past=at_1)


@pytest.mark.parametrize("between", [0, 1, 2, 3, 4])
def test_the_claims_distinguish_each_chain_length(between: int) -> None:
    """P1 sends x to the last process, then starts a chain of messages to it through `between` other processes. C-J-T1-n
    says that chains through up to n processes do not overtake x. `ChainsTwo` ensures that only for n <= 1."""
    last = between + 2
    hops = [f"m{p}: {p} -> {p + 1}" + (f" after m{p - 1}" if p > 1 else "") for p in range(1, last)]
    lines = [f"processes {last}", f"x: 1 -> {last}", *hops] if between else ["processes 2", "x: 1 -> 2", "m1: 1 -> 2"]
    scenario = parse_scenario("\n".join(lines), "chain")
    bounds = scripted_bounds(scenario, Bounds())
    calls = ModelCalls(LoadedModel("model", ChainsTwo(), {}, True), bounds)
    properties = select_properties([f"C-J-T1-{n}" for n in range(5)], ChainsTwo())
    broken = [
        p.name for p in explore(calls, bounds, properties, scenario=scenario).properties if p.verdict == "violated"
    ]
    assert broken == [f"C-J-T1-{n}" for n in range(between, 5) if between > 1]
