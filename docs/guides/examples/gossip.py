"""Gossip: a process sends a peer all messages that the peer may lack, as one batch."""

from dataclasses import dataclass

from precede.models import Model, Signal, Step, parameter


@dataclass(frozen=True)
class Gossip(Model):
    direct, load = False, "broadcast"
    bug: int = parameter(0, "send only own messages")

    def start(self, me, processes):
        return {"me": me, "log": set(), "stale": set()}

    def send(self, state, message):
        state["log"].add(message)
        state["stale"] = set(message.dests)
        return Step(state)

    def internal(self, state):
        me = state["me"]
        batch = {m for m in state["log"] if m.sender == me or not self.bug}
        for peer in sorted(state["stale"]):
            after = {**state, "stale": state["stale"] - {peer}}
            yield Step(after, [Signal(me, peer, batch)], name=f"sync with {peer}")

    def signal(self, state, signal):
        new = signal.control - state["log"]
        state["log"] |= new
        return Step(state, delivered=new)

    def receive(self, state, packet):
        return None
