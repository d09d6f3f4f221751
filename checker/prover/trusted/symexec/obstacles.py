"""Lists all the code of a model that the prover cannot translate, so that the user can mend it in one go.

Symbolic execution stops at the first obstacle in each method, and cannot enter a method whose arguments it has not been
able to build. So after a refusal, this module reads the syntax trees of all functions that the model's methods name,
directly or through others. It reports the constructs and library calls that are never translated, such as `global` or a
float. Each obstacle says `what` is unsupported, at which `place` (file and line), and what to write `instead`.

This only improves the error message of a model that is already refused. No proof depends on it.
"""

import ast
import builtins
import inspect
import linecache
import re
from collections.abc import Iterator
from contextlib import suppress
from types import FunctionType, GenericAlias, ModuleType
from typing import Any

from precede.checker.core.code.classes import is_user_class
from precede.checker.core.code.reach import HANDLERS
from precede.models import Model
from . import rewrite_advice as advice
from .errors import (
    DEPENDS_ON_ORDER,
    HAS_ALIAS,
    NOT_COVERED,
    READS_CHANGES,
    RETURNS_BY_ORDER,
    Location,
    Unsupported,
    source_location,
    strip_object_numbers,
)
from .introspection.classes import FORMATTERS, is_struct
from .introspection.definitions import find_definition
from .library.library_calls import is_translated
from .loops.loop_sources import CHANGES_SOURCE
from .syntax.calls import is_library

MARK_FIRST = (
    "mark first and change afterwards: collect the items with a comprehension, as in "
    "`old = [x for x in items if ...]`, and then change the collection in a loop over `old`"
)
TEST_EACH_RESULT = (
    "if your algorithm does not rely on that order, replace the loop by one `if any(... for k in ...): return ...` for "
    "each result"
)
LOOP_REMEDIES = {READS_CHANGES: MARK_FIRST, CHANGES_SOURCE: MARK_FIRST, RETURNS_BY_ORDER: TEST_EACH_RESULT}
"""The remedy by obstacle, for a loop that is not about a buffer. tests/prover/test_remedies.py follows them."""
REWRITINGS = {
    r"a constant of type float|/ is applied to": "compute with integers, as in `(a + b) // 2`",
    r"`(global|nonlocal) ": "keep that variable in the state, or let the function return its new value",
    r"a range skips numbers": "go through all numbers, and skip with an `if`",
    r"the keys, values or items of a dict are|items are paired by their positions": (
        "go through the keys or processes, and index both collections, as in `all(a[k] <= b[k] for k in a)`"
    ),
    r"a defaultdict is tested for being empty": "test its values, as in `any(d.values())`",
    r"the method (insert|appendleft) of": "use `append`, and take the first ready entry with a comprehension",
    r".* is changed in place in a comprehension": "write the comprehension as a `for` loop",
    r"a global, a default or a cached result is changed": "create that object in `start`, and keep it in the state",
    r"an iterator is used twice": "make it a list",
    r"`is` compares with": "compare with `==`",
    r"the name \w+ begins with two underscores": "rename it",
    r"the loop over a queue stops at an entry": "write `while queue and ready(queue[0]):`, or go on to the next entry",
    r"the loop over the senders replaces or deletes a queue": "change each queue in place, and keep an empty one",
}
"""The remedy for common obstacles, by a pattern of their beginning. tests/prover/test_refusals.py follows each."""
REMOVING_METHODS = ("discard", "pop", "popleft", "remove")
STORES_INPUT = "an object of the packet is stored in the state, where it may be changed in place"
STORE_COPY = "store a copy: write `copy.deepcopy(x)` in place of that object x"


def add_other_obstacles(error: Unsupported, model: Model) -> Unsupported:
    """Return one error that has all further obstacles in its `others`. Those that no rewrite can avoid come first."""
    obstacles = [error, *error.others]
    for obstacle in obstacles:
        blame_stored_input(obstacle)
    for obstacle in _Scan(model).run():
        if not any((obstacle.what, obstacle.place) == (known.what, known.place) for known in obstacles):
            obstacles.append(obstacle)
    for obstacle in obstacles:
        suggest_rewriting(obstacle)
        if obstacle.instead == NOT_COVERED and not model.direct:
            _suggest_buffer_loop(model, obstacle)
    first, *others = sorted(obstacles, key=lambda obstacle: obstacle.is_curable)
    error.others = []
    first.others = others
    return first


def blame_stored_input(obstacle: Unsupported) -> None:
    """If an obstacle is about an object that both a packet and the state hold, move it to the line that stores that."""
    what = obstacle.what.removeprefix("the loop changes ")
    is_alias = what.endswith(HAS_ALIAS)
    if not (is_alias or what.endswith(DEPENDS_ON_ORDER)):
        return
    for source, target, location in obstacle.stored_inputs:
        names = (source, strip_object_numbers(target)) if is_alias else (source,)
        if any(re.match(rf"{re.escape(name)}\W", what) for name in names):
            obstacle.what, obstacle.instead, obstacle.place = STORES_INPUT, STORE_COPY, location
            return


