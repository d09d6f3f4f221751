"""Find the messages that a partition needs from others, if the deliveries that must be in order fill more than one.

That is so for a frequent key, and without --key. Those messages are divided by their home partitions, the slices of
their sends. Each check compares a delivery with only one of all that come before it in some list, its
*witness delivery*. Example: if the clock of m shows 40 sends of q, then m is early exactly if the one of those 40 that
is handled last comes after it. With its witnesses added, a partition gives each of its own deliveries the finding of
the whole log.

The lists are the sorted chains of `prefix_search`, which finds for a prefix query the greatest chain entry of each
category in a prefix. A *category* holds deliveries that every check treats alike, so an ordering group is a union of
categories. For the number of ordered pairs, the last witness of a prefix gets a *witness weight*: how many deliveries
of its category it stands for. Chains and categories are named by hashes of 63 bits.
"""

from collections.abc import Iterator, Sequence
from functools import reduce
from itertools import cycle
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import distinct_pairs, pair_keys, starts_run, take_or
from ..execution import Array
from ..handlers.key_order import find_open_messages
from ..handlers.ordered_pairs import combine
from ..handlers.process_order import find_only_received
from ..handlers.unordered_pairs import find_time_limits
from .datasets import set_columns
from .partition_handlers import ClockOrder, PartitionHandlers
from .partitioning import find_indices, hash_numbers, hash_strings, to_sortable_integers
from .prefix_search import LAST, PLACE, UNTAGGED, VALUES, Place

RUNNING, OLDER, BATCH = range(-3, 0)
"""The chains of handlers by their start, of messages by their age, and of a batch. Causal orders count from 0."""
FAILED, UNDELIVERED, UNHANDLED, ONLY_RECEIVED = range(4)
"""The ways in which a message may be missing at a consumer."""
Rows = Iterator[tuple[str, pa.Table]]
"""Tables of "entries" and of "queries"."""


def _hash(*columns: Any) -> Array:
    return reduce(lambda mixed, column: hash_numbers(mixed + column), columns, np.ones(1, np.int64))


