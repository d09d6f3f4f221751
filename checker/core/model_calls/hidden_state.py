"""Detects a model that keeps state outside its state values, in a variable that its code can reach.

Variables are the attributes of the model and of its classes, and the globals, closures and default arguments of its
functions, with everything that they hold. The search for them does not enter libraries.

Changing one is no error, since a cache or a log changes too. It is an error if a result depends on it, as when a model
puts `self.count` into each packet. So after a change each call is repeated with the initial values, and earlier calls
are repeated with the present ones.
"""

import copyreg
import gc
import random
import sys
import threading
import time
from array import array
from collections import ChainMap, OrderedDict, UserDict, UserList, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from enum import Enum
from functools import partial
from itertools import islice, takewhile
from queue import Queue
from random import Random
from types import BuiltinMethodType, CellType, CodeType, FunctionType, ModuleType, SimpleNamespace
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary, WeakValueDictionary

from precede.models import Model
from precede.models.introspection import ANNOTATION_FUNCTIONS, MAPPINGS
from ..code.classes import is_bookkeeping, slots_of
from ..code.reach import (
    CACHED_FUNCTION,
    WRAPPERS,
    Link,
    Walk,
    is_checker_module,
    is_user_module,
    link_each,
    list_defaults,
    list_wrapped,
)
from ..identity import ATOMIC_TYPES, shape_of
from ..incarnations import holds_tagged_message

MAX_STORED_CALLS = 64
"""This many of the first calls are stored for repetition, and as many of the latest."""
FULL_TEST_SECONDS = 0.5
"""Once repeated calls have taken this much CPU time, only a sample of the calls is tested."""
SECONDS_PER_CALL = 5e-6
"""The mean overhead per call that the sampling aims at."""
ITEMS_PER_CALL = 1000
"""Larger tables are compared with their saved values only every few calls."""
COMPLETE_TESTS = 16
"""The first tests repeat all stored calls. Later ones do so at each power of two, and else repeat one call."""
STRIDE = 37
"""The distance between the stored calls that two tests repeat. A prime spreads them over the whole list."""


class Call(NamedTuple):
    """A completed model call, with its validator and its validated result."""

    method: str
    validate: Callable[..., Any]
    arguments: tuple[Any, ...]
    result: Any


class HiddenStateDetector:
    """Watches the variables of one model, and tests whether their changes affect its results."""

    def __init__(self, model: Model, start_all: Callable[[], None], repeats: Callable[[Call], bool]) -> None:
        """`start_all` calls `start` for every process; `repeats` says whether a call gives the same result again."""
        self._model, self._start_all, self._repeats = model, start_all, repeats
        self.initial = Snapshot(model)
        """The variables as they were before the model's first call."""
        self._module_count = len(sys.modules)
        self._started: Snapshot | None = None
        """The variables after `start` has run for every process; taken when a test first needs them."""
        self.calls: list[Call] = []
        """The first calls, and then the latest ones as a ring."""
        self._call_count = self._test_count = 0
        self._next_tested_call = 0
        self._test_seconds = 0.0
        self._misses: dict[Any, int] = {}
        """For each cached function, its number of misses when its keys were last inspected."""

    def find_dependent_call(self, call: Call) -> Call | None:
        """Record a new call. Return it or an earlier one if its result depends on a variable that has changed."""
        self._call_count += 1
        if len(sys.modules) != self._module_count:  # the model may have imported a module that has variables
            with self.initial.restored():
                self.initial, self._started = Snapshot(self._model), None
            self._module_count = len(sys.modules)
        # Store the call. Beyond the first ones, only a sample is tested.
        if self._call_count <= 2 * MAX_STORED_CALLS:
            self.calls.append(call)
        else:
            self.calls[MAX_STORED_CALLS + self._call_count % MAX_STORED_CALLS] = call
            if self._call_count < self._next_tested_call:
                return None
        # While no variable has changed, there is nothing to test.
        if call.method == "start" or self.initial.is_current():
            self._next_tested_call = self._call_count + self.initial.size // ITEMS_PER_CALL
            return None
        # Test, and put the next test off for as many calls as keeps the mean overhead small.
        start_time = time.thread_time()
        dependent = self._find_unrepeatable_call(call)
        seconds = time.thread_time() - start_time
        self._test_seconds += seconds
        if self._test_seconds > FULL_TEST_SECONDS:
            self._next_tested_call = self._call_count + int(seconds / SECONDS_PER_CALL)
        return dependent

    def read_generators(self) -> list[Any]:
        """Return the states of the random number generators that the model can reach."""
        return [Random.getstate(generator) for generator in self.initial.generators]

    def is_unchanged(self) -> bool:
        """Return whether all variables have their initial values, or the constants that `start` has stored."""
        return self.initial.is_current() or (self._started is not None and self._started.is_current())

    def clear_cached_messages(self) -> None:
        """Clear each `functools` cache with a new key that holds a message tagged with its sender's restart: the cache
        would confuse it with an equal message from another restart."""
        for function in self.initial.cached_functions:
            misses = function.cache_info().misses
            new_keys = islice(reversed(cache_table(function)), max(0, misses - self._misses.get(function, 0)))
            if any(map(holds_tagged_message, new_keys)):
                function.cache_clear()
                misses = 0
            self._misses[function] = misses

    def _find_unrepeatable_call(self, call: Call) -> Call | None:
        """Repeat `call` with the initial variables, and stored calls with the present ones; return one that differs."""
        with self.initial.restored():
            if self._started is None:  # `start` may store constants, such as the number of processes
                self._start_all()
                self._started = Snapshot(self._model)
            self._started.restore()
            if not self._repeats(call):
                return call
        self._test_count += 1
        repeats_all = self._test_count <= COMPLETE_TESTS or self._test_count.bit_count() == 1
        old_calls = self.calls if repeats_all else [self.calls[self._test_count * STRIDE % len(self.calls)]]
        return next((old for old in old_calls if old.method != "start" and not self._repeats(old)), None)


