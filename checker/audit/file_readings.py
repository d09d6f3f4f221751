"""Audit sends and deliveries under each plausible reading of their files (see `readings`). The files are parsed once.

- Files that share a process, and repeat no send's id, may be one log. If a message goes from one of them to another,
  and they follow each other in time or lie in the folders of one table, they are one. Otherwise they are audited both
  apart and together.
- A table is sorted by its times. If the rows of a part contradict these, it is also audited by its lines.
- Files of one run follow each other as their names do only if their times agree. Without times, only the marks of
  rotation or the user order files, and nothing orders those of topics.
- If folders name the processes, and some files share one of these names, the user must say which name counts.
- If only the start of their names makes files one process, as with `node.1.log` and `node.2.log`, each may be one.
- Files whose names begin with the same word, as `mail-1.log` and `mail-2.log`, may be one process. But a process writes
  one file at a time, or one for each topic.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, pairwise
from typing import Any, NamedTuple, Protocol

import numpy as np
import pyarrow as pa

from precede.checker.support.verdicts import Verdict
from .distributed.datasets import Streams, set_columns
from .execution_audit import AuditOptions, AuditOutcome
from .file_relations import FileRelations, Query, follow_lines
from .guessed_processes import (
    MISFITS,
    describe_guess,
    find_shared_names,
    list_merged_files,
    list_similar_files,
    name_by_path,
    rename_processes,
)
from .readers.folders import find_table
from .readers.process_names import name_by_first_word
from .readers.read_stats import LogSurvey
from .readers.rotation import differ_in_words, has_only_time_of_day, name_series, order_logs
from .readers.row_order import has_own_order
from .readers.sources import Log, count_logs
from .readings import (
    ONE_LOG,
    SEPARATE_RUNS,
    UNORDERED_TOPICS,
    Choice,
    ask_for_order,
    ask_for_processes,
    ask_for_words,
    ask_lines_or_times,
    ask_names_or_dates,
    ask_one_or_several,
)
from .totals import Totals

MAX_OVERLAP = 0.05
"""The share of their time by which rotated files may overlap, since threads and machines log a little out of turn."""
TRIAL_PARTITIONS = 16
"""On Spark, one task checks a further reading of up to so many partitions. Dividing it costs several times more."""
RowBatches = Iterator[list[dict[str, Any]]]
"""Batches of `PARTS` rows."""
Period = tuple[float, float]
"""The earliest and the latest of some times; NaN if there are none."""


class Events(Protocol):
    """The `EVENTS` of all logs, in this process or on Spark."""

    def relate(self, query: Query) -> Streams:
        """Return the results of `file_relations.compare_outlines`."""

    def rewrite(self, change: Callable[[pa.Table], pa.Table]) -> Events:
        """Return the events with `change` applied to each block."""

    def audit(self, joined: Mapping[str, str], options: AuditOptions, done: set[str]) -> RowBatches:
        """Audit the executions not in `done`. `joined` gives a shared name to those that are parts of one."""


class _Reading(NamedTuple):
    events: Events
    joined: Mapping[str, str]
    options: AuditOptions

    def with_rules(self, **changes: Any) -> _Reading:
        return self._replace(options=self.options._replace(rules=self.options.rules._replace(**changes)))

    def try_out(self) -> AuditOutcome:
        """Return the outcome, without what only a report needs. Its `doubts` are the codes of its problems."""
        options = self.options._replace(diagrams=0, is_stored=False, needs_costs=False)
        options = options._replace(whole_partitions=TRIAL_PARTITIONS)
        outcome = AuditOutcome()
        totals = Totals(outcome, max_traces=0)
        for row in chain.from_iterable(self.events.audit(self.joined, options, set())):
            totals.add(json.loads(row["document"]), ())
        outcome.doubts = list(totals.finish())
        return outcome


class _Group(NamedTuple):
    """Files that repeat no send's id, from the oldest to the newest if that is known."""

    logs: list[Log]
    name: str  # of their execution, if they are one
    shares_process: bool  # whether two of their runs do
    has_times: bool
    has_dates: bool
    is_successive: bool  # whether the files of each process follow each other, in a known order
    splits_by_topic: bool  # whether some process has a file for each topic


