"""Analyse one execution: check that it is well-formed, and find the strongest ordering that it satisfies.

The verdict covers the messages whose send is in the log. From strongest to weakest: `synchronous` (realisable with
synchronous communication, see `crowns`), `causal` (d delivers a message only after every message to d that was sent in
its causal past), `fifo` (the same for messages from one sender to d), `none`. A multicast is one send with a delivery
at each destination.

`analyse_execution` takes these steps:

- Remove unusable lines, and put the events in the order in which they happened.
- Identify the messages, by their ids (`message_ids`) or from vector clocks (`clock_inference`).
- Pair deliveries with sends (`message_pairs`), and find the early ones. A plain log goes to `early_deliveries`, and one
  with keys, retries or handlers that take time to `handlers.checks`.
- Where the log allows another interpretation, such as the order of its times in place of that of its lines, check that
  too. A violation that only one interpretation has is withdrawn.
- Classify the execution, and find the simplest example of a violation.

Whatever leaves the answer open is reported as a problem, with a code from `PROBLEM_CODES`.
"""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import take_or
from ..execution import Array, Execution, dictionary_encode, has_values
from ..handlers.consumers import split_replicas
from ..handlers.findings import list_keys
from ..handlers.handler_order import Handlers, OrderRules, Pairs, join_pairs
from ..handlers.process_order import count_pairs
from ..matching.clock_checks import Inference
from ..matching.clock_inference import IDS_FROM_TEXTS, add_ids_from_texts, read_clocks
from ..matching.message_ids import build_execution, replace_column
from ..matching.message_pairs import EventOrder, Pairing, find_causal_cycle, group_by_process, pair_messages
from ..matching.retries import merge_retries
from ..matching.span_readings import read_as_handlers, read_at_worst
from ..readers.span_outlines import hash_rows
from ..readers.vocabulary import Vocabulary
from ..tables import BROKEN, DELIVER, KIND_NAMES, OTHER, RECEIVE, SEND, UNCLEAR, events_from_columns, list_some, shorten
from .analysis import MAX_LISTED, Analysis, report_faults, report_pairs, report_rows
from .causal_chains import find_smallest_causal_pair, find_smallest_fifo_pair
from .crowns import find_smallest_crown
from .early_deliveries import NEVER, find_early_deliveries
from .evidence import find_cause
from .handler_analysis import check_likely_key, compare_attempts, keep_only, link_handlers, record_early_copies
from .mixed_sources import report_mixed_processes

MAX_PROCESSES = 4096
MAX_EXAMPLES = 20
"""The most violations among which the one with the shortest chain is chosen, in a check of handlers."""
EARLIEST_TIME = -1e300
"""Where events are sorted by time, that of those before the first one with a time."""
UNDECIDED_CODES = ("overlap", "concurrent", "within-skew", "coarse-times", "clock-skew")
"""The problems that another reading of the spans may cause."""
NO_KIND = "the line names a message, but has no kind"
NO_TIME = "an event without a time; it stays behind the line before it"
EQUAL_TIME = "another event of its process has the same time"
BACKWARD_TIME = "the time of {} goes backwards; by the times, causal order {}"
OTHER_VIOLATIONS = "is violated by other deliveries"
OVERTAKEN_CLOCK = "the clock knows less than an earlier one here"
ONLY_AS_POLLS = "{} comes before {} if the receive spans are polls, but not if they are handlers"
ONLY_AT_WORST = "{} may be handled before or during {}"


def analyse_execution(
    name: str, table: pa.Table, words: Vocabulary | None = None, rules: OrderRules | None = None
) -> Analysis:
    """Analyse the `EVENTS` rows of one execution, which must be sorted by file and line.

    `rules.order` says how to order each process's events: "lines", "time", or None for lines, cross-checked with times.
    """
    analysis, words, rules = Analysis(name), words or Vocabulary(), rules or OrderRules()
    table = _remove_unusable_rows(analysis, table, words)
    table = split_replicas(_sort_events(analysis, table, rules))
    execution, table = _find_messages(analysis, table, words) if table.num_rows else (None, table)
    if execution is None:
        return analysis
    analysis.execution = execution
    if len(execution.processes) > MAX_PROCESSES:
        text = f"{len(execution.processes):,} processes, of which at most {MAX_PROCESSES:,} can be checked"
        analysis.report_at(execution, 0, "too-large", text)
        return analysis
    _check_order(analysis, execution, table, rules)
    report_case_variants(analysis, execution)
    report_mixed_processes(analysis)
    if rules.order is None and not analysis.by_clocks:
        _compare_with_times(analysis, execution, table, rules)
    if not (rules.has_row_order or analysis.by_clocks):
        _report_equal_times(analysis, execution, table, rules)
    _compare_span_readings(analysis, table, rules)
    classify(analysis)
    if analysis.handlers and not analysis.is_violated:
        analysis.why_no_pairs = find_cause(analysis.handlers, analysis.check, analysis.by_clocks)
    return analysis


