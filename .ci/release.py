"""Run all tests, with the whole sweep, on the commit that is checked out, and end with one summary.

Results are recorded as they come. After Ctrl-C the same command goes on, and repeats what has not passed. Shards write
different files, so their results can be copied into one folder and summed up with --summary. Further arguments go to
pytest; the summary then says that tests are missing. Exit code: 0 if every test has passed or was skipped for an
allowed reason, 1 if one failed, 3 if some were not run, and 2 if the results would mix commits, seeds or efforts.
"""

from __future__ import annotations

import argparse
import os
import re
import signal
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any, NoReturn

import pytest

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT))

from tests.common.support.journal import OUTCOMES, read_journal  # noqa: E402
from tests.common.support.sampling import EFFORT, SEED  # noqa: E402
from tests.common.support.tiers import read_durations, write_durations  # noqa: E402

PYTEST = (sys.executable, "-m", "pytest", "-q", "-m", "", "-p", "no:cacheprovider")
INHERITED = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "PYTHONOPTIMIZE"))}
"""The others could leave out tests or assertions."""
ENVIRONMENT = INHERITED | {"CI": "true", "PYTHONHASHSEED": "0", "PYTHONPATH": str(ROOT)}
"""Skips are as strict as in CI, and a test has the same id in every shard."""


def refuse(reason: str) -> NoReturn:
    """Print the reason and exit with 2."""
    print(f"release: {reason}", file=sys.stderr)
    sys.exit(2)


def enter_checkout() -> None:
    """Change to the top folder of the git checkout. Exit if the tests would import precede from somewhere else."""
    top = subprocess.run(["git", "rev-parse", "--show-toplevel"], capture_output=True, text=True)
    if top.returncode:
        refuse("results belong to one commit: run this in a git checkout")
    os.chdir(top.stdout.removesuffix("\n"))
    if Path("checker").is_dir():
        program = "from precede import checker; print(checker.__path__[0], end='')"
        found = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, env=ENVIRONMENT)
        if found.returncode or not Path("checker").samefile(found.stdout):
            refuse(f"{sys.executable} does not import precede from this checkout: install it as the README says")


def list_changes(*options: str) -> list[str]:
    """Return the files that differ from the commit. The options go to `git status`."""
    return [
        line[3:] for line in subprocess.check_output(["git", "status", "--porcelain", *options], text=True).splitlines()
    ]


def describe_commit() -> str:
    """Return the commit that is checked out, with the seed and effort."""
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)[:12]
    return f"{commit} (seed {SEED}, effort {EFFORT:g})"


def read_results(folder: Path, commit: str) -> dict[str, dict[str, Any]]:
    """Return the result of each test, with `has_failed` if any attempt did. Exit if one is from another commit.

    In one file the last attempt counts, and of several files the worst.
    """
    journals = [list(read_journal(file)) for file in sorted(folder.glob("*.ndjson"))]
    entries = [entry for journal in journals for entry in journal]
    if other := next((entry["commit"] for entry in entries if entry["commit"] != commit), None):
        refuse(f"{folder} has results of commit {other}, not {commit}: delete it, or give another --results")
    failed = {entry["test"] for entry in entries if entry["outcome"] == "failed"}
    latest = [entry for journal in journals for entry in {entry["test"]: entry for entry in journal}.values()]
    latest.sort(key=lambda entry: OUTCOMES.index(entry["outcome"]))
    return {entry["test"]: entry | {"has_failed": entry["test"] in failed} for entry in latest}


def run_tests(journal: Path, commit: str, arguments: list[str]) -> int:
    """Run pytest to its end, and return its exit code. Exit without its results if the sources change meanwhile.

    Ctrl-C reaches it from the terminal, and SIGTERM is passed on as Ctrl-C.
    """
    journal.parent.mkdir(parents=True, exist_ok=True)
    journal.touch()
    earlier_bytes = journal.stat().st_size
    plugin = ["-p", "tests.common.support.journal", f"--journal={journal}", f"--journal-commit={commit}"]
    signal.signal(signal.SIGINT, lambda *_: None)
    with subprocess.Popen([*PYTEST, *plugin, *arguments], env=ENVIRONMENT, stdin=subprocess.DEVNULL) as process:
        signal.signal(signal.SIGTERM, lambda *_: process.send_signal(signal.SIGINT))
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if describe_commit() != commit or list_changes("--untracked-files=no"):
        os.truncate(journal, earlier_bytes)
        refuse("the checkout has changed during the run, so the results of this run are discarded")
    return process.returncode


