"""Reliable broadcast: a process relays a message once it learns that the sender has crashed."""

from dataclasses import dataclass

from precede.models import Model, Packet, Step, parameter


@dataclass(frozen=True)
class Reliable(Model):
    direct, load, claims = False, "broadcast", ("CausalOrder", "Agreement")
    bug: int = parameter(0, "relay only when told of the crash")

    def start(self, me, processes):
        return {"me": me, "log": {}, "dead": set()}

    def copies(self, state, messages):
        me = state["me"]
        return [Packet(me, d, m, state["log"][m]) for m in messages for d in sorted(m.dests - {me})]

    def send(self, state, message):
        state["log"][message] = {m[:2] for m in state["log"]}  # each is (sender, number)
        return Step(state, self.copies(state, [message]))

    def receive(self, state, packet):
        message = packet.message
        if message in state["log"]:
            return Step(state)
        if packet.control <= {m[:2] for m in state["log"]}:
            state["log"][message] = packet.control
            is_late = message.sender in state["dead"] and not self.bug
            return Step(state, self.copies(state, [message] if is_late else []), [message])

    def peer_crashed(self, state, process):
        state["dead"].add(process)
        return Step(state, self.copies(state, [m for m in state["log"] if m.sender == process]))
