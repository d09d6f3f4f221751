"""Runs an exported test before it is written, so that nobody files a report that does not show its bug.

A shorter version may lose the bug, or fail for another reason. So this module runs the full version as the reference,
and chooses the shortest that fails in the same way.
"""

import json
import re
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE, excerpt
from precede.checker.core.trace.data import Trace
from precede.checker.support.errors import HOLDS, INCOMPLETE
from precede.checker.support.progress import join_with_and
from precede.checker.support.subprocesses import TimeoutExpired
from precede.checker.support.verdicts import append_restrictions
from ..class_source import find_class_source, was_checked_here
from ..invariants import CONVERGENCE, STABLE_RELOAD
from . import convert_test, write_bug_test
from .calls import TEST_SECONDS, BugTest, Detail, plan_conclusion, read_probe, write_probe
from .javascript_modules import adapt_to_file
from .library_calls import write_library_calls
from .library_calls.recording import UnsupportedRun
from .plain import needs_harness

REPETITIONS = 3
"""A test must fail this often in a row, since a library may have a source of chance that the test does not pin."""
UNPINNED_REPETITIONS = 10
"""The same for a test without a harness, if the user's class has a library, which may draw its ids at random."""
COULD_NOT_START = 2
"""The exit code of a test that fails before its first step, as when the library is missing. 1 means the bug."""
BUG_PREFIX = b"#precede "
"""If PRECEDE_VERIFY is set, a test with a harness that finds a bug prints this, and then a `_Bug` as a JSON list."""
VIEW_LINE = re.compile(rb"^replica \d+: .*", re.MULTILINE)
"""What a test with a harness prints after each step: the replica and its view, which is the value that it shows."""


class VerifiedTest(NamedTuple):
    """The `text` of a test, a sentence on what running it has shown, and the exit code of the export."""

    text: str
    message: str
    exit_code: int = HOLDS


def export_verified_test(
    trace: Trace, language: str | None, model: str | None, folder: Path, name: str = "bug.cjs"
) -> VerifiedTest:
    """Return the shortest test that shows the bug when it runs in `folder`; else the longest. Raises UsageError.

    `name` is that of the test's file, from which Node infers the kind of module.

    A trace may come from anyone. So the code that it names runs only if it has been checked on this machine, or if the
    user names it as `model`.
    """
    source = find_class_source(trace.model, trace.title, model)
    if source and source.interpreter and not was_checked_here(trace.model, trace.title, with_interpreter=True):
        source = source._replace(interpreter=None)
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
    # First try the versions without a harness: only the library's calls, and then plain calls of the class.
    is_general = trace.violation.property in (CONVERGENCE, NO_FAILURE, STABLE_RELOAD)
    limits = [] if is_general else ["another wrong view may pass it"]
    class_limits = ["its copy of your class will miss a repair"] if source and not source.is_shipped else []
    if source and not reference.obstacle:
        count = UNPINNED_REPETITIONS if full.has_library and not source.is_shipped else REPETITIONS
        if full.has_library:
            try:
                if reference.bug is None:
                    raise UnsupportedRun("a run that crashes or hangs cannot be recorded")
                test = write_library_calls(trace, source, reference.bug.error, folder, count)
                return _accept(adapt_to_file(test, folder / name), language, limits, count)
            except UnsupportedRun as cause:
                class_limits.insert(0, f"it includes the replica class, since {cause}")
        if reference.exit_code is not None and not needs_harness(trace, source.text):
            plain = write_bug_test(trace, source, Detail.PLAIN)
            if all(_fails_alike(plain, trace, reference, folder, seed) for seed in range(count)):
                return _accept(plain, language, class_limits + limits, count)
    # A test with a harness must show the bug each time, and a shortened one in the same way.
    for test in () if reference.obstacle else tests:
        runs = (_run(test, trace, folder) for _ in range(REPETITIONS))
        failed = next((run for run in runs if run.obstacle or (run != reference and test is not tests[-1])), None)
        if failed is None:
            return _accept(test, language, class_limits + limits)
        obstacle = failed.obstacle
    # With `model`, the user may well have named a repaired class.
    return VerifiedTest(complete, f"the test does NOT show the bug: {obstacle}", HOLDS if model else INCOMPLETE)


