"""Checks the verification conditions of a mutated model with the invariant of the original.

`precede prove` explores a model before and after the proof, which would hide a false proof; here only formulas count. A
mutant is killed only by a counterexample to a condition. If the solver gives up, the mutant is undecided.
"""

from collections import defaultdict
from contextlib import suppress
from functools import cache

from precede.checker.prover.invariants.network.small_scope import SmallScope
from precede.checker.prover.trusted.condition_solver import RESOURCE_LIMITS
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.smt.solver import check_implication
from precede.proofs.framework.solver import Undecided

PROVED, KILLED, UNDECIDED = "proved", "killed", "undecided"


def verdict_on(theory, properties, original, attempts=RESOURCE_LIMITS):
    """Return PROVED, KILLED or UNDECIDED for the conditions in `theory`; `original` is the Outcome of a proof."""
    uses, verdict = defaultdict(dict), PROVED
    for condition, used in original.uses.items():
        uses[condition.step, condition.text][used] = None
    goals = [goal for name in properties for goal in theory.goals_of(name, original.question.bounds)]
    for condition in dict.fromkeys(
        [*goals, *(one for conjunct in original.invariant for one in theory.preservation_conditions(conjunct))]
    ):
        full_query = negation(theory, condition, original.invariant)
        formulas = [*(negation(theory, condition, used) for used in uses[condition.step, condition.text]), full_query]
        for seed, limit in enumerate(attempts):
            if any(is_unsatisfiable(formula, seed, limit) for formula in formulas):
                break
            if is_unsatisfiable(full_query, seed, limit) is False:
                return KILLED
        else:
            if has_small_model(full_query):
                return KILLED
            verdict = UNDECIDED
    return verdict


def negation(theory, condition, conjuncts):
    """Return the negated condition with canonical names, so that unchanged conditions hit the caches."""
    given, goal, known = theory.build_query(
        condition, [conjunct for conjunct in conjuncts if conjunct.holder in condition.holders]
    )
    whole = terms.and_(*given, *known, terms.not_(goal))
    return terms.substitute(whole, {x: terms.variable(f"free{i}", x.sort) for i, x in enumerate(whole.free)})


@cache
def is_unsatisfiable(formula, seed, limit):
    return check_implication([formula], terms.FALSE, resource_limit=limit, seed=seed).follows


@cache
def has_small_model(formula):
    """Return whether the formula can be true for 3 processes and the numbers 0 to 3.

    Z3 seldom finds a model of quantifiers over all integers. The bound on numbers makes this weaker evidence.
    """
    with suppress(Undecided):
        return SmallScope(3, range(4), {}, None).find_unsat_core([formula]) is None
    return False
