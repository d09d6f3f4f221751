"""Copies states and control information, lists their fields, and names the part of a value that cannot be copied.

`copy_value` takes the place of `copy.deepcopy`: it runs no code of the user, and shares whatever is immutable. If it
fails, `find_defect` walks the value a second time, with names, to say for example that `state.peers[2]` is a lock.
"""

import array
import sys
from collections import OrderedDict, deque
from collections.abc import (
    Callable,
    Collection,
    Iterator,
    Mapping,
    MutableMapping,
    MutableSequence,
    MutableSet,
    Sequence,
    Set,
)
from dataclasses import fields, is_dataclass
from enum import Enum
from gc import get_referents
from operator import is_
from types import CellType, FunctionType, MethodType, NoneType, SimpleNamespace
from typing import Any
from weakref import ReferenceType

from precede.checker.support.environment import hide_environment
from precede.models import Message
from ..code.classes import slots_of
from ..code.reach import is_standard_module
from ..identity import pinned, shape_of
from ..loading.user_code import raise_if_stop
from ..shapes import is_library_value, is_opaque

PLAIN_QUEUES = {
    **dict.fromkeys(("Queue", "SimpleQueue"), "use a collections.deque, with append and popleft"),
    "PriorityQueue": "use a list, with heapq.heappush and heapq.heappop",
    "LifoQueue": "use a list, with append and pop",
}
"""For each queue of the standard library, the remedy: the same order without a lock."""
MAX_DEPTH = 50
"""The deepest nesting of values that a trace can store."""
TOO_DEEP = f"has values nested deeper than {MAX_DEPTH} levels: keep them flat"

LONG_LIST = 16
"""Beyond this length, it pays to test whether a list has only immutable items."""

SCALAR_TYPES = frozenset({int, str, bool, float, complex, bytes, NoneType, range, type})
_all_scalars = SCALAR_TYPES.issuperset


def is_plain(value: Any, levels: int = MAX_DEPTH) -> bool:
    """Return whether `value` is nested tuples and frozensets of scalars, and so is a valid, immutable state.

    It may have so many `levels`, of which the scalars are one. This test is many times as fast as `copy_value`, because
    it takes a whole level of the value at a time, in C.
    """
    level = [value]
    for _ in range(levels):
        types = set(map(type, level))
        if not types <= _plain_types:
            if not all(map(_holds_only_items, types - _plain_types)):
                return False
            _plain_types.update(types)
        if type in types:  # a named tuple refers to its class, besides its items
            level = [part for part in level if type(part) is not type]
        # `get_referents` lists the items of all these containers in one call.
        if not (level := get_referents(*level)):
            return True
    return False


_plain_types = set(SCALAR_TYPES)
"""The scalar types, and the classes seen so far that pass `_holds_only_items`."""


def _holds_only_items(cls: type) -> bool:
    """Return whether a class is a tuple or frozenset whose instances cannot have attributes of their own."""
    return issubclass(cls, tuple | frozenset) and not cls.__dictoffset__ and not slots_of(cls)


class CannotCopy(Exception):
    """A value holds a cycle or an object such as a lock, or is nested too deeply. Without a text, ask `find_defect`."""


Copies = dict[int, tuple[Any, Any]]
"""(copy, original) by the address of the original."""
MUTABLE_CONTAINERS = (MutableMapping, MutableSequence, MutableSet)
_HIDDEN = object()
"""Stands for the copy of a container that another object uses inside, and that is copied as a part of that."""
_SNAPSHOT_ITERATORS = frozenset(
    type(order(container))
    for table in (dict[Any, Any](), OrderedDict[Any, Any]())
    for container in (table, table.values(), table.items(), deque[Any]())
    for order in (iter, reversed)
) | {type(iter(set[Any]())), reversed}
"""The iterators whose copies do not follow a change of the container as they do themselves."""


def copy_value(value: Any, is_kept: Callable[[int], bool] = pinned.__contains__, copies: Copies | None = None) -> Any:
    """Return a copy of `value` that shares no mutable object with it; `value` itself if it is immutable.

    A list that two fields share is one list in the copy too. Objects whose address `is_kept` are not copied. No
    constructor or `__deepcopy__` of the user runs. An empty `copies` collects what is copied. Raises CannotCopy.
    """
    return value if type(value) in SCALAR_TYPES else _copy(value, {} if copies is None else copies, is_kept, MAX_DEPTH)


