"""How the codec takes a value of each class apart, and builds it again without running a constructor of the model.

A `Shape` is the codec's recipe for one class: a dict, for example, is split into its keys and values in turn. The parts
may come from an untrusted peer, so building checks their types where a wrong one could do harm. In the tables, `v` is a
value and `p` its parts.
"""

import gc
import sys
from array import array
from collections import ChainMap, Counter, OrderedDict, UserDict, UserList, defaultdict, deque
from collections.abc import Callable, Sequence
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum, Flag
from fractions import Fraction
from functools import partial
from itertools import chain, count
from types import CellType, CodeType, FunctionType, MappingProxyType, MemberDescriptorType, MethodType, SimpleNamespace
from typing import Any, NamedTuple
from uuid import UUID

from precede.models.introspection import FROZEN_DICT, split_count


class Shape(NamedTuple):
    """`build(split(value))` is a copy of `value`. `build` raises an exception for parts that do not fit."""

    split: Callable[[Any], Sequence[Any]]
    build: Callable[[tuple[Any, ...]], Any]
    is_mutable: bool


_MakeShape = Callable[[Callable[[Any], Sequence[Any]], Callable[[tuple[Any, ...]], Any]], Shape]
_mutable: _MakeShape = partial(Shape, is_mutable=True)
_immutable: _MakeShape = partial(Shape, is_mutable=False)


def _split_dict(value: dict[Any, Any]) -> tuple[Any, ...]:
    return tuple(chain.from_iterable(dict.items(value)))


def _pair_up(parts: Sequence[Any]) -> Any:
    return zip(parts[::2], parts[1::2], strict=True)


def _fill_dict(value: dict[Any, Any], parts: Sequence[Any]) -> Any:
    dict.update(value, _pair_up(parts))
    return value


def _fill_ordered_dict(value: OrderedDict[Any, Any], parts: Sequence[Any]) -> Any:
    for key, item in _pair_up(parts):
        OrderedDict.__setitem__(value, key, item)
    return value


def _fill_defaultdict(value: defaultdict[Any, Any], parts: Sequence[Any]) -> Any:
    defaultdict.__init__(value, parts[0])
    return _fill_dict(value, parts[1:])


def _fill_deque(value: deque[Any], parts: Sequence[Any]) -> Any:
    deque.__init__(value, parts[1:], parts[0])
    return value


def _fill_with(method: Callable[[Any, Any], Any]) -> Callable[[Any, Sequence[Any]], Any]:
    def fill(value: Any, parts: Sequence[Any]) -> Any:
        method(value, parts)
        return value

    return fill


class _Container(NamedTuple):
    """How to list the contents of a container, and how to fill an empty one with them.

    Both call the methods of the base class, so that no override in the model's own subclass runs.
    """

    split: Callable[[Any], Sequence[Any]]
    fill: Callable[[Any, Sequence[Any]], Any]


_CONTAINERS: dict[type, _Container] = {
    OrderedDict: _Container(lambda value: tuple(chain.from_iterable(OrderedDict.items(value))), _fill_ordered_dict),
    defaultdict: _Container(lambda value: (value.default_factory, *_split_dict(value)), _fill_defaultdict),
    dict: _Container(_split_dict, _fill_dict),
    list: _Container(list.copy, _fill_with(list.extend)),
    set: _Container(lambda value: tuple(set.__iter__(value)), _fill_with(set.update)),
    deque: _Container(lambda value: (value.maxlen, *deque.__iter__(value)), _fill_deque),
    object: _Container(lambda value: (), lambda value, parts: value),
}
"""The mutable base classes, the most special first."""

_IMMUTABLE_BASES: dict[type, Callable[[Any], Any]] = {
    tuple: lambda value: tuple(tuple.__iter__(value)),
    frozenset: lambda value: frozenset(frozenset.__iter__(value)),
    int: int.__int__,
    float: float.__float__,
    str: str.__str__,
}
"""For each immutable base class, how to get the plain value from an instance of a subclass."""


def _container_shape(cls: Any, base: type) -> Shape:
    split, fill = _CONTAINERS[base]
    return _mutable(split, lambda parts: fill(cls(), parts))


def _require(parts: tuple[Any, ...], *types: type) -> tuple[Any, ...]:
    if tuple(map(type, parts)) != types:
        raise TypeError("wrong parts")
    return parts


