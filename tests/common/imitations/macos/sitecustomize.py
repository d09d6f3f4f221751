"""Imitates macOS on Linux. Put this folder on PYTHONPATH.

Only precede and its tests see `sys.platform == "darwin"`, and no /proc, /sys or /dev/full. Libraries work as on Linux.
"""

import fcntl
import os
import resource
import select
import signal
import sys
import types

MISSING = {
    os: "sched_getaffinity sched_setaffinity pidfd_open memfd_create pipe2 fdatasync posix_fallocate eventfd waitid",
    signal: "sigwaitinfo sigtimedwait",
    select: "epoll",
    fcntl: "F_SETPIPE_SZ F_GETPIPE_SZ",
}
MISSING_PATHS = ("/proc/", "/sys/", "/dev/full")
OPEN_FILES_IN_TERMINAL = 256


def is_ours(frame):
    name = frame.f_globals.get("__name__", "")
    return name.startswith(("precede.", "tests.")) or name.rpartition(".")[2].startswith("test_")


class System(types.ModuleType):
    def __new__(cls, *arguments):  # an import makes each module by type(sys)(name)
        return types.ModuleType(*arguments)

    def __getattr__(self, name):  # without it, Python specialises `sys.platform` and bypasses the property
        raise AttributeError(f"module 'sys' has no attribute {name!r}")

    @property
    def platform(self):
        return "darwin" if is_ours(sys._getframe(1)) else "linux"


def hide_paths(event, arguments):
    if event == "open" and str(arguments[0]).startswith(MISSING_PATHS):
        frame = sys._getframe(1)
        while frame.f_back and frame.f_globals.get("__name__", "").startswith("pathlib"):
            frame = frame.f_back
        if is_ours(frame):
            raise FileNotFoundError(2, "No such file or directory", arguments[0])


def count_in_bytes(usage):
    return resource.struct_rusage((*usage[:2], usage.ru_maxrss * 1024, *usage[3:]))


def wait4(*arguments, original=os.wait4):
    process, status, usage = original(*arguments)
    return process, status, count_in_bytes(usage)


def getrusage(who, original=resource.getrusage):
    return count_in_bytes(original(who))


def setrlimit(kind, limits, original=resource.setrlimit):
    if kind == resource.RLIMIT_AS:
        raise ValueError("current limit exceeds maximum limit")
    original(kind, limits)


sys.__class__ = System
sys.addaudithook(hide_paths)
for module, names in MISSING.items():
    for name in names.split():
        vars(module).pop(name, None)
fcntl.F_FULLFSYNC = 51  # Linux refuses it, and precede then calls fsync
os.wait4, resource.getrusage, resource.setrlimit = wait4, getrusage, setrlimit
setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES_IN_TERMINAL, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
