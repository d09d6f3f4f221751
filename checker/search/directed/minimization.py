"""`precede trace shrink`: shrinks a recorded violation, then explores smaller bounds for a still smaller one.

`shrinking` only removes or merges parts of the given run, so it ends with a *locally minimal* one. A different run may
be smaller. If 3 processes, 3 sends and 7 steps are left, this module model-checks 2 processes, then 2 sends, then looks
for a shorter run within the same bound. Any violation that it finds is shrunk in turn. If all three searches finish
without one, the run is *proved smallest*.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from time import perf_counter
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem, SearchOptions
from precede.checker.core.properties import UserProperty, property_name, select_properties
from precede.checker.core.result import Counterexample
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import explain_lasso, replay_and_explain
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.recorder import record_trace
from precede.checker.core.trace.values import printable
from precede.checker.support.errors import PrecedeError, UsageError
from precede.checker.support.formats.results import SHRUNK
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import INTERRUPTED, is_interrupt
from precede.checker.support.verdicts import Verdict
from precede.models.references import split_file_reference
from ..dispatch import model_check
from .intents import ViolatingRun
from .shrinking import Shrinker, measure_run

MAX_STATES = 3_000_000
"""The most global states in one exploration."""
SOURCE = "precede trace shrink"
MINIMIZED = ("processes", "sends", "steps")
"""The quantities to minimise, the most important first."""
ORDER_NOTE = "the fewest processes count first, then the fewest sends, then the fewest steps"
SINGULAR = {"processes": "process", "sends": "send", "steps": "step", "destinations": "destination"}
QUANTITIES = tuple(SINGULAR)
"""The fields of `RunSize` that are reported."""


def shrink_trace(
    loaded: LoadedModel,
    trace: Trace,
    item: str | UserProperty,
    *,
    explore_seconds: float | None = 20.0,
    seconds: float | None = None,
    on_text: Callable[[str], None] = lambda text: None,
    on_progress: Callable[[Progress], None] | None = None,
) -> ShrinkResult:
    """Shrink the run of `trace` as long as it violates `item`, the property that the trace names.

    Then explore bounds with fewer processes, sends or steps, for at most `explore_seconds` each (None: not at all), and
    shrink any violation found there. Raises NoViolation, or ImpossibleStep if the current model cannot take the run.
    """
    started = perf_counter()
    with LimitMonitor(Limits(seconds=seconds), None) as watch:
        shrinker = Shrinker(loaded, item, watch.is_interrupted, on_text)
        violating = shrinker.replay(trace.bounds, trace.schedule, trace.loop)
        before = measure_run(violating)[: len(QUANTITIES)]
        violating = shrinker.shrink(violating)
    results: dict[str, SmallerRunResult] = {}
    if explore_seconds is not None and watch.reason is None:
        search = SmallerRunSearch(loaded, item, explore_seconds, on_progress)
        violating, results = _minimize(shrinker, search, violating)
    if any(is_interrupt(outcome.why) for outcome in results.values()):
        watch.reason = INTERRUPTED
    shrunk = record_found_run(loaded, violating, item, SOURCE)
    after, elapsed = measure_run(violating)[: len(QUANTITIES)], perf_counter() - started
    return ShrinkResult(shrunk, before, after, shrinker.tried, watch.reason, elapsed, results)


def _minimize(
    shrinker: Shrinker, search: SmallerRunSearch, violating: ViolatingRun
) -> tuple[ViolatingRun, dict[str, SmallerRunResult]]:
    """Alternate exploring and shrinking until no smaller violation exists; return the run and the last results."""
    explorations = search.fewer_processes, search.fewer_sends, search.fewer_steps
    while True:
        results: dict[str, SmallerRunResult] = {}
        for quantity, explore in zip(MINIMIZED, explorations, strict=True):
            results[quantity] = outcome = explore(violating)
            if outcome.witness is not None or is_interrupt(outcome.why):
                break
        if outcome.witness is None or outcome.bounds is None:
            return violating, results
        witness = outcome.witness
        violating = shrinker.shrink(shrinker.replay(outcome.bounds, witness.schedule, witness.loop))


@dataclass(frozen=True)
class SmallerRunResult:
    """Whether a smaller run violates the property: none does, `witness` does, or it is unknown."""

    holds: bool = False  # no smaller run violates it
    witness: Counterexample | None = None
    bounds: Bounds | None = None  # those of the witness
    why: str = ""  # the reason if it is unknown


@dataclass
class SmallerRunSearch:
    """Explores smaller bounds exhaustively for a violation of the property `item`, for at most `seconds` each."""

    loaded: LoadedModel
    item: str | UserProperty
    seconds: float
    on_progress: Callable[[Progress], None] | None = None

    def fewer_processes(self, violating: ViolatingRun) -> SmallerRunResult:
        """Search for a violation with fewer processes and no more sends.

        Every smaller number is explored, because a broadcast among two processes is not a broadcast among three.
        """
        bounds = violating.bounds
        if bounds.groups:
            return SmallerRunResult(why="the groups name the processes")
        overall = SmallerRunResult(holds=True)
        for processes in range(2, bounds.processes):
            outcome = self._explore(replace(bounds, processes=processes))
            if outcome.witness is not None:
                return outcome
            if not outcome.holds:
                overall = outcome
        return overall

    def fewer_sends(self, violating: ViolatingRun) -> SmallerRunResult:
        """Search for a violation with the same processes and fewer sends."""
        sends = violating.bounds.sends - 1
        return self._explore(replace(violating.bounds, sends=sends)) if sends else SmallerRunResult(holds=True)

    def fewer_steps(self, violating: ViolatingRun) -> SmallerRunResult:
        """Search for a shorter violating run within the same bounds."""
        if violating.loop is not None:
            return SmallerRunResult(why="precede does not look for the shortest among runs that go on for ever")
        outcome = self._explore(violating.bounds, engine="states")
        if outcome.witness is not None and len(outcome.witness.schedule) >= len(violating.schedule):
            return SmallerRunResult(holds=True)
        return outcome

    def _explore(self, bounds: Bounds, engine: str = "auto") -> SmallerRunResult:
        try:
            calls = ModelCalls(self.loaded, bounds)
            limits = Limits(MAX_STATES if engine == "states" else None, self.seconds)
            problem = Problem(calls, bounds, (self.item,), search=SearchOptions(engine), limits=limits)
            result = model_check(problem, self.on_progress)
        except PrecedeError as error:
            return SmallerRunResult(why=str(error))
        (outcome,) = result.properties
        if outcome.witness is not None:
            return SmallerRunResult(witness=outcome.witness, bounds=bounds)
        if outcome.verdict == Verdict.HOLDS or outcome.empty:  # where nothing happens, nothing is violated
            return SmallerRunResult(holds=True)
        return SmallerRunResult(why=result.stopped or f"the answer is {outcome.verdict}")


@dataclass(repr=False)
class ShrinkResult(JobResult):
    """A violating run after shrinking.

    `results` says, for processes, sends and steps, whether a run with fewer of them violates; it is empty if smaller
    bounds were not explored. `tried` counts candidate runs. `stopped` is the reason for an early end.
    """

    trace: Trace
    before: tuple[int, ...]  # this and the next: the size of the run, as its numbers of the `QUANTITIES`
    after: tuple[int, ...]
    tried: int
    stopped: str | None
    seconds: float
    results: dict[str, SmallerRunResult] = field(default_factory=dict)

    @property
    def is_smallest(self) -> bool:
        """Whether no violating run with at most as many sends is smaller. Runs are ordered by processes, then sends,
        then steps, so a smallest run can have more steps than the original one."""
        return len(self.results) == len(MINIMIZED) and all(outcome.holds for outcome in self.results.values())

    @property
    def verdict(self) -> str:
        """The string "proved smallest", "locally minimal" or "stopped early"."""
        if self.stopped is not None:
            return "stopped early"
        return "proved smallest" if self.is_smallest else "locally minimal"

    def lines(self) -> Iterator[str]:
        """Yield the report: how much was removed, how much remains, and whether a smaller violation can exist."""
        violation = self.trace.violation
        assert violation is not None
        before, after = (Counter(dict(zip(QUANTITIES, size, strict=True))) for size in (self.before, self.after))
        removed = _format_counts(before - after)
        yield f"{self.trace.model}: {self.trace.property_label} is violated: {violation.explanation}"
        yield f"left: {_format_counts(after)}; gone: {removed or 'nothing'} ({self.tried:,} smaller runs tried)"
        if longer := after - before:
            yield f"it has {_format_counts(longer)} more than the run that was given: {ORDER_NOTE}"
        processes, sends, steps = (_format_counts({unit: after[unit]}) for unit in ("processes", "sends", "steps"))
        for quantity, size in (
            ("processes", f"fewer than {processes} and at most {sends}"),
            ("sends", f"{processes} and fewer than {sends}"),
            ("steps", f"{processes}, {sends} and fewer than {steps}"),
        ):
            if (outcome := self.results.get(quantity)) is not None:
                unknown = f"  not known whether a run with {size} violates it: {outcome.why}"
                yield f"  no run with {size} violates it" if outcome.holds else unknown
        yield {
            "proved smallest": f"proved smallest of all violating runs with at most {sends}: {ORDER_NOTE}",
            "locally minimal": "locally minimal: nothing more can be left out, but not all smaller runs were explored",
            "stopped early": f"stopped early: {self.stopped}",
        }[self.verdict]

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede trace shrink --json`."""
        assert self.trace.violation is not None
        results = dict.fromkeys(MINIMIZED, SmallerRunResult(why="not explored")) | self.results
        reasons = {quantity: None if outcome.holds else outcome.why for quantity, outcome in results.items()}
        return SHRUNK.document(
            model=self.trace.model,
            readings=self.trace.readings,
            property=self.trace.violation.property,
            explanation=self.trace.violation.explanation,
            before=dict(zip(QUANTITIES, self.before, strict=True)),
            after=dict(zip(QUANTITIES, self.after, strict=True)),
            tried=self.tried,
            proved={quantity: outcome.holds for quantity, outcome in results.items()},
            reasons=reasons,
            verdict=self.verdict,
            stopped=self.stopped,
            seconds=round(self.seconds, 3),
            exit_code=self.exit_code,
        )


