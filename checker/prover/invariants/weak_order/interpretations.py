"""Computes the tables of values on which guessed invariants are tested, for a model that keeps only a weak order.

trusted/theories/weak_order/axioms.py describes what a process knows by a `View`: counters for its whole causal past,
and for the awaited part of it. This module is the concrete counterpart, with tables of numbers in place of terms. A
table `known` of {(1,): 2}, for example, says that the past has the first two messages of process 1. The tables after an
event are computed from those before it, along the nodes of event_graph.py.
"""

from collections import Counter
from collections.abc import Callable
from functools import cache, partial
from typing import Any, NamedTuple

from precede.checker.core.causal_past import Past, Sent
from precede.models import Packet
from ...trusted.smt.evaluation import Interpretation
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ...trusted.theories.weak_order import axioms as weak
from ...trusted.theories.weak_order.axioms import Barriers
from ..base.interpretations import CopyWithPast, StateWithPast, Table, build_interpretation, count_by_sender
from .event_graph import EventGraph, EventNode

Counts = Counter[tuple[int, ...]]
"""A table of numbers. `|` is the maximum of two tables."""


class CounterTables(NamedTuple):
    """The counters that describe a set of messages; `PastCounters` has the same as terms."""

    known: Counts  # at (k,): the latest message of k in the set
    seen: Counts  # at (k, d): the latest message of k that d is known to have sent or delivered
    covered: Counts  # at (k, d): the latest message of k that some message to d waits for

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
        self._interpret = partial(build_interpretation, graph.algorithm, graph.processes)
        self._tables_after: Callable[[EventNode], ViewTables] = cache(self._compute_tables)

    def is_barrier(self, node: EventNode) -> bool:
        """Return whether this send or internal event is a barrier."""
        return self.graph.holds(self.barriers.send if node.sent else self.barriers.internal, node)

    def tables_before(self, node: EventNode) -> ViewTables:
        """Return the tables before a send or an internal event, but after its barrier."""
        return self._tables_after(node.previous).after_barrier(self.is_barrier(node))

    def _compute_tables(self, node: EventNode) -> ViewTables:
        """Compute the tables after an event, as `View.after_send` and `View.after_delivery` do with terms."""
        if node.before is None:  # the start
            nothing = CounterTables(Counts(), Counts(), Counts())
            return ViewTables(nothing, nothing)
        if node.sent is None:  # an internal event
            return self.tables_before(node)
        if node.send_node is None:  # a send
            return self._tables_with_message(node, node.sent, node.process, self.barriers.at_sender)
        arriving = self._tables_with_message(node.send_node, node.sent, node.process, self.barriers.at_receiver)
        return _merge_at_delivery(self._tables_after(node.before), arriving, node.process)

    def _tables_with_message(self, send: EventNode, sent: Sent, process: int, awaits_at_once: bool) -> ViewTables:
        """Return the sender's tables with the message of `send` added, which `process` has sent or now delivers.

        `awaits_at_once` says whether the message itself is awaited, if its send is a barrier.
        """
        sender, number, dests = sent.message
        (known, seen, covered), awaited = self.tables_before(send)
        # The message waits for the awaited messages, and for the earlier ones of its sender.
        waits_for = awaited.known | Counts({(sender,): number - 1})
        past = CounterTables(
            known | Counts({(sender,): number}),
            seen | Counts({(sender, sender): number, (sender, process): number}),
            covered | Counts({(k, d): t for (k,), t in waits_for.items() for d in dests}),
        )
        return ViewTables(past, awaited).after_barrier(awaits_at_once and self.is_barrier(send))

    def interpret_state(self, process: int, state: Any, past: Past) -> Interpretation:
        """Build the interpretation of a process."""
        interpretation = self._interpret(state=StateWithPast(process, state, past))
        node = self.graph.node_at(process, past)
        _add_view(interpretation, STATE, past, node, self._tables_after(node))
        _add_history(interpretation, past, node)
        return interpretation

    def interpret_copy(self, packet: Packet, sent: Sent) -> Interpretation:
        """Build the interpretation of a copy."""
        interpretation = self._interpret(copy=CopyWithPast(packet, sent.past))
        send = self.graph.node_of_send(sent)
        # Two constants describe the copy's send. `data` is the symbol of such a term, and its table has the one key ().
        interpretation.tables[weak.COPY_DEPENDS_ON.data] = {(): send.depends_on}
        interpretation.tables[weak.IS_BARRIER.data] = {(): self.is_barrier(send)}
        # The view of a copy is that of its sender just before the send. The history includes the send itself.
        _add_view(interpretation, CONTROL, sent.past, send.previous, self.tables_before(send))
        _add_history(interpretation, sent.past, send)
        return interpretation


