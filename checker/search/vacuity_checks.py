"""Follow-up searches that detect vacuous results, in which a property holds only because little can happen.

A model that never lets anyone send twice keeps causal order, but for a poor reason. So after the check proper:
- `downgrade_unfinished_scenario` searches for one run that sends and delivers all messages of a scenario;
- `add_sending_report` finds out how many sends a run can have, and whether a sender can be *blocked*: the model refuses
  a send that the bound allows, and may do so for ever (a violation of SendProgress).
"""

__lazy_modules__ = [
    "precede.checker.core.scenario",
    "precede.checker.search.explicit.explore",
    "precede.checker.search.explicit.searches.breadth_first",
    "precede.checker.search.explicit.searches.depth_first",
    "precede.checker.search.explicit.searches.livelocks",
    "precede.checker.search.explicit.searches.search",
]

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem, count_allowed_sends
from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.result import Counterexample, PropertyResult, Result, SendingReport
from precede.checker.core.scenario import Scenario
from precede.checker.support.stop_reason import OUT_OF_MEMORY, is_interrupt
from precede.checker.support.verdicts import Verdict
from .explicit.checks.property_monitors import assign_bits
from .explicit.explore import build_counterexample, build_lasso_result
from .explicit.searches.breadth_first import BreadthFirstSearch
from .explicit.searches.depth_first import DepthFirstSearch
from .explicit.searches.livelocks import find_livelock
from .explicit.searches.search import ViolationSite
from .explicit.state_space import StateSpace
from .explicit.steps.step_errors import retry_with_forwarding
from .explicit.storage.tables import Array
from .series import OnProgress

MAX_STATES = 1_000_000
"""The search for blocked senders may visit this many global states, or as many as the check itself stored.

There is no such limit where SendProgress counts, and the check had its states in memory."""
REDUCTION_FACTOR = 100
"""A state of a reduced search counts for this many, since the search for blocked senders is not reduced."""
MAX_STATES_AFTER_WALKS = 50_000
"""Replaces `MAX_STATES` after random walks, which are chosen where the state space is too large."""


def downgrade_unfinished_scenario(problem: Problem, result: Result, on_progress: OnProgress = None) -> Result:
    """Return the result with each `holds` changed to `incomplete` if no run finishes the problem's scenario."""
    if problem.scenario is None or all(p.verdict != Verdict.HOLDS for p in result.properties):
        return result
    with problem.calls.marks_apart(), _new_monitor(problem, result, None, on_progress) as watch:
        reason = explain_unfinished_scenario(problem.calls, problem.bounds, problem.scenario, watch)
    result = replace(result, seconds=result.seconds + watch.seconds)
    if reason is None:
        return result
    # `empty` marks a verdict that is incomplete because nothing has put the property to the test.
    properties = tuple(
        replace(p, verdict=Verdict.INCOMPLETE, note=reason, empty=True) if p.verdict == Verdict.HOLDS or p.empty else p
        for p in result.properties
    )
    stopped = result.stopped or watch.reason
    return replace(result, properties=properties, stopped=stopped, complete=result.complete and not stopped)


def add_sending_report(problem: Problem, result: Result, on_progress: OnProgress = None) -> Result:
    """Return the result with its field `sending` filled in. This needs another search only if the model refused a send.

    That search also gives the verdict on SendProgress, if the problem `checks_senders` and nothing else is violated.
    The result of a search that ended early is returned unchanged.
    """
    calls, bounds = problem.calls, problem.bounds
    # Random walks are never exhaustive, but get this search too if they have met a refused send.
    has_walked = result.search == "random" and result.verdict != Verdict.VIOLATED and result.refuses_sends
    if not (result.exhaustive or has_walked) or is_interrupt(result.stopped):
        return result
    allowed = count_allowed_sends(problem)
    # If no send was ever refused, a run can have them all. For a scenario, a "holds" shows that one run finishes it.
    allows_all_sends = problem.scenario is None or any(p.verdict == Verdict.HOLDS for p in result.properties)
    if allows_all_sends and not result.refuses_sends:
        return replace(result, sending=SendingReport(allowed, reached=allowed, blocked=False))
    is_open = result.verdict != Verdict.VIOLATED and SEND_PROGRESS.name not in problem.properties
    counts = problem.checks_senders and is_open
    max_states = MAX_STATES_AFTER_WALKS if has_walked else _state_budget(result, counts)
    watch = _new_monitor(problem, result, max_states, on_progress)
    with calls.program or nullcontext(), calls.marks_apart(), watch:
        sending, counterexample = check_send_progress(calls, bounds, problem.scenario, allowed, watch)
    result = replace(result, sending=sending, seconds=result.seconds + watch.seconds)
    return _add_send_progress(result, sending, counterexample) if counts else result


def _add_send_progress(result: Result, sending: SendingReport, counterexample: Counterexample | None) -> Result:
    verdict = {True: Verdict.VIOLATED, False: Verdict.HOLDS, None: Verdict.INCOMPLETE}[sending.blocked]
    sends = None if result.judged is None else result.judged.sends
    found = PropertyResult(SEND_PROGRESS.name, verdict, counterexample, evaluated=sends)
    result = replace(result, properties=(*result.properties, found))
    if sending.blocked is None and result.complete:
        return replace(result, complete=False, stopped=sending.stopped)
    return result


