"""Shrinks a failing plan: removes phases, processes, repetitions and details as long as it fails in the same way."""

from collections.abc import Callable, Iterator
from itertools import islice

from precede.checker.core.trace.plan import Hold, Phase, Plan, Send
from ..directed.failure_shrinking import identify_failure
from .plan_run import Violated
from .subject import Failure, Outcome, Subject

SHRINKING_WORK, SHRINKING_RUNS = 8_000_000, 2
"""Shrinking may do so much work, and that of so many runs of the first plan."""


def shrink_plan(
    subject: Subject, failed: Outcome, play: Callable[[Plan, float], Outcome], should_stop: Callable[[], bool]
) -> Outcome:
    """Return the outcome of a smaller plan. `play` takes a plan, and the most work for it."""
    assert failed.failure is not None
    wanted, work_left = _identify(failed.failure), SHRINKING_WORK + SHRINKING_RUNS * failed.work
    # The depth at which Python's stack overflows depends on the caller, so such a run keeps its length.
    keeps_times = isinstance(failed.failure.__cause__, RecursionError)
    index, has_shrunk = 0, False
    while work_left > 0 and not should_stop():
        candidates = _list_smaller_plans(subject, failed.player.plan, keeps_times)
        if (plan := next(islice(candidates, index, None), None)) is None:
            if not has_shrunk:
                break
            index, has_shrunk = 0, False
            continue
        outcome = play(plan, 2 * failed.work + SHRINKING_WORK // 100)
        work_left -= outcome.work
        if outcome.failure and _identify(outcome.failure) == wanted and _is_progress(subject, failed, outcome):
            failed, has_shrunk = outcome, True
        else:
            index += 1
    return failed


def _identify(failure: Failure) -> object:
    return failure.name if isinstance(failure, Violated) else identify_failure(failure)


def _is_progress(subject: Subject, old: Outcome, new: Outcome) -> bool:
    run, bounds = new.player.run, subject.problem.bounds
    # With all processes, so few sends are known to be right. That run would fail only for lack of a process.
    if run.bounds.processes < bounds.processes <= old.player.run.bounds.processes and run.sends < bounds.sends:
        return False
    return run.sends <= old.player.run.sends


def _list_smaller_plans(subject: Subject, plan: Plan, keeps_times: bool) -> Iterator[Plan]:
    """Yield plans with one change each, those that promise most first."""
    count, phases = plan

    def change(index: int, *new: Phase, removed: int = 1) -> Plan:
        return Plan(count, (*phases[:index], *new, *phases[index + removed :]))

    for index, phase in enumerate(phases):
        if index and phase.sends and phase._replace(times=1) == phases[index - 1]._replace(times=1):
            yield change(index - 1, phase._replace(times=phase.times + phases[index - 1].times), removed=2)
    if count - 1 in subject.process_counts:
        yield from (_remove_process(subject, plan, gone) for gone in range(count, 0, -1))
    yield from (change(index) for index in reversed(range(len(phases))))
    for index, phase in enumerate(phases):
        yield from (change(index, other) for other in _list_simpler_phases(subject, phase) if other != phase)
    for index, phase in enumerate(() if keeps_times else phases):
        steps = [phase.times - 1, *(phase.times >> shift for shift in range(1, phase.times.bit_length()))]
        yield from (change(index, phase._replace(times=phase.times - less)) for less in dict.fromkeys(steps) if less)


def _list_simpler_phases(subject: Subject, phase: Phase) -> Iterator[Phase]:
    sends, hold, faults = phase.sends, phase.hold, phase.faults
    yield from (phase._replace(sends=sends[:index] + sends[index + 1 :]) for index in range(len(sends)))
    yield phase._replace(hold=Hold())
    yield from (phase._replace(faults=faults[:index] + faults[index + 1 :]) for index in range(len(faults)))
    yield phase._replace(order="oldest")
    yield phase._replace(order="newest" if phase.order == "random" else phase.order)
    yield phase._replace(own_steps="forced")
    yield phase._replace(hold=hold._replace(period=0))
    yield phase._replace(hold=hold._replace(kind="all"))
    for name in ("sources", "targets"):
        if len(group := getattr(hold, name)) > 1:
            yield from (phase._replace(hold=hold._replace(**{name: group - {p}})) for p in sorted(group))
    for index, send in enumerate(sends if subject.bounds.dests == "multicast" else ()):
        for gone in sorted(send.dests) if len(send.dests) > 1 else ():
            yield phase._replace(sends=(*sends[:index], Send(send.process, send.dests - {gone}), *sends[index + 1 :]))


def _remove_process(subject: Subject, plan: Plan, gone: int) -> Plan:
    """Return the plan without a process. Those above it move down."""
    count = plan.processes - 1

    def renumber(processes: frozenset[int]) -> frozenset[int]:
        return frozenset(p - (p > gone) for p in processes - {gone})

    def shorten(phase: Phase) -> Phase:
        kept = (send for send in phase.sends if send.process != gone and send.dests != {gone})
        sends = (subject.address(p - (p > gone), sorted(renumber(dests)), count) for p, dests in kept)
        hold = phase.hold._replace(sources=renumber(phase.hold.sources), targets=renumber(phase.hold.targets))
        return phase._replace(sends=tuple(sends), hold=hold if hold.sources and hold.targets else Hold())

    return Plan(count, tuple(map(shorten, plan.phases)))
