"""Numbered broadcasts of one sender, each with a mistake that needs a fault and five or six messages."""
from precede.models import Model, Packet, Step


class Numbered(Model):
    """Right: process 1 broadcasts, and the others deliver in the order of the numbers."""
    direct, load = False, "broadcast"
    waives = ("SendProgress",)  # only process 1 sends

    def start(self, me, processes):
        return {"me": me, "next": 1, "held": {}}

    def send(self, s, message):
        if s["me"] == 1:
            return Step(s, [Packet(1, d, message, None) for d in sorted(message.dests)])

    def receive(self, s, packet):
        if packet.message.number >= s["next"]:
            s["held"][packet.message.number] = packet.message
        out = []
        while s["next"] in s["held"]:
            out.append(s["held"].pop(s["next"]))
            s["next"] += 1
        return Step(s, delivered=out)


class ShortMemory(Numbered):
    """A copy that is more than four messages old is taken for a new message."""

    def receive(self, s, packet):
        if packet.message.number < s["next"] - 4:
            return Step(s, delivered=[packet.message])
        return super().receive(s, packet)


class ShortLog(Numbered):
    """Each message goes out twice, but the second copy is not accepted if four later ones are waiting."""

    def send(self, s, message):
        if s["me"] == 1:
            return Step(s, [Packet(1, d, message, is_second) for d in sorted(message.dests) for is_second in (False, True)])

    def receive(self, s, packet):
        if packet.control and packet.message.number == s["next"] and len(s["held"]) >= 4:
            return Step(s)
        return super().receive(s, packet)


class StaleCheckpoint(Numbered):
    """After four deliveries, recovery skips a number."""

    def recover(self, s):
        s["next"] += s["next"] > 4
        return s
