"""The definitions of Gambhire and Kshemkalyani (HiPC 2000), computed from causal pasts, independently of the model.

The claims in `gk` compare the algorithm with these. In that paper, an event declares the earlier event on which it
depends, and *false causality* (`->w`) is happens-before without dependence. EC is the causal past of an event, and MC
a prefix of it that has all its dependencies. The vectors ECV and MCV count the events of each process in the two.

Example: process 1 sends twice. Then ECV is {1: 2}. MCV is {1: 2} if the second send depends on the first, else {}.

A `Past` has the process's own `events`, and the messages `sent` in it, each with the past of its own send.
"""

from collections.abc import Mapping
from functools import lru_cache
from typing import NamedTuple

from precede.checker.core.causal_past import LocalEvent, Past, Sent
from precede.models.gk_vectors import Matrix, size
from precede.models.rst import incremented, maximum

Event = tuple[int, int]
"""(process, number); numbers count the events of a process from 1."""
Vector = Mapping[int, int]
"""A number of events for each process; a missing process counts as 0."""
Counts = tuple[tuple[int, ...], ...]
"""A matrix whose cell [j-1][l-1] counts messages from j to l."""


class Clocks(NamedTuple):
    """The vectors ECV and MCV of one event."""

    ECV: Vector
    MCV: Vector


class KnownEvent(NamedTuple):
    """An event of the causal past, with the events on which it depends."""

    event: LocalEvent
    clocks: Clocks
    depends_on: frozenset[Event]


class FalseCausality(NamedTuple):
    """The numbers of event pairs in which the second happens after the first without depending on it (`->w`)."""

    MC: int
    """Inside MC x MC."""
    EC: int
    """Inside EC x EC."""


def send_event(sent: Sent) -> Event:
    """Return the event that sent a message."""
    return sent.message.sender, len(sent.past.events) + 1


def past_after_send(sent: Sent) -> Past:
    """Return the causal past of the sender just after the send."""
    return sent.past.after_send(sent.message, sent.depends_on, sent.earlier)


@lru_cache(maxsize=100_000)
def semantic_past(process: int, past: Past, number: int) -> frozenset[Event]:
    """Return the events on which event `number` of `process` depends, also via messages (Definition 1, GK-10a)."""
    if number == 0:
        return frozenset()
    event, before = past.events[number - 1], frozenset[Event]()
    if event.depends_on:  # the number of an earlier event of this process; 0 for none
        before = semantic_past(process, past, event.depends_on) | {(process, event.depends_on)}
    if event.kind == "delivery" and event.sent:
        sender, send_number = send_event(event.sent)
        before |= semantic_past(sender, past_after_send(event.sent), send_number) | {(sender, send_number)}
    return before


@lru_cache(maxsize=100_000)
def event_clocks(process: int, past: Past, definition: int = 5) -> tuple[Clocks, ...]:
    """Return the vectors of the initial event and of each later event of `process`; MCV by Definition 4 or 5.

    A delivery takes the maximum with the vectors of its send. Any other event moves MCV up to ECV if it depends on an
    event beyond MCV. Definition 4 looks at all its dependencies, and Definition 5 only at those of its own process.
    """
    clocks = [Clocks({}, {})]
    for number, event in enumerate(past.events, 1):
        ECV, MCV = {**clocks[-1].ECV, process: number}, clocks[-1].MCV
        if event.kind == "delivery" and event.sent:
            at_send = last_clocks(event.sent.message.sender, past_after_send(event.sent), definition)
            ECV, MCV = vector_max(ECV, at_send.ECV), vector_max(MCV, at_send.MCV)
        else:
            dependencies = semantic_past(process, past, number)
            tested = ((owner, position) for owner, position in dependencies if definition == 4 or owner == process)
            if not all(is_in_prefix(each, MCV) for each in tested):
                MCV = ECV
        clocks.append(Clocks(ECV, MCV))
    return tuple(clocks)


def last_clocks(process: int, past: Past, definition: int = 5) -> Clocks:
    """Return the vectors of the last event of `process` in `past`."""
    return event_clocks(process, past, definition)[-1]


def is_in_prefix(event: Event, prefix: Vector) -> bool:
    """Return whether `event` is among the first prefix[q] events of its process q."""
    process, number = event
    return number <= prefix.get(process, 0)


def has_sends_of_its_deliveries(prefix: Vector, events: Mapping[Event, KnownEvent]) -> bool:
    """Return whether every message that is delivered inside `prefix` is also sent inside it."""
    inside = (known.event for event, known in events.items() if is_in_prefix(event, prefix))
    deliveries = (local for local in inside if local.kind == "delivery")
    return all(is_in_prefix(send_event(delivery.sent), prefix) for delivery in deliveries if delivery.sent)


