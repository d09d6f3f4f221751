"""Buffers that lose a packet, in several styles. The line that loses it ends with a comment that names its class."""
from typing import NamedTuple
from precede.models import Step
from right import Held, to_all


class Evicts(Held):
    def receive(self, state, packet):
        if len(state["buffer"]) == 2:
            state["buffer"].pop(0)  # lost by Evicts
        return super().receive(state, packet)


class Seen(Held):
    def start(self, me, processes):
        return super().start(me, processes) | {"seen": set()}

    def receive(self, state, packet):
        state["seen"].add(packet.message)
        del state["buffer"][:-1]  # lost by Seen
        return super().receive(state, packet)


class Newest(Held):
    def receive(self, state, packet):
        step = super().receive(state, packet)
        del state["buffer"][1:]  # lost by Newest
        return step


class Full(Held):
    def receive(self, state, packet):
        if len(state["buffer"]) >= 2:
            return Step(state)  # lost by Full
        return super().receive(state, packet)


class WorkingCopy(Held):
    def receive(self, state, packet):
        held = list(state["buffer"])
        del held[:-1]  # lost by WorkingCopy
        state["buffer"] = held
        return super().receive(state, packet)


class OnSend(Held):
    def send(self, state, message):
        state["buffer"].clear()  # lost by OnSend
        return super().send(state, message)


class Head(Held):
    def receive(self, state, packet):
        state["buffer"].append(packet)
        out = []
        while state["buffer"]:
            p = state["buffer"].pop()  # lost by Head
            if not self.ready(state["vc"], p):
                break
            state["vc"][p.sender - 1] += 1
            out.append(p.message)
        return Step(state, delivered=out)


class Node(NamedTuple):
    vc: tuple
    held: tuple = ()


def tick(vc, p):
    return tuple(n + (k == p) for k, n in enumerate(vc, 1))


class Frozen(Held):
    def start(self, me, processes):
        return Node((0,) * processes)

    def send(self, state, message):
        vc = tick(state.vc, message.sender)
        return Step(state._replace(vc=vc), to_all(message, vc))

    def keep(self, state, packet):
        return state._replace(held=(*state.held, packet)[-2:])  # lost by Frozen

    def receive(self, state, packet):
        vc, held = self.keep(state, packet)
        out = []
        while ready := [p for p in held if self.ready(vc, p)]:
            held = tuple(p for p in held if p is not ready[0])
            vc = tick(vc, ready[0].sender)
            out.append(ready[0].message)
        return Step(Node(vc, held), delivered=out)


class Sliced(Frozen):
    def keep(self, state, packet):
        held = (*state.held, packet)
        held = held[-2:]  # lost by Sliced
        return Node(state.vc, held)


class Replaced(Frozen):
    def keep(self, state, packet):
        return Node(state.vc, (packet,))  # lost by Replaced
