"""Compute how much control information each algorithm would have attached to the messages of a log.

The log drives the algorithms: they send when it sends, a copy arrives when the log delivers it, and they hold it back
until their delivery condition allows it. Messages to their own sender are ignored, as not all algorithms support them.
Short logs use the Python models. Long logs become a `Schedule` for the compiled algorithms of the simulation studies,
which are cross-checked against the models; there, copies that the log never delivers arrive last and do not count as
held.
"""

from __future__ import annotations

from collections import deque
from typing import Any

from precede.models import Message, Model, Packet
from precede.models.catalog import CATALOG

from .execution import Execution
from .judging import Analysis
from .long_costs import compute_costs_compiled
from .pairing import EventOrder, Pairing
from .tables import DELIVER, SEND

ALGORITHMS = ("ks", "rst", "ses", "jang")
MAX_MODEL_COPIES = 5000
MAX_MODEL_PROCESSES = 60
MAX_MODEL_WORK = 3_000_000
"""The limit on copies times processes squared, which determines the running time of the Python models."""


def compute_costs(analysis: Analysis, compiled: bool = False) -> dict[str, Any]:
    """Return each algorithm's copies and the total, mean and maximum units and bytes; None if the log is too large.

    `compiled` selects the compiled algorithms even where the Python models would be fast enough.
    """
    execution, paired, order = analysis.execution, analysis.paired, analysis.order
    if execution is None or paired is None or order is None:
        return {}
    n = len(execution.processes)
    copies = int((paired.copy_end - paired.copy_start).sum())
    if n < 2 or copies == 0:
        return {}
    if compiled or n > MAX_MODEL_PROCESSES or copies > MAX_MODEL_COPIES or copies * n * n > MAX_MODEL_WORK:
        return compute_costs_compiled(execution, paired, order, ALGORITHMS) or dict.fromkeys(ALGORITHMS)
    events = _extract_traffic(execution, paired, order)
    return {name: _model_cost(CATALOG[name](), n, events) for name in ALGORITHMS}


TOO_LARGE_NOTE = "control information: not computed for so many processes, or so many messages in transit at once"


Traffic = list[tuple[int, Message]]
"""Events as (process, the message that it sends or receives), with processes numbered from 1."""


def _extract_traffic(execution: Execution, paired: Pairing, order: EventOrder) -> Traffic:
    """Return the sends and deliveries in order, with each sender's messages numbered from 1."""
    counts: dict[int, int] = {}
    messages: dict[int, Message] = {}
    traffic: Traffic = []
    for e in order.events.tolist():
        p, m = int(execution.process[e]) + 1, int(execution.message[e])
        if paired.role[e] == SEND:
            dests = frozenset(int(d) + 1 for d in paired.to[paired.copy_start[m] : paired.copy_end[m]]) - {p}
            if dests:
                counts[p] = counts.get(p, 0) + 1
                messages[m] = Message(p, counts[p], dests)
                traffic.append((p, messages[m]))
        elif paired.role[e] == DELIVER and m in messages and messages[m].sender != p:
            traffic.append((p, messages[m]))
    return traffic


def _model_cost(model: Model, n: int, traffic: Traffic) -> dict[str, Any]:
    states = {p: model.start(p, n) for p in range(1, n + 1)}
    arrived: dict[int, deque[Packet]] = {p: deque() for p in states}
    in_transit: dict[tuple[int, int, int], Packet] = {}
    units, sizes, held = [], [], 0
    for p, message in traffic:
        if message.sender == p:
            step = _first_step(model.send(states[p], message))
            states[p] = step.state
            for packet in step.packets:
                in_transit[p, message.number, packet.to] = packet
                units.append(model.control_units(packet))
                sizes.append(model.control_bytes(packet))
            continue
        arrived[p].append(in_transit.pop((message.sender, message.number, p)))
        before = len(arrived[p])
        states[p] = _deliver_ready(model, states[p], arrived[p])
        held += len(arrived[p]) >= before
    count = max(1, len(sizes))
    return {
        "copies": len(sizes),
        "units_total": sum(units),
        "units_mean": sum(units) / count,
        "units_most": max(units, default=0),
        "bytes_total": sum(sizes),
        "bytes_mean": sum(sizes) / count,
        "bytes_most": max(sizes, default=0),
        "held": held,
    }


def _deliver_ready(model: Model, state: Any, arrived: deque[Packet]) -> Any:
    """Deliver every arrived packet that the model allows, and return the new state."""
    waiting = len(arrived)
    while waiting:
        packet = arrived.popleft()
        step = _first_step(model.receive(state, packet))
        if step is None:
            arrived.append(packet)
            waiting -= 1
        else:
            state, waiting = step.state, len(arrived)
    return state


def _first_step(steps: Any) -> Any:
    """Return the model's first step (its default readings are deterministic), or None if it waits."""
    return steps if steps is None or hasattr(steps, "state") else next(iter(steps), None)
