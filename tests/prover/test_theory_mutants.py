"""Mutation tests for every theory (proof strategy) of the automatic prover; `.ci/run` runs them all.

A mutant is a model with one wrong edit. Each must be killed, which means that Z3 finds a counterexample to one of its
verification conditions. A solver that gives up fails the test.
"""

import inspect
import sys
from typing import NamedTuple

import pytest

from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.base.causal_pasts import CausalPastStrategy
from precede.checker.prover.invariants.base.event_clocks import EventClockStrategy
from precede.checker.prover.invariants.base.strategy import Strategy
from precede.checker.prover.invariants.ghost_counters.strategy import GhostCounterStrategy
from precede.checker.prover.invariants.network.strategy import DeltaStrategy, NetworkStrategy
from precede.checker.prover.invariants.order_free import OrderFreeStrategy
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.invariants.weak_order.strategy import WeakOrderStrategy
from precede.checker.prover.long_runs import run_long
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.batches import translate_batch_method
from precede.checker.prover.trusted.symexec.translation.delta_encoding import add_decoded_values
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.theories.base.conditions import DirectConditions
from precede.checker.prover.trusted.theories.base.event_clocks import EventConditions
from precede.checker.prover.trusted.theories.ghost_counters.conditions import GhostConditions
from precede.checker.prover.trusted.theories.network.conditions import NetworkConditions
from precede.checker.prover.trusted.theories.order_free import OrderFreeConditions
from precede.checker.prover.trusted.theories.weak_order.conditions import WeakConditions
from precede.models.catalog import CATALOG
from tests.cases.prove import total_order
from tests.common.fixtures.provable_loops import Walrus
from tests.common.support.mutant_verdicts import KILLED, PROVED, UNDECIDED, verdict_on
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


def conditions_of(problem, strategy):
    """Return a model's conditions in the theory, and under the plan, with which `strategy` proved the original."""
    model, bounds = problem.calls.model, problem.bounds
    match strategy:
        case WeakOrderStrategy():
            return WeakConditions(translate_direct(model), bounds, strategy.weak_search.plan, Outcome(problem, 1).names)
        case OrderFreeStrategy():
            (own,) = (each for each in choose_strategies(problem, (), print) if type(each) is OrderFreeStrategy)
            return OrderFreeConditions(own.encoding, bounds, Outcome(problem, 1).names)
        case GhostCounterStrategy():
            return GhostConditions(translate_prompt(model, bounds.dests), bounds)
        case DeltaStrategy():
            _, protocol = add_decoded_values(
                model, translate_protocol(model, bounds.dests), bounds.dests, bounds.channel
            )
            return NetworkConditions(protocol, bounds)
        case NetworkStrategy():
            translate = translate_with_loops if strategy.encoding.loops else translate_protocol
            traffic = strategy.encoding.traffic
            translator = [translate_batch_method] if traffic.batches else []
            return NetworkConditions(translate(model, bounds.dests, *translator, traffic=traffic), bounds)
    return (EventConditions if isinstance(strategy, EventClockStrategy) else DirectConditions)(
        translate_direct(model), bounds
    )


def prove_original(case):
    """Prove the unchanged model with the case's strategy. Return the strategy and the outcome."""
    found = Outcome(build_problem(case.model, sends=2, **case.options), 1)
    strategy = next(
        strategy
        for strategy in choose_strategies(theorem._without_faults(found.question), (), lambda text: None)
        if type(strategy) is case.kind
    )
    found.proved, found.invariant = theorem._ProofAttempt(found, (), 1, None, strategy.on_progress)._prove_by_induction(
        strategy, strategy.sample_runs()
    )
    assert found.verdict == "proved", found.reasons
    return strategy, found


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_wrong_models_are_killed_and_the_original_is_proved(name, tmp_path):
    case = CASES[name]
    strategy, found = prove_original(case)
    assert verdict_on(conditions_of(found.question, strategy), found.names, found) == PROVED
    source = inspect.getsource(sys.modules[case.model.__module__]).replace("from .", "from precede.models.")
    for number, (old, new) in enumerate(case.mutations):
        (file := tmp_path / f"mutant{number}.py").write_text(source.replace(old, new))
        problem = build_problem(f"{file}:{case.model.__name__}", **case.options)
        assert run_long(problem.calls, problem.properties, effort=20).violation, f"no bug: {old} -> {new}"
        assert verdict_on(conditions_of(problem, strategy), found.names, found) == KILLED, f"{old} -> {new}"


@pytest.mark.slow
def test_a_solver_that_gives_up_kills_nothing():
    strategy, found = prove_original(CASES["clocks"])
    assert verdict_on(conditions_of(found.question, strategy), found.names, found, attempts=()) == UNDECIDED


def test_every_proof_strategy_has_mutants():
    def all_subclasses(base):
        return {cls for child in base.__subclasses__() for cls in (child, *all_subclasses(child))}

    assert {case.kind for case in CASES.values()} == all_subclasses(Strategy)