class FileReadings:
    """Audits the likeliest reading, and compares the others with it. `order` is the user's --order."""

    def __init__(self, events: Events, survey: LogSurvey, options: AuditOptions, order: str | None) -> None:
        self._survey, self._order, self._files = survey, order, options.files
        self._main = _Reading(events, survey.joined, options)
        self._is_sorted_on_a_guess = order is None and options.rules.order == "time"
        self._relations: FileRelations | None = None
        self._groups: list[_Group] = []  # those that may each be one log
        self._runs = _number_runs(survey)
        has_runs, merges = any(self._runs.values()), options.rules.merges
        if note := describe_guess(survey):
            survey.options.notes.append(note)
        self._similar_files = list_similar_files(survey)
        needs_relations = has_runs or merges or self._is_sorted_on_a_guess or bool(self._similar_files)
        needs_relations |= options.rules.order != "time" and _may_share_a_process(survey)
        if not needs_relations or not any(stats.messages for stats in survey.stats):
            return
        relations = self._relations = self._relate(events)
        self._topics = relations.find_topics()
        self._groups = list(self._list_groups(relations)) if has_runs else []
        if merges:
            self._main = self._merge(self._main, relations)
        self._unordered = self._main  # with the files as `relations` numbers them
        if self._groups and relations.has_crossing and not relations.repeats:
            [group] = self._groups
            is_table = _is_table(group)
            if is_table and not group.is_successive:
                self._is_sorted_on_a_guess = order is None
                if order in (None, "time"):
                    self._main = self._main.with_rules(order="time", has_row_order=False)
                else:
                    self._main = self._merge(self._main, relations)
            if is_table or (group.shares_process and group.is_successive):
                self._main, self._groups = self._join(self._main, [group]), []
                survey.joined = dict(self._main.joined)
                survey.options.notes.append(f"{group.name}: joined, since messages go from one to another")

    def audit(self, done: set[str]) -> RowBatches:
        """Audit the executions not in `done`, under the likeliest reading."""
        return self._main.events.audit(self._main.joined, self._main.options, done)

    def compare(self, result: AuditOutcome) -> Choice | None:
        """Return what the user must decide, if another reading does not confirm the `result` of `audit`."""
        relations, verdict = self._relations, result.verdict
        if verdict != Verdict.VIOLATED and (shared := find_shared_names(self._survey)):
            return ask_for_processes(shared)  # joining files undoes no violation
        if verdict != Verdict.INCOMPLETE and (choice := self._compare_with_split(verdict)):
            return choice
        if relations is None:
            return None
        if verdict == Verdict.HOLDS and (choice := self._compare_with_shared_process(result, relations)):
            return choice
        if self._is_sorted_on_a_guess and relations.contradicts_times and verdict != Verdict.INCOMPLETE:
            by_lines = self._try_merging(relations)
            if by_lines.verdict != verdict and not (verdict == Verdict.VIOLATED and "cycle" in by_lines.doubts):
                return ask_lines_or_times(self._survey.logs)
        if verdict == Verdict.INCOMPLETE:
            is_futile = relations.repeats or (self._survey.list_incomplete_reasons() and not relations.has_crossing)
            return self._ask(self._groups[0], "each was checked alone") if self._groups and not is_futile else None
        return self._check_file_order(verdict, relations) or self._compare_with_joined(result, relations)

    def _compare_with_split(self, verdict: Verdict) -> Choice | None:
        """Return a choice if the verdict turns round once files such as `node.1.log` are each a process."""
        merged = list_merged_files(self._survey)
        if not merged:
            return None
        split = self._rename(self._main, {log.number: name_by_path(log) for log in merged})
        return ask_for_processes({1: merged[0].path_names[0]}) if _contests(split.try_out(), verdict) else None

    def _compare_with_shared_process(self, result: AuditOutcome, relations: FileRelations) -> Choice | None:
        """Return a choice if "holds" is lost once files such as `mail-1.log` and `mail-2.log` are one process."""
        periods = _measure_periods(relations.extents.to_pylist())
        groups = [logs for logs in self._similar_files if self._may_have_one_writer(logs, periods)]
        if not groups:
            return None
        if np.isnan(list(periods.values())).any():  # nothing orders the files, so no trial can confirm the verdict
            groups = [logs for logs in groups if not self._are_replicas(logs, result)]
        else:
            shared = self._share_processes(groups)
            shared_relations = self._relate(shared.events)
            if self._order == "time":
                shared = shared.with_rules(has_row_order=not shared_relations.has_ties)
            else:
                shared = self._merge(shared, shared_relations)
            if not _contests(shared.try_out(), Verdict.HOLDS):
                return None
        return ask_for_words({name_by_first_word(logs[0].path) for logs in groups}) if groups else None

    def _may_have_one_writer(self, logs: Sequence[Log], periods: Mapping[int, Period]) -> bool:
        """Return whether some of these files may follow each other, or have a topic each."""
        known = {log.number: periods[log.number] for log in logs if log.number in periods}
        if len(known) < 2:  # spans have no periods
            return False
        if np.isnan(list(known.values())).any() or self._are_topics(known):
            return True
        *others, last_to_start = sorted(known.values())
        first_to_end = min(others, key=lambda period: period[1])
        return _follow_each_other([first_to_end, last_to_start], logs)

    def _are_replicas(self, logs: Sequence[Log], apart: AuditOutcome) -> bool:
        """Return whether sends address these files by name, or one of them gets all messages that the others get."""
        as_one = self._share_processes([logs]).try_out()
        numbers = {log.number for log in logs}
        receipts = [stats.messages - stats.sends for stats in self._survey.stats if stats.log.number in numbers]
        copies = apart.deliveries - as_one.deliveries
        return "not-addressed" in as_one.doubts or 0 < copies == sum(receipts) - max(receipts)

    def _share_processes(self, groups: Sequence[Sequence[Log]]) -> _Reading:
        """Return the reading in which each group of similar files is one process."""
        words = {log.number: name_by_first_word(log.path) for logs in groups for log in logs}
        return self._rename(self._unordered._replace(joined=self._main.joined), words)

    def _relate(self, events: Events) -> FileRelations:
        names_senders = all(log.form.layout.sampled_fields("sender") for log in self._survey.logs)
        return FileRelations.of(events.relate(Query(self._runs, names_senders)))

    def _rename(self, reading: _Reading, processes: Mapping[int, str]) -> _Reading:
        """Return the reading in which the logs with these numbers belong to other processes."""
        by_file = {self._files[number]: process for number, process in processes.items()}
        names = [by_file.get(file) for file in reading.options.files]  # a join has renumbered them
        return reading._replace(events=reading.events.rewrite(partial(rename_processes, names)))

    def _check_file_order(self, verdict: Verdict, relations: FileRelations) -> Choice | None:
        """Return a choice if the verdict rests on a guess about the order of the files of a process within a run."""
        if self._main.options.rules.order == "time":
            return None
        all_logs, is_contradicted = self._survey.logs, False
        for periods in self._list_split_processes(relations):
            logs = [all_logs[file] for file in periods]
            is_placed = all(log.is_placed for log in logs)
            is_stated = is_placed or (self._order == "lines" and not any(log.inside for log in logs))
            if self._has_telling_times(periods):
                # Without --order, the audit itself compares lines and times, but it leaves equal times in place.
                is_unchecked = not is_placed if self._order else relations.has_ties
                in_order = list(periods.values())[:: -1 if relations.is_newest_first else 1]
                is_contradicted |= is_unchecked and not _follow_each_other(in_order, logs)
            elif self._are_topics(periods):
                return Choice(UNORDERED_TOPICS, {})
            elif not is_stated and not self._are_ordered_by_names(logs):
                return ask_for_order(all_logs)
        if is_contradicted and self._try_merging(relations).verdict != verdict:
            return ask_names_or_dates(all_logs)
        return None

    def _are_ordered_by_names(self, logs: Sequence[Log]) -> bool:
        """Return whether the names differ only in the marks of rotation, or with --order lines in any numbers."""
        if self._order:
            return not differ_in_words(logs)
        return len({name_series(log) for log in logs}) == 1

    def _list_split_processes(self, relations: FileRelations) -> list[dict[int, Period]]:
        """Return the period of each file, in their order, for each process that has several files in one run."""
        processes: dict[tuple[int, int], list[dict[str, Any]]] = defaultdict(list)
        for extent in relations.extents.to_pylist():
            if not has_own_order(self._survey.logs[extent["file"]]):
                processes[extent["run"], extent["process"]].append(extent)
        return [periods for periods in map(_measure_periods, processes.values()) if len(periods) > 1]

    def _has_telling_times(self, periods: Mapping[int, Period]) -> bool:
        """Return whether all files have times, and not all the same. --order lines overrules mere times of day."""
        logs = self._survey.logs
        if self._order and any(has_only_time_of_day(logs[file], start) for file, (start, _) in periods.items()):
            return False
        times = np.array(list(periods.values()))
        return bool(times.min() < times.max())  # False with a NaN

    def _are_topics(self, files: Collection[int]) -> bool:
        """Return whether each file has one topic, and not all the same. Such files are written side by side."""
        topics = {self._topics.get(file) for file in files}
        return len(topics) > 1 and None not in topics

    def _try_merging(self, relations: FileRelations) -> AuditOutcome:
        return self._merge(self._unordered._replace(joined=self._main.joined), relations).try_out()

    def _compare_with_joined(self, result: AuditOutcome, relations: FileRelations) -> Choice | None:
        verdict = result.verdict
        groups = [group for group in self._groups if group.shares_process]
        # More events undo a violation only if they are about the same messages. Among several runs, ids do not tell.
        has_whole_run = any(one["early_deliveries"] and not one["undelivered"] for one in result.documents)
        may_be_undone = relations.has_crossing and not (relations.repeats and has_whole_run)
        if not groups or (verdict == Verdict.VIOLATED and not may_be_undone):
            return None
        for group in groups:
            if verdict == Verdict.HOLDS and not (group.has_dates or group.is_successive):
                return self._ask(group, "no dates order the events of a process across them")
        # If each file finishes all its messages before the next one begins, none can be overtaken from there.
        is_settled = _leaves_nothing_open(result) and all(group.is_successive for group in groups)
        is_settled &= not relations.has_crossing
        for reading in () if is_settled else self._list_joint_readings(groups, relations):
            if (other := reading.try_out()).verdict != verdict:
                faulty = {
                    one["execution"] for one in other.documents if one["verdict"] not in ("causal", "synchronous")
                }
                group = next((group for group in groups if group.name in faulty), groups[0])
                return self._ask(group, f"the answer is `{other.verdict}` together, but `{verdict}` apart")
        if not relations.repeats:
            result.separate_logs = 0  # the verdict does not rest on that
        return None

    def _ask(self, group: _Group, finding: str) -> Choice:
        """Return the choice, with the options under which --together puts the files of a group in order."""
        if group.splits_by_topic and not group.has_times:
            return Choice(f"{UNORDERED_TOPICS}, or give --separate", SEPARATE_RUNS)
        joining: dict[str, Any] = {}
        keeps_places = self._order == "lines" or any(log.table for log in group.logs)
        if group.shares_process and self._main.options.rules.order != "time":
            if group.has_times and (keeps_places or not group.is_successive):
                joining["order"] = "merge"
            elif not group.is_successive:
                joining["order"] = "lines"
        if joining.get("order") == "lines" or len(group.logs) < sum(one.messages > 0 for one in self._survey.stats):
            joining["logs"] = tuple(str(log.place) for log in group.logs)
        return ask_one_or_several(finding, **joining)

    def _list_joint_readings(self, groups: Sequence[_Group], relations: FileRelations) -> Iterator[_Reading]:
        if all(group.is_successive or not group.has_times for group in groups):
            yield self._join(self._main, groups)
            return
        if self._order != "time":
            yield self._join(self._merge(self._main, relations), groups)
        if self._order == "time" or (self._order is None and relations.contradicts_times):
            yield self._join(self._main.with_rules(order="time", has_row_order=not relations.has_ties), groups)

    def _merge(self, reading: _Reading, relations: FileRelations) -> _Reading:
        """Return the reading of `--order merge`."""
        if relations.contradicts_times:
            reading = reading._replace(
                events=reading.events.rewrite(partial(follow_lines, self._runs, relations.extents))
            )
        return reading.with_rules(order="time", has_row_order=not relations.has_ties)

    def _join(self, reading: _Reading, groups: Sequence[_Group]) -> _Reading:
        """Return the reading in which each group is one execution. Its files are renumbered in their order."""
        events, joined, options = reading
        joined = {**joined, **{log.default: group.name for group in groups for log in group.logs}}
        numbers = np.arange(len(options.files), dtype=np.int32)
        for group in groups:
            old = [log.number for log in group.logs]
            numbers[old] = sorted(old)
        options = options._replace(
            files=[options.files[old] for old in np.argsort(numbers)],
            partly_read=frozenset(int(numbers[old]) for old in options.partly_read),
            logs_with_steps={int(numbers[old]): path for old, path in options.logs_with_steps.items()},
        )
        return _Reading(events.rewrite(partial(_renumber_files, numbers)), joined, options)

    def _list_groups(self, relations: FileRelations) -> Iterator[_Group]:
        """Yield the sets of files that may be one log. A run that repeats an id of one set goes into a later one."""
        levels: dict[int, int] = defaultdict(int)
        for run, earlier in relations.repeats:
            levels[run] = max(levels[run], levels[earlier] + 1)
        by_level = defaultdict(list)
        for extent in relations.extents.filter(relations.extents["run"].to_numpy() >= 0).to_pylist():
            by_level[levels[extent["run"]]].append(extent)
        for extents in by_level.values():
            if len({extent["run"] for extent in extents}) > 1:
                group = self._describe_group(extents, relations.is_newest_first)
                if group.shares_process or relations.has_crossing:
                    yield group

    def _describe_group(self, extents: list[dict[str, Any]], is_newest_first: bool) -> _Group:
        logs = {extent["file"]: self._survey.logs[extent["file"]] for extent in extents}
        files_of: dict[int, set[int]] = defaultdict(set)
        times: dict[str, list[float]] = defaultdict(list)
        for extent in extents:
            files_of[extent["process"]].add(extent["file"])
            # The parts of a table have no order among themselves, so they share its period.
            times[logs[extent["file"]].default] += filter(np.isfinite, (extent["earliest"], extent["latest"]))
        periods = {name: (min(known), max(known)) for name, known in times.items() if known}
        has_times = len(periods) == len(times)
        has_dates = has_times and not any(has_only_time_of_day(log, periods[log.default][0]) for log in logs.values())
        ordered = list(logs.values())
        if has_dates:
            ordered.sort(key=lambda log: periods[log.default], reverse=is_newest_first)
        else:
            ordered = self._order_by_names(ordered)

        def is_successive(files: set[int]) -> bool:
            names = {logs[file].default for file in files}
            is_series = len({name_series(logs[file]) for file in files}) == 1
            if len(names) == 1:
                return True
            if not has_dates:
                return is_series and not self._are_topics(files) and not any(log.is_unordered for log in ordered)
            steps = pairwise(sorted(periods[name] for name in names))
            return all(_precedes(*step, MAX_OVERLAP if is_series else 0) for step in steps)

        name = f"{ordered[0].default} and {len(times) - 1:,} more"
        shares_process = any(len({self._runs[logs[file].default] for file in files}) > 1 for files in files_of.values())
        follows = all(map(is_successive, files_of.values()))
        splits_by_topic = any(map(self._are_topics, files_of.values()))
        return _Group(ordered, name, shares_process, has_times, has_dates, follows, splits_by_topic)

    def _order_by_names(self, logs: list[Log]) -> list[Log]:
        """Return the logs in the order that --together would give them."""
        reading = replace(self._survey.options, together=ONE_LOG, doubts=[])
        ordered = order_logs([replace(log, number=index) for index, log in enumerate(logs)], reading, self._order)
        by_path = {log.path: log for log in logs}
        return [replace(by_path[log.path], is_unordered=log.is_unordered) for log in ordered]


