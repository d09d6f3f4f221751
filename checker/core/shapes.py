"""Takes objects of any class apart, and builds them again, without running the user's code.

`identity` needs this for the canonical forms of states. The parts of `{"a": 1}` are `("a", 1)`. Those of an object are
the names of its attributes, their values, and then the contents of its built-in base class, such as `list`. An object
of an extension type is split as `copy` does it, by `__reduce_ex__`. So is a library's container, such as a
`SortedDict`; building that again may run the user's code for the order of its items.
"""

import struct
import sys
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from contextlib import suppress
from enum import Enum
from functools import cached_property
from itertools import chain, count
from operator import is_, lt
from pickle import PicklingError
from types import BuiltinFunctionType, CellType, CodeType, FunctionType, ModuleType
from typing import Any
from weakref import ProxyTypes

from precede.checker.support.job_caches import around_all_jobs
from precede.models.introspection import FROZEN_DICT, split_count
from .code.bytecode import is_assigned_once
from .code.classes import slots_of
from .code.provenance import is_written_in_c
from .code.reach import is_installed_file, is_standard_module

held_code: set[CodeType] = set()
"""The code of the inner functions and lambdas that states and packets have held. It is part of their forms, so it must
not be replaced by instrumented code."""
around_all_jobs.append(held_code.clear)


class Shape:
    """Splits the values of one class into parts, and builds them again without running the user's constructor.

    `kind` is the class. `split(value)` returns the parts, and `build(parts)` is its inverse.
    `is_mutable`: a model may change such a value, so it gets a copy. `may_change`: Python does not prevent a change,
    which also holds for a frozen dataclass.
    """

    __slots__ = ("__weakref__", "build", "is_mutable", "kind", "may_change", "split")

    def __init__(
        self,
        kind: type,
        split: Callable[[Any], Sequence[Any]],
        build: Callable[[Any], Any],
        is_mutable: bool = False,
        may_change: bool = False,
    ) -> None:
        self.kind, self.split, self.build = kind, split, build
        self.is_mutable, self.may_change = is_mutable, is_mutable or may_change

    def __repr__(self) -> str:
        return f"<{self.kind.__qualname__}>"


class _Reference:
    """A wrapper that compares an object by identity, without calling its `__eq__` or `__hash__`."""

    __slots__ = ("target",)

    def __init__(self, target: Any) -> None:
        self.target = target

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Reference) and self.target is other.target

    def __hash__(self) -> int:
        return id(self.target)


class _Opaque:
    """A wrapper for an object of an extension type that hides its contents; it falls back on the object's `==`."""

    def __init__(self, target: Any) -> None:
        self.target = target

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Opaque) and (self.target is other.target or bool(self.target == other.target))

    def __hash__(self) -> int:
        return hash(self.target) if isinstance(self.target, Hashable) else 0


_REFERENCE = Shape(_Reference, lambda value: (), lambda parts: parts[0].target)
"""The shape of an object that stands for itself, such as a class or an enum member."""


def is_opaque(parts: Sequence[Any]) -> bool:
    """Return whether `parts` come from an object that hides its contents, such as a lock or a file."""
    return len(parts) == 1 and type(parts[0]) is _Opaque


def is_library_value(kind: type) -> bool:
    """Return whether a class of the standard library says by `__reduce__` what its values consist of.

    Their attributes are private, and may be caches that fill later, as those of a path do.
    """
    is_library = is_standard_module(kind.__module__)
    return is_library and any("__reduce__" in vars(base) for base in kind.__mro__[:-1])


