"""Decides whether a cycle blocks a sender for ever. As within the bound, no other choice of steps may free it."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from precede.checker.core.trace.plan import Send
from precede.checker.support.errors import ModelError, PropertyError
from .plan_run import Choose, PlanRun, Violated

MAX_STATES = 300
"""If more can be reached, there is no verdict."""


def is_blocked_for_ever(run: PlanRun, send: Send) -> bool:
    """Return whether each state that the run can reach without a send or a fault refuses this send."""
    seen, pending = {run.freeze()}, [run]
    try:
        while pending:
            for successor in _list_successors(pending.pop()):
                if successor.would_send(send) or len(seen) > MAX_STATES:
                    return False
                if (state := successor.freeze()) not in seen:
                    seen.add(state)
                    pending.append(successor)
    except Violated, ModelError, PropertyError:  # the order of a channel may rule out that step
        return False
    return True


def _list_successors(run: PlanRun) -> Iterator[PlanRun]:
    for number in run.in_transit:
        yield from _take_alternatives(run, partial(_receive, number))
    for process in range(1, run.bounds.processes + 1):
        yield from _take_alternatives(run, partial(_take_internal, process))
    yield from _take_alternatives(run, lambda twin, choose: twin.try_joint(choose))


def _receive(number: int, run: PlanRun, choose: Choose) -> bool:
    return run.try_receive(number, choose)


def _take_internal(process: int, run: PlanRun, choose: Choose) -> bool:
    return run.try_internal(process, choose)


def _take_alternatives(run: PlanRun, try_step: Callable[[PlanRun, Choose], bool]) -> Iterator[PlanRun]:
    """Yield a fork of the run after each alternative of a step."""
    index, count = 0, 1

    def choose(numbers: Sequence[int]) -> int:
        nonlocal count
        count = len(numbers)
        return numbers[index]

    while index < count and try_step(twin := run.fork(), choose):
        yield twin
        index += 1
