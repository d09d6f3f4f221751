"""Undo what rotation does to a log: a file beside its compressed twin, and a line cut across two files."""

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import zip_longest
from pathlib import Path

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem
from . import encodings
from .container_lines import CUT_SHORT, PartJoiner

_CONTAINER_FILE = re.compile(r"(?P<current>.*\.log)(?:\.(?P<date>\d{8}-\d{6})|\.(?P<index>\d{1,4}))?(?:\.gz)?")
"""Matches kubelet's names, such as `0.log.20260304-100003.gz`, and Docker's, for which a higher index is older."""
LAST_LINES = 100
"""The lines at the end of a file among which the unfinished parts of its two streams are sought."""


def find_twins(files: Sequence[LogPath], encoding: str) -> set[LogPath]:
    """Return the compressed files whose text is also there uncompressed, as it is for a moment during rotation."""
    by_name, twins = {str(file): file for file in files}, set()
    for name, file in by_name.items():
        if name.endswith(encodings.COMPRESSION_SUFFIXES) and (plain := by_name.get(name.rpartition(".")[0])):
            with suppress(EnvironmentProblem, OSError):  # the audit reports it when it reads the file
                texts = (encodings.read_chunks(one, encoding) for one in (file, plain))
                if all(one == other for one, other in zip_longest(*texts)):
                    twins.add(file)
    return twins


def join_cut_lines(files: Sequence[LogPath], encoding: str) -> Iterator[tuple[LogPath, str]]:
    """Yield each file of a container that shares a line with another, and its text with that line in the later one."""
    series: dict[str, dict[tuple[bool, str, int], LogPath]] = defaultdict(dict)
    for file in files:
        if (name := _CONTAINER_FILE.fullmatch(str(file))) and (not isinstance(file, Path) or file.is_file()):
            age = not (name["date"] or name["index"]), name["date"] or "", -int(name["index"] or 0)
            series[name["current"]][age] = file
    for by_age in series.values():
        with suppress(EnvironmentProblem, OSError):
            yield from list(_join_series([by_age[age] for age in sorted(by_age)], encoding))


def _join_series(files: Sequence[LogPath], encoding: str) -> Iterator[tuple[LogPath, str]]:
    joiner = PartJoiner(encodings.MAX_LINE_LENGTH, encodings.TOO_LONG)
    for file in files:
        is_last = file is files[-1]
        if joiner.list_unfinished() or (not is_last and _ends_within_a_line(file, encoding)):
            text = joiner.join(1, encodings.read_whole_text(file, encoding).removesuffix("\n"))
            yield file, f"{text}\n{CUT_SHORT if is_last and joiner.list_unfinished() else ''}"


def _ends_within_a_line(file: LogPath, encoding: str) -> bool:
    if not encodings.is_container_log(file, encoding):
        return False
    last_lines = "".join(deque(encodings.read_chunks(file, encoding), 2)).rsplit("\n", LAST_LINES)[-LAST_LINES:]
    joiner = PartJoiner(encodings.MAX_LINE_LENGTH, encodings.TOO_LONG)
    joiner.join(1, "\n".join(last_lines))
    return bool(joiner.list_unfinished())
