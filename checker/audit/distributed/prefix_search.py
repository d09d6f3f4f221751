"""Search the prefixes of sorted lists that are too long for one task.

An *entry* has a place in a *chain*, a `category`, and some values. A *query* names a place in a chain. Its answer has,
for each category, these of the entries up to that place: the last one with its *ordinal* (how many there are), and one
with the greatest of each value. `witnesses` says what they stand for.

Entries and queries are sorted together into ranges. Only one chain goes on from a range into the next, so the driver
passes on no more than the answer to a query at the end of each range.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import numpy as np
import pyarrow as pa

from precede.checker.support.native.arrays import Floats, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from . import partitioning
from .datasets import Block, Dataset, Streams, concatenate, set_columns
from .partitioning import encode_sort_keys, hash_numbers, scatter

PLACE = ("chain", "major", "minor", "rank")
"""The integers by which entries and queries are sorted. An entry with the same ones as a query counts for it."""
VALUES = ("first_value", "second_value", "third_value")
"""Floats. Of equal ones, the entry with the greatest `preference` is taken, and of those the first."""
LAST = np.iinfo(np.int64).max
BATCH_ANSWERS = 500_000


def offer_rows(partition: int, stream: str, table: pa.Table, size: int) -> Iterator[Block]:
    """Yield "entries" or "queries" for `search_prefixes`, and a sample of their places.

    Both have the `home` that they come from. An entry also has a `message`, a `tag` and `count`, which is 1.
    """
    if table.num_rows:
        seed = hash_numbers(table["chain"].to_numpy() + partition) + np.arange(table.num_rows)
        yield Block(stream, partition, table)
        yield Block("sample", partition, table.select(PLACE).take(partitioning.choose_sample(seed, size)))


def search_prefixes(offered: Dataset, size: int) -> Dataset:
    """Answer the queries in the cached results of `offer_rows`, and return two cached streams.

    "requests" go to the home of each entry in an answer, with its `message` and the `asker`. "ordinals" go to the home
    of the query, with the `rank`, `tag` and `ordinal` of each last entry whose tag is not negative.
    """
    sample = offered.collect_table("sample") or pa.table({name: np.zeros(0, np.int64) for name in PLACE})
    count = partitioning.count_partitions(sample.num_rows, min(size, partitioning.SAMPLES_PER_PARTITION))
    divide = partial(_divide, partitioning.choose_bounds(_encode(sample), count))
    ranges = offered.select("entries", "queries").map(divide).reduce(_sort_range, count).cache()
    summaries = {block.partition: block.table for block in ranges.select("summary").collect()}
    carried, summary = [], None
    for number in range(count):
        if summary:
            carried.append(Block("earlier", number, summary))
        if own := summaries.get(number):
            summary = _summarise(concatenate([summary, own])) if summary else own
    return ranges.select("entries", "queries").union(ranges.create(carried)).reduce(_answer, count).cache()


def _encode(table: pa.Table) -> Array:
    return encode_sort_keys([table[name].to_numpy() for name in PLACE])


def _divide(bounds: Array, block: Block) -> Iterator[Block]:
    return scatter(block.stream, block.table, partitioning.find_ranges(bounds, _encode(block.table)))


def _sort_range(number: int, streams: Streams) -> Iterator[Block]:
    for stream, table in streams.items():
        ordered = table.take(np.argsort(_encode(table), kind="stable"))
        yield Block(stream, number, ordered)
        if stream == "entries":
            yield Block("summary", number, _summarise(ordered))


class Prefixes:
    """The answers for sorted entries. `category` numbers the categories of all chains, in the order of the chains."""

    def __init__(self, entries: pa.Table) -> None:
        self.chain = entries["chain"].to_numpy()
        chain_number = np.cumsum(np.diff(self.chain, prepend=self.chain[0]) != 0)
        self.category = combine(chain_number, dictionary_encode(entries["category"])[1]).astype(np.int64)
        self.last = np.full(self.category.max() + 1, -1)  # [category]
        self.ordinal, self.best = entries["count"].to_numpy().copy(), np.zeros((len(VALUES), len(entries)), np.int64)
        values = np.stack([entries[name].to_numpy() for name in VALUES])
        _scan(self.category, values, entries["preference"].to_numpy().copy(), self.last, self.ordinal, self.best)


@kernel
def _scan(category: Int64s, values: Floats, preference: Int64s, last: Int64s, ordinal: Int64s, best: Int64s) -> None:
    """For each entry, add the earlier counts of its category to `ordinal`, and find the `best` entries up to it."""
    for entry in range(len(category)):
        before = last[category[entry]]
        last[category[entry]] = entry
        if before >= 0:
            ordinal[entry] += ordinal[before]
        for kind in range(len(values)):
            other = best[kind, before] if before >= 0 else entry
            is_preferred = values[kind, entry] == values[kind, other] and preference[entry] > preference[other]
            best[kind, entry] = entry if is_preferred or values[kind, entry] > values[kind, other] else other


def _summarise(entries: pa.Table) -> pa.Table:
    """Return the few of some sorted entries that give any later query the same answer as all of them."""
    chain = entries["chain"].to_numpy()
    entries = entries[int(np.searchsorted(chain, chain[-1])) :]
    prefixes, count = Prefixes(entries), np.zeros(len(entries), np.int64)
    count[prefixes.last] = prefixes.ordinal[prefixes.last]
    return set_columns(entries, count=count).take(np.union1d(prefixes.last, prefixes.best[:, prefixes.last]))


def _answer(number: int, streams: Streams) -> Iterator[Block]:
    parts = [streams[name] for name in ("earlier", "entries") if name in streams]
    if not (parts and "queries" in streams):
        return
    entries = concatenate(parts).combine_chunks()
    prefixes, size, home = Prefixes(entries), len(entries), entries["home"].to_numpy()
    chain, asker, end = _locate_queries(entries, streams["queries"])
    places = np.sort(prefixes.category * size + np.arange(size))
    chain_of = prefixes.chain[prefixes.last]
    first = np.searchsorted(chain_of, chain)
    categories = np.searchsorted(chain_of, chain, "right") - first
    batch = np.cumsum(categories) // BATCH_ANSWERS
    for some in np.split(np.arange(len(chain)), np.flatnonzero(np.diff(batch)) + 1):
        # One row for each query and each category of its chain.
        query = np.repeat(some, categories[some])
        category = first[query] + np.arange(len(query)) - np.searchsorted(query, query)
        found = np.searchsorted(places, category * size + end[query]) - 1
        has_entry = (found >= 0) & (places[found] // size == category)
        to, last = np.divmod(np.unique((asker[query] * size + places[found] % size)[has_entry]), size)
        is_tagged = entries["tag"].to_numpy()[last] >= 0
        ordinals = set_columns(entries.select(["rank", "tag"]).take(last), ordinal=prefixes.ordinal[last])
        yield from scatter("ordinals", ordinals.filter(is_tagged), to[is_tagged])
        to, wanted = np.divmod(np.union1d((to * size + last)[is_tagged], to * size + prefixes.best[:, last]), size)
        requests = pa.table({"message": entries["message"].take(wanted), "asker": to}).filter(home[wanted] != to)
        yield from scatter("requests", requests, home[wanted][home[wanted] != to])


def _locate_queries(entries: pa.Table, queries: pa.Table) -> tuple[Array, Array, Array]:
    """Return the chain and the home of the sorted queries, and how many entries come before each.

    A query is left out if its home has all entries between its previous query and this one.
    """
    end = np.searchsorted(_encode(entries), _encode(queries), "right")
    order = np.argsort(queries["home"].to_numpy(), kind="stable")
    chain, asker, end = queries["chain"].to_numpy()[order], queries["home"].to_numpy()[order], end[order]
    home = entries["home"].to_numpy()
    run_start = np.maximum.accumulate(np.where(np.diff(home, prepend=-1) != 0, np.arange(len(home)), 0))
    before = np.roll(end, 1)
    adds_nothing = (end == before) | ((home[end - 1] == asker) & (run_start[end - 1] <= before))
    is_needed = ~adds_nothing | (np.diff(chain, prepend=-1) != 0) | (np.diff(asker, prepend=-1) != 0)
    return chain[is_needed], asker[is_needed].astype(np.int64), end[is_needed]
