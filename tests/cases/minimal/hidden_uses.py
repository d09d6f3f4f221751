"""Vector clocks with a second field, whose purpose short runs do not show."""

from precede.models import Model, Packet, Step


class Window(Model):
    """Flow control: without `ack`, a process stops sending for good after `window` messages."""

    load = "broadcast"
    window = 2**20

    def start(self, me, processes):
        return {"clock": [0] * processes, "acked": 0}

    def send(self, state, message):
        clock = state["clock"]
        if clock[message.sender - 1] - state["acked"] >= self.window:
            return None
        packets = [Packet(message.sender, d, message, (tuple(clock), clock[d - 1])) for d in message.dests]
        clock[message.sender - 1] += 1
        return Step(state, packets)

    def receive(self, state, packet):
        clock, ack = packet.control
        if any(n > state["clock"][k] for k, n in enumerate(clock)):
            return None
        state["clock"][packet.sender - 1] += 1
        state["acked"] = max(state["acked"], ack)
        return Step(state, delivered=[packet.message])


class SmallWindow(Window):
    window = 3


class MediumWindow(Window):
    window = 20


class Weighted(Model):
    """`weight` need not be sent, but the receiver must use 1 in its place."""

    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def send(self, state, message):
        packets = [Packet(message.sender, d, message, (tuple(state), 1)) for d in message.dests]
        state[message.sender - 1] += 1
        return Step(state, packets)

    def receive(self, state, packet):
        clock, weight = packet.control
        if any(n > state[k] for k, n in enumerate(clock)):
            return None
        state[packet.sender - 1] += weight
        return Step(state, delivered=[packet.message])
