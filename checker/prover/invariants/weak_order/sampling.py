"""Observes random runs to guess for which messages a model makes a copy wait, if that is less than causal order asks.

The guess is a `Plan`, such as "a copy waits for the messages that its sender had delivered". `WeakWalk` records for
each copy in transit whether the model would accept it, and `WeakSamples.find_plans` keeps the plans that predict this.
A plan may name *barriers*: events whose whole past is *awaited*, so that later messages wait for it.

Guessed invariants are then tested on interpretations: tables with the values of the functions of axioms.py in one state
or copy (a message to one destination). What is awaited depends on the plan, so the runs are kept as an `EventGraph`,
from which an `InterpretationBuilder` computes the tables for each choice of barriers.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass, field
from functools import cache
from itertools import product
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, Past, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.models import Message, Packet, Step
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.smt.terms import Term
from ...trusted.symexec.algorithm import CONTROL, DEPENDS_ON, ME, STATE, Action, SymbolicAlgorithm
from ...trusted.symexec.concrete import tabulate
from ...trusted.symexec.values import Unsupported
from ..base import sampling as base
from ..base.sampling import RandomWalk, Samples, build_interpretation, count_by_sender, mismatch_error, take_walks
from . import axioms as weak
from .axioms import Barriers
from .conditions import AWAITED, WAIT_RULES, Plan

Counts = Counter[tuple[int, ...]]
"""A table of numbers. `|` is the maximum of two tables."""


class EventNode:
    """A process at its start or after one of its events, under semantic order.

    `before` is its previous node, `sent` the send if the event is one, `send_node` the node of the send if it is a
    delivery, and `depends_on` the number of the earlier event of the process on which it depends.
    """

    def __init__(
        self, process: int, before: EventNode | None = None, sent: Sent | None = None, depends_on: int = 0,
        send_node: EventNode | None = None,
    ) -> None:  # fmt: skip
        self.process, self.before, self.sent = process, before, sent
        self.depends_on, self.send_node = depends_on, send_node
        self.timeline: tuple[EventNode, ...] = (*(before.timeline if before else ()), self)
        """The nodes of this process up to this one, indexed by event number."""
        # An event depends directly on the event that it names, and a delivery also on its send.
        sources = [x for x in (before and before.timeline[depends_on], send_node) if x]
        own = [sent.message] if sent else []
        self.dependencies: frozenset[Any] = frozenset(own).union(*(x.dependencies for x in sources))
        """The messages that this event sends or depends on."""
        self.known: frozenset[EventNode] = frozenset([self]).union(*(x.known for x in (before, send_node) if x))
        """The nodes in the causal past of this one, including itself."""


class EventGraph:
    """The interned event nodes of one model with a fixed number of processes, and the model's step at each."""

    def __init__(self, calls: ModelCalls, algorithm: SymbolicAlgorithm, processes: int) -> None:
        self.calls, self.algorithm, self.processes = calls, algorithm, processes
        self.step, self.holds = cache(self._step), cache(self._holds)
        self._interpretation = cache(self._interpret_pre_state)
        self._nodes: dict[Any, EventNode] = {}
        self._sends: dict[int, tuple[Sent, EventNode]] = {}  # by identity: a Sent with events is slow to hash

    def node_at(self, process: int, past: Past) -> EventNode:
        """Return the node of a process with this past."""
        node = self._intern(process)
        for kind, sent, depends_on in past.events:
            send_node = self.node_of_send(sent) if sent and kind != "send" else None
            node = self._intern(process, node, sent, depends_on, send_node)
        return node

    def node_of_send(self, sent: Sent) -> EventNode:
        """Return the node just after a send."""
        if id(sent) not in self._sends:
            sender = sent.message.sender
            node = self._intern(sender, self.node_at(sender, sent.past), sent, sent.depends_on or 0)
            self._sends[id(sent)] = (sent, node)
        _, node = self._sends[id(sent)]
        return node

    def _intern(
        self, process: int, before: EventNode | None = None, sent: Sent | None = None, depends_on: int = 0,
        send_node: EventNode | None = None,
    ) -> EventNode:  # fmt: skip
        if (key := (process, before, sent and sent.message, depends_on, send_node)) not in self._nodes:
            self._nodes[key] = EventNode(process, before, sent, depends_on, send_node)
        return self._nodes[key]

    def state(self, node: EventNode) -> Any:
        """Return the model's state at a node. `depends_on` identifies the alternative that each event took."""
        return self.step(node).state if node.before else self.calls.start(node.process)

    def _step(self, node: EventNode) -> Any:
        state, p = self.state(node.timeline[-2]), node.process
        if node.send_node:
            steps = self.calls.receive(state, next(x for x in self.step(node.send_node).packets if x.to == p))
        else:
            steps = self.calls.send(state, node.sent.message) if node.sent else self.calls.internal(p, state)
        return next(step for step in steps if step.depends_on == node.depends_on)

    def _interpret_pre_state(self, node: EventNode) -> Interpretation:
        tables = Tables()
        tabulate(self.algorithm.state, self.state(node.timeline[-2]), STATE, tables)
        numbers = sorted({*range(len(node.timeline)), *base.collect_integers(tables)})
        return Interpretation(self.processes, numbers, tables, {ME: node.process, DEPENDS_ON: node.depends_on})

    def _holds(self, test: Term, node: EventNode) -> bool:
        """Evaluate a formula in the state before the event."""
        return bool(test.data if test.op == "const" else self._interpretation(node).evaluate(test))

    def find_sends(self, packet: Packet, past: Past) -> list[Sent]:
        """Return the sends after this past that transmit the packet: one for each dependency that yields it."""
        if not self.algorithm.semantic:
            return [Sent(packet.message, past)]
        steps = self.calls.send(self.state(self.node_at(packet.sender, past)), packet.message)
        return [Sent(packet.message, past, step.depends_on) for step in steps if packet in step.packets]


