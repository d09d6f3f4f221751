"""Run the check of --sequence (`query`) in one process, with the table operations of `rows` on NumPy's arrays.

Positions may have several parts or any length, so they are replaced by their ranks, their indices in sorted order.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Floats, Int64s
from precede.checker.support.native.kernels import kernel
from ..arrays import accumulate_maxima
from ..distributed.datasets import set_columns
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..readers.span_outlines import hash_rows
from .positions import rank_positions
from .query import RecordSummary, run_query
from .rules import SequenceCounts, SequenceRules, UnusableValue, may_be_retry


def check_records(table: pa.Table, rules: SequenceRules) -> SequenceCounts:
    """Check `RECORDS` rows, which may be in any order. Raises UsageError if gaps cannot be sought."""
    rules = rules.adapt_to_export(partial(_measure_fall, table))
    order = ["time", "file", "line"] if rules.order == "time" else ["file", "line"]
    if rules.merges:
        table = _merge_files(table, rules)
    elif rules.order == "time" or not _is_in_line_order(table):
        table = table.sort_by([(name, "ascending") for name in order])
    rank, numbers = rank_positions(table["value"])
    if not rules.has_row_order:  # equal times must not cause a regression
        by_position = np.lexsort((rank, table["time"].to_numpy()))
        table, rank = table.take(by_position), rank[by_position]
    names = ("consumer", "replica", "stream", "key", "file", *(["stage", "step"] if rules.has_statements else []))
    columns = {name: dictionary_encode(table[name])[1] for name in names}
    if rules.compares_clocks:
        columns["clock"] = dictionary_encode(table["clock"])[1]
    has_prefixes = not table["source"].equals(table["stream"])
    columns["source"] = dictionary_encode(table["source"])[1] if has_prefixes else columns["stream"]
    columns |= {"position": rank, "time": table["time"].to_numpy(), "line": table["line"].to_numpy()}
    usable = ArrayRows(table=table, numbers=numbers, columns=columns, record=np.flatnonzero(rank >= 0))
    compared = usable.where(usable["key"] >= 0) if rules.key else usable
    counts = SequenceCounts(records=len(compared.record))
    counts.left_out.update(unusable=len(rank) - len(usable.record), keyless=len(usable.record) - counts.records)
    if counts.left_out["unusable"]:
        unusable = table.select(UnusableValue._fields).filter(rank < 0)
        [first] = unusable.sort_by([("file", "ascending"), ("line", "ascending")])[:1].to_pylist()
        counts.first_unusable = UnusableValue(**first)
    run_query(counts, usable, compared, _summarise(compared)._replace(has_prefixes=has_prefixes), rules)
    return counts


def _measure_fall(table: pa.Table, group: Sequence[str]) -> int:
    """See `SequenceRules.adapt_to_export`."""
    rows = table.select(["file", "line", "time", *group])
    rows = rows if _is_in_line_order(rows) else rows.sort_by("line")
    ends = rows.group_by(["file", *group], use_threads=False).aggregate([("time", "first"), ("time", "last")])
    return int(np.nansum(np.sign(ends["time_first"].to_numpy() - ends["time_last"].to_numpy())))


def _merge_files(table: pa.Table, rules: SequenceRules) -> pa.Table:
    """Sort by the latest time so far in each file and ordering group, and then by the highest position so far."""
    file, line = table["file"].to_numpy(), table["line"].to_numpy()
    group = hash_rows(file.astype(np.int64), *table.select(rules.group_columns).columns)
    rank, _ = rank_positions(table["value"])
    time, highest = (accumulate_maxima(values, group, line) for values in (table["time"].to_numpy(), rank))
    return set_columns(table, time=time).take(np.lexsort((line, file, highest, time)))


def _is_in_line_order(table: pa.Table) -> bool:
    file_step, line_step = np.diff(table["file"].to_numpy()), np.diff(table["line"].to_numpy())
    return bool(((file_step > 0) | ((file_step == 0) & (line_step >= 0))).all())


def _summarise(rows: ArrayRows) -> RecordSummary:
    consumers, replicas = rows.count_groups(["consumer"]), rows.count_groups(["replica"])
    both = rows.count_groups(["consumer", "replica"])
    return RecordSummary(
        has_files=_varies(rows["file"]),
        has_replicas=both > consumers,
        has_streams=_varies(rows["stream"]),
        has_consumers=_varies(rows["consumer"]),
        shares_replicas=both > replicas,
        has_numbers=rows.numbers is not None,
        has_clocks="clock" in rows.columns and _varies(rows["clock"]),
    )


def _find_indices(values: Array, within: Array) -> Array:
    """Return the index of each value in a sorted array that has them all."""
    return np.searchsorted(within, values)


def _varies(column: Array) -> bool:
    return bool((column != column[:1]).any())


@dataclass(frozen=True)
class ArrayRows:
    """Implements `rows.Rows`, which describes the methods. The first three fields are about the whole log."""

    table: pa.Table  # the `RECORDS`, in their order
    numbers: Array | None  # the whole number of each rank
    columns: Mapping[str, Array]  # with numbers in place of strings (-1: null), and NaN for a missing time
    record: Array  # the index of each row in `table`, ascending
    added: Mapping[str, Array] = field(default_factory=dict)

    def __getitem__(self, name: str) -> Array:
        if name in self.added:
            return self.added[name]
        if name == "record":
            return self.record
        if name == "number":
            return np.take(np.asarray(self.numbers), self["position"])
        if name == "identity":  # these strings are long, and only those of a few rows are needed
            return dictionary_encode(self._read([name], self.record)[name])[1]
        return self.columns[name] if len(self.record) == self.table.num_rows else self.columns[name][self.record]

    def _read(self, names: Sequence[str], records: Array) -> pa.Table:
        """Return some rows of `table`. Arrow's `take` alone would first copy each column as a whole."""
        is_wanted = np.zeros(self.table.num_rows, bool)
        is_wanted[records] = True
        in_table_order = self.table.select(names).filter(is_wanted)
        return in_table_order.take(_find_indices(records, within=np.flatnonzero(is_wanted)))

    def number_groups(self, group: Sequence[str]) -> Array:
        """Return the group of each row, numbered from 0."""
        numbers = np.zeros(len(self.record), np.int64)
        for name in group:
            codes = dictionary_encode(pa.array(self[name]))[1] if name == "time" else self[name]
            if _varies(codes):
                numbers = combine(numbers, codes)
        return numbers

    def count_groups(self, group: Sequence[str]) -> int:
        """Return the number of groups."""
        return int(self.number_groups(group).max(initial=-1)) + 1

    def assign(self, **columns: Array) -> ArrayRows:
        return replace(self, added={**self.added, **columns})

    def choose(self, condition: Array, if_true: Any, if_false: Any) -> Array:
        return np.asarray(np.where(condition, if_true, if_false))

    def where(self, condition: Array) -> ArrayRows:
        return self if condition.all() else self._take(np.flatnonzero(condition))

    def _take(self, rows: Array) -> ArrayRows:
        return replace(self, record=self.record[rows], added={name: one[rows] for name, one in self.added.items()})

    def cache(self) -> ArrayRows:
        """Return these rows, which are in memory anyway."""
        return self

    def scan(self, group: Sequence[str], maxima: Mapping[str, str], by: Sequence[str] = ()) -> ArrayRows:
        groups, added = self.number_groups(group), {}
        order = np.lexsort([self[name] for name in reversed(by)]) if by else np.arange(len(groups))
        earlier = np.empty(len(groups), np.int64)
        for name, source in maxima.items():
            values = self["position" if source == "number" else source]  # a float holds any rank, but not any number
            greatest = np.full(groups.max(initial=0) + 1, -1)
            _find_maxima(order, groups, values.astype(np.float64), greatest, earlier)
            added[name] = self[source][earlier]
        return self.assign(**added, is_first=earlier < 0)

    def restore(self, records: ArrayRows) -> ArrayRows:
        """Return these rows, which have lost no column."""
        return self

    def narrow(self, other: ArrayRows, group: Sequence[str], positions: Sequence[str] = ()) -> ArrayRows:
        """Return the rows whose values each occur in `other`, though perhaps not together."""
        rows = self
        if positions:
            rows = rows.where(np.isin(rows["position"], [other[name] for name in positions], kind="table"))
        for name in group:
            rows = rows.where(np.isin(rows[name], other[name], kind="table"))
        return rows

    def look_up(self, name: str, records: ArrayRows, group: Sequence[str], position: str) -> ArrayRows:
        groups = records.number_groups(group)
        own_groups = groups[_find_indices(self.record, within=records.record)]
        # A group and a position as one number, which NumPy can sort and search. No rank reaches the number of rows.
        shape = (groups.max(initial=0) + 1, self.table.num_rows)
        offered = np.ravel_multi_index((groups, records["position"]), shape)
        wanted = np.ravel_multi_index((own_groups, self[position]), shape)
        distinct, first_rows = np.unique(offered, return_index=True)
        found_rows = first_rows[_find_indices(wanted, within=distinct)]
        return self.assign(**{name: records.record[found_rows]})

    def has_other_disposition(self, earlier: str) -> Array:
        distinct, codes = dictionary_encode(self.table["disposition"])
        texts = [*distinct.to_pylist(), None]  # the code of null is -1
        first, own = codes[self[earlier]], codes[self.record]
        differs = first != own
        pairs, pair_of_row = np.unique(np.stack([first[differs], own[differs]], axis=1), axis=0, return_inverse=True)
        answers = np.array([may_be_retry(texts[one], texts[other]) for one, other in pairs], bool)
        differs[differs.copy()] = answers[pair_of_row.ravel()]
        return np.asarray(differs)

    def merge(self, others: Sequence[ArrayRows], by: str) -> ArrayRows:
        parts = [self, *others]
        shared = list(self.added)
        for other in others:
            shared = [name for name in shared if name in other.added]
        added = {name: np.concatenate([part[name] for part in parts]) for name in shared}
        record = np.concatenate([part.record for part in parts])
        united = replace(self, record=record, added=added)
        # `np.unique` gives the index of each first occurrence, which after this sort has the least value of `by`.
        least_first = united._take(np.argsort(united[by], kind="stable"))
        _, first_row_of_each_record = np.unique(least_first.record, return_index=True)
        return least_first._take(first_row_of_each_record)

    def sum(self, *columns: Array) -> list[int]:
        """Return the sum of each column, without overflow."""
        return [int(np.count_nonzero(one)) if one.dtype == bool else sum(one.tolist()) for one in columns]

    def list_ranges(self, group: Sequence[str], within: Sequence[str], limit: int) -> list[dict[str, Any]]:
        columns = {"group": self.number_groups(group), "rank": self["position"], "row": np.arange(len(self.record))}
        totals = [("row", "min"), ("rank", "min"), ("rank", "max"), ("rank", "count_distinct")]
        ranges = pa.table(columns).group_by("group").aggregate(totals)
        wider = self.number_groups(within)[ranges["row_min"].to_numpy()]
        ranges, numbers = ranges.filter(np.bincount(wider)[wider] > 1)[:limit], np.asarray(self.numbers)
        found = self._read(group, self.record[ranges["row_min"].to_numpy()]).to_pylist()
        for row, one in zip(found, ranges.to_pylist(), strict=True):
            row.update(
                lowest=numbers[one["rank_min"]], highest=numbers[one["rank_max"]], size=one["rank_count_distinct"]
            )
        return list(found)

    def list_keys(self, limit: int) -> list[str]:
        keys = pc.unique(self._read(["key"], self.record)["key"]).drop_null()
        return list(keys.take(pc.sort_indices(keys)[:limit]).to_pylist())

    def list_pairs(self, other: str, limit: int) -> list[tuple[dict[str, Any], dict[str, Any]]]:
        places = self._read(["line", "file"], self.record)
        first = pc.sort_indices(places, [("file", "ascending"), ("line", "ascending")])[:limit].to_numpy()
        own = self._read(self.table.column_names, self.record[first])
        others = self._read(self.table.column_names, self[other][first])
        return list(zip(own.to_pylist(), others.to_pylist(), strict=True))


@kernel
def _find_maxima(order: Int64s, group: Int64s, value: Floats, greatest: Int64s, earlier: Int64s) -> None:
    """Set `earlier` to the row of each row's group that has the greatest value before it in `order`; -1 if none.

    `greatest` has that row for each group, and starts at -1. NaN counts as the least value.
    """
    for row in order:
        best = greatest[group[row]]
        earlier[row] = best
        if best < 0 or value[row] > value[best] or value[best] != value[best]:
            greatest[group[row]] = row
