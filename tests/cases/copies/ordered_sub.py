"""Right."""
from collections import OrderedDict
from precede.models import Model, Packet, Step

class Log(OrderedDict):  # keeps every value that a key has had
    def __setitem__(self, key, value):
        super().__setitem__(key, (*self.get(key, ()), value))

class M(Model):
    load = "broadcast"
    def start(self, me, processes):
        return Log()
    def send(self, state, message):
        before = {k: len(numbers) for k, numbers in state.items()}
        state[message.sender] = message.number
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if all(n <= len(state.get(k, ())) for k, n in packet.control.items()):
            state[packet.sender] = packet.message.number
            return Step(state, delivered=[packet.message])
