"""Recognises a failure that is due only to the default that a broadcast leaves out its sender.

Most textbooks deliver a broadcast at its sender too. Without that copy, such an algorithm waits for ever for its own
message, or delivers a message that is not addressed to it. Either looks like a bug, so the failing bound is searched
again with self-addressed messages, and if need be with `direct = False`, so that the hint names all lines at once.
"""

__lazy_modules__ = ["precede.checker.search.failures"]

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from copy import copy
from dataclasses import replace
from itertools import product

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import DELIVERY
from precede.checker.core.result import Schedule, SendEvent
from precede.checker.support.errors import ModelError, PrecedeError
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from precede.models import Message
from .default_check import check_briefly
from .failures import FailingRun

LIMITS = Limits(200_000, 10)
"""States and seconds. A hint is not worth a long wait."""
MAX_SENDS = 4
"""A missing own copy shows within the default bound. Beyond it, the searches would only use up their `LIMITS`."""


def suggest_self_messages(
    problem: Problem, violated: str, schedule: Schedule, fails_in_send: bool = False
) -> str | None:
    """Return a hint if the failure of a run disappears, at that number of sends, once broadcasts include their sender.

    `violated` is the name of its property. If it `fails_in_send`, that send follows the `schedule`. Only broadcasts can
    be cured so: other loads keep all their runs.
    """
    bounds, calls = problem.bounds, problem.calls
    is_users_model = not (calls.loaded.built_in or calls.program or problem.scenario)
    if not is_users_model or (bounds.dests, bounds.self_addressed) != ("broadcast", "forbidden") or any(bounds.faults):
        return None
    if violated not in (DELIVERY.name, NO_FAILURE) or calls.model.self_messages != "forbidden":
        return None
    sends = max(1, sum(isinstance(event, SendEvent) for event in schedule) + fails_in_send)
    if sends > MAX_SENDS:
        return None
    # Only a second message can overtake another, and so show whether a "direct" model has a buffer of its own.
    counts = (2, 1) if sends == 1 and calls.model.direct else (sends,)
    # Only Delivery is checked again, and the report may show the violation of another property, which stays.
    subject = "this failure" if violated == NO_FAILURE else f"the violation of {violated}"
    for count, mode in product(counts, ("network", "at-send")):
        with suppress(PrecedeError):  # the model fails in this mode too, or forbids it
            if advice := _try_mode(problem, replace(bounds, sends=count, self_addressed=mode)):
                cure = f"{subject} disappears if a broadcast includes its sender"
                return f"hint: {cure}. If the algorithm is meant so, {advice}"
    return None


def _try_mode(problem: Problem, bounds: Bounds) -> str | None:
    """Return what to add to the model so that Delivery holds within `bounds`, or None. Raises the errors of a check."""
    loaded, mode = problem.calls.loaded, bounds.self_addressed
    line = f'`self_messages = "{mode}"`'
    try:
        return f"add the line {line} to its class, or give --self {mode}" if _is_cured(problem, bounds) else None
    except ModelError:
        if not loaded.model.direct:
            raise
    model = copy(loaded.model)
    object.__setattr__(model, "direct", False)  # the class may be frozen
    problem = replace(problem, calls=ModelCalls(replace(loaded, model=model), bounds))
    with suppress(ModelError):
        if _is_cured(problem, replace(bounds, self_addressed="forbidden")):
            return None  # `direct = False` is enough, and the error says so
    return f"add the lines `direct = False` and {line} to its class" if _is_cured(problem, bounds) else None


def _is_cured(problem: Problem, bounds: Bounds) -> bool:
    """Return whether Delivery holds within `bounds`, and their mode describes the model."""
    if bounds.self_addressed == "network" and delivers_in_send(ModelCalls(problem.calls.loaded, bounds)):
        return False
    result = check_briefly(replace(problem, properties=(DELIVERY.name,)), bounds, LIMITS, lambda _: None).result
    raise_if_interrupted(result.stopped)
    return result.verdict == Verdict.HOLDS


def delivers_in_send(calls: ModelCalls) -> bool:
    """Return whether a first message to its own sender is delivered by `send`. `calls` must have --self network."""
    dests = range(1, calls.bounds.processes + 1) if calls.bounds.dests == "broadcast" else [1]
    with calls.marks_apart():
        return any(step.delivered for step in calls.send(calls.start(1), Message(1, 1, frozenset(dests))))


@contextmanager
def hinting_at_self_messages(problem: Problem) -> Iterator[None]:
    """Add the hint to the message of a ModelError of the block, if the run to that error calls for it."""
    try:
        yield
    except ModelError as error:
        # Other searches of a model with an endless loop would each wait for the answer limit again.
        is_short = isinstance(run := error.report, FailingRun) and not run.bare_trace.plan
        if isinstance(run, FailingRun) and is_short and not problem.calls.endless_calls.error:
            fails_in_send = (step := run.bare_trace.failing_step) is not None and step.label.startswith("send")
            if hint := suggest_self_messages(problem, NO_FAILURE, run.bare_trace.schedule, fails_in_send):
                error.args = (f"{error}; {hint}",)
        raise
