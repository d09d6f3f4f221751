"""Inputs for the prover's tests: models with signals, buffers and queues, and variants that fail only in large runs."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models import Model, Packet, Signal, Step


def replaced(items, place, item):
    return (*items[: place - 1], item, *items[place:])


def copies(message, control=None):
    return tuple(Packet(message.sender, d, message, control) for d in sorted(message.dests))


class Unicasts(Model):
    direct = False
    load = "unicast"


class Acknowledged(Unicasts):
    """The next message is sent when the last one is acknowledged."""

    def start(self, me, processes):
        return me, frozenset()

    def send(self, state, message):
        me, missing = state
        return None if missing else Step((me, message.dests), copies(message))

    def receive(self, state, packet):
        return Step(state, (Signal(state[0], packet.sender, "got it"),), (packet.message,))

    def signal(self, state, signal):
        return Step((state[0], state[1] - {signal.sender}))


class Flag(Unicasts):
    def start(self, me, processes):
        return False

    def send(self, busy, message):
        (to,) = message.dests
        if not busy:
            yield Step(True, (Packet(message.sender, to, message, None),))

    def receive(self, busy, packet):
        yield Step(busy, packets=(Signal(packet.to, packet.sender, None),), delivered=(packet.message,))

    def signal(self, busy, signal):
        yield Step(False)


class Counter(Flag):
    def start(self, me, processes):
        return 0

    def send(self, outstanding, message):
        return Step(len(message.dests), copies(message)) if outstanding == 0 else None

    def signal(self, outstanding, signal):
        return Step(outstanding - 1)


@dataclass(frozen=True)
class Confirmed:
    upto: int = 0


class Numbers(Unicasts):
    def start(self, me, processes):
        return Confirmed()

    def send(self, state, message):
        if message.number == state.upto + 1:
            return Step(state, copies(message))

    def receive(self, state, packet):
        return Step(state, (Signal(packet.to, packet.sender, ("ack", packet.message.number)),), (packet.message,))

    def signal(self, state, signal):
        _, number = signal.control
        return Step(replace(state, upto=max(state.upto, number)))


class Echo(Unicasts):
    def start(self, me, processes):
        return frozenset()

    def send(self, unconfirmed, message):
        return [] if len(unconfirmed) > 0 else [Step(unconfirmed | {message}, copies(message))]

    def receive(self, unconfirmed, packet):
        return [Step(unconfirmed, (Signal(packet.to, packet.sender, packet.message),), (packet.message,))]

    def signal(self, unconfirmed, signal):
        return [Step(frozenset(m for m in unconfirmed if m != signal.control))]


class Awaiting(NamedTuple):
    me: int
    peer: int | None = None


class Optional(Flag):
    def start(self, me, processes):
        return Awaiting(me)

    def send(self, state, message):
        if state.peer is not None:
            return None
        to = next(iter(message.dests))
        return Step(state._replace(peer=to), (Packet(state.me, to, message, ()),))

    def signal(self, state, signal):
        return Step(Awaiting(state.me) if signal.sender == state.peer else state)


class Outgoing(NamedTuple):
    queue: tuple = ()
    busy: bool = False


class Outbox(Flag):
    """The application never waits: its messages do, in a queue."""

    def start(self, me, processes):
        return Outgoing()

    def send(self, state, message):
        return Step(state._replace(queue=(*state.queue, message)))

    def internal(self, state):
        if state.queue and not state.busy:
            first, *rest = state.queue
            return Step(Outgoing(tuple(rest), True), copies(first), name=f"transmit {first.number}")

    def signal(self, state, signal):
        return Step(state._replace(busy=False))


class Clocked(NamedTuple):
    V: tuple
    inbox: frozenset


class Inbox(Model):
    """Vector clocks, with a buffer at the receiver."""

    direct = False
    load = "broadcast"
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Integrity")

    def start(self, me, processes):
        return Clocked((0,) * processes, frozenset())

    def send(self, state, message):
        return Step(state._replace(V=replaced(state.V, message.sender, message.number)), copies(message, state.V))

    def receive(self, state, packet):
        return Step(state._replace(inbox=state.inbox | {packet}))

    def internal(self, state):
        for packet in sorted(state.inbox):
            if all(a <= b for a, b in zip(packet.control, state.V, strict=True)):
                V = replaced(state.V, packet.sender, packet.message.number)
                yield Step(Clocked(V, state.inbox - {packet}), delivered=(packet.message,), name="deliver")


class Secretive(NamedTuple):
    missing: frozenset = frozenset()
    told: frozenset = frozenset()
    secrets: frozenset = frozenset()


class Permits(Model):
    """Multicasts: a receiver sends nothing until the sender, which has all acknowledgements, permits it."""

    direct = False

    def start(self, me, processes):
        return Secretive()

    def send(self, state, message):
        if not state.missing and not state.secrets:
            return Step(Secretive(message.dests, message.dests), copies(message))

    def receive(self, state, packet):
        k, t, _ = packet.message
        return Step(
            state._replace(secrets=state.secrets | {(k, t)}), (Signal(packet.to, k, ("ack", t)),), (packet.message,)
        )

    def signal(self, state, signal):
        kind, t = signal.control
        if kind == "permit":
            return Step(state._replace(secrets=state.secrets - {(signal.sender, t)}))
        missing = state.missing - {signal.sender}
        permits = [] if missing else [Signal(signal.to, d, ("permit", t)) for d in sorted(state.told)]
        return Step(state._replace(missing=missing), tuple(permits))


class Baton(Unicasts):
    """Only the receiver of the latest message may send."""

    def start(self, me, processes):
        return me == 1

    def send(self, has_baton, message):
        return Step(False, copies(message)) if has_baton else None

    def receive(self, has_baton, packet):
        return Step(True, delivered=(packet.message,))


class Sequencer(Unicasts):
    """Process 1 passes every message on."""

    channel = "fifo"

    def start(self, me, processes):
        return me

    def send(self, me, message):
        return Step(me, copies(message) if me == 1 else (Packet(me, 1, message, None),))

    def receive(self, me, packet):
        if me in packet.message.dests:
            return Step(me, delivered=(packet.message,))
        return Step(me, tuple(packet._replace(sender=me, to=d) for d in packet.message.dests))


class Bypassing(Sequencer):
    def send(self, me, message):
        return Step(me, copies(message)) if message.number == 1000 else super().send(me, message)


class Impatient(Acknowledged):
    def send(self, state, message):
        return super().send((state[0], frozenset()) if message.number > 1000 else state, message)


class Stammering(Acknowledged):
    def receive(self, state, packet):
        step = super().receive(state, packet)
        return step._replace(packets=step.packets + step.packets) if packet.to == 50 else step


class Repeating(Acknowledged):
    def send(self, state, message):
        if step := super().send(state, message):
            return step._replace(packets=step.packets + (step.packets if message.number == 1000 else ()))


class Jumping(Outbox):
    def send(self, state, message):
        if message.number == 1000:
            return Step(state._replace(queue=(message, *state.queue)))
        return super().send(state, message)


class Mute(Outbox):
    def receive(self, state, packet):
        return [
            step._replace(packets=step.packets if packet.to < 50 else ()) for step in super().receive(state, packet)
        ]


class Dropping(Inbox):
    def receive(self, state, packet):
        return Step(state) if packet.message.number == 1000 else super().receive(state, packet)


class Blanking(Inbox):
    def receive(self, state, packet):
        return super().receive(state, packet._replace(control=tuple(t % 256 for t in packet.control)))
