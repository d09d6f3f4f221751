"""Infer the messages of a log without message ids from its vector clocks or event texts, and detect faulty clocks.

If the clock of p goes from {p: 1} to {p: 2, q: 5}, then p received a message from event 5 of q, the *source* of that
receipt. If several entries grow, an event that another of them already knew is no source. A *host* is a process.

Clocks cannot show the following, which the audit reports rather than guesses: a message that brought nothing new (this
includes every overtaken message, so clocks alone never show a violation of causal order); which of several sends since
the last tick was received; and anything before the start of the log or in missing events.

`infer_execution` is the entry point. It reads `EVENTS`, the table of parsed log lines (see `tables`). An event's *news*
are the clock entries of other hosts that grew since the previous event of its host.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches
from itertools import pairwise
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from ..execution import Execution
from ..readers.clock_parser import parse_clock
from ..readers.fields import parse_process_list
from ..readers.sentences import parse_sentence_line
from ..readers.vocabulary import Vocabulary
from ..tables import DELIVER, OTHER, SEND, shorten
from .message_ids import replace_column

TICK_WEIGHT, LEADER_WEIGHT, NAME_WEIGHT = 4.0, 2.0, 0.1
"""The weights of the signs that a host owns a clock entry. Each outweighs those after it together."""


def infer_entry_owners(clocks: Mapping[str, Sequence[list[int]]], width: int) -> list[str]:
    """Return the host that owns each entry of array clocks such as [1, 0, 2], given each host's clocks in order.

    A host's own entry grows at each of its events, and no other host has a larger value there. Names break ties.
    """
    from scipy.optimize import linear_sum_assignment

    hosts = sorted(clocks, key=_natural_order)[: 2 * width]  # the limit keeps the assignment problem small
    # Each array below has a row for each host, and a column for each entry.
    largest = np.array([np.max(clocks[host], axis=0) for host in hosts])
    is_leader = largest == largest.max(axis=0)
    score = np.where(is_leader, LEADER_WEIGHT, 0.0) + NAME_WEIGHT * np.eye(len(hosts), width)
    steps = [np.diff(np.array(clocks[host]), axis=0, prepend=0) for host in hosts]
    always_grows = np.array([(step > 0).all(axis=0) for step in steps])
    if always_grows.any(axis=1).all():  # the clocks of causal broadcast do not tick at a delivery
        share_of_unit_steps = np.array([(step == 1).mean(axis=0) for step in steps])
        score += np.where(always_grows, TICK_WEIGHT * (1 + share_of_unit_steps), 0.0)
    names = [f"entry {i + 1}" for i in range(width)]
    for host, entry in zip(*linear_sum_assignment(score, maximize=True), strict=True):
        names[entry] = hosts[host]
    return names


def _natural_order(name: str) -> str:
    """Return a key by which P2 sorts before P10."""
    return re.sub(r"\d+", lambda digits: digits[0].zfill(20), name)


def event_texts(table: pa.Table) -> list[str]:
    """Return the verb of each `EVENTS` row, or its text if it has no verb."""
    return [word or text or "" for word, text in zip(table["word"].to_pylist(), table["text"].to_pylist(), strict=True)]


def add_ids_from_texts(table: pa.Table, words: Vocabulary, receiving: Sequence[int]) -> pa.Table | None:
    """Return the `EVENTS` table with message ids taken from texts such as "send m1 to b" and "deliver m1".

    Return None unless every id is sent exactly once, every receipt has a send, and all rows in `receiving` (those whose
    clocks learn something new) are receipts.
    """
    records = [parse_sentence_line(text.partition(": ")[0], words) or {} for text in event_texts(table)]
    kinds = [words.kind(record.get("kind", "")) or OTHER for record in records]
    ids = [record["message"] if kind else None for record, kind in zip(records, kinds, strict=True)]
    sent = [id for id, kind in zip(ids, kinds, strict=True) if kind == SEND]
    are_ids_valid = sent and len(set(sent)) == len(sent) and set(ids) <= {*sent, None}
    if not are_ids_valid or any(kinds[row] in (OTHER, SEND) for row in receiving):
        return None
    hosts = set(table["process"].to_pylist())
    named = (parse_process_list(record.get("destinations")) for record in records)
    dests = [names if hosts.issuperset(names or ()) else None for names in named]
    for name, values in (("kind", kinds), ("message", ids), ("destinations", dests)):
        table = replace_column(table, name, pa.array(values, table[name].type))
    return table


class LogProblem(NamedTuple):
    """A defect in one line of a log. `code` is a key of `problem_codes.PROBLEM_CODES`."""

    file: int
    line: int
    code: str
    text: str


class ClockEvent(NamedTuple):
    """An event with a vector clock. `own` is its host's own clock entry, and `row` its row in the table."""

    host: str
    own: int
    clock: dict[str, int]
    file: int
    line: int
    row: int


