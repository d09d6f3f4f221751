"""One random run, scheduled so that it is likely to show a bug that needs many messages.

If each event is chosen uniformly, a run almost never has a long causal chain, a full buffer or a wide join. So most
runs are *lazy*: a process receives only just before it sends, and after the last send each inbox arrives in an extreme
order. Each run draws its own `Biases`, as in swarm testing. Some runs are uniform, so that every run stays possible.

A bug may also need a crash after one certain send, or an acknowledgement between two arrivals. So with faults, signals
or internal steps, every second run is *prompt*: each step that is not withheld happens before the next send. Prompt
runs, and all runs with faults, draw a few `Moment`s, as PCT draws its change points (Burckhardt et al., ASPLOS 2010).
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from operator import attrgetter
from random import Random
from typing import Literal, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.property_records import DELIVERY
from precede.checker.core.result import Event, FaultEvent, SendEvent
from precede.checker.core.semantics import ImpossibleStep, Run, StepTaken, Transit
from precede.checker.core.semantics.monitor import Locals, Monitor
from precede.checker.core.semantics.system import FAULT_KINDS
from precede.models import Model
from .intents import IntentResolver, Script

OnStep = Callable[[Run, Locals, StepTaken], None]
"""Gets the run after a step, the local states before it, and the step."""

MAX_STEPS = 300
"""A run is cut off after this many steps, and one more for each send and process."""
SEND_ATTEMPTS = 4
"""How many destination sets are tried when the model refuses to send."""
PATIENCE = 20
"""The most steps of a phase that a token or a heartbeat could keep going for ever."""
MAX_REFUSALS, REFUSALS_PER_PACKET = 30, 3
"""How often the packets of one inbox may be refused before they arrive in order."""
P_UNIFORM = 0.1
"""The share of uniform runs."""
P_WITHHELD = 0.4
"""The probability that a run begins with all signals withheld, and likewise with all internal steps."""
LONG_RUN_SENDS = 10
"""Under a larger bound, few runs use all of it: they are costly to take and to shrink."""


class Moment(NamedTuple):
    """An `action` is due `delay` steps after so many `sends`, or just before the next send if that comes sooner.

    It is a kind of fault; "hold", which withholds one packet; "release", which takes one withheld or internal step; or
    "signal", "internal" or "late", which begins or ends the withholding of all such steps.
    """

    sends: int
    delay: float
    action: str


class Biases(NamedTuple):
    """The rules of one run. A float is the probability of what its comment describes.

    The sends of a lazy run have three phases. After each of the first `warm_up`, all packets arrive, which advances
    counters. Until send number `quiet`, none does, which makes messages concurrent. From then on, senders catch up.
    """

    sends: int  # the most sends in the run
    members: tuple[int, ...]  # the processes that send and, unless broadcasts or groups fix that, are addressed
    is_uniform: bool
    warm_up: int
    quiet: int
    same_sender: float  # the last sender sends again
    next_sender: Literal["chain", "turns", "any"]  # otherwise: a receiver of the last message, the next in turn, or any
    target: int | None  # a process that does not send, and whose packets are *late*: they wait for the last send
    aim: Literal["any", "always", "detour"]  # a detour addresses `target` only with its first and its last message
    single_destination: float  # a multicast has only one destination
    slow_channel: tuple[int, ...]  # the sender and the receiver of further late packets, or ()
    all_catch_up: bool  # all processes receive before a send, as relays and acknowledgements need
    skip: float  # a process that catches up leaves a packet in transit
    disorder: float  # it takes its inbox in an extreme order, as at the end
    internal_step: float  # it takes an internal step after a receipt, or before its send
    last_alternative: float  # a step takes the model's last alternative: under semantic order, the latest dependency
    fault: float  # a fault that the bounds allow gets a moment
    is_prompt: bool = False
    burst: range = range(0)  # the sends, from 0, that repeat the sender and the destinations of the one before
    moments: tuple[Moment, ...] = ()


def list_own_steps(calls: ModelCalls) -> list[str]:
    """Return the kinds of step that a model has besides sends and the receipts of messages."""
    has_signals = type(calls.model).signal is not Model.signal or calls.detects_crashes
    has_internal_steps = type(calls.model).internal is not Model.internal or "optional" in calls.hooks
    return ["signal"] * has_signals + ["internal"] * has_internal_steps


def draw_biases(bounds: Bounds, rng: Random, own_steps: Sequence[str] = (), number: int = 1) -> Biases:
    """Draw the rules of the run with this `number`, for a model with these `own_steps`."""
    processes = range(1, bounds.processes + 1)
    uses_bound = rng.random() < (0.7 if bounds.sends <= LONG_RUN_SENDS else 0.2)
    sends = bounds.sends if uses_bound else rng.randint(min(2, bounds.sends), bounds.sends)
    members = tuple(rng.sample(processes, len(processes) if rng.random() < 0.8 else rng.randint(2, len(processes))))
    warm_up = rng.choice((0, 0, rng.randrange(max(1, sends - 1))))
    is_uniform = rng.random() < P_UNIFORM
    biases = Biases(  # the order of these draws determines the run of a seed
        sends=sends,
        members=members,
        is_uniform=is_uniform,
        warm_up=warm_up,
        quiet=rng.choice((0, 0, sends - 1, rng.randrange(sends))),
        same_sender=rng.choice((0.0, 0.0, 0.0, 0.5, 0.8, 1.0)),
        next_sender=rng.choice(("chain", "turns", "any")),
        target=None if is_uniform else rng.choice((None, members[0])),
        aim=rng.choice(("any", "always", "detour", "detour")),
        single_destination=0.5 if is_uniform else rng.choice((0.1, 0.5, 1.0)),
        slow_channel=rng.choice(((), (), tuple(rng.sample(members, 2)))),
        all_catch_up=rng.random() < 0.3,
        skip=rng.choice((0.0, 0.0, 0.3)),
        disorder=rng.choice((0.0, 0.7)),
        internal_step=rng.choice((0.0, 0.5, 1.0, 1.0)),
        last_alternative=rng.choice((0.0, 0.8)),
        fault=rng.choice((0.3, 1.0, 1.0)),
    )
    if number % 2 == 0 and not is_uniform and (own_steps or any(bounds.faults)):
        biases = _make_prompt(biases, rng)
    elif not any(bounds.faults):
        return biases
    elif rng.random() < 0.3:
        biases = biases._replace(burst=range(sends))
    return biases._replace(moments=(*biases.moments, *draw_moments(bounds, biases, own_steps, rng)))


def _make_prompt(biases: Biases, rng: Random) -> Biases:
    """Draw the rules of a prompt run. Bursts and few members fill one window, log or buffer."""
    biases = biases._replace(is_prompt=True, warm_up=0, quiet=0, all_catch_up=True)
    sends, cut = range(biases.sends), rng.randint(1, biases.sends)
    if biases.target and biases.aim == "detour":  # a causal chain overtakes one message of the burst
        hold = Moment(rng.randint(1, cut), 0, "hold")
        return biases._replace(burst=sends[:cut], same_sender=0.0, next_sender="chain", moments=(hold,))
    burst = rng.choice((range(0), range(0), sends, sends, sends[:cut], sends[cut:]))
    return biases._replace(burst=burst, members=biases.members[: rng.choice((2, 3, None))])


def draw_moments(bounds: Bounds, biases: Biases, own_steps: Sequence[str], rng: Random) -> Iterator[Moment]:
    """Draw moments uniformly over the sends of a run. Unless it is prompt, the steps after them count as a third."""
    yield from (Moment(0, 0, kind) for kind in own_steps if rng.random() < P_WITHHELD)
    actions = rng.choices(("hold", "hold", "release", "release", "release", "late", *own_steps), k=rng.randint(0, 3))
    for kind, most in zip(FAULT_KINDS, bounds.faults, strict=True):
        actions += [kind for _ in range(most) if rng.random() < biases.fault]
    for action in actions:
        sends = rng.randint(0, biases.sends if biases.is_prompt else 3 * biases.sends // 2)
        is_spread = biases.is_uniform or sends > biases.sends
        delay = rng.randint(0, bounds.processes * biases.sends) if is_spread else rng.choice((0, 0, 1, 2, inf, inf))
        yield Moment(min(sends, biases.sends), delay, action)


def draw_destinations(bounds: Bounds, senders: Sequence[int], biases: Biases, rng: Random) -> frozenset[int]:
    """Draw the destinations of the last of the `senders` of a run so far; empty if it may address nobody."""
    sender, target = senders[-1], biases.target
    if bounds.dests in ("broadcast", "groups"):
        sets = bounds.destination_sets(sender)
        return rng.choice(sets) if sets else frozenset()
    others = [p for p in biases.members if p != sender or bounds.self_addressed != "forbidden"]
    if not others:
        return frozenset()
    is_single = bounds.dests == "unicast" or rng.random() < biases.single_destination
    required: list[int] = []
    has_aim = target in others and biases.aim != "any"
    if target and has_aim and (biases.aim == "always" or len(senders) in (biases.warm_up + 1, biases.sends)):
        required = [target]
    elif has_aim:  # the longer a detour is, the likelier is a dependency lost on it
        detour = [p for p in others if p != target]
        unvisited = [p for p in detour if p not in senders]
        others = unvisited if is_single and unvisited else detour or others
    if is_single:
        return frozenset(required or [rng.choice(others)])
    return frozenset(required + rng.sample(others, rng.randint(min(2, len(others)), len(others))))


def disorder(inbox: list[Transit], rng: Random) -> None:
    """Reverse an inbox, shuffle it, or make one packet late or early."""
    match rng.choice(("reversed", "shuffled", "one late", "first late", "one early")):
        case "reversed":
            inbox.reverse()
        case "shuffled":
            rng.shuffle(inbox)
        case "one late":
            inbox.append(inbox.pop(rng.randrange(len(inbox))))
        case "first late":
            inbox.append(inbox.pop(0))
        case "one early":
            inbox.insert(0, inbox.pop(rng.choice((-1, rng.randrange(len(inbox))))))


class CutOff(Exception):
    """Ends a run at one of its limits."""


class Walk:
    """Takes the steps of a `run`: those of a script as far as possible, then random ones with the given biases.

    Each `_try_*` method takes one step of its kind if it can, and returns whether it did.
    """

    def __init__(self, run: Run, monitor: Monitor, biases: Biases, rng: Random, on_step: OnStep | None = None) -> None:
        bounds = run.bounds
        if run.scenario is not None:  # it says who sends, and how often
            biases = biases._replace(sends=bounds.sends, members=tuple(run.processes))
        self.run, self.monitor = run, monitor
        self._rng, self._on_step = rng, on_step
        self._max_steps = MAX_STEPS + bounds.sends * bounds.processes
        self._has_internal_steps = "internal" in list_own_steps(run.calls)
        self._biases = biases
        self._moments = list(biases.moments)  # those that have yet to happen
        self._withheld: set[int | str] = set() if biases.is_prompt else {"late"}  # packets by number, and kinds of step
        # What has happened, for the caller:
        self.schedule: list[Event] = []
        self.violations = dict.fromkeys(monitor.wrong_at_start(run), 0)  # by property: the steps up to it
        self.senders: list[int] = []  # of each send
        self.deliveries = 0
        self.has_refused_send = False  # whether the model may have refused one
        self.blocked_after: int | None = None  # the steps up to a refusal in a quiescent state
        self._last_dests: frozenset[int] = frozenset()
        self._steps_since_send = 0

    @property
    def sends(self) -> int:
        """The number of sends in the run."""
        return sum(local.sent for local in self.run.locals.values())

    def execute(self, script: Script = ()) -> None:
        """Follow the script, then take random steps until the run ends or is cut off."""
        with suppress(CutOff):
            resolver = IntentResolver(self.run)
            for intent in script:
                event = resolver.resolve(intent)
                if event is not None and self._try_event(event):
                    resolver.record(intent)
            self._take_steps()

    def _take_steps(self) -> None:
        if not self._biases.is_uniform:
            while len(self.senders) < self._biases.sends and self._send_lazily():
                pass
            if self._biases.is_prompt:
                self._settle(self._try_timely_step)
                self._act_on_moments(inf)
            self._withheld.discard("late")
            for process in self._rng.sample(self.run.processes, len(self.run.processes)):
                self._take_inbox(process, self._list_inbox(process), p_disorder=0.9)
        self._finish_uniformly()

    def _send_lazily(self) -> bool:
        """Choose the next sender, let it catch up, and send. Return False if nothing at all can happen."""
        biases, sent, sender = self._biases, len(self.senders), self._choose_sender()
        if 0 < sent <= biases.warm_up:
            self._settle(self._try_any_step)
        elif sent >= biases.quiet and biases.all_catch_up:
            self._settle(self._try_timely_step)
        elif sent >= biases.quiet:
            inbox = [t for t in self._list_inbox(sender) if self._rng.random() >= biases.skip]
            self._take_inbox(sender, inbox, biases.disorder)
        self._maybe_take_internal_step(sender)
        self._act_on_moments(inf)
        if self.run.locals[sender].down:
            sender = self._choose_sender()
        for _ in range(PATIENCE):  # the sender may have to wait for a token or an acknowledgement
            if self._try_send(sender):
                return True
            if not (self._try_timely_step() or self._try_any_step()):
                break
        return self._try_uniform_step()

    def _choose_sender(self) -> int:
        biases, rng = self._biases, self._rng
        able = [p for p in biases.members if self._may_send(p)] or biases.members
        able = [p for p in able if p != biases.target] or able
        last = self.senders[-1] if self.senders else None
        if last is None or last not in able:
            return rng.choice(able)
        if len(self.senders) in biases.burst or rng.random() < biases.same_sender:
            return last
        if biases.next_sender == "turns":
            return able[(able.index(last) + 1) % len(able)]
        if biases.next_sender == "chain":
            return rng.choice([p for p in able if p in self._last_dests] or [last])
        return rng.choice(able)

    def _take_inbox(self, process: int, inbox: list[Transit], p_disorder: float) -> None:
        """Receive these packets as far as possible, always the first that the channel and the model allow.

        After many refusals the oldest come first, since a reversed backlog would take quadratic time.
        """
        if inbox and self._rng.random() < p_disorder:
            disorder(inbox, self._rng)
        refusals_left = MAX_REFUSALS + REFUSALS_PER_PACKET * len(inbox)
        while inbox:
            self._act_on_moments()
            refusals = next((index for index, transit in enumerate(inbox) if self._try_receive(transit)), None)
            if refusals is None:
                return
            self._maybe_take_internal_step(process)
            inbox = [transit for transit in inbox if transit.number in self.run.in_transit]
            refusals_left -= refusals
            if refusals_left < 0:
                inbox.sort(key=attrgetter("number"))

    def _settle(self, try_step: Callable[[], bool]) -> None:
        """Take steps until there is none."""
        for _ in range(PATIENCE + len(self.run.in_transit)):
            self._act_on_moments()
            if not try_step():
                self._check_delivery()
                return

    def _finish_uniformly(self) -> None:
        """Take uniformly chosen steps until none is left, or all messages have long been delivered."""
        while True:
            before = self.deliveries, len(self.senders)
            for _ in range(PATIENCE):
                self._act_on_moments()
                if not self._try_uniform_step():
                    return
            is_idle = before == (self.deliveries, len(self.senders)) and not self.run.undelivered()
            if is_idle and self._rng.random() < 0.5:
                return

    def _try_uniform_step(self) -> bool:
        """Take any step. If the run is quiescent, check Delivery first; a fault may then get it going again."""
        self._check_delivery()
        senders = self._biases.members if len(self.senders) < self._biases.sends else ()
        is_taken = self._try_one_of(self.run.in_transit.values(), senders)
        return is_taken or (self._rng.random() < 0.5 and self._try_fault(FAULT_KINDS))

    def _try_one_of(self, transits: Iterable[Transit], senders: Iterable[int] = ()) -> bool:
        """Choose uniformly among the receipts of these packets, the internal and joint steps, and these senders."""
        attempts: list[Callable[[], bool]] = [partial(self._try_receive, transit) for transit in transits]
        events: tuple[Event, ...] = (*self.run.enabled_internals(), *self.run.enabled_joints())
        attempts += [partial(self._try_event, event) for event in events]
        attempts += [partial(self._try_send, process) for process in senders]
        self._rng.shuffle(attempts)
        return any(attempt() for attempt in attempts)

    def _try_timely_step(self) -> bool:
        """Receive a packet that is not late, or else take a step that the model must take by itself."""
        timely = self._list_timely()
        if self._biases.disorder:
            self._rng.shuffle(timely)
        return any(map(self._try_receive, timely)) or ("internal" not in self._withheld and self._try_forced_step())

    def _try_any_step(self) -> bool:
        """Receive the oldest packet possible, or else take a step that the model must take by itself."""
        return any(map(self._try_receive, list(self.run.in_transit.values()))) or self._try_forced_step()

    def _try_forced_step(self) -> bool:
        events: tuple[Event, ...] = (*self.run.forced_internals(), *self.run.enabled_joints())
        return bool(events) and self._try_event(self._rng.choice(events))

    def _maybe_take_internal_step(self, process: int) -> None:
        is_allowed = self._has_internal_steps and "internal" not in self._withheld
        if is_allowed and self._rng.random() < self._biases.internal_step:
            events = [event for event in self.run.enabled_internals() if event.process == process]
            if events:
                self._try_event(self._rng.choice(events))

    def _act_on_moments(self, extra_steps: float = 0) -> None:
        """Take the actions that are due. An impossible one stays due, so a restart often directly follows its crash."""
        now = len(self.senders), self._steps_since_send + extra_steps
        for moment in list(self._moments):
            if (moment.sends, moment.delay) <= now and self._try_action(moment.action):
                self._moments.remove(moment)

    def _try_action(self, action: str) -> bool:
        if action in FAULT_KINDS:
            return (action != "restart" or bool(self.run.down)) and self._try_fault([action])
        if action == "hold":
            if not (timely := self._list_timely()):
                return False
            self._withheld.add(self._rng.choice(timely).number)
        elif action == "release":
            self._try_one_of(filter(self._is_late, self.run.in_transit.values()))
        else:
            self._withheld ^= {action}
        return True

    def _try_fault(self, kinds: Sequence[str]) -> bool:
        """Inject a fault of one of these kinds. A crash often hits the last sender, and a duplicate often waits."""
        run, rng = self.run, self._rng
        if sum(run.faults.values()) == sum(run.bounds.faults):
            return False
        faults = [fault for fault in run.enabled_faults() if isinstance(fault, FaultEvent) and fault.kind in kinds]
        likely = [fault for fault in faults if fault.kind == "crash" and fault.process in self.senders[-1:]]
        if likely and rng.random() < 0.5:
            faults = likely
        if not faults or not self._try_event(fault := rng.choice(faults)):
            return False
        if fault.kind == "duplicate" and rng.random() < 0.7:
            self._withheld.add(max(run.in_transit))
        return True

    def _try_send(self, process: int) -> bool:
        run = self.run
        if not self._may_send(process):  # no run makes a call beyond the bound, so the model must not see one
            return False
        for _ in range(SEND_ATTEMPTS):
            if run.scenario is not None:
                dests = next(iter(run.candidate_dests(process)), frozenset())
            elif len(self.senders) in self._biases.burst and process in self.senders[-1:]:
                dests = self._last_dests
            else:
                dests = draw_destinations(run.bounds, [*self.senders, process], self._biases, self._rng)
            if not dests or run.why_not_send(process, dests):  # a scenario may demand a delivery first
                return False
            if alternatives := run.send_alternatives(process, dests):
                return self._try_event(SendEvent(process, dests, self._choose_alternative(alternatives)))
            self.has_refused_send = True
            if self.blocked_after is None and not run.moves():
                self.blocked_after = len(self.schedule)
        return False

    def _try_receive(self, transit: Transit) -> bool:
        run = self.run
        if transit.number not in run.in_transit or not run.receivable(transit):
            return False
        return self._try_event(run.build_receipt(transit, self._choose_alternative(range(run.offers(transit)))))

    def _try_event(self, event: Event) -> bool:
        if len(self.schedule) >= self._max_steps:
            raise CutOff
        before = dict(self.run.locals)
        try:
            step = self.run.take(event)
        except ImpossibleStep:  # a scenario can rule out what the model allows
            return False
        self.schedule.append(event)
        self._steps_since_send += 1
        if isinstance(event, SendEvent):
            self.senders.append(event.process)
            self._last_dests, self._steps_since_send = event.dests, 0
        self.deliveries += len(step.deliveries)
        for name in self.monitor.wrong_after(self.run, before, step):
            self.violations.setdefault(name, len(self.schedule))
        if self._on_step is not None:
            self._on_step(self.run, before, step)
        return True

    def _check_delivery(self) -> None:
        if DELIVERY.name not in self.violations and self.monitor.is_stuck(self.run):
            self.violations[DELIVERY.name] = len(self.schedule)

    def _choose_alternative(self, alternatives: Sequence[int]) -> int:
        takes_last = len(alternatives) == 1 or self._rng.random() < self._biases.last_alternative
        return alternatives[-1] if takes_last else self._rng.choice(alternatives)

    def _may_send(self, process: int) -> bool:
        local = self.run.locals[process]
        return not local.down and local.sent < self.run.bounds.per_process

    def _is_late(self, transit: Transit) -> bool:
        packet, withheld = transit.packet, self._withheld
        if transit.number in withheld or (transit.sent is None and "signal" in withheld):
            return True
        is_slow = packet.to == self._biases.target or (packet.sender, packet.to) == self._biases.slow_channel
        return is_slow and "late" in withheld

    def _list_timely(self) -> list[Transit]:
        return [transit for transit in self.run.in_transit.values() if not self._is_late(transit)]

    def _list_inbox(self, process: int) -> list[Transit]:
        return [transit for transit in self._list_timely() if transit.packet.to == process]
