"""Counts the work of sampled runs without a clock, so that a busy machine takes the same runs.

One *unit of sampling work* is about what a step of a quick run costs without its calls of the model. The price of a
call grows with the items that precede must copy and compare, and with the lines that the model executes. Measuring
these is slow, so most calls are charged as much as the last measured call of their method.
"""

from __future__ import annotations

import gc
import sys
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from types import FrameType, FunctionType, ModuleType
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls

CALL_WORK, ITEMS_PER_WORK, LINES_PER_WORK = 2, 85, 300
CONTAINER_ITEMS = 3
"""A container or an object counts as so many further items: Python code visits it, but C its numbers."""
LARGE_ITEMS = 900
"""Beyond so many items the price grows quadratically. Many calls of a moderate size find more than a few huge ones."""
MAX_INTERVAL = 17
"""The most calls of a method from one measurement to the next. A prime avoids meeting the same phase of every round."""
FAST_GROWTH = 1.5
"""If the items have grown by this factor, the next call is measured too. Nested headers double with each message."""
REPETITIONS = 3
"""A call costs so many times as much if precede repeats them all, to test that the model is deterministic."""
CHECKED_LARGE_ITEMS = 280
"""`LARGE_ITEMS` for a call that is repeated, as the first ones of every model are. Its results are compared in full."""


@dataclass
class _Price:
    """The last measurements of a method that has had so many `calls`. Its `items` are due again at `next_call`."""

    calls: int = 0
    lines: int = 0
    items: int = 0
    interval: int = 1
    next_call: int = 0
    work: float = CALL_WORK

    def set_items(self, items: int, large_items: int) -> None:
        """Record the items of the latest call, and compute the `work`."""
        self.interval = 1 if items > FAST_GROWTH * self.items else min(2 * self.interval, MAX_INTERVAL)
        self.items, self.next_call = items, self.calls + self.interval
        # The larger of the two, and not their sum: the lines can vary with the order of a set, and seldom matter.
        self.work = CALL_WORK + max(items / ITEMS_PER_WORK + (items / large_items) ** 2, self.lines // LINES_PER_WORK)


class MeteredCalls(ModelCalls):
    """Adds the price of each call to `work`. Nothing is cached, since long runs seldom repeat a call."""

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        super().__init__(loaded, bounds)
        self.work = 0.0
        self._prices = defaultdict[str, _Price](_Price)
        self._files = self._source_files()
        self._is_calling = False

    def begin_run(self) -> None:
        """Measure the next call of each method, as the states of a new run are small again."""
        for price in self._prices.values():
            price.items = price.next_call = 0

    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        # The states of a program have no size, so its run pays for the steps. `ModelCalls._call` may call itself.
        if self.program or self._is_calling:
            return super()._call(method, validate, *arguments)
        price, tracer = self._prices[method], sys.gettrace()
        is_traced = price.calls % MAX_INTERVAL == 0
        price.calls += 1
        self._is_calling = True
        try:
            if is_traced:
                sys.settrace(self._build_line_counter(price))
            result = super()._call(method, validate, *arguments)
        finally:
            self._is_calling = False
            if is_traced:
                sys.settrace(tracer)
        if price.calls >= price.next_call:
            is_checked = self._call_count <= self._checked_until
            price.set_items(_count_items((arguments, result)), CHECKED_LARGE_ITEMS if is_checked else LARGE_ITEMS)
        self.work += price.work * (REPETITIONS if self.repetition_reason else 1)
        return result

    def _build_line_counter(self, price: _Price) -> Callable[..., Any]:
        """Return a trace function that counts the model's lines in `price`, from 0."""
        price.lines = 0

        def count_line(frame: FrameType, event: str, argument: object) -> Any:
            if frame.f_code.co_filename not in self._files:
                return None
            price.lines += 1
            return count_line

        return count_line


def _count_items(root: object) -> int:
    """Return the items and attributes of a value at any depth. A shared part counts each time, as in a comparison."""
    counts: dict[int, int] = {}
    stack: list[tuple[object, list[object] | None]] = [(root, None)]  # with its parts, once these have been counted
    while stack:
        value, parts = stack.pop()
        if parts is not None:
            own = len(parts) + CONTAINER_ITEMS if parts else 0
            counts[id(value)] = own + sum([counts.get(id(part), 0) for part in parts])
        elif id(value) not in counts and not isinstance(value, type | FunctionType | ModuleType):
            counts[id(value)] = 0  # for a cycle
            stack.append((value, parts := gc.get_referents(value)))
            stack += [(part, None) for part in parts if type(part) is not int]
    return counts[id(root)]
