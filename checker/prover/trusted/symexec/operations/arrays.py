"""Indexing, assignment, operators and methods of NumPy arrays. `array_values` explains how they are represented.

    V <= W          the array whose item for process p is V(p) <= W(p)
    V[mask]         the items V(p) for which mask(p) holds
    V[mask] = 0     the contents of V become `0 if mask(p) else V(p)`

Each row of a matrix is an object of its own, so `M[i]` is the row itself, and changes through it are seen in M, as with
NumPy's view. Other views, such as a column, are only snapshots. To stay sound, changing one is refused, and so is
reading it after its array has changed.
"""

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import SymCollection, SymTuple, Value, is_array
from ..values.heap import SET_ITEM
from ..values.scopes import slice_ends
from ..values.sites import Sharing, find_sites, forget_origins
from . import array_values
from .array_values import WHOLE, Span, array_dimensions, array_indexes, elementwise, item_like, item_sort, map_array
from .copying import shallow_copy
from .dicts import get_or_default
from .iteration import map_items
from .objects import set_contents
from .sequences import sequence_item


def array_item(evaluator: Evaluator, value: SymCollection, index: Value) -> Value:
    """Evaluate `value[index]` for an array."""
    index = evaluator.unwrap(index)
    if sym.is_integer(index):
        return _as_whole_view(sequence_item(evaluator, value, index))
    if isinstance(index, Span):
        return evaluator.get_slice(value, index.start, index.stop)
    if is_array(index) and item_sort(index) == smt.BOOL:
        return select_items(evaluator, value, index)
    # `M[i, j]` is `M[i][j]`, and `M[a:b, j]` is a slice of column j.
    if _is_pair(value, index):
        row, column = index.items
        if isinstance(row, Term):
            return evaluator.item(evaluator.item(value, row), column)
        if isinstance(row, Span) and isinstance(column, Term):
            return evaluator.item(_view(evaluator, value, _column(evaluator, value, column)), row)
    # A list of indexes, whose order must be known: by process (`vector`) or ascending as in a range (`by_variables`).
    is_list = sym.is_a(index, list, range) and isinstance(index, SymCollection) and array_dimensions(value) == 1
    if is_list and (index.vector or index.by_variables) and _are_integers(index):
        return SymCollection(np.ndarray, map_items(evaluator, index, partial(evaluator.item, value)).branches)
    raise Unsupported(f"an array is indexed with {sym.describe(index)}")


def slice_array(evaluator: Evaluator, value: Value, start: Term | None, stop: Term | None) -> Value:
    """Evaluate `value[start:stop]`, which for an array is a view."""
    if start is stop is None:
        return _as_whole_view(value)
    if value.padded and start is smt.ONE and stop is None:
        return _view(evaluator, value, sym.unpad(value).rest)
    # Any other slice is the mask `first <= index < end`.
    first, end = slice_ends(start, stop, evaluator.length(value))
    mask = map_array(array_indexes(value), lambda i: smt.and_(smt.le(first, i), smt.lt(i, end)))
    return _view(evaluator, value, select_items(evaluator, value, mask))


def select_items(evaluator: Evaluator, array: SymCollection, mask: Value) -> SymCollection:
    """Evaluate `array[mask]`, as a copy."""
    if array_dimensions(mask) != 1:
        raise Unsupported("a mask has two dimensions")
    selected = []
    for i, branch in enumerate(forget_origins(array).branches):
        # `item_like` gives the Boolean of the mask at the position of this branch's item.
        selected.append(branch._replace(test=smt.and_(branch.test, item_like(evaluator, mask, array, i, branch))))
    return SymCollection(np.ndarray, tuple(selected))


def _column(evaluator: Evaluator, matrix: SymCollection, index: Value) -> Value:
    """Return the contents of `matrix[:, index]`."""
    return replace(matrix, branches=tuple(b._replace(item=evaluator.item(b.item, index)) for b in matrix.branches))


def transpose_array(evaluator: Evaluator, matrix: SymCollection) -> Value:
    """Return the contents of `matrix.T`."""
    if not all(sym.is_vector(x) or sym.is_padded(x) for x in (matrix, matrix.branches[-1].item)):
        raise Unsupported("a part of a matrix is transposed")
    return map_array(array_indexes(matrix.branches[-1].item), partial(_column, evaluator, matrix))


