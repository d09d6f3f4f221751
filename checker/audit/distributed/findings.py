"""Describe the findings of each partition, and merge them into the fields of the execution's document.

Each task runs `check_partition`. Its report to the driver has counts and a few examples. Its long lists, "violations",
"races" and the keys of each kind of finding, are streams instead, which shrink on their way. On the driver, `Findings`
adds up the counts, and cuts each list to its first entries in the order of the log, that is by their log rank.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from ..arrays import find_firsts
from ..execution import Array, dictionary_encode
from ..handlers.findings import MAX_GROUPS, MAX_KEYS, describe_groups
from ..handlers.handler_order import Pairs, join_pairs
from ..matching.clock_checks import LogProblem
from ..order.analysis import MAX_LISTED
from ..order.evidence import CAUSES, find_cause_in
from ..order.handler_analysis import check_likely_key, compare_attempts, record_early_copies
from ..output.documents import DocumentBuilder, count_key_findings, summarise_delays
from ..tables import VIOLATION_COLUMNS
from . import partitioning
from .consensus import Agreed
from .datasets import Block, CannotPartition, Streams, add_up, build_report, merge_blocks, set_columns
from .partition_handlers import PartitionHandlers
from .partitioning import hash_numbers, scatter, sort_by_rank
from .problems import PartitionAnalysis

KINDS = ("early", "race", "undecided")
NO_PAIRS = "none of its partitions has two causally ordered messages for one consumer"
MAX_PARTITION_GROUPS = 10_000
MERGED_LISTS = 4
"""How many partitions' lists one task merges."""


class Listing(NamedTuple):
    """How findings are listed."""

    files: Sequence[str]  # the names of the logs
    violations: int  # the most to list
    examples: int  # the most to describe in full
    partitions: int


class Example(NamedTuple):
    """A delivery of the message `early` that has overtaken the message `late`."""

    event: int  # its rank
    other: int  # the rank of the overtaken delivery; -1 if there is none
    early: int
    early_sender: int
    early_sent: int  # the position of the send in its process
    late: int
    late_sender: int
    late_sent: int


class _Violation(NamedTuple):
    """Where an early delivery or a race is, and the names of its two messages."""

    rank: int
    file: int
    line: int
    message: str
    other_message: str


class _Group(NamedTuple):
    """A partition's part of an entry of the field `groups`, with the rank of its first finding."""

    rank: int
    consumer: int
    fields: dict[str, Any]


def _scatter_ranks(stream: str, ranks: Array, partitions: int) -> Iterator[Block]:
    """Send each rank to the partition of its hash, so that `_count_common` can compare checks with and without key."""
    ranks = np.unique(ranks)
    return scatter(stream, pa.table({"rank": ranks}), hash_numbers(ranks) % partitions)


def try_likely_key(handlers: PartitionHandlers, listing: Listing, partition: int) -> Iterator[Block]:
    """Count what --key would find in a partition with the field that looks like a key."""
    check = check_likely_key(handlers)
    events = np.concatenate([check.early.event, check.races.other])
    yield from _scatter_ranks("within key", handlers.rank[events], listing.partitions)
    report = {"scope": handlers.scope.as_json(listing.partitions), "counts": count_key_findings(check)}
    yield build_report(partition, report)


