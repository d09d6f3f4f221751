"""Analyse one execution: check that it is well-formed, and find the strongest ordering that it satisfies.

The verdict covers the messages whose send is in the log. From strongest to weakest: `synchronous` (realisable with
synchronous communication, see `crowns`), `causal` (d delivers a message only after every message to d that was sent in
its causal past), `fifo` (the same for messages from one sender to d), `none`. A multicast is one send with a delivery
at each destination. A *copy* is a message on its way to one destination. `EVENTS` is the schema of parsed log lines
(see `tables`).

`analyse_execution` takes these steps:

- Remove unusable lines, and put the events in the order in which they happened.
- Identify the messages, by their ids (`message_ids`) or from vector clocks (`clock_inference`).
- Pair deliveries with sends (`message_pairs`), and find those that are *early*: ahead of a causal predecessor. A plain
  log goes to `early_deliveries`. One with keys, retries or *handlers* (the code that works on a message) that take time
  goes to `handler_order`. There a message may have several delivery events (*attempts*), of which one counts, and two
  handlers of one key that overlap are a *race*.
- Where the log allows another interpretation, such as the order of its times in place of that of its lines, check that
  too. A violation that only one interpretation has is withdrawn.
- Classify the execution, and find the simplest example of a violation.

Whatever leaves the answer open is reported as a *problem*, with a code from `PROBLEM_CODES`. Findings are `Pairs`:
parallel arrays of a delivery `event`, the `message` that it overtakes, and that one's delivery `other` (-1: none).
A *span* is a timed operation in a trace of OpenTelemetry.

An `OrderCheck` sorts such pairs into:

- `early` and `races`, which are violations;
- `undecided`: they are at different replicas, and the error of the clocks (*skew*) could explain their order;
- `skipped`: the predecessor is never handled there;
- `concurrent`: they are early only if events that may have been simultaneous have the logged order;
- `reversed`: they have no causal order, but are handled against the order of their send times.

Events, messages, copies and processes are indices into arrays, such as `execution.process[event]`. `paired` has
`send[message]`, and `to[copy]` and `delivered[copy]`: the destination, and the delivery event or -1. `rules` are the
options --key, --attempt, --skew and --order, and `words` the log's verbs for send, receive and deliver.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, Execution
from ..handlers.consumers import split_replicas
from ..handlers.findings import list_keys
from ..handlers.handler_order import Handlers, OrderCheck, OrderRules, Pairs, join_pairs
from ..handlers.unordered_pairs import add_unordered_pairs, measure_send_gap
from ..matching import message_pairs
from ..matching.clock_checks import Inference, LogProblem
from ..matching.clock_inference import IDS_FROM_TEXTS, add_ids_from_texts, read_clocks
from ..matching.message_ids import build_execution, replace_column
from ..matching.message_pairs import EventOrder, Pairing, find_causal_cycle, group_by_process, pair_messages
from ..matching.retries import merge_retries
from ..matching.span_readings import read_as_handlers, read_at_worst
from ..problem_codes import PROBLEM_CODES as PROBLEM_CODES  # earlier releases defined it here
from ..readers.vocabulary import Vocabulary
from ..tables import BROKEN, DELIVER, OTHER, RECEIVE, SEND, UNCLEAR, events_from_columns, shorten
from .causal_chains import ViolatingPair, find_chain, find_smallest_causal_pair, find_smallest_fifo_pair
from .crowns import Crown, find_smallest_crown
from .early_deliveries import NEVER, HoldBack, find_early_deliveries
from .evidence import find_cause
from .mixed_sources import find_mixed_processes

FAULT_MESSAGES = {
    message_pairs.SENT_TWICE: ("sent-twice", "message {} is sent again (first in line {})"),
    message_pairs.NEVER_SENT: ("never-sent", "message {} is delivered or received, and never sent"),
    message_pairs.DELIVERED_TWICE: ("received-twice", "message {} arrives again at {}"),
    message_pairs.NOT_ADDRESSED: ("not-addressed", "message {} is delivered at {}, to which it is not addressed"),
}
"""For each reason why pairing ignores an event: the problem's code, and its text."""
MAX_PROCESSES = 4096
MAX_EXAMPLES = 20
"""The most violations among which the one with the shortest chain is chosen, in a check of handlers."""
MAX_LISTED = 100
"""The most problems to list for one code. All problems are counted."""