def derive_shape(value_type: type, holds_mutable: Callable[[Any], bool]) -> Shape:
    """Build the `Shape` of a class. `holds_mutable` tells whether a value has a mutable object at any depth."""
    if issubclass(value_type, Enum | type | ModuleType):
        return _REFERENCE
    base: Any = next(base for base in value_type.__mro__ if base in _BUILTIN_CONVERTERS or _is_extension_type(base))
    if base not in _BUILTIN_CONVERTERS or (base is object and is_library_value(value_type)):
        # Its contents are hidden, so it is split as `copy` does. It counts as mutable unless it hashes by content.
        is_mutable = vars(object)["__hash__"] is value_type.__hash__ or value_type.__hash__ is None
        return Shape(value_type, _reduce, _rebuild, is_mutable, may_change=True)
    split_base, base_arguments = _BUILTIN_CONVERTERS[base]
    # A list, dict, set or the like: it is filled by `__init__`, whereas an immutable base is filled by `__new__`.
    is_container = base.__hash__ is None
    is_mutable = is_container or (base is object and not _is_frozen(value_type))
    fill = _fill_ordered_dict if base is OrderedDict and value_type is not base else base.__init__

    def create(parts: Sequence[Any]) -> Any:
        if not is_container:
            return base.__new__(value_type, *base_arguments(parts))
        value = base.__new__(value_type)
        fill(value, *base_arguments(parts))
        return value

    base_shape = Shape(value_type, split_base, create, is_mutable)
    has_attributes = slots_of(value_type) or value_type.__dictoffset__
    shape = _add_attributes(base_shape, holds_mutable) if has_attributes else base_shape
    return _prefer_arguments(shape, holds_mutable) if _is_library_container(value_type) else shape


def _fill_ordered_dict(value: OrderedDict[Any, Any], pairs: Iterable[tuple[Any, Any]]) -> None:
    """Unlike the other containers, this one's constructor would run the `__setitem__` of a subclass."""
    for key, item in pairs:
        OrderedDict.__setitem__(value, key, item)


def _is_library_container(kind: type) -> bool:
    """Return whether a class is a mutable container of an installed package, with a `__reduce__` of its own.

    A subclass that only inherits this method may have contents that it leaves out.
    """
    is_container = issubclass(kind, Collection) and kind.__hash__ is None and not slots_of(kind)
    file = getattr(sys.modules.get(kind.__module__), "__file__", None) or ""
    return is_container and bool(kind.__dictoffset__) and "__reduce__" in vars(kind) and is_installed_file(file)


_BY_ARGUMENTS, _BY_ATTRIBUTES = range(2)
"""The first part of a library's container, which says what the others are."""
_never_tie = frozenset({int, str, bytes}).issuperset


def _prefer_arguments(by_attributes: Shape, holds_mutable: Callable[[Any], bool]) -> Shape:
    """Return the shape that splits a library's container into the arguments of its constructor.

    Its attributes, with their indexes and bound methods, cost many times as much. They remain the parts of a value that
    the constructor might not restore.
    """
    kind = by_attributes.kind
    is_restored: dict[tuple[str, ...], bool] = {}  # by the names of the attributes, to which a model may add

    def split(value: Any) -> Sequence[Any]:
        try:
            create, arguments = value.__reduce__()
            if (has_known_attributes := is_restored.get(names := (*value.__dict__,))) is None:
                is_private = all(name.startswith("_") or callable(part) for name, part in vars(value).items())
                has_known_attributes = is_restored[names] = is_private and vars(create(*arguments)).keys() == set(names)
            if create is kind and has_known_attributes and _keeps_order(value, arguments, holds_mutable):
                return _BY_ARGUMENTS, *arguments
        except Exception:  # it refuses to be copied, or its items cannot be compared any more
            pass
        return _BY_ATTRIBUTES, *by_attributes.split(value)

    def build(parts: Sequence[Any]) -> Any:
        return kind(*parts[1:]) if parts[0] == _BY_ARGUMENTS else by_attributes.build(parts[1:])

    return Shape(kind, split, build, is_mutable=True)


def _keeps_order(container: Any, arguments: tuple[Any, ...], holds_mutable: Callable[[Any], bool]) -> bool:
    """Return whether a container that is built from these arguments has the same order, although it may sort anew."""
    for argument in arguments:
        if argument is not None and not (type(argument) in (dict, list) and _never_tie(map(type, argument))):
            break
    else:  # the usual case, which needs no call of the library
        return True
    items, keys = [*container], [*filter(callable, arguments)]
    if not keys and all(map(lt, items, items[1:])):
        return True
    # A set forgets the order of items that tie, and a sort key that the container has stored may be out of date.
    if any(isinstance(argument, set) for argument in arguments) or (keys and holds_mutable((*keys, *items))):
        return False
    rebuilt = [*type(container)(*arguments)]
    return len(rebuilt) == len(items) and all(map(is_, rebuilt, items))


