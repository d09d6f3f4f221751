"""Simulate a Python model for a comparison, sampling its memory use during the run."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from statistics import fmean
from typing import Any

import numpy as np

from precede.models import Model, Packet, Signal
from ..simulation import Simulation
from ..workload import Schedule
from .costs import NUMBER_BYTES, RunMeasurements, sample_processes

MAX_CHECKED_MESSAGES = 100_000
"""The most messages for which the delivery order is checked; the check needs quadratic memory."""


def count_numbers(value: Any) -> int:
    """Count the numbers and other scalar values in a state, at any depth."""
    if isinstance(value, int):
        return 1
    if isinstance(value, tuple | frozenset | list | set):
        return sum(map(count_numbers, value))
    if isinstance(value, Mapping):
        return count_numbers(tuple(value.items()))
    if is_dataclass(value):
        return sum(count_numbers(getattr(value, field.name)) for field in fields(value))
    return int(value is not None)


class MeasuredSimulation(Simulation):
    """A simulation that records when copies leave, and the memory just before each message in `memory_samples` is sent.

    `on_progress` periodically receives the fraction of copies delivered.
    """

    def __init__(
        self,
        model: Model,
        schedule: Schedule,
        channel: str,
        memory_samples: list[int],
        on_progress: Callable[[float], None],
    ) -> None:
        order = "semantic" if model.semantic else "causal"
        super().__init__(model, schedule, order if len(schedule.sent) <= MAX_CHECKED_MESSAGES else "none", channel)
        self.memory_samples, self.on_progress = memory_samples[::-1], on_progress
        self.left_at = np.full(len(schedule.dest), -1.0)
        self.memory: list[float] = []
        self.measuring_seconds = 0.0
        self.has_estimated = False

    def run_and_measure(self) -> RunMeasurements:
        """Run the schedule and return the measurements."""
        outcome, violations = self.run_with_violations()
        counts = violations._asdict() | ({"causal_order_violations": None} if self.truth == "none" else {})
        return RunMeasurements(
            outcome,
            self.left_at,
            self.memory,
            counts,
            outcome.seconds - self.measuring_seconds,
            self.is_cut_off,
            self.has_estimated,
        )

    def advance(self, now: float, p: int) -> None:
        """Sample the memory if a sampled message is about to be sent, then advance process `p`."""
        if self.memory_samples and self.queued[p - 1][-1:] == self.memory_samples[-1:]:
            begun = time.process_time()
            self.memory.append(self.measure_memory(self.memory_samples.pop()))
            self.measuring_seconds += time.process_time() - begun
        self.on_progress(len(self.order) / len(self.left_at))
        super().advance(now, p)

    def measure_memory(self, m: int) -> float:
        """Return the mean bytes per process before send `m`: state, buffered copies and blocked sends."""
        n, first = self.schedule.processes, self.schedule.first
        state = fmean(count_numbers(self.states[p]) for p in sample_processes(n, m))
        waiting = sum(int(self.bytes[t.copy]) for transits in self.waiting for t in transits if t.copy >= 0)
        refused = sum(2 + int(first[x + 1] - first[x]) for queue in self.queued for x in queue if x != m)
        return NUMBER_BYTES * (state + refused / n) + waiting / n

    def transmit(self, now: float, packet: Packet | Signal, m: int) -> None:
        """Record when a copy first leaves. If the model does not report the packet's size, estimate it."""
        signals = len(self.signals)
        super().transmit(now, packet, m)
        if isinstance(packet, Packet) and len(self.signals) == signals:
            c = self.copy_of[packet.message.sender, packet.message.number, packet.to]
            self.left_at[c] = now
            if self.bytes[c] < 0:
                self.bytes[c] = self.estimate_bytes(packet)
        elif self.signals[-1][3] < 0:
            self.signals[-1] = (*self.signals[-1][:3], self.estimate_bytes(packet))

    def estimate_bytes(self, packet: Packet | Signal) -> int:
        """Estimate the size of a packet's control information by counting its numbers, as for a state."""
        self.has_estimated = True
        return NUMBER_BYTES * count_numbers(packet.control)

    def record_false_waits(self, now: float, p: int) -> None:
        """Do nothing: a comparison does not report false (needless) waits."""
