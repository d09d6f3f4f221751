"""Replays the random walks of TLC on the Python model, state by state.

A comparison of all states ends at a few sends. Walks reach the longer runs in which logs are merged and purged.
"""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, SendEvent
from precede.checker.core.semantics import Run
from .first_difference import FirstDifference, explain_lone_step, list_differences, read_record
from .mapping import read_state
from .replay import map_run_state
from .state_mappings import TlaState

STATE = re.compile(r"^STATE_\d+ ==(.*?)(?=^STATE_|^\\\*|^====)", re.MULTILINE | re.DOTALL)
"""A state in the module that TLC writes for a walk."""


class ReplayedWalks(NamedTuple):
    """How many `walks` of at most so many `sends` the Python model has followed, and their `steps` in all."""

    sends: int
    walks: int
    steps: int


def read_walks(folder: Path) -> list[list[TlaState]]:
    """Return the walks that TLC has written into a folder, in the order in which it took them."""
    files = sorted(folder.iterdir(), key=lambda file: (len(file.name), file.name))
    return [list(map(read_state, STATE.findall(file.read_text(encoding="utf-8")))) for file in files]


def follow_walk(calls: ModelCalls, bounds: Bounds, walk: Sequence[TlaState]) -> FirstDifference | None:
    """Return the first step of a walk that the Python model cannot take; None if it takes all."""
    run = Run(calls, bounds)
    if values := list_differences(map_run_state(run), walk[0]):
        return FirstDifference([], "both", None, values, {})
    for number, target in enumerate(walk[1:], 1):
        if target == walk[number - 1]:  # TLA+ always allows a step that changes nothing
            continue
        reached = []
        for event in _sort_events(run.enabled(), walk[number - 1], target):
            (after := run.branch()).apply(event)
            reached.append(map_run_state(after))
            if reached[-1] == target:
                run = after
                break
        else:
            return explain_lone_step(calls, bounds, list(walk[:number]), target, reached)
    return None


def _sort_events(events: Sequence[Event], before: TlaState, after: TlaState) -> list[Event]:
    """Return the events that are likeliest to make this step first, since it takes long to map a state."""
    pasts = enumerate(zip(map(read_record, before["past"]), map(read_record, after["past"]), strict=True), 1)
    is_sending = {process: old.get("delivered") == new.get("delivered") for process, (old, new) in pasts if old != new}
    return sorted(events, key=lambda one: is_sending.get(getattr(one, "process", 0)) != isinstance(one, SendEvent))
