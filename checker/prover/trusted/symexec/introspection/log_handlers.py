"""Refuses a model whose own code would run inside `logging` or `print`: in a handler, filter, formatter or stream.

The prover leaves a model's output out of its formulas. That is sound only if producing it changes nothing and raises
nothing. The prover does not execute code within `logging`, so it inspects the real loggers instead: a logger and all
objects that it calls are its *logger parts*. Only the handlers and formatters of a short list are accepted. They format
a record at once, and catch their own errors. The streams of the standard library and of installed packages are trusted.
"""

import io
import logging
import re
import sys
import sysconfig
import threading
import time
from contextlib import suppress
from functools import partial
from types import BuiltinMethodType, FunctionType, MethodType, NoneType
from typing import Any

from precede.checker.core.code.provenance import find_module
from precede.checker.core.code.reach import CACHED_FUNCTION, is_checker_module, is_installed_file
from ..errors import Unsupported
from .classes import is_plain_enum

_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_FLAG = (bool, int, NoneType)
_SETTINGS: dict[type, dict[str, tuple[type, ...]]] = {
    logging.Logger: {
        "name": (str,), "level": (int,), "propagate": _FLAG, "disabled": _FLAG, "handlers": (list,), "filters": (list,),
        "_cache": (dict,),
    },
    logging.Handler: {"level": (int,), "filters": (list,), "lock": (NoneType, type(threading.RLock()))},
    logging.Filter: {"name": (str,), "nlen": (int,)},
    logging.Formatter: {},
    logging.PercentStyle: {"_fmt": (str,)},
}  # fmt: skip
"""The *logging roles* of parts, each given by its base class, with the exact types of the settings that `logging`
relies on.

An error in a logger, a filter or one of these settings reaches the model. One in a formatter or a stream does not."""
_PLAIN_TYPES = (NoneType, bool, int, float, str, list, dict)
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
_KNOWN_FUNCTIONS = {"_builtin_open": (open,), "converter": (time.gmtime, time.localtime)}
"""The functions that a file handler or a formatter may have as a setting, by the name of that setting."""


def require_plain_logger(logger: object) -> None:
    """Raise Unsupported if a call such as `logger.debug(...)` may run code of the user, or raise an error."""
    if logging.getLogRecordFactory() is not logging.LogRecord or _has_user_code(logging.LogRecord):
        raise Unsupported("logging runs code of the model in the factory of its records")
    if any(type(name) is not str for name in logging.getLevelNamesMapping()):
        raise Unsupported("the name of a log level is no string")
    _require_working_stream("logging", sys.stderr)  # a handler reports its errors there
    _require_formatter(vars(logging)["_defaultFormatter"])
    if logging.lastResort is not None:
        _require_handler(logging.lastResort)
    # A record goes on to the handlers of all parents.
    visited: list[object] = []
    current: Any = logger
    while True:
        _require_part(current, logging.Logger)
        for handler in current.handlers:
            _require_handler(handler)
        visited.append(current)
        parent = getattr(current, "parent", current)  # a missing parent is refused like a cycle
        if type(current.manager) is not logging.Manager or any(parent is seen for seen in visited):
            raise _failing_part(current)
        if parent is None:
            return
        current = parent


def require_plain_named_logger(name: object) -> None:
    """Like `require_plain_logger`, for the result of `getLogger(name)`. It checks the existing parents too.

    A name that is not a `str` is not known exactly, so then all existing loggers are checked.
    """
    kind = logging.root.manager.loggerClass or logging.getLoggerClass()
    if _has_user_code(kind) or not _is_installed(kind):
        raise Unsupported("logging runs code of the model in the class of its loggers")
    require_plain_logger(logging.root)
    for known, logger in list(logging.root.manager.loggerDict.items()):
        may_get_records = type(name) is not str or f"{name}.".startswith(f"{known}.")  # it is that logger or a parent
        if may_get_records and type(logger) is not logging.PlaceHolder:
            require_plain_logger(logger)


def require_plain_output() -> None:
    """Raise Unsupported if `print` may run code of the user, or raise an error."""
    for stream in (sys.stdout, sys.stderr):
        _require_working_stream("print", stream)


def _require_working_stream(user: str, stream: Any) -> None:
    """Raise Unsupported unless sys.stdout or sys.stderr accepts text. `user` is "print" or "logging"."""
    if _has_user_code(stream):
        raise Unsupported(f"{user} runs code of the model, which has replaced sys.stdout or sys.stderr")
    if stream is None:  # Python then writes nothing
        return
    with suppress(AttributeError, TypeError, ValueError):  # as for a closed, a binary or a read-only file
        if _is_stream(stream):
            stream.write("")
            return
    raise Unsupported(f"{user} may fail, since sys.stdout or sys.stderr is no open text file")


def _is_stream(stream: object) -> bool:
    """Return whether `write` and `flush` are methods of a file, or are written in Python."""
    methods = [getattr(stream, name, None) for name in ("write", "flush")]
    return not isinstance(stream, type) and all(
        isinstance(method, FunctionType | MethodType) or isinstance(getattr(method, "__self__", None), io.IOBase)
        for method in methods
    )


