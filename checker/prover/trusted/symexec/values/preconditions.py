"""Checks that refuse code in which a built-in operation would raise an error, or would confuse two types.

Python raises errors where a formula has a value, as when it hashes a list or sorts None among numbers. The functions
`require_...` raise Unsupported for such values, and `sortable_condition` gives a formula that the proof must establish.

The formulas also know values only up to `==`. Python knows more: `1 == True`, yet `{1} | {True}` keeps just one of the
two, and later code can tell which. Such values are called *confusable*.
"""

from itertools import combinations_with_replacement, compress, product
from types import FunctionType
from typing import Any

from precede.checker.core.code.classes import is_generated
from precede.checker.core.code.declared_fields import declared_fields, has_generated_order, is_frozen
from precede.models import Model
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from .formulas import require_harmless_equality
from .representation import SETS, SymCollection, SymTuple, Transient, Value, all_parts, tuple_of
from .scopes import Closure, OneShotIterator
from .strings import EnumWord, SymString, possible_words

_UNKNOWN_DEPTH = 99
"""Unknown contents count as mutable, at a depth beyond that of any real value."""


def is_string(value: Value) -> bool:
    """Return whether the value is always a `str`. Members of Enums are represented as strings too, and do not count."""
    if isinstance(value, str | SymString):
        return not any(isinstance(word, EnumWord) for word in possible_words(value))
    return isinstance(value, sym.FormattedString)


def is_data(part: Value) -> bool:
    """Return whether this part of a value is None, a number, a string, a struct or a collection with items of its own.

    A view such as `d.keys()` is none: it follows its dict, and neither Python nor precede can copy it.
    """
    if isinstance(part, SymCollection):
        return part.kind in (range, sym.Mixed, *sym.SEQUENCES, *SETS, *sym.MUTABLE_COLLECTIONS)
    if isinstance(part, SymTuple):
        return part.kind not in (sym.ITERABLE_ONLY, sym.Keys)
    return part is None or isinstance(part, Term | sym.Maybe | str | SymString)


def require_data(value: Value, use: str) -> None:
    """Raise Unsupported if the value has a part whose operators are unknown. `use` is a word like "hashed"."""
    for part in all_parts(value):
        if not is_data(part) and not isinstance(part, SymTuple | SymCollection):  # the operators of views are known
            raise unsupported_part(part, use)


def unsupported_part(part: Value, use: str) -> Unsupported:
    """Return the error for a part of a value that is no data. `use` is a word like "copied"."""
    if isinstance(part, SymTuple | SymCollection):
        return Unsupported(f"the keys, values or items of a dict are {use}")
    if isinstance(part, Model):
        return Unsupported(f"the model itself is {use}")
    return Unsupported(f"{sym.describe(part)} is {use}")


def require_hashable(value: Value) -> None:
    """Raise Unsupported unless the value can be an item of a set or the key of a dict."""
    require_data(value, "hashed")
    if mutable_depth(value):
        raise Unsupported(f"{sym.describe(value)} is hashed, and is or contains a list, set or dict")
    for part in all_parts(value):
        if isinstance(part, SymTuple) and not all(field.in_equality for field in declared_fields(part.kind)):
            raise Unsupported(f"{sym.describe(part)} is hashed, and == ignores one of its fields")
        if isinstance(part, SymTuple) and is_frozen(part.kind) and not has_generated_hash(part.kind):
            raise Unsupported(f"{sym.describe(part)} is hashed, but not by its fields")


def has_generated_hash(kind: type) -> bool:
    """Return whether the class hashes its fields, by the `__hash__` that dataclasses or attrs has generated."""
    return isinstance(kind.__hash__, FunctionType) and is_generated(kind, "__hash__")


def require_eager(value: Value) -> None:
    """Raise Unsupported if a collection holds an iterator or a local function: these read variables at a later time."""
    for part in all_parts(value) if isinstance(value, SymTuple | SymCollection) else ():
        if isinstance(part, OneShotIterator | Closure):
            raise Unsupported(f"{part.noun} is kept in a collection")


def are_confusable(a: Value, b: Value) -> bool:
    """Return whether the values may be equal though their types differ, as 1 and True, or two named tuples."""
    a, b = sym.without_none(a), sym.without_none(b)
    if isinstance(a, Term) and isinstance(b, Term):
        return a.sort != b.sort
    if not all(isinstance(x, SymTuple | SymCollection) for x in (a, b)) or _family(a) is not _family(b):
        return False
    if isinstance(a, SymTuple) and isinstance(b, SymTuple):
        return len(a.items) == len(b.items) and (a.kind is not b.kind or any(map(are_confusable, a.items, b.items)))
    pairs = product(sym.direct_parts(a), sym.direct_parts(b))
    return a.kind is not b.kind or any(are_confusable(x, y) for x, y in pairs)


