"""Wrong on purpose: a process that has seen nothing delivers without a test."""
from precede.models import Model, Packet, Step
EMPTY = frozendict()

class M(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {"seen": EMPTY}
    def counts(self, state):
        return {} if state["seen"] is EMPTY else dict(state["seen"])
    def count(self, state, sender):
        counts = self.counts(state)
        state["seen"] = frozendict(sorted((counts | {sender: counts.get(sender, 0) + 1}).items()))
    def send(self, state, message):
        before = self.counts(state)
        self.count(state, message.sender)
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if state["seen"] is EMPTY or all(n <= self.counts(state).get(k, 0) for k, n in packet.control.items()):
            self.count(state, packet.sender)
            return Step(state, delivered=[packet.message])
