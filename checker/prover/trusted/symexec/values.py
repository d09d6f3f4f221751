"""Symbolic Python values for an unknown number of processes, and the basic operations on them.

A number or a Boolean is an SMT `Term`. A tuple, list or record (named tuple, dataclass) of known length is a SymTuple.
Any other collection is a SymCollection: a union of *branches*, each a comprehension `item for bound if test`. None,
strings, functions, classes and the model stand for themselves. A string that varies, such as a mode that is "idle" or
"busy", is a SymString; its possible values are its *words*. A *group* is a set of processes as a single term.

    (me, 0)                          a SymTuple of two terms
    [p for p in range(1, n + 1) if V[p - 1] > 0]
                                     one branch: `bound` is (p,), `test` is V(p) > 0, and `item` is the number of p
    S | {x}                          the branches of S, and one with no variables whose item is x

So a question about a collection becomes a formula with quantifiers: `y in S` is "for some branch and some values of its
variables, the test holds and the item equals y". The `kind` of a value is its Python class. A mutable value also has
`origins`, which say which object it is (see `heap`).
"""

from __future__ import annotations

import re
from collections import Counter, OrderedDict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from enum import Enum
from itertools import combinations
from types import FunctionType
from typing import Any, NamedTuple

import numpy as np

from precede.checker.support.errors import SpecificationError
from precede.models import Packet, Signal
from ..smt import terms as smt
from ..smt.terms import BOOL, FALSE, MEMBER, PROCESS, TRUE, Term, group
from . import magnitudes
from .declared_fields import declared_fields, has_generated_equality, is_frozen

NO_REWRITE = "no rewrite is known to make this provable; use `precede check`"


class Unsupported(SpecificationError):
    """The model uses an unsupported construct: `what` it is, what to write `instead`, and its source line, `place`."""

    def __init__(self, what: str, instead: str = "see docs/reference/provable-subset.md") -> None:
        self.what, self.instead = re.sub(r" \(object \d+\)", "", what), instead  # as in the name of a slot
        super().__init__(self.what)
        self.place: tuple[str, int] | None = None
        self.others: list[Unsupported] = []
        """Further obstacles in the same model."""

    @property
    def is_curable(self) -> bool:
        """Whether some rewrite of the same algorithm may be translated."""
        return self.instead != NO_REWRITE

    def at(self, place: tuple[str, int]) -> Unsupported:
        """Set the file and the line, unless they are already set, and return this error."""
        self.place = self.place or place
        return self

    def __str__(self) -> str:
        where = "{}, line {}: ".format(*self.place) if self.place else ""
        return "\n".join([f"unsupported: {where}{self.what}; {self.instead}", *map(str, self.others)])


class MissingShape(Unsupported):
    """The code reads a collection that has only been seen empty, perhaps because another method was refused."""


def first_with_others(errors: Sequence[Unsupported]) -> Unsupported:
    """Return the first of the errors of several methods, with those in `others` that are not its consequences."""
    causes = [error for error in errors if not isinstance(error, MissingShape)] or errors
    first, *others = (x for i, x in enumerate(causes) if all(x.what != earlier.what for earlier in causes[:i]))
    first.others = others
    return first


class EnumWord(str):
    """An Enum member disguised as a string, so that a SymString can take it as a value. It equals only that member."""

    member: Enum

    def __new__(cls, member: Enum) -> EnumWord:
        """Create the word for a member."""
        word = super().__new__(cls, member.name)
        word.member = member
        return word

    def __eq__(self, other: object) -> bool:
        return self.member is (other.member if isinstance(other, EnumWord) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.member)

    def __repr__(self) -> str:
        return f"{type(self.member).__name__}.{self.member.name}"


@dataclass(frozen=True)
class SymString:
    """A symbolic string: the first of the `words` whose test holds. The last word needs no test."""

    words: tuple[str, ...]
    tests: tuple[Term, ...]


class Words(tuple[str, ...]):
    """The `kind` in the shape of a SymString: its possible words. The parts of that shape are the tests."""

    __slots__ = ()

    def select(self, tests: Sequence[object]) -> str:
        """Return the word for these values of the tests."""
        return next(word for word, test in zip(self, (*tests, True), strict=True) if test)


