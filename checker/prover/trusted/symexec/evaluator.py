"""The interface through which the parts of symbolic execution call each other.

Symbolic execution is recursive: a call executes statements, a statement evaluates expressions, and an expression makes
calls. Each of these parts is a plain function in a module of its own, whose first argument is an `Evaluator`. It
reaches the other parts through that argument, as in `evaluator.evaluate(node.test)`, and so need not import them. The
class `Interpreter` says which function performs each operation, and an `Extension` may replace some of them.

Any operation raises `Unsupported` for code that has no exact formula.
"""

import ast
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple, TypeVar

from precede.checker.core.code.source import Rewrite
from ..smt import terms as smt
from ..smt.terms import Term
from .rewriting.desugaring import desugar
from .state import State
from .values import FormattedString, SymCollection, Value
from .values.scopes import Exit
from .values.sites import Sharing

Result = TypeVar("Result")
Proceed = Callable[..., Result]
"""An operation as the later extensions and the evaluator itself would perform it."""


class Flow(NamedTuple):
    """How a statement or a block ends. The conditions assume that execution has reached its beginning.

    All paths are followed at once. So `if x > 0: return 1` falls through if `not x > 0`, and has an exit under `x > 0`.
    """

    falls_through: Term
    """The condition under which it runs to its end, so that the next statement is reached."""
    exits: list[Exit]
    """Each `return`, `break` and `continue` that leaves it early, with the condition under which it does."""


FALLS_THROUGH = Flow(smt.TRUE, [])
"""The flow of a statement that always reaches the next one, such as an assignment."""


class Raised(NamedTuple):
    """An operation in a `try`, such as `stamps[k]`, that may raise an error which an `except` clause catches."""

    test: Term
    """The condition under which it raises the error."""
    handler: list[ast.stmt]
    """The statements of that `except` clause."""
    first_obligation: int
    """How many proof obligations had been recorded before the operation. Python skips the code of the later ones."""


@dataclass(frozen=True)
class LoopSource:
    """What a `for` loop iterates over. Python reads it while the loop runs, so it matters if the body changes it."""

    node: ast.expr
    """The expression after `in`."""
    iterable: Value
    """The symbolic value of that expression before the loop."""
    watched: set[str]
    """The heap variables of the objects on which the items may depend."""
    is_lazy: bool
    """Whether the items are computed while the loop runs: by an iterator, or by the `__iter__` of an object."""
    skips_first: bool = False
    """Whether it stands for a padded vector without its first item, whose iteration is executed separately."""


class Evaluator(State, ABC):
    """The `State` of one execution (variables, path condition, obligations), and the operations on it."""

    rewrite: Rewrite = staticmethod(desugar)
    """Prepares the syntax tree of a model's file for execution."""

    # Statements.

    @abstractmethod
    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""

    @abstractmethod
    def execute_block(self, statements: Sequence[ast.stmt]) -> Flow:
        """Execute statements in sequence."""

    @abstractmethod
    def execute_if(self, test: Term, yes: Sequence[ast.stmt], no: Sequence[ast.stmt]) -> Flow:
        """Execute `yes` under the test and `no` under its negation, and merge the variables afterwards."""

    @abstractmethod
    def execute_loop(self, node: ast.For, items: Value, source: LoopSource) -> Flow:
        """Execute a `for` loop whose items have been evaluated."""

    @abstractmethod
    def find_raised(self, statement: ast.stmt, handlers: list[ast.ExceptHandler]) -> list[Raised]:
        """Return the errors of a statement in a `try` that the handlers catch. The statement's effects are undone."""

    @abstractmethod
    def assign(self, target: ast.expr, value: Value) -> None:
        """Execute `target = value`."""

    # Expressions.

    @abstractmethod
    def evaluate(self, node: ast.expr) -> Value:
        """Return the value of an expression, with the current contents of its mutable objects."""

    @abstractmethod
    def evaluate_node(self, node: ast.expr) -> Value:
        """Do the part of `evaluate` that depends on the class of the node."""

    @abstractmethod
    def evaluate_test(self, node: ast.expr) -> Term:
        """Return the formula "this expression is true", as for the test of an `if`."""

    @abstractmethod
    def attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""

    # Calls.

    @abstractmethod
    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. This is the entry point for callers outside the package."""

    @abstractmethod
    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)` for a method that Python or a library defines."""

    @abstractmethod
    def track_input(self, name: str, value: Value, sharing: Sharing) -> Value:
        """Prepare an argument that the outermost call may change. `sharing` says which of its parts may be aliased."""

    # Reading values.

    @abstractmethod
    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate `a op b`, such as `a + b`."""

    @abstractmethod
    def compare(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate a comparison of built-in values, such as `a < b` or `a in b`."""

    @abstractmethod
    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]` for a built-in collection or a NumPy array."""

    @abstractmethod
    def get_slice(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""

    @abstractmethod
    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence. With `alone`, the proof must show that it is the only one."""

    @abstractmethod
    def members(self, value: Value) -> Value:
        """Return the items that iterating over the value yields, as a symbolic collection."""

    @abstractmethod
    def length(self, value: Value) -> Value:
        """Evaluate `len(value)`."""

    @abstractmethod
    def min_or_max(self, op: str, /, *args: Value, **options: Value) -> Value:
        """Evaluate `min(*args, **options)` or `max`; `op` is "min" or "max"."""

    @abstractmethod
    def best_item(self, op: str, items: Value, key: Value) -> Value:
        """Return the item for which the function `key` is least, if `op` is "min", or greatest, if it is "max"."""

    @abstractmethod
    def sort(self, iterable: Value, /, *, key: Value = None, reverse: Value = smt.FALSE) -> SymCollection:
        """Evaluate `sorted(iterable, key=key, reverse=reverse)`."""

    @abstractmethod
    def format_values(self, values: list[Value]) -> FormattedString:
        """Return a string of unknown text that shows the values, as an f-string does."""

    # Changing objects.

    @abstractmethod
    def with_item(self, value: Value, index: Value, new: Value) -> Value:
        """Return the contents that a list or a dict would have after `value[index] = new`."""

    @abstractmethod
    def set_item(self, owner: Value, key: Value, value: Value) -> None:
        """Execute `owner[key] = value`."""

    @abstractmethod
    def write(self, target: Value, part: int, value: Value, how: str) -> None:
        """Store `value` as field number `part` of the struct `target`, or as the CONTENTS of a collection.

        Every change in place ends here. `how` names the change, such as "append", for the analysis of loops.
        """


class Extension:
    """Changes how one evaluator performs some of its operations, as the ways to translate special loops do.

    A method `on_NAME(proceed, *arguments)` takes over the operation NAME. It handles the cases that it knows, and
    passes the others to `proceed`:

        def on_execute(self, proceed, node):
            self.while_loops += isinstance(node, ast.While)
            return proceed(node)
    """

    evaluator: Evaluator
    """The evaluator that this extension serves; set by `attach`."""

    def attach(self, evaluator: Evaluator) -> None:
        """Put each `on_` method in front of its operation. Raises AttributeError if there is no such operation.

        The operation is replaced on this evaluator only, by the method with the previous operation bound as `proceed`.
        """
        self.evaluator = evaluator
        for hook in dir(self):
            if hook.startswith("on_"):
                name = hook.removeprefix("on_")
                setattr(evaluator, name, partial(getattr(self, hook), getattr(evaluator, name)))
