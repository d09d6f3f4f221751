"""How the kernels of the study are compiled (`checker.engine.compiled`), and what they all use."""

from __future__ import annotations

from typing import Any

from ...engine.compiled import flat, kernel

part = kernel
"""A function that is compiled as part of the kernels that call it."""


@part
def copy(target: Any, source: Any) -> None:
    """Copy a vector or, row by row, a matrix; compiled faster than an assignment of slices."""
    new, old = flat(target), flat(source)
    for x in range(len(new)):
        new[x] = old[x]


@part
def clear(target: Any) -> None:
    """Set a vector to 0."""
    for x in range(len(target)):
        target[x] = 0
