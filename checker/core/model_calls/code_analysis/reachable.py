"""Finds all code and data that a model can reach, and refuses whatever is not known to be deterministic.

The search starts at the model object, much as a garbage collector would. An object leads to its class, attributes and
items; a class to its bases and members; a function to its closure, its defaults and the globals that its bytecode
loads. The search stops at the *library*: Python's built-ins and the `PURE_MODULES`, which are trusted unread. For each
other function it finds the syntax tree, which `effects` and `probe_insertion` then read.

Anything that is not listed here is refused: `random`, `time`, `id`, files, iterators in variables, extension modules,
and code whose source is missing. Such a model is not wrong; its calls are only repeated to test it.
"""

from __future__ import annotations

import ast
import dis
import linecache
import math
import sys
import warnings
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from functools import cache, partial
from types import (
    BuiltinFunctionType,
    CodeType,
    FunctionType,
    MethodDescriptorType,
    MethodType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any

from precede.models import Model
from ...bytecode import nested_code
from ...identity import slots_of
from ...loading.labels import parse_with_marks
from ..hidden_state import is_bookkeeping
from ..values import SCALAR_TYPES

PURE_MODULES = frozenset({
    "abc", "bisect", "collections", "collections.abc", "copy", "dataclasses", "enum", "fractions", "functools", "heapq",
    "itertools", "math", "operator", "reprlib", "types", "typing", Model.__module__,
})  # fmt: skip
"""The modules whose functions depend only on their arguments."""
IMPURE_BUILTINS = frozenset({
    "__build_class__", "__import__", "breakpoint", "compile", "delattr", "dir", "eval", "exec", "globals", "hash", "id",
    "input", "locals", "open", "setattr", "vars",
})  # fmt: skip
CONTAINERS = (dict, list, set, deque, bytearray)

_CONSTANT_TYPES = SCALAR_TYPES - {type, float} | {
    object, type(NotImplemented), type(...), type(int | str), type(list[int]), type(int.__add__), type(complex.real),
    type(int.real),
}  # fmt: skip
"""The types of values that neither change nor lead anywhere: scalars, type expressions and descriptors of built-ins."""
_CACHED_FUNCTION = type(cache(len))
_LIBRARY_CONTAINERS = (*CONTAINERS, tuple, frozenset, Counter, OrderedDict, defaultdict, SimpleNamespace)
_PARTS = {
    MethodType: ("__func__", "__self__"),
    property: ("fget", "fset", "fdel"),
    staticmethod: ("__func__",),
    classmethod: ("__func__",),
    partial: ("func", "args", "keywords"),
}
"""For each wrapper of a function, the attributes that hold what it wraps."""

Definition = ast.FunctionDef | ast.Lambda


class NotAnalysable(Exception):
    """The model uses something whose behaviour cannot be read from its code. The text says what."""


@dataclass
class SourceFunction:
    """A function of the model, with its syntax tree and that of its module."""

    function: FunctionType
    node: Definition
    module: ast.Module


class ReachableObjects:
    """The functions, classes and variables of one model. The constructor raises NotAnalysable."""

    def __init__(self, model: Model) -> None:
        self.functions: list[SourceFunction] = []
        self.classes: list[type] = []
        self.containers: list[Any] = []
        """The lists, dicts and sets that outlive a call."""
        self.namespaces: dict[int, Any] = {}
        """The attributes of modules, classes, functions and objects that outlive a call, by address."""
        self.library: list[Any] = []
        """The classes, functions, methods and modules of Python that the model names."""
        self.has_floats = False
        """Whether a variable holds a finite float."""
        self.caches: list[Any] = []
        """The functions under `functools.cache` or `lru_cache`."""
        self._names: set[str] = set()
        """The globals and attributes that the functions found so far mention."""
        self._modules: list[ModuleType] = []
        self._sources = SourceFinder()
        seen: dict[int, Any] = {}
        stack: list[Any] = [model]
        while stack:
            value = stack.pop()
            if type(value) not in _CONSTANT_TYPES and id(value) not in seen:
                seen[id(value)] = value
                stack += self._visit(value)
            if not stack:  # a member of an imported module is reached if any function mentions its name
                named = (part for module in self._modules for name, part in vars(module).items() if name in self._names)
                stack += [part for part in named if type(part) not in _CONSTANT_TYPES and id(part) not in seen]
        if self._modules and getattr in self.library:
            raise NotAnalysable("getattr, with a module")

    def _visit(self, value: Any) -> Iterator[Any]:
        """Record an object, and yield those to which it leads."""
        kind = type(value)
        if kind is float:
            self.has_floats |= math.isfinite(value)
        elif kind is MethodDescriptorType:
            self.library.append(value)
        elif kind in _PARTS:
            yield from (getattr(value, name) for name in _PARTS[kind])
        elif kind is FunctionType:
            yield from self._visit_function(value)
        elif kind is _CACHED_FUNCTION:
            self.caches.append(value)
            self.namespaces[id(vars(value))] = vars(value)
            yield from (part for name, part in vars(value).items() if name == "__wrapped__" or name[0] != "_")
        elif kind is BuiltinFunctionType and not isinstance(value.__self__, ModuleType):
            self.library.append(value)
            yield value.__self__
        elif kind is BuiltinFunctionType or isinstance(value, type | ModuleType):
            if is_library(value):
                if kind is BuiltinFunctionType and value.__name__ in IMPURE_BUILTINS:
                    raise NotAnalysable(value.__name__)
                self.library.append(value)
            elif kind is BuiltinFunctionType or not _may_be_model_module(module_name(value)):
                raise NotAnalysable(value.__name__)
            elif isinstance(value, type):
                yield from self._visit_class(value)
            else:
                self._modules.append(value)
                self.namespaces[id(vars(value))] = vars(value)
        # Annotations, field descriptions, fractions and the field accessors of named tuples are taken for constants.
        elif kind.__module__ not in ("typing", "dataclasses", "fractions") and kind.__name__ != "_tuplegetter":
            yield from self._visit_object(value)

    def _visit_object(self, value: Any) -> Iterator[Any]:
        """Visit an instance. One of a library class is refused unless that is a plain container or has no state."""
        kind = type(value)
        plain_bases = (*_LIBRARY_CONTAINERS, *_CONSTANT_TYPES, float)
        for base in kind.__mro__:
            is_stateless = base.__module__ in ("abc", "collections.abc", "enum", "typing", Model.__module__)
            if is_library(base) and base not in plain_bases and not is_stateless:
                raise NotAnalysable(f"a variable that holds a {kind.__name__}")
        yield kind
        if isinstance(value, CONTAINERS):
            self.containers.append(value)
        if isinstance(value, dict):
            yield from (*dict.keys(value), *dict.values(value), getattr(value, "default_factory", None))
        elif isinstance(value, tuple | frozenset | list | set | deque):
            yield from value
        if slots := slots_of(kind):
            if not is_frozen_dataclass(kind):
                raise NotAnalysable(f"a variable that holds a {kind.__name__}")
            yield from (getattr(value, name, None) for name in slots)
        if kind.__dictoffset__:
            self.namespaces[id(vars(value))] = vars(value)
            yield from vars(value).values()

    def _visit_class(self, cls: type) -> Iterator[Any]:
        if cls.__flags__ & (1 << 8):  # Py_TPFLAGS_IMMUTABLETYPE: it is written in C
            raise NotAnalysable(cls.__name__)
        self.classes.append(cls)
        self.namespaces[id(cls)] = vars(cls)
        yield from (type(cls), *cls.__bases__)
        yield from cls.__members__.values() if issubclass(cls, Enum) else ()
        yield from getattr(cls, "_field_defaults", {}).values()
        for name, member in vars(cls).items():
            if name == "__annotate_func__":  # from Python 3.14 on, it computes the annotations, which are constants
                continue
            is_data = not callable(member) and type(member) not in _PARTS
            is_generated = name.endswith("__") or name == "_abc_impl" or is_bookkeeping(cls, name)
            if not (is_data and is_generated):
                yield member

    def _visit_function(self, function: FunctionType) -> Iterator[Any]:
        code, namespace = function.__code__, function.__globals__
        try:
            yield from [cell.cell_contents for cell in function.__closure__ or ()]
        except ValueError:
            raise NotAnalysable(f"an unset variable of {function.__name__}") from None
        yield from (function.__defaults__, *(function.__kwdefaults__ or {}).values(), *vars(function).values())
        if is_library(function):
            self.library.append(function)
            return
        if code.co_qualname.startswith("__create_fn__"):  # a method that `dataclass` has written
            return
        if not _may_be_model_module(module_name(function)):
            raise NotAnalysable(function.__name__)
        self.functions.append(self._sources.find(function))
        self.namespaces |= {id(namespace): namespace, id(vars(function)): vars(function)}
        for inner in nested_code(code):
            self._names.update(name for name in inner.co_names if not name.endswith("__"))
            for instruction in dis.get_instructions(inner):
                name = instruction.argval
                if instruction.opname in ("IMPORT_NAME", "LOAD_BUILD_CLASS"):
                    raise NotAnalysable(f"an import or a class inside {function.__name__}")
                # `hash` is refused elsewhere, since it may show an address; a `__hash__` method needs it.
                is_allowed = name in _LABEL_GLOBALS or (name, code.co_name) == ("hash", "__hash__")
                if instruction.opname == "LOAD_GLOBAL" and not is_allowed:
                    yield namespace.get(name, function.__builtins__.get(name))  # type: ignore[attr-defined]


class SourceFinder:
    """Finds the syntax trees of functions, and parses each module once."""

    def __init__(self) -> None:
        self._files: dict[int, tuple[ast.Module, list[CodeType]]] = {}
        """For each module, by the address of its globals: its syntax tree, and all code that this compiles to."""

    def find(self, function: FunctionType) -> SourceFunction:
        """Return the syntax tree that compiles to exactly the code of `function`, or raise NotAnalysable."""
        code, namespace = function.__code__, function.__globals__
        if id(namespace) not in self._files:
            linecache.checkcache(code.co_filename)
            source = "".join(linecache.getlines(code.co_filename))
            try:
                tree = parse_with_marks(source, code.co_filename)[0] if "__marks__" in namespace else ast.parse(source)
                self._files[id(namespace)] = tree, [*nested_code(compile_quietly(tree, code.co_filename))]
            except (SyntaxError, ValueError):
                raise NotAnalysable(f"the source of {function.__name__}") from None
        tree, compiled = self._files[id(namespace)]
        nodes = [node for node in _definitions(tree) if position_of(node) == (code.co_name, code.co_firstlineno)]
        if len(nodes) != 1 or code not in compiled:
            raise NotAnalysable(f"the source of {function.__name__}")
        return SourceFunction(function, nodes[0], tree)


_LABEL_GLOBALS = ("__marks__", "__type__", "__mutable__", "__error__")
"""The globals of the code that measures label coverage."""


def _definitions(tree: ast.Module) -> list[Definition]:
    """Return the functions and lambdas of a module. The list is cached as an attribute of the tree."""
    if not hasattr(tree, "definitions"):
        vars(tree)["definitions"] = [node for node in ast.walk(tree) if isinstance(node, Definition)]
    return vars(tree)["definitions"]  # type: ignore[no-any-return]


def position_of(node: Definition) -> tuple[str, int]:
    """Return the name and the first line of a function, as its code object gives them."""
    return getattr(node, "name", "<lambda>"), min(part.lineno for part in (node, *getattr(node, "decorator_list", ())))


def compile_quietly(tree: ast.Module, filename: str) -> CodeType:
    """Compile a module without printing warnings."""
    with warnings.catch_warnings(action="ignore"):
        return compile(tree, filename, "exec", dont_inherit=True)


def module_name(value: Any) -> str:
    """Return the name of a module, or of the one that defines a class or function."""
    if isinstance(value, FunctionType):
        return str(value.__globals__.get("__name__"))
    return value.__name__ if isinstance(value, ModuleType) else str(getattr(value, "__module__", "builtins"))


def is_library(value: Any) -> bool:
    """Return whether a module, class or function is built in or belongs to one of the PURE_MODULES."""
    name = module_name(value).removeprefix("_").replace("collections_abc", "collections.abc")
    is_builtin = name == "builtins" and not isinstance(value, ModuleType | FunctionType)
    return is_builtin or name in PURE_MODULES or name.startswith("namedtuple_")


def _may_be_model_module(name: str) -> bool:
    """Return whether a module may hold code of the model: it belongs neither to Python nor to the checker."""
    return name.partition(".")[0] not in sys.stdlib_module_names and not name.startswith("precede.checker")


def is_frozen_dataclass(cls: type) -> bool:
    """Return whether a class itself, and not only a base, is a frozen dataclass: then no attribute can be assigned."""
    return bool(getattr(vars(cls).get("__dataclass_params__"), "frozen", False))
