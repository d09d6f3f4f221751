"""The base of all errors of precede. It is here because the checker and the runtime share only this package."""

from __future__ import annotations

from typing import Any


class PrecedeError(Exception):
    """Base of all errors of precede and its runtime: `str(error)` is one line that says what is wrong and what to do.

    `exit_code` is the code with which a command ends after this error.
    """

    exit_code = 1
    report: Any = None
    """If a model, program or property has failed in a run that a search found: that run, with `lines` and `trace`."""

    @property
    def trace(self) -> Any:
        """The `Trace` of the run to the failure; None if there is none."""
        return None if self.report is None else self.report.trace
