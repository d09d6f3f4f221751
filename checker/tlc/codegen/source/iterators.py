"""Refuses the uses of an iterator that a list would not reproduce.

An iterator is translated as the list of its items, computed where the iterator is made. Python differs in two ways: it
uses an iterator up, and it runs the code of a *lazy iterator*, such as a generator expression, only when an item is
needed.
"""

import ast
from collections.abc import Sequence
from types import GeneratorType

from .liveness import count_traversals, find_read_names
from .values import Untranslatable, Value

LAZY_FUNCTIONS = ("filter", "map")
WRAPPING_FUNCTIONS = ("enumerate", "iter", "reversed", "zip")


def makes_iterator(node: ast.expr) -> bool:
    """Return whether an expression is a generator expression, or calls a built-in function that gives an iterator."""
    is_built_in = isinstance(node, ast.Call) and ast.unparse(node.func) in (*LAZY_FUNCTIONS, *WRAPPING_FUNCTIONS)
    return is_built_in or isinstance(node, ast.GeneratorExp)


def list_lazy_parts(node: ast.expr) -> list[ast.expr]:
    """Return the lazy iterators from which an expression takes its items."""
    match node:
        case ast.GeneratorExp():
            return [node]
        case ast.Call(ast.Name(name)) if name in LAZY_FUNCTIONS:
            return [node]
        case ast.Call(ast.Name(name), arguments) if name in WRAPPING_FUNCTIONS:
            return [part for argument in arguments for part in list_lazy_parts(argument)]
    return []


def require_single_use(name: str, value: Value, block: Sequence[ast.stmt]) -> None:
    """Raise Untranslatable if the variable `name` holds an iterator that `block` may use twice."""
    is_iterator = value.is_iterator or value.type.cls is GeneratorType
    if is_iterator and count_traversals(name, block) > 1:
        raise Untranslatable(f"the iterator `{name}` is used more than once", "make it a list")


def require_prompt_use(name: str, source: ast.expr, block: Sequence[ast.stmt]) -> None:
    """Raise Untranslatable if `source` is lazy, and what it reads may change before `block` has used up `name`."""
    if list_lazy_parts(source) and _may_change_before_use(name, find_read_names(source), block):
        raise Untranslatable(f"what the iterator `{name}` reads may change before it is used up", "make it a list")


def _may_change_before_use(name: str, inputs: frozenset[str], block: Sequence[ast.stmt]) -> bool:
    """Return whether an object or one of the variables `inputs` may change before the last use of `name` has ended."""
    uses = [index for index, statement in enumerate(block) if name in find_read_names(statement)]
    if not uses:
        return False
    last = block[uses[-1]]
    earlier: list[ast.AST] = list(block[: uses[-1]])
    # A simple statement uses the iterator before it has its own effect, and so does the test of an `if`.
    nested = [child for child in ast.iter_child_nodes(last) if not isinstance(child, ast.expr)]
    if isinstance(last, ast.For | ast.While) or any(name in find_read_names(child) for child in nested):
        earlier += nested
    return any(_may_change(node, inputs) for statement in earlier for node in ast.walk(statement))


def _may_change(node: ast.AST, inputs: frozenset[str]) -> bool:
    match node:
        case ast.Name(name, ast.Store()):
            return name in inputs
        case ast.Subscript(ctx=ast.Store() | ast.Del()) | ast.Attribute(ctx=ast.Store() | ast.Del()) | ast.AugAssign():
            return True
    return isinstance(node, ast.Call)
