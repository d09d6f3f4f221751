"""Measured sizes of control information as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from rich.text import Text

from ..errors import HOLDS, INCOMPLETE
from ..formats import SIZES
from ..question import Problem
from ..report import describe_bounds, format_table
from ..trace import Trace, record_trace
from ..trace.text import format_run
from .sizes import NO_SIZE, PacketSizes, SizeResult, statistics_json

NOTHING_MEASURED = "no packet was in transit in any run, so nothing was measured"


@dataclass(frozen=True)
class SizesReport:
    """The result of `check --sizes`; `trace` is a shortest run to a largest packet."""

    problem: Problem
    result: SizeResult
    trace: Trace | None

    @property
    def exit_code(self) -> int:
        """3 if the search was stopped or no packet was measured, else 0."""
        return HOLDS if self.result.complete and not self.result.is_empty else INCOMPLETE

    def lines(self) -> Iterator[str | Text]:
        """Yield the model, the bounds, the table of sizes and the run to a largest packet."""
        calls, sizes = self.problem.calls, self.result
        yield f"{calls.loaded.name}: {calls.model.title}" if calls.model.title else calls.loaded.name
        yield describe_bounds(self.problem.bounds)
        if sizes.stopped:
            yield Text(f"incomplete: {sizes.stopped}; larger ones may exist", style="bold yellow")
        rows = [["", "distinct", "measure", "least", "mean", "most"], *format_statistics_rows("packets", sizes.packets)]
        if sizes.signals.count:
            rows += format_statistics_rows("signals", sizes.signals)
        yield ""
        yield from format_table(rows, right=[1, 3, 4, 5])
        yield f"  over {sizes.distinct_states:,} distinct global states, {sizes.seconds:.2f} s of search"
        yield from (f"note: {note}" for note in collect_notes(self.problem, sizes))
        if self.trace and sizes.largest:
            yield f"\na shortest run to a packet of {sizes.largest.size} {sizes.largest.measure}\n"
            yield format_run(self.trace, differences=True)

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
            **statistics_json(sizes),
            largest=largest_json(sizes, self.trace),
            seconds=round(sizes.seconds, 3),
            notes=collect_notes(self.problem, sizes),
        )


def record_largest_trace(problem: Problem, measured: SizeResult) -> Trace | None:
    """Return a shortest run to a largest packet; None if nothing was measured."""
    largest = measured.largest
    return record_trace(problem.calls, problem.bounds, largest.schedule, source="precede sizes") if largest else None


def collect_notes(problem: Problem, measured: SizeResult) -> list[str]:
    """Return the notes that accompany the sizes."""
    return [*problem.notes, *([NOTHING_MEASURED] if measured.is_empty else [])]


def largest_json(measured: SizeResult, trace: Trace | None) -> dict[str, Any] | None:
    """Return the largest packet and the run to it as a JSON object, or None."""
    largest = measured.largest
    if largest is None or trace is None:
        return None
    return {
        "measure": largest.measure,
        "size": largest.size,
        "message": f"{largest.message[0]}.{largest.message[1]}",
        "to": largest.to,
        "trace_length": len(largest.schedule),
        "steps": [step.label for step in trace.steps],
    }


def format_statistics_rows(name: str, measured: PacketSizes) -> list[list[str]]:
    """Return two rows of the table: one for units and one for bytes."""
    rows = []
    for measure, spread in (("units", measured.units), ("bytes", measured.bytes)):
        figures = [f"{spread.smallest:,}", f"{spread.mean:.2f}", f"{spread.largest:,}"] if spread else ["", "", ""]
        label = measure if spread or not measured.count else f"{measure}: {NO_SIZE}"
        rows.append([name, f"{measured.count:,}", label, *figures])
    return rows