def _remove_unusable_rows(analysis: Analysis, table: pa.Table, words: Vocabulary) -> pa.Table:
    """Report and remove the broken lines, and turn the events without a known verb into local events."""
    table = remove_broken_lines(analysis, table)
    kinds = table["kind"].to_numpy()
    if np.isin(kinds, (OTHER, UNCLEAR)).any():
        rows, _ = list_mentions(table, words, table["message"].filter(pc.equal(table["kind"], SEND)).drop_null())
        report_rows(analysis, table.take(np.unique(rows)) if len(rows) else table[:0], "no-kind", NO_KIND)
    return unclear_to_other(table) if (kinds == UNCLEAR).any() else table


def remove_broken_lines(analysis: Analysis, table: pa.Table) -> pa.Table:
    """Report the broken lines, and return the events."""
    kinds = table["kind"].to_numpy()
    if (kinds < OTHER).any():  # the kinds below OTHER are lines that are not events
        broken = table.filter(kinds == BROKEN).sort_by([(name, "ascending") for name in ("file", "sequence", "line")])
        codes = pc.fill_null(broken["word"], "broken-line")
        for code in pc.unique(codes).to_pylist():
            report_rows(analysis, broken.filter(pc.equal(codes, code)), code, "{text}")
        table = table.filter(kinds >= OTHER)
    return table


def _sort_events(analysis: Analysis, table: pa.Table, rules: OrderRules) -> pa.Table:
    """Put the events in the order in which they happened, where that is not the order of the lines."""
    if has_values(table, "sequence"):  # they come from spans
        is_sorted = (np.diff(table["sequence"].to_numpy()) > 0).all()  # as from Spark, which saves a copy
        table = table if is_sorted else table.sort_by("sequence")
    elif rules.order is None and not table["time"].null_count:
        has_handlers = has_values(table, "end")  # a handler's line is written at its end
        if has_handlers or _is_newest_first(table["time"].to_numpy()):
            table = _sort_by_time(table)
    if rules.order == "time":
        untimed = table.filter(pc.and_(pc.is_null(table["time"]), pc.is_valid(table["message"])))
        report_rows(analysis, untimed, "time-order", NO_TIME)
        table = _sort_by_time(table)
    return table


def _find_messages(analysis: Analysis, table: pa.Table, words: Vocabulary) -> tuple[Execution | None, pa.Table]:
    """Build the execution from message ids if the log has them, otherwise from its clocks. Return its rows too."""
    if has_values(table, "clock"):
        has_ids = has_values(table, "message")
        clocked = table.filter(pc.is_valid(table["clock"]))
        inference = Inference(MAX_LISTED)
        execution = read_clocks(clocked, words, inference, has_ids)
        if execution and execution.source is not None:  # `source` has the row from which each event was inferred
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


def list_mentions(table: pa.Table, words: Vocabulary, ids: pa.Array | None = None) -> tuple[Array, pa.Array]:
    """Find the rows without a kind that may be unrecognised sends or deliveries, because they mention a message id.

    Return each such row once for each id, and those ids. A row mentions the value of its field for the id, and each
    word of its text if that also has a verb. Only `ids` count, if they are given.
    """
    lacks_verb_and_clock = np.asarray(pc.and_(pc.is_null(table["word"]), pc.is_null(table["clock"])))
    kindless = np.flatnonzero(lacks_verb_and_clock & np.isin(table["kind"].to_numpy(), (OTHER, UNCLEAR)))
    if not len(kindless):
        return kindless, pa.array([], pa.string())
    # The candidates are first the id fields, and then the words of the texts. `row` is an index into `kindless`.
    id_fields = table["message"].take(kindless).combine_chunks()
    texts = pc.coalesce(id_fields, table["text"].take(kindless).combine_chunks(), "")
    tokens = pc.utf8_split_whitespace(texts)
    row = np.append(np.arange(len(kindless)), pc.list_parent_indices(tokens))
    candidates = pa.concat_arrays([id_fields, pc.list_flatten(tokens)])
    is_mention = np.array(candidates.is_valid() if ids is None else pc.is_in(candidates, ids))
    in_texts = len(kindless) + np.flatnonzero(is_mention[len(kindless) :])
    distinct, text = dictionary_encode(texts)
    with_verb = [one for one in np.unique(text[row[in_texts]]) if words.find_verb(distinct[one].as_py())]
    is_mention[in_texts] = np.isin(text[row[in_texts]], with_verb)
    return kindless[row[is_mention]], candidates.filter(is_mention)


