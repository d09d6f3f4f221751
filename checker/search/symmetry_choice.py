"""Decides whether a search relies on process symmetry that the model's source establishes (see `scalarsets`).

The decision depends only on the problem, never on the clock, so the same command always gives the same result.
"""

from precede.checker.core.model_calls.full_checks import checks_every_call
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from .histories.applicability import explain_no_symmetry, is_long_search

MIN_PROCESSES = 3
"""Two processes gain nothing."""


def may_rely_on_source(problem: Problem) -> bool:
    """Return whether the options and the bounds call for an analysis of the model's symmetry."""
    search, bounds = problem.search, problem.bounds
    if search.auto_symmetry == "never" or search.symmetry or checks_every_call():
        return False
    if problem.calls.program or problem.scenario is not None:
        return False
    if explain_no_symmetry(problem.calls, bounds, problem.properties):
        return False
    if problem.limits is not None and problem.limits.states is not None:  # that limit counts the unreduced states
        return False
    # Only states that know as many sends as the bound allows are reduced, so there must be some.
    if bounds.processes < MIN_PROCESSES or bounds.sends > bounds.processes * bounds.per_process:
        return False
    return search.auto_symmetry == "always" or is_long_search(bounds)


def explain_unknown_symmetry(problem: Problem) -> str | None:
    """Return why the model or a property may tell processes apart; None if they are established not to."""
    from .scalarsets.analysis import explain_not_established

    for item in problem.properties:
        if isinstance(item, UserProperty):
            return f"{item.name} is a property in Python, which is not analysed"
    return explain_not_established(problem.calls.model)
