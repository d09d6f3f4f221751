"""Decides when `--engine auto` searches global states with partial-order reduction, and completes that search.

The reduced search keeps the verdicts, but its counterexamples may be longer, and it cannot show a fair cycle. So
`search_states` puts it between two *full searches*, which have no reduction. The first finishes a small problem, and
finds short counterexamples. The last looks for shorter counterexamples than the reduced search has found, and for the
fair cycles that it has not ruled out. The coverage marks of only one of these searches count.
"""

from collections.abc import Callable, Collection
from dataclasses import replace

from precede.checker.core.limits import Limits
from precede.checker.core.problem import AUTO_SEARCH, Problem, SearchOptions
from precede.checker.core.properties import LIVENESS, property_name
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import PropertyResult, Result
from precede.checker.support.stop_reason import StopReason
from precede.checker.support.verdicts import Verdict

RunStates = Callable[[Problem, int | None], Result]
"""Runs the state engine on a problem, on about so many global states at most."""

REDUCED_SEARCH = SearchOptions("states", keep="reduced")
FULL_SEARCH_STATES = 500_000
"""The number of global states to search without reduction first."""
SHORTENING_STATES = 5_000_000
"""The number of global states to search for a shorter counterexample than a faster search has found."""


def may_reduce(problem: Problem) -> bool:
    """Return whether the choice of the engine is free, and the reduction applies."""
    from .explicit.reduction.reduced_search import allows_reduction

    if problem.search != AUTO_SEARCH or problem.scenario is not None or (problem.limits or Limits()).states is not None:
        return False
    return allows_reduction(problem.calls, problem.bounds, problem.properties)


def search_states(problem: Problem, run: RunStates, first: Result | None = None, is_large: bool = False) -> Result:
    """Search global states, with reduction if it applies and the problem is large.

    `first` is the result of a full search that has reached its limit on states, if there was one. If the problem is
    known to be large, the full search ends at the first step that the reduction could save.
    """
    from .explicit.reduction.reduced_search import NOTHING_REDUCED

    if first is None:
        if not may_reduce(problem):
            return run(problem, None)
        # A "probe" is a full search that obeys the limit only once it has met a step that the reduction could save.
        probe = replace(problem, search=SearchOptions("states", keep="probe"))
        first = run(probe, 1 if is_large else FULL_SEARCH_STATES)
        if first.stop_reason is not StopReason.STATE_LIMIT:
            return first
    problem.calls.forget_marks()
    if may_reduce(problem):
        reduced = run(replace(without_violated(problem, first), search=REDUCED_SEARCH), None)
        if reduced.stopped != NOTHING_REDUCED:  # else it has given up early, and the full search starts again
            with problem.calls.marks_apart():
                return merge_violations(first, complete_reduced_result(problem, run, reduced))
        problem.calls.forget_marks()
    return merge_violations(first, run(problem, None))


def complete_reduced_result(problem: Problem, run: RunStates, reduced: Result) -> Result:
    """Search without reduction for shortest counterexamples, and for what a fair cycle may violate."""
    violated = {p.name for p in reduced.properties if p.verdict == Verdict.VIOLATED}
    # The reduced search has seen all its states, and is incomplete only because it could not rule out a cycle.
    has_cycles = reduced.exhaustive and not reduced.complete and reduced.stop_reason is StopReason.OTHER
    if not has_cycles and (not violated or reduced.stop_reason not in (None, StopReason.OTHER)):
        return replace(reduced, shortest=not violated)
    cyclic = {p.name for p in reduced.properties if p.name in LIVENESS and p.verdict == Verdict.INCOMPLETE}
    if has_cycles:  # a verdict depends on the full search, so it gets no limit of its own
        full = run(_with_properties(problem, violated | cyclic), None)
    else:
        full = run(_with_properties(problem, violated), SHORTENING_STATES)
    # Take a result of the full search unless it has merely failed to reach a violation that is already known.
    found = {p.name: p for p in full.properties if p.verdict == Verdict.VIOLATED or p.name not in violated}
    properties = tuple(_take_shorter(p, found[p.name]) if p.name in found else p for p in reduced.properties)
    result = replace(reduced, properties=properties, shortest=full.shortest and violated <= found.keys())
    if not has_cycles:
        return result
    is_decided = all(found[name].verdict != Verdict.INCOMPLETE or found[name].empty for name in cyclic)
    return replace(result, complete=is_decided, stopped=None if is_decided else full.stopped)


def _take_shorter(reduced: PropertyResult, full: PropertyResult) -> PropertyResult:
    """Merge two results for a property: the verdict and the counterexample of `full`, with the counts of `reduced`.

    For Minimality, the note comes from the search that found more kinds of violation.
    """
    with_more_parts = reduced if len(reduced.violated_parts) > len(full.violated_parts) else full
    return replace(
        full, counts=reduced.counts, note=with_more_parts.note, violated_parts=with_more_parts.violated_parts
    )


def _with_properties(problem: Problem, names: Collection[str]) -> Problem:
    return replace(problem, properties=tuple(item for item in problem.properties if property_name(item) in names))


def without_violated(problem: Problem, first: Result) -> Problem:
    """Return the problem without the properties that `first` violates.

    Minimality stays, since its result also counts all states and packets that violate it.
    """
    return _with_properties(
        problem, [p.name for p in first.properties if p.verdict != Verdict.VIOLATED or p.name == MINIMALITY.name]
    )


def merge_violations(first: Result, later: Result) -> Result:
    """Return `later`, adding the violations from `first` that the later search did not look for or reach."""
    by_name = {p.name: p for p in later.properties}
    violated = {p.name for p in later.properties if p.verdict == Verdict.VIOLATED}
    by_name |= {p.name: p for p in first.properties if p.verdict == Verdict.VIOLATED and p.name not in violated}
    properties = tuple(by_name[p.name] for p in first.properties)  # only `first` has them all, in the user's order
    return replace(later, properties=properties)