def check_partition(handlers: PartitionHandlers, listing: Listing, partition: int) -> Iterator[Block]:
    """Check a partition as the rules say, and yield its lists and its report."""
    per_key = bool(handlers.rules.key)
    analysis = PartitionAnalysis(execution=handlers.execution, paired=handlers.paired, handlers=handlers)
    compare_attempts(analysis, handlers, handlers.choose(per_key))
    record_early_copies(analysis)
    check, builder = analysis.check, DocumentBuilder(analysis, listing.files)
    pairs_by_kind = dict(zip(KINDS, (check.early, join_pairs(check.races), check.undecided), strict=True))
    lists = {
        "violations": _rank_rows(builder.violation_rows(listing.violations), handlers.rank[check.early.event]),
        "races": _rank_rows(builder.race_rows(listing.violations), handlers.rank[np.sort(check.races.event)]),
    }
    if per_key:
        lists |= {kind: _list_keys(handlers, pairs.event) for kind, pairs in pairs_by_kind.items()}
    elif len(handlers.key_names):
        yield from _scatter_ranks("early ranks", handlers.rank[check.early.event], listing.partitions)
    yield from (Block(name, partition, table) for name, table in lists.items() if table.num_rows)

    violating = join_pairs(check.early, check.races)
    compares_nothing = not check.pairs and len(handlers.attempts) > 0
    report = {
        "problems": analysis.as_json(),
        "counts": {
            "early_deliveries": len(analysis.early),
            "early_checksum": _hash_places(handlers, check.early.event),
            "early_before_undelivered": analysis.overtook_undelivered,
            "early_in_channel": len(analysis.early_fifo),
            "races": len(check.races.event),
            "ordered_pairs": check.pairs,
            "reversed_by_time": len(check.reversed.event),
            "compares_clocks": check.uses_clocks,
            "violating": len(violating.event),
            "listed": sum(map(len, lists.values())),
        },
        "not_compared": check.not_compared,
        "delays": summarise_delays(analysis, builder.delays),
        "groups": [
            _Group(int(handlers.rank[event]), int(handlers.consumer[event]), group)
            for kind, pairs in pairs_by_kind.items()
            for event, group in describe_groups(handlers, kind, pairs, listing.files, MAX_PARTITION_GROUPS).items()
        ],
        "examples": _list_examples(handlers, check.early, listing.examples),
        "fifo_examples": _list_examples(handlers, check.early_fifo, 1),
        "violating": _name_pairs(handlers, violating),
        "cause": find_cause_in(handlers, check, handlers.causality, by_clocks=False) if compares_nothing else None,
    }
    yield build_report(partition, report | {"scope": handlers.scope.as_json(listing.partitions)})


def _rank_rows(violations: list[dict[str, Any]], ranks: Array) -> pa.Table:
    return set_columns(pa.Table.from_pylist(violations, pa.schema(VIOLATION_COLUMNS)), rank=ranks[: len(violations)])


def _hash_places(handlers: PartitionHandlers, events: Array) -> int:
    """Return a checksum of the files and lines of events. Its sum over partitions does not depend on the split."""
    places = zip(handlers.execution.file[events].tolist(), handlers.execution.line[events].tolist(), strict=True)
    return sum(hash(place) % 2**31 for place in set(places))


def _list_keys(handlers: PartitionHandlers, events: Array) -> pa.Table:
    keys, first = np.unique(handlers.key_of_message[handlers.execution.message[events]], return_index=True)
    table = pa.table({"key": handlers.key_names.take(keys), "rank": handlers.rank[events[first]]})
    return sort_by_rank(table)[:MAX_KEYS]


def _list_examples(handlers: PartitionHandlers, pairs: Pairs, limit: int) -> list[list[int]]:
    """Return the first pairs, each with the fields of an `Example`."""
    event, other, late = (column[:limit] for column in pairs)
    columns = [handlers.rank[event], np.where(other < 0, -1, handlers.rank[other])]
    for message in (handlers.execution.message[event], late):
        send = handlers.paired.send[message]
        columns += [handlers.ids[message], handlers.execution.process[send], handlers.paired.position[send]]
    return list(np.stack(columns, axis=1).tolist())


def _name_pairs(handlers: PartitionHandlers, pairs: Pairs) -> list[_Violation]:
    execution, events = handlers.execution, pairs.event[:MAX_LISTED]
    places = (column[events].tolist() for column in (handlers.rank, execution.file, execution.line))
    names = (map(execution.show_message, messages) for messages in (execution.message[events], pairs.message))
    return list(map(_Violation, *places, *names))


