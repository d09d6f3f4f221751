"""Find the files whose paths may name their processes in another way than precede has guessed.

`readers.process_names` makes the guess, and `file_readings` compares the verdicts.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

import pyarrow as pa
import pyarrow.compute as pc

from .distributed.datasets import restore_columns, set_columns
from .readers.process_names import name_by_first_word, name_by_whole_path
from .readers.read_stats import LogSurvey
from .readers.sources import Log
from .tables import EVENTS

MISFITS = frozenset({"cycle", "delivered-twice", "not-addressed", "one-process", "received-twice", "sent-twice"})
"""The codes of the problems which show that a naming of the processes does not fit a log."""


def _group_by_execution(survey: LogSurvey) -> list[list[Log]]:
    """Return the files of each execution in which precede has guessed a process from a path."""
    executions: dict[str, list[Log]] = defaultdict(list)
    if any(log.path_names for log in survey.logs):
        for stats in survey.stats:
            for name in stats.executions if stats.messages else ():
                executions[survey.joined.get(name, name)].append(stats.log)
    return list(executions.values())


def list_similar_files(survey: LogSurvey) -> list[list[Log]]:
    """Return the sets of files that count as several processes, but not as all, and whose names begin with one word."""
    if survey.options.naming:
        return []
    similar: list[list[Log]] = []
    for logs in _group_by_execution(survey):
        by_word = defaultdict(list)
        for log in logs:
            if log.path_names:
                by_word[name_by_first_word(log.path)].append(log)
        for group in by_word.values():
            processes = {log.form.layout.process for log in group}
            if len(processes) > 1 and len(group) < len(logs):
                similar.append(group)
    return similar


def describe_guess(survey: LogSurvey) -> str | None:
    """Return a note if files with the same first word count as different processes. No trial can confirm that."""
    first_logs: dict[str, Log] = {}
    for log in survey.logs:
        if log.path_names:
            first = first_logs.setdefault(name_by_first_word(log.path), log)
            one, other = first.form.layout.process, log.form.layout.process
            if one != other:
                return f"no field names the process, so the paths do: `{one}` and `{other}` are taken to be two"
    return None


def find_shared_names(survey: LogSurvey) -> dict[int, str]:
    """Where folders name processes, return for each N of `(path N)` a name that joins some of them, but not all."""
    shared = {}
    for logs in _group_by_execution(survey):
        paths = {log.form.layout.process or "": log.path_names for log in logs if log.path_names}
        if not any("/" in process for process in paths):
            continue
        has_others = not all(log.path_names for log in logs)
        for part in range(1, max(map(len, paths.values())) + 1):
            counts = Counter(names[:part][-1] for names in paths.values())
            [(name, count)] = counts.most_common(1)
            if count > 1 and (len(counts) > 1 or has_others):
                shared[part] = name
    return shared


def list_merged_files(survey: LogSurvey) -> list[Log]:
    """Return the files that count as one process, although their paths differ in more than a rotation."""
    processes: dict[str | None, list[Log]] = defaultdict(list)
    for log in survey.logs:
        if log.path_names:
            processes[log.form.layout.process].append(log)
    return [log for logs in processes.values() if len({*map(name_by_path, logs)}) > 1 for log in logs]


def name_by_path(log: Log) -> str:
    """Return the process of a log if each file is one."""
    return name_by_whole_path(log.path, log.path_names)


def rename_processes(names: Sequence[str | None], table: pa.Table) -> pa.Table:
    """Give the events of each file the process that `names` has at its number, unless that is None."""
    events = restore_columns(table, EVENTS)
    return set_columns(table, process=pc.coalesce(pa.array(names, pa.string()).take(events["file"]), events["process"]))
