"""The top layer of the symmetry analysis's abstract interpreter: attributes, and calls of functions and classes.

A call such as `self.merge(state, packet.sender)` is inlined: the body of `merge` is analysed anew for the `sorts` of
these arguments. NOTHING is the result of code that never returns.
"""

import ast
import dataclasses
from collections import deque
from functools import cache
from inspect import isgeneratorfunction
from types import FunctionType, ModuleType
from typing import Any

from precede.checker.core.code.classes import MISSING, find_member, is_descriptor
from .classes import list_plain_fields, require_plain_model
from .frames import Binding, Frame, Variables, bind_arguments, find_plain_definition
from .library import FUNCTION_NAMES
from .loops import READ
from .operators import replace_fields
from .sorts import (
    NONE,
    NOTHING,
    Constant,
    ModelObject,
    NotEstablished,
    Reference,
    Sort,
    Stream,
    Struct,
    Trait,
    content_of,
    describe,
    kind_of,
    require_storable,
    sort_of,
)
from .statements import Statements

BUILT_IN_CLASSES = (tuple, list, set, frozenset, dict, range, deque)


class Interpreter(Statements):
    """The whole abstract interpreter."""

    def __init__(self) -> None:
        super().__init__()
        # Cached for this analysis only. It knows the objects that code creates by the identity of the syntax nodes.
        self._find_definition = cache(find_plain_definition)
        self._list_fields = cache(list_plain_fields)
        self._require_plain_model = cache(require_plain_model)

    def evaluate_call(self, node: ast.Call) -> Sort:
        """Return the sort of a call's result."""
        match node.func:
            case ast.Attribute(value=ast.Call(ast.Name("super") as super_name, args=[], keywords=[]), attr=name):
                owner, method = self._find_inherited(super_name, name)
                arguments, keywords = self._evaluate_arguments(node)
                return self.call(method, [owner, *arguments], keywords)
            case ast.Attribute(value=value, attr=name):
                return self.call_attribute(self.evaluate_owner(value, name), name, *self._evaluate_arguments(node))
        return self.call(self.evaluate(node.func), *self._evaluate_arguments(node))

    def _find_inherited(self, super_name: ast.Name, name: str) -> tuple[Sort, Sort]:
        """Return the object and the method that `super().name` means."""
        code = self.frame.function.__code__
        is_built_in_super = self.evaluate(super_name) == Constant(super)
        if is_built_in_super and code.co_argcount and not name.startswith("__"):
            self.loops.record_possible_error()  # `super()` raises inside a generator expression
            first_parameter = code.co_varnames[0]
            owner, current_class = self.frame.look_up(first_parameter), self.frame.look_up("__class__")
            classes = self._list_classes(owner)
            if isinstance(current_class, Constant) and current_class.value in classes:
                later_classes = classes[classes.index(current_class.value) + 1 :]
                if isinstance(method := find_member(later_classes, name), FunctionType):
                    return owner, Constant(method)
        raise NotEstablished("this use of super is not analysed")

    def _evaluate_arguments(self, node: ast.Call) -> tuple[list[Sort], Variables]:
        arguments: list[Sort] = []
        for argument in node.args:
            if not isinstance(argument, ast.Starred):
                arguments.append(self.evaluate(argument))
            elif isinstance(struct := self.evaluate(argument.value), Struct):
                arguments += struct.parts
            else:
                raise NotEstablished(f"{describe(struct)} is unpacked, whose order may depend on process numbers")
        if any(keyword.arg is None for keyword in node.keywords):
            raise NotEstablished("** in a call is not analysed")
        return arguments, {str(keyword.arg): self.evaluate(keyword.value) for keyword in node.keywords}

    def call_attribute(self, owner: Sort, name: str, arguments: list[Sort], keywords: Variables) -> Sort:
        """Return the result of `owner.name(...)`."""
        if kind_of(owner) in BUILT_IN_CLASSES and not keywords:
            return self.call_method(owner, name, arguments)
        if isinstance(owner, Struct) and owner.names and name == "_replace" and not arguments:
            return replace_fields(owner, keywords)
        if not isinstance(owner, Constant) and not _has_own_attribute(owner, name):
            method = find_member(self._list_classes(owner), name)
            if isinstance(method, FunctionType):
                return self.call(Constant(method), [owner, *arguments], keywords)
        return self.call(self.get_attribute(owner, name), arguments, keywords)

    def call(self, callee: Sort, arguments: list[Sort], keywords: Variables) -> Sort:
        """Return the result of calling a function or a class; NOTHING if it never returns."""
        function = callee.value if isinstance(callee, Constant) else None
        if function in FUNCTION_NAMES:
            return self.call_library(function, arguments, keywords)
        if isinstance(function, type) and function.__module__ != "builtins":
            return self._construct(function, arguments, keywords)
        if not isinstance(function, FunctionType):
            raise NotEstablished(f"a call of {getattr(function, '__name__', describe(callee))} is not analysed")
        return self._run_function(function, arguments, keywords)

    def get_attribute(self, owner: Sort, name: str) -> Sort:
        """Return the sort of a field, a property, or a constant of a class or a module."""
        content = content_of(owner)
        if isinstance(content, Struct) and content.kind is not dict and name in content.names:
            if isinstance(owner, Reference):
                self.loops.record_access(owner, name, READ)
            return content.parts[content.names.index(name)]
        match owner:
            case Constant(type() as cls):
                member = find_member(cls.__mro__, name)
            case Constant(ModuleType() as module):
                member = vars(module).get(name, MISSING)
            case _:
                member = find_member(self._list_classes(owner), name)
                if type(member) is property:
                    return self.call(sort_of(member.fget), [owner], {})
                member = _find_object_attribute(owner, name, class_member=member)
        if member is MISSING:
            raise NotEstablished(f"the attribute {name} is not known")
        return sort_of(member.__func__ if type(member) is staticmethod else member)

    def _run_function(self, function: FunctionType, arguments: list[Sort], keywords: Variables) -> Sort:
        """Run the body in a new frame. That of a generator runs at once too, but its effects are deferred."""
        if any(frame.function is function for frame in self.frames):
            raise NotEstablished("recursion is not analysed")
        body = self._find_definition(function).body
        frame = Frame(function, bind_arguments(function, arguments, keywords).to_variables())
        if any(isinstance(sort, Stream) and sort.reads for sort in frame.variables.values()):
            self.loops.record_possible_error()  # an iterator raises if the function first resizes its set or dict
        self.frames.append(frame)
        if not isgeneratorfunction(function):
            reaches_end = self.run_block(body, frame.variables)
            self.frames.pop()
            return self.heap.join(frame.returned, NONE if reaches_end else NOTHING)
        with self.loops.enter() as effects:
            effects.exempt_no_object()  # even its own objects count, since they live on while its consumer runs
            self.run_block(body, frame.variables)
        self.frames.pop()
        require_storable(frame.yielded)
        return self.loops.defer(effects, frame.yielded, Trait.NONE)

    def _construct(self, cls: type, arguments: list[Sort], keywords: Variables) -> Sort:
        """Return a new named tuple, dataclass or plain object."""
        names = self._list_fields(cls)
        with_self = [NONE, *arguments]  # NONE stands in for `cls` or `self`
        if issubclass(cls, tuple):
            parts = bind_arguments(cls.__new__, with_self, keywords).to_variables()
            return self.create(Struct(cls, tuple(parts[name] for name in names), names))
        self.loops.record_possible_error()  # an assignment raises if the object is frozen, or its `__slots__` lack it
        constructor = find_member(cls.__mro__, "__init__")
        if dataclasses.is_dataclass(cls):
            parts = self._fill_dataclass(cls, bind_arguments(constructor, with_self, keywords))
            return self.create(Struct(cls, tuple(parts[name] for name in names), names))
        created = self.create(Struct(cls, (NOTHING,) * len(names), names))  # `__init__` then assigns the parts
        result = self.call(Constant(constructor), [created, *arguments], keywords)
        return NOTHING if result is NOTHING else created

    def _fill_dataclass(self, cls: type, binding: Binding) -> Variables:
        """Return the sort of each field: as given, from its default value, or from its default factory."""
        parts = dict(binding.given)
        for field in dataclasses.fields(cls):
            if field.name in binding.defaults and field.default_factory is dataclasses.MISSING:
                parts[field.name] = sort_of(binding.defaults[field.name])
            elif field.name in binding.defaults:
                parts[field.name] = self.call(sort_of(field.default_factory), [], {})
        return parts

    def _list_classes(self, owner: Sort) -> tuple[type, ...]:
        """Return the classes in which Python looks for the members of a model or a struct."""
        cls = type(owner.model) if isinstance(owner, ModelObject) else kind_of(owner)
        if cls is None or cls in BUILT_IN_CLASSES:
            raise NotEstablished(f"this attribute of {describe(owner)} is not analysed")
        if isinstance(owner, ModelObject):
            self._require_plain_model(cls)
        return cls.__mro__


def _has_own_attribute(owner: Sort, name: str) -> bool:
    return isinstance(owner, ModelObject) and name in vars(owner.model)


def _find_object_attribute(owner: Sort, name: str, class_member: Any) -> Any:
    """Return the value of an attribute that is no field or property: the model's own, or else that of the class."""
    if is_descriptor(class_member) and type(class_member) not in (FunctionType, staticmethod):
        raise NotEstablished(f"the attribute {name} is a {type(class_member).__name__}, which is not analysed")
    if isinstance(owner, ModelObject) and _has_own_attribute(owner, name):
        return vars(owner.model)[name]
    if isinstance(class_member, FunctionType):
        raise NotEstablished(f"the method {name} is used as a value")
    return class_member
