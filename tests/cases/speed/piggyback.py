from precede.models import Model, Message, Packet, Step
class Piggy(Model):
    "Each packet carries all earlier messages, as plain tuples."
    load = "broadcast"; direct = False
    def start(self, me, n): return {"me": me, "log": []}
    def send(self, s, m):
        s["log"].append((m.sender, m.number, m.dests))
        return Step(s, [Packet(m.sender, d, m, tuple(s["log"])) for d in m.dests])
    def receive(self, s, p):
        new = [e for e in p.control if e not in s["log"]]
        s["log"] += new
        return Step(s, delivered=[Message(*e) for e in new])
