"""Senders that wait for signals. The classes whose names end in Late are wrong, but only after 1,000,000 messages."""
from precede.models import Model, Packet, Signal, Step

LATE = 1_000_000


class Window(Model):
    """Vector clocks, and at most 16 messages that some receiver has not acknowledged."""
    direct, load = False, "broadcast"

    def start(self, me, processes):
        ids = range(1, processes + 1)
        return {"clock": {k: 0 for k in ids}, "acked": {k: 0 for k in ids if k != me}}

    def send(self, state, message):
        if state["clock"][message.sender] - min(state["acked"].values()) >= 16:
            return None
        return self.transmit(state, message)

    def transmit(self, state, message):
        before = dict(state["clock"])
        state["clock"][message.sender] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, state, packet):
        if any(n > state["clock"][k] for k, n in packet.control.items()):
            return None
        state["clock"][packet.sender] += 1
        return Step(state, self.answer(state, packet), [packet.message])

    def answer(self, state, packet):
        return [Signal(packet.to, packet.sender, state["clock"][packet.sender])]

    def signal(self, state, ack):
        state["acked"][ack.sender] = max(state["acked"][ack.sender], ack.control)
        return Step(state)


class StaleLate(Window):
    """An acknowledgement that was overtaken closes the window."""

    def signal(self, state, ack):
        old = state["acked"][ack.sender]
        state["acked"][ack.sender] = 0 if old > ack.control > LATE else max(old, ack.control)
        return Step(state)


class RefusedLate(Window):
    """An acknowledgement stays in its channel."""

    def signal(self, state, ack):
        return None if ack.control > LATE else super().signal(state, ack)


class Credits(Window):
    """A send costs a credit for each receiver, which a delivery gives back."""

    def start(self, me, processes):
        ids = range(1, processes + 1)
        return {"clock": {k: 0 for k in ids}, "credits": {k: 8 for k in ids}}

    def send(self, state, message):
        if any(state["credits"][d] == 0 for d in message.dests):
            return None
        for d in message.dests:
            state["credits"][d] -= 1
        return self.transmit(state, message)

    def answer(self, state, packet):
        return [Signal(packet.to, packet.sender, "credit")]

    def signal(self, state, credit):
        state["credits"][credit.sender] += 1
        return Step(state)


class LostLate(Credits):
    def answer(self, state, packet):
        return [] if packet.message.number > LATE else super().answer(state, packet)


class DoubledLate(Credits):
    """Two credits come back for one message, and the sender stops at a surplus."""

    def send(self, state, message):
        return None if any(n > 8 for n in state["credits"].values()) else super().send(state, message)

    def answer(self, state, packet):
        one = super().answer(state, packet)
        return one + one if packet.message.number > LATE else one


class StopAndWait(Model):
    """One unicast at a time. The next may leave when the last is acknowledged."""
    direct, load = False, "unicast"

    def start(self, me, processes):
        return {"waiting": False}

    def send(self, state, message):
        if state["waiting"]:
            return None
        return Step({"waiting": True}, [Packet(message.sender, d, message, None) for d in message.dests])

    def receive(self, state, packet):
        return Step(state, [Signal(packet.to, packet.sender, "ack")], [packet.message])

    def signal(self, state, ack):
        return Step({"waiting": False})


class SilentLate(StopAndWait):
    def receive(self, state, packet):
        step = super().receive(state, packet)
        return Step(state, [], [packet.message]) if packet.message.number > LATE else step


class UnicastWindow(Model):
    """Matrix clocks, and a window of 4 for each channel."""
    direct, load = False, "unicast"

    def start(self, me, n):
        return {"sent": [[0] * n for _ in range(n)], "got": [0] * n, "acked": [0] * n}

    def send(self, state, message):
        i = message.sender - 1
        if any(state["sent"][i][d - 1] - state["acked"][d - 1] >= 4 for d in message.dests):
            return None
        before = [list(row) for row in state["sent"]]
        for d in message.dests:
            state["sent"][i][d - 1] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, state, packet):
        i, j = packet.to - 1, packet.sender - 1
        if any(row[i] > got for row, got in zip(packet.control, state["got"])):
            return None
        state["got"][j] += 1
        state["sent"] = [[max(a, b) for a, b in zip(x, y)] for x, y in zip(state["sent"], packet.control)]
        state["sent"][j][i] = state["got"][j]
        return Step(state, [Signal(packet.to, packet.sender, state["got"][j])], [packet.message])

    def signal(self, state, ack):
        state["acked"][ack.sender - 1] = max(state["acked"][ack.sender - 1], ack.control)
        return Step(state)


class Clocks(Model):
    load = "broadcast"

    def start(self, me, processes):
        return [0] * processes

    def send(self, state, message):
        stamp = list(state)
        state[message.sender - 1] += 1
        return Step(state, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def receive(self, state, packet):
        if all(a <= b for a, b in zip(packet.control, state)):
            state[packet.sender - 1] += 1
            return Step(state, delivered=[packet.message])


class FullLate(Clocks):
    """Sends wait while the log is full, and nothing ever empties it."""

    def send(self, state, message):
        return None if state[message.sender - 1] >= LATE else super().send(state, message)


class Waived(FullLate):
    waives = ("SendProgress",)


class Declared(FullLate):
    sends = LATE


class OneTooFew(Declared):
    def send(self, state, message):
        return None if message.number == LATE else super().send(state, message)
