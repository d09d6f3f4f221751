"""Audit one execution in partitions. The steps are those of `order.execution_analysis`, which explains them."""

from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

import pyarrow as pa

from ..execution_audit import NO_COSTS_NOTE, AuditOptions, build_row, mark_incomplete
from ..matching.clock_checks import LogProblem
from ..matching.span_readings import read_as_handlers, read_at_worst
from ..order import execution_analysis as texts
from ..order.analysis import Analysis
from ..order.execution_analysis import MAX_EXAMPLES, name_verdict, report_case_variants, report_undecided_reading
from ..order.handler_analysis import NONE_COMPARED, compares_nothing
from ..output.diagrams import Diagram, draw_diagrams
from ..output.documents import SHOWN_VIOLATIONS, DocumentBuilder, add_uncertain_keys
from ..replay.costs import ALGORITHMS
from ..tables import MAX_VIOLATIONS, shorten
from . import partitioning
from .checks import Checker
from .datasets import Block, CannotPartition, Dataset, PartitionsTooLarge, add_up, drop_empty_columns
from .directory import Directory, build_directory
from .examples import analyse_excerpt, find_chains
from .findings import Findings, Listing
from .logged_clocks import read_logged_clocks
from .messages import Messages, match_messages
from .problems import add_problems, merge_problems
from .ranges import Ranges, sort_events
from .slices import Slices, gather_slices
from .synchrony import allows_rendezvous, find_crown
from .vector_clocks import CausalCycle, require_room

COUNTED_FIELDS = (
    "early_deliveries", "early_before_undelivered", "early_in_channel", "races", "ordered_pairs", "reversed_by_time",
)  # fmt: skip


def audit_in_partitions(
    name: str, events: Dataset, count: int, options: AuditOptions, progress: Callable[[str], None]
) -> dict[str, Any]:
    """Audit `count` events, the stream "rows" of `events`, and return their row of `PARTS`. Raises CannotPartition."""
    if options.algorithm:
        raise CannotPartition("--model replays its events one after the other")
    if options.dependencies:
        raise CannotPartition("the dependencies of a semantic model are followed one after the other")
    size = partitioning.PARTITION_EVENTS
    while True:
        try:
            with events.release_derived() as rows:
                return _Audit(name, options, progress).run(rows, count, size)
        except PartitionsTooLarge as error:
            size = error.size


class _Reading(NamedTuple):
    """The check of the events in one order, and under one interpretation of their spans.

    A log may allow several readings. A violation is reported only if it does not depend on the choice.
    """

    analysis: Analysis  # has only the problems and notes
    messages: Messages
    slices: Slices
    checker: Checker
    findings: Findings