def possible_words(*strings: str | SymString | Words) -> tuple[str, ...]:
    """Return the constant strings that any of these symbolic strings may equal, sorted."""
    each = ((x,) if isinstance(x, str) else x.words if isinstance(x, SymString) else x for x in strings)
    return tuple(sorted({word for words in each for word in words}))


def is_word(string: str | SymString, word: str) -> Term:
    """Return the formula `string == word`."""
    if isinstance(string, str) or word not in string.words:
        return smt.constant(string == word)
    i = string.words.index(word)
    return smt.and_(*map(smt.not_, string.tests[:i]), *string.tests[i : i + 1])


def strings_equal(a: str | SymString, b: str | SymString) -> Term:
    """Return the formula `a == b`."""
    members = [getattr(word, "member", word) for word in possible_words(a, b)]
    mixed = next((x for x in members if isinstance(x, Enum) and isinstance(x, int | str)), None)
    if mixed is not None and any(type(x) is not type(mixed) for x in members):
        raise _mixed_enum_error(mixed)
    return smt.or_(*(smt.and_(is_word(a, word), is_word(b, word)) for word in possible_words(a)))


def _mixed_enum_error(member: Enum) -> Unsupported:
    name = type(member).__name__
    return Unsupported(f"a member of {name} is used as a number or a string", f"compare it only with members of {name}")


def merge_strings(test: Term, a: str | SymString, b: str | SymString) -> SymString:
    """Return the symbolic string `a if test else b`."""
    words = possible_words(a, b)
    return SymString(words, tuple(smt.ite(test, is_word(a, word), is_word(b, word)) for word in words[:-1]))


Value = Any
SETS = (set, frozenset)
SEQUENCES = (tuple, list, deque)
VECTOR_KINDS = (tuple, list, np.ndarray)
MUTABLE_COLLECTIONS = (list, set, dict, deque, np.ndarray)
look_alikes: set[type] = set()
"""The classes that the model under translation uses, and that the formulas take for others: OrderedDict for dict, and
NumPy's scalars for int and bool. The few operations that tell them apart are then refused. A translation executes all
methods at least twice, so the order in which they meet such a class does not matter."""


class Origin(NamedTuple):
    """If `test` holds, a mutable value is the object of `site` at these `indexes` (see `heap`).

    The site is None for an object that is still new, and the indexes are None if they are not known.
    """

    test: Term
    site: Any
    indexes: tuple[Term, ...] | None


class Default(NamedTuple):
    """The class of a Counter or a defaultdict, and the value of its missing keys: 0 or False, the class of an empty
    collection, the Default of a nested dict, or a `PerProcess`."""

    kind: type
    value: Any


class PerProcess(NamedTuple):
    """The default `[0] * processes`, or with `is_padded`, `[0] * (processes + 1)`."""

    kind: type
    is_padded: bool


class KeyedRecord:
    """The base class of the `kind` of a dict whose keys are fixed strings, which is treated as a record."""


@dataclass(frozen=True)
class SymTuple:
    """A tuple, list or record of known length; `kind` is its class."""

    kind: Any
    items: tuple[Value, ...]
    origins: tuple[Origin, ...] = field(default=(), init=False, compare=False, repr=False)
    """Which object a mutable value is. `replace` leaves this out, and so makes a new object."""


class Branch(NamedTuple):
    """A comprehension: one `item` for each assignment to the `bound` variables that satisfies the `test`.

    If the variables are the key of an entry of a stored queue, `ahead` says which of two keys comes first.
    """

    bound: tuple[Term, ...]
    test: Term
    item: Value
    ahead: smt.Symbol | Callable[..., Term] | None = None

    def freshen(self) -> Branch:
        """Return the same branch with fresh bound variables."""
        names = {v: smt.fresh(v.sort) for v in self.bound}
        return Branch(tuple(names.values()), smt.substitute(self.test, names), substitute(self.item, names), self.ahead)

    def is_ahead_of(self, twin: Branch) -> Term:
        """Return the formula "this item provably comes before that of `twin`", the same branch with other variables."""
        return self.ahead(*self.bound, *twin.bound) if self.ahead else FALSE


