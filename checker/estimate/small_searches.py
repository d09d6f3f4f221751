"""Explores a question with fewer sends while its own search waits, and counts what was found."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace

from ..calls import ModelCalls
from ..engine import Limits, explore, second_process
from ..errors import PrecedeError
from ..histories import explore_histories
from ..progress import Progress
from ..question import Question
from .extrapolation import Size


def size_of(progress: Progress, calls: ModelCalls) -> Size:
    """Return the size of a running search."""
    return Size(progress.states, progress.transitions, sum(calls.marks.values()))


def small_search(question: Question, engine: str, sends: int, seconds: float) -> Size | None:
    """Return the size of the search with `sends` sends; None if it fails, ends early or exceeds `seconds`."""
    was_alone, second_process.alone = second_process.alone, True
    try:
        return _searched(question, engine, sends, Limits(seconds=seconds, is_nested=True))
    except PrecedeError:  # the waiting search makes the same calls, and reports the failure itself
        return None
    finally:
        second_process.alone = was_alone


def _searched(question: Question, engine: str, sends: int, limits: Limits) -> Size | None:
    bounds, loaded, how = replace(question.bounds, sends=sends), question.calls.loaded, question.search
    if question.calls.program:  # a copy has its own processes and answers
        loaded = replace(loaded, model=replace(question.calls.program))
    calls = ModelCalls(loaded, bounds)
    sizes: list[Size] = []

    def note(progress: Progress) -> None:
        if progress.engine == engine:
            sizes.append(size_of(progress, calls))

    with calls.program or nullcontext():
        if engine == "histories":
            result = explore_histories(
                calls, bounds, question.properties, limits=limits, on_progress=note, by_symmetry=how.symmetry,
                assume_symmetry=how.assume_symmetry,
                shorter_within=0,
            )  # fmt: skip
        else:
            keep = "orbits" if how.symmetry else "rows"
            result = explore(calls, bounds, question.properties, keep=keep, limits=limits, on_progress=note)
    return max(sizes, key=lambda size: size.steps, default=None) if result.stopped is None else None
