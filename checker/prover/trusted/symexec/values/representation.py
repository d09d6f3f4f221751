"""The classes of symbolic values, and the functions that build them, take them apart and substitute in them.

(me, 0)                                       a SymTuple of two terms
[p for p in range(1, n + 1) if V[p - 1] > 0]  one branch: `bound` is (p,), `test` is V(p) > 0, `item` is RANK(p)
S | {x}                                       the branches of S, and one without variables whose item is x
"""

from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, TypeGuard, cast

import numpy as np

from precede.checker.core.code.declared_fields import is_frozen
from precede.checker.core.code.provenance import find_module
from precede.models import Message
from precede.models.introspection import FROZEN_DICT
from ...smt import terms as smt
from ...smt.terms import BOOL, FALSE, MEMBER, PROCESS, TRUE, Term
from ..errors import FieldIsUsed, Unsupported
from .strings import SymString

Value = Any
"""A symbolic value: a Term, an instance of a class of this module or of `strings`, or an object that stands for itself.
"""
MISSING = object()
"""A sentinel for an argument that was not given, or for no result. None cannot serve, as it is a symbolic value."""
ITERABLE_ONLY = object
"""The `kind` of a collection that can only be searched and iterated, such as `d.values()` or `d.items()`."""
SETS = (set, frozenset)
SEQUENCES = (tuple, list, deque)
VECTOR_KINDS = (tuple, list, np.ndarray)
MUTABLE_COLLECTIONS = (list, set, dict, deque, np.ndarray)
BY_NUMBER = smt.lt
"""The `ahead` of one sender's queue, whose only variable is the number of a message (see `encoding.sender_queues`)."""


class Origin(NamedTuple):
    """If `test` holds, a mutable value is the object that was created at `site` for these `indexes` (see `sites`).

    The site is None for an object that has not been given one yet, and the indexes are None if they are not known.
    """

    test: Term
    site: Any
    indexes: tuple[Term, ...] | None

    def map_terms(self, change: Callable[[Term], Term]) -> Origin:
        """Return the origin with `change` applied to its test and its indexes."""
        return Origin(change(self.test), self.site, self.indexes and tuple(map(change, self.indexes)))

    def mentions(self, variables: Sequence[Term]) -> bool:
        """Return whether its test or one of its indexes depends on one of the variables."""
        return any(x in term.free for term in (self.test, *(self.indexes or ())) for x in variables)


class Default(NamedTuple):
    """What a dict gives for a missing key. `kind` is Counter or defaultdict; or frozendict, which gives nothing.

    `value` is the term 0 or False, the class of an empty collection, the Default of a nested dict, or a `PerProcess`.
    """

    kind: type
    value: Any


FROZEN = Default(FROZEN_DICT, None)
"""The mark of a frozendict, which is represented as a dict that no code may change."""


class PerProcess(NamedTuple):
    """The default `[0] * processes`, or with `is_padded`, `[0] * (processes + 1)`."""

    kind: type
    is_padded: bool


class KeyedStruct:
    """The base class of the `kind` of a dict whose keys are fixed strings, which is treated as a struct."""


class Keys:
    """The `kind` of `d.keys()`, which the set operators accept, unlike the other views of a dict."""


class Mixed:
    """The `kind` of a collection whose class depends on a condition. It can be searched, or converted to a set."""


@dataclass(frozen=True)
class SymTuple:
    """A tuple, list or struct of known length; `kind` is its class."""

    kind: Any
    items: tuple[Value, ...]
    origins: tuple[Origin, ...] = field(default=(), init=False, compare=False, repr=False)
    """Which object a mutable value is. `replace` leaves this out, and so makes a new object."""