class Witnesses:
    """The entries and prefix queries of a partition, for a check `per_key` or of each process.

    `events` are the deliveries that are compared, each with its `message` and `category`. `failures` are the others.
    """

    def __init__(self, handlers: PartitionHandlers, per_key: bool) -> None:
        self.handlers, self.per_key = handlers, per_key
        execution, rules = handlers.execution, handlers.rules
        # For each message, a hash of its key as logged and in lower case; without `per_key`, 0 for all.
        spellings = (handlers.key_names, pc.utf8_lower(handlers.key_names))
        hashes = (take_or(hash_strings(keys), handlers.key_of_message, 0) for keys in spellings)
        self.key, self.lower_key = (one * per_key for one in hashes)
        # The attempts that count. If those are the successful ones, a second check takes the last ones.
        self.chosen = handlers.choose(per_key)
        self.is_chosen, self.is_last_attempt = np.zeros((2, execution.events), bool)
        self.is_chosen[self.chosen] = True
        if rules.attempt == "successful":
            self.is_last_attempt[handlers.choose(per_key, last=True)] = True
        self.events, self.failures = handlers.split_failures(np.flatnonzero(self.is_chosen | self.is_last_attempt))
        self.message, self.category = execution.message[self.events], self._categorise(self.events)

    def _categorise(self, events: Array) -> Array:
        handlers, execution = self.handlers, self.handlers.execution
        key = self.key[execution.message[events]]
        in_checks = self.is_chosen[events], self.is_last_attempt[events]
        return _hash(key, handlers.consumer[events], execution.process[events], *in_checks)

    def count_groups(self) -> list[tuple[int, int]]:
        """Return a hash of each consumer and key, and the number of its deliveries."""
        group = _hash(self.key[self.message], self.handlers.consumer[self.events])[self.is_chosen[self.events]]
        groups, sizes = np.unique(group, return_counts=True)
        return list(zip(groups.tolist(), sizes.tolist(), strict=True))

    def list_rows(self) -> Rows:
        """Yield the entries and the prefix queries."""
        missing = list(self._list_missing())
        for tag, order in enumerate(self.handlers.orders.values()):
            yield from self._list_predecessors(tag, order, missing)
        yield from self._list_batches()
        if self.per_key:
            yield from self._list_by_time()

    def _build_places(self, place: Place) -> pa.Table:
        columns = np.broadcast_arrays(*place, np.array(self.handlers.home))
        return pa.table([column.astype(np.int64) for column in columns], [*PLACE, "home"])

    def _build_entries(
        self,
        place: Place,
        message: Array,
        category: Array,
        values: Sequence[Array] = (),
        *,
        tag: int = UNTAGGED,
        preference: Array | int = 0,
    ) -> pa.Table:
        """Return entries for `prefix_search`. Without `values`, the first entry is the witness.

        Entries that need a weight have the index of their causal order as their `tag`.
        """
        zeros = np.zeros(len(message), np.int64)
        floats = [column.astype(np.float64) for column in values or [zeros]]
        return set_columns(
            self._build_places(place),
            message=self.handlers.ids[message],
            category=category,
            **dict(zip(VALUES, cycle(floats))),
            tag=zeros + tag,
            preference=zeros + preference,
            count=zeros + 1,
        )

    def _list_missing(self) -> Iterator[tuple[Array, Array]]:
        """Yield the messages that some ordering group may lack, with their categories."""
        handlers, message = self.handlers, self.handlers.execution.message
        yield message[self.failures], _hash(FAILED, self._categorise(self.failures))
        lost, destination = handlers.find_undelivered()
        yield lost, _hash(UNDELIVERED, self.key[lost], destination)
        if self.per_key:
            consumers = np.zeros(len(self.key), np.int64)  # a hash of the set of those that have each message
            np.add.at(consumers, message[self.chosen], _hash(handlers.consumer[self.chosen]))
            topic = take_or(hash_strings(handlers.topics), handlers.topic, 0)
            open_messages = find_open_messages(handlers, self.chosen)
            categories = _hash(UNHANDLED, self.key, topic, consumers)
            yield open_messages, categories[open_messages]
        else:
            received, process = find_only_received(handlers)
            yield received, _hash(ONLY_RECEIVED, process)

    def _list_predecessors(self, tag: int, order: ClockOrder, missing: list[tuple[Array, Array]]) -> Rows:
        """A chain has the messages of one key and sender, in the order of their sends."""
        handlers, events, message = self.handlers, self.events, self.message
        # The witnesses of a prefix are its last delivery by position, and as far as they matter, by start and by end.
        chain, values = _hash(tag, self.lower_key, order.sender), [handlers.position[events]]
        if self.per_key:
            values.append(np.nan_to_num(handlers.start[events], nan=-np.inf))
            values.append(np.nan_to_num(handlers.end[events], nan=np.inf))
        elif handlers.has_ends:
            values.append(np.nan_to_num(handlers.end[events]))
        place = Place(chain[message], order.number[message], rank=handlers.rank[events])
        yield "entries", self._build_entries(place, message, self.category, values, tag=tag)
        for absent, category in missing:
            place = Place(chain[absent], order.number[absent], rank=handlers.ids[absent])
            yield "entries", self._build_entries(place, absent, category)
        yield "queries", self._ask_for_predecessors(tag, order)

    def _ask_for_predecessors(self, tag: int, order: ClockOrder) -> pa.Table:
        """Return a prefix query for each key and sender, at each point that the clock of a delivered message names."""
        # A failed delivery is not compared, but `evidence` must see whether it hides a pair.
        message = np.append(self.message, self.handlers.execution.message[self.failures])
        keys, key_index = np.unique(self.lower_key[message], return_inverse=True)
        queries = []
        for sender in order.senders:
            known, own = order.find_known(sender)[message], order.number[order.sender == sender]
            if len(own):  # all sends between the first and the last of this slice are here already
                known[(known > own.min()) & (known < own.max())] = own.min()
            index, number = distinct_pairs(key_index[known > 0], known[known > 0])
            queries.append(self._build_places(Place(_hash(tag, keys[index], sender), number, LAST, LAST)))
        return pa.concat_tables(queries).combine_chunks()

    def _list_batches(self) -> Rows:
        """A chain has the deliveries of one batch, each in a category of its own."""
        handlers = self.handlers
        events = self.events[np.asarray(handlers.table["is_tied"].take(self.events), bool)]
        message, rank = handlers.execution.message[events], handlers.rank[events]
        chain = _hash(BATCH, self.lower_key[message], handlers.execution.process[events], handlers.position[events])
        yield "entries", self._build_entries(Place(chain, rank=rank), message, category=rank)
        yield "queries", self._build_places(Place(np.unique(chain), LAST, LAST, LAST))

    def _list_by_time(self) -> Rows:
        """Two chains have the deliveries of a key and consumer: by start for races, by age for `unordered_pairs`."""
        handlers, events, message = self.handlers, self.events, self.message
        group = _hash(self.lower_key[message], handlers.consumer[events])
        position, rank = handlers.position[events], handlers.rank[events]
        if handlers.has_ends:
            start = to_sortable_integers(np.nan_to_num(handlers.start[events], nan=np.inf))
            place, values = Place(_hash(RUNNING, group), start, position, rank), [np.nan_to_num(handlers.end[events])]
            yield "entries", self._build_entries(place, message, self.category, values, preference=rank)
            yield "queries", self._build_places(place._replace(rank=rank - 1))  # all before the delivery itself
        latest, limit = find_time_limits(handlers, events)
        chain, is_timed = _hash(OLDER, group), np.isfinite(limit)
        values = [position, np.nan_to_num(handlers.start[events], nan=-np.inf)]
        ages = Place(chain, to_sortable_integers(latest), rank=rank)
        entries = self._build_entries(ages, message, self.category, values, preference=rank)
        yield "entries", entries.filter(is_timed)
        yield "queries", self._build_places(Place(chain, to_sortable_integers(limit), -1, rank)).filter(is_timed)

    def weigh(self, ordinals: pa.Table | None) -> None:
        """Set `handlers.weights`, given the ordinals of the last witnesses.

        If a witness is the 10th delivery of its category and 3 of those are the partition's own, it stands for 7.
        """
        handlers, events = self.handlers, self.events
        for tag, (name, order) in enumerate(handlers.orders.items()):
            weight = handlers.weights[name] = handlers.is_own.astype(np.int64)
            if not ordinals:
                continue
            category = combine(np.unique(self.category, return_inverse=True)[1], order.sender[self.message])
            in_order = np.argsort(pair_keys(category, order.number[self.message]), kind="stable")
            category, sorted_events = category[in_order], events[in_order]
            # For each delivery, the partition's own ones of its category and sender up to it.
            own_so_far = np.cumsum(weight[sorted_events])
            own_so_far -= np.append([0], own_so_far)[np.searchsorted(category, category)]
            known = ordinals.filter(pc.equal(ordinals["tag"], tag))
            row = find_indices(handlers.rank[sorted_events], known["rank"])
            last_witnesses = np.flatnonzero(row >= 0)
            # So many deliveries of other partitions lie up to each last witness. It stands for the new ones.
            foreign = known["ordinal"].to_numpy()[row[last_witnesses]] - own_so_far[last_witnesses]
            weight[sorted_events[last_witnesses]] += np.where(
                starts_run(category[last_witnesses]), foreign, np.diff(foreign, prepend=0)
            )
