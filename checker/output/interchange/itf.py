"""Export a trace in the Informal Trace Format (ITF) of Apalache and Quint, with an inferred type for each variable.

The variables are `action` (the last step), `event` (the same as a struct), `transmits` and `delivers` (that step's
packets and deliveries), `states` (per process), `waiting` (packets that their receivers refuse for now) and `held`
(messages received but not delivered). Runs of at most `MAX_STEPS_CUMULATIVE` steps also have `transit` and `delivered`,
which would make longer files grow quadratically. `#meta` holds the parameters that `from_itf` needs to replay the run,
as JSON text, since `itf-rs` takes only strings there.
"""

import json
from typing import Any

from precede.checker.core.causal_past import format_message_id
from precede.checker.core.result import FaultEvent, ReceiveEvent
from precede.checker.core.semantics.event_text import format_message_or_signal
from precede.checker.core.trace.data import Delivery, Trace, TracePacket, TraceStep
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.values import Value
from .itf_names import rename_fields
from .itf_types import infer_type
from .states import GlobalState, global_states

VARIABLES = ("action", "event", "transmits", "delivers", "states", "waiting", "held")
CUMULATIVE = ("transit", "delivered")
"""The variables that accumulate over steps, and so appear only in short runs."""
MAX_STEPS_CUMULATIVE = 300
PARAMETERS = ("tool", "source", "model", "title", "readings", "settings", "bounds", "scenario", "violation")
"""The fields of a trace file that are copied unchanged into `#meta.precede`."""
EXCERPT_PARAMETERS = ("plan", "whole_steps")
EXAMPLES = {variable: [{"#set": [{"#tup": ["1.1", 1]}]}] for variable in ("delivers", "held", "delivered")}
EXAMPLES["waiting"] = [{"#set": [{"#tup": ["1.1", 1, 1]}]}]
"""Values that give these variables their types in runs where they stay empty."""


def to_itf(trace: Trace) -> str:
    """Return the trace as the contents of an ITF file."""
    document = trace_to_json(trace)
    is_short = len(trace.steps) <= MAX_STEPS_CUMULATIVE
    states = [rename_fields(_encode_state(state, is_short)) for state in global_states(trace)]
    types = {}
    for variable in (*VARIABLES, *(CUMULATIVE if is_short else ())):
        types[variable], values = infer_type([row[variable] for row in states] + EXAMPLES.get(variable, []))
        for row, typed_value in zip(states, values, strict=False):
            row[variable] = typed_value
    is_renamed = trace.violation and trace.property_label != trace.violation.property  # `from_itf` needs that name
    copied = (*PARAMETERS, *(EXCERPT_PARAMETERS if trace.is_excerpt else ()))
    meta: dict[str, Any] = dict(
        format="ITF",
        source=trace.source,
        description=f"{trace.title} ({trace.model})" + (f": {trace.property_label} is violated" if is_renamed else ""),
        varTypes=types,
        precede=json.dumps({field: document[field] for field in copied}),
    )
    return format_itf(meta, states, trace.loop)


def format_itf(meta: dict[str, Any], states: list[dict[str, Any]], loop: int | None) -> str:
    """Return the text of an ITF file. `loop` is the index of the state to which the run returns, if it does."""
    head: dict[str, Any] = {"#meta": meta, "vars": [name for name in states[0] if name != "#meta"]}
    if loop is not None:
        head["loop"] = loop
    # Write each state on one line, inside the object of the head.
    open_head = json.dumps(head, indent=1).removesuffix("\n}")
    state_lines = ",\n  ".join(map(json.dumps, states))
    return f'{open_head},\n "states": [\n  {state_lines}\n ]\n}}\n'


def to_itf_value(encoded: Value) -> Any:
    """Convert an encoded model value to ITF notation, before `infer_type` adapts it to a type."""
    match encoded:
        case None:
            return "none"
        case float():
            return {"#unserializable": repr(encoded)}
        case list():
            return {"#tup": [to_itf_value(part) for part in encoded]}
        case {"set": list(members)} if len(encoded) == 1:
            return {"#set": [to_itf_value(part) for part in members]}
        case {"map": list(pairs)} if len(encoded) == 1:
            return {"#map": [[to_itf_value(key), to_itf_value(item)] for key, item in pairs]}
        case {"int": str(digits)} if len(encoded) == 1:
            return {"#bigint": str(int(digits, 16))}
        case {"text": str(text)} if len(encoded) == 1:
            return text
        case dict():
            return {field: to_itf_value(part) for field, part in encoded.items()}
    return encoded


def encode_process_states(state: GlobalState) -> dict[str, Any]:
    """Return the variable `states`: a map from each process to its state."""
    return {"#map": [[process, to_itf_value(own)] for process, own in enumerate(state.states, 1)]}


def _encode_state(state: GlobalState, is_short: bool) -> dict[str, Any]:
    cumulative = {}
    if is_short:
        cumulative["transit"] = {"#set": [_encode_packet(packet) for packet in state.in_transit]}
        cumulative["delivered"] = _encode_deliveries(state.delivered)
    step = state.step
    packets = step.packets if step else ()
    waiting = [{"#tup": [format_message_or_signal(w.message), w.at, w.packet]} for w in state.waiting]
    return {
        "#meta": {"index": state.number},
        "action": "initial state" if step is None else step.label,
        "event": _encode_event(step),
        "transmits": {"#set": list(map(_encode_packet, packets))},
        "delivers": _encode_deliveries(step.delivered if step else ()),
        "states": encode_process_states(state),
        "waiting": {"#set": waiting},
        "held": _encode_deliveries(state.held),
        **cumulative,
    }


def _encode_event(step: TraceStep | None) -> dict[str, Any]:
    """Return a step as an ITF record, with 0 for an absent number."""
    # Every state has all fields, so that the variable has one type.
    record: dict[str, Any] = {
        "kind": "initial",
        "process": 0,
        "message": "none",
        "dests": {"#set": []},
        "sender": 0,
        "place": 0,
        "alternative": 0,
        "called": "",
    }
    if step is None:
        return record
    record.update(kind=step.kind, process=step.process or 0, alternative=step.alternative, called=step.called)
    if step.id:
        record["message"] = format_message_id(step.id)
    if step.message:
        record["dests"] = {"#set": sorted(step.message.dests)}
    if isinstance(step.event, ReceiveEvent | FaultEvent):
        record.update(sender=step.event.sender or 0, place=step.event.place)
    return record


def _encode_packet(packet: TracePacket) -> dict[str, Any]:
    return {
        "number": packet.number,
        "sender": packet.sender,
        "to": packet.to,
        "message": format_message_or_signal(packet.message),
        "control": to_itf_value(packet.control),
    }


def _encode_deliveries(copies: tuple[Delivery, ...]) -> dict[str, Any]:
    return {"#set": [{"#tup": [format_message_id(message), at]} for message, at in copies]}
