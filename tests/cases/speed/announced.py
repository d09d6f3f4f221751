from precede.models import Model, Message, Packet, Signal, Step
class M(Model):
    "the sender announces its count in a signal; the receiver delivers on the announcement"
    load = "unicast"; direct = False
    def start(self, me, n): return {"next": 1}
    def send(self, s, m): return Step(s, [x for d in m.dests for x in (Packet(m.sender, d, m, None), Signal(m.sender, d, m.number))])
    def receive(self, s, p): return Step(s)
    def signal(self, s, g):
        if g.control != s["next"]: return None
        s["next"] += 1
        return Step(s, delivered=[Message(g.sender, g.control, frozenset({g.to}))])
