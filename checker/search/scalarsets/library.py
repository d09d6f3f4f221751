"""The built-in functions and methods that the symmetry analysis knows, and the sorts of their results.

For example, `sorted(dests)` gives a list of processes whose order must not be used, since a renaming changes it.

Each `case` matches the function's name, the sorts of its positional arguments, and the names of its keywords.
"""

import builtins
import copy
import dataclasses
from collections import deque
from typing import Any

from .loops import ITEMS, READ
from .operators import SETS, Operators, has_process_keys, is_ordered, replace_fields, require_no_class
from .sorts import (
    KNOWN_ORDER,
    NONE,
    NOTHING,
    NUMBER,
    STRING,
    Collection,
    Constant,
    NotEstablished,
    Process,
    ProcessCount,
    Reference,
    Sort,
    Stream,
    Struct,
    Trait,
    describe,
    kind_of,
    require_numbers,
    require_storable,
    widen,
)

FUNCTION_NAMES: dict[Any, str] = {
    getattr(builtins, name): name
    for name in (
        "abs", "all", "any", "bool", "dict", "enumerate", "frozenset", "int", "len", "list", "map", "max", "min",
        "next", "range", "set", "sorted", "sum", "tuple", "zip",
    )
} | {deque: "deque", copy.deepcopy: "deepcopy", dataclasses.replace: "replace"}  # fmt: skip
ALL_PROCESSES = Trait.BY_PROCESS | Trait.DISTINCT | Trait.COMPLETE | Trait.ASCENDING
EXTREMA = (Constant(max), Constant(min))


