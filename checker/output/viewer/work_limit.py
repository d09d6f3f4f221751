"""Limit the work of exploring the states around a run, so that a page is ready in about a second for any model.

Work is counted, not timed, so that a trace always gives the same page. One unit is one step between small states, about
0.15 ms. The weights are heuristics, fitted to built-in and users' models with 3 to 10 processes.
"""

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from precede.checker.core.code.reach import CHECKER_FOLDER
from precede.checker.core.semantics import Run
from precede.checker.core.trace.data import Trace
from .entries import Recorder

MAX_WORK = 2000
NEW_ENTRY_WORK = 4
"""The work of a step or wait that is met for the first time, for which the model is called and its result checked."""
NEW_ENTRY_WORK_OF_PROGRAM = 20
BYTES_PER_UNIT = 400
"""Each step copies and compares states: a state of this size, as JSON, doubles its work."""
PACKETS_PER_UNIT = 12
"""Each packet in transit is offered to its receiver: so many double the work of a step."""
PAIRS_PER_UNIT = 500
"""To list the enabled steps of a state, each packet in transit may be compared with each other one."""
SENDS_PER_UNIT = 40
"""A step goes through the causal pasts: so many messages double its work."""
LINES_PER_UNIT = 1000
LINES_ROUNDED_TO = 5000
"""The lines that a step executes are rounded down, since their number can vary a little with the order of a set."""
SAMPLED_ENTRIES = 20
"""Counting lines doubles the time, so it ends after so many new entries, whose average then stands for the others."""


class WorkLimit:
    """The work that is left, of `units`. It may be infinite."""

    def __init__(self, units: float, trace: Trace, recorder: Recorder) -> None:
        self.left, self._recorder = units, recorder
        states = [*trace.initial, *(new.state for step in trace.steps for new in step.states)]
        self._factor = 1 + max(len(json.dumps(state)) for state in states) / BYTES_PER_UNIT
        self._entry_work = NEW_ENTRY_WORK_OF_PROGRAM if recorder.calls.program else NEW_ENTRY_WORK
        self._entries_before = recorder.count_entries()
        self._entries = self._lines = self._sampled_lines = 0
        self._line_work = 0.0  # of a new entry
        self._other_tracer = sys.gettrace()

    def charge_state(self, run: Run) -> None:
        """Subtract the listing of the steps that are enabled in the state of a run."""
        self.left -= len(run.in_transit) ** 2 / PAIRS_PER_UNIT

    def charge_step(self, run: Run) -> None:
        """Subtract a step from the state of a run, and what the model has done since the last step."""
        entries = self._recorder.count_entries() - self._entries_before
        if self._entries < SAMPLED_ENTRIES:
            self._sampled_lines += self._lines - self._lines % LINES_ROUNDED_TO
            self._lines, self._line_work = 0, self._sampled_lines / max(entries, 1) / LINES_PER_UNIT
            if entries >= SAMPLED_ENTRIES:
                sys.settrace(self._other_tracer)
        new, self._entries = entries - self._entries, entries
        self.left -= self._factor * (1 + len(run.in_transit) / PACKETS_PER_UNIT + new * self._entry_work)
        self.left -= new * self._line_work + sum(local.sent for local in run.locals.values()) / SENDS_PER_UNIT

    @contextmanager
    def counting_lines(self) -> Iterator[None]:
        """Count the lines that run outside precede, since one call of a model may compute for long."""
        sys.settrace(self._on_call)
        try:
            yield
        finally:
            sys.settrace(self._other_tracer)

    def _on_call(self, frame: FrameType, event: str, argument: object) -> Any:
        return None if frame.f_code.co_filename.startswith(CHECKER_FOLDER) else self._on_line

    def _on_line(self, frame: FrameType, event: str, argument: object) -> Any:
        self._lines += 1
        return self._on_line
