"""Build the execution of a log without message ids in partitions, from the receipts that `logged_clocks` has found.

`matching.clock_checks` defines a clock receipt, and `matching.clock_inference` its source. All receipts from one
source go to the range of that source, where they become a send and its deliveries. These return to the ranges of their
lines. If instead the texts of all lines name their messages, those ids are used. `matching.clock_inference` has the
rules.
"""

from collections.abc import Iterator
from functools import partial

import numpy as np
import pyarrow as pa

from ..arrays import index_in_run, take_or_null
from ..execution import Array
from ..matching import clock_inference
from ..matching.clock_checks import Inference
from ..readers.vocabulary import Vocabulary
from ..tables import EVENTS
from . import datasets
from .clock_placement import Placement, Survey, read_reports, select_clocked
from .datasets import (
    REPORTS,
    Block,
    Dataset,
    Streams,
    build_report,
    drop_empty_columns,
    pass_on,
    raise_flag,
    set_columns,
)
from .partitioning import find_ranges, hash_strings, scatter

NEW_RANKS = pa.schema([("rank", pa.int64()), ("new_rank", pa.int64())])
DELIVERIES = pa.schema([("rank", pa.int64()), ("message", pa.string()), ("part", pa.int16())])
SENDS = pa.schema([("rank", pa.int64()), ("message", pa.string()), ("destinations", pa.list_(pa.string()))])


def infer_messages(
    ranges: Dataset, checked: Dataset, segments: pa.Table, survey: Survey, inference: Inference, words: Vocabulary
) -> tuple[Dataset, bool]:
    """Return the "rows" of the execution, and whether their ids come from their texts. Add to `inference`.

    `checked` has the "receipts", and as "members" the events of each segment (see `clock_placement`). `segments` has
    the `size` of each `segment`.
    """
    placement, count = survey.placement, len(survey.placement.range_starts)
    messages = checked.select("receipts").reduce(partial(_build_messages, placement), count)
    members = checked.select("members")
    if inference.unordered:
        new_ranks = _reorder(members, segments, survey)
    else:
        new_ranks = members.map(partial(_keep_order, placement))
    lines = ranges.map(partial(_select_lines, placement))
    built = lines.union(messages, new_ranks).reduce(partial(_build_rows, survey.processes, words, count), count).cache()
    fetched = datasets.merge_blocks(built.select(REPORTS, "unnamed").collect())
    for report in read_reports(fetched):
        inference.add(report)
    if "unnamed" not in fetched:
        verdicts = built.select("ids").reduce(_check_ids, count).collect_reports()
        if verdicts and all(is_valid for _, is_valid in verdicts):
            return built.select("named").map(lambda block: [block._replace(stream="rows")]), True
    return built.select("rows"), False


def _build_messages(placement: Placement, number: int, streams: Streams) -> Iterator[Block]:
    """Turn the receipts from the sources of one range into `SENDS` and `DELIVERIES`."""
    inference, hosts = Inference(), pa.array(list(placement.hosts))
    chosen = clock_inference.choose_deliveries(inference, streams["receipts"])
    yield build_report(number, vars(inference))
    yield Block("sends", number, clock_inference.list_sends(chosen, hosts))
    names = clock_inference.name_messages(chosen, hosts)
    deliveries = pa.table([chosen["rank"], names, chosen["part"]], schema=DELIVERIES)
    yield from placement.scatter_to_ranges("deliveries", deliveries)


def _keep_order(placement: Placement, block: Block) -> Iterator[Block]:
    return placement.scatter_to_ranges("new_ranks", pa.table([block.table["rank"]] * 2, schema=NEW_RANKS))


def _reorder(members: Dataset, segments: pa.Table, survey: Survey) -> Dataset:
    """Return the `NEW_RANKS` of events whose lines are not in clock order.

    The events of a host swap their ranks: if those with the ranks 3, 7, 8 have the counters 2, 3, 1, they get 7, 8, 3.
    The sizes of the segments give each event's position in clock order. The numbers of each host's events in each range
    tell which range has the rank for that position, and the event asks there.
    """
    placement = survey.placement
    sizes = np.zeros(len(placement.homes), np.int64)
    sizes[segments["segment"].to_numpy()] = segments["size"].to_numpy()
    usable = survey.usable.sort_by([("host", "ascending"), ("rank", "ascending")])
    ends = np.cumsum(usable["events"].to_numpy())
    ranges = find_ranges(placement.range_starts[1:], usable["rank"].to_numpy())
    asking = members.map(partial(_ask_for_ranks, placement, np.cumsum(sizes) - sizes, ends, ranges))
    return asking.reduce(partial(_answer_with_ranks, placement), len(placement.range_starts))


