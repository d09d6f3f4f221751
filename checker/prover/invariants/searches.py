"""The stages of a proof attempt that only run the Python model, and so can refute a property but never prove one.

They need no translation into formulas, so a model that the prover refuses gets them too.

A few short random runs precede the proof, and so do the samples of `precede check`. A property that is not proved is
then searched in the bound of a plain check, and in that of 4 processes and 3 sends. These have no crashes, and are left
out if the user gives a bound. Guided random runs and long runs follow. Each search ends by counts or by processor time.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import MINIMALITY, SEND_PROGRESS, violation_exit_code
from precede.checker.core.report_limit import limit_report
from precede.checker.core.semantics import Run
from precede.checker.core.trace import record_trace
from precede.checker.render.report import explain_incomplete
from precede.checker.search.default_check import check_briefly, find_default_bounds
from precede.checker.search.directed.blocked_senders import find_blocked_sender
from precede.checker.search.dispatch import check_problem
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.errors import ModelError, PropertyError
from precede.checker.support.progress import Progress, format_progress
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict, worst_exit_code
from ..long_runs import run_long
from ..long_runs.background import BackgroundRuns
from ..long_runs.result import LongRuns
from ..long_runs.workloads import plan_short_workloads
from ..trusted.symexec.errors import UnprovableProperty
from .base.sampling import Samples, sized_bounds
from .outcome import Outcome
from .report import INTERNAL_ERROR

SEARCH_BOUNDS = ((3, 12), (4, 8), (6, 8))
"""The numbers of processes and sends at which guided random runs look for a counterexample."""
SEARCH_RUNS = 60
"""The number of guided random runs at each of these bounds, for an effort of 1."""
INITIAL_STATE_LIMIT = 100_000
"""Signals can blow up the state space. More states are explored only if the model can be translated."""
WIDE_PROCESSES, WIDE_SENDS = 4, 3
"""The bound of a second exhaustive search. With three processes, a test of "every other process" has only one case."""
TRIED_PROCESSES = range(2, 7)
"""A refused model that cannot start with each of these numbers of processes is taken to be made for certain ones."""
SIMULATED_KINDS = ("state", "packet")
"""The kinds of a user's property that the long runs can evaluate."""

Properties = Sequence[str | UserProperty]


def with_bounds(problem: Problem, bounds: Bounds) -> Problem:
    """Return the same problem for other bounds."""
    return replace(problem, calls=ModelCalls(problem.calls.loaded, bounds), bounds=bounds)


