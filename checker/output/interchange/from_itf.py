"""Import a file in the Informal Trace Format (ITF), written by precede or by Apalache or Quint for our specifications.

The Python model always replays the run. The file's states are compared with the model's, and its violation is checked
again instead of being trusted.

ITF is JSON with a list of `states`, and tags such as {"#set": [...]} for the values of TLA+. In a file that precede
wrote, `#meta.precede` names the model and the bounds, and each state has the `event` that led to it.
"""

import json
import re
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Counterexample, Event
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.core.trace.fields import JsonFields, TraceFormatError
from precede.checker.core.trace.parser import parse_event_record, parse_trace
from precede.checker.core.trace.replay import load_trace_model, replay, start_run
from precede.checker.core.trace.values import printable
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import read_bytes
from precede.checker.support.formats import TRACE
from precede.checker.tlc.common.values import Function, Value, function
from precede.checker.tlc.common.values import record as tla_record
from precede.checker.tlc.cross_check.state_mappings import TlaState
from .itf import EXCERPT_PARAMETERS, PARAMETERS, encode_process_states
from .itf_names import ORIGINAL_NAMES, Naming, choose_names
from .itf_types import infer_type
from .states import global_states

MAX_FILE_BYTES = 64 * 2**20
MAX_DEPTH = 200


def read_json(path: Path) -> object:
    """Return the parsed contents of a JSON file. Raises EnvironmentProblem."""
    data = read_bytes(path, "trace", MAX_FILE_BYTES)
    try:
        return json.loads(data)
    except (ValueError, RecursionError) as error:
        raise EnvironmentProblem(f"{path}: not an ITF trace: invalid JSON: {type(error).__name__}") from None


def read_itf(path: Path) -> dict[str, Any]:
    """Return the JSON object of an ITF file. Raises EnvironmentProblem."""
    document: Any = read_json(path)
    states = document.get("states") if isinstance(document, dict) else None
    if not isinstance(states, list) or not states or not all(isinstance(state, dict) for state in states):
        raise EnvironmentProblem(f"{path}: not an ITF trace: it has no list of states")
    if len(states) > MAX_STEPS + 1:
        raise EnvironmentProblem(f"{path}: {len(states)} states are too many for a trace; at most {MAX_STEPS} steps")
    return dict(document)


def is_precede_itf(itf: dict[str, Any]) -> bool:
    """Return whether precede wrote this ITF file."""
    meta = itf.get("#meta")
    return isinstance(meta, dict) and "precede" in meta


def read_meta_object(itf: dict[str, Any], field: str) -> dict[str, Any]:
    """Return the object in a field of `#meta`, or an empty one. It is JSON text there, or up to 0.15 the object itself.

    Raises EnvironmentProblem.
    """
    meta = itf.get("#meta")
    value = meta.get(field, {}) if isinstance(meta, dict) else {}
    with suppress(ValueError, RecursionError):
        value = json.loads(value) if isinstance(value, str) else value
    if not isinstance(value, dict):
        raise EnvironmentProblem(f"not an ITF trace of precede: #meta.{field} holds no JSON object")
    return value


def trace_from_precede_itf(itf: dict[str, Any], model: str | None = None) -> Trace:
    """Replay an ITF file that precede wrote and return its trace. `model` names the user's own model.

    Raises EnvironmentProblem if a field is missing or invalid, the states differ from the model's, or a built-in
    property is not violated as stated; UsageError if a user's model is not named; and any error of the replay.
    """
    try:
        metadata = _parse_metadata(itf)
        metadata.require_all_steps()
        schedule = tuple(
            _parse_event(state, f"states[{i}].event", metadata.bounds.processes)
            for i, state in enumerate(itf["states"][1:], 1)
        )
    except TraceFormatError as error:
        raise EnvironmentProblem(f"not an ITF trace of precede: {error}") from None
    calls = ModelCalls(load_trace_model(metadata, model), metadata.bounds)
    stated, counterexample = metadata.violation, None
    if stated is not None:
        counterexample = Counterexample(
            schedule, stated.explanation, stated.process, stated.message, stated.before, stated.loop
        )
    # Older files lack the names of classes, and so must the replay.
    has_class_names = re.search(r'"class_*": ', json.dumps(itf["states"]))
    trace = record_trace(
        calls, metadata.bounds, schedule, property=stated.property if stated else None,
        witness=counterexample, scenario=start_run(metadata, calls).scenario, source=metadata.source,
        failing_step=stated.failing_step if stated else None, classes=None if has_class_names else frozenset(),
    )  # fmt: skip
    trace = replace(trace, removed_step=metadata.removed_step)
    if stated is not None and stated.step is not None and trace.violation is not None:
        trace = replace(trace, violation=replace(trace.violation, step=stated.step))
    _check_states(trace, itf)
    if stated is not None and replay(trace, model).violation == "gone":
        raise EnvironmentProblem(f"the run of the ITF trace does not violate {printable(stated.property)}")
    return trace


