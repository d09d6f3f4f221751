"""Operating-system services (processors, memory, locks, pipes), with fallbacks for macOS, Windows and browsers."""

import math
import mmap
import os
import select
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import cache
from pathlib import Path

from .errors import EnvironmentProblem

IN_BROWSER = sys.platform == "emscripten"
"""Whether this is Pyodide, the playground's Python. It has no processes, threads, timers or compiler."""
BROWSER_MEMORY = 2**31
"""The bytes that precede may use there: Python has 32 bits, and NumPy's sizes are signed."""


def refuse_in_browser(need: str) -> None:
    """Raise EnvironmentProblem in a browser, because the command has this `need`, such as "Java"."""
    if IN_BROWSER:
        raise EnvironmentProblem(describe_browser_limit(need))


def describe_browser_limit(need: str) -> str:
    """Return the line for a command that cannot work in a browser."""
    return f"this command needs {need}, which a browser does not have: install precede, and run it in a terminal"


def cpu_count() -> int:
    """Return the number of processors that this process may use, given its affinity and its container's quota."""
    if IN_BROWSER:
        return 1
    count = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(count, cpu_quota() or count)


@cache
def cpu_quota(root: Path = Path("/sys/fs/cgroup"), membership: Path = Path("/proc/self/cgroup")) -> int | None:
    """Return the smallest CPU quota of this process's cgroups (version 1 or 2) in whole processors; None if none."""
    quotas = []
    with suppress(OSError, ValueError):
        for line in membership.read_text().splitlines():
            # A line is "id:controllers:path". Version 2 has no controllers there, and quota and period in one file.
            _, controllers, path = line.split(":", 2)
            if controllers and "cpu" not in controllers.split(","):
                continue
            names = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if controllers else ("cpu.max",)
            group = Path(path.lstrip("/"))
            for folder in (group, *group.parents):
                with suppress(OSError, ValueError):  # no such file, or the quota is "max"
                    words = " ".join((root / controllers / folder / name).read_text() for name in names).split()
                    quota, period = map(int, words)
                    quotas.append(math.ceil(quota / period))
    return min((quota for quota in quotas if quota > 0), default=None)


_workers: ContextVar[int | None] = ContextVar("workers", default=None)


def worker_count() -> int:
    """Return how many processes or threads may work at once: as set by `use_workers`, or else `cpu_count()`."""
    return _workers.get() or cpu_count()


@contextmanager
def use_workers(count: int | None) -> Iterator[None]:
    """Set `worker_count` for everything that this thread does within the context. None changes nothing."""
    token = _workers.set(count or _workers.get())
    try:
        yield
    finally:
        _workers.reset(token)


def user_cache() -> Path | None:
    """Return the path of precede's folder in the user's cache; None for a user without a home."""
    try:
        return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "precede"
    except RuntimeError:
        return None


def find_cache_folder(name: str) -> Path | None:
    """Return the path of a folder in PRECEDE_CACHE_DIR, or else in `user_cache`; None for a user without a home."""
    chosen = os.environ.get("PRECEDE_CACHE_DIR")
    cache = Path(os.path.expanduser(chosen)) if chosen else user_cache()
    return cache and cache.absolute() / name


def can_fork() -> bool:
    """Return whether forking is safe now: the system has `fork`, and no other thread could hold a lock.

    macOS has `fork`, but its system libraries start threads that Python does not see.
    """
    return hasattr(os, "fork") and sys.platform not in ("darwin", "emscripten") and threading.active_count() == 1


def hold_while_forking(lock: threading.RLock) -> None:
    """Acquire a lock around every `fork`, so that no child inherits it from a thread that the child lacks."""
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=lock.acquire, after_in_parent=lock.release, after_in_child=lock.release)


def limit_memory(max_bytes: int) -> None:
    """Limit the address space of this process, if the system allows it."""
    with suppress(ImportError, ValueError, OSError):
        import resource

        resource.setrlimit(resource.RLIMIT_AS, (max_bytes, max_bytes))


def reuse_freed_memory() -> None:
    """Let glibc keep freed blocks of up to 32 MiB: Z3 frees some after each query, and NumPy after each step."""
    if sys.platform == "linux":
        import ctypes

        # The numbers of M_TRIM_THRESHOLD and M_MMAP_THRESHOLD in malloc.h.
        trim_threshold, mmap_threshold = -1, -3
        with suppress(AttributeError, OSError):
            set_option = ctypes.CDLL(None).mallopt
            set_option(mmap_threshold, 32 * 2**20)
            set_option(trim_threshold, 256 * 2**20)


