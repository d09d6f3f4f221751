"""Exhaustive checks of the baseline algorithms (null, oracle, SES, BSS, PRS, Kim-Kim) at small bounds, under each
reading (interpretation of an ambiguous step).

The tests pin state counts and counterexample lengths, and cross-check the engine with the reference explorer.

The null model carries no control information, and the oracle carries the whole causal past. The others are named after
their authors (see the manual). A spec is a model's name followed by readings, such as "ses SES-1b". A model's
load is the widest kind of destination sets that it supports.
"""

from dataclasses import replace
from functools import cache
from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.search.explicit.explore import explore
from tests.common.oracles.reference_explorer import ReferenceExplorer
from tests.common.support.slow_cases import sweep_except

Shortest = dict[str, int]
"""Property -> the number of steps of a shortest run that violates it."""

LOCAL_PROPERTIES = ("CausalOrder", "Delivery", "Integrity", "NoNeedlessDelay", "Minimality")
CAUSAL_ORDER_COUNTS = {"multicast": (8_757, 17_634), "broadcast": (1_085, 2_424)}
"""Distinct states and transitions when every delivery is made exactly when causal order allows it."""

NO_FACTS = ("rst", "ses", "bss")
"""The models whose counters cannot be read as facts, so that Minimality does not apply."""


@cache
def explore_spec(spec: str, **bound: Any) -> Result:
    """The result of "model" or "model reading reading", at 3 processes and 3 sends of its widest load by default.

    A search that ends because everything is violated is repeated without properties, for the counts.
    """
    name, *readings = spec.split()
    loaded = load_model(name, readings)
    bounds = Bounds(**({"processes": 3, "sends": 3, "dests": loaded.model.load} | bound))
    calls = ModelCalls(loaded, bounds)
    result = explore(calls, bounds, LOCAL_PROPERTIES)
    if result.complete:
        return result
    whole = explore(calls, bounds, ())
    return replace(whole, properties=result.properties)


def counterexample_lengths(result: Result) -> Shortest:
    return {p.name: p.trace_length for p in result.properties if p.trace_length is not None}


def counts(result: Result) -> tuple[int, int]:
    return result.distinct_states, result.transitions


VERDICTS: list[tuple[str, tuple[int, int] | None, Shortest]] = [
    ("null", (13_281, 30_393), {"CausalOrder": 3, "Minimality": 1}),
    ("oracle", None, {}),
    ("ses", None, {}),
    # A receiver does not record the copies to the other destinations.
    ("ses SES-1b", (9_810, 20_262), {"CausalOrder": 4}),
    # The clock also ticks at deliveries (b), or ticks only after the message is stamped (c).
    ("ses SES-2b", None, {}),
    ("ses SES-2c", (12_675, 28_443), {"CausalOrder": 3}),
    # Constraints known to be met are dropped (b); a packet carries the constraint of its own message (c).
    ("ses SES-3b", (8_904, 17_748), {}),
    ("ses SES-3c", (334, 576), {"Delivery": 1, "NoNeedlessDelay": 1}),
    ("bss", None, {}),
    # The own component of the vector clock also ticks at deliveries.
    ("bss BSS-2b", (605, 1_434), {"Delivery": 4, "NoNeedlessDelay": 3}),
    # Delivery tests only the sender's component (b), only the others (c), or lets the sender's skip ahead (d).
    ("bss BSS-5b", (1_400, 3_276), {"CausalOrder": 4}),
    ("bss BSS-5c", (2_648, 6_048), {"CausalOrder": 3, "NoNeedlessDelay": 6, "Delivery": 8}),
    ("bss BSS-5d", (1_664, 3_657), {"CausalOrder": 3, "NoNeedlessDelay": 3, "Delivery": 4}),
    ("prs", None, {"Minimality": 2}),
    # Three ways to allow messages to oneself, none of which is sent here.
    ("prs PRS-1b", None, {"Minimality": 2}),
    ("prs PRS-1c", None, {"Minimality": 2}),
    ("prs PRS-1d", None, {"Minimality": 2}),
    # A message is added to those that later ones must wait for, instead of replacing them.
    ("prs PRS-2b", None, {"Minimality": 2}),
    # A receiver does not learn of the sender's deliveries (b), does not prune delivered messages (c), or both (d).
    ("prs PRS-3b", None, {"Minimality": 2}),
    ("prs PRS-3c", None, {"Minimality": 2}),
    ("prs PRS-3d", None, {"Minimality": 2}),
    # A copy omits what the other destinations wait for (b); the list for the process itself counts as facts (c); both
    # (d).
    ("prs PRS-4b", None, {"Minimality": 4}),
    ("prs PRS-4c", None, {"Minimality": 2}),
    ("prs PRS-4d", None, {"Minimality": 2}),
    ("kimkim", None, {}),
    # A delivery also forgets the indirect predecessors of the message.
    ("kimkim KK-1b", None, {}),
]
"""Rows of (spec, numbers of states and transitions, violations). None stands for `CAUSAL_ORDER_COUNTS`."""


