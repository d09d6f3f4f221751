"""Tells which code belongs to a model: which modules are the user's, and which objects the model leads to.

`Walk` follows references from a model much as a garbage collector would, but stops at libraries. A check that must miss
nothing, such as that for hidden state, subclasses it and follows every member of a class. `NamedCode` follows only the
members that some code names. That leaves out overridden and unused methods, but misses reflection, so it serves
only explanations, coverage and heuristics.
"""

import sys
from collections import deque
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from functools import cache, cached_property, partial
from pathlib import PurePath
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from precede.models import Model
from precede.models.attribute_uses import nested_code
from precede.models.introspection import MAPPINGS, list_instructions, read_global
from .bytecode import get_code

CHECKER_FOLDER = str(PurePath(__file__).parents[2])
HANDLERS = ("start", "send", "receive", "signal", "internal")
"""The methods of a model that a run calls."""
IMPLICIT_MEMBERS = ("__init__", "__post_init__", "__call__", "__get__", "__set__", "_value_")
"""Members that Python uses although no code names them."""
CACHED_FUNCTION = type(cache(len))
"""The type of a function under `functools.cache` or `lru_cache`."""
WRAPPERS = {
    MethodType: ("__func__", "__self__"),
    property: ("fget", "fset", "fdel"),
    cached_property: ("func",),
    staticmethod: ("__func__",),
    classmethod: ("__func__",),
    partial: ("func", "args", "keywords"),
}
"""For each type that wraps a function, the attributes that hold what it wraps."""


def get_package(module: str) -> str:
    """Return the top-level package of a module's name."""
    return module.partition(".")[0]


def is_standard_module(module: str) -> bool:
    """Return whether a module is part of Python."""
    return get_package(module) in sys.stdlib_module_names


def is_library_module(module: str) -> bool:
    """Return whether a module is part of Python, NumPy or attrs, whose code the translators never read."""
    return is_standard_module(module) or get_package(module) in ("numpy", "attr")


def is_installed_file(file: str) -> bool:
    """Return whether a file belongs to an installed package."""
    return not {"site-packages", "dist-packages"}.isdisjoint(PurePath(file).parts)


def is_checker_module(module: str) -> bool:
    """Return whether a module is part of the checker."""
    return module.startswith("precede.checker")


def may_be_model_module(module: str) -> bool:
    """Return whether a module belongs neither to Python, nor to the checker, nor to the interface of models."""
    return not (is_standard_module(module) or is_checker_module(module) or module == Model.__module__)


def is_user_module(module: str, model: object) -> bool:
    """Return whether a module is the user's code: it is in the package of `model`, or is no library."""
    package = get_package(module)
    if package == "precede" or package.startswith("namedtuple_"):
        return False
    file = getattr(sys.modules.get(module), "__file__", None) or ""
    return package == get_package(type(model).__module__) or not (is_standard_module(module) or is_installed_file(file))


def list_wrapped(wrapper: Any) -> list[Any]:
    """Return what an object of one of the WRAPPERS holds."""
    return [getattr(wrapper, name) for name in WRAPPERS[type(wrapper)]]


def list_defaults(function: FunctionType) -> list[Any]:
    """Return the default values of a function's parameters."""
    return [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]


def read_closure(function: FunctionType) -> dict[str, Any]:
    """Return the variables that a function has captured and that are set, by name."""
    variables = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with suppress(ValueError):
            variables[name] = cell.cell_contents
    return variables


Link = tuple[str, Any]
"""(path, object). The path is how an error message would name the object, such as "self.seen"."""


def link_each(values: Iterable[Any], path: str = "") -> list[Link]:
    """Return the values as links that all have this name."""
    return [(path, value) for value in values]


class Walk:
    """Visits once each object that some roots lead to, the nearest first. A subclass says what an object leads to."""

    leaf_types: Collection[Any] = ()
    """Values of these types are not visited."""

    def __init__(self) -> None:
        self.seen: dict[int, Link] = {}
        """The visited objects, by address. Holding an object keeps its address taken."""
        self.names: set[str] = set()
        """The globals and attributes that the functions found so far mention."""
        self.modules: dict[int, dict[str, Any]] = {}
        """The globals of the modules found so far, by address."""

    def visit(self, path: str, value: Any) -> Iterable[Link]:
        """Take note of an object, and return those to which it leads."""
        raise NotImplementedError

    def list_named(self) -> Iterable[Link]:
        """Return the objects that are reached because some function, whichever, mentions their name."""
        for namespace in self.modules.values():
            for name in sorted(self.names & namespace.keys()):
                yield f"the global {name}", read_global(namespace, name)

    def run(self, roots: Iterable[Link]) -> None:
        """Visit the roots, and all that they lead to."""
        queue = deque(roots)
        while queue:
            path, value = queue.popleft()
            if self._is_new(value):
                self.seen[id(value)] = path, value
                queue += self.visit(path, value)
            if not queue:  # a function found meanwhile may name more members of the objects found before it
                queue += [link for link in self.list_named() if self._is_new(link[1])]

    def _is_new(self, value: Any) -> bool:
        return type(value) not in self.leaf_types and id(value) not in self.seen


