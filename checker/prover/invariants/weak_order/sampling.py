"""Finds out from random runs which order a model keeps, if that order is weaker than causal order.

A proof needs a `Plan`, which says for which earlier messages a copy waits. `WeakWalk` takes a run, and records as an
`Offer` whether the model would accept each copy in transit. `WeakSamples.find_plans` keeps the wait plans that predict
all these answers. A plan has three parts:

1. `FifoBy`: what keeps the messages of one sender in order: the CHANNEL, a test in `receive` (GUARD), or nothing.
2. `WaitRule`: for which messages of other senders a copy waits. These may be none (NOTHING), those up to the latest
   that its sender had delivered (SEEN_BY_SENDER), or those in the causal past of a barrier (AWAITED).
3. `Barriers`: which events are barriers.

The same runs give the samples on which guessed invariants are tried. Their tables depend on the barriers, so each run
is kept whole, as an `EventGraph`, and `WeakSamples.interpret` computes the tables anew for each plan.
"""

from collections import Counter
from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import NamedTuple

from precede.checker.core.causal_past import MessageId, Sent
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.core.result import InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.models import Message, Packet, Step
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation
from ...trusted.smt.terms import Term
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import CONTROL, DEPENDS_ON, ME, STATE
from ...trusted.theories.weak_order.axioms import Barriers
from ...trusted.theories.weak_order.conditions import FifoBy, Plan, WaitRule
from ..base.interpretations import StateWithPast, Table, count_by_sender
from ..base.sampling import FAST, SLOW, RandomWalk, Samples
from ..comparison.agreement import MAX_STEPS
from .event_graph import EventGraph
from .interpretations import InterpretationBuilder, tabulate_seen

INTERNAL_CHANCE = 0.1
"""The probability with which a walk tries an internal step before any other event."""
RECEIPT_WEIGHTS = {FAST: 1.0, SLOW: 0.1**3}
"""By the speed of a channel. The slow ones are much slower than in `RandomWalk`, so that long chains overtake them."""
Awaited = Table
"""What a copy waits for: {(k,): t} means the messages of k up to k.t."""
Prediction = tuple[frozenset[tuple[tuple[int, ...], int]], ...]
"""The items of `Awaited`, for each offer. It is hashable, so that wait plans with equal predictions can be found."""
MAX_BARRIER_TESTS = 6
"""The number of a step's Boolean subterms that are tried as the definition of a barrier."""


class Offer(NamedTuple):
    """The model's answer when a copy in transit is offered to its receiver."""

    sent: Sent
    ready: bool  # whether the receiver would accept it now
    missing: frozenset[MessageId]  # the messages to the receiver that precede it causally, and are not delivered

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
        states = [builder.interpret_state(*state) for walk, builder in builders for state in walk.states]
        copies = [builder.interpret_copy(*copy) for walk, builder in builders for copy in walk.copies]
        return {STATE: states, CONTROL: copies}

    def find_plans(self, algorithm: SymbolicAlgorithm, channel: str) -> list[Plan]:
        """Return the wait plans that predict exactly when the model lets a copy wait in these runs.

        Of plans that make the same predictions, the first is kept. If none fits, return one without a `WaitRule`.
        """
        # If the model never accepts a copy ahead of an older one of its sender, its guard keeps that order. If it would
        # but no run has done so, the channel does.
        keeps_fifo = channel == "fifo-delivery" or not any(walk.broke_fifo for walk in self.walks)
        in_order = FifoBy.CHANNEL if keeps_fifo else None
        if all(offer.in_fifo_order for walk in self.walks for offer in walk.offers if offer.ready):
            in_order = FifoBy.GUARD
        options = [(WaitRule.NOTHING, Barriers()), (WaitRule.SEEN_BY_SENDER, Barriers())]
        options += [(WaitRule.AWAITED, barriers) for barriers in guess_barriers(algorithm)]
        plans: dict[Prediction, Plan] = {}
        for waits, barriers in options:
            if (prediction := self._predict_waits(waits, barriers)) is not None:
                plans.setdefault(prediction, Plan(in_order, waits if in_order else None, barriers))
        return list(plans.values()) or [Plan(in_order)]

    def _predict_waits(self, waits: WaitRule, barriers: Barriers) -> Prediction | None:
        """Return for each offer which messages the rule makes it wait for; None if the model ever answers otherwise."""
        predictions = []
        for walk in self.walks:
            builder = InterpretationBuilder(walk.graph, barriers)
            for offer in (offer for offer in walk.offers if offer.in_fifo_order):
                sent = offer.sent
                awaited: Awaited = {}
                if waits is WaitRule.AWAITED:
                    awaited = builder.tables_before(walk.graph.node_of_send(sent)).awaited.known
                elif waits is WaitRule.SEEN_BY_SENDER:
                    seen = tabulate_seen(sent.past)  # {(k, d): t}: the latest message of k that d has delivered
                    awaited = {(k,): t for (k, d), t in seen.items() if d == sent.message.sender}
                # By the rule, the copy is ready if each missing message k.t is later than those that it waits for.
                if offer.ready != all(awaited.get((k,), 0) < t for k, t in offer.missing):
                    return None
                predictions.append(frozenset(awaited.items()))
        return tuple(predictions)


