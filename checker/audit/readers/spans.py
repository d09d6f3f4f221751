"""The second step of reading OpenTelemetry's traces: interpret their spans as drafts of sends, deliveries and calls.

A send span sends at its start. A handler delivers at its start too, and a poll at its end. A *span attempt* is a
consumer span with one of its messages; its `copy` is that message or a retry of it. A span whose parent is in another
process is a remote call: it carries causality there and back, but need not be in order. A draft's `rank` orders events
with equal times, and its `role` says what `span_assembly` must still decide.

These are the general rules. `span_ordinary` is a faster way to the same drafts for the simplest traces, and
`distributed.spans.dependencies` lists how far the rules look from a span. A new rule must be reflected in both.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Any

import pyarrow as pa

from ..tables import BROKEN, DELIVER, IGNORED, OTHER, RECEIVE, SEND, UNMATCHED
from .fields import Record, is_partition
from .instrumentations import Consumption, Extent, find_certain_end, find_extent, hides_rejections
from .span_assembly import DRAFTS, Rank, Role, assemble_events
from .span_conventions import PRODUCING, Attributes, clean_text, is_native_zipkin, list_attribute_maps
from .span_files import BrokenLine
from .span_formats import CLIENT, CONSUMER, INTERNAL, Span
from .span_graph import SpanGraph
from .span_messages import Attempt, Message, MessageMatcher, describe_unmatched
from .span_survey import Process, SpanFacts

NANOSECONDS = 1e9
MAX_CLOCK_ERROR = 10**6
"""The most nanoseconds by which a span may precede its local parent because of an imprecise clock."""
BATCH_ROWS = 50_000
REQUEST, REPLY = range(2)
FIRST_CALL, ROWS_PER_CALL = 2**40, 2
"""The `sequence` of a call's drafts follows from the address of the called span. So the calls of one caller get their
order although different tasks write them."""


def _tabulate(rows: list[Record]) -> pa.Table:
    return pa.Table.from_arrays(pa.array(rows, pa.struct(DRAFTS)).flatten(), schema=DRAFTS)


def draft_broken_lines(broken: Iterable[BrokenLine]) -> pa.Table:
    """Return the `DRAFTS` of unreadable lines."""
    rows = [{"kind": BROKEN, "file": file, "line": line, "text": clean_text(why)} for file, line, why in broken]
    return _tabulate(rows)


class SpanEvents:
    """Converts the spans of some connected traces to events."""

    def __init__(self, spans: Iterable[Span] | SpanGraph, facts: SpanFacts) -> None:
        self.names = facts.names  # the attributes for each meaning, such as "key"
        self.graph = spans if isinstance(spans, SpanGraph) else SpanGraph(spans, facts)
        self.matcher = MessageMatcher(self.graph)
        self.given_back = self.matcher.find_given_back()
        # The key of each send or handler, if only the application's own spans around it have one.
        self.keys_nearby = {} if facts.has_messaging_key else _find_keys_nearby(self.matcher)
        self.inside = _find_spans_inside_receipts(self.graph)  # the spans below each receive span
        consumers = (span for span, messages in self.matcher.consumed.items() if messages)
        self.extents = {span: find_extent(self._describe_consumption(span)) for span in consumers}
        self.send_rows: dict[Message, Record] = {}  # consumers may still add to these
        self.rows: list[Record] = []  # all other drafts
        self.tables: list[pa.Table] = []  # of earlier `rows`, which take much more memory
        self.row_counts: Counter[Span] = Counter()  # how many drafts each span has so far

    def build_table(self, default: str, broken: Iterable[BrokenLine] = ()) -> pa.Table:
        """Return the `EVENTS` of a whole log. `default` names the execution; `broken` lists unreadable lines."""
        drafts = pa.concat_tables([self.build_drafts(), draft_broken_lines(broken)])
        return assemble_events(drafts, default, bool(self.names["execution"]))

    def build_drafts(self) -> pa.Table:
        """Return the `DRAFTS` of the spans, in no particular order."""
        self._add_sends()
        self._add_deliveries()
        self._add_outside_handlers()
        if not self.names["execution"]:  # else only messages can be assigned to executions
            self._add_calls()
            self._add_other_spans()
        self._add_clock_errors()
        for span, code, text in self.matcher.problems:
            problem = {"kind": BROKEN, "word": code, "text": clean_text(text), "span": span.number}
            self.rows.append(problem | {"file": span.file, "line": span.line})
        sends = {id(row): row for row in self.send_rows.values()}.values()  # two messages may share a row
        return pa.concat_tables([*self.tables, _tabulate([*self.rows, *sends])])

    def _add_row(self, span: Span, time: int, kind: int, rank: Rank, **columns: Any) -> None:
        self.rows.append(self._build_row(span, time, kind, rank, **columns))
        if len(self.rows) == BATCH_ROWS:
            self.tables.append(_tabulate(self.rows))
            self.rows = []

    def _build_row(self, span: Span, time: int, kind: int, rank: Rank, **columns: Any) -> Record:
        """Return the draft of an event of `span`, at `time` in nanoseconds.

        Its request is the outermost span around it in its process, and it is settled once it is over. With these,
        `handlers.concurrency` later decides which events of a process ran at the same time.
        """
        graph, process = self.graph, self.graph.process[span]
        request = graph.find_request(span)
        request_start = settled = time
        # A send without a span around it does not show its thread, which need not wait for the send to end.
        if graph.operation[request] not in PRODUCING:
            request_start = request.start
            if kind == SEND and not columns.get("call"):
                settled = max(time, min(span.end, request.end))
        self.row_counts[span] += 1
        return {
            "process": process.service.name,
            "namespace": process.service.namespace,
            "instance": process.instance,
            "service": graph.value("service", span.attributes) or process.service.name,
            "kind": kind,
            "time": time / NANOSECONDS,
            "tick": time,
            "rank": rank,
            "span": span.number,
            "sequence": self.row_counts[span],
            "request": request.number,
            "request_start": request_start,
            "settled": settled,
            "file": span.file,
            "line": span.line,
            "text": graph.value("text", span.attributes) or clean_text(span.name),
            "trace": clean_text(span.trace) or None,
            "execution": graph.value("execution", span.attributes),
            **columns,
        }

    def _add_sends(self) -> None:
        """Add the send of each message, except for retries, and for failed sends that reached nobody.

        If a send span has no message id, its `parts` are the messages by the ids that consumers give. `handlers` are
        the spans that consume a message, and `original` is set for a retry.
        """
        for whole in self.matcher.list_messages():
            parts = list(whole.parts.values())
            messages = [whole]
            if len(parts) > 1:  # the span sent a batch; it is a message too if a consumer refers to it without an id
                messages = [whole, *parts] if whole.handlers else parts
            for message in messages:
                if message.send and not message.original and (message.handlers or not message.send.failed):
                    self.send_rows[message] = self._build_send(message, batch=message.send.number)
            if len(parts) == 1 and whole.send:  # the consumers only supply the id that the send lacks
                self.send_rows[parts[0]] = self.send_rows.get(whole) or self._build_send(whole, batch=None)

    def _build_send(self, message: Message, batch: int | None) -> Record:
        """Return the row of a send. The messages of one `batch` have no order among them."""
        span = message.send
        assert span is not None
        if message.id:
            name = f"{message.topic or ''} {message.id}"
        else:
            name = f"{message.topic or message.context.name} {message.context.id[-8:]}"
        return self._build_row(
            span,
            span.start,
            SEND,
            Rank.SEND_OR_OTHER,
            message=f"message {message.context.number} {self.row_counts[span]}",
            name=clean_text(name.strip()),
            channel=message.topic,
            key=self._find_key(message, message.attributes) or self.keys_nearby.get(span),
            execution=self.graph.value("execution", message.attributes),
            batch=batch,
        )

    def _find_key(self, message: Message, *holders: Attributes) -> str | None:
        """Return the key in the first of these attributes that has one. A partition gets its topic in front."""
        key = self.graph.value("key", *holders)
        return f"{message.topic}/{key}" if key and message.topic and is_partition(self.names["key"][0]) else key

    def _add_deliveries(self) -> None:
        """Add a delivery for each handler, and a delivery or an arrival for each receive span."""
        graph = self.graph
        attempts = [attempt for attempt in self.matcher.find_attempts() if not self._is_postponed(attempt)]
        handlings = [attempt for attempt in attempts if graph.operation[attempt.span] == "process"]
        handled = {(graph.process[attempt.span], attempt.message) for attempt in handlings}
        handled_by_service = {(process.service, message) for process, message in handled}
        last_attempts = {(graph.process[attempt.span], attempt.copy): attempt.span for attempt in attempts}
        zipkin_handlers = _find_zipkin_handlers(graph)
        arrived: set[tuple[Process, Message]] = set()
        for attempt in attempts:
            span, message = attempt.span, attempt.message
            process = graph.process[span]
            columns = self._describe_delivery(attempt) | {"batch": span.number, "channel": message.topic}
            columns["extent"] = self.extents[span]
            # A handler is the delivery. A receive span is one only if its process has no handler for the message, and
            # otherwise marks the arrival.
            if graph.operation[span] == "process":
                self._add_handler(attempt, zipkin_handlers.get(span), columns | {"role": Role.HANDLER})
            elif (process, message) not in handled:
                is_for_other = (process.service, message) in handled_by_service
                columns["role"] = Role.RECEIPT_FOR_OTHER if is_for_other else Role.RECEIPT
                comes_again = last_attempts[process, attempt.copy] is not span
                self._add_receipt(attempt, comes_again, columns)
            elif (process, message) not in arrived:
                last_handler = (message.handlers or attempt.copy.handlers)[-1]
                if span.end <= last_handler.start:  # a receive span around its handler does not time the arrival
                    arrived.add((process, message))
                    self._add_row(span, span.end, RECEIVE, Rank.ARRIVAL, **columns)

    def _is_postponed(self, attempt: Attempt) -> bool:
        """Return whether a consumer gives its message back without an error, and takes it again. That is no attempt."""
        graph, span = self.graph, attempt.span
        if (span, attempt.copy) not in self.given_back or graph.has_failed(span):
            return False

        def identify(consumer: Span) -> tuple[object, ...]:
            return graph.service(consumer), graph.operation[consumer], graph.group(consumer, attempt.message.topic)

        return any(other.start > span.start and identify(other) == identify(span) for other in attempt.copy.handlers)

    def _describe_consumption(self, span: Span) -> Consumption:
        graph, messages = self.graph, self.matcher.consumed[span]
        sends = [message.send for message in messages if message.send]
        return Consumption(span, graph.operation[span], sends, graph.parent.get(span), self.inside.get(span, ()))

    def _describe_delivery(self, attempt: Attempt) -> Record:
        """Return the columns that tie a delivery to its send, and give the send what only the consumer's span says."""
        graph, span, message, link = self.graph, attempt.span, attempt.message, attempt.link
        if message not in self.send_rows and message.send:
            self.send_rows[message] = self._build_send(message, batch=message.send.number)
        send, is_batch = self.send_rows[message], len(self.matcher.consumed[span]) > 1
        # A key may be on the consumer's span, which all its messages share, or on its link to this message.
        shared_key = self._find_key(message, span.attributes) or self.keys_nearby.get(span)
        link_key = self._find_key(message, link)
        send["key"] = send["key"] or link_key or shared_key
        send["channel"] = send["channel"] or graph.topic(link, span.attributes)
        holders = (link,) if is_batch and len(span.links) > 1 else (link, span.attributes)
        send["execution"] = send["execution"] or graph.value("execution", *holders)
        return {
            "message": send["message"],
            "execution": send["execution"],
            "group": graph.group(span, message.topic),
            "key": link_key if is_batch else link_key or shared_key,  # a batch's own key may be that of any member
        }

    def _add_handler(self, attempt: Attempt, zipkin_handler: Span | None, columns: Record) -> None:
        """Add the delivery of a process span, with its end and whether it failed."""
        span = attempt.span
        run = zipkin_handler or span  # the span that covers the work
        # Zipkin's own consumer span only takes the message, so without a child it does not show when handling ends.
        is_taken_only = zipkin_handler is None and is_native_zipkin(span)
        end = run.start if is_taken_only or self.extents[span] == Extent.BATCH_MEMBER else find_certain_end(run)
        failed = self._has_failed(attempt) or run.failed
        self._add_row(span, run.start, DELIVER, _rank(attempt), end=end / NANOSECONDS, failed=failed, **columns)

    def _has_failed(self, attempt: Attempt) -> bool:
        is_retried = (attempt.span, attempt.message) in self.matcher.retried
        return self.graph.has_failed(attempt.span) or is_retried or (attempt.span, attempt.copy) in self.given_back

    def _add_receipt(self, attempt: Attempt, comes_again: bool, columns: Record) -> None:
        """Add the delivery of a receive span whose message has no process span.

        `comes_again` says that the process gets the message once more. `latest_end`, `earliest_*` and `is_presumed`
        record what the span leaves open, so that the audit can try the other interpretation too.
        """
        span, extent = attempt.span, self.extents[attempt.span]
        time, end = span.start, find_certain_end(span) / NANOSECONDS
        if extent != Extent.POLL:
            # Some libraries do not record that a handler rejected its message. If it comes again, presume that.
            columns["failed"] = self._has_failed(attempt)
            if comes_again and not columns["failed"] and hides_rejections(span):
                columns |= {"failed": True, "is_presumed": True}
        # If the span covers the work on the message, or follows its handover, it also tells when that work ended.
        if extent in (Extent.HANDLER, Extent.HANDLER_OR_BUFFER, Extent.UNTIL_ACK):
            columns["end"] = end
            last_start = max((inner.start for inner in self.inside.get(span, ())), default=0)
            if last_start > span.end:  # the callback passed its work on, as to a thread pool
                columns["latest_end"] = last_start / NANOSECONDS
        elif extent == Extent.HANDOVER:  # the application got the message at the start, and works on after the span
            columns["end"] = end
        else:
            time = self._time_poll(attempt)
        if extent == Extent.UNKNOWN:  # a poll or a handler
            columns |= {"earliest_tick": span.start, "earliest_time": span.start / NANOSECONDS, "latest_end": end}
        self._add_row(span, time, DELIVER, _rank(attempt), **columns)

    def _time_poll(self, attempt: Attempt) -> int:
        """Return when a poll delivers: at its end, or before a send inside it, which must come from a callback."""
        span, send = attempt.span, attempt.message.send
        sends_inside = (inner.start for inner in self.inside.get(span, ()) if self.graph.operation[inner] == "send")
        answered = next(sends_inside, span.end)
        is_callback = len(self.matcher.consumed[span]) == 1 and send is not None and send.start < answered < span.end
        return answered if is_callback else span.end

    def _add_outside_handlers(self) -> None:
        """Add a local event for each handler without any trace of a producer."""
        for span in self.matcher.outside:
            name, topic = clean_text(describe_unmatched(span)), self.graph.topic(span.attributes)
            columns = {"name": name, "channel": topic, "execution": None}
            self._add_row(span, span.start, OTHER, Rank.SEND_OR_OTHER, word=UNMATCHED, role=Role.OUTSIDE, **columns)

    def _add_clock_errors(self) -> None:
        """Add a draft for each span that starts a little before its parent in the same process.

        It is no event. Its time is that lead, which shows the assembly how imprecise the process's clock is.
        """
        for span, parent in self.graph.parent.items():
            lead = parent.start - span.start
            if 0 < lead < MAX_CLOCK_ERROR and self.graph.process[span] == self.graph.process[parent]:
                self._add_row(span, lead, IGNORED, Rank.SEND_OR_OTHER, role=Role.CLOCK_ERROR)

    def _add_calls(self) -> None:
        """Add a request for each span with a parent in another process, and a reply if the caller waited for it."""
        graph, matcher = self.graph, self.matcher
        for span, caller in graph.parent.items():
            is_message = matcher.consumed.get(span) and (caller in matcher.messages or graph.operation[caller])
            if graph.process[span] == graph.process[caller] or is_message:
                continue
            self._add_call("request", span, REQUEST, (caller, caller.start), (span, span.start))
            if not graph.operation[caller] and (replied := _time_reply(span, caller)) is not None:
                self._add_call("reply to", span, REPLY, (span, replied), (caller, caller.end))

    def _add_call(self, word: str, span: Span, step: int, source: tuple[Span, int], target: tuple[Span, int]) -> None:
        """Add the `REQUEST` or the `REPLY` of a called span. Its two ends are a span and a time."""
        sequence = FIRST_CALL + ROWS_PER_CALL * self.graph.address[span] + step
        columns: Record = {"message": f"{word} {span.number}", "sequence": sequence, "call": True}
        self._add_row(*source, SEND, Rank.CALL, name=clean_text(f"{word} `{span.name}` {span.id[-4:]}"), **columns)
        self._add_row(*target, DELIVER, Rank.DELIVERY, **columns)

    def _add_other_spans(self) -> None:
        """Add a local event for each span that has none yet, so that every span is counted."""
        for span in self.graph.spans:
            if span not in self.row_counts:
                self._add_row(span, span.start, OTHER, Rank.SEND_OR_OTHER)


