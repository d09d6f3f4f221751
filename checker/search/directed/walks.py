"""One biased random run, in which some packets stay in transit as long as anything else can happen.

The idea comes from probabilistic concurrency testing (Burckhardt et al., ASPLOS 2010). Packets get random priorities,
and a few packets are delayed. This finds violations that need few delays much more often than choosing each event
uniformly. Each run draws its own `Biases`, so that different runs favour different violations.
"""

from __future__ import annotations

from random import Random
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.property_records import DELIVERY, INTEGRITY
from precede.checker.core.result import Event, SendEvent
from precede.checker.core.semantics import ImpossibleStep, Run, StepTaken
from precede.checker.core.semantics.monitor import Monitor
from .intents import IntentResolver, Script

MAX_STEPS = 300
"""A run is cut off after this many steps."""
SEND_ATTEMPTS = 4
"""How many destination sets are tried when the model refuses to send."""
P_LATE_AFTER_SCRIPT = 0.5
"""The probability that a packet still in transit at the end of a script becomes late."""
P_INTERNAL_STEP = 0.7
"""The probability of an internal or joint step when no packet, except late ones, can be received."""
P_FAULT = 0.1
"""The probability of a fault before each step, as long as the bounds allow one."""


class Biases(NamedTuple):
    """The biases of one run. Each float is the probability of the event that its comment describes."""

    sends: int  # the most sends in the run
    members: tuple[int, ...]  # the processes that send and, unless broadcasts or groups fix that, are addressed
    late: float  # a packet is *late*: it stays in transit as long as anything else can happen
    late_to_target: float  # a packet to `target` is late
    deliverer_sends: float  # the process that delivered last sends next, which builds causal chains
    same_sender: float  # the last sender sends again; this is drawn before `deliverer_sends`
    single_destination: float  # a multicast has only one destination
    target: int  # a process at which messages are made to meet
    addresses_target: float  # `target` is among the destinations of a message
    send_first: float  # a send comes before the receipts that are possible
    release_late: float  # a late packet is received before the next send


def draw_biases(bounds: Bounds, rng: Random) -> Biases:
    """Draw the biases of one run."""
    n = bounds.processes
    fewer_sends = rng.randint(min(2, bounds.sends), bounds.sends)
    members = tuple(sorted(rng.sample(range(1, n + 1), rng.randint(2, n))))
    return Biases(  # the order of these draws determines the run of a seed
        sends=bounds.sends if rng.random() < 0.5 else fewer_sends,
        members=members,
        late=rng.choice((0.0, 0.0, 0.03, 0.06, 0.12, 0.3)),
        late_to_target=rng.choice((0.0, 0.5, 1.0)),
        deliverer_sends=rng.choice((0.0, 0.5, 0.8, 0.95)),
        same_sender=rng.choice((0.0, 0.5, 0.8)),
        single_destination=rng.choice((0.1, 0.5, 0.9)),
        target=rng.choice(members),
        addresses_target=rng.choice((0.0, 0.5, 0.9)),
        send_first=rng.choice((0.05, 0.2, 0.5, 0.8)),
        release_late=rng.choice((0.0, 0.1, 0.4)),
    )


def draw_destinations(bounds: Bounds, sender: int, biases: Biases, rng: Random) -> frozenset[int]:
    """Draw the destinations for a message of `sender`; empty if it may address nobody."""
    if bounds.dests in ("broadcast", "groups"):
        sets = bounds.destination_sets(sender)
        return rng.choice(sets) if sets else frozenset()
    others = [p for p in biases.members if p != sender or bounds.self_addressed != "forbidden"]
    if not others:
        return frozenset()
    includes_target = biases.target in others and rng.random() < biases.addresses_target
    if bounds.dests == "unicast" or rng.random() < biases.single_destination:
        return frozenset({biases.target if includes_target else rng.choice(others)})
    dests = frozenset(rng.sample(others, rng.randint(2, len(others)) if len(others) > 1 else 1))
    return dests | {biases.target} if includes_target else dests


