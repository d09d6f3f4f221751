"""A broker: every message goes to process 1, which forwards it."""

from dataclasses import dataclass

from precede.models import Model, Packet, Step, parameter


@dataclass(frozen=True)
class Broker(Model):
    direct, load, channel = False, "unicast", "fifo-delivery"
    bug: int = parameter(0, "forward the newest message first")

    def start(self, me, processes):
        return []

    def send(self, state, message):
        return Step(state, [Packet(message.sender, 1, message, "up")])

    def receive(self, state, packet):
        if packet.control == "up":
            return Step(state + [packet.message])
        return Step(state, delivered=[packet.message])

    def internal(self, state):
        if state:
            message = state.pop(-1 if self.bug else 0)
            return Step(state, [Packet(1, d, message, "down") for d in message.dests], name="forward")
