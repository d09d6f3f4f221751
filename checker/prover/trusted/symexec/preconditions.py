"""Checks that reject code in which a built-in operation would raise an error or confuse two types.

The formulas know values only up to `==`. Python knows more: `1 == True`, yet `{1} | {True}` keeps just one of the two,
and later code can tell which. Such values are called *confusable*. Python also raises errors where a formula has a
value, as when it hashes a list or sorts None among numbers.

The last part of the module is about `functools.cache` and `lru_cache`. The interpreter executes the code of a cached
function. That is exact only if the cache holds no stale result, and cannot take one argument for a confusable one.

The values are symbolic: an SMT `Term`, a `SymTuple` (known length), a `SymCollection` or a `Maybe` (optional).
"""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields
from itertools import combinations_with_replacement, compress, product
from types import BuiltinFunctionType, FunctionType
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from precede.checker.core.identity import is_identical
from precede.models import Model
from ..smt import terms as smt
from ..smt.terms import Term
from . import hypotheses, magnitudes
from . import values as sym
from .classes import is_generated
from .declared_fields import declared_fields, has_generated_order, is_frozen
from .scopes import Closure, OneShotIterator, mutable_depth, to_symbolic
from .values import SETS, EnumWord, SymCollection, SymString, SymTuple, Unsupported, Value, possible_words, tuple_of
from .values import components as components


def is_string(value: Value) -> bool:
    """Return whether the value is always a `str`."""
    if isinstance(value, str | SymString):
        return not any(isinstance(word, EnumWord) for word in possible_words(value))
    return isinstance(value, sym.FormattedString)


def is_number(value: Value) -> bool:
    """Return whether the value is always an `int`, also if it is untracked."""
    return isinstance(value, Term) or (isinstance(value, sym.Untracked) and value.kind is int)


def require_data(value: Value, use: str) -> None:
    """Raise Unsupported if the value has a part whose operators are unknown. `use` is a word like "hashed"."""
    for part in components(value):
        if not (
            part is None
            or (use == "copied" and (part is sym.LOGGER or isinstance(part, sym.Untracked)))
            or isinstance(part, Term | SymTuple | SymCollection | sym.Maybe | str | SymString)
        ):
            raise Unsupported(f"{sym.describe(part)} is {use}", "use numbers, strings, tuples and sets")


def require_hashable(value: Value) -> None:
    """Raise Unsupported unless the value can be an item of a set or the key of a dict."""
    require_data(value, "hashed")
    if mutable_depth(value):
        what = f"{sym.describe(value)} is hashed, and is or contains a list, set or dict"
        raise Unsupported(what, "use tuples and frozensets")
    for part in components(value):
        if isinstance(part, SymTuple) and not all(one.in_equality for one in declared_fields(part.kind)):
            raise Unsupported(f"{sym.describe(part)} is hashed, and == ignores one of its fields", "compare all fields")
        if isinstance(part, SymTuple) and is_frozen(part.kind) and not _has_generated_hash(part.kind):
            raise Unsupported(
                f"{sym.describe(part)} is hashed, but not by its fields", "leave out the option for hashing"
            )


def _has_generated_hash(kind: type) -> bool:
    return isinstance(kind.__hash__, FunctionType) and is_generated(kind, "__hash__")


def require_eager(value: Value) -> None:
    """Raise Unsupported if a collection holds an iterator or a local function: these read variables at a later time."""
    for part in components(value) if isinstance(value, SymTuple | SymCollection) else ():
        if isinstance(part, OneShotIterator | Closure):
            raise Unsupported(f"{part.noun} is kept in a collection", "keep numbers, tuples and sets there")


def are_confusable(a: Value, b: Value) -> bool:
    """Return whether the values may be equal though their types differ, as 1 and True, or two named tuples."""
    a, b = (x.value if isinstance(x, sym.Maybe) else x for x in (a, b))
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
    return tuple if issubclass(value.kind, tuple) else set if value.kind in SETS else value.kind


def require_one_type(a: SymCollection, b: SymCollection) -> None:
    """Raise Unsupported if it matters which of two equal items of these collections Python keeps."""
    for x, y in product(sym.direct_parts(a), sym.direct_parts(b)):
        if are_confusable(x, y):
            what = f"{sym.describe(x)} may replace an equal value of another type"
            raise Unsupported(what, "give all items or keys one type")


def sortable_condition(items: Value) -> Term:
    """Return a condition under which comparing any two items of the collection with `<` raises no error."""
    branches = list(items.branches if isinstance(items, SymCollection) else sym.branches(items))
    conditions = []
    for i, j in combinations_with_replacement(range(len(branches)), 2):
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
    if family is set:
        return smt.TRUE
    if isinstance(a, SymTuple) and isinstance(b, SymTuple):
        rest = smt.TRUE
        for x, y in reversed(list(zip(order_key(a).items, order_key(b).items, strict=False))):
            rest = _at_first_difference(x, y, rest)
        return rest
    may_raise = sym.any_item(a, lambda x: sym.any_item(b, lambda y: smt.not_(_at_first_difference(x, y, smt.TRUE))))
    return smt.not_(may_raise)


