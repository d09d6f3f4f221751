"""Check each event's vector clock against the previous one of its host, and against those of the events it newly knows.

The rules need nothing else, except the list of hosts. So they apply alike to a whole execution and to a part of it, and
the `Inference`s of the parts add up. `clock_events` defines a host, and an event's `own` value and its news.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from difflib import get_close_matches
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode
from ..readers.clock_parser import parse_clock
from ..readers.vocabulary import Vocabulary
from ..tables import SEND, shorten
from .clock_events import ABSENT, BAD_CLOCK, ClockEvent, ClockEvents, Hosts, News, Steps, compare_with_sources

MAX_HINTS = 100
"""Only the first problems of a log suggest a similar name, because the search is slow."""
NOTHING_NEW = "nothing-new"
UNUSABLE_CODES = ("bad-clock", "no-own-component")
ORDER_IN_EVENT = {"gap": 0, "clock-decreases": 1, "unknown-process": 2, "ahead-of-owner": 2, "clocks-disagree": 3}
"""The codes of faulty clocks, and the order in which those of one event are listed."""
UNUSABLE, FAULTY, WITHOUT_NEWS = range(3)
"""The order of the findings: unusable clocks, faulty clocks, and last the receipts that bring nothing new."""


class LogProblem(NamedTuple):
    """A defect in one line of a log. `code` is a key of `problem_codes.PROBLEM_CODES`."""

    file: int
    line: int
    code: str
    text: str


class _Finding(NamedTuple):
    """A problem with its sort key. `group` is its code, which for `NOTHING_NEW` is followed by the event's verb."""

    key: list[int]
    group: str
    file: int
    line: int
    text: str
    hint: str


@dataclass
class Inference:
    """The problems and ambiguities of some events. `limit` problems of each code get a text; None means all."""

    limit: int | None = None
    findings: list[_Finding] = field(default_factory=list)
    totals: Counter[str] = field(default_factory=Counter)
    """The number of findings in each group."""
    counts: Counter[str] = field(default_factory=Counter)
    """How often the clocks left messages unclear, by cause."""
    verbs: Counter[str] = field(default_factory=Counter)
    """The verbs of the events that receive something."""
    unordered: Counter[str] = field(default_factory=Counter)
    """The hosts whose lines are not in the order of their clocks."""

    @property
    def ambiguities(self) -> Counter[str]:
        """The JSON field `not_told`."""
        return self.counts + Counter({"out of order in the log": len(self.unordered)})

    def add(self, other: dict[str, Any]) -> None:
        """Add the inference of other events, given as its `vars`, which JSON can express."""
        self.findings += map(_Finding._make, other["findings"])
        for name in ("totals", "counts", "verbs", "unordered"):
            getattr(self, name).update(other[name])

    def count(self, cause: str, amounts: Array) -> None:
        """Count an ambiguity."""
        self.counts[cause] += int(amounts.sum())

    def list_problems(self, has_ids: bool) -> tuple[list[LogProblem], Counter[str]]:
        """Return the first problems of each code, and the numbers of all.

        A receipt that brings nothing new is a problem only if others with its verb do bring news, and if there are no
        message ids to show whether it was overtaken.
        """
        code_of = {code: code for code in (*UNUSABLE_CODES, *ORDER_IN_EVENT)}
        code_of |= {f"{NOTHING_NEW} {verb}": NOTHING_NEW for verb in self.verbs if not has_ids}
        problems: list[LogProblem] = []
        seen: Counter[str] = Counter()
        for index, one in enumerate(sorted(one for one in self.findings if one.group in code_of)):
            code = code_of[one.group]
            seen[code] += 1
            if self.limit is None or seen[code] <= self.limit:
                hint = one.hint if index < MAX_HINTS else ""
                problems.append(LogProblem(one.file, one.line, code, one.text + hint))
        totals: Counter[str] = Counter()
        for code in seen:  # `nothing-new` has a group of findings for each verb
            groups = [group for group in code_of if code_of[group] == code]
            totals[code] = sum(self.totals[group] for group in groups)
        return problems, totals

    def report(
        self,
        group: str,
        events: ClockEvents,
        mask: Array,
        describe: Callable[[int], str],
        suggest: Callable[[int], str] | None = None,
    ) -> None:
        """Record a problem for each event in `mask`. `describe` and `suggest` give its text and hint, by its index."""
        faulty = np.flatnonzero(mask)
        self.totals[group] += len(faulty)
        for number, index in enumerate(faulty[: self.limit].tolist()):
            host, own, rank = (int(column[index]) for column in (events.host, events.own, events.rank))
            if group in UNUSABLE_CODES:
                key = [UNUSABLE, rank]
            elif group in ORDER_IN_EVENT:
                key = [FAULTY, host, own, rank, ORDER_IN_EVENT[group], index]
            else:
                key = [WITHOUT_NEWS, host, own, rank]
            file, line = (events.table[name][events.row[index]].as_py() for name in ("file", "line"))
            hint = suggest(index) if suggest and number < MAX_HINTS else ""
            self.findings.append(_Finding(key, group, file, line, describe(index), hint))


