"""Give each span range copies of the spans that it needs from others: a search in the graph of `dependencies`.

An edge is stored in the range of its source. A *visit* says that some range, the *asker*, needs a span node. In each
round, a range follows its new visits as far as its own edges lead, and passes on those that leave it.
"""

from collections.abc import Iterable, Iterator
from functools import partial

import numpy as np
import pyarrow as pa

from ...arrays import is_true
from ...execution import Array
from ...readers.span_outlines import attach_references, locate, read_columns
from ...readers.span_relations import SpanRelations, join_pairs
from ..datasets import Block, CannotPartition, Dataset, Streams, pass_on, raise_flag, set_columns
from ..partitioning import scatter
from . import ranges as limits
from .dependencies import MATCHED, Edges, list_ancestor_edges, list_edges, list_id_edges
from .ranges import ROW_BITS, TaskOverflow, range_of, read_integers, reduce_within_limits, send_distinct
from .references import Ranges, gather_outlines

LEVEL_BITS = 2
"""A span node is one integer: an address, and a `Level`, from 0 (only its fields are needed) to 3 (its events)."""
NODE_BITS = ROW_BITS + LEVEL_BITS
MAX_ROUNDS = 64
"""The most times that a chain of dependencies may lead from one range to another."""
_FINDINGS = ("more", "copies", "overflow")
"""The streams that tell the driver whether a round has passed on visits, its counts, and whether a task was full."""


def _to_node(address: Array, level: Array | int) -> Array:
    return address << LEVEL_BITS | level


def _address_of(node: Array) -> Array:
    return node >> LEVEL_BITS


def _level_of(node: Array) -> Array:
    level: Array = node % 2**LEVEL_BITS
    return level


def _holder_of(node: Array) -> Array:
    return node >> NODE_BITS


def add_copies(ranges: Ranges, size: int, has_positions: bool) -> Dataset:
    """Return the resolved "spans" for each range of about `size`, with its copies. Raises CannotPartition.

    `has_positions` stands for --sequence. The caches that the result needs are added to those of `ranges`.
    """
    count, inputs = ranges.total, ranges.outlines.select("outlines", "links", "foreign", "adopted", "may fail")
    relate = partial(_find_edges, count, ranges.has_creations, has_positions)
    related, _ = reduce_within_limits(inputs, relate, count)
    named, _ = reduce_within_limits(related.select("uses"), _find_id_edges, count)
    state, caches = related.union(named), [related, named]
    for _ in range(MAX_ROUNDS):
        inputs = state.select("edges", "visits", "seen")
        state, fetched = reduce_within_limits(inputs, partial(_follow_edges, limits.MAX_TASK_ROWS), count, *_FINDINGS)
        while caches:
            caches.pop().release()
        caches.append(state)
        copies = np.bincount(read_integers(fetched, "copies", "asker"), read_integers(fetched, "copies", "count"))
        if "overflow" in fetched or size + copies.max(initial=0) > limits.MAX_TASK_SPANS:
            raise TaskOverflow
        if "more" not in fetched:
            ranges.caches.append(state)
            inputs = ranges.spans.union(ranges.outlines.select("outlines", "links"), state.select("seen"))
            return inputs.reduce(_send_copies, count)
    raise CannotPartition("too long a chain of spans depend on each other")


def _send_edges(edges: Iterable[Edges]) -> Iterator[Block]:
    """Store edges between addresses. A range needs all its own nodes, so each edge that leaves it is a first visit."""
    nodes = ((_to_node(first, level), _to_node(second, needed)) for first, level, second, needed in edges)
    source, target = join_pairs(*nodes)
    asker, holder = _holder_of(source), _holder_of(target)
    yield from scatter("edges", pa.table({"source": source, "target": target}), asker)
    leaves = asker != holder
    yield from send_distinct("visits", holder[leaves], node=target[leaves], asker=asker[leaves])


def _find_edges(
    ranges: int, has_creations: bool, has_positions: bool, partition: int, streams: Streams
) -> Iterator[Block]:
    """Yield the "edges" that start in a range, and its "uses" of message ids, from which further edges follow."""
    outlines = gather_outlines(streams)
    address, has_failed = read_columns(outlines, "address", "has_failed")
    relations = SpanRelations(outlines, streams["links"], range_of(address) == partition)
    relations.is_adopted |= np.isin(address, read_integers(streams, "adopted", "address"))
    if "foreign" in streams:
        relations.is_adopted |= is_true(outlines["is_adopted"])
    edges = list_ancestor_edges(relations) if has_positions else list_edges(relations, has_creations)
    yield from _send_edges((address[first], level, address[second], needed) for first, level, second, needed in edges)
    if not has_positions:
        may_fail = has_failed | np.isin(address, read_integers(streams, "may fail", "address"))
        uses = relations.list_id_uses(has_creations, may_fail)
        yield from scatter("uses", uses, uses["id"].to_numpy() % ranges)


