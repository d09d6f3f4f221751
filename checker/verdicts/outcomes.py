"""The results of running one piece of evidence."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from ..stop_reason import Stopped, StopReason, reason_of
from .rows import Expected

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

    def meets(self, expected: Expected) -> bool:
        """Return whether this is the expected outcome. The length is compared only if the registry states one."""
        if (self.verdict, self.figure) != (expected.verdict, expected.figure):
            return False
        return expected.steps is None or self.steps == expected.steps

    @property
    def text(self) -> str:
        """The outcome in the registry's notation, such as "violated 6"."""
        return Expected(self.verdict, self.steps, self.figure).text


@dataclass(frozen=True)
class Ran:
    """The result of one task: its outcomes by property name, with their bound and assumptions.

    `bound` is None if they hold for any number of processes; `stopped` is the reason if the task ended early.
    """

    engine: str
    outcomes: dict[str, Outcome]
    bound: str | None
    seconds: float
    assumptions: tuple[str, ...] = ()
    stopped: str | None = None


def as_text(ran: Ran) -> str:
    """Serialise a result as one line of JSON. For a trace it records only whether there is one."""
    outcomes = {
        name: [o.verdict, o.steps, o.figure, o.explanation, o.shortest, o.trace is not None]
        for name, o in ran.outcomes.items()
    }
    reason = reason_of(ran.stopped) or StopReason.OTHER
    whole = [ran.engine, outcomes, ran.bound, ran.seconds, ran.assumptions, ran.stopped, reason.value]
    return json.dumps(whole, default=lambda number: number.item())  # for NumPy scalars


def ran_of(text: str, trace_of: Callable[[str], Trace]) -> Ran:
    """Invert `serialize_result`. `trace_of` recomputes a trace when it is needed."""
    engine, found, bound, seconds, assumptions, stopped, reason = json.loads(text)
    outcomes = {
        name: Outcome(verdict, steps, figure, explanation, shortest, partial(trace_of, name) if has_trace else None)
        for name, (verdict, steps, figure, explanation, shortest, has_trace) in found.items()
    }
    return Ran(engine, outcomes, bound, seconds, tuple(assumptions), stopped and Stopped(stopped, StopReason(reason)))
