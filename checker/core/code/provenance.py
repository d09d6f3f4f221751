"""Recognises the code of the standard library, and the methods that `namedtuple`, `dataclass` and attrs generate.

An analysis does not read such code, but relies on its known meaning: a generated `__eq__` compares the fields. Taking a
user's method for one of these could give a false proof.

Names prove nothing: `make_dataclass` gives a user's class the `__module__` "types", `functools.wraps` copies names, and
a method can be assigned to another class. So a definition is recognised by identity. A generated method has no
identity, so it is compared with the one that its library generates for a new class with the same fields, a
*twin class*.

`owner` is always the class that has the method in its own namespace.
"""

import builtins
import collections
import dataclasses
import dis
import sys
from collections.abc import Iterable
from functools import cache
from types import FunctionType
from typing import Any

from precede.checker.support.job_caches import per_job
from .reach import read_closure

_IMMUTABLE_TYPE = 1 << 8
"""The flag `Py_TPFLAGS_IMMUTABLETYPE`, which no class that is written in Python has."""


def is_written_in_c(cls: type) -> bool:
    """Return whether this is a built-in class, or one of an extension module, whose methods cannot be replaced."""
    return bool(cls.__flags__ & _IMMUTABLE_TYPE)


def find_module(definition: Any) -> str:
    """Return the name of the module that really defines this function or class; "" if there is none."""
    if isinstance(definition, FunctionType):
        name = str(definition.__globals__.get("__name__"))
        return name if getattr(sys.modules.get(name), "__dict__", None) is definition.__globals__ else ""
    if not isinstance(definition, type):
        return ""
    name = str(definition.__module__)
    members = getattr(sys.modules.get(name), "__dict__", {})
    return name if is_written_in_c(definition) or members.get(definition.__name__) is definition else ""


def is_tuple_method(owner: Any, name: str) -> bool:
    """Return whether `namedtuple` wrote this method of the class, for the fields of the class."""
    if not issubclass(owner, tuple) or "_fields" not in vars(owner):
        return False
    function, expected = _own_function(owner, name), _own_function(_tuple_twin(tuple(owner._fields)), name)
    if not _have_same_code(function, expected) or read_closure(function) != read_closure(expected):
        return False
    # The generated constructor calls this global, which must still be the constructor of tuples.
    return name != "__new__" or function.__globals__.get("_tuple_new") is tuple.__new__


def is_dataclass_method(owner: Any, name: str) -> bool:
    """Return whether `dataclass` wrote this method of the class, for the fields of the class."""
    if "__dataclass_fields__" not in vars(owner) or (function := _own_function(owner, name)) is None:
        return False
    expected = _own_function(_dataclass_twin(owner), name)
    if name == "__repr__":
        return _are_same_repr(function, expected)
    return _have_same_code(function, expected) and not _has_shadowed_builtin(function)


def is_written_by_attrs(function: Any) -> bool:
    """Return whether attrs has compiled this function, or defines it in its own module."""
    if not isinstance(function, FunctionType):
        return False
    is_compiled = function.__code__.co_filename.startswith("<attrs generated")
    return is_compiled or find_module(function) == "attr._make"


def is_attrs_method(owner: Any, name: str) -> bool:
    """Return whether attrs wrote this method for the fields of the class, and it is one whose effect is known.

    Any other is not, such as the `__getattr__` that attrs adds for a `cached_property`.
    """
    function, fields = _own_function(owner, name), vars(owner).get("__attrs_attrs__")
    if fields is None or not is_written_by_attrs(function) or _has_shadowed_builtin(function):
        return False
    written_as: str = function.__code__.co_name  # differs from `name` after `__gt__ = __lt__`
    match name:
        case "__repr__":
            return _are_same_repr(function, _own_function(_attrs_twin(owner), name))
        case "__eq__":
            return _have_same_code(function, _own_function(_attrs_twin(owner), name))
        case "__init__":
            # attrs keeps the fields that a constructor assigns in a global, which version 26.2 has renamed.
            stored = function.__globals__.get("__attrs_attr_dict", function.__globals__.get("attr_dict", {}))
            assigned = [one for one in fields if one.init or one.default is not sys.modules["attr"].NOTHING]
            return written_as == name and _are_same(stored.values(), assigned)
        case "__lt__" | "__le__" | "__gt__" | "__ge__" if written_as == name:
            to_tuple = read_closure(function)["attrs_to_tuple"]
            compared = read_closure(to_tuple)["attrs"]
            return _are_same(compared, [one for one in fields if one.order])
        case "__hash__" | "__str__":
            return written_as == name and function.__qualname__ == f"{owner.__qualname__}.{name}"
        case "__ne__":
            return written_as == name
        case "__setattr__":
            return written_as in (name, "_frozen_setattrs")
    # `copies.survives_copying` tries out the first two. No translated code calls the others.
    return name in ("__getstate__", "__setstate__", "__delattr__", "__replace__", "__attrs_init__")


