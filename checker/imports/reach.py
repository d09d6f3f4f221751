"""Finds what a statement of a module may have used, by the names in it and in the user's functions that it calls."""

from __future__ import annotations

import ast
import os
import re
import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dis import opmap
from functools import lru_cache
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from .expressions import PATH_TYPE, evaluate
from .namespaces import get_home_name, is_class, is_module, look_up, read_class_field, read_namespace
from .places import belongs_to_user, get_place
from .records import find_record
from .syntax import Function, Statement, keeps_results, list_imports

READING_CALL = re.compile(
    r"open|read(_\w+)?|load(txt|_\w+)?|exists|is_?file|connect|parse|dotenv_values|r?glob|listdir|iterdir"
    r"|genfromtxt|from(file|regex)|memmap"
)
WRITING_CALL = re.compile(
    r"write(_\w+|lines)?|dump|save\w*|unlink|remove|rmtree|rename|touch|commit|(create|drop)_all"
    r"|execute(many|script)|to_sql"
)
READING_SQL = re.compile(r"\s*select\s", re.IGNORECASE)
WRITING_SQL = re.compile(r"\s*(alter|create|delete|drop|insert|replace|update)\s", re.IGNORECASE)
WRITING_MODE = re.compile(r"[wax][bt+]{0,2}")
WITHOUT_INPUT = frozenset(
    (
        *("__future__", "abc", "bisect", "builtins", "collections", "contextlib", "copy", "dataclasses", "enum"),
        *("fractions", "functools", "heapq", "itertools", "logging", "math", "operator", "random", "re", "string"),
        *("threading", "time", "types", "typing", "warnings"),
        *("attr", "attrs", "numpy", "precede", "sortedcontainers"),
    )
)
"""Packages whose functions read neither files nor the environment, unless their names are a `READING_CALL`."""
CONSTRUCTORS = frozenset({"__init__", "__new__", "__post_init__", "__call__", "__wrapped__", "__func__"})


