"""Computes concrete values for the functions of the weak-order theory from the causal pasts of a real run.

Candidate invariants are evaluated in these finite interpretations. A barrier is an event after which messages wait for
its whole causal past; the messages in that past are "awaited".
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import cache
from typing import Any, NamedTuple

from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.model_calls import ModelCalls
from precede.models import Packet
from ...smt.evaluation import Interpretation, Tables
from ...smt.terms import INT, Term
from ...symexec.algorithm import CONTROL, DEPENDS_ON, ME, STATE, SymbolicAlgorithm
from ...symexec.concrete import tabulate
from ..base.sampling import build_interpretation, collect_integers, count_by_sender
from . import axioms as w
from .axioms import Barriers

Counts = Counter[tuple[int, ...]]
"""A table of numbers. `|` is the maximum of two tables."""


class EventNode:
    """A process after one of its events under semantic order, or at its start. `origin` is a delivery's send."""

    def __init__(
        self, process: int, before: EventNode | None = None, sent: Sent | None = None, depends_on: int = 0,
        origin: EventNode | None = None,
    ) -> None:  # fmt: skip
        self.process, self.before, self.sent, self.depends_on, self.origin = process, before, sent, depends_on, origin
        self.timeline: tuple[EventNode, ...] = (*(before.timeline if before else ()), self)
        """The nodes of this process up to this one, indexed by event number."""
        sources = [x for x in (before and before.timeline[depends_on], origin) if x]
        self.dependencies: frozenset[Any] = frozenset([sent.message] if sent else []).union(
            *(x.dependencies for x in sources)
        )
        """The messages that this event sends or depends on."""
        self.known: frozenset[EventNode] = frozenset([self]).union(*(x.known for x in (before, origin) if x))


class EventGraph:
    """The interned event nodes of one model with a fixed number of processes, and the model's step at each."""

    def __init__(self, calls: ModelCalls, algorithm: SymbolicAlgorithm, processes: int) -> None:
        self.calls, self.algorithm, self.processes = calls, algorithm, processes
        self.step, self.holds, self._interpretation = (
            cache(self._step),
            cache(self._holds),
            cache(self._interpret_pre_state),
        )
        self._nodes: dict[Any, EventNode] = {}
        self._sends: dict[int, tuple[Sent, EventNode]] = {}  # by identity: a Sent with events is slow to hash

    def node_at(self, process: int, past: Past) -> EventNode:
        """Return the node of a process with this past."""
        node = self._intern(process)
        for kind, sent, depends_on in past.events:
            node = self._intern(
                process, node, sent, depends_on, self.node_of_send(sent) if sent and kind != "send" else None
            )
        return node

    def node_of_send(self, sent: Sent) -> EventNode:
        """Return the node just after a send."""
        if id(sent) not in self._sends:
            sender = sent.message.sender
            self._sends[id(sent)] = (
                sent,
                self._intern(sender, self.node_at(sender, sent.past), sent, sent.depends_on or 0),
            )
        return self._sends[id(sent)][1]

    def _intern(
        self, process: int, before: EventNode | None = None, sent: Sent | None = None, depends_on: int = 0,
        origin: EventNode | None = None,
    ) -> EventNode:  # fmt: skip
        if (key := (process, before, sent and sent.message, depends_on, origin)) not in self._nodes:
            self._nodes[key] = EventNode(process, before, sent, depends_on, origin)
        return self._nodes[key]

    def state(self, node: EventNode) -> Any:
        """Return the model's state at a node. `depends_on` identifies the alternative that each event took."""
        return self.step(node).state if node.before else self.calls.start(node.process)

    def _step(self, node: EventNode) -> Any:
        state, p = self.state(node.timeline[-2]), node.process
        if node.origin:
            steps = self.calls.receive(state, next(x for x in self.step(node.origin).packets if x.to == p))
        else:
            steps = self.calls.send(state, node.sent.message) if node.sent else self.calls.internal(p, state)
        return next(step for step in steps if step.depends_on == node.depends_on)

    def _interpret_pre_state(self, node: EventNode) -> Interpretation:
        tables = Tables()
        tabulate(self.algorithm.state, self.state(node.timeline[-2]), STATE, tables)
        numbers = sorted({*range(len(node.timeline)), *collect_integers(tables)})
        return Interpretation(self.processes, numbers, tables, {ME: node.process, DEPENDS_ON: node.depends_on})

    def _holds(self, test: Term, node: EventNode) -> bool:
        return bool(test.data if test.op == "const" else self._interpretation(node).evaluate(test))

    def find_sends(self, packet: Packet, past: Past) -> list[Sent]:
        """Return the sends after this past that transmit the packet: one for each dependency that yields it."""
        if not self.algorithm.semantic:
            return [Sent(packet.message, past)]
        steps = self.calls.send(self.state(self.node_at(packet.sender, past)), packet.message)
        return [Sent(packet.message, past, step.depends_on) for step in steps if packet in step.packets]