@dataclass
class Analysis:
    """All findings about one execution."""

    name: str
    verdict: str
    problems: list[LogProblem] = field(default_factory=list)
    problem_counts: Counter[str] = field(default_factory=Counter)
    """The number of problems with each code."""
    ambiguities: Counter[str] = field(default_factory=Counter)
    """How often the vector clocks left messages unclear, by cause."""
    execution: Execution | None = None  # the events as arrays; None if the log has no usable one
    paired: Pairing | None = None  # links deliveries to sends
    order: EventOrder | None = None  # the events in an order that respects causality
    held: HoldBack | None = None  # for each copy, the delivery that it should have waited for
    early: Array = field(default_factory=lambda: np.zeros(0, np.int64))  # copies delivered too early, in order
    early_fifo: Array = field(default_factory=lambda: np.zeros(0, np.int64))  # those that also violate FIFO
    overtook_undelivered: int = 0  # copies that overtook only messages that were never delivered
    causal_pair: ViolatingPair | None = None  # the simplest example of a violation of causal order
    fifo_pair: ViolatingPair | None = None  # the same for FIFO
    crown: Crown | None = None  # a cycle of messages that rules out synchronous communication
    by_clocks: bool = False  # the messages were inferred from vector clocks
    notes: list[str] = field(default_factory=list)
    handlers: Handlers | None = None  # the attempts, with their consumers, keys and times
    check: OrderCheck = field(default_factory=OrderCheck)  # its early deliveries are those of `early`, in that order
    key_check: OrderCheck | None = None  # without --key: what it would find with the log's likeliest key
    uncertain_keys: list[str] = field(default_factory=list)  # those with a finding in only some readings of the spans
    why_no_pairs: str | None = None  # a code of `evidence.CAUSES`, if there are deliveries but nothing was compared

    @property
    def is_violated(self) -> bool:
        """Whether a delivery is early, or handlers of one key race."""
        return bool(len(self.early) or len(self.check.races.event))

    def report(self, problems: list[LogProblem]) -> None:
        """Count the problems, and list the first `MAX_LISTED` of each code."""
        for problem in problems:
            self.problem_counts[problem.code] += 1
            if self.problem_counts[problem.code] <= MAX_LISTED:
                self.problems.append(problem)

    def report_at(self, execution: Execution, event: int, code: str, text: str) -> None:
        """Report one problem in the line of an event."""
        self.report([LogProblem(int(execution.file[event]), int(execution.line[event]), code, text)])


def analyse_execution(
    name: str, table: pa.Table, words: Vocabulary | None = None, rules: OrderRules | None = None
) -> Analysis:
    """Analyse the `EVENTS` rows of one execution, which must be sorted by file and line.

    `rules.order` says how to order each process's events: "lines", "time", or None for lines, cross-checked with times.
    """
    analysis, words, rules = Analysis(name, "incomplete"), words or Vocabulary(), rules or OrderRules()
    table = split_replicas(_sort_events(analysis, _remove_unusable_rows(analysis, table, words), rules))
    execution, table = _find_messages(analysis, table, words) if table.num_rows else (None, table)
    if execution is None:
        return analysis
    analysis.execution = execution
    if len(execution.processes) > MAX_PROCESSES:
        text = f"{len(execution.processes):,} processes, of which at most {MAX_PROCESSES:,} can be checked"
        analysis.report_at(execution, 0, "too-large", text)
        return analysis
    _check_order(analysis, execution, table, rules)
    _report_case_variants(analysis, execution)
    _report_mixed_processes(analysis, execution)
    if rules.order is None and not analysis.by_clocks:
        _compare_with_times(analysis, execution, table, rules)
    if not (rules.has_row_order or analysis.by_clocks):
        _report_equal_times(analysis, execution, table, rules)
    _compare_span_readings(analysis, table, rules)
    _classify(analysis)
    if analysis.handlers and not analysis.is_violated:
        analysis.why_no_pairs = find_cause(analysis.handlers, analysis.check, analysis.by_clocks)
    return analysis


