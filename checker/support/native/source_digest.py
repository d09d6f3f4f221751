"""The digest under which the native code of a kernel (a compiled Python function) is cached.

It covers all that the code depends on: the source files of the kernel and of the kernels that it calls, the constants
that they use, the types of the arguments, the compiler, and the kind of system. Whole files are hashed, so an edited
comment also causes a compilation; in return no change can be overlooked.
"""

import hashlib
from functools import cache
from pathlib import Path
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any

import numpy as np

from .llvm_backend import describe_target
from .runtime import DATA_OFFSET, ArgumentTypes, Kernel, KernelDispatch

_COMPILER_FILES = ("compiler.py", "translator.py", "ir_builder.py", "llvm_backend.py", "runtime.py")


def build_symbol_name(kernel: Kernel, types: ArgumentTypes) -> str:
    """Return the name of a kernel's native code for these argument types. It ends with the digest."""
    total = hashlib.sha256(_digest_compiler())
    total.update(repr([describe_type(kind) for kind in types]).encode())
    classes = [kind for kind in types if isinstance(kind, type)]
    for each in sorted(_reachable_kernels(kernel, classes), key=lambda called: called.name):
        total.update(_digest_kernel(each))
    return f"{kernel.name}-{total.hexdigest()[:16]}"


def describe_type(kind: Any) -> Any:
    """Describe a class by its module, its name and any tuple fields. Return other values unchanged."""
    if not isinstance(kind, type):
        return kind
    return f"{kind.__module__}:{kind.__qualname__}:{','.join(getattr(kind, '_fields', ()))}"


@cache
def _digest_compiler() -> bytes:
    total = hashlib.sha256(f"{describe_target()} {DATA_OFFSET}".encode())
    for name in _COMPILER_FILES:
        total.update(Path(__file__).with_name(name).read_bytes())
    return total.digest()


def _reachable_kernels(kernel: Kernel, classes: list[type]) -> set[Kernel]:
    """Return a kernel and all kernels that it calls, directly or not, for arguments of these classes."""
    found, unvisited = {kernel}, [kernel]
    while unvisited:
        for _, value in referenced_values(unvisited.pop()):
            candidates = map(value.functions.get, classes) if isinstance(value, KernelDispatch) else [value]
            for callee in candidates:
                if isinstance(callee, Kernel) and callee not in found:
                    found.add(callee)
                    unvisited.append(callee)
    return found


@cache
def referenced_values(kernel: Kernel) -> list[tuple[str, Any]]:
    """Return the globals and closure variables that a kernel mentions, as (name, value) pairs.

    The digest and the compiler both use this one snapshot, so they agree even if a global changes later.
    """
    function = kernel.function
    code, namespace = function.__code__, function.__globals__
    global_values = [(name, namespace[name]) for name in sorted(code.co_names) if name in namespace]
    closure_values = [cell.cell_contents for cell in function.__closure__ or ()]
    return [*global_values, *zip(code.co_freevars, closure_values, strict=True)]


@cache
def _digest_kernel(kernel: Kernel) -> bytes:
    """Hash one kernel without those that it calls: its place, its options, its globals, and its file."""
    place = f"{kernel.name}:{kernel.function.__code__.co_firstlineno}"
    options = f"{kernel.inlined} {kernel.has_negative_indices}"
    values = [f"{name} = {_describe_value(value)}" for name, value in referenced_values(kernel)]
    return hashlib.sha256("\n".join([place, options, *values]).encode() + _digest_text(kernel.source)).digest()


@cache
def _digest_text(text: str) -> bytes:
    return hashlib.sha256(text.encode()).digest()


def _describe_value(value: Any) -> str:
    """Describe a value that a kernel refers to by a string that is the same in every process."""
    if isinstance(value, Kernel | KernelDispatch):
        return value.name
    if isinstance(value, ModuleType | FunctionType | BuiltinFunctionType):
        return value.__name__
    if isinstance(value, type):
        return str(describe_type(value))
    if value is None or isinstance(value, int | float | str | tuple | np.generic):
        return f"{type(value).__name__} {value!r}"
    return type(value).__qualname__  # a global that merely shares its name with an attribute
