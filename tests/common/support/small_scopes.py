"""Searches for a counterexample to a verification condition among a few processes and numbers.

Z3 seldom finds a model of quantifiers over all integers. The bound on numbers makes a small model weaker evidence.
"""

from collections.abc import Callable
from unittest.mock import patch

from precede.checker.prover.invariants.network.circuit import TRUE_LITERAL
from precede.checker.prover.invariants.network.small_scope import SmallScope
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.theories.ghost_counters.axioms import AMONG_ADDRESSED, AMONG_ALL


def negate_condition(theory, condition, conjuncts) -> terms.Term:
    """Return the formula that is true where these conjuncts of an invariant hold, and the condition does not."""
    given, goal, known = theory.build_query(condition, condition.select_usable(conjuncts))
    return terms.and_(*given, *known, terms.not_(goal))


def has_small_model(
    formula: terms.Term, largest: int = 3, lower: Callable[[int], int] = int, processes: int = 3
) -> bool:
    """Return whether the formula can be true with the numbers 0 to `largest`. Raises Undecided.

    `lower` replaces each integer constant, so that those few numbers can reach a bug behind a large one.
    """
    return _Scope(largest, lower, processes).find_unsat_core([formula]) is None


class _Scope(SmallScope):
    def __init__(self, largest, lower, processes):
        super().__init__(processes, range(largest + 1), {}, None)
        self.message_count, self.lower = processes * largest, lower

    def _encode_uncached(self, term, values):
        if term.op == "const" and term.sort == terms.INT and self.lower(term.data) != term.data:
            return {self.lower(term.data): TRUE_LITERAL}
        return super()._encode_uncached(term, values)

    def _encode_unknown(self, name, at):
        if name in (AMONG_ALL.position, AMONG_ADDRESSED.position):
            # The axioms give each message its own position. With fewer positions than messages, no query has a model.
            with patch.dict(self.domains, {terms.INT: range(self.message_count + 1)}):
                return super()._encode_unknown(name, at)
        return super()._encode_unknown(name, at)
