"""Concolic execution: runs a call of the model, and notes each comparison as a formula over the call's numbers.

CPython runs the model on integers that remember how they were computed. For `packet.number - seen > 2 * LIMIT`, the
note is "x0 - x1 > 10000 was false". `solve_outcome` then asks Z3 for numbers with another outcome. It keeps the earlier
notes true and changes as little as it can: x0 = 2 and x1 = 1 give x0 = 10002. This finds computed thresholds, also
inside `min` or `max`, and uses nothing of the translation under test. A wrong note only wastes an attempt: each call is
run again with plain integers.

Source: Godefroid, Klarlund and Sen, "DART: directed automated random testing", PLDI 2005.
"""

import operator
import sys
from collections import Counter
from collections.abc import Callable, Collection
from random import Random
from types import CodeType
from typing import Any, NamedTuple

import z3

from precede.proofs.framework.solver import Undecided, defer_signals, has_model
from .calls import Allowance
from .variation import Variation

MAX_TEXT = 1500
"""An expression of more characters is replaced by its value."""
MAX_NOTES = 12
"""Of the comparisons that one instruction makes in one call, so many are noted."""

Site = tuple[CodeType, int]
"""An instruction of the model's code, by its offset."""
_RELATIONS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge, "=": operator.eq}
RESOURCE_LIMIT = 200_000
QUERY_WORK, CHECK_WORK = 4000, 1500
"""The work of setting up a query for Z3, and of each attempt to satisfy it."""

_RELATION_OF_SIGN = {-1: "<", 0: "=", 1: ">"}


class Note(NamedTuple):
    """A comparison `left relation right` that a call has made. The sides are SMT-LIB text over the `variables`."""

    site: Site
    relation: str
    left: str
    right: str
    variables: frozenset[int]  # i stands for the variable xi
    difference: int
    """The value of `left - right`."""

    @property
    def sign(self) -> int:
        """The sign of the difference; for an equation, only whether it is 0."""
        sign = (self.difference > 0) - (self.difference < 0)
        return abs(sign) if self.relation == "=" else sign

    @property
    def other_signs(self) -> list[int]:
        """The other values that `sign` can have."""
        signs = (0, 1) if self.relation == "=" else (1, 0, -1)
        return [sign for sign in signs if sign != self.sign]

    @property
    def fact(self) -> str:
        """The formula that the comparison has the outcome which it had."""
        text = f"({self.relation} {self.left} {self.right})"
        return text if _RELATIONS[self.relation](self.difference, 0) else f"(not {text})"


def text_of(number: int) -> str:
    """Return a traced or a plain integer as SMT-LIB text."""
    if isinstance(number, _Traced):
        return number.text
    return str(int(number)) if number >= 0 else f"(- {-number})"


def _variables_of(*numbers: int) -> frozenset[int]:
    return frozenset().union(*(x.variables for x in numbers if isinstance(x, _Traced)))


def _arithmetic(symbol: str, function: Callable[[int, int], int], is_reflected: bool = False) -> Any:
    """Return the method of `_Traced` for an operator. Formulas stay linear: a factor is replaced by its value."""

    def method(self: _Traced, other: Any) -> Any:
        if not isinstance(other, int):
            return NotImplemented
        if symbol == "*" or len(self.text) + len(text_of(other)) > MAX_TEXT:
            other = int(other)
        a, b = (other, self) if is_reflected else (self, other)
        text = f"({symbol} {text_of(a)} {text_of(b)})"
        return self.execution.make(function(int(a), int(b)), text, _variables_of(a, b))

    return method


def _division(symbol: str, function: Callable[[int, int], int]) -> Any:
    """Return the method for `//` or `%`. The divisor is a threshold too: below it, a counter has not wrapped around."""
    divide = _arithmetic(symbol, function)

    def method(self: _Traced, other: Any) -> Any:
        if not isinstance(other, int) or int(other) <= 0:
            return function(int(self), other)
        self.execution.note("<", self, other)
        return divide(self, int(other))

    return method


def _relation(symbol: str, function: Callable[[int, int], bool]) -> Any:
    """Return the method for a comparison, which notes it and gives a plain Boolean."""

    def method(self: _Traced, other: Any) -> Any:
        if not isinstance(other, int):
            return NotImplemented
        self.execution.note(symbol, self, other)
        return function(int(self), int(other))

    return method


