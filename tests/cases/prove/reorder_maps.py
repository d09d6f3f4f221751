"""A right model whose buffer is translated, but has no invariant."""

from precede.models import Model, Packet, Step
class PerSender(Model):
    """One reorder map per sender, keyed by the sequence number plus 1."""
    direct = False
    load = "broadcast"
    def start(self, me, processes):
        ids = range(1, processes + 1)
        return {"have": {k: 0 for k in ids}, "inbox": {k: {} for k in ids}}
    def send(self, s, msg):
        deps = dict(s["have"])
        s["have"][msg.sender] += 1
        return Step(s, [Packet(msg.sender, d, msg, deps) for d in msg.dests])
    def receive(self, s, pkt):
        have, inbox = s["have"], s["inbox"]
        inbox[pkt.sender][pkt.message.number + 1] = (pkt.message, pkt.control)
        out = []
        while True:
            for k in inbox:
                head = inbox[k].get(have[k] + 2)
                if head is not None and all(have[j] >= n for j, n in head[1].items()):
                    del inbox[k][have[k] + 2]
                    have[k] += 1
                    out.append(head[0])
                    break
            else:
                return Step(s, delivered=out)
