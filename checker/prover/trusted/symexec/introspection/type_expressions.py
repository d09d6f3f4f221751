"""Checks the type expressions that Python evaluates while a model runs: `set[int]()`, annotations of local functions.

The prover leaves them out of its formulas, since their values do not matter. That is sound only if evaluating them runs
no code of the user and raises nothing. `Clock[int]` could call a user's `__class_getitem__`, and a misspelt name raises
NameError. So each part of the expression is really evaluated here, after its operands have been found harmless.
"""

import ast
import builtins
import inspect
from collections.abc import Collection
from contextlib import suppress
from types import (
    BuiltinFunctionType,
    ClassMethodDescriptorType,
    EllipsisType,
    FunctionType,
    GenericAlias,
    ModuleType,
    NoneType,
)
from typing import Any

from precede.checker.core.code.provenance import find_module
from ..errors import Unsupported

_TYPE_SYNTAX = ast.Name | ast.Attribute | ast.Subscript | ast.BinOp | ast.Tuple | ast.List | ast.Constant
_LIBRARIES = ("typing", "typing_extensions", "types", "abc", "enum", "numpy")
"""The modules whose objects and metaclasses may occur in a type."""


def require_plain_type(node: ast.expr, names: dict[str, Any], local_names: Collection[str]) -> None:
    """Raise Unsupported unless the expression only combines types, without an error.

    `names` has the globals of its function. It must not mention the `local_names`, whose values are only symbolic.
    """
    with suppress(Exception):
        # Inner parts come first, so an operation is tried only if its operands have no code of the model.
        parts = [part for part in reversed(list(ast.walk(node))) if isinstance(part, ast.expr)]
        if all(_is_plain_part(part, names, local_names) for part in parts):
            return
    raise Unsupported(f"the type `{ast.unparse(node)[:60]}` cannot be evaluated")


def _is_plain_part(node: ast.expr, names: dict[str, Any], local_names: Collection[str]) -> bool:
    """Return whether one node, whose operands have been checked, is allowed in a type and evaluates to one."""
    if not isinstance(node, _TYPE_SYNTAX) or (isinstance(node, ast.Name) and node.id in local_names):
        return False
    if isinstance(node, ast.Attribute):  # a descriptor or a module's `__getattr__` must not run
        return _is_type(inspect.getattr_static(_evaluate(node.value, names), node.attr))
    return _is_type(_evaluate(node, names))


def _evaluate(node: ast.expr, names: dict[str, Any]) -> Any:
    return eval(ast.unparse(node), {"__builtins__": builtins}, names)


def _is_type(value: Any) -> bool:
    """Return whether the value may be a part of a type: subscripting it, or `|`, runs no code of the model."""
    kind = type(value)
    if kind in (tuple, list):
        return all(map(_is_type, value))
    if isinstance(value, type) and not _has_standard_subscript(value):
        return False
    is_function = kind in (BuiltinFunctionType, FunctionType)  # as in `f: callable`
    return kind in (type, ModuleType, NoneType, EllipsisType, str, int, bool) or is_function or _is_of_library(kind)


def _has_standard_subscript(kind: type) -> bool:
    """Return whether the class has no `__class_getitem__`, or one of a built-in class or of `typing`."""
    getter: Any = inspect.getattr_static(kind, "__class_getitem__", None)
    if type(getter) is classmethod:
        function = getter.__func__
        return function is GenericAlias or (inspect.isfunction(function) and _is_of_library(function))
    return getter is None or type(getter) is ClassMethodDescriptorType


def _is_of_library(definition: Any) -> bool:
    return find_module(definition).partition(".")[0] in _LIBRARIES
