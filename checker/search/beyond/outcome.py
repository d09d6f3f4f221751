"""The outcome of a check that has found no violation within its bound, and that its samples then decide."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from rich.text import Text

from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.result import Counterexample, PropertyResult, RestrictionKind, Result
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.plan import describe_plan
from precede.checker.render.report import STYLES, fit_lines, fit_to_terminal
from precede.checker.support.verdicts import Verdict
from ..outcome import CheckOutcome
from .result import Samples


def add_verdict(outcome: CheckOutcome, samples: Samples, advice: str = "", command: str = "") -> CheckOutcome:
    """Return the outcome with the verdict of the samples. Raises the error that has ended them.

    The verdict is "incomplete" if a limit has ended them, so that a slow machine passes no more than a fast one.
    `advice` follows a violating run, and `command` finds it again.
    """
    if samples.error:
        raise samples.error
    if not (samples.taken or samples.stopped):
        return outcome
    problem, result = replace(outcome.problem, bounds=outcome.result.bounds), update_result(outcome.result, samples)
    return SampledOutcome(problem, result, outcome.verbose, samples=samples, advice=advice, command=command)


def update_result(result: Result, samples: Samples) -> Result:
    """Return the result of a search with the violation that the samples have found, or with the limit they have met."""
    if (trace := samples.violation) and (found := trace.violation):
        blamed = found.process, found.message, found.before
        witness = Counterexample(trace.schedule, found.explanation, *blamed, loop=found.loop)
        by_name = {old.name: old for old in result.properties}  # it lacks those that only Minimality has required
        old = by_name.get(found.property, PropertyResult(found.property, Verdict.VIOLATED))
        by_name[found.property] = replace(old, verdict=Verdict.VIOLATED, witness=witness, note="", empty=False)
        notes = (*result.notes, f"{found.property} is violated only beyond the bounds, in a sampled run")
        if result.sending and found.property == SEND_PROGRESS.name:
            result = replace(result, sending=result.sending._replace(blocked=True, explanation=found.explanation))
        return replace(result, properties=tuple(by_name.values()), shortest=False, notes=notes)
    if samples.stopped:
        stopped = samples.stopped + ", before all runs beyond the bound were sampled"
        return replace(result, complete=False, stopped=stopped, completed=result)
    clauses = [*result.list_recorded(RestrictionKind.COVERAGE), *samples.restrictions]
    return result.with_restrictions(RestrictionKind.COVERAGE, clauses)


@dataclass(frozen=True, kw_only=True)
class SampledOutcome(CheckOutcome):
    """The outcome of a check with `samples`. The bounds and counts of its result are those of the exhaustive search."""

    samples: Samples
    advice: str
    command: str

    @cached_property
    def trace(self) -> Trace | None:
        """The violating run beyond the bound, if there is one."""
        return self.samples.violation

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict and the violating run; without one, the text for the bound and what was sampled."""
        if (trace := self.trace) is None:
            yield from super().lines()
            if not self.samples.stopped:
                yield from fit_to_terminal(self.samples.describe_coverage().splitlines())
            return
        from precede.checker.render.run_report import counterexample_lines

        verdict = f"violated: {trace.property_label}; in a run beyond the bound, with {trace.describe_size()}"
        yield from fit_lines([Text(verdict, style=STYLES[Verdict.VIOLATED])])
        yield from counterexample_lines(trace, self.verbose)
        yield from fit_lines(["", self.advice] if self.advice else [])

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`, with the field `beyond`."""
        failure = None
        if (trace := self.trace) and trace.violation:
            failure = {
                "property": trace.violation.property,
                "explanation": trace.violation.explanation,
                "processes": trace.bounds.processes,
                "sends": trace.count_sends(),
                "trace_length": len(trace.steps),
                "steps": trace.count_steps(),
                "plan": list(describe_plan(trace.plan)) if trace.plan else [],
                "command": self.command,
            }
        return super().as_json() | {"beyond": self.samples.as_json() | {"failure": failure}}
