"""A wrong relay, whose Integrity fails late."""
from precede.models import Model, Packet, Step


class FloodTwice(Model):
    """The filter for duplicates only works for numbers below 2**32."""
    direct, load, channel = False, "broadcast", "fifo-delivery"

    def start(self, me, processes):
        return set()

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])

    def receive(self, state, packet):
        m = packet.message
        if m in state and m.number < 2**32:
            return Step(state)
        state.add(m)
        return Step(state, [Packet(packet.to, d, m, None) for d in m.dests - {packet.to}], [m])
