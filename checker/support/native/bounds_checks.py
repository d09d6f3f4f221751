"""A debugging mode for kernels, the Python functions that precede compiles to native code.

precede's own compiler checks no array index, so a wrong one silently corrupts memory. With `PRECEDE_BOUNDS_CHECKS=1`,
Numba compiles the kernels instead, and a wrong index raises IndexError. This mode uses neither `compiler` nor stored
native code, so it also cross-checks them. Every process compiles its kernels anew; `NUMBA_OPT=0` makes that faster.

Numba does not know our `Kernel` objects, nor the helpers that kernels call: `flat` (a one-dimensional view), `prefetch`
(a hint to the processor's cache) and `KernelDispatch` (a choice of kernel by type). So each kernel is copied, with
these globals replaced.
"""

from collections.abc import Callable
from functools import cache
from types import FunctionType
from typing import Any

import numba
from numba.extending import overload, register_jitable

from ..clock import pause_time_limit
from .runtime import Kernel, KernelDispatch, flat, marshal_arguments, prefetch

OPTIONS: dict[str, Any] = {"boundscheck": True, "nogil": True, "error_model": "numpy"}


class CheckedKernel(Kernel):
    """A kernel that Numba compiles and calls, with bounds checks."""

    def __call__(self, *arguments: Any) -> Any:
        """Call the kernel. Raises IndexError for an index out of range, and TypeError as `Kernel` does."""
        self.prepare(arguments)
        return _jit(self)(*arguments)

    def prepare(self, arguments: tuple[Any, ...]) -> None:
        """Compile the kernel for arguments of these types, without calling it."""
        marshal_arguments(arguments)  # refuse the arguments that the loader refuses
        dispatcher, signature = _jit(self), tuple(map(numba.typeof, arguments))
        if signature not in dispatcher.signatures:
            with pause_time_limit("the compilation of a kernel"):
                dispatcher.compile(signature)


def _skip_prefetch(values: Any, index: Any) -> None:
    """Do nothing: the index of a prefetch may be out of range."""


@cache
def _jit(kernel: Kernel) -> Any:
    """Return the Numba dispatcher through which Python calls a kernel."""
    return numba.njit(**OPTIONS)(_rebind(kernel.function))


@cache
def _callee(value: Any) -> Any:
    """Return a kernel or helper as other kernels call it. It has no wrapper for Python, which is slow to compile."""
    return register_jitable(**OPTIONS)(_rebind(value.function if isinstance(value, Kernel) else value))


def _rebind(function: Any) -> FunctionType:
    """Copy a function, replacing the kernels and helpers among its globals by functions that Numba can call."""
    namespace = {"__name__": function.__module__}
    for name in set(function.__code__.co_names) & set(function.__globals__):
        value = function.__globals__[name]
        if isinstance(value, Kernel) and value.function is function:
            continue  # an attribute with the kernel's name: kernels are not recursive
        if value is prefetch:
            value = _callee(_skip_prefetch)
        elif isinstance(value, Kernel) or value is flat:
            value = _callee(value)
        elif isinstance(value, KernelDispatch):
            value = _overload_choice(value)
        namespace[name] = value
    return FunctionType(function.__code__, namespace, function.__name__, function.__defaults__, function.__closure__)


@cache
def _overload_choice(choice: KernelDispatch) -> Callable[..., Any]:
    """Return a function that Numba resolves to the kernel for the class of its first argument."""

    def stub(*arguments: Any) -> Any:
        raise NotImplementedError(choice.name)

    @overload(stub, strict=False)
    def resolve(first: Any, *others: Any) -> Callable[..., Any]:
        target = _callee(choice.functions[first.instance_class])
        return lambda first, *others: target(first, *others)

    return stub
