"""Cached model calls that record which labelled statements (such as d1) each call executed, for the viewer."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from precede.models import Message, Packet, Signal, State

from ..calls import ModelCalls
from ..identity import freeze
from ..loading.labels import Statement

Call = tuple[object, ...]
"""A cache key: the model's method and the canonical forms of its arguments."""


class Ran(NamedTuple):
    """A label whose statements at `lines` ran. `changed`: whether one changed its variable (None if it assigns none).
    `waited`: whether one ended the call with the paper's wait."""

    label: str
    changed: bool | None
    waited: bool
    lines: tuple[int, ...]


class RememberedCalls(ModelCalls):
    """Model calls with memoised results, which is safe because models are pure."""

    def __init__(self, *arguments: Any) -> None:
        """Take the arguments of `ModelCalls`."""
        super().__init__(*arguments)
        self._answers: dict[Call, Any] = {}

    def _call(self, method: str, checked: Callable[..., Any], *arguments: Any) -> Any:
        if self.program:  # an external program has its own cache
            return super()._call(method, checked, *arguments)
        key = method, *map(freeze, arguments)
        if key not in self._answers:
            self._answers[key] = super()._call(method, checked, *arguments)
            self._keep(key)
        return self._answers[key]

    def _keep(self, key: Call) -> None:
        """Hook for subclasses to cache more about the call just made."""


class WatchedCalls(RememberedCalls):
    """Cached calls that also report the statements executed. A call that was never made reports none."""

    def __init__(self, *arguments: Any) -> None:
        """Take the arguments of `ModelCalls`."""
        super().__init__(*arguments)
        self._left_by: dict[Call, bytes] = {}
        self._by_marks: dict[bytes, tuple[Ran, ...]] = {}

    def ran_in_send(self, state: State, message: Message) -> tuple[Ran, ...]:
        """Return the statements that ran when this message was sent in this state."""
        return self._ran("send", state, message)

    def ran_in_receive(self, state: State, packet: Packet | Signal) -> tuple[Ran, ...]:
        """Return the statements that ran when this packet was offered in this state."""
        return self._ran("receive" if isinstance(packet, Packet) else "signal", state, packet)

    def ran_in_internal(self, state: State) -> tuple[Ran, ...]:
        """Return the statements that ran when the internal steps of this state were computed."""
        return self._ran("internal", state)

    def _keep(self, key: Call) -> None:
        self._left_by[key] = bytes(self._marks)

    def _ran(self, method: str, *arguments: Any) -> tuple[Ran, ...]:
        """Return the statements that a call ran, grouped by label, in the paper's order."""
        marks = self._left_by.get((method, *map(freeze, arguments)), b"")
        if marks not in self._by_marks:
            self._by_marks[marks] = self._marked(marks)
        return self._by_marks[marks]

    def _marked(self, marks: bytes) -> tuple[Ran, ...]:
        found: dict[str, Ran] = {}
        for s in self._labelled():
            if marks and marks[s.fired]:
                old = found.get(s.label, Ran(s.label, None, False, ()))
                changed = old.changed if s.changed is None else bool(marks[s.changed] or old.changed)
                waited = old.waited or (s.waited is not None and bool(marks[s.waited]))
                found[s.label] = Ran(s.label, changed, waited, (*old.lines, s.line))
        return tuple(sorted(found.values(), key=lambda ran: _order(ran.label, list(found))))

    def _labelled(self) -> Iterator[Statement]:
        if self.loaded.labels is not None:
            yield from sorted(self.loaded.labels.statements, key=lambda s: s.line)


def _order(label: str, labels: list[str]) -> tuple[int, int, int]:
    """Return a label's sort key: procedure in source order, then step number, then part in source order."""
    procedure, number = _parts(label)
    procedures = [_parts(other)[0] for other in labels]
    return procedures.index(procedure), number, labels.index(label)


def _parts(label: str) -> tuple[str, int]:
    """Return the leading letters and number of a label: ("RCV", 4) for "RCV(4) loop 1"."""
    found = re.match(r"([A-Za-z]+)\(?(\d+)", label)
    return (found[1], int(found[2])) if found else (label, 0)
