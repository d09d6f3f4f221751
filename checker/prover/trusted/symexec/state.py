"""The state of symbolic execution: all that changes while one method of a model runs on unknown values.

The two central parts are the path condition and the obligations:

    with state.assuming(k_is_in_d):                      # as in the body of `if k in d:`
        state.require(k_is_in_d, "the dict has the key")  # follows from the path condition, so nothing is recorded
    state.require(k_is_in_d, "the dict has the key")      # recorded as an obligation

Variables are in the `scope`. A variable that cannot be read holds an `Unsupported` error in place of a value.

Iterators are evaluated at once, whereas Python evaluates them lazily. So an iterator is marked as `spent`, which
refuses any further use of it, when something changes that it might still read.
"""

import ast
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from precede.checker.core.code.source import Definition
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import values as sym
from .context import Translation
from .errors import Location, Unsupported
from .values import SymCollection, Value
from .values.heap import Freeze, Heap
from .values.queue_heads import HeadChoices
from .values.scopes import OneShotIterator, Scope, Slice, StarArgument, find_lazy_reads
from .values.sites import Sharing, Site, Variables, find_ancestors, find_sites

MAX_NODES = 200_000
"""The maximum number of expressions and statements that are executed for one method of a model."""
Catcher = Callable[[type[Exception], Term], None]
"""Tells a `try` statement that an exception is raised under a condition."""


class Obligation(NamedTuple):
    """A side condition without which the code at `location` raises an error, or differs from its formulas."""

    formula: Term
    text: str
    location: Location


class Listing(NamedTuple):
    """The `entries` of the defaultdict with these `origins` when code listed its keys, under the condition `path`."""

    origins: tuple[sym.Origin, ...]
    entries: SymCollection
    path: Term


@dataclass
class DefaultdictUses:
    """What code has done with defaultdicts. Reading `d[k]` adds a key to one, which is an error in a loop over it."""

    listings: dict[Site, list[Listing]] = field(default_factory=dict)
    """The latest listing of each defaultdict of a site."""
    iterated: list[tuple[Site, Listing]] = field(default_factory=list)
    """Those listings that an enclosing loop may go through."""
    looked_up: set[Site] = field(default_factory=set)
    """The defaultdicts to which reading may have added a key."""


@dataclass
class EagerCalls:
    """The calls such as `generator()` in `list(generator())`. Python runs them at once, so they may change objects."""

    nodes: set[ast.expr] = field(default_factory=set)
    """The arguments of `list(...)` and `tuple(...)` that are being evaluated."""
    callee: Value = None
    """The function that is about to run, if its call is such an argument."""


@contextmanager
def temporarily(owner: object, **attributes: object) -> Iterator[None]:
    """Give an object's attributes these values in the block, and their old ones afterwards."""
    before = {name: getattr(owner, name) for name in attributes}
    vars(owner).update(attributes)
    try:
        yield
    finally:
        vars(owner).update(before)


