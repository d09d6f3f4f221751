"""The state of a translation: the frames of the calls, and how their variables fork and merge with the control flow.

Python code is translated by executing it on expressions. For `if t: x = 1` and `else: x = 2`, `branch` runs both sides,
and returns an `Outcome`: the variables at each exit, under its tests. `merge` then binds x to `IF t THEN 1 ELSE 2`.
"""

import ast
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from precede.checker.prover.trusted.symexec.errors import Unsupported
from . import syntax as tla
from .containers import Containers, DictOrderMatters
from .datatypes import BOOL
from .memory import Bindings, Memory
from .syntax import Expr
from .values import Place, Unreachable, Untranslatable, Value, Variable, choose_value, from_python

NO_VALUE = from_python(None)


class Exit(NamedTuple):
    """One way out of a block: "next", "break", "continue" or "return"."""

    kind: str
    bindings: Bindings
    value: Value = NO_VALUE


class Fork(NamedTuple):
    """The ways out of a block, depending on a test."""

    test: Expr
    then: Exit | Fork
    otherwise: Exit | Fork


Outcome = Exit | Fork | None
"""None if the block never ends normally."""


def fork(test: Expr, then: Outcome, otherwise: Outcome) -> Outcome:
    """Combine the outcomes of two branches."""
    return Fork(test, then, otherwise) if then and otherwise else then or otherwise


def list_exits(outcome: Outcome) -> list[Exit]:
    """Return all ways out."""
    if isinstance(outcome, Fork):
        return list_exits(outcome.then) + list_exits(outcome.otherwise)
    return [outcome] if outcome else []


def map_exits(outcome: Outcome, change: Callable[[Exit], Outcome]) -> Outcome:
    """Replace each way out."""
    if isinstance(outcome, Fork):
        return fork(outcome.test, map_exits(outcome.then, change), map_exits(outcome.otherwise, change))
    return change(outcome) if outcome else None


def fold_exits(outcome: Outcome, value_of: Callable[[Exit], Value]) -> Value:
    """Return the value at the exit that is taken."""
    if outcome is None:
        raise Unreachable
    if isinstance(outcome, Fork):
        return choose_value(outcome.test, fold_exits(outcome.then, value_of), fold_exits(outcome.otherwise, value_of))
    return value_of(outcome)


def build_exit_test(outcome: Outcome, *kinds: str) -> Expr:
    """Return the condition under which an exit of these kinds is taken."""
    return fold_exits(outcome, lambda exit_: Value(tla.TRUE if exit_.kind in kinds else tla.FALSE, BOOL)).expr


@dataclass(eq=False)
class Frame:
    """The scope of a call or a comprehension, in the Python `function`."""

    function: Any
    title: str
    """The name of the TLA+ operator, after which those of its loops are named."""
    parent: Frame | None = None
    names: frozenset[str] = frozenset()
    """The parameters, and the names that the function assigns."""
    nonlocals: set[str] = field(default_factory=set)
    live: frozenset[str] = frozenset()
    """The names that may be read after the current statement."""


