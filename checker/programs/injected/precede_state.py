"""Computes a digest of the state of a Python program that waits for its next input.

This module is loaded into the program that precede checks. If two sequences of inputs lead to the same digest, only one
of them needs to be continued. `_Reader` walks the objects and writes them down as tokens, which `digest_state` hashes.

The state is all that the program's code can still reach: the positions, live variables and value stacks of its frames,
and from there every object, with its type, its order, and which objects are one and the same. Two states with the same
digest answer all further inputs alike. Anything that is not known to be readable raises Opaque.

The code of Python's own *library* is not read, if it is in one of the `PURE_MODULES`. The program may still store
something in these, so each of their attributes that its code names is read. See checker/programs/README.md.
"""

from __future__ import annotations

import builtins
import sys
import types
from _blake2 import blake2b
from functools import lru_cache

import precede_memory as memory
import precede_virtual as virtual
from precede_bytecode import Names, Opaque, Position, analyse
from precede_callbacks import refuse_callbacks, watch_registrations
from precede_contents import CONTAINERS, NATIVE_METHODS, READERS, is_native, read_dict
from precede_frames import list_frames, list_waiting_entries, standard_streams
from precede_library import IMMUTABLE_TYPE, PURE_MODULES, find_library, find_library_of_class, require_pure

IMPURE_BUILTINS = {
    "__import__", "__lazy_import__", "breakpoint", "compile", "dir", "eval", "exec", "globals", "id", "locals", "open",
    "vars",
}  # fmt: skip
IMPURE_FUNCTIONS = {
    ("abc", "register"), ("dataclasses", "dataclass"), ("dataclasses", "fields"), ("dataclasses", "wrap"),
    ("functools", "register"), ("functools", "singledispatch"), ("typing", "evaluate_forward_ref"),
    ("typing", "get_overloads"), ("typing", "get_type_hints"),
}  # fmt: skip
"""The functions of these modules that change, return or evaluate something that is not read, such as an annotation."""
CLASS_METADATA = {
    "__annotate_func__", "__annotations__", "__annotations_cache__", "__dataclass_fields__", "__dataclass_params__",
    "__dict__", "__orig_bases__", "__parameters__", "__slotnames__", "__weakref__", "_abc_impl",
}  # fmt: skip
"""The attributes of a class that are not read."""
MODULE_METADATA = {"__annotate__", "__annotations__", "__builtins__", "__loader__", "__spec__"}
REFLECTION = CLASS_METADATA | MODULE_METADATA | {
    "__alloc__", "__code__", "__getattribute__", "__globals__", "__self__", "__sizeof__", "__subclasses__",
    "__traceback__", "ag_frame", "cr_frame", "gi_frame",
}  # fmt: skip
"""The attributes by which code could get at something that is not read."""
STREAM_ATTRIBUTES = {"buffer", "encoding", "errors", "flush", "mode", "name", "readline", "write", "writelines"}
"""What the program may use of its standard streams. With these, it has always read whole lines."""

_ATOMS = {type(None), bool, int, str, bytes, type(...), type(NotImplemented)}
_IMMUTABLES = {int, float, str, bytes, tuple}
"""The types of which only `is` can tell two equal objects apart."""
_LAZY_IMPORT = getattr(types, "LazyImportType", None)
_UNSET, _REFUSED = object(), object()
"""In place of a value: there is none; the program must not use this attribute of a standard stream."""

_attribute_functions: dict[int, str] = {}
"""The names of the watching replacements of `getattr` and the like, by their id."""
_computed_names: set[str] = set()
"""The attributes that the program has named in calls of `getattr` and the like."""


def install() -> None:
    """Note the standard streams, and watch the program's callbacks and the attribute names that it computes."""
    watch_registrations()
    for name in ("stdin", "stdout", "stderr"):
        stream = getattr(sys, name)
        standard_streams.update({id(stream): (name, stream), id(stream.buffer): (f"{name}.buffer", stream.buffer)})
    for name in ("getattr", "hasattr", "setattr", "delattr"):
        watched = _watch_names(getattr(builtins, name))
        _attribute_functions[id(watched)] = name
        setattr(builtins, name, watched)


def _watch_names(real):
    def call(owner, name, *more):
        if find_library(sys._getframe(1).f_globals) is None:
            _computed_names.add(name)
        return real(owner, name, *more)

    return virtual.Function(call)