def _copy(value: Any, copies: Copies, is_kept: Callable[[int], bool], levels: int) -> Any:
    """Copy a value that is no scalar, and has at most `levels` levels of nesting, which also rules out a cycle."""
    kind, address = type(value), id(value)
    if address in copies:
        copy, owner = copies[address]
        if copy is _HIDDEN:
            raise _refuse_sharing(owner, value)
        return copy
    if levels <= 0:
        raise CannotCopy
    inner = None
    # Split the value into parts, unless it is done at once. `shape` is None for a plain tuple or set.
    if kind is tuple or kind is frozenset:
        if _all_scalars(map(type, value)) or (kind is frozenset and is_plain(value, levels)):
            return value
        shape, parts = None, value
    elif isinstance(value, Message) and type(value.dests) is frozenset:
        return value
    else:
        shape = shape_of(kind)
        if shape.is_mutable and is_kept(address):
            return value
        # A shortcut for the most frequent case: a container of scalars.
        is_flat = (kind is list or kind is set or kind is dict) and _all_scalars(map(type, value))
        if is_flat and kind is dict:
            is_flat = _all_scalars(map(type, value.values()))
        # Likewise a set or a long list of tuples, such as the ids of messages, which may grow with each step of a run.
        may_be_table = kind is set or (kind is list and len(value) > LONG_LIST)
        if is_flat or (may_be_table and is_plain(tuple(value), levels)):
            copy = value.copy()
            copies[address] = copy, value
            return copy
        if shape.kind is set:  # also the sets of `SetOrder`, which must keep their class
            shape, parts = None, [*set.__iter__(value)]
        elif is_opaque(parts := shape.split(value)) and not _hashes_by_content(value):
            raise CannotCopy
        elif shape.may_change and kind is not list and kind is not dict:
            inner = _find_inner_container(value, copies, is_kept)
    # Copy the parts, and build a new value if it is mutable itself or a part was replaced.
    copied_parts = [part if type(part) in SCALAR_TYPES else _copy(part, copies, is_kept, levels - 1) for part in parts]
    if inner is not None:
        copies[id(inner)] = _HIDDEN, value
    is_mutable = shape.is_mutable if shape else isinstance(value, set)
    if not is_mutable and all(map(is_, copied_parts, parts)):
        return value
    if not is_mutable and shape and shape.may_change and is_kept(address):  # its parts may be made anew at each split
        return value
    copy = shape.build(copied_parts) if shape else kind(copied_parts)
    copies[address] = copy, value
    return copy


def _find_inner_container(value: Any, copies: Copies, is_kept: Callable[[int], bool]) -> Any:
    """Return the container on which an object works, such as its `__dict__`, or None.

    Raises CannotCopy if that has occurred elsewhere, since the two copies would not be connected.
    """
    kind, inner = type(value), None
    if kind in _SNAPSHOT_ITERATORS:
        inner = next((part for part in get_referents(value) if isinstance(part, MUTABLE_CONTAINERS)), None)
    elif hasattr(kind, "__array_interface__"):
        _require_own_memory(value, copies)
        while (base := getattr(value if inner is None else inner, "base", None)) is not None:
            inner = base
        inner = inner.obj if isinstance(inner, memoryview) else inner
        inner = inner if isinstance(inner, bytearray | array.array) else None
    elif kind.__dictoffset__:
        inner = value.__dict__
    if inner is None or inner is value:
        return None
    copy, owner = copies.get(id(inner), (_HIDDEN, value))
    is_only_read = kind in _SNAPSHOT_ITERATORS  # so it may share a constant, or its container with another iterator
    if copy is not _HIDDEN or (not is_only_read and (owner is not value or is_kept(id(inner)))):
        raise _refuse_sharing(value, inner)
    return inner


def _refuse_sharing(owner: Any, inner: Any) -> CannotCopy:
    return CannotCopy(
        f"{type_with_article(owner)} works on {type_with_article(inner)} that something else holds too, and a copy "
        "would separate them: keep only one of the two"
    )


def _require_own_memory(value: Any, copies: Copies) -> None:
    """Raise CannotCopy if a NumPy array overlaps one that is copied already: their copies would not overlap."""
    if numpy := sys.modules.get("numpy"):
        arrays = (other for _, other in copies.values() if isinstance(other, numpy.ndarray))
        if isinstance(value, numpy.ndarray) and any(numpy.shares_memory(value, other) for other in arrays):
            raise CannotCopy("one NumPy array is a view of another: keep an index, or a .copy()")


def _hashes_by_content(value: Any) -> bool:
    if isinstance(value, ReferenceType) and not isinstance(value(), type):
        return False  # it has the hash of its target, and would go on referring to the original
    try:
        return hash(value) != object.__hash__(value)
    except TypeError, ValueError:
        return False


def find_path(value: Any, wanted: Any, path: str) -> str | None:
    """Return the text that selects the object `wanted` in a value that is called `path` and can be copied, or None."""
    if value is wanted:
        return path
    if type(value) in SCALAR_TYPES or id(value) in pinned:
        return None
    return next(filter(None, (find_path(part, wanted, path + name) for name, part in _named_parts(value))), None)


