"""Reduces a proved invariant to the conjuncts that the proof needs, and has the proof checker judge the result.

Each conjunct is left out in turn, and the usual search looks for an inductive subset of the others that still implies
the properties. So conjuncts that only support each other go together. A conjunct stays if Z3 finds no proof without it
within a resource limit; that does not show that there is none.
"""

from collections.abc import Sequence

from precede.checker.core.property_records import CAUSAL_ORDER
from ...trusted.condition_solver import RESOURCE_LIMITS
from ...trusted.proof_checker import ProofChecker
from ...trusted.theories.theory import Condition, Conjunct
from ..base.houdini import InductiveProof, InvariantSearch
from ..induction import Induction
from ..outcome import Outcome


class _SubsetSearch(InvariantSearch):
    """Searches among the conjuncts of a proof without one, and reuses the proofs that do not rest on that one."""

    def __init__(self, original: InvariantSearch, proof: InductiveProof, left_out: Conjunct) -> None:
        others = [conjunct for conjunct in proof.conjuncts if conjunct != left_out]
        super().__init__(original.conditions, [], others, original.budget)
        self.solver = original.solver
        self._proofs = dict(proof.uses)

    def _prove_from(
        self, condition: Condition, candidates: list[Conjunct], limits: Sequence[int]
    ) -> tuple[Conjunct, ...] | None:
        """Use only the low limits: most of these conditions are false, and Z3 spends its whole limit on each."""
        return super()._prove_from(condition, candidates, RESOURCE_LIMITS[:2])


def reduce_invariant(outcome: Outcome, induction: Induction) -> bool:
    """Put the reduced proof in place of the outcome's; return False, and change nothing, if the checker rejects it.

    Raises TimeoutError.
    """
    checker = ProofChecker(outcome.question, induction.requirements, induction.search.solver, outcome.seeds)
    proved = {*outcome.proved, CAUSAL_ORDER.name} - induction.failed.keys()  # CausalOrder may be a lemma
    names = [name for name in checker.names if name in proved]
    proof = _shrink_proof(InductiveProof(outcome.invariant, outcome.uses), induction.search, checker, names)
    invariant = [conjunct for conjunct in outcome.invariant if conjunct in proof.conjuncts]
    has_failure = any(checker.check(name, invariant, proof.uses) for name in names)
    if has_failure or checker.conclude() != names:
        return False
    outcome.invariant, outcome.uses = invariant, checker.confirmed
    outcome.conditions, outcome.hard = len(checker.confirmed), len(checker.hard)
    unproved = [query for query in outcome.queries if query.verdict != "proved"]
    outcome.queries = [*(induction.export_query(*one, "proved") for one in checker.confirmed.items()), *unproved]
    return True


def _shrink_proof(
    proof: InductiveProof, search: InvariantSearch, checker: ProofChecker, names: Sequence[str]
) -> InductiveProof:
    """Return a proof of the properties with these names, without each conjunct that it can do without."""
    targets = []
    for name in names:
        if target := checker.target_of(name):
            targets.append(target)
    goals = list(dict.fromkeys(goal for target in targets for goal in target.goals))
    needed = list(dict.fromkeys(conjunct for target in targets for conjunct in target.conjuncts))
    for conjunct in sorted(proof.conjuncts, key=lambda one: -len(one.text)):  # of two that would do, the short stays
        if conjunct in proof.conjuncts and conjunct not in needed:
            smaller = _SubsetSearch(search, proof, conjunct).find_invariant(goals, needed)
            if smaller.failed:
                needed.append(conjunct)
            else:
                proof = smaller
    return proof
