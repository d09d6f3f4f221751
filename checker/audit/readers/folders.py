"""List the files of folders as Spark does, and tell the part files of a table from separate logs.

A *part file* holds some rows of a table. It is named as the writers of tables name theirs, such as `part-00000.csv`, or
lies in a folder `name=value`, which gives all its rows that field. The same rules apply to the files that the user has
named, since a shell's pattern may have done that.
"""

import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

from precede.checker.spark.remote_files import LogPath, RemoteFolder, to_pure_path
from precede.checker.support.errors import EnvironmentProblem
from ..tables import list_some
from .detection import ReadOptions, escape_name
from .rotated_copies import find_twins
from .transaction_logs import require_live_files

SIDECAR = re.compile(r"\..*\.(crc|sw[a-p])|\.#.*|\.DS_Store|_(common_)?metadata|_SUCCESS", re.DOTALL)
"""Matches the names of files that Hadoop, macOS and editors keep beside the real ones."""
DOCKER_METADATA = re.compile(r"[0-9a-f]{64}/(?:(?:config\.v2|hostconfig)\.json|hostname|hosts|resolv\.conf.*)")
"""Matches the folder and the name of the files that Docker keeps beside the log of a container."""
APPLE_DOUBLE = b"\0\5\x16\7"
"""The first bytes of the files "._NAME", in which macOS keeps metadata."""
UNFINISHED_SUFFIX = "._COPYING_"
PART_NAME = re.compile(
    r"part-([mr]-)?\d{5}(?!\d)|part-[0-9a-f]{8}-[0-9a-f]{4}-|0\d{5}_\d+(_copy_\d+)?(\.|$)"
    r"|(part[-.]|data_|[0-9a-f]{32}-)\d+\.(.*\.)?parquet|part-0\.csv"
)
"""Matches the start of the names that Spark and Hadoop, Flink, Hive, Arrow, Dask and DuckDB give to part files.
One match makes parts of the files beside it. People write `part-1.csv` too, but only Arrow begins at 0."""
TEXT_SUFFIXES = {".log", ".txt", ".out", ".md"}
"""A folder `name=value` alone does not make such a file a part file, so it shares no field layout with the others."""
NULL_VALUE = "__HIVE_DEFAULT_PARTITION__"


class TablePart(NamedTuple):
    """The folder of a part file's `table`, and the `fields` of the folders between the two."""

    table: str
    fields: Mapping[str, str | None]


class FoundFile(NamedTuple):
    """A file to read. `is_inside`: it was found in a folder, and not named by the user."""

    path: LogPath
    is_inside: bool
    part: TablePart | None = None


def is_hidden(name: str) -> bool:
    """Return whether Spark's readers leave out a file or folder of this name."""
    return name.startswith(".") or (name.startswith("_") and "=" not in name) or name.endswith(UNFINISHED_SUFFIX)


def list_files(paths: Sequence[LogPath | RemoteFolder], reading: ReadOptions) -> list[FoundFile]:
    """Return the files to read, each once. Raises EnvironmentProblem."""
    below: dict[LogPath, Sequence[str]] = {}  # the names that lead from a given folder to each file
    local_paths = [path for path in paths if isinstance(path, Path)]
    for path in paths:
        found: dict[LogPath, Sequence[str]]
        if isinstance(path, RemoteFolder):
            found = {file: str(file).removeprefix(path.url).strip("/").split("/") for file in path.files}
        elif isinstance(path, Path) and path.is_dir():
            found = {file: file.parts[len(path.parts) :] for file in sorted(_walk(path, local_paths, reading))}
        else:
            if len(paths) == 1 or not _is_sidecar(path):
                below[path] = ()
            continue
        found = {file: names for file, names in found.items() if not _is_sidecar(file)}
        if not found and not is_hidden(str(path).rpartition("/")[2]):
            raise EnvironmentProblem(f"{path}: a folder without logs")
        for file, names in found.items():
            below[file] = min(names, below.get(file, names), key=len)
    for twin in find_twins(list(below), reading.encoding):
        del below[twin]
    places = {file: find_table(file) for file in below}
    parts = _list_parts(below, places)
    files = _drop_hidden(below, {places[file].table for file in parts}, reading)
    tables = {file: places[file].table for file in files if PART_NAME.match(file.name) or ".parquet" in file.name}
    require_live_files([file for file in below if below[file]], files, tables, reading)
    if not files:
        raise EnvironmentProblem(f"{paths[0]}: a folder without logs")
    kinds = {(places[file].table, to_pure_path(file).suffix) for file in parts}

    def describe(file: LogPath) -> FoundFile:
        place, is_inside = places[file], bool(below[file])
        is_part = (place.table, to_pure_path(file).suffix) in kinds
        is_part &= is_inside or (file.is_file() and bool(files[1:] or place.fields))
        return FoundFile(file, is_inside, place if is_part else None)

    return list(map(describe, files))


