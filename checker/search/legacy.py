"""Two deprecated functions of earlier releases, kept so that old programs and notebooks keep working.

Nothing in precede calls them: `support/aliases.json` maps their old import paths to this module. New code uses
`precede.check`.
"""

from __future__ import annotations

from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import ENGINES, Problem, SearchOptions
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Result
from . import dispatch
from .dispatch import CALLED_IN_NO_RUN

__all__ = ["CALLED_IN_NO_RUN", "ENGINES", "examine"]


def examine(calls: ModelCalls, bounds: Bounds, properties: tuple[str | UserProperty, ...], **options: Any) -> Result:
    """Build a `Problem` from the arguments of precede 0.1, and model-check it.

    `options` are `scenario`, `limits`, `on_progress`, `search` (bfs, dfs or random), and the fields of `SearchOptions`.
    """
    scenario, limits, on_progress = (options.pop(name, None) for name in ("scenario", "limits", "on_progress"))
    search = SearchOptions(order=options.pop("search", "bfs"), **options)
    return dispatch.model_check(Problem(calls, bounds, properties, scenario, search, limits), on_progress)


def first_packet_action(system: Any) -> int:
    """Return where the transitions that concern packets begin in the numbering of a state's transitions.

    `system` is a `SystemConfig`, which now has this number as `places.packet`.
    """
    return int(system.places.packet)