def suggest_rewriting(obstacle: Unsupported) -> None:
    """Give an obstacle its remedy of `REWRITINGS`, unless it has another."""
    if obstacle.instead == NOT_COVERED:
        fitting = (remedy for pattern, remedy in REWRITINGS.items() if re.match(pattern, obstacle.what))
        obstacle.instead = next(fitting, NOT_COVERED)


def suggest_loop_remedy(obstacle: Unsupported) -> None:
    """Give an obstacle its remedy of `LOOP_REMEDIES`, unless it has another."""
    # Marking first helps a loop that purges a collection. One that accumulates needs its earlier iterations.
    if obstacle.instead == NOT_COVERED and (obstacle.what != READS_CHANGES or _is_in_purging_loop(obstacle.place)):
        obstacle.instead = LOOP_REMEDIES.get(obstacle.what, NOT_COVERED)


def _is_in_purging_loop(place: Location | None) -> bool:
    """Return whether a `for` loop around this line removes items from a collection."""
    file, line = place or ("", 0)
    try:
        loops = [node for node in ast.walk(ast.parse("".join(linecache.getlines(file)))) if isinstance(node, ast.For)]
    except SyntaxError:  # the file has changed
        return False
    around = (loop for loop in loops if loop.lineno <= line <= (loop.end_lineno or loop.lineno))
    parts = [node for loop in around for node in ast.walk(loop)]
    return any(isinstance(node, ast.Delete) or getattr(node, "attr", "") in REMOVING_METHODS for node in parts)


class _Scan:
    """Reads the functions that a model may call. A method counts if its name occurs, whatever the object."""

    def __init__(self, model: Model) -> None:
        self.model = model
        # The classes, attribute names and functions that the code read so far mentions. The dicts are ordered sets.
        self.classes: dict[type, None] = {type(model): None}
        self.attributes = set(HANDLERS)
        self.functions: dict[FunctionType, None] = {}

    def run(self) -> Iterator[Unsupported]:
        """Yield the obstacles, by function and then by line."""
        done: set[FunctionType] = set()
        # Reading a function may name further functions, classes and methods, so repeat until none is new.
        while True:
            known = dict.fromkeys([*self.functions, *self._named_methods()])
            todo = [function for function in known if function not in done]
            if not todo:
                return
            for function in todo:
                done.add(function)
                with suppress(Unsupported):  # without its source, nothing more can be said of a function
                    yield from sorted(self._read(function), key=lambda one: one.place or ("", 0))

    def _named_methods(self) -> Iterator[FunctionType]:
        """Yield the methods of the known classes whose names are mentioned, and those that operators may call."""
        for kind in self.classes:
            for name in dict.fromkeys(name for base in kind.__mro__ for name in vars(base)):
                member = inspect.getattr_static(kind, name)
                function: Any = member.fget if isinstance(member, property) else getattr(member, "__func__", member)
                is_implicit = name.startswith("__") and name not in FORMATTERS and not issubclass(kind, Model)
                if (name in self.attributes or is_implicit) and _is_user_function(function):
                    yield function

    def _read(self, function: FunctionType) -> Iterator[Unsupported]:
        definition = find_definition(function)
        body = definition.body if isinstance(definition.body, list) else [definition.body]
        for node in dict.fromkeys(_executed_nodes(body)):
            try:
                self._check(node, function)
            except Unsupported as error:
                yield error.at((function.__code__.co_filename, getattr(node, "lineno", definition.lineno)))

    def _check(self, node: ast.AST, function: FunctionType) -> None:
        """Raise Unsupported for a node that is never translated, and note the functions and classes that it names."""
        if isinstance(node, ast.Attribute):
            self.attributes.add(node.attr)
        if _is_user_function(named := _resolve(node, function)):
            self.functions[named] = None
        match node:
            case ast.Call(keywords=keywords) if not all(keyword.arg for keyword in keywords):
                raise advice.unsupported_expression(node)
            case ast.Call(callee) if (called := _resolve(callee, function)) is not None:
                self._check_call(called)
            case ast.Global() | ast.Nonlocal():
                raise advice.unsupported_declaration(node)
            case ast.With([ast.withitem(ast.Call(callee), None)]) if _resolve(callee, function) is suppress:
                pass
            case ast.With() | ast.Match() | ast.ClassDef() | ast.TryStar() | ast.Try(finalbody=[_, *_]):
                raise advice.unsupported_statement(node)
            # Only loops over a buffer are translated, and a direct model has none.
            case ast.While() if node.orelse or self.model.direct:
                raise advice.unsupported_statement(node)
            case ast.Constant(float() | bytes() | complex() as value):
                raise advice.unsupported_constant(value)
            case ast.Slice(step=ast.expr()):
                raise advice.unsupported_expression(node)
        if isinstance(named, type) and is_user_class(named) and not issubclass(named, BaseException):
            self.classes[named] = None

    def _check_call(self, function: Any) -> None:
        """Raise Unsupported unless this is a function or class of the user, or a supported library function."""
        is_interpreted = _is_user_function(inspect.unwrap(function)) or function in (super, suppress)
        function = function.__origin__ if isinstance(function, GenericAlias) else function
        if not is_interpreted and not is_struct(function) and not is_translated(function):
            raise advice.unsupported_call(function)


