"""Runs `precede check --engine z3`: bounded model checking of all runs of at most K steps.

The formulas are not translated from the Python model. They are written by hand, for a few built-in algorithms, in
`precede.proofs.bounded`, which also searches. `check_bounded` starts that search and gets one `Finding` for each
property. It replays each of Z3's counterexamples on the Python model, so a run that the model cannot take, or that
violates nothing, raises an error. `BoundedResult` turns the findings into verdicts, and `BoundedReport` prints them.

A property holds *vacuously* if no run has the events that it speaks of. Its verdict is then "incomplete".
"""

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.departures import readings_suffix
from precede.checker.core.job_result import Judgement, ResultReport
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, MINIMALITY, violation_exit_code
from precede.checker.core.result import Counterexample, ReceiveEvent, Schedule, SendEvent, describe_unchecked
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import explain_violation
from precede.checker.core.semantics.local_steps import Transit
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.recorder import record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.render.report import (
    arrange_report,
    describe_bounds,
    format_table,
    format_violated,
)
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.errors import UsageError
from precede.checker.support.formats.proofs import BOUNDED
from precede.checker.support.progress import counted
from precede.checker.support.stop_reason import Stopped, StopReason
from precede.checker.support.verdicts import (
    CheckedVerdict,
    Verdict,
    append_restrictions,
    combine_verdicts,
    require_evidence,
)
from precede.proofs import bounded
from precede.proofs.bounded import ALGORITHMS, PROPERTIES, Algorithm, Finding, FoundStep
from precede.proofs.bounded.search import ORDERED_PAIRS
from precede.proofs.framework.solver import DeadlineExceeded

CHANNELS = ("unordered", "fifo", "fifo-delivery")
DESTS = ("unicast", "multicast", "broadcast")
REASONS: dict[object, StopReason] = {KeyboardInterrupt: StopReason.INTERRUPT, DeadlineExceeded: StopReason.TIME_LIMIT}
"""The stop reason for each type of exception that ends the search."""
REQUIRED_EVENTS = {CAUSAL_ORDER.name: ("deliveries", ORDERED_PAIRS)}
"""The kinds of event that some run must have for a property to hold. The other properties need only sends."""


