"""Tests that the axioms and step effects of the prover's ghost-counter theory are true in random runs of real models.

Ghost counters are global counts that exist only in the proof, for example of the packets on a channel, including
signals (control messages). NOW holds their symbols for the present state, THEN for the moment when a packet departed,
and LATER for the state after another process's step. An interpretation gives each symbol a finite table of values, so
that formulas can be evaluated.
"""

from itertools import product

import pytest

from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.comparison.step_evaluation import bind_queue_heads, bind_solutions
from precede.checker.prover.invariants.ghost_counters.sampling import KNOWN, PACKETS, GhostObserver
from precede.checker.prover.invariants.network.sampling import random_events
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.terms import DEST
from precede.checker.prover.trusted.symexec.translation.model_interface import NUMBER
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.theories.ghost_counters import axioms
from precede.checker.prover.trusted.theories.ghost_counters.conditions import GhostCondition, GhostConditions
from precede.checker.prover.trusted.theories.ghost_counters.effects import compute_effect
from precede.checker.prover.trusted.theories.network import axioms as network_axioms
from tests.common.fixtures import provable_signals as signals
from tests.common.support.sampling import choose_seeds

NOW, THEN, LATER = map(axioms.counter_symbols, ("now", "then", "later"))
USED = frozenset({*NOW, axioms.PACKET_PAST, axioms.TAKEN})
CASES = [
    (signals.AllAtOnce, range(1)), (signals.Floor, range(1)),
    *(pytest.param(model, choose_seeds(4), marks=pytest.mark.slow)
      for model in (signals.AtLeisure, signals.AllAtOnce, signals.Floor, signals.Ledger, "serialised-multicast")),
]  # fmt: skip
"""Pairs of a model and the seeds of its random runs."""


def sample_steps(model, seeds):
    """Yield steps of random runs, each with the run before it, after it, and at its end."""
    problem = build_problem(model, sends=5)
    conditions = GhostConditions(translate_prompt(problem.calls.model, problem.bounds.dests), problem.bounds)
    conditions.load = "multicast"  # the axiom of broadcasts speaks of messages that a finite run does not have
    for seed in seeds:
        observer = GhostObserver(problem.calls.loaded, conditions, problem.bounds)
        taken = [
            (observer.fork(), observer.take(event), observer.fork()) for event in random_events(observer, seed + 1)
        ]
        yield from ((conditions, *one, observer) for one in taken[:30])


def interpretation_at(observer, end, p, transit=None):
    """Return the finite interpretation at a process. Immutable functions get their values from the run's `end`."""
    sample = observer.interpret(p, transit)
    sample.tables |= {s: table for s, table in end.counters.items() if s not in NOW} | {DEST: end.history[DEST]}
    packet_past, everyone = sample.tables[axioms.PACKET_PAST], sample.domains[smt.PROCESS]
    sample.domains[smt.INT] = numbers = range(-1, max(sample.domains[smt.INT]) + 2)
    sample.tables[axioms.PACKET_PAST] = {
        (q, d, u, k): packet_past.get((q, d, min(u, end.counters[PACKETS].get((q, d), 0)), k), 0)
        for q, d, u, k in product(everyone, everyone, numbers, everyone)
    }
    return sample


def axioms_hold(conditions, sample, step, kind=None):
    """Return whether all axioms that the prover assumes for `step` are true in the interpretation `sample`."""
    given = conditions.relevant_axioms(GhostCondition(step, ("", 0), (), smt.TRUE, ""), USED)
    assert set(given) >= set(axioms.ghost_axioms(step))
    given += conditions.token.consequences(step, kind) if conditions.token else ()
    return all(sample.evaluate(conditions.to_ghost_terms(x)) for x in given)


def definitions_match(conditions, sample, definitions, tables, symbols):
    """Return whether the definition of each symbol evaluates to its real value in `tables`, at all arguments."""
    return all(
        sample.evaluate(conditions.to_ghost_terms(definitions.get(s, s(*s.axes))), dict(zip(s.axes, at, strict=True)))
        == tables.get(s, {}).get(at, 0)
        for s in symbols
        for at in product(*(sample.domains[sort] for sort in s.takes))
    )


def effect_matches(conditions, sample, effect, transition, after):
    """Return whether a symbolic effect predicts the real step `transition`, which led to the run `after`.

    It must give the new counters, the causal pasts of the new packets, and the counters at each packet's departure.
    The last is not compared for the signals of a step that has several.
    """
    real_tables = after.interpret(transition.event.process).tables
    departures = [axioms.define_snapshot("then", then) for _, then in effect.departures]
    signal_count = sum(not packet.sent for packet in transition.transmitted)
    return (
        definitions_match(conditions, sample, effect.after, real_tables, (*NOW, axioms.TAKEN))
        and all(sample.evaluate(conditions.to_ghost_terms(x)) for x in effect.packet_pasts)
        and all(
            any(definitions_match(conditions, sample, x, after.at_departure[packet.number], THEN) for x in departures)
            for packet in transition.transmitted
            if packet.sent or signal_count == 1
        )
    )


@pytest.mark.parametrize(("model", "seeds"), CASES)
@pytest.mark.every_change("AllAtOnce-seeds0", "Floor-seeds1")
def test_the_axioms_and_the_effects_are_those_of_real_runs(model, seeds):
    """Each real step satisfies the axioms, and some symbolic move of its handler yields the real counters after it.

    The axioms must also hold at a process that did not move, and the oldest packet in transit must have no predecessor
    left to wait for.
    """
    seen = set()
    for conditions, before, transition, after, end in sample_steps(model, seeds):
        p, handler = transition.event.process, before.find_handler(transition.event, transition.taken)
        sample = interpretation_at(before, end, p, transition.taken)
        sample.variables |= {NUMBER: transition.message.number} if transition.message else {}
        assert axioms_hold(conditions, sample, handler.name, handler.kind)
        bind_queue_heads(handler, sample)
        assert any(
            effect_matches(conditions, sample, effect, transition, after)
            for move in handler.moves
            for effect in [compute_effect(handler, move, conditions.signals_first)]
            for _ in bind_solutions(sample, move.bound, conditions.to_ghost_terms(move.guard))
        )
        bystander = interpretation_at(before, end, p % 3 + 1)
        bystander.tables |= {later: after.counters.get(now, {}) for now, later in zip(NOW, LATER, strict=True)}
        assert axioms_hold(conditions, bystander, axioms.OTHER_PROCESS_STEP)
        assert after.counters[KNOWN] == after.tabulate_state()[network_axioms.KNOWN]
        if waiting := after.run.in_transit.values():
            oldest = min(waiting, key=lambda one: sum(after.at_departure[one.number][THEN[0]].values()))
            offered = interpretation_at(after, end, oldest.packet.to, oldest)
            assert offered.evaluate(smt.and_(axioms.EARLIER_DELIVERED, axioms.EARLIER_TAKEN))
        # The Delivery proof assumes that some position satisfies `first_own_above`, whatever the bound.
        place = smt.fresh(smt.INT)
        assert all(
            bystander.evaluate(smt.exists([place], axioms.first_own_above(smt.constant(x), place)))
            for x in range(-1, 4)
        )
        seen.add(handler.name)
    assert seen >= {"send", "receive", "signal"}
