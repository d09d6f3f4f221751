"""The symbolic interpreter's run-time data: variable scopes, closures and iterators, with helpers for syntax trees.

- A `Scope` has the variables of one call, and an `Exit` those at a `return`, `break` or `continue`.
- `Closure`, `BoundMethod`, `OneShotIterator` and `StarArgument` are values that code may use but not store.
- `walk_scope` and the functions after it tell which names a piece of code assigns or mentions.
- `to_symbolic` converts a global or a field of the model to a symbolic value (see `values`).
"""

from __future__ import annotations

import ast
import logging
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from types import FunctionType, ModuleType
from typing import Any, NamedTuple, TypeVar

from precede.models import Model
from ..smt import terms as smt
from ..smt.terms import Term
from . import values as sym
from .classes import field_names, is_plain_enum, is_record
from .heap import Site, as_constant, find_sites
from .log_handlers import require_plain_logger
from .rewrite_advice import unsupported_constant
from .sources import Definition as Definition
from .sources import find_definition as find_definition
from .values import EnumWord, SymCollection, SymTuple, Transient, Unsupported, Value

Node = TypeVar("Node", bound=ast.AST)
CAUGHT_ERROR = sym.Opaque("an exception")
YIELDED = "<yielded>"
"""The hidden variable in which a generator function collects its items."""


@dataclass
class Scope:
    """The variables of one call or comprehension. Reading a variable that holds an Unsupported error raises it.

    The variables of a call include the slots of all mutable objects (see `heap`).
    """

    function: FunctionType
    variables: dict[str, Value]
    local_names: frozenset[str]
    outer: Scope | None = None
    captured: frozenset[str] = frozenset()
    """The names that local functions and lambdas mention."""
    iterators_before: int = 0
    """The number of iterators that existed when the scope began. Only later ones can read its variables."""
    is_comprehension: bool = False
    test_path: Term | None = None
    """While the test of an `if` or a `while` is evaluated, the path condition of that statement."""

    @property
    def memory(self) -> dict[str, Value]:
        """The variables that hold the slots: those of the enclosing call."""
        return self.outer.memory if self.is_comprehension and self.outer else self.variables

    def find(self, name: str) -> Value:
        """Return the value of a variable of this scope or an enclosing one; None if there is none."""
        return self.variables.get(name) if name in self.local_names or not self.outer else self.outer.find(name)

    def is_builtin(self, name: str) -> bool:
        """Return whether no variable hides the built-in of this name."""
        return self.is_global(name) and name not in self.function.__globals__

    def is_global(self, name: str) -> bool:
        """Return whether the name is no variable of a function."""
        hidden = name in self.local_names or name in self.function.__code__.co_freevars
        return not hidden and (self.outer is None or self.outer.is_global(name))


class Exit(NamedTuple):
    """A `return`, `continue` or `break`, with its path condition, the variables at that time, and the result."""

    kind: type[ast.stmt]
    test: Term
    variables: dict[str, Value]
    value: Value = None


@dataclass(eq=False)
class Closure(Transient):
    """A lambda or a local function."""

    node: Definition
    scope: Scope
    defaults: dict[str, Value]

    def reads_only_parameters(self) -> bool:
        """Return whether the function reads no variable that may change: only globals, and parameters with numbers."""
        scope, names = self.scope, set(mentioned_names(self.node))
        assigned = assigned_names(ast.iter_child_nodes(find_definition(scope.function)))
        local = [name for name in names if name in scope.local_names]
        is_steady = all(isinstance(scope.variables.get(name), Term) and name not in assigned for name in local)
        return is_steady and not self.defaults and (scope.outer is None or all(map(scope.outer.is_global, names)))


@dataclass(eq=False)
class BoundMethod(Transient):
    """A function with its `self`; the method of a built-in collection is given by name."""

    function: Any
    receiver: Value