class Branch(NamedTuple):
    """A comprehension: one `item` for each assignment to the `bound` variables that satisfies the `test`.

    In a queue, `ahead(*xs, *ys)` is the formula "the item for the values xs of the variables comes before that for ys".
    It is None if the order within the branch is unknown.
    """

    bound: tuple[Term, ...]
    test: Term
    item: Value
    ahead: smt.Symbol | Callable[..., Term] | None = None

    @staticmethod
    def single(item: Value) -> Branch:
        """Return the branch that has just this item, unconditionally."""
        return Branch((), TRUE, item)

    def freshen(self) -> Branch:
        """Return the same branch with fresh bound variables."""
        names = {v: smt.fresh(v.sort) for v in self.bound}
        return Branch(tuple(names.values()), smt.substitute(self.test, names), substitute(self.item, names), self.ahead)

    def eliminate_determined(self) -> Branch:
        """Return the branch without the variables that an equation in its test determines, as `k == sender` does k."""
        solution, test = smt.solve(self.bound, self.test)
        return Branch(tuple(x for x in self.bound if x not in solution), test, substitute(self.item, solution))

    def is_ahead_of(self, twin: Branch) -> Term:
        """Return the formula "this item provably comes before that of `twin`", the same branch with other variables."""
        return self.ahead(*self.bound, *twin.bound) if self.ahead else FALSE


@dataclass(frozen=True)
class SymCollection:
    """A collection of unknown size: the items of all branches. `kind` is its class; a dict's items are (key, value).

    The branches of a set may yield an item twice, unless it is `distinct`. The order is unknown unless a flag gives it.
    """

    kind: Any
    branches: tuple[Branch, ...]
    vector: bool = False
    """Whether it has one item for each process, in the order of the processes."""
    distinct: bool = False
    """For a set or a dict: whether the branches are known to yield each item only once."""
    ordered: bool = False
    """Whether it is a queue: the branches follow each other, and each has at most one item or an `ahead` predicate."""
    ascending: bool = False
    """Whether its items are sorted by value, as by `sorted`, so that they alone determine their order."""
    by_variables: bool = False
    """Whether it has one branch, whose items are sorted by its bound variables, whatever their own values."""
    padded: bool = False
    """Whether it has n + 1 items, so that a process is an index: one branch for item 0, and one as for a vector."""
    is_heap: bool = False
    """Whether it is a list that `heapq` has arranged, so that its first item is the least."""
    iterates_as_set: bool = False
    """For the kind `Mixed`: whether each case is a set or is empty, as with `sets.get(key, ())`."""
    origins: tuple[Origin, ...] = field(default=(), init=False, compare=False, repr=False)
    default: Default | None = field(default=None, init=False, repr=False)
    """Set for a Counter or a defaultdict, whose `kind` is dict. `replace` leaves this out, as `dict(...)` does."""

    def at(self, process: Term) -> Value:
        """Return the item of a vector, or of a padded one, that belongs to a process."""
        of_processes = self.branches[-1]
        (p,) = of_processes.bound
        return substitute(of_processes.item, {p: process})


@dataclass(frozen=True)
class Maybe:
    """An optional value: `value` if `test` holds, and else None."""

    test: Term
    value: Value


@dataclass(frozen=True)
class TruthOnly:
    """A value of which only the truthiness is known, such as `entries and t > 0`.

    The value may be a mutable operand itself, whose truth can change. So `sites` are those of the operands (see
    `sites`), and `slots` has the name and the contents of each of their heap variables. `test` is valid only while
    these stay.
    """

    test: Term
    sites: tuple[Any, ...] = field(default=(), compare=False)
    slots: tuple[tuple[str, Value], ...] = field(default=(), compare=False)


class Transient:
    """The base class of values that cannot be stored in a collection: iterators, local functions, slices."""

    noun = "a function"
    """How error messages name such a value."""


class Opaque:
    """A value that code may only pass on. Not even a test for None is translated."""

    def __init__(self, description: str) -> None:
        self.__name__ = description


LOGGER = Opaque("a logger")
"""Stands for any logger of the module `logging`."""


class Intrinsic(Opaque):
    """A built-in check of the evaluator, given by its name. The prover inserts calls of these when it rewrites code."""


