"""Generate simulation workloads: who sends when and to whom, and when each copy arrives.

A `Workload` holds the parameters. Its `Schedule` is drawn once from the seed, and is the same for every algorithm.

`generate_schedule` draws more sends than it expects to need (`_draw_sends`), and cuts the run off once every process
has received its warm-up and measured copies (`_truncate_schedule`). Throughout, `n` is the number of processes, `i` is
a sender.
"""

from dataclasses import dataclass, fields
from functools import partial
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.errors import ConfigurationError
from . import random_streams
from .random_streams import DISTRIBUTIONS, draw_samples, make_stream

Ints = NDArray[np.int64]
Floats = NDArray[np.float64]
Destinations = NDArray[Any]
"""The destinations of some sends. For unicasts, a vector of processes; else a matrix with n Booleans for each send."""


LOADS = ("unicast", "multicast", "broadcast")
DESTINATION_COUNTS = ("uniform", "half", "binomial", "with-none")
CHANNELS = ("unordered", "fifo")
MAX_PROCESSES = 1000
MAX_COPIES = 100_000_000
SENDS_PER_BLOCK = 4096
"""Destination sets are drawn for this many sends at a time, to limit memory."""


@dataclass(frozen=True)
class Workload:
    """The parameters of a workload with n `processes`. Times are in seconds.

    The size of a multicast, `destinations`, is "uniform" on 1..n-1, "half" (n/2, rounded down), "binomial" (each other
    process with probability 1/2, at least one) or "with-none" (uniform on 0..n-1, or for even n on 0..n capped at n-1;
    empty sends are dropped). A unicast goes to a uniformly chosen other process.
    """

    processes: int
    load: str = "multicast"
    seed: int = 1
    warmup: int = 200  # the copies that each process receives before the measurement
    measured: int = 1000  # and during it
    interval: float = 0.1  # the mean time between the sends of one process
    interval_shape: str = "exponential"  # one of `random_streams.DISTRIBUTIONS`
    delay: float = 0.1  # the mean delay of the network
    delay_shape: str = "exponential"
    destinations: str = "uniform"
    channel: str = "unordered"
    dependence: float | None = None  # under semantic order: the share of sends that depend on the latest event

    def __post_init__(self) -> None:
        """Raise ConfigurationError if a parameter is invalid."""
        choices = {
            "load": LOADS,
            "destinations": DESTINATION_COUNTS,
            "channel": CHANNELS,
            "interval_shape": tuple(DISTRIBUTIONS),
            "delay_shape": tuple(DISTRIBUTIONS),
        }
        for name, allowed in choices.items():
            if getattr(self, name) not in allowed:
                raise ConfigurationError(f"{name} {getattr(self, name)!r}: choose one of {', '.join(allowed)}")
        if not 2 <= self.processes <= MAX_PROCESSES:
            raise ConfigurationError(f"{self.processes} processes: 2 to {MAX_PROCESSES} can be simulated")
        if self.warmup < 0 or self.measured < 1:
            raise ConfigurationError("warmup is at least 0 and measured at least 1, in copies received by each process")
        if self.processes * (self.warmup + self.measured) > MAX_COPIES:
            raise ConfigurationError(f"more than {MAX_COPIES:,} copies in one run do not fit into memory")
        for name, smallest in (("interval", 1e-6), ("delay", 0.0)):
            if not smallest <= getattr(self, name) <= 1e6:
                raise ConfigurationError(f"{name} {getattr(self, name)}: a mean of {smallest} to 1e6 seconds")
        if self.delay > 1000 * self.interval:
            raise ConfigurationError("the mean delay is at most 1000 times the mean interval")
        if not 0 <= self.seed < 2**63:
            raise ConfigurationError("a seed is a whole number of at least 0")
        if self.dependence is not None and not 0 <= self.dependence <= 1:
            raise ConfigurationError("dependence is a share between 0 and 1")

    def as_dict(self) -> dict[str, Any]:
        """Return the parameters by name."""
        return {f.name: getattr(self, f.name) for f in fields(self)}


