"""Looks up names and attributes by Python's rules.

    clock              a local variable; else one of an enclosing function, a global or a built-in
    state.clock        a field of a struct
    self.is_ready      a `BoundMethod` of the model; a property is executed at once

The model's own fields and the globals are concrete Python values, which `to_symbolic` converts. An attribute whose
look-up could run unknown code, such as a descriptor, is refused.
"""

import inspect
from abc import ABCMeta
from types import ClassMethodDescriptorType, FunctionType, MethodDescriptorType, ModuleType, WrapperDescriptorType
from typing import Any, Protocol

from precede.checker.core.code.classes import is_descriptor, user_method
from precede.checker.core.code.declared_fields import declares_fields
from precede.checker.core.code.reach import CACHED_FUNCTION
from precede.models import Model
from precede.models.introspection import FROZEN_DICT
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, has_fixed_keys, is_plain_enum
from ..library.printing import LOGGING_METHODS
from ..operations.arrays import array_attribute
from ..operations.dicts import is_counter
from ..operations.special_methods import call_implicitly
from ..values import MISSING, EnumWord, SymCollection, SymString, SymTuple, Value
from ..values.constants import to_symbolic
from ..values.scopes import BoundMethod, Scope


def look_up_name(evaluator: Evaluator, name: str) -> Value:
    """Return the value of a name, by Python's scoping rules."""
    _require_unmangled(name)
    scope: Scope | None = evaluator.scope
    while scope is not None:
        if name in scope.local_names:
            return evaluator.read(name, scope)
        scope = scope.outer
    # It is no variable of the running code, so look in the real function's closure, its globals and the built-ins.
    function = evaluator.scope.function
    if name in function.__code__.co_freevars and function.__closure__:
        try:
            return to_symbolic(function.__closure__[function.__code__.co_freevars.index(name)].cell_contents)
        except ValueError:
            raise Unsupported(f"{name} has no value") from None
    for names in (function.__globals__, function.__builtins__):  # type: ignore[attr-defined]
        if name in names:
            return to_symbolic(names[name])
    raise Unsupported(f"{name} is not defined")


def get_member(evaluator: Evaluator, owner: Value, name: str) -> Value:
    """Evaluate `owner.name`."""
    _require_unmangled(name)
    for look_up in (_library_attribute, _symbolic_attribute, _concrete_attribute):
        if (value := look_up(evaluator, owner, name)) is not MISSING:
            return value
    raise Unsupported(f"the attribute {name} of {sym.describe(owner)} is read")


def _symbolic_attribute(evaluator: Evaluator, owner: Value, name: str) -> Value:
    """Evaluate `owner.name` for a struct or a collection; else MISSING. A built-in method is bound by its name."""
    if sym.is_frozen_dict(owner) and name not in vars(FROZEN_DICT):
        return MISSING
    if has_fixed_keys(owner):  # it is represented as a struct, but has only the attributes of a dict
        return BoundMethod(name, owner) if name in vars(dict) else MISSING
    if name in ("total", "subtract") and is_counter(owner):
        return BoundMethod(name, owner)
    if isinstance(owner, SymTuple) and name in field_names(owner.kind):
        return owner.items[field_names(owner.kind).index(name)]
    if not isinstance(owner, SymTuple | SymCollection) or not _has_member(owner.kind, name):
        return MISSING
    is_replace = name == "_replace" and issubclass(owner.kind, tuple)
    if is_replace or owner.kind in (range, dict, *sym.SEQUENCES, *sym.SETS):
        return BoundMethod(name, owner)
    return _bind_member(evaluator, inspect.getattr_static(owner.kind, name), owner, owner.kind)


def _concrete_attribute(evaluator: Evaluator, owner: Value, name: str) -> Value:
    """Evaluate `owner.name` for the model, a class or a module; else MISSING."""
    is_model = isinstance(owner, Model) and type(owner).__getattribute__ is object.__getattribute__
    if not is_model and type(owner) not in (type, ABCMeta, type(Protocol), ModuleType):
        return MISSING
    if (member := inspect.getattr_static(owner, name, MISSING)) is MISSING:  # this look-up runs no code
        return MISSING
    # An attribute of the instance or module itself is a plain value. One of the class is bound as Python does.
    if not isinstance(owner, type) and vars(owner).get(name, MISSING) is member:
        return to_symbolic(member)
    if is_model:
        return _bind_member(evaluator, member, instance=owner, kind=type(owner))
    return _bind_member(evaluator, member, instance=None, kind=owner)


