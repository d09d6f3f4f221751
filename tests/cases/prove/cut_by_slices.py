"""A right vector clock whose recursion cuts a delivered packet out of the buffer by its position."""
from precede.models import Model, Packet, Step


class CutBySlices(Model):
    direct, load = False, "broadcast"
    sends = 300  # a backlog of 1,000 would exceed the stack of Python

    def start(self, me, processes):
        return {"clock": {k: 0 for k in range(1, processes + 1)}, "pending": []}

    def send(self, state, message):
        clock = dict(state["clock"])
        state["clock"][message.sender] += 1
        return Step(state, [Packet(message.sender, d, message, clock) for d in message.dests])

    def may_deliver(self, state, held):
        return all(held.control[k] <= state["clock"][k] for k in held.control)

    def drain(self, state, out):
        for i, held in enumerate(list(state["pending"])):
            if self.may_deliver(state, held):
                state["clock"][held.sender] = held.control[held.sender] + 1
                state["pending"] = state["pending"][:i] + state["pending"][i + 1:]
                out.append(held.message)
                self.drain(state, out)
                break

    def receive(self, state, packet):
        out = []
        if self.may_deliver(state, packet):
            state["clock"][packet.sender] = packet.control[packet.sender] + 1
            out.append(packet.message)
            self.drain(state, out)
        else:
            state["pending"].append(packet)
        return Step(state, delivered=out)
