"""Follow-up searches that detect vacuous results, in which a property holds only because little can happen.

They find out whether a sender can be blocked, how many sends a run can have, and whether a scenario can finish.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from ..bounds import Bounds
from ..calls import ModelCalls
from ..result import Sending
from ..scenario import Scenario
from ..stop_reason import OUT_OF_MEMORY
from .arrays import Array
from .breadth_first import BreadthFirst
from .decoding import Decoder
from .depth_first import DepthFirst
from .explore import lasso_result, witness_of
from .limits import BrokenOff, Watch
from .livelocks import find_livelock
from .property_bits import UserJudge
from .search import Hit
from .space import StateSpace


class _BelowTheBound(BreadthFirst):
    """Expands only the states in which the bound allows another send: no others can refuse one."""

    allowed = 0
    reached = 0

    @property
    def decided(self) -> bool:
        return self.reached == self.allowed and super().decided

    def _numbers(self) -> Array:
        numbers = super()._numbers()
        rows = (half.row[begin : half.size[0]] for half, begin in zip(self.level, self.begin, strict=True))
        sent = np.concatenate([self.space.locals.sent[own[:, : self.space.processes]].sum(axis=1) for own in rows])
        self.reached = max(self.reached, int(sent.max()))
        below: Array = numbers[sent < self.allowed]
        return below


def search_sending(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, allowed: int, watch: Watch) -> Sending:
    """Check SendProgress, and find the most sends of any run; the bound permits `allowed`.

    Anything that is undecided when `watch` stops the search is None in the result.
    """
    space = StateSpace(calls, bounds, scenario, judge_facts=False)
    decoder = Decoder(space)
    judge = UserJudge(decoder, ("SendProgress",))
    (bit,) = judge.across.items
    search = _BelowTheBound(space, decoder, judge, watch, [bit])
    search.allowed, witness = allowed, None
    try:
        search.run()
        if search.complete and bit not in search.hits and (lasso := search.lasso(find_livelock)):
            witness = lasso_result(search, "SendProgress", *lasso).witness
    except (BrokenOff, MemoryError):
        search.complete, watch.reason = False, watch.reason or OUT_OF_MEMORY
    watch.finished = True
    if bit in search.hits:
        witness = witness_of(search, bit, "SendProgress")
    reached = search.reached if search.complete or search.reached == allowed else None
    if witness is None:
        return Sending(allowed, reached, False if search.complete else None, stopped=watch.reason)
    return Sending(allowed, reached, True, witness.explanation, watch.reason)


class _UntilFinished(DepthFirst):
    """Stops at the first state with the `wanted_deliveries` of a whole scenario."""

    wanted_deliveries = 0
    is_finished = False

    @property
    def decided(self) -> bool:
        return self.is_finished

    def judge_across(self, rows: Array, hit_at: Callable[[int], Hit]) -> None:
        own = self.space.pasts.own[self.space.locals.past[rows[:, : self.space.processes]]]
        deliveries = np.unpackbits(own.view(np.uint8), axis=2).sum(axis=(1, 2))
        self.is_finished |= bool(np.any(deliveries >= self.wanted_deliveries))


def why_unfinished(calls: ModelCalls, bounds: Bounds, scenario: Scenario, watch: Watch) -> str | None:
    """Return None if some run sends and delivers all messages of the scenario, and else the reason in words."""
    faultless = replace(bounds, duplicates=0, losses=0, crashes=0, restarts=0)
    for tried in dict.fromkeys((faultless, bounds)):
        space = StateSpace(calls, tried, scenario, judge_facts=False)
        decoder = Decoder(space)
        search = _UntilFinished(space, decoder, UserJudge(decoder, ()), watch, [])
        search.wanted_deliveries = sum(len(message.dests) for message in scenario.messages)
        try:
            search.run()
        except (BrokenOff, MemoryError):
            watch.reason = watch.reason or OUT_OF_MEMORY
        if search.is_finished:
            return None
        if not search.complete:
            return f"no run that finishes the scenario was found: {watch.reason}"
    reached = search.rows.row[: search.states, : space.processes]
    return f"no run finishes the scenario: {_missing_event(space, reached, scenario)}"


def _missing_event(space: StateSpace, reached: Array, scenario: Scenario) -> str:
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
