"""A pytest plugin that appends each test's result to a file, and leaves out the tests that the file has as passed.

`.ci/release.py` uses it to resume a stopped run. Each line is a JSON object with `commit`, `test`, `outcome` and
`seconds`. If a file of the commit is edited, the run stops, and keeps only the results from before the edit.
"""

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

OUTCOMES = ("passed", "skipped", "failed")
"""A test's outcome is the last of these that its set-up, call or tear-down had."""
SECONDS_BETWEEN_WRITES = 1.0
"""Before each write, all files are looked at. That takes longer than most tests."""


def read_journal(file: Path) -> Iterator[dict[str, Any]]:
    """Yield the entries of a journal, without a line that a killed run has left unfinished."""
    for line in file.read_text("utf-8").splitlines() if file.exists() else ():
        with suppress(ValueError):
            yield json.loads(line)


def append_entry(file: Path, **entry: Any) -> None:
    """Append one result to a journal."""
    with file.open("a", encoding="utf-8") as opened:
        opened.write("\n" + json.dumps(entry))


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add --journal and --journal-commit."""
    parser.addoption("--journal", type=Path, metavar="FILE", help="record results here, and resume from them")
    parser.addoption("--journal-commit", metavar="COMMIT", help="the commit that is tested")


def pytest_configure(config: pytest.Config) -> None:
    """Open the journal."""
    config.pluginmanager.register(Journal(config))


class Journal:
    """The hooks. With xdist, only the controlling process writes results."""

    def __init__(self, config: pytest.Config) -> None:
        self.file, self.commit = config.getoption("--journal"), config.getoption("--journal-commit")
        self.worker = getattr(config, "workerinput", None)
        self.reports: dict[str, list[pytest.TestReport]] = {}
        if self.worker is None:
            outcomes = {entry["test"]: entry["outcome"] for entry in read_journal(self.file)}
            self.passed = {test for test, outcome in outcomes.items() if outcome == "passed"}
            names = subprocess.check_output(["git", "ls-files", "-z"], text=True).split("\0")[:-1]
            self.edit_times = {file: _read_edit_time(file) for file in map(Path.cwd().joinpath, names)}
            self.unwritten: list[dict[str, Any]] = []
            self.next_write = 0.0
        else:  # a worker that replaces a crashed one must collect the same tests, although the file has grown
            self.passed = set(self.worker["passed"])

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["passed"] = sorted(self.passed)

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in self.passed])
        items[:] = [item for item in items if item.nodeid not in self.passed]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if self.worker is None:
            self.reports.setdefault(report.nodeid, []).append(report)
            if report.when not in ("setup", "call"):  # the tear-down, or the crash of a worker
                reports = self.reports.pop(report.nodeid)
                outcome = max((each.outcome for each in reports), key=OUTCOMES.index)
                is_interrupted = outcome == "passed" and all(each.when != "call" for each in reports)
                if not is_interrupted:
                    seconds = sum(each.duration for each in reports)
                    self.unwritten.append({"test": report.nodeid, "outcome": outcome, "seconds": seconds})
                if outcome == "failed" or time.monotonic() >= self.next_write:
                    self.write()

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self) -> None:
        if self.worker is None and self.unwritten:
            self.write()

    def write(self) -> None:
        """Write the newest results, or drop them and stop pytest if a file has been edited."""
        entries, self.unwritten = self.unwritten, []
        if edited := [file for file, before in self.edit_times.items() if _read_edit_time(file) != before]:
            pytest.exit(f"{edited[0]} was edited during the run", pytest.ExitCode.INTERRUPTED)
        for entry in entries:
            append_entry(self.file, commit=self.commit, **entry)
        self.next_write = time.monotonic() + SECONDS_BETWEEN_WRITES


def _read_edit_time(file: Path) -> int | None:
    with suppress(OSError):
        return file.stat().st_mtime_ns
    return None
