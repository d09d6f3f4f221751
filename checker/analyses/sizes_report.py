"""Measured sizes of control information as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from rich.text import Text

from ..errors import HOLDS, INCOMPLETE
from ..formats import SIZES
from ..question import Question
from ..report import aligned, assumptions
from ..trace import Trace, record
from ..trace.text import show_run
from .sizes import NO_SIZE, Measured, Sizes, as_json

NOTHING_MEASURED = "no packet was in transit in any run, so nothing was measured"


@dataclass(frozen=True)
class SizesReport:
    """The result of `check --sizes`; `trace` is a shortest run to a largest packet."""

    problem: Question
    result: Sizes
    trace: Trace | None

    @property
    def exit_code(self) -> int:
        """3 if the search was stopped or no packet was measured, else 0."""
        return HOLDS if self.result.complete and not self.result.is_empty else INCOMPLETE

    def lines(self) -> Iterator[str | Text]:
        """Yield the model, the bounds, the table of sizes and the run to a largest packet."""
        calls, sizes = self.problem.calls, self.result
        yield f"{calls.loaded.name}: {calls.model.title}" if calls.model.title else calls.loaded.name
        yield assumptions(self.problem.bounds)
        if sizes.stopped:
            yield Text(f"incomplete: {sizes.stopped}; larger ones may exist", style="bold yellow")
        rows = [["", "distinct", "measure", "least", "mean", "most"], *spread_rows("packets", sizes.packets)]
        if sizes.signals.count:
            rows += spread_rows("signals", sizes.signals)
        yield ""
        yield from aligned(rows, right=[1, 3, 4, 5])
        yield f"  over {sizes.distinct_states:,} distinct global states, {sizes.seconds:.2f} s of search"
        yield from (f"note: {note}" for note in remarks(self.problem, sizes))
        if self.trace and sizes.largest:
            yield f"\na shortest run to a packet of {sizes.largest.size} {sizes.largest.measure}\n"
            yield show_run(self.trace, differences=True)

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        loaded, sizes = self.problem.calls.loaded, self.result
        return SIZES.document(
            model=loaded.name,
            readings=loaded.readings,
            bounds=self.problem.bounds.as_json(),
            complete=sizes.complete,
            stopped=sizes.stopped,
            exit_code=self.exit_code,
            distinct_states=sizes.distinct_states,
            **as_json(sizes),
            largest=largest_json(sizes, self.trace),
            seconds=round(sizes.seconds, 3),
            notes=remarks(self.problem, sizes),
        )


def run_to_largest(question: Question, measured: Sizes) -> Trace | None:
    """Return a shortest run to a largest packet; None if nothing was measured."""
    worst = measured.largest
    return record(question.calls, question.bounds, worst.schedule, source="precede sizes") if worst else None


def remarks(question: Question, measured: Sizes) -> list[str]:
    """Return the notes that accompany the sizes."""
    return [*question.notes, *([NOTHING_MEASURED] if measured.is_empty else [])]


def largest_json(measured: Sizes, trace: Trace | None) -> dict[str, Any] | None:
    """Return the largest packet and the run to it as a JSON object, or None."""
    worst = measured.largest
    if worst is None or trace is None:
        return None
    return {
        "measure": worst.measure,
        "size": worst.size,
        "message": f"{worst.message[0]}.{worst.message[1]}",
        "to": worst.to,
        "trace_length": len(worst.schedule),
        "steps": [step.label for step in trace.steps],
    }


def spread_rows(name: str, measured: Measured) -> list[list[str]]:
    """Return two rows of the table: one for units and one for bytes."""
    rows = []
    for measure, spread in (("units", measured.units), ("bytes", measured.bytes)):
        figures = [f"{spread.smallest:,}", f"{spread.mean:.2f}", f"{spread.largest:,}"] if spread else ["", "", ""]
        said = measure if spread or not measured.count else f"{measure}: {NO_SIZE}"
        rows.append([name, f"{measured.count:,}", said, *figures])
    return rows
