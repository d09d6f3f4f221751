"""Algorithms for semantic order, written afresh: four forms of barriers, two exact ones, and bugs of long runs."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models import Model, Packet, Step
from precede.models.chains_two import ChainsTwo
from precede.models.gk import GK
from precede.models.gk_ks import GKKS


class Semantic(Model):
    semantic = True
    channel = "fifo"


def copies(message, control):
    return tuple(Packet(message.sender, d, message, control) for d in message.dests)


def greater(A, B):
    return tuple(tuple(max(x, y) for x, y in zip(a, b, strict=True)) for a, b in zip(A, B, strict=True))


class Tables(NamedTuple):
    events: int
    mark: int
    got: tuple
    wait: tuple
    total: tuple


class Transposed(Semantic):
    """Matrices [destination][sender]; the second counts the whole past, and `mark` is the first event after MCV."""

    def start(self, me, processes):
        zeros = (0,) * processes
        return Tables(0, 1, zeros, (zeros,) * processes, (zeros,) * processes)

    def send(self, state, message):
        total = tuple(
            tuple(x + (k == message.sender and d in message.dests) for k, x in enumerate(row, 1))
            for d, row in enumerate(state.total, 1)
        )
        for p in range(state.events + 1):
            mark, wait = (state.mark, state.wait) if p < state.mark else (state.events + 2, state.total)
            yield Step(Tables(state.events + 1, mark, state.got, wait, total), copies(message, (wait, total)), (), p)

    def receive(self, state, packet):
        wait, total = packet.control
        if any(x > y for x, y in zip(wait[packet.to - 1], state.got, strict=True)):
            return None
        got = tuple(x + 1 if k == packet.sender else x for k, x in enumerate(state.got, 1))
        after = Tables(state.events + 1, state.mark, got, greater(state.wait, wait), greater(state.total, total))
        return Step(after, delivered=(packet.message,), depends_on=0)


class Loops(Semantic):
    """Lists that loops change, with the numbers of the latest messages in place of counts."""

    def start(self, me, processes):
        zeros = (0,) * processes
        return Tables(0, 0, zeros, (zeros,) * processes, (zeros,) * processes)

    def send(self, state, message):
        rows = [list(row) for row in state.total]
        for d in message.dests:
            rows[message.sender - 1][d - 1] = message.number
        steps = []
        for p in range(state.events + 1):
            after = state._replace(events=state.events + 1, total=tuple(map(tuple, rows)))
            if p > state.mark:
                after = after._replace(mark=after.events, wait=state.total)
            steps.append(Step(after, copies(message, (after.wait, after.total)), depends_on=p))
        return steps

    def receive(self, state, packet):
        got = list(state.got)
        for k in range(len(got)):
            if packet.control[0][k][packet.to - 1] > got[k]:
                return []
        got[packet.sender - 1] = packet.message.number
        wait, total = greater(state.wait, packet.control[0]), greater(state.total, packet.control[1])
        after = Tables(state.events + 1, state.mark, tuple(got), wait, total)
        return [Step(after, (), (packet.message,), p) for p in range(after.events)]


@dataclass(frozen=True)
class Known:
    events: int = 0
    mark: int = 0
    got: frozenset = frozenset()
    old: frozenset = frozenset()
    new: frozenset = frozenset()


class Sets(Semantic):
    """Sets of (sender, number, destination); the two kinds of sends are two lists."""

    def start(self, me, processes):
        return Known()

    def send(self, state, message):
        moved = replace(state, mark=state.events + 1, old=state.old | state.new, new=frozenset())
        early = [self.sent(state, message, p) for p in range(state.mark + 1)]
        return early + [self.sent(moved, message, p) for p in range(state.mark + 1, state.events + 1)]

    def sent(self, state, message, p):
        new = state.new | {(message.sender, message.number, d) for d in message.dests}
        return Step(replace(state, events=state.events + 1, new=new), copies(message, (state.old, new)), depends_on=p)

    def receive(self, state, packet):
        old, new = packet.control
        if not {(k, t) for k, t, d in old if d == packet.to} <= state.got:
            return None
        got, old = state.got | {(packet.sender, packet.message.number)}, old | state.old
        return Step(Known(state.events + 1, state.mark, got, old, (state.new | new) - old), (), (packet.message,), 0)


class Recent(Transposed):
    """`mark` counts the events since MCV, and the test is a truth value that a helper gets."""

    def start(self, me, processes):
        return super().start(me, processes)._replace(mark=0)

    def send(self, state, message):
        return tuple(self.emit(state, message, p, state.events - p < state.mark) for p in range(state.events + 1))

    def emit(self, state, message, p, is_recent):
        i, wait = message.sender, state.total if is_recent else state.wait
        total = tuple(
            (*row[: i - 1], row[i - 1] + 1, *row[i:]) if d in message.dests else row
            for d, row in enumerate(state.total, 1)
        )
        after = Tables(state.events + 1, 0 if is_recent else state.mark + 1, state.got, wait, total)
        return Step(after, copies(message, (wait, total)), depends_on=p)

    def receive(self, state, packet):
        return super().receive(state._replace(mark=state.mark + 1), packet)


class Exact(NamedTuple):
    events: int
    got: object
    behind: frozenset


class Dependencies(Semantic):
    """No barriers and no FIFO channels: each event remembers the copies on which it depends."""

    channel = "unordered"
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay")

    def start(self, me, processes):
        return Exact(0, frozenset(), frozenset())

    def after(self, state, message, needed):
        facts = needed | {(message.sender, message.number, d) for d in message.dests}
        return Exact(state.events + 1, state.got, state.behind | {(state.events + 1, fact) for fact in facts})

    def send(self, state, message):
        for p in range(state.events + 1):
            needed = frozenset(fact for event, fact in state.behind if event == p)
            yield Step(self.after(state, message, needed), copies(message, needed), depends_on=p)

    def receive(self, state, packet):
        if any(d == packet.to and (k, t) not in state.got for k, t, d in packet.control):
            return None
        state = state._replace(got=state.got | {(packet.sender, packet.message.number)})
        return Step(self.after(state, packet.message, packet.control), (), (packet.message,), 0)


class Matrices(Semantic):
    """Each event has a matrix of the latest messages on which it depends."""

    channel = "fifo-delivery"

    def start(self, me, processes):
        zeros = (0,) * processes
        return Exact(0, zeros, frozenset({(0, (zeros,) * processes)}))

    def after(self, state, message, M):
        i, t, dests = message
        row = tuple(t if d in dests else x for d, x in enumerate(M[i - 1], 1))
        return Exact(state.events + 1, state.got, state.behind | {(state.events + 1, (*M[: i - 1], row, *M[i:]))})

    def send(self, state, message):
        return [Step(self.after(state, message, M), copies(message, M), (), p) for p, M in sorted(state.behind)]

    def receive(self, state, packet):
        if any(row[packet.to - 1] > t for row, t in zip(packet.control, state.got, strict=True)):
            return None
        got = tuple(packet.message.number if k == packet.sender else t for k, t in enumerate(state.got, 1))
        return Step(self.after(state._replace(got=got), packet.message, packet.control), (), (packet.message,), 0)


class Forgetting(GK):
    """A dependency that is more than 1,000 events old is overlooked."""

    def should_semantically_precede(self, state, p):
        return super().should_semantically_precede(state, p) and state.ECV[state.i - 1] - p < 1000


class Overtaking(GK):
    """Message 1,000 waits for its whole past, so the next one can overtake it and is counted in its place."""

    def deliverable(self, packet, DELIV, PREV):
        j, (SP, SC, *_) = packet.to - 1, packet.control
        more = packet.message.number == 1000
        return all(a[j] + (b[j] if more else 0) <= x for a, b, x in zip(SP, SC, DELIV, strict=True))


class Clairvoyant(GK):
    """After 1,000 events a send may depend on itself."""

    def dependencies(self, state):
        last = state.ECV[state.i - 1]
        return range(last + 1 + (last > 1000))


class Drowsy(GKKS):
    """After 1,000 messages PREV stays as it is."""

    def emission(self, state, message, depends_after_MCV):
        return super().emission(state, message, depends_after_MCV and message.number < 1000)


class Wrapping(ChainsTwo):
    """Message numbers are stored in a byte."""

    def send(self, state, message):
        return super().send(state._replace(latest=tuple(tuple(t % 256 for t in row) for row in state.latest)), message)
