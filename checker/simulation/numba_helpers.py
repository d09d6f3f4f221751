"""The decorator and the array helpers that all compiled simulation algorithms share."""

from __future__ import annotations

from typing import Any

from precede.checker.support.native.kernels import flat, kernel

kernel_helper = kernel
"""Decorator for a helper function that is compiled as part of the kernels that call it."""


@kernel_helper
def copy_array(target: Any, source: Any) -> None:
    """Copy a vector or matrix element by element, which compiles faster than a slice assignment."""
    new, old = flat(target), flat(source)
    for x in range(len(new)):
        new[x] = old[x]


@kernel_helper
def clear_array(target: Any) -> None:
    """Set all elements of a vector to 0."""
    for x in range(len(target)):
        target[x] = 0
