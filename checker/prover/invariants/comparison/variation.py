"""Makes new calls from a given one, by changing its numbers, its Booleans and the entries of its collections.

A variation follows the inferred shapes, and keeps what they promise: constants and numbers of processes stay, a sorted
list stays sorted, a heap stays a heap, and no two entries have one key. The result has the model's own classes.
The subclasses are in mutators.py. Example: one whose `change_number` adds 1 turns `State(me=2, clock=[0, 3])` into
`State(me=2, clock=[1, 4])`, since the shape says that `me` is a process.
"""

import heapq
from collections import deque
from collections.abc import Iterable, Sequence
from copy import copy
from enum import Enum
from functools import partial
from types import SimpleNamespace
from typing import Any

import numpy as np

from precede.models import Message, Packet, Signal
from precede.models.introspection import FROZEN_DICT, MAPPINGS
from ...trusted.smt.terms import BOOL, INT, PROCESS
from ...trusted.symexec.encoding.concrete import field_values
from ...trusted.symexec.encoding.shapes import Entries, Fields, Fixed, Padded, Scalar, Shape, Vector, has_order
from ...trusted.symexec.encoding.tabulation import entry_key
from ...trusted.symexec.introspection.classes import field_names
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, SIGNAL, STATE
from ...trusted.symexec.values import EnumWord, Maybe, Untracked, Words
from .calls import Call, Encoding
from .protocol_agreement import find_signal_kinds

MESSAGE = "message"
"""The path of the number of the message that a call sends or receives."""


class Variation:
    """A change of the arguments of a call. Subclasses override the `change_` methods, which here change nothing.

    A `path` names a part as the formulas do, such as "state.clock". All items of a collection have the same one.
    """

    def change_number(self, path: str, number: int) -> int:
        """Return the new value of an integer."""
        return number

    def change_flag(self, path: str, flag: bool) -> bool:
        """Return the new value of a Boolean."""
        return flag

    def change_member(self, number: int) -> int:
        """Return the new value of a process that a state or a packet stores, and that could be any other."""
        return number

    def change_choice(self, value: Any, choices: Sequence[Any]) -> Any:
        """Return the value or one of the `choices`: another of a few strings, or None for an optional value."""
        return value

    def change_entries(self, path: str, shape: Entries, entries: list[Any]) -> list[Any]:
        """Return the new entries of a collection of varying size; those of a dict are pairs."""
        return entries

    def apply(self, encoding: Encoding, call: Call) -> Call:
        """Return the changed call. The given one stays as it is."""
        if call.method == "start":
            return call
        state, argument = self.rewrite(encoding.state, call.state, STATE), call.argument
        if isinstance(argument, Message):
            argument = self._rewrite_message(argument, MESSAGE)
        elif argument is not None:
            path, shape = argument_shape(encoding, call)
            argument = argument._replace(control=self.rewrite(shape, argument.control, path))
        if isinstance(argument, Packet):
            argument = argument._replace(message=self._rewrite_message(argument.message, MESSAGE))
        return call._replace(state=state, argument=argument)

    def _rewrite_message(self, message: Message, path: str) -> Message:
        number = self.change_number(path, message.number)
        return message._replace(number=number) if number > 0 else message

    def rewrite(self, shape: Shape | None, value: Any, path: str) -> Any:
        """Return the changed value."""
        match shape:
            case Scalar(sort=sort) if sort == BOOL:
                return type(value)(self.change_flag(path, bool(value)))
            case Scalar(sort=sort) if sort == INT and isinstance(value, np.integer):
                return type(value)(self.change_number(path, int(value)))
            case Scalar(sort=sort) if sort == INT and type(value) is int:
                return self.change_number(path, value)
            case Scalar(sort=sort, offset=offset) if sort == PROCESS and type(value) is int:
                return self.change_member(value - offset) + offset
            case Fixed(value=Untracked(kind=kind)) if kind is int and type(value) is int:
                return self.change_number(path, value)  # the formulas claim not to depend on it
            case Vector(item=item):
                return _with_items(value, [self.rewrite(item, x, path) for x in value])
            case Fields():
                return self._rewrite_fields(shape, value, path)
            case Entries(item=item) if item is not None:
                entries = [self.rewrite(item, x, f"{path}.entry") for x in _list_entries(shape, value)]
                return _with_entries(shape, value, self.change_entries(path, shape, entries))
        return value

    def _rewrite_fields(self, shape: Fields, value: Any, path: str) -> Any:
        if value is None:
            return None
        if isinstance(shape.kind, Words):  # one of a few strings or members of an enum
            members = []
            if isinstance(value, Enum):  # the shape has only words for the members, so take them from the value's class
                members = [member for member in type(value) if EnumWord(member) in shape.kind]
            return self.change_choice(value, [*members, *(word for word in shape.kind if type(word) is str)])
        if shape.kind is Maybe:  # a value or None
            _is_present, value_shape = shape.parts
            return self.change_choice(self.rewrite(value_shape, value, f"{path}.value"), [None])
        if isinstance(value, Message):
            return self._rewrite_message(value, f"{path}.number")
        if shape.kind is Padded:  # a list indexed by process, with a filler at index 0
            filler, items = self._rewrite_parts(shape, (value[0], list(value[1:])), path)
            return _with_items(value, [filler, *items])
        return _with_fields(value, self._rewrite_parts(shape, field_values(value), path))

    def _rewrite_parts(self, shape: Fields, values: Iterable[Any], path: str) -> list[Any]:
        return [self.rewrite(part, x, name) for (name, part), x in zip(shape.with_paths(path), values, strict=True)]