def digest_state(frame: types.FrameType) -> str:
    """Return the digest of the state of the program whose innermost frame is `frame`. Raises Opaque."""
    _require_readable_process()
    if len(sys._current_frames()) > 1:
        raise Opaque("has several threads")
    if sys.exc_info()[0] is not None or sys.gettrace() or sys.getprofile():
        raise Opaque("waits for input while it handles an exception, or is traced")
    for keeps_identities in (False, True):
        reader = _Reader(list_frames(frame), keeps_identities)
        reader.read_program()
        if not reader.compares_identities:
            break
    return blake2b(ascii(reader.tokens).encode(), digest_size=16).hexdigest()


@lru_cache(maxsize=None)  # noqa: UP033 (Python 3.8)
def _require_readable_process() -> None:
    memory.require_known_layout()
    refuse_callbacks()


class _Reader:
    """Writes one state as a list of tokens. A tuple begins an object, and tells how many values belong to it.

    For example, a list `x = [1, x]` becomes `("list", 2), 1, (0,)`, where 0 is the number of the first object met.
    With `keeps_identities`, the tokens also tell which equal strings, numbers and tuples are one and the same.
    """

    def __init__(self, frames: list[types.FrameType], keeps_identities: bool) -> None:
        self.tokens: list = [keeps_identities]
        self.compares_identities = False
        """Whether some code that was met may apply `is` to such values."""
        self._frames, self._keeps_identities = frames, keeps_identities
        self._numbers: dict[int, int] = {}
        """A number for each object met, by its id. A second reference to the object is written as that number."""
        self._objects: list = []
        """The objects that have a number. This keeps them alive, so that no id is used twice."""
        self._attributes = set(_computed_names)
        """All attribute names in the code that was met so far."""
        self._namespaces: list[tuple[object, set[str]]] = []
        """The attributes of each module and class of the library that was met, and those that have been read."""
        self._globals: dict[int, tuple[int, set[str]]] = {}
        """For the variables of each module, by their id: a number, and the names that have been read."""
        self._dead_cells: list[int] = []
        """The addresses of the closure cells whose variable their own frame will not read again."""

    def read_program(self) -> None:
        """Read the frames, and all that they lead to."""
        for inner, frame in zip([None, *self._frames], self._frames, strict=False):
            position = analyse(frame.f_code).find_position(frame.f_lasti)
            self._read_frame(frame, position, list_waiting_entries(frame, position, inner))
        self._read_all("streams", (sys.stdin, sys.stdout, sys.stderr))  # `print` and `input` use them
        size = None
        while size != len(self.tokens):  # an attribute may lead to code that names more attributes
            size = len(self.tokens)
            self._read_library_attributes()
        # The value of such a cell is dead in its frame, but other code that shares it sees what the frame writes next.
        self.tokens.append([self._numbers.setdefault(address, len(self._numbers)) for address in self._dead_cells])
        if names := self._attributes & REFLECTION:
            raise Opaque(f"uses {min(names)}")

    def _read_library_attributes(self) -> None:
        """Read the attributes of the library's modules and classes whose names the program's code has."""
        for number, (namespace, done) in enumerate(self._namespaces):
            for name in sorted(self._attributes.intersection(namespace) - done):
                value = namespace[name]
                if value is _REFUSED:
                    raise Opaque(f"may use {name} of a standard stream")
                if type(value) is _LAZY_IMPORT:  # such as `dataclasses.copy`, for a program that copies a list
                    value = value.resolve()
                done.add(name)
                self._read_all("attribute", (number, name, value))

    def _read_all(self, kind: str, values) -> None:
        tokens = self.tokens
        tokens.append((kind, len(values)))
        for value in values:
            if self._keeps_identities and type(value) in _IMMUTABLES:
                if id(value) not in self._numbers:
                    self._give_number(value)
                tokens.append(("identity", self._numbers[id(value)]))
            if type(value) in _ATOMS:
                tokens.append(value)
            else:
                self._read(value)

    def _give_number(self, value: object) -> None:
        self._numbers[id(value)] = len(self._objects)
        self._objects.append(value)

    def _read(self, value: object) -> None:
        cls = type(value)
        if cls is tuple or cls is float:  # nothing can change them, so only `is` sees which are the same
            self._read_all(cls.__name__, READERS[cls](value))
        elif id(value) in self._numbers:
            self.tokens.append((self._numbers[id(value)],))
        else:
            self._give_number(value)
            if cls in CONTAINERS:
                self._read_all(cls.__name__, READERS[cls](value))
            else:
                self._read_object(value, cls)

    def _read_object(self, value, cls: type) -> None:
        if value is _UNSET or id(value) in _attribute_functions:
            self._read_all("named", [_attribute_functions.get(id(value))])
        elif id(value) in standard_streams:
            self._read_stream(value)
        elif cls is types.FunctionType:
            self._read_function(value)
        elif cls is types.BuiltinFunctionType:
            self._read_builtin(value)
        elif cls in NATIVE_METHODS:
            self._read_native_method(value)
        elif cls is types.ModuleType:
            self._read_module(value)
        elif cls is types.GeneratorType:
            self._read_generator(value)
        elif issubclass(cls, type):
            self._read_class(value)
        else:
            self._read_instance(value, cls)

    def _read_frame(self, frame: types.FrameType, position: Position, entries: list[int]) -> None:
        """Read a frame's place in its code, its live variables and its value stack. `entries` has their addresses."""
        analysis = analyse(frame.f_code)
        cells = frame.f_code.co_cellvars + frame.f_code.co_freevars
        values = []
        for name, address in zip(analysis.variables, entries, strict=False):
            if name in position.live.locals:
                values.append(address)
            elif name in cells:
                self._dead_cells.append(address)
        values += entries[len(analysis.variables) :]
        # A call may be made by either of two instructions, depending on how often it has run.
        place = position.instruction.offset + (4 if position.instruction.opname == "PRECALL" else 0)
        objects = [memory.object_at(address) if address else _UNSET for address in values]
        self._read_all("frame", [_digest_code(analysis), place, *objects])
        self._read_constants(analysis)
        self._read_names(position.live, frame.f_globals, frame.f_builtins)

    def _read_constants(self, analysis) -> None:
        """Note whether some code of the program compares identities. If any does, read the constants of this one."""
        self.compares_identities |= analysis.compares_identities
        if self._keeps_identities:
            self._read_all("constants", analysis.constants)

    def _read_names(self, names: Names, variables: dict, builtin_variables: dict) -> None:
        """Read the global variables and the modules that some code uses."""
        self._attributes |= names.attributes
        number, done = self._globals.setdefault(id(variables), (len(self._globals), set()))
        new = sorted(names.globals - done)
        done.update(new)
        self._attributes |= names.globals & MODULE_METADATA
        values = [variables[name] if name in variables else builtin_variables.get(name, _UNSET) for name in new]
        self._read_all("globals", [number, *values, *(name for name in new if name not in variables)])
        for name in sorted(names.imports):
            # A relative import, or one of a submodule, gives another module than its name tells.
            if name not in sys.modules or "." in name or getattr(variables.get("__spec__"), "parent", ""):
                raise Opaque(f"may import {name or 'a module'} later")
            self._read(sys.modules[name])

    def _read_function(self, function: types.FunctionType) -> None:
        analysis, package = analyse(function.__code__), find_library(function.__globals__)
        parts = function.__defaults__, function.__kwdefaults__, function.__closure__, vars(function) or None
        labels = function.__name__, function.__qualname__, function.__module__, function.__doc__
        if (package, function.__name__) in IMPURE_FUNCTIONS:
            raise Opaque(f"uses {package}.{function.__name__}")
        if package is not None:
            require_pure(package, function.__name__)
        self._read_all("function", [_digest_code(analysis), *labels, *parts])
        if package is None:
            self._read_constants(analysis)
            self._read_names(analysis.list_names(), function.__globals__, function.__builtins__)

    def _read_builtin(self, function: types.BuiltinFunctionType) -> None:
        owner, name = function.__self__, function.__name__
        if type(owner) is not types.ModuleType:
            if owner is None:
                raise Opaque(f"uses the native function {name}")
            self._attributes.add(name)
            self._read_all("method", [function.__qualname__, owner])
            return
        if owner is builtins and name in IMPURE_BUILTINS:
            raise Opaque(f"uses {name}")
        self.compares_identities |= owner.__name__ == "_operator" and name in ("is_", "is_not")
        if function is not sys.exit:
            require_pure(find_library(vars(owner)) or f"{owner.__name__}, which is native", name)
        self._read_all("builtin", [owner.__name__, name])

    def _read_native_method(self, method) -> None:
        package = find_library_of_class(method.__objclass__) or "that is native"
        if not (package in ("io", "_io") and method.__name__ == "readline"):  # it is on the stack while it waits
            require_pure(package, method.__qualname__)
        self._read_all("native method", [method.__qualname__])

    def _read_module(self, module: types.ModuleType) -> None:
        package = find_library(vars(module))
        if package is None:
            names = sorted(vars(module).keys() - MODULE_METADATA)
            number, _ = self._globals.setdefault(id(vars(module)), (len(self._globals), set()))
            self._read_all("own module", [number, *names, *(vars(module)[name] for name in names)])
            return
        if module is not sys and package not in PURE_MODULES:
            raise Opaque(f"uses the module {package}")
        self._read_all("module", [module.__name__])
        self._namespaces.append((vars(module), set()))

    def _read_class(self, cls: type) -> None:
        package = find_library_of_class(cls)
        if package is not None:
            require_pure(package, cls.__name__)
            self._read_all("library class", [cls.__module__, cls.__qualname__])
            bases = (*cls.__mro__, *type(cls).__mro__)  # it also has the methods of its metaclass
            self._namespaces += [(vars(base), set()) for base in bases if not base.__flags__ & IMMUTABLE_TYPE]
            return
        attributes = {name: value for name, value in vars(cls).items() if name not in CLASS_METADATA}
        if "__del__" in attributes:
            raise Opaque("defines __del__")
        hook = getattr(attributes.get("__subclasshook__"), "__func__", None)
        if type(hook) is types.FunctionType and find_library(hook.__globals__) is None:
            raise Opaque("defines __subclasshook__, whose results Python caches")
        self._read_all("class", [cls.__name__, cls.__qualname__, type(cls), cls.__mro__, *read_dict(attributes)])

    def _read_instance(self, value: object, cls: type) -> None:
        base = next(filter(is_native, cls.__mro__))
        if base not in READERS or cls is virtual.Function:
            is_function = cls is virtual.Function  # precede's stand-in for a clock, for `open`, and the like
            raise Opaque("uses a file, a clock or random numbers" if is_function else f"keeps a {cls.__name__} object")
        parts = [cls, *READERS[base](value)]
        if cls.__dictoffset__:
            parts.append(object.__getattribute__(value, "__dict__"))
        for each in cls.__mro__:
            slots = () if each.__flags__ & IMMUTABLE_TYPE else vars(each).values()
            parts += [_read_slot(slot, value) for slot in slots if type(slot) is types.MemberDescriptorType]
        self._read_all("instance", parts)

    def _read_generator(self, generator: types.GeneratorType) -> None:
        frame = generator.gi_frame
        self._read_all("names", [generator.__name__, generator.__qualname__])
        if frame is None or generator.gi_running:
            self._read_all("generator", [frame and self._frames.index(frame)])
        elif find_library(frame.f_globals) is not None:
            raise Opaque(f"keeps the generator {generator.__name__} of the library")
        else:
            analysis = analyse(frame.f_code)
            analysis.list_names()  # it refuses a generator that may be handling an exception
            entries = memory.read_entries(frame, memory.count_suspended_entries(frame))
            self._read_frame(frame, analysis.find_position(frame.f_lasti), entries)

    def _read_stream(self, stream) -> None:
        self._read_all("stream", [standard_streams[id(stream)][0], vars(stream)])
        self._namespaces.append((_list_stream_attributes(stream), set()))


@lru_cache(maxsize=None)  # noqa: UP033 (Python 3.8)
def _list_stream_attributes(stream) -> dict:
    names = dir(type(stream))
    refused = {name: _REFUSED for name in names if name not in STREAM_ATTRIBUTES and not name.startswith("__")}
    return {**refused, "buffer": stream.buffer} if "buffer" in names else refused


def _read_slot(slot: types.MemberDescriptorType, owner: object) -> object:
    try:
        return slot.__get__(owner)
    except AttributeError:
        return _UNSET


@lru_cache(maxsize=None)  # noqa: UP033 (Python 3.8)
def _digest_code(analysis) -> str:
    return blake2b(analysis.description, digest_size=16).hexdigest()
