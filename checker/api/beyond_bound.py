"""Adds the samples of `search.beyond` to the outcome of a check that holds at the default bound.

They are taken only when the text or the JSON gets to them, so the command has printed its verdict by then. With
--strict they are taken first, and `StrictOutcome` has the verdict that they lead to.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.text import Text

from precede.checker.core.claims import PAPER, list_exemptions
from precede.checker.core.external import NO_FAILURE
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.property_records import MINIMALITY, RECORDS
from precede.checker.core.result import Counterexample, Result
from precede.checker.render.report import CONTROL_CHARACTERS, STYLES, fit_lines
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.hooks import beyond_failure_handlers
from precede.checker.support.options import changed_fields, flag_of
from precede.checker.support.progress import ProgressLine, counted, text_callback
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict
from .check_options import ACCEPTED, CheckOptions, Mode

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace
    from precede.checker.search.beyond import LargerBound, Sample

REPEATED_FIELDS = ACCEPTED[Mode.DIRECTED] - {"model", "processes", "sends", "search", "runs", "possible", "time_limit"}
"""The user's options that the command for a failing random run repeats."""
SAMPLE_FIELDS = ("processes", "sends", "runs", "hops")


@dataclass(frozen=True, kw_only=True)
class OutcomeWithSamples(CheckOutcome):
    """An outcome whose text and JSON also tell of runs beyond the bound. These change neither verdict nor exit code."""

    options: CheckOptions
    progress: ProgressLine | None

    @cached_property
    def samples(self) -> list[Sample]:
        """The samples, within the time that the check has left. Only the last one can have a failure."""
        from precede.checker.search.beyond import list_larger_bounds, sample_beyond, share_runs

        problem, options = self.problem, self.options
        if not problem.calls.has_facts():  # then no single run decides Minimality
            problem = replace(problem, properties=tuple(item for item in problem.properties if item != MINIMALITY.name))
        larger = list_larger_bounds(problem, options.processes is not None) if problem.properties else []
        if PAPER in options.properties:
            larger = list(filter(self._keeps_promises, larger))
        if options.runs:
            larger = share_runs(larger, options.runs)
        watch = LimitMonitor(Limits(seconds=options.time_limit, spent=self.result.seconds), None)
        with limit_model_calls(options.answer_limit), self.progress or nullcontext(), watch:
            return sample_beyond(problem, larger, options.seed, watch, text_callback(self.progress))

    def _keeps_promises(self, larger: LargerBound) -> bool:
        """Return whether the model's paper promises as much for this many processes. A threshold may be too small."""
        model, bounds = self.problem.calls.model, self.problem.bounds
        return list_exemptions(model, replace(bounds, processes=larger.processes)) == list_exemptions(model, bounds)

    @property
    def failed_sample(self) -> Sample | None:
        """The sample with a violation or an error, if there is one."""
        return next((sample for sample in self.samples if sample.failure or sample.error), None)

    @cached_property
    def trace(self) -> Trace | None:
        """The failing run beyond the bound, if there is one."""
        return self.failed_sample.failure if self.failed_sample else None

    def lines(self) -> Iterator[str | Text]:
        """Yield the text for the bound, and then a failing run beyond it, or else what was sampled."""
        yield from self.bound_lines()
        if self.failed_sample:
            yield Text()
            yield from self.failure_lines(self.failed_sample)
            return
        if tried := [*self._describe_chains(), *self._describe_random_runs()]:
            yield Text(f"also tried {', and '.join(tried)}: none fails")
        elif self.options.strict and not self.samples:
            yield Text("no run beyond the bound was sampled")
        for sample in self.samples:
            if sample.stopped:
                reason = CONTROL_CHARACTERS.sub("\ufffd", sample.stopped)
                yield Text(f"not sampled with {sample.bound.processes} processes, {sample.bound.sends} sends: {reason}")

    def _describe_chains(self) -> Iterator[str]:
        """Yield the length up to which every chain was tried, and the number of the other chains that were."""
        samples = [sample for sample in self.samples if sample.bound.hops and not sample.stopped]
        whole = list(takewhile(lambda sample: sample.is_whole, samples))
        if whole and (hops := whole[-1].bound.hops):
            yield f"every chain of up to {counted(hops, 'hop')}"
        if others := sum(sample.chains for sample in samples[len(whole) :]):
            yield counted(others, "longer chain" if whole else "chain")

    def _describe_random_runs(self) -> Iterator[str]:
        if passed := [sample.bound for sample in self.samples if not (sample.bound.hops or sample.stopped)]:
            sizes = f"{passed[0].sends} sends"
            if passed[-1].processes > self.problem.bounds.processes:
                sizes += f" {'or' if len(passed) > 1 else 'and'} {passed[-1].processes} processes"
            yield f"{counted(sum(bound.runs for bound in passed), 'random run')} with up to {sizes}"

    def bound_lines(self) -> Iterator[str | Text]:
        """Yield the text of the exhaustive search alone."""
        return CheckOutcome(self.problem, self.result, self.verbose).lines()

    def failure_lines(self, sample: Sample) -> Iterator[Text]:
        """Yield the report of a failed sample, which ends with what the user can do."""
        from precede.checker.render.run_report import counterexample_lines

        trace = sample.failure
        what = f"{trace.property_label} is violated" if trace and not sample.error else "it ends in an error"
        headline = f"BUT A RUN BEYOND THIS BOUND FAILS: {what}, with {_describe_size(sample)}"
        yield from fit_lines([Text(headline, style="bold red")])
        if trace:
            yield from counterexample_lines(trace, self.verbose)
        if sample.error and not (trace and trace.steps):
            yield from fit_lines(["", CONTROL_CHARACTERS.sub("\ufffd", str(sample.error))])
        strict = "--strict" if self.progress else "strict=True"  # only the command has a progress line
        advice = f"the model fails beyond the bound; {strict} makes that the verdict"
        yield from fit_lines(["", Text(advice, style="bold red"), self.suggest_limit(sample)])

    def suggest_limit(self, sample: Sample) -> str:
        """Say up to which bound the model holds, and only then how to keep the samples within it.

        Few models are made for a number of sends, so that advice would mostly hide a bug. It is given only where a
        limit is likely: for an exception, as of a full array, or for a user's property.
        """
        bounds, (processes, _) = self.problem.bounds, _measure(sample)
        held = f"it holds with {bounds.processes} processes and up to {counted(bounds.sends, 'send')}"
        name = "processes" if processes > bounds.processes else "sends"
        limit = getattr(bounds, name)
        violation = sample.failure.violation if sample.failure and not sample.error else None
        if name == "sends" and violation and violation.property in RECORDS:
            return f"{held}, so a bound of that size hides this bug"
        advice = f"{held}. This failure is a bug, unless it is made for only {limit} {name}"
        advice += f": then write `{name} = {limit}` in the class"
        if self.options.strict and name == "sends":
            return advice
        return f"{advice}, or give {f'--{name} ' if self.progress else f'{name}='}{limit}"

    def _format_command(self, bound: LargerBound) -> str:
        """Return the command that takes the runs of a sample; the Python call, if it needs a class or a function."""
        options = self.options
        # A directed search has no chains, so for those the same check is repeated with --strict.
        keywords, arguments = ({"strict": True}, ["--strict"]) if bound.hops else (bound.options, bound.arguments)
        repeated = REPEATED_FIELDS | {"processes", "sends", "runs"} if bound.hops else REPEATED_FIELDS
        if not isinstance(options.model, str | Path) or any(map(callable, options.properties)):
            return f"check(..., {', '.join(f'{name}={value!r}' for name, value in keywords.items())})"
        words = ["precede", "check", str(options.model)]
        for name in filter(repeated.__contains__, changed_fields(options)):
            flag, value = flag_of(options, name), getattr(options, name)
            for item in value if isinstance(value, tuple) else [value]:
                words += [flag] if item is True else [flag, str(item)]
        return format_command(*words, *arguments)

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`, with the field `beyond`."""
        if not self.samples:
            return super().as_json()
        samples = [
            {name: getattr(sample.bound, name) for name in SAMPLE_FIELDS} | {"stopped": sample.stopped}
            for sample in self.samples
        ]
        failure = self._describe_failure(self.failed_sample) if self.failed_sample else None
        return super().as_json() | {"beyond": {"samples": samples, "failure": failure}}

    def _describe_failure(self, sample: Sample) -> dict[str, Any]:
        trace, (processes, sends) = sample.failure, _measure(sample)
        violation = trace.violation if trace else None
        return {
            "property": violation.property if violation else NO_FAILURE,
            "explanation": violation.explanation if violation else str(sample.error),
            "processes": processes,
            "sends": sends,
            "trace_length": len(trace.steps) if trace else 0,
            "command": self._format_command(sample.bound),
        }


def apply_strictly(outcome: OutcomeWithSamples) -> JobResult:
    """Take the samples, and let them decide the verdict. Raises the error of a model or a property that fails in one.

    The verdict is "incomplete" if a sample was given up, so that a slow machine passes no more than a fast one.
    """
    result, sample, trace = outcome.result, outcome.failed_sample, outcome.trace
    if sample and (error := sample.error):
        error.args = (f"{error}; that is beyond the bound: {outcome.suggest_limit(sample)}",)
        raise error
    if trace and (found := trace.violation):
        witness = Counterexample(trace.schedule, found.explanation, found.process, found.message, found.before)
        properties = tuple(
            replace(old, verdict=Verdict.VIOLATED, witness=witness, note="") if old.name == found.property else old
            for old in result.properties
        )
        notes = (*result.notes, f"{found.property} is violated only beyond the bounds, in a sampled run")
        return StrictOutcome(outcome, replace(result, properties=properties, shortest=False, notes=notes))
    if stopped := next((sample.stopped for sample in outcome.samples if sample.stopped), None):
        return StrictOutcome(outcome, replace(result, complete=False, stopped=stopped))
    return outcome


@dataclass(frozen=True, repr=False)
class StrictOutcome(JobResult):
    """A check that holds within its bound, and whose samples make the `result` "violated" or "incomplete"."""

    sampled: OutcomeWithSamples
    result: Result

    @property
    def exit_code(self) -> int:
        """The exit code of the result."""
        return self.result.exit_code

    @property
    def trace(self) -> Trace | None:
        """The failing run beyond the bound, if there is one."""
        return self.sampled.trace

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`. Its bounds and counts are those of the exhaustive search."""
        return self.result.as_json() | {"beyond": self.sampled.as_json()["beyond"]}

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict, the failing run if there is one, and the result within the bound."""
        from precede.checker.render.run_report import counterexample_lines

        sample, trace, style = self.sampled.failed_sample, self.trace, STYLES[self.result.verdict]
        if sample and trace:
            verdict = f"violated: {trace.property_label}; in a run beyond the bound, with {_describe_size(sample)}"
            yield from fit_lines([Text(verdict, style=style)])
            yield from counterexample_lines(trace, self.sampled.verbose)
            yield from fit_lines(["", self.sampled.suggest_limit(sample)])
        else:
            verdict = f"incomplete: the runs beyond the bound were not all sampled: {self.result.stopped}"
            yield from fit_lines([Text(verdict, style=style)])
        # Indented and without colour, so that neither a reader nor a script takes its "holds" for the verdict.
        yield from fit_lines(["", "within the bound:", *(f"  {line}" for line in self.sampled.bound_lines())])


def _measure(sample: Sample) -> tuple[int, int]:
    """Count the processes and the sends of a failing run, with a send that fails. Without a run, give the bound."""
    if (trace := sample.failure) is None:
        return sample.bound.processes, sample.bound.sends
    fails_in_send = trace.failing_step is not None and trace.failing_step.label.startswith("send")
    return trace.bounds.processes, sum(step.is_send for step in trace.steps) + fails_in_send


def _describe_size(sample: Sample) -> str:
    processes, sends = _measure(sample)
    return f"{processes} processes and {'' if sample.failure else 'at most '}{counted(sends, 'send')}"


def announce_failure(report: JobResult) -> None:
    """Tell the `beyond_failure_handlers` of a failing run that the verdict does not show."""
    if isinstance(report, OutcomeWithSamples) and report.failed_sample:
        for handler in beyond_failure_handlers[-1:]:
            lines = [f"{report.result.model} holds within its bound", *report.failure_lines(report.failed_sample)]
            handler("\n".join(map(str, lines)))
