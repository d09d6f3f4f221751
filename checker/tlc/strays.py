"""States that only one of the two has: a shortest run to the nearest of them, in words."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from ..bounds import Bounds
from ..calls import ModelCalls
from ..trace import record
from .comparing import FrozenImage
from .schedule import followed
from .transitions import Numbers, Transition, changes, steps_of_precede, steps_of_tlc


def run_of_precede(calls: ModelCalls, bounds: Bounds, strays: frozenset[FrozenImage]) -> tuple[str, ...]:
    """Describe each step of the Python model to the nearest of `targets`; empty if that is the initial state."""
    number = Numbers()
    return _in_words(calls, bounds, _nearest(steps_of_precede(calls, bounds, number), number, strays), number)


def run_of_tlc(calls: ModelCalls, bounds: Bounds, strays: frozenset[FrozenImage], graph: Path) -> tuple[str, ...]:
    """Describe each step of the specification to the nearest of `targets`, using TLC's one-worker `graph`.

    Raises EnvironmentProblem if `graph` is unreadable.
    """
    number = Numbers()
    return _in_words(calls, bounds, _nearest(steps_of_tlc(graph, number), number, strays), number)


def _nearest(steps: Iterable[Transition], number: Numbers, strays: frozenset[FrozenImage]) -> list[Transition]:
    """Return the steps from the initial state (number 0) to the nearest target. `steps` must be breadth-first."""
    first: dict[int, Transition] = {}
    """The first step to each state."""
    for step in steps:
        if step.after == 0 or step.after in first:
            continue
        first[step.after] = step
        if number.states[0] in strays:
            return []
        if number.states[step.after] in strays:
            path = [step]
            while path[-1].before:
                path.append(first[path[-1].before])
            return path[::-1]
    return []


def _in_words(calls: ModelCalls, bounds: Bounds, path: list[Transition], number: Numbers) -> tuple[str, ...]:
    """Describe the steps, as the Python model takes them as far as it can. The last one lists the changed variables;
    `past` appears only if nothing else changes."""
    if not path:
        return ()
    images = [dict(number.states[0]), *(dict(number.states[step.after]) for step in path)]
    events = followed(calls, bounds, images)
    words = [step.label for step in record(calls, bounds, events).steps]
    words += [f"{step.action}, which the Python model does not do" for step in path[len(words) :]]
    if len(events) < len(path) - 1:
        return tuple(words)
    before, after = ({name: value for name, value in image.items() if name != "past"} for image in images[-2:])
    return (*words[:-1], f"{words[-1]}: {changes(before, after) or changes(images[-2], images[-1])}")
