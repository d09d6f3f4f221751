"""Ways to deliver several messages in one step. Only the first two are right."""
from sorted_out import Packet, Queue, Step

class InOrder(Queue):
    def drain(self, state):
        out = []
        while ready := [p for p in state["held"] if all(a <= b for a, b in zip(p.control, state["clock"]))]:
            state["held"].remove(ready[0])
            state["clock"][ready[0].sender - 1] += 1
            out.append(ready[0].message)
        return out

    def arrange(self, out):
        return out

    def receive(self, state, packet):
        state["held"].append(packet)
        out = self.drain(state)
        return Step(state, delivered=self.arrange(out))

class AsSet(InOrder):
    def arrange(self, out):
        return frozenset(out)

class Reversed(InOrder):
    def arrange(self, out):
        return list(reversed(out))

class ByDict(InOrder):
    def arrange(self, out):
        names = {}
        for message in reversed(out):
            names[message.sender, message.number] = message
        return list(names.values())

class Later(InOrder):
    def receive(self, state, packet):
        state["held"].append(packet)
        return Step(state)

    def internal(self, state):
        out = self.drain(state)
        return Step(state, delivered=list(reversed(out))) if out else None
