"""Compares the variables of a module with what its source would assign today, and so finds the caller's settings."""

import ast
import os
import sys
import types
from collections.abc import Iterator, Mapping
from functools import cache
from types import FunctionType, ModuleType
from typing import Any

from .expressions import evaluate, is_plain
from .namespaces import MISSING, look_up, read_namespace
from .places import belongs_to_user
from .records import find_record
from .syntax import Function, Statement

LAZY_IMPORT = getattr(types, "LazyImportType", object())
CACHED_FUNCTION = type(cache(len))


def list_statements(module: ModuleType) -> Iterator[Statement]:
    """Yield the statements of a module, with one for each name that it has got from `from ... import *`."""
    record = find_record(module)
    for statement in record.syntax.statements:
        if statement.name != "*":
            yield statement
        elif belongs_to_user(origin := sys.modules.get(home := str(statement.origin).removesuffix(".*"))):
            bound = _list_bound_names(record.syntax.tree)
            for name in sorted(read_namespace(origin).keys() & read_namespace(module).keys() - bound):
                if not name.startswith("_"):
                    yield statement._replace(name=name, origin=f"{home}.{name}")


def _list_bound_names(tree: ast.Module) -> set[str]:
    nodes = list(ast.walk(tree))
    names = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    names |= {node.asname or node.name for node in nodes if isinstance(node, ast.alias)}
    return names | {node.name for node in nodes if isinstance(node, Function | ast.ClassDef)}


def has_differences(module: ModuleType) -> bool:
    """Return whether a variable is seen to have another value than the source would give it now."""
    return any(compare(module, statement) is False for statement in list_statements(module))


def compare(module: ModuleType, statement: Statement, environment: Mapping[str, str] = os.environ) -> bool | None:
    """Return whether a variable has the value that its statement would give it now; None if that is not known."""
    if statement.name is None:
        return None
    present = look_up(module, statement.variable, MISSING)
    if statement.owner and not is_plain(present) and not isinstance(statement.node, Function):
        return None  # enums, named tuples and others replace what stands in their bodies
    if isinstance(statement.node, Function):
        if type(present) is CACHED_FUNCTION and not present.cache_info().currsize:
            return True
        if statement.node.decorator_list or statement.name.startswith("__"):
            return None
        return type(present) is FunctionType and present.__code__.co_name == statement.name
    try:
        expected = _compute(module, statement, environment)
    except Exception:
        return False
    if expected is MISSING or LAZY_IMPORT in (type(present), type(expected)):
        return None
    if present is expected or (is_plain(present) and is_plain(expected) and present == expected):
        return True
    is_empty = is_plain(expected) and expected in (None, [], {}, set())
    return None if is_empty and not statement.origin else False  # a registry or a cache begins empty


def _compute(module: ModuleType, statement: Statement, environment: Mapping[str, str]) -> Any:
    if isinstance(statement.node, ast.expr):
        owners = [look_up(module, statement.owner), module] if statement.owner else [module]
        return evaluate(statement.node, owners, environment)
    origin = str(statement.origin)
    if isinstance(statement.node, ast.Import):  # `import a.b` binds a, and `import a.b as c` binds b
        return sys.modules.get(origin.partition(".")[0] if origin.startswith(f"{statement.name}.") else origin, MISSING)
    home, _, member = origin.rpartition(".")
    return look_up(sys.modules.get(home), member, MISSING)
