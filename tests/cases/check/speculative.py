"""Correct models that would show a call which no run makes, or a combination of faults that no run has."""
from precede.models import Model, Packet, Signal, Step


class Plain(Model):
    load, channel = "unicast", "fifo-delivery"

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, None) for d in sorted(message.dests)])

    def receive(self, state, packet):
        return Step(1, delivered=[packet.message])


class Twice(Plain):
    """The state 2 says that the process has recovered."""

    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])

    def recover(self, state):
        if state == 2:
            return 2  # c2
        return 2  # c1


def is_scripted(state, message):
    """In the scenario, 1 sends to 2 and then to 3, and 2 sends to 3 after a delivery."""
    return (message.sender, message.number, min(message.dests), state) in [(1, 1, 2, 0), (1, 2, 3, 0), (2, 1, 3, 1)]


class Answers(Plain):
    claims = ("Delivery",)

    def send(self, state, message):
        assert is_scripted(state, message)
        return super().send(state, message)


class LabelledAnswers(Answers):
    def send(self, state, message):
        if is_scripted(state, message):
            return Plain.send(self, state, message)  # s1
        return Plain.send(self, state, message)  # s2


class Announced(Plain):
    """A packet would wait for its announcement, which is always ahead of it in the queue."""

    direct = False

    def send(self, state, message):
        (to,) = message.dests
        return Step(state, [Signal(message.sender, to, "next"), Packet(message.sender, to, message, None)])

    def signal(self, state, signal):
        return Step(1)

    def receive(self, state, packet):
        if state == 0:
            return None  # r1
        return Step(0, delivered=[packet.message])


class NewestFirst(Model):
    """Transmits two messages in one step. The first waits until the second has overtaken it."""

    direct, load, channel = False, "unicast", "fifo"

    def start(self, me, processes):
        return {"outbox": [], "seen": set()}

    def send(self, state, message):
        state["outbox"].append(message)
        return Step(state)

    def internal(self, state):
        if state["outbox"]:
            count = len(state["outbox"])
            packets = [Packet(m.sender, min(m.dests), m, count) for m in state["outbox"]]
            return Step({**state, "outbox": []}, packets, name="flush")

    def receive(self, state, packet):
        number = packet.message.number
        if number == 1 and packet.control == 2 and 2 not in state["seen"]:
            return None
        new = [] if number in state["seen"] else [packet.message]
        state["seen"].add(number)
        return Step(state, delivered=new)
