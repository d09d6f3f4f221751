"""Reads from a module's source what it imports, which files it names, and whether it changes other modules."""

from __future__ import annotations

import ast
import re
import warnings
from collections.abc import Iterator
from contextlib import suppress
from importlib.util import resolve_name

READING_CALL = re.compile(r"open|read(_\w+)?|load(txt|_\w+)?|exists|is_?file|connect")


def parse(source: bytes | None) -> ast.Module:
    """Return the syntax tree, or an empty one if the source has errors."""
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return ast.parse(source or b"")
    return ast.Module([], [])


def list_imports(tree: ast.Module, package: str | None) -> Iterator[tuple[str, str]]:
    """Yield the variable and the absolute name of each import, such as ("b", "a.b") for `from a import b`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                top = alias.name.partition(".")[0]
                yield from ((alias.asname or top, name) for name in (top, alias.name))
        elif isinstance(node, ast.ImportFrom):
            with suppress(ImportError):
                base = resolve_name("." * node.level + (node.module or ""), package)
                yield from ((alias.asname or alias.name, f"{base}.{alias.name}") for alias in node.names)


def list_changed_variables(node: ast.AST) -> Iterator[tuple[str, bool]]:
    """Yield the variables that code outside functions changes: ("a", True) for `a.b = 1`, ("a", False) for `a.f()`."""
    is_assigned = isinstance(node, ast.Attribute | ast.Subscript) and isinstance(node.ctx, ast.Store)
    if is_assigned or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Call)):
        yield re.split(r"\W", ast.unparse(node))[0], is_assigned
    is_main_block = isinstance(node, ast.If) and "__main__" in ast.unparse(node.test)
    if not is_main_block and not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        for child in ast.iter_child_nodes(node):
            yield from list_changed_variables(child)


def list_reading_calls(tree: ast.Module) -> list[ast.AST]:
    """Return the calls whose names suggest that they read a file."""
    calls = (node for node in ast.walk(tree) if isinstance(node, ast.Call))
    named = (call for call in calls if READING_CALL.fullmatch(getattr(call.func, "attr", getattr(call.func, "id", ""))))
    return [call for call in named if not re.search(r"'[wax][bt+]*'", ast.unparse(call))]


def list_file_names(tree: ast.Module) -> Iterator[str]:
    """Yield the file names in the reading calls, and in the values of their variables; ".json" for f"{x}.json"."""
    parts = list_reading_calls(tree)
    assignments = (node for node in ast.walk(tree) if parts and isinstance(node, ast.Assign))
    values = {ast.unparse(node.targets[0]): node.value for node in assignments}
    for part in parts:  # the list grows
        for node in ast.walk(part):
            if isinstance(node, ast.Name) and node.id in values:
                parts.append(values.pop(node.id))
            elif isinstance(node, ast.Constant) and re.fullmatch(r"[\w./ -]{0,200}\.[A-Za-z]\w*", str(node.value)):
                yield str(node.value)
