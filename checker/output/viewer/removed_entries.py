"""Find the entries that a step removes from a state, by comparing encoded values.

An entry is an item of a set or a list, a key of a mapping, or a cell of a matrix that is not 0.
"""

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from precede.checker.core.trace.values import CLASS, Value, is_map, is_message, is_set, is_struct, list_parts


class Entry(NamedTuple):
    """The `item` in the container at `path`, which has field names, keys, and indices from 0.

    The item of a "key" is [key, value]. The path of a "cell" leads to its number.
    """

    kind: Literal["item", "key", "cell"]
    path: tuple[Value, ...]
    item: Value


def find_removed(before: Value, after: Value, path: tuple[Value, ...] = ()) -> Iterator[Entry]:
    """Yield the entries of `before` that `after` lacks."""
    before, after = _unwrap(before), _unwrap(after)
    if before == after or _is_message(before):
        return
    if type(before) is int and after == 0 and _is_cell(path):
        yield Entry("cell", path, before)
    elif is_set(before):
        yield from (Entry("item", path, item) for item in before["set"] if item not in list_items(after))
    elif isinstance(before, list) and isinstance(after, list) and _is_queue(before, after):
        # An item that still has its message was changed in place.
        kept = [_find_message(item) or item for item in after]
        yield from (Entry("item", path, item) for item in before if (_find_message(item) or item) not in kept)
    else:
        keys = [key for key, _ in _list_children(after)]
        for key, part in _list_children(before):
            if key in keys:
                yield from find_removed(part, read_part(after, [key]), (*path, key))
            elif is_map(before):
                yield Entry("key", path, [key, part])


def has_entry(container: Value, entry: Entry) -> bool:
    """Return whether a value that stands for the part at `entry.path` has the entry."""
    if entry.kind == "cell":
        return bool(container)
    if entry.kind == "key":
        return any(key == entry.item[0] for key, _ in _list_children(container))
    if isinstance(_unwrap(container), list) and (message := _find_message(entry.item)):
        return message in map(_find_message, list_items(container))
    return entry.item in list_items(container)


def read_part(value: Value, path: Sequence[Value]) -> Value:
    """Return the part at a path; None if there is none."""
    for wanted in path:
        value = next((part for key, part in _list_children(value) if key == wanted), None)
    return value


def list_items(container: Value) -> list[Value]:
    """Return the items of a set or a list, or the [key, value] of a mapping; none for any other value."""
    container = _unwrap(container)
    if is_set(container) or is_map(container):
        (container,) = container.values()
    return container if isinstance(container, list) else []


def _list_children(value: Value) -> list[Value]:
    value = _unwrap(value)
    if isinstance(value, list):
        return list(enumerate(value))
    if is_map(value):
        return list(value["map"])
    return list(value.items()) if is_struct(value) else []


def _unwrap(value: Value) -> Value:
    is_wrapped = isinstance(value, dict) and list(value) == [CLASS, "value"]
    return value["value"] if is_wrapped else value


def _is_cell(path: Sequence[Value]) -> bool:
    """Return whether a path ends in two indices, as M[1][2] and M[1, 2] do."""
    indices = path[-1] if path and isinstance(path[-1], list) else path[-2:]
    return [type(index) for index in indices] == [int, int]


def _is_queue(before: list[Value], after: list[Value]) -> bool:
    """Return whether the items of a list come and go, unlike those of a vector or of a tuple of fields."""
    if len(after) < len(before):
        return True
    return all(is_struct(_unwrap(item)) and _find_message(item) for item in before)


def _is_message(value: Value) -> bool:
    return is_struct(value) and is_message(value)


def _find_message(value: Value) -> Value:
    """Return the first message in a value; None if it has none."""
    return value if _is_message(value) else next(filter(None, map(_find_message, list_parts(value))), None)