def array_attribute(evaluator: Evaluator, array: SymCollection, name: str) -> Value:
    """Evaluate `array.T` or `array.shape`."""
    if name == "shape":
        return sym.tuple_of(*_lengths(evaluator, array))
    if array_dimensions(array) == 2:
        return _view(evaluator, array, transpose_array(evaluator, array))
    return _as_whole_view(array)


def _lengths(evaluator: Evaluator, array: SymCollection) -> list[Term]:
    """Return the length of an array, and for a matrix also that of its rows."""
    rows = [branch.item for branch in array.branches[-1:] if is_array(branch.item)]
    return [evaluator.length(array), *(_lengths(evaluator, row)[0] for row in rows)]


def _view(evaluator: Evaluator, owner: Value, contents: Value) -> Value:
    """Return the contents as objects that cannot be changed, and become unreadable when the owner changes."""
    name = "a view of an array"
    places = (name, f"{name}[...]")  # the view and its rows
    ancestors = frozenset(ancestor for site in find_sites(owner) for ancestor in site.ancestors)
    # Marking the new sites as shared forbids changing them. Giving them the ancestors of the owner declares them its
    # aliases, so a change of the owner invalidates them.
    sharing = Sharing(ancestors=dict.fromkeys(places, ancestors), shared=frozenset(places))
    view = evaluator.track(forget_origins(contents), sharing, name)
    for site in find_sites(view):
        site.is_view = True
    return view


def _as_whole_view(array: Value) -> Value:
    """Return the array itself, to stand for a NumPy view of all its contents, such as `array[:]` or a row.

    A change of either is then seen in both, as in NumPy. In Python they are two objects, though, so the site is marked
    with `has_twins`: equal origins no longer prove that two values are the same object.
    """
    if is_array(array):
        for site in sym.sites_of(array):
            site.has_twins = True
    return array


def apply_ufunc(
    evaluator: Evaluator, operator: Callable[..., Value], a: Value, b: Value, /, out: Value = None
) -> Value:
    """Apply an operator on two numbers item by item, as NumPy's universal functions do; store the result in `out`."""
    result = elementwise(evaluator, operator, array_values.as_array(evaluator, a), array_values.as_array(evaluator, b))
    if out is None:
        return result
    _store_result(evaluator, out, WHOLE, result)
    return evaluator.resolve(out)


def compare_arrays(evaluator: Evaluator, op: type[ast.cmpop], a: Value, b: Value) -> Value:
    """Evaluate a comparison such as `a <= b` item by item."""
    return apply_ufunc(evaluator, partial(evaluator.compare, op), a, b)


def invert_mask(mask: Value) -> Value:
    """Evaluate `~mask`."""
    if not is_array(mask) or item_sort(mask) != smt.BOOL:
        raise Unsupported(f"~ is applied to {sym.describe(mask)}")
    return map_array(mask, smt.not_)


def set_array_item(evaluator: Evaluator, owner: Value, key: Value, value: Value) -> None:
    """Execute `owner[key] = value`. An array copies the numbers, and keeps its rows."""
    value = map_array(array_values.as_array(evaluator, value), lambda x: array_values.cast_item(x, item_sort(owner)))
    row, column = key.items if _is_pair(owner, key) else (key, WHOLE)
    if array_dimensions(owner) == 1:
        set_contents(evaluator, owner, _with_items(evaluator, owner, key, value), SET_ITEM)
    elif isinstance(row, Term):
        evaluator.set_item(evaluator.item(owner, row), column, value)
    else:
        _set_in_all_rows(evaluator, owner, row, column, value)


def _set_in_all_rows(evaluator: Evaluator, owner: SymCollection, row: Value, column: Value, value: Value) -> None:
    """Execute `owner[row, column] = value` for a matrix, where `row` must be the index `:`."""
    if not isinstance(row, Span) or row.start or row.stop:
        raise Unsupported("some rows of a matrix are assigned at once")
    selected = owner if column is WHOLE else _column(evaluator, owner, column)
    if array_dimensions(value) > array_dimensions(selected):
        raise Unsupported("a matrix is assigned to a column")
    # Broadcast the value to the selected part.
    rows = elementwise(evaluator, lambda _, new: new, selected, value)
    evaluator.call(_set_rows, [owner, column, forget_origins(rows)], {})


