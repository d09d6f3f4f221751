"""Rewrites common ways to search a hold-back queue into `for` loops over its entries.

    skipped = 0                        for _ in range(len(Q)):        i = 0
    while skipped < len(Q):                p = Q.popleft()            while i < len(Q):
        p = Q.popleft()                    if ready(p):                   if ready(Q[i]):
        if ready(p):                           ...                            ... Q.pop(i) ...
            ...; skipped = 0               else:                              i = 0
        else:                                  Q.append(p)                else:
            Q.append(p); skipped += 1                                         i += 1

A hold-back queue has the packets (waiting entries) that a process has received but cannot deliver yet. The loops above
are, from left to right, a rotating search, a single pass, and a search by index. The prover's symbolic execution can
describe "some entry of Q" by a formula, but not these counters and rotations, so the rewriting removes them.

The `while` loops end once all entries were skipped in a row, so they become

    while True:
        for p in Q:
            if ready(p): Q.remove(p); ...; break
        else:
            break

That is exact only if skipping has no effect; `loops.inner_loops` checks that for a loop marked `is_search`. Where
rotation changes the order of the queue, the formulas forget that order, and so cover every order.

This module recognises the loops, and `queue_rotations` and `indexed_entries` rewrite their bodies. They see only
syntax. For conditions on values they insert checks (see `library.intrinsics`), which may refuse the model.
"""

import ast
from contextlib import suppress
from typing import NamedTuple

from .indexed_entries import rewrite_enumerate
from .queue_rotations import rewrite_pass, rewrite_search
from .trees import (
    Block,
    NoMatch,
    build_assignment,
    build_check,
    build_read,
    build_repetition,
    names_one_queue,
    require_match,
    variables_in,
    walk_block,
)

_FOUND, _RESULTS = "whether an entry was found", "the results so far"  # the names of two new variables


def rewrite_buffer_searches(function: ast.FunctionDef) -> None:
    """Rewrite the searches in a function, in place."""
    with suppress(NoMatch):
        function.body = _rewrite_tail_call(function)
        ast.fix_missing_locations(function)
    for owner in reversed(list(ast.walk(function))):  # inner loops first
        for name in ("body", "orelse"):
            if isinstance(block := getattr(owner, name, None), list):
                _rewrite_block(block, function)


def _rewrite_block(block: Block, function: ast.FunctionDef) -> None:
    """Replace the loops directly in the block, in place. Going backwards keeps the earlier positions valid."""
    for i, statement in reversed(list(enumerate(block))):
        with suppress(NoMatch):
            replacement = _rewrite_loop(statement, block[:i], function)
            block[i : i + 1] = [ast.fix_missing_locations(ast.copy_location(new, statement)) for new in replacement]


def _rewrite_loop(loop: ast.stmt, before: Block, function: ast.FunctionDef) -> Block:
    """Return the statements that replace a loop. Raises NoMatch if the statement is none of the known forms.

    `before` has the earlier statements of the same block, where a counter must be set to 0.
    """
    if isinstance(loop, ast.For):
        return _rewrite_for(loop, function)
    if not isinstance(loop, ast.While) or loop.orelse:
        raise NoMatch
    # A `while` around a pass that may stop halfway, and so leave the queue rotated. Forget the order before the `while`
    # too, so that the queue has the same kind of value at the start of every iteration.
    rotations = [statement for statement in loop.body if getattr(statement, "forgets_order", False)]
    if rotations:  # `queue_rotations` sets that mark
        return [*rotations, loop]
    counter, queue = _match_counter_test(loop.test)
    require_match(names_one_queue(queue, loop) and _starts_at_zero(counter, before))
    # The counter disappears, so its only use outside the loop must be `counter = 0`.
    require_match(variables_in(function).count(counter) == variables_in(loop).count(counter) + 1)
    return [build_check("require_builtins", "len"), *rewrite_search(queue, counter, loop.body)]


def _rewrite_for(loop: ast.For, function: ast.FunctionDef) -> Block:
    """Rewrite `for i, entry in enumerate(Q)` or `for i in range(len(Q))`, which is a single pass unless it reads i."""
    match loop.target:
        case ast.Tuple([ast.Name(index), ast.Name(entry)]):
            queue = _argument_of("enumerate", loop.iter)
            check = build_check("require_builtins", "enumerate")
            return [check, *rewrite_enumerate(loop, queue, index, entry, function)]
        case ast.Name(index) if not loop.orelse:
            queue = _argument_of("len", _argument_of("range", loop.iter))
            check = build_check("require_builtins", "len", "range")
            if index in variables_in(loop, ast.Load):
                return [check, *rewrite_enumerate(loop, queue, index, f"the entry at {index}", function)]
            require_match(names_one_queue(queue, loop) and index not in variables_in(function, ast.Load))
            return [check, *rewrite_pass(queue, loop.body)]
    raise NoMatch


