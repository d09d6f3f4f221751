"""Inputs for the prover's tests: algorithms that store sets of entries (such as Kim-Kim and KS), in several styles."""

from dataclasses import dataclass
from itertools import chain
from typing import NamedTuple

from precede.models import Model, Packet, Step
from provable_counters import Broadcasts, copies


class LeavesIds(Broadcasts):
    """A copy names the direct predecessors of its message, as in Kim-Kim, Psync and KS for broadcasts."""

    def start(self, me, processes):
        return frozenset(), frozenset()

    def name(self, message):
        return message.sender, message.number

    def send(self, state, message):
        seen, leaves = state
        return Step((seen.union([self.name(message)]), frozenset([self.name(message)])), copies(message, leaves))

    def receive(self, state, packet):
        seen, leaves = map(set, state)
        if seen.issuperset(packet.control):
            seen.add(self.name(packet.message))
            leaves.difference_update(packet.control)
            leaves.add(self.name(packet.message))
            return Step((frozenset(seen), frozenset(leaves)), delivered=(packet.message,))


@dataclass(frozen=True, order=True)
class Dot:
    counter: int
    origin: int


class LeavesDots(LeavesIds):
    def name(self, message):
        return Dot(counter=message.number, origin=message.sender)


class LeavesVector(Broadcasts):
    def start(self, me, processes):
        return (0,) * processes, (0,) * processes

    def after(self, seen, leaves, m):
        seen, leaves = list(seen), list(leaves)
        seen[m.sender - 1] = leaves[m.sender - 1] = m.number
        return tuple(seen), tuple(leaves)

    def send(self, state, m):
        return Step(self.after(state[0], [0] * len(state[0]), m), copies(m, state[1]))

    def receive(self, state, packet):
        seen, leaves = state
        if all(a <= b for a, b in zip(packet.control, seen, strict=True)):
            left = [0 if mine == named else mine for mine, named in zip(leaves, packet.control, strict=True)]
            return Step(self.after(seen, left, packet.message), (), (packet.message,))


class LeavesSenders(Broadcasts):
    def start(self, me, processes):
        return (0,) * processes, frozenset()

    def counted(self, seen, m):
        return tuple(m.number if k == m.sender else t for k, t in enumerate(seen, 1))

    def send(self, state, m):
        seen, fresh = state
        return Step(
            (self.counted(seen, m), frozenset({m.sender})), copies(m, frozenset((k, seen[k - 1]) for k in fresh))
        )

    def receive(self, state, packet):
        seen, fresh = state
        if not any(filter(lambda pair: pair[1] > seen[pair[0] - 1], packet.control)):
            fresh = frozenset(k for k in fresh if (k, seen[k - 1]) not in packet.control) | {packet.sender}
            return Step((self.counted(seen, packet.message), fresh), (), (packet.message,))


class PastMessages(Model):
    """A copy carries its whole causal past, as in the oracle."""

    def start(self, me, processes):
        return frozenset()

    def send(self, past, message):
        return Step(past | {message}, copies(message, past))

    def receive(self, past, packet):
        if all(m in past for m in packet.control if packet.to in m.dests):
            return Step(frozenset(chain(past, packet.control, [packet.message])), (), (packet.message,))


class PastByDestination(Model):
    def start(self, me, processes):
        return tuple(frozenset() for _ in range(processes))

    def noted(self, past, m):
        return tuple(ids | {m[:2]} if d in m.dests else ids for d, ids in enumerate(past, 1))

    def send(self, past, m):
        return Step(self.noted(past, m), copies(m, past))

    def receive(self, past, packet):
        if len(packet.control[packet.to - 1] - past[packet.to - 1]) == 0:
            return Step(self.noted(map(frozenset.union, past, packet.control), packet.message), (), (packet.message,))


class Owed(NamedTuple):
    to: int
    sender: int
    number: int


class RequiredTriples(Model):
    """Only required facts are kept, as in KS, PRS and Jang; a vector clock tells a dropped fact from a new one."""

    def start(self, me, processes):
        return (0,) * processes, frozenset()

    def sent(self, state, m):
        clock, log = state
        log = {x for x in log if x.to not in m.dests} | {Owed(d, m.sender, m.number) for d in m.dests}
        return (*clock[: m.sender - 1], m.number, *clock[m.sender :]), frozenset(log)

    def send(self, state, m):
        return Step(self.sent(state, m), copies(m, state))

    def receive(self, state, packet):
        (clock, log), (stamp, theirs) = state, self.sent(packet.control, packet.message)
        if any(x.to == packet.to and x.number > clock[x.sender - 1] for x in packet.control[1]):
            return None
        new = {x for x in log ^ theirs if x.number > min(clock[x.sender - 1], stamp[x.sender - 1])}
        log = frozenset(x for x in log & theirs | new if x.to != packet.to)
        return Step((tuple(map(max, clock, stamp)), log), (), (packet.message,))


class Entry(NamedTuple):
    source: int
    clock: int
    dests: frozenset


def purged(log):
    return frozenset(e for e in log if e.dests or not any(x.source == e.source and x.clock > e.clock for x in log))


class KSRecords(Model):
    def start(self, me, processes):
        return (0,) * processes, frozenset()

    def send(self, state, m):
        received, log = state
        packets = []
        for d in m.dests:
            packets.append(Packet(m.sender, d, m, purged([e._replace(dests=e.dests - (m.dests - {d})) for e in log])))
        log = [e._replace(dests=e.dests - m.dests) for e in log]
        return Step((received, purged([*log, Entry(*m)])), tuple(packets))

    def receive(self, state, packet):
        received, log = list(state[0]), state[1]
        for e in packet.control:
            if packet.to in e.dests and received[e.source - 1] < e.clock:
                return None
        received[packet.sender - 1] = packet.message.number
        theirs = {e._replace(dests=e.dests - {packet.to}) for e in packet.control | {Entry(*packet.message)}}
        merged = {a._replace(dests=a.dests & b.dests) for a in log for b in theirs if a[:2] == b[:2]}
        for one, other in ((log, theirs), (theirs, log)):
            merged |= {e for e in one if all(x.clock < e.clock for x in other if x.source == e.source)}
        return Step((tuple(received), purged(merged)), (), (packet.message,))
