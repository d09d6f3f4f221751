"""Lets a user's TLA+ module represent each Python dict as a function or as a set of pairs.

The module does not declare its choice, so it is read from TLC's states. A dict becomes a function where TLC has had a
function, and never a set. Both forms have the same information, so the choice cannot hide a difference.

A *path* names a part of a state: its variable, then an argument for each function and `MEMBER` for each set.
"""

from collections.abc import Iterable, Iterator

from ..common.values import Function, Value, function
from .python_values import DictItems

MEMBER = object()
HISTORY = ("past", "events", "held")
"""These variables, and the field `past` of a packet, are large and hold no values of the model."""
Path = tuple[object, ...]


class DictForms:
    """The paths at which TLC's states have had functions and sets."""

    def __init__(self) -> None:
        self._functions: set[Path] = set()
        self._sets: set[Path] = set()

    def observe(self, states: Iterable[dict[str, Value]]) -> None:
        """Record the forms of the values in these states of TLC."""
        for name, value in {variable for state in states for variable in state.items()}:
            self._observe((name,), value)

    def _observe(self, path: Path, value: Value) -> None:
        if _is_history(path):
            return
        if isinstance(value, frozenset):
            self._sets.add(path)
        elif isinstance(value, tuple | Function):
            self._functions.add(path)
        for step, part in _iter_parts(value):
            self._observe((*path, step), part)

    def adapt(self, state: dict[str, Value]) -> dict[str, Value]:
        """Return a mapped state of the Python model, with each dict in the form that the module has for it."""
        return {name: self._adapt((name,), value) for name, value in state.items()}

    def _adapt(self, path: Path, value: Value) -> Value:
        if not isinstance(value, frozenset | tuple | Function) or _is_history(path):
            return value
        if isinstance(value, DictItems) and path in self._functions and path not in self._sets:
            value = function(value)
        parts = [(step, self._adapt((*path, step), part)) for step, part in _iter_parts(value)]
        return frozenset(part for _, part in parts) if isinstance(value, frozenset) else function(parts)


def _is_history(path: Path) -> bool:
    return path[0] in HISTORY or (path[0] == "network" and path[-1] == "past" and "control" not in path)


def _iter_parts(value: Value) -> Iterator[tuple[object, Value]]:
    if isinstance(value, frozenset):
        yield from ((MEMBER, member) for member in value)
    elif isinstance(value, tuple):
        yield from enumerate(value, 1)
    elif isinstance(value, Function):
        yield from value.pairs
