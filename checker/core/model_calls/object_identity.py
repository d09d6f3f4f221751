"""Gives `is` and `id` their meaning for immutable values, in a model that uses them.

The checker shares immutable values freely, and merges states that are equal. That is wrong if a model can tell equal
objects apart, as in `[p for p in held if p is not first]`. For such a model:

- each arrival is a new object at every depth, as if a network had carried it, so a duplicate is never its original;
- two states are the same only if the same parts of them are one object, or one of the model's constants.

Mutable objects need none of this: `copy_value` and `freeze` treat them so in every model.
"""

from collections.abc import Hashable, Iterable, Mapping
from types import FunctionType, NoneType
from typing import Any, TypeVar

from precede.models import Message
from ..identity import _OPAQUE, ATOMIC_TYPES, freeze, pinned, shape_of
from ..shapes import _REFERENCE

Value = TypeVar("Value")

_PLAIN_DATA = (str, bytes, int, float, tuple, frozenset)
"""A network carries these by value, even if they are constants of the model."""


class ObjectIdentity:
    """Copies the arrivals, and computes the keys of the states, of one model that compares identities."""

    def __init__(self, variables: Mapping[int, tuple[str, Any]], named: Iterable[Any]) -> None:
        """`variables` is as in `PureModel`. `named` are the constants that the model's tests of identity name."""
        self._constants: dict[int, Any] = {}
        """The objects, by address, that a state may hold in place of an equal one."""
        self._sentinels: set[int] = set()
        """The constants that stay themselves in a packet, as they do in the runtime."""
        self.add_constants([*named, *(value for _, value in variables.values())])

    def add_constants(self, values: Iterable[Any]) -> None:
        """Take note of objects that the model's code can reach."""
        self._constants |= {id(value): value for value in values}
        self._sentinels = {address for address, value in self._constants.items() if not isinstance(value, _PLAIN_DATA)}

    def copy_arrival(self, packet: Value) -> Value:
        """Return a packet or signal that shares only sentinels with any other value."""
        return self._copy(packet, {})  # type: ignore[no-any-return]

    def _copy(self, value: Any, mutables: dict[int, tuple[Any, Any]]) -> Any:
        """`mutables` has (copy, original) by the address of the original: a list that occurs twice stays one list."""
        kind, address = type(value), id(value)
        if address in mutables:
            return mutables[address][0]
        if _is_unique(value) or address in self._sentinels:
            return value
        if kind in ATOMIC_TYPES:
            return value + 1 - 1 if kind is int else value[:1] + value[1:]  # the result is a new object
        if kind is tuple or kind is frozenset:
            return kind([self._copy(part, mutables) for part in value])
        shape = shape_of(kind)
        parts = shape.split(value)
        # The destinations of a message stay, since their order of iteration must.
        copy = shape.build(parts if isinstance(value, Message) else [self._copy(part, mutables) for part in parts])
        if shape.is_mutable:
            mutables[address] = copy, value
        return copy

    def freeze_state(self, state: Any) -> Hashable:
        """Return a key for a state. Unlike `freeze`, it also says which of its immutable parts are one object."""
        # Number the parts in an order that depends only on the form, and note those that are not new.
        numbers: dict[int, tuple[int, Any]] = {}  # holding a part keeps its address taken
        known: list[tuple[int, int]] = []  # (position, the position of its first occurrence or a constant's -address)
        stack, position = [state], 0
        while stack:
            value, position = stack.pop(), position + 1
            if _is_unique(value):
                continue
            if (address := id(value)) in self._constants:
                known.append((position, -address))
            elif address in numbers:
                known.append((position, numbers[address][0]))
            elif type(value) is not str or not value.isidentifier():  # Python shares names as it pleases
                numbers[address] = position, value
                stack += _list_parts(value)
        return freeze(state), tuple(known)

    def freeze_packet(self, packet: Any) -> Hashable:
        """Return a key that is equal for two packets if their arrivals cannot be told apart."""
        return self.freeze_state(self.copy_arrival(packet))


def _is_unique(value: Any) -> bool:
    """Return whether no other object can stand for `value`: it is None, a class, an enum member or the like."""
    kind = type(value)
    if kind is int:
        return value + 1 - 1 is value  # which integers are cached depends on the version
    if kind is str or kind is bytes:
        return len(value) < 2
    if kind is tuple or kind is frozenset:
        return kind is tuple and not value
    return kind in (NoneType, bool, FunctionType) or shape_of(kind) in (_REFERENCE, _OPAQUE) or id(value) in pinned


def _list_parts(value: Any) -> Iterable[Any]:
    if type(value) in ATOMIC_TYPES or isinstance(value, Message):
        return ()
    if isinstance(value, set | frozenset):
        return sorted(value, key=lambda item: hash(freeze(item)))
    return value if type(value) is tuple else shape_of(type(value)).split(value)
