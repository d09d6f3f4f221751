"""Detects a model that keeps state outside its state values: on `self`, on a class, in a closure or in a global.

Changing such a variable is no error, since a cache or a log changes too. It is an error if a result depends on it. So
after a change each call is repeated with the initial values, and earlier calls are repeated with the present ones.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from itertools import islice
from typing import Any, NamedTuple

from precede.models import Model
from ..incarnations import holds_tagged_message
from .variables import Snapshot, cache_table

MAX_STORED_CALLS = 64
"""This many of the first calls are stored for repetition, and as many of the latest."""
FULL_TEST_SECONDS = 0.5
"""Once repeated calls have taken this much CPU time, only a sample of the calls is tested."""
SECONDS_PER_CALL = 5e-6
"""The mean overhead per call that the sampling aims at."""
ITEMS_PER_CALL = 1000
"""Larger tables are compared with their saved values only every few calls."""


class Call(NamedTuple):
    """A completed model call, with its validator and its validated result."""

    method: str
    validate: Callable[..., Any]
    arguments: tuple[Any, ...]
    result: Any


class HiddenStateDetector:
    """Watches the variables of one model, and tests whether their changes affect its results."""

    def __init__(self, model: Model, start_all: Callable[[], None], repeats: Callable[[Call], bool]) -> None:
        """`start_all` calls `start` for every process; `repeats` says whether a call gives the same result again."""
        self._model, self._start_all, self._repeats = model, start_all, repeats
        self.initial = Snapshot(model)
        self._modules = len(sys.modules)
        self._started: Snapshot | None = None
        self._calls: list[Call] = []
        self._count = self._next_test = self._tests = 0
        self._seconds = 0.0
        self._misses: dict[Any, int] = {}

    def find_dependent_call(self, call: Call) -> Call | None:
        """Record a new call. Return it or an earlier one if its result depends on a variable that has changed."""
        self._count += 1
        if len(sys.modules) != self._modules:  # the model may have imported a module that has variables
            with self.initial.restored():
                self.initial, self._started, self._modules = Snapshot(self._model), None, len(sys.modules)
        if self._count <= 2 * MAX_STORED_CALLS:
            self._calls.append(call)
        else:
            self._calls[MAX_STORED_CALLS + self._count % MAX_STORED_CALLS] = call
            if self._count < self._next_test:
                return None
        if call.method == "start" or self.initial.is_current():
            self._next_test = self._count + self.initial.size // ITEMS_PER_CALL
            return None
        began = time.process_time()
        found = self._find_unrepeatable_call(call)
        seconds = time.process_time() - began
        self._seconds += seconds
        if self._seconds > FULL_TEST_SECONDS:
            self._next_test = self._count + int(seconds / SECONDS_PER_CALL)
        return found

    def clear_cached_messages(self) -> None:
        """Clear each `functools` cache with a tagged message in a new key: it would return that for an equal one."""
        for function in self.initial.cached_functions:
            misses = function.cache_info().misses
            new_keys = islice(reversed(cache_table(function)), max(0, misses - self._misses.get(function, 0)))
            if any(map(holds_tagged_message, new_keys)):
                function.cache_clear()
                misses = 0
            self._misses[function] = misses

    def _find_unrepeatable_call(self, call: Call) -> Call | None:
        with self.initial.restored():
            if self._started is None:  # `start` may store constants, such as the number of processes
                self._start_all()
                self._started = Snapshot(self._model)
            self._started.restore()
            if not self._repeats(call):
                return call
        self._tests += 1
        repeats_all = self._tests <= 16 or self._tests.bit_count() == 1
        earlier = self._calls if repeats_all else [self._calls[self._tests * 37 % len(self._calls)]]
        return next((old for old in earlier if old.method != "start" and not self._repeats(old)), None)