def _ask_for_ranks(placement: Placement, starts: Array, ends: Array, ranges: Array, block: Block) -> Iterator[Block]:
    """Segment s begins at the position `starts[s]`, and the range `ranges[i]` has the ranks just before `ends[i]`."""
    segment = block.table["segment"].to_numpy()
    position = starts[segment] + index_in_run(segment)
    asking = pa.table({"position": position, "rank": block.table["rank"]})
    yield from scatter("asking", asking, ranges[find_ranges(ends, position)])
    yield from placement.scatter_to_ranges("free", block.table.select(["host", "rank"]))


def _answer_with_ranks(placement: Placement, _: int, streams: Streams) -> Iterator[Block]:
    new_ranks = clock_inference.assign_ranks(streams["free"]["host"].to_numpy(), streams["free"]["rank"].to_numpy())
    ranks = streams["asking"].sort_by("position")["rank"]
    return placement.scatter_to_ranges("new_ranks", pa.table([ranks, new_ranks], schema=NEW_RANKS))


def _select_lines(placement: Placement, block: Block) -> Iterator[Block]:
    table = select_clocked(block.table)
    if table.num_rows:
        yield from placement.scatter_to_ranges("lines", drop_empty_columns(table.drop_columns("clock")))


def _build_rows(
    processes: frozenset[str], words: Vocabulary, partitions: int, number: int, streams: Streams
) -> Iterator[Block]:
    """Yield the events of a range in both forms: as inferred from the clocks, and as named by their texts."""
    yield from pass_on(number, streams, REPORTS)
    lines = datasets.restore_columns(streams["lines"], EVENTS)
    deliveries, sends = streams.get("deliveries", DELIVERIES.empty_table()), streams.get("sends", SENDS.empty_table())
    if new_ranks := streams.get("new_ranks"):
        yield Block("rows", number, _infer_rows(lines, new_ranks, deliveries, sends))
    named = clock_inference.parse_texts(lines, words, _find_lines(lines, deliveries), processes)
    if named is None:
        yield raise_flag("unnamed", number)
    else:
        yield Block("named", number, drop_empty_columns(named))
        yield from _scatter_ids(named, partitions)


def _find_lines(lines: pa.Table, events: pa.Table) -> Array:
    """Return the row of `lines` that has the rank of each event."""
    return np.asarray(np.searchsorted(lines["rank"].to_numpy(), events["rank"].to_numpy()))


def _infer_rows(lines: pa.Table, new_ranks: pa.Table, deliveries: pa.Table, sends: pa.Table) -> pa.Table:
    """Split each line into its deliveries and its send. A line without a new rank has no usable clock."""
    new_rank = np.full(lines.num_rows, -1)
    new_rank[_find_lines(lines, new_ranks)] = new_ranks["new_rank"].to_numpy()
    delivering, sending = _find_lines(lines, deliveries), _find_lines(lines, sends)
    row, kind, origin, rank = clock_inference.split_events(new_rank, delivering, deliveries["part"].to_numpy(), sending)
    messages = take_or_null(datasets.concatenate([deliveries, sends]), origin)
    rows = lines.select(["execution", "process", "time", "file", "line", "text"]).take(row)
    rows = set_columns(rows, kind=kind, rank=rank, message=messages["message"], destinations=messages["destinations"])
    return drop_empty_columns(rows)


def _scatter_ids(named: pa.Table, partitions: int) -> Iterator[Block]:
    ids = named.select(["message", "kind"]).drop_null().group_by(["message", "kind"], use_threads=False)
    counts = ids.aggregate([([], "count_all")])
    # Two rows show that an id is repeated. More could gather the whole log in one task.
    kept = counts.take(np.repeat(np.arange(counts.num_rows), np.minimum(counts["count_all"].to_numpy(), 2)))
    yield from scatter("ids", kept.drop_columns("count_all"), hash_strings(kept["message"]) % partitions)


def _check_ids(number: int, streams: Streams) -> Iterator[Block]:
    yield build_report(number, clock_inference.is_each_sent_once(streams["ids"]))
