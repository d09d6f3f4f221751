"""Reproduces how releases up to 39dc329b identified a model's code, so that their stores and frames stay readable.

Their digest hashed the text of `ast.unparse`, built-in code included. It and their names for lambdas depended on the
version of Python. Both are exact for the running version, and imitated for Python 3.11.
"""

from __future__ import annotations

import ast
import inspect
import textwrap
from collections.abc import Callable
from copy import deepcopy
from hashlib import sha256
from tokenize import TokenError
from types import CodeType, FunctionType
from typing import Any

from .code_walk import CodeWalk, PortableWalk, is_dataclass_method

_GENERATED_REPR = "__create_fn__.<locals>.__repr__"
"""Under Python 3.11, this text entered the digest for each dataclass with a generated `__repr__`."""
_QUOTES = ("'", '"', '"""', "'''")

Unparser = Callable[[ast.AST], str]


class Python311Walk(PortableWalk):
    """A walk that imitates `CodeWalk` under Python 3.11."""

    def _visit_methods(self, cls: type, members: list[Any]) -> None:
        super()._visit_methods(cls, members)
        if "__slots__" in vars(cls) and is_dataclass_method(vars(cls).get("__setattr__")):
            # `slots=True` copies the class, and this method of a frozen one led to the original.
            self.definitions.append(cls)
            self._visit_plain_defaults(cls)

    def _name_function(self, function: FunctionType) -> str:
        if function.__name__ != "<lambda>":
            return function.__qualname__
        found = self._sources.find_function(function.__code__, function.__globals__)
        return found[0].qualname if found else function.__qualname__

    def _name_inner_functions(self, codes: list[CodeType], outer: FunctionType) -> list[tuple[str, CodeType]]:
        return self._sort_by_source(codes, outer)


def compute_released_digests(walk: CodeWalk, imitation: Python311Walk) -> set[str]:
    """Return the digests of the model of both walks: under this version of Python, and under 3.11."""
    classes = {each for each in imitation.definitions if isinstance(each, type)}
    generated = [_GENERATED_REPR for cls in classes if is_dataclass_method(vars(cls).get("__repr__"))]
    return {
        _compute_digest(walk, ast.unparse, []),
        _compute_digest(imitation, unparse_as_python_311, generated),
    }


def _compute_digest(walk: CodeWalk, unparse: Unparser, generated: list[str]) -> str:
    definitions = [_normalise_source(definition, unparse) for definition in walk.definitions]
    tables = set(map(unparse, walk.list_table_statements()))
    texts = sorted(definitions + generated) + sorted(set(walk.scalars)) + sorted(tables)
    return sha256(ascii(texts).encode()).hexdigest()[:12]


def _normalise_source(definition: Any, unparse: Unparser) -> str:
    """Return the source of a class or function without comments and docstrings; only its name if there is none."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(definition)))
    except (OSError, TypeError, SyntaxError, TokenError):
        return str(definition.__qualname__)
    return unparse(_DocstringRemover().visit(tree))


class _DocstringRemover(ast.NodeTransformer):
    def visit_Expr(self, node: ast.Expr) -> ast.Expr | None:
        return None if isinstance(node.value, ast.Constant) else node


def unparse_as_python_311(tree: ast.AST) -> str:
    """Like `ast.unparse`, but an f-string gets quotes that do not occur inside it."""
    return ast.unparse(_FStringWriter().visit(deepcopy(tree)))


class _FStringWriter(ast.NodeTransformer):
    """Replaces each f-string by a name that is spelled like it."""

    def visit_JoinedStr(self, node: ast.JoinedStr) -> ast.Name:
        parts = list(map(self._write_part, node.values))
        quotes = [quote for quote in _QUOTES if not any(quote in part for part in parts)] or ["'''"]
        for part in parts:  # Python prefers a quote with which the part does not end
            quotes = [q for q in quotes if not part.endswith(q[0])] + [q for q in quotes if part.endswith(q[0])]
        return ast.Name(f"f{quotes[0]}{''.join(parts)}{quotes[0]}", ast.Load())

    def _write_part(self, node: ast.expr) -> str:
        if isinstance(node, ast.JoinedStr):
            return "".join(map(self._write_part, node.values))
        if not isinstance(node, ast.FormattedValue):
            text = ast.literal_eval(node).replace("{", "{{").replace("}", "}}")
            return "".join(repr(character)[1:-1] for character in text)
        value = ast.unparse(self.visit(node.value))
        if isinstance(node.value, ast.IfExp | ast.Lambda):
            value = f"({value})"
        space = " " if value.startswith("{") else ""
        conversion = f"!{chr(node.conversion)}" if node.conversion > 0 else ""
        specification = f":{self._write_part(node.format_spec)}" if node.format_spec else ""
        return "{" + space + value + conversion + specification + "}"
