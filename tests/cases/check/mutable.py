"""Models in ordinary Python, which change their states in place."""

from collections import Counter, defaultdict, deque
from dataclasses import dataclass
from enum import Enum

from precede.models import Model, Packet, Signal, Step


class Node:
    def __init__(self, me, processes):
        self.me = me
        self.sent = [[0] * processes for _ in range(processes)]
        self.delivered = {k: 0 for k in range(1, processes + 1)}

    def note(self, message):
        for d in message.dests:
            self.sent[message.sender - 1][d - 1] += 1  # n1


class Matrix(Model):
    """The algorithm `rst`. The packets hold the state's own matrix, and `receive` spoils the packet."""

    def start(self, me, processes):
        return Node(me, processes)

    def send(self, node, message):
        node.note(message)
        return Step(node, [Packet(node.me, d, message, node.sent) for d in message.dests])

    def receive(self, node, packet):
        node.delivered[packet.sender] += 1  # d1
        if any(row[node.me - 1] > node.delivered[k] for k, row in enumerate(packet.control, 1)):  # d2
            return None
        for row in reversed(node.sent):
            row[:] = map(max, row, packet.control.pop())  # d3
        return Step(node, delivered=[packet.message])

    def control_units(self, packet):
        return len(packet.control.pop()) ** 2

    def state_facts(self, node):
        return facts(node.sent)

    def packet_facts(self, packet):
        return facts(packet.control)


def facts(matrix):
    found = {((k, t), d) for k, row in enumerate(matrix, 1) for d, t in enumerate(row, 1) if t}
    matrix.clear()
    return found


class SharedRows(Matrix):
    """The classic mistake: all rows are one list."""

    def start(self, me, processes):
        node = Node(me, processes)
        node.sent = [[0] * processes] * processes
        return node


class Forgetful(Matrix):
    """Does not merge the matrices."""

    def receive(self, node, packet):
        node.delivered[packet.sender] += 1
        if all(row[node.me - 1] <= node.delivered[k] for k, row in enumerate(packet.control, 1)):
            return Step(node, delivered=[packet.message])


class Phase(Enum):
    IDLE = 0
    BUSY = 1


@dataclass(slots=True)
class Stamp:
    number: int
    clock: Counter


class Buffered(Model):
    """Causal broadcast with a buffer and acknowledgements, in a dict of every kind of container."""

    direct, load = False, "broadcast"

    def start(self, me, processes):
        return {
            "me": me, "phase": Phase.IDLE, "clock": Counter(), "buffer": [], "recent": deque(maxlen=1),
            "acks": defaultdict(lambda: set()),
        }  # fmt: skip

    def send(self, s, message):
        s["phase"] = Phase.BUSY
        s["recent"].append(message)
        stamp = Stamp(message.number, s["clock"].copy())
        s["clock"][s["me"]] += 1
        return Step(s, (Packet(s["me"], d, message, stamp) for d in message.dests))

    def receive(self, s, packet):
        s["buffer"].append(packet)
        return Step(s, [Signal(s["me"], packet.sender, [packet.control.number])])

    def signal(self, s, signal):
        s["acks"][signal.control.pop()].add(signal.sender)
        return Step(s)

    def is_ready(self, s, packet):
        return packet.control.clock <= s["clock"]

    def internal(self, s):
        for index, packet in enumerate(s["buffer"]):
            if self.is_ready(s, packet):
                del s["buffer"][index]
                s["clock"][packet.sender] += 1
                return Step(s, delivered=[packet.message], name="deliver")


class Hasty(Buffered):
    def is_ready(self, s, packet):
        return packet.control.clock[packet.sender] == s["clock"][packet.sender]


def has_no_acks(state):
    return not state["acks"][1]


def reads_a_missing_key(state):
    is_new = 99 not in state["acks"]
    return is_new and not state["acks"][99]
