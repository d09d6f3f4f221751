"""Models with one slip each, whose pages once marked right values, left out a transmission, or took for ever."""
from dataclasses import dataclass

from precede.models import Model, Packet, Signal, Step, parameter

class Head(Model):
    direct = False
    load = "unicast"

    def start(self, me, n):
        return {"next_out": [0] * n, "next_in": [0] * n, "seen": set(), "pending": {}}

    def send(self, state, message):
        (d,) = message.dests
        seq = state["next_out"][d - 1]
        state["next_out"][d - 1] += 1
        return Step(state, [Packet(message.sender, d, message, seq)])

    def receive(self, state, packet):
        if packet.message in state["seen"]:
            return Step(state)
        state["seen"].add(packet.message)
        s = packet.sender - 1
        state["pending"][s, packet.control] = packet.message
        out = []
        if (s, state["next_in"][s]) in state["pending"]:
            out.append(state["pending"].pop((s, state["next_in"][s])))
            state["next_in"][s] += 1
        return Step(state, delivered=out)

class Acks(Model):
    """Sender-side: transmit the next message only when the last one is acknowledged by all."""
    direct = False
    load = "unicast"

    def start(self, me, n):
        return {"me": me, "outbox": [], "unacked": 0}

    def flush(self, state):
        packets = []
        while state["outbox"] and state["unacked"] == 0:
            message = state["outbox"].pop()
            state["unacked"] += len(message.dests)
            packets += [Packet(state["me"], d, message, None) for d in sorted(message.dests)]
        return packets

    def send(self, state, message):
        state["outbox"].append(message)
        return Step(state, self.flush(state))

    def receive(self, state, packet):
        return Step(state, [Signal(state["me"], packet.sender, "ack")], [packet.message])

    def signal(self, state, signal):
        state["unacked"] -= 1
        return Step(state, self.flush(state))

@dataclass(frozen=True)
class Wrap(Model):
    modulus: int = parameter(32, "where the counter wraps")
    load = "broadcast"

    def start(self, me, n):
        return {"out": 0, "in": [0] * n}

    def send(self, state, message):
        seq = state["out"]
        state["out"] = (seq + 1) % self.modulus
        return Step(state, [Packet(message.sender, d, message, seq) for d in sorted(message.dests)])

    def receive(self, state, packet):
        if packet.control == state["in"][packet.sender - 1]:
            state["in"][packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])

def is_signal(packet):
    return isinstance(packet, Signal)