def _state_budget(result: Result, counts: bool) -> int | None:
    """Return how many states the search for blocked senders may visit after an exhaustive check; None for all."""
    if result.engine == "spark" or result.omission_probability is not None:  # its states were not all in memory
        return MAX_STATES
    known_to_fit = (result.distinct_states or 0) * (REDUCTION_FACTOR if result.reduced else 1)
    return None if counts else max(MAX_STATES, known_to_fit + 1)  # a search stops as soon as it reaches its limit


def _new_monitor(problem: Problem, result: Result, states: int | None, on_progress: OnProgress) -> LimitMonitor:
    """Return a monitor for the time and memory that the check has left."""
    limits = problem.limits or Limits()
    seconds = 0.0 if is_interrupt(result.stopped) else limits.seconds
    limits = replace(limits, states=states, seconds=seconds, spent=limits.spent + result.seconds)
    return LimitMonitor(limits, on_progress)


class _SendProgressSearch(BreadthFirstSearch):
    """Expands only the states in which the bound allows another send: no others can refuse one.

    `allowed_sends` is the most sends that the bound allows in a run, and `reached_sends` the most in any state so far.
    """

    allowed_sends = 0
    reached_sends = 0

    @property
    def is_decided(self) -> bool:
        # A blocked sender alone does not end the search, which must also find the most sends of any run.
        return self.reached_sends == self.allowed_sends and super().is_decided

    def _frontier(self) -> Array:
        """Return the states of the current level that may still send, and update `reached_sends`."""
        numbers = super()._frontier()
        sent = np.concatenate([self.space.count_sends(rows).sum(axis=1) for rows in self.level_rows()])
        self.reached_sends = max(self.reached_sends, int(sent.max()))
        below: Array = numbers[sent < self.allowed_sends]
        return below


@retry_with_forwarding
def check_send_progress(
    calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, allowed: int, watch: LimitMonitor
) -> tuple[SendingReport, Counterexample | None]:
    """Check SendProgress, and find the most sends of any run; the bound permits `allowed`.

    Anything that is undecided when `watch` stops the search is None in the result.
    """
    space = StateSpace(calls, bounds, scenario, judge_facts=False)
    bit = assign_bits((SEND_PROGRESS.name,))[SEND_PROGRESS.name]
    search = _SendProgressSearch.over(space, watch, (SEND_PROGRESS.name,), bit)
    search.allowed_sends = allowed
    counterexample = None
    try:
        search.run()
        # No state is stuck with a refused send. A run may still go round a cycle on which the send stays refused.
        if search.complete and bit not in search.violations and (lasso := search.search_lasso(find_livelock)):
            counterexample = build_lasso_result(search, SEND_PROGRESS.name, *lasso).witness
    except Aborted, MemoryError:
        search.complete = False
        watch.reason = watch.reason or OUT_OF_MEMORY
    watch.finished = True
    if bit in search.violations:
        counterexample = build_counterexample(search, bit, SEND_PROGRESS.name)
    # In an unfinished search, the most sends so far are only a lower bound, unless no run can have more.
    reached = search.reached_sends if search.complete or search.reached_sends == allowed else None
    if counterexample is None:
        return SendingReport(allowed, reached, blocked=False if search.complete else None, stopped=watch.reason), None
    return SendingReport(allowed, reached, True, counterexample.explanation, watch.reason), counterexample


class _ScenarioCompletionSearch(DepthFirstSearch):
    """Stops at the first state with the `wanted_deliveries` of a whole scenario."""

    wanted_deliveries = 0
    is_finished = False

    @property
    def is_decided(self) -> bool:
        return self.is_finished

    def check_global(self, rows: Array, site_at: Callable[[int], ViolationSite]) -> None:
        """Note whether one of these states has all deliveries."""
        self.is_finished |= bool(np.any(self.space.count_deliveries(rows) >= self.wanted_deliveries))


@retry_with_forwarding
def explain_unfinished_scenario(
    calls: ModelCalls, bounds: Bounds, scenario: Scenario, watch: LimitMonitor
) -> str | None:
    """Return None if some run sends and delivers all messages of the scenario, and else the reason in words."""
    faultless = replace(bounds, duplicates=0, losses=0, crashes=0, restarts=0)
    # The search without faults is smaller, and usually enough. The second attempt is skipped if it is the same.
    for attempt in dict.fromkeys((faultless, bounds)):
        space = StateSpace(calls, attempt, scenario, judge_facts=False)
        search = _ScenarioCompletionSearch.over(space, watch)
        search.wanted_deliveries = sum(len(message.dests) for message in scenario.messages)
        try:
            search.run()
        except Aborted, MemoryError:
            watch.reason = watch.reason or OUT_OF_MEMORY
        if search.is_finished:
            return None
        if not search.complete:
            return f"no run that finishes the scenario was found: {watch.reason}"
    reached = search.rows.row[: search.states]
    return f"no run finishes the scenario: {_describe_missing_event(space, reached, scenario)}"


def _describe_missing_event(space: StateSpace, reached: Array, scenario: Scenario) -> str:
    """Describe the first send, or else delivery, that is in none of the `reached` states."""
    # For each process, over all states: the most messages that it has sent, and the union of its deliveries.
    sent = space.count_sends(reached).max(axis=0)
    delivered = np.bitwise_or.reduce(space.delivery_masks(reached), axis=0)
    for message in scenario.messages:
        if message.number > sent[message.sender - 1]:
            return f"{message.name} is never sent"
    for message in scenario.messages:
        for process in sorted(message.dests):
            if not space.has_message(delivered[process - 1], message.id):
                return f"{message.name} is never delivered at {process}"
    return "each delivery happens in some run, but no run has them all"
