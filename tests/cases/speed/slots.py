"""A wrong model whose bug needs five processes, and shows in many runs of the same length."""

from precede.models import Model, Packet, Step
class Slots(Model):
    """A sparse vector clock whose header has room for three entries."""
    load = "broadcast"
    def start(self, me, processes):
        return {}
    def send(self, vc, msg):
        out = []
        for d in msg.dests:
            entries = [(k, n) for k, n in sorted(vc.items()) if k != d]
            out.append(Packet(msg.sender, d, msg, tuple(entries[:3])))
        vc[msg.sender] = msg.number
        return Step(vc, out)
    def receive(self, vc, p):
        if any(vc.get(k, 0) < n for k, n in p.control):
            return None
        vc[p.sender] = vc.get(p.sender, 0) + 1
        return Step(vc, delivered=[p.message])