class Walk:
    """A run that follows a script as far as possible, then continues at random with the given biases.

    Each `_try_*` method takes one step of its kind if it can, and returns whether it did.
    """

    def __init__(
        self,
        calls: ModelCalls,
        bounds: Bounds,
        monitor: Monitor,
        biases: Biases,
        rng: Random,
        run: Run | None = None,
    ) -> None:
        self.run = run or Run(calls, bounds)
        if self.run.scenario is not None:  # it says who sends, and how often
            biases = biases._replace(sends=bounds.sends, members=tuple(self.run.processes))
        self._bounds, self._monitor, self._biases, self._rng = bounds, monitor, biases, rng
        # What has happened, for the caller:
        self.schedule: list[Event] = []
        self.violations = dict.fromkeys(monitor.wrong_at_start(self.run), 0)  # by property: the steps up to it
        self.deliveries = 0
        self.repeats_after: int | None = None  # the steps up to the first that violates Integrity, checked or not
        self.has_refused_send = False  # whether the model may have refused one
        self.pasts: list[Past] = []  # of each process after each of its steps
        self.refused_packets: set[int] = set()  # those that could not be received when they were first in line
        # What steers the next step. Packets are known by their `Transit.number`.
        self._priority: dict[int, float] = {}  # the packet with the lowest value is received first
        self._late: set[int] = set()
        self._last_sender: int | None = None
        self._last_deliverer: int | None = None

    def execute(self, script: Script = (), more_steps: int = 0) -> None:
        """Follow the script, then take biased random steps until the run ends, or has `MAX_STEPS` and `more_steps`."""
        resolver = IntentResolver(self.run)
        for intent in script:
            event = resolver.resolve(intent)
            if event is not None and self._try_event(event):
                resolver.record(intent)
        if script:
            self._late.update(number for number in self.run.in_transit if self._rng.random() < P_LATE_AFTER_SCRIPT)
        while len(self.schedule) < MAX_STEPS + more_steps:
            if not self._take_random_step():
                if self._monitor.is_stuck(self.run):
                    self._record_violations(frozenset({DELIVERY.name}))
                return

    def _take_random_step(self) -> bool:
        """Take one more step; return False if none was possible."""
        rng, biases = self._rng, self._biases
        if any(self._bounds.faults) and rng.random() < P_FAULT and self._try_fault():
            return True
        if rng.random() < biases.send_first and self._try_send():
            return True
        if self._try_receive(late=False) or (rng.random() < P_INTERNAL_STEP and self._try_internal_step()):
            return True
        if self._late and rng.random() < biases.release_late and self._try_receive(late=True):
            return True
        if self._monitor.is_stuck(self.run):
            self._record_violations(frozenset({DELIVERY.name}))
        return self._try_send() or self._try_receive(late=True) or self._try_internal_step()

    def _try_event(self, event: Event) -> bool:
        before = dict(self.run.locals)
        try:
            step = self.run.take(event)
        except ImpossibleStep:
            return False
        self.schedule.append(event)
        self._assign_priorities(step)
        if isinstance(event, SendEvent):
            self._last_sender = event.process
        for _, process in step.deliveries:
            self._last_deliverer = process
            self.deliveries += 1
        if self.repeats_after is None and INTEGRITY.name in step.wrong:
            self.repeats_after = len(self.schedule)
        self._record_violations(self._monitor.wrong_after(self.run, before, step))
        self.pasts += [self.run.locals[p].past for p, _ in step.states]
        return True

    def _record_violations(self, violated: frozenset[str]) -> None:
        for name in violated:
            self.violations.setdefault(name, len(self.schedule))

    def _assign_priorities(self, step: StepTaken) -> None:
        for transit in step.transmitted:
            self._priority[transit.number] = self._rng.random()
            is_slow = transit.packet.to == self._biases.target and self._rng.random() < self._biases.late_to_target
            if is_slow or self._rng.random() < self._biases.late:
                self._late.add(transit.number)

    def _try_send(self) -> bool:
        rng, biases, locals_ = self._rng, self._biases, self.run.locals
        if sum(local.sent for local in locals_.values()) >= biases.sends:
            return False
        senders = rng.sample(biases.members, len(biases.members))
        if self._last_sender is not None and rng.random() < biases.same_sender:
            senders.insert(0, self._last_sender)
        elif self._last_deliverer is not None and rng.random() < biases.deliverer_sends:
            senders.insert(0, self._last_deliverer)
        return any(self._try_send_from(p) for p in senders for _ in range(SEND_ATTEMPTS))

    def _try_send_from(self, process: int) -> bool:
        if self.run.scenario is None:
            dests = draw_destinations(self._bounds, process, self._biases, self._rng)
        else:
            dests = next(iter(self.run.candidate_dests(process)), frozenset())
        if not dests:
            return False
        # No run makes a call beyond the bound, so the model must not see one.
        may_send = self.run.locals[process].sent < self._bounds.per_process
        alternatives = self.run.send_alternatives(process, dests) if may_send else ()
        self.has_refused_send |= may_send and not alternatives
        alternative = self._rng.choice(alternatives or [0])
        return self._try_event(SendEvent(process, dests, alternative))

    def _try_receive(self, late: bool) -> bool:
        """Receive the receivable packet of highest priority, among the late packets or among the others."""
        ready = [t for t in self.run.in_transit.values() if (t.number in self._late) == late]
        ready.sort(key=lambda t: self._priority[t.number])
        for transit in ready:
            if self.run.receivable(transit):
                receipt = self.run.build_receipt(transit, self._rng.randrange(self.run.offers(transit)))
                if self._try_event(receipt):  # only a scenario's order of arrival can rule it out
                    return True
            self.refused_packets.add(transit.number)
        return False

    def _try_internal_step(self) -> bool:
        """Take a random internal or joint step; return False if there is none."""
        events: tuple[Event, ...] = (*self.run.enabled_internals(), *self.run.enabled_joints())
        return bool(events) and self._try_event(self._rng.choice(events))

    def _try_fault(self) -> bool:
        faults = self.run.enabled_faults()
        return bool(faults) and self._try_event(self._rng.choice(faults))


def measure_overtaking(past: Past) -> tuple[int, int]:
    """Measure how far a causal past has run ahead of its undelivered messages.

    Returns the number of undelivered copies, and the largest number of processes that sent causally after one of them.
    """
    copies = [(s, d) for s in past.sent for d in s.message.dests if (s.id, d) not in past.delivered]
    undelivered = {s for s, _ in copies}
    later_senders = [{other.message.sender for other in past.sent if s in other.past.sent} for s in undelivered]
    return len(copies), max(map(len, later_senders), default=0)
