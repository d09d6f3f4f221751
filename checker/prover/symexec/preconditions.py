"""Type checks on symbolic operands. They reject uses in which a built-in operation would raise or confuse two types."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import combinations_with_replacement, product
from typing import Any

from ..smt import terms as t
from ..smt.terms import Term
from . import values as v
from .scopes import Closure, OneShotIterator, mutable_depth
from .strings import EnumWord, SymString, possible_words
from .values import SETS, SymCollection, SymTuple, Unsupported, Value


def components(value: Value) -> Iterator[Value]:
    """Yield the value and all values inside it."""
    yield value
    for part in _children(value):
        yield from components(part)


def _children(value: Value) -> tuple[Value, ...]:
    if isinstance(value, SymCollection):
        return tuple(branch.item for branch in value.branches)
    return value.items if isinstance(value, SymTuple) else (value.value,) if isinstance(value, v.Maybe) else ()


def is_string(value: Value) -> bool:
    """Return whether the value is always a `str`."""
    if isinstance(value, str | SymString):
        return not any(isinstance(word, EnumWord) for word in possible_words(value))
    return isinstance(value, v.FormattedString)


def require_data(value: Value, use: str) -> None:
    """Raise Unsupported if the value contains an object whose operators are unknown. `use` is a participle."""
    for part in components(value):
        if not (part is None or isinstance(part, Term | SymTuple | SymCollection | v.Maybe | str | SymString)):
            raise Unsupported(f"{v.describe(part)} is {use}", "use numbers, strings, tuples and sets")


def require_hashable(value: Value) -> None:
    """Raise Unsupported unless the value can be an item of a set or the key of a dict."""
    require_data(value, "hashed")
    if mutable_depth(value):
        raise Unsupported(
            f"{v.describe(value)} is hashed, and is or contains a list, set or dict", "use tuples and frozensets"
        )


def require_eager(value: Value) -> None:
    """Raise Unsupported if a collection holds an iterator or a local function: these read variables at a later time."""
    for part in components(value) if isinstance(value, SymTuple | SymCollection) else ():
        if isinstance(part, OneShotIterator | Closure):
            raise Unsupported(f"{part.noun} is kept in a collection", "keep numbers, tuples and sets there")


def are_confusable(a: Value, b: Value) -> bool:
    """Return whether the values may be equal though their types differ, as 1 and True, or two named tuples."""
    a, b = (x.value if isinstance(x, v.Maybe) else x for x in (a, b))
    if isinstance(a, Term) and isinstance(b, Term):
        return a.sort != b.sort
    if not (isinstance(a, SymTuple | SymCollection) and isinstance(b, SymTuple | SymCollection)) or _family(
        a
    ) is not _family(b):
        return False
    if isinstance(a, SymTuple) and isinstance(b, SymTuple):
        return len(a.items) == len(b.items) and (a.kind is not b.kind or any(map(are_confusable, a.items, b.items)))
    return a.kind is not b.kind or any(are_confusable(x, y) for x, y in product(_children(a), _children(b)))


def _family(value: SymTuple | SymCollection) -> Any:
    return tuple if issubclass(value.kind, tuple) else set if value.kind in SETS else value.kind


def require_one_type(a: SymCollection, b: SymCollection) -> None:
    """Raise Unsupported if it matters which of two equal items of these collections Python keeps."""
    for x, y in product(_children(a), _children(b)):
        if are_confusable(x, y):
            raise Unsupported(
                f"{v.describe(x)} may replace an equal value of another type", "give all items or keys one type"
            )


def sortable_condition(items: Value) -> Term:
    """Return a condition under which comparing any two items of the collection with `<` raises no error."""
    found = list(items.branches if isinstance(items, SymCollection) else v.branches(items))
    conditions = []
    for i, j in combinations_with_replacement(range(len(found)), 2):
        a, b = found[i].freshen(), found[j].freshen()
        two = t.and_(a.test, b.test, t.not_(t.all_equal(a.bound, b.bound)) if i == j else t.TRUE)
        conditions.append(t.forall(a.bound + b.bound, t.implies(two, _orderable(a.item, b.item))))
    return t.and_(*conditions)


def _orderable(a: Value, b: Value) -> Term:
    """Return a condition under which `a < b` raises no error."""
    if isinstance(a, v.Maybe) or isinstance(b, v.Maybe):
        (has_a, a), (has_b, b) = v.split_optional(a), v.split_optional(b)
        return t.and_(has_a, has_b, _orderable(a, b))
    if not (isinstance(a, SymTuple | SymCollection) and isinstance(b, SymTuple | SymCollection)):
        return t.constant((isinstance(a, Term) and isinstance(b, Term)) or (is_string(a) and is_string(b)))
    family = _family(a)
    has_order = family in (tuple, list, set) or getattr(getattr(family, "__dataclass_params__", None), "order", False)
    if family is not _family(b) or not has_order:
        return t.FALSE
    if family is set:
        return t.TRUE
    if isinstance(a, SymTuple) and isinstance(b, SymTuple):
        rest = t.TRUE
        for x, y in reversed(list(zip(a.items, b.items, strict=False))):
            rest = _at_first_difference(x, y, rest)
        return rest
    return t.not_(v.any_item(a, lambda x: v.any_item(b, lambda y: t.not_(_at_first_difference(x, y, t.TRUE)))))


def _at_first_difference(x: Value, y: Value, rest: Term) -> Term:
    """Python orders two sequences by their first unequal items; `rest` is the condition for those after x and y."""
    here = _orderable(x, y)
    return rest if here is rest else t.ite(v.equal(x, y), rest, here)
