"""Run all tests, with the whole sweep, on the commit that is checked out, and end with one summary.

The papers' claims are left to .ci/run, which must pass on the same commit.

Results are recorded as they come. After Ctrl-C the same command goes on, and repeats what has not passed. Shards write
different files, so their results can be copied into one folder and summed up with --summary. Further arguments go to
pytest; the summary then says that tests are missing. Exit code: 0 if every test has passed or was skipped for an
allowed reason, 1 if one failed, 3 if some were not run, and 2 for a wrong argument, or if the results would mix
commits, seeds or efforts.
"""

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

from tests.common.support.journal import OUTCOMES, append_entry, read_journal  # noqa: E402
from tests.common.support.sampling import EFFORT, SEED  # noqa: E402
from tests.common.support.tiers import DURATIONS_PATH, merge_durations, read_durations, write_durations  # noqa: E402

PYTEST = (sys.executable, "-m", "pytest", "-q", "-m", "", "-p", "no:cacheprovider")
DROPPED_PREFIXES = ("PYTEST_", "PYTHONOPTIMIZE", "PYTHONDONTWRITEBYTECODE")
"""These variables could leave out tests or assertions, or make each command compile its modules again."""
INHERITED = {name: value for name, value in os.environ.items() if not name.startswith(DROPPED_PREFIXES)}
ENVIRONMENT = INHERITED | {"CI": "true", "PYTHONHASHSEED": "0", "PYTHONPATH": str(ROOT)}
"""Skips are as strict as in CI, and a test has the same id in every shard."""
PYTEST_ITSELF = "pytest itself"
"""The name in the results for an error outside all tests."""


def refuse(reason: str) -> NoReturn:
    """Print the reason and exit with 2."""
    print(f"release: {reason}", file=sys.stderr)
    sys.exit(2)


def enter_checkout() -> None:
    """Change to the top of the current git checkout, or else of this file's. Exit if it is not what is installed."""
    top = subprocess.run(["git", "rev-parse", "--show-toplevel"], capture_output=True, text=True)
    os.chdir(top.stdout.removesuffix("\n") or ROOT)
    if not Path(".git").exists():
        refuse("results belong to one commit: run this in a git checkout")
    if Path("checker").is_dir():
        program = "from precede import checker; print(checker.__path__[0], end='')"
        found = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, env=ENVIRONMENT)
        if found.returncode or not Path("checker").samefile(found.stdout):
            refuse(f"{sys.executable} does not import precede from this checkout: install it as the README says")


def find_commit() -> str:
    """Return the commit that is checked out, with the seed and effort. Exit if the files differ from the commit."""
    if changes := subprocess.check_output(["git", "status", "--porcelain"], text=True).splitlines():
        refuse(f"results belong to one commit: run this without uncommitted changes, such as {changes[0][3:]}")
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


def run_tests(journal: Path, commit: str, arguments: list[str]) -> None:
    """Run pytest to its end. Ctrl-C reaches it from the terminal, and SIGTERM is passed on as Ctrl-C."""
    journal.parent.mkdir(parents=True, exist_ok=True)
    earlier_count = len(list(read_journal(journal)))
    plugin = ["-p", "tests.common.support.journal", f"--journal={journal}", f"--journal-commit={commit}"]
    signal.signal(signal.SIGINT, lambda *_: None)
    with subprocess.Popen([*PYTEST, *plugin, *arguments], env=ENVIRONMENT, stdin=subprocess.DEVNULL) as process:
        signal.signal(signal.SIGTERM, lambda *_: process.send_signal(signal.SIGINT))
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    code = process.returncode
    if code == pytest.ExitCode.USAGE_ERROR:
        refuse(f"neither this command nor pytest takes {' '.join(arguments)}")
    has_failed_test = any(entry["outcome"] == "failed" for entry in list(read_journal(journal))[earlier_count:])
    is_explained = code in (pytest.ExitCode.OK, pytest.ExitCode.INTERRUPTED, pytest.ExitCode.NO_TESTS_COLLECTED)
    outcome = "passed" if is_explained or has_failed_test else "failed"
    append_entry(journal, commit=commit, test=PYTEST_ITSELF, outcome=outcome, seconds=0)