class _Audit:
    """One audit. `analysis` collects the problems and notes, and `fields` the other fields of the document."""

    def __init__(self, name: str, options: AuditOptions, progress: Callable[[str], None]) -> None:
        self.options, self.rules, self.progress = options, options.rules, progress
        self.analysis = Analysis(name)
        self.fields: dict[str, Any] = {}
        self.violations: list[dict[str, Any]] = []
        self.diagrams: list[Diagram] = []

    def run(self, events: Dataset, count: int, size: int) -> dict[str, Any]:
        """Return the row of `PARTS`."""
        analysis, options = self.analysis, self.options
        self.progress(f"Spark sorts the {count:,} events of {shorten(analysis.name)}")
        logged = sort_events(events, count, size, ("sequence", "file", "line", "serial"), words=options.words)
        merge_problems(analysis, logged.problems)
        if logged.count:
            ordered = self._put_in_order(logged)
            ranges = self._read_clocks(ordered)
            if ranges and ranges.count:
                # A line without a kind may mention a logged message id, but not one that was inferred from clocks.
                has_logged_ids = ranges is ordered
                self._analyse(ranges, mentions=logged.blocks if has_logged_ids and logged.has_mentions else None)
        document = DocumentBuilder(analysis, options.files).document(needs_costs=False)
        delays = document["delays"] | self.fields.get("delays", {})
        document |= self.fields | {"delays": delays, "model": None}
        if options.needs_costs and document["copies"]:
            document["control_information"] = dict.fromkeys(ALGORITHMS)
            document["notes"].append(NO_COSTS_NOTE)
        mark_incomplete(document, not options.partly_read.isdisjoint(logged.files))
        return build_row(document, self.diagrams, self.violations if options.is_stored else ())

    def _put_in_order(self, ranges: Ranges) -> Ranges:
        """Return the events in the order in which they happened: that of the spans, the times or the lines."""
        if spans := ranges.count_values("sequence"):  # only the events of spans have this column
            if spans < ranges.count:
                raise CannotPartition("it has both spans and lines")
            return ranges
        if self.rules.order == "time":
            for survey in ranges.surveys.values():
                listed = [
                    LogProblem(row["file"], row["line"], "time-order", texts.NO_TIME) for row in survey.first_untimed
                ]
                add_problems(self.analysis, listed, Counter({"time-order": survey.untimed}))
        has_times = self.rules.order is None and ranges.count_values("time") == ranges.count
        if self.rules.order == "time" or (has_times and (ranges.count_values("end") or ranges.is_newest_first)):
            return ranges.sort_by_time(ranges.is_newest_first)
        return ranges

    def _read_clocks(self, ranges: Ranges) -> Ranges | None:
        """Check the logged vector clocks. Return the events with message ids, or None if none is usable."""
        analysis, directory = self.analysis, build_directory(ranges)
        require_room(ranges.size, len(directory.execution.processes))
        self.fields["events"] = ranges.count
        if not ranges.count_values("clock"):
            return ranges
        self.progress("Spark checks the logged vector clocks")
        rows = ranges.blocks.select("rows").map(partial(_name_replicas, ranges.read, directory))
        has_ids = ranges.count_values("message") > 0
        clocks = read_logged_clocks(rows, ranges.partitions, has_ids, self.options.words)
        add_problems(analysis, clocks.problems, clocks.problem_counts)
        analysis.notes += clocks.notes
        if has_ids:
            return ranges
        analysis.by_clocks, analysis.ambiguities = clocks.by_clocks, clocks.ambiguities
        self.fields["events"] = clocks.event_count
        return sort_events(clocks.events, ranges.count, ranges.size, ("rank",)) if clocks.events else None

    def _check(self, ranges: Ranges, analysis: Analysis | None = None, mentions: Dataset | None = None) -> _Reading:
        """Check the events in the order of `ranges`. Without `analysis`, the problems are kept out of the result."""
        analysis, options = analysis or Analysis(""), self.options
        self.progress("Spark matches deliveries with sends")
        messages = match_messages(analysis, ranges, build_directory(ranges), self.rules, mentions)
        self.progress("Spark follows causality")
        slices = gather_slices(messages.blocks, ranges.partitions, ranges.size)
        checker = Checker(messages, slices)
        self.progress("Spark compares the deliveries")
        violations = MAX_VIOLATIONS if options.is_stored else SHOWN_VIOLATIONS
        listing = Listing(options.files, violations, max(MAX_EXAMPLES, options.diagrams), ranges.partitions)
        checked = checker.check(per_key=bool(self.rules.key), listing=listing)
        merge_problems(analysis, (report["problems"] for report in checked.reports))
        return _Reading(analysis, messages, slices, checker, Findings(checked, listing))

    def _analyse(self, ranges: Ranges, mentions: Dataset | None) -> None:
        """Check the events, compare with their other readings, and fill in `fields`."""
        analysis = self.analysis
        main = self._check(ranges, analysis, mentions)
        messages, findings = main.messages, main.findings
        not_compared = {**add_up(one["not_compared"] for one in findings.checked.reports), **messages.facts.unpaired}
        if messages.first_attempt and compares_nothing(not_compared, messages.sizes["attempts"]):
            analysis.report([LogProblem(*messages.first_attempt, "none-compared", NONE_COMPARED)])
        report_case_variants(analysis, messages.facts.directory.execution)
        if analysis.by_clocks:
            analysis.report(findings.describe_violations("clocks-disagree", texts.OVERTAKEN_CLOCK)[:1])
            findings.withdraw_violations()
        else:
            self._compare_with_times(ranges, main)
            self._compare_equal_times(ranges, main)
            self._compare_span_readings(ranges, findings)
        if ranges.count_values("key") and not self.rules.key:
            by_likely_key = main.checker.check(per_key=True, listing=findings.listing)
            self.fields["within_key"] = findings.compare_with_key(by_likely_key)
        self.violations, keys = findings.fetch_lists()
        self.fields |= {name: findings.counts[name] for name in COUNTED_FIELDS}
        self.fields |= {name: messages.sizes[name] for name in ("messages", "copies", "undelivered")}
        self.fields |= {
            "processes": len(messages.facts.directory.execution.processes),
            "violations": [row for row in self.violations[:SHOWN_VIOLATIONS] if row["kind"] == "early"],
            "delays": findings.merge_delays(),
            "why_no_pairs": findings.find_cause(),
            "not_compared": {cause: count for cause, count in not_compared.items() if count},
            "compares_clocks": findings.counts["compares_clocks"] > 0,
            "uncertain_spans": sum(survey.uncertain_spans for survey in ranges.surveys.values()),
            "groups": findings.merge_groups(),
        }
        self.fields["keys"] = add_uncertain_keys(keys, analysis.uncertain_keys) if self.rules.key else None
        self._classify(main)

    def _compare_with_times(self, ranges: Ranges, main: _Reading) -> None:
        """If a time goes backwards, report whether the findings depend on ordering the events by lines or by times."""
        findings, backward = main.findings, main.slices.failures.get("backward time")  # the first such event, or None
        if self.rules.order is not None or not backward:
            return
        try:
            by_times = self._check(ranges.sort_by_time(ranges.is_newest_first)).findings
        except CausalCycle:  # then the times cannot be the order
            return
        if by_times.is_violated != findings.is_violated:
            verdict = "is violated" if by_times.is_violated else "holds"
            findings.withdraw_violations()
        elif by_times.counts["early_checksum"] != findings.counts["early_checksum"]:
            verdict = texts.OTHER_VIOLATIONS
        else:
            return
        process = main.messages.facts.directory.execution.show_process(backward.process)
        text = texts.BACKWARD_TIME.format(process, verdict)
        self.analysis.report([LogProblem(backward.file, backward.line, "time-order", text)])

    def _compare_equal_times(self, ranges: Ranges, main: _Reading) -> None:
        """If the rows have no order, report equal times, and withdraw violations that rest on their order."""
        tie = main.slices.failures.get("equal time")
        if not self.rules.has_row_order and main.findings.is_violated and self.analysis.problem_counts["time-order"]:
            main.findings.withdraw_violations()
        if self.rules.has_row_order or not tie:
            return
        problem = LogProblem(tie.file, tie.line, "equal-times", texts.EQUAL_TIME)
        add_problems(self.analysis, [problem], Counter({problem.code: tie.steps}))
        if not main.findings.is_violated:
            return
        try:
            unordered = self._check(ranges.rewrite(texts.batch_equal_times, ("time", "tie", "rank")))
        except CausalCycle:
            raise CannotPartition("messages cross at equal times, and its rows have no order") from None
        if not unordered.findings.is_violated:
            main.findings.withdraw_violations()

    def _compare_span_readings(self, ranges: Ranges, findings: Findings) -> None:
        """Report the findings that depend on how a span is interpreted, as problems and not as violations."""
        may_be_handlers = ranges.count_values("earliest_tick") > 0  # some receive spans were taken for polls
        sort_keys = ("tick", "sequence") if may_be_handlers else ("rank",)
        if findings.is_violated and may_be_handlers:
            as_handlers = self._check(ranges.rewrite(read_as_handlers, sort_keys))
            if not as_handlers.findings.is_violated:
                self._report_uncertain(findings, texts.ONLY_AS_POLLS)
                findings.withdraw_violations()
                return
        if not (ranges.count_values("latest_end") or ranges.count_values("is_presumed")):
            return
        if findings.is_violated and not self.rules.key:
            return  # the worst reading could only add keys
        worst = self._check(ranges.rewrite(read_at_worst, sort_keys))
        self._report_uncertain(worst.findings, None if findings.is_violated else texts.ONLY_AT_WORST)
        if not findings.is_violated:
            report_undecided_reading(self.analysis, worst.analysis)

    def _report_uncertain(self, findings: Findings, problem_text: str | None) -> None:
        """Note the keys of violations that only one reading has. With a text, also report them as problems."""
        _, keys = findings.fetch_lists()
        self.analysis.uncertain_keys += [*keys["early"], *keys["race"]]
        if problem_text:
            counts = Counter({"two-readings": findings.counts["violating"]})
            add_problems(self.analysis, findings.describe_violations("two-readings", problem_text), counts)

    def _classify(self, main: _Reading) -> None:
        """Find the verdict, the examples and the diagrams."""
        self.progress("Spark collects examples")
        slices, findings, options = main.slices, main.findings, self.options
        early, early_fifo = findings.list_examples(), findings.list_fifo_examples()
        if early_fifo:  # it is the simplest example, so the others are needed only for diagrams
            early = early[: max(0, options.diagrams - 1)]
        chains = find_chains(slices.blocks, [*early_fifo, *early], self.fields["processes"])
        ids = [id for example, chain in chains.items() for id in (example.early, example.late, *chain)]
        ids += find_crown(slices.blocks, slices.with_crown[0]) if slices.with_crown else ()
        early = [example for example in early if example in chains]
        # The examples are described from an ordinary analysis of only their messages, `ids`.
        excerpt = analyse_excerpt(self.analysis.name, main.messages, ids, early, early_fifo)
        builder = DocumentBuilder(excerpt, options.files)
        self.fields |= builder.describe_examples()
        if options.diagrams and (options.is_stored or chains):
            self.diagrams = draw_diagrams(builder, options.diagrams)
        may_be_synchronous = not (findings.is_violated or slices.with_crown or "interrupted" in slices.failures)
        is_synchronous = may_be_synchronous and allows_rendezvous(slices.blocks, slices.count, slices.size)
        counts = findings.counts
        self.analysis.verdict = name_verdict(
            counts["early_deliveries"], counts["early_in_channel"], counts["races"], is_synchronous
        )


def _name_replicas(read: Callable[[Block], pa.Table], directory: Directory, block: Block) -> Iterator[Block]:
    """Give each replica in a range a process name of its own, the same as in all other ranges."""
    table, own = directory.surround(read(block).drop_columns("identity"))
    yield block._replace(table=drop_empty_columns(table[own]))
