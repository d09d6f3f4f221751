"""Different ways to write a `while` loop, rewritten to one: it tests inside, ends by `break`, and returns after."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from copy import deepcopy

from . import scopes


def body_with_test(loop: ast.While) -> list[ast.stmt]:
    """The body of a loop `while True` that does the same."""
    return [ast.copy_location(ast.If(loop.test, [], [ast.copy_location(ast.Break(), loop)]), loop), *loop.body]


def normalised(statements: Sequence[ast.stmt]) -> list[ast.stmt]:
    """Statements that do the same, with the loops among them rewritten."""
    found: list[ast.stmt] = []
    for node in statements:
        if not isinstance(node, ast.While) or node.orelse:
            found.append(node)
            continue
        continues = any(isinstance(n, ast.Continue) for n in scopes.own_nodes(node.body))
        if found and isinstance(found[-1], ast.Assign) and _alike(found[-1], node.body[-1]) and not continues:
            node = ast.copy_location(ast.While(_always(node), [found.pop(), *body_with_test(node)[:-1]], []), node)
        found += _returning_after(node)
    return found


def _always(node: ast.stmt) -> ast.expr:
    return ast.copy_location(ast.Constant(True), node)


def _alike(a: ast.AST, b: ast.AST) -> bool:
    return ast.dump(a) == ast.dump(b)


def _returning_after(loop: ast.While) -> list[ast.stmt]:
    """A loop that only one `return` ends, as a loop with `break` and that `return`."""
    exits: list[ast.stmt] = []

    def visit(block: list[ast.stmt]) -> None:
        for i, node in enumerate(block):
            if isinstance(node, ast.Return | ast.Break):
                exits.append(node)
                block[i] = ast.copy_location(ast.Break(), node)
            elif isinstance(node, ast.If | ast.For):
                visit(node.body if isinstance(node, ast.If) else [])
                visit(node.orelse)

    visit((other := deepcopy(loop)).body)
    is_plain = not any(isinstance(n, ast.Match | ast.Return) for n in scopes.own_nodes(other.body))
    if is_plain and _alike(loop.test, _always(loop)) and [type(node) for node in exits] == [ast.Return]:
        return [other, *exits]
    return [loop]
