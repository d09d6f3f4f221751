"""Rewrites `while` loops over a buffer (a process's undelivered packets) to the normal form that `buffer_loops` needs.

That module of the prover makes each iteration a step of a transition system, so an iteration must leave the buffer as
the state would store it. Three rewritings of the syntax tree bring common ways to write such a loop into that form:

- An assignment that stands both before the loop and at the end of its body moves to the start of the body.
- A `return` in `while True` becomes `break`, and the `return` follows the loop (`_hoist_return`).
- An inner `for` removes each entry when it handles it, and not all of them before or after it (`_remove_eagerly`).

A loop that fits no pattern stays as it is. Some conditions for a rewriting to be exact depend on values, not on syntax.
For these, statements are inserted that make the symbolic evaluator refuse the model if the condition fails. For
example, it refuses a second use of an iterator, and `ready + []` for anything but a list. An *entry* is an item of the
buffer, and `scope` is that of the function with the loop. Most patterns are matched on the text of a statement.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Sequence
from copy import deepcopy
from typing import Any

from ..introspection.definitions import find_definition
from ..introspection.names import assigned_names, has_jump, mentioned_names, walk_scope
from ..values import Intrinsic
from ..values.scopes import Scope
from .desugaring import inner_blocks


def body_with_test(loop: ast.While) -> list[ast.stmt]:
    """Return the body of an equivalent `while True` loop."""
    return [ast.copy_location(ast.If(loop.test, [], [ast.copy_location(ast.Break(), loop)]), loop), *loop.body]


def normalise_loops(statements: Sequence[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Return equivalent statements in which the `while` loops are in normal form.

    Only loops directly among the statements are rewritten. `scope` has the variables of the enclosing function.
    """
    result: list[ast.stmt] = []
    for node in statements:
        if not isinstance(node, ast.While) or node.orelse:
            result.append(node)
            continue
        continues = any(isinstance(n, ast.Continue) for n in walk_scope(node.body))
        # `x = f(); while x: ...; x = f()` becomes `while True: x = f(); if not x: break; ...`.
        if result and isinstance(result[-1], ast.Assign) and _same_syntax(result[-1], node.body[-1]) and not continues:
            rotated = [result.pop(), *body_with_test(node)[:-1]]  # the assignment, the test, and the rest of the body
            node = ast.copy_location(ast.While(_true_constant(node), rotated, []), node)
        result += _hoist_return(ast.copy_location(ast.While(node.test, _remove_eagerly(node.body, scope), []), node))
    return result


def _true_constant(node: ast.stmt) -> ast.expr:
    return ast.copy_location(ast.Constant(True), node)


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
    if is_plain and _same_syntax(loop.test, _true_constant(loop)) and [type(node) for node in exits] == [ast.Return]:
        return [rewritten, *exits]
    return [loop]


def _is_computed_return(node: ast.AST) -> bool:
    """Return whether this is a `return` of more than a variable or a constant, so that its value may raise."""
    return isinstance(node, ast.Return) and not isinstance(node.value, ast.Name | ast.Constant | None)


def _remove_eagerly(body: list[ast.stmt], scope: Scope) -> list[ast.stmt]:
    """Rewrite a loop body so that an inner `for` removes each buffer entry in the iteration that handles it.

    Handling one entry becomes one step, and the buffer must be up to date after each step. Three patterns are tried,
    and the first that fits is rewritten: collecting the entries that stay in a new list, subtracting a set afterwards,
    and filtering the buffer just before or after the `for`.
    """
    for i, node in enumerate(body):
        if isinstance(node, ast.For):
            after = ast.unparse(body[i + 1]) if i + 1 < len(body) else ""
            # Pattern 1. Any earlier statement j may be `rest = []`. The new loop replaces it, the `for` and `after`.
            for j in range(i):
                before = re.sub(r"^(\w+): .* = ", r"\1 = ", ast.unparse(body[j]))  # without its annotation
                if other := _rewrite_rest_list(before, _with_else(deepcopy(node)), after, scope):
                    return [*body[:j], *body[j + 1 : i], other, *body[i + 2 :]]
            # Pattern 2. The new statements replace the `for` and `after`.
            if others := _rewrite_set_difference(deepcopy(node), after, scope):
                return [*body[:i], *others, *body[i + 2 :]]
            # Pattern 3. Statement j, next to the `for`, filters the buffer. It goes, and the `for` is replaced.
            for j in (j for j in (i - 1, i + 1) if 0 <= j < len(body)):
                if other := _rewrite_filtered_list(body[:j], body[j], deepcopy(node), scope):
                    return [other if x is node else x for x in body if x is not body[j]]
    return body


