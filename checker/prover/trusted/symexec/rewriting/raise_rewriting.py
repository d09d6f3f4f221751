"""Moves a `raise` out of its `for` loop, by rewriting the syntax tree of a model before the prover executes it.

    for k in stamp:                   raises = False
        if stamp[k] > clock[k]:       for k in stamp:
            raise NotYet(k)               if stamp[k] > clock[k]:
                                              keep_in_error(k); raises = True; break
                                      if raises:
                                          raise NotYet

The prover summarises a loop of unknown length by one arbitrary iteration, and cannot follow an exception from there to
its `except` clause. It can follow a flag and a `break`.

The moved error loses its arguments. The prover lets a handler do nothing with an error but format it, so that changes
no result. `keep_in_error` is a built-in check (an `Intrinsic`): it evaluates the arguments, and makes sure that
formatting them is safe. Only errors that an `except` or a `suppress` of the file names are moved, since `break` makes a
loop harder to summarise.
"""

import ast
from collections.abc import Iterator
from typing import NamedTuple

from ..introspection.names import mentioned_names
from .trees import build_assignment, build_check, build_read


class _Raise(NamedTuple):
    """The statement `raise name(*args)` in a block."""

    block: list[ast.stmt]
    statement: ast.stmt
    name: str
    args: list[ast.expr]


def move_raises_out_of_loops(tree: ast.Module) -> ast.Module:
    """Rewrite, in place, each loop that raises one class of caught errors."""
    # The heads of `except` and `with` name the caught errors, the latter in `suppress(...)`.
    heads = [node.type for node in ast.walk(tree) if isinstance(node, ast.ExceptHandler) and node.type]
    heads += [node.context_expr for node in ast.walk(tree) if isinstance(node, ast.withitem)]
    _Mover(set(mentioned_names(*heads))).visit(tree)
    return tree


class _Mover(ast.NodeTransformer):
    """Rewrites the `for` loops, inner ones first. `caught` has the names of the errors that the file may catch."""

    def __init__(self, caught: set[str]) -> None:
        self.caught = caught

    def visit_For(self, node: ast.For) -> ast.stmt | list[ast.stmt]:
        """Return the loop with its flag and the moved `raise`; unchanged unless it raises exactly one caught class."""
        self.generic_visit(node)
        raises = [raised for raised in _find_raises(node.body) if raised.name in self.caught]
        if len({raised.name for raised in raises}) != 1:
            return node
        flag = f"whether line {node.lineno} raises"  # no variable of the model can have this name
        for block, statement, _, args in raises:
            leave = [build_check("keep_in_error", *args), build_assignment(flag, True), ast.Break()]
            position = block.index(statement)
            block[position : position + 1] = [ast.copy_location(new, statement) for new in leave]
        moved = ast.copy_location(ast.Raise(build_read(raises[0].name), None), raises[0].statement)
        after = ast.If(build_read(flag), [moved], [])
        return [ast.copy_location(build_assignment(flag, False), node), node, ast.copy_location(after, node)]


def _find_raises(block: list[ast.stmt]) -> Iterator[_Raise]:
    """Yield the `raise` statements of a loop body that lie in no other statement than `if`."""
    for statement in block:
        match statement:
            case ast.If(_, yes, no):
                yield from (*_find_raises(yes), *_find_raises(no))
            case ast.Raise(ast.Name(name), None):
                yield _Raise(block, statement, name, [])
            case ast.Raise(ast.Call(ast.Name(name), args, []), None):
                yield _Raise(block, statement, name, args)
