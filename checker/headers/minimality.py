"""The property Minimality for a model that declares no facts: it is correct, and no part of its header can go."""

from collections.abc import Callable
from dataclasses import replace

from precede.checker.core.problem import Problem
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import PropertyResult, Restriction, RestrictionKind, Result
from precede.checker.support.stop_reason import StopReason, reason_of, time_is_up
from precede.checker.support.verdicts import Verdict
from .analysis import HeaderAnalysis, list_required_properties
from .result import OPTIMALITY

WEAK_SENSE = (
    "the model declares no facts, so Minimality means only that no whole part of the header can go, and is not "
    + OPTIMALITY
)


def add_required_properties(problem: Problem) -> Problem:
    """Give a search for Minimality alone something to check: the properties that Minimality presupposes."""
    if set(problem.properties) != {MINIMALITY.name}:
        return problem
    return replace(problem, properties=(*list_required_properties(problem.calls.model), MINIMALITY.name))


def decide_minimality(problem: Problem, result: Result, on_text: Callable[[str], None]) -> Result:
    """Return the result of a search, with a verdict on Minimality in place of "not applicable"."""
    verdict = PropertyResult(MINIMALITY.name, Verdict.INCOMPLETE)
    if result.stop_reason in (None, StopReason.OTHER):
        limit = problem.limits.seconds if problem.limits else None
        analysis = HeaderAnalysis(problem, limit and limit - result.seconds, on_text).decide()
        summary = analysis.summary
        if analysis.holds:
            restriction = Restriction(RestrictionKind.COVERAGE, WEAK_SENSE)
            result = replace(result, recorded_restrictions=(*result.recorded_restrictions, restriction))
            summary += ", which is not optimality"
        note = f"{summary}; `precede minimal` has the runs, and the distance from the optimum"
        verdict = PropertyResult(MINIMALITY.name, analysis.verdict, note=note, evaluated=analysis.evaluated)
        result = replace(result, seconds=result.seconds + analysis.seconds)
        if analysis.stopped:
            is_out_of_time = reason_of(analysis.stopped) is StopReason.TIME_LIMIT
            verdict = replace(verdict, note="")
            stopped = time_is_up(limit) if limit and is_out_of_time else analysis.stopped  # name the user's whole limit
            result = replace(result, complete=False, stopped=stopped)
    return replace(result, properties=tuple(verdict if p.name == MINIMALITY.name else p for p in result.properties))
