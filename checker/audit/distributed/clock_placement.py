"""Survey the vector clocks of an execution, and choose each event's home partition, in which it is checked.

Sampled events cut each host's events, in clock order, into *segments*. Segments whose clocks have similar sums share a
partition. That sum is a logical time, so a clock receipt usually has the same home as its send, whatever the order of
the lines. `matching.clock_events` defines a host and an event's `own` value.
"""

import json
from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import ends_run
from ..execution import Array
from ..matching.clock_events import ClockEvents, ClockIndex, Hosts, build_events, build_index, search_index
from ..matching.clock_owners import Growth, choose_owners, choose_width, count_widths, group_arrays, measure_growth
from ..readers.clock_columns import parse_clocks
from ..tables import EVENTS
from . import partitioning
from .datasets import (
    REPORTS,
    Block,
    CannotPartition,
    Dataset,
    Streams,
    add_up,
    build_report,
    merge_blocks,
    restore_columns,
)

MAX_HOSTS = 20_000
"""Every task gets the names of the hosts."""
MAX_ARRAY_WIDTH = 256
"""The driver gets about the square of the width of array clocks from each range."""
USUAL_CLOCK_BYTES = 160
"""An event with a longer clock counts as several, so that its partition has fewer."""
END = np.iinfo(np.int64).max
"""A counter and a rank beyond those of every event."""


class Placement(NamedTuple):
    """What each task knows about the whole execution."""

    hosts: Hosts
    owners: list[str]  # if clocks are arrays such as [2, 0, 1]: the host of each entry
    ends: ClockIndex  # the last event of each segment; `END` for the last segment of a host
    homes: Array  # the partition of each segment
    partitions: int
    range_starts: Array  # the first rank with a clock in each range that has one

    def read_events(self, table: pa.Table) -> ClockEvents:
        """Parse the clocks of some rows."""
        return build_events(restore_columns(table, EVENTS), parse_clocks(table["clock"]), self.owners, self.hosts)

    def find_homes(self, host: Array, own: Array) -> Array:
        """Return the home partition of the event that each entry {host: own} names, if there is such an event."""
        return np.asarray(self.homes[search_index(self.ends, host, own)])

    def scatter_to_ranges(self, stream: str, table: pa.Table, by: str = "rank") -> Iterator[Block]:
        """Address each row to the range that has the rank in its column `by`."""
        ranges = partitioning.find_ranges(self.range_starts[1:], table[by].to_numpy())
        return partitioning.scatter(stream, table, ranges)


class Survey(NamedTuple):
    """What the driver knows about the whole execution."""

    placement: Placement
    rows: int
    clocked_rows: int
    processes: frozenset[str]  # those with a clock, usable or not
    usable: pa.Table  # the number of `events` with usable clocks, for each `host` and the first `rank` of a range


def read_reports(streams: Streams) -> list[Any]:
    """Return the values of the results of `build_report` among merged blocks."""
    return [json.loads(value) for value in streams[REPORTS]["value"].to_pylist()] if REPORTS in streams else []


def select_clocked(table: pa.Table) -> pa.Table:
    """Return the rows that have a clock, with all columns of `EVENTS`."""
    table = restore_columns(table, EVENTS)
    return table.filter(table["clock"].is_valid()) if table["clock"].null_count else table


def survey_clocks(ranges: Dataset) -> Survey | None:
    """Read the ranges once, or twice for array clocks. Return None if no row has a clock. Raises CannotPartition."""
    size = partitioning.PARTITION_EVENTS
    surveys = merge_blocks(ranges.map(partial(_survey_range, [], size)).collect())
    if "processes" not in surveys:
        return None
    processes = frozenset(pc.unique(surveys["processes"]["name"]).to_pylist())
    if len(processes) > MAX_HOSTS:
        raise CannotPartition(f"more than {MAX_HOSTS:,} processes have vector clocks")
    if owners := _find_owners(surveys):
        surveys = merge_blocks(ranges.map(partial(_survey_range, owners, size)).collect())
    reports = read_reports(surveys)
    rows, clocked, weight = (sum(one.get(name, 0) for one in reports) for name in ("rows", "clocked", "weight"))
    names = pc.unique(surveys["hosts"]["name"])
    host, last_counter = pc.index_in(surveys["hosts"]["name"], names), np.zeros(len(names), np.int64)
    np.maximum.at(last_counter, host.to_numpy(), surveys["hosts"]["last"].to_numpy())
    partitions = partitioning.count_partitions(weight)
    ends, homes = _cut_segments(surveys["sample"], names, partitions)
    placement = Placement(
        hosts=dict(zip(names.to_pylist(), last_counter.tolist(), strict=True)),
        owners=owners,
        ends=ends,
        homes=homes,
        partitions=partitions,
        range_starts=np.array([one["start"] for one in reports if "start" in one]),
    )
    usable = surveys["hosts"].select(["events", "rank"]).append_column("host", host)
    return Survey(placement, rows, clocked, processes, usable)


