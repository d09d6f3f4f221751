"""Tests of Jang et al.'s algorithm in detail: the facts that each step removes (J-15), the steps of their proofs (J-17,
J-18), and packet sizes (J-20). The states come from the reference explorer."""

from __future__ import annotations

from collections import Counter
from functools import cache
from typing import Any

import pytest

from claim_evaluation import claim_arguments, claims_in, evaluate_claims, false_claims, holds, levels
from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.paper_properties import jang_proofs, jang_removals, jang_sizes
from precede.checker.core.paper_properties.jang_removals import Removal, find_removals
from precede.checker.core.paper_properties.jang_sizes import ByteSizes, DependentCounts, core_bytes, count_dependents
from precede.checker.core.properties import select_properties
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.search.explicit import explore
from precede.models import Message, Packet
from precede.models.chains_two import ChainsTwo
from precede.models.jang import Jang, JangControl, JangState
from reference_explorer import StateGraph, explored

REMOVALS, PROOFS, SIZES = (claims_in(module) for module in (jang_removals, jang_proofs, jang_sizes))


@cache
def explore_cached(model: Jang, **bounds: Any) -> StateGraph:
    return explored(model, **({"processes": 3, "sends": 3} | bounds))


def refuted_claims(model: Jang, ids: tuple[str, ...], **bounds: Any) -> dict[str, int]:
    results = false_claims(model, explore_cached(model, **bounds), *ids)
    return {id.removeprefix("C-J-"): steps for id, steps in results.items()}


@pytest.mark.sweep("{'dests': 'unicast'}-{'F3-free': 3}")
@pytest.mark.parametrize(
    ("bounds", "wrong"),
    [pytest.param({}, {"F3-free": 2, "R2-R6": 5}, marks=pytest.mark.sweep), ({"dests": "unicast"}, {"F3-free": 3})],
    ids=str,
)
def test_only_the_expected_claims_are_false(bounds: dict[str, str], wrong: dict[str, int]) -> None:
    """An empty tuple has 4 bytes where its sender id is free. R6 also removes what this process has replaced itself,
    and what comes back to it on a copy."""
    ids = (*REMOVALS, *PROOFS, *SIZES)
    results = evaluate_claims(Jang(), explore_cached(Jang(), **bounds), *ids)
    assert {id[4:]: r.false_after for id, r in results.items() if r.false_after is not None} == wrong
    assert all(result.checked >= 120 for result in results.values() if result.false_after is None)


def count_removals(model: Jang, **bounds: Any) -> Counter[tuple[str, int | None]]:
    """(step, type) -> the facts removed, over all distinct local steps."""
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
            marks=pytest.mark.sweep,
        ),
        ({"dests": "unicast"}, {"S2": {4: 54}, "R4": {2: 330}, "R6": {3: 84}}),
    ],
    ids=str,
)
def test_which_step_removes_which_type(bounds: dict[str, Any], expected: dict[str, dict[int, int]]) -> None:
    """J-15, 3 sends: the facts removed in all distinct local steps, by step and type. No redundant fact is left
    (C-J-R3), and a fact is redundant only where it is of one of the types."""
    assert count_removals(Jang(), **bounds) == {
        (step, type): count for step, types in expected.items() for type, count in types.items()
    }


@pytest.mark.sweep("J-1b")
@pytest.mark.parametrize(
    ("model", "wrong"),
    [
        (Jang(comparison="b"), {"R2-R8": 4}),
        pytest.param(Jang(comparison="c"), {}, marks=pytest.mark.sweep),
        (Jang(struck="b"), {"R2-R6": 4, "R2-R8": 3}),
        pytest.param(Jang(inserted="c"), {"R2-R6": 4}, marks=pytest.mark.sweep),
        pytest.param(Jang(own_tuple="c"), {"R2-R6": 4}, marks=pytest.mark.sweep),
        pytest.param(Jang(empty_tuples="b"), {}, marks=pytest.mark.sweep),
    ],
    ids=["J-9b", "J-9c", "J-1b", "J-10c", "J-2c", "J-7b"],
)
def test_where_a_step_is_missing_another_one_removes_its_type(model: Jang, wrong: dict[str, int]) -> None:
    """2 multicasts: R8 what R6 leaves, R6 what R4 leaves."""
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
    """Three tuples, one of them empty, and one pair: 3 * 4 + 3 * 2 + 6 bytes."""
    assert count_dependents(COPY) == DependentCounts(tuples=3, pairs=4, nonempty=2)
    assert core_bytes(COPY) == ByteSizes(free=24, per_tuple=30, per_sender=28)


@pytest.mark.sweep
def test_sizes_of_all_copies() -> None:
    """J-20: the sums over the distinct copies of 3 multicasts, and the largest."""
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


def test_a_removal_says_its_type() -> None:
    """1 sends to 2 twice."""
    first, second = (Message(1, number, frozenset({2})) for number in (1, 2))
    step: Any = Jang().send(Jang().start(1, 3), first)
    past = Past().after_send(first).after_send(second)
    assert list(find_removals(Jang(), 1, step.state, second, past)) == [Removal("S2", ((1, 1), 2), 4)]
    assert [removal.type for removal in find_removals(Jang(), 1, step.state, second, Past())] == [None]


def test_the_steps_of_the_proofs_by_hand() -> None:
    """C-J-T1: 1.1 to 3, 1.2 to 2, 2.1 to 3: a chain of two messages. C-J-T2."""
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
    """1 sends to the last process, then along the others to it: n messages on the way. The algorithm for chains of two
    messages keeps the claims up to C-J-T1-1, and here breaks those for longer chains than it looks at."""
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
