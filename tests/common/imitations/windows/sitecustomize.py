"""Removes the functions and modules that Windows lacks. Put this folder on PYTHONPATH."""

import os
import signal
import subprocess  # noqa: F401
import sys

import psutil  # noqa: F401  # first: only its implementation for Linux needs `resource`

MISSING = {
    os: "sched_getaffinity sched_setaffinity fork register_at_fork killpg setsid pread wait4",
    signal: "SIGHUP SIGALRM SIGVTALRM SIGUSR1 SIGCHLD SIGBUS SIGSYS SIGTRAP "
    "setitimer getitimer alarm pthread_sigmask sigwaitinfo sigtimedwait",
}

sys.modules["resource"] = sys.modules["fcntl"] = None
for module, names in MISSING.items():
    for name in names.split():
        vars(module).pop(name, None)
