"""Reads and writes the kernels (compiled Python functions) that ship with the package, in one file for each folder.

The first line of a `*.kernels` file is JSON. It gives each kernel's name (`build_symbol_name`), result and argument
types, build workloads, and the length and digest of its code. The native code of all kernels follows in the same order.
"""

from __future__ import annotations

import hashlib
import json
import sys
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import llvmlite.binding as llvm

from .runtime import ArgumentTypes, CompiledKernel

KERNELS_FILE = "x86_64-linux.kernels"

GENERIC_CPU = {"NUMBA_CPU_NAME": "generic", "NUMBA_CPU_FEATURES": ""}
"""Compiler settings that make the code run on every x86-64 processor."""


class PrebuiltKernel(NamedTuple):
    """A precompiled kernel with its argument types as strings.

    `workloads` has one bit for each sample job of `cli.build_kernels.workloads` that runs it.
    """

    compiled: CompiledKernel
    argument_types: list[Any]
    workloads: int

    @property
    def kernel(self) -> str:
        """The name of the kernel, with its module."""
        return self.compiled.name.rpartition("-")[0]


@cache
def is_supported_platform() -> bool:
    """Return whether this process can run the precompiled kernels."""
    triple = llvm.get_process_triple()
    return triple.startswith("x86_64") and "linux" in triple and sys.maxsize > 2**32


@cache
def read_prebuilt(folder: Path) -> dict[str, PrebuiltKernel]:
    """Return the precompiled kernels of a folder by name, skipping damaged ones; empty if there is no file."""
    try:
        head, _, code = (folder / KERNELS_FILE).read_bytes().partition(b"\n")
        found, at = {}, 0
        for name, results, types, workloads, length, digest in json.loads(head):
            own = code[at : at + length]
            at += length
            if hashlib.sha256(own).hexdigest() == digest:
                found[name] = PrebuiltKernel(CompiledKernel(name, results, own), types, workloads)
    except (OSError, ValueError, TypeError):
        return {}
    return found


def write_prebuilt(folder: Path, kernels: Iterable[PrebuiltKernel]) -> None:
    """Write the kernels file of a folder."""
    ordered = sorted(kernels, key=lambda each: each.compiled.name)
    head = [
        [name, results, types, workloads, len(code), hashlib.sha256(code).hexdigest()]
        for (name, results, code), types, workloads in ordered
    ]
    lines = [json.dumps(head, separators=(",", ":")).encode(), b"".join(each.compiled.code for each in ordered)]
    (folder / KERNELS_FILE).write_bytes(b"\n".join(lines))


def serialize_types(types: ArgumentTypes) -> list[Any]:
    """Return the argument types with each class replaced by its "module:name" string, for the kernels file."""
    return [f"{kind.__module__}:{kind.__qualname__}" if isinstance(kind, type) else kind for kind in types]
