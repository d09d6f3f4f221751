"""Random models, each a function of a seed.

A model is a correct causal-ordering algorithm with a few random quirks, so that properties both hold and fail. Any
command takes one: `precede check tests/common/random_models.py:Protocol --set seed=7`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from hashlib import blake2b
from typing import Any, NamedTuple

from precede.models import Fact, Joint, Message, Model, Packet, Signal, Step, parameter


class Ack(NamedTuple):
    number: int


class Nack(NamedTuple):
    number: int


@dataclass(frozen=True)
class Hidden:
    number: int = field(compare=False)


@dataclass(frozen=True)
class Agreeable:
    number: int

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Agreeable)

    def __hash__(self) -> int:
        return 0


PHASES = (
    (0,),
    (0,),
    (0, 1),
    (0, 1, 2),
    (1, True, 1.0),
    (0.0, -0.0),
    (Ack(1), Nack(1), (1,)),
    (frozenset({0}), frozenset({False})),
    (Hidden(0), Hidden(1)),
    (Agreeable(0), Agreeable(1)),
)
"""The values between which a process switches. In most of these families all are equal under `==`."""


class Node(NamedTuple):
    """`known` has the copies sent in the causal past, `done` those delivered here; `spent` ends retransmissions."""

    me: int
    processes: int
    phase: Any
    known: frozenset[Fact] = frozenset()
    done: frozenset[Fact] = frozenset()
    buffer: tuple[tuple[Message, frozenset[Fact]], ...] = ()
    last: Packet | None = None
    spent: bool = False
    events: int = 0


class Control(NamedTuple):
    phase: Any
    known: frozenset[Fact]
    relayed: bool = False


Quirks = Callable[[str], bool]


@dataclass(frozen=True)
class Direct(Model):
    """Delivers on receipt. It may refuse sends, wait needlessly, deliver early, forget, and have alternatives."""

    seed: int = parameter(0, "selects the model")

    def draw(self, *key: Any) -> int:
        """Return a number from 0 to 59 that depends only on the seed and the key."""
        return int.from_bytes(blake2b(repr((self.seed, key)).encode(), digest_size=4).digest()) % 60

    def has(self, trait: str) -> bool:
        return self.draw(trait) < 18

    def choices(self, node: Node, *call: Any) -> Iterator[tuple[Node, Quirks]]:
        """Yield the alternatives of a call: the node in its next phase, and a test for the quirks that act."""
        key = (*call, node.phase, self.has("asymmetric") and node.me, self.has("ageing") and len(node.done))
        phases = PHASES[self.draw("phases") % len(PHASES)]

        def quirks(number: int) -> Quirks:
            return lambda name: self.has(name) and self.draw(name, key, number) < 10 + self.draw("rate", name) // 2

        for number in range(0 if quirks(0)(f"refuse {call[0]}") else 1 + quirks(0)(f"branch {call[0]}")):
            yield node._replace(phase=phases[(self.draw(key) + number) % len(phases)]), quirks(number)

    def name(self, message: Message) -> Message:
        return Message(*message) if self.has("rebuilds messages") else message

    def is_ready(self, node: Node, known: frozenset[Fact]) -> bool:
        return {copy for copy in known if copy[1] == node.me} <= node.done

    def learn(self, node: Node, message: Message, known: frozenset[Fact] = frozenset()) -> Node:
        copies = {((message.sender, message.number), to) for to in message.dests}
        return node if self.has("no clock") else node._replace(known=node.known | known | copies)

    def deliver(self, node: Node, message: Message, known: frozenset[Fact]) -> Node:
        done = node.done | {((message.sender, message.number), node.me)}
        return node if self.has("no clock") else self.learn(node, message, known)._replace(done=done)

    def copies(self, node: Node, message: Message, acts: Quirks) -> tuple[Packet, ...]:
        control = Control(node.phase, frozenset() if acts("forget") else node.known)
        dests = sorted(message.dests, reverse=self.has("descending"))
        return tuple(Packet(node.me, to, message, control) for to in dests)

    def start(self, me: int, processes: int) -> Node:
        return Node(me, processes, PHASES[self.draw("phases") % len(PHASES)][0])

    def send(self, state: Node, message: Message) -> Iterator[Step]:
        for node, acts in self.choices(state, "send", message.number, len(message.dests)):
            yield Step(self.learn(node, message), self.copies(node, message, acts))

    def receive(self, state: Node, packet: Packet) -> Iterator[Step]:
        for node, acts in self.choices(state, "receive", packet.control.phase, packet.message.number):
            if self.is_ready(node, packet.control.known) or acts("hurry"):
                yield Step(self.deliver(node, packet.message, packet.control.known), (), (self.name(packet.message),))

    def state_facts(self, state: Node) -> frozenset[Fact]:
        return state.known - state.done

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        return packet.control.known


@dataclass(frozen=True)
class Semantic(Direct):
    """Each event depends on an arbitrary earlier event of its process, or on none."""

    semantic = True

    def depend(self, step: Step) -> Step:
        events = step.state.events
        earlier = self.draw("depends", events, step.state.phase) % (events + 1) if self.has("loose") else events
        return step._replace(state=step.state._replace(events=events + 1), depends_on=earlier)

    def send(self, state: Node, message: Message) -> Iterator[Step]:
        yield from map(self.depend, Direct.send(self, state, message))

    def receive(self, state: Node, packet: Packet) -> Iterator[Step]:
        for step in Direct.receive(self, state, packet):  # with --self at-send, an own copy is no event
            yield step._replace(depends_on=state.events) if packet.sender == state.me else self.depend(step)

    def internal(self, state: Node) -> Iterator[Step]:
        if self.has("thinks") and state.events == 1:
            yield self.depend(Step(state, name="think"))


@dataclass(frozen=True)
class Protocol(Direct):
    """Also buffers, drops, relays, retransmits, sends signals that may bounce for ever, and idles."""

    direct = False

    def release(self, step: Step, count: int, acts: Quirks) -> Step:
        """Extend a step by up to `count` deliveries from the buffer."""
        for _ in range(count):
            node = step.state
            ready = [i for i, (_, known) in enumerate(node.buffer) if self.is_ready(node, known) or acts("hurry")]
            if ready:
                index = ready[-self.has("newest first")]
                rest = node._replace(buffer=node.buffer[:index] + node.buffer[index + 1 :])
                message, known = node.buffer[index]
                step = step._replace(state=self.deliver(rest, message, known), delivered=(*step.delivered, message))
        return step

    def send(self, state: Node, message: Message) -> Iterator[Step]:
        for node, acts in self.choices(state, "send", message.number, len(message.dests)):
            first, *others = self.copies(node, message, acts)
            after, packets = self.learn(node, message), [first, *others]
            if acts("remember"):
                after = after._replace(last=first._replace(message=self.name(message)))
                packets = others if self.draw("postpone") % 2 and first.to != node.me else packets
            elif acts("detour") and first.to != node.me:
                packets[0] = first._replace(to=first.to % node.processes + 1)
            elif acts("twice"):
                packets.append(first)
            if acts("announce"):
                packets.insert(self.draw("position") % 2, Signal(node.me, first.to, node.phase))
            if node.me in message.dests and acts("deliver in send"):
                kept = (packet for packet in packets if packet.to != node.me or self.has("echo"))
                yield Step(self.deliver(after, message, node.known), tuple(kept), (self.name(message),))
            else:
                yield Step(after, tuple(packets))

    def receive(self, state: Node, packet: Packet) -> Iterator[Step]:
        message, control = packet.message, packet.control
        for node, acts in self.choices(state, "receive", control.phase, message.number):
            packets: tuple[Any, ...] = (Signal(node.me, packet.sender, node.phase),) * acts("acknowledge")
            if not control.relayed and (node.me not in message.dests or acts("relay")):
                packets += (Packet(node.me, min(message.dests), self.name(message), control._replace(relayed=True)),)
            is_old = ((message.sender, message.number), node.me) in node.done and not self.has("no filter")
            if node.me not in message.dests or is_old or (acts("drop") and self.draw("drops") % 2):
                yield Step(node, packets)
            elif self.is_ready(node, control.known) or not self.has("waits"):
                stored = node._replace(buffer=(*node.buffer, (self.name(message), control.known)))
                yield self.release(Step(stored, packets), 0 if acts("hold") or self.has("lazy") else 3, acts)

    def signal(self, state: Node, signal: Signal) -> Iterator[Step]:
        for node, acts in self.choices(state, "signal", signal.control):
            reply = (Signal(node.me, signal.sender, node.phase),) * (acts("bounce") or self.has("token"))
            yield self.release(Step(node, reply), acts("deliver on signal"), acts)

    def internal(self, state: Node) -> Iterator[Step]:
        for node, acts in self.choices(state, "internal", bool(state.buffer)):
            if (step := self.release(Step(node, name="deliver"), 1, acts)).delivered:
                yield step
            if node.last and not node.spent:
                yield Step(node._replace(last=None, spent=True), (node.last,), name="retransmit")
            if acts("idle"):
                yield Step(node, name="idle")


@dataclass(frozen=True)
class Synchronised(Protocol):
    """Also has a step of all processes, which rotates their phases."""

    def joint(self, states: tuple[Node, ...]) -> Iterator[Joint]:
        if self.draw("joint", [(node.phase, len(node.done)) for node in states]) < 20:
            yield Joint("rotate", tuple(node._replace(phase=states[i - 1].phase) for i, node in enumerate(states)))
