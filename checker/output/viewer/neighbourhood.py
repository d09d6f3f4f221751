"""Precompute the graph of global states near a recorded run, so that the viewer can branch without a server.

States nearest to the run are explored first, as in Dijkstra's algorithm. A send that is not in the run counts as six
steps, so that other orders of the same messages can be followed to their end before a limit is reached.

A state's *outlook* says whether the run's violation is reachable from it. Steps, violations and undelivered messages
are given as indices into the `Pool`.
"""

import heapq
import math
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.checker.core.causal_past import Past
from precede.checker.core.properties import depends_on_delivery_order
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import Counterexample, Event, SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.explanations import explain_violation
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.core.semantics.violations import (
    is_violated_in_state,
    packet_violates_minimality,
    state_violates_minimality,
)
from precede.checker.core.trace.data import Trace
from precede.checker.prover.refutations import holds_at_end
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import ModelError, PrecedeError
from precede.models import Packet
from .descriptions import apply_names
from .enabled import enabled_except_sends, offers_all_sends
from .entries import encode_violation
from .replay import Replay
from .work_limit import WorkLimit

NEW_SEND_COST = 6
SHORT_RUN = 20
"""Longer runs get proportionally fewer states, since a state with a longer past takes more time."""
NEVER, LATER, UNKNOWN = 0, 1, 2
"""The outlooks: the run's violated property cannot be violated in or after the state, can be, or we do not know."""


class _Edge(NamedTuple):
    """A step: its pool entry, the node that it leads to, and the violations that the step itself commits."""

    move: int
    target: int
    violations: tuple[int, ...]

    def as_json(self) -> list[int]:
        return [self.move, self.target, *self.violations]


class _Queued(NamedTuple):
    """A node to explore. The least comes first."""

    distance: int  # from the recorded run
    origin_rank: int  # how far from an end of that run the branch begins
    node: int


@dataclass
class _Node:
    """A global state, reached by `run`. `pending` is the entry of its refused packets and buffered messages. `edges`
    is None until the node is explored."""

    run: Run
    pending: int
    violations: list[int]
    edges: list[_Edge] | None = None

    def as_json(self, outlook: int) -> list[Any]:
        if self.edges is None:
            return [self.pending, self.violations, outlook]
        return [self.pending, self.violations, outlook, [edge.as_json() for edge in self.edges]]


def build_neighbourhood(
    trace: Trace, replayed: Replay, states: int, size: int, work: float = math.inf
) -> dict[str, Any]:
    """Return the graph around a run, limited to `states` additional states, `size` bytes, and `work` (`WorkLimit`).

    `nodes` holds [pending, violations, outlook, edges] per state, without edges at the frontier. `recorded` gives the
    node of each state of the run. `complete` says that the graph contains every run within the bounds.
    """
    graph = _Graph(trace, replayed)
    recorded = [graph.add_recorded_node(step) for step in range(len(replayed.states))]
    max_nodes = len(graph.nodes) + states * SHORT_RUN // max(SHORT_RUN, len(trace.steps))
    limit = WorkLimit(work, trace, replayed.recorder)
    with limit.counting_lines():
        graph.explore(recorded, max_nodes, graph.pool.size + size, limit)
    nodes = [node.as_json(outlook) for node, outlook in zip(graph.nodes, graph.outlooks(), strict=True)]
    return {
        "nodes": nodes,
        "recorded": recorded,
        "allSends": graph.all_sends,
        "complete": graph.all_sends and all(node.edges is not None for node in graph.nodes),
    }


