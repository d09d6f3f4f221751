"""Which other spans the rules of `readers.spans` read for each span, as a directed graph.

A *span node* is a span at a `Level`, which says how much of its interpretation must be right. A task needs its own
spans at the highest level, and a copy of each span that the edges reach from there. The levels fall along the way, so a
chain of messages or batches is not followed to its end. Of a span's descendants, only those are needed that decide a
rule, such as the first and the last. An edge too many costs a copy; a missing one would change events.
"""

from collections.abc import Iterator
from enum import IntEnum

import numpy as np
import pyarrow as pa

from ...arrays import index_in_run, is_valid
from ...execution import Array
from ...readers.span_formats import CLIENT, INTERNAL, KINDS
from ...readers.span_relations import Pairs, SpanRelations, pair_id_uses
from ...readers.span_tables import NO_OPERATION, PROCESSES, RECEIVES, SENDS, find_first_rows, number_rows


class Level(IntEnum):
    """How much must be right about a span. Each level includes those before it."""

    PRESENT = 0
    """Its own fields."""
    PLACED = 1
    """Its parent and its local ancestors."""
    MATCHED = 2
    """Which messages it sends or consumes."""
    COMPLETE = 3
    """Its drafts, which depend on all consumers and retries of those messages."""


PRESENT, PLACED, MATCHED, COMPLETE = Level
Edges = tuple[Array, Level, Array, Level]
"""(a, COMPLETE, b, PLACED) says: for each span a[i] to be complete, the span b[i] must be placed."""


def list_ancestor_edges(relations: SpanRelations) -> Iterator[Edges]:
    """Yield the edges between rows that --sequence needs."""
    below, above = relations.ancestors
    yield below, PLACED, above, PRESENT
    children = np.flatnonzero(relations.is_active & (relations.parent >= 0) & (relations.outer < 0))
    yield children, PLACED, relations.parent[children], PRESENT


def list_edges(relations: SpanRelations, has_creations: bool) -> Iterator[Edges]:
    """Yield all edges between rows that follow from the parents and links of the active spans."""
    yield from list_ancestor_edges(relations)
    yield from _tie_producers(relations.pair_producers(has_creations))
    yield from _list_reference_edges(relations)
    yield from _list_nesting_edges(relations)
    yield from _list_descendant_edges(relations)
    yield from _list_settle_edges(relations)
    yield from _list_call_edges(relations)


def list_id_edges(uses: pa.Table) -> Iterator[Edges]:
    """Yield the edges between addresses that follow from message ids (see `pair_id_uses`)."""
    producers, consumers = pair_id_uses(uses)
    yield from _tie_producers(producers)
    yield from _tie_consumers(*consumers)


def _tie_producers(pairs: Pairs) -> Iterator[Edges]:
    first, second = pairs
    for level in (MATCHED, COMPLETE):
        yield first, level, second, level
        yield second, level, first, level


def _tie_consumers(consumer: Array, producer: Array) -> Iterator[Edges]:
    yield consumer, MATCHED, producer, MATCHED
    yield consumer, COMPLETE, producer, COMPLETE
    yield producer, COMPLETE, consumer, MATCHED


def _list_reference_edges(relations: SpanRelations) -> Iterator[Edges]:
    consumer, target = relations.consumer, relations.target
    is_message = relations.may_have_message(target)
    yield from _tie_consumers(consumer[is_message], target[is_message])
    is_other = (target >= 0) & ~is_message
    yield consumer[is_other], MATCHED, target[is_other], PRESENT
    # Whether an earlier consumer has adopted a span matters to one that has an id, or that cannot adopt it itself.
    is_adopted = is_message & relations.is_adopted[target]
    depends = is_adopted & (is_valid(relations.reference_ids) | ~relations.is_remote(consumer, target))
    yield consumer[depends], MATCHED, target[depends], COMPLETE
    is_named = is_adopted & is_valid(relations.ids)[target]
    yield target[is_named], MATCHED, consumer[is_named], MATCHED


def _list_nesting_edges(relations: SpanRelations) -> Iterator[Edges]:
    """Consumers inside consumers pass on failures and messages, and show that a handler is not from outside."""
    below, above = relations.ancestors
    is_nested = relations.is_consumer[below] & relations.is_consumer[above]
    inner, outer = below[is_nested], above[is_nested]
    yield inner, MATCHED, outer, MATCHED
    yield from _list_inheritance_edges(relations, inner, outer)
    yield from _list_outside_edges(relations, inner, outer)