class Library(Operators):
    """Adds the calls of Python's library to the interpreter. Whatever is not listed raises NotEstablished."""

    def call_library(self, function: Any, arguments: list[Sort], keywords: dict[str, Sort]) -> Sort:
        """Return the result of one of the functions in `FUNCTION_NAMES`."""
        name = FUNCTION_NAMES[function]
        match name, arguments, list(keywords):
            case "tuple" | "list" | "set" | "frozenset" | "dict" | "deque", [], []:
                return self.create(Collection(function, NOTHING))
            case "tuple" | "list" | "set" | "frozenset", [source], []:
                stream = self.consume(source)
                return self.create(Collection(function, stream.item, stream.traits))
            case "dict", [source], []:
                return self.create(self.read_dict(source))
            case "sorted", [source], []:
                stream = self.consume(source)
                _require_sortable(stream.item)
                return self.create(Collection(list, stream.item, stream.traits & ~KNOWN_ORDER))
            case "next", [Stream(traits=traits) as source, *default], [] if Trait.ORDERED in traits:
                self.loops.record_possible_error()
                return self.heap.join_all([self.consume(source).item, *default])
            case "range", [_] | [_, _], []:
                return _build_range(arguments)
            case "zip", [_, *_], [] | ["strict"] if all(isinstance(flag, Constant) for flag in keywords.values()):
                return self._zip(arguments)
            case ("enumerate", [source], [] | ["start"]) | ("enumerate", [source, _], []):
                return self._enumerate(source, *arguments[1:], *keywords.values())
            case "map", [mapped, _, _], [] if mapped in EXTREMA:  # as in `map(max, clock, other)`
                stream = self._zip(arguments[1:])
                require_numbers("max or min", self.search(stream.item))
                return dataclasses.replace(stream, item=NUMBER, traits=Trait.BY_PROCESS)
            case "deepcopy", [source], []:
                require_storable(source)
                originals: list[Reference] = []
                result = self.heap.copy_deeply(tuple(self.path), source, originals)
                for original in originals:
                    self.read(original)
                return result
            case "replace", [Reference() as source], _ if dataclasses.is_dataclass(kind_of(source)):
                self.loops.record_possible_error()  # as for any new object: assignments to it raise if it is frozen
                return self.create(replace_fields(self.read(source), keywords))
        return self._compute_number(name, arguments, keywords)

    def _compute_number(self, name: str, arguments: list[Sort], keywords: dict[str, Sort]) -> Sort:
        """Check a call of a function whose result is a number or a Boolean."""
        match name, arguments, list(keywords):
            case "len", [source], [] if isinstance(content := self.read(source), Collection):
                if Trait.BY_PROCESS in content.traits or has_process_keys(content):
                    return ProcessCount()
            case "len", [Struct()], []:
                pass
            case "any" | "all", [source], []:
                self.decide(self.search(source))
            case "bool", [value], []:
                self.decide(value)
            case ("abs" | "int", [_], []) | ("max" | "min", [_, _, *_], []):
                require_no_class(*arguments)
                require_numbers(name, *map(self.exclude_none, arguments))
            case ("sum", [source], []) | ("max" | "min", [source], [] | ["default"]):
                require_numbers(name, self.consume(source).item, *keywords.values())
                if name != "sum" and not keywords:
                    self.loops.record_possible_error()
            case _:
                raise NotEstablished(f"this call of {name} is not analysed")
        return NUMBER

    def _zip(self, sources: list[Sort]) -> Stream:
        streams = [*map(self.iterate, sources)]
        if not all(Trait.BY_PROCESS in stream.traits for stream in streams):
            raise NotEstablished("items are paired or numbered in an order that may depend on process numbers")
        traits = Trait.BY_PROCESS
        if len(streams) == 2 and ALL_PROCESSES in streams[0].traits:
            traits |= Trait.DISTINCT_KEYS | Trait.COMPLETE_KEYS | Trait.ASCENDING_KEYS
        item = Struct(tuple, tuple(stream.item for stream in streams))
        reads = [read for stream in streams for read in stream.reads]
        return Stream(item, traits, self.loops.innermost, reads, any(stream.may_raise for stream in streams))

    def _enumerate(self, source: Sort, start: Sort | None = None) -> Stream:
        match start or Constant(0):
            case Constant(int()) if is_ordered(source):
                stream = self.iterate(source)
                pair = NOTHING if stream.item is NOTHING else Struct(tuple, (NUMBER, stream.item))
                return dataclasses.replace(stream, item=pair, traits=Trait.ORDERED, is_consumed=False)
            case Constant(int(first)):
                return self._zip([Collection(range, Process(first - 1), ALL_PROCESSES), source])
        raise NotEstablished("enumerate is analysed only with a constant start")

    def read_dict(self, source: Sort) -> Struct | Collection:
        """Return the content of `dict(source)`."""
        source = self.exclude_none(source)
        if isinstance(source, Reference) and kind_of(source) is dict:
            self.read(source)
            return source.cell.content
        if hasattr(kind_of(source), "keys"):  # `dict` would take it for a mapping
            raise NotEstablished(f"a dict of {describe(source)} is not analysed")
        stream = self.consume(source)
        return build_dict(stream.item, stream.traits)

    def call_method(self, owner: Sort, name: str, arguments: list[Sort]) -> Sort:
        """Return the result of a method of a list, set, frozenset or dict."""
        kind = kind_of(owner)
        match name, arguments, owner:
            case "copy", [], Reference():
                self.read(owner)
                return self.create(owner.cell.content)
            case _, _, Reference() if kind is dict:
                return self._call_dict_method(owner, name, arguments)
            case "union" | "intersection" | "difference", [other], _ if kind in SETS:
                return self.create(Collection(kind, self.heap.join(self.search(owner), self.search(other))))
            case "issubset" | "issuperset" | "isdisjoint", [other], _ if kind in SETS:
                self.require_comparable(self.search(owner), self.search(other))
                return NUMBER
            case "append" | "add" | "discard", [item], Reference() if hasattr(kind, name):
                mode = "discard" if name == "discard" else "add"
                self.change_items(owner, mode, Collection(tuple, item, Trait.ORDERED))
                return NONE
            case "extend" | "update", [items], Reference() if hasattr(kind, name):
                self.change_items(owner, "add", items)
                return NONE
            case "remove", [item], Reference():
                self.require_comparable_contents(item, self.search(owner))
                self.remove_item(owner)
                return NONE
            case ("pop" | "popleft", [], Reference()) | ("pop", [_], Reference()) if kind is not set:
                require_numbers("an index", *arguments)
                self.remove_item(owner)
                return self.search(owner)
        raise NotEstablished(f"the method {name} of {describe(owner)} is not analysed")

    def _call_dict_method(self, owner: Reference, name: str, arguments: list[Sort]) -> Sort:
        match name, arguments, owner.cell.content:
            case "keys", [], Collection():
                return self.iterate(owner)
            case "values", [], Collection(value=value, traits=traits):
                return Stream(value, traits & Trait.ORDERED, self.loops.innermost, [(owner, ITEMS)])
            case "items", [], Collection(item=key, value=value) as content:
                traits = Trait.DISTINCT | Trait.DISTINCT_KEYS | content.traits & Trait.ORDERED
                if has_process_keys(content):
                    traits |= Trait.COMPLETE_KEYS
                if Trait.ASCENDING in content.traits:
                    traits |= Trait.ASCENDING_KEYS
                pair = NOTHING if value is NOTHING else Struct(tuple, (key, value))
                return Stream(pair, traits, self.loops.innermost, [(owner, ITEMS)])
            case "get", [Constant(key), *default], Struct(parts=parts, names=names) if len(default) < 2:
                self.loops.record_access(owner, key, READ)
                if key in names:
                    return parts[names.index(key)]
                return default[0] if default else NONE
            case "get", [key] | [key, _], Collection(item=keys, value=value):
                self.loops.record_access(owner, ITEMS, READ)
                self.require_comparable(keys, key)
                return self.heap.join(value, arguments[1] if len(arguments) == 2 else NONE)
            case "pop", [key, *default], Collection(item=keys, value=value):
                self.require_comparable(keys, key)
                self.remove_item(owner)
                return self.heap.join_all([value, *default])
            case "setdefault", [key, default], Collection(value=value):
                self.loops.record_access(owner, ITEMS, mode=None)
                self.set_item(owner, key, default)
                return self.heap.join(value, default)
        raise NotEstablished(f"the method {name} of this dict is not analysed")


