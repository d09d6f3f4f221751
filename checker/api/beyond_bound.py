"""Lets the samples of `search.beyond` decide a check that has found no violation within its bound."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.text import Text

from precede.checker.core.claims import PAPER, list_exemptions
from precede.checker.core.limits import Limits
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_records import RECORDS
from precede.checker.core.result import Counterexample, PropertyResult, RestrictionKind, Result
from precede.checker.render.report import STYLES, fit_lines
from precede.checker.search.beyond import PROCESSES, Samples, sample_beyond
from precede.checker.search.failures import FailingRun
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.errors import PrecedeError, PropertyError
from precede.checker.support.options import changed_fields, flag_of
from precede.checker.support.progress import ProgressLine, counted, text_callback
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict
from .check_options import CheckOptions

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace


def take_samples(options: CheckOptions, problem: Problem, seconds: float, progress: ProgressLine | None) -> Samples:
    """Sample runs beyond the problem's bound, whose search has taken so many `seconds`.

    Raises the error of a model, a program or a property that fails in one.
    """
    limits = problem.limits or Limits()
    limits = replace(limits, spent=limits.spent + seconds)
    if options.sends == "auto":  # that search uses all its time, and counts end the usual samples soon
        limits = replace(limits, seconds=limits.seconds if options.runs else None, spent=0.0)
    processes = [count for count in PROCESSES if options.processes is None and _keeps_promises(options, problem, count)]
    problem = replace(problem, limits=limits)
    samples = sample_beyond(problem, text_callback(progress), processes, options.seed, options.runs)
    if error := samples.error:
        advice = _Advisor(problem, is_command=progress is not None).explain_error(error, samples.taken[-1].processes)
        error.args = (f"{error}; {advice}",)
        if isinstance(error.report, FailingRun):
            error.report = replace(error.report, is_brief=not options.verbose)
        raise error
    return samples


def _keeps_promises(options: CheckOptions, problem: Problem, processes: int) -> bool:
    """Return whether the model's paper promises as much for so many processes. A threshold may be too small."""
    if PAPER not in options.properties or problem.bounds.groups:
        return True
    model, bounds = problem.calls.model, problem.bounds
    return list_exemptions(model, replace(bounds, processes=processes)) == list_exemptions(model, bounds)


def add_samples(options: CheckOptions, outcome: CheckOutcome, progress: ProgressLine | None) -> CheckOutcome:
    """Return the outcome with the verdict of the samples. Raises the errors of `take_samples`.

    The verdict is "incomplete" if a limit ends the samples, so that a slow machine passes no more than a fast one.
    """
    result = outcome.result
    problem = replace(outcome.problem, bounds=result.bounds)  # they differ after --sends auto
    if isinstance(options.sends, int):  # the user's own properties may be written for that bound
        problem = replace(problem, properties=tuple(item for item in problem.properties if not _is_own(item)))
    samples = take_samples(options, problem, result.seconds, progress)
    if not samples.taken:
        return outcome
    advisor = _Advisor(problem, is_command=progress is not None)
    advice = advisor.explain_violation(samples.violation) if samples.violation else ""
    result = _update_result(result, samples)
    return SampledOutcome(problem, result, options.verbose, options=options, samples=samples, advice=advice)


def _is_own(item: str | UserProperty) -> bool:
    return isinstance(item, UserProperty) and item.words is not None


def _update_result(result: Result, samples: Samples) -> Result:
    if (trace := samples.violation) and (found := trace.violation):
        witness = Counterexample(trace.schedule, found.explanation, found.process, found.message, found.before)
        by_name = {old.name: old for old in result.properties}  # it lacks those that only Minimality has required
        old = by_name.get(found.property, PropertyResult(found.property, Verdict.VIOLATED))
        by_name[found.property] = replace(old, verdict=Verdict.VIOLATED, witness=witness, note="", empty=False)
        notes = (*result.notes, f"{found.property} is violated only beyond the bounds, in a sampled run")
        return replace(result, properties=tuple(by_name.values()), shortest=False, notes=notes)
    if samples.stopped:
        stopped = samples.stopped + ", before all runs beyond the bound were sampled"
        return replace(result, complete=False, stopped=stopped, completed=result)
    clauses = [*result.list_recorded(RestrictionKind.COVERAGE), *samples.restrictions]
    return result.with_restrictions(RestrictionKind.COVERAGE, clauses)


