"""Finds a violation of SendProgress: a fair cycle on which the model refuses one send for ever.

That is a strongly connected component in which all states refuse the send, and which no progress step leaves.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bytes, Int32s
from ..storage.allocation import append, new_table
from ..storage.tables import Array, StateStore
from .fair_cycles import OUTSIDE, Edges, check_limits, find_components, find_fair_cycle, trim_edges
from .search import Lasso, Search


class LivelockCandidates(NamedTuple):
    """The states that refuse a send and have progress steps, none of which changes a causal past."""

    numbers: Array  # in ascending order
    rows: Int32s
    refused: Bytes  # for each: the sends that it refuses, as packed bits


def find_livelock(search: Search, halves: list[StateStore], split: bool) -> Lasso | None:
    """Return a fair cycle on which the model refuses one send for ever, which violates SendProgress; else None.

    The arguments are as for `fair_cycles.find_lasso`. A component does not count if it is stuck only because the
    scenario holds back a packet.
    """
    numbers, rows, refused = _find_livelock_candidates(search, halves)
    if not len(rows):
        return None
    edges = _collect_progress_edges(search, rows)
    if np.all(edges.target == OUTSIDE):
        return None
    graph = find_components(numbers, edges)
    component = graph.component
    # For each component: the sends that all its states refuse, as packed bits.
    always_refused = np.full((component.max() + 1, refused.shape[1]), 0xFF, np.uint8)
    np.bitwise_and.at(always_refused, component, refused)
    is_livelock = np.asarray(always_refused.any(axis=1))
    is_livelock[component[edges.source[~graph.inside]]] = False  # a progress step leaves these
    for chosen in dict.fromkeys(component[is_livelock[component]].tolist()):  # in the order of their first states
        if not any(map(search.held_by_scenario, rows[component == chosen])):
            return find_fair_cycle(graph, chosen)
    return None


def _find_livelock_candidates(search: Search, halves: list[StateStore]) -> LivelockCandidates:
    """Scan all stored states, block by block, for those that could lie in a livelock."""
    blocks = []
    for half, stored in enumerate(halves):
        for begin in range(0, int(stored.size[0]), search.block):
            check_limits(search)
            rows = stored.row[begin : min(begin + search.block, int(stored.size[0]))]
            refused = search.refused_sends(rows)
            refusing = np.flatnonzero(refused.any(axis=1))
            steps = search.progress_steps(rows[refusing])
            sources = refusing[steps.source]
            pasts, n = search.space.locals.past, search.space.processes
            changes_past = (pasts[rows[sources, :n]] != pasts[steps.after[:, :n]]).any(axis=1)
            kept = np.setdiff1d(sources, sources[changes_past])
            blocks.append(LivelockCandidates(2 * (begin + kept) + half, rows[kept], np.packbits(refused[kept], axis=1)))
    numbers, rows, refused = map(np.concatenate, zip(*blocks, strict=True))
    order = np.argsort(numbers)
    return LivelockCandidates(numbers[order], rows[order], refused[order])


def _collect_progress_edges(search: Search, rows: Array) -> Edges:
    """Return the progress steps of the states `rows`, whose indices are the nodes. Any other state is OUTSIDE."""
    node_of = {row.tobytes(): node for node, row in enumerate(rows)}
    edges = new_table(Edges)
    for begin in range(0, len(rows), search.block):
        check_limits(search)
        steps = search.progress_steps(rows[begin : begin + search.block])
        targets = np.array([node_of.get(row.tobytes(), OUTSIDE) for row in steps.after], np.int32)
        append(edges, begin + steps.source, targets, steps.action, steps.duty)
    return trim_edges(edges)
