"""Check that the positions in a consumer's log rise (--sequence), for whole logs and with array operations.

A *record* is one message that a consumer took, and its *position* is its offset or version. Positions must rise within
each *ordering group*, such as the records of one consumer, partition and key. Example: in 0, 2, 1, 2, 5, the 1 is a
*regression*, the second 2 is a *repeat*, and 3 to 4 is a *gap*. Different messages with one position are a *tie*.

`check_records` takes a table with the schema `rules.RECORDS`, and returns counts and examples. A log may not say which
records share a group, so several groupings (*comparisons*) are tried, from the narrowest to the widest. A finding in a
grouping that is only a guess is *undecided*. Positions are compared by their *ranks*, their indices in sorted order.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.errors import UsageError
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..tables import shorten
from .positions import rank_positions
from .rules import (
    GAP,
    KINDS,
    MAX_EXAMPLES,
    MAX_KEYS,
    REGRESSION,
    REPEAT,
    UNDECIDED,
    SequenceCounts,
    SequenceFinding,
    SequenceRules,
    UnusableValue,
)

NO_FINDING = -1


class _Records(NamedTuple):
    """`RECORDS` rows in their order, with the rank of each position and a number for each value that groups them."""

    table: pa.Table
    rank: Array  # for each record
    codes: dict[str, Array]  # for columns such as "key": each record's value as a number; 0 for null

    def select(self, mask: Array) -> _Records:
        """Return some of the records."""
        if mask.all():
            return self
        return _Records(self.table.filter(mask), self.rank[mask], {n: code[mask] for n, code in self.codes.items()})

    def number_groups(self, columns: Sequence[str]) -> Array:
        """Return the ordering group of each record, numbered from 0."""
        group = np.zeros(len(self.rank), np.int64)
        for name in filter(self.varies, columns):
            group = combine(group, self.codes[name])
        return group

    def varies(self, column: str) -> bool:
        """Return whether a column has several values."""
        return bool((self.codes[column] != self.codes[column][:1]).any())


def gaps_error(rules: SequenceRules) -> UsageError:
    """Return the error for --gaps with positions that have several parts."""
    return UsageError(f"--gaps needs whole numbers, and `{shorten(rules.field)}` has other values; leave out --gaps")


def check_records(table: pa.Table, rules: SequenceRules) -> SequenceCounts:
    """Check `RECORDS` rows, which may be in any order. Raises UsageError if gaps cannot be sought."""
    counts = SequenceCounts()
    order = ["time", "file", "line"] if rules.order == "time" else ["file", "line"]
    table = table.sort_by([(name, "ascending") for name in order])
    rank, numbers = rank_positions(table["value"])
    columns = ("consumer", "replica", "stream", "key", "file", "identity")
    codes = {name: dictionary_encode(table[name])[1] + 1 for name in columns}
    usable = _Records(table, rank, codes).select(rank >= 0)
    records = usable.select(usable.codes["key"] > 0) if rules.key else usable
    counts.records = len(records.rank)
    counts.left_out.update(unusable=len(rank) - len(usable.rank), keyless=len(usable.rank) - counts.records)
    if counts.left_out["unusable"]:
        unusable = table.select(UnusableValue._fields).filter(rank < 0)
        [first] = unusable.sort_by([("file", "ascending"), ("line", "ascending")])[:1].to_pylist()
        counts.first_unusable = UnusableValue(**first)
    if counts.records:
        _compare(counts, records, rules)
    if rules.gaps and counts.records:
        if numbers is None:
            raise gaps_error(rules)
        _find_gaps(counts, records if "key" in rules.gap_columns else usable, numbers, rules)
    return counts


def _compare(counts: SequenceCounts, records: _Records, rules: SequenceRules) -> None:
    """Run all comparisons, and count the first finding of each record."""
    # The totals. `lanes` counts the groups, and `pairs` their distinct positions after the first. `combine` numbers the
    # distinct pairs of two arrays from 0, so its maximum plus one counts them.
    group = records.number_groups(rules.group_columns)
    counts.lanes = int(group.max()) + 1
    counts.pairs = int(combine(group, records.rank).max()) + 1 - counts.lanes
    message = records.rank
    if records.varies("identity"):
        message = combine(records.rank, records.codes["identity"])
        counts.ties = int(combine(group, message).max()) + 1 - counts.lanes - counts.pairs
    # The findings. For each record, `kind` gets an index into `KINDS`, and `other` the earlier record that shows it.
    has_replicas = records.number_groups(["consumer", "replica"]).max() > records.number_groups(["consumer"]).max()
    kind, other = np.full(counts.records, NO_FINDING), np.zeros(counts.records, np.int64)
    has_files, has_streams, has_consumers = map(records.varies, ("file", "stream", "consumer"))
    for comparison in rules.list_comparisons(has_files, has_replicas, has_streams, has_consumers):
        group = records.number_groups(comparison.columns)
        if rules.watches_times and not counts.has_contrary_times:
            counts.has_contrary_times = _has_falling_times(group, records.table["time"].to_numpy())
        same, highest = _find_predecessors(group, records.rank)
        if message is not records.rank:  # different messages may share a position
            same, _ = _find_predecessors(group, message)
        is_repeat = same < np.arange(counts.records)
        is_lower = records.rank[highest] > records.rank
        counts.has_late_repeats |= bool((is_repeat & is_lower).any())
        found = [(REGRESSION, ~is_repeat & is_lower, highest)]
        if comparison.finds_repeats and not (comparison.guess and rules.allow_repeats):
            found.append((REPEAT, is_repeat, same))
        for name, applies, earlier in found:
            is_new = applies & (kind == NO_FINDING)
            kind[is_new], other[is_new] = KINDS.index(UNDECIDED if comparison.guess else name), earlier[is_new]
            if comparison.guess and is_new.any():
                counts.undecided_by.add(comparison.guess)
    for name in (REGRESSION, REPEAT, UNDECIDED):
        rows = np.flatnonzero(kind == KINDS.index(name))
        _add_findings(counts, name, records.table, rows, other[rows])


def _has_falling_times(group: Array, time: Array) -> bool:
    """Return whether the times fall somewhere within an ordering group. A missing time is NaN, and is passed over."""
    is_timed = ~np.isnan(time)
    group, time = group[is_timed], time[is_timed]
    if (np.diff(time) >= 0).all():
        return False
    by_group = np.argsort(group, kind="stable")
    return bool(((np.diff(group[by_group]) == 0) & (np.diff(time[by_group]) < 0)).any())


def _find_predecessors(group: Array, rank: Array) -> tuple[Array, Array]:
    """Return two indices for each record: of the first record of its group with the same rank (maybe itself), and of
    the first with the highest rank up to there."""
    # These numbers grow from group to group, so one running maximum serves all ordering groups.
    _, first, number = np.unique(group * (int(rank.max()) + 1) + rank, return_index=True, return_inverse=True)
    by_group = np.argsort(group, kind="stable")
    highest = np.empty(len(group), np.int64)
    highest[by_group] = first[np.maximum.accumulate(number[by_group])]
    return first[number], highest


def _find_gaps(counts: SequenceCounts, records: _Records, numbers: Array, rules: SequenceRules) -> None:
    """Count the gaps. `numbers` has the whole number of each rank."""
    group = records.number_groups(rules.gap_columns)
    # The first record of each position, sorted by ordering group and then by position.
    _, first = np.unique(group * len(numbers) + records.rank, return_index=True)
    before, after = first[:-1], first[1:]
    missing = numbers[records.rank[after]] - numbers[records.rank[before]] - 1
    is_gap = (group[before] == group[after]) & (missing > 0)
    counts.missing = sum(missing[is_gap].tolist())
    table = records.table
    if "key" not in rules.gap_columns:  # the key of the missing record is unknown
        table = table.set_column(table.column_names.index("key"), "key", pa.nulls(table.num_rows, pa.string()))
    _add_findings(counts, GAP, table, after[is_gap], before[is_gap])


def _add_findings(counts: SequenceCounts, kind: str, table: pa.Table, rows: Array, others: Array) -> None:
    """Record the findings of one kind. `rows` are their indices in `table`, and `others` those that show them."""
    if not len(rows):
        return
    counts.findings[kind], found = len(rows), table.take(rows)
    keys = pc.unique(found["key"]).drop_null()
    counts.keys[kind] = keys.take(pc.sort_indices(keys)[:MAX_KEYS]).to_pylist()
    first = np.lexsort((rows, found["line"].to_numpy(), found["file"].to_numpy()))[:MAX_EXAMPLES]
    for one, other in zip(found.take(first).to_pylist(), table.take(others[first]).to_pylist(), strict=True):
        counts.examples.append(build_finding(kind, one, other))


def build_finding(kind: str, record: dict[str, object], other: dict[str, object]) -> SequenceFinding:
    """Return the finding of a `RECORDS` row, which the row `other` shows."""
    own = [record[name] for name in ("consumer", "stream", "key", "value", "file", "line")]
    return SequenceFinding._make([kind, *own, other["value"], other["file"], other["line"]])
