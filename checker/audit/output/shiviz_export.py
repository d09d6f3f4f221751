"""Export an execution as a log for the ShiViz visualiser, with vector clocks recomputed from its messages.

As ShiViz requires, the first line is the regular expression that parses the log, and the second the delimiter (empty).
"""

import json
import re

import numpy as np

from precede.checker.core.trace.values import printable
from ..execution import Array
from ..order.analysis import Analysis
from ..readers.shiviz import KNOWN_PARSERS
from ..tables import DELIVER, KIND_NAMES, SEND, shorten

MAX_EVENTS = 20_000
MAX_CLOCK_ENTRIES = 2_000_000
MAX_TEXT_LENGTH = 300


def format_shiviz_log(analysis: Analysis) -> str | None:
    """Return the ShiViz log, or None if the execution is too long for ShiViz or has no usable events."""
    execution, paired, order = analysis.execution, analysis.paired, analysis.order
    if execution is None or paired is None or order is None:
        return None
    n = len(execution.processes)
    if execution.events > MAX_EVENTS or execution.events * n > MAX_CLOCK_ENTRIES:
        return None
    hosts = _safe_host_names([execution.process_name(p) for p in range(n)])
    clocks = np.zeros((n, n), np.int64)  # row p is the vector clock of process p
    message_clocks: dict[int, Array] = {}  # the clock at the send of each message
    lines = []
    # Go through the events in an order that respects causality. `role` says whether an event counts as a send or as a
    # delivery. Event e is at process p, and has the message m (-1: none).
    for e in order.events.tolist():
        p, m = int(execution.process[e]), int(execution.message[e])
        clocks[p, p] += 1
        text = execution.event_text(e)
        if paired.role[e] == DELIVER:
            np.maximum(clocks[p], message_clocks[m], out=clocks[p])
        if paired.role[e] == SEND:
            message_clocks[m] = clocks[p].copy()
            to = ", ".join(hosts[d] for d in paired.destinations(m))
            label = f"send {execution.show_message(m)} to {to}"
        else:
            label = KIND_NAMES[paired.role[e]] + (f" {execution.show_message(m)}" if m >= 0 else "")
        label = f"{label}: {text}" if text else label
        clock = {hosts[q]: int(clocks[p, q]) for q in np.flatnonzero(clocks[p])}
        lines += [f"{hosts[p]} {json.dumps(clock)}", printable(label)[:MAX_TEXT_LENGTH]]
    return "\n".join([KNOWN_PARSERS["chord"][0], "", *lines]) + "\n"


def _safe_host_names(names: list[str]) -> list[str]:
    """Return distinct host names without spaces, quotes or braces."""
    hosts: list[str] = []
    for name in names:
        host = re.sub(r"[^\w.:@/+-]", "_", shorten(name), flags=re.ASCII) or "_"
        while host in hosts:
            host += "_"
        hosts.append(host)
    return hosts
