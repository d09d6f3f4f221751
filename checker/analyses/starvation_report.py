"""The text and the JSON of `precede check --silence`.

`starvation` defines the silence of a process, and measures it in asynchronous rounds.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf
from typing import Any

from rich.text import Text

from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.problem import Problem
from precede.checker.core.trace.data import Trace
from precede.checker.render.report import describe_bounds, format_table
from precede.checker.support.errors import HOLDS, INCOMPLETE, STUCK, UNFAIR_CYCLE
from precede.checker.support.formats.analyses import SILENCE
from precede.checker.support.verdicts import Verdict
from precede.models import Message
from .starvation import StarvationResult


@dataclass(frozen=True)
class SilenceReport(MeasurementResult):
    """The result of `check --silence`."""

    problem: Problem
    result: StarvationResult

    @property
    def trace(self) -> Trace | None:
        """A run with the longest silence found, if there is one."""
        return self.result.trace

    @property
    def failure_codes(self) -> list[int]:
        """As for Delivery: 11 or 13 if a silence need never end."""
        return [STUCK if self.result.is_stuck else UNFAIR_CYCLE] if self.result.is_endless else []

    @property
    def is_complete(self) -> bool:
        """Whether the whole bound was explored."""
        return not self.result.stopped

    def lines(self) -> Iterator[Text]:
        """Yield the bounds, the table of rounds, the conclusion and the run."""
        problem, found = self.problem, self.result
        loaded, title = problem.calls.loaded, problem.calls.model.title
        yield Text(f"{loaded.name}: {title}" if title else loaded.name)
        yield Text(f"a process wants to send after any run of {describe_bounds(problem.bounds)}\n")
        at_least = "at least " if found.stopped else ""
        rows = [[str(k), "for ever" if n == inf else f"{at_least}{n}"] for k, n in enumerate(found.rounds)]
        yield from format_table([["further sends of the others", "longest silence in rounds"], *rows], right=[0, 1])
        yield Text(f"\n{format_conclusion(found)}")
        if found.stopped:
            yield Text(f"incomplete: {found.stopped}; longer silences may exist", style="bold yellow")
        yield Text("a round lasts until the packets in transit at its start are received or have to wait")
        yield Text(f"visited {found.states:,} states in {found.seconds:.2f} s")
        yield from (Text(f"note: {note}") for note in problem.notes)
        if found.trace and found.message:
            run = self._format_run(found.trace, found.message)
            yield Text("\n".join(["\na run with the longest silence found\n", *run]))

    def _format_run(self, trace: Trace, wanted: Message) -> list[str]:
        dests = ",".join(map(str, sorted(wanted.dests)))
        lines = [f"{number:4}  {step.label}" for number, step in enumerate(trace.steps, 1)]
        lines.insert(self.result.begins, f"      from here on, process {wanted.sender} wants to send to {dests}")
        if self.result.is_stuck:
            ending = "nothing more happens unless another process sends"
        elif self.result.is_endless:
            ending = "the run can go on like this for ever"
        else:
            ending = "the last round of the silence begins"
        return [*lines, f"      {ending}"]

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        problem, found = self.problem, self.result
        return SILENCE.document(
            model=problem.calls.loaded.name,
            readings=problem.calls.loaded.readings,
            bounds=problem.bounds.as_json(),
            verdict={HOLDS: Verdict.HOLDS, INCOMPLETE: Verdict.INCOMPLETE}.get(self.exit_code, Verdict.VIOLATED),
            complete=found.stopped is None,
            stopped=found.stopped,
            exit_code=self.exit_code,
            rounds=[None if rounds == inf else rounds for rounds in found.rounds],
            process=found.message.sender if found.message else None,
            begins=found.begins,
            steps=[step.label for step in found.trace.steps] if found.trace else [],
            states=found.states,
            seconds=round(found.seconds, 3),
        )


def format_conclusion(result: StarvationResult) -> str:
    """Summarise the result in one sentence."""
    if result.is_endless:
        return "a process can stay silent for ever"
    if result.stopped:
        return "no endless silence was found so far"
    if not result.rounds[-1]:
        return "within this bound, every message is transmitted at once"
    if result.grows:
        return "within this bound, every silence ends once the others stop sending, but their sends prolong it"
    unaffected = ", and the others' sends do not prolong the longest" if len(result.rounds) > 1 else ""
    return f"within this bound, every silence ends{unaffected}"
