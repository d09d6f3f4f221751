"""Builds the errors for Python constructs and library functions that are not translated."""

import ast
import sys
from enum import EnumType
from typing import Any

from .errors import NOT_COVERED, Unsupported, UnsupportedName, UnsupportedWhile
from .values import describe

NOT_RAISED = "the error is not raised"
"""The description of the proof obligation that a `raise` statement is never reached."""
REPLACEMENTS = {"copy.replace": "use `dataclasses.replace` for a dataclass"}
"""Advice for the newer spellings of functions that are translated."""


def unsupported_call(function: Any) -> Unsupported:
    """Return the error for a call of a function that has no translation."""
    name, module = describe(function), str(getattr(function, "__module__", None) or "builtins").lstrip("_")
    if isinstance(function, type) and (bases := _library_bases(function)):
        return Unsupported(f"{name} inherits from {bases[0].__name__}, which the standard library defines")
    if isinstance(function, EnumType):
        return Unsupported(f"a member of {name} is looked up by its value")
    module = "numpy" if module.startswith("numpy") else module
    is_symbolic = module.startswith("precede.checker.")  # `name` is then a description, such as "a number"
    qualified = name if module == "builtins" or is_symbolic else f"{module}.{name}"
    return UnsupportedName(f"{qualified} is called", REPLACEMENTS.get(qualified, NOT_COVERED))


def _library_bases(kind: type) -> list[type]:
    """Return the bases of a user's class that come from the standard library."""
    is_library = {base: base.__module__.partition(".")[0] in sys.stdlib_module_names for base in kind.__mro__[:-1]}
    if is_library.get(kind, True):  # no class of the user; the default is for `object`, which is left out above
        return []
    return [base for base in is_library if is_library[base]]


def unsupported_constant(value: Any) -> Unsupported:
    """Return the error for a global, or a literal, whose type has no translation."""
    return UnsupportedName(f"a constant of type {type(value).__name__} is used", NOT_COVERED)


def unsupported_declaration(node: ast.Global | ast.Nonlocal) -> Unsupported:
    """Return the error for `global` or `nonlocal`."""
    return Unsupported(f"`{ast.unparse(node)}` is used")


def unsupported_statement(node: ast.stmt) -> Unsupported:
    """Return the error for a statement that has no translation."""
    first_line, *_ = ast.unparse(node).splitlines()
    what = f"the statement `{first_line[:60]}` is not understood"
    return UnsupportedWhile(what) if isinstance(node, ast.While) else Unsupported(what)


def unsupported_expression(node: ast.expr) -> Unsupported:
    """Return the error for an expression that has no translation."""
    return Unsupported(f"the expression `{ast.unparse(node)[:60]}` is not understood")


def violated_obligation(text: str) -> Unsupported:
    """Return the error for a proof obligation, described by `text`, that a test run shows to be too strict.

    An obligation is a side condition under which the formulas match Python, such as "the dict has the key". If it is
    false in a run in which the Python code does not fail, no proof can succeed.
    """
    if text == NOT_RAISED:
        return Unsupported("an error is raised here, and the `except` that catches it is not understood")
    return Unsupported(f"it is not always so that {text}")
