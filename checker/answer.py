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
from .exploration import examine
from .progress import Progress
from .properties import with_statement
from .question import Question
from .report import counterexample_text, first_violation, result_lines
from .result import Result
from .vacuity import add_sending

if TYPE_CHECKING:
    from .trace import Trace


@dataclass(frozen=True)
class Answer:
    """A problem with its result and counterexample, as `precede check` prints it and `precede.check` returns it."""

    question: Question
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
        worst = first_violation(self.result)
        if worst is None or worst.witness is None:
            return None
        from .trace import record

        asked = self.question
        return record(
            asked.calls, asked.bounds, worst.witness.schedule, property=worst.name, witness=worst.witness,
            scenario=asked.scenario,
        )  # fmt: skip

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict with what was covered, then the shortest counterexample step by step."""
        yield from result_lines(self.result, self.question.calls.model.title, self.verbose)
        worst, trace = first_violation(self.result), self.trace
        if worst is not None and worst.witness is not None and trace is not None:
            from .trace.text import show_run

            explanation = with_statement(
                worst.name, clarify_quiescence(trace.names.reworded(worst.witness.explanation))
            )
            yield f"\nthe {counterexample_text(self.result)}, to {worst.name}: {explanation}\n"
            yield show_run(trace, differences=True)


def answer(question: Question, on_progress: Callable[[Progress], None] | None = None) -> Answer:
    """Run `model_check`, then look for blocked senders. Raises the errors of `model_check`."""
    result = add_sending(question, examine(question, on_progress), on_progress)
    return Answer(question, replace(result, notes=(*result.notes, *question.notes)))
