"""Turn spans into events, following the OpenTelemetry conventions for messaging (old and new attribute names).

A send span sends at its start. A process span is a handler that runs from its start to its end, and a receive span
delivers at its end unless the message also has a handler. A span whose parent is in another process is a *call*: it
carries causality there and back, but need not be in order. The span files of an audit are read together, because a
consumer's file refers to spans in the producer's.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow as pa

from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..tables import BROKEN, DELIVER, EVENTS, MAX_NAME_LENGTH, OTHER, RECEIVE, SEND, UNHANDLED, UNMATCHED, shorten
from .fields import FAILURE_WORDS, Record, guess_key_field, is_partition, to_string, unknown_field_error
from .json_documents import read_json_values
from .records import Skipped
from .span_formats import CLIENT, CONSUMER, INTERNAL, PARSE_ERRORS, PRODUCER, SERVER, Span, parse_spans

ATTRIBUTES = {
    "process": ("service.name",),
    "namespace": ("service.namespace", "k8s.namespace.name"),
    "instance": (
        "service.instance.id", "k8s.pod.name", "k8s.pod.uid", "host.name", "hostname", "host.id", "container.id",
        "container.name", "faas.instance", "aws.ecs.task.id", "aws.ecs.task.arn", "aws.ecs.container.arn", "ip",
        "process.pid", "client-uuid",
    ),
    "message": ("messaging.message.id", "messaging.message_id"),
    "channel": (
        "messaging.destination.name", "messaging.destination", "messaging.source.name", "message_bus.destination",
        "kafka.topic", "rabbit.queue", "jms.queue", "jms.topic",
    ),
    "partition": (
        "messaging.destination.partition.id", "messaging.kafka.destination.partition",
        "messaging.kafka.source.partition", "messaging.kafka.partition",
    ),
    "group": (
        "messaging.consumer.group.name", "messaging.kafka.consumer.group", "messaging.kafka.consumer_group",
        "messaging.destination.subscription.name", "messaging.rocketmq.client_group",
        "messaging.eventhubs.consumer.group", "messaging.servicebus.destination.subscription_name",
    ),
    "status": ("celery.state",),
    "execution": (),
    "key": (),
    "text": (),
}  # fmt: skip
"""For each meaning that --field may set, the attributes that have it by default."""
OFFSETS = ("messaging.kafka.offset", "messaging.kafka.message.offset")
OPERATIONS = {
    "create": "create",
    **dict.fromkeys(("send", "publish"), "send"),
    **dict.fromkeys(("receive", "poll"), "receive"),
    **dict.fromkeys(("process", "deliver"), "process"),
    **dict.fromkeys(("settle", "ack", "nack", "commit", "complete", "abandon", "modack", "control"), "settle"),
}
MAX_ANCESTORS = 50
NO_SPANS = "no spans, only metrics or logs"


class SpanFile(NamedTuple):
    """The spans of a log, numbered by start time, and its unreadable lines with their causes."""

    spans: list[Span]
    broken: list[tuple[int, int, str]]  # file, line, cause


def read_span_file(path: Path, file: int) -> SpanFile:
    """Read a file of spans. A broken line costs only itself. Raises EnvironmentProblem if nothing can be read."""
    found = SpanFile([], [])
    for line, value in read_json_values(path, skip_broken_lines=True):
        parsed = value if isinstance(value, Skipped) else parse_or_skip(value)
        if isinstance(parsed, Skipped):
            found.broken.append((file, line, parsed.reason or ""))
        else:
            found.spans.extend(parsed)
    if not found.spans:
        where = f":{found.broken[0][1]}: {found.broken[0][2]}" if found.broken else f": {NO_SPANS}"
        raise EnvironmentProblem(f"{path}{where}")
    found.spans.sort(key=lambda span: span.start)
    for number, span in enumerate(found.spans, 1):
        span.file, span.line = file, number
    return found


def parse_or_skip(value: Any) -> list[Span] | Skipped:
    """Return the spans of a JSON value, or why it has none."""
    try:
        return parse_spans(value)
    except PARSE_ERRORS as error:
        cause = f"the field {shorten(str(error))} is missing" if isinstance(error, KeyError) else "a field is malformed"
        return Skipped(f"not spans of OpenTelemetry, Jaeger or Zipkin: {cause}")


def choose_attributes(spans: Sequence[Span], overrides: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the attributes that these spans have for each meaning. Raises UsageError for an unusable --field."""
    names = dict.fromkeys(name for span in spans for part in _attribute_maps(span) for name in part)
    chosen = {meaning: [name for name in usual if name in names] for meaning, usual in ATTRIBUTES.items()}
    if "process" in overrides:
        chosen["namespace"], chosen["instance"], chosen["service"] = [], [], chosen["process"]
    messaging = (span for span in spans if _find_operation(span))
    keys = dict.fromkeys(name for span in messaging for part in _attribute_maps(span) for name in part)
    chosen["key"] = guess_key_field([name for name in keys if isinstance(name, str)])
    for meaning, name in overrides.items():
        if meaning not in ATTRIBUTES:
            raise UsageError(f"--field {meaning}=... is not for spans; they have {', '.join(ATTRIBUTES)}")
        if name and name not in names:
            raise unknown_field_error(meaning, name, map(str, [*keys, *names]))
        chosen[meaning] = [name] if name else []
    return chosen