class Schedule(NamedTuple):
    """A generated workload as a struct of arrays, usable by kernels. Processes are 0..n-1, messages m are in send
    order, and copies c are sorted by message and then by destination."""

    sender: NDArray[np.int32]  # [m]
    number: NDArray[np.int32]  # [m]: its number among its sender's messages, from 1
    sent: Floats  # [m]: the time of its send
    first: Ints  # [m]: its copies are first[m] .. first[m + 1] - 1
    mask: NDArray[np.uint64]  # [m, word]: its destinations as a bit set
    dest: NDArray[np.int32]  # [c]
    message: NDArray[np.int32]  # [c]
    delay: Floats  # [c]
    arrived: Floats  # [c]: the time of its arrival, which respects the order of a FIFO channel
    measured: NDArray[np.bool_]  # [c]: depends on how many copies arrive before it at its destination
    events: Ints  # all events in time order: m for the send of m, ~c for the arrival of c
    dependent: NDArray[np.bool_]  # [m]: it depends on the latest event of its process; empty without semantic order
    window: tuple[float, float]  # the start and stop of the time in which all processes are measured
    seed: int  # this and the next two give the delays of packets that are not in the schedule, such as signals
    shape: int
    mean: float
    processes: int

    def copies_by_destination(self, m: int) -> dict[int, int]:
        """Return the copies of message m, by their destinations numbered from 1, as in the models."""
        return {int(self.dest[c]) + 1: c for c in range(self.first[m], self.first[m + 1])}


class _Sends(NamedTuple):
    """Drawn sends. `delays` has an entry for each copy, sorted by sender; the other arrays have one for each send."""

    sender: Ints
    sent: Floats
    destinations: Destinations
    dependent: NDArray[np.bool_]
    delays: Floats


def generate_schedule(load: Workload) -> Schedule:
    """Generate a schedule in which sends continue until every process has received its warm-up and measured copies.

    Each process draws from its own random streams, so a shorter run is a prefix of a longer one. The exception is
    `destinations="binomial"`, which draws again for empty sets after all sends.
    """
    copies_each = load.warmup + load.measured
    sends = copies_each / _mean_destination_count(load)
    for attempt in range(20):
        # Each process draws the sends that it needs on average, with margins for chance and for copies in transit.
        count = int(1.05 * sends + 12 * np.sqrt(sends) + 40 + 8 * load.delay / load.interval) * 2**attempt
        schedule = _truncate_schedule(load, _draw_sends(load, count))
        if schedule is not None:
            return schedule
    raise ConfigurationError("some process receives almost nothing under this load, so nothing can be measured")


def _mean_destination_count(load: Workload) -> float:
    n = load.processes
    if load.load == "unicast":
        return 1.0
    return float(n - 1) if load.load == "broadcast" else max(1.0, n / 2)


def _draw_sends(load: Workload, sends: int) -> _Sends:
    """Draw so many sends for each process, and return them in time order."""
    by_process = [_draw_process_sends(load, i, sends) for i in range(load.processes)]
    sender, sent, destinations, dependent, delays = map(np.concatenate, zip(*by_process, strict=True))
    order = np.argsort(sent, kind="stable")
    return _Sends(sender[order], sent[order], destinations[order], dependent[order], delays)


def _draw_process_sends(load: Workload, i: int, sends: int) -> _Sends:
    """Draw so many sends for process i, and drop those without a destination."""
    n, stream = load.processes, partial(make_stream, load.seed, i)
    sent = np.cumsum(draw_samples(stream(random_streams.INTERVALS), sends, load.interval_shape, load.interval))
    if load.interval_shape == "constant":  # stagger the processes, which would otherwise all send at once
        sent -= load.interval * (n - i - 1) / n
    draw_destinations = _draw_unicast_destinations if load.load == "unicast" else _draw_destination_sets
    destinations: Destinations = draw_destinations(load, i, sends)
    dependent = stream(random_streams.DEPENDENCES).random(sends) < (load.dependence or 0.0)
    message_of_copy, _ = _list_copies(destinations)
    delays = draw_samples(stream(random_streams.DELAYS), len(message_of_copy), load.delay_shape, load.delay)
    kept = np.flatnonzero(np.bincount(message_of_copy))
    return _Sends(np.full(len(kept), i), sent[kept], destinations[kept], dependent[kept], delays)