def list_tests(selection: list[str], environment: dict[str, str] = ENVIRONMENT) -> list[str]:
    """Return the ids of the tests, and say how many cases were not drawn. Exit with 1 if they cannot be collected."""
    done = subprocess.run([*PYTEST, "--collect-only", *selection], capture_output=True, text=True, env=environment)
    tests = [line for line in done.stdout.partition("\n\n")[0].splitlines() if "::" in line]
    if done.returncode or not tests:
        sys.exit(f"{done.stdout}{done.stderr}the tests could not be collected")
    if undrawn := re.search(r"^\d+ generated cases not drawn.*", done.stdout, re.MULTILINE):
        print(undrawn[0], flush=True)
    return tests


def summarise(tests: list[str], results: dict[str, dict[str, Any]], subject: str) -> int:
    """Print the failed tests and the summary, and return the exit code."""
    if PYTEST_ITSELF in results and results[PYTEST_ITSELF]["has_failed"]:
        tests = [*tests, PYTEST_ITSELF]
    outcomes = {test: results[test]["outcome"] if test in results else "not run" for test in tests}
    counts = Counter(outcomes.values())
    minutes = sum(results[test]["seconds"] for test in tests if test in results) / 60
    repeated = [test for test in tests if outcomes[test] in ("passed", "skipped") and results[test]["has_failed"]]
    print("".join(f"failed in an earlier attempt: {test}\n" for test in repeated), end="")
    print("".join(f"failed: {test}\n" for test in tests if outcomes[test] == "failed"), end="")
    verdict, code = ("FAILED", 1) if counts["failed"] else ("INCOMPLETE", 3) if counts["not run"] else ("PASSED", 0)
    numbers = ", ".join(f"{counts[outcome]:,} {outcome}" for outcome in ("passed", "failed", "skipped", "not run"))
    earlier = f"{len(repeated):,} failed in an earlier attempt; " if repeated else ""
    print(f"{verdict}: {subject}: {numbers}; {earlier}the tests took {minutes:.1f} minutes in all")
    return code


def record_durations(results: dict[str, dict[str, Any]]) -> None:
    """Merge the times of the tests that have passed into the records, and forget the tests that no longer exist."""
    # CI draws its cases with the default seed and effort, and would take each one that lost its record for new.
    environment = ENVIRONMENT | {"PRECEDE_TEST_SEED": "", "PRECEDE_TEST_EFFORT": ""}
    tests, long_tests = set(list_tests([], environment)), set(list_tests(["-m", "sweep"], environment))
    recorded = {test: seconds for test, seconds in read_durations(DURATIONS_PATH).items() if test in tests}
    passed = {test: result for test, result in results.items() if result["outcome"] == "passed" and test in tests}
    measured = {test: result["seconds"] for test, result in passed.items()}
    durations, held_back = merge_durations(recorded, measured, long_tests)
    write_durations(durations, DURATIONS_PATH)
    for test in held_back:
        print(f"not recorded, since the test would change its tier: {measured[test]:.1f} {test}")


def main() -> int:
    """Run or sum up the tests, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--shard", metavar="K/N", help="run only the K-th of N parts")
    parser.add_argument("--results", type=Path, help="default: build/release")
    parser.add_argument("--summary", action="store_true", help="run nothing; sum up the results of all shards")
    parser.add_argument("--record", action="store_true", help="then write the durations into tests/durations.txt")
    options, further = parser.parse_known_args()
    parts = re.fullmatch(r"(\d+)/(\d+)", options.shard or "")
    if options.shard and (options.summary or options.record or not (parts and 1 <= int(parts[1]) <= int(parts[2]))):
        parser.error("--shard takes K/N with K from 1 to N, and neither --summary nor --record")
    shard = ["--shard", options.shard] if options.shard else []
    chosen_folder = options.results and options.results.resolve()
    enter_checkout()
    folder, commit = chosen_folder or Path("build/release").resolve(), find_commit()
    read_results(folder, commit)
    tests = list_tests(shard)
    if not options.summary and find_commit() == commit:  # listing the tests takes long enough for an edit
        name = f"shard-{options.shard.replace('/', '-of-')}" if options.shard else "whole"
        run_tests(folder / f"{name}.ndjson", commit, [*shard, *further])
    if find_commit() != commit:
        refuse("another commit was checked out during the run")
    results = read_results(folder, commit)
    if options.record:
        record_durations(results)
    return summarise(tests, results, f"commit {commit}" + (f", shard {options.shard}" if options.shard else ""))


if __name__ == "__main__":
    sys.exit(main())
