"""Right models in which the script of a chain does not overtake a withheld message."""

from precede.models import Model, Packet, Signal, Step


class StopAndWait(Model):
    """Refuses the second send of a chain, until the withheld message is acknowledged."""

    direct, load = False, "unicast"

    def start(self, me, processes):
        return "idle"

    def send(self, state, message):
        if state == "idle":
            return Step("waiting", [Packet(message.sender, d, message, None) for d in message.dests])
        return None

    def receive(self, state, packet):
        return Step(state, [Signal(packet.to, packet.sender, "ack")], [packet.message])

    def signal(self, state, signal):
        return Step("idle")


class Gossip(Model):
    """Transmits its whole log in signals, so there is no packet to withhold."""

    direct, load = False, "broadcast"

    def start(self, me, processes):
        return set()

    def send(self, state, message):
        log = state | {message}
        return Step(log, [Signal(message.sender, d, log) for d in sorted(message.dests)])

    def receive(self, state, packet):
        return None

    def signal(self, state, signal):
        return Step(state | signal.control, delivered=signal.control - state)


class LazyOutbox(Model):
    """Has vector clocks, and transmits only in optional steps, so no message leads on to the next sender."""

    direct, load, claims = False, "broadcast", ("CausalOrder",)

    def start(self, me, processes):
        return {"clock": [0] * processes, "outbox": []}

    def send(self, state, message):
        state["outbox"].append((message, tuple(state["clock"])))
        state["clock"][message.sender - 1] += 1
        return Step(state)

    def optional(self, state):
        if state["outbox"]:
            message, clock = state["outbox"].pop(0)
            yield Step(state, [Packet(message.sender, d, message, clock) for d in sorted(message.dests)])

    def receive(self, state, packet):
        if any(needed > have for needed, have in zip(packet.control, state["clock"], strict=True)):
            return None
        state["clock"][packet.sender - 1] += 1
        return Step(state, delivered=[packet.message])
