"""Reads a model's bytecode to tell whether the model uses one of its attributes itself.

That distinguishes a helper from a hook of the same name, and from a misspelt attribute of the interface.
"""

from __future__ import annotations

import dis
import inspect
import sys
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

GENERATED_METHODS = ("__eq__", "__hash__", "__repr__")
"""A dataclass reads all its fields in these, whether or not the model needs them."""


def nested_code(code: CodeType) -> Iterator[CodeType]:
    """Yield `code`, and that of all functions and comprehensions inside it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_code(constant)


def reachable_code(members: Iterable[Any], excluded: Any = None) -> Iterator[CodeType]:
    """Yield the code of functions, properties and classes, of their nested functions, and of the functions and classes
    of their own modules that they name. The function `excluded` is not entered."""
    stack, seen = list(members), {id(excluded)}
    while stack:
        member = stack.pop()
        if id(member) in seen:
            continue
        seen.add(id(member))
        if isinstance(member, type):
            stack += vars(member).values()
        elif not inspect.isfunction(member):
            if isinstance(member, property) or inspect.ismethoddescriptor(member):
                parts = (getattr(member, part, None) for part in ("fget", "fset", "func", "__wrapped__"))
                stack += filter(None, parts)
        else:
            stack += [member.__wrapped__] if hasattr(member, "__wrapped__") else []
            for code in nested_code(member.__code__):
                yield code
                named = filter(callable, map(member.__globals__.get, code.co_names))
                stack += [value for value in named if getattr(value, "__module__", "") == member.__module__]


def is_built_in_class(cls: type) -> bool:
    """Return whether a class comes with precede's models."""
    return cls.__module__.startswith("precede.models.")


def uses_attribute(cls: type, name: str, others: Iterable[Any] = ()) -> bool:
    """Return whether the rest of a model may use its attribute `name`: directly, from a table, or by `getattr`.

    `others` are further functions and classes that may be given the model.
    """
    own = inspect.getattr_static(cls, name, None)
    method = getattr(cls, name) if inspect.isroutine(own) else None
    members = [member for base in cls.__mro__ for key, member in vars(base).items() if key != name]
    if method is not None and any(part is method for member in members for part in _flatten(member)):
        return True
    codes = [code for code in reachable_code([*members, *others], method) if code.co_name not in GENERATED_METHODS]
    constants = [*members, *(code.co_consts for code in codes)]
    is_spelled = any(type(part) is str and part == name for constant in constants for part in _flatten(constant))
    if is_spelled and any("getattr" in code.co_names for code in codes):
        return True
    return any(name in code.co_names and _may_load_from_model(cls, code, name) for code in codes)


def is_used_by_user_code(cls: type, name: str) -> bool:
    """Like `uses_attribute`, but also count the rest of the model's files, such as properties, and their imports."""
    homes = [sys.modules.get(base.__module__) for base in cls.__mro__[:-1] if not is_built_in_class(base)]
    namespaces = [vars(home) for home in homes if home is not None]
    namespaces += [vars(module) for namespace in namespaces for module in _list_modules_beside(namespace)]
    others = [value for namespace in namespaces for value in namespace.values() if _is_user_code(value)]
    return uses_attribute(cls, name, others)


def _list_modules_beside(namespace: Mapping[str, Any]) -> list[ModuleType]:
    """Return the modules that a module imports from its own folder."""
    folder = Path(namespace.get("__file__") or "in-the-current-folder").resolve().parent
    modules = [value for value in namespace.values() if isinstance(value, ModuleType)]
    return [module for module in modules if Path(vars(module).get("__file__") or "/").resolve().parent == folder]


def _is_user_code(value: Any) -> bool:
    if not isinstance(value, type) and not inspect.isfunction(value):
        return False
    package = str(value.__module__).partition(".")[0]
    return package != "precede" and package not in sys.stdlib_module_names


def _flatten(value: Any, levels: int = 3) -> Iterator[Any]:
    """Yield a value and, if it is a built-in container, its items."""
    yield value
    if levels and type(value) in (tuple, list, frozenset, set, dict):
        for part in value.items() if type(value) is dict else value:
            yield from _flatten(part, levels - 1)


def _may_load_from_model(cls: type, code: CodeType, name: str) -> bool:
    """Return whether `code` may take the attribute `name` from the model, unlike `state.recover()` in its methods."""
    bases = {base.__name__ for base in cls.__mro__}
    is_model_method = not bases.isdisjoint(code.co_qualname.split("."))
    for previous, instruction in pairwise(i for i in dis.get_instructions(code) if i.opname != "EXTENDED_ARG"):
        if instruction.argval != name or instruction.opname not in ("LOAD_ATTR", "LOAD_METHOD", "LOAD_SUPER_ATTR"):
            continue
        # The previous instruction loads the object. One that loads two variables at once has the object last.
        owner = previous.argval[-1] if isinstance(previous.argval, tuple) and previous.argval else previous.argval
        if instruction.opname == "LOAD_SUPER_ATTR":
            return True
        if previous.opname == "LOAD_GLOBAL":
            is_model = owner in bases
        elif "LOAD_FAST" in previous.opname or previous.opname == "LOAD_DEREF":
            # In the model's methods, the model is the first parameter or a closure variable. Elsewhere it may be any
            # variable but `self`, which is an object of another class.
            is_model = (
                owner in ("self", *code.co_varnames[:1], *code.co_freevars) if is_model_method else owner != "self"
            )
        else:
            is_model = True
        if is_model:
            return True
    return False
