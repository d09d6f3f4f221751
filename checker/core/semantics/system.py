"""The reference semantics of the distributed system: its global state, and which events are enabled in it.

It follows docs/guides/checking.md. `System` only answers questions; its subclass `Run` executes events. Each
`_why_not_*` method returns the reason why an event is not enabled, or None if it is. A model may offer several steps
for one event; these *alternatives* are numbered from 0. A `Transit` is a packet in transit, and its `copy` is (message,
destination). In a *rendezvous*, a send and the receipts of all its packets are one step.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from itertools import groupby
from typing import Self

from precede.checker.support.errors import ConfigurationError, ImpureModel, ModelTooLarge, PrecedeError
from precede.models import Joint, Message, Packet, Signal, State, Step
from ..bounds import Bounds
from ..causal_past import MessageId, Past, format_message_id
from ..external import ProgramState
from ..model_calls import ModelCalls
from ..protocols import OptionalStep, is_crash_notice
from ..result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from ..scenario import Scenario, required_arrivals
from .event_text import format_message_or_signal
from .local_steps import Copy, Effect, LocalState, Transit, after_receive, after_send

MAX_COMBINATIONS = 1024
"""The most ways in which the alternatives of a send and of its receipts may combine in one rendezvous."""


def combine_receipts[Outcome, Item](
    sends: Sequence[tuple[Outcome, Sequence[Item]]], receive: Callable[[Outcome, Item], Sequence[Outcome]]
) -> dict[int, Outcome]:
    """Enumerate the outcomes of a rendezvous, in which every packet of a send is received at once, by ascending number.

    `sends` has the outcome and the packets of each alternative of the send. `receive` gives the alternatives of one
    receipt. Alternative s of S, followed by r1 of R1, r2 of R2, ..., has the number s + S * (r1 + R1 * (r2 + ...)).
    Raises ModelError beyond `MAX_COMBINATIONS`.
    """
    outcomes = {}
    # Each entry is a partial outcome: its number so far, the product S * R1 * ... so far, and the packets left.
    stack = [(number, len(sends), outcome, packets) for number, (outcome, packets) in enumerate(sends)]
    while stack:
        number, product, outcome, packets = stack.pop()
        if product > MAX_COMBINATIONS:
            raise ModelTooLarge(f"more than {MAX_COMBINATIONS} alternatives in one rendezvous")
        if packets:
            ways = receive(outcome, packets[0])
            stack += [(number + product * r, product * len(ways), way, packets[1:]) for r, way in enumerate(ways)]
        else:
            outcomes[number] = outcome
    return dict(sorted(outcomes.items()))


def refuses(calls: ModelCalls, state: State, packet: Packet | Signal) -> bool:
    """Return whether the model would make a packet wait, where perhaps no run offers it that packet.

    Such a call does not count: its labels are ignored, and an exception is no refusal.
    """
    with calls.marks_apart():
        try:
            return not (calls.receive(state, packet) if isinstance(packet, Packet) else calls.signal(state, packet))
        except ImpureModel:
            raise
        except PrecedeError as error:
            if inputs := getattr(error, "inputs", None):  # the file with which a program's failure can be reproduced
                inputs.unlink(missing_ok=True)
            return False


FAULT_KINDS = ("duplicate", "lose", "crash", "restart")

Effects = list[tuple[int, Effect]]
"""The local steps of a rendezvous with their processes, the send first."""


class ImpossibleStep(ConfigurationError):
    """A schedule contains an event that is not enabled in the current state.

    `reason` says why, without naming the event; by default it is the whole message.
    """

    def __init__(self, text: str = "", reason: str | None = None) -> None:
        super().__init__(text)
        self.reason = text if reason is None else reason


class System:
    """A global state: the `LocalState` of each process, and the packets in transit by number, the oldest first."""

    def __init__(self, calls: ModelCalls, bounds: Bounds, scenario: Scenario | None = None) -> None:
        """Create the initial state. A `scenario` restricts the run to its script; use `scripted_bounds` with it."""
        self.calls = calls
        self.bounds = bounds
        self.scenario = scenario
        self.locals: dict[int, LocalState] = {p: LocalState(calls.start(p)) for p in self.processes}
        self.in_transit: dict[int, Transit] = {}
        self.faults: dict[str, int] = dict.fromkeys(FAULT_KINDS, 0)
        """How many faults of each kind have happened."""
        self.deliveries: tuple[tuple[Message, ...], ...] = ((),) * bounds.processes
        """For each process, the messages that it has delivered, in order. Not part of `global_state`."""
        self.simultaneous: frozenset[tuple[int, int]] = frozenset()
        """(process, index) for each of the `deliveries` that was made atomically with the one before it."""
        self.batches = not calls.model.direct and not calls.loaded.built_in
        """Whether the model might use the messages inside control information."""
        self.has_unique_copies = calls.model.direct and not bounds.duplicates
        """Whether message and receiver identify a packet, so that events can omit its sender and index."""

    @property
    def processes(self) -> range:
        """The processes, 1..n."""
        return range(1, self.bounds.processes + 1)

    @property
    def states(self) -> dict[int, State]:
        """The model state of every process; None for one that is down."""
        return {p: local.state for p, local in self.locals.items()}

    @property
    def pasts(self) -> dict[int, Past]:
        """The causal past of every process."""
        return {p: local.past for p, local in self.locals.items()}

    @property
    def takes_own(self) -> bool:
        """Whether a sender receives its own copy within the send step (--self at-send)."""
        return self.bounds.self_addressed == "at-send"

    @property
    def down(self) -> tuple[int, ...]:
        """The processes that have crashed and not restarted."""
        return tuple(p for p, local in self.locals.items() if local.down)

    def branch(self) -> Self:
        """Return a copy of this state that can take other steps."""
        other = copy(self)
        # Steps change only these three in place. Their values, and all other parts of the state, are replaced whole.
        other.locals = dict(self.locals)
        other.in_transit = dict(self.in_transit)
        other.faults = dict(self.faults)
        return other

    def global_state(self) -> tuple[object, ...]:
        """Return a hashable key of the state, without packet numbers and with unordered channels as multisets."""
        processes: tuple[object, ...] = tuple(local.key for local in self.locals.values())
        if self.calls.identity:  # the model may tell equal values apart with `is`
            processes += tuple(self.calls.freeze_state((local.state, local.survivor)) for local in self.locals.values())
        key = processes, self._network_key(), tuple(self.faults.values())
        if not self.bounds.cuts_sends:
            return key
        # A crash can cut off the packets of a process's last step, so these count too.
        return *key, *(tuple(transit.key for transit in local.last) for local in self.locals.values())

    def _network_key(self) -> frozenset[tuple[object, object]]:
        """Return the packets in transit as a multiset or, with FIFO channels, as a set of queues."""
        packets = self.in_transit.values()
        if not self._is_fifo():
            return frozenset(Counter(transit.key for transit in packets).items())
        queues = set(map(_queue_of, packets))
        contents = []
        for queue in queues:  # `in_transit` keeps the order of transmission, which is that of the queue
            contents.append((queue, tuple(transit.key for transit in packets if _queue_of(transit) == queue)))
        return frozenset(contents)

    def on_channel(self, sender: int, to: int) -> list[Transit]:
        """Return the packets in transit from `sender` to `to`, the oldest first."""
        return [t for t in self.in_transit.values() if (t.packet.sender, t.packet.to) == (sender, to)]

    def place_of(self, transit: Transit) -> int:
        """Return the index, from 0, of a packet among those in transit on its channel."""
        return transit.index_in(self.on_channel(transit.packet.sender, transit.packet.to))

    def enabled(self) -> tuple[Event, ...]:
        """Return all enabled events: sends, receives, internal and joint steps, faults. Equal packets count once."""
        steps = *self.enabled_sends(), *self.enabled_receives(), *self.enabled_internals(), *self.enabled_joints()
        return *steps, *self.enabled_faults()

    def list_attempts(self) -> Iterator[Event]:
        """Yield the events that may call the model in the next step, whether or not they are enabled.

        Unlike `enabled`, this does not call the model, so it also works in a state in which the model raises.
        """
        for transit in self.in_transit.values():
            yield ReceiveEvent(transit.packet.to, transit.message, 0, transit.packet.sender, self.place_of(transit))
        for process in self.processes:
            yield from (SendEvent(process, dests) for dests in self.candidate_dests(process))
            yield InternalEvent(process)
        yield JointEvent()
        yield from (FaultEvent("restart", process) for process in self.down)

    def enabled_sends(self) -> tuple[Event, ...]:
        """Return the sends that the bounds, the scenario, the model and, in a rendezvous, the receivers allow now."""
        events: list[Event] = []
        for process in self.processes:
            for dests in self.candidate_dests(process):
                if not self.why_not_send(process, dests):
                    events += [SendEvent(process, dests, number) for number in self.send_alternatives(process, dests)]
        return tuple(events)

    def enabled_receives(self) -> tuple[ReceiveEvent, ...]:
        """Return the receives that model, channel and scenario allow, by process and then by message or channel."""
        ready = [t for t in self._distinct_packets() if self.receivable(t) and not self._why_not_arrive(t)]
        if self.has_unique_copies:
            ready.sort(key=lambda t: (t.packet.to, t.message or ()))
        return tuple(self.build_receipt(t, alternative) for t in ready for alternative in range(self.offers(t)))

    def build_receipt(self, transit: Transit, alternative: int) -> ReceiveEvent:
        """Return the event that receives a packet. It has the packet's sender and place only if they are needed."""
        where = () if self.has_unique_copies else (transit.packet.sender, self.place_of(transit))
        return ReceiveEvent(transit.packet.to, transit.message, alternative, *where)

    def enabled_internals(self) -> tuple[InternalEvent, ...]:
        """Return the enabled spontaneous steps of single processes."""
        return tuple(InternalEvent(p, number) for p in self.processes for number in range(len(self._internal_steps(p))))

    def forced_internals(self) -> tuple[InternalEvent, ...]:
        """Return the `enabled_internals` that are not optional."""
        steps = ((p, number, step) for p in self.processes for number, step in enumerate(self._internal_steps(p)))
        return tuple(InternalEvent(p, number) for p, number, step in steps if type(step) is not OptionalStep)

    def enabled_joints(self) -> tuple[JointEvent, ...]:
        """Return the enabled steps that all processes take together."""
        return tuple(JointEvent(number) for number in range(len(self._joint_steps())))

    def enabled_faults(self) -> tuple[Event, ...]:
        """Return the faults that the bounds still allow: duplicates, losses, crashes, restarts."""
        # List every conceivable fault, and leave all rules to `_why_not_fault`, which `Run` applies too.
        faults = [
            FaultEvent(kind, t.packet.to, t.packet.sender, self.place_of(t))
            for kind, list_packets in (("duplicate", self._distinct_packets), ("lose", self._losable_packets))
            if self.bounds.faults[FAULT_KINDS.index(kind)]  # the places of many packets take long to find
            for t in list_packets()
        ]
        for p, local in self.locals.items():
            self.calls.require_few_packets(local.last)
            # A crash may cut off any subset of the packets of the last step, which is given as a bit mask.
            cuts = 2 ** len(local.last) if self.bounds.cuts_sends else 1
            faults += [FaultEvent("crash", p, place=cut) for cut in range(cuts)]
        faults += [FaultEvent("restart", p) for p in self.processes]
        return tuple(fault for fault in faults if not self._why_not_fault(fault))

    def waiting_packets(self) -> tuple[Transit, ...]:
        """Return the packets that the model at a live receiver refuses now, ignoring channel order; sorted by copy."""
        waiting = filter(self.is_waiting, self.in_transit.values())
        return tuple(sorted(waiting, key=lambda t: (t.message is None, t.message or (), t.packet.to)))

    def is_waiting(self, transit: Transit) -> bool:
        """Return whether the model at a live receiver `refuses` a packet now, ignoring channel order."""
        local = self.locals[transit.packet.to]
        return not local.down and refuses(self.calls, local.state, transit.packet)

    def waiting(self) -> tuple[Copy, ...]:
        """Return (message, destination) for each of the `waiting_packets`."""
        return tuple(transit.copy for transit in self.waiting_packets())

    def held(self) -> tuple[tuple[MessageId, int], ...]:
        """Return (message, process) for each message that has arrived but is not delivered, sorted."""
        return tuple(sorted((sent.id, p) for p, local in self.locals.items() for sent in local.held))

    def undelivered(self) -> tuple[tuple[MessageId, int], ...]:
        """Return (message, destination) for each sent message that a live destination has not delivered, sorted.

        With --partial-sends, only the messages in the causal past of a live process count.
        """
        if self.bounds.cuts_sends:  # a crash may have cut off all packets of any other message
            sent = {s for local in self.locals.values() if not local.down for s in local.past.sent}
        else:
            sent = {s for p, local in self.locals.items() for s in local.past.sent if s.message.sender == p}
        copies = {(s.id, d) for s in sent for d in s.message.dests if not self.locals[d].down}
        return tuple(sorted((id, to) for id, to in copies if (id, to) not in self.locals[to].past.delivered))

    def offers(self, transit: Transit) -> int:
        """Count the model's alternatives for receiving a packet, ignoring channel and scenario; 0 if it must wait."""
        return len(self._receive_steps(transit))

    def ways_to_send(self, process: int, dests: frozenset[int]) -> int:
        """Count the model's alternatives for sending to `dests`, ignoring bounds and scenario; 0 means it refuses."""
        return 0 if self.locals[process].down else len(self._send_steps(process, dests))

    def send_alternatives(self, process: int, dests: frozenset[int]) -> Sequence[int]:
        """Return the numbers of the alternatives of a send, ignoring bounds and scenario."""
        if self.bounds.channel == "rendezvous" and not self.locals[process].down:
            combinations, _ = self._rendezvous_outcomes(process, dests)
            return list(combinations)
        return range(self.ways_to_send(process, dests))

    def receivable(self, transit: Transit) -> bool:
        """Return whether the model and the channel allow receiving a packet now, ignoring the scenario."""
        return self._blocking_packet(transit) is None and bool(self._receive_steps(transit))

    def moves(self) -> bool:
        """Return whether the system is not quiescent: a receive, forced internal or joint step is possible (ignoring
        the scenario), or a scripted send. Delivery must not depend on other sends, nor on optional steps."""
        if any(self.receivable(transit) for transit in self.in_transit.values()):
            return True
        if self.scenario is not None and self.enabled_sends():
            return True
        return bool(self.forced_internals() or self.enabled_joints() or self.stopped_timers())

    def stopped_timers(self) -> list[int]:
        """Return the processes of a program whose timers are set, and would fire but for the bound `--timers`."""
        states = self.states.items()
        waiting = [p for p, state in states if isinstance(state, ProgramState) and state.timer]
        stopped = []
        for process in waiting:
            if all(type(step) is OptionalStep for step in self._internal_steps(process)):
                stopped.append(process)
        return stopped

    def candidate_dests(self, process: int) -> tuple[frozenset[int], ...]:
        """Return the destination sets that the bounds, or else the scenario, have for a process's next message."""
        if self.scenario is None:
            return self.bounds.destination_sets(process)
        scripted = self.scenario.find(process, self.locals[process].sent + 1)
        return () if scripted is None else (scripted.dests,)

    def why_not_send(self, process: int, dests: frozenset[int]) -> str | None:
        """Return why the bounds or the scenario forbid this send now, or None. This does not call the model."""
        local = self.locals[process]
        if local.down:
            return f"process {process} is down"
        if sum(other.sent for other in self.locals.values()) >= self.bounds.sends:
            return f"the bound allows {self.bounds.sends} sends in all"
        if local.sent >= self.bounds.per_process:
            return f"the bound allows {self.bounds.per_process} sends of one process"
        if not self._are_dests_allowed(process, dests):
            allowed = f"{self.bounds.dests}, self {self.bounds.self_addressed}"
            return f"the bounds do not allow this destination set ({allowed})"
        if self.scenario is None:
            return None
        scripted = self.scenario.find(process, local.sent + 1)
        if scripted is None or scripted.dests != dests:
            return f"scenario {self.scenario.name} does not say so"
        delivered = local.past.delivered_at(process)
        for id in scripted.after:
            if id not in delivered:
                return f"scenario {self.scenario.name} wants {format_message_id(id)} delivered first"
        return None

    def _are_dests_allowed(self, process: int, dests: frozenset[int]) -> bool:
        if self.bounds.dests == "groups":
            return dests in self.bounds.destination_sets(process)
        # The other kinds are tested without `destination_sets`, since multicast may have too many to list.
        addressable = set(self.processes)
        if self.bounds.self_addressed == "forbidden":
            addressable.discard(process)
        if self.bounds.dests == "broadcast":
            return dests == addressable
        max_dests = 1 if self.bounds.dests == "unicast" else len(addressable)
        return 1 <= len(dests) <= max_dests and dests <= addressable

    def _next_message(self, process: int, dests: frozenset[int]) -> Message:
        """Return the next message of `process`, in the checker's numbering, which continues across restarts."""
        return Message(process, self.locals[process].sent + 1, dests)

    def _send_steps(self, process: int, dests: frozenset[int]) -> tuple[Step, ...]:
        local = self.locals[process]
        # The model gets its own numbering, which begins again at a restart without stable storage.
        message = self.calls.build_message(process, local.sent + 1 - local.earlier, dests, local.earlier)
        return self.calls.send(local.state, message)

    def _rendezvous_outcomes(self, process: int, dests: frozenset[int]) -> tuple[dict[int, Effects], list[str]]:
        """Return the enabled combinations of a send with its receipts by number, and the refusals of receivers."""
        refusals = []

        def receive(effects: Effects, transit: Transit) -> list[Effects]:
            to = transit.packet.to
            # The receiver may have acted earlier in this rendezvous; it then continues from that state.
            local = next((effect.local for p, effect in reversed(effects) if p == to), self.locals[to])
            steps = self._receive_steps(transit, local)
            if not steps:
                refusals.append(f"{to} cannot receive {format_message_or_signal(transit.message)} in the same step")
            return [[*effects, (to, after_receive(local, step, transit, self.batches))] for step in steps]

        sender, message = self.locals[process], self._next_message(process, dests)
        steps = self._send_steps(process, dests)
        sends = [after_send(sender, step, message, self.takes_own, self.batches) for step in steps]
        sends_with_packets = []
        for send in sends:
            copies = [transit for transit in send.transmitted if transit.sent]
            sends_with_packets.append(([(process, send)], copies))
        return combine_receipts(sends_with_packets, receive), refusals

    def _why_not_receive(self, transit: Transit) -> str | None:
        at = transit.packet.to
        if self.locals[at].down:
            return f"process {at} is down"
        older = self._blocking_packet(transit)
        # No run offers the model a blocked packet, so that call must neither count nor raise.
        is_refused = self.is_waiting(transit) if older else not self._receive_steps(transit)
        if is_refused:
            return "its delivery condition does not hold" if transit.sent else "the model does not take it now"
        if older is not None:
            return f"channel {self.bounds.channel} wants {format_message_or_signal(older.message)} received first"
        return self._why_not_arrive(transit)

    def _why_not_arrive(self, transit: Transit) -> str | None:
        """Return the reason if the scenario wants another message to arrive before this packet; else None."""
        at = transit.packet.to
        if self.scenario is not None and transit.sent is not None:
            for other in required_arrivals(self.scenario, at, transit.sent.id, self.bounds.channel):
                if not self._has_arrived(other, at):
                    return f"scenario {self.scenario.name} wants {format_message_id(other)} to arrive at {at} first"
        return None

    def _why_not_fault(self, fault: FaultEvent) -> str | None:
        limit = dict(zip(FAULT_KINDS, self.bounds.faults, strict=True))[fault.kind]
        if self.faults[fault.kind] >= limit:
            return f"the bound allows {limit} faults of this kind"
        is_down = self.locals[fault.process].down
        if fault.kind == "crash" and is_down:
            return "it is down"
        if fault.kind == "crash" and self._cut_packets(fault) is None:
            return "it cannot cut off these packets" if self.bounds.cuts_sends else "sends are atomic"
        if fault.sender is not None and fault.kind in ("duplicate", "lose"):
            is_notice = is_crash_notice(self.on_channel(fault.sender, fault.process)[fault.place].packet)
            return "the failure detector is perfect" if is_notice else None
        return "it is not down" if fault.kind == "restart" and not is_down else None

    def _cut_packets(self, crash: FaultEvent) -> tuple[Transit, ...] | None:
        """Return the packets that a crash cuts off (--partial-sends); None if that cut is not possible.

        Bit i of `crash.place` selects packet i of the process's last step. Each selected packet must still be in
        transit; of equal ones the youngest is taken. No later packet of the step may stay if it is behind a selected
        one in a FIFO queue, or is equal to one, which would only repeat another cut.
        """
        if not crash.place:
            return ()
        last = self.locals[crash.process].last if self.bounds.cuts_sends else ()
        if not 0 < crash.place < 2 ** len(last):
            return None
        cut: list[Transit] = []
        for bit, transit in enumerate(last):
            is_selected = crash.place >> bit & 1
            if not is_selected:
                is_behind_cut = self._is_fifo() and _queue_of(transit) in map(_queue_of, cut)
                if is_behind_cut or any(other.key == transit.key for other in cut):
                    return None
                continue
            taken = {t.number for t in cut}
            equal = [t for t in self.in_transit.values() if t.number not in taken and t.key == transit.key]
            if not equal:
                return None
            cut.append(equal[-1])
        return tuple(sorted(cut, key=lambda t: t.number))

    def _has_arrived(self, message: MessageId, at: int) -> bool:
        """Return whether a message has arrived in the sense of a scenario: it is delivered, held, or has to wait."""
        if (message, at) in self.locals[at].past.delivered or (message, at) in self.held():
            return True
        copies = [t for t in self.in_transit.values() if t.copy == (message, at)]
        return bool(copies) and not any(self.receivable(copy) for copy in copies)

    def _blocking_packet(self, transit: Transit) -> Transit | None:
        """Return the older packet on the same channel that must be received before `transit`, or None."""
        if not self._is_fifo():
            return None
        channel = self.on_channel(transit.packet.sender, transit.packet.to)
        older = channel[: transit.index_in(channel)]
        if self.calls.detects_crashes:  # only then has a channel a second queue, for the notices
            older = [t for t in older if _queue_of(t) == _queue_of(transit)]
        # Under "fifo" a packet may pass older ones that the model makes wait; under "fifo-delivery" it may not.
        if self.calls.channel_rule == "fifo":
            return next((t for t in older if self._receive_steps(t)), None)
        return older[0] if older else None

    def _is_fifo(self) -> bool:
        return self.calls.channel_rule in ("fifo", "fifo-delivery")

    def _distinct_packets(self) -> Iterator[Transit]:
        """Yield the packets in transit by destination and sender, the oldest first; of equal ones only the oldest."""
        seen: set[object] = set()
        for transit in sorted(self.in_transit.values(), key=lambda t: (t.packet.to, t.packet.sender, t.number)):
            if transit.key not in seen:
                seen.add(transit.key)
                yield transit

    def _losable_packets(self) -> Iterator[Transit]:
        """Like `_distinct_packets`, but on a FIFO channel equal packets count once only if they are adjacent."""
        if not self._is_fifo():
            return self._distinct_packets()
        # Of the queue a, b, a, losing the first leaves b, a, and losing the last leaves a, b.
        queued = sorted(self.in_transit.values(), key=lambda t: (_queue_of(t), t.number))
        return (next(equal) for _, equal in groupby(queued, key=lambda t: t.key))

    def _receive_steps(self, transit: Transit, local: LocalState | None = None) -> tuple[Step, ...]:
        """Return the model's steps for a packet, in the state `local` of its receiver; by default the present one."""
        local = local or self.locals[transit.packet.to]
        if local.down:
            return ()
        if isinstance(transit.packet, Packet):
            return self.calls.receive(local.state, transit.packet)
        return self.calls.signal(local.state, transit.packet)

    def _internal_steps(self, process: int) -> tuple[Step, ...]:
        local = self.locals[process]
        return () if local.down else self.calls.internal(process, local.state)

    def _joint_steps(self) -> tuple[Joint, ...]:
        return () if self.down else self.calls.joint(tuple(self.states.values()))


def _queue_of(transit: Transit) -> tuple[int, int, bool]:
    """Return the FIFO queue of a packet. Crash notices have their own, so they may overtake packets."""
    return transit.packet.to, transit.packet.sender, is_crash_notice(transit.packet)
