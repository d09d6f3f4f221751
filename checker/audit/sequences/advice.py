"""Find another grouping or order of the records under which an audit with --sequence would answer otherwise.

The audit groups records by the names of their fields. So two healthy streams would be "violated" if their field has an
unknown name. A `Sample` shows which other options are worth a try. If they are a plausible reading, they are tried on
the whole log, and a violation that they undo makes the audit incomplete. Otherwise the report only adds their command.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from typing import Any, Literal, NamedTuple

import pyarrow as pa

from precede.checker.core.trace.values import printable
from precede.checker.support.errors import PrecedeError
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict
from ..readers.detection import CONSOLE, ReadOptions
from ..readers.encodings import Line
from ..readers.fields import to_string
from ..readers.sequence_fields import is_offset
from ..readers.text_templates import is_redelivery_mark
from ..readers.times import parse_times
from ..readings import Choice, ask_lines_or_times, require_agreement
from ..tables import shorten
from .grouping import (
    CONSUMER_MEANINGS,
    KEY_MEANINGS,
    STREAM_MEANINGS,
    ask_for_grouping,
    describe_grouping,
    list_falls,
    list_guessed_fields,
)
from .outcome import SequenceOutcome
from .positions import rank_positions
from .rules import GAP, REGRESSION, REPEAT, UNDECIDED, SequenceCounts, SequenceFinding, SequenceRules
from .samples import Sample, can_regroup, read_sample

MAX_TRIED_FIELDS = 3
"""Of each sort. A trial takes some hundredths of a second, and the likeliest fields come first."""
MIN_EPOCH_TIME = 1e9
"""A field without the name of a time is taken for one only if its values are dates since 2001, in any unit."""
ORDER_DOUBT = "the answer depends on whether the newest record comes first"
TOPICS_QUESTION = (
    "the offsets lie as far apart as those of several topics, and the log names no topic; audit each topic alone"
)
NO_KEY_MEANINGS = ("sequence", "leading", "subposition", "epoch", "time", "kind", "status", "possible_status")
"""Grouping by a status, say, would hide each retry, but no counter runs for each status."""


class Variant(NamedTuple):
    """A change of the options: another --key, further values of --field, and another --order."""

    key: str | None = None
    fields: tuple[str, ...] = ()
    order: Literal["time", "lines"] | None = None

    def list_changes(self) -> dict[str, Any]:
        """Return the keywords for `readings.Restate`."""
        changes = {"key": self.key, "field": self.fields, "order": self.order}
        return {name: value for name, value in changes.items() if value}


class Setup(NamedTuple):
    """The options of an audit, and the command that has them."""

    reading: ReadOptions
    rules: SequenceRules
    command: str


Configure = Callable[[Variant], Setup]
"""Applies a variant to the user's options. Raises UsageError if they conflict."""


class Alternative(NamedTuple):
    """Another way to audit the logs, with its result on the sample. The fields are those of the JSON."""

    grouping: list[str]
    verdict: Verdict
    sampled_records: int | None  # None if the sample has all records
    command: str
    text: str


class _Trial(NamedTuple):
    """A variant, with its outcome on the sample and its command."""

    variant: Variant
    outcome: SequenceOutcome
    command: str


_Found = tuple[_Trial, Alternative | None]
"""A trial, and the advice to print if it is no rival reading; None if the sample shows nothing."""


def compare_alternatives(
    outcome: SequenceOutcome,
    configure: Configure,
    audit_whole: Callable[[Setup], SequenceOutcome] | None,
    first_lines: Sequence[Line] = (),
) -> tuple[SequenceOutcome, Alternative | None]:
    """Return the outcome, with a choice if another reading undoes its violation; or else the likeliest advice.

    If the log cannot be read again, give its `first_lines` in place of `audit_whole`.
    """
    logs, alternative = outcome.sources, None
    if outcome.is_contested or not (_count_faults(outcome) and all(map(can_regroup, logs))):
        return outcome, None
    with suppress(PrecedeError, OSError):  # the audit itself is finished, and stands without advice
        sample = Sample.of_lines(logs[0], first_lines) if first_lines else read_sample(logs)
        for trial, advice in _Search(outcome, configure, sample).list_alternatives():
            if trial.variant.order and outcome.verdict == Verdict.VIOLATED:  # even a violation has other findings
                order = ask_lines_or_times(ORDER_DOUBT, trial.outcome.time_field, **trial.variant.list_changes())
                return replace(outcome, choice=order, is_contested=True), None
            if not (_rises(trial.outcome) and (choice := _ask(outcome, trial))):
                alternative = advice
                break
            verdict = trial.outcome.verdict if sample.is_whole else None
            if audit_whole and not verdict:
                verdict = audit_whole(configure(trial.variant)).verdict
            if (verdict or advice) and require_agreement([outcome.verdict, verdict], choice):
                return replace(outcome, choice=choice, is_contested=True), None
    if _may_mix_topics(outcome):
        choice = Choice(TOPICS_QUESTION, {"all records are of one topic": {"field": ["channel="]}})
        return replace(outcome, choice=require_agreement([outcome.verdict, None], choice), is_contested=True), None
    return outcome, alternative


