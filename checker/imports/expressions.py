"""Evaluates the simple expressions of a module again, such as `int(os.getenv("SLACK", 0))` or `config.SLACK + 1`.

That shows whether the module still has the value that an import would give it today. Only plain values take part, so
nothing is read or changed. No function of the user is called: one that only returns a simple expression is evaluated.
"""

import ast
import builtins
import copy
import inspect
import os
import sys
import warnings
from collections.abc import Mapping
from contextlib import suppress
from functools import lru_cache, partial
from pathlib import Path
from types import CodeType, FunctionType, SimpleNamespace
from typing import Any

from .namespaces import ATOMS, MISSING, get_home_name, is_module, look_up
from .places import belongs_to_user
from .records import find_record

PATH_TYPE = type(Path())
PLAIN_FUNCTIONS = (
    *(abs, bool, dict, float, frozenset, int, len, list, max, min, round, set, sorted, str, tuple),
    *(Path, os.path.abspath, os.path.dirname, os.path.join),
)
PLAIN_MEMBERS = frozenset({"get", "lower", "parent", "parents", "resolve", "split", "strip", "upper", "with_name"})
MAX_PARTS = 10_000
_UNSUPPORTED = (ast.Lambda, ast.comprehension, ast.NamedExpr, ast.Await, ast.Yield, ast.YieldFrom)


def evaluate(node: ast.expr, owners: list[Any], environment: Mapping[str, str]) -> Any:
    """Return the value of an expression, or MISSING if it is not simple. Raises what the expression raises.

    Its names are those of the `owners`, such as a class and its module. `environment` stands for `os.environ`.
    """
    code, names = _compile(node)
    values = []
    for name in names:
        owner = next((one for one in owners if look_up(one, name.partition(".")[0], MISSING) is not MISSING), builtins)
        value = look_up(owner, name, MISSING)
        is_global = "." not in name or is_module(look_up(owner, name.rpartition(".")[0]))
        if is_global and name == _get_dotted_name(node):  # the expression is just a name, so any value will do
            return value
        if value is os.environ:
            value = dict(environment)
        elif value is os.getenv:
            value = lambda key, default=None: environment.get(key, default)  # noqa: E731
        elif type(value) is FunctionType and belongs_to_user(home := sys.modules.get(get_home_name(value))):
            value = partial(_evaluate_call, value, home, environment)
        elif not is_plain(value) and not any(value is function for function in PLAIN_FUNCTIONS):
            return MISSING
        values.append(value)
    with suppress(_NotSimple):
        return MISSING if code is None else eval(code, {"__builtins__": {}, "values": values})
    return MISSING


class _NotSimple(Exception):
    """An expression calls a function that does more than return a simple expression."""


def _evaluate_call(function: FunctionType, home: Any, environment: Any, /, *values: Any, **named: Any) -> Any:
    for statement in find_record(home).syntax.statements:
        match statement.node:
            case ast.FunctionDef(body=[*head, ast.Return(ast.expr() as result)], decorator_list=[]) as definition:
                if statement.variable == function.__qualname__ and len(head) == bool(ast.get_docstring(definition)):
                    call = inspect.signature(function).bind(*values, **named)
                    call.apply_defaults()
                    if is_plain(value := evaluate(result, [SimpleNamespace(**call.arguments), home], environment)):
                        return value
    raise _NotSimple


def is_plain(value: object) -> bool:
    """Return whether a value has only numbers, strings, paths and built-in containers, and is not huge."""
    parts = [value]
    for part in parts:  # the list grows
        if type(part) in (dict, frozenset, list, set, tuple):
            container: Any = part
            if len(parts) + len(container) > MAX_PARTS:
                return False
            parts += (*container, *container.values()) if type(part) is dict else container
        elif type(part) not in ATOMS and type(part) is not PATH_TYPE:
            return False
    return True


def _get_dotted_name(node: ast.AST) -> str | None:
    if isinstance(node, ast.Attribute) and node.attr not in PLAIN_MEMBERS:
        owner = _get_dotted_name(node.value)
        return owner and f"{owner}.{node.attr}"
    return node.id if isinstance(node, ast.Name) else None


class _NameReplacer(ast.NodeTransformer):
    """Turns each name, such as `config.SLACK`, into an item of `values`. Raises ValueError for what is not simple."""

    def __init__(self) -> None:
        self.names: list[str] = []

    def visit(self, node: ast.AST) -> ast.AST:
        if name := _get_dotted_name(node):
            self.names.append(name)
            return ast.Subscript(ast.Name("values", ast.Load()), ast.Constant(len(self.names) - 1), ast.Load())
        if isinstance(node, _UNSUPPORTED) or (isinstance(node, ast.Attribute) and node.attr not in PLAIN_MEMBERS):
            raise ValueError
        return self.generic_visit(node)


@lru_cache(maxsize=4096)
def _compile(node: ast.expr) -> tuple[CodeType | None, list[str]]:
    """Return the code of a simple expression, and the names whose values it needs."""
    replacer = _NameReplacer()
    try:
        tree = ast.parse(ast.unparse(replacer.visit(copy.deepcopy(node))), mode="eval")
        with warnings.catch_warnings(action="ignore"):  # the import has shown them
            return compile(tree, "", "eval"), replacer.names
    except ValueError, SyntaxError, RecursionError:
        return None, []
