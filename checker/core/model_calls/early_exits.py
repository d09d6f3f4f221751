"""Builds code that evaluates the items which `any`, `all` or an early `return` has skipped in a set.

Such a loop has one result in every order, unless a skipped item would raise an exception. Then the added code raises
it, and the call gets a full check. The loops have no effects, so evaluating them again changes nothing.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from copy import deepcopy
from typing import Any

from .effects import is_label_code

SelectItems = Callable[[ast.expr, bool], ast.expr]
"""Puts `order_probes.skippable` around an iterable, given whether its loop is part of a nest of loops."""


def copy_generator(generator: ast.GeneratorExp, select: SelectItems) -> ast.expr:
    """Return an expression that evaluates all items of a generator expression, and is true."""
    copy = deepcopy(generator)
    for clause in copy.generators:
        clause.iter = select(clause.iter, len(copy.generators) > 1)
    return ast.Compare(ast.ListComp(copy.elt, copy.generators), [ast.IsNot()], [ast.Constant(None)])


def copy_loop(loop: ast.For, select: SelectItems) -> ast.stmt:
    """Return a copy of a loop that goes on where the loop returns, and does not count labels."""
    is_nested = sum(isinstance(node, ast.For) for node in ast.walk(loop)) > 1

    class Rewrite(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> Any:
            if is_label_code(node):
                return ast.Pass()
            if isinstance(node, ast.For):
                node.iter = select(node.iter, is_nested)
            return ast.Continue() if isinstance(node, ast.Return) else self.generic_visit(node)

    return Rewrite().visit(deepcopy(loop))  # type: ignore[no-any-return]
