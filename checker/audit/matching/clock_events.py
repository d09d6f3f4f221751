"""Events with vector clocks as arrays, and the kernels that compare their clocks.

A *host* is a process. An event's *own value* is its host's entry in its clock, and its log rank is its row in the whole
execution. *Clock order* sorts events by host, own value and rank. An event's *news* are the entries of other hosts that
grew since the previous event of its host. The entry {q: k} *names* the first event of q with the own value k.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import count
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Bools, Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..arrays import starts_run
from ..execution import Array, dictionary_encode
from ..readers.clock_columns import MAP, Entries, ParsedClocks
from ..readers.clock_parser import MAX_ENTRIES

NEGATIVE_INDICES = False  # tells the compiler of kernels that no index is negative
ABSENT, BAD_CLOCK = -1, -2
"""In place of an own value: the clock lacks the entry, or cannot be used at all."""

Hosts = dict[str, int]
"""The last own value of each host that has a usable clock in the whole execution, in order of first occurrence."""


class ClockEvent(NamedTuple):
    """One event, for the text of a problem. `row` is its row in the table."""

    host: str
    own: int
    clock: dict[str, int]
    file: int
    line: int
    row: int


class ClockIndex(NamedTuple):
    """The sorted keys (host, own, rank) of some events. Those of host h are `start[h]` to before `start[h + 1]`."""

    start: Int64s
    own: Int64s
    rank: Int64s


@dataclass(frozen=True)
class ClockEvents:
    """Some rows of a table of `EVENTS`. The arrays have a value for each event; hosts and entries refer to `names`."""

    table: pa.Table
    names: list[str]
    row: Array
    host: Array
    own: Array
    rank: Array
    entries: Entries

    def select(self, which: Array) -> ClockEvents:
        """Return the events with these indices, or in this mask."""
        entries = self.entries._replace(start=self.entries.start[which], end=self.entries.end[which])
        arrays = {name: getattr(self, name)[which] for name in ("row", "host", "own", "rank")}
        return replace(self, entries=entries, **arrays)

    def sort(self) -> ClockEvents:
        """Return the events with usable clocks in clock order, each rank once."""
        order = np.lexsort((self.rank, self.own, self.host))
        return self.select(order[(self.own[order] >= 0) & starts_run(self.rank[order])])

    def list_hosts(self) -> Hosts:
        """Return the hosts of these events."""
        last = np.full(len(self.names), ABSENT)
        np.maximum.at(last, self.host, self.own)
        return {self.names[host]: int(last[host]) for host in pc.unique(self.host[self.own >= 0]).to_pylist()}

    def find_named(self, host: Array, own: Array) -> Array:
        """Return the event that each entry {host: own} names, or -1. The events must be in clock order."""
        index = build_index(self.host, self.own, self.rank, len(self.names))
        position = search_index(index, host, own)
        exists = (position < index.start[host + 1]) & (np.append(self.own, [ABSENT])[position] == own)
        return np.where(exists, position, -1)

    def unpack(self, event: int) -> ClockEvent:
        """Return one event as Python objects."""
        part, row = slice(self.entries.start[event], self.entries.end[event]), int(self.row[event])
        names = (self.names[name] for name in self.entries.name[part].tolist())
        clock = dict(zip(names, self.entries.value[part].tolist(), strict=True))
        file, line = self.table["file"][row].as_py(), self.table["line"][row].as_py()
        return ClockEvent(self.names[self.host[event]], int(self.own[event]), clock, file, line, row)


def build_events(table: pa.Table, parsed: ParsedClocks, owners: Sequence[str], hosts: Iterable[str]) -> ClockEvents:
    """Return an event for each row. `owners` names the entries of arrays, and `hosts` get the first numbers.

    A table without the column `rank` is the whole execution.
    """
    numbers: dict[str, int] = defaultdict(count().__next__)
    processes, process = dictionary_encode(table["process"])

    def number_names(names: Iterable[str]) -> Array:
        return np.array([numbers[name] for name in names], np.int32)

    number_names(hosts)
    of_process = number_names(processes.to_pylist())
    of_name, of_owner = number_names(parsed.names), number_names(owners)
    # The entries of a clock that is an array have negative numbers as names, which index `of_entry` from its end.
    of_entry = np.concatenate([of_name, np.zeros(MAX_ENTRIES, np.int32), of_owner[::-1]])
    entries = parsed.entries._replace(name=of_entry[parsed.entries.name])
    row, host, own = np.arange(table.num_rows), of_process[process], np.empty(table.num_rows, np.int64)
    _read_own_values(entries, host, own)
    is_usable = (parsed.form == MAP) | (parsed.form == len(owners))  # an array needs one entry for each owner
    own[~is_usable] = BAD_CLOCK
    rank = np.array(table["rank"]) if "rank" in table.column_names else row
    return ClockEvents(table, list(numbers), row, host, own, rank, entries)


@kernel
def _read_own_values(entries: Entries, host: Int32s, own: Int64s) -> None:
    for event in range(len(host)):
        own[event] = _read_entry(entries, event, host[event])


@inlined
def _read_entry(entries: Entries, event: int, name: int) -> int:
    for entry in range(entries.start[event], entries.end[event]):
        if entries.name[entry] == name:
            return entries.value[entry]  # type: ignore[no-any-return]
    return ABSENT


def build_index(host: Array, own: Array, rank: Array, hosts: int) -> ClockIndex:
    """Index keys that are in clock order."""
    return ClockIndex(np.searchsorted(host, np.arange(hosts + 1)), own, rank)


def search_index(index: ClockIndex, host: Array, own: Array, rank: Array | None = None) -> Array:
    """Return the position of the first key that is not less than each of these. Without `rank`, any rank will do."""
    position = np.zeros(len(host), np.int64) if rank is None else np.array(rank, np.int64)
    _search_all(index, np.require(host, np.int32, ["C", "W"]), np.require(own, np.int64, ["C", "W"]), position)
    return position


@kernel
def _search_all(index: ClockIndex, host: Int32s, own: Int64s, rank: Int64s) -> None:
    """Replace each rank by the position of its key."""
    for key in range(len(host)):
        rank[key] = search_key(index, host[key], own[key], rank[key])


@inlined
def search_key(index: ClockIndex, host: int, own: int, rank: int) -> int:
    """Return the position of the first key that is not less than this one."""
    low, high = index.start[host], index.start[host + 1]
    if low < high:  # in a log without gaps, the own value gives the position
        guess = low + own - index.own[low]
        if low < guess < high - 1 and index.own[guess - 1] < own < index.own[guess + 1]:
            low, high = guess, guess + 1
    while low < high:
        middle = (low + high) >> 1
        if index.own[middle] < own or (index.own[middle] == own and index.rank[middle] < rank):
            low = middle + 1
        else:
            high = middle
    return low  # type: ignore[no-any-return]


class Steps(NamedTuple):
    """How each event's clock differs from that of the previous event of its host."""

    is_first: Bools  # there is no previous event
    news: Int64s  # how many entries are news
    decreases: Bools  # some entry is smaller
    is_equal: Bools  # all entries are the same
    has_heard: Bools  # the previous clock knows an event of another host


