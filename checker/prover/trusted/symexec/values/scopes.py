"""The scope of a running function, and the values that live only as long as it does.

A `Scope` maps the variables of one call, heap variables included, to their values. An `Exit` is a copy of them at a
`return`, `break` or `continue`. The other classes are *transient* values, which code may use but may not store in a
collection or an object:

    lambda p: p.sender       Closure
    queue.append             BoundMethod
    (x for x in items)       OneShotIterator
    f(*items)                StarArgument
    clock[:k]                Slice
"""

import ast
from dataclasses import dataclass
from types import FunctionType
from typing import Any, NamedTuple

from precede.checker.core.code.source import Definition
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..introspection.classes import own_method
from ..introspection.definitions import find_definition
from ..introspection.names import assigned_names, mentioned_names
from .representation import Branch, SymCollection, Transient, Value
from .sites import Site, find_ancestors, find_sites

CAUGHT_ERROR = sym.Opaque("an exception")
"""The value of `error` in `except E as error`. Code can only format it."""
YIELDED = "<yielded>"
"""The hidden variable in which a generator function collects its items."""


@dataclass
class Scope:
    """The variables of one call or comprehension. Reading a variable that holds an Unsupported error raises it."""

    function: FunctionType
    """The function of the model whose code is running. It supplies the globals."""
    variables: dict[str, Value]
    local_names: frozenset[str]
    """All names that are local to this scope, also those that have no value yet."""
    outer: Scope | None = None
    """The enclosing scope of a local function or a comprehension."""
    captured: frozenset[str] = frozenset()
    """The names that local functions and lambdas mention."""
    iterators_before: int = 0
    """The number of iterators that existed when the scope began. Only later ones can read its variables."""
    is_comprehension: bool = False
    test_path: Term | None = None
    """The condition under which the current test of an `if` or a `while`, or the current assignment, is reached. `:=`
    is accepted only under this same condition, that is, where Python certainly evaluates it."""

    @property
    def memory(self) -> dict[str, Value]:
        """The variables that include the heap variables: those of the enclosing call."""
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
    """A way to leave a block early. `kind` is ast.Return, ast.Continue or ast.Break.

    It is taken if the formula `test` holds. `variables` are those at that time, and `value` is the result of a
    `return`.
    """

    kind: type[ast.stmt]
    test: Term
    variables: dict[str, Value]
    value: Value = None


@dataclass(eq=False)
class Closure(Transient):
    """A lambda or a local function: its syntax tree, the scope in which it was defined, and its default arguments."""

    node: Definition
    scope: Scope
    defaults: dict[str, Value]

    def reads_only_parameters(self) -> bool:
        """Return whether the function gives the same result at any later time, as the factory of a defaultdict must.

        It may read only globals, and those parameters of the enclosing function that are numbers or Booleans and are
        never assigned.
        """
        scope, names = self.scope, set(mentioned_names(self.node))
        assigned = assigned_names(ast.iter_child_nodes(find_definition(scope.function)))
        local = [name for name in names if name in scope.local_names]
        is_steady = all(isinstance(scope.variables.get(name), Term) and name not in assigned for name in local)
        return is_steady and not self.defaults and (scope.outer is None or all(map(scope.outer.is_global, names)))


@dataclass(eq=False)
class BoundMethod(Transient):
    """A `function` with its `self`, the `receiver`. For a built-in collection, `function` is the name of the method."""

    function: Any
    receiver: Value


@dataclass(eq=False)
class OneShotIterator(Transient):
    """An iterator, whose `items` are computed when it is created, whereas Python computes them on demand.

    The two agree only for a single use, before anything changes that the iterator reads. After that it is `spent`, and
    using it is refused.
    """

    items: Value
    loop_depth: int
    """The number of loops of unknown length around its creation. In a deeper one, it would be used many times."""
    sites_before: int
    """The number of sites at its creation. It may read the objects of any of them."""
    spent: bool = False
    reads: frozenset[Site] = frozenset()
    """The sites of the objects that Python may read while it yields the items, and of their possible aliases."""
    noun = "an iterator"


def find_lazy_reads(iterable: Value) -> frozenset[Site]:
    """Return the sites of the objects that code may read between two items of an iterable, with their possible aliases.

    A user's own `__iter__` may read any part of its object, and a view such as `d.values()` reads its dict. Any
    other built-in collection gives none.
    """
    if isinstance(iterable, sym.Maybe):
        return find_lazy_reads(iterable.value)
    if isinstance(iterable, OneShotIterator):
        return iterable.reads
    if own_method(iterable, "__iter__"):
        return frozenset(ancestor for site in find_sites(iterable) for ancestor in site.ancestors)
    ancestors = find_ancestors(iterable)
    return ancestors if any(site.is_view for site in ancestors) else frozenset()


@dataclass(eq=False)
class StarArgument(Transient):
    """The argument `*items`, where the number of items is unknown."""

    items: SymCollection
    noun = "an unknown number of arguments"


@dataclass(eq=False)
class Slice(Transient):
    """The value `vector[start:stop]` of a sequence with one item for each process, followed by the items `then`.

    It is kept in this form so that `V[:k] + (x,) + V[k + 1:]` can be recognised as the update of one item.
    """

    vector: SymCollection
    start: Term | None
    stop: Term | None
    then: tuple[Value, ...] = ()
    noun = "a slice of a tuple over the processes"

    def items(self) -> SymCollection:
        """Return the items without their order, as comprehensions. RANK(p) is the number of the process p, from 1."""
        # The process p has the index RANK(p) - 1, so `start <= index < stop` is `start < RANK(p) <= stop`.
        p = smt.fresh(smt.PROCESS)
        start, stop = slice_ends(self.start, self.stop, smt.PROCESS_COUNT)
        inside = Branch((p,), smt.and_(smt.lt(start, smt.RANK(p)), smt.le(smt.RANK(p), stop)), self.vector.at(p))
        return SymCollection(self.vector.kind, (inside, *sym.branches(sym.tuple_of(*self.then))))


def slice_ends(start: Term | None, stop: Term | None, size: Term) -> tuple[Term, Term]:
    """Return the ends of the slice `start:stop` of `size` items. A negative end counts from the back, as in Python."""

    def from_front(end: Term) -> Term:
        return smt.ite(smt.lt(end, smt.ZERO), smt.arithmetic("+", size, end), end)

    return from_front(start or smt.ZERO), from_front(stop or size)
