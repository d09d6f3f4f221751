"""Inputs for the prover's tests: the vector and matrix algorithms BSS, RST and SES, each in several coding styles."""

from collections import namedtuple
from dataclasses import dataclass, field, replace
from itertools import product
from typing import NamedTuple

from precede.models import Model, Packet, Step


def copies(message, control):
    return tuple([Packet(sender=message.sender, to=d, message=message, control=control) for d in message.dests])


class Broadcasts(Model):
    load = "broadcast"


class BSSLists(Broadcasts):
    def start(self, me, processes):
        return me - 1, tuple([0] * processes)

    def send(self, state, message):
        i, clock = state[0], list(state[1])
        clock[i] += 1
        return Step((i, tuple(clock)), copies(message, tuple(clock)))

    def receive(self, state, packet):
        i, clock = state
        for k, (mine, theirs) in enumerate(zip(clock, packet.control, strict=True)):
            if k == packet.sender - 1:
                if theirs != mine + 1:
                    return None
            elif theirs > mine:
                return None
        return Step((i, tuple(max(pair) for pair in zip(clock, packet.control, strict=True))), (), (packet.message,))


class BSSDict(Broadcasts):
    def start(self, me, processes):
        return frozenset(dict.fromkeys(range(1, processes + 1), 0).items())

    def send(self, state, message):
        clock = dict(state)
        clock[message.sender] += 1
        return Step(frozenset(clock.items()), copies(message, state))

    def receive(self, state, packet):
        clock = dict(state)
        if not [k for k, t in packet.control if clock[k] < t]:
            return Step(frozenset((clock | {packet.sender: packet.message.number}).items()), (), (packet.message,))


@dataclass(frozen=True, slots=True)
class VectorClock:
    counts: tuple

    @classmethod
    def zero(cls, n):
        return cls(tuple(0 for _ in range(n)))

    def tick(self, p):
        return VectorClock(tuple(c + (k == p) for k, c in enumerate(self.counts, start=1)))

    def dominates(self, other):
        return all(map(lambda a, b: a >= b, self.counts, other.counts))


class BSSObjects(Broadcasts):
    def start(self, me, processes):
        return VectorClock.zero(processes)

    def send(self, clock, message):
        return Step(clock.tick(message.sender), copies(message, clock))

    def receive(self, clock, packet):
        return Step(clock.tick(packet.sender), delivered=(packet.message,)) if clock.dominates(packet.control) else None


class BSSSortedPairs(Broadcasts):
    def start(self, me, processes):
        return ()

    def counted(self, state, p):
        clock = dict(state)
        clock[p] = clock.get(p, 0) + 1
        return tuple(sorted(clock.items()))

    def send(self, state, message):
        return Step(self.counted(state, message.sender), copies(message, state))

    def receive(self, state, packet):
        if all(dict(state).get(k, 0) >= t for k, t in packet.control):
            return Step(self.counted(state, packet.sender), (), (packet.message,))


Site = namedtuple("Site", "me sent delivered")


def thawed(matrix):
    return [list(row) for row in matrix]


class RSTLoops(Model):
    def start(self, me, processes):
        return Site(me, tuple(tuple(0 for _ in range(processes)) for _ in range(processes)), (0,) * processes)

    def send(self, state, message):
        sent = thawed(state.sent)
        for d in message.dests:
            sent[state.me - 1][d - 1] += 1
        return Step(state._replace(sent=tuple(map(tuple, sent))), copies(message, state.sent))

    def receive(self, state, packet):
        n, sent, delivered = len(state.sent), thawed(packet.control), list(state.delivered)
        if any(delivered[k] < sent[k][state.me - 1] for k in range(n)):
            return None
        delivered[packet.sender - 1] += 1
        for d in packet.message.dests:
            sent[packet.sender - 1][d - 1] += 1
        for k, d in product(range(n), repeat=2):
            sent[k][d] = max(sent[k][d], state.sent[k][d])
        return Step(Site(state.me, tuple(map(tuple, sent)), tuple(delivered)), (), (packet.message,))


class RSTOneMatrix(Model):
    """Transposed, stamped after the send, and with its own row in the place of the deliveries."""

    def start(self, me, processes):
        return processes * (processes * (0,),)

    def send(self, M, m):
        M = tuple(
            tuple(x + int(d in m.dests and k == m.sender) for k, x in enumerate(row, 1)) for d, row in enumerate(M, 1)
        )
        return Step(M, copies(m, M))

    def receive(self, M, packet):
        sender, me, message, W = packet
        gaps = [w - x for w, x in zip(W[me - 1], M[me - 1], strict=True)]
        if gaps[sender - 1] == 1 and all(gap <= 0 for k, gap in enumerate(gaps, 1) if k != sender):
            return Step(tuple(tuple(map(max, a, b)) for a, b in zip(M, W, strict=True)), (), (message,))