_WRAPPED_CONTAINERS = (UserDict, UserList, ChainMap, Queue, WeakKeyDictionary, WeakValueDictionary)
_NAMESPACES = (Model, SimpleNamespace, threading.local, *_WRAPPED_CONTAINERS)
_MISSING = object()


class Variable(NamedTuple):
    """A mutable container or namespace. `read` returns a shallow copy, which equals `live` until something changes."""

    path: str
    """Its name in messages. For a namespace, the prefix of the names of its members, such as "self."."""
    live: Any
    """The object itself, or a `_LiveView` of it."""
    read: Callable[[], Any]
    write: Callable[[Any], object]
    """Sets the contents back to a copy from `read`."""
    is_namespace: bool = False
    """Whether it holds attributes or globals by name, so that messages name the members that have changed."""


class Snapshot:
    """The saved values of a model's variables. `size` is their total number of items.

    `generators` are the random number generators that the model can reach, and `cached_functions` its functions under
    a cache of `functools`.
    """

    def __init__(self, model: Model) -> None:
        finder = _VariableFinder(model)
        self._variables = finder.variables
        self.cached_functions = finder.cached_functions
        # The functions of the module `random` share one hidden generator.
        reached = (getattr(random, "_inst", None) if value is random else value for _, value in finder.seen.values())
        self.generators = [value for value in reached if isinstance(value, Random)]
        # Two parallel lists, so that one `==` tells whether anything has changed.
        self._live = [variable.live for variable in self._variables]
        self._saved = [variable.read() for variable in self._variables]
        self.size = sum(map(len, self._saved))

    def is_current(self) -> bool:
        """Return whether all variables still have the saved values."""
        return _is_equal(self._live, self._saved)

    def changed_paths(self) -> list[str]:
        """Return the names of the variables that have changed, such as `self.seen`."""
        paths = []
        for variable, saved in self._changed_variables():
            if variable.is_namespace:
                now = variable.read()
                names = (name for name in now | saved if now.get(name, _MISSING) is not saved.get(name, _MISSING))
                paths += [variable.path + name for name in names]
            else:
                paths.append(variable.path)
        return paths

    def restore(self) -> None:
        """Give all variables their saved values."""
        for variable, saved in self._changed_variables():
            variable.write(saved)

    @contextmanager
    def restored(self) -> Iterator[None]:
        """Give all variables their saved values inside the block, and their present ones after it."""
        present = [(variable, variable.read()) for variable, _ in self._changed_variables()]
        try:
            self.restore()
            yield
        finally:
            self.restore()
            for variable, value in present:
                variable.write(value)

    def _changed_variables(self) -> list[tuple[Variable, Any]]:
        pairs = zip(self._variables, self._saved, strict=True)
        return [(variable, saved) for variable, saved in pairs if not _is_equal(variable.live, saved)]


