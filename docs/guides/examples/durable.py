"""Vector clocks that survive a restart, because each process keeps its clock on disk."""

from dataclasses import dataclass

from precede.models import Model, Packet, Step, parameter


@dataclass(frozen=True)
class Clocks(Model):
    direct, load = False, "broadcast"
    bug: int = parameter(0, "write the clock to disk after the send")

    def start(self, me, processes):
        return {"clock": [0] * processes, "disk": [0] * processes}

    def send(self, state, message):
        packets = [Packet(message.sender, d, message, list(state["clock"])) for d in sorted(message.dests)]
        state["clock"][message.sender - 1] += 1
        if not self.bug:
            state["disk"] = list(state["clock"])
        return Step(state, packets)

    def receive(self, state, packet):
        if all(needed <= have for needed, have in zip(packet.control, state["clock"])):
            state["clock"][packet.sender - 1] += 1
            state["disk"] = list(state["clock"])
            return Step(state, delivered=[packet.message])

    def internal(self, state):
        if state["disk"] != state["clock"]:
            return Step({**state, "disk": list(state["clock"])}, name="write to disk")

    def recover(self, state):
        return {**state, "clock": list(state["disk"])}