def _list_inheritance_edges(relations: SpanRelations, below: Array, above: Array) -> Iterator[Edges]:
    """A consumer without an id may take the message of a consumer around it."""
    has_id, has_parent = is_valid(relations.ids), relations.outlines["parent"].to_numpy() >= 0
    may_have_message = has_id | (relations.link_count > 0) | has_parent
    inherits = relations.follows_parent[below] & ~has_id[below] & may_have_message[above]
    yield below[inherits], COMPLETE, above[inherits], COMPLETE
    yield above[inherits], MATCHED, below[inherits], MATCHED


def _list_outside_edges(relations: SpanRelations, below: Array, above: Array) -> Iterator[Edges]:
    """A handler without an id or a remote parent seems to have its message from outside, unless an inner span has one.

    One inner span that certainly has a message is enough. In Zipkin, a span without a parent id may have a parent.
    """
    parent, outer, is_zipkin = (relations.outlines[name].to_numpy() for name in ("parent", "outer", "is_zipkin"))
    is_unnamed_handler = (relations.operation == PROCESSES) & ~is_valid(relations.ids)
    may_be_outside = (is_unnamed_handler & ((parent == outer) | is_zipkin))[above]
    is_sent = relations.has_one_message(relations.target) & (relations.operation[relations.target] == SENDS)
    is_certain = np.isin(below, relations.consumer[is_sent & (relations.link >= 0)])
    chosen = np.append(np.flatnonzero(may_be_outside & ~is_certain), _pick_first(above, may_be_outside & is_certain))
    yield above[chosen], COMPLETE, below[chosen], MATCHED


def _pick_first(group: Array, is_candidate: Array, count: int = 1) -> Array:
    """Return the indices of the first `count` candidates of each group."""
    rows = np.flatnonzero(is_candidate)
    rows = rows[np.argsort(group[rows], kind="stable")]
    return np.asarray(rows[index_in_run(group[rows]) < count])


def _list_descendant_edges(relations: SpanRelations) -> Iterator[Edges]:
    """A consumer's descendants tell what its span covers, its key, and in Zipkin its handler."""
    below, above = relations.ancestors
    rows = np.flatnonzero(relations.is_consumer[above])
    rows = rows[np.argsort(below[rows], kind="stable")]
    below, above, kind = below[rows], above[rows], relations.kind[below[rows]]
    is_in_receive, key = relations.operation[above] == RECEIVES, relations.outlines["key"].take(below)
    is_new_key = np.zeros(len(below), bool)
    is_new_key[find_first_rows(number_rows(above, key))] = True
    is_zipkin_child = relations.outlines["is_zipkin"].to_numpy()[below] & (relations.parent[below] == above)
    for chosen in (
        _pick_first(above, is_in_receive),  # the first span inside a receive span
        len(above) - 1 - _pick_first(above[::-1], is_in_receive[::-1]),  # the last one
        _pick_first(above, is_in_receive & (kind != KINDS.index(CLIENT))),
        _pick_first(above, is_in_receive & (relations.operation[below] == SENDS)),
        _pick_first(above, is_new_key & is_valid(key), count=2),  # two keys show that there are several
        _pick_first(above, is_zipkin_child & (kind == KINDS.index(INTERNAL)), count=2),
    ):
        yield above[chosen], MATCHED, below[chosen], PLACED


def _list_settle_edges(relations: SpanRelations) -> Iterator[Edges]:
    """A span that gives a message back concerns the consumer around it, or those of the messages that it links to."""
    below, above = relations.ancestors
    is_inside = relations.may_give_back[below] & relations.is_consumer[above]
    yield above[is_inside], MATCHED, below[is_inside], PLACED
    is_linked = relations.may_give_back[relations.link_span] & (relations.link_target >= 0)
    yield relations.link_target[is_linked], COMPLETE, relations.link_span[is_linked], MATCHED


def _list_call_edges(relations: SpanRelations) -> Iterator[Edges]:
    """The task of a called span writes both ends of the call. That of the caller must only know if there is any."""
    span = np.flatnonzero(relations.is_active & relations.is_remote(np.arange(len(relations.parent)), relations.parent))
    caller, is_consumer = relations.parent[span], relations.is_consumer[span]
    yield span, COMPLETE, caller, PLACED
    is_adopted = is_consumer & relations.is_adopted[caller]
    yield span[is_adopted], COMPLETE, caller[is_adopted], COMPLETE
    may_be_message = is_adopted | (is_consumer & (relations.operation[caller] != NO_OPERATION))
    yield caller[may_be_message], COMPLETE, span[may_be_message], MATCHED
    first = _pick_first(caller, ~may_be_message)
    yield caller[first], COMPLETE, span[first], PRESENT