def _draw_unicast_destinations(load: Workload, i: int, sends: int) -> Ints:
    """Draw the destinations of process i's unicasts, uniformly among the other processes."""
    drawn = make_stream(load.seed, i, random_streams.DESTINATIONS).integers(0, load.processes - 1, sends)
    return np.where(drawn >= i, drawn + 1, drawn)  # skip the sender


def _list_copies(destinations: Destinations) -> tuple[Ints, Ints]:
    """Return the message and the destination of every copy."""
    if destinations.ndim == 1:
        return np.arange(len(destinations)), destinations
    message, dest = np.nonzero(destinations)
    return message, dest


def _draw_destination_sets(load: Workload, i: int, sends: int) -> NDArray[np.bool_]:
    """Draw the destinations of process i's multicasts or broadcasts, as a Boolean matrix (sends, n)."""
    n = load.processes
    others = n - 1
    generator = make_stream(load.seed, i, random_streams.DESTINATIONS)
    destinations = np.zeros((sends, n), dtype=np.bool_)
    other_processes = np.delete(np.arange(n), i)
    if load.load == "broadcast":
        destinations[:, other_processes] = True
    elif load.destinations == "binomial":
        for row in range(0, sends, SENDS_PER_BLOCK):
            block = generator.random((min(SENDS_PER_BLOCK, sends - row), others)) < 0.5
            # A send without a destination gets a single random one.
            empty = ~block.any(axis=1)
            block[empty, generator.integers(0, others, int(empty.sum()))] = True
            destinations[row : row + len(block), other_processes] = block
    else:
        counts = _draw_destination_counts(load, i, sends)
        for row in range(0, sends, SENDS_PER_BLOCK):
            # Each row of `rank` is a random permutation, so `rank < count` selects that many processes.
            rank = generator.random((min(SENDS_PER_BLOCK, sends - row), others)).argsort(axis=1).argsort(axis=1)
            destinations[row : row + len(rank), other_processes] = rank < counts[row : row + len(rank), None]
    return destinations


