"""Turns a plan that seems to fail into a verdict: shrinks it, confirms it with copied states, and records it.

A run that fits into a trace is taken again with the reference semantics. If it is short, it is also shrunk step by
step. A longer one is confirmed as a fast run with copies, and recorded as an excerpt.
"""

from collections.abc import Callable, Container
from contextlib import suppress
from dataclasses import asdict, replace

from precede.checker.core.bounds import MAX_PROCESSES, MAX_SENDS, Bounds
from precede.checker.core.causal_past import id_of
from precede.checker.core.external import ProgramError
from precede.checker.core.properties import NO_FAILURE_PROPERTY
from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import BEYOND_SOURCE, FailingStep, Violation
from precede.checker.core.trace.failure_frames import describe_failure
from precede.checker.core.trace.plan import Plan
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import ConfigurationError, ModelError, PropertyError
from precede.checker.support.progress import counted
from ..directed.call_cache import CachedCalls
from ..directed.failure_shrinking import shrink_failure
from ..directed.intents import ViolatingRun
from ..directed.minimization import record_found_run
from ..directed.reductions import LONG_RUN_REDUCTIONS
from ..directed.shrinking import Shrinker, measure_run, tighten_bounds
from ..failures import FailingRun, describe_attempt, replay_failure
from .excerpt import ExcerptRecorder, build_event, encode_states, select_steps
from .fast_run import FastRun, Move
from .plan_run import PlanRun, Violated
from .plan_shrinking import shrink_plan
from .player import Player
from .reference_run import ReferenceRun
from .subject import Failure, Outcome, Subject, discard, play_plan, widen_bounds
from .work import NO_LIMIT, WorkMeter

MAX_SHORT_STEPS = 250
"""A longer run is shown with its plan, which would not describe it after further shrinking."""
MAX_WHOLE_STEPS, MAX_WHOLE_SIZE = 1600, 60_000
"""The limits of a whole trace. Its size is its steps, times the objects of a state and the messages awaited."""
SHRINKING_STEPS = 30_000
"""Of all replays of a short run of 3 processes together. A step costs more among more processes, or in a program."""
COPYING_WORK, LAST_COPIED_CALLS = 5_000_000, 100
"""An excerpt is confirmed with copies in all calls that refuse, in the last ones, and in the first for so much work."""

Found = Trace | ModelError | PropertyError | ProgramError
"""A violating run, or an error with the run to it as its `report`."""