def report_unusable_clocks(inference: Inference, events: ClockEvents) -> None:
    """Report the events that have no place in clock order. `events` must be sorted by rank."""

    def describe_bad(event: int) -> str:
        text = events.table["clock"][events.row[event]].as_py()
        clock = "an event without a clock among events with clocks" if text is None else parse_clock(text)
        return clock if isinstance(clock, str) else "the clock has another form or length than the others"

    def describe_absent(event: int) -> str:
        return f"the clock has no entry for its own process {shorten(events.names[events.host[event]])}"

    def suggest(event: int) -> str:
        return _suggest_spelling(events.names[events.host[event]], events.unpack(event).clock)

    inference.report("bad-clock", events, events.own == BAD_CLOCK, describe_bad)
    inference.report("no-own-component", events, events.own == ABSENT, describe_absent, suggest)


def _suggest_spelling(name: str, others: Iterable[str]) -> str:
    spelt = {shorten(other).lower(): shorten(other) for other in others}
    similar = get_close_matches(shorten(name).lower(), spelt, 1, 0.7)
    return f"; is it a misspelling of {spelt[similar[0]]}?" if similar else ""


def check_events(
    inference: Inference, events: ClockEvents, steps: Steps, news: News, is_checked: Array, hosts: Hosts
) -> News:
    """Check the events in the mask `is_checked`. Return the *clock receipts*: news that came straight from an event.

    `events` is in clock order, and includes each checked event's predecessor and the events that its news name.
    """
    is_first, is_later = is_checked & steps.is_first, is_checked & ~steps.is_first
    step = np.diff(events.own, prepend=0)
    is_after_gap = is_later & (step > 1)
    starts_late = is_first & (events.own > 2)  # the logger GoVector starts an appended run at 2
    inference.count("first events missing", is_first & (events.own > 1))
    inference.count("known before the log begins", steps.news[starts_late])
    inference.count("clocks that do not tick", is_later & (step == 0))
    inference.count("equal clocks", is_later & steps.is_equal)
    inference.count("perhaps received in events that the log lacks", is_after_gap & (steps.news > 0))
    inference.count("events that took nothing over", is_later & (steps.news == 0))
    unordered = np.unique(events.host[is_later & (np.diff(events.rank, prepend=0) < 0)])
    inference.unordered.update(events.names[host] for host in unordered)
    inference.report("gap", events, is_after_gap, partial(_describe_gap, events))
    inference.report("clock-decreases", events, is_later & steps.decreases, partial(_describe_decrease, events))
    return _check_news(inference, events, news.select((is_checked & ~starts_late)[news.event]), hosts)


def _describe_gap(events: ClockEvents, event: int) -> str:
    host, own = shorten(events.names[events.host[event]]), events.own[event]
    return f"the log lacks {own - events.own[event - 1] - 1:,} events of {host} before this one, its {own:,}th"


def _describe_decrease(events: ClockEvents, index: int) -> str:
    before, event = events.unpack(index - 1), events.unpack(index)
    lost = _find_larger_entry(before, event)
    knew = f"{shorten(event.host)} knew event {before.clock[lost]:,} of {shorten(lost)} in line {before.line:,}"
    return f"{knew} and now {event.clock.get(lost, 0):,}"


