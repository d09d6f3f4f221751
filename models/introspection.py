"""Reads signatures, annotations, globals, counters and bytecode alike on Python 3.15 and on the playground's 3.14.

Since 3.14, Python evaluates an annotation when it is read, which fails for a name that only type checkers import. Since
3.15, a global may be a placeholder for a lazy import. The checker and the runtime read a user's code through this file.
"""

from __future__ import annotations

import builtins
import dis
import inspect
import sys
import types
from annotationlib import Format
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import count
from types import CodeType, FunctionType, MappingProxyType, MethodType
from typing import Any

LAZY_IMPORT: Any = getattr(types, "LazyImportType", None)
FROZEN_DICT: Any = getattr(builtins, "frozendict", None)
MAPPINGS: tuple[Any, ...] = tuple(filter(None, (dict, MappingProxyType, FROZEN_DICT)))
ANNOTATION_FUNCTIONS = ("__annotate__", "__annotate_func__")
"""The names under which Python keeps the code that evaluates annotations."""


def read_signature(function: Callable[..., Any]) -> inspect.Signature:
    """Return the names, kinds and defaults of the parameters. Raises TypeError or ValueError, as `inspect` does."""
    # The format is for classes and other callable objects.
    return inspect.signature(_remove_annotations(function), annotation_format=Format.STRING)


def _remove_annotations(function: Any) -> Any:
    """Copy a function and those that it wraps. Python runs the code of annotations even to show them as text."""
    if isinstance(function, MethodType):
        return MethodType(_remove_annotations(function.__func__), function.__self__)
    if type(function) is partial and not vars(function):
        return partial(_remove_annotations(function.func), *function.args, **function.keywords)
    if not isinstance(function, FunctionType):
        return function
    copy = copy_without_annotations(function)
    if hasattr(copy, "__wrapped__"):
        copy.__wrapped__ = _remove_annotations(copy.__wrapped__)
    return copy


def copy_without_annotations(function: FunctionType) -> FunctionType:
    """Return a function that differs only in having no annotations."""
    copy = FunctionType(function.__code__, function.__globals__, None, function.__defaults__, function.__closure__)
    for name in ("__doc__", "__kwdefaults__", "__module__", "__name__", "__qualname__"):
        setattr(copy, name, getattr(function, name))
    vars(copy).update(vars(function))
    return copy


def read_annotations(cls: type) -> dict[str, Any]:
    """Return the annotations in the body of a class, with placeholders for undefined names; none if they fail."""
    with suppress(Exception):
        return inspect.get_annotations(cls, format=Format.FORWARDREF)
    return {}


def read_global(namespace: dict[str, Any], name: str) -> Any:
    """Return a global of a module, or None. A lazy import is carried out, as by the first use of its name."""
    if type(namespace.get(name)) is LAZY_IMPORT:
        with suppress(Exception):  # the model may never use it, and otherwise gets the error itself
            namespace[name] = namespace[name].resolve()
    return namespace.get(name)


def split_count(counter: count[int]) -> tuple[int, int]:
    """Return the next value and the step. Raises ValueError unless both are integers.

    Python no longer copies a counter. Only its text, such as "count(3, 2)", shows them without advancing it.
    """
    start, _, step = repr(counter).removeprefix("count(").removesuffix(")").partition(",")
    return int(start), int(step or 1)


def list_instructions(code: CodeType) -> Iterator[dis.Instruction]:
    """Yield the instructions of code, without the compiler's shortcuts. Each literal has an opname that ends in _CONST.

    Since 3.14, `all(x for x in y)` tests whether `all` is the built-in, and if so runs a loop in place of the call.
    The author has written neither that `is` nor that loop. Their instructions have the position of the name `all`.
    """
    instructions = list(dis.get_instructions(code))
    shortcut = None
    for index, instruction in enumerate(instructions):
        shortcut = _find_shortcut(instructions[index : index + 6]) or shortcut
        if shortcut and instruction.offset < shortcut.argval and instruction.positions == shortcut.positions:
            continue
        yield instruction._replace(opname="LOAD_CONST") if _loads_common_literal(instruction) else instruction


def _find_shortcut(instructions: Sequence[dis.Instruction]) -> dis.Instruction | None:
    """If these instructions begin a shortcut, return the jump that skips it."""
    is_test = [each.opname for each in instructions[:3]] == ["COPY", "LOAD_COMMON_CONSTANT", "IS_OP"]
    if not is_test or _loads_common_literal(instructions[1]):  # `case True` begins in the same way
        return None
    return next((each for each in instructions if each.opname == "POP_JUMP_IF_FALSE"), None)


def _loads_common_literal(instruction: dis.Instruction) -> bool:
    if instruction.opname == "LOAD_COMMON_CONSTANT":  # in 3.14 it loads only built-ins, and `argval` is their index
        return sys.version_info >= (3, 15) and not callable(instruction.argval)
    return instruction.opname == "LOAD_SMALL_INT"