class News(NamedTuple):
    """The entries {host: own} that are news, sorted by `event`. `source` is the event that one names, or -1."""

    event: Int64s
    host: Int32s
    own: Int64s
    source: Int64s

    def select(self, which: Array) -> News:
        """Return the news in a mask."""
        kept = np.flatnonzero(which)
        return News(self.event[kept], self.host[kept], self.own[kept], self.source[kept])


def compare_with_previous(events: ClockEvents) -> tuple[Steps, News]:
    """Compare each of some events in clock order with the one before it."""
    size, entries = len(events.row), events.entries
    decreases, is_equal, has_heard = np.zeros((3, size), bool)
    steps = Steps(starts_run(events.host), np.zeros(size, np.int64), decreases, is_equal, has_heard)
    grown = np.empty(len(entries.name), np.int64)
    news_count = _compare_steps(entries, events.host, steps, grown, np.full(len(events.names), ABSENT))
    host, own = entries.name[grown[:news_count]], entries.value[grown[:news_count]]
    return steps, News(np.repeat(np.arange(size), steps.news), host, own, events.find_named(host, own))


@kernel
def _compare_steps(entries: Entries, host: Int32s, steps: Steps, grown: Int64s, known: Int64s) -> int:
    """Fill `steps`, list the news in `grown`, and return their number. `known` holds one clock at a time, by name."""
    name, value, news_count = entries.name, entries.value, 0
    for event in range(len(host)):
        # Load the previous clock. Count its `positive` entries, and among them those `heard` from other hosts.
        start, end, positive, heard = 0, 0, 0, 0
        if not steps.is_first[event]:
            start, end = entries.start[event - 1], entries.end[event - 1]
        for entry in range(start, end):
            known[name[entry]] = value[entry]
            positive += 1 if value[entry] > 0 else 0
            heard += 1 if value[entry] > 0 and name[entry] != host[event] else 0
        # Count the entries that are `equal` to it, and its positive ones that are `kept` or have grown.
        equal, kept, earlier_news = 0, 0, news_count
        for entry in range(entries.start[event], entries.end[event]):
            before = known[name[entry]]
            equal += 1 if before == value[entry] else 0
            kept += 1 if 0 < before <= value[entry] else 0
            grown[news_count] = entry  # overwritten unless it is news
            news_count += 1 if value[entry] > max(before, 0) and name[entry] != host[event] else 0
        for entry in range(start, end):
            known[name[entry]] = ABSENT
        steps.news[event] = news_count - earlier_news
        steps.decreases[event] = kept < positive
        steps.is_equal[event] = equal == end - start and equal == entries.end[event] - entries.start[event]
        steps.has_heard[event] = heard > 0
    return news_count


