"""Finds the functions and the integer constants of a model, by reading its bytecode and the objects that it refers to.

A model is a user's Python class for a message-ordering algorithm, and `precede prove` tests it in long random runs. A
bug behind `if number > 500` shows only in a run with over 500 messages, so the constants decide how large the runs are.
The functions tell which lines the runs should reach. Finding too much only makes the runs larger than needed.
"""

from __future__ import annotations

import dis
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cached_property, partial
from pathlib import PurePath
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from precede.checker.core.bytecode import original_code
from precede.checker.core.trace.probed_calls import PACKAGE_FOLDERS

HANDLERS = ("start", "send", "receive", "signal", "internal")
"""The methods of a model that a run calls. The search begins with them."""
IMPLICIT = ("__init__", "__post_init__", "__call__", "__get__", "__set__", "_value_")
"""Members that Python uses although no code names them."""
MAX_EXPONENT = 16
"""No run has more than 2**16 messages, so larger powers of two are of no use."""
MAX_BITS = 2000
"""A longer number is no count that a run could reach, and Python may refuse to print it (from 641 digits on)."""


class ModelCode:
    """The functions and integers that are reachable by name from `roots`, which are models or functions.

    The search follows globals, closures, defaults and attributes, but does not enter the standard library.
    """

    def __init__(self, roots: Iterable[object]) -> None:
        roots = list(roots)
        self.functions: list[CodeType] = []
        """The functions in the user's source files."""
        self.files: set[str] = set()
        """Those files, and the ones of which only a lambda is used."""
        self.constants: set[int] = set()
        """The absolute values of the integers."""
        self._own_packages = {_top_package(getattr(root, "__module__", None)) for root in roots} | {"precede"}
        """The packages that count as the user's source even if they are installed."""
        self._seen: dict[int, object] = {}  # the visited values by id; keeping them stops an id from being reused
        self._user_objects: list[object] = []  # the instances, classes and modules whose attributes are searched
        self._names_in_code = {*HANDLERS, *IMPLICIT}  # the attributes and globals that the code found so far names
        self._names_with_super: set[str] = set()  # those of them in a function that calls `super`
        self._has_powers = False  # whether some code uses **, << or >>
        for root in roots:
            self._visit(root)
        count = 0
        while count != len(self._seen):  # a newly found function may name more attributes of the objects found so far
            count = len(self._seen)
            for member in [member for owner in self._user_objects for member in self._members(owner)]:
                self._visit(member)
        if self._has_powers:  # such as 1 << BITS
            self.constants |= {2**bits for bits in self.constants if bits <= MAX_EXPONENT}

    def _visit(self, value: Any) -> None:
        """Record a value if it is an integer, and visit whatever it contains or refers to."""
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value
        parts: Iterable[object] = ()
        if isinstance(value, int) or (isinstance(value, float) and value.is_integer()):
            if int(value).bit_length() <= MAX_BITS:
                self.constants.add(abs(int(value)))
        elif isinstance(value, tuple | list | set | frozenset):
            parts = (*value, type(value))
        elif isinstance(value, dict):
            parts = value.items()
        elif isinstance(value, range):
            parts = (value.start, value.stop)
        elif isinstance(value, MethodType | staticmethod | classmethod):
            parts = (value.__func__,)
        elif isinstance(value, property):
            parts = (value.fget,)
        elif isinstance(value, partial | cached_property):
            parts = (value.func, getattr(value, "args", ()), getattr(value, "keywords", ()))
        elif isinstance(value, FunctionType):
            parts = self._read_function(value)
        elif _is_user_module(value.__name__ if isinstance(value, ModuleType) else getattr(value, "__module__", None)):
            self._user_objects.append(value)
            # A decorator keeps its function in `__wrapped__`, and a named tuple its defaults in `_field_defaults`.
            parts = (type(value), *map(getattr(value, "__dict__", {}).get, ("__wrapped__", "_field_defaults")))
        for part in parts:
            self._visit(part)

    def _members(self, owner: object) -> Iterator[object]:
        """Yield the attributes that some code names; overridden ones only if that code uses `super`."""
        namespaces = [getattr(one, "__dict__", {}) for one in (owner.__mro__ if isinstance(owner, type) else (owner,))]
        for name in self._names_in_code:
            found = [namespace[name] for namespace in namespaces if name in namespace]
            yield from found if name in self._names_with_super else found[:1]

    def _read_function(self, function: FunctionType) -> Iterator[object]:
        """Yield the values that a function of the user refers to. Its code is read as it was before instrumentation."""
        if _is_user_module(function.__module__):
            yield from (function.__defaults__, function.__kwdefaults__)
            for cell in function.__closure__ or ():
                with suppress(ValueError):
                    yield cell.cell_contents
            yield from self._read_code(original_code.get(function, function.__code__), function.__globals__)

    def _is_user_source(self, file: str, namespace: dict[str, Any]) -> bool:
        """Return whether code is neither generated nor part of a library. The model itself may be installed."""
        is_generated = file == "<string>" or file.startswith("<attrs generated")
        is_installed = not PACKAGE_FOLDERS.isdisjoint(PurePath(file).parts)
        return not is_generated and (not is_installed or _top_package(namespace.get("__name__")) in self._own_packages)

    def _read_code(self, code: CodeType, namespace: dict[str, Any]) -> Iterator[object]:
        """Record a function and the names in it; yield the constants and globals that its bytecode loads."""
        if self._is_user_source(code.co_filename, namespace):
            self.files.add(code.co_filename)
            if not code.co_name.startswith("<"):  # as in <lambda> and <listcomp>
                self.functions.append(code)
        self._names_in_code.update(code.co_names)
        if "super" in code.co_names:
            self._names_with_super.update(code.co_names)
        previous = None
        for instruction in dis.get_instructions(code):
            value = instruction.argval
            if isinstance(value, CodeType):
                yield from self._read_code(value, namespace)
            elif instruction.opname == "LOAD_GLOBAL":
                yield namespace.get(value)
            elif instruction.opname == "BINARY_OP":
                self._has_powers |= instruction.argrepr.startswith(("**", "<<", ">>"))
            elif instruction.opname.endswith(("_CONST", "_SMALL_INT")) and previous != "__marks__":
                yield value  # `__marks__[i]` is code that precede has inserted, to count how often a step is taken
            previous = value


def _top_package(module: str | None) -> str:
    return (module or "builtins").partition(".")[0]


def _is_user_module(module: str | None) -> bool:
    name = module or "builtins"
    is_precede = name.startswith("precede.checker") or name == "precede.models.interface"
    return name.partition(".")[0] not in sys.stdlib_module_names and not is_precede
