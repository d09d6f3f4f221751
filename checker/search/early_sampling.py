"""Gives a twentieth of a long check to directed runs, which meet a deep bug early, and most of a hopeless one.

Only `precede check` does this: the other jobs need shortest counterexamples, or a verdict on every property. A
violation ends the check, whichever search has found it, unless a verdict that the user has asked for by name is lost.
Then the check shows what was found, and goes on. So does a check that is not long, or may be near its end.

All decisions go by work, in calls of a user's model. The seed is fixed, so the answer repeats. A clock only tells
whether the user has to wait, and so should see a violation before the result.
If nothing is violated, the result is that of a check without directed runs.
"""

__lazy_modules__ = ["precede.checker.core.semantics", "precede.checker.core.semantics.explanations"]

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from math import inf
from typing import TYPE_CHECKING

from precede.checker.core.limits import LimitMonitor, Limits, active_monitor
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import property_name
from precede.checker.core.property_records import SEND_PROGRESS, list_sought
from precede.checker.core.result import PropertyResult, Result, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.render.report import EFFICIENCY_PROPERTIES
from precede.checker.support.clock import search_time
from precede.checker.support.errors import PrecedeError, Stop
from precede.checker.support.progress import Progress, ProgressLine, text_callback
from precede.checker.support.verdicts import Verdict
from .outcome import CheckOutcome
from .reach import WorkShare
from .series import UNREPEATABLE_STOPS, OnProgress, SearchSeries

if TYPE_CHECKING:
    from .directed.search import GuidedSearch

MIN_PAUSE_WORK = 2_000
"""Each pause begins with empty caches, to save memory, so it must not be short."""
QUICK_STEP_WORK, FULL_STEP_WORK = 2, 4
"""The work of one step of a quick run, and of one with the reference semantics."""
AUTO_SENDS = 20
"""With --sends auto: the most sends of a directed run, enough to overflow small counters and buffers."""
QUIET_SECONDS = 1.0
"""A check that is not long shows no violation before this time: most end by then."""


class _Sampled(Stop):
    """Ends the paused search, with the outcome of the directed runs or the failure of one."""

    def __init__(self, found: CheckOutcome | PrecedeError) -> None:
        self.found = found


