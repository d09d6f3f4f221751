"""Runs the guided random search, shrinks one trace for each violated property, and reports them.

`find_violations` is the entry point. The rest of this file gives the result as text and as JSON.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.departures import readings_suffix
from precede.checker.core.external import ExternalProgram
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty, depends_on_quiescence, property_name
from precede.checker.core.property_records import IMPLIED_SEND_PROGRESS, violation_exit_code
from precede.checker.core.result import EventCounts
from precede.checker.core.trace import Trace
from precede.checker.core.vacuity import REQUIRED_EVENTS, explain_vacuity
from precede.checker.render.report import arrange_report, describe_bounds, format_table, format_violated
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.formats import SEEK
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict, append_restrictions
from .minimization import record_found_run
from .search import Discovery, GuidedSearch, SearchStatistics
from .shrinking import Shrinker

SOURCE = "precede check --search directed"


def find_violations(
    loaded: LoadedModel,
    bounds: Bounds,
    properties: tuple[str | UserProperty, ...],
    *,
    runs: int,
    seed: int = 0,
    seconds: float | None = None,
    on_text: Callable[[str], None] = lambda text: None,
    ends_early: bool = False,
    keeps_processes: bool = False,
) -> SeekResult:
    """Search for violations of the properties, then shrink each violating run.

    `seconds` limits only the search. Ctrl-C ends the shrinking early. With `ends_early`, the search ends soon after its
    first violation, and leaves the other properties open. With `keeps_processes`, shrinking removes no process.
    """

    def take_runs() -> GuidedSearch:
        search = GuidedSearch(loaded, bounds, properties, seed)
        stats = search.statistics

        def show_rate() -> None:
            on_text(f"{stats.runs:,} runs, {stats.steps:,} steps, {stats.runs / (watch.seconds or 1):,.0f} runs/s")

        with LimitMonitor(Limits(seconds=seconds), None) as watch:
            search.run(runs, watch, show_rate, ends_early)
        return search

    program = loaded.model if isinstance(loaded.model, ExternalProgram) else None
    # A program's replies may reveal that precede has misunderstood it; the search then starts again.
    search = program.retry(take_runs) if program else take_runs()
    doubts = program.list_timing_doubts() if program else []
    statistics = search.statistics
    by_name = {property_name(p): p for p in properties}
    violations = {}
    with LimitMonitor(Limits(), None) as watch:
        for name, discovery in sorted(statistics.found.items()):
            if doubts and depends_on_quiescence(by_name[name]):
                continue
            fixed_calls = search.calls if keeps_processes else None
            shrinker = Shrinker(loaded, by_name[name], watch.is_interrupted, on_text, fixed_calls)
            shrunk = shrinker.shrink(shrinker.replay(bounds, search.shrunk.get(name, discovery.schedule)))
            violations[name] = ShrunkViolation(discovery, record_found_run(loaded, shrunk, by_name[name], SOURCE))
    if program:
        program.recheck_determinism()
    omissions = (*doubts, *program.list_omissions(bounds)) if program else ()
    names = tuple(name for name, item in by_name.items() if item is not IMPLIED_SEND_PROGRESS or name in violations)
    return SeekResult(loaded, bounds, names, seed, statistics, violations, omissions)


@dataclass(frozen=True)
class ShrunkViolation:
    """Where the search found a violation, and the trace after shrinking."""

    discovery: Discovery
    trace: Trace


@dataclass(frozen=True)
class SeekResult(JobResult):
    """The outcome of a search. It finds violations or nothing: it never says that a property holds."""

    loaded: LoadedModel
    bounds: Bounds
    properties: tuple[str, ...]  # the names of those that were checked
    seed: int
    statistics: SearchStatistics
    violations: dict[str, ShrunkViolation]  # by the name of the property
    omissions: tuple[str, ...] = ()  # for a program: what was not tried or compared

    @property
    def restrictions(self) -> list[str]:
        """What the runs have left out. A counterexample stands in spite of that."""
        return [] if self.violations else list(self.omissions)

    @property
    def verdict(self) -> str:
        """Either "violated" or "incomplete"."""
        return Verdict.VIOLATED if self.violations else Verdict.INCOMPLETE

    @property
    def failure_codes(self) -> list[int]:
        """The code of each violation, as in `precede check`."""
        return [*map(violation_exit_code, self.violations)]

    @property
    def shortest(self) -> Trace | None:
        """The shortest shrunk trace, or None; ties go to the property that is listed first."""
        traces = [self.violations[name].trace for name in self.properties if name in self.violations]
        return min(traces, key=lambda trace: len(trace.steps), default=None)

    trace = shortest

    def lines(self) -> list[Text]:
        """Return the verdict, the shortest counterexample if there is one, and the table of properties."""
        heading, verdict, *summary = format_report(self)
        verdict_lines = [Text(append_restrictions(verdict, self.restrictions))]
        return arrange_report(heading, verdict_lines, counterexample_lines(self.trace) if self.trace else [], summary)

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede check --search directed --json`."""
        return SEEK.document(
            model=self.loaded.name,
            readings=self.loaded.readings,
            bounds=self.bounds.as_json(),
            seed=self.seed,
            runs=self.statistics.runs,
            steps=self.statistics.steps,
            sends=self.statistics.sends,
            deliveries=self.statistics.deliveries,
            properties={name: self._property_json(name) for name in self.properties},
            verdict=self.verdict,
            stopped=self.statistics.stopped or None,
            seconds=round(self.statistics.seconds, 3),
            exit_code=self.exit_code,
            warnings=[],
            restrictions=self.restrictions,
        )

    def _property_json(self, name: str) -> dict[str, Any]:
        violation = self.violations.get(name)
        counts = {"evaluated": self.statistics.evaluated[name], "skipped": 0}
        if violation is None:
            nothing = dict.fromkeys(("run", "seconds", "found_length", "trace_length", "bounds", "explanation"))
            return {"verdict": Verdict.INCOMPLETE, **nothing, **counts}
        assert violation.trace.violation is not None
        return {
            "verdict": Verdict.VIOLATED,
            "run": violation.discovery.run,
            "seconds": round(violation.discovery.seconds, 3),
            "found_length": len(violation.discovery.schedule),
            "trace_length": len(violation.trace.steps),
            "bounds": violation.trace.bounds.as_json(),
            "explanation": violation.trace.violation.explanation,
            **counts,
        }


