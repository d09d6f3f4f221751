"""Turn a table of spans (`span_tables`) into events: ordinary traces by columns, and others by the general rules.

`build_events` does so for a whole log. A task on Spark calls `build_drafts` with its own spans and copies of their
neighbours. Its table is *resolved*: it has the columns of `span_outlines.attach_references`, and `is_active`, which is
false for a copy whose messages do not matter.

With --sequence, sends are not needed. Each span in which a consumer fetches or handles a message, and which has a
position among its attributes, becomes one event. The span of a batch gives one for each of its links.
"""

from collections.abc import Iterable, Iterator

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..distributed.datasets import set_columns
from ..execution import Array
from ..tables import BROKEN, DELIVER, EVENTS, OTHER, RECEIVE
from . import span_outlines
from .fields import Record
from .sequence_fields import is_offset
from .span_assembly import DRAFTS, assemble_events
from .span_conventions import CONSUMING, clean_text
from .span_files import BrokenLine
from .span_formats import Span
from .span_graph import SpanGraph
from .span_ordinary import OrdinaryEvents, find_special_spans
from .span_relations import Pairs, SpanRelations, join_pairs, pair_id_uses
from .span_survey import Process, Service, SpanFacts
from .span_tables import OPERATION_NAMES, find_operations, list_spans
from .spans import SpanEvents, draft_broken_lines

MIN_COLUMN_SPANS = 2000
"""For fewer spans, the general rules are done before the work on columns is set up."""
OBJECT_SPANS = 20_000
"""About how many spans become objects at a time, unless more are connected. Each then takes some kilobytes."""
NO_BATCH = -1


class ResolvedGraph(SpanGraph):
    """The graph of a resolved table. A missing span stays missing, although another one may have its id."""

    def __init__(self, table: pa.Table, facts: SpanFacts) -> None:
        super().__init__([], facts)
        self.spans = spans = list_spans(table)
        self.address = dict(zip(spans, table["address"].to_numpy().tolist(), strict=True))
        self.operation = {span: OPERATION_NAMES[one] for span, one in zip(spans, find_operations(table), strict=True)}
        names, rows = span_outlines.find_processes(table, facts)
        processes = [Process(Service(one["namespace"], one["process"]), one["instance"]) for one in names.to_pylist()]
        self.process = {span: processes[row] for span, row in zip(spans, rows.tolist(), strict=True)}
        at = {address: span for span, address in self.address.items()}
        parents = zip(spans, table["parent_address"].to_numpy().tolist(), strict=True)
        self.parent = {span: at[parent] for span, parent in parents if parent in at}
        targets = iter(pc.list_flatten(table["targets"]).to_numpy().tolist())
        # `targets` has an address for each link of each span, in order. One outside this table becomes None.
        self._targets: dict[Span, list[Span | None]] = {}
        for span in spans:
            if span.links:
                self._targets[span] = [at.get(next(targets)) for _ in span.links]
        self._active = [spans[row] for row in np.flatnonzero(table["is_active"].to_numpy())]

    def list_targets(self, span: Span) -> list[Span | None]:
        """See `SpanGraph`."""
        return self._targets.get(span, [])

    def with_operation(self, operation: str) -> list[Span]:
        """Return the active spans that have this operation, in order of their start."""
        return [span for span in self._active if self.operation[span] == operation]


def build_events(spans: pa.Table, broken: Iterable[BrokenLine], facts: SpanFacts, execution: str) -> pa.Table:
    """Return the `EVENTS` of all spans and unreadable lines of an execution."""
    if facts.names.get("sequence"):
        return build_position_events(SpanGraph(list_spans(spans), facts), broken)
    if spans.num_rows < MIN_COLUMN_SPANS:
        return SpanEvents(list_spans(spans), facts).build_table(execution, broken)
    spans = span_outlines.apply_fragments(spans.sort_by([(name, "ascending") for name in ("start", "file", "line")]))
    spans = set_columns(spans, address=np.arange(spans.num_rows), is_active=np.ones(spans.num_rows, bool))
    spans = spans.filter(~span_outlines.is_fragment(spans))
    outlines, links = span_outlines.resolve_references(*span_outlines.outline_spans(spans, facts))
    drafts = _draft_outlined(span_outlines.attach_references(spans, outlines, links), outlines, links, facts)
    del spans, outlines, links
    drafts = pa.concat_tables([drafts, draft_broken_lines(broken)])
    return assemble_events(drafts, execution, bool(facts.names["execution"]))


def build_drafts(spans: pa.Table, facts: SpanFacts) -> pa.Table:
    """Return the `DRAFTS` of a resolved table, in no particular order."""
    outlines, links = span_outlines.outline_spans(spans, facts)
    outlines = set_columns(outlines, parent=spans["parent_address"])
    return _draft_outlined(spans, outlines, set_columns(links, target=pc.list_flatten(spans["targets"])), facts)


