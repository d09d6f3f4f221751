"""Runs one long test for a sender that is blocked only after many messages, as by a window that never reopens.

An exhaustive check of SendProgress makes only a few sends, so it would miss a model that refuses the 256th.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from random import Random

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import read_declarations
from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.result import Counterexample, Event, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import explain_violation

LONG_RUN_SENDS = 300
"""Enough sends to overflow a one-byte counter."""
SEMANTIC_SENDS = 20
"""Under semantic order a send has an alternative for each earlier event, which makes long runs slow."""
STEPS_PER_SEND = 8
"""The run is cut off after this many steps for each send, since a model may be able to idle for ever."""


def find_blocked_sender(calls: ModelCalls, tick: Callable[[str], None]) -> tuple[Run, Counterexample] | None:
    """Return a long run that blocks a sender for ever (SendProgress), or None, which proves nothing.

    Process 1 sends to one destination set whenever it can. While the model refuses, other steps are taken at random.
    `tick` receives a progress message, and may raise to stop the search.
    """
    sends = SEMANTIC_SENDS if calls.model.semantic else LONG_RUN_SENDS
    sends = min(sends, read_declarations(calls.model).get("sends", sends))
    bounds = replace(calls.bounds, sends=sends, sends_per_process=None)
    run, random = Run(ModelCalls(calls.loaded, bounds), bounds), Random(0)
    send = SendEvent(1, bounds.destination_sets(1)[0])
    schedule: list[Event] = []
    for _ in range(STEPS_PER_SEND * bounds.sends):
        tick("looking for a blocked sender in a long run")
        if run.locals[1].sent == bounds.sends:
            break
        steps: list[Event] = [send] if run.ways_to_send(1, send.dests) else []
        steps = steps or [*run.enabled_receives(), *run.forced_internals(), *run.enabled_joints()]
        if not steps:
            return run, explain_violation(run, SEND_PROGRESS.name, tuple(schedule))
        schedule.append(random.choice(steps))
        run.take(schedule[-1])
    return None
