"""Decide what a consumer's span covers: the application's work on a message, or only the fetching of it.

OpenTelemetry's conventions call the first `process` and the second `receive`, but the instrumentations differ from
that. `find_extent` has a rule for each official one, taken from its source code, and chosen by the library's name in
the span's `scope`. Spans of other origins, and those of exporters that drop the scope, are decided by their kind, their
parent and their children. Times are in nanoseconds.
"""

from collections.abc import Callable, Sequence
from enum import IntEnum, auto
from typing import NamedTuple

from .span_conventions import OPERATION_ATTRIBUTES, PEERS, find_system
from .span_formats import CLIENT, CONSUMER, Span

MILLISECOND = 10**6
POLL_PREFIX = "poll "
"""How the name of KafkaJS's span for a batch begins."""


class Extent(IntEnum):
    """What the time between the start and the end of a consumer span is."""

    HANDLER = auto()
    """The application works on the message."""
    POLL = auto()
    """The client waits for the message, and hands it over at the end."""
    HANDOVER = auto()
    """The application gets the message at the start, and works on it until some time before it takes the next one."""
    BATCH_MEMBER = auto()
    """The application gets the message at the start, with others whose spans all run as long as the whole batch."""
    HANDLER_OR_BUFFER = auto()
    """A handler, or a callback that only puts the message into a buffer, from which the application takes it later."""
    UNTIL_ACK = auto()
    """A handler, and then the time until its message is acknowledged, perhaps together with later ones."""
    UNKNOWN = auto()
    """A handler or a poll."""


class Consumption(NamedTuple):
    """A consumer span in its surroundings."""

    span: Span
    operation: str
    """Either receive or process."""
    sends: Sequence[Span]
    """The send spans of its messages."""
    parent: Span | None
    inside: Sequence[Span]
    """The spans below it in its process."""


def _follow_label(consumer: Consumption) -> Extent:
    """Trust the conventions: `process` is a handler, and `receive` a poll."""
    return Extent.HANDLER if consumer.operation == "process" else Extent.POLL


def _follow_children(consumer: Consumption) -> Extent:
    """A span is a handler, unless all spans below it start after its end. Then it only hands the message over."""
    ends_before_its_work = bool(consumer.inside) and all(span.start >= consumer.span.end for span in consumer.inside)
    return Extent.HANDOVER if ends_before_its_work else Extent.HANDLER


def _pika(consumer: Consumption) -> Extent:
    """`receive` surrounds the callback of basic_consume. The generator `consume` ends it at once, and names no peer."""
    return _follow_children(consumer) if any(map(consumer.span.attributes.get, PEERS)) else Extent.HANDOVER


def _aio_pika(consumer: Consumption) -> Extent:
    """`receive` surrounds the callback of Queue.consume. Callbacks run concurrently, up to the prefetch count.

    Queue.iterator has a callback of its own that fills a buffer. Its span differs only in being short and empty.
    """
    may_be_iterator = not consumer.inside and consumer.span.end - consumer.span.start < MILLISECOND
    return Extent.HANDLER_OR_BUFFER if may_be_iterator else Extent.HANDLER


def _kafkajs(consumer: Consumption) -> Extent:
    """`process` surrounds eachMessage. For eachBatch, each message has one below `poll`, and all of them overlap."""
    parent = consumer.parent
    is_in_batch = parent is not None and parent.scope == consumer.span.scope and parent.kind == CLIENT
    return Extent.BATCH_MEMBER if is_in_batch else _follow_label(consumer)


RULES: dict[str, Extent | Callable[[Consumption], Extent]] = {
    "opentelemetry.instrumentation.pika": _pika,
    "opentelemetry.instrumentation.pika.pika_instrumentor": _pika,
    "opentelemetry.instrumentation.aio_pika": _aio_pika,
    # In these two, `receive` starts once the iterator has a record, and ends before the application sees it.
    "opentelemetry.instrumentation.kafka": Extent.HANDOVER,
    "opentelemetry.instrumentation.aiokafka": Extent.HANDOVER,
    # `process` links to the sends, and lasts until the next poll. Its parent `recv` has no message.
    "opentelemetry.instrumentation.confluent_kafka": _follow_label,
    # `run/TASK` surrounds the task. A retry sends the task's id again, and `celery.state` marks the failed run.
    "opentelemetry.instrumentation.celery": Extent.HANDLER,
    # `process` lasts from the callback's start to the ack; a nack or reject sets the error status.
    "@opentelemetry/instrumentation-amqplib": Extent.UNTIL_ACK,
    "@opentelemetry/instrumentation-kafkajs": _kafkajs,
}
"""For each instrumentation scope, the extent of its consumer spans, or the rule that finds it."""
JAVA_AGENT_SCOPE = "io.opentelemetry."
"""The Java agent follows the labels. It creates a receive span after the poll, and dates its start back."""


def find_extent(consumer: Consumption) -> Extent:
    """Return what a consumer span covers."""
    if rule := RULES.get(consumer.span.scope):
        return rule if isinstance(rule, Extent) else rule(consumer)
    if consumer.operation == "process":
        is_polled = consumer.parent is not None and consumer.parent.name.startswith(POLL_PREFIX)
        is_like_kafkajs = is_polled and _is_rounded(consumer.span)
        return Extent.BATCH_MEMBER if is_like_kafkajs else Extent.HANDLER
    return Extent.POLL if consumer.span.scope.startswith(JAVA_AGENT_SCOPE) else _infer_extent(consumer)


def _is_rounded(span: Span) -> bool:
    """Return whether a span has the times of the JavaScript SDK: a start in whole milliseconds, an exact duration."""
    return span.start % MILLISECOND == 0 and span.end % MILLISECOND != 0


def _infer_extent(consumer: Consumption) -> Extent:
    """Decide a receive span of unknown origin."""
    span = consumer.span
    if any(send.start > span.start for send in consumer.sends):  # a handler cannot start before its message exists
        return Extent.POLL
    # A poll may contain the client's own call to the broker, but nothing else.
    if any(other.kind != CLIENT and other.start < span.end for other in consumer.inside):
        return Extent.HANDLER
    if span.kind != CONSUMER:
        return Extent.POLL
    if consumer.parent not in consumer.sends:
        return Extent.UNKNOWN
    # The parent's id came with the message, so the span started after the message had arrived.
    is_like_kafka_python = find_system(span) == "kafka" and not consumer.inside
    has_operation = any(map(span.attributes.get, OPERATION_ATTRIBUTES))
    return Extent.HANDOVER if is_like_kafka_python and not has_operation else _follow_children(consumer)


def hides_rejections(span: Span) -> bool:
    """Return whether a receive span does not show a nack, as in pika and aio-pika.

    RabbitMQ delivers a message again only if it was not acknowledged, so there a second attempt shows a failed first.
    """
    return find_system(span) == "rabbitmq"


def find_certain_end(span: Span) -> int:
    """Return the end of a handler, early enough that a handler which starts before it certainly overlaps it."""
    return max(span.start, span.end - MILLISECOND) if _is_rounded(span) else span.end
