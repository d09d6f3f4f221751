"""Check logged vector clocks in partitions, with the rules of `matching.clock_checks`. Times play no part.

`matching.clock_events` says which event an entry of a clock names, and which entries are an event's news. Each of the
news is checked against the clock of the event that it names.

1. Each range sends its events to their home partitions (see `clock_placement`), and the last event of a segment also to
   the next segment. For each entry that names an event with another home, it sends a request there.
2. Each home answers its requests, and checks the events whose news all name events that belong there.
3. The other events, usually few, are checked once the answers have arrived.

So the clocks are shuffled once. For a log without message ids, `clock_messages` then builds the execution.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial

import numpy as np
import pyarrow as pa

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array
from ..matching import clock_checks, clock_events
from ..matching.clock_checks import Inference, LogProblem
from ..matching.clock_events import ClockEvents, ClockIndex, News, Steps, search_key
from ..matching.clock_inference import IDS_FROM_TEXTS, tabulate_receipts
from ..order.analysis import MAX_LISTED
from ..readers.clock_columns import Entries
from ..readers.vocabulary import Vocabulary
from . import datasets, partitioning
from .clock_messages import infer_messages
from .clock_placement import Placement, read_reports, select_clocked, survey_clocks
from .datasets import REPORTS, Block, Dataset, Streams, build_report, drop_repeats, merge_blocks, pass_on, set_columns
from .partitioning import scatter


@dataclass(frozen=True, kw_only=True)
class LoggedClocks:
    """What the vector clocks of an execution show."""

    events: Dataset | None = None
    """The stream "rows" with the inferred `EVENTS`, in any partitions, and a unique `rank` that sorts them. None if the
    log has message ids, or no usable clock."""
    problems: list[LogProblem]  # the first `MAX_LISTED` of each code
    problem_counts: Counter[str]
    ambiguities: Counter[str] = field(default_factory=Counter)
    by_clocks: bool  # the messages come from the clocks, and not from ids in fields or texts
    notes: list[str] = field(default_factory=list)
    event_count: int  # the lines of the log that are events of the execution


def read_logged_clocks(ranges: Dataset, partitions: int, has_ids: bool, words: Vocabulary) -> LoggedClocks:
    """Check the clocks of an execution, and infer its messages unless it has ids.

    `ranges` has a block of "rows" for each of the `partitions` ranges of the sorted execution: `EVENTS`, and the row
    number `rank`. It is read several times, and some row must have a clock. Raises CannotPartition beyond the limits of
    `clock_placement`.
    """
    survey = survey_clocks(ranges)
    assert survey is not None
    checked, segments, inference = _check_clocks(ranges, partitions, survey.placement, None if has_ids else words)
    if has_ids or not survey.placement.hosts:
        problems, counts = inference.list_problems(has_ids)
        count = survey.rows if has_ids else 0
        return LoggedClocks(problems=problems, problem_counts=counts, by_clocks=not has_ids, event_count=count)
    rows, texts_have_ids = infer_messages(ranges, checked, segments, survey, inference, words)
    checked.release()
    problems, counts = inference.list_problems(texts_have_ids)
    inferred = partial(LoggedClocks, events=rows, problems=problems, problem_counts=counts)
    if texts_have_ids:
        return inferred(by_clocks=False, notes=[IDS_FROM_TEXTS], event_count=survey.clocked_rows)
    usable = int(survey.usable["events"].to_numpy().sum())
    return inferred(by_clocks=True, ambiguities=inference.ambiguities, event_count=usable)


def _check_clocks(
    ranges: Dataset, partitions: int, placement: Placement, words: Vocabulary | None
) -> tuple[Dataset, pa.Table | None, Inference]:
    """Run the three steps. Return their blocks, the sizes of the segments, and the problems that they have found.

    Here and below, `words` is None for a log with message ids, whose messages need not be inferred.
    """
    has_ids = words is None
    # If the lines are in no order, every range may request the same event for every home. Such repeats are merged.
    has_many_repeats = partitions * placement.partitions > partitioning.PARTITION_EVENTS
    placed = arrived = ranges.map(partial(_send_home, placement, has_ids, "asker" if has_many_repeats else "home"))
    if has_many_repeats:
        placed = placed.cache()
        requests = placed.select("requests").reduce(_merge_requests, placement.partitions)
        arrived = placed.select("clocks", REPORTS).union(requests)
    checked = arrived.reduce(partial(_check_at_home, placement, words), placement.partitions)
    checked = checked.reduce(partial(_check_with_answers, placement, words), placement.partitions)
    checked = checked if has_ids else checked.cache()
    fetched, inference = merge_blocks(checked.select(REPORTS, "segments").collect()), Inference(MAX_LISTED)
    for report in read_reports(fetched):
        inference.add(report)
    if has_many_repeats:
        placed.release()
    return checked, fetched.get("segments"), inference


def _send_home(placement: Placement, has_ids: bool, addressee: str, block: Block) -> Iterator[Block]:
    """Yield the "clocks" of a range, and its "requests", addressed by their column `addressee`."""
    columns = ["process", "clock", "rank", "file", "line", *(() if has_ids else ("word", "text"))]
    table = datasets.drop_empty_columns(select_clocked(block.table).select(columns))
    if not table.num_rows:
        return
    events = placement.read_events(table)
    if (events.own < 0).any():
        inference = Inference(MAX_LISTED)
        clock_checks.report_unusable_clocks(inference, events)
        yield build_report(block.partition, vars(inference))
        events = events.select(events.own >= 0)
        table = table.take(events.row)
    segment = clock_events.search_index(placement.ends, events.host, events.own, events.rank)
    yield from scatter("clocks", table, placement.homes[segment])
    last = np.flatnonzero(placement.ends.rank[segment] == events.rank)
    yield from scatter("clocks", table.take(last), placement.homes[segment[last] + 1])
    requests = _list_requests(placement, events, placement.homes[segment])
    yield from scatter("requests", requests, requests[addressee].to_numpy())


def _list_requests(placement: Placement, events: ClockEvents, home: Array) -> pa.Table:
    """Return the distinct entries {`host`: `own`} whose `home` is not that of their event, the `asker`.

    A range cannot tell which entries are news, so it asks for all. The others mostly repeat news, and add few rows.
    """
    asker = np.full(len(events.entries.name), -1, np.int32)
    mark_requests(events.entries, home, placement.ends, placement.homes, asker)
    entries = np.flatnonzero(asker >= 0)
    columns = {"host": events.entries.name[entries], "own": events.entries.value[entries], "asker": asker[entries]}
    requests = drop_repeats(pa.table(columns))
    return set_columns(requests, home=placement.find_homes(requests["host"].to_numpy(), requests["own"].to_numpy()))


@kernel
def mark_requests(entries: Entries, home: Int64s, ends: ClockIndex, homes: Int64s, asker: Int32s) -> None:
    """Set `asker` to the `home` of its event for each entry that names an event with another home."""
    for event in range(len(home)):
        for entry in range(entries.start[event], entries.end[event]):
            host, own = entries.name[entry], entries.value[entry]
            if host < len(ends.start) - 1 and own > 0 and homes[search_key(ends, host, own, 0)] != home[event]:
                asker[entry] = home[event]


def _merge_requests(_: int, streams: Streams) -> Iterator[Block]:
    requests = drop_repeats(streams["requests"])
    return scatter("requests", requests, requests["home"].to_numpy())


def _check_at_home(placement: Placement, words: Vocabulary | None, number: int, streams: Streams) -> Iterator[Block]:
    """Check what needs no answer. Yield as "clocks" the answers, and the `waiting` events with those that they need.

    For a log without ids, also yield the "members" (the events whose home this is) and the sizes of the "segments".
    """
    yield from pass_on(number, streams, REPORTS)
    if "clocks" not in streams:
        return
    table = streams["clocks"]
    events = placement.read_events(table).sort()
    if "requests" in streams:
        requests = drop_repeats(streams["requests"])
        named = events.find_named(requests["host"].to_numpy(), requests["own"].to_numpy())
        exists = named >= 0
        yield from scatter("clocks", table.take(events.row[named[exists]]), requests["asker"].to_numpy()[exists])

    segment = clock_events.search_index(placement.ends, events.host, events.own, events.rank)
    is_member = placement.homes[segment] == number
    steps, news = clock_events.compare_with_previous(events)
    # An event waits for an answer if one of its news names an event with another home.
    about_known_hosts = np.flatnonzero(news.host < len(placement.hosts))
    is_elsewhere = placement.find_homes(news.host[about_known_hosts], news.own[about_known_hosts]) != number
    is_waiting = np.zeros(len(segment), bool)
    is_waiting[news.event[about_known_hosts[is_elsewhere]]] = True
    is_waiting &= is_member
    yield from _check(placement, words, number, events, steps, news, is_member & ~is_waiting)
    if is_waiting.any():
        # The later check needs each waiting event, the one before it, and the sources of its news.
        is_needed = is_waiting | np.roll(is_waiting, -1)
        is_needed[news.source[is_waiting[news.event] & (news.source >= 0)]] = True
        yield Block("clocks", number, table.take(events.row[is_needed]))
        yield Block("waiting", number, pa.table({"rank": events.rank[is_waiting]}))
    if words is not None:
        members = pa.table({"segment": segment, "host": events.host, "rank": events.rank}).filter(is_member)
        yield Block("members", number, members)
        segments, sizes = np.unique(segment[is_member], return_counts=True)
        yield Block("segments", number, pa.table({"segment": segments, "size": sizes}))


def _check_with_answers(
    placement: Placement, words: Vocabulary | None, number: int, streams: Streams
) -> Iterator[Block]:
    yield from pass_on(number, streams, REPORTS, "members", "segments", "receipts")
    if "waiting" in streams:
        events = placement.read_events(streams["clocks"]).sort()
        is_waiting = np.isin(events.rank, streams["waiting"]["rank"].to_numpy())
        yield from _check(placement, words, number, events, *clock_events.compare_with_previous(events), is_waiting)


def _check(
    placement: Placement, words: Vocabulary | None, number: int, events: ClockEvents, steps: Steps, news: News,
    is_checked: Array,
) -> Iterator[Block]:  # fmt: skip
    """Yield a report on some events; for a log without ids, also their "receipts", to the ranges of the sources."""
    inference = Inference(MAX_LISTED)
    receipts = clock_checks.check_events(inference, events, steps, news, is_checked, placement.hosts)
    if words is not None:
        clock_checks.report_possibly_overtaken(inference, events, steps, receipts, is_checked, words)
        yield from placement.scatter_to_ranges("receipts", tabulate_receipts(events, receipts), "source_rank")
    yield build_report(number, vars(inference))