def compare_with_sources(events: ClockEvents, news: News) -> tuple[News, Array]:
    """Return the news that came directly from their sources, and whether each source knows more than the receiver.

    If p learns {q: 5, r: 2} at once, and event 5 of q already knew r: 2, then q has only *relayed* the latter.
    """
    is_relayed, knows_more = np.zeros((2, len(news.event)), bool)
    clock, news_of = np.zeros(len(events.names), np.int64), np.full(len(events.names), -1)
    _compare_sources(events.entries, news, is_relayed, knows_more, clock, news_of)
    return news.select(~is_relayed), knows_more[~is_relayed]


@kernel
def _compare_sources(
    entries: Entries, news: News, is_relayed: Bools, knows_more: Bools, clock: Int64s, news_of: Int64s
) -> None:
    """`clock` holds the clock of one event at a time, and `news_of` the index of the latest news, both by name."""
    name, value, end = entries.name, entries.value, 0
    while end < len(news.event):
        first, event = end, news.event[end]
        while end < len(news.event) and news.event[end] == event:
            news_of[news.host[end]] = end
            end += 1
        for entry in range(entries.start[event], entries.end[event]):
            clock[name[entry]] = value[entry]
        for one in range(first, end):
            if news.source[one] < 0:
                continue
            for entry in range(entries.start[news.source[one]], entries.end[news.source[one]]):
                if value[entry] < clock[name[entry]]:
                    continue
                if value[entry] > clock[name[entry]]:
                    knows_more[one] = True
                other = news_of[name[entry]]
                if other >= first and other != one and not is_relayed[other]:
                    # The other news came with this one, unless their sources know each other.
                    source = news.source[other]
                    is_relayed[other] = source < 0 or _read_entry(entries, source, news.host[one]) < news.own[one]
        for entry in range(entries.start[event], entries.end[event]):
            clock[name[entry]] = 0
