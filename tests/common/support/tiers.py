"""A pytest plugin that selects and orders tests by recorded durations, and lets no test be skipped unnoticed."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Collection, Generator, Mapping
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
DURATIONS_FILE = ROOT / "tests" / "durations.txt"
"""Lines of seconds and the id of a test that has passed. `.ci/release.py --record` writes them."""

QUICK_SECONDS = 0.25
"""A test whose record is longer belongs to the sweep even without a mark.

Quicker tests are not recorded, and a test without a record counts as this long. So CI runs every new test.
"""

STALE_IDS = pytest.StashKey[list[str]]()
"""The ids in `DURATIONS_FILE` that name no test any more."""

ALLOWED_SKIPS = (
    "PRECEDE_HDFS_JARS is not set",
    "could not import 'hdfs_native'",
    "needs moto_server",
    "rabbitmq-server is not installed",
    "go is not installed",
    "no TeX",
    "no Graphviz",
    "needs micromamba",
    "needs Wine",
    "needs qemu",
    "needs Linux on x86-64",
    "this machine lets nobody mount",
    "no network namespaces can be made here",
    "this TLC has no POSTCONDITION",
    "has no wheel for this Python",
    "the memory of this Python cannot be read",
)
"""The reasons for which CI may skip a test. None is the absence of TLC, Z3, cvc5, SPIN, Node, Redis or the browser."""


def read_durations(file: Path = DURATIONS_FILE) -> dict[str, float]:
    """Return the recorded seconds by test id."""
    rows = (line.partition(" ") for line in file.read_text("utf-8").splitlines()) if file.exists() else ()
    return {test: float(seconds) for seconds, _, test in rows}


def write_durations(durations: Mapping[str, float], file: Path = DURATIONS_FILE) -> None:
    """Write the seconds of these tests in the order of their ids, except the quickest and ids with a local path."""
    tests = sorted(test for test in durations if durations[test] > QUICK_SECONDS and str(ROOT) not in test)
    file.write_text("".join(f"{durations[test]:.1f} {test}\n" for test in tests), "utf-8")


def fill_budget(durations: Mapping[str, float], budget_seconds: float) -> set[str]:
    """Return tests that take at most this long together, from as many test functions as possible.

    The k-th quickest case of a function counts as k times as long as it is, because each further case of the same
    function is less likely to find something new. Every test counts a little more than was recorded, for pytest's work.
    """
    ranks, priorities = Counter[str](), {}
    costs = {test: seconds + 0.05 for test, seconds in durations.items()}
    for test in sorted(costs, key=lambda test: (costs[test], test)):
        ranks[function := test.partition("[")[0]] += 1
        priorities[test] = ranks[function] * costs[test]
    chosen, total = set(), 0.0
    for test in sorted(priorities, key=priorities.__getitem__):
        if total + costs[test] <= budget_seconds:
            chosen.add(test)
            total += costs[test]
    return chosen


def find_stale_ids(recorded: Collection[str], collected: Collection[str], root: Path) -> list[str]:
    """Return the recorded ids that name no test: their file is gone, or was collected without them."""
    files = {test.partition("::")[0] for test in collected}
    missing = {test: test.partition("::")[0] for test in set(recorded) - set(collected)}
    return sorted(test for test, file in missing.items() if file in files or not (root / file).exists())


def note_stale_ids(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep the stale ids for the test that refuses them. A long test would silently become quick under a new id."""
    has_whole_files = not any("::" in argument for argument in config.args)
    collected = [item.nodeid for item in items] if has_whole_files else []
    config.stash[STALE_IDS] = find_stale_ids(read_durations(), collected, ROOT)


def mark_long_tests(items: list[pytest.Item]) -> None:
    """Move the tests into the sweep whose recorded duration is too long for the README's command."""
    recorded = read_durations()
    for item in items:
        if recorded.get(item.nodeid, 0) > QUICK_SECONDS and not item.get_closest_marker("sweep"):
            item.add_marker("slow")
            item.add_marker("sweep")


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add --budget."""
    text = "run only the selected tests whose recorded durations fit into so many seconds"
    parser.addoption("--budget", type=float, metavar="SECONDS", help=text)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Apply --budget to the tests that all other options have selected, and begin with the longest files.

    Tests with the mark `every_change` get their part of the budget first. With the longest files at the end, one worker
    would run alone for minutes.
    """
    recorded = read_durations(config.rootpath / DURATIONS_FILE.relative_to(ROOT))
    seconds = {item.nodeid: recorded.get(item.nodeid, QUICK_SECONDS) for item in items}
    if (budget := config.getoption("--budget")) is not None:
        chosen = {item.nodeid for item in items if item.get_closest_marker("every_change")}
        others = {test: seconds[test] for test in seconds.keys() - chosen}
        chosen |= fill_budget(others, budget - sum(seconds[test] for test in sorted(chosen)))
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in chosen])
        items[:] = [item for item in items if item.nodeid in chosen]
    totals = Counter[Path]()
    for item in items:
        totals[item.path] += recorded.get(item.nodeid, 0)
    items.sort(key=lambda item: -totals[item.path])


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """In CI, fail a test that is skipped for a reason that is not allowed."""
    return _forbid_skip((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """In CI, fail a whole file that is skipped for such a reason."""
    return _forbid_skip((yield))


def _forbid_skip(report):
    if os.environ.get("CI") and report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if not any(re.search(rf"\b{re.escape(allowed)}", reason) for allowed in ALLOWED_SKIPS):
            report.outcome, report.longrepr = "failed", f"CI may not skip this test: {reason}"
    return report
