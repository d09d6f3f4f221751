"""Decodes the search's integers into Python values, for counterexamples and for properties written in Python.

Processes count from 1 in the decoded values.
"""

__lazy_modules__ = ["precede.checker.core.semantics.local_steps"]

from typing import NamedTuple

from precede.checker.core.causal_past import LocalEvent, MessageId, Past, Sent
from precede.checker.core.semantics.local_steps import in_causal_order
from precede.models import Message, Packet, Signal, State
from .state_space import StateSpace
from .states.state_vectors import CRASHES, DUPLICATES, FAULT_BITS, LOSSES, RESTARTS
from .steps.local_steps import SIMULTANEOUS
from .storage.tables import Array


class PacketInTransit(NamedTuple):
    """A packet or signal in transit, and the send event of its message (None for a signal)."""

    packet: Packet | Signal
    sent: Sent | None


class ProcessState(NamedTuple):
    """A local state as Python values."""

    state: State  # the model's own
    past: Past
    held: frozenset[Sent]  # the messages received and not delivered
    earlier: int  # the number of sends before its last restart


class FullState(NamedTuple):
    """A complete global state as Python values."""

    locals: tuple[ProcessState, ...]
    transit: tuple[PacketInTransit, ...]  # in the order of the state vector
    faults: tuple[int, ...]  # the duplicates, losses, crashes and restarts so far


