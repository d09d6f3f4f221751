"""Run one simulation of a comparison, and measure its costs (bytes, packets, latency, memory) alike for all algorithms.

`MeasuredSimulation` runs any Python model. `run_kernel` runs the much faster compiled version of a built-in algorithm.
Both measure memory just before each message in `memory_samples` is sent: the bytes of a process's state, and of the
messages that wait there. `compute_metrics` condenses their `RunMeasurements`. Bytes count only the control information
that the algorithm adds, and every packet other than a copy counts as a signal.

Sizes come in two measures: as the model declares them, and as estimated from the contents of its packets. Only the
second exists for every model.
"""

import math
import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.core.loading import LoadedModel
from precede.checker.core.packet_sizes import read_declared_size
from precede.checker.core.value_sizes import NUMBER_BYTES, estimate_size
from precede.models import Model, Packet, Signal
from precede.models.sa import SA
from ..compiled.event_loop import BYTES, SENT
from ..compiled.kernel_entry_lists import EntryLists
from ..compiled.kernels import simulate
from ..local_runs import find_changed_readings
from ..outcome import COUNTS, Outcome
from ..recorder import UNKNOWN_SIZE, PacketSize
from ..simulation import InTransit, Simulation
from ..workload import Floats, Schedule, Workload

MAX_CHECKED_MESSAGES = 100_000
"""The most messages for which the delivery order is checked; the check needs quadratic memory."""
MEMORY_SAMPLES = 8
"""How many times a run measures memory."""
MAX_SAMPLED_PROCESSES = 32
"""The most processes whose states one memory sample measures."""
MAX_GROWING_BYTES = 2**20
"""A header that keeps growing makes the time of a run quadratic, so it may take only this many bytes in all packets."""
STEADY_GROWTH = 1.7
"""The least factor by which such a header grows while the number of packets doubles. Proportional growth gives 2."""

Period = tuple[float, float]
"""A first and a last time, in simulated seconds."""
WHOLE_RUN = (0.0, math.inf)


class RunMeasurements(NamedTuple):
    """The measurements of a finished run."""

    outcome: Outcome
    transmitted: Floats  # when each copy left its sender; -1: never
    memory: list[float]  # the mean bytes per process at each sample
    counts: dict[str, int | None]  # the violations, by name in `COUNTS`; None: not counted
    seconds: float | None  # CPU time, if measured
    is_cut_off: bool = False
    are_bytes_estimated: bool = False
    evaluated: int | None = None  # the deliveries that could have been too early; None: the order was not checked
    estimated_bytes: int = 0  # of all packets that left within `measured_period`, from their contents
    estimated_memory: Sequence[float] = ()  # like `memory`, with waiting copies counted by their contents


class HeaderGrows(Exception):
    """Ends a run whose headers grow with its length. Its argument is the number of copies sent so far."""