@dataclass(frozen=True)
class BoundedResult(Judgement):
    """The outcome (`Finding`) for each property within `steps` steps; `witnesses` has the counterexamples."""

    calls: ModelCalls
    bounds: Bounds
    steps: int
    findings: tuple[Finding, ...]
    witnesses: dict[str, Counterexample]
    stopped: str | None  # why the search ended early
    seconds: float

    def _missing_event(self, finding: Finding) -> str | None:
        """Return a kind of event that the property needs and that no run has, if there is one."""
        required = REQUIRED_EVENTS.get(finding.name, ("sends",))
        return next((kind for kind in required if kind not in finding.happens), None)

    def count_evaluated(self, finding: Finding) -> int:
        """Return 1 if Z3 has found a run with the events that the property speaks of, and 0 if it has found none."""
        return 1 if finding.is_violated or self._missing_event(finding) is None else 0

    def _decide(self, finding: Finding) -> CheckedVerdict:
        if finding.is_violated:
            return CheckedVerdict(Verdict.VIOLATED)
        if finding.steps < self.steps:
            return CheckedVerdict(Verdict.INCOMPLETE)
        reason = f"there are no {self._missing_event(finding)} in runs of at most {counted(self.steps, 'step')}"
        remedy = "give more --steps, and at least 2 --sends"
        return require_evidence(Verdict.HOLDS, self.count_evaluated(finding), reason=reason, remedy=remedy)

    def verdict_on(self, finding: Finding) -> Verdict:
        """Return violated, holds or incomplete (the search was stopped, or the property holds vacuously)."""
        return self._decide(finding).verdict

    def nothing_judged(self, finding: Finding) -> str | None:
        """Explain why a property holds only vacuously; None if it does not, or if the search was stopped."""
        return self._decide(finding).note or None

    @property
    def verdict(self) -> Verdict:
        """The overall verdict: violated takes precedence over incomplete, and incomplete over holds."""
        return combine_verdicts(map(self.verdict_on, self.findings))

    @property
    def complete(self) -> bool:
        """Whether every property was decided."""
        return all(self.verdict_on(finding) != Verdict.INCOMPLETE for finding in self.findings)

    @property
    def failure_codes(self) -> list[int]:
        """The code of each violation, as in `precede check`."""
        return [*map(violation_exit_code, self.witnesses)]

    @property
    def shortest(self) -> str | None:
        """The violated property with the shortest counterexample, or None."""
        return min(self.witnesses, key=lambda name: len(self.witnesses[name].schedule), default=None)

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object that `--json` prints."""
        properties = {}
        for finding in self.findings:
            properties[finding.name] = {
                "verdict": self.verdict_on(finding),
                "trace_length": finding.steps if finding.is_violated else None,
                "holds_up_to": finding.safe_steps,
                "evaluated": self.count_evaluated(finding),
                "note": self.nothing_judged(finding),
                "explanation": self.witnesses[finding.name].explanation if finding.is_violated else None,
                "seconds": round(finding.seconds, 3),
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
    loaded = calls.loaded
    if loaded.name not in ALGORITHMS:
        raise UsageError(f"{loaded.name} is not written as formulas; {', '.join(ALGORITHMS)} are (use `precede check`)")
    try:
        return ALGORITHMS[loaded.name](loaded.readings, loaded.settings)
    except ValueError as error:
        raise UsageError(f"{loaded.name}: {error} (use `precede check`)") from None


def select_encoded_properties(properties: Iterable[object], algorithm: Algorithm) -> tuple[str, ...]:
    """Return the names of the properties. Raises UsageError for one that has no SMT encoding."""
    names = []
    for property in properties:
        if not isinstance(property, str) or property not in PROPERTIES:
            name = getattr(property, "name", property)
            raise UsageError(f"--property {name}: only {', '.join(PROPERTIES)} are formulas here")
        if property == MINIMALITY.name and not algorithm.has_facts:
            message = f"--property Minimality: {algorithm.name} does not say what its control information asserts"
            raise UsageError(message)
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
        example = explain_violation(run, finding.name, schedule)
    except AssertionError as error:
        raise AssertionError(f"the run that Z3 found does not violate {finding.name} of the model: {error}") from error
    trace = record_schedule(calls, bounds, finding.name, example)
    if replay(trace).violation != "there":  # "there": the replay ends in the recorded violation
        raise AssertionError(f"the run that Z3 found does not violate {finding.name} of the model")
    return example


def record_schedule(calls: ModelCalls, bounds: Bounds, property: str, witness: Counterexample) -> Trace:
    """Record the counterexample as a trace."""
    return record_trace(
        calls, bounds, witness.schedule, property=property, witness=witness, source="precede check --engine z3"
    )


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
    """Convert one of Z3's steps to an event; `transmitted` has the packets of each earlier step."""
    if step.kind == "send":
        return SendEvent(step.process, step.dests, step.depends_on)
    # Z3 names a received packet by the step that transmitted it, counted from 1.
    to_receiver = [transit for transit in transmitted[step.taken_from - 1] if transit.packet.to == step.process]
    wants_signal = step.kind == "signal"
    matching = [transit for transit in to_receiver if (transit.message is None) == wants_signal]
    if not matching:
        raise ImpossibleStep(f"process {step.process} receives what step {step.taken_from} does not transmit")
    transit = matching[0]
    # Under the reading GK-9b (Gambhire and Kshemkalyani), a receipt chooses the earlier event on which it depends.
    alternative = step.depends_on if run.calls.loaded.readings.get("GK-9") == "b" else 0
    return run.build_receipt(transit, alternative)


