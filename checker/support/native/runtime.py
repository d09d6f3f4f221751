"""Kernels as Python sees them, and the convention by which it calls their native code.

The decorator `@kernel` wraps a function in a `Kernel`. At each call, that object packs (*marshals*) the arguments,
looks up the *entry* for their types, which is the loaded code, and calls it.

A compiled kernel takes two pointers: to its arguments as 64-bit words, and to space for its results. An integer is
passed as it is, a float as its bits, and a tuple as its items in order. An array is passed as the address of the NumPy
object, where the code finds the data and the shape (`DATA_OFFSET`).
"""

import os
import struct
import threading
from array import array
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy import ndarray
from numpy.typing import NDArray

DATA_OFFSET = object.__basicsize__
"""The offset of the data pointer in a NumPy array object; the number of dimensions and the shape pointer follow.

Every compiled NumPy extension relies on this layout (`PyArrayObject_fields`).
"""

MAX_RESULTS = 8
"""The largest number of values that a kernel may return."""

WORD_MASK = (1 << 64) - 1

ArgumentTypes = tuple[Any, ...]
"""The argument types of a call, as a flat tuple.

First comes the nesting: class and length for each tuple, None for any other value. Then come the class of each number,
and the dtype and dimensions of each array. It is flat because every call builds it and looks it up.
"""

Entry = Callable[[tuple[Any, ...], "array[int]"], Any]
"""Runs a kernel for one combination of argument types. It gets the arguments both as they are and as words."""

_load_lock = threading.RLock()


class LLVMFailure(Exception):
    """LLVM is missing, or cannot compile or load code on this system."""


class CompiledKernel(NamedTuple):
    """A compiled kernel: its name, its result types and its native code. A single result type is not in a list."""

    name: str
    results: list[str] | str
    code: bytes


class Kernel:
    """A function whose native code is loaded or compiled at its first call. Its arguments are contiguous arrays,
    numbers, Booleans, and tuples of these. A Python integer wraps around to int64, so pass a hash as `np.uint64`.
    Nothing stops a kernel from writing to a read-only array."""

    def __init__(
        self,
        function: Callable[..., Any],
        inlined: bool,
        provide: Callable[[Kernel, tuple[Any, ...], ArgumentTypes], Entry],
    ) -> None:
        """Wrap `function`. An `inlined` kernel is compiled into each kernel that calls it.

        `provide` returns the entry, given the kernel, example arguments and their types.
        """
        self.function = function
        self.inlined = inlined
        self.has_negative_indices = bool(function.__globals__.get("NEGATIVE_INDICES", True))
        """Whether a variable index may be negative. A module that sets `NEGATIVE_INDICES = False` gets faster code."""
        self.source = _read_source(function.__code__.co_filename)
        """The text of the function's file, as it was when the function was defined."""
        self.entries: dict[ArgumentTypes, Entry] = {}
        """The entries that this process has loaded, by argument types."""
        self._provide = provide

    @property
    def name(self) -> str:
        """The qualified name, which also identifies the kernel's cache files."""
        return f"{self.function.__module__}.{self.function.__qualname__}"

    def __call__(self, *arguments: Any) -> Any:
        """Run the native code. Raises TypeError for arguments of unsupported types."""
        types, words = marshal_arguments(arguments)
        return (self.entries.get(types) or self._load(arguments, types))(arguments, words)

    def prepare(self, arguments: tuple[Any, ...]) -> None:
        """Load or compile the native code for arguments of these types, without calling it."""
        self._load(arguments, marshal_arguments(arguments)[0])

    def _load(self, arguments: tuple[Any, ...], types: ArgumentTypes) -> Entry:
        with _load_lock:
            entry = self.entries.get(types) or self._provide(self, arguments, types)
            self.entries[types] = entry
        return entry


def flat(values: NDArray[Any]) -> NDArray[Any]:
    """Return a one-dimensional view of an array; kernels may call this too."""
    return values.reshape(-1)


def prefetch(values: NDArray[Any], index: Any) -> None:
    """In a kernel, start loading `values[index]` into the processor's cache. The index may be out of range."""


class KernelDispatch:
    """A function for kernels that dispatches on the class of its first argument, a named tuple."""

    def __init__(self, name: str, parameters: tuple[str, ...]) -> None:
        """`parameters`: the names of the arguments after the first."""
        self.name = name
        self.parameters = parameters
        self.functions: dict[type, Callable[..., Any]] = {}
        """The kernel for each class. The modules that define such kernels add them here."""

    def __call__(self, *arguments: Any) -> Any:
        """Dispatch in Python. In a kernel the compiler chooses the function instead."""
        return self.functions[type(arguments[0])](*arguments)


def _read_source(file: str) -> str:
    """Return the text of a source file; an empty string if it cannot be read."""
    try:
        return _read_source_cached(file, os.stat(file).st_mtime_ns)
    except OSError, ValueError:
        return ""


@cache
def _read_source_cached(file: str, changed_at: int) -> str:
    return Path(file).read_text("utf-8")


def marshal_arguments(arguments: tuple[Any, ...]) -> tuple[ArgumentTypes, array[int]]:
    """Return the argument types, and the arguments as words. Raises TypeError for a non-contiguous array."""
    types: list[Any] = []
    parts: list[Any] = []
    words: list[int] = []
    _flatten_tuple(arguments, types, parts)
    for part in parts:
        if isinstance(part, ndarray):
            if not part.flags.c_contiguous:
                raise TypeError("a kernel takes contiguous arrays only")
            types.append(_dtype_name(part.dtype))
            types.append(part.ndim)
            words.append(id(part))
        else:
            types.append(type(part))
            words.append(_float_to_word(part) if isinstance(part, float) else int(part) & WORD_MASK)
    return tuple(types), array("Q", words)


def _float_to_word(number: float) -> int:
    return int.from_bytes(struct.pack(">d", number), "big")


@cache
def _dtype_name(dtype: np.dtype[Any]) -> str:
    return dtype.str  # NumPy formats it anew each time, which took a third of a call's overhead


def _flatten_tuple(values: tuple[Any, ...], types: list[Any], parts: list[Any]) -> None:
    """Append the nesting of a tuple to `types`, and its arrays and numbers, in order, to `parts`."""
    types.append(type(values))
    types.append(len(values))
    for value in values:
        if isinstance(value, tuple):
            _flatten_tuple(value, types, parts)
        else:
            types.append(None)
            parts.append(value)
