"""Rewrites `while` loops over a buffer to one normal form: test inside, exit by `break`, and return after the loop."""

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


def normalised(statements: Sequence[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Return equivalent statements in which the `while` loops are in normal form."""
    found: list[ast.stmt] = []
    for node in statements:
        if not isinstance(node, ast.While) or node.orelse:
            found.append(node)
            continue
        continues = any(isinstance(n, ast.Continue) for n in scopes.own_nodes(node.body))
        if found and isinstance(found[-1], ast.Assign) and _alike(found[-1], node.body[-1]) and not continues:
            node = ast.copy_location(ast.While(_always(node), [found.pop(), *body_with_test(node)[:-1]], []), node)
        found += _returning_after(
            ast.copy_location(ast.While(node.test, _removing_at_once(node.body, scope), []), node)
        )
    return found


def _always(node: ast.stmt) -> ast.expr:
    return ast.copy_location(ast.Constant(True), node)


def _alike(a: ast.AST, b: ast.AST) -> bool:
    return ast.dump(a) == ast.dump(b)


def _returning_after(loop: ast.While) -> list[ast.stmt]:
    """Rewrite a loop whose only exit is one `return` as a loop with `break`, followed by that `return`."""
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


def _removing_at_once(body: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Rewrite a loop body so that an inner `for` removes each buffer entry in the iteration that handles it."""
    for i, node in enumerate(body):
        if isinstance(node, ast.For):
            before, after = (ast.unparse(body[j]) if 0 <= j < len(body) else "" for j in (i - 1, i + 1))
            if other := _by_position(deepcopy(node), scope):
                return [*body[:i], other, *body[i + 1 :]]
            if other := _by_keeping(before, deepcopy(node), after, scope):
                return [*body[: i - 1], other, *body[i + 2 :]]
            if others := _by_difference(deepcopy(node), after, scope):
                return [*body[:i], *others, *body[i + 2 :]]
    return body


def _parsed(text: str, near: ast.stmt) -> Any:
    found = ast.parse(text).body[0]
    for node in ast.walk(found):
        ast.copy_location(node, near)
    return found


def _uses(name: str, scope: Scope) -> int:
    return scopes.mentioned(scopes.definition_of(scope.function)).count(name)


def _by_position(loop: ast.For, scope: Scope) -> ast.For | None:
    """Rewrite `for i, p in enumerate(buffer): if ...: del buffer[i]; break` to use `buffer.remove(p)`."""
    match loop:
        case ast.For(
            ast.Tuple([ast.Name(i), ast.Name(p) as target]),
            ast.Call(ast.Name("enumerate"), [ast.Name(buffer) as items], []),
            [ast.If(_, [*_, ast.Break()] as taken)],
        ) if _uses(i, scope) == 2 and scopes.mentioned(*loop.body).count(buffer) == 1:  # fmt: skip
            is_plain = p not in scopes.assigned(loop.body) and not scopes.jumps(taken[:-1])
            is_plain = is_plain and scope.is_builtin("enumerate")
            for place, node in enumerate(taken if is_plain else ()):
                if ast.unparse(node) in (f"del {buffer}[{i}]", f"{buffer}.pop({i})"):
                    loop.target, loop.iter, taken[place] = target, items, _parsed(f"{buffer}.remove({p})", node)
                    taken.insert(place, _parsed(f"{buffer}[:]", node))  # refuses a set, which has no positions
                    return loop
    return None


def _by_keeping(before: str, loop: ast.For, after: str, scope: Scope) -> ast.For | None:
    """Rewrite `rest = []; for p in buffer: if ...: ... else: rest.append(p)` followed by `buffer = rest`."""
    rest = before.removesuffix(" = []")
    match loop:
        case ast.For(ast.Name(p), ast.Name(buffer), [ast.If(test, yes, no)], []) if after == f"{buffer} = {rest}":
            is_plain = rest != before and _uses(rest, scope) == 3 and _ignores(loop, [buffer], scope)
            is_plain = is_plain and p not in scopes.assigned([test])
            for taken, kept in ((yes, no), (no, yes)) if is_plain else ():
                if list(map(ast.unparse, kept)) == [f"{rest}.append({p})"]:
                    taken.insert(0, _parsed(f"{buffer}.remove({p})", loop))
                    kept[0], loop.iter = _parsed("pass", loop), _parsed(f"{buffer}[:]", loop).value
                    return loop
    return None


def _by_difference(loop: ast.For, after: str, scope: Scope) -> list[ast.stmt]:
    """Rewrite `for p in ready: ...` followed by `buffer -= set(ready)`."""
    match loop:
        case ast.For(ast.Name(p), ast.Name(ready), _, []):
            found = re.fullmatch(rf"((\w+) (?:-=|= \2 -) (?:set|frozenset))\({ready}\)", after)
            if (
                found
                and scope.is_builtin(found[1].split()[-1])
                and len({found[2], ready, p}) == 3
                and _ignores(loop, [found[2], ready], scope)
            ):
                loop.body.insert(0, _parsed(f"{found[1]}([{p}])", loop))
                return [_parsed(f"[*{ready}]", loop), loop]  # an iterator would be used twice, and refused
    return []


def _ignores(loop: ast.For, names: list[str], scope: Scope) -> bool:
    """Return whether the loop has no `break` or `continue`, and no iteration uses these variables."""
    return not scopes.jumps(loop.body) and {*scopes.mentioned(*loop.body), *scope.captured}.isdisjoint(names)
