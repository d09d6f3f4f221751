"""The behaviours of an algorithm: the vectors of causal pasts that its processes reach together."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ..engine.breadth_first import BreadthFirst
from ..engine.decoding import Decoder
from ..engine.limits import Limits, Watch
from ..engine.property_bits import UserJudge
from ..engine.space import StateSpace
from ..history import Past
from ..progress import Progress
from ..stop_reason import INTERRUPTED

if TYPE_CHECKING:
    from ..question import Question


@dataclass(frozen=True)
class Behaviours:
    """The behaviours of an algorithm: all vectors of causal pasts, one for each process, in its global states.

    Model states and signals are ignored. `stopped` is the reason if the search ended early.
    """

    vectors: frozenset[tuple[Past, ...]]
    stopped: str | None


def behaviours(question: Question, on_progress: Callable[[Progress], None] | None = None) -> Behaviours:
    """Explore all global states of the problem and collect their behaviours. Raises ModelError if the model fails."""
    numbers: set[tuple[int, ...]] = set()
    with Watch(Limits(), on_progress) as watch:
        space = StateSpace(question.calls, question.bounds, question.scenario, judge_facts=False)
        decoder = Decoder(space)
        search = BreadthFirst(space, decoder, UserJudge(decoder, ()), watch, [])
        for level in search.levels():
            for rows in level:
                pasts = space.locals.past[np.asarray(rows)[:, : space.processes]]
                numbers.update(map(tuple, np.unique(pasts, axis=0).tolist()))
        watch.finished = True
        vectors = frozenset(tuple(decoder.past(number) for number in vector) for vector in numbers)
        return Behaviours(vectors, None if search.complete else watch.reason or INTERRUPTED)
