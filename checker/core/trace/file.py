"""Writes a `Trace` as a JSON file, and reads such a file back as untrusted input.

A file must stay readable for years, and the same run must give the same bytes. So the fields have a fixed order, and
one that was added to the format later is written only if it has a value. `support.formats.traces` describes them.
"""

import json
from pathlib import Path
from typing import Any

from precede.checker.support import output_kinds
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import read_bytes
from precede.checker.support.formats.tlc import TLA_TRACE
from precede.checker.support.formats.traces import TRACE
from precede.checker.support.outputs import write_output
from ..causal_past import MessageId, format_message_id
from ..external import Recording
from ..result import Event, FaultEvent, ReceiveEvent
from ..semantics.event_text import DisplayNames, event_kind
from .data import Trace, TracePacket, TraceStep, Violation
from .explanation_data import Moment, Reason
from .fields import TraceFormatError
from .parser import parse_trace
from .plan import plan_to_json

MAX_FILE_BYTES = 64 * 2**20
LINE_WIDTH = 120


def trace_to_json(trace: Trace) -> dict[str, Any]:
    """Return the trace as a JSON object in the format `TRACE`."""
    fields: dict[str, Any] = {
        "tool": trace.tool,
        "source": trace.source,
        "digest": trace.digest,
        "model": trace.model,
        "title": trace.title,
        "readings": trace.readings,
        "settings": dict(trace.settings),
        "bounds": trace.bounds.as_json(),
        "scenario": None if trace.scenario is None else {"name": trace.scenario[0], "text": trace.scenario[1]},
    }
    # The order of these statements is that of the fields in the file.
    if trace.program:
        fields["program"] = _program_to_json(trace.program)
    if trace.names:
        fields["names"] = _names_to_json(trace.names)
    if trace.compared:
        fields["compared"] = list(trace.compared)
    if trace.removed_step is not None:
        fields["removed_step"] = trace.removed_step
    if trace.sides:
        fields["sides"] = list(trace.sides)
    if trace.plan:
        fields["plan"] = plan_to_json(trace.plan)
    if trace.is_excerpt:
        fields["whole_steps"] = trace.whole_steps
    fields["violation"] = None if trace.violation is None else _violation_to_json(trace.violation)
    if trace.example:
        fields["example"] = _record_to_json(trace.example)
    if trace.failure:
        fields["failure"] = _record_to_json(trace.failure)
    if trace.reasons:
        fields["reasons"] = list(map(_reason_to_json, trace.reasons))
    if trace.lost_dependency:
        fields["lost_dependency"] = _record_to_json(trace.lost_dependency)
    if trace.explanation_error:
        fields["explanation_error"] = trace.explanation_error
    fields["initial"] = [{"process": p, "state": state} for p, state in enumerate(trace.initial, 1)]
    fields["steps"] = [_step_to_json(number, step) for number, step in enumerate(trace.steps, 1)]
    if trace.listing:
        fields["listing"] = _record_to_json(trace.listing)
    return TRACE.document(**fields)


def _program_to_json(recording: Recording) -> dict[str, Any]:
    defaults = Recording._field_defaults  # older traces lack these fields
    fields = {name: value for name, value in recording._asdict().items() if defaults.get(name, ...) != value}
    return fields | {"exchanges": [exchange._asdict() for exchange in recording.exchanges]}


def _names_to_json(names: DisplayNames) -> dict[str, Any]:
    messages = [{"message": format_message_id(message), "name": own} for message, own in sorted(names.messages.items())]
    return {"processes": [{"process": p, "name": n} for p, n in enumerate(names.processes, 1)], "messages": messages}


def _violation_to_json(violation: Violation) -> dict[str, Any]:
    message, before = _format_optional_id(violation.message), _format_optional_id(violation.before)
    fields = vars(violation) | {"message": message, "before": before}
    if step := violation.failing_step:
        fields["failing_step"] = {
            "label": step.label,
            "message": _format_optional_id(step.message),
            "process": step.process,
            **({} if step.event is None else {"event": _event_to_json(step.event)}),
        }
    optional = ("failing_step", "replica_error", "about_last_step")
    return {name: value for name, value in fields.items() if value is not None or name not in optional}


def _event_to_json(event: Event) -> dict[str, Any]:
    return {
        "kind": event_kind(event),
        "process": getattr(event, "process", None),
        "dests": sorted(getattr(event, "dests", ())),
        "sender": getattr(event, "sender", None),
        "place": getattr(event, "place", 0),
        "alternative": getattr(event, "alternative", 0),
    }


def _reason_to_json(reason: Reason) -> dict[str, Any]:
    message = "" if reason.kind == "property" else format_message_id(reason.message)
    ids = {"message": message, "since": list(map(format_message_id, reason.since))}
    return {name: value for name, value in (_record_to_json(reason) | ids).items() if value is not None}


