"""Turns questions about symbolic values into formulas: membership, inclusion, truthiness and equality.

A question about a collection becomes a formula with quantifiers. For `S = {V[p] for p in processes if ready[p]}`:

    y in S      exists p: ready(p) and V(p) == y
    bool(S)     exists p: ready(p)
    S == T      every item of S is in T, and every item of T is in S

Each formula is exact. Where Python's answer depends on something that the values do not record, such as the identity of
objects, Unsupported is raised.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import combinations, compress, product
from types import FunctionType

from precede.checker.core.code.declared_fields import declared_fields, has_generated_equality
from precede.checker.core.code.provenance import find_module
from ...smt import terms as smt
from ...smt.terms import BOOL, FALSE, MEMBER, PROCESS, TRUE, Term, group
from ..context import active_translation
from ..errors import Unsupported
from . import representation as sym
from .representation import SETS, Branch, KeyedStruct, Maybe, Opaque, SymCollection, SymTuple, TruthOnly, Value, is_a
from .strings import EnumWord, SymString, mixed_enum_error, possible_words, strings_equal


def branches(value: Value) -> Iterator[Branch]:
    """Yield the branches of a collection, with fresh variables."""
    if sym.is_sequence(value):
        return (Branch.single(item) for item in value.items)
    if isinstance(value, SymCollection):
        return (branch.freshen() for branch in value.branches if branch.test is not FALSE)
    raise Unsupported(f"{sym.describe(value)} is used as a collection")


def unordered_branches(value: Value) -> tuple[Branch, ...]:
    """Return the branches of a collection without `ahead`, the predicate that says which of two items comes first."""
    return tuple(branch._replace(ahead=None) for branch in branches(value))


def is_heap_or_empty(value: Value) -> bool:
    """Return whether a collection is a list that `heapq` has arranged, or evidently has no item."""
    return getattr(value, "is_heap", False) or not any(branches(value))


def filter_branches(value: Value, keep: Callable[[Value], Term]) -> tuple[Branch, ...]:
    """Return the branches of a collection, restricted to the items that satisfy a test."""
    narrowed = (branch._replace(test=smt.and_(branch.test, keep(branch.item))) for branch in branches(value))
    return tuple(branch for branch in narrowed if branch.test is not FALSE)


def drop_branches(value: Value, drop: Callable[[Value], Term]) -> tuple[Branch, ...]:
    """Return the branches of a collection, without the items that satisfy a test."""
    return filter_branches(value, lambda item: smt.not_(drop(item)))


def any_item(value: Value, test: Callable[[Value], Term]) -> Term:
    """Return the formula "some item of the collection satisfies the test"."""
    return has_any(filter_branches(value, test))


def has_any(branches: Iterable[Branch]) -> Term:
    """Return the formula "one of these branches has an item"."""
    return smt.or_(*(smt.exists(branch.bound, branch.test) for branch in branches))


def contains(value: Value, item: Value) -> Term:
    """Return the formula `item in value`."""
    return any_item(value, lambda other: equal(sym.key_of(other) if value.kind is dict else other, item))


def subset(a: Value, b: Value) -> Term:
    """Return the formula "every item of a is an item of b"."""
    return smt.not_(any_item(a, lambda item: smt.not_(any_item(b, lambda other: equal(other, item)))))


def has_several(found: Sequence[Branch]) -> Term:
    """Return the formula "the branches yield at least two items, equal or not".

    Either two different branches each have an item, or one branch has items at two values of its variables.
    """
    cases = [smt.and_(smt.exists(a.bound, a.test), smt.exists(b.bound, b.test)) for a, b in combinations(found, 2)]
    for a in found:
        b = a.freshen()
        cases.append(smt.exists(a.bound + b.bound, smt.and_(a.test, b.test, smt.not_(smt.all_equal(a.bound, b.bound)))))
    return smt.or_(*cases)


def find_by_key(collection: Value, test: Callable[[Value], Term]) -> list[tuple[Term, Value]]:
    """Return for each branch the formula "an item's key satisfies the test", and that item.

    For the dict `{p: V(p) for p if has(p)}` and the test "the key is k", the result is `[(has(k), (k, V(k)))]`.
    """
    cases = []
    for branch in filter_branches(collection, test):
        # The test fixes variables of the branch, as `k == sender` fixes k. The item must need no others.
        unsolved, condition, item, _ = branch.eliminate_determined()
        if any(x in term.free for term in sym.terms_of(item) for x in unsolved):
            raise Unsupported("an entry is not determined by its key")
        # If the item is a mutable object, its identity may still mention those variables. It becomes unknown.
        cases.append((smt.exists(unsolved, condition), sym.forget_indexes(item, unsolved)))
    return cases


def to_int(value: Value) -> Term:
    """Convert the value to an integer term; True is 1."""
    if not isinstance(value, Term):
        raise Unsupported(f"{sym.describe(value)} is used as a number")
    return smt.ite(value, smt.ONE, smt.ZERO) if value.sort == BOOL else value


def to_bool(value: Value) -> Term:
    """Return the formula `bool(value)`."""
    if isinstance(value, Term):
        return value if value.sort == BOOL else smt.not_(smt.eq(value, smt.ZERO))
    if isinstance(value, TruthOnly):
        return value.test
    if isinstance(value, Maybe):
        return smt.and_(value.test, to_bool(value.value))
    if isinstance(value, SymTuple) and not sym.is_sequence(value):
        # An object's own method would decide. That can be called only in a test, and not from here.
        for method in ("__bool__", "__len__"):
            if hasattr(value.kind, method):
                raise Unsupported(f"{sym.describe(value)}, which has {method}, is used as a truth value outside a test")
        return TRUE
    if sym.is_array(value):
        raise Unsupported("an array is used as a truth value")
    # Merely reading a defaultdict adds keys, which the formulas do not record. (`default` is set for a Counter too.)
    if isinstance(value, SymCollection) and value.default and value.default.kind is defaultdict:
        raise Unsupported("a defaultdict is tested for being empty")
    if value is None or isinstance(value, str | SymString):  # None is false, like the empty string
        return smt.not_(strings_equal(value or "", ""))
    return any_item(value, lambda item: TRUE)


def split_optional(value: Value) -> tuple[Term, Value]:
    """Return the formula "the value is not None", and the value in that case."""
    if isinstance(value, Opaque):
        raise Unsupported(f"{sym.describe(value)} is compared with None")
    if isinstance(value, TruthOnly):
        raise Unsupported("a value of varying type is compared with None")
    return (value.test, value.value) if isinstance(value, Maybe) else (smt.constant(value is not None), value)


def is_optional(value: Value) -> bool:
    """Return whether the value is None, or may be."""
    return value is None or isinstance(value, Maybe)


def as_groups(a: Value, b: Value) -> list[Term]:
    """Convert two sets of processes to groups if one of them already comes from a group; else return an empty list.

    Sets that are merged or compared as groups need only an `ite` or an `==` of two terms.
    """
    if not (sym.is_process_set(a) and sym.is_process_set(b)):
        return []
    if not any(branch.test.applies(MEMBER) for branch in a.branches + b.branches):
        return []
    p = smt.fresh(PROCESS)
    return [group(p, contains(processes, smt.RANK(p))) for processes in (a, b)]


def equal(a: Value, b: Value) -> Term:
    """Return the formula `a == b`."""
    if is_optional(a) or is_optional(b):
        return _optionals_equal(a, b)
    if isinstance(a, Term) and isinstance(b, Term):
        return smt.eq(a, b) if a.sort == b.sort else smt.eq(to_int(a), to_int(b))
    if isinstance(a, str | SymString) and isinstance(b, str | SymString):
        return strings_equal(a, b)
    _require_plain_equality(a, b)
    for string, other in ((a, b), (b, a)):
        if isinstance(string, str | SymString) and isinstance(other, Term | SymTuple | SymCollection):
            for word in possible_words(string) if isinstance(other, Term) else ():
                if isinstance(word, EnumWord) and isinstance(word.member, int):  # an IntEnum can equal a number
                    raise mixed_enum_error(word.member)
            return FALSE  # a string never equals a number or a collection
    if (formula := _sequences_equal(a, b)) is not None:
        return formula
    if groups := as_groups(a, b):
        return smt.eq(*groups)
    if (is_a(a, *SETS) and is_a(b, *SETS)) or (is_a(a, dict) and is_a(b, dict)):
        return smt.and_(subset(a, b), subset(b, a))
    raise Unsupported(f"{sym.describe(a)} is compared with {sym.describe(b)}")


def _optionals_equal(a: Value, b: Value) -> Term:
    """Return the formula `a == b` where a side may be None: both have equal values, or both are None."""
    (has_a, a), (has_b, b) = split_optional(a), split_optional(b)
    if a is None or b is None:
        _require_no_own_equality(a, b)
        both = FALSE
    else:
        both = smt.and_(has_a, has_b, equal(a, b))
    return smt.or_(both, smt.and_(smt.not_(has_a), smt.not_(has_b)))


def _require_plain_equality(a: Value, b: Value) -> None:
    """Raise Unsupported if `==` depends on more than the formulas know: on identity, or on keys that were only read.

    Reading a missing key of a defaultdict inserts it, and `==` on two OrderedDicts compares their order. The formula
    for `==` covers neither.
    """
    if any(isinstance(x, SymTuple) and not compares_fields(x) for x in (a, b)):
        raise Unsupported(f"{sym.describe(a)} is compared with {sym.describe(b)} by identity or by __eq__")
    if sym.is_array(a) or sym.is_array(b):
        raise Unsupported("an array is compared as a part of another value")
    # The two classes of structs would count as different, although Python compares their items.
    if all(isinstance(x, SymTuple) for x in (a, b)) and sym.is_frozen_dict(a) != sym.is_frozen_dict(b):
        raise Unsupported(f"{sym.describe(a)} is compared with {sym.describe(b)} as a whole")
    # An OrderedDict is represented as a plain dict, so in a model that creates one, any dict may be one.
    may_be_ordered = active_translation().uses_ordered_dicts and is_a(a, dict) and is_a(b, dict)
    if may_be_ordered or any(isinstance(x, SymCollection) and x.default not in (None, sym.FROZEN) for x in (a, b)):
        raise Unsupported(f"{sym.describe(a)} is compared with {sym.describe(b)} as a whole")


def _require_no_own_equality(*values: Value) -> None:
    """Raise Unsupported if `==` runs code of the model or of NumPy for a value, even where the answer seems plain."""
    for value in values:
        is_own = isinstance(value, SymTuple) and isinstance(value.kind.__eq__, FunctionType)
        if sym.is_array(value) or (is_own and not has_generated_equality(value.kind)):
            raise Unsupported(f"{sym.describe(value)}, which has __eq__, is compared with a value of another type")


def require_harmless_equality(a: Value, b: Value) -> None:
    """Raise Unsupported if `a == b` may raise an error or run code of the model, where its result is not needed."""
    _require_no_own_equality(*_compared_parts(a), *_compared_parts(b))
    if active_translation().uses_arrays:
        _require_no_broadcast(a, b)


def _compared_parts(value: Value) -> Iterator[Value]:
    """Yield the value, and all values inside it at which `==` may look."""
    yield value
    for part in _compared_items(value):
        yield from _compared_parts(part)


def _compared_items(value: Value) -> list[Value]:
    """Return the items or fields of a value, without the fields that a generated `==` ignores."""
    if isinstance(value, SymTuple) and (declared := declared_fields(value.kind)):
        return list(compress(value.items, (field.in_equality for field in declared)))
    return list(sym.direct_parts(value))


def _require_no_broadcast(a: Value, b: Value) -> None:
    """Raise Unsupported if `a == b` may compare a number with a collection. NumPy's numbers then give an array."""
    a, b = sym.without_none(a), sym.without_none(b)
    collections = [x for x in (a, b) if isinstance(x, SymTuple | SymCollection)]
    if collections and (isinstance(a, Term) or isinstance(b, Term)):
        raise Unsupported(f"a number, which may be NumPy's, is compared with {sym.describe(collections[0])}")
    if len({x.kind for x in collections}) > 1 and any(issubclass(x.kind, KeyedStruct) for x in collections):
        raise Unsupported("dicts with different keys are compared, and may hold NumPy's numbers")
    items = _compared_items(a), _compared_items(b)
    is_paired = isinstance(a, SymTuple) and isinstance(b, SymTuple)
    for x, y in zip(*items, strict=False) if is_paired else product(*items):
        _require_no_broadcast(x, y)