@dataclass
class Inference:
    """The state of an inference: the log's usable events, the sources of receipts, problems, and ambiguities."""

    hosts: dict[str, list[ClockEvent]] = field(default_factory=dict)
    """The events of each host, sorted by the host's own clock entry."""
    by_own: dict[tuple[str, int], ClockEvent] = field(default_factory=dict)
    """The first event for each host and value of its own clock entry."""
    sources: dict[int, list[ClockEvent]] = field(default_factory=dict)
    """For the row of each receiving event, the events that it received from."""
    without_news: list[ClockEvent] = field(default_factory=list)
    """The events whose clocks learn nothing new, at hosts that have already heard from others."""
    problems: list[LogProblem] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)
    """How often the clocks left messages unclear, by cause. The keys appear in the JSON field `not_told`."""

    def report(self, event: ClockEvent, code: str, text: str) -> None:
        """Record a problem in the line of `event`."""
        self.problems.append(LogProblem(event.file, event.line, code, text))


def infer_execution(table: pa.Table, words: Vocabulary) -> tuple[Execution | None, list[LogProblem], Counter[str]]:
    """Infer an execution from `EVENTS` rows with clocks; return it with the problems and counts of ambiguities.

    The execution is None if no event has a usable clock.
    """
    inference = Inference()
    _collect_events(table, inference)
    for events in inference.hosts.values():
        _infer_host_receipts(events, inference)
    _report_possibly_overtaken(table, words, inference)
    return _build_execution(table, inference) if inference.hosts else None, inference.problems, inference.counts


def _parse_clocks(table: pa.Table) -> list[dict[str, int] | str]:
    """Return each row's clock as a map from host to count, or an error message if it has no usable clock."""
    absent = "an event without a clock among events with clocks"
    clocks = [absent if text is None else parse_clock(text) for text in table["clock"].to_pylist()]
    # A clock is a map, or an array without names. The commonest form wins; a map counts as width 0.
    widths = Counter(len(clock) if isinstance(clock, list) else 0 for clock in clocks if not isinstance(clock, str))
    width = max(widths, key=widths.__getitem__, default=0)
    arrays: dict[str, list[list[int]]] = {}
    for host, clock in zip(table["process"].to_pylist(), clocks, strict=True):
        if isinstance(clock, list) and len(clock) == width > 0:
            arrays.setdefault(host, []).append(clock)
    names = infer_entry_owners(arrays, width) if arrays else []

    def name_entries(clock: list[int]) -> dict[str, int] | str:
        if len(clock) != width:
            return "the clock has another form or length than the others"
        return dict(zip(names, clock, strict=True))

    return [name_entries(clock) if isinstance(clock, list) else clock for clock in clocks]


def _spelling_hint(name: str, others: Iterable[str], inference: Inference) -> str:
    """Suggest a similar name from `others`, but only for the first 100 problems of a log."""
    spelt = {shorten(other).lower(): shorten(other) for other in others} if len(inference.problems) < 100 else {}
    similar = get_close_matches(shorten(name).lower(), spelt, 1, 0.7)
    return f"; is it a misspelling of {spelt[similar[0]]}?" if similar else ""


def _report_possibly_overtaken(table: pa.Table, words: Vocabulary, inference: Inference) -> None:
    """Report receipts whose clocks learn nothing, if other receipts with the same verb do learn something."""
    texts = event_texts(table)
    verbs = Counter(words.find_verb(texts[row]) for row in inference.sources)
    receipts = {verb for verb in verbs if verb and words.kind(verb) != SEND}
    if not receipts:
        return
    for event in inference.without_news:
        if words.find_verb(texts[event.row]) in receipts:
            text = f"`{shorten(texts[event.row])}` brings {shorten(event.host)} nothing new: was it overtaken?"
            inference.report(event, "nothing-new", text)


