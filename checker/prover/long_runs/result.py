"""The result of the long runs: how large each became, what it left untested, and any violation."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import property_name
from precede.checker.core.result import Schedule
from precede.checker.core.trace import Trace
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import worst_exit_code
from .counterexample import record_violation
from .monitor import MAX_PAST, Violation

# Why a run is shorter than planned. Of these, only OUT_OF_TIME and STUCK_CALL depend on the machine.
OUT_OF_WORK, OUT_OF_TIME = "work budget", "time budget"
REFUSED_SENDS, UNDELIVERED = "the model refused sends", "messages stayed undelivered"
STUCK_CALL = "a call did not return"
STALLS = (REFUSED_SENDS, UNDELIVERED, STUCK_CALL)
"""The reasons that lie with the model, but are no violation by themselves."""


class RunSize(NamedTuple):
    """The size that one run reached."""

    workload: str
    processes: int
    messages: int
    steps: int
    backlog: int  # the most packets that were in transit on one channel
    stopped: str | None  # why it ended early
    violated: str | None = None  # the property whose violation ended it
    crashes: int = 0

    def __str__(self) -> str:
        size = f"{self.processes} processes, {counted(self.messages, 'message')}, {counted(self.steps, 'step')}"
        return f"{size}, {counted(self.crashes, 'crash', 'crashes')}" if self.crashes else size


@dataclass
class LongRuns:
    """The result of `run_long`. A violation ends its run, so each violated property has a run of its own."""

    runs: list[RunSize] = field(default_factory=list)
    constants_beyond: list[int] = field(default_factory=list)
    """The integers in the model's code that no run's number of messages exceeded. A bug may hide beyond them."""
    sampled: list[str] = field(default_factory=list)  # the properties that were checked at only some steps
    never_ran: dict[str, list[int]] = field(default_factory=dict)  # by file, the model's lines that no run executed
    violation: Violation | None = None  # the most serious one, which decides the exit code
    schedule: Schedule = ()  # the events of its run
    violations: dict[str, Violation] = field(default_factory=dict)  # all of them, by property
    lesser: list[tuple[Violation, Schedule]] = field(default_factory=list)  # the others, with the events of their runs
    evaluated: Counter[str] = field(default_factory=Counter)  # by property, the cases that could have violated it
    refuses_sends: bool = False
    """Whether the model refused a send in some run, if only for a while."""

    @property
    def violating_run(self) -> RunSize:
        """The run that ends in `violation`."""
        assert self.violation is not None
        return self.find_run(property_name(self.violation.item))

    def find_run(self, name: str) -> RunSize:
        """Return the run that violates the property with this name."""
        return next(run for run in self.runs if run.violated == name)

    def add_violation(self, violation: Violation, schedule: Schedule) -> None:
        """Record a violation with its run. It becomes `violation` if it is more serious than all earlier ones."""
        self.violations[property_name(violation.item)] = violation
        if self.violation is not None:
            if worst_exit_code([self.violation.exit_code, violation.exit_code]) == self.violation.exit_code:
                self.lesser.append((violation, schedule))
                return
            self.lesser.append((self.violation, self.schedule))
        self.violation, self.schedule = violation, schedule

    @property
    def has_stuck_call(self) -> bool:
        """Whether some run ended in a call of the user's code that did not return."""
        return any(run.stopped == STUCK_CALL for run in self.runs)

    def lines(self) -> Iterator[str]:
        """Yield the bounds of the runs, and what they left untested."""
        for run in self.runs:
            cut = f"; cut short: {run.stopped}" if run.stopped else ""
            yield f"{run.workload}: {run}, up to {run.backlog:,} on one channel{cut}"
        unevaluated = [name for name, count in self.evaluated.items() if not count]
        if unevaluated:
            yield f"never evaluated: {', '.join(unevaluated)}"
        if self.sampled:
            yield f"checked at a sample of the steps, up to message {MAX_PAST:,}: {', '.join(self.sampled)}"
        if self.constants_beyond:
            yield f"constants that no run reached: {', '.join(map(str, self.constants_beyond))}"
        missing = "; ".join(f"{file}: {_format_ranges(lines)}" for file, lines in self.never_ran.items())
        yield f"lines that never ran: {missing or 'none'}"

    def as_json(self) -> dict[str, Any]:
        """Return the field `long_runs` of a theorem."""
        return {
            "runs": [run._asdict() for run in self.runs],
            "constants_beyond": self.constants_beyond,
            "sampled": self.sampled,
            "evaluated": dict(self.evaluated),
            "never_ran": [{"file": file, "lines": lines} for file, lines in self.never_ran.items()],
        }

    def record_trace(self, calls: ModelCalls, on_text: Callable[[str], None] = lambda text: None) -> Trace | None:
        """Return the shrunk trace of `violation`. If its run is too long for one, try the `lesser` ones; else None."""
        if self.violation is None:
            return None
        for violation, schedule in [(self.violation, self.schedule), *self.lesser]:
            processes = self.find_run(property_name(violation.item)).processes
            if trace := record_violation(calls, processes, schedule, violation, on_text):
                return trace
        return None


def _format_ranges(numbers: Sequence[int]) -> str:
    """Format ascending numbers such as 3, 4, 5, 9 as "3-5, 9"."""
    firsts = [number for number in numbers if number - 1 not in numbers]
    lasts = [number for number in numbers if number + 1 not in numbers]
    ranges = zip(firsts, lasts, strict=True)
    return ", ".join(str(first) if first == last else f"{first}-{last}" for first, last in ranges)
