"""The OpenTelemetry conventions for messaging, old and new: which attributes mean what, and what a span does.

A span's *operation* is one of: create a message, send it, receive it, process it, or settle (acknowledge) it.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from ..tables import MAX_NAME_LENGTH
from .fields import to_string
from .span_formats import CLIENT, CONSUMER, PRODUCER, Span

Attributes = Mapping[str, Any]

NO_RESOURCE = "precede.no_resource"
"""An attribute that marks the spans of a table which lacks the column ResourceAttributes."""
FORMER_NAMES = {
    "azure.eventhubs.message.enqueued_time": ("messaging.eventhubs.message.enqueued_time",),
    "azure.servicebus.disposition_status": ("messaging.servicebus.disposition_status",),
    "azure.servicebus.message.delivery_count": ("messaging.servicebus.message.delivery_count",),
    "azure.servicebus.message.enqueued_time": ("messaging.servicebus.message.enqueued_time",),
    "gcp.pubsub.message.ack_deadline": ("messaging.gcp_pubsub.message.ack_deadline",),
    "gcp.pubsub.message.ack_id": ("messaging.gcp_pubsub.message.ack_id",),
    "gcp.pubsub.message.delivery_attempt": ("messaging.gcp_pubsub.message.delivery_attempt",),
    "gcp.pubsub.message.ordering_key": ("messaging.gcp_pubsub.message.ordering_key",),
    "kafka.cluster.id": ("messaging.kafka.cluster.id",),
    "kafka.message.key": ("messaging.kafka.message.key", "messaging.kafka.message_key"),
    "kafka.message.tombstone": ("messaging.kafka.message.tombstone",),
    "kafka.offset": ("messaging.kafka.offset", "messaging.kafka.message.offset"),
    "messaging.consumer.group.name": (
        "messaging.kafka.consumer.group", "messaging.kafka.consumer_group", "messaging.rocketmq.client_group",
        "messaging.eventhubs.consumer.group",
    ),
    "messaging.destination.name": ("messaging.destination", "messaging.source.name"),
    "messaging.destination.partition.id": (
        "messaging.kafka.destination.partition", "messaging.kafka.source.partition", "messaging.kafka.partition",
    ),
    "messaging.destination.subscription.name": ("messaging.servicebus.destination.subscription_name",),
    "messaging.message.id": ("messaging.message_id",),
    "messaging.operation.type": ("messaging.operation",),
    "messaging.system.name": ("messaging.system",),
    "rabbitmq.destination.routing_key": (
        "messaging.rabbitmq.destination.routing_key", "messaging.rabbitmq.routing_key",
    ),
    "rabbitmq.message.delivery_tag": ("messaging.rabbitmq.message.delivery_tag",),
    "rocketmq.consumption_model": ("messaging.rocketmq.consumption_model",),
    "rocketmq.message.delay_time_level": ("messaging.rocketmq.message.delay_time_level",),
    "rocketmq.message.delivery_timestamp": ("messaging.rocketmq.message.delivery_timestamp",),
    "rocketmq.message.group": ("messaging.rocketmq.message.group",),
    "rocketmq.message.keys": ("messaging.rocketmq.message.keys",),
    "rocketmq.message.tag": ("messaging.rocketmq.message.tag",),
    "rocketmq.message.type": ("messaging.rocketmq.message.type",),
    "rocketmq.namespace": ("messaging.rocketmq.namespace",),
}  # fmt: skip
"""The attributes that the conventions have renamed. One log may have several of the names, and --key may give any."""


def list_spellings(*names: str) -> tuple[str, ...]:
    """Return these names of attributes, each followed by the other names that its attribute has or had."""
    renamed = [(current, *former) for current, former in FORMER_NAMES.items()]
    groups = ((name, *next((group for group in renamed if name in group), ())) for name in names)
    return tuple(dict.fromkeys(spelling for group in groups for spelling in group))


ATTRIBUTES = {
    "process": ("service.name",),
    "namespace": ("service.namespace", "k8s.namespace.name"),
    "instance": (
        "service.instance.id", "k8s.pod.name", "k8s.pod.uid", "host.name", "hostname", "host.id", "container.id",
        "container.name", "faas.instance", "aws.ecs.task.id", "aws.ecs.task.arn", "aws.ecs.container.arn", "ip",
        "process.pid", "client-uuid",
    ),
    "message": list_spellings("messaging.message.id"),
    "channel": list_spellings(
        "messaging.destination.name", "message_bus.destination", "kafka.topic", "rabbit.queue", "jms.queue",
        "jms.topic",
    ),
    "partition": list_spellings("messaging.destination.partition.id"),
    "group": list_spellings("messaging.consumer.group.name", "messaging.destination.subscription.name"),
    "status": ("celery.state",),
    "execution": (),
    "key": (),
    "sequence": (),
    "text": (),
}  # fmt: skip
"""For each meaning that --field may set, the attributes that have it by default."""
ROUTING_KEYS = list_spellings("rabbitmq.destination.routing_key")
BATCH_SIZE = "messaging.batch.message_count"
PEERS = ("net.peer.name", "server.address")
OFFSETS = list_spellings("kafka.offset")
"""Kafka has no message ids, but an offset names a message within its partition. A negative one is unknown."""
BROKER_PARTS = tuple(map(list_spellings, ("kafka.cluster.id", "rabbitmq.cluster.name", "rabbitmq.vhost.name")))
"""The attributes that tell apart the topics or queues of one name, each with all its names."""
BROKERS = tuple(name for names in BROKER_PARTS for name in names)
DISPOSITIONS = list_spellings("azure.servicebus.disposition_status")
SYSTEMS = list_spellings("messaging.system.name")
OPERATION_NAME = "messaging.operation.name"
OPERATIONS = {
    "create": "create",
    **dict.fromkeys(("send", "publish"), "send"),
    **dict.fromkeys(("receive", "poll", "recv"), "receive"),
    **dict.fromkeys(("process", "deliver"), "process"),
    **dict.fromkeys(("settle", "ack", "nack", "commit", "complete", "abandon", "modack", "control"), "settle"),
}
"""The operation for each word that SDKs use for it."""
OPERATION_ATTRIBUTES = list_spellings("messaging.operation.type", OPERATION_NAME)
PRODUCING, CONSUMING = ("send", "create"), ("receive", "process")


def list_attribute_maps(span: Span) -> list[Attributes]:
    """Return the attributes of a span, and those of each of its links."""
    return [span.attributes, *(link.attributes for link in span.links)]


def find_operation(span: Span) -> str:
    """Return create, send, receive, process or settle; an empty string for a span that is not about messages."""
    for name in OPERATION_ATTRIBUTES:
        if operation := OPERATIONS.get(str(span.attributes.get(name)).lower()):
            is_mislabelled = span.kind == PRODUCER and operation == "receive"  # by Python's confluent-kafka
            return "send" if is_mislabelled else operation
    # Without the attribute, the name tells: "orders publish" in the old conventions, "publish orders" in the new.
    words = span.name.lower().split() or [""]
    named = OPERATIONS.get(words[0]) or OPERATIONS.get(words[-1]) or ""
    if span.kind == CONSUMER:
        return "receive" if named == "receive" and not span.is_zipkin else "process"
    if span.kind == PRODUCER:
        return "send"
    is_broker_call = span.kind == CLIENT and any(name in span.attributes for name in SYSTEMS)
    return named if is_broker_call and named != "create" else ""


def find_system(span: Span) -> str | None:
    """Return the messaging system of a span, such as "kafka"."""
    return find_value(SYSTEMS, span.attributes)


def gives_message_back(span: Span) -> bool:
    """Return whether a span tells the broker that its message was not handled."""
    if disposition := find_value(DISPOSITIONS, span.attributes):
        return not disposition.lower().startswith("complete")
    return span.attributes.get(OPERATION_NAME) in ("abandon", "nack", "reject")


def find_queue(destination: str | None, routing_key: str | None, sent_to: str | None) -> str | None:
    """Return the queue in the `destination` of a RabbitMQ consumer, "exchange:routing key:queue"; None if it has none.

    Empty parts are left out, and so is a queue that equals the routing key. The producer's destination, `sent_to`, has
    no queue. Older libraries name only the exchange, which may have colons of its own.
    """
    if not destination:
        return None
    if sent_to and destination.startswith(f"{sent_to}:") and sent_to.endswith(routing_key or ""):
        return destination.removeprefix(f"{sent_to}:")
    if not routing_key:
        return None
    _, _, queue = destination.partition(f":{routing_key}:")
    return queue or (routing_key if destination.endswith(f":{routing_key}") else None)


def is_native_zipkin(span: Span) -> bool:
    """Return whether a span comes from a tracer of Zipkin's own, and was not converted from OpenTelemetry."""
    return span.is_zipkin and not any(str(name).startswith(("messaging.", "otel.")) for name in span.attributes)


def find_batch_size(span: Span) -> str:
    """Return the number of messages that a span says it has, as it spells it; an empty string if it does not say."""
    return find_value([BATCH_SIZE], span.attributes) or ""


def find_value(names: Iterable[str], *holders: Attributes) -> str | None:
    """Return the first value of one of the attributes `names`, in the first of the `holders` that has one."""
    for holder in holders:
        for name in names:
            if (value := holder.get(name)) is not None and value != "":
                return clean_text(to_string(value))
    return None


def clean_text(text: str) -> str:
    """Return a text of bounded length that Arrow can store. JSON may hold lone surrogates, which UTF-8 cannot."""
    return text[:MAX_NAME_LENGTH] if text.isascii() else text[:MAX_NAME_LENGTH].encode(errors="replace").decode()