def unclear_to_other(table: pa.Table) -> pa.Table:
    """Return the table with `UNCLEAR` events (those without a known verb) turned into `OTHER` events."""
    is_unclear = pc.equal(table["kind"], UNCLEAR)
    table = replace_column(table, "message", pc.if_else(is_unclear, None, table["message"]))
    return replace_column(table, "kind", pc.if_else(is_unclear, pa.scalar(OTHER, pa.int8()), table["kind"]))


def _is_newest_first(times: Array) -> bool:
    return bool(len(times) and times[0] > times[-1] and (np.diff(times) <= 0).all())


def _sort_by_time(table: pa.Table) -> pa.Table:
    """Sort the events by time. Ties keep their order, or reverse it if the log lists the newest event first."""
    times = pc.fill_null(pc.fill_null_forward(table["time"]), EARLIEST_TIME).to_numpy()
    direction = -1 if _is_newest_first(times) else 1
    return table.take(np.lexsort((direction * np.arange(len(times)), times)))


def _compare_with_times(analysis: Analysis, execution: Execution, table: pa.Table, rules: OrderRules) -> None:
    """Report a process whose timestamps go backwards, if the order of the times gives other findings.

    If even the verdict differs, neither order can be trusted, so the violations are withdrawn.
    """
    backward_events = _find_time_steps(execution, np.isfinite(execution.time), np.less)
    if not len(backward_events):
        return
    by_times = _check_again(analysis, _sort_by_time(table), rules)
    if by_times.problem_counts["cycle"]:  # then the times cannot be the order
        return
    if by_times.is_violated != analysis.is_violated or analysis.problem_counts["cycle"]:
        verdict = "is violated" if by_times.is_violated else "holds"
        analysis.withdraw_violations()
    elif _locate_early(by_times) != _locate_early(analysis):
        verdict = OTHER_VIOLATIONS
    else:
        return
    first = int(backward_events.min())
    text = BACKWARD_TIME.format(execution.show_process(execution.process[first]), verdict)
    analysis.report_at(execution, first, "time-order", text)


def _find_time_steps(execution: Execution, is_chosen: Array | bool, compare: np.ufunc) -> Array:
    """Return the chosen sends and receipts for which `compare(time, the previous one's at the process)` holds."""
    _, events = group_by_process(execution.process, len(execution.processes))
    events = events[((execution.kind != OTHER) & is_chosen)[events]]
    is_step = compare(np.diff(execution.time[events]), 0) & (np.diff(execution.process[events]) == 0)
    return np.asarray(events[1:][is_step])


def _locate_early(analysis: Analysis) -> set[tuple[int, int]]:
    assert analysis.execution is not None
    events = analysis.check.early.event
    return set(zip(analysis.execution.file[events].tolist(), analysis.execution.line[events].tolist(), strict=True))


def _report_equal_times(analysis: Analysis, execution: Execution, table: pa.Table, rules: OrderRules) -> None:
    """Report the events of a process with equal times, in a log whose rows have no order (see `row_order`).

    Violations are withdrawn unless there is also one if these events have no order, and every event has a time.
    """
    tied = _find_time_steps(execution, is_chosen=True, compare=np.equal)
    if analysis.is_violated and analysis.problem_counts["time-order"]:
        analysis.withdraw_violations()
    if not len(tied):
        return
    analysis.report_at(execution, int(tied.min()), "equal-times", EQUAL_TIME)
    analysis.problem_counts["equal-times"] = len(tied)
    if analysis.is_violated:
        batches = batch_equal_times(table).sort_by([("time", "ascending"), ("tie", "ascending")])
        if not _check_again(analysis, batches.drop_columns("tie"), rules).is_violated:
            analysis.withdraw_violations()