@dataclass(eq=False)
class OneShotIterator(Transient):
    """An iterator. Its items are computed eagerly, so it is `spent` once it is used or what it may read changes."""

    items: Value
    depth: int
    """The number of symbolic loops around its creation. In a deeper one, it would be used many times."""
    sites_before: int
    """The number of sites (see `heap`) at its creation. It may read the objects of any of them."""
    spent: bool = False
    reads: frozenset[Site] = frozenset()
    """The ancestors of the objects that Python may read while it yields the items."""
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
    names += [n.name for n in found if isinstance(n, ast.ExceptHandler) and n.name]
    names += [n.asname or n.name.partition(".")[0] for n in found if isinstance(n, ast.alias)]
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


def root_name(node: ast.expr) -> str | None:
    """Return "state" for `state.M[i][j]` or `state.T.get(k)`; None if the expression does not begin with a name."""
    while isinstance(node, ast.Subscript | ast.Attribute | ast.Call):
        node = node.func if isinstance(node, ast.Call) else node.value
    return node.id if isinstance(node, ast.Name) else None


def require_unchanged(before: Value, after: Value) -> None:
    """Raise Unsupported unless a list still has the same contents. Rewritten loops call this."""
    if before != after:
        raise Unsupported("the list changes before an item is deleted by its index", "write buffer.remove(item)")


def hide_field(owner: object, name: str, is_hidden: bool) -> None:
    """Stand for `Mutation.hide_field` in a rewritten loop."""


def require_one_name(value: Value, variables: Sequence[Value] = ()) -> None:
    """Raise Unsupported if several of the variables refer to this object. Rewritten loops call this."""
    own = {ancestor for one in sym.origins_of(value) for ancestor in one.site.ancestors}
    if sum(any(not own.isdisjoint(site.ancestors) for site in find_sites(x)) for x in variables) > 1:
        raise Unsupported("a set has two names, and loses its items after the loop", "remove each item in the loop")


def mutable_depth(value: Value) -> int:
    """Return the deepest nesting level at which the value is mutable; 0 for an immutable value."""
    if isinstance(value, sym.Maybe):
        return mutable_depth(value.value)
    if not isinstance(value, SymTuple | SymCollection):
        # Unknown contents count as mutable, at a depth beyond that of any real value.
        return 99 if isinstance(value, Transient | sym.TruthOnly | sym.Unreadable) else 0
    items = value.items if isinstance(value, SymTuple) else [b.item for b in value.branches]
    inner = max((mutable_depth(sym.value_of(item) if value.kind is dict else item) for item in items), default=0)
    return inner + 1 if inner or sym.is_mutable(value) or value.kind in (object, sym.Mixed, sym.Keys) else 0


def to_symbolic(value: Any) -> Value:
    """Convert a constant of the model's module, or a field of the model, to a symbolic value."""
    return as_constant(_convert_constant(value))


def _convert_constant(value: Any) -> Value:
    kind = type(value)
    if kind in (int, bool):
        return smt.constant(value)
    if kind is str and any("\ud800" <= letter <= "\udfff" for letter in value):
        raise Unsupported("a string has a surrogate code point, which cannot be printed", "write the character itself")
    if value is None or kind is str or isinstance(value, Model | ModuleType | Term | sym.Opaque):
        return value
    if kind in (logging.Logger, logging.RootLogger):
        require_plain_logger(value)
        return sym.LOGGER
    if is_plain_enum(kind):
        return EnumWord(value)
    if kind in (tuple, list):
        return SymTuple(kind, tuple(map(_convert_constant, value)))
    if is_record(kind):
        if extra := getattr(value, "__dict__", {}).keys() - field_names(kind):
            raise Unsupported(f"a constant {kind.__name__} has the attribute {min(extra)}", "declare it as a field")
        if not all(hasattr(value, name) for name in field_names(kind)):
            raise Unsupported(f"a constant {kind.__name__} lacks an attribute", "set all of them in __init__")
        return SymTuple(kind, tuple(_convert_constant(getattr(value, name)) for name in field_names(kind)))
    if kind in (frozenset, set, dict):
        items = value.items() if kind is dict else value
        return SymCollection(kind, tuple(sym.Branch((), smt.TRUE, _convert_constant(item)) for item in items))
    if callable(value) and not isinstance(value, str):
        return value
    raise unsupported_constant(value)
