"""Finds what a statement of a module may have used, by the names in it and in the user's functions that it calls."""

import ast
import dis
import os
import re
import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from itertools import pairwise
from types import CodeType, FunctionType, ModuleType
from typing import Any

from .expressions import PATH_TYPE, evaluate
from .namespaces import get_home_name, is_class, is_module, look_up, read_class_field, read_namespace
from .places import belongs_to_user
from .records import find_record
from .syntax import Function, Statement, keeps_results, list_imports

READING_CALL = re.compile(
    r"open|read(_\w+)?|load(txt|_\w+)?|exists|is_?file|connect|parse|dotenv_values|[ir]?glob|listdir|iterdir"
    r"|scandir|genfromtxt|from(file|regex)|memmap"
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
MIN_PART_LENGTH = 3
"""Of a string that may be part of the name of an environment variable."""
CONSTRUCTORS = frozenset({"__init__", "__new__", "__post_init__", "__call__", "__wrapped__", "__func__"})


class Reach:
    """The names, values and variables that a statement mentions, directly or not. Nothing is run to find them."""

    def __init__(self, module: ModuleType, statement: Statement) -> None:
        self._module, self._node = module, statement.node
        self.names: set[str] = set()
        self.strings: set[str] = set()
        self.variables: set[tuple[ModuleType, str]] = set()
        """The globals of the user's modules."""
        self.assigned: set[str] = set()
        """The globals that the called functions assign, such as counters."""
        self._values: dict[int, Any] = {}
        self._owners: list[Any] = []
        self._assigns_items = self._has_writing_mode = False
        self._calls = any(isinstance(node, ast.Call) for node in ast.walk(statement.node))
        imports = [name for _, name in list_imports(statement.node, find_record(module).package)]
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
        self._assigns_items |= dis.opmap["STORE_SUBSCR"] in code.co_code[::2]
        if dis.opmap["STORE_GLOBAL"] in code.co_code[::2]:
            self.assigned.update(one.argval for one in dis.get_instructions(code) if one.opname == "STORE_GLOBAL")
        self._has_writing_mode |= "open" in code.co_names and any(map(WRITING_MODE.fullmatch, _list_non_keys(code)))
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
            self._read_code(value.__code__, home)
        elif look_up(value, "__wrapped__") is not None:
            self._owners.append(value)
        elif belongs_to_user(home):
            bases = read_class_field(value if is_class(value) else type(value), "__mro__")
            self._values |= {id(base): base for base in bases}
            self.strings.update(name for base in bases for name in _list_fields(base))
            self._owners += [value, *(base for base in bases if belongs_to_user(sys.modules.get(get_home_name(base))))]

    def mentions(self, name: object) -> bool:
        """Return whether a name occurs, as that of a variable or as a string."""
        return name in self.names or name in self.strings

    def may_read(self, variable: str) -> bool:
        """Return whether the statement's strings could make up the name of an environment variable."""
        parts = [part.upper() for part in self.strings if len(part) >= MIN_PART_LENGTH or part == variable]
        if not self.reads_environment:  # a library for settings may put a prefix before the name of a field
            return any(f"_{variable.upper()}".endswith(f"_{part}") for part in parts)
        reads_all = not self.strings and not self.assigns_environment
        return reads_all or any(part in variable.upper() for part in parts)

    def may_change(self, container: object, name: object) -> bool:
        """Return whether the statement may change a container, or the variable or attribute of this name."""
        is_reflective = not self.names.isdisjoint({"setattr", "vars", "__dict__"})
        return is_reflective or id(container) in self._values or self.mentions(name)

    @property
    def assigns_environment(self) -> bool:
        """Whether the statement itself may set environment variables."""
        assigns = self._assigns_items or not self.names.isdisjoint({"setdefault", "update", "putenv"})
        return self.reads_environment and assigns

    @property
    def writes_environment(self) -> bool:
        """Whether it may do so, or call a library that loads them from a file."""
        return self.assigns_environment or bool(self.reads_files and self._list_libraries())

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
        has_sql = "execute" in self.names and not self.has_query
        return self._calls and (self._has_writing_mode or has_sql or any(map(WRITING_CALL.fullmatch, self.names)))

    @property
    def has_query(self) -> bool:
        """Whether the statement has SQL that only reads."""
        return any(map(READING_SQL.match, self.strings)) and not any(map(WRITING_SQL.match, self.strings))

    @property
    def calls_library(self) -> bool:
        """Whether the statement may call an installed library that could read the environment."""
        return bool(self._list_libraries() - sys.stdlib_module_names)

    def _list_libraries(self) -> set[str]:
        homes = {get_home_name(value) for value in self._values.values()} if self._calls else set()
        return {home.partition(".")[0] for home in homes if not belongs_to_user(sys.modules.get(home))} - WITHOUT_INPUT

    def list_paths(self) -> set[str]:
        """Return the strings and paths in the statement, any of which may name a file."""
        values = [*self.strings, *self._values.values()]
        if self.reads_environment:
            values += [value for name, value in os.environ.items() if name in self.strings]
        for call in (node for node in ast.walk(self._node) if isinstance(node, ast.Call)):
            for part in (*call.args, getattr(call.func, "value", call.func)):
                with suppress(Exception):
                    values.append(evaluate(part, [self._module], os.environ))
        return {str(value) for value in values if type(value) in (str, PATH_TYPE)}


def list_reaches(modules: Iterable[ModuleType]) -> list[Reach]:
    """Return what each statement of these modules reaches."""
    return [Reach(module, statement) for module in modules for statement in find_record(module).syntax.statements]


def _list_non_keys(code: CodeType) -> Iterator[str]:
    """Yield the strings in some code, except operands such as the key in `json.load(file)["x"]`."""
    for one, following in pairwise(dis.get_instructions(code)):
        if one.opname == "LOAD_CONST" and type(one.argval) is str and not following.opname.startswith("BINARY"):
            yield one.argval


def _list_fields(cls: type) -> Iterable[str]:
    """Return the annotated names of a class, after which libraries for settings name environment variables."""
    annotations = look_up(cls, "__annotations__")
    return annotations if type(annotations) is dict else ()


@lru_cache(maxsize=4096)
def _compile(node: ast.AST) -> CodeType:
    with suppress(SyntaxError, RecursionError), warnings.catch_warnings(action="ignore"):  # the import has shown them
        if isinstance(node, ast.expr):
            return compile(ast.Expression(node), "", "eval", dont_inherit=True)
        if isinstance(node, ast.stmt):
            return compile(ast.Module([node], []), "", "exec", dont_inherit=True)
    return compile("", "", "exec")
