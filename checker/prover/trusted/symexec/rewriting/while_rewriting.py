"""Rewrites `while` loops over a buffer to the normal form that `buffer_loops` needs.

That module makes the handling of each entry a step of a transition system, so an iteration must leave the buffer as the
state would store it. Three rewritings bring common ways to write such a loop into that form:

- An assignment that stands both before the loop and at the end of its body moves to the start of the body.
- A `return` in `while True` becomes `break`, and the `return` follows the loop (`_hoist_return`).
- An inner `for` removes each entry when it handles it, and not all of them before or after it (`_remove_eagerly`).

A loop that fits no pattern stays as it is. Where exactness depends on values, statements are inserted that make the
evaluator refuse the others. For example, it refuses a second use of an iterator, and `ready + []` for anything but a
list. `scope` is that of the function with the loop.
"""

import ast
import re
from collections.abc import Sequence
from copy import deepcopy
from typing import Any, NamedTuple

from ..introspection.definitions import find_definition
from ..introspection.names import assigned_names, has_jump, mentioned_names, walk_scope
from ..values.scopes import Scope
from .desugaring import inner_blocks
from .trees import build_check, build_read


def body_with_test(loop: ast.While) -> list[ast.stmt]:
    """Return the body of an equivalent `while True` loop."""
    return [ast.copy_location(ast.If(loop.test, [], [ast.copy_location(ast.Break(), loop)]), loop), *loop.body]


