"""Inputs for the prover's tests: KS, Jang's algorithm, PRS and whole causal pasts, in further coding styles."""

from functools import reduce
from operator import itemgetter

from precede.models import Model, Packet, Step
from provable_counters import copies


def put(V, k, x):
    return (*V[: k - 1], x, *V[k:])


class KSLoops(Model):
    """The loops of the paper, on a dict."""

    def start(self, me, n):
        return (0,) * n, self.frozen({}, n)

    def frozen(self, log, n):
        return frozenset(log.items())

    def thawed(self, stored):
        return dict(stored)

    def purged(self, log):
        kept = {}
        for (s, t), dests in log.items():
            if len(dests) > 0 or t == max(u for r, u in log if r == s):
                kept[s, t] = dests
        return kept

    def control(self, log, m, d, n):
        return self.frozen(self.purged({key: dests - (m.dests - {d}) for key, dests in log.items()}), n)

    def send(self, state, m):
        n, log = len(state[0]), self.thawed(state[1])
        packets = [Packet(m.sender, d, m, self.control(log, m, d, n)) for d in m.dests]
        log = {key: log[key] - m.dests for key in log}
        log[m.sender, m.number] = m.dests
        return Step((state[0], self.frozen(self.purged(log), n)), tuple(packets))

    def opened(self, packet):
        theirs = self.thawed(packet.control)
        return {key for key, dests in theirs.items() if packet.to in dests}, theirs

    def receive(self, state, packet):
        (awaited, theirs), log, m = self.opened(packet), self.thawed(state[1]), packet.message
        if sum(state[0][s - 1] < t for s, t in awaited) > 0:
            return None
        theirs, merged = {**theirs, m[:2]: m.dests}, {}
        for (s, t), dests in theirs.items():
            if (s, t) in log:
                merged[s, t] = dests & log[s, t]
            elif not any(r == s and u > t for r, u in log):
                merged[s, t] = dests - {packet.to}
        for (s, t), dests in log.items():
            if not any(r == s and u >= t for r, u in theirs):
                merged[s, t] = dests
        return Step((put(state[0], m.sender, m.number), self.frozen(self.purged(merged), len(state[0]))), (), (m,))


class KSBySender(KSLoops):
    def frozen(self, log, n):
        return tuple(frozenset((t, D) for (s, t), D in log.items() if s == k) for k in range(1, n + 1))

    def thawed(self, stored):
        return {(s, t): D for s, entries in enumerate(stored, 1) for t, D in entries}


class KSSorted(KSLoops):
    def frozen(self, log, n):
        return tuple(sorted(((s, t, tuple(sorted(D))) for (s, t), D in log.items()), key=itemgetter(0, 1)))

    def thawed(self, stored):
        return {(s, t): frozenset(D) for s, t, D in stored}


class KSFlags(KSLoops):
    def frozen(self, log, n):
        return frozenset((key, tuple(d + 1 in D for d in range(n))) for key, D in log.items())

    def thawed(self, stored):
        return {key: frozenset(d for d, flag in enumerate(flags, 1) if flag) for key, flags in stored}


class JangLoops(KSLoops):
    """What the receiver waits for travels apart from the log."""

    def control(self, log, m, d, n):
        rest = self.purged({key: dests - m.dests for key, dests in log.items()})
        return frozenset(key for key in log if d in log[key]), self.frozen(rest, n)

    def opened(self, packet):
        return packet.control[0], self.thawed(packet.control[1])


class JangBySender(JangLoops, KSBySender):
    pass


class JangSorted(JangLoops, KSSorted):
    pass


class JangFlags(JangLoops, KSFlags):
    pass


class BarrierMatrix(Model):
    """The causal barriers of PRS: a message to d replaces all that d had to wait for."""

    def start(self, me, n):
        return (0,) * n, self.empty(n)

    def empty(self, n):
        return ((0,) * n,) * n

    def noted(self, barrier, m):
        only = put((0,) * len(barrier), m.sender, m.number)
        return tuple(only if d in m.dests else row for d, row in enumerate(barrier, 1))

    def awaited(self, barrier, d):
        return enumerate(barrier[d - 1], 1)

    def united(self, one, other):
        return tuple(tuple(map(max, a, b)) for a, b in zip(one, other, strict=True))

    def send(self, state, m):
        return Step((state[0], self.noted(state[1], m)), copies(m, state[1]))

    def receive(self, state, packet):
        m = packet.message
        if all(t <= state[0][k - 1] for k, t in self.awaited(packet.control, packet.to)):
            barrier = self.united(state[1], self.noted(packet.control, m))
            return Step((put(state[0], m.sender, m.number), barrier), (), (m,))


class BarrierTriples(BarrierMatrix):
    def empty(self, n):
        return frozenset()

    def noted(self, barrier, m):
        return frozenset([x for x in barrier if x[0] not in m.dests] + [(d, m.sender, m.number) for d in m.dests])

    def awaited(self, barrier, d):
        return [x[1:] for x in barrier if x[0] == d]

    def united(self, one, other):
        return one | other


class BarrierLatest(BarrierTriples):
    def united(self, one, other):
        latest = {}
        for d, k, t in one | other:
            latest[d, k] = max(latest.get((d, k), 0), t)
        return frozenset((*key, t) for key, t in latest.items())


class BarrierGrouped(BarrierTriples):
    def noted(self, barrier, m):
        return frozenset({**dict(barrier), **dict.fromkeys(m.dests, frozenset([m[:2]]))}.items())

    def awaited(self, barrier, d):
        return dict(barrier).get(d, frozenset())

    def united(self, one, other):
        found = {}
        for barrier in (one, other):
            for d, ids in barrier:
                found.setdefault(d, set()).update(ids)
        return frozenset((d, frozenset(ids)) for d, ids in found.items())


class PastAppended(Model):
    """A copy carries its whole causal past, as in the oracle."""

    def start(self, me, n):
        return ()

    def send(self, past, m):
        return Step((*past, m), copies(m, past))

    def receive(self, past, packet):
        new = [m for m in packet.control if m not in past]
        for m in new:
            if packet.to in m.dests:
                break
        else:
            return Step((*past, *new, packet.message), (), (packet.message,))


class PastReduced(Model):
    def start(self, me, n):
        return frozenset()

    def noted(self, past, m):
        return reduce(lambda so_far, d: so_far | {(d, m.sender, m.number)}, m.dests, past)

    def send(self, past, m):
        return Step(self.noted(past, m), copies(m, past))

    def receive(self, past, packet):
        match packet:
            case Packet(to=j, message=m, control=theirs) if len({x for x in theirs - past if x[0] == j}) == 0:
                return Step(self.noted(past | theirs, m), (), (m,))
