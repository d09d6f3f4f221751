"""Compiles several kernels before their first call, in one subprocess for each processor.

The package's `*.kernels` files list every kernel with its argument types, so no real call is needed to compile one.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

import numpy as np

from ..portable import processors
from .native import Kept, Kernel, taken_apart
from .origins import name_of
from .packaged import FILE, Packaged, packaged

BYTES_A_SECOND = 5_000
"""Bytes of native code that one processor compiles in a second."""

START = 2
"""Seconds needed to import the compiler."""

IN_HELPER = "PRECEDE_KERNEL_HELPER"
"""Set in the environment of the compiling subprocesses, which must not start further ones."""

Lookup = Callable[[Kernel, str], Kept | None]
"""Returns the existing native code of a kernel, given the name of that code."""

Task = tuple[str, list[Any]]
"""A kernel's qualified name, and its argument types as strings."""


def needed_with(kernel: Kernel, lookup: Lookup) -> list[Packaged]:
    """Return the kernels that share a build workload with this one and have no current native code."""
    if IN_HELPER in os.environ:
        return []
    files = Path(__file__).parents[1].rglob(FILE)
    listed = [each for file in files for each in packaged(file.parent).values()]
    occasions = {each.occasion for each in listed if each.kernel == kernel.name}
    return [each for each in listed if each.occasion in occasions and _is_missing(each, lookup)]


def seconds_for(kernels: Sequence[Packaged]) -> int:
    """Estimate the seconds needed to compile these kernels."""
    sizes = [len(each.kept.code) for each in kernels]
    return START + round(max(sum(sizes) / processors(), *sizes, 0) / BYTES_A_SECOND)


def compile_ahead(kernels: Sequence[Packaged]) -> None:
    """Compile these kernels into the cache folder. A kernel that fails here is compiled at its first call."""
    shares: list[list[Task]] = [[] for _ in range(processors())]
    sizes = [0] * len(shares)
    for each in sorted(kernels, key=lambda each: -len(each.kept.code)):
        least = sizes.index(min(sizes))
        sizes[least] += len(each.kept.code)
        shares[least].append((each.kernel, each.kinds))
    running = [_started(share) for share in shares if share]
    try:
        for process in running:
            process.wait()
    finally:
        for process in running:
            process.kill()
            process.wait()


def _started(share: list[Task]) -> subprocess.Popen[bytes]:
    with TemporaryFile() as tasks:
        tasks.write(json.dumps(share).encode())
        tasks.seek(0)
        return subprocess.Popen(
            [sys.executable, "-m", __name__], stdin=tasks, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, env=os.environ | {IN_HELPER: "1"},
        )  # fmt: skip


def _is_missing(listed: Packaged, lookup: Lookup) -> bool:
    found = _current(listed.kernel, listed.kinds)
    if found is None:
        return False
    kernel, arguments = found
    return lookup(kernel, name_of(kernel, taken_apart(arguments)[0])) is None


def _current(name: str, kinds: list[Any]) -> tuple[Kernel, tuple[Any, ...]] | None:
    """Return the named kernel with example arguments; None if the sources no longer match the name or types."""
    module, _, function = name.rpartition(".")
    try:
        kernel, arguments = getattr(import_module(module), function), arguments_of(kinds)
    except (ImportError, AttributeError, TypeError):
        return None
    return (kernel, arguments) if isinstance(kernel, Kernel) else None


def arguments_of(kinds: list[Any]) -> tuple[Any, ...]:
    """Build example arguments for the types that `serialize_types` wrote.

    Raises ImportError, AttributeError or TypeError if a class has since moved or changed.
    """
    left = iter([_class_of(kind) if isinstance(kind, str) and ":" in kind else kind for kind in kinds])
    shape = _shape(next(left), left)
    arguments: tuple[Any, ...] = _filled(shape, left)
    return arguments


def _class_of(text: str) -> Any:
    module, _, name = text.partition(":")
    found: Any = import_module(module)
    for part in name.split("."):
        found = getattr(found, part)
    return found


def _shape(kind: Any, left: Iterator[Any]) -> Any:
    """Parse the nesting of one argument: None for an array or a number, else the tuple's class and its parts."""
    return None if kind is None else (kind, [_shape(next(left), left) for _ in range(next(left))])


def _filled(shape: Any, left: Iterator[Any]) -> Any:
    """Build an example value with this nesting: an array, a number, or a tuple of such values."""
    if shape is None:
        kind = next(left)
        return np.zeros((1,) * next(left), kind) if isinstance(kind, str) else kind(0)
    values = [_filled(part, left) for part in shape[1]]
    return tuple(values) if shape[0] is tuple else shape[0](*values)


if __name__ == "__main__":
    for task in json.load(sys.stdin):
        if found := _current(*task):
            found[0].prepare(found[1])
