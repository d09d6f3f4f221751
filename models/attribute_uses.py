"""Reads a model's bytecode and source to tell whether the model uses one of its attributes itself.

Two decisions depend on that. A method `recover` that the model never calls is meant for precede to call (a *hook*);
otherwise it may be the model's own helper. And an attribute `laod` that nothing reads is a misspelling of `load`.

`uses_attribute` reads the bytecode of the model's classes. `find_use` also searches the source of all the user's files,
and allows for reflection, since a model is refused only if the name is certainly unused.
"""

from __future__ import annotations

import ast
import dataclasses
import dis
import inspect
import sys
from collections.abc import Iterable, Iterator
from enum import IntEnum
from itertools import pairwise
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

GENERATED_METHODS = ("__eq__", "__hash__", "__repr__", "__annotate__")
"""A dataclass reads or names all its fields in these, whether or not the model needs them."""
FIELD_LISTS = frozenset({
    "__annotations__", "__annotations_cache__", "__dataclass_fields__", "__match_args__", "__slots__",
    "__slotnames__", "__static_attributes__",
})  # fmt: skip
"""A class lists the names of its attributes in these, which is no use of them."""
REFLECTION = frozenset({
    "getattr", "getattr_static", "__getattribute__", "__dict__", "vars", "dir", "getmembers", "attrgetter",
    "methodcaller", "locals", "eval", "exec",
})  # fmt: skip
"""The names with which code can read an attribute that it does not spell out."""
PLAIN_DECORATORS = ("property", "cached_property", "staticmethod", "classmethod", "cache", "lru_cache", "override")
"""Any other decorator may register its method, to be called without its name."""


class Use(IntEnum):
    """How sure it is that a user's code reads an attribute."""

    NONE = 0
    POSSIBLE = 1
    EVIDENT = 2


