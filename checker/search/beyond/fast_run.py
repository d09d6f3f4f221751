"""A run whose steps cost the same after any number of sends: states change in place, and the ledger judges them.

It has no explicit causal pasts. `can_run_fast` and `can_judge_fast` say what it therefore leaves to `ReferenceRun`.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from copy import copy
from operator import attrgetter
from typing import Any, NamedTuple, Self

from precede.checker.core.causal_past import MessageId, format_message_id, id_of
from precede.checker.core.identity import freeze_snapshot
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_records import (
    AGREEMENT,
    DELIVERY,
    LOCAL_RECORDS,
    MINIMALITY,
    NO_NEEDLESS_DELAY,
    SEND_PROGRESS,
    TOTAL_ORDER,
)
from precede.checker.core.property_records.meanings import QUIESCENT, RefusedSend, describe_copies, find_needless_delay
from precede.checker.core.property_records.record import Finding
from precede.checker.core.protocols import Crashed
from precede.checker.core.semantics.explanations import explain_user_violation
from precede.checker.core.trace.plan import Send
from precede.models import Message, Model, Packet, Signal, State, Step
from .calls import PlainCalls
from .ledger import Ledger
from .plan_run import Choose, PlanRun, Properties, Violated

FAST_RECORDS = {record.name for record in (*LOCAL_RECORDS, TOTAL_ORDER, AGREEMENT, SEND_PROGRESS)} - {MINIMALITY.name}
PROPERTY_WORK = 100
"""What precede does around a call of a property, besides copying its arguments."""


def can_run_fast(calls: ModelCalls) -> bool:
    """Return whether a `FastRun` can take the steps of this model."""
    reuses_numbers = calls.bounds.restarts and not calls.recovers
    return not (calls.program or calls.model.semantic or calls.bounds.channel == "rendezvous" or reuses_numbers)


def can_judge_fast(item: str | UserProperty, model: Model) -> bool:
    """Return whether a `FastRun` can judge a property."""
    if isinstance(item, str):
        return item in FAST_RECORDS
    may_idle = type(model).internal is not Model.internal  # a run has also ended if its steps change nothing
    return item.needs.isdisjoint({"past", "pasts", "deliveries"}) and not (item.kind == "final-state" and may_idle)


class Move(NamedTuple):
    """A step of a `kind` as in a trace. It sends a `message`, or takes the packet numbered `taken` with it."""

    kind: str
    process: int
    message: Message | None = None
    taken: int | None = None


_new = tuple.__new__
"""Builds a named tuple several times as fast as its class does."""


class FastRun(PlanRun):
    """See `PlanRun`. `on_step` gets each move with its alternative and the model's step, before these are judged."""

    def __init__(self, calls: PlainCalls, properties: Properties) -> None:
        super().__init__(calls, properties)
        self.states: dict[int, State] = {}
        """A process that is down keeps the state in which it has crashed."""
        self.ledger = Ledger(self.bounds.processes, self.names)
        self.on_step: Callable[[Move, int, Step | None], None] | None = None
        self.attempt: Move | None = None
        """The step for which the model was called last."""
        self._own = defaultdict[str, list[UserProperty]](list)
        for item in properties:
            if not isinstance(item, str):
                self._own[item.kind].append(item)
        self._judges_delays = NO_NEEDLESS_DELAY.name in self.names
        self._arrived: set[tuple[MessageId, int]] = set()  # only for NoNeedlessDelay
        self._most_own_sends = self.bounds.per_process
        self._shared_until = 0  # the packets up to this number belong to another run too

    def start(self) -> None:
        self.states = {p: self.calls.start(p) for p in self.ledger.pasts}
        self._judge_states(list(self.states))

    def fork(self) -> Self:
        twin = copy(self)
        twin.calls, twin.on_step = copy(self.calls), None
        twin.calls.refusals = set()
        twin.states = {p: self.calls.copy_state(state) for p, state in self.states.items()}
        twin.ledger, twin.in_transit, twin._arrived = self.ledger.fork(), dict(self.in_transit), set(self._arrived)
        twin._shared_until = self.packet_count
        self.calls.meter.charge(len(self.states) * self.calls.copy_work + self.ledger.owed_count + len(self._arrived))
        return twin

    def may_send(self, process: int) -> bool:
        sent = self.ledger.pasts[process][process]
        return self.sends < self.bounds.sends and sent < self._most_own_sends and process not in self.down

    def _call_send(self, send: Send) -> tuple[Move, tuple[Step, ...]]:
        process = send.process
        message = _new(Message, (process, self.ledger.pasts[process][process] + 1, send.dests))
        self.attempt = move = _new(Move, ("send", process, message, None))
        return move, self.calls.send(self.states[process], message)

    def would_send(self, send: Send) -> bool:
        with self.calls.on_copies():
            return bool(self._call_send(send)[1])

    def try_send(self, send: Send, choose: Choose) -> bool:
        before = self._remember(send.process) if self._own else None
        move, steps = self._call_send(send)
        if not steps:
            return False
        assert move.message is not None
        self.sends += 1
        self.backlog = max(self.backlog, self.ledger.add_send(move.message))
        self._apply(move, steps, choose, before, move.message)
        return True

    def try_receive(self, number: int, choose: Choose) -> bool:
        packet = self.in_transit[number]
        if (process := packet.to) in self.down:
            return False
        before = self._remember(process) if self._own else None
        offered = self.calls.copy_state(packet) if before or number <= self._shared_until else packet
        if isinstance(offered, Packet):
            self.attempt = move = _new(Move, ("receive", process, offered.message, number))
            steps = self.calls.receive(self.states[process], offered)
        else:
            self.attempt = move = Move("receive", process, None, number)
            steps = self.calls.signal(self.states[process], offered)
        if self._judges_delays and move.message:
            self._note_offer(id_of(move.message), process, bool(steps))
        if steps:
            del self.in_transit[number]
            self._apply(move, steps, choose, before, packet)
        return bool(steps)

    def try_internal(self, process: int, choose: Choose) -> bool:
        if process in self.down:
            return False
        before = self._remember(process) if self._own else None
        self.attempt = move = Move("internal", process)
        if steps := self.calls.list_forced_steps(process, self.states[process]):
            self._apply(move, steps, choose, before, None)
        return bool(steps)

    def try_optional(self, process: int, choose: Choose) -> bool:
        self.attempt = move = Move("internal", process)
        if process in self.down or not (numbers := self.calls.list_optional_steps(process, self.states[process])):
            return False
        before, chosen = self._remember(process), choose(numbers)
        with self.calls.on_copies():
            steps = self.calls.internal(process, self.states[process])
        self._apply(move, steps, lambda _: chosen, before, None)
        return True

    def try_joint(self, choose: Choose) -> bool:
        self.attempt = move = Move("joint", 1)
        with self.calls.on_copies():
            joints = () if self.down else self.calls.joint(tuple(self.states.values()))
        if not joints:
            return False
        alternative = choose(range(len(joints)))
        self.states = dict(enumerate(joints[alternative].states, 1))
        self._note_step(move, alternative, Step(None, name=joints[alternative].name))
        self._judge_states(list(self.states))
        return True

    def try_packet_fault(self, kind: str, number: int) -> bool:
        packet = self.in_transit[number]
        if kind == "lose":
            del self.in_transit[number]
        else:
            self._transmit([self.calls.copy_state(packet)])
        self._note_step(Move(kind, packet.to, packet.message if isinstance(packet, Packet) else None, number))
        return True

    def try_crash(self, process: int, last: Sequence[int], cut: Sequence[int]) -> bool:
        for number in cut:
            del self.in_transit[number]
        self.down |= {process}
        self._arrived = {copy for copy in self._arrived if copy[1] != process}
        if self.calls.detects_crashes:
            self._transmit([Signal(process, to, Crashed(process)) for to in self.states if to != process])
        self._note_step(Move("crash", process))
        self._judge_states([])
        return True

    def restart(self, process: int) -> None:
        self.attempt = move = Move("restart", process)
        with self.calls.on_copies():
            self.states[process] = self.calls.recover(self.states[process])
        self.down -= {process}
        self._note_step(move)
        self._judge_states([process])

    def _transmit(self, packets: Sequence[Packet | Signal]) -> None:
        for packet in sorted(packets, key=attrgetter("to")) if len(packets) > 1 else packets:
            self.packet_count += 1
            self.in_transit[self.packet_count] = packet

    def _note_step(self, move: Move, alternative: int = 0, step: Step | None = None) -> None:
        self.steps += 1
        self.attempt = None
        if self.on_step:
            self.on_step(move, alternative, step)

    def _apply(
        self, move: Move, steps: Sequence[Step], choose: Choose, before: tuple[State] | None, event: Any
    ) -> None:
        """Take one of the steps. `before` and `event` are for the user's properties of steps."""
        alternative = choose(range(len(steps))) if len(steps) > 1 else 0
        step, process = steps[alternative], move.process
        self.states[process] = step.state
        if step.packets:
            self._transmit(step.packets)
        self._note_step(move, alternative, step)
        if step.delivered:
            self.deliveries += len(step.delivered)
            self.ledger.add_deliveries(process, step.delivered)
        if self._arrived:
            self._judge_held(process, step.delivered)
        if self._own:
            self._judge_states([process])
            self._judge_packets(step.packets)
            for item in self._own.get("step", ()) if before else ():
                self._evaluate(item, process=process, before=before and before[0], event=event, after=step.state)

    # The user's properties.

    def _remember(self, process: int) -> tuple[State] | None:
        """Return a copy of a state, if a property needs it after the next step."""
        return (self.calls.copy_state(self.states[process]),) if "step" in self._own else None

    def _list_states(self) -> tuple[State, ...]:
        return tuple(None if p in self.down else state for p, state in self.states.items())

    def _judge_states(self, changed: Sequence[int]) -> None:
        for item in self._own.get("state", ()):
            for process in changed:
                self._evaluate(item, process=process, state=self.states[process])
        for item in self._own.get("global", ()):
            self._evaluate(item, states=self._list_states())

    def _judge_packets(self, packets: Sequence[Packet | Signal]) -> None:
        for item in self._own.get("packet", ()):
            for packet in packets:
                if item.covers_signals or isinstance(packet, Packet):
                    self._evaluate(item, packet=packet)

    def _evaluate(self, item: UserProperty, **values: Any) -> None:
        copies = len(self.states) if item.kind in ("global", "final-state") else 1
        if item.words is not None:  # a user's function gets copies, and is tested with them
            self.calls.meter.charge(PROPERTY_WORK + 3 * copies * self.calls.copy_work)
        self.evaluated[item.name] += 1
        values["model"] = self.calls.model
        if item.is_false_of(values):
            process = values.get("process") or getattr(values.get("packet"), "sender", 1)
            raise Violated(item.name, Finding(explain_user_violation(item, values), process))

    # NoNeedlessDelay.

    def _note_offer(self, message: MessageId, process: int, is_taken: bool) -> None:
        if is_taken and message[1] in self.ledger.owed[process].get(message[0], ()):
            self._arrived.add((message, process))
        elif not is_taken and self.ledger.is_deliverable(process, message):
            raise Violated(NO_NEEDLESS_DELAY.name, find_needless_delay([(process, message)]))

    def _judge_held(self, process: int, delivered: Collection[Message]) -> None:
        """Require that each message which the process holds must wait, or is delivered by a forced internal step."""
        self._arrived.difference_update((id_of(message), process) for message in delivered)
        firsts = ((sender, next(iter(queue))) for sender, queue in self.ledger.owed[process].items())
        held = [first for first in firsts if (first, process) in self._arrived]
        if ready := {message for message in held if self.ledger.is_deliverable(process, message)}:
            with self.calls.on_copies():
                steps = self.calls.list_forced_steps(process, self.states[process])
            if needless := ready.difference(id_of(message) for step in steps for message in step.delivered):
                raise Violated(NO_NEEDLESS_DELAY.name, find_needless_delay([(process, min(needless))]))

    # Liveness.

    def _list_undelivered(self, name: str) -> Iterator[tuple[MessageId, int]]:
        """Yield the deliveries that Delivery or Agreement still demands."""
        if name not in self.names:
            return iter(())
        live = [p for p in self.states if p not in self.down]
        if name == AGREEMENT.name:
            return (copy for copy in self.ledger.list_undelivered(live, None) if self.ledger.find_deliverer(copy[0]))
        # A crash may have cut off all packets of a message that no live process knows.
        known = tuple(map(max, zip(*(self.ledger.pasts[p] for p in live), strict=True)))
        return self.ledger.list_undelivered(live, known if self.bounds.cuts_sends else None)

    def is_waiting(self) -> bool:
        if not self.ledger.owed_count:
            return False
        return any(next(self._list_undelivered(name), None) for name in (DELIVERY.name, AGREEMENT.name))

    def has_final_properties(self) -> bool:
        return "final-state" in self._own

    def judge_rest(self, refused: Send | None, loop: int | None = None) -> None:
        why = QUIESCENT if loop is None else "the last steps can go on for ever, fairly"
        if copies := sorted(self._list_undelivered(DELIVERY.name)):
            raise Violated(DELIVERY.name, describe_copies(f"{why}, and these are not delivered", copies), loop)
        for message, lacks in self._list_undelivered(AGREEMENT.name):
            has, name = self.ledger.find_deliverer(message), format_message_id(message)
            text = f"{why}; process {has} has delivered {name}, but process {lacks} has not"
            raise Violated(AGREEMENT.name, Finding(text, lacks, message), loop)
        if refused:
            blocked = RefusedSend(*refused, self.ledger.pasts[refused.process][refused.process])
            why = "the system is quiescent" if loop is None else why
            raise Violated(SEND_PROGRESS.name, Finding(f"{why}, and {blocked}", refused.process), loop)
        for item in self._own.get("final-state", ()) if loop is None else ():
            self._evaluate(item, final_states=self._list_states())

    def freeze(self) -> Hashable:
        self.calls.meter.charge(10 * (len(self.states) * (1 + self.calls.state_weight.objects) + len(self.in_transit)))
        channels = sorted(self.in_transit.values(), key=attrgetter("sender", "to"))  # it keeps the order of each
        return *map(self.calls.freeze_state, self.states.values()), *map(freeze_snapshot, channels)