def _survey_range(owners: list[str], size: int, block: Block) -> Iterator[Block]:
    """Yield the counts, processes, hosts and a sample of a range.

    While the `owners` of the entries of array clocks are unknown, also yield how those entries grow at each host.
    """
    table, number = select_clocked(block.table), block.partition
    yield build_report(number, {"rows": block.table.num_rows})
    if not table.num_rows:
        return
    processes = pc.unique(table["process"])
    yield Block("processes", number, pa.table({"name": processes[: MAX_HOSTS + 1]}))
    if len(processes) > MAX_HOSTS:
        return
    parsed = parse_clocks(table["clock"])
    widths, start = count_widths(parsed), table["rank"][0].as_py()
    for width in widths:
        if not owners and 0 < width <= MAX_ARRAY_WIDTH:  # width 0 stands for maps
            arrays = group_arrays(parsed, table["process"], width)
            growths = [{"name": name, **measure_growth(clocks)._asdict()} for name, clocks in arrays.items()]
            yield Block(f"growth {width}", number, pa.Table.from_pylist(growths))
    events = build_events(table, parsed, owners, hosts=())
    events = events.select(events.own >= 0)  # those with a usable clock
    weight = np.maximum(1, pc.binary_length(table["clock"]).to_numpy()[events.row] / USUAL_CLOCK_BYTES)
    yield Block("hosts", number, _describe_hosts(events, start))
    yield Block("sample", number, _sample_events(table, events, weight, size))
    facts = {"clocked": table.num_rows, "start": start, "weight": int(weight.sum()), "widths": list(widths.items())}
    yield build_report(number, facts)


def _describe_hosts(events: ClockEvents, start: int) -> pa.Table:
    """Return each host's `name`, `last` counter and number of `events` in the range that begins at the rank `start`."""
    hosts = events.list_hosts()
    columns = {
        "name": pa.array(list(hosts), pa.string()),
        "last": pa.array(hosts.values(), pa.int64()),
        "events": np.bincount(events.host)[pc.unique(events.host).to_numpy()],
        "rank": np.full(len(hosts), start),
    }
    return pa.table(columns)


def _sample_events(table: pa.Table, events: ClockEvents, weight: Array, size: int) -> pa.Table:
    """Draw events by their weights. Return the host's `name`, its `own` counter, the `rank` and the clock's `sum`."""
    spacing = max(1, size // partitioning.SAMPLES_PER_PARTITION)
    sample = events.select(partitioning.hash_numbers(events.rank) % spacing < weight)
    entries = sample.entries
    sums = [entries.value[first:end].sum(dtype=float) for first, end in zip(entries.start, entries.end, strict=True)]
    names = table["process"].take(sample.row)
    return pa.table({"name": names, "own": sample.own, "rank": sample.rank, "sum": np.array(sums)})


def _find_owners(surveys: Streams) -> list[str]:
    """Return the host that owns each entry of array clocks; none if maps are commoner. Raises CannotPartition."""
    width = choose_width(add_up(report.get("widths", ()) for report in read_reports(surveys)))
    if not width:
        return []
    if width > MAX_ARRAY_WIDTH:
        raise CannotPartition(f"its vector clocks are arrays of more than {MAX_ARRAY_WIDTH} entries")
    table = surveys[f"growth {width}"]
    matrices = [pc.list_flatten(table[name]).to_numpy().reshape(-1, width) for name in Growth._fields[1:]]
    growths: dict[str, Growth] = {}
    for host, *values in zip(table["name"].to_pylist(), table["clocks"].to_pylist(), *matrices, strict=True):
        growths[host] = growths[host].join(Growth(*values)) if host in growths else Growth(*values)
    return choose_owners(growths, width)


def _cut_segments(sample: pa.Table, names: pa.Array, partitions: int) -> tuple[ClockIndex, Array]:
    """Return the last event and the home of each segment. A host has at most one segment in each partition."""
    host = pc.index_in(sample["name"], names).to_numpy()
    own, rank, clock_sum = (sample[name].to_numpy() for name in ("own", "rank", "sum"))
    # Each host's sums are sorted on their own, so that they rise with its counter even if its clocks are faulty.
    clock_sum = clock_sum[np.lexsort((clock_sum, host))]
    order = np.lexsort((rank, own, host))
    host, own, rank = host[order], own[order], rank[order]
    # The sampled events, in the order of their sums, are dealt out evenly. A segment ends where the home changes.
    home = np.empty(len(host), np.int64)
    home[np.argsort(clock_sum, kind="stable")] = np.arange(len(host)) * partitions // max(1, len(host))
    is_last = ends_run(host)
    cuts = np.flatnonzero(~is_last & ends_run(home))
    # A host without a sampled event has few, which may go anywhere.
    all_hosts = np.arange(len(names))
    last_home = all_hosts % partitions
    last_home[host[is_last]] = home[is_last]
    # Append each host's last segment, which never ends, behind its other cuts.
    after = np.searchsorted(host[cuts], all_hosts, "right")
    own, rank = np.insert(own[cuts], after, END), np.insert(rank[cuts], after, END)
    ends = build_index(np.insert(host[cuts], after, all_hosts), own, rank, len(names))
    return ends, np.insert(home[cuts], after, last_home)