def _family(value: SymTuple | SymCollection) -> Any:
    """Return the class within which values can be equal: tuple for any named tuple, set for a frozenset."""
    if issubclass(value.kind, tuple):
        return tuple
    return set if value.kind in SETS else value.kind


def require_one_type(a: SymCollection, b: SymCollection) -> None:
    """Raise Unsupported if it matters which of two equal items of these collections Python keeps."""
    for x, y in product(sym.direct_parts(a), sym.direct_parts(b)):
        if are_confusable(x, y):
            raise Unsupported(f"{sym.describe(x)} may replace an equal value of another type")


def sortable_condition(items: Value) -> Term:
    """Return a condition under which comparing any two items of the collection with `<` raises no error.

    The condition covers all pairs, since it is not known which ones a sort compares. For `(t, packet)` with packets
    that have no order, it says that two items with the same t have equal packets.
    """
    branches = list(items.branches if isinstance(items, SymCollection) else sym.branches(items))
    conditions = []
    for i, j in combinations_with_replacement(range(len(branches)), 2):
        # Two arbitrary items, with separate variables. Within one branch, an item is not compared with itself.
        a, b = branches[i].freshen(), branches[j].freshen()
        is_pair = smt.and_(a.test, b.test, smt.not_(smt.all_equal(a.bound, b.bound)) if i == j else smt.TRUE)
        conditions.append(smt.forall(a.bound + b.bound, smt.implies(is_pair, _orderable(a.item, b.item))))
    return smt.and_(*conditions)


def _orderable(a: Value, b: Value) -> Term:
    """Return a condition under which `a < b` raises no error."""
    if isinstance(a, sym.Maybe) or isinstance(b, sym.Maybe):
        (has_a, a), (has_b, b) = sym.split_optional(a), sym.split_optional(b)
        return smt.and_(has_a, has_b, _orderable(a, b))
    if not (isinstance(a, SymTuple | SymCollection) and isinstance(b, SymTuple | SymCollection)):
        return smt.constant((isinstance(a, Term) and isinstance(b, Term)) or (is_string(a) and is_string(b)))
    family = _family(a)
    has_order = family in (tuple, list, set) or has_generated_order(family)
    if family is not _family(b) or not has_order:
        return smt.FALSE
    # `<` on sets tests for a subset, and never fails.
    if family is set:
        return smt.TRUE
    if isinstance(a, SymTuple) and isinstance(b, SymTuple):
        # Build the condition from the last pair of items to the first.
        rest = smt.TRUE
        for x, y in reversed(list(zip(order_key(a).items, order_key(b).items, strict=False))):
            rest = _at_first_difference(x, y, rest)
        return rest
    # The lengths are unknown, so any item of a may be compared with any item of b.
    may_raise = sym.any_item(a, lambda x: sym.any_item(b, lambda y: smt.not_(_at_first_difference(x, y, smt.TRUE))))
    return smt.not_(may_raise)


def order_key(value: Value) -> Value:
    """Return what `<` compares: for a struct with `order=True` the tuple of its ordering fields, else the value."""
    if not isinstance(value, SymTuple) or not has_generated_order(value.kind):
        return value
    return tuple_of(*compress(value.items, (field.in_order for field in declared_fields(value.kind))))


def _at_first_difference(x: Value, y: Value, if_equal: Term) -> Term:
    """Return a condition under which `<` raises no error for two sequences whose next items are x and y.

    Python orders sequences by their first unequal items. So if x == y the condition is `if_equal`, that for the later
    items, and otherwise it is that for `x < y`.
    """
    if_unequal = _orderable(x, y)
    if if_unequal is not if_equal:
        return smt.ite(sym.equal(x, y), if_equal, if_unequal)
    # Both cases have the same condition, so `x == y` needs no formula. Python still evaluates it.
    if if_unequal is not smt.FALSE:
        require_harmless_equality(x, y)
    return if_equal


def mutable_depth(value: Value) -> int:
    """Return the deepest nesting level at which the value is mutable; 0 for an immutable value.

    It is 0 for `(1, 2)`, 1 for `[1, 2]`, and 2 for `([1], 2)`.
    """
    if isinstance(value, sym.Maybe):
        return mutable_depth(value.value)
    if not isinstance(value, SymTuple | SymCollection):
        return _UNKNOWN_DEPTH if isinstance(value, Transient | sym.TruthOnly | sym.Unreadable) else 0
    parts = sym.direct_parts(value)
    inner = max(map(mutable_depth, map(sym.value_of, parts) if value.kind is dict else parts), default=0)
    # The views of a dict, and a collection whose class depends on a condition, may be mutable too.
    may_change = sym.is_mutable(value) or value.kind in (sym.ITERABLE_ONLY, sym.Keys, sym.Mixed)
    return inner + 1 if inner or may_change else 0
