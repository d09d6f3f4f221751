"""A file cache of task results (--keep), so that a later command resumes an interrupted one and repeats no task.

An entry is valid only for the same task, sources and libraries, and only if this user wrote it on this machine: each is
signed with a secret from the user's cache folder. All other entries are ignored.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import os
import platform
import secrets
from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path
from typing import TYPE_CHECKING

from precede import checker, models, proofs, tla

from ..errors import EnvironmentProblem, UsageError
from ..files import probe, read_bytes
from ..portable import user_cache
from ..version import VERSION
from .outcomes import Ran, as_text, ran_of
from .tools import Task, Tools

if TYPE_CHECKING:
    from ..trace import Trace

HEAD = '{"format": "precede-kept-runs", "version": 1}'
LARGEST_FILE = 2**28
LIBRARIES = ("numpy", "numba", "z3-solver", "pyspark")
SECRET_BYTES = 32


class Kept:
    """The task results in one append-only file, which is created if necessary.

    Raises UsageError if the file holds something else, and EnvironmentProblem if it cannot be read or written.
    """

    def __init__(self, path: Path) -> None:
        probe(path, "--keep")
        lines = read_bytes(path, "file of kept runs", LARGEST_FILE).split(b"\n") if path.exists() else []
        if any(lines) and lines[0] != HEAD.encode():
            raise UsageError(f"--keep {path}: this file holds something else; name a new one")
        self._path = path
        self._secret = _secret()
        self._sources = _digest_of_sources()
        self._found: dict[str, list[tuple[list[str], str]]] = {}
        for question, names, text in filter(None, map(self._opened, lines[1:])):
            self._found.setdefault(question, []).append((names, text))
        if not any(lines):
            self._append(HEAD)
        elif lines[-1]:  # the last command was killed while writing
            self._append("")

    def ran(self, task: Task, names: Sequence[str], tools: Tools) -> Ran | None:
        """Return the cached result of a task if it covers all these property names; else None."""
        for asked, text in reversed(self._found.get(self._question(task, tools), ())):
            if set(names) <= set(asked):
                return ran_of(text, lambda name: trace_of(task, name, tools))
        return None

    def put(self, task: Task, names: Sequence[str], tools: Tools, ran: Ran) -> None:
        """Append the result of a task to the file immediately."""
        text = json.dumps([self._question(task, tools), list(names), as_text(ran)])
        self._append(json.dumps([text, self._signature(text)]))

    def _question(self, task: Task, tools: Tools) -> str:
        text = repr((self._sources, task.key, tools.seeds))
        return hashlib.sha256(text.encode()).hexdigest()

    def _opened(self, line: bytes) -> tuple[str, list[str], str] | None:
        """Parse a line into (key, names, serialised result). Return None unless its signature is valid."""
        try:
            text, signature = json.loads(line)
            if not hmac.compare_digest(self._signature(text), signature):
                return None
            question, names, ran = json.loads(text)
            return question, names, ran
        except (ValueError, TypeError, AttributeError, RecursionError):
            return None

    def _signature(self, text: str) -> str:
        return hmac.new(self._secret, text.encode(), "sha256").hexdigest()

    def _append(self, line: str) -> None:
        try:
            with self._path.open("a", encoding="utf-8") as file:
                file.write(line + "\n")
        except OSError as error:
            raise EnvironmentProblem(f"--keep {self._path}: cannot be written: {error.strerror}") from None


def trace_of(task: Task, name: str, tools: Tools) -> Trace:
    """Run a task again to get the trace of one violation."""
    trace = task.run((name,), tools).outcomes[name].trace
    assert trace is not None, f"{task.key}: {name} is no longer refuted"
    return trace()


def _digest_of_sources() -> str:
    """Return a digest of everything that results depend on: precede's files, Python and the libraries."""
    total = hashlib.sha256(repr((VERSION, platform.python_version(), *map(version, LIBRARIES))).encode())
    for room in (models, checker, proofs, tla):
        root = Path(next(iter(room.__path__)))
        for path in sorted(root.rglob("*")):
            if path.is_file() and "__pycache__" not in path.parts:
                total.update(f"{path.relative_to(root)}\0{path.stat().st_size}\0".encode() + path.read_bytes())
    return total.hexdigest()


def _secret() -> bytes:
    """Return the user's signing secret, creating it on first use."""
    folder = user_cache()
    if folder is None:
        raise EnvironmentProblem("--keep needs a folder for its key: set HOME or XDG_CACHE_HOME")
    path = folder / "secret"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        try:
            with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
                file.write(secrets.token_bytes(SECRET_BYTES))
        except FileExistsError:
            pass
        secret = path.read_bytes()
    except OSError as error:
        raise EnvironmentProblem(f"--keep signs what it keeps, and {path} cannot be used: {error.strerror}") from None
    if len(secret) != SECRET_BYTES:
        raise EnvironmentProblem(f"--keep signs what it keeps, and {path} is damaged; remove it")
    return secret
