"""Check the positions of a consumer's log one record at a time, for --follow. `rules` defines the terms.

A `SequenceMonitor` gives the same counts as `query` does for a whole log, but remembers only the last `window` ordering
groups and messages.
"""

from bisect import bisect_right
from collections import Counter, OrderedDict, deque
from collections.abc import Callable, Iterator
from copy import deepcopy
from itertools import pairwise
from math import inf
from typing import Any, NamedTuple

import pyarrow as pa

from ..readers.times import units_per_second
from .check import check_records
from .extents import MAX_EXTENTS, Extent, group_extents
from .positions import Position, parse_position
from .query import build_finding, gaps_error
from .rules import (
    GAP,
    MAX_EXAMPLES,
    RECORDS,
    REGRESSION,
    Comparison,
    Relation,
    SequenceCounts,
    SequenceFinding,
    SequenceRules,
    UnusableValue,
    drop_prefix,
    may_be_retry,
    relate,
)

Row = dict[str, Any]
OrderingGroup = tuple[object, ...]  # a record's values in the columns that form the groups


class _Seen(NamedTuple):
    position: Position
    record: Row


class _Message(NamedTuple):
    """What the records of one message have in common."""

    group: OrderingGroup
    position: Position
    identity: str


class _OrderingGroups:
    """What one comparison remembers of the `window` latest groups and messages. `columns` form the groups."""

    def __init__(self, columns: tuple[str, ...], window: int) -> None:
        self.columns, self.window = columns, window
        self.highest: OrderedDict[OrderingGroup, _Seen] = OrderedDict()  # least recently used first
        self.first: OrderedDict[_Message, Row] = OrderedDict()  # the first record of each message
        self.messages: Counter[tuple[OrderingGroup, Position]] = Counter()  # how many of those have each position
        self.latest: dict[OrderingGroup, Row] = {}  # the last record with a time of each ordering group in `highest`
        self.has_forgotten_groups = self.has_forgotten_messages = self.has_falling_times = False
        self.least_clock_gap = inf  # in seconds, between successive records of a group with different clocks
        self.possible_retries = 0  # see `SequenceCounts`

    def add(self, seen: _Seen) -> tuple[Relation, Row]:
        """Add a record. Return its relation to the earlier ones, and the record that would show its finding."""
        group = tuple(seen.record[name] for name in self.columns)
        message = _Message(group, seen.position, seen.record["identity"])
        # The earlier records with the highest position, and of the same message; None if there is none.
        highest, same = self.highest.pop(group, None), self.first.get(message)
        is_known = (group, seen.position) in self.messages
        self.messages[group, seen.position] += same is None
        self.highest[group] = highest if highest and highest.position >= seen.position else seen
        self.first.setdefault(message, seen.record)
        if (time := seen.record["time"]) is not None:
            before, self.latest[group] = self.latest.get(group, seen.record), seen.record
            self.has_falling_times |= time < before["time"]
            if before.get("clock") != seen.record.get("clock"):
                self.least_clock_gap = min(self.least_clock_gap, abs(time - before["time"]) / units_per_second(time))
        self._forget_oldest()
        if highest is None:
            return Relation.FIRST, seen.record
        if highest.position == seen.position:  # this record is remembered even if its message has left the window
            is_known = True
            same = highest.record if highest.record["identity"] == seen.record["identity"] else same
        if same and may_be_retry(same.get("disposition"), seen.record.get("disposition")):
            self.possible_retries += 1
        return Relation(relate(highest.position > seen.position, is_known, same is not None)), same or highest.record

    def _forget_oldest(self) -> None:
        if len(self.first) > self.window:
            message, _ = self.first.popitem(last=False)
            self.has_forgotten_messages = True
            place = message.group, message.position
            self.messages[place] -= 1
            if not self.messages[place]:
                del self.messages[place]
        if len(self.highest) > self.window:
            group, _ = self.highest.popitem(last=False)
            self.latest.pop(group, None)
            self.has_forgotten_groups = True


class _Run(NamedTuple):
    """Consecutive positions, by the records at their ends."""

    lowest: _Seen
    highest: _Seen