class _Traced(int):
    """An integer with its formula. An operation that is not listed here gives a plain integer."""

    execution: Execution
    text: str
    variables: frozenset[int]

    __add__ = __radd__ = _arithmetic("+", operator.add)
    __mul__ = __rmul__ = _arithmetic("*", operator.mul)
    __sub__, __rsub__ = _arithmetic("-", operator.sub), _arithmetic("-", operator.sub, is_reflected=True)
    __floordiv__, __mod__ = _division("div", operator.floordiv), _division("mod", operator.mod)
    __lt__, __le__ = _relation("<", operator.lt), _relation("<=", operator.le)
    __gt__, __ge__ = _relation(">", operator.gt), _relation(">=", operator.ge)
    __eq__, __ne__ = _relation("=", operator.eq), _relation("=", operator.ne)
    __hash__ = int.__hash__

    def __neg__(self) -> int:
        return self.execution.make(-int(self), f"(- {self.text})", self.variables)

    def __abs__(self) -> int:
        return self if self >= 0 else -self

    def __bool__(self) -> bool:
        return bool(self != 0)

    def __deepcopy__(self, memo: object = None) -> int:
        return self

    __copy__ = __deepcopy__


class Execution(Variation):
    """One call with traced integers. As a variation, it turns the call's numbers into variables."""

    def __init__(self, files: Collection[str]) -> None:
        self.notes: list[Note] = []
        self._files = files
        self.values: list[int] = []
        """The value of each variable, by the position of its number in the call."""
        self._note_counts = Counter[Site]()

    def make(self, value: int, text: str, variables: frozenset[int]) -> int:
        """Return a traced integer."""
        number = _Traced(value)
        number.execution, number.text, number.variables = self, text, variables
        return number

    def change_number(self, path: str, number: int) -> int:
        """Make a variable of a number."""
        index = len(self.values)
        self.values.append(number)
        return self.make(number, f"x{index}", frozenset([index]))

    def note(self, relation: str, a: int, b: int) -> None:
        """Note a comparison, if the model's code has called the operator that calls this method."""
        frame = sys._getframe(2)  # the caller of that operator
        site = frame.f_code, frame.f_lasti
        if frame.f_code.co_filename in self._files and self._note_counts[site] < MAX_NOTES:
            self._note_counts[site] += 1
            self.notes.append(Note(site, relation, text_of(a), text_of(b), _variables_of(a, b), int(a) - int(b)))


class Renumbering(Variation):
    """Gives some numbers of a call new values, by their position in it."""

    def __init__(self, numbers: dict[int, int]) -> None:
        self._numbers, self._position = numbers, -1

    def change_number(self, path: str, number: int) -> int:
        """Return the new value of the next number."""
        self._position += 1
        return self._numbers.get(self._position, number)


def solve_outcome(
    execution: Execution, index: int, sign: int, context: z3.Context, rng: Random, allowance: Allowance
) -> dict[int, int] | None:
    """Find new values of few variables that give `notes[index]` this sign, with its sides as close as possible."""
    note, old = execution.notes[index], execution.values
    path, variables = _find_path(note, execution.notes[:index])
    allowance.spend(QUERY_WORK + 50 * len(path))

    difference = f"(- {note.left} {note.right})"
    relation = "distinct" if note.relation == "=" and sign else _RELATION_OF_SIGN[sign]
    facts = [f"({relation} {difference} 0)", *(earlier.fact for earlier in path)]

    # In the order in which they are given up: keep the numbers, stay at the boundary, stay above 0.
    wishes = [f"(= x{i} {text_of(old[i])})" for i in rng.sample(variables, len(variables))]
    wishes += [f"(= {difference} {text_of(sign)})", f"(and true {' '.join(f'(>= x{i} 0)' for i in variables)})"]
    with defer_signals():
        values = _satisfy(variables, facts, wishes, context, allowance)
    if values is None:
        return None
    return {i: new for i, new in values.items() if new != old[i]}


def _find_path(note: Note, earlier: list[Note]) -> tuple[list[Note], list[int]]:
    """Return the earlier notes that share variables with this one, also indirectly, and all those variables."""
    variables = set(note.variables)
    while True:
        path = [other for other in earlier if not other.variables.isdisjoint(variables)]
        if (more := variables.union(*(other.variables for other in path))) == variables:
            return path, sorted(variables)
        variables = more


def _satisfy(
    variables: list[int], facts: list[str], wishes: list[str], context: z3.Context, allowance: Allowance
) -> dict[int, int] | None:
    """Return values that satisfy the facts and many wishes. Of wishes that conflict, the first is given up."""
    script = [f"(declare-const x{i} Int)" for i in variables] + [f"(assert {fact})" for fact in facts]
    script += [f"(declare-const w{i} Bool) (assert (=> w{i} {wish}))" for i, wish in enumerate(wishes)]
    solver = z3.SimpleSolver(ctx=context)
    solver.set(rlimit=RESOURCE_LIMIT)
    solver.from_string("\n".join(script))
    kept = {i: z3.Bool(f"w{i}", context) for i in range(len(wishes))}
    try:
        while not has_model(solver, assumed=list(kept.values())):
            allowance.spend(CHECK_WORK + 20 * len(kept))
            if not (conflict := [int(wish.decl().name().removeprefix("w")) for wish in solver.unsat_core()]):
                return None
            del kept[min(conflict)]
    except Undecided:
        return None
    model = solver.model()
    return {i: model.eval(z3.Int(f"x{i}", context), model_completion=True).as_long() for i in variables}
