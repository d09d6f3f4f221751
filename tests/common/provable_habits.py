"""Inputs for the prover's tests: further Python idioms (`while`, slices, `match`, enums) and delta-encoded clocks."""

from enum import Enum

from precede.models import Model, Packet, Signal, Step
from provable_counters import Broadcasts, copies


class Indexed(Broadcasts):
    def start(self, me, n):
        return (0,) * n

    def ticked(self, V, k):
        after = list(V)
        after[k - 1] += 1
        return tuple(after)

    def carried(self, V):
        return V

    def waits(self, V, T, sender):
        k = 0
        while k < len(V):
            if T[k] > V[k]:
                return True
            k += 1
        return False

    def send(self, V, m):
        return Step(self.ticked(V, m.sender), copies(m, self.carried(V)))

    def receive(self, V, packet):
        if not self.waits(V, packet.control, packet.sender):
            return Step(self.ticked(V, packet.sender), (), (packet.message,))


class Sliced(Indexed):
    def waits(self, V, T, i):
        gaps = [a - b for a, b in zip(T, V, strict=True)]
        return gaps[i - 1] != 0 or any(x > 0 for x in gaps[: i - 1] + gaps[i:])


class Summed(Indexed):
    def waits(self, V, T, sender):
        return sum(max(0, T[k] - V[k]) for k in reversed(range(len(V)))) != 0


class NonZero(Indexed):
    def carried(self, V):
        return tuple((k, x) for k, x in enumerate(V) if x)

    def waits(self, V, T, sender):
        return [x <= V[k] for k, x in T].count(False) > 0


class ChangedOnly(Model):
    """A copy has the cells that changed since the last copy to its receiver, which merges them as they are."""

    channel = "fifo-delivery"

    def start(self, me, n):
        zeros = ((0,) * n,) * n
        return zeros, (zeros,) * n

    def noted(self, M, m):
        return tuple(
            tuple(m.number if k == m.sender and d in m.dests else x for d, x in enumerate(row, 1))
            for k, row in enumerate(M, 1)
        )

    def changed(self, M, old):
        return frozenset(((k, d), x) for k, row in enumerate(M) for d, x in enumerate(row) if x != old[k][d])

    def send(self, state, m):
        M, told = state
        packets = tuple(Packet(m.sender, d, m, self.changed(M, told[d - 1])) for d in m.dests)
        return Step((self.noted(M, m), tuple(M if d in m.dests else x for d, x in enumerate(told, 1))), packets)

    def receive(self, state, packet):
        (M, told), cells = state, dict(packet.control)
        if all(x <= M[k][d] for (k, d), x in cells.items() if d == packet.to - 1):
            M = tuple(tuple(max(x, cells.get((k, d), 0)) for d, x in enumerate(row)) for k, row in enumerate(M))
            return Step((self.noted(M, packet.message), told), (), (packet.message,))


class DirtyCells(ChangedOnly):
    def start(self, me, n):
        return ((0,) * n,) * n, (frozenset(),) * n

    def marked(self, M, old, dirty):
        return M, tuple(cells | {key for key, _ in self.changed(M, old)} for cells in dirty)

    def send(self, state, m):
        M, dirty = state
        packets = [Packet(m.sender, e, m, frozenset(((k, d), M[k][d]) for k, d in dirty[e - 1])) for e in m.dests]
        dirty = [frozenset() if e in m.dests else cells for e, cells in enumerate(dirty, 1)]
        return Step(self.marked(self.noted(M, m), M, dirty), tuple(packets))

    def receive(self, state, packet):
        if step := super().receive(state, packet):
            return step._replace(state=self.marked(step.state[0], *state))


class Rebuilt(ChangedOnly):
    """The receiver rebuilds the sender's matrix."""

    def start(self, me, n):
        M, told = super().start(me, n)
        return M, told, told

    def send(self, state, m):
        step = super().send(state[:2], m)
        return step._replace(state=(*step.state, state[2]))

    def receive(self, state, packet):
        (M, told, heard), cells, (i, j, m, _) = state, dict(packet.control), packet
        T = tuple(tuple(cells.get((k, d), x) for d, x in enumerate(row)) for k, row in enumerate(heard[i - 1]))
        if all(T[k][j - 1] <= M[k][j - 1] for k in range(len(M))):
            M = tuple(tuple(map(max, a, b)) for a, b in zip(M, T, strict=True))
            return Step((self.noted(M, m), told, (*heard[: i - 1], T, *heard[i:])), (), (m,))


class SinceLastSend(Broadcasts):
    """A broadcast has the counters that changed since its sender's last one."""

    def start(self, me, n):
        return (0,) * n, frozenset()

    def send(self, state, m):
        V, changed = state
        control = frozenset((k, V[k - 1]) for k in changed)
        return Step(((*V[: m.sender - 1], m.number, *V[m.sender :]), frozenset()), copies(m, control))

    def receive(self, state, packet):
        (V, changed), (i, t, _) = state, packet.message
        if t == V[i - 1] + 1 and all(x <= V[k - 1] for k, x in packet.control):
            return Step(((*V[: i - 1], t, *V[i:]), changed | {i}), (), (packet.message,))


class Modes(Model):
    """A sender waits for the acknowledgement of each message."""

    direct, load = False, "unicast"
    IDLE, WAITING = "idle", "waiting"

    def start(self, me, n):
        return self.IDLE

    def send(self, mode, m):
        if mode == self.IDLE:
            return Step(self.WAITING, (Packet(m.sender, min(m.dests), m, None),))

    def receive(self, mode, packet):
        return Step(mode, (Signal(packet.to, packet.sender, "ack"),), (packet.message,))

    def signal(self, mode, signal):
        match mode, signal.control:
            case self.WAITING, "ack":
                return Step(self.IDLE)


class Mode(Enum):
    IDLE, WAITING = 0, 1


class Enumerated(Modes):
    IDLE, WAITING = Mode

    def send(self, mode, m):
        return None if mode is Mode.WAITING else super().send(mode, m)
