"""The job `precede ablate`: removes each labelled step of a model in turn, and prints a table of what breaks.

`ablation` does the searches, and defines the baseline search and a step's purpose.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from rich.text import Text

from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.limits import Limits
from precede.checker.core.packet_sizes import describe_estimates
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import add_implied_properties
from precede.checker.core.trace import Trace, record_trace, write_trace
from precede.checker.render.report import describe_bounds, fit_lines, format_readings, format_table
from precede.checker.search.beyond.outcome import add_verdict
from precede.checker.search.beyond.sampling import sample_beyond
from precede.checker.search.outcome import CheckOutcome
from precede.checker.search.vacuity_checks import add_sending_report
from precede.checker.support.errors import ConfigurationError, ModelError
from precede.checker.support.formats import ABLATION
from precede.checker.support.progress import Progress, format_progress
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from .ablation import Ablation, AblationResult, default_properties, is_unusable
from .joint_ablation import add_joint_purposes

NOTHING_REMOVED = "no step was taken out, since the model is wrong with all of them"


class _Row(NamedTuple):
    step: str
    purpose: str = ""
    counterexamples: str = ""
    states: str = ""
    size: str = ""
    statements: str = ""

    def without_size(self) -> tuple[str, ...]:
        return self.step, self.purpose, self.counterexamples, self.states, self.statements


class AblationReport(MeasurementResult):
    """Runs the searches of `precede ablate`, each within `limits`, and holds their results.

    Without `keeps_properties`, the default properties of an ablation replace those of the problem, and packets are
    measured too. Counterexamples are written into `trace_folder` as they are found. With `keeps_processes`, the samples
    beyond the bound have the problem's processes.
    """

    def __init__(
        self, problem: Problem, keeps_properties: bool, limits: Limits, trace_folder: Path | None,
        on_text: Callable[[str], None], keeps_processes: bool = False,
    ) -> None:  # fmt: skip
        def show(label: str, progress: Progress) -> None:
            on_text(f"{label}: {format_progress(progress)}")

        properties = problem.properties if keeps_properties else default_properties(problem.calls)
        self.ablation = Ablation(problem.calls, problem.bounds, properties, limits, not keeps_properties, on_text)
        self.baseline = self.ablation.run_baseline(lambda progress: on_text(format_progress(progress)))
        problem = replace(problem, properties=properties)
        if not keeps_properties and self.baseline.verdict == Verdict.HOLDS:
            with_senders = add_sending_report(add_implied_properties(problem), self.baseline)
            if with_senders.verdict == Verdict.VIOLATED:
                self.baseline = with_senders
        self._check = CheckOutcome(problem, self.baseline, verbose=False)
        if self.baseline.verdict == Verdict.HOLDS:
            judged = problem if keeps_properties else add_implied_properties(problem)
            samples = sample_beyond(judged, on_text, processes=[] if keeps_processes else None)
            raise_if_interrupted(samples.stopped)
            self._check = add_verdict(self._check, samples)
            self.baseline = self._check.result
            self.ablation.process_counts = samples.subject.process_counts
            self.ablation.checks_senders = judged.checks_senders
            self.ablation.sampled_lines = samples.lines
        self.notes = [*problem.notes, *([NOTHING_REMOVED] if self.failure_codes else self._general_notes())]
        self.trace_files: dict[str, dict[str, str]] = {}
        """The files that were written, by the label of the step and by property."""
        removals = []
        for removal in () if self.failure_codes else self.ablation.ablate_each(self.baseline, show):
            removals.append(removal)
            if trace_folder is not None:
                self.trace_files[removal.step.label] = dict(self._write_traces(removal, trace_folder))
        self.removals = add_joint_purposes(self.ablation, removals, show)

    @property
    def failure_codes(self) -> list[int]:
        """The code of `precede check` if the model is wrong with all its steps."""
        return [self.baseline.exit_code] if self.baseline.verdict == Verdict.VIOLATED else []

    @property
    def is_complete(self) -> bool:
        """Whether the purpose of every step is decided."""
        is_undecided = any(p.verdict == Verdict.INCOMPLETE for p in self.baseline.properties)
        return not is_undecided and all(removal.complete for removal in self.removals)

    @property
    def trace(self) -> Trace | None:
        """The counterexample of the model with all its steps, if it has one."""
        return self._check.trace

    def as_json(self) -> Any:
        """Return the JSON object of `precede ablate`."""
        baseline, size = self.baseline, self.ablation.size
        return ABLATION.document(
            model=baseline.model,
            readings=baseline.readings,
            bounds=baseline.bounds.as_json(),
            whole={p.name: p.verdict for p in baseline.properties},
            distinct_states=baseline.distinct_states if baseline.complete else None,
            mean_units=size and size.units,
            mean_bytes=size and size.bytes,
            labels=[removal.as_json(self.trace_files.get(removal.step.label, {})) for removal in self.removals],
            exit_code=self.exit_code,
            notes=self.notes,
        )

    def lines(self) -> Sequence[str | Text]:
        """Return the table: what each step is needed for, and the lengths of the shortest counterexamples."""
        if self.failure_codes:
            return [*self._check.lines(), *fit_lines([f"note: {NOTHING_REMOVED}"])]
        baseline, model = self.baseline, self.ablation.model
        readings = f", readings {format_readings(baseline)}" if baseline.readings else ""
        verdicts = ", ".join(f"{p.name} {p.verdict}" for p in baseline.properties)
        rows = [_Row("without", "needed for", "shortest counterexample", "global states", "mean packet", "statement")]
        states = f"{baseline.distinct_states:,}" if baseline.complete else ""
        rows.append(_Row("nothing", states=states, size=self.ablation.size.text if self.ablation.size else ""))
        rows += map(_format_removal, self.removals)
        has_sizes = any(row.size for row in rows[1:])
        table = [row if has_sizes else row.without_size() for row in rows]
        lines = [
            Text(f"{baseline.model}: {model.title or type(model).__name__}{readings}"),
            Text(f"{describe_bounds(baseline.bounds)}; with all steps: {verdicts}"),
            Text(),
            *format_table(table, right=[_Row._fields.index("states")]),
        ]
        lines += [Text(f"  {item.step.label}: {item.note}") for item in self.removals if item.note]
        if self.notes:
            lines.append(Text())
            lines += [Text(f"note: {note}") for note in self.notes]
        return lines

    def _general_notes(self) -> Iterator[str]:
        """Yield the notes that apply to the whole table."""
        if self.ablation.bases:
            yield (
                f"only the labels in {Path(self.ablation.file).name} are taken out; those that the model "
                f"inherits from {', '.join(self.ablation.bases)}, in other files, stay"
            )
        if self.ablation.size:
            yield from describe_estimates(self.ablation.size.estimated)
        for p in self.baseline.properties:
            if is_unusable(p):
                yield f"{p.name} is {p.verdict} with all steps already, so it is left out"
        if not self.baseline.complete:
            yield f"with all steps the search is incomplete: {self.baseline.stopped}"
        elif not self.baseline.transitions:
            yield "no message is ever sent, so the verdicts are about nothing"

    def _write_traces(self, removal: AblationResult, folder: Path) -> Iterator[tuple[str, str]]:
        """Write the counterexamples of one removal; yield (property, file). Add a note if the changed model fails."""
        without, model = f"without {removal.step.label}", Path(self.ablation.calls.loaded.name.replace(":", "-")).name
        for p in removal.properties:
            if p.witness is None or removal.calls is None:
                continue
            try:
                trace = removal.beyond if removal.beyond and removal.beyond.property_label == p.name else None
                trace = trace or record_trace(
                    removal.calls, self.ablation.bounds, p.witness.schedule, property=p.name, witness=p.witness
                )
            except (ModelError, ConfigurationError) as error:
                self.notes.append(f"{without}, {p.name}: no trace was written, since {error}")
                continue
            trace = replace(trace, source=f"precede ablate, {without}", removed_step=removal.step.label)
            names = (model, "without", removal.step.label, p.name)
            file = folder / ("-".join(re.sub(r"\W+", "-", name).strip("-") for name in names) + ".json")
            write_trace(replace(trace, title=f"{trace.title or trace.model}, {without}"), file)
            yield p.name, str(file)


def _format_removal(removal: AblationResult) -> _Row:
    lengths = [f"{p.name} {p.trace_length}" for p in removal.properties if p.trace_length is not None]
    return _Row(
        removal.step.label,
        describe_purpose(removal),
        counterexamples=", ".join(lengths),
        states="" if removal.distinct_states is None else f"{removal.distinct_states:,}",
        size=removal.size.text if removal.size else "",
        statements="; ".join(dict.fromkeys(removal.step.texts)),
    )


def describe_purpose(row: AblationResult) -> str:
    """Say what a step is needed for."""
    if row.needed_for is None:
        return "cannot be taken out" if row.complete else "not known"
    if not row.complete and not row.needed_for:
        return "nothing alone"
    so_far = "" if row.complete else " at least"
    return f"{', '.join(row.needed_for)}{so_far}" if row.needed_for else "nothing at this bound"
