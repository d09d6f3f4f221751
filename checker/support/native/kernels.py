"""The `@kernel` and `@inlined` decorators, and the choice of how a kernel runs.

`compiler` compiles a kernel at its first call, once for each combination of argument types, and later runs load the
code from `disk_cache`. With `PRECEDE_KERNELS=python`, and where LLVM does not work, kernels run as plain Python instead
(`python_mode`). So do those of a small search, which would end before they are compiled (`avoid_compiling`).
"""

import os
import sys
import time
from array import array
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from importlib.util import find_spec
from typing import Any, cast

from ..clock import pause_time_limit
from ..errors import EnvironmentProblem, UsageError
from ..hooks import notice_handlers, notify
from ..portable import IN_BROWSER
from .arrays import Parameters, Returned, TypedKernel
from .disk_cache import KernelCache, list_cache_folders
from .llvm_backend import LoadedKernel, start_llvm
from .runtime import ArgumentTypes, CompiledKernel, Entry, Kernel, KernelDispatch, LLVMFailure, flat, prefetch
from .source_digest import build_symbol_name

__all__ = [
    "KernelDispatch",
    "avoid_compiling",
    "compilation_notes",
    "flat",
    "inlined",
    "kernel",
    "list_cached_kernels",
    "prefetch",
    "require_cache_folder",
    "runs_natively",
    "try_llvm",
]
"""With the type aliases of `arrays`, this is all that other packages import from this one."""

BOUNDS_CHECKS = os.environ.get("PRECEDE_BOUNDS_CHECKS", "") not in ("", "0")
"""Whether kernels bypass our compiler, and run through `numba.njit` with bounds checks (`bounds_checks`)."""

MODE = os.environ.get("PRECEDE_KERNELS") or ("python" if IN_BROWSER else "native")
"""How kernels run: "native" or "python"."""

CACHE = KernelCache(list_cache_folders())

COMPILING_MESSAGE = "compiling kernels: this takes a few seconds, and happens once for each kernel"

NOT_CACHED_NOTE = (
    "compiled kernels are not kept, so every run compiles them anew: no cache folder can be written "
    "(PRECEDE_CACHE_DIR names one)"
)

_compiled_here: list[str] = []
"""The kernels that this process had to compile."""

_llvm_failure: LLVMFailure | None = None
"""Set once LLVM has failed in this process. It is not tried again."""


class _Interpretation:
    """The use of plain Python for kernels that have yet to be compiled."""

    is_wanted: bool | None = None
    """None outside of `avoid_compiling`."""
    seconds_left = 0.5
    """For this whole process. Compiling the kernels of one search takes about five times as long."""


@contextmanager
def avoid_compiling(is_small: bool) -> Iterator[None]:
    """If a job `is_small`, begin with plain Python for kernels that are not cached. The outermost block decides."""
    if _Interpretation.is_wanted is not None:
        # Leave the flag to the block that set it. This one may be in another thread, and end later.
        yield
        return
    try:
        _Interpretation.is_wanted = is_small
        yield
    finally:
        _Interpretation.is_wanted = None


def kernel(function: Callable[Parameters, Returned]) -> TypedKernel[Parameters, Returned]:
    """Decorate `function` to run as native code, without the interpreter lock. It must not allocate or return arrays,
    nor raise; it returns numbers, or nothing. `translator` says which part of Python it may use."""
    return cast("TypedKernel[Parameters, Returned]", _wrap(function, inline=False))


def inlined(function: Callable[Parameters, Returned]) -> TypedKernel[Parameters, Returned]:
    """Like `kernel`, but inline the function into its callers, however large it is."""
    return cast("TypedKernel[Parameters, Returned]", _wrap(function, inline=True))


def runs_natively() -> bool:
    """Return whether kernels are compiled, as far as is known before the next call."""
    return MODE == "native" and _llvm_failure is None


def try_llvm() -> bool:
    """Return whether LLVM works in this process, or is not wanted."""
    try:
        if MODE == "native":
            start_llvm()
    except LLVMFailure:
        return False
    return True


