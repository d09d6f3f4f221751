import json
from precede.models import Model, Packet, Step


class Serialised(Model):
    """The header is JSON text, with a field that nobody reads and the clock twice."""
    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def send(self, state, message):
        header = json.dumps({"after": state, "again": state, "unused": message.number})
        state[message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, header) for d in message.dests])

    def receive(self, state, packet):
        if not all(a <= b for a, b in zip(json.loads(packet.control)["after"], state)):
            return None
        state[packet.sender - 1] += 1
        return Step(state, delivered=[packet.message])
