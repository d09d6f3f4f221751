"""`JobResult`: the base of what every job returns, and of what a command prints and writes."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import HOLDS


class JobResult(ABC):
    """The outcome of a job, in the forms that a command writes: text, JSON, a trace and an exit code.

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

    def __repr__(self) -> str:
        return "\n".join(map(str, self.lines()))