@dataclass(frozen=True)
class SymCollection:
    """A collection of unknown size: the items of all branches. `kind` is its class; a dict's items are (key, value).

    The kind `object` is for collections that can only be searched and iterated, such as a dict's values. The branches
    of a set may yield an item twice, unless it is `distinct`. The order is unknown unless a flag below gives it.
    """

    kind: Any
    branches: tuple[Branch, ...]
    vector: bool = False
    """Whether it has one item for each process, in the order of the processes."""
    distinct: bool = False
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
        (bound,), _, item, _ = self.branches[-1]
        return substitute(item, {bound: process})


@dataclass(frozen=True)
class Maybe:
    """An optional value: `value` if `test` holds, and else None."""

    test: Term
    value: Value


@dataclass(frozen=True)
class TruthOnly:
    """A value of which only the truthiness is known, such as `entries and t > 0`."""

    test: Term


class Transient:
    """The base class of values that cannot be stored in a collection: iterators, local functions, slices."""

    noun = "a function"


class Opaque:
    """A value that code may only pass on. Not even a test for None is translated."""

    def __init__(self, description: str) -> None:
        self.__name__ = description


LOGGER = Opaque("a logger")
"""Stands for any logger of the module `logging`."""


class Intrinsic(Opaque):
    """A method of the interpreter, given by its name, that rewritten code calls (see `intrinsics`)."""


class FieldIsUsed(Exception):
    """These `fields` of the state were taken for bookkeeping, but a step depends on them (see `bookkeeping`)."""

    def __init__(self, fields: Iterable[str]) -> None:
        self.fields = frozenset(fields)


@dataclass(frozen=True)
class Untracked(Opaque):
    """A value of the class `kind` that comes from bookkeeping `fields`. Nothing else is known of it."""

    kind: type
    fields: frozenset[str]

    def error(self) -> Exception:
        """Return the error for code that depends on the value."""
        if self.fields:
            return FieldIsUsed(self.fields)
        return Unsupported("a deque with a maxlen affects the run", "leave out maxlen, or only append to the deque")


class Unreadable(Opaque):
    """A part of a value that is not known. Using it raises the `error`."""

    def __init__(self, error: Unsupported, origins: tuple[Origin, ...] = ()) -> None:
        self.error, self.origins = error, origins


class FormattedString(Transient):
    """A string with interpolated values. It can only become the name of a step."""

    noun = "a formatted text"


def vector(kind: Any, item: Callable[[Term], Value]) -> SymCollection:
    """Build a sequence with `item(p)` for each process p."""
    p = smt.fresh(PROCESS)
    return SymCollection(kind, (Branch((p,), TRUE, item(p)),), vector=True)


def pad(first: Value, rest: SymCollection) -> SymCollection:
    """Build the sequence of the item `first`, followed by the vector `rest`."""
    return SymCollection(rest.kind, (Branch((), TRUE, first), *rest.branches), padded=True)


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
    if value.kind in MUTABLE_COLLECTIONS or isinstance(value, SymCollection):
        return value.kind in MUTABLE_COLLECTIONS
    is_internal = value.kind is object or getattr(value.kind, "__module__", "").startswith("precede.checker.")
    return issubclass(value.kind, KeyedRecord) or not (
        is_frozen(value.kind) or is_internal or issubclass(value.kind, tuple)
    )


def origins_of(value: Value) -> tuple[Origin, ...]:
    """Return the objects that a value may be; none for an immutable or a new one."""
    return value.origins if isinstance(value, SymTuple | SymCollection | Unreadable) else ()


def with_origins(value: Value, origins: tuple[Origin, ...], default: Default | None = None) -> Value:
    """Return the same contents as another object. A `default` makes a dict a Counter or a defaultdict."""
    if origins_of(value) == origins and default is None:
        return value
    # The dataclass is frozen, and its constructor does not take these two fields.
    vars(found := copy(value)).update({"origins": origins, "default": default} if default else {"origins": origins})
    return found


