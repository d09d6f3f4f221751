"""Finds the parts of a state that a cross-check cannot compare, because only one side has them.

A cross-check must not report agreement on a field that it never saw. `DroppedFields` finds the fields that the mapping
loses, and `find_unmatched_paths` those that only one of the two resulting sets of states has.

A *field path* names a part: a variable, then the fields of nested TLA+ records, as in `network.control.clock`.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any

from precede.checker.search.explicit.decoding import FullState
from ..common.values import Function, Value
from .python_values import get_fields, map_value
from .state_mappings import StateMapping, TlaState

MEMBER = ""
"""The step of a path into a member of a set, a sequence, or a function that is no record."""
Path = tuple[str, ...]


@dataclass(frozen=True)
class UnmatchedFields:
    """The paths that only precede or only TLC has, and the fields of the Python state that need no counterpart."""

    only_ours: tuple[str, ...] = ()
    only_tlc: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()
    """They never change, or the mapping of a built-in model omits them on purpose."""

    def __bool__(self) -> bool:
        return bool(self.only_ours or self.only_tlc)


@dataclass
class DroppedFields:
    """Watches the fields of the processes' states that a mapping drops. The first state must be the initial one."""

    mapping: StateMapping
    changes: dict[str, bool] = field(default_factory=dict)
    """For each dropped field, whether it changes although nobody meant to omit it."""

    def watch(self, states: Iterable[FullState]) -> Iterator[FullState]:
        """Yield the states unchanged, and fill `changes` on the way.

        A mapping by field names tells which fields it drops, and each is compared with its initial value. A
        hand-written mapping omits fields on purpose, so these are only listed.
        """
        initial: dict[int, TlaState] = {}
        for state in states:
            for process, (local, *_) in enumerate(state.locals):
                if self.mapping.unmatched is not None:
                    values = {name: map_value(part) for name, part in self.mapping.unmatched(local).items()}
                    first = initial.setdefault(process, values)
                    for name, value in values.items():
                        self.changes[name] = self.changes.get(name) or name not in first or first[name] != value
                elif process not in initial:
                    initial[process] = self.mapping.variables(local)
                    self.changes |= dict.fromkeys(self._iter_ignored(local), False)
            yield state

    def _iter_ignored(self, state: Any) -> Iterator[str]:
        """Yield the fields that a hand-written mapping does not read: any object may stand in their place."""
        for name, changed in _iter_replacements(state):
            try:
                if self.mapping.variables(changed) == self.mapping.variables(state):
                    yield name
            except AttributeError, TypeError, ValueError, LookupError:  # the mapping reads the field
                continue


def _iter_replacements(value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the path of each field of nested named tuples, and a copy with a meaningless object there."""
    for name, part in get_fields(value).items() if hasattr(value, "_replace") else ():
        yield name, value._replace(**{name: object()})
        for path, changed in _iter_replacements(part):
            yield f"{name}.{path}", value._replace(**{name: changed})


def find_unmatched_paths(ours: Iterable[TlaState], tlc: Iterable[TlaState]) -> UnmatchedFields:
    """Return the variables and record fields that occur in the states of one side only."""
    our_paths, tlc_paths = _collect_paths(ours), _collect_paths(tlc)
    return UnmatchedFields(_list_missing(our_paths, tlc_paths), _list_missing(tlc_paths, our_paths))


def _collect_paths(states: Iterable[TlaState]) -> set[Path]:
    """Return the path of every part of these states, and the empty path."""
    seen: set[tuple[Path, Value]] = set()
    for state in states:
        pending: list[tuple[Path, Value]] = [((name,), value) for name, value in state.items()]
        while pending:
            path, value = entry = pending.pop()
            if entry in seen:
                continue
            seen.add(entry)
            if isinstance(value, Function):
                pending += [((*path, key if isinstance(key, str) else MEMBER), part) for key, part in value.pairs]
            elif isinstance(value, tuple | frozenset):
                pending += [((*path, MEMBER), member) for member in value]
    return {(), *(path for path, _ in seen)}


def _list_missing(own: set[Path], other: set[Path]) -> tuple[str, ...]:
    """A field is missing only if the other side has what it belongs to: a set that stays empty lacks no field."""
    missing = (path for path in own - other if path[-1] != MEMBER and path[:-1] in other)
    return tuple(sorted({".".join(filter(None, path)) for path in missing}))
