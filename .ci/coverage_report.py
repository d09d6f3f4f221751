"""Measure the lines and branches of each package that the quick tests reach. Further arguments go to pytest.

A compiled kernel cannot be traced, so the tests first run with kernels as plain Python. Those that are then too slow,
or that need compiled kernels, run again with them; so do all commands that a test starts. The figures for kernels are
therefore lower bounds. The exit code is that of the last run of pytest.

This file is also the pytest plugin of the first run.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections import Counter, defaultdict
from collections.abc import Generator
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

import pytest

ROOT = Path(__file__).resolve().parents[1]
RESULTS = ROOT / "build" / "coverage"
"""The folder of `data_file` in pyproject.toml."""

LONGEST_TEST_SECONDS = 3
"""Processor time. With compiled kernels, a quick test takes less than a second."""


def pytest_configure() -> None:
    """Choose plain Python for the kernels of this process, but not of the commands that it starts."""
    with patch.dict(os.environ, PRECEDE_KERNELS="python"):
        import_module("precede.checker.support.native.kernels")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None]:
    """Fail a test that is too slow. The signal is repeated, since a test may catch the exception."""
    signal.signal(signal.SIGPROF, lambda *_: pytest.fail("too slow with kernels as plain Python", pytrace=False))
    signal.setitimer(signal.ITIMER_PROF, LONGEST_TEST_SECONDS, 1)
    try:
        return (yield)
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


pytest_runtest_setup = pytest_runtest_call


def run_coverage(*arguments: str) -> int:
    """Run a command of coverage.py, and return its exit code."""
    environment = os.environ | {"PYTHONPATH": str(ROOT / ".ci")}
    return subprocess.run([sys.executable, "-m", "coverage", *arguments], cwd=ROOT, env=environment).returncode


def format_table(files: dict[str, dict]) -> str:
    """Return a Markdown table with a row for each package, given the `files` of coverage.py's JSON report."""
    packages: dict[str, Counter[str]] = defaultdict(Counter)
    for name, file in sorted(files.items()):
        folders = Path(name).parent.parts
        counts = {key: value for key, value in file["summary"].items() if key.startswith(("num_", "covered_"))}
        packages["/".join(folders[: 2 if folders[0] == "checker" else 1])].update(counts)
    packages["all"] = sum(packages.values(), Counter[str]())
    rows = ["| package | statements | lines reached | branches taken |", "|---|--:|--:|--:|"]
    for package, counts in packages.items():
        if statements := counts["num_statements"]:
            branches = f"{counts['covered_branches'] / counts['num_branches']:.0%}" if counts["num_branches"] else ""
            rows.append(f"| {package} | {statements:,} | {counts['covered_lines'] / statements:.0%} | {branches} |")
    return "\n".join(rows)


def main(arguments: list[str]) -> int:
    """Run the tests, print the table, and return the exit code."""
    if {"-h", "--help"} & set(arguments):
        print(__doc__)
        return 0
    shutil.rmtree(RESULTS, ignore_errors=True)
    RESULTS.mkdir(parents=True)
    tests = ("run", "-m", "pytest", "-q", "-o", f"cache_dir={RESULTS / 'pytest'}", *arguments)
    code = run_coverage(*tests, "-p", Path(__file__).stem, "--tb=no", "-rN")
    if code == pytest.ExitCode.TESTS_FAILED:
        print("running those tests again, with compiled kernels", flush=True)
        code = run_coverage(*tests, "--last-failed")
    if code not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED):
        return code
    if run_coverage("combine", "--quiet") or run_coverage("json", "--quiet", "-o", str(RESULTS / "report.json")):
        return 1
    print(format_table(json.loads((RESULTS / "report.json").read_text("utf-8"))["files"]))
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