def _attribute_maps(span: Span) -> list[Mapping[str, Any]]:
    return [span.attributes, *(attributes for _, _, attributes in span.links)]


def _find_operation(span: Span) -> str:
    """Return create, send, receive, process or settle; an empty string for a span that is not about messages."""
    for name in ("messaging.operation.type", "messaging.operation", "messaging.operation.name"):
        if operation := OPERATIONS.get(str(span.attributes.get(name)).lower()):
            is_mislabelled = span.kind == PRODUCER and operation == "receive"  # by Python's confluent-kafka
            return "send" if is_mislabelled else operation
    words = span.name.lower().split() or [""]
    named = OPERATIONS.get(words[0]) or OPERATIONS.get(words[-1]) or ""
    if span.kind == CONSUMER:
        return "receive" if named == "receive" and not span.is_zipkin else "process"
    if span.kind == PRODUCER:
        return "send"
    return named if span.kind == CLIENT and "messaging.system" in span.attributes and named != "create" else ""


def _first_value(names: Iterable[str], *holders: Mapping[str, Any]) -> str | None:
    for holder in holders:
        for name in names:
            if (value := holder.get(name)) is not None and value != "":
                return _clean(to_string(value))
    return None


def _clean(text: str) -> str:
    return text[:MAX_NAME_LENGTH] if text.isascii() else text[:MAX_NAME_LENGTH].encode(errors="replace").decode()


@dataclass(eq=False, slots=True)
class _Message:
    """A message. Consumers refer to the span `context`; `send` is the span that sent it, if the log has one."""

    context: Span
    send: Span | None
    attributes: Mapping[str, Any]
    id: str | None
    topic: str | None
    original: _Message | None = None
    """The message of which this one is a retry."""
    parts: dict[str, _Message] = field(default_factory=dict)
    """The messages by id, if one span without an id sent several."""
    handlers: list[Span] = field(default_factory=list)


