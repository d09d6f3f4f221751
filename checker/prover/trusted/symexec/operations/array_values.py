"""How the prover represents NumPy arrays as SMT terms, and how it applies a function to them item by item.

An array has one int64 or bool for each of the n processes, or one such row. It is a `SymCollection` of the kind
`numpy.ndarray`:

    np.array(V)                   V(p) for p             a vector
    np.zeros(n + 1, int)          0, and 0 for p         a padded vector
    V[mask]                       V(p) for p if mask(p)  a *masked selection*, which is neither
    elementwise(max, V, W)        max(V(p), W(p)) for p
    elementwise(max, V, 0)        max(V(p), 0) for p

The last branch has the items for the processes, so `M.branches[-1].item` is a typical row of a matrix.

SMT integers are unbounded, so a proof about a model with arrays states the hypothesis that none overflows. NumPy's
scalars are represented like Python's. Once a model uses arrays (`translation.uses_arrays`), any Boolean may be NumPy's,
so the functions at the end refuse the operations in which the two differ.
"""

import ast
from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import SymCollection, Value, is_array


@dataclass(eq=False)
class Span(sym.Opaque):
    """A slice `start:stop` as a part of an index, as in `M[:, k]`."""

    start: Term | None = None
    stop: Term | None = None
    __name__ = "a slice"


WHOLE = Span()
"""The index `:`."""


def array_dimensions(value: Value) -> int:
    """Return 0 for a single number, 1 for a vector and 2 for a matrix."""
    return 1 + max((array_dimensions(branch.item) for branch in value.branches), default=0) if is_array(value) else 0


def item_sort(value: Value) -> str:
    """Return the SMT sort, INT or BOOL, of the items of an array, or of a single value."""
    if is_array(value):
        return item_sort(value.branches[-1].item) if value.branches else smt.INT
    return value.sort if isinstance(value, Term) else sym.to_int(value).sort


def cast_item(value: Value, sort: str) -> Term:
    """Convert a number or a Boolean to the sort INT or BOOL."""
    number = sym.to_int(value)
    if sort == smt.INT:
        return number
    return value if value.sort == smt.BOOL else sym.to_bool(number)


def map_array(value: Value, change: Callable[[Term], Value]) -> Value:
    """Return a new array, with new rows, in which each number is changed; or the changed number."""
    if not is_array(value):
        return change(value)
    return replace(value, branches=tuple(b._replace(item=map_array(b.item, change)) for b in value.branches))


def array_indexes(array: SymCollection) -> SymCollection:
    """Return `np.arange(len(array))`."""
    if array.padded:
        return sym.pad(smt.ZERO, sym.vector(np.ndarray, lambda p: smt.RANK(p)))
    if not array.vector:
        raise Unsupported("a selection from an array is indexed by position")
    return sym.vector(np.ndarray, lambda p: smt.plus(smt.RANK(p), -1))


def sort_of_dtype(dtype: Value) -> str:
    """Return the SMT sort of the items of an array with this `dtype`."""
    if any(dtype is kind for kind in (bool, np.bool_)):
        return smt.BOOL
    if any(dtype is kind for kind in (int, np.int64)) or (type(dtype) is str and dtype == "int64"):
        return smt.INT
    name = sym.describe(dtype).strip("'")
    raise Unsupported(f"an array has items of type {name}")


def as_array(evaluator: Evaluator, value: Value) -> Value:
    """Convert an operand to an array, or leave it a single number."""
    value = evaluator.unwrap(value)
    if isinstance(value, Term) or is_array(value):
        return value
    if not sym.is_a(value, tuple, list, range) or not (sym.is_vector(value) or sym.is_padded(value)):
        raise Unsupported(f"{sym.describe(value)} is used as an array")
    branches = tuple(b._replace(item=as_array(evaluator, b.item)) for b in value.branches)
    # The first item of a padded sequence must be like the others.
    if len({(array_dimensions(b.item), item_sort(b.item), sym.is_padded(b.item)) for b in branches}) > 1:
        raise Unsupported("the items of an array differ in type")
    return SymCollection(np.ndarray, branches, vector=value.vector, padded=value.padded)


