"""The cost metrics of one simulated run (bytes, packets, latency, memory), defined alike for all algorithms."""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from ..outcome import Outcome
from ..workload import Floats, Schedule, Workload

NUMBER_BYTES = 4
"""The bytes counted for one number in a state."""
MEMORY_SAMPLES = 8
"""How many times a run measures memory."""
MAX_SAMPLED_PROCESSES = 32
"""The most processes whose states one memory sample measures."""


class RunMeasurements(NamedTuple):
    """A finished run. `transmitted`: when each copy left its sender (-1: never). `memory`: mean bytes per process at
    each sample. `counts`: the `VIOLATION_COUNTS` (None: not counted). `seconds`: CPU time, if measured."""

    outcome: Outcome
    transmitted: Floats
    memory: list[float]
    counts: dict[str, int | None]
    seconds: float | None
    is_cut_off: bool = False
    are_bytes_estimated: bool = False


def measured_messages(schedule: Schedule, load: Workload) -> range:
    """Return the messages after the warm-up, in the order in which the applications request their sends."""
    first, last = load.processes * load.warmup, load.processes * (load.warmup + load.measured) - 1
    return range(int(schedule.message[first]), int(schedule.message[last]) + 1)


def choose_memory_samples(messages: range) -> list[int]:
    """Return evenly spaced messages; memory is measured just before each is sent."""
    return sorted({messages[(2 * k + 1) * len(messages) // (2 * MEMORY_SAMPLES)] for k in range(MEMORY_SAMPLES)})


def sample_processes(processes: int, m: int) -> list[int]:
    """Return the processes (from 0) whose states are measured before the send of message `m`."""
    return list(map(int, np.random.default_rng(m).permutation(processes)[:MAX_SAMPLED_PROCESSES]))


def compute_metrics(schedule: Schedule, messages: range, run: RunMeasurements) -> dict[str, Any]:
    """Return the metrics of the measured messages, None where undefined. `formats.STUDY_COMPARISON` describes them."""
    middle = messages[len(messages) // 2]
    halves = [
        _traffic_metrics(schedule, half, run) for half in (range(messages.start, middle), range(middle, messages.stop))
    ]
    early, late = halves
    growth = [late[name] / early[name] for name in ("bytes", "latency") if early[name] and late[name]]
    return {
        **_traffic_metrics(schedule, messages, run),
        "memory": float(np.mean(run.memory)) if run.memory else None,
        "processor_seconds": None if run.seconds is None else run.seconds / len(schedule.dest),
        "growth": max(growth, default=None),
        "copies": len(schedule.dest),
        "cut_off": run.is_cut_off,
        "bytes_estimated": run.are_bytes_estimated,
        **run.counts,
    }


def _traffic_metrics(schedule: Schedule, messages: range, run: RunMeasurements) -> dict[str, Any]:
    """Return the latency of `messages`, and the bytes and packets per copy that left while they were being sent."""
    found: dict[str, Any] = dict.fromkeys(("bytes", "packets", "latency", "latency_99"))
    if not messages:
        return found
    outcome = run.outcome
    copies = slice(schedule.first[messages.start], schedule.first[messages.stop])
    if (outcome.delivered[copies] >= 0).all():
        latency = outcome.delivered[copies] - schedule.sent[schedule.message[copies]]
        found |= {"latency": float(latency.mean()), "latency_99": float(np.quantile(latency, 0.99))}
    start, stop = schedule.sent[messages.start], schedule.sent[messages[-1]]
    own = outcome.bytes[(run.transmitted >= start) & (run.transmitted <= stop)]
    extra = outcome.signal_sizes[(outcome.signal_times[:, 0] >= start) & (outcome.signal_times[:, 0] <= stop), 1]
    if len(own):
        sizes = np.concatenate([own, extra])
        found |= {"packets": len(sizes) / len(own), "bytes": int(sizes.sum()) / len(own)}
    return found
