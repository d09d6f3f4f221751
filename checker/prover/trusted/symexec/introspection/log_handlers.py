"""Refuses a model whose own code would run inside `logging` or `print`: in a handler, filter, formatter or stream.

The prover leaves the output of a model (a user's algorithm) out of its formulas. That is sound only if producing it
changes nothing and raises nothing. The prover does not execute code within `logging`, so it inspects the real loggers
instead: a logger and all objects that it calls are its *parts*. Only the handlers and formatters of a short list are
accepted. They format a record at once, and catch their own errors. The streams of the standard library and of installed
packages are trusted.
"""

from __future__ import annotations

import io
import logging
import re
import sys
import sysconfig
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from types import BuiltinMethodType, FunctionType, MethodType
from typing import Any

from ..errors import Unsupported
from .classes import CACHED_FUNCTION
from .provenance import find_module

_ADVICE = "set that up in the application, and not in the file of the model"
_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_PARTS = ("handlers", "filters", "formatter", "_style", "stream", "parent")
"""The attributes by which a logger or a handler refers to the objects that it calls."""
_KNOWN_CLASSES = {
    "logging": (
        "Logger", "RootLogger", "Filter", "NullHandler", "StreamHandler", "FileHandler", "_StderrHandler", "Formatter",
        "PercentStyle", "StrFormatStyle", "StringTemplateStyle",
    ),
    "logging.handlers": ("RotatingFileHandler", "TimedRotatingFileHandler"),
    # pytest installs these for each test, also for one that calls `prove`.
    "_pytest.logging": (
        "LogCaptureHandler", "_FileHandler", "_LiveLoggingNullHandler", "_LiveLoggingStreamHandler",
        "ColoredLevelFormatter", "DatetimeFormatter", "PercentStyleMultiline",
    ),
    # PySpark puts this into every handler that is added to one of its loggers, and so into those of pytest.
    "pyspark.logger.logger": ("JSONFormatter",),
}  # fmt: skip
"""The accepted classes of all parts but streams, by their modules."""
_KNOWN_FUNCTIONS = (open, time.gmtime, time.localtime)
"""The functions that a file handler or a formatter may have among its settings."""
_KNOWN_ADVICE = f"use a StreamHandler or an open FileHandler, with a Formatter without defaults; or {_ADVICE}"


def require_plain_logger(logger: logging.Logger) -> None:
    """Raise Unsupported if a call such as `logger.debug(...)` may run code of the user."""
    if logging.getLogRecordFactory() is not logging.LogRecord or _has_own_code(logging.LogRecord):
        raise Unsupported("logging runs code of the model in the factory of its records", _ADVICE)
    # Without handlers, logging falls back on `lastResort` and the default formatter. It reports its errors to stderr.
    parts = list(_find_parts([logger, logging.lastResort, logging.Formatter(), sys.stderr]))
    streams = [sys.stderr, *(_attributes(part).get("stream") for part in parts)]
    for part in parts:
        has_other_filter = any(type(one) is not logging.Filter for one in _attributes(part).get("filters", ()))
        if has_other_filter or _has_own_code(part):
            what = "a filter" if has_other_filter else f"a {type(part).__name__}"
            raise Unsupported(f"logging runs code of the model in {what}", _ADVICE)
        is_stream = any(part is one for one in streams) and not isinstance(part, logging.Filterer | logging.Formatter)
        if not is_stream and not _is_known(part):
            what = "the format of a Formatter" if isinstance(part, logging.PercentStyle) else f"a {type(part).__name__}"
            raise Unsupported(f"logging may fail in {what}, or run code of the model there", _KNOWN_ADVICE)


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


def _is_known(part: object) -> bool:
    """Return whether this logger, handler, filter or formatter has an accepted class, and only plain settings."""
    kind, settings = type(part), _attributes(part)
    if kind.__name__ not in _KNOWN_CLASSES.get(find_module(kind), ()):
        return False
    if any(callable(one) and not any(one is x for x in _KNOWN_FUNCTIONS) for one in settings.values()):
        return False
    if isinstance(part, logging.FileHandler) and part.stream is None:  # an error in opening the file is not caught
        return False
    reads_arguments = kind is logging.StrFormatStyle and re.search(r"\{\w*[.\[]", settings["_fmt"])  # "{args[0].x}"
    return not reads_arguments and not settings.get("_defaults") and isinstance(settings.get("level", 0), int)


def _attributes(part: object) -> dict[str, Any]:
    """Return the attributes of an instance; none for a class."""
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
    if isinstance(part, io.TextIOWrapper) and _has_own_code(part.buffer):
        return True
    if isinstance(part, io.BufferedWriter | io.BufferedRandom) and _has_own_code(part.raw):
        return True
    kind = part if isinstance(part, type) else type(part)
    members = [member for base in kind.__mro__ for member in vars(base).values()]
    return any(map(_is_own_code, (part, *members, *_attributes(part).values())))


def _is_own_code(member: object) -> bool:
    """Return whether calling this member may run code of the user, or change one of the user's collections."""
    if isinstance(member, MethodType | staticmethod | classmethod):
        return _is_own_code(member.__func__)
    if isinstance(member, property):
        return _is_own_code(member.fget)
    if isinstance(member, BuiltinMethodType):  # such as `LINES.append`, which changes a global
        return type(member.__self__) in (list, set, dict)
    if isinstance(member, FunctionType | CACHED_FUNCTION) and _is_own_code(getattr(member, "__wrapped__", None)):
        return True
    if isinstance(member, FunctionType):
        return not _is_installed(member)
    call = vars(type(member)).get("__call__")
    return isinstance(member, partial) or (isinstance(call, FunctionType) and not _is_installed(call))


def _is_installed(function: FunctionType) -> bool:
    """Return whether the function belongs to the standard library, to an installed package, or to precede."""
    module = find_module(function)
    file = str(getattr(getattr(sys.modules.get(module), "__spec__", None), "origin", ""))
    return (
        file == "frozen"
        or file.startswith(_STANDARD_LIBRARY)
        or not {"site-packages", "dist-packages"}.isdisjoint(Path(file).parts)
        or module.startswith("precede.checker.")
    )
