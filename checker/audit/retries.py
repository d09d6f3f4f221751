"""Recognise sends that repeat a message id as retries, in logs of events. For spans, see `readers.span_messages`."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pyarrow as pa

from .execution import Array, Execution
from .tables import DELIVER, OTHER, SEND


def merge_retries(execution: Execution, table: pa.Table) -> tuple[Execution, Array]:
    """Return the execution without its repeated sends, and a mask of the deliveries that ended in such a send.

    A retry comes from the first sender, or from a handler whose service then gets the message again. A bare number is
    more likely a counter that is used again, unless both sends have the same key.
    """
    e, failed = execution, np.zeros(execution.events, bool)
    is_repeated = np.bincount(e.message[e.kind == SEND], minlength=len(e.messages) + 1) > 1
    events = np.flatnonzero(is_repeated[e.message] & ((e.kind == SEND) | (e.kind == DELIVER)))
    if not len(events):
        return e, failed
    kind = e.kind.copy()
    rows = dict(zip(events.tolist(), table.select(["key", "service", "message"]).take(events).to_pylist(), strict=True))
    service = {event: row["service"] or int(e.process[event]) for event, row in rows.items()}
    last_delivery = {(e.message[event], service[event]): event for event in rows if kind[event] == DELIVER}
    handling: dict[tuple[int, int], int] = {}
    first_sends: dict[int, int] = {}
    resends = []
    for event in rows:
        m, p = e.message[event], e.process[event]
        if kind[event] == DELIVER:
            handling[m, p] = event
        elif (m, p) in handling or first_sends.setdefault(m, event) != event:
            resends.append((event, handling.get((m, p), -1)))
    for event, handler in resends:
        first = first_sends.get(e.message[event], event)
        key, first_key = rows[event]["key"], rows[first]["key"]
        if (key and first_key and key != first_key) or (str(rows[event]["message"]).isdigit() and not key):
            continue
        if first == event or not set(_destinations(e, event)) <= set(_destinations(e, first)):
            continue
        if service[first] == service[event] and handler < 0:
            kind[event] = OTHER
        elif handler >= 0 and last_delivery[e.message[event], service[event]] != handler:
            kind[event], failed[handler] = OTHER, True
    return replace(e, kind=kind), failed


def _destinations(execution: Execution, send: int) -> list[int]:
    return list(execution.dest[execution.dest_start[send] : execution.dest_start[send + 1]])
