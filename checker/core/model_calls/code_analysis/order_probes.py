"""The probes, which rewritten model code calls to record whether a call could see the iteration order of a set.

A probe returns what the original code would compute. If a call sets no bit in `seen.bits`, it need not be repeated with
its sets in other orders. Loose values, which were filled from a set, are not tracked one by one, but by two bits.
"""

from collections import deque
from collections.abc import Callable, Iterable
from enum import Enum
from operator import lt
from types import FunctionType, GenericAlias, MethodType
from typing import Any

from precede.checker.support.job_caches import around_all_jobs
from precede.models import Message
from ...identity import ATOMIC_TYPES, is_identical
from ..values import SCALAR_TYPES
from .effects import SET_METHODS
from .reachable import is_library

SET_ORDER, ADDRESS, LOOSE_MADE, OTHER_ORDER = 1, 2, 4, 8
"""The bits of `seen.bits`.

SET_ORDER: the order of a set was used. ADDRESS: the address of an object may have been used. LOOSE_MADE: a loose value
was made. OTHER_ORDER: the order of a dict, a generator or another value that may be loose was used.
"""


class Observations:
    """What the order probes have recorded in the running call."""

    __slots__ = ("bits", "bits_if_left_early")

    def __init__(self) -> None:
        self.bits = 0
        self.bits_if_left_early = 0
        """Those that count only once the call leaves a loop early."""


seen = Observations()

TEXT_CALLS = ("ascii", "format", "format_map", "print", "repr", "str")
"""The functions that turn a value into text, which may show the order of a set or an address."""
UNORDERED_METHODS = SET_METHODS | {"difference_update", "intersection_update", "symmetric_difference_update"}
"""The methods that iterate over an argument, and do not depend on its order."""
OPAQUE_CALLS = UNORDERED_METHODS | {
    "__setattr__", "_replace", "abs", "add", "append", "appendleft", "bool", "cast", "copy", "count",
    "deepcopy", "discard", "frozenset", "get", "getattr", "hasattr", "hash", "index", "insert", "int", "isinstance",
    "items", "keys", "len", "range", "remove", "replace", "set", "setdefault", "super", "type", "values",
}  # fmt: skip
"""The names of the library's functions and methods that do not depend on the order of their arguments' items."""

_types_with_own_order: set[Any] = {tuple, list, deque, zip, enumerate, map, filter, reversed, *SCALAR_TYPES - {type}}
"""The types whose order is their own, so that using it is harmless. `ordered` adds the subclasses that it meets."""
_all_atomic = ATOMIC_TYPES.issuperset


class LooseList(list[Any]):
    """A loose list. The code only iterates over it, or asks for its length."""


_SETS = frozenset, set
_no_sets = frozenset(_SETS).isdisjoint
_LOOSE_TYPES = frozenset({dict, LooseList, type({}.items()), type({}.keys()), type({}.values())})
"""The types with a length whose values may be loose."""


def ordered(value: Any) -> Any:
    """Record that the order of `value` is used. If it is a function, a library is going to call it."""
    kind = type(value)
    if kind in _types_with_own_order:
        pass
    elif kind in _LOOSE_TYPES:
        if len(value) > 1:
            seen.bits |= OTHER_ORDER
    elif isinstance(value, _SETS):
        if len(value) > 1:  # other items than atoms may hash by their address
            seen.bits |= SET_ORDER if _all_atomic(map(type, value)) else SET_ORDER | ADDRESS
    elif isinstance(value, tuple | list | deque):
        _types_with_own_order.add(kind)
    elif callable(value):
        called(value)
    else:
        seen.bits |= OTHER_ORDER
    return value


def all_ordered(values: Iterable[Any]) -> list[Any]:
    """Record that the order of `values`, and that of each of them, is used."""
    return [*map(ordered, ordered(values))]


def ordered_dests(owner: Any) -> Any:
    """Return `owner.dests`, whose order is used. The destinations of a message always have the same order."""
    return owner.dests if isinstance(owner, Message) else ordered(owner.dests)


def loose(value: Any) -> Any:
    """Record that a loose value is filled in the order of `value`."""
    if type(value) is not dict and isinstance(value, _SETS) and len(value) > 1:
        seen.bits |= LOOSE_MADE
    return value


def skippable(value: Any) -> Any:
    """Record that a loop over `value` shows its order if it is left early: a skipped item might raise an exception."""
    if type(value) not in _types_with_own_order:
        # Let `ordered` compute the bits, but keep them aside until `left_early` is called.
        before, seen.bits = seen.bits, 0
        ordered(value)
        seen.bits_if_left_early |= seen.bits
        seen.bits = before
    return value


