"""Answer prefix queries (count, last, maximum) on sorted lists that are too long for one task.

Each list is a *sorted chain* of *chain entries*, which have a `category` and some values. A *prefix query* names a
place in a chain. For each category, its answer has the last entry up to that place, that entry's *ordinal* (how many
there are), and for each value an entry where it is greatest. If a category has the values 5, 9, 2, 11, a query behind
the third gets the entry "2" with the ordinal 3, and the entry "9". Entries and queries have a `home`, the partition
that they come from. `witnesses` says what they stand for.

Entries and queries are sorted together into ranges. Only one chain goes on from a range into the next, so the driver
passes on no more than the answer to a query at the end of each range.
"""

from collections.abc import Iterator
from functools import cached_property, partial
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.support.native.arrays import Floats, Int64s
from precede.checker.support.native.kernels import kernel
from ..arrays import distinct_pairs, index_in_run, pair_keys, starts_run
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from . import partitioning
from .datasets import Block, Dataset, Streams, concatenate, set_columns
from .partitioning import encode_sort_keys, hash_numbers, scatter


class Place(NamedTuple):
    """The integers by which entries and queries are sorted. An entry with the same ones as a query counts for it."""

    chain: Array | int
    major: Array | int = 0
    minor: Array | int = 0
    rank: Array | int = 0


