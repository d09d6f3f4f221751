"""The results of running one piece of evidence."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from ..stop_reason import Stopped, StopReason, reason_of
from .rows import ExpectedOutcome

if TYPE_CHECKING:
    from ..trace import Trace


@dataclass(frozen=True)
class Outcome:
    """The outcome of a task for one property.

    `verdict` is holds, violated, incomplete or not applicable (a search); proved, refuted or open (Z3); same or differs
    (a comparison); or measured, with a `figure`. `steps` is the length of the counterexample or differing run,
    `shortest` says that the bound allows no shorter one, and `trace` records it.
    """

    verdict: str
    steps: int | None = None
    figure: int | None = None
    explanation: str = ""
    shortest: bool = False
    trace: Callable[[], Trace] | None = None

    def matches(self, expected: ExpectedOutcome) -> bool:
        """Return whether this is the expected outcome. The length is compared only if the registry states one."""
        if (self.verdict, self.figure) != (expected.verdict, expected.figure):
            return False
        return expected.steps is None or self.steps == expected.steps

    @property
    def text(self) -> str:
        """The outcome in the registry's notation, such as "violated 6"."""
        return ExpectedOutcome(self.verdict, self.steps, self.figure).text


@dataclass(frozen=True)
class TaskResult:
    """The result of one task: its outcomes by property name, with their bound and assumptions.

    `bound` is None if they hold for any number of processes; `stopped` is the reason if the task ended early.
    """

    engine: str
    outcomes: dict[str, Outcome]
    bound: str | None
    seconds: float
    assumptions: tuple[str, ...] = ()
    stopped: str | None = None


def serialize_result(result: TaskResult) -> str:
    """Serialise a result as one line of JSON. For a trace it records only whether there is one."""
    outcomes = {
        name: [o.verdict, o.steps, o.figure, o.explanation, o.shortest, o.trace is not None]
        for name, o in result.outcomes.items()
    }
    reason = reason_of(result.stopped) or StopReason.OTHER
    whole = [result.engine, outcomes, result.bound, result.seconds, result.assumptions, result.stopped, reason.value]
    return json.dumps(whole, default=lambda number: number.item())  # for NumPy scalars


def deserialize_result(text: str, trace_of: Callable[[str], Trace]) -> TaskResult:
    """Invert `serialize_result`. `trace_of` recomputes a trace when it is needed."""
    engine, found, bound, seconds, assumptions, stopped, reason = json.loads(text)
    outcomes = {
        name: Outcome(verdict, steps, figure, explanation, shortest, partial(trace_of, name) if has_trace else None)
        for name, (verdict, steps, figure, explanation, shortest, has_trace) in found.items()
    }
    return TaskResult(
        engine, outcomes, bound, seconds, tuple(assumptions), stopped and Stopped(stopped, StopReason(reason))
    )
