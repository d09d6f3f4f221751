"""The conditions under which a function with `functools.cache` or `lru_cache` returns what its code computes."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields
from types import BuiltinFunctionType, FunctionType
from typing import Any
from weakref import WeakKeyDictionary, WeakSet

from precede.checker.core.identity import is_identical
from precede.models import Model
from .classes import is_generated
from .preconditions import are_confusable, components, require_hashable
from .scopes import to_symbolic
from .values import SymTuple, Unsupported, Value, tuple_of

_arguments: WeakKeyDictionary[Any, dict[object, SymTuple]] = WeakKeyDictionary()
"""For each cached function, one argument list of each type signature. Like the cache, it outlives a call."""
_checked: WeakSet[Any] = WeakSet()
"""The functions whose cached results were compared with their code during this translation."""


def forget_checked_caches() -> None:
    """Have each cache checked again, since the globals that its function reads may have changed."""
    _checked.clear()


def require_cacheable(function: Any, arguments: SymTuple) -> None:
    """Raise Unsupported unless a cached function returns for these arguments what it would return without its cache."""
    for argument in arguments.items:
        if not isinstance(argument, FunctionType | BuiltinFunctionType | Model):
            require_hashable(argument)
    if function not in _checked:
        _require_current(function)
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
    owner: Any = next(base for base in type(model).__mro__ if "__eq__" in vars(base))
    compared = [field.name for field in fields(owner) if field.compare] if is_generated(owner, "__eq__") else None
    if compared is None or not vars(model).keys() <= set(compared):
        raise Unsupported("a cache may ignore an attribute of the model", "remove the cache")
    return SymTuple(type(model), tuple(_lifted_or_none(getattr(model, name)) for name in compared))


def _lifted_or_none(value: Any) -> Value:
    with suppress(Unsupported):  # translated code cannot read such a value
        return _fields_of(value) if isinstance(value, Model) else to_symbolic(value)
    return None


def _require_current(function: Any) -> None:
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
        _record_key(function, tuple_of(*map(_lifted_or_none, values)))


def _cached_calls(function: Any) -> Iterator[tuple[tuple[Any, ...], dict[str, Any]]]:
    """Yield the arguments of each entry of the cache.

    A key is a lone int or str, or else a tuple: the positional arguments; if there are keywords, a bare `object` and
    each name with its value; and if the cache is `typed`, the type of each argument.
    """
    is_typed = function.cache_parameters()["typed"]
    tables = [x for x in gc.get_referents(function) if type(x) is dict and x is not vars(function)]
    for key in [key if type(key) is tuple else (key,) for table in tables for key in list(table)]:
        count = next((i for i, x in enumerate(key) if type(x) is object), len(key) // (1 + is_typed))
        keywords = (len(key) - count * (1 + is_typed)) // (2 + is_typed)
        named = key[count + 1 : count + 1 + 2 * keywords]
        yield key[:count], dict(zip(named[::2], named[1::2], strict=True))