def _remove_unusable_rows(analysis: Analysis, table: pa.Table, words: Vocabulary) -> pa.Table:
    """Report and remove the broken lines, and turn the events without a known verb into local events."""
    kinds = table["kind"].to_numpy()
    if (kinds < OTHER).any():  # the kinds below OTHER are lines that are not events
        broken = table.filter(kinds == BROKEN).sort_by([(name, "ascending") for name in ("file", "sequence", "line")])
        codes = pc.fill_null(broken["word"], "broken-line")
        for code in pc.unique(codes).to_pylist():
            _report_rows(analysis, broken.filter(pc.equal(codes, code)), code, "{text}")
        table = table.filter(kinds >= OTHER)
    _report_missing_kinds(analysis, table, words)
    return _unclear_to_other(table) if (kinds == UNCLEAR).any() else table


def _sort_events(analysis: Analysis, table: pa.Table, rules: OrderRules) -> pa.Table:
    """Put the events in the order in which they happened, where that is not the order of the lines."""
    if table["sequence"].null_count < table.num_rows:  # they come from spans
        is_sorted = (np.diff(table["sequence"].to_numpy()) > 0).all()  # as from Spark, which saves a copy
        table = table if is_sorted else table.sort_by("sequence")
    elif rules.order is None and not table["time"].null_count:
        has_handlers = table["end"].null_count < table.num_rows  # a handler's line is written at its end
        if has_handlers or _is_newest_first(table["time"].to_numpy()):
            table = _sort_by_time(table)
    if rules.order == "time":
        untimed = table.filter(pc.and_(pc.is_null(table["time"]), pc.is_valid(table["message"])))
        _report_rows(analysis, untimed, "time-order", "an event without a time; it stays behind the line before it")
        table = _sort_by_time(table)
    return table


def _find_messages(analysis: Analysis, table: pa.Table, words: Vocabulary) -> tuple[Execution | None, pa.Table]:
    """Build the execution from message ids if the log has them, otherwise from its clocks. Return its rows too."""
    if table["clock"].null_count < table.num_rows:
        has_ids = table["message"].null_count < table.num_rows
        clocked = table.filter(pc.is_valid(table["clock"]))
        inference = Inference(MAX_LISTED)
        execution = read_clocks(clocked, words, inference, has_ids)
        if execution and execution.source is not None:
            named = add_ids_from_texts(clocked, words, execution.source[execution.kind == DELIVER])
            if named is not None:
                table, has_ids = named, True
                analysis.notes.append(IDS_FROM_TEXTS)
        problems, counts = inference.list_problems(has_ids)
        analysis.problems += problems
        analysis.problem_counts += counts
        if not has_ids:
            analysis.by_clocks, analysis.ambiguities = True, inference.ambiguities
            return execution, table
    return build_execution(analysis.name, table, analysis.notes), table


def _report_rows(analysis: Analysis, table: pa.Table, code: str, text: str) -> None:
    """Report a problem for each row of `table`. `text` may name columns, such as `{text}`."""
    listed = table.slice(0, MAX_LISTED).to_pylist()
    analysis.report([LogProblem(row["file"], row["line"], code, text.format(**row)) for row in listed])
    if listed:
        analysis.problem_counts[code] = table.num_rows


def _report_missing_kinds(analysis: Analysis, table: pa.Table, words: Vocabulary) -> None:
    """Report the lines without a kind that may be unrecognised sends or deliveries.

    Such a line has the id of a sent message: in its field for the id, or as a word of a text that also has a verb.
    """
    has_none = np.asarray(pc.and_(pc.is_null(table["word"]), pc.is_null(table["clock"])))
    kindless = table.filter(has_none & np.isin(table["kind"].to_numpy(), (OTHER, UNCLEAR)))
    if not kindless.num_rows:
        return
    sent = table["message"].filter(pc.equal(table["kind"], SEND)).drop_null()
    texts = pc.coalesce(kindless["message"], kindless["text"], "")
    parts = pc.utf8_split_whitespace(texts)
    rows = pc.unique(pc.list_parent_indices(parts).filter(pc.is_in(pc.list_flatten(parts), sent))).to_pylist()
    names_message = np.array(pc.is_in(kindless["message"], sent))
    names_message[[row for row in rows if words.find_verb(texts[row].as_py())]] = True
    _report_rows(analysis, kindless.filter(names_message), "no-kind", "the line names a message, but has no kind")


def _unclear_to_other(table: pa.Table) -> pa.Table:
    """Return the table with `UNCLEAR` events (those without a known verb) turned into `OTHER` events."""
    is_unclear = pc.equal(table["kind"], UNCLEAR)
    table = replace_column(table, "message", pc.if_else(is_unclear, None, table["message"]))
    return replace_column(table, "kind", pc.if_else(is_unclear, pa.scalar(OTHER, pa.int8()), table["kind"]))