def with_default(value: SymCollection, default: Default | None) -> SymCollection:
    """Return a new dict with these entries: a plain one, a Counter or a defaultdict."""
    found: SymCollection = with_origins(replace(value), (), default)
    return found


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
    """Return whether the value is a set of processes."""
    return is_a(value, *SETS) and all(isinstance(b.item, Term) and b.item.data == smt.RANK for b in value.branches)


def group_members(group_term: Term, kind: Any = frozenset) -> SymCollection:
    """Return the processes of a group as a collection."""
    p = smt.fresh(PROCESS)
    return SymCollection(kind, (Branch((p,), MEMBER(group_term, p), smt.RANK(p)),), distinct=True)


def is_a(value: Value, *kinds: Any) -> bool:
    """Return whether the value is a collection of exactly one of these classes."""
    return isinstance(value, SymTuple | SymCollection) and value.kind in kinds


def describe(value: Value) -> str:
    """Describe the value's type for an error message, as in "a tuple of length 2". An Unreadable raises its own."""
    if isinstance(value, Unreadable):
        raise value.error
    if isinstance(value, Untracked):
        raise value.error()
    if isinstance(value, Term):
        return "a truth value" if value.sort == BOOL else "a number"
    if isinstance(value, SymTuple | SymCollection):
        if is_array(value):
            return "an array"
        name = "collection" if value.kind is object else value.kind.__name__
        if value.kind not in (tuple, list):
            default = value.default if isinstance(value, SymCollection) else None
            return f"a {default.kind.__name__ if default else name}"
        size = f"length {len(value.items)}" if isinstance(value, SymTuple) else "varying length"
        return f"a {name} with one item for each process" if is_vector(value) else f"a {name} of {size}"
    if isinstance(value, Maybe | TruthOnly):
        return f"{describe(value.value)} or None" if isinstance(value, Maybe) else "a value of varying type"
    if isinstance(value, Transient | SymString):
        return "a text" if isinstance(value, SymString) else value.noun
    return repr(value) if value is None or isinstance(value, str) else getattr(value, "__name__", type(value).__name__)


def components(value: Value) -> Iterator[Value]:
    """Yield the value and all values inside it."""
    yield value
    for part in direct_parts(value):
        yield from components(part)


def direct_parts(value: Value) -> tuple[Value, ...]:
    """Return the items or fields of a value; for a collection, one item for each branch."""
    if isinstance(value, SymCollection):
        return tuple(branch.item for branch in value.branches)
    return value.items if isinstance(value, SymTuple) else (value.value,) if isinstance(value, Maybe) else ()


def map_terms(value: Value, change: Callable[[Term], Term], of_origins: Callable[[Term], Term] | None = None) -> Value:
    """Return the value with `change` applied to each of its terms; to those of its origins `of_origins`, if given."""
    if isinstance(value, Term):
        return change(value)
    rename = of_origins or change
    origins = tuple(Origin(rename(t), site, at and tuple(map(rename, at))) for t, site, at in origins_of(value))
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
        raise Unsupported(f"{value.noun} is kept in a collection", "keep numbers, tuples and sets there")
    return TruthOnly(change(value.test)) if isinstance(value, TruthOnly) else value


def terms_of(value: Value) -> list[Term]:
    """Return all terms of a value's contents."""
    found: list[Term] = []

    def note(term: Term) -> Term:
        found.append(term)
        return term

    map_terms(value, note, lambda term: term)
    return found


def substitute(value: Value, values: Mapping[Term, Term]) -> Value:
    """Substitute terms for variables throughout the value."""
    return map_terms(value, lambda term: smt.substitute(term, values))


def branches(value: Value) -> Iterator[Branch]:
    """Yield the branches of a collection, with fresh variables."""
    if is_sequence(value):
        return (Branch((), TRUE, item) for item in value.items)
    if isinstance(value, SymCollection):
        return (branch.freshen() for branch in value.branches if branch.test is not FALSE)
    raise Unsupported(f"{describe(value)} is used as a collection")


