"""Inputs for the prover's tests: models that drain a receive buffer or a send queue in a loop, in several styles."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models import Model, Packet, Signal, Step
from provable import copies, replaced


class Node(NamedTuple):
    clock: tuple
    buffer: frozenset


def deliverable(packet, clock):
    """The rule of the textbooks: the next message of its sender, and nothing new of any other process."""
    stamp, j = packet.control, packet.sender - 1
    return stamp[j] == clock[j] + 1 and all(stamp[k] <= clock[k] for k in range(len(clock)) if k != j)


class Walrus(Model):
    direct = False
    load = "broadcast"
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Integrity")

    def start(self, me, processes):
        return Node((0,) * processes, frozenset())

    def send(self, state, message):
        clock = replaced(state.clock, message.sender, state.clock[message.sender - 1] + 1)
        return Step(state._replace(clock=clock), copies(message, clock))

    def receive(self, state, packet):
        clock, buffer, delivered = state.clock, state.buffer | {packet}, ()
        while ready := [p for p in buffer if deliverable(p, clock)]:
            packet = min(ready)
            buffer -= {packet}
            clock = tuple(map(max, clock, packet.control))
            delivered += (packet.message,)
        return Step(Node(clock, buffer), (), delivered)


class Progress(Walrus):
    def receive(self, state, packet):
        clock = list(state.clock)
        buffer = set(state.buffer)
        buffer.add(packet)
        delivered = []
        progress = True
        while progress:
            progress = False
            for p in sorted(buffer):
                if deliverable(p, clock):
                    buffer.remove(p)
                    clock[p.sender - 1] += 1
                    delivered.append(p.message)
                    progress = True
        return Step(Node(tuple(clock), frozenset(buffer)), delivered=tuple(delivered))


class ForElse(Walrus):
    """The buffer is a list in the order of arrival."""

    def start(self, me, processes):
        return Node((0,) * processes, ())

    def receive(self, state, packet):
        clock, pending, done = state.clock, [*state.buffer, packet], []
        while True:
            for candidate in pending:
                if not deliverable(candidate, clock):
                    continue
                pending.remove(candidate)
                done.append(candidate)
                clock = replaced(clock, candidate.sender, candidate.control[candidate.sender - 1])
                break
            else:
                break
        return Step(Node(clock, tuple(pending)), (), tuple(p.message for p in done))


class Helpers(Walrus):
    """A packet that is ready never enters the buffer, and the loop stands in a helper."""

    def receive(self, state, packet):
        if not deliverable(packet, state.clock):
            return Step(state._replace(buffer=state.buffer | {packet}))
        state, more = self.drain(self.deliver(state, packet))
        return Step(state, delivered=(packet.message, *more))

    def deliver(self, state, packet):
        return Node(tuple(max(a, b) for a, b in zip(state.clock, packet.control, strict=True)), state.buffer - {packet})

    def next_ready(self, state):
        for packet in sorted(state.buffer):
            if deliverable(packet, state.clock):
                return packet
        return None

    def drain(self, state):
        messages = []
        while True:
            packet = self.next_ready(state)
            if packet is None:
                return state, messages
            state = self.deliver(state, packet)
            messages.append(packet.message)


class Batches(Walrus):
    """Each turn delivers all that is ready at its beginning."""

    def receive(self, state, packet):
        clock, buffer, delivered = state.clock, state.buffer | {packet}, []
        ready = sorted(p for p in buffer if deliverable(p, clock))
        while ready:
            for p in ready:
                clock, buffer = replaced(clock, p.sender, p.message.number), buffer - {p}
                delivered.append(p.message)
            ready = sorted(p for p in buffer if deliverable(p, clock))
        return Step(Node(clock, buffer), (), tuple(delivered))


class Leftovers(Walrus):
    """Each pass builds the buffer anew."""

    def receive(self, state, packet):
        clock, pending, out = state.clock, sorted(state.buffer | {packet}), []
        progress = True
        while progress:
            progress = False
            rest = []
            for p in pending:
                if deliverable(p, clock):
                    out.append(p.message)
                    clock = tuple(map(max, clock, p.control))
                    progress = True
                else:
                    rest.append(p)
            pending = rest
        return Step(Node(clock, frozenset(pending)), (), tuple(out))


class Positions(ForElse):
    """An entry is deleted by its position."""

    def receive(self, state, packet):
        clock, pending, out = state.clock, list(state.buffer), []
        pending.append(packet)
        while True:
            for i, p in enumerate(pending):
                if deliverable(p, clock):
                    del pending[i]
                    out.append(p.message)
                    clock = tuple(map(max, clock, p.control))
                    break
            else:
                return Step(Node(clock, tuple(pending)), (), tuple(out))


class Difference(Walrus):
    """A whole batch leaves the buffer at once."""

    def receive(self, state, packet):
        clock, pending, out = state.clock, state.buffer | {packet}, []
        while ready := sorted(p for p in pending if deliverable(p, clock)):
            for p in ready:
                out.append(p.message)
                clock = tuple(map(max, clock, p.control))
            pending = pending - frozenset(ready)
        return Step(Node(clock, pending), (), tuple(out))


class Popping(Walrus):
    """The entry is popped from the list of those that are ready."""

    def receive(self, state, packet):
        clock, pending, out = state.clock, state.buffer | {packet}, []
        while True:
            ready = sorted(p for p in pending if deliverable(p, clock))
            if len(ready) == 0:
                break
            p = ready.pop(0)
            out.append(p.message)
            pending -= {p}
            clock = tuple(map(max, clock, p.control))
        return Step(Node(clock, pending), (), tuple(out))


@dataclass(frozen=True)
class Site:
    me: int
    sent: tuple
    waiting: tuple = ()


class Matrix(Model):
    """Multicasts: sent[k][d] counts the known messages of k to d."""

    direct = False

    def start(self, me, processes):
        return Site(me, ((0,) * processes,) * processes)

    def send(self, site, message):
        row = tuple(count + (d in message.dests) for d, count in enumerate(site.sent[site.me - 1], 1))
        sent = replaced(site.sent, site.me, row)
        return Step(replace(site, sent=sent), copies(message, sent))

    def receive(self, site, packet):
        sent, i, n = [list(row) for row in site.sent], site.me - 1, len(site.sent)
        waiting, out = {*site.waiting, (packet.message, packet.control)}, []
        while True:
            ready = [
                (m, M) for m, M in sorted(waiting) if all(M[k][i] <= sent[k][i] + (k == m.sender - 1) for k in range(n))
            ]
            if not ready:
                break
            message, stamp = ready[0]
            waiting.discard(ready[0])
            for k in range(n):
                for d in range(n):
                    sent[k][d] = max(sent[k][d], stamp[k][d])
            out.append(message)
        return Step(Site(site.me, tuple(map(tuple, sent)), tuple(sorted(waiting))), delivered=tuple(out))


class Letter(NamedTuple):
    message: tuple
    to: int
    posted: bool = False


class Outbox(NamedTuple):
    letters: tuple = ()


class Window(Model):
    """A sender has messages under way to one process at a time. A letter stays in its outbox until it is confirmed."""

    direct = False
    load = "unicast"
    channel = "fifo"

    def start(self, me, processes):
        return Outbox()

    def send(self, state, message):
        (to,) = message.dests
        return self.post((*state.letters, Letter(message, to)))

    def post(self, letters):
        kept, packets, waits = [], [], False
        for letter in letters:
            if any(x.to != letter.to and x.message.number < letter.message.number for x in letters):
                waits = True
            if not waits and not letter.posted:
                packets.append(Packet(letter.message.sender, letter.to, letter.message, None))
            kept.append(letter if waits else letter._replace(posted=True))
        return Step(Outbox(tuple(kept)), tuple(packets))

    def receive(self, state, packet):
        return Step(state, (Signal(packet.to, packet.sender, packet.message.number),), (packet.message,))

    def signal(self, state, signal):
        return self.post(tuple(x for x in state.letters if x.message.number != signal.control))


class Link(NamedTuple):
    message: tuple
    to: int
    previous: int


class Chains(NamedTuple):
    last_to: tuple
    last_from: tuple
    queue: tuple = ()
    unconfirmed: tuple = ()
    early: frozenset = frozenset()


class Chained(Model):
    """The same rule for unordered channels: each packet names the one before it, and the receiver sorts them."""

    direct = False
    load = "unicast"

    def start(self, me, processes):
        return Chains((0,) * processes, (0,) * processes)

    def send(self, state, message):
        (to,) = message.dests
        queue = (*state.queue, Link(message, to, state.last_to[to - 1]))
        return self.pump(state._replace(queue=queue, last_to=replaced(state.last_to, to, message.number)))

    def pump(self, state):
        queue, unconfirmed, packets = list(state.queue), list(state.unconfirmed), []
        while queue and all(to == queue[0].to for _, to in unconfirmed):
            link = queue.pop(0)
            unconfirmed.append((link.message, link.to))
            packets.append(Packet(link.message.sender, link.to, link.message, link.previous))
        return Step(state._replace(queue=tuple(queue), unconfirmed=tuple(unconfirmed)), tuple(packets))

    def receive(self, state, packet):
        early, last, done = state.early | {packet}, list(state.last_from), []
        while due := [p for p in early if p.sender == packet.sender and p.control == last[p.sender - 1]]:
            early -= {due[0]}
            last[packet.sender - 1] = due[0].message.number
            done.append(due[0].message)
        confirmations = tuple(Signal(packet.to, m.sender, m.number) for m in done)
        return Step(state._replace(early=early, last_from=tuple(last)), confirmations, tuple(done))

    def signal(self, state, signal):
        unconfirmed = tuple((m, to) for m, to in state.unconfirmed if m.number != signal.control)
        return self.pump(state._replace(unconfirmed=unconfirmed))
