"""Arrange files whose processes are named: which are one run, and in which order. `file_readings` tries the names.

- If a message goes from one file to another, and no send's id is repeated, they are one run: apart, its receipt would
  lack its send. Other files that share a process are audited both apart and together.
- A table is sorted by its times, and other files that overlap in time are merged by them. If the lines of a file
  contradict its times, both orders are audited.
- Files of one run follow each other as their names do only if their times agree. Without times, only the marks of
  rotation or the user order files, and nothing orders those of topics.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import numpy as np

from precede.checker.support.verdicts import Verdict
from .execution_audit import AuditOptions, AuditOutcome
from .file_periods import Period, are_topics, follow_each_other, measure_periods
from .file_relations import FileRelations, Query, follow_lines
from .file_runs import Group, GroupFinder, number_runs
from .readers.read_stats import LogSurvey
from .readers.rotation import differ_in_words, has_only_time_of_day, name_series
from .readers.row_order import has_own_order
from .readers.sources import Log, count_logs
from .readings import (
    MIXED_ZONES,
    SEPARATE_RUNS,
    UNORDERED_TOPICS,
    Choice,
    ask_for_order,
    ask_for_row_order,
    ask_how_to_join,
    ask_names_or_dates,
    ask_one_or_several,
    require_agreement,
)
from .trials import Events, Trial


class Arrangement:
    """Has the likeliest arrangement as `main`, and compares the others with it. `order` is the user's --order."""

    def __init__(self, events: Events, survey: LogSurvey, options: AuditOptions, order: str | None) -> None:
        self.survey, self._events, self._order = survey, events, order
        self.main = Trial(events, survey.joined, options)
        self.groups: list[Group] = []  # those that may each be one log
        self._is_sorted_on_a_guess = order is None and options.rules.order == "time"
        self._is_merged_on_a_guess = self._joined_by_dates = False
        self._runs = number_runs(survey)
        has_runs, merges = any(self._runs.values()), options.rules.merges
        has_choices = has_runs or merges or self._is_sorted_on_a_guess
        has_choices |= options.rules.order != "time" and _may_share_a_process(survey)
        self._has_choices = has_choices and any(stats.messages for stats in survey.stats)
        if not self._has_choices:
            return
        relations = self.relations
        self._topics = relations.find_topics()
        self._is_one_run = relations.has_crossing and not relations.repeats
        if has_runs:
            self.groups = list(GroupFinder(survey, relations, order).list_groups())
        if merges:
            self.main = self._merge(self.main, relations)
        self._unordered = self.main  # with the files as `relations` numbers them
        if self.groups and self._is_one_run:
            self._join_only_run(relations)

    @cached_property
    def relations(self) -> FileRelations:
        """What the files have in common. That takes a pass over all events."""
        names_senders = all(log.form.layout.sampled_fields("sender") for log in self.survey.logs)
        return FileRelations.of(self._events.relate(Query(self._runs, names_senders)))

    def _join_only_run(self, relations: FileRelations) -> None:
        """Make all files one execution, unless the user must say in which order."""
        [group] = self.groups
        self._joined_by_dates = group.shares_process and group.has_dates
        if not group.is_successive:
            if group.is_table and self._order in (None, "time"):
                self._is_sorted_on_a_guess = self._order is None
                self.main = self.main.with_rules(order="time", has_row_order=False)
            elif group.has_dates and self._order == "time":
                self.main = self._sort(self.main, relations)
            elif group.is_table or (group.has_dates and self._order != "lines"):
                self._is_merged_on_a_guess = self._order is None
                self.main = self._merge(self.main, relations)
            else:
                return
        self.main, self.groups = self._join(self.main, [group]), []
        self.survey.joined = dict(self.main.joined)
        self.survey.options.notes.append(f"{group.name}: joined, since messages go from one to another")

    def merge_overlapping_files(self) -> bool:
        """Act as with --order merge if the files of a process overlap in time, and return whether they do."""
        if not self._has_choices or self._order or self.main.options.rules.order == "time":
            return False
        for periods in self._list_split_processes(self.relations):
            logs = [self.survey.logs[file] for file in periods]
            if self._has_telling_times(periods) and not follow_each_other(list(periods.values()), logs):
                self.main = self._merge(self._unordered._replace(joined=self.main.joined), self.relations)
                self._order = "merge"
                return True
        return False

    def compare(self, result: AuditOutcome) -> Choice | None:
        """Return what the user must decide, if another arrangement does not confirm the `result` of `main`."""
        if self.main.options.rules.mixes_zones and self._is_ordered_by_times():
            return MIXED_ZONES
        if not self._has_choices:
            return None
        relations, verdict = self.relations, result.verdict
        if verdict == Verdict.INCOMPLETE:
            is_futile = relations.repeats or (self.survey.list_incomplete_reasons() and not relations.has_crossing)
            return self._ask(self.groups[0], "each was checked alone") if self.groups and not is_futile else None
        choice = self._compare_lines_with_times(verdict, relations) if relations.contradicts_times else None
        return choice or self._check_file_order(verdict, relations) or self._compare_with_joined(result, relations)

    def _is_ordered_by_times(self) -> bool:
        """Return whether times order the events of a process, or its files."""
        if self.main.options.rules.order == "time":
            return True
        has_files = self._has_choices and self._order != "lines"
        return has_files and bool(self._list_split_processes(self.relations) or self._joined_by_dates)

    def _compare_lines_with_times(self, verdict: Verdict, relations: FileRelations) -> Choice | None:
        """Return a choice if the lines and the times give different verdicts, where the user has chosen neither."""
        if self._is_merged_on_a_guess:
            other = self._sort(self._unordered._replace(joined=self.main.joined), relations).try_out()
        elif self._is_sorted_on_a_guess:
            other = self._try_merging(relations)
        else:
            return None
        if verdict == Verdict.VIOLATED and "cycle" in other.doubts:
            return None
        return require_agreement([verdict, other.verdict], ask_for_row_order(self.survey.logs))

    def _check_file_order(self, verdict: Verdict, relations: FileRelations) -> Choice | None:
        """Return a choice if the verdict rests on a guess about the order of the files of a process within a run."""
        if self.main.options.rules.order == "time":
            return None
        all_logs, is_contradicted = self.survey.logs, False
        for periods in self._list_split_processes(relations):
            logs = [all_logs[file] for file in periods]
            is_placed = all(log.is_placed for log in logs)
            is_stated = is_placed or (self._order == "lines" and not any(log.inside for log in logs))
            if self._has_telling_times(periods):
                # Without --order, the audit itself compares lines and times, but it leaves equal times in place.
                is_unchecked = not is_placed if self._order else relations.has_ties
                in_order = list(periods.values())[:: -1 if relations.is_newest_first else 1]
                is_contradicted |= is_unchecked and not follow_each_other(in_order, logs)
            elif are_topics(self._topics, periods):
                return Choice(UNORDERED_TOPICS, {})
            elif not is_stated and not self._are_ordered_by_names(logs):
                return ask_for_order(all_logs)
        by_dates = self._try_merging(relations).verdict if is_contradicted else verdict
        return require_agreement([verdict, by_dates], ask_names_or_dates(all_logs))

    def _are_ordered_by_names(self, logs: Sequence[Log]) -> bool:
        """Return whether the names differ only in the marks of rotation, or with --order lines in any numbers."""
        if self._order:
            return not differ_in_words(logs)
        return len({name_series(log) for log in logs}) == 1

    def _list_split_processes(self, relations: FileRelations) -> list[dict[int, Period]]:
        """Return the period of each file, in their order, for each process that has several files in one run."""
        processes: dict[tuple[int, int], list[dict[str, Any]]] = defaultdict(list)
        for extent in relations.extents.to_pylist():
            if not has_own_order(self.survey.logs[extent["file"]]):
                processes[extent["run"], extent["process"]].append(extent)
        return [periods for periods in map(measure_periods, processes.values()) if len(periods) > 1]

    def _has_telling_times(self, periods: Mapping[int, Period]) -> bool:
        """Return whether all files have times, and not all the same. --order lines overrules mere times of day."""
        logs = self.survey.logs
        if self._order and any(has_only_time_of_day(logs[file], start) for file, (start, _) in periods.items()):
            return False
        times = np.array(list(periods.values()))
        return bool(times.min() < times.max())  # False with a NaN

    def _try_merging(self, relations: FileRelations) -> AuditOutcome:
        return self._merge(self._unordered._replace(joined=self.main.joined), relations).try_out()

    def _compare_with_joined(self, result: AuditOutcome, relations: FileRelations) -> Choice | None:
        verdict = result.verdict
        groups = [group for group in self.groups if group.shares_process]
        # More events undo a violation only if they are about the same messages. Among several runs, ids do not tell.
        has_whole_run = any(one["early_deliveries"] and not one["undelivered"] for one in result.documents)
        may_be_undone = relations.has_crossing and not (relations.repeats and has_whole_run)
        if not groups or (verdict == Verdict.VIOLATED and not may_be_undone):
            return None
        unordered = [group for group in groups if not (group.has_dates or group.is_successive)]
        for group in unordered if verdict == Verdict.HOLDS else ():
            # One order of the files stands for all only if they follow each other, and no message stays under way.
            if group.splits_by_topic or relations.has_crossing or not _finishes_all_messages(result):
                return self._ask(group, "no dates order the events of a process across them")
        # If each file finishes all its messages before the next one begins, none can be overtaken from there.
        is_settled = _finishes_all_messages(result) and all(group.is_successive for group in groups)
        is_settled &= not (relations.has_crossing or result.rules.key or result.key_field)
        for reading in () if is_settled else self._list_joint_readings(groups, relations):
            other = reading.try_out()
            faulty = {one["execution"] for one in other.documents if one["verdict"] not in ("causal", "synchronous")}
            group = next((group for group in groups if group.name in faulty), groups[0])
            question = self._ask(group, f"the answer is `{other.verdict}` together, but `{verdict}` apart")
            if choice := require_agreement([verdict, other.verdict], question):
                return choice
        return None

    def _ask(self, group: Group, finding: str) -> Choice:
        """Return the choice, with the options under which --together puts the files of a group in order."""
        if group.splits_by_topic and not group.has_times:
            if self._is_one_run:
                return Choice(UNORDERED_TOPICS, {})
            return Choice(f"{UNORDERED_TOPICS}, or give --separate", SEPARATE_RUNS)
        joining: dict[str, Any] = {}
        keeps_places = self._order == "lines" or any(log.table for log in group.logs)
        if group.shares_process and self.main.options.rules.order != "time":
            if group.has_times and (keeps_places or not group.is_successive):
                joining["order"] = "merge"
            elif not group.is_successive:
                joining["order"] = "lines"
        if joining.get("order") == "lines" or len(group.logs) < sum(one.messages > 0 for one in self.survey.stats):
            joining["logs"] = tuple(str(log.place) for log in group.logs)
        return ask_how_to_join(**joining) if self._is_one_run else ask_one_or_several(finding, **joining)

    def _list_joint_readings(self, groups: Sequence[Group], relations: FileRelations) -> Iterator[Trial]:
        if all(group.is_successive or not group.has_times for group in groups):
            yield self._join(self.main, groups)
            return
        if self._order != "time":
            yield self._join(self._merge(self.main, relations), groups)
        if self._order == "time" or (self._order is None and relations.contradicts_times):
            yield self._join(self._sort(self.main, relations), groups)

    def _sort(self, reading: Trial, relations: FileRelations) -> Trial:
        """Return the reading of `--order time`."""
        return reading.with_rules(order="time", has_row_order=not relations.has_ties)

    def _merge(self, reading: Trial, relations: FileRelations) -> Trial:
        """Return the reading of `--order merge`."""
        if relations.contradicts_times:
            reading = reading._replace(
                events=reading.events.rewrite(partial(follow_lines, self._runs, relations.extents))
            )
        return self._sort(reading, relations)

    def _join(self, reading: Trial, groups: Sequence[Group]) -> Trial:
        """Return the reading in which each group is one execution. Its files are renumbered in their order."""
        joined = {**reading.joined, **{log.default: group.name for group in groups for log in group.logs}}
        numbers = np.arange(len(reading.options.files), dtype=np.int32)
        for group in groups:
            old = [log.number for log in group.logs]
            numbers[old] = sorted(old)
        return reading._replace(joined=joined).renumber(numbers)


def _may_share_a_process(survey: LogSurvey) -> bool:
    """Return whether the lines of several logs may order the events of one process."""
    read = [stats for stats in survey.stats if stats.messages and not has_own_order(stats.log)]
    processes = [process for stats in read for process in stats.processes]
    has_one_each = len(read) == len(processes) == len(set(processes))
    return count_logs(stats.log for stats in read) > 1 and not has_one_each


def _finishes_all_messages(result: AuditOutcome) -> bool:
    """Return whether every message was delivered and compared."""
    is_open = any(document["undelivered"] or document["not_compared"] for document in result.documents)
    return not is_open and len(result.documents) == result.executions
