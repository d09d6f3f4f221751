"""Finds the code that belongs to a model: the classes, functions and constants that its methods can reach by name.

A model is the algorithm that the nodes of an application run. `ModelCode` starts at the model object, and follows its
class, its methods, and the global names in their bytecode, as far as these are the user's *own* and no library's.

The codec rebuilds values of these classes and no others. Their source also identifies the algorithm, so that two nodes
with different code refuse each other. Names here do not include modules, because one file may be `__main__` at one node
and imported at another.
"""

from __future__ import annotations

import ast
import dis
import inspect
import sys
import textwrap
from collections.abc import Iterator
from enum import Enum
from functools import cached_property, partial
from hashlib import sha256
from types import CodeType, FunctionType, MethodType, ModuleType, NoneType
from typing import Any

from precede.models import Message, Model, Packet, Signal, Step

_SCALAR_TYPES = (int, str, bytes, float, NoneType)
_LIBRARY_FOLDERS = ("site-packages", "dist-packages")
_INTERFACE_MODULE = Model.__module__
_GLOBAL_LOADS = ("LOAD_GLOBAL", "LOAD_NAME")


class ModelCode:
    """What the code of `model` can reach, outside libraries. Every table is in a reproducible order."""

    def __init__(self, model: Model) -> None:
        self.classes: dict[str, type] = {cls.__name__: cls for cls in (Message, Packet, Signal, Step)}
        self.constants: dict[str, Any] = {}
        """Objects that stand for themselves, by name: functions, members of enums, sentinels and global tables."""
        self.inner_functions: dict[str, tuple[CodeType, dict[str, Any]]] = {}
        """The code and the globals of lambdas and nested functions, which a state may hold (`defaultdict`)."""
        self._scalars: list[str] = []
        """"name=value" for each immutable global or class attribute."""
        self._definitions: list[Any] = []
        """The classes and the functions whose source goes into the digest."""
        self._tables: list[tuple[str, Any]] = []
        """The global lists, dicts and sets, with their names."""
        self._seen: dict[int, Any] = {}
        """The objects visited, by their id. Holding them keeps the ids in use."""
        self._package = _top_package(type(model).__module__)
        self._visit("self", model)

    def digest(self) -> str:
        """Return a hash of the source and of the immutable global values. Comments, docstrings and layout do not count,
        nor does code whose source Python does not have."""
        texts = sorted(map(_normalised_source, self._definitions)) + sorted(set(self._scalars))
        return sha256(ascii(texts + sorted(set(self._list_table_sources()))).encode()).hexdigest()[:12]

    def released_digests(self) -> set[str]:
        """Return the digests that earlier releases gave this model, which their stores and frames carry."""
        return {self.digest()}

    def _list_table_sources(self) -> Iterator[str]:
        """Yield the statements that create the global lists, dicts and sets. Their contents may be those of a cache."""
        if not self._tables:
            return
        for module_name, module in list(sys.modules.items()):
            variables = vars(module) if isinstance(module, ModuleType) and self._is_own(module_name) else {}
            if names := {name for name, table in self._tables if variables.get(name) is table}:
                yield from _list_assignments(module, names)

    def _is_own(self, module_name: str | None) -> bool:
        """Return whether a module is part of the model, unlike the standard library and installed packages."""
        module_name = module_name or "builtins"
        package = _top_package(module_name)
        if package == "precede":
            return module_name.startswith("precede.models.") and module_name != _INTERFACE_MODULE
        if package == self._package:
            return True
        if package in sys.stdlib_module_names:
            return False
        file = getattr(sys.modules.get(module_name), "__file__", None) or ""
        return not any(folder in file for folder in _LIBRARY_FOLDERS)

    def _visit(self, name: str, value: Any) -> None:
        """Record a value that the code knows under `name`, and all that it leads to."""
        if (text := describe_plain_value(value)) is not None:
            if not name.rpartition(".")[2].startswith("_" * 2):
                self._scalars.append(f"{name}={text}")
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
        is_own = self._is_own(type(value).__module__)
        if type(value) in (object, list, dict, set) or (is_own and not isinstance(value, tuple | Enum)):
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
            self._visit("", value)
        elif id(value) not in self._seen and not isinstance(value, _SCALAR_TYPES):
            self._seen[id(value)] = value
            self._visit("", type(value))
            for part in _list_parts(value, self._is_own(type(value).__module__)):
                self._visit_definitions_in(part)
            del self._seen[id(value)]  # it may still be met under a name

    def _visit_class(self, cls: type) -> None:
        if not self._is_own(cls.__module__):
            return
        _add_unique(self.classes, cls.__qualname__, cls)
        self._definitions.append(cls)
        for base in cls.__bases__:
            self._visit("", base)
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
            self._visit("", wrapped)
        is_generated = function.__code__.co_filename.startswith("<")  # such as `__init__` of a dataclass
        if not self._is_own(function.__globals__.get("__name__")) and not (is_method and is_generated):
            return
        _add_unique(self.constants, function.__qualname__, function)
        if not is_method:
            self._definitions.append(function)
        codes = list(_walk_code(function.__code__))
        for code in codes[1:]:
            if code.co_name == "<lambda>" or not code.co_name.startswith("<"):
                _add_unique(self.inner_functions, code.co_qualname, (code, function.__globals__))
        for name, value in _list_variables(function, codes, self._is_own):
            if is_generated and is_method:  # these names differ between versions of Python
                self._visit_definitions_in(value)
            else:
                self._visit(name, value)


