"""The registry of compiled algorithms for causal order, and `simulate`, which runs one on a schedule.

Compiled code cannot allocate, so `simulate` guesses three sizes, allocates all arrays, and starts again with more if
one overflows:

- `cells`: the messages in transit at once, each of which needs room for what the algorithm attaches to it;
- `capacity`: the length of the algorithm's own lists;
- `signals`: its control messages in the whole run.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

import numpy as np

from precede.checker.support.errors import ModelError
from ..outcome import NEVER, Outcome
from ..workload import Schedule
from . import event_loop
from .event_loop import DONE, NO_PACKET, SIZE_COMPONENTS, UNDELIVERED, Queues, RunOutput, run_event_loop
from .ground_truth import init_ground_truth
from .kernel_gk import init_gk
from .kernel_ks_jang import init_jang, init_ks
from .kernel_rst_prs import init_prs, init_rst
from .kernel_sa import init_sa
from .kernel_ses import init_ses
from .signal_heap import SignalHeap


@dataclass(frozen=True)
class CompiledAlgorithm:
    """How to set up a compiled algorithm."""

    init_state: Callable[..., Any]  # takes the schedule, the number of pool cells, and the algorithm's own parameters
    needs_capacity: bool = False  # `capacity` is one of those
    sends_signals: bool = False
    readings: tuple[str, ...] = ()  # the ambiguous steps of which it implements every reading, not only the default


KERNELS: dict[str, CompiledAlgorithm] = {
    "rst": CompiledAlgorithm(init_rst),
    "prs": CompiledAlgorithm(init_prs, readings=("PRS-2", "PRS-3", "PRS-4")),
    "jang": CompiledAlgorithm(init_jang, needs_capacity=True),
    "ks": CompiledAlgorithm(init_ks, needs_capacity=True),
    "ses": CompiledAlgorithm(init_ses),
    "sa": CompiledAlgorithm(init_sa, needs_capacity=True, sends_signals=True),
    "gk": CompiledAlgorithm(init_gk),
}


def simulate(
    name: str,
    schedule: Schedule,
    truth: str = "none",
    detailed: bool = False,
    pauses: Sequence[int] = (),
    on_pause: Callable[[int, Any], None] = lambda index, state: None,
    **parameters: Any,
) -> Outcome:
    """Run the compiled algorithm `name` on a schedule. If an array overflows, double it and restart the run.

    `truth` (none, causal or semantic) is the order that decides which waits are false. `detailed` also records each
    copy's control digest and the delivery order. `parameters`: `thresholds` (K per process) for SA, `readings` for PRS.
    Before each ascending index of `schedule.events` in `pauses`, `on_pause` gets that index and the algorithm's state.
    An algorithm that sends signals cannot pause.
    """
    algorithm = KERNELS[name]
    # First guesses with some reserve, since an overflow costs a restart. Buffered messages need cells too.
    cells = min(len(schedule.sent), most_in_transit(schedule) * 5 // 4 + 64)
    capacity = 8 * schedule.processes + 64
    signals = schedule.processes * len(schedule.sent) if algorithm.sends_signals else 0
    stopwatch = _Stopwatch()
    while True:
        extra = {"capacity": capacity} if algorithm.needs_capacity else {}
        state = algorithm.init_state(schedule, cells, **extra, **parameters)
        out, queues = _allocate_output(schedule, signals, detailed), _allocate_queues(schedule, cells, signals)
        tracker = init_ground_truth(truth, schedule, cells)
        with stopwatch.pause():
            run_event_loop.prepare((state, schedule, tracker, out, queues))  # compiling is no cost of the algorithm
        # Run the events piece by piece. After any piece but the last, UNDELIVERED only means "not finished yet".
        for start, stop in pairwise([0, *pauses, len(schedule.events)]):
            code = run_event_loop(state, schedule._replace(events=schedule.events[start:stop]), tracker, out, queues)
            if code != UNDELIVERED:
                break
            with stopwatch.pause():
                on_pause(stop, state)
        if code == DONE:
            return _build_outcome(out, stopwatch.seconds)
        if code == UNDELIVERED:
            raise ModelError(f"{name}: a message was never delivered in a simulation")
        if code == event_loop.OUT_OF_CELLS:
            cells = min(2 * cells, len(schedule.sent))
        elif code == event_loop.STATE_OVERFLOW:
            capacity *= 2
        else:
            signals *= 2


class _Stopwatch:
    """Measures the CPU time since its creation, without the pauses.

    It takes the thread's clock: while the timer of the answer limit runs, Linux advances that of the process in ticks.
    """

    def __init__(self) -> None:
        self._start = time.thread_time()

    @property
    def seconds(self) -> float:
        return time.thread_time() - self._start

    @contextmanager
    def pause(self) -> Iterator[None]:
        paused_at = time.thread_time()
        yield
        self._start += time.thread_time() - paused_at


def most_in_transit(schedule: Schedule) -> int:
    """Return the largest number of messages with a copy in transit at one time."""
    last_arrivals = np.maximum.reduceat(schedule.arrived, schedule.first[:-1]) if len(schedule.sent) else np.zeros(0)
    # At the k-th send, k messages are sent, and `arrived_before` of them have completely arrived.
    arrived_before = np.searchsorted(np.sort(last_arrivals), schedule.sent)
    return int((np.arange(1, len(schedule.sent) + 1) - arrived_before).max(initial=0))


def _allocate_output(schedule: Schedule, signals: int, detailed: bool) -> RunOutput:
    copies = len(schedule.dest)
    detailed_copies = copies if detailed else 0
    return RunOutput(
        delivered=np.full(copies, NEVER),
        buffered=np.zeros(copies, np.bool_),
        free_since=np.full(copies, NEVER),
        units=np.zeros(copies, np.int32),
        bytes=np.zeros(copies, np.int32),
        numbers=np.zeros(copies, np.int32),
        digest=np.zeros(detailed_copies, np.uint64),
        order=np.zeros(detailed_copies, np.int64),
        parts=np.zeros(SIZE_COMPONENTS, np.int64),
        signal_ends=np.zeros((signals, 2), np.int32),
        signal_times=np.zeros((signals, 2), np.float64),
        signal_sizes=np.zeros((signals, 2), np.int64),
        signals=np.zeros(1, np.int64),
    )


def _allocate_queues(schedule: Schedule, cells: int, signals: int) -> Queues:
    n, copies = schedule.processes, len(schedule.dest)
    return Queues(
        cell_of=np.zeros(len(schedule.sent), np.int32),
        copies_left=np.zeros(cells, np.int32),
        free_cells=np.arange(cells, dtype=np.int32)[::-1].copy(),
        free_count=np.array([cells], np.int64),
        delivered_count=np.zeros(1, np.int64),
        head=np.full(n, NO_PACKET, np.int64),
        tail=np.full(n, NO_PACKET, np.int64),
        after=np.full(copies + signals, NO_PACKET, np.int64),
        blocked_by=np.zeros(copies + signals, np.int16),
        signals_in_transit=SignalHeap(np.zeros(signals + 1), np.zeros(signals + 1, np.int64), np.zeros(1, np.int64)),
        signal_cell=np.zeros(signals, np.int32),
        on_channel=np.zeros(n * n, np.int64),
        has_too_many_signals=np.zeros(1, np.bool_),
    )


def _build_outcome(out: RunOutput, seconds: float) -> Outcome:
    return Outcome(
        delivered=out.delivered,
        buffered=out.buffered,
        free_since=out.free_since,
        units=out.units,
        bytes=out.bytes,
        digest=out.digest,
        order=out.order,
        parts=out.parts,
        signals=out.signal_ends[: out.signals[0]],
        signal_times=out.signal_times[: out.signals[0]],
        signal_sizes=out.signal_sizes[: out.signals[0]],
        seconds=seconds,
        numbers=out.numbers,
    )
