"""A run with cheap steps, for the sampler: its causal pasts are bit masks, and it checks only the deliveries.

It decides no verdict. A run with a violation or an unknown message is taken again with the reference semantics.
"""

from collections.abc import Iterable
from functools import reduce
from operator import attrgetter, or_
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, Past, Sent, id_of
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY
from precede.checker.core.protocols import AtomicDelivery, messages_in
from precede.checker.core.semantics import StepTaken
from precede.checker.core.semantics.local_steps import Effect, LocalState, Transit
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Step
from .call_cache import SharingRun

QUICK_PROPERTIES = frozenset((CAUSAL_ORDER.name, DELIVERY.name, INTEGRITY.name))


class UnknownMessage(ModelError):
    """A step of a `QuickRun` uses a message that its process does not seem to have."""


def allows_quick_runs(calls: ModelCalls, properties: Iterable[object]) -> bool:
    """Return whether a `QuickRun` without a scenario takes the same steps as a `Run`, and sees the same violations."""
    bounds = calls.bounds
    reuses_numbers = bounds.restarts and not calls.recovers
    is_special = calls.program or calls.model.semantic or bounds.channel == "rendezvous" or reuses_numbers
    return not is_special and all(isinstance(item, str) and item in QUICK_PROPERTIES for item in properties)


class QuickRun(SharingRun):
    """A run whose local states and packets have empty causal pasts. Each message has one bit in the masks instead."""

    def __init__(self, calls: ModelCalls, bounds: Bounds) -> None:
        super().__init__(calls, bounds, None, {})  # a step is first offered and then taken, so even one run shares
        self._sends: dict[MessageId, tuple[Sent, int, int]] = {}
        """For each message: its send, its bit, and the mask of the messages sent in its causal past."""
        self._known = dict.fromkeys(self.processes, 0)  # the messages sent in the causal past of each process
        self._owed = dict.fromkeys(self.processes, 0)  # the messages that it has yet to deliver
        self._arrived = dict.fromkeys(self.processes, 0)  # the messages that have reached it in packets of their own
        self._headers: dict[int, list[Any]] = {process: [] for process in self.processes}  # those that it has received

    def undelivered(self) -> tuple[tuple[MessageId, int], ...]:
        """Return the same as `Run.undelivered`, but not sorted."""
        live = [p for p, local in self.locals.items() if not local.down]
        # With partial sends, only the messages in the causal past of a live process count.
        counted = reduce(or_, (self._known[p] for p in live), 0) if self.bounds.cuts_sends else -1
        owed = [(p, self._owed[p] & counted) for p in live if self._owed[p]]
        return tuple((message, p) for p, mask in owed for message, (_, bit, _) in self._sends.items() if mask & bit)

    def _after_send(self, local: LocalState, step: Step, message: Message, *options: bool) -> Effect:
        sender, bit = message.sender, 1 << len(self._sends)
        self._sends[id_of(message)] = Sent(message, Past()), bit, self._known[sender]
        self._known[sender] |= bit
        for process in message.dests:
            self._owed[process] |= bit
        return self._after_internal(local._replace(sent=message.number), sender, step)

    def _after_receive(self, local: LocalState, step: Step, transit: Transit, batches: bool = True) -> Effect:
        process = transit.packet.to
        self._headers[process].append(transit.packet.control)
        _, bit, past = self._sends[transit.sent.id] if transit.sent else (None, 0, 0)
        self._arrived[process] |= bit
        return self._apply(local, process, step, past)

    def _after_internal(self, local: LocalState, process: int, step: Step, batches: bool = True) -> Effect:
        return self._apply(local, process, step, 0)

    def _apply(self, local: LocalState, process: int, step: Step, packet_past: int) -> Effect:
        """Return the effect of a step. It may also use the messages in the causal past of the packet that it takes."""
        delivered = [self._find_send(message, process, packet_past) for message in step.delivered]
        is_atomic = type(step.delivered) is AtomicDelivery
        together = sum({bit for _, bit, _ in delivered}) if is_atomic else 0
        violated = set()
        for _, bit, past in delivered:
            if not self._owed[process] & bit:
                violated.add(INTEGRITY.name)
            elif past & self._owed[process] & ~together:
                violated.add(CAUSAL_ORDER.name)
            self._owed[process] &= ~bit
            self._known[process] |= past | bit
        transits = []
        for packet in sorted(step.packets, key=attrgetter("to")):
            sent = self._find_send(packet.message, process, packet_past)[0] if isinstance(packet, Packet) else None
            transits.append(Transit(packet, sent))
        after = LocalState(step.state, sent=local.sent, last=tuple(transits))
        return Effect(after, after.last, tuple(step.delivered), frozenset(violated), is_atomic)

    def _apply_effect(self, step: StepTaken, process: int, effect: Effect) -> StepTaken:
        """Apply an effect, and report only its deliveries and violations."""
        self.locals[process] = effect.local
        for packet, sent, _ in effect.transmitted:
            self._packet_count += 1
            self.in_transit[self._packet_count] = Transit(packet, sent, self._packet_count)
        deliveries = tuple([(message, process) for message in effect.delivered])
        return StepTaken(step.event, deliveries=deliveries, wrong=effect.violated)

    def _find_send(self, message: Message, process: int, packet_past: int) -> tuple[Sent, int, int]:
        """Return the send of a message that a process delivers or transmits. Raises UnknownMessage if it lacks it."""
        if id_of(message) not in self._sends:
            raise UnknownMessage(f"message {message.sender}.{message.number} was never sent")
        _, bit, _ = send = self._sends[id_of(message)]
        if not (self._arrived[process] | self._known[process] | packet_past) & bit:
            carried = (inner for header in reversed(self._headers[process]) for inner in messages_in(header))
            if id_of(message) not in map(id_of, carried):
                raise UnknownMessage(f"message {message.sender}.{message.number} has not arrived at process {process}")
            self._arrived[process] |= bit
        return send