class State:
    """The state of one execution. Its methods only keep it up to date; they execute no code."""

    scope: Scope
    """The variables of the running function. It is unset outside a call."""

    def __init__(self, translation: Translation, location: Location = ("", 0)) -> None:
        self.translation = translation
        """The facts that all executions for one model share."""

        # The formulas so far.
        self.path = smt.TRUE  # the path condition
        self.obligations: list[Obligation] = []
        self.head_choices: HeadChoices | None = None  # what stands for each `queue[0]`; None if a model has no queues

        # Where the execution is.
        self.location = location  # the file and the line
        self.call_stack: list[Definition] = []  # the syntax trees of the running functions
        self.is_nested = False  # whether the execution goes on in a call that another evaluator has begun
        self.loop_depth = 0  # the number of enclosing loops that are executed for an arbitrary item
        self.loop_variables: tuple[Term, ...] = ()  # the variables that stand for those items
        self.catch: Catcher | None = None  # the enclosing `try`
        self.target_name = ""  # the target of the current assignment, after which errors name new objects
        self._statement_path = smt.TRUE  # the path condition at the start of the current statement
        self._nodes = 0  # the expressions and statements executed so far

        # Mutable objects and iterators.
        self.heap = Heap()
        self.input_heap_vars: Variables = {}  # the heap variables of the arguments of the outermost call
        self.iterators: list[OneShotIterator] = []  # all that were created, in that order

        # For each term that `len` has returned, its collection, so that `len(S) == 0` can become "S has no item".
        self.collection_by_size: dict[Term, SymCollection] = {}

        self.defaultdicts = DefaultdictUses()
        self.eager_calls = EagerCalls()
        self.freeze_before_queue: Freeze | None = None  # saved while a rewritten loop over a queue sets its own

    @property
    def is_in_loop(self) -> bool:
        """Whether the current code is in a loop that is executed once, for an arbitrary item (see `assuming`)."""
        return self.loop_depth > 0

    def assuming(self, test: Term, loop: tuple[Term, ...] | None = None) -> AbstractContextManager[None]:
        """Execute the block with `test` added to the path condition; in one more loop, if its variables are given.

        A loop over an unknown number of items is executed once, for an arbitrary item; `loop` has the variables that
        stand for that item. An enclosing `try` is not offered the errors inside such a loop, so the proof must show
        that there are none.
        """
        path = smt.and_(self.path, test)
        if loop is None:
            return temporarily(self, path=path)
        depth, variables = self.loop_depth + 1, self.loop_variables + loop
        return temporarily(self, path=path, loop_depth=depth, loop_variables=variables, catch=None)

    def require(self, condition: Term, text: str) -> None:
        """Record the condition as a proof obligation, unless it is valid under the path condition."""
        formula = smt.implies(self.path, condition)
        if not is_valid(formula):
            self.obligations.append(Obligation(formula, text, self.location))

    def unwrap(self, value: Value) -> Value:
        """Return the value without its None case, and require that it is not None here."""
        if isinstance(value, sym.Maybe):
            self.require(value.test, "the value is not None")
            return value.value
        return value

    def catching(self, catch: Catcher | None) -> AbstractContextManager[None]:
        """Offer the exceptions of the block to `catch`. With None, the proof must show that there are none."""
        return temporarily(self, catch=catch)

    def raise_unless(self, condition: Term, error: type[Exception], *args: Value) -> None:
        """Note that Python raises `error(*args)` exactly if the condition is false. The caller also `require`s it."""
        if self.catch:
            self.heap.error_arguments += args
            self.catch(error, smt.and_(self.path, smt.not_(condition)))

    @contextmanager
    def read_only(self, reason: str) -> Iterator[None]:
        """Refuse any change of an existing mutable object in the block.

        This is for code that Python runs later, or more than once, such as a generator. The evaluator runs it once and
        now, which gives the same result only if it has no side effect. `reason` goes into the error.
        """
        with temporarily(self.heap, freeze=Freeze(self.heap.next_serial, reason)), self.catching(None):
            yield

    def iterating(self, iterable: Value) -> AbstractContextManager[None]:
        """Execute the body of a loop. If it goes through a defaultdict or a view of one, reading must add no key."""
        uses = self.defaultdicts
        read = find_lazy_reads(iterable) | find_ancestors(sym.without_none(iterable))  # while the loop takes its items
        listings = [(site, one) for site in uses.listings if site in read for one in uses.listings[site]]
        return temporarily(uses, iterated=uses.iterated + listings)

    def note_added_keys(self, sites: frozenset[Site]) -> None:
        """Note that the defaultdicts of these sites may get a key now. That breaks the iterators over them."""
        self.defaultdicts.looked_up |= sites
        for iterator in self.iterators:
            iterator.spent |= any(site in self.defaultdicts.listings for site in iterator.reads & sites)

    def note_read(self, *values: Value) -> None:
        """Log in `heap.reads` that all objects in these values may be read now, with their possible aliases."""
        self.heap.reads += {ancestor for site in find_sites(*values) for ancestor in site.ancestors}

    @contextmanager
    def at_node(self, node: ast.expr | ast.stmt) -> Iterator[None]:
        """Attribute the errors and obligations of the block to the line of this node."""
        before, self.location = self.location, (self.scope.function.__code__.co_filename, node.lineno)
        self._nodes += 1
        try:
            if self._nodes > MAX_NODES:
                raise Unsupported(f"the step has more than {MAX_NODES:,} operations")
            yield
        except Unsupported as error:
            error.stored_inputs = self.translation.stored_inputs
            raise error.at(self.location) from None
        finally:
            self.location = before

    @contextmanager
    def in_scope(self, scope: Scope) -> Iterator[None]:
        """Execute the block in another scope."""
        before, self.scope = getattr(self, "scope", scope), scope
        try:
            yield
        finally:
            self.scope = before

    def in_statement(self) -> AbstractContextManager[None]:
        """Note that the block is one statement, and under which path condition it begins (see `change_guard`)."""
        return temporarily(self, _statement_path=self.path, target_name="")

    @property
    def change_guard(self) -> Term:
        """The condition under which a change in place happens, relative to the current statement.

        The variables of an `if` statement are merged afterwards, so a change in its body needs no guard. Nothing is
        merged inside an expression, so the `pop` in `ready and queue.pop(0)` must carry the path condition itself.
        """
        return smt.TRUE if self.path is self._statement_path else self.path

    @property
    def memory(self) -> Variables:
        """The variables that include the heap variables; none outside a call."""
        return self.scope.memory if hasattr(self, "scope") else {}

    def read(self, name: str, scope: Scope | None = None) -> Value:
        """Return the value of a variable, by default of the current scope. Raises Unsupported if it has none."""
        value = (scope or self.scope).variables.get(name, Unsupported(f"{name} may have no value here"))
        if isinstance(value, Unsupported):
            raise value
        return self.resolve(value)

    def bind(self, name: str, value: Value) -> None:
        """Give a variable a value. Iterators that may still read its old value can no longer be used."""
        if name in self.scope.variables:
            for iterator in self.iterators[self.scope.iterators_before :]:
                iterator.spent = True
        self.scope.variables[name] = value

    def track(self, value: Value, sharing: Sharing | None = None, name: str = "") -> Value:
        """Return the value with an identity for each new object in it.

        `sharing` says which of these may have other references; by default none. `name` is for error messages.
        """
        _, line = self.location
        name = name or self.target_name or f"the object from line {line}"
        return self.heap.track(value, self.memory, name, self.loop_variables, sharing)

    def resolve(self, value: Value) -> Value:
        """Return the value with the current contents of its objects."""
        if isinstance(value, Slice):
            return replace(value, vector=self.resolve(value.vector), then=tuple(map(self.resolve, value.then)))
        if isinstance(value, StarArgument):
            return StarArgument(self.resolve(value.items))
        return self.heap.resolve(value, self.memory)
