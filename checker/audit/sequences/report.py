"""Present the `SequenceOutcome` of an audit with --sequence as text and as JSON."""

from collections.abc import Iterable, Iterator
from typing import Any

import pyarrow as pa
from rich.text import Text

from precede.checker.core.trace.values import printable
from precede.checker.support.formats.audit import SEQUENCE_AUDIT
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict
from ..output.report import HEADLINE_STYLES, MAX_SHOWN, AuditResult, format_location, format_logs_read
from ..readings import format_readings
from ..tables import SEQUENCE_VIOLATIONS, format_option, list_some, shorten
from .advice import Alternative, describe_groupings, mostly_falls
from .line_contrast import describe_templates, format_templates
from .outcome import MAX_SHOWN_EXAMPLES, SequenceOutcome, list_fields
from .rules import (
    GAP,
    KINDS,
    REGRESSION,
    REPEAT,
    UNDECIDED,
    SequenceFinding,
)
from .samples import is_tried_whole


class SequenceResult(AuditResult):
    """The verdict of an audit with `sequence`; true if it `holds`. `outcome.counts` has the findings."""

    def __init__(
        self,
        outcome: SequenceOutcome,
        command: str = "precede audit ...",
        alternative: Alternative | None = None,
        readings: Iterable[dict[str, str]] = (),
    ) -> None:
        templates = describe_templates(outcome, command)
        super().__init__(outcome.verdict, None, templates=templates, readings=readings)
        self.outcome, self._alternative = outcome, alternative

    @property
    def keys(self) -> dict[str, list[str]]:
        """With `key`: the keys with a "regression", with a "repeat", with a "gap", and with an "undecided" order."""
        return {kind: self.outcome.counts.keys.get(kind, []) for kind in KINDS}

    def lines(self) -> Iterable[Text | str]:
        """Return the verdict, the first findings of each kind, and how the logs were read."""
        outcome = self.outcome
        yield Text(outcome.format_headline(), style=HEADLINE_STYLES[self.verdict])
        if self._alternative:
            yield Text(self._alternative.text)
        if self.verdict == Verdict.INCOMPLETE:
            doubts = [f"also: {reason}" for reason in outcome.list_incomplete_reasons()[1:]]  # the headline has one
        else:
            doubts = [f"not fully checked: {reason}" for reason in outcome.list_omissions()]
        yield from (Text(printable(doubt), style="yellow") for doubt in doubts[:MAX_SHOWN])
        lines = [*format_readings(self._readings, outcome.format_headline()), *self._format_advice()]
        if self._templates:
            lines += ["", f"{self._templates['file']}:"] if outcome.files[1:] else [""]
            lines += format_templates(self._templates)
        lines += [*(line for kind in KINDS for line in self._format_kind(kind)), ""]
        lines += format_logs_read(outcome.logs, MAX_SHOWN)
        lines += self._format_interpretation()
        if outcome.uses_spark:
            lines.append(f"audited by {outcome.engine}")
        lines += (f"note: {note[:300]}" for note in outcome.notes[:MAX_SHOWN])
        yield from (Text(printable(line)) for line in lines)

    def _format_interpretation(self) -> Iterator[str]:
        """Yield how failed attempts and equal positions were read, and how to change that."""
        counts, fields = self.outcome.counts, self.outcome.fields
        if failed := counts.left_out["failed"]:
            by = f", by {list_fields(fields.failure)}" if fields.failure else ""
            yield f"{counted(failed, 'failed attempt')} left out{by} (--field status=NAME or --field status= overrides)"
        if counts.ties or counts.copies:
            by = f"agree in {list_fields(fields.identity)}" if fields.identity else "have one position"
            ties = f"; {counted(counts.ties, 'tie')} between different messages" if counts.ties else ""
            yield f"records are the same message if they {by} (--field message=NAME overrides){ties}"

    def _format_advice(self) -> Iterator[str]:
        outcome, counts = self.outcome, self.outcome.counts
        if outcome.violating_kinds and outcome.key_field and not (self._alternative or is_tried_whole(outcome)):
            yield f"if only records with the same key must be in order, add {format_option('--key', outcome.key_field)}"
        if outcome.violating_kinds == [REPEAT]:
            yield "if the consumer ignores duplicates, add --allow-repeats"
        has_order = outcome.rules.order or outcome.rules.watches_times or outcome.choice or self._alternative
        if mostly_falls(counts) and not has_order:
            remedy = "save the records in the opposite order"
            yield f"most positions are lower than the one before; if the newest record comes first, {remedy}"

    def _format_kind(self, kind: str) -> Iterator[str]:
        outcome, counts = self.outcome, self.outcome.counts
        if not counts.findings[kind]:
            return
        yield ""
        heading = counted(counts.findings[kind], "undecided record" if kind == UNDECIDED else kind)
        yield f"{heading}, with {counted(counts.missing, 'missing position')}" if kind == GAP else heading
        for one in [one for one in counts.examples if one.kind == kind][:MAX_SHOWN_EXAMPLES]:
            location = format_location({"file": outcome.files[one.file], "line": one.line})
            yield f"  {location}: {outcome.format_finding(one)}"
        if keys := [shorten(key) for key in self.keys[kind]]:
            yield f"  {counted(len(keys), 'key')}: {list_some(keys, MAX_SHOWN, '... (--json has all)')}"

    def _describe_finding(self, finding: SequenceFinding) -> dict[str, Any]:
        """Return the fields of a finding, with the names of its files in place of their numbers."""
        files = self.outcome.files
        fields = finding._asdict() | {"file": files[finding.file], "other_file": files[finding.other_file]}
        del fields["template"]
        return fields

    def tabulate_violations(self) -> pa.Table:
        """Return the `SEQUENCE_VIOLATIONS` that the check has listed, by file and line."""
        kinds = self.outcome.violating_kinds
        violations = [one for one in self.outcome.counts.listed if one.kind in kinds]
        violations.sort(key=lambda one: (one.file, one.line))
        return pa.Table.from_pylist(list(map(self._describe_finding, violations)), SEQUENCE_VIOLATIONS)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede audit --sequence`."""
        outcome, counts = self.outcome, self.outcome.counts
        examples = sorted(counts.examples, key=lambda one: (KINDS.index(one.kind), one.file, one.line))
        return SEQUENCE_AUDIT.document(
            verdict=outcome.verdict,
            outcome=outcome.verdict,
            exit_code=self.exit_code,
            answer=outcome.format_headline(),
            restrictions=outcome.list_restrictions(),
            doubts=outcome.list_incomplete_reasons(),
            readings=self._readings,
            engine=outcome.engine,
            sequence=outcome.rules.field,
            key=outcome.rules.key,
            records=counts.records,
            lanes=counts.lanes,
            evaluated=counts.pairs,
            regressions=counts.findings[REGRESSION],
            repeats=counts.findings[REPEAT],
            ties=counts.ties,
            gaps=counts.findings[GAP] if outcome.rules.gaps else None,
            missing=counts.missing if outcome.rules.gaps else None,
            undecided=counts.findings[UNDECIDED],
            findings=list(map(self._describe_finding, examples)),
            templates=self._templates,
            **describe_groupings(outcome, self._alternative),
            keys=self.keys,
            not_compared=dict(sorted((+counts.left_out).items())),  # the plus drops the counts of zero
            notes=list(outcome.notes),
            logs=outcome.logs,
        )