def _is_newest_first(times: Array) -> bool:
    return bool(len(times) and times[0] > times[-1] and (np.diff(times) <= 0).all())


def _sort_by_time(table: pa.Table) -> pa.Table:
    """Sort the events by time. Ties keep their order, or reverse it if the log lists the newest event first."""
    times = pc.fill_null(pc.fill_null_forward(table["time"]), -1e300).to_numpy()
    direction = -1 if _is_newest_first(times) else 1
    return table.take(np.lexsort((direction * np.arange(len(times)), times)))


def _compare_with_times(analysis: Analysis, execution: Execution, table: pa.Table, rules: OrderRules) -> None:
    """Report a process whose timestamps go backwards, if the order of the times gives another verdict than that of the
    lines. Neither can then be trusted, so the violations are withdrawn."""
    events = group_by_process(execution.process, len(execution.processes))[1]
    events = events[((execution.kind != OTHER) & np.isfinite(execution.time))[events]]
    backward_events = events[1:][(np.diff(execution.time[events]) < 0) & (np.diff(execution.process[events]) == 0)]
    if not len(backward_events):
        return
    by_times, table = Analysis(analysis.name, "incomplete"), _sort_by_time(table)
    _check_order(by_times, build_execution(analysis.name, table, []), table, rules)
    is_different = by_times.is_violated != analysis.is_violated or analysis.problem_counts["cycle"]
    if not by_times.problem_counts["cycle"] and is_different:
        e, verdict = int(backward_events.min()), "is violated" if by_times.is_violated else "holds"
        process = shorten(execution.process_name(int(execution.process[e])))
        text = f"the time of {process} goes backwards; by the times, causal order {verdict}"
        analysis.report_at(execution, e, "time-order", text)
        _withdraw_violations(analysis)


def _report_equal_times(analysis: Analysis, execution: Execution, table: pa.Table, rules: OrderRules) -> None:
    """Report the events of a process with equal times, in a log whose rows have no order (a Spark DataFrame).

    Violations are withdrawn unless there is also one with these events in reverse order.
    """
    events = group_by_process(execution.process, len(execution.processes))[1]
    events = events[execution.kind[events] != OTHER]
    tied = events[1:][(np.diff(execution.time[events]) == 0) & (np.diff(execution.process[events]) == 0)]
    if not len(tied):
        return
    analysis.report_at(execution, int(tied[0]), "equal-times", "another event of its process has the same time")
    analysis.problem_counts["equal-times"] = len(tied)
    if analysis.is_violated:
        other = Analysis(analysis.name, "incomplete")
        table = table.take(np.lexsort((-np.arange(execution.events), execution.time)))
        _check_order(other, build_execution(analysis.name, table, []), table, rules)
        if not other.is_violated:
            _withdraw_violations(analysis)


def _compare_span_readings(analysis: Analysis, table: pa.Table, rules: OrderRules) -> None:
    """Report the findings that depend on how a span is interpreted, as problems and not as violations.

    A receive span may be only the wait for a message (a *poll*) or its handler, and may hide when the handler ended.
    The check has assumed polls, and handlers that end at once. `read_as_handlers` and `read_at_worst` return the events
    under the opposite assumptions, or None if nothing changes.
    """

    def analyse(events: pa.Table) -> Analysis:
        other = Analysis(analysis.name, "incomplete")
        _check_order(other, build_execution(analysis.name, events, []), events, rules)
        return other

    def report(finder: Analysis, pairs: Pairs, text: str) -> None:
        assert finder.handlers is not None
        analysis.uncertain_keys += list_keys(finder.handlers, pairs) if rules.key else []
        if not analysis.is_violated:
            _report_pairs(analysis, finder.handlers, "two-readings", pairs, text)

    if analysis.is_violated and (events := read_as_handlers(table)) and not analyse(events).is_violated:
        found = join_pairs(analysis.check.early, analysis.check.races)
        _withdraw_violations(analysis)
        report(analysis, found, "{} comes before {} if the receive spans are polls, but not if they are handlers")
    elif events := read_at_worst(table):
        # Report the violations under the worst assumptions. If there are none, report what these leave undecided.
        worst = analyse(events)
        report(worst, join_pairs(worst.check.early, worst.check.races), "{} may be handled before or during {}")
        for code in ("overlap", "concurrent", "within-skew", "clock-skew"):
            if worst.problem_counts[code] and not (analysis.is_violated or analysis.problem_counts):
                analysis.report([one._replace(code="two-readings") for one in worst.problems if one.code == code])
                analysis.problem_counts["two-readings"] = worst.problem_counts[code]  # with those not listed


