"""Livelocks that block a sender: terminal components of the graph of progress steps that refuse a send throughout."""

from __future__ import annotations

import numpy as np

from .arrays import Array, StateStore
from .fair_cycles import Edges, find_fair_cycle
from .limits import Aborted
from .search import Lasso, Search
from .successors import MAX_ALTERNATIVES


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
    from scipy.sparse import coo_array  # slow to import, and seldom needed
    from scipy.sparse.csgraph import connected_components

    graph = coo_array((np.ones(len(sources), bool), (sources, targets)), shape=(len(rows), len(rows)))
    count, component = connected_components(graph, connection="strong")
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
