"""A pytest plugin that selects and orders tests by recorded durations, and lets no test be skipped unnoticed."""

import os
import re
import subprocess
import zlib
from argparse import ArgumentTypeError
from collections import Counter
from collections.abc import Collection, Generator, Mapping
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
DURATIONS_PATH = Path("tests", "durations.txt")
DURATIONS_FILE = ROOT / DURATIONS_PATH
"""Lines of seconds and the id of a test that has passed. `.ci/release.py --record` writes them."""

QUICK_SECONDS = 0.25
"""A test whose record is longer belongs to the sweep, unless it has the mark `quick`. Quicker ones are not recorded."""
VERDICT_FOLDERS = ("tests/core/", "tests/prover/", "tests/search/")
CHEAP_SECONDS = 1.0
"""CI always runs the long tests of `VERDICT_FOLDERS` up to this record."""
CI_SHARDS = 200
"""CI runs one of so many shards of the other long tests. With fewer, the largest would exceed its time."""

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


def merge_durations(
    recorded: Mapping[str, float], measured: Mapping[str, float], long_tests: Collection[str]
) -> tuple[dict[str, float], list[str]]:
    """Return the new records, and the tests whose measured seconds were left out because they would change the tier.

    A record only rises, or a fast machine would move long tests into the README's command. One measurement may be
    disturbed, so it neither moves a quick test into the sweep nor takes a cheap guard of verdicts out of CI.
    """
    durations, held_back = dict(recorded), []
    for test, seconds in sorted(measured.items()):
        if test in recorded:
            changes_tier = is_cheap_guard(test, recorded[test]) and not is_cheap_guard(test, seconds)
        else:
            changes_tier = test not in long_tests and seconds > QUICK_SECONDS
        if changes_tier:
            held_back.append(test)
        else:
            durations[test] = max(seconds, recorded.get(test, 0))
    return durations, held_back


def is_cheap_guard(test: str, seconds: float) -> bool:
    """Return whether CI always runs a test with this record, because it concerns verdicts and costs little."""
    return test.startswith(VERDICT_FOLDERS) and seconds <= CHEAP_SECONDS


def find_shard(test: str, count: int) -> int:
    """Return the shard of a test, from 1 to `count`. It depends only on the id, so no other change moves the test."""
    return zlib.crc32(test.encode()) % count + 1


def parse_ci_shard(text: str) -> int:
    """Return the shard that --ci names by its number or by a commit. Shard 0 is empty. Raises ArgumentTypeError.

    Each commit has the shard after that of its parent. A shallow clone cannot count commits, and takes their hash.
    """
    if text.isdecimal() and int(text) <= CI_SHARDS:
        return int(text)
    try:
        commit = _ask_git("rev-parse", "--verify", "--quiet", f"{text}^{{commit}}")
        if _ask_git("rev-parse", "--is-shallow-repository") == "true":
            return find_shard(commit, CI_SHARDS)
        return int(_ask_git("rev-list", "--count", commit)) % CI_SHARDS + 1
    except OSError, subprocess.CalledProcessError:
        raise ArgumentTypeError(f"write a shard from 0 to {CI_SHARDS}, or a commit such as HEAD") from None


def _ask_git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True).strip()


def runs_in_ci(item: pytest.Item, seconds: float | None, shard: int) -> bool:
    """Return whether CI runs a test along with this shard. `seconds` is its record, and None for a new test."""
    if item.get_closest_marker("release_only"):
        return False
    if seconds is None or item.get_closest_marker("every_change") or item.get_closest_marker("quick"):
        return True
    return is_cheap_guard(item.nodeid, seconds) or find_shard(item.nodeid, CI_SHARDS) == shard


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
        has_tier = item.get_closest_marker("sweep") or item.get_closest_marker("quick")
        if recorded.get(item.nodeid, 0) > QUICK_SECONDS and not has_tier:
            item.add_marker("slow")
            item.add_marker("sweep")


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add --ci."""
    text = "of the selected tests, run those that CI runs for a commit (HEAD), with a shard (1, 2, ...), or always (0)"
    parser.addoption("--ci", metavar="SHARD", type=parse_ci_shard, help=text)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Say how to select the same tests after a further commit."""
    if shard := config.getoption("--ci"):
        terminalreporter.write_line(f"shard {shard} of {CI_SHARDS}: --ci={shard} selects it again")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Apply --ci to the tests that all other options have selected, and begin with the longest files.

    With the longest files at the end, one worker would run alone for minutes.
    """
    recorded = read_durations(config.rootpath / DURATIONS_PATH)
    if (shard := config.getoption("--ci")) is not None:
        chosen = {item for item in items if runs_in_ci(item, recorded.get(item.nodeid), shard)}
        config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
        items[:] = [item for item in items if item in chosen]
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
