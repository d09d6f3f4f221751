"""Explains a proof that is refused or stays open at a hold-back buffer, and shows how to write a direct model.

The *buffer* is the field of the state in which random runs find a message between its receipt and its delivery. The
verdict is already given, so no proof depends on this module. tests/prover/test_remedies.py follows its advice.
"""

from __future__ import annotations

import ast
import gc
import inspect
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field
from typing import Any

from precede.checker.core.code.reach import HANDLERS
from precede.checker.core.code.source import list_definitions
from precede.checker.core.problem import Problem
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import StepTaken
from precede.checker.support.errors import ModelError
from precede.models import Message, Model, Packet, Step
from ...long_runs.model_code import ModelCode
from ...trusted.symexec.errors import NOT_COVERED, Location, Unsupported, UnsupportedName, source_location
from ...trusted.symexec.obstacles import add_other_obstacles
from ...trusted.symexec.translation.algorithm import translate_direct
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import overrides
from ...trusted.theories.ghost_counters.conditions import ITERATION_STEPS
from ..base.sampling import sized_bounds
from ..comparison.agreement import FAULT_ADVICE
from ..network.observer import Observer
from ..network.sampling import random_events
from .diagnosis import Failure

RUNS = ((3, 6), (4, 5), (3, 8), (4, 8)) * 3
"""The processes and sends of the runs in which the buffer is looked for."""
Field = tuple[str, ...]
"""The way from a state to one of its fields, as selectors such as ".queue" and "['held']"."""


class _BufferObstacle(Unsupported):
    """The obstacle with which a refusal leads."""


def explain_refusal(error: Unsupported, problem: Problem) -> Unsupported:
    """Return the refusal with all obstacles. One of the buffer comes first, unless no rewrite will be translated."""
    if isinstance(error, _BufferObstacle):  # a proof under wider assumptions has explained it
        return error
    model = problem.calls.loaded.model
    error = add_other_obstacles(error, model)
    obstacles = [error, *error.others]
    if model.direct or not error.is_curable or error.instead == FAULT_ADVICE:
        return error
    seen = _observe_runs(problem)
    if not (buffer := seen.find_buffer()):
        return error
    code = _BufferCode(model, buffer, seen.initial.get(buffer))
    if not (first := next(filter(code.has_obstacle, obstacles), None)):
        return error
    state, *_ = _name_parameters(model)
    name = state + "".join(buffer)
    lead = _BufferObstacle(f"the hold-back buffer {name} is an obstacle ({first.what})", first.instead)
    lead.place = code.locate(first)
    if seen.can_be_direct:
        loop_advice = [] if first.instead == NOT_COVERED else [f"  Or keep a loop: {first.instead}"]
        lead.instead = "\n".join([*_write_direct_model(problem, name, code.list_other_users()), *loop_advice])
    error.others = []
    lead.others = [obstacle for obstacle in obstacles if obstacle is not first]
    return lead


def explain_open_proof(failure: Failure, limit: str | None, problem: Problem) -> str | None:
    """Return the advice for a proof that fails at the buffer or its loop. `limit` is that of the theory, if known."""
    model, condition = problem.calls.loaded.model, failure.condition
    if model.direct or not (buffer := (seen := _observe_runs(problem)).find_buffer()) or not seen.can_be_direct:
        return None
    code = _BufferCode(model, buffer, seen.initial.get(buffer))
    if condition.step not in (*ITERATION_STEPS, "internal") and not code.is_named_in(f"{condition.text} {limit}"):
        return None
    name = _name_parameters(model)[0] + "".join(buffer)
    advice = "\n".join(_write_direct_model(problem, name, code.list_other_users()))
    return f"the proof fails at the code for the hold-back buffer {name}; {advice}"


def _name_parameters(model: Model) -> list[str]:
    """Return what `receive` calls the state and the packet."""
    names = list(inspect.signature(model.receive).parameters)
    return names if len(names) == 2 else ["state", "packet"]


def _write_direct_model(problem: Problem, buffer: str, other_users: list[str]) -> Iterator[str]:
    """Yield the lines of the advice. The user fills in the two `...`."""
    model = problem.calls.loaded.model
    name, (state, packet) = type(model).__name__, _name_parameters(model)
    yield "prove the same rule in a direct model, for which precede holds the packets back:"
    yield f"    class Direct{name}({name}):"
    yield "        direct = True"
    if problem.bounds.channel.startswith("fifo"):
        is_option = problem.bounds.channel != model.channel
        note = "assumes that each sender's packets are delivered in order" + "; leave out --channel" * is_option
        yield f'        channel = "fifo-delivery"  # {note}'
    if overrides(model, "internal"):
        yield "        internal = Model.internal  # receive now delivers"
    yield f"        def receive(self, {state}, {packet}):"
    yield f"            if not (...):  # your test whether {packet} can be delivered now"
    yield "                return None"
    yield f"            ...  # what delivering {packet} changes in {state}, without {buffer}"
    yield f"            return Step({state}, delivered=[{packet}.message])"
    if other_users:
        yield f"  Also take {buffer} out of {' and '.join(other_users)}."
    yield f"  That proves the rule, and not the loop or other code for {buffer},"
    yield "  which `precede check` covers within its bound."


