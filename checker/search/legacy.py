"""Deprecated: `examine` with its signature from precede 0.1, so that old notebooks keep working."""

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
    """Build a `Problem` from the arguments and model-check it."""
    scenario, limits, on_progress = (options.pop(name, None) for name in ("scenario", "limits", "on_progress"))
    search = SearchOptions(order=options.pop("search", "bfs"), **options)
    return dispatch.model_check(Problem(calls, bounds, properties, scenario, search, limits), on_progress)


def first_packet_action(system: Any) -> int:
    """Return the place of the first packet's receipt for a `SystemConfig`, which now has it in `places`."""
    return int(system.places.packet)
