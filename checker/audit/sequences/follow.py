"""`precede audit --sequence FIELD --follow`: parse the lines of a growing log, and pass their records to a `monitor`.

Such a log cannot be read again under another interpretation of its fields, so several monitors run side by side.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Any

import pyarrow as pa

from precede.checker.support.errors import UsageError
from precede.checker.support.verdicts import Verdict
from ..follow.rivals import MAX_LOOSE_TABLES
from ..follow.stream import add_parser_shape, decode_lines, list_unread_readings, parse_lines
from ..readers import detection
from ..readers.detection import NDJSON, PRINTED_OBJECT, SAMPLE_LINES, LogFormat, ReadOptions
from ..readers.encodings import OTHER_ENCODING, WRONG_ENCODING, Line
from ..readers.fields import FieldLayout, unknown_field_error
from ..readers.json_documents import DOCUMENT_START
from ..readers.late_fields import LateFields
from ..readers.nested_lists import list_known_fields
from ..readers.read_stats import LogSurvey, ReadStats
from ..readers.records import build_events_table
from ..readers.sources import Log
from ..readings import Restate, format_readings
from ..tables import EVENTS
from .advice import Configure, Variant, compare_alternatives, describe_groupings
from .field_summary import describe_fields
from .grouping import list_grouping_fields, list_wider_rules
from .line_contrast import describe_templates, format_templates
from .mixed_logs import list_stream_fields
from .monitor import SequenceMonitor
from .outcome import SequenceOutcome
from .records import list_delivering_processes, note_guesses, select_records
from .rivals import compare_rivals
from .rules import REPEAT, SequenceCounts, SequenceFinding, SequenceRules
from .runner import find_likely_key
from .samples import MAX_ENTRIES


def follow_sequences(
    chunks: Iterable[bytes],
    name: str,
    reading: ReadOptions,
    rules: SequenceRules,
    window: int,
    emit: Callable[[str], None],
    configure: Configure,
    restate: Restate,
) -> tuple[Verdict, dict[str, Any]]:
    """Monitor a log until it ends or the user interrupts. Return the verdict, and the JSON fields of the advice.

    `emit` receives each output line. Raises UsageError for a field that the log lacks.
    """

    def report(finding: SequenceFinding) -> None:
        if not (finding.kind == REPEAT and rules.allow_repeats) and finding not in reported:
            emit(f"{name}:{finding.line}: {finding.kind}: {outcome.format_finding(finding)}")
            reported.update([finding] if parser.is_sampling else [])

    reported: set[SequenceFinding] = set()  # in the first lines, which may be checked again
    parser, monitors = _LineParser(name, reading), _Interpretations(SequenceMonitor(rules, window, report))
    outcome, reasons = SequenceOutcome(rules, monitors.main.counts, [name]), []
    batches = filter(None, decode_lines(chunks, name, reading.encoding))
    try:
        for lines in chain(batches, [[]]):  # no lines: the end of the log
            if (lines or parser.pending) and (events := parser.parse(lines, is_last=not lines)):
                if parser.has_restarted:
                    monitors = _Interpretations(SequenceMonitor(rules, window, report))
                    outcome.counts, parser.has_restarted = monitors.main.counts, False
                form = parser.stats.log.form
                outcome.rules = note_guesses(rules, [form], reading)
                grouping = list_grouping_fields([form.layout], has_key=bool(rules.key))
                monitors.widen(list_wider_rules(grouping, reading.fields.keys(), outcome.rules))
                monitors.observe(events, outcome.rules, has_details=bool(form.layout.fields.get("details")))
        parser.require_fields()
    except KeyboardInterrupt:
        reasons.append("stopped before the end of the log")
    monitors.finish(outcome)
    outcome.time_field = next(iter(parser.stats.log.form.layout.sampled_fields("time")), None)
    outcome.fields = describe_fields([parser.stats], reading)
    outcome.may_miss_fields = parser.late_fields.is_full
    reasons += parser.list_late_fields(rules)
    if monitors.has_forgotten:
        reasons.append(f"more than {window:,} keys or partitions, so the oldest were forgotten; raise --window")
    outcome.unread_reasons = [*reasons, *parser.stats.list_incomplete_reasons()]
    log, outcome.logs = parser.stats.log, [parser.stats.as_json(name)]
    outcome.sources, outcome.named_meanings = [log], reading.fields.keys()
    outcome.grouping = list_grouping_fields([log.form.layout], has_key=bool(rules.key))
    outcome.key_field = find_likely_key([log], rules)
    outcome.survey = LogSurvey([log], reading, [parser.stats])
    outcome.is_contested = parser.stats.has_undecoded_fields
    outcome = compare_rivals(outcome, monitors.get_wider_counts)
    outcome, alternative = compare_alternatives(outcome, configure, None, parser.first_lines)
    templates = describe_templates(outcome, configure(Variant()).command)
    readings = outcome.choice.list_readings(restate) if outcome.choice else []
    readings += list_unread_readings(parser.stats, reading, restate) if outcome.verdict == Verdict.INCOMPLETE else ()
    for line in format_readings(readings):
        emit(line)
    for line in format_templates(templates) if templates else ():
        emit(line)
    if alternative:
        emit(alternative.text)
    emit(outcome.format_headline())
    fields = {"templates": templates, "restrictions": outcome.list_restrictions(), "readings": readings}
    return outcome.verdict, fields | describe_groupings(outcome, alternative)


class _LineParser:
    """Turns the lines of a growing log into `EVENTS` rows, as soon as its first lines show their format."""

    def __init__(self, name: str, reading: ReadOptions) -> None:
        self.name, self.reading = name, reading
        self.form = detection.parser_format(reading.parser, reading) if reading.parser else None  # None until detected
        self.stats = ReadStats(Log(Path(name), number=0, form=LogFormat(NDJSON), default=""))  # how much was understood
        self.sample: list[Line] = []  # the first lines, from which the format is detected
        self.first_lines: list[Line] = []  # for the advice: those of a sample, and one more if the log has it
        self.pending: list[Line] = []  # lines that wait for the format to be known
        self.late_fields = LateFields(reading.fields)  # watches for fields that the first lines lack
        self.first_layout: FieldLayout | None = None  # that of the first lines with a consumer's record
        self.recent = EVENTS.empty_table()  # the latest events, in which a late record has left a gap
        self.has_restarted = False  # whether the next events begin with the first line again

    @property
    def is_sampling(self) -> bool:
        """Whether further lines may still change how the log is read."""
        return not self.reading.parser and (len(self.sample) < SAMPLE_LINES // 10 or not self.is_ready)

    def parse(self, lines: list[Line], is_last: bool = False) -> pa.Table | None:
        """Return the events of new lines; None while the format is unknown. Raises UsageError if it stays so."""
        self.pending += lines
        self.first_lines += lines[: MAX_ENTRIES + 1 - len(self.first_lines)]
        if self.form and self.form.parser:
            self.form = add_parser_shape(self.form, self.sample, lines, self.reading)
        if self.is_sampling:
            self.sample += lines
            self._refuse_whole_documents()
            before, self.form = (
                self.form,
                detection.detect_line_format(self.sample, self.reading, self.name) or self.form,
            )
            if before and self.form and before.text != self.form.text:  # earlier lines of text may now mean otherwise
                self.stats, self.pending, self.first_layout = ReadStats(self.stats.log), list(self.sample), None
                self.has_restarted = True
        if not (self.form and self.is_ready):
            if len(self.sample) >= SAMPLE_LINES:
                self.require_fields()
            return None
        end = len(self.pending) - (
            self.form.text.count_unfinished(self.pending) if self.form.text and not is_last else 0
        )
        entries = list(parse_lines(self.form, self.pending[:end]))
        if not self.form.parser:
            self.form = replace(self.form, layout=self.late_fields.extend(self.form.layout, entries))
        events = build_events_table(entries, self.form.layout, 0, "", [self.recent])
        self.recent = pa.concat_tables([self.recent, events])[-SAMPLE_LINES:]
        if self.recent["line"].num_chunks > MAX_LOOSE_TABLES:
            self.recent = self.recent.combine_chunks()
        self.pending, self.stats.log = self.pending[end:], replace(self.stats.log, form=self.form)
        self.stats.add(events)
        if self.stats.messages > self.stats.sends:  # some line is a consumer's
            self.first_layout = self.first_layout or self.form.layout
        return events

    def _refuse_whole_documents(self) -> None:
        """Raise UsageError if the sample begins like a log that cannot be read line by line."""
        head = "".join(f"{line}\n" for _, line in self.sample[:20])
        if detection.has_spans(head, self.reading):
            raise UsageError("--sequence orders spans by their start, which needs the whole log; leave out --follow")
        is_printed = head.strip() == "{" or PRINTED_OBJECT.match(head)  # by Node, as far as one can tell yet
        has_item_lines = head.startswith('[\n{"')  # an array with an item on each line
        if DOCUMENT_START.match(head) and not (has_item_lines or is_printed):
            raise UsageError(
                "--follow needs one JSON object on each line; pipe the log through `jq -c .` (arrays: "
                "`jq -c '.[]'`), or leave out --follow"
            )

    def list_late_fields(self, rules: SequenceRules) -> list[str]:
        """Return a reason for "incomplete" if the partition or topic appeared only after some records were checked."""
        last = self.stats.log.form.layout
        return [
            f"the first records lack their {meaning}, so they were not compared with the others; mend or remove them"
            for meaning in list_stream_fields(rules)
            if last.fields.get(meaning) and not (self.first_layout or last).fields.get(meaning)
        ]

    @property
    def is_ready(self) -> bool:
        """Whether the lines so far have shown the fields of --sequence and --key."""
        return not self._list_missing()

    def _list_missing(self) -> list[str]:
        named = [meaning for meaning in ("sequence", "key") if self.reading.fields.get(meaning)]
        return [meaning for meaning in named if not (self.form and self.form.layout.sampled_fields(meaning))]

    def require_fields(self) -> None:
        """Raise UsageError if there were lines, but without the field of --sequence or --key."""
        for meaning in self._list_missing() if self.sample else ():
            if all(line == OTHER_ENCODING for _, line in self.sample):
                raise UsageError(f"{self.name}: {WRONG_ENCODING}")
            known = list_known_fields(self.form.layout) if self.form else ()
            raise unknown_field_error(meaning, self.reading.fields[meaning], known)


class _Interpretations:
    """The monitor that reports, and silent ones that show whether the verdict depends on a guess about fields.

    Each silent one is forked when it is first needed, before the others have seen the records that need it.
    """

    def __init__(self, main: SequenceMonitor) -> None:
        self.main = main
        self.unfiltered: SequenceMonitor | None = None  # also gets what only seems to be a failure, send or receipt
        self.detailed: SequenceMonitor | None = None  # also tells messages apart by their details
        self.wider: dict[frozenset[str], SequenceMonitor] = {}  # by the fields that they drop from the groups
        self.delivering: set[str] = set()  # the processes that log deliveries, so that their mere receipts do not count

    def widen(self, all_rules: Iterable[SequenceRules]) -> None:
        """Also check under the rules of `list_wider_rules` from now on."""
        for rules in all_rules:
            if rules.dropped not in self.wider:
                self.wider[rules.dropped] = self.main.fork()
            self.wider[rules.dropped].set_rules(rules)

    def get_wider_counts(self, rules: SequenceRules) -> SequenceCounts:
        """Return the counts under one of these rules."""
        return self.wider.get(rules.dropped, self.main).counts

    def observe(self, events: pa.Table, rules: SequenceRules, has_details: bool) -> None:
        """Check the next `EVENTS` rows."""
        self.delivering.update(list_delivering_processes(events))
        self.main.set_rules(rules)
        records, left_out = select_records(events, rules, sorted(self.delivering))
        self.main.counts.left_out.update(left_out)
        if self.unfiltered or any(left_out[cause] for cause in rules.guessed_causes):
            start = self.detailed if self.detailed and rules.without_filters().compares_details else self.main
            self.unfiltered = self.unfiltered or start.fork()
            self._feed(self.unfiltered, events, rules.without_filters())
        if self.detailed or has_details:
            self.detailed = self.detailed or self.main.fork()
            self.detailed.set_rules(rules.with_details())
            self._feed(self.detailed, events, rules.with_details())
        for monitor in self.wider.values():
            self._feed(monitor, events, monitor.rules)
        for record in records.to_pylist():
            self.main.observe(record)

    def _feed(self, monitor: SequenceMonitor, events: pa.Table, rules: SequenceRules) -> None:
        records, _ = select_records(events, rules, sorted(self.delivering))
        for record in records.to_pylist():
            monitor.observe(record)

    @property
    def has_forgotten(self) -> bool:
        """Whether a regression may have been missed, because an ordering group has left the window."""
        return any(monitor.has_forgotten for monitor in (self.main, self.unfiltered) if monitor)

    def finish(self, outcome: SequenceOutcome) -> None:
        """Report the gaps, and give the outcome the counts under the other interpretations."""
        self.main.finish()
        outcome.has_forgotten_positions = any(groups.has_forgotten_messages for groups in self.main.groups.values())
        if self.main.counts.has_contrary_times:
            outcome.by_time = self.main.check_by_time()
        if self.detailed and self.main.counts.copies:
            outcome.detailed = self.detailed.counts
        if self.unfiltered:
            self.unfiltered.finish()
            outcome.unfiltered = self.unfiltered.counts
