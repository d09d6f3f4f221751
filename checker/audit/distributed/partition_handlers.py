"""Adapt `Handlers`, the input of the order checks in `handlers.checks`, to one partition of an execution.

A partition has all events of some messages. That differs from a whole log in three ways, and each method below
overrides one step for one of them:

1. The messages that link its sends are missing. So causal order comes from precomputed vector clocks, and whatever else
   needs the whole log is read from columns that `messages` has filled.
2. Besides its own messages, it may hold witness deliveries: copies of other partitions' messages with which its own
   must be compared (see `witnesses`). Their findings belong to those partitions, and are left out here.
3. Some decisions need the findings of all partitions, which are exchanged through `scope` (see `consensus`).
"""

from collections.abc import Mapping
from copy import copy as shallow_copy
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import read_numbers
from ..execution import Array, execution_from_table
from ..handlers.concurrency import Order
from ..handlers.consumers import split_replicas
from ..handlers.handler_order import Handlers, OrderCheck, Pairs
from ..handlers.ordered_pairs import Weights
from ..matching.message_pairs import pair_messages
from .consensus import PartitionScope, Totals
from .datasets import Streams, concatenate, set_columns
from .messages import MessageFacts, list_destinations
from .partitioning import find_indices, sort_by_rank
from .vector_clocks import read_matrix

SEQUENTIAL = "sequential"
"""The causal order in which the events of a process follow each other as they are logged."""


class ClockOrder(NamedTuple):
    """Implements `ordered_pairs.CausalOrder` with a vector clock for each message m."""

    sender: Array  # [m]
    number: Array  # [m]: the entry of its sender in its clock
    latest: Array  # [m]: the latest time in its causal past
    row: Array  # [m]: its row in `clocks`
    clocks: Array
    senders: Array  # the sender of each column of `clocks`, ascending

    def find_known(self, sender: int) -> Array:
        """Return for each message the number up to which the sends of `sender` are in its causal past."""
        known = self.clocks[:, np.searchsorted(self.senders, sender)][self.row]
        return np.where(self.sender == sender, self.number - 1, known)


