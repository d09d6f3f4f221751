"""A trace as the JSON object that `checker.formats` describes."""

from __future__ import annotations

from typing import Any

from ..event_text import DisplayNames, format_message_id
from ..formats import TRACE
from ..history import MessageId
from ..programs import Recording
from ..result import FaultEvent, ReceiveEvent
from .data import Trace, TraceStep, Violation


def trace_to_json(trace: Trace) -> dict[str, Any]:
    """Return the trace as a JSON object in the format `TRACE`."""
    return TRACE.document(
        tool=trace.tool,
        source=trace.source,
        digest=trace.digest,
        model=trace.model,
        title=trace.title,
        readings=trace.readings,
        settings=dict(trace.settings),
        bounds=trace.bounds.as_json(),
        scenario=None if trace.scenario is None else {"name": trace.scenario[0], "text": trace.scenario[1]},
        **({"program": _program_to_json(trace.program)} if trace.program else {}),
        **({"names": _names_to_json(trace.names)} if trace.names else {}),
        violation=None if trace.violation is None else _violation_to_json(trace.violation),
        initial=[{"process": p, "state": state} for p, state in enumerate(trace.initial, 1)],
        steps=[_step_to_json(number, step) for number, step in enumerate(trace.steps, 1)],
    )


def _program_to_json(recording: Recording) -> dict[str, Any]:
    return recording._asdict() | {"exchanges": [exchange._asdict() for exchange in recording.exchanges]}


def _names_to_json(names: DisplayNames) -> dict[str, Any]:
    messages = [{"message": format_message_id(message), "name": own} for message, own in sorted(names.messages.items())]
    return {
        "processes": [{"process": p, "name": own} for p, own in enumerate(names.processes, 1)],
        "messages": messages,
    }


def _violation_to_json(violation: Violation) -> dict[str, Any]:
    return {
        "property": violation.property,
        "explanation": violation.explanation,
        "process": violation.process,
        "message": _format_optional_id(violation.message),
        "before": _format_optional_id(violation.before),
        "loop": violation.loop,
        "step": violation.step,
    }


def _step_to_json(number: int, step: TraceStep) -> dict[str, Any]:
    event = step.event
    position = (event.sender, event.place) if isinstance(event, ReceiveEvent | FaultEvent) else (None, 0)
    return {
        "number": number,
        "label": step.label,
        "kind": step.kind,
        "process": step.process,
        "message": _format_optional_id(step.id),
        "dests": sorted(step.message.dests) if step.message else [],
        "packet": step.taken,
        "sender": position[0],
        "place": position[1],
        "alternative": step.alternative,
        "name": step.called,
        "packets": [
            {
                "number": p.number,
                "sender": p.sender,
                "to": p.to,
                "message": _format_optional_id(p.message),
                "control": p.control,
                "units": p.units,
                "bytes": p.bytes,
                "met": p.met,
            }
            for p in step.packets
        ],
        "delivered": [{"message": format_message_id(message), "at": at} for message, at in step.delivered],
        "waiting": [
            {"packet": packet, "message": _format_optional_id(message), "at": at}
            for packet, message, at in step.waiting
        ],
        "held": [{"message": format_message_id(message), "at": at} for message, at in step.held],
        "states": [{"process": s.process, "state": s.state, "down": s.down} for s in step.states],
    }


def _format_optional_id(message: MessageId | None) -> str | None:
    return None if message is None else format_message_id(message)
