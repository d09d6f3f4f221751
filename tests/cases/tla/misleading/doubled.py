"""Sends each message twice, and delivers both copies."""

from precede.models import Model, Packet, Step


class Doubled(Model):
    load = "unicast"
    direct = False
    claims = ("Delivery",)

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, n) for d in message.dests for n in (0, 1)])

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