def _falls_far(counts: SequenceCounts) -> bool:
    """Return whether a position falls by more than there are records, as from one counter to another."""
    return any(high - low > counts.records for high, low in list_falls(counts))


def _may_hide_streams(outcome: SequenceOutcome) -> bool:
    """Return whether the faults look like several counters. A few swapped neighbours do not, least of all offsets."""
    counts, rules = outcome.counts, outcome.rules
    is_frequent = 4 * _count_faults(outcome) >= counts.records and not is_offset(rules.field)
    has_signs = counts.copies or counts.ties or counts.findings[GAP] > 0
    if not rules.key or is_offset(rules.field):  # else the user has said what counts, unless it starts again
        has_signs = has_signs or is_frequent or _falls_far(counts)
    is_stated = not {*STREAM_MEANINGS, *CONSUMER_MEANINGS}.isdisjoint(outcome.named_meanings)
    return bool(has_signs) and not (is_stated or rules.replicas)


def _may_mix_topics(outcome: SequenceOutcome) -> bool:
    """Return whether a violation may come from the several topics that a console consumer prints as one."""
    is_from_console = any(log.format == CONSOLE for log in outcome.sources)
    lacks_topic = "channel" not in {*outcome.grouping.values(), *outcome.named_meanings}
    is_violated = outcome.verdict == Verdict.VIOLATED and is_offset(outcome.rules.field)
    return is_from_console and lacks_topic and is_violated and _falls_far(outcome.counts)


def _ask(outcome: SequenceOutcome, trial: _Trial) -> Choice | None:
    """Return the choice between a violation and a trial in which the positions rise; None if that is no reading."""
    changes = trial.variant.list_changes()
    if outcome.verdict != Verdict.VIOLATED or not _may_hide_streams(outcome):
        return None
    own, other = outcome.grouping, trial.outcome.grouping
    stated = {"channel": ""} | {meaning: name for name, meaning in own.items() if meaning == "channel"}
    options = {
        f"`{shorten(outcome.rules.field)}` counts {describe_grouping(list(other))}": changes,
        f"it counts {describe_grouping(list(own))}": {"field": list(map("=".join, stated.items()))},
    }
    return Choice(ask_for_grouping(sorted(own.keys() ^ other.keys())), options)


def describe_groupings(outcome: SequenceOutcome, alternative: Alternative | None) -> dict[str, Any]:
    """Return the JSON fields `grouping` and `alternative`."""
    return {"grouping": list(outcome.grouping), "alternative": alternative._asdict() if alternative else None}