def _number_runs(survey: LogSurvey) -> dict[str, int]:
    """Return a number for each execution that is named after files. Those that are joined share one."""
    runs: dict[str, int] = {}
    numbers: dict[str, int] = {}
    for log in survey.logs:
        if not (survey.options.separate or has_own_order(log)):
            runs[log.default] = numbers.setdefault(survey.joined.get(log.default, log.default), len(numbers))
    return runs


def _may_share_a_process(survey: LogSurvey) -> bool:
    """Return whether the lines of several logs may order the events of one process."""
    read = [stats for stats in survey.stats if stats.messages and not has_own_order(stats.log)]
    processes = [process for stats in read for process in stats.processes]
    has_one_each = len(read) == len(processes) == len(set(processes))
    return count_logs(stats.log for stats in read) > 1 and not has_one_each


def _contests(other: AuditOutcome, verdict: Verdict) -> bool:
    """Return whether another naming of the processes gives another verdict, and not merely because it misfits."""
    is_misfit = other.verdict == Verdict.INCOMPLETE and not MISFITS.isdisjoint(other.doubts)
    return other.verdict != verdict and not is_misfit


def _is_table(group: _Group) -> bool:
    """Return whether only folders `name=value` divide these files of rows, and something orders each process."""
    is_ordered = group.has_dates or group.is_successive
    are_rows = all(log.shares_layout for log in group.logs)
    return is_ordered and are_rows and len({find_table(log.path).table for log in group.logs}) == 1


