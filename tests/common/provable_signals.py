"""Inputs for the prover's tests: algorithms whose signals (control messages) carry ordering constraints or a token."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models import Model, Packet, Signal, Step


def put(vector, p, item):
    return tuple(item if q == p else x for q, x in enumerate(vector, 1))


class Needs(NamedTuple):
    """needs[d - 1][k - 1]: d must first take so many packets of k. That is the matrix of SA, transposed."""

    me: int
    needs: tuple
    got: tuple


def only_next(row, k):
    return tuple(x + 1 if q == k else 0 for q, x in enumerate(row, 1))


def crowded(needs, me):
    return [d for d, row in enumerate(needs, 1) if d != me and any(x > 0 for k, x in enumerate(row, 1) if k != me)]


class Flushing(Model):
    """Hands the constraints on a process to that process in a signal. The subclasses say when."""

    direct = False

    def start(self, me, processes):
        return Needs(me, ((0,) * processes,) * processes, (0,) * processes)

    def counted(self, needs, message):
        return tuple(only_next(row, message.sender) if d in message.dests else row for d, row in enumerate(needs, 1))

    def send(self, state, message):
        copies = tuple(Packet(state.me, d, message, state.needs) for d in message.dests)
        return Step(state._replace(needs=self.counted(state.needs, message)), copies)

    def taken(self, state, sender, row):
        if any(x > y for x, y in zip(row, state.got, strict=True)):
            return None
        return state._replace(got=put(state.got, sender, state.got[sender - 1] + 1))

    def receive(self, state, packet):
        state = self.taken(state, packet.sender, packet.control[state.me - 1])
        if state is None:
            return None
        theirs = self.counted(packet.control, packet.message)
        needs = tuple(tuple(map(max, a, b)) for a, b in zip(state.needs, theirs, strict=True))
        state, signals = self.flushed(state._replace(needs=needs))
        return Step(state, signals, (packet.message,))

    def signal(self, state, signal):
        state = self.taken(state, signal.sender, signal.control[1])
        return None if state is None else Step(state)

    def flush(self, state, d):
        me, needs, got = state
        return Needs(me, put(needs, d, only_next(needs[d - 1], me)), got), Signal(me, d, ("flush", needs[d - 1]))

    def flushed(self, state):
        return state, ()


class AtLeisure(Flushing):
    def internal(self, state):
        for d in crowded(state.needs, state.me):
            after, signal = self.flush(state, d)
            yield Step(after, (signal,))


class AllAtOnce(Flushing):
    def flushed(self, state):
        me, needs, got = state
        full = crowded(needs, me)
        after = tuple(only_next(row, me) if d in full else row for d, row in enumerate(needs, 1))
        return Needs(me, after, got), tuple(Signal(me, d, ("flush", needs[d - 1])) for d in full)


class Recursive(Flushing):
    def flushed(self, state):
        full = crowded(state.needs, state.me)
        if not full:
            return state, ()
        state, first = self.flush(state, full[0])
        state, others = self.flushed(state)
        return state, (first, *others)


class Looping(Flushing):
    def flushed(self, state):
        signals = []
        while full := crowded(state.needs, state.me):
            state, signal = self.flush(state, full[-1])
            signals.append(signal)
        return state, tuple(signals)


class Desk(NamedTuple):
    me: int
    mode: str
    issued: tuple
    served: int


class Tickets(Model):
    """A token on a ring counts the messages to each process, and each copy carries its ticket."""

    direct = False

    def start(self, me, processes):
        return Desk(me, "open" if me == 1 else "closed", (0,) * processes, 0)

    def send(self, state, message):
        if state.mode != "open":
            return None
        issued = tuple(x + (d in message.dests) for d, x in enumerate(state.issued, 1))
        return Step(
            state._replace(issued=issued), tuple(Packet(state.me, d, message, issued[d - 1]) for d in message.dests)
        )

    def receive(self, state, packet):
        if packet.control == state.served + 1:
            return Step(state._replace(served=packet.control), (), (packet.message,))
        return None

    def internal(self, state):
        if state.mode == "open":
            n = len(state.issued)
            token = Signal(state.me, state.me % n + 1, ("token", state.issued))
            yield Step(state._replace(mode="closed", issued=(0,) * n), (token,))

    def signal(self, state, signal):
        return Step(state._replace(mode="open", issued=signal.control[1]))


class Speaker(NamedTuple):
    me: int
    n: int
    has_floor: bool
    heard: int


class Floor(Model):
    """Broadcasts have consecutive numbers. The token leaves with each, and waits until its receiver has them all."""

    direct = False
    load = "broadcast"

    def start(self, me, processes):
        return Speaker(me, processes, me == processes, 0)

    def send(self, state, message):
        me, n, has_floor, heard = state
        copies = tuple(Packet(me, d, message, heard) for d in message.dests)
        return [
            Step(Speaker(me, n, False, heard + 1), (Signal(me, d, heard + 1), *copies))
            for d in message.dests
            if has_floor
        ]

    def receive(self, state, packet):
        return (
            Step(state._replace(heard=state.heard + 1), (), (packet.message,))
            if packet.control == state.heard
            else None
        )

    def signal(self, state, signal):
        return Step(state._replace(has_floor=True)) if signal.control == state.heard else None


class Ledger(Model):
    """The token has the number of broadcasts of each process; a process without the token has None."""

    direct = False
    load = "broadcast"

    def start(self, me, processes):
        return me, (0,) * processes if me == 1 else None, (0,) * processes

    def send(self, state, message):
        me, ledger, got = state
        if ledger is not None:
            copies = tuple(Packet(me, d, message, ledger) for d in message.dests)
            return Step((me, put(ledger, me, message.number), put(got, me, message.number)), copies)
        return None

    def receive(self, state, packet):
        me, ledger, got = state
        if all(x <= y for x, y in zip(packet.control, got, strict=True)):
            return Step((me, ledger, put(got, packet.sender, packet.message.number)), (), (packet.message,))
        return None

    def internal(self, state):
        me, ledger, got = state
        if ledger is not None:
            for d in range(1, len(got) + 1):
                if d != me:
                    yield Step((me, None, got), (Signal(me, d, ledger),))

    def signal(self, state, signal):
        return Step((state[0], signal.control, state[2]))


@dataclass(frozen=True)
class Station:
    me: int
    token: bool
    last: tuple
    done: frozenset


class Named(Model):
    """A copy names the message to its receiver before it. The receiver keeps the set of those it has delivered."""

    direct = False

    def start(self, me, n):
        return Station(me, me == 1, ((0, 0),) * n, frozenset())

    def send(self, state, message):
        if state.token:
            last = tuple((state.me, message.number) if d in message.dests else x for d, x in enumerate(state.last, 1))
            return Step(
                replace(state, last=last), tuple(Packet(state.me, d, message, state.last[d - 1]) for d in message.dests)
            )
        return None

    def receive(self, state, packet):
        if packet.control == (0, 0) or packet.control in state.done:
            return Step(
                replace(state, done=state.done | {(packet.sender, packet.message.number)}), (), (packet.message,)
            )
        return None

    def internal(self, state):
        if state.token:
            yield Step(replace(state, token=False), (Signal(state.me, state.me % len(state.last) + 1, state.last),))

    def signal(self, state, signal):
        return Step(replace(state, token=True, last=signal.control))


class Previous(Named):
    """The receiver keeps only the latest one."""

    def start(self, me, n):
        return Station(me, me == 1, ((0, 0),) * n, (0, 0))

    def receive(self, state, packet):
        if packet.control == state.done:
            return Step(replace(state, done=(packet.sender, packet.message.number)), (), (packet.message,))
        return None