@contextmanager
def isolate_caches(model: Model) -> Iterator[Callable[[], None]]:
    """Keep values that the block passes to a model out of its later results, even if the model memoises functions.

    Caches are keyed by `==`, so a stand-in for a number would otherwise be returned for the number itself. The
    block gets a function that does the same between its own calls.
    """
    finder = _VariableFinder(model, enters_built_in=True)
    saved = [(variable, variable.read()) for variable in finder.variables]

    def reset() -> None:
        for clear in finder.cache_clearers:
            clear()
        for variable, value in saved:
            if not _is_equal(variable.live, value):
                variable.write(value)

    for clear in finder.cache_clearers:
        clear()
    try:
        yield reset
    finally:
        reset()


def find_variables(model: Model, root: object = None) -> dict[int, tuple[str, Any]]:
    """Return all objects that the code of a model, or else of `root`, can reach, each with its name, by address."""
    return _VariableFinder(model, root=root).seen


def find_label_owners(model: Model) -> set[str]:
    """Return the names of the classes in a model's module that are part of it: its own, its bases, and used helpers.

    One file may define several models. Coverage of labelled statements is reported only for these classes.
    """
    used = (value for _, value in find_variables(model).values() if isinstance(value, type))
    classes = *type(model).__mro__, *(cls for cls in used if not issubclass(cls, Model))
    return {cls.__name__ for cls in classes if cls.__module__ == type(model).__module__}


