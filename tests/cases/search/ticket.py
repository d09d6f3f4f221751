from dataclasses import dataclass
from precede.models import Model, Packet, Step
@dataclass
class State:
    sent: int
    delivered: dict
    ticket: int = 0
class Ticket(Model):
    load = "broadcast"
    claims = ("FifoOrder", "Delivery")
    def start(self, me, processes):
        return State(0, {k: 0 for k in range(1, processes + 1)})
    def send(self, state, message):
        state.ticket = (state.ticket + 1) % 16
        if state.ticket == 0:  # 0 is reserved
            return None
        state.sent += 1
        return Step(state, [Packet(message.sender, d, message, state.sent) for d in message.dests])
    def receive(self, state, packet):
        if packet.control != state.delivered[packet.sender] + 1:
            return None
        state.delivered[packet.sender] += 1
        return Step(state, delivered=[packet.message])
