"""Runs one check with the histories engine: computes a closure, confirms its violations, and builds the result.

The *closure* holds all local states and packets that compatible receipts reach. It covers every run, and is *exact* if
everything in it also occurs in a run. Cheaper abstraction levels of causal pasts are tried first.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from ..bounds import Bounds
from ..calls import ModelCalls
from ..coverage import downgrade_vacuous
from ..engine.compiled import compilation_notes
from ..engine.covered import count_events, may_have_refused_send
from ..engine.explore import MINIMALITY_NEEDS_FACTS
from ..engine.limits import LimitMonitor, Limits
from ..engine.past_detail import FULL
from ..errors import UsageError
from ..loading.digest import model_result_fields
from ..portable import peak_memory
from ..progress import Progress
from ..properties import UserProperty, require_local
from ..result import PropertyResult, Result
from ..scenario import Scenario
from .applicability import explain_no_symmetry, explain_unsupported, needs_transmissions, select_abstraction_levels
from .check import HistoriesCheck
from .confirmation import MAX_SHORTENING_STATES
from .protocol import TransmissionClosure

LEVEL_NAMES = ("full", "light", "settled")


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
    shorter_within: int = MAX_SHORTENING_STATES,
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
    if reason := explain_unsupported(calls, bounds, scenario):
        raise UsageError(f"--engine histories does not apply: {reason}; --engine states does")
    if by_symmetry and (reason := explain_no_symmetry(calls, bounds)):
        raise UsageError(f"--symmetry does not apply: {reason}")
    checked = tuple(p for p in properties if p != "Minimality" or calls.has_facts())
    levels = (FULL,) if needs_transmissions(calls, bounds, scenario) else select_abstraction_levels(calls, checked)
    if weight is not None and weight != FULL and levels == (FULL,):
        raise UsageError(f"{LEVEL_NAMES[weight]} pasts do not decide these properties; they need full pasts")
    with LimitMonitor(limits or Limits(), on_progress) as watch:
        check = HistoriesCheck(calls, bounds, checked, watch, by_symmetry, scenario, assume_symmetry)
        for chosen in (weight,) if weight is not None else levels:
            if check.try_level(chosen):
                break
        check.raise_failure()
        is_shortest = check.shorten(shorter_within)
        labels, label_notes = check.label_counts()
        results = tuple(
            PropertyResult("Minimality", "not applicable", note=MINIMALITY_NEEDS_FACTS)
            if item == "Minimality" and item not in checked
            else check.build_result(item)
            for item in properties
        )
        watch.finished = True
        space = check.closure.space
        complete = check.closure.complete
        event_counts = count_events(space, check.closure.retained)
        results = downgrade_vacuous(results, properties, event_counts, calls.model)
        complete = complete and all(result.verdict != "incomplete" or result.empty for result in results)
        return Result(
            engine="histories",
            search="closure",
            **model_result_fields(calls.loaded),
            bounds=bounds,
            complete=complete,
            stopped=None if complete else watch.reason,
            properties=results,
            distinct_states=None,
            transitions=None,
            depth=None,
            local_states=check.count_local_states(),
            packets=int(np.count_nonzero(space.packets.reached[: int(space.packets.size[0])])),
            seconds=watch.seconds,
            peak_memory_bytes=peak_memory(),
            labels=labels,
            scenario=scenario.name if scenario else None,
            pairs=check.closure.pairs,
            pasts=LEVEL_NAMES[check.level],
            symmetry="assumed" if assume_symmetry else None if check.unreduced_states is None else "verified",
            shortest=is_shortest,
            notes=(*compilation_notes(), *check.notes(), *label_notes),
            judged=event_counts,
            exhaustive=check.closure.complete,
            refuses_sends=may_have_refused_send(space),
            effort=check.closure.effort if isinstance(check.closure, TransmissionClosure) else 0,
        )
