"""Records the expressions that one call of a model evaluates, with their values and where these came from.

`probes` rewrites each expression `e` to `probe.leave(probe.enter(i), e)`, where `i` is the index of its `Site`. Each
call of a function gets its own `Probe`, which adds an `Evaluation` to the common `Log` for each such expression.

A model often loops over a buffer of entries, such as (sender, stamp, message). To tell the tests of one message
from those of another, each evaluation has a *subject*: the message from whose entry its value was computed, as in
`entry.stamp[k] > clock[k]`.
"""

import ast
import sys
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import lru_cache, partial
from types import AsyncGeneratorType, CodeType, CoroutineType, FrameType, GeneratorType
from typing import Any, NamedTuple, Protocol

from precede.models import Message
from ..causal_past import MessageId
from ..trace.explanation_data import Execution
from .buffer_entries import COLLECTIONS, SCALARS, find_entry, list_items
from .line_record import Entry, LineRecord
from .probes import Site
from .value_text import show_value

MAX_EVALUATIONS = 50_000
DECISIONS = ("test", "match", "except")
"""The roles of the sites that choose a branch: a condition, what `match` inspects, and an exception handler."""


class TooManyEvaluations(BaseException):
    """The call is too long to record. This is no `Exception`, so that the model does not catch it."""


class Subject(NamedTuple):
    """A message, and the `time` at which the code picked up its entry. `is_item`: it did so as the item of a loop."""

    message: MessageId
    time: int
    is_item: bool = False


@dataclass(eq=False, slots=True)
class Evaluation:
    """One execution of an expression, or one item that a loop takes from an iterable."""

    site: Site
    probe: Probe
    """The call of the function in which it ran."""
    time: int
    """Its position in `Log.evaluations`, from 1."""
    parent: Evaluation | None
    """The evaluation that it is part of. That may be a call expression in the calling function."""
    guard: Evaluation | None
    """The innermost test in whose branch it lies."""
    line: Entry = field(init=False)
    """The execution of a line that it belongs to."""
    operands: list[Evaluation] = field(default_factory=list)
    """The evaluations of its subexpressions."""
    value: Any = None
    shown: str = ""
    """The value as text, made at once, because the model may change the value later."""
    old_text: str | None = None
    """The whole text of an argument that its call may change."""
    truth: bool | None = None
    """Its Boolean value; None if it has raised, or if asking for that could run the user's code."""
    entry: MessageId | None = None
    """The message, if the value is one, or is a buffer entry of one."""
    held_messages: frozenset[MessageId | None] = frozenset()
    """For a dict: the messages whose entries it held at that time, directly or in a collection."""
    subject: Subject | None = None
    callee: Probe | None = None
    """The latest call of a rewritten function that this expression has made."""
    received: Evaluation | None = None
    """The result that it has got without a call: as the variable of `with`, or out of a `StopIteration`."""
    variable: Variable | None = None
    """For a name, what had been done to its variable by then."""
    sequence: Evaluation | None = None
    """For the variable of a loop: the list or tuple that it is an item of, if that is still so."""
    iterable: Evaluation | None = None
    index: int = 0
    """For an item: its iterable, and its position there."""

    def locate(self) -> Execution | None:
        """Return where the listing has its line. Of the calls after the last step, that has only the refusals."""
        log = self.probe.log
        moment = log.lines.indices.get(self.line)
        return None if moment is None or (log.is_final and log.refused is None) else Execution(moment, log.refused)


class Variable(NamedTuple):
    """The history of a local variable.

    `origin` is the value that was last assigned, `target` the left side of that assignment, and `previous_time` the
    time of the assignment before it, or 0. Since `origin`, `updates` were the right sides of `+=` and the like, and
    `tests` the tests with a branch that changes the variable.
    """

    origin: Evaluation
    target: ast.expr | None = None
    previous_time: int = 0
    updates: tuple[Evaluation, ...] = ()
    tests: tuple[Evaluation, ...] = ()


class Observer(Protocol):
    """Is told of each event of a call at once, before the model can change the values."""

    def begin(self, probe: Probe, parameters: dict[str, Any]) -> None:
        """A function is called."""

    def leave(self, evaluation: Evaluation) -> None:
        """An expression or an item has got its value."""

    def store(self, value: Evaluation, updated: Any) -> None:
        """An assignment or `del` is done. After `name += value` or the like, `updated` is the variable's value."""