def _withdraw_violations(analysis: Analysis) -> None:
    """Drop the violations found, because they rest on an order or on clocks that the log contradicts."""
    analysis.early = analysis.early_fifo = analysis.early[:0]
    analysis.overtook_undelivered = 0
    analysis.check.early = analysis.check.early_fifo = analysis.check.races = Pairs()


def _report_mixed_processes(analysis: Analysis, execution: Execution) -> None:
    """Report the processes with both spans and lines, and drop the findings that may rest on the order of the two."""
    if not (mixed := analysis.handlers and find_mixed_processes(analysis.handlers)):
        return
    for event in mixed.first_lines.tolist():
        process = shorten(execution.process_name(int(execution.process[event])))
        analysis.report_at(execution, event, "spans-and-lines", f"{process} has both spans and lines")
    analysis.check.races = mixed.select_known(analysis.check.races)
    if not mixed.has_certain_findings:
        _withdraw_violations(analysis)


def _report_case_variants(analysis: Analysis, execution: Execution) -> None:
    """Report process names such as Mail and mail: splitting one process in two would hide its violations."""
    spellings: dict[str, str] = {}
    for p, name in enumerate(execution.processes.to_pylist()):
        if (first := spellings.setdefault(name.lower(), name)) != name:
            e = int(np.argmax(execution.process == p))
            text = f"{shorten(name)} and {shorten(first)} were taken as two processes"
            analysis.report_at(execution, e, "two-spellings", text)


def _check_order(analysis: Analysis, execution: Execution, table: pa.Table, rules: OrderRules) -> None:
    """Find the early deliveries. Plain deliveries at each process take the faster way of `early_deliveries`."""
    if analysis.by_clocks:
        table, failed = events_from_columns({}, execution.events), np.zeros(execution.events, bool)
    else:
        sends = np.count_nonzero(execution.kind == SEND)
        execution, failed = merge_retries(execution, table)
        if retries := sends - np.count_nonzero(execution.kind == SEND):
            analysis.notes.append(f"sends that repeat an id were taken as retries: {retries:,}")
    paired = pair_messages(execution)
    handlers = analysis.handlers = Handlers(execution, table, paired, failed, rules)
    analysis.execution, analysis.paired, analysis.order = execution, paired, handlers.order
    _report_cycle(analysis, execution, paired, handlers.order)
    if rules.key or not handlers.is_plain:
        _check_handlers(analysis, handlers)
    else:
        _report_faults(analysis, execution, paired)
        analysis.check = handlers.count_pairs(handlers.attempts)
        _check_deliveries(analysis, execution, paired, handlers.order)
    if analysis.by_clocks and analysis.is_violated:  # consistent clocks cannot show an overtaken message
        event = int(analysis.check.early.event[0])
        analysis.report_at(execution, event, "clocks-disagree", "the clock knows less than an earlier one here")
        _withdraw_violations(analysis)
    if len(handlers.keys) and not rules.key:
        chosen = handlers.choose(True, rules.attempt == "last")
        analysis.key_check = handlers.check(chosen, True)
        add_unordered_pairs(analysis.key_check, handlers, chosen)


