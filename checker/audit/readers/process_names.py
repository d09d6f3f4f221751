"""Name the process of a file after its path, for logs in which no field names it.

The *path names* of a file are its own name up to the first dot, and then the names of its folders upwards, without the
folders that all files share.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import takewhile
from pathlib import Path, PurePath

from precede.checker.spark.remote_files import LogPath, to_pure_path
from precede.checker.support.errors import UsageError
from ..tables import list_some
from .encodings import COMPRESSION_SUFFIXES

DATE_IN_NAME = re.compile(r"[-._]20\d\d[-_]?[01]\d[-_]?[0-3]\d(?:[-_T]?\d+)*")
COMPRESSED = rf"(?:{'|'.join(map(re.escape, COMPRESSION_SUFFIXES))})$"
_ROTATION_INDEX = re.compile(r"(?<=\.log)\.\d+$")
"""Matches the index of `app.log.2`. Elsewhere, as in `worker.out.2`, the number may name a process."""
_KUBERNETES_LOG = re.compile(
    r"(?:^|/)(?:([^/_]+_[^/_]+_[0-9a-f-]{4,}/[^/]+)/\d+|([^/_]+_[^/_]+_[^/_]+)-[0-9a-f]{64})\.log[^/]*$"
)
"""Matches NAMESPACE_POD_UID/CONTAINER/RESTART.log and POD_NAMESPACE_CONTAINER-ID.log, with the container as a group."""


class ProcessNames:
    """Names the processes of a set of files. A user may state the `naming`: "path", "path N" or "word WORD...".

    `stated` has the process for some patterns of files, which match the end of a path. Raises UsageError for a file
    with two processes.
    """

    def __init__(self, files: Sequence[LogPath], naming: str | None, stated: Mapping[str, str] | None = None) -> None:
        self._stated = _match_files(stated or {}, files)
        self._kind, *self._arguments = (naming or "guess").split()
        paths = {file: to_pure_path(file) for file in files}
        self._endings = Counter(ending for path in paths.values() for ending in _list_endings(path))
        levels = zip(*(path.parts[:-1] for path in paths.values()), strict=False)
        shared = len(list(takewhile(lambda names: len(set(names)) == 1, levels)))
        self._path_names = {
            file: (_strip_name(path.name), *reversed(path.parts[shared:-1])) for file, path in paths.items()
        }
        self._depth = max(map(len, self._path_names.values()))
        if self._kind == "word":
            _require_words(self._arguments, files)

    def list_candidates(self, file: LogPath) -> tuple[str, ...]:
        """Return the path names of a file whose process is a guess; none if the user has stated it."""
        return () if self.is_stated(file) else self._path_names[file]

    def is_stated(self, file: LogPath) -> bool:
        """Return whether the user has said, in any way, how the process of a file is named."""
        return file in self._stated or self._kind == "path" or self._has_stated_word(file)

    def _has_stated_word(self, file: LogPath) -> bool:
        return self._kind == "word" and name_by_first_word(file) in self._arguments

    def name(self, file: LogPath, table: str | None) -> str:
        """Return the process of a file. `table` is the folder of its table, if it is a part file."""
        if file in self._stated:
            return self._stated[file]
        names = self._path_names[file]
        if self._kind == "path" and self._arguments:
            number = int(self._arguments[0])
            if number > self._depth:  # it is a folder that all files share
                return Path(to_pure_path(file)).absolute().parts[-number:][0]
            return names[:number][-1]
        if table:
            return table
        if self._has_stated_word(file):
            return name_by_first_word(file)
        return name_by_whole_path(file, names) if self._kind == "path" else self._guess(to_pure_path(file))

    def _guess(self, path: PurePath) -> str:
        """Name a process after its file, with as many folders as tell it from the others."""
        if container := _name_container(path):
            return container
        *folders, name = next((ending for ending in _list_endings(path) if self._endings[ending] == 1), path.parts)
        return "/".join([*folders, PurePath(_strip_rotation(name)).stem]) if folders else _strip_name(name)


def name_by_whole_path(file: LogPath, path_names: Sequence[str]) -> str:
    """Return a name that a file shares only with its rotated versions, and with the restarts of its container."""
    return _name_container(to_pure_path(file)) or "/".join([*reversed(path_names[1:]), _strip_rotation(file.name)])


def _name_container(path: PurePath) -> str | None:
    match = _KUBERNETES_LOG.search(path.as_posix())
    return match and (match[1] or match[2])


def _strip_rotation(name: str) -> str:
    return _ROTATION_INDEX.sub("", re.sub(COMPRESSED, "", DATE_IN_NAME.sub("", name)))


def _match_files(stated: Mapping[str, str], files: Sequence[LogPath]) -> dict[LogPath, str]:
    processes: dict[LogPath, str] = {}
    for pattern, process in stated.items():
        for file in (file for file in files if matches_file(file, pattern)):
            if processes.setdefault(file, process) != process:
                raise UsageError(f"--process gives {file} to both {processes[file]} and {process}")
    return processes


def matches_file(file: LogPath, pattern: str) -> bool:
    """Return whether a pattern of --process matches a file, or a folder in which it lies."""
    path = to_pure_path(file)
    if not PurePath(pattern).parts:
        return False
    return any(one.match(pattern) for one in (path, path.with_name(_strip_rotation(path.name) or "_"), *path.parents))


def name_by_first_word(file: LogPath) -> str:
    """Return the first word of a file's name, such as "mail" for `mail-old.log`, `mail2.log` and `01_mail.log`."""
    name = _strip_name(file.name)
    word = re.search(r"[^\W\d_]+", name) or re.search(r"\w+", name)
    return word[0] if word else "_"


def _require_words(words: Sequence[str], files: Sequence[LogPath]) -> None:
    """Raise UsageError unless each word is the first of some file's name."""
    known = sorted({*map(name_by_first_word, files)})
    for word in words:
        if word not in known:
            raise UsageError(f"no file's name begins with the word {word}; their first words are {list_some(known, 5)}")


def _strip_name(name: str) -> str:
    return DATE_IN_NAME.sub("", name).split(".")[0]  # the files of several days are one process


def _list_endings(path: PurePath) -> list[tuple[str, ...]]:
    """Return the name of a file alone, with its folder, with two folders, and so on."""
    return [path.parts[-length:] for length in range(1, len(path.parts) + 1)]
