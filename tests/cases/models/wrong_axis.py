import numpy as np
from precede.models import Model, Packet, Step

class Num(Model):
    def start(self, me, processes):
        return {"me": me - 1, "M": np.zeros((processes, processes), dtype=int), "got": np.zeros(processes, dtype=int)}
    def send(self, s, message):
        before = s["M"].copy()
        cols = [d - 1 for d in sorted(message.dests)]
        s["M"][s["me"], cols] += 1
        return Step(s, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, s, packet):
        W, src = packet.control, packet.sender - 1
        needed = W[s["me"], :]
        if not np.all(needed <= s["got"]):
            return None
        s["got"][src] += 1
        after = W.copy()
        after[src, [d - 1 for d in sorted(packet.message.dests)]] += 1
        np.maximum(s["M"], after, out=s["M"])
        return Step(s, delivered=[packet.message])
