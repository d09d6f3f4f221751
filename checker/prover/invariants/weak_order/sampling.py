"""Samples random runs of a model with an order weaker than causal order, and finds the proof plans that fit them.

A plan says for which messages a copy waits, and which events are barriers (later messages await their whole past).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, Past, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.result import InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.models import Message, Packet, Step
from ...smt import terms as f
from ...smt.evaluation import Interpretation
from ...smt.terms import Term
from ...symexec.algorithm import CONTROL, DEPENDS_ON, ME, STATE, Action, SymbolicAlgorithm
from ...symexec.values import Unsupported
from ..base.sampling import RandomWalk, Samples, build_interpretation, count_by_sender, mismatch_error, take_walks
from .axioms import Barriers
from .conditions import AWAITED, WAIT_RULES, Plan
from .interpretations import EventGraph, InterpretationBuilder, tabulate_seen

MAX_BARRIER_TESTS = 6
"""The number of a step's Boolean subterms that are tried as the definition of a barrier."""


class Offer(NamedTuple):
    """A copy in transit: whether the model is `ready` to take it, and the earlier messages that its receiver lacks."""

    sent: Sent
    ready: bool
    missing: frozenset[MessageId]

    @property
    def in_fifo_order(self) -> bool:
        """Whether the sender's earlier messages are delivered."""
        return all(k != self.sent.message.sender for k, _ in self.missing)


@dataclass
class WeakSamples(Samples):
    """Samples that retain the runs themselves, because the interpretations depend on the choice of barriers."""

    walks: list[WeakWalk] = field(default_factory=list)

    def interpret(self, barriers: Barriers) -> dict[str, list[Interpretation]]:
        """Build the interpretations of all states and all copies for these barriers."""
        made = [(walk, InterpretationBuilder(walk.points, barriers)) for walk in self.walks]
        return {
            STATE: [builder.interpret_state(*state) for walk, builder in made for state in walk.states],
            CONTROL: [builder.interpret_copy(*copy) for walk, builder in made for copy in walk.copies],
        }

    def find_plans(self, algorithm: SymbolicAlgorithm, channel: str) -> list[Plan]:
        """Return the plans that predict exactly when the model lets a copy wait in these runs; at least one plan."""
        in_order = "channel" if channel == "fifo-delivery" or not any(walk.overtaken for walk in self.walks) else ""
        if all(offer.in_fifo_order for walk in self.walks for offer in walk.offers if offer.ready):
            in_order = "guard"
        options = [(waits, Barriers()) for waits in WAIT_RULES if waits != AWAITED]
        options += [(AWAITED, barriers) for barriers in _candidate_barriers(algorithm)]
        found: dict[Any, Plan] = {}
        for waits, barriers in options:
            if (waited := self._predict_waits(waits, barriers)) is not None:
                found.setdefault(waited, Plan(in_order, waits if in_order else "", barriers))
        return list(found.values()) or [Plan(in_order)]

    def _predict_waits(self, waits: str, barriers: Barriers) -> tuple[Any, ...] | None:
        """Return how many messages of each process each copy waits for by this rule; None if the model differs."""
        found = []
        for walk in self.walks:
            builder = InterpretationBuilder(walk.points, barriers)
            for offer in (one for one in walk.offers if one.in_fifo_order):
                sent, count = offer.sent, dict[tuple[int, ...], int]()
                if waits == AWAITED:
                    count = builder.tables_before(walk.points.node_of_send(sent)).awaited[0]
                elif WAIT_RULES[waits](ME) is not f.ZERO:
                    count = {(k,): t for (k, d), t in tabulate_seen(sent.past).items() if d == sent.message.sender}
                if offer.ready != all(count.get((k,), 0) < t for k, t in offer.missing):
                    return None
                found.append(frozenset(count.items()))
        return tuple(found)


def find_predicates(action: Action | None, holder: str, variables: Container[Term]) -> list[Term]:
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
    return list(found)[: 2 * MAX_BARRIER_TESTS]


def _candidate_barriers(algorithm: SymbolicAlgorithm) -> Iterator[Barriers]:
    sends, internals = (find_predicates(step, STATE, (ME, DEPENDS_ON)) for step in (algorithm.send, algorithm.internal))
    internals = [f.FALSE, f.TRUE, *internals] if algorithm.internal else [f.FALSE]
    for send, internal in product([f.TRUE, *sends], internals) if algorithm.semantic else ():
        yield from (Barriers(send, internal, *own) for own in ((False, False), (True, False), (True, True)))


