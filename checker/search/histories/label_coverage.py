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

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import LabelCount
from precede.checker.core.semantics import Run
from ..explicit.tables import Array
from .closure import Closure
from .confirmation import explore_script, extract_pair_script
from .tables import SendScript

MAX_RANDOM_RUNS = 40
"""The most random runs to take."""

MAX_SCRIPTS = 24
"""The most sets of sends to explore for marks that the random runs missed."""

MAX_EXAMPLES = 3
"""Examples tried for each model call: at most this many local states, and as many packets."""


def confirm_labels(closure: Closure, watch: LimitMonitor) -> tuple[tuple[LabelCount, ...], list[str]]:
    """Return the closure's label counts without unconfirmed marks, and the labels that had such marks."""
    calls = closure.space.calls
    closure_marks = dict(calls.marks)
    met = mark_indices(closure_marks)
    with calls.marks_apart():
        for number in range(MAX_RANDOM_RUNS):
            if met <= mark_indices(calls.marks) or watch.is_interrupted():
                break
            take_random_run(calls, Random(number))
        for script in _iter_scripts(closure, met):
            explore_script(calls, script, watch)
        real = mark_indices(calls.marks)
    confirmed: dict[bytes, int] = {}
    for marks, count in closure_marks.items():
        kept = bytes(mark if place in real else 0 for place, mark in enumerate(marks))
        confirmed[kept] = confirmed.get(kept, 0) + count
    labels, apparent = calls.labels(confirmed) or (), calls.labels(closure_marks) or ()
    return labels, [label.label for label, other in zip(labels, apparent, strict=True) if label != other]


def mark_indices(records: Iterable[bytes]) -> set[int]:
    """Return the indices of all marks that are set in these coverage records."""
    return {place for marks in records for place, mark in enumerate(marks) if mark}


def take_random_run(calls: ModelCalls, rng: Random) -> None:
    """Execute one run, drawing each step uniformly from the enabled ones."""
    run = Run(calls, calls.bounds)
    while events := run.enabled():
        run.take(rng.choice(events))


def _iter_scripts(closure: Closure, met: set[int]) -> Iterator[SendScript]:
    """Yield sets of sends whose runs may confirm marks that are still unconfirmed."""
    calls = closure.space.calls
    tried: set[SendScript] = set()

    def missing() -> set[int]:
        return met - mark_indices(calls.marks) if len(tried) < MAX_SCRIPTS else set()

    for local, packet in _iter_marking_calls(closure, missing):
        script = extract_pair_script(closure.space, local, packet)
        if script not in tried:
            tried.add(script)
            yield script
        if not missing():
            return


def _iter_marking_calls(closure: Closure, wanted: Callable[[], set[int]]) -> Iterator[tuple[int, int]]:
    """Repeat the closure's calls, and yield those that leave a wanted mark.

    A receipt is given as (local state, packet), and a send as (local state after it, 0).
    """
    space = closure.space
    if not wanted():
        return
    keys = space.receive_cache.keys
    for key in keys[keys != 0].tolist():
        state, copy = (key >> 32) - 1, key & 0xFFFFFFFF
        with space.calls.marks_apart():
            space.run_model_receive(state, copy)
            marks = mark_indices(space.calls.marks)
        if marks & wanted():
            packets = _find_examples(space.packets.copy, space.packets.size, copy)
            yield from product(_find_examples(space.locals.model, space.locals.size, state), packets)
    for local in np.flatnonzero(space.locals.sends[: int(space.locals.size[0])] >= 0).tolist():
        process = int(space.pasts.owner[space.locals.past[local]])
        for choice, dests in enumerate(space.choices[process].tolist()):
            step = int(space.send_steps.items[space.locals.sends[local] + choice]) if dests >= 0 else -1
            if step < 0:
                continue
            number = int(space.locals.sent[local] - space.locals.earlier[local]) + 1
            with space.calls.marks_apart():
                space.run_model_send(int(space.locals.model[local]), process, number, choice)
                marks = mark_indices(space.calls.marks)
            if marks & wanted():
                yield int(space.steps.next[step]), 0


def _find_examples(column: Array, size: Array, value: int) -> list[int]:
    places: list[int] = np.flatnonzero(column[: int(size[0])] == value)[:MAX_EXAMPLES].tolist()
    return places