def _record_to_json(value: Any) -> Any:
    """Convert named tuples to objects, and other tuples to lists, at any depth."""
    if isinstance(value, Moment):  # a trace has many, so their empty fields are left out
        fields = value._asdict() | {"notes": list(value.notes), "variables": dict(value.variables)}
        return {name: part for name, part in fields.items() if part or name not in Moment._field_defaults}
    if hasattr(value, "_fields"):
        fields = dict(zip(value._fields, map(_record_to_json, value), strict=True))
        if_present = ("unrecorded", "is_uncertain", "drop", "execution", "parameters", "is_undecided", "cures")
        return {name: part for name, part in fields.items() if part or name not in if_present}
    return list(map(_record_to_json, value)) if isinstance(value, tuple) else value


def _step_to_json(number: int, step: TraceStep) -> dict[str, Any]:
    event = step.event
    # The process that transmitted the step's packet, and the packet's index among those in transit from there.
    sender, place = (event.sender, event.place) if isinstance(event, ReceiveEvent | FaultEvent) else (None, 0)
    fields: dict[str, Any] = {
        "number": number,
        "label": step.label,
        "kind": step.kind,
        "process": step.process,
        "message": _format_optional_id(step.id),
        "dests": sorted(step.message.dests) if step.message else [],
        "packet": step.taken,
        "sender": sender,
        "place": place,
        "alternative": step.alternative,
        "name": step.called,
        "packets": [_packet_to_json(packet) for packet in step.packets],
    }
    if step.cut:
        fields["cut"] = list(step.cut)
    if step.atomic:
        fields["atomic"] = True
    return fields | {
        "delivered": [{"message": format_message_id(message), "at": at} for message, at in step.delivered],
        "waiting": [{"packet": n, "message": _format_optional_id(m), "at": at} for n, m, at in step.waiting],
        "held": [{"message": format_message_id(message), "at": at} for message, at in step.held],
        "states": [{"process": s.process, "state": s.state, "down": s.down} for s in step.states],
    }


def _packet_to_json(packet: TracePacket) -> dict[str, Any]:
    fields = vars(packet) | {"message": _format_optional_id(packet.message)}
    # `carries` is stored only if the packet holds further messages, and `inferred` serves only in diagrams.
    del fields["carries"], fields["inferred"]
    return fields | ({"carries": [*map(format_message_id, packet.carries)]} if packet.carries else {})


def _format_optional_id(message: MessageId | None) -> str | None:
    return None if message is None else format_message_id(message)


def write_trace(trace: Trace, path: Path | str) -> None:
    """Write a trace. Raises UsageError for a file of the user's, and EnvironmentProblem, as for a full disk."""
    write_output(path, serialize_trace(trace), output_kinds.TRACE)


def serialize_trace(trace: Trace) -> str:
    """Return the content of a trace file."""
    return _format_json(trace_to_json(trace), 0) + "\n"


@explain_arguments
def read_trace(path: Path | str) -> Trace:
    """Read the trace of a model, of this format version or an older one.

    Raises UsageError for the trace of a TLA+ specification, and EnvironmentProblem for anything else.
    """
    document = read_document(path)
    if isinstance(document, dict) and document.get("format") == TLA_TRACE.name:
        raise UsageError(
            f"{path} is a run of a TLA+ specification, and this needs the run of a model; `precede trace` show, html, "
            "draw and export take it, and in Python read_tla_trace"
        )
    try:
        return parse_trace(document)
    except TraceFormatError as error:
        raise EnvironmentProblem(f"{path}: {error}") from None


def read_document(path: Path | str) -> object:
    """Return the JSON in a trace file. Raises EnvironmentProblem."""
    data = read_bytes(Path(path), "trace", MAX_FILE_BYTES)
    try:
        return json.loads(data, parse_constant=_reject_nan_or_infinity)
    except UnicodeDecodeError:
        reason = "the file is binary, not JSON text"
    except json.JSONDecodeError as error:
        reason = f"JSON ends or breaks in line {error.lineno} ({error.msg}); is it truncated?"
    except RecursionError:
        reason = "JSON nested too deeply"
    except ValueError:
        reason = "it holds a number that is too long, infinite or NaN"
    raise EnvironmentProblem(f"{path}: not a trace: {reason}")


def _reject_nan_or_infinity(constant: str) -> None:
    raise ValueError(constant)


def _format_json(value: Any, indent: int) -> str:
    """Format JSON with short values on one line, so that a matrix stays readable."""
    line = json.dumps(value)
    if not isinstance(value, dict | list) or not value or (indent and len(line) + indent <= LINE_WIDTH):
        return line
    inner = " " * (indent + 1)
    if isinstance(value, dict):
        parts = [f"{inner}{json.dumps(key)}: {_format_json(item, indent + 1)}" for key, item in value.items()]
        return "{\n" + ",\n".join(parts) + "\n" + " " * indent + "}"
    return "[\n" + ",\n".join(inner + _format_json(item, indent + 1) for item in value) + "\n" + " " * indent + "]"