class _Graph:
    """The graph of global states while it is being explored."""

    def __init__(self, trace: Trace, replayed: Replay) -> None:
        self.trace, self.replayed, self.pool = trace, replayed, replayed.recorder.pool
        self.all_sends = offers_all_sends(trace)  # if not, only those of the recorded run are offered
        self.recorded_sends = {step.id: step.event for step in trace.steps if step.is_send}
        initial_truths = replayed.truths[0]  # None for a property that cannot be evaluated in a state
        self.properties = [property for property, truth in initial_truths.items() if truth is not None]
        self._tracks_order = any(map(depends_on_delivery_order, self.properties))
        self.nodes: list[_Node] = []
        self._bytes = 0  # of the nodes as JSON
        self._numbers: dict[object, int] = {}  # the position in `nodes` of each global state
        self._pasts: dict[Past, Past] = {}  # one object for all equal ones
        self._is_inexact: dict[object, bool] = {}  # whether a process state or a packet violates Minimality

    def add_recorded_node(self, step: int) -> int:
        """Return the number of the state after a step of the run. A crowded one is not examined."""
        run = self.replayed.states[step]
        if step not in self.replayed.crowded:
            return self.add_node(run)
        self.nodes.append(_Node(run, self.replayed.pending[step - 1], []))
        return len(self.nodes) - 1

    def add_node(self, run: Run) -> int:
        """Return the number of the state that `run` has reached, adding a node if it is new."""
        # Pasts nest. Comparing two that are equal, but share no objects, would take twice as long with each message.
        for p, local in run.locals.items():
            run.locals[p] = local._replace(past=self._pasts.setdefault(local.past, local.past))
        key = run.global_state(), run.deliveries if self._tracks_order else None
        if key not in self._numbers:
            violated = (p for p in self.properties if self._is_violated(run, p))
            violations = [self._store_violation(p, explain_violation(run, p, ())) for p in violated]
            self.nodes.append(_Node(run, self.replayed.recorder.record_pending(run), violations))
            self._bytes += _json_size([self.nodes[-1].pending, violations, UNKNOWN])
            self._numbers[key] = len(self.nodes) - 1
        return self._numbers[key]

    def explore(self, recorded: list[int], max_nodes: int, max_bytes: int, limit: WorkLimit) -> None:
        """Expand states nearest first, breaking ties in favour of those near the end of the run, or its start."""
        origins = ((step, number) for step, number in enumerate(recorded) if step not in self.replayed.crowded)
        queue = sorted(_Queued(0, min(len(recorded) - step, step + 2), number) for step, number in origins)
        while queue and len(self.nodes) < max_nodes and limit.left >= 0:
            if self.pool.size + self._bytes > max_bytes:
                return
            distance, origin_rank, number = heapq.heappop(queue)
            node = self.nodes[number]
            if node.edges is not None:
                continue
            costs_and_edges = []
            limit.charge_state(node.run)
            try:
                for cost_and_edge in self._edges(node.run):
                    costs_and_edges.append(cost_and_edge)
                    limit.charge_step(node.run)
                    if limit.left < 0:
                        return
            except PrecedeError as error:
                if node.run.calls.program or isinstance(error.__cause__, CallStopped):
                    return  # each further failure could cost the full time limit
                continue  # the model fails away from the recorded run: the graph ends here
            node.edges = [edge for _, edge in costs_and_edges]
            self._bytes += _json_size([edge.as_json() for edge in node.edges])
            for cost, edge in costs_and_edges:
                heapq.heappush(queue, _Queued(distance + cost, origin_rank, edge.target))

    def _edges(self, run: Run) -> Iterator[tuple[int, _Edge]]:
        """Yield (cost, edge) for each step enabled in the run's state, adding the target nodes."""
        next_messages = [(p, local.sent + 1) for p, local in run.locals.items()]
        scripted = [self.recorded_sends[message] for message in next_messages if message in self.recorded_sends]
        sends: Iterable[Event] = run.enabled_sends() if self.all_sends else scripted
        for event in (*(other.event for other in enabled_except_sends(run)), *sends):
            after = run.branch()
            try:
                step = after.take(event)
            except ImpossibleStep:
                continue
            move = self.replayed.recorder.record_move(step, run.locals)
            edge = _Edge(move, self.add_node(after), tuple(self._step_violations(run, after, step)))
            is_new_send = isinstance(event, SendEvent) and event not in scripted
            yield (NEW_SEND_COST if is_new_send else 1), edge

    def _step_violations(self, before: Run, after: Run, step: StepTaken) -> Iterator[int]:
        for property in sorted(step.wrong):
            yield self._store_violation(property, explain_violation(after, property, (step.event,), step))
        claim = self.replayed.claim
        if claim is not None and holds_at_end(claim, after, before.locals, step) is False:
            yield self._store_violation(claim.name, explain_violation(after, claim.name, (step.event,)))

    def _store_violation(self, property: str, counterexample: Counterexample) -> int:
        explanation = apply_names(self.trace, counterexample.explanation)
        return self.pool.intern(encode_violation(property, counterexample) | {"explanation": explanation})

    def _is_violated(self, run: Run, property: str) -> bool:
        if property != MINIMALITY.name:
            try:
                return bool(is_violated_in_state(run, property))
            except ModelError:  # in a next step; so this state gets no edges either, and its outlook stays unknown
                return False
        inexact = self._is_inexact  # a cache, since states and packets recur in many global states
        transits = [t for t in run.in_transit.values() if isinstance(t.packet, Packet) and t.packet.to not in run.down]
        for p, local in run.locals.items():
            if local.key not in inexact:
                inexact[local.key] = state_violates_minimality(run, p)
        for transit in transits:
            if transit.key not in inexact:
                inexact[transit.key] = packet_violates_minimality(run, transit)
        return any(inexact[local.key] for local in run.locals.values()) or any(inexact[t.key] for t in transits)

    def outlooks(self) -> list[int]:
        """Return each state's outlook: NEVER only if all its successors were explored. Ignores infinite runs."""
        violation = self.trace.violation
        if violation is None or violation.loop is not None or violation.property not in self.properties:
            return [UNKNOWN] * len(self.nodes)
        predecessors = defaultdict(list)
        violating, unexplored = [], []
        for number, node in enumerate(self.nodes):
            violations = list(node.violations)
            for edge in node.edges or ():
                predecessors[edge.target].append(number)
                violations += edge.violations
            if any(self.pool.values[index]["property"] == violation.property for index in violations):
                violating.append(number)
            elif node.edges is None or not self.all_sends:
                unexplored.append(number)
        # Walk backwards from the violations, and then from the states with unknown successors.
        outlooks = [NEVER] * len(self.nodes)
        for outlook, stack in ((LATER, violating), (UNKNOWN, unexplored)):
            while stack:
                number = stack.pop()
                if outlooks[number] == NEVER:
                    outlooks[number] = outlook
                    stack += predecessors[number]
        return outlooks


def _json_size(numbers: object) -> int:
    """Return the size in bytes of nested lists of numbers as JSON, plus a comma."""
    return len(str(numbers).replace(" ", "")) + 1
