"""A pytest plugin that appends each test's result to a file, and leaves out the tests that the file has as passed.

`.ci/release.py` uses it to resume a stopped run. Each line is a JSON object with `commit`, `test`, `outcome` and
`seconds`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

OUTCOMES = ("passed", "skipped", "failed")
"""A test's outcome is the last of these that its set-up, call or tear-down had."""


def read_journal(file: Path) -> Iterator[dict[str, Any]]:
    """Yield the entries of a journal, without a line that a killed run has left unfinished."""
    for line in file.read_text("utf-8").splitlines() if file.exists() else ():
        with suppress(ValueError):
            yield json.loads(line)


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
                    self.append(test=report.nodeid, outcome=outcome, seconds=sum(each.duration for each in reports))

    def append(self, **entry: Any) -> None:
        with self.file.open("a", encoding="utf-8") as file:
            file.write("\n" + json.dumps({"commit": self.commit, **entry}))
