"""Run a slice of the tests marked `sweep`, chosen by the commit, within a budget of wall time.

The seed fixes the order of the tests, so `--seed COMMIT` repeats a slice; how far it gets depends on the machine.
Each test has its own process. A test that the budget cuts off is reported as not run: it has neither passed nor failed.
Further arguments go to pytest's collection, such as a folder or `--ignore=FILE`. The exit code is 1 if a test failed.
"""

from __future__ import annotations

import argparse
import hashlib
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

import psutil

PYTEST = (sys.executable, "-m", "pytest", "-q", "-n", "0", "-m", "sweep", "-p", "no:cacheprovider")
ENVIRONMENT = {"PYTHONHASHSEED": "0", **os.environ}
"""A test's id must be the same in the process that collects it and in the one that runs it."""


def collect(arguments: list[str]) -> list[str]:
    """Return the ids of the sweep tests, or exit if pytest cannot collect any."""
    done = subprocess.run([*PYTEST, "--collect-only", *arguments], capture_output=True, text=True, env=ENVIRONMENT)
    if done.returncode:
        sys.exit(f"{done.stdout}{done.stderr}the sweep could not be collected")
    return [line for line in done.stdout.partition("\n\n")[0].splitlines() if "::" in line]


def shuffle(tests: list[str], seed: str) -> list[str]:
    """Order the tests by the seed. Test functions take turns, so one with hundreds of cases cannot fill a slice."""

    def rank(name: str) -> bytes:
        return hashlib.sha256(f"{seed} {name}".encode()).digest()

    turns, keys = Counter[str](), {}
    for test in sorted(tests, key=rank):
        turns[function := test.partition("[")[0]] += 1
        keys[test] = turns[function], rank(function)
    return sorted(tests, key=keys.__getitem__)


def run_test(test: str, deadline: float, stop: threading.Event) -> tuple[str, str]:
    """Return passed, failed, skipped or cut off, and pytest's output. `deadline` is a `time.monotonic()`."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        log, report = Path(folder, "log"), Path(folder, "report.xml")
        with log.open("w") as output:
            process = subprocess.Popen(
                [*PYTEST, f"--junitxml={report}", f"--basetemp={folder}/tmp", test],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=ENVIRONMENT, start_new_session=True,
            )  # fmt: skip
        while process.poll() is None:
            if time.monotonic() >= deadline or stop.wait(0.05):
                kill_tree(process)
                return "cut off", ""
        if process.returncode or not report.exists():
            return "failed", log.read_text(errors="replace")
        return "passed" if ElementTree.parse(report).find(".//skipped") is None else "skipped", ""


def kill_tree(process: subprocess.Popen[bytes]) -> None:
    """End a test and all that it started, such as Java, also in other process groups."""
    children = psutil.Process(process.pid).children(recursive=True)
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    for child in children:
        with suppress(psutil.NoSuchProcess):
            child.kill()
    process.wait()


def current_commit() -> str:
    """Return the commit that is checked out; outside a repository, today's date."""
    try:
        return subprocess.check_output(["git", "rev-parse", "HEAD"], text=True, stderr=subprocess.DEVNULL)[:12]
    except (OSError, subprocess.CalledProcessError):
        return time.strftime("%Y-%m-%d")


def main() -> int:
    """Run the slice, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--seed", default=current_commit(), help="default: the first 12 digits of the commit")
    parser.add_argument("--seconds", type=float, default=180, help="the whole budget (default: 180)")
    parser.add_argument("--test-seconds", type=float, default=75, help="the budget of one test (default: 75)")
    parser.add_argument("--jobs", type=int, default=2, help="tests at a time (default: 2)")
    options, selection = parser.parse_known_args()
    if min(options.seconds, options.test_seconds, options.jobs) <= 0:
        parser.error("budgets and --jobs must be positive")
    deadline, stop = time.monotonic() + options.seconds, threading.Event()
    tests = shuffle(collect(selection), options.seed)
    print(f"a slice of the sweep; repeat it with: python {shlex.join([*sys.argv, '--seed', options.seed])}", flush=True)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())

    def attempt(test: str) -> str:
        if (now := time.monotonic()) >= deadline or stop.is_set():
            return "not started"
        result, output = run_test(test, min(deadline, now + options.test_seconds), stop)
        print(f"{output}{'not run (cut off)' if result == 'cut off' else result}: {test}\n", end="", flush=True)
        return result

    with ThreadPoolExecutor(options.jobs) as pool:
        counts = Counter(pool.map(attempt, tests))
    print(
        f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped; "
        f"not run: {counts['cut off']} cut off, {counts['not started']} not started"
    )
    return 1 if counts["failed"] else 130 if stop.is_set() else 0


if __name__ == "__main__":
    sys.exit(main())