class Confirmation:
    """Decides about the plans of a subject. `poll` may raise; `should_stop` only ends the shrinking."""

    def __init__(self, subject: Subject, on_text: Callable[[str], None], should_stop: Callable[[], bool]) -> None:
        self._subject, self._on_text, self._should_stop = subject, on_text, should_stop
        self._loaded = replace(subject.problem.calls.loaded, inherited_steps=())

    def confirm(self, plan: Plan, is_fast: bool) -> Found | None:
        """Return the failure of a real run that is at most as large as the plan; None if there is none."""
        outcome = self._play(plan, is_fast)
        if outcome.failure is None or isinstance(outcome.failure, ProgramError):
            return outcome.failure
        if not isinstance(outcome.failure.__cause__, CallStopped):  # each candidate would have to wait for that call
            outcome = self._shrink(outcome, is_fast)
        if not is_fast:
            return self._record_whole_run(outcome)
        if _fits_into_trace(outcome.player.run):
            with suppress(ConfigurationError):  # the reference cannot list all multicasts among many processes
                if found := self._record_whole_run(self._play(outcome.player.plan, is_fast=False)):
                    return found
        return self._record_excerpt(outcome)

    def _shrink(self, outcome: Outcome, is_fast: bool) -> Outcome:
        def play(plan: Plan, work: float) -> Outcome:
            played = self._play(plan, is_fast, work=work)
            discard(played.failure)
            return played

        return shrink_plan(self._subject, outcome, play, self._should_stop)

    def _begin_run(self, processes: int, is_fast: bool, copied: Container[int] = ()) -> Player:
        meter = WorkMeter(lambda: self._on_text(f"a run fails; repeating it: {counted(player.run.sends, 'send')}"))
        player = self._subject.begin_run(processes, is_fast, meter, copied)
        return player

    def _play(self, plan: Plan, is_fast: bool, work: float = NO_LIMIT) -> Outcome:
        player = self._begin_run(plan.processes, is_fast)
        moves: list[Move] = []
        if isinstance(player.run, FastRun):
            player.run.on_step = lambda move, *_: moves.append(move)
        player.run.calls.meter.allow(work)
        with self._subject.calling(player.run.calls.meter):
            return replace(play_plan(player, plan), moves=moves)

    # Whole traces.

    def _record_whole_run(self, outcome: Outcome) -> Found | None:
        run, failure = outcome.player.run, outcome.failure
        if failure is None or isinstance(failure, ProgramError):
            return failure
        assert isinstance(run, ReferenceRun)
        plan = outcome.player.plan if run.steps > MAX_SHORT_STEPS else None
        sends = min(run.sends + 1, run.bounds.sends)  # there may be a refused or a failing one
        bounds = Bounds(**asdict(replace(run.bounds, sends=sends)))
        if isinstance(failure, Violated):
            return replace(self._record_violation(run, bounds, failure, is_short=plan is None), plan=plan)
        properties = self._subject.properties
        schedule = (*run.schedule, *([run.attempt] if run.attempt else ()))
        error = replay_failure(CachedCalls(self._loaded, bounds), bounds, None, properties, schedule, failure)
        if plan is None:
            fewest, steps = self._count_fewest(bounds), self._count_shrinking_steps(bounds)
            error = shrink_failure(error, properties, self._should_stop, fewest, steps)
        if isinstance(report := error.report, FailingRun):
            error.report = replace(report, bare_trace=replace(report.bare_trace, source=BEYOND_SOURCE, plan=plan))
        return error

    def _count_shrinking_steps(self, bounds: Bounds) -> int:
        return SHRINKING_STEPS * 3 // max(3, bounds.processes) // (30 if self._subject.problem.calls.program else 1)

    def _count_fewest(self, bounds: Bounds) -> int:
        """Return the fewest processes to which a run may be shrunk."""
        counts, own = self._subject.process_counts, self._subject.problem.bounds
        is_fixed = any(own.faults) or "processes" in self._subject.declared or self._loaded.check_defaults
        return min(bounds.processes, counts[0] if is_fixed else 2)

    def _record_violation(self, run: ReferenceRun, bounds: Bounds, violated: Violated, is_short: bool) -> Trace:
        item, own = self._subject.find_property(violated.name), self._subject.problem.bounds
        shrinker = Shrinker(
            self._loaded, item, self._should_stop, self._on_text, reductions=LONG_RUN_REDUCTIONS,
            max_steps=self._count_shrinking_steps(bounds), fewest_processes=self._count_fewest(bounds),
        )  # fmt: skip
        found = ViolatingRun(tuple(run.schedule), (), bounds)
        if is_short or violated.loop is not None:  # this also tests that the loop is fair
            found = whole = shrinker.replay(bounds, found.schedule, violated.loop)
        if is_short:
            size = measure_run(found := shrinker.shrink(whole))
            # With all processes, so few sends are known to be right. This run fails only for lack of a process.
            if size.processes < own.processes <= bounds.processes and size.sends <= own.sends:
                found = replace(shrinker, fewest_processes=own.processes).shrink(whole)
        else:
            found = tighten_bounds(found, spare_sends=violated.name == SEND_PROGRESS.name)
        return record_found_run(self._loaded, found, item, BEYOND_SOURCE)

    # Excerpts.

    def _record_excerpt(self, outcome: Outcome) -> Found | None:
        first, plan, failure = outcome.player.run, outcome.player.plan, outcome.failure
        assert isinstance(first, FastRun)
        finding, loop = (failure.finding, failure.loop) if isinstance(failure, Violated) else (None, None)
        blamed = set(filter(None, (finding.message, finding.before) if finding else ()))
        if first.attempt and first.attempt.kind == "receive" and first.attempt.message:
            blamed.add(id_of(first.attempt.message))
        kept = select_steps(outcome.moves, blamed, finding.process if finding else None)
        kept.update(() if loop is None else [loop])
        calls = first.calls
        affordable = int(COPYING_WORK / (1 + 2 * calls.peak_copy_work))
        last = range(calls.count - LAST_COPIED_CALLS, calls.count + 1)
        copied = {*calls.refusals, *range(min(affordable, calls.count)), *last}
        player = self._begin_run(plan.processes, True, copied)
        run = player.run
        assert isinstance(run, FastRun)
        recorder = ExcerptRecorder(run, outcome.moves, kept)
        with self._subject.calling():
            failure = play_plan(player, plan).failure
            is_real = run.calls.is_immutable or self._subject.is_copying or run.calls.refusals <= copied
            if failure is None or isinstance(failure, ProgramError) or not is_real or run.steps != first.steps:
                return None
            trace = replace(
                self._record_start(run, failure), steps=recorder.list_steps(), plan=plan, whole_steps=run.steps
            )
        if isinstance(failure, Violated):
            assert failure.finding is not None
            shown_loop = None if loop is None else recorder.positions[loop]
            return replace(trace, violation=Violation(failure.name, *failure.finding, shown_loop))
        violation = _describe_error(failure, run.attempt, len(trace.steps))
        trace = replace(trace, violation=violation, failure=describe_failure(failure))
        failure.report = FailingRun(trace, failure.exit_code, None, None)
        return failure

    def _record_start(self, run: FastRun, failure: Failure) -> Trace:
        """Return the trace of a run without its steps."""
        start = self._begin_run(run.bounds.processes, is_fast=True).run
        assert isinstance(start, FastRun)
        start.states = {p: start.calls.start(p) for p in range(1, run.bounds.processes + 1)}
        if isinstance(failure, Violated):
            has_further_send = failure.name == SEND_PROGRESS.name
        else:
            has_further_send = run.attempt is not None and run.attempt.kind == "send"
        bounds = widen_bounds(run.bounds, sends=max(1, run.sends + has_further_send))
        initial = tuple(state.state for state in encode_states(start, start.states))
        return replace(record_trace(start.calls, bounds, (), source=BEYOND_SOURCE, explain=False), initial=initial)


def _fits_into_trace(run: PlanRun) -> bool:
    size = run.steps * (run.backlog + run.calls.state_weight.objects)
    is_within_bounds = run.bounds.processes <= MAX_PROCESSES and run.sends < MAX_SENDS
    return is_within_bounds and run.steps <= MAX_WHOLE_STEPS and size <= MAX_WHOLE_SIZE


def _describe_error(error: ModelError | PropertyError, attempt: Move | None, steps: int) -> Violation:
    if attempt is None or isinstance(error, PropertyError):
        culprit = "a property" if isinstance(error, PropertyError) else "the model"
        return Violation(NO_FAILURE_PROPERTY.name, f"{culprit} fails at the end of this run")
    event, message = build_event(attempt), attempt.message
    label = describe_attempt(event, message.number if message else 0)
    if attempt.kind in ("send", "joint"):
        step = FailingStep(label, event=event)
    else:
        step = FailingStep(label, message and id_of(message), attempt.process, event)
    return Violation(NO_FAILURE_PROPERTY.name, f"the model fails in step {steps + 1}: {label}", failing_step=step)