class Reach:
    """The names, values and variables that a statement mentions, directly or not. Nothing is run to find them."""

    def __init__(self, module: ModuleType, statement: Statement) -> None:
        self._module, self._node = module, statement.node
        self.names: set[str] = set()
        self.strings: set[str] = set()
        self.variables: set[tuple[ModuleType, str]] = set()
        """The globals of the user's modules."""
        self._values: dict[int, Any] = {}
        self._owners: list[Any] = []
        self._assigns_items = self._enters_function = False
        self._calls = any(isinstance(node, ast.Call) for node in ast.walk(statement.node))
        imports = [name for _, name in list_imports(statement.node, look_up(module, "__package__"))]
        for name in [statement.origin] if statement.origin else imports:  # the latter may stand in a `try`
            home, _, member = name.rpartition(".")
            if belongs_to_user(origin := sys.modules.get(home)):
                members = read_namespace(origin) if member == "*" else [member]
                self.variables.update((origin, each) for each in members)
        if not statement.origin and (not isinstance(statement.node, Function) or keeps_results(statement.node)):
            self._walk(_compile(statement.node))
            self.variables.discard((module, statement.variable))  # `SLACK = config.SLACK` does not use itself

    def _walk(self, code: CodeType) -> None:
        self._read_code(code, self._module)
        while found := [value for value in self._list_named() if id(value) not in self._values]:
            for value in found:
                self._values[id(value)] = value
                self._visit(value)

    def _read_code(self, code: CodeType, module: ModuleType) -> None:
        self.names.update(code.co_names)
        self._assigns_items |= opmap["STORE_SUBSCR"] in code.co_code[::2]
        if not any(owner is module for owner in self._owners):
            self._owners.append(module)
        for constant in code.co_consts:
            if isinstance(constant, CodeType):
                self._read_code(constant, module)
            parts = constant if isinstance(constant, tuple) else (constant,)
            self.strings.update(part for part in parts if isinstance(part, str))

    def _list_named(self) -> Iterator[Any]:
        for owner in self._owners:
            namespace: Mapping[str, Any] = read_namespace(owner)
            for name in (self.names | CONSTRUCTORS) & namespace.keys():
                if is_module(owner):
                    self.variables.add((owner, name))
                yield namespace[name]

    def _visit(self, value: Any) -> None:
        home = sys.modules.get(get_home_name(value))
        if type(value) is str:
            self.strings.add(value)
        elif is_module(value):
            self._owners += [value] if belongs_to_user(value) else []
        elif not self._calls:
            return
        elif type(value) is FunctionType and belongs_to_user(home):
            self._enters_function = True
            self._read_code(value.__code__, home)
        elif look_up(value, "__wrapped__") is not None:
            self._owners.append(value)
        elif belongs_to_user(home):
            bases = read_class_field(value if is_class(value) else type(value), "__mro__")
            self._values |= {id(base): base for base in bases}
            self._owners += [value, *(base for base in bases if belongs_to_user(sys.modules.get(get_home_name(base))))]

    def mentions(self, name: object) -> bool:
        """Return whether a name occurs, as that of a variable or as a string."""
        return name in self.names or name in self.strings

    def may_change(self, container: object, name: object) -> bool:
        """Return whether the statement may change a container, or the variable or attribute of this name."""
        is_reflective = not self.names.isdisjoint({"setattr", "vars", "__dict__"})
        return is_reflective or id(container) in self._values or self.mentions(name)

    @property
    def writes_environment(self) -> bool:
        """Whether the statement may set environment variables, itself or by a library that loads them from a file."""
        assigns = self._assigns_items or not self.names.isdisjoint({"setdefault", "update", "putenv"})
        return (self.reads_environment and assigns) or bool(self.reads_files and self.libraries)

    @property
    def names_its_file(self) -> bool:
        """Whether the statement is so simple that a file which it names is the one that it reads."""
        choices = (ast.BoolOp, ast.IfExp, ast.JoinedStr, ast.comprehension, ast.For, ast.If, ast.Try, ast.List)
        has_choice = any(isinstance(node, choices) for node in ast.walk(self._node))
        return not (has_choice or self._enters_function or "connect" in self.names)  # a database has several files

    @property
    def reads_environment(self) -> bool:
        """Whether the statement mentions the environment variables."""
        is_aliased = id(os.environ) in self._values or id(os.getenv) in self._values
        return is_aliased or not self.names.isdisjoint({"environ", "getenv"})

    @property
    def reads_files(self) -> bool:
        """Whether the name of a call suggests that it reads a file."""
        calls = set(filter(READING_CALL.fullmatch, self.names)) if self._calls else set()
        return bool(calls - {"open"} if self.writes_files else calls)

    @property
    def writes_files(self) -> bool:
        """Whether the name or the mode of a call suggests that it changes a file."""
        has_mode = "open" in self.names and any(map(WRITING_MODE.fullmatch, self.strings))
        is_query = any(map(READING_SQL.match, self.strings)) and not any(map(WRITING_SQL.match, self.strings))
        has_sql = "execute" in self.names and not is_query
        return self._calls and (has_mode or has_sql or any(map(WRITING_CALL.fullmatch, self.names)))

    @property
    def libraries(self) -> set[str]:
        """The packages that the statement may call, and that could read or change anything."""
        homes = {get_home_name(value) for value in self._values.values()} if self._calls else set()
        return {home.partition(".")[0] for home in homes if not belongs_to_user(sys.modules.get(home))} - WITHOUT_INPUT

    def list_files(self) -> set[Path]:
        """Return the existing files that the statement names. Only `stat` is used on them."""
        values = [*self.strings, *self._values.values()]
        if self.libraries - sys.stdlib_module_names:  # libraries for settings read it without being told
            values.append(".env")
        for call in (node for node in ast.walk(self._node) if isinstance(node, ast.Call)):
            for part in (*call.args, getattr(call.func, "value", call.func)):
                with suppress(Exception):
                    values.append(evaluate(part, [self._module], os.environ))
        folder = os.path.dirname(get_place(self._module))
        names = {str(value) for value in values if type(value) in (str, PATH_TYPE)}
        paths = {os.path.join(base, name) for name in names for base in ("", folder, os.path.dirname(folder))}
        return {Path(path).resolve() for path in paths if os.path.isfile(path) and not path.endswith(".py")}


def list_reaches(modules: Iterable[ModuleType]) -> list[Reach]:
    """Return what each statement of these modules reaches."""
    return [Reach(module, statement) for module in modules for statement in find_record(module).statements]


@lru_cache(maxsize=4096)
def _compile(node: ast.AST) -> CodeType:
    with suppress(SyntaxError, RecursionError), warnings.catch_warnings(action="ignore"):  # the import has shown them
        if isinstance(node, ast.expr):
            return compile(ast.Expression(node), "", "eval", dont_inherit=True)
        if isinstance(node, ast.stmt):
            return compile(ast.Module([node], []), "", "exec", dont_inherit=True)
    return compile("", "", "exec")