def _parse_statement(text: str, near: ast.stmt) -> Any:
    """Parse one statement, and give it the source line of `near` for error messages."""
    found = ast.parse(text).body[0]
    for node in ast.walk(found):
        ast.copy_location(node, near)
    return found


def _call_check(name: str, near: ast.stmt, *arguments: str) -> ast.stmt:
    """Build the statement that calls a built-in check of the evaluator, with the source line of `near`.

    `hide_field(owner, name, is_hidden)` forbids or allows the use of a field. `require_one_name(value)` refuses an
    object to which several variables may refer.
    """
    statement = _parse_statement(f"check({', '.join(arguments)})", near)
    statement.value.func = ast.copy_location(ast.Constant(Intrinsic(name)), near)  # type: ignore[arg-type]
    return statement  # type: ignore[no-any-return]


def _count_uses(name: str, scope: Scope) -> int:
    """Return how often the name occurs in the current function."""
    return mentioned_names(find_definition(scope.function)).count(name)


def _with_else(loop: ast.For) -> ast.For:
    """Rewrite `if ...: ...; continue` in the body of a loop as an `if` whose `else` has the statements after it."""
    for i, node in enumerate(loop.body):
        match node:
            case ast.If(_, [*others, ast.Continue()], []):
                node.body, node.orelse, loop.body = others, loop.body[i + 1 :], loop.body[: i + 1]
                break
    return loop


def _hide_buffer(buffer: ast.expr, loop: ast.For, scope: Scope) -> tuple[list[ast.stmt], list[ast.stmt], bool]:
    """Return the statements `hide` and `show`, and `is_safe`. The loop may be rewritten only if `is_safe`.

    After the rewriting the buffer shrinks at other times than in Python, so the loop's body must not read it.

    - A field, such as `state.buffer`, might be read in any call. The evaluator refuses reads between `hide` and `show`.
      That is safe unless a jump could skip `show`, or the loop assigns `state`.
    - For a plain variable the syntax decides, and `hide` and `show` are empty.
    """
    match buffer:
        case ast.Attribute(ast.Name(root), field) | ast.Subscript(ast.Name(root), ast.Constant(str(field))):
            hide, show = ([_call_check("hide_field", loop, root, repr(field), x)] for x in ("True", "False"))
            return hide, show, root not in assigned_names([loop]) and not has_jump(loop.body)
        case ast.Name(name):
            return [], [], _is_independent_of(loop, [name], scope)
    return [], [], False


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
            hide, show, is_safe = _hide_buffer(buffer, loop, scope)
            if is_complement and is_safe and _is_independent_of(loop, [ready], scope):
                remove = [_parse_statement(one, removal) for one in (f"{text} = [*{text}]", f"{text}.remove({p})")]
                loop.body = [*remove, *hide, *loop.body, *show]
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
    hide, show, is_safe = _hide_buffer(loop.iter, loop, scope)
    match loop:
        case ast.For(ast.Name(p), _, [*first, ast.If(test, yes, no)], []) if after == f"{buffer} = {rest}":
            # `before` must be `rest = []`, and `rest` may occur only there, in the `append` and in `after`.
            is_safe = is_safe and rest != before and _count_uses(rest, scope) == 3
            # The p that is removed or kept must still be the entry.
            is_safe = is_safe and p not in assigned_names([*first, test])
            # `kept` is the side of the `if` that ends with `rest.append(p)`; `taken` is the other side.
            for taken, kept in ((yes, no), (no, yes)) if is_safe else ():
                if list(map(ast.unparse, kept[-1:])) == [f"{rest}.append({p})"] and p not in assigned_names(kept):
                    removal = (_parse_statement(x, loop) for x in (f"{buffer} = {buffer}[:]", f"{buffer}.remove({p})"))
                    taken[:] = [*show, *removal, *hide, *taken]
                    loop.body = [*hide, *loop.body, *show]
                    kept[-1] = _parse_statement("pass", loop)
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
                checks = [_call_check("require_one_name", loop, buffer)] if "-=" in after else []
                return [*checks, _parse_statement(f"[*{ready}]", loop), loop]  # a second use refuses an iterator
    return []


def _is_independent_of(loop: ast.For, names: list[str], scope: Scope) -> bool:
    """Return whether the loop has no `break` or `continue`, and no iteration uses these variables.

    A variable that a nested function captures counts as used, since the body might call that function.
    """
    return not has_jump(loop.body) and {*mentioned_names(*loop.body), *scope.captured}.isdisjoint(names)
