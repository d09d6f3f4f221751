"""The structure of a set of spans: the process of each span, its parent, and what it does with messages.

Where a method takes `holders`, these are the attributes of some spans and links, which it searches in that order.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from .failure_fields import FAILURE_WORDS
from .span_conventions import (
    CONSUMING,
    OFFSETS,
    PRODUCING,
    ROUTING_KEYS,
    Attributes,
    find_operation,
    find_queue,
    find_system,
    find_value,
    gives_message_back,
)
from .span_formats import CLIENT, CONSUMER, PRODUCER, SERVER, Span
from .span_survey import Process, Service, SpanFacts

MAX_ANCESTORS = 50
"""The most parents that are followed from one span. In a damaged file, the parents may form a cycle."""
MAX_SHARING_SPANS = 9
"""The most spans with one id that are considered as a parent, so that a file of equal ids takes linear time."""
OTHER_SIDE = {SERVER: CLIENT, CONSUMER: PRODUCER}
"""The kind of the remote span that causes a span of each kind."""


class SpanGraph:
    """The distinct spans in order of their start, with the `operation`, `process` and `parent` of each.

    An operation is create, send, receive, process or settle; it is "" for a span that is not about messages. `facts` is
    what is known about the whole log, and `names` has its attributes for each meaning, such as "key".
    """

    def __init__(self, spans: Iterable[Span], facts: SpanFacts) -> None:
        self.names = facts.names
        self.brokers = facts.brokers
        self._groups_by_queue = facts.groups_by_queue
        self.spans = sorted(merge_duplicates(spans), key=lambda span: (span.start, span.number))
        self.address = {span: index for index, span in enumerate(self.spans)}  # rises in that order
        self.operation = {span: find_operation(span) for span in self.spans}
        shared: dict[Process, Process] = {}  # equal processes become one object, which saves memory
        processes = (facts.find_process(span.attributes) for span in self.spans)
        self.process = {span: shared.setdefault(one, one) for span, one in zip(self.spans, processes, strict=True)}
        self._by_id: dict[str, list[Span]] = defaultdict(list)
        self._by_trace_and_id: dict[tuple[str, str], list[Span]] = defaultdict(list)
        for span in self.spans:
            self._by_id[span.id].append(span)
            self._by_trace_and_id[shorten_trace_id(span.trace), span.id].append(span)
        self.parent: dict[Span, Span] = {}
        for span in self.spans:
            if parent := self._find_parent(span):
                self.parent[span] = parent

    def value(self, meaning: str, *holders: Attributes) -> str | None:
        """Return the value for a meaning, such as "key", from the first of the `holders` that has one."""
        names = self.names.get(meaning)
        return find_value(names, *holders) if names else None

    def message_id(self, *holders: Attributes) -> str | None:
        """Return the id of a message, or else "partition@offset"; None if the `holders` have neither."""
        if id := self.value("message", *holders):
            return id
        offset = find_value(OFFSETS, *holders)
        return f"{self.value('partition', *holders) or 0}@{offset}" if offset and not offset.startswith("-") else None

    def topic(self, *holders: Attributes) -> str | None:
        """Return the topic or queue of a message.

        For RabbitMQ's default exchange, amqplib names the queue only as the routing key, and aio-pika as ",queue".
        """
        if topic := self.value("channel", *holders):
            return topic.strip(",")
        return find_value(ROUTING_KEYS, *holders) if self.names["channel"] else None

    def group(self, span: Span, sent_to: str | None) -> str | None:
        """Return the consumer group of a span whose message was sent to the topic `sent_to`."""
        attributes = span.attributes
        group = self.value("group", attributes)
        if group or not self._groups_by_queue or find_system(span) != "rabbitmq":
            return group
        queue = find_queue(self.value("channel", attributes), find_value(ROUTING_KEYS, attributes), sent_to)
        return queue and "/".join(filter(None, (self.broker(attributes), queue)))

    def broker(self, *holders: Attributes) -> str | None:
        """Return the cluster and the virtual host of a message, as far as the log has several."""
        return "/".join(filter(None, (find_value(names, *holders) for names in self.brokers))) or None

    def locate(self, *holders: Attributes) -> tuple[str | None, ...]:
        """Return what tells apart the messages of a topic that have one id: the broker, the partition and the key."""
        return self.broker(*holders), self.value("partition", *holders), self.value("key", *holders)

    def service(self, span: Span) -> Service:
        """Return the service of a span."""
        return self.process[span].service

    def with_operation(self, operation: str) -> list[Span]:
        """Return the spans that have this operation, in order of their start."""
        return [span for span in self.spans if self.operation[span] == operation]

    def has_failed(self, span: Span) -> bool:
        """Return whether a span's status or one of its attributes reports a failure."""
        status = (self.value("status", span.attributes) or "").lower()
        has_error = span.failed or bool(span.attributes.get("error.type"))
        return has_error or status in FAILURE_WORDS or gives_message_back(span)

    def lookup(self, trace: str, id: str) -> list[Span]:
        """Return the spans with an id; in Zipkin, both sides of a call or message may share one.

        If the trace has none, as when a link lacks the trace id, the span id alone decides.
        """
        return self._by_trace_and_id.get((shorten_trace_id(trace), id)) or self._by_id.get(id, [])[:2]

    def list_targets(self, span: Span) -> list[Span | None]:
        """Return the span to which each link of a span leads; None if it is not in the log."""
        return [next(iter(self.lookup(link.trace, link.id)), None) for link in span.links]

    def local_ancestors(self, span: Span) -> Iterator[Span]:
        """Yield the spans around a span in its process. The send of a message that it consumes is not around it."""
        for _ in range(MAX_ANCESTORS):
            parent = self.parent.get(span)
            if parent is None or self.process[parent] != self.process[span]:
                return
            if self.operation[span] in CONSUMING and self.operation[parent] in PRODUCING:
                return
            yield parent
            span = parent

    def find_request(self, span: Span) -> Span:
        """Return the outermost span around a span in its process, or the span itself."""
        return [span, *self.local_ancestors(span)][-1]

    def _find_parent(self, span: Span) -> Span | None:
        other_side = OTHER_SIDE.get(span.kind)
        if span.is_zipkin:  # a server or consumer may use the id of its client or producer, instead of a parent id
            for other in self.lookup(span.trace, span.id)[:MAX_SHARING_SPANS]:
                if other.kind == other_side:
                    return other
        if not span.parent:
            return None
        candidates = [other for other in self.lookup(span.trace, span.parent)[:MAX_SHARING_SPANS] if other is not span]

        def implausibility(other: Span) -> tuple[bool, bool]:
            # Of two spans with one id, the parent is the remote cause if there is one, else the side in this service.
            return other.kind != other_side, self.service(other).name != self.service(span).name

        return min(candidates, key=implausibility, default=None)


def shorten_trace_id(trace: str) -> str:
    """Return the part of a trace id that all tracers keep: some have only its lower 64 bits, or drop leading zeros."""
    return trace[-16:].lstrip("0")


def merge_duplicates(spans: Iterable[Span]) -> list[Span]:
    """Return each span once: an exporter that retries writes it twice, and Zipkin reports late tags as a fragment."""
    whole: dict[tuple[str, str, str, int], Span] = {}
    fragments = []
    for span in sorted(spans, key=lambda span: span.number):
        if span.is_zipkin and not span.start:
            fragments.append(span)
        else:
            whole.setdefault((span.trace, span.id, span.kind, span.start), span)

    def identify(span: Span) -> tuple[str, str, str]:
        return span.trace, span.id, str(span.attributes.get("service.name"))

    owners = {identify(span): span for span in whole.values()} if fragments else {}
    for fragment in fragments:
        if owner := owners.get(identify(fragment)):
            owner.attributes = {**fragment.attributes, **owner.attributes}
            owner.failed |= fragment.failed
    return list(whole.values())
