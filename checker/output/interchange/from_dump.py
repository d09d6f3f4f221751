"""Import a counterexample that TLC wrote as JSON (`-dumpTrace json`) as a run of the model.

The file writes both sets and sequences as lists, so its states cannot be parsed as values. Instead the importer tries
each enabled step of the model and keeps the one whose result matches the file's next state.
"""

from __future__ import annotations

from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event
from precede.checker.core.semantics import Run
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.support.errors import EnvironmentProblem, SpecificationError
from precede.checker.tlc.configuration import require_specification
from precede.checker.tlc.mapping import TlaState
from precede.checker.tlc.replay import map_run_state
from precede.checker.tlc.values import Function, Value


def parse_dump(dump: object) -> list[dict[str, Any]] | None:
    """Return the states in TLC's JSON dump, the initial one first, or None if it is not such a dump.

    Raises EnvironmentProblem if the states are missing or too many.
    """
    if not isinstance(dump, dict) or not isinstance(dump.get("counterexample"), dict):
        return None
    pairs = dump["counterexample"].get("state")
    if not isinstance(pairs, list) or not pairs:
        raise EnvironmentProblem("TLC's counterexample has no states")
    states = [pair[1] for pair in pairs if isinstance(pair, list) and len(pair) == 2 and isinstance(pair[1], dict)]
    if len(states) < len(pairs) or len(states) > MAX_STEPS + 1:
        raise EnvironmentProblem(f"TLC's counterexample must have 1 to {MAX_STEPS + 1} states, each with its number")
    return states


def trace_from_dump(calls: ModelCalls, bounds: Bounds, states: list[dict[str, Any]]) -> Trace:
    """Return the trace through these states. It records no violation, since the dump names none.

    Raises UsageError if the model has no specification, and SpecificationError if the states do not fit it.
    """
    require_specification(calls.loaded.name, ())
    run, schedule = Run(calls, bounds), list[Event]()
    if not _matches(states[0], map_run_state(run)):
        raise SpecificationError(f"TLC's initial state is not that of {calls.loaded.name}")
    for wanted in states[1:]:
        event, run = _find_step(run, wanted, len(schedule) + 1)
        schedule.append(event)
    return record_trace(calls, bounds, tuple(schedule), source="TLC")


def _find_step(run: Run, wanted: dict[str, Any], number: int) -> tuple[Event, Run]:
    for event in run.enabled():
        after = run.branch()
        after.take(event)
        if _matches(wanted, map_run_state(after)):
            return event, after
    raise SpecificationError(f"step {number} of TLC's counterexample is no step of {run.calls.loaded.name}")


def _matches(written: Any, value: Value | TlaState) -> bool:
    """Return whether TLC would write `value` as the JSON value `written`."""
    if isinstance(value, Function):
        value = {argument if isinstance(argument, str) else str(argument): part for argument, part in value.pairs}
    if isinstance(value, dict):
        same = isinstance(written, dict) and written.keys() == value.keys()
        return same and all(_matches(written[name], part) for name, part in value.items())
    if isinstance(value, tuple | frozenset):
        if not isinstance(written, list) or len(written) != len(value):
            return False
        if isinstance(value, tuple):
            return all(map(_matches, written, value))
        return all(any(_matches(part, own) for part in written) for own in value)
    return type(written) is type(value) and bool(written == value)
