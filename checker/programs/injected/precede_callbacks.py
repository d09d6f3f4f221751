"""Finds code of a program that can run although nothing that `precede_state` reads leads to it.

`precede_state` hashes the state of a running Python program, and leaves out the variables that no reachable code can
read again. That is wrong if other code exists: code that was handed to Python's standard library (the *library*), like
a replaced `JSONEncoder.default`, or that runs when an object is freed. Then this module raises `Opaque`, and the
program is checked without reading its state.

One search is enough, at the first request for the state: the code that runs after that is read, and so is all that it
can hand over.
"""

from __future__ import annotations

import _codecs
import codecs
import gc
import sys
from _weakref import ref
from collections.abc import Iterable
from functools import lru_cache
from types import FrameType, FunctionType, GeneratorType, ModuleType

import precede_virtual as virtual
from precede_bytecode import Opaque, analyse
from precede_library import PURE_MODULES, find_library

REGISTRIES = {"_py_warnings", "copyreg", "gc", "warnings", "weakref"}
"""The modules that call what the program has registered with them, even if it never names them again."""
_NOT_FOLLOWED = ModuleType, FrameType, type(lru_cache(len))  # the caches of `typing` hold the program's classes

_native_registrations: list[str] = []
"""The functions that have been called to store a callback in the interpreter itself, where it cannot be found."""


def watch_registrations() -> None:
    """Note from now on each call that registers an audit hook, a codec or a codec's error handler."""

    def watch(module: ModuleType, name: str) -> None:
        def register(*arguments):
            _native_registrations.append(f"{module.__name__}.{name}")
            return real(*arguments)

        real = virtual.patch(module, name, virtual.Function(register))

    watch(sys, "addaudithook")
    for module in (codecs, _codecs):
        watch(module, "register")
        watch(module, "register_error")


def _is_own(function: object) -> bool:
    """Return whether an object is a function of the program."""
    if type(function) is not FunctionType:
        return False
    # The methods that the library generates for its named tuples belong to no module.
    return find_library(function.__globals__) is None and function.__globals__.get("__name__") in sys.modules


def refuse_callbacks() -> None:
    """Raise Opaque if the program has a finalizer, or if the library holds one of its functions."""
    if _native_registrations:
        raise Opaque(f"has called {_native_registrations[0]}")
    modules = [each for each in sys.modules.values() if type(each) is ModuleType]
    # The roots of the search: the variables of those modules, and below the callbacks of all weak references.
    held = [vars(each) for each in modules if find_library(vars(each)) in PURE_MODULES | REGISTRIES]
    objects = gc.get_objects()
    for cls in {id(type(each)): type(each) for each in objects}.values():
        if any(_is_own(vars(base).get("__del__")) for base in cls.__mro__):
            raise Opaque("defines __del__")
    for each in objects:
        if issubclass(type(each), ref):
            held.append(ref.__callback__.__get__(each))
        elif type(each) is GeneratorType and each.gi_frame and find_library(each.gi_frame.f_globals) is None:
            analyse(each.gi_code).list_names()  # it refuses a generator that does something when it is freed
    if function := next(filter(_is_own, _list_functions(held)), None):
        raise Opaque(f"has handed its function {function.__name__} to Python's library")


def _list_functions(pending: list) -> Iterable[FunctionType]:
    """Yield the functions that some objects hold, directly or through other objects. This empties the list."""
    seen = {id(sys.modules): sys.modules}
    while pending:
        value = pending.pop()
        if id(value) in seen or issubclass(type(value), _NOT_FOLLOWED):
            continue
        seen[id(value)] = value
        if type(value) is FunctionType:
            yield value
            pending += value.__closure__ or ()
        else:
            pending += gc.get_referents(value)
