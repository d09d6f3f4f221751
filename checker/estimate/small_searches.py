"""Explores a question with fewer sends while its own search waits, and counts what was found."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace

from ..calls import ModelCalls
from ..engine import Limits, explore, second_process
from ..errors import PrecedeError
from ..histories import explore_histories
from ..progress import Progress
from ..question import Problem
from .extrapolation import SearchSize


def measure_progress(progress: Progress, calls: ModelCalls) -> SearchSize:
    """Return the size of a running search."""
    return SearchSize(progress.states, progress.transitions, sum(calls.marks.values()))


def run_small_search(problem: Problem, engine: str, sends: int, seconds: float) -> SearchSize | None:
    """Return the size of the search with `sends` sends; None if it fails, ends early or exceeds `seconds`."""
    was_disabled, second_process.forking_disabled = second_process.forking_disabled, True
    try:
        return _explore_and_measure(problem, engine, sends, Limits(seconds=seconds, is_nested=True))
    except PrecedeError:  # the waiting search makes the same calls, and reports the failure itself
        return None
    finally:
        second_process.forking_disabled = was_disabled


def _explore_and_measure(problem: Problem, engine: str, sends: int, limits: Limits) -> SearchSize | None:
    bounds, loaded, options = replace(problem.bounds, sends=sends), problem.calls.loaded, problem.search
    if problem.calls.program:  # a copy has its own processes and answers
        loaded = replace(loaded, model=replace(problem.calls.program))
    calls = ModelCalls(loaded, bounds)
    sizes: list[SearchSize] = []

    def note(progress: Progress) -> None:
        if progress.engine == engine:
            sizes.append(measure_progress(progress, calls))

    with calls.program or nullcontext():
        if engine == "histories":
            result = explore_histories(
                calls, bounds, problem.properties, limits=limits, on_progress=note, by_symmetry=options.symmetry,
                assume_symmetry=options.assume_symmetry,
                shorter_within=0,
            )  # fmt: skip
        else:
            keep = "orbits" if options.symmetry else "rows"
            result = explore(calls, bounds, problem.properties, keep=keep, limits=limits, on_progress=note)
    return max(sizes, key=lambda size: size.steps, default=None) if result.stopped is None else None
