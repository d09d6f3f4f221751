"""A whole ablation: each labelled step removed in turn, reported as a table, as JSON and as trace files."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from rich.text import Text

from precede.checker.core.problem import Problem
from precede.checker.core.report import describe_bounds, format_readings, format_table
from precede.checker.core.trace import record_trace, write_trace
from precede.checker.search.explicit import Limits
from precede.checker.support.errors import ConfigurationError, ModelError
from precede.checker.support.progress import Progress, format_progress
from .ablation import Ablation, AblationResult, add_joint_purposes, as_json, default_properties, exit_code


class AblationReport:
    """Runs the searches of `precede ablate`, each within `limits`, and holds their results.

    Without `keeps_properties`, the default properties of an ablation replace those of the problem, and packets are
    measured too. Counterexamples are written into `trace_folder` as they are found.
    """

    trace = None

    def __init__(
        self, problem: Problem, keeps_properties: bool, limits: Limits, trace_folder: Path | None,
        on_text: Callable[[str], None],
    ) -> None:  # fmt: skip
        def show(label: str, progress: Progress) -> None:
            on_text(f"{label}: {format_progress(progress)}")

        properties = problem.properties if keeps_properties else default_properties(problem.calls)
        self.ablation = Ablation(problem.calls, problem.bounds, properties, limits, measures_sizes=not keeps_properties)
        self.whole = self.ablation.run_baseline(lambda progress: on_text(format_progress(progress)))
        self.notes = [*problem.notes, *self._general_notes()]
        self.trace_files: dict[str, dict[str, str]] = {}
        removals = []
        for removal in self.ablation.ablate_each(self.whole, show):
            removals.append(removal)
            if trace_folder is not None:
                self.trace_files[removal.step.label] = dict(self._write_traces(removal, trace_folder))
        self.removals = add_joint_purposes(self.ablation, removals, show)
        self.exit_code = exit_code(self.whole, self.removals)

    def as_json(self) -> Any:
        """Return the JSON object of `precede ablate`."""
        return as_json(self.whole, self.removals, self.trace_files, self.notes, self.ablation.size)

    def lines(self) -> list[Text]:
        """Return the table: what each step is needed for, and the lengths of the shortest counterexamples."""
        whole, model = self.whole, self.ablation.model
        readings = f", readings {format_readings(whole)}" if whole.readings else ""
        verdicts = ", ".join(f"{p.name} {p.verdict}" for p in whole.properties)
        sizes = [size.text if size else "" for size in (self.ablation.size, *(one.size for one in self.removals))]
        rows = [("without", "needed for", "shortest counterexample", "global states", "mean packet", "statement")]
        rows.append(("nothing", "", "", f"{whole.distinct_states:,}" if whole.complete else "", sizes[0], ""))
        for one, size in zip(self.removals, sizes[1:], strict=True):
            lengths = [f"{p.name} {p.trace_length}" for p in one.properties if p.trace_length is not None]
            states = "" if one.distinct_states is None else f"{one.distinct_states:,}"
            texts = "; ".join(dict.fromkeys(one.step.texts))
            rows.append((one.step.label, describe_purpose(one), ", ".join(lengths), states, size, texts))
        return [
            Text(f"{whole.model}: {model.title or type(model).__name__}{readings}"),
            Text(f"{describe_bounds(whole.bounds)}; with all steps: {verdicts}"),
            Text(),
            *format_table(rows if any(sizes) else [(*row[:4], row[5]) for row in rows], right=[3]),
            *(Text(f"  {one.step.label}: {one.note}") for one in self.removals if one.note),
            *([Text()] if self.notes else []),
            *(Text(f"note: {note}") for note in self.notes),
        ]

    def _general_notes(self) -> Iterator[str]:
        """Yield the notes that apply to the whole table."""
        if self.ablation.bases:
            yield (
                f"only the labels in {Path(self.ablation.module.file).name} are taken out; those that the model "
                f"inherits from {', '.join(self.ablation.bases)}, in other files, stay"
            )
        for p in self.whole.properties:
            if p.verdict in ("violated", "not applicable") or p.empty:
                yield f"{p.name} is {p.verdict} with all steps already, so it is left out"
        if not self.whole.complete:
            yield f"with all steps the search is incomplete: {self.whole.stopped}"
        elif not self.whole.transitions:
            yield "no message is ever sent, so the verdicts are about nothing"

    def _write_traces(self, removal: AblationResult, folder: Path) -> Iterator[tuple[str, str]]:
        """Write the counterexamples of one removal; yield (property, file). Add a note if the changed model fails."""
        without, model = f"without {removal.step.label}", Path(self.ablation.calls.loaded.name.replace(":", "-")).name
        for p in removal.properties:
            if p.witness is None or removal.calls is None:
                continue
            try:
                trace = record_trace(removal.calls, self.ablation.bounds, p.witness.schedule, property=p.name,
                               witness=p.witness, source=f"precede ablate, {without}")  # fmt: skip
            except (ModelError, ConfigurationError) as error:
                self.notes.append(f"{without}, {p.name}: no trace was written, since {error}")
                continue
            names = (model, "without", removal.step.label, p.name)
            file = folder / ("-".join(re.sub(r"\W+", "-", name).strip("-") for name in names) + ".json")
            write_trace(replace(trace, title=f"{trace.title or trace.model}, {without}"), file)
            yield p.name, str(file)


def describe_purpose(one: AblationResult) -> str:
    """Say what a step is needed for."""
    if one.needed_for is None:
        return "cannot be taken out" if one.complete else "not known"
    if not one.complete and not one.needed_for:
        return "nothing alone"
    so_far = "" if one.complete else " at least"
    return f"{', '.join(one.needed_for)}{so_far}" if one.needed_for else "nothing at this bound"
