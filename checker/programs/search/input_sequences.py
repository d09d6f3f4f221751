"""Finds all sequences of inputs that one process of a program gets in some run, as a deterministic automaton.

A search with partial-order reduction that skips no receipt of this process has a path for each such sequence. An edge
of its graph is an *own edge* if it is a step of this process. All other edges are hidden by the subset construction,
like the empty moves of an automaton: if the paths are "Q sends, P gets x" and "R sends, P gets y", P's inputs are x or
y.
"""

# mypy: disable-error-code="no-any-return"

from bisect import bisect_right
from collections.abc import Iterator

import numpy as np

from precede.checker.core.limits import Aborted, LimitMonitor
from precede.checker.search.explicit.reduction.reduced_search import ReducedSearch
from precede.checker.search.explicit.reduction.reduced_tables import ALL_EDGES
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.storage.tables import CRASHED_ID, Array
from precede.checker.support.native.arrays import Bytes, Int64s
from precede.checker.support.native.kernels import kernel
from ..conformance import Continuations
from ..model import Program
from ..nodes import Input, Node
from ..reply_cache import MAX_IDLE_INPUTS, node_of

STATE_BITS = 32
STATE_MASK = (1 << STATE_BITS) - 1
"""The label of an edge has its target in these bits. Above them, an own edge has the number of its node plus 1."""


class EndlessInputs(Exception):
    """A process can get more than `MAX_IDLE_INPUTS` inputs, and so probably infinitely many."""


def find_input_sequences(space: StateSpace, process: int, watch: LimitMonitor) -> Continuations:
    """Return the input sequences of a process (from 0). Raises EndlessInputs, and Aborted if `watch` stops it."""
    search = ReducedSearch.over(space, watch)
    search.watched, search.recorded = process, ALL_EDGES
    search.run()
    if not search.complete:
        raise Aborted
    return _Determinizer(space, search, process, watch).determinize(np.zeros(1, np.int64), depth=0)


class _Determinizer:
    """The subset construction on the graph of a completed `search`, whose initial state is 0."""

    def __init__(self, space: StateSpace, search: ReducedSearch, process: int, watch: LimitMonitor) -> None:
        self._watch = watch
        # The edges, as parallel arrays. `step` is the cached reaction of the process that moves.
        source, target, step = (column[: int(search.edges.size[0])] for column in search.edges[:-1])
        is_own = (step >= 0) & (space.pasts.owner[space.locals.past[search.uses.local[step]]] == process)
        own_steps, step_indexes = np.unique(step[is_own], return_inverse=True)
        step_nodes = [_find_node(space, search, process, each) for each in own_steps.tolist()]
        # Number the nodes, by id: merged nodes with different inputs are equal. None stands for a crash.
        self._nodes = list({id(node): node for node in (None, *step_nodes)}.values())
        numbers = {id(node): number for number, node in enumerate(self._nodes)}
        label = target.astype(np.int64)
        label[is_own] += (
            1 + np.array([numbers[id(node)] for node in step_nodes], np.int64)[step_indexes]
        ) << STATE_BITS
        # Sort the edges by source, as `list_exits` needs them, and give it scratch space.
        order = np.argsort(source, kind="stable")
        self._first, self._label = np.searchsorted(source[order], np.arange(search.states + 1)), label[order]
        self._is_seen, self._queue = np.zeros(search.states, np.uint8), np.zeros(search.states, np.int64)
        self._exits = np.zeros_like(label)
        self._by_states: dict[bytes, Continuations] = {}  # the results of `determinize`
        self._by_future: dict[tuple[tuple[int, int], ...], Continuations] = {}  # results with equal edges are one

    def determinize(self, states: Array, depth: int) -> Continuations:
        """Return the inputs that can follow in any of these global states, which `depth` inputs have led to."""
        if depth > MAX_IDLE_INPUTS:
            raise EndlessInputs
        if (key := states.tobytes()) not in self._by_states:
            if self._watch.is_interrupted():
                raise Aborted
            edges = [(node, self.determinize(targets, depth + 1)) for node, targets in self._list_inputs(states)]
            future = tuple([(id(node), id(rest)) for node, rest in edges])
            if future not in self._by_future:
                self._by_future[future] = Continuations.join(edges)
            self._by_states[key] = self._by_future[future]
        return self._by_states[key]

    def _list_inputs(self, states: Array) -> Iterator[tuple[Node, Array]]:
        """Yield each input that can come next, as its node, with the global states after it."""
        count = list_exits(states, self._first, self._label, self._is_seen, self._queue, self._exits)
        labels = np.unique(self._exits[:count])  # sorted, so those of one input are adjacent
        inputs, targets, start = (labels >> STATE_BITS).tolist(), labels & STATE_MASK, 0
        while start < len(inputs):
            end = bisect_right(inputs, inputs[start], start)
            if node := self._nodes[inputs[start] - 1]:
                yield node, targets[start:end]
            start = end


def _find_node(space: StateSpace, search: ReducedSearch, process: int, step: int) -> Node | None:
    """Return the node after the input of a cached step; None for a crash."""
    local, packet = int(search.uses.local[step]), int(search.uses.packet[step])
    if space.locals.model[space.steps.next[step]] == CRASHED_ID:
        return None
    event: Input
    if packet:
        event = space.model.copies[space.packets.copy[packet]]
    elif step == space.locals.internal[local]:
        event = None  # the timer
    else:  # a send: find which set of destinations has this step
        choice = space.send_steps.items[space.locals.sends[local] :][: space.system.width].tolist().index(step)
        dests = space.sets[space.choices[process, choice]]
        event = space.calls.build_message(process + 1, int(space.locals.sent[local]) + 1, dests, 0)
    program = space.calls.model
    assert isinstance(program, Program)
    return node_of(program.answers.step(space.model.states[space.locals.model[local]], event))


@kernel
def list_exits(states: Int64s, first: Int64s, label: Int64s, is_seen: Bytes, queue: Int64s, exits: Int64s) -> int:
    """Write into `exits` the labels of the own edges that `states` reach over hidden ones; return their number.

    The edges of state s are `first[s]` to `first[s + 1] - 1`. `is_seen` is zero before and after.
    """
    size, position, count = len(states), 0, 0
    for index in range(size):
        queue[index] = states[index]
        is_seen[states[index]] = 1
    while position < size:
        for edge in range(first[queue[position]], first[queue[position] + 1]):
            if label[edge] > STATE_MASK:
                exits[count] = label[edge]
                count += 1
            elif is_seen[label[edge]] == 0:
                is_seen[label[edge]] = 1
                queue[size] = label[edge]
                size += 1
        position += 1
    for index in range(size):
        is_seen[queue[index]] = 0
    return count
