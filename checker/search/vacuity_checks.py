"""Extra searches that qualify a verdict: can the scenario finish, can a sender block, is the bound on sends reached?"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace

from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.problem import Problem
from precede.checker.core.result import Result, SendingReport
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import is_interrupt
from .explicit.vacuity_searches import check_send_progress, explain_unfinished_scenario

MAX_STATES = 1_000_000
"""The search for blocked senders may visit this many global states, or as many as the check itself stored."""
MAX_STATES_AFTER_WALKS = 50_000
"""The same after random walks, which are chosen where the state space is too large."""

OnProgress = Callable[[Progress], None] | None


def downgrade_unfinished_scenario(problem: Problem, result: Result, on_progress: OnProgress = None) -> Result:
    """Return the result with each `holds` changed to `incomplete` if no run finishes the problem's scenario."""
    if problem.scenario is None or all(p.verdict != "holds" for p in result.properties):
        return result
    with problem.calls.marks_apart(), _watch_remaining_limits(problem, result, None, on_progress) as watch:
        reason = explain_unfinished_scenario(problem.calls, problem.bounds, problem.scenario, watch)
    result = replace(result, seconds=result.seconds + watch.seconds)
    if reason is None:
        return result
    properties = tuple(
        replace(p, verdict="incomplete", note=reason, empty=True) if p.verdict == "holds" or p.empty else p
        for p in result.properties
    )
    stopped = result.stopped or watch.reason
    return replace(result, properties=properties, stopped=stopped, complete=result.complete and not stopped)


def add_sending_report(problem: Problem, result: Result, on_progress: OnProgress = None) -> Result:
    """Return the result with its field `sending` filled in. This needs another search only if the model refused a send.

    The result of a search that ended early is returned unchanged.
    """
    calls, bounds = problem.calls, problem.bounds
    has_walked = result.search == "random" and result.verdict != "violated" and result.refuses_sends
    if not (result.exhaustive or has_walked) or is_interrupt(result.stopped):
        return result
    senders = len(frozenset().union(*bounds.groups)) or bounds.processes
    allowed = bounds.sends if problem.scenario else min(bounds.sends, senders * bounds.per_process)
    if not result.refuses_sends and (problem.scenario is None or any(p.verdict == "holds" for p in result.properties)):
        return replace(result, sending=SendingReport(allowed, reached=allowed, blocked=False))
    stored = result.distinct_states if result.engine != "spark" and result.omission_probability is None else None
    max_states = MAX_STATES_AFTER_WALKS if has_walked else max(MAX_STATES, (stored or 0) + 1)
    with (
        calls.program or nullcontext(),
        calls.marks_apart(),
        _watch_remaining_limits(problem, result, max_states, on_progress) as watch,
    ):
        sending = check_send_progress(calls, bounds, problem.scenario, allowed, watch)
    return replace(result, sending=sending, seconds=result.seconds + watch.seconds)


def _watch_remaining_limits(
    problem: Problem, result: Result, states: int | None, on_progress: OnProgress
) -> LimitMonitor:
    """Return a monitor for the time and memory that the check has left."""
    limits = problem.limits or Limits()
    seconds = 0.0 if is_interrupt(result.stopped) else limits.seconds
    return LimitMonitor(
        replace(limits, states=states, seconds=seconds, spent=limits.spent + result.seconds), on_progress
    )
