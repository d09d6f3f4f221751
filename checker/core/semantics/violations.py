"""Evaluates the built-in properties on a single run: in its current state, and on the loop of a lasso.

Their meanings are in `property_records`. `READERS` gives a meaning what it asks for of the run.
"""

from collections.abc import Callable, Iterator
from typing import Any

from precede.models import Packet
from ..causal_past import MessageId, format_message_id, required_on_copy
from ..incarnations import can_refer_to
from ..property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, RECORDS, SEND_PROGRESS
from ..property_records.meanings import FactHolder, RefusedSend
from ..property_records.record import Finding, Kind, PropertyRecord, call_by_name
from ..protocols import OptionalStep
from ..result import InternalEvent, JointEvent, ReceiveEvent, SendEvent
from . import Run, StepTaken
from .local_steps import Transit, is_deliverable

DELIVERY_STEP_PROPERTIES = (CAUSAL_ORDER.name, INTEGRITY.name)
"""The properties that `local_steps` decides at each delivery; see `StepTaken.wrong`."""
READERS: dict[str, Callable[[Run, int | None, StepTaken | None], Any]] = {
    "deliveries": lambda run, *_: run.deliveries,
    "simultaneous": lambda run, *_: run.simultaneous,
    "delivered": lambda run, *_: run.deliveries,
    "pasts": lambda run, *_: tuple(run.pasts.values()),
    "down": lambda run, *_: run.down,
    "acting": lambda run, acting, last: acting,
    "latest": lambda run, acting, last: None if last is None else last.deliveries,
    "undelivered": lambda run, *_: run.undelivered(),
    "refused_sends": lambda run, *_: refused_sends(run),
    "needless_delays": lambda run, *_: _list_needless_delays(run),
    "wrong_facts": lambda run, acting, last: _list_wrong_facts(run, acting or 1),
}
"""For each parameter of a meaning: its value, given the run, the process of its last step, and that step."""


def find_violation(
    run: Run, record: PropertyRecord, acting: int | None = None, last: StepTaken | None = None
) -> Finding | None:
    """Return how the current state violates the property of `record`, or None.

    `last` is the last step, and `acting` its process. For a property that applies only at quiescence, the caller must
    test that the state is quiescent.
    """
    finding: Finding | None = call_by_name(record.find, READERS, run, acting, last)
    return finding


def is_violated_in_state(run: Run, property: str) -> bool | None:
    """Return whether the current state violates a built-in property; None if it is not a state property."""
    record = RECORDS.get(property)
    if record is None or property in DELIVERY_STEP_PROPERTIES:
        return None
    if record is SEND_PROGRESS and run.moves():  # this spares a call of the model for each possible send
        return False
    if find_violation(run, record) is None:
        return False
    # Only an invariant must be true of every state. The others may be false while the system can still move.
    return record.kind is Kind.INVARIANT or not run.moves()


def refused_sends(run: Run) -> list[RefusedSend]:
    """Return the sends that bounds and scenario allow, but that are not enabled."""
    enabled = {(event.process, event.dests) for event in run.enabled_sends() if isinstance(event, SendEvent)}
    sends = ((p, dests) for p in run.processes for dests in run.candidate_dests(p))
    refused = (send for send in sends if send not in enabled and not run.why_not_send(*send))
    return [RefusedSend(p, dests, run.locals[p].sent) for p, dests in refused]


FairAction = tuple[object, ...] | int | SendEvent | str
"""An action under weak fairness, which must not stay enabled for ever without happening: the receipt of a packet (its
`key`), the internal steps of a process (its number), a scripted send, or `JOINT_STEPS`."""
JOINT_STEPS = "joint steps"