@pytest.mark.slow("prs PRS-2b")
@pytest.mark.parametrize(("spec", "own_counts", "shortest"), VERDICTS, ids=[spec for spec, _, _ in VERDICTS])
def test_each_reading_has_the_expected_counts_and_violations(
    spec: str, own_counts: tuple[int, int] | None, shortest: Shortest
) -> None:
    """Explore three processes and three sends."""
    found = explore_spec(spec)
    load = load_model(spec.split()[0]).model.load
    assert counts(found) == (own_counts or CAUSAL_ORDER_COUNTS[load])
    assert counterexample_lengths(found) == shortest
    judged = {p.name for p in found.properties if p.verdict != "not applicable"}
    assert ("Minimality" in judged) == (spec.split()[0] not in NO_FACTS)


CROSS_CHECK_CASES = [(spec, "forbidden") for spec, _, _ in VERDICTS] + [
    (spec, self_addressed)
    for spec in ("null", "oracle", "ses", "prs PRS-1b", "prs PRS-1d", "bss", "bss BSS-1b", "bss BSS-1c", "kimkim")
    for self_addressed in ("network", "at-send")
]


SLOW = [(spec, "network") for spec in ("null", "oracle", "ses", "prs PRS-1b", "prs PRS-1d")]
SLOW += [(spec, "forbidden") for spec in ("bss", "bss BSS-5c", "kimkim KK-1b", "bss BSS-5b", "bss BSS-5d")]
SLOW += [(spec, "at-send") for spec in ("bss", "oracle", "prs PRS-1d", "bss BSS-1b", "kimkim")]


@pytest.mark.sample(6)
@pytest.mark.slow("kimkim-forbidden")
@pytest.mark.parametrize(("spec", "self_addressed"), sweep_except(CROSS_CHECK_CASES, lambda case: case not in SLOW))
def test_the_engine_agrees_with_the_reference_explorer(spec: str, self_addressed: str) -> None:
    name, *readings = spec.split()
    loaded = load_model(name, readings)
    broadcast = loaded.model.load == "broadcast"
    processes, sends = (3, 3) if broadcast and self_addressed != "network" else (2, 3)
    bounds = Bounds(processes, sends, dests=loaded.model.load, self_addressed=self_addressed)
    found = ReferenceExplorer(loaded.model, bounds).explore()
    result = explore_spec(spec, processes=processes, sends=sends, self_addressed=self_addressed)
    assert (*counts(result), result.depth) == (len(found.states), found.transitions, found.depth)
    assert counterexample_lengths(result) == {
        name: steps for name, steps in found.violated.items() if name in LOCAL_PROPERTIES
    }


