"""The answer to a question: the result, its shortest counterexample as a run, and both as text.

`precede check` prints it, and `from precede import check` returns it, so that both say the same.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from rich.text import Text

from .event_text import clarify_quiescence
from .exploration import model_check
from .progress import Progress
from .properties import add_claim_statement
from .question import Problem
from .report import counterexample_heading, result_lines, shortest_violation
from .result import Result
from .vacuity import add_sending_report

if TYPE_CHECKING:
    from .trace import Trace


@dataclass(frozen=True)
class CheckOutcome:
    """A problem with its result and counterexample, as `precede check` prints it and `precede.check` returns it."""

    problem: Problem
    result: Result
    verbose: bool = True
    """Whether the text includes the tables of counts and labels."""

    @property
    def exit_code(self) -> int:
        """The exit code of the result."""
        return self.result.exit_code

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        return self.result.as_json()

    @cached_property
    def trace(self) -> Trace | None:
        """The shortest counterexample as a recorded trace; None if there is none."""
        violation = shortest_violation(self.result)
        if violation is None or violation.witness is None:
            return None
        from .trace import record_trace

        problem = self.problem
        return record_trace(
            problem.calls, problem.bounds, violation.witness.schedule, property=violation.name, witness=violation.witness,
            scenario=problem.scenario,
        )  # fmt: skip

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict with what was covered, then the shortest counterexample step by step."""
        yield from result_lines(self.result, self.problem.calls.model.title, self.verbose)
        worst, trace = shortest_violation(self.result), self.trace
        if worst is not None and worst.witness is not None and trace is not None:
            from .trace.text import format_run

            explanation = add_claim_statement(
                worst.name, clarify_quiescence(trace.names.reworded(worst.witness.explanation))
            )
            yield f"\nthe {counterexample_heading(self.result)}, to {worst.name}: {explanation}\n"
            yield format_run(trace, differences=True)


def check_problem(problem: Problem, on_progress: Callable[[Progress], None] | None = None) -> CheckOutcome:
    """Run `model_check`, then look for blocked senders. Raises the errors of `model_check`."""
    result = add_sending_report(problem, model_check(problem, on_progress), on_progress)
    return CheckOutcome(problem, replace(result, notes=(*result.notes, *problem.notes)))
