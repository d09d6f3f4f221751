"""The obligations that a packet really waits wherever a delivery rule does not deliver it.

The rule's `receive` then returns None, which in a direct model leaves the packet and the state as they were. The user's
code has taken a step, however. So the proof must show that this step

- has put the packet's message into the buffer, which only liveness needs;
- has transmitted nothing;
- has changed no variable on which the rule depends. It may count arrivals, for example.
"""

import ast
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from precede.models import Message
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import RANK, Symbol, Term
from .. import values as sym
from ..encoding.cells import Cell, ignore_obligation, to_cells
from ..encoding.shapes import Shape, arbitrary_value
from ..errors import Location
from ..evaluator import Extension, Flow, Proceed
from ..state import Obligation
from ..values import SymCollection, SymTuple, Value
from .model_interface import NUMBER, SENDER, STATE
from .rule_model import RuleModel, let_wait

IS_KEPT = "a packet that is not delivered is kept in the buffer"
LEAVES_UNCHANGED = "a packet that waits changes nothing in"


class Wait(NamedTuple):
    """Under this `condition`, `receive` delivers nothing and leaves this `state`."""

    condition: Term
    state: Value
    location: Location
    changes: dict[Location, str]
    """The source of each of the user's statements that has changed an object."""

    def locate_change(self, name: str) -> Location:
        """Return the line that seems to change the variable of this name; else that at which the packet waits."""
        for word in reversed(name.split(".")[1:]):
            for location, source in self.changes.items():
                if word.isidentifier() and word in re.findall(r"\w+", source):
                    return location
        return self.location


class WaitRecorder(Extension):
    """Adds each call of `let_wait` on one path to `waits`, and requires all of it that is not about the state."""

    def __init__(self, rule: RuleModel, waits: list[Wait]) -> None:
        self._rule, self._waits = rule, waits
        self._changes: dict[Location, str] = {}
        self._has_tested = self._is_in_wrapper = True
        self._location: Location = ("", 0)
        """The user's statement that follows the last test of the inputs, which has decided the packet's fate."""

    def on_evaluate_test(self, proceed: Proceed[Term], node: ast.expr) -> Term:
        """Evaluate a test."""
        test = proceed(node)
        self._has_tested |= test.op != "const"
        return test

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute a statement, and note its line for the report."""
        location, writes = self.evaluator.location, len(self.evaluator.heap.writes)
        if self._rule.is_own_file(location[0]):
            self._is_in_wrapper = True
            return proceed(node)
        if self._is_in_wrapper:  # another method of the user begins; `start` has run to give the empty buffer
            self._changes, self._has_tested, self._is_in_wrapper = {}, True, False
        if self._has_tested:
            self._location, self._has_tested = location, False
        flow = proceed(node)
        if len(self.evaluator.heap.writes) > writes:
            self._changes.setdefault(location, ast.unparse(node))
        return flow

    def on_call(self, proceed: Proceed[Value], function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate a call."""
        if function is not let_wait:
            return proceed(function, args, keywords)
        evaluator = self.evaluator
        buffer, state, packets = map(evaluator.resolve, args)
        required = {"receive transmits nothing": smt.not_(sym.to_bool(packets))}
        if self._rule.must_keep:
            required[IS_KEPT] = _has_received_message(buffer)
        for text, formula in required.items():
            if not is_valid(formula := smt.implies(evaluator.path, formula)):
                evaluator.obligations.append(Obligation(formula, text, self._location))
        self._waits.append(Wait(evaluator.path, state, self._location, self._changes))
        return None


def _has_received_message(value: Value) -> Term:
    """Return the formula "the message of the packet is in this value, at any depth"."""
    if sym.is_a(value, Message):
        return sym.equal(sym.tuple_of(*value.items[:2]), sym.tuple_of(RANK(SENDER), NUMBER))
    if isinstance(value, SymCollection):
        return sym.any_item(value, _has_received_message)
    if isinstance(value, sym.Maybe):
        return smt.and_(value.test, _has_received_message(value.value))
    return smt.or_(*map(_has_received_message, value.items)) if isinstance(value, SymTuple) else smt.FALSE


def require_unchanged(
    waits: Sequence[Wait], shape: Shape, observed: Sequence[Term], cells: Sequence[Cell]
) -> Iterator[Obligation]:
    """Yield the obligations that no wait changes a variable on which the `observed` terms depend.

    `shape` is that of the state, and `cells` are the effects of the rule's steps.
    """
    before = list(to_cells(shape, arbitrary_value(shape, STATE), STATE, ignore_obligation))
    changes = [
        (wait, old, new)
        for wait in waits
        for old, new in zip(before, to_cells(shape, wait.state, STATE, ignore_obligation), strict=True)
    ]
    needed = _find_dependencies(
        [*observed, *(wait.condition for wait in waits)], [*cells, *(new for _, _, new in changes)]
    )
    for wait, old, new in changes:
        formula = smt.implies(smt.and_(wait.condition, old.present), smt.eq(old.value, new.value))
        if old.symbol in needed and old.value is not new.value and not is_valid(formula):
            name = old.symbol.name.partition(".entry.")[0]
            yield Obligation(formula, f"{LEAVES_UNCHANGED} {name}", wait.locate_change(name))


def _find_dependencies(terms: Sequence[Term], cells: Sequence[Cell]) -> set[Symbol]:
    """Return the functions in the terms, and those from which any number of steps compute them."""
    found: set[Symbol] = set()
    while terms:
        new = {symbol for term in terms for symbol in term.symbols} - found
        found |= new
        terms = [term for cell in cells if cell.symbol in new for term in (cell.value, cell.present)]
    return found