def sample_weak(
    loaded: LoadedModel, algorithm: SymbolicAlgorithm, bounds: Bounds, on_progress: Callable[[str], None]
) -> WeakSamples:
    """Like `sample_direct`, but a run continues after a violation of causal order, unless the order is semantic."""
    samples = WeakSamples()
    take_walks(loaded, bounds, on_progress, lambda run, seed: WeakWalk(run, algorithm, samples, seed))
    return samples


class WeakWalk(RandomWalk):
    """A random run that records its `states`, `copies` and `offers`, and whether FIFO order was ever `overtaken`."""

    def __init__(self, run: Run, algorithm: SymbolicAlgorithm, samples: WeakSamples, seed: int) -> None:
        super().__init__(run, algorithm, samples, seed)
        samples.walks.append(self)
        self.points, self.overtaken = EventGraph(run.calls, algorithm, self.process_count), False
        self.unicast_bias *= 2
        self.receive_bias *= 2
        self.states: list[tuple[int, Any, Past]] = [self._local_view(1)]
        self.copies: list[tuple[Packet, Sent]] = []
        self.offers: list[Offer] = []

    def step(self) -> bool:
        """Take a random step; return False at the end of the run."""
        run, event = self.run, self._choose_event()
        if event is None:
            return False
        p, state, past = self._local_view(event.process)
        if isinstance(event, SendEvent):
            message = Message(p, count_by_sender(past).get((p,), 0) + 1, event.dests)
            event = event._replace(alternative=self.rng.randrange(len(run.calls.send(state, message))))
        for packet, sent, _ in run.in_transit.values():
            if packet.to == p and isinstance(packet, Packet) and sent is not None:
                steps = run.calls.receive(state, packet)
                self.offers.append(Offer(sent, bool(steps), sent.past.to(p) - past.delivered_at(p)))
                if taking := isinstance(event, ReceiveEvent) and event.message == sent.id:
                    self.overtaken |= not self.offers[-1].in_fifo_order
                if taking or not steps:
                    self._compare(self.algorithm.receive, p, steps, copy=(packet, sent.past))
        self.schedule.append(event)
        taken = run.take(event)
        if taken.wrong and self.algorithm.semantic:
            self.samples.violations.setdefault("CausalOrder", (run.bounds, tuple(self.schedule)))
            return False
        self.states.append(self._local_view(p))
        self.copies += [(packet, sent) for packet, sent, _ in taken.transmitted if isinstance(packet, Packet) and sent]
        return True

    def _choose_event(self) -> Any:
        """Choose a random event. Some channels are very slow, so that their messages are overtaken."""
        run, rng = self.run, self.rng
        if self.algorithm.internal and rng.random() < 0.1:
            p = rng.choice(run.processes)
            self._compare(self.algorithm.internal, p, steps := run.calls.internal(p, run.states[p]))
            if steps:
                return InternalEvent(p, rng.randrange(len(steps)))
        receives: Any = run.enabled_receives()
        ways = Counter(e[:2] for e in receives)
        speeds = [(self.speed[e.message[0], e.process] / 10) ** 3 / ways[e[:2]] for e in receives]
        send = self._choose_send() if rng.random() < 1 / (1 + sum(speeds) * self.receive_bias) else None
        return send or (rng.choices(receives, speeds)[0] if receives else None)

    def _compare(self, action: Action, p: int, steps: tuple[Step, ...], **about: Any) -> None:
        """Under semantic order, compare the dependencies that the model offers, and two of its alternatives."""
        if not self.algorithm.semantic or action.name == "start" or not self.compares:
            return super()._compare(action, p, steps, **about)
        interpretation, offered = (
            build_interpretation(self.algorithm, self.process_count, self._local_view(p), **about),
            [s.depends_on for s in steps],
        )
        if len(set(offered)) < len(offered):
            what = f"{action.name} gives two alternatives with the same depends_on"
            raise Unsupported(what, "make each a reading, and prove them one by one").at(action.location)
        for number in {*range(-1, len(self.run.pasts[p].events) + 2), *(x or 0 for x in offered)}:
            if interpretation.evaluate(action.guard, {DEPENDS_ON: number}) != offered.count(number):
                raise mismatch_error(action.name, self.run.states[p]).at(action.location)
            self.samples.values += 1
        for step in self.rng.sample(steps, min(2, len(steps))):
            super()._compare(action, p, (step,), **about)
        return None
