"""Runs user code: executes each Python file once in a job, and reports its errors with file and line.

An exception in a model or a property must become one line for the user, while Ctrl-C must pass through.
"""

from __future__ import annotations

import os
import signal
import sys
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from importlib.machinery import ModuleSpec, SourceFileLoader
from itertools import count
from pathlib import Path
from types import CodeType, FrameType, ModuleType
from typing import Any, TypeVar

from precede.checker.support.errors import SpecificationError, Stop, UsageError
from precede.checker.support.hooks import before_first_file
from precede.models.user_imports import SCOPED_BUILTINS, ImportScope, find_scope, hide_scope_names
from .labels import ModuleLabels, instrument
from .prints import redirect_stdout_to_stderr, user_code_lock
from .shared_modules import OutdatedModule, must_share, warn_of_other_values


@dataclass(frozen=True)
class UserFile:
    """An executed user file: its source, its module, and its labels (statements instrumented to measure coverage)."""

    source: bytes
    module: ModuleType
    labels: ModuleLabels


_Files = dict[tuple[Path, bytes], UserFile]
"""Executed files, by path and source."""

_job_files: ContextVar[_Files | None] = ContextVar("job_files", default=None)
_model_files: dict[ImportScope, _Files] = {}
"""The file of each model and those of its properties. So a model and a property from one file share its classes."""


Function = TypeVar("Function", bound=Callable[..., Any])

_user_code_callers: set[CodeType] = set()
"""The code objects of the functions that are decorated with `calls_user_code`."""


@contextmanager
def load_files_once() -> Iterator[None]:
    """Enclose a job, in which a file is executed only once. Nothing is taken over from an earlier job."""
    token = _job_files.set({})
    try:
        yield
    finally:
        _job_files.reset(token)


def run_file(path: Path, companions: Sequence[object] = ()) -> UserFile:
    """Run a file as `python file.py` would. Raises UsageError (no such file) or SpecificationError (it fails).

    `companions` exchange values with its code: the model for the file of a property, and the functions that were given
    as properties for the file of a model.
    """
    try:
        source = path.read_bytes()
    except OSError as error:
        advice = f"did you mean {path}.py?" if os.path.isfile(f"{path}.py") else "give path/to/file.py:Name"
        raise UsageError(f"cannot read {str(path)!r}: {error.strerror}; {advice}") from None
    model_scope = next(filter(None, (find_scope(type(one).__module__) for one in companions)), None)
    with user_code_lock:
        known = _model_files.get(model_scope) if model_scope else _job_files.get()
        resolved = path.resolve()
        key = resolved, source
        # A module knows its source by the path as typed. After a change of folder, that may name another file.
        if known and key in known and Path(known[key].module.__file__ or "").resolve() == resolved:
            return known[key]
        scope = ImportScope(path, model_scope, adopts=partial(must_share, path, companions))
        file = _execute_file(path, scope)
        warn_of_other_values(scope)
        _model_files[scope] = {key: file}
        if known is not None:
            known[key] = file
        return file


def _execute_file(path: Path, scope: ImportScope) -> UserFile:
    """Compile a file with label coverage, and run it as a new module that imports within `scope`."""
    source = scope.read_source(path)
    try:
        code, labels = instrument(source.decode("utf-8-sig"), str(path))
    except UnicodeDecodeError as error:
        raise SpecificationError(f"{path} is not a Python file in UTF-8: byte {error.start} is wrong") from None
    except SyntaxError as error:
        raise SpecificationError(f"{path}, line {error.lineno}: {format_exception(error)}") from None
    except (ValueError, RecursionError, MemoryError) as error:
        raise SpecificationError(f"{path} is not a Python file: {format_exception(error)}") from None
    # The command line has left callbacks here, to run once before any user code.
    while before_first_file:
        before_first_file.pop()(path)
    try:
        with scope.running_file():
            module = execute_module(code, labels, f"{scope.name}_{path.stem}", str(path), None)
    except OutdatedModule:
        raise
    except BaseException as error:
        raise_if_stop(error)
        line = error_line(error, str(path))
        advice = "the file must run without errors"
        frames = traceback.extract_tb(error.__traceback__)
        own = [frame for frame in frames if Path(frame.filename).resolve() in scope.sources]
        if own and own[-1].filename != str(path):
            advice = f"it was raised in {own[-1].filename}, line {own[-1].lineno}"
        if "relative import" in str(error):
            advice = "a file is run by itself: write `import name` for a file beside it"
        raise SpecificationError(f"{path}, line {line}: {format_exception(error)}; {advice}") from None
    return UserFile(source, module, labels)


def execute_module(
    code: CodeType, labels: ModuleLabels, name: str, file: str | None, package: str | None
) -> ModuleType:
    """Run instrumented code as a new module called `name`, with a number appended if that name is taken.

    Earlier modules are never replaced, because pickle finds their classes by module name.
    """
    with redirect_stdout_to_stderr():
        names = (name if number == 1 else f"{name}_{number}" for number in count(1))
        module = ModuleType(next(free for free in names if free not in sys.modules))
        module.__file__ = file
        module.__package__ = package
        # Since Python 3.15, formatting a traceback warns of a module without a loader in its spec. The spec has no
        # location, because the module cannot be imported by this name.
        spec_name = module.__name__
        if package:  # a relative import warns unless the spec lies in the package, also for a copy of its __init__.py
            spec_name = f"{package}.{spec_name.rpartition('.')[2]}"
        module.__loader__ = SourceFileLoader(spec_name, file or "")
        module.__spec__ = ModuleSpec(spec_name, module.__loader__)
        module.__dict__.update(labels.namespace())
        if find_scope(name):
            module.__dict__["__builtins__"] = SCOPED_BUILTINS
        sys.modules[module.__name__] = module
        try:
            exec(code, module.__dict__)
        except BaseException:
            del sys.modules[module.__name__]
            raise
    return module


def calls_user_code(function: Function) -> Function:
    """Mark a function as an entry point into user code, so that `find_user_call_frame` finds its frames."""
    _user_code_callers.add(function.__code__)
    return function


def find_user_call_frame(frame: FrameType | None) -> FrameType | None:
    """Return the frame of the call into user code that encloses `frame`, or None. The frame identifies the call."""
    while frame is not None and frame.f_code not in _user_code_callers:
        frame = frame.f_back
    return frame


def raise_if_stop(error: BaseException) -> None:
    """Re-raise `error` if it is a request to stop, such as Ctrl-C, that arrived while user code ran.

    A plain KeyboardInterrupt counts only if Python's default SIGINT handler is active; else the user code raised it.
    """
    has_default_handler = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if isinstance(error, Stop) or (has_default_handler and isinstance(error, KeyboardInterrupt)):
        raise error


def format_names(names: Sequence[str], limit: int = 12) -> str:
    """Join the first `limit` names with commas, for a one-line error message."""
    return ", ".join(names[:limit]) + (f" and {len(names) - limit} more" if len(names) > limit else "") or "none"


def error_line(error: BaseException, filename: str) -> int | None:
    """Return the innermost line of `filename` in the traceback of `error`; None if the file does not occur."""
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.lineno for frame in reversed(frames) if frame.filename == filename), None)


def format_exception(error: BaseException) -> str:
    """Format the type and the message of an exception in one line."""
    text = " ".join(str(error.msg if isinstance(error, SyntaxError) else error).split())
    return f"{type(error).__name__}: {hide_scope_names(text)}" if text else type(error).__name__
