"""Computes concrete values for the functions of the weak-order theory from the causal pasts of a real run.

Candidate invariants are evaluated in these finite interpretations. A barrier is an event after which messages wait for
its whole causal past; the messages in that past are "awaited".
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import cache
from typing import Any, NamedTuple

from precede.models import Packet

from ...calls import ModelCalls
from ...history import Past, Sent
from ..lifting.algorithm import CONTROL, DEPENDS_ON, ME, STATE, Algorithm
from ..lifting.concrete import tabulate
from ..lifting.evaluation import Tables, World
from ..lifting.terms import INT, Term
from . import weak_pasts as w
from .samples import counts, numbers_in, world_of
from .weak_pasts import Barriers

Counts = Counter[tuple[int, ...]]
"""A table of numbers. `|` is the maximum of two tables."""


class Point:
    """A process after one of its events under semantic order, or at its start. `origin` is a delivery's send."""

    def __init__(
        self, process: int, before: Point | None = None, sent: Sent | None = None, depends_on: int = 0,
        origin: Point | None = None,
    ) -> None:  # fmt: skip
        self.process, self.before, self.sent, self.depends_on, self.origin = process, before, sent, depends_on, origin
        self.line: tuple[Point, ...] = (*(before.line if before else ()), self)
        """The nodes of this process up to this one, indexed by event number."""
        sources = [x for x in (before and before.line[depends_on], origin) if x]
        self.behind: frozenset[Any] = frozenset([sent.message] if sent else []).union(*(x.behind for x in sources))
        """The messages that this event sends or depends on."""
        self.known: frozenset[Point] = frozenset([self]).union(*(x.known for x in (before, origin) if x))


class Points:
    """The interned event nodes of one model with a fixed number of processes, and the model's step at each."""

    def __init__(self, calls: ModelCalls, algorithm: Algorithm, processes: int) -> None:
        self.calls, self.algorithm, self.processes = calls, algorithm, processes
        self.step, self.holds, self._world = cache(self._step), cache(self._holds), cache(self._world_before)
        self._made: dict[Any, Point] = {}
        self._sends: dict[int, tuple[Sent, Point]] = {}  # by identity: a Sent with events is slow to hash

    def at(self, process: int, past: Past) -> Point:
        """Return the node of a process with this past."""
        point = self._point(process)
        for kind, sent, depends_on in past.events:
            point = self._point(process, point, sent, depends_on, self.of(sent) if sent and kind != "send" else None)
        return point

    def of(self, sent: Sent) -> Point:
        """Return the node just after a send."""
        if id(sent) not in self._sends:
            sender = sent.message.sender
            self._sends[id(sent)] = sent, self._point(sender, self.at(sender, sent.past), sent, sent.depends_on or 0)
        return self._sends[id(sent)][1]

    def _point(
        self, process: int, before: Point | None = None, sent: Sent | None = None, depends_on: int = 0,
        origin: Point | None = None,
    ) -> Point:  # fmt: skip
        if (key := (process, before, sent and sent.message, depends_on, origin)) not in self._made:
            self._made[key] = Point(process, before, sent, depends_on, origin)
        return self._made[key]

    def state(self, point: Point) -> Any:
        """Return the model's state at a node. `depends_on` identifies the alternative that each event took."""
        return self.step(point).state if point.before else self.calls.start(point.process)

    def _step(self, point: Point) -> Any:
        state, p = self.state(point.line[-2]), point.process
        if point.origin:
            steps = self.calls.receive(state, next(x for x in self.step(point.origin).packets if x.to == p))
        else:
            steps = self.calls.send(state, point.sent.message) if point.sent else self.calls.internal(p, state)
        return next(step for step in steps if step.depends_on == point.depends_on)

    def _world_before(self, point: Point) -> World:
        tables = Tables()
        tabulate(self.algorithm.state, self.state(point.line[-2]), STATE, tables)
        numbers = sorted({*range(len(point.line)), *numbers_in(tables)})
        return World(self.processes, numbers, tables, {ME: point.process, DEPENDS_ON: point.depends_on})

    def _holds(self, test: Term, point: Point) -> bool:
        return bool(test.data if test.op == "const" else self._world(point).value(test))

    def sends_of(self, packet: Packet, past: Past) -> list[Sent]:
        """Return the sends after this past that transmit the packet: one for each dependency that yields it."""
        if not self.algorithm.semantic:
            return [Sent(packet.message, past)]
        steps = self.calls.send(self.state(self.at(packet.sender, past)), packet.message)
        return [Sent(packet.message, past, step.depends_on) for step in steps if packet in step.packets]


