"""Records one call of a model as a debugger would step through it: each line in order, with the local variables.

The probes report when a function begins and ends, and when it reaches a line. The callers are read from Python's own
stack, so they are also right for generators and after exceptions. `line_notes` says in words what a line has done.
"""

import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from os.path import basename
from types import FrameType

from precede.checker.support.notebook_cells import name_source
from ..trace.explanation_data import MAX_NOTES, Moment
from .probes import LAMBDA, PROBE
from .value_text import format_object, shorten_middle

MAX_MOMENTS = 1000
"""Of a longer call, half as many moments are kept at each end."""
NOTES_AT_EACH_END = (MAX_NOTES - 1) // 2
HIDDEN_VARIABLES = (PROBE, LAMBDA, "__class__")


@dataclass(eq=False)
class Entry:
    """A `Moment` that is being recorded. `variables` has all local variables after it, as texts.

    `parent` is the entry of its function's call or, for a call, that of the calling line.
    """

    kind: str
    depth: int
    function: str
    file: str
    line: int
    parent: Entry | None
    number: int
    """Its position in the whole call, from 0."""
    iteration: int = 0
    notes: list[str] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=dict)
    notes_before: int = 0


@dataclass(eq=False)
class Frame:
    """One call of a function. `call` is the entry with which it began or was resumed, and `latest` its latest one."""

    python: FrameType
    call: Entry
    latest: Entry
    iterations: Counter[int] = field(default_factory=Counter)
    """How many iterations each loop has begun, by its line."""


