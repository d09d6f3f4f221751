"""What is known about the delivery rule of a model that is not proved, as text and as JSON."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.render.report import describe_proof_scope
from precede.checker.search.beyond.result import Samples
from precede.checker.support.progress import counted

if TYPE_CHECKING:
    from ..findings import ProofFindings

MAX_EVENTS_SHOWN = 12
NOT_SEPARATED = "no rule could be separated"


class Difference(NamedTuple):
    """How a model departs from its rule, at the end of a run of so many processes."""

    text: str
    processes: int
    events: list[str]

    def lines(self) -> Iterator[str]:
        """Yield the difference with the end of its run."""
        yield f"  {self.text}, after this run of {self.processes} processes:"
        if earlier := self.events[:-MAX_EVENTS_SHOWN]:
            yield f"    ({counted(len(earlier), 'earlier event')}, which --json lists)"
        yield from (f"    {event}" for event in self.events[-MAX_EVENTS_SHOWN:])


@dataclass
class RuleResult:
    """The attempt to prove the rule, and the comparison of the model with it. Fields are named as in the model."""

    buffer: str
    proof: ProofFindings | None = None
    """The proof of the rule, if at least one property has one."""
    reason: str | None = None
    """Why the rule, or one of its properties, is not proved."""
    direct_model: str | None = None  # how to write the proved rule as a model of its own
    skipped: list[str] = field(default_factory=list)  # the other fields that are not compared with the rule's
    agrees_within: Bounds | None = None  # set once all runs within this bound have shown no difference
    long_runs: Samples | None = None
    difference: Difference | None = None
    uncompared: str | None = None  # why the comparison did not end

    @property
    def agrees(self) -> bool | None:
        """Whether the model follows its rule in all tried runs; None if the comparison has not ended."""
        if self.difference:
            return False
        return True if self.agrees_within and not self.uncompared else None

    def covers(self, model: ProofFindings) -> bool:
        """Return whether the model agrees with the rule, and each property that it lacks is proved of the rule."""
        return self.proof is not None and bool(self.agrees) and set(model.names) <= {*model.proved, *self.proof.proved}

    def describe_proof(self) -> Iterator[str]:
        """Yield the lines that say what is proved."""
        if self.proof is None:
            reason = str(self.reason)
            yield reason if reason.startswith(NOT_SEPARATED) else f"the delivery rule is not proved either: {reason}"
            return
        scope = describe_proof_scope(self.proof.question.bounds, self.proof.question.size)
        yield f"the delivery rule is proved for {scope}: {', '.join(self.proof.proved)}"
        yield "  the rule is what `receive` does when no other packet waits"
        if self.reason:
            yield f"  {self.reason}"

    def describe_comparison(self) -> Iterator[str]:
        """Yield the lines that say what is only tested."""
        yield f"the code for {self.buffer} is not proved, and {self._describe_agreement()}"
        if self.difference:
            yield from self.difference.lines()
        elif self.uncompared:
            yield f"  the comparison is incomplete: {self.uncompared}"
        elif self.long_runs:
            yield f"  it also agrees in {self.long_runs.describe_runs()}"
        if self.skipped and self.agrees_within:
            yield f"  not compared with the rule's state: {', '.join(self.skipped)}"

    def _describe_agreement(self) -> str:
        if self.difference:
            return "differs from the rule"
        if not (bounds := self.agrees_within):
            return "was not compared with the rule"
        sends = counted(bounds.sends, bounds.dests)
        runs = f"all runs of {bounds.processes} processes with at most {sends}"
        has_faults = self.proof is not None and any(self.proof.question.bounds.faults)
        return f"agrees with the rule in {runs}{', without faults' if has_faults else ''}"

    def as_json(self) -> dict[str, Any]:
        """Return the field `rule` of a theorem."""
        proof, bounds = self.proof, self.agrees_within
        invariant = proof.invariant if proof is not None else []
        agreeing = [sample for sample in self.long_runs.taken if not sample.failing] if self.long_runs else []
        return {
            "buffer": self.buffer,
            "proved": proof.proved if proof is not None else [],
            "reason": self.reason,
            "direct_model": self.direct_model,
            "channel": None if proof is None else proof.question.bounds.channel,
            "invariant": [{"about": conjunct.holder, "text": conjunct.text} for conjunct in invariant],
            "hypotheses": proof.hypotheses if proof is not None else [],
            "agrees": self.agrees,
            "agrees_within": bounds and {"processes": bounds.processes, "sends": bounds.sends},
            "long_runs": [{"processes": one.size.processes, "messages": one.sends} for one in agreeing],
            "skipped_fields": self.skipped,
            "difference": self.difference and self.difference._asdict(),
        }
