"""Symbolic execution of NumPy arrays of int64 or bool with one item for each process, or with such rows.

An array is a vector whose `kind` is `numpy.ndarray`, and a matrix is a vector of such rows. Each row is an object of
its own (see `heap`), so `M[i]` is the row itself, as NumPy's view is. Any other view, such as a column, cannot be
changed, and becomes unreadable when its array changes. A selection such as `V[mask]` is an array whose branches have
tests; its items still come in the order of the branches and their variables.

The numbers are unbounded. A proof about a model with arrays therefore has the hypothesis `NO_OVERFLOW`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import numpy as np

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import hypotheses
from . import values as sym
from .bookkeeping import UntrackedValues
from .heap import Sharing, find_sites, forget_origins
from .item_order import flatten
from .records import bind_arguments
from .rewrite_advice import ARRAY_ADVICE, unsupported_call
from .values import SymCollection, SymTuple, Unsupported, Value, is_array

_REDUCTIONS = ("all", "any", "sum", "max", "min")


@dataclass(eq=False)
class Span(sym.Opaque):
    """A slice `start:stop` as a part of an index, as in `M[:, k]`."""

    start: Term | None = None
    stop: Term | None = None
    __name__ = "a slice"


WHOLE = Span()


def uses_arrays() -> bool:
    """Return whether the model that was translated last creates NumPy arrays."""
    return np.integer in sym.look_alikes


class Arrays(UntrackedValues):
    """The layer of the interpreter that creates, reads and changes NumPy arrays."""

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`, if the function is one of NumPy."""
        if function is abs and args:
            _require_no_boolean(args[0], "the argument of abs")
        for number in (*args, *keywords.values()) if function is range or function is enumerate else ():
            _require_no_boolean(number, f"an argument of {function.__name__}")
        if function is sorted:
            _require_no_numpy_flag(keywords.get("reverse"))
        name = getattr(function, "__name__", "") if callable(function) else ""
        if name not in vars(np) or vars(np)[name] is not function:
            return super().call(function, args, keywords)
        sym.look_alikes.add(np.integer)
        hypotheses.assumed.add(hypotheses.NO_OVERFLOW)
        if (translate := self._numpy_functions().get(name)) is None:
            raise unsupported_call(function)
        bind_arguments(translate, f"numpy.{name}", args, keywords)
        return translate(*args, **keywords)

    def translates(self, function: Any) -> bool:
        """Return whether some calls of this library function are translated."""
        return any(function is vars(np)[name] for name in self._numpy_functions()) or super().translates(function)

    def _numpy_functions(self) -> dict[str, Callable[..., Value]]:
        operators = {
            "maximum": partial(self._min_or_max, "max"), "minimum": partial(self._min_or_max, "min"),
            "add": partial(self.binary, ast.Add), "subtract": partial(self.binary, ast.Sub),
            "less": partial(self.compare, ast.Lt), "less_equal": partial(self.compare, ast.LtE),
            "greater": partial(self.compare, ast.Gt), "greater_equal": partial(self.compare, ast.GtE),
            "equal": partial(self.compare, ast.Eq), "not_equal": partial(self.compare, ast.NotEq),
        }  # fmt: skip
        return {
            **{name: partial(self._apply_ufunc, operator) for name, operator in operators.items()},
            **{name: partial(self._reduce_array, name) for name in _REDUCTIONS},
            "zeros": lambda shape, dtype=None: self._full(shape, smt.ZERO, dtype or float),
            "ones": lambda shape, dtype=None: self._full(shape, smt.ONE, dtype or float),
            "full": self._full,
            "zeros_like": lambda a, /: _require_array(_map(self._as_array(a), lambda x: _cast(smt.ZERO, x.sort))),
            "arange": lambda *ends: self._as_array(self.call(range, list(ends), {})),
            "eye": self._identity,
            "identity": self._identity,
            "array": self._new_array,
            "copy": lambda a, /: self._new_array(a),
            "asarray": self._as_typed_array,
            "int64": lambda x, /: sym.to_int(x),
            "where": self._where,
            "delete": self._delete,
            "array_equal": self._are_equal,
            "count_nonzero": lambda a, /: self._reduce_array("sum", _map(self._as_array(a), sym.to_bool)),
        }

    def _where(self, test: Value, a: Value, b: Value, /) -> Value:
        return _require_array(self._elementwise(_choose, *map(self._as_array, (test, a, b))))

    def _full(self, shape: Value, fill_value: Value, dtype: Value = None) -> Value:
        found: Value = _cast(fill_value, _sort_of_dtype(dtype) if dtype else _item_sort(fill_value))
        for size in reversed(shape.items) if sym.is_sequence(shape) else (shape,):
            found = replace(self.binary(ast.Mult, sym.tuple_of(found), size), kind=np.ndarray)
        return _require_array(found)

    def _identity(self, size: Value, /, *, dtype: Value = None) -> Value:
        sort = _sort_of_dtype(dtype or float)
        indexes = _indexes(self._full(size, smt.ZERO))
        return _map(indexes, lambda i: _map(_indexes(indexes), lambda j: _cast(smt.eq(i, j), sort)))

    def _new_array(self, source: Value, /, dtype: Value = None, *, copy: Value = smt.TRUE) -> Value:
        """Evaluate `np.array(source)`."""
        if copy is not smt.TRUE or not is_array(found := self._as_array(source)):
            raise Unsupported("numpy.array gets a single number, or need not copy", "pass a list, and leave out `copy`")
        return _map(found, lambda x: _cast(x, _sort_of_dtype(dtype) if dtype else x.sort))

    def _as_typed_array(self, source: Value, /, dtype: Value = None) -> Value:
        """Evaluate `np.asarray(source)`, which is the source itself if that is an array of this type."""
        is_fit = is_array(source) and (not dtype or _sort_of_dtype(dtype) == _item_sort(source))
        return source if is_fit else self._new_array(source, dtype)

    def _as_array(self, value: Value) -> Value:
        """Convert an operand to an array, or leave it a single number."""
        value = self.unwrap(value)
        if isinstance(value, Term) or is_array(value):
            return value
        if not sym.is_a(value, tuple, list, range) or not (sym.is_vector(value) or sym.is_padded(value)):
            what = f"{sym.describe(value)} is used as an array"
            raise Unsupported(what, "give an array one number for each process, or one such row for each process")
        found = tuple(b._replace(item=self._as_array(b.item)) for b in value.branches)
        if len({(_dimensions(b.item), _item_sort(b.item), sym.is_padded(b.item)) for b in found}) > 1:
            raise Unsupported("the items of an array differ in type", "give them one type")
        return SymCollection(np.ndarray, found, vector=value.vector, padded=value.padded)

    def _elementwise(self, function: Callable[..., Value], *operands: Value) -> Value:
        """Apply a function to the items at each position. An operand with fewer dimensions is repeated."""
        dimensions = max(map(_dimensions, operands))
        if not dimensions:
            return function(*operands)
        form, found = next(x for x in operands if _dimensions(x) == dimensions), []
        for i, branch in enumerate(one.freshen() for one in form.branches):
            items = [self._item_like(x, form, i, branch) if _dimensions(x) == dimensions else x for x in operands]
            found.append(branch._replace(item=self._elementwise(function, *items)))
        return replace(form, branches=tuple(found))

    def _item_like(self, array: SymCollection, form: SymCollection, i: int, branch: sym.Branch) -> Value:
        """Return the item of an array at the position of `branch`, the branch number i of the array `form`."""
        if len(array.branches) == len(form.branches):
            bound, test, item, _ = array.branches[i]
            if [x.sort for x in bound] == [x.sort for x in branch.bound]:
                names = dict(zip(bound, branch.bound, strict=True))
                if is_valid(smt.implies(self.path, smt.eq(smt.substitute(test, names), branch.test))):
                    return sym.substitute(item, names)
        raise Unsupported("two arrays may differ in length", "select the same positions of both, or use whole arrays")

    def _apply_ufunc(self, operator: Callable[..., Value], a: Value, b: Value, /, out: Value = None) -> Value:
        result = self._elementwise(operator, self._as_array(a), self._as_array(b))
        if out is None:
            return result
        self._store_result(out, WHOLE, result)
        return self.resolve(out)

    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate `a op b`, item by item if an operand is an array."""
        if is_array(a) or is_array(b):
            return self._apply_ufunc(partial(self.binary, op), a, b)
        is_bool = [isinstance(x, Term) and x.sort == smt.BOOL for x in (a, b)]
        is_negation = op is ast.Sub and a is smt.ZERO and is_bool[1]
        if uses_arrays() and op not in (ast.BitAnd, ast.BitOr) and (all(is_bool) or is_negation):
            raise Unsupported("Booleans, which may be NumPy's, are used in arithmetic", "put int(...) around them")
        return super().binary(op, a, b)

    def compare_arrays(self, op: type[ast.cmpop], a: Value, b: Value) -> Value:
        """Evaluate a comparison such as `a <= b` item by item."""
        return self._apply_ufunc(partial(self.compare, op), a, b)

    def invert_mask(self, mask: Value) -> Value:
        """Evaluate `~mask`."""
        if not is_array(mask) or _item_sort(mask) != smt.BOOL:
            raise Unsupported(
                f"~ is applied to {sym.describe(mask)}", "use it on arrays of Booleans, and `not` elsewhere"
            )
        return _map(mask, smt.not_)

    def _are_equal(self, a: Value, b: Value, /) -> Value:
        a, b = self._as_array(a), self._as_array(b)
        if _dimensions(a) != _dimensions(b):
            return smt.FALSE
        return self._reduce_array("all", self.compare_arrays(ast.Eq, a, b))

    def _reduce_array(self, name: str, array: Value, /, axis: Value = None) -> Value:
        """Evaluate `np.all`, `np.any`, `np.sum`, `np.max` or `np.min`."""
        array = self._as_array(array)
        if axis is not None and _dimensions(array) == 2 and axis in (smt.ZERO, smt.ONE):
            rows = array if axis is smt.ONE else self._transpose_array(array)
            return replace(rows, branches=self.map_items(rows, partial(self._reduce_array, name)).branches)
        if axis is not None:
            raise Unsupported(f"{name} gets an axis other than 0 or 1 of a matrix", "leave out `axis`")
        items = sym.tuple_of(array) if isinstance(array, Term) else self.iterate(array)
        for _ in range(_dimensions(array) - 1):
            items = flatten(items)
        return self.call({"all": all, "any": any, "sum": sum, "max": max, "min": min}[name], [items], {})

    def _transpose_array(self, matrix: SymCollection) -> Value:
        if not all(sym.is_vector(x) or sym.is_padded(x) for x in (matrix, matrix.branches[-1].item)):
            raise Unsupported("a part of a matrix is transposed", "transpose the whole matrix")
        return _map(_indexes(matrix.branches[-1].item), partial(self._column, matrix))

    def _column(self, matrix: SymCollection, index: Value) -> Value:
        return replace(matrix, branches=tuple(b._replace(item=self.item(b.item, index)) for b in matrix.branches))

    def _delete(self, array: Value, index: Value, /) -> Value:
        """Evaluate `np.delete(array, index)` for one index."""
        if _dimensions(array := self._as_array(array)) != 1 or not isinstance(index, Term):
            raise Unsupported("numpy.delete gets a matrix, or several indexes", "select the items with a mask")
        position = self.item(indexes := _indexes(array), index)
        return self._select(array, _map(indexes, lambda i: smt.not_(smt.eq(i, position))))

    def _select(self, array: SymCollection, mask: Value) -> SymCollection:
        """Evaluate `array[mask]`, as a copy."""
        if _dimensions(mask) != 1:
            raise Unsupported("a mask has two dimensions", "use np.where")
        found = []
        for i, branch in enumerate(forget_origins(array).branches):
            found.append(branch._replace(test=smt.and_(branch.test, self._item_like(mask, array, i, branch))))
        return SymCollection(np.ndarray, tuple(found))

    def _view(self, owner: Value, contents: Value) -> Value:
        """Return the contents as objects that cannot be changed, and become unreadable when the owner changes."""
        places = ("a view of an array", "a view of an array[...]")
        ancestors = frozenset(ancestor for site in find_sites(owner) for ancestor in site.ancestors)
        sharing = Sharing(dict.fromkeys(places, ancestors), frozenset(places))
        view = self.track(forget_origins(contents), sharing, places[0])
        for site in find_sites(view):
            site.is_view = True
        return view

    def array_attribute(self, array: SymCollection, name: str) -> Value:
        """Evaluate `array.T` or `array.shape`."""
        if name == "shape":
            return sym.tuple_of(
                self._len(array),
                *(self.array_attribute(b.item, name).items[0] for b in array.branches[-1:] if is_array(b.item)),
            )
        return self._view(array, self._transpose_array(array)) if _dimensions(array) == 2 else _as_whole_view(array)

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        if sym.is_a(value, *sym.SEQUENCES):
            _require_no_boolean(index, "an index")
        if not is_array(value) or (isinstance(index := self.unwrap(index), Term) and index.sort == smt.INT):
            found = super().item(value, index)
            return _as_whole_view(found) if is_array(value) else found
        if isinstance(index, Span):
            return self.get_slice(value, index.start, index.stop)
        if is_array(index) and _item_sort(index) == smt.BOOL:
            return self._select(value, index)
        if _is_pair(value, index):
            row, column = index.items
            if isinstance(row, Term):
                return self.item(self.item(value, row), column)
            if isinstance(row, Span) and isinstance(column, Term):
                return self.item(self._view(value, self._column(value, column)), row)
        is_list = sym.is_a(index, list, range) and isinstance(index, SymCollection) and _dimensions(value) == 1
        if is_list and (index.vector or index.by_variables) and _are_integers(index):
            return SymCollection(np.ndarray, self.map_items(index, partial(self.item, value)).branches)
        what = f"an array is indexed with {sym.describe(index)}"
        raise Unsupported(what, "index it with numbers, `:`, or an array of Booleans")

    def get_slice(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`, which for an array is a view."""
        if not is_array(value):
            return super().get_slice(value, start, stop)
        if start is stop is None:
            return _as_whole_view(value)
        if value.padded and start is smt.ONE and stop is None:
            return self._view(value, sym.unpad(value).rest)
        size = self._len(value)
        first, end = (
            smt.ite(smt.lt(x, smt.ZERO), smt.arithmetic("+", size, x), x) for x in (start or smt.ZERO, stop or size)
        )
        mask = _map(_indexes(value), lambda i: smt.and_(smt.le(first, i), smt.lt(i, end)))
        return self._view(value, self._select(value, mask))

    def set_item(self, owner: Value, key: Value, value: Value) -> None:
        """Execute `owner[key] = value`. An array copies the numbers, and keeps its rows."""
        if sym.is_a(owner, list):
            _require_no_boolean(key, "an index")
        if not is_array(owner):
            return super().set_item(owner, key, value)
        value = _map(self._as_array(value), lambda x: _cast(x, _item_sort(owner)))
        if _dimensions(owner) == 1:
            return self.set_contents(owner, self._with_items(owner, key, value), "__setitem__")
        row, column = key.items if _is_pair(owner, key) else (key, WHOLE)
        if isinstance(row, Term):
            return self.set_item(self.item(owner, row), column, value)
        if not isinstance(row, Span) or row.start or row.stop:
            raise Unsupported("some rows of a matrix are assigned at once", "assign each row in a `for` loop")
        selected = owner if column is WHOLE else self._column(owner, column)
        if _dimensions(value) > _dimensions(selected):
            raise Unsupported("a matrix is assigned to a column", "assign a vector")
        rows = self._elementwise(lambda _, new: new, selected, value)
        self.call(_set_rows, [owner, column, forget_origins(rows)], {})
        return None

    def _with_items(self, array: SymCollection, key: Value, value: Value) -> Value:
        """Return a one-dimensional array after `array[key] = value`."""
        indexes = _indexes(array)
        if sym.is_a(key, list) and isinstance(value, Term) and _are_integers(key):  # in any order, and with repetitions
            positions = self.map_items(key, partial(self.item, indexes))
        else:
            positions = self.item(indexes, key)
        if _dimensions(value) > (0 if sym.is_a(key, list, range) else _dimensions(positions)):
            raise Unsupported("an array is assigned to single items of another", "assign a number to each item")
        if isinstance(positions, Term):
            return self._elementwise(lambda i, old: smt.ite(smt.eq(i, positions), value, old), indexes, array)
        if isinstance(value, Term):
            return self._elementwise(lambda i, old: smt.ite(sym.contains(positions, i), value, old), indexes, array)
        if positions is indexes:
            return self._elementwise(lambda _, new: new, array, value)
        pairs = self._elementwise(sym.tuple_of, positions, value)
        return self._elementwise(lambda i, old: self._get(pairs, i, old), indexes, array)

    def _store_result(self, target: Value, key: Value, result: Value) -> None:
        """Store the result of an operation in place. NumPy then refuses to turn numbers into Booleans."""
        if not is_array(target) or (_item_sort(target), _item_sort(result)) == (smt.BOOL, smt.INT):
            raise Unsupported(
                f"numbers are stored in {sym.describe(target)} that is not of numbers", "assign the result"
            )
        self.set_item(target, key, result)

    def augment_items(self, array: Value, key: Value, op: type[ast.operator], operand: Value) -> None:
        """Execute `array[key] op= operand`."""
        row, column = key.items if _is_pair(array, key) and isinstance(key.items[0], Term) else (None, key)
        if row is not None:
            self.augment_items(self.item(array, row), column, op, operand)
        elif sym.is_a(key, list) and _dimensions(array) == 1 and isinstance(operand, Term) and _are_integers(key):
            # NumPy changes an item once, however often the list names it.
            positions = self.map_items(key, partial(self.item, indexes := _indexes(array)))
            self.augment_items(array, _map(indexes, partial(sym.contains, positions)), op, operand)
        else:
            self._store_result(array, key, self.binary(op, self.item(array, key), operand))

    def change_by_operator(self, target: Value, op: type[ast.operator], operand: Value) -> None:
        """Execute `target op= operand`."""
        if is_array(target):
            self.augment_items(target, WHOLE, op, operand)
        elif is_array(self.unwrap(operand)):  # NumPy takes over, and makes a new array
            raise Unsupported("an array is added to a list in place", "make both arrays, or use extend")
        else:
            super().change_by_operator(target, op, operand)

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)`."""
        if not is_array(value):
            return super().call_method(value, name, args, keywords)
        if name in _REDUCTIONS:
            return self.call(vars(np)[name], [value, *args], keywords)
        match name, args, keywords:
            case "copy", [], {} if not keywords:
                return self._copy(value)
            case "astype", [dtype], {} if not keywords:
                return self._new_array(value, dtype)
            case "tolist", [], {} if not keywords:
                return _to_list(value)
            case "fill", [Term() as number], {} if not keywords:
                return self.set_item(value, WHOLE, number)
        raise Unsupported(f"the method {name} of an array is used", ARRAY_ADVICE)

    def _copy(self, value: Value, /) -> Value:
        return _map(value, lambda x: x) if is_array(value) else super()._copy(value)

    def deep_copy(self, value: Value, /) -> Value:
        """Evaluate `copy.deepcopy(value)`. The copy of a view is an array of its own."""
        return self._copy(value) if is_array(value) else super().deep_copy(value)


def _set_rows(matrix: Any, key: Any, rows: Any) -> None:
    """Reimplement `matrix[:, key] = rows`, as code that the interpreter can execute."""
    for i in range(len(matrix)):
        matrix[i][key] = rows[i]


def _require_array(result: Value) -> Value:
    """Refuse a result without dimensions: unlike a number, such an array is changed in place by `+=`."""
    if not is_array(result):
        raise Unsupported("NumPy makes an array of a single number", "write the number, or `a if test else b`")
    return result


def _require_no_boolean(value: Value, use: str) -> None:
    """Refuse a Boolean in a model with arrays, for a `use` in which NumPy's do not behave as 0 and 1."""
    value = value.value if isinstance(value, sym.Maybe) else value
    if uses_arrays() and isinstance(value, Term) and value.sort == smt.BOOL:
        raise Unsupported(f"a Boolean, which may be NumPy's, is {use}", "put int(...) around it")


def _require_no_numpy_flag(flag: Value) -> None:
    """Refuse a computed Boolean for an option that Python reads as an integer."""
    if flag not in (smt.TRUE, smt.FALSE):
        _require_no_boolean(flag, "the option reverse")


def to_index(value: Value, use: str) -> Term:
    """Convert a value as Python's `__index__` does, which NumPy's Booleans lack."""
    _require_no_boolean(value, use)
    return sym.to_int(value)


def _as_whole_view(array: Value) -> Value:
    """Return the array itself for a new object that shares all its contents, such as `array[:]` or a row."""
    for origin in sym.origins_of(array) if is_array(array) else ():
        if origin.site:
            origin.site.has_twins = True
    return array


def _dimensions(value: Value) -> int:
    return 1 + max((_dimensions(b.item) for b in value.branches), default=0) if is_array(value) else 0


def _item_sort(value: Value) -> str:
    """Return whether an array, or a single value, has integers or Booleans."""
    if is_array(value):
        return _item_sort(value.branches[-1].item) if value.branches else smt.INT
    return value.sort if isinstance(value, Term) else sym.to_int(value).sort


def _are_integers(items: Value) -> bool:
    return all(isinstance(b.item, Term) and b.item.sort == smt.INT for b in sym.branches(items))


def _is_pair(array: Value, index: Value) -> bool:
    return _dimensions(array) == 2 and isinstance(index, SymTuple) and index.kind is tuple and len(index.items) == 2


def _sort_of_dtype(dtype: Value) -> str:
    if any(dtype is kind for kind in (bool, np.bool_)):
        return smt.BOOL
    if any(dtype is kind for kind in (int, np.int64)) or (type(dtype) is str and dtype == "int64"):
        return smt.INT
    raise Unsupported(f"an array has items of type {sym.describe(dtype).strip(chr(39))}", "write dtype=np.int64")


def _cast(value: Value, sort: str) -> Term:
    number = sym.to_int(value)
    return number if sort == smt.INT else value if value.sort == smt.BOOL else sym.to_bool(number)


def _choose(test: Term, a: Term, b: Term) -> Term:
    return smt.ite(sym.to_bool(test), *((a, b) if a.sort == b.sort else map(sym.to_int, (a, b))))


def _map(value: Value, change: Callable[[Term], Value]) -> Value:
    """Return a new array, with new rows, in which each number is changed; or the changed number."""
    if not is_array(value):
        return change(value)
    return replace(value, branches=tuple(b._replace(item=_map(b.item, change)) for b in value.branches))


def _to_list(value: Value) -> Value:
    if not is_array(value):
        return value
    return replace(value, kind=list, branches=tuple(b._replace(item=_to_list(b.item)) for b in value.branches))


def _indexes(array: SymCollection) -> SymCollection:
    """Return `np.arange(len(array))`."""
    if array.padded:
        return sym.pad(smt.ZERO, sym.vector(np.ndarray, lambda p: smt.RANK(p)))
    if not array.vector:
        raise Unsupported("a selection from an array is indexed by position", "index the whole array")
    return sym.vector(np.ndarray, lambda p: smt.plus(smt.RANK(p), -1))
