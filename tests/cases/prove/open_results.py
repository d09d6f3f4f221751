"""Models that `precede prove` leaves open, each for another reason."""

from precede.models import Model, Packet, Step

WORD = 2**32


class Node:
    def __init__(self, clock):
        self.clock = clock


class Clocks(Model):
    load = "broadcast"

    def start(self, me, processes):
        return Node([0] * processes)

    def tick(self, node, message):
        node.clock[message.sender - 1] += 1

    def is_ready(self, node, packet):
        return all(needed <= had for needed, had in zip(packet.control, node.clock))

    def send(self, node, message):
        needs = tuple(node.clock)
        self.tick(node, message)
        return Step(node, [Packet(message.sender, d, message, needs) for d in message.dests])

    def receive(self, node, packet):
        if self.is_ready(node, packet):
            self.tick(node, packet.message)
            return Step(node, delivered=[packet.message])


class Countdown(Clocks):
    """Correct; the counters fall."""

    def tick(self, node, message):
        node.clock[message.sender - 1] -= 1

    def is_ready(self, node, packet):
        return all(needed >= had for needed, had in zip(packet.control, node.clock))


class Triangular(Clocks):
    """Correct; a counter is the sum of the numbers of the messages."""

    def tick(self, node, message):
        node.clock[message.sender - 1] += message.number


class Wrapping(Clocks):
    """Wrong after 2**32 messages of one process."""

    def tick(self, node, message):
        node.clock[message.sender - 1] = message.number % WORD


class Crowded(Clocks):
    """Wrong from 12 processes on."""

    def is_ready(self, node, packet):
        return packet.to >= 12 or super().is_ready(node, packet)


class Asserting(Clocks):
    """Correct; the assertion needs reasoning about sums."""

    def tick(self, node, message):
        before = sum(node.clock)
        node.clock[message.sender - 1] += 1
        assert sum(node.clock) == before + 1


class EvenMatrix(Model):
    """Correct; a matrix for multicasts, whose counters advance by 2."""

    def start(self, me, processes):
        everybody = range(1, processes + 1)
        return {"sent": {(k, d): 0 for k in everybody for d in everybody}, "got": {k: 0 for k in everybody}}

    def send(self, state, message):
        for d in message.dests:
            state["sent"][message.sender, d] += 2
        return Step(state, [Packet(message.sender, d, message, dict(state["sent"])) for d in message.dests])

    def receive(self, state, packet):
        state["got"][packet.sender] += 2
        if any(d == packet.to and n > state["got"][k] for (k, d), n in packet.control.items()):
            return None
        for key, n in packet.control.items():
            state["sent"][key] = max(state["sent"][key], n)
        return Step(state, delivered=[packet.message])


class Unordered(Model):
    """Keeps no order; `is_never_five` is true of it, but not inductive."""

    direct, claims = False, ()

    def start(self, me, processes):
        return {"weight": 0}

    def send(self, state, message):
        state["weight"] += 2
        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])


class HalfTriangular(Model):
    """Correct; it counts its messages, but orders them by the sums of their numbers."""
    load = "broadcast"

    def start(self, me, processes):
        return {"counts": [0] * processes, "sums": [0] * processes}

    def tick(self, state, message):
        state["counts"][message.sender - 1] += 1
        state["sums"][message.sender - 1] += state["counts"][message.sender - 1]

    def send(self, state, message):
        needs = tuple(state["sums"])
        self.tick(state, message)
        return Step(state, [Packet(message.sender, d, message, needs) for d in message.dests])

    def receive(self, state, packet):
        if all(a <= b for a, b in zip(packet.control, state["sums"])):
            self.tick(state, packet.message)
            return Step(state, delivered=[packet.message])


def is_never_five(state):
    return state["weight"] != 5