def _draw_destination_counts(load: Workload, i: int, sends: int) -> Ints:
    n = load.processes
    if load.destinations == "half":
        return np.full(sends, max(1, n // 2))
    generator = make_stream(load.seed, i, random_streams.COUNTS)
    if load.destinations == "uniform":
        return generator.integers(1, n, sends)
    most = n if n % 2 == 0 else n - 1
    return np.minimum(generator.integers(0, most + 1, sends), n - 1)


def _truncate_schedule(load: Workload, sends: _Sends) -> Schedule | None:
    """Return the schedule up to the time when every process has received enough; None if too few sends were drawn."""
    n = load.processes
    sender, sent, destinations, dependent, delays = sends
    message, dest = _list_copies(destinations)
    delay = np.empty(len(dest))
    delay[argsort_by_group(sender[message])] = delays  # a process draws for its copies in their order
    arrived = apply_channel_order(sender[message] * n + dest, sent[message] + delay, load.channel)
    arrival_rank = arrival_ranks(dest, arrived, n)
    needed = load.warmup + load.measured
    is_last_needed = arrival_rank == needed - 1
    if int(is_last_needed.sum()) < n:  # some process receives too few copies
        return None
    stop = float(arrived[is_last_needed].max())
    if stop > min(float(sent[sender == i].max()) for i in range(n)):  # some process runs out of sends too soon
        return None
    messages = int(np.searchsorted(sent, stop, side="right"))
    copies = int(np.searchsorted(message, messages))
    sender, sent, destinations, message = sender[:messages], sent[:messages], destinations[:messages], message[:copies]
    dest, delay, arrived, arrival_rank = dest[:copies], delay[:copies], arrived[:copies], arrival_rank[:copies]
    # The window opens when the last process ends its warm-up, and closes when the first has received enough.
    warmup_ends = arrived[arrival_rank == load.warmup - 1]
    window = (float(warmup_ends.max()) if len(warmup_ends) else 0.0, float(arrived[arrival_rank == needed - 1].min()))
    return Schedule(
        sender=sender.astype(np.int32),
        number=(index_within_group(sender, n) + 1).astype(np.int32),
        sent=sent,
        first=np.searchsorted(message, np.arange(messages + 1)).astype(np.int64),
        mask=destination_masks(destinations, n),
        dest=dest.astype(np.int32),
        message=message.astype(np.int32),
        delay=delay,
        arrived=arrived,
        measured=(arrival_rank >= load.warmup) & (arrival_rank < needed),
        events=merge_events(sent, arrived),
        dependent=dependent[:messages] if load.dependence is not None else np.zeros(0, dtype=np.bool_),
        window=window,
        seed=load.seed,
        shape=DISTRIBUTIONS[load.delay_shape],
        mean=load.delay,
        processes=n,
    )


def apply_channel_order(channel: Ints, arrived: Floats, kind: str) -> Floats:
    """Return the arrival times. On FIFO channels, delay each copy until its channel's earlier ones have arrived.

    `channel` and `arrived` have an entry for each copy, in the order of sending. `kind` is "unordered" or "fifo".
    """
    if kind == "unordered":
        return arrived
    order = np.argsort(channel, kind="stable")
    starts = np.flatnonzero(np.diff(channel[order], prepend=-1))
    result = np.empty_like(arrived)
    for begin, end in zip(starts, [*starts[1:], len(order)], strict=True):
        members = order[begin:end]
        result[members] = np.maximum.accumulate(arrived[members])
    return result


def arrival_ranks(dest: Ints, arrived: Floats, n: int) -> Ints:
    """Return, for each copy, how many copies arrive before it at its destination."""
    order = np.argsort(arrived, kind="stable")
    return index_within_group(dest[order], n)[np.argsort(order, kind="stable")]


def argsort_by_group(group: Ints) -> Ints:
    """Return the indices of the members of group 0 in order, then those of group 1, and so on."""
    return np.argsort(group.astype(np.int16), kind="stable")  # a radix sort, in linear time


def index_within_group(group: Ints, n: int) -> Ints:
    """Return each element's index, from 0, among the members of its group."""
    starts = np.concatenate([[0], np.cumsum(np.bincount(group, minlength=n))])
    order = argsort_by_group(group)
    index = np.empty(len(group), dtype=np.int64)
    index[order] = np.arange(len(group)) - starts[group[order]]
    return index


def destination_masks(destinations: Destinations, n: int) -> NDArray[np.uint64]:
    """Return the destinations of each message as a bit set."""
    words = (n + 63) // 64
    if destinations.ndim == 1:
        mask = np.zeros((len(destinations), words), np.uint64)
        word, bit = np.divmod(destinations, 64)
        mask[np.arange(len(destinations)), word] = np.uint64(1) << bit.astype(np.uint64)
        return mask
    padded = np.zeros((len(destinations), words * 64), dtype=np.bool_)
    padded[:, :n] = destinations
    return np.ascontiguousarray(np.packbits(padded, axis=1, bitorder="little")).view("<u8").astype(np.uint64)


def merge_events(sent: Floats, arrived: Floats) -> Ints:
    """Return `Schedule.events` for these times. At equal times, sends come first, then lower numbers."""
    time = np.concatenate([sent, arrived])
    codes = np.concatenate([np.arange(len(sent)), ~np.arange(len(arrived))])
    return codes[np.argsort(time, kind="stable")].astype(np.int64)