def _sequences_equal(a: Value, b: Value) -> Term | None:
    """Return the formula `a == b` for sequences or structs whose items can be paired; None for other values."""
    if sym.is_padded(a) and sym.is_padded(b):  # compare the pairs (first item, vector of the others)
        return equal(sym.tuple_of(*sym.unpad(a)), sym.tuple_of(*sym.unpad(b)))
    if is_a(a, tuple, list) and is_a(b, a.kind) and SymTuple(a.kind, ()) in (a, b):  # the other must be empty too
        return smt.not_(smt.or_(to_bool(a), to_bool(b)))
    are_tuples = isinstance(a, SymTuple) and isinstance(b, SymTuple)
    if are_tuples and (a.kind is b.kind or (issubclass(a.kind, tuple) and issubclass(b.kind, tuple))):
        if len(a.items) == len(b.items):
            return smt.and_(*map(equal, a.items, b.items))
        for x, y in zip(a.items, b.items, strict=False):  # Python compares the items of tuples before their lengths
            require_harmless_equality(x, y)
        return FALSE
    if sym.is_vector(a) and sym.is_vector(b) and a.kind is b.kind and a.kind is not sym.ITERABLE_ONLY:
        p = smt.fresh(PROCESS)
        return smt.forall([p], equal(a.at(p), b.at(p)))
    return None


def compares_fields(record: SymTuple) -> bool:
    """Return whether two objects of the struct's class are equal exactly if all their attributes are."""
    kind = record.kind
    # The checker's own classes are trusted to compare all their fields.
    if issubclass(kind, tuple | list | KeyedStruct) or find_module(kind).startswith("precede.checker."):
        return True
    declared = declared_fields(kind)  # the struct may have no further attribute
    return has_generated_equality(kind) and len(declared) == len(record.items) and all(x.in_equality for x in declared)
