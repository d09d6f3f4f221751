"""Finds the source of the replica class that a trace names, without its runner, to export the trace as a test.

A trace may come from anyone, so the export runs the code that it names only if the user has run that code before. An
empty file in the user's cache says so.
"""

import hashlib
import re
import shutil
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from importlib.util import decode_source
from pathlib import Path
from typing import NamedTuple

from precede.checker.programs.model import Program
from precede.checker.support.errors import UsageError
from precede.checker.support.portable import user_cache
from .scripts import WRAPPERS, build_wrapper
from .source import CLASS_MODEL, is_javascript, split_class_name

MAX_SOURCE_BYTES = 1_000_000
_RUNNER = re.compile(r"^(?://|#) The runner: serves a replica class.*?(?=^serve\(\w+\)\s*\Z|\Z)", re.M | re.DOTALL)
"""The runner in a wrapper: from its first comment to the final call of `serve`, or to the end."""
_LAUNCHED = re.compile(r'^SOURCE = r"""\n(.*)^"""$', re.MULTILINE | re.DOTALL)
"""The JavaScript inside a Python script that only starts Node with it."""


class ClassSource(NamedTuple):
    """The `text` that defines a replica class, without precede's runner. `name` is empty if the file has only one.

    It `is_wrapper` if it came from `precede node`; then `arguments` are those of its command.
    """

    path: Path
    text: str
    name: str
    is_javascript: bool
    is_wrapper: bool
    arguments: tuple[str, ...] = ()
    interpreter: str | None = None  # the path of the one that the checked command names

    @property
    def is_shipped(self) -> bool:
        """Whether this is the wrapper of a library, and the user has not changed it."""
        return self.is_wrapper and self.text.strip() in _list_shipped_texts()


@cache
def _list_shipped_texts() -> frozenset[str]:
    libraries = (name for name in WRAPPERS if not name.endswith("-replica"))  # the others are examples to change
    return frozenset(_RUNNER.sub("", build_wrapper(name)).strip() for name in libraries)


def find_class_source(kind: str, title: str, spec: str | None = None) -> ClassSource | None:
    """Return the class `spec`, or else that of the trace with this model (`kind`) and `title`.

    Returns None if the trace's file is missing, or is a program without precede's runner. Raises UsageError if `spec`
    cannot be read.
    """
    if spec is not None or kind == CLASS_MODEL:
        path, name = split_class_name(spec or title)
        source = _read_source(Path(path), name)
        if source is None and spec is not None:
            raise UsageError(f"--model {spec}: there is no such file of Python or JavaScript; give FILE:CLASS")
        return source
    words = Program(title).words
    for position, word in enumerate(words):
        if (source := _read_source(Path(word), "")) and source.is_wrapper:
            interpreter = _find_interpreter(words[:position], source)
            return source._replace(arguments=tuple(words[position + 1 :]), interpreter=interpreter)
    return None


def _find_interpreter(words: Sequence[str], source: ClassSource) -> str | None:
    """Return the interpreter among the words before a file. Links stay, since they select a virtual environment."""
    name = r"node(?:js)?" if source.is_javascript else r"(?:python|pypy)[\d.]*t?"
    paths = (shutil.which(word) for word in words if re.fullmatch(name, Path(word).name))
    return next((str(Path(path).absolute()) for path in paths if path), None)


def _read_source(path: Path, name: str) -> ClassSource | None:
    try:
        is_code = path.suffix.lower() == ".py" or is_javascript(str(path))
        if not is_code or not path.is_file() or path.stat().st_size > MAX_SOURCE_BYTES:
            return None
        text = path.read_text("utf-8-sig") if is_javascript(str(path)) else decode_source(path.read_bytes())
    except OSError, SyntaxError, ValueError:
        return None
    launched = _LAUNCHED.search(text) if "os.execvp" in text else None
    text, runners = _RUNNER.subn("", launched[1] if launched else text)
    return ClassSource(path, text, name, bool(launched) or is_javascript(str(path)), runners > 0)


def _locate_mark(kind: str, title: str, with_interpreter: bool) -> Path | None:
    """Return the file whose existence says that this replica, with its present source, has been checked here."""
    folder, source = user_cache(), find_class_source(kind, title)
    identity = [str(source.path.resolve()), source.text] if source else [str(Path.cwd()), title]
    identity += [str(source.interpreter)] if source and with_interpreter else []
    return folder and folder / "checked" / hashlib.sha256(ascii(tuple(identity)).encode()).hexdigest()


def remember_checked(kind: str, title: str) -> None:
    """Note in the user's cache that this replica has been run at the user's own request."""
    with suppress(OSError, UsageError):
        for mark in filter(None, [_locate_mark(kind, title, False), _locate_mark(kind, title, True)]):
            mark.parent.mkdir(parents=True, exist_ok=True)
            mark.touch()


def was_checked_here(kind: str, title: str, with_interpreter: bool = False) -> bool:
    """Return whether `remember_checked` has been called for this replica, and its source is unchanged."""
    mark = _locate_mark(kind, title, with_interpreter)
    return mark is not None and mark.exists()