def _split_proxy(proxy: MappingProxyType[Any, Any]) -> tuple[Any, ...]:
    """Return the mapping itself, which the state may change under another name. Only the collector can reach it."""
    return tuple(gc.get_referents(proxy))


def _build_frozen_dict(parts: Sequence[Any]) -> Any:
    return FROZEN_DICT(_pair_up(parts))


def _wrap(wrapper: UserDict[Any, Any] | UserList[Any], data: Any) -> Any:
    """Give a wrapper its data, which its constructor would copy."""
    wrapper.data = data
    return wrapper


STANDARD_SHAPES: dict[type, Shape] = {
    frozenset: _immutable(tuple, frozenset),
    list: _mutable(tuple, list),
    set: _mutable(tuple, set),
    dict: _mutable(_split_dict, lambda parts: dict(_pair_up(parts))),
    deque: _container_shape(deque, deque),
    defaultdict: _container_shape(defaultdict, defaultdict),
    OrderedDict: _container_shape(OrderedDict, OrderedDict),
    Counter: _container_shape(Counter, dict),
    SimpleNamespace: _mutable(lambda v: _split_dict(v.__dict__), lambda p: SimpleNamespace(**dict(_pair_up(p)))),
    bytearray: _mutable(lambda v: (bytes(v),), lambda p: bytearray(*_require(p, bytes))),
    range: _immutable(lambda v: (v.start, v.stop, v.step), lambda p: range(*p)),
    complex: _immutable(lambda v: (v.real, v.imag), lambda p: complex(*_require(p, float, float))),
    Fraction: _immutable(lambda v: v.as_integer_ratio(), lambda p: Fraction(*_require(p, int, int))),
    Decimal: _immutable(lambda v: (str(v),), lambda p: Decimal(*_require(p, str))),
    partial: _mutable(lambda v: (v.func, v.keywords, *v.args), lambda p: partial(p[0], *p[2:], **p[1])),
    UUID: _immutable(lambda v: (v.bytes,), lambda p: UUID(bytes=_require(p, bytes)[0])),
    timedelta: _immutable(lambda v: (v.days, v.seconds, v.microseconds), lambda p: timedelta(*p)),
    date: _immutable(lambda v: (v.toordinal(),), lambda p: date.fromordinal(*p)),
    datetime: _immutable(lambda v: (*v.timetuple()[:6], v.microsecond, v.tzinfo), lambda p: datetime(*p)),
    timezone: _immutable(lambda v: (v.utcoffset(None),), lambda p: timezone(*p)),
    slice: _immutable(lambda v: (v.start, v.stop, v.step), lambda p: slice(*p)),
    array: _mutable(lambda v: (v.typecode, tuple(v)), lambda p: array(*_require(p, str, tuple))),
    ChainMap: _mutable(lambda v: tuple(v.maps), lambda p: ChainMap(*p)),
    UserDict: _mutable(lambda v: (v.data,), lambda p: _wrap(UserDict(), *_require(p, dict))),
    UserList: _mutable(lambda v: (v.data,), lambda p: _wrap(UserList(), *_require(p, list))),
    MappingProxyType: _mutable(_split_proxy, lambda p: MappingProxyType(*p)),
    MethodType: _mutable(lambda v: (v.__func__, v.__self__), lambda p: MethodType(*p)),
    count: _mutable(split_count, lambda p: count(*_require(p, int, int))),
    object: _mutable(lambda v: (), lambda p: object()),
    # Before Python 3.15, an unused class keeps this place.
    FROZEN_DICT or type("frozendict", (), {}): _immutable(lambda v: _split_dict(dict(v)), _build_frozen_dict),
}
"""The classes of the standard library that any model may use. Their order is part of the wire format: only append."""