class CounterTables(NamedTuple):
    """The values of the `PastCounters` of a set of messages."""

    known: Counts
    seen: Counts
    covered: Counts

    def merge(self, other: CounterTables) -> CounterTables:
        """Return the counters of the union of both sets."""
        return CounterTables(self.known | other.known, self.seen | other.seen, self.covered | other.covered)


class ViewTables(NamedTuple):
    """The counters of a whole causal `past`, and of its part that is `awaited`."""

    past: CounterTables
    awaited: CounterTables

    def after_barrier(self, test: bool) -> ViewTables:
        """Return the tables in which the whole past is awaited if the test holds."""
        return ViewTables(self.past, self.past) if test else self


class InterpretationBuilder:
    """Builds the interpretations of states and of copies for one choice of barriers."""

    def __init__(self, graph: EventGraph, barriers: Barriers) -> None:
        self.graph, self.barriers = graph, barriers
        self._tables_after: Callable[[EventNode], ViewTables] = cache(self._compute_tables)

    def is_barrier(self, node: EventNode) -> bool:
        """Return whether this send or internal event is a barrier."""
        return self.graph.holds(self.barriers.send if node.sent else self.barriers.internal, node)

    def tables_before(self, node: EventNode) -> ViewTables:
        """Return the tables before a send or an internal event, but after its barrier."""
        return self._tables_after(node.timeline[-2]).after_barrier(self.is_barrier(node))

    def _compute_tables(self, node: EventNode) -> ViewTables:
        """Compute the counters (known, seen, covered) after an event, as `View.after_send` and `after_delivery` do."""
        if node.before is None:
            nothing = CounterTables(Counts(), Counts(), Counts())
            return ViewTables(nothing, nothing)
        if node.sent is None:  # an internal event
            return self.tables_before(node)
        send, (sender, number, dests), p = node.send_node or node, node.sent.message, node.process
        (known, seen, covered), awaited = self.tables_before(send)
        waited = awaited.known | Counts({(sender,): number - 1})  # the awaited messages, and the sender's earlier ones
        past = CounterTables(
            known | Counts({(sender,): number}),
            seen | Counts({(sender, sender): number, (sender, p): number}),
            covered | Counts({(k, d): t for (k,), t in waited.items() for d in dests}),
        )
        awaits_own_message = self.barriers.at_receiver if node.send_node else self.barriers.at_sender
        sent = ViewTables(past, awaited).after_barrier(awaits_own_message and self.is_barrier(send))
        if node.send_node is None:  # a send; a delivery goes on to merge these tables into the receiver's
            return sent
        mine = self._tables_after(node.before)
        past, awaited = mine.past.merge(sent.past), mine.awaited.merge(sent.awaited)
        seen_here = Counts({(k, p): min(t, past.seen[k, p]) for (k,), t in awaited.known.items()})
        return ViewTables(past, awaited._replace(seen=awaited.seen | seen_here))

    def interpret_state(self, process: int, state: Any, past: Past) -> Interpretation:
        """Build the interpretation of a process."""
        interpretation = build_interpretation(self.graph.algorithm, self.graph.processes, state=(process, state, past))
        node = self.graph.node_at(process, past)
        return _add_view(interpretation, STATE, past, node, node, self._tables_after(node))

    def interpret_copy(self, packet: Packet, sent: Sent) -> Interpretation:
        """Build the interpretation of a copy."""
        interpretation = build_interpretation(self.graph.algorithm, self.graph.processes, copy=(packet, sent.past))
        send = self.graph.node_of_send(sent)
        interpretation.tables[weak.COPY_DEPENDS_ON.data] = {(): send.depends_on}
        interpretation.tables[weak.IS_BARRIER.data] = {(): self.is_barrier(send)}
        return _add_view(interpretation, CONTROL, sent.past, send.timeline[-2], send, self.tables_before(send))


