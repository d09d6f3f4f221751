"""Repeats one call of a model, and returns a log of the expressions that it evaluated, with their values.

For the duration of the call, the `__code__` of the model's functions is replaced by code with `probes`. The call gets
copies of its arguments, and the model's caches are set aside, so it has no effect on later calls.
"""

import io
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, redirect_stderr, suppress
from functools import cache, partial
from types import CodeType, FunctionType
from typing import Any, NamedTuple
from weakref import ref

from precede.models import Joint, Model
from ..code.bytecode import get_code, restore_code
from ..code.reach import HANDLERS, IMPLICIT_MEMBERS, NamedCode, get_package, is_user_module, may_be_model_module
from ..loading.prints import discard_prints
from ..loading.user_code import raise_if_stop
from ..model_calls.hidden_state import isolate_caches
from ..model_calls.snapshots import STATE_METHODS, PureModel, copy_each
from ..model_calls.values import copy_value
from ..property_functions import ALL_STATES, MODEL_VALUES
from .assignments import Assignments
from .evaluations import Log
from .line_probe import FunctionLog, LineProbe
from .probes import ProbedCode, Site, compile_with_probes, with_log
from .unrecorded_code import watch_calls

MAX_FUNCTIONS = 200
"""Compiling a function with probes takes some milliseconds. Beyond this number, calls are shown with their values."""

Functions = dict[FunctionType, tuple[CodeType, ProbedCode | None]]
"""Functions of a model, with their own and their probed code."""
LogMaker = Callable[[tuple[Site, ...]], object]
"""Given the sites of a function, returns the object from which its calls get their probes."""


class Outcome(NamedTuple):
    """A step or a state as the model gave it, and the `result`: its snapshot at that moment."""

    original: Any
    result: Any


class _Found(Exception):
    """The call has given the wanted result."""