def find_defect(value: Any, path: str = "state", _outer: tuple[tuple[str, Any], ...] = ()) -> str | None:
    """Return why `value`, which is called `path`, cannot be copied; None if it can.

    `_outer` has the path and the value of everything that contains `value`, outermost first.
    """
    if type(value) in SCALAR_TYPES or id(value) in pinned:
        return None
    for first, container in _outer:
        if container is value:
            return f"{path} is {first} again, which makes a cycle: keep a number or a key instead of the reference"
    if len(_outer) >= MAX_DEPTH:
        field_path, _ = _outer[1]  # the field of the state, whose path is still short
        return f"{field_path} {TOO_DEEP}"
    is_builtin = type(value) in (tuple, frozenset)
    if not is_builtin and is_opaque(shape_of(type(value)).split(value)) and not _hashes_by_content(value):
        is_view = isinstance(value, Iterator) or type(value).__name__.startswith("dict_")
        advice = "make it a list" if is_view and not hasattr(value, "fileno") else "keep only data there"
        advice = _suggest_plain_queue([*(container for _, container in _outer), value]) or advice
        return f"{_name_library_owner(_outer)}{path} is {type_with_article(value)}, which cannot be copied: {advice}"
    outer = (*_outer, (path, value))
    for name, part in _named_parts(value):
        if defect := find_defect(part, path + name, outer):
            return defect
    return None


def _suggest_plain_queue(values: Sequence[Any]) -> str | None:
    """Name the collection to use instead, if one of these values is a queue for threads, tasks or processes."""
    classes = (kind for value in values for kind in type(value).__mro__ if is_standard_module(kind.__module__))
    return next((PLAIN_QUEUES[kind.__name__] for kind in classes if kind.__name__ in PLAIN_QUEUES), None)


def _name_library_owner(outer: Sequence[tuple[str, Any]]) -> str:
    """Return "state.early is a queue.Queue, and " if a defect lies in the attributes of a standard class; else "".

    The user has chosen that class, and may not know its attributes.
    """
    for path, value in outer:
        kind = type(value)
        is_container = isinstance(value, Collection | SimpleNamespace) or kind.__module__ == "builtins"
        if is_standard_module(kind.__module__) and not is_container:
            name = f"{kind.__module__}.{kind.__qualname__}"
            return f"{path} is {'an' if name[0] in 'aeiou' else 'a'} {name}, and "
    return ""


def _named_parts(value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the parts of a value, each with the Python text that selects it, such as `.peers` or `[2]`."""
    if isinstance(value, FunctionType):
        if len(shape_of(FunctionType).split(value)) == 1:  # a global function, which is not copied
            return
        cells = zip(value.__code__.co_freevars, value.__closure__ or (), strict=True)
        yield from ((f"'s variable {name}", cell) for name, cell in cells)
    elif isinstance(value, MethodType):
        yield ".__self__", value.__self__
    elif isinstance(value, dict):
        yield from ((f"[{hide_environment(repr(key)):.40}]", part) for key, part in dict.items(value))
        yield ".default_factory", getattr(value, "default_factory", None)
    elif isinstance(value, tuple) and hasattr(value, "_fields"):
        yield from ((f".{name}", part) for name, part in zip(value._fields, value, strict=True))
    elif isinstance(value, tuple | list | deque):
        yield from ((f"[{index}]", part) for index, part in enumerate(value))
    elif isinstance(value, set | frozenset):
        yield from (("{...}", part) for part in value)
    if type(value) not in (tuple, frozenset) and (parts := shape_of(type(value)).split(value)):
        if not isinstance(value, CellType):
            yield from ((f".{name}", part) for name, part in attributes_of(value).items())
        yield from (("", part) for part in parts)


def attributes_of(value: Any) -> dict[str, Any]:
    """Return the attributes and slots of an object by name."""
    slots = {name: getattr(value, name) for name in slots_of(type(value)) if hasattr(value, name)}
    return (vars(value) if type(value).__dictoffset__ else {}) | slots


def named_fields(value: Any) -> dict[str, Any] | None:
    """Return the fields of a named tuple, a dataclass or a plain object by name; None for any other value.

    An object that hashes by content and has its own `repr` counts as a single value, like a Fraction.
    """
    kind = type(value)
    if kind in SCALAR_TYPES or isinstance(value, Enum | type | Set | Mapping | list | deque):
        return None
    if isinstance(value, tuple):
        return dict(zip(value._fields, value, strict=True)) if hasattr(value, "_fields") else None
    if not shape_of(kind).is_mutable:
        return {f.name: getattr(value, f.name) for f in fields(value)} if is_dataclass(value) else None
    if is_dataclass(value):
        attributes = attributes_of(value)
        return {f.name: attributes[f.name] for f in fields(value) if f.name in attributes} | attributes
    has_own_repr = kind.__repr__ is not vars(object)["__repr__"]
    if (is_library_value(kind) and kind is not SimpleNamespace) or (has_own_repr and _hashes_by_content(value)):
        return None
    return attributes_of(value) or None


def stable_repr(value: object) -> str:
    """Return the `repr` of a value; the name of its class if that fails or shows an address."""
    try:
        text = repr(value)
    except BaseException as error:
        raise_if_stop(error)
        return type(value).__qualname__
    return type(value).__qualname__ if " at 0x" in text else hide_environment(text)[:1000]


def type_with_article(value: Any) -> str:
    """Return the type name of `value` with its article, such as "an int"."""
    name = type(value).__name__
    return f"an {name}" if name[0] in "aeiouAEIOU" else f"a {name}"
