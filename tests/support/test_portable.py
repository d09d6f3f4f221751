"""Tests that the main commands run without the functions that macOS and Windows lack.

A `sitecustomize` module removes these functions; no test runs on the real systems.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from precede.checker.support import portable

COMMON_PATCH = """
import os, signal, sys, subprocess
def remove(module, names):
    for name in names.split():
        vars(module).pop(name, None)
remove(os, "sched_getaffinity sched_setaffinity")
remove(signal, "sigwaitinfo sigtimedwait")
"""
"""The code that removes the functions that both systems lack."""
SYSTEM_PATCHES = {
    "macOS": """
import resource
def refuse(*arguments):
    raise ValueError("current limit exceeds maximum limit")
resource.setrlimit = refuse
""",
    "Windows": """
import psutil  # first: only its implementation for Linux needs `resource`
sys.modules["resource"] = sys.modules["fcntl"] = None
remove(os, "fork register_at_fork killpg setsid pread wait4")
remove(signal, "SIGHUP SIGALRM SIGUSR1 SIGCHLD SIGBUS SIGSYS SIGTRAP setitimer alarm pthread_sigmask")
""",
}
"""For each system, the code that imitates its further limitations."""
ROOT = Path(__file__).parents[2]
LOG = ROOT / "tests/data/simple-reliable-broadcast.log"
COMMANDS = [
    (["check", "ks", "--time-limit", "600"], "holds for all runs"),
    (["check", "rst", "--sends", "2", "--fingerprints"], "484 distinct global states"),
    (["check", "mine.py:Mine", "--trace", "run.json"], "violated: CausalOrder"),
    (["audit", LOG], "no violation in the 16 deliveries"),
]
"""Pairs of a command's arguments and a text that its output must contain."""
SLOW_COMMANDS = [
    (["demo"], "precede-demo.html"),
    (["claims", "RST", "--quick", "--check"], " 0 differences"),
    (["bench", "rst", "--sends", "2..2", "--engine", "states"], "484"),
    (["prove", "C-KS-T4"], "proved"),
]


@pytest.mark.slow("macOS-quick")
@pytest.mark.parametrize(
    "commands", [COMMANDS, pytest.param(SLOW_COMMANDS, marks=pytest.mark.slow)], ids=["quick", "more"]
)
@pytest.mark.parametrize("system", SYSTEM_PATCHES)
def test_the_main_commands_run(system, commands, tmp_path):
    (tmp_path / "sitecustomize.py").write_text(COMMON_PATCH + SYSTEM_PATCHES[system])
    (tmp_path / "mine.py").write_text(
        "from precede.models.null import Null\nclass Mine(Null):\n    claims = ('CausalOrder',)\n"
    )
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    for words, expected in commands:
        command = [sys.executable, "-m", "precede", *words]
        ended = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
        assert expected in ended.stdout and "Error" not in ended.stderr, (words, ended.stdout, ended.stderr)


def test_the_runtime_is_imported_without_the_modules_that_windows_lacks():
    program = COMMON_PATCH + SYSTEM_PATCHES["Windows"] + "from precede.runtime import connect"
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    assert (ended.returncode, ended.stderr) == (0, "")


def test_memory_is_measured_without_the_proc_folder(monkeypatch, tmp_path):
    with_it = portable.current_memory()
    monkeypatch.setattr(portable, "Path", lambda name: tmp_path / "missing")
    assert portable.current_memory() == pytest.approx(with_it, rel=0.25)
