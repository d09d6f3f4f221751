"""Inputs for the prover's tests: algorithms for orders weaker than causal order, and variants with late bugs.

Under semantic order, a message waits only for the messages on which its send is declared to depend.
"""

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


class Log(NamedTuple):
    clock: tuple
    facts: frozenset

    def joined(self, other, me, got):
        ours = {x for x in self.facts if x in other.facts or x[1] > other.clock[x[0] - 1]}
        both = ours | {(k, t, d) for k, t, d in other.facts if t > self.clock[k - 1]}
        left = frozenset((k, t, d) for k, t, d in both if d != me or t > got[k - 1])
        return Log(tuple(map(max, self.clock, other.clock)), left)


class Triples(Semantic):
    """As `gk-ks`, but a log is a vector clock and a set of (sender, number, destination)."""

    def start(self, me, processes):
        empty = Log((0,) * processes, frozenset())
        return Tables(0, 0, empty.clock, empty, empty)

    def send(self, state, message):
        (i, number, dests), (clock, facts) = message, state.total
        for p in range(state.events + 1):
            mark, wait = (state.events + 1, state.total) if p > state.mark else (state.mark, state.wait)
            covered = {(k, t, d) for k, t, d in facts if d in dests and (k == i or t <= wait.clock[k - 1])}
            total = Log((*clock[: i - 1], number, *clock[i:]), facts - covered | {(i, number, d) for d in dests})
            yield Step(Tables(state.events + 1, mark, state.got, wait, total), copies(message, (wait, total)), (), p)

    def receive(self, state, packet):
        (i, j, message, (wait, total)), got = packet, state.got
        if all(t <= got[k - 1] for k, t, d in wait.facts if d == j):
            got = (*got[: i - 1], message.number, *got[i:])
            logs = state.wait.joined(wait, j, got), state.total.joined(total, j, got)
            yield Step(Tables(state.events + 1, state.mark, got, *logs), (), (message,), 0)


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


class Rows(Model):
    """Chains of two with counts: a copy carries its sender's matrix, and the receiver keeps only the sender's row."""

    claims = ("Delivery",)

    def start(self, me, processes):
        return ((0,) * processes,) * processes

    def counted(self, state, message, row):
        row = tuple(x + (d in message.dests) for d, x in enumerate(row, 1))
        return tuple(row if k == message.sender else old for k, old in enumerate(state, 1))

    def send(self, state, message):
        return Step(self.counted(state, message, state[message.sender - 1]), copies(message, state))

    def receive(self, state, packet):
        i, j, message, M = packet
        if all(theirs[j - 1] <= ours[j - 1] for theirs, ours in zip(M, state, strict=True)):
            return Step(self.counted(state, message, M[i - 1]), delivered=(message,))


class Numbered(Model):
    """Only the order of each channel, by sequence numbers."""

    claims = ("Delivery",)

    def start(self, me, processes):
        return (0,) * processes, (0,) * processes

    def send(self, state, message):
        sent = tuple(x + (d in message.dests) for d, x in enumerate(state[0], 1))
        return Step((sent, state[1]), tuple(Packet(message.sender, d, message, sent[d - 1]) for d in message.dests))

    def receive(self, state, packet):
        (sent, got), i = state, packet.sender
        if packet.control == got[i - 1] + 1:
            return Step((sent, (*got[: i - 1], packet.control, *got[i:])), delivered=(packet.message,))


def in_fifo_order(process, past):
    here = past.delivered_at(process)
    return all((k, u) in here for k, t in here for q, u in past.to(process) if q == k and u < t)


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