class Log:
    """All evaluations of one call of a model, in the order in which they began.

    `process` makes the call in `step` or, if it `is_final`, after it.
    """

    def __init__(self, observer: Observer, step: int, process: int, is_final: bool = False) -> None:
        self.observer, self.step, self.process, self.is_final = observer, step, process, is_final
        self.refused: int | None = None
        """The number of the packet that the call has refused."""
        self.evaluations: list[Evaluation] = []
        self.max_evaluations = MAX_EVALUATIONS
        self.lines = LineRecord()
        self.sources: set[tuple[str, str]] = set()
        """The name and the text of each file of which a function was called."""
        self.stack: list[Evaluation] = []
        """The evaluations that have begun and not ended, the innermost last."""
        self.calls: list[Probe] = []
        """The calls of rewritten functions. The first is that of the model's method."""
        self.raised: Evaluation | None = None
        """The operand of the latest `raise`."""
        self.last_result: Evaluation | None = None
        """What was last returned or yielded, by any function."""
        self.is_paused = False
        """True while a value is inspected, which may run probed code, such as a `__hash__`."""
        self._was_paused: list[bool] = []
        self.state: Any = None
        """The first argument of the model's method, or the state that is followed through a property."""
        self.state_parameter: str | None = None
        """For a property: its parameter that has this state."""
        self.deferred: dict[FrameType | CodeType, Evaluation] = {}
        """The calls that have given arguments to code that runs later, by the result of `find_deferred_code`."""
        self.unrecorded: list[str] = []
        """The code of the model that has run without probes, each as "name (file:line)"."""

    def add_unrecorded(self, name: str) -> None:
        """Note that code of the model runs without probes."""
        if name not in self.unrecorded:
            self.unrecorded.append(name)
        self.lines.note_gap(f"{name} runs here, but is not recorded")

    def __enter__(self) -> None:
        self._was_paused.append(self.is_paused)
        self.is_paused = True

    def __exit__(self, *_: object) -> None:
        self.is_paused = self._was_paused.pop()

    def pause(self) -> AbstractContextManager[None]:
        """Record nothing in this context. That is the log itself, since a generator costs too much per expression."""
        return self