def _collect_events(table: pa.Table, inference: Inference) -> None:
    """Fill `inference.hosts` and `inference.by_own`, and report the rows without a usable clock."""
    hosts = inference.hosts
    columns = (table[name].to_pylist() for name in ("process", "file", "line"))
    for row, (clock, host, file, line) in enumerate(zip(_parse_clocks(table), *columns, strict=True)):
        if isinstance(clock, str):
            inference.problems.append(LogProblem(file, line, "bad-clock", clock))
        elif host not in clock:
            text = f"the clock has no entry for its own process {shorten(host)}{_spelling_hint(host, clock, inference)}"
            inference.problems.append(LogProblem(file, line, "no-own-component", text))
        else:
            hosts.setdefault(host, []).append(ClockEvent(host, clock[host], clock, file, line, row))
    for events in hosts.values():
        if any(b.own < a.own for a, b in pairwise(events)):
            inference.counts["out of order in the log"] += 1
            events.sort(key=lambda event: event.own)
        inference.by_own |= {(event.host, event.own): event for event in reversed(events)}


def _infer_host_receipts(events: list[ClockEvent], inference: Inference) -> None:
    """Find the sources of each event of one host, from the clock entries that grew since its previous event."""
    before: ClockEvent | None = None
    for event in events:
        known = before.clock if before else {}
        _check_clock_step(event, before, inference)
        news = {
            other_host: count
            for other_host, count in event.clock.items()
            if other_host != event.host and count > known.get(other_host, 0)
        }
        if news and before is None and event.own > 2:  # the logger GoVector starts an appended run at 2
            inference.counts["known before the log begins"] += len(news)
        elif news:
            if before and event.own > before.own + 1:
                inference.counts["perhaps received in events that the log lacks"] += 1
            if sources := _find_sources(event, news, inference):
                inference.sources[event.row] = sources
                if len(sources) > 1:
                    inference.counts["several messages received in one event"] += 1
        elif before is not None:
            inference.counts["events that took nothing over"] += 1
            has_heard_from_others = sum(known.values()) > before.own  # else nothing can have overtaken a message
            if has_heard_from_others:
                inference.without_news.append(event)
        before = event


def _check_clock_step(event: ClockEvent, before: ClockEvent | None, inference: Inference) -> None:
    """Count or report what is odd about the step from the previous event of a host, `before`, to `event`."""
    if before is None:
        if event.own > 1:
            inference.counts["first events missing"] += 1
        return
    step, host = event.own - before.own, shorten(event.host)
    if step == 0:
        inference.counts["clocks that do not tick"] += 1
        if event.clock == before.clock:
            inference.counts["equal clocks"] += 1
    elif step > 1:
        text = f"the log lacks {step - 1:,} events of {host} before this one, its {event.own:,}th"
        inference.report(event, "gap", text)
    if lost := [other_host for other_host, count in before.clock.items() if event.clock.get(other_host, 0) < count]:
        knew = f"{host} knew event {before.clock[lost[0]]:,} of {shorten(lost[0])} in line {before.line:,}"
        inference.report(event, "clock-decreases", f"{knew} and now {event.clock.get(lost[0], 0):,}")


def _find_sources(event: ClockEvent, news: dict[str, int], inference: Inference) -> list[ClockEvent]:
    """Return the events that `event` received from: the newly known events that no other of them already knew.

    `news` maps each host q whose entry grew to its new value k, which names event k of q.
    """
    hosts, events = inference.hosts, {q: inference.by_own.get((q, k)) for q, k in news.items()}
    known = {q: source.clock for q, source in events.items() if source is not None}

    def is_relayed(q: str, r: str) -> bool:
        """Return whether the news of host q came with that of host r, and not the other way round."""
        return r != q and known[r].get(q, 0) >= news[q] and known.get(q, {}).get(r, 0) < news[r]

    direct = []
    for q, k in news.items():
        if any(is_relayed(q, r) for r in known):
            continue
        if (source := events[q]) is not None:
            direct.append(source)
        elif q not in hosts:
            inference.counts["received from processes that have no events in the log"] += 1
            text = f"the clock has heard of {shorten(q)}, which has no events here{_spelling_hint(q, hosts, inference)}"
            inference.report(event, "unknown-process", text)
        elif k > (last := hosts[q][-1].own):
            text = f"the clock knows event {k:,} of {shorten(q)}, whose last one in the log is {last:,}"
            inference.report(event, "ahead-of-owner", text)
        else:
            inference.counts["received from events that the log lacks"] += 1
    for source in direct:
        _check_dominates_source(event, source, inference)
    return direct