def batch_equal_times(table: pa.Table) -> pa.Table:
    """Make a batch of the events of each process and time. The new column `tie` puts its sends first."""
    times = pc.fill_null(table["time"], EARLIEST_TIME).to_numpy().view(np.int64)
    batch = hash_rows(table["process"], table["namespace"], table["instance"], times) // len(KIND_NAMES)
    tie = pc.index_in(table["kind"], pa.array([SEND, RECEIVE, DELIVER, OTHER], pa.int8()))
    return replace_column(table, "batch", pa.array(batch)).append_column("tie", tie.cast(pa.int64()))


def _check_again(analysis: Analysis, table: pa.Table, rules: OrderRules) -> Analysis:
    """Return the findings under another interpretation of the same log."""
    other = Analysis(analysis.name)
    _check_order(other, build_execution(analysis.name, table, []), table, rules)
    return other


def _compare_span_readings(analysis: Analysis, table: pa.Table, rules: OrderRules) -> None:
    """Report the findings that depend on how a span is interpreted, as problems and not as violations.

    The check has assumed that receive spans only wait for a message (polls), and that handlers end at once.
    `read_as_handlers` and `read_at_worst` return the events under the opposite assumptions, or None if nothing changes.
    """

    def report(reading: Analysis, pairs: Pairs, text: str) -> None:
        assert reading.handlers is not None
        analysis.uncertain_keys += list_keys(reading.handlers, pairs) if rules.key else []
        if not analysis.is_violated:
            report_pairs(analysis, reading.handlers, "two-readings", pairs, text)

    as_handlers = read_as_handlers(table) if analysis.is_violated else None
    if as_handlers and not _check_again(analysis, as_handlers, rules).is_violated:
        violations = join_pairs(analysis.check.early, analysis.check.races)
        analysis.withdraw_violations()
        report(analysis, violations, ONLY_AS_POLLS)
    elif events := read_at_worst(table):
        # Report the violations under the worst assumptions. If there are none, report what these leave undecided.
        worst = _check_again(analysis, events, rules)
        report(worst, join_pairs(worst.check.early, worst.check.races), ONLY_AT_WORST)
        if not analysis.is_violated:
            report_undecided_reading(analysis, worst)


def report_undecided_reading(analysis: Analysis, worst: Analysis) -> None:
    """Unless there is a problem already, report what the `worst` reading of the spans leaves undecided."""
    for code in UNDECIDED_CODES:
        if worst.problem_counts[code] and not analysis.problem_counts:
            analysis.report([one._replace(code="two-readings") for one in worst.problems if one.code == code])
            analysis.problem_counts["two-readings"] = worst.problem_counts[code]  # with those not listed


def report_case_variants(analysis: Analysis, execution: Execution) -> None:
    """Report process names such as Mail and mail: splitting one process in two would hide its violations."""
    spellings: dict[str, str] = {}
    for p, name in enumerate(execution.processes.to_pylist()):
        if (first := spellings.setdefault(name.lower(), name)) != name:
            e = int(np.argmax(execution.process == p))
            text = f"{shorten(name)} and {shorten(first)} were taken as two processes"
            analysis.report_at(execution, e, "two-spellings", text)


def note_retries(analysis: Analysis, execution: Execution, table: pa.Table) -> tuple[Execution, Array]:
    """Return the result of `merge_retries`, and note how many there are."""
    merged, failed = merge_retries(execution, table)
    retries = np.count_nonzero(execution.kind == SEND) - np.count_nonzero(merged.kind == SEND)
    analysis.note_count("sends that repeat an id were taken as retries", int(retries))
    return merged, failed


def _check_order(analysis: Analysis, execution: Execution, table: pa.Table, rules: OrderRules) -> None:
    """Find the early deliveries. Plain deliveries at each process take the faster way of `early_deliveries`."""
    if analysis.by_clocks:
        table, failed = events_from_columns({}, execution.events), np.zeros(execution.events, bool)
    else:
        execution, failed = note_retries(analysis, execution, table)
    paired = pair_messages(execution)
    handlers = analysis.handlers = Handlers(execution, table, paired, failed, rules)
    analysis.execution, analysis.paired, analysis.order = execution, paired, handlers.order
    _report_cycle(analysis, execution, paired, handlers.order)
    if rules.key or not handlers.is_plain:  # check the attempts that count, and make them the deliveries
        chosen = handlers.choose(per_key=bool(rules.key))
        compare_attempts(analysis, handlers, chosen)
        keep_only(analysis, handlers, chosen)
        record_early_copies(analysis)
    else:
        report_faults(analysis, execution, paired)
        analysis.check = count_pairs(handlers, handlers.attempts)
        _check_deliveries(analysis, execution, paired, handlers.order)
    if analysis.by_clocks and analysis.is_violated:  # consistent clocks cannot show an overtaken message
        event = int(analysis.check.early.event[0])
        analysis.report_at(execution, event, "clocks-disagree", OVERTAKEN_CLOCK)
        analysis.withdraw_violations()
    if len(handlers.key_names) and not rules.key:
        analysis.key_check = check_likely_key(handlers)