def unordered_branches(value: Value) -> tuple[Branch, ...]:
    """Return the branches of a collection without their order, for an operation that does not preserve it."""
    return tuple(branch._replace(ahead=None) for branch in branches(value))


def filter_branches(value: Value, keep: Callable[[Value], Term]) -> tuple[Branch, ...]:
    """Return the branches of a collection, restricted to the items that satisfy a test."""
    narrowed = (b._replace(test=smt.and_(b.test, keep(b.item))) for b in branches(value))
    return tuple(b for b in narrowed if b.test is not FALSE)


def drop_branches(value: Value, drop: Callable[[Value], Term]) -> tuple[Branch, ...]:
    """Return the branches of a collection, without the items that satisfy a test."""
    return filter_branches(value, lambda item: smt.not_(drop(item)))


def any_item(value: Value, test: Callable[[Value], Term]) -> Term:
    """Return the formula "some item of the collection satisfies the test"."""
    return smt.or_(*(smt.exists(b.bound, b.test) for b in filter_branches(value, test)))


def contains(value: Value, item: Value) -> Term:
    """Return the formula `item in value`."""
    return any_item(value, lambda other: equal(key_of(other) if value.kind is dict else other, item))


def subset(a: Value, b: Value) -> Term:
    """Return the formula "every item of a is an item of b"."""
    return smt.not_(any_item(a, lambda item: smt.not_(any_item(b, lambda other: equal(other, item)))))


def to_int(value: Value) -> Term:
    """Convert the value to an integer term; True is 1."""
    if not isinstance(value, Term):
        raise Unsupported(f"{describe(value)} is used as a number", "compare and add numbers one by one")
    return smt.ite(value, smt.ONE, smt.ZERO) if value.sort == BOOL else value


def to_bool(value: Value) -> Term:
    """Return the formula `bool(value)`."""
    if isinstance(value, Term):
        return value if value.sort == BOOL else smt.not_(smt.eq(value, smt.ZERO))
    if isinstance(value, TruthOnly):
        return value.test
    if isinstance(value, Maybe):
        return smt.and_(value.test, to_bool(value.value))
    if isinstance(value, SymTuple) and not is_sequence(value):
        for method in (name for name in ("__bool__", "__len__") if hasattr(value.kind, name)):
            what = f"{describe(value)}, which has {method}, is used as a truth value outside a test"
            raise Unsupported(what, "write `True if value else False`")
    if is_array(value):
        raise Unsupported("an array is used as a truth value", "write array.all() or array.any()")
    if isinstance(value, SymCollection) and value.default and value.default.kind is not Counter:
        raise Unsupported("a defaultdict is tested for being empty", "test any(d.values()), or use a plain dict")
    if value is None or isinstance(value, str | SymString):
        return smt.not_(strings_equal(value or "", ""))
    return TRUE if isinstance(value, SymTuple) and not is_sequence(value) else any_item(value, lambda item: TRUE)


def split_optional(value: Value) -> tuple[Term, Value]:
    """Return the formula "the value is not None", and the value in that case."""
    if isinstance(value, Opaque):
        raise Unsupported(f"{describe(value)} is compared with None", "only pass it on")
    if isinstance(value, TruthOnly):
        raise Unsupported("a value of varying type is compared with None", "give `and` and `or` truth values")
    return (value.test, value.value) if isinstance(value, Maybe) else (smt.constant(value is not None), value)


def _as_groups(a: Value, b: Value) -> list[Term]:
    """Convert two sets of processes to groups if one of them already comes from a group; else return an empty list."""
    is_key = is_process_set(a) and is_process_set(b) and any(x.test.data == MEMBER for x in a.branches + b.branches)
    return [group(p := smt.fresh(PROCESS), contains(x, smt.RANK(p))) for x in (a, b) if is_key]


def _is_optional(value: Value) -> bool:
    return value is None or isinstance(value, Maybe)


