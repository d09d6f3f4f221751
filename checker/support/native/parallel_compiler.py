"""Compiles several kernels (Python functions that run as native code) ahead of use, in one subprocess per processor.

The package's `*.kernels` files list every kernel with its argument types, so no real call is needed to compile one.
They also give its *workload*: the sample command that first used it. Kernels of one workload are needed together.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

import numpy as np

from ..portable import cpu_count
from .prebuilt import KERNELS_FILE, PrebuiltKernel, read_prebuilt
from .runtime import CompiledKernel, Kernel, marshal_arguments
from .source_digest import build_symbol_name

BYTES_PER_SECOND = 5_000
"""Bytes of native code that one processor compiles in a second."""

STARTUP_SECONDS = 2
"""Seconds needed to import the compiler."""

SUBPROCESS_VARIABLE = "PRECEDE_KERNEL_HELPER"
"""Set in the environment of the compiling subprocesses, which must not start further ones."""

Lookup = Callable[[Kernel, str], CompiledKernel | None]
"""Returns the existing native code of a kernel, given the name of that code."""

CompileTask = tuple[str, list[Any]]
"""A kernel's qualified name, and its argument types as strings."""


def find_related(kernel: Kernel, lookup: Lookup) -> list[PrebuiltKernel]:
    """Return the kernels that share a build workload with this one and have no current native code."""
    if SUBPROCESS_VARIABLE in os.environ:
        return []
    files = Path(__file__).parents[2].rglob(KERNELS_FILE)
    listed = [each for file in files for each in read_prebuilt(file.parent).values()]
    workloads = {each.workload for each in listed if each.kernel == kernel.name}
    return [each for each in listed if each.workload in workloads and _needs_compiling(each, lookup)]


def estimate_seconds(kernels: Sequence[PrebuiltKernel]) -> int:
    """Estimate the seconds needed to compile these kernels."""
    sizes = [len(each.compiled.code) for each in kernels]
    return STARTUP_SECONDS + round(max(sum(sizes) / cpu_count(), *sizes, 0) / BYTES_PER_SECOND)


def compile_ahead(kernels: Sequence[PrebuiltKernel]) -> None:
    """Compile these kernels into the cache folder. A kernel that fails here is compiled at its first call."""
    batches: list[list[CompileTask]] = [[] for _ in range(cpu_count())]
    sizes = [0] * len(batches)
    for each in sorted(kernels, key=lambda each: -len(each.compiled.code)):
        least = sizes.index(min(sizes))
        sizes[least] += len(each.compiled.code)
        batches[least].append((each.kernel, each.argument_types))
    running = [_start_compiler_process(batch) for batch in batches if batch]
    try:
        for process in running:
            process.wait()
    finally:
        for process in running:
            process.kill()
            process.wait()


def _start_compiler_process(batch: list[CompileTask]) -> subprocess.Popen[bytes]:
    with TemporaryFile() as tasks:
        tasks.write(json.dumps(batch).encode())
        tasks.seek(0)
        return subprocess.Popen(
            [sys.executable, "-m", __name__], stdin=tasks, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, env=os.environ | {SUBPROCESS_VARIABLE: "1"},
        )  # fmt: skip


def _needs_compiling(listed: PrebuiltKernel, lookup: Lookup) -> bool:
    found = _resolve_kernel(listed.kernel, listed.argument_types)
    if found is None:
        return False
    kernel, arguments = found
    return lookup(kernel, build_symbol_name(kernel, marshal_arguments(arguments)[0])) is None


def _resolve_kernel(name: str, argument_types: list[Any]) -> tuple[Kernel, tuple[Any, ...]] | None:
    """Return the named kernel with example arguments; None if the sources no longer match the name or types."""
    module, _, function = name.rpartition(".")
    try:
        kernel, arguments = getattr(import_module(module), function), build_example_arguments(argument_types)
    except (ImportError, AttributeError, TypeError):
        return None
    return (kernel, arguments) if isinstance(kernel, Kernel) else None


def build_example_arguments(argument_types: list[Any]) -> tuple[Any, ...]:
    """Build dummy arguments from the types that `serialize_types` wrote, because compiling needs values.

    For example, the types of a call with a vector of int32 and an integer give `(np.zeros(1, np.int32), 0)`. Raises
    ImportError, AttributeError or TypeError if a class has since moved or changed.
    """
    remaining = iter([_import_class(t) if isinstance(t, str) and ":" in t else t for t in argument_types])
    shape = _parse_nesting(next(remaining), remaining)
    arguments: tuple[Any, ...] = _build_example(shape, remaining)
    return arguments


def _import_class(text: str) -> Any:
    module, _, name = text.partition(":")
    return attrgetter(name)(import_module(module))


def _parse_nesting(kind: Any, remaining: Iterator[Any]) -> Any:
    """Parse the nesting of one argument: None for an array or a number, else the tuple's class and its parts."""
    if kind is None:
        return None
    return kind, [_parse_nesting(next(remaining), remaining) for _ in range(next(remaining))]


def _build_example(shape: Any, remaining: Iterator[Any]) -> Any:
    """Build an example value with this nesting: an array, a number, or a tuple of such values."""
    if shape is None:
        kind = next(remaining)
        return np.zeros((1,) * next(remaining), kind) if isinstance(kind, str) else kind(0)
    values = [_build_example(part, remaining) for part in shape[1]]
    return tuple(values) if shape[0] is tuple else shape[0](*values)


if __name__ == "__main__":
    for task in json.load(sys.stdin):
        if found := _resolve_kernel(*task):
            found[0].prepare(found[1])