def select_violated_property(trace: Trace, loaded: LoadedModel, name: str | None) -> str | UserProperty:
    """Return the property `name`, by default the trace's. Raises UsageError if it has none, or names a user's file."""
    if name is None:
        if trace.violation is None:
            raise UsageError("the trace has no violation: name the property with --property")
        name = trace.violation.property
        if split_file_reference(name):
            hint = "code is not run because a file names it: give --property path/to/file.py:function"
            raise UsageError(f"the trace is about a property of your own, {printable(name)[:200]!r}; {hint}")
    return select_properties([name], loaded.model, trace.model)[0]


def record_found_run(loaded: LoadedModel, violating: ViolatingRun, item: str | UserProperty, source: str) -> Trace:
    """Record the run as a trace, with an explanation of the violation at its end."""
    calls = ModelCalls(loaded, violating.bounds)
    run, name = Run(calls, violating.bounds), property_name(item)
    if violating.loop is None:
        witness = replay_and_explain(run, item, violating.schedule)
    else:
        witness = explain_lasso(run, name, violating.schedule, violating.loop)
    return record_trace(
        calls, violating.bounds, violating.schedule, property=name, witness=witness, source=source, checked=[item]
    )


def _format_counts(numbers: dict[str, int]) -> str:
    return ", ".join(f"{number:,} {unit if number != 1 else SINGULAR[unit]}" for unit, number in numbers.items())
