"""Tasks that produce evidence by exhaustive search, by guided random search, or by measuring sender starvation."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from ..engine.property_bits import MOST_OWN
from ..exploration import examine
from ..properties import select_properties
from ..report import assumptions
from ..result import Result, Witness
from ..stop_reason import is_interrupt
from .outcomes import Outcome, Ran
from .tools import Tools

if TYPE_CHECKING:
    from ..question import Question
    from ..trace import Trace


def key_of(question: Question) -> tuple[object, ...]:
    """Return a key that identifies a problem, apart from its properties."""
    loaded, scenario = question.calls.loaded, question.scenario
    settings = tuple(sorted((name, repr(value)) for name, value in loaded.settings.items()))
    text = scenario and (scenario.name, scenario.text)
    return loaded.name, tuple(sorted(loaded.readings.items())), settings, question.bounds, text


@dataclass(frozen=True)
class Check:
    """`precede check`: model-checks properties within a bound."""

    question: Question

    @property
    def key(self) -> object:
        """The identity of the task: the problem, the search options and the limits."""
        return "check", key_of(self.question), self.question.search, self.question.limits

    @property
    def bound(self) -> str:
        """A description of the explored runs."""
        scenario, search = self.question.scenario, self.question.search
        walks = f"{search.walks:,} random walks, seed {search.seed}, of " if search.order == "random" else ""
        return walks + assumptions(self.question.bounds, scenario.name if scenario else None)

    def run(self, names: Sequence[str], tools: Tools) -> Ran:
        """Check the named properties, in as few searches as the engine allows. Raises the errors of `model_check`."""
        rans = [self._explore(names[i : i + MOST_OWN], tools) for i in range(0, len(names), MOST_OWN)]
        outcomes = {name: outcome for ran in rans for name, outcome in ran.outcomes.items()}
        stopped = next((ran.stopped for ran in rans if ran.stopped is not None), None)
        seconds = sum(ran.seconds for ran in rans)
        return Ran(rans[0].engine, outcomes, self.bound, seconds, stopped=stopped)

    def _explore(self, names: Sequence[str], tools: Tools) -> Ran:
        calls, is_random = self.question.calls, self.question.search.order == "random"
        properties = select_properties(names, calls.model, calls.loaded.name)
        result = examine(replace(self.question, properties=properties), tools.show)
        engine = "walks" if is_random else result.engine
        interrupted = is_interrupt(result.stopped)
        stopped = result.stopped if interrupted or (not is_random and not result.complete) else None
        return Ran(engine, self._outcomes(result), self.bound, result.seconds, stopped=stopped)

    def _outcomes(self, result: Result) -> dict[str, Outcome]:
        return {
            p.name: Outcome(
                p.verdict,
                p.trace_length,
                explanation=p.witness.explanation if p.witness else p.note,
                shortest=result.shortest,
                trace=partial(self._trace, p.name, p.witness) if p.witness else None,
            )
            for p in result.properties
        }

    def _trace(self, name: str, witness: Witness) -> Trace:
        from ..trace import record

        q = self.question
        return record(q.calls, q.bounds, witness.schedule, property=name, witness=witness, scenario=q.scenario)


@dataclass(frozen=True)
class Seek:
    """`precede seek`: a guided random search. It can find violations, but cannot show that a property holds."""

    question: Question
    runs: int
    seed: int
    time_limit: float | None

    @property
    def key(self) -> object:
        """The identity of the task: the problem, the number of runs, the seed and the time limit."""
        return "seek", key_of(self.question), self.runs, self.seed, self.time_limit

    @property
    def bound(self) -> str:
        """A description of the sampled runs."""
        return f"{self.runs:,} directed runs, seed {self.seed}, of {assumptions(self.question.bounds)}"

    def run(self, names: Sequence[str], tools: Tools) -> Ran:
        """Search for violations of the named properties. The reported lengths are those after shrinking."""
        from ..seeking.found import seek

        loaded = self.question.calls.loaded
        properties = select_properties(names, loaded.model, loaded.name)
        result = seek(loaded, self.question.bounds, properties, runs=self.runs, seed=self.seed,
                      seconds=self.time_limit, on_text=tools.text)  # fmt: skip
        outcomes = {name: Outcome("incomplete") for name in names}
        for name, found in result.violations.items():
            trace = found.trace
            explanation = trace.violation.explanation if trace.violation else ""
            outcomes[name] = Outcome("violated", len(trace.steps), explanation=explanation, trace=partial(_same, trace))
        stopped = result.sought.stopped if is_interrupt(result.sought.stopped) else None
        return Ran("seek", outcomes, self.bound, result.sought.seconds, stopped=stopped)


def _same(trace: Trace) -> Trace:
    return trace
