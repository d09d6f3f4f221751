"""The stages of a proof attempt that only run the Python model, and so can refute a property but never prove one.

They need no translation into formulas, so a model that the prover refuses gets them too.

The small sizes of the samples beyond the bound precede the proof, and the others follow it. A property that is not
proved is also searched in the bound of a plain check, and in that of 4 processes and 3 sends. These have no crashes,
and are left out if the user gives a bound. Each search ends by counts or by processor time.
"""

import time
from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import CAUSAL_ORDER, MINIMALITY, SEND_PROGRESS
from precede.checker.render.report import explain_incomplete
from precede.checker.search.default_check import check_briefly, find_default_bounds
from precede.checker.search.dispatch import check_problem
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.progress import Progress, format_progress
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict, worst_exit_code
from ..trusted.symexec.errors import UnprovableProperty
from .base.sampling import Samples
from .long_runs import LongRuns
from .outcome import Outcome
from .report import INTERNAL_ERROR

INITIAL_STATE_LIMIT = 100_000
"""Signals can blow up the state space. More states are explored only if the model can be translated."""
WIDE_PROCESSES, WIDE_SENDS = 4, 3
"""The bound of a second exhaustive search. With three processes, a test of "every other process" has only one case."""

Properties = Sequence[str | UserProperty]


def with_bounds(problem: Problem, bounds: Bounds) -> Problem:
    """Return the same problem for other bounds."""
    return replace(problem, calls=ModelCalls(problem.calls.loaded, bounds), bounds=bounds)


class Searches:
    """Enters counterexamples in an outcome. Raises TimeoutError after `deadline`, a time of `time.monotonic()`."""

    def __init__(self, outcome: Outcome, effort: int, deadline: float | None, on_text: Callable[[str], None]) -> None:
        self.outcome, self.loaded = outcome, outcome.question.calls.loaded
        self.effort, self.deadline, self.on_text = effort, deadline, on_text
        self.long_runs = LongRuns(effort, self.seconds_left)
        self.has_default_bound = False
        """Whether the user has left the bound to precede, which may then search larger ones exhaustively."""

    def redirect(self, outcome: Outcome) -> Searches:
        """Return searches with the same limits and long runs that write to another outcome."""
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

    def _pose(self, properties: Properties | None = None) -> Problem:
        """Return the problem for the long runs: with these properties, or else with all that `precede check` judges."""
        question = self.outcome.question
        if properties is None:
            return question
        return replace(question, properties=tuple(properties), checks_senders=False)

    def start_long_runs(self) -> None:
        """Begin the long runs on a second processor."""
        self.long_runs.start(self._pose())

    def take_short_samples(self) -> None:
        """Take the small sizes. A violation in one may save the attempt at a proof. Raises as `LongRuns.take` does."""
        self.long_runs.take(self._pose(), self.on_text, only_small=True)

    def test_in_long_runs(self, proved: Properties) -> None:
        """Test properties that Z3 has proved. A violation of one of them becomes the verdict."""
        outcome, names = self.outcome, list(map(property_name, proved))
        while set(names).isdisjoint(self.long_runs.violated):
            outcome.long_runs = self.long_runs.take(self._pose(proved), self.on_text)
            if not outcome.long_runs.violation:
                return
        violated = [name for name in names if name in self.long_runs.violated]
        if set(violated) <= set(outcome.names):
            outcome.falsely_proved = violated
            self.record_long_runs()
        else:
            self.long_runs.violating = [one for one in self.long_runs.violating if one.violated in outcome.names]
            outcome.stopped = f"the lemma CausalOrder, which Z3 proved, is false in a long run; {INTERNAL_ERROR}"
            outcome.long_runs = None

    def finish_long_runs(self) -> None:
        """Test all that `precede check` judges. After a violation, test only the open properties that are left."""
        outcome, long_runs = self.outcome, self.long_runs
        if not (self._is_finished or long_runs.violating):
            outcome.long_runs = long_runs.take(self._pose(), self.on_text)
        while not self._is_finished and long_runs.violating and CAUSAL_ORDER.name not in long_runs.violated:
            decided = (*outcome.proved, *long_runs.violated)
            left = [item for item in outcome.question.properties if property_name(item) not in decided]
            if not (left and long_runs.take(self._pose(left), self.on_text).violation):
                return

    def record_long_runs(self) -> None:
        """Add the violations of the long runs. One of theirs is the counterexample, unless another is as serious."""
        outcome = self.outcome
        for samples in self.long_runs.violating:
            assert samples.violation is not None and samples.violated is not None
            worst = worst_exit_code([outcome.violation_code, samples.violation_code])
            if not outcome.violated or worst != outcome.violation_code:
                outcome.long_runs, outcome.violation_code = samples, samples.violation_code
                outcome.trace = replace(samples.violation, source="precede prove")
            outcome.violated = list(dict.fromkeys([*outcome.violated, samples.violated]))
            if outcome.sending and samples.violated == SEND_PROGRESS.name and (found := samples.violation.violation):
                outcome.sending = outcome.sending._replace(blocked=True, explanation=found.explanation)

    def test_refused_model(self) -> None:
        """Search for a counterexample in a model that cannot be translated. The progress line says so meanwhile."""
        show, error = self.on_text, self.outcome.outside
        reason = f"no proof: {error.what}" if isinstance(error, UnprovableProperty) else "outside the provable subset"
        self.on_text = lambda text: show(f"{reason}; looking for a bug (Ctrl-C skips this): {text}")
        self.find_counterexample()

    @property
    def _is_finished(self) -> bool:
        return bool(self.outcome.violated or self.outcome.stopped)

    def find_counterexample(self) -> None:
        """Search for a violation of the properties that are not proved: in short runs first, for a short trace."""
        problem, decided = self.outcome.question, (*self.outcome.proved, *self.long_runs.violated)
        testable = (item for item in problem.properties if item != MINIMALITY.name or problem.calls.has_facts())
        unproved = tuple(item for item in testable if property_name(item) not in decided)
        # The exhaustive searches have no crashes and may take minutes, so for a theorem about crashes they come last.
        if problem.bounds.crashes:
            self.finish_long_runs()
        if unproved and not (problem.bounds.crashes and self.long_runs.violating):
            self._search_larger_bounds(unproved)
        self.finish_long_runs()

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
        problem = replace(outcome.question, properties=tuple(properties))
        checked = check_briefly(problem, bounds, Limits(max_states, self.seconds_left()), self._show_counts)
        if checked.result.verdict == Verdict.VIOLATED:
            self._record_violations(checked)
            return
        raise_if_interrupted(checked.result.stopped)
        outcome.larger_checks.append(checked.result)
