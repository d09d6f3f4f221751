from typing import NamedTuple
from precede.models import Model, Packet, Step

class S(NamedTuple):
    me: int
    clock: tuple
    pending: tuple = ()

def bump(clock, i):
    return clock[:i] + (clock[i] + 1,) + clock[i + 1:]

def drain(s, out=()):
    for entry in s.pending:
        stamp, msg = entry
        if all(a <= b for a, b in zip(stamp, s.clock)):
            s = s._replace(clock=bump(s.clock, msg.sender - 1))
            s._replace(pending=tuple(e for e in s.pending if e != entry))
            out += (msg,)
    return s, out

class Immutable(Model):
    direct, load = False, "broadcast"
    def start(self, me, processes):
        return S(me, (0,) * processes)
    def send(self, s, message):
        packets = [Packet(s.me, d, message, s.clock) for d in sorted(message.dests)]
        return Step(s._replace(clock=bump(s.clock, s.me - 1)), packets)
    def receive(self, s, packet):
        s = s._replace(pending=tuple(sorted(s.pending + ((packet.control, packet.message),))))
        s, out = drain(s)
        return Step(s, delivered=list(out))
