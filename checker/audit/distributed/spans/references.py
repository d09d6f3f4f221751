"""Sort the spans into ranges, and resolve their parents and links, also where those lie in other ranges.

A range *offers* the ids of its spans, and *wants* those to which they refer. Both meet by hash, once for each range, so
a span with a million children causes few rows. The range that holds a span then sends its outline, a narrow row of
hashes, to each range that has asked, the asker. Its local ancestors follow by address, along the column `outer`.
"""

from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ...arrays import find_firsts, index_in_group
from ...execution import Array
from ...readers.span_graph import MAX_ANCESTORS, MAX_SHARING_SPANS
from ...readers.span_outlines import (
    IDENTITY,
    drop_duplicates,
    hash_rows,
    is_fragment,
    join_rows,
    list_ancestors,
    locate,
    outline_spans,
    read_columns,
    resolve_references,
)
from ...readers.span_relations import SpanRelations
from ...readers.span_survey import SpanFacts
from ..datasets import Block, Dataset, Streams, concatenate, raise_flag, set_columns
from ..partitioning import encode_sort_keys, find_ranges, scatter
from .parsing import ORDER
from .ranges import list_addresses, range_of, read_integers, reduce_within_limits, send_distinct


class Ranges(NamedTuple):
    """The sorted spans. All blocks are addressed to their range."""

    total: int
    """The number of ranges."""
    spans: Dataset
    """The "spans" with their `address`. Their `line` counts from the `earlier` lines of their file in "offsets"."""
    outlines: Dataset
    """The resolved "outlines" and "links"; "foreign" outlines of parents, targets and ancestors; the addresses of own
    spans that other ranges have "adopted", or that have a descendant there which "may fail"."""
    has_creations: bool  # whether a message may get its id or its topic from more than one span
    caches: list[Dataset]


def rank_spans(spans: pa.Table) -> pa.Table:
    """Sort parsed spans, and give each its rank in its file as its `line`."""
    spans = spans.sort_by([(name, "ascending") for name in ORDER])
    return set_columns(spans.drop_columns("index"), line=index_in_group(spans["file"].to_numpy()) + 1)


def resolve_in_ranges(spans: Dataset, bounds: Array, facts: SpanFacts) -> Ranges:
    """Sort parsed spans between `bounds`, and resolve their references. Raises TaskOverflow."""
    ranges = len(bounds) + 1
    scattered = spans.map(partial(_scatter_by_start, bounds))
    ordered, fetched = reduce_within_limits(scattered, partial(_sort_range, facts, ranges), ranges, "counts")
    offsets = spans.create(_count_earlier_lines(fetched["counts"]))
    requests, _ = reduce_within_limits(ordered.select("offers", "wants"), _match_ids, ranges)
    answers = ordered.select("outlines").union(requests.select("requests")).reduce(_answer_requests, ranges)
    inputs = answers.union(ordered.select("outlines", "links"))
    resolved, fetched = reduce_within_limits(inputs, _resolve_range, ranges, "creations", "more")
    has_creations, rounds = "creations" in fetched, [resolved]
    requests.release()
    while "more" in fetched:  # each round leads at least one ancestor further
        inputs = resolved.select("border", "adopted").union(rounds[-1].select("visits"))
        result, fetched = reduce_within_limits(inputs, _send_ancestors, ranges, "more")
        rounds.append(result)
    outlines = resolved.union(*rounds[1:])
    return Ranges(ranges, ordered.select("spans").union(offsets), outlines, has_creations, [ordered, *rounds])


def _scatter_by_start(bounds: Array, block: Block) -> Iterator[Block]:
    return scatter("spans", block.table, find_ranges(bounds, encode_sort_keys(read_columns(block.table, *ORDER))))


def _count_earlier_lines(counts: pa.Table) -> Iterator[Block]:
    """Tell each range how many lines each of its files has in the earlier ranges."""
    file, lines, partition = read_columns(counts, "file", "lines", "range")
    order, earlier = np.argsort(file, kind="stable"), np.empty(len(file), np.int64)
    before = np.cumsum(lines[order]) - lines[order]
    earlier[order] = before - before[np.searchsorted(file[order], file[order])]
    return scatter("offsets", pa.table({"file": file, "earlier": earlier}), partition)