@dataclass(frozen=True)
class Untracked(Opaque):
    """A value of the class `kind` that the formulas leave out. Nothing else is known of it.

    It comes from the bookkeeping `fields`: fields of the state on which no step depends, such as a statistics counter.
    If `fields` is empty, it comes from a deque with a `maxlen`.
    """

    kind: type
    fields: frozenset[str]

    def error(self) -> Exception:
        """Return the error for code that depends on the value."""
        if self.fields:
            return FieldIsUsed(self.fields)
        return Unsupported("a deque with a maxlen affects the run")


class Unreadable(Opaque):
    """A value whose contents are not known at this point. Using it raises the `error`, but code may pass it on."""

    def __init__(self, error: Unsupported, origins: tuple[Origin, ...] = ()) -> None:
        self.error, self.origins = error, origins


class FormattedString(Transient):
    """A string with interpolated values, whose text is not tracked. It can be logged, or name a step in a trace."""

    noun = "a formatted text"


def vector(kind: Any, item: Callable[[Term], Value]) -> SymCollection:
    """Build a sequence with `item(p)` for each process p."""
    p = smt.fresh(PROCESS)
    return SymCollection(kind, (Branch((p,), TRUE, item(p)),), vector=True)


def pad(first: Value, rest: SymCollection) -> SymCollection:
    """Build the sequence of the item `first`, followed by the vector `rest`."""
    return SymCollection(rest.kind, (Branch.single(first), *rest.branches), padded=True)


class Unpadded(NamedTuple):
    """The parts of a padded sequence: the item at index 0, and the vector of the others."""

    first: Value
    rest: SymCollection


def unpad(value: SymCollection) -> Unpadded:
    """Split a padded sequence into its first item and a vector."""
    first, *rest = value.branches
    return Unpadded(first.item, SymCollection(value.kind, tuple(rest), vector=True))


def is_padded(value: Value) -> bool:
    """Return whether the value has a first item, and then one for each process."""
    return isinstance(value, SymCollection) and value.padded


def is_mutable(value: Value) -> bool:
    """Return whether the value itself is an object that code can change in place."""
    if not isinstance(value, SymTuple | SymCollection):
        return False
    if isinstance(value, SymCollection):
        return value.kind in MUTABLE_COLLECTIONS
    if value.kind in MUTABLE_COLLECTIONS or issubclass(value.kind, KeyedStruct):
        return True
    is_prover_class = value.kind is object or find_module(value.kind).startswith("precede.checker.")
    return not (is_frozen(value.kind) or is_prover_class or issubclass(value.kind, tuple))


def is_frozen_dict(value: Value) -> bool:
    """Return whether the value is a frozendict, with any keys or with fixed strings as keys."""
    if isinstance(value, SymTuple):
        return issubclass(value.kind, KeyedStruct) and vars(value.kind)["real"] is FROZEN_DICT
    return isinstance(value, SymCollection) and value.default == FROZEN


def origins_of(value: Value) -> tuple[Origin, ...]:
    """Return the objects that a value may be; none for an immutable or a new one."""
    return value.origins if isinstance(value, SymTuple | SymCollection | Unreadable) else ()


def sites_of(value: Value) -> list[Any]:
    """Return the sites of the objects that the value itself may be, as far as they have one yet."""
    return [origin.site for origin in origins_of(value) if origin.site]


def plain_copy(value: Value) -> Value:
    """Return a new object with the same contents. A Counter or a defaultdict becomes a plain dict."""
    return replace(value)


def without_none(value: Value) -> Value:
    """Return an optional value in the case that it is not None; any other value as it is."""
    return value.value if isinstance(value, Maybe) else value


def with_origins(value: Value, origins: tuple[Origin, ...], default: Default | None = None) -> Value:
    """Return the value with the same contents and these `origins`, which say which object it is.

    A `default` makes a dict a Counter or a defaultdict.
    """
    if origins_of(value) == origins and default is None:
        return value
    changed = copy(value)
    fields = vars(changed)  # the dataclass is frozen, and its constructor does not take these two fields
    fields["origins"] = origins
    if default:
        fields["default"] = default
    return changed


