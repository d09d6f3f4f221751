"""The comparison of two algorithms, A and B, as a table, as JSON, and as traces that show the differences."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from rich.text import Text

from precede.checker.core.loading import LoadedModel
from precede.checker.core.problem import Problem
from precede.checker.core.report import describe_bounds, format_table
from precede.checker.core.trace import record_trace
from precede.checker.support.errors import HOLDS, INCOMPLETE
from precede.checker.support.formats import COMPARE
from .comparison import Comparison, Difference
from .sizes import NO_SIZE

NOTHING_COMPARED = "no message was sent in any run that both allow, so nothing was compared"
NOTHING_DELIVERED = "neither of the two ever delivers a message, so equal deliveries say nothing"


class ComparisonReport:
    """The output of `precede compare`. `traces` has a shortest run for each (measure, side that has more)."""

    def __init__(self, problem: Problem, models: tuple[LoadedModel, LoadedModel], comparison: Comparison) -> None:
        self.bounds, self.models, self.comparison = problem.bounds, models, comparison
        self.exit_code = HOLDS if comparison.complete and comparison.copies else INCOMPLETE
        self.traces = {
            (measure, side): record_trace(
                comparison.calls, self.bounds, difference.schedule or (), source="precede compare"
            )
            for measure, side, difference in comparison.differences()
        }
        self.notes = list(problem.notes)
        if not (comparison.copies and comparison.delivers):
            self.notes.append(NOTHING_DELIVERED if comparison.copies else NOTHING_COMPARED)

    def lines(self) -> Iterator[Text]:
        """Yield the models, the bound, the table, and a shortest run to each kind of difference."""
        found = self.comparison
        yield from (Text(f"{side}: {_describe(model)}") for side, model in zip("AB", self.models, strict=True))
        yield Text(describe_bounds(self.bounds))
        if found.stopped:
            yield Text(f"incomplete: {found.stopped}; more differences may exist", style="bold yellow")
        rows = [["", "compared", "equal", "A more", "B more", "mean of A", "mean of B"]]
        rows.append(
            ["deliveries", "", "", *(_format_count(found.exclusive_deliveries[side].cases) for side in "ab"), "", ""]
        )
        for measure, compared in found.measures.items():
            if compared is None:
                rows.append([measure, NO_SIZE if measure in ("units", "bytes") else "not applicable", *[""] * 5])
                continue
            means = [f"{mean:.2f}" for mean in compared.means] if compared.means else ["", ""]
            counts = compared.count, compared.equal, *(compared.more[side].cases for side in "ab")
            rows.append([measure, *map(_format_count, counts), *means])
        yield from (Text(), *format_table(rows, right=range(1, 7)))
        yield Text(f"  {found.copies:,} distinct copies compared for facts, units and bytes; {found.seconds:.2f} s")
        if found.distinct_states is not None:
            yield Text(f"  over {found.distinct_states:,} distinct global states of both side by side")
        for measure, side, difference in found.differences():
            steps = self.traces[measure, side].steps
            length = f"{len(steps)} step{'s' if len(steps) != 1 else ''}"
            yield from (Text(), Text(f"{measure}, {side.upper()} more, {length}: {difference.explanation}"))
            yield from (Text(f"  {number:>3}  {step.label}") for number, step in enumerate(steps, 1))
        yield from (Text(f"note: {note}") for note in self.notes)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede compare`."""
        found, compared = self.comparison, {}
        for measure, values in found.measures.items():
            mean_a, mean_b = (values.means if values else None) or (None, None)
            compared[measure.replace(" ", "_")] = values and {
                "count": values.count,
                "equal": values.equal,
                "mean_a": mean_a,
                "mean_b": mean_b,
                **dict(self._difference_fields(measure, values.more)),
            }
        models = {
            side: {
                "model": loaded.name,
                "readings": loaded.readings,
                "settings": [f"{name}={value}" for name, value in loaded.settings.items()],
            }
            for side, loaded in zip("ab", self.models, strict=True)
        }
        return COMPARE.document(
            **models,
            bounds=self.bounds.as_json(),
            complete=found.complete,
            stopped=found.stopped,
            exit_code=self.exit_code,
            distinct_states=found.distinct_states,
            copies=found.copies,
            deliveries=dict(self._difference_fields("deliveries", found.exclusive_deliveries)),
            **compared,
            seconds=round(found.seconds, 3),
            notes=self.notes,
        )

    def _difference_fields(self, measure: str, more: dict[str, Difference]) -> Iterator[tuple[str, dict[str, Any]]]:
        for side in "ab":
            trace = self.traces.get((measure, side))
            fields = {
                "cases": more[side].cases,
                "explanation": more[side].explanation or None,
                "trace_length": len(trace.steps) if trace else None,
                "steps": [step.label for step in trace.steps] if trace else None,
            }
            yield f"more_{side}", fields


def _describe(loaded: LoadedModel) -> str:
    title = f"{loaded.name}: {loaded.model.title}" if loaded.model.title else loaded.name
    readings = " ".join(f"{id}{letter}" for id, letter in loaded.readings.items())
    return f"{title}, readings {readings}" if readings else title


def _format_count(count: int | None) -> str:
    return "not counted" if count is None else f"{count:,}"
