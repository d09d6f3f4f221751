"""Divide the messages and their vector clocks among partitions, and run the checks of one process in each.

There are 2 n partitions. The first n share the *frequent* keys, which are too large for one task: partition i gets
the messages that were sent in slice i (their home partition), and then the `witnesses` that it needs from the others.
Without --key, all messages go there. The other n partitions get whole keys, by their hashes, and need nothing more.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
import pyarrow.compute as pc

from ..execution import Array
from ..handlers.handler_order import HAS_EARLY
from . import partitioning
from .consensus import Agreed, Totals, run_until_agreed
from .datasets import Block, CannotPartition, Dataset, Streams, add_up, build_report
from .findings import Listing, check_partition, try_likely_key
from .messages import MessageFacts, Messages
from .partition_handlers import SEQUENTIAL, PartitionHandlers
from .partitioning import find_indices, hash_numbers, scatter
from .prefix_search import offer_rows, search_prefixes
from .slices import Slices
from .threads import compute_thread_clocks, has_concurrency
from .vector_clocks import compute_clocks
from .witnesses import Witnesses

MAX_WITNESS_CELLS = 200_000_000
"""The most events of the witness deliveries of a partition, times the entries of their clocks."""
FREQUENT = "frequent "
"""The prefix of the streams of the first n partitions, so that they can be read without the others."""


@dataclass(frozen=True)
class _Plan:
    facts: MessageFacts
    partitions: int
    size: int
    per_key: bool
    frequent_keys: Array
    senders: dict[str, Array]  # by causal order: the sender of each entry of its clocks
    is_concurrent: bool  # whether the orders may differ
    all_pairs: int = 0  # the pairs of deliveries that have one frequent key and one consumer
    counting_partition: int = 0  # the one that adds them to its count

    def divide(self, stream: str, block: Block) -> Iterator[Block]:
        """Address messages ("rows") or their clocks to the partitions that check them.

        Requests and replies (`call`) are dropped: they have carried causality, but need not be in order.
        """
        table = block.table
        if "call" in table.column_names:
            table = table.filter(pc.invert(pc.fill_null(table["call"], False)))
        if not table.num_rows:
            return
        partition = table["home"].to_numpy() if stream == "rows" else np.full(table.num_rows, block.partition)
        if self.per_key:
            key = table["key_hash"].to_numpy()
            has_key, is_frequent = key >= 0, find_indices(key, self.frequent_keys) >= 0
            by_hash = np.where(has_key, key, hash_numbers(table["message"].to_numpy())) % self.partitions
            partition = np.where(is_frequent, partition, self.partitions + by_hash)
        for part in scatter(stream, table.drop_columns("key_hash"), partition):
            yield part._replace(stream=FREQUENT + stream) if part.partition < self.partitions else part

    def load(self, totals: Totals, partition: int, streams: Streams) -> PartitionHandlers:
        for name in list(streams):
            streams[name.removeprefix(FREQUENT)] = streams.pop(name)
        home = partition if partition < self.partitions else None
        return PartitionHandlers(self.facts, streams, self.senders, totals, home, self.is_concurrent)


class Checker:
    """Checks the messages of an execution. Its methods raise CannotPartition or PartitionsTooLarge."""

    def __init__(self, messages: Messages, slices: Slices) -> None:
        self.messages, self.slices = messages, slices
        self.clocks = {SEQUENTIAL: compute_clocks(slices.blocks, slices.count, slices.size)}
        self.is_concurrent = bool(slices.periods) and has_concurrency(slices)

    def check(self, per_key: bool, listing: Listing) -> Agreed:
        """Check every partition: as the rules say, or `per_key` without --key for the field that looks like a key."""
        # The messages are divided again only if a round has added the clocks of further orders.
        divided = {tuple(self.clocks): self._divide(per_key)}

        def run(totals: Totals) -> Dataset:
            has_early = any(totals[question] for question in totals if question.startswith(HAS_EARLY))
            if has_early and list(self.clocks) == [SEQUENTIAL]:  # concurrent requests may explain the early deliveries
                self.clocks |= compute_thread_clocks(self.slices)
                divided[tuple(self.clocks)] = self._divide(per_key)
            plan, rows = divided[tuple(self.clocks)]
            return rows.reduce(partial(_check, plan, listing, totals), plan.partitions)

        return run_until_agreed(run)

    def _divide(self, per_key: bool) -> tuple[_Plan, Dataset]:
        """Return the rows, their clocks and their witness deliveries, addressed to the partitions that check them."""
        messages = self.messages
        plan = _Plan(
            facts=messages.facts,
            partitions=messages.partitions,
            size=messages.size,
            per_key=per_key,
            frequent_keys=messages.frequent_keys,
            senders={name: clocks.senders for name, clocks in self.clocks.items()},
            is_concurrent=self.is_concurrent,
        )
        rows = messages.blocks.select("rows").map(partial(plan.divide, "rows"))
        rows = rows.union(*(clocks.blocks.map(partial(plan.divide, name)) for name, clocks in self.clocks.items()))
        return (plan, rows) if per_key and not len(plan.frequent_keys) else _add_witnesses(plan, rows.cache())


def _add_witnesses(plan: _Plan, rows: Dataset) -> tuple[_Plan, Dataset]:
    """Let the partitions of frequent keys offer their deliveries, search among them, and supply what is found."""
    streams = [FREQUENT + name for name in ("rows", *plan.senders)]
    frequent = rows.select(*streams)
    offered = frequent.reduce(partial(_offer, plan), plan.partitions).cache()
    if plan.per_key and (group_sizes := dict(offered.collect_reports())):
        pairs = sum(size * (size - 1) // 2 for size in add_up(group_sizes.values()).values())
        plan = replace(plan, all_pairs=pairs, counting_partition=min(group_sizes))
    answers = search_prefixes(offered, plan.size)
    supplied = frequent.union(answers.select("requests")).reduce(_supply, plan.partitions).cache()
    witness_rows = add_up(counts for _, counts in supplied.collect_reports())  # by partition
    most_rows, clock_entries = max(witness_rows.values(), default=0), sum(map(len, plan.senders.values()))
    if most_rows > partitioning.MAX_TASK_ROWS or most_rows * clock_entries > MAX_WITNESS_CELLS:
        raise CannotPartition("the deliveries of one partition must be compared with too many of other partitions")
    offered.release()
    return plan, rows.union(supplied.select(*streams), answers.select("ordinals"))


def _offer(plan: _Plan, partition: int, streams: Streams) -> Iterator[Block]:
    witnesses = Witnesses(plan.load({}, partition, streams), plan.per_key)
    for stream, table in witnesses.list_rows():
        yield from offer_rows(partition, stream, table, plan.size)
    yield build_report(partition, witnesses.count_groups())


def _supply(partition: int, streams: Streams) -> Iterator[Block]:
    """Send each partition the messages that it has asked for, and report how many rows each gets."""
    if not (requests := streams.pop("requests", None)):
        return
    wanted = {name: table.filter(pc.is_in(table["message"], requests["message"])) for name, table in streams.items()}
    counts = []
    for _, asker, asked in scatter("", requests, requests["asker"].to_numpy()):
        tables = {name: table.filter(pc.is_in(table["message"], asked["message"])) for name, table in wanted.items()}
        yield from (Block(name, asker, table) for name, table in tables.items())
        counts.append((asker, tables[f"{FREQUENT}rows"].num_rows))
    yield build_report(partition, counts)


def _check(plan: _Plan, listing: Listing, totals: Totals, partition: int, streams: Streams) -> Iterator[Block]:
    handlers = plan.load(totals, partition, streams)
    if handlers.home is not None:
        Witnesses(handlers, plan.per_key).weigh(streams.get("ordinals"))
        handlers.all_pairs = plan.all_pairs if partition == plan.counting_partition else 0
    if plan.per_key and not handlers.rules.key:
        return try_likely_key(handlers, listing, partition)
    return check_partition(handlers, listing, partition)