def _find_larger_entry(earlier: ClockEvent, event: ClockEvent) -> str:
    return next((host for host, value in earlier.clock.items() if event.clock.get(host, 0) < value), earlier.host)


def _check_news(inference: Inference, events: ClockEvents, news: News, hosts: Hosts) -> News:
    """Report the news that name no event, or one that knows more than the receiver. Return the receipts."""
    direct, knows_more = compare_with_sources(events, news)
    last_logged = np.array([hosts.get(name, ABSENT) for name in events.names], np.int64)[direct.host]
    receivers = events.select(direct.event)

    def describe_unknown(index: int) -> str:
        return f"the clock has heard of {shorten(events.names[direct.host[index]])}, which has no events here"

    def suggest(index: int) -> str:
        return _suggest_spelling(events.names[direct.host[index]], hosts)

    def describe_known(index: int) -> str:
        return f"the clock knows event {direct.own[index]:,} of {shorten(events.names[direct.host[index]])}"

    def describe_ahead(index: int) -> str:
        return f"{describe_known(index)}, whose last one in the log is {last_logged[index]:,}"

    def describe_disagreement(index: int) -> str:
        source, event = events.unpack(direct.source[index]), receivers.unpack(index)
        host = _find_larger_entry(source, event)
        known = f"{describe_known(index)} (line {source.line:,})"
        unknown = f"event {source.clock[host]:,} of {shorten(host)}"
        if host == event.host:
            return f"{known}, which knows {unknown}, after this one"
        return f"{known} but not {unknown}, which that one knew"

    inference.report("unknown-process", receivers, last_logged == ABSENT, describe_unknown, suggest)
    inference.report("ahead-of-owner", receivers, (last_logged != ABSENT) & (direct.own > last_logged), describe_ahead)
    inference.report("clocks-disagree", receivers, knows_more, describe_disagreement)
    receipts = direct.select(direct.source >= 0)
    inference.count("received from processes that have no events in the log", last_logged == ABSENT)
    inference.count("received from events that the log lacks", (direct.source < 0) & (direct.own <= last_logged))
    inference.count("several messages received in one event", np.bincount(receipts.event) > 1)
    return receipts


def read_texts(table: pa.Table) -> pa.ChunkedArray:
    """Return the verb of each `EVENTS` row, or its text if it has no verb."""
    return pc.coalesce(pc.if_else(pc.equal(table["word"], ""), None, table["word"]), table["text"], "")


def report_possibly_overtaken(
    inference: Inference, events: ClockEvents, steps: Steps, receipts: News, is_checked: Array, words: Vocabulary
) -> None:
    """Record the verbs of the receipts, and the events that read like receipts although their clocks learn nothing."""
    texts = read_texts(events.table).take(events.row)
    # Digits only separate words. Without them, few texts are distinct.
    distinct, text = dictionary_encode(_mask_digits(texts))
    verbs, verb = dictionary_encode(pa.array(map(words.find_verb, distinct.to_pylist()), pa.string()))
    verb = verb[text]
    # Nothing can have overtaken a message to a host that has not yet heard from others.
    is_suspect = is_checked & steps.has_heard & (steps.news == 0)

    def describe(event: int) -> str:
        host = shorten(events.names[events.host[event]])
        return f"`{shorten(texts[event].as_py())}` brings {host} nothing new: was it overtaken?"

    for number, word in enumerate(verbs.to_pylist()):
        if words.kind(word) != SEND:
            inference.verbs += Counter({word: int((verb[receipts.event] == number).sum())})
            inference.report(f"{NOTHING_NEW} {word}", events, is_suspect & (verb == number), describe)


def _mask_digits(texts: pa.ChunkedArray) -> pa.Array:
    strings = texts.cast(pa.large_string()).combine_chunks()
    _, offsets, data = strings.buffers()
    masked = pa.py_buffer(bytes(data or b"").translate(bytes.maketrans(b"123456789", b"0" * 9)))
    return pa.LargeStringArray.from_buffers(len(strings), offsets, masked, offset=strings.offset)
