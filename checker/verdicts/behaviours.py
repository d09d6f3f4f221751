"""The behaviours of an algorithm: the vectors of causal pasts that its processes reach together."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ..engine.breadth_first import BreadthFirstSearch
from ..engine.decoding import Decoder
from ..engine.limits import LimitMonitor, Limits
from ..engine.property_bits import PropertyMonitor
from ..engine.space import StateSpace
from ..history import Past
from ..progress import Progress
from ..stop_reason import INTERRUPTED

if TYPE_CHECKING:
    from ..question import Problem


@dataclass(frozen=True)
class Behaviours:
    """The behaviours of an algorithm: all vectors of causal pasts, one for each process, in its global states.

    Model states and signals are ignored. `stopped` is the reason if the search ended early.
    """

    vectors: frozenset[tuple[Past, ...]]
    stopped: str | None


def collect_behaviours(problem: Problem, on_progress: Callable[[Progress], None] | None = None) -> Behaviours:
    """Explore all global states of the problem and collect their behaviours. Raises ModelError if the model fails."""
    numbers: set[tuple[int, ...]] = set()
    with LimitMonitor(Limits(), on_progress) as watch:
        space = StateSpace(problem.calls, problem.bounds, problem.scenario, judge_facts=False)
        decoder = Decoder(space)
        search = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, ()), watch, [])
        for level in search.levels():
            for rows in level:
                pasts = space.locals.past[np.asarray(rows)[:, : space.processes]]
                numbers.update(map(tuple, np.unique(pasts, axis=0).tolist()))
        watch.finished = True
        vectors = frozenset(tuple(decoder.decode_past(number) for number in vector) for vector in numbers)
        return Behaviours(vectors, None if search.complete else watch.reason or INTERRUPTED)
