"""Measured silences as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf
from typing import Any

from rich.text import Text

from ..errors import HOLDS, INCOMPLETE, STUCK, UNFAIR_CYCLE
from ..formats import SILENCE
from ..question import Problem
from ..report import describe_bounds, format_table
from ..trace import Trace
from .silence import StarvationResult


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


@dataclass(frozen=True)
class SilenceReport:
    """The result of `check --silence`."""

    problem: Problem
    result: StarvationResult

    @property
    def trace(self) -> Trace | None:
        """A run with the longest silence found, if there is one."""
        return self.result.trace

    @property
    def exit_code(self) -> int:
        """As for Delivery: 11 or 13 if a silence need never end, else 3 if the search was stopped, else 0."""
        if self.result.is_endless:
            return STUCK if self.result.is_stuck else UNFAIR_CYCLE
        return INCOMPLETE if self.result.stopped else HOLDS

    def lines(self) -> Iterator[Text]:
        """Yield the bounds, the table of rounds, the conclusion and the run."""
        problem, found = self.problem, self.result
        loaded, title = problem.calls.loaded, problem.calls.model.title
        yield Text(f"{loaded.name}: {title}" if title else loaded.name)
        yield Text(f"a process wants to send after any run of {describe_bounds(problem.bounds)}\n")
        at_least = "at least " if found.stopped else ""
        rows = [
            [str(k), "for ever" if rounds == inf else f"{at_least}{rounds}"] for k, rounds in enumerate(found.rounds)
        ]
        yield from format_table([["further sends of the others", "longest silence in rounds"], *rows], right=[0, 1])
        yield Text(f"\n{format_conclusion(found)}")
        if found.stopped:
            yield Text(f"incomplete: {found.stopped}; longer silences may exist", style="bold yellow")
        yield Text("a round lasts until the packets in transit at its start are received or have to wait")
        yield Text(f"visited {found.states:,} states in {found.seconds:.2f} s")
        yield from (Text(f"note: {note}") for note in problem.notes)
        if found.trace and found.message:
            p, dests = found.message.sender, ",".join(map(str, sorted(found.message.dests)))
            lines = [f"{number:4}  {step.label}" for number, step in enumerate(found.trace.steps, 1)]
            lines.insert(found.begins, f"      from here on, process {p} wants to send to {dests}")
            ending = (
                "the run can go on like this for ever" if found.is_endless else "the last round of the silence begins"
            )
            lines.append(f"      {'nothing more happens unless another process sends' if found.is_stuck else ending}")
            yield Text("\n".join(["\na run with the longest silence found\n", *lines]))

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        problem, found = self.problem, self.result
        return SILENCE.document(
            model=problem.calls.loaded.name,
            readings=problem.calls.loaded.readings,
            bounds=problem.bounds.as_json(),
            verdict="violated" if found.is_endless else "incomplete" if found.stopped else "holds",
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