def _merge_at_delivery(mine: ViewTables, arriving: ViewTables, receiver: int) -> ViewTables:
    """Return the receiver's tables after a delivery, given its own (`mine`) and those that come with the message."""
    past = mine.past.merge(arriving.past)
    awaited = mine.awaited.merge(arriving.awaited)
    # In the awaited part, the receiver has seen what it has seen of the whole past, up to the last awaited message.
    seen_here = Counts({(k, receiver): min(t, past.seen[k, receiver]) for (k,), t in awaited.known.items()})
    return ViewTables(past, awaited._replace(seen=awaited.seen | seen_here))


def tabulate_seen(past: Past) -> Table:
    """Compute the table `seen` for a whole past. The messages are sorted, so the latest one of each key stays."""
    own: Table = {(k, k): t for k, t in sorted(send.id for send in past.sent)}
    return {**own, **{(k, d): t for (k, t), d in sorted(past.delivered)}}


def _add_view(interpretation: Interpretation, holder: str, past: Past, node: EventNode, counters: ViewTables) -> None:
    """Add a table for each function of the holder's `View`. `node` is the holder's latest event in `past`."""
    events = Counts((event.process,) for event in node.known if event.before)  # for each process, how many are known
    delivered = {(k, t, d): True for (k, t), d in past.delivered}
    whole_past = count_by_sender(past), tabulate_seen(past), counters.past.covered  # known, seen and covered
    view: list[Any] = [*whole_past, *counters.awaited, events, delivered]  # in the order of `view_symbols`
    interpretation.tables |= zip(weak.view_symbols(holder), view, strict=True)


def _add_history(interpretation: Interpretation, past: Past, last: EventNode) -> None:
    """Add the tables about earlier events: the past of each send in `past`, and the dependencies up to `last`."""
    tables = interpretation.tables
    for symbol in (weak.DEPENDS, weak.HIGHEST, weak.HIGHEST_TO, weak.SEEN_BEFORE, weak.DELIVERED_BEFORE):
        tables[symbol] = {}
    for send in past.sent:  # for each message, `seen` and the deliveries in the past of its own send
        tables[weak.SEEN_BEFORE] |= {(*send.id, *at): t for at, t in tabulate_seen(send.past).items()}
        tables[weak.DELIVERED_BEFORE] |= {(*send.id, *m, d): True for m, d in send.past.delivered}
    # DEPENDS(q, u, k, t): event u of q depends on message t of k. HIGHEST is the largest such t, and HIGHEST_TO the
    # largest that goes to d; the messages are sorted, so the last assignment is the one that stays.
    for event in last.known:
        q, u = event.process, len(event.timeline) - 1
        for k, t, dests in sorted(event.dependencies):
            tables[weak.DEPENDS][q, u, k, t] = True
            tables[weak.HIGHEST][q, u, k] = t
            tables[weak.HIGHEST_TO] |= {(q, u, k, d): t for d in dests}
    interpretation.add_numbers(range(max(len(x.timeline) for x in last.known)))  # so that quantifiers reach each event
