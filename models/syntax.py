"""Describes code regardless of its docstrings, its layout and the version of Python, unlike `ast.dump`.

The checker and the runtime hash these texts into the digests that they store, so the texts must never change.
"""

from __future__ import annotations

import ast
from typing import Any

_IGNORED_FIELDS = ("ctx", "kind", "simple", "type_comment")


def describe_syntax(node: Any) -> str:
    """Return a text for a syntax tree, without docstrings and all else that a formatter may change."""
    match node:
        case list():
            return f"[{','.join(describe_syntax(item) for item in node if not _does_nothing(item))}]"
        case ast.Constant():
            return ascii(node.value)
        case ast.JoinedStr():
            return _describe_f_string(node)
        case ast.Delete(targets=[ast.Tuple(elts=targets)]):
            return describe_syntax(ast.Delete(targets))
        case ast.AST():
            # New versions of Python add fields, which are empty in code that older ones accept.
            fields = sorted(item for item in ast.iter_fields(node) if item[1] and item[0] not in _IGNORED_FIELDS)
            return f"{type(node).__name__}({','.join(f'{name}={describe_syntax(value)}' for name, value in fields)})"
    return ascii(node)


def _does_nothing(node: Any) -> bool:
    return isinstance(node, ast.Pass) or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant))


def _describe_f_string(node: ast.JoinedStr) -> str:
    """Describe texts and fields in turn. Versions of Python differ in how they split the texts."""
    parts, text = [], ""
    for value in node.values:
        if isinstance(value, ast.Constant):
            text += str(value.value)
        else:
            parts += [ascii(text), describe_syntax(value)]
            text = ""
    return "+".join([*parts, ascii(text)])
