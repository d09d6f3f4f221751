"""The stages of `precede prove MODEL` on their own, for tests that go through many models.

A *late bug* shows only beyond a threshold, such as message 1,000 or 50 processes. On a false condition with such a
number, Z3 usually runs until its resource limit, which refutes nothing. So a late bug counts as refuted only if a
condition that Z3 does not prove has a counterexample among a few processes once the threshold is lowered, and has none
there with the real threshold. The second half shows that the counterexample is due to the bug.

`options` are always those of `build_problem`.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import cache
from typing import NamedTuple
from unittest.mock import patch

from precede import prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.base import sampling as direct_sampling
from precede.checker.prover.invariants.base.event_clocks import EventClockStrategy
from precede.checker.prover.invariants.base.strategy import Strategy
from precede.checker.prover.invariants.ghost_counters import sampling as ghost_sampling
from precede.checker.prover.invariants.ghost_counters.strategy import GhostCounterStrategy
from precede.checker.prover.invariants.network import strategy as network_strategy
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.prover.invariants.weak_order.strategy import WeakOrderStrategy
from precede.checker.prover.trusted.condition_solver import RESOURCE_LIMITS, ConditionSolver
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.smt.solver import check_implication
from precede.checker.prover.trusted.symexec.context import ignoring_bookkeeping
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.theories.base.conditions import DirectConditions
from precede.checker.prover.trusted.theories.base.event_clocks import EventConditions
from precede.checker.prover.trusted.theories.weak_order.conditions import WeakConditions
from tests.common.support.small_scopes import has_small_model, negate_condition

COMPARED_RUNS = ((2, 6), (3, 7), (4, 7))
"""The processes and sends of the random runs in which a translation is compared with Python."""
THRESHOLDS = {40: 3, 50: 3, 100: 2, 256: 2, 1000: 2, 1_000_000: 1, 2_000_000: 2}
"""The thresholds of the late bugs, each with the number that stands for it in a small scope."""
LOWERED = {
    sign * (threshold + offset): sign * (small + offset)
    for threshold, small in THRESHOLDS.items()
    for offset in (-1, 0, 1)
    for sign in (-1, 1)
}
"""The same with their neighbours and negations, which the simplification of terms produces."""


def count_compared_calls(model, **options) -> int:
    """Return in how many calls of short runs the formulas of a model agree with Python."""
    _, samples = sample_short_runs(model, **options)
    assert not samples.violations
    return samples.calls


def sample_short_runs(model, **options) -> tuple[Strategy, direct_sampling.Samples]:
    """Translate a model as `prove` does, and take a few short runs.

    Raises Unsupported if the model is refused, or if the formulas differ from Python.
    """
    with (
        patch.object(direct_sampling, "RUNS", COMPARED_RUNS),
        patch.multiple(network_strategy, RUNS=COMPARED_RUNS, RELAY_RUNS=COMPARED_RUNS[:2]),
        patch.multiple(ghost_sampling, RUNS=COMPARED_RUNS, EXTRA_RUNS=()),
        ignoring_bookkeeping(),
    ):
        choices = choose_strategies(build_problem(model, sends=2, **options), (), lambda text: None)
        for choice in choices:
            if isinstance(choice, Strategy):
                return choice, choice.sample_runs()
        raise choice


class Proof(NamedTuple):
    outcome: Outcome
    strategy: Strategy


@cache
def require_proof(model, **options) -> Proof:
    """Assert that a model is proved, with one seed and without the long runs, and return the proof."""
    strategies, prove_by_induction = [], StrategyTrial._prove_by_induction

    def record_strategy(attempt, strategy, samples):
        strategies.append(strategy)
        return prove_by_induction(attempt, strategy, samples)

    with (
        patch.multiple(
            StrategyTrial,
            _prove_by_induction=record_strategy,
            _holds_in_long_runs=lambda *_: True,
            _withdraw_if_vacuous=lambda _: None,  # some properties have instances only in the long runs
        ),
        patch.object(theorem._ProofAttempt, "_search_counterexample", lambda _: None),
        patch.multiple(Searches, start_long_runs=lambda _: None, finish_long_runs=lambda _: None),
    ):
        outcome = theorem.prove_model(build_problem(model, **{"sends": 2} | options), seeds=1)
    assert outcome.verdict == "proved", (outcome.reasons, outcome.outside, outcome.stopped, outcome.violated)
    return Proof(outcome, strategies[-1])


def prove_claims_of(model):
    """Try a quick proof of what a model claims, without Integrity and SendProgress.

    The long runs are left out, since they may reach a late bug that Z3 alone is to refuse.
    """
    with (
        patch.multiple(StrategyTrial, _holds_in_long_runs=lambda *_: True, _withdraw_if_vacuous=lambda _: None),
        patch.multiple(Searches, start_long_runs=lambda _: None, finish_long_runs=lambda _: None),
    ):
        return prove(model, property=build_problem(model).properties, sends=2, seeds=1)


def parse_options(words: list[str]) -> dict:
    """Return the options for readings (KS-3e), settings (K=2), a load (unicast) and a channel (fifo), in any order."""
    options = {
        "readings": tuple(word for word in words if word[0].isupper() and "=" not in word),
        "settings": tuple(word for word in words if "=" in word),
        "dests": next((word for word in words if word.endswith("cast")), None),
        "channel": next((word for word in words if word.startswith(("fifo", "unordered"))), None),
    }
    return {name: value for name, value in options.items() if value}


def is_late_bug_refuted(wrong, correct, name, largest=3, **options) -> bool:
    """Return whether the model `wrong` breaks the proof that the model `correct` has the property `name`."""
    queries = find_late_queries(wrong, correct, name, **options)
    return any(has_late_counterexample(query, largest) and not is_proved(query) for query in queries)


def find_late_queries(wrong, correct, name, **options) -> Iterator[terms.Term]:
    """Yield the negated conditions of `wrong` that mention a threshold, among those that this proof needs."""
    return filter(_mentions_threshold, find_needed_queries(wrong, correct, name, **options))


def find_needed_queries(wrong, correct, name, **options) -> Iterator[terms.Term]:
    """Yield the negated conditions of `wrong` that the proof of the property `name` for `correct` needs."""
    outcome, strategy = require_proof(correct, **options)
    problem = replace(build_problem(wrong, sends=2, **options), properties=outcome.question.properties)
    with ignoring_bookkeeping() as bookkeeping:
        theory = _build_theory(problem, bookkeeping, strategy, outcome.names)
    goals = theory.goals_of(name, problem.bounds)
    needed = outcome.invariant if goals is None else _find_needed_conjuncts(outcome, goals)
    for condition in [*(goals or ()), *(x for conjunct in needed for x in theory.preservation_conditions(conjunct))]:
        yield negate_condition(theory, condition, outcome.invariant)


class _Attempt(NamedTuple):
    conjuncts: Sequence
    limit: int
    follows: bool | None


@contextmanager
def record_unproved_queries(*, most_conjuncts: bool = False) -> Iterator[list[terms.Term]]:
    """Fill a list, at the end of the block, with the negated conditions whose last attempt by Z3 has failed.

    Each comes with the conjuncts of that attempt, and with those of the failed attempt that had the highest limit. A
    later round of the search may give up after a first try with few conjuncts, which is false at any threshold.
    With `most_conjuncts`, each comes instead with the conjuncts of the failed attempt that had the most.
    """
    queries, attempts, solve = [], defaultdict(list), ConditionSolver.solve

    def record(solver, condition, conjuncts, seed, limit):
        result = solve(solver, condition, conjuncts, seed, limit)
        if limit >= RESOURCE_LIMITS[0]:  # lower limits only serve to take shortcuts and to shrink a proof
            attempts[solver.theory, condition].append(_Attempt(conjuncts, limit, result.follows))
        return result

    with patch.object(ConditionSolver, "solve", record):
        yield queries
    for key, (*earlier, last) in attempts.items():
        if last.follows:
            continue
        if most_conjuncts:
            failed = [attempt for attempt in (last, *earlier) if not attempt.follows]
            queries.append(negate_condition(*key, max((attempt.conjuncts for attempt in failed), key=len)))
        else:
            queries.append(negate_condition(*key, last.conjuncts))
            longer = [attempt for attempt in earlier if not attempt.follows and attempt.limit > last.limit]
            if longer:
                queries.append(negate_condition(*key, max(longer, key=lambda attempt: attempt.limit).conjuncts))


def has_late_counterexample(query: terms.Term, largest: int = 3, processes: int = 3) -> bool:
    """Return whether a negated condition can be true in a small scope just if its thresholds are lowered."""
    if not _mentions_threshold(query):
        return False
    fails_when_lowered = has_small_model(query, largest, lambda n: LOWERED.get(n, n), processes)
    return fails_when_lowered and not has_small_model(query, largest, processes=processes)


def is_proved(query: terms.Term) -> bool:
    """Return whether Z3 proves the condition of which this is the negation."""
    return bool(check_implication([query], terms.FALSE, resource_limit=RESOURCE_LIMITS[1]).follows)


@cache
def _mentions_threshold(term):
    if term.op == "const":
        return term.data in LOWERED
    body = [term.data.body] if isinstance(term.data, terms.Binder) else []
    return any(map(_mentions_threshold, (*term.args, *body)))


def _find_needed_conjuncts(outcome, goals):
    """Return the conjuncts that the proof uses for goals of these names, and those that they need in turn."""
    names = {(goal.step, goal.text) for goal in goals}
    conditions, needed = [one for one in outcome.uses if (one.step, one.text) in names], []
    for condition in conditions:  # which grows meanwhile
        for conjunct in outcome.uses[condition]:
            if conjunct not in needed:
                needed.append(conjunct)
                conditions += [one for one in outcome.uses if one.preserves == conjunct]
    return needed


def _build_theory(problem, bookkeeping, original, names):
    """Return the conditions of a model in the theory of the `original` strategy, which has proved a similar one."""
    attempt = theorem._ProofAttempt(Searches(Outcome(problem, 1), 1, None, lambda text: None), ())
    attempt.bookkeeping = bookkeeping  # a model that is refused without some fields is translated again with them
    strategy = next(one for one in attempt._all_strategies() if type(one) is type(original))
    encoding, bounds = strategy.encoding, problem.bounds
    match strategy:
        case GhostCounterStrategy():
            return strategy.conditions
        case WeakOrderStrategy():
            return WeakConditions(encoding, bounds, original.plan, names)
        case EventClockStrategy():
            return EventConditions(encoding, bounds)
        case network_strategy.NetworkStrategy():
            if original.encoding.loops and not encoding.loops:
                encoding = translate_with_loops(problem.calls.model, bounds.dests, traffic=encoding.traffic)
            return strategy.theory_type(encoding, bounds)
    return DirectConditions(encoding, bounds)
