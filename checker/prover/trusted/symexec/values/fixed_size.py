"""In a proof for exactly `size` processes, reads lists, ranges and dicts of that length as indexed by processes.

    [0] * 3, [0, 0, 0]      [0] * n
    range(3), (0, 1, 2)     range(n)
    {1: 0, 2: 0, 3: 0}      {k: 0 for k in range(1, n + 1)}

Each result equals the original in Python if n is the size, which the theory then assumes. So a 3 that means something
else can lose a proof, but cannot give a false one. If `size` is None, every function returns what it was given.
"""

import ast
from collections.abc import Sequence

from ...smt import terms as smt
from ...smt.terms import Term
from . import representation as sym
from .representation import Value

KEY = "(key)"
"""The variable of a generated comprehension. No variable of the model can have this name."""
NOT_REPEATABLE = ast.Starred | ast.NamedExpr | ast.Yield | ast.YieldFrom | ast.Await
"""The syntax that means something else in a comprehension than in a display."""


def lift_length(length: Value, size: int | None) -> Value:
    """Return n for the constant `size`, and n + 1 for the next."""
    if size and sym.is_integer(length) and length.op == "const" and length.data in (size, size + 1):
        return smt.plus(smt.PROCESS_COUNT, length.data - size)
    return length


def lift_stop(start: Term, stop: Term, size: int | None) -> Term:
    """Return the stop of `range(n)`, `range(n + 1)` or `range(1, n + 1)` in terms of n."""
    lifted: Term = lift_length(stop, size)
    if start is smt.ZERO or (start is smt.ONE and lifted is not smt.PROCESS_COUNT):
        return lifted
    return stop


def lift_numbers(items: Value, size: int | None) -> Value:
    """Return the sequence of the constants 0 to n - 1, or 1 to n, as a vector."""
    if not size or not sym.is_sequence(items):
        return items
    numbers = [item.data if sym.is_integer(item) and item.op == "const" else None for item in items.items]
    if not _are_process_numbers(numbers, size):
        return items
    return sym.vector(tuple, lambda p: smt.plus(smt.RANK(p), items.items[0].data - 1))


def lift_display(node: ast.expr, size: int | None) -> ast.expr:
    """Rewrite a list or dict display that repeats one expression for each process as a comprehension.

    Both evaluate the expression once for each item, so the same items are one object.
    """
    if not size:
        return node
    lifted: ast.expr
    match node:
        case ast.List(items) if len(items) in (size, size + 1) and _repeat_one_expression(items):
            lifted = ast.ListComp(items[0], [_loop_over(range(len(items)))])
        case ast.Dict(keys, items) if _are_process_numbers(list(map(_read_integer, keys)), size):
            if not _repeat_one_expression(items):
                return node
            first = 1 if _read_integer(keys[0]) else 0
            lifted = ast.DictComp(ast.Name(KEY, ast.Load()), items[0], [_loop_over(range(first, first + size))])
        case _:
            return node
    return ast.fix_missing_locations(ast.copy_location(lifted, node))


def _are_process_numbers(numbers: list[int | None], size: int) -> bool:
    return numbers in (list(range(size)), list(range(1, size + 1)))


def _read_integer(node: ast.expr | None) -> int | None:
    return node.value if isinstance(node, ast.Constant) and type(node.value) is int else None


def _repeat_one_expression(items: Sequence[ast.expr]) -> bool:
    if any(isinstance(part, NOT_REPEATABLE) for part in ast.walk(items[0])):
        return False
    return len(set(map(ast.dump, items))) == 1


def _loop_over(numbers: range) -> ast.comprehension:
    """Return the clause `for KEY in numbers`. It holds the class `range` itself, whose name the model may rebind."""
    ends: list[ast.expr] = [ast.Constant(numbers.start), ast.Constant(numbers.stop)]
    call = ast.Call(ast.Constant(range), ends, [])  # type: ignore[arg-type]
    return ast.comprehension(ast.Name(KEY, ast.Store()), call, [], 0)
