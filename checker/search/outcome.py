"""The outcome of a check as users get it: the result, its text, and the trace of its shortest counterexample."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from rich.text import Text

from precede.checker.core.job_result import ResultReport
from precede.checker.core.problem import Problem
from precede.checker.core.result import Result, Schedule
from precede.checker.render.check_report import result_lines
from precede.checker.render.report import CONTROL_CHARACTERS, fit_lines, shortest_violation
from precede.checker.support.errors import ConfigurationError, ModelError, PrecedeError, PropertyError

if TYPE_CHECKING:
    from precede.checker.core.trace.data import Trace


@dataclass(frozen=True)
class CheckOutcome(ResultReport):
    """A problem with its result and counterexample, as `precede check` prints it and `precede.check` returns it."""

    problem: Problem
    result: Result
    verbose: bool = True
    """Whether the text includes initial states, default readings, counts, labels and notes on the engine."""
    hint: str | None = None
    """A line that comes before the verdict, since the violation may be due to an option and not to the model."""
    printed: tuple[tuple[str, Schedule], ...] = ()
    """The property and the run of each counterexample that was printed during the search, and is not repeated."""

    @cached_property
    def trace(self) -> Trace | None:
        """The counterexample of the property that the verdict names first, as a trace; None if there is none."""
        violation = shortest_violation(self.result)
        if violation is None or violation.witness is None:
            return None
        from precede.checker.core.trace.recorder import record_trace

        problem = self.problem
        run = violation.witness
        return record_trace(
            problem.calls,
            problem.bounds,
            run.schedule,
            property=violation.name,
            witness=run,
            scenario=problem.scenario,
            checked=problem.properties,
        )

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict, the shortest counterexample if there is one, and what was covered."""
        if self.hint:
            yield self.hint
        model = self.problem.calls.model
        run: list[Text] = []
        try:
            trace = self.trace
        except PrecedeError:  # the verdict stands, although its run cannot be recorded
            yield from result_lines(self.result, model.title, self.verbose, model)
            raise
        if trace is not None:
            from precede.checker.core.explanation.model_prints import format_prints
            from precede.checker.render.run_report import counterexample_lines

            run = self._refer_to_printed(trace) or counterexample_lines(trace, self.verbose)
            run += format_prints(self.problem.calls, trace.bounds, trace.schedule, self.problem.scenario)
        yield from result_lines(self.result, model.title, self.verbose, model, run)

    def _refer_to_printed(self, trace: Trace) -> list[Text]:
        """Return the lines that stand for a counterexample; none unless one that is as short was printed before."""
        printed = dict(self.printed).get(trace.violation.property) if trace.violation else None
        if printed is None or len(printed) > len(trace.steps):
            return []
        other = "" if printed == trace.schedule else "; --trace and --open give another, which is no shorter"
        return fit_lines(["", f"a counterexample for {trace.property_label} is shown above{other}"])

    def format_known_violation(self) -> str:
        """Return the shortest counterexample as plain text, for a check that goes on."""
        from precede.checker.render.run_report import counterexample_lines

        violation = shortest_violation(self.result)
        assert violation is not None and violation.witness is not None
        lines = [violation.witness.explanation]
        with suppress(ModelError, PropertyError, ConfigurationError):  # the final report says why it has no run
            assert self.trace is not None
            lines = list(map(str, counterexample_lines(self.trace)))
        text = "\n".join(lines).strip("\n")
        # The text has the model's values, which must not control the terminal.
        return CONTROL_CHARACTERS.sub("\ufffd", f"found so far: {violation.name} is violated\n\n{text}\n")
