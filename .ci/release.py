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

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT))

from tests.common.support.journal import read_journal  # noqa: E402
from tests.common.support.sampling import EFFORT, SEED  # noqa: E402
from tests.common.support.tiers import read_durations, write_durations  # noqa: E402

PYTEST = (sys.executable, "-m", "pytest", "-q", "-m", "", "-p", "no:cacheprovider")
ENVIRONMENT = os.environ | {"CI": "true", "PYTHONHASHSEED": "0", "PYTHONPATH": str(ROOT)}
"""Skips are as strict as in CI, and a test has the same id in every shard."""


def refuse(reason: str) -> NoReturn:
    """Print the reason and exit with 2."""
    print(f"release: {reason}", file=sys.stderr)
    sys.exit(2)


def find_commit() -> str:
    """Return the commit that is checked out, with the seed and effort. Exit if the files differ from the commit."""
    status = subprocess.run(["git", "status", "--porcelain"], capture_output=True, text=True)
    if status.returncode or status.stdout:
        first = "".join(f", such as {line[3:]}" for line in status.stdout.splitlines()[:1])
        refuse(f"results belong to one commit: run this in a git checkout without uncommitted changes{first}")
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)[:12]
    return f"{commit} (seed {SEED}, effort {EFFORT:g})"


def read_results(folder: Path, commit: str) -> dict[str, dict[str, Any]]:
    """Return the latest result of each test in the folder. Exit if any is from another commit."""
    entries = [entry for file in sorted(folder.glob("*.ndjson")) for entry in read_journal(file)]
    if other := next((entry["commit"] for entry in entries if entry["commit"] != commit), None):
        refuse(f"{folder} has results of commit {other}, not {commit}: delete it, or give another --results")
    return {entry["test"]: entry for entry in entries}


def run_tests(journal: Path, commit: str, arguments: list[str]) -> None:
    """Run pytest to its end. Ctrl-C reaches it from the terminal, and SIGTERM is passed on as Ctrl-C."""
    journal.parent.mkdir(parents=True, exist_ok=True)
    plugin = ["-p", "tests.common.support.journal", f"--journal={journal}", f"--journal-commit={commit}"]
    signal.signal(signal.SIGINT, lambda *_: None)
    with subprocess.Popen([*PYTEST, *plugin, *arguments], env=ENVIRONMENT, stdin=subprocess.DEVNULL) as process:
        signal.signal(signal.SIGTERM, lambda *_: process.send_signal(signal.SIGINT))
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)


def list_tests(selection: list[str]) -> list[str]:
    """Return the ids of the tests, and say how many cases were not drawn. Exit with 1 if they cannot be collected."""
    done = subprocess.run([*PYTEST, "--collect-only", *selection], capture_output=True, text=True, env=ENVIRONMENT)
    if done.returncode:
        sys.exit(f"{done.stdout}{done.stderr}the tests could not be collected")
    if undrawn := re.search(r"^\d+ generated cases not drawn.*", done.stdout, re.MULTILINE):
        print(undrawn[0], flush=True)
    return [line for line in done.stdout.partition("\n\n")[0].splitlines() if "::" in line]


def summarise(tests: list[str], results: dict[str, dict[str, Any]], subject: str) -> int:
    """Print the failed tests and the summary, and return the exit code."""
    outcomes = {test: results[test]["outcome"] if test in results else "not run" for test in tests}
    counts = Counter(outcomes.values())
    minutes = sum(results[test]["seconds"] for test in tests if test in results) / 60
    print("".join(f"failed: {test}\n" for test in tests if outcomes[test] == "failed"), end="")
    verdict, code = ("FAILED", 1) if counts["failed"] else ("INCOMPLETE", 3) if counts["not run"] else ("PASSED", 0)
    numbers = ", ".join(f"{counts[outcome]:,} {outcome}" for outcome in ("passed", "failed", "skipped", "not run"))
    print(f"{verdict}: {subject}: {numbers}; the tests took {minutes:.1f} minutes in all")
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
    parser.add_argument("--results", type=Path, default=Path("build/release"), help="default: build/release")
    parser.add_argument("--summary", action="store_true", help="run nothing; sum up the results of all shards")
    parser.add_argument("--record", action="store_true", help="then write the durations into tests/durations.txt")
    options, further = parser.parse_known_args()
    if options.shard and (options.summary or options.record or not re.fullmatch(r"\d+/\d+", options.shard)):
        parser.error("--shard takes K/N, and neither --summary nor --record")
    shard = ["--shard", options.shard] if options.shard else []
    commit = find_commit()
    read_results(options.results, commit)
    tests = list_tests(shard)
    if not options.summary:
        name = f"shard-{options.shard.replace('/', '-of-')}" if options.shard else "whole"
        run_tests(options.results.resolve() / f"{name}.ndjson", commit, [*shard, *further])
    if find_commit() != commit:
        refuse("another commit was checked out during the run")
    results = read_results(options.results, commit)
    if options.record:
        record_durations(tests, results)
    return summarise(tests, results, f"commit {commit}" + (f", shard {options.shard}" if options.shard else ""))


if __name__ == "__main__":
    sys.exit(main())