def _require_handler(handler: Any) -> None:
    """Raise Unsupported unless this is an accepted handler, with an accepted formatter and stream."""
    _require_part(handler, logging.Handler)
    if (formatter := vars(handler).get("formatter")) is not None:
        _require_formatter(formatter)
    stream = vars(handler).get("stream")
    if stream is None and isinstance(handler, logging.FileHandler):  # an error in opening the file is not caught
        raise _failing_part(handler)
    if stream is not None and not _is_stream(stream):
        raise Unsupported(f"logging has {_describe(stream)} in place of a stream")


def _require_formatter(formatter: Any) -> None:
    """Raise Unsupported unless this is an accepted formatter, whose format shows only the fields of a record."""
    _require_part(formatter, logging.Formatter)
    _require_part(style := vars(formatter).get("_style"), logging.PercentStyle)
    settings = vars(style)
    # A format such as "{args[0].x}" reaches into the logged objects, and so may run their code.
    reads_arguments = type(style) is logging.StrFormatStyle and re.search(r"\{\w*[.\[]", settings["_fmt"])
    if reads_arguments or settings.get("_defaults"):
        raise _failing_part(style)


def _require_part(part: Any, role: type) -> None:
    """Raise Unsupported unless the part has an accepted class for this role, and only plain settings and filters."""
    kind, settings = type(part), _attributes(part)
    if not issubclass(kind, role):
        raise Unsupported(f"logging has {_describe(part)} in place of a {role.__name__}")
    for one in (part, *(x for x in settings.values() if type(x) not in _PLAIN_TYPES)):
        if _has_user_code(one):
            raise Unsupported(f"logging runs code of the model in {_describe(one)}")
    if kind.__name__ not in _KNOWN_CLASSES.get(find_module(kind), ()) or not _has_plain_settings(part, role):
        raise _failing_part(part)
    for one in settings["filters"] if issubclass(role, logging.Filterer) else ():
        if type(one) is not logging.Filter:
            raise Unsupported("logging runs code of the model in a filter")
        _require_part(one, logging.Filter)


def _has_plain_settings(part: Any, role: type) -> bool:
    """Return whether the part has the `_SETTINGS` of its role, and no other setting is called or hides a method."""
    settings = vars(part)
    for name, types in _SETTINGS[role].items():
        kind = type(settings.get(name, ...))  # a missing setting gets the type of `...`, which is never accepted
        if is_plain_enum(kind) and issubclass(kind, int):  # a level may be a member of an IntEnum
            kind = int
        if kind not in types:
            return False
    for name, value in settings.items():
        is_called = callable(value) or callable(getattr(type(part), name, None))
        if is_called and not any(value is one for one in _KNOWN_FUNCTIONS.get(name, ())):
            return False
    # A filter uses `nlen`, which must be the length of its name, as an index.
    return role is not logging.Filter or part.nlen == len(part.name)


def _failing_part(part: object) -> Unsupported:
    what = "the format of a Formatter" if isinstance(part, logging.PercentStyle) else _describe(part)
    return Unsupported(f"logging may fail in {what}, or run code of the model there")


def _describe(part: object) -> str:
    if isinstance(part, type):
        return f"the class {part.__name__}"
    return "None" if part is None else f"a {type(part).__name__}"


def _attributes(part: object) -> dict[str, Any]:
    return {} if isinstance(part, type) else getattr(part, "__dict__", {})


def _has_user_code(part: object) -> bool:
    """Return whether the object or class has a method of the user, also one that was assigned to it later."""
    if isinstance(part, io.TextIOWrapper) and _has_user_code(part.buffer):
        return True
    if isinstance(part, io.BufferedWriter | io.BufferedRandom) and _has_user_code(part.raw):
        return True
    kind = part if isinstance(part, type) else type(part)
    members = [member for base in kind.__mro__ for member in vars(base).values()]
    return any(map(_is_user_code, (part, *members, *_attributes(part).values())))


def _is_user_code(member: object) -> bool:
    """Return whether calling this member may run code of the user, or change one of the user's collections."""
    if isinstance(member, MethodType | staticmethod | classmethod):
        return _is_user_code(member.__func__)
    if isinstance(member, property):
        return _is_user_code(member.fget)
    if isinstance(member, BuiltinMethodType):  # such as `LINES.append`, which changes a global
        return type(member.__self__) in (list, set, dict)
    if isinstance(member, FunctionType | CACHED_FUNCTION) and _is_user_code(getattr(member, "__wrapped__", None)):
        return True
    if isinstance(member, FunctionType):
        return not _is_installed(member)
    call = vars(type(member)).get("__call__")
    return isinstance(member, partial) or (isinstance(call, FunctionType) and not _is_installed(call))


def _is_installed(definition: FunctionType | type) -> bool:
    """Return whether a function or class belongs to the standard library, to an installed package, or to precede."""
    module = find_module(definition)
    file = str(getattr(getattr(sys.modules.get(module), "__spec__", None), "origin", ""))
    is_standard = file == "frozen" or file.startswith(_STANDARD_LIBRARY)
    return is_standard or is_installed_file(file) or is_checker_module(module)
