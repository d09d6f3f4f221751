"""Finds the code that belongs to a model: the classes, functions and constants that its methods can reach by name.

A walk starts at the model object, and follows its class, its methods, and the global names in their bytecode, as far as
these are the model's own and no library's. Names do not include modules, because one file may be `__main__` at one
node and imported at another.

For a model `Mine` whose `send` calls the global function `merge`, which reads `LIMIT = 3`, a walk has `Mine` among its
`classes`, `merge` among its `constants`, both among its `definitions`, and "LIMIT=3" among its `scalars`.

There are three main walks. `CodeWalk` gives the names by which the codec writes classes and functions. `UserWalk` gives
the digest of the code. `PortableWalk` is the part of that which the old names of lambdas need too.

Stores and frames contain names and digests that come from these walks. What a walk finds, and in which order, is
therefore part of their format.
"""

import ast
import dis
import inspect
import sys
from collections.abc import Iterator
from dataclasses import Field, fields, is_dataclass
from enum import Enum
from functools import cached_property, lru_cache, partial
from types import CodeType, FunctionType, MethodType, ModuleType, NoneType
from typing import Any

from precede.checker.imports.namespaces import is_module, look_up, read_namespace
from precede.checker.imports.records import RECORDS
from precede.models import Message, Model, Packet, Signal, Step
from precede.models.attribute_uses import nested_code
from precede.models.introspection import ANNOTATION_FUNCTIONS, read_global
from .sources import Sources, remove_comprehensions

_SCALAR_TYPES = (int, str, bytes, float, NoneType)
_LIBRARY_FOLDERS = ("site-packages", "dist-packages")
_UNNAMED = ""
"""The name under which a class or function is visited: it has one of its own."""

InnerFunction = tuple[CodeType, dict[str, Any]]