def _check_handlers(analysis: Analysis, handlers: Handlers) -> None:
    """Check the attempts that count, and make them the deliveries of the execution."""
    rules, per_key = handlers.rules, bool(handlers.rules.key)
    chosen = handlers.choose(per_key, last=rules.attempt == "last")
    check = analysis.check = handlers.check(chosen, per_key)
    _report_pairs(analysis, handlers, "never-handled", check.skipped, "{} is handled, but the earlier {} never is")
    text = "{} is handled before {}, which may be the earlier one"
    _report_pairs(analysis, handlers, "concurrent", check.concurrent, text)
    # If every attempt was left out, "no violation" would say nothing.
    left_out = check.not_compared["failed"] + check.not_compared.get("keyless", 0)
    if left_out == len(chosen) > 1:
        analysis.report_at(handlers.execution, int(chosen[0]), "none-compared", "each delivery failed or lacks the key")
    if per_key:
        add_unordered_pairs(check, handlers, chosen)
        _report_reversed(analysis, handlers)
        _report_other_keys(analysis, handlers)
        _report_key_spellings(analysis, handlers, chosen)
    else:
        if not len(handlers.keys):  # if the log has keys, `key_check` tells whether the overlap matters
            text = "the handler of {} ends before that of the earlier {}"
            _report_pairs(analysis, handlers, "overlap", check.races, text)
        check.races = Pairs()
    _report_undecided(analysis, handlers)
    if rules.attempt == "successful":
        _report_repeated_successes(analysis, handlers, chosen)
    check.undecided = join_pairs(check.undecided, check.skipped, check.concurrent, check.reversed)
    _keep_only(analysis, handlers, chosen)
    analysis.early, analysis.early_fifo = (_find_copies(analysis, pairs) for pairs in (check.early, check.early_fifo))
    analysis.overtook_undelivered = int((check.early.other < 0).sum())


def _report_pairs(analysis: Analysis, handlers: Handlers, code: str, pairs: Pairs, text: str) -> None:
    """Report a problem for each pair. `text` has a `{}` for the delivered message, and one for the other."""
    execution = handlers.execution
    for event, other in zip(pairs.event[:MAX_LISTED], pairs.message[:MAX_LISTED], strict=True):
        names = (shorten(execution.message_name(int(m))) for m in (execution.message[event], other))
        analysis.report_at(execution, event, code, text.format(*names))
    if len(pairs.event):
        analysis.problem_counts[code] = len(pairs.event)


def _report_reversed(analysis: Analysis, handlers: Handlers) -> None:
    """Report the pairs that only the times of their sends put in order, each at its later delivery."""
    execution, pairs = handlers.execution, analysis.check.reversed
    for event, other, late in zip(*(column[:MAX_LISTED].tolist() for column in pairs), strict=True):
        early = int(execution.message[event])
        first, second = (shorten(execution.message_name(m)) for m in (late, early))
        one, another = (shorten(execution.process_name(int(handlers.sender[m]))) for m in (late, early))
        text = (
            f"key {shorten(handlers.keys[handlers.key[late]].as_py())}: {first} is handled after {second}, although "
            f"{one} sent it {measure_send_gap(handlers, late, early):,.1f} s before {another} sent {second}"
        )
        analysis.report_at(execution, other, "reversed-by-time", text)
    if len(pairs.event):
        analysis.problem_counts["reversed-by-time"] = len(pairs.event)


def _report_undecided(analysis: Analysis, handlers: Handlers) -> None:
    """Report the pairs at different replicas that the times do not decide, by cause."""
    pairs = analysis.check.undecided
    is_untimed = np.isnan(handlers.start[pairs.event]) | np.isnan(handlers.start[pairs.other])
    untimed, timed = pairs.select(is_untimed), pairs.select(~is_untimed)
    _report_pairs(analysis, handlers, "no-times", untimed, "{} and {} are handled by different replicas")
    if np.isinf(handlers.skew):
        text = f"{{}} and {{}} are handled by replicas whose clocks differ by {handlers.contradiction:.3g} s or more"
        _report_pairs(analysis, handlers, "clock-skew", timed, text)
    else:
        _report_pairs(analysis, handlers, "within-skew", timed, "{} and {} are too close")


