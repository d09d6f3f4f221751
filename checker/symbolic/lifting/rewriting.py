"""Rewrites Python statements that the symbolic interpreter does not support into equivalent ones that it does.

For example, `match` becomes `if`, for patterns of values, names, sequences and records.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Any

from .patterns import _assignment, _call, _match_to_ifs


def desugar(tree: ast.Module) -> ast.AST:
    """Rewrite `match`, `for ... else`, `while` loops that only count, and `setdefault(...).add(...)`."""
    changed: ast.AST = _Rewriter().visit(tree)
    return ast.fix_missing_locations(changed)


class _Rewriter(ast.NodeTransformer):
    def visit(self, node: ast.AST) -> Any:
        found = [ast.copy_location(one, node) for one in _rewrite_statement(self.generic_visit(node))]
        return found or node


def _rewrite_statement(node: ast.AST) -> Iterator[ast.stmt]:
    name = f"a variable for line {getattr(node, 'lineno', 0)}"
    match node:
        case ast.Match():
            yield from _match_to_ifs(node, name)
        case ast.For(target, items, body, [_, *_] as otherwise):
            yield _assignment(name, ast.Constant(True))
            yield ast.For(target, items, _flag_breaks(body, name), [])
            yield ast.If(ast.Name(name, ast.Load()), otherwise, [])
        case ast.While(
            ast.Compare(ast.Name(k) as start, [ast.Lt() | ast.LtE() as op], [stop]),
            [*body, ast.AugAssign(ast.Name(counted) as target, ast.Add(), ast.Constant(int(1)))], [],
        ) if k == counted and _is_counting_loop(k, stop, body):  # fmt: skip
            stop = ast.BinOp(stop, ast.Add(), ast.Constant(int(isinstance(op, ast.LtE))))
            yield ast.Assert(ast.UnaryOp(ast.Not(), _call(isinstance, start, bool)))  # `range` would make it an int
            yield _assignment(name, _call(range, start, stop))
            yield ast.For(target, ast.Name(name, ast.Load()), body, [])
        case ast.Expr(
            ast.Call(
                ast.Attribute(ast.Call(ast.Attribute(ast.Name() as whole, "setdefault"), [key, first], []), how),
                args,
                [],
            )
        ) if ast.unparse(first) in ("set()", "[]", "{}"):
            made = ast.Assign([ast.Subscript(whole, key, ast.Store())], first)
            yield ast.Assert(_call(isinstance, whole, dict))
            yield ast.If(ast.Compare(key, [ast.NotIn()], [whole]), [made], [])
            yield ast.Expr(ast.Call(ast.Attribute(ast.Subscript(whole, key, ast.Load()), how, ast.Load()), args, []))


def _flag_breaks(body: list[ast.stmt], name: str) -> list[ast.stmt]:
    """Rewrite a loop body so that each of its own `break` statements first sets the variable `name` to False."""
    found: list[ast.stmt] = []
    for node in body:
        found += [_assignment(name, ast.Constant(False))] if isinstance(node, ast.Break) else []
        if isinstance(node, ast.If):
            node = ast.copy_location(
                ast.If(node.test, _flag_breaks(node.body, name), _flag_breaks(node.orelse, name)), node
            )
        found.append(node)
    return found


def _is_counting_loop(counter: str, stop: ast.expr, body: list[ast.stmt]) -> bool:
    """Return whether each iteration reaches the increment or exits, and changes neither counter nor limit."""
    inside = [node for statement in body for node in ast.walk(statement)]
    written = [n for n in inside if isinstance(getattr(n, "ctx", None), ast.Store | ast.Del)]
    written += [n.func for n in inside if isinstance(n, ast.Call) and isinstance(n.func, ast.Attribute)]
    changed = {re.split(r"\W", ast.unparse(n))[0] for n in written}
    limit = {n.id for n in ast.walk(stop) if isinstance(n, ast.Name)}
    plain = all(ast.unparse(n.func) == "len" for n in ast.walk(stop) if isinstance(n, ast.Call))
    plain = plain and not any(isinstance(n, ast.NamedExpr) for n in ast.walk(stop))
    changed |= {n.name for n in inside if isinstance(n, ast.FunctionDef)}
    skips = any(isinstance(n, ast.Continue) for n in inside)
    return plain and not skips and counter not in limit and changed.isdisjoint({counter, *limit})