def _list_offers(outlines: pa.Table) -> tuple[Array, Array]:
    """Return the keys under which spans may be wanted, and their rows. The last spans may have later duplicates."""
    # A key is a hash of the trace and the id, or the id alone, or a hash of all that duplicates share.
    trace, id, start = read_columns(outlines, "trace", "id", "start")
    rows, last = np.arange(len(id)), np.flatnonzero(start == start[-1])
    identities = hash_rows(*read_columns(outlines.take(last), *IDENTITY))
    return np.concatenate([hash_rows(trace, id), id, identities]), np.concatenate([rows, rows, last])


def _list_wants(outlines: pa.Table, links: pa.Table) -> Array:
    """Return the keys of the parents, the link targets, and any earlier duplicates of the first spans."""
    trace, id, parent, start, is_zipkin = read_columns(outlines, "trace", "id", "parent_id", "start", "is_zipkin")
    ids = np.concatenate([parent[parent >= 0], id[is_zipkin], links["id"].to_numpy()])
    keys = hash_rows(np.concatenate([trace[parent >= 0], trace[is_zipkin], links["trace"].to_numpy()]), ids)
    is_here = np.asarray(pc.is_in(pa.array(keys), pa.array(hash_rows(trace, id))))
    identities = hash_rows(*read_columns(outlines.filter(start == start[0]), *IDENTITY))
    return np.concatenate([keys, ids[~is_here], identities])  # the id alone counts only if its trace lacks the span


def _sort_range(facts: SpanFacts, ranges: int, partition: int, streams: Streams) -> Iterator[Block]:
    spans = rank_spans(streams.pop("spans"))
    files, lines = np.unique(spans["file"].to_numpy(), return_counts=True)
    yield Block("counts", partition, pa.table({"file": files, "lines": lines, "range": np.full(len(files), partition)}))
    spans = set_columns(spans, address=list_addresses(partition, spans.num_rows))
    spans = spans.filter(~fragments) if (fragments := is_fragment(spans)).any() else spans  # Zipkin's late tags
    if not spans.num_rows:
        return
    outlines, links = outline_spans(spans, facts)
    outlines = drop_duplicates(outlines)
    yield Block("spans", partition, spans)
    yield Block("outlines", partition, outlines)
    yield Block("links", partition, links)
    offers, _ = _list_offers(outlines)
    for stream, keys in (("offers", offers), ("wants", _list_wants(outlines, links))):
        keys = pc.unique(pa.array(keys)).to_numpy()
        yield from scatter(stream, pa.table({"key": keys, "range": np.full(len(keys), partition)}), keys % ranges)


def _match_ids(partition: int, streams: Streams) -> Iterator[Block]:
    """Pass each wanted key on as a request to the other ranges that offer it."""
    keys = read_integers(streams, "wants", "key")
    want, offer = join_rows(keys, read_integers(streams, "offers", "key"))
    asker, holder = read_integers(streams, "wants", "range")[want], read_integers(streams, "offers", "range")[offer]
    is_foreign = asker != holder
    return scatter("requests", pa.table({"key": keys[want], "asker": asker}).filter(is_foreign), holder[is_foreign])


def _send_outlines(outlines: pa.Table, rows: Array, asker: Array) -> Iterator[Block]:
    for block in send_distinct("foreign", asker, row=rows):
        yield block._replace(table=outlines.take(block.table["row"]))


def _answer_requests(partition: int, streams: Streams) -> Iterator[Block]:
    if "requests" in streams:
        outlines, (wanted, asker) = streams["outlines"], read_columns(streams["requests"], "key", "asker")
        keys, rows = _list_offers(outlines)
        request, offer = join_rows(wanted, keys, MAX_SHARING_SPANS)
        yield from _send_outlines(outlines, rows[offer], asker[request])
        yield Block("wanted", partition, outlines.select(["address"]).take(np.unique(rows[offer])))


def gather_outlines(streams: Streams) -> pa.Table:
    """Return a range's own and foreign outlines in order, each once."""
    outlines = concatenate(streams[name] for name in ("outlines", "foreign") if name in streams)
    return outlines.take(find_firsts(outlines["address"].to_numpy()))


