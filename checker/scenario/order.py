"""Whether any run can follow a script: its orders, drawn as one graph of events, must have no cycle."""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter
from itertools import groupby, pairwise
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..history import MessageId
    from .script import Scenario

_Event = tuple[str, "MessageId", int]
"""("send", message, sender), ("arrive", message, destination) or ("deliver", message, destination)."""


def find_cycle(scenario: Scenario, fifo: bool) -> str | None:
    """Describe a cycle of events that each wait for the previous one; return None if a run can follow the script.

    With `fifo`, the copies on one channel must arrive in the order in which they were sent.
    """
    graph: TopologicalSorter[_Event] = TopologicalSorter()
    for m in scenario.messages:
        graph.add(("send", m.id, m.sender), *(("deliver", other, m.sender) for other in m.after))
        if m.number > 1:
            graph.add(("send", m.id, m.sender), ("send", (m.sender, m.number - 1), m.sender))
        for d in sorted(m.dests):
            graph.add(("arrive", m.id, d), ("send", m.id, m.sender))
            graph.add(("deliver", m.id, d), ("arrive", m.id, d))
    for process, ids in _arrival_orders(scenario, fifo):
        for first, second in pairwise(ids):
            graph.add(("arrive", second, process), ("arrive", first, process))
    try:
        graph.prepare()
    except CycleError as error:
        return ", before ".join(_describe_event(scenario, event) for event in error.args[1])
    return None


def _arrival_orders(scenario: Scenario, fifo: bool) -> list[tuple[int, tuple[MessageId, ...]]]:
    orders = list(scenario.arrivals)
    if fifo:
        copies = sorted((m.sender, d, m.id) for m in scenario.messages for d in m.dests)
        for (_, d), channel in groupby(copies, key=lambda copy: copy[:2]):
            orders.append((d, tuple(id for _, _, id in channel)))
    return orders


def _describe_event(scenario: Scenario, event: _Event) -> str:
    what, id, process = event
    name = next(m.name for m in scenario.messages if m.id == id)
    if what == "send":
        return f"{process} sends {name}"
    return f"{name} {'arrives' if what == 'arrive' else 'is delivered'} at {process}"
