"""Rewrites `while` loops over a buffer (a process's undelivered packets) to the normal form that `buffer_loops` needs.

That module makes each iteration a step, so an iteration must leave the buffer as the state would store it. Three
rewritings of the syntax tree bring common ways to write such a loop into that form:

- An assignment that stands both before the loop and at the end of its body moves to the start of the body.
- A `return` in `while True` becomes `break`, and the `return` follows the loop (`_hoist_return`).
- An inner `for` removes each entry when it handles it, and not by index or all at its end (`_remove_eagerly`).

A loop that fits no pattern stays as it is. Some conditions for a rewriting to be exact depend on values, not on syntax.
For these, statements are inserted that make the interpreter raise Unsupported if the condition fails.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Sequence
from copy import deepcopy
from typing import Any

from . import scopes
from .scopes import Scope


def body_with_test(loop: ast.While) -> list[ast.stmt]:
    """Return the body of an equivalent `while True` loop."""
    return [ast.copy_location(ast.If(loop.test, [], [ast.copy_location(ast.Break(), loop)]), loop), *loop.body]


def normalise_loops(statements: Sequence[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Return equivalent statements in which the `while` loops are in normal form."""
    result: list[ast.stmt] = []
    for node in statements:
        if not isinstance(node, ast.While) or node.orelse:
            result.append(node)
            continue
        continues = any(isinstance(n, ast.Continue) for n in scopes.walk_scope(node.body))
        # `x = f(); while x: ...; x = f()` becomes `while True: x = f(); if not x: break; ...`.
        if result and isinstance(result[-1], ast.Assign) and _same_syntax(result[-1], node.body[-1]) and not continues:
            rotated = [result.pop(), *body_with_test(node)[:-1]]
            node = ast.copy_location(ast.While(_true_constant(node), rotated, []), node)
        result += _hoist_return(ast.copy_location(ast.While(node.test, _remove_eagerly(node.body, scope), []), node))
    return result


def _true_constant(node: ast.stmt) -> ast.expr:
    return ast.copy_location(ast.Constant(True), node)


def _same_syntax(a: ast.AST, b: ast.AST) -> bool:
    return ast.dump(a) == ast.dump(b)


def _hoist_return(loop: ast.While) -> list[ast.stmt]:
    """Rewrite a loop whose only exit is one `return` as a loop with `break`, followed by that `return`."""
    exits: list[ast.stmt] = []

    def visit(block: list[ast.stmt]) -> None:
        """Replace the exits of the `while` loop by `break`. The body of an inner `for` is left alone."""
        for i, node in enumerate(block):
            if isinstance(node, ast.Return | ast.Break):
                exits.append(node)
                block[i] = ast.copy_location(ast.Break(), node)
            elif isinstance(node, ast.If | ast.For):
                visit(node.body if isinstance(node, ast.If) else [])
                visit(node.orelse)

    visit((rewritten := deepcopy(loop)).body)
    is_plain = not any(isinstance(n, ast.Match | ast.Return) for n in scopes.walk_scope(rewritten.body))
    if is_plain and _same_syntax(loop.test, _true_constant(loop)) and [type(node) for node in exits] == [ast.Return]:
        return [rewritten, *exits]
    return [loop]


