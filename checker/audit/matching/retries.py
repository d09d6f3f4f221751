"""Recognise the sends that repeat a message id as retries, so that they are not reported as "sent twice".

There are two kinds. A producer sends m again after a timeout. Or a consumer's handler of m fails and publishes m again
for its own service. In both cases only the first send says where m belongs in causal order, so the later ones become
local events (`OTHER`). In the second case, that delivery has failed.

For OpenTelemetry's spans, `readers.span_messages` does this job.
"""

from dataclasses import replace
from typing import Any

import numpy as np
import pyarrow as pa

from ..execution import Array, Execution
from ..tables import DELIVER, OTHER, SEND


def merge_retries(execution: Execution, table: pa.Table) -> tuple[Execution, Array]:
    """Return the execution without its repeated sends, and a mask of the deliveries that ended in such a send.

    A retry comes from the first sender, or from a handler whose service then gets the message again.
    """
    message, kind, failed = execution.message, execution.kind, np.zeros(execution.events, bool)
    # The extra entry at the end is for the index -1, which means no message.
    is_repeated = np.bincount(message[kind == SEND], minlength=len(execution.messages) + 1) > 1
    events = np.flatnonzero(is_repeated[message] & ((kind == SEND) | (kind == DELIVER))).tolist()
    if not events:
        return execution, failed
    rows = dict(zip(events, table.select(["key", "service", "message"]).take(events).to_pylist(), strict=True))
    service = {event: row["service"] or int(execution.process[event]) for event, row in rows.items()}
    last_delivery = {(message[event], service[event]): event for event in events if kind[event] == DELIVER}
    kind = kind.copy()
    handlers: dict[tuple[int, int], int] = {}  # the latest delivery by message and process
    origins: dict[int, int] = {}  # the first send of each message, outside any handler of it
    repeats: dict[int, int | None] = {}  # each other send, with the delivery in whose handler it is
    for event in events:
        copy = message[event], execution.process[event]
        if kind[event] == DELIVER:
            handlers[copy] = event
        elif copy in handlers or message[event] in origins:
            repeats[event] = handlers.get(copy)
        else:
            origins[message[event]] = event
    for event, handler in repeats.items():  # the line of the origin may come later in the log than these
        if (first := origins.get(message[event])) is None:
            continue
        has_new_destination = not set(execution.destinations(event)) <= set(execution.destinations(first))
        if has_new_destination or not _is_same_message(rows[first], rows[event]):
            continue
        if handler is None:
            if service[first] == service[event]:
                kind[event] = OTHER
        elif last_delivery[message[event], service[event]] != handler:  # else the handler only forwards it
            kind[event], failed[handler] = OTHER, True
    return replace(execution, kind=kind), failed


def _is_same_message(first: dict[str, Any], second: dict[str, Any]) -> bool:
    """Compare two `EVENTS` rows with one id. A bare number without a key is more likely a counter that starts again."""
    if not second["key"]:
        return not str(second["message"]).isdigit()
    return not first["key"] or first["key"] == second["key"]