def require_no_changes() -> None:
    """Exit if the files differ from the commit."""
    if changes := list_changes():
        refuse(f"results belong to one commit: run this without uncommitted changes, such as {changes[0]}")


def list_tests(selection: list[str]) -> list[str]:
    """Return the ids of the tests, and say how many cases were not drawn. Exit with 1 if they cannot be collected."""
    done = subprocess.run([*PYTEST, "--collect-only", *selection], capture_output=True, text=True, env=ENVIRONMENT)
    tests = [line for line in done.stdout.partition("\n\n")[0].splitlines() if "::" in line]
    if done.returncode or not tests:
        sys.exit(f"{done.stdout}{done.stderr}the tests could not be collected")
    if undrawn := re.search(r"^\d+ generated cases not drawn.*", done.stdout, re.MULTILINE):
        print(undrawn[0], flush=True)
    return tests


def summarise(tests: list[str], results: dict[str, dict[str, Any]], subject: str, pytest_code: int) -> int:
    """Print the failed tests and the summary, and return the exit code."""
    outcomes = {test: results[test]["outcome"] if test in results else "not run" for test in tests}
    counts = Counter(outcomes.values())
    minutes = sum(results[test]["seconds"] for test in tests if test in results) / 60
    repeated = [test for test in tests if outcomes[test] in ("passed", "skipped") and results[test]["has_failed"]]
    print("".join(f"failed in an earlier attempt: {test}\n" for test in repeated), end="")
    print("".join(f"failed: {test}\n" for test in tests if outcomes[test] == "failed"), end="")
    verdict, code = ("FAILED", 1) if counts["failed"] else ("INCOMPLETE", 3) if counts["not run"] else ("PASSED", 0)
    if not code and pytest_code not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
        print(f"failed: pytest itself, with exit code {pytest_code}")
        verdict, code = "FAILED", 1
    numbers = ", ".join(f"{counts[outcome]:,} {outcome}" for outcome in ("passed", "failed", "skipped", "not run"))
    earlier = f"{len(repeated):,} failed in an earlier attempt; " if repeated else ""
    print(f"{verdict}: {subject}: {numbers}; {earlier}the tests took {minutes:.1f} minutes in all")
    return code


def record_durations(tests: list[str], results: dict[str, dict[str, Any]]) -> None:
    """Update the durations of the tests that have passed, and forget those of tests that no longer exist."""
    passed = {test: result["seconds"] for test, result in results.items() if result["outcome"] == "passed"}
    durations = read_durations() | passed
    write_durations({test: durations[test] for test in tests if test in durations})


def main() -> int:
    """Run or sum up the tests, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--shard", metavar="K/N", help="run only the K-th of N parts")
    parser.add_argument("--results", type=Path, help="default: build/release")
    parser.add_argument("--summary", action="store_true", help="run nothing; sum up the results of all shards")
    parser.add_argument("--record", action="store_true", help="then write the durations into tests/durations.txt")
    options, further = parser.parse_known_args()
    if options.shard and (options.summary or options.record or not re.fullmatch(r"\d+/\d+", options.shard)):
        parser.error("--shard takes K/N, and neither --summary nor --record")
    shard = ["--shard", options.shard] if options.shard else []
    chosen_folder = options.results and options.results.resolve()
    enter_checkout()
    require_no_changes()
    folder, commit = chosen_folder or Path("build/release").resolve(), describe_commit()
    read_results(folder, commit)
    tests, pytest_code = list_tests(shard), 0
    if not options.summary:
        name = f"shard-{options.shard.replace('/', '-of-')}" if options.shard else "whole"
        pytest_code = run_tests(folder / f"{name}.ndjson", commit, [*shard, *further])
        require_no_changes()
    results = read_results(folder, commit)
    if options.record:
        record_durations(tests, results)
    subject = f"commit {commit}" + (f", shard {options.shard}" if options.shard else "")
    return summarise(tests, results, subject, pytest_code)


if __name__ == "__main__":
    sys.exit(main())
