"""Explains a proof that is refused or stays open at a hold-back buffer, and shows how to write a direct model.

The verdict is already given, so no proof depends on this module. tests/prover/test_remedies.py follows its advice.
"""

import ast
import linecache
import re
from collections.abc import Iterable, Iterator, Mapping
from copy import copy
from typing import Any

from precede.checker.core.code.model_code import ModelCode
from precede.checker.core.code.reach import HANDLERS
from precede.checker.core.code.source import list_definitions
from precede.checker.core.problem import Problem
from precede.models import Model, Packet, Step
from ...trusted.symexec.errors import (
    CHECK_COVERS,
    NOT_COVERED,
    RESTART,
    Location,
    Unsupported,
    UnsupportedName,
    source_location,
)
from ...trusted.symexec.obstacles import STORES_INPUT, add_other_obstacles, suggest_loop_remedy
from ...trusted.symexec.translation.algorithm import translate_direct
from ...trusted.symexec.translation.model_interface import overrides
from ...trusted.theories.ghost_counters.conditions import ITERATION_STEPS
from ..comparison.agreement import FAULT_ADVICE
from ..rule.buffer_search import Field, Observations, name_field, name_parameters, observe_runs
from .diagnosis import Failure

NO_ROUTING = (
    "no proof covers this kind of algorithm, which routes messages through other processes, as over a tree; "
    f"{CHECK_COVERS}"
)


class BufferObstacle(Unsupported):
    """The obstacle with which a refusal leads."""

    rewriting: str | None = None
    """A small change that removes it, and keeps the loop."""


def explain_refusal(error: Unsupported, problem: Problem) -> Unsupported:
    """Return the refusal with all obstacles. One of the buffer comes first, unless no rewrite will be translated."""
    if isinstance(error, BufferObstacle):  # a proof under wider assumptions has explained it
        return error
    model = problem.calls.loaded.model
    error = add_other_obstacles(error, model)
    obstacles = [error, *error.others]
    if not error.is_curable or error.instead in (FAULT_ADVICE, RESTART):
        return error
    seen = Observations() if model.direct else observe_runs(problem)
    buffer = seen.find_buffer()
    code = _BufferCode(problem, buffer, seen.initial.get(buffer)) if buffer else None
    of_buffer = list(filter(code.has_obstacle, obstacles)) if code else []
    for obstacle in obstacles:
        if obstacle not in of_buffer:
            suggest_loop_remedy(obstacle)
            suggest_outbox(obstacle, model, seen)
        if seen.is_routed and obstacle.instead == NOT_COVERED:
            obstacle.instead = NO_ROUTING
    if not (buffer and code and of_buffer):
        return error
    first = of_buffer[0]
    name = name_field(model, buffer)
    lead = BufferObstacle(f"the hold-back buffer {name} is an obstacle ({first.what})", first.instead)
    lead.place, lead.rewriting = code.locate(first), code.rewrite_slices(first)
    lead.instead = first.instead = lead.rewriting or first.instead
    if seen.can_be_direct:
        loop_advice = [] if first.instead == NOT_COVERED else [f"  Or keep a loop: {first.instead}"]
        lead.instead = "\n".join([*_write_direct_model(problem, name, code.list_other_users()), *loop_advice])
    error.others = []
    lead.others = [obstacle for obstacle in obstacles if obstacle is not first]
    return lead


def suggest_outbox(obstacle: Unsupported, model: Model, seen: Observations) -> None:
    """Give an obstacle a remedy if it has none, and its line takes a slice of a list of all delivered messages."""
    line = linecache.getline(*obstacle.place) if obstacle.place and obstacle.instead == NOT_COVERED else ""
    for path in +seen.delivered:
        if path and not seen.waiting[path] and re.search(rf"{re.escape(path[-1])}\[\w+ ?:\]", line.replace('"', "'")):
            obstacle.instead = (
                f"let {name_field(model, path)} have only the deliveries of one call: set it to [] when `receive` "
                "begins, and at its end deliver that whole list and set it to [] again"
            )


def explain_open_proof(failure: Failure, limit: str | None, problem: Problem) -> str | None:
    """Return the advice for a proof that fails at the buffer or its loop. `limit` is that of the theory, if known."""
    model, condition = problem.calls.loaded.model, failure.condition
    if model.direct or not (buffer := (seen := observe_runs(problem)).find_buffer()) or not seen.can_be_direct:
        return None
    code = _BufferCode(problem, buffer, seen.initial.get(buffer))
    if condition.step not in (*ITERATION_STEPS, "internal") and not code.is_named_in(f"{condition.text} {limit}"):
        return None
    advice = advise_direct_model(problem, buffer, seen)
    return f"the proof fails at the code for the hold-back buffer {name_field(model, buffer)}; {advice}"


def advise_direct_model(problem: Problem, buffer: Field, seen: Observations) -> str:
    """Return the advice to write the model without this buffer."""
    model = problem.calls.loaded.model
    code = _BufferCode(problem, buffer, seen.initial.get(buffer))
    return "\n".join(_write_direct_model(problem, name_field(model, buffer), code.list_other_users()))


