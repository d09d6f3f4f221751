"""Finds all code and data that a model can reach, and refuses whatever is not known to be deterministic.

The walk stops at the *trusted library*: Python's built-ins and the `PURE_MODULES`, which are trusted unread. Anything
that is not listed here is refused: `random`, `time`, `id`, files, iterators in variables, extension modules, and code
whose source is missing. Such a model is not wrong; its calls are only repeated to test it.
"""

import dis
import math
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterator
from enum import Enum
from functools import cached_property
from inspect import unwrap
from os.path import basename
from types import (
    BuiltinFunctionType,
    FunctionType,
    MethodDescriptorType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any

from precede.models import Model
from precede.models.attribute_uses import nested_code
from ...code.classes import is_bookkeeping, slots_of
from ...code.provenance import is_dataclass_method, is_written_in_c
from ...code.reach import (
    CACHED_FUNCTION,
    WRAPPERS,
    Link,
    Walk,
    get_package,
    is_user_module,
    link_each,
    list_defaults,
    list_wrapped,
    may_be_model_module,
    read_closure,
)
from ...code.source import EditableSources, MissingSource, SourceFunction, UnknownSyntax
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
PACKAGE = "the package "
"""Begins the path of everything to which an installed package leads."""

_CONSTANT_TYPES = SCALAR_TYPES - {type, float} | {
    object, type(NotImplemented), type(...), type(int | str), type(list[int]), type(int.__add__), type(complex.real),
    type(int.real),
}  # fmt: skip
"""The types of values that neither change nor lead anywhere: scalars, type expressions and descriptors of built-ins."""
_LABEL_GLOBALS = ("__marks__", "__type__", "__mutable__", "__error__")
"""The globals of the code that measures label coverage."""
_LIBRARY_CONTAINERS = (*CONTAINERS, tuple, frozenset, Counter, OrderedDict, defaultdict, SimpleNamespace)


class NotAnalysable(Exception):
    """The model uses something whose behaviour cannot be read from its code. The text says what."""


class ReachableObjects(Walk):
    """The functions, classes and variables of one model. The constructor raises NotAnalysable."""

    leaf_types = _CONSTANT_TYPES

    def __init__(self, model: Model) -> None:
        super().__init__()
        self._model = model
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
        self._generated: set[FunctionType] = set()
        """The methods that `dataclass` has written for the classes found so far."""
        self._sources = EditableSources()
        self.run([("self", model)])  # calls `visit` for each object, and looks up the `names` found in the `modules`
        if self.modules and getattr in self.library:
            raise NotAnalysable("getattr, with a module")

    def visit(self, path: str, value: Any) -> list[Link]:
        """Take note of an object, and return those to which it leads. Raises NotAnalysable."""
        if not path.startswith(PACKAGE) and isinstance(value, type | FunctionType | ModuleType):
            module = module_name(value)
            is_foreign = may_be_model_module(module) and not is_user_module(module, self._model)
            if is_foreign and get_package(module) != "precede" and not is_library(value):
                path = PACKAGE + get_package(module)
        if not path.startswith(PACKAGE):
            return link_each(self._visit(value))
        try:
            return link_each(self._visit(value), path)
        except NotAnalysable:  # the user knows the package, and not what it uses
            raise NotAnalysable(path) from None

    def _visit(self, value: Any) -> Iterator[Any]:
        kind = type(value)
        if kind is float:
            self.has_floats |= math.isfinite(value)
        elif kind is MethodDescriptorType:
            self.library.append(value)
        elif kind in WRAPPERS and kind is not cached_property:  # that one writes to its object, and is refused below
            yield from list_wrapped(value)
        elif kind is FunctionType:
            yield from self._visit_function(value)
        elif kind is CACHED_FUNCTION:
            self.caches.append(value)
            self.namespaces[id(vars(value))] = vars(value)
            yield from (part for name, part in vars(value).items() if name == "__wrapped__" or name[0] != "_")
        elif kind is BuiltinFunctionType and not isinstance(value.__self__, ModuleType):
            self.library.append(value)
            yield value.__self__
        elif kind is BuiltinFunctionType or isinstance(value, type | ModuleType):
            yield from self._visit_definition(value)
        # Annotations, field descriptions, fractions and the field accessors of named tuples are taken for constants.
        elif kind.__module__ not in ("typing", "dataclasses", "fractions") and kind.__name__ != "_tuplegetter":
            yield from self._visit_object(value)

    def _visit_definition(self, value: Any) -> Iterator[Any]:
        is_function = type(value) is BuiltinFunctionType
        if is_library(value) and not (is_function and value.__name__ in IMPURE_BUILTINS):
            self.library.append(value)
        elif is_function or not may_be_model_module(module_name(value)):
            raise NotAnalysable(value.__name__)
        elif isinstance(value, type):
            yield from self._visit_class(value)
        else:
            self.modules[id(vars(value))] = self.namespaces[id(vars(value))] = vars(value)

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
        if is_written_in_c(cls):
            raise NotAnalysable(cls.__name__)
        self.classes.append(cls)
        self.namespaces[id(cls)] = vars(cls)
        yield from (type(cls), *cls.__bases__)
        yield from cls.__members__.values() if issubclass(cls, Enum) else ()
        yield from getattr(cls, "_field_defaults", {}).values()
        for name, member in vars(cls).items():
            if name == "__annotate_func__":  # from Python 3.14 on, it computes the annotations, which are constants
                continue
            if name.startswith("__") and is_dataclass_method(cls, name):
                self._generated.add(unwrap(member))  # `__repr__` is wrapped in a guard against recursion
            is_data = not callable(member) and type(member) not in WRAPPERS
            is_generated = name.endswith("__") or name == "_abc_impl" or is_bookkeeping(cls, name)
            if not (is_data and is_generated):
                yield member

    def _visit_function(self, function: FunctionType) -> Iterator[Any]:
        code, namespace = function.__code__, function.__globals__
        closure = read_closure(function)
        if len(closure) < len(code.co_freevars):
            raise NotAnalysable(f"an unset variable of {function.__name__}")
        yield from (*closure.values(), *list_defaults(function), *vars(function).values())
        if is_library(function):
            self.library.append(function)
            return
        if function in self._generated:
            return
        if not may_be_model_module(module_name(function)):
            raise NotAnalysable(function.__name__)
        try:
            self.functions.append(self._sources.find(function))
        except UnknownSyntax as syntax:
            raise NotAnalysable(f"{syntax} ({basename(code.co_filename)}:{syntax.line})") from None
        except MissingSource:
            raise NotAnalysable(f"the source of {function.__name__}") from None
        self.namespaces |= {id(namespace): namespace, id(vars(function)): vars(function)}
        for inner in nested_code(code):
            self.names.update(name for name in inner.co_names if not name.endswith("__"))
            for instruction in dis.get_instructions(inner):
                name = instruction.argval
                if instruction.opname in ("IMPORT_NAME", "LOAD_BUILD_CLASS"):
                    raise NotAnalysable(f"an import or a class inside {function.__name__}")
                # `hash` is refused elsewhere, since it may show an address; a `__hash__` method needs it.
                is_allowed = name in _LABEL_GLOBALS or (name, code.co_name) == ("hash", "__hash__")
                if instruction.opname == "LOAD_GLOBAL" and not is_allowed:
                    yield namespace.get(name, function.__builtins__.get(name))  # type: ignore[attr-defined]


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


def is_frozen_dataclass(cls: type) -> bool:
    """Return whether a class itself, and not only a base, is a frozen dataclass: then no attribute can be assigned."""
    return bool(getattr(vars(cls).get("__dataclass_params__"), "frozen", False))
