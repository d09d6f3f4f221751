"""Ablation: removes each labelled step of a model in turn, and model-checks the rest to see what the step is for.

If a model violates CausalOrder without a step, the *purpose* of that step is safety; `PURPOSES` has the others. The
search of the model with all its steps is the *baseline search*. A property is `empty` if it had nothing to check.

    ablation = Ablation(calls, bounds, default_properties(calls), Limits())
    for result in ablation.ablate_each(ablation.run_baseline()):
        print(result.step.label, result.needed_for)
"""

import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, fields, replace
from functools import cached_property
from importlib.util import decode_source
from pathlib import Path
from types import CodeType
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading.labels import ModuleLabels
from precede.checker.core.loading.user_code import execute_module, format_exception, format_names
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.hidden_state import find_label_owners
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import UserProperty, add_integrity, property_name, select_properties
from precede.checker.core.property_records import (
    AGREEMENT,
    CAUSAL_ORDER,
    DELIVERY,
    FIFO_ORDER,
    INTEGRITY,
    MINIMALITY,
    RECORDS,
)
from precede.checker.core.property_records.record import Culprit, Kind
from precede.checker.core.result import PropertyResult, Result
from precede.checker.core.trace import Trace
from precede.checker.imports.places import belongs_to_user
from precede.checker.imports.records import find_home
from precede.checker.imports.scope import enter_scope
from precede.checker.search.beyond.outcome import update_result
from precede.checker.search.beyond.sampling import sample_beyond
from precede.checker.search.dispatch import model_check
from precede.checker.search.series import OnProgress
from precede.checker.support.errors import ModelError, PropertyError, UsageError
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import Stopped, StopReason, is_interrupt, reason_of
from precede.checker.support.verdicts import Verdict
from precede.models import Model
from .module_settings import copy_settings, list_settings
from .sizes import MeanSize, measure_mean_size
from .step_removal import LabelledStep, find_labelled_steps, remove_step

PURPOSE_RUNNING = "running"
PURPOSE_SIZE = "size"
RUN_CHANGING_PURPOSES = frozenset({"safety", "liveness", PURPOSE_RUNNING})
"""Removing a step with one of these purposes changes the runs, so packet sizes are no longer comparable."""
PURPOSES = {
    name: "liveness" if record.kind is Kind.LIVENESS or record.culprit is Culprit.WAIT else "safety"
    for name, record in RECORDS.items()
} | {MINIMALITY.name: "minimality"}
"""The purpose of a step whose removal violates this property. For other properties the purpose is their name."""


@dataclass(frozen=True)
class AblationResult:
    """How the model behaves without one step.

    `needed_for` lists the step's purposes: safety, liveness, minimality, running (the model fails without it), size
    (packets grow without it), or names of other properties. It is empty if no run breaks, and None if unknown.
    `calls` and `size` describe the model without the step. `together_with` lists steps that do the same work
    and must be removed too before all these effects show.
    """

    step: LabelledStep
    needed_for: tuple[str, ...] | None
    properties: tuple[PropertyResult, ...] = ()
    """The verdicts without the step."""
    note: str = ""
    complete: bool = True
    """False if a limit, Ctrl-C or an error left a purpose undecided."""
    distinct_states: int | None = None
    calls: ModelCalls | None = None
    size: MeanSize | None = None
    together_with: tuple[str, ...] = ()
    stopped: str | None = None
    """Why a search ended before the step's purposes were known."""
    beyond: Trace | None = None
    """The sampled run beyond the bound that shows a purpose, if one does."""

    def as_json(self, traces: dict[str, str]) -> dict[str, Any]:
        """Return one entry of the JSON document; `traces` has the files that were written, by property."""
        return {
            "label": self.step.label,
            "statements": list(self.step.texts),
            "needed_for": None if self.needed_for is None else list(self.needed_for),
            "properties": {
                p.name: {"verdict": p.verdict, "trace_length": p.trace_length, "trace": traces.get(p.name)}
                for p in self.properties
            },
            "complete": self.complete,
            "distinct_states": self.distinct_states,
            "mean_units": self.size and self.size.units,
            "mean_bytes": self.size and self.size.bytes,
            "together_with": list(self.together_with),
            "note": self.note or None,
        }