def _are_same(a: Iterable[object], b: Iterable[object]) -> bool:
    return list(map(id, a)) == list(map(id, b))


def _are_same_repr(function: FunctionType, expected: FunctionType) -> bool:
    """Return whether two `__repr__` have the same code, and so have the functions that they wrap.

    `dataclass`, and attrs from 26.2 on, wrap the method in a guard against recursion that is the same for all classes.
    """
    if not _have_same_code(function, expected):
        return False
    captured = read_closure(function)
    wrapped = {name: value for name, value in read_closure(expected).items() if isinstance(value, FunctionType)}
    return all(_have_same_code(captured.get(name), value) for name, value in wrapped.items())


def _has_shadowed_builtin(function: FunctionType) -> bool:
    """Return whether a generated method reads a name such as `hash` to which the user's module gives another value."""
    redefined = vars(builtins).keys() & function.__globals__.keys() & set(function.__code__.co_names)
    shadowed = {name for name in redefined if function.__globals__[name] is not vars(builtins)[name]}
    instructions = dis.get_instructions(function) if shadowed else ()
    return any(one.opname == "LOAD_GLOBAL" and one.argval in shadowed for one in instructions)


@cache
def _tuple_twin(names: tuple[str, ...]) -> type:
    return collections.namedtuple("Twin", names, rename=True)


@per_job
@cache
def _dataclass_twin(cls: Any) -> type:
    """Return a new dataclass with the fields and the options of this one."""
    options = {name: getattr(cls.__dataclass_params__, name) for name in ("eq", "order", "unsafe_hash", "frozen")}
    # `dataclasses.fields` leaves out each InitVar, which is a parameter of the constructor.
    annotations = {"_FIELD": object, "_FIELD_INITVAR": dataclasses.InitVar}
    declared = (one for one in cls.__dataclass_fields__.values() if one._field_type.name in annotations)
    fields = [(one.name, annotations[one._field_type.name], _copy_field(one)) for one in declared]
    namespace = {"__post_init__": None} if hasattr(cls, "__post_init__") else {}
    options["slots"] = "__slots__" in vars(cls)
    try:
        return dataclasses.make_dataclass("Twin", fields, namespace=namespace, **options)
    except TypeError, ValueError:  # the fields were changed after the class was defined, so no method fits them
        return object


def _copy_field(field: dataclasses.Field[Any]) -> Any:
    """Return a field with the same options. Its default is None, so that no code of the model runs."""
    options = {name: getattr(field, name) for name in ("init", "repr", "hash", "compare", "kw_only")}
    missing = type(dataclasses.MISSING)  # a class that was pickled for another process has a copy of MISSING
    if type(field.default) is not missing:
        options["default"] = None
    elif type(field.default_factory) is not missing:
        options["default_factory"] = field.default_factory
    return dataclasses.field(**options)


@per_job
@cache
def _attrs_twin(cls: Any) -> Any:
    """Return a new attrs class whose fields are printed and compared as those of this one."""
    attr = sys.modules["attr"]
    fields = {one.name: attr.ib(repr=one.repr, eq=one.eq_key or one.eq) for one in cls.__attrs_attrs__}
    return attr.make_class("Twin", fields, init=False)


def _own_function(owner: type, name: str) -> Any:
    """Return the function that the class itself has under this name; None if it has none."""
    member: Any = vars(owner).get(name)
    function = member.__func__ if type(member) in (staticmethod, classmethod) else member
    return function if isinstance(function, FunctionType) else None


def _have_same_code(a: object, b: object) -> bool:
    if not (isinstance(a, FunctionType) and isinstance(b, FunctionType)):
        return False
    parts = ("co_code", "co_consts", "co_names", "co_varnames", "co_freevars")
    return all(getattr(a.__code__, part) == getattr(b.__code__, part) for part in parts)
