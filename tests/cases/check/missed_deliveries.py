"""FIFO delivery with a buffer. Each class has one bug, which its docstring names."""

from precede.models import Model, Packet, Step


class NeverDrained(Model):
    """Nothing takes a message out of the buffer."""

    load = "broadcast"
    direct = False

    def start(self, me, processes):
        return {"count": 0, "buffer": []}

    def send(self, state, message):
        return Step(state, [Packet(message.sender, to, message, message.number) for to in message.dests])

    def receive(self, state, packet):
        if packet.control != state["count"] + 1:
            state["buffer"].append(packet)
            return Step(state)
        state["count"] += 1
        return Step(state, delivered=[packet.message, *self.drain(state)])

    def drain(self, state):
        return []


class WrongDrain(NeverDrained):
    """The buffer is scanned in time, but with a wrong test."""

    def drain(self, state):
        return [packet.message for packet in state["buffer"] if packet.control == state["count"]]


class DiscardsCopies(NeverDrained):
    """The same bug as NeverDrained, in a model that ignores a second copy of a buffered packet."""

    def receive(self, state, packet):
        return Step(state) if packet in state["buffer"] else super().receive(state, packet)
