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


class Vector:
    def __init__(self, counts=None):
        self.counts = dict(counts or {})

    def clone(self):
        return Vector(self.counts)

    def tick(self, name):
        self.counts[name] = self.counts.get(name, 0) + 1

    def merge(self, other):
        for name, t in other.counts.items():
            if name not in self.counts or self.counts[name] < t:
                self.counts[name] = t

    def less_than(self, other):
        if any(t > other.counts.get(name, 0) for name, t in self.counts.items()):
            return False
        return any(t > self.counts.get(name, 0) for name, t in other.counts.items())


class Handler:
    def __init__(self, owner):
        self.owner, self.mine, self.foreign, self.held = owner, Vector(), {}, []

    def accept(self, packet):
        theirs, foreign = packet.control
        about_me = foreign.get(self.owner)
        if about_me is not None and not about_me.less_than(self.mine):
            return False
        self.mine.merge(theirs)
        for name, vector in foreign.items():
            if name != self.owner:
                if name in self.foreign:
                    self.foreign[name].merge(vector)
                else:
                    self.foreign[name] = vector
        self.mine.tick(self.owner)
        return True


class EarlyTick(Model):
    """Like `SparseSes`, but with a buffer, and a clock that also ticks at a delivery."""

    direct, load = False, "unicast"

    def start(self, me, processes):
        return Handler(me)

    def send(self, h, message):
        (dest,) = message.dests
        h.mine.tick(h.owner)
        header = (h.mine.clone(), {name: v.clone() for name, v in h.foreign.items()})
        h.foreign[dest] = h.mine.clone()
        return Step(h, [Packet(h.owner, dest, message, header)])

    def receive(self, h, packet):
        if not h.accept(packet):
            h.held.append(packet)
            return Step(h)
        out, progress = [packet.message], True
        while h.held and progress:
            progress = False
            for p in list(h.held):
                if h.accept(p):
                    h.held.remove(p)
                    out.append(p.message)
                    progress = True
        return Step(h, delivered=out)
