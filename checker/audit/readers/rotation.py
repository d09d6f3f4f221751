"""Put the files over which the log of one process is spread in the order in which they were written.

Names are a poor guide: `app.log.10` sorts before `app.log.9`, and a higher index is older for logrotate but newer for
Log4j 2. So the times of each file's first events decide, and names only break ties. Times without a date begin
again at midnight, so they order no files. Files that share no process keep their places.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Container, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import combinations, islice

import numpy as np
import pyarrow as pa

from precede.checker.support.errors import EnvironmentProblem
from ..tables import OTHER
from . import encodings, parquet_logs
from .detection import JSON, PARQUET, SAMPLE_LINES, SPANS, TRACE, ReadOptions, escape_name
from .fields import SECONDS_PER_DAY, to_string
from .process_names import COMPRESSED, DATE_IN_NAME
from .records import build_events_table
from .sequence_fields import is_record_timestamp
from .sources import DATE_IN_PATH, Log, read_log

_ROTATION_MARKS = re.compile(rf"[-._]\d+(?:T\d+Z?)?|{COMPRESSED}")
"""Matches what rotation adds to a name: an index, a date, and the suffix of a compression."""
_CERTAIN_MARKS = re.compile(rf"{DATE_IN_NAME.pattern}Z?|\.\d+|{COMPRESSED}")
"""Matches the marks that mean nothing else. `shop-2.log` may well be another run than `shop.log`."""
_INDEX = re.compile(r"[-._](?:0|[1-9]\d{0,3})")
"""Matches the numbers that count backwards in some tools, and forwards in others."""
RISING, FALLING = 1, -1


@dataclass(frozen=True)
class _Part:
    """A file, with a summary of its first events."""

    log: Log
    current: str  # the path of its log's *current* file, the one still being written: app.log for app.log.2
    processes: frozenset[tuple[str, str]]  # each with its execution
    times: tuple[float, ...] = ()  # the earliest and the latest, if there are any
    direction: int = 0  # RISING or FALLING, as the time does from most events to the next; else 0
    is_undated: bool = False  # whether it has only times of day, which `times` then lacks


def order_logs(logs: Sequence[Log], reading: ReadOptions, order: str | None) -> list[Log]:
    """Return the logs, renumbered so that each file continues the one before. `order` is that of --order.

    If a log was rotated and neither times nor names tell the order, its files are marked as `is_unordered`, and
    the audit is incomplete.
    """
    if order == "lines":
        logs = _sort_numbered_files(logs)
    parts = _list_continued_parts(logs, reading, order)
    paths = {str(log.place) for log in logs}
    parts = list(map(_drop_times_of_day, parts))
    ordered = list(logs)
    currents = _find_current_files(logs)
    # The files with dates form one group, and those without one for each log. Each is sorted within its own places.
    for group in filter(None, [[part for part in parts if part.times], *_group_undated(parts)]):
        by_age, unordered = _sort_by_age(group, paths)
        for displaced, part in zip(group, by_age, strict=True):
            ordered[displaced.log.number] = replace(
                part.log,
                number=displaced.log.number,
                current_file=currents.get(part.log.number),
                is_unordered=part.log.number in unordered,
            )
    is_sequence = "sequence" in reading.fields
    names = [reading.name(log.path) for log in ordered if log.is_unordered]
    if names:
        reading.doubts.append(
            f"no dates show whether {names[0]} is older than {names[1]}; name the files from the oldest to the newest, "
            f"with --order lines{'' if is_sequence else ' and --together NAME'}"
        )
    if is_sequence:
        return ordered
    # Each unordered file becomes an execution, so that no finding rests on a guess.
    return [replace(log, default=escape_name(str(log.place))) if log.is_unordered else log for log in ordered]


def _sort_numbered_files(logs: Sequence[Log]) -> list[Log]:
    """Undo the alphabetical order page1, page10, page2 of a folder or a shell's pattern."""
    series = defaultdict(list)
    for log in logs:
        if not log.table and log.format not in (SPANS, TRACE):
            series[tuple(_split_numbers(str(log.place))[::2])].append(log)
    ordered = list(logs)
    for files in series.values():
        by_number = sorted(files, key=lambda log: _split_numbers(str(log.place)))
        # `app.log.10 app.log.9` is alphabetical too, but a user who names these means it.
        is_meant = files == by_number[::-1] or not is_shells_order(files)
        if all(log.inside for log in files) or not (is_meant or any(log.inside for log in files)):
            for displaced, log in zip(files, by_number, strict=True):
                ordered[displaced.number] = replace(log, number=displaced.number)
    return ordered


