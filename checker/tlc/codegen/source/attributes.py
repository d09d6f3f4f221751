"""Looks up global names and attributes: fields, properties, methods and constants."""

import ast
import builtins
import inspect
from dataclasses import replace
from enum import Enum
from functools import cached_property
from types import FunctionType
from typing import Any, NamedTuple

from precede.checker.core.code.declared_fields import declares_fields
from precede.models import Model
from precede.models.introspection import MAPPINGS
from . import syntax as tla
from .containers import get_field
from .context import Context, Frame
from .datatypes import INT, NONE, STATIC, STR
from .liveness import find_read_names
from .operators import is_written
from .unions import build_type_test
from .values import Choice, Place, Untranslatable, Value, choose_value, from_python, narrow

NAMED_TYPES = (int, str, set, frozenset)


class Closure(NamedTuple):
    """A lambda or a local function, with the frame in which it was defined."""

    node: ast.Lambda | ast.FunctionDef
    frame: Frame
    default_inputs: tuple[tuple[str, Value], ...] = ()
    """The local variables that its default arguments read, with their values at its definition."""


class Method(NamedTuple):
    """A method with its object. `function` is a name for the methods of built-in types."""

    owner: Value
    function: Any
    is_inherited: bool = False
    """Whether it was reached through `super()`. It is then translated as a part of the method that extends it."""


class Super(NamedTuple):
    """The result of `super()` in a method of `cls`."""

    owner: Value
    cls: type


def to_static(constant: Any) -> Value:
    """Return a value that exists only during the translation."""
    return Value(tla.NONE, STATIC, constant)


def define_function(context: Context, node: ast.Lambda | ast.FunctionDef) -> Value:
    """Translate a lambda or a local `def`."""
    defaults = filter(None, [*node.args.defaults, *node.args.kw_defaults])
    names = sorted({name for default in defaults for name in find_read_names(default)})
    inputs = tuple((name, look_up(context, name)) for name in names if context.find(name))
    return to_static(Closure(node, context.frame, inputs))


def look_up(context: Context, name: str) -> Value:
    """Return the value of a variable."""
    if variable := context.find(name):
        return context.read(Place(variable))
    function = context.frame.function
    code = function.__code__
    if not context.find_scope(name) and name not in (*code.co_varnames, *code.co_cellvars):
        if name in code.co_freevars:
            return from_python(function.__closure__[code.co_freevars.index(name)].cell_contents)
        for scope in (function.__globals__, vars(builtins)):
            if name in scope:
                return name_constant(context, name, scope[name])
    raise Untranslatable(f"the translation has no value for `{name}` here", "assign it, or pass it as an argument")


def name_constant(context: Context, name: str, constant: Any) -> Value:
    """Translate a constant of a module or a class. A number, a string or a collection keeps its name."""
    value = from_python(constant)
    # A string inside a tuple may be a tag or a key, which the translation must see.
    is_table = type(constant) in (tuple, list) and STR not in value.type.walk()
    if value.type == STATIC or not (type(constant) in NAMED_TYPES or is_table) or value.expr == tla.EMPTY:
        return value
    definition = context.named_constants.setdefault((name, value.expr), tla.Operator(name))
    definition.body = value.expr
    return replace(value, expr=definition)


def get_attribute(context: Context, owner: Value, name: str) -> Value:
    """Translate `owner.name`."""
    constant = owner.constant
    if isinstance(constant, Super):
        cls = type(constant.owner.constant) if constant.owner.type == STATIC else constant.owner.type.cls
        found = _get_class_attribute(context, constant.owner, cls.__mro__[cls.__mro__.index(constant.cls) + 1 :], name)
        return to_static(found.constant._replace(is_inherited=True)) if isinstance(found.constant, Method) else found
    if isinstance(constant, Choice):
        raise Untranslatable(f"`{name}` is read from a class or function that varies", "use `if`")
    if isinstance(constant, Closure | Method):
        raise Untranslatable(f"the attribute `{name}` of a function is not translated")
    if (id(constant), name) in context.constants:
        return Value(tla.Node(name), INT)
    if isinstance(constant, Model) and name not in vars(constant):
        return _get_class_attribute(context, owner, type(constant).__mro__, name)
    if owner.type == STATIC or isinstance(constant, Enum):
        if not hasattr(constant, name):
            raise Untranslatable(f"the attribute `{name}` is not found")
        found = getattr(constant, name)
        return name_constant(context, name, found) if _is_constant_of(constant, name) else from_python(found)
    if name == "__class__":
        return context.call(to_static(type), [owner])
    if any(name in type_.names and type_.cls not in MAPPINGS for type_ in owner.type.alternatives):
        return get_field(owner, name)
    if owner.type.cls and issubclass(owner.type.cls, Enum) and name in ("name", "value"):
        return select_case(owner, [(member, getattr(member, name)) for member in owner.type.cls])
    owner = narrow(owner, lambda type_: type_ != NONE and hasattr(type_.cls, name), f"the attribute `{name}`")
    first, *others = owner.type.alternatives
    if all(type_.cls is first.cls for type_ in others):
        return _get_class_attribute(context, owner, first.cls.__mro__, name)
    rest = narrow(owner, lambda type_: type_ != first, name)
    return context.choose(
        build_type_test(owner, lambda type_: type_ == first),
        lambda: get_attribute(context, replace(owner, type=first), name),
        lambda: get_attribute(context, rest, name),
    )


def select_case(key: Value, table: list[tuple[Any, Any]]) -> Value:
    """Return the constant that a table of pairs has for the key."""
    (case, result), *rest = table
    if not rest:
        return from_python(result)
    return choose_value(tla.relate(key.expr, "=", from_python(case).expr), from_python(result), select_case(key, rest))


def _get_class_attribute(context: Context, owner: Value, classes: tuple[type, ...], name: str) -> Value:
    home = next((cls for cls in classes if name in vars(cls)), None)
    if home is None:
        raise Untranslatable(f"the attribute `{name}` is not found in the class")
    found = vars(home)[name]
    if isinstance(found, cached_property) and owner.type.is_mutable:
        raise Untranslatable(f"`{name}` is cached in an object that can change", "use `property`")
    if name == "__init__" and declares_fields(home) and not is_written(found):
        raise Untranslatable(f"the generated `__init__` of {home.__name__} is called", "assign the fields")
    if isinstance(found, property | cached_property):
        return context.call(from_python(found.fget if isinstance(found, property) else found.func), [owner])
    if isinstance(found, staticmethod | classmethod):
        return from_python(getattr(classes[0], name))
    if is_written(found) or is_written(getattr(found, "__wrapped__", None)):
        return to_static(Method(owner, found))
    if isinstance(found, FunctionType) or inspect.ismethoddescriptor(found):
        return to_static(Method(owner, name))
    if inspect.isdatadescriptor(found):
        raise Untranslatable(f"the attribute `{name}` of {home.__name__} is not translated")
    return name_constant(context, name, found) if _is_constant_of(home, name) else from_python(found)


def _is_constant_of(owner: object, name: str) -> bool:
    return inspect.ismodule(owner) or (isinstance(owner, type) and name.isupper())
