"""Samples random runs of a model with an order weaker than causal order, and finds the proof plans that fit them.

A plan says for which messages a copy waits, and which events are barriers (later messages await their whole past).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple

from precede.models import Message, Packet, Step

from ...bounds import Bounds
from ...history import MessageId, Past, Sent
from ...loading import LoadedModel
from ...result import InternalEvent, ReceiveEvent, SendEvent
from ...run import Run
from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEPENDS_ON, ME, STATE, Action, Algorithm
from ..lifting.evaluation import World
from ..lifting.terms import Term
from ..lifting.values import Outside
from .samples import Samples, Walk, counts, differing, take_walks, world_of
from .weak_conditions import AWAITED, WAITS, Plan
from .weak_pasts import Barriers
from .weak_worlds import Points, Worlds, seen_in

MOST_TESTS = 6
"""The number of a step's Boolean subterms that are tried as the definition of a barrier."""


class Offer(NamedTuple):
    """A copy in transit: whether the model is `ready` to take it, and the earlier messages that its receiver lacks."""

    sent: Sent
    ready: bool
    missing: frozenset[MessageId]

    @property
    def in_turn(self) -> bool:
        """Whether the sender's earlier messages are delivered."""
        return all(k != self.sent.message.sender for k, _ in self.missing)


@dataclass
class WeakSamples(Samples):
    """Samples that retain the runs themselves, because the interpretations depend on the choice of barriers."""

    walks: list[WeakWalk] = field(default_factory=list)

    def worlds_for(self, barriers: Barriers) -> dict[str, list[World]]:
        """Build the interpretations of all states and all copies for these barriers."""
        made = [(walk, Worlds(walk.points, barriers)) for walk in self.walks]
        return {
            STATE: [worlds.of_state(*state) for walk, worlds in made for state in walk.states],
            CONTROL: [worlds.of_copy(*copy) for walk, worlds in made for copy in walk.copies],
        }

    def plans(self, algorithm: Algorithm, channel: str) -> list[Plan]:
        """Return the plans that predict exactly when the model lets a copy wait in these runs; at least one plan."""
        in_order = "channel" if channel == "fifo-delivery" or not any(walk.overtaken for walk in self.walks) else ""
        if all(offer.in_turn for walk in self.walks for offer in walk.offers if offer.ready):
            in_order = "guard"
        options = [(waits, Barriers()) for waits in WAITS if waits != AWAITED]
        options += [(AWAITED, barriers) for barriers in _barriers(algorithm)]
        found: dict[Any, Plan] = {}
        for waits, barriers in options:
            if (waited := self._waited(waits, barriers)) is not None:
                found.setdefault(waited, Plan(in_order, waits if in_order else "", barriers))
        return list(found.values()) or [Plan(in_order)]

    def _waited(self, waits: str, barriers: Barriers) -> tuple[Any, ...] | None:
        """Return how many messages of each process each copy waits for by this rule; None if the model differs."""
        found = []
        for walk in self.walks:
            worlds = Worlds(walk.points, barriers)
            for offer in (one for one in walk.offers if one.in_turn):
                sent, count = offer.sent, dict[tuple[int, ...], int]()
                if waits == AWAITED:
                    count = worlds.carried(walk.points.of(sent)).awaited[0]
                elif WAITS[waits](ME) is not f.ZERO:
                    count = {(k,): t for (k, d), t in seen_in(sent.past).items() if d == sent.message.sender}
                if offer.ready != all(count.get((k,), 0) < t for k, t in offer.missing):
                    return None
                found.append(frozenset(count.items()))
        return tuple(found)


def tests_of(action: Action | None, holder: str, variables: Container[Term]) -> list[Term]:
    """Return a step's Boolean subterms that read only `holder` and these variables, and their negations."""

    def fits(term: Term) -> bool:
        own = all(symbol.name.partition(".")[0] == holder for symbol in term.symbols)
        return own and term.sort == f.BOOL and term.op != "const" and all(x in variables for x in term.free)

    todo, found = [cell.value for cell in action.cells] if action else [], dict[Term, None]()
    seen = set(todo)
    for term in todo:
        if fits(term):
            found |= {term: None, f.not_(term): None}
        todo += [part for part in term.args if part not in seen]
        seen.update(term.args)
    return list(found)[: 2 * MOST_TESTS]


