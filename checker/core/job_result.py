"""The base class of what every job (a check, a proof, an audit) returns.

A subclass supplies the text and the JSON, so that the command line and the Python functions treat all results alike.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import HOLDS
from precede.checker.support.hooks import html_renderers
from precede.checker.support.verdicts import Verdict, verdict_exit_code


class JobResult(ABC):
    """The outcome of a job: its `verdict`, `exit_code`, `json`, text, and display in a notebook.

    A subclass decides the verdict. The table `EXIT_CODES` gives its exit code, and with that its truth.
    """

    if TYPE_CHECKING:  # a subclass defines it as a field or as a property, and a real property would forbid the first

        @property
        def trace(self) -> Any:
            """The run that `--trace` writes, usually a counterexample: a `Trace`, a `TlaTrace`, or None."""

    @abstractmethod
    def lines(self) -> Iterable[object]:
        """Return the text for people, as strings or rich text."""

    @abstractmethod
    def as_json(self) -> dict[str, Any]:
        """Return the versioned document of `--json`."""

    @property
    def verdict(self) -> str:
        """The `Verdict`, as in the JSON."""
        return str(self.as_json()["verdict"])

    @property
    def failure_codes(self) -> Iterable[int]:
        """The exit code of each violation or difference, where that may not be the usual one of the verdict."""
        return ()

    @property
    def exit_code(self) -> int:
        """The exit code of the command."""
        return verdict_exit_code(self.verdict, self.failure_codes)

    def __bool__(self) -> bool:
        return self.exit_code == HOLDS

    @property
    def restrictions(self) -> list[str]:
        """The clauses of the verdict on what this run has left out or assumed."""
        return list(self.json.get("restrictions", ()))

    @property
    def json(self) -> dict[str, Any]:
        """The document of `--json`."""
        return self.as_json()

    @property
    def import_notes(self) -> list[str]:
        """Always empty: a job refuses an outdated import."""
        return []

    def __str__(self) -> str:
        return "\n".join(map(str, self.lines()))

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str:
        # The code that draws pages is in a higher layer, and registers itself in this list.
        return html_renderers[-1](self)


class MeasurementResult(JobResult):
    """The result of a job that measures or tabulates. It succeeds without a verdict, unless it meets a violation."""

    @property
    def is_complete(self) -> bool:
        """Whether the job was not stopped, and had something to measure."""
        return True

    @property
    def verdict(self) -> str:
        """`violated` if there are `failure_codes`, else `incomplete` or `not applicable`."""
        if any(self.failure_codes):
            return Verdict.VIOLATED
        return Verdict.NOT_APPLICABLE if self.is_complete else Verdict.INCOMPLETE

    @property
    def exit_code(self) -> int:
        """The exit code of the verdict; 0 for `not applicable`, since no property was to be checked."""
        return HOLDS if self.verdict == Verdict.NOT_APPLICABLE else super().exit_code
