"""Bounded model checking with Z3: search all runs of at most K steps for a violation, and report the result.

The formulas come from `precede.proofs.bounded`. Each counterexample of Z3 is replayed on the Python model and checked
again, so a disagreement between the formulas and the model raises an error.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ..bounds import Bounds
from ..calls import ModelCalls
from ..coverage import REQUIRED_EVENTS
from ..errors import HOLDS, INCOMPLETE, STUCK, VIOLATED, UsageError
from ..formats import BOUNDED
from ..progress import counted
from ..result import Counterexample, ReceiveEvent, Schedule, SendEvent
from ..run import ImpossibleStep, Run, Transit
from ..run.explanations import explain_violation
from ..trace import Trace, record_trace
from ..trace.replay import replay

if TYPE_CHECKING:
    from precede.proofs.bounded import Algorithm, Finding, FoundStep

CHANNELS = ("unordered", "fifo", "fifo-delivery")
DESTS = ("unicast", "multicast", "broadcast")


@dataclass(frozen=True)
class BoundedResult:
    """The finding for each property within `steps` steps, with a counterexample for each violated one."""

    calls: ModelCalls
    bounds: Bounds
    steps: int
    findings: tuple[Finding, ...]
    witnesses: dict[str, Counterexample]
    stopped: str | None
    seconds: float

    def verdict_on(self, finding: Finding) -> str:
        """Return violated, holds or incomplete (the search was stopped, or the property holds vacuously)."""
        if finding.is_violated:
            return "violated"
        return "holds" if finding.steps >= self.steps and not self.nothing_judged(finding) else "incomplete"

    def nothing_judged(self, finding: Finding) -> str | None:
        """Explain why a property holds only vacuously; None if it does not, or if the search was stopped."""
        needed = REQUIRED_EVENTS[finding.name]
        if finding.is_violated or finding.steps < self.steps or needed in finding.happens:
            return None
        return f"nothing was judged: there are no {needed} in runs of at most {counted(self.steps, 'step')}"

    @property
    def verdict(self) -> str:
        """The overall verdict: violated takes precedence over incomplete, and incomplete over holds."""
        verdicts = {self.verdict_on(finding) for finding in self.findings}
        return next(v for v in ("violated", "incomplete", "holds") if v in verdicts)

    @property
    def complete(self) -> bool:
        """Whether every property was decided."""
        return all(self.verdict_on(finding) != "incomplete" for finding in self.findings)

    @property
    def exit_code(self) -> int:
        """The exit code, with the same meaning as for `precede check`."""
        if self.verdict == "violated":
            return VIOLATED if self.witnesses.keys() - {"Delivery"} else STUCK
        return HOLDS if self.verdict == "holds" else INCOMPLETE

    @property
    def shortest(self) -> str | None:
        """The violated property with the shortest counterexample, or None."""
        return min(self.witnesses, key=lambda name: len(self.witnesses[name].schedule), default=None)

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object that `--json` prints."""
        properties = {
            found.name: {
                "verdict": self.verdict_on(found),
                "trace_length": found.steps if found.is_violated else None,
                "holds_up_to": found.steps - found.is_violated,
                "note": self.nothing_judged(found),
                "explanation": self.witnesses[found.name].explanation if found.is_violated else None,
                "seconds": round(found.seconds, 3),
            }
            for found in self.findings
        }
        return BOUNDED.document(
            model=self.calls.loaded.name,
            readings=self.calls.loaded.readings,
            settings=self.calls.loaded.settings,
            bounds=self.bounds.as_json(),
            steps=self.steps,
            complete=self.complete,
            stopped=self.stopped,
            verdict=self.verdict,
            exit_code=self.exit_code,
            properties=properties,
            seconds=round(self.seconds, 3),
        )


def load_encoding(calls: ModelCalls) -> Algorithm:
    """Return the SMT encoding of a model. Raises UsageError if the model, a reading or a parameter has none."""
    from precede.proofs.bounded import ALGORITHMS

    loaded = calls.loaded
    if loaded.name not in ALGORITHMS:
        raise UsageError(f"{loaded.name} is not written as formulas; {', '.join(ALGORITHMS)} are (use `precede check`)")
    try:
        return ALGORITHMS[loaded.name](loaded.readings, loaded.settings)
    except ValueError as error:
        raise UsageError(f"{loaded.name}: {error} (use `precede check`)") from None


def select_encoded_properties(properties: Iterable[object], algorithm: Algorithm) -> tuple[str, ...]:
    """Return the names of the properties. Raises UsageError for one that has no SMT encoding."""
    from precede.proofs.bounded import PROPERTIES

    names = []
    for property in properties:
        if not isinstance(property, str) or property not in PROPERTIES:
            raise UsageError(
                f"--property {getattr(property, 'name', property)}: only {', '.join(PROPERTIES)} are formulas here"
            )
        if property == "Minimality" and not algorithm.has_facts:
            raise UsageError(
                f"--property Minimality: {algorithm.name} does not say what its control information asserts"
            )
        names.append(property)
    return tuple(names)


def build_counterexample(calls: ModelCalls, bounds: Bounds, finding: Finding) -> Counterexample:
    """Replay Z3's run on the Python model, and return its schedule with an explanation of the violation.

    Raises AssertionError if the run is impossible or violates nothing: the encoding then disagrees with the model.
    """
    if finding.run is None:
        raise ValueError(f"{finding.name} is not violated")
    try:
        schedule, run = execute_steps(calls, bounds, finding.run)
    except ImpossibleStep as error:
        raise AssertionError(f"the model cannot do what Z3 found: {error}") from error
    try:
        witness = explain_violation(run, finding.name, schedule)
    except AssertionError as error:
        raise AssertionError(f"the run that Z3 found does not violate {finding.name} of the model: {error}") from error
    trace = record_schedule(calls, bounds, finding.name, witness)
    if replay(trace).violation != "there":
        raise AssertionError(f"the run that Z3 found does not violate {finding.name} of the model")
    return witness


def record_schedule(calls: ModelCalls, bounds: Bounds, property: str, witness: Counterexample) -> Trace:
    """Record the counterexample as a trace."""
    return record_trace(calls, bounds, witness.schedule, property=property, witness=witness, source="precede bounded")


def execute_steps(calls: ModelCalls, bounds: Bounds, steps: Sequence[FoundStep]) -> tuple[Schedule, Run]:
    """Execute Z3's steps on the Python model; return them as a schedule, with the resulting run."""
    run = Run(calls, bounds)
    transmitted: list[tuple[Transit, ...]] = []
    schedule = []
    for step in steps:
        event = _to_event(run, step, transmitted)
        schedule.append(event)
        transmitted.append(run.apply(event).transmitted)
    return tuple(schedule), run


def _to_event(run: Run, step: FoundStep, transmitted: Sequence[tuple[Transit, ...]]) -> SendEvent | ReceiveEvent:
    if step.kind == "send":
        return SendEvent(step.process, step.dests, step.depends_on)
    matching = [t for t in transmitted[step.taken_from - 1] if t.packet.to == step.process]
    matching = [t for t in matching if (t.message is None) == (step.kind == "signal")]
    if not matching:
        raise ImpossibleStep(f"process {step.process} receives what step {step.taken_from} does not transmit")
    transit = matching[0]
    alternative = step.depends_on if run.calls.loaded.readings.get("GK-9") == "b" else 0
    if run.is_short:
        return ReceiveEvent(step.process, transit.message, alternative)
    return ReceiveEvent(step.process, transit.message, alternative, transit.packet.sender, run.place_of(transit))
