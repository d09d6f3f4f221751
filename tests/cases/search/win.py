from dataclasses import dataclass
from precede.models import Model, Packet, Signal, Step
@dataclass
class State:
    sent: int
    unacked: int
    delivered: dict
class Win(Model):
    load = "broadcast"
    direct = False
    claims = ("FifoOrder", "Delivery")
    def start(self, me, processes):
        return State(0, 0, {k: 0 for k in range(1, processes + 1)})
    def send(self, state, message):
        if state.unacked >= 8:
            return None
        state.sent += 1
        state.unacked += len(message.dests)
        return Step(state, [Packet(message.sender, d, message, state.sent) for d in message.dests])
    def receive(self, state, packet):
        if packet.control != state.delivered[packet.sender] + 1:
            return None
        state.delivered[packet.sender] += 1
        return Step(state, [Signal(packet.to, packet.sender, "ack")], delivered=[packet.message])
    def signal(self, state, signal):
        state.unacked -= 1  # R1
        return Step(state)
