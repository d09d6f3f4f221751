"""The reference interpreter: executes one run step by step in plain Python, independently of the search engines.

It is used to record traces, to replay them, and to follow the counterexamples of other tools. `local_steps` computes
the effect of a step on one process. `System` holds the global state, and says which events are enabled. `Run` executes
them: `run.apply(SendEvent(1, frozenset({2})))` calls the model, updates the state, and returns a `StepTaken`.
`violations` and `monitor` evaluate properties, and `explanations` words a violation.
"""

from functools import lru_cache
from typing import NamedTuple

from precede.checker.support.errors import ImpureModel, ModelError
from precede.checker.support.job_caches import per_job
from precede.models import Message, Signal, State
from ..causal_past import MessageId
from ..protocols import Crashed
from ..result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from .event_text import describe, format_message_or_signal
from .local_steps import Copy, Effect, Transit, after_internal, after_receive, after_send
from .system import FAULT_KINDS, ImpossibleStep, System

__all__ = ["HELD_BACK", "Copy", "ImpossibleStep", "Run", "StepTaken", "Transit"]

_describe_step = per_job(lru_cache(1024, typed=True)(describe))  # random runs repeat the same few events

HELD_BACK = "its delivery condition does not hold"
"""The `ImpossibleStep.reason` for a packet that the channel offers, but the model does not take yet."""


class StepTaken(NamedTuple):
    """The effects of one step. `message` was sent, or is carried by the packet `taken` (received, duplicated or lost).

    `waiting`, `held` and `down` describe the whole system after the step, and are sorted.
    """

    event: Event
    message: Message | None = None
    taken: Transit | None = None
    called: str = ""  # the model's name for the step
    transmitted: tuple[Transit, ...] = ()  # the new packets
    met: frozenset[int] = frozenset()  # the numbers of those that are received in the same step (a rendezvous)
    deliveries: tuple[tuple[Message, int], ...] = ()  # (message, process), in order
    states: tuple[tuple[int, State], ...] = ()  # (process, its new state or None if down) for each participant
    waiting: tuple[Transit, ...] = ()  # the packets that their receivers refuse
    held: tuple[tuple[MessageId, int], ...] = ()  # (message, process): received, but not yet delivered
    down: tuple[int, ...] = ()  # the crashed processes
    wrong: frozenset[str] = frozenset()  # the properties that its deliveries violate: CausalOrder, Integrity
    cut: tuple[Transit, ...] = ()  # the packets that a crash cuts off
    is_atomic: bool = False  # whether the messages are delivered as a set

    @property
    def delivered(self) -> tuple[Message, ...]:
        """The messages delivered, in order."""
        return tuple(message for message, _ in self.deliveries)


class FailedRecovery(NamedTuple):
    """Stands for the state that survives a crash if `recover` has raised. The restart, if there is one, then fails."""

    error: str


