"""Types for the annotations of kernels (compiled Python functions) and of the tables that they take.

The compiler and Numba ignore annotations: they take the types from the arguments of a call. mypy checks the
annotations, both in a kernel and where it is called. An array's type gives its elements, and a comment its shape.

- Integers and Booleans are `int` and `bool`, whatever their width in an array. A hash or a 64-bit mask is a `Word`.
- A kernel cannot annotate a local variable, and cannot build a named tuple: Python builds the tables.
- NumPy's stubs give an array's element the type `Any`. So a module whose kernels return elements switches off mypy's
  error `no-any-return`.
"""

from collections.abc import Callable
from typing import Any, ParamSpec, Protocol, TypeVar

import numpy as np
from numpy.typing import NDArray

type Word = np.uint64
"""An unsigned 64-bit integer. Python gets such a result as an `int`, and must convert it to pass it on."""

type Integer = int | np.integer[Any]
"""An integer that may be signed or unsigned, such as the value that is added to a hash."""

type Bools = NDArray[np.bool_]
type Bytes = NDArray[np.uint8]
type Int8s = NDArray[np.int8]
type Int16s = NDArray[np.int16]
type Int32s = NDArray[np.int32]
type Int64s = NDArray[np.int64]
type Words = NDArray[np.uint64]
type Floats = NDArray[np.float64]

type Integers = NDArray[np.integer[Any]]
"""An array whose width differs between calls. The kernel is compiled once for each width."""

Parameters = ParamSpec("Parameters")
Returned = TypeVar("Returned", covariant=True)


class TypedKernel(Protocol[Parameters, Returned]):
    """What `@kernel` returns, as type checkers see it: a `runtime.Kernel` with the signature of its function."""

    @property
    def function(self) -> Callable[Parameters, Returned]:
        """The Python function."""

    def __call__(self, *arguments: Parameters.args, **never: Parameters.kwargs) -> Returned:
        """Run the kernel. It takes positional arguments only."""

    def prepare(self, arguments: tuple[Any, ...]) -> None:
        """Load or compile the native code for arguments of these types, without calling it."""
