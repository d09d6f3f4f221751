"""Types for the annotations of kernels (compiled Python functions) and of the tables that they take.

The compiler and Numba ignore annotations: they take the types from the arguments of a call. mypy checks the
annotations, both in a kernel and where it is called. An array's type gives its elements, and a comment its shape.

- Integers and Booleans are `int` and `bool`, whatever their width in an array. A hash or a 64-bit mask is a `Word`.
- A kernel cannot annotate a local variable, and cannot build a named tuple: Python builds the tables.
- NumPy's stubs give an array's element the type `Any`. So a module whose kernels return elements switches off mypy's
  error `no-any-return`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, ParamSpec, Protocol, TypeAlias, TypeVar

import numpy as np
from numpy.typing import NDArray

Word: TypeAlias = np.uint64
"""An unsigned 64-bit integer. Python gets such a result as an `int`, and must convert it to pass it on."""

Integer: TypeAlias = int | np.integer[Any]
"""An integer that may be signed or unsigned, such as the value that is added to a hash."""

Bools: TypeAlias = NDArray[np.bool_]
Bytes: TypeAlias = NDArray[np.uint8]
Int8s: TypeAlias = NDArray[np.int8]
Int16s: TypeAlias = NDArray[np.int16]
Int32s: TypeAlias = NDArray[np.int32]
Int64s: TypeAlias = NDArray[np.int64]
Words: TypeAlias = NDArray[np.uint64]
Floats: TypeAlias = NDArray[np.float64]

Integers: TypeAlias = NDArray[np.integer[Any]]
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