class Decoder:
    """Converts the interned objects of a state space back to Python values, given their numbers."""

    def __init__(self, space: StateSpace) -> None:
        self.space = space
        self._pasts: dict[int, Past] = {}  # cache of `decode_past`
        self._sent: dict[int, Sent] = {}  # cache of `decode_send`
        self._own_deliveries: dict[tuple[bytes, int], frozenset[tuple[MessageId, int]]] = {}
        self._deliveries: list[tuple[Message, ...]] = [()]
        """This and the next: for each timeline so far, `delivery_sequence` and `simultaneous_deliveries`."""
        self._simultaneous: list[frozenset[int]] = [frozenset()]
        self._delivered: dict[int, list[Message]] = {}  # cache of `delivered_set`

    def decode_send(self, event: int) -> Sent:
        """Return the message of a send event with the causal past before it."""
        if event not in self._sent:
            sends = self.space.sends
            dests = self.space.sets[int(sends.dests[event])]
            message = Message(int(sends.sender[event]) + 1, int(sends.number[event]), dests)
            depends = int(sends.depends[event])
            past = self.decode_past(int(sends.past[event]))
            self._sent[event] = Sent(message, past, None if depends < 0 else depends, int(sends.earlier[event]))
        return self._sent[event]

    def decode_past(self, number: int) -> Past:
        """Return the causal past with this number."""
        if number not in self._pasts:
            pasts, sends = self.space.pasts, self.space.sends
            owner = int(pasts.owner[number])
            sent: set[Sent] = set()
            delivered = set(self._decode_deliveries(number, owner))
            # The table has only the newest known send of each process. The past before that send has the deliveries
            # of that process, and leads on to its earlier sends.
            for process, newest in enumerate(pasts.newest[number].tolist()):
                if newest and process != owner:
                    delivered |= self._decode_deliveries(sends.past[newest], process)
                while newest:
                    sent.add(self.decode_send(newest))
                    newest = int(pasts.newest[sends.past[newest], process])
            events = self._decode_timeline(int(pasts.timeline[number])) if self.space.calls.model.semantic else ()
            self._pasts[number] = Past(frozenset(sent), frozenset(delivered), events)
        return self._pasts[number]

    def _decode_deliveries(self, past: int, owner: int) -> frozenset[tuple[MessageId, int]]:
        """Return the deliveries that the owner of a past has made itself. Most pasts share these with many others."""
        mask = self.space.pasts.own[past]
        key = mask.tobytes(), owner
        if key not in self._own_deliveries:
            self._own_deliveries[key] = frozenset((self._message_id(bit), owner + 1) for bit in list_bits(mask))
        return self._own_deliveries[key]

    def _decode_timeline(self, timeline: int) -> tuple[LocalEvent, ...]:
        """Return the events of a timeline, the oldest first. It is stored as a linked list, the newest first."""
        timelines, found = self.space.timelines, []
        while timeline:
            event, delivery = int(timelines.event[timeline]), int(timelines.delivery[timeline])
            kind = "internal" if not event else "delivery" if delivery else "send"
            sent = self.decode_send(event) if event else None
            found.append(LocalEvent(kind, sent, int(timelines.depends[timeline])))
            timeline = int(timelines.earlier[timeline])
        return tuple(reversed(found))

    def delivery_sequence(self, timeline: int) -> tuple[Message, ...]:
        """Return the messages delivered in a timeline, in order; requires `StateSpace.track_delivery_order`."""
        timelines, sequences = self.space.timelines, self._deliveries
        # A timeline is an older one plus one event, so each sequence extends one that is already decoded.
        for new in range(len(sequences), timeline + 1):
            sequence, simultaneous = sequences[timelines.earlier[new]], self._simultaneous[timelines.earlier[new]]
            if timelines.depends[new] == SIMULTANEOUS and not self.space.calls.model.semantic:
                # Messages that are delivered atomically have no order of their own: list them in causal order.
                group = [new]
                while timelines.depends[group[-1]] == SIMULTANEOUS:
                    group.append(int(timelines.earlier[group[-1]]))
                ordered = in_causal_order(self.decode_send(int(timelines.event[entry])) for entry in group)
                simultaneous |= {len(sequence)}
                sequence = (*sequences[timelines.earlier[group[-1]]], *(sent.message for sent in ordered))
            elif event := int(timelines.event[new]):
                message = self.decode_send(event).message
                if timelines.delivery[new] or (self.space.rules.takes_own and message.sender in message.dests):
                    sequence += (message,)
            sequences.append(sequence)
            self._simultaneous.append(simultaneous)
        return sequences[timeline]

    def simultaneous_deliveries(self, timeline: int) -> frozenset[int]:
        """Return the indices in `delivery_sequence` of the messages delivered atomically with the one before."""
        self.delivery_sequence(timeline)
        return self._simultaneous[timeline]

    def delivered_set(self, number: int) -> list[Message]:
        """Return the messages that the owner of this past has delivered, in no particular order."""
        if number not in self._delivered:
            past, owner = self.decode_past(number), int(self.space.pasts.owner[number]) + 1
            self._delivered[number] = [sent.message for sent in past.sent if (sent.id, owner) in past.delivered]
        return self._delivered[number]

    def _message_id(self, bit: int) -> tuple[int, int]:
        sender, index = divmod(bit, self.space.per_process)
        return sender + 1, index + 1

    def decode_local(self, number: int) -> tuple[State, Past]:
        """Return the model state and the past of a local state."""
        locals_ = self.space.locals
        return self.space.model.states[locals_.model[number]], self.decode_past(int(locals_.past[number]))

    def decode_held(self, number: int) -> frozenset[Sent]:
        """Return the messages that a local state has received and not delivered."""
        found, item = set(), int(self.space.locals.held[number])
        while item > 0:
            found.add(self.decode_send(int(self.space.held.event[item])))
            item = int(self.space.held.rest[item])
        return frozenset(found)

    def decode_transit(self, number: int) -> PacketInTransit:
        """Return the packet or signal with this number."""
        packets = self.space.packets
        event = int(packets.event[number])
        sent = self.decode_send(event) if event else None
        return PacketInTransit(self.space.model.copies[packets.copy[number]], sent)

    def packet_numbers(self, row: Array) -> list[int]:
        """Return the numbers of the packets in transit."""
        return [number for number in row[self.space.system.head :].tolist() if number]

    def decode_full_state(self, row: Array) -> FullState:
        """Decode a state vector of any model."""
        system = self.space.system
        faults = int(row[system.processes]) if system.head > system.processes else 0
        kinds = DUPLICATES, LOSSES, CRASHES, RESTARTS
        return FullState(
            locals=tuple(map(self._decode_process, row[: system.processes].tolist())),
            transit=tuple(map(self.decode_transit, self.packet_numbers(row))),
            faults=tuple((faults >> (FAULT_BITS * kind)) % (1 << FAULT_BITS) for kind in kinds),
        )

    def _decode_process(self, local: int) -> ProcessState:
        return ProcessState(*self.decode_local(local), self.decode_held(local), int(self.space.locals.earlier[local]))


def list_bits(words: Array) -> list[int]:
    """Return the indices of the set bits of a message mask."""
    mask = int.from_bytes(words.tobytes(), "little")
    return [bit for bit in range(mask.bit_length()) if mask >> bit & 1]
