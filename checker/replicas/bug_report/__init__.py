"""Exports a trace of replicas as a test for a bug report: one file in the library's language that needs no precede.

If possible, the test only calls the library (`library_calls`). Otherwise it has the replica class, with `plain` calls,
or else with a *harness* that gives each replica the clock and the random numbers that it had in the check. `javascript`
and `python` write these, from the templates in ../wrappers. `calls` plans the steps and the conclusion for both, and
`verification` selects the shortest version that shows the bug. A program that is no class gets a driver script.

An operation may take an argument `pick`, a function that makes its choices, such as the position of an insertion.
`trace.compared` has the two replicas whose views violate Convergence, and is otherwise empty. A *probe script* is a
version of a test that prints the values of its last assertion, to confirm that it fails with those of the trace.
"""

from precede.checker.core.trace.data import Trace
from precede.checker.support.errors import UsageError
from ..class_source import ClassSource, find_class_source
from ..script_export import to_replica_script
from ..scripts import build_launcher
from .calls import BugTest, Detail
from .javascript import write_javascript_test
from .python import write_python_test


def write_bug_test(trace: Trace, source: ClassSource | None, detail: Detail = Detail.FULL) -> BugTest:
    """Return one version of the test for the class in `source`, or else for the trace's program. Raises UsageError."""
    if source is None:
        return BugTest(to_replica_script(trace), "python")
    test = (write_javascript_test if source.is_javascript else write_python_test)(trace, source, detail)
    return test._replace(interpreter=source.interpreter)


def write_full_test(trace: Trace, model: str | None = None) -> BugTest:
    """Return the version of the test that leaves nothing out, and so needs no trial run. Raises UsageError.

    `model` is "path/to/file:Class", in place of the class or the program that the trace names.
    """
    return write_bug_test(trace, find_class_source(trace.model, trace.title, model))


def convert_test(test: BugTest, language: str | None) -> str:
    """Return the text of a test, as a program in `language` if that is given. Raises UsageError."""
    if language in (None, test.language):
        return test.text
    if language == "python":
        return build_launcher(test.text, "Runs the test below with Node.")
    raise UsageError("the trace names no class in JavaScript that can be read here: write its test to a file FILE.py")