@dataclass(frozen=True)
class Sparse:
    sent: frozenset = field(default_factory=frozenset)
    delivered: frozenset = field(default_factory=frozenset)


class RSTDicts(Model):
    def start(self, me, processes):
        return Sparse()

    @staticmethod
    def counted(pairs, keys):
        table = dict(pairs)
        for key in keys:
            table[key] = table.get(key, 0) + 1
        return frozenset(table.items())

    def send(self, state, m):
        return Step(
            replace(state, sent=self.counted(state.sent, {(m.sender, d) for d in m.dests})), copies(m, state.sent)
        )

    def receive(self, state, packet):
        m, delivered = packet.message, dict(state.delivered)
        if any(d == packet.to and delivered.get(k, 0) < count for (k, d), count in packet.control):
            return None
        a, b = dict(state.sent), dict(self.counted(packet.control, {(m.sender, d) for d in m.dests}))
        sent = {key: max(a.get(key, 0), b.get(key, 0)) for key in a.keys() | b.keys()}
        return Step(Sparse(frozenset(sent.items()), self.counted(state.delivered, [m.sender])), (), (m,))


class Peer(NamedTuple):
    delivered: int
    sent: tuple


class RSTPeers(Model):
    """One record for each peer."""

    def start(self, me, processes):
        return (Peer(0, (0,) * processes),) * processes

    def bumped(self, peers, m):
        def bump(peer):
            return peer._replace(sent=tuple(x + 1 if d + 1 in m.dests else x for d, x in enumerate(peer.sent)))

        return peers[: m.sender - 1] + (bump(peers[m.sender - 1]),) + peers[m.sender :]  # noqa: RUF005

    def send(self, peers, m):
        return Step(self.bumped(peers, m), copies(m, peers))

    def receive(self, peers, packet):
        ready = True
        for mine, theirs in zip(peers, packet.control, strict=True):
            ready &= mine.delivered >= theirs.sent[packet.to - 1]
        merged = []
        for k, theirs in enumerate(self.bumped(packet.control, packet.message)):
            merged.append(
                Peer(peers[k].delivered + (k + 1 == packet.sender), tuple(map(max, peers[k].sent, theirs.sent)))
            )
        return Step(tuple(merged), (), (packet.message,)) if ready else None


def joined(a, b):
    return tuple(x if x > y else y for x, y in zip(a, b, strict=True))


class SESMatrix(Model):
    """For each destination, the vector time of the latest messages to it; zeros where there is none."""

    def start(self, me, processes):
        zero = (0,) * processes
        return zero, (zero,) * processes

    def noted(self, table, dests, time):
        return tuple(time if d in dests else old for d, old in enumerate(table, 1))

    def merged(self, a, b):
        return tuple(map(joined, a, b))

    def awaited(self, table, me):
        return table[me - 1]

    def send(self, state, m):
        time = tuple(t + (k == m.sender) for k, t in enumerate(state[0], 1))
        return Step((time, self.noted(state[1], m.dests, time)), copies(m, (time, state[1])))

    def receive(self, state, packet):
        (time, table), (stamp, theirs) = state, packet.control
        if (awaited := self.awaited(theirs, packet.to)) is not None and joined(awaited, time) != time:
            return None
        table = self.merged(table, self.noted(theirs, packet.message.dests, stamp))
        return Step((joined(time, stamp), table), (), (packet.message,))


class SESTransposed(SESMatrix):
    def noted(self, table, dests, time):
        return tuple(zip(*super().noted(zip(*table, strict=True), dests, time), strict=True))

    def awaited(self, table, me):
        return [row[me - 1] for row in table]


class SESNone(SESMatrix):
    def start(self, me, processes):
        return (0,) * processes, (None,) * processes

    def merged(self, a, b):
        return tuple(y if x is None else x if y is None else joined(x, y) for x, y in zip(a, b, strict=True))


class SESDict(SESMatrix):
    def start(self, me, processes):
        return (0,) * processes, frozenset()

    def noted(self, table, dests, time):
        return frozenset({**dict(table), **dict.fromkeys(dests, time)}.items())

    def merged(self, a, b):
        table = dict(a)
        for d, time in b:
            table[d] = joined(table[d], time) if d in table else time
        return frozenset(table.items())

    def awaited(self, table, me):
        return dict(table).get(me)
