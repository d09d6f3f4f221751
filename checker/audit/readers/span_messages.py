"""Find the messages in a set of spans: which span sent each, which spans consumed it, and which sends are retries.

A producer has a send span, and sometimes a create span for each message of a batch. Tracers tie a consumer span to
these in different ways, so it is matched by the first of:

- its links;
- its parent, if that is such a span;
- its message id, or else the single message of the consumer span around it.

A consumer span that has a message but no match becomes a `SpanProblem`, since it might hide a violation.

`span_relations` must list every pair of spans that a rule here may relate.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from ..tables import shorten
from .span_conventions import Attributes, find_batch_size, gives_message_back
from .span_formats import CLIENT, CONSUMER, PRODUCER, Span
from .span_graph import SpanGraph

# These limits keep the time linear in the size of a file that repeats one id.
MAX_MESSAGES_PER_ID = 50
MAX_HANDLERS_PER_MESSAGE = 50


@dataclass(eq=False, slots=True)
class Message:
    """A message. Consumers refer to the span `context`; `send` is the span that sent it, if the log has one."""

    context: Span
    send: Span | None
    attributes: Attributes  # those of the send span, the context and the link between them
    id: str | None
    topic: str | None
    original: Message | None = None  # the message of which this one is a retry
    parts: dict[str, Message] = field(default_factory=dict)
    """The messages by the ids that consumers give, if the send span has no id. It may have sent several."""
    handlers: list[Span] = field(default_factory=list)
    """The spans that consume it: first the receive spans, then the process spans, each in order of their start."""


Consumed = dict[Message, Attributes]
"""The messages of a consumer span, each with the attributes of the link to it."""


class Attempt(NamedTuple):
    """A consumer span with one of its messages. `copy` is what the span refers to: `message`, or a retry of it."""

    span: Span
    message: Message
    copy: Message
    link: Attributes


class SpanProblem(NamedTuple):
    """A consumer span that makes the audit incomplete, with a code of `PROBLEM_CODES` and an explanation."""

    span: Span
    code: str
    text: str


class MessageMatcher:
    """The messages of some spans, matched with their consumers."""

    def __init__(self, graph: SpanGraph) -> None:
        self.graph = graph  # has each span's `parent`, `process` and `operation`: create, send, receive, process, ...
        self.messages: dict[Span, Message] = {}  # by each span to which a consumer may refer
        self.consumed: dict[Span, Consumed] = {}  # by consumer span
        self.retried: set[tuple[Span, Message]] = set()  # handlers that publish their message again
        self.outside: list[Span] = []  # handlers without any trace of a producer
        self.problems: list[SpanProblem] = []
        self._by_message_id: dict[str, list[Message]] = defaultdict(list)
        self._find_sent_messages()
        self._find_unlinked_creations()
        # Receive spans come first, because a process span may take its message from the receive span around it.
        for span in [*graph.with_operation("receive"), *graph.with_operation("process")]:
            self._match_consumer(span)
        self._merge_retries()
        self._narrow_outside_handlers()

    def list_messages(self) -> list[Message]:
        """Return each message once, without the twins that arise when a framework and its client trace one send."""
        twins = set(self._find_twins())
        return [message for message in dict.fromkeys(self.messages.values()) if message not in twins]

    def find_attempts(self) -> Iterator[Attempt]:
        """Yield each consumer span with each of its messages. Of nested handlers of a message, the innermost counts.

        It is marked as failed if an outer handler of only that message has failed.
        """
        graph = self.graph
        outer: set[tuple[Span, Message]] = set()
        for span, messages in self.consumed.items():
            if graph.operation[span] == "process" and messages:
                for ancestor in graph.local_ancestors(span):
                    if graph.operation[ancestor] == "process":
                        outer.update((ancestor, message) for message in messages)
                        span.failed |= ancestor.failed and len(self.consumed[ancestor]) == 1
        for span, messages in self.consumed.items():
            for message, link in messages.items():
                if (span, message) not in outer:
                    yield Attempt(span, message.original or message, message, link)

    def find_given_back(self) -> set[tuple[Span, Message]]:
        """Return each consumer span with each of its messages that a settle span gives back to the broker.

        A settle span with links means the latest attempts at these messages, and any other the consumer around it.
        """
        graph, given_back = self.graph, set()
        for span in (span for span in graph.spans if graph.operation[span] == "settle" and gives_message_back(span)):
            around = next(filter(self.consumed.get, graph.local_ancestors(span)), None)
            linked = [self.messages[target] for target in graph.list_targets(span) if target in self.messages]
            if span.links:
                messages = [one for whole in linked for one in (whole, *whole.parts.values())]
            else:
                messages = list(self.consumed[around]) if around else []
            id = graph.message_id(span.attributes)
            for message in (message for message in messages if _may_be_equal(id, message.id)):
                own = (one for one in message.handlers if graph.process[one] == graph.process[span])
                earlier = [one for one in own if one.start <= span.start]
                if around and around in earlier:
                    given_back.add((around, message))
                elif earlier:
                    given_back.add((earlier[-1], message))
        return given_back

    # The producers' side

    def _add_message(self, context: Span, send: Span | None, link: Attributes) -> Message:
        attributes = {**(send.attributes if send else {}), **context.attributes, **link}
        id, topic = self.graph.message_id(link, context.attributes), self.graph.topic(attributes)
        message = self.messages[context] = Message(context, send, attributes, id, topic)
        if id:
            self._by_message_id[id].append(message)
        return message

    def _find_sent_messages(self) -> None:
        """Find the messages of each send span: those of the create spans to which it refers, or else one of its own."""
        # Failed sends come last, so that a message that is sent again belongs to the send that succeeded.
        for send in sorted(self.graph.with_operation("send"), key=lambda span: span.failed):
            creations = self._find_creations(send)
            for context, link in creations:
                if context not in self.messages:
                    self._add_message(context, send, link)
            if len(creations) == 1:  # then a consumer may refer to either span
                [(context, _)] = creations
                self.messages[send] = self.messages[context]
            elif not creations and send not in self.messages:
                self._add_message(send, send, {})

    def _find_creations(self, send: Span) -> list[tuple[Span, Attributes]]:
        """Return the create spans among the links and the parent of a send span, each with its link's attributes."""
        graph = self.graph
        links = zip(graph.list_targets(send), send.links, strict=True)
        related: list[tuple[Span, Attributes]] = [(target, link.attributes) for target, link in links if target]
        if send in graph.parent:
            related.append((graph.parent[send], {}))
        return [(span, link) for span, link in related if self._is_creation(span, send)]

    def _is_creation(self, span: Span, send: Span) -> bool:
        """Return whether `span` only created a message of `send`.

        SDKs from before the operation "create" give each message of a batch a producer span, and link to those from a
        client span for the call to the broker.
        """
        graph = self.graph
        is_unnamed = span.kind == PRODUCER and send.kind == CLIENT and graph.parent.get(send) is not span
        return graph.operation[span] == "create" or (is_unnamed and graph.process[span] == graph.process[send])

    def _find_unlinked_creations(self) -> None:
        """Give each create span to which no send refers the send with its message id, or else the send around it."""
        graph = self.graph
        first_sends: dict[tuple[object, str | None], Span] = {}
        for send in graph.with_operation("send"):
            first_sends.setdefault((graph.process[send], graph.message_id(send.attributes)), send)
        for span in graph.with_operation("create"):
            if span in self.messages:
                continue
            id, parent = graph.message_id(span.attributes), graph.parent.get(span)
            same_id = first_sends.get((graph.process[span], id)) if id else None
            if same_id is not None and same_id in self.messages:
                self.messages[span] = self.messages[same_id]
            else:
                self._add_message(span, parent if parent and graph.operation[parent] == "send" else None, {})

    def _find_twins(self) -> Iterator[Message]:
        """Yield the unhandled one of each two nested send spans that agree in topic and id, if the other is handled."""
        graph = self.graph
        for span, inner in self.messages.items():
            parent = graph.parent.get(span)
            if parent is None or not graph.operation[span] == graph.operation[parent] == "send":
                continue
            if (outer := self.messages.get(parent)) is None:
                continue
            is_nested = graph.process[parent] == graph.process[span] and parent.start <= span.start <= parent.end
            may_be_one = _may_be_equal(outer.topic, inner.topic) and _may_be_equal(outer.id, inner.id)
            if is_nested and may_be_one and _is_consumed(outer) != _is_consumed(inner):
                yield inner if _is_consumed(outer) else outer

    # The consumers' side

    def _match_consumer(self, span: Span) -> None:
        """Find the messages of a consumer span: by its links, else by its parent, else by its message id."""
        messages, has_lost_link = self._follow_links(span)
        if not messages and not has_lost_link:
            messages = self._follow_parent(span)
        self._report_missing_sends(span, messages, has_lost_link)
        self._report_dropped_links(span, messages)
        self.consumed[span] = {message: link for message, link in messages.items() if message.send}
        for message in self.consumed[span]:
            message.handlers.append(span)

    def _follow_links(self, span: Span) -> tuple[Consumed, bool]:
        """The current conventions: a link to each message. Also return whether a link leads to no known message.

        A link within the process, such as one to the poll that fetched the message, is not expected to lead to one.
        """
        messages: Consumed = {}
        has_lost_link = False
        for target, link in zip(self.graph.list_targets(span), span.links, strict=True):
            if message := self._resolve(span, target, link.attributes):
                messages[message] = link.attributes
            elif target is None or self.graph.process[target] != self.graph.process[span]:
                has_lost_link = True
        return messages, has_lost_link

    def _follow_parent(self, span: Span) -> Consumed:
        """The old conventions and Zipkin: the parent is the send, or a consumer span that has just one message."""
        if message := self._resolve(span, self.graph.parent.get(span), {}):
            return {message: {}}
        if self.graph.message_id(span.attributes):  # it names a message that the log lacks
            return {}
        around = next(filter(None, map(self.consumed.get, self.graph.local_ancestors(span))), {})
        return around if len(around) == 1 else {}

    def _resolve(self, span: Span, target: Span | None, link: Attributes) -> Message | None:
        """Return the message that the consumer `span` means by a reference to `target` (None: it is not in the log).

        `link` has the attributes of the reference. `holders` are the attribute maps to search for an id, in order.
        """
        holders = (link,) if len(span.links) > 1 else (link, span.attributes)  # a batch has no id of its own
        id = self.graph.message_id(*holders)
        message = self.messages.get(target) if target else None
        if message is None and id and (named := self._find_by_id(span, id, link, holders)):
            return named
        if message is None and target:
            message = self._adopt_untraced_send(span, target)
        if message and id and not message.id:  # as when the broker assigns ids, or one span sends a batch
            part = Message(message.context, message.send, message.attributes, id, message.topic)
            return message.parts.setdefault(id, part)
        return message

    def _find_by_id(self, span: Span, id: str, link: Attributes, holders: tuple[Attributes, ...]) -> Message | None:
        """Without a propagated context: the message with the consumer's id; None if several services sent one."""
        graph = self.graph
        topic = graph.topic(link, span.attributes)
        with_id = self._by_message_id.get(id, [])[:MAX_MESSAGES_PER_ID]
        candidates = [message for message in with_id if message.topic == topic]
        # The two ends may name a topic differently, as exchange and queue. But a bare number counts within its topic.
        if not candidates and not (counts_within_topic(id) and topic):
            candidates = with_id
        for part, value in enumerate(graph.locate(*holders) if candidates[1:] else ()):
            candidates = [one for one in candidates if graph.locate(one.attributes)[part] == value] or candidates
        senders = {graph.service(message.context) for message in candidates} - {graph.service(span)}
        if len(senders) > 1:
            return None

        def own_and_later_last(message: Message) -> tuple[bool, int]:  # those are forwards or retries of the first
            return graph.process[message.context] == graph.process[span], message.context.start

        return min(candidates, key=own_and_later_last, default=None)

    def _adopt_untraced_send(self, span: Span, target: Span) -> Message | None:
        """A producer that passes its context on, but has no send span: its current span stands for the send."""
        if self.graph.process[target] == self.graph.process[span] or self.graph.operation[target]:
            return None
        return self._add_message(target, target, {})

    def _report_missing_sends(self, span: Span, messages: Consumed, has_lost_link: bool) -> None:
        """Record a problem if a consumer span took a message whose send is not in the log, or note it as `outside`."""
        if not all(message.send for message in messages):
            self.problems.append(SpanProblem(span, "unmatched-span", "its message has a create span, but no send span"))
        elif not (messages or has_lost_link) and self._comes_from_outside(span):
            self.outside.append(span)
        elif has_lost_link or (not messages and self._has_message(span)):
            self.problems.append(SpanProblem(span, "unmatched-span", describe_unmatched(span)))

    def _report_dropped_links(self, span: Span, messages: Consumed) -> None:
        size = find_batch_size(span)
        if span.dropped_links:
            self.problems.append(SpanProblem(span, "dropped-links", f"{span.dropped_links} of its links were dropped"))
        elif messages and size.isdecimal() and int(size) > len(span.links) > 0:
            text = f"{len(span.links)} links for {size[:20]} messages"
            self.problems.append(SpanProblem(span, "dropped-links", text))

    def _comes_from_outside(self, span: Span) -> bool:
        """Return whether a handler has no trace of a producer, so that its message may come from outside the log."""
        graph = self.graph
        is_local = not span.parent or any(graph.local_ancestors(span))
        return graph.operation[span] == "process" and is_local and not graph.message_id(span.attributes)

    def _has_message(self, span: Span) -> bool:
        """Return whether a consumer span certainly took a message; a poll may return empty."""
        graph, parent = self.graph, self.graph.parent.get(span)
        is_remote = bool(span.parent) and (parent is None or graph.process[parent] != graph.process[span])
        is_identified = bool(graph.message_id(span.attributes)) or (is_remote and span.kind == CONSUMER)
        return find_batch_size(span) != "0" and (graph.operation[span] == "process" or is_identified)

    def _narrow_outside_handlers(self) -> None:
        """Keep only those handlers in `outside` that have a message of their own."""
        graph = self.graph
        # A span inside or around a matched consumer span is part of that handler, and has no message of its own.
        matched = (span for span, messages in self.consumed.items() if messages)
        around = {outer for span in matched for outer in graph.local_ancestors(span)}
        independent = []
        for handler in self.outside:
            if handler in around:
                continue
            is_inside = any(self.consumed.get(outer) for outer in graph.local_ancestors(handler))
            if not is_inside:
                independent.append(handler)
        self.outside = independent

    # Retries

    def _merge_retries(self) -> None:
        """Treat a send that repeats an id as the same message, if it comes from that message's sender or handler."""
        graph = self.graph
        for same_id in self._by_message_id.values():
            sends = {message: message.send for message in same_id if message.send}
            # The first send is the original, but one that failed and reached nobody does not fix the message's order.
            order = {message: (send.failed and not message.handlers, send.start) for message, send in sends.items()}
            originals: dict[tuple[object, ...], Message] = {}
            for message in sorted(sends, key=order.__getitem__):
                if self._merge_with_handled(message, sends[message]):
                    continue
                place = graph.locate(message.attributes)
                original = originals.setdefault((graph.service(sends[message]), message.topic, *place), message)
                if original is not message:
                    message.original = original

    def _merge_with_handled(self, message: Message, send: Span) -> bool:
        """Merge a message with the one whose handler publishes it again, and return whether there is one."""
        for handler in self._find_spans_around(message, send):
            for handled in self.consumed.get(handler, ()):
                original = handled.original or handled
                is_earlier_copy = handled.id == message.id and message not in (handled, original)
                if is_earlier_copy and self._is_retry(message, send, handled, handler):
                    message.original = original
                    self.retried.add((handler, original))
                    return True
        return False

    def _find_spans_around(self, message: Message, send: Span) -> Iterator[Span]:
        """Yield the ancestors of a send. A retry may start a new trace, so also yield the id's running handlers."""
        graph = self.graph
        yield from graph.local_ancestors(send)
        for other in self._by_message_id[message.id or ""][:MAX_MESSAGES_PER_ID]:
            if other is not message:
                for handler in other.handlers[:MAX_HANDLERS_PER_MESSAGE]:
                    if handler.start <= send.start <= handler.end and graph.process[handler] == graph.process[send]:
                        yield handler

    def _is_retry(self, message: Message, send: Span, handled: Message, handler: Span) -> bool:
        """Return whether a handler sends its message's id again in order to retry it, and not to forward it."""
        consumers = {self.graph.service(span) for span in message.handlers}
        comes_back = self.graph.service(send) in consumers
        if message.topic == handled.topic and (comes_back or not consumers):
            return True
        return comes_back and (self.graph.has_failed(handler) or "retry" in (message.topic or "").lower())


def describe_unmatched(span: Span) -> str:
    """Return the text of the problem that a consumer span has no send."""
    return f"no send span was found for `{shorten(span.name)}`"


def counts_within_topic(id: str) -> bool:
    """Return whether a message id is a bare number or "partition@offset", which other topics have too."""
    return id.replace("@", "", 1).isdigit()


def _may_be_equal(first: str | None, second: str | None) -> bool:
    return first is None or second is None or first == second


def _is_consumed(message: Message) -> bool:
    return bool(message.handlers or message.parts)