def _remove_eagerly(body: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Rewrite a loop body so that an inner `for` removes each buffer entry in the iteration that handles it."""
    for i, node in enumerate(body):
        if isinstance(node, ast.For):
            before, after = (ast.unparse(body[j]) if 0 <= j < len(body) else "" for j in (i - 1, i + 1))
            if other := _rewrite_delete_by_index(deepcopy(node), scope):
                return [*body[:i], other, *body[i + 1 :]]
            if other := _rewrite_rest_list(before, deepcopy(node), after, scope):
                return [*body[: i - 1], other, *body[i + 2 :]]
            if others := _rewrite_set_difference(deepcopy(node), after, scope):
                return [*body[:i], *others, *body[i + 2 :]]
    return body


def _parse_statement(text: str, near: ast.stmt) -> Any:
    """Parse one statement, and give it the source line of `near` for error messages."""
    found = ast.parse(text).body[0]
    for node in ast.walk(found):
        ast.copy_location(node, near)
    return found


def _call_check(function: Any, near: ast.stmt, *arguments: str) -> ast.stmt:
    """Build the statement that calls one of the checks in `scopes`."""
    statement = _parse_statement(f"check({', '.join(arguments)})", near)
    statement.value.func = ast.copy_location(ast.Constant(function), near)
    return statement  # type: ignore[no-any-return]


def _count_uses(name: str, scope: Scope) -> int:
    """Return how often the name occurs in the current function."""
    return scopes.mentioned_names(scopes.find_definition(scope.function)).count(name)


def _rewrite_delete_by_index(loop: ast.For, scope: Scope) -> ast.For | None:
    """Rewrite `for i, p in enumerate(buffer): if ...: del buffer[i]; break` to use `buffer.remove(p)`.

    The index may occur only in these two places. Its name is then free, and holds a copy of the buffer, by which the
    inserted check sees that the buffer has not changed before the removal. Returns None if the loop does not fit.
    """
    match loop:
        case ast.For(
            ast.Tuple([ast.Name(i), ast.Name(p) as target]),
            ast.Call(ast.Name("enumerate"), [ast.Name() | ast.Attribute() | ast.Subscript() as items], []),
            [ast.If(_, [*_, ast.Break()] as taken)],
        ) if _count_uses(i, scope) == 2:  # fmt: skip
            buffer, fixed = ast.unparse(items), {p, *scopes.mentioned_names(items)}
            is_safe = fixed.isdisjoint(scopes.assigned_names(loop.body)) and not scopes.has_jump(taken[:-1])
            is_safe = is_safe and scope.is_builtin("enumerate")
            for place, node in enumerate(taken if is_safe else ()):
                if ast.unparse(node) in (f"del {buffer}[{i}]", f"{buffer}.pop({i})"):
                    loop.target, loop.iter = target, items
                    taken[place] = _parse_statement(f"{buffer}.remove({p})", node)
                    taken.insert(place, _call_check(scopes.require_unchanged, node, i, f"{buffer}[:]"))
                    taken.insert(0, _parse_statement(f"{i} = {buffer}[:]", node))  # refuses a set: it has no positions
                    return loop
    return None


def _rewrite_rest_list(before: str, loop: ast.For, after: str, scope: Scope) -> ast.For | None:
    """Rewrite `rest = []; for p in buffer: if ...: ... else: rest.append(p)` followed by `buffer = rest`.

    `before` and `after` are the texts of the statements around the loop. The three become one loop, in essence:

        for p in buffer[:]:
            if ...: buffer = buffer[:]; buffer.remove(p); ...

    The buffer now shrinks earlier than in Python, so the body must not read it. For a variable the syntax shows that. A
    field such as `state.buffer` is hidden while the body runs. Returns None if the loop does not fit.
    """
    rest, buffer = before.removesuffix(" = []"), ast.unparse(loop.iter)
    match loop.iter:
        case ast.Attribute(ast.Name(root), field) | ast.Subscript(ast.Name(root), ast.Constant(str(field))):
            hide, show = ([_call_check(scopes.hide_field, loop, root, repr(field), x)] for x in ("True", "False"))
            is_safe = root not in scopes.assigned_names([loop]) and not scopes.has_jump(loop.body)
        case ast.Name():
            hide, show, is_safe = [], [], _is_independent_of(loop, [buffer], scope)
        case _:
            return None
    match loop:
        case ast.For(ast.Name(p), _, [ast.If(test, yes, no)], []) if after == f"{buffer} = {rest}":
            # `before` must be `rest = []`, and `rest` may occur only there, in the `append` and in `after`.
            is_safe = is_safe and rest != before and _count_uses(rest, scope) == 3
            is_safe = is_safe and p not in scopes.assigned_names([test])
            for taken, kept in ((yes, no), (no, yes)) if is_safe else ():
                if list(map(ast.unparse, kept)) == [f"{rest}.append({p})"]:
                    removal = (_parse_statement(x, loop) for x in (f"{buffer} = {buffer}[:]", f"{buffer}.remove({p})"))
                    taken[:] = [*show, *removal, *hide, *taken]
                    loop.body = [*hide, *loop.body, *show]
                    kept[0] = _parse_statement("pass", loop)
                    loop.iter = _parse_statement(f"{buffer}[:]", loop).value
                    return loop
    return None


def _rewrite_set_difference(loop: ast.For, after: str, scope: Scope) -> list[ast.stmt]:
    """Rewrite `for p in ready: ...` followed by `buffer -= set(ready)`.

    Each iteration then begins with `buffer -= set([p])`. Returns no statements if the loop does not fit.
    """
    match loop:
        case ast.For(ast.Name(p), ast.Name(ready), _, []):
            # Matches `buffer -= set(ready)` and `buffer = buffer - set(ready)`, also with `frozenset`.
            pattern = rf"(?P<removal>(?P<buffer>\w+) (?:-=|= (?P=buffer) -) (?P<kind>set|frozenset))\({ready}\)"
            if not (found := re.fullmatch(pattern, after)):
                return []
            buffer = found["buffer"]
            is_plain = scope.is_builtin(found["kind"]) and len({buffer, ready, p}) == 3
            if is_plain and _is_independent_of(loop, [buffer, ready], scope):
                loop.body.insert(0, _parse_statement(f"{found['removal']}([{p}])", loop))
                # `-=` changes the set in place, which another name for it would now see earlier.
                checks = [_call_check(scopes.require_one_name, loop, buffer)] if "-=" in after else []
                return [*checks, _parse_statement(f"[*{ready}]", loop), loop]  # that refuses an iterator
    return []


def _is_independent_of(loop: ast.For, names: list[str], scope: Scope) -> bool:
    """Return whether the loop has no `break` or `continue`, and no iteration uses these variables."""
    return not scopes.has_jump(loop.body) and {*scopes.mentioned_names(*loop.body), *scope.captured}.isdisjoint(names)