def _report_repeated_successes(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Report what is in order by the first successful attempt of each message, but not by the last one.

    That is harmless only if handling a message twice has no effect, which a log cannot show.
    """
    check, per_key = analysis.check, bool(handlers.rules.key)
    last = handlers.choose(per_key, last=True)
    if np.array_equal(last, chosen):
        return
    by_last = handlers.check(last, per_key)
    found = join_pairs(by_last.early, by_last.concurrent)
    if per_key:
        found = join_pairs(found, by_last.races, by_last.undecided)
    known = np.concatenate([check.early.event, check.races.event, check.undecided.event])
    found = found.select(~np.isin(found.event, known))
    _report_pairs(analysis, handlers, "delivered-twice", found, "{} is not in order with the last delivery of {}")
    check.undecided = join_pairs(check.undecided, found)


def _keep_only(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Turn the attempts that are not `chosen` into local events, and pair the events again.

    Then report the events that could not be paired (*faults*), except those that are merely repeated attempts.
    """
    execution, fault = handlers.execution, handlers.paired.fault.copy()
    fault[handlers.attempts] = 0
    dropped = handlers.attempts[~np.isin(handlers.attempts, chosen, kind="table")]
    if len(dropped):
        fault[fault == message_pairs.RECEIVED_TWICE] = 0
        kind = execution.kind.copy()
        # A receipt would become the delivery at a process where no attempt counts, so it goes too.
        copy = execution.message.astype(np.int64) * len(execution.processes) + execution.process
        kind[(kind == RECEIVE) & np.isin(copy, np.setdiff1d(copy[dropped], copy[chosen]))] = OTHER
        kind[dropped] = OTHER
        analysis.execution = replace(execution, kind=kind)
        analysis.paired = pair_messages(analysis.execution)
        which = "first successful" if handlers.rules.attempt == "successful" else handlers.rules.attempt
        analysis.notes.append(f"the {which} attempt of each message counts; other attempts: {len(dropped):,}")
    _report_faults(analysis, execution, handlers.paired._replace(fault=fault))


def _report_other_keys(analysis: Analysis, handlers: Handlers) -> None:
    """Report the messages with two keys. Each was compared under one of them only, which may be the wrong one."""
    execution, events = handlers.execution, handlers.find_other_keys()
    for event in events[:MAX_LISTED].tolist():
        message = int(execution.message[event])
        here, elsewhere = handlers.table["key"][event].as_py(), handlers.keys[handlers.key[message]].as_py()
        name = shorten(execution.message_name(message))
        text = f"{name} is delivered with the key {shorten(here)}, but also has the key {shorten(elsewhere)}"
        analysis.report_at(execution, event, "two-keys", text)
    if len(events):
        analysis.problem_counts["two-keys"] = len(events)


def _report_key_spellings(analysis: Analysis, handlers: Handlers, chosen: Array) -> None:
    """Report what is in order only if keys that differ in case are different keys, which a log cannot show."""
    merged = handlers.with_keys_in_lower_case()
    if merged is None:
        return
    check = merged.check(chosen, per_key=True)
    found = join_pairs(check.early, check.races)
    found = found.select(handlers.key[handlers.execution.message[found.event]] != handlers.key[found.message])
    _report_pairs(analysis, handlers, "key-spellings", found, "{} and {} are not in order; their keys differ in case")


def _find_copies(analysis: Analysis, pairs: Pairs) -> Array:
    """Return the copy that each event delivers. A process that delivers a message for two groups has only one."""
    execution, paired = analysis.execution, analysis.paired
    assert execution is not None and paired is not None
    copies = paired.copy[pairs.event]
    for i in np.flatnonzero(copies < 0):
        event = pairs.event[i]
        copies[i] = next(c for c in paired.copies(execution.message[event]) if paired.to[c] == execution.process[event])
    return copies  # type: ignore[no-any-return]


def link_handlers(analysis: Analysis, pairs: Pairs, index: int) -> ViolatingPair:
    """Return one of `pairs` with a shortest causal chain between its sends."""
    handlers, (event, other, late) = analysis.handlers, (int(column[index]) for column in pairs)
    assert handlers is not None
    first, last = (int(handlers.paired.send[m]) for m in (late, handlers.execution.message[event]))
    chain = find_chain(handlers.execution, handlers.order, handlers.role, first, last) or ()
    copy = int(_find_copies(analysis, pairs.select(np.array([index])))[0])
    return ViolatingPair(copy, late, chain, not chain, (event, other))


def _check_deliveries(analysis: Analysis, execution: Execution, paired: Pairing, order: EventOrder) -> None:
    """Find the early deliveries of a plain log, in which each process must deliver in causal order."""
    held = analysis.held = find_early_deliveries(execution, paired, order)
    if held is None:
        analysis.report_at(execution, 0, "too-large", "too many messages are in transit at once to be checked")
        return
    # For each copy, `held` has the last delivery that should have come before it, or -1 if it is not early.
    is_early, is_early_fifo = held.causal >= 0, held.fifo >= 0
    # A second pass finds the deliveries that overtake a copy which is never delivered.
    used = paired.send[paired.message_of] >= 0
    used &= np.arange(len(paired.to)) < paired.copy_end[paired.message_of]
    if (used & (paired.delivered < 0)).any():
        lost = find_early_deliveries(execution, paired, order, undelivered=True)
        if lost is not None:
            analysis.overtook_undelivered = int(((lost.causal == NEVER) & ~is_early).sum())
            is_early |= lost.causal == NEVER
            is_early_fifo |= lost.fifo == NEVER
    analysis.early = _sort_by_delivery(np.nonzero(is_early)[0], paired, order)
    analysis.early_fifo = _sort_by_delivery(np.nonzero(is_early_fifo)[0], paired, order)
    if len(analysis.early):
        # `held.causal` counts within the events of the destination. `until` is that event in the whole log, or -1.
        start, lines = group_by_process(execution.process, len(execution.processes))
        last = held.causal[analysis.early].astype(np.int64)
        until = np.where(last >= 0, lines[start[paired.to[analysis.early]] + np.maximum(last, 0)], -1)
        analysis.check.early = Pairs(
            paired.delivered[analysis.early], until, np.where(until < 0, -1, execution.message[until])
        )


def _classify(analysis: Analysis) -> None:
    """Fill in the verdict of `analysis`, with the smallest violating pairs and a crown."""
    execution, paired, order, check = analysis.execution, analysis.paired, analysis.order, analysis.check
    if execution is None or paired is None or order is None or analysis.problem_counts["too-large"]:
        return
    analysis.crown = find_smallest_crown(execution, paired, order)
    if not len(analysis.early):
        if len(check.races.event):
            analysis.verdict = "race"
        else:
            analysis.verdict = "causal" if analysis.crown else "synchronous"
        return
    analysis.verdict = "none" if len(analysis.early_fifo) else "fifo"
    if analysis.held is not None:  # the plain check ran, for which the smallest pairs can be searched
        analysis.causal_pair = find_smallest_causal_pair(execution, paired, order, analysis.early)
        if len(analysis.early_fifo):
            analysis.fifo_pair = find_smallest_fifo_pair(execution, paired, analysis.early_fifo)
    elif len(analysis.early_fifo):
        analysis.causal_pair = analysis.fifo_pair = link_handlers(analysis, check.early_fifo, 0)
    else:
        examples = (link_handlers(analysis, check.early, i) for i in range(min(len(analysis.early), MAX_EXAMPLES)))
        analysis.causal_pair = min(examples, key=lambda pair: len(pair.chain))


def _sort_by_delivery(copies: Array, paired: Pairing, order: EventOrder) -> Array:
    return copies[np.argsort(order.rank[paired.delivered[copies]], kind="stable")]


def _report_faults(analysis: Analysis, execution: Execution, paired: Pairing) -> None:
    """Report the events that pairing had to ignore, such as a delivery without a send."""
    faulty = np.nonzero(paired.fault)[0]
    if repeated := np.count_nonzero(paired.fault[faulty] == message_pairs.RECEIVED_TWICE):
        analysis.notes.append(f"repeated arrivals, which do not change the order of deliveries: {repeated:,}")
    for fault, (code, template) in FAULT_MESSAGES.items():
        events = faulty[paired.fault[faulty] == fault]
        if not len(events):
            continue
        for e in events[:MAX_LISTED]:
            m = int(execution.message[e])
            first = int(execution.line[paired.send[m]]) if fault == message_pairs.SENT_TWICE else 0
            other = f"{first:,}" if first else shorten(execution.process_name(int(execution.process[e])))
            text = template.format(shorten(execution.message_name(m)), other)
            analysis.report_at(execution, e, code, text)
        analysis.problem_counts[code] = len(events)


def _report_cycle(analysis: Analysis, execution: Execution, paired: Pairing, order: EventOrder) -> None:
    """Report deliveries that wait for each other's sends, which no real run can have."""
    events = find_causal_cycle(execution, paired, order)
    if not events:
        return
    left_out = execution.events - len(order.events)
    parts = []
    for e in events[:5]:
        message, process = int(execution.message[e]), int(execution.process[e])
        names = f"{shorten(execution.message_name(message))} at {shorten(execution.process_name(process))}"
        parts.append(f"{names} (line {int(execution.line[e]):,})")
    more = ", ..." if len(events) > 5 else ""
    text = (
        f"the deliveries of {', '.join(parts)}{more} wait for each other's sends: {left_out:,} events on or behind "
        "this cycle are not checked"
    )
    analysis.report_at(execution, events[0], "cycle", text)
