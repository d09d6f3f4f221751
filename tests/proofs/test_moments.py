"""Tests that the axioms and step effects of the prover's ghost-counter theory are true in random runs of real
models."""

from itertools import product

import pytest

import provable_signals as signals
from precede.checker.question import ask
from precede.checker.symbolic.induction import moments, network
from precede.checker.symbolic.induction.formula_steps import bindings, choose_heads
from precede.checker.symbolic.induction.moment_conditions import MomentCondition, MomentConditions
from precede.checker.symbolic.induction.moment_samples import KNOWN, PACKETS, Counted
from precede.checker.symbolic.induction.network_samples import random_events
from precede.checker.symbolic.lifting import terms as f
from precede.checker.symbolic.lifting.algorithm import DEST, NUMBER
from precede.checker.symbolic.lifting.prompt import lift_prompt

NOW, THEN, LATER = map(moments.symbols_at, ("now", "then", "later"))
USED = frozenset({*NOW, moments.BEHIND, moments.TAKEN})
CASES = [
    (signals.AllAtOnce, 1), (signals.Floor, 1),
    *(pytest.param(model, 8, marks=pytest.mark.sweep)
      for model in (signals.AtLeisure, signals.AllAtOnce, signals.Floor, signals.Ledger, "serialised-multicast")),
]  # fmt: skip


def steps(model, runs):
    """Yield steps of random runs, each with the run before it, after it, and at its end."""
    question = ask(model, sends=5)
    conditions = MomentConditions(lift_prompt(question.calls.model, question.bounds.dests), question.bounds)
    conditions.load = "multicast"  # the axiom of broadcasts speaks of messages that a finite run does not have
    for seed in range(1, runs + 1):
        counted = Counted(question.calls.loaded, conditions, question.bounds)
        taken = [(counted.copied(), counted.take(event), counted.copied()) for event in random_events(counted, seed)]
        yield from ((conditions, *one, counted) for one in taken[:30])


def world_at(counted, end, p, transit=None):
    """Return the finite interpretation at a process. Immutable functions get their values from the run's `end`."""
    world = counted.sample(p, transit)
    world.tables |= {s: table for s, table in end.counters.items() if s not in NOW} | {DEST: end.history[DEST]}
    behind, everyone = world.tables[moments.BEHIND], world.domains[f.PROCESS]
    world.domains[f.INT] = numbers = range(-1, max(world.domains[f.INT]) + 2)
    world.tables[moments.BEHIND] = {
        (q, d, u, k): behind.get((q, d, min(u, end.counters[PACKETS].get((q, d), 0)), k), 0)
        for q, d, u, k in product(everyone, everyone, numbers, everyone)
    }
    return world


def axioms_hold(conditions, world, step, kind=None):
    given = conditions.axioms(MomentCondition(step, ("", 0), (), f.TRUE, ""), USED)
    assert set(given) >= set(moments.axioms(step))
    given += conditions.token.consequences(step, kind) if conditions.token else ()
    return all(world.value(conditions.final(x)) for x in given)


def gives(conditions, world, definitions, tables, symbols):
    return all(
        world.value(conditions.final(definitions.get(s, s(*s.axes))), dict(zip(s.axes, at, strict=True)))
        == tables.get(s, {}).get(at, 0)
        for s in symbols
        for at in product(*(world.domains[sort] for sort in s.takes))
    )


@pytest.mark.parametrize(("model", "runs"), CASES)
def test_the_axioms_and_the_effects_are_those_of_real_runs(model, runs):
    seen = set()
    for conditions, before, taken, after, end in steps(model, runs):
        p, handler = taken.event.process, before.handler(taken.event, taken.taken)
        world = world_at(before, end, p, taken.taken)
        world.variables |= {NUMBER: taken.message.number} if taken.message else {}
        assert axioms_hold(conditions, world, handler.name, handler.kind)
        choose_heads(handler, world)
        assert any(
            gives(conditions, world, effect.after, after.sample(p).tables, (*NOW, moments.TAKEN))
            and all(world.value(conditions.final(x)) for x in effect.stamps)
            and all(
                any(
                    gives(conditions, world, moments.becoming("then", then), after.left[one.number], THEN)
                    for _, then in effect.leaves
                )
                for one in taken.transmitted
                if one.sent or sum(not x.sent for x in taken.transmitted) == 1
            )
            for move in handler.moves
            for effect in [conditions.effect(handler, move)]
            for _ in bindings(world, move.bound, conditions.final(move.guard))
        )
        other = world_at(before, end, p % 3 + 1)
        other.tables |= {later: after.counters.get(now, {}) for now, later in zip(NOW, LATER, strict=True)}
        assert axioms_hold(conditions, other, moments.ELSEWHERE)
        assert after.counters[KNOWN] == after.tables()[network.KNOWN]
        if waiting := after.run.in_transit.values():
            oldest = min(waiting, key=lambda one: sum(after.left[one.number][THEN[0]].values()))
            offered = world_at(after, end, oldest.packet.to, oldest)
            assert offered.value(f.and_(moments.EARLIER_DELIVERED, moments.EARLIER_TAKEN))
        place = f.fresh(f.INT)
        assert all(other.value(f.exists([place], moments.first_own_above(f.constant(x), place))) for x in range(-1, 4))
        seen.add(handler.name)
    assert seen >= {"send", "receive", "signal"}
