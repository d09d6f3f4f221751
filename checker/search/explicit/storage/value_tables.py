"""Interns the Python values of a model (states, packets, messages): equal values get the same number.

The compiled search works on these numbers. The values may be unhashable, like dicts, so they are compared by their
value keys: canonical encodings, from which `KeyCodec` can also rebuild them. Worker processes send only keys, so the
main process numbers most values without ever building them.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from enum import StrEnum
from itertools import count, repeat
from typing import Any, TypeVar, overload

import numpy as np

from precede.checker.core.value_keys import KeyCodec
from .tables import Array

Value = TypeVar("Value")

_NOT_DECODED: Any = object()
"""Stands for a value of which only the key is stored."""


class _Crashed(StrEnum):
    crashed = "crashed"


CRASHED = _Crashed.crashed
"""The model state of a crashed process, number `CRASHED_ID`. Test with `is`: a model may use the same string."""
CRASHED_KEY = b""
"""The key of CRASHED. No value of a model has it."""


class ValueTable(Sequence[Value]):
    """Interned values by number. One that was added as a key is decoded when it is first read."""

    def __init__(self, encode: Callable[[Any], Hashable], codec: KeyCodec, keys: Sequence[Any], keeps: bool) -> None:
        """The table starts with the values of `keys`. Unless it `keeps` the values, `intern` stores only their keys."""
        self._encode, self._decode, self._keeps = encode, codec.decode, keeps
        self.keys = list(keys)  # by number, like `_values`
        self._values: list[Any] = [_NOT_DECODED] * len(keys)
        self._numbers = {key: number for number, key in enumerate(keys)}
        self.on_kept: Callable[[Value], None] | None = None
        """Is called with each new value that `intern` keeps."""

    def __len__(self) -> int:
        return len(self.keys)

    @overload
    def __getitem__(self, number: int) -> Value: ...
    @overload
    def __getitem__(self, number: slice) -> list[Value]: ...
    def __getitem__(self, number: Any) -> Any:
        if type(number) is slice:
            return [self[index] for index in range(len(self))[number]]
        if self._values[number] is _NOT_DECODED:
            self._decode_value(number)
        return self._values[number]

    def _decode_value(self, number: int) -> None:
        key = self.keys[number]
        self._values[number] = CRASHED if key == CRASHED_KEY else self._decode(key)

    def intern(self, value: Value) -> int:
        """Return the number of a value, adding it if it is new."""
        key, keys = self._encode(value), self.keys
        number = self._numbers.setdefault(key, len(keys))
        if number == len(keys):
            keys.append(key)
            self._values.append(value if self._keeps else _NOT_DECODED)
            if self._keeps and self.on_kept:
                self.on_kept(value)
        return number

    def intern_keys(self, keys: list[Any]) -> Array:
        """Like `intern`, for the distinct keys of several values."""
        numbers = np.fromiter(map(self._numbers.get, keys, repeat(-1)), np.int32, len(keys))
        new_places = np.flatnonzero(numbers < 0)
        new_keys, first = [keys[place] for place in new_places.tolist()], len(self.keys)
        numbers[new_places] = np.arange(first, first + len(new_keys))
        self._numbers.update(zip(new_keys, count(first)))
        self.keys += new_keys
        self._values += [_NOT_DECODED] * len(new_keys)
        return numbers

    def values_of(self, numbers: list[int]) -> Iterator[Value]:
        """Return the values with these numbers. Most numbers repeat, so this is faster than reading them one by one."""
        for number in set(numbers):
            if self._values[number] is _NOT_DECODED:
                self._decode_value(number)
        return map(self._values.__getitem__, numbers)

    def keys_of(self, numbers: Array) -> list[Any]:
        """Return the keys of the values with these numbers."""
        return list(map(self.keys.__getitem__, numbers.tolist()))