class _Gaps:
    """The runs of consecutive positions in each group. A late record may still fill the gap between two runs."""

    def __init__(self, columns: tuple[str, ...]) -> None:
        self.columns = columns
        self.runs: dict[OrderingGroup, list[_Run]] = {}  # in order
        self.size = 0  # the number of runs in all groups

    def add(self, seen: _Seen) -> None:
        """Add a record whose position is a whole number."""
        runs = self.runs.setdefault(tuple(seen.record[name] for name in self.columns), [])
        index = bisect_right(runs, seen.position, key=lambda run: run.lowest.position)
        if index and runs[index - 1].highest.position >= seen.position:
            return
        # The record becomes a run, joined with the neighbours that it touches. That replaces `runs[start:stop]`.
        (number,) = seen.position
        touches_lower = index > 0 and runs[index - 1].highest.position == (number - 1,)
        touches_higher = index < len(runs) and runs[index].lowest.position == (number + 1,)
        lowest = runs[index - 1].lowest if touches_lower else seen
        highest = runs[index].highest if touches_higher else seen
        start, stop = index - touches_lower, index + touches_higher
        runs[start:stop] = [_Run(lowest, highest)]
        self.size += 1 - (stop - start)

    def close(self) -> Iterator[tuple[SequenceFinding, int]]:
        """Yield each gap with its number of positions, and forget all but the last run of each ordering group."""
        for runs in self.runs.values():
            for (_, before), (after, _) in pairwise(runs):
                record = after.record if "key" in self.columns else after.record | {"key": None}
                yield build_finding(GAP, record, before.record), after.position[0] - before.position[0] - 1
            del runs[:-1]
        self.size = len(self.runs)