def with_default(value: SymCollection, default: Default | None) -> SymCollection:
    """Return a new dict with these entries: a plain one, a Counter or a defaultdict."""
    return cast(SymCollection, with_origins(plain_copy(value), (), default))


def tuple_of(*items: Value) -> SymTuple:
    """Build a plain tuple."""
    return SymTuple(tuple, items)


def field_of(record: SymTuple, name: str) -> Value:
    """Return a field of a symbolic named tuple, such as the `control` of a Packet."""
    return record.items[record.kind._fields.index(name)]


def key_of(entry: SymTuple) -> Value:
    """Return the key of an item of a dict."""
    return entry.items[0]


def value_of(entry: SymTuple) -> Value:
    """Return the value of an item of a dict."""
    return entry.items[1]


def is_boolean(value: Value) -> TypeGuard[Term]:
    """Return whether the value is a Boolean term."""
    return isinstance(value, Term) and value.sort == BOOL


def is_integer(value: Value) -> TypeGuard[Term]:
    """Return whether the value is an integer term, and not a Boolean."""
    return isinstance(value, Term) and value.sort == smt.INT


def is_number(value: Value) -> bool:
    """Return whether the value is always an `int`, also if it is untracked."""
    return isinstance(value, Term) or (isinstance(value, Untracked) and value.kind is int)


def is_vector(value: Value) -> bool:
    """Return whether the value has one item for each process."""
    return isinstance(value, SymCollection) and value.vector


def is_array(value: Value) -> bool:
    """Return whether the value is a NumPy array."""
    return isinstance(value, SymCollection) and value.kind is np.ndarray


def is_sequence(value: Value) -> bool:
    """Return whether the value is a tuple or a list of known length."""
    return isinstance(value, SymTuple) and issubclass(value.kind, tuple | list)


def is_ordered(value: Value) -> bool:
    """Return whether the value is a sequence of known length, or made of such sequences and of stored queues."""
    return is_sequence(value) or (isinstance(value, SymCollection) and value.ordered)


def is_process_set(value: Value) -> bool:
    """Return whether the value is a set of processes: each item is RANK(p), the number of some process p."""
    return is_a(value, *SETS) and all(isinstance(b.item, Term) and b.item.applies(smt.RANK) for b in value.branches)


def group_members(group_term: Term, kind: Any = frozenset) -> SymCollection:
    """Return the processes of a group as a collection: `RANK(p) for p if MEMBER(group_term, p)`."""
    p = smt.fresh(PROCESS)
    return SymCollection(kind, (Branch((p,), MEMBER(group_term, p), smt.RANK(p)),), distinct=True)


def is_a(value: Value, *kinds: Any) -> bool:
    """Return whether the value is a collection of exactly one of these classes."""
    return isinstance(value, SymTuple | SymCollection) and value.kind in kinds


def is_message_queue(value: Value) -> bool:
    """Return whether the value is a list, deque or dict of varying size whose entries have a Message."""

    def has_message(part: Value) -> bool:
        return is_a(part, Message) or (isinstance(part, SymTuple) and any(map(has_message, part.items)))

    is_collection = isinstance(value, SymCollection) and is_a(value, dict, *SEQUENCES)
    return is_collection and not (value.vector or value.padded) and any(map(has_message, direct_parts(value)))


def holds_queues(value: Value) -> bool:
    """Return whether the value is a dict, or a sequence by process, of collections of messages."""
    if isinstance(value, SymCollection) and value.kind is dict:
        return any(is_message_queue(value_of(entry)) for entry in direct_parts(value))
    return (is_vector(value) or is_padded(value)) and any(map(is_message_queue, direct_parts(value)))


def describe(value: Value) -> str:
    """Describe the value's type for an error message, as in "a tuple of length 2".

    For an Unreadable or an Untracked, raise that value's own error instead, which names the real cause.
    """
    match value:
        case Unreadable():
            raise value.error
        case Untracked():
            raise value.error()
        case Term():
            return "a truth value" if value.sort == BOOL else "a number"
        case SymTuple() | SymCollection():
            return _describe_collection(value)
        case Maybe():
            return f"{describe(value.value)} or None"
        case TruthOnly():
            return "a value of varying type"
        case SymString():
            return "a text"
        case Transient():
            return value.noun
        case None | str():
            return repr(value)
    return getattr(value, "__name__", type(value).__name__)