def _check_dominates_source(event: ClockEvent, source: ClockEvent, inference: Inference) -> None:
    """Report a receipt whose clock is smaller, in some entry, than the clock of its source."""
    unknown = next((host for host, count in source.clock.items() if event.clock.get(host, 0) < count), None)
    if unknown is None:
        return
    text = f"the clock knows event {source.own:,} of {shorten(source.host)} (line {source.line:,})"
    if unknown == event.host:
        text += f", which knows event {source.clock[unknown]:,} of {shorten(unknown)}, after this one"
    else:
        text += f" but not event {source.clock[unknown]:,} of {shorten(unknown)}, which that one knew"
    inference.report(event, "clocks-disagree", text)


def _build_execution(table: pa.Table, inference: Inference) -> Execution:
    """Build the execution. Each log event becomes its deliveries and then its send, or else one local event."""
    hosts = inference.hosts
    # Every source becomes the send of one message, to the hosts that received from it. Both maps are by its row.
    receivers: dict[int, list[str]] = {}
    sent: dict[int, ClockEvent] = {}
    for events in hosts.values():
        for event in events:
            for source in inference.sources.get(event.row, ()):
                receivers.setdefault(source.row, []).append(event.host)
                sent[source.row] = source
    for row, names in receivers.items():
        if len(set(names)) > 1:
            inference.counts["one event sent to several"] += 1
        if len(set(names)) < len(names):
            inference.counts["received twice by one process from one event"] += 1
        receivers[row] = sorted(set(names))
    numbers = {name: i for i, name in enumerate(sorted(hosts))}
    ids = {row: i for i, row in enumerate(sorted(receivers))}
    split_events: list[tuple[int, int, int, int]] = []  # row, process, kind, message
    delivered: set[tuple[int, int]] = set()
    for event in _in_host_order(hosts):
        row, parts = event.row, []
        for source in inference.sources.get(row, ()):
            if (source.row, numbers[event.host]) not in delivered:
                delivered.add((source.row, numbers[event.host]))
                parts.append((DELIVER, ids[source.row]))
        parts += [(SEND, ids[row])] if row in ids else []
        split_events += [(row, numbers[event.host], kind, message) for kind, message in parts or [(OTHER, -1)]]
    return _pack_execution(
        table, split_events, numbers, [f"{e.host}:{e.own}" for _, e in sorted(sent.items())], receivers
    )


def _in_host_order(hosts: dict[str, list[ClockEvent]]) -> Iterable[ClockEvent]:
    """Yield the events in log order, but reorder each host's own events by its clock."""
    next_of = {host: iter(events) for host, events in hosts.items()}
    for _, host in sorted((event.row, host) for host, events in hosts.items() for event in events):
        yield next(next_of[host])


def _pack_execution(
    table: pa.Table, events: list[tuple[int, int, int, int]], numbers: dict[str, int], names: list[str],
    receivers: dict[int, list[str]],
) -> Execution:  # fmt: skip
    """Convert (row, process, kind, message) events to arrays.

    `numbers` has the number of each host, `names` the name of each message, and `receivers` the destinations of each
    sending row.
    """
    rows, process, kind, message = (np.array(column) for column in zip(*events, strict=True))
    dests = [[numbers[name] for name in receivers[row]] if k == SEND else [] for row, _, k, _ in events]
    starts = np.zeros(len(events) + 1, np.int64)
    np.cumsum([len(d) for d in dests], out=starts[1:])
    return Execution(
        name="",
        processes=pa.array(list(numbers)),
        messages=pa.array(names, pa.string()),
        process=process.astype(np.int32),
        kind=kind.astype(np.int8),
        message=message.astype(np.int32),
        dest_start=starts,
        dest=np.array([d for part in dests for d in part], np.int32),
        known=(kind == SEND).astype(np.uint8),
        time=table["time"].to_numpy()[rows],
        file=table["file"].to_numpy()[rows],
        line=table["line"].to_numpy()[rows],
        text=table["text"],
        source=rows,
    )