def nested_code(code: CodeType) -> Iterator[CodeType]:
    """Yield `code`, and that of all functions and comprehensions inside it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_code(constant)


def reachable_code(members: Iterable[Any], excluded: Iterable[Any] = ()) -> Iterator[CodeType]:
    """Yield the code of functions, properties and classes, of their nested functions, and of the functions and classes
    of their own modules that they name. Those in `excluded` are not entered."""
    stack, seen = list(members), set(map(id, excluded))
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


def uses_attribute(cls: type, name: str) -> bool:
    """Return whether the rest of a model may use its attribute `name`: directly, from a table, or by `getattr`."""
    own = inspect.getattr_static(cls, name, None)
    method = getattr(cls, name) if inspect.isroutine(own) else None
    ignored = FIELD_LISTS | {name}
    members = [member for base in cls.__mro__ for key, member in vars(base).items() if key not in ignored]
    if method is not None and any(part is method for member in members for part in _flatten(member)):
        return True
    codes = [code for code in reachable_code(members, [method]) if not _is_generated(code)]
    constants = [*members, *(code.co_consts for code in codes)]
    # The name may occur as a string, in a constant or a table, and then be passed to `getattr`.
    is_spelled = any(type(part) is str and part == name for constant in constants for part in _flatten(constant))
    if is_spelled and any("getattr" in code.co_names for code in codes):
        return True
    if any("methodcaller" in code.co_names and name in code.co_consts for code in codes):
        return True
    return any(name in code.co_names and _may_load_from_model(cls, code, name) for code in codes)


def _is_generated(code: CodeType) -> bool:
    """Return whether this may be a method that `dataclass` or attrs adds to a class."""
    # Both compile some methods from text, and take others from their own modules.
    return (
        code.co_name in GENERATED_METHODS
        or code.co_qualname.startswith("__create_fn__.")
        or code.co_filename == dataclasses.replace.__code__.co_filename
        or code.co_filename.startswith("<attrs generated ")
        or code.co_filename.endswith(("/attr/_make.py", "\\attr\\_make.py"))
    )


def find_use(cls: type, name: str) -> Use:
    """Return whether the user's files, and those that they import, read the attribute `name` of a model.

    The answer is NONE only if the name occurs nowhere but in definitions, and nothing reads attributes by reflection.
    """
    if uses_attribute(cls, name):
        return Use.EVIDENT
    owners = {"self", "cls", "model", *(base.__name__ for base in cls.__mro__)}
    uses = []
    for tree in map(_parse_module, _list_user_modules(cls)):
        if tree is None:
            uses.append(Use.POSSIBLE)
        else:
            harmless = {node.func for node in ast.walk(tree) if isinstance(node, ast.Call) and _spells_name_out(node)}
            uses += [_classify_use(node, name, owners) for node in ast.walk(tree) if node not in harmless]
    return max(uses, default=Use.POSSIBLE)


def is_read_from_class(cls: type, name: str) -> bool:
    """Return whether the user's files read the attribute `name` from a model's class, as in `type(self).name`."""
    owners = {"type(self)", "self.__class__", "__class__", "cls", *(base.__name__ for base in cls.__mro__)}
    return any(
        isinstance(node, ast.Attribute) and node.attr == name and ast.unparse(node.value) in owners
        for tree in filter(None, map(_parse_module, _list_user_modules(cls)))
        for node in ast.walk(tree)
    )


def _parse_module(module: ModuleType) -> ast.Module | None:
    """Return the syntax tree of a module; None if it has no source, as in a notebook."""
    try:
        return ast.parse(Path(vars(module)["__file__"]).read_bytes())
    except KeyError, TypeError, OSError, SyntaxError, ValueError:
        return None


def _spells_name_out(call: ast.Call) -> bool:
    """Return whether this is a call such as `getattr(x, "name", None)`, which can read only the name that it shows."""
    match call:
        case ast.Call(ast.Name("getattr"), [_, ast.Constant(str(name)), *_]):
            return name not in REFLECTION
    return False


def _classify_use(node: ast.AST, name: str, owners: set[str]) -> Use:
    """Return how sure it is that one syntax node reads the attribute `name` of the model.

    `owners` are the names that commonly stand for the model, such as `self`.
    """
    match node:
        case ast.Attribute(ast.Name(owner), word, ast.Load()) if word == name and owner in owners:
            return Use.EVIDENT
        case ast.Attribute(attr=word, ctx=ast.Load()) | ast.Name(word, ast.Load()) | ast.alias(word):
            is_possible = word == name or word in REFLECTION
        case ast.Constant(str(text)):
            is_possible = text == name or f".{name}" in text  # as in "{0.name}".format(model)
        case ast.Call(ast.Name(word) | ast.Attribute(attr=word), [ast.Name(owner), *_]):
            is_possible = word in ("asdict", "astuple") and owner in owners
        case ast.MatchClass():
            is_possible = name in node.kwd_attrs or (bool(node.patterns) and ast.unparse(node.cls) in owners)
        case ast.FunctionDef() if node.name == name:
            decorators = (ast.unparse(each).partition("(")[0].rpartition(".")[2] for each in node.decorator_list)
            is_possible = any(decorator not in PLAIN_DECORATORS for decorator in decorators)
        case _:
            is_possible = False
    return Use.POSSIBLE if is_possible else Use.NONE


def _list_user_modules(cls: type) -> list[ModuleType]:
    """Return the modules of a model's classes, and all that these import except for installed packages."""
    # A module is imported if it, or one of its classes or functions, is a global of another. `isinstance` would run a
    # proxy among those globals.
    homes = (sys.modules.get(base.__module__) for base in cls.__mro__ if not _is_library(base.__module__))
    modules = list(dict.fromkeys(filter(None, homes)))
    for module in modules:  # the list grows
        for value in list(vars(module).values()):
            home: Any = sys.modules.get(value.__module__) if issubclass(type(value), type | FunctionType) else value
            if issubclass(type(home), ModuleType) and home not in modules and not _is_library(home.__name__):
                folders = Path(vars(home).get("__file__") or "").parts
                modules += [] if {"site-packages", "dist-packages"} & set(folders) else [home]
    return modules


def _is_library(module: str) -> bool:
    package = module.partition(".")[0]
    return package == "precede" or package in sys.stdlib_module_names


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
