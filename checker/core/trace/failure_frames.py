"""Reads the frames of the user's code, and their values, from the traceback of an error.

No code of the user runs for this, apart from `__repr__`. Of the failing line, only names, stored attributes and items
of built-in containers are looked up.
"""

import ast
import inspect
import linecache
import operator
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Set
from contextlib import suppress
from itertools import islice
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any

from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import PrecedeError
from precede.checker.support.notebook_cells import name_source
from precede.models import Message, Model
from ..loading.model_frames import calls_model, limit_model_calls, list_user_frames
from ..loading.prints import hold_back_prints
from ..model_calls.values import named_fields, stable_repr
from .failure import MAX_FRAME_VALUES, MAX_FRAMES, Failure, Frame, NamedValue
from .values import shorten

MAX_ITEMS, MAX_DEPTH = 8, 4
"""How much of a container is shown."""
MAX_TEXT_LENGTH, MAX_EXCEPTION_LENGTH = 200, 2000
MAX_REPR_SECONDS = 1.0
"""The processor time after which a `__repr__` of the user is stopped."""
INDEX_OPERATORS = {ast.Add: operator.add, ast.Sub: operator.sub}


def describe_failure(error: PrecedeError) -> Failure:
    """Return the error of a model or a property, with the frames of the exception that has caused it, if any."""
    cause = error.__cause__
    places = list_user_frames(cause) if cause else []
    omitted = max(len(places) - MAX_FRAMES, 0)
    middle = MAX_FRAMES // 2
    del places[middle : middle + omitted]
    with hold_back_prints("__repr__"), limit_model_calls(MAX_REPR_SECONDS):
        frames = [_describe_frame(frame, line) for frame, line in places]
    if omitted:
        frames[middle] = frames[middle]._replace(omitted=omitted)
    stopped_after = cause.seconds if isinstance(cause, CallStopped) else None
    return Failure(shorten(str(error), MAX_EXCEPTION_LENGTH), tuple(frames), stopped_after)


def _describe_frame(frame: FrameType, line: int) -> Frame:
    code = frame.f_code
    linecache.checkcache(code.co_filename)
    source = linecache.getlines(code.co_filename, frame.f_globals)
    text = source[line - 1].strip() if 0 < line <= len(source) else ""
    variables = dict(frame.f_locals)
    values: dict[str, Any] = {}
    with suppress(SyntaxError, ValueError, RecursionError):  # the file has changed since it was loaded
        for expression in _list_expressions(ast.parse("".join(source)), line):
            values |= _read_operands(expression, frame.f_globals | variables)
    values |= {name: value for name, value in variables.items() if name.isidentifier() and not name.startswith("__")}
    shown = islice(((name, value) for name, value in values.items() if _is_data(value)), MAX_FRAME_VALUES)
    named = tuple(NamedValue(shorten(name, MAX_TEXT_LENGTH), _format_safely(value)) for name, value in shown)
    return Frame(Path(name_source(code.co_filename)).name, line, code.co_name, shorten(text, MAX_TEXT_LENGTH), named)


def _list_expressions(node: ast.AST, line: int) -> Iterator[ast.expr]:
    """Yield the outermost expressions that have a part in this line."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield from _list_expressions(child, line)
        elif child.lineno <= line <= (child.end_lineno or child.lineno):
            yield child


def _read_operands(node: ast.AST, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of the largest parts of an expression that can be looked up, and of their indices."""
    parts = list(ast.iter_child_nodes(node))
    found = {}
    if isinstance(node, ast.Lambda | ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
        # Their own variables hide those of the frame, unless the frame is theirs, which has the argument ".0".
        bound = {part.id for part in ast.walk(node) if isinstance(part, ast.Name) and type(part.ctx) is ast.Store}
        bound |= {part.arg for part in ast.walk(node) if isinstance(part, ast.arg)}
        if ".0" not in variables:
            variables = {name: value for name, value in variables.items() if name not in bound}
    elif isinstance(node, ast.Name | ast.Attribute | ast.Subscript):
        with suppress(LookupError, AttributeError, TypeError):
            value = _look_up(node, variables)
            if _is_data(value):
                found[ast.unparse(node)] = value
                parts = [part.slice for part in ast.walk(node) if isinstance(part, ast.Subscript)]
    for part in parts:
        found |= _read_operands(part, variables)
    return found


def _look_up(node: ast.expr, variables: Mapping[str, Any]) -> Any:
    """Return the value of an expression that needs no call. Raises LookupError, AttributeError or TypeError."""
    match node:
        case ast.Constant():
            return node.value
        case ast.Name():
            return variables[node.id]
        case ast.Attribute():
            owner = _look_up(node.value, variables)
            member = inspect.getattr_static(owner, node.attr)
            is_field = inspect.ismemberdescriptor(member) or node.attr in getattr(type(owner), "_fields", ())
            return getattr(owner, node.attr) if is_field else member
        case ast.Subscript():
            container, index = _look_up(node.value, variables), _look_up(node.slice, variables)
            if isinstance(container, dict) and index in container:  # a defaultdict must not grow
                return dict.__getitem__(container, index)
            if type(container) in (list, tuple, deque):
                return container[index]
        case ast.BinOp():
            left, right = _look_up(node.left, variables), _look_up(node.right, variables)
            if type(left) is type(right) is int:
                return INDEX_OPERATORS[type(node.op)](left, right)
    raise LookupError


def _is_data(value: Any) -> bool:
    """Return whether a value is worth showing: code and the model itself are not."""
    return not (callable(value) or hasattr(type(value), "__get__") or isinstance(value, ModuleType | Model))


@calls_model
def _format_safely(value: Any) -> str:
    try:
        return shorten(_format(value, MAX_DEPTH), MAX_TEXT_LENGTH)
    except Exception, CallStopped:  # the value may be half built
        return f"<{type(value).__name__}>"


def _format(value: Any, depth: int) -> str:
    """Format a value as Python does, but a message by its id, an object by its fields, and a large value in part."""

    def format_part(part: Any) -> str:
        return _format(part, depth - 1)

    def join(texts: Iterable[str], count: int) -> str:
        if count and not depth:
            return "..."
        rest = [f"... {count - MAX_ITEMS:,} more"] if count > MAX_ITEMS else []
        return ", ".join([*islice(texts, MAX_ITEMS), *rest])

    kind = type(value).__name__
    if isinstance(value, Message):
        return f"{value.sender}.{value.number}"
    if fields := named_fields(value):
        return f"{kind}({join((f'{name}={format_part(part)}' for name, part in fields.items()), len(fields))})"
    if isinstance(value, Mapping):
        entries = (f"{format_part(key)}: {format_part(part)}" for key, part in value.items())
        return "{" + join(entries, len(value)) + "}"
    if isinstance(value, Set) and value:
        members = sorted(map(format_part, islice(value, MAX_TEXT_LENGTH))) if depth else []
        return "{" + join(members, len(value)) + "}"
    if not isinstance(value, tuple | list | deque):
        return stable_repr(value)
    items = join(map(format_part, value), len(value))
    if isinstance(value, tuple):
        return f"({items},)" if len(value) == 1 else f"({items})"
    return f"[{items}]" if isinstance(value, list) else f"{kind}([{items}])"