def _with_items(evaluator: Evaluator, array: SymCollection, key: Value, value: Value) -> Value:
    """Return a one-dimensional array after `array[key] = value`.

    The key is first applied to the array of all indexes, which gives the `positions` that it selects. Each item then
    takes the new value if its index is among those, and else keeps the old one.
    """
    indexes = array_indexes(array)
    if sym.is_a(key, list) and isinstance(value, Term) and _are_integers(key):  # in any order, and with repetitions
        positions = map_items(evaluator, key, partial(evaluator.item, indexes))
    else:
        positions = evaluator.item(indexes, key)
    if array_dimensions(value) > (0 if sym.is_a(key, list, range) else array_dimensions(positions)):
        raise Unsupported("an array is assigned to single items of another")
    if isinstance(positions, Term):  # V[i] = x
        return elementwise(evaluator, lambda i, old: smt.ite(smt.eq(i, positions), value, old), indexes, array)
    if isinstance(value, Term):  # V[mask] = x
        return elementwise(evaluator, lambda i, old: smt.ite(sym.contains(positions, i), value, old), indexes, array)
    if positions is indexes:  # V[:] = W
        return elementwise(evaluator, lambda _, new: new, array, value)
    # V[mask] = W[mask]: pair each position with its new value, and look each index up as in a dict.
    pairs = elementwise(evaluator, sym.tuple_of, positions, value)
    return elementwise(evaluator, lambda i, old: get_or_default(pairs, i, old), indexes, array)


def _set_rows(matrix: Any, key: Any, rows: Any) -> None:
    """Reimplement `matrix[:, key] = rows`, as code that the evaluator can execute."""
    for i in range(len(matrix)):
        matrix[i][key] = rows[i]


def _store_result(evaluator: Evaluator, target: Value, key: Value, result: Value) -> None:
    """Store the result of an operation in place. NumPy then refuses to turn numbers into Booleans."""
    if not is_array(target) or (item_sort(target), item_sort(result)) == (smt.BOOL, smt.INT):
        raise Unsupported(f"numbers are stored in {sym.describe(target)} that is not of numbers")
    evaluator.set_item(target, key, result)


def augment_items(evaluator: Evaluator, array: Value, key: Value, op: type[ast.operator], operand: Value) -> None:
    """Execute `array[key] op= operand`."""
    if _is_pair(array, key) and isinstance(key.items[0], Term):
        row, column = key.items
        augment_items(evaluator, evaluator.item(array, row), column, op, operand)
    elif sym.is_a(key, list) and array_dimensions(array) == 1 and isinstance(operand, Term) and _are_integers(key):
        # NumPy changes an item once, however often the list names it.
        indexes = array_indexes(array)
        positions = map_items(evaluator, key, partial(evaluator.item, indexes))
        augment_items(evaluator, array, map_array(indexes, partial(sym.contains, positions)), op, operand)
    else:
        _store_result(evaluator, array, key, evaluator.binary(op, evaluator.item(array, key), operand))


REDUCTIONS = ("all", "any", "sum", "max", "min")
"""The methods that do the same as NumPy's functions of these names."""


def call_array_method(
    evaluator: Evaluator, value: Value, name: str, args: list[Value], keywords: dict[str, Value]
) -> Value:
    """Evaluate `value.name(*args, **keywords)` for an array."""
    if name in REDUCTIONS:
        return evaluator.call(vars(np)[name], [value, *args], keywords)
    match name, args:
        case "copy", [] if not keywords:
            return shallow_copy(evaluator, value)
        case "astype", [dtype] if not keywords:
            return array_values.new_array(evaluator, value, dtype)
        case "tolist", [] if not keywords:
            return _to_list(value)
        case "fill", [Term() as number] if not keywords:
            return evaluator.set_item(value, WHOLE, number)
    raise Unsupported(f"the method {name} of an array is used")


def _to_list(value: Value) -> Value:
    if not is_array(value):
        return value
    return replace(value, kind=list, branches=tuple(b._replace(item=_to_list(b.item)) for b in value.branches))


def _are_integers(items: Value) -> bool:
    return all(sym.is_integer(branch.item) for branch in sym.branches(items))


def _is_pair(array: Value, index: Value) -> bool:
    """Return whether the index is a pair (row, column) into a matrix."""
    is_tuple = isinstance(index, SymTuple) and index.kind is tuple
    return is_tuple and len(index.items) == 2 and array_dimensions(array) == 2
