"""Wrong models in which one tuple lies in several places, or a helper builds both a scratch value and the state."""

from precede.models import Model, Packet, Step


def packets(message, header):
    return [Packet(message.sender, d, message, header) for d in message.dests]


def bump(clock, process):
    counts = list(clock)
    counts[process - 1] += 1
    return tuple(counts)


class TwoFields(Model):
    load = "broadcast"

    def start(self, me, processes):
        zeros = (0,) * processes
        return {"clock": zeros, "stable": zeros}

    def send(self, s, message):
        header = s["clock"]
        s["clock"] = bump(header, message.sender)
        s["stable"] = s["clock"]
        return Step(s, packets(message, header))

    def receive(self, s, packet):
        clock, stable = s["clock"], s["stable"]
        if packet.control == clock:
            s["clock"] = bump(clock, packet.sender)
            return Step(s, delivered=[packet.message])


def is_next(header, clock, stable):
    return header == clock


class TwoArguments(TwoFields):
    def receive(self, s, packet):
        if is_next(packet.control, s["clock"], s["stable"]):
            s["clock"] = bump(s["clock"], packet.sender)
            return Step(s, delivered=[packet.message])


class LastOnly(Model):
    load = "broadcast"

    def start(self, me, processes):
        return {"last": None, "seen": set()}

    def send(self, s, message):
        needed, name = s["last"], (message.sender, message.number)
        s["seen"].add(name)
        s["last"] = name
        return Step(s, packets(message, (name, needed)))

    def receive(self, s, packet):
        name, needed = packet.control
        if needed is None or needed in s["seen"]:
            s["seen"].add(name)
            s["last"] = name
            return Step(s, delivered=[packet.message])


class Scratch(Model):
    load = "broadcast"

    def start(self, me, processes):
        return (0,) * processes

    def send(self, clock, message):
        clock = bump(clock, message.sender)
        return Step(clock, packets(message, clock))

    def receive(self, clock, packet):
        wanted = bump(clock, packet.sender)
        if packet.control[packet.sender - 1] == wanted[packet.sender - 1]:
            return Step(bump(clock, packet.sender), delivered=[packet.message])