class Run(System):
    """A run in progress: a `System` that starts in the initial state and executes events."""

    _packet_count = 0
    """The number of the latest packet."""
    _after_send, _after_receive = staticmethod(after_send), staticmethod(after_receive)
    _after_internal = staticmethod(after_internal)

    def apply(self, event: Event) -> StepTaken:
        """Execute one event. Raises ImpossibleStep, with the reason, if it is not enabled."""
        step = self.take(event)
        # `waiting_packets` calls the model for every packet in transit, which is why `take` does without it.
        return step._replace(waiting=self.waiting_packets(), held=self.held(), down=self.down)

    def take(self, event: Event) -> StepTaken:
        """Execute one event like `apply`, but leave `waiting`, `held` and `down` of the result empty."""
        if not isinstance(event, JointEvent) and event.process not in self.locals:
            raise ImpossibleStep(f"there is no process {event.process}: processes are 1 to {self.bounds.processes}")
        match event:
            case SendEvent():
                return self._send(event)
            case ReceiveEvent():
                return self._receive(event)
            case InternalEvent():
                return self._internal(event)
            case JointEvent():
                return self._joint(event)
        if event.kind not in FAULT_KINDS:
            raise _impossible(f"fault {event.kind}", f"faults are {', '.join(FAULT_KINDS)}")
        return self._process_fault(event) if event.kind in ("crash", "restart") else self._packet_fault(event)

    def has_ended(self) -> bool:
        """Return whether the system is quiescent, apart from steps that change nothing, such as an idle poll."""
        receivable = []
        for transit in filter(self.receivable, self.in_transit.values()):
            # A receipt leaves the network as it is only if it transmits its packet again.
            if any(
                [packet.to for packet in step.packets] != [transit.packet.to] for step in self._receive_steps(transit)
            ):
                return False
            receivable.append(transit)
        if any(map(self._why_not_arrive, receivable)) or self.stopped_timers():
            return False
        if self.scenario is not None and self.enabled_sends():
            return False
        forced: tuple[Event, ...] = (*self.enabled_receives(), *self.forced_internals(), *self.enabled_joints())
        return all(map(self._changes_nothing, forced))

    def _changes_nothing(self, event: Event) -> bool:
        after = self.branch()
        after.take(event)
        return after._visible_state() == self._visible_state()

    def _visible_state(self) -> tuple[object, ...]:
        """Return the model's states, the causal pasts and the network, without what only the checker keeps."""
        return [*map(self.calls.freeze_state, self.states.values())], self.pasts, self._network_key()

    def _send(self, event: SendEvent) -> StepTaken:
        p, dests = event.process, event.dests
        message = self._next_message(p, dests)
        description = _describe_step(event, message)
        if reason := self.why_not_send(p, dests):
            raise _impossible(description, reason)
        # If the model does not send at all, `_choose_step` below says so, under any channel.
        if self.bounds.channel == "rendezvous" and self.ways_to_send(p, dests):
            return self._send_rendezvous(event, message, description)
        step = _choose_step(self._send_steps(p, dests), event.alternative, description, "the model does not send now")
        effect = self._after_send(self.locals[p], step, message, self.takes_own, self.batches)
        return self._apply_effect(StepTaken(event, message, called=self._visible_step_name(step.name)), p, effect)

    def _send_rendezvous(self, event: SendEvent, message: Message, description: str) -> StepTaken:
        """Execute a send together with the receipts of its packets."""
        # Each combination has a (process, effect) for the send and for each receipt. `refusals` say why others fail.
        combinations, refusals = self._rendezvous_outcomes(event.process, event.dests)
        if event.alternative not in combinations:
            raise _impossible(description, refusals[0] if refusals else f"it has no alternative {event.alternative}")
        send, *receipts = combinations[event.alternative]
        result = self._apply_effect(StepTaken(event, message), *send)
        # The packets were put in transit only to get their numbers. Signals are no part of a rendezvous, and stay.
        received = frozenset(transit.number for transit in result.transmitted if transit.sent)
        for number in received:
            del self.in_transit[number]
        for receipt in receipts:
            result = self._apply_effect(result, *receipt)
        return result._replace(met=received)

    def _receive(self, event: ReceiveEvent) -> StepTaken:
        description, p = _describe_step(event), event.process
        transit = self._find_packet(event, description)
        if transit.message != event.message:
            raise _impossible(description, f"there, {format_message_or_signal(transit.message)} is in transit")
        if reason := self._why_not_receive(transit):
            raise _impossible(description, reason)
        step = _choose_step(self._receive_steps(transit), event.alternative, description, HELD_BACK)
        del self.in_transit[transit.number]
        message = transit.sent.message if transit.sent else None
        effect = self._after_receive(self.locals[p], step, transit, self.batches)
        return self._apply_effect(StepTaken(event, message, transit, self._visible_step_name(step.name)), p, effect)

    def _visible_step_name(self, name: str) -> str:
        """Return the name to show for a send or a receipt: none for a model. An external program names such a step to
        say that its clock has jumped ahead."""
        return name if self.calls.program else ""

    def _internal(self, event: InternalEvent) -> StepTaken:
        p, description = event.process, describe(event)
        reason = f"process {p} is down" if self.locals[p].down else "the model has no such step now"
        step = _choose_step(self._internal_steps(p), event.alternative, description, reason)
        effect = self._after_internal(self.locals[p], p, step, self.batches)
        return self._apply_effect(StepTaken(event, called=step.name), p, effect)

    def _joint(self, event: JointEvent) -> StepTaken:
        reason = f"process {self.down[0]} is down" if self.down else "the model has no such step now"
        joint = _choose_step(self._joint_steps(), event.alternative, describe(event), reason)
        states = tuple(zip(self.processes, joint.states, strict=True))
        for p, state in states:  # this is now the last step of each, and it has no packets that a crash could cut off
            self.locals[p] = self.locals[p]._replace(state=state, last=())
        return StepTaken(event, called=joint.name, states=states)

    def _process_fault(self, event: FaultEvent) -> StepTaken:
        p = event.process
        if reason := self._why_not_fault(event):
            raise _impossible(describe(event), reason)
        if event.kind == "restart" and type(survivor := self.locals[p].survivor) is FailedRecovery:
            raise ModelError(survivor.error)
        self.faults[event.kind] += 1
        if event.kind == "crash":
            return self._crash(event)
        self.locals[p] = local = self.locals[p].after_restart(self.calls.start(p))
        return StepTaken(event, states=((p, local.state),), called="recover" if self.calls.recovers else "")

    def _packet_fault(self, event: FaultEvent) -> StepTaken:
        transit = self._find_packet(event, f"to {event.kind} a packet to {event.process}")
        step = StepTaken(event, transit.sent.message if transit.sent else None, transit)
        if reason := self._why_not_fault(event):
            raise _impossible(describe(event, step.message), reason)
        self.faults[event.kind] += 1
        if event.kind == "duplicate":
            self._complete_last_step(transit)
            return step._replace(transmitted=(self._transmit(transit),))
        del self.in_transit[transit.number]
        return step

    def _complete_last_step(self, duplicated: Transit) -> None:
        """Record that a duplicated packet has left its sender, so that no crash can cut short the step that sent it.

        No behaviour is lost. A crash that cuts off other packets of the step can come before the duplicate.
        """
        sender = duplicated.packet.sender
        if self.bounds.cuts_sends and any(transit.key == duplicated.key for transit in self.locals[sender].last):
            self.locals[sender] = self.locals[sender]._replace(last=())

    def _recovered_state(self, state: State) -> State:
        """Return the state in which a process restarts if it crashes in `state`; None without `recover`."""
        try:
            return self.calls.recover(state) if self.calls.recovers else None
        except ImpureModel:
            raise
        except ModelError as error:  # `recover` is called at the crash, but no restart may follow
            return FailedRecovery(str(error))

    def _crash(self, event: FaultEvent) -> StepTaken:
        """Take a process down. If the model has `peer_crashed`, send each other process a notice of the crash."""
        p, cut = event.process, self._cut_packets(event) or ()
        for transit in cut:
            del self.in_transit[transit.number]
        local = self.locals[p]
        self.locals[p] = local.after_crash(self._recovered_state(local.state))
        told = [to for to in self.processes if to != p and self.calls.detects_crashes]
        notices = tuple(self._transmit(Transit(Signal(p, to, Crashed(p)), None)) for to in told)
        called = "crash, with stable storage" if self.calls.recovers else ""
        return StepTaken(event, called=called, transmitted=notices, states=((p, None),), cut=cut)

    def _apply_effect(self, step: StepTaken, process: int, effect: Effect) -> StepTaken:
        """Apply `effect` at `process`, and return `step` extended by it."""
        self.locals[process] = effect.local
        if effect.delivered:
            old = self.deliveries
            if effect.is_atomic:  # mark each delivery of the set but the first as simultaneous with the one before it
                first = len(old[process - 1])
                self.simultaneous |= {(process, first + index) for index in range(1, len(effect.delivered))}
            # A new tuple, because `branch` shares the old one with other runs.
            self.deliveries = (*old[: process - 1], old[process - 1] + effect.delivered, *old[process:])
        states = dict(step.states) | {process: effect.local.state}
        return step._replace(
            transmitted=step.transmitted + tuple(map(self._transmit, effect.transmitted)),
            deliveries=step.deliveries + tuple((message, process) for message in effect.delivered),
            states=tuple(sorted(states.items(), key=lambda item: item[0])),
            wrong=step.wrong | effect.violated,
            is_atomic=step.is_atomic or effect.is_atomic,
        )

    def _transmit(self, transit: Transit) -> Transit:
        self._packet_count += 1
        self.in_transit[self._packet_count] = transit = transit._replace(number=self._packet_count)
        return transit

    def _find_packet(self, event: ReceiveEvent | FaultEvent, description: str) -> Transit:
        """Return the packet that an event names: by its sender and its `place` in that channel, or by its message."""
        if event.sender is not None:
            channel = self.on_channel(event.sender, event.process)
            if not 0 <= event.place < len(channel):
                raise _impossible(description, f"no such packet is in transit: its channel holds {len(channel)}")
            return channel[event.place]
        if isinstance(event, FaultEvent):
            raise _impossible(description, "it does not say which packet, by its sender and its place")
        matching = [t for t in self.in_transit.values() if t.copy == (event.message, event.process)]
        if not matching:
            raise _impossible(description, "no such packet is in transit")
        if len({t.key for t in matching}) > 1:  # among identical packets, the oldest is meant
            raise _impossible(description, "several packets are meant: give the sender and the place")
        return matching[0]


def _choose_step[Choice](
    steps: tuple[Choice, ...], alternative: int, description: str, reason_if_disabled: str
) -> Choice:
    if not steps:
        raise _impossible(description, reason_if_disabled)
    if not 0 <= alternative < len(steps):
        raise ImpossibleStep(f"{description} has {len(steps)} alternatives, not one of number {alternative}")
    return steps[alternative]


def _impossible(description: str, reason: str) -> ImpossibleStep:
    return ImpossibleStep(f"{description} is not possible: {reason}", reason)
