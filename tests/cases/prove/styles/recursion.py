"""Recursion, a frozen clock with operators, attrs."""
import attrs, logging
from precede.models import Model, Packet, Step, Signal, Message
@attrs.frozen
class Clock:
    ticks: tuple
    def __or__(self, other):
        return Clock(tuple(map(max, self.ticks, other.ticks)))
    def __le__(self, other):
        return all(a <= b for a, b in zip(self.ticks, other.ticks))
    def bump(self, i):
        return attrs.evolve(self, ticks=tuple(t + (k == i) for k, t in enumerate(self.ticks, 1)))
    def __str__(self):
        return "<" + ",".join(map(str, self.ticks)) + ">"
@attrs.define
class Peer:
    me: int
    clock: Clock
    waiting: list = attrs.field(factory=list)
    def try_deliver(self, out):
        for p in self.waiting:
            if p.control <= self.clock:
                self.waiting.remove(p)
                self.clock |= p.control.bump(p.sender)
                logging.debug("%d now at %s", self.me, self.clock)
                out.append(p.message)
                self.try_deliver(out)
                return
class M(Model):
    sends = 300  # a backlog of 1,000 would exceed the stack of Python
    direct, load = False, "broadcast"
    def start(self, me, processes):
        return Peer(me, Clock((0,) * processes))
    def send(self, s, message):
        stamp, s.clock = s.clock, s.clock.bump(s.me)
        return Step(s, [Packet(s.me, d, message, stamp) for d in message.dests])
    def receive(self, s, packet):
        s.waiting.append(packet)
        out = []
        s.try_deliver(out)
        return Step(s, delivered=out)
