"""Finds liveness violations: runs that go round a cycle for ever, and never deliver a message or always block a sender.

Only *fair* cycles count. If P ticks for ever while Q could receive a packet all the time, the scheduler is at fault,
not the model. So an *obligation* (`duty`) that stays enabled must be taken: the receipt of a packet, the internal steps
of a process, the joint steps of all, or a send that the scenario (`script`) prescribes. A strongly connected component
has a fair cycle exactly when each obligation is disabled in one of its states or taken inside it.

`find_lasso` looks for such a cycle with an undelivered message. A cycle changes no causal past and uses no fault, so
all its states lack the same deliveries. `find_livelock` looks for a component that refuses one send throughout, and
that no *progress step* (any but a fault, an optional step or an unscripted send) leaves.

States are integer vectors (`row`) in two stores, the `halves`: state 2 i is entry i of `even`, 2 i + 1 that of `odd`.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from precede.checker.core.limits import Aborted
from precede.checker.support.native.kernels import kernel
from .enabled_actions import SystemConfig, has_undelivered
from .protocol_tables import OPTIONAL
from .search import Lasso, Search
from .successors import MAX_ALTERNATIVES, expand_state, first_packet_action
from .tables import Array, StateStore, append
from .visited import find_state

if TYPE_CHECKING:
    from networkx import MultiDiGraph


# mypy: disable-error-code="no-untyped-def"


BLOCK_SIZE = 4096


class Edges(NamedTuple):
    """Transitions out of states that have an undelivered message.

    `target` is -1 if the step changes a past or uses a fault, and so lies on no cycle. `duty` is the packet's number
    for a receipt, -1 - p for an internal step of process p, -1 - n for a joint step, -2 - n - p for a scripted send of
    p, and 0 for a step that fairness does not require.
    """

    source: Array
    target: Array
    action: Array
    duty: Array
    size: Array


@kernel
def has_same_history(row, new, system, locals):
    """Return whether two state vectors have the same causal pasts and the same fault counts."""
    for process in range(system.processes):
        if locals.past[row[process]] != locals.past[new[process]]:
            return False
    return system.head == system.processes or row[system.processes] == new[system.processes]


@kernel
def obligation_of(row, action, system, is_scripted, first_internal, flags):
    """Return the obligation that an action fulfils (see `Edges`); 0 for faults, optional steps and unscripted sends.

    `first_internal` has the first internal step of each local state, and `flags` those of the local steps.
    """
    place = action // MAX_ALTERNATIVES
    internal = system.processes * system.width
    if place < internal:
        return -2 - system.processes - place // system.width if is_scripted else 0
    if place < internal + system.processes:
        step = first_internal[row[place - internal]] + action % MAX_ALTERNATIVES
        return 0 if flags[step] & OPTIONAL else internal - place - 1
    if place == internal + system.processes:
        return internal - place - 1
    place -= first_packet_action(system)
    if place >= 0 and place % 3 == 0:
        return row[system.head + place // 3]
    return 0


@kernel
def add_edges(
    even, odd, split, begin, end, edges, pasts, sends, held, locals, packets, steps, known_steps, send_steps,
    local_packets, joints, joint_steps, system, script, missing, found, scratch, successors,
):  # fmt: skip
    """Add the edges of the states `begin` to `end - 1` (2 i + h: entry i of half h). `edges` must have capacity."""
    for number in range(begin, end):
        half = number & 1
        rows = even if half == 0 else odd
        if number >> 1 >= rows.size[0]:
            continue
        row = rows.row[number >> 1]
        if not has_undelivered(row, system, pasts, locals):
            continue
        successors.size[0] = 0
        expand_state(
            row, number, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets, joints,
            joint_steps, system, script, missing, found, scratch, successors,
        )  # fmt: skip
        for index in range(successors.size[0]):
            new = edges.size[0]
            edges.source[new] = number
            edges.target[new] = -1
            edges.action[new] = successors.action[index]
            edges.duty[new] = obligation_of(
                row, successors.action[index], system, len(script.on) > 0, locals.internal, steps.flags
            )
            if has_same_history(row, successors.row[index], system, locals):
                hash = successors.hash[index]
                other = np.int64(hash >> np.uint64(63)) if split else np.int64(0)
                target = find_state(even if other == 0 else odd, successors.row[index], hash)
                edges.target[new] = 2 * target + other
            edges.size[0] = new + 1


def find_lasso(search: Search, halves: list[StateStore], split: bool, bit: int | None = None) -> Lasso | None:
    """Return a fair cycle with an undelivered message among the states of a finished search, or None.

    With `split`, the top bit of a state's hash selects its half; else all states are in the first half. With the `bit`
    of Agreement, another process must have delivered the message.
    """
    system = search.space.system  # Agreement also covers messages that only crashed processes have delivered
    edges = _collect_edges(search, halves, split, system if bit is None else system._replace(partial_sends=False))
    inner = edges.target >= 0
    if not inner.any():
        return None
    is_node = np.zeros(2 * max(int(half.size[0]) for half in halves), bool)
    is_node[edges.source] = is_node[edges.target[inner]] = True
    nodes, node_of = np.flatnonzero(is_node), np.cumsum(is_node, dtype=np.int32) - 1
    sources, targets = node_of[edges.source], node_of[edges.target[inner]]
    _, component = find_strong_components(len(nodes), sources[inner], targets)
    inside = np.zeros(len(edges.source), bool)
    inside[inner] = component[sources[inner]] == component[targets]
    _check_limits(search)
    if not (fair := find_fair_components(component, sources, inside, edges.duty)):
        return None
    representative = nodes[np.unique(component, return_index=True)[1]]
    for chosen in fair:
        number = representative[chosen]
        row = halves[number & 1].row[number >> 1]
        if bit is None or len(search.monitor.global_monitor.find_violations(bit, row[None])):
            return find_fair_cycle(nodes, component == chosen, sources, inner, targets, inside, edges)
    return None


def find_strong_components(nodes: int, sources: Array, targets: Array) -> tuple[int, Array]:
    """Return the number of strongly connected components of a graph, and the component of each node."""
    from scipy.sparse import coo_array, csgraph  # few searches need it, and it takes longer to import than the engine

    graph = coo_array((np.ones(len(sources), bool), (sources, targets)), shape=(nodes, nodes))
    count, component = csgraph.connected_components(graph, connection="strong")
    return count, component


def _collect_edges(search: Search, halves: list[StateStore], split: bool, system: SystemConfig) -> Edges:
    """Return the transitions out of all stored states that have an undelivered message."""
    edges = new_edges(0)
    worker = search.workers[0]
    total = 2 * max(int(half.size[0]) for half in halves)
    block = max(2, min(BLOCK_SIZE, 1_000_000 // search.max_successors))
    has_arrivals = search.space.script.arrived.any()
    for begin in range(0, total, block):
        batch = new_edges(block * search.max_successors)
        search.reset_buffers(worker, 1)
        arguments = (system if isinstance(a, SystemConfig) else a for a in search.kernel_arguments(worker))
        add_edges(halves[0], halves[1], split, begin, min(begin + block, total), batch, *arguments)
        size = int(batch.size[0])
        append(edges, *(column[:size] for column in batch[:-1]))
        for number in np.unique(batch.source[:size][batch.target[:size] >= 0]) if has_arrivals else ():
            for packet in search.held_by_scenario(halves[number & 1].row[number >> 1]):  # enabled, and never taken
                append(edges, *np.array([[number], [-1], [-1], [packet]]))
        _check_limits(search)
    size = int(edges.size[0])
    source, target, action, duty = (column[:size] for column in edges[:-1])
    return Edges(source, target, action, duty, edges.size)


def new_edges(capacity: int) -> Edges:
    """Return an empty edge list of the given capacity."""
    source, target, action, duty = (np.zeros(capacity, np.int32) for _ in range(4))
    return Edges(source, target, action, duty, np.zeros(1, np.int64))


def find_fair_components(component: Array, sources: Array, inside: Array, duty: Array, losses: int = 0) -> list[int]:
    """Return the components with a cycle in which every obligation is taken, or disabled in some state.

    `component` has an entry for each node. The other arrays have one for each edge: its source node, whether it stays
    inside its component, and its obligation. The receipts of `losses` packets are excused.
    """
    if not inside.any():
        return []
    sizes = np.bincount(component)
    has_cycle = np.zeros(len(sizes), bool)
    has_cycle[component[sources[inside]]] = True
    owed = (duty != 0) & has_cycle[component[sources]]
    lowest = int(duty.min())
    span = int(duty.max()) - lowest + 1  # a pair with an obligation is one integer, which sorts much faster
    enabled = sources[owed].astype(np.int64) * span + (duty[owed] - lowest)
    node, code = np.divmod(_count_values(enabled)[0], span)
    pairs, counts = _count_values(component[node].astype(np.int64) * span + code)
    node, code = np.divmod(enabled[inside[owed]], span)
    is_neglected = counts == sizes[pairs // span]
    is_neglected[np.searchsorted(pairs, np.sort(component[node].astype(np.int64) * span + code))] = False
    chosen, code = np.divmod(pairs[is_neglected], span)
    neglected = np.bincount(chosen, np.where(code + lowest > 0, 1, losses + 1), len(sizes))
    fair: list[int] = np.flatnonzero(has_cycle & (neglected <= losses)).tolist()
    return fair


def _count_values(values: Array) -> tuple[Array, Array]:
    """Return the distinct values in ascending order, and how often each occurs."""
    return np.unique(values, return_counts=True)  # with counts NumPy sorts, and does not use its slower hash table


def find_fair_cycle(
    nodes: Array, chosen: Array, sources: Array, inner: Array, targets: Array, inside: Array, edges: Edges
) -> Lasso:
    """Return a short fair cycle within the strongly connected component whose nodes the mask `chosen` selects.

    `inner` marks the edges that have a target, and `inside` those within one component. If no shortest cycle through an
    edge of the first node is fair, the result visits every edge of the component.
    """
    from networkx import MultiDiGraph

    graph = MultiDiGraph()
    target_of = np.full(len(sources), -1)
    target_of[inner] = targets
    enabled: dict[int, set[int]] = {}
    for edge in np.flatnonzero(chosen[sources]).tolist():
        source, duty = int(sources[edge]), int(edges.duty[edge])
        enabled.setdefault(source, set()).add(duty)
        if inside[edge]:
            graph.add_edge(source, int(target_of[edge]), action=int(edges.action[edge]), duty=duty)
    start = min(graph.nodes)
    best: list[tuple[int, int, int]] | None = None
    for _, first, key in sorted(graph.out_edges(start, keys=True)):
        path = [(start, first, key), *_shortest_path(graph, first, start)]
        if (best is None or len(path) < len(best)) and _is_fair(graph, path, enabled):
            best = path
    if best is None:
        best, here = [], start
        for edge in sorted(graph.edges(keys=True)):
            best += [*_shortest_path(graph, here, edge[0]), edge]
            here = edge[1]
        best += _shortest_path(graph, here, start)
    return Lasso(int(nodes[start]), [graph.edges[edge]["action"] for edge in best])


def _shortest_path(graph: MultiDiGraph, source: int, target: int) -> list[tuple[int, int, int]]:
    from networkx import shortest_path

    states = shortest_path(graph, source, target)
    return [(a, b, min(graph[a][b])) for a, b in pairwise(states)]


def _is_fair(graph: MultiDiGraph, path: list[tuple[int, int, int]], enabled: dict[int, set[int]]) -> bool:
    """Return whether the cycle `path` fulfils every obligation that is enabled in all of its states."""
    always = set.intersection(*(enabled[a] for a, _, _ in path)) - {0}
    return always <= {graph.edges[edge]["duty"] for edge in path}


def find_livelock(search: Search, halves: list[StateStore], split: bool) -> Lasso | None:
    """Return a fair cycle in a livelock that violates SendProgress, or None. The arguments are as for `find_lasso`."""
    numbers, rows, refused = _find_livelock_candidates(search, halves)
    if not len(rows):
        return None
    edges = _collect_progress_edges(search, rows)
    inner = edges.target >= 0
    sources, targets = edges.source[inner], edges.target[inner]
    if not len(sources):
        return None
    count, component = find_strong_components(len(rows), sources, targets)
    inside = inner & (component[edges.source] == component[edges.target])
    always_refused = np.full((count, refused.shape[1]), 255, np.uint8)
    np.bitwise_and.at(always_refused, component, refused)
    is_blocked = np.asarray(always_refused.any(axis=1))
    is_blocked[component[edges.source[~inside]]] = False
    for chosen in dict.fromkeys(component[is_blocked[component]].tolist()):
        members = component == chosen
        if not any(map(search.held_by_scenario, rows[members])):
            return find_fair_cycle(numbers, members, edges.source, inner, targets, inside, edges)
    return None


def _check_limits(search: Search) -> None:
    if search.watch.must_stop(search.states, search.transitions, 0, search.depth):
        raise Aborted


def _find_livelock_candidates(search: Search, halves: list[StateStore]) -> tuple[Array, Array, Array]:
    """Return the states that refuse a send and have progress steps, none of which changes a causal past.

    The arrays hold their numbers in ascending order, their state vectors, and their refused sends as packed bits.
    """
    space, n, blocks = search.space, search.space.processes, []
    for half, stored in enumerate(halves):
        for begin in range(0, int(stored.size[0]), search.block):
            _check_limits(search)
            rows = stored.row[begin : min(begin + search.block, int(stored.size[0]))]
            refused = search.refused_sends(rows)
            indices = np.flatnonzero(refused.any(axis=1))
            source, _, after = search.progress_steps(rows[indices])
            source = indices[source]
            leaves = (space.locals.past[rows[source, :n]] != space.locals.past[after[:, :n]]).any(axis=1)
            indices = np.setdiff1d(source, source[leaves])
            blocks.append((2 * (begin + indices) + half, rows[indices], np.packbits(refused[indices], axis=1)))
    numbers, rows, refused = map(np.concatenate, zip(*blocks, strict=True))
    order = np.argsort(numbers)
    return numbers[order], rows[order], refused[order]


def _collect_progress_edges(search: Search, rows: Array) -> Edges:
    """Return the progress steps between the candidate states, by index; target -1 is any other state."""
    index_of = {row.tobytes(): index for index, row in enumerate(rows)}
    system, blocks = search.space.system, []
    for begin in range(0, len(rows), search.block):
        _check_limits(search)
        source, action, after = search.progress_steps(rows[begin : begin + search.block])
        target = np.array([index_of.get(row.tobytes(), -1) for row in after], np.int64)
        blocks.append((begin + source, target, action))
    source, target, action = map(np.concatenate, zip(*blocks, strict=True))
    place = action // MAX_ALTERNATIVES - system.processes * system.width
    packet = (place - 3 * system.processes - 1) // 3
    duty = np.where(packet < 0, -1 - place, rows[source, system.head + np.maximum(packet, 0)])
    return Edges(source, target, action, duty, np.array([len(source)]))