@dataclass
class _Observations:
    """What random runs show of a model's buffer."""

    can_be_direct: bool = True
    """Whether each send only transmits one packet to each destination, and no other step transmits anything."""
    initial: dict[Field, Any] = field(default_factory=dict)
    """The fields of an initial state."""
    waiting: Counter[Field] = field(default_factory=Counter)
    """How often a field has had a message that was received and not yet delivered."""
    delivered: Counter[Field] = field(default_factory=Counter)
    """How often it has still had one after its delivery."""
    changed: Counter[Field] = field(default_factory=Counter)
    """How often it was changed by a receipt that did not deliver its message."""

    def add(self, step: StepTaken, before: Any, after: Any, is_held: bool) -> None:
        """Note a step, with the states of its process. `is_held` says that it has received a message, which waits."""
        packets = [transit.packet for transit in step.transmitted]
        if isinstance(step.event, SendEvent):
            copies = [one.to for one in packets if isinstance(one, Packet) and one.message == step.message]
            self.can_be_direct &= sorted(copies) == sorted(step.event.dests) and len(copies) == len(packets)
            return
        self.can_be_direct &= not packets
        old = dict(_list_fields(before))
        for path, value in _list_fields(after):
            messages = _find_messages(value)
            self.delivered[path] += not messages.isdisjoint(step.delivered)
            if is_held:
                self.waiting[path] += step.message in messages
                self.changed[path] += len(gc.get_referents(value)) > len(gc.get_referents(old.get(path)))

    def find_buffer(self) -> Field | None:
        """Return the field that has the waiting messages, or else grows with them. A log has delivered ones too."""
        counts = +self.waiting or +self.changed
        return max(counts, key=lambda path: (counts[path], -self.delivered[path]), default=None)


def _observe_runs(problem: Problem) -> _Observations:
    seen = _Observations()
    for seed, bounds in enumerate(sized_bounds(problem.bounds.without_faults(), RUNS)):
        with suppress(ModelError):  # the model may forbid this number of processes
            observer = Observer(problem.calls.loaded, SymbolicProtocol(), bounds)
            seen.initial = dict(_list_fields(observer.run.states[1]))
            for event in random_events(observer, seed):
                p, run = event.process, observer.run
                before, step = run.states[p], run.take(event)
                is_held = any(sent.message == step.message for sent in run.locals[p].held)
                seen.add(step, before, run.states[p], is_held)
        if seed > 0 and seen.find_buffer():  # the later runs are for a buffer that seldom fills
            break
    return seen


def _list_fields(value: Any, path: Field = ()) -> Iterator[tuple[Field, Any]]:
    """Yield the fields of a state and of the records in it. A state that is a plain tuple or list is a record too."""
    parts: dict[str, Any] = {}
    if isinstance(value, Mapping):
        if not path:
            parts = {f"[{key!r}]": item for key, item in value.items()}
    elif (
        names := getattr(value, "_fields", None) or getattr(value, "__dict__", None) or getattr(value, "__slots__", ())
    ):
        parts = {f".{name}": getattr(value, name, None) for name in names}
    elif isinstance(value, tuple | list) and not path:
        parts = {f"[{index}]": item for index, item in enumerate(value)}
    if not parts or len(path) == 2:  # a queue of the user's own class has the last name that code is likely to use
        yield path, value
        return
    for selector, part in parts.items():
        yield from _list_fields(part, (*path, selector))


def _find_messages(root: Any) -> set[Message]:
    """Return the messages in a value, however it nests them."""
    found, todo = {id(root): root}, [root]
    while todo:
        parts = {id(part): part for part in gc.get_referents(todo.pop()) if not callable(part)}
        todo += [part for address, part in parts.items() if address not in found]
        found |= parts
    return {value for value in found.values() if isinstance(value, Message)}