def vector_max(left: Vector, right: Vector) -> dict[int, int]:
    """Return the componentwise maximum."""
    return {q: max(left.get(q, 0), right.get(q, 0)) for q in left.keys() | right.keys()}


def vector_leq(left: Vector, right: Vector) -> bool:
    """Return whether `left` <= `right` in every component."""
    return all(number <= right.get(q, 0) for q, number in left.items())


def known_pasts(process: int, past: Past) -> dict[int, Past]:
    """Return, for each process, its own causal past at the last of its events that `past` contains."""
    # The last known event of another process is its newest known send, which overwrites the older ones below.
    in_order = sorted(past.sent, key=lambda sent: sent.message.number)
    return {sent.message.sender: past_after_send(sent) for sent in in_order} | {process: past}


def known_pasts_before_last(process: int, past: Past) -> dict[int, Past]:
    """Like `known_pasts`, but without the last event of `process`, which must not be a delivery."""
    return {**known_pasts(process, past), process: past._replace(events=past.events[:-1])}


def known_events(process: int, past: Past) -> dict[Event, KnownEvent]:
    """Return EC: the events in the causal past of the last event, including itself."""
    return {
        (q, number): KnownEvent(event, event_clocks(q, of_q)[number], semantic_past(q, of_q, number))
        for q, of_q in known_pasts(process, past).items()
        for number, event in enumerate(of_q.events, 1)
    }


def measure_false_causality(process: int, past: Past) -> FalseCausality:
    """Measure false causality (reading GK-20a) at the last event e of `past`: the pairs of `->w` in MC(e) x MC(e),
    which a message of e enforces, and in EC(e) x EC(e), which ordinary causal order enforces."""
    events, (ECV, MCV) = known_events(process, past), last_clocks(process, past)
    return FalseCausality(count_weak_pairs(MCV, events), count_weak_pairs(ECV, events))


def count_weak_pairs(prefix: Vector, events: Mapping[Event, KnownEvent]) -> int:
    """Count the pairs of events that are causally ordered but independent, among the first prefix[q] of each q."""
    pairs = 0
    for event, (_, clocks, depends_on) in events.items():
        if is_in_prefix(event, prefix):
            # ECV counts the event itself, which does not happen before itself.
            happened_before = sum(min(count, prefix.get(p, 0)) for p, count in clocks.ECV.items()) - 1
            dependencies = [earlier for earlier in depends_on if is_in_prefix(earlier, prefix)]
            pairs += happened_before - len(dependencies)
    return pairs


def count_sent_within(known: Mapping[int, Past], prefix: Vector, n: int) -> Counts:
    """Return the matrix of the messages that each of the `n` processes j has sent in its first prefix[j] events."""
    rows = []
    for j in range(1, n + 1):
        events = known[j].events[: prefix.get(j, 0)] if j in known else ()
        copies = [to for event in events if event.kind == "send" and event.sent for to in event.sent.message.dests]
        rows.append(tuple(copies.count(to) for to in range(1, n + 1)))
    return tuple(rows)


@lru_cache(maxsize=100_000)
def RST_matrix(process: int, past: Past, n: int) -> Counts:
    """Return the matrix SENT that Raynal, Schiper and Toueg (RST) have after the same events (steps s2, d4, d5)."""
    SENT: Counts = ((0,) * n,) * n
    for event in past.events:
        if event.kind == "send" and event.sent:
            SENT = incremented(SENT, process, event.sent.message.dests)
        elif event.sent:
            sender, _, dests = event.sent.message
            SENT = maximum(SENT, incremented(RST_matrix(sender, event.sent.past, n), sender, dests))
    return SENT


def as_counts(matrix: Matrix) -> Counts:
    """Convert a model's matrix to counts; under reading GK-2c its cells hold message ids instead."""
    return tuple(tuple(map(size, row)) for row in matrix)


def matrix_sum(left: Matrix, right: Matrix) -> Counts:
    """Return the sum of two matrices, as counts."""
    row_pairs = zip(as_counts(left), as_counts(right), strict=True)
    return tuple(tuple(map(sum, zip(*rows, strict=True))) for rows in row_pairs)


def matrix_difference(left: Counts, right: Counts) -> Counts:
    """Return `left` - `right`, cell by cell."""
    return tuple(tuple(a - b for a, b in zip(*rows, strict=True)) for rows in zip(left, right, strict=True))


def matrix_leq(left: Counts, right: Counts) -> bool:
    """Return whether `left` <= `right` in every cell."""
    return all(a <= b for rows in zip(left, right, strict=True) for a, b in zip(*rows, strict=True))