def build_dict(pair: Sort, traits: Trait) -> Collection:
    """Return the content of a dict that is built from pairs with these traits."""
    of_keys = Trait.COMPLETE if Trait.COMPLETE_KEYS in traits else Trait.NONE
    if Trait.ASCENDING_KEYS in traits:
        of_keys |= Trait.ASCENDING
    match pair:
        case Struct(_, (key, value)) if Trait.DISTINCT_KEYS in traits:
            return Collection(dict, key, of_keys, value)
    if pair is not NOTHING:
        raise NotEstablished("a dict is built from keys that may repeat, so that their order picks the value")
    return Collection(dict, NOTHING, of_keys)


def _build_range(limits: list[Sort]) -> Collection:
    """Return the sort of a range. `range(n)` and `range(1, n + 1)` list the processes, with the offsets -1 and 0."""
    match limits if len(limits) == 2 else [Constant(0), *limits]:
        case Constant(int(first)), ProcessCount(offset) if offset == first:
            return Collection(range, Process(first - 1), ALL_PROCESSES)
    require_numbers("range", *limits)
    return Collection(range, NUMBER, Trait.DISTINCT | Trait.ORDERED)


def _require_sortable(sort: Sort) -> None:
    """Require that any two such values can be compared. Else the order might decide whether sorting raises."""
    if isinstance(sort, Struct):
        for part in sort.parts:
            _require_sortable(part)
    elif not isinstance(sort, Process) and kind_of(sort) is not frozenset and widen(sort) is not STRING:
        require_numbers("sorted", sort)
