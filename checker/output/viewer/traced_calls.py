"""Cached model calls that record which labelled statements (such as d1) each call executed, for the viewer."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from precede.checker.core.identity import freeze
from precede.checker.core.loading.labels import LabelledStatement
from precede.checker.core.model_calls import ModelCalls
from precede.models import Message, Packet, Signal, State

Call = tuple[object, ...]
"""A cache key: the model's method and the canonical forms of its arguments."""


class ExecutedLabel(NamedTuple):
    """A label whose statements at `lines` ran. `changed`: whether one changed its variable (None if it assigns none).
    `waited`: whether one ended the call with the paper's wait."""

    label: str
    changed: bool | None
    waited: bool
    lines: tuple[int, ...]


class CachedCalls(ModelCalls):
    """Model calls with memoised results, which is safe because models are pure."""

    def __init__(self, *arguments: Any) -> None:
        """Take the arguments of `ModelCalls`."""
        super().__init__(*arguments)
        self._results: dict[Call, Any] = {}

    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        if self.program:  # an external program has its own cache
            return super()._call(method, validate, *arguments)
        key = method, *map(freeze, arguments)
        if key not in self._results:
            self._results[key] = super()._call(method, validate, *arguments)
            self._after_call(key)
        return self._results[key]

    def _after_call(self, key: Call) -> None:
        """Hook for subclasses to cache more about the call just made."""


class TracedCalls(CachedCalls):
    """Cached calls that also report the statements executed. A call that was never made reports none."""

    def __init__(self, *arguments: Any) -> None:
        """Take the arguments of `ModelCalls`."""
        super().__init__(*arguments)
        self._marks_by_call: dict[Call, bytes] = {}
        self._labels_by_marks: dict[bytes, tuple[ExecutedLabel, ...]] = {}

    def ran_in_send(self, state: State, message: Message) -> tuple[ExecutedLabel, ...]:
        """Return the statements that ran when this message was sent in this state."""
        return self._executed("send", state, message)

    def ran_in_receive(self, state: State, packet: Packet | Signal) -> tuple[ExecutedLabel, ...]:
        """Return the statements that ran when this packet was offered in this state."""
        return self._executed("receive" if isinstance(packet, Packet) else "signal", state, packet)

    def ran_in_internal(self, state: State) -> tuple[ExecutedLabel, ...]:
        """Return the statements that ran when the internal steps of this state were computed."""
        return self._executed("internal", state)

    def _after_call(self, key: Call) -> None:
        self._marks_by_call[key] = bytes(self._marks)

    def _executed(self, method: str, *arguments: Any) -> tuple[ExecutedLabel, ...]:
        """Return the statements that a call ran, grouped by label, in the paper's order."""
        marks = self._marks_by_call.get((method, *map(freeze, arguments)), b"")
        if marks not in self._labels_by_marks:
            self._labels_by_marks[marks] = self._decode_marks(marks)
        return self._labels_by_marks[marks]

    def _decode_marks(self, marks: bytes) -> tuple[ExecutedLabel, ...]:
        found: dict[str, ExecutedLabel] = {}
        for s in self._labelled_statements():
            if marks and marks[s.fired]:
                old = found.get(s.label, ExecutedLabel(s.label, None, False, ()))
                changed = old.changed if s.changed is None else bool(marks[s.changed] or old.changed)
                waited = old.waited or (s.waited is not None and bool(marks[s.waited]))
                found[s.label] = ExecutedLabel(s.label, changed, waited, (*old.lines, s.line))
        return tuple(sorted(found.values(), key=lambda ran: _paper_order(ran.label, list(found))))

    def _labelled_statements(self) -> Iterator[LabelledStatement]:
        if self.loaded.labels is not None:
            yield from sorted(self.loaded.labels.statements, key=lambda s: s.line)


def _paper_order(label: str, labels: list[str]) -> tuple[int, int, int]:
    """Return a label's sort key: procedure in source order, then step number, then part in source order."""
    procedure, number = _split_label(label)
    procedures = [_split_label(other)[0] for other in labels]
    return procedures.index(procedure), number, labels.index(label)


def _split_label(label: str) -> tuple[str, int]:
    """Return the leading letters and number of a label: ("RCV", 4) for "RCV(4) loop 1"."""
    found = re.match(r"([A-Za-z]+)\(?(\d+)", label)
    return (found[1], int(found[2])) if found else (label, 0)
