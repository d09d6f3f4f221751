"""Turns the actions of a run into events, such as "process 2 receives 1.1", which the reference semantics can replay.

A state vector is sorted, but an event names a packet by its position on its channel. So the decoder keeps the packets
in transit in the `order` of their transmission too.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from itertools import count

from precede.checker.core.result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, Schedule, SendEvent
from .decoding import Decoder
from .states.actions import Action, split_action
from .states.enabled_actions import RENDEZVOUS
from .storage.hashing import find_slot, pair_key
from .storage.tables import Array


class PathDecoder:
    """Decodes actions. `successor` returns the state vector after an action."""

    def __init__(self, decoder: Decoder, successor: Callable[[Array, int], Array]) -> None:
        self.space, self._decoder, self._successor = decoder.space, decoder, successor

    def decode_path(self, row: Array, actions: Iterable[int]) -> tuple[Schedule, Array]:
        """Return the events of a sequence of actions from the state `row`, and the final state vector."""
        order: list[int] = []
        events: list[Event] = []
        for action in actions:
            event, row = self._apply_action(row, int(action), order)
            events.append(event)
        return tuple(events), row

    def _apply_action(self, row: Array, action: int, order: list[int]) -> tuple[Event, Array]:
        """Return the event of an action and the state vector that it leads to. Updates `order`."""
        new = self._successor(row, action)
        parts = self._split(action)
        event, removed = self._decode_event(row, parts, order)
        if removed is not None:
            del order[removed]
        if isinstance(event, FaultEvent) and event.kind == "crash":
            # The crash step lists, negated, the packets that it may cut off, and the bits of `event.place` say which.
            # Of equal packets, the youngest goes.
            crash_step = int(self.space.locals.fault[row[event.process - 1]])
            for bit, negated in enumerate(self._step_packets(crash_step)):
                if event.place >> bit & 1:
                    youngest = len(order) - 1 - order[::-1].index(-negated)
                    del order[youngest]
        # Append what the action has put in transit: first in the order of its step, then the rest, such as a duplicate.
        added = Counter(self._decoder.packet_numbers(new)) - Counter(order)
        for packet in self._transmitted_packets(row, parts):
            if added[packet]:
                added[packet] -= 1
                order.append(packet)
        order.extend(added.elements())
        return event, new

    def classify(self, row: Array, action: int) -> str:
        """Classify an action as Send, SendAndDeliverOwn (the sender delivers its own copy within the send), Receive,
        ReceiveSignal, Internal, Joint or Fault."""
        space, parts = self.space, self._split(action)
        if parts.kind == "receive":
            return "Receive" if space.packets.event[self._get_packet(row, parts)] else "ReceiveSignal"
        if parts.kind != "send":
            return {"internal": "Internal", "joint": "Joint"}.get(parts.kind, "Fault")
        if not (space.rules.takes_own and parts.process + 1 in self._get_destinations(parts)):
            return "Send"
        left = self._transmitted_packets(row, parts)
        waits = any(space.packets.event[packet] and space.packets.to[packet] == parts.process for packet in left)
        return "Send" if waits else "SendAndDeliverOwn"

    def _split(self, action: int) -> Action:
        return split_action(action, self.space.system.places, self.space.system.width)

    def _get_packet(self, row: Array, action: Action) -> int:
        return int(row[self.space.system.head + action.packet_index])

    def _get_destinations(self, send: Action) -> frozenset[int]:
        return self.space.sets[int(self.space.choices[send.process, send.choice])]

    def _decode_event(self, row: Array, action: Action, order: list[int]) -> tuple[Event, int | None]:
        """Return the event of an action, and the index in `order` of the packet that it removes from transit."""
        space, n = self.space, self.space.processes
        alternative = action.alternative
        if action.kind == "send":
            return SendEvent(action.process + 1, self._get_destinations(action), alternative), None
        if action.kind == "internal":
            return InternalEvent(action.process + 1, alternative), None
        if action.kind == "joint":
            return JointEvent(alternative), None
        if action.kind in ("crash", "restart"):  # the alternative of a crash is the mask of the packets it cuts off
            return FaultEvent(action.kind, action.process + 1, None, alternative), None
        packet = self._get_packet(row, action)
        channel = int(space.packets.channel[packet]) % (n * n)  # sender * n + to; crash notices have an offset
        # The k-th of several equal packets in the vector is taken to be the k-th in `order`.
        equal_ahead = self._decoder.packet_numbers(row)[: action.packet_index].count(packet)
        removed = [at for at, other in enumerate(order) if other == packet][equal_ahead]
        position = sum(int(space.packets.channel[other]) % (n * n) == channel for other in order[:removed])
        sender, to = divmod(channel, n)
        if action.kind != "receive":
            fault = FaultEvent(action.kind, to + 1, sender + 1, position)
            return fault, (removed if action.kind == "lose" else None)  # a duplicated packet stays in transit
        sent = self._decoder.decode_transit(packet).sent
        message = sent.id if sent else None
        if space.calls.model.direct and not space.bounds.duplicates:  # as `System.has_unique_copies`
            return ReceiveEvent(to + 1, message, alternative), removed
        return ReceiveEvent(to + 1, message, alternative, sender + 1, position), removed

    def _transmitted_packets(self, row: Array, action: Action) -> list[int]:
        """Return the packets that the local step of an action transmits, in their order."""
        space = self.space
        step = -1  # it stays for a joint step or a fault
        if action.kind == "send":
            step = int(space.send_steps.items[space.locals.sends[row[action.process]] + action.choice])
            if space.system.channel == RENDEZVOUS:
                return self._packets_after_rendezvous(row, action.process, step, action.alternative)
        elif action.kind == "internal":
            step = int(space.locals.internal[row[action.process]])
        elif action.kind == "receive":
            packet = self._get_packet(row, action)
            step = self._receive_step(int(row[space.packets.to[packet]]), packet)
        return [] if step < 0 else self._step_packets(step + action.alternative)

    def _packets_after_rendezvous(self, row: Array, sender: int, first: int, alternative: int) -> list[int]:
        """Return the packets that a rendezvous leaves in transit, in the order of transmission.

        A rendezvous is a send, whose first alternative is the step `first`, together with its receipts. `alternative`
        has one digit for each of these steps, as in `rendezvous.try_rendezvous`.
        """
        steps, packets = self.space.steps, self.space.packets
        locals_ = row.tolist()  # `take` updates it, since one process may take several steps of a rendezvous

        def take(process: int, first: int) -> list[int]:
            """Let a process take the alternative that the next digit selects; return the packets that it transmits."""
            nonlocal alternative
            # The alternatives are consecutive steps, and `steps.alternative` is negative at the last.
            ways = next(ways for ways in count(1) if steps.alternative[first + ways - 1] < 0)
            alternative, chosen = divmod(alternative, ways)
            locals_[process] = int(steps.next[first + chosen])
            return self._step_packets(first + chosen)

        sent = take(sender, first)
        left = [packet for packet in sent if not packets.event[packet]]  # signals stay in transit
        for packet in sorted((packet for packet in sent if packets.event[packet]), key=lambda p: int(packets.to[p])):
            to = int(packets.to[packet])
            left += take(to, self._receive_step(locals_[to], packet))
        return left

    def _receive_step(self, local: int, packet: int) -> int:
        """Return the first cached step by which a local state receives a packet."""
        known = self.space.known_steps
        return int(known.values[find_slot(known.keys, pair_key(local, packet))])

    def _step_packets(self, step: int) -> list[int]:
        """Return the packets that a cached step transmits."""
        first = int(self.space.steps.first[step])
        items: list[int] = self.space.local_packets.items[first : first + self.space.steps.length[step]].tolist()
        return items
