"""List the ways in which paths may name the processes of files, if no field does.

`readers.process_names` makes the first guess, and `file_readings` tries the others.

- If folders name the processes, a name that only some files share may be a process, unless it is a date or
  the number of a container's restart.
- If only the start of their names makes files one process, as with `node.1.log` and `node.2.log`, each may be one.
- Files whose names begin with the same word, as `mail-1.log` and `mail-2.log`, may be one process.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from .execution import Array
from .readers.detection import escape_name
from .readers.process_names import name_by_first_word, name_by_whole_path
from .readers.read_stats import LogSurvey
from .readers.rotation import order_logs
from .readers.sources import DATE_IN_PATH, Log, ReadOptions
from .tables import shorten

_CONTAINER_LOG = re.compile(r"(?:^|/)[^/_]+_[^/_]+_[0-9a-f-]{4,}/[^/]+/\d+\.log[^/]*$")
"""Matches Kubernetes' NAMESPACE_POD_UID/CONTAINER/RESTART.log. Elsewhere, a number may well name a process."""


class Naming(NamedTuple):
    """A way to name the processes, with the --field that states it and the `condition` under which it is right."""

    field: str
    condition: str
    processes: Mapping[int, str]  # by the number of the log; the others keep theirs

    def list_joined(self, logs: Sequence[Log]) -> set[int]:
        """Return the logs that share their process with one from which the first guess sets them apart."""
        guessed = self._replace(processes={}).partition(logs)
        return {number for numbers in self.partition(logs) - guessed for number in numbers}

    def partition(self, logs: Sequence[Log]) -> frozenset[frozenset[int]]:
        """Return the sets of logs that are one process, among those whose process is a guess."""
        sets = defaultdict(set)
        for log in (log for log in logs if log.path_names):
            sets[self.processes.get(log.number, log.form.layout.process)].add(log.number)
        return frozenset(map(frozenset, sets.values()))


def is_guess(naming: Naming, logs: Sequence[Log]) -> bool:
    """Return whether a naming joins the same files as the first guess."""
    return naming.partition(logs) == naming._replace(processes={}).partition(logs)


def group_by_execution(survey: LogSurvey, joined: Mapping[str, str]) -> list[list[Log]]:
    """Return the files of each execution, if precede has guessed some process from a path."""
    executions: dict[str, list[Log]] = defaultdict(list)
    if any(log.path_names for log in survey.logs):
        for stats in survey.stats:
            for name in stats.executions if stats.messages else ():
                executions[joined.get(name, name)].append(stats.log)
    return list(executions.values())


def name_each_file(survey: LogSurvey) -> Naming:
    """Return the naming in which each file is a process, together with its rotated versions."""
    processes = {log.number: escape_name(_name_by_path(log)) for log in survey.logs if log.path_names}
    return Naming("process=(path)", "each file is a process", processes)


def name_part(survey: LogSurvey, part: int, example: str) -> Naming:
    """Return the naming by one name of each path, counted from its end."""
    processes = {log.number: escape_name(log.path_names[:part][-1]) for log in survey.logs if log.path_names}
    names = f"names such as `{shorten(escape_name(example))}`"
    return Naming(f"process=(path {part})", f"{names} are the processes", processes)


def name_by_words(groups: Sequence[Sequence[Log]]) -> Naming:
    """Return the naming in which each group of `list_similar_files` is one process."""
    processes = {log.number: name_by_first_word(log.path) for logs in groups for log in logs}
    words = sorted(set(processes.values()))
    condition = " and ".join(f"the files of `{word}` are one process" for word in words)
    return Naming(f"process=(word {' '.join(words)})", condition, processes)


def name_by_shared_names(survey: LogSurvey, executions: Sequence[Sequence[Log]]) -> list[Naming]:
    """Where folders name processes, return each naming by one name that joins some of them, but not all."""
    examples = {}
    for logs in executions:
        paths = {log.form.layout.process or "": log.path_names for log in logs if log.path_names}
        if not any("/" in process for process in paths):
            continue
        has_others = not all(log.path_names for log in logs)
        has_restarts = all(_CONTAINER_LOG.search(str(log.path).replace("\\", "/")) for log in logs if log.path_names)
        for part in range(2 if has_restarts else 1, max(map(len, paths.values())) + 1):
            counts = Counter(names[:part][-1] for names in paths.values())
            [(name, count)] = counts.most_common(1)
            if count > 1 and (len(counts) > 1 or has_others) and not any(map(DATE_IN_PATH.fullmatch, counts)):
                examples[part] = name
    return [name_part(survey, part, name) for part, name in sorted(examples.items())]


def list_similar_files(executions: Sequence[Sequence[Log]]) -> list[list[Log]]:
    """Return the sets of files that count as several processes, but not as all, and whose names begin with one word."""
    similar: list[list[Log]] = []
    for logs in executions:
        by_word = defaultdict(list)
        for log in logs:
            if log.path_names:
                by_word[name_by_first_word(log.path)].append(log)
        for group in by_word.values():
            processes = {log.form.layout.process for log in group}
            differ_in_names = len({log.path_names[0] for log in group}) > 1  # else `name_by_shared_names` has them
            if len(processes) > 1 and len(group) < len(logs) and differ_in_names:
                similar.append(group)
    return similar


def list_merged_files(survey: LogSurvey) -> list[Log]:
    """Return the files that count as one process, although their paths differ in more than a rotation."""
    processes: dict[str | None, list[Log]] = defaultdict(list)
    for log in survey.logs:
        if log.path_names:
            processes[log.form.layout.process].append(log)
    return [log for logs in processes.values() if len({*map(_name_by_path, logs)}) > 1 for log in logs]


def _name_by_path(log: Log) -> str:
    return name_by_whole_path(log.path, log.path_names)


def rename_logs(survey: LogSurvey, naming: Naming, options: ReadOptions, order: str | None) -> tuple[LogSurvey, Array]:
    """Return the survey that a naming gives with these `options`, and the new number of each log."""
    renamed = []
    for log in survey.logs:
        layout = replace(log.form.layout, process=naming.processes.get(log.number, log.form.layout.process))
        renamed.append(replace(log, form=replace(log.form, layout=layout), current_file=None))
    old = {stats.log.path: stats for stats in survey.stats}
    numbers, all_stats = np.zeros(len(renamed), np.int32), []
    for log in order_logs(renamed, options, order):
        stats = old[log.path]
        numbers[stats.log.number] = log.number
        process = naming.processes.get(stats.log.number)
        processes = {process} if process and stats.processes else set(stats.processes)
        # The events still have the execution under which they were parsed.
        all_stats.append(replace(stats, log=replace(log, default=stats.log.default), processes=processes))
    new = LogSurvey([stats.log for stats in all_stats], options)
    new.adopt(all_stats)
    return new, numbers
