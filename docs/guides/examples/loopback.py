"""Vector clocks for broadcasts that also go to their sender."""

from precede.models import Model, Packet, Step


class Loopback(Model):
    load, self_messages = "broadcast", "network"

    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}  # how many messages of k were delivered here

    def send(self, state, message):
        before = {**state, message.sender: message.number - 1}  # its own may still be on their way
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, state, packet):
        if all(packet.control[k] <= state[k] for k in state):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])
