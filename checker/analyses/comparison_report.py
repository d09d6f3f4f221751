"""The text and the JSON of `precede compare`, for the `Comparison` of two sides, the models A and B.

The table has a row for the deliveries and for each measure, such as the bytes of a packet. It counts the cases in
which each side has more, and a shortest run to each kind of difference follows.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from rich.text import Text

from precede.checker.core.departures import readings_suffix
from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.loading import LoadedModel
from precede.checker.core.packet_sizes import describe_estimates
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import add_implied_properties
from precede.checker.core.trace import Trace
from precede.checker.render.report import describe_bounds, format_table
from precede.checker.search.beyond.sampling import sample_beyond
from precede.checker.support.formats import COMPARE
from precede.checker.support.progress import counted
from .comparison import Comparison, Difference, MeasureComparison, record_comparison
from .product_model import SIDES

NOTHING_COMPARED = "no message was sent in any run that both allow, so nothing was compared"
NOTHING_DELIVERED = "neither of the two ever delivers a message, so equal deliveries say nothing"


class ComparisonReport(MeasurementResult):
    """The output of `precede compare`. `traces` has a shortest run for each (measure, side that has more).

    `trace` is the run to the most important difference (deliveries before facts before sizes), and `explanation` says
    what differs at its end. They are None and empty if the models do not differ.
    """

    trace: Trace | None = None

    def __init__(self, problem: Problem, models: tuple[LoadedModel, LoadedModel], comparison: Comparison) -> None:
        self.bounds, self.models, self.comparison = problem.bounds, models, comparison
        trace_of = partial(record_comparison, comparison, models, self.bounds)
        self.traces = {(measure, side): trace_of(run.schedule or ()) for measure, side, run in comparison.differences()}
        first = comparison.first_difference()
        self.trace = None if first is None else self.traces[first.measure, first.side]
        self.explanation = "" if first is None else first.difference.explanation
        self.notes = [*problem.notes, *describe_estimates(comparison.estimated)]
        if not (comparison.copies and comparison.delivers):
            self.notes.append(NOTHING_DELIVERED if comparison.copies else NOTHING_COMPARED)
        self.refutations: dict[str, str] = {}
        """By side, how a sampled run fails."""

    def add_samples(self, problems: Sequence[Problem], keeps_processes: bool, on_text: Callable[[str], None]) -> None:
        """If no delivery differs within the bound, sample each of the two problems as `precede check` does."""
        if not self.is_complete or any(measure == "deliveries" for measure, _ in self.traces):
            return
        for side, problem in zip(SIDES, problems, strict=True):
            samples = sample_beyond(add_implied_properties(problem), on_text, processes=[] if keeps_processes else None)
            if samples.stopped:
                self.comparison = replace(self.comparison, stopped=samples.stopped)
                return
            if trace := samples.violation:
                self.refutations[side] = f"violates {samples.violated} in a sampled run with {trace.describe_size()}"
            elif samples.error:
                self.refutations[side] = f"fails in a sampled run: {samples.error}"

    @property
    def is_complete(self) -> bool:
        """Whether the whole bound was explored, and there were copies and deliveries to compare."""
        return bool(self.comparison.complete and self.comparison.copies and self.comparison.delivers)

    def lines(self) -> Iterator[Text]:
        """Yield the models, the bound, the table, and a shortest run to each kind of difference."""
        comparison = self.comparison
        yield from (Text(f"{side}: {_describe_model(model)}") for side, model in zip("AB", self.models, strict=True))
        for side, refutation in self.refutations.items():
            yield Text(f"{side.upper()} {refutation}; `precede check` shows it", style="bold red")
        yield Text(describe_bounds(self.bounds))
        if comparison.stopped:
            yield Text(f"incomplete: {comparison.stopped}; more differences may exist", style="bold yellow")
        yield from (Text(), *self._format_table())
        yield Text(
            f"  {comparison.copies:,} distinct copies compared for facts, units and bytes; {comparison.seconds:.2f} s"
        )
        yield Text("  bytes leave out packet headers")
        if comparison.distinct_states is not None:
            yield Text(f"  over {comparison.distinct_states:,} distinct global states of both side by side")
        for measure, side, difference in comparison.differences():
            steps = self.traces[measure, side].steps
            length = counted(len(steps), "step")
            yield from (Text(), Text(f"{measure}, {side.upper()} more, {length}: {difference.explanation}"))
            yield from (Text(f"  {number:>3}  {step.label}") for number, step in enumerate(steps, 1))
        yield from (Text(f"note: {note}") for note in self.notes)

    def _format_table(self) -> list[Text]:
        titles = ["", "compared", "equal", "A more", "B more", "mean of A", "mean of B"]
        exclusive = [_format_count(self.comparison.exclusive_deliveries[side].cases) for side in SIDES]
        rows = [titles, ["deliveries", "", "", *exclusive]]
        for measure, compared in self.comparison.measures.items():
            if compared is None:
                rows.append([measure, "not applicable"])
                continue
            counts = compared.count, compared.equal, *(compared.more[side].cases for side in SIDES)
            rows.append([measure, *map(_format_count, counts), *(f"{mean:.2f}" for mean in compared.means or ())])
        return format_table([row + [""] * (len(titles) - len(row)) for row in rows], right=range(1, len(titles)))

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede compare`."""
        comparison = self.comparison
        measures = {
            measure.replace(" ", "_"): compared and self._measure_fields(measure, compared)
            for measure, compared in comparison.measures.items()
        }
        models = {
            side: {
                "model": loaded.name,
                "readings": loaded.readings,
                "settings": [f"{name}={value}" for name, value in loaded.settings.items()],
                "refutation": self.refutations.get(side),
            }
            for side, loaded in zip(SIDES, self.models, strict=True)
        }
        return COMPARE.document(
            **models,
            bounds=self.bounds.as_json(),
            complete=comparison.complete,
            stopped=comparison.stopped,
            exit_code=self.exit_code,
            distinct_states=comparison.distinct_states,
            copies=comparison.copies,
            deliveries=self._difference_fields("deliveries", comparison.exclusive_deliveries),
            **measures,
            seconds=round(comparison.seconds, 3),
            notes=self.notes,
        )

    def _measure_fields(self, measure: str, compared: MeasureComparison) -> dict[str, Any]:
        mean_a, mean_b = compared.means or (None, None)
        totals = {"count": compared.count, "equal": compared.equal, "mean_a": mean_a, "mean_b": mean_b}
        return totals | self._difference_fields(measure, compared.more)

    def _difference_fields(self, measure: str, more: dict[str, Difference]) -> dict[str, Any]:
        fields = {}
        for side in SIDES:
            trace = self.traces.get((measure, side))
            labels = [step.label for step in trace.steps] if trace else None
            fields[f"more_{side}"] = {
                "cases": more[side].cases,
                "explanation": more[side].explanation or None,
                "trace_length": None if labels is None else len(labels),
                "steps": labels,
            }
        return fields


def _describe_model(loaded: LoadedModel) -> str:
    title = f"{loaded.name}: {loaded.model.title}" if loaded.model.title else loaded.name
    return title + readings_suffix(loaded.readings)


def _format_count(count: int | None) -> str:
    return "not counted" if count is None else f"{count:,}"
