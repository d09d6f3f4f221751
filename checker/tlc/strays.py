"""States that only one of the two has: a shortest run to the nearest of them, in words."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from ..bounds import Bounds
from ..calls import ModelCalls
from ..trace import record_trace
from .comparing import FrozenTlaState
from .schedule import replay_prefix
from .transitions import StateNumbering, Transition, describe_changes, iter_precede_transitions, iter_tlc_transitions


def describe_precede_path(calls: ModelCalls, bounds: Bounds, targets: frozenset[FrozenTlaState]) -> tuple[str, ...]:
    """Describe each step of the Python model to the nearest of `targets`; empty if that is the initial state."""
    numbering = StateNumbering()
    return _describe_path(
        calls,
        bounds,
        _find_shortest_path(iter_precede_transitions(calls, bounds, numbering), numbering, targets),
        numbering,
    )


def describe_tlc_path(
    calls: ModelCalls, bounds: Bounds, targets: frozenset[FrozenTlaState], graph: Path
) -> tuple[str, ...]:
    """Describe each step of the specification to the nearest of `targets`, using TLC's one-worker `graph`.

    Raises EnvironmentProblem if `graph` is unreadable.
    """
    numbering = StateNumbering()
    return _describe_path(
        calls, bounds, _find_shortest_path(iter_tlc_transitions(graph, numbering), numbering, targets), numbering
    )


def _find_shortest_path(
    steps: Iterable[Transition], numbering: StateNumbering, targets: frozenset[FrozenTlaState]
) -> list[Transition]:
    """Return the steps from the initial state (number 0) to the nearest target. `steps` must be breadth-first."""
    first: dict[int, Transition] = {}
    """The first step to each state."""
    for step in steps:
        if step.after == 0 or step.after in first:
            continue
        first[step.after] = step
        if numbering.states[0] in targets:
            return []
        if numbering.states[step.after] in targets:
            path = [step]
            while path[-1].before:
                path.append(first[path[-1].before])
            return path[::-1]
    return []


def _describe_path(
    calls: ModelCalls, bounds: Bounds, path: list[Transition], numbering: StateNumbering
) -> tuple[str, ...]:
    """Describe the steps, as the Python model takes them as far as it can. The last one lists the changed variables;
    `past` appears only if nothing else changes."""
    if not path:
        return ()
    states = [dict(numbering.states[0]), *(dict(numbering.states[step.after]) for step in path)]
    events = replay_prefix(calls, bounds, states)
    words = [step.label for step in record_trace(calls, bounds, events).steps]
    words += [f"{step.action}, which the Python model does not do" for step in path[len(words) :]]
    if len(events) < len(path) - 1:
        return tuple(words)
    before, after = ({name: value for name, value in state.items() if name != "past"} for state in states[-2:])
    return (*words[:-1], f"{words[-1]}: {describe_changes(before, after) or describe_changes(states[-2], states[-1])}")