def skippable_loose(value: Any) -> Any:
    """Record both `skippable` and `loose`."""
    return skippable(loose(value))


def left_early(result: Any = True) -> Any:
    """Record that a loop is left early, and return `result`."""
    seen.bits |= seen.bits_if_left_early
    return result


def if_set(value: Any) -> Any:
    """Return the items on which to repeat an `any` or `all` that stopped early: all of a set, and else none."""
    if isinstance(value, _SETS):
        return value
    ordered(value)  # it may be a generator, which cannot be repeated
    return ()


def called(function: Any) -> Any:
    """Record a call of a function that is known only now. Those of the model have order probes of their own."""
    if not hides_order(function):
        seen.bits |= SET_ORDER | ADDRESS if getattr(function, "__name__", "") in TEXT_CALLS else SET_ORDER
    return function


def hides_order(function: Any) -> bool:
    """Return whether calling `function` needs no order probes around the arguments."""
    if type(function) is FunctionType and id(function.__globals__) in _own_namespaces:
        return True
    if isinstance(function, MethodType | GenericAlias):
        return hides_order(function.__func__ if isinstance(function, MethodType) else function.__origin__)
    # A named tuple only stores its arguments. A class of the model has probes, except in the constructor that it may
    # inherit from a container or an exception.
    if isinstance(function, type) and (hasattr(function, "_fields") or not is_library(function)):
        return hasattr(function, "_fields") or not issubclass(function, Iterable | BaseException)
    if isinstance(function, FunctionType) and not is_library(function):
        _own_namespaces[id(function.__globals__)] = function.__globals__
        return True
    return getattr(function, "__name__", "") in OPAQUE_CALLS


_own_namespaces: dict[int, dict[str, Any]] = {}
"""The globals of the model's functions that were seen so far, by address."""
around_all_jobs.append(_own_namespaces.clear)


def shown(value: Any) -> Any:
    """Record that the text or the identity of `value` is used, which may show a set inside it or its address."""
    if type(value) not in SCALAR_TYPES and not isinstance(value, Enum):
        seen.bits |= SET_ORDER | ADDRESS
    return value


def merged_into(target: Any, source: Any) -> Any:
    """Record that `source` is added to `target` by `update` or `|=`, and return it."""
    if isinstance(target, _SETS) or (type(target) is dict and type(source) is dict):
        return source
    return ordered(source)


def build_dict(source: Any) -> dict[Any, Any]:
    """Return `dict(source)`. The order of the pairs matters if two have the same key. A pair may be a set."""
    if type(source) is frozenset or type(source) is set:
        result = dict(source)
        seen.bits |= LOOSE_MADE if len(result) == len(source) and _no_sets(map(type, source)) else SET_ORDER
        return result
    if type(source) is not dict:
        source = ordered(source) if hasattr(source, "keys") else all_ordered(source)
    return dict(source)


def build_dict_from_loose(pairs: list[tuple[Any, Any]]) -> dict[Any, Any]:
    """Return the dict of a comprehension's pairs, whose order may be loose."""
    result = dict(pairs)
    if len(result) != len(pairs):
        seen.bits |= OTHER_ORDER
    return result


def sort(items: Any, /, *, key: Any = None, reverse: bool = False) -> list[Any]:
    """Return `sorted(items)`. The order of the items matters if two different ones tie or are not comparable."""
    result = sorted(items, key=key, reverse=reverse)
    if len(result) > 1 and type(items) not in _types_with_own_order and (key or not _all_atomic(map(type, result))):
        ascending = result[::-1] if reverse else result
        keys = [*map(key, ascending)] if key else ascending
        # If the keys increase strictly, every order of the input gives this result. So it does if only identical
        # items tie.
        if not all(map(lt, keys, keys[1:])):
            pairs = zip(keys, keys[1:], ascending, ascending[1:], strict=False)
            if not all(low < high or is_identical(first, second) for low, high, first, second in pairs):
                ordered(items)
    return result


def _make_selection(select: Callable[..., Any], beats: Callable[[Any, Any], bool]) -> Callable[..., Any]:
    """Return `min` or `max` of one iterable, whose order matters unless the result beats all different items."""

    def probe(items: Any, /, **options: Any) -> Any:
        if type(items) in _types_with_own_order:
            return select(items, **options)
        listed, key = [*items], options.get("key")
        result = select(listed, **options)
        if len(listed) > 1 and (key or not _all_atomic(map(type, listed))):
            best = key(result) if key else result
            for item in listed:
                is_beaten = item is result or beats(best, key(item) if key else item)
                if not is_beaten and not is_identical(item, result):
                    ordered(items)
        return result

    return probe


minimum = _make_selection(min, lt)
maximum = _make_selection(max, lambda best, other: bool(other < best))