def _rank(attempt: Attempt) -> Rank:
    """Return the rank of a delivery. One that has the same time as its send must still be sorted after it."""
    send = attempt.message.send
    return Rank.DELIVERY_WITH_ITS_SEND if send and send.start == attempt.span.start else Rank.DELIVERY


def _time_reply(server: Span, caller: Span) -> int | None:
    """Return when a called span replied; None if the caller did not get a reply."""
    has_waited = caller.kind == CLIENT and caller.end > caller.start
    has_given_up = caller.failed and not server.failed  # as after a timeout
    if not has_waited or has_given_up:
        return None
    if server.end - server.start <= caller.end - caller.start:  # durations need no agreement between the two clocks
        return server.end
    return caller.end if caller.start <= server.start <= caller.end else None  # the server went on after its answer


def _find_keys_nearby(matcher: MessageMatcher) -> dict[Span, str]:
    """If only the application's own spans have the key, give it to the sends below and the handlers above them."""
    graph = matcher.graph
    keyed: dict[Span, str] = {}
    for span in graph.spans:
        if own_key := graph.value("key", *list_attribute_maps(span)):
            keyed[span] = own_key
    if not keyed:
        return {}
    keys_below: dict[Span, set[str]] = defaultdict(set)
    for span, key in keyed.items():
        for above in graph.local_ancestors(span):
            if len(matcher.consumed.get(above, ())) == 1:
                keys_below[above].add(key)
    # A handler that works on several keys does not show which is that of its message.
    nearby = {handler: keys.pop() for handler, keys in keys_below.items() if len(keys) == 1}
    for send in graph.with_operation("send"):
        keys_above = (keyed[above] for above in graph.local_ancestors(send) if above in keyed)
        if nearest := next(keys_above, None):
            nearby[send] = nearest
    return nearby


def _find_spans_inside_receipts(graph: SpanGraph) -> dict[Span, list[Span]]:
    """Return the spans below each receive span in its process, in order of their start."""
    inside: dict[Span, list[Span]] = defaultdict(list)
    for span in graph.spans:
        for ancestor in graph.local_ancestors(span):
            if graph.operation[ancestor] == "receive":
                inside[ancestor].append(span)
    return inside


def _find_zipkin_handlers(graph: SpanGraph) -> dict[Span, Span]:
    """Return the handler of each of Zipkin's own consumer spans: its only local child."""
    children: dict[Span, list[Span]] = defaultdict(list)
    for span, parent in graph.parent.items():
        if span.is_zipkin and span.kind == INTERNAL and graph.process[span] == graph.process[parent]:
            children[parent].append(span)
    consumers = (span for span in children if span.kind == CONSUMER and is_native_zipkin(span))
    return {span: children[span][0] for span in consumers if len(children[span]) == 1}
