"""The `@kernel` and `@inlined` decorators, and the on-disk cache of the native code that they produce.

A *kernel* is a Python function that runs as native code. The package ships the code of all kernels (`prebuilt`). On
another platform, or after a change of the sources (`source_digest`), `compiler` compiles a kernel at its first call,
once for each combination of argument types. Later runs load the cached file (`runtime`). Each version of LLVM and each
processor has its own cache folder.
"""

from __future__ import annotations

import hashlib
import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Any, cast

import llvmlite

from ..clock import pause_time_limit
from ..errors import EnvironmentProblem
from ..hooks import notice_handlers, notify
from ..portable import user_cache
from .arrays import Parameters, Returned, TypedKernel
from .prebuilt import is_supported_platform, read_prebuilt
from .runtime import (
    ArgumentTypes,
    CompiledKernel,
    Kernel,
    KernelDispatch,
    LoadedKernel,
    describe_target,
    flat,
    load_kernel,
    prefetch,
    save_kernel,
)
from .source_digest import build_symbol_name

__all__ = ["KernelDispatch", "compilation_notes", "flat", "inlined", "kernel", "list_cached_kernels", "prefetch"]
"""The whole interface of the native loader. Only the builder of the packaged kernels imports its other modules."""

BOUNDS_CHECKS = os.environ.get("PRECEDE_BOUNDS_CHECKS", "") not in ("", "0")
"""Whether kernels bypass the loader and run through `numba.njit` with bounds checks (`bounds_checks`)."""

USE_PREBUILT = os.environ.get("PRECEDE_PREBUILT") != "0"
"""False if the package's kernels are to be ignored, as on a platform for which there are none."""

MIN_FREE_BYTES = 4 << 20
"""Free bytes required in a new cache folder; all kernels together need less."""

SUFFIX = ".kernel"

MAX_OLD_CACHES = 4
"""How many other cache folders may remain beside the current one."""

COMPILING_MESSAGE = "compiling kernels for this computer: this takes a few seconds, and happens once for each kernel"

NOT_CACHED_NOTE = (
    "compiled kernels are not kept, so every run compiles them anew: no cache folder can be written "
    "(NUMBA_CACHE_DIR names one)"
)


def _platform_digest() -> str:
    """Return a digest that identifies the compiler and the processor."""
    return hashlib.sha256(f"{llvmlite.__version__} {describe_target()}".encode()).hexdigest()[:16]


def _is_writable(folder: Path) -> bool:
    """Return whether files can be written in `folder`, creating it if necessary."""
    try:
        new = not folder.is_dir()
        folder.mkdir(parents=True, exist_ok=True)
        probe = folder / f".probe-{os.getpid()}"
        try:
            probe.write_bytes(bytes(MIN_FREE_BYTES if new else 1))
        finally:
            probe.unlink(missing_ok=True)
    except OSError:
        return False
    return True


def _find_cache_folder() -> Path | None:
    """Return the first writable cache folder (NUMBA_CACHE_DIR, beside the sources, user's cache), or None."""
    own = os.environ.get("NUMBA_CACHE_DIR")
    places = [Path(own).absolute()] if own else [Path(__file__).parent / "__pycache__", user_cache()]
    return next(filter(_is_writable, (place / f"kernels-{_platform_digest()}" for place in places if place)), None)


def _prune_old_caches(folder: Path) -> None:
    """Remove old cache folders beside `folder`. The newest few stay, since other installations may use them."""
    others = [path for path in folder.parent.glob("kernels-*") if path != folder]
    with suppress(OSError):  # another process may do the same
        for old in sorted(others, key=os.path.getmtime)[:-MAX_OLD_CACHES]:
            shutil.rmtree(old, ignore_errors=True)


_compiled_here: list[str] = []
"""The kernels that this process had to compile."""

CACHE = _find_cache_folder()
if CACHE is not None:
    _prune_old_caches(CACHE)


def compilation_notes() -> tuple[str, ...]:
    """Return a note for the result if this process compiled kernels and could not cache them."""
    return (NOT_CACHED_NOTE,) if CACHE is None and _compiled_here else ()


def list_cached_kernels() -> frozenset[str]:
    """Return the file names of the kernels that any process has compiled and cached so far."""
    return frozenset(file.name for file in CACHE.glob(f"*{SUFFIX}")) if CACHE is not None else frozenset()


def kernel(function: Callable[Parameters, Returned]) -> TypedKernel[Parameters, Returned]:
    """Decorate `function` to run as native code, without the interpreter lock. It must not allocate or return arrays,
    nor raise; it returns numbers, or nothing. `translator` says which part of Python it may use."""
    return cast("TypedKernel[Parameters, Returned]", _wrap(function, inline=False))


def inlined(function: Callable[Parameters, Returned]) -> TypedKernel[Parameters, Returned]:
    """Like `kernel`, but inline the function into its callers, however large it is."""
    return cast("TypedKernel[Parameters, Returned]", _wrap(function, inline=True))


def _wrap(function: Callable[..., Any], *, inline: bool) -> Kernel:
    if BOUNDS_CHECKS:
        if find_spec("numba") is None:
            raise EnvironmentProblem("PRECEDE_BOUNDS_CHECKS needs Numba: pip install numba")
        from .bounds_checks import CheckedKernel

        return CheckedKernel(function, inline, _load_or_compile)
    return Kernel(function, inline, _load_or_compile)


def find_native_code(kernel: Kernel, name: str) -> CompiledKernel | None:
    """Return a kernel's native code from the package or the cache folder; None if there is none."""
    folder = Path(kernel.function.__code__.co_filename).parent
    if USE_PREBUILT and is_supported_platform() and (found := read_prebuilt(folder).get(name)):
        return found.compiled
    return load_kernel(CACHE / f"{name}{SUFFIX}") if CACHE is not None else None


def _load_or_compile(kernel: Kernel, arguments: tuple[Any, ...], argument_types: ArgumentTypes) -> LoadedKernel:
    """Load the native code of a kernel, compiling it first if necessary."""
    name = build_symbol_name(kernel, argument_types)
    code = find_native_code(kernel, name)
    if code is None:
        if not _compiled_here:
            _announce_compilation()
        _compiled_here.append(name)
        with pause_time_limit("the compilation of a kernel"):
            if CACHE is not None:
                from .parallel_compiler import compile_ahead

                compile_ahead(kernel, argument_types, CACHE, find_native_code, _compile_and_cache)
            code = find_native_code(kernel, name) or _compile_and_cache(kernel, arguments, name)
    return LoadedKernel(code)


def _announce_compilation() -> None:
    """Tell the user why this run is slower: on the command line, or else through `logging`."""
    import logging

    show = notify if notice_handlers else logging.getLogger("precede").warning
    show(f"precede: {COMPILING_MESSAGE if CACHE is not None else NOT_CACHED_NOTE}")


def _compile_and_cache(kernel: Kernel, arguments: tuple[Any, ...], name: str) -> CompiledKernel:
    from . import compiler

    compiled = compiler.compiled(kernel, arguments, name)
    if CACHE is not None:
        save_kernel(CACHE / f"{name}{SUFFIX}", compiled)
    return compiled