class PartitionHandlers(Handlers):
    """The attempts of one partition.

    `streams` has its events as "rows", and the clocks of each causal order under the name of that order. `senders` has
    the columns of those clocks. `totals` are the answers of all partitions from the previous round.
    """

    home: int | None  # the slice whose sends are the partition's own; None if it has no witness deliveries
    is_concurrent: bool  # whether any process may serve two requests at once
    rank: Array  # of each event in the whole log; -1 for the rows of the directory
    homes: Array  # of each event: the slice of its message's send
    is_own: Array  # of each event
    ids: Array  # of each message: its number in the whole log
    orders: dict[str, ClockOrder]  # `SEQUENTIAL`, and once they are needed, those of `concurrency`
    order_name: str  # the one that is `causality`
    weights: dict[str, Array]  # by order: for how many deliveries each event stands; see `Witnesses.weigh`
    all_pairs: int = 0  # with witness deliveries: the partition's share of `count_all_pairs`, which the driver assigns

    def __init__(
        self,
        facts: MessageFacts,
        streams: Streams,
        senders: Mapping[str, Array],
        totals: Totals,
        home: int | None = None,
        is_concurrent: bool = True,
    ) -> None:
        self.facts, self.home, self.is_concurrent, self.weights = facts, home, is_concurrent, {}
        table = _add_directory(facts, sort_by_rank(streams.pop("rows")))
        self.rank, self.homes = read_numbers(table, "rank"), read_numbers(table, "home")
        self.is_own = self.rank >= 0 if home is None else self.homes == home
        self.scope = PartitionScope(totals, settled=facts.totals, rank=self.rank)
        # The events are paired by the numbers of their messages, which then get back the names of the log.
        numbered = execution_from_table("", table, self.scope)
        self.ids = numbered.messages.to_numpy()
        paired = pair_messages(numbered)._replace(position=read_numbers(table, "position"))
        execution = replace(numbered, messages=table["name"].take(paired.send).combine_chunks())
        super().__init__(execution, table, paired, failed=np.zeros(execution.events, bool), rules=facts.rules)
        self.orders = {name: self._read_clocks(streams[name], columns) for name, columns in senders.items()}
        self.order_name, self.causality = SEQUENTIAL, self.orders.get(SEQUENTIAL, self.flow)

    # 1. Results of earlier steps, which have seen the whole log

    def _read_clocks(self, table: pa.Table, senders: Array) -> ClockOrder:
        row = find_indices(self.ids, table["message"])
        assert (row >= 0).all()
        sender, number, latest = (table[name].to_numpy()[row] for name in ("sender", "number", "latest"))
        return ClockOrder(sender, number, latest, row, read_matrix(table["clock"]), senders)

    def _find_consumers(self) -> tuple[Array, list[str]]:
        return read_numbers(self.table, "consumer").astype(np.int64), self.facts.consumers

    def _tie_batches(self) -> Array:
        return read_numbers(self.table, "tied_position")

    def count_unpaired(self) -> dict[str, int]:
        """Return the counts of the whole execution."""
        return dict(self.facts.unpaired)

    def find_latest_times(self) -> Array:
        """Return the latest time in the causal past of each message."""
        return self.orders[SEQUENTIAL].latest

    def with_threads(self, order: Order) -> Handlers:
        """Return the same handlers, with clocks that leave concurrent requests unordered."""
        handlers = shallow_copy(self)
        handlers.order_name, handlers.causality = order, self.orders[order]
        return handlers

    # 2. Findings and counts for the own messages only

    def select_own(self, events: Array) -> Array:
        """Return the events that belong to no witness delivery."""
        return np.asarray(events[self.is_own[events]])

    def build_pairs(self, events: Array, latest: Array) -> Pairs:
        """Pair only the own events with their predecessors."""
        return super().build_pairs(events, np.where(self.is_own[events], latest, -1))

    def find_overtakers(self, events: Array, group: Array, missing: Array, missing_group: Array) -> Pairs:
        """Return the own events that overtake a missing message."""
        is_own = self.is_own[events]
        return super().find_overtakers(events[is_own], group[is_own], missing, missing_group)

    def count_all_pairs(self, group: Array) -> int:
        """Return the partition's share of all pairs within ordering groups."""
        return super().count_all_pairs(group) if self.home is None else self.all_pairs

    def _weigh(self, events: Array, are_batches: bool) -> Weights | None:
        if self.home is None:
            return None
        # All members of a batch are here, so each stands only for itself.
        weight = np.ones(len(events), np.int64) if are_batches else self.weights[self.order_name][events]
        return Weights(is_counted=self.is_own[events], weight=weight)

    # 3. Exchanges with the other partitions

    def has_early(self, check: OrderCheck, name: str) -> bool:
        """Return whether to check again with threads. If their clocks are not computed yet, ask for another round."""
        if not self.is_concurrent or not super().has_early(check, name):
            return False
        has_thread_clocks = len(self.orders) > 1
        if not has_thread_clocks:
            self.scope.must_repeat = True
        return has_thread_clocks

    def share_races(self, check: OrderCheck, name: str) -> None:
        """Tell the homes of witnesses about their races, and drop the undecided handlers that race elsewhere."""
        if self.home is None:
            return
        racing_witnesses = np.unique(check.races.other[~self.is_own[check.races.other]])
        for home in np.unique(self.homes[racing_witnesses]):
            ranks = self.rank[racing_witnesses[self.homes[racing_witnesses] == home]].tolist()
            self.scope.offer(f"races in {home}: {name}", labels=[(rank,) for rank in ranks])
        if len(check.undecided.event):
            racing_elsewhere = [rank for (rank,) in self.scope.unite(f"races in {self.home}: {name}", labels=[])]
            check.undecided = check.undecided.select(~np.isin(self.rank[check.undecided.event], racing_elsewhere))


def _add_directory(facts: MessageFacts, rows: pa.Table) -> pa.Table:
    """Put the rows behind those of the `directory`, which give each process the number that it has everywhere."""
    execution = facts.directory.execution
    head = split_replicas(facts.directory.head)
    head = set_columns(head, destinations=list_destinations(execution), message=pa.nulls(len(head), pa.int64()))
    return concatenate([head, set_columns(rows, process=pc.take(execution.processes, rows["process"]))])