def compilation_notes() -> tuple[str, ...]:
    """Return a note for the result if this process compiled kernels and could not cache them."""
    return (NOT_CACHED_NOTE,) if _compiled_here and not CACHE.is_writable else ()


def list_cached_kernels() -> frozenset[str]:
    """Return the file names of the kernels that any process has compiled and cached so far."""
    return CACHE.list_files()


def require_cache_folder() -> str:
    """Return the folder that receives compiled kernels. Raises EnvironmentProblem if none would be stored."""
    if MODE == "python" or BOUNDS_CHECKS:
        raise EnvironmentProblem("no kernels are cached while PRECEDE_KERNELS=python or PRECEDE_BOUNDS_CHECKS is set")
    if _llvm_failure is not None:
        raise EnvironmentProblem(f"kernels cannot be compiled, because LLVM does not work: {_llvm_failure}")
    if not CACHE.is_writable:
        tried = " or ".join(str(folder.parent) for folder in CACHE.folders)
        raise EnvironmentProblem(f"cannot write to {tried}: set PRECEDE_CACHE_DIR to a writable folder")
    return str(CACHE.writable_folder)


def _wrap(function: Callable[..., Any], *, inline: bool) -> Kernel:
    if BOUNDS_CHECKS:
        if find_spec("numba") is None:
            raise EnvironmentProblem("PRECEDE_BOUNDS_CHECKS needs Numba: pip install numba")
        from .bounds_checks import CheckedKernel

        return CheckedKernel(function, inline, _provide_entry)
    return Kernel(function, inline, _provide_entry)


def _provide_entry(kernel: Kernel, arguments: tuple[Any, ...], types: ArgumentTypes) -> Entry:
    """Return what runs a kernel for arguments of these types: its native code, or else the Python function."""
    global _llvm_failure
    if MODE not in ("native", "python"):
        raise UsageError(f"PRECEDE_KERNELS={MODE}: write native or python")
    if MODE == "native" and _llvm_failure is None:
        try:
            with pause_time_limit("the start of LLVM"):  # on a slow disk, it would outlast a short limit
                start_llvm()
            name = build_symbol_name(kernel, types)
            compiled = CACHE.load(name)
            if compiled is None and _may_interpret():
                return partial(_interpret, kernel, types)
            return LoadedKernel(compiled or _compile_and_cache(kernel, arguments, name))
        except LLVMFailure as failure:
            _llvm_failure = failure
            _warn(f"LLVM does not work ({failure}), so kernels run as plain Python: the same results, but slower")
    from .python_mode import make_python_entry

    return make_python_entry(kernel)


def _may_interpret() -> bool:
    return bool(_Interpretation.is_wanted) and _Interpretation.seconds_left > 0


def _interpret(kernel: Kernel, types: ArgumentTypes, arguments: tuple[Any, ...], words: array[int]) -> Any:
    """Run a kernel as plain Python, or replace this entry by native code if the time for that is over."""
    from .python_mode import make_python_entry

    if not _may_interpret():
        kernel.entries.pop(types, None)
        return kernel(*arguments)
    started = time.thread_time()
    try:
        with pause_time_limit("a kernel that runs as Python"):  # native code would take next to no time
            return make_python_entry(kernel)(arguments, words)
    finally:
        _Interpretation.seconds_left -= time.thread_time() - started


def _compile_and_cache(kernel: Kernel, arguments: tuple[Any, ...], name: str) -> CompiledKernel:
    with pause_time_limit("the compilation of a kernel"):
        from . import compiler

        # Say once why this run is slower. A script gets the same output from its first run as from later ones, so the
        # usual case is announced only on a terminal.
        if not _compiled_here and not CACHE.is_writable:
            _warn(NOT_CACHED_NOTE)
        elif not _compiled_here and sys.stderr is not None and sys.stderr.isatty():
            notify(f"precede: {COMPILING_MESSAGE}")
        _compiled_here.append(name)
        compiled = compiler.compiled(kernel, arguments, name)
        CACHE.save(compiled)
    return compiled


def _warn(message: str) -> None:
    """Show one line on the command line, or else through `logging`."""
    import logging

    show = notify if notice_handlers else logging.getLogger("precede").warning
    show(f"precede: {message}")