def _sort_by_age(files: list[_Part], paths: Container[str]) -> tuple[list[_Part], set[int]]:
    """Sort files that all have dates, or none. Also return the numbers of those whose order is a mere guess."""
    if not files[0].times and _is_users_order(files):
        return files, set()
    directions = {part.direction for part in files if part.times}
    is_newest_first = FALLING in directions and RISING not in directions
    by_age = sorted(files, key=lambda part: (part.times, _rank_name(part, paths)), reverse=is_newest_first)
    return by_age, _find_unordered(files)


def _remove_marks(log: Log, marks: re.Pattern[str]) -> str:
    return str(log.place).removesuffix(log.path.name) + marks.sub("", log.path.name)


def _find_current_files(logs: Sequence[Log]) -> dict[int, str]:
    """Return, by its number, the current file of each log that is surely rotated and has that file among `logs`."""
    currents = {log.number: _remove_marks(log, _CERTAIN_MARKS) for log in logs}
    paths, files = {str(log.place) for log in logs}, Counter(currents.values())
    return {number: path for number, path in currents.items() if path in paths and files[path] > 1}


def _group_undated(parts: Sequence[_Part]) -> list[list[_Part]]:
    """Of the files without dates, return those of each rotated log, and all others as one more group."""
    undated = [part for part in parts if not part.times]
    files, groups = Counter(part.current for part in undated), defaultdict(list)
    for part in undated:
        groups[part.current if files[part.current] > 1 else None].append(part)
    return list(groups.values())


def _is_users_order(files: Sequence[_Part]) -> bool:
    """Return whether the user has named these files in an order that no shell gives, and that can be their age."""
    if len({part.current for part in files}) == 1 and any(str(part.log.place) == part.current for part in files[:-1]):
        return False  # the current file is the newest
    return not is_shells_order([part.log for part in files])


def is_shells_order(logs: Sequence[Log]) -> bool:
    """Return whether the named logs are in alphabetical order, which need not be the user's choice."""
    paths = [str(log.place) for log in logs if not log.inside]
    collated = [re.sub(r"[\W_]", "", path).lower() for path in paths]  # most locales ignore case and punctuation
    return paths == sorted(paths) or collated == sorted(collated)


def has_only_time_of_day(log: Log, earliest: float) -> bool:
    """Return whether the times of a log lack a date, given the earliest one."""
    layout = log.form.layout
    examples = (to_string(layout.examples[name]) for name in layout.sampled_fields("time"))
    return earliest < SECONDS_PER_DAY and not any(re.fullmatch(r"[-+\d.e]+", example) for example in examples)


def _drop_times_of_day(part: _Part) -> _Part:
    is_undated = part.times and has_only_time_of_day(part.log, part.times[0])
    return replace(part, times=(), is_undated=True) if is_undated else part


def name_series(log: Log) -> str:
    """Return the path of a log or its table without dates and the marks of rotation, which its other periods share."""
    return DATE_IN_PATH.sub("", log.table or _remove_marks(log, _CERTAIN_MARKS))


def differ_in_words(logs: Sequence[Log]) -> bool:
    """Return whether the paths differ in more than numbers and rotation, so that only the alphabet sorts them."""
    return len({re.sub(r"\d", "", name_series(log)) for log in logs}) > 1


def _has_index(log: Log, separators: str = ".") -> bool:
    """Return whether a file's name has no date, and its last mark is an index after one of the `separators`."""
    marks = _ROTATION_MARKS.findall(re.sub(COMPRESSED, "", log.path.name))
    is_dated = DATE_IN_NAME.search(log.path.name)
    return any(_INDEX.fullmatch(mark) and mark[0] in separators for mark in marks[-1:]) and not is_dated