def _check_deliveries(analysis: Analysis, execution: Execution, paired: Pairing, order: EventOrder) -> None:
    """Find the early deliveries of a plain log, in which each process must deliver in causal order."""
    held = analysis.held = find_early_deliveries(execution, paired, order)
    if held is None:
        analysis.report_at(execution, 0, "too-large", "too many messages are in transit at once to be checked")
        return
    # For each copy, `held` has the position of the last delivery that should have come before it; -1: not early.
    is_early, is_early_fifo = held.causal >= 0, held.fifo >= 0
    # A second pass finds the deliveries that overtake a copy which is never delivered.
    used = paired.send[paired.message_of] >= 0  # `Pairing` has room for more copies than there are
    used &= np.arange(len(paired.to)) < paired.copy_end[paired.message_of]
    if (used & (paired.delivered < 0)).any():
        lost = find_early_deliveries(execution, paired, order, undelivered=True)
        if lost is not None:
            analysis.overtook_undelivered = int(((lost.causal == NEVER) & ~is_early).sum())
            is_early |= lost.causal == NEVER
            is_early_fifo |= lost.fifo == NEVER
    early, early_fifo = np.flatnonzero(is_early), np.flatnonzero(is_early_fifo)
    analysis.early, analysis.early_fifo = (c[np.argsort(order.rank[paired.delivered[c]])] for c in (early, early_fifo))
    if len(copies := analysis.early):  # pair each with the delivery that it should have waited for (-1: none comes)
        start, events = group_by_process(execution.process, len(execution.processes))
        position = held.causal[copies]
        awaited = np.where(position >= 0, events[start[paired.to[copies]] + np.maximum(position, 0)], -1)
        analysis.check.early = Pairs(paired.delivered[copies], awaited, take_or(execution.message, awaited, -1))


def name_verdict(early: int, early_fifo: int, races: int, is_synchronous: bool) -> str:
    """Return the strongest order that an execution satisfies, given the numbers of its findings."""
    if early:
        return "none" if early_fifo else "fifo"
    if races:
        return "race"
    return "synchronous" if is_synchronous else "causal"


def classify(analysis: Analysis) -> None:
    """Fill in the verdict of `analysis`, with the smallest violating pairs and a crown."""
    execution, paired, order, check = analysis.execution, analysis.paired, analysis.order, analysis.check
    if execution is None or paired is None or order is None or analysis.problem_counts["too-large"]:
        return
    analysis.crown = find_smallest_crown(execution, paired, order)
    early, early_fifo = len(analysis.early), len(analysis.early_fifo)
    analysis.verdict = name_verdict(early, early_fifo, len(check.races.event), analysis.crown is None)
    if not early:
        return
    if analysis.held is not None:  # the plain check ran, for which the smallest pairs can be searched
        analysis.causal_pair = find_smallest_causal_pair(execution, paired, order, analysis.early)
        if len(analysis.early_fifo):
            analysis.fifo_pair = find_smallest_fifo_pair(execution, paired, analysis.early_fifo)
    elif len(analysis.early_fifo):
        analysis.causal_pair = analysis.fifo_pair = link_handlers(analysis, check.early_fifo, 0)
    else:
        examples = (link_handlers(analysis, check.early, i) for i in range(min(len(analysis.early), MAX_EXAMPLES)))
        analysis.causal_pair = min(examples, key=lambda pair: len(pair.chain))


def _report_cycle(analysis: Analysis, execution: Execution, paired: Pairing, order: EventOrder) -> None:
    """Report deliveries that wait for each other's sends, which no real run can have."""
    events = find_causal_cycle(execution, paired, order)
    if not events:
        return
    left_out = execution.events - len(order.events)
    parts = [
        f"{execution.show_message(execution.message[e])} at {execution.show_process(execution.process[e])} "
        f"(line {execution.line[e]:,})"
        for e in events
    ]
    text = f"the deliveries of {list_some(parts, 5)} wait for each other's sends: {left_out:,} events on or behind"
    analysis.report_at(execution, events[0], "cycle", f"{text} this cycle are not checked")