class Ablation:
    """Removes the labelled steps of a model, one at a time.

    Only the module that defines the class is changed; labels of base classes in other modules stay. With
    `measures_sizes`, packets are measured after each removal that keeps the model safe and live. Raises UsageError for
    a model without labels of its own.
    """

    def __init__(
        self,
        calls: ModelCalls,
        bounds: Bounds,
        properties: tuple[str | UserProperty, ...],
        limits: Limits,
        measures_sizes: bool = False,
        on_text: Callable[[str], None] = lambda text: None,
    ) -> None:
        self.calls, self.bounds, self.limits, self._on_text = calls, bounds, limits, on_text
        self.sampled_lines: set[tuple[str, int]] = set()
        """The files and lines that the unchanged model has run beyond the bound."""
        self.process_counts: list[int] | None = None
        """The numbers of processes that samples may have, besides that of the bound; None for any."""
        self.model: Model = calls.model
        cls = type(self.model)
        self._module = find_home(cls) or sys.modules[cls.__module__]
        self.file = self._module.__file__ or ""
        self._package = self._module.__spec__.parent if self._module.__spec__ else None
        try:
            self._source = decode_source(Path(self.file).read_bytes())
        except OSError as error:
            raise UsageError(f"cannot read the source of {cls.__name__}: {error.strerror}") from None
        self.steps = find_labelled_steps(self._source, self.file, find_label_owners(self.model))
        by_module: dict[str, str] = {}
        for base in cls.__mro__:
            if issubclass(base, Model) and base is not Model and base.__module__ != cls.__module__:
                by_module.setdefault(base.__module__, base.__name__)
        self.bases = list(by_module.values())
        """A base class for each other file from which the model inherits steps. Those are not removed."""
        self.checked = properties
        """The properties to check. `run_baseline` drops those that have nothing to check."""
        self.checks_senders = False
        """Whether the samples of a model without a step look for a blocked sender."""
        self.measures_sizes = measures_sizes
        self.size: MeanSize | None = None
        """The mean size of packets with all steps; None if it is not known."""
        if not self.steps:
            where = f"; those of {format_names(self.bases)} stand in another file" if self.bases else ""
            raise UsageError(f"{calls.loaded.name} labels no statement of its own, so none can be taken out{where}")

    def run_baseline(self, on_progress: OnProgress = None) -> Result:
        """Explore the unchanged model. There is no time limit, because this first search may compile kernels.

        Properties that have nothing to check are dropped. Raises UsageError if no property remains.
        """
        limits = Limits(self.limits.states)
        result = self._explore(self.calls, on_progress, limits)
        if result.verdict == Verdict.VIOLATED:
            return result
        if self.measures_sizes and result.complete:
            size, stopped = measure_mean_size(self.calls, self.bounds, limits, on_progress)
            self.size = size if stopped is None and size.bytes is not None else None
        broken = {p.name for p in result.properties if is_unusable(p)}
        self.checked = tuple(p for p in self.checked if property_name(p) not in broken)
        if not self.checked:
            names = format_names(sorted(broken))
            raise UsageError(f"{self.calls.loaded.name} satisfies none of {names} with all its steps")
        return result

    def ablate_each(
        self, baseline: Result, on_progress: Callable[[str, Progress], None] | None = None
    ) -> Iterator[AblationResult]:
        """Remove each step in turn, in source order. After Ctrl-C the remaining steps are reported as unknown."""
        # A step that the baseline never executed cannot change anything, so it needs no search.
        counts = {count.label: count for count in baseline.labels or ()}
        interrupted = is_interrupt(baseline.stopped)
        for step in self.steps:
            if interrupted:
                yield AblationResult(step, needed_for=None, note="not explored: interrupted", complete=False)
                continue
            is_unused = baseline.complete and step.label in counts and not counts[step.label].fired
            if is_unused and not self._has_run_in_samples(step):
                same = tuple(p for p in baseline.properties if p.name in map(property_name, self.checked))
                note = "never executed with these readings, within the bound or in the samples"
                yield AblationResult(step, (), properties=same, note=note, distinct_states=baseline.distinct_states)
                continue
            found = self.ablate(step, on_progress)
            interrupted = is_interrupt(found.stopped)
            yield found

    def _has_run_in_samples(self, step: LabelledStep) -> bool:
        return any((self.file, statement.line) in self.sampled_lines for statement in step.statements)

    def ablate(self, step: LabelledStep, on_progress: Callable[[str, Progress], None] | None = None) -> AblationResult:
        """Check the model without this step. Call `run_baseline` first."""
        ablated = remove_step(self._source, self.file, step)
        obstacles = "; ".join(ablated.obstacles)
        if not ablated.removed:
            return AblationResult(step, needed_for=None, note=f"cannot be taken out mechanically: {obstacles}")
        show = None if on_progress is None else lambda progress: on_progress(step.label, progress)
        # Some statements of the step may have had to stay, and the note then says so.
        left = f"left as it is, {obstacles}" if obstacles else ""
        try:
            calls = self._load_ablated(ablated.code)
            result, beyond = self._add_samples(calls, self._explore(calls, show, self.limits), step.label)
        except ModelError as error:
            # A variable without a value is an artefact of the removal, and says nothing about the algorithm.
            if isinstance(error.__cause__, UnboundLocalError):
                reason = f"cannot be taken out mechanically: {format_exception(error.__cause__)}"
                return AblationResult(step, needed_for=None, note=join_notes(reason, left))
            return AblationResult(step, (PURPOSE_RUNNING,), note=join_notes(str(error), left))
        except PropertyError as error:
            return AblationResult(step, needed_for=None, note=join_notes(str(error), left), complete=False)
        if beyond:
            left = join_notes(f"shown only beyond the bound, with {beyond.describe_size()}", left)
        return replace(self._find_purposes(step, calls, result, left, show), beyond=beyond)

    def _add_samples(self, calls: ModelCalls, result: Result, label: str) -> tuple[Result, Trace | None]:
        """Sample beyond the bound, unless the result shows that runs change. Raises the errors of the user's code."""
        violated = {p.name for p in result.properties if p.verdict == Verdict.VIOLATED}
        left = tuple(item for item in self.checked if property_name(item) not in violated)
        changes_runs = any(PURPOSES.get(name) in RUN_CHANGING_PURPOSES for name in violated)
        if changes_runs or not result.complete or any(p.empty for p in result.properties):
            return result, None
        problem = Problem(calls, self.bounds, left, limits=self.limits, checks_senders=self.checks_senders)
        samples = sample_beyond(problem, lambda text: self._on_text(f"{label}: {text}"), processes=self.process_counts)
        if samples.error:
            raise samples.error
        if samples.refused_processes:  # with all its steps, it runs with each of the `process_counts`
            raise ModelError(*samples.restrictions)
        return update_result(result, samples), samples.violation

    def load_without(self, step: LabelledStep) -> ModelCalls:
        """Return the model without this step, as far as that can be removed. Raises ModelError."""
        return self._load_ablated(remove_step(self._source, self.file, step).code)

    def _find_purposes(
        self, step: LabelledStep, calls: ModelCalls, result: Result, note: str, on_progress: OnProgress
    ) -> AblationResult:
        """Tell what a step is needed for, from the `result` of checking `calls`, the model without it."""
        if result.complete and not result.transitions:
            note = join_notes("no message is ever sent", note)
            return AblationResult(step, (PURPOSE_RUNNING,), note=note, distinct_states=1)
        violated = [p.name for p in result.properties if p.verdict == Verdict.VIOLATED]
        purposes = tuple(dict.fromkeys(PURPOSES.get(name, name) for name in violated))
        why_empty = next((p.note for p in result.properties if p.empty), None)
        if why_empty and not purposes:  # without the step, the model no longer does its work
            return AblationResult(step, (PURPOSE_RUNNING,), result.properties, join_notes(why_empty, note), calls=calls)
        size, stopped = None, None
        if result.completed or any(p.verdict == Verdict.INCOMPLETE and not p.empty for p in result.properties):
            stopped = Stopped(f"incomplete: {result.stopped}", result.stop_reason or StopReason.OTHER)
        elif self.size is not None and RUN_CHANGING_PURPOSES.isdisjoint(purposes):
            size, stopped = self._measure_size(calls, on_progress)
            if size is not None and size.is_larger_than(self.size):
                purposes += (PURPOSE_SIZE,)
        return AblationResult(
            step,
            needed_for=None if stopped and not purposes else purposes,
            properties=result.properties,
            note=join_notes(note, stopped or ""),
            complete=not stopped,
            distinct_states=result.distinct_states if result.complete else None,
            calls=calls,
            size=size,
            stopped=stopped,
        )

    def _measure_size(self, calls: ModelCalls, on_progress: OnProgress) -> tuple[MeanSize | None, Stopped | None]:
        """Return the mean packet size of an ablated model, or else why it could not be measured."""
        try:
            size, stopped = measure_mean_size(calls, self.bounds, self.limits, on_progress)
        except ModelError as error:
            return None, Stopped(f"the size of packets is not known: {error}")
        if (reason := reason_of(stopped)) is None:
            return size, None
        return None, Stopped(f"incomplete: {stopped}, while packets were measured", reason)

    @cached_property
    def _settings(self) -> list[str]:
        """The names whose values the caller has set in the model's module."""
        scope = self.calls.loaded.scope
        if not belongs_to_user(self._module) or (scope and self._module in scope.own):
            return []
        code = compile(self._source, self.file, "exec", dont_inherit=True)
        name = f"{self._module.__name__}__fresh"
        with enter_scope(scope):
            fresh = execute_module(code, ModuleLabels(), name, self.file, self._package)
            del sys.modules[fresh.__name__]
        return list_settings(self._module, fresh)

    def _load_ablated(self, code: CodeType) -> ModelCalls:
        """Rebuild the model from the changed module `code`, and return its call interface."""
        name = f"{self._module.__name__}__ablated"
        try:
            with enter_scope(self.calls.loaded.scope):
                changed = execute_module(code, ModuleLabels(), name, self.file, self._package)
            copy_settings(self._module, self._settings, changed)
            cls = getattr(changed, type(self.model).__name__)
            model = cls(**{f.name: getattr(self.model, f.name) for f in fields(cls) if f.init})
        except Exception as error:
            raise ModelError(f"{Path(self.file).name} does not run: {format_exception(error)}") from error
        return ModelCalls(replace(self.calls.loaded, model=model, labels=None), self.bounds)

    def _explore(self, calls: ModelCalls, on_progress: OnProgress, limits: Limits) -> Result:
        return model_check(Problem(calls, self.bounds, self.checked, search=STATE_SEARCH, limits=limits), on_progress)


def default_properties(calls: ModelCalls) -> tuple[str, ...]:
    """Return what an ablation checks by default: the properties of a check that say something of their own."""
    checked = add_integrity(select_properties((), calls.model, faulty=any(calls.bounds.faults)), calls.model)
    basic = tuple(name for name in (CAUSAL_ORDER.name, INTEGRITY.name, DELIVERY.name) if name in checked)
    # Without crashes, these two follow from CausalOrder and Delivery.
    implied = (FIFO_ORDER.name, AGREEMENT.name) if CAUSAL_ORDER.name in basic else ()
    more = (name for name in RECORDS if name in type(calls.model).claims and name not in (*basic, *implied))
    return (*basic, *(name for name in more if name != MINIMALITY.name or calls.has_facts()))


def is_unusable(baseline: PropertyResult) -> bool:
    """Return whether a property cannot show the effect of a removal, given its result with all steps."""
    return baseline.verdict == Verdict.NOT_APPLICABLE or bool(baseline.empty)


def join_notes(*notes: str) -> str:
    """Join the notes that are not empty."""
    return "; ".join(note for note in notes if note)
