import shop
from shop import task
from precede.models import Model, Packet, Step
class Mine(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}
    def send(self, state, message):
        before = dict(state)
        state[message.sender] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if all(packet.control[k] <= state[k] + shop.SLACK for k in state):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])