class NamedCode(Walk):
    """The functions, classes and constants that `roots` lead to by name, beginning with their members `names`.

    It follows globals, closures, defaults and the items of containers. An attribute counts if any code names it,
    whatever the object. An overridden method counts only if `super()` or the name of its class leads to it.
    """

    def __init__(self, roots: Iterable[object], names: Iterable[str] = (*HANDLERS, *IMPLICIT_MEMBERS)) -> None:
        super().__init__()
        self.names.update(names)
        self.functions: list[FunctionType] = []
        self._owners: list[Any] = []
        """The instances, classes and modules whose attributes are searched."""
        self._names_after_super: dict[type | None, set[str]] = {}
        """For each class, the names in those of its methods that call `super`."""
        self.run(link_each(roots))

    @property
    def values(self) -> list[Any]:
        """All objects that were found, including the constants in the code."""
        return [value for _, value in self.seen.values()]

    def list_code(self) -> list[CodeType]:
        """Return the code of the functions, and of the functions and comprehensions inside them."""
        return [code for function in self.functions for code in nested_code(get_code(function))]

    def enters(self, module: str) -> bool:
        """Return whether the functions and objects of a module are searched."""
        # In a test file, pytest turns each `assert` into calls of its own code, which leads to every test of the run.
        return may_be_model_module(module) and get_package(module) not in ("pytest", "_pytest")

    def visit(self, path: str, value: Any) -> Iterable[Link]:
        """Return what a container holds, or what a function or an object of the model refers to."""
        return link_each(self._list_parts(value))

    def _list_parts(self, value: Any) -> Iterable[Any]:
        if isinstance(value, int):
            return ()
        if isinstance(value, tuple | list | set | frozenset):
            return *value, type(value)
        if isinstance(value, MAPPINGS):
            return *value.keys(), *value.values()
        if isinstance(value, range | slice):  # the compiler makes one constant of the bounds in `x[:256]`
            return value.start, value.stop
        if type(value) in WRAPPERS:
            return list_wrapped(value)
        module = value.__name__ if isinstance(value, ModuleType) else getattr(value, "__module__", None)
        if not self.enters(module if isinstance(module, str) and module else "builtins"):
            return ()
        if isinstance(value, FunctionType):
            self.functions.append(value)
            return self.read_function(value)
        self._owners.append(value)
        # A decorator keeps its function in `__wrapped__`, and a named tuple its defaults in `_field_defaults`.
        return type(value), *map(getattr(value, "__dict__", {}).get, ("__wrapped__", "_field_defaults"))

    def read_function(self, function: FunctionType) -> Iterator[Any]:
        """Take note of the names in a function, and yield its defaults, its closure, and what its bytecode loads."""
        closure = read_closure(function)
        defining_class = closure.pop("__class__", None)
        yield from (*list_defaults(function), *closure.values())
        for code in nested_code(get_code(function)):
            self.names.update(code.co_names)
            if "super" in code.co_names:
                self._names_after_super.setdefault(defining_class, set()).update(code.co_names)
            previous = None
            for instruction in list_instructions(code):
                if instruction.opname == "LOAD_GLOBAL":
                    yield read_global(function.__globals__, instruction.argval)
                # The index in `__marks__[i]` is no constant of the model: precede has inserted it, to count steps.
                elif instruction.opname.endswith("_CONST") and previous != "__marks__":
                    yield instruction.argval
                previous = instruction.argval

    def list_named(self) -> Iterable[Link]:
        """Return the attributes that the code found so far names."""
        return link_each(member for owner in self._owners for member in self.list_members(owner))

    def list_members(self, owner: Any) -> Iterator[Any]:
        """Yield the named attributes of one instance, class or module."""
        if not isinstance(owner, type):
            yield from look_up_each(self.names, [owner])
            return
        bases = owner.__mro__
        yield from look_up_each(self.names, bases)
        for caller, names in self._names_after_super.items():
            # `dataclass(slots=True)` replaces a class, so the caller is recognised by its name.
            for index, base in enumerate(bases):
                if caller is None or base.__qualname__ == caller.__qualname__:
                    yield from look_up_each(names, bases[index + 1 :])


def look_up_each(names: set[str], owners: Iterable[Any]) -> Iterator[Any]:
    """Yield for each name the attribute of the first owner that has it."""
    namespaces = [getattr(owner, "__dict__", {}) for owner in owners]
    # A large library has thousands of names, and each owner only a few of them.
    present = {name for namespace in namespaces for name in names.intersection(namespace)}
    for name in sorted(present):
        yield next(namespace[name] for namespace in namespaces if name in namespace)
