"""Typed access to the fields of an untrusted JSON object. Each accessor checks the type and the range."""

import re
from typing import Any

from ..causal_past import MessageId
from ..model_calls.values import MAX_DEPTH
from .values import Value, list_parts, printable

MAX_STRING_LENGTH = 100_000
MAX_VALUES = 1_000_000
MAX_COPIES = 100_000
"""The longest list of packets, deliveries or the like."""
MAX_ALTERNATIVE = 10**6


class TraceFormatError(Exception):
    """An untrusted file is malformed. The message says in one line what is wrong, and where."""


class JsonFields:
    """A JSON object at the path `where` in its file, such as "steps[3]". Accessors raise `TraceFormatError`."""

    def __init__(self, data: object, where: str) -> None:
        if not isinstance(data, dict):
            raise TraceFormatError(f"{where}: must be an object")
        self._data = data
        self.where = where

    def names(self) -> list[str]:
        """Return the names of the fields."""
        return list(self._data)

    def value(self, name: str) -> Value:
        """Read an encoded model value, checking its size and depth."""
        value = self._get(name)
        check_value(value, self._path_of(name))
        return value

    def string(self, name: str) -> str:
        """Read a string. It is not sanitised: the caller must use `printable` before printing it."""
        text = self._get(name)
        if not isinstance(text, str) or len(text) > MAX_STRING_LENGTH:
            raise TraceFormatError(f"{self._path_of(name)}: must be a string of at most {MAX_STRING_LENGTH} characters")
        return text

    def choice(self, name: str, choices: tuple[str, ...]) -> str:
        """Read a string that must be one of `choices`."""
        if (text := self.string(name)) not in choices:
            raise TraceFormatError(f"{self._path_of(name)}: must be one of {', '.join(choices)}")
        return text

    def strings(self, name: str, max_length: int) -> list[str]:
        """Read a list of at most `max_length` strings, which are not sanitised."""
        return [JsonFields({name: text}, self.where).string(name) for text in self._list(name, max_length)]

    def integer(self, name: str, low: int, high: int) -> int:
        """Read an integer from `low` to `high`."""
        return _check_integer(self._get(name), low, high, self._path_of(name))

    def optional_integer(self, name: str, low: int, high: int) -> int | None:
        """Read an integer from `low` to `high`, or null."""
        return None if self._get(name) is None else self.integer(name, low, high)

    def optional_seconds(self, name: str) -> float | None:
        """Read a positive number of seconds, or null."""
        seconds = self._get(name)
        if seconds is not None and not (type(seconds) in (int, float) and 0 < seconds < 2**53):
            raise TraceFormatError(f"{self._path_of(name)}: must be a positive number of seconds, or null")
        return None if seconds is None else float(seconds)

    def integers(self, name: str, low: int, high: int) -> list[int]:
        """Read a list of distinct integers from `low` to `high`."""
        numbers = [_check_integer(v, low, high, self._path_of(name)) for v in self._list(name, high - low + 1)]
        if len(set(numbers)) < len(numbers):
            raise TraceFormatError(f"{self._path_of(name)}: names a number twice")
        return numbers

    def lists_of_integers(self, name: str, max_length: int, low: int, high: int) -> list[list[int]]:
        """Read a list of at most `max_length` lists of integers from `low` to `high`."""
        lists = []
        for i, numbers in enumerate(self._list(name, max_length)):
            where = f"{self._path_of(name)}[{i}]"
            if not isinstance(numbers, list) or len(numbers) > high - low + 1:
                raise TraceFormatError(f"{where}: must be a list of at most {high - low + 1}")
            lists.append([_check_integer(number, low, high, where) for number in numbers])
        return lists

    def boolean(self, name: str) -> bool:
        """Read a Boolean."""
        value = self._get(name)
        if not isinstance(value, bool):
            raise TraceFormatError(f"{self._path_of(name)}: must be true or false")
        return value

    def booleans(self, name: str, max_length: int) -> tuple[bool, ...]:
        """Read a list of at most `max_length` Booleans."""
        return tuple(JsonFields({name: value}, self.where).boolean(name) for value in self._list(name, max_length))

    def message(self, name: str, processes: int) -> MessageId:
        """Read a message id, written as "sender.number"."""
        return _parse_message_id(self._get(name), processes, self._path_of(name))

    def optional_message(self, name: str, processes: int) -> MessageId | None:
        """Read a message id, or null."""
        return None if self._get(name) is None else self.message(name, processes)

    def messages(self, name: str, processes: int) -> tuple[MessageId, ...]:
        """Read a list of message ids."""
        return tuple(_parse_message_id(v, processes, self._path_of(name)) for v in self._list(name, MAX_VALUES))

    def object(self, name: str) -> JsonFields:
        """Read a nested object."""
        return JsonFields(self._get(name), self._path_of(name))

    def optional_object(self, name: str) -> JsonFields | None:
        """Read a nested object, or null."""
        return None if self._get(name) is None else self.object(name)

    def objects(self, name: str, max_length: int) -> list[JsonFields]:
        """Read a list of at most `max_length` objects."""
        return [JsonFields(v, f"{self._path_of(name)}[{i}]") for i, v in enumerate(self._list(name, max_length))]

    def _get(self, name: str) -> Any:
        if name not in self._data:
            raise TraceFormatError(f"{self._path_of(name)}: missing")
        return self._data[name]

    def _list(self, name: str, max_length: int) -> list[Any]:
        items = self._get(name)
        if not isinstance(items, list) or len(items) > max_length:
            raise TraceFormatError(f"{self._path_of(name)}: must be a list of at most {max_length}")
        return items

    def _path_of(self, name: str) -> str:
        label = printable(name[:60])
        return f"{self.where}.{label}" if self.where else label


def check_value(value: Value, where: str) -> None:
    """Raise `TraceFormatError` for a value that no model could have: nested too deeply, or with too many parts."""
    level, count = [value], 0
    # One level of a value takes up to three of JSON, as in {"map": [[key, value]]}.
    for _ in range(3 * MAX_DEPTH + 3):
        level = [part for v in level for part in list_parts(v)]
        count += len(level)
        if count > MAX_VALUES:
            raise TraceFormatError(f"{where}: has more than {MAX_VALUES} parts")
        if not level:
            return
    raise TraceFormatError(f"{where}: nested deeper than {MAX_DEPTH} levels")


def _check_integer(value: object, low: int, high: int, where: str) -> int:
    if type(value) is not int or not low <= value <= high:
        raise TraceFormatError(f"{where}: must be an integer from {low} to {high}")
    return value


def _parse_message_id(value: object, processes: int, where: str) -> MessageId:
    match = re.fullmatch(r"([0-9]{1,7})\.([0-9]{1,7})", value) if isinstance(value, str) else None
    if not match or not 1 <= int(match[1]) <= processes or int(match[2]) < 1:
        raise TraceFormatError(f"{where}: must be a message such as '1.2', from a process of 1 to {processes}")
    return int(match[1]), int(match[2])
