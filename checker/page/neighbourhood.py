"""Precompute the graph of global states near a recorded run, so that the viewer can branch without a server.

States nearest to the run are explored first. A send that is not in the run counts as six steps, so that other orders of
the same messages can be followed to their end before the size limit is reached.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from precede.models import Packet

from ..errors import PrecedeError
from ..result import Event, SendEvent, Witness
from ..run import Run, StepTaken
from ..run.explanations import explained
from ..run.system import ImpossibleStep
from ..run.violations import broken_at_end, inexact_packet, inexact_state
from ..symbolic.refutations import holds_at_end
from ..trace.data import Trace
from .executing import Execution
from .others import enabled_but_sends, offers_all_sends
from .records import violation_record
from .telling import with_names

NEW_SEND = 6
SHORT_RUN = 20
"""Longer runs get proportionally fewer states, since a state with a longer past takes more time."""
NEVER, LATER, UNKNOWN = 0, 1, 2
"""A state's outlook: whether the recorded run's violated property can be violated in or after it."""


@dataclass
class _Node:
    """A global state. An edge is (move, target node, *violations of that step). `edges` is None until explored."""

    run: Run
    pending: int
    broken: list[int]
    edges: list[tuple[int, ...]] | None = None


def neighbourhood(trace: Trace, told: Execution, states: int, size: int) -> dict[str, Any]:
    """Return the graph around a run, limited to `states` additional states and `size` bytes.

    `nodes` holds [pending, violations, outlook, edges] per state, without edges at the frontier. `recorded` gives the
    node of each state of the run. `complete` says that the graph contains every run within the bounds.
    """
    graph = _Graph(trace, told)
    recorded = [graph.node(run) for run in told.states]
    graph.explore(
        recorded, len(graph.nodes) + states * SHORT_RUN // max(SHORT_RUN, len(trace.steps)), graph.pool.size + size
    )
    nodes = [
        [node.pending, node.broken, outlook, *([] if node.edges is None else [node.edges])]
        for node, outlook in zip(graph.nodes, graph.outlooks(), strict=True)
    ]
    return {
        "nodes": nodes,
        "recorded": recorded,
        "allSends": graph.all_sends,
        "complete": graph.all_sends and all(node.edges is not None for node in graph.nodes),
    }


class _Graph:
    def __init__(self, trace: Trace, told: Execution) -> None:
        self.trace, self.told, self.pool = trace, told, told.recorder.pool
        self.all_sends = offers_all_sends(trace)
        self.sends = {step.id: step.event for step in trace.steps if step.is_send}
        self.judged = [property for property, truth in told.truths[0].items() if truth is not None]
        self.nodes: list[_Node] = []
        self._bytes = 0
        self._numbers: dict[object, int] = {}
        self._inexact: dict[object, bool] = {}

    def node(self, run: Run) -> int:
        """Return the number of the state that `run` has reached, adding a node if it is new."""
        key = run.global_state(), run.deliveries if "TotalOrder" in self.judged else None
        if key not in self._numbers:
            broken = [self._violation(p, explained(run, p, ())) for p in self.judged if self._is_broken(run, p)]
            self.nodes.append(_Node(run, self.told.recorder.pending(run), broken))
            self._bytes += _size([self.nodes[-1].pending, broken, UNKNOWN])
            self._numbers[key] = len(self.nodes) - 1
        return self._numbers[key]

    def explore(self, recorded: list[int], most_nodes: int, most_bytes: int) -> None:
        """Expand states nearest first, breaking ties in favour of those near either end of the run."""
        queue = sorted((0, min(len(recorded) - step, step + 2), number) for step, number in enumerate(recorded))
        while queue and len(self.nodes) < most_nodes:
            if self.pool.size + self._bytes > most_bytes:
                return
            distance, origin, number = heapq.heappop(queue)
            node = self.nodes[number]
            if node.edges is not None:
                continue
            try:
                found = list(self._edges(node.run))
            except PrecedeError:
                if node.run.calls.program:
                    return  # each further failure could cost the program's full timeout
                continue  # the model fails away from the recorded run: the graph ends here
            node.edges = [edge for _, edge in found]
            self._bytes += _size(node.edges)
            for length, edge in found:
                heapq.heappush(queue, (distance + length, origin, edge[1]))

    def _edges(self, run: Run) -> Iterator[tuple[int, tuple[int, ...]]]:
        scripted = [event for p, local in run.locals.items() if (event := self.sends.get((p, local.sent + 1)))]
        sends: Iterable[Event] = run.enabled_sends() if self.all_sends else scripted
        for event in (*(other.event for other in enabled_but_sends(run)), *sends):
            after = run.branch()
            try:
                taken = after.take(event)
            except ImpossibleStep:
                continue
            edge = self.told.recorder.move(taken, run.locals), self.node(after), *self._wrong(run, after, taken)
            yield NEW_SEND if isinstance(event, SendEvent) and event not in scripted else 1, edge

    def _wrong(self, before: Run, after: Run, taken: StepTaken) -> Iterator[int]:
        for property in sorted(taken.wrong):
            yield self._violation(property, explained(after, property, (taken.event,), taken))
        claim = self.told.claim
        if claim is not None and holds_at_end(claim, after, before.locals, taken) is False:
            yield self._violation(claim.name, explained(after, claim.name, (taken.event,)))

    def _violation(self, property: str, witness: Witness) -> int:
        explanation = with_names(self.trace, witness.explanation)
        return self.pool.index(violation_record(property, witness) | {"explanation": explanation})

    def _is_broken(self, run: Run, property: str) -> bool:
        if property != "Minimality":
            return bool(broken_at_end(run, property))
        known = self._inexact  # states and packets recur in many global states
        transits = [t for t in run.in_transit.values() if isinstance(t.packet, Packet) and t.packet.to not in run.down]
        known.update({local.key: inexact_state(run, p) for p, local in run.locals.items() if local.key not in known})
        known.update({t.key: inexact_packet(run, t) for t in transits if t.key not in known})
        return any(known[local.key] for local in run.locals.values()) or any(known[t.key] for t in transits)

    def outlooks(self) -> list[int]:
        """Return each state's outlook: NEVER only if all its successors were explored. Ignores infinite runs."""
        violation = self.trace.violation
        if violation is None or violation.loop is not None or violation.property not in self.judged:
            return [UNKNOWN] * len(self.nodes)
        sources = defaultdict(list)
        bad, unexplored = [], []
        for number, node in enumerate(self.nodes):
            broken = list(node.broken)
            for _, target, *wrong in node.edges or ():
                sources[target].append(number)
                broken += wrong
            if any(self.pool.all[index]["property"] == violation.property for index in broken):
                bad.append(number)
            elif node.edges is None or not self.all_sends:
                unexplored.append(number)
        found = [NEVER] * len(self.nodes)
        for outlook, stack in ((LATER, bad), (UNKNOWN, unexplored)):
            while stack:
                if found[number := stack.pop()] == NEVER:
                    found[number] = outlook
                    stack += sources[number]
        return found


def _size(numbers: object) -> int:
    """Return the size in bytes of nested lists of numbers as JSON, plus a comma."""
    return len(str(numbers).replace(" ", "")) + 1