def tabulate_seen(past: Past) -> dict[tuple[int, ...], int]:
    """Compute the table of `PastCounters.seen` for a whole past."""
    own: dict[tuple[int, ...], int] = {(k, k): t for k, t in sorted(one.id for one in past.sent)}
    return {**own, **{(k, d): t for (k, t), d in sorted(past.delivered)}}


def _add_view(
    interpretation: Interpretation, holder: str, past: Past, node: EventNode, last: EventNode, view_tables: ViewTables
) -> Interpretation:
    """Add the view at `node`, and the dependencies of the events up to `last`, to the interpretation."""
    events = Counts((x.process,) for x in node.known if x.before)
    delivered = {(k, t, d): True for (k, t), d in past.delivered}
    whole = count_by_sender(past), tabulate_seen(past), view_tables.past.covered
    view: list[Any] = [*whole, *view_tables.awaited, events, delivered]
    tables = interpretation.tables
    tables |= zip(weak.view_symbols(holder), view, strict=True)
    for symbol in (weak.DEPENDS, weak.HIGHEST, weak.HIGHEST_TO, weak.SEEN_BEFORE, weak.DELIVERED_BEFORE):
        tables[symbol] = {}
    for one in past.sent:
        tables[weak.SEEN_BEFORE] |= {(*one.id, *at): t for at, t in tabulate_seen(one.past).items()}
        tables[weak.DELIVERED_BEFORE] |= {(*one.id, *m, d): True for m, d in one.past.delivered}
    for event in last.known:
        q, u = event.process, len(event.timeline) - 1
        for k, t, dests in sorted(event.dependencies):
            tables[weak.DEPENDS][q, u, k, t], tables[weak.HIGHEST][q, u, k] = True, t
            tables[weak.HIGHEST_TO] |= {(q, u, k, d): t for d in dests}
    interpretation.add_numbers(range(max(len(x.timeline) for x in last.known)))
    return interpretation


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
        builders = [(walk, InterpretationBuilder(walk.graph, barriers)) for walk in self.walks]
        return {
            STATE: [builder.interpret_state(*state) for walk, builder in builders for state in walk.states],
            CONTROL: [builder.interpret_copy(*copy) for walk, builder in builders for copy in walk.copies],
        }

    def find_plans(self, algorithm: SymbolicAlgorithm, channel: str) -> list[Plan]:
        """Return the plans that predict exactly when the model lets a copy wait in these runs; at least one plan.

        Plans that make the same predictions count as one, and the first is kept.
        """
        in_order = "channel" if channel == "fifo-delivery" or not any(walk.broke_fifo for walk in self.walks) else ""
        if all(offer.in_fifo_order for walk in self.walks for offer in walk.offers if offer.ready):
            in_order = "guard"
        options = [(waits, Barriers()) for waits in WAIT_RULES if waits != AWAITED]
        options += [(AWAITED, barriers) for barriers in _candidate_barriers(algorithm)]
        plans: dict[Any, Plan] = {}
        for waits, barriers in options:
            if (prediction := self._predict_waits(waits, barriers)) is not None:
                plans.setdefault(prediction, Plan(in_order, waits if in_order else "", barriers))
        return list(plans.values()) or [Plan(in_order)]

    def _predict_waits(self, waits: str, barriers: Barriers) -> tuple[Any, ...] | None:
        """Return how many messages of each process each copy waits for by this rule; None if the model differs."""
        predictions = []
        for walk in self.walks:
            builder = InterpretationBuilder(walk.graph, barriers)
            for offer in (one for one in walk.offers if one.in_fifo_order):
                sent, count = offer.sent, dict[tuple[int, ...], int]()
                if waits == AWAITED:
                    count = builder.tables_before(walk.graph.node_of_send(sent)).awaited.known
                elif WAIT_RULES[waits](ME) is not smt.ZERO:
                    count = {(k,): t for (k, d), t in tabulate_seen(sent.past).items() if d == sent.message.sender}
                # By the rule, the copy is ready if each missing message k.t is later than those that it waits for.
                if offer.ready != all(count.get((k,), 0) < t for k, t in offer.missing):
                    return None
                predictions.append(frozenset(count.items()))
        return tuple(predictions)


