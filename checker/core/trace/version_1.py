"""Converts the JSON of a trace of version 1, which has only sends and receipts and no packet numbers, to version 2.

It checks the values that it computes with. The parser checks the rest, as in any other trace.
"""

from typing import Any

from ..bounds import MAX_PROCESSES
from ..causal_past import MessageId, format_message_id
from .data import MAX_STEPS
from .fields import MAX_COPIES, JsonFields, TraceFormatError

NO_FAULTS = {"duplicates": 0, "losses": 0, "crashes": 0, "restarts": 0, "groups": []}

_Numbers = dict[tuple[MessageId, int], int]
"""The number of each packet so far, by message and receiver."""


def convert_trace(document: dict[str, Any]) -> dict[str, Any]:
    """Return the trace as version 2 stores it. Raises TraceFormatError."""
    top = JsonFields(document, "")
    processes = top.object("bounds").integer("processes", 2, MAX_PROCESSES)
    numbers: _Numbers = {}
    steps = zip(top.objects("steps", MAX_STEPS), document["steps"], strict=True)
    return document | {
        "settings": {},
        "bounds": document["bounds"] | NO_FAULTS,
        "violation": top.optional_object("violation") and document["violation"] | {"loop": None},
        "steps": [_convert_step(fields, step, processes, numbers) for fields, step in steps],
    }


def _convert_step(fields: JsonFields, step: dict[str, Any], processes: int, numbers: _Numbers) -> dict[str, Any]:
    """Return one step in version 2. Its packets get the next free `numbers`."""
    kind, process = fields.string("kind"), fields.integer("process", 1, processes)
    if kind not in ("send", "receive"):
        raise TraceFormatError(f"{fields.where}.kind: must be 'send' or 'receive'")
    message = fields.message("message", processes)
    packets = []
    for checked, packet in zip(fields.objects("packets", processes), step["packets"], strict=True):
        number = numbers[message, checked.integer("to", 1, processes)] = len(numbers) + 1
        packets.append(packet | {"number": number, "sender": process, "message": step["message"], "met": False})

    def find_number(message: MessageId, receiver: int) -> int:
        return numbers.get((message, receiver), len(numbers) + 1)  # the parser reports that this one is not in transit

    waiting = [
        (one.message("message", processes), one.integer("at", 1, processes))
        for one in fields.objects("waiting", MAX_COPIES)
    ]
    return step | {
        "name": "",
        "packet": find_number(message, process) if kind == "receive" else None,
        "sender": None,
        "place": 0,
        "packets": packets,
        "delivered": [
            {"message": format_message_id(m), "at": process} for m in fields.messages("delivered", processes)
        ],
        "waiting": [{"packet": find_number(m, at), "message": format_message_id(m), "at": at} for m, at in waiting],
        "held": [],
        "states": [{"process": process, "state": fields.value("state"), "down": False}],
    }
