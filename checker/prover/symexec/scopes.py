"""The symbolic interpreter's run-time data: variable scopes, closures and iterators, with helpers for syntax trees."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from precede.models import Model
from ..smt import terms as smt
from ..smt.terms import Term
from . import values as sym
from .classes import is_plain_enum, is_record
from .shapes import field_names
from .sources import Definition as Definition
from .sources import find_definition as find_definition
from .values import EnumWord, SymCollection, SymTuple, Transient, Unsupported, Value

YIELDED = "<yielded>"
"""The hidden variable in which a generator function collects its items."""


@dataclass
class Scope:
    """The variables of one call or comprehension. Reading a variable that holds an Unsupported error raises it.

    Mutating a list, set or dict is modelled as assigning its variable. That is sound only while it has no alias:
    `owned` gives for each variable the number of nesting levels that are certainly not aliased.
    """

    function: FunctionType
    variables: dict[str, Value]
    local_names: frozenset[str]
    outer: Scope | None = None
    owned: dict[str, int] = field(default_factory=dict)
    captured: frozenset[str] = frozenset()
    """The names that local functions and lambdas mention. Their collections must not be mutated."""
    iterators_before: int = 0
    fresh_result_depth: int = 99
    """The number of nesting levels at which every result so far is certainly a new collection."""
    test_path: Term | None = None
    """While the test of an `if` or a `while` is evaluated, the path condition of that statement."""

    def is_builtin(self, name: str) -> bool:
        """Return whether no variable hides the built-in of this name."""
        hidden = name in self.local_names or name in self.function.__code__.co_freevars
        return not hidden and (self.outer.is_builtin(name) if self.outer else name not in self.function.__globals__)


class Exit(NamedTuple):
    """A `return` with its value, or a `continue` or `break` with the variables; `test` is its path condition."""

    kind: type[ast.stmt]
    test: Term
    value: Value


@dataclass(eq=False)
class Closure(Transient):
    """A lambda or a local function."""

    node: Definition
    scope: Scope
    defaults: dict[str, Value]


@dataclass(eq=False)
class BoundMethod(Transient):
    """A function with its `self`; the method of a built-in collection is given by name."""

    function: Any
    receiver: Value


@dataclass(eq=False)
class OneShotIterator(Transient):
    """An iterator. Its items are computed eagerly, so it is `spent` once it is used or a variable changes."""

    items: Value
    depth: int
    spent: bool = False
    noun = "an iterator"


@dataclass(eq=False)
class StarArgument(Transient):
    """The argument `*items`, where the number of items is unknown."""

    items: SymCollection
    noun = "an unknown number of arguments"


def walk_scope(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Yield the nodes of one scope, with the signatures of local functions and the first iterable of comprehensions."""
    for node in nodes:
        yield node
        if isinstance(node, Definition):
            body = node.body if isinstance(node.body, list) else [node.body]
            yield from walk_scope(child for child in ast.iter_child_nodes(node) if child not in body)
        elif isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
            yield from walk_scope([node.generators[0].iter])
        else:
            yield from walk_scope(ast.iter_child_nodes(node))


def assigned_names(nodes: Iterable[ast.AST]) -> list[str]:
    """Return the names that these nodes assign."""
    found = list(walk_scope(nodes))
    names = [n.id for n in found if isinstance(n, ast.Name) and not isinstance(n.ctx, ast.Load)]
    return names + [n.name for n in found if isinstance(n, ast.FunctionDef)]


def local_names(body: Sequence[ast.AST]) -> list[str]:
    """Return the local variables of a function body, also those that only unsupported or dead code binds."""
    names = assigned_names(body)
    for node in walk_scope(body):
        if isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
            names += [inner.target.id for inner in ast.walk(node) if isinstance(inner, ast.NamedExpr)]
        elif name := getattr(node, "asname", None) or getattr(node, "name", None) or getattr(node, "rest", None):
            names.append(name.partition(".")[0])  # import, class, except, case
    return names


def has_jump(nodes: Iterable[ast.AST]) -> bool:
    """Return whether these nodes contain a `break` or a `continue`."""
    return any(isinstance(node, ast.Break | ast.Continue) for node in walk_scope(nodes))


def mentioned_names(*nodes: ast.AST) -> list[str]:
    """Return each occurrence of a name in these nodes."""
    return [n.id for node in nodes for n in ast.walk(node) if isinstance(n, ast.Name)]


def subscript_root(node: ast.expr) -> tuple[str | None, int]:
    """Return ("M", 2) for M[i][j]. The name is None if the expression does not begin with one."""
    if isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Slice):
        name, depth = subscript_root(node.value)
        return name, depth + 1
    return node.id if isinstance(node, ast.Name) else None, 0


def mutable_depth(value: Value) -> int:
    """Return the deepest nesting level at which the value is mutable; 0 for an immutable value."""
    if isinstance(value, sym.Maybe):
        return mutable_depth(value.value)
    if not isinstance(value, SymTuple | SymCollection):
        return 99 if isinstance(value, Transient | sym.TruthOnly) else 0
    items = value.items if isinstance(value, SymTuple) else [b.item for b in value.branches]
    inner = max((mutable_depth(item.items[1] if value.kind is dict else item) for item in items), default=0)
    return inner + 1 if inner or value.kind in (list, set, dict, object, sym.Mixed, sym.Keys) else 0


def to_symbolic(value: Any) -> Value:
    """Convert a constant of the model's module, or a field of the model, to a symbolic value."""
    kind = type(value)
    if kind in (int, bool):
        return smt.constant(value)
    if value is None or kind is str or isinstance(value, Model | ModuleType):
        return value
    if is_plain_enum(kind):
        return EnumWord(value)
    if kind in (tuple, list):
        return SymTuple(kind, tuple(map(to_symbolic, value)))
    if is_record(kind):
        if extra := getattr(value, "__dict__", {}).keys() - field_names(kind):
            raise Unsupported(f"a constant {kind.__name__} has the attribute {min(extra)}", "declare it as a field")
        return SymTuple(kind, tuple(to_symbolic(getattr(value, name)) for name in field_names(kind)))
    if kind in (frozenset, set, dict):
        items = value.items() if kind is dict else value
        return SymCollection(kind, tuple(sym.Branch((), smt.TRUE, to_symbolic(item)) for item in items))
    if callable(value):
        return value
    raise Unsupported(f"a constant of type {kind.__name__} is used", "use whole numbers, texts, tuples and frozensets")