PLACE = Place._fields
VALUES = ("first_value", "second_value", "third_value")
"""The columns of floats. Among equal values, the entry with the greatest `preference` wins, and then the first."""
LAST = np.iinfo(np.int64).max
"""In a `Place`: behind all entries."""
UNTAGGED = -1
"""The `tag` of an entry whose ordinal nobody needs."""
BATCH_ANSWERS = 500_000
"""About how many pairs of a query and a category are answered at once."""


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

    "requests" go to the home partition of each entry in an answer, with its `message` and the `asker`. "ordinals" go to
    the home of the query, with the `rank`, `tag` and `ordinal` of each last entry that has a tag.
    """
    sample = offered.collect_table("sample") or pa.table({name: np.zeros(0, np.int64) for name in PLACE})
    count = partitioning.count_partitions(sample.num_rows, min(size, partitioning.SAMPLES_PER_PARTITION))
    divide = partial(_divide, partitioning.choose_bounds(_encode(sample), count))
    ranges = offered.select("entries", "queries").map(divide).reduce(_sort_range, count).cache()
    summaries = {block.partition: block.table for block in ranges.select("summary").collect()}
    earlier = ranges.create(list(_carry_summaries(summaries, count)))
    return ranges.select("entries", "queries").union(earlier).reduce(_answer, count).cache()


def _carry_summaries(summaries: dict[int, pa.Table], ranges: int) -> Iterator[Block]:
    """Send each range one summary of all earlier ranges."""
    earlier = None
    for number in range(ranges):
        if earlier:
            yield Block("earlier", number, earlier)
        if own := summaries.get(number):
            earlier = _summarise(concatenate([earlier, own])) if earlier else own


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
        chain_number = np.cumsum(starts_run(self.chain)) - 1
        self.category = combine(chain_number, dictionary_encode(entries["category"])[1]).astype(np.int64)
        self.last = np.full(self.category.max() + 1, -1)  # [category]: its last entry
        self.ordinal = entries["count"].to_numpy().copy()  # [entry]: how many of its category there are up to it
        self.best = np.zeros((len(VALUES), len(entries)), np.int64)  # [value, entry]: the greatest of those
        values = np.stack([entries[name].to_numpy() for name in VALUES])
        _scan(self.category, values, entries["preference"].to_numpy().copy(), self.last, self.ordinal, self.best)

    def pair_with_categories(self, chain: Array) -> Iterator[tuple[Array, Array]]:
        """Yield batches of pairs: the index of a query, given the `chain` of each, and a category of that chain."""
        chain_of_category = self.chain[self.last]
        first = np.searchsorted(chain_of_category, chain)
        counts = np.searchsorted(chain_of_category, chain, "right") - first
        batch = np.cumsum(counts) // BATCH_ANSWERS
        for some in np.split(np.arange(len(chain)), np.flatnonzero(np.diff(batch)) + 1):
            query = np.repeat(some, counts[some])
            yield query, first[query] + index_in_run(query)

    @cached_property
    def _by_category(self) -> tuple[Array, Array]:
        """The entries sorted by category, and the sort key of each."""
        entries = np.argsort(self.category, kind="stable")
        return entries, pair_keys(self.category[entries], entries)

    def find_last(self, category: Array, end: Array) -> Array:
        """Return the last entry of each category among the first `end` entries; -1 if it has none there."""
        entries, keys = self._by_category
        found = np.searchsorted(keys, pair_keys(category, end)) - 1
        return np.where((found >= 0) & (self.category[entries[found]] == category), entries[found], -1)


@kernel
def _scan(category: Int64s, values: Floats, preference: Int64s, last: Int64s, ordinal: Int64s, best: Int64s) -> None:
    """For each entry, add the earlier counts of its category to `ordinal`, and find the `best` entries up to it."""
    for entry in range(len(category)):
        before = last[category[entry]]  # the previous entry of the category, or -1
        last[category[entry]] = entry
        if before >= 0:
            ordinal[entry] += ordinal[before]
        for column in range(len(values)):
            other = best[column, before] if before >= 0 else entry
            is_preferred = values[column, entry] == values[column, other] and preference[entry] > preference[other]
            best[column, entry] = entry if is_preferred or values[column, entry] > values[column, other] else other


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
    prefixes, home = Prefixes(entries), entries["home"].to_numpy()
    queries = _locate_queries(entries, streams["queries"])
    for query, category in prefixes.pair_with_categories(queries.chain):
        last = prefixes.find_last(category, queries.end[query])
        asker, last = distinct_pairs(queries.asker[query][last >= 0], last[last >= 0])
        is_tagged = entries["tag"].to_numpy()[last] != UNTAGGED
        ordinals = set_columns(entries.select(["rank", "tag"]).take(last), ordinal=prefixes.ordinal[last])
        yield from scatter("ordinals", ordinals.filter(is_tagged), asker[is_tagged])
        # An asker needs its tagged last entries, and the best entry for each value, unless they are its own.
        asker, wanted = distinct_pairs(
            np.concatenate([asker[is_tagged], *[asker] * len(VALUES)]),
            np.concatenate([last[is_tagged], *prefixes.best[:, last]]),
        )
        is_foreign = home[wanted] != asker
        requests = pa.table({"message": entries["message"].take(wanted), "asker": asker})
        yield from scatter("requests", requests.filter(is_foreign), home[wanted][is_foreign])


class _Queries(NamedTuple):
    chain: Array
    asker: Array  # its home partition
    end: Array  # how many entries come before it


def _locate_queries(entries: pa.Table, queries: pa.Table) -> _Queries:
    """Locate the sorted queries among the sorted entries.

    A query is left out if its home partition has all entries between its previous query and this one.
    """
    end = np.searchsorted(_encode(entries), _encode(queries), "right")
    order = np.argsort(queries["home"].to_numpy(), kind="stable")
    chain, asker, end = queries["chain"].to_numpy()[order], queries["home"].to_numpy()[order], end[order]
    home = entries["home"].to_numpy()
    run_start = np.maximum.accumulate(np.where(starts_run(home), np.arange(len(home)), 0))  # of entries with one home
    previous_end = np.roll(end, 1)
    adds_only_own = (home[end - 1] == asker) & (run_start[end - 1] <= previous_end)
    is_needed = starts_run(chain) | starts_run(asker) | ((end != previous_end) & ~adds_only_own)
    return _Queries(chain[is_needed], asker[is_needed].astype(np.int64), end[is_needed])
