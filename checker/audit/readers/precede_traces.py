"""Read precede's own trace files as logs, so that a run from the model checker can be audited like a real one.

One step may send a message, receive one, and deliver several, and so becomes several events. A step that receives a
message without delivering it counts as an arrival if another step delivers it there, and otherwise as a local event.
"""

import json
from pathlib import Path
from typing import NamedTuple

import pyarrow as pa

from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace import Trace, read_trace
from precede.checker.core.trace.data import TraceStep
from precede.checker.core.trace.fields import TraceFormatError
from precede.checker.core.trace.parser import parse_trace
from precede.checker.spark.remote_files import LogPath
from precede.checker.support.decoding import UTF8
from precede.checker.support.errors import EnvironmentProblem
from ..tables import DELIVER, EVENTS, KIND_NAMES, OTHER, RECEIVE, SEND
from .encodings import read_whole_text


def is_trace(path: LogPath) -> bool:
    """Return whether a file starts like a precede trace."""
    with path.open("rb") as file:
        return b'"precede-trace"' in file.read(200)


def _read_trace(path: LogPath) -> Trace:
    if isinstance(path, Path):
        return read_trace(path)
    try:
        return parse_trace(json.loads(read_whole_text(path, UTF8)))
    except (TraceFormatError, ValueError) as error:
        raise EnvironmentProblem(f"{path}: {error}") from None


def read_events(path: LogPath, file: int, default: str) -> pa.Table:
    """Read a trace as an `EVENTS` table, with step numbers in place of line numbers. Raises EnvironmentProblem.

    `file` is the trace's index among the logs, and `default` the name of its execution.
    """
    trace = _read_trace(path)
    all_deliveries = {delivery for step in trace.steps for delivery in step.delivered}
    rows = []
    for number, step in enumerate(trace.steps, 1):
        origin = {"execution": default, "file": file, "line": number, "text": trace.label(step)}
        for event in _list_events(step, trace.names, is_ever_delivered=(step.id, step.process) in all_deliveries):
            process = trace.names.place(event.process or 1)
            rows.append(event._asdict() | origin | {"process": process, "word": KIND_NAMES[event.kind]})
    return pa.Table.from_pylist(rows, schema=EVENTS)


class _Event(NamedTuple):
    process: int | None
    kind: int
    message: str | None = None
    destinations: list[str] | None = None


def _list_events(step: TraceStep, names: DisplayNames, is_ever_delivered: bool) -> list[_Event]:
    """Return the events of a step. `is_ever_delivered` says whether any step delivers its message at its process."""
    events = [_Event(at, DELIVER, names.message(message)) for message, at in step.delivered]
    if step.message is not None:
        name, dests = names.message(step.message[:2]), sorted(step.message.dests)  # by its sender and number
        if step.is_send:
            events.insert(0, _Event(step.process, SEND, name, [names.place(dest) for dest in dests]))
        elif step.kind == "receive" and step.process in dests and _Event(step.process, DELIVER, name) not in events:
            events.insert(0, _Event(step.process, RECEIVE if is_ever_delivered else OTHER, name))
    return events if events or step.process is None else [_Event(step.process, OTHER)]