def _match_counter_test(test: ast.expr) -> tuple[str, ast.expr]:
    """Return the counter and the queue of the test `counter < len(Q)`, or of `Q and counter < len(Q)`."""
    if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And) and len(test.values) == 2:
        nonempty, test = test.values
        require_match(ast.unparse(test).endswith(f"< len({ast.unparse(nonempty)})"))
    match test:
        case ast.Compare(left=ast.Name(counter), ops=[ast.Lt()], comparators=[length]):
            return counter, _argument_of("len", length)
    raise NoMatch


def _argument_of(function: str, call: ast.expr) -> ast.expr:
    """Return x of the expression `function(x)`. Raises NoMatch for any other."""
    match call:
        case ast.Call(func=ast.Name(name), args=[argument], keywords=[]) if name == function:
            return argument
    raise NoMatch


def _starts_at_zero(counter: str, before: Block) -> bool:
    """Return whether one of the statements sets the variable to 0, alone or in a tuple of targets."""
    for node in before:
        match node:
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)) if len(targets) == len(values):
                pairs = list(zip(targets, values, strict=True))
            case ast.Assign([target], value) | ast.AnnAssign(target, _, ast.expr() as value):
                pairs = [(target, value)]
            case _:
                continue
        if any((ast.unparse(target), ast.unparse(value)) == (counter, "0") for target, value in pairs):
            return True
    return False


class _TailCall(NamedTuple):
    """The block that handles a ready entry: its first `steps`, its final `call`, and the `items` that it returns."""

    steps: Block
    call: ast.expr
    items: list[ast.expr] | None = None


def _rewrite_tail_call(function: ast.FunctionDef) -> Block:
    """Return the body of a function that calls itself after its first ready entry, as a loop. Raises NoMatch.

        def drain(Q, out):               def drain(Q, out):
            for p in Q:                      while True:
                if ready(p):                     for p in Q:
                    ...                              if ready(p): ...; break
                    return drain(Q, out)         else: break

    The call must be the last action and pass the parameters unchanged, so it equals a jump to the start. The function
    may also end with `return [item] + drain(Q)` if it returns `[]` otherwise; the loop then collects the items.
    """
    parameters = _plain_parameters(function)
    match [statement for statement in function.body if not _is_docstring(statement)]:
        case [ast.For(body=[ast.If(orelse=[]) as if_ready], orelse=[]) as loop, *after_loop] if len(after_loop) <= 1:
            ends_with = ast.unparse(after_loop[0]) if after_loop else "return"
        case _:
            raise NoMatch
    steps, call, items = _split_tail_call(if_ready.body, ends_with)
    if items is not None:
        after_loop = [ast.Return(build_read(_RESULTS))]

    # Nothing before the call may leave the iteration.
    as_method = f"{''.join(parameters[:1])}.{function.name}({', '.join(parameters[1:])})"
    require_match(ast.unparse(call) in (as_method, f"{function.name}({', '.join(parameters)})"))
    require_match(not any(isinstance(node, ast.Return | ast.Break | ast.Continue) for node in walk_block(steps)))
    assert isinstance(call, ast.Call)

    # Replace the call by `found = True; break`, and repeat the `for` loop until it finds no entry.
    if items:
        steps.append(ast.AugAssign(ast.Name(_RESULTS, ast.Store()), ast.Add(), ast.List(items, ast.Load())))
    # The name of the function could also mean another one, such as an override in a subclass. This check refuses that.
    is_itself = build_check("require_current_function", call.func, ast.unparse(call) == as_method)
    if_ready.body = [*steps, is_itself, build_assignment(_FOUND, True), ast.Break()]
    repeat = ast.copy_location(build_repetition(_FOUND, [loop]), loop)
    return [build_assignment(_RESULTS, ast.List([], ast.Load())), repeat, *after_loop]


def _plain_parameters(function: ast.FunctionDef) -> list[str]:
    """Return the parameters. Raises NoMatch for a generator, or if one is of a special kind or is assigned."""
    names = [parameter.arg for parameter in function.args.args]
    require_match(not any(isinstance(node, ast.Yield | ast.YieldFrom) for node in ast.walk(function)))
    require_match(not (function.args.kwonlyargs or function.args.posonlyargs or function.args.vararg))
    require_match(set(names).isdisjoint(variables_in(function, ast.Store)))
    return names


def _is_docstring(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def _split_tail_call(block: Block, ends_with: str) -> _TailCall:
    """Split the block that handles a ready entry. `ends_with` is the text of the statement after the loop.

    The block must end in one of these ways:

        drain(Q); return              no items; `break` may stand for `return`
        return drain(Q)               no items
        return [a, b] + drain(Q)      the items a, b; also written `[a, b, *drain(Q)]`
    """
    items: list[ast.expr]
    match block:
        case [*steps, ast.Expr(call), ast.Return(None) | ast.Break()] if ends_with == "return":
            return _TailCall(steps, call)
        case [*steps, ast.Return(ast.Call() as call)] if ends_with.startswith("return"):
            return _TailCall(steps, call)
        case [*steps, ast.Return(ast.BinOp(ast.List(items), ast.Add(), call) | ast.List([*items, ast.Starred(call)]))]:
            require_match(ends_with == "return []")
            return _TailCall(steps, call, items)
    raise NoMatch
