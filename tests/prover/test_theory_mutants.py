"""Mutation tests for every theory (proof strategy) of the automatic prover, with the invariant that it finds.

A mutant is a model with one wrong edit. Each must be killed, which means that Z3 finds a counterexample to one of its
verification conditions. A solver that gives up fails the test, unless the mutant is listed.
"""

from inspect import isabstract
from itertools import filterfalse
from typing import NamedTuple

import pytest
import z3

from precede.checker.prover.invariants.base.event_clocks import EventClockStrategy
from precede.checker.prover.invariants.base.strategy import CausalPastStrategy, Strategy
from precede.checker.prover.invariants.ghost_counters.strategy import GhostCounterStrategy
from precede.checker.prover.invariants.network.strategy import DeltaStrategy, NetworkStrategy
from precede.checker.prover.invariants.order_free import OrderFreeStrategy
from precede.checker.prover.invariants.self_messages import SelfDirectStrategy, SelfNetworkStrategy
from precede.checker.prover.invariants.weak_order.strategy import WeakOrderStrategy
from precede.models.catalog import CATALOG
from tests.cases.prove import total_order
from tests.common.fixtures.own_copies import Buffering, Waiting
from tests.common.fixtures.provable_loops import Walrus
from tests.common.support.model_mutants import source_of, write_model
from tests.common.support.mutant_verdicts import KILLED, PROVED, UNDECIDED, Proof
from tests.common.support.samples import sample_model
from tests.prover.test_event_clocks import Stamps


class Case(NamedTuple):
    """A strategy class, a model that it proves, options, and (old, new) edits that break the model."""

    kind: type
    model: type
    options: dict
    mutations: list


CASES = {
    "clocks": Case(CausalPastStrategy, CATALOG["bss"], {}, [
        ("in_turn and known)", "in_turn)"), ("T[k] <= V[k]", "T[k] < V[k]"), ("V, i, T[i - 1])", "V, j, T[i - 1])"),
    ]),
    "event-clocks": Case(EventClockStrategy, Stamps, {}, [
        ("if all(a[", "if any(a["), ("map(max, a, b)", "a"),
    ]),
    "weak-order": Case(WeakOrderStrategy, CATALOG["chains-two"], {"properties": ["C-KS-L8", "Delivery"]}, [
        ("if any(t > known", "if all(t > known"), ("t > known", "t >= known"),
    ]),
    "network": Case(NetworkStrategy, CATALOG["synchronous"], {"readings": ["KS-27b"], "channel": "unordered"}, [
        ("return None  # s1", "pass"), ("awaited = message.dests if", "awaited = awaited - message.dests if"),
    ]),
    "loops": Case(NetworkStrategy, Walrus, {}, [
        ("if deliverable(p, clock)]", "if p.control[p.sender - 1] == clock[p.sender - 1] + 1]"),
        ("map(max, clock, packet.control)", "map(min, clock, packet.control)"),
    ]),
    "self-direct": Case(SelfDirectStrategy, Waiting, {}, [
        ("if not self.is_ready(", "if packet.sender != packet.to and not self.is_ready("),
        ('needs[node["me"] - 1] = node["sent"]', "pass"),
    ]),
    "self-network": Case(SelfNetworkStrategy, Buffering, {}, [
        ("if self.is_ready(node, p)]", "if p.sender == p.to or self.is_ready(node, p)]"),
    ]),
    "fifo-links": Case(NetworkStrategy, CATALOG["flooding"], {}, [
        ("if m in state.delivered:  # d1", "if False:"), ("if d != j)", "if d < j)"),
    ]),
    "crashes": Case(NetworkStrategy, CATALOG["eager-relay"], {"crashes": 1, "partial_sends": True}, [
        ("Packet(j, d, m, packet.control)", "Packet(j, d, m, tuple(0 for _ in packet.control))"),
        ("if j not in (d, m.sender))", "if j < d)"), ("m.number <= V[m.sender - 1] or", "False or"),
    ]),
    "batches": Case(NetworkStrategy, CATALOG["no-waiting"], {"properties": ["CausalOrder", "Integrity"]}, [
        ("(*mpast, m)", "(m, *mpast)"), (" and n not in delivered)", ")"), ("(*past, message)", "(message, *past)"),
        ("Packet(j, d, m, mpast)", "Packet(j, d, m, ())"),
    ]),
    "differences": Case(DeltaStrategy, CATALOG["differential-clocks"], {"properties": ["CausalOrder"]}, [
        ("or any(T[k] > V[k]", "or all(T[k] > V[k]"), ("LU = with_component(LU, i, c)  # d3 LU", "pass"),
    ]),
    "ghost-counters": Case(GhostCounterStrategy, CATALOG["sa"], {"settings": ["K=1"]}, [
        ("return None  # d1", "pass"), ("DELIV = counted(DELIV, i)  # d2 count", "pass"),
    ]),
    "order-free": Case(OrderFreeStrategy, total_order.M, {"properties": [total_order.counts_are_natural]}, [
        ('state["got"] += 1', 'state["got"] -= 1'), ('"got": 0', '"got": -1'),
    ]),
}  # fmt: skip

UNDECIDED_MUTANTS = {("event-clocks", "map(max, a, b)")}
"""Z3 gives up on the condition that this edit breaks, and among a few numbers the original seems to break it too."""


@pytest.mark.slow
@pytest.mark.every_change("clocks", "network", "self-direct", "weak-order")
@pytest.mark.parametrize("name", CASES)
def test_wrong_models_are_killed_and_the_original_is_proved(name, tmp_path):
    case = CASES[name]
    proof = Proof(case.model, case.kind, **case.options)
    assert proof.verdict_on(case.model) == PROVED
    for old, new in case.mutations:
        mutant = write_model(tmp_path, source_of(case.model).replace(old, new), case.model)
        assert sample_model(mutant, **case.options).violation, f"no bug: {old} -> {new}"
        expected = UNDECIDED if (name, old) in UNDECIDED_MUTANTS else KILLED
        assert proof.verdict_on(mutant) == expected, f"{old} -> {new}"


@pytest.mark.slow
def test_a_solver_that_gives_up_kills_nothing(monkeypatch, tmp_path):
    case = CASES["clocks"]
    proof = Proof(case.model, case.kind)
    mutant = write_model(tmp_path, source_of(case.model).replace(*case.mutations[0]), case.model)
    monkeypatch.setattr(z3.Solver, "check", lambda self, *assumptions: z3.unknown)
    monkeypatch.setattr(z3.Solver, "reason_unknown", lambda self: "gave up")
    assert proof.verdict_on(mutant) == UNDECIDED


def test_every_proof_strategy_has_mutants():
    def all_subclasses(base):
        return {cls for child in base.__subclasses__() for cls in (child, *all_subclasses(child))}

    assert {case.kind for case in CASES.values()} == set(filterfalse(isabstract, all_subclasses(Strategy)))