class LineRecord:
    """The `entries` of one call of a model, without those whose numbers are in `cut`. `count` includes these.

    `is_cutting` says whether the latest entry is left out, and `is_stopped` that the call was stopped before its end.
    """

    def __init__(self, cut: range = range(0)) -> None:
        self.entries: list[Entry] = []
        self.count, self.is_cutting, self.is_stopped = 0, False, False
        self.has_values = True
        """Whether the entries get their notes and variables, which only a listing needs."""
        self._cut = cut
        self._frames: dict[FrameType, Frame] = {}
        self._running: list[Frame] = []
        """The frames that ran at the latest event, the innermost last."""
        self._outer_notes: list[str] = []
        """The notes on code that ran outside all recorded functions. The last moment gets them."""

    def begin(self, python: FrameType, line: int) -> Frame:
        """Record the call of a function that is defined in `line`."""
        self._follow_stack()
        call = self._add_call(python, line)
        variables = self._read_variables(python)
        call.variables = {name: text for name, text in variables.items() if name not in python.f_code.co_freevars}
        frame = self._frames[python] = Frame(python, call, call)
        self._running.append(frame)
        return frame

    def reach(self, frame: Frame, line: int) -> None:
        """Record that a function begins to run a line."""
        if self._running[-1:] != [frame]:
            self._follow_stack()
        self._add(frame, "line", line)

    def suspend(self, frame: Frame, notes: Iterable[str]) -> None:
        """Record that a function gives control back to its caller."""
        if self._running[-1:] != [frame]:
            self._follow_stack()
        entry = self._add(frame, "return", frame.latest.line)
        entry.notes += () if self.is_cutting else notes
        self._running.pop()

    def end(self, frame: Frame, notes: Iterable[str]) -> None:
        """Record that a function returns or raises."""
        self.suspend(frame, notes)
        del self._frames[frame.python]

    def note(self, frame: Frame, notes: Sequence[str]) -> None:
        """Add notes to the line that is running. A lambda or a generator expression of `frame` may run in another."""
        self._follow_stack()
        (self._running[-1] if self._running else frame).latest.notes += notes

    def note_gap(self, note: str) -> None:
        """Say once, at the line that is running, that something is not recorded."""
        self._follow_stack()
        notes = self._running[-1].latest.notes if self._running else self._outer_notes
        if note not in notes:
            notes.append(note)

    def list_moments(self) -> dict[int, Moment]:
        """Return the moments in order, by the numbers of their entries. A cut has that of the first one left out."""
        moments: dict[int, Moment] = {}
        known: dict[Entry | None, dict[str, str]] = {}  # the variables that have been shown, by call
        expected = 0
        for entry in self._select():
            place = entry.depth, entry.function, entry.file, entry.line
            if (gap := entry.number - expected) > 0:
                moments[expected] = Moment(
                    "cut", *place, notes=(f"{gap:,} line{'s are' if gap > 1 else ' is'} left out",)
                )
            shown = known.setdefault(entry if entry.kind == "call" else entry.parent, {})
            changed = [
                (name, shorten_middle(text)) for name, text in entry.variables.items() if shown.get(name) != text
            ]
            shown |= entry.variables
            notes, notes_before = _abridge(entry.notes), _count_abridged_notes_before(entry)
            moments[entry.number] = Moment(entry.kind, *place, entry.iteration, notes, tuple(changed), notes_before)
            expected = entry.number + 1
        if self._outer_notes and moments:
            last = moments[expected - 1]
            moments[expected - 1] = last._replace(notes=_abridge([*last.notes, *self._outer_notes]))
        if self.is_stopped and moments:
            note = "the rest of the call is left out"
            moments[expected] = Moment("cut", *place, notes=(note,))
        return moments

    @cached_property
    def indices(self) -> dict[Entry, int]:
        """The index of each entry among the moments of the finished call. One that is cut out has none."""
        indices: dict[Entry, int] = {}
        cuts = expected = 0
        for entry in self._select():
            cuts += entry.number > expected
            indices[entry] = len(indices) + cuts
            expected = entry.number + 1
        return indices

    def _select(self) -> list[Entry]:
        """Return the entries at both ends, and the calls that are under way after the cut, with their callers."""
        head, rest = self.entries[: MAX_MOMENTS // 2], self.entries[MAX_MOMENTS // 2 :]
        tail = rest[-MAX_MOMENTS // 2 :]
        kept = {*head, *tail, *(_list_parents(tail[0]) if tail else ())}
        return sorted(kept, key=lambda entry: entry.number)

    def _follow_stack(self) -> None:
        """Bring `_running` up to date. A generator that has been resumed gets a new call."""
        stack = [self._frames[python] for python in _walk_stack() if python in self._frames][::-1]
        while self._running != stack[: len(self._running)]:  # it is suspended in `yield from`
            self._running.pop()
        for frame in stack[len(self._running) :]:
            frame.call = frame.latest = self._add_call(frame.python, frame.latest.line)
            frame.call.notes.append("resumes")
            frame.call.variables = self._read_variables(frame.python)
            self._running.append(frame)

    def _add_call(self, python: FrameType, line: int) -> Entry:
        # Without a caller, it is the model's method, or precede is consuming a generator that this has returned.
        caller = self._running[-1].latest if self._running else None
        depth, code = caller.depth + 1 if caller else 0, python.f_code
        call = Entry("call", depth, code.co_name, basename(name_source(code.co_filename)), line, caller, self.count)
        call.notes_before = len(caller.notes) if caller else 0
        return self._append(call)

    def _add(self, frame: Frame, kind: str, line: int) -> Entry:
        """End the latest entry of a frame, and begin the next."""
        if frame.latest.kind == "line":
            frame.latest.variables = self._read_variables(frame.python)
        call = frame.call
        frame.latest = self._append(Entry(kind, call.depth, call.function, call.file, line, call, self.count))
        return frame.latest

    def _append(self, entry: Entry) -> Entry:
        self.count, self.is_cutting = self.count + 1, entry.number in self._cut
        if not self.is_cutting:
            self.entries.append(entry)
        return entry

    def _read_variables(self, python: FrameType) -> dict[str, str]:
        variables = python.f_locals if self.has_values and not self.is_cutting else {}
        return {name: format_object(value) for name, value in variables.items() if name not in HIDDEN_VARIABLES}


def _abridge(notes: Sequence[str]) -> tuple[str, ...]:
    if len(notes) <= MAX_NOTES:
        return tuple(notes)
    return *notes[:NOTES_AT_EACH_END], "...", *notes[-NOTES_AT_EACH_END:]


def _count_abridged_notes_before(call: Entry) -> int:
    """Return how many of the calling line's notes precede a call, once `_abridge` has cut them."""
    if call.parent is None or call.notes_before <= NOTES_AT_EACH_END:
        return call.notes_before
    removed = len(call.parent.notes) - len(_abridge(call.parent.notes))
    return max(call.notes_before - removed, NOTES_AT_EACH_END + 1)


def _list_parents(entry: Entry) -> Iterator[Entry]:
    while entry.parent is not None:
        entry = entry.parent
        yield entry


def _walk_stack() -> Iterator[FrameType]:
    python: FrameType | None = sys._getframe(1)
    while python is not None:
        yield python
        python = python.f_back
