"""Right models that store an object of the packet in their state, and change it in place later."""

import copy

from precede.models import Model, Packet, Step


class Clock:
    def __init__(self, ticks=()):
        self.ticks = dict(ticks)

    def absorb(self, other):
        for k, t in other.ticks.items():
            if t > self.ticks.get(k, 0):
                self.ticks[k] = t

    def covers(self, other):
        return all(self.ticks.get(k, 0) >= t for k, t in other.ticks.items())


class SparseSes(Model):
    load = "unicast"

    def start(self, me, processes):
        return {"now": Clock(), "notes": {}}

    def send(self, s, message):
        (d,) = message.dests
        s["now"].ticks[message.sender] = message.number
        header = (Clock(s["now"].ticks), {k: Clock(c.ticks) for k, c in s["notes"].items()})
        s["notes"][d] = Clock(s["now"].ticks)
        return Step(s, [Packet(message.sender, d, message, header)])

    def receive(self, s, packet):
        now, notes = packet.control
        if packet.to in notes and not s["now"].covers(notes[packet.to]):
            return None
        s["now"].absorb(now)
        for k, note in notes.items():
            if k != packet.to:
                if k in s["notes"]:
                    s["notes"][k].absorb(note)
                else:
                    s["notes"][k] = note
        return Step(s, delivered=[packet.message])
