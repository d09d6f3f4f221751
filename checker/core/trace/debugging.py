"""`precede trace replay --pdb`: takes the steps of a trace again, and stops in a debugger in one call of the model.

For that call, the model's method is compiled again with `breakpoint()` before its first statement. So any debugger that
PYTHONBREAKPOINT names stops in the model's own frame. The checker's repetitions of a call never get that far.
"""

import ast
import inspect
import os
import sys
from bdb import Bdb, BdbQuit
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pdb import Pdb
from types import CodeType, FrameType, FunctionType
from typing import Any, NoReturn

from precede.checker.support.errors import ModelError, Stop, UsageError
from precede.checker.support.hooks import notify
from precede.checker.support.signals import on_interrupt
from precede.models import Model
from precede.models.attribute_uses import nested_code
from ..code.bytecode import restore_code
from ..code.source import MissingSource, find_first_line, read_source
from ..loading.digest import is_known_to_differ
from ..loading.model_frames import calls_model
from ..loading.user_code import raise_if_stop
from ..model_calls import ModelCalls, Validated
from ..model_calls.code_analysis.single_calls import remove_patch
from ..result import Event, FaultEvent, InternalEvent
from ..semantics import ImpossibleStep, Run
from .data import Trace
from .replay import load_trace_model, start_run
from .values import printable

ENTRY_HOOK = "__precede_entered__"
"""The global name of a function that the changed method calls first, to get its own code back, and `breakpoint`."""


class _CallEnded(BaseException):
    """The call in the debugger has ended, perhaps with an `error`, so the rest of its step is of no interest."""

    def __init__(self, error: ModelError | None = None) -> None:
        self.error = error


def debug_step(trace: Trace, model: str | None, number: int | None) -> str:
    """Stop in the debugger at the start of the call that gives step `number`, and return a line about how it ended.

    Step 0 is `start`. The default is the step in which the model fails, or else the last one. Raises UsageError if
    there is no such call, and ModelError if it fails.
    """
    if trace.program is not None or trace.is_of_replicas or trace.is_of_log:
        raise UsageError("--pdb stops in a Python model, but this trace is of a program, of replicas or of a log")
    events, labels = _list_steps(trace)
    number = len(events) if number is None else number
    if not 0 <= number <= len(events):
        raise UsageError(f"--step {number}: the trace has the steps 0 (the start) to {len(events)}")
    calls = _DebuggedCalls(load_trace_model(trace, model), trace.bounds)
    if is_known_to_differ(calls.loaded.model, trace.digest):
        notify("the model was changed since the run was recorded, so its values may differ from those of the trace")
    calls.step = f"step {number} ({printable(labels[number])})"
    try:
        _run_to_call(trace, calls, events[:number])
    except _CallEnded as ended:
        if ended.error:
            raise ended.error from ended.error.__cause__
        return f"{calls.step}: the call has returned"
    except BdbQuit:
        return f"{calls.step}: you have left the debugger"
    except ImpossibleStep as error:
        raise UsageError(f"the model no longer has this run: {error}") from None
    raise UsageError(f"{calls.step} calls no method of the model; choose another one with --step")


def _list_steps(trace: Trace) -> tuple[list[Event], list[str]]:
    """Return the events, including one that fails, and the labels of the steps from 0."""
    events, labels = list(trace.schedule), ["the start of process 1", *map(trace.label, trace.steps)]
    if failing := trace.failing_step:
        if failing.event is None:
            notify("this trace is too old to repeat its failing step: write it again with `precede check --trace`")
        else:
            events.append(failing.event)
            labels.append(failing.label)
    return events, labels


def _run_to_call(trace: Trace, calls: _DebuggedCalls, events: list[Event]) -> None:
    """Take the steps, and the last of them in the debugger."""
    calls.is_armed = not events
    run = start_run(trace, calls)
    last = events[-1]
    if isinstance(last, FaultEvent) and last.kind == "restart" and calls.recovers:
        # The state in which a process restarts is computed when it crashes.
        while events[-1][:2] != ("crash", last.process) and len(events) > 1:
            events.pop()
    for event in events[:-1]:
        run.take(event)
    calls.skipped_method = "internal" if _is_optional_step(run, last) else None
    calls.is_armed = True
    run.take(events[-1])


def _is_optional_step(run: Run, event: Event) -> bool:
    """Return whether an event is a step of the model's `optional`. Those are numbered after the steps of `internal`."""
    if not isinstance(event, InternalEvent) or "optional" not in run.calls.hooks:
        return False
    try:
        return event.alternative >= len(run.calls.list_forced_steps(event.process, run.locals[event.process].state))
    except ModelError:
        return False


