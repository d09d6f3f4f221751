"""Write the drafts of ordinary traces by columns, about ten times as fast as `spans.SpanEvents` and with its results.

A trace is *ordinary* if none of the special rules applies: each send has one message, each handler names its sends by
span links or as its parent, and all other spans are local work or calls. `find_special_spans` errs on the safe side.
"""

from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import Column, drop_empty_texts, is_true, is_valid, join_texts
from ..distributed.datasets import restore_columns
from ..execution import Array
from ..tables import DELIVER, IGNORED, OTHER, SEND
from . import span_tables
from .fields import is_partition
from .instrumentations import MILLISECOND, POLL_PREFIX, RULES, Extent
from .span_assembly import DRAFTS, Rank, Role
from .span_conventions import BATCH_SIZE, ROUTING_KEYS, SYSTEMS
from .span_formats import CLIENT, KINDS
from .span_graph import SpanGraph
from .span_outlines import find_processes, is_producing, list_ancestors
from .span_relations import SpanRelations
from .span_survey import SpanFacts
from .span_tables import CREATES, NO_OPERATION, RECEIVES, SENDS, clean_texts, find_values
from .spans import FIRST_CALL, MAX_CLOCK_ERROR, NANOSECONDS, REPLY, REQUEST, ROWS_PER_CALL

_SPACES = "".join(filter(str.isspace, map(chr, range(0x3001))))
"""The characters that `str.strip` removes."""


def find_special_spans(spans: pa.Table, relations: SpanRelations, facts: SpanFacts) -> Array:
    """Return which spans need the general rules, apart from those that share a message or its id with another."""
    operation, topic = relations.operation, relations.outlines["topic"]
    is_special = _find_unusual_handlers(spans, relations)
    is_special[relations.consumer[_find_unusual_references(spans, relations, facts)]] = True
    is_special |= (operation == CREATES) | (operation == RECEIVES) | is_true(pc.equal(topic, ""))
    is_special = (is_special & relations.is_active) | relations.may_give_back
    has_key_for_others = is_valid(relations.outlines["key"])  # sends and handlers nearby may take it over
    return np.asarray(is_special | has_key_for_others | bool(facts.names["execution"]))


def _find_unusual_handlers(spans: pa.Table, relations: SpanRelations) -> Array:
    """Return which spans are consumers that may not cover their work, or may not show all their messages."""
    # `RULES` lists the tracing libraries whose consumer spans need special care.
    has_own_rule = spans["is_zipkin"].to_numpy() | is_true(pc.is_in(spans["scope"], pa.array(list(RULES))))
    is_below_poll = (relations.parent >= 0) & is_true(pc.starts_with(spans["name"], POLL_PREFIX))[relations.parent]
    lacks_links = is_true(pc.not_equal(find_values(spans, [BATCH_SIZE]), _to_text(relations.link_count.clip(1))))
    is_unusual = has_own_rule | is_below_poll | lacks_links | (spans["dropped_links"].to_numpy() != 0)
    below, above = relations.ancestors
    is_unusual[below[relations.is_consumer[above]]] = True  # inside another consumer
    span_of_link, links = span_tables.flatten_lists(spans["links"])
    link_of_attribute, _ = span_tables.flatten_lists(links["attributes"])
    is_unusual[span_of_link[link_of_attribute]] = True  # a link has attributes
    return np.asarray(is_unusual & relations.is_consumer)


def _find_unusual_references(spans: pa.Table, relations: SpanRelations, facts: SpanFacts) -> Array:
    """Return which references lead to no send, repeat another, or know more about the message than its send does."""
    consumer, send = relations.consumer, relations.target
    pair = span_tables.number_rows(consumer, send)
    is_unusual = ~relations.has_one_message(send) | (np.bincount(pair)[pair] > 1)
    for column in (relations.ids, relations.outlines["topic"], find_values(spans, facts.names["key"])):
        is_known = is_valid(column)
        is_unusual |= is_known[consumer] & ~is_known[send]
    return np.asarray(is_unusual)


def _to_text(numbers: Array) -> pa.Array:
    return pa.array(numbers).cast(pa.string())


