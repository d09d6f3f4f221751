"""The base class of what every job (a check, a proof, an audit) returns.

A subclass supplies the text and the JSON, so that the command line and the Python functions treat all results alike.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import HOLDS
from precede.checker.support.hooks import html_renderers
from precede.checker.support.verdicts import Verdict, verdict_exit_code


class Judgement(ABC):
    """A result with a `verdict`. A subclass decides that, and the table `EXIT_CODES` gives its exit code."""

    @property
    @abstractmethod
    def verdict(self) -> str:
        """The `Verdict`, as in the JSON."""

    @property
    def failure_codes(self) -> Iterable[int]:
        """The exit code of each violation, difference or error, where that may not be the usual one of the verdict."""
        return ()

    @property
    def is_accepted(self) -> bool:
        """Whether the job has all that it was asked for, although its verdict alone would be no success."""
        return False

    @property
    def exit_code(self) -> int:
        """The exit code of the command."""
        return HOLDS if self.is_accepted else verdict_exit_code(self.verdict, self.failure_codes)


class JobResult(Judgement):
    """The outcome of a job: its `verdict`, `exit_code`, `json`, text, and display in a notebook.

    It is true exactly if its exit code is 0.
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
    def is_accepted(self) -> bool:
        """Whether the verdict is `not applicable`, since no property was to be checked."""
        return self.verdict == Verdict.NOT_APPLICABLE


class ResultReport(JobResult):
    """Presents another result, and has its verdict, exit code and JSON."""

    @property
    def presented(self) -> Any:
        """The `Judgement` that is presented, by default the attribute `result`."""
        return vars(self)["result"]

    @property
    def verdict(self) -> str:
        """The verdict of the presented result."""
        return str(self.presented.verdict)

    @property
    def failure_codes(self) -> Iterable[int]:
        """The exit code of the presented result."""
        return [self.presented.exit_code]

    @property
    def is_accepted(self) -> bool:
        """Whether the presented result is."""
        return bool(self.presented.is_accepted)

    def as_json(self) -> dict[str, Any]:
        """Return the document of the presented result."""
        return dict(self.presented.as_json())
