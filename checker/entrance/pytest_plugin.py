"""A pytest plugin: a failed `assert result.holds` shows the whole result, with its diagram.

pytest itself would cut the result down to one line. Likewise, a model's exception shows the model's frames and the run,
and precede's own frames only with `--full-trace`. Switch the plugin off with `-p no:precede`.
"""

import os
import re
import sys
from collections.abc import Generator
from typing import Any

import pytest

RESULT_TYPES = {"precede.checker.api.results": "Checked", "precede.checker.core.job_result": "JobResult"}
"""Looked up only in modules that are loaded, so that the plugin costs other projects' tests nothing."""


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    """Improve the report of a test that has failed over a result or a model."""
    report = (yield).get_result()
    if call.excinfo is None or not hasattr(report.longrepr, "addsection"):
        return
    errors = sys.modules.get("precede.checker.support.errors")
    wants_all_frames = item.config.getoption("fulltrace", False) or os.environ.get("PRECEDE_DEBUG")
    if call.excinfo.errisinstance(AssertionError):
        _add_results(report, call.excinfo)
    elif errors and call.excinfo.errisinstance((errors.ModelError, errors.PropertyError)) and not wants_all_frames:
        _shorten_traceback(report, call.excinfo)


def _shorten_traceback(report: Any, raised: pytest.ExceptionInfo[Any]) -> None:
    """Keep only the test's own frames, and add a section with those of the model and the run."""
    from precede.checker.output.error_report import format_cause, is_callers_frame

    shortened = pytest.ExceptionInfo.from_exc_info((raised.type, raised.value, raised.tb))
    shortened.traceback = shortened.traceback.filter(lambda entry: is_callers_frame(entry.frame.raw))
    report.longrepr = shortened.getrepr(style="short", chain=False)
    if cause := format_cause(raised.value):
        report.longrepr.addsection("precede", "\n".join(cause))


def _add_results(report: Any, raised: pytest.ExceptionInfo[BaseException]) -> None:
    """Add a section for each result that a failed assertion mentions, unless its message already has the text."""
    types = tuple(getattr(sys.modules[module], name) for module, name in RESULT_TYPES.items() if module in sys.modules)
    if not types:
        return
    entry = raised.traceback[-1]
    names = set(re.findall(r"\w+", str(entry.statement))) if entry.frame.code.fullsource else set()
    # pytest keeps the values of an assertion's subexpressions in variables called @py_assert0, @py_assert1, ...
    values = [value for name, value in entry.locals.items() if name in names or name.startswith("@py_assert")]
    message = " ".join(raised.exconly().split())  # unlike `str`, this survives an exception without a text
    for text in dict.fromkeys(str(value) for value in values if isinstance(value, types)):
        if " ".join(text.split()) not in message:
            report.longrepr.addsection("precede", text)