class SpanEvents:
    """Converts spans to `EVENTS` rows. `attributes` comes from `choose_attributes`; unused instances are removed."""

    def __init__(self, spans: Iterable[Span], attributes: dict[str, list[str]]) -> None:
        self.names = attributes
        self.spans = sorted(_merge_duplicates(spans), key=lambda span: span.start)
        self.numbers = {span: number for number, span in enumerate(self.spans)}
        times = {time for span in self.spans for time in (span.start, span.end)}
        self.ticks = {time: tick for tick, time in enumerate(sorted(times))}
        self.operation = {span: _find_operation(span) for span in self.spans}
        self.process = self._identify_processes()
        self.by_id: dict[str, list[Span]] = defaultdict(list)
        self.by_trace_and_id: dict[tuple[str, str], list[Span]] = defaultdict(list)
        for span in self.spans:
            self.by_id[span.id].append(span)
            self.by_trace_and_id[span.trace[-16:].lstrip("0"), span.id].append(span)
        self.parent = {span: parent for span in self.spans if (parent := self._find_parent(span))}
        self.messages: dict[Span, _Message] = {}
        self.by_message_id: dict[str, list[_Message]] = defaultdict(list)
        self.consumed: dict[Span, list[tuple[_Message, Record]]] = {}  # with the attributes of the link
        self.retried: set[tuple[Span, _Message]] = set()  # handlers that publish their message again
        self.problems: list[tuple[Span, str, str]] = []
        self.outside: list[Span] = []  # handlers that refer to no message
        self.unhandled: set[Span] = set()
        self.rows: list[tuple[tuple[int, int], Record]] = []
        self._find_messages()
        for span in sorted(self.spans, key=lambda span: self.operation[span] != "receive"):
            if self.operation[span] in ("receive", "process"):
                self._match_consumer(span)
        self._merge_retries()
        self._report_outside_messages()
        self.keys_nearby = self._find_keys_nearby()

    def _value(self, meaning: str, *holders: Mapping[str, Any]) -> str | None:
        return _first_value(self.names.get(meaning, ()), *holders)

    def _identify_processes(self) -> dict[Span, tuple[str | None, str, str | None]]:
        """Return each span's namespace, service and instance. An instance is named by the attributes that differ."""
        identities: dict[Span, tuple[Any, ...]] = {}
        replicas: dict[tuple[str | None, str], dict[tuple[str | None, ...], None]] = defaultdict(dict)
        for span in self.spans:
            own = span.attributes
            service = self._value("process", own) or self._value("service", own) or "unknown_service"
            identity = self._value("namespace", own), service
            values = tuple(_first_value([name], own) for name in self.names["instance"])
            replicas[identity][values], identities[span] = None, (identity, values)
        named: dict[tuple[Any, ...], tuple[str | None, str, str | None]] = {}
        used: set[int] = set()
        for identity, found in replicas.items():
            chosen: list[int] = []
            for i in range(len(self.names["instance"])):
                before, after = ({tuple(v[j] for j in some) for v in found} for some in (chosen, [*chosen, i]))
                chosen += [i] * (len(after) > len(before) and len({v[i] for v in found} - {None}) > 1)
            used.update(chosen)
            named |= {(identity, v): (*identity, "/".join(v[i] or "?" for i in chosen) or None) for v in found}
        self.names["instance"] = [self.names["instance"][i] for i in sorted(used)]
        return {span: named[identity] for span, identity in identities.items()}

    def _lookup(self, trace: str, id: str) -> list[Span]:
        """Return the spans with an id; in Zipkin, both sides of a call or message may share one."""
        return self.by_trace_and_id.get((trace[-16:].lstrip("0"), id)) or self.by_id.get(id, [])[:2]

    def _find_parent(self, span: Span) -> Span | None:
        wanted = {SERVER: CLIENT, CONSUMER: PRODUCER}.get(span.kind)
        if span.is_zipkin and (sharing := [s for s in self._lookup(span.trace, span.id)[:9] if s.kind == wanted]):
            return sharing[0]
        found = [other for other in self._lookup(span.trace, span.parent)[:9] if other is not span]
        found.sort(key=lambda other: (other.kind != wanted, self.process[other][1] != self.process[span][1]))
        return found[0] if found and span.parent else None

    def _local_ancestors(self, span: Span) -> Iterator[Span]:
        """Yield the spans around a span in its process. The send of a message that it consumes is not around it."""
        for _ in range(MAX_ANCESTORS):
            parent = self.parent.get(span)
            if parent is None or self.process[parent] != self.process[span]:
                return
            if self.operation[span] in ("receive", "process") and self.operation[parent] in ("send", "create"):
                return
            yield (span := parent)

    def _message_id(self, *holders: Mapping[str, Any]) -> str | None:
        if (id := self._value("message", *holders)) or not (offset := _first_value(OFFSETS, *holders)):
            return id
        return f"{self._value('partition', *holders) or 0}@{offset}"

    def _add_message(self, context: Span, send: Span | None, link: Mapping[str, Any]) -> _Message:
        attributes = {**(send.attributes if send else {}), **context.attributes, **link}
        id, topic = self._message_id(link, context.attributes), self._value("channel", attributes)
        message = self.messages[context] = _Message(context, send, attributes, id, topic)
        if id:
            self.by_message_id[id].append(message)
        return message

    def _find_messages(self) -> None:
        """Find each message with its send. A create span is sent by the send span that links to it."""
        sends = [span for span in self.spans if self.operation[span] == "send"]
        by_id = {(self.process[s], self._message_id(s.attributes)): s for s in reversed(sends)}
        for span in sorted(sends, key=lambda span: span.failed):
            linked = [(other, link) for trace, id, link in span.links for other in self._lookup(trace, id)[:1]]
            linked += [(self.parent[span], {})] if span in self.parent else []
            created = [(other, link) for other, link in linked if self._is_creation(other, span)]
            for context, link in created:
                if context not in self.messages:
                    self._add_message(context, span, link)
            if len(created) == 1:
                self.messages[span] = self.messages[created[0][0]]
            elif not created and span not in self.messages:
                self._add_message(span, span, {})
        for span in self.spans:
            if self.operation[span] == "create" and span not in self.messages:
                id, parent = self._message_id(span.attributes), self.parent.get(span)
                if id and (send := by_id.get((self.process[span], id))) and send in self.messages:
                    self.messages[span] = self.messages[send]
                else:
                    self._add_message(span, parent if parent and self.operation[parent] == "send" else None, {})

    def _is_creation(self, context: Span, send: Span) -> bool:
        """Return whether `context` only created the message of `send`; old SDKs do not name that operation."""
        is_unnamed = context.kind == PRODUCER and send.kind == CLIENT and self.parent.get(send) is not context
        return self.operation[context] == "create" or (is_unnamed and self.process[context] == self.process[send])

    def _match_consumer(self, span: Span) -> None:
        """Find the messages of a consumer span: by its links, else by its parent, else by its message id."""
        found, missing = [], 0
        for trace, id, link in span.links:
            targets = self._lookup(trace, id)
            if message := self._message_of(span, targets[0] if targets else None, link):
                found.append((message, link))
            else:
                missing += not targets or self.process[targets[0]] != self.process[span]
        if not found and not missing:
            outer = next((one for one in self._local_ancestors(span) if self.consumed.get(one)), None)
            if message := self._message_of(span, self.parent.get(span), {}):
                found = [(message, {})]
            elif outer and len(self.consumed[outer]) == 1 and not self._message_id(span.attributes):
                found = self.consumed[outer]
        if not all(message.send for message, _ in found):
            self.problems.append((span, "unmatched-span", "its message has a create span, but no send span"))
        elif not missing and not found and self._comes_from_outside(span):
            self.outside.append(span)
        elif missing or (not found and self._has_message(span)):
            self.problems.append((span, "unmatched-span", f"no send span was found for `{shorten(span.name)}`"))
        expected = _first_value(["messaging.batch.message_count"], span.attributes) or ""
        if span.dropped_links:
            self.problems.append((span, "dropped-links", f"{span.dropped_links} of its links were dropped"))
        elif found and expected.isdecimal() and int(expected) > len(span.links) > 0:
            self.problems.append((span, "dropped-links", f"{len(span.links)} links for {expected[:20]} messages"))
        self.consumed[span] = [(message, link) for message, link in dict(found).items() if message.send]
        for message, _ in self.consumed[span]:
            message.handlers.append(span)

    def _comes_from_outside(self, span: Span) -> bool:
        """Return whether a handler has no trace of a producer, so that its message may come from outside the log."""
        is_local = not span.parent or any(self._local_ancestors(span))
        return self.operation[span] == "process" and is_local and not self._message_id(span.attributes)

    def _report_outside_messages(self) -> None:
        """Report each handler in `outside` whose message may be an earlier one that its service seems not to handle."""
        self.outside = [span for span in self.outside if not any(map(self.consumed.get, self._local_ancestors(span)))]
        wrappers = {a for span, found in self.consumed.items() if found for a in self._local_ancestors(span)}
        self.outside = [span for span in self.outside if span not in wrappers]
        earliest: dict[tuple[Any, ...], float] = {}
        for span in self.outside:
            service, topic = self.process[span][:2], self._value("channel", span.attributes)
            if (service, topic) not in earliest:
                sent = (m for m in self.messages.values() if m.topic in (topic, None) or not topic)
                open = (m for m in sent if all(self.process[h][:2] != service for h in m.handlers))
                is_affordable = len(earliest) < MAX_ANCESTORS
                earliest[service, topic] = min((m.context.start for m in open), default=inf) if is_affordable else 0
            if earliest[service, topic] <= span.start:
                self.problems.append((span, "unmatched-span", f"no send span was found for `{shorten(span.name)}`"))

    def _find_keys_nearby(self) -> dict[Span, str]:
        """If only the application's own spans have the key, give it to the sends below and the handlers above them."""
        keyed = {span: key for span in self.spans if (key := self._value("key", *_attribute_maps(span)))}
        if not keyed or any(self.operation[span] for span in keyed):
            return {}
        found = {above: key for span, key in keyed.items() for above in self._local_ancestors(span)}
        found = {span: key for span, key in found.items() if len(self.consumed.get(span, ())) == 1}
        for span in (span for span in self.spans if self.operation[span] == "send"):
            if key := next((keyed[above] for above in self._local_ancestors(span) if above in keyed), None):
                found[span] = key
        return found

    def _has_message(self, span: Span) -> bool:
        """Return whether a consumer span certainly took a message; a poll may return empty."""
        parent = self.parent.get(span)
        is_remote = bool(span.parent) and (parent is None or self.process[parent] != self.process[span])
        count = _first_value(["messaging.batch.message_count"], span.attributes)
        is_identified = bool(self._message_id(span.attributes)) or (is_remote and span.kind == CONSUMER)
        return count != "0" and (self.operation[span] == "process" or is_identified)

    def _message_of(self, span: Span, target: Span | None, link: Record) -> _Message | None:
        """Return the message that a consumer means by a reference to `target` (None: it is not in the log)."""
        holders = (link,) if len(span.links) > 1 else (link, span.attributes)
        id, message = self._message_id(*holders), self.messages.get(target) if target else None
        if message is None and id:
            topic = self._value("channel", link, span.attributes)
            named = self.by_message_id.get(id, [])[:MAX_ANCESTORS]
            named = [m for m in named if m.topic == topic] or [m for m in named if not id.isdigit() or not topic]
            for meaning in ("partition", "key"):
                value = self._value(meaning, *holders)
                named = [m for m in named if self._value(meaning, m.attributes) == value] or named
            senders = {self.process[m.context][:2] for m in named} - {self.process[span][:2]}
            if named and len(senders) < 2:
                return min(named, key=lambda m: (self.process[m.context] == self.process[span], m.context.start))
        if message is None and target and self.process[target] != self.process[span]:
            if self.operation[target]:
                return None
            message = self._add_message(target, target, {})  # a producer that passes its context, but has no span
        if message and id and not message.id:
            part = _Message(message.context, message.send, message.attributes, id, message.topic)
            return message.parts.setdefault(id, part)
        return message

    def _merge_retries(self) -> None:
        """Treat a send that repeats an id as the same message, if it comes from that message's sender or handler."""
        for messages in self.by_message_id.values():
            firsts: dict[tuple[Any, ...], _Message] = {}
            sent = [(message, message.send) for message in messages if message.send]
            for message, send in sorted(sent, key=lambda one: (one[1].failed and not one[0].handlers, one[1].start)):
                details = (self._value(meaning, message.attributes) for meaning in ("partition", "key"))
                origin = (self.process[send][:2], message.topic, *details)
                if not self._merge_with_handled(message, send) and firsts.setdefault(origin, message) is not message:
                    message.original = firsts[origin]

    def _merge_with_handled(self, message: _Message, send: Span) -> bool:
        """Merge a message with the one whose handler publishes it again, and return whether there is one."""
        earlier = [other for other in self.by_message_id[message.id or ""][:MAX_ANCESTORS] if other is not message]
        running = [h for m in earlier for h in m.handlers[:MAX_ANCESTORS] if h.start <= send.start <= h.end]
        for handler in [*self._local_ancestors(send), *(h for h in running if self.process[h] == self.process[send])]:
            for handled, _ in self.consumed.get(handler, ()):
                if handled.id != message.id or handled is message or (handled.original or handled) is message:
                    continue
                services = {self.process[other][:2] for other in message.handlers}
                is_retry_topic = self._has_failed(handler) or "retry" in (message.topic or "").lower()
                comes_back = self.process[send][:2] in services
                is_same_topic = message.topic == handled.topic and (comes_back or not services)
                if is_same_topic or (is_retry_topic and comes_back):
                    message.original = handled.original or handled
                    self.retried.add((handler, message.original))
                    return True
        return False

    def _has_failed(self, span: Span) -> bool:
        status = (self._value("status", span.attributes) or "").lower()
        return span.failed or bool(span.attributes.get("error.type")) or status in FAILURE_WORDS

    def _add_row(self, span: Span, time: int, kind: int, order: int = 1, **columns: Any) -> Record:
        """Add an event. At one instant, events with a smaller `order` come first."""
        namespace, process, instance = self.process[span]
        is_send = kind == SEND and not columns.get("call")
        request = [span, *self._local_ancestors(span)][-1]
        if self.operation[request] in ("send", "create"):  # no span shows the thread, and it need not wait for a send
            start = settled = time
        else:
            start, settled = request.start, max(time, min(span.end, request.end)) if is_send else time
        row = {
            "request": self.numbers[request], "tick": self.ticks[time], "request_start": self.ticks[start],
            "settled": self.ticks[settled],
            "process": process, "namespace": namespace, "instance": instance, "kind": kind, "time": time / 1e9,
            "service": self._value("service", span.attributes) or process, "file": span.file, "line": span.line,
            "text": self._value("text", span.attributes) or _clean(span.name), "trace": _clean(span.trace) or None,
            "execution": self._value("execution", span.attributes), **columns,
        }  # fmt: skip
        self.rows.append(((time, order), row))
        return row

    def _add_messages(self) -> None:
        """Add the sends and deliveries. The messages of one span form a batch, which has no order."""
        numbers: dict[_Message, Record] = {}
        batches = dict(self.numbers)
        repeated = self._find_repeated_sends()
        for whole in dict.fromkeys(message for message in self.messages.values() if message not in repeated):
            parts = list(whole.parts.values())
            for message in parts if len(parts) > 1 and not whole.handlers else [whole, *parts * (len(parts) > 1)]:
                if message.send and not message.original and (message.handlers or not message.send.failed):
                    numbers[message] = self._add_send(message, message.send, len(numbers), batches[message.send])
            if len(parts) == 1 and whole.send:
                numbers[parts[0]] = numbers.get(whole) or self._add_send(whole, whole.send, len(numbers), -1)
        attempts = list(self._find_attempts())
        handled = {(self.process[span], message) for span, message, _ in attempts if self.operation[span] == "process"}
        handled_topics = {(process, message.topic) for process, message in handled}
        handled_by_service = {(process[:2], message) for process, message in handled}
        first_sends = self._find_first_sends()
        arrived, handlers = set(), self._find_zipkin_handlers()
        batches |= self._group_imprecise_times([(s, handlers.get(s, s)) for s, _, _ in attempts], batches)
        for span, message, link in attempts:
            if message not in numbers and message.send:
                numbers[message] = self._add_send(message, message.send, len(numbers), batches[message.send])
            send, copy = numbers[message], (self.process[span], message)
            holders = (link,) if len(self.consumed[span]) > 1 and len(span.links) > 1 else (link, span.attributes)
            send["key"] = send["key"] or self._key(message, *holders) or self._key(message, span.attributes)
            send["key"] = send["key"] or self.keys_nearby.get(span)
            send["channel"] = send["channel"] or self._value("channel", link, span.attributes)
            send["execution"] = send["execution"] or self._value("execution", *holders)
            columns = {"message": send["message"], "group": self._value("group", span.attributes)}
            columns |= {"batch": batches[span], "execution": send["execution"]}
            if len(self.consumed[span]) == 1:
                columns["key"] = self._key(message, link, span.attributes) or self.keys_nearby.get(span)
            else:
                columns["key"] = self._key(message, link)
            order = 3 if message.send and message.send.start == span.start else 0  # not before its own send
            if self.operation[span] == "process":
                run = handlers.get(span, span)
                end = run.start if run is span and span.is_zipkin and not self._is_converted(span) else run.end
                failed = self._has_failed(span) or run.failed or (span, message) in self.retried
                self._add_row(span, run.start, DELIVER, order, end=end / 1e9, failed=failed, **columns)
            elif (copy[0], message.topic) not in handled_topics:
                sent = first_sends.get(span, span.end)
                is_callback = len(self.consumed[span]) == 1 and message.context.start < sent < span.end
                self._add_row(span, sent if is_callback else span.end, DELIVER, order, **columns)
            elif (copy[0][:2], message) not in handled_by_service:
                self.unhandled.add(span)
            elif copy in handled and copy not in arrived and span.end <= message.handlers[-1].start:
                arrived.add(copy)
                self._add_row(span, span.end, RECEIVE, -1, **columns)

    def _find_first_sends(self) -> dict[Span, int]:
        """Return the time of the first send inside each receive span."""
        first: dict[Span, int] = {}
        for span in self.spans:
            if self.operation[span] == "send":
                for ancestor in self._local_ancestors(span):
                    if self.operation[ancestor] == "receive":
                        first.setdefault(ancestor, span.start)
        return first

    def _find_repeated_sends(self) -> set[_Message]:
        """Return the unhandled twins of handled messages, where a framework and its client both trace one send."""
        repeated: set[_Message] = set()
        for span, inner in self.messages.items():
            parent = self.parent.get(span)
            if not parent or self.process[parent] != self.process[span] or not parent.start <= span.start <= parent.end:
                continue
            if (outer := self.messages.get(parent)) and self.operation[span] == self.operation[parent] == "send":
                is_handled = [bool(message.handlers or message.parts) for message in (outer, inner)]
                is_same = all(len({*pair} - {None}) < 2 for pair in ((outer.topic, inner.topic), (outer.id, inner.id)))
                if is_same and is_handled[0] != is_handled[1]:
                    repeated.add(inner if is_handled[0] else outer)
        return repeated

    def _is_converted(self, span: Span) -> bool:
        """Return whether a Zipkin span comes from OpenTelemetry. In Zipkin's own, a consumer span is no handler."""
        return any(str(name).startswith(("messaging.", "otel.")) for name in span.attributes)

    def _key(self, message: _Message, *holders: Mapping[str, Any]) -> str | None:
        key = self._value("key", *holders)
        return f"{message.topic}/{key}" if key and message.topic and is_partition(self.names["key"][0]) else key

    def _add_send(self, message: _Message, span: Span, number: int, batch: int) -> Record:
        label = message.id or message.context.id[-8:]
        name = f"{message.topic or ('' if message.id else message.context.name)} {label}".strip()
        return self._add_row(
            span, span.start, SEND, message=f"message {number}", name=_clean(name), channel=message.topic,
            key=self._key(message, message.attributes) or self.keys_nearby.get(span),
            execution=self._value("execution", message.attributes), batch=None if batch < 0 else batch,
        )  # fmt: skip

    def _find_attempts(self) -> Iterator[tuple[Span, _Message, Record]]:
        """Yield each consumer span with each of its messages. Of nested handlers of a message, the innermost counts."""
        outer: set[tuple[Span, _Message]] = set()
        for span, messages in self.consumed.items():
            if self.operation[span] == "process" and messages:
                for ancestor in self._local_ancestors(span):
                    if self.operation[ancestor] == "process":
                        outer.update((ancestor, message) for message, _ in messages)
                        span.failed |= ancestor.failed and len(self.consumed[ancestor]) == 1
        for span, messages in self.consumed.items():
            yield from ((span, m.original or m, link) for m, link in messages if (span, m) not in outer)

    def _find_zipkin_handlers(self) -> dict[Span, Span]:
        """Return the handler of each of Zipkin's own consumer spans: its only local child."""
        children: dict[Span, list[Span]] = defaultdict(list)
        for span, parent in self.parent.items():
            if span.is_zipkin and span.kind == INTERNAL and self.process[span] == self.process[parent]:
                children[parent].append(span)
        consumers = (span for span in children if span.kind == CONSUMER and not self._is_converted(span))
        return {span: children[span][0] for span in consumers if len(children[span]) == 1}

    def _group_imprecise_times(self, runs: list[tuple[Span, Span]], batches: dict[Span, int]) -> dict[Span, int]:
        """Return batches for consumer spans (each with its handler) that start too closely to be ordered.

        Some tracers anchor their clock anew for each trace. That shows in spans that start before their local parents.
        """
        error: dict[Any, int] = defaultdict(int)
        for span, parent in self.parent.items():
            if self.process[span] == self.process[parent] and 0 < parent.start - span.start < 10**6:
                error[self.process[span]] = max(error[self.process[span]], parent.start - span.start)
        latest: dict[Any, tuple[int, int]] = {}
        grouped = {}
        for span, run in sorted(runs, key=lambda pair: pair[1].start):
            if (process := self.process[span]) in error and self.operation[span] == "process":
                if process not in latest or run.start - latest[process][0] > error[process]:
                    latest[process] = run.start, batches[span]
                grouped[span] = latest[process][1]
        return grouped

    def _add_calls(self) -> None:
        """Add a request for each span with a parent in another process, and a reply if the caller waited for it."""
        for number, (span, parent) in enumerate(self.parent.items()):
            is_message = self.consumed.get(span) and (parent in self.messages or self.operation[parent])
            if self.process[span] == self.process[parent] or is_message:
                continue
            edges = [("request", parent, parent.start, span, span.start)]
            is_call = parent.kind == CLIENT and not self.operation[parent] and parent.end > parent.start
            if is_call and (span.failed or not parent.failed):  # else the caller gave up waiting
                if span.end - span.start <= parent.end - parent.start:
                    edges.append(("reply to", span, span.end, parent, parent.end))
                elif parent.start <= span.start <= parent.end:  # the server went on after its answer
                    edges.append(("reply to", span, parent.end, parent, parent.end))
            for word, source, sent, target, arrived in edges:
                columns: Record = {"message": f"{word} {number}", "call": True}
                self._add_row(source, sent, SEND, 2, name=_clean(f"{word} `{span.name}` {span.id[-4:]}"), **columns)
                self._add_row(target, arrived, DELIVER, 0, **columns)

    def build_table(self, default: str, broken: Iterable[tuple[int, int, str]] = ()) -> pa.Table:
        """Return the events in order of time. `default` names the execution; `broken` lists unreadable lines."""
        self._add_messages()
        if not self.names["execution"]:
            self._add_calls()
            outside, shown = set(self.outside), {(row["file"], row["line"]) for _, row in self.rows}
            for span in self.spans:
                if (span.file, span.line) not in shown:
                    word = UNMATCHED if span in outside else UNHANDLED if span in self.unhandled else None
                    self._add_row(span, span.start, OTHER, word=word)
        rows = [row for _, row in sorted(self.rows, key=lambda one: one[0])]
        problems = [(span.file, span.line, code, text) for span, code, text in self.problems]
        for file, line, code, text in [*problems, *((file, line, None, text) for file, line, text in broken)]:
            rows.append({"kind": BROKEN, "file": file, "line": line, "word": code, "text": _clean(text)})
        for sequence, row in enumerate(rows):
            row["sequence"], row["execution"] = sequence, row.get("execution") or default
        return pa.Table.from_pylist(rows, EVENTS)


def _merge_duplicates(spans: Iterable[Span]) -> list[Span]:
    """Return each span once: an exporter that retries writes it twice, and Zipkin reports late tags as a fragment."""
    whole: dict[tuple[Any, ...], Span] = {}
    fragments = []
    for span in spans:
        if span.start or not span.is_zipkin:
            whole.setdefault((span.trace, span.id, span.kind, span.start), span)
        else:
            fragments.append(span)
    by_id = {(s.trace, s.id, str(s.attributes.get("service.name"))): s for s in whole.values()} if fragments else {}
    for fragment in fragments:
        if found := by_id.get((fragment.trace, fragment.id, str(fragment.attributes.get("service.name")))):
            found.attributes = {**fragment.attributes, **found.attributes}
            found.failed |= fragment.failed
    return list(whole.values())
