"""Calls of functions under `functools.cache` or `lru_cache`.

The evaluator ignores the cache, and runs the function. That is exact under three conditions, which this module checks:

- The cache holds no stale result, as it does after a global has changed that the function reads.
- The cache cannot take one argument for another. It finds the result of `f(True)` when asked for `f(1)`; such values
  are confusable.
- No caller changes a result, which all callers share.

If one may fail, the model is refused. A cached method has the `Model` among its arguments. The `translation` keeps what
is known of each cache across all calls.
"""

import gc
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields
from types import BuiltinFunctionType, FunctionType
from typing import Any

from precede.checker.core.code.classes import is_generated
from precede.checker.core.identity import is_identical
from precede.models import Model
from .. import values as sym
from ..context import Translation
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import SymTuple, Value, all_parts, tuple_of
from ..values.constants import to_symbolic
from ..values.preconditions import are_confusable, has_generated_hash, mutable_depth, require_hashable
from ..values.scopes import OneShotIterator
from ..values.sites import as_constant
from ..values.strings import EnumWord, SymString


def call_cached(evaluator: Evaluator, function: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Call a function under `functools.cache`. All its callers share the result, so it may not be changed."""
    _require_cacheable(evaluator.translation, function, sym.tuple_of(*args, *keywords.values()))
    result = evaluator.call(function.__wrapped__, args, keywords)
    if any(isinstance(part, OneShotIterator) for part in all_parts(result)):
        raise Unsupported("an iterator is cached")
    return as_constant(result)  # marks its objects, so that changing them is refused


def _require_cacheable(translation: Translation, function: Any, arguments: SymTuple) -> None:
    """Raise Unsupported unless a cached function returns for these arguments what it would return without its cache."""
    for argument in arguments.items:
        if not isinstance(argument, FunctionType | BuiltinFunctionType | Model):
            require_hashable(argument)
    if function not in translation.checked_caches:
        _require_cache_up_to_date(translation, function)
        translation.checked_caches.add(function)
    key = _record_key(translation, function, arguments)
    if any(are_confusable(key, other) for other in list(translation.cache_arguments[function].values())):
        raise Unsupported(f"the cache of {function.__name__} may confuse equal values of two types")


def _record_key(translation: Translation, function: Any, arguments: SymTuple) -> SymTuple:
    """Return the arguments as the cache compares them, and record them for the comparison with other calls.

    One call is kept for each combination of types: `f(1)` replaces `f(2)`, but `f(True)` is kept beside it.
    """
    key = tuple_of(*(_fields_of(x) if isinstance(x, Model) else x for x in arguments.items))
    if any(map(_may_equal_its_value, all_parts(key))):
        what = f"the cache of {function.__name__} may confuse a member of an IntEnum or StrEnum with an equal value"
        raise Unsupported(what)
    # The type of a part is its Python class (`kind`), or for an SMT term its `sort`.
    signature = tuple(getattr(x, "kind", None) or getattr(x, "sort", None) for x in all_parts(key))
    translation.cache_arguments.setdefault(function, {})[signature] = key
    return key


def _may_equal_its_value(value: Value) -> bool:
    """Return whether this may be a member of an Enum that is also an int or a str, and so equals other values."""
    words = value.words if isinstance(value, SymString) else (value,)
    return any(isinstance(word, EnumWord) and isinstance(word.member, int | str) for word in words)


def _fields_of(model: Model) -> SymTuple:
    """Return a model as a cache compares it: by its fields. Raises Unsupported if `==` ignores an attribute."""
    owner: Any = next(base for base in type(model).__mro__ if "__eq__" in vars(base))
    compared = None  # a handwritten `__eq__` does not declare which attributes it reads
    if is_generated(owner, "__eq__"):
        compared = [field.name for field in fields(owner) if field.compare]
    if compared is None or not vars(model).keys() <= set(compared):
        raise Unsupported("a cache may ignore an attribute of the model")
    values = tuple(_symbolic_or_none(getattr(model, name)) for name in compared)
    if not has_generated_hash(type(model)) or any(map(mutable_depth, values)):
        raise Unsupported("a cache hashes the model, which may fail or run its own code")
    return SymTuple(type(model), values)


def _symbolic_or_none(value: Any) -> Value:
    """Convert a concrete argument or field to a symbolic value; None if its type has no translation."""
    with suppress(Unsupported):  # translated code cannot read such a value
        return _fields_of(value) if isinstance(value, Model) else to_symbolic(value)
    return None


def _require_cache_up_to_date(translation: Translation, function: Any) -> None:
    """Raise Unsupported if the cache holds a result that was changed, or computed with other globals or other code.

    Each cached call is really made, once through the cache and once without it, and the results are compared.
    """
    samples = {}
    for args, keywords in _cached_calls(function):
        try:
            is_current = is_identical(function(*args, **keywords), function.__wrapped__(*args, **keywords))
        except Exception:
            is_current = False
        if not is_current:
            raise Unsupported(f"the cache of {function.__name__} holds a result that its code does not return")
        values = (*args, *keywords.values())
        samples[tuple(map(type, values))] = values
    for values in samples.values():
        _record_key(translation, function, tuple_of(*map(_symbolic_or_none, values)))


def _cached_calls(function: Any) -> Iterator[tuple[tuple[Any, ...], dict[str, Any]]]:
    """Yield the arguments of each entry of the cache.

    A key is a lone int or str, or else a tuple: the positional arguments; if there are keywords, a bare `object` and
    each name with its value; and if the cache is `typed`, the type of each argument. So `f(1, b=2)` has the key
    `(1, object(), "b", 2)`, or `(1, object(), "b", 2, int, int)`.
    """
    is_typed = function.cache_parameters()["typed"]
    # A cache offers no access to its keys, but the garbage collector shows its dict.
    tables = [x for x in gc.get_referents(function) if type(x) is dict and x is not vars(function)]
    for key in [key for table in tables for key in list(table)]:
        yield _split_key(key if type(key) is tuple else (key,), is_typed)


def _split_key(key: tuple[Any, ...], is_typed: bool) -> tuple[tuple[Any, ...], dict[str, Any]]:
    """Return the positional and the keyword arguments in the key of a cache."""
    parts_per_value = 2 if is_typed else 1  # the value, and perhaps its type
    separator = next((i for i, part in enumerate(key) if type(part) is object), None)
    if separator is None:
        return key[: len(key) // parts_per_value], {}
    keyword_count = (len(key) - separator * parts_per_value) // (parts_per_value + 1)  # each has its name too
    named = key[separator + 1 :][: 2 * keyword_count]
    return key[:separator], dict(zip(named[::2], named[1::2], strict=True))
