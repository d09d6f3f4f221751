"""The result of Z3's bounded search with its counterexample as a run, in the shape of `answer.CheckOutcome`."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from rich.text import Text

from ..trace import Trace
from ..trace.text import format_run
from .bounded import BoundedResult, record_schedule
from .bounded_search import format_result


@dataclass(frozen=True)
class BoundedReport:
    """A printable result: `precede check --engine z3` prints it, and `check(engine="z3")` returns it."""

    result: BoundedResult

    @cached_property
    def trace(self) -> Trace | None:
        """The shortest counterexample, executed and recorded; None without one."""
        result, worst = self.result, self.result.shortest
        return None if worst is None else record_schedule(result.calls, result.bounds, worst, result.witnesses[worst])

    @property
    def exit_code(self) -> int:
        """The exit code of the result."""
        return self.result.exit_code

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        return self.result.as_json()

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict and the table of properties, then the shortest counterexample step by step."""
        yield from format_result(self.result)
        worst = self.result.shortest
        if worst is not None and self.trace is not None:
            yield f"\nthe shortest counterexample, to {worst}: {self.result.witnesses[worst].explanation}\n"
            yield format_run(self.trace, differences=True)