def peak_memory() -> int:
    """Return the peak resident size of this process so far, in bytes."""
    try:
        import resource
    except ImportError:
        if sys.platform == "win32":
            import psutil

            return int(psutil.Process().memory_info().peak_wset)
        return current_memory()
    return max_rss_to_bytes(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)


def current_memory(process: int | None = None) -> int:
    """Return the resident size in bytes of the process with this id (default: this one); 0 if it has ended."""
    if IN_BROWSER:
        import pyodide_js

        return int(pyodide_js._module.HEAPU8.length)  # WebAssembly's memory, which never shrinks
    with suppress(OSError, ValueError, IndexError):
        _, resident_pages, *_ = Path(f"/proc/{process or 'self'}/statm").read_text().split()
        return int(resident_pages) * mmap.PAGESIZE
    import psutil

    try:
        return int(psutil.Process(process).memory_info().rss)
    except psutil.Error:
        return 0


def processor_seconds() -> float:
    """Return the processor time of this process and all its descendants, such as workers and programs."""
    if IN_BROWSER:
        return thread_seconds()
    import psutil

    this, total = psutil.Process(), 0.0
    for process in (this, *this.children(recursive=True)):
        with suppress(psutil.Error):  # it has just ended
            times = process.cpu_times()
            total += times.user + times.system + times.children_user + times.children_system
    return total


def thread_seconds() -> float:
    """Return the processor time of this thread. A browser tells only the real time."""
    return time.monotonic() if IN_BROWSER else time.thread_time()


def release_memory() -> None:
    """Return freed memory to the system, so that `current_memory` no longer counts it. Only glibc needs this."""
    import ctypes

    with suppress(OSError, AttributeError, TypeError):
        ctypes.CDLL(None).malloc_trim(0)


def own_memory(process: int) -> int:
    """Return the bytes that a process adds to the memory in use. On Linux, a page shared by k processes counts 1/k."""
    with suppress(OSError, ValueError, IndexError):
        _, _, after_label = Path(f"/proc/{process}/smaps_rollup").read_text().partition("\nPss:")
        kibibytes, *_ = after_label.split()
        return int(kibibytes) * 1024
    return current_memory(process)


def die_with_parent(parent: int) -> None:
    """End this process when its parent, which has the id `parent`, is killed.

    On Linux it also ends with the parent's thread that started it, so that thread must outlive it.
    """
    import ctypes

    set_parent_death_signal = 1  # PR_SET_PDEATHSIG; `prctl` returns 0 on success
    with suppress(OSError, AttributeError):
        if sys.platform == "linux" and not ctypes.CDLL(None).prctl(set_parent_death_signal, int(signal.SIGKILL)):
            if os.getppid() != parent:  # it has ended before the request
                os.kill(os.getpid(), signal.SIGKILL)
            return
    import psutil

    def watch() -> None:
        with suppress(psutil.NoSuchProcess):
            psutil.Process(parent).wait()
        os._exit(1)

    threading.Thread(target=watch, daemon=True).start()


def free_memory(cgroup: Path = Path("/sys/fs/cgroup")) -> int:
    """Return the bytes that this process can still allocate without swapping or exceeding its container's limit."""
    if IN_BROWSER:
        return max(0, BROWSER_MEMORY - current_memory())
    import psutil

    free = int(psutil.virtual_memory().available)
    for name in ("memory.max", "memory/memory.limit_in_bytes"):
        with suppress(OSError, ValueError):
            free = min(free, int((cgroup / name).read_text()) - current_memory())
    return max(0, free)


def max_rss_to_bytes(max_rss: int) -> int:
    """Convert `ru_maxrss`, which macOS gives in bytes and other systems in KiB."""
    return max_rss if sys.platform == "darwin" else max_rss * 1024


def lock_file(descriptor: int) -> None:
    """Lock an open file until it is closed. Raises BlockingIOError at once if another process holds the lock."""
    if sys.platform == "win32":
        import msvcrt

        try:
            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        except PermissionError as error:
            raise BlockingIOError(*error.args) from None
    else:
        with suppress(ImportError):  # a system with neither kind of lock cannot keep a second writer out
            import fcntl

            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)


def wait_for_pipes(reading: list[int], writing: list[int], seconds: float) -> None:
    """Wait until one of the pipes is ready, at most `seconds`. Windows cannot wait for pipes, and pauses briefly."""
    if not hasattr(select, "poll"):
        time.sleep(0.0002)
        return
    pipes = select.poll()
    for pipe in (*reading, *writing):
        pipes.register(pipe, select.POLLIN if pipe in reading else select.POLLOUT)
    pipes.poll(seconds * 1000)