def mostly_falls(counts: SequenceCounts) -> bool:
    """Return whether most positions are lower than the one before in their group, as far as the examples show."""
    if counts.findings[REGRESSION] <= max(1, counts.pairs // 2):
        return False
    regressions = [example for example in counts.examples if example.kind == REGRESSION]
    ranks, _ = rank_positions(pa.chunked_array([[example.value for example in regressions]], pa.string()))
    groups = defaultdict(list)
    for example, rank in zip(regressions, ranks, strict=True):
        groups[example.consumer, example.stream, example.key].append(rank)
    falls = [first > second for group in groups.values() for first, second in pairwise(group)]
    return 2 * sum(falls) >= len(falls)


def _count_faults(outcome: SequenceOutcome) -> int:
    return outcome.counts.count_disorder(outcome.rules.allow_repeats) + outcome.counts.findings[GAP]


def _rises(outcome: SequenceOutcome) -> bool:
    return outcome.counts.pairs > 0 and not _count_faults(outcome)


class _Search:
    """Tries variants of the options on a sample. `base` is the outcome of the sample with the user's own options."""

    def __init__(self, outcome: SequenceOutcome, configure: Configure, sample: Sample) -> None:
        self.outcome, self.configure, self.sample = outcome, configure, sample
        self.records = sample.list_records()
        self.base = outcome
        if not sample.is_whole:
            reading, rules, _ = configure(Variant())
            self.base = sample.audit(reading, rules, detects_fields=False)

    def list_alternatives(self) -> Iterator[_Found]:
        """Yield the alternatives, the likeliest first.

        A log whose positions mostly fall is sorted by time. Leaving out a guessed field may fill all gaps, or one more
        field in the key may remove most faults.
        """
        if mostly_falls(self.base.counts):
            yield from self._sort_by_times()
        if _count_faults(self.base):
            yield from self._fill_gaps()
            yield from self._add_keys()
        elif self.outcome.verdict == Verdict.VIOLATED and _may_hide_streams(self.outcome):
            yield from self._add_later_keys()

    def _try(self, variants: Sequence[Variant]) -> Iterator[_Trial]:
        """Yield the trial of each variant that can be given, and that compares all records."""
        for variant in variants:
            try:
                reading, rules, command = self.configure(variant)
                outcome = self.sample.audit(reading, rules)
            except PrecedeError:
                continue
            if outcome.counts.records >= self.base.counts.records:
                yield _Trial(variant, outcome, command)

    def _describe(self, trial: _Trial, result: str, condition: str = "that grouping is right") -> _Found:
        outcome = trial.outcome
        sampled = None if self.sample.is_whole else outcome.counts.records
        scope = f"in the first {counted(sampled, 'record')}, " if sampled else ""
        text = printable(f"{scope}{result}; if {condition}: {trial.command}")
        return trial, Alternative(list(outcome.grouping), outcome.verdict, sampled, trial.command, text)

    # One grouping field less

    def _fill_gaps(self) -> Iterator[_Found]:
        """Joining groups can remove gaps, but no other fault."""
        if _count_faults(self.base) > self.base.counts.findings[GAP]:
            return
        guessed = list_guessed_fields(self.outcome.grouping, self.outcome.named_meanings, self.outcome.rules)
        for name in [name for name in guessed if len(self._count_values(name)) > 1][:MAX_TRIED_FIELDS]:
            fields = (f"{guessed[name]}=",)
            variants = [Variant(fields=fields)]
            if self.outcome.rules.has_statements:  # the field would otherwise still tell the lines apart
                variants.append(Variant(fields=(*fields, "text=")))
            for trial in self._try(variants):
                if _rises(trial.outcome):
                    yield self._describe(trial, trial.outcome.describe_rise())

    # One more grouping field

    def _add_keys(self) -> Iterator[_Found]:
        improvements = []
        for name in self._list_possible_keys()[:MAX_TRIED_FIELDS]:
            for trial in self._try(self._list_key_variants(name)):
                other = trial.outcome
                if _rises(other):
                    yield self._describe(trial, other.describe_rise())
                elif self._settles_doubt(other):
                    yield self._describe(trial, _describe_fault(other))
                elif other.verdict == Verdict.VIOLATED and 2 * _count_faults(other) < _count_faults(self.base):
                    improvements.append(self._describe(trial, _describe_fault(other)))
        yield from improvements

    def _add_later_keys(self) -> Iterator[_Found]:
        """If the sample rises, a second stream can only begin after it, in a field that has one value so far."""
        constant = [name for name in self._list_free_fields() if len(self._count_values(name)) == 1]
        for name in sorted(constant, key=lambda name: name != self.outcome.key_field)[:MAX_TRIED_FIELDS]:
            yield from ((trial, None) for trial in self._try(self._list_key_variants(name)) if _rises(trial.outcome))

    def _settles_doubt(self, trial: SequenceOutcome) -> bool:
        """Return whether a trial explains all the repeats that left the audit incomplete, and has a fault instead."""
        before, after = (sum(each.counts.findings[kind] for kind in (REPEAT, UNDECIDED)) for each in (self.base, trial))
        is_settled = self.outcome.verdict == Verdict.INCOMPLETE and trial.verdict == Verdict.VIOLATED
        return is_settled and before > 0 and after == 0

    def _list_key_variants(self, name: str) -> list[Variant]:
        """Return ways to add a field. With --key, a position that is no offset counts across partitions and topics,
        unless they are a part of the key. And the gaps of offsets are sought in partitions, whatever the key."""
        rules, grouping = self.outcome.rules, self.outcome.grouping
        key = [rules.key, name] if rules.key else [name]
        streams = [other for other, meaning in grouping.items() if meaning in STREAM_MEANINGS and other != name]
        variants = [Variant(key=",".join(key))]
        if streams:
            variants.append(Variant(key=",".join([*streams, *key])))
        if rules.gaps and "partition" not in grouping.values():
            variants.append(Variant(fields=(f"partition={name}",)))
        return variants

    def _list_possible_keys(self) -> list[str]:
        """Return the recurring fields that may remove the faults. That which forms the fewest groups comes first."""
        faults = self._list_faults_to_remove()
        by_line = defaultdict(list)
        for head, line, record in self.records:
            by_line[head, line].append(record)

        def separates(name: str, fault: SequenceFinding) -> bool:
            pair = [*by_line[fault.file, fault.line], *by_line[fault.other_file, fault.other_line]]
            return len({to_string(record.get(name)) for record in pair}) > 1

        groups = {}
        for name in self._list_free_fields():
            if faults and all(separates(name, fault) for fault in faults):
                counts = self._count_values(name)
                # If only one value recurs, the others more likely mark exceptions than name streams.
                if sum(count > 1 for count in counts.values()) > 1 or name == self.outcome.key_field:
                    groups[name] = len(counts)
        return sorted(groups, key=lambda name: (name != self.outcome.key_field, groups[name]))

    def _list_faults_to_remove(self) -> list[SequenceFinding]:
        """Return the examples whose two records a further key must separate. Each is compared with an earlier one."""
        kinds = {REGRESSION, UNDECIDED, GAP} | (set() if self.outcome.rules.allow_repeats else {REPEAT})
        faults = [example for example in self.base.counts.examples if example.kind in kinds]
        repeats = [fault for fault in faults if fault.value == fault.other_value]
        return repeats if repeats and self.outcome.verdict == Verdict.INCOMPLETE else faults

    def _list_free_fields(self) -> list[str]:
        """Return the fields that could be added to the key. As a key, a guessed one such as `node` is no guess."""
        layouts = [head.log.form.layout for head in self.sample.heads]
        used = {name for layout in layouts for meaning in NO_KEY_MEANINGS for name in layout.fields.get(meaning, ())}
        used.update(name for name, meaning in self.outcome.grouping.items() if meaning in KEY_MEANINGS)
        examples: dict[str, Any] = {name: value for layout in layouts for name, value in layout.examples.items()}
        names = (name for name, value in examples.items() if not isinstance(value, dict | list | float))
        names = (name for name in names if not is_redelivery_mark(name.rpartition(".")[2]))
        return [name for name in names if name not in used and not name.startswith("(")]

    def _count_values(self, name: str) -> Counter[str]:
        return Counter(to_string(record[name]) for _, _, record in self.records if name in record)

    # Another order

    def _sort_by_times(self) -> Iterator[_Found]:
        """A log whose positions mostly fall probably has its newest record first. Any time in it can undo that."""
        if self.outcome.rules.order or self.outcome.by_time:  # the audit itself has tried the times
            return
        known = self.outcome.time_field
        variants = [Variant(order="time")] if known else []
        for name in list(filter(self._holds_times, self._list_free_fields()))[:MAX_TRIED_FIELDS]:
            variants.append(Variant(fields=(f"time={name}",), order="time"))
        for trial in self._try(variants):
            by_time = trial.outcome
            is_better = by_time.counts.is_newest_first and _count_faults(by_time) < _count_faults(self.base)
            if _rises(by_time) or is_better:
                result = by_time.describe_rise() if _rises(by_time) else "fewer records are out of place"
                result += f" in the order of `{shorten(by_time.time_field or 'time')}`"
                yield self._describe(trial, result, "the newest record comes first")

    def _holds_times(self, name: str) -> bool:
        values = [value for value in self._count_values(name) if value.isprintable()]
        times = parse_times(pa.chunked_array([values], pa.string())).to_pylist()
        return len(times) > 1 and all(time is not None and time >= MIN_EPOCH_TIME for time in times)


def _describe_fault(trial: SequenceOutcome) -> str:
    return f"{describe_grouping(list(trial.grouping))}, {trial.format_finding(trial.first_violation)}"