def argument_shape(encoding: Encoding, call: Call) -> tuple[str, Shape]:
    """Return the path and the shape of the data on the packet or the signal that a call receives."""
    if isinstance(call.argument, Signal) and isinstance(encoding, SymbolicProtocol):
        return SIGNAL, encoding.signals[find_signal_kinds(encoding, call.argument, call.processes)[0]]
    return CONTROL, encoding.control


def _list_entries(shape: Entries, collection: Any) -> list[Any]:
    """Return the entries of a collection, in an order that does not depend on hashes."""
    if isinstance(collection, set | frozenset):
        return sorted(collection, key=partial(entry_key, shape))
    return list(collection.items() if isinstance(collection, MAPPINGS) else collection)


def _with_items(old: Any, items: list[Any]) -> Any:
    """Return a sequence or a set of the same class as `old`."""
    if isinstance(old, np.ndarray):
        return np.array(items, dtype=old.dtype)
    return deque(items, old.maxlen) if isinstance(old, deque) else type(old)(items)


def _with_entries(shape: Entries, old: Any, entries: list[Any]) -> Any:
    """Return a collection of the same class as `old`. Of entries with one key, it has the last."""
    entries = list({entry_key(shape, entry): entry for entry in entries}.values())
    if type(old) is FROZEN_DICT:
        return FROZEN_DICT(entries)
    if isinstance(old, dict):
        new = copy(old)  # a defaultdict keeps its factory
        new.clear()
        for key, item in entries:  # `update` of a Counter would count the pairs
            new[key] = item
        return new
    if shape.kind is sorted:
        entries.sort()
    elif shape.is_heap:
        heapq.heapify(entries)
    elif shape.is_sender_queue and has_order(shape):
        entries.sort(key=partial(entry_key, shape))
    return _with_items(old, entries)


def _with_fields(old: Any, parts: list[Any]) -> Any:
    """Return a struct of the same class as `old`, without running any code of the model."""
    if isinstance(old, tuple):
        return tuple.__new__(type(old), parts)
    if isinstance(old, list):
        return parts
    if type(old) is FROZEN_DICT:
        return FROZEN_DICT(zip(sorted(old), parts, strict=True))
    if isinstance(old, dict | SimpleNamespace):
        new = copy(old)
        fields = new if isinstance(new, dict) else vars(new)
        for name, part in zip(sorted(fields), parts, strict=True):
            fields[name] = part
        return new
    new = object.__new__(type(old))
    for name, part in zip(field_names(type(old)), parts, strict=True):
        object.__setattr__(new, name, part)
    return new


def estimate_size(shape: Shape | None, value: Any) -> int:
    """Estimate the number of value cells in the tables of a value, from the first item of each collection."""
    if isinstance(shape, Vector | Entries) and len(value):
        first = next(iter(value.items() if isinstance(value, MAPPINGS) else value))
        cells_of_order = len(value) ** 2 // 4 if isinstance(shape, Entries) and has_order(shape) else 0
        return len(value) * estimate_size(shape.item, first) + cells_of_order
    if not isinstance(shape, Fields) or value is None or isinstance(shape.kind, Words):
        return 1
    if shape.kind in (Maybe, Padded):  # the first part is only a flag or a filler
        return estimate_size(shape.parts[1], value)
    return sum(map(estimate_size, shape.parts, field_values(value)))
