"""Finds liveness violations: runs that go round a cycle for ever, and never deliver a message.

Only fair cycles count. If P ticks for ever while Q could receive a packet all the time, the scheduler is at fault, not
the model. A strongly connected component has a fair cycle exactly when each fairness obligation is disabled in one of
its states or taken inside it.

`find_lasso` looks for such a cycle with an undelivered message. A cycle changes no causal past and uses no fault, so
all its states lack the same deliveries. The graphs here contain only some states, which are numbered anew as nodes.
"""

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from precede.checker.core.limits import Aborted
from precede.checker.support.native.arrays import Bools, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..states.enabled_actions import has_undelivered
from ..states.state_vectors import NO_ACTION, ThreadBuffers
from ..states.successors import expand_state
from ..states.visited import find_state
from ..storage.allocation import append, new_table, reserve
from ..storage.tables import Array, SpaceTables, StateStore
from .obligations import NO_DUTY, obligation_of
from .search import Lasso, Search

if TYPE_CHECKING:
    from networkx import MultiDiGraph

BLOCK_SIZE, MAX_BLOCK_EDGES = 4096, 1_000_000
"""The most states that are expanded between two checks of the limits, and the most edges that they could have."""

OUTSIDE = -1
"""The target of an edge that lies on no cycle of interest, for example because it changes a past or uses a fault."""
GraphEdge = tuple[int, int, int]
"""An edge as networkx names it: its source, its target, and its key among parallel edges."""


class Edges(NamedTuple):
    """A table of transitions. Their ends are states or nodes."""

    source: Int32s
    target: Int32s  # or OUTSIDE
    action: Int32s  # NO_ACTION only records an enabled obligation: a receipt that the scenario holds back
    duty: Int32s  # the fairness obligation that it fulfils
    size: Int64s


class StoredStates(NamedTuple):
    """The states of a finished search."""

    even: StateStore
    odd: StateStore
    is_split: bool  # whether the top bit of a state's hash selects its half; else all states are in `even`

    def row_of(self, number: int) -> Array:
        """Return the vector of the state with this number."""
        index, half = divmod(number, 2)
        row: Array = (self.odd if half else self.even).row[index]
        return row

    def count_numbers(self) -> int:
        """Return a number above those of all states. The smaller half leaves some numbers unused."""
        return 2 * int(max(self.even.size[0], self.odd.size[0]))


class ComponentGraph(NamedTuple):
    """A graph of nodes, divided into its strongly connected components."""

    states: Array  # for each node: the number of its state
    component: Array  # for each node: the number of its component, from 0
    edges: Edges
    inside: Bools  # for each edge: whether it stays inside a component


@kernel
def has_same_history(space: SpaceTables, row: Int32s, new: Int32s) -> bool:
    """Return whether two state vectors have the same causal pasts and the same fault counts."""
    processes, pasts = space.system.processes, space.locals.past
    for process in range(processes):
        if pasts[row[process]] != pasts[new[process]]:
            return False
    has_fault_counts = space.system.head > processes
    return not has_fault_counts or row[processes] == new[processes]