def _barriers(algorithm: Algorithm) -> Iterator[Barriers]:
    sends, internals = (tests_of(step, STATE, (ME, DEPENDS_ON)) for step in (algorithm.send, algorithm.internal))
    internals = [f.FALSE, f.TRUE, *internals] if algorithm.internal else [f.FALSE]
    for send, internal in product([f.TRUE, *sends], internals) if algorithm.semantic else ():
        yield from (Barriers(send, internal, *own) for own in ((False, False), (True, False), (True, True)))


def sample_weak(loaded: LoadedModel, algorithm: Algorithm, bounds: Bounds, tick: Callable[[str], None]) -> WeakSamples:
    """Like `sample_direct`, but a run continues after a violation of causal order, unless the order is semantic."""
    samples = WeakSamples()
    take_walks(loaded, bounds, tick, lambda run, seed: WeakWalk(run, algorithm, samples, seed))
    return samples


class WeakWalk(Walk):
    """A random run that records its `states`, `copies` and `offers`, and whether FIFO order was ever `overtaken`."""

    def __init__(self, run: Run, algorithm: Algorithm, samples: WeakSamples, seed: int) -> None:
        super().__init__(run, algorithm, samples, seed)
        samples.walks.append(self)
        self.points, self.overtaken = Points(run.calls, algorithm, self.count), False
        self.narrowness *= 2
        self.haste *= 2
        self.states: list[tuple[int, Any, Past]] = [self._local(1)]
        self.copies: list[tuple[Packet, Sent]] = []
        self.offers: list[Offer] = []

    def step(self) -> bool:
        """Take a random step; return False at the end of the run."""
        run, event = self.run, self._event()
        if event is None:
            return False
        p, state, past = self._local(event.process)
        if isinstance(event, SendEvent):
            message = Message(p, counts(past).get((p,), 0) + 1, event.dests)
            event = event._replace(alternative=self.chance.randrange(len(run.calls.send(state, message))))
        for packet, sent, _ in run.in_transit.values():
            if packet.to == p and isinstance(packet, Packet) and sent is not None:
                steps = run.calls.receive(state, packet)
                self.offers.append(Offer(sent, bool(steps), sent.past.to(p) - past.delivered_at(p)))
                if taking := isinstance(event, ReceiveEvent) and event.message == sent.id:
                    self.overtaken |= not self.offers[-1].in_turn
                if taking or not steps:
                    self._compare(self.algorithm.receive, p, steps, copy=(packet, sent.past))
        self.schedule.append(event)
        taken = run.take(event)
        if taken.wrong and self.algorithm.semantic:
            self.samples.violations.setdefault("CausalOrder", (run.bounds, tuple(self.schedule)))
            return False
        self.states.append(self._local(p))
        self.copies += [(packet, sent) for packet, sent, _ in taken.transmitted if isinstance(packet, Packet) and sent]
        return True

    def _event(self) -> Any:
        """Choose a random event. Some channels are very slow, so that their messages are overtaken."""
        run, chance = self.run, self.chance
        if self.algorithm.internal and chance.random() < 0.1:
            p = chance.choice(run.processes)
            self._compare(self.algorithm.internal, p, steps := run.calls.internal(p, run.states[p]))
            if steps:
                return InternalEvent(p, chance.randrange(len(steps)))
        receives: Any = run.enabled_receives()
        ways = Counter(e[:2] for e in receives)
        speeds = [(self.speed[e.message[0], e.process] / 10) ** 3 / ways[e[:2]] for e in receives]
        send = self._send() if chance.random() < 1 / (1 + sum(speeds) * self.haste) else None
        return send or (chance.choices(receives, speeds)[0] if receives else None)

    def _compare(self, action: Action, p: int, steps: tuple[Step, ...], **about: Any) -> None:
        """Under semantic order, compare the dependencies that the model offers, and two of its alternatives."""
        if not self.algorithm.semantic or action.name == "start" or not self.compares:
            return super()._compare(action, p, steps, **about)
        world, offered = world_of(self.algorithm, self.count, self._local(p), **about), [s.depends_on for s in steps]
        if len(set(offered)) < len(offered):
            what = f"{action.name} gives two alternatives with the same depends_on"
            raise Outside(what, "make each a reading, and prove them one by one").at(action.place)
        for number in {*range(-1, len(self.run.pasts[p].events) + 2), *(x or 0 for x in offered)}:
            if world.value(action.guard, {DEPENDS_ON: number}) != offered.count(number):
                raise differing(action.name, self.run.states[p]).at(action.place)
            self.samples.values += 1
        for step in self.chance.sample(steps, min(2, len(steps))):
            super()._compare(action, p, (step,), **about)
        return None