def shape_of_class(cls: type) -> Shape | None:
    """Return the shape of one of the model's own classes; None if a base class hides a part of its contents."""
    if issubclass(cls, Enum):
        if issubclass(cls, Flag):  # a combination of flags has no name
            return _immutable(lambda member: (member.value,), lambda parts: cls(*_require(parts, int)))
        return _immutable(lambda member: (member.name,), lambda parts: cls[parts[0]])
    has_dict = bool(cls.__dictoffset__)
    if issubclass(cls, tuple) and hasattr(cls, "_fields") and not has_dict:
        return _immutable(tuple, partial(_build_named_tuple, cls))
    attributes = _Attributes(cls)
    base: Any = next(base for base in (*_IMMUTABLE_BASES, *_CONTAINERS) if issubclass(cls, base))
    if base in _IMMUTABLE_BASES:
        plain = _IMMUTABLE_BASES[base]  # the parts are the plain value, and then the attributes
        return Shape(
            lambda value: (plain(value), *attributes.split(value)),
            lambda parts: attributes.fill(base.__new__(cls, *_require(parts[:1], base)), parts[1:]),
            is_mutable=has_dict,
        )
    try:
        base.__new__(cls)
    except TypeError:  # an abstract class, or one whose base is written in C
        return None
    if base is object:
        return _mutable(attributes.split, lambda parts: attributes.fill(object.__new__(cls), parts))
    split, fill = _CONTAINERS[base]  # the parts are one tuple of the attributes, and then the contents

    def split_container(value: Any) -> tuple[Any, ...]:
        is_own_dict = has_dict and value.__dict__ is value  # its items are its attributes
        return None if is_own_dict else attributes.split(value), *split(value)

    def build_container(parts: Sequence[Any]) -> Any:
        value = fill(base.__new__(cls), parts[1:])
        if parts[0] is not None:
            return attributes.fill(value, parts[0])
        object.__setattr__(value, "__dict__", value)
        return value

    return _mutable(split_container, build_container)


def _build_named_tuple(cls: Any, parts: tuple[Any, ...]) -> Any:
    if len(parts) != len(cls._fields):
        raise TypeError("wrong number of fields")
    return tuple.__new__(cls, parts)


class _Attributes:
    """Reads and writes the slots and the `__dict__` of the instances of a class, as names and values in turn."""

    def __init__(self, cls: type) -> None:
        members = (item for base in reversed(cls.__mro__) if "__slots__" in vars(base) for item in vars(base).items())
        self._slots = {name: member for name, member in members if isinstance(member, MemberDescriptorType)}
        self._has_dict = bool(cls.__dictoffset__)

    def split(self, value: Any) -> tuple[Any, ...]:
        parts = _split_dict(vars(value)) if self._has_dict else ()
        for name, slot in self._slots.items():
            try:
                parts += (name, slot.__get__(value))
            except AttributeError:  # the slot is empty
                continue
        return parts

    def fill(self, value: Any, parts: Sequence[Any]) -> Any:
        for name, part in _pair_up(parts):
            if name in self._slots:
                self._slots[name].__set__(value, part)
            else:
                vars(value)[sys.intern(name)] = part
        return value


def shape_of_inner_function(code: CodeType, globals: dict[str, Any]) -> Shape:
    """Return the shape of the functions that one `lambda` or nested `def` makes: their defaults and variables."""

    def split(function: FunctionType) -> tuple[Any, ...]:
        cells = function.__closure__ or ()
        return function.__defaults__, function.__kwdefaults__, *(cell.cell_contents for cell in cells)

    def build(parts: tuple[Any, ...]) -> FunctionType:
        defaults, keyword_defaults, *variables = parts
        function = FunctionType(code, globals, None, defaults, tuple(map(CellType, variables)))
        function.__kwdefaults__ = keyword_defaults
        return function

    return _mutable(split, build)


def split_array(value: Any) -> tuple[Any, ...]:
    """Return the parts of a NumPy array or number; the dimensions of a number are None."""
    is_array = isinstance(value, sys.modules["numpy"].ndarray)
    return value.dtype.str, value.shape if is_array else None, value.tobytes()


def build_array(parts: tuple[Any, ...]) -> Any:
    """Build an array or number. NumPy is not imported for it: a model that uses arrays has done so."""
    numpy = sys.modules["numpy"]
    type_name, dimensions, data = parts
    if type(type_name) is not str or numpy.dtype(type_name).kind not in NUMERIC_KINDS:
        raise TypeError("not an array of numbers")
    items = numpy.frombuffer(data, type_name)
    return items.reshape(())[()] if dimensions is None else items.reshape(dimensions).copy()


NUMERIC_KINDS = "biufc"
ARRAY_SHAPE = _mutable(split_array, build_array)


def is_numeric_array(value: Any) -> bool:
    """Return whether a value is a NumPy array of numbers or Booleans, or one such number."""
    numpy = sys.modules.get("numpy")
    if numpy is None or not (type(value) is numpy.ndarray or isinstance(value, numpy.generic)):
        return False
    return bool(value.dtype.kind in NUMERIC_KINDS)
