"""The ways to check replicas: all runs up to a bound and then a few random ones, only random runs, or `--sends auto`.

The `check_*` functions run `grow_bounds` and `Sampler`, and word the result. A violation is *unconfirmed* if it does
not recur in a new process. A `Growth` has the stages that were `finished`, the `largest` of these, the stage with a
`violation`, and the one that a limit has `stopped`; a stage's own `stopped` is the reason for that.
"""

from contextlib import suppress
from dataclasses import replace
from typing import Any

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.problem import AUTO_SECONDS
from precede.checker.search.deepening import AUTO_MEMORY_SHARE
from precede.checker.support.portable import current_memory, free_memory, peak_memory
from precede.checker.support.progress import Progress, counted
from precede.checker.support.stop_reason import Stopped, StopReason, is_interrupt, reason_of
from precede.checker.support.verdicts import Verdict
from ..problem import ReplicaProblem
from .growth import Growth, Show, grow_bounds
from .outcome import Exploration, ReplicaOutcome, build_outcome
from .sample_report import SampleOutcome, SampleResult
from .sampling import Sampler, SamplingOptions, describe_tried
from .verdicts import judge_properties, list_notes, note_refusals

EXHAUSTIVE_SHARE = 0.25
"""The share of the time that `--sends auto` keeps for exhaustive search. One more operation takes tens of times as
long, so a larger share would seldom complete a larger bound."""
UNCONFIRMED = Stopped("a violation in a random run could not be confirmed")


def check_all_runs(problem: ReplicaProblem, limits: Limits, show: Show, *, strict: bool) -> ReplicaOutcome:
    """Explore every run within the bounds, the smallest bounds first. Raises ProgramError or PropertyError.

    With `strict`, a violation among fewer replicas is the verdict even if the full number has none.
    """
    with LimitMonitor(limits, None) as monitor:
        growth = grow_bounds(problem, replace(limits, seconds=None), show)
        monitor.finished = True
    if strict and growth.only_with_fewer:
        growth.violation = growth.only_with_fewer
    return _with_result(_report_growth(problem, growth), seconds=monitor.seconds)


def check_random_runs(problem: ReplicaProblem, limits: Limits, options: SamplingOptions, show: Show) -> ReplicaOutcome:
    """Try random runs within the bounds; the verdict is never "holds". Raises ProgramError or PropertyError."""
    sampler = Sampler(problem, options)
    monitor = _sample(sampler, limits, show)
    return _report_sample(sampler, options, monitor)


def add_random_runs(
    outcome: ReplicaOutcome, sampled: ReplicaProblem, limits: Limits, options: SamplingOptions, show: Show
) -> ReplicaOutcome:
    """Let random runs decide an exhaustive search that holds. Raises ProgramError or PropertyError.

    The verdict is "incomplete" if a limit ends them, or if a violation in one cannot be confirmed.
    """
    result, sampler = outcome.result, Sampler(sampled, options)
    assert isinstance(result.bounds, ReplicaBounds)
    monitor = _sample(sampler, replace(limits, states=None, spent=result.seconds), show)
    if sampler.counterexamples:
        found = _report_sample(sampler, options, monitor)
        note = f"no run of {result.bounds.describe()} fails"
        return _with_result(found, stopped=None, notes=(note, *found.result.notes))
    outcome = _with_result(
        outcome, notes=tuple(dict.fromkeys((*result.notes, *_describe_sample(sampler, result.bounds))))
    )
    if sampler.is_in_doubt:
        return _with_result(outcome, complete=False, stopped=UNCONFIRMED, completed=result)
    if sampler.runs < (options.runs or 0):
        return _with_result(outcome, complete=False, stopped=monitor.reason, completed=result)
    return outcome