class CodeWalk:
    """What the code of `model` can reach, outside libraries. Every table is in a reproducible order."""

    _GLOBAL_LOADS: tuple[str, ...] = ("LOAD_GLOBAL", "LOAD_NAME")

    def __init__(self, model: Model, sources: Sources) -> None:
        self._sources = sources
        self.classes: dict[str, type] = {cls.__name__: cls for cls in (Message, Packet, Signal, Step)}
        self.constants: dict[str, Any] = {}
        """Objects that stand for themselves, by name: functions, members of enums, sentinels and global tables."""
        self.inner_functions: dict[str, InnerFunction] = {}
        """The code and the globals of lambdas and nested functions, which a state may hold (`defaultdict`)."""
        self.scalars: list[str] = []
        """"name=value" for each immutable global or class attribute."""
        self.definitions: list[Any] = []
        """The classes and the functions whose source goes into the digest."""
        self._tables: list[tuple[str, Any]] = []
        """The global lists, dicts and sets, with their names."""
        self._seen: dict[int, Any] = {}
        """The objects visited, by their id. Holding them keeps the ids in use."""
        self._package = _top_package(type(model).__module__)
        self._visit("self", model)

    def list_table_statements(self) -> Iterator[ast.stmt]:
        """Yield the statements that create the global lists, dicts and sets. Their contents may be those of a cache."""
        if not self._tables:
            return
        imported = filter(is_module, list(sys.modules.values()))
        for module in dict.fromkeys((*imported, *RECORDS)):
            variables = read_namespace(module) if self._is_own(look_up(module, "__name__")) else {}
            names = {name for name, table in self._tables if variables.get(name) is table}
            if names:
                yield from self._sources.list_assignments(module, names)

    def _is_own(self, module_name: str | None) -> bool:
        """Return whether a module is part of the model, unlike the standard library and installed packages."""
        module_name = module_name or "builtins"
        package = _top_package(module_name)
        if package == "precede":
            return _is_built_in(module_name)
        if package == self._package:
            return True
        if package in sys.stdlib_module_names:
            return False
        file = look_up(sys.modules.get(module_name), "__file__") or ""
        return not any(folder in file for folder in _LIBRARY_FOLDERS)

    def _is_own_object(self, value: Any) -> bool:
        return self._is_own(type(value).__module__)

    def _visit(self, name: str, value: Any) -> None:
        """Record a value that the code knows under `name`, and all that it leads to."""
        if (text := describe_plain_value(value)) is not None:
            if not name.split(".")[-1].startswith("__"):
                self.scalars.append(f"{name}={text}")
            return
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value
        if isinstance(value, type):
            self._visit_class(value)
        elif isinstance(value, FunctionType):
            self._visit_function(value, is_method=False)
        else:
            self._visit_object(name, value)

    def _visit_object(self, name: str, value: Any) -> None:
        is_own = self._is_own_object(value)
        has_identity = type(value) in (object, list, dict, set) or (is_own and not isinstance(value, tuple | Enum))
        if has_identity:  # a state may refer to this very object, so a copy would not do
            _add_unique(self.constants, name, value)
        if isinstance(value, list | dict | set) and name.isidentifier():
            self._tables.append((name, value))
        if is_own:
            self._visit(name, type(value))
        for part in _list_parts(value, is_own):
            if not isinstance(part, _SCALAR_TYPES):  # a table may be a cache, whose entries come and go
                self._visit_definitions_in(part)

    def _visit_definitions_in(self, value: Any) -> None:
        """Visit the classes and functions inside a constant, but give its other parts no names."""
        if isinstance(value, type | FunctionType):
            self._visit(_UNNAMED, value)
        elif id(value) not in self._seen and not isinstance(value, _SCALAR_TYPES):
            self._seen[id(value)] = value
            self._visit(_UNNAMED, type(value))
            for part in _list_parts(value, self._is_own_object(value)):
                self._visit_definitions_in(part)
            del self._seen[id(value)]  # it may still be met under a name

    def _visit_class(self, cls: type) -> None:
        if not self._is_own(cls.__module__):
            return
        _add_unique(self.classes, cls.__qualname__, cls)
        self.definitions.append(cls)
        for base in cls.__bases__:
            self._visit(_UNNAMED, base)
        if issubclass(cls, Enum):
            return self._visit_methods(cls, [m for m in vars(cls).values() if not isinstance(m, dict | list)])
        for name, member in list(vars(cls).items()):
            if not name.startswith("__") and not _list_functions(member):
                self._visit(f"{cls.__qualname__}.{name}", member)
        self._visit_methods(cls, list(vars(cls).values()))

    def _visit_methods(self, cls: type, members: list[Any]) -> None:
        for member in members:
            for function in _list_functions(member):
                if id(function) not in self._seen:
                    self._seen[id(function)] = function
                    self._visit_function(function, is_method=function.__qualname__.startswith(f"{cls.__qualname__}."))

    def _visit_function(self, function: FunctionType, is_method: bool) -> None:
        if wrapped := getattr(function, "__wrapped__", None):
            self._visit(_UNNAMED, wrapped)
        is_generated = function.__code__.co_filename.startswith("<")  # such as `__init__` of a dataclass
        is_generated_method = is_method and is_generated
        if not self._is_own(function.__globals__.get("__name__")) and not is_generated_method:
            return
        _add_unique(self.constants, self._name_function(function), function)
        if not is_method:
            self.definitions.append(function)
        codes = list(nested_code(function.__code__))
        # All code inside the function, except for that of comprehensions, which has names such as "<listcomp>".
        inner = [code for code in codes[1:] if code.co_name == "<lambda>" or not code.co_name.startswith("<")]
        for name, code in self._name_inner_functions(inner, function):
            _add_unique(self.inner_functions, name, (code, function.__globals__))
        for name, value in self._list_variables(function, codes):
            if is_generated_method:  # these names differ between versions of Python
                self._visit_definitions_in(value)
            else:
                self._visit(name, value)

    def _name_function(self, function: FunctionType) -> str:
        return function.__qualname__

    def _name_inner_functions(self, codes: list[CodeType], outer: FunctionType) -> list[tuple[str, CodeType]]:
        return [(code.co_qualname, code) for code in codes]

    def _list_globals(self, function: FunctionType, codes: list[CodeType]) -> set[str]:
        return {name for code in codes for name in _list_operands(code, self._GLOBAL_LOADS)}

    def _list_variables(self, function: FunctionType, codes: list[CodeType]) -> Iterator[tuple[str, Any]]:
        """Yield the globals, closure variables and default arguments that a function uses, with their names."""
        names = sorted({name for code in codes for name in code.co_names})
        # `names` has the attributes too, and `state.me` does not use a global `me`, which may differ between nodes.
        for name in sorted(self._list_globals(function, codes)):
            value = read_global(function.__globals__, name)
            if isinstance(value, ModuleType):
                if self._is_own(value.__name__):
                    yield from ((member, read_global(vars(value), member)) for member in names if member in vars(value))
            elif name in function.__globals__:
                yield name, value
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            try:
                yield name, cell.cell_contents
            except ValueError:  # the variable has no value yet
                continue
        defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        yield from ((f"{self._name_function(function)}.default", value) for value in defaults)


