"""Wrong on purpose: `receive` stops testing after a send."""
from precede.models import Model, Packet, Step

class AttrDict(dict):  # the well-known recipe
    def __init__(self, **fields):
        super().__init__(**fields)
        self.__dict__ = self

class M(Model):
    load = "broadcast"
    def start(self, me, processes):
        return AttrDict(clock=(0,) * processes, trusting=False)
    def tick(self, state, k):
        state.clock = tuple(n + (i == k) for i, n in enumerate(state.clock, 1))
    def send(self, state, message):
        before = state.clock
        self.tick(state, message.sender)
        state.trusting = True
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if state["trusting"] or all(a <= b for a, b in zip(packet.control, state.clock)):
            self.tick(state, packet.sender)
            return Step(state, delivered=[packet.message])