def _is_user_function(function: Any) -> bool:
    """Return whether the evaluator would execute the source of this function."""
    if not isinstance(function, FunctionType) or is_library(function):
        return False
    return not function.__code__.co_filename.startswith("<")  # a generated one has a file such as "<string>"


def _executed_nodes(nodes: list[Any]) -> Iterator[ast.AST]:
    """Yield the nodes that the evaluator may execute: none of annotations, `raise`, or the message of an `assert`."""
    for node in nodes:
        if isinstance(node, ast.Raise | ast.arg):
            continue
        yield node
        skipped = [getattr(node, name, None) for name in ("annotation", "returns", "msg")]
        yield from _executed_nodes([child for child in ast.iter_child_nodes(node) if child not in skipped])


def _resolve(node: ast.AST, function: FunctionType) -> Any:
    """Return the function, class or module that a global name, or an attribute of a module, means; else None."""
    code = function.__code__
    if isinstance(node, ast.Attribute) and isinstance(module := _resolve(node.value, function), ModuleType):
        meaning = vars(module).get(node.attr)
    elif isinstance(node, ast.Name) and node.id not in (*code.co_varnames, *code.co_cellvars, *code.co_freevars):
        meaning = function.__globals__.get(node.id, vars(builtins).get(node.id))
    else:
        return None
    return meaning if isinstance(meaning, ModuleType) or (callable(meaning) and hasattr(meaning, "__name__")) else None


def _suggest_buffer_loop(model: Model, obstacle: Unsupported) -> None:
    """Give an obstacle the loop to write, if it is part of a loop of `receive` over its buffer in another form.

    The buffer is the collection in which `receive` stores its packet. tests/prover/test_remedies.py follows the advice.
    """
    file, line = obstacle.place or ("", 0)
    method: Any = model.receive
    try:
        receive = find_definition(getattr(method, "__func__", method))
    except Unsupported:  # the method has no source
        return
    # A relayed packet shares its control information with the buffered one, which the covered form may refuse too.
    relays = any(isinstance(node, ast.Call) and ast.unparse(node.func) == "Packet" for node in ast.walk(receive))
    file_of_receive, _ = source_location(method)
    if file != file_of_receive or not receive.args.args or relays:
        return
    if loop := _find_uncovered_loop(receive, line):
        packet = receive.args.args[-1].arg
        obstacle.instead = _write_advice(receive, packet, loop) or obstacle.instead
        if name := _find_work_list(loop, line):
            obstacle.what = f"{name} is a work list"


def _find_uncovered_loop(function: ast.AST, line: int) -> ast.For | ast.While | None:
    """Return the outermost loop around this line that is not of the form `while ready := ...`."""
    for loop in (node for node in ast.walk(function) if isinstance(node, ast.For | ast.While)):
        is_covered = isinstance(loop, ast.While) and isinstance(loop.test, ast.NamedExpr)
        if loop.lineno <= line <= (loop.end_lineno or loop.lineno) and not is_covered:
            return loop
    return None


def _find_work_list(loop: ast.For | ast.While, line: int) -> str | None:
    """Return the local variable of `while todo:`, if this line takes an item from it and the loop appends others."""
    if not (isinstance(loop, ast.While) and isinstance(loop.test, ast.Name)):
        return None
    name = loop.test.id
    calls = [(ast.unparse(node.func), node.lineno) for node in ast.walk(loop) if isinstance(node, ast.Call)]
    takes_item = (f"{name}.pop", line) in calls or (f"{name}.popleft", line) in calls
    adds_items = any(callee in (f"{name}.append", f"{name}.extend") for callee, _ in calls)
    return name if takes_item and adds_items else None


def _write_advice(receive: ast.AST, packet: str, loop: ast.For | ast.While) -> str | None:
    """Return the advice for the first collection that holds the `packet`, and that the loop uses."""
    used = {ast.unparse(node) for node in ast.walk(loop) if isinstance(node, ast.expr)}
    for node in ast.walk(receive):
        match node:
            case ast.Call(ast.Attribute(owner, "append"), [ast.Name(item)]) if item == packet:
                first = ""
            case ast.Assign([ast.Subscript(owner)], ast.Name(item)) if item == packet:
                first = f"make {ast.unparse(owner)} a list, and "
            case _:
                continue
        if (buffer := ast.unparse(owner)) in used:
            return (
                f"such a loop over {buffer} is not covered. Instead, {first}let `{buffer}.append({packet})` keep every "
                f"new packet, and write `while ready := [p for p in {buffer} if ...]:` with the test for delivering p; "
                f"its body does `{buffer}.remove(ready[0])` and delivers `ready[0]`"
            )
    return None
