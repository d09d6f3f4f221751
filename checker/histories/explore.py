"""Runs one check with the histories engine: computes a closure, confirms its violations, and builds the result.

The *closure* holds all local states and packets that compatible receipts reach. It covers every run, and is *exact* if
everything in it also occurs in a run. Cheaper abstraction levels of causal pasts are tried first.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from ..bounds import Bounds
from ..calls import ModelCalls
from ..coverage import settled
from ..engine.compiled import compilation_notes
from ..engine.covered import judged_in, refuses_sends
from ..engine.explore import MINIMALITY_NEEDS_FACTS
from ..engine.limits import Limits, Watch
from ..engine.past_detail import FULL
from ..errors import UsageError
from ..loading.digest import named
from ..portable import peak_memory
from ..progress import Progress
from ..properties import UserProperty, require_local
from ..result import PropertyResult, Result
from ..scenario import Scenario
from .applicability import needs_transmissions, weights_for, why_not, why_not_symmetric
from .check import Check
from .confirmation import SHORTER
from .protocol import ProtocolClosure

WEIGHTS = ("full", "light", "settled")


def explore_histories(
    calls: ModelCalls,
    bounds: Bounds,
    properties: tuple[str | UserProperty, ...],
    *,
    limits: Limits | None = None,
    on_progress: Callable[[Progress], None] | None = None,
    weight: int | None = None,
    by_symmetry: bool = False,
    assume_symmetry: bool = False,
    shorter_within: int = SHORTER,
    scenario: Scenario | None = None,
) -> Result:
    """Check the properties on the closure of local states and packets.

    `weight` fixes the abstraction level of pasts; by default the cheapest level that gives a verdict is used.
    `by_symmetry` switches on symmetry reduction. A counterexample that is not known to be shortest is compared with the
    runs in the first `shorter_within` global states. With `assume_symmetry`, symmetry is tested on a sample only.

    Raises UsageError if the engine or symmetry does not apply, and ModelError or PropertyError if the model or a
    property fails. If the failing call may not occur in any real run, the error is `UnconfirmedCallError`.
    """
    require_local(properties, "--engine histories")
    if reason := why_not(calls, bounds, scenario):
        raise UsageError(f"--engine histories does not apply: {reason}; --engine states does")
    if by_symmetry and (reason := why_not_symmetric(calls, bounds)):
        raise UsageError(f"--symmetry does not apply: {reason}")
    judged = tuple(p for p in properties if p != "Minimality" or calls.has_facts())
    weights = (FULL,) if needs_transmissions(calls, bounds, scenario) else weights_for(calls, judged)
    if weight is not None and weight != FULL and weights == (FULL,):
        raise UsageError(f"{WEIGHTS[weight]} pasts do not decide these properties; they need full pasts")
    with Watch(limits or Limits(), on_progress) as watch:
        check = Check(calls, bounds, judged, watch, by_symmetry, scenario, assume_symmetry)
        for chosen in (weight,) if weight is not None else weights:
            if check.close(chosen):
                break
        check.raise_failure()
        is_shortest = check.shorten(shorter_within)
        labels, label_notes = check.labels()
        results = tuple(
            PropertyResult("Minimality", "not applicable", note=MINIMALITY_NEEDS_FACTS)
            if item == "Minimality" and item not in judged
            else check.result_of(item)
            for item in properties
        )
        watch.finished = True
        space = check.closure.space
        complete = check.closure.complete
        judged_there = judged_in(space, check.closure.kept)
        results = settled(results, properties, judged_there, calls.model)
        complete = complete and all(result.verdict != "incomplete" or result.empty for result in results)
        return Result(
            engine="histories",
            search="closure",
            **named(calls.loaded),
            bounds=bounds,
            complete=complete,
            stopped=None if complete else watch.reason,
            properties=results,
            distinct_states=None,
            transitions=None,
            depth=None,
            local_states=check.local_states(),
            packets=int(np.count_nonzero(space.packets.reached[: int(space.packets.size[0])])),
            seconds=watch.seconds,
            peak_memory_bytes=peak_memory(),
            labels=labels,
            scenario=scenario.name if scenario else None,
            pairs=check.closure.pairs,
            pasts=WEIGHTS[check.weight],
            symmetry="assumed" if assume_symmetry else None if check.stood_for is None else "verified",
            shortest=is_shortest,
            notes=(*compilation_notes(), *check.notes(), *label_notes),
            judged=judged_there,
            exhaustive=check.closure.complete,
            refuses_sends=refuses_sends(space),
            effort=check.closure.effort if isinstance(check.closure, ProtocolClosure) else 0,
        )
