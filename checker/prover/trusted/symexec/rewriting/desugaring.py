"""Rewrites statements that the prover's symbolic evaluator does not know into equivalent ones that it does.

`desugar`, the entry point, is applied to the syntax tree of a model's file. For example:

    while k < stop:           for k in range(k, stop):
        total += V[k]             total += V[k]
        k += 1

The new code need only agree with the old where the evaluator accepts it. Here k has another final value, but the
evaluator refuses code that reads the variable of such a loop afterwards. A rewriting may also insert an `assert`, which
the proof must establish, or a second use of a value, which is refused for an iterator. Both only serve to exclude the
cases in which the new code would differ.

`build_call(f, ...)` puts the function object itself into the tree, so it does not matter what its name means in the
model.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from copy import copy
from typing import Any

from ..values import Intrinsic
from .buffer_idioms import rewrite_buffer_searches
from .match_statements import build_assignment, build_call, match_to_ifs
from .raise_rewriting import move_raises_out_of_loops


def desugar(tree: ast.Module) -> ast.AST:
    """Rewrite `match`, `for ... else`, counting loops, loops that append what a list lacks, and searches of a queue."""
    changed: ast.AST = ast.fix_missing_locations(_Rewriter().visit(move_raises_out_of_loops(tree)))
    for function in [node for node in ast.walk(changed) if isinstance(node, ast.FunctionDef)]:
        rewrite_buffer_searches(function)
    return changed


class _Rewriter(ast.NodeTransformer):
    """Applies `_rewrite_statement` to every node, inner nodes first."""

    def visit(self, node: ast.AST) -> Any:
        found = [ast.copy_location(one, node) for one in _rewrite_statement(self.generic_visit(node))]
        return found or node


def _rewrite_statement(node: ast.AST) -> Iterator[ast.stmt]:
    """Yield the statements that replace one of the forms that `desugar` lists; nothing for any other node."""
    # The name of a new variable. With its spaces, it cannot clash with one of the model.
    name = f"a variable for line {getattr(node, 'lineno', 0)}"
    match node:
        case ast.Match():
            yield from match_to_ifs(node, name)
        # `for ... else`: a flag tells whether the loop has ended without `break`.
        case ast.For(target, items, body, [_, *_] as otherwise):
            yield build_assignment(name, ast.Constant(True))
            yield ast.For(
                target, items, insert_before_jumps(body, build_assignment(name, ast.Constant(False)), ast.Break), []
            )
            yield ast.If(ast.Name(name, ast.Load()), otherwise, [])
        # `for x in items: if x not in owner: owner.append(x)` becomes
        # `name = items; for x in name: pass; owner.extend(_find_missing(owner, list(name)))`.
        case ast.For(
            ast.Name(x) as target, items,
            [ast.If(ast.Compare(ast.Name(y), [ast.NotIn()], [owner]), [ast.Expr() as added], [])], [],
        ) if x == y and _is_place(owner, x) and ast.unparse(added) == f"{ast.unparse(owner)}.append({x})":  # fmt: skip
            # The empty loop leaves x as the original does. Using the items twice refuses an iterator, which might read
            # the list while it grows. The check refuses an object whose own `__iter__` might.
            yield build_assignment(name, items)
            yield ast.For(target, ast.Name(name, ast.Load()), [ast.Pass()], [])
            extend = ast.Attribute(owner, "extend", ast.Load())
            missing = build_call(_find_missing, owner, build_call(list, ast.Name(name, ast.Load())))
            check = build_call(Intrinsic("require_independent"), owner, ast.Name(name, ast.Load()))
            steps: list[ast.stmt] = [ast.Expr(check), ast.Expr(ast.Call(extend, [missing], []))]
            # Evaluating `d[k]` may add a key to a defaultdict, which a loop without items does not do.
            if any(isinstance(part, ast.Subscript) for part in ast.walk(owner)):
                steps = [ast.If(build_call(list, ast.Name(name, ast.Load())), steps, [])]
            yield from steps
        # `while k < stop: ...; k += 1` becomes `for k in range(k, stop): ...`, and likewise with `<=`.
        case ast.While(
            ast.Compare(ast.Name(k) as start, [ast.Lt() | ast.LtE() as op], [stop]),
            [*body, ast.AugAssign(ast.Name(counted) as target, ast.Add(), ast.Constant(int(1)))], [],
        ) if k == counted and _is_counting_loop(k, stop, body):  # fmt: skip
            if any(isinstance(part, ast.Call) for part in ast.walk(stop)):  # the user's own `len` might have an effect
                yield ast.Expr(build_call(Intrinsic("require_builtins"), "len"))
            # The end of the range is `stop + 1` for `<=`, and `stop + 0` for `<`.
            stop = ast.BinOp(stop, ast.Add(), ast.Constant(int(isinstance(op, ast.LtE))))
            # The counter must not start as a Boolean, which `range` would make an int.
            yield ast.Assert(ast.UnaryOp(ast.Not(), build_call(isinstance, start, bool)))
            yield build_assignment(name, build_call(range, start, stop))
            yield build_assignment(limit := f"the limit of {name}", stop)
            # `while` evaluates its limit again after each iteration, so no call in the body may have changed it.
            is_same = ast.Assert(ast.Compare(stop, [ast.Eq()], [ast.Name(limit, ast.Load())]))
            yield ast.For(target, ast.Name(name, ast.Load()), [*body, ast.copy_location(is_same, node)], [])


def rewrite_as_loop(node: ast.expr) -> ast.FunctionDef | None:
    """Rewrite `A.update(x for ...)` or `A.extend(x for ...)` as a loop that adds one item at a time, as Python does.

    The loop is the body of a function without parameters, which keeps its variable local. Returns None for other code.
    """
    match node:
        case ast.Call(ast.Attribute(owner, "update" | "extend") as method, [ast.GeneratorExp(item, [loop])], []):
            if all(_is_place(owner, x.id) for x in ast.walk(loop.target) if isinstance(x, ast.Name)):
                name = "the collection that grows"  # Python evaluates it once, before the items
                add = ast.Attribute(ast.Name(name, ast.Load()), method.attr, ast.Load())
                body: ast.stmt = ast.Expr(ast.Call(add, [ast.List([item], ast.Load())], []))
                for test in reversed(loop.ifs):
                    body = ast.If(test, [body], [])
                empty = ast.arguments([], [], None, [], [], None, [])
                steps = [build_assignment(name, owner), ast.For(loop.target, loop.iter, [body], [])]
                found = ast.FunctionDef("", empty, steps, [], None, None)
                return ast.fix_missing_locations(ast.copy_location(found, node))
    return None


def _is_place(node: ast.expr, without: str) -> bool:
    """Return whether the expression only selects a part of a variable, as `s.log[k]` does.

    It must not mention the variable `without`.
    """
    parts = list(ast.walk(node))
    is_plain = all(isinstance(n, ast.Name | ast.Attribute | ast.Subscript | ast.Constant | ast.Load) for n in parts)
    return is_plain and without not in (n.id for n in parts if isinstance(n, ast.Name))


def _find_missing(known: Any, items: Any) -> Any:
    """Return what `for x in items: if x not in known: known.append(x)` appends. It is executed symbolically.

    The last assertion excludes repeated items: the loop would append one of them, but `missing` would have both.
    """
    assert isinstance(known, list)
    missing = [x for x in items if x not in known]
    assert all(missing.count(x) == 1 for x in missing)
    return missing


def insert_before_jumps(body: list[ast.stmt], added: ast.stmt, jumps: Any = ast.Break | ast.Continue) -> list[ast.stmt]:
    """Return a block in which the statement `added` precedes each of the `jumps` that leave the block."""
    found: list[ast.stmt] = []
    for node in body:
        found += [copy(added)] if isinstance(node, jumps) else []
        node = copy(node)
        if isinstance(node, ast.Try):
            node.handlers = [copy(handler) for handler in node.handlers]
        for owner, name_of_block in inner_blocks(node):
            setattr(owner, name_of_block, insert_before_jumps(getattr(owner, name_of_block), added, jumps))
        found.append(node)
    return found


def inner_blocks(node: ast.stmt) -> list[tuple[ast.AST, str]]:
    """Return the blocks of a statement in which `break` leaves the enclosing loop, each as a node and its field."""
    if isinstance(node, ast.Try):
        return [
            (node, "body"),
            *((handler, "body") for handler in node.handlers),
            (node, "orelse"),
            (node, "finalbody"),
        ]
    if isinstance(node, ast.For | ast.While):
        return [(node, "orelse")]
    return [(node, name) for name in ("body", "orelse") if isinstance(node, ast.If | ast.With) and hasattr(node, name)]


def _is_counting_loop(counter: str, stop: ast.expr, body: list[ast.stmt]) -> bool:
    """Return whether each iteration reaches the increment or exits, and changes neither counter nor limit."""
    inside = [node for statement in body for node in ast.walk(statement)]
    written = [n for n in inside if isinstance(getattr(n, "ctx", None), ast.Store | ast.Del)]
    written += [n.func for n in inside if isinstance(n, ast.Call) and isinstance(n.func, ast.Attribute)]
    # The variables at the root of what is assigned, or of what a method is called on: `s` for `s.log.add(x)`.
    changed = {re.split(r"\W", ast.unparse(n))[0] for n in written}
    limit = {n.id for n in ast.walk(stop) if isinstance(n, ast.Name)}
    # Evaluating the limit must have no effect: it has no `:=`, and no call but `len`.
    is_pure = all(ast.unparse(n.func) == "len" for n in ast.walk(stop) if isinstance(n, ast.Call))
    is_pure = is_pure and not any(isinstance(n, ast.NamedExpr) for n in ast.walk(stop))
    changed |= {n.name for n in inside if isinstance(n, ast.FunctionDef)}
    has_continue = any(isinstance(n, ast.Continue) for n in inside)
    return is_pure and not has_continue and counter not in limit and changed.isdisjoint({counter, *limit})
