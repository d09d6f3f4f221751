"""Translates calls: tells functions, methods, classes and the standard library apart, and constructs objects."""

import logging
import operator
import sys
from abc import ABC
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from functools import partial, reduce
from types import MethodDescriptorType, MethodType
from typing import Any, Generic, Protocol, get_origin, is_typeddict

from precede.checker.core.code.declared_fields import NO_DEFAULT, declared_fields, declares_fields
from precede.checker.core.code.reach import is_library_module
from precede.models import Packet, Signal, Step
from precede.models.introspection import read_signature
from . import operators
from . import syntax as tla
from .attributes import Closure, Method, get_attribute, to_static
from .context import Context
from .datatypes import NONE
from .functions import bind_arguments, call_function, inline, read_function
from .library import FUNCTIONS, build_dict, set_dependency
from .methods import call_method, invoke
from .values import Choice, Place, Untranslatable, Value, Variable, build_collection, build_record, from_python

GETTERS = operator.itemgetter, operator.attrgetter
UNTRANSLATED_METHODS = ("__new__", "__getattr__", "__getattribute__", "__setattr__", "__copy__", "__deepcopy__")
"""Python calls these implicitly, and the translation would not."""
CONSTRUCTORS = {Packet: "NewPacket", Signal: "NewSignal", Step: "Step"}
"""The operators of tla/ModelValues.tla for the classes of the model interface."""


