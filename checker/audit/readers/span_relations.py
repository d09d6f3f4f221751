"""Find out, on columns, which spans may have to do with the same message.

`span_messages` decides what they really have to do with each other. This module lists all pairs that those rules might
relate, and few others, so that unrelated spans can be interpreted apart. A new rule there needs its pairs here.

The input is the result of `span_outlines.resolve_references`. A *span reference* is a link or the parent by which a
consumer span may find a message. A span is *adopted* if it may stand for a send that has no span. It is *active* if its
messages are to be found; the others are there only to be referred to.
"""

from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import Column, is_true, is_valid, join_texts, take_or_null
from ..distributed.partitioning import hash_strings
from ..execution import Array
from . import span_tables
from .span_formats import CLIENT, KINDS, PRODUCER
from .span_messages import MAX_MESSAGES_PER_ID
from .span_outlines import find_outer_spans, is_consuming, is_producing, list_ancestors, locate, read_columns
from .span_tables import CREATES, NO_OPERATION, SENDS, SETTLES, number_rows

Pairs = tuple[Array, Array]
ID_PARTS = ("message", "offset", "partition")
ANY_TOPIC = -1


def find_message_ids(*holders: pa.Table) -> Column:
    """Return each row's message id, or else "partition@offset". The first of the `holders` with a value counts."""
    message, offset, partition = (pc.coalesce(*(holder[name] for holder in holders)) for name in ID_PARTS)
    return pc.coalesce(message, join_texts(partition.fill_null("0"), "@", offset))


def join_pairs(*pairs: Pairs) -> Pairs:
    """Concatenate lists of pairs."""
    return np.concatenate([first for first, _ in pairs]), np.concatenate([second for _, second in pairs])


