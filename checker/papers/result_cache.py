"""A file cache of task results (--keep), so that a later command resumes an interrupted one and repeats no task.

An entry is valid only for the same task with the same dependencies (a hash of the sources and tools that it uses), and
only if this user wrote it on this machine: each is signed with a secret from the user's cache folder, so that a file
from elsewhere cannot supply a verdict. All other entries are ignored.

The file has a header line, and then one line of JSON per entry: [the entry as JSON text, its signature].
"""

import hashlib
import hmac
import json
import os
import secrets
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.trace import Trace
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import read_bytes
from precede.checker.support.output_kinds import KEPT_RUNS
from precede.checker.support.outputs import Output, require_outputs
from precede.checker.support.portable import user_cache
from .dependencies import hash_dependencies
from .tasks import Task, TaskContext, TaskResult, deserialize_result, serialize_result

HEADER = '{"format": "precede-kept-runs", "version": 1}'
MAX_FILE_BYTES = 2**28
SECRET_BYTES = 32


class _Entry(NamedTuple):
    """One line of the file: the hash of a task, the checked property names, the hash of what their outcomes depend on,
    and the serialised result."""

    key: str
    names: list[str]
    dependencies: str
    result: str


class ResultCache:
    """The task results in one append-only file, which is created if necessary.

    Raises UsageError if the file holds something else, and EnvironmentProblem if it cannot be read or written.
    """

    def __init__(self, path: Path) -> None:
        require_outputs([Output("--keep", path, KEPT_RUNS)])
        lines = read_bytes(path, "result cache", MAX_FILE_BYTES).split(b"\n") if path.exists() else []
        self._path = path
        self._secret = _load_secret()
        self._entries: dict[str, list[_Entry]] = {}  # by task key, the oldest first
        for entry in filter(None, map(self._parse_entry, lines[1:])):
            self._entries.setdefault(entry.key, []).append(entry)
        if not any(lines):
            self._append(HEADER)
        elif lines[-1]:  # the last command was killed while writing
            self._append("")

    def get(self, task: Task, names: Sequence[str], context: TaskContext) -> TaskResult | None:
        """Return the cached result of a task if it covers all these property names; else None."""
        for entry in reversed(self._entries.get(self._cache_key(task, context), ())):
            if set(names) <= set(entry.names) and entry.dependencies == hash_dependencies(task, entry.names):
                result = deserialize_result(entry.result, lambda name: recompute_trace(task, name, context))
                return replace(result, is_cached=True)
        return None

    def put(self, task: Task, names: Sequence[str], context: TaskContext, result: TaskResult) -> None:
        """Append the result of a task to the file immediately, unless its sources were edited while precede ran."""
        if dependencies := hash_dependencies(task, names):
            entry = _Entry(self._cache_key(task, context), list(names), dependencies, serialize_result(result))
            text = json.dumps(entry)
            self._append(json.dumps([text, self._sign(text)]))

    def _cache_key(self, task: Task, context: TaskContext) -> str:
        return hashlib.sha256(repr((task.key, context.seeds)).encode()).hexdigest()

    def _parse_entry(self, line: bytes) -> _Entry | None:
        """Parse a line. Return None unless it is an entry with a valid signature."""
        try:
            text, signature = json.loads(line)
            if not hmac.compare_digest(self._sign(text), signature):
                return None
            return _Entry(*json.loads(text))
        except ValueError, TypeError, AttributeError, RecursionError:
            return None

    def _sign(self, text: str) -> str:
        return hmac.new(self._secret, text.encode(), "sha256").hexdigest()

    def _append(self, line: str) -> None:
        try:
            with self._path.open("a", encoding="utf-8") as file:
                file.write(line + "\n")
        except OSError as error:
            raise EnvironmentProblem(f"--keep {self._path}: cannot be written: {error.strerror}") from None


def recompute_trace(task: Task, name: str, context: TaskContext) -> Trace:
    """Run a task again to get the trace of one violation."""
    trace = task.run((name,), context).outcomes[name].trace
    assert trace is not None, f"{task.key}: {name} is no longer refuted"
    return trace()


def _load_secret() -> bytes:
    """Return the user's signing secret, creating it on first use."""
    folder = user_cache()
    if folder is None:
        raise EnvironmentProblem("--keep needs a folder for its key: set HOME or XDG_CACHE_HOME")
    path = folder / "secret"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
        with suppress(FileExistsError), os.fdopen(os.open(path, flags, 0o600), "wb") as file:
            file.write(secrets.token_bytes(SECRET_BYTES))
        secret = path.read_bytes()
    except OSError as error:
        raise EnvironmentProblem(f"--keep: the signing key {path} cannot be used: {error.strerror}") from None
    if len(secret) != SECRET_BYTES:
        raise EnvironmentProblem(f"--keep: the signing key {path} is damaged; remove it")
    return secret