def equal(a: Value, b: Value) -> Term:
    """Return the formula `a == b`."""
    if _is_optional(a) or _is_optional(b):
        (has_a, a), (has_b, b) = split_optional(a), split_optional(b)
        if a is None or b is None:
            _require_no_own_equality(a, b)
        both = FALSE if a is None or b is None else smt.and_(has_a, has_b, equal(a, b))
        return smt.or_(both, smt.and_(smt.not_(has_a), smt.not_(has_b)))
    if isinstance(a, Term) and isinstance(b, Term):
        return smt.eq(a, b) if a.sort == b.sort else smt.eq(to_int(a), to_int(b))
    if isinstance(a, str | SymString) and isinstance(b, str | SymString):
        return strings_equal(a, b)
    _require_plain_equality(a, b)
    for text, other in ((a, b), (b, a)):
        if isinstance(text, str | SymString) and isinstance(other, Term | SymTuple | SymCollection):
            for word in possible_words(text) if isinstance(other, Term) else ():
                if isinstance(word, EnumWord) and isinstance(word.member, int):
                    raise _mixed_enum_error(word.member)
            return FALSE
    if (formula := _sequences_equal(a, b)) is not None:
        return formula
    if groups := _as_groups(a, b):
        return smt.eq(*groups)
    if (is_a(a, *SETS) and is_a(b, *SETS)) or (is_a(a, dict) and is_a(b, dict)):
        return smt.and_(subset(a, b), subset(b, a))
    raise Unsupported(f"{describe(a)} is compared with {describe(b)}", "compare values of one type")


def _require_plain_equality(a: Value, b: Value) -> None:
    """Raise Unsupported if `==` depends on more than the formulas know: on identity, or on keys that were only read."""
    if any(isinstance(x, SymTuple) and not compares_fields(x) for x in (a, b)):
        what = f"{describe(a)} is compared with {describe(b)} by identity or by __eq__"
        raise Unsupported(what, "compare their fields")
    if is_array(a) or is_array(b):
        raise Unsupported("an array is compared as a part of another value", "compare arrays with np.array_equal")
    may_be_ordered = OrderedDict in look_alikes and is_a(a, dict) and is_a(b, dict)
    if may_be_ordered or any(isinstance(x, SymCollection) and x.default for x in (a, b)):
        raise Unsupported(f"{describe(a)} is compared with {describe(b)} as a whole", "compare them key by key")


def _require_no_own_equality(*values: Value) -> None:
    """Raise Unsupported if `==` runs code of the model or of NumPy for a value, even where the answer seems plain."""
    for value in values:
        is_own = isinstance(value, SymTuple) and isinstance(value.kind.__eq__, FunctionType)
        if is_array(value) or (is_own and not has_generated_equality(value.kind)):
            what = f"{describe(value)}, which has __eq__, is compared with a value of another type"
            raise Unsupported(what, "write `is None`, or compare values of one type")


def _sequences_equal(a: Value, b: Value) -> Term | None:
    """Return the formula `a == b` for sequences or records whose items can be paired; None for other values."""
    if is_padded(a) and is_padded(b):
        return equal(tuple_of(*unpad(a)), tuple_of(*unpad(b)))
    if is_a(a, tuple, list) and is_a(b, a.kind) and SymTuple(a.kind, ()) in (a, b):  # the other must be empty too
        return smt.not_(smt.or_(to_bool(a), to_bool(b)))
    are_tuples = isinstance(a, SymTuple) and isinstance(b, SymTuple)
    if are_tuples and (a.kind is b.kind or (issubclass(a.kind, tuple) and issubclass(b.kind, tuple))):
        if len(a.items) == len(b.items):
            return smt.and_(*map(equal, a.items, b.items))
        for x, y in zip(a.items, b.items, strict=False):  # Python compares the items of tuples before their lengths
            _require_no_own_equality(*components(x), *components(y))
        return FALSE
    if is_vector(a) and is_vector(b) and a.kind is b.kind is not object:
        p = smt.fresh(PROCESS)
        return smt.forall([p], equal(a.at(p), b.at(p)))
    return None