def find_predicates(action: Action | None, holder: str, variables: Container[Term]) -> list[Term]:
    """Return a step's Boolean subterms that read only these variables and the `holder`, a state or a copy.

    Each is followed by its negation. The search is breadth-first, so the outermost tests come first.
    """

    def fits(term: Term) -> bool:
        is_local = all(symbol.role == holder for symbol in term.symbols)
        return is_local and term.sort == smt.BOOL and term.op != "const" and all(x in variables for x in term.free)

    todo = [cell.value for cell in action.cells] if action else []
    found = dict[Term, None]()  # an ordered set
    seen = set(todo)
    for term in todo:
        if fits(term):
            found |= {term: None, smt.not_(term): None}
        todo += [part for part in term.args if part not in seen]
        seen.update(term.args)
    return list(found)[: 2 * MAX_BARRIER_TESTS]


def guess_barriers(algorithm: SymbolicAlgorithm) -> Iterator[Barriers]:
    """Yield the definitions of barriers to try, built from the tests in `send` and `internal`.

    A model decides on a barrier by some test in its code, such as `if depends_on > state.last_flush`. So the guesses
    are the Boolean subterms of these translated methods, and their negations.
    """
    sends, internals = (find_predicates(step, STATE, (ME, DEPENDS_ON)) for step in (algorithm.send, algorithm.internal))
    internals = [smt.FALSE, smt.TRUE, *internals] if algorithm.internal else [smt.FALSE]
    if algorithm.semantic:
        for send, internal in product([smt.TRUE, *sends], internals):
            # The message of a barrier may itself be awaited: nowhere, at its sender, or at its receivers too.
            yield Barriers(send, internal)
            yield Barriers(send, internal, at_sender=True)
            yield Barriers(send, internal, at_sender=True, at_receiver=True)


class WeakWalk(RandomWalk):
    """A random run that records its `states`, `copies` and `offers`, and whether a delivery `broke_fifo` order."""

    def __init__(self, run: Run, seed: int, algorithm: SymbolicAlgorithm, samples: WeakSamples) -> None:
        super().__init__(run, seed, algorithm, samples)
        samples.walks.append(self)
        self.graph = EventGraph(run.calls, algorithm, self.process_count)
        self.broke_fifo = False
        self.unicast_bias *= 2  # the preference for small sets of destinations
        self.receive_bias *= 2  # the preference for receipts over sends
        self.states = [StateWithPast.from_run(run, 1)]
        self.copies: list[tuple[Packet, Sent]] = []
        self.offers: list[Offer] = []

    def step(self) -> bool:
        """Take a random step; return False at the end of the run."""
        run, event = self.run, self._choose_event()
        if event is None:
            return False
        p, state, past = StateWithPast.from_run(run, event.process)
        if isinstance(event, SendEvent):  # choose among the alternative steps that the model has for this send
            message = Message(p, count_by_sender(past).get((p,), 0) + 1, event.dests)
            event = event._replace(alternative=self.rng.randrange(len(run.calls.send(state, message))))
        self._offer_copies(p, past, event)
        self.schedule.append(event)
        result = run.take(event)
        if result.wrong and self.algorithm.semantic:  # the step has delivered a message before one that it depends on
            self._record_violation(CAUSAL_ORDER.name)
            return False
        self.states.append(StateWithPast.from_run(run, p))
        self.copies += [(packet, sent) for packet, sent, _ in result.transmitted if isinstance(packet, Packet) and sent]
        return True

    def _record_offer(self, sent: Sent, is_ready: bool, is_received: bool, missing: frozenset[MessageId]) -> None:
        self.offers.append(offer := Offer(sent, is_ready, missing))
        self.broke_fifo |= is_received and not offer.in_fifo_order

    def _choose_event(self) -> SendEvent | ReceiveEvent | InternalEvent | None:
        """Choose a random event; None if there is none."""
        run, rng = self.run, self.rng
        if self.algorithm.internal and rng.random() < INTERNAL_CHANCE:
            p = rng.choice(run.processes)
            self._compare("internal", p, steps := run.calls.internal(p, run.states[p]))
            if steps:
                return InternalEvent(p, rng.randrange(len(steps)))
        receives = run.enabled_receives()
        # A receipt is listed once for each possible dependency, and these alternatives share its weight.
        alternatives = Counter((e.process, e.message) for e in receives)
        weights = [RECEIPT_WEIGHTS[self._speed_of(e)] / alternatives[e.process, e.message] for e in receives]
        send_chance = 1 / (1 + sum(weights) * self.receive_bias)
        send = self._choose_send() if rng.random() < send_chance else None
        return send or (rng.choices(receives, weights)[0] if receives else None)

    def _compare(self, method: str, p: int, steps: Sequence[Step], argument: Message | Packet | None = None) -> None:
        """Compare as `RandomWalk` does. Under semantic order, a call has one of its `steps` for each dependency."""
        if self.algorithm.semantic and method != "start" and self.compares:
            if len({step.depends_on for step in steps}) < len(steps):
                what = f"{method} gives two alternatives with the same depends_on"
                location = getattr(self.algorithm, method).location
                raise Unsupported(what).at(location)
            # Only the first MAX_STEPS are compared in full, so random ones are moved to the front.
            front = self.rng.sample(range(len(steps)), min(MAX_STEPS, len(steps)))
            steps = [steps[i] for i in front] + [step for i, step in enumerate(steps) if i not in front]
        super()._compare(method, p, steps, argument)