class _VariableFinder(Walk):
    """Finds the variables among all objects that the code of a model can reach.

    It enters only the user's modules and, with `enters_built_in`, the models that come with precede.
    """

    leaf_types = ATOMIC_TYPES

    def __init__(self, model: Model, enters_built_in: bool = False, root: object = None) -> None:
        super().__init__()
        self._model, self._enters_built_in = model, enters_built_in
        self.variables: list[Variable] = []
        self.cache_clearers: list[Callable[[], object]] = []
        self.cached_functions: list[Any] = []
        """The user's functions under `functools.cache` or `lru_cache`."""
        self.run([("self", model if root is None else root)])
        self.variables += [_globals_variable(namespace, self.names) for namespace in self.modules.values()]

    def visit(self, path: str, value: Any) -> Iterator[Link]:
        """Add the variables that `value` itself consists of, and yield the objects to which it leads."""
        value_type = type(value)
        if value_type in WRAPPERS:
            yield from link_each(list_wrapped(value), path)
        elif value_type is BuiltinMethodType:
            yield path, value.__self__
        elif value_type is FunctionType:
            yield from self._visit_function(value)
        elif value_type is CellType:
            self.variables.append(_slots_variable(path, value, {"cell_contents": CellType.cell_contents}))
            with suppress(ValueError):
                yield path, value.cell_contents
        elif isinstance(value, ModuleType):
            if self._is_user_module(value.__name__):
                self.modules[id(vars(value))] = vars(value)
        elif isinstance(value, type):
            if self._is_user_module(value.__module__):
                yield from self._visit_class(value)
        else:
            yield from self._visit_items(path, value)
            yield from self._visit_attributes(path, value)

    def _visit_function(self, function: FunctionType) -> Iterator[Link]:
        name = function.__name__
        yield from ((f"{name}.{key}", part) for key, part in vars(function).items())
        if not self._is_user_module(function.__globals__.get("__name__", "")):
            return
        self.modules[id(function.__globals__)] = function.__globals__
        names = set(_referenced_names(function.__code__))
        self.names |= names
        yield from ((key, sys.modules[key]) for key in sorted(names) if key in sys.modules)  # imports in the function
        cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
        yield from ((f"the closure variable {free}", cell) for free, cell in cells if not free.startswith("__"))
        yield from link_each(list_defaults(function), f"a default argument of {name}")
        self.variables.append(_container_variable(f"{name}.", vars(function), is_namespace=True))

    def _visit_class(self, cls: type) -> Iterator[Link]:
        getattr(copyreg, "_slotnames", id)(cls)  # caches a list in the class, as the first `deepcopy` would do later
        members = vars(cls)
        yield from link_each(cls.__bases__)
        for name, member in members.items():
            if name in ANNOTATION_FUNCTIONS:
                continue
            is_generated = (name.startswith("__") and name.endswith("__")) or is_bookkeeping(cls, name)
            if not is_generated or (type(member) is FunctionType and member.__code__.co_filename != "<string>"):
                yield f"{cls.__name__}.{name}", member

        def write(saved: dict[str, Any]) -> None:
            for name in members.keys() - saved.keys():
                type.__delattr__(cls, name)
            for name, member in saved.items():
                if members.get(name, _MISSING) is not member:
                    type.__setattr__(cls, name, member)

        self.variables.append(Variable(f"{cls.__name__}.", members, members.copy, write, is_namespace=True))

    def _visit_items(self, path: str, value: Any) -> Iterator[Link]:
        """Add `value` as a variable if it is a mutable container, and yield its items."""
        if isinstance(value, dict | list | set | deque | bytearray):
            self.variables.append(_container_variable(path, value))
        elif variable := _library_variable(path, value):
            self.variables.append(variable)
            items = variable.read()
            yield from link_each(items.values() if isinstance(items, dict) else items, path)
        if isinstance(value, MAPPINGS):
            yield from link_each(value.values(), path)
        elif isinstance(value, list | set | deque | tuple | frozenset):
            yield from link_each(value, path)

    def _visit_attributes(self, path: str, value: Any) -> Iterator[Link]:
        """Add the attributes and `__slots__` of a user's object as variables, and yield their values and its class."""
        value_type = type(value)
        has_dict = value_type.__dictoffset__ or isinstance(value, threading.local)
        attributes = getattr(value, "__dict__", {}) if has_dict else {}  # a TypeVar of Python 3.15 hides its dict
        if "__wrapped__" in attributes:  # such as a function under functools.cache
            yield path, (function := attributes["__wrapped__"])
            module = getattr(function, "__module__", None) or "builtins"
            if value_type is CACHED_FUNCTION and self._is_user_module(module):
                self.cached_functions.append(value)
            if hasattr(value_type, "cache_clear"):
                self.cache_clearers.append(value.cache_clear)
        if not isinstance(value, _NAMESPACES) and not self._is_user_module(value_type.__module__):
            return
        yield "", value_type
        if has_dict and not isinstance(value, Enum):
            self.variables.append(_container_variable(f"{path}.", attributes, is_namespace=True))
        if slots := slots_of(value_type):
            self.variables.append(variable := _slots_variable(f"{path}.", value, slots, is_namespace=True))
            attributes = attributes | variable.read()
        yield from ((f"{path}.{name}", part) for name, part in attributes.items())

    def _is_user_module(self, module: str) -> bool:
        is_built_in = module.startswith("precede.models.") and not is_checker_module(module)
        return is_user_module(module, self._model) or (self._enters_built_in and is_built_in)


class _LiveView:
    """A proxy whose `==` compares the current value of `read()`."""

    def __init__(self, read: Callable[[], Any]) -> None:
        self._read = read

    def __eq__(self, other: object) -> bool:
        return bool(self._read() == other)

    __hash__ = None  # type: ignore[assignment]


def _container_variable(path: str, value: Any, is_namespace: bool = False) -> Variable:
    base: Any = next(base for base in (OrderedDict, dict, list, set, deque, bytearray) if isinstance(value, base))

    def write(saved: Any) -> None:
        base.clear(value)
        (base.update if hasattr(base, "update") else base.extend)(value, saved)

    return Variable(path, value, partial(base, value), write, is_namespace)