class OrdinaryEvents:
    """Converts those spans to drafts that are marked in `is_ordinary`. The methods follow those of `SpanEvents`."""

    def __init__(self, spans: pa.Table, relations: SpanRelations, facts: SpanFacts, is_ordinary: Array) -> None:
        self.spans, self.relations, self.names, self.is_ordinary = spans, relations, facts.names, is_ordinary
        self.number, self.failed = span_tables.number_spans(spans), spans["failed"].to_numpy()
        self.topic, self.key = relations.outlines["topic"], find_values(spans, facts.names["key"])
        self.request = np.arange(spans.num_rows)  # the outermost span around each in its process
        for rows, above in list_ancestors(relations.outer, np.flatnonzero(is_ordinary)):
            self.request[rows] = above
        processes, rows = find_processes(spans, facts)
        # The columns that all drafts of a span share.
        self.common = {name: processes[name].take(rows) for name in processes.column_names}
        self.common |= {
            "service": pc.coalesce(find_values(spans, self.names.get("service", ())), self.common["process"]),
            "text": pc.coalesce(find_values(spans, self.names["text"]), clean_texts(spans["name"])),
            "trace": drop_empty_texts(clean_texts(spans["trace"])),
            "file": spans["file"],
            "line": spans["line"],
        }
        self.graph = SpanGraph([], facts)
        self.has_rows = np.zeros(spans.num_rows, bool)
        self.tables: list[pa.Table] = []

    def build_drafts(self) -> pa.Table:
        """Return the `DRAFTS`, in no particular order."""
        start, parent, process = self.relations.start, self.relations.parent, self.relations.process
        self._add_sends()
        self._add_deliveries()
        self._add_calls()
        others = np.flatnonzero(self.is_ordinary & ~self.has_rows)
        self._add_rows(others, start[others], OTHER, Rank.SEND_OR_OTHER)
        lead = np.where((parent >= 0) & (process[parent] == process), start[parent] - start, 0)
        early = np.flatnonzero(self.is_ordinary & (lead > 0) & (lead < MAX_CLOCK_ERROR))
        self._add_rows(early, lead[early], IGNORED, Rank.SEND_OR_OTHER, role=Role.CLOCK_ERROR)
        return pa.concat_tables([DRAFTS.empty_table(), *self.tables])

    def _add_rows(self, span: Array, time: Array, kind: int, rank: Rank | Array, **columns: Any) -> None:
        """Add a draft for each row in `span`, at its `time` in nanoseconds."""
        if not len(span):
            return
        relations, request = self.relations, self.request[span]
        # A send is `settled` when it or its request ends. But a bare send, with no span around it, shows no thread.
        has_thread, settled = ~is_producing(relations.operation[request]), time
        if kind == SEND and "call" not in columns:
            settled = np.maximum(time, np.minimum(relations.end[span], relations.end[request]))
        self.has_rows[span] = True
        values = {name: column.take(span) for name, column in self.common.items()} | {
            "kind": kind,
            "time": time / NANOSECONDS,
            "tick": time,
            "rank": rank,
            "span": self.number[span],
            "sequence": 1,
            "request": self.number[request],
            "request_start": np.where(has_thread, relations.start[request], time),
            "settled": np.where(has_thread, settled, time),
            **columns,
        }
        filled = {name: np.full(len(span), one) if isinstance(one, int) else one for name, one in values.items()}
        self.tables.append(restore_columns(pa.table(filled), DRAFTS).cast(DRAFTS))

    def _name_messages(self, send: Array) -> Column:
        return join_texts("message ", _to_text(self.number[send]), " 0")  # 0: the first message of its span

    def _find_keys(self, span: Array, send: Array) -> Column:
        key = self.key.take(span)
        if any(map(is_partition, self.names["key"])):
            return pc.coalesce(join_texts(self.topic.take(send), "/", key), key)
        return key

    def _find_groups(self, span: Array, send: Array) -> Column:
        if not is_true(pc.equal(find_values(self.spans, SYSTEMS), "rabbitmq")).any():
            return find_values(self.spans, self.names["group"]).take(span)
        attributes = (self.names["group"], self.names["channel"], ROUTING_KEYS, SYSTEMS, *self.graph.brokers)
        sent_to = self.topic.take(send)
        numbers = span_tables.number_rows(sent_to, *(find_values(self.spans, names).take(span) for names in attributes))
        first = span_tables.find_first_rows(numbers)
        examples = span_tables.list_spans(self.spans.take(span[first]))
        return pa.array(map(self.graph.group, examples, sent_to.take(first).to_pylist()), pa.string()).take(numbers)

    def _add_sends(self) -> None:
        relations, is_sent = self.relations, ~self.failed
        is_sent[relations.target[relations.target >= 0]] = True
        span = np.flatnonzero(self.is_ordinary & (relations.operation == SENDS) & is_sent)
        topic, short_id = self.topic.take(span), pc.utf8_slice_codeunits(self.spans["id"].take(span), -8)
        by_id = join_texts(topic.fill_null(""), " ", relations.ids.take(span))
        by_span = join_texts(pc.coalesce(topic, self.spans["name"].take(span)), " ", short_id)
        self._add_rows(
            span,
            relations.start[span],
            SEND,
            Rank.SEND_OR_OTHER,
            message=self._name_messages(span),
            name=clean_texts(pc.utf8_trim(pc.coalesce(by_id, by_span), _SPACES)),
            channel=topic,
            key=self._find_keys(span, span),
            batch=self.number[span],
        )

    def _add_deliveries(self) -> None:
        relations = self.relations
        references = np.flatnonzero(self.is_ordinary[relations.consumer])
        span, send = relations.consumer[references], relations.target[references]
        start, end = relations.start[span], relations.end[span]
        is_rounded = (start % MILLISECOND == 0) & (end % MILLISECOND != 0)  # then the end may be 1 ms too late
        self._add_rows(
            span,
            start,
            DELIVER,
            np.where(relations.start[send] == start, Rank.DELIVERY_WITH_ITS_SEND, Rank.DELIVERY),
            sequence=references,
            message=self._name_messages(send),
            group=self._find_groups(span, send),
            key=pc.if_else(relations.link_count[span] > 1, None, self._find_keys(span, send)),
            batch=self.number[span],
            channel=self.topic.take(send),
            extent=Extent.HANDLER,
            role=Role.HANDLER,
            end=np.where(is_rounded, np.maximum(start, end - MILLISECOND), end) / NANOSECONDS,
            failed=relations.outlines["has_failed"].take(span),
        )

    def _add_calls(self) -> None:
        relations = self.relations
        start, end, parent = relations.start, relations.end, relations.parent
        is_plain = relations.operation[parent] == NO_OPERATION  # the caller is not about messages
        is_called = relations.is_remote(np.arange(len(parent)), parent) & (is_plain | ~relations.is_consumer)
        span = np.flatnonzero(self.is_ordinary & is_called)
        caller = parent[span]
        self._add_call("request ", span, REQUEST, (caller, start[caller]), (span, start[span]))
        has_waited = is_plain[span] & (relations.kind[caller] == KINDS.index(CLIENT)) & (end[caller] > start[caller])
        has_given_up = self.failed[caller] & ~self.failed[span]
        is_shorter = end[span] - start[span] <= end[caller] - start[caller]
        starts_within = (start[caller] <= start[span]) & (start[span] <= end[caller])
        has_reply = has_waited & ~has_given_up & (is_shorter | starts_within)
        replied = np.where(is_shorter, end[span], end[caller])[has_reply]
        span, caller = span[has_reply], caller[has_reply]
        self._add_call("reply to ", span, REPLY, (span, replied), (caller, end[caller]))

    def _add_call(
        self, prefix: str, span: Array, step: int, source: tuple[Array, Array], target: tuple[Array, Array]
    ) -> None:
        """Add the requests or replies of some called spans. `source` and `target` are the (span, time) of each end."""
        short_id = pc.utf8_slice_codeunits(self.spans["id"].take(span), -4)
        name = clean_texts(join_texts(prefix, "`", self.spans["name"].take(span), "` ", short_id))
        sequence = FIRST_CALL + ROWS_PER_CALL * self.relations.address[span] + step
        columns = {"message": join_texts(prefix, _to_text(self.number[span])), "sequence": sequence, "call": True}
        self._add_rows(*source, SEND, Rank.CALL, name=name, **columns)
        self._add_rows(*target, DELIVER, Rank.DELIVERY, **columns)