class Searches:
    """Enters counterexamples in an outcome. Raises TimeoutError after `deadline`, a time of `time.monotonic()`."""

    def __init__(self, outcome: Outcome, effort: int, deadline: float | None, on_text: Callable[[str], None]) -> None:
        self.outcome, self.loaded = outcome, outcome.question.calls.loaded
        self.effort, self.deadline, self.on_text = effort, deadline, on_text
        self.background = BackgroundRuns(self.report_progress)
        self.has_default_bound = False
        """Whether the user has left the bound to precede, which may then search larger ones exhaustively."""
        self.also_sought: Properties = ()
        """What `precede check` would look for besides the properties to prove."""
        self.short_runs = LongRuns()
        """The runs before the proof, if they have found a violation. `record_short_runs` enters it."""

    def redirect(self, outcome: Outcome) -> Searches:
        """Return searches with the same limits and background runs that write to another outcome."""
        other = copy(self)
        other.outcome = outcome
        return other

    def report_progress(self, text: str) -> None:
        """Show progress, and enforce the time limit."""
        self.on_text(text)
        self.seconds_left()

    def seconds_left(self) -> float | None:
        """Return the seconds until the time limit, or None without one."""
        left = None if self.deadline is None else self.deadline - time.monotonic()
        if left is not None and left <= 0:
            raise TimeoutError
        return left

    def model_check(self, problem: Problem, properties: Properties, max_states: int | None = None) -> CheckOutcome:
        """Check these properties in all runs within the problem's bound."""
        limited = replace(problem, properties=tuple(properties), limits=Limits(max_states, self.seconds_left()))
        return check_problem(limited, self._show_counts)

    def _show_counts(self, progress: Progress) -> None:
        self.on_text(format_progress(progress))

    def record_bounded_check(self, bounded: CheckOutcome) -> None:
        """Copy the result of model checking into the outcome. Only `holds_within_bound` lets a proof begin."""
        outcome, result = self.outcome, bounded.result
        outcome.sending = result.sending
        outcome.unchecked = [name for name in result.list_defaults() if all(p.name != name for p in result.properties)]
        for checked in result.properties:
            outcome.evaluated_within_bound[checked.name] = checked.evaluated or 0
        if result.verdict == Verdict.VIOLATED:
            self._record_violations(bounded)
        elif result.verdict == Verdict.HOLDS:
            outcome.holds_within_bound = True
        else:
            outcome.stopped = explain_incomplete(result)

    def _record_violations(self, checked: CheckOutcome) -> None:
        outcome, result = self.outcome, checked.result
        outcome.violated = [each.name for each in result.properties if each.verdict == Verdict.VIOLATED]
        outcome.trace, outcome.violation_code = checked.trace, result.exit_code

    def check_samples(self, samples: Samples) -> bool:
        """Record the statistics of the random runs; return False if one of them violates a property."""
        outcome = self.outcome
        outcome.calls, outcome.values = samples.calls, samples.values
        for name, (bounds, schedule) in samples.violations.items():
            if name in outcome.names:
                from precede.checker.search.directed.minimization import record_found_run
                from precede.checker.search.directed.shrinking import Shrinker

                shrinker = Shrinker(self.loaded, name, lambda: False, self.on_text)
                shortest = shrinker.shrink(shrinker.replay(bounds, schedule))
                outcome.violated = [name]
                outcome.trace = record_found_run(self.loaded, shortest, name, "precede prove")
                return False
        return True

    def run_long(self, properties: Properties, proved: Sequence[str]) -> None:
        """Check these properties in long runs, and record the runs and their violations. Z3 has `proved` some."""
        outcome, calls = self.outcome, self.outcome.question.calls
        unproved = [name for name in outcome.names if name not in proved]
        runs = self.background.wait_for_clean_runs(properties)
        if runs is None:
            runs = run_long(calls, properties, self.effort, self.report_progress, unproved)
        outcome.long_runs = runs
        if runs.violations.keys() - outcome.names:
            outcome.stopped = f"the lemma CausalOrder, which Z3 proved, is false in a long run; {INTERNAL_ERROR}"
            outcome.long_runs = None
        elif runs.violations:
            self._record_long_violations(runs)
            outcome.falsely_proved = [name for name in proved if name in runs.violations]

    def take_samples(self) -> None:
        """Take the runs that `precede check` samples beyond its bound. A violation in one saves the attempt at a proof.

        An error is left to the later stages. Raises ModelError if the model does not run with more processes at all.
        """
        from precede.checker.search.beyond import sample_beyond

        outcome, limits = self.outcome, Limits(seconds=self.seconds_left())
        # A theorem is about any number of sends, so a blocked sender counts after any number.
        senders = [SEND_PROGRESS.name] if outcome.question.checks_senders else []
        properties = (*outcome.question.properties, *self.also_sought, *senders)
        problem = replace(outcome.question, properties=properties, limits=limits)
        samples = sample_beyond(problem, self.on_text)
        if (trace := samples.violation) and trace.violation:
            outcome.violated, outcome.trace = [trace.violation.property], replace(trace, source="precede prove")
            outcome.violation_code = violation_exit_code(trace.violation.property)
        else:
            raise_if_interrupted(samples.stopped)
            if samples.refused_processes:
                raise ModelError(*samples.restrictions)

    def run_short(self) -> None:
        """Look for a violation in a few cheap runs beyond the bound, which may save the attempt at a proof."""
        outcome, properties = self.outcome, self._list_simulated()
        if not (self.has_default_bound and properties and self.can_simulate()):
            return
        with suppress(ModelError, PropertyError):  # the model may be made for certain sizes; a later stage reports that
            runs = run_long(
                outcome.question.calls, properties, on_progress=self.report_progress, unproved=outcome.names,
                plan=plan_short_workloads,
            )  # fmt: skip
            if runs.violations and self._can_start():
                self.short_runs = runs

    def start_background_runs(self) -> None:
        """Begin the long runs in a worker, for the properties that the short runs have not violated."""
        problem = self.outcome.question
        left = tuple(item for item in problem.properties if property_name(item) not in self.short_runs.violations)
        self.background.start(replace(problem, properties=left), self.effort)

    def _record_long_violations(self, runs: LongRuns) -> None:
        outcome = self.outcome
        outcome.long_runs, outcome.violated = runs, list(runs.violations)
        outcome.violation_code = worst_exit_code(violation.exit_code for violation in runs.violations.values())

    def record_short_runs(self) -> None:
        """Add the violations of the short runs. Theirs is the counterexample, unless a later one is more serious."""
        outcome, runs = self.outcome, self.short_runs
        if not runs.violation:
            return
        self.short_runs, later, code = LongRuns(), outcome.violated, runs.violation.exit_code
        if not later or worst_exit_code([outcome.violation_code, code]) != outcome.violation_code:
            self._record_long_violations(runs)
            outcome.trace = None
        outcome.violated = list(dict.fromkeys([*later, *runs.violations]))
        outcome.falsely_proved += [name for name in outcome.proved if name in runs.violations]

    def record_long_run(self) -> None:
        """Shrink a violating long run, and make it the trace. Ctrl-C and the time limit give up only the trace."""
        outcome = self.outcome

        def show(text: str) -> None:
            self.report_progress(f"violated: {', '.join(outcome.violated)}; {text} (Ctrl-C skips the counterexample)")

        if outcome.long_runs and outcome.long_runs.violation:
            with suppress(KeyboardInterrupt, TimeoutError), limit_report(self.seconds_left()):
                show("replaying the run")
                outcome.trace = outcome.long_runs.record_trace(outcome.question.calls, show)

    def find_blocked_sender(self) -> None:
        """Look beyond the bound for a blocked sender, which would make the theorem true but useless."""
        outcome = self.outcome
        if not outcome.question.checks_senders or self.background.has_found_no_blocked_sender():
            return
        if found := find_blocked_sender(outcome.question.calls, self.report_progress):
            run, witness = found
            outcome.violated = [SEND_PROGRESS.name]
            if outcome.sending:
                outcome.sending = outcome.sending._replace(blocked=True, explanation=witness.explanation)
            outcome.trace = record_trace(
                run.calls, run.bounds, witness.schedule, property=SEND_PROGRESS.name, witness=witness,
                source="precede prove",
            )  # fmt: skip

    def test_refused_model(self) -> None:
        """Search for a counterexample in a model that cannot be translated. The progress line says so meanwhile."""
        show, error = self.on_text, self.outcome.outside
        reason = f"no proof: {error.what}" if isinstance(error, UnprovableProperty) else "outside the provable subset"
        self.on_text = lambda text: show(f"{reason}; looking for a bug (Ctrl-C skips this): {text}")
        if self._can_start():
            self.find_counterexample()
        elif self.has_default_bound:
            self._search_all_runs(find_default_bounds(self.outcome.question), self._list_testable())

    def _can_start(self) -> bool:
        """Return whether the model starts with each number of processes that the larger searches may take."""
        try:
            for bounds in sized_bounds(self.loaded, self.outcome.question.bounds, [(n, 1) for n in TRIED_PROCESSES]):
                Run(ModelCalls(self.loaded, bounds), bounds)
        except ModelError:
            return False
        return True

    def _list_testable(self) -> list[str | UserProperty]:
        """Return the properties that a run can violate, except those that a short run has violated already."""
        problem = self.outcome.question
        items = (item for item in problem.properties if property_name(item) not in self.short_runs.violations)
        return [item for item in items if item != MINIMALITY.name or problem.calls.has_facts()]

    def _list_simulated(self) -> list[str | UserProperty]:
        return [item for item in self._list_testable() if isinstance(item, str) or item.kind in SIMULATED_KINDS]

    @property
    def _is_finished(self) -> bool:
        return bool(self.outcome.violated or self.outcome.stopped)

    def find_counterexample(self) -> None:
        """Search for a violation of the properties that are not proved: in short runs first, for a short trace."""
        outcome = self.outcome
        unproved = tuple(item for item in self._list_testable() if property_name(item) not in outcome.proved)
        if not unproved:
            return
        # The exhaustive searches have no crashes and may take minutes, so for a theorem about crashes they come last.
        has_crashes = outcome.question.bounds.crashes > 0
        if not has_crashes:
            self._search_larger_bounds(unproved)
        for bounds in sized_bounds(self.loaded, outcome.question.bounds, SEARCH_BOUNDS):
            self._search_guided_runs(bounds, unproved)
        has_stuck_call = outcome.long_runs is not None and outcome.long_runs.has_stuck_call  # it would be stuck again
        simulated = self._list_simulated()
        if simulated and not self._is_finished and not has_stuck_call and self.can_simulate():
            self.run_long(simulated, proved=outcome.proved)
        if has_crashes:
            self._search_larger_bounds(unproved)

    def can_simulate(self) -> bool:
        """Return whether the long runs take all steps that matter. They call none of the model's hooks."""
        calls = self.outcome.question.calls
        if calls.bounds.self_addressed == "at-send":  # they let an own copy travel like any other
            return False
        return "optional" not in calls.hooks and not (calls.bounds.crashes and "peer_crashed" in calls.hooks)

    def _search_larger_bounds(self, properties: Properties) -> None:
        if self.has_default_bound:
            default = find_default_bounds(self.outcome.question)
            size = self.loaded.size or default.processes
            if size <= default.processes:
                self._search_all_runs(replace(default, processes=size), properties)
            if self.loaded.size in (None, WIDE_PROCESSES):
                wide = replace(default, processes=WIDE_PROCESSES, sends=WIDE_SENDS)
                max_states = None if self.loaded.model.direct else INITIAL_STATE_LIMIT
                self._search_all_runs(wide, properties, max_states)

    def _search_all_runs(self, bounds: Bounds, properties: Properties, max_states: int | None = None) -> None:
        """Model-check a larger bound, as far as a brief search gets."""
        outcome = self.outcome
        if self._is_finished or (bounds == outcome.question.bounds and outcome.holds_within_bound):
            return
        problem = replace(outcome.question, properties=(*properties, *self.also_sought))
        checked = check_briefly(problem, bounds, Limits(max_states, self.seconds_left()), self._show_counts)
        if checked.result.verdict == Verdict.VIOLATED:
            self._record_violations(checked)
            return
        raise_if_interrupted(checked.result.stopped)
        outcome.larger_checks.append(checked.result)

    def _search_guided_runs(self, bounds: Bounds, properties: tuple[str | UserProperty, ...]) -> None:
        from precede.checker.search.directed.driver import find_violations

        if self._is_finished:
            return
        outcome, runs, seconds = self.outcome, SEARCH_RUNS * self.effort, self.seconds_left()
        sought = (*properties, *self.also_sought)
        found = find_violations(self.loaded, bounds, sought, runs=runs, seconds=seconds, on_text=self.on_text)
        if found.violations:
            outcome.violated, outcome.trace = list(found.violations), found.shortest
            outcome.violation_code = found.exit_code
        elif found.statistics.runs < runs:
            self.seconds_left()  # raises at the time limit, of which the search knew only the remainder
            outcome.stopped = found.statistics.stopped or None