def _find_id_edges(partition: int, streams: Streams) -> Iterator[Block]:
    return _send_edges(list_id_edges(streams["uses"]))


class _Graph:
    """The edges of one range, and those from each span node to the same span at the next lower level."""

    def __init__(self, partition: int, source: Array, target: Array, visited: Array) -> None:
        from scipy.sparse import csr_array

        self.first = partition << NODE_BITS  # the first node of the range, from which the others are counted here
        is_inner = _holder_of(target) == partition
        self.exit_source, self.exit_target = source[~is_inner] - self.first, target[~is_inner]  # edges that leave it
        self.size = max(int(one.max(initial=0)) for one in (source, target[is_inner], visited)) - self.first + 1
        upper = np.flatnonzero(_level_of(np.arange(self.size)))
        pairs = join_pairs((source[is_inner] - self.first, target[is_inner] - self.first), (upper, upper - 1))
        self.inner = csr_array((np.ones(len(pairs[0]), bool), pairs), (self.size, self.size))

    def reach(self, nodes: Array) -> Array:
        """Return which nodes of the range, counted from its first, can be reached from some of them."""
        from scipy.sparse import csr_array
        from scipy.sparse.csgraph import breadth_first_order

        # The search starts at one more node, which leads to the given ones.
        targets = np.append(self.inner.indices, nodes - self.first).astype(np.int32)
        starts = np.append(self.inner.indptr, [len(targets)]).astype(np.int32)
        graph = csr_array((np.ones(len(targets)), targets, starts), (self.size + 1, self.size + 1))
        is_reached = np.zeros(self.size, bool)
        is_reached[breadth_first_order(graph, self.size, return_predecessors=False)[1:]] = True
        return is_reached


def _follow_edges(limit: int, partition: int, streams: Streams) -> Iterator[Block]:
    """Do one round. "seen" has the nodes that each asker has reached, at most `limit`; "copies" counts their spans."""
    seen, seen_by = read_integers(streams, "seen", "node"), read_integers(streams, "seen", "asker")
    if "visits" in streams:
        source, target = read_integers(streams, "edges", "source"), read_integers(streams, "edges", "target")
        visited, visitor = read_columns(streams["visits"], "node", "asker")
        graph = _Graph(partition, source, target, np.append(visited, seen))
        if "seen" not in streams:  # the first visits include all ways into the range, so other edges are never used
            is_used = graph.reach(visited)[source - graph.first]
            streams["edges"] = pa.table({"source": source[is_used], "target": target[is_used]})
        reached, count = [(seen, seen_by)], len(seen)
        for asker in np.unique(visitor).tolist():
            is_new = graph.reach(visited[visitor == asker])
            is_new[seen[seen_by == asker] - graph.first] = False
            new_nodes = np.flatnonzero(is_new) + graph.first
            reached.append((new_nodes, np.full(len(new_nodes), asker)))
            count += len(new_nodes)
            if count > limit:
                yield raise_flag("overflow", partition)
                return
            yield from _pass_on_visits(partition, graph.exit_target[is_new[graph.exit_source]], asker)
        seen, seen_by = join_pairs(*reached)
    if len(seen):
        askers, counts = np.unique(seen_by[_level_of(seen) == 0], return_counts=True)
        yield Block("copies", partition, pa.table({"asker": askers, "count": counts}))
        yield Block("seen", partition, pa.table({"node": seen, "asker": seen_by}))
        yield from pass_on(partition, streams, "edges")


def _pass_on_visits(partition: int, nodes: Array, asker: int) -> Iterator[Block]:
    """Visit nodes of other ranges for `asker`, except for its own."""
    nodes = nodes[_holder_of(nodes) != asker]
    if len(nodes):
        yield raise_flag("more", partition)
        yield from send_distinct("visits", _holder_of(nodes), node=nodes, asker=asker)


def _send_copies(partition: int, streams: Streams) -> Iterator[Block]:
    """Yield the "spans" of a range for itself, and for each asker those that it has reached."""
    if "outlines" not in streams:
        return
    spans = attach_references(streams["spans"], streams["outlines"], streams["links"])
    address, file, line = read_columns(spans, "address", "file", "line")
    files, earlier = read_columns(streams["offsets"], "file", "earlier")
    spans = set_columns(spans, line=line + earlier[locate(files, file)], is_active=np.ones(len(line), bool))
    yield Block("spans", partition, spans)
    if "seen" in streams:
        for _, asker, seen in scatter("seen", streams["seen"], streams["seen"]["asker"].to_numpy()):
            # A span is seen at all levels up to the needed one. From `MATCHED` on, it is active: its links are read.
            needed, levels = np.unique(_address_of(seen["node"].to_numpy()), return_counts=True)
            yield Block("spans", asker, set_columns(spans.take(locate(address, needed)), is_active=levels > MATCHED))
