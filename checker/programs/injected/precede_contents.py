"""Lists what the objects of Python's native types contain, for `precede_state`.

Each reader calls the method of the native type itself, since a subclass of the program could override it.
"""

from __future__ import annotations

import builtins
import gc
import re
import sys
import types
from collections import OrderedDict, defaultdict, deque, namedtuple
from functools import partial
from itertools import chain, count

import precede_memory as memory
from precede_bytecode import Opaque

NATIVE_METHODS = types.WrapperDescriptorType, types.MethodDescriptorType
CallableIterator = type(iter(int, 0))


def read_dict(value: dict) -> list:
    """Return each key, followed by its value."""
    return [*chain.from_iterable(dict.items(value))]


def _read_set(base: type, value: set | frozenset) -> list:
    return [repr(memory.read_set_layout(value)), *base.__iter__(value)]


def _read_fields(base: type, *names: str):
    return lambda value: [vars(base)[name].__get__(value) for name in names]


def _read_cell(cell: types.CellType) -> list:
    try:
        return [cell.cell_contents]
    except ValueError:
        return []


def _read_float(value: float) -> list:
    if float.__ne__(value, value):  # containers compare it by its identity
        raise Opaque("keeps a NaN")
    return [float.hex(value)]


def _read_count(value: count) -> list:
    """Only its text shows the next number and the step. That of other kinds of number may hide something."""
    if any(type(each) not in (int, float) for each in gc.get_referents(value) if each is not type(value)):
        raise Opaque("keeps a count of neither integers nor floats")
    return [count.__repr__(value)]


_REDUCIBLE = (
    enumerate, filter, map, range, CallableIterator, type(iter([])), type(iter(())), type(iter(range(0))),
    type(namedtuple("Pair", "first").first),
)  # fmt: skip
"""The native types whose whole state is in the result of `__reduce__`."""
READERS = {
    object: lambda value: [],
    types.SimpleNamespace: lambda value: [],
    int: lambda value: [int.__repr__(value)],
    str: lambda value: [str.__repr__(value)],
    float: _read_float,
    count: _read_count,
    bytearray: lambda value: [bytearray.hex(value)],
    list: list.copy,
    tuple: lambda value: [*tuple.__iter__(value)],
    dict: read_dict,
    set: partial(_read_set, set),
    frozenset: partial(_read_set, frozenset),
    deque: lambda value: [deque.maxlen.__get__(value), *deque.__iter__(value)],
    defaultdict: lambda value: [defaultdict.default_factory.__get__(value), *read_dict(value)],
    OrderedDict: lambda value: [*OrderedDict.__iter__(value), *read_dict(value)],
    types.CellType: _read_cell,
    types.MethodType: _read_fields(types.MethodType, "__func__", "__self__"),
    types.MemberDescriptorType: _read_fields(types.MemberDescriptorType, "__objclass__", "__name__"),
    staticmethod: _read_fields(staticmethod, "__func__"),
    classmethod: _read_fields(classmethod, "__func__"),
    property: _read_fields(property, "fget", "fset", "fdel"),
    partial: _read_fields(partial, "func", "args", "keywords"),
    re.Pattern: _read_fields(re.Pattern, "pattern", "flags"),
    **{base: lambda value, base=base: base.__reduce__(value)[1:] for base in _REDUCIBLE},
}
"""For each native type that can be read: a function that lists the contents of an object, and runs no other code."""
if sys.version_info >= (3, 15):
    READERS[builtins.frozendict] = lambda value: [*chain.from_iterable(builtins.frozendict.items(value))]
    READERS[builtins.sentinel] = lambda value: [value.__name__, value.__module__, repr(value)]
CONTAINERS = {list, dict, set, frozenset, deque, defaultdict, types.CellType}
"""The most common of these. Their own instances have no attributes."""


def is_native(cls: type) -> bool:
    """Return whether a class has methods of its own that are written in C."""
    return any(type(each) in NATIVE_METHODS and each.__objclass__ is cls for each in vars(cls).values())