class Probe:
    """Records one call of a function. `sites` are its expressions, and `parameters` its arguments by name.

    The names of `*args` and `**kwargs` have their stars. `python` is the frame of the call.

    The probed code calls the subclass `LineProbe`, which also records the lines.
    """

    def __init__(self, log: Log, sites: Sequence[Site], python: FrameType, parameters: dict[str, Any]) -> None:
        self.log, self.sites, self.name = log, sites, python.f_code.co_name
        self.parameters = {name.lstrip("*"): value for name, value in parameters.items()}
        self.passed = [value for _, _, value in list_passed(parameters)]
        """The values that it was given, with the items of `*args` and `**kwargs` in place of these."""
        self.caller = log.stack[-1] if log.stack else None
        """The evaluation during which the call began; None for the outermost call."""
        self.result: Evaluation | None = None
        """What it has last returned or yielded."""
        self.has_raised = False
        self.free_names = python.f_code.co_freevars
        """The variables that it shares with an enclosing function."""
        self.decisions: list[Evaluation] = []
        """Its evaluations that chose a branch."""
        self.variables: dict[str, Variable] = {}
        self.latest: dict[ast.AST, Evaluation] = {}
        """The latest evaluation of each expression. That of a test is the `guard` of the code in its branches."""
        self._began = len(log.evaluations)
        """The time at which the call began, and so picked up its arguments."""
        log.calls.append(self)
        log.sources.add((sites[0].file, sites[0].source))
        if self.caller is not None:
            self.caller.callee = self
        self.arguments = [operand for call in self._list_giving_calls(python) if call for operand in call.operands]
        """The evaluations that gave it its arguments."""
        # A parameter continues the history of the argument that is the same object.
        arguments = {id(argument.value): argument for argument in self.arguments}
        for name, value in parameters.items():
            if id(value) in arguments:
                self.variables[name] = Variable(arguments[id(value)])
        with log.pause():
            log.observer.begin(self, parameters)

    def _list_giving_calls(self, python: FrameType) -> list[Evaluation | None]:
        """Return the call that made this generator or coroutine, or else the caller, after any `partial` behind it."""
        if python in self.log.deferred:
            return [self.log.deferred[python]]
        function = getattr(self.caller.site.node, "func", None) if self.caller else None
        is_direct = getattr(function, "id", getattr(function, "attr", "")) == python.f_code.co_name
        return [self.caller] if is_direct else [self.log.deferred.get(python.f_code), self.caller]

    def enter(self, index: int) -> Evaluation:
        """Begin to evaluate a site."""
        site, stack = self.sites[index], self.log.stack
        if site.is_statement:  # an exception may have left evaluations of this call unfinished
            own_depths = (depth for depth, unfinished in enumerate(stack) if unfinished.probe is self)
            del stack[next(own_depths, len(stack)) :]
        stack.append(self._add(site))
        return stack[-1]

    def leave(self, evaluation: Evaluation, value: Any) -> Any:
        """Record the value of a site, and return it. A test is converted to a Boolean here, and so only once."""
        is_test = evaluation.site.role == "test"
        evaluation.truth = bool(value) if is_test else None  # this may run the model's code, which is recorded
        with self.log.pause():
            self._finish(evaluation, value)
        return evaluation.truth if is_test else value

    def _finish(self, evaluation: Evaluation, value: Any) -> None:
        """Record the value of a site, while the log is paused."""
        site, stack = evaluation.site, self.log.stack
        if _has_plain_truth(value):
            evaluation.truth = bool(value)
        deferred = find_deferred_code(value) if isinstance(site.node, ast.Call) else None
        is_passed_on = evaluation.callee is not None and deferred in self.log.deferred
        if deferred and not is_passed_on:
            self.log.deferred[deferred] = evaluation
        if evaluation in stack:
            del stack[stack.index(evaluation) :]
        if isinstance(site.node, ast.Name):
            evaluation.variable = self._look_up(site.node.id)
        if site.role == "entered" or _reads_stop_iteration(evaluation):
            last = self.log.last_result
            evaluation.received = last if last and last.value is value else None
        self.latest[site.node] = evaluation
        self._inspect(evaluation, value)
        if site.role != "iterable":
            self._assign(site.target, evaluation)
        if site.role in DECISIONS:
            self._decide(evaluation)
        elif site.role == "result":
            self.result = self.log.last_result = evaluation
        elif site.role == "raise":
            self.log.raised = evaluation

    def store(self, index: int, updated: Any = None) -> None:
        """Report that the value of a site has been assigned to its targets."""
        with self.log.pause():
            self.log.observer.store(self.latest[self.sites[index].node], updated)

    def catch(self, index: int) -> None:
        """Record that a handler has caught an exception. Its operand is the `raise`, or the expression that failed."""
        error, raised = sys.exc_info()[1], self.log.raised
        unfinished = next(reversed(self.log.stack), None)
        failed = raised if raised and raised.value in (error, type(error)) else unfinished
        evaluation = self.enter(index)
        evaluation.operands += [failed] if failed else []
        self.leave(evaluation, type(error).__name__)

    def _add_item(self, iterable: Evaluation, index: int, value: Any) -> None:
        with self.log.pause():
            item = self._add(iterable.site)
            item.iterable, item.index = iterable, index
            self._inspect(item, value)
            self._assign(iterable.site.target, item)

    def _add(self, site: Site) -> Evaluation:
        """Append a new evaluation to the log, as an operand of the one that is running."""
        log = self.log
        if len(log.evaluations) >= log.max_evaluations:
            raise TooManyEvaluations
        parent = log.stack[-1] if log.stack else None
        guard = self.latest.get(site.guard.node) if site.guard else None
        evaluation = Evaluation(site, self, len(log.evaluations) + 1, parent, guard)
        log.evaluations.append(evaluation)
        if parent is not None and (parent.probe is self or site.role == "body"):
            parent.operands.append(evaluation)
        return evaluation

    def _look_up(self, name: str) -> Variable | None:
        """Return a variable of this call or, in a nested function, of an enclosing one."""
        if name in self.variables or name not in self.free_names:
            return self.variables.get(name)
        enclosing = (call for call in reversed(self.log.calls) if call.sites is self.sites and name in call.variables)
        return next((call.variables[name] for call in enclosing), None)

    def _assign(self, target: ast.expr | None, value: Evaluation) -> None:
        """Record the assignment of `value`, or the update by it, in the history of each variable in `target`."""
        for name in _list_assigned_names(target) if target else ():
            old = self.variables.get(name)
            if value.site.role != "update":
                self.variables[name] = Variable(value, target, old.origin.time if old else 0)
            elif old:
                self.variables[name] = old._replace(updates=(*old.updates, value))

    def _decide(self, test: Evaluation) -> None:
        """Record a test, also in the history of each variable that one of its branches changes."""
        self.decisions.append(test)
        changed = {name for branch in test.site.branches.values() for name in branch.changes}
        for name in changed & set(self.variables):
            variable = self.variables[name]
            self.variables[name] = variable._replace(tests=(*variable.tests, test))

    def _inspect(self, evaluation: Evaluation, value: Any) -> None:
        """Store the value of an evaluation, with all that must be read from it before the model can change it."""
        evaluation.value = value
        evaluation.shown = "" if evaluation.site.is_container else show_value(value)
        evaluation.entry = find_entry(value)
        if isinstance(value, dict):
            parts = (part for entry in value.values() for part in (entry, *list_items(entry)))
            evaluation.held_messages = frozenset(map(find_entry, parts))
        evaluation.subject = self._find_subject(evaluation)
        self.log.observer.leave(evaluation)

    def _find_subject(self, evaluation: Evaluation) -> Subject | None:
        """Return the message that a value is about. An entry names its own; other values inherit their operands'."""
        inherited, value = _inherited_subject(evaluation), evaluation.value
        if evaluation.entry is None:
            # A collection that holds the buffer entry is a buffer, and is about no single message.
            is_buffer = inherited is not None and inherited.message in map(find_entry, list_items(value))
            return None if is_buffer else inherited
        # A `Message` that was read from an entry may be another one, for which the entry waits: the subject stays.
        # It also stays if a variable merely holds the entry that was picked up earlier.
        is_same_entry = evaluation.variable is not None and inherited and inherited.message == evaluation.entry
        if inherited and (isinstance(value, Message) or is_same_entry):
            return inherited
        is_parameter = isinstance(evaluation.site.node, ast.Name) and evaluation.iterable is None
        return Subject(evaluation.entry, self._began if is_parameter else evaluation.time, bool(evaluation.iterable))