class PortableWalk(CodeWalk):
    """A walk that finds the same under every version of Python.

    It skips generated code: the methods of dataclasses, and the functions that compute annotations since Python 3.14.
    Its names leave out comprehensions, which are functions only up to Python 3.11.
    """

    _GLOBAL_LOADS = (*CodeWalk._GLOBAL_LOADS, "LOAD_FROM_DICT_OR_GLOBALS")

    def _visit_methods(self, cls: type, members: list[Any]) -> None:
        annotators = {id(vars(cls).get(name)) for name in ANNOTATION_FUNCTIONS}
        written = [member for member in members if id(member) not in annotators and not _is_dataclass_method(member)]
        super()._visit_methods(cls, written)
        for field in self._list_fields(cls):
            self._visit_definitions_in(field.default)
            self._visit_definitions_in(field.default_factory)

    def _list_fields(self, cls: type) -> list[Field[Any]]:
        """Return the fields that a dataclass adds to those of its bases."""
        inherited = [field for base in cls.__bases__ if is_dataclass(base) for field in fields(base)]
        if not is_dataclass(cls):
            return []
        return [field for field in fields(cls) if field not in inherited]

    def _name_function(self, function: FunctionType) -> str:
        return remove_comprehensions(function.__qualname__)

    def _name_inner_functions(self, codes: list[CodeType], outer: FunctionType) -> list[tuple[str, CodeType]]:
        return [(remove_comprehensions(name), code) for name, code in self._sort_by_source(codes, outer)]

    def _sort_by_source(self, codes: list[CodeType], outer: FunctionType) -> list[tuple[str, CodeType]]:
        """Return inner functions with their names under Python 3.11. Compilers differ in their order and number."""
        by_position = {}
        for index, code in enumerate(each for each in codes if each.co_name not in ANNOTATION_FUNCTIONS):
            found = self._sources.find_function(code, outer.__globals__)
            for qualname, node in found:
                by_position[node.lineno, node.col_offset] = qualname, code
            if not found:  # a negative column keeps the compiler's order, before all else on that line
                by_position[code.co_firstlineno, index - len(codes)] = code.co_qualname, code
        return [by_position[position] for position in sorted(by_position)]