def find_predicates(action: Action | None, holder: str, variables: Container[Term]) -> list[Term]:
    """Return a step's Boolean subterms that read only `holder` and these variables, and their negations."""

    def fits(term: Term) -> bool:
        is_local = all(symbol.role == holder for symbol in term.symbols)
        return is_local and term.sort == smt.BOOL and term.op != "const" and all(x in variables for x in term.free)

    todo, found = [cell.value for cell in action.cells] if action else [], dict[Term, None]()
    seen = set(todo)
    for term in todo:
        if fits(term):
            found |= {term: None, smt.not_(term): None}
        todo += [part for part in term.args if part not in seen]
        seen.update(term.args)
    return list(found)[: 2 * MAX_BARRIER_TESTS]


def _candidate_barriers(algorithm: SymbolicAlgorithm) -> Iterator[Barriers]:
    """Yield the definitions of barriers to try, built from the tests in `send` and `internal`."""
    sends, internals = (find_predicates(step, STATE, (ME, DEPENDS_ON)) for step in (algorithm.send, algorithm.internal))
    internals = [smt.FALSE, smt.TRUE, *internals] if algorithm.internal else [smt.FALSE]
    for send, internal in product([smt.TRUE, *sends], internals) if algorithm.semantic else ():
        # A barrier's own message is awaited at once by nobody, by its sender, or by its receivers too.
        yield from (Barriers(send, internal, *own) for own in ((False, False), (True, False), (True, True)))


def sample_weak(
    loaded: LoadedModel, algorithm: SymbolicAlgorithm, bounds: Bounds, on_progress: Callable[[str], None]
) -> WeakSamples:
    """Like `sample_direct`, but a run continues after a violation of causal order, unless the order is semantic."""
    samples = WeakSamples()
    take_walks(loaded, bounds, on_progress, lambda run, seed: WeakWalk(run, algorithm, samples, seed))
    return samples


class WeakWalk(RandomWalk):
    """A random run that records its `states`, `copies` and `offers`, and whether a delivery `broke_fifo` order."""

    def __init__(self, run: Run, algorithm: SymbolicAlgorithm, samples: WeakSamples, seed: int) -> None:
        super().__init__(run, algorithm, samples, seed)
        samples.walks.append(self)
        self.graph, self.broke_fifo = EventGraph(run.calls, algorithm, self.process_count), False
        self.unicast_bias *= 2
        self.receive_bias *= 2
        self.states: list[tuple[int, Any, Past]] = [self._state_and_past(1)]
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
        alternatives = Counter(e[:2] for e in receives)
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
