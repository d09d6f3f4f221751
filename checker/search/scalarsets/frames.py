"""The symmetry analysis's view of one call of a Python function: its source, its parameters and its variables.

Variables hold `sorts`. Each function here raises NotEstablished for code that the analysis does not cover.
"""

import ast
from contextlib import suppress
from inspect import CO_ASYNC_GENERATOR, CO_COROUTINE, CO_VARARGS, CO_VARKEYWORDS
from types import FunctionType
from typing import Any, NamedTuple

from precede.checker.core.code.classes import MISSING
from precede.checker.core.code.source import MissingSource, UnknownSyntax, find_definition
from .sorts import NOTHING, NotEstablished, Sort, sort_of

Variables = dict[str, Sort]
UNSET = Sort()
"""Marks a variable of a comprehension that must not be read yet."""


class Jumps(NamedTuple):
    """The variables at each `continue` and at each `break` of one loop."""

    continued: list[Variables]
    broken: list[Variables]


class Frame:
    """One call of a function. `variables` has only those that are certainly set, whatever the order of any loop."""

    def __init__(self, function: FunctionType, variables: Variables) -> None:
        self.function = function
        self.variables = variables
        self.returned = self.yielded = NOTHING
        self.jumps = Jumps([], [])
        """Those of the innermost loop."""

    def look_up(self, name: str) -> Sort:
        """Return the sort of a local, enclosing, global or built-in name."""
        function, code = self.function, self.function.__code__
        require_unmangled(name)
        if self.variables.get(name, UNSET) is not UNSET:
            return self.variables[name]
        if name in self.variables or name in code.co_varnames or name in code.co_cellvars:
            raise NotEstablished(f"{name} may be unset, or have a value that depends on the order of a loop")
        value = MISSING
        if function.__closure__ and name in code.co_freevars:
            with suppress(ValueError):
                value = function.__closure__[code.co_freevars.index(name)].cell_contents
        else:
            builtins = function.__builtins__  # type: ignore[attr-defined, unused-ignore]  # older stubs lack it
            value = function.__globals__.get(name, builtins.get(name, MISSING))
        if value is MISSING:
            raise NotEstablished(f"{name} is not defined")
        return sort_of(value)


def require_unmangled(name: str) -> None:
    """Raise NotEstablished for a name that the compiler may replace, or that belongs to label coverage."""
    if name.startswith("__") and name != "__class__":
        raise NotEstablished(f"the name {name} is not analysed")


class Binding(NamedTuple):
    """The parameters of a call: the sorts of those that it gives, and the default values of the others."""

    given: Variables
    defaults: dict[str, Any]

    def to_variables(self) -> Variables:
        """Return the sorts of all parameters."""
        return self.given | {name: sort_of(value) for name, value in self.defaults.items()}


def bind_arguments(function: Any, arguments: list[Sort], keywords: Variables) -> Binding:
    """Match arguments with parameters by the code object, since `inspect.signature` believes what decorators claim."""
    code = function.__code__
    names = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount]
    positional = names[: code.co_argcount]
    defaults = dict(zip(reversed(positional), reversed(function.__defaults__ or ()), strict=False))
    defaults |= function.__kwdefaults__ or {}
    given = dict(zip(names, arguments, strict=False)) | keywords
    open_to_keywords = set(names[max(len(arguments), code.co_posonlyargcount) :])
    has_extra = len(arguments) > len(positional) or keywords.keys() - open_to_keywords
    if has_extra or {*given, *defaults} != set(names):
        raise NotEstablished(f"the arguments do not fit {function.__qualname__}")
    return Binding(given, {name: value for name, value in defaults.items() if name not in given})


def find_plain_definition(function: FunctionType) -> ast.FunctionDef:
    """Return the syntax tree of a function that has fixed parameters, and assigns only its own variables."""
    try:
        node = find_definition(function)
    except UnknownSyntax as syntax:
        raise NotEstablished(f"{syntax} is not analysed") from None
    except MissingSource:
        raise NotEstablished(f"the source of {function.__name__} is not available") from None
    is_special = function.__code__.co_flags & (CO_VARARGS | CO_VARKEYWORDS | CO_COROUTINE | CO_ASYNC_GENERATOR)
    # A declaration takes effect even in a branch that is never analysed.
    if is_special or isinstance(node, ast.Lambda) or _declares_outer_variable(node):
        raise NotEstablished(f"{function.__name__} is not analysed: it has lambda, *, **, global or nonlocal")
    return node


def _declares_outer_variable(node: ast.AST) -> bool:
    blocks = (child for child in ast.iter_child_nodes(node) if not isinstance(child, ast.expr))
    return isinstance(node, ast.Global | ast.Nonlocal) or any(map(_declares_outer_variable, blocks))
