"""Pickles a model together with its code, for a process that is started afresh and not forked.

The user's files are not run again there: a script may lack a `__main__` guard, a notebook has no file, and a module's
globals may have been set after its import. Only libraries are imported. The user's modules and the instrumented ones
are registered with cloudpickle *by value*, so that it stores their code and not just their names.
"""

import linecache
import marshal
import pickle
import sys
from contextlib import ExitStack
from enum import Enum
from functools import cached_property, lru_cache
from gc import get_referents
from io import BytesIO
from types import CodeType, FunctionType, MemberDescriptorType, ModuleType
from typing import Any, NamedTuple

import cloudpickle

from precede.checker.imports.namespaces import read_namespace
from precede.checker.imports.scope import enter_scope, switch_scope
from precede.checker.support.pickling import DeferredValues
from ..code.reach import CACHED_FUNCTION, is_standard_module, is_user_module
from ..shapes import _Reference
from .named_files import attach_scope, find_scope


class _ModelPickler(DeferredValues, cloudpickle.Pickler):  # type: ignore[misc]
    """Adds what cloudpickle lacks: slots, which are part of a state's identity, and the caches of `functools`."""

    def reducer_override(self, value: Any) -> Any:
        """Return how to rebuild a value, as `__reduce__` does; NotImplemented leaves it to the usual pickling."""
        kind = type(value)
        # A `_Reference` compares its `target` by identity. That may be the globals of a function, for which cloudpickle
        # substitutes a smaller dict (`globals_ref`); the reference must follow.
        if kind is _Reference:
            return kind, (self.globals_ref.get(id(value.target), value.target),)
        if kind is CodeType:  # cloudpickle may drop the file's name, without which the code cannot be analysed
            return _build_code, (marshal.dumps(value.replace(co_consts=())), value.co_consts)
        if kind is cached_property:
            return kind, (value.func,), {"attrname": value.attrname}
        if kind is CACHED_FUNCTION and value.__module__ in cloudpickle.list_registry_pickle_by_value():
            if _has_cached_identity(value):
                raise pickle.PicklingError("the copy of this cache would create other objects")
            return _cache_function, (value.__wrapped__, value.cache_parameters())
        reduced = super().reducer_override(value)
        if isinstance(value, type) and "__slots__" in vars(value) and reduced is not NotImplemented:
            _declare_slots(value, reduced)
        return reduced


def _declare_slots(cls: type, reduced: tuple[Any, ...]) -> None:
    """Move the slots in cloudpickle's recipe for a class: they work only if they are declared at its creation."""
    _create, arguments, (members, _), *_ = reduced  # it creates an empty class, and then sets the `members`
    for name in [name for name, member in members.items() if type(member) is MemberDescriptorType]:
        del members[name]
    _metaclass, _name, bases, namespace, *_ = arguments
    if not issubclass(cls, Enum) and NamedTuple not in bases:  # that base adds the slots itself
        namespace["__slots__"] = vars(cls)["__slots__"]


def _build_code(data: bytes, constants: tuple[Any, ...]) -> Any:
    return marshal.loads(data).replace(co_consts=constants)


def _has_cached_identity(function: Any) -> bool:
    """Return whether a `functools` cache holds a class or a sentinel, which a new call would not return again."""
    # `functools` has no interface to the entries. They are among what the cache refers to and an empty one does not.
    common = {id(part) for part in get_referents(lru_cache(len))}
    parts = [part for part in get_referents(function) if id(part) not in common and part is not vars(function)]
    parts += [result for table in parts if type(table) is dict for result in table.values()]
    return any(isinstance(part, type) or type(part) is object for part in parts)


def _cache_function(function: Any, parameters: dict[str, Any]) -> Any:
    return lru_cache(**parameters)(function)


def dump_with_code(value: Any, model: object, reachable: list[Any]) -> bytes:
    """Pickle `value`, which holds `model`. `reachable` lists the objects that the model's code can reach.

    Raises whatever pickling raises, for example if the model uses a lock or an open file.
    """
    with enter_scope(find_scope(model)):
        return _dump_by_value(value, model, reachable)


def _dump_by_value(value: Any, model: object, reachable: list[Any]) -> bytes:
    imported = {part.__name__: part for part in reachable if isinstance(part, ModuleType)}
    defining = {getattr(part, "__module__", "") for part in reachable if isinstance(part, type | FunctionType)}
    loaded = sys.modules.copy()
    instrumented = {name for name, module in loaded.items() if "__marks__" in read_namespace(module)}
    copied_names = {
        name for name in {*imported, *defining, *instrumented} if name in loaded and _is_copied(name, model)
    }
    # cloudpickle's registry is global, so each entry is removed afterwards.
    with ExitStack() as registered, BytesIO() as file:
        for name in copied_names - cloudpickle.list_registry_pickle_by_value():
            cloudpickle.register_pickle_by_value(sys.modules[name])
            registered.callback(cloudpickle.unregister_pickle_by_value, sys.modules[name])
        modules = {name: module for name, module in imported.items() if name in copied_names and name != "__main__"}
        files = {part.__code__.co_filename for part in reachable if isinstance(part, FunctionType)}
        # The source of a notebook cell exists only in `linecache`, and the analysis of the code needs it.
        entries = {name: linecache.cache.get(name, ()) for name in files}
        # An entry of one item is a function that would read the lines, and not the lines themselves.
        notebook_sources = {name: entry for name, entry in entries.items() if len(entry) > 1}
        _ModelPickler(file).dump((value, modules, notebook_sources, model, find_scope(model)))
        return file.getvalue()


def load_with_code(data: bytes) -> Any:
    """Return the value that `dump_with_code` has pickled. An `import` inside a function finds the copied modules."""
    value, modules, notebook_sources, model, scope = pickle.loads(data)
    if scope:
        attach_scope(model, scope)
        switch_scope(scope)
    linecache.cache.update(notebook_sources)
    sys.modules.update(modules)
    return value


def _is_copied(name: str, model: object) -> bool:
    """Return whether a module is the user's or is instrumented, and so cannot be imported."""
    namespace = vars(sys.modules[name])
    if name == "__main__" or "__marks__" in namespace:
        return True
    file = namespace.get("__file__") or ""
    return file.endswith(".py") and not is_standard_module(name) and is_user_module(name, model)
