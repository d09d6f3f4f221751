"""Run a compiled algorithm (a kernel) for a comparison, with the measurements that its Python model would give."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from statistics import fmean
from typing import Any

import numpy as np

from precede.models.sa import SA

from ....loading import LoadedModel
from ..kernels import simulate
from ..outcome import COUNTS
from ..workload import Schedule
from .costs import NUMBER_BYTES, Run, sampled
from .model_run import numbers_in

KERNEL_OF = {"rst": "rst", "ks": "ks", "jang": "jang", "gk": "gk", "sa": "sa", "sa-mixed": "sa"}
LISTS = ("ks", "jang")
"""The kernels whose states vary in size."""
MOST_MATRICES = 100
"""The most processes for which RST is simulated. Beyond that, its matrices in transit take gigabytes, so Jang's kernel
stands in: neither delays a message needlessly, so both deliver at the same times, and RST's size is constant."""
PAUSE_EVENTS = 2000
"""The kernel returns to Python after this many events, to show progress and to notice Ctrl-C."""


def is_compiled(loaded: LoadedModel, channel: str) -> bool:
    """Return whether a kernel implements this model with its readings and parameters."""
    if not loaded.built_in or loaded.name not in KERNEL_OF:
        return False
    if any(loaded.readings[id] != field.default for id, (field, _) in loaded.model.readings().items()):
        return False
    return channel == "unordered" if isinstance(loaded.model, SA) else not loaded.settings


def kernel_run(loaded: LoadedModel, schedule: Schedule, moments: list[int], on_share: Callable[[float], None]) -> Run:
    """Run the kernel of a model. The other arguments are those of `MeasuredSimulation`."""
    name, n, model = KERNEL_OF[loaded.name], schedule.processes, loaded.model
    place_of = np.flatnonzero(schedule.events >= 0)
    message_at = {int(place_of[m]): m for m in moments}
    numbers: dict[int, float] = dict.fromkeys(moments, numbers_in(model.start(1, n)))

    def on_pause(place: int, state: Any) -> None:
        on_share(place / len(schedule.events))
        if name in LISTS and place in message_at:
            numbers[message_at[place]] = fmean(_numbers(state[0], p, n) for p in sampled(n, message_at[place]))

    is_derived = name == "rst" and n > MOST_MATRICES
    if isinstance(model, SA):
        outcome = simulate(name, schedule, thresholds=tuple(model.threshold(i, n) for i in range(1, n + 1)))
    else:
        pauses = sorted({*message_at, *range(PAUSE_EVENTS, len(schedule.events), PAUSE_EVENTS)})
        outcome = simulate("jang" if is_derived else name, schedule, pauses=pauses, on_pause=on_pause)
    if is_derived:
        outcome = replace(outcome, bytes=np.full_like(outcome.bytes, 4 * n * n))
    memory = []
    for m in moments:
        waiting = (schedule.arrived < schedule.sent[m]) & (outcome.delivered >= schedule.sent[m])
        memory.append(NUMBER_BYTES * numbers[m] + int(outcome.bytes[waiting].sum(dtype=np.int64)) / n)
    seconds = None if is_derived else outcome.seconds
    return Run(outcome, schedule.sent[schedule.message], memory, dict.fromkeys(COUNTS), seconds)


def _numbers(lists: Any, p: int, n: int) -> int:
    """Count the numbers in KS's or Jang's state at process `p`: its id, clock, vector, and entries with their ids."""
    turn = lists.turn[p]
    entries = int(lists.size[turn, p])
    return 2 + n + 2 * entries + int.from_bytes(lists.D[turn, p, :entries].tobytes()).bit_count()