def check_bounded(
    problem: Problem, steps: int, sends: int | None, seconds: float | None, on_text: Callable[[str], None]
) -> BoundedResult:
    """Look for a shortest violation of each property in runs of at most `steps` steps and, if given, `sends` sends.

    Raises UsageError for a model or a property that has no formulas.
    """
    calls, bounds = problem.calls, problem.bounds
    algorithm = load_encoding(calls)
    names = select_encoded_properties(problem.properties, algorithm)
    started = time.perf_counter()
    runs = bounded.Bounds(bounds.processes, sends, bounds.dests, bounds.channel)

    def on_depth(depth: int, name: str) -> None:
        on_text(f"runs of {depth} steps: {name}")

    findings = bounded.search(algorithm, runs, names, steps, time_limit=seconds, on_depth=on_depth)
    elapsed = time.perf_counter() - started
    violated = [finding for finding in findings if finding.is_violated]
    witnesses = {finding.name: build_counterexample(calls, bounds, finding) for finding in violated}
    reasons = (Stopped(f.stopped, REASONS.get(f.stopped_by, StopReason.OTHER)) for f in findings if f.stopped)
    stopped = next(reasons, None)
    return BoundedResult(calls, bounds, steps, findings, witnesses, stopped, elapsed)


def format_result(result: BoundedResult) -> list[str | Text]:
    """Format the model's name, the verdict with its bound, and a table of the properties."""
    loaded = result.calls.loaded
    rows = [["property", "verdict", "shortest counterexample", "none up to", "seconds"]]
    for finding in result.findings:
        length = f"{finding.steps} steps" if finding.is_violated else ""
        safe_depth = f"{finding.safe_steps} steps"
        rows.append([finding.name, result.verdict_on(finding), length, safe_depth, f"{finding.seconds:.2f}"])
    lines: list[str | Text] = [
        f"{loaded.name}: {result.calls.model.title}{readings_suffix(loaded.readings, loaded.model)}",
        format_verdict(result),
        "",
        *format_table(rows, right=(2, 3, 4)),
    ]
    for finding in result.findings:
        if why := result.nothing_judged(finding):
            lines.append(f"  {finding.name}: {why}")
    lines.append(f"\n  {result.seconds:.2f} s of search, building the formulas included")
    return lines


def format_verdict(result: BoundedResult) -> str:
    """Format the verdict and its bound as one sentence."""
    runs = f"runs of at most {result.steps} steps of {describe_bounds(result.bounds)}"
    if result.verdict == Verdict.VIOLATED:
        early = f"; the search ended early: {result.stopped}" if result.stopped else ""
        return f"{format_violated(result.witnesses, result.shortest)}; in {runs}{early}"
    if result.verdict == Verdict.INCOMPLETE:
        vacuous = next(filter(None, map(result.nothing_judged, result.findings)), None)
        if vacuous and not result.stopped:
            return f"incomplete: {vacuous}; in {runs}"
        return f"incomplete: {result.stopped} stopped the search; no violation found so far in {runs}"
    unchecked = describe_unchecked([finding.name for finding in result.findings], (CAUSAL_ORDER.name, DELIVERY.name))
    return append_restrictions(f"holds within the bound: for all {runs}; nothing is said of longer runs", unchecked)


@dataclass(frozen=True)
class BoundedReport(ResultReport):
    """A printable result: `precede check --engine z3` prints it, and `check(engine="z3")` returns it."""

    result: BoundedResult

    @cached_property
    def trace(self) -> Trace | None:
        """The shortest counterexample, executed and recorded; None without one."""
        result, name = self.result, self.result.shortest
        return None if name is None else record_schedule(result.calls, result.bounds, name, result.witnesses[name])

    def lines(self) -> list[Text]:
        """Return the verdict, the shortest counterexample if there is one, and the table of properties."""
        heading, verdict, *summary = format_result(self.result)
        return arrange_report(heading, [verdict], counterexample_lines(self.trace) if self.trace else [], summary)
