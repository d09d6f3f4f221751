"""Small slips whose explanations once misled."""
from precede.models import Model, Packet, Step


class Gap(Model):
    load = "broadcast"

    def start(self, me, processes):
        return {"seen": [0] * processes, "sent": 0}

    def send(self, state, message):
        state["sent"] += 1
        return Step(state, [Packet(message.sender, d, message, state["sent"]) for d in sorted(message.dests)])

    def receive(self, state, packet):
        gap = packet.control - state["seen"][packet.sender - 1] - 1
        if gap > 1:
            return None
        state["seen"][packet.sender - 1] += 1
        return Step(state, delivered=[packet.message])


class NoReturn(Gap):
    def send(self, state, message):
        state["sent"] += 1
        Step(state, [Packet(message.sender, d, message, state["sent"]) for d in sorted(message.dests)])


class Moves(Gap):
    direct = False

    def start(self, me, processes):
        return {"next": 1, "sent": 0, "buf": []}

    def receive(self, state, packet):
        buf, out = state["buf"], []
        buf.insert(0, (packet.control, packet.message))
        if buf[0][0] == state["next"]:
            out.append(buf[0][1])
            del buf[0]
            state["next"] += 1
            if buf and buf[0][0] == state["next"] + 1:
                out.append(buf.pop(0)[1])
        return Step(state, delivered=out)


class Wraps(Gap):
    direct = False

    def start(self, me, processes):
        return {"next": [1] * processes, "sent": 0, "buf": []}

    def send(self, state, message):
        state["sent"] = (state["sent"] + 1) % 256
        return Step(state, [Packet(message.sender, d, message, state["sent"]) for d in sorted(message.dests)])

    def receive(self, state, packet):
        expected, out = state["next"], []
        state["buf"].append(packet)
        while ready := [p for p in state["buf"] if p.control == expected[p.sender - 1]]:
            state["buf"].remove(ready[0])
            expected[ready[0].sender - 1] += 1
            out.append(ready[0].message)
        return Step(state, delivered=out)


class Twice(Gap):
    def receive(self, state, packet):
        if packet.control > 0:
            return None
        if packet.control > state["sent"]:
            return None
        return Step(state, delivered=[packet.message])


class AnyParent(Gap):
    def start(self, me, processes):
        return frozenset(), frozenset()

    def send(self, state, message):
        seen, leaves = state
        packets = [Packet(message.sender, d, message, leaves) for d in sorted(message.dests)]
        return Step((seen | {message}, frozenset({message})), packets)

    def receive(self, state, packet):
        seen, leaves = state
        if packet.control and packet.control.isdisjoint(seen):
            return None
        return Step((seen | {packet.message}, leaves - packet.control | {packet.message}), delivered=[packet.message])


class Local(Gap):
    def receive(self, state, packet):
        if packet.control != state["seen"][packet.sender - 1] + 1:
            return None
        seen = list(state["seen"])
        seen[packet.sender - 1] += 2
        state["seen"] = seen
        return Step(state, delivered=[packet.message])


class Alias(Gap):
    def receive(self, state, packet):
        if packet.control != state["seen"][packet.sender - 1] + 1:
            return None
        seen = state["seen"]
        seen[packet.sender - 1] += 2
        state["seen"] = seen
        return Step(state, delivered=[packet.message])
