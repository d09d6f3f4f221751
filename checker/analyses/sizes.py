"""Measures how much an algorithm adds to its messages, over all runs within a bound (`precede check --sizes`).

A model gives the size in two measures: bytes, and the units of its paper. One that it does not give is estimated
from the contents. A first search collects all packets and signals; equal ones count separately if their causal pasts
differ. A second search finds a shortest run to a largest packet.
"""

from collections import Counter
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.packet_sizes import measure_packet
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Schedule
from precede.checker.core.semantics import Run
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.enumeration import PacketCounts, collect_packets
from precede.checker.search.series import OnProgress
from precede.models import Model, Packet, Signal

NO_SIZE = "no size given"
"""The report's text for a measure that a program does not have."""


@dataclass(frozen=True)
class SizeStatistics:
    """The minimum, mean and maximum of the sizes of `count` objects."""

    count: int
    smallest: int
    mean: float
    largest: int
    estimated: bool = False
    """Whether sizes are taken from the contents, because the model does not give them."""


@dataclass(frozen=True)
class PacketSizes:
    """The sizes of the distinct packets or signals; `units` or `bytes` is None if the model does not define it."""

    count: int
    units: SizeStatistics | None
    bytes: SizeStatistics | None


@dataclass(frozen=True)
class LargestPacket:
    """A shortest run to a packet of the largest size: the copy of `message` that its last step transmits to `to`."""

    measure: str
    """The string "bytes", or "units" if the model defines only those."""
    size: int
    message: MessageId
    to: int
    schedule: Schedule


@dataclass(frozen=True)
class SizeResult:
    """The measured sizes. If the search was stopped, they cover only the packets reached so far."""

    packets: PacketSizes
    signals: PacketSizes
    largest: LargestPacket | None
    distinct_states: int
    stopped: str | None
    seconds: float

    @property
    def complete(self) -> bool:
        """Whether the whole bound was explored."""
        return self.stopped is None

    @property
    def is_empty(self) -> bool:
        """Whether there was nothing to measure."""
        return not self.packets.count and not self.signals.count


def measure_sizes(
    calls: ModelCalls,
    bounds: Bounds,
    *,
    limits: Limits | None = None,
    on_progress: OnProgress = None,
) -> SizeResult:
    """Explore every run within the bounds, and measure each distinct pair of a packet and its causal past once.

    After a limit or Ctrl-C the result is incomplete. Raises ModelError if the model fails.
    """
    limits = limits or Limits()
    found = collect_packets(calls, bounds, limits, on_progress)
    packets, signals = (_measure_packets(calls.model, found, kind) for kind in (Packet, Signal))
    largest = _find_largest(calls, bounds, packets, limits, on_progress) if found.stopped is None else None
    return SizeResult(packets, signals, largest, found.states, found.stopped, found.seconds)


class MeanSize(NamedTuple):
    """The mean size of the distinct packets in transit; None if there are none."""

    units: float | None
    bytes: float | None
    estimated: tuple[str, ...] = ()
    """The measures that the model does not give."""

    def is_larger_than(self, other: MeanSize) -> bool:
        """Return whether packets are larger by one of the measures."""
        pairs = (self.units, other.units), (self.bytes, other.bytes)
        return any(a is not None and b is not None and a > b for a, b in pairs)

    @property
    def text(self) -> str:
        """Both measures, such as "0.9 units, 20.3 bytes"."""
        means = {"units": self.units, "bytes": self.bytes}
        return ", ".join(f"{mean:.1f} {name}" for name, mean in means.items() if mean is not None)


def measure_mean_size(
    calls: ModelCalls, bounds: Bounds, limits: Limits, on_progress: OnProgress = None
) -> tuple[MeanSize, str | None]:
    """Return the mean packet size over all runs within the bounds, and why the search stopped early, or None.

    Packets with different causal pasts count separately. Raises ModelError if the model fails.
    """
    found = collect_packets(calls, bounds, limits, on_progress)
    measured = _measure_packets(calls.model, found, Packet)
    units, size = (None if stats is None else stats.mean for stats in (measured.units, measured.bytes))
    estimated = tuple(name for name in ("units", "bytes") if (stats := getattr(measured, name)) and stats.estimated)
    return MeanSize(units, size, estimated), found.stopped


def _measure_packets(model: Model, found: PacketCounts, kind: type) -> PacketSizes:
    """Summarise the sizes of the packets or the signals. Each counts once for each of its causal pasts."""
    counts = [(copy, count) for copy, count in found.counts if isinstance(copy, kind)]
    in_units, in_bytes = (_compute_statistics(model, measure, counts) for measure in ("units", "bytes"))
    return PacketSizes(sum(count for _, count in counts), in_units, in_bytes)


def _compute_statistics(model: Model, measure: str, counts: list[tuple[Any, int]]) -> SizeStatistics | None:
    """Return the statistics of one measure; None if the model lacks it or there is nothing to measure."""
    sizes: Counter[int] = Counter()
    is_estimated = False
    for copy, count in counts:
        size = measure_packet(model, measure, copy)
        if size is None:
            return None
        is_estimated |= size.is_estimated
        sizes[size.value] += count
    if not sizes:
        return None
    total = sizes.total()
    mean = sum(size * count for size, count in sizes.items()) / total
    return SizeStatistics(total, min(sizes), mean, max(sizes), is_estimated)


def _find_largest(
    calls: ModelCalls, bounds: Bounds, packets: PacketSizes, limits: Limits, on_progress: OnProgress
) -> LargestPacket | None:
    """Find a shortest run to a packet of the largest size, by a second search."""
    measures = {name: stats for name, stats in (("bytes", packets.bytes), ("units", packets.units)) if stats}
    if not measures:
        return None
    measure = min(measures, key=lambda name: measures[name].estimated)  # the model's own measure comes first
    stats = measures[measure]

    def is_smaller(packet: Packet) -> bool:
        size = measure_packet(calls.model, measure, packet)
        return size is None or size.value < stats.largest

    # A shortest counterexample to "every packet is smaller" is the run that we want.
    smaller = UserProperty(f"fewer than {stats.largest} {measure}", "packet", frozenset({"packet"}), is_smaller)
    problem = Problem(calls, bounds, (smaller,), search=STATE_SEARCH, limits=limits)
    found = model_check(problem, on_progress).properties[0].witness
    if found is None:
        return None
    run = Run(calls, bounds)
    step = [run.apply(event) for event in found.schedule][-1]
    sent = next(t for t in step.transmitted if isinstance(t.packet, Packet) and not is_smaller(t.packet))
    assert sent.message is not None
    return LargestPacket(measure, stats.largest, sent.message, sent.packet.to, found.schedule)
