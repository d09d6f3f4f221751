"""Records the steps of a trace with Python's own `sys.settrace`, on the unchanged model: an oracle for the probes.

It shares no code with `core/explanation`. The interpreter `Run` only provides the arguments of each call.
"""

import ast
import copy
import inspect
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.core.trace.replay import load_trace_model
from precede.models import Packet

UNCOPIED = object()
"""Stands for the value of a variable that cannot be copied, such as a generator."""


@dataclass
class TracedLine:
    """One execution of a statement, or of the head of one. Its `callers` are the calling lines, the outermost first.

    `before` and `after` are copies of the local variables. Comprehensions and lambdas have no lines of their own.
    """

    function: str
    statement: ast.AST
    callers: tuple
    before: dict
    after: dict = field(default_factory=dict)
    next_line: int | None = None
    """The line that its function ran next."""
    has_raised: bool = False

    @property
    def line(self):
        return self.statement.lineno

    @property
    def depth(self):
        return len(self.callers)


@dataclass
class TracedCall:
    """The call of `method` that gave `process` its `step`. Step 0 is `start`."""

    step: int
    process: int
    method: str
    lines: list


def trace_calls(trace, model=None):
    """Return a `TracedCall` for each start, send, receipt and internal step of a trace without faults or rendezvous."""
    loaded = load_trace_model(trace, model)
    run, size = Run(ModelCalls(loaded, trace.bounds), trace.bounds), trace.bounds.processes
    tracer = LineTracer(inspect.getfile(type(loaded.model).send))
    calls = [TracedCall(0, p, "start", tracer.call(loaded.model.start, (p, size))) for p in run.processes]
    for number, event in enumerate(trace.schedule, 1):
        state = run.states[event.process]
        step = run.take(event)
        if step.taken:
            packet = step.taken.packet
            method, inputs = "receive" if isinstance(packet, Packet) else "signal", [packet]
        else:
            method, inputs = ("send", [step.message]) if step.message else ("internal", [])
        arguments = [copy.deepcopy(argument) for argument in (state, *inputs)]
        lines = tracer.call(getattr(loaded.model, method), arguments, event.alternative)
        calls.append(TracedCall(number, event.process, method, lines))
    return calls


class LineTracer:
    """Traces calls of the functions in one file."""

    def __init__(self, file):
        self.file, self.statements = file, {}
        for node in ast.walk(ast.parse(Path(file).read_text())):  # outer statements come first
            if isinstance(node, ast.stmt | ast.ExceptHandler):
                lines = range(node.lineno, node.end_lineno + 1)
                first = self.statements.get(node.lineno)
                own = first if first and first.lineno == node.lineno else node  # as in `if late: return`
                self.statements |= dict.fromkeys(lines, own)

    def call(self, function, arguments, alternative=0):
        """Return the lines of a call. If it is a generator, they end with its step number `alternative`."""
        self.lines, self.running = [], {}
        previous = sys.gettrace()
        sys.settrace(self._see)
        try:
            result = function(*arguments)
            if isinstance(result, Iterator):
                list(islice(result, alternative + 1))
        finally:
            sys.settrace(previous)
        return self.lines

    def _see(self, frame, event, _):
        if frame.f_code.co_filename != self.file or frame.f_code.co_name.startswith("<"):
            return None
        last = self.running.get(frame)
        statement = self.statements[frame.f_lineno] if event == "line" else None
        if last and event == "exception":
            last.has_raised = True
        if last and event in ("line", "return"):
            last.after = _copy_variables(frame)
        # Python reports a statement of several lines several times.
        if statement and not (last and last.statement is statement):
            if last:
                last.next_line = statement.lineno
            callers = tuple(self.running[caller] for caller in _list_callers(frame) if caller in self.running)
            self.running[frame] = TracedLine(frame.f_code.co_name, statement, callers, _copy_variables(frame))
            self.lines.append(self.running[frame])
        return self._see


def _list_callers(frame):
    return [*_list_callers(frame.f_back), frame.f_back] if frame.f_back else []


def _copy_variables(frame):
    variables = dict.fromkeys(frame.f_locals, UNCOPIED)
    for name, value in frame.f_locals.items():
        with suppress(TypeError):
            variables[name] = copy.deepcopy(value)
    return variables