def _accept(test: BugTest, language: str | None, restrictions: list[str], runs: int = REPETITIONS) -> VerifiedTest:
    versions = f" with {join_with_and(test.libraries)}" if test.libraries else ""
    message = append_restrictions(f"the test shows the bug{versions}, in {runs} of {runs} runs", restrictions)
    return VerifiedTest(convert_test(test, language), message)


class _Bug(NamedTuple):
    """A bug as a test reports it: a `sentence` for people, and the `error` of a replica; None if only the views are
    wrong. Each is cut to its first line."""

    sentence: str
    error: str | None


class _Run(NamedTuple):
    """One run of a test with a harness. `obstacle` is None if it has shown the trace's bug, and else what happened.

    `views` are its lines that match `VIEW_LINE`. `exit_code` is None if it did not end. `bug` is the bug that it
    reported, if any.
    """

    obstacle: str | None
    views: tuple[bytes, ...] = ()
    exit_code: int | None = None
    bug: _Bug | None = None


def _run(test: BugTest, trace: Trace, folder: Path) -> _Run:
    """Run a test with a harness once."""
    expects_failure, exception = plan_conclusion(trace).kind == "failure", _find_exception(trace)
    expects_crash = expects_failure and not exception
    try:
        done = test.run(folder, PRECEDE_VERIFY="1")
    except TimeoutExpired:
        return _Run(None if expects_crash else f"it did not end within {TEST_SECONDS} s")
    except OSError as error:
        return _Run(f"{'node' if test.language == 'javascript' else 'Python'} cannot be started: {error.strerror}")
    views = tuple(VIEW_LINE.findall(done.stdout))
    if bug := _read_bug(done.stdout):
        is_expected = (bug.error is not None) == expects_failure and exception in (bug.error or "")
        quoted = excerpt(f"BUG: {bug.sentence}".encode(errors="replace"), 200)
        return _Run(None if is_expected else f"it says {quoted}", views, done.returncode, bug)
    if done.returncode == 0:
        return _Run("it passes; the code may have changed, or depend on something that the test does not pin")
    if expects_crash and done.returncode not in (1, COULD_NOT_START):  # the library has ended the process
        return _Run(None, views, done.returncode)
    errors = [line for line in done.stderr.splitlines() if b"rror" in line and not line.startswith(b" ")]
    cause = excerpt(errors[-1], 200) if errors else f"exit code {done.returncode}"
    return _Run(f"it could not start ({cause}); write it into the folder of the class and its library")


def _fails_alike(plain: BugTest, trace: Trace, reference: _Run, folder: Path, hash_seed: int) -> bool:
    """Run a test without a harness once. Return whether it fails with the trace's views, or as the `reference` has."""
    conclusion = plan_conclusion(trace)
    if conclusion.views:
        start, assertion, end = plain.text.rpartition("\nassert")
        probe = write_probe([view.variable for view in conclusion.views], plain.language == "javascript")
        plain = plain._replace(text=f"{start}\n{probe}{assertion}{end}")
    try:
        done = plain.run(folder, PYTHONHASHSEED=str(hash_seed))
    except TimeoutExpired, OSError:
        return False
    if conclusion.views and read_probe(done.stdout) != [json.loads(view.recorded) for view in conclusion.views]:
        return False
    # The interpreter prints an uncaught exception as "Class: message", or without a message as "Class".
    error = (reference.bug.error or "") if reference.bug else ""
    message = conclusion.bug or error.removesuffix(": ")
    return done.returncode == reference.exit_code and message in done.stderr.decode(errors="replace")


def _read_bug(output: bytes) -> _Bug | None:
    reports = [line.removeprefix(BUG_PREFIX) for line in output.splitlines() if line.startswith(BUG_PREFIX)]
    with suppress(ValueError, RecursionError):  # the library may print anything
        match json.loads(reports[-1]) if reports else None:
            case [str(sentence), str() | None as error]:
                return _Bug(sentence.partition("\n")[0], error and error.partition("\n")[0])
    return None


def _find_exception(trace: Trace) -> str:
    """Return the class of the exception with which a replica fails in the trace; "" if there is none, as after a crash.
    The replica's answer has it in the form "Class: message"."""
    match = re.match(r"(\w+): ", trace.replica_error, re.ASCII)
    return match[1] if match else ""