def _globals_variable(namespace: dict[str, Any], names: set[str]) -> Variable:
    """Return the globals of a module as a variable. Only those that the model names are ever written."""

    def write(saved: dict[str, Any]) -> None:
        for name in names - saved.keys():
            namespace.pop(name, None)
        namespace.update(_select(saved, names))

    return Variable("the global ", namespace, namespace.copy, write, is_namespace=True)


def _slots_variable(path: str, owner: Any, descriptors: dict[str, Any], is_namespace: bool = False) -> Variable:
    """Return the slots of an object, or the content of a closure cell, as a variable that reads as a dict."""

    def read() -> dict[str, Any]:
        values = {}
        for name, descriptor in descriptors.items():
            with suppress(AttributeError, ValueError):  # not set
                values[name] = descriptor.__get__(owner)
        return values

    def write(saved: dict[str, Any]) -> None:
        for name in read().keys() - saved.keys():
            descriptors[name].__delete__(owner)
        for name, value in saved.items():
            descriptors[name].__set__(owner, value)

    return Variable(path, _LiveView(read), read, write, is_namespace)


def _library_variable(path: str, value: Any) -> Variable | None:
    """Return an array, a context variable or the table of `functools.cache` as a variable; None for other values."""
    read: Callable[[], Any]
    write: Callable[[Any], object]
    if type(value).__name__ == "ndarray" and value.flags.writeable:
        read, write = lambda: value.ravel().tolist(), partial(setattr, value, "flat")
    elif isinstance(value, array):
        read, write = value.__copy__, partial(value.__setitem__, slice(None))
    elif isinstance(value, ContextVar):
        try:
            value.get()
        except LookupError:  # it could not be unset again
            return None
        read, write = lambda: [value.get()], lambda saved: value.set(*saved)
    elif isinstance(value, CACHED_FUNCTION):
        return _cached_results(path, value) if value.cache_info().maxsize is None else _bounded_cache(path, value)
    else:
        return None
    return Variable(path, _LiveView(read), read, write)


def cache_table(function: Any) -> dict[Any, Any]:
    """Return the dict of a function under `functools.lru_cache`. That of a bounded cache must not be changed."""
    tables = [part for part in gc.get_referents(function) if type(part) is dict and part is not vars(function)]
    return tables[-1] if tables else {}  # `functools` offers no other way to it


def _cached_results(path: str, function: Any) -> Variable:
    """Return an unbounded cache as a variable. It reads as empty if its results are immutable, and so harmless."""
    table = cache_table(function)

    def shared() -> dict[Any, Any]:
        kind = type(next(iter(table.values()), None))
        return {} if kind in ATOMIC_TYPES or not shape_of(kind).may_change else table

    return Variable(path, _LiveView(shared), lambda: dict(shared()), _container_variable(path, table).write)


def _bounded_cache(path: str, function: Any) -> Variable:
    """Return a bounded cache as a variable that changes when it gets a mutable result, so that calls are repeated.

    It cannot be restored. Clearing it instead would hide the very state that the repeated calls should reveal.
    """
    table = cache_table(function)
    is_mutable: bool | None = None

    def read() -> list[int]:
        nonlocal is_mutable
        if table and is_mutable is None:
            # The keys, which are tuples or atomic, and the results come before the table.
            entries = takewhile(lambda part: part is not table, gc.get_referents(function))
            kinds = {type(part) for part in entries} - {type, tuple, *ATOMIC_TYPES}
            is_mutable = any(shape_of(kind).may_change for kind in kinds)
        return list(function.cache_info()[:2]) if is_mutable else []  # each hit or miss may have changed a result

    return Variable(path, _LiveView(read), read, lambda saved: None)


def _select(namespace: dict[str, Any], names: set[str]) -> dict[str, Any]:
    return {name: namespace[name] for name in sorted(names & namespace.keys())}


def _referenced_names(code: CodeType) -> Iterator[str]:
    """Yield the globals and attributes that `code` refers to, except dunder names (Python's and label coverage's)."""
    yield from (name for name in code.co_names if not name.endswith("__"))
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _referenced_names(constant)
        elif isinstance(constant, str) and "globals" in code.co_names:
            yield constant


def _is_equal(live: Any, saved: Any) -> bool:
    try:
        return bool(live == saved)
    except Exception:  # containers run an item's own `==` only if it was replaced, which is a change
        return False