class _DebuggedCalls(ModelCalls):
    """Once it `is_armed`, makes the next call in the debugger, unless it is of the `skipped_method`."""

    is_armed = False
    skipped_method: str | None = None
    step = ""
    """Describes the step for the user."""

    def _call(self, method: str, validate: Callable[..., Validated], *arguments: Any) -> Validated:
        if not self.is_armed or method == self.skipped_method:
            return super()._call(method, validate, *arguments)
        self._pure.is_mutable = True  # the call gets copies, so the user may change any value
        with _breakpoint_inserted(self.model, method), on_interrupt(_end_session):
            notify(self.step)
            try:
                validate(self._evaluate_with_prints(method, arguments), *arguments)
            except ModelError as error:  # a run would ignore it in some calls, such as that of `recover`
                raise _CallEnded(error) from None
            finally:
                if isinstance(getattr(sys.gettrace(), "__self__", None), Bdb):  # pdb must not follow into the checker
                    sys.settrace(None)
        raise _CallEnded

    @calls_model
    def _evaluate_with_prints(self, method: str, arguments: tuple[Any, ...]) -> Any:
        """Call the model once, with the real standard output, which the debugger needs too."""
        try:
            return self._pure.evaluate(method, arguments)
        except BdbQuit, ModelError:
            raise
        except BaseException as error:
            raise_if_stop(error)
            raise self._error_from_exception(method, error) from error


def _end_session(frame: FrameType | None) -> NoReturn:
    """Handle Ctrl-C and SIGTERM. At its prompt, pdb would ignore a KeyboardInterrupt."""
    raise Stop


class _CallDebugger(Pdb):
    """A pdb for one call. That of `breakpoint()` quits by `sys.exit(1)`, which would look like the model's fault."""

    def do_run(self, arg: str) -> None:
        """Refuse to restart. The exception by which pdb does it would also be blamed on the model."""
        self.error("only a new command can start again")

    do_restart = do_run


def _start_pdb() -> None:
    """Stop in the caller, and never in the checker."""
    _CallDebugger(skip=["precede.checker.*", "contextlib"], colorize=True).set_trace(sys._getframe(1))


@contextmanager
def _breakpoint_inserted(model: Model, method: str) -> Iterator[None]:
    """Make the next call of a method begin with `breakpoint()`. Raises UsageError if it has no source."""
    remove_patch()
    function = inspect.unwrap(getattr(type(model), method))
    changed = _compile_with_breakpoint(function) if isinstance(function, FunctionType) else None
    if changed is None:
        raise UsageError(f"--pdb cannot stop in {type(model).__name__}.{method}: it is no `def` in a source file")
    original = function.__code__

    def restore() -> None:
        restore_code(function, changed, original)
        function.__globals__.pop(ENTRY_HOOK, None)

    def enter() -> Callable[[], None]:
        restore()
        is_pdb = os.environ.get("PYTHONBREAKPOINT", "") in ("", "pdb.set_trace")
        return _start_pdb if is_pdb and sys.breakpointhook is sys.__breakpointhook__ else breakpoint

    try:
        function.__code__, function.__globals__[ENTRY_HOOK] = changed, enter
        yield
    finally:
        restore()


def _compile_with_breakpoint(function: FunctionType) -> CodeType | None:
    """Return the code of a function with `breakpoint()` before its first statement; None if it has no source."""
    code = function.__code__
    with suppress(MissingSource, StopIteration):
        tree = ast.parse(read_source(function))
        definitions = (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))
        definition = next(node for node in definitions if find_first_line(node) == code.co_firstlineno)
        has_docstring = ast.get_docstring(definition) is not None and len(definition.body) > 1
        index = 1 if has_docstring else 0
        # Some debuggers stop at the next line after the call, and pdb at the next instruction. For both to be the first
        # statement, the calls belong to the line of `def`, and the tuple of their result to that statement.
        statement = ast.parse(f"{ENTRY_HOOK}()(),").body[0]
        for node in ast.walk(statement):
            is_outer = isinstance(node, ast.Expr | ast.Tuple)
            line = definition.body[index].lineno if is_outer else definition.lineno
            vars(node).update(lineno=line, end_lineno=line)
        definition.body.insert(index, statement)
        codes = nested_code(compile(tree, code.co_filename, "exec", dont_inherit=True))
        return next(new for new in codes if (new.co_name, new.co_firstlineno) == (code.co_name, code.co_firstlineno))
    return None
