"""Says what a step of a TLA+ run changed, down to single fields, function entries and members of sets."""

from collections.abc import Iterator
from typing import NamedTuple

from ..common.values import Function, Value, format_members, format_value, is_record, is_same, list_pairs
from .tla_trace import State, changed_variables

MAX_WHOLE = 24
"""A sequence up to this many characters is shown whole, before and after."""
ABSENT = "(no entry)"


class Change(NamedTuple):
    """At a `path` such as inbox[ann].text, a value was `removed`, or `added`, or the one replaced by the other.

    Only a member of a set or sequence lacks one of the two. An entry of a function is `ABSENT` before or after.
    """

    path: str
    removed: str | None
    added: str | None

    @property
    def text(self) -> str:
        """The change without its path: "1 -> 2", "+ 3" or "- 4"."""
        if self.removed is None or self.added is None:
            return f"+ {self.added}" if self.removed is None else f"- {self.removed}"
        return f"{self.removed} -> {self.added}"


def list_changes(before: State, after: State) -> list[Change]:
    """Return the changes from one state to the next."""
    changes: list[Change] = []
    for name in changed_variables(before, after):
        new = after[name]
        changes += _compare(name, before[name], new) if name in before else [Change(name, ABSENT, format_value(new))]
    return changes


def format_index(key: Value, is_field: bool) -> str:
    """Format the part of a path that selects a field of a record, or an entry of a function."""
    return f".{key}" if is_field else f"[{format_value(key)}]"


def _compare(path: str, old: Value, new: Value) -> Iterator[Change]:
    if is_same(old, new):
        return
    if isinstance(old, frozenset) and isinstance(new, frozenset):
        partners = {member: member for member in new}
        kept = {member for member in old if is_same(member, partners.get(member))}
        yield from (Change(path, member, None) for member in format_members(old - kept))
        yield from (Change(path, None, member) for member in format_members(new - kept))
    elif isinstance(old, tuple) and isinstance(new, tuple) and len(old) != len(new):
        yield from _compare_sequences(path, old, new)
    elif isinstance(old, tuple | Function) and isinstance(new, tuple | Function) and _are_alike(old, new):
        olds, news = dict(list_pairs(old)), dict(list_pairs(new))
        is_field = all(is_record(value) for value in (old, new) if value != ())
        for key in olds | news:
            inner = path + format_index(key, is_field)
            if key in olds and key in news:
                yield from _compare(inner, olds[key], news[key])
            else:
                yield Change(inner, *(format_value(side[key]) if key in side else ABSENT for side in (olds, news)))
    else:
        yield Change(path, format_value(old), format_value(new))


def _are_alike(old: Value, new: Value) -> bool:
    """Return whether two functions are worth comparing entry by entry. Records without a common field are not."""
    if not is_record(old) and not is_record(new):
        return True
    old_keys, new_keys = ({key for key, _ in list_pairs(value)} for value in (old, new))
    return not old_keys or not new_keys or not old_keys.isdisjoint(new_keys)


def _compare_sequences(path: str, old: tuple[Value, ...], new: tuple[Value, ...]) -> Iterator[Change]:
    """Compare sequences of different lengths: whole if they are short, else by the elements that left and came."""
    if len(old) + len(new) < MAX_WHOLE and max(len(format_value(old)), len(format_value(new))) <= MAX_WHOLE:
        yield Change(path, format_value(old), format_value(new))
        return
    start = _count_common(old, new)
    if not start and old and old[1:] == new[: len(old) - 1]:  # a queue lost its head
        removed, added = old[:1], new[len(old) - 1 :]
    else:
        end = _count_common(old[start:][::-1], new[start:][::-1])
        removed, added = old[start : len(old) - end], new[start : len(new) - end]
    yield from (Change(path, format_value(element), None) for element in removed)
    yield from (Change(path, None, format_value(element)) for element in added)


def _count_common(first: tuple[Value, ...], second: tuple[Value, ...]) -> int:
    """Return the length of the common prefix."""
    differences = (index for index, (a, b) in enumerate(zip(first, second, strict=False)) if not is_same(a, b))
    return next(differences, min(len(first), len(second)))