def describe_plain_value(value: Any) -> str | None:
    """Return a text that is the same in every process, for a scalar or tuples and frozensets of them; else None."""
    if isinstance(value, _SCALAR_TYPES):
        return None if isinstance(value, Enum) else repr(value)
    if type(value) not in (tuple, frozenset):
        return None
    parts = [text for part in value if (text := describe_plain_value(part)) is not None]
    if len(parts) < len(value):
        return None
    return f"({', '.join(parts)})" if type(value) is tuple else f"{{{', '.join(sorted(parts))}}}"


def _list_variables(function: FunctionType, codes: list[CodeType], is_own: Any) -> Iterator[tuple[str, Any]]:
    """Yield the globals, closure variables and default arguments that a function uses, with their names."""
    names = sorted({name for code in codes for name in code.co_names})
    # `names` has the attributes too, and `state.me` does not use a global `me`, which may differ between nodes.
    loaded = {each.argval for code in codes for each in dis.get_instructions(code) if each.opname in _GLOBAL_LOADS}
    for name in sorted(loaded):
        value = function.__globals__.get(name)
        if isinstance(value, ModuleType):
            if is_own(value.__name__):
                yield from ((member, vars(value)[member]) for member in names if member in vars(value))
        elif name in function.__globals__:
            yield name, value
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        try:
            yield name, cell.cell_contents
        except ValueError:  # the variable has no value yet
            continue
    defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
    yield from ((f"{function.__qualname__}.default", value) for value in defaults)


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


def _walk_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _walk_code(constant)


def _add_unique(table: dict[str, Any], name: str, value: Any) -> None:
    """Add an entry, with primes after a name that is taken."""
    while name in table:
        name += "'"
    table[name] = value


def _top_package(module_name: str) -> str:
    return module_name.partition(".")[0]


def _normalised_source(definition: Any) -> str:
    """Return the source of a class or function without comments and docstrings; only its name if there is none."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(definition)))
    except (OSError, TypeError, SyntaxError):
        return str(definition.__qualname__)
    return ast.unparse(_DocstringRemover().visit(tree))


def _list_assignments(module: ModuleType, names: set[str]) -> Iterator[str]:
    """Yield the statements at the top of a module that assign to one of `names`."""
    try:
        tree = ast.parse(inspect.getsource(module))
    except (OSError, TypeError, SyntaxError):
        return
    for statement in tree.body:
        if isinstance(statement, ast.Assign | ast.AnnAssign):
            targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
            if any(isinstance(target, ast.Name) and target.id in names for target in targets):
                yield ast.unparse(statement)


class _DocstringRemover(ast.NodeTransformer):
    def visit_Expr(self, node: ast.Expr) -> ast.Expr | None:
        return None if isinstance(node.value, ast.Constant) else node
