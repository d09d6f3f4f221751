"""Import another tool's counterexample to one of our TLA+ specifications as a run of the Python model.

The model then takes, step by step, the events that lead through the file's states. Without a model, `from_tlc` imports
the file as the run of any specification.

The file is ITF (see `from_itf`), TLC's saved output with or without `-tool`, or TLC's JSON dump (`-dumpTrace json`).
A dump writes both sets and sequences as lists, so its states cannot be parsed as values. Instead the importer tries
each enabled step of the model, and keeps the one whose result matches the dump's next state.
"""

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, cast

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.result import Counterexample, Event
from precede.checker.core.semantics import Run
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import EnvironmentProblem, SpecificationError
from precede.checker.support.files import read_text
from precede.checker.tlc.common.output import TlcOutput
from precede.checker.tlc.common.values import Function, Value
from precede.checker.tlc.cross_check.configuration import formula_to_property, require_specification
from precede.checker.tlc.cross_check.replay import map_run_state, trace_to_schedule
from precede.checker.tlc.cross_check.state_mappings import TlaState
from precede.checker.tlc.traces.tla_trace import TlaTrace, trace_from_output
from .from_itf import MAX_FILE_BYTES, is_precede_itf, parse_spec_states, read_itf, read_json, trace_from_precede_itf
from .from_tlc import read_output, trace_from_itf, trace_from_json_dump

JSON_START = re.compile(r'\s*(?:\{\s*["}]|\[\s*[\[\]{"])')
"""The start of a JSON object or array. A bracket alone does not suffice, since a log may begin with "[INFO]"."""


def import_trace(file: Path, model: str | None, build_problem: Callable[[], Problem]) -> Trace | TlaTrace:
    """Read an ITF file, TLC's output or TLC's JSON dump. With a `model`, the Python model replays the run.

    `build_problem` gives the model and the bounds; it is not called for an ITF file that precede exported.
    """
    name = file.name.partition(".")[0]
    if not JSON_START.match(read_text(file, "trace", MAX_FILE_BYTES)):
        output, module = read_output(file)
        return trace_from_output(output, module) if model is None else _replay_output(file, output, build_problem)
    dump = read_json(file)
    if (dumped_states := parse_dump(dump)) is not None:
        if model is None:
            return trace_from_json_dump(cast(dict[str, Any], dump), dumped_states, name)
        problem = build_problem()
        return trace_from_dump(problem.calls, problem.bounds, dumped_states)
    itf = read_itf(file)
    if is_precede_itf(itf):
        return trace_from_precede_itf(itf, model)
    if model is None:
        return trace_from_itf(itf, name)
    states, loop = parse_spec_states(itf)
    problem = build_problem()
    return trace_from_states(problem.calls, problem.bounds, states, loop=loop, source="ITF")


def trace_from_states(
    calls: ModelCalls,
    bounds: Bounds,
    states: Sequence[TlaState],
    *,
    loop: int | None = None,
    property: str | None = None,
    source: str,
) -> Trace:
    """Return the trace through these states, the initial one first. `loop` is the zero-based index of the state that a
    lasso returns to, and `property` the one that the tool reports as violated.

    Raises UsageError if the model has no specification, and SpecificationError if the states do not fit it or the
    property holds in them.
    """
    require_specification(calls.loaded.name, ())
    try:
        schedule = trace_to_schedule(calls, bounds, states, loop)
    except (KeyError, TypeError, AttributeError) as error:
        cause = f"{type(error).__name__} {error}"
        raise SpecificationError(f"the states do not fit the specification of {calls.loaded.name}: {cause}") from None
    explanation = f"{source} found that {property} does not hold here"
    counterexample = None if property is None else Counterexample(schedule, explanation, loop=loop)
    trace = record_trace(calls, bounds, schedule, property=property, witness=counterexample, source=source)
    if property is not None and replay(trace).violation == "gone":
        mismatch = f"{source} says that {property} does not hold, but it holds in the Python model's run"
        raise SpecificationError(f"{mismatch}; is the file cut off before the last state?")
    return trace


def _replay_output(path: Path, output: TlcOutput, build_problem: Callable[[], Problem]) -> Trace:
    """Return the model's run for the counterexample in a file of TLC's output. Raises EnvironmentProblem."""
    if len(output.trace) > MAX_STEPS + 1:
        raise EnvironmentProblem(f"{path}: {len(output.trace)} states are too many for a trace")
    back_to = len(output.trace) if output.stutters else output.back_to
    problem, loop = build_problem(), None if back_to is None else back_to - 1
    property = formula_to_property(output.violated) if output.violated else None
    return trace_from_states(problem.calls, problem.bounds, output.trace, loop=loop, property=property, source="TLC")


def parse_dump(dump: object) -> list[dict[str, Any]] | None:
    """Return the states in TLC's JSON dump, the initial one first, or None if it is not such a dump.

    Raises EnvironmentProblem if the states are missing or too many.
    """
    if not isinstance(dump, dict) or not isinstance(dump.get("counterexample"), dict):
        return None
    pairs = dump["counterexample"].get("state")
    if not isinstance(pairs, list) or not pairs:
        raise EnvironmentProblem("TLC's counterexample has no states")
    numbered = (pair for pair in pairs if isinstance(pair, list) and len(pair) == 2)
    states = [state for _, state in numbered if isinstance(state, dict)]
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
    for target in states[1:]:
        event, run = _find_step(run, target, len(schedule) + 1)
        schedule.append(event)
    return record_trace(calls, bounds, tuple(schedule), source="TLC")


def _find_step(run: Run, target: dict[str, Any], number: int) -> tuple[Event, Run]:
    for event in run.enabled():
        after = run.branch()
        after.take(event)
        if _matches(target, map_run_state(after)):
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
