"""What holding back would have cost: each delivery that came too early, held until what must come before it has
come."""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from .execution import Array
from .judging import Analysis
from .pairing import group_by_process


class Delays(NamedTuple):
    """How long each copy in `Analysis.early` should have waited. `until`: the delivery to wait for (an event, or -1 if
    it never happens). `events`: the process's events in between. `time`: the duration, NaN if unknown."""

    until: Array
    events: Array
    time: Array


def compute_delays(analysis: Analysis) -> Delays:
    """Return how long each early copy would have been held back until all its predecessors were delivered."""
    execution, paired, held = analysis.execution, analysis.paired, analysis.held
    if execution is None or paired is None or held is None or not len(analysis.early):
        nothing = np.zeros(0, np.int64)
        return Delays(nothing, nothing, np.zeros(0))
    start, lines = group_by_process(execution.process, len(execution.processes))
    last = held.causal[analysis.early].astype(np.int64)
    here = paired.delivered[analysis.early]
    until = np.where(last >= 0, lines[start[paired.to[analysis.early]] + np.maximum(last, 0)], -1)
    events = np.where(last >= 0, last - paired.position[here], -1)
    time = np.where(until >= 0, execution.time[until] - execution.time[here], np.nan)
    return Delays(until, events, time)


def summarise_delays(analysis: Analysis, delays: Delays) -> dict[str, Any]:
    """Return the `delays` field of an execution's JSON document."""
    late = delays.events[delays.events >= 0]
    time = delays.time[np.isfinite(delays.time)]
    return {
        "held": len(late),
        "held_for_ever": int((delays.events < 0).sum()),
        "events_total": int(late.sum()),
        "events_most": int(late.max(initial=0)),
        "time_total": float(time.sum()) if len(time) else None,
        "time_most": float(time.max()) if len(time) else None,
    }
