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
from functools import cache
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
    Relation,
    SequenceCounts,
    SequenceFinding,
    SequenceRules,
    UnusableValue,
    relate,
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
    if rules.order == "time" or not _is_in_line_order(table):
        table = table.sort_by([(name, "ascending") for name in order])
    rank, numbers = rank_positions(table["value"])
    columns = ("consumer", "replica", "stream", "key", "file")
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


def _is_in_line_order(table: pa.Table) -> bool:
    file, line = (np.diff(table[name].to_numpy()) for name in ("file", "line"))
    return bool(((file > 0) | ((file == 0) & (line >= 0))).all())


def _compare(counts: SequenceCounts, records: _Records, rules: SequenceRules) -> None:
    """Run all comparisons, and count the first finding of each record."""

    @cache  # comparisons often differ only in columns with a single value
    def relate_within(*columns: str) -> tuple[Array, Array, Array]:
        group = records.number_groups(columns)
        return group, *_find_relations(records, group)

    _, relations, _ = relate_within(*filter(records.varies, rules.group_columns))
    for value, count in enumerate(np.bincount(relations).tolist()):
        counts.add_relation(Relation(value), count)
    # For each record, `kind` gets an index into `KINDS`, and `other` the earlier record that shows the finding.
    has_replicas = records.number_groups(["consumer", "replica"]).max() > records.number_groups(["consumer"]).max()
    kind, other = np.full(counts.records, NO_FINDING, np.int8), np.zeros(counts.records, np.int64)
    has_files, has_streams, has_consumers = map(records.varies, ("file", "stream", "consumer"))
    for comparison in rules.list_comparisons(has_files, has_replicas, has_streams, has_consumers):
        group, relations, earlier = relate_within(*filter(records.varies, comparison.columns))
        if rules.watches_times and not counts.has_contrary_times:
            counts.has_contrary_times = _has_falling_times(group, records.table["time"].to_numpy())
        counts.has_late_repeats |= bool((relations == Relation.LATE_SAME).any())
        for relation in Relation:
            if found := rules.classify(comparison, relation):
                is_new = (relations == relation) & (kind == NO_FINDING)
                kind[is_new], other[is_new] = KINDS.index(found), earlier[is_new]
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
    by_group = _sort_by_group(group)
    return bool(((np.diff(group[by_group]) == 0) & (np.diff(time[by_group]) < 0)).any())


def _sort_by_group(group: Array) -> Array:
    """Return what a stable `argsort` would. Sorting numbers that end in their index is several times quicker."""
    return np.sort(group << 32 | np.arange(len(group))) & 0xFFFFFFFF


def _find_relations(records: _Records, group: Array) -> tuple[Array, Array]:
    """Return the `Relation` of each record, and the index of the record that would show its finding.

    That is the first of its group with the same message, or else the first with the highest position up to there.
    """
    rows = _sort_by_group(group)
    group = group[rows]
    # These numbers grow from group to group, so one running maximum serves all ordering groups.
    number = group * (int(records.rank.max()) + 1) + records.rank[rows]
    relations, earlier = np.full(len(rows), Relation.HIGHEST, np.int8), np.zeros(len(rows), np.int64)
    first_rows = rows[np.diff(group, prepend=-1) > 0]
    # Only the groups in which some position fails to rise need a closer look.
    is_affected = np.isin(group, group[1:][np.diff(number) <= 0])
    rows, number = rows[is_affected], number[is_affected]
    _, firsts, position = np.unique(number, return_index=True, return_inverse=True)
    index, highest = np.arange(len(rows)), np.maximum.accumulate(position)
    same = known = firsts[position]
    if len(firsts) < len(rows):  # different messages may share a position
        _, identity = dictionary_encode(records.table["identity"].take(rows))
        _, first_messages, message = np.unique(combine(position, identity), return_index=True, return_inverse=True)
        same = first_messages[message]
    relations[rows] = relate(position < highest, known < index, same < index)
    relations[first_rows] = Relation.FIRST
    earlier[rows] = rows[np.where(same < index, same, firsts[highest])]
    return relations, earlier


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
    table = table.drop_columns(["replica", "identity", "time"])  # `take` copies each column as a whole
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