def _draft_outlined(spans: pa.Table, outlines: pa.Table, links: pa.Table, facts: SpanFacts) -> pa.Table:
    relations = SpanRelations(outlines, links, spans["is_active"].to_numpy())
    batch = _batch_special_traces(relations, find_special_spans(spans, relations, facts))
    is_ordinary = batch == NO_BATCH
    drafts = [OrdinaryEvents(spans, relations, facts, is_ordinary).build_drafts()] if is_ordinary.any() else []
    for number in np.unique(batch[~is_ordinary]):
        drafts.append(SpanEvents(ResolvedGraph(spans.filter(batch == number), facts), facts).build_drafts())
    return pa.concat_tables([DRAFTS.empty_table(), *drafts])


def _batch_special_traces(relations: SpanRelations, is_special: Array) -> Array:
    """Return a batch for each span that is connected with a special one. Connected spans share their batch."""
    has_creations = relations.has_creations()
    uses = relations.list_id_uses(has_creations, relations.outlines["has_failed"].to_numpy())
    first, second = (span_outlines.locate(relations.address, side) for side in join_pairs(*pair_id_uses(uses)))
    # Spans that may share a message, or its id, are special too.
    sharer, partner = join_pairs((first, second), relations.pair_producers(has_creations))
    special = np.append(np.flatnonzero(is_special), sharer)
    if not len(special):
        return np.full(len(is_special), NO_BATCH)
    component = _find_components(relations, (sharer, partner))
    sizes = np.zeros(len(is_special), np.int64)  # of the components that have a special span
    sizes[component[special]] = np.bincount(component)[component[special]]
    return np.asarray(np.where(sizes > 0, np.cumsum(sizes) // OBJECT_SPANS, NO_BATCH)[component])


def _find_components(relations: SpanRelations, sharing: Pairs) -> Array:
    """Number the connected components of the spans, joined by their parents, their links and some further pairs."""
    from scipy.sparse import coo_array
    from scipy.sparse.csgraph import connected_components

    count = len(relations.parent)
    parents, links = (np.arange(count), relations.parent), (relations.link_span, relations.link_target)
    first, second = join_pairs(sharing, parents, links)
    exists = second >= 0
    graph = coo_array((np.ones(exists.sum(), bool), (first[exists], second[exists])), (count, count))
    _, component = connected_components(graph, directed=False)
    return np.asarray(component)


def build_position_events(graph: SpanGraph, broken: Iterable[BrokenLine]) -> pa.Table:
    """Return the `EVENTS` of the consumer spans in order of their start, and those of the unreadable lines."""
    rows = [row for span in graph.spans if graph.operation[span] in CONSUMING for row in _describe_records(graph, span)]
    rows += [{"kind": BROKEN, "file": file, "line": line, "text": clean_text(why)} for file, line, why in broken]
    return pa.Table.from_pylist([{"execution": ""} | row for row in rows], EVENTS)


def _describe_records(graph: SpanGraph, span: Span) -> Iterator[Record]:
    """Yield the records of a span: one for each link with a position, as in a batch, or else its own."""
    process, is_handler = graph.process[span], graph.operation[span] == "process"
    # An offset counts within its partition, but the versions of a key count across partitions.
    has_partitions = is_offset(graph.names["sequence"][0]) or not graph.names["key"]
    same_operation = (outer for outer in graph.local_ancestors(span) if graph.operation[outer] == graph.operation[span])
    around = {graph.value("sequence", outer.attributes) for outer in same_operation}
    for link in [link.attributes for link in span.links if graph.value("sequence", link.attributes)] or [{}]:
        position = graph.value("sequence", link, span.attributes)
        is_traced_twice = position in around  # by a framework, and again by its client library
        is_empty_poll = not (position or is_handler)
        if is_traced_twice or is_empty_poll:
            continue
        partition = graph.value("partition", link, span.attributes) if has_partitions else None
        cluster = graph.broker(link, span.attributes) if has_partitions else None
        yield {
            "kind": (DELIVER if is_handler else RECEIVE) if position else OTHER,
            "message": position,
            "process": process.service.name,
            "service": process.service.name,
            "namespace": process.service.namespace,
            "instance": process.instance,
            "group": graph.value("group", span.attributes),
            "channel": "/".join(filter(None, (cluster, graph.topic(link, span.attributes), partition))) or None,
            "key": graph.value("key", link, span.attributes),
            "content": graph.value("message", link, span.attributes),
            "failed": graph.has_failed(span),
            "time": span.start / 1e9,
            "file": span.file,
            "line": span.line,
        }