class SequenceMonitor:
    """Checks `RECORDS` rows in their order, and passes each finding to `report`."""

    def __init__(self, rules: SequenceRules, window: int, report: Callable[[SequenceFinding], None]) -> None:
        self.window, self.report, self.counts = window, report, SequenceCounts()
        self.groups: dict[Comparison, _OrderingGroups] = {}
        self.gaps = _Gaps(drop_prefix(rules.gap_columns))
        self.extents: dict[OrderingGroup, Extent] = {}
        self.has_prefixes = False
        self.recent: deque[Row] = deque(maxlen=window)  # for `check_by_time`
        self.set_rules(rules)

    def set_rules(self, rules: SequenceRules) -> None:
        """Use these rules from now on. They depend on the fields, which only the first lines of a log show."""
        comparisons = rules.list_comparisons(
            has_files=False, has_replicas=True, has_streams=True, has_consumers=True, has_prefixes=self.has_prefixes
        )
        self.rules = rules
        if not self.gaps.runs:
            self.gaps = _Gaps(drop_prefix(rules.gap_columns))
        known = {one.columns: groups for one, groups in self.groups.items()}
        for groups in self.groups.values() if self.has_prefixes else ():
            if (columns := drop_prefix(groups.columns)) not in known:  # until now, each stream was a whole source
                known[columns] = deepcopy(groups)
                known[columns].columns = columns
        self.groups = {one: known.get(one.columns) or _OrderingGroups(one.columns, self.window) for one in comparisons}

    def fork(self) -> SequenceMonitor:
        """Return a monitor in the same state that reports nothing."""
        other = SequenceMonitor(self.rules, self.window, lambda finding: None)
        other.counts, other.groups, other.gaps = deepcopy((self.counts, self.groups, self.gaps))
        other.extents, other.has_prefixes = dict(self.extents), self.has_prefixes
        return other

    @property
    def has_forgotten(self) -> bool:
        """Whether an ordering group has left the window, so that a regression in it may have been missed."""
        return any(groups.has_forgotten_groups for groups in self.groups.values())

    def observe(self, record: Row) -> None:
        """Check the next record. Raises UsageError if gaps cannot be sought."""
        position = parse_position(record["value"])
        if position is None:
            self.counts.left_out["unusable"] += 1
            unusable = UnusableValue(record["value"], record["file"], record["line"])
            self.counts.first_unusable = self.counts.first_unusable or unusable
            return
        if not self.has_prefixes and record["stream"] != record["source"]:
            self.has_prefixes = True
            self.set_rules(self.rules)
        seen, is_keyless = _Seen(position, record), self.rules.key and record["key"] is None
        if self.rules.gaps and not (is_keyless and "key" in self.gaps.columns):
            self._add_to_gaps(seen)
        if is_keyless:
            self.counts.left_out["keyless"] += 1
            return
        self.counts.records += 1
        self.recent.append(record)
        if findings := list(self._compare(seen)):  # every comparison must see the record, but the first finding counts
            finding, guess = findings[0]
            self._add(finding)
            self.counts.undecided_by.update([guess] if guess else [])

    def _add_to_gaps(self, seen: _Seen) -> None:
        if len(seen.position) > 1:
            raise gaps_error(self.rules)
        self.gaps.add(seen)
        self._extend(seen)
        if self.gaps.size - len(self.gaps.runs) > self.window:  # too many open gaps
            self.close_gaps()
        if len(self.gaps.runs) > self.window:  # too many groups; then `has_forgotten` is true as well
            self.close_gaps()
            self.gaps = _Gaps(self.gaps.columns)

    def _extend(self, seen: _Seen) -> None:
        """Add a record to its extent. A gap stays, since a record that fills it is a regression."""
        columns, (number,) = {name: seen.record.get(name) for name in self.rules.extent_columns}, seen.position
        group = tuple(columns.values())
        if old := self.extents.get(group):
            has_gap = old.has_gap or not old.lowest - 1 <= number <= old.highest + 1
            self.extents[group] = Extent.of(columns, min(old.lowest, number), max(old.highest, number), has_gap)
        elif len(self.extents) < MAX_EXTENTS:
            self.extents[group] = Extent.of(columns, number, number, has_gap=False)

    def _compare(self, seen: _Seen) -> Iterator[tuple[SequenceFinding, str | None]]:
        """Add a record to each comparison, and yield its findings with the comparison's guess."""
        for comparison, groups in self.groups.items():
            relation, other = groups.add(seen)
            # For the verdict: whether times run against the order of the lines, and whether an old message came again.
            self.counts.has_contrary_times |= self.rules.watches_times and groups.has_falling_times
            self.counts.has_late_repeats |= relation == Relation.LATE_SAME
            self.counts.possible_retries = max(self.counts.possible_retries, groups.possible_retries)
            if comparison.columns == self.rules.group_columns:  # the totals are those of the main grouping
                self.counts.add_relation(relation)
                self.counts.has_close_times |= self.rules.compares_clocks and groups.least_clock_gap < self.rules.skew
            if kind := self.rules.classify(comparison, relation):
                if kind == REGRESSION and self.rules.compares_clocks:
                    self.counts.is_late_by_one_clock |= other["clock"] == seen.record["clock"]
                yield build_finding(kind, seen.record, other), comparison.guess

    def check_by_time(self) -> SequenceCounts | None:
        """Check the records of the window in the order of their times. Return None if those before it may matter."""
        timed = pa.Table.from_pylist([record for record in self.recent if record["time"] is not None], RECORDS)
        counts = check_records(timed, self.rules.by_time())
        return counts if len(self.recent) == self.counts.records or counts.findings[REGRESSION] else None

    def close_gaps(self) -> None:
        """Report the gaps that are still open."""
        for finding, missing in sorted(self.gaps.close(), key=lambda gap: gap[0].line):
            self.counts.missing += missing
            self._add(finding)

    def finish(self) -> None:
        """Complete the counts at the end of the log."""
        self.close_gaps()
        divided = [one for own in group_extents(self.extents.values()).values() for one in own]
        is_cut = len(self.extents) == MAX_EXTENTS and (self.has_prefixes or self.rules.has_statements)
        self.counts.extents = list(self.extents.values()) if is_cut else divided

    def _add(self, finding: SequenceFinding) -> None:
        self.counts.findings[finding.kind] += 1
        if self.counts.findings[finding.kind] <= MAX_EXAMPLES:
            self.counts.examples.append(finding)
        self.report(finding)