def _drop_hidden(below: Mapping[LogPath, Sequence[str]], tables: set[str], reading: ReadOptions) -> list[LogPath]:
    """Return the files that count, and note the others. Outside a table, a log may be called `__main__.log`."""
    paths = {file: to_pure_path(file) for file in below}
    # A stream of Spark may keep its checkpoint, a folder of any name, inside the table that it writes.
    checkpoints = {path.parent for path in paths.values() if path.name == "metadata"}
    checkpoints &= {path.parent.parent for path in paths.values() if path.parent.name == "offsets"}
    files, hidden = [], {}
    for file, names in below.items():
        causes = [*filter(is_hidden, names[:-1]), *(name for name in names if name.endswith(UNFINISHED_SUFFIX))]
        causes += [folder.name for folder in checkpoints if paths[file].is_relative_to(folder)]
        route = _split_path(file)
        for depth, name in enumerate(route):
            if is_hidden(name) and name != ".." and _split_fields(route[:depth]).table in tables:
                causes.append(name)
        if causes:
            hidden[file] = causes[0]
        else:
            files.append(file)
    # Outside a table, a folder such as `_old` is a person's, and may have more of the same logs.
    suffixes = {suffix for file in files for suffix in paths[file].suffixes}
    for name in dict.fromkeys(name for file, name in hidden.items() if suffixes.intersection(paths[file].suffixes)):
        if name.startswith("_") and not tables:
            reading.doubts.append(f"left out: {escape_name(name)}: a hidden folder; name it too if it has logs")
    if hidden:
        examples = list_some([escape_name(name) for name in dict.fromkeys(hidden.values())], 3)
        reading.notes.append(f"left out as hidden or temporary, as in Spark: {examples}")
    return files


def _list_parts(below: Mapping[LogPath, Sequence[str]], places: Mapping[LogPath, TablePart]) -> list[LogPath]:
    """Return the files that are named as parts. One folder `name=value` that the user has named makes no table."""
    with_fields = {(place.table, *place.fields.items()) for place in places.values() if place.fields}
    folders = Counter(table for table, *_ in with_fields)
    parts = []
    for file, names in below.items():
        has_field = places[file].fields and (len(names) > 1 or folders[places[file].table] > 1)
        is_rows = TEXT_SUFFIXES.isdisjoint(to_pure_path(file).suffixes) and not is_hidden(file.name)
        if PART_NAME.match(file.name) or (has_field and is_rows):
            parts.append(file)
    return parts


def _split_path(file: LogPath) -> list[str]:
    return (file.as_posix() if isinstance(file, Path) else str(file)).split("/")


def find_table(file: LogPath) -> TablePart:
    """Return where a file belongs if it is a part file. Values stay strings, so that 007 and 7 are two keys."""
    return _split_fields(_split_path(file)[:-1])


def _split_fields(folders: list[str]) -> TablePart:
    fields: dict[str, str | None] = {}
    while folders and "=" in folders[-1]:
        name, _, value = map(unquote, escape_name(folders.pop()).partition("="))
        fields.setdefault(name, None if value == NULL_VALUE else value)
    return TablePart(escape_name("/".join(folders) or "."), fields)


def _walk(folder: Path, given: Iterable[Path], reading: ReadOptions) -> Iterator[Path]:
    """Yield the files of a folder, but no empty logs. Record a reason for each folder in it that is not entered."""

    def skip(path: Path, why: str) -> None:
        if not any(map(is_hidden, path.relative_to(folder).parts)):
            reading.doubts.append(f"left out: {reading.name(path)}: {why}")

    tree = os.walk(folder, onerror=lambda error: skip(Path(error.filename), f"cannot be read: {error.strerror}"))
    for parent, folders, names in tree:
        for link in filter(Path.is_symlink, (Path(parent, name) for name in sorted(folders))):
            if not any(link.resolve().is_relative_to(path.resolve()) for path in given):
                skip(link, "a link to another folder; name it too if it has logs")
        for path in (Path(parent, name) for name in names):
            is_broken_link = not os.path.exists(path)
            if is_broken_link or (path.is_file() and (PART_NAME.match(path.name) or path.stat().st_size)):
                yield path


def _is_sidecar(path: LogPath) -> bool:
    """Return whether a file is metadata that Hadoop, Docker, macOS or an editor keeps beside other files."""
    if SIDECAR.fullmatch(path.name) or DOCKER_METADATA.fullmatch("/".join(_split_path(path)[-2:])):
        return True
    if path.name.startswith("._"):
        with suppress(OSError), path.open("rb") as file:
            return file.read(4) == APPLE_DOUBLE
    return False
