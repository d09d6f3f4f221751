"""Counts the work of sampled runs without a clock, so that a busy machine takes the same runs.

A *unit of sampling work* is one call of a function or one turn of a loop, in the code that is watched: about 0.15 µs.
Loops that run in C, as those of `in` and of copies do, are charged by the `Weight` of the values.
"""

import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from gc import get_referents
from threading import get_ident
from types import CodeType, FunctionType, ModuleType
from typing import NamedTuple

from precede.checker.support.errors import Stop

NO_LIMIT = 2**60
POLL_WORK = 100_000
TOOL_IDS = (4, 3, 5)
"""For `sys.monitoring`, which reserves the others for debuggers, coverage and profilers."""
MAX_VISITED_PARTS = 24
"""Of a larger container, three parts stand for all."""
HASHED_SHARE = 0.1
"""A set or a dict is seldom scanned, so it counts as a sequence of this share of its length."""

Line = tuple[str, int]
"""A file, and a line in it."""


class OutOfWork(Stop):
    """Ends a run at the limit of its meter, also within a call of the model."""


class WorkMeter:
    """Adds up work. `poll` is called now and then, outside the model's code, and may raise."""

    __slots__ = ("_left", "_limit", "_next_poll", "_poll", "lines")

    def __init__(self, poll: Callable[[], None] = lambda: None) -> None:
        self._poll = poll
        self._limit = self._left = NO_LIMIT
        self._next_poll = POLL_WORK
        self.lines: set[Line] = set()
        """Those that have run in the watched code."""

    @property
    def used(self) -> int:
        """The work so far."""
        return self._limit - self._left

    def allow(self, work: float) -> None:
        """Raise OutOfWork once so much further work is done."""
        self._limit, self._left = self.used + int(work), int(work)

    def charge(self, work: float) -> None:
        """Add work that the watched code does not show."""
        self._left -= int(work)
        if self.used >= self._next_poll:
            self._next_poll = self.used + POLL_WORK
            self._poll()
        if self._left < 0:
            raise OutOfWork

    @contextmanager
    def watch(self, codes: Collection[CodeType]) -> Iterator[None]:
        """Count the work of this code within the block."""
        monitoring, thread = sys.monitoring, get_ident()

        def count(code: CodeType, offset: int, target: int = 0) -> None:
            self._left -= 1
            if self._left < 0 and get_ident() == thread:
                raise OutOfWork

        def note_line(code: CodeType, line: int) -> object:
            self.lines.add((code.co_filename, line))
            return monitoring.DISABLE

        events = monitoring.events
        with watch_events(codes, {events.PY_START: count, events.JUMP: count, events.LINE: note_line}):
            yield


@contextmanager
def watch_events(codes: Collection[CodeType], callbacks: dict[int, Callable[..., object]]) -> Iterator[None]:
    """Within the block, call the callback of each event of `sys.monitoring` that happens in this code."""
    monitoring = sys.monitoring
    tool = next(number for number in TOOL_IDS if monitoring.get_tool(number) is None)
    monitoring.use_tool_id(tool, "precede")
    try:
        for event, callback in callbacks.items():
            monitoring.register_callback(tool, event, callback)
        for code in codes:
            monitoring.set_local_events(tool, code, sum(callbacks))
        yield
    finally:
        for code in codes:
            monitoring.set_local_events(tool, code, 0)
        monitoring.free_tool_id(tool)


class Weight(NamedTuple):
    """The estimated size of a value. A shared part counts each time, as in a comparison."""

    objects: float = 0
    """The containers, which Python code must visit to copy the value."""
    items: float = 0
    longest: float = 0
    """The length of the longest container, which a step may scan."""


def weigh(value: object, known: dict[int, Weight] | None = None, levels: int = 60) -> Weight:
    """Estimate the size of a value, in a time that hardly grows with it. `known` has its parts so far, by address."""
    if isinstance(value, int | str | type | FunctionType | ModuleType) or not levels:
        return Weight()
    known = {} if known is None else known
    if id(value) in known:
        return known[id(value)]
    known[id(value)] = Weight()  # for a cycle
    parts = get_referents(value)
    length = len(parts)
    if length > MAX_VISITED_PARTS:
        parts = [parts[0], parts[length // 2 | 1], parts[-1]]  # a dict lists keys and values in turn
    weights = [weigh(part, known, levels - 1) for part in parts if type(part) is not int]
    scale = length / max(1, len(parts))
    own_length = length * HASHED_SHARE if isinstance(value, set | dict) else length
    known[id(value)] = Weight(
        bool(length) + scale * sum(weight.objects for weight in weights),
        length + scale * sum(weight.items for weight in weights),
        max([own_length, *(weight.longest for weight in weights)]),
    )
    return known[id(value)]