@lru_cache(maxsize=1024)
def _list_assigned_names(target: ast.expr) -> list[str]:
    return [node.id for node in ast.walk(target) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)]


def list_passed(parameters: dict[str, Any]) -> Iterator[tuple[str, int | str | None, Any]]:
    """Yield (parameter, key, value) for each argument. Only the items of `*args` and `**kwargs` have a key."""
    for name, value in parameters.items():
        if name.startswith("*"):
            items = value.items() if isinstance(value, dict) else enumerate(value)
            yield from ((name.lstrip("*"), key, item) for key, item in items)
        else:
            yield name, None, value


def find_deferred_code(value: Any) -> FrameType | CodeType | None:
    """Return the frame of a generator or coroutine, also in a context manager, or the code of a `partial`."""
    if type(value).__module__ == "contextlib":
        value = getattr(value, "gen", None)
    match value:
        case GeneratorType(gi_frame=frame) | CoroutineType(cr_frame=frame) | AsyncGeneratorType(ag_frame=frame):
            return frame
        case partial():
            return getattr(value.func, "__code__", None)
    return None


def _reads_stop_iteration(evaluation: Evaluation) -> bool:
    """Return whether an expression takes the result of a generator or coroutine out of its `StopIteration`."""
    is_attribute = isinstance(evaluation.site.node, ast.Attribute)
    return is_attribute and any(isinstance(owner.value, StopIteration) for owner in evaluation.operands)


def _has_plain_truth(value: Any) -> bool:
    """Return whether `bool` accepts a value, and runs no code of the user for it."""
    is_numpy_number = type(value).__module__ == "numpy" and isinstance(value, sys.modules["numpy"].generic)
    return is_numpy_number or type(value) in (*SCALARS, *COLLECTIONS)


def _inherited_subject(evaluation: Evaluation) -> Subject | None:
    """Return the subject of the operands; of several, the one that the code picked up last."""
    if evaluation.iterable is not None:
        return evaluation.iterable.subject
    if evaluation.variable is not None:
        return evaluation.variable.origin.subject or _subject_of_flag(evaluation.variable)
    operands = evaluation.operands
    if isinstance(evaluation.site.node, ast.Subscript) and not isinstance(evaluation.value, SCALARS):
        operands = operands[:1]  # buffers[packet.sender] is no part of that packet
    subjects = [operand.subject for operand in operands if operand.subject]
    # A comprehension over a buffer is about none of its messages.
    subjects = [subject for subject in subjects if not (subject.is_item and subject.time > evaluation.time)]
    return max(subjects, key=lambda subject: subject.time, default=None)


def _subject_of_flag(variable: Variable) -> Subject | None:
    """Return the subject of the tests that set a variable, if it was initialised anew for that message.

    That tells `ready = True`, inside the loop over a buffer, from `progress = False`, before it.
    """
    origin = variable.origin
    # Two tests may have set it: the latest since its assignment, and the one in whose branch that assignment lies.
    if variable.tests and (subject := _subject_before(variable.tests[-1], origin.time)):
        return subject
    return _subject_before(origin.guard, variable.previous_time)


def _subject_before(test: Evaluation | None, initialised: int) -> Subject | None:
    """Return the subject of a test if the code picked it up before the time at which a flag was `initialised`."""
    return test.subject if test and test.subject and test.subject.time < initialised else None