def _leaves_nothing_open(result: AuditOutcome) -> bool:
    """Return whether every message was delivered and compared, and only within processes."""
    is_open = any(document["undelivered"] or document["not_compared"] for document in result.documents)
    return not (is_open or result.rules.key or result.key_field) and len(result.documents) == result.executions


def _measure_periods(extents: Iterable[Mapping[str, Any]]) -> dict[int, Period]:
    """Return the period of each file, given rows of `FileRelations.extents`."""
    periods: dict[int, Period] = {}
    for extent in extents:
        start, end = periods.get(extent["file"], (np.nan, np.nan))
        periods[extent["file"]] = np.fmin(start, extent["earliest"]), np.fmax(end, extent["latest"])
    return periods


def _precedes(first: Period, second: Period, tolerance: float) -> bool:
    """Return whether one period ends when the next begins, give or take a share of the shorter one."""
    (start, end), (next_start, next_end) = first, second
    return start < next_start and end - next_start <= tolerance * min(end - start, next_end - next_start)


def _follow_each_other(periods: Sequence[Period], logs: Sequence[Log]) -> bool:
    """Return whether each of the periods of these logs has ended when the next begins."""
    tolerance = 0 if differ_in_words(logs) else MAX_OVERLAP
    return all(one[1] <= other[0] or _precedes(one, other, tolerance) for one, other in pairwise(periods))


def _renumber_files(numbers: Any, events: pa.Table) -> pa.Table:
    return set_columns(events, file=numbers[events["file"].to_numpy()])
