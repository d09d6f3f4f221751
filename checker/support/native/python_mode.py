"""Runs kernels as plain Python, for debuggers and coverage, and where LLVM does not work.

A kernel's own code object runs, so breakpoints and line numbers work. Only its values are adapted, because NumPy's
scalars follow other rules than compiled code (`ir_builder`): they overflow at their own width, and turn into floats
where signed and unsigned meet. Here a signed number is Python's `int`, an unsigned one is `Unsigned`, and an array is
an `ArrayView`.

Two differences remain, and kernels must not rely on either: arithmetic on two signed numbers wraps around only when the
result is stored or cast, and a division by zero or an index out of range raises an error.
"""

import operator
from array import array
from collections.abc import Callable, Iterator
from functools import cache
from types import CellType, FunctionType, SimpleNamespace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .runtime import WORD_MASK, Entry, Kernel, KernelDispatch, flat
from .source_digest import referenced_values

SIGN_BIT = 1 << 63


def _to_int64(number: int) -> int:
    """Return the signed number with the same lowest 64 bits."""
    return ((int(number) + SIGN_BIT) & WORD_MASK) - SIGN_BIT


def _wrapping(operation: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    """Return an arithmetic or bitwise operation on 64 bits. Its result is unsigned only if both operands are."""

    def apply(left: Any, right: Any) -> Any:
        if isinstance(left, Unsigned) and isinstance(right, Unsigned):
            return Unsigned(operation(int(left), int(right)) & WORD_MASK)
        if isinstance(left, float) or isinstance(right, float):
            return operation(float(left), float(right))
        return _to_int64(operation(_to_int64(left), _to_int64(right)))

    return apply


def _shifting(operation: Callable[[int, int], int]) -> Callable[[Any, Any], Any]:
    """Return a shift on 64 bits. Its result has the type of the left operand."""

    def apply(left: int, right: int) -> int:
        count = int(right) % 64
        if isinstance(left, Unsigned):
            return Unsigned(operation(int(left), count) & WORD_MASK)
        return _to_int64(operation(_to_int64(left), count))

    return apply


def _in_both_orders(apply: Callable[[Any, Any], Any]) -> tuple[Any, Any]:
    """Return the methods for `self OP other` and for `other OP self`."""
    return apply, lambda self, other: apply(other, self)


class Unsigned(int):
    """An unsigned number, which wraps around at 64 bits."""

    __slots__ = ()

    __add__, __radd__ = _in_both_orders(_wrapping(operator.add))
    __sub__, __rsub__ = _in_both_orders(_wrapping(operator.sub))
    __mul__, __rmul__ = _in_both_orders(_wrapping(operator.mul))
    __floordiv__, __rfloordiv__ = _in_both_orders(_wrapping(operator.floordiv))
    __mod__, __rmod__ = _in_both_orders(_wrapping(operator.mod))
    __and__, __rand__ = _in_both_orders(_wrapping(operator.and_))
    __or__, __ror__ = _in_both_orders(_wrapping(operator.or_))
    __xor__, __rxor__ = _in_both_orders(_wrapping(operator.xor))
    __lshift__, __rlshift__ = _in_both_orders(_shifting(operator.lshift))
    __rshift__, __rrshift__ = _in_both_orders(_shifting(operator.rshift))

    mask = WORD_MASK
    """The bits of the type that the number was read from. Only `~` and `-` depend on it."""

    def __invert__(self) -> Unsigned:
        return Unsigned(~int(self) & self.mask)

    def __neg__(self) -> Unsigned:
        return Unsigned(-int(self) & self.mask)

    def __abs__(self) -> Unsigned:
        return self


@cache
def _number_class(dtype: np.dtype[Any]) -> Any:
    """Return the class that stands for the elements of a dtype."""
    if dtype.kind == "u":
        return type(dtype.name, (Unsigned,), {"__slots__": (), "mask": int(np.iinfo(dtype).max)})
    return {"b": bool, "i": int, "f": float}[dtype.kind]


@cache
def _cast_to(dtype: np.dtype[Any]) -> Callable[[Any], Any]:
    """Return the conversion to a dtype. Like a cast in C, it drops the bits that do not fit."""
    number_class = _number_class(dtype)
    if dtype.kind in "bf":
        return number_class  # type: ignore[no-any-return]
    lowest, mask = int(np.iinfo(dtype).min), (1 << 8 * dtype.itemsize) - 1
    return lambda number: number_class(((int(number) - lowest) & mask) + lowest)


class ArrayView:
    """A NumPy array as a kernel sees it. In a debugger, `array` is the array itself."""

    __slots__ = ("_cast", "_number_class", "array", "shape", "size")

    def __init__(self, values: NDArray[Any]) -> None:
        self.array, self.shape, self.size = values, values.shape, values.size
        self._number_class, self._cast = _number_class(values.dtype), _cast_to(values.dtype)

    def __getitem__(self, index: Any) -> Any:
        item = self.array[index]
        return ArrayView(item) if isinstance(item, np.ndarray) else self._number_class(item)

    def __setitem__(self, index: Any, value: Any) -> None:
        self.array[index] = value.array if isinstance(value, ArrayView) else self._cast(value)

    def __len__(self) -> int:
        return len(self.array)

    def __iter__(self) -> Iterator[Any]:
        return map(self.__getitem__, range(len(self.array)))

    def __repr__(self) -> str:
        return repr(self.array)


def make_python_entry(kernel: Kernel) -> Entry:
    """Return the entry that runs a kernel as Python, and returns what its native code would."""
    function = _rebind(kernel)

    def run(arguments: tuple[Any, ...], words: array[int]) -> Any:
        return _export(function(*map(_adapt, arguments)))

    return run


def _adapt(value: Any) -> Any:
    """Return an argument or a constant as a kernel sees it."""
    if isinstance(value, np.ndarray):
        return ArrayView(value)
    if isinstance(value, tuple):
        return tuple.__new__(type(value), map(_adapt, value))  # a named tuple keeps its class
    if isinstance(value, np.integer | np.floating | np.bool_):
        return _number_class(value.dtype)(value)
    if isinstance(value, int) and not isinstance(value, bool):
        return _to_int64(value)
    return value


def _export(result: Any) -> Any:
    """Return the result of a kernel in Python's own types."""
    if isinstance(result, tuple):
        return tuple(map(_export, result))
    return int(result) if isinstance(result, Unsigned) else _adapt(result)


@cache
def _rebind(kernel: Kernel) -> FunctionType:
    """Copy the function of a kernel, with its globals and closure variables replaced by `_adapt_global`."""
    function = kernel.function
    code = function.__code__
    adapted = {name: _adapt_global(value) for name, value in referenced_values(kernel) if value is not kernel}
    closure = tuple(CellType(adapted[name]) for name in code.co_freevars)
    return FunctionType(code, function.__globals__ | adapted, function.__name__, None, closure)


def _adapt_global(value: Any) -> Any:
    """Return what a kernel sees in place of a global: another kernel, a helper, NumPy, a cast or a constant."""
    if isinstance(value, Kernel):
        # Not rebound yet: this may be an attribute that only shares the name of the kernel that calls us.
        return lambda *arguments: _rebind(value)(*arguments)
    if isinstance(value, KernelDispatch):
        return lambda first, *others: _rebind(value.functions[type(first)])(first, *others)
    if value is flat:
        return lambda view: ArrayView(flat(view.array))
    if value is np:
        return _NUMPY
    if isinstance(value, type) and value.__name__ in _CASTS and issubclass(value, np.generic):
        return _CASTS[value.__name__]
    if isinstance(value, int) and value >= SIGN_BIT:
        return Unsigned(value)
    return _adapt(value)


_CASTS = {
    name: _cast_to(np.dtype(name))
    for name in ("bool", "bool_", "float64", "int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "uint64")
}
"""Replacements for casts such as `np.int32(x)`, by name."""

_NUMPY = SimpleNamespace(**_CASTS, inf=np.inf, nan=np.nan, pi=np.pi, e=np.e)
"""What kernels may use of NumPy."""
