"""Replays a TLC counterexample on the Python model: finds, step by step, the events that lead through TLC's states.

To show TLC's list of states as a run of precede, and to confirm it, each enabled event of the Python model is tried
until one gives TLC's next state. The result is a schedule.
"""

from collections.abc import Sequence
from contextlib import suppress

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, Schedule
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.decoding import FullState, PacketInTransit, ProcessState
from precede.checker.support.errors import SpecificationError
from .comparison import iter_permutations
from .mapping import map_state
from .state_mappings import TlaState


def trace_to_schedule(
    calls: ModelCalls, bounds: Bounds, trace: Sequence[TlaState], loop: int | None = None
) -> Schedule:
    """Return the schedule that passes through the states of TLC's `trace`, which starts with the initial state.

    With `loop`, one more step returns to `trace[loop]`. Under symmetry reduction the states match up to a permutation
    of processes. Raises SpecificationError if the Python model cannot take one of TLC's steps.
    """
    run = Run(calls, bounds)
    if map_run_state(run) not in iter_permutations(trace[0]):
        raise SpecificationError(f"TLC's initial state is not that {_mismatch_hint(calls)}")
    events: list[Event] = []
    for target in [*trace[1:], *([] if loop is None else [trace[loop]])]:
        event, run = _find_step(run, target, len(events) + 1)
        events.append(event)
    return tuple(events)


def replay_prefix(calls: ModelCalls, bounds: Bounds, trace: Sequence[TlaState]) -> Schedule:
    """Return the schedule for the longest prefix of `trace` that the Python model can follow."""
    run = Run(calls, bounds)
    events: list[Event] = []
    with suppress(SpecificationError):
        for target in trace[1:]:
            event, run = _find_step(run, target, len(events) + 1)
            events.append(event)
    return tuple(events)


def _find_step(run: Run, target: TlaState, number: int) -> tuple[Event, Run]:
    """Return the first event that leads to `target`, and the run after it. Any such event will do."""
    targets = list(iter_permutations(target))
    for event in run.enabled():
        after = run.branch()
        after.apply(event)
        if map_run_state(after) in targets:
            return event, after
    raise SpecificationError(f"step {number} of TLC's counterexample is no step {_mismatch_hint(run.calls)}")


def _mismatch_hint(calls: ModelCalls) -> str:
    return f"of the Python model {calls.loaded.name}: compare them with --states"


def map_run_state(run: Run) -> TlaState:
    """Return the state that a run has reached, as the variables of the model's specification."""
    return map_state(run.calls.loaded.name, get_full_state(run), run.bounds.channel)


def get_full_state(run: Run) -> FullState:
    """Return the global state that a run has reached."""
    locals_ = tuple(ProcessState(local.state, local.past, local.held, local.earlier) for local in run.locals.values())
    transit = tuple(PacketInTransit(t.packet, t.sent) for t in run.in_transit.values())
    return FullState(locals_, transit, tuple(run.faults.values()))