_OWN_ATTRIBUTES = "\0"
"""Stands for the names of the attributes of a dict that is its own `__dict__`."""


def _add_attributes(base_shape: Shape, holds_mutable: Callable[[Any], bool]) -> Shape:
    """Return the shape whose parts are the attributes' names as one string, their values, and those of `base_shape`."""
    value_type, is_mutable = base_shape.kind, base_shape.is_mutable
    split_base, create = base_shape.split, base_shape.build
    slots, has_dict = slots_of(value_type), bool(value_type.__dictoffset__)
    members = (item for cls in value_type.__mro__ for item in vars(cls).items())
    cached_names = {name for name, member in members if isinstance(member, cached_property)}

    def split(value: Any) -> Sequence[Any]:
        attributes = value.__dict__ if has_dict else {}
        if attributes is value:
            return (_OWN_ATTRIBUTES, *split_base(value))
        if slots:
            attributes = attributes | _slot_values(value, slots)
        if cached_names and not is_mutable:  # whether a `cached_property` is filled must not tell equal values apart
            lasting = {name: part for name, part in attributes.items() if name not in cached_names}
            if not holds_mutable((*lasting.values(), *split_base(value))):  # else a cached result may be out of date
                attributes = lasting
        return ("\0".join(attributes), *attributes.values(), *split_base(value))

    def build(parts: Sequence[Any]) -> Any:
        if parts[0] == _OWN_ATTRIBUTES:
            value = create(parts[1:])
            object.__setattr__(value, "__dict__", value)
            return value
        names = parts[0].split("\0") if parts[0] else []
        value = create(parts[1 + len(names) :])
        for name, part in zip(names, parts[1:], strict=False):
            if name in slots:
                slots[name].__set__(value, part)
            else:
                vars(value)[name] = part
        return value

    return Shape(value_type, split, build, is_mutable, may_change=True)


def _is_frozen(cls: type) -> bool:
    """Return whether a class compares by content, and is a frozen dataclass or is hashable and used like one."""
    if cls.__eq__ is vars(object)["__eq__"]:
        return False
    if getattr(getattr(cls, "__dataclass_params__", None), "frozen", False):
        return True
    is_hashable = cls.__hash__ not in (None, vars(object)["__hash__"])
    return is_hashable and not is_standard_module(cls.__module__) and is_assigned_once(cls)


def _slot_values(value: Any, slots: dict[str, Any]) -> dict[str, Any]:
    """Return the slots of `value` that are set, without running its `__getattr__`."""
    values = {}
    for name, descriptor in slots.items():
        try:
            values[name] = descriptor.__get__(value)
        except AttributeError:
            continue
    return values


def _split_function(function: FunctionType) -> Sequence[Any]:
    """Split a function that another one defines, such as the factory of a defaultdict: each call makes a new one."""
    if "<locals>" not in function.__code__.co_qualname:
        return (_Reference(function),)
    held_code.add(function.__code__)
    code, namespace = _Reference(function.__code__), _Reference(function.__globals__)
    variables = function.__defaults__, function.__kwdefaults__, vars(function) or None, function.__closure__
    return code, namespace, *variables


def _build_function(parts: Sequence[Any]) -> Any:
    if len(parts) == 1:  # a global function
        return parts[0].target
    code, namespace, defaults, keyword_defaults, attributes, closure = parts
    function = FunctionType(code.target, namespace.target, None, defaults, closure)
    function.__kwdefaults__ = keyword_defaults
    vars(function).update(attributes or {})
    return function


def _split_cell(cell: CellType) -> Sequence[Any]:
    with suppress(ValueError):  # the variable is not set
        return (cell.cell_contents,)
    return ()


FUNCTION_SHAPE = Shape(FunctionType, _split_function, _build_function, may_change=True)
CELL_SHAPE = Shape(CellType, _split_cell, lambda parts: CellType(*parts), is_mutable=True)