def call(context: Context, callee: Value, args: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
    """Translate a call with evaluated arguments."""
    function = callee.constant
    if isinstance(function, Closure):
        return call_function(context, function, args, keywords)
    if isinstance(function, Method):
        if isinstance(function.function, str):
            return call_method(context, function.owner, function.function, args, keywords)
        if function.is_inherited and operators.is_written(function.function):
            base = read_function(function.function)
            return inline(context, base, bind_arguments(context, base, [function.owner, *args], keywords))
        return call(context, to_static(function.function), [function.owner, *args], keywords)
    if isinstance(function, Choice):
        sides = (partial(call, context, side, args, keywords) for side in (function.then, function.otherwise))
        return context.choose(function.test, *sides)
    return _call_object(context, get_origin(function) or function, args, keywords)


def _call_object(context: Context, function: Any, args: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
    """Translate a call of a Python object that is known now: a library function, a class, or the model's function."""
    if isinstance(function, MethodDescriptorType) and args:  # as in `set.union(a, b)`
        return call_method(context, args[0], function.__name__, args[1:], keywords)
    if "attr" in sys.modules and function is sys.modules["attr"].evolve:
        function = replace
    name = getattr(function, "__qualname__", "an object")
    if isinstance(function, Hashable) and function in FUNCTIONS:
        return invoke(name, FUNCTIONS[function], context, *args, **keywords)
    if isinstance(function, MethodType):
        return call(context, to_static(function.__func__), [from_python(function.__self__), *args], keywords)
    if function is logging.getLogger:
        return from_python(logging.root)
    if function in GETTERS and all(arg.is_constant for arg in args):
        return to_static(function(*(arg.constant for arg in args)))
    if isinstance(function, GETTERS):
        return _apply_getter(context, function, args[0])
    if hasattr(function, "cache_info"):  # it is wrapped by functools.cache
        function = function.__wrapped__
    if not _is_from_library(function):
        if isinstance(function, type):
            return _construct(context, function, args, keywords)
        if operators.is_written(function):
            return call_function(context, read_function(function), args, keywords)
    raise Untranslatable(f"{name} is called, which has no counterpart in TLA+")


def _is_from_library(function: Any) -> bool:
    return is_library_module(str(getattr(function, "__module__", "")))


def _apply_getter(context: Context, getter: Any, owner: Value) -> Value:
    _, keys = getter.__reduce__()  # a getter shows its arguments in no other way
    if isinstance(getter, operator.itemgetter):
        parts = [operators.get_item(context, owner, from_python(key)) for key in keys]
    else:
        parts = [reduce(partial(get_attribute, context), key.split("."), owner) for key in keys]
    return parts[0] if len(parts) == 1 else build_collection(tuple, parts)


def _construct(context: Context, cls: Any, args: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
    _require_plain_class(cls)
    if is_typeddict(cls):
        return build_dict(context, *args, **keywords) if args else build_record(dict, keywords)
    if issubclass(cls, tuple) and hasattr(cls, "_fields"):
        return _construct_named_tuple(context, cls, args, keywords)
    for base in cls.__mro__:
        if _is_from_library(base) and base not in (object, ABC, Generic, Protocol):
            what = f"{cls.__name__} is a subclass of {base.__name__}"
            raise Untranslatable(what, f"keep the {base.__name__} in a field")
    fields, initialiser = {}, cls.__init__
    if declares_fields(cls) and not operators.is_written(initialiser):  # a dataclass, or a class of attrs
        fields = _fill_declared_fields(context, cls, _bind(cls, args, keywords))
        initialiser, args, keywords = getattr(cls, "__post_init__", getattr(cls, "__attrs_post_init__", None)), [], {}
    if not operators.is_written(initialiser):
        if args or keywords:
            raise Untranslatable(f"{cls.__name__} gets arguments, and has no plain `__init__`", "define it with `def`")
        return build_record(cls, fields)
    variable, callee = Variable.temporary("new"), read_function(initialiser)
    context.bindings = context.bindings | {variable: build_record(cls, fields)}
    inline(context, callee, bind_arguments(context, callee, [context.read(Place(variable)), *args], keywords))
    return context.release(variable)


def _require_plain_class(cls: type) -> None:
    """Refuse a class whose objects are made, read or changed by code that the translation would skip."""
    methods = {name: getattr(cls, name, None) for name in UNTRANSLATED_METHODS}
    methods["__call__ of its metaclass"] = type(cls).__call__
    for base in cls.__mro__:
        methods |= {f"__set__ for `{name}`": getattr(type(x), "__set__", None) for name, x in vars(base).items()}
    for attribute in getattr(cls, "__attrs_attrs__", ()):
        if attribute.converter:
            raise Untranslatable(f"the converter of `{attribute.name}` is not translated", "convert the argument")
    for name, method in methods.items():
        if operators.is_written(method) and not _is_from_library(method):
            raise Untranslatable(f"{cls.__name__} has a method {name}, which is not translated")


def _fill_declared_fields(context: Context, cls: type, given: Mapping[Any, Value]) -> dict[str, Value]:
    """Return the fields that a generated `__init__` sets, from the arguments `given` to it."""
    fields = {}
    for field in declared_fields(cls):
        if field.argument in given:
            fields[field.name] = given[field.argument]
        elif field.factory is not NO_DEFAULT:
            fields[field.name] = context.call(to_static(field.factory), [])
        elif field.default is not NO_DEFAULT:
            fields[field.name] = from_python(field.default)
    return fields


def _bind(cls: type, args: Sequence[Value], keywords: Mapping[str, Value]) -> dict[Any, Value]:
    try:
        return dict(read_signature(cls).bind(*args, **keywords).arguments)
    except TypeError as error:
        raise Untranslatable(f"{cls.__name__} gets wrong arguments ({error})", "correct the call") from None


def _construct_named_tuple(context: Context, cls: Any, args: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
    given = _bind(cls, args, keywords)
    fields = {name: given.get(name) or from_python(cls._field_defaults[name]) for name in cls._fields}
    constructor = CONSTRUCTORS.get(cls)
    if cls is Step:
        lists = {name: operators.to_sequence(context, fields[name]) for name in ("packets", "delivered")}
        context.require_order(lists["packets"].type.order)
        if any(type_.kind == "set" for type_ in fields["delivered"].type.alternatives):
            constructor = "AtomicStep"
        else:
            context.require_order(lists["delivered"].type.order)
        event, fields = fields["depends_on"], {"state": fields["state"], **lists}
    result = build_record(cls, fields)
    if cls in (Packet, Signal):
        context.embedded += result.contains
    if constructor:
        result = replace(result, expr=tla.call(constructor, *(part.expr for part in fields.values())))
    return set_dependency(result, event) if cls is Step and event.type != NONE else result