def _library_attribute(evaluator: Evaluator, owner: Value, name: str) -> Value:
    """Evaluate `owner.name` for an Enum, a string, a logger, a NumPy array, or an untracked value; else MISSING."""
    if is_plain_enum(owner) and name in owner.__members__:
        return to_symbolic(owner[name])
    if isinstance(owner, EnumWord) and name in ("name", "value"):
        return to_symbolic(getattr(owner.member, name))
    # The name of a member that varies can only be printed.
    if isinstance(owner, SymString) and name == "name" and all(isinstance(x, EnumWord) for x in owner.words):
        return sym.FormattedString()
    if sym.is_array(owner) and name in ("T", "shape"):
        return array_attribute(evaluator, owner, name)
    is_method = (type(owner) is str and name in ("format", "join")) or (owner is sym.LOGGER and name in LOGGING_METHODS)
    if sym.is_array(owner) or isinstance(owner, sym.Untracked):
        is_method = callable(getattr(owner.kind, name, None))
    return BoundMethod(name, owner) if is_method else MISSING


def _bind_member(evaluator: Evaluator, member: Any, instance: Value, kind: type) -> Value:
    """Read a class member through `instance` (None: through the class), as Python binds methods and properties."""
    if type(member) is staticmethod:
        return to_symbolic(member.__func__)
    if type(member) is classmethod and isinstance(member.__func__, FunctionType):
        return BoundMethod(member.__func__, kind)
    if type(member) in (FunctionType, CACHED_FUNCTION):
        return member if instance is None else BoundMethod(member, instance)
    if type(member) is property and instance is not None:
        return call_implicitly(evaluator, member.fget, [instance], "a property")
    # A method of a built-in class that is read through the class, as in `set.union`.
    if type(member) in (MethodDescriptorType, ClassMethodDescriptorType) and member.__objclass__ is kind:
        return member
    if type(member) is WrapperDescriptorType:
        raise Unsupported(f"{member.__objclass__.__name__}.{member.__name__} is used")
    if member is vars(type)["__name__"] or member is vars(object)["__class__"]:
        raise Unsupported("the name or the class of an object is looked up")
    if is_descriptor(member):
        raise Unsupported(f"a member of {kind.__name__} is a {type(member).__name__}")
    return to_symbolic(member)


def super_attribute(evaluator: Evaluator, name: str) -> Value:
    """Evaluate `super().name`: search the classes that follow the running method's class in the MRO of `self`."""
    code = evaluator.scope.function.__code__
    instance = look_up_name(evaluator, code.co_varnames[0]) if code.co_argcount else None
    kind = instance.kind if isinstance(instance, SymTuple) else type(instance)
    is_method = isinstance(instance, Model | SymTuple) and evaluator.scope.outer is None
    if is_method and issubclass(kind, current_class := look_up_name(evaluator, "__class__")):
        later = kind.__mro__[kind.__mro__.index(current_class) + 1 :]
        for base in later:
            if name == "__init__" and not any(user_method(x, name) or declares_fields(x) for x in later):
                return _do_nothing
            if name in vars(base):
                return _bind_member(evaluator, vars(base)[name], instance, kind)
    raise Unsupported(f"super().{name} is not found")


def _do_nothing() -> None:
    """Stand for `super().__init__()` where that is the constructor of `object`."""


def _has_member(kind: type, name: str) -> bool:
    """Return whether the class or a base defines the name. A KeyedStruct, which stands in for a dict, has none."""
    return not issubclass(kind, sym.KeyedStruct) and any(name in vars(base) for base in kind.__mro__)


def _require_unmangled(name: str) -> None:
    """Refuse a private name such as `__x`. Python renames it in a class, and the syntax tree does not show that."""
    if name.startswith("__") and not name.endswith("__"):
        raise Unsupported(f"the name {name} begins with two underscores")
