"""A Boolean circuit that is built as SMT-LIB text, since Z3 parses that much faster than Python can call it.

A *literal* is the number of a variable or a gate, negated by its sign. In the text, g7 is variable or gate number 7. A
*one-hot group* of variables stands for one value of a finite range: if its last variable is g7, then r7 is the
constraint that exactly one of them is true.
"""

from collections.abc import Iterable, Sequence
from itertools import combinations

from precede.proofs.framework.solver import Undecided

TRUE_LITERAL, FALSE_LITERAL = 1, -1
MAX_GATES = 400_000
"""Beyond this, a query is undecided. A circuit only guides the search, so it is not worth a long wait."""


class Circuit:
    """Variables, shared AND gates and assertions. `size` is the number of the latest variable or gate."""

    def __init__(self) -> None:
        self.size = TRUE_LITERAL
        self._lines = ["(define-fun g1 () Bool true)"]  # the text that has not been taken yet
        self._gates: dict[frozenset[int], int] = {}  # the number of each AND gate, by its inputs

    def take_text(self) -> str:
        """Return the declarations and assertions since the last call."""
        text, self._lines = "\n".join(self._lines), []
        return text

    def add_variable(self) -> int:
        """Return a new variable."""
        self.size += 1
        self._lines.append(f"(declare-const g{self.size} Bool)")
        return self.size

    def define_one_hot(self, variables: Sequence[int]) -> int:
        """Define that at least one of the newest variables is true, and no two are. Return the constraint's number."""
        clauses = [variables, *((-a, -b) for a, b in combinations(variables, 2))]
        one_value = " ".join(f"(or {_format_literals(clause)})" for clause in clauses)
        self._lines.append(f"(define-fun r{self.size} () Bool (and {one_value}))")
        return self.size

    def assert_one_hot(self, constraints: Iterable[int]) -> None:
        """Assert the constraints with these numbers."""
        self._lines.append(f"(assert (and true {' '.join(f'r{number}' for number in constraints)}))")

    def assert_any(self, *literals: int) -> None:
        """Assert that one of the literals is true."""
        self._lines.append(f"(assert (or {_format_literals(literals)}))")

    def and_gate(self, literals: Iterable[int]) -> int:
        """Return a literal for the conjunction. A new gate is made only if no constant, input or old gate will do."""
        parts = set()
        for literal in literals:
            if literal == FALSE_LITERAL or -literal in parts:
                return FALSE_LITERAL
            parts.add(literal)
        inputs = frozenset(parts - {TRUE_LITERAL})
        if len(inputs) < 2:
            return next(iter(inputs), TRUE_LITERAL)
        if inputs not in self._gates:
            if self.size > MAX_GATES:
                raise Undecided("the question is too large")
            self.size = self._gates[inputs] = self.size + 1
            self._lines.append(f"(define-fun g{self.size} () Bool (and {_format_literals(inputs)}))")
        return self._gates[inputs]

    def or_gate(self, literals: Iterable[int]) -> int:
        """Return a literal for the disjunction."""
        return -self.and_gate(-literal for literal in literals)


def _format_literals(literals: Iterable[int]) -> str:
    return " ".join(f"g{x}" if x > 0 else f"(not g{-x})" for x in literals)
