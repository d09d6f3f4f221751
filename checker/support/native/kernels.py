"""The `@kernel` and `@inlined` decorators, and the on-disk cache of the native code that they produce.

A *kernel* is a Python function that runs as native code. Importing Numba takes longer than a small check, so the
package ships the code of all kernels (`prebuilt`). On another platform, or after a change of the sources
(`source_digest`), `compiler` compiles a kernel once for each combination of argument types. Later runs load the cached
file without Numba (`runtime`). Each compiler version and processor has its own cache folder.
"""

from __future__ import annotations

import hashlib
import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import llvmlite
import numpy as np

from ..clock import pause_time_limit
from ..hooks import notify
from ..portable import user_cache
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

MIN_FREE_BYTES = 16 << 20
"""Free bytes required in a new cache folder; all kernels together need less."""

SUFFIX = ".kernel"

MAX_OLD_CACHES = 4
"""How many other cache folders may remain beside the current one."""

COMPILING_MESSAGE = "precede: compiling {} kernels for this computer, once: this takes about {} s"

NOT_CACHED_NOTE = (
    "compiled kernels are not kept, so every run compiles them anew: no cache folder can be written "
    "(NUMBA_CACHE_DIR names one)"
)


def _platform_digest() -> str:
    """Return a digest that identifies the compiler and the processor."""
    versions = f"{llvmlite.__version__} {np.__version__} {_numba_install_time()} {describe_target()}"
    return hashlib.sha256(versions.encode()).hexdigest()[:16]


def _numba_install_time() -> int:
    """Return when Numba was installed. This stands in for its version, which would need an import."""
    found = find_spec("numba")
    return os.stat(found.origin).st_mtime_ns if found is not None and found.origin else 0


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
    places = [Path(own)] if own else [Path(__file__).parent / "__pycache__", user_cache()]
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


def kernel(function: Callable[..., Any]) -> Kernel:
    """Decorate `function` to run as native code, without the interpreter lock. It must not allocate or return arrays,
    nor raise; it returns integers and Booleans, or nothing."""
    return _wrap(function, inline=False)


def inlined(function: Callable[..., Any]) -> Kernel:
    """Like `kernel`, but inline the function into its callers; a call would pass every array of every table."""
    return _wrap(function, inline=True)


def _wrap(function: Callable[..., Any], *, inline: bool) -> Kernel:
    if BOUNDS_CHECKS:
        from .bounds_checks import CheckedKernel

        return CheckedKernel(function, inline, _load_or_compile)
    return Kernel(function, inline, _load_or_compile)


def find_native_code(kernel: Kernel, name: str) -> CompiledKernel | None:
    """Return a kernel's native code from the package or the cache folder; None if there is none."""
    folder = Path(kernel.function.__code__.co_filename).parent
    if is_supported_platform() and (found := read_prebuilt(folder).get(name)):
        return found.compiled
    return load_kernel(CACHE / f"{name}{SUFFIX}") if CACHE is not None else None


def _load_or_compile(kernel: Kernel, arguments: tuple[Any, ...], argument_types: ArgumentTypes) -> LoadedKernel:
    """Load the native code of a kernel, compiling it first if necessary."""
    name = build_symbol_name(kernel, argument_types)
    code = find_native_code(kernel, name)
    if code is None:
        with pause_time_limit("the compilation of a kernel"):
            if CACHE is not None:
                _compile_related(kernel)
            code = find_native_code(kernel, name) or _compile_and_cache(kernel, arguments, name)
        _compiled_here.append(name)
    return LoadedKernel(code)


def _compile_and_cache(kernel: Kernel, arguments: tuple[Any, ...], name: str) -> CompiledKernel:
    from . import compiler, prefetch_intrinsic  # noqa: F401 - imported late, because Numba loads slowly

    compiled = compiler.compiled(kernel, arguments, name)
    if CACHE is not None:
        save_kernel(CACHE / f"{name}{SUFFIX}", compiled)
    return compiled


def _compile_related(kernel: Kernel) -> None:
    """Compile all kernels that are used together with this one, and tell the user how long it will take."""
    from . import parallel_compiler

    kernels = parallel_compiler.find_related(kernel, find_native_code)
    if len(kernels) > 1:
        seconds = parallel_compiler.estimate_seconds(kernels)
        notify(COMPILING_MESSAGE.format(len(kernels), seconds))
        parallel_compiler.compile_ahead(kernels)
