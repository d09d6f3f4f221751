"""Tests that no verification condition of the manual proofs is vacuous, that is, has contradictory hypotheses.

Z3 looks for a contradiction under a resource limit, so the result does not depend on the machine. Finding none does not
prove consistency; the theorems' non-vacuity checks do that. By default only each claim's own conditions are tested;
`pytest -m sweep` adds those of the inductions.
"""

from collections.abc import Iterable

import pytest
import z3

from precede.proofs.catalog import THEOREMS
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.steps import ALL_STEPS

RESOURCE_LIMIT = 50_000
"""Z3's resource limit, in its internal steps. Every contradiction found so far took at most 15,000."""
BY_CONTRADICTION: dict[str, str] = {}
"""Intentionally contradictory conditions, with the reason. Those with the goal False need no entry."""


def is_contradictory(hypotheses: Iterable[z3.BoolRef]) -> bool:
    """Whether Z3 finds a contradiction within the resource limit."""
    context = z3.Context()
    solver = z3.Solver(ctx=context)
    solver.set("rlimit", RESOURCE_LIMIT)
    solver.add(*(hypothesis.translate(context) for hypothesis in hypotheses))
    return solver.check() == z3.unsat


def find_vacuous(conditions: Iterable[Condition]) -> list[str]:
    """Return the names of the conditions with contradictory hypotheses, checking equal hypotheses once."""
    by_hypotheses: dict[frozenset[int], list[Condition]] = {}
    for condition in conditions:
        if not z3.is_false(condition.goal) and condition.name not in BY_CONTRADICTION:
            key = frozenset(hypothesis.get_id() for hypothesis in condition.hypotheses)
            by_hypotheses.setdefault(key, []).append(condition)
    found = (same for same in by_hypotheses.values() if is_contradictory(same[0].hypotheses))
    return [condition.name for same in found for condition in same]


def test_a_condition_with_contradictory_hypotheses_is_found():
    a = z3.Bool("a")
    conditions = [Condition("empty", (a, z3.Not(a)), a), Condition("full", (a,), a)]
    by_contradiction = Condition("by contradiction", (a, z3.Not(a)), z3.BoolVal(False))
    assert find_vacuous([*conditions, by_contradiction]) == ["empty"]


@pytest.mark.slow("C-KS-T8", "C-KS-C2", "H-COVER")
@pytest.mark.parametrize("id", [claim.id for claim in THEOREMS])
def test_no_condition_of_a_claim_is_vacuous(id):
    assert find_vacuous(claim_of(id).conditions(ALL_STEPS)) == []


@pytest.mark.slow
def test_no_condition_of_an_induction_is_vacuous():
    inductions = {one.name: one for claim in THEOREMS for one in claim.rests_on}
    assert find_vacuous(condition for one in inductions.values() for condition in one.conditions()) == []


def claim_of(id):
    return next(claim for claim in THEOREMS if claim.id == id)
