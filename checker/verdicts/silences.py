"""Evidence on the liveness of sending: `precede check --silence` as a task of the registry."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

from ..question import Problem
from ..report import describe_bounds
from .exploring import problem_key
from .outcomes import Outcome, TaskResult
from .tools import TaskContext


@dataclass(frozen=True)
class StarvationTask:
    """`precede check --silence`: measures how long a sender can starve while the others send up to `later` messages."""

    problem: Problem
    later: int

    @property
    def key(self) -> object:
        """The identity of the task: the problem and the number of later sends."""
        return "silence", problem_key(self.problem), self.later

    @property
    def bound(self) -> str:
        """A description of the measured runs."""
        return f"{describe_bounds(self.problem.bounds)}; then up to {self.later} sends during the silence"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Measure. The outcomes are "silence ends", "others cannot prolong it" and "rounds with K sends" for each K."""
        from ..analyses.silence import measure_starvation

        found = measure_starvation(self.problem.calls, self.later, on_progress=context.show_progress)
        outcomes = {
            "silence ends": Outcome("violated" if found.is_endless else "holds"),
            "others cannot prolong it": Outcome("violated" if found.grows else "holds"),
        }
        for sends, rounds in enumerate(found.rounds):
            measured = Outcome("violated") if rounds == inf else Outcome("measured", figure=int(rounds))
            outcomes[f"rounds with {sends} sends"] = measured
        if found.stopped:
            outcomes = dict.fromkeys(outcomes, Outcome("incomplete"))
        return TaskResult("silence", outcomes, self.bound, found.seconds, stopped=found.stopped)