class Findings:
    """The findings of all partitions."""

    def __init__(self, checked: Agreed, listing: Listing) -> None:
        self.checked, self.listing = checked, listing
        self.counts = add_up(report["counts"] for report in checked.reports)

    @property
    def is_violated(self) -> bool:
        """Whether a delivery is early, or handlers of one key race."""
        return self.counts["violating"] > 0

    def withdraw_violations(self) -> None:
        """Drop the early deliveries and races."""
        for name in ("early_deliveries", "early_before_undelivered", "early_in_channel", "races", "violating"):
            self.counts[name] = 0

    def _take_first(self, name: str, limit: int) -> list[Any]:
        """Return the first rows of a list in all reports, by rank; none after `withdraw_violations`."""
        if not self.is_violated:
            return []
        return sorted(row for report in self.checked.reports for row in report[name])[:limit]

    def list_examples(self) -> list[Example]:
        """Return the first early deliveries."""
        return [Example(*row) for row in self._take_first("examples", self.listing.examples)]

    def list_fifo_examples(self) -> list[Example]:
        """Return the first early delivery that also violates FIFO, if there is one."""
        return [Example(*row) for row in self._take_first("fifo_examples", 1)]

    def describe_violations(self, code: str, text: str) -> list[LogProblem]:
        """Return the first violations as problems. `text` has a `{}` for each of the two messages."""
        violations = (_Violation(*row) for row in self._take_first("violating", MAX_LISTED))
        return [LogProblem(one.file, one.line, code, text.format(one.message, one.other_message)) for one in violations]

    def merge_delays(self) -> dict[str, Any]:
        """Return those fields of `delays` that have a value."""
        values: dict[str, list[float]] = {}
        for report in self.checked.reports if self.is_violated else ():
            for name, value in report["delays"].items():
                if value is not None:
                    values.setdefault(name, []).append(value)
        return {name: max(some) if name.endswith("_most") else sum(some) for name, some in values.items()}

    def merge_groups(self) -> list[dict[str, Any]]:
        """Return the field `groups`: the findings counted by kind, consumer and topic, the largest groups first."""
        merged: dict[tuple[Any, ...], dict[str, Any]] = {}
        parts = (_Group(*group) for report in self.checked.reports for group in report["groups"])
        for _, consumer, fields in sorted(parts, key=lambda part: part.rank):
            total = merged.setdefault((fields["kind"], consumer, fields["topic"]), fields | {"count": 0})
            total["count"] += fields["count"]
        largest_first = sorted(merged.values(), key=lambda group: -group["count"])
        listed = []
        for kind in KINDS if self.is_violated else ["undecided"]:
            listed += [group for group in largest_first if group["kind"] == kind][:MAX_GROUPS]
        return listed

    def find_cause(self) -> str | None:
        """Return why nothing was compared (see `evidence`): the most specific cause that any partition has.

        Raises CannotPartition unless some partition has left out a pair. Such an execution has very few deliveries for
        each consumer, and only all of them together show whether it may hold.
        """
        causes = {report["cause"] for report in self.checked.reports}
        code = next((code for code in CAUSES if code in causes), None)
        if code is None or self.counts["ordered_pairs"] or self.is_violated:
            return None
        if not CAUSES[code].hides_pairs:
            raise CannotPartition(NO_PAIRS)
        return code

    def fetch_lists(self) -> tuple[list[dict[str, Any]], dict[str, list[str]]]:
        """Return the first early deliveries followed by the first races, and the keys of each kind of finding."""
        streams = ["violations", "races", *KINDS] if self.is_violated else ["undecided"]
        lists = self.checked.results.select(*streams)
        partitions = 2 * self.listing.partitions  # one set for the frequent keys, and one for the others
        # If the lists are too long for the driver, a tree of tasks merges and cuts them first.
        while self.counts["listed"] > partitioning.MAX_TASK_ROWS and partitions > 1:
            partitions = partitioning.count_partitions(partitions, MERGED_LISTS)
            lists = lists.map(lambda block: [block._replace(partition=block.partition // MERGED_LISTS)])
            lists = lists.reduce(partial(_shorten_lists, self.listing.violations), partitions)
        fetched = merge_blocks(lists.collect()) if self.counts["listed"] else {}
        shortened = _shorten_lists(self.listing.violations, 0, fetched)
        rows = {name: table.drop_columns("rank").to_pylist() for name, _, table in shortened}
        violations = rows.get("violations", []) + rows.get("races", [])
        return violations, {kind: [row["key"] for row in rows.get(kind, ())] for kind in KINDS}

    def compare_with_key(self, by_key: Agreed) -> dict[str, int]:
        """Return the field `within_key`, given the check of the field that looks like a key."""
        counts, early = add_up(report["counts"] for report in by_key.reports), 0
        if self.is_violated and counts["findings"]:
            ranks = self.checked.results.select("early ranks").union(by_key.results.select("within key"))
            early = sum(count for _, count in ranks.reduce(_count_common, self.listing.partitions).collect_reports())
        return {"early": early} | {name: counts[name] for name in ("findings", "undecided", "unordered", "reversed")}


def _shorten_lists(violations: int, partition: int, streams: Streams) -> Iterator[Block]:
    for name, unsorted in streams.items():
        table = sort_by_rank(unsorted)
        if name in KINDS:
            table = table.take(find_firsts(dictionary_encode(table["key"])[1]))
        yield Block(name, partition, table[: MAX_KEYS if name in KINDS else violations])


def _count_common(partition: int, streams: Streams) -> Iterator[Block]:
    """Report how many ranks both checks have sent to a partition."""
    if len(streams) == 2:
        yield build_report(partition, len(np.intersect1d(*(table["rank"].to_numpy() for table in streams.values()))))
