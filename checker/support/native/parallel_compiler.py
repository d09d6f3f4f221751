"""Compiles the kernels that a job is about to need on the other processors, while this process goes on.

The package's `*.kernels` files list every kernel with its argument types, so no real call is needed to compile one.
They also give the *workloads* (sample jobs) that run it. A kernel is *expected* if it occurs in every workload that
uses the kernels asked for so far. Helper processes compile expected kernels into the cache folder, largest first.
"""

from __future__ import annotations

import atexit
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

import numpy as np

from ..portable import worker_count
from .prebuilt import KERNELS_FILE, PrebuiltKernel, read_prebuilt, serialize_types
from .runtime import ArgumentTypes, CompiledKernel, Kernel, marshal_arguments
from .source_digest import build_symbol_name

BYTES_PER_SECOND = 30_000
"""Bytes of native code that one processor compiles in a second."""

STARTUP_SECONDS = 0.4
"""Seconds that a helper needs to start. It is started only for at least as much work."""

SUBPROCESS_VARIABLE = "PRECEDE_KERNEL_HELPER"
"""Set in the environment of the helpers, which must not start further ones."""

Lookup = Callable[[Kernel, str], CompiledKernel | None]
"""Returns the existing native code of a kernel, given the name of that code."""

CompileTask = tuple[Kernel, tuple[Any, ...], str]
"""A kernel, example arguments, and the name of its native code for their types."""

_requested: list[int] = []
"""The workloads of each kernel that this process has missed, oldest first."""

_helpers: list[tuple[subprocess.Popen[bytes], list[PrebuiltKernel]]] = []
"""The running helpers, each with its kernels."""


def compile_ahead(
    kernel: Kernel, types: ArgumentTypes, folder: Path, lookup: Lookup, compile_here: Callable[..., CompiledKernel]
) -> None:
    """Start helpers for the kernels that are expected after this missing one. If a helper has begun with this very
    kernel, compile other expected ones until it is done. The caller compiles whatever is still missing.

    `folder` is the cache folder, and `compile_here` carries out a `CompileTask`.
    """
    if SUBPROCESS_VARIABLE in os.environ or worker_count() == 1:
        return
    signature = kernel.name, serialize_types(types)
    own = next((each for each in _list_kernels() if (each.kernel, each.argument_types) == signature), None)
    if own is None:
        return
    _requested.append(own.workloads)
    expected = [each for each in find_related(_list_kernels(), _requested) if each != own and _missing(each, lookup)]
    _helpers[:] = [(process, batch) for process, batch in _helpers if process.poll() is None]
    unassigned = [each for each in expected if not any(each in batch for _, batch in _helpers)]
    count = min(
        worker_count() - 1 - len(_helpers), len(unassigned), int(estimate_seconds(unassigned) / STARTUP_SECONDS)
    )
    for number in range(count):
        with suppress(OSError):
            _start_helper(unassigned[number::count], folder)
    for process in (process for process, batch in _helpers if batch[0] == own):
        spare = [each for each in expected if not any(each == batch[0] for _, batch in _helpers)]
        while process.poll() is None and _missing(own, lookup):
            if not spare:
                time.sleep(0.01)
            elif task := _missing(spare.pop(), lookup):
                compile_here(*task)


def find_related(listed: Sequence[PrebuiltKernel], requested: Sequence[int]) -> list[PrebuiltKernel]:
    """Return the expected kernels, largest first. An earlier request that fits no workload of the later ones belongs to
    another job, and is ignored."""
    workloads = requested[-1]
    for earlier in reversed(requested):
        workloads = workloads & earlier or workloads
    expected = (each for each in listed if each.workloads & workloads == workloads)
    return sorted(expected, key=lambda each: -len(each.compiled.code))


def estimate_seconds(kernels: Sequence[PrebuiltKernel]) -> float:
    """Estimate the seconds that one processor needs to compile these kernels."""
    return sum(len(each.compiled.code) for each in kernels) / BYTES_PER_SECOND


@cache
def _list_kernels() -> list[PrebuiltKernel]:
    files = Path(__file__).parents[2].rglob(KERNELS_FILE)
    return [each for file in files for each in read_prebuilt(file.parent).values()]


def _start_helper(batch: list[PrebuiltKernel], folder: Path) -> None:
    environment = os.environ | {SUBPROCESS_VARIABLE: "1", "NUMBA_CACHE_DIR": str(folder.parent)}
    with TemporaryFile() as tasks:
        tasks.write(json.dumps([(each.kernel, each.argument_types) for each in batch]).encode())
        tasks.seek(0)
        command = [sys.executable, "-P", "-m", __name__]  # -P: a user's random.py must not replace the library's
        quiet = subprocess.DEVNULL
        _helpers.append((subprocess.Popen(command, stdin=tasks, stdout=quiet, stderr=quiet, env=environment), batch))


@atexit.register
def _stop_helpers() -> None:
    for process, _ in _helpers:
        process.kill()
        process.wait()


_tasks: dict[str, CompileTask | None] = {}
"""The task for each listed kernel, by its name in the package; None if the sources no longer have that kernel."""


def _missing(listed: PrebuiltKernel, lookup: Lookup) -> CompileTask | None:
    """Return the task that compiles a listed kernel; None if its current code exists."""
    key = listed.compiled.name
    if key not in _tasks:
        found = _resolve_kernel(listed.kernel, listed.argument_types)
        _tasks[key] = found and (*found, build_symbol_name(found[0], marshal_arguments(found[1])[0]))
    task = _tasks[key]
    return task if task and lookup(task[0], task[2]) is None else None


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
