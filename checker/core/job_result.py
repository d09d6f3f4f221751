"""The base class of what every job (a check, a proof, an audit) returns.

A subclass supplies the text and the JSON, so that the command line and the Python functions treat all results alike.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import HOLDS, INCOMPLETE
from precede.checker.support.hooks import html_renderers
from precede.checker.support.verdicts import Verdict


class JobResult(ABC):
    """The outcome of a job: its `verdict`, `exit_code`, `json`, text, and display in a notebook.

    The functions of `support.verdicts` give the verdict and the exit code, so that all jobs agree on their precedence.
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
    def exit_code(self) -> int:
        """The exit code of the command."""
        return HOLDS

    @property
    def verdict(self) -> str:
        """`violated` or `incomplete` as the exit code says; else `not applicable`, since the job only measures."""
        # A job that checks something overrides this: "holds" needs evidence, and exit code 0 is none.
        return {HOLDS: Verdict.NOT_APPLICABLE, INCOMPLETE: Verdict.INCOMPLETE}.get(self.exit_code, Verdict.VIOLATED)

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
