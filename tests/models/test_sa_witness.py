"""Tests of which user and extra messages the counts in the matrix of SA (Sanchez and Alvarez) stand for.

`SAWitness` adds a ghost record of the sent messages to SA; the reference explorer enumerates its states.

M[a][b] = x means that b must first deliver x messages of a. When M has more than K non-zero entries, the process sends
one column away in an extra message. A ghost record is read only by the checker.
"""

from typing import Any

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.search.explicit.explore import explore
from precede.models import Packet, Signal
from precede.models.sa import SA
from precede.models.sa_matrix import Matrix, Vector
from precede.models.sa_witness import SAWitness
from tests.common.oracles.reference_explorer import StateGraph, Transit, explored


def in_transit(found: StateGraph) -> set[Packet | Signal]:
    """Return all packets and extra messages that are in transit in some reachable state."""
    transits = {item for state in found.states for item, _ in state.network}
    return {transit.packet for transit in transits if isinstance(transit, Transit)}


WORKLOADS: list[dict[str, Any]] = [{"sends": 3}, {"sends": 4, "dests": "unicast"}]


@pytest.mark.slow
@pytest.mark.parametrize(("K", "bounds"), [(2, WORKLOADS[0]), (1, WORKLOADS[1])])
def test_every_count_is_of_messages_sent_before_and_no_extra_message_is_left(K: int, bounds: dict[str, Any]) -> None:
    """Every message that a packet waits for was sent before it (C-SA-ACC), and nothing stays in transit (C-SA-T6)."""
    found = explored(SAWitness(K=K), processes=3, **bounds)
    for packet in in_transit(found):
        control, counted, _ = packet.control
        known = {cell[:3] for cell in counted}
        columns = {packet.to: control} if isinstance(packet, Signal) else columns_of(control)
        named = {(k, i, x) for i, column in columns.items() for k, y in enumerate(column, 1) for x in range(1, y + 1)}
        assert named <= known
    assert [state for state in found.states if not found.edges[state] and state.network] == []


def columns_of(M: Matrix) -> dict[int, Vector]:
    return {i: tuple(row[i - 1] for row in M) for i in range(1, len(M) + 1)}


@pytest.mark.sample(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("K", "bounds", "wrong"),
    [
        (9, WORKLOADS[0], {"RedundantInState": 4, "RedundantInPacket": 2}),
        (9, WORKLOADS[1], {"RedundantInState": 4, "RedundantInPacket": 5}),
        (2, WORKLOADS[0], {"RedundantInState": 4, "RedundantInPacket": 2, "MissingInState": 3, "MissingInPacket": 4}),
        (2, WORKLOADS[1], {"RedundantInState": 4, "RedundantInPacket": 5, "MissingInState": 5}),
    ],
)
def test_sa_keeps_redundant_facts_and_extra_messages_replace_required_ones(
    K: int, bounds: dict[str, Any], wrong: dict[str, int]
) -> None:
    """M keeps constraints that are known to be met. A required fact is missing only after an extra message replaces
    it."""
    violated = explored(SAWitness(K=K), processes=3, **bounds).violated
    assert {name: steps for name, steps in violated.items() if "In" in name} == wrong


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.parametrize("bounds", WORKLOADS)
def test_the_ghost_record_does_not_change_the_behaviour_of_sa(bounds: dict[str, Any]) -> None:
    """Without the record, the local states and the packets are exactly those of plain SA."""
    plain, recorded = (explored(model, processes=3, **bounds) for model in (SA(K=2), SAWitness(K=2)))
    assert {local.state for state in plain.states for local in state.locals} == {
        local.state.sa  # type: ignore[attr-defined]
        for state in recorded.states
        for local in state.locals
    }
    assert in_transit(plain) == {packet._replace(control=packet.control.control) for packet in in_transit(recorded)}


THROUGH_AN_EXTRA = """
processes 3
a: 3 -> 1
b: 2 -> 1
c: 2 -> 3
d: 3 -> 2 after c
e: 1 -> 2 after a, b
"""
"""A scenario of five messages. With K = 2, sending d makes P3 send an extra message to P1, which waits for a and b."""


@pytest.mark.parametrize(("readings", "verdict"), [({}, "violated"), ({"extras_merged": "b", "carried": "b"}, "holds")])
def test_an_extra_message_orders_nothing_unless_it_is_merged(readings: dict[str, str], verdict: str) -> None:
    """P3 sends d before its extra message, and P1 delivers that before it sends e. Yet e can overtake d, which refutes
    C-SA-12b (causal order through extra messages), unless extra messages carry all of M and are merged."""
    model = SAWitness(K=2, **readings)
    scenario = parse_scenario(THROUGH_AN_EXTRA, "through an extra message")
    bounds = scripted_bounds(scenario, Bounds())
    calls = ModelCalls(LoadedModel("model", model, {}, True), bounds)
    properties = (*select_properties(["C-SA-12b"], model), "CausalOrder")
    found, order = explore(calls, bounds, properties, scenario=scenario).properties
    assert (found.verdict, order.verdict) == (verdict, "holds")
    assert found.trace_length == (10 if verdict == "violated" else None)