class MeasuredSimulation(Simulation):
    """A simulation that also measures memory. `on_progress` periodically receives the fraction of copies delivered.

    It estimates the bytes of the packets that leave within `period`. It raises HeaderGrows if the headers exceed
    `MAX_GROWING_BYTES`, and still grow steadily after `settling_copies`.
    """

    def __init__(
        self,
        model: Model,
        schedule: Schedule,
        channel: str,
        memory_samples: list[int],
        on_progress: Callable[[float], None],
        period: Period = WHOLE_RUN,
        settling_copies: float = math.inf,
    ) -> None:
        self.checks_order = len(schedule.sent) <= MAX_CHECKED_MESSAGES
        order = "semantic" if model.semantic else "causal"
        super().__init__(model, schedule, order if self.checks_order else "none", channel)
        self.remaining_samples, self.on_progress = deque(memory_samples), on_progress
        self.memory: list[float] = []  # the mean bytes per process at each sample
        self.measuring_seconds = 0.0  # the CPU time of sampling, which is no cost of the algorithm
        self.period, self.estimated_bytes = period, 0
        self.estimated_memory: list[float] = []
        self.last_header, self.last_estimate = None, 0  # the copies of a message often share their header
        self.settling_copies, self.sent_copies = settling_copies, 0
        self.total_bytes = [0]  # after each packet, the bytes of all headers so far

    def run_and_measure(self) -> RunMeasurements:
        """Run the schedule and return the measurements."""
        outcome, violations = self.run_with_violations()
        return RunMeasurements(
            outcome=outcome,
            transmitted=self.recorder.transmitted,
            memory=self.memory,
            counts=violations._asdict() | ({} if self.checks_order else {"causal_order_violations": None}),
            seconds=outcome.seconds - self.measuring_seconds,
            is_cut_off=self.is_cut_off,
            are_bytes_estimated="bytes" in self.estimated,
            evaluated=self.recorder.evaluated if self.checks_order else None,
            estimated_bytes=self.estimated_bytes,
            estimated_memory=self.estimated_memory,
        )

    def advance(self, now: float, p: int) -> None:
        """Sample the memory if a sampled message has just become due, then advance process `p`."""
        queued = self.processes[p].queued_sends
        if queued and self.remaining_samples and queued[-1] == self.remaining_samples[0]:
            started = time.thread_time()
            self.sample_memory(self.remaining_samples.popleft())
            self.measuring_seconds += time.thread_time() - started
        self.on_progress(len(self.recorder.order) / len(self.schedule.dest))
        super().advance(now, p)

    def sample_memory(self, m: int) -> None:
        """Record the mean bytes per process before send `m`: state, buffered copies and blocked sends."""
        n, processes = self.schedule.processes, list(self.processes.values())
        state_bytes = fmean(estimate_size(processes[index].state) for index in sample_processes(n, m))
        transits = [transit for process in processes for transit in process.buffer]
        buffered = {transit.copy: transit.packet.control for transit in transits if transit.copy is not None}
        blocked = [message for process in processes for message in process.queued_sends if message != m]
        # A blocked send takes a number for its sender, its own number and each destination.
        blocked_numbers = sum(2 + len(self.schedule.copies_by_destination(message)) for message in blocked)
        own_bytes = state_bytes + NUMBER_BYTES * blocked_numbers / n
        self.memory.append(own_bytes + sum(int(self.recorder.bytes[copy]) for copy in buffered) / n)
        self.estimated_memory.append(own_bytes + sum(map(estimate_size, buffered.values())) / n)

    def record_packet(self, now: float, packet: Packet | Signal) -> InTransit:
        """Also add the packet to `estimated_bytes`, if it leaves within the period. Raises HeaderGrows."""
        transit = super().record_packet(now, packet)
        if self.period[0] <= now <= self.period[1]:
            self.estimated_bytes += self.estimate_header(packet)
        self.sent_copies += transit.copy is not None
        if self.sent_copies >= self.settling_copies and self.has_growing_header():
            raise HeaderGrows(self.sent_copies)
        return transit

    def measure_packet(self, packet: Packet | Signal) -> PacketSize:
        """Measure only the bytes, and leave the time for this out of the model's processor time."""
        started = time.thread_time()
        size = read_declared_size(self.model, "bytes", packet, self.pure.is_mutable)
        self.measuring_seconds += time.thread_time() - started
        if size is None:
            self.estimated.add("bytes")
            size = self.estimate_header(packet)
        self.total_bytes.append(self.total_bytes[-1] + size)
        return PacketSize(UNKNOWN_SIZE, size)

    def estimate_header(self, packet: Packet | Signal) -> int:
        """Return the estimated bytes of a header. The time for this is not the model's either."""
        if packet.control is not self.last_header:
            started = time.thread_time()
            self.last_header, self.last_estimate = packet.control, estimate_size(packet.control)
            self.measuring_seconds += time.thread_time() - started
        return self.last_estimate

    def has_growing_header(self) -> bool:
        """Return whether the headers take too much, and have grown from the second quarter to the second half."""
        quarter, half, whole = (self.total_bytes[(len(self.total_bytes) - 1) // part] for part in (4, 2, 1))
        return whole > MAX_GROWING_BYTES and (whole - half) / 2 > STEADY_GROWTH * (half - quarter) > 0

    def record_false_waits(self, now: float, p: int) -> None:
        """Do nothing: a comparison does not report false (needless) waits."""


KERNEL_BY_MODEL = {"rst": "rst", "ks": "ks", "jang": "jang", "gk": "gk", "sa": "sa", "sa-mixed": "sa"}
VARIABLE_SIZE_KERNELS = ("ks", "jang")
"""The kernels whose states vary in size."""
MAX_RST_PROCESSES = 100
"""The most processes for which RST is simulated. Beyond that, its matrices in transit take gigabytes, so Jang's kernel
stands in: neither delays a message needlessly, so both deliver at the same times, and RST's size is constant."""
PAUSE_EVENTS = 2000
"""The kernel returns to Python after this many events, to show progress and to notice Ctrl-C."""


def has_kernel(loaded: LoadedModel, channel: str) -> bool:
    """Return whether a kernel implements this model with its parameters and readings."""
    if not loaded.built_in or loaded.name not in KERNEL_BY_MODEL or find_changed_readings(loaded):
        return False
    return channel == "unordered" if isinstance(loaded.model, SA) else not loaded.settings


def run_kernel(
    loaded: LoadedModel,
    schedule: Schedule,
    memory_samples: list[int],
    on_progress: Callable[[float], None],
    period: Period = WHOLE_RUN,
) -> RunMeasurements:
    """Run the kernel of a model. The other arguments are those of `MeasuredSimulation`."""
    name, n, model = KERNEL_BY_MODEL[loaded.name], schedule.processes, loaded.model
    # Events that are not negative are sends. The kernel pauses before each sampled one, so that its state can be read.
    event_of_send = np.flatnonzero(schedule.events >= 0)
    sample_at_event = {int(event_of_send[m]): m for m in memory_samples}
    state_bytes: dict[int, float] = dict.fromkeys(memory_samples, estimate_size(model.start(1, n)))

    def on_pause(index: int, state: Any) -> None:
        on_progress(index / len(schedule.events))
        if name in VARIABLE_SIZE_KERNELS and index in sample_at_event:
            m = sample_at_event[index]
            numbers = fmean(_count_state_numbers(state.lists, p, n) for p in sample_processes(n, m))
            state_bytes[m] = NUMBER_BYTES * numbers

    uses_stand_in = name == "rst" and n > MAX_RST_PROCESSES  # Jang's kernel runs in place of RST's
    if isinstance(model, SA):
        outcome = simulate(name, schedule, thresholds=tuple(model.threshold(i, n) for i in range(1, n + 1)))
    else:
        pauses = sorted({*sample_at_event, *range(PAUSE_EVENTS, len(schedule.events), PAUSE_EVENTS)})
        outcome = simulate("jang" if uses_stand_in else name, schedule, pauses=pauses, on_pause=on_pause)
    if uses_stand_in:
        outcome = replace(outcome, bytes=np.full_like(outcome.bytes, NUMBER_BYTES * n * n))  # RST's n^2 counters
    estimates = _estimate_copies(name, n, outcome)
    memory, estimated_memory = [], []
    for m in memory_samples:
        # Memory is the state plus the copies that are buffered at the time of the send.
        waiting = (schedule.arrived < schedule.sent[m]) & (outcome.delivered >= schedule.sent[m])
        memory.append(state_bytes[m] + int(outcome.bytes[waiting].sum(dtype=np.int64)) / n)
        estimated_memory.append(state_bytes[m] + int(estimates[waiting].sum()) / n)
    seconds = None if uses_stand_in else outcome.seconds
    transmitted = schedule.sent[schedule.message]
    signals = int(_is_within(outcome.signal_times[:, SENT], period).sum())  # only SA has any, each with one column
    estimated_bytes = int(estimates[_is_within(transmitted, period)].sum()) + NUMBER_BYTES * n * signals
    return RunMeasurements(
        outcome, transmitted, memory, counts=dict.fromkeys(COUNTS), seconds=seconds, estimated_bytes=estimated_bytes,
        estimated_memory=estimated_memory,
    )  # fmt: skip


def _estimate_copies(kernel: str, n: int, outcome: Outcome) -> NDArray[np.int64]:
    """Return for each copy of a kernel's run what `estimate_size` gives for that copy of the Python model."""
    if kernel in VARIABLE_SIZE_KERNELS:
        return NUMBER_BYTES * np.asarray(outcome.numbers, np.int64)
    matrices = 2 if kernel == "gk" else 1
    return np.full(len(outcome.bytes), NUMBER_BYTES * matrices * n * n, np.int64)


def _count_state_numbers(lists: EntryLists, p: int, n: int) -> int:
    """Count the numbers in KS's or Jang's state at process `p`: its id, its clock, a vector, and a list of entries.

    An entry is a sender, a message number, and a bit set `D` of destinations.
    """
    buffer = lists.current[p]
    entries = int(lists.size[buffer, p])
    destinations = int.from_bytes(lists.D[buffer, p, :entries].tobytes()).bit_count()
    return 2 + n + 2 * entries + destinations


def measured_messages(schedule: Schedule, load: Workload) -> range:
    """Return the messages after the warm-up, in the order in which the applications request their sends."""
    first_copy, last_copy = load.processes * load.warmup, load.processes * (load.warmup + load.measured) - 1
    return range(int(schedule.message[first_copy]), int(schedule.message[last_copy]) + 1)


def measured_period(schedule: Schedule, messages: range) -> Period:
    """Return the times at which the first and the last of these messages are due."""
    return float(schedule.sent[messages.start]), float(schedule.sent[messages[-1]])


def _is_within(times: Floats, period: Period) -> NDArray[np.bool_]:
    return (times >= period[0]) & (times <= period[1])


def choose_memory_samples(messages: range) -> list[int]:
    """Return evenly spaced messages; memory is measured just before each is sent."""
    return sorted({messages[(2 * k + 1) * len(messages) // (2 * MEMORY_SAMPLES)] for k in range(MEMORY_SAMPLES)})


def sample_processes(processes: int, m: int) -> list[int]:
    """Return the processes (from 0) whose states are measured before the send of message `m`."""
    return list(map(int, np.random.default_rng(m).permutation(processes)[:MAX_SAMPLED_PROCESSES]))


def compute_metrics(schedule: Schedule, messages: range, run: RunMeasurements) -> dict[str, Any]:
    """Return the metrics of the measured messages, None where undefined. `formats.STUDY_COMPARISON` describes them."""
    middle = messages[len(messages) // 2]
    halves = range(messages.start, middle), range(middle, messages.stop)
    early, late = (_traffic_metrics(schedule, half, run) for half in halves)
    # Costs that rise from the first half to the second show that the run has not reached a steady state.
    growth = [late[name] / early[name] for name in ("bytes", "latency") if early[name] and late[name]]
    copies = int(_is_within(run.transmitted, measured_period(schedule, messages)).sum())
    return {
        **_traffic_metrics(schedule, messages, run),
        "memory": float(np.mean(run.memory)) if run.memory else None,
        "estimated_bytes": run.estimated_bytes / copies if copies else None,
        "estimated_memory": float(np.mean(run.estimated_memory)) if run.estimated_memory else None,
        "processor_seconds": None if run.seconds is None else run.seconds / len(schedule.dest),
        "growth": max(growth, default=None),
        "copies": len(schedule.dest),
        "cut_off": run.is_cut_off,
        "bytes_estimated": run.are_bytes_estimated,
        "evaluated": run.evaluated,
        **run.counts,
    }


def _traffic_metrics(schedule: Schedule, messages: range, run: RunMeasurements) -> dict[str, Any]:
    """Return the latency of `messages`, and the bytes and packets per copy that left while they were being sent."""
    metrics: dict[str, Any] = dict.fromkeys(("bytes", "packets", "latency", "latency_99"))
    if not messages:
        return metrics
    outcome = run.outcome
    copies = slice(schedule.first[messages.start], schedule.first[messages.stop])
    if (outcome.delivered[copies] >= 0).all():
        latency = outcome.delivered[copies] - schedule.sent[schedule.message[copies]]
        metrics |= {"latency": float(latency.mean()), "latency_99": float(np.quantile(latency, 0.99))}
    period = measured_period(schedule, messages)
    copy_bytes = outcome.bytes[_is_within(run.transmitted, period)]
    signal_bytes = outcome.signal_sizes[_is_within(outcome.signal_times[:, SENT], period), BYTES]
    if len(copy_bytes):
        sizes = np.concatenate([copy_bytes, signal_bytes])
        metrics |= {"packets": len(sizes) / len(copy_bytes), "bytes": int(sizes.sum()) / len(copy_bytes)}
    return metrics