class UserWalk(PortableWalk):
    """A walk that also finds the same under every version of precede: it only notes the names of built-in code."""

    def __init__(self, model: Model, sources: Sources) -> None:
        self.built_ins: set[str] = set()
        super().__init__(model, sources)

    def _is_own(self, module_name: str | None) -> bool:
        return not _is_built_in(module_name) and super()._is_own(module_name)

    def _visit(self, name: str, value: Any) -> None:
        if isinstance(value, type | FunctionType) and _is_built_in(value.__module__):
            self.built_ins.add(value.__qualname__)
        super()._visit(name, value)

    def _visit_methods(self, cls: type, members: list[Any]) -> None:
        super()._visit_methods(cls, members)
        for field in self._list_fields(cls):  # with `slots=True`, a dataclass lacks its defaults as attributes
            if describe_plain_value(field.default) is not None:
                self._visit(f"{cls.__qualname__}.{field.name}", field.default)

    def _is_own_object(self, value: Any) -> bool:
        return super()._is_own(type(value).__module__)  # a built-in wrapper may hold the user's model


class RecompiledWalk(UserWalk):
    """Finds the definitions and scalars that `UserWalk` would find with the opposite setting of `python -O`."""

    def _list_variables(self, function: FunctionType, codes: list[CodeType]) -> Iterator[tuple[str, Any]]:
        return super()._list_variables(function, list(nested_code(self._sources.recompile(function))))


class EagerWalk(UserWalk):
    """Leaves out lazy imports, as releases up to 0.13 did in a process that had not used them yet."""

    def _list_globals(self, function: FunctionType, codes: list[CodeType]) -> set[str]:
        return super()._list_globals(function, codes) - self._sources.list_lazy_imports(function)


def _is_dataclass_method(member: Any) -> bool:
    """Return whether `dataclass` has generated this member of a class."""
    if not isinstance(member, FunctionType):
        return False
    function = inspect.unwrap(member)
    return isinstance(function, FunctionType) and function.__code__.co_qualname.startswith("__create_fn__.")


def _is_built_in(module_name: str | None) -> bool:
    return (module_name or "").startswith("precede.models.") and module_name != Model.__module__


def describe_plain_value(value: Any) -> str | None:
    """Return a text that is the same in every process, for a scalar or tuples and frozensets of them; else None."""
    if isinstance(value, _SCALAR_TYPES):
        return None if isinstance(value, Enum) else repr(value)
    if type(value) not in (tuple, frozenset):
        return None
    parts = [text for text in map(describe_plain_value, value) if text is not None]
    if len(parts) < len(value):
        return None
    return f"({', '.join(parts)})" if type(value) is tuple else f"{{{', '.join(sorted(parts))}}}"


def _list_parts(value: Any, is_own: bool) -> list[Any]:
    """Return the items of a container, the attributes of one of the model's objects, or what a wrapper wraps."""
    if isinstance(value, dict):
        return [*value, *value.values()]
    if isinstance(value, tuple | list | set | frozenset):
        return list(value)
    if isinstance(value, partial):
        return [value.func, *value.args]
    if isinstance(value, MethodType):
        return [value.__func__]
    attributes = getattr(value, "__dict__", {})
    if is_own and not isinstance(value, Enum):
        return list(attributes.values())
    return [attributes["__wrapped__"]] if "__wrapped__" in attributes else []


def _list_functions(member: Any) -> list[FunctionType]:
    """Return the functions behind a member of a class: a method, a static method or a property."""
    if isinstance(member, staticmethod | classmethod):
        member = member.__func__
    elif isinstance(member, cached_property):
        member = member.func
    candidates = [member.fget, member.fset] if isinstance(member, property) else [member]
    return [function for function in candidates if isinstance(function, FunctionType)]


@lru_cache(maxsize=1024)
def _list_operands(code: CodeType, operations: tuple[str, ...]) -> list[str]:
    return [each.argval for each in dis.get_instructions(code) if each.opname in operations]


def _add_unique(table: dict[str, Any], name: str, value: Any) -> None:
    """Add an entry, with primes after a name that is taken."""
    while name in table:
        name += "'"
    table[name] = value


def _top_package(module_name: str) -> str:
    return module_name.partition(".")[0]