class _BufferCode:
    """The lines of a model that handle its buffer.

    Heuristic, as Python has no static types: a line does if it names the buffer, a variable that is assigned from it,
    or a helper that names one of these; or if it is in a loop that does, or in any `while` loop.
    """

    def __init__(self, model: Model, buffer: Field, initial: Any) -> None:
        self._model = model
        functions = list_definitions(ModelCode([model]).definitions)
        self._files = {definition: function.__code__.co_filename for function, definition in functions}
        self._fields = {selector.strip(".[]'\"") for selector in buffer}
        self._names = {definition: set(self._fields) for definition in self._files}
        """For each function, the names that stand for the buffer there."""
        queues = (
            initial.values() if isinstance(initial, Mapping) else initial if isinstance(initial, list | tuple) else ()
        )
        self._queue_types = {type(queue).__name__ for queue in queues}
        """The types of the inner collections, if the buffer begins with one for each sender."""
        while new := [(function, name) for function, name in self._list_aliases() if name not in self._names[function]]:
            for function, name in new:
                self._names[function].add(name)

    def list_other_users(self) -> list[str]:
        """Return the methods, apart from `receive`, that a direct model cannot inherit as they are."""
        is_used_by_send = any(one.name == "send" and self._is_named(one, one) for one in self._files)
        return ["start"] * bool(self._queue_types) + ["send"] * is_used_by_send

    def is_named_in(self, sentence: str) -> bool:
        """Return whether a sentence of the prover names the buffer."""
        return self._fields <= set(re.findall(r"\w+", sentence))

    def _is_named(self, node: ast.AST, function: ast.FunctionDef) -> bool:
        """Return whether a variable, an attribute or a key in this code of a function stands for the buffer."""
        words = (getattr(part, name, None) for part in ast.walk(node) for name in ("id", "attr", "value"))
        return any(isinstance(word, str) and word in self._names[function] for word in words)

    def _list_aliases(self) -> Iterator[tuple[ast.FunctionDef, str]]:
        """Yield (function, name) for the names that get the buffer from one that is already known."""
        for function in self._files:
            if function.name not in HANDLERS and self._is_named(function, function):
                yield from ((caller, function.name) for caller in self._files if not function.name.startswith("__"))
            for node in ast.walk(function):
                match node:
                    case ast.Assign([ast.Name(name)], value) if self._is_named(value, function):
                        yield function, name
                    case ast.Assign([ast.Tuple(targets)], ast.Name()):  # `clock, held = state`
                        yield from ((function, ast.unparse(x)) for i, x in enumerate(targets) if str(i) in self._fields)
                    case ast.Call(ast.Name(callee) | ast.Attribute(attr=callee), arguments):
                        for helper in (one for one in self._files if one.name == callee):
                            pairs = zip(reversed(helper.args.args), reversed(arguments), strict=False)
                            yield from ((helper, name.arg) for name, given in pairs if self._is_named(given, function))

    def _list_lines(self, *, with_loops: bool) -> Iterator[Location]:
        """Yield the lines of the statements that name the buffer, and perhaps all lines of its loops."""
        for function, file in self._files.items():
            for statement in ast.walk(function):
                if not isinstance(statement, ast.stmt) or isinstance(statement, ast.FunctionDef):
                    continue
                node = statement.test if isinstance(statement, ast.If) else statement
                if self._is_named(node, function) or (with_loops and isinstance(node, ast.While | ast.Nonlocal)):
                    last = node.end_lineno if with_loops or not hasattr(node, "body") else None
                    yield from ((file, line) for line in range(node.lineno, (last or node.lineno) + 1))

    def _is_about_whole_method(self, obstacle: Unsupported) -> bool:
        """Return whether no statement was to blame, as for the type of a value that is stored."""
        return obstacle.place in [source_location(getattr(self._model, name)) for name in HANDLERS]

    def has_obstacle(self, obstacle: Unsupported) -> bool:
        """Return whether an obstacle lies in this code, or in types that a direct model may have or does not need."""
        if isinstance(obstacle, UnsupportedName):  # a float in the loop may be part of the rule
            return obstacle.place in set(self._list_lines(with_loops=False))
        if not self._is_about_whole_method(obstacle):
            return obstacle.place in set(self._list_lines(with_loops=True))
        if obstacle.what in _list_without_receive(self._model):
            return any(obstacle.what.startswith(f"a {name} ") for name in self._queue_types)
        return not overrides(self._model, "signal")  # else the types of the signals may be to blame

    def locate(self, obstacle: Unsupported) -> Location | None:
        """Return the line of an obstacle; for one about a whole method, the first of `receive` to use the buffer."""
        if not self._is_about_whole_method(obstacle):
            return obstacle.place
        file, start = source_location(self._model.receive)
        later = (place for place in self._list_lines(with_loops=False) if place[0] == file and place[1] > start)
        return min(later, default=obstacle.place)


def _deliver_at_once(model: Model, state: Any, packet: Packet) -> Step:
    return Step(state, delivered=[packet.message])


def _list_without_receive(model: Model) -> list[str]:
    """Return the obstacles that `start` and `send` have in a direct model too."""
    members = {"__slots__": (), "direct": True, "receive": _deliver_at_once, "internal": Model.internal}
    stub = copy(model)
    object.__setattr__(stub, "__class__", type(type(model).__name__, (type(model),), members))
    try:
        translate_direct(stub)
    except Unsupported as error:
        return [obstacle.what for obstacle in (error, *error.others)]
    return []
