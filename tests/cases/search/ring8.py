from dataclasses import dataclass
from precede.models import Model, Packet, Step
SLOTS = 256
@dataclass
class State:
    sent: int
    delivered: dict
    slots: list
class Ring(Model):
    load = "broadcast"
    claims = ("FifoOrder", "Delivery")
    def start(self, me, processes):
        return State(0, {k: 0 for k in range(1, processes + 1)}, [None] * SLOTS)
    def send(self, state, message):
        state.sent += 1
        i = 0
        while state.slots[i] is not None:  # slots are never freed
            i = (i + 1) % 8
        state.slots[i] = state.sent
        return Step(state, [Packet(message.sender, d, message, state.sent) for d in message.dests])
    def receive(self, state, packet):
        if packet.control != state.delivered[packet.sender] + 1:
            return None
        state.delivered[packet.sender] += 1
        return Step(state, delivered=[packet.message])