@dataclass(frozen=True, kw_only=True)
class SampledOutcome(CheckOutcome):
    """The outcome of a check with `samples`. The bounds and counts of its result are those of the exhaustive search."""

    options: CheckOptions
    samples: Samples
    advice: str
    """The line that follows a violating run."""

    @cached_property
    def trace(self) -> Trace | None:
        """The violating run beyond the bound, if there is one."""
        return self.samples.violation

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict and the violating run; without one, the text for the bound and what was sampled."""
        if (trace := self.trace) is None:
            yield from super().lines()
            bounds, taken = self.problem.bounds, self.samples.taken
            larger = [each for each in taken if each.processes > bounds.processes or each.sends > bounds.sends]
            if larger and not self.samples.stopped:
                most = max(sample.processes for sample in larger)
                yield Text(f"also sampled longer runs with up to {most} processes: none fails")
            return
        from precede.checker.render.run_report import counterexample_lines

        size = f"{trace.bounds.processes} processes and {counted(_count_sends(trace), 'send')}"
        verdict = f"violated: {trace.property_label}; in a run beyond the bound, with {size}"
        yield from fit_lines([Text(verdict, style=STYLES[Verdict.VIOLATED])])
        yield from counterexample_lines(trace, self.verbose)
        yield from fit_lines(["", self.advice])

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`, with the field `beyond`."""
        failure = None
        if (trace := self.trace) and trace.violation:
            failure = {
                "property": trace.violation.property,
                "explanation": trace.violation.explanation,
                "processes": trace.bounds.processes,
                "sends": _count_sends(trace),
                "trace_length": len(trace.steps),
                "command": _format_command(self.options),
            }
        samples = [asdict(sample) | {"hops": None} for sample in self.samples.taken]
        return super().as_json() | {"beyond": {"samples": samples, "failure": failure}}


@dataclass(frozen=True)
class _Advisor:
    """Says which bound a failing run has exceeded, and only then how to exclude it."""

    problem: Problem
    is_command: bool

    def explain_violation(self, trace: Trace) -> str:
        """Few models are made for a number of sends, so that advice would mostly hide a bug of a built-in property."""
        assert trace.violation is not None
        is_own, processes = trace.violation.property not in RECORDS, trace.bounds.processes
        if processes <= self.problem.bounds.processes and not is_own:
            return f"{self._describe_bound()}, so a bound of that size hides this bug"
        return self._suggest_limit(processes, _count_sends(trace), is_own)

    def explain_error(self, error: PrecedeError, processes: int) -> str:
        """`processes` are those of the sample, which count if the error has no shrunk run."""
        sends = self.problem.bounds.sends + 1
        if isinstance(error.report, FailingRun):
            processes, sends = error.report.bare_trace.bounds.processes, _count_sends(error.report.bare_trace)
        return self._suggest_limit(processes, sends, isinstance(error, PropertyError))

    def _describe_bound(self) -> str:
        bounds = self.problem.bounds
        return f"no run with {bounds.processes} processes and up to {counted(bounds.sends, 'send')} fails"

    def _suggest_limit(self, processes: int, sends: int, is_own_property: bool) -> str:
        bounds, calls = self.problem.bounds, self.problem.calls
        if processes <= bounds.processes and sends > bounds.sends:
            name, limit = "sends", sends - 1
            option = self._format_option("sends", bounds.sends) if is_own_property else None
        else:
            name, limit = "processes", max(processes - 1, bounds.processes)
            option = self._format_option("processes", bounds.processes)
        if calls.program or calls.loaded.built_in:  # the user has no class
            remedy = f"give {option or ('--no-strict' if self.is_command else 'strict=False')}"
        else:
            remedy = f"write `{name} = {limit}` in the class" + (f", or give {option}" if option else "")
        return f"{self._describe_bound()}. This is a bug, unless it is made for only {limit} {name}: then {remedy}"

    def _format_option(self, name: str, value: int) -> str:
        return f"--{name} {value}" if self.is_command else f"{name}={value}"


def _count_sends(trace: Trace) -> int:
    """Count the sends of a run, with a send that fails."""
    fails_in_send = trace.failing_step is not None and trace.failing_step.label.startswith("send")
    return sum(step.is_send for step in trace.steps) + fails_in_send


def _format_command(options: CheckOptions) -> str:
    """Return the command of a check; the Python call, if it needs a class or a function."""
    words = ["precede", "check"]
    for name in changed_fields(options):
        flag, value = [] if name == "model" else [flag_of(options, name)], getattr(options, name)
        if name == "program" and not isinstance(value, str | Path):
            value = format_command(*map(str, value))
        for item in value if isinstance(value, tuple) else [value]:
            if not isinstance(item, str | Path | int | float):
                return "check(...)"
            words += flag if item is True else [*flag, str(item)]
    return format_command(*words)