def _parse_metadata(itf: dict[str, Any]) -> Trace:
    """Return the run's parameters from `#meta`, as a trace without steps."""
    parameters = read_meta_object(itf, "precede")
    fields = {field: parameters[field] for field in (*PARAMETERS, *EXCERPT_PARAMETERS) if field in parameters}
    violation, bounds = fields.get("violation"), fields.get("bounds")
    processes = bounds.get("processes") if isinstance(bounds, dict) else None
    if not isinstance(processes, int) or not 2 <= processes <= 62:
        raise TraceFormatError("bounds.processes: must be an integer from 2 to 62")
    # The parser would refuse a violation's `loop` and `step` in a run without steps, so they are checked here.
    loop = step = None
    if isinstance(violation, dict):
        loop, step = violation.get("loop"), violation.get("step")
        fields["violation"] = {**violation, "loop": None, "step": None}
    initial = [{"process": p, "state": None} for p in range(1, processes + 1)]
    trace = parse_trace(TRACE.document(**fields, initial=initial, steps=[]))
    if trace.violation is None:
        return trace
    steps = len(itf["states"]) - 1
    if not _is_absent_or_in(loop, range(steps)):
        raise TraceFormatError("violation.loop: must be less than the number of steps")
    if not _is_absent_or_in(step, range(1, steps + 1)):
        raise TraceFormatError("violation.step: must be a step of the run")
    return replace(trace, violation=replace(trace.violation, loop=loop, step=step))


def _is_absent_or_in(value: object, allowed: range) -> bool:
    return value is None or (type(value) is int and value in allowed)


def _parse_event(state: dict[str, Any], where: str, processes: int) -> Event:
    """Parse a state's `event` record. TLA+ has no null, so 0 stands for no sender, and "none" for no message."""
    event = _parse_value(state.get("event"))
    if not isinstance(event, Function):
        raise TraceFormatError(f"{where}: must be a record")
    record = {str(name): sorted(part) if isinstance(part, frozenset) else part for name, part in event.pairs}
    fields = JsonFields(record | {"sender": None} if record.get("sender") == 0 else record, where)
    has_message = fields.string("kind") == "receive" and fields.string("message") != "none"
    return parse_event_record(fields, fields.message("message", processes) if has_message else None, processes)


def _check_states(trace: Trace, itf: dict[str, Any]) -> None:
    """Raise EnvironmentProblem if the file's states differ from those of the replayed trace."""
    states = [encode_process_states(state) for state in global_states(trace)]
    if "varTypes" in itf["#meta"]:  # older versions wrote values without types
        _, states = infer_type(states)
    for number, (expected, written) in enumerate(zip(states, itf["states"], strict=True)):
        # Up to 0.15, fields kept their names.
        if _parse_value(written.get("states"), choose_names) != _parse_value(expected, choose_names):
            raise EnvironmentProblem(f"state {number} of the ITF trace is not that of the model after the same steps")


def parse_spec_states(itf: dict[str, Any]) -> tuple[list[TlaState], int | None]:
    """Return the file's states as specification variables, and the zero-based target of its loop, if any.

    Raises EnvironmentProblem for an invalid ITF value.
    """
    loop = itf.get("loop")
    if not _is_absent_or_in(loop, range(len(itf["states"]))):
        raise EnvironmentProblem("the loop of the ITF trace does not name one of its states")
    originals = read_meta_object(itf, ORIGINAL_NAMES)

    def restore_names(fields: Collection[str]) -> list[str]:
        return [str(originals.get(field, field)) for field in fields]

    return [_parse_variables(state, restore_names) for state in itf["states"]], loop


def _parse_variables(state: dict[str, Any], naming: Naming) -> TlaState:
    return {name: _parse_value(value, naming) for name, value in state.items() if not name.startswith("#")}


def _parse_value(raw: Any, naming: Naming = list, depth: int = 0) -> Value:
    """Convert an ITF value to a TLA+ value. An unserialisable value becomes its string."""
    if depth > MAX_DEPTH:
        raise EnvironmentProblem("a value of the ITF trace is nested too deeply")
    if isinstance(raw, bool | int | str):
        return raw
    parse = partial(_parse_value, naming=naming, depth=depth + 1)
    if isinstance(raw, list):
        return tuple(map(parse, raw))
    if not isinstance(raw, dict):
        raise EnvironmentProblem(f"{raw!r} is not a valid ITF value"[:200])
    try:
        if "#bigint" in raw:
            return int(raw["#bigint"])
        if "#unserializable" in raw:
            return str(raw["#unserializable"])
        if "#tup" in raw:
            return tuple(map(parse, raw["#tup"]))
        if "#set" in raw:
            return frozenset(map(parse, raw["#set"]))
        if "#map" in raw:
            return function((parse(key), parse(item)) for key, item in raw["#map"])
    except TypeError, ValueError:
        raise EnvironmentProblem(f"{json.dumps(raw)[:100]} is not a valid ITF value") from None
    return tla_record(**dict(zip(naming(raw), map(parse, raw.values()), strict=True)))
