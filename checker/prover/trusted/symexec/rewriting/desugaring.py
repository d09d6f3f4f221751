"""Rewrites statements that the prover's symbolic evaluator does not know into equivalent ones that it does.

`desugar`, the entry point, is applied to the syntax tree of a model's file. For example:

    while k < stop:           for k in range(k, stop):
        total += V[k]             total += V[k]
        k += 1

The new code need only agree with the old where the evaluator accepts it. Here k has another final value, but the
evaluator refuses code that reads the variable of such a loop afterwards. A rewriting may also insert an `assert`, which
the proof must establish, or a second use of a value, which is refused for an iterator. Both only serve to exclude the
cases in which the new code would differ.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from copy import copy
from typing import Any

from ..introspection.names import find_local_names, mentioned_names, only_selects
from .buffer_idioms import rewrite_buffer_searches
from .match_statements import match_to_ifs
from .raise_rewriting import move_raises_out_of_loops
from .trees import build_assignment, build_call, build_check, build_method_call, build_read


def desugar_statements(tree: ast.Module) -> ast.AST:
    """Rewrite `match`, `for ... else`, counting loops, and loops that append what a list lacks."""
    changed: ast.AST = ast.fix_missing_locations(_Rewriter().visit(move_raises_out_of_loops(tree)))
    return changed


def desugar(tree: ast.Module) -> ast.AST:
    """Rewrite as `desugar_statements` does, and then the searches of a queue."""
    changed = desugar_statements(tree)
    for function in [node for node in ast.walk(changed) if isinstance(node, ast.FunctionDef)]:
        rewrite_buffer_searches(function)
    return changed


class _Rewriter(ast.NodeTransformer):
    """Applies `_rewrite_statement` to every node, inner nodes first."""

    def visit(self, node: ast.AST) -> Any:
        replacement = [ast.copy_location(new, node) for new in _rewrite_statement(self.generic_visit(node))]
        return replacement or node


def _rewrite_statement(node: ast.AST) -> Iterable[ast.stmt]:
    """Return the statements that replace one of the forms of `desugar_statements`; none for any other node."""
    name = f"a variable for line {getattr(node, 'lineno', 0)}"  # for a new variable; no name in a model has spaces
    if isinstance(node, ast.Match):
        return match_to_ifs(node, name)
    if isinstance(node, ast.For) and node.orelse:
        return _rewrite_for_else(node, flag=name)
    match node:
        case ast.For(ast.Name(x), _, [ast.If(ast.Compare(comparators=[owner])) as body]) if _is_place(owner, x):
            text = ast.unparse(owner)
            if ast.unparse(body) == f"if {x} not in {text}:\n    {text}.append({x})":
                return _rewrite_appending_loop(node, owner, name)
        case ast.While(
            test=ast.Compare(ast.Name() as counter, [ast.Lt() | ast.LtE() as op], [stop]),
            body=[*steps, ast.AugAssign(ast.Name(target), ast.Add(), ast.Constant(int(1)))],
            orelse=[],
        ) if target == counter.id and _keeps_counter_and_limit(target, stop, steps):
            return _rewrite_counting_loop(node, counter, stop, isinstance(op, ast.LtE), name)
    return ()


def _rewrite_for_else(loop: ast.For, flag: str) -> Iterator[ast.stmt]:
    """Rewrite `for ... else` with a flag that tells whether the loop has ended without `break`."""
    body = insert_before_jumps(loop.body, build_assignment(flag, False), ast.Break)
    yield build_assignment(flag, True)
    yield ast.For(target=loop.target, iter=loop.iter, body=body, orelse=[])
    yield ast.If(test=build_read(flag), body=loop.orelse, orelse=[])


def _rewrite_appending_loop(loop: ast.For, owner: ast.expr, name: str) -> Iterator[ast.stmt]:
    """Rewrite `for x in items: if x not in owner: owner.append(x)` as `owner.extend(_find_missing(owner, items))`.

    A loop with the body `pass` gives x its final value. It also uses the items a second time, which refuses an
    iterator: that might read the list while it grows. A further check refuses an object whose own `__iter__` might.
    """
    yield build_assignment(name, loop.iter)
    yield ast.For(target=loop.target, iter=build_read(name), body=[ast.Pass()], orelse=[])
    missing = build_call(_find_missing, owner, build_call(list, build_read(name)))
    steps = [build_check("require_no_lazy_read", owner, build_read(name)), build_method_call(owner, "extend", missing)]
    # Evaluating `d[k]` may add a key to a defaultdict, which a loop without items does not do.
    if any(isinstance(part, ast.Subscript) for part in ast.walk(owner)):
        steps = [ast.If(test=build_call(list, build_read(name)), body=steps, orelse=[])]
    yield from steps


def _rewrite_counting_loop(
    loop: ast.While, counter: ast.Name, stop: ast.expr, includes_stop: bool, name: str
) -> Iterator[ast.stmt]:
    """Rewrite `while counter < stop: ...; counter += 1` as a `for` over a range, with the checks that this needs."""
    if any(isinstance(part, ast.Call) for part in ast.walk(stop)):  # the user's own `len` might have an effect
        yield build_check("require_builtins", "len")
    end = ast.BinOp(stop, ast.Add(), ast.Constant(int(includes_stop)))
    # The counter must not start as a Boolean, which `range` would make an int.
    yield ast.Assert(ast.UnaryOp(ast.Not(), build_call(isinstance, counter, bool)))
    yield build_assignment(name, build_call(range, counter, end))
    yield build_assignment(first_end := f"the limit of {name}", end)
    # `while` evaluates its limit again after each iteration, so no call in the body may have changed it.
    is_same = ast.copy_location(ast.Assert(ast.Compare(end, [ast.Eq()], [build_read(first_end)])), loop)
    yield ast.For(ast.Name(counter.id, ast.Store()), build_read(name), body=[*loop.body[:-1], is_same], orelse=[])


def rewrite_as_loop(node: ast.expr) -> ast.FunctionDef | None:
    """Rewrite `A.update(x for ...)` or `A.extend(x for ...)` as a loop that adds one item at a time, as Python does.

    The loop is the body of a function without parameters, which keeps its variable local. Returns None for other code.
    """
    match node:
        case ast.Call(ast.Attribute(owner, "update" | "extend") as method, [ast.GeneratorExp(item, [loop])], []):
            if all(_is_place(owner, x.id) for x in ast.walk(loop.target) if isinstance(x, ast.Name)):
                name = "the collection that grows"  # Python evaluates it once, before the items
                body = build_method_call(build_read(name), method.attr, ast.List([item], ast.Load()))
                for test in reversed(loop.ifs):
                    body = ast.If(test, [body], [])
                empty = ast.arguments(posonlyargs=[], args=[], kwonlyargs=[], kw_defaults=[], defaults=[])
                steps = [build_assignment(name, owner), ast.For(loop.target, loop.iter, [body], [])]
                function = ast.FunctionDef(name="", args=empty, body=steps, decorator_list=[])
                return ast.fix_missing_locations(ast.copy_location(function, node))
    return None


def _is_place(node: ast.expr, without: str) -> bool:
    """Return whether the expression only selects a part of a variable, and does not mention the variable `without`."""
    return only_selects(node) and without not in mentioned_names(node)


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
    block: list[ast.stmt] = []
    for node in body:
        block += [copy(added)] if isinstance(node, jumps) else []
        node = copy(node)
        if isinstance(node, ast.Try):
            node.handlers = [copy(handler) for handler in node.handlers]
        for owner, name_of_block in inner_blocks(node):
            setattr(owner, name_of_block, insert_before_jumps(getattr(owner, name_of_block), added, jumps))
        block.append(node)
    return block


def inner_blocks(node: ast.stmt) -> list[tuple[ast.AST, str]]:
    """Return the blocks of a statement in which `break` leaves the enclosing loop, each as a node and its field."""
    if isinstance(node, ast.Try):
        handlers = [(handler, "body") for handler in node.handlers]
        return [(node, "body"), *handlers, (node, "orelse"), (node, "finalbody")]
    if isinstance(node, ast.For | ast.While):
        return [(node, "orelse")]
    return [(node, name) for name in ("body", "orelse") if isinstance(node, ast.If | ast.With) and hasattr(node, name)]


def _keeps_counter_and_limit(counter: str, stop: ast.expr, body: list[ast.stmt]) -> bool:
    """Return whether each iteration reaches the increment or exits, and changes neither counter nor limit."""
    inside = [node for statement in body for node in ast.walk(statement)]
    limit = mentioned_names(stop)
    if any(isinstance(node, ast.Continue) for node in inside) or counter in limit or _may_have_effect(stop):
        return False
    targets = [node for node in inside if isinstance(getattr(node, "ctx", None), ast.Store | ast.Del)]
    methods = [node.func for node in inside if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute)]
    # The first word of each is the variable that may change: `s` for `s.log.add`.
    changed = {re.split(r"\W", ast.unparse(node))[0] for node in (*targets, *methods)}
    changed.update(find_local_names(inside))  # `def`, `import` and `except ... as` bind names too
    return changed.isdisjoint({counter, *limit})


def _may_have_effect(expression: ast.expr) -> bool:
    """Return whether the expression has a `:=`, or a call of anything but `len`."""
    nodes = list(ast.walk(expression))
    callees = {ast.unparse(node.func) for node in nodes if isinstance(node, ast.Call)}
    return bool(callees - {"len"}) or any(isinstance(node, ast.NamedExpr) for node in nodes)
