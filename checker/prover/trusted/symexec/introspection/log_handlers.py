"""Refuses a model whose own code would run inside `logging` or `print`: in a handler, filter, formatter or stream.

The evaluator does not execute such code, so it cannot show that the code changes nothing and raises nothing (see
`implicit_calls`). The handlers and streams of the standard library and of installed packages are trusted.
"""

from __future__ import annotations

import logging
import sys
import sysconfig
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from types import BuiltinMethodType, FunctionType, MethodType
from typing import Any

from ..errors import Unsupported

_ADVICE = "set that up in the application, and not in the file of the model"
_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_PARTS = ("handlers", "filters", "formatter", "_style", "stream", "target", "queue", "parent")
"""The attributes by which a logger or a handler refers to the objects that it calls."""


def require_plain_logger(logger: logging.Logger) -> None:
    """Raise Unsupported if a call such as `logger.debug(...)` may run code of the user."""
    shared = (logging.getLogRecordFactory(), logging.LogRecord, logging.lastResort, logging.Formatter, sys.stderr)
    for part in _find_parts([logger, *shared]):
        has_other_filter = any(type(one) is not logging.Filter for one in _attributes(part).get("filters", ()))
        if has_other_filter or _has_own_code(part):
            what = "a filter" if has_other_filter else f"a {type(part).__name__}"
            raise Unsupported(f"logging runs code of the model in {what}", _ADVICE)
        if _lets_errors_through(part):
            raise Unsupported(f"logging may fail in a {type(part).__name__}", _ADVICE)


def require_plain_named_logger(name: object) -> None:
    """Like `require_plain_logger`, for the result of `getLogger(name)`. Unless the name is a `str`, it may be any."""
    if _has_own_code(logging.root.manager.loggerClass or logging.getLoggerClass()):
        raise Unsupported("logging runs code of the model in the class of its loggers", _ADVICE)
    require_plain_logger(logging.root)
    for known, logger in list(logging.root.manager.loggerDict.items()):
        if isinstance(logger, logging.Logger) and (type(name) is not str or f"{name}.".startswith(f"{known}.")):
            require_plain_logger(logger)


def require_plain_output() -> None:
    """Raise Unsupported if `print` may run code of the user."""
    if _has_own_code(sys.stdout) or _has_own_code(sys.stderr):
        raise Unsupported("print runs code of the model, which has replaced sys.stdout or sys.stderr", _ADVICE)


def _lets_errors_through(part: object) -> bool:
    """Return whether this is a handler that does not catch its own errors: it is abstract, or must open a file."""
    if isinstance(part, logging.FileHandler):
        return part.stream is None
    return isinstance(part, logging.Handler) and type(part).emit is logging.Handler.emit


def _attributes(part: object) -> dict[str, Any]:
    return {} if isinstance(part, type) else getattr(part, "__dict__", {})


def _find_parts(todo: list[Any]) -> Iterator[object]:
    """Yield these objects, and the loggers, handlers, filters, formatters and streams to which they lead."""
    seen = set()
    while todo:
        if type(part := todo.pop()) is list:
            todo += part
        elif part is not None and id(part) not in seen:
            seen.add(id(part))
            yield part
            todo += map(_attributes(part).get, _PARTS)


def _has_own_code(part: object) -> bool:
    """Return whether the object or class has a method of the user, also one that was assigned to it later."""
    kind = part if isinstance(part, type) else type(part)
    members = [member for base in kind.__mro__ for member in vars(base).values()]
    return any(map(_is_own_code, (part, *members, *_attributes(part).values())))


def _is_own_code(member: object) -> bool:
    if isinstance(member, MethodType | staticmethod | classmethod):
        return _is_own_code(member.__func__)
    if isinstance(member, property):
        return _is_own_code(member.fget)
    if isinstance(member, BuiltinMethodType):  # such as `LINES.append`, which changes a global
        return type(member.__self__) in (list, set, dict)
    if isinstance(member, FunctionType):
        return not _is_installed(member)
    call = vars(type(member)).get("__call__")
    return isinstance(member, partial) or (isinstance(call, FunctionType) and not _is_installed(call))


def _is_installed(function: FunctionType) -> bool:
    """Return whether the function belongs to the standard library, to an installed package, or to precede."""
    file = function.__code__.co_filename
    return (
        file.startswith(("<frozen ", _STANDARD_LIBRARY))
        or not {"site-packages", "dist-packages"}.isdisjoint(Path(file).parts)
        or str(function.__module__).startswith("precede.checker.")
    )
