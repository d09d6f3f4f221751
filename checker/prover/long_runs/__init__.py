"""Tests the properties of a theorem, proved or open, in long runs of the Python model.

A bug in the prover could hide a bug of the model that shows only after 1,000 messages, or with 50 processes. These runs
are a safety net against that, and share no code with symbolic execution, the theories or Z3. For a property that stays
open, they often find the counterexample.

`run_long` is the entry point. `model_code` finds the constants in the model's code, and `workloads` plans traffic that
exceeds them. `simulator` executes each run, `monitor` checks the properties, and `coverage` notes the lines that never
ran. `result` has the outcome, and `counterexample` turns a violation into a trace. `background` makes the runs on a
second processor.

A run is limited by its line work, a count of executed lines, and so is the same on an idle and a busy machine.
Processor time is only a safety net, for what lines cannot measure: a call that never returns, or long computations in
C.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress

from precede.checker.core.limits import poll_stuck_calls
from precede.checker.core.loading.prints import hold_back_prints
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.support.errors import ModelError, PropertyError
from precede.checker.support.portable import thread_seconds
from .counterexample import describe_drop, record_failure
from .coverage import LineCoverage
from .model_code import ModelCode
from .monitor import Violation, reads_past
from .result import OUT_OF_TIME, OUT_OF_WORK, REFUSED_SENDS, STUCK_CALL, UNDELIVERED, LongRuns, RunSize
from .simulator import Simulator
from .work import WORK_PER_SECOND, WorkMeter
from .workloads import Workload, fit_workloads, plan_crash_workloads, plan_workloads

CALL_GRACE_SECONDS = 10.0
"""Processor time that one call may take beyond the limit of its whole run, so that a slow step is still checked."""
MAX_SLOWDOWN = 20
"""A run is broken off if its processor time is this many times what its budget of work should take, plus the grace."""


def run_long(
    calls: ModelCalls,
    properties: Sequence[str | UserProperty],
    effort: float = 1,
    on_progress: Callable[[str], None] = lambda text: None,
    unproved: Collection[str] = (),
    plan: Callable[[Collection[int]], list[Workload]] | None = None,
    records_failure: bool = True,
) -> LongRuns:
    """Check properties in long runs of a model. A built-in property is given by its name.

    `calls` is the loaded model with its bounds, which give the kinds of sends, channels and crashes.

    The first violation ends the work, unless its property is named in `unproved`: then the runs go on with the other
    properties. `effort` multiplies the budget of each run. `on_progress` may raise to stop the work. `plan` gives
    other workloads than the usual ones, from the constants in the model's code.

    Raises ModelError or PropertyError if the user's code raises before any violation. With `records_failure`, the
    error's `report` has the run, which may take long to record.
    """
    remove_patch()  # the work must not depend on whether an earlier search has left its probes in the model's code
    functions = [item.function for item in properties if not isinstance(item, str)]
    code = ModelCode([calls.model, *functions])
    coverage = LineCoverage(ModelCode([calls.model]).functions)
    # A property that reads causal pasts is costly, and so is checked at only a sample of the steps.
    result = LongRuns(sampled=[property_name(item) for item in properties if reads_past(item)])
    with_crashes = plan_crash_workloads() if calls.bounds.crashes else []
    planned = plan(code.constants) if plan else [*with_crashes, *plan_workloads(code.constants)]
    if calls.loaded.size:
        planned = fit_workloads(planned, calls.loaded.size)
    workloads = [workload._replace(budget=workload.budget * effort) for workload in planned]
    remaining = list(properties)
    while workloads and remaining:
        try:
            with hold_back_prints("any"), coverage.record():
                meter = WorkMeter(code.files, coverage)
                run = _BudgetedRun(workloads[0], calls, remaining, meter, on_progress)
                violated = run.execute(result, records_failure)
        except ModelError, PropertyError:
            if result.violation is None:
                raise
            break  # the error may be a consequence of the violation, which is the better report
        if violated is None:
            del workloads[0]
        elif violated in unproved:  # the workload is repeated, so that it reaches its full size for the others
            remaining = [item for item in remaining if property_name(item) != violated]
        else:
            break
    # Report what was not tested: the constants that no run had enough messages to exceed, and the lines that never ran.
    exceeded = {constant for run in result.runs for constant in code.constants if constant < run.messages}
    result.constants_beyond = sorted(constant for constant in code.constants if constant not in exceeded)
    result.never_ran = coverage.missed_lines()
    return result


class _OverBudget(Exception):
    """A run has used up its work or its processor time. The message is the reason that the result gives."""


class _BudgetedRun:
    """One run of a workload on the simulator, within its limits of work and processor time."""

    def __init__(
        self,
        workload: Workload,
        calls: ModelCalls,
        properties: Sequence[str | UserProperty],
        meter: WorkMeter,
        on_progress: Callable[[str], None],
    ) -> None:
        self._workload, self._calls, self._properties = workload, calls, properties
        self._meter, self._on_progress = meter, on_progress
        self._started, self._expected_seconds = thread_seconds(), workload.budget / WORK_PER_SECOND
        self._run = Simulator(calls, workload.processes, properties, self._poll, meter)
        self._stopped: str | None = None  # why the run is shorter than planned

    def execute(self, result: LongRuns, records_failure: bool) -> str | None:
        """Make the run, add it to the result, and return the name of the property that it violates, if any."""
        run, violated = self._run, None
        try:
            with poll_stuck_calls(self._poll_call):
                self._send_and_drain()
        except _OverBudget as reason:
            self._stopped = str(reason)
        except Violation as violation:
            violated = property_name(violation.item)
            result.add_violation(violation, tuple(run.schedule))
            with suppress(Exception):  # it inspects the user's values, and no failure of that may cost the verdict
                violation.cause = describe_drop(run, violation)
        except (ModelError, PropertyError) as error:
            failure = type(error)(f"{error}, in a long run of {self._measure()}")
            if records_failure and result.violation is None:  # a violation is reported instead
                processes = self._workload.processes
                failure.report = record_failure(self._calls, processes, tuple(run.schedule), self._properties, error)
            raise failure from error
        result.runs.append(self._measure()._replace(violated=violated))
        result.refuses_sends |= run.has_refused_send
        result.evaluated.update(run.monitor.evaluated)
        return violated

    def _send_and_drain(self) -> None:
        run = self._run
        run.start()
        for sender, dests in self._workload.sends(run):
            if not run.send(sender, dests):
                self._stopped = REFUSED_SENDS
            if self._meter.total > self._workload.budget:
                self._stopped = OUT_OF_WORK
                break
        if not run.drain():
            self._stopped = UNDELIVERED
        run.check_pasts()  # the sampled properties, once more in the final state

    def _measure(self) -> RunSize:
        return RunSize(
            workload=self._workload.name,
            processes=self._workload.processes,
            messages=len(self._run.monitor.messages),
            steps=len(self._run.schedule),
            backlog=self._run.backlog,
            stopped=self._stopped,
            crashes=len(self._run.monitor.down),
        )

    def _poll(self) -> None:
        """Report progress, and enforce the limits of the whole run. The simulator calls it between steps."""
        self._on_progress(f"long run, {self._workload.name}: {self._measure()}")
        if self._meter.total > 3 * self._workload.budget:  # sends stop at the budget; the rest is for delivering them
            raise _OverBudget(OUT_OF_WORK)
        if thread_seconds() - self._started > MAX_SLOWDOWN * self._expected_seconds + CALL_GRACE_SECONDS:
            raise _OverBudget(OUT_OF_TIME)

    def _poll_call(self, seconds: float) -> None:
        """Break off one call of the user's code that has taken too many `seconds`."""
        if seconds > 3 * self._expected_seconds + CALL_GRACE_SECONDS:
            # A property can take minutes on a long causal past. That does not suggest that a step of the model hangs.
            raise _OverBudget(OUT_OF_TIME if self._run.monitor.is_checking_pasts else STUCK_CALL)
