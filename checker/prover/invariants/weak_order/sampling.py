"""Observes random runs to guess for which messages a model makes a copy wait, if that is less than causal order asks.

The guess is a `Plan`, such as "a copy waits for the messages that its sender had delivered". `WeakWalk` takes a run,
and records as an `Offer` for each copy in transit whether the model would accept it. `WeakSamples.find_plans` keeps the
plans that predict all these answers.

The same runs later give the samples on which guessed invariants are tried. Their tables depend on the plan's barriers,
so the runs are kept whole, and `WeakSamples.interpret` computes the tables for each plan.

Terms:

- A *copy* is a message on its way to one destination.
- Under *semantic order*, each event names an earlier one on which it depends, and a message waits only for those.
- A *barrier* is an event after which messages wait for its whole causal past. The messages in that past are *awaited*.
- A `Sent` is a message with the causal past of its send.
- A plan has three parts: what keeps the messages of one sender in order (`FifoBy`), for which messages of other senders
  a copy waits (`WaitRule`), and which events are `Barriers`.
- `algorithm` is the model as formulas, with an `Action` for each method. The base class `RandomWalk` compares them with
  Python at each call (`_compare`), and has the random generator and the weights of the choices.
- A `Past` is a causal past: `to(p)` has the ids (sender, number) of its messages to p, and `delivered_at(p)` those that
  p has delivered. An `EventGraph` records the events of a run, so that a guess at the barriers can be tried later.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, Past, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.result import InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.models import Message, Packet, Step
from ...trusted.smt.evaluation import Interpretation
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import CONTROL, DEPENDS_ON, STATE
from ...trusted.theories.weak_order.axioms import Barriers
from ...trusted.theories.weak_order.conditions import FifoBy, Plan, WaitRule
from ..base import sampling as base
from ..base.interpretations import build_interpretation, count_by_sender
from ..base.sampling import RandomWalk, Samples, mismatch_error, take_walks
from .barriers import guess_barriers
from .event_graph import EventGraph
from .interpretations import InterpretationBuilder, tabulate_seen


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
        builders = [(walk, InterpretationBuilder(walk.graph, barriers)) for walk in self.walks]
        return {
            STATE: [builder.interpret_state(*state) for walk, builder in builders for state in walk.states],
            CONTROL: [builder.interpret_copy(*copy) for walk, builder in builders for copy in walk.copies],
        }

    def find_plans(self, algorithm: SymbolicAlgorithm, channel: str) -> list[Plan]:
        """Return the plans that predict exactly when the model lets a copy wait in these runs; at least one plan.

        Plans that make the same predictions count as one, and the first is kept.
        """
        keeps_fifo = channel == "fifo-delivery" or not any(walk.broke_fifo for walk in self.walks)
        in_order = FifoBy.CHANNEL if keeps_fifo else None
        if all(offer.in_fifo_order for walk in self.walks for offer in walk.offers if offer.ready):
            in_order = FifoBy.GUARD
        options = [(WaitRule.NOTHING, Barriers()), (WaitRule.SEEN_BY_SENDER, Barriers())]
        options += [(WaitRule.AWAITED, barriers) for barriers in guess_barriers(algorithm)]
        plans: dict[Any, Plan] = {}
        for waits, barriers in options:
            if (prediction := self._predict_waits(waits, barriers)) is not None:
                plans.setdefault(prediction, Plan(in_order, waits if in_order else None, barriers))
        return list(plans.values()) or [Plan(in_order)]

    def _predict_waits(self, waits: WaitRule, barriers: Barriers) -> tuple[Any, ...] | None:
        """Return how many messages of each process each copy waits for by this rule; None if the model differs."""
        predictions = []
        for walk in self.walks:
            builder = InterpretationBuilder(walk.graph, barriers)
            for offer in (offer for offer in walk.offers if offer.in_fifo_order):
                sent, count = offer.sent, dict[tuple[int, ...], int]()
                if waits is WaitRule.AWAITED:
                    count = builder.tables_before(walk.graph.node_of_send(sent)).awaited.known
                elif waits is WaitRule.SEEN_BY_SENDER:
                    count = {(k,): t for (k, d), t in tabulate_seen(sent.past).items() if d == sent.message.sender}
                # By the rule, the copy is ready if each missing message k.t is later than those that it waits for.
                if offer.ready != all(count.get((k,), 0) < t for k, t in offer.missing):
                    return None
                predictions.append(frozenset(count.items()))
        return tuple(predictions)


def sample_weak(
    loaded: LoadedModel, algorithm: SymbolicAlgorithm, bounds: Bounds, on_progress: Callable[[str], None]
) -> WeakSamples:
    """Take the seeded random runs. One continues after a violation of causal order, unless the order is semantic."""
    samples = WeakSamples()
    take_walks(loaded, bounds, on_progress, lambda run, seed: WeakWalk(run, algorithm, samples, seed))
    return samples


class WeakWalk(RandomWalk):
    """A random run that records its `states`, `copies` and `offers`, and whether a delivery `broke_fifo` order."""

    def __init__(self, run: Run, algorithm: SymbolicAlgorithm, samples: WeakSamples, seed: int) -> None:
        super().__init__(run, algorithm, samples, seed)
        samples.walks.append(self)
        self.graph = EventGraph(run.calls, algorithm, self.process_count)
        self.broke_fifo = False
        self.unicast_bias *= 2
        self.receive_bias *= 2
        self.states: list[tuple[int, Any, Past]] = [self._state_and_past(1)]  # (process, its variables, its past)
        self.copies: list[tuple[Packet, Sent]] = []
        self.offers: list[Offer] = []

    def step(self) -> bool:
        """Take a random step; return False at the end of the run."""
        run, event = self.run, self._choose_event()
        if event is None:
            return False
        p, state, past = self._state_and_past(event.process)
        if isinstance(event, SendEvent):
            message = Message(p, count_by_sender(past).get((p,), 0) + 1, event.dests)
            event = event._replace(alternative=self.rng.randrange(len(run.calls.send(state, message))))
        # Before the step, offer p each copy that is in transit to it, and record the answers.
        for transit in run.in_transit.values():
            packet, sent = transit.packet, transit.sent
            if packet.to == p and isinstance(packet, Packet) and sent is not None:
                if (steps := base.offer_packet(run, transit)) is None:
                    continue
                self.offers.append(Offer(sent, bool(steps), sent.past.to(p) - past.delivered_at(p)))
                if is_received := isinstance(event, ReceiveEvent) and event.message == sent.id:
                    self.broke_fifo |= not self.offers[-1].in_fifo_order
                if is_received or not steps:
                    self._compare(self.algorithm.receive, p, steps, copy=(packet, sent.past))
        self.schedule.append(event)
        result = run.take(event)
        if result.wrong and self.algorithm.semantic:
            self.samples.violations.setdefault("CausalOrder", (run.bounds, tuple(self.schedule)))
            return False
        self.states.append(self._state_and_past(p))
        self.copies += [(packet, sent) for packet, sent, _ in result.transmitted if isinstance(packet, Packet) and sent]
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
        # One receipt is offered once for each possible dependency; these alternatives share its weight.
        alternatives = Counter(e[:2] for e in receives)  # by (process, message id)
        speeds = [(self.speed[e.message[0], e.process] / 10) ** 3 / alternatives[e[:2]] for e in receives]
        send = self._choose_send() if rng.random() < 1 / (1 + sum(speeds) * self.receive_bias) else None
        return send or (rng.choices(receives, speeds)[0] if receives else None)

    def _compare(self, action: Action, p: int, steps: tuple[Step, ...], **inputs: Any) -> None:
        """Under semantic order, compare the dependencies that the model offers, and two of its alternatives."""
        if not self.algorithm.semantic or action.name == "start" or not self.compares:
            return super()._compare(action, p, steps, **inputs)
        interpretation = build_interpretation(self.algorithm, self.process_count, self._state_and_past(p), **inputs)
        # The guard must hold of exactly the dependencies that Python offers, also just outside their range.
        offered = [step.depends_on for step in steps]
        if len(set(offered)) < len(offered):
            what = f"{action.name} gives two alternatives with the same depends_on"
            raise Unsupported(what, "make each a reading, and prove them one by one").at(action.location)
        for number in {*range(-1, len(self.run.pasts[p].events) + 2), *(x or 0 for x in offered)}:
            if interpretation.evaluate(action.guard, {DEPENDS_ON: number}) != offered.count(number):
                raise mismatch_error(action.name, self.run.states[p]).at(action.location)
            self.samples.values += 1
        for step in self.rng.sample(steps, min(2, len(steps))):
            super()._compare(action, p, (step,), **inputs)
        return None
