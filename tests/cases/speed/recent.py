"""A wrong model whose bug needs seven messages."""

from precede.models import Model, Packet, Step
KEEP = 5
class Recent(Model):
    """Piggybacks only the five most recently learnt messages."""
    def start(self, me, processes):
        return {"hist": [], "done": set()}
    def learn(self, s, entries):
        for e in entries:
            if e not in s["hist"]:
                s["hist"].append(e)
        s["hist"] = s["hist"][-KEEP:]
    def send(self, s, msg):
        h = tuple(s["hist"])
        self.learn(s, [(msg.sender, msg.number, tuple(sorted(msg.dests)))])
        return Step(s, [Packet(msg.sender, d, msg, h) for d in msg.dests])
    def receive(self, s, p):
        for src, n, dests in p.control:
            if p.to in dests and (src, n) not in s["done"]:
                return None
        m = p.message
        s["done"].add((m.sender, m.number))
        self.learn(s, list(p.control) + [(m.sender, m.number, tuple(sorted(m.dests)))])
        return Step(s, delivered=[m])