class ViewTables(NamedTuple):
    """The tables of `View.past` and of `View.awaited`."""

    past: tuple[Counts, ...]
    awaited: tuple[Counts, ...]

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
        if node.before is None:
            return ViewTables(*[(Counts(),) * 3] * 2)
        if node.sent is None:
            return self.tables_before(node)
        send, (sender, number, dests), p = node.origin or node, node.sent.message, node.process
        (known, seen, covered), awaited = self.tables_before(send)
        waited = awaited[0] | Counts({(sender,): number - 1})
        past = (
            known | Counts({(sender,): number}),
            seen | Counts({(sender, sender): number, (sender, p): number}),
            covered | Counts({(k, d): t for (k,), t in waited.items() for d in dests}),
        )
        at_once = self.barriers.at_receiver if node.origin else self.barriers.at_sender
        sent = ViewTables(past, awaited).after_barrier(at_once and self.is_barrier(send))
        if node.origin is None:
            return sent
        both = zip(self._tables_after(node.before), sent, strict=True)
        whole, (known, seen, covered) = (tuple(a | b for a, b in zip(*x, strict=True)) for x in both)
        return ViewTables(
            whole, (known, seen | Counts({(k, p): min(t, whole[1][k, p]) for (k,), t in known.items()}), covered)
        )

    def interpret_state(self, process: int, state: Any, past: Past) -> Interpretation:
        """Build the interpretation of a process."""
        interpretation = build_interpretation(self.graph.algorithm, self.graph.processes, state=(process, state, past))
        node = self.graph.node_at(process, past)
        return _add_view(interpretation, STATE, past, node, node, self._tables_after(node))

    def interpret_copy(self, packet: Packet, sent: Sent) -> Interpretation:
        """Build the interpretation of a copy."""
        interpretation = build_interpretation(self.graph.algorithm, self.graph.processes, copy=(packet, sent.past))
        send = self.graph.node_of_send(sent)
        interpretation.tables |= {
            w.COPY_DEPENDS_ON.data: {(): send.depends_on},
            w.IS_BARRIER.data: {(): self.is_barrier(send)},
        }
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
    view: list[Any] = [
        count_by_sender(past),
        tabulate_seen(past),
        view_tables.past[2],
        *view_tables.awaited,
        events,
        delivered,
    ]
    tables = interpretation.tables
    tables |= zip(w.view_symbols(holder), view, strict=True)
    tables |= {symbol: {} for symbol in (w.DEPENDS, w.HIGHEST, w.HIGHEST_TO, w.SEEN_BEFORE, w.DELIVERED_BEFORE)}
    for one in past.sent:
        tables[w.SEEN_BEFORE] |= {(*one.id, *at): t for at, t in tabulate_seen(one.past).items()}
        tables[w.DELIVERED_BEFORE] |= {(*one.id, *m, d): True for m, d in one.past.delivered}
    for event in last.known:
        q, u = event.process, len(event.timeline) - 1
        for k, t, dests in sorted(event.dependencies):
            tables[w.DEPENDS][q, u, k, t], tables[w.HIGHEST][q, u, k] = True, t
            tables[w.HIGHEST_TO] |= {(q, u, k, d): t for d in dests}
    interpretation.domains[INT] = sorted(
        {*interpretation.domains[INT], *range(max(len(x.timeline) for x in last.known))}
    )
    return interpretation