class ProbedModel:
    """Calls a model with probes. The copies of arguments and results inherit the `assignments` of their originals."""

    def __init__(self, model: Model, assignments: Assignments) -> None:
        self._model, self._pure, self._assignments = model, PureModel(model), assignments
        self._code: dict[str, Functions] = {}
        """For each method, the functions that it may call, the nearest first."""
        self._is_of_model = cache(partial(_is_module_of, model))

    def call(
        self,
        method: str,
        arguments: Sequence[Any],
        log: Log,
        is_wanted: Callable[[Any], bool],
        probe_class: type[LineProbe] = LineProbe,
    ) -> list[Outcome] | None:
        """Record a call in `log`, and return its steps or its state; None if the method has no source, or fails.

        It ends with the first result that `is_wanted`, so the code for later alternatives does not run.
        """
        outcomes = []

        def keep(method: str, original: Any) -> None:
            with log.pause():
                outcomes.append(Outcome(original, self._take_snapshot(method, original)))
                if is_wanted(outcomes[-1].result):
                    raise _Found

        try:
            # What the model prints has been printed before. The outer context also takes the lock for user code.
            with discard_prints(), redirect_stderr(io.StringIO()), isolate_caches(self._model):
                copies = copy_each(self._pure.separate_arrival(method, tuple(arguments)))
                self._assignments.copy(tuple(arguments), copies)
                log.state = copies[0]
                with self._probes_inserted(method, log, probe_class), watch_calls(log, self._is_of_model):
                    result = getattr(self._model, method)(*copies)
                    with suppress(_Found):
                        if method in STATE_METHODS or isinstance(result, Joint):
                            keep(method, result)
                        else:
                            self._pure.snapshot_result(method, result, keep)
                    log.is_paused = True
                    del result  # which closes a generator
        except BaseException as error:
            raise_if_stop(error)
            return None
        return outcomes if log.calls else None

    def call_property(self, function: Callable[..., Any], arguments: Mapping[str, Any], log: Log) -> Any:
        """Record the call of a user's property in `log`, and return its result; None if it has no source, or fails."""
        copies = dict(arguments)
        for name in MODEL_VALUES.intersection(arguments):
            copies[name] = copy_each(arguments[name]) if name in ALL_STATES else copy_value(arguments[name])
            self._assignments.copy((arguments[name],), (copies[name],))
        if log.state_parameter in copies:
            argument = copies[log.state_parameter]
            log.state = argument[log.process - 1] if log.state_parameter in ALL_STATES else argument
        try:
            with (
                discard_prints(),
                redirect_stderr(io.StringIO()),
                isolate_caches(self._model),
                self._probes_inserted("property", log, LineProbe, function),
                watch_calls(log, self._is_of_model),
            ):
                result = function(**copies)
                log.is_paused = True
        except BaseException as error:
            raise_if_stop(error)
            return None
        return result if log.calls else None

    def _take_snapshot(self, method: str, original: Any) -> Any:
        if method in STATE_METHODS:
            state = self._pure.snapshot(method, original, "state")
            self._assignments.copy(original, state)
            return state
        if isinstance(original, Joint):
            return self._pure.snapshot_step(method, original)
        original = original._replace(packets=tuple(original.packets))
        step = self._pure.snapshot_step(method, original)
        self._assignments.copy((original.state, original.packets), (step.state, step.packets))
        return step

    @contextmanager
    def connect(self, make_log: LogMaker) -> Iterator[Callable[[], None]]:
        """Give other probes to all functions that were recorded so far. Yield a function that clears their caches."""
        functions = {function: codes for found in self._code.values() for function, codes in found.items()}
        with (
            discard_prints(),
            redirect_stderr(io.StringIO()),
            isolate_caches(self._model) as reset,
            _replace_code(functions, make_log),
        ):
            yield reset

    def _probes_inserted(
        self, method: str, log: Log, probe_class: type[LineProbe], *roots: object
    ) -> AbstractContextManager[None]:
        key = method if method not in HANDLERS else ""  # the code of all handlers is found together
        if key not in self._code:
            # A library's wrapper, such as that of `contextmanager`, bears the module's name of the function in it.
            found = _CallableCode(self._model, method, roots).functions
            functions = [one for one in found if self._is_of_model(one.__globals__.get("__name__") or "")]
            del functions[MAX_FUNCTIONS:]
            self._code[key] = {function: (get_code(function), compile_with_probes(function)) for function in functions}
        return _replace_code(self._code[key], lambda sites: FunctionLog(ref(log), sites, probe_class))


@contextmanager
def _replace_code(functions: Functions, make_log: LogMaker) -> Iterator[None]:
    with ExitStack() as stack:
        for function, (compiled_from, probed) in functions.items():
            if probed and get_code(function) is compiled_from:
                code = with_log(probed.code, make_log(tuple(probed.sites)))
                stack.callback(restore_code, function, code, function.__code__)
                function.__code__ = code
        yield


def _is_module_of(model: Model, module: str) -> bool:
    """Return whether a module has code of a model, and is no library."""
    is_built_in = module.startswith("precede.models.") and may_be_model_module(module)
    own_classes = (cls for cls in type(model).__mro__ if cls not in Model.__mro__)
    is_of_own_package = any(get_package(cls.__module__) == get_package(module) != "precede" for cls in own_classes)
    return is_built_in or is_of_own_package or is_user_module(module, model)


class _CallableCode(NamedCode):
    """The code of a model outside installed libraries. It begins with all handlers, since `start` builds the state."""

    def __init__(self, model: Model, method: str, roots: Sequence[object]) -> None:
        self._model = model
        super().__init__([*roots, model], (method, *HANDLERS, *IMPLICIT_MEMBERS))

    def enters(self, module: str) -> bool:
        return _is_module_of(self._model, module)

    def list_members(self, owner: Any) -> Iterator[Any]:
        if isinstance(owner, type):  # methods such as `__le__` are called without being named
            members = (item for cls in owner.__mro__ for item in vars(cls).items())
            yield from (member for name, member in members if name.startswith("__") and callable(member))
        yield from super().list_members(owner)
