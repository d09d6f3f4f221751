"""Repeats one call of a model, and returns a log of the expressions that it evaluated, with their values.

`reasons` uses this to explain a counterexample in terms of the user's own code. `_find_functions` finds the functions
that the method may call. For the duration of the call, their `__code__` is replaced by code with *probes*, which report
each value (`probes`).

The call gets copies of its arguments, and the model's caches are set aside, so it leaves no mark on later calls.
"""

from __future__ import annotations

import io
import sys
import sysconfig
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr
from functools import cached_property, partial
from pathlib import PurePath
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from precede.models import Model
from ..loading.user_code import raise_if_stop, redirect_stdout_to_stderr
from ..model_calls.hidden_state import isolate_caches
from ..model_calls.snapshots import PureModel, copy_each
from .evaluations import FunctionLog, Log
from .probes import compile_with_probes, with_log

STANDARD_LIBRARY = sysconfig.get_path("stdlib")
PACKAGE_FOLDERS = {"site-packages", "dist-packages"}
MAX_FUNCTIONS = 200
"""Compiling a function with probes takes some milliseconds. Beyond this number, calls are shown with their values."""


def call_with_probes(model: Model, method: str, arguments: Sequence[Any]) -> tuple[Log, Any] | None:
    """Return the evaluations and the result of a call; None if the method has no source, or the call fails."""
    log = Log()
    try:
        # What the model prints has been printed before. The outer context also takes the lock for user code.
        with redirect_stdout_to_stderr(), redirect_stderr(io.StringIO()), isolate_caches(model):
            copies, pure = copy_each(arguments), PureModel(model)
            with _probes_inserted(_find_functions(model, method), log):
                result = getattr(model, method)(*copies)
                result = tuple(result) if isinstance(result, Iterator) else result
                log.is_paused = True
            result = pure.snapshot_result(method, result, pure.snapshot_step)
    except BaseException as error:
        raise_if_stop(error)
        return None
    return (log, result) if log.calls else None


@contextmanager
def _probes_inserted(functions: Sequence[FunctionType], log: Log) -> Iterator[None]:
    originals = {function: function.__code__ for function in functions}
    try:
        for function, code in originals.items():
            if probed := compile_with_probes(code):
                function.__code__ = with_log(probed.code, FunctionLog(log, tuple(probed.sites)))
        yield
    finally:
        for function, code in originals.items():
            function.__code__ = code


def _find_functions(model: Model, method: str) -> list[FunctionType]:
    """Return the model's functions that `method` may call, judging by the names that their code uses."""
    named = _NamedFunctions(model).by_name
    # Methods such as `__le__` are called without being named, so all of them are included, after the named ones.
    operators = [name for name in named if name.startswith("__") and name not in ("__init__", "__post_init__")]
    found: dict[FunctionType, None] = {}
    seen = {method, *operators}
    for pending in (deque([method]), deque(operators)):  # breadth first, so that the limit cuts off the farthest
        while pending and len(found) < MAX_FUNCTIONS:
            for function in named.get(pending.popleft(), ()):
                found[function] = None
                pending += sorted(names := _names_used(function.__code__) - seen)
                seen |= names
    return list(found)


def _names_used(code: CodeType) -> set[str]:
    inner = (_names_used(constant) for constant in code.co_consts if isinstance(constant, CodeType))
    return set(code.co_names).union(*inner)


class _NamedFunctions:
    """Collects the functions in the model's own modules, and in those that they import, under the names they have."""

    def __init__(self, model: Model) -> None:
        self.by_name: dict[str, list[FunctionType]] = {}
        self._packages = {cls.__module__.partition(".")[0] for cls in type(model).__mro__ if cls not in Model.__mro__}
        """The top-level packages of the model's classes."""
        self._seen: set[tuple[str, int]] = set()
        """(name, address) of what was visited. A function may have several names; a class or module counts once."""
        self._visit("", type(model))
        self._visit_namespace(getattr(model, "__dict__", {}))

    def _is_own(self, module: str) -> bool:
        """Return whether a module belongs to the model: it is no library, or is in the model's own package."""
        if module.partition(".")[0] == "precede":
            return module.startswith("precede.models.") and module != Model.__module__
        file = getattr(sys.modules.get(module), "__file__", None)
        is_library = not file or file.startswith(STANDARD_LIBRARY) or bool(PACKAGE_FOLDERS & set(PurePath(file).parts))
        return module.partition(".")[0] in self._packages or not is_library

    def _visit_namespace(self, namespace: Any) -> None:
        for name, value in list(namespace.items()):
            self._visit(str(name), value)

    def _visit(self, name: str, value: Any) -> None:
        """Record `value` if it is a function of the model, and visit the namespaces to which it leads."""
        key = "" if isinstance(value, type | ModuleType) else name, id(value)
        if key in self._seen:
            return
        self._seen.add(key)
        if isinstance(value, ModuleType):
            self._visit_namespace(vars(value) if self._is_own(value.__name__) else {})
        elif isinstance(value, type):
            for cls in (cls for cls in value.__mro__ if self._is_own(cls.__module__)):
                self._visit_namespace(vars(cls))
                self._visit("", sys.modules.get(cls.__module__))
        else:
            if isinstance(value, FunctionType) and self._is_own(module := value.__globals__.get("__name__", "")):
                self.by_name.setdefault(name, []).append(value)
                self._visit("", sys.modules.get(module))
            elif self._is_own(type(value).__module__):  # a helper object, or a model inside a wrapper
                self._visit("", type(value))
                self._visit_namespace(getattr(value, "__dict__", {}))
            for inner in _wrapped_functions(value):
                self._visit(name, inner)


def _wrapped_functions(value: Any) -> list[Any]:
    """Return the functions behind a decorator or a descriptor."""
    if isinstance(value, staticmethod | classmethod | MethodType):
        return [value.__func__]
    if isinstance(value, property):
        return [value.fget]
    if isinstance(value, partial | cached_property):
        return [value.func]
    if isinstance(value, FunctionType):
        cells = [cell for cell in value.__closure__ or () if cell != type(cell)()]  # not the empty cells
        return [cell.cell_contents for cell in cells if isinstance(cell.cell_contents, FunctionType)]
    return [value.__wrapped__] if type(value).__name__ == "_lru_cache_wrapper" else []
