"""How to start a replica: the user's own command, or a shipped runner with the user's class."""

import inspect
import pickle
import re
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from precede.checker.core.loading.user_code import format_exception
from precede.checker.core.trace import Trace
from precede.checker.core.trace.values import printable
from precede.checker.programs.model import DEFAULT_REPLY_TIMEOUT, Program
from precede.checker.support.errors import UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.pickling import pickle_with_code
from precede.checker.support.shell import format_command
from .scripts import FOLDER, assemble_script

PROGRAM_MODEL, CLASS_MODEL = "replica", "replica-class"
"""The model names that results and traces use for a replica program and a replica class."""

ReplicaClass = type | str | Path
"""A class, or "path/to/file:Class" in Python or JavaScript. The name is optional if the file has one such class."""


@dataclass(frozen=True)
class ReplicaSource:
    """The `program` that serves a replica. `name` is the user's command, or "path/to/file:Class"."""

    program: Program
    name: str
    model: str = PROGRAM_MODEL


def split_class_name(spec: str) -> tuple[str, str]:
    """Split "path/to/file:Class" into the path and the name, which may be empty."""
    match = re.fullmatch(r"(.*):([\w$]*)", spec, re.DOTALL)
    return (match[1], match[2]) if match else (spec, "")


def is_javascript(path: str) -> bool:
    """Return whether Node loads this file."""
    return Path(path).suffix.lower() in (".js", ".mjs", ".cjs", ".ts", ".mts")


def open_trace_source(trace: Trace, subject: str | Program | None) -> AbstractContextManager[ReplicaSource]:
    """Return a context that provides the replica which the user has named for a trace. Raises UsageError."""
    if subject is None:
        option = "--model FILE:CLASS" if trace.model == CLASS_MODEL else "--program COMMAND"
        name = printable(trace.title)[:200]
        raise UsageError(
            f"the trace is of the replica {name!r}; code is not run because a file names it: give {option}"
        )
    return open_source(subject)


@contextmanager
def open_source(replica: Program | ReplicaClass, answer_limit: float | None = None) -> Iterator[ReplicaSource]:
    """Yield the program that serves a replica. Raises UsageError.

    A class gets a process of its own, so that precede survives a crash of its library.
    """

    def source(name: str, *words: str | Path) -> ReplicaSource:
        command = format_command(*words)
        return ReplicaSource(Program(command, answer_limit=answer_limit or DEFAULT_REPLY_TIMEOUT), name, CLASS_MODEL)

    if isinstance(replica, Program):
        yield ReplicaSource(replica, replica.command)
        return
    if isinstance(replica, type):
        with temporary_folder() as folder:
            file = Path(folder, "replica.pickle")
            file.write_bytes(pickle.dumps(sys.path) + _pickle_class(replica))
            yield source(_locate_class(replica), sys.executable, FOLDER / "load_class.py", file, "")
        return
    if not isinstance(replica, str | Path):
        raise UsageError(f"replica: give the class itself, such as replica={type(replica).__name__}, not an instance")
    path, name = split_class_name(str(replica))
    if not Path(path).is_file():
        raise UsageError(f"--replica {replica}: there is no such file; give path/to/file.py:Class or path/to/file.js")
    if is_javascript(path):
        yield source(str(replica), "node", "-e", assemble_script("load_class.js"), "--", path, name)
    else:
        yield source(str(replica), sys.executable, FOLDER / "load_class.py", path, name)


def _pickle_class(replica: type) -> bytes:
    """Pickle a class with its code, since its module may be a script, a test or a notebook."""
    import cloudpickle

    module = sys.modules.get(replica.__module__)
    is_ours_to_register = module is not None and module.__name__ not in cloudpickle.list_registry_pickle_by_value()
    if is_ours_to_register:
        cloudpickle.register_pickle_by_value(module)
    try:
        return pickle_with_code(replica, cloudpickle.Pickler)
    except Exception as error:
        raise UsageError(
            f"replica={replica.__name__} uses a global value that cannot be copied to another process "
            f'({format_exception(error)}): give replica="path/to/file.py:{replica.__name__}"'
        ) from None
    finally:
        if is_ours_to_register:
            cloudpickle.unregister_pickle_by_value(module)


def _locate_class(replica: type) -> str:
    """Return "path/to/file.py:Class", relative to the current folder if possible; without a file, only the name."""
    try:
        path = Path(inspect.getfile(replica))
    except TypeError, OSError:
        return replica.__name__
    with suppress(ValueError):
        path = path.relative_to(Path.cwd())
    return f"{path}:{replica.__name__}" if replica.__qualname__ == replica.__name__ else replica.__name__
