"""Decides the tests of the code on one path, so that only one side of each is executed.

    if ready(packet): ...     the path condition implies the test or its negation: only that side runs
                              otherwise: `Fork`, and the call is executed anew under the test, and under its negation

Leaving a test undecided is sound too: its sides are then merged as usual.
"""

import ast
from contextlib import AbstractContextManager

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from ..evaluator import Extension, Flow, Proceed
from ..operations.dicts import UNKNOWN_KEYS
from ..state import temporarily
from ..translation.model_interface import ME, NUMBER, SENDER

INPUTS = {ME, SENDER, NUMBER}


class Fork(Exception):
    """The path condition leaves this `test` open."""

    def __init__(self, test: Term) -> None:
        self.test = test


class Decisions(Extension):
    """Replaces each test, and the condition of each jump, by True or False."""

    arbitrary: tuple[Term, ...] | None = ()
    """Tests are decided where exactly these variables stand for arbitrary items of loops; with None, nowhere."""

    @property
    def is_active(self) -> bool:
        """Whether tests are decided at this point of the execution."""
        return self.evaluator.loop_variables == self.arbitrary

    def deciding_for(self, arbitrary: tuple[Term, ...] | None) -> AbstractContextManager[None]:
        """Give `arbitrary` this value in the block."""
        return temporarily(self, arbitrary=arbitrary)

    def decide(self, test: Term) -> Term:
        """Return the constant that the test equals on this path, or else the test. Raises Fork."""
        if test.op == "const" or not self.is_active:
            return test
        for answer, case in ((smt.TRUE, test), (smt.FALSE, smt.not_(test))):
            if case in smt.conjuncts(self.evaluator.path):
                return answer
        for answer, case in ((smt.TRUE, test), (smt.FALSE, smt.not_(test))):
            if is_valid(smt.implies(self.evaluator.path, case)):
                return answer
        # Each execution has new names for an arbitrary item and for unknown keys, so no fork would decide such a test.
        if test.free.keys() - INPUTS or any(symbol.name.startswith(UNKNOWN_KEYS) for symbol in test.symbols):
            return test
        raise Fork(test)

    def on_evaluate_test(self, proceed: Proceed[Term], node: ast.expr) -> Term:
        """Evaluate a test, and decide it."""
        return self.decide(proceed(node))

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute a statement, and decide how it ends. A summarised loop may or may not have returned."""
        if isinstance(node, ast.Assert):  # its test becomes an obligation, and has only one side
            with self.deciding_for(None):
                return proceed(node)
        falls_through, exits = proceed(node)
        decided = (jump._replace(test=self.decide(jump.test)) for jump in exits)
        return Flow(self.decide(falls_through), [jump for jump in decided if jump.test is not smt.FALSE])
