"""Builds the nodes that the rewritings insert into syntax trees, and helps them to recognise a form of code.

An argument that is no node becomes a constant, whatever its type: the evaluator accepts a function or an SMT term as
one. So `build_call(len, x)` calls the real `len`, whatever that name means in the model. A new variable has spaces in
its name, so that it cannot clash with one of the model.
"""

import ast
from collections.abc import Iterator
from typing import Any

from ..introspection.names import only_selects
from ..values import Intrinsic

Block = list[ast.stmt]


def build_constant(value: Any) -> ast.expr:
    """Return a node for any Python object; a node stays as it is."""
    return value if isinstance(value, ast.expr) else ast.Constant(value)


def build_read(name: str) -> ast.expr:
    """Build the expression that reads a variable."""
    return ast.Name(name, ast.Load())


def build_assignment(name: str, value: Any) -> ast.stmt:
    """Build the statement `name = value`."""
    return ast.Assign([ast.Name(name, ast.Store())], build_constant(value))


def build_call(function: Any, *args: Any) -> ast.expr:
    """Build the expression `function(*args)`."""
    return ast.Call(build_constant(function), list(map(build_constant, args)), [])


def build_method_call(owner: ast.expr, method: str, argument: ast.expr) -> ast.stmt:
    """Build the statement `owner.method(argument)`."""
    return ast.Expr(build_call(ast.Attribute(owner, method, ast.Load()), argument))


def build_check(name: str, *args: Any) -> ast.stmt:
    """Build the statement that calls the named function of `library.intrinsics`, which may refuse the model."""
    return ast.Expr(build_call(Intrinsic(name), *args))


def build_repetition(flag: str, search: list[ast.stmt]) -> ast.stmt:
    """Build the loop that repeats the `search` until it no longer sets the flag."""
    stop_unless_set = ast.If(build_read(flag), [], [ast.Break()])
    return ast.While(ast.Constant(True), [build_assignment(flag, False), *search, stop_unless_set], [])


class NoMatch(Exception):
    """The code is not of the form that a rewriting is trying, and so stays as it is."""


def require_match(fits: bool) -> None:
    """Give up the current rewriting, by raising NoMatch, unless the condition holds."""
    if not fits:
        raise NoMatch


def names_one_queue(queue: ast.expr, loop: ast.stmt) -> bool:
    """Return whether the expression names the same queue throughout the loop, as `Q`, `state.Q` or `queues[k]` may.

    It must only select a part of a variable, and the loop must assign none of its variables.
    """
    return only_selects(queue) and set(variables_in(queue)).isdisjoint(variables_in(loop, ast.Store))


def variables_in(code: ast.AST | Block, context: type = ast.expr_context) -> list[str]:
    """Return each occurrence of a variable; only the reads for `ast.Load`, only the assignments for `ast.Store`."""
    nodes = walk_block(code) if isinstance(code, list) else ast.walk(code)
    return [node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, context)]


def walk_block(block: Block) -> Iterator[ast.AST]:
    """Yield all nodes in the statements."""
    return ast.walk(ast.Module(block, []))


def has_break_or_return(block: Block) -> bool:
    """Return whether the block contains `break` or `return`, at any depth."""
    return any(isinstance(node, ast.Break | ast.Return) for node in walk_block(block))