class SpanRelations:
    """The relations that start at the *active* spans among some outlines. Spans are given by their rows; -1 is none."""

    # For each span, besides the columns of its outline:
    parent: Array
    outer: Array  # its parent, if that is around it in its process
    ids: Column  # its message id
    is_consumer: Array
    follows_parent: Array  # whether it is a consumer that may find its message through its parent
    is_adopted: Array
    # For each link of an active span:
    link_span: Array
    link_target: Array
    # For each reference:
    consumer: Array
    target: Array
    link: Array  # its index among the links, or -1 if it is a parent

    def __init__(self, outlines: pa.Table, links: pa.Table, is_active: Array) -> None:
        self.outlines, self.is_active = outlines, is_active
        self.address, self.operation, self.process = read_columns(outlines, "address", "operation", "process")
        self.kind, self.start, self.end, self.link_count = read_columns(outlines, "kind", "start", "end", "link_count")
        self.links = links.filter(is_active[locate(self.address, links["address"].to_numpy())])
        source, target = read_columns(self.links, "address", "target")
        self.link_span, self.link_target = locate(self.address, source), locate(self.address, target)
        self.parent = locate(self.address, outlines["parent"].to_numpy())
        self.outer = find_outer_spans(self.parent, self.process, self.operation)
        self.is_consumer = is_consuming(self.operation)
        self.ids = find_message_ids(outlines)
        self._find_references()

    def _find_references(self) -> None:
        # A link that certainly gives a message or a problem keeps the consumer from following its parent.
        span, target = self.link_span, self.link_target
        self.follows_parent = self.is_consumer & self.is_active
        self.follows_parent[span[(target < 0) | self.is_remote(span, target) | self.has_one_message(target)]] = False
        linked, children = np.flatnonzero(self.is_consumer[span]), np.flatnonzero(self.follows_parent)
        self.consumer, self.target = join_pairs((span[linked], target[linked]), (children, self.parent[children]))
        self.link = np.append(linked, np.full(len(children), -1))
        is_untraced = self.is_remote(self.consumer, self.target) & (self.operation[self.target] == NO_OPERATION)
        self.is_adopted = np.zeros(len(self.is_active), bool)
        self.is_adopted[self.target[is_untraced]] = True

    def is_remote(self, span: Array, other: Array) -> Array:
        """Return where the other span exists, and is in another process."""
        return np.asarray((other >= 0) & (self.process[span] != self.process[other]))

    def has_one_message(self, span: Array) -> Array:
        """Return which spans certainly stand for a message. A send with links may have several."""
        return np.asarray((span >= 0) & is_producing(self.operation[span]) & (self.link_count[span] == 0))

    def may_have_message(self, span: Array) -> Array:
        """Return which spans may stand for a message."""
        is_producer = is_producing(self.operation) | (self.kind == KINDS.index(PRODUCER)) | self.is_adopted
        return np.asarray((span >= 0) & is_producer[span])

    @cached_property
    def ancestors(self) -> Pairs:
        """Each active span with each of its local ancestors."""
        levels = list_ancestors(self.outer, np.flatnonzero(self.is_active))
        return join_pairs(*(levels[1:] or levels))

    @cached_property
    def reference_ids(self) -> Column:
        """The message id that each reference gives. A batch has no id of its own."""
        single = np.where(self.link_count[self.consumer] > 1, -1, self.consumer)
        links, spans = self.links.select(ID_PARTS), self.outlines.select(ID_PARTS)
        return find_message_ids(take_or_null(links, self.link), take_or_null(spans, single))

    @cached_property
    def creation_links(self) -> Array:
        """The links from a send to a span that may have created one of its messages."""
        span, target = self.link_span, self.link_target
        # Older SDKs lack the operation "create", and link a client span to a producer span for each message.
        is_unnamed = (self.kind[target] == KINDS.index(PRODUCER)) & (self.kind[span] == KINDS.index(CLIENT))
        is_creation = (self.operation[target] == CREATES) | (is_unnamed & ~self.is_remote(span, target))
        return np.flatnonzero((self.operation[span] == SENDS) & (target >= 0) & is_creation)

    @cached_property
    def may_give_back(self) -> Array:
        """Which spans may return a message to the broker."""
        return np.asarray((self.operation == SETTLES) & self.outlines["has_failed"].to_numpy())

    def has_creations(self) -> bool:
        """Return whether a message may get its id or its topic from more than one span."""
        return bool(len(self.creation_links) or (self.operation == CREATES).any())

    def pair_producers(self, has_creations: bool) -> Pairs:
        """Return the sends with their create spans, and the nested sends that may be one."""
        is_producer = is_producing(self.operation)
        span = np.flatnonzero(self.is_active & is_producer & (self.parent >= 0) & is_producer[self.parent])
        parent = self.parent[span]
        is_nested = (self.start[parent] <= self.start[span]) & (self.start[span] <= self.end[parent])
        may_be_equal = has_creations | ~is_true(pc.not_equal(self.ids.take(span), self.ids.take(parent)))
        is_twin = is_nested & may_be_equal & ~self.is_remote(span, parent)
        is_pair, links = is_twin | (self.operation[span] != self.operation[parent]), self.creation_links
        return join_pairs((span[is_pair], parent[is_pair]), (self.link_span[links], self.link_target[links]))

    def list_id_uses(self, has_creations: bool, may_fail: Array) -> pa.Table:
        """Return the spans whose message may have an id, and the consumers that may seek a message by it.

        The columns are `address`, `is_sought`, and hashes of the `id` and of the `topic` within which it counts. An id
        such as an offset recurs in every topic, so it counts only within its own. It has `ANY_TOPIC` if the topic is
        unclear, or if it may be a retry: its handler `may_fail`, or the topic is named like one for retries.
        """
        consumer, target, given_ids = self.consumer, self.target, self.reference_ids
        below, above = self.ancestors
        may_fail = may_fail.copy()
        may_fail[above[may_fail[below] & self.is_consumer[below]]] = True
        other_topic = take_or_null(self.links["topic"], self.link)
        is_any_topic = may_fail[consumer] | is_true(pc.not_equal(other_topic, self.outlines["topic"].take(consumer)))

        def describe(
            span: Array, ids: Column, is_used: Array, is_any_topic: Array, is_sought: bool = False
        ) -> pa.Table:
            rows = np.flatnonzero(is_used & is_valid(ids))
            ids, topic = ids.take(rows), self.outlines["topic"].take(span[rows])
            is_counter = is_true(pc.ascii_is_decimal(pc.replace_substring(ids, "@", "", max_replacements=1)))
            topic = pc.if_else(is_counter & ~is_any_topic[rows] & (not has_creations), topic, None)
            is_local = is_true(pc.invert(pc.match_substring_regex(topic, "(?i)^$|retry")))  # to its topic
            columns = {"id": hash_strings(ids), "topic": np.where(is_local, hash_strings(topic), ANY_TOPIC)}
            return pa.table(columns | {"address": self.address[span[rows]], "is_sought": np.full(len(rows), is_sought)})

        is_producer, is_message = self.is_active & is_producing(self.operation), self.may_have_message(target)
        target_ids, created = take_or_null(self.ids, target), self.link_target[self.creation_links]
        created_ids = find_message_ids(self.links.take(self.creation_links), self.outlines.take(created))
        uses = [
            # The own id of a producer, and that which the link from a send gives to a create span.
            describe(np.arange(len(is_producer)), self.ids, is_used=is_producer, is_any_topic=~is_producer),
            describe(created, created_ids, is_used=created >= 0, is_any_topic=created >= 0),
            # The own id of a reference's target, and another one that the reference gives it.
            describe(target, target_ids, is_message & (is_any_topic | self.is_adopted[target]), is_any_topic),
            describe(target, given_ids, is_message & ~is_true(pc.equal(given_ids, target_ids)), is_any_topic),
            # The id by which a consumer seeks its message, unless its target certainly has one.
            describe(consumer, given_ids, ~self.has_one_message(target), is_any_topic, is_sought=True),
        ]
        return pa.concat_tables(uses)


def pair_id_uses(uses: pa.Table) -> tuple[Pairs, Pairs]:
    """Pair each producer, and each consumer that seeks an id, with the first producer of that id.

    `uses` has all rows of `SpanRelations.list_id_uses` for some ids. The results are addresses.
    """
    address, topic, is_sought = read_columns(uses, "address", "topic", "is_sought")
    id = number_rows(uses["id"])
    within = number_rows(id, topic)
    # The rules read only the first messages with an id. If there are more, other topics decide which those are.
    is_further = address != address[span_tables.find_first_rows(within)][within]  # than the first of its id and topic
    is_crowded = (np.bincount(id)[id] > MAX_MESSAGES_PER_ID) & is_further
    is_whole = np.bincount(id, is_crowded | (topic == ANY_TOPIC))[id] > 0
    # The uses that meet: all of an id if `is_whole`, else those of an id and a topic.
    group, nobody = np.where(is_whole, id, len(id) + within), np.iinfo(np.int64).max
    first = np.full(2 * len(id), nobody)
    np.minimum.at(first, group[~is_sought], address[~is_sought])
    first = first[group]
    producers, consumers = ~is_sought & (first != address), is_sought & (first != nobody)
    return (address[producers], first[producers]), (address[consumers], first[consumers])