@pytest.mark.sample(3)
@pytest.mark.parametrize(
    "bound",
    [
        {"processes": 2, "sends": 4, "dests": "multicast"},
        pytest.param({"processes": 4, "sends": 2, "dests": "multicast"}, marks=pytest.mark.slow),
        pytest.param({"processes": 3, "sends": 4, "dests": "unicast", "channel": "fifo"}, marks=pytest.mark.slow),
        pytest.param(
            {"processes": 3, "sends": 3, "dests": "multicast", "channel": "fifo-delivery"}, marks=pytest.mark.slow
        ),
        pytest.param(
            {"processes": 2, "sends": 3, "dests": "multicast", "self_addressed": "at-send"}, marks=pytest.mark.slow
        ),
        pytest.param({"processes": 3, "sends": 4, "dests": "broadcast"}, marks=pytest.mark.slow),
        pytest.param({"processes": 4, "sends": 3, "dests": "broadcast"}, marks=pytest.mark.slow),
        pytest.param(
            {"processes": 3, "sends": 3, "dests": "broadcast", "self_addressed": "at-send"}, marks=pytest.mark.slow
        ),
    ],
    ids=str,
)
def test_correct_baselines_have_the_same_state_counts_as_the_oracle(bound: dict[str, Any]) -> None:
    oracle = explore_spec("oracle", **bound)
    own = bound.get("self_addressed") == "at-send"
    specs = ["ses", "ses SES-2b", *(["prs PRS-1b", "prs PRS-1c", "prs PRS-1d"] if own else ["prs", "prs PRS-3d"])]
    specs += ["bss", "kimkim", "kimkim KK-1b"] if bound["dests"] == "broadcast" else []
    assert counterexample_lengths(oracle) == {}
    for spec in specs:
        found = explore_spec(spec, **bound)
        assert (spec, *counts(found), found.depth) == (spec, *counts(oracle), oracle.depth)
        assert set(counterexample_lengths(found)) <= {"Minimality"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "shortest"),
    [
        ("oracle", {}),
        ("ses", {"CausalOrder": 3}),
        ("prs PRS-1b", {"CausalOrder": 5}),
        ("prs PRS-1c", {}),
        ("prs PRS-1d", {"CausalOrder": 3}),
        ("bss BSS-1a", {"CausalOrder": 3}),
        ("bss BSS-1b", {"CausalOrder": 3, "NoNeedlessDelay": 6, "Delivery": 8}),
        ("bss BSS-1c", {"CausalOrder": 4, "NoNeedlessDelay": 1, "Delivery": 2}),
        ("kimkim", {"CausalOrder": 3}),
    ],
)
def test_own_copies_in_the_network_break_most_baselines(spec: str, shortest: Shortest) -> None:
    """The sender's clock and counts already contain a message whose own copy is still in transit."""
    found = explore_spec(spec, processes=2, self_addressed="network")
    assert {name: steps for name, steps in counterexample_lengths(found).items() if name != "Minimality"} == shortest


def test_bss_1c_delays_its_own_copy_alike_at_the_send_and_in_the_network() -> None:
    at_send, network = (explore_spec("bss BSS-1c", processes=2, self_addressed=own) for own in ("at-send", "network"))
    assert counts(at_send) == counts(network) and counterexample_lengths(at_send)["Delivery"] == 2


@pytest.mark.parametrize(
    ("load", "in_state", "in_copy"),
    sweep_except([("broadcast", 4, 5), ("multicast", 4, 5), ("unicast", 6, 7)], lambda case: case[0] == "broadcast"),
)
def test_prs_keeps_redundant_facts_under_every_workload(load: str, in_state: int, in_copy: int) -> None:
    """PRS keeps a fact that a later message has made redundant: after 4 steps, or 6 with unicasts (PRS-5)."""
    bounds = Bounds(processes=3, sends=3 if load != "unicast" else 4, dests=load)
    found = ReferenceExplorer(load_model("prs", ["PRS-4b"]).model, bounds).explore()
    expected = {"Minimality": in_state, "RedundantInState": in_state, "RedundantInPacket": in_copy}
    assert found.violated == expected


@pytest.mark.parametrize("model", ["ses", "bss", "prs", "kimkim"])
def test_every_labelled_step_is_executed_and_has_an_effect(model: str) -> None:
    labels = {count.label: count for count in explore_spec(model).labels or ()}
    assert [label for label, count in labels.items() if not count.fired] == []
    assert labels["d1"].waited
    assert [label for label, count in labels.items() if count.changed == 0] == []