class Parts(NamedTuple):
    """The tables of `View.past` and of `View.awaited`."""

    past: tuple[Counts, ...]
    awaited: tuple[Counts, ...]

    def after_barrier(self, test: bool) -> Parts:
        """Return the tables in which the whole past is awaited if the test holds."""
        return Parts(self.past, self.past) if test else self


class Worlds:
    """Builds the interpretations of states and of copies for one choice of barriers."""

    def __init__(self, points: Points, barriers: Barriers) -> None:
        self.points, self.barriers = points, barriers
        self._after: Callable[[Point], Parts] = cache(self._parts)

    def is_barrier(self, point: Point) -> bool:
        """Return whether this send or internal event is a barrier."""
        return self.points.holds(self.barriers.send if point.sent else self.barriers.internal, point)

    def carried(self, point: Point) -> Parts:
        """Return the tables before a send or an internal event, but after its barrier."""
        return self._after(point.line[-2]).after_barrier(self.is_barrier(point))

    def _parts(self, point: Point) -> Parts:
        if point.before is None:
            return Parts(*[(Counts(),) * 3] * 2)
        if point.sent is None:
            return self.carried(point)
        send, (sender, number, dests), p = point.origin or point, point.sent.message, point.process
        (known, seen, covered), awaited = self.carried(send)
        waited = awaited[0] | Counts({(sender,): number - 1})
        past = (
            known | Counts({(sender,): number}),
            seen | Counts({(sender, sender): number, (sender, p): number}),
            covered | Counts({(k, d): t for (k,), t in waited.items() for d in dests}),
        )
        at_once = self.barriers.at_receiver if point.origin else self.barriers.at_sender
        sent = Parts(past, awaited).after_barrier(at_once and self.is_barrier(send))
        if point.origin is None:
            return sent
        both = zip(self._after(point.before), sent, strict=True)
        whole, (known, seen, covered) = (tuple(a | b for a, b in zip(*x, strict=True)) for x in both)
        return Parts(
            whole, (known, seen | Counts({(k, p): min(t, whole[1][k, p]) for (k,), t in known.items()}), covered)
        )

    def of_state(self, process: int, state: Any, past: Past) -> World:
        """Build the interpretation of a process."""
        world = world_of(self.points.algorithm, self.points.processes, state=(process, state, past))
        point = self.points.at(process, past)
        return _completed(world, STATE, past, point, point, self._after(point))

    def of_copy(self, packet: Packet, sent: Sent) -> World:
        """Build the interpretation of a copy."""
        world = world_of(self.points.algorithm, self.points.processes, copy=(packet, sent.past))
        send = self.points.of(sent)
        world.tables |= {w.CHOSEN.data: {(): send.depends_on}, w.IS_BARRIER.data: {(): self.is_barrier(send)}}
        return _completed(world, CONTROL, sent.past, send.line[-2], send, self.carried(send))


def seen_in(past: Past) -> dict[tuple[int, ...], int]:
    """Compute the table of `PastCounters.seen` for a whole past."""
    own: dict[tuple[int, ...], int] = {(k, k): t for k, t in sorted(one.id for one in past.sent)}
    return {**own, **{(k, d): t for (k, t), d in sorted(past.delivered)}}


def _completed(world: World, holder: str, past: Past, point: Point, last: Point, parts: Parts) -> World:
    """Add the view at `node`, and the dependencies of the events up to `last`, to the interpretation."""
    events = Counts((x.process,) for x in point.known if x.before)
    delivered = {(k, t, d): True for (k, t), d in past.delivered}
    view: list[Any] = [counts(past), seen_in(past), parts.past[2], *parts.awaited, events, delivered]
    tables = world.tables
    tables |= zip(w.symbols_of(holder), view, strict=True)
    tables |= {symbol: {} for symbol in (w.DEPENDS, w.HIGHEST, w.HIGHEST_TO, w.SEEN_BEFORE, w.DELIVERED_BEFORE)}
    for one in past.sent:
        tables[w.SEEN_BEFORE] |= {(*one.id, *at): t for at, t in seen_in(one.past).items()}
        tables[w.DELIVERED_BEFORE] |= {(*one.id, *m, d): True for m, d in one.past.delivered}
    for event in last.known:
        q, u = event.process, len(event.line) - 1
        for k, t, dests in sorted(event.behind):
            tables[w.DEPENDS][q, u, k, t], tables[w.HIGHEST][q, u, k] = True, t
            tables[w.HIGHEST_TO] |= {(q, u, k, d): t for d in dests}
    world.domains[INT] = sorted({*world.domains[INT], *range(max(len(x.line) for x in last.known))})
    return world