def normalise_loops(statements: Sequence[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Return equivalent statements in which the `while` loops that are directly among them are in normal form."""
    result: list[ast.stmt] = []
    for node in statements:
        if not isinstance(node, ast.While) or node.orelse:
            result.append(node)
            continue
        continues = any(isinstance(part, ast.Continue) for part in walk_scope(node.body))
        # `x = f(); while x: ...; x = f()` becomes `while True: x = f(); if not x: break; ...`.
        if result and isinstance(result[-1], ast.Assign) and _same_syntax(result[-1], node.body[-1]) and not continues:
            rotated = [result.pop(), *body_with_test(node)[:-1]]  # the assignment, the test, and the rest of the body
            node = ast.copy_location(ast.While(ast.copy_location(ast.Constant(True), node), rotated, []), node)
        result += _hoist_return(ast.copy_location(ast.While(node.test, _remove_eagerly(node.body, scope), []), node))
    return result


def _same_syntax(a: ast.AST, b: ast.AST) -> bool:
    """Return whether two syntax trees are equal, apart from their source positions."""
    return ast.dump(a) == ast.dump(b)


def _hoist_return(loop: ast.While) -> list[ast.stmt]:
    """Rewrite a loop whose only exit is one `return` as a loop with `break`, followed by that `return`.

        while True:                  while True:
            if not ready:                if not ready:
                return result                break
            ...                          ...
                                     return result

    No code runs between the `break` and the new `return`, so the result is the same. A `return` in the body of `try`
    or `with` stays there, since that statement may catch an error of its value. Any other loop is returned as it is.
    """
    exits: list[ast.stmt] = []

    def visit(block: list[ast.stmt]) -> None:
        """Replace the exits of the `while` loop by `break`. The body of an inner `for` is left alone."""
        for i, node in enumerate(block):
            if isinstance(node, ast.Return | ast.Break):
                exits.append(node)
                block[i] = ast.copy_location(ast.Break(), node)
            for owner, name in inner_blocks(node):
                is_protected = isinstance(owner, ast.Try | ast.With) and name == "body"
                if not is_protected or not any(map(_is_computed_return, walk_scope(getattr(owner, name)))):
                    visit(getattr(owner, name))

    visit((rewritten := deepcopy(loop)).body)
    # `visit` misses the exits within a `match`, a protected `return`, and one in the body of an inner loop.
    is_plain = not any(isinstance(n, ast.Match | ast.Return) for n in walk_scope(rewritten.body))
    if is_plain and _same_syntax(loop.test, ast.Constant(True)) and [type(node) for node in exits] == [ast.Return]:
        return [rewritten, *exits]
    return [loop]


def _is_computed_return(node: ast.AST) -> bool:
    """Return whether this is a `return` of more than a variable or a constant, so that its value may raise."""
    return isinstance(node, ast.Return) and not isinstance(node.value, ast.Name | ast.Constant | None)


def _remove_eagerly(body: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
    for i, loop in enumerate(body):
        if isinstance(loop, ast.For) and (rewritten := _rewrite_around(body[:i], loop, body[i + 1 :], scope)):
            return rewritten
    return body


def _rewrite_around(before: list[ast.stmt], loop: ast.For, after: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Return the statements that replace the loop and those around it; none if no pattern fits."""
    next_text = ast.unparse(after[0]) if after else ""
    for i, statement in enumerate(before):  # any of them may be `rest = []`
        without_annotation = re.sub(r"^(\w+): .* = ", r"\1 = ", ast.unparse(statement))
        if new_loop := _rewrite_rest_list(without_annotation, _with_else(deepcopy(loop)), next_text, scope):
            return [*before[:i], *before[i + 1 :], new_loop, *after[1:]]
    if statements := _rewrite_set_difference(deepcopy(loop), next_text, scope):
        return [*before, *statements, *after[1:]]
    # The statement that filters the buffer may stand just before the loop, or just after it.
    if before and (new_loop := _rewrite_filtered_list(before[:-1], before[-1], deepcopy(loop), scope)):
        return [*before[:-1], new_loop, *after]
    if after and (new_loop := _rewrite_filtered_list([*before, loop], after[0], deepcopy(loop), scope)):
        return [*before, new_loop, *after[1:]]
    return []


def _rewrite_rest_list(before: str, loop: ast.For, after: str, scope: Scope) -> ast.For | None:
    """Rewrite a loop that collects the entries which stay in a new list, so that it removes the others instead.

        rest = []                      for p in buffer[:]:
        for p in buffer:                   if ready(p):
            if ready(p):                       buffer = buffer[:]
                deliver(p)                     buffer.remove(p)
            else:                              deliver(p)
                rest.append(p)             else:
        buffer = rest                          pass

    `before` and `after` are the texts of the first and the last statement on the left. The buffer is hidden from the
    body (`_hide_buffer`), except during the removal. Returns None if the statements do not fit.
    """
    rest, buffer = before.removesuffix(" = []"), ast.unparse(loop.iter)
    hiding = _hide_buffer(loop.iter, loop, scope)
    if hiding is None or before != f"{rest} = []" or after != f"{buffer} = {rest}":
        return None
    if mentioned_names(find_definition(scope.function)).count(rest) != 3:  # in `before`, the `append` and `after`
        return None
    match loop:
        case ast.For(ast.Name(p), _, [*first, ast.If(test, yes, no)], []) if p not in assigned_names([*first, test]):
            for handles, keeps in ((yes, no), (no, yes)):  # either side of the `if` may keep the entry
                if keeps and ast.unparse(keeps[-1]) == f"{rest}.append({p})" and p not in assigned_names(keeps):
                    removal = (_parse_statement(x, loop) for x in (f"{buffer} = {buffer}[:]", f"{buffer}.remove({p})"))
                    handles[:] = [*hiding.show, *removal, *hiding.hide, *handles]
                    keeps[-1] = _parse_statement("pass", loop)
                    loop.body = [*hiding.hide, *loop.body, *hiding.show]
                    loop.iter = _parse_statement(f"{buffer}[:]", loop).value
                    return loop
    return None


def _with_else(loop: ast.For) -> ast.For:
    """Rewrite `if ...: ...; continue` in the body of a loop as an `if` whose `else` has the statements after it."""
    for i, node in enumerate(loop.body):
        match node:
            case ast.If(_, [*others, ast.Continue()], []):
                node.body, node.orelse, loop.body = others, loop.body[i + 1 :], loop.body[: i + 1]
                break
    return loop


def _rewrite_set_difference(loop: ast.For, after: str, scope: Scope) -> list[ast.stmt]:
    """Rewrite `for p in ready: ...` followed by `buffer -= set(ready)`.

    Each iteration then begins with `buffer -= set([p])`. Returns no statements if the loop does not fit.
    """
    match loop:
        case ast.For(ast.Name(p), ast.Name(ready), _, []):
            # Matches `buffer -= set(ready)` and `buffer = buffer - set(ready)`, also with `frozenset`.
            pattern = rf"(?P<removal>(?P<buffer>\w+) (?:-=|= (?P=buffer) -) (?P<kind>set|frozenset))\({ready}\)"
            if not (parts := re.fullmatch(pattern, after)):
                return []
            buffer = parts["buffer"]
            is_plain = scope.is_builtin(parts["kind"]) and len({buffer, ready, p}) == 3
            if is_plain and _is_independent_of(loop, [buffer, ready], scope):
                loop.body.insert(0, _parse_statement(f"{parts['removal']}([{p}])", loop))
                # `-=` changes the set in place, which another name for it would now see earlier.
                checks = [_located(build_check("require_one_name", build_read(buffer)), loop)] if "-=" in after else []
                return [*checks, _parse_statement(f"[*{ready}]", loop), loop]  # a second use refuses an iterator
    return []


def _rewrite_filtered_list(before: list[ast.stmt], removal: ast.stmt, loop: ast.For, scope: Scope) -> ast.For | None:
    """Rewrite a loop over `ready` and the adjacent statement `removal`, so that each iteration removes its own entry.

        buffer = [x for x in buffer if x not in ready]        for p in ready:
        for p in ready:                                           buffer = [*buffer]
            deliver(p)                                            buffer.remove(p)
                                                                  deliver(p)

    The buffer is copied because the original makes a new list too, and leaves the old one unchanged. `before` has the
    statements that precede the removal. Returns None if the statements do not fit.
    """
    match removal, loop:
        case (
            ast.Assign([target], ast.ListComp(ast.Name(x), [ast.comprehension(ast.Name(y), buffer, [test])])),
            ast.For(ast.Name(p), ast.Name(ready), _, []),
        ) if x == y != ready and (text := ast.unparse(buffer)) == ast.unparse(target):
            is_complement = _keeps_the_others(test, x, text, ready, before)
            hiding = _hide_buffer(buffer, loop, scope)
            if is_complement and hiding and _is_independent_of(loop, [ready], scope):
                remove = [_parse_statement(one, removal) for one in (f"{text} = [*{text}]", f"{text}.remove({p})")]
                loop.body = [*remove, *hiding.hide, *loop.body, *hiding.show]
                loop.iter = _parse_statement(f"{ready} + []", loop).value  # refuses an iterator
                return loop
    return None


def _keeps_the_others(test: ast.expr, x: str, buffer: str, ready: str, before: list[ast.stmt]) -> bool:
    """Return whether `[x for x in buffer if test]` keeps exactly the entries that are not in `ready`.

    Either the test is `x not in ready`. Or it is `not f(x)`, and the statements `before` end with
    `ready = [x for x in buffer if f(x)]`, apart from an `if not ready: break`.
    """
    if isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not):
        choice = f"{ready} = [{x} for {x} in {buffer} if {ast.unparse(test.operand)}]"
        earlier = [one for one in map(ast.unparse, before) if one != f"if not {ready}:\n    break"]
        return earlier[-1:] == [choice]
    return ast.unparse(test) == f"{x} not in {ready}"


class _Hiding(NamedTuple):
    """The statements between which the evaluator refuses any read of the buffer."""

    hide: list[ast.stmt]
    show: list[ast.stmt]


def _hide_buffer(buffer: ast.expr, loop: ast.For, scope: Scope) -> _Hiding | None:
    """Return the statements that hide the buffer from the body of the loop; None if that cannot be done.

    After the rewriting the buffer shrinks at other times than in Python, so the loop's body must not read it.

    - A field, such as `state.buffer`, might be read in any call. The evaluator refuses reads between `hide` and `show`.
      That is safe unless a jump could skip `show`, or the loop assigns `state`.
    - For a plain variable the syntax decides, and `hide` and `show` are empty.
    """
    match buffer:
        case ast.Attribute(ast.Name(root), field) | ast.Subscript(ast.Name(root), ast.Constant(str(field))):
            if root not in assigned_names([loop]) and not has_jump(loop.body):
                hide, show = (build_check("hide_field", build_read(root), field, flag) for flag in (True, False))
                return _Hiding([_located(hide, loop)], [_located(show, loop)])
        case ast.Name(name) if _is_independent_of(loop, [name], scope):
            return _Hiding([], [])
    return None


def _is_independent_of(loop: ast.For, names: list[str], scope: Scope) -> bool:
    """Return whether the loop has no `break` or `continue`, and no iteration uses these variables.

    A variable that a nested function captures counts as used, since the body might call that function.
    """
    return not has_jump(loop.body) and {*mentioned_names(*loop.body), *scope.captured}.isdisjoint(names)


def _parse_statement(text: str, near: ast.stmt) -> Any:
    return _located(ast.parse(text).body[0], near)


def _located(statement: ast.stmt, near: ast.stmt) -> ast.stmt:
    """Give all nodes of a new statement the source line of `near`, for error messages."""
    for node in ast.walk(statement):
        ast.copy_location(node, near)
    return statement
