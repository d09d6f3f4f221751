"""The functions of NumPy that a provable model may call: a table from their names to their handlers, and the handlers.

    np.zeros(n, dtype=np.int64)    the array whose item for process p is 0
    np.maximum(V, W)               the array whose item for process p is max(V(p), W(p))
    np.all(V <= W)                 the formula `forall p: V(p) <= W(p)`

Items are of the SMT sorts INT or BOOL. NumPy's default type, float, is refused. `operations.array_values` explains how
arrays are represented.
"""

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from ...assumptions import NO_OVERFLOW
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations import array_values
from ..operations.array_values import array_indexes, as_array, cast_item, elementwise, map_array, sort_of_dtype
from ..operations.arrays import REDUCTIONS, apply_ufunc, compare_arrays, select_items, transpose_array
from ..operations.iteration import iterate, map_items
from ..operations.operators import operator_handler
from ..operations.structs import bind_arguments
from ..rewrite_advice import unsupported_call
from ..values import Value, is_array
from ..values.item_order import flatten


def _full(evaluator: Evaluator, shape: Value, fill_value: Value, dtype: Value = None) -> Value:
    """Evaluate `np.full(shape, fill_value)` as `(fill_value,) * size`, once for each dimension."""
    array: Value = cast_item(fill_value, sort_of_dtype(dtype) if dtype else array_values.item_sort(fill_value))
    for size in reversed(shape.items) if sym.is_sequence(shape) else (shape,):
        array = replace(evaluator.binary(ast.Mult, sym.tuple_of(array), size), kind=np.ndarray)
    return _require_array(array)


def _identity(evaluator: Evaluator, size: Value, /, *, dtype: Value = None) -> Value:
    """Evaluate `np.eye(size)`: the matrix whose item at (i, j) is `i == j`."""
    sort = sort_of_dtype(dtype or float)
    indexes = array_indexes(_full(evaluator, size, smt.ZERO))
    return map_array(indexes, lambda i: map_array(array_indexes(indexes), lambda j: cast_item(smt.eq(i, j), sort)))


def _as_typed_array(evaluator: Evaluator, source: Value, /, dtype: Value = None) -> Value:
    """Evaluate `np.asarray(source)`, which is the source itself if that is an array of this type."""
    is_fit = is_array(source) and (not dtype or sort_of_dtype(dtype) == array_values.item_sort(source))
    return source if is_fit else array_values.new_array(evaluator, source, dtype)


def _where(evaluator: Evaluator, test: Value, a: Value, b: Value, /) -> Value:
    return _require_array(elementwise(evaluator, _choose, *map(partial(as_array, evaluator), (test, a, b))))


def _choose(test: Term, a: Term, b: Term) -> Term:
    """Return one item of `np.where`. A Boolean becomes a number if the other choice is one."""
    return smt.ite(sym.to_bool(test), *((a, b) if a.sort == b.sort else map(sym.to_int, (a, b))))


def _are_equal(evaluator: Evaluator, a: Value, b: Value, /) -> Value:
    a, b = as_array(evaluator, a), as_array(evaluator, b)
    if array_values.array_dimensions(a) != array_values.array_dimensions(b):
        return smt.FALSE
    return _reduce_array("all", evaluator, compare_arrays(evaluator, ast.Eq, a, b))


def _reduce_array(name: str, evaluator: Evaluator, array: Value, /, axis: Value = None) -> Value:
    """Evaluate `np.all`, `np.any`, `np.sum`, `np.max` or `np.min`."""
    array = as_array(evaluator, array)
    if axis is not None and array_values.array_dimensions(array) == 2 and axis in (smt.ZERO, smt.ONE):
        # Reduce each row, or each column as a row of the transposed matrix. `branches` holds the items of an array.
        rows = array if axis is smt.ONE else transpose_array(evaluator, array)
        return replace(rows, branches=map_items(evaluator, rows, partial(_reduce_array, name, evaluator)).branches)
    if axis is not None:
        raise Unsupported(f"{name} gets an axis other than 0 or 1 of a matrix")
    # Without an axis, flatten the array and apply Python's function of the same name.
    items = sym.tuple_of(array) if isinstance(array, Term) else iterate(evaluator, array)
    for _ in range(array_values.array_dimensions(array) - 1):
        items = flatten(items)
    return evaluator.call({"all": all, "any": any, "sum": sum, "max": max, "min": min}[name], [items], {})