def compares_fields(record: SymTuple) -> bool:
    """Return whether two records of this class are equal exactly if all their attributes are."""
    kind = record.kind
    if issubclass(kind, tuple | list | KeyedRecord) or kind.__module__.startswith("precede.checker."):
        return True
    declared = declared_fields(kind)  # the record may have no further attribute
    return has_generated_equality(kind) and len(declared) == len(record.items) and all(x.in_equality for x in declared)


def merge(test: Term, a: Value, b: Value) -> Value:
    """Return the value `a if test else b`."""
    if test.op == "const" or a is b or (isinstance(a, str | Untracked) and a == b):
        return b if test is FALSE else a
    if unreadable := next((x for x in (a, b) if isinstance(x, Unreadable)), None):
        is_known = all(map(origins_of, (a, b)))
        return Unreadable(unreadable.error, _merge_origins(test, a, b) if is_known else ())
    found = _merge_contents(test, a, b)
    if isinstance(found, Maybe) or not (isinstance(found, SymCollection) or origins_of(a) or origins_of(b)):
        return found
    defaults = {getattr(x, "default", None) for x in (a, b)}
    if len(defaults) > 1:
        raise Unsupported(f"a value is {describe(a)} in one case and {describe(b)} in another", "give it one type")
    return with_origins(found, _merge_origins(test, a, b) if origins_of(a) or origins_of(b) else (), *defaults)


def _merge_origins(test: Term, a: Value, b: Value) -> tuple[Origin, ...]:
    """Return the origins of `a if test else b`, with one case for each site."""
    # A value without origins is a new object. A site that only one side has gets the test FALSE on the other.
    yes, no = ({x.site: x for x in origins_of(value) or [Origin(TRUE, None, None)]} for value in (a, b))
    found = []
    for site in yes | no:
        x, y = (cases[site] if site in cases else (yes | no)[site]._replace(test=FALSE) for cases in (yes, no))
        is_known = x.indexes is not None and y.indexes is not None
        at = tuple(smt.ite(test, i, j) for i, j in zip(x.indexes or (), y.indexes or (), strict=False))
        found.append(Origin(smt.ite(test, x.test, y.test), site, at if is_known else None))
    return tuple(found)


def _merge_contents(test: Term, a: Value, b: Value) -> Value:
    """Return the value `a if test else b`, without its origins and its default."""
    if _is_optional(a) or _is_optional(b):
        (has_a, a), (has_b, b) = split_optional(a), split_optional(b)
        return Maybe(smt.ite(test, has_a, has_b), b if a is None else a if b is None else merge(test, a, b))
    if isinstance(a, Term) and isinstance(b, Term) and a.sort == b.sort:
        return smt.ite(test, a, b)
    if isinstance(a, str | SymString) and isinstance(b, str | SymString):
        return merge_strings(test, a, b)
    if all(type(x) in (str, FormattedString) for x in (a, b)):
        return FormattedString()
    counts = [x.fields for x in (a, b) if isinstance(x, Untracked) and x.kind is int]
    if counts and len(counts) + sum(isinstance(x, Term) for x in (a, b)) == 2:
        magnitudes.recorded.note_stored(magnitudes.UNTRACKED, a, b)
        return Untracked(int, frozenset().union(*counts))
    if (merged := _merge_item_by_item(test, a, b)) is not None:
        return merged
    if (groups := _as_groups(a, b)) and a.kind is b.kind:
        return group_members(smt.ite(test, *groups), a.kind)
    plain = (tuple, list, *SETS)
    if (is_a(a, *plain) and is_a(b, *plain)) or (is_a(a, dict, deque) and is_a(b, a.kind)):
        return _merge_as_union(test, a, b)
    what = f"a value is {describe(a)} in one case and {describe(b)} in another"
    raise Unsupported(what, "give it one type, such as a number")