class Sampler:
    """Samples runs of a problem in pauses of its exhaustive search, or with `is_auto` of those of its `series`.

    `is_named` says that the user has chosen the properties. `line` shows the violations that end nothing, which is
    all that happens unless it `may_sample`. If the result `is_verbose`, they are only named, since it will show more.
    """

    def __init__(
        self,
        problem: Problem,
        series: SearchSeries,
        is_auto: bool,
        is_named: bool,
        line: ProgressLine | None = None,
        may_sample: bool = True,
        is_verbose: bool = False,
    ) -> None:
        self._problem, self._series, self._is_auto, self._is_named = problem, series, is_auto, is_named
        self._line, self._may_sample, self._is_verbose = line, may_sample, is_verbose
        self._quiet_until = search_time() + QUIET_SECONDS
        self._properties = {property_name(item): item for item in problem.properties}
        # A mere waste must not end a check that could still find a wrong or missing delivery.
        serious = [name for name in self._properties if name not in EFFICIENCY_PROPERTIES]
        self._sought = list(self._properties) if is_named or not serious else serious
        self._has_engine = self._has_failed = False
        self._share, self._own_work = WorkShare(problem, series, is_auto), 0.0
        self._violated_in_search: dict[str, Schedule | None] = {}
        """The violations of the paused searches, each with its run if the search could give that."""
        self._found: dict[str, PropertyResult] = {}
        """Those runs and the violating directed runs, shrunk."""
        self._announced: dict[str, PropertyResult] = {}
        self._printed: tuple[tuple[str, Schedule], ...] = ()  # as in `CheckOutcome`

    def run(self, check: Callable[[OnProgress], CheckOutcome], on_progress: OnProgress = None) -> CheckOutcome:
        """Run the exhaustive `check`. Raises its errors, and that of a sampled run in which the user's code fails."""
        started = search_time()

        def pause(progress: Progress) -> None:
            if on_progress is not None:
                on_progress(progress)
            self._pause(progress)

        try:
            return replace(self._complete(check(pause)), printed=self._printed)
        except _Sampled as sampled:
            found = sampled.found
        if isinstance(found, PrecedeError):
            raise found
        return replace(found, result=replace(found.result, seconds=search_time() - started), printed=self._printed)

    @cached_property
    def _search(self) -> GuidedSearch:
        from .directed.search import GuidedSearch

        bounds, calls = self._problem.bounds, self._problem.calls
        bounds = replace(bounds, sends=min(AUTO_SENDS, self._series.max_sends)) if self._is_auto else bounds
        return GuidedSearch(calls.loaded, bounds, tuple(self._properties[name] for name in self._sought))

    def _pause(self, progress: Progress) -> None:
        """Count the work that the search reports, and sample if that is due."""
        series = self._series
        if not self._is_auto:
            # Pause only the main search: not a small one, nor a later one (as for blocked senders) without an engine.
            if series.running_sends or (self._has_engine and not progress.engine):
                return
            self._has_engine = bool(progress.engine)
        watch = active_monitor()
        for name in sorted(set(progress.violated) - self._violated_in_search.keys()):
            self._violated_in_search[name] = watch.find_schedule(name) if watch and watch.find_schedule else None
        if self._may_sample:
            self._share.count(progress)
        ends_by_itself = set(progress.violated).issuperset(list_sought(self._properties))
        if not self._share.is_long or (ends_by_itself and progress.engine != "reduced"):
            if not ends_by_itself and search_time() >= self._quiet_until:
                self._announce()
            return
        paused = search_time()
        self._sample(self._share.budget)
        if self._may_end() and not self._share.may_be_near_end:
            raise _Sampled(self._report(self._list_violations()))
        self._announce()
        series.extension_seconds += (seconds := search_time() - paused)
        series.sampling_seconds += seconds
        if not self._has_failed and not self._search.is_decided:
            log = self._line.log if self._line else lambda text: None
            self._share.renew_outlook(progress.engine, self._search.statistics.most_sends, log)

    def _sample(self, budget: float) -> None:
        """Take directed runs until their total work reaches `budget`. First record the paused search's violations.

        The first violation replaces the budget: only a few more runs follow it.
        """
        new = {name: run for name, run in self._violated_in_search.items() if run and name not in self._found}
        if self._has_failed or not (new or budget - self._own_work >= MIN_PAUSE_WORK):
            return
        with LimitMonitor(Limits(is_nested=True), None) as watch:
            try:
                search, stats = self._search, self._search.statistics
                was_violated = search.last_step < inf
                for name in sorted(new):
                    search.adopt(self._properties[name], new[name])
                self._record(new, watch)
                for walk in search.take_runs(inf, watch, ends_early=False):
                    step_work = QUICK_STEP_WORK if search.takes_quick_runs else FULL_STEP_WORK
                    self._own_work += (1 + len(walk.schedule)) * step_work  # the start counts as a step
                    self._record(walk.violations, watch)
                    text_callback(self._line)(f"{stats.runs:,} directed runs, {stats.steps:,} steps")
                    is_ending = search.last_step < inf and not was_violated
                    if stats.steps >= search.last_step if is_ending else self._own_work >= budget:
                        break
                search.free_caches()
            except PrecedeError as error:
                if getattr(error, "report", None):
                    raise _Sampled(error) from None
                self._has_failed = True  # without a run that shows it, it is left to the exhaustive search

    def _record(self, names: Collection[str], watch: LimitMonitor) -> None:
        """Shrink and store the counterexamples of these properties. The check may then end after a few more runs."""
        from .directed.sampling import report_property

        for name in sorted(names):
            self._found[name] = report_property(self._search, name, watch)
            if name in self._sought:
                self._search.end_soon()
        if names and self._search.awaits_wrong_delivery and self._search.last_step < inf:
            self._announce()

    def _list_violations(self, *others: Result) -> dict[str, PropertyResult]:
        """Return the shortest counterexample of each property from the runs, the small searches and `others`."""
        results = (*(small.result for small in self._series.searches), *others)
        found = [*self._found.values(), *(verdict for result in results for verdict in result.properties)]
        found.sort(key=lambda verdict: verdict.trace_length or 0, reverse=True)
        return {verdict.name: verdict for verdict in found if verdict.witness}

    def _may_end(self) -> bool:
        """Return whether a violation was found, and ending the check now would lose no needed counterexample.

        Those of the properties that the user has named are needed; by default, those that the paused search has met.
        """
        required = list_sought(self._sought) if self._is_named else self._violated_in_search.keys() & self._sought
        return self._search.last_step < inf and self._list_violations().keys() >= set(required)

    def _announce(self) -> None:
        """Show the violations that have become known since the last call."""
        if self._line is None:
            return
        violations = self._announced | self._list_violations()
        for name, schedule in self._violated_in_search.items():
            if not schedule or name not in self._properties or name in self._announced or name in self._found:
                continue
            # Of two runs of one length, the search's own is likely to be that of the result.
            if name not in violations or len(schedule) <= (violations[name].trace_length or 0):
                with suppress(PrecedeError):  # the search will report it
                    bounds = self._search.bounds
                    run = Run(ModelCalls(self._problem.calls.loaded, bounds), bounds, self._problem.scenario)
                    witness = replay_and_explain(run, self._properties[name], schedule)
                    violations[name] = PropertyResult(name, Verdict.VIOLATED, witness)
        if not (new := sorted(violations.keys() - self._announced.keys())):
            return
        self._announced = violations
        for name in new:
            self._log_violation(self._line, violations[name])
        left = ", ".join(name for name in list_sought(self._properties) if name not in violations)
        self._line.log(f"the check goes on{f' for {left}' if left else ''}; Ctrl-C ends it with this result")

    def _log_violation(self, line: ProgressLine, found: PropertyResult) -> None:
        assert found.witness is not None
        summary = f"found so far: {found.name} is violated"
        if self._is_verbose:
            line.log(summary)
        elif line.log_finding(summary, lambda: self._report({found.name: found}).format_known_violation()):
            self._printed += ((found.name, found.witness.schedule),)

    def _report(self, violations: dict[str, PropertyResult]) -> CheckOutcome:
        """Return the outcome of a check that has found these violations, and nothing else."""
        from .directed.sampling import report_violations

        problem, auto_stopped = self._problem, None
        sends = problem.bounds.sends
        if self._is_auto:
            schedules = [found.witness.schedule for found in violations.values() if found.witness]
            needed = max(sum(isinstance(event, SendEvent) for event in schedule) for schedule in schedules)
            # A violation of SendProgress needs room for the refused send.
            sends = min(self._series.max_sends, max(1, needed + (SEND_PROGRESS.name in violations)))
            auto_stopped = "a violation was found"
        bounds = replace(problem.bounds, sends=sends)
        problem = replace(problem, bounds=bounds, calls=ModelCalls(problem.calls.loaded, bounds))
        stopped = "a violation was found; --search bfs explores all runs"
        result = report_violations(problem, self._search, violations)
        return CheckOutcome(problem, replace(result, stopped=stopped, auto_stopped=auto_stopped, notes=problem.notes))

    def _complete(self, outcome: CheckOutcome) -> CheckOutcome:
        """Add the known violations that the result lacks, since a limit has stopped the search."""
        result = outcome.result
        # What a short check has shown depends on the clock, and so must not change a result that repeats.
        shown = self._announced if self._share.is_long or result.stop_reason in UNREPEATABLE_STOPS else {}
        known = shown | self._list_violations(result)
        missing = (self._found.keys() | shown.keys()) - {p.name for p in result.properties if p.witness}
        if not missing:
            return outcome
        if self._is_auto:  # the verdicts of `result` are for fewer sends
            sampled = self._report(known)
            completed = result if result.complete else result.completed
            stopped = result.stopped or result.auto_stopped
            merged = replace(sampled.result, completed=completed, stopped=stopped, seconds=result.seconds)
            return replace(sampled, result=merged)
        properties = tuple(known[old.name] if old.name in missing else old for old in result.properties)
        note = f"directed runs or a smaller search found the violation of {', '.join(sorted(missing))}"
        result = replace(result, properties=properties, shortest=False, notes=(*result.notes, note))
        return CheckOutcome(self._problem, result)
