"""Find the files that may be one run: they repeat no send's id, and share a process or exchange messages."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np

from .file_periods import MAX_OVERLAP, are_topics, precedes
from .file_relations import FileRelations
from .readers.folders import find_table
from .readers.read_stats import LogSurvey
from .readers.rotation import has_only_time_of_day, name_series, order_logs
from .readers.row_order import has_own_order
from .readers.sources import Log
from .readings import ONE_LOG


class Group(NamedTuple):
    """Files that repeat no send's id, from the oldest to the newest if that is known."""

    logs: list[Log]
    name: str  # of their execution, if they are one
    shares_process: bool  # whether two of their runs do
    has_times: bool
    has_dates: bool
    is_successive: bool  # whether the files of each process follow each other, in a known order
    splits_by_topic: bool  # whether some process has a file for each topic

    @property
    def is_table(self) -> bool:
        """Whether only folders `name=value` divide these files of rows, and something orders each process."""
        is_ordered = self.has_dates or self.is_successive
        are_rows = all(log.shares_layout for log in self.logs)
        return is_ordered and are_rows and len({find_table(log.path).table for log in self.logs}) == 1


def number_runs(survey: LogSurvey) -> dict[str, int]:
    """Return a number for each execution that is named after files. Those that are joined share one."""
    runs: dict[str, int] = {}
    numbers: dict[str, int] = {}
    for log in survey.logs:
        if not (survey.options.separate or has_own_order(log)):
            runs[log.default] = numbers.setdefault(survey.joined.get(log.default, log.default), len(numbers))
    return runs


class GroupFinder:
    """Lists the groups among the logs of a survey. `order` is the user's --order."""

    def __init__(self, survey: LogSurvey, relations: FileRelations, order: str | None) -> None:
        self._survey, self._relations, self._order = survey, relations, order
        self._runs, self._topics = number_runs(survey), relations.find_topics()

    def list_groups(self) -> Iterator[Group]:
        """Yield the sets of files that may be one log. A run that repeats an id of one set goes into a later one."""
        relations = self._relations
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

    def _describe_group(self, extents: list[dict[str, Any]], is_newest_first: bool) -> Group:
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
                return (
                    is_series and not are_topics(self._topics, files) and not any(log.is_unordered for log in ordered)
                )
            steps = pairwise(sorted(periods[name] for name in names))
            return all(precedes(*step, MAX_OVERLAP if is_series else 0) for step in steps)

        name = f"{ordered[0].default} and {len(times) - 1:,} more"
        shares_process = any(len({self._runs[logs[file].default] for file in files}) > 1 for files in files_of.values())
        follows = all(map(is_successive, files_of.values()))
        splits_by_topic = any(are_topics(self._topics, files) for files in files_of.values())
        return Group(ordered, name, shares_process, has_times, has_dates, follows, splits_by_topic)

    def _order_by_names(self, logs: list[Log]) -> list[Log]:
        """Return the logs in the order that --together would give them."""
        reading = replace(self._survey.options, together=ONE_LOG, doubts=[])
        ordered = order_logs([replace(log, number=index) for index, log in enumerate(logs)], reading, self._order)
        by_path = {log.path: log for log in logs}
        return [replace(by_path[log.path], is_unordered=log.is_unordered) for log in ordered]
