"""A pytest plugin: a failed `assert result.holds` shows the whole result, with its diagram.

pytest itself would cut the result down to one line. Switch the plugin off with `-p no:precede`.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Generator
from typing import Any

import pytest

RESULT_TYPES = {"precede.checker.api.results": "Checked", "precede.checker.core.job_result": "JobResult"}
"""Looked up only in modules that are loaded, so that the plugin costs other projects' tests nothing."""


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    """Add a section for each result that a failed assertion mentions, unless its message already has the text."""
    report = (yield).get_result()
    if call.excinfo is None or not call.excinfo.errisinstance(AssertionError):
        return
    types = tuple(getattr(sys.modules[module], name) for module, name in RESULT_TYPES.items() if module in sys.modules)
    if not types or not hasattr(report.longrepr, "addsection"):
        return
    entry = call.excinfo.traceback[-1]
    names = set(re.findall(r"\w+", str(entry.statement))) if entry.frame.code.fullsource else set()
    # pytest keeps the values of an assertion's subexpressions in variables called @py_assert0, @py_assert1, ...
    values = [value for name, value in entry.locals.items() if name in names or name.startswith("@py_assert")]
    message = " ".join(str(call.excinfo.value).split())
    for text in dict.fromkeys(str(value) for value in values if isinstance(value, types)):
        if " ".join(text.split()) not in message:
            report.longrepr.addsection("precede", text)
