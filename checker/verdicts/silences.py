"""Evidence on the liveness of sending: `precede check --silence` as a task of the registry."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

from ..question import Question
from ..report import assumptions
from .exploring import key_of
from .outcomes import Outcome, Ran
from .tools import Tools


@dataclass(frozen=True)
class Silences:
    """`precede check --silence`: measures how long a sender can starve while the others send up to `later` messages."""

    question: Question
    later: int

    @property
    def key(self) -> object:
        """The identity of the task: the problem and the number of later sends."""
        return "silence", key_of(self.question), self.later

    @property
    def bound(self) -> str:
        """A description of the measured runs."""
        return f"{assumptions(self.question.bounds)}; then up to {self.later} sends during the silence"

    def run(self, names: Sequence[str], tools: Tools) -> Ran:
        """Measure. The outcomes are "silence ends", "others cannot prolong it" and "rounds with K sends" for each K."""
        from ..analyses.silence import measure_silence

        found = measure_silence(self.question.calls, self.later, on_progress=tools.show)
        outcomes = {
            "silence ends": Outcome("violated" if found.is_endless else "holds"),
            "others cannot prolong it": Outcome("violated" if found.grows else "holds"),
        }
        for sends, rounds in enumerate(found.rounds):
            measured = Outcome("violated") if rounds == inf else Outcome("measured", figure=int(rounds))
            outcomes[f"rounds with {sends} sends"] = measured
        if found.stopped:
            outcomes = dict.fromkeys(outcomes, Outcome("incomplete"))
        return Ran("silence", outcomes, self.bound, found.seconds, stopped=found.stopped)
