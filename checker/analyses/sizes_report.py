"""The text and the JSON of `precede check --sizes`: a table of the sizes that `sizes` has measured, and a run.

Sizes are given in bytes and in the units of the algorithm's paper, for packets and for signals (control messages).
"""

from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Any

from rich.text import Text

from precede.checker.core.causal_past import format_message_id
from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.packet_sizes import ESTIMATE_RULES
from precede.checker.core.problem import Problem
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.recorder import record_trace
from precede.checker.render.report import describe_bounds, fit_lines, format_table
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.formats import SIZES
from .sizes import NO_SIZE, PacketSizes, SizeResult

NOTHING_MEASURED = "no packet was in transit in any run, so nothing was measured"


@dataclass(frozen=True)
class SizesReport(MeasurementResult):
    """The result of `check --sizes`; `trace` is a shortest run to a largest packet."""

    problem: Problem
    result: SizeResult
    trace: Trace | None

    @property
    def is_complete(self) -> bool:
        """Whether the whole bound was explored, and a packet was measured."""
        return self.result.complete and not self.result.is_empty

    @property
    def notes(self) -> list[str]:
        """The notes that accompany the sizes."""
        notes = [*self.problem.notes, *([NOTHING_MEASURED] if self.result.is_empty else [])]
        for measure, rule in ESTIMATE_RULES.items():
            missing = []
            for prefix, sizes in (("control", self.result.packets), ("signal", self.result.signals)):
                stats = getattr(sizes, measure)
                if stats and stats.estimated:
                    missing.append(f"{prefix}_{measure}")
            if missing:
                notes.append(f"without a method {' or '.join(missing)}, the {measure} are from the contents: {rule}")
        return notes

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
        yield from fit_lines([f"note: {note}" for note in self.notes])
        if self.trace and sizes.largest:
            yield f"\na shortest run to a packet of {sizes.largest.size} {sizes.largest.measure}"
            yield from counterexample_lines(self.trace)

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        loaded, sizes = self.problem.calls.loaded, self.result
        largest = None
        if (packet := sizes.largest) and self.trace:
            largest = {
                "measure": packet.measure,
                "size": packet.size,
                "message": format_message_id(packet.message),
                "to": packet.to,
                "trace_length": len(packet.schedule),
                "steps": [step.label for step in self.trace.steps],
            }
        return SIZES.document(
            model=loaded.name,
            readings=loaded.readings,
            bounds=self.problem.bounds.as_json(),
            complete=sizes.complete,
            stopped=sizes.stopped,
            exit_code=self.exit_code,
            distinct_states=sizes.distinct_states,
            packets=asdict(sizes.packets),
            signals=asdict(sizes.signals),
            largest=largest,
            seconds=round(sizes.seconds, 3),
            notes=self.notes,
        )


def record_largest_trace(problem: Problem, measured: SizeResult) -> Trace | None:
    """Return a shortest run to a largest packet; None if nothing was measured."""
    largest = measured.largest
    return (
        record_trace(problem.calls, problem.bounds, largest.schedule, source="precede check --sizes")
        if largest
        else None
    )


def format_statistics_rows(name: str, measured: PacketSizes) -> list[list[str]]:
    """Return two rows of the table: one for units and one for bytes."""
    rows = []
    for measure, stats in (("units", measured.units), ("bytes", measured.bytes)):
        numbers = [f"{stats.smallest:,}", f"{stats.mean:.2f}", f"{stats.largest:,}"] if stats else ["", "", ""]
        label = measure if stats or not measured.count else f"{measure}: {NO_SIZE}"
        rows.append([name, f"{measured.count:,}", label, *numbers])
    return rows