def check_within_limits(
    exhaustive: ReplicaProblem, sampled: ReplicaProblem, limits: Limits, options: SamplingOptions, show: Show
) -> ReplicaOutcome:
    """Try random runs, which find most bugs sooner. If they show none, complete the bounds that are cheap.

    `exhaustive` and `sampled` are the same problem, with the bounds for each search. Without a violation, the verdict
    is that of the largest completed bound; after an unconfirmed one, it is "incomplete". With known violations there
    are only random runs, since an exhaustive search would stop at those.
    Raises ProgramError or PropertyError.
    """
    if limits.seconds is None and limits.states is None:
        limits = replace(limits, seconds=AUTO_SECONDS)
    if limits.seconds is not None and options.known is None:
        options = replace(options, seconds=limits.seconds * (1 - EXHAUSTIVE_SHARE))
    sampler = Sampler(sampled, options)
    first = _sample(sampler, limits, show)  # the monitor of the first search
    may_hang = _may_hang(sampler, first)
    if sampler.counterexamples or is_interrupt(first.reason) or options.known is not None:
        return _with_result(_report_sample(sampler, options, first), auto_stopped=first.reason)
    memory = limits.memory_bytes or current_memory() + int(AUTO_MEMORY_SHARE * free_memory())
    share = replace(limits, seconds=limits.seconds and limits.seconds * EXHAUSTIVE_SHARE, memory_bytes=memory)
    with LimitMonitor(share, None) as second:
        growth = grow_bounds(exhaustive, share, show)
        second.finished = True
    seconds = first.seconds  # the time since the first search began, so it covers both
    if is_interrupt(second.reason) and (growth.stopped or growth.violation):
        return _with_result(_report_growth(exhaustive, growth), auto_stopped=second.reason, seconds=seconds)
    outcome = _report_both(growth, sampler, may_hang)
    notes = (*outcome.result.notes, *_describe_sample(sampler, exhaustive.bounds))
    return _with_result(outcome, auto_stopped=_explain_end(growth), seconds=seconds, notes=tuple(dict.fromkeys(notes)))


def _report_both(growth: Growth, sampler: Sampler, may_hang: bool) -> ReplicaOutcome:
    """Return the outcome of the exhaustive search, which does not hold if the random runs have left a doubt."""
    stage = _select_stage(growth)
    outcome = build_outcome(stage)  # this raises if it finds that the replicas share state
    if outcome.result.verdict != Verdict.HOLDS:
        return outcome
    if sampler.confirmer.unconfirmed:
        return build_outcome(replace(stage, stopped=UNCONFIRMED))
    if may_hang:
        hanging = "a random run had not ended at the time limit; a longer limit shows whether the replica hangs"
        return build_outcome(replace(stage, stopped=Stopped(hanging, StopReason.TIME_LIMIT)))
    return outcome


def _describe_sample(sampler: Sampler, exhaustive: ReplicaBounds) -> list[str]:
    """Return the notes on the random runs beside an exhaustive search of these bounds."""
    sampled = sampler.problem
    runs = f"{counted(sampler.runs, 'random run')} of up to {sampled.bounds.sends} operations"
    if sampled.bounds.operations != exhaustive.operations:
        runs += f" of {len(sampler.counts.operations)} kinds"
    finding = "were tried" if sampler.confirmer.unconfirmed else "showed no violation"
    note = f"{runs} {finding}, which proves nothing about other runs"
    return [note, *note_refusals(sampled.replicas), *_note_unconfirmed(sampler)]


def _select_stage(growth: Growth) -> Exploration:
    """Return the stage that gives `--sends auto` its verdict.

    A single operation meets no other, so that bound does not "hold" unless the options allow no more.
    """
    deeper = Growth([stage for stage in growth.finished if stage.problem.bounds.sends > 1])
    stage = growth.violation or deeper.largest or growth.largest or growth.stopped
    assert stage is not None
    if reason_of(stage.stopped) is StopReason.TIME_LIMIT:  # that limit is not the one which the user gave
        return replace(stage, stopped=Stopped("the time for the exhaustive search ran out", StopReason.TIME_LIMIT))
    if stage is growth.largest and not deeper.finished and growth.stopped and (cause := growth.stopped.stopped):
        return replace(stage, stopped=Stopped("only the runs of one operation were completed", cause.reason))
    return stage


def _explain_end(growth: Growth) -> str:
    """Say why `--sends auto` has completed no larger bound."""
    if growth.violation:
        return "a violation was found"
    if growth.stopped is None or growth.stopped.stopped is None:
        return "the next bound would take too long" if growth.is_out_of_reach else "no larger bound is possible"
    bounds, reason = growth.stopped.problem.bounds, growth.stopped.stopped
    why = "its share of the time ran out" if reason.reason is StopReason.TIME_LIMIT else reason
    return f"with {bounds.processes} replicas and {counted(bounds.sends, 'operation')}, {why}"


