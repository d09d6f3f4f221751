"""Run a compiled algorithm (a kernel) for a comparison, with the measurements that its Python model would give."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from statistics import fmean
from typing import Any

import numpy as np

from precede.checker.core.loading import LoadedModel
from precede.models.sa import SA
from ..kernels import simulate
from ..outcome import COUNTS
from ..workload import Schedule
from .costs import NUMBER_BYTES, RunMeasurements, sample_processes
from .model_run import count_numbers

KERNEL_BY_MODEL = {"rst": "rst", "ks": "ks", "jang": "jang", "gk": "gk", "sa": "sa", "sa-mixed": "sa"}
VARIABLE_SIZE_KERNELS = ("ks", "jang")
"""The kernels whose states vary in size."""
MOST_MATRICES = 100
"""The most processes for which RST is simulated. Beyond that, its matrices in transit take gigabytes, so Jang's kernel
stands in: neither delays a message needlessly, so both deliver at the same times, and RST's size is constant."""
PAUSE_EVENTS = 2000
"""The kernel returns to Python after this many events, to show progress and to notice Ctrl-C."""


def has_kernel(loaded: LoadedModel, channel: str) -> bool:
    """Return whether a kernel implements this model with its readings and parameters."""
    if not loaded.built_in or loaded.name not in KERNEL_BY_MODEL:
        return False
    if any(loaded.readings[id] != field.default for id, (field, _) in loaded.model.readings().items()):
        return False
    return channel == "unordered" if isinstance(loaded.model, SA) else not loaded.settings


def run_kernel(
    loaded: LoadedModel, schedule: Schedule, memory_samples: list[int], on_progress: Callable[[float], None]
) -> RunMeasurements:
    """Run the kernel of a model. The other arguments are those of `MeasuredSimulation`."""
    name, n, model = KERNEL_BY_MODEL[loaded.name], schedule.processes, loaded.model
    send_index = np.flatnonzero(schedule.events >= 0)
    message_at = {int(send_index[m]): m for m in memory_samples}
    numbers: dict[int, float] = dict.fromkeys(memory_samples, count_numbers(model.start(1, n)))

    def on_pause(index: int, state: Any) -> None:
        on_progress(index / len(schedule.events))
        if name in VARIABLE_SIZE_KERNELS and index in message_at:
            numbers[message_at[index]] = fmean(
                _count_state_numbers(state[0], p, n) for p in sample_processes(n, message_at[index])
            )

    is_derived = name == "rst" and n > MOST_MATRICES
    if isinstance(model, SA):
        outcome = simulate(name, schedule, thresholds=tuple(model.threshold(i, n) for i in range(1, n + 1)))
    else:
        pauses = sorted({*message_at, *range(PAUSE_EVENTS, len(schedule.events), PAUSE_EVENTS)})
        outcome = simulate("jang" if is_derived else name, schedule, pauses=pauses, on_pause=on_pause)
    if is_derived:
        outcome = replace(outcome, bytes=np.full_like(outcome.bytes, 4 * n * n))
    memory = []
    for m in memory_samples:
        waiting = (schedule.arrived < schedule.sent[m]) & (outcome.delivered >= schedule.sent[m])
        memory.append(NUMBER_BYTES * numbers[m] + int(outcome.bytes[waiting].sum(dtype=np.int64)) / n)
    seconds = None if is_derived else outcome.seconds
    return RunMeasurements(outcome, schedule.sent[schedule.message], memory, dict.fromkeys(COUNTS), seconds)


def _count_state_numbers(lists: Any, p: int, n: int) -> int:
    """Count the numbers in KS's or Jang's state at process `p`: its id, clock, vector, and entries with their ids."""
    turn = lists.turn[p]
    entries = int(lists.size[turn, p])
    return 2 + n + 2 * entries + int.from_bytes(lists.D[turn, p, :entries].tobytes()).bit_count()