def _write_direct_model(problem: Problem, buffer: str, other_users: list[str]) -> Iterator[str]:
    """Yield the lines of the advice. The user fills in the two `...`."""
    model = problem.calls.loaded.model
    name, (state, packet) = type(model).__name__, name_parameters(model)
    yield "write the same rule as a direct model, for which precede holds the packets back:"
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


class _BufferCode:
    """The lines of a model that handle its buffer.

    Heuristic, as Python has no static types: a line does if it names the buffer, a variable that is assigned from it,
    or a helper that names one of these; or if it is in a loop that does, or in any `while` loop.
    """

    def __init__(self, problem: Problem, buffer: Field, initial: Any) -> None:
        self._model, self._size = problem.calls.loaded.model, problem.size
        functions = list_definitions(ModelCode([self._model]).definitions)
        self._files = {definition: function.__code__.co_filename for function, definition in functions}
        self._fields = {selector.strip(".[]'\"") for selector in buffer}
        self._names = {definition: set(self._fields) for definition in self._files}
        """For each function, the names that stand for the buffer there."""
        queues: Iterable[Any] = ()
        if isinstance(initial, Mapping):
            queues = initial.values()
        elif isinstance(initial, list | tuple):
            queues = initial
        self._queue_types = {type(queue).__name__ for queue in queues}
        """The types of the inner collections, if the buffer begins with one for each sender."""
        # A new name for the buffer may pass it on to further ones, so repeat until none is new.
        while True:
            new = [(function, name) for function, name in self._list_aliases() if name not in self._names[function]]
            if not new:
                break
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

    def rewrite_slices(self, obstacle: Unsupported) -> str | None:
        """Return the rewriting, if the obstacle is in a loop that uses `enumerate` only to cut its item out."""
        file, line = obstacle.place or ("", 0)
        nodes = (node for function, source in self._files.items() if source == file for node in ast.walk(function))
        for loop in nodes:
            match loop:
                case ast.For(ast.Tuple([ast.Name(index), item]), ast.Call(ast.Name("enumerate"), [_], [])):
                    if loop.lineno <= line <= (loop.end_lineno or 0) and (buffer := _find_cut_list(loop, index)):
                        name = ast.unparse(item)
                        return (
                            f"write `for {name} in list({buffer}):` without `enumerate`, and `{buffer}.remove({name})` "
                            "in place of the slices"
                        )
        return None

    def _is_about_whole_method(self, obstacle: Unsupported) -> bool:
        """Return whether no statement was to blame, as for the type of a value that is stored."""
        return obstacle.place in [source_location(getattr(self._model, name)) for name in HANDLERS]

    def has_obstacle(self, obstacle: Unsupported) -> bool:
        """Return whether an obstacle lies in this code, or in types that a direct model may have or does not need."""
        if obstacle.what == STORES_INPUT:
            return False
        if isinstance(obstacle, UnsupportedName):  # a float in the loop may be part of the rule
            return obstacle.place in set(self._list_lines(with_loops=False))
        if not self._is_about_whole_method(obstacle):
            return obstacle.place in set(self._list_lines(with_loops=True))
        if obstacle.what in _list_without_receive(self._model, self._size):
            return any(obstacle.what.startswith(f"a {name} ") for name in self._queue_types)
        return not overrides(self._model, "signal")  # else the types of the signals may be to blame

    def locate(self, obstacle: Unsupported) -> Location | None:
        """Return the line of an obstacle; for one about a whole method, the first of `receive` to use the buffer."""
        if not self._is_about_whole_method(obstacle):
            return obstacle.place
        file, start = source_location(self._model.receive)
        later = (place for place in self._list_lines(with_loops=False) if place[0] == file and place[1] > start)
        return min(later, default=obstacle.place)


def _find_cut_list(loop: ast.For, index: str) -> str | None:
    """Return the list of `xs = xs[:index] + xs[index + 1:]`, if that is the loop's list and its only use of `index`."""
    reads = [node for part in loop.body for node in ast.walk(part) if isinstance(node, ast.Name) and node.id == index]
    for node in ast.walk(loop):
        if isinstance(node, ast.Assign) and len(reads) == 2:
            name = ast.unparse(node.targets[0]).removesuffix("[:]")
            if ast.unparse(node.value) == f"{name}[:{index}] + {name}[{index} + 1:]" and name in ast.unparse(loop.iter):
                return name
    return None


def _deliver_at_once(model: Model, state: Any, packet: Packet) -> Step:
    return Step(state, delivered=[packet.message])


def _list_without_receive(model: Model, size: int | None) -> list[str]:
    """Return the obstacles that `start` and `send` have in a direct model too."""
    members = {"__slots__": (), "direct": True, "receive": _deliver_at_once, "internal": Model.internal}
    stub = copy(model)
    object.__setattr__(stub, "__class__", type(type(model).__name__, (type(model),), members))
    try:
        translate_direct(stub, size)
    except Unsupported as error:
        return [obstacle.what for obstacle in (error, *error.others)]
    return []