def new_array(evaluator: Evaluator, source: Value, /, dtype: Value = None, *, copy: Value = smt.TRUE) -> Value:
    """Evaluate `np.array(source)`."""
    if copy is not smt.TRUE or not is_array(array := as_array(evaluator, source)):
        raise Unsupported("numpy.array gets a single number, or need not copy")
    return map_array(array, lambda x: cast_item(x, sort_of_dtype(dtype) if dtype else x.sort))


def elementwise(evaluator: Evaluator, function: Callable[..., Value], *operands: Value) -> Value:
    """Apply a function to the items at each position of the operands.

    An operand with fewer dimensions is repeated, as in NumPy's broadcasting: a number for each item, and a vector for
    each row. The first operand with the most dimensions, `template`, gives the positions of the result.
    """
    dimensions = max(map(array_dimensions, operands))
    if not dimensions:
        return function(*operands)
    template = next(operand for operand in operands if array_dimensions(operand) == dimensions)
    results = []
    for i, branch in enumerate(template.branches):
        branch = branch.freshen()
        # Go down one dimension: each operand of full dimension gives its item, or its row, at this position.
        items = [
            item_like(evaluator, x, template, i, branch) if array_dimensions(x) == dimensions else x for x in operands
        ]
        results.append(branch._replace(item=elementwise(evaluator, function, *items)))
    return replace(template, branches=tuple(results))


def item_like(evaluator: Evaluator, array: SymCollection, template: SymCollection, i: int, branch: sym.Branch) -> Value:
    """Return the item of `array` at the position of `branch`, which is branch number i of the array `template`.

    Z3 must confirm that both arrays have the same test wherever this code runs (`evaluator.path`), and so select the
    same processes. Only then do their positions correspond. Raises Unsupported otherwise.
    """
    if len(array.branches) == len(template.branches):
        bound, test, item, _ = array.branches[i]
        if [x.sort for x in bound] == [x.sort for x in branch.bound]:
            names = dict(zip(bound, branch.bound, strict=True))
            if is_valid(smt.implies(evaluator.path, smt.eq(smt.substitute(test, names), branch.test))):
                return sym.substitute(item, names)
    raise Unsupported("two arrays may differ in length")


def require_no_boolean(evaluator: Evaluator, value: Value, use: str) -> None:
    """Refuse a Boolean in a model with arrays, for a `use` in which NumPy's do not behave as 0 and 1."""
    if evaluator.translation.uses_arrays and sym.is_boolean(sym.without_none(value)):
        raise Unsupported(f"a Boolean, which may be NumPy's, is {use}")


def to_index(evaluator: Evaluator, value: Value, use: str) -> Term:
    """Convert a value as Python's `__index__` does, which NumPy's Booleans lack."""
    require_no_boolean(evaluator, value, use)
    return sym.to_int(value)


def require_no_boolean_arithmetic(evaluator: Evaluator, op: type[ast.operator], a: Value, b: Value) -> None:
    """Refuse `a op b` for two Booleans, and `-b` for one, in a model with arrays: for NumPy, True + True is True."""
    if not evaluator.translation.uses_arrays or op in (ast.BitAnd, ast.BitOr):
        return
    is_negation = op is ast.Sub and a is smt.ZERO  # `-b` arrives here as `0 - b`
    # NumPy refuses to subtract two Booleans, or to negate one. An untracked number may be a Boolean too, and its error
    # makes the translation start again with that number tracked.
    untracked = [x for x in (a, b) if isinstance(x, sym.Untracked)]
    a_may_be_bool, b_may_be_bool = (sym.is_boolean(x) or isinstance(x, sym.Untracked) for x in (a, b))
    if untracked and op is ast.Sub and (a_may_be_bool or is_negation) and b_may_be_bool:
        raise untracked[-1].error()
    if (sym.is_boolean(a) or is_negation) and sym.is_boolean(b):
        raise Unsupported("Booleans, which may be NumPy's, are used in arithmetic")