class Context(Memory, ABC):
    """The state of the translation. `algorithm.Translator` adds the three methods through which the modules recurse."""

    def __init__(self, containers: Containers) -> None:
        super().__init__(containers)
        self.frame = Frame(None, "")
        self.errors: list[Unsupported] = []
        """They count only in the last round of type inference: earlier ones may stem from incomplete types."""
        self.summaries: dict[Any, Any] = {}
        """The translation of each function, by the function and the types of its arguments."""
        self.defaults: dict[Any, Value] = {}
        """The result of each factory of a defaultdict."""
        self.constants: set[tuple[int, str]] = set()
        """The numbers that become constants of the module, by the `id` of the model and the name of its attribute."""
        self.named_constants: dict[tuple[str, Expr], tla.Operator] = {}
        """The definition for each constant of a Python module or class, by its name and its value."""
        self.depth = 0
        """The number of calls that are being translated."""

    @abstractmethod
    def evaluate(self, node: ast.expr) -> Value:
        """Translate an expression."""

    @abstractmethod
    def execute(self, block: Sequence[ast.stmt]) -> Outcome:
        """Translate statements."""

    @abstractmethod
    def call(self, callee: Value, args: Sequence[Value], keywords: Mapping[str, Value] | None = None) -> Value:
        """Translate a call."""

    @contextmanager
    def using(self, **attributes: Any) -> Iterator[None]:
        """Set attributes of the context for a while."""
        before = {name: getattr(self, name) for name in attributes}
        vars(self).update(attributes)
        try:
            yield
        finally:
            vars(self).update(before)

    def local(self, name: str) -> Variable:
        """Return the variable of this name in the current frame."""
        return Variable(self.frame, name)

    def find(self, name: str) -> Variable | None:
        """Return the local variable of this name, which may belong to an enclosing function."""
        frame = self.find_scope(name)
        return Variable(frame, name) if (frame, name) in self.bindings else None

    def find_scope(self, name: str) -> Frame | None:
        """Return the frame to which a name belongs, even if it has no value there; None if it is no local name."""
        frame: Frame | None = self.frame
        while frame and (frame, name) not in self.bindings and name not in frame.names - frame.nonlocals:
            frame = frame.parent
        return frame

    def merge(self, outcome: Outcome) -> Value:
        """Continue after whichever exit is taken, and return its value."""
        result = fold_exits(outcome, lambda exit_: exit_.value)
        exits = list_exits(outcome)
        self.bindings = {}
        for variable in dict.fromkeys(variable for exit_ in exits for variable in exit_.bindings):
            first, *others = (exit_.bindings[variable] for exit_ in exits if variable in exit_.bindings)
            is_same = all(other == first for other in others)
            self.bindings[variable] = first if is_same else self._merge_variable(outcome, variable)
        return result

    def _merge_variable(self, outcome: Outcome, variable: Variable) -> Value:
        bound = map_exits(outcome, lambda exit_: exit_ if variable in exit_.bindings else None)
        return self.name_value(
            variable.name, fold_exits(bound, lambda exit_: self.read(Place(variable), exit_.bindings))
        )

    def branch(self, test: Expr, then: Callable[[], Outcome], otherwise: Callable[[], Outcome]) -> Outcome:
        """Translate both branches of a test, or only one if the test is constant."""
        if test in (tla.TRUE, tla.FALSE):
            return then() if test == tla.TRUE else otherwise()
        if not (isinstance(test, tla.Node) and test.tag in tla.OPPOSITES):  # a comparison is short enough
            test = self.define("condition", test)
        outcomes: list[Outcome] = []
        embedded: tuple[Place, ...] = ()  # the objects put into others by either side, unless it returns
        for side in (then, otherwise):
            with self.using(bindings=self.bindings, embedded=self.embedded):
                try:
                    outcomes.append(side())
                except Unreachable:
                    outcomes.append(None)
                if any(exit_.kind != "return" for exit_ in list_exits(outcomes[-1])):
                    embedded += tuple(place for place in self.embedded if place not in embedded)
        self.embedded = embedded
        return fork(test, *outcomes)

    def choose(self, test: Expr, then: Callable[[], Value], otherwise: Callable[[], Value]) -> Value:
        """Translate `then() if test else otherwise()`."""
        outcome = self.branch(test, lambda: self.exit("next", then()), lambda: self.exit("next", otherwise()))
        result = self.merge(outcome)
        places = [exit_.value.place for exit_ in list_exits(outcome)]
        is_either_variable = result.type.is_mutable and all(places) and not result.place
        return replace(result, is_borrowed=True) if is_either_variable else result

    def exit(self, kind: str = "next", value: Value = NO_VALUE) -> Exit:
        """Leave a block here."""
        return Exit(kind, self.bindings, value)

    def leave_frame(self, outcome: Outcome) -> Value:
        """Continue after a call that was translated in place: forget its variables, and return its result."""
        result = self.merge(map_exits(outcome, self._forget_locals))
        return result if result.place and result.place.variable in self.bindings else replace(result, place=None)

    def _forget_locals(self, exit_: Exit) -> Exit:
        self.bindings = exit_.bindings
        for variable in exit_.bindings:
            if variable.frame is self.frame:
                self.unbind(variable)
        return exit_._replace(bindings=self.bindings)

    def require_order(self, order: str) -> None:
        """Raise DictOrderMatters if the order in use is a dict's. That of a set is one that no model may rely on."""
        if order == "dict" and not self.containers.keeps_dict_order:
            raise DictOrderMatters

    def has_changed(self, before: Bindings) -> bool:
        """Return whether any of these variables now has another value."""
        return any(self.bindings.get(variable) != bound for variable, bound in before.items())

    def enclose(self, compute: Callable[[], Value]) -> Value:
        """Translate the body of a LAMBDA or a quantifier, which has its own LET and must change nothing."""
        before = self.bindings
        with self.using(bindings=before, definitions=[]):
            value = compute()
            if self.has_changed(before):
                raise Untranslatable("a function that is applied to each item changes an object", "write a `for` loop")
            return Value(tla.let(self.definitions, value.expr), value.type)
