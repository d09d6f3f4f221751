"""Follow-up searches that detect vacuous results, in which a property holds only because little can happen.

They find out whether a sender can be blocked, how many sends a run can have, and whether a scenario can finish.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import SendingReport
from precede.checker.core.scenario import Scenario
from precede.checker.support.stop_reason import OUT_OF_MEMORY
from .breadth_first import BreadthFirstSearch
from .decoding import Decoder
from .depth_first import DepthFirstSearch
from .explore import build_counterexample, build_lasso_result
from .fair_cycles import find_livelock
from .property_monitors import PropertyMonitor
from .search import ViolationSite
from .state_space import StateSpace
from .tables import Array


class _SendProgressSearch(BreadthFirstSearch):
    """Expands only the states in which the bound allows another send: no others can refuse one."""

    allowed_sends = 0
    reached_sends = 0

    @property
    def is_decided(self) -> bool:
        return self.reached_sends == self.allowed_sends and super().is_decided

    def _frontier(self) -> Array:
        numbers = super()._frontier()
        rows = (half.row[begin : half.size[0]] for half, begin in zip(self.level, self.begin, strict=True))
        sent = np.concatenate([self.space.locals.sent[own[:, : self.space.processes]].sum(axis=1) for own in rows])
        self.reached_sends = max(self.reached_sends, int(sent.max()))
        below: Array = numbers[sent < self.allowed_sends]
        return below


def check_send_progress(
    calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, allowed: int, watch: LimitMonitor
) -> SendingReport:
    """Check SendProgress, and find the most sends of any run; the bound permits `allowed`.

    Anything that is undecided when `watch` stops the search is None in the result.
    """
    space = StateSpace(calls, bounds, scenario, judge_facts=False)
    decoder = Decoder(space)
    monitor = PropertyMonitor(decoder, ("SendProgress",))
    (bit,) = monitor.global_monitor.items
    search = _SendProgressSearch(space, decoder, monitor, watch, [bit])
    search.allowed_sends, counterexample = allowed, None
    try:
        search.run()
        if search.complete and bit not in search.violations and (lasso := search.search_lasso(find_livelock)):
            counterexample = build_lasso_result(search, "SendProgress", *lasso).witness
    except (Aborted, MemoryError):
        search.complete, watch.reason = False, watch.reason or OUT_OF_MEMORY
    watch.finished = True
    if bit in search.violations:
        counterexample = build_counterexample(search, bit, "SendProgress")
    reached = search.reached_sends if search.complete or search.reached_sends == allowed else None
    if counterexample is None:
        return SendingReport(allowed, reached, False if search.complete else None, stopped=watch.reason)
    return SendingReport(allowed, reached, True, counterexample.explanation, watch.reason)


class _ScenarioCompletionSearch(DepthFirstSearch):
    """Stops at the first state with the `wanted_deliveries` of a whole scenario."""

    wanted_deliveries = 0
    is_finished = False

    @property
    def is_decided(self) -> bool:
        return self.is_finished

    def check_global(self, rows: Array, site_at: Callable[[int], ViolationSite]) -> None:
        own = self.space.pasts.own[self.space.locals.past[rows[:, : self.space.processes]]]
        deliveries = np.unpackbits(own.view(np.uint8), axis=2).sum(axis=(1, 2))
        self.is_finished |= bool(np.any(deliveries >= self.wanted_deliveries))


def explain_unfinished_scenario(
    calls: ModelCalls, bounds: Bounds, scenario: Scenario, watch: LimitMonitor
) -> str | None:
    """Return None if some run sends and delivers all messages of the scenario, and else the reason in words."""
    faultless = replace(bounds, duplicates=0, losses=0, crashes=0, restarts=0)
    for tried in dict.fromkeys((faultless, bounds)):
        space = StateSpace(calls, tried, scenario, judge_facts=False)
        decoder = Decoder(space)
        search = _ScenarioCompletionSearch(space, decoder, PropertyMonitor(decoder, ()), watch, [])
        search.wanted_deliveries = sum(len(message.dests) for message in scenario.messages)
        try:
            search.run()
        except (Aborted, MemoryError):
            watch.reason = watch.reason or OUT_OF_MEMORY
        if search.is_finished:
            return None
        if not search.complete:
            return f"no run that finishes the scenario was found: {watch.reason}"
    reached = search.rows.row[: search.states, : space.processes]
    return f"no run finishes the scenario: {_describe_missing_event(space, reached, scenario)}"


def _describe_missing_event(space: StateSpace, reached: Array, scenario: Scenario) -> str:
    """Describe the first send, or else delivery, that is in no `reached` state (shape: states, processes)."""
    sent = space.locals.sent[reached].max(axis=0)
    delivered = np.bitwise_or.reduce(space.pasts.own[space.locals.past[reached]], axis=0)
    for message in scenario.messages:
        if message.number > sent[message.sender - 1]:
            return f"{message.name} is never sent"
    for message in scenario.messages:
        word, bit = divmod((message.sender - 1) * space.per_process + message.number - 1, 64)
        for process in sorted(message.dests):
            if not int(delivered[process - 1, word]) >> bit & 1:
                return f"{message.name} is never delivered at {process}"
    return "each delivery happens in some run, but no run has them all"
