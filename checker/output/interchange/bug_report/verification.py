"""Runs an exported test before it is written, so that nobody files a report that does not show its bug."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.external import excerpt
from precede.checker.core.trace.data import Trace
from precede.checker.replicas.class_source import ClassSource, find_class_source, was_checked_here
from precede.checker.support.errors import HOLDS, INCOMPLETE
from precede.checker.support.progress import join_with_and
from precede.checker.support.subprocesses import TimeoutExpired
from . import convert_test, write_bug_test
from .calls import BugTest, Detail, plan_conclusion, read_declarations
from .coverage import TEST_SECONDS, find_idle_lines, run_test
from .pruning import is_branch

REPETITIONS = 3
"""A test must fail this often in a row, since a library may have a source of chance that the test does not pin."""
COULD_NOT_START = 2


class VerifiedTest(NamedTuple):
    """The `text` of a test, a sentence on what running it has shown, and the exit code of the export."""

    text: str
    message: str
    exit_code: int = HOLDS


def export_verified_test(trace: Trace, language: str | None, model: str | None, folder: Path) -> VerifiedTest:
    """Return the shortest test that shows the bug when it runs in `folder`; else the longest. Raises UsageError.

    A trace may come from anyone. So the code that it names runs only if it has been checked on this machine, or if the
    user names it as `model`.
    """
    source = find_class_source(trace.model, trace.title, model)
    full = write_bug_test(trace, source)
    complete = convert_test(full, language)
    if trace.violation is None:
        return VerifiedTest(complete, "the trace has no violation, so the test was not run")
    if model is None and not was_checked_here(trace.model, trace.title):
        reason = "the code that the trace names is missing, has changed, or was not checked here"
        return VerifiedTest(complete, f"the test was not run, since {reason}; --model FILE:CLASS names the class")
    # The most complete version that shows the bug says what a shorter one must print. Otherwise a shorter one might
    # fail merely because it lacks a method.
    tests = list(dict.fromkeys([write_bug_test(trace, source, Detail.SHORT), full]))
    reference = _run(full, trace, folder)
    obstacle = reference.obstacle
    if reference.obstacle and len(tests) > 1:
        tests.pop()
        reference = _run(tests[-1], trace, folder)
    for test in _list_plain_tests(trace, source, reference, folder):
        if all(_fails_alike(test, trace, reference, folder) for _ in range(REPETITIONS)):
            return _accept(test, language)
    for test in () if reference.obstacle else tests:
        runs = (_run(test, trace, folder) for _ in range(REPETITIONS))
        failed = next((run for run in runs if run.obstacle or (run != reference and test is not tests[-1])), None)
        if failed is None:
            return _accept(test, language)
        obstacle = failed.obstacle
    # With `model`, the user may well have named a repaired class.
    return VerifiedTest(complete, f"the test does NOT show the bug: {obstacle}", HOLDS if model else INCOMPLETE)


def _accept(test: BugTest, language: str | None) -> VerifiedTest:
    versions = f" with {join_with_and(test.libraries)}" if test.libraries else ""
    message = f"the test shows the bug{versions}, in {REPETITIONS} of {REPETITIONS} runs"
    return VerifiedTest(convert_test(test, language), message)


class _Run(NamedTuple):
    """`obstacle` is None if the test has shown the bug, and else what happened. `lines` are its views and verdict.

    `exit_code` is None if the test did not end.
    """

    obstacle: str | None
    lines: tuple[bytes, ...] = ()
    exit_code: int | None = None


def _list_plain_tests(trace: Trace, source: ClassSource | None, reference: _Run, folder: Path) -> Iterator[BugTest]:
    """Yield the versions without a harness that may show the bug of the `reference`, the shortest first."""
    if source is None or reference.obstacle or reference.exit_code is None or read_declarations(trace).get("sync"):
        return
    # Plain calls would take a refusal after the repair for the bug. In Python they neither await nor pin `datetime`.
    # In JavaScript they copy an update without its `toJSON`.
    needs_harness = "refusals|toJSON" if source.is_javascript else "refusals|async |datetime"
    if not source.is_shipped and re.search(needs_harness, source.text):
        return
    for detail in (Detail.MINIMAL, Detail.PLAIN) if source.is_shipped else (Detail.PLAIN,):
        idle = find_idle_lines(write_bug_test(trace, source, detail), folder)
        if plan_conclusion(trace).kind == "recorded":  # a repair may show through a branch that the bug keeps idle
            idle = frozenset(line for line in idle if not is_branch(line))
        yield write_bug_test(trace, source, detail, idle)


def _fails_alike(test: BugTest, trace: Trace, reference: _Run, folder: Path) -> bool:
    """Run a plain test once. Return whether it ends with the views of the trace, or as the `reference` has failed."""
    conclusion = plan_conclusion(trace)
    with suppress(TimeoutExpired, OSError, ValueError):
        done = run_test(test, folder)
        if done.returncode != reference.exit_code:
            return False
        if conclusion.kind == "failure":
            errors = (line.partition(b" fails: ")[2] for line in reference.lines if line.startswith(b"BUG: "))
            return all(error.removesuffix(b": ") in done.stderr for error in errors)
        printed = [json.loads(views) for views in re.findall(rb"^views: (.*)", done.stdout, re.MULTILINE)]
        is_as_recorded = printed == [[json.loads(view.recorded) for view in conclusion.views]]
        return is_as_recorded and conclusion.bug.encode() in done.stderr
    return False


def _run(test: BugTest, trace: Trace, folder: Path) -> _Run:
    """Run a test with a harness once."""
    expects_failure, exception = plan_conclusion(trace).kind == "failure", _find_exception(trace)
    expects_crash = expects_failure and not exception
    try:
        done = run_test(test, folder)
    except TimeoutExpired:
        return _Run(None if expects_crash else f"it did not end within {TEST_SECONDS} s")
    except OSError as error:
        return _Run(f"{'node' if test.language == 'javascript' else 'Python'} cannot be started: {error.strerror}")
    lines = tuple(line for line in done.stdout.splitlines() if line.startswith((b"replica ", b"BUG: ")))
    if verdicts := [line for line in lines if line.startswith(b"BUG: ")]:
        is_expected = (b" fails: " in verdicts[-1]) == expects_failure and exception.encode() in verdicts[-1]
        return _Run(None if is_expected else f"it says {excerpt(verdicts[-1], 200)}", lines, done.returncode)
    if done.returncode == 0:
        return _Run("it passes; the code may have changed, or depend on something that the test does not pin")
    if expects_crash and done.returncode not in (1, COULD_NOT_START):  # the library has ended the process
        return _Run(None, lines, done.returncode)
    errors = [line for line in done.stderr.splitlines() if b"rror" in line and not line.startswith(b" ")]
    cause = excerpt(errors[-1], 200) if errors else f"exit code {done.returncode}"
    return _Run(f"it could not start ({cause}); write it into the folder of the class and its library")


def _find_exception(trace: Trace) -> str:
    """Return the class of the exception with which a replica fails in the trace; "" if there is none."""
    match = re.match(r"(\w+): ", trace.replica_error, re.ASCII)
    return match[1] if match else ""
