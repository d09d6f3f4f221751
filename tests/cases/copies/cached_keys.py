"""Right. Its keys come from a cached factory, and are compared by identity."""
from functools import cache
from precede.models import Model, Packet, Step

class Peer:
    def __init__(self, number):
        self.number = number

peer = cache(Peer)

class M(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {peer(k): 0 for k in range(1, processes + 1)}
    def send(self, state, message):
        before = list(state.values())
        state[peer(message.sender)] = message.number
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if all(n <= state.get(peer(k), 0) for k, n in enumerate(packet.control, 1)):
            state[peer(packet.sender)] = packet.message.number
            return Step(state, delivered=[packet.message])