def _is_extension_type(cls: type) -> bool:
    """Return whether a class is written in C, so that attributes may not be all of its contents."""
    is_native = is_written_in_c(cls) or isinstance(vars(cls).get("__new__"), BuiltinFunctionType)
    return is_native and cls.__basicsize__ > object.__basicsize__


def _reduce(value: Any) -> Sequence[Any]:
    """Split an object of an extension type, such as a Decimal or a date, as `copy` does."""
    if type(value) in ProxyTypes:  # it would pass the question on to its target
        return (_Opaque(value),)
    if type(value) is count:
        with suppress(ValueError):
            return _Opaque(count), split_count(value), None
    try:
        reduced = value.__reduce_ex__(4)
    except TypeError, RuntimeError, PicklingError:
        return (_Opaque(value),)
    if isinstance(reduced, str):  # the name of a global
        return (_Reference(value),)
    if any(part is not None for part in reduced[3:]):  # iterators over its items, which `_rebuild` does not support
        return (_Opaque(value),)
    create, arguments = reduced[:2]
    state = reduced[2] if len(reduced) > 2 else None
    if not isinstance(state, dict) and (attributes := getattr(value, "__dict__", None)) and _is_users(type(value)):
        # The `__reduce__` of its base omits the attributes of a subclass.
        return _Opaque(create), arguments, state, (*attributes.items(),)
    return _Opaque(create), arguments, state


def _is_users(kind: type) -> bool:
    file = getattr(sys.modules.get(kind.__module__), "__file__", None) or ""
    return not (is_standard_module(kind.__module__) or is_installed_file(file))


def _rebuild(parts: Sequence[Any]) -> Any:
    if len(parts) == 1:  # `_reduce` has only wrapped the object
        return parts[0].target
    create, arguments, state, *attributes = parts
    value = create.target(*arguments)
    if state is not None:
        (value.__setstate__ if hasattr(value, "__setstate__") else vars(value).update)(state)
    if attributes:
        vars(value).update(*attributes)
    return value


def _pairs(parts: Sequence[Any]) -> Iterable[tuple[Any, Any]]:
    return zip(parts[::2], parts[1::2], strict=True)


_flatten = chain.from_iterable
_items: Callable[[Any], tuple[Any, ...]] = ().__add__
"""Returns the items of a tuple as a plain tuple, without running any method of a subclass."""
_BUILTIN_CONVERTERS: dict[type, tuple[Callable[[Any], Sequence[Any]], Callable[[Any], Sequence[Any]]]] = {
    object: (lambda value: (), tuple),
    bool: (lambda value: (int(value),), tuple),
    int: (lambda value: (int.__int__(value),), tuple),
    str: (lambda value: (str.__str__(value),), tuple),
    bytes: (lambda value: (bytes(memoryview(value)),), tuple),
    bytearray: (lambda value: (bytes(memoryview(value)),), tuple),
    float: (lambda value: (struct.pack("d", value),), lambda parts: struct.unpack("d", parts[0])),
    complex: (lambda value: (value.real, value.imag), tuple),
    range: (lambda value: (value.start, value.stop, value.step), tuple),
    tuple: (_items, lambda parts: (parts,)),
    list: (list.copy, lambda parts: (parts,)),
    frozenset: (lambda value: (frozenset(value),), tuple),
    set: (lambda value: (frozenset(value),), tuple),
    deque: (lambda value: (value.maxlen, *deque.__iter__(value)), lambda parts: (parts[1:], parts[0])),
    dict: (lambda value: (*_flatten(dict.items(value)),), lambda parts: (_pairs(parts),)),
    OrderedDict: (lambda value: (*_flatten(OrderedDict.items(value)),), lambda parts: (_pairs(parts),)),
    defaultdict: (
        lambda value: (value.default_factory, *_flatten(dict.items(value))),
        lambda parts: (parts[0], _pairs(parts[1:])),
    ),
}
"""For each built-in base class: functions from a value to its parts, and from the parts to constructor arguments."""
if FROZEN_DICT:
    _BUILTIN_CONVERTERS[FROZEN_DICT] = (
        lambda value: (*_flatten(FROZEN_DICT.items(value)),),
        _BUILTIN_CONVERTERS[dict][1],
    )