def _describe_collection(value: SymTuple | SymCollection) -> str:
    if is_array(value):
        return "an array"
    name = "collection" if value.kind is ITERABLE_ONLY else value.kind.__name__
    if value.kind not in (tuple, list):
        default = value.default if isinstance(value, SymCollection) else None
        return f"a {default.kind.__name__ if default else name}"
    size = f"length {len(value.items)}" if isinstance(value, SymTuple) else "varying length"
    return f"a {name} with one item for each process" if is_vector(value) else f"a {name} of {size}"


def all_parts(value: Value) -> Iterator[Value]:
    """Yield the value and all values inside it."""
    yield value
    for part in direct_parts(value):
        yield from all_parts(part)


def direct_parts(value: Value) -> tuple[Value, ...]:
    """Return the items or fields of a value; for a collection, one item for each branch."""
    if isinstance(value, SymCollection):
        return tuple(branch.item for branch in value.branches)
    if isinstance(value, SymTuple):
        return value.items
    return (value.value,) if isinstance(value, Maybe) else ()


def map_terms(value: Value, change: Callable[[Term], Term], of_origins: Callable[[Term], Term] | None = None) -> Value:
    """Return the value with `change` applied to each of its terms.

    The terms in its origins get `of_origins` instead, if that is given.
    """
    if isinstance(value, Term):
        return change(value)
    rename = of_origins or change
    origins = tuple(origin.map_terms(rename) for origin in origins_of(value))
    if isinstance(value, SymTuple):
        return with_origins(SymTuple(value.kind, tuple(map_terms(x, change, rename) for x in value.items)), origins)
    if isinstance(value, SymCollection):
        changed = (b._replace(test=change(b.test), item=map_terms(b.item, change, rename)) for b in value.branches)
        return with_origins(replace(value, branches=tuple(changed)), origins, value.default)
    if isinstance(value, Unreadable):
        return with_origins(value, origins)
    if isinstance(value, Maybe):
        return Maybe(change(value.test), map_terms(value.value, change, rename))
    if isinstance(value, SymString):
        return SymString(value.words, tuple(map(change, value.tests)))
    if isinstance(value, Transient) and not isinstance(value, FormattedString):
        raise Unsupported(f"{value.noun} is kept in a collection")
    return replace(value, test=change(value.test)) if isinstance(value, TruthOnly) else value


def terms_of(value: Value) -> list[Term]:
    """Return all terms of a value's contents."""
    terms: list[Term] = []

    def note(term: Term) -> Term:
        terms.append(term)
        return term

    map_terms(value, note, lambda term: term)
    return terms


def substitute(value: Value, values: Mapping[Term, Term]) -> Value:
    """Substitute terms for variables throughout the value."""
    return map_terms(value, lambda term: smt.substitute(term, values))


def forget_indexes(value: Value, variables: Sequence[Term]) -> Value:
    """Return the value without these variables in its origins. Its contents must not mention them.

    An origin that mentions one of them becomes "some object of this site". The heap refuses to change an object through
    such an origin.
    """
    if isinstance(value, Maybe):
        return Maybe(value.test, forget_indexes(value.value, variables))
    if not variables or not isinstance(value, SymTuple | SymCollection | Unreadable):
        return value
    origins = value.origins
    if any(origin.mentions(variables) for origin in origins):
        origins = tuple(Origin(TRUE, origin.site, indexes=None) for origin in origins)
    if isinstance(value, SymTuple):
        value = SymTuple(value.kind, tuple(forget_indexes(item, variables) for item in value.items))
    elif isinstance(value, SymCollection):
        branches = tuple(branch._replace(item=forget_indexes(branch.item, variables)) for branch in value.branches)
        value = with_default(replace(value, branches=branches), value.default)
    return with_origins(value, origins)
