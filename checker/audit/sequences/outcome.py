"""Turn the counts of an audit with --sequence into its verdict and its headline.

`rules` defines regressions, repeats, gaps and ties.

A log seldom says everything: whether its lines or its times give the order, whether `status=failed` is about the
handler or the data, and which fields belong to the message. So the check may have run up to four times, once for each
interpretation. `SequenceOutcome` holds all these counts. It calls a finding a violation only if that does not rest on a
guess, and otherwise gives a reason why the audit is incomplete.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from precede.checker.core.trace.values import printable
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict, append_restrictions, require_evidence
from ..execution_audit import LOCAL_ENGINE
from ..output.report import describe_missing_resources, describe_unread_lines, format_location
from ..problem_codes import NO_ROW_ORDER
from ..readers.failure_fields import has_known_outcomes
from ..readers.fields import is_partition
from ..readers.read_stats import LogSurvey
from ..readers.sequence_fields import UNNAMED_CONSUMER, is_counter, is_log_position
from ..readers.sources import Log
from ..readings import Choice, ask_lines_or_times
from ..tables import format_option, list_some, shorten
from .extents import MAX_EXTENTS, group_extents, may_have_gap
from .field_summary import FieldSummary
from .grouping import KEY_MEANINGS, describe_grouping
from .positions import explain_unusable, parse_position
from .records import LEFT_OUT, STREAM_CAUSES
from .rules import (
    GAP,
    MAX_EXAMPLES,
    REGRESSION,
    REPEAT,
    UNDECIDED,
    SequenceCounts,
    SequenceFinding,
    SequenceRules,
)

MAX_SHOWN_EXAMPLES = 5
UNDECIDED_HINTS = {
    "files": "positions go back or repeat from one file to another; name the files from the oldest to the newest, with "
    "--order lines, or give --order time; if each consumer gets all messages, give --separate",
    "streams": "positions of one key go back from one topic or sender to another; give --field channel=NAME if they "
    "count within each topic, else --field channel= --field sender=",
    "consumers": "positions go back from one consumer to another; give --field process=NAME if each must be in order "
    "only by itself; if they share the work, or the field is part of the data, give --field process= --field service= "
    "--field group= --field execution=",
    "prefixes": "the positions have several prefixes, which may share one counter; give a --parser that takes only "
    "the number if they do, or also the prefix as (?<channel>...) if each counts alone",
    "statements": "the answer depends on which lines count, and whether they are one stream; give --field text= "
    "if all are its records, or else choose with --deliver WORD --other WORD",
}
"""The reason for incomplete if findings are undecided, by what the guessed groups join."""
PAST_MIDNIGHT = Choice(
    "the times have no date, and may pass midnight; give --order lines, with the oldest file first", {}
)
UNSORTED_TIES = (
    "and the log has the newest first, but not among these; name a finer time with --field time=NAME, or export the "
    "oldest first"
)
SELECTED_LINES_HINT = (
    "the answer depends on whether the lines of --deliver are one stream, since they differ in other words or values; "
    "give --field text= if they are"
)
"""Replaces the hint for "statements" once the user has chosen the lines."""
FILTER_HINTS = {
    "status": "the answer depends on the records whose status is a failure; give --field status=NAME if that is the "
    "outcome of the handler, or --field status= if it is part of the data",
    "kind": "the answer depends on the records that were taken for sends, receipts or failures; give "
    "--field kind=NAME if they are, or --field kind= if the word is part of the data",
    "words": "the answer depends on lines that seem only to send, receive or mention a message; give --deliver WORD "
    "with the verb of the lines that count, or --field kind= --field text= if all do",
}
"""The reason for incomplete if records were left out on a guess, by the meaning of the field behind it."""
LEFT_OUT_HINTS = {
    "broken": "mend or remove them",
    "unusable": "give another --sequence",
    "no_partition": "mend or remove them, or give --field partition= if the positions do not count within partitions",
    "no_topic": "mend or remove them, or give --field channel= if all records are of one topic",
    "no_group": "mend or remove them, or give --field group= if all records are of one consumer",
    "untimed": "give --field time=NAME, or --order lines",
}
"""The remedy for each cause of `LEFT_OUT` that makes the audit incomplete."""
MAJORITY_HINTS = {
    "unnumbered": "give another --sequence, or remove them",
    "keyless": "give another --key, or none",
    "failed": "give --field status= if the status is not that of the handler",
}
"""The same for the causes that do so only if they apply to most records."""


def list_fields(names: Sequence[str]) -> str:
    """Return the first names, each in backquotes."""
    return list_some([f"`{shorten(name)}`" for name in names], MAX_SHOWN_EXAMPLES)


def _has_more_regressions(other: SequenceCounts, counts: SequenceCounts) -> bool:
    """Return whether `other` has more records that are, or may be, out of order, apart from repeats."""
    return other.count_disorder(allow_repeats=True) > counts.count_disorder(allow_repeats=True)


@dataclass
class SequenceOutcome:
    """The results of the check under each interpretation of the logs, and the verdict that follows from them."""

    rules: SequenceRules
    counts: SequenceCounts  # under the likeliest interpretation
    files: Sequence[str]  # the names of the logs, by index
    unread_reasons: Sequence[str] = ()  # the reasons why a part of the logs was not read
    logs: list[dict[str, Any]] = field(default_factory=list)  # the entries of the JSON field `logs`
    notes: Sequence[str] = ()
    sources: Sequence[Log] = ()  # the logs that were read
    grouping: Mapping[str, str] = field(default_factory=dict)  # the fields of the ordering groups, with their meanings
    named_meanings: Collection[str] = ()  # those for which the user has named a field, or none
    engine: str = LOCAL_ENGINE
    key_field: str | None = None  # without --key: the field that seems to hold keys
    time_field: str | None = None  # the field with the times of the records, be they the consumer's or the producer's
    by_time: SequenceCounts | None = None
    """If the times contradict the lines: the counts in the order of the times, unless the log was too long for that."""
    by_lines: SequenceCounts | None = None
    """If the log is violated in both orders, and `counts` are those by the times: the counts by the lines."""
    unfiltered: SequenceCounts | None = None
    """The counts with the records that only seem to be failures, sends or receipts; None if that cannot matter."""
    detailed: SequenceCounts | None = None
    """The counts if messages also differ by the fields that may be the consumer's own (the details); None if that can
    make no difference."""
    fields: FieldSummary = field(default_factory=FieldSummary)
    may_miss_fields: bool = False  # whether a field that first appears after the sampled lines may have gone unnoticed
    uses_spark: bool = False
    has_forgotten_positions: bool = False  # with --follow: whether messages have left the window
    survey: LogSurvey | None = None  # how much of each log was read
    choice: Choice | None = None  # if the answer depends on the reading
    is_violated_if_joined: bool = False  # whether the choice's command for one log is known to find a violation
    is_contested: bool = False  # whether that alone, or a field that does not decode, stands in the way of a verdict

    @property
    def _gaps_rest_on_guess(self) -> bool:
        """Whether the records that were left out on a guess fill all gaps."""
        return bool(self.counts.findings[GAP] and self.unfiltered and not self.unfiltered.findings[GAP])

    @property
    def _gaps_may_be_filled(self) -> bool:
        """Whether the records that could not be used are enough to fill all gaps."""
        return self.counts.missing <= sum(self.counts.left_out[cause] for cause in LEFT_OUT_HINTS)

    @property
    def _regressions_rest_on_order(self) -> bool:
        """Whether there are regressions in the order of the lines, but none is known in that of the times."""
        has_none_by_time = self.counts.has_contrary_times and not (self.by_time and self.by_time.findings[REGRESSION])
        return bool(self.counts.findings[REGRESSION]) and (has_none_by_time or self.counts.may_pass_midnight)

    @property
    def _repeats_rest_on_details(self) -> bool:
        """Whether the repeats are mere ties if the details belong to the messages."""
        return bool(self.detailed and not (self.detailed.findings[REPEAT] or self.detailed.findings[REGRESSION]))

    def _list_faults(self, counts: SequenceCounts | None) -> list[SequenceFinding]:
        """Return the examples of records that are out of order."""
        if counts is None:
            return []
        kinds = (REGRESSION,) if self.rules.allow_repeats else (REGRESSION, REPEAT)
        return [one for one in counts.examples if one.kind in kinds]

    def _list_gaps(self, counts: SequenceCounts | None) -> list[SequenceFinding]:
        """Return the examples of gaps that no grouping removes, once for each template that has them."""
        if counts is None or len(counts.extents) >= MAX_EXTENTS:
            return []
        groups = group_extents(counts.extents)
        gaps = []
        for gap in (one for one in counts.examples if one.kind == GAP):
            extents = groups.get((gap.consumer, gap.stream, gap.key))
            (after_gap,) = parse_position(gap.value) or ()
            if extents:  # only an extent that reaches from below the gap to above it has that gap by itself
                around = {one.template for one in extents if one.lowest < after_gap <= one.highest}
            else:  # the group has a single extent, so there is no other grouping
                around = {gap.template}
            gaps += [gap._replace(template=template) for template in around]
        return gaps

    def _drop_retries(self, faults: list[SequenceFinding]) -> list[SequenceFinding]:
        """Remove the repeats of each template that has no more of them than attempts may have failed."""
        repeats = Counter(one.template for one in faults if one.kind == REPEAT)
        failures = self.fields.unclear_attempts + self._possible_retries
        if not self.rules.templates or (len(repeats) == 1 and repeats.total() == MAX_EXAMPLES):
            return faults  # the totals decide
        return [one for one in faults if one.kind != REPEAT or repeats[one.template] > failures]

    def _select_counting(self, faults: list[SequenceFinding]) -> list[SequenceFinding]:
        """Return the faults in templates that surely count; all of them if each template that may count has one."""
        texts = self.rules.templates
        if not texts or any(text.certain is None for text in texts):
            return faults
        certain = {name for text in texts for name in text.certain or ()}
        certain_faults = [one for one in faults if one.template in certain]
        if certain_faults:
            return certain_faults
        # At least one of the candidates reports records. If each has a fault, it does not matter which.
        faulty = {one.template for one in (*faults, *self._drop_retries(self._list_faults(self.unfiltered)))}
        candidates = {name for text in texts for name in text.candidates}
        if not candidates <= faulty:
            return []
        return [one for one in faults if one.template in candidates]

    @property
    def rests_on_templates(self) -> bool:
        """Whether the answer depends on which lines of text count, or on whether they are one stream."""
        texts = self.rules.templates
        faults = self._list_faults(self.counts) + self._list_gaps(self.counts)
        if "statements" in self._open_groupings:
            return not self.violating_kinds
        # Receipts were left out for a verb that unknown words may qualify, as in "will be processed".
        doubtful = {name for text in texts if text.certain == frozenset() for name in text.candidates}
        left_out = {one.template for one in (*self._list_faults(self.unfiltered), *self._list_gaps(self.unfiltered))}
        if self.unfiltered:
            left_out |= {one.template for one in self.unfiltered.extents if one.has_gap}
        return bool(texts and (faults or left_out & doubtful)) and not self._select_counting(faults)

    @property
    def _open_groupings(self) -> set[str]:
        """What some reading joins or sets apart, and so has a finding that is not certain (see `UNDECIDED_HINTS`)."""
        extents, causes = self.counts.extents, set(self.counts.undecided_by)
        if len(extents) >= MAX_EXTENTS:
            return causes | {"statements" if self.rules.has_statements else "prefixes"}
        for own in () if self._list_gaps(self.counts) else filter(may_have_gap, group_extents(extents).values()):
            causes.add("prefixes" if len({one.stream for one in own}) > 1 else "statements")
        return causes

    @property
    def _repeats_may_be_retries(self) -> bool:
        """Whether enough attempts may have failed to explain all repeats."""
        return self.counts.findings[REPEAT] <= self.fields.unclear_attempts + self._possible_retries

    @property
    def _possible_retries(self) -> int:
        """The messages that came again after a status that is no known success, by the lines or by the times."""
        return max(counts.possible_retries for counts in (self.counts, self.by_time) if counts)

    @property
    def _may_have_failed_afterwards(self) -> bool:
        """Whether a line with an error may be about an earlier record that looks successful, and is repeated later.

        Some consumers log "got 2", and then "error at 2". The next 2 is then a retry, and no duplicate. The counts with
        the error lines (`unfiltered`) show what each of these lines is about.
        """
        counts, unfiltered = self.counts, self.unfiltered
        if not counts.left_out["failed"] or self.fields.has_outcomes:
            return False
        if unfiltered is None or unfiltered.ties != counts.ties or unfiltered.findings[REPEAT] > MAX_EXAMPLES:
            return True
        # Counting a failure line should add either a position or a repeat. If some add neither, they lack a field, such
        # as the key or the pod, and so may be about any attempt.
        new_repeats = unfiltered.findings[REPEAT] - counts.findings[REPEAT]
        if unfiltered.pairs - counts.pairs + new_repeats < counts.left_out["failed"]:
            return True
        repeats = {one for one in counts.examples if one.kind == REPEAT}
        repeated = {(one.other_file, one.other_line) for one in repeats}
        # `other_*` locates the record that a finding repeats. Does a failure line repeat one that is repeated anyway?
        return any((one.other_file, one.other_line) in repeated for one in set(unfiltered.examples) - repeats)

    @property
    def _is_numbering_unclear(self) -> bool:
        """Whether the positions may count through several ordering groups."""
        return self.rules.numbering == "unclear" and self.counts.lanes > 1

    @property
    def has_selection(self) -> bool:
        """Whether --deliver selects the lines of some text."""
        return any(form.layout.words.selects_lines for form in self.fields.texts.values())

    @property
    def _has_several_templates(self) -> bool:
        """Whether the user may still choose among the templates of a text."""
        is_open = self.rules.has_statements and not self.has_selection
        return is_open and any(len(text.candidates) > 1 for text in self.rules.templates)

    def _list_grouping_reasons(self) -> list[str]:
        """Return the reasons for incomplete if the answer depends on which records share a numbering."""
        rules, counts = self.rules, self.counts
        reasons = {cause: UNDECIDED_HINTS.get(cause, "") for cause in sorted(counts.undecided_by)}
        if "prefixes" in self._open_groupings:
            reasons["prefixes"] = UNDECIDED_HINTS["prefixes"]
        if self.rests_on_templates:
            reasons["statements"] = SELECTED_LINES_HINT if self.has_selection else UNDECIDED_HINTS["statements"]
        if self._is_numbering_unclear and (rules.gaps or "streams" in reasons or not (counts.pairs or rules.key)):
            reasons["streams"] = (
                f"the answer depends on what `{shorten(rules.field)}` counts; give --field channel= if it counts "
                "through all subjects and keys, as in one stream of NATS, or --field channel=NAME if it counts for "
                "each value of a field, such as `subject`"
            )
        return list(reasons.values())

    def _list_identity_reasons(self) -> Iterator[str]:
        """Yield the reasons for incomplete about records with equal positions."""
        counts, detailed, fields, name = self.counts, self.detailed, self.fields, shorten(self.rules.field)
        remedy = "give --field message=NAME for the id of a message, or --field message= if the position identifies it"
        if detailed and (detailed.ties > counts.ties or _has_more_regressions(detailed, counts)):
            names = fields.differing or fields.details
            which = f"one of {list_fields(names)}" if names[1:] else list_fields(names)
            yield (
                f"records with one `{name}` differ in a field that may be the message's or the consumer's "
                f"({which}), so they may be repeats or new messages; {remedy}"
            )
        # Equal offsets or versions mean the same message. Equal times, for example, need not.
        is_specific = is_counter(self.rules.field) or is_log_position(self.rules.field) or fields.names_message
        if self.rules.allow_repeats and counts.copies and not (is_specific or fields.identity or fields.details):
            yield f"no field shows whether the records with one `{name}` are repeats or new messages; {remedy}"
        ties = (
            f"different messages have the same `{name}`, so their order was not checked ({counted(counts.ties, 'tie')})"
        )
        if counts.ties and is_counter(self.rules.field):  # it should not happen, unlike equal times
            yield f"{ties}; if it counts for each key or topic, name that field with --key or --field; else {remedy}"
        elif counts.ties and fields.finer_position:
            yield f"{ties}; `{shorten(fields.finer_position)}` may order them: give that or a finer field to --sequence"

    def _list_failure_reasons(self) -> Iterator[str]:
        """Yield a reason for incomplete if a repeat may be the retry of an attempt that is not known to have failed."""
        counts, fields = self.counts, self.fields
        if not counts.copies or REPEAT in self.violating_kinds:
            return
        # A repeat is late if it comes after a higher position: as in 1, 2, 1, but not in 1, 1, 2.
        is_late = counts.has_late_repeats or (self.by_time is not None and self.by_time.has_late_repeats)
        # Repeats between files or replicas are no findings, but may be retries all the same.
        is_allowed = self.rules.allow_repeats or not counts.findings[REPEAT]
        if is_allowed and not is_late:  # in order as duplicates, and as retries too
            return
        option = "(?<status>...) in --parser" if fields.has_parser else "--field status=NAME"
        remedy = "log `ok` or `failed` in the record of each attempt"
        remedy += "" if fields.names_status else f", and give {option}"
        if self._possible_retries:
            names = [name for name in fields.failure if not has_known_outcomes(name)] + [*fields.disposition]
            yield (
                f"{counted(self._possible_retries, 'repeat')} may follow a failure, since the first record differs in "
                f"a possible status that is no known success (one of {list_fields(names) or 'its fields'}); "
                f"{remedy}, or give --field status= if none failed"
            )
        elif not (counts.findings[REPEAT] or self.rules.allow_repeats):  # each replica may get all messages
            return
        elif fields.unclear_attempts:
            by = f" ({list_fields(fields.failure)})" if fields.failure else ""
            if fields.has_parser and fields.has_outcomes:  # the statuses say nothing about the other lines
                remedy = "remove such lines if they are about no attempt"
            yield (
                f"{counted(fields.unclear_attempts, 'record')} may report a failure{by}, "
                f"so a repeat may be a retry; {remedy}, or give --field status= if none failed"
            )
        elif counts.left_out["failure_lines"] or self._may_have_failed_afterwards:
            yield f"some lines report a failure, so a repeat may be a retry that came too late; {remedy}"

    def ask_for_order(self) -> Choice | None:
        """Return a choice if the order of the lines and that of the times give different answers."""
        counts, by_time = self.counts, self.by_time
        if not counts.has_contrary_times and not counts.may_pass_midnight:
            return None
        if counts.may_pass_midnight or (by_time and by_time.may_pass_midnight):
            return PAST_MIDNIGHT
        if by_time is None:
            return ask_lines_or_times("the times contradict the order of the lines", self.time_field)
        # Name one regression that only one of the two orders has.
        if self._regressions_rest_on_order:
            having, lacking, examples = "lines", "times", counts.examples
        elif not counts.findings[REGRESSION]:
            having, lacking, examples = "times", "lines", by_time.examples
        else:
            return None
        for one in examples:
            if one.kind == REGRESSION or (one.kind == UNDECIDED and not counts.findings[UNDECIDED]):
                doubt = f"in the order of the {having}, but not in that of the {lacking}, {self.format_finding(one)}"
                if any(log.form.layout.guesses_dates for log in self.sources):
                    return Choice(f"{doubt}; write the dates as YYYY-MM-DD, or give --order lines", {})
                return ask_lines_or_times(doubt, self.time_field)
        return None

    def _list_filter_reasons(self) -> list[str]:
        """Return a reason for incomplete if the records that a guess left out change the answer.

        A real send, receipt or failed attempt has a position that some other record has too. So the guess is doubtful
        if the lines that it left out fill the gaps, hold a different message that comes late, or bring both new
        positions and more disorder.
        """
        counts, unfiltered, allow_repeats = self.counts, self.unfiltered, self.rules.allow_repeats
        if unfiltered is None:
            return []
        has_own_positions = unfiltered.lanes + unfiltered.pairs > counts.lanes + counts.pairs
        is_worse = unfiltered.count_disorder(allow_repeats) > counts.count_disorder(allow_repeats)
        is_worse |= unfiltered.has_contrary_times and not counts.has_contrary_times
        has_late_message = unfiltered.ties > counts.ties and _has_more_regressions(unfiltered, counts)
        has_late_message &= bool(counts.left_out["failed"])
        # Beside mere receipts, acknowledgements are the only sign of the order in which the work ended.
        if not all(text.has_deliveries for text in self.rules.templates) and counts.left_out["receipts"]:
            has_late_message |= unfiltered.findings[REGRESSION] > counts.findings[REGRESSION]
        if not (self._gaps_rest_on_guess or has_late_message or (has_own_positions and is_worse)):
            return []
        causes = [cause for cause in self.rules.guessed_causes if counts.left_out[cause]]
        kind = "words" if self.rules.has_statements else "kind"
        return list(dict.fromkeys(FILTER_HINTS["status" if cause == "failed" else kind] for cause in causes))

    @property
    def violating_kinds(self) -> list[str]:
        """The kinds of findings that occur and are violations."""
        kinds = {one.kind for one in self._list_violations()}
        return [kind for kind in (REGRESSION, REPEAT, GAP) if kind in kinds]

    def _list_violations(self) -> list[SequenceFinding]:
        """Return the examples that are violations."""
        if self.is_contested:
            return []
        is_doubtful = self._repeats_rest_on_details or self._repeats_may_be_retries
        violates = {
            REGRESSION: not self._regressions_rest_on_order,
            REPEAT: not (self.rules.allow_repeats or is_doubtful),
            GAP: not (self._gaps_rest_on_guess or self._gaps_may_be_filled or self._is_numbering_unclear),
        }
        faults = [one for one in (*self._list_faults(self.counts), *self._list_gaps(self.counts)) if violates[one.kind]]
        return self._select_counting(self._drop_retries(faults))

    @property
    def first_violation(self) -> SequenceFinding:
        """The first example of the worst kind that is a violation. There must be one."""
        worst = self.violating_kinds[0]
        return next(example for example in self._list_violations() if example.kind == worst)

    @property
    def verdict(self) -> Verdict:
        """The verdict on all logs together."""
        if self.violating_kinds:
            return Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.list_incomplete_reasons() else Verdict.HOLDS

    @property
    def shared_positions(self) -> int:
        """The records whose position another replica of their consumer had first. They are not taken as repeats."""
        counts = self.counts
        return max(0, counts.copies - counts.findings[REPEAT])

    def list_incomplete_reasons(self) -> list[str]:
        """Return the reasons why not everything was checked, each with its remedy."""
        counts = self.counts
        if self.is_contested and self.survey and (undecoded := self.survey.list_decoding_reasons()):
            return undecoded
        reasons = [self.choice.reason] if self.choice and self.is_contested else []
        reasons += [*self.unread_reasons, *self._list_grouping_reasons()]
        reasons += [order.reason] if (order := self.ask_for_order()) else []
        reasons += self._list_filter_reasons()
        reasons += [*self._list_failure_reasons(), *self._list_identity_reasons()]
        if counts.has_equal_times:
            remedy = UNSORTED_TIES if counts.is_newest_first else NO_ROW_ORDER
            reasons.append(f"records with different positions have the same time, {remedy}")
        reasons += self._list_left_out_reasons()
        if self.rules.gaps and self.shared_positions and not (counts.undecided_by or self.is_contested):
            reasons.append(
                "several replicas or files have the same positions, so one may hide a gap of another; if each must "
                "have all, give --process each, or audit each file alone"
            )
        return reasons if reasons or self.violating_kinds else self._list_evidence_reasons()

    def list_omissions(self) -> list[str]:
        """Return the reasons for incomplete that are about records which were not compared at all.

        Only these matter beside a violation. The others are choices, under each of which the violation stands.
        """
        return [*self.unread_reasons, *self._list_left_out_reasons()]

    def _list_left_out_reasons(self) -> Iterator[str]:
        counts, left_out = self.counts, self.counts.left_out
        for cause, remedy in LEFT_OUT_HINTS.items():
            if cause == "unusable" and (first := counts.first_unusable):
                location = format_location({"file": self.files[first.file], "line": first.line})
                remedy = f"`{shorten(first.value)}` ({location}) {explain_unusable(first.value, self.rules.field)}"
            if cause == "untimed" and self.fields.has_parser:
                remedy = "give (?<time>...) in --parser, or --order lines"
            if cause in STREAM_CAUSES and self._has_several_templates:
                remedy = "say which lines count, with --deliver WORD --other WORD"
            if left_out[cause]:
                yield f"{LEFT_OUT[cause]}: {left_out[cause]:,}; {remedy}"
        if sum(left_out[cause] for cause in MAJORITY_HINTS) > counts.records:
            cause = max(MAJORITY_HINTS, key=left_out.__getitem__)
            yield f"most records were left out: {self._list_left_out()}; {MAJORITY_HINTS[cause]}"

    def _list_evidence_reasons(self) -> list[str]:
        """Return a reason for incomplete if no two positions were compared, with its likeliest cause."""
        counts, left_out = self.counts, self.counts.left_out
        reason = f"no consumer has two positions in one {self._describe_group()}"
        reason += f"; left out: {self._list_left_out()}" if +left_out else ""
        remedy = "give another --key, or none" if self.rules.key and counts.records > 1 else "audit a longer log"
        if self.fields.divider and counts.lanes > 1:
            meaning, name = self.fields.divider
            reason += f", with `{shorten(name)}` taken for the {meaning}"
            remedy = f"give --field {meaning}= if that is wrong; else {remedy}"
        elif any(log["passed_over"]["count"] for log in self.logs):
            remedy = f"give --parser if the lines that were passed over are records; else {remedy}"
        if verbs := self.fields.other_verbs:
            reason = f"the records with {list_fields(verbs)} were left out, since that is no known word for a delivery"
            remedy = f"if the consumer took them, give {format_option('--deliver', ','.join(verbs))}"
        elif left_out["receipts"]:
            remedy = "to check the receipts instead, give the word of the deliveries to --other"
        elif left_out["sends"] and not counts.records:
            reason, remedy = "the log has only sends", "to check these, give their word to --deliver"
        checked = require_evidence(Verdict.HOLDS, counts.pairs, reason=reason, remedy=remedy)
        return [checked.note] if checked.note else []

    def _list_left_out(self) -> str:
        left_out = self.counts.left_out
        return ", ".join(f"{label} ({left_out[cause]:,})" for cause, label in LEFT_OUT.items() if left_out[cause])

    def _describe_group(self) -> str:
        return f"`{shorten(self.rules.key)}`" if self.rules.key else "stream"

    def format_finding(self, one: SequenceFinding) -> str:
        """Return a sentence on a finding, without the location of its record."""
        name, value, other = shorten(self.rules.field), shorten(one.value), shorten(one.other_value)
        where = f"line {one.other_line}"
        if one.other_file != one.file:
            where = format_location({"file": self.files[one.other_file], "line": one.other_line})
        if one.kind == GAP:
            text = f"has no {name} between {other} ({where}) and {value}"
        elif one.kind == REPEAT or value == other:
            text = f"got {name} {value} again (first in {where})"
        else:
            text = f"got {name} {value} after {other} ({where})"
        within = "in partition" if self.rules.has_bare_partitions else "in"
        key = None if one.key == one.stream and is_partition(self.rules.key or "") else one.key
        group = [f"{word} {shorten(part)}" for word, part in (("for key", key), (within, one.stream)) if part]
        consumer = shorten(one.consumer)
        if self.rules.has_separate_runs and one.consumer.endswith(f"/{UNNAMED_CONSUMER}"):
            consumer = f"{UNNAMED_CONSUMER} of {shorten(one.consumer.removesuffix(f'/{UNNAMED_CONSUMER}'))}"
        return " ".join([consumer, text, *group])

    def format_totals(self) -> str:
        """Return the number of findings of each kind that is a violation, and of the records."""
        parts = [counted(self.counts.findings[kind], kind) for kind in self.violating_kinds]
        return f"{', '.join(parts)} in {counted(self.counts.records, 'record')}"

    def describe_rise(self) -> str:
        """Return what "holds" means here, such as "`seq` rises for each `table`"."""
        name, groups = shorten(self.rules.field), describe_grouping(list(self.grouping))
        if not self.rules.gaps:
            return f"`{name}` rises {groups}"
        if self.rules.key and "key" not in self.rules.gap_columns:
            wider = [other for other, meaning in self.grouping.items() if meaning not in KEY_MEANINGS]
            return f"`{name}` rises {groups}, and without a gap {describe_grouping(wider)}"
        return f"`{name}` rises without a gap {groups}"

    def format_headline(self) -> str:
        """Return the result in one sentence."""
        return append_restrictions(self._state_verdict(), self.list_restrictions())

    def _state_verdict(self) -> str:
        counts, compared = self.counts, f"compared {describe_grouping(list(self.grouping))}"
        if self.violating_kinds:
            return f"violated: {self.format_finding(self.first_violation)}; {self.format_totals()}, {compared}"
        if reasons := self.list_incomplete_reasons():
            grouping = f" (records were {compared})" if counts.findings.total() else ""
            return printable(f"incomplete: {reasons[0]}{grouping}")
        records = counted(counts.records, "record")
        scope = f"in the {records} of the log" if self.grouping else f"in its {records}"
        text = f"holds: {self.describe_rise()}, {scope}; {counted(counts.pairs, 'ordered pair')} compared"
        if counts.findings[REPEAT]:
            text += f"; {counted(counts.findings[REPEAT], 'repeat')} allowed"
            text += "" if self.fields.identity or self.fields.details else " (known only by the position)"
        return text

    def list_restrictions(self) -> list[str]:
        """Return the clauses of the headline on what the audit has left out or assumed."""
        assumed = describe_missing_resources(self.logs)
        if self.violating_kinds:
            return [*assumed, *self._list_assumptions_of_violation()]
        if self.verdict == Verdict.HOLDS:
            if self.rules.watches_lines:
                assumed.append(
                    f"assuming that `{shorten(self.time_field or 'time')}` orders the rows of different parts"
                )
            return [*assumed, *describe_unread_lines(self.logs), *self._describe_unchecked()]
        return assumed

    def _list_assumptions_of_violation(self) -> Iterator[str]:
        kinds, by_time = self.violating_kinds, self.by_time
        times = f"`{shorten(self.time_field or 'time')}`"
        if self.by_lines:
            regressions = counted(self.by_lines.findings[REGRESSION], "regression")
            yield f"that is in the order of {times}, and the lines have {regressions} (--order lines)"
        elif REGRESSION in kinds and by_time and by_time.findings[REGRESSION] < self.counts.findings[REGRESSION]:
            regressions = counted(by_time.findings[REGRESSION], "regression")
            yield f"that is in the order of the lines, and {times} has {regressions} (--order time)"
        if GAP in kinds:  # an unread line may have the missing position
            yield from describe_unread_lines(self.logs)
        if REGRESSION in kinds and self.has_forgotten_positions:
            yield "a repeat from before the --window counts as a regression"
        if REGRESSION in kinds and self.rules.field.endswith("source.pos"):
            yield "assuming no failover to another MySQL server"

    def _describe_unchecked(self) -> list[str]:
        counts = self.counts
        omitted = [self._list_left_out()] if +counts.left_out else []
        if counts.ties:
            omitted.append(f"the order of different messages with one position ({counted(counts.ties, 'tie')})")
        if self.may_miss_fields and counts.copies:
            omitted.append("fields that the first records lack")
        if self.time_field and not (self.rules.order or self.rules.watches_times):
            omitted.append("the timestamps, which are the producer's or the broker's")
        if not self.rules.gaps:
            omitted.append("gaps (--gaps)")
        return [f"not checked: {', '.join(omitted)}"] if omitted else []