def order_key(value: Value) -> Value:
    """Return what `<` compares: for a record with `order=True` the tuple of its ordering fields, else the value."""
    if not isinstance(value, SymTuple) or not has_generated_order(value.kind):
        return value
    return tuple_of(*compress(value.items, (one.in_order for one in declared_fields(value.kind))))


def _at_first_difference(x: Value, y: Value, rest: Term) -> Term:
    """Python orders two sequences by their first unequal items; `rest` is the condition for those after x and y."""
    here = _orderable(x, y)
    return rest if here is rest else smt.ite(sym.equal(x, y), rest, here)


_arguments: WeakKeyDictionary[Any, dict[object, SymTuple]] = WeakKeyDictionary()
"""For each cached function, one argument list of each type signature. Like the cache, it outlives a call."""
_checked: WeakSet[Any] = WeakSet()
"""The functions whose cached results were compared with their code during this translation."""


def forget_checked_caches() -> None:
    """Have each cache checked again, since the globals that its function reads may have changed."""
    _checked.clear()
    sym.look_alikes.clear()
    hypotheses.assumed.clear()
    magnitudes.recorded.clear()


def require_cacheable(function: Any, arguments: SymTuple) -> None:
    """Raise Unsupported unless a cached function returns for these arguments what it would return without its cache."""
    for argument in arguments.items:
        if not isinstance(argument, FunctionType | BuiltinFunctionType | Model):
            require_hashable(argument)
    if function not in _checked:
        _require_cache_up_to_date(function)
        _checked.add(function)
    key = _record_key(function, arguments)
    if any(are_confusable(key, other) for other in list(_arguments[function].values())):
        raise Unsupported(f"the cache of {function.__name__} may confuse equal values of two types", "remove the cache")


def _record_key(function: Any, arguments: SymTuple) -> SymTuple:
    """Record and return the arguments as the cache compares them."""
    key = tuple_of(*(_fields_of(x) if isinstance(x, Model) else x for x in arguments.items))
    signature = tuple(getattr(x, "kind", None) or getattr(x, "sort", None) for x in components(key))
    _arguments.setdefault(function, {})[signature] = key
    return key


def _fields_of(model: Model) -> SymTuple:
    """Return a model as a cache compares it: by its fields. Raises Unsupported if `==` ignores an attribute."""
    owner: Any = next(base for base in type(model).__mro__ if "__eq__" in vars(base))
    compared = [field.name for field in fields(owner) if field.compare] if is_generated(owner, "__eq__") else None
    if compared is None or not vars(model).keys() <= set(compared):
        raise Unsupported("a cache may ignore an attribute of the model", "remove the cache")
    values = tuple(_symbolic_or_none(getattr(model, name)) for name in compared)
    if not _has_generated_hash(type(model)) or any(map(mutable_depth, values)):
        raise Unsupported("a cache hashes the model, which may fail or run its own code", "remove the cache")
    return SymTuple(type(model), values)


def _symbolic_or_none(value: Any) -> Value:
    with suppress(Unsupported):  # translated code cannot read such a value
        return _fields_of(value) if isinstance(value, Model) else to_symbolic(value)
    return None


def _require_cache_up_to_date(function: Any) -> None:
    """Raise Unsupported if the cache holds a result that was changed, or computed with other globals or other code."""
    samples = {}
    for args, keywords in _cached_calls(function):
        try:
            is_current = is_identical(function(*args, **keywords), function.__wrapped__(*args, **keywords))
        except Exception:
            is_current = False
        if not is_current:
            what = f"the cache of {function.__name__} holds a result that its code does not return"
            raise Unsupported(what, "remove the cache")
        values = (*args, *keywords.values())
        samples[tuple(map(type, values))] = values
    for values in samples.values():
        _record_key(function, tuple_of(*map(_symbolic_or_none, values)))


def _cached_calls(function: Any) -> Iterator[tuple[tuple[Any, ...], dict[str, Any]]]:
    """Yield the arguments of each entry of the cache.

    A key is a lone int or str, or else a tuple: the positional arguments; if there are keywords, a bare `object` and
    each name with its value; and if the cache is `typed`, the type of each argument.
    """
    parts_per_value = 2 if function.cache_parameters()["typed"] else 1
    # A cache offers no access to its keys, but the garbage collector shows its dict.
    tables = [x for x in gc.get_referents(function) if type(x) is dict and x is not vars(function)]
    for key in [key if type(key) is tuple else (key,) for table in tables for key in list(table)]:
        positional = next((i for i, x in enumerate(key) if type(x) is object), len(key) // parts_per_value)
        keywords = (len(key) - positional * parts_per_value) // (parts_per_value + 1)  # each has its name too
        named = key[positional + 1 : positional + 1 + 2 * keywords]
        yield key[:positional], dict(zip(named[::2], named[1::2], strict=True))
