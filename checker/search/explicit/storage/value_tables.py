"""Interns the Python values of a model (states, packets, messages): equal values get the same number.

The compiled search works on these numbers. The values may be unhashable, like dicts, so they are compared by their
value keys: canonical encodings, from which `KeyCodec` can also rebuild them. Worker processes send only keys, so the
main process numbers most values without ever building them. A mutable state that has a layout is stored only as its
key, too: each call of the model needs a new one anyway.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from enum import StrEnum
from itertools import count, filterfalse
from typing import Any, TypeVar, overload

import numpy as np

from precede.checker.core.model_calls.code_analysis.key_layouts import KeyLayouts, StoredState
from precede.checker.core.value_keys import MUTABLE_MARK, NOT_DECODED
from .tables import Array

Value = TypeVar("Value")


class _Crashed(StrEnum):
    crashed = "crashed"


CRASHED = _Crashed.crashed
"""The model state of a crashed process, number `CRASHED_ID`. Test with `is`: a model may use the same string."""
CRASHED_KEY = b""
"""The key of CRASHED. No value of a model has it."""


class ValueTable(Sequence[Value]):
    """Interned values by number. One that was added as a key is decoded when it is first read."""

    def __init__(self, encode: Callable[[Any], Hashable], layouts: KeyLayouts, keys: Sequence[Any]) -> None:
        """The table starts with the values of `keys`."""
        self._encode, self._layouts, self._recent = encode, layouts, layouts.recent
        self.keys = list(keys)  # by number, like `_values`
        self._values: list[Any] = [NOT_DECODED] * len(keys)
        self._numbers = {key: number for number, key in enumerate(keys)}
        self._without_layout: set[int] = set()
        """The numbers of the mutable states that must be kept and copied, such as those with aliases."""

    def __len__(self) -> int:
        return len(self.keys)

    @overload
    def __getitem__(self, number: int) -> Value: ...
    @overload
    def __getitem__(self, number: slice) -> list[Value]: ...
    def __getitem__(self, number: Any) -> Any:
        if type(number) is slice:
            return [self[index] for index in range(len(self))[number]]
        value = self._values[number]
        return self._decode(number) if value is NOT_DECODED else value

    def _decode(self, number: int) -> Any:
        key = self.keys[number]
        value = CRASHED if key == CRASHED_KEY else self._layouts.codec.decode(key)
        if not key.startswith(MUTABLE_MARK):  # building such a state from its key is faster than copying it
            self._values[number] = value
        return value

    def get_stored(self, number: int) -> StoredState:
        """Return a state as an argument for `ModelCalls`, which builds it from its key if it can."""
        self._recent.clear()  # the next call then reuses the memory of these values, which is still in the cache
        key, value = self.keys[number], self._values[number]
        if not key.startswith(MUTABLE_MARK):
            value = self[number]
        elif value is not NOT_DECODED and number not in self._without_layout:  # such as the result of a full check
            if self._layouts.snapshot(value, is_unreachable=True) is None:
                self._without_layout.add(number)
            else:
                value = self._values[number] = NOT_DECODED
        return StoredState(key, value, self._layouts)

    def list_buildable_keys(self, numbers: list[int]) -> list[bytes]:
        """Return the keys of the mutable values that are stored only as keys, and empty bytes for the others."""
        keys, values = self.keys, self._values
        return [key if values[n] is NOT_DECODED and (key := keys[n]).startswith(MUTABLE_MARK) else b"" for n in numbers]

    def key_of(self, value: Value) -> Hashable:
        """Return the key of a value."""
        return recent[0] if (recent := self._recent.get(id(value))) else self._encode(value)

    def intern(self, value: Value) -> int:
        """Return the number of a value, adding it if it is new."""
        recent, keys = self._recent.get(id(value)), self.keys
        key = recent[0] if recent else self._encode(value)
        number = self._numbers.setdefault(key, len(keys))
        if number == len(keys):
            keys.append(key)
            self._values.append(NOT_DECODED if recent else value)
        return number

    def intern_keys(self, keys: Sequence[Any]) -> Array:
        """Like `intern`, for the keys of several values."""
        new_keys = [*filterfalse(self._numbers.__contains__, dict.fromkeys(keys))]
        self._numbers.update(zip(new_keys, count(len(self.keys))))
        self.keys += new_keys
        self._values += [NOT_DECODED] * len(new_keys)
        return np.fromiter(map(self._numbers.__getitem__, keys), np.int32, len(keys))

    def values_of(self, numbers: list[int]) -> Iterator[Value]:
        """Return the values with these numbers. Most numbers repeat, so this is faster than reading them one by one."""
        values = {number: self[number] for number in set(numbers)}
        return map(values.__getitem__, numbers)

    def keys_of(self, numbers: Array) -> list[Any]:
        """Return the keys of the values with these numbers."""
        return list(map(self.keys.__getitem__, numbers.tolist()))
