"""Removes the index from a loop over a queue, if it only serves to read and to remove the current entry.

    for i, p in enumerate(Q):        for p in Q:
        if ready(p):                     if ready(p):
            del Q[i]                         Q.remove(p)
            break                            break

The prover can describe "some entry of Q" by a formula, but not its position. In place of `Q.remove(p)`, the new code
calls a function of `library.intrinsics`, which also checks that the queue has not changed since the loop began.
"""

import ast
from copy import deepcopy
from typing import Any

from ..values import Intrinsic
from .trees import (
    Block,
    build_assignment,
    build_call,
    build_check,
    build_read,
    names_one_queue,
    require_match,
    variables_in,
    walk_block,
)


def rewrite_enumerate(loop: ast.For, queue: ast.expr, index: str, entry: str, function: ast.FunctionDef) -> Block:
    """Return the statements that replace the loop. Raises NoMatch if it needs its index.

    The loop may also be `for i in range(len(Q))`. `entry` is then a new name for `Q[i]`.
    """
    require_match(names_one_queue(queue, loop) and entry not in variables_in(loop.body, ast.Store))
    removals = (f"del {ast.unparse(queue)}[{index}]", f"{ast.unparse(queue)}.pop({index})")
    actions = (node for node in walk_block(loop.body) if isinstance(node, ast.Delete | ast.Call))
    require_match(any(ast.unparse(action) in removals for action in actions))
    take_snapshot, *body = without_index(queue, index, entry, loop.body)
    # No use of the index may remain, in the new body or outside the loop.
    require_match(index not in variables_in(body))
    require_match(variables_in(function).count(index) == variables_in(loop).count(index))
    search = ast.For(ast.Name(entry, ast.Store()), queue, body, loop.orelse)
    return [build_check("enter_queue", queue, None, False), take_snapshot, search]


def without_index(queue: ast.expr, counter: str, entry: str, body: Block) -> Block:
    """Replace `queue[counter]`, `queue.pop(counter)` and `del queue[counter]` by code that names the entry.

    The first statement returned takes a snapshot of the queue. Each replaced use checks that the queue still equals the
    snapshot, since otherwise the index might point to another entry.
    """
    text, snapshot = ast.unparse(queue), f"the queue at {counter}"

    def checked(name: str) -> ast.expr:
        return build_call(Intrinsic(name), queue, build_read(snapshot), build_read(entry))

    class Replace(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> Any:
            if isinstance(node, ast.Delete) and ast.unparse(node) == f"del {text}[{counter}]":
                return ast.copy_location(ast.Expr(checked("remove_indexed")), node)
            if isinstance(node, ast.Call) and ast.unparse(node) == f"{text}.pop({counter})":
                return ast.copy_location(checked("pop_indexed"), node)
            if isinstance(getattr(node, "ctx", None), ast.Load) and ast.unparse(node) == f"{text}[{counter}]":
                return ast.copy_location(checked("read_indexed"), node)
            return self.generic_visit(node)

    take_snapshot = ast.copy_location(build_assignment(snapshot, build_call(list, queue)), body[0])
    return [take_snapshot, *(Replace().visit(node) for node in deepcopy(body))]


def find_queue_of_removal(node: ast.AST) -> ast.expr | None:
    """If the node is what `del queue[i]` or `queue.pop(i)` was rewritten to, return the expression `queue`."""
    match node:
        case ast.Call(ast.Constant(function), [queue, *_]):
            if isinstance(function, Intrinsic) and function.__name__ in ("remove_indexed", "pop_indexed"):
                return queue
    return None