class LoopMonitor:
    """Monitors the loop of a lasso while it is executed, for one liveness property."""

    def __init__(self, property: str = DELIVERY.name) -> None:
        self._record = RECORDS.get(property, DELIVERY)
        self._start_state: tuple[object, ...] | None = None
        """The global state in which the loop began."""
        self._always_enabled: set[FairAction] = set()
        """The actions that were enabled in every state of the loop. It is fair if all of them are among `_executed`."""
        self._executed: set[FairAction] = set()
        self._forced: tuple[InternalEvent, ...] = ()
        """The internal steps that fairness demands in the latest state."""
        self.refused: list[RefusedSend] = []
        """The sends that every state of the loop refuses."""

    def observe(self, run: Run, taken: StepTaken | None) -> None:
        """Record the next state of the loop and the step `taken` to it; pass None for the loop's first state."""
        enabled = set(_enabled_fair_actions(run))
        forced = self._forced  # the internal steps that were not optional in the state before `taken`
        self._forced = run.forced_internals()
        if taken is None:
            self._start_state = run.global_state()
            self._always_enabled = enabled
            self.refused = refused_sends(run) if self._record is SEND_PROGRESS else []
            return
        if self.refused:
            self.refused = [send for send in refused_sends(run) if send in self.refused]
        self._always_enabled &= enabled
        event, packet = taken.event, taken.taken  # the packet that the step receives, duplicates or loses
        # A scripted send is never among the executed actions: it raises a count of sends, so no loop has one.
        if isinstance(event, ReceiveEvent) and packet is not None:
            self._executed.add(packet.key)
        elif isinstance(event, InternalEvent) and event in forced:
            self._executed.add(event.process)
        elif isinstance(event, JointEvent):
            self._executed.add(JOINT_STEPS)

    def is_fair_violation(self, run: Run) -> bool:
        """Return whether the run is back at the loop start, after a weakly fair loop that violates the property."""
        # A timer that only the bound has stopped would fire in a fair run.
        is_fair = self._always_enabled <= self._executed and not run.stopped_timers()
        return run.global_state() == self._start_state and self.is_violated_throughout(run) and is_fair

    def is_violated_throughout(self, run: Run) -> bool:
        """Return whether no observed step has met the property."""
        return bool(self.refused if self._record is SEND_PROGRESS else find_violation(run, self._record))


def _enabled_fair_actions(run: Run) -> Iterator[FairAction]:
    yield from (transit.key for transit in run.in_transit.values() if run.receivable(transit))
    yield from (event.process for event in run.forced_internals())
    if run.scenario is not None:
        yield from (event for event in run.enabled_sends() if isinstance(event, SendEvent))
    if run.enabled_joints():
        yield JOINT_STEPS


def find_needlessly_held(run: Run, process: int) -> list[MessageId]:
    """Return the deliverable messages that `process` holds and that no internal step delivers now, sorted."""
    local = run.locals[process]
    if not local.held:
        return []
    forced = (step for step in run.calls.internal(process, local.state) if type(step) is not OptionalStep)
    ready = [message for step in forced for message in step.delivered]
    deliverable = [sent for sent in local.held if is_deliverable(sent, local.past, process)]
    needless = []
    for sent in deliverable:
        if not any(can_refer_to(message, sent, process) for message in ready):
            needless.append(sent.id)
    return sorted(needless)


def is_waiting_needlessly(run: Run, transit: Transit) -> bool:
    """Return whether the message of a packet that its receiver refuses is deliverable in causal order."""
    at, sent = transit.packet.to, transit.sent
    past = run.locals[at].past
    if sent is None or at not in sent.message.dests or (sent.id, at) in past.delivered:
        return False
    return is_deliverable(sent, past, at)


def _list_needless_delays(run: Run) -> Iterator[tuple[int, MessageId]]:
    """Yield (process, message) for each message that is held back although all its predecessors are delivered."""
    for transit in run.waiting_packets():
        if transit.sent is not None and is_waiting_needlessly(run, transit):
            yield transit.packet.to, transit.sent.id
    for p in run.processes:
        yield from ((p, message) for message in find_needlessly_held(run, p))


def _list_wrong_facts(run: Run, acting: int) -> Iterator[FactHolder]:
    """Yield those that violate Minimality among the state of `acting`, the packets in transit, and the other states."""
    # Only the first one is reported, so begin with what the last step has changed.
    yield from _list_wrong_states(run, [acting])
    for transit in run.in_transit.values():
        packet, sent = transit.packet, transit.sent
        if sent is not None and isinstance(packet, Packet) and packet_violates_minimality(run, transit):
            asserted = run.calls.facts_of_packet(packet) or frozenset()
            holder = f"the copy of {format_message_id(sent.id)} to {packet.to}"
            yield FactHolder(holder, acting, asserted, required_on_copy(sent, packet.to))
    yield from _list_wrong_states(run, [p for p in run.processes if p != acting])


def _list_wrong_states(run: Run, processes: list[int]) -> Iterator[FactHolder]:
    for p in processes:
        if state_violates_minimality(run, p):
            stored = run.calls.facts_of_state(run.locals[p].state) or frozenset()
            yield FactHolder(f"process {p}", p, stored, run.pasts[p].required())


def state_violates_minimality(run: Run, process: int) -> bool:
    """Return whether a state's facts differ from the required ones; False if the model defines no facts."""
    local = run.locals[process]
    facts = None if local.down else run.calls.facts_of_state(local.state)
    return facts is not None and facts != local.past.required()


def packet_violates_minimality(run: Run, transit: Transit) -> bool:
    """Return whether a packet's facts differ from the required ones; False if the model defines no facts."""
    packet, sent = transit.packet, transit.sent
    if not isinstance(packet, Packet) or sent is None:
        return False
    facts = run.calls.facts_of_packet(packet)
    return facts is not None and facts != required_on_copy(sent, packet.to)