def _delete(evaluator: Evaluator, array: Value, index: Value, /) -> Value:
    """Evaluate `np.delete(array, index)` for one index."""
    if array_values.array_dimensions(array := as_array(evaluator, array)) != 1 or not isinstance(index, Term):
        raise Unsupported("numpy.delete gets a matrix, or several indexes")
    position = evaluator.item(indexes := array_indexes(array), index)
    return select_items(evaluator, array, map_array(indexes, lambda i: smt.not_(smt.eq(i, position))))


def _require_array(result: Value) -> Value:
    """Refuse a result without dimensions: unlike a number, such an array is changed in place by `+=`."""
    if not is_array(result):
        raise Unsupported("NumPy makes an array of a single number")
    return result


def _ufunc(operation: Callable[[Evaluator, Value, Value], Value]) -> Callable[..., Value]:
    """Return the handler that applies an operation on two numbers to two arrays, item by item."""

    def handler(evaluator: Evaluator, a: Value, b: Value, /, out: Value = None) -> Value:
        return apply_ufunc(evaluator, partial(operation, evaluator), a, b, out)

    return handler


def _zeros_like(evaluator: Evaluator, a: Value, /) -> Value:
    return _require_array(map_array(as_array(evaluator, a), lambda x: cast_item(smt.ZERO, x.sort)))


def _count_nonzero(evaluator: Evaluator, a: Value, /) -> Value:
    return _reduce_array("sum", evaluator, map_array(as_array(evaluator, a), sym.to_bool))


NUMPY_FUNCTIONS: dict[str, Callable[..., Value]] = {
    "maximum": _ufunc(lambda evaluator, a, b: evaluator.min_or_max("max", a, b)),
    "minimum": _ufunc(lambda evaluator, a, b: evaluator.min_or_max("min", a, b)),
    "add": _ufunc(operator_handler(ast.Add)),
    "subtract": _ufunc(operator_handler(ast.Sub)),
    "less": _ufunc(operator_handler(ast.Lt)),
    "less_equal": _ufunc(operator_handler(ast.LtE)),
    "greater": _ufunc(operator_handler(ast.Gt)),
    "greater_equal": _ufunc(operator_handler(ast.GtE)),
    "equal": _ufunc(operator_handler(ast.Eq)),
    "not_equal": _ufunc(operator_handler(ast.NotEq)),
    **{name: partial(_reduce_array, name) for name in REDUCTIONS},
    "zeros": lambda evaluator, shape, dtype=None: _full(evaluator, shape, smt.ZERO, dtype or float),
    "ones": lambda evaluator, shape, dtype=None: _full(evaluator, shape, smt.ONE, dtype or float),
    "full": _full,
    "zeros_like": _zeros_like,
    "arange": lambda evaluator, *ends: as_array(evaluator, evaluator.call(range, list(ends), {})),
    "eye": _identity,
    "identity": _identity,
    "array": array_values.new_array,
    "copy": lambda evaluator, a, /: array_values.new_array(evaluator, a),
    "asarray": _as_typed_array,
    "int64": lambda evaluator, x, /: sym.to_int(x),
    "where": _where,
    "delete": _delete,
    "array_equal": _are_equal,
    "count_nonzero": _count_nonzero,
}


def is_numpy_function(function: Value) -> bool:
    """Return whether this is a function or a class that the package `numpy` offers, translated or not."""
    name = getattr(function, "__name__", "") if callable(function) else ""
    return name in vars(np) and vars(np)[name] is function


def call_numpy(evaluator: Evaluator, function: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Evaluate a call of a function of NumPy.

    From now on, any number of the model may be one of NumPy's, which the formulas do not tell from Python's. The
    operations in which they differ are then refused, and the proof reports the assumption that no int64 overflows.
    """
    evaluator.translation.look_alikes.add(np.integer)
    evaluator.translation.hypotheses.add(NO_OVERFLOW)
    if function.__name__ not in NUMPY_FUNCTIONS:
        raise unsupported_call(function)
    handler = partial(NUMPY_FUNCTIONS[function.__name__], evaluator)
    bind_arguments(handler, f"numpy.{function.__name__}", args, keywords)
    return handler(*args, **keywords)


def require_no_numpy_booleans(
    evaluator: Evaluator, function: Value, args: list[Value], keywords: dict[str, Value]
) -> None:
    """Refuse the calls of built-in functions in which a Boolean of NumPy does not behave as 0 or 1."""
    if function is abs and args:
        array_values.require_no_boolean(evaluator, args[0], "the argument of abs")
    if function is range or function is enumerate:
        for number in (*args, *keywords.values()):
            array_values.require_no_boolean(evaluator, number, f"an argument of {function.__name__}")