@kernel
def add_edges(
    space: SpaceTables, buffers: ThreadBuffers, stored: StoredStates, begin: int, end: int, edges: Edges, of_all: bool
) -> None:
    """Add the edges of the states `begin` to `end - 1`; unless `of_all`, only of those with an undelivered message.

    `edges` must have capacity, and all local steps must be computed.
    """
    successors = buffers.successors
    for number in range(begin, end):
        rows = stored.even if number % 2 == 0 else stored.odd
        if number // 2 >= rows.size[0]:
            continue
        row = rows.row[number // 2]
        if not of_all and not has_undelivered(space, row):
            continue
        successors.size[0] = 0
        expand_state(space, buffers, row, number)
        for index in range(successors.size[0]):
            new = edges.size[0]
            edges.source[new] = number
            edges.target[new] = OUTSIDE
            edges.action[new] = successors.action[index]
            edges.duty[new] = obligation_of(space, row, successors.action[index])
            after, hash = successors.row[index], successors.hash[index]
            if has_same_history(space, row, after):
                half = 1 if stored.is_split and hash >> np.uint64(63) != np.uint64(0) else 0
                edges.target[new] = 2 * find_state(stored.even if half == 0 else stored.odd, after, hash) + half
            edges.size[0] = new + 1


def find_lasso(search: Search, halves: list[StateStore], split: bool, bit: int | None = None) -> Lasso | None:
    """Return a fair cycle with an undelivered message among the states of a finished search, or None.

    With `split`, the top bit of a state's hash selects its half; else all states are in the first half. With the `bit`
    of Agreement, another process must have delivered the message.
    """
    even, odd = halves
    stored, tables = StoredStates(even, odd, split), search.space.kernel_tables
    if bit is not None:  # Agreement also covers messages that only crashed processes have delivered
        tables = tables._replace(system=tables.system._replace(partial_sends=False))
    edges = _collect_edges(search, tables, stored)
    if np.all(edges.target == OUTSIDE):
        return None
    graph = find_components(*_number_nodes(edges, stored.count_numbers()))
    del edges  # frees much memory: the graph has its own sources and targets
    check_limits(search)
    if not (fair := find_fair_components(graph.component, graph.edges.source, graph.inside, graph.edges.duty)):
        return None
    _, first_nodes = np.unique(graph.component, return_index=True)
    for chosen in fair:
        row = stored.row_of(graph.states[first_nodes[chosen]])  # all its states have the same deliveries
        if bit is None or search.monitor.global_monitor.evaluate(bit, row[None])[0] == bit:
            return find_fair_cycle(graph, chosen)
    return None


def find_endless_run(search: Search, halves: list[StateStore], split: bool) -> Lasso | None:
    """Return a fair cycle in whose states no run ends, or None. The arguments are as for `find_lasso`."""
    stored = StoredStates(halves[0], halves[1], split)
    edges = _collect_edges(search, search.space.kernel_tables, stored, of_all=True)
    must_move = np.zeros(stored.count_numbers(), bool)
    must_move[edges.source[(edges.duty != NO_DUTY) & (edges.target != edges.source)]] = True
    edges.target[~must_move[edges.source]] = OUTSIDE
    if np.all(edges.target == OUTSIDE):
        return None
    graph = find_components(*_number_nodes(edges, stored.count_numbers()))
    fair = find_fair_components(graph.component, graph.edges.source, graph.inside, graph.edges.duty)
    # Nobody is shown this run, so the actions of its cycle are not worked out.
    return Lasso(int(graph.states[np.argmax(graph.component == fair[0])]), []) if fair else None


def _collect_edges(search: Search, tables: SpaceTables, stored: StoredStates, of_all: bool = False) -> Edges:
    """Return the transitions out of the stored states that have an undelivered message, or `of_all` states."""
    edges, total = new_table(Edges), stored.count_numbers()
    block = max(2, min(BLOCK_SIZE, MAX_BLOCK_EDGES // search.max_successors))
    has_arrivals = search.space.script.arrived.any()
    for begin in range(0, total, block):
        first = int(edges.size[0])
        reserve(edges, block * search.max_successors)
        add_edges(tables, search.reset_buffers(), stored, begin, min(begin + block, total), edges, of_all)
        if has_arrivals:  # a receipt that only the scenario prevents counts as enabled, and is never taken
            new = slice(first, int(edges.size[0]))
            for number in np.unique(edges.source[new][edges.target[new] != OUTSIDE]):
                for packet in search.held_by_scenario(stored.row_of(number)):
                    append(edges, *np.array([[number], [OUTSIDE], [NO_ACTION], [packet]]))  # the columns of `Edges`
        check_limits(search)
    return trim_edges(edges)


def trim_edges(edges: Edges) -> Edges:
    """Return the edges without the unused part of their arrays."""
    size = int(edges.size[0])
    return Edges(edges.source[:size], edges.target[:size], edges.action[:size], edges.duty[:size], edges.size)


def _number_nodes(edges: Edges, numbers: int) -> tuple[Array, Edges]:
    """Return the states that are ends of edges, and the edges between their indices. States are below `numbers`."""
    has_target = edges.target != OUTSIDE
    is_node = np.zeros(numbers, bool)
    is_node[edges.source] = is_node[edges.target[has_target]] = True
    node_of = np.cumsum(is_node, dtype=np.int32) - 1
    targets = np.where(has_target, node_of[edges.target], OUTSIDE)
    return np.flatnonzero(is_node), edges._replace(source=node_of[edges.source], target=targets)


def find_components(states: Array, edges: Edges) -> ComponentGraph:
    """Divide a graph into its components. `states` has the state of each node."""
    has_target = edges.target != OUTSIDE
    sources, targets = edges.source[has_target], edges.target[has_target]
    component = find_strong_components(len(states), sources, targets)
    inside = np.zeros(len(has_target), bool)
    inside[has_target] = component[sources] == component[targets]
    return ComponentGraph(states, component, edges, inside)


def find_strong_components(nodes: int, sources: Array, targets: Array) -> Array:
    """Return the number of the strongly connected component of each node of a graph."""
    try:
        from scipy.sparse import coo_array, csgraph  # few searches need it, and it is slower to import than the engine
    except ModuleNotFoundError:  # as in a browser
        return _find_components_without_scipy(nodes, sources, targets)

    graph = coo_array((np.ones(len(sources), bool), (sources, targets)), shape=(nodes, nodes))
    component: Array = csgraph.connected_components(graph, connection="strong")[1]
    return component


def _find_components_without_scipy(nodes: int, sources: Array, targets: Array) -> Array:
    from networkx import DiGraph, strongly_connected_components

    graph = DiGraph()
    graph.add_nodes_from(range(nodes))
    # SciPy follows a node's edge to the highest node first. In the same order, the components get the same numbers.
    graph.add_edges_from(sorted(zip(sources.tolist(), targets.tolist(), strict=True), reverse=True))
    component = np.zeros(nodes, np.int32)
    for number, members in enumerate(strongly_connected_components(graph)):
        component[list(members)] = number
    return component


def find_fair_components(component: Array, sources: Array, inside: Array, duty: Array, losses: int = 0) -> list[int]:
    """Return the components with a cycle in which every fairness obligation is taken, or disabled in some state.

    `component` has an entry for each node. The other arrays have one for each edge: its source node, whether it stays
    inside its component, and its obligation. The receipts of `losses` packets are excused.
    """
    if not inside.any():
        return []
    sizes = np.bincount(component)
    has_cycle = np.zeros(len(sizes), bool)
    has_cycle[component[sources[inside]]] = True
    is_owed = (duty != NO_DUTY) & has_cycle[component[sources]]
    # A node or a component is packed with an obligation into `owner * span + offset`: NumPy sorts integers much faster
    # than rows of two. With `return_counts`, `np.unique` sorts, and does not use its slower hash table.
    lowest = int(duty.min())
    span = int(duty.max()) - lowest + 1

    def pack(owners: Array, offsets: Array) -> Array:
        pairs: Array = owners.astype(np.int64) * span + offsets
        return pairs

    # For each component and fairness obligation, count the nodes in which it is enabled.
    enabled_at_nodes, _ = np.unique(pack(sources[is_owed], duty[is_owed] - lowest), return_counts=True)
    nodes, offsets = np.divmod(enabled_at_nodes, span)
    enabled, node_counts = np.unique(pack(component[nodes], offsets), return_counts=True)
    owners, offsets = np.divmod(enabled, span)

    # An obligation is neglected if it is enabled in all nodes of its component, and no edge inside fulfils it.
    is_neglected = node_counts == sizes[owners]
    is_taken = is_owed & inside
    taken = np.sort(pack(component[sources[is_taken]], duty[is_taken] - lowest))  # sorted keys are looked up faster
    is_neglected[np.searchsorted(enabled, taken)] = False

    is_receipt = offsets + lowest > 0  # a receipt's obligation is its packet's number; all others are negative
    neglected_receipts = np.bincount(owners[is_neglected & is_receipt], minlength=len(sizes))
    neglected_others = np.bincount(owners[is_neglected & ~is_receipt], minlength=len(sizes))
    fair: list[int] = np.flatnonzero(has_cycle & (neglected_receipts <= losses) & (neglected_others == 0)).tolist()
    return fair


def find_fair_cycle(graph: ComponentGraph, chosen: int) -> Lasso:
    """Return a short fair cycle within the component `chosen`, which must have one.

    Most components have a fair one among the shortest cycles through each edge of their first node. Otherwise the
    result visits every edge of the component, which is long but always fair.
    """
    from networkx import MultiDiGraph

    edges, own = graph.edges, MultiDiGraph()
    enabled: dict[int, set[int]] = {}
    for index in np.flatnonzero(graph.component[edges.source] == chosen).tolist():
        source, duty = int(edges.source[index]), int(edges.duty[index])
        enabled.setdefault(source, set()).add(duty)
        if graph.inside[index]:
            own.add_edge(source, int(edges.target[index]), action=int(edges.action[index]), duty=duty)
    start = min(own.nodes)
    cycles = (
        [(start, second, key), *_shortest_path(own, second, start)]
        for _, second, key in sorted(own.out_edges(start, keys=True))
    )
    fair_cycles = [cycle for cycle in cycles if _is_fair(own, cycle, enabled)]
    best = min(fair_cycles, key=len) if fair_cycles else _visit_all_edges(own, start)
    return Lasso(int(graph.states[start]), [own.edges[edge]["action"] for edge in best])


def _visit_all_edges(graph: MultiDiGraph, start: int) -> list[GraphEdge]:
    """Return a cycle from `start` that takes every edge of a strongly connected graph."""
    cycle: list[GraphEdge] = []
    here = start
    for source, target, key in sorted(graph.edges(keys=True)):
        cycle += [*_shortest_path(graph, here, source), (source, target, key)]
        here = target
    return cycle + _shortest_path(graph, here, start)


def _shortest_path(graph: MultiDiGraph, source: int, target: int) -> list[GraphEdge]:
    from networkx import shortest_path

    nodes = shortest_path(graph, source, target)
    return [(before, after, min(graph[before][after])) for before, after in pairwise(nodes)]


def _is_fair(graph: MultiDiGraph, cycle: list[GraphEdge], enabled: dict[int, set[int]]) -> bool:
    """Return whether a cycle fulfils every fairness obligation that is enabled in all of its nodes."""
    always = set.intersection(*(enabled[source] for source, _, _ in cycle)) - {NO_DUTY}
    return always <= {graph.edges[edge]["duty"] for edge in cycle}


def check_limits(search: Search) -> None:
    """Raise Aborted if the search must stop."""
    if search.watch.must_stop(search.states, search.transitions, 0, search.depth):
        raise Aborted