def _resolve_range(partition: int, streams: Streams) -> Iterator[Block]:
    """Resolve the references of a range's own spans, and start the visits to their ancestors in other ranges."""
    outlines, links = resolve_references(gather_outlines(streams), streams["links"])
    address = outlines["address"].to_numpy()
    is_own = range_of(address) == partition
    if not is_own.any():  # all were duplicates
        return
    relations = SpanRelations(outlines, links, is_own)
    yield Block("outlines", partition, outlines.filter(is_own))
    yield Block("links", partition, links)
    if relations.has_creations():
        yield raise_flag("creations", partition)
    adopted = address[relations.is_adopted]
    yield from send_distinct("adopted", range_of(adopted), address=adopted)
    # The *range border* has all spans that others may visit, so that the following rounds move few rows.
    wanted, is_border = locate(address, read_integers(streams, "wanted", "address")), np.zeros(len(address), bool)
    for _, above in list_ancestors(relations.outer, wanted[wanted >= 0]):
        is_border[above] = True
    yield Block("border", partition, outlines.filter(is_border & is_own))
    yield from _send_visits(partition, _start_visits(partition, relations, links, is_own))


class _Visits(NamedTuple):
    """Requests for the outline of the span at `address`, and for those of its ancestors."""

    address: Array  # -1: none
    steps: Array  # how many ancestors are needed
    has_failed: Array  # whether a consumer below the span has failed
    asker: Array


def _start_visits(partition: int, relations: SpanRelations, links: pa.Table, is_own: Array) -> _Visits:
    """Return a visit to the parent of each own span, and one without ancestors to the target of each link."""
    parent, has_failed = read_columns(relations.outlines, "parent", "has_failed")
    for _, above in list_ancestors(relations.outer, np.flatnonzero(is_own & relations.is_consumer & has_failed)):
        has_failed = has_failed | (np.bincount(above, minlength=len(parent)) > 0)
    steps = np.where(relations.outer[is_own] >= 0, MAX_ANCESTORS - 1, 0)
    address = np.append(parent[is_own], links["target"].to_numpy())
    steps, has_failed = (np.pad(of_parents, (0, links.num_rows)) for of_parents in (steps, has_failed[is_own]))
    return _Visits(address, steps, has_failed, asker=np.full(len(address), partition))


def _send_visits(partition: int, visits: _Visits) -> Iterator[Block]:
    holder = range_of(visits.address)
    is_foreign = (holder >= 0) & (holder != partition)
    if is_foreign.any():
        yield raise_flag("more", partition)
        columns = {name: column[is_foreign] for name, column in visits._asdict().items()}
        yield from send_distinct("visits", holder[is_foreign], **columns)


def _send_ancestors(partition: int, streams: Streams) -> Iterator[Block]:
    """Answer visits with the resolved outlines of a span and its ancestors, and pass them on to the next range."""
    if "visits" not in streams:
        return
    address, outer = read_columns(streams["border"], "address", "outer")
    border = set_columns(streams["border"], is_adopted=np.isin(address, read_integers(streams, "adopted", "address")))
    visited, steps, has_failed, asker = read_columns(streams["visits"], *_Visits._fields)
    # Climb from all visited spans at once. Each level has the index of the visit, the border's row, and the steps left.
    visit, rows, levels = np.arange(len(visited)), locate(address, visited), []
    while len(visit):
        levels.append((visit, rows, steps))
        above = locate(address, outer[rows])
        goes_on = (steps > 0) & (above >= 0)
        visit, rows, steps = visit[goes_on], above[goes_on], steps[goes_on] - 1
    visit, rows, steps = map(np.concatenate, zip(*levels, strict=True))
    yield from _send_outlines(border, rows, asker[visit])
    yield Block("may fail", partition, pa.table({"address": np.unique(address[rows[has_failed[visit]]])}))
    next_address = np.where(steps > 0, outer[rows], -1)
    yield from _send_visits(partition, _Visits(next_address, steps - 1, has_failed[visit], asker[visit]))
