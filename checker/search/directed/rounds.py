"""Directed runs that consist of rounds. They reach large counters and stale tables with few packets in transit.

A *round* is one walk with biases of its own, which ends when all its packets have arrived. The next round begins in
that state. Some rounds are an *overtaking chain*: a message to one process is withheld, while further messages lead
from its sender to that process through others. That shows a dependency which is not passed on.
"""

from __future__ import annotations

from dataclasses import replace
from math import inf
from random import Random
from typing import NamedTuple

from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Event
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.support.errors import ModelTooLarge
from .quick_run import QUICK_PROPERTIES, QuickRun
from .search import GuidedSearch
from .walks import LONG_RUN_SENDS, MAX_STEPS, Biases, CutOff, Walk, draw_biases, list_own_steps
from .work import MeteredCalls

P_CHAIN = 0.4
MIN_CHAIN_MEMBERS, MAX_CHAIN_MEMBERS = 3, 6
MIN_ROUND_SENDS = 4
CHAIN = Biases(
    sends=0, members=(), is_uniform=False, warm_up=0, quiet=0, same_sender=0.0, next_sender="chain", target=None,
    aim="detour", single_destination=1.0, slow_channel=(), all_catch_up=True, skip=0.0, disorder=0.0, internal_step=0.0,
    last_alternative=1.0, fault=0.0,
)  # fmt: skip
"""The biases of a chain, which still lack its members. All packets but those to the target arrive at once."""

PACKETS_PER_WORK = 30
"""Each step looks through the packets in transit."""
FULL_STEP_WORK, STEPS_PER_WORK = 2, 40
"""A step with the reference semantics costs more, and its causal pasts grow with the steps before it."""
PROPERTY_SHARE = 0.4
"""Each property that a quick run cannot check adds this share of such a step."""
PROGRAM_STEP_WORK, PROGRAM_STEPS_PER_WORK = 6, 4
"""A program gets all earlier inputs of a process again."""
MAELSTROM_STEP_WORK = 300
"""A Maelstrom node is started anew for each step."""


class RoundPlan(NamedTuple):
    """Runs of at most so many `rounds`, in each of which the first `senders` processes make up to so many `sends`.

    `work` is that of all these runs together, in units of sampling work.
    """

    senders: int
    sends: int
    rounds: float
    work: float


class RoundWalk(Walk):
    """Takes the rounds of a plan. The run is cut off at a violation, or when the work of `calls` is `last_work`."""

    def __init__(
        self, run: Run, monitor: Monitor, rng: Random, plan: RoundPlan, calls: MeteredCalls, last_work: float
    ) -> None:
        super().__init__(run, monitor, CHAIN, rng)
        self._plan, self._calls, self._last_work = plan, calls, last_work
        self._first_work = calls.work
        self.limit: str | None = None
        """The limit of precede that has ended the run, if one has."""

    @property
    def work_per_step(self) -> float:
        """The average so far."""
        return max(1.0, (self._calls.work - self._first_work) / (1 + len(self.schedule)))

    def _take_steps(self) -> None:
        rounds = 0
        while rounds < self._plan.rounds:
            rounds += 1
            self._charge()
            self._begin_round(biases := self._draw_round())
            # Relays may pass each message over every channel.
            self._max_steps = len(self.schedule) + MAX_STEPS + biases.sends * len(self.run.processes) ** 2
            try:
                super()._take_steps()
            except ModelTooLarge as limit:
                self.limit = str(limit)
                return
            if not self.senders:
                return

    def _draw_round(self) -> Biases:
        rng, bounds = self._rng, self.run.bounds
        if not bounds.groups:
            bounds = replace(bounds, processes=min(bounds.processes, self._plan.senders))
        if rng.random() < P_CHAIN:
            count = rng.randint(min(MIN_CHAIN_MEMBERS, bounds.processes), min(MAX_CHAIN_MEMBERS, bounds.processes))
            members = tuple(rng.sample(range(1, bounds.processes + 1), count))
            return CHAIN._replace(sends=count, members=members, target=members[0])
        sends = self._plan.sends
        if sends > LONG_RUN_SENDS:  # each doubling of the length is equally likely
            sends = round(MIN_ROUND_SENDS * (sends / MIN_ROUND_SENDS) ** rng.random())
        bounds, own_steps = replace(bounds, sends=min(sends, bounds.sends)), list_own_steps(self._calls)
        return draw_biases(bounds, rng, own_steps, number=rng.randrange(2), uses_bound=sends > LONG_RUN_SENDS)

    def _try_event(self, event: Event) -> bool:
        self._charge()
        return super()._try_event(event)

    def _charge(self) -> None:
        """Add the work of a step without its calls, and end the run if it is over."""
        self._calls.work += self._price_step() + len(self.run.in_transit) / PACKETS_PER_WORK
        if self.violations or self._calls.work > self._last_work:
            raise CutOff

    def _price_step(self) -> float:
        if isinstance(self.run, QuickRun):
            return 1
        if (program := self._calls.program) is None:
            further = len(self.monitor.names - QUICK_PROPERTIES)
            steps = len(self.run.processes) if self.run.bounds.channel == "rendezvous" else 1  # with the receipts
            return steps * (FULL_STEP_WORK + len(self.schedule) / STEPS_PER_WORK) * (1 + PROPERTY_SHARE * further)
        if program.is_maelstrom(self.run.bounds.processes):
            return MAELSTROM_STEP_WORK
        return PROGRAM_STEP_WORK + len(self.schedule) / PROGRAM_STEPS_PER_WORK


class RoundSearch(GuidedSearch):
    """A search whose runs follow a plan. None takes more than the plan's work, nor goes on after `last_work`."""

    calls: MeteredCalls

    def __init__(
        self, calls: MeteredCalls, properties: tuple[str | UserProperty, ...], seed: str, plan: RoundPlan
    ) -> None:
        super().__init__(calls.loaded, calls.bounds, properties, seed, calls=calls)
        self._plan = plan
        self.last_work = calls.work + plan.work
        self.latest: RoundWalk | None = None
        """The run that is being taken, or else the last one."""

    def _plan_walk(self, run: Run, monitor: Monitor, number: int, rng: Random) -> Walk:
        self.calls.begin_run()
        is_repeated = self.takes_quick_runs and not isinstance(run, QuickRun)  # it must get as far as the quick run
        last_work = inf if is_repeated else min(self.last_work, self.calls.work + self._plan.work)
        self.latest = RoundWalk(run, monitor, rng, self._plan, self.calls, last_work)
        return self.latest
