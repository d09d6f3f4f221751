"""Causal delivery from a buffer by a loop, written in several ways; and variants that are wrong only in large runs."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models import Model, Packet, Step


def replaced(items, place, item):
    return (*items[: place - 1], item, *items[place:])


def copies(message, control):
    return tuple(Packet(message.sender, d, message, control) for d in sorted(message.dests))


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