def _list_continued_parts(logs: Sequence[Log], reading: ReadOptions, order: str | None) -> list[_Part]:
    """Return the files that may be moved, and that share a process with another one."""
    logs = [log for log in logs if not log.table]  # see `row_order`
    if len(logs) < 2 or (reading.separate and "sequence" in reading.fields):
        return []
    certain = _find_current_files(logs)
    currents = [certain.get(log.number) or _remove_marks(log, _ROTATION_MARKS) for log in logs]
    paths = {str(log.place) for log in logs}
    rotations = Counter(currents)
    may_move = reading.together or is_shells_order(logs)
    parts = []
    for log, current in zip(logs, currents, strict=True):
        layout = log.form.layout
        is_rotated = rotations[current] > 1
        if log.format in (SPANS, TRACE) or log.form.clock_layout or layout.sampled_fields("clock"):
            continue  # their events have an order of their own
        if order == "lines" and not (log.inside and is_rotated and (current in paths or _has_index(log))):
            continue  # the user vouches for the order of the names
        if layout.has_sequence and not (log.inside or is_rotated or may_move):
            continue  # findings between files are undecided, so the user's order does no harm
        if reading.together or layout.has_sequence or layout.sampled_fields("execution"):
            parts.append(_summarise(log, current, reading, execution=""))
        elif log.number in certain:  # `read_stats` may join these into one execution
            parts.append(_summarise(log, current, reading, execution=current))
    file_counts = Counter(process for part in parts for process in part.processes)
    shared = {process for process, count in file_counts.items() if count > 1}
    return [part for part in parts if not shared.isdisjoint(part.processes)]


def _summarise(log: Log, current: str, reading: ReadOptions, execution: str) -> _Part:
    """Read the first events of a file. `execution` is that of the events which name none."""
    with suppress(EnvironmentProblem):  # the audit reports it when it reads the file
        events = read_first_events(replace(log, default=execution), reading)
        events = events.filter(events["kind"].to_numpy() >= OTHER).sort_by("line")
        processes = frozenset(zip(events["execution"].to_pylist(), events["process"].to_pylist(), strict=True))
        times, layout = events["time"].drop_null().to_pylist(), log.form.layout
        # Sorting a consumer's files by the times of the producer would hide that it went back.
        is_producers = any(is_record_timestamp(name, layout.examples) for name in layout.sampled_fields("time"))
        if not times or (layout.has_sequence and is_producers and "time" not in reading.fields):
            return _Part(log, current, processes)
        return _Part(log, current, processes, (min(times), max(times)), int(np.sign(np.sign(np.diff(times)).sum())))
    return _Part(log, current, frozenset())


def read_first_events(log: Log, reading: ReadOptions) -> pa.Table:
    """Return the `EVENTS` of a log's first lines. Raises EnvironmentProblem or OSError."""
    if log.format == PARQUET:
        records = parquet_logs.unwrap_rows(parquet_logs.read_first_records(log.path, SAMPLE_LINES), reading.words)
        return build_events_table(enumerate(records), log.form.layout, log.number, log.default)
    if log.format == JSON or log.form.parser:  # these can only be read whole
        return read_log(log, reading)[:SAMPLE_LINES]
    lines = encodings.read_lines(log.path, log.encoding)
    entries = log.form.read_entries(islice(lines, SAMPLE_LINES), log.default)
    return build_events_table(entries, log.form.layout, log.number, log.default)


def _rank_name(part: _Part, paths: Container[str]) -> tuple[object, ...]:
    """Return the key that sorts the oldest file first, as far as its name tells.

    A higher index is older, as with logrotate, if the log's current file is among the `paths` that are audited.
    """
    sign = -1 if _has_index(part.log) and part.current in paths else 1
    numbers = [sign * int(digits) for digits in re.findall("[0-9]+", part.log.path.name.removesuffix(".bz2"))]
    return _split_numbers(part.current), str(part.log.place) == part.current, numbers


def _split_numbers(path: str) -> list[str | int]:
    """Return a key by which 9 sorts before 10."""
    return [int(text) if index % 2 else text for index, text in enumerate(re.split("([0-9]+)", path))]


def _find_unordered(parts: Sequence[_Part]) -> set[int]:
    """Return the numbers of all files of each log in which two files differ only by their index."""
    tied = defaultdict(list)
    for part in parts:
        # The pages of an export, `a-1.json` and so on, count forwards. Times of day show a logger, which may not.
        if _has_index(part.log, "-._" if part.is_undated else "."):
            tied[part.current, part.times].append(part)
    doubtful = set()
    for (current, _), files in tied.items():
        # The order of two files matters only if some process has written to both.
        if any(first.processes & second.processes for first, second in combinations(files, 2)):
            doubtful.add(current)
    return {part.log.number for part in parts if part.current in doubtful}