def _report_growth(problem: ReplicaProblem, growth: Growth) -> ReplicaOutcome:
    """Return the outcome for the bounds of the problem, from the stages that were searched."""
    if growth.violation:
        outcome = build_outcome(growth.violation)
        if growth.violation.covers(problem.bounds):
            return outcome
        note = "the violation was found within a smaller bound than was asked for; the verdicts are for that bound"
        return _with_result(outcome, notes=(*outcome.result.notes, note))
    if growth.largest and growth.largest.covers(problem.bounds):
        return build_outcome(growth.largest)
    # A limit has stopped the search: the result is incomplete, and names what was completed.
    assert growth.stopped is not None
    outcome = build_outcome(growth.stopped)
    if growth.largest is None:
        return _with_result(outcome, bounds=replace(problem.bounds, jumps=growth.stopped.problem.bounds.jumps))
    notes = outcome.result.notes
    deepest = max(reversed(growth.finished), key=lambda stage: stage.problem.bounds.sends)
    if deepest.problem.bounds.sends > growth.largest.problem.bounds.sends:
        notes = (*notes, f"there is no violation either in the runs of {deepest.problem.bounds.describe()}")
    bounds = replace(problem.bounds, jumps=growth.largest.problem.bounds.jumps)
    return _with_result(outcome, bounds=bounds, completed=build_outcome(growth.largest).result, notes=notes)


def _sample(sampler: Sampler, limits: Limits, show: Show) -> LimitMonitor:
    """Run a random search, and return its monitor."""

    def on_progress(progress: Progress) -> None:
        found = counted(len(sampler.counterexamples), "violation")
        show(f"{counted(sampler.runs, 'random run')}, {counted(progress.transitions, 'step')}, {found}")

    with LimitMonitor(limits, on_progress) as monitor:
        try:
            sampler.run(monitor)
        except Aborted as aborted:
            monitor.record(aborted)
        if not is_interrupt(monitor.reason):
            with suppress(Aborted):  # by Ctrl-C
                sampler.confirm_first_failure(monitor)
        monitor.finished = True
    return monitor


def _may_hang(sampler: Sampler, monitor: LimitMonitor) -> bool:
    return monitor.reason is not None and monitor.reason.is_aborted and sampler.is_overdue


def _report_sample(sampler: Sampler, options: SamplingOptions, monitor: LimitMonitor) -> ReplicaOutcome:
    """Return the outcome of a random search, with the first counterexample of each property."""
    problem, clusters, stopped = sampler.problem, sampler.clusters, monitor.reason
    found = [cluster[0] for cluster in clusters]
    variants = [one for cluster in clusters for one in cluster[1:] if not one.is_consequence]
    runs = {one.name: one.trace for one in reversed([*found, *variants])}
    properties = judge_properties(problem, runs, sampler.counts, "random runs")
    is_doubtful = sampler.is_in_doubt or is_interrupt(stopped) or _may_hang(sampler, monitor)
    is_doubtful = is_doubtful or any(one.empty for one in properties)
    notes = list(sampler.confirmer.describe_nondeterministic())
    notes += [f"{describe_tried(sampler.runs)}; a random search never shows that a property holds"]
    notes += [*list_notes(problem, sampler.counts, is_complete=False), *_note_unconfirmed(sampler)]
    result = SampleResult(
        engine="replicas", search="random", model=problem.replicas.source.model, readings={}, bounds=problem.bounds,
        complete=False, stopped=stopped, properties=properties, seconds=monitor.seconds,
        distinct_states=None, transitions=sampler.counts.steps, depth=None, local_states=None, packets=None,
        peak_memory_bytes=peak_memory(), program=problem.replicas.source.name, notes=tuple(notes),
        clusters=tuple(map(tuple, clusters)), known=sampler.known.statuses,
        is_accepted=options.known is not None and not found and not is_doubtful,
    )  # fmt: skip
    traces = [one.trace for one in found]
    labelled = tuple((label, one.trace) for label, one in result.label_violations().items() if "." in label)  # "1.2"
    return SampleOutcome(result, traces[0] if traces else None, other_traces=tuple(traces[1:]), variants=labelled)


def _note_unconfirmed(sampler: Sampler) -> list[str]:
    if not sampler.confirmer.unconfirmed:
        return []
    violations = counted(len(sampler.confirmer.unconfirmed), "violation")
    return [f"{violations} in random runs did not recur in a new process; do the replicas share a global variable?"]


def _with_result(outcome: ReplicaOutcome, **changes: Any) -> ReplicaOutcome:
    return replace(outcome, result=replace(outcome.result, **changes))
