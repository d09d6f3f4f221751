"""Matrix algorithms that pass on too little."""
from precede.models import Model, Packet, Step

class NoMerge(Model):
    """The matrix algorithm, but the receiver forgets to merge the matrix. It needs 3 sends to fail."""
    load = "unicast"
    def start(self, me, processes):
        ids = range(1, processes + 1)
        return {"sent": {(k, d): 0 for k in ids for d in ids}, "got": {k: 0 for k in ids}}
    def send(self, state, message):
        before, (d,) = dict(state["sent"]), message.dests
        state["sent"][message.sender, d] += 1
        return Step(state, [Packet(message.sender, d, message, before)])
    def receive(self, state, packet):
        if all(packet.control[k, packet.to] <= n for k, n in state["got"].items()):
            state["got"][packet.sender] += 1
            self.merge(state["sent"], packet)
            return Step(state, delivered=[packet.message])
    def merge(self, sent, packet):
        pass

class OneRow(NoMerge):
    """It merges only the sender's row. It needs 4 processes to fail."""
    def merge(self, sent, packet):
        for (k, d), n in packet.control.items():
            if k == packet.sender:
                sent[k, d] = max(sent[k, d], n)
