"""Finds out which labelled statements of a model execute in real runs, since the closure may make spurious calls.

A call leaves a coverage *mark* when a labelled statement runs, changes a variable or waits. Random runs confirm marks
first. For each remaining mark, this module picks a call that left it, and explores every run with the sends in its
past.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import product
from random import Random

import numpy as np

from ..calls import ModelCalls
from ..engine.arrays import Array
from ..engine.limits import Watch
from ..result import LabelCount
from ..run import Run
from .closure import Closure
from .confirmation import search_all
from .scripts import script_with
from .tables import Script

DRAWN = 40
"""The most random runs to take."""

TRIED = 24
"""The most sets of sends to explore for marks that the random runs missed."""

ALIKE = 3
"""Examples tried for each model call: at most this many local states, and as many packets."""


def confirmed_labels(closure: Closure, watch: Watch) -> tuple[tuple[LabelCount, ...], list[str]]:
    """Return the closure's label counts without unconfirmed marks, and the labels that had such marks."""
    calls = closure.space.calls
    left = dict(calls.marks)
    met = marks_in(left)
    with calls.marks_apart():
        for number in range(DRAWN):
            if met <= marks_in(calls.marks) or watch.interrupted():
                break
            take_random_run(calls, Random(number))
        for script in _scripts(closure, met):
            search_all(calls, script, watch)
        real = marks_in(calls.marks)
    confirmed: dict[bytes, int] = {}
    for marks, count in left.items():
        kept = bytes(mark if place in real else 0 for place, mark in enumerate(marks))
        confirmed[kept] = confirmed.get(kept, 0) + count
    labels, apparent = calls.labels(confirmed) or (), calls.labels(left) or ()
    return labels, [label.label for label, other in zip(labels, apparent, strict=True) if label != other]


def marks_in(left: Iterable[bytes]) -> set[int]:
    """Return the indices of all marks that are set in these coverage records."""
    return {place for marks in left for place, mark in enumerate(marks) if mark}


def take_random_run(calls: ModelCalls, choose: Random) -> None:
    """Execute one run, drawing each step uniformly from the enabled ones."""
    run = Run(calls, calls.bounds)
    while events := run.enabled():
        run.take(choose.choice(events))


def _scripts(closure: Closure, met: set[int]) -> Iterator[Script]:
    """Yield sets of sends whose runs may confirm marks that are still unconfirmed."""
    calls = closure.space.calls
    tried: set[Script] = set()

    def missing() -> set[int]:
        return met - marks_in(calls.marks) if len(tried) < TRIED else set()

    for local, packet in _calls_with(closure, missing):
        script = script_with(closure.space, local, packet)
        if script not in tried:
            tried.add(script)
            yield script
        if not missing():
            return


def _calls_with(closure: Closure, wanted: Callable[[], set[int]]) -> Iterator[tuple[int, int]]:
    """Repeat the closure's calls, and yield those that leave a wanted mark.

    A receipt is given as (local state, packet), and a send as (local state after it, 0).
    """
    space = closure.space
    if not wanted():
        return
    keys = space.receive_answers.keys
    for key in keys[keys != 0].tolist():
        state, copy = (key >> 32) - 1, key & 0xFFFFFFFF
        with space.calls.marks_apart():
            space.answer_to_copy(state, copy)
            marks = marks_in(space.calls.marks)
        if marks & wanted():
            packets = _places(space.packets.copy, space.packets.size, copy)
            yield from product(_places(space.locals.model, space.locals.size, state), packets)
    for local in np.flatnonzero(space.locals.sends[: int(space.locals.size[0])] >= 0).tolist():
        process = int(space.pasts.owner[space.locals.past[local]])
        for choice, dests in enumerate(space.choices[process].tolist()):
            step = int(space.send_steps.items[space.locals.sends[local] + choice]) if dests >= 0 else -1
            if step < 0:
                continue
            number = int(space.locals.sent[local] - space.locals.earlier[local]) + 1
            with space.calls.marks_apart():
                space.answer_to_message(int(space.locals.model[local]), process, number, choice)
                marks = marks_in(space.calls.marks)
            if marks & wanted():
                yield int(space.steps.next[step]), 0


def _places(column: Array, size: Array, value: int) -> list[int]:
    places: list[int] = np.flatnonzero(column[: int(size[0])] == value)[:ALIKE].tolist()
    return places
