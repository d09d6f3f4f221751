"""Causal broadcast with vector clocks that stop counting at 40. Expected: Delivery and CausalOrder are violated."""

from precede.models import Model, Packet, Step


class Capped(Model):
    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def send(self, clock, message):
        before = tuple(clock)
        clock[message.sender - 1] += 1
        return Step(clock, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, clock, packet):
        if any(theirs > mine for mine, theirs in zip(clock, packet.control, strict=True)):
            return None
        clock[packet.sender - 1] = min(clock[packet.sender - 1] + 1, 40)
        return Step(clock, delivered=[packet.message])