def format_report(result: SeekResult) -> Iterator[str]:
    """Yield the result as lines of text, with the model and the bounds."""
    stats = result.statistics
    command = f": {result.loaded.model.command}" if isinstance(result.loaded.model, ExternalProgram) else ""
    yield f"{result.loaded.name}{command}{readings_suffix(result.loaded.readings, result.loaded.model)}"
    runs = f"{stats.runs:,} runs (seed {result.seed}) of {describe_bounds(result.bounds)}"
    counts = EventCounts(stats.sends, stats.deliveries, stats.steps)
    # Some property had a chance to fail: for CausalOrder, say, a message was delivered.
    is_exercised = any(getattr(counts, REQUIRED_EVENTS.get(name, "steps")) for name in result.properties)
    if result.violations:
        names = [name for name in result.properties if name in result.violations]
        shown = next(name for name in names if result.violations[name].trace is result.shortest)
        yield f"{format_violated(names, shown)}; in {runs}"
    elif not stats.runs:
        yield f"incomplete: no run was finished, of {describe_bounds(result.bounds)}"
    elif not is_exercised and (why := explain_vacuity(counts, result.loaded.model)):
        yield f"incomplete: nothing was checked in {runs}: {why}"
    else:
        yield f"incomplete: nothing violated in {runs}: evidence, not proof"
    yield ""
    rows = [["property", "verdict", "in run", "steps", "made smaller"]]
    for name in result.properties:
        violation = result.violations.get(name)
        if violation is None:
            rows.append([name, "incomplete", "", "", ""])
        else:
            trace = violation.trace
            size = f"{trace.bounds.processes} processes, {trace.bounds.sends} sends, {len(trace.steps)} steps"
            length = f"{len(violation.discovery.schedule)}"
            rows.append([name, "violated", f"{violation.discovery.run:,}", length, size])
    yield from (line.plain for line in format_table(rows, right=(2, 3)))
    for name in result.properties:
        if is_exercised and not stats.evaluated[name] and name not in result.violations:
            yield f"  {name}: nothing was checked, since no run had an instance of it"
    yield ""
    yield f"  {stats.steps:,} steps taken, {stats.seconds:.1f} s"
    if stats.stopped:
        yield f"  the search ended: {stats.stopped}"
    left = [name for name in result.properties if name not in result.violations]
    if result.violations and left:
        yield f"  left open after {counted(stats.runs, 'run')}: {', '.join(left)}"
