"""Inputs for the prover's tests: one matrix-clock algorithm in six styles, and variants that fail only in large
runs."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models import Model, Packet, Step


def replaced(items, place, item):
    return (*items[: place - 1], item, *items[place:])


def copies(message, control):
    return tuple(Packet(message.sender, d, message, control) for d in sorted(message.dests))


class Local(NamedTuple):
    LAST: tuple
    DELIV: tuple


class Slices(Model):
    def start(self, me, processes):
        return Local(((0,) * processes,) * processes, (0,) * processes)

    def noted(self, LAST, message):
        k, number, dests = message
        return replaced(LAST, k, tuple(number if d in dests else t for d, t in enumerate(LAST[k - 1], 1)))

    def waits(self, state, packet):
        return any(row[packet.to - 1] > t for row, t in zip(packet.control, state.DELIV, strict=True))

    def send(self, state, message):
        return Step(state._replace(LAST=self.noted(state.LAST, message)), copies(message, state.LAST))

    def receive(self, state, packet):
        if self.waits(state, packet):
            return None
        LAST = tuple(tuple(map(max, *rows)) for rows in zip(state.LAST, packet.control, strict=True))
        DELIV = replaced(state.DELIV, packet.sender, packet.message.number)
        return Step(Local(self.noted(LAST, packet.message), DELIV), delivered=(packet.message,))


class Transposed(Slices):
    def noted(self, LAST, m):
        n = len(LAST)
        return tuple(
            tuple(m.number if k + 1 == m.sender and d + 1 in m.dests else LAST[d][k] for k in range(n))
            for d in range(n)
        )

    def waits(self, state, packet):
        return not all(packet.control[packet.to - 1][k] <= t for k, t in enumerate(state.DELIV))


class Loops(Slices):
    def receive(self, state, packet):
        last, done = [list(row) for row in state.LAST], list(state.DELIV)
        for k in range(len(done)):
            if packet.control[k][packet.to - 1] > done[k]:
                return None
        for k in range(len(done)):
            for d in range(len(done)):
                if packet.control[k][d] > last[k][d]:
                    last[k][d] = packet.control[k][d]
        for d in packet.message.dests:
            last[packet.sender - 1][d - 1] = packet.message.number
        done[packet.sender - 1] = packet.message.number
        return Step(Local(tuple(map(tuple, last)), tuple(done)), (), (packet.message,))


@dataclass(frozen=True)
class Tables:
    last: frozenset = frozenset()
    done: frozenset = frozenset()


class Dicts(Model):
    def start(self, me, processes):
        return Tables()

    def send(self, state, message):
        last = {(k, d): t for (k, d), t in state.last}
        for d in message.dests:
            last[message.sender, d] = message.number
        yield Step(replace(state, last=frozenset(last.items())), copies(message, state.last))

    def receive(self, state, packet):
        last, done, m = dict(state.last), dict(state.done), packet.message
        if all(t <= done.get(k, 0) for (k, d), t in packet.control if d == packet.to):
            for key, t in packet.control:
                last[key] = max(t, last.get(key, 0))
            last.update({(m.sender, d): m.number for d in m.dests})
            done[m.sender] = m.number
            yield Step(Tables(frozenset(last.items()), frozenset(done.items())), delivered=(m,))


class Sets(Model):
    def start(self, me, processes):
        return frozenset(), frozenset()

    def noted(self, last, m):
        last |= {(m.sender, m.number, d) for d in m.dests}
        return frozenset((k, t, d) for k, t, d in last if not any((q, e) == (k, d) and u > t for q, u, e in last))

    def send(self, state, message):
        return Step((self.noted(state[0], message), state[1]), copies(message, state[0]))

    def receive(self, state, packet):
        (last, done), m = state, packet.message
        ready = {(k, t) for k, t, d in packet.control if d == packet.to} <= done
        return Step((self.noted(last | packet.control, m), done | {m[:2]}), (), (m,)) if ready else None


class Minimum(Slices):
    def waits(self, state, packet):
        column = list(zip(*packet.control, strict=True))[packet.to - 1]
        return min(b - a for a, b in zip(column, state.DELIV, strict=True)) < 0


class Doubled(Slices):
    """Right, but no template says what its numbers mean."""

    def noted(self, LAST, message):
        return super().noted(LAST, message._replace(number=2 * message.number))

    def waits(self, state, packet):
        return super().waits(state._replace(DELIV=tuple(2 * t for t in state.DELIV)), packet)


def twice(LAST, past):
    latest = [(x, [t for q, t in past.to(d) if q == k]) for k, row in enumerate(LAST, 1) for d, x in enumerate(row, 1)]
    return all(x == 2 * max(numbers, default=0) for x, numbers in latest)


def twice_stored(state, past):
    return twice(state.LAST, past)


def twice_carried(packet, past):
    return twice(packet.control, past)


def small(state):
    return all(t < 2 for t in state.DELIV)


def moderate(state):
    return all(t < 100 for t in state.DELIV)


class Five(Slices):
    def waits(self, state, packet):
        return packet.sender < 5 and super().waits(state, packet)


class Fifty(Slices):
    def waits(self, state, packet):
        return len(state.DELIV) < 50 and super().waits(state, packet)


class Byte(Slices):
    def noted(self, LAST, message):
        return super().noted(LAST, message._replace(number=message.number % 256))


class Crash(Slices):
    def waits(self, state, packet):
        assert packet.message.number < 1000
        return super().waits(state, packet)


class Tired(Slices):
    def waits(self, state, packet):
        return packet.message.number > 1000 or super().waits(state, packet)


class Forgetful(Slices):
    def send(self, state, message):
        step = super().send(state, message)
        return step._replace(packets=tuple(p for p in step.packets if p.to != 40))


class Silent(Slices):
    def send(self, state, message):
        return None


class Hashing(Slices):
    def waits(self, state, packet):
        return hash(state.DELIV) != -1 and super().waits(state, packet)