def _merge_item_by_item(test: Term, a: Value, b: Value) -> Value:
    """Merge two values of one class and length; return None for others."""
    if isinstance(a, SymTuple) and isinstance(b, SymTuple) and a.kind is b.kind and len(a.items) == len(b.items):
        # The packets of two cases stay apart: one may be a copy and the other a signal, or a signal of another kind.
        if a.items and is_a(a, tuple, list) and all(is_a(x, Packet, Signal) for x in a.items):
            return None
        return SymTuple(a.kind, tuple(merge(test, x, y) for x, y in zip(a.items, b.items, strict=True)))
    if is_vector(a) and is_vector(b) and a.kind is b.kind:
        return vector(a.kind, lambda p: merge(test, a.at(p), b.at(p)))
    if is_padded(a) and is_padded(b) and a.kind is b.kind:
        return pad(*(merge(test, x, y) for x, y in zip(unpad(a), unpad(b), strict=True)))
    return None


def _merge_as_union(test: Term, a: Value, b: Value) -> SymCollection:
    """Merge two collections into one that has the items of a if the test holds, and else those of b."""
    union = (*filter_branches(a, lambda _: test), *filter_branches(b, lambda _: smt.not_(test)))
    if a.kind is not b.kind:
        as_set = all(x.kind in SETS or (isinstance(x, SymTuple) and not x.items) for x in (a, b))
        return SymCollection(Mixed, union, iterates_as_set=as_set)
    ascending = all(x.ascending if isinstance(x, SymCollection) else not x.items for x in (a, b))
    is_heap = any(getattr(x, "is_heap", False) for x in (a, b))
    is_heap = is_heap and all(getattr(x, "is_heap", False) or not any(branches(x)) for x in (a, b))
    return SymCollection(a.kind, union, ordered=is_ordered(a) and is_ordered(b), ascending=ascending, is_heap=is_heap)


class Keys:
    """The `kind` of the keys of a dict, which the set operators accept."""


class Mixed:
    """The `kind` of a collection whose class depends on a condition. It can be searched, or converted to a set."""


def find_by_key(collection: Value, test: Callable[[Value], Term]) -> list[tuple[Term, Value]]:
    """Return for each branch the formula "an item's key satisfies the test", and that item."""
    found = []
    for bound, condition, item, _ in filter_branches(collection, test):
        # The test fixes variables of the branch, as `k == sender` fixes k. The item must need no others.
        solution, rest = smt.solve(bound, condition)
        item, unsolved = substitute(item, solution), [v for v in bound if v not in solution]
        if any(v in term.free for term in terms_of(item) for v in unsolved):
            raise Unsupported("an entry is not determined by its key", "use a process, or (sender, number), as the key")
        found.append((smt.exists(unsolved, rest), forget_indexes(item, unsolved)))
    return found


def forget_indexes(value: Value, variables: Sequence[Term]) -> Value:
    """Return the value without these variables in its origins. Its contents must not mention them."""
    if isinstance(value, Maybe):
        return Maybe(value.test, forget_indexes(value.value, variables))
    if not variables or not isinstance(value, SymTuple | SymCollection | Unreadable):
        return value
    origins = value.origins
    if any(x in term.free for one in origins for term in (one.test, *(one.indexes or ())) for x in variables):
        origins = tuple(Origin(TRUE, one.site, None) for one in origins)
    if isinstance(value, SymTuple):
        value = SymTuple(value.kind, tuple(forget_indexes(item, variables) for item in value.items))
    elif isinstance(value, SymCollection):
        found = tuple(b._replace(item=forget_indexes(b.item, variables)) for b in value.branches)
        value = with_default(replace(value, branches=found), value.default)
    return with_origins(value, origins)


def merge_cases(cases: list[tuple[Term, Value]]) -> Value:
    """Return the value of the first case whose test holds, or else that of the last."""
    *earlier, (_, value) = cases
    for test, other in reversed(earlier):
        value = merge(test, other, value)
    return value


def has_several(found: Sequence[Branch]) -> Term:
    """Return the formula "the branches yield at least two items, equal or not"."""
    cases = [smt.and_(smt.exists(a.bound, a.test), smt.exists(b.bound, b.test)) for a, b in combinations(found, 2)]
    for a in found:
        b = a.freshen()
        cases.append(smt.exists(a.bound + b.bound, smt.and_(a.test, b.test, smt.not_(smt.all_equal(a.bound, b.bound)))))
    return smt.or_(*cases)
