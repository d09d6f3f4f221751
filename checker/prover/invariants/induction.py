"""One attempt at a proof by induction, with one strategy: the search proposes invariants, and the checker judges them.

trial.py runs it, and the package `explanation` reads afterwards how it succeeded or failed.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from ..notation.vocabulary import Vocabulary
from ..readable_script import render_terms
from ..smtlib import Query
from ..trusted.requirements import Requirements
from ..trusted.smt import terms as smt
from ..trusted.smt.terms import Symbol
from ..trusted.symexec.translation.algorithm import Action
from ..trusted.symexec.translation.handlers import Handler, Move, SymbolicProtocol
from ..trusted.theories.order_free import OrderFreeConditions
from ..trusted.theories.theory import Condition, Conjunct, Theory
from .base.houdini import InvariantSearch
from .base.sampling import Samples
from .base.strategy import Strategy


@dataclass
class Induction:
    """The strategy with its sampled runs, the user's statements as formulas, and the search for an invariant."""

    strategy: Strategy[Any]
    samples: Samples
    requirements: Requirements
    search: InvariantSearch
    failed: dict[str, Condition] = field(default_factory=dict)
    """By property, the verification condition at which its proof failed."""

    @property
    def theory(self) -> Theory:
        """The generator of the verification conditions."""
        return self.search.conditions

    @property
    def has_pasts(self) -> bool:
        """Whether the theory describes causal pasts."""
        return not isinstance(self.theory, OrderFreeConditions)

    @cached_property
    def vocabulary(self) -> Vocabulary:
        """The user's names for the functions in the formulas."""
        return Vocabulary(self.strategy.encoding)

    @property
    def steps(self) -> list[tuple[Action | Handler, Action | Move]]:
        """Each translated method or loop, paired with each of its guarded commands."""
        encoding = self.strategy.encoding
        if isinstance(encoding, SymbolicProtocol):
            return [(handler, move) for handler in encoding.handlers for move in handler.moves]
        return [(action, action) for action in encoding.actions]

    def export_query(self, condition: Condition, conjuncts: Sequence[Conjunct], verdict: str) -> Query:
        """Return a verification condition as a query that `--smt2` can write."""
        usable = condition.select_usable(conjuncts)
        theory, encoding = self.theory, self.strategy.encoding  # a query must not keep the samples in memory

        def render() -> str:
            titles = [conjunct.text for conjunct in usable]
            scope = f"; for exactly {theory.size} processes\n" if theory.size else ""
            return scope + render_terms(*theory.build_query(condition, usable), Vocabulary(encoding), titles)

        return Query(f"{condition.step}: {condition.text}", verdict, render)


def find_determined(conjunct: Conjunct) -> Iterator[Symbol]:
    """Yield the function that a candidate equates with something, except for a special case such as "where k is d"."""
    # A candidate about timestamps may be rewritten for Z3, and then only its template is an equation.
    conclusion = conjunct.template if conjunct.template and " exactly if " in conjunct.text else conjunct.formula
    # "For all x, if A then B" is stored as `not exists x: A and not B`. Strip such layers, down to B.
    while conclusion.op == "not" and (inner := conclusion.args[0]).op in ("exists", "and"):
        conclusion = smt.not_(inner.data.body if inner.op == "exists" else inner.args[-1])
    if conclusion.op == "=" and not conjunct.text.startswith("where "):
        yield from (side.data for side in conclusion.args if side.op == "apply")
